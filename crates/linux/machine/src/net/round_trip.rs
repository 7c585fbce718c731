//! How long it takes until a segment is answered, which decides when it is sent again (RFC 6298).

/// The least that the wait for an answer is longer than usual, as on Linux.
const LEAST_MARGIN: u64 = 200_000_000;
/// The wait while nothing was answered yet.
const FIRST_WAIT: u64 = 1_000_000_000;
/// The longest wait.
pub(super) const LONGEST_WAIT: u64 = 120_000_000_000;

/// What is known about the way to the other side and back.
#[derive(Clone, Debug, Default)]
pub(super) struct RoundTrip {
    /// Its usual time, and how much single ones differ from that.
    usual: Option<u64>,
    variation: u64,
}

impl RoundTrip {
    /// An answer has taken this long.
    pub(super) fn measure(&mut self, took: u64) {
        let Some(usual) = self.usual else {
            (self.usual, self.variation) = (Some(took), took / 2);
            return;
        };
        self.variation = (3 * self.variation + usual.abs_diff(took)) / 4;
        self.usual = Some((7 * usual + took) / 8);
    }

    /// How long a segment may be behind later ones before it counts as lost.
    pub(super) fn reorder_window(&self) -> u64 {
        self.usual.unwrap_or(0).max(1_000_000)
    }

    /// How long to wait for an answer.
    pub(super) fn wait(&self) -> u64 {
        let wait = self.usual.map_or(FIRST_WAIT, |usual| usual + LEAST_MARGIN.max(4 * self.variation));
        wait.min(LONGEST_WAIT)
    }
}
