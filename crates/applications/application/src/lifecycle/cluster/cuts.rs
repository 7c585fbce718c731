//! Directs the clients of a replicated store when they do more than the workload asks for: while a server is cut off on
//! purpose, and at the end of a run.
//!
//! There are two such cuts. The plan has one in a run of the rehearsal and in the first mixture of faults. And some
//! runs end with one more, because a follower that never rejoins shows only when it is needed.

use std::collections::BTreeMap;
use std::rc::Rc;

use seedstorm_base::digits::plural;
use seedstorm_base::ids::{NodeId, NodeSet};
use seedstorm_base::rng::RandomSource;
use seedstorm_base::time::{Span, Time};
use seedstorm_model::fault::{FaultKind, FaultPlan, Target};
use seedstorm_model::orchestrator::{Action, Awaited};
use seedstorm_model::property::Evidence;

use super::cut_rehearsal::CutRehearsal;
use super::membership::Membership;
use crate::cluster::Rehearsal;
use crate::event::{Order, Presence, Recovery, StoreEvent, StoreOrder};
use crate::lifecycle::Purpose;
use crate::lifecycle::agenda::Agenda;
use crate::lifecycle::services::Services;
use crate::presets::cluster::{REHEARSED_CUT, isolation};
use crate::settings::{ClientKind, Failover};
use crate::spec::{Application, Role};

/// The property that a store violates if it does not fail over in the promised time.
pub const FAILOVER: &str = "failover";
/// One in this many runs without a restart ends with a cut. All others do.
const LAST_CUT_EVERY: u64 = 3;
/// How many forms of unrecognised answers a warning shows.
const SHOWN: usize = 3;

/// Which cut the clients are probing.
#[derive(Clone, Copy, PartialEq)]
enum Probing {
    /// That of the plan, of a node without which the store must keep its promise.
    Planned(NodeId),
    Last(NodeId),
}

#[derive(Clone)]
pub(super) struct Cuts {
    application: Rc<Application>,
    clients: Vec<NodeId>,
    /// The director of the cut, if this is a run of the rehearsal.
    pub(super) rehearsing: Option<CutRehearsal>,
    /// The node of the planned cut, and the time of that cut, until it begins.
    planned: Option<(NodeId, Time)>,
    planned_length: Span,
    probing: Option<Probing>,
    /// How many faults have taken effect, and how many entries the planned cut has.
    faults: usize,
    entries_of_cut: usize,
    has_last_cut: bool,
    /// When the time for the recovery is up, and the servers that have stopped for good, such as on a damaged file.
    deadline: Option<Time>,
    stopped: Vec<NodeId>,
    /// The servers that were not added again in time, and those of them that the store may need nevertheless.
    absent: NodeSet,
    missed: NodeSet,
    /// Whether a change of membership is under way.
    is_changing: bool,
    /// How far the store has recovered, as each node of clients sees it.
    recoveries: BTreeMap<NodeId, Recovery>,
    /// How long after the faults that recovery was complete, and a client's next write was acknowledged.
    served_after: Option<Span>,
    acknowledged_after: Option<Span>,
    /// How often each form of answer was not recognised, with an example.
    unrecognised: BTreeMap<String, (u64, String)>,
    /// How many acknowledged writes each server lacks at the end.
    behind: BTreeMap<NodeId, u64>,
    notes: Vec<String>,
}

impl Cuts {
    pub(super) fn of(application: &Rc<Application>, plan: &FaultPlan, purpose: Purpose) -> Option<Self> {
        if !application.shared_settings().tests_store() {
            return None;
        }
        let clients = application.services.iter().filter(|service| service.role == Role::Clients);
        let clients: Vec<NodeId> = clients.map(|service| service.node).collect();
        let entry = plan.timeline.iter().find(|entry| entry.id == REHEARSED_CUT);
        let node = entry.and_then(|entry| match (entry.kind.links(), &entry.who) {
            (Some(links), _) => links.cut.first()?.from.iter().next(),
            (None, Target::Nodes(nodes)) => nodes.iter().next(),
            (None, _) => None,
        });
        let rehearsing = CutRehearsal::of(application);
        (purpose != Purpose::Trial && !clients.is_empty()).then(|| Self {
            application: Rc::clone(application),
            clients,
            planned: node.zip(entry.and_then(|entry| entry.at)),
            planned_length: rehearsing
                .as_ref()
                .map(CutRehearsal::limit)
                .or(entry.and_then(|it| it.lasts))
                .unwrap_or_default(),
            rehearsing,
            entries_of_cut: plan.timeline.iter().filter(|entry| entry.id.starts_with(REHEARSED_CUT)).count(),
            probing: None,
            faults: 0,
            has_last_cut: plan.entry_rng("last cut").stream().below(LAST_CUT_EVERY) == 0,
            deadline: None,
            stopped: Vec::new(),
            absent: NodeSet::new(),
            missed: NodeSet::new(),
            is_changing: false,
            recoveries: BTreeMap::new(),
            served_after: None,
            acknowledged_after: None,
            unrecognised: BTreeMap::new(),
            behind: BTreeMap::new(),
            notes: Vec::new(),
        })
    }

    fn name(&self, node: NodeId) -> &str {
        &self.application.service(node).name
    }

    fn servers(&self) -> Vec<NodeId> {
        self.application.shared_settings().server_nodes(&self.application.layout)
    }

    fn rehearsal(&self) -> Option<&Rehearsal> {
        self.application.shared_settings().rehearsal.as_deref()
    }

    fn promised(&self) -> Option<Span> {
        self.application.shared_settings().failover.and_then(Failover::time)
    }

    /// Whether a promise of a failover covers this node. It covers neither a proxy nor a coordinator.
    fn is_covered(&self, node: NodeId, relayed: Option<NodeId>) -> bool {
        match self.rehearsal().and_then(|it| it.cuts.iter().find(|cut| cut.node == self.name(node))) {
            Some(cut) => !cut.is_auxiliary,
            None if self.application.has_one_front() => relayed == Some(node),
            None => self.servers().len() > 1 && self.servers().contains(&node),
        }
    }

    /// `relayed` is the node whose answers a proxy passes on, if there is one.
    pub(super) fn on_fault(&mut self, kind: FaultKind, relayed: Option<NodeId>, agenda: &mut Agenda) {
        self.faults += 1;
        self.has_last_cut |=
            matches!(kind, FaultKind::Kill | FaultKind::Crash | FaultKind::Power | FaultKind::Membership);
        let is_its_kind = kind == FaultKind::Partition || self.rehearsing.is_some();
        let Some((node, _)) = self.planned.take_if(|&mut (_, at)| at == agenda.now && is_its_kind) else { return };
        let is_counted = self.is_covered(node, relayed);
        self.probing = is_counted.then_some(Probing::Planned(node));
        match &mut self.rehearsing {
            Some(rehearsing) => rehearsing.begin(node, is_counted, agenda),
            None => agenda.order(
                self.clients[0],
                Order::Store(StoreOrder::Probe { node, limit: self.planned_length, is_counted }),
            ),
        }
    }

    /// Does what is due once faults may begin.
    pub(super) fn work(&mut self, agenda: &mut Agenda) {
        if let Some(rehearsing) = &mut self.rehearsing {
            rehearsing.work(agenda);
        }
        self.excuse_lack_of_service(agenda);
    }

    /// Another fault during the cut, or a cut that is shorter than the promised time, excuses the store.
    fn check_promise(&self, node: NodeId, took: Span, answers: &[String], agenda: &mut Agenda) {
        let is_judged = self.faults <= self.entries_of_cut && agenda.healed.is_none();
        let Some(promised) = self.promised().filter(|&time| is_judged && took > time) else { return };
        let missing = format!("service without {} within {promised}", self.name(node));
        let evidence = Evidence::new("the store did not fail over in the promised time").text("missing", missing);
        let evidence = if answers.is_empty() {
            evidence.text("served after", took.to_string())
        } else {
            evidence.text("last answers", answers.join("; "))
        };
        agenda.give_up(FAILOVER, evidence.node(node), "", "");
    }

    pub(super) fn on_event(&mut self, client: NodeId, event: &StoreEvent, agenda: &mut Agenda) {
        if let Some(rehearsing) = &mut self.rehearsing {
            rehearsing.on_event(event, agenda);
        }
        match event {
            StoreEvent::Probed(result) => match (self.probing, result) {
                (Some(Probing::Planned(node)), Ok(probe)) => self.check_promise(node, probe.after, &[], agenda),
                (Some(Probing::Planned(node)), Err(answers)) => {
                    // The clients of the rehearsal wait for exactly the promised time.
                    let took = self.planned_length + Span(self.rehearsing.is_some().into());
                    self.check_promise(node, took, answers, agenda);
                }
                (Some(Probing::Last(node)), _) => self.end_last_cut(node, result.as_ref().err(), agenda),
                (None, _) => {}
            },
            StoreEvent::Recovery(recovery) => {
                let was_awaited =
                    self.recoveries.insert(client, recovery.clone()).is_none_or(|it| it.awaited.is_some());
                if was_awaited && recovery.awaited.is_none() && recovery.writer.is_some() {
                    self.served_after = agenda.healed.map(|healed| agenda.now.since(healed));
                }
            }
            StoreEvent::Unrecognised { outline, example } => {
                self.unrecognised.entry(outline.clone()).or_insert_with(|| (0, example.clone())).0 += 1;
            }
            StoreEvent::Lacks(node) => *self.behind.entry(*node).or_default() += 1,
            StoreEvent::Acknowledged(_) => {
                let after = agenda.healed.map(|healed| agenda.now.since(healed));
                self.acknowledged_after = self.acknowledged_after.or(after);
            }
            StoreEvent::StillDelivers => {
                self.notes.push("a loss was not checked: the queue still delivered when the time was up".to_owned());
            }
            StoreEvent::Avoided(node) => {
                let name = self.name(*node);
                self.notes.push(format!("a node was not checked: after the faults, the client did not go to {name}"));
            }
            _ => {}
        }
    }

    /// The faults have stopped, and the nodes of the `core` must recover `within` this time.
    pub(super) fn on_heal(&mut self, core: &NodeSet, within: Span, agenda: &mut Agenda) {
        self.deadline = Some(agenda.now + within);
        let within = self.rehearsing.as_ref().map_or(within, |it| it.on_heal(within, agenda));
        self.servers().into_iter().filter(|&node| !core.contains(node)).for_each(|node| self.on_stop(node, agenda));
        self.clients.iter().for_each(|&client| agenda.order(client, Order::Store(StoreOrder::Recover(within))));
    }

    /// If a change of membership ends after the faults, the servers that have rejoined must recover too. Those that are
    /// still absent need not.
    pub(super) fn follow_change(&mut self, membership: &Membership, services: &Services, agenda: &mut Agenda) {
        let is_changing = !membership.changing().is_empty();
        let has_ended = std::mem::replace(&mut self.is_changing, is_changing) && !is_changing;
        let Some(deadline) = self.deadline else { return };
        if !is_changing {
            (self.absent, self.missed) = (membership.absent(), membership.missed(services));
        }
        if !has_ended {
            return;
        }
        self.absent.iter().for_each(|node| self.expect_no_answer(node, agenda));
        let (within, awaited) =
            (deadline.since(agenda.now.min(deadline)), Awaited { what: "service".to_owned(), nodes: NodeSet::new() });
        for &client in &self.clients {
            self.recoveries.entry(client).or_default().awaited = Some(awaited.clone());
            agenda.order(client, Order::Store(StoreOrder::Recover(within)));
        }
    }

    /// A node has stopped for good.
    pub(super) fn on_stop(&mut self, node: NodeId, agenda: &mut Agenda) {
        if self.deadline.is_some() && self.servers().contains(&node) {
            self.stopped.push(node);
            self.expect_no_answer(node, agenda);
        }
    }

    fn expect_no_answer(&self, node: NodeId, agenda: &mut Agenda) {
        for &client in &self.clients {
            agenda.order(client, Order::Store(StoreOrder::Expect(node, Presence::Absent)));
        }
    }

    /// A store need not serve without one of its members, so it gets only a warning. That must come before the kernel's
    /// verdict. A server whose removal has committed is no member.
    fn excuse_lack_of_service(&mut self, agenda: &mut Agenda) {
        let is_down = self.recoveries.values().any(|recovery| recovery.writer.is_none());
        let lacking: NodeSet = self.stopped.iter().copied().chain(self.missed.iter()).collect();
        if !is_down || lacking.is_empty() {
            return;
        }
        if self.deadline.is_some_and(|deadline| agenda.has_come(Time(deadline.0 - 1))) {
            let names: Vec<&str> = lacking.iter().map(|node| self.name(node)).collect();
            let names = names.join(" and ");
            self.notes
                .push(format!("the last reads were not made: nothing was served after {names} had stopped for good"));
            agenda.actions.push(Action::Finish);
        }
    }

    /// How long after the faults the store served its clients again.
    pub(super) fn service(&self) -> Option<Span> {
        Some(self.served_after?.max(self.acknowledged_after.unwrap_or_default()))
    }

    /// What the store has yet to do.
    pub(super) fn awaited(&self) -> Option<Awaited> {
        self.recoveries.values().find_map(|recovery| recovery.awaited.clone())
    }

    /// The store has recovered, and the clients have made their last reads. `relayed` is as for a fault.
    pub(super) fn on_recovery(&mut self, relayed: Option<NodeId>, agenda: &mut Agenda) {
        if let Some(rehearsing) = &mut self.rehearsing {
            rehearsing.on_recovery(agenda);
        }
        let is_whole = self.stopped.is_empty() && self.absent.is_empty();
        let rehearsal = self.rehearsal().filter(|it| it.serves_without_each() && is_whole && self.has_last_cut);
        let writer = self.recoveries.values().find_map(|recovery| recovery.writer);
        let node = relayed.or(writer).filter(|&node| self.is_covered(node, relayed));
        let Some((limit, node)) = rehearsal.map(Rehearsal::recovery_time).zip(node) else { return };
        agenda.actions.push(Action::Cut(isolation(&self.application, node, true)));
        self.probing = Some(Probing::Last(node));
        agenda.order(self.clients[0], Order::Store(StoreOrder::Probe { node, limit, is_counted: false }));
    }

    fn end_last_cut(&mut self, node: NodeId, answers: Option<&Vec<String>>, agenda: &mut Agenda) {
        (self.probing, self.has_last_cut) = (None, false);
        agenda.actions.push(Action::Cut(Vec::new()));
        let note = |answers: &Vec<String>| {
            format!(
                "a node may not have rejoined: after the faults, nothing was served without {}, although that worked \
                 before them; last answers: {}",
                self.name(node),
                answers.join("; ")
            )
        };
        self.notes.extend(answers.map(note).into_iter().collect::<Vec<_>>());
    }

    /// Whether the run must go on, for its last cut or for the last reads.
    pub(super) fn is_busy(&self) -> bool {
        let is_surveying = self.rehearsing.as_ref().is_some_and(CutRehearsal::is_busy);
        is_surveying
            || matches!(self.probing, Some(Probing::Last(_)))
            || self.recoveries.values().any(|it| it.is_reading)
    }

    /// The warnings of the run.
    pub(super) fn notes(&self) -> Vec<String> {
        let mut notes = self.notes.clone();
        if let Some(Probing::Last(node)) = self.probing {
            notes.push(format!("the run has ended during its last cut: {} was cut off", self.name(node)));
        }
        if !self.behind.is_empty() {
            let lacks = |(&node, &count)| format!("{} lacks {}", self.name(node), plural(count, "acknowledged write"));
            let each: Vec<String> = self.behind.iter().map(lacks).collect();
            let settings = self.application.shared_settings();
            let may_compare = !settings.has_local_reads() && !matches!(settings.client, ClientKind::Transactions(_));
            let advice = if may_compare { "; with --local-get, that is a violation" } else { "" };
            notes.push(format!("nodes stay behind: long after the faults, {}{advice}", each.join(", and ")));
        }
        if !self.unrecognised.is_empty() {
            let show = |(count, example): &(u64, String)| format!("{} such as {example}", plural(*count, "answer"));
            let mut each: Vec<String> = self.unrecognised.values().take(SHOWN).map(show).collect();
            let others = self.unrecognised.len().saturating_sub(SHOWN) as u64;
            each.extend((others > 0).then(|| plural(others, "further form")));
            notes.push(format!(
                "successful answers were not recognised, and are not checked: {}; if these acknowledge a write or say \
                 that a key has no value, use --acknowledged REGEX or --missing REGEX",
                each.join("; ")
            ));
        }
        notes
    }
}
