//! **Exactly once**: a client's command takes effect at most once, however often it is repeated, and gets the same
//! answer each time (Raft paper, section 8; thesis, section 6.3).
//!
//! The property executes the applied commands itself, in their order. It has its own [`Model`] of the machine and its
//! own session rule: a command takes effect if its number is higher than all previous ones of its client. After each
//! turn, it compares the node with this: the parts of the state that were changed, and the answers that the sessions
//! would give to a repetition. It looks up both and does not rely on the node's own bookkeeping. Parts that were not
//! changed are covered by the equality of replicas.

use std::collections::BTreeMap;
use std::ops::Range;

use super::{Model, ModelAnswer, ModelOp};
use crate::replicated::{CommandKind, Replica, SessionStatus, StateMachine};
use seedstorm_base::ids::{ClientId, NodeId};
use seedstorm_kv::lookup::Lookup;
use seedstorm_model::property::{ClusterLayout, Evaluation, EventContext, Evidence, NodeView, OpId, Property};

/// See the module documentation.
#[derive(Clone, Debug, Hash)]
pub struct ExactlyOnce<S: Model> {
    /// The expected result of each entry, from the first on.
    steps: Vec<Option<Step<S>>>,
    /// The content of each part after all these entries, and the last entry that concerns it.
    parts: BTreeMap<S::Part, (S::State, u64)>,
    /// Each client's last command that took effect, with its answer.
    sessions: Lookup<ClientId, (u64, ModelAnswer<S>)>,
    /// The boot number and the applied index of each node after its last turn.
    seen: Vec<(u32, u64)>,
}

/// The expected result of a command.
#[derive(Clone, Debug, Hash)]
struct Step<S: Model> {
    id: OpId,
    /// The part that it concerns, with its content after the command, if it is an operation on the machine.
    part: Option<(S::Part, S::State)>,
    /// The answer to the client, or `None` if the command was too late to take effect.
    answer: Option<ModelAnswer<S>>,
    /// The next entry that concerns the same part, or 0 if there is none yet.
    next: u64,
}

impl<S: Model> ExactlyOnce<S> {
    /// Executes the entries up to this index, as far as the node's log still contains them.
    #[inline]
    fn execute_upto(&mut self, state: &impl Replica<Machine = S::Machine>, upto: u64) {
        while (self.steps.len() as u64) < upto {
            let index = self.steps.len() as u64 + 1;
            let Some(command) = state.command(index) else { return };
            let step = match command {
                CommandKind::Nothing => None,
                CommandKind::Operation(id, op) => Some(self.step(index, id, op)),
                CommandKind::Other(id) => Some(self.execute_other(id)),
            };
            self.steps.push(step);
        }
    }

    fn step(&mut self, index: u64, id: OpId, op: &ModelOp<S>) -> Step<S> {
        let part = S::part(op);
        let (held, last) = self.parts.entry(part.clone()).or_default();
        if let Some(Some(previous)) = last.checked_sub(1).and_then(|place| self.steps.get_mut(place as usize)) {
            previous.next = index;
        }
        *last = index;
        let answer = answer(&mut self.sessions, id, || S::execute(held, op));
        Step { id, part: Some((part, held.clone())), answer, next: 0 }
    }

    fn execute_other(&mut self, id: OpId) -> Step<S> {
        Step { id, part: None, answer: answer(&mut self.sessions, id, ModelAnswer::<S>::default), next: 0 }
    }

    /// Checks the entries that a node has just applied.
    #[inline(never)]
    fn check_entries(
        &mut self,
        state: &impl Replica<Machine = S::Machine>,
        node: NodeId,
        new: Range<u64>,
    ) -> Evaluation {
        let applied = state.applied();
        self.execute_upto(state, applied);
        let mut evaluation = Evaluation::Skip;
        for index in new {
            match self.check_entry(state, index, applied) {
                Evaluation::Broken(evidence) => return (*evidence).node(node).into(),
                Evaluation::Held => evaluation = Evaluation::Held,
                Evaluation::Skip | Evaluation::Unknown => {}
            }
        }
        evaluation
    }

    /// Compares the expected result of one entry with the state of a node that has applied all entries up to `applied`.
    #[inline(always)]
    fn check_entry(&self, state: &impl Replica<Machine = S::Machine>, index: u64, applied: u64) -> Evaluation {
        let Some(Some(step)) = self.steps.get(index as usize - 1) else { return Evaluation::Skip };
        let broken = |kind: &str| Evidence::new(kind).value("index", index).value("operation", step.id);
        let is_last = step.next == 0 || step.next > applied;
        if let Some((part, expected)) = step.part.as_ref().filter(|_| is_last) {
            let held = S::held(state.state().machine(), part);
            if held.as_ref().is_some_and(|held| held != expected) {
                let evidence = broken("a command took effect more or less than once").value("key", part);
                return evidence.value("expected", expected).value("found", held).into();
            }
        }
        let seen = state.state().session_status(step.id);
        let is_correct = match (&seen, &step.answer) {
            (SessionStatus::Last(found), Some(answer)) => found == answer,
            (SessionStatus::Past, None) => true,
            // A later command of the same client may have taken effect since.
            (SessionStatus::Past, Some(_)) => index < applied,
            _ => false,
        };
        if is_correct {
            return Evaluation::Held;
        }
        broken("a repeated command would get a different answer")
            .value("expected", &step.answer)
            .value("found", seen)
            .into()
    }
}

/// The answer to a command, or `None` if it is too late. The command takes effect unless it did before.
fn answer<A: Clone>(sessions: &mut Lookup<ClientId, (u64, A)>, id: OpId, take_effect: impl FnOnce() -> A) -> Option<A> {
    match sessions.get(&id.client) {
        Some(&(n, _)) if n > id.n => None,
        Some((n, answer)) if *n == id.n => Some(answer.clone()),
        _ => {
            let answer = take_effect();
            sessions.insert(id.client, (id.n, answer.clone()));
            Some(answer)
        }
    }
}

impl<S: Model, P: Replica<Machine = S::Machine>> Property<P> for ExactlyOnce<S> {
    const NAME: &'static str = "exactly_once";
    const ABOUT: &'static str = "a client's command takes effect at most once, and its retries get the same reply";

    /// Machines whose state changes with the time are judged by [`LogOrder`](super::LogOrder).
    fn applies(_config: &P::Config) -> bool {
        !S::Machine::IS_TIMED
    }

    fn new(_config: &P::Config, layout: &ClusterLayout) -> Self {
        let seen = vec![(0, 0); layout.len() as usize];
        Self { steps: Vec::new(), parts: BTreeMap::new(), sessions: Lookup::default(), seen }
    }

    #[inline(always)]
    fn on_turn(&mut self, at: EventContext, view: NodeView<'_, P>) -> Evaluation {
        let (state, applied) = (view.state, view.state.applied());
        let seen = &mut self.seen[at.node.index()];
        if *seen == (at.life, applied) {
            return Evaluation::Skip;
        }
        let start = state.compacted_upto();
        let from = if seen.0 == at.life { seen.1.max(start) } else { start };
        *seen = (at.life, applied);
        self.check_entries(state, at.node, from + 1..applied + 1)
    }
}
