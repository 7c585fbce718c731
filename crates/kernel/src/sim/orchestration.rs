//! Runs the [orchestrator](Orchestrator) of an application, and carries out its actions.

use super::Sim;
use super::event::Event;
use super::node::Status;
use super::outcome::{Ending, Liveness, Outcome};
use seedstorm_base::ids::NodeSet;
use seedstorm_base::time::Time;
use seedstorm_model::orchestrator::{Action, Conclusion, Orchestrator};
use seedstorm_model::process::Process;
use seedstorm_model::process::turn::Input;
use seedstorm_model::property::{EventContext, Properties, Violation};
use seedstorm_model::workload::Workload;

/// An orchestrator, and when its next event is due.
pub(super) struct Orchestration<P: Process> {
    orchestrator: Box<dyn Orchestrator<P>>,
    scheduled: Option<Time>,
    /// The latest instant at which a node has reported to it, by the clock of that node.
    last_report: Time,
    /// Whether its event has been put off until then. That happens only once, so that busy nodes cannot starve it.
    is_postponed: bool,
}

impl<P: Process, C: Properties<P>, W: Workload<P>> Sim<P, C, W> {
    /// Gives the run an orchestrator, before its first event.
    pub(crate) fn orchestrate(&mut self, orchestrator: Option<Box<dyn Orchestrator<P>>>) {
        self.orchestration = orchestrator.map(|orchestrator| Orchestration {
            orchestrator,
            scheduled: None,
            last_report: Time::ZERO,
            is_postponed: false,
        });
    }

    /// Protocols without sockets need none of this code.
    #[inline(always)]
    pub(super) fn orchestrator(&self) -> Option<&dyn Orchestrator<P>> {
        self.orchestration.as_ref().filter(|_| P::HAS_SOCKETS).map(|it| &*it.orchestrator)
    }

    /// Passes a fact to the orchestrator. Returns whether it was meant only for the orchestrator.
    #[inline(always)]
    pub(super) fn report_to_orchestrator(&mut self, at: EventContext, fact: &P::Fact) -> bool {
        let reported_at = self.time_of(at.node);
        let Some(it) = self.orchestration.as_mut().filter(|_| P::HAS_SOCKETS) else { return false };
        let is_for_orchestrator = it.orchestrator.on_fact(at, fact);
        if is_for_orchestrator {
            it.last_report = it.last_report.max(reported_at);
        }
        self.tell_orchestrator(|_| ());
        is_for_orchestrator
    }

    /// Calls the orchestrator, and schedules its next event.
    #[inline(always)]
    pub(super) fn tell_orchestrator(&mut self, tell: impl FnOnce(&mut dyn Orchestrator<P>)) {
        let Some(it) = self.orchestration.as_mut().filter(|_| P::HAS_SOCKETS) else { return };
        tell(&mut *it.orchestrator);
        let due = it.orchestrator.due().map(|due| due.max(it.last_report).clamp(self.now, Time::MAX));
        if let Some(due) = due.filter(|&due| it.scheduled.is_none_or(|scheduled| due < scheduled)) {
            it.scheduled = Some(due);
            self.queue.push(due.0, Event::Orchestrate);
        }
    }

    #[cold]
    pub(super) fn run_orchestrator(&mut self) {
        let (now, mut actions) = (self.now, Vec::new());
        let Some(it) = self.orchestration.as_mut().filter(|it| P::HAS_SOCKETS && it.scheduled == Some(now)) else {
            return;
        };
        it.scheduled = None;
        it.is_postponed = now < it.last_report && !it.is_postponed;
        if it.is_postponed {
            return self.tell_orchestrator(|_| ());
        }
        self.tell_orchestrator(|it| actions = it.act(now));
        for action in actions {
            match action {
                _ if self.is_over() => return,
                Action::Instruct(node) => {
                    let states = self.orchestration.as_mut().zip(self.nodes.0[node.index()].state.as_mut());
                    if let Some((it, state)) = states {
                        it.orchestrator.instruct(node, state);
                        self.input_outlined(node, Input::Wake);
                    }
                }
                Action::EndFaults => self.end_all_faults(),
                Action::Violate(Violation { property, evidence, .. }) => {
                    self.end_early(Ending::Safety, &property, evidence);
                }
                Action::GiveUp(Violation { property, evidence, .. }) => {
                    self.end_early(Ending::Liveness, &property, evidence);
                }
            }
        }
    }

    /// Ends the active faults. Later entries of the plan still begin.
    fn end_all_faults(&mut self) {
        let all: NodeSet = self.layout.nodes().collect();
        self.end_active_entries(&all);
        for node in all.iter() {
            if self.nodes.0[node.index()].status == Status::Down {
                self.restart_now(node);
            }
        }
    }
}

impl Outcome {
    /// Adds what the orchestrator has found.
    pub(super) fn conclude(&mut self, conclusion: Conclusion, all: NodeSet) {
        let Conclusion { violation, assertions, recovery, measures, notes } = conclusion;
        // Without clients, a run that has ended early shows no recovery.
        let recovery = recovery.filter(|_| self.ending == Ending::Completed || self.operations > 0);
        if let Some(violation) = violation.filter(|_| self.ending != Ending::Panicked) {
            (self.ending, self.violation) = (Ending::Safety, Some(violation));
        }
        if let (Some(after), Liveness::NotAsked | Liveness::Converged { .. }) = (recovery, &self.liveness) {
            let of_clients = if let Liveness::Converged { after, .. } = self.liveness { after } else { after };
            self.liveness = Liveness::Converged { core: all, after: after.max(of_clients) };
        }
        self.assertions = assertions;
        self.measures.extend(measures);
        self.report.notes.extend(notes);
    }
}
