//! The random numbers of a machine. They do not depend on the time, so a fault that delays a program does not change
//! the latencies of its later connections, or the random bytes that it gets.

use std::collections::BTreeMap;

use seedstorm_base::rng::{RngKey, Seed, Stream, content_hash};
use seedstorm_model::process::{Io, Process};
use seedstorm_supervisor::Draw;

/// The seed of a machine. It changes only when the node boots, when the shared boot ends, and where a branch begins.
pub(crate) fn machine_seed<P: Process>(io: &Io<'_, P>) -> u64 {
    io.draw_for(content_hash("machine"))
}

#[derive(Clone)]
pub(crate) struct Draws {
    seed: u64,
    pub(crate) of_scheduler: Stream,
    /// How many numbers have been drawn for each other purpose.
    counts: BTreeMap<Draw, u64>,
}

impl Draws {
    pub(crate) fn new(seed: u64) -> Self {
        Self { seed, of_scheduler: RngKey::new(Seed(seed)).stream(), counts: BTreeMap::new() }
    }

    /// Draws from this seed from now on. The counts go on, so that ids stay unique if an earlier seed comes back.
    pub(crate) fn set_seed(&mut self, seed: u64) {
        if seed != self.seed {
            *self = Self { counts: std::mem::take(&mut self.counts), ..Self::new(seed) };
        }
    }

    pub(crate) fn draw(&mut self, purpose: Draw) -> u64 {
        let count = self.counts.entry(purpose).or_default();
        *count += 1;
        RngKey::new(Seed(self.seed)).fold_in(content_hash(&purpose)).fold_in(*count).bits()
    }
}
