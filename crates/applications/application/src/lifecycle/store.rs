//! Brings a replicated store to the point at which faults can begin: its servers listen, its setup has run, and its
//! clients have read back a write.

use seedstorm_base::ids::NodeId;
use seedstorm_base::time::{Span, Time};
use seedstorm_model::property::Evidence;

use super::agenda::Agenda;
use super::ports::Ports;
use super::services::{LISTENS_SOON, RECOVERY};
use crate::event::{Order, StoreProblem};
use crate::settings::When;
use crate::spec::{Application, Role, Service};

/// How long the servers may take to listen on the ports of the clients, once all have started.
const LISTENS_WITHIN: Span = Span::secs(20);
/// How long the setup waits after that. A command that joins a node needs a leader.
const ELECTION: Span = Span::secs(3);
/// How much longer than in the trial run the boot may take under another seed without delaying the faults.
const MARGIN: Span = Span::secs(1);

#[derive(Clone)]
pub(super) struct StoreStart {
    servers: Vec<Service>,
    clients: Vec<NodeId>,
    has_setup: bool,
    /// When the wait for the ports began, and when it ended.
    waits_since: Option<Time>,
    listens_since: Option<Time>,
    is_tried: bool,
    /// When each node of clients has read back a write.
    successes: Vec<Time>,
    problem: Option<StoreProblem>,
}

impl StoreStart {
    pub(super) fn of(application: &Application) -> Option<Self> {
        let settings = application.shared_settings();
        let clients = application.services.iter().filter(|service| service.role == Role::Clients);
        let servers = settings.server_nodes(&application.layout).into_iter();
        settings.store_requests().filter(|_| settings.has_clients(&application.layout))?;
        Some(Self {
            servers: servers.map(|node| application.service(node).clone()).collect(),
            clients: clients.map(|service| service.node).collect(),
            has_setup: application.tests().any(|test| test.when == When::First),
            waits_since: None,
            listens_since: None,
            is_tried: false,
            successes: Vec::new(),
            problem: None,
        })
    }

    pub(super) fn on_result(&mut self, now: Time, result: &Result<(), StoreProblem>) {
        match result {
            Ok(()) => self.successes.push(now),
            Err(problem) => self.problem = Some(problem.clone()),
        }
    }

    /// The servers that do not listen on their ports.
    fn closed(&self, ports: &mut Ports, is_overdue: bool, agenda: &mut Agenda) -> Vec<&Service> {
        self.servers.iter().filter(|it| !ports.expect(it.node, it.settings.port, is_overdue, agenda)).collect()
    }

    /// Whether the setup may run. Some servers open the port of their clients only after it.
    pub(super) fn may_set_up(&mut self, ports: &mut Ports, agenda: &mut Agenda) -> bool {
        if !self.has_setup {
            return true;
        }
        let since = *self.waits_since.get_or_insert(agenda.now);
        if !self.closed(ports, false, agenda).is_empty() && !agenda.has_come(since + LISTENS_SOON) {
            return false;
        }
        let may_begin = agenda.has_come(*self.listens_since.get_or_insert(agenda.now) + ELECTION);
        self.waits_since = self.waits_since.filter(|_| !may_begin);
        may_begin
    }

    /// Whether faults may begin. Ends the run if the store does not get that far.
    pub(super) fn is_ready(&mut self, ports: &mut Ports, agenda: &mut Agenda) -> bool {
        if !self.is_tried && self.listens(ports, agenda) {
            self.is_tried = true;
            self.clients.iter().for_each(|&node| agenda.order(node, Order::Start));
        }
        if let Some(StoreProblem { field, summary, exchanges }) = self.problem.take() {
            let evidence = Evidence::new(summary).text("requests", format!("\n  {}", exchanges.join("\n  ")));
            let remedy = "check the request, the ports, and whether the store needs a setup command";
            agenda.give_up(RECOVERY, evidence, &format!("params.client.requests.{field}"), remedy);
        }
        let margin = if agenda.is_trial() { MARGIN } else { Span::ZERO };
        self.successes.len() == self.clients.len() && self.successes.iter().all(|&at| agenda.has_come(at + margin))
    }

    fn listens(&mut self, ports: &mut Ports, agenda: &mut Agenda) -> bool {
        let deadline = *self.waits_since.get_or_insert(agenda.now) + LISTENS_WITHIN;
        if self.closed(ports, false, agenda).is_empty() {
            return true;
        }
        // The servers show their last output in the instant between these two.
        let closed = self.closed(ports, agenda.has_come(deadline), agenda);
        if agenda.has_come(deadline + Span::ms(1)) {
            let describe = |it: &&Service| ports.0[&it.node].describe_others(it, it.settings.port);
            let text = closed.iter().map(describe).collect::<Vec<_>>().join("; ");
            let evidence = Evidence::new("a server does not listen on the port of its clients").text("found", text);
            agenda.give_up(RECOVERY, evidence, &closed[0].path("port"), "check the ports and their order");
        }
        false
    }
}
