//! Checks that no data arrives before it was sent, by the clock of the machine that has sent it.

use std::collections::BTreeMap;

use seedstorm_base::time::Time;
use seedstorm_machine::net::Segment;

/// One direction of a connection: its id, its token, and whether it leads back to the side that opened it.
type Direction = (u64, u32, bool);

/// How many directions are checked at a time, so that memory does not grow with the number of connections.
const MOST_DIRECTIONS: usize = 4_096;

/// When the machines of a run have done what others can see, in true time.
#[derive(Clone, Default)]
pub(crate) struct Causality {
    /// For each direction, the number of the newest segment with data, and when that was first sent.
    newest: BTreeMap<Direction, (u32, Time)>,
    /// When a shared volume was last changed.
    pub(crate) volumes_changed_at: Time,
}

fn position(segment: &Segment) -> Option<(Direction, u32)> {
    match segment {
        Segment::Data { link, number, bytes, .. } if !bytes.0.is_empty() => {
            Some(((link.connection, link.token, link.is_back), *number))
        }
        _ => None,
    }
}

impl Causality {
    pub(crate) fn note_sent(&mut self, segment: &Segment, at: Time) {
        if let Some((direction, number)) = position(segment) {
            while self.newest.len() >= MOST_DIRECTIONS {
                self.newest.pop_first();
            }
            let newest = self.newest.entry(direction).or_insert((number, at));
            if number > newest.0 {
                *newest = (number, at);
            }
        }
    }

    /// Stops checking the direction of a segment from the proxy, whose numbers may differ from those of the sender.
    pub(crate) fn exempt(&mut self, segment: &Segment) {
        if let Some((direction, _)) = position(segment) {
            self.newest.insert(direction, (u32::MAX, Time::ZERO));
        }
    }

    /// # Panics
    /// The segment has arrived too early, which is a bug in seedstorm.
    pub(crate) fn check_arrival(&self, segment: &Segment, now: Time) {
        if let Some((direction, number)) = position(segment)
            && let Some(&(newest, sent)) = self.newest.get(&direction)
        {
            assert!(number != newest || sent <= now, "{segment:?} was sent at {sent}, but has arrived at {now}");
        }
    }
}
