//! **Changes are done when the operator hears so**: until a joint change has ended, the previous voters are still
//! needed, and an operator who switches them off too early blocks the cluster (thesis, section 4.3).
//!
//! The end of a change is the entry that names its request. Its leader reports it before it answers the operator.

use crate::raft::{AsRaftFact, Fact, Index, LogEntry, RaftNode, RaftView, Request};
use crate::replicated::CommandKind;
use seedstorm_base::vec_map::VecMap;
use seedstorm_history::operations::{Answer, History};
use seedstorm_model::property::{ClusterLayout, Evaluation, EventContext, Evidence, NodeView, OpId, Property, Time};

/// The invariant; see the module documentation.
#[derive(Clone, Debug, Hash)]
pub struct ChangesDone {
    /// The entry that ends the change of each request.
    ends: VecMap<OpId, Index>,
    /// When leaders reported that changes were done, in order of time: the last one that was.
    reported: Vec<(Time, Index)>,
    /// For each node, the last change that it was seen to have.
    seen: Vec<Index>,
}

impl<O, P: RaftNode<Op = Request<O>>> Property<P> for ChangesDone {
    const NAME: &'static str = "changes_done";
    const ABOUT: &'static str =
        "a membership change is reported to the operator as complete only after it has completed";
    const NEEDS_FACT: &'static str = "change_done";

    fn new(_config: &P::Config, layout: &ClusterLayout) -> Self {
        Self { ends: VecMap::new(), reported: Vec::new(), seen: vec![0; layout.len() as usize] }
    }

    fn on_fact(&mut self, at: EventContext, fact: &P::Fact) -> Evaluation {
        if let Some(&Fact::ChangeDone { at: index }) = fact.as_raft() {
            let last = self.reported.last().map_or(0, |&(_, last)| last);
            self.reported.push((at.now, last.max(index)));
        }
        Evaluation::Skip
    }

    #[inline(always)]
    fn on_turn(&mut self, at: EventContext, view: NodeView<'_, P>) -> Evaluation {
        let RaftView { members, log, .. } = view.state.raft();
        let before = std::mem::replace(&mut self.seen[at.node.index()], members.since());
        if before != members.since() {
            for (index, _) in members.from_index(before) {
                if let Some(CommandKind::Other(id)) = log.entry(index).map(LogEntry::command) {
                    self.ends.insert(id, index);
                }
            }
        }
        Evaluation::Skip
    }

    fn on_history(&mut self, now: Time, history: &History<Request<O>, P::Reply>) -> (Time, Evaluation) {
        let mut evaluation = Evaluation::Skip;
        for operation in &history.operations {
            let (Request::Change(change), Some((heard, Answer::Ok))) = (&operation.op, operation.returned) else {
                continue;
            };
            let Some(&end) = self.ends.get(&operation.id) else { continue };
            let before = self.reported.partition_point(|&(at, _)| at <= heard);
            if before == 0 || self.reported[before - 1].1 < end {
                let evidence = Evidence::new("an operator heard too early that a change is done");
                let evidence = evidence.value("request", operation.id).value("change", change).value("end", end);
                return (heard, evidence.into());
            }
            evaluation = Evaluation::Held;
        }
        (now, evaluation)
    }
}
