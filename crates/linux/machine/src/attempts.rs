//! The random numbers of clients. They depend on the operation, and not on those before it or on the instant, so that
//! the other operations stay as they are when one is omitted.

use std::collections::BTreeMap;

use seedstorm_base::ids::{ClientId, OpId};
use seedstorm_base::rng::{RngKey, Seed, Stream, content_hash};
use seedstorm_model::process::{Io, Process};

/// The latest operation of each client on a node, and how often it was asked for.
#[derive(Clone, Debug, Default)]
pub struct Attempts(BTreeMap<ClientId, (u64, u64)>);

impl Attempts {
    /// The random numbers for the next attempt of an operation.
    pub fn random_for<P: Process>(&mut self, id: OpId, io: &Io<'_, P>) -> Stream {
        let (latest, count) = self.0.entry(id.client).or_default();
        (*latest, *count) = (id.n, if *latest == id.n { *count + 1 } else { 1 });
        RngKey::new(Seed(io.draw_for(content_hash(&(id, *count))))).stream()
    }
}
