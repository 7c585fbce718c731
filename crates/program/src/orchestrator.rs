//! Starts services in the order of their dependencies, runs the tests, and collects assertions.
//!
//! A run has these stages:
//!
//! 1. Services start, until all are ready and all jobs have finished. The tests for `first` run.
//! 2. The shared boot ends. The `first_` command of a test template runs.
//! 3. Faults begin, and with them the other tests.
//! 4. The faults stop. The running tests end, and the services must recover.
//! 5. The final tests run.
//!
//! A run without a shared boot is a trial run: it has no faults, and measures how long the first stages take. What goes
//! wrong in it is a mistake in the scenario.

mod agenda;
mod assertions;
mod selection;
mod services;
mod test_runs;

use std::cell::RefCell;
use std::rc::Rc;

use seedstorm_base::ids::NodeId;
use seedstorm_base::time::{Span, Time};
use seedstorm_kernel::runner::give_up;
use seedstorm_kernel::scenario::ScenarioError;
use seedstorm_model::fault::FaultPlan;
use seedstorm_model::orchestrator::{Action, Conclusion, Orchestrator};
use seedstorm_model::property::measure::{Measure, Reading};
use seedstorm_model::property::{EventContext, Phase, WorldEvent};

use crate::cluster::Cluster;
use crate::event::Event;
use crate::fact::Fact;
use crate::node::Node;
use crate::volumes::{Volumes, first_content};
use agenda::Agenda;
use assertions::Findings;
use services::Services;
pub(crate) use services::{RECOVERY, Recovery};
use test_runs::TestRuns;

/// The names of what a trial run measures.
pub(crate) const TIME_TO_READY: &str = "time_to_ready";
pub(crate) const TIME_TO_SETUP: &str = "time_to_setup";
pub(crate) const TIME_TO_FAULTS: &str = "time_to_faults";
pub(crate) const SERVICES_WITH_SDK: &str = "services_with_sdk";
pub(crate) const TEST_TIME: &str = "test_time";

/// How long programs may take to report that the set-up is complete, once all services are ready.
const SETUP_WITHIN: Span = Span::secs(60);
/// How long it takes until a program that waits for a change in a shared volume runs.
const NOTICED_AFTER: Span = Span(20_000);
/// How long a trial run watches services that are ready, because some turn out to be jobs, and how long if one may turn
/// out to be the test.
const WATCHED_FOR: [Span; 2] = [Span::secs(5), Span::secs(60)];

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Stage {
    Starting,
    First,
    Booted,
    FirstOfTemplate,
    Faults,
    Final,
    Done,
}

/// The orchestrator of programs.
pub(crate) struct Application {
    cluster: Rc<Cluster>,
    agenda: Agenda,
    services: Services,
    tests: TestRuns,
    findings: Findings,
    volumes: Rc<RefCell<Volumes>>,
    stage: Stage,
    boot_ends: Time,
    /// When the services were ready, when the first tests had run too, and when faults could begin.
    services_ready: Option<Time>,
    ready: Option<Time>,
    faults_began: Option<Time>,
    /// When a program has reported that the set-up is complete.
    setup: Option<Time>,
    /// Until when a test has asked for no faults.
    quiet_until: Time,
    has_had_faults: bool,
}

impl Application {
    pub(crate) fn new(cluster: Rc<Cluster>, plan: &FaultPlan) -> Self {
        let volumes = first_content(&cluster.origins).unwrap_or_else(|why| give_up(ScenarioError::new("params", why)));
        Self {
            volumes: Rc::new(RefCell::new(Volumes::new(volumes))),
            agenda: Agenda::new(cluster.is_managed && plan.boot.is_none()),
            services: Services::new(Rc::clone(&cluster)),
            tests: TestRuns::new(&cluster, plan.seeds),
            findings: Findings::new(&cluster, plan.seeds.plan),
            stage: if cluster.is_managed { Stage::Starting } else { Stage::Done },
            boot_ends: plan.start(),
            services_ready: None,
            ready: None,
            faults_began: None,
            setup: None,
            quiet_until: Time::ZERO,
            has_had_faults: false,
            cluster,
        }
    }

    fn is_set_up(&mut self) -> bool {
        let needs_grace = !self.cluster.waits_for_setup || self.setup.is_none();
        if !self.services.are_ready(needs_grace, &mut self.agenda) {
            return false;
        }
        let since = *self.services_ready.get_or_insert(self.agenda.now);
        !self.cluster.waits_for_setup || self.setup.is_some() || self.agenda.has_come(since + SETUP_WITHIN)
    }

    /// Does what is due in the present stage. Returns the next one if this one is over.
    fn work(&mut self) -> Option<Stage> {
        let now = self.agenda.now;
        let (is_over, next) = match self.stage {
            Stage::Starting => (self.is_set_up(), Stage::First),
            Stage::First => {
                let have_run = self.tests.run_first(false, &self.services, &mut self.agenda);
                // Services may have waited for these tests.
                (have_run && self.services.are_ready(self.setup.is_none(), &mut self.agenda), Stage::Booted)
            }
            Stage::Booted => {
                self.ready.get_or_insert(now);
                (self.agenda.has_come(self.boot_ends + Span(1)), Stage::FirstOfTemplate)
            }
            Stage::FirstOfTemplate => (self.tests.run_first(true, &self.services, &mut self.agenda), Stage::Faults),
            Stage::Faults => {
                let since = *self.faults_began.get_or_insert(now);
                let are_done = self.tests.drive(&self.services, &mut self.agenda);
                let is_checked = self.cluster.has_tests() || self.cluster.members.iter().any(|it| it.is_client);
                let watched_for = WATCHED_FOR[usize::from(!is_checked && !self.findings.has_assertions())];
                let may_end = are_done && (!self.agenda.is_trial || self.agenda.has_come(since + watched_for));
                (may_end && self.services.have_recovered(&mut self.agenda), Stage::Final)
            }
            Stage::Final => {
                let are_done = self.tests.run_final(&self.services, &mut self.agenda);
                (are_done && self.services.have_recovered(&mut self.agenda), Stage::Done)
            }
            Stage::Done => return None,
        };
        is_over.then_some(next)
    }

    fn on_event(&mut self, node: NodeId, event: Event) {
        let now = self.agenda.now;
        match event {
            Event::Exited(exit, program, output) => {
                let is_early = if self.cluster.is_managed { self.stage <= Stage::Booted } else { !self.has_had_faults };
                let may_be_job = is_early && !self.agenda.is_trial;
                self.services.on_exit(node, (exit, &program, &output), may_be_job, &mut self.agenda);
            }
            Event::CommandEnded(id, exit, output) => {
                self.services.on_command_end(node, id, (exit, &output), now);
                if self.tests.on_end(id, (exit, &output), &mut self.findings, &mut self.agenda) {
                    self.services.complete(node);
                }
            }
            // Nothing can wait for a test to report it.
            Event::SetupComplete if self.cluster.is_managed && !self.tests.runs_on(node) => {
                self.setup.get_or_insert(now);
            }
            Event::StopFaults(span) => {
                self.quiet_until = self.quiet_until.max(now + span);
                self.agenda.actions.extend(self.agenda.healed.is_none().then_some(Action::EndFaults));
            }
            Event::VolumeChanged => return self.agenda.wake(now + NOTICED_AFTER),
            event => return self.findings.add(now, node, event),
        }
        self.agenda.wake(now);
    }
}

impl Orchestrator<Node> for Application {
    fn on_fact(&mut self, at: EventContext, fact: &Fact) {
        self.agenda.now = at.now;
        Event::of(fact).into_iter().for_each(|event| self.on_event(at.node, event));
    }

    fn on_world_event(&mut self, now: Time, event: &WorldEvent) {
        // A machine can still go down and boot after the last stage, for example at the end of a grace period.
        if !self.cluster.is_managed {
            return;
        }
        self.agenda.now = now;
        match *event {
            WorldEvent::Boot { node, .. } => self.services.on_boot(node),
            WorldEvent::Crash { node, .. } | WorldEvent::Refused { node } | WorldEvent::Retire { node } => {
                self.agenda.take_orders(node);
                self.volumes.borrow_mut().detach(node);
                self.services.on_down(node, !matches!(event, WorldEvent::Crash { .. }));
                self.tests.on_down(node, now);
            }
            WorldEvent::Phase(Phase::Liveness) if self.stage != Stage::Done => {
                self.agenda.healed = Some(now);
                self.services.on_heal(now);
            }
            _ => return,
        }
        self.agenda.wake(now);
    }

    fn on_fault(&mut self) {
        self.has_had_faults = true;
    }

    fn due(&self) -> Option<Time> {
        self.agenda.due
    }

    fn act(&mut self, now: Time) -> Vec<Action> {
        (self.agenda.now, self.agenda.due) = (now, None);
        self.agenda
            .actions
            .extend(std::mem::take(&mut self.volumes.borrow_mut().due).into_iter().map(Action::Instruct));
        // Clients may still wait after the last stage, so restart policies apply until the run ends.
        self.services.work(&mut self.agenda);
        if self.stage != Stage::Done {
            self.tests.check_timeouts(&mut self.agenda);
        }
        while let Some(next) = self.work() {
            if next == Stage::FirstOfTemplate {
                // A machine takes its snapshot in its first turn after the boot, which an idle one would never have.
                self.agenda.actions.extend(self.services.finished().map(Action::Instruct));
            }
            self.stage = next;
        }
        std::mem::take(&mut self.agenda.actions)
    }

    fn instruct(&mut self, node: NodeId, state: &mut Node) {
        state.orders.extend(self.agenda.take_orders(node));
        state.volumes = Rc::clone(&self.volumes);
    }

    fn holds_faults_back(&self, now: Time) -> Option<&'static str> {
        if self.stage < Stage::Faults {
            return Some("the application is not ready");
        }
        (now < self.quiet_until).then_some("a test has requested a period without faults")
    }

    fn is_busy(&self) -> bool {
        self.stage != Stage::Done
    }

    fn conclusion(&self) -> Conclusion {
        let mut conclusion = self.findings.conclusion(self.agenda.is_trial);
        let has_checks = self.cluster.members.iter().any(|member| member.healthcheck.is_some());
        conclusion.recovery = self.services.recovery().filter(|_| has_checks && self.stage == Stage::Done);
        conclusion.notes.extend(self.tests.notes());
        let since_start = |at: Option<Time>| at.map(|at| at.since(Time::ZERO));
        let times = [
            (TIME_TO_READY, "the time until all services were ready", since_start(self.ready), true),
            (TEST_TIME, "the time of the longest test that runs once", self.tests.longest(), self.cluster.has_tests()),
            (TIME_TO_SETUP, "the time until the set-up was complete", since_start(self.setup), self.agenda.is_trial),
            (TIME_TO_FAULTS, "the time until faults could begin", since_start(self.faults_began), self.agenda.is_trial),
        ];
        let times = times.into_iter().filter(|&(.., is_wanted)| is_wanted && self.cluster.is_managed);
        let measure = |(name, about, time, _)| Measure::new(name, about, Reading::Times(Vec::from_iter(time)));
        conclusion.measures.extend(times.map(measure));
        let count = self.findings.with_sdk.iter().filter(|node| !self.cluster.members[node.index()].is_test).count();
        let with_sdk =
            Measure::new(SERVICES_WITH_SDK, "the services that use an SDK", Reading::Counts(vec![count as u64]));
        conclusion.measures.extend((self.agenda.is_trial && count > 0).then_some(with_sdk));
        conclusion
    }
}
