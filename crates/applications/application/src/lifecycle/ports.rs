//! Follows the TCP ports on which services listen, and waits for those that faults and tests need.

use std::collections::{BTreeMap, BTreeSet};

use seedstorm_base::ids::NodeId;
use seedstorm_base::time::{Span, Time};
use seedstorm_model::orchestrator::{Action, Transit};
use seedstorm_model::process::capture::PacketContent;

use super::agenda::Agenda;
use crate::spec::{Application, Role, Service};

/// How long a service may take to open its ports.
const OPENS_WITHIN: Span = Span::secs(300);

/// How long it may take to open them again after the faults.
const REOPENS_WITHIN: Span = Span::secs(60);
/// The kernel chooses ports from this number on, so they may differ from boot to boot.
const FIRST_EPHEMERAL: u16 = 32_768;

/// The ports on which other machines can reach one service.
#[derive(Clone, Debug, Default)]
pub(crate) struct OpenPorts {
    /// The ports that are open now, each with the time at which it opened.
    pub(crate) open: BTreeMap<u16, Time>,
    ever_open: BTreeSet<u16>,
    /// A port that the application has waited for in vain.
    pub(crate) overdue: Option<u16>,
    /// A port that a test has tried before it was ever open.
    refused: Option<u16>,
    /// Whether its last output is wanted for another reason than these.
    is_asked: bool,
    pub(super) last_output: Option<String>,
    /// Whether another machine has connected to it, or has sent it a datagram.
    is_used: bool,
}

impl OpenPorts {
    /// Returns those of these ports that are not open. Ephemeral ports stand in for each other.
    fn closed_among(&self, awaited: &[u16]) -> Vec<u16> {
        let ephemeral = awaited.iter().filter(|&&port| port >= FIRST_EPHEMERAL).count();
        let has_ephemeral = self.open.range(FIRST_EPHEMERAL..).count() >= ephemeral;
        let is_open = |port: u16| self.open.contains_key(&port) || port >= FIRST_EPHEMERAL && has_ephemeral;
        awaited.iter().copied().filter(|&port| !is_open(port)).collect()
    }

    /// Says that a port of this service has not opened.
    pub(crate) fn describe_closed(&self, service: &Service, port: u16) -> String {
        let output = self.last_output.as_deref().unwrap_or("it has printed nothing");
        format!("port {port} of {} never opened: {output}", service.name)
    }
}

/// The ports of all services.
#[derive(Clone, Debug, Default)]
pub struct Ports(pub(crate) BTreeMap<NodeId, OpenPorts>);

impl Ports {
    pub(super) fn on_change(&mut self, now: Time, node: NodeId, open: &[u16]) {
        let ports = self.0.entry(node).or_default();
        ports.open = open.iter().map(|port| (*port, ports.open.get(port).copied().unwrap_or(now))).collect();
        ports.ever_open.extend(open);
    }

    /// A packet has been sent, or has arrived.
    pub(super) fn on_packet(&mut self, Transit { from, to, packet, .. }: &Transit) {
        let server = match packet.content {
            PacketContent::Datagram(..) => to,
            PacketContent::Acknowledgement | PacketContent::Data(..) if packet.is_from_server => from,
            _ => return,
        };
        if let Some(ports) = self.0.get_mut(server) {
            ports.is_used = true;
        }
    }

    /// The services that have listened, and none of whose replicas was used. A test may use its own machine unseen.
    pub(super) fn unused_services(&self, application: &Application) -> Vec<String> {
        let (mut listening, mut used) = (BTreeSet::new(), BTreeSet::new());
        for (&node, ports) in self.0.iter().filter(|(_, ports)| !ports.ever_open.is_empty()) {
            let service = application.service(node);
            if ports.is_used || service.role != Role::Server || !service.tests.is_empty() {
                used.insert(&service.group);
            }
            listening.insert(&service.group);
        }
        listening.difference(&used).map(|&group| group.clone()).collect()
    }

    /// A test connects to a port.
    pub(super) fn on_connect(&mut self, node: NodeId, port: u16, agenda: &mut Agenda) {
        let ports = self.0.entry(node).or_default();
        if !ports.ever_open.contains(&port) && ports.refused.is_none() {
            ports.refused = Some(port);
            request_output(node, agenda);
        }
    }

    pub(super) fn is_open(&self, node: NodeId, port: u16) -> bool {
        self.0.get(&node).is_some_and(|ports| ports.open.contains_key(&port))
    }

    /// Asks a machine for its last output, which is known from the next instant on.
    pub(super) fn ask_for_output(&mut self, node: NodeId, agenda: &mut Agenda) {
        self.0.entry(node).or_default().is_asked = true;
        request_output(node, agenda);
    }

    /// Whether a service that has started at this time need not be waited for any longer.
    pub(super) fn are_open(&mut self, service: &Service, started: Time, agenda: &mut Agenda) -> bool {
        let awaited = service.settings.wait_for_ports.as_deref().unwrap_or_default();
        let ports = self.0.entry(service.node).or_default();
        let closed = ports.closed_among(awaited);
        let Some(&missing) = closed.first() else { return true };
        let is_partly_open = closed.len() < awaited.len() && !agenda.is_trial();
        if ports.overdue.is_some() || is_partly_open && agenda.has_come(Time::ZERO + time_for_further_ports(agenda)) {
            return true;
        }
        if agenda.has_come(started + OPENS_WITHIN) {
            ports.overdue = Some(missing);
            request_output(service.node, agenda);
        }
        false
    }

    /// Whether a service listens again after the faults, or has had enough time for that.
    pub(super) fn have_reopened(&self, service: &Service, since: Time, agenda: &mut Agenda) -> bool {
        let awaited = service.settings.wait_for_ports.as_deref().unwrap_or_default();
        let closed = self.0.get(&service.node).map_or(awaited.len(), |ports| ports.closed_among(awaited).len());
        closed == 0
            || closed < awaited.len() && agenda.has_come(since + time_for_further_ports(agenda))
            || agenda.has_come(since + REOPENS_WITHIN)
    }

    pub(super) fn on_output(&mut self, node: NodeId, last_output: impl FnOnce() -> Option<String>) {
        if let Some(ports) = self.0.get_mut(&node).filter(|it| it.is_asked || it.overdue.or(it.refused).is_some()) {
            ports.last_output = last_output();
        }
    }

    /// Whether a node has an open port, or has never had one.
    pub(super) fn listens_again(&self, node: NodeId) -> bool {
        self.0.get(&node).is_none_or(|ports| ports.ever_open.is_empty() || !ports.open.is_empty())
    }

    /// The nodes that have ever listened.
    pub(crate) fn listeners(&self) -> BTreeSet<NodeId> {
        self.0.iter().filter(|(_, ports)| !ports.ever_open.is_empty()).map(|(&node, _)| node).collect()
    }

    /// Names the ports that have not opened in time, and those that a failed test may have needed.
    pub(super) fn notes(&self, application: &Application, has_failed: bool) -> Vec<String> {
        let mut notes = Vec::new();
        for (&node, ports) in &self.0 {
            let needed = ports.refused.filter(|port| has_failed && !ports.ever_open.contains(port));
            notes.extend(ports.overdue.or(needed).map(|port| ports.describe_closed(application.service(node), port)));
        }
        notes
    }
}

/// How long a service that has opened some of its ports gets for all of them: a quarter more than the boot of the trial
/// run. Some ports are open only on a leader, and another run may elect another service.
fn time_for_further_ports(agenda: &Agenda) -> Span {
    Span(agenda.boot_ends.0 + agenda.boot_ends.0 / 4)
}

/// A machine shows its last output whenever it is instructed.
fn request_output(node: NodeId, agenda: &mut Agenda) {
    agenda.actions.push(Action::Instruct(node));
    agenda.wake(agenda.now);
}
