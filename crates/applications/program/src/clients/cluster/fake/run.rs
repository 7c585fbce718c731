//! Runs the real trial, lifecycle and clients against the fake store. This takes the place of the simulator.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use seedstorm_application::cluster::{Rehearsal, Step};
use seedstorm_application::event::{CommandEnd, Event, Order, Presence, ProgramEnd, StoreOrder, Task};
use seedstorm_application::lifecycle::{Lifecycle, Purpose};
use seedstorm_application::settings::Change;
use seedstorm_application::spec::Application;
use seedstorm_application::trial::{self, LoopLimits, TrialRun, TrialRunner, TrialScope};
use seedstorm_application::{presets, stored};
use seedstorm_base::ids::{ClientId, NodeId, NodeSet, OpId};
use seedstorm_base::json;
use seedstorm_base::rng::{RandomSource, RngKey, Seed, Seeds, Stream};
use seedstorm_base::time::{Span, Time};
use seedstorm_kernel::scenario::{Boot, Scenario, ScenarioError};
use seedstorm_kernel::sim::{Availability, Counters, Outcome};
use seedstorm_kv::kv::{Answer, Key, Op, Reply};
use seedstorm_model::failure::Exit;
use seedstorm_model::fault::links::Cut;
use seedstorm_model::fault::{FaultKind, FaultPlan};
use seedstorm_model::orchestrator::{Action, Conclusion};
use seedstorm_model::property::{Evidence, Phase, Violation, WorldEvent};
use seedstorm_operations::Params;
use serde_json::{Value, json};

use super::{CLIENTS, Fake, FakeAdapter, SERVERS, Traits};
use crate::clients::Client;
use crate::clients::cluster::{Setup, StoreClients};
use crate::clients::records::Records;
use crate::context::RunContext;
use crate::facts::fact::NodeFact;

/// The node of the clients comes first.
const CLIENT_NODE: NodeId = NodeId(0);
const PORT: u16 = 7000;

pub(in crate::clients::cluster) fn node(place: usize) -> NodeId {
    NodeId(place as u32 + 1)
}

fn place_of(node: NodeId) -> usize {
    node.index().checked_sub(1).unwrap_or(CLIENTS)
}

/// How a command for a change of membership ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::clients::cluster) enum Fate {
    Works,
    Fails,
    /// It does not end, and has had its effect or not.
    Hangs {
        has_effect: bool,
    },
    /// It exits with 0 whatever the store says.
    Lies,
    /// It exits with 0, and does nothing.
    Pretends,
}

/// A store with its scenario, after the trial run and the rehearsal.
#[derive(Clone)]
pub(in crate::clients::cluster) struct Test {
    traits: Traits,
    scenario: Scenario,
    /// The fates from which each command for a removal, and each for an addition, draws its own.
    pub(in crate::clients::cluster) fates: [Vec<Fate>; 2],
}

impl Test {
    pub(in crate::clients::cluster) fn rehearsed(traits: Traits, settings: &Value) -> Result<Self, ScenarioError> {
        Self::with_fates(traits, settings, [vec![Fate::Works], vec![Fate::Works]])
    }

    pub(in crate::clients::cluster) fn with_fates(
        traits: Traits,
        settings: &Value,
        fates: [Vec<Fate>; 2],
    ) -> Result<Self, ScenarioError> {
        // The results of trial runs are remembered by their scenario, so that names the store.
        let mut stated = json!({
            "seedstorm": 1, "protocol": "program", "nodes": { "client": 1, "a": 1, "b": 1, "c": 1 }, "run_for": "16s",
            "workload": { "clients": 4, "ops": 80 },
            "params": {
                "containers": true, "servers": ["a", "b", "c"], "port": PORT, "wait_for_ports": [], "rehearse": true,
                "command": format!("{traits:?} {fates:?}"), "client": { "program": "fake" }, "fault_level": "cluster",
            },
        });
        stated["params"].as_object_mut().unwrap().extend(settings.as_object().cloned().unwrap_or_default());
        let mut scenario: Scenario = json::from_value(&stated).unwrap();
        let test = Self { traits, scenario: scenario.clone(), fates };
        trial::complete(&test, Application::of(&scenario)?, &mut scenario, &stated)?;
        Ok(Self { scenario, ..test })
    }

    pub(in crate::clients::cluster) fn rehearsal(&self) -> Rehearsal {
        *stored::read(&self.scenario.params).unwrap().rehearsal.unwrap()
    }

    /// A run at the end of its boot, without any planned fault.
    pub(in crate::clients::cluster) fn calm_run(&self, seed: u64) -> Run {
        Run::booted(self, &self.scenario, seed)
    }

    /// The run of the first seed, after the cut with which that begins.
    pub(in crate::clients::cluster) fn first_seed(&self) -> Run {
        let mut scenario = self.scenario.clone();
        presets::cluster::narrow(&mut scenario, Seed(0)).unwrap();
        self.planned_run(&scenario)
    }

    /// A run up to the end of its faults, of which it has only the planned cut.
    fn planned_run(&self, scenario: &Scenario) -> Run {
        let mut run = Run::booted(self, scenario, 0);
        let Some(cut) = scenario.faults.timeline.first() else {
            run.load_for(Span::secs(2));
            return run;
        };
        run.load_for(cut.at.unwrap().since(run.now));
        run.cut(&cut.kind.links().unwrap().cut, 0);
        run.lifecycle.on_fault(run.now, FaultKind::Partition, None, cut.lasts);
        run.load_for(cut.lasts.unwrap());
        run.cut(&[], 0);
        run.load_for(Span::secs(2));
        run
    }

    fn trial(&self, scenario: &Scenario, purpose: Purpose) -> TrialRun {
        let mut run = Run::new(self, scenario, 0, purpose);
        let is_over = |run: &Run| purpose == Purpose::Trial && run.lifecycle.faults_began().is_some();
        RunContext { purpose, ..RunContext::default() }.enter(|| run.until(Time::ZERO + Span::secs(3_600), is_over));
        run.into_trial()
    }
}

fn violation(property: &str, at: Time) -> Violation {
    Violation { property: property.to_owned(), at, evidence: Evidence::new("") }
}

impl TrialRunner for Test {
    fn check_installed(&self, _: &Application) -> Result<(), ScenarioError> {
        Ok(())
    }

    fn run_trial(&self, scenario: &Scenario, _: Seed, _: TrialScope) -> TrialRun {
        self.trial(scenario, Purpose::Trial)
    }

    fn rehearse(&self, runs: &[(Scenario, Option<Step>)]) -> Vec<TrialRun> {
        let run = |(scenario, step): &(Scenario, Option<Step>)| match *step {
            Some(step) => self.trial(scenario, Purpose::Rehearsal(step)),
            None => {
                let mut run = self.planned_run(scenario);
                let ending = run.finish();
                let lost = (ending.lost > 0).then(|| violation("durable", run.now));
                let missing = ending.awaited.map(|_| violation("convergence", run.now));
                run.violation = run.violation.take().or(lost).or(missing);
                run.into_trial()
            }
        };
        runs.iter().map(run).collect()
    }

    fn note_outcome(&self, _: Scenario, _: Outcome) {}

    fn load_result(&self, _: &str, _: &Scenario) -> Option<String> {
        None
    }

    fn store_result(&self, _: &str) {}
}

/// What a run has shown at its end.
#[derive(Debug, Default)]
pub(in crate::clients::cluster) struct Ending {
    /// How many writes were acknowledged, and how many of them are lost.
    pub(in crate::clients::cluster) acknowledged: usize,
    pub(in crate::clients::cluster) lost: usize,
    /// What the store has not done in the time for its recovery.
    pub(in crate::clients::cluster) awaited: Option<String>,
    pub(in crate::clients::cluster) notes: String,
}

pub(in crate::clients::cluster) struct Run {
    lifecycle: Lifecycle,
    clients: StoreClients,
    store: Rc<RefCell<Fake>>,
    fates: [Vec<Fate>; 2],
    random: Stream,
    now: Time,
    clients_due: Option<Time>,
    /// What the machines have yet to report.
    events: Vec<(NodeId, Event)>,
    operations: u64,
    writes: BTreeMap<OpId, Key>,
    replies: BTreeMap<OpId, Reply>,
    cuts: [Vec<Cut>; 2],
    /// Whether the director has ended the faults, and the run has yet to follow that.
    must_heal: bool,
    is_finished: bool,
    mistake: Option<ScenarioError>,
    /// The servers whose removal has exited with 0 since they were last wiped.
    removed: BTreeSet<usize>,
    pub(in crate::clients::cluster) violation: Option<Violation>,
    /// The names of the facts so far.
    pub(in crate::clients::cluster) facts: Vec<String>,
    /// Each wipe, with whether a removal had succeeded before it.
    pub(in crate::clients::cluster) wipes: Vec<(usize, bool)>,
    /// How often the director has rebooted a machine.
    pub(in crate::clients::cluster) reboots: usize,
    /// The server on which each command for a change has run.
    pub(in crate::clients::cluster) asked: Vec<usize>,
    /// What the clients were last told about each server.
    pub(in crate::clients::cluster) presences: [Presence; SERVERS],
}

impl Run {
    fn new(test: &Test, scenario: &Scenario, seed: u64, purpose: Purpose) -> Self {
        let mut known = scenario.clone();
        stored::edit(&mut known.params, |settings| *settings = settings.clone().as_known_to_run()).unwrap();
        let (application, store) =
            (Rc::new(Application::of(&known).unwrap()), Rc::new(RefCell::new(Fake::new(&test.traits))));
        let (boot, timeline) = (scenario.boot.map(Boot::planned), scenario.faults.timeline.clone());
        let plan = FaultPlan { boot, timeline, ..FaultPlan::without_faults(Seeds::derive(Seed(seed))) };
        let servers = (0..SERVERS).map(|place| (node(place), application.service(node(place)).name.clone())).collect();
        let (setup, params) = (
            Setup {
                servers,
                rank: 0,
                hides_route: true,
                has_local_reads: application.shared_settings().has_local_reads(),
            },
            json::from_value::<Params>(&json!({ "promise": "durable" })).unwrap(),
        );
        let recorded = application.shared_settings().rehearsal.as_deref().cloned();
        let mut lifecycle = Lifecycle::new(Rc::clone(&application), &plan, purpose);
        application
            .layout
            .nodes()
            .for_each(|node| lifecycle.on_world_event(Time::ZERO, &WorldEvent::Boot { node, life: 1 }));
        let (now, clients_due, events, operations, writes, replies, is_finished, mistake, removed) = Default::default();
        let (cuts, must_heal, violation, facts, wipes, asked, presences) = Default::default();
        Self {
            lifecycle,
            clients: StoreClients::new(setup, Box::new(FakeAdapter(Rc::clone(&store))), &params, recorded),
            store,
            fates: test.fates.clone(),
            random: RngKey::new(Seed(seed)).stream(),
            now,
            clients_due,
            events,
            operations,
            writes,
            replies,
            cuts,
            must_heal,
            is_finished,
            mistake,
            removed,
            violation,
            facts,
            wipes,
            reboots: 0,
            asked,
            presences,
        }
    }

    fn booted(test: &Test, scenario: &Scenario, seed: u64) -> Self {
        let mut run = Self::new(test, scenario, seed, Purpose::Check);
        run.until(Time::MAX, |run| run.lifecycle.faults_began().is_some());
        run
    }

    fn into_trial(self) -> TrialRun {
        let mut clients = json!(Availability::default());
        for waits in ["outages", "latency", "service_time"] {
            clients[waits] = json!([[], []]);
        }
        let ending = if self.violation.is_some() { "safety" } else { "completed" };
        let outcome: Outcome = json::from_value(&json!({
            "ending": ending, "violation": self.violation, "liveness": "not_asked", "digest": "0".repeat(32),
            "events": 0, "ended_at": self.now, "properties": [], "ledger": [], "counters": Counters::default(),
            "operations": 0, "facts": [], "clients": clients,
            "plan": FaultPlan::without_faults(Seeds::derive(Seed(0))), "unmatched": [], "undrawn": [], "unasked": [],
        }))
        .unwrap();
        let (report, outcome) = (self.lifecycle.trial_report(), self.mistake.map_or(Ok(outcome), Err));
        TrialRun { outcome, report, loop_limits: LoopLimits::default(), most_calls: 1, obstacles: None }
    }

    fn stream(&mut self) -> Stream {
        RngKey::new(Seed(self.random.next())).stream()
    }

    /// Lets time pass until `end`, unless the run ends or gets as far as `is_over` says.
    fn until(&mut self, end: Time, is_over: impl Fn(&Self) -> bool) {
        while !self.is_finished && !is_over(self) {
            self.store.borrow_mut().advance(self.now.0);
            self.serve_clients();
            for (node, event) in std::mem::take(&mut self.events) {
                self.lifecycle.on_event(self.now, node, &event);
            }
            if self.lifecycle.due().is_some_and(|due| due <= self.now) {
                match self.lifecycle.act(self.now) {
                    Ok(actions) => actions.into_iter().for_each(|action| self.carry_out(action)),
                    Err(mistake) => (self.mistake, self.is_finished) = (Some(mistake), true),
                }
            } else if self.now == end || is_over(self) {
                return;
            } else {
                self.now = self.lifecycle.due().into_iter().chain(self.clients_due).fold(end, Time::min);
            }
        }
    }

    fn serve_clients(&mut self) {
        let progress = self.clients.go_on(self.now.0, None, &mut Records::default());
        self.clients_due = progress.wakes_at.map(Time);
        self.replies.extend(progress.replies);
        for fact in progress.facts {
            match fact {
                NodeFact::Event(event) => self.events.push((CLIENT_NODE, event)),
                NodeFact::Reported(fact) => self.facts.push(fact.name.to_string()),
            }
        }
    }

    /// Replaces the cuts of the plan, which have the index 0, or those of the director.
    fn cut(&mut self, cuts: &[Cut], index: usize) {
        self.cuts[index] = cuts.to_vec();
        let links = self
            .cuts
            .iter()
            .flatten()
            .flat_map(|cut| cut.from.iter().flat_map(|from| cut.to.iter().map(move |to| [from, to])));
        self.store.borrow_mut().cuts = links.map(|link| link.map(place_of)).collect();
        self.store.borrow_mut().advance(self.now.0);
    }

    fn carry_out(&mut self, action: Action) {
        match action {
            Action::Instruct(node) => {
                self.lifecycle.take_orders(node).into_iter().for_each(|order| self.follow(node, order));
            }
            Action::Cut(cuts) => self.cut(&cuts, 1),
            Action::Reboot { node, is_wiped } => {
                self.wipes.extend(is_wiped.then(|| (place_of(node), self.removed.remove(&place_of(node)))));
                self.reboots += 1;
                self.reboot(place_of(node), is_wiped);
            }
            Action::Report { name, .. } => self.facts.push(name.to_owned()),
            Action::Violate(violation) | Action::GiveUp(violation) => {
                (self.violation, self.is_finished) = (Some(violation), true);
            }
            Action::Finish => self.is_finished = true,
            Action::Heal => self.must_heal = true,
            Action::EndFaults | Action::HealAfterActiveFaults => {}
        }
    }

    fn follow(&mut self, to: NodeId, order: Order) {
        match order {
            _ if to == CLIENT_NODE => {
                if let Order::Store(StoreOrder::Expect(node, presence)) = order {
                    self.presences[place_of(node)] = presence;
                }
                let random = self.stream();
                self.clients.on_order(order, random);
            }
            Order::Start | Order::Restart => {
                self.store.borrow_mut().start(place_of(to));
                self.events.push((to, Event::Listening(vec![PORT])));
            }
            Order::Run(id, Task::Membership(change, member)) => {
                let (fates, member) = (&self.fates[change as usize], place_of(member));
                self.asked.push(place_of(to));
                let fate = fates[self.random.below(fates.len() as u64) as usize];
                let is_tried = matches!(fate, Fate::Works | Fate::Lies | Fate::Hangs { has_effect: true });
                let is_committed =
                    is_tried && self.store.borrow_mut().change(member, change == Change::Add, place_of(to));
                if !matches!(fate, Fate::Hangs { .. }) {
                    let code = i32::from(!is_committed && !matches!(fate, Fate::Lies | Fate::Pretends));
                    self.removed.extend((change == Change::Remove && code == 0).then_some(member));
                    let end = CommandEnd { id, exit: Some(Exit::Code(code)), ..CommandEnd::default() };
                    self.events.push((to, Event::CommandEnded(end)));
                }
            }
            _ => {}
        }
    }

    fn reboot(&mut self, place: usize, is_wiped: bool) {
        self.store.borrow_mut().stop(place, is_wiped);
        self.lifecycle.on_world_event(self.now, &WorldEvent::Crash { node: node(place), lost_disk: is_wiped });
        self.lifecycle.on_world_event(self.now, &WorldEvent::Boot { node: node(place), life: 2 });
    }

    pub(in crate::clients::cluster) fn kill(&mut self, place: usize) {
        self.reboot(place, false);
        self.lifecycle.on_fault(self.now, FaultKind::Kill, Some(node(place)), None);
    }

    /// Lets the program of a server exit by itself.
    pub(in crate::clients::cluster) fn exit(&mut self, place: usize, code: i32, is_by_exception: bool) {
        self.end(place, Exit::Code(code), is_by_exception);
    }

    pub(in crate::clients::cluster) fn end(&mut self, place: usize, exit: Exit, is_by_exception: bool) {
        let (program, crash, first_error, last_output, message, has_served) = Default::default();
        self.store.borrow_mut().stop(place, false);
        let end = ProgramEnd { program, exit, crash, first_error, last_output, message, is_by_exception, has_served };
        self.events.push((node(place), Event::Exited(end)));
    }

    /// Keeps a server down while the others take writes.
    pub(in crate::clients::cluster) fn miss_writes(&mut self, place: usize) {
        self.store.borrow_mut().stop(place, false);
        self.load_for(Span::secs(1));
        self.kill(place);
    }

    /// Lets a sync of a server fail. If it `hangs`, it then serves nothing until it is restarted.
    pub(in crate::clients::cluster) fn fail_disk(&mut self, place: usize, hangs: bool) {
        self.lifecycle.on_fault(self.now, FaultKind::SyncFail, Some(node(place)), None);
        if hangs {
            self.store.borrow_mut().stop(place, false);
        }
    }

    pub(in crate::clients::cluster) fn conclusion(&self) -> Conclusion {
        self.lifecycle.conclusion()
    }

    pub(in crate::clients::cluster) fn replace(&mut self, places: &[usize]) -> Result<(), &'static str> {
        self.lifecycle.change_membership(self.now, &places.iter().copied().map(node).collect())?;
        self.lifecycle.on_fault(self.now, FaultKind::Membership, None, None);
        Ok(())
    }

    pub(in crate::clients::cluster) fn is_member(&self, place: usize) -> bool {
        self.store.borrow().is_member(place)
    }

    fn begin(&mut self, op: impl FnOnce(u64) -> Op) -> OpId {
        self.operations += 1;
        let (id, random) = (OpId { client: ClientId(self.operations as u32 % 4), n: self.operations }, self.stream());
        self.clients.begin_operation(id, op(id.n), random);
        id
    }

    /// Writes a new key every 200 ms, for this long.
    pub(in crate::clients::cluster) fn load_for(&mut self, span: Span) {
        let end = self.now + span;
        while self.now < end && !self.is_finished && !self.must_heal {
            let id = self.begin(|n| Op::Put(Key(n as u32), format!("v1n{n:05}").into()));
            self.writes.insert(id, Key(id.n as u32));
            self.until(end.min(self.now + Span::ms(200)), |_| false);
        }
    }

    /// Stops the faults, and reads each acknowledged write until that read has an answer or the time is up.
    pub(in crate::clients::cluster) fn finish(&mut self) -> Ending {
        const WITHIN: Span = Span::secs(60);
        let (all, deadline): (NodeSet, Time) =
            ((0..SERVERS).map(node).chain([CLIENT_NODE]).collect(), self.now + WITHIN);
        self.must_heal = false;
        self.lifecycle.on_world_event(self.now, &WorldEvent::Phase(Phase::Liveness));
        self.lifecycle.on_heal(self.now, &all, WITHIN);
        self.load_for(Span::secs(1));
        self.until(deadline, |run| run.lifecycle.awaited().is_none());
        let mut ending = Ending { awaited: self.lifecycle.awaited().map(|it| it.what), ..Ending::default() };
        if ending.awaited.is_none() {
            let is_acknowledged = |id: &OpId| matches!(self.replies.get(id), Some(Reply::Answer(_)));
            let keys: Vec<Key> =
                self.writes.iter().filter(|(id, _)| is_acknowledged(id)).map(|(_, &key)| key).collect();
            ending.acknowledged = keys.len();
            ending.lost = keys.into_iter().filter(|&key| self.is_lost(key, deadline + WITHIN)).count();
            self.lifecycle.on_recovery(self.now);
            self.until(deadline + WITHIN.times(2), |run| !run.lifecycle.is_busy());
        }
        let conclusion = self.lifecycle.conclusion();
        ending.lost += conclusion.last_violation.iter().count();
        ending.notes = conclusion.notes.join("\n");
        ending
    }

    fn is_lost(&mut self, key: Key, end: Time) -> bool {
        while self.now < end && !self.is_finished {
            let id = self.begin(|_| Op::Get(key));
            RunContext::default().enter(|| self.until(end, |run| run.replies.contains_key(&id)));
            if let Some(Reply::Answer(answer)) = self.replies.get(&id) {
                return *answer == Answer::Value(None);
            }
        }
        false
    }
}
