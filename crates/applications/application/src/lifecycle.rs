//! Starts services in the order of their dependencies, runs the tests, and collects assertions.
//!
//! A [`Lifecycle`] is a state machine: it gets [events](Event) and returns [orders](Order). A run has these stages:
//!
//! 1. Services start, until all are ready and all jobs have finished. The tests for `first` run.
//!    Clients warm up, if they need to. The runner of a suite loads its tests.
//! 2. The shared boot ends. The `first_` command of a test template runs.
//! 3. Faults begin, and with them the other tests.
//! 4. The faults stop. The running tests end, and the services must recover.
//! 5. The final tests run.

mod agenda;
mod assertions;
mod cluster;
mod conclusion;
mod exits;
mod fault_control;
mod last_test;
mod measuring;
mod occurrences;
mod outages;
mod ports;
mod requests;
mod selection;
mod services;
mod stepping;
mod stopped;
mod suite;
mod test_clock;
mod test_runs;
#[cfg(test)]
mod tests;
mod traffic;
mod trial_report;
mod triggers;

use std::rc::Rc;

use seedstorm_base::ids::NodeId;
use seedstorm_base::time::{Span, Time};
use seedstorm_kernel::scenario::ScenarioError;
use seedstorm_model::failure::{LoopingProgram, PROGRESS};
use seedstorm_model::fault::{FaultKind, FaultPlan};
use seedstorm_model::orchestrator::{Action, Transit};
use seedstorm_model::process::capture::PacketContent;
use seedstorm_model::property::{Phase, WorldEvent};

use crate::cluster::Step;
use crate::event::{CommandId, Event, Order, ProgramEnd};
use crate::spec::{Application, Role, StartUp};
use agenda::Agenda;
use assertions::Reports;
use cluster::Director;
pub use cluster::FAILOVER;
use fault_control::FaultControl;
use last_test::LastTest;
use measuring::Measuring;
pub(crate) use measuring::RECOVERS_WITHIN;
pub use ports::Ports;
use requests::Requests;
pub(crate) use selection::DEFAULT_TIMEOUT;
pub use services::RECOVERY;
use services::Services;
use stepping::Stepped;
use test_clock::Activity;
use test_runs::TestRuns;
#[cfg(test)]
pub(crate) use traffic::Change;
use traffic::TrafficRecorder;
pub use traffic::TrafficReport;
pub use trial_report::TrialReport;
use triggers::Triggers;

/// How long programs may take to report that the setup is complete, once all services are ready.
const SETUP_WITHIN: Span = Span::secs(60);
/// How long it takes until a program that waits for a change in a shared volume runs.
const VOLUME_CHANGE_NOTICED_AFTER: Span = Span(20_000);
/// How long a trial run watches services that are ready, because some turn out to be jobs.
const WATCHED_FOR_JOBS: Span = Span::secs(5);
/// How long it watches them if nothing checks the application, because one may turn out to be the test. It waits
/// as long for a driver to exit.
const WATCHED_FOR_TEST: Span = Span::secs(60);

/// Why a run is made.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Purpose {
    /// To check the application's properties.
    #[default]
    Check,
    /// To learn how the application behaves without faults. What does not finish in time is a mistake in the scenario.
    Trial,
    /// To learn whether a server of a replicated store can be removed and added.
    Rehearsal(Step),
}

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

/// The progress of an application in one run.
#[derive(Clone)]
pub struct Lifecycle {
    application: Rc<Application>,
    agenda: Agenda,
    services: Services,
    tests: TestRuns,
    reports: Reports,
    stage: Stage,
    services_ready: Option<Time>,
    faults: FaultControl,
    requests: Requests,
    stepped: Option<Stepped>,
    director: Option<Box<Director>>,
    measuring: Option<Box<Measuring>>,
    triggers: Option<Box<Triggers>>,
    last_test: LastTest,
    traffic: TrafficRecorder,
    /// Whether the last packet of any test or driver was a request.
    is_test_waiting: bool,
    has_connection: bool,
    has_had_faults: bool,
}

impl Lifecycle {
    /// The lifecycle at the start of the run of this plan.
    #[must_use]
    pub fn new(application: Rc<Application>, plan: &FaultPlan, purpose: Purpose) -> Self {
        Self {
            agenda: Agenda::new(purpose, plan.start()),
            services: Services::new(Rc::clone(&application)),
            tests: TestRuns::new(&application, plan.seeds),
            reports: Reports::new(&application, plan.seeds.plan),
            stage: match application.start_up {
                StartUp::Orchestrated => Stage::Starting,
                StartUp::WithMachine => Stage::Done,
            },
            services_ready: None,
            faults: FaultControl::new(application.shared_settings().quiet_after, plan.start()),
            requests: Requests::new(&application, plan),
            stepped: Stepped::of(&application),
            director: Director::of(&application, plan, purpose).map(Box::new),
            measuring: Measuring::of(&application, purpose),
            triggers: Triggers::of(&application, plan),
            last_test: LastTest::default(),
            traffic: TrafficRecorder::default(),
            is_test_waiting: false,
            has_connection: false,
            has_had_faults: false,
            application,
        }
    }

    fn is_orchestrated(&self) -> bool {
        self.application.start_up == StartUp::Orchestrated
    }

    /// A machine has reported an event.
    pub fn on_event(&mut self, now: Time, node: NodeId, event: &Event) {
        self.agenda.now = now;
        match event {
            Event::Exited(end) => self.on_exit(node, end),
            Event::CommandEnded(end) => {
                let end = &self.tests.as_if_ended(end);
                self.services.on_command_end(node, end, now);
                self.director.iter_mut().for_each(|it| it.on_command_end(end, &mut self.agenda));
                self.show_end_to_stepper(node, end);
                if let Some(measuring) = self.measuring.as_mut().filter(|_| self.tests.is_test(end.id)) {
                    measuring.count(end);
                }
                if self.tests.on_end(end, &mut self.reports, &mut self.agenda) {
                    self.services.complete(node);
                }
                self.check_end_of_tests();
            }
            // Tests wait for the setup, so the report of a test does not count.
            Event::SetupComplete if self.is_orchestrated() && !self.tests.runs_on(node) => {
                self.agenda.report.is_set_up = true;
            }
            Event::WarmedUp(result) => self.director.iter_mut().for_each(|it| it.on_warm_up(result, &mut self.agenda)),
            Event::Store(event) => self.director.iter_mut().for_each(|it| it.on_event(node, event, &mut self.agenda)),
            Event::LeaderPhrase(phrase) => return self.direct(now, |it, agenda| it.on_phrase(node, phrase, agenda)),
            Event::SuiteReady(id) => self.on_suite_ready(*id),
            Event::TestProgress(progress) => {
                self.show_progress_to_triggers(node, progress);
                let orders = self.agenda.actions.len();
                self.watch_for_last_test(progress);
                if self.stepped.is_none() && self.agenda.actions.len() == orders {
                    return;
                }
                self.show_progress_to_stepper(node, progress);
            }
            Event::Opened(openings) => {
                self.agenda.report.has_requests |= openings.iter().any(|it| !it.servers.is_empty());
                return self.requests.proxy.iter_mut().for_each(|it| it.note_openings(openings));
            }
            Event::WroteSqlite => return self.stepped.iter_mut().for_each(|it| it.stepper.on_sqlite_write(node)),
            Event::StopFaults(span) => self.faults.stop_for(*span, &mut self.agenda),
            Event::PauseFaults(true) => self.faults.pause(node, &mut self.agenda),
            Event::PauseFaults(false) => self.faults.unpause(node),
            Event::Listening(ports) => self.services.ports.on_change(now, node, ports),
            Event::EndlessLoop(program) => self.on_endless_loop(node, program),
            Event::VolumeChanged => return self.agenda.wake(now + VOLUME_CHANGE_NOTICED_AFTER),
            Event::Measured { .. } if self.is_repeating_load() => return,
            _ if self.is_repeating_load() && self.tests.runs_on(node) => return,
            event => return self.reports.add(now, node, event),
        }
        self.agenda.wake(now);
    }

    fn on_exit(&mut self, node: NodeId, end: &ProgramEnd) {
        let is_early = if self.is_orchestrated() { self.stage <= Stage::Booted } else { !self.has_had_faults };
        let may_be_job = is_early && !self.agenda.is_trial();
        self.show_exit_to_stepper(node, end);
        if !self.director.as_mut().is_some_and(|it| it.handles_exit(node, end, &mut self.services, &mut self.agenda)) {
            self.services.on_exit(node, end, may_be_job, &mut self.agenda);
        }
        self.requests.on_down(node);
        self.services.ports.on_change(self.agenda.now, node, &[]);
        self.faults.forget_pauses(node);
    }

    /// A trial run learns here that all that has happened so far can be a part of the boot.
    fn on_suite_ready(&mut self, id: CommandId) {
        if let Some(started) = self.tests.on_suite_ready(id).filter(|_| self.agenda.is_trial()) {
            let (now, report) = (self.agenda.now, &mut self.agenda.report);
            (report.suite_starts_at, report.ready, report.faults_begin) = (Some(started), Some(now), Some(now));
            self.traffic.restart(now);
        }
    }

    /// A packet between two machines has been sent, or has arrived.
    pub fn on_packet(&mut self, now: Time, transit: &Transit) {
        self.has_connection |= traffic::shows_connection(&transit.packet);
        self.services.ports.on_packet(transit);
        self.direct(now, |it, agenda| it.on_packet(transit, agenda));
        self.agenda.report.has_early_packets |= self.stage < Stage::Faults;
        if self.stage == Stage::Done {
            return;
        }
        self.agenda.now = now;
        let has_ordinary_test = |node: NodeId| self.tests.ordinary_nodes().any(|other| other == node);
        if self.agenda.is_trial() && transit.is_departure && self.tests.ordinary_nodes().next().is_some() {
            self.traffic.add(now, &transit.packet, has_ordinary_test(transit.from));
            self.agenda.report.has_requests |=
                has_ordinary_test(transit.from) && last_test::is_request(&transit.packet);
            if self.measuring.is_some() {
                self.traffic.bound_memory();
            }
        }
        let Some((client, activity)) = traffic::client_activity(transit) else { return };
        if has_ordinary_test(client) {
            self.begin_activity(Some(activity));
        }
        if self.tests.runs_on(client) || self.application.service(client).settings.driver.is_some() {
            self.is_test_waiting = activity == Activity::Waiting;
            if let PacketContent::Open([_, port]) = transit.packet.content {
                self.services.ports.on_connect(transit.to, port, &mut self.agenda);
            }
        }
    }

    fn begin_activity(&mut self, activity: Option<Activity>) {
        self.traffic.begin(self.agenda.now, activity);
        self.faults.clock.begin(self.agenda.now, activity);
        self.faults.work(&mut self.agenda);
    }

    /// A test that has ended is not blocked.
    fn check_end_of_tests(&mut self) {
        let may_repeat = self.stepped.is_some() || self.measuring.as_ref().is_some_and(|it| it.limit.is_some());
        if self.stage == Stage::Faults && self.tests.ordinary_nodes().next().is_none() && !may_repeat {
            self.begin_activity(None);
            let ends_with_tests = self.application.shared_settings().quiet_after.is_some_and(|it| it.at_end_of_tests);
            let has_suite_ended = self.application.shared_settings().suite && self.tests.have_ended();
            if (has_suite_ended || ends_with_tests && !self.is_testing()) && self.agenda.healed.is_none() {
                self.agenda.actions.push(Action::Heal);
            }
        }
    }

    /// The earliest time at which the test can get as far as it is at `mark` without faults, unless it is blocked.
    #[must_use]
    pub fn test_reaches(&self, mark: Time, now: Time) -> Option<Time> {
        self.faults.clock.reaches(mark, now).filter(|_| self.measuring.is_none() || self.stage >= Stage::Faults)
    }

    /// Whether a test waits for an answer.
    #[must_use]
    pub fn is_test_waiting(&self) -> bool {
        self.is_test_waiting
    }

    /// The end of the fault period has ended a fault before its time.
    pub fn on_cut_short(&mut self, id: &str, lasted: Span, planned: Span) {
        // After a warm-up, the faults go on until the end of the load.
        if self.is_orchestrated() && !self.has_warm_up() {
            self.faults.on_cut_short(id, lasted, planned);
        }
    }

    /// A machine is being instructed. `last_output` returns the end of its log.
    pub fn on_output(&mut self, node: NodeId, last_output: impl FnOnce() -> Option<String>) {
        self.services.ports.on_output(node, last_output);
    }

    /// A loop is a finding if a fault or the seed may have caused it. Otherwise the application cannot run as it is.
    fn on_endless_loop(&mut self, node: NodeId, program: &LoopingProgram) {
        let (service, advice) = (self.application.service(node), program.symptom.advice());
        let evidence = program.evidence(&service.group, &service.name).node(node);
        let has_started = self.has_had_faults || self.is_orchestrated() && self.stage >= Stage::Booted;
        if has_started && !self.agenda.is_trial() {
            self.agenda.give_up(PROGRESS, evidence.text("hint", advice.to_owned()), "", advice);
        } else {
            self.agenda.note_mistake(&evidence, "", advice);
        }
    }

    /// A machine has booted or gone down, or the phase of the run has changed.
    pub fn on_world_event(&mut self, now: Time, event: &WorldEvent) {
        self.requests.on_world_event(now, event);
        self.director.iter_mut().for_each(|it| it.on_world_event(event));
        if !self.is_orchestrated() {
            return;
        }
        self.agenda.now = now;
        // A machine can still go down and boot after the last stage, for example at the end of a grace period.
        match *event {
            WorldEvent::Boot { node, .. } => {
                // Orders that came while it was down were never delivered, and later ones would wait behind them.
                self.agenda.take_orders(node);
                self.services.on_boot(node);
            }
            WorldEvent::Crash { node, .. } | WorldEvent::Refused { node } | WorldEvent::Retire { node } => {
                self.agenda.take_orders(node);
                self.services.on_down(node, now, !matches!(event, WorldEvent::Crash { .. }));
                self.tests.on_down(node, now);
                self.director.iter_mut().for_each(|it| it.on_down(node, &mut self.agenda));
                self.measuring.iter_mut().for_each(|it| it.meter.on_down(now, node));
                self.services.ports.on_change(now, node, &[]);
                self.faults.forget_pauses(node);
                self.check_end_of_tests();
                if !matches!(event, WorldEvent::Crash { .. }) {
                    self.direct(now, |it, agenda| it.on_stop(node, agenda));
                }
            }
            WorldEvent::Phase(Phase::Liveness) if self.stage != Stage::Done => {
                self.agenda.healed = Some(now);
                self.measuring.iter_mut().for_each(|it| it.meter.on_heal(now));
                if self.checks_recovery() {
                    self.services.on_heal(now);
                }
            }
            _ => return,
        }
        self.agenda.wake(now);
    }

    /// A fault has taken effect, on this node unless it affects links.
    pub fn on_fault(&mut self, now: Time, kind: FaultKind, node: Option<NodeId>, lasts: Option<Span>) {
        self.has_had_faults = true;
        self.measuring.iter_mut().for_each(|it| it.meter.on_fault(now, kind, lasts));
        self.tests.suite.outages.add(now, kind, lasts);
        self.direct(now, |it, agenda| it.on_fault(kind, (node, lasts), agenda));
    }

    /// The run of a suite ends with its tests, unless a fault has done more than to delay something.
    fn checks_recovery(&self) -> bool {
        !self.application.shared_settings().suite || self.tests.suite.outages.need_recovery
    }

    fn has_recovered(&mut self) -> bool {
        !self.checks_recovery() || self.services.have_recovered(&mut self.agenda)
    }

    /// When [`act`](Self::act) has to be called next, if ever.
    #[must_use]
    pub fn due(&self) -> Option<Time> {
        self.agenda.due
    }

    /// Makes the next call of [`act`](Self::act) give a machine a turn, even if it has no orders.
    pub fn wake_machine(&mut self, node: NodeId) {
        self.agenda.actions.push(Action::Instruct(node));
    }

    /// Decides what happens now.
    ///
    /// # Errors
    /// A trial run has shown a mistake in the scenario.
    pub fn act(&mut self, now: Time) -> Result<Vec<Action>, ScenarioError> {
        self.agenda.now = now;
        self.agenda.due = None;
        // Clients may still wait after the last stage, so restart policies apply until the run ends.
        self.services.work(self.holds_restarts_until().unwrap_or(Time::ZERO), &mut self.agenda);
        if self.stage != Stage::Done {
            self.tests.check_timeouts(&mut self.agenda);
        }
        while let Some(next) = self.work_on_stage() {
            if next == Stage::FirstOfTemplate {
                self.faults.clock.begin(now, None);
                // A machine takes its snapshot in its first turn after the boot, which an idle one would never have.
                self.agenda.actions.extend(self.services.completed().map(Action::Instruct));
            } else if next == Stage::Faults {
                self.begin_steps();
                self.triggers.iter_mut().for_each(|triggers| triggers.on_start(now, None));
            }
            self.stage = next;
        }
        if let Some(faults_begin) = self.agenda.report.faults_begin {
            self.tests.resume_suites(faults_begin, &mut self.agenda);
        }
        self.faults.work(&mut self.agenda);
        if self.stage >= Stage::Faults {
            self.director.iter_mut().for_each(|it| it.work(&mut self.services, &mut self.agenda));
        }
        self.work_on_requests();
        self.work_on_measurement();
        match self.agenda.mistake.take() {
            Some(mistake) => Err(mistake),
            None => Ok(std::mem::take(&mut self.agenda.actions)),
        }
    }

    /// Does what is due in the present stage. Returns the next stage if this one is over.
    fn work_on_stage(&mut self) -> Option<Stage> {
        let now = self.agenda.now;
        match self.stage {
            Stage::Starting => (self.is_set_up() && self.may_set_up()).then_some(Stage::First),
            Stage::First => {
                self.agenda.report.tests_begin.get_or_insert(now);
                let have_run = self.tests.run_first(false, &self.services, &mut self.agenda);
                // Services may have waited for these tests.
                let needs_grace = !self.agenda.report.is_set_up;
                let are_ready = have_run && self.services.are_ready(needs_grace, &mut self.agenda);
                let have_started = are_ready && !self.services.release_next(&mut self.agenda);
                (have_started && self.are_clients_ready()).then_some(Stage::Booted)
            }
            Stage::Booted => {
                self.agenda.report.ready.get_or_insert(now);
                let starts_at = self.application.shared_settings().suite_starts_at;
                let is_loaded =
                    starts_at.is_none_or(|at| self.tests.load_suite(Time::ZERO + at, &self.services, &mut self.agenda));
                (is_loaded && self.agenda.has_come(self.agenda.boot_ends + Span(1))).then_some(Stage::FirstOfTemplate)
            }
            Stage::FirstOfTemplate => {
                self.tests.run_first(true, &self.services, &mut self.agenda).then_some(Stage::Faults)
            }
            Stage::Faults => {
                let since = *self.agenda.report.faults_begin.get_or_insert(now);
                let are_done = self.tests.drive(&self.services, &mut self.agenda);
                let may_end = are_done && (!self.agenda.is_trial() || self.has_watched_since(since));
                (may_end && self.has_recovered()).then_some(Stage::Final)
            }
            Stage::Final => {
                let are_done = self.tests.run_final(&self.services, &mut self.agenda);
                (are_done && self.has_recovered()).then_some(Stage::Done)
            }
            Stage::Done => None,
        }
    }

    fn is_set_up(&mut self) -> bool {
        let is_reported = self.application.waits_for_setup && self.agenda.report.is_set_up;
        if !self.services.are_ready(!is_reported, &mut self.agenda) {
            return false;
        }
        let since = *self.services_ready.get_or_insert(self.agenda.now);
        !self.application.waits_for_setup || is_reported || self.agenda.has_come(since + SETUP_WITHIN)
    }

    /// Whether a trial run has waited long enough for services that exit by themselves.
    fn has_watched_since(&mut self, since: Time) -> bool {
        if self.application.shared_settings().suite && self.tests.have_ended() {
            let listeners = self.services.ports.listeners();
            let mut servers = self.application.services.iter().filter(|service| service.role == Role::Server);
            if servers.all(|server| server.healthcheck.is_some() || listeners.contains(&server.node)) {
                return true;
            }
        }
        if self.has_warm_up() {
            return true;
        }
        let has_clients = self.application.services.iter().any(|service| service.role == Role::Clients);
        let is_checked = self.application.has_tests() || has_clients || self.reports.has_assertions();
        let mut drivers = self.application.services.iter().filter(|it| it.settings.driver.is_some());
        let is_driven = drivers.any(|driver| !self.agenda.report.finished_drivers.contains_key(&driver.node));
        self.agenda.has_come(since + if is_checked && !is_driven { WATCHED_FOR_JOBS } else { WATCHED_FOR_TEST })
    }

    /// Takes the orders that wait for a machine.
    pub fn take_orders(&mut self, node: NodeId) -> Vec<Order> {
        let mut orders = self.agenda.take_orders(node);
        self.ask_to_follow_tests(&mut orders);
        orders
    }

    /// Why no fault may begin now, if none may.
    #[must_use]
    pub fn holds_faults_back(&self, now: Time) -> Option<&'static str> {
        if self.stage < Stage::Faults {
            return Some("the application is not ready");
        }
        if self.is_repeating_load() {
            return Some("the load has ended");
        }
        self.faults.objection(now)
    }

    /// Whether faults can begin, and the ordinary tests, if there are any, have not all ended.
    #[must_use]
    pub fn is_testing(&self) -> bool {
        self.stage == Stage::Faults
            && (self.agenda.report.test_time.is_none() || self.tests.ordinary_nodes().next().is_some())
    }

    /// Since when faults could begin, if they can.
    #[must_use]
    pub fn faults_began(&self) -> Option<Time> {
        self.agenda.report.faults_begin
    }

    /// The nodes on which ordinary tests are running.
    #[must_use]
    pub fn testing_nodes(&self) -> Vec<NodeId> {
        self.tests.ordinary_nodes().collect()
    }

    /// Whether the services have been ready. The tests may still wait for a report that the setup is complete.
    #[must_use]
    pub fn has_booted(&self) -> bool {
        self.services_ready.is_some()
    }

    /// Whether the time for the first test has come.
    #[must_use]
    pub fn may_begin_tests(&self) -> bool {
        self.stage > Stage::Starting
    }

    /// Whether the run must go on.
    #[must_use]
    pub fn is_busy(&self) -> bool {
        self.stage != Stage::Done || self.director.as_ref().is_some_and(|it| it.is_busy())
    }
}
