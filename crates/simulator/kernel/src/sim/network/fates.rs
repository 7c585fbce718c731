//! The fates of all messages, in the form in which a plan fixes them.

use std::collections::BTreeMap;

use super::{Envelope, Fate};
use seedstorm_model::fault::{FixedFate, LinkEnd, MessageOverride};

/// Records the fate of every message.
#[derive(Clone, Debug, Default)]
pub(super) struct Fates {
    list: Vec<MessageOverride>,
    /// How many messages of each kind each link has carried.
    seen: BTreeMap<(u64, u64, String), u64>,
}

impl Fates {
    pub(super) fn list(&self) -> &[MessageOverride] {
        &self.list
    }

    pub(super) fn record(&mut self, envelope: &Envelope, kind: String, fate: Fate) {
        let seen = self.seen.entry((envelope.from.word(), envelope.to.word(), kind.clone())).or_default();
        *seen += 1;
        let fate = match fate {
            Fate::Deliver(delay) => FixedFate::Deliver(delay),
            Fate::Twice(first, second) => FixedFate::Twice(first, second),
            Fate::Lost => FixedFate::Drop,
            Fate::Cut => return,
        };
        let (from, to) = (LinkEnd::from(envelope.from), LinkEnd::from(envelope.to));
        self.list.push(MessageOverride { from, to, kind, nth: *seen, sent_at: Some(envelope.sent), fate });
    }
}
