//! Connects the [`Stepper`] of a run to the tests, the services and the proxy.

use std::sync::Arc;

use seedstorm_base::credentials::Known;
use seedstorm_base::ids::{NodeId, NodeSet};
use seedstorm_base::time::Span;
use seedstorm_base::time::Time;
use seedstorm_model::failure::Exit;
use seedstorm_model::fault::FaultKind;
use seedstorm_model::orchestrator::Action;
use seedstorm_oracle::attempts::Services;
use seedstorm_oracle::experiment::Experiment;
use seedstorm_oracle::record::{Record, ServiceEnd, ServiceNames, TestFailure};
use seedstorm_oracle::stepper::{Command, Stepper};
use seedstorm_suite::{Reason, Status, TestProgress, TestResult};

use super::selection::SUITE_TIMEOUT;
use super::{DEFAULT_TIMEOUT, Lifecycle, Stage};
use crate::event::{CommandEnd, Order, ProgramEnd};
use crate::presets::is_exposed;
use crate::settings::RestartPolicy;
use crate::spec::{Application, Role};

#[derive(Clone)]
pub(super) struct Stepped {
    pub(super) stepper: Stepper,
    test_nodes: NodeSet,
    /// The nodes whose command has reported results before its end.
    reporting: NodeSet,
}

fn failure(reason: &Reason) -> TestFailure {
    TestFailure {
        message: reason.to_string(),
        place: reason.place().to_owned(),
        names_outage: reason.outage_error().is_some(),
        is_uncaught: reason.is_uncaught(),
        counts_calls: reason.counts_calls(),
    }
}

/// Any error may be the reason why a test has hung, or why its runner has died.
fn unfinished() -> TestFailure {
    TestFailure { message: "it did not end".to_owned(), names_outage: true, ..TestFailure::default() }
}

impl Services for Application {
    fn is_exposed(&self, node: NodeId, kind: FaultKind) -> bool {
        self.service(node).role == Role::Test || is_exposed(self.service(node), kind.name())
    }

    fn finds_by_name(&self, caller: NodeId, callee: NodeId) -> bool {
        self.service(caller).finds_by_name(self.service(callee))
    }

    fn grace_period(&self, node: NodeId) -> Option<Span> {
        self.service(node).settings.stop_grace_period
    }
}

impl Stepped {
    /// Returns `None` unless the scenario asks for steps.
    pub(super) fn of(application: &Application) -> Option<Self> {
        let settings = application.shared_settings().stepping.as_ref()?;
        // With `--exec`, the tests run on the machine of a server. That matters only if no other machine has any.
        let has_own_machine = application.services.iter().any(|it| it.role == Role::Test && it.has_ordinary_test());
        let role = if has_own_machine || !settings.follows_loopback { Role::Test } else { Role::Server };
        let tests = application.services.iter().filter(|it| it.role == role && it.has_ordinary_test());
        // The trial run of a suite may have ended before its slow tests.
        let usual = if application.shared_settings().suite { SUITE_TIMEOUT } else { DEFAULT_TIMEOUT };
        let timeout = tests.clone().filter_map(|it| it.settings.test_timeout).max().unwrap_or(usual);
        let test_nodes: NodeSet = tests.map(|service| service.node).collect();
        let names = ServiceNames(application.services.iter().map(|service| service.group.as_str().into()).collect());
        let stepper = Stepper::new(settings, names, test_nodes.clone(), timeout);
        Some(Self { stepper, test_nodes, reporting: NodeSet::new() })
    }
}

impl Lifecycle {
    /// The stepper, if the tests of this run send one request at a time.
    #[must_use]
    pub fn stepper(&self) -> Option<&Stepper> {
        self.stepped.as_ref().map(|stepped| &stepped.stepper)
    }

    /// Makes such a run [the reference run](Stepper::record_reference).
    pub fn record_reference(&mut self) {
        self.stepped.iter_mut().for_each(|stepped| stepped.stepper.record_reference());
    }

    /// Gives such a run [an experiment](Stepper::set_experiment).
    pub fn set_experiment(&mut self, experiment: Experiment) {
        if let Some((stepped, proxy)) = self.stepped.as_mut().zip(self.requests.proxy.as_mut()) {
            stepped.stepper.set_experiment(experiment, proxy);
        }
    }

    /// Passes [the known credentials](Stepper::set_credentials) to the stepper, if the run has one.
    pub fn set_credentials(&mut self, known: impl FnOnce() -> Arc<Known>) {
        if let Some(stepped) = &mut self.stepped {
            // While the stepper shares the old values, adding one would copy them all.
            stepped.stepper.set_credentials(Arc::default());
            stepped.stepper.set_credentials(known());
        }
    }

    /// Makes a copy of the reference run [an ordinary run](Stepper::stop_recording).
    pub fn stop_recording(&mut self) {
        self.stepped.iter_mut().for_each(|stepped| stepped.stepper.stop_recording());
    }

    /// What the reference run [has recorded so far](Stepper::record_so_far).
    #[must_use]
    pub fn record_so_far(&self) -> Option<Record> {
        Some(self.stepper()?.record_so_far(self.requests.proxy.as_ref()?))
    }

    pub(super) fn holds_restarts_until(&self) -> Option<Time> {
        self.stepper()?.holds_restarts_until(self.agenda.now, self.requests.proxy.as_ref()?)
    }

    pub(super) fn begin_steps(&mut self) {
        if let Some((stepped, proxy)) = self.stepped.as_mut().zip(self.requests.proxy.as_mut()) {
            stepped.stepper.begin(self.agenda.now, proxy);
            stepped.test_nodes.iter().for_each(|node| self.agenda.order(node, Order::ReportTests));
            if self.application.shared_settings().stepping.as_ref().is_some_and(|it| it.follows_loopback) {
                stepped.test_nodes.iter().for_each(|node| self.agenda.order(node, Order::RouteLoopback));
            }
            for service in self.application.services.iter().filter(|it| it.role == Role::Server) {
                self.agenda.order(service.node, Order::WatchSqlite);
            }
            self.services.restarts_all = true;
        }
    }

    pub(super) fn work_on_steps(&mut self) {
        let stepped = self.stepped.as_mut().filter(|_| self.stage == Stage::Faults);
        let Some((stepped, proxy)) = stepped.zip(self.requests.proxy.as_mut()) else { return };
        let agenda = &mut self.agenda;
        if self.tests.have_ordinary_ended() {
            stepped.stepper.on_suite_end();
        }
        let (commands, due) = stepped.stepper.act(agenda.now, self.services.are_up(agenda), proxy);
        due.into_iter().for_each(|due| agenda.wake(due));
        for command in commands {
            match command {
                Command::Freeze => stepped.test_nodes.iter().for_each(|node| agenda.order(node, Order::Freeze)),
                Command::Thaw => stepped.test_nodes.iter().for_each(|node| agenda.order(node, Order::Thaw)),
                Command::Rerun => self.tests.rerun(agenda),
                Command::KillTests => self.tests.time_out(agenda),
                Command::Restart(node) => {
                    proxy.on_down(node);
                    self.services.restart(node, agenda);
                }
                Command::Finish => agenda.actions.push(Action::Finish),
            }
        }
    }

    pub(super) fn show_progress_to_stepper(&mut self, node: NodeId, progress: &[TestProgress]) {
        for change in progress {
            let Some(stepped) = &mut self.stepped else { return };
            stepped.reporting.insert(node);
            match change {
                TestProgress::Began(name) => stepped.stepper.on_test_begin(self.agenda.now, name),
                TestProgress::Ended(test) => self.show_result_to_stepper(test),
            }
        }
    }

    fn show_result_to_stepper(&mut self, test: &TestResult) {
        let Some(Stepped { stepper, .. }) = &mut self.stepped else { return };
        let failure = match test.status {
            Status::Skipped => return stepper.on_test_stop(&test.name),
            Status::Passed => None,
            Status::Unfinished => Some(unfinished()),
            Status::Failed => Some(failure(&test.reason)),
        };
        stepper.on_test_end(self.agenda.now, &test.name, false, failure);
    }

    /// The command counts as a test of its own, unless a named test explains its failure.
    pub(super) fn show_end_to_stepper(&mut self, node: NodeId, end: &CommandEnd) {
        let Some((stepped, name)) = self.stepped.as_ref().zip(self.tests.ordinary_name(end.id)) else { return };
        let (has_reported, tests) = (stepped.reporting.contains(node), &end.tests.tests);
        for test in tests.iter().filter(|test| !has_reported || test.status == Status::Unfinished) {
            self.show_result_to_stepper(test);
        }
        if let Some(stepped) = self.stepped.as_mut().filter(|_| tests.iter().all(|it| it.status <= Status::Passed)) {
            let failure = match end.exit {
                Some(Exit::Code(0)) => None,
                Some(_) => Some(failure(&end.error)),
                None => Some(unfinished()),
            };
            stepped.stepper.on_test_end(self.agenda.now, &name, true, failure);
        }
    }

    pub(super) fn show_exit_to_stepper(&mut self, node: NodeId, end: &ProgramEnd) {
        let service = self.application.service(node);
        let is_unplanned = self.stage == Stage::Faults && service.role == Role::Server;
        if let Some(stepped) = self.stepped.as_mut().filter(|_| is_unplanned) {
            let has_policy = match service.settings.restart.unwrap_or_default() {
                _ if service.settings.fail_on_exit => false,
                RestartPolicy::Never => false,
                RestartPolicy::Always => true,
                RestartPolicy::OnFailure(_) => end.exit != Exit::Code(0),
            };
            let is_restarted_worker = has_policy && !self.services.ports.listeners().contains(&node);
            let (how, last_output) = (end.exit.to_string(), end.last_output.clone());
            let crashed_in = end.crash.as_ref().map(ToString::to_string);
            stepped.stepper.on_exit(ServiceEnd { node, how, crashed_in, last_output, is_restarted_worker });
        }
    }
}
