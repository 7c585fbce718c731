//! Lets the orchestrator withhold messages at their delivery, and deliver its own.

use super::Sim;
use super::trace::{RecordKind, message_text};
use crate::capture;
use seedstorm_base::ids::{Endpoint, NodeId};
use seedstorm_base::rng::content_hash;
use seedstorm_model::orchestrator::{Intervention, Transit};
use seedstorm_model::process::Process;
use seedstorm_model::process::capture::NodeEvent;
use seedstorm_model::process::turn::Input;
use seedstorm_model::property::Properties;
use seedstorm_model::workload::Workload;

impl<P: Process, C: Properties<P>, W: Workload<P>> Sim<P, C, W> {
    /// Returns whether the orchestrator withholds a message that has crossed the network.
    pub(super) fn intercept(&mut self, [from, to]: [NodeId; 2], hash: u64, msg: &P::Msg, order: u64) -> bool {
        let now = self.now;
        let Some(orchestrator) = self.orchestrator_mut() else { return false };
        if !orchestrator.intercept(now, [from, to], msg) {
            return false;
        }
        self.tell_orchestrator(|_| ());
        self.stop_resending([from, to], hash);
        self.log.record_event(now, RecordKind::Deliver, to.0.into(), from.0.into(), hash);
        self.counters.delivered += 1;
        let (ends, text) = ([to, from].map(Endpoint::Node), || format!("{} (intercepted)", message_text::<P>(msg)));
        self.trace_message(RecordKind::Deliver, ends, |_| Some(order), text);
        true
    }

    /// Carries out what the orchestrator wants to happen to the traffic.
    #[inline(always)]
    pub(super) fn intervene(&mut self) {
        while P::HAS_SOCKETS
            && let Some(orchestrator) = self.orchestrator_mut()
        {
            let interventions = orchestrator.take_interventions();
            if interventions.is_empty() {
                return self.start_triggered();
            }
            for intervention in interventions {
                self.carry_out(intervention);
            }
        }
    }

    #[cold]
    fn carry_out(&mut self, intervention: Intervention<P::Msg>) {
        match intervention {
            _ if !P::HAS_SOCKETS || self.is_over() => {}
            Intervention::Strike { entry, caller } => self.strike_request(entry, caller),
            Intervention::Capture(Transit { from, to, is_departure, packet }) => {
                if is_departure {
                    capture::report_at(self.now, from, NodeEvent::Sent(to, packet));
                } else if self.nodes.0[to.index()].is_up() {
                    capture::report_at(self.now, to, NodeEvent::Received(from, packet));
                }
            }
            Intervention::Deliver { from, to, msg } => {
                let hash = content_hash(&msg);
                self.log.record_event(self.now, RecordKind::Deliver, to.0.into(), from.0.into(), hash);
                let text = || format!("{} (injected)", message_text::<P>(&msg));
                self.trace(RecordKind::Deliver, Endpoint::Node(to), Some(Endpoint::Node(from)), text);
                self.show_to_orchestrator([from, to], false, &msg);
                self.reach_machine([from, to], hash, &msg);
                self.input_outlined(to, Input::Message { from, msg });
            }
        }
    }
}
