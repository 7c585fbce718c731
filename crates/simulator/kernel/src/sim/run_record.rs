//! Records the facts, faults and messages of a run, from which its protocol explains a violation.

use super::Sim;
use seedstorm_base::ids::{NodeId, NodeSet};
use seedstorm_base::time::Time;
use seedstorm_model::explain::{Delivery, Receipt, RunRecord, Transmission};
use seedstorm_model::process::Process;
use seedstorm_model::process::turn::Input;
use seedstorm_model::property::{EventContext, Properties, Violation, WorldEvent};
use seedstorm_model::workload::Workload;

/// A list that reaches this length loses its older half.
const MAX_ITEMS: usize = 2_000_000;

/// In a cluster of at most this many nodes, the receipts of all nodes are recorded.
const SMALL_CLUSTER: u32 = 64;

/// The lists of a [`RunRecord`].
pub(super) struct RunRecorder<P: Process> {
    /// The nodes whose messages are recorded. If there are none, all messages are recorded.
    nodes: NodeSet,
    facts: Vec<(EventContext, P::Fact)>,
    events: Vec<(Time, WorldEvent)>,
    messages: Vec<Transmission<P::Msg>>,
    receipts: Vec<Receipt<P::Msg>>,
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
        let (facts, events, messages, receipts) = Default::default();
        self.recorder = Some(Box::new(RunRecorder { nodes, facts, events, messages, receipts }));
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
        let RunRecorder { facts, events, messages, receipts, .. } = self.recorder.as_deref()?;
        let (config, nodes, history) = (self.configs.shared(), self.nodes(), self.history());
        Some(RunRecord { violation, config, nodes, facts, events, messages, receipts, history })
    }

    /// The recorder, unless the property is violated already. The rest of that turn is not recorded.
    fn active_recorder(&mut self) -> Option<&mut RunRecorder<P>> {
        if self.violation().is_some() { None } else { self.recorder.as_deref_mut() }
    }

    #[cold]
    pub(super) fn record_fact(&mut self, at: EventContext, fact: &P::Fact) {
        if let Some(recorder) = self.active_recorder() {
            if recorder.facts.len() == MAX_ITEMS {
                for receipt in &mut recorder.receipts {
                    receipt.facts_before = receipt.facts_before.saturating_sub(MAX_ITEMS / 2);
                }
            }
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
        if self.nodes.0[to.index()].plain {
            self.record_receipt(from, to, msg);
        }
    }

    /// Records an input that a node which was not `plain` is about to handle.
    pub(super) fn record_input(&mut self, node: NodeId, input: &Input<P>) {
        if self.recorder.is_some()
            && let Input::Message { from, msg } = input
        {
            self.record_receipt(*from, node, msg);
        }
    }

    #[cold]
    fn record_receipt(&mut self, from: NodeId, node: NodeId, msg: &P::Msg) {
        let at = EventContext { now: self.now, node, life: self.life(node) };
        let is_small = self.layout.len() <= SMALL_CLUSTER;
        if let Some(RunRecorder { nodes, facts, receipts, .. }) = self.active_recorder()
            && (is_small || nodes.contains(node))
        {
            push_bounded(receipts, Receipt { at, from, message: msg.clone(), facts_before: facts.len() });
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
