//! A runner for the tests of the stages. Each of its runs moves a clock.

use std::sync::atomic::Ordering;

use seedstorm_application::spec::PROTOCOL;
use seedstorm_application::stored;
use seedstorm_base::ids::NodeId;
use seedstorm_base::rng::{Digest, Seed, Seeds};
use seedstorm_built_in::BUILT_IN;
use seedstorm_campaign::campaign::Job;
use seedstorm_cli::pipeline::fake_clock::FakeClock;
use seedstorm_kernel::activity;
use seedstorm_kernel::runner::{FirstDifference, RunOptions, RunResult, Runner, Testing};
use seedstorm_kernel::scenario::{Document, ProtocolSchema, Scenario, ScenarioError};
use seedstorm_kernel::sim::{Ending, Outcome};
use seedstorm_model::failure::FailedSuiteTest;
use seedstorm_model::fault::FaultPlan;
use seedstorm_model::orchestrator::{Assertion, AssertionKind};
use seedstorm_model::property::{PropertyInfo, Violation};
use seedstorm_model::protocol::ProtocolInfo;
use serde_json::{Value, json};

/// A suite with the one test `it`. Each run takes a second.
pub(super) struct FakeSuite {
    pub(super) clock: FakeClock,
    fails: fn(&FaultPlan) -> bool,
    passed: Outcome,
    /// If its trial run never ends: the results of the tests that end in it, and the seconds that these take.
    pub(super) endless_trial: Option<(&'static [bool], u64)>,
}

impl FakeSuite {
    pub(super) fn new(fails: fn(&FaultPlan) -> bool) -> Self {
        let document = Document::parse(r#"{"seedstorm": 1, "protocol": "heartbeat", "nodes": 2, "run_for": "1ms"}"#);
        let job = Job::new(BUILT_IN, document.unwrap()).unwrap();
        let (scenario, plan) = job.prepare(Seed(0)).unwrap();
        let passed = job.runner.run(&scenario, plan, RunOptions::default()).unwrap().outcome;
        let passed = Outcome { properties: Vec::new(), empty: None, ..passed };
        Self { clock: FakeClock::default(), fails, passed, endless_trial: None }
    }
}

impl Runner for FakeSuite {
    fn info(&self) -> ProtocolInfo {
        ProtocolInfo {
            name: PROTOCOL,
            groups: &["server", "client", "db", "worker", "test"],
            ..ProtocolInfo::default()
        }
    }

    fn properties(&self) -> Vec<PropertyInfo> {
        Vec::new()
    }

    fn schema(&self) -> ProtocolSchema<'static> {
        unreachable!("the pipeline needs no schema")
    }

    fn testing(&self, scenario: &Scenario) -> Testing {
        stored::testing(scenario)
    }

    fn event_cost(&self) -> u64 {
        2
    }

    fn check(&self, _: &Scenario) -> Result<(), ScenarioError> {
        Ok(())
    }

    fn complete(&self, _: &mut Scenario, _: &Value) -> Result<bool, ScenarioError> {
        let Some((tests, seconds)) = self.endless_trial else { return Ok(false) };
        for (number, &has_passed) in tests.iter().enumerate() {
            activity::note_test(&format!("test{number}"), has_passed);
        }
        self.clock.pass(seconds);
        while !activity::is_cancelled() {
            std::thread::yield_now();
        }
        Err(ScenarioError::new("", "the run was interrupted"))
    }

    fn params(&self, _: &Scenario) -> Result<Value, ScenarioError> {
        Ok(json!({}))
    }

    fn plan(&self, _: &Scenario, seeds: Seeds) -> Result<FaultPlan, ScenarioError> {
        Ok(FaultPlan::without_faults(seeds))
    }

    fn run(&self, _: &Scenario, plan: FaultPlan, options: RunOptions<'_>) -> Result<RunResult, ScenarioError> {
        let interrupted = options.stop.is_some_and(|stop| stop.load(Ordering::Relaxed));
        self.clock.pass(u64::from(!interrupted));
        let (failed, mut outcome) = (u64::from((self.fails)(&plan)), Outcome { plan, ..self.passed.clone() });
        let unreached = Assertion::new(AssertionKind::TestCase, String::new());
        let test = Assertion { reached: 1, passed: 1 - failed, failed, ..unreached };
        outcome.assertions.insert("it".into(), test);
        if failed > 0 {
            let evidence = FailedSuiteTest { node: NodeId(0), reason: "wrong", injected_error: None }.evidence();
            let violation = Violation { property: "it".into(), at: outcome.ended_at, evidence };
            (outcome.ending, outcome.failed_tests) = (Ending::Safety, vec![violation.clone()]);
            outcome.violation = Some(violation);
        }
        Ok(RunResult { outcome, nodes: Vec::new(), fates: Vec::new(), history: Vec::new(), interrupted })
    }

    fn run_lockstep(&self, _: &Scenario, _: &FaultPlan) -> Result<Result<Digest, Box<FirstDifference>>, ScenarioError> {
        Ok(Ok(self.passed.digest))
    }
}
