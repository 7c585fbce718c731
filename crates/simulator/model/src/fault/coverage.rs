//! Fault coverage: how many faults were planned, and how many of them took effect. If a campaign finds no bugs, this
//! shows what it has tested.

use seedstorm_base::time::Span;
use serde::{Deserialize, Serialize};

use super::FaultKind;

/// The counts for one kind of fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FaultCounts {
    /// The kind.
    pub kind: FaultKind,
    /// Whether the scenario configures it.
    pub configured: bool,
    /// Entries in the plan.
    pub planned: u64,
    /// Entries whose start time was reached.
    pub attempted: u64,
    /// Entries that took effect.
    pub took_effect: u64,
    /// Entries that a budget suppressed.
    pub suppressed: u64,
    /// Entries that took effect while a client was waiting for an answer.
    pub overlapped: u64,
}

/// How long a fault has lasted. The longer one is the greater.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct FaultLength {
    /// The time from its start to its end.
    pub lasted: Span,
    /// Its kind.
    pub kind: FaultKind,
}

/// The counts for each kind, in the order of [`FaultKind::ALL`]. Those after `upgrade` are added when they are used.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FaultCoverage(Vec<FaultCounts>);

impl Default for FaultCoverage {
    fn default() -> Self {
        let mut coverage = Self(Vec::new());
        coverage.counts_mut(FaultKind::Upgrade);
        coverage
    }
}

impl FaultCoverage {
    /// The counts for one kind.
    pub fn counts_mut(&mut self, kind: FaultKind) -> &mut FaultCounts {
        let zero = |&kind| FaultCounts {
            kind,
            configured: false,
            planned: 0,
            attempted: 0,
            took_effect: 0,
            suppressed: 0,
            overlapped: 0,
        };
        self.0.extend(FaultKind::ALL[..=kind as usize].iter().skip(self.0.len()).map(zero));
        &mut self.0[kind as usize]
    }

    /// Adds the counts of another run.
    pub fn add(&mut self, other: &Self) {
        for more in &other.0 {
            let counts = self.counts_mut(more.kind);
            counts.configured |= more.configured;
            counts.planned += more.planned;
            counts.attempted += more.attempted;
            counts.took_effect += more.took_effect;
            counts.suppressed += more.suppressed;
            counts.overlapped += more.overlapped;
        }
    }

    /// The counts for all kinds that were configured or planned.
    pub fn used(&self) -> impl Iterator<Item = &FaultCounts> {
        self.0.iter().filter(|counts| counts.configured || counts.planned > 0)
    }
}
