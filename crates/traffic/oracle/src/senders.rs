//! Guesses for which of two open requests a call is made. The wire does not show that, but one is held for a while.

use std::collections::BTreeMap;

use seedstorm_proxy::{CallId, SeenCall};

/// Requests are named by their positions.
#[derive(Clone, Debug, Default)]
pub(crate) struct Senders {
    pub(crate) of_calls: BTreeMap<CallId, usize>,
    /// For each connection, the request that has used it last.
    of_connections: BTreeMap<u64, usize>,
}

impl Senders {
    /// A call has begun while these requests have no answer.
    pub(crate) fn note(&mut self, seen: &SeenCall, open: &[usize], is_first_held: bool) {
        let sender = match *open {
            [] => return,
            [only] => only,
            [.., last] if is_first_held => last,
            [first, ..] => self.of_connections.get(&seen.connection).copied().unwrap_or(first),
        };
        self.of_connections.insert(seen.connection, sender);
        self.of_calls.insert(seen.id, sender);
    }
}
