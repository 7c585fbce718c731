//! Single messages whose fate the plan fixes.

use std::collections::BTreeMap;

use super::Envelope;
use seedstorm_base::ids::Endpoint;
use seedstorm_base::time::Time;
use seedstorm_model::fault::{FixedFate, MessageOverride};

/// Messages whose fate the plan fixes.
#[derive(Clone, Debug)]
pub(super) struct Overrides {
    list: Vec<(MessageOverride, bool)>,
    /// By the ends of a link, and by kind.
    links: BTreeMap<(u64, u64), BTreeMap<String, OfKind>>,
}

/// The overrides for one kind of message on one link, as places in the list, ascending.
#[derive(Clone, Debug, Default)]
struct OfKind {
    /// How many such messages the link has carried.
    seen: u64,
    by_instant: BTreeMap<Time, Vec<usize>>,
    by_number: BTreeMap<u64, Vec<usize>>,
}

impl Overrides {
    pub(super) fn new(list: &[MessageOverride]) -> Self {
        let mut links: BTreeMap<_, BTreeMap<String, OfKind>> = BTreeMap::new();
        for (place, fixed) in list.iter().enumerate() {
            let link = (Endpoint::from(fixed.from).word(), Endpoint::from(fixed.to).word());
            let of_kind = links.entry(link).or_default().entry(fixed.kind.clone()).or_default();
            of_kind.by_number.entry(fixed.nth).or_default().push(place);
            if let Some(at) = fixed.sent_at {
                of_kind.by_instant.entry(at).or_default().push(place);
            }
        }
        Self { list: list.iter().map(|fixed| (fixed.clone(), false)).collect(), links }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.list.is_empty()
    }

    pub(super) fn take(&mut self, envelope: &Envelope, kind: &str) -> Option<FixedFate> {
        let of_kind = self.links.get_mut(&(envelope.from.word(), envelope.to.word()))?.get_mut(kind)?;
        of_kind.seen += 1;
        let by_instant = of_kind.by_instant.get(&envelope.sent).into_iter().flatten();
        // An override first waits for its instant. If that passes without a matching message, its ordinal counts.
        let has_passed = |place: &&usize| self.list[**place].0.sent_at.is_none_or(|at| at < envelope.sent);
        let by_number = of_kind.by_number.get(&of_kind.seen).into_iter().flatten().filter(has_passed);
        let &place = by_instant.chain(by_number).find(|&&place| !self.list[place].1)?;
        self.list[place].1 = true;
        Some(self.list[place].0.fate)
    }

    /// Overrides that matched no message.
    pub(super) fn unmatched(&self) -> impl Iterator<Item = &MessageOverride> {
        self.list.iter().filter(|(_, used)| !used).map(|(fixed, _)| fixed)
    }
}
