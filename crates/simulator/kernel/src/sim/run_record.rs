//! Records the facts, faults and messages of a run, from which its protocol explains a violation.

use super::Sim;
use seedstorm_base::ids::{NodeId, NodeSet};
use seedstorm_base::time::Time;
use seedstorm_model::explain::{Delivery, RunRecord, Transmission};
use seedstorm_model::process::Process;
use seedstorm_model::property::{EventContext, Properties, Violation, WorldEvent};
use seedstorm_model::workload::Workload;

/// A list that reaches this length loses its older half.
const MAX_ITEMS: usize = 2_000_000;

/// The lists of a [`RunRecord`].
pub(super) struct RunRecorder<P: Process> {
    /// The nodes whose messages are recorded. If there are none, all messages are recorded.
    nodes: NodeSet,
    facts: Vec<(EventContext, P::Fact)>,
    events: Vec<(Time, WorldEvent)>,
    messages: Vec<Transmission<P::Msg>>,
}

fn push_bounded<T>(list: &mut Vec<T>, item: T) {
    if list.len() == MAX_ITEMS {
        *list = list.split_off(MAX_ITEMS / 2);
    }
    list.push(item);
}

impl<P: Process, C: Properties<P>, W: Workload<P>> Sim<P, C, W> {
    /// Keeps the nodes as the turn that violates a property leaves them. Otherwise the rest of the event may hide the
    /// violation: a node that resumes handles all its waiting inputs, and a crash may strike within the turn. This
    /// changes the digest, so it is only for a run that is repeated up to its violation, to show it.
    pub(crate) fn freeze_at_violation(&mut self) {
        self.freezes_at_violation = true;
    }

    pub(super) fn is_frozen(&self) -> bool {
        self.freezes_at_violation && self.violation().is_some()
    }

    /// Runs up to a violation that an earlier run of the same plan had. Returns `None` if it is stopped before, or if
    /// a nondeterministic protocol has another violation this time.
    pub(crate) fn record_until(&mut self, violation: &Violation, is_stopped: &dyn Fn() -> bool) -> Option<()> {
        let nodes = violation.evidence.nodes.iter().copied().collect();
        self.recorder =
            Some(Box::new(RunRecorder { nodes, facts: Vec::new(), events: Vec::new(), messages: Vec::new() }));
        self.freeze_at_violation();
        // A property of the clients' history is checked only at the end, but names an earlier instant.
        while self.violation().is_none() && self.step_until(violation.at) {
            if is_stopped() {
                return None;
            }
        }
        self.violation().is_none_or(|found| found == violation).then_some(())
    }

    /// What [`record_until`](Self::record_until) has recorded.
    pub(crate) fn run_record<'a>(&'a self, violation: &'a Violation) -> Option<RunRecord<'a, P>> {
        let RunRecorder { facts, events, messages, .. } = self.recorder.as_deref()?;
        let (config, nodes, history) = (self.configs.shared(), self.nodes(), self.history());
        Some(RunRecord { violation, config, nodes, facts, events, messages, history })
    }

    /// The recorder, unless the property is violated already. The rest of that turn is not recorded.
    fn active_recorder(&mut self) -> Option<&mut RunRecorder<P>> {
        if self.violation().is_some() { None } else { self.recorder.as_deref_mut() }
    }

    #[cold]
    pub(super) fn record_fact(&mut self, at: EventContext, fact: &P::Fact) {
        if let Some(recorder) = self.active_recorder() {
            push_bounded(&mut recorder.facts, (at, fact.clone()));
        }
    }

    #[cold]
    pub(super) fn record_world_event(&mut self, event: &WorldEvent) {
        let now = self.now;
        if let Some(recorder) = self.active_recorder()
            && !matches!(event, WorldEvent::Invoke { .. } | WorldEvent::Return { .. })
        {
            push_bounded(&mut recorder.events, (now, event.clone()));
        }
    }

    #[cold]
    pub(super) fn record_arrival(&mut self, from: NodeId, to: NodeId, msg: &P::Msg) {
        if self.node(to).is_some() {
            self.record_transmission(from, to, Delivery::Arrived(msg.clone()));
        }
    }

    #[cold]
    pub(super) fn record_transmission(&mut self, from: NodeId, to: NodeId, delivery: Delivery<P::Msg>) {
        let at = self.now;
        if let Some(RunRecorder { nodes, messages, .. }) = self.active_recorder()
            && (nodes.is_empty() || nodes.contains(from) || nodes.contains(to))
        {
            push_bounded(messages, Transmission { at, from, to, delivery });
        }
    }
}
