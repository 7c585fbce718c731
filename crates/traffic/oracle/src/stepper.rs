//! Lets the tests send one request at a time, and freezes them until the services have finished the work for it.
//!
//! A step is served, settles, and is then released: only then does the test get its answer. Until its fault strikes,
//! an experiment takes the same steps at the same times as the reference run, so it can branch from any run without
//! faults. `procedure` decides what happens after that.

mod late_work;
mod notices;
mod player;
mod procedure;
mod recording;
mod row_reader;
mod suite;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use seedstorm_base::credentials::Known;
use seedstorm_base::ids::{NodeId, NodeSet};
use seedstorm_base::rng::content_hash;
use seedstorm_base::time::{Span, Time};
use seedstorm_model::property::Violation;
use seedstorm_proxy::{CallId, Proxy, SeenCall};
use seedstorm_wire::{Answer, WriteKind};

use crate::comparison::Comparison;
use crate::experiment::{Experiment, Stepping};
use crate::record::{Activity, PATIENCE, QUIET, Record, ServiceEnd, ServiceNames, Step, is_http};
use crate::rules::judge;
use late_work::LateWork;
use player::Player;
use procedure::Stage;
use suite::Suite;

/// Takes the place of [`PATIENCE`] for a mutating step while no other request waits.
const PATIENCE_WITH_CHANGE: Span = Span::secs(10);
/// How long a request may stay unanswered after a fault, before its connection is reset.
const ANSWER_WITHIN: Span = Span::secs(60);
/// How long a step waits at most for the services to be quiet.
const QUIET_WITHIN: Span = Span::ms(500);
/// How long a step waits for background work while a server expects heartbeats of the frozen tests.
const SETTLE_IN_SESSION: Span = Span::secs(1);
/// How long the tests wait for services that are down.
const UP_WITHIN: Span = Span::secs(300);
/// How long a frozen test runs for a packet to one of its own servers, and at most for a request to one.
const THAW_FOR_PACKET: Span = Span::ms(20);
const THAW_FOR_REQUEST: Span = Span::secs(5);

/// What the stepper asks of the lifecycle.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Command {
    /// Stops the programs and the monotonic clocks on the machines of the tests.
    Freeze,
    /// Lets them go on.
    Thaw,
    /// Starts the test command again.
    Rerun,
    /// Kills the test command, because it takes too long.
    KillTests,
    /// Restarts the program of a service.
    Restart(NodeId),
    /// Ends the run.
    Finish,
}

/// How far the current step has got.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Phase {
    /// It is released, so the next request may be admitted.
    #[default]
    Open,
    /// It has no answer yet.
    Serving,
    /// The tests are frozen at least until this time.
    Settling(Time),
}

/// Paces the tests of one run, and carries out its experiment.
#[derive(Clone, Default)]
pub struct Stepper {
    idle: Span,
    settle: Span,
    experiment: Option<Arc<Experiment>>,
    test_nodes: NodeSet,
    record: Record,
    /// What the services have done before the first step of the reference run.
    start_up: Activity,
    suite: Suite,
    stage: Stage,
    phase: Phase,
    now: Time,
    due: Option<Time>,
    commands: Vec<Command>,
    waiting: VecDeque<SeenCall>,
    /// Whether the first of these is admitted in the next turn. A snapshot can be taken before that.
    is_about_to_admit: bool,
    player: Option<Player>,
    /// The request whose response the proxy holds.
    held: Option<CallId>,
    steps_begun: usize,
    /// How many requests each route has got in this run of the command.
    requests: BTreeMap<Arc<str>, u32>,
    /// The same for each test.
    requests_of_tests: BTreeMap<[Arc<str>; 2], u32>,
    /// Hashes of the kinds of steps that have had the whole time to settle, and the routes that have needed it.
    settled_kinds: BTreeSet<u64>,
    slow_routes: BTreeMap<Arc<str>, LateWork>,
    /// Whether the current step settles only until the usual work of its route is done.
    awaits_usual_work: bool,
    /// The mutating requests of the tests that have no answer yet, and when each was sent.
    open_changes: BTreeMap<CallId, Time>,
    /// When a service has last done any work.
    worked_at: Time,
    /// Whether the fault has struck in the current step.
    is_struck: bool,
    /// Whether the link that it has broken has worked in a later step.
    has_link_worked: bool,
    /// The services that have called others.
    callers: BTreeSet<NodeId>,
    frozen_since: Option<Time>,
    /// When a server of the tests has last got a packet, and the requests that it has not answered.
    called_back_at: Option<Time>,
    open_callbacks: BTreeSet<CallId>,
}

impl Stepper {
    /// A stepper for the tests on these nodes. Their command may take `timeout`, not counting the freezes.
    #[must_use]
    pub fn new(settings: &Stepping, names: ServiceNames, test_nodes: NodeSet, timeout: Span) -> Self {
        Self {
            idle: settings.idle,
            settle: settings.settle,
            experiment: settings.experiment.clone().map(Arc::new),
            test_nodes,
            record: Record { names, ..Record::default() },
            suite: Suite::new(timeout),
            ..Self::default()
        }
    }

    /// Makes this the reference run, which records everything. Call it before the run begins.
    pub fn record_reference(&mut self) {
        self.stage = Stage::Reference;
    }

    /// The boot is over.
    pub fn begin(&mut self, now: Time, proxy: &mut Proxy) {
        proxy.set_armed(false);
        proxy.begin_stepping(self.test_nodes.clone());
        self.suite.begin(now);
        if self.idle > Span::ZERO {
            self.phase = Phase::Settling(now + self.idle);
        }
    }

    /// Adds an experiment to a run that has not reached its step, or has just begun it.
    pub fn set_experiment(&mut self, experiment: Experiment, proxy: &mut Proxy) {
        self.experiment = Some(Arc::new(experiment));
        self.aim(proxy);
    }

    /// How many steps have begun, or are about to.
    #[must_use]
    pub fn steps_begun(&self) -> usize {
        self.steps_begun + usize::from(self.is_about_to_admit)
    }

    /// Whether a step has just got an answer that the proxy cannot hold. The tests must be frozen before they read it.
    #[must_use]
    pub fn must_freeze_first(&self) -> bool {
        self.phase == Phase::Serving
            && self.step().is_some_and(|step| !step.is_http1() && !step.is_local() && step.is_answered())
    }

    /// Until when services that have exited stay down. In an outage, a server may start and exit many times.
    #[must_use]
    pub fn holds_restarts_until(&self, now: Time, proxy: &Proxy) -> Option<Time> {
        proxy.outage_ends(now).filter(|_| self.experiment.as_ref().is_some_and(|it| it.is_brief()))
    }

    /// What the run has shown.
    #[must_use]
    pub fn record(&self) -> &Record {
        &self.record
    }

    /// When the run has got to its planned end, if it has.
    #[must_use]
    pub fn finished_at(&self) -> Option<Time> {
        (self.stage == Stage::Done).then_some(self.now)
    }

    /// The finding of the experiment's rule, if the run has got to its end and has one.
    #[must_use]
    pub fn violation(&self) -> Option<Violation> {
        let (run, at) = (self.comparison()?, self.finished_at()?);
        let objection = judge(run).into_iter().find(|it| Some(it.finding.rule) == run.experiment.rule)?;
        Some(Violation { property: objection.finding.rule.name().to_owned(), at, evidence: objection.evidence() })
    }

    /// Sets the credentials that the run has shown so far, which findings and stored requests must not have.
    pub fn set_credentials(&mut self, known: Arc<Known>) {
        self.record.credentials = known;
    }

    /// A service has exited, and will be restarted.
    pub fn on_exit(&mut self, end: ServiceEnd) {
        self.record.exits.push(end);
    }

    /// A service has written to a database of SQLite.
    pub fn on_sqlite_write(&mut self, node: NodeId) {
        if let Some(step) = self.record.steps.last_mut().filter(|step| step.answer.is_none()) {
            step.sqlite_writer = Some(node);
        }
    }

    /// Does what is due. Returns the commands for the lifecycle, and when it has to be called again at the latest.
    pub fn act(&mut self, now: Time, are_services_up: bool, proxy: &mut Proxy) -> (Vec<Command>, Option<Time>) {
        if self.stage == Stage::Done {
            return (std::mem::take(&mut self.commands), None);
        }
        (self.now, self.due) = (now, None);
        while self.stage != Stage::Done && self.advance(are_services_up, proxy) {
            for notice in proxy.take_notices() {
                self.on_notice(now, notice, proxy);
            }
        }
        self.update_freeze();
        if self.frozen_since.is_none() && self.suite.deadline.is_some_and(|deadline| self.has_come(deadline)) {
            self.suite.deadline = None;
            self.commands.push(Command::KillTests);
        }
        (std::mem::take(&mut self.commands), self.due)
    }

    /// Whether this instant has come. If not, the stepper acts again then.
    fn has_come(&mut self, at: Time) -> bool {
        if at > self.now {
            self.due = Some(self.due.map_or(at, |due| due.min(at)));
        }
        at <= self.now
    }

    fn comparison(&self) -> Option<Comparison<'_>> {
        Comparison::new(self.experiment.as_ref()?, &self.record)
    }

    fn step(&self) -> Option<&Step> {
        self.record.steps.last()
    }

    /// Makes one transition. Returns whether there was one to make.
    fn advance(&mut self, are_services_up: bool, proxy: &mut Proxy) -> bool {
        match self.phase {
            _ if self.stage == Stage::Playing => self.play(are_services_up, proxy),
            Phase::Open => self.follow_tests(proxy) || self.begin_next(proxy),
            Phase::Serving if self.step().is_some_and(Step::is_answered) => {
                proxy.delay_writes(0, Span::ZERO);
                proxy.prolong_outages(self.now);

                let usual_end = self.now + self.time_to_settle(proxy);
                self.phase = Phase::Settling(self.settle_after_fault(proxy).unwrap_or(usual_end));
                true
            }
            Phase::Serving => self.await_answer(proxy),
            Phase::Settling(until) => {
                let quiet_at = (self.worked_at + QUIET).clamp(until, until + QUIET_WITHIN);
                let is_up = are_services_up || self.record.strikes.count == 0;
                let has_settled = self.has_come(quiet_at) && (is_up || self.has_come(until + UP_WITHIN));
                if has_settled {
                    self.awaits_usual_work = false;
                    self.on_settled(proxy);
                }
                has_settled
            }
        }
    }

    fn begin_next(&mut self, proxy: &mut Proxy) -> bool {
        let was_about_to = std::mem::take(&mut self.is_about_to_admit);
        let Some(next) = self.waiting.front() else { return false };
        if !was_about_to {
            (self.is_about_to_admit, self.due) = (true, Some(self.now));
            return false;
        }
        self.begin_script(self.new_step(next.clone(), false), proxy) || self.admit_next(proxy)
    }

    fn admit_next(&mut self, proxy: &mut Proxy) -> bool {
        self.waiting.pop_front().map(|seen| proxy.admit(seen.id, self.now)).is_some()
    }

    fn await_answer(&mut self, proxy: &mut Proxy) -> bool {
        let Some(began) = self.step().map(|step| step.began) else { return false };
        let freeze = self.experiment.as_ref().filter(|_| self.is_struck).map_or(Span::ZERO, |it| it.freeze);
        if self.record.strikes.count > 0 && self.has_come(began + freeze.max(ANSWER_WITHIN)) {
            self.give_up_step(proxy);
            return true;
        }
        let is_alone = self.waiting.is_empty() && self.step().is_some_and(Step::is_mutating);
        if self.stage.freezes_tests() || !self.has_come(began + if is_alone { PATIENCE_WITH_CHANGE } else { PATIENCE })
        {
            return false;
        }
        self.release(proxy);
        if self.suite.has_ended {
            self.phase = Phase::Open;
        }
        self.suite.has_ended || self.admit_next(proxy)
    }

    fn give_up_step(&mut self, proxy: &mut Proxy) {
        let Some(step) = self.record.steps.last_mut() else { return };
        step.is_abandoned = step.answer.is_none();
        if let Some((id, said @ None)) = &mut step.duplicate {
            said.get_or_insert_default();
            proxy.abandon(*id, self.now);
        }
        if step.is_abandoned {
            step.answer = Some(Answer::Missing);
            proxy.abandon(step.request.id, self.now);
        }
    }

    /// A poller may pick up the work much later. Waiting for that after every request would be slow and would expire
    /// sessions, so only the first step of each kind waits, and the steps of routes that have shown such late work.
    fn time_to_settle(&mut self, proxy: &Proxy) -> Span {
        let Some(step) = self.record.steps.last() else { return Span::ZERO };
        if !is_http(&step.request) && self.callers.is_empty() {
            return Span::ZERO;
        }
        if step.is_local() {
            return if step.activity.calls.is_empty() { Span::ZERO } else { QUIET };
        }
        let calls: BTreeSet<&str> = step.activity.calls.iter().map(|call| &*call.seen.call.shape).collect();
        let kind = content_hash(&(step.route(), calls));
        let has_queued =
            step.activity.commits.iter().any(|it| matches!(it.write.kind, WriteKind::Push | WriteKind::Insert));
        let may_start_work = step.is_mutating() && step.has_succeeded() || has_queued;
        if may_start_work && proxy.has_live_session() {
            self.record.has_hurried |=
                !self.settled_kinds.contains(&kind) || self.slow_routes.contains_key(step.route());
            return self.settle.min(SETTLE_IN_SESSION);
        }
        // After the fault, nothing has to be learnt about a step.
        let is_new = may_start_work && self.record.strikes.count == 0 && self.settled_kinds.insert(kind);
        let late_work = self.slow_routes.get(step.route()).filter(|_| may_start_work);
        self.awaits_usual_work =
            !is_new && self.settled_kinds.contains(&kind) && late_work.is_some_and(LateWork::is_known);
        if is_new || late_work.is_some() { self.settle } else { QUIET }
    }

    /// Ends the wait of a step that has no fault and has done the usual work. Returns whether the wait has ended.
    fn shorten_wait(&mut self) -> bool {
        let may_end = self.awaits_usual_work && !self.stage.freezes_tests();
        let Some(step) = self.record.steps.last_mut().filter(|_| may_end) else { return false };
        step.is_shortened = self.slow_routes.get(step.route()).is_some_and(|work| work.is_done_in(step));
        if step.is_shortened {
            (self.awaits_usual_work, self.phase) = (false, Phase::Settling(self.now));
        }
        step.is_shortened
    }

    fn release(&mut self, proxy: &mut Proxy) {
        proxy.set_open_request(None);
        self.held.take().into_iter().for_each(|id| proxy.release(id, self.now));
    }

    fn update_freeze(&mut self) {
        let thaw = if self.open_callbacks.is_empty() { THAW_FOR_PACKET } else { THAW_FOR_REQUEST };
        // A server on the machine of the tests would be frozen too.
        let serves_itself =
            self.step().is_some_and(Step::is_local) && !matches!(self.stage, Stage::Idle | Stage::Restarting);
        let must_wait = (matches!(self.phase, Phase::Settling(_)) || self.stage.freezes_tests()) && !serves_itself;
        match (must_wait && self.called_back_at.is_none_or(|at| self.has_come(at + thaw)), self.frozen_since) {
            (true, None) => {
                self.frozen_since = Some(self.now);
                self.commands.push(Command::Freeze);
            }
            (false, Some(since)) => {
                self.frozen_since = None;
                self.suite.postpone_deadline(since, self.now);
                self.commands.insert(0, Command::Thaw);
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests;
