//! **Agreement**: no two replicas ever apply different commands at the same index of the log (Lamport, "The Part-Time
//! Parliament", 1998; Schneider, "Implementing Fault-Tolerant Services Using the State Machine Approach", 1990).

use crate::replicated::Replica;
use seedstorm_model::property::{ClusterLayout, Evaluation, EventContext, Evidence, NodeId, NodeView, OpId, Property};

/// What was applied first at each index, by any node, over the whole run. `T` identifies an entry.
#[derive(Clone, Debug, Hash)]
pub(crate) struct FirstApplied<T> {
    /// The entry applied at each index, and the node that applied it first. Nodes may skip entries that were compacted
    /// before they received them.
    applied: Vec<Option<(T, NodeId)>>,
    /// For each node: its boot number, and the last applied index that was checked since that boot.
    checked: Vec<(u32, u64)>,
}

impl<T: Copy + PartialEq + std::fmt::Debug> FirstApplied<T> {
    pub(crate) fn new(layout: &ClusterLayout) -> Self {
        Self { applied: Vec::new(), checked: vec![(0, 0); layout.len() as usize] }
    }

    /// Checks what a node has applied since its last turn. Its log begins after `start`.
    #[inline(always)]
    pub(crate) fn check(
        &mut self,
        at: EventContext,
        start: u64,
        applied: u64,
        entry: impl Fn(u64) -> Option<T>,
    ) -> Evaluation {
        let checked = &mut self.checked[at.node.index()];
        if *checked == (at.life, applied) {
            return Evaluation::Skip;
        }
        let from = if checked.0 == at.life { checked.1.max(start) } else { start };
        *checked = (at.life, applied);
        let mut evaluation = Evaluation::Skip;
        for index in from + 1..applied + 1 {
            let Some(entry) = entry(index) else { continue };
            evaluation = self.check_entry(at.node, index, entry);
            if matches!(evaluation, Evaluation::Broken(_)) {
                break;
            }
        }
        evaluation
    }

    /// What was applied first at this index.
    #[cfg(feature = "raft")]
    pub(crate) fn first_at(&self, index: u64) -> Option<T> {
        let (first, _) = (*self.applied.get(index.checked_sub(1)? as usize)?)?;
        Some(first)
    }

    #[inline(always)]
    fn check_entry(&mut self, node: NodeId, index: u64, entry: T) -> Evaluation {
        let place = index as usize - 1;
        if self.applied.len() <= place {
            self.make_room(place);
        }
        let (first, by) = *self.applied[place].get_or_insert((entry, node));
        if first == entry { Evaluation::Held } else { Self::differing(index, (first, by), (entry, node)) }
    }

    #[inline(never)]
    fn make_room(&mut self, place: usize) {
        self.applied.resize(place + 1, None);
    }

    #[cold]
    fn differing(index: u64, (first, by): (T, NodeId), (second, node): (T, NodeId)) -> Evaluation {
        let evidence = Evidence::new("two nodes applied different entries at one index").node(by).node(node);
        evidence.value("index", index).value("first", first).value("second", second).into()
    }
}

/// See the module documentation. Commands are compared by their ids, under which their content never changes.
#[derive(Clone, Debug, Hash)]
pub struct Agreement(FirstApplied<Option<OpId>>);

impl<P: Replica> Property<P> for Agreement {
    const NAME: &'static str = "agreement";
    const ABOUT: &'static str = "no two replicas apply different commands at the same index of the log";

    fn new(_config: &P::Config, layout: &ClusterLayout) -> Self {
        Self(FirstApplied::new(layout))
    }

    fn on_turn(&mut self, at: EventContext, view: NodeView<'_, P>) -> Evaluation {
        let state = view.state;
        let command_id = |index| state.command(index).map(|command| command.id());
        self.0.check(at, state.compacted_upto(), state.applied(), command_id)
    }
}
