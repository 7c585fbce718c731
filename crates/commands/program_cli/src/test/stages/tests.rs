use std::num::NonZeroUsize;
use std::sync::Mutex;
use std::sync::atomic::Ordering;
use std::time::Duration;

use seedstorm_base::rng::Seed;
use seedstorm_campaign::campaign::{CampaignVerdict, Job};
use seedstorm_campaign::shipped;
use seedstorm_campaign::shrink::ShrinkListener;
use seedstorm_cli::pipeline::campaign::{Campaign, Ended, UNLIMITED};
use seedstorm_cli::pipeline::files::Files;
use seedstorm_cli::pipeline::reproducer_file::reproducer_of;
use seedstorm_cli::report::TextFormat;
use seedstorm_cli::report::campaign::ScenarioReport;
use seedstorm_cli::report::campaign::text::details;
use seedstorm_cli::terminal::events::{Event, Listener};
use seedstorm_kernel::runner::{RunOptions, Runner};
use seedstorm_kernel::scenario::{Scenario, ScenarioError};
use seedstorm_model::fault::FaultPlan;
use seedstorm_oracle::results::{AttemptEnd, CallFinding};
use serde_json::json;
use tempfile::TempDir;

use super::events::{OTHER_TIMINGS, RECORDING, SuiteEvent, TRIAL_RUN, WITHOUT_FAULTS};
use super::fake::FakeSuite;
use super::run;
use super::suite::Enumerate;
use crate::accept::{AcceptEntry, AcceptState};
use crate::test::calls::{self, Certainty, Enumerated, EnumerationOptions, Progress, SeedEnd, Workload};
use crate::test::results::SuiteResults;
use crate::test::stages::SuiteListener;
use crate::test::{Suite, SuiteFaults};

const COMPOSE: &str = "services:
  db: {command: sleep 9}
  worker: {command: sleep 9, depends_on: [db]}
  test: {command: 'true', depends_on: [worker]}";
const ATTEMPTS: u64 = 40;

/// Records for `RECORDED` runs, runs the first seeds, and then makes attempts of one run each. The second suspects a
/// violation, whose confirmation takes `CONFIRMATION` runs. If that is 0, there is no violation.
fn enumerate<const RECORDED: u64, const CONFIRMATION: u64>(
    runner: &dyn Runner,
    scenario: &Scenario,
    plan: &FaultPlan,
    &EnumerationOptions { stop, observer, .. }: &EnumerationOptions<'_>,
) -> Result<Enumerated, ScenarioError> {
    let runs = |count, progress| {
        (0..count).all(|_| {
            observer.progressed(progress);
            let options = RunOptions { stop: Some(stop), ..Default::default() };
            !runner.run(scenario, plan.clone(), options).unwrap().interrupted
        })
    };
    let mut done = Enumerated::default();
    if !runs(RECORDED, done.progress) {
        return Ok(done);
    }
    observer.on(&calls::Event::Recorded(Workload { tests: 1, calls: 1, runs: ATTEMPTS }));
    let point = json!({"route": "PUT /a", "status": "", "caller": "", "callee": "", "call": "", "is_empty": false,
        "attempts": [{"fault": "outage", "end": "not_tried", "excused": 0}]});
    (done.results.has_reference, done.results.points) = (true, vec![serde_json::from_value(point).unwrap()]);
    done.progress = Progress { planned: ATTEMPTS, left: ATTEMPTS, ..done.progress };
    if std::iter::repeat_with(|| observer.run_seed()).find(|&end| end != SeedEnd::More) == Some(SeedEnd::EndsSearch) {
        return Ok(done);
    }
    let outcome = runner.run(scenario, plan.clone(), RunOptions::default())?.outcome;
    let reproducer = reproducer_of(runner, Seed(0), (scenario, plan), (None, outcome.digest, outcome.events));
    let found = |certainty| {
        let finding = json!({"rule": "lost_work", "route": "PUT /a", "variant": "", "rank": 1, "summary": "lost",
            "details": [], "is_lasting": false});
        let mut finding: CallFinding = serde_json::from_value(finding).unwrap();
        observer.save(&mut finding, &reproducer, certainty);
        observer.on(&calls::Event::Found(finding.clone(), certainty));
        finding
    };
    while done.progress.left > 0 && runs(1, done.progress) {
        (done.progress.made, done.progress.left) = (done.progress.made + 1, done.progress.left - 1);
        done.time_of_attempts += Duration::from_secs(1);
        done.results.points[0].attempts[0].end = AttemptEnd::Recovered;
        if done.progress.made == 2 && CONFIRMATION > 0 {
            done.results.unconfirmed.push(found(Certainty::Suspected));
            if runs(CONFIRMATION, Progress { suspected: 1, ..done.progress }) {
                done.results.add_finding(found(Certainty::Established));
                done.progress.confirmed = 1;
            }
        }
    }
    Ok(done)
}

/// Notes the first word of what each event stands for, and interrupts the campaign at one of them.
struct Log<'a> {
    suite: &'a FakeSuite,
    stages: Mutex<Vec<String>>,
    interrupts_at: Option<&'a str>,
}

impl ShrinkListener for Log<'_> {}

impl Listener for Log<'_> {
    fn on(&self, event: Event<'_>) {
        match event {
            Event::Began(TRIAL_RUN) => self.note("TrialRun"),
            Event::Began(RECORDING) => self.note("Recording"),
            Event::Began(WITHOUT_FAULTS) => self.note("RunningWithoutFaults"),
            Event::Began(OTHER_TIMINGS) => self.note("TryingTimings"),
            Event::Began(activity) => self.note(format!("{activity:?}").split(' ').next().unwrap()),
            Event::SearchEnded(_) => self.note("searched"),
            _ => {}
        }
    }
}

impl SuiteListener for Log<'_> {
    fn on_suite(&self, event: SuiteEvent<'_>) {
        match event {
            SuiteEvent::Search(calls::Event::Recorded(_)) => self.note("recorded"),
            SuiteEvent::Search(calls::Event::Found(_, Certainty::Suspected)) => self.note("suspected"),
            SuiteEvent::Search(calls::Event::Found(..)) => self.note("confirmed"),
            _ => {}
        }
    }
}

impl Log<'_> {
    fn note(&self, stage: &str) {
        self.suite.clock.interrupt.fetch_or(self.interrupts_at == Some(stage), Ordering::Relaxed);
        self.stages.lock().unwrap().push(stage.to_owned());
    }
}

struct Setup {
    enumerate: Enumerate,
    fails: fn(&FaultPlan) -> bool,
    seconds: u64,
    fail_fast: bool,
    accepted: Option<&'static str>,
    interrupts_at: Option<&'static str>,
    /// The results of the tests that end in a trial run which takes all of the time.
    endless_trial: Option<&'static [bool]>,
}

const PASSING: Setup = Setup {
    enumerate: enumerate::<1, 0>,
    fails: |_| false,
    seconds: 300,
    fail_fast: false,
    accepted: None,
    interrupts_at: None,
    endless_trial: None,
};
const VIOLATING: Setup = Setup { enumerate: enumerate::<1, 5>, ..PASSING };

struct Ran {
    ended: Ended,
    stages: String,
    seconds: u64,
    report: String,
    files: Vec<String>,
}

impl Setup {
    fn run(self) -> Ran {
        crate::install();
        let (folder, mut suite) = (TempDir::new().unwrap(), FakeSuite::new(self.fails));
        suite.endless_trial = self.endless_trial.map(|tests| (tests, self.seconds));
        let (compose, out) = (folder.path().join("compose.yaml"), folder.path().join("out"));
        std::fs::write(&compose, COMPOSE).unwrap();
        let mut document = shipped::load(&compose).unwrap();
        document.value_mut()["params"]["suite"] = true.into();
        let entry = |name: &str| AcceptEntry {
            name: name.into(),
            place: String::new(),
            state: AcceptState::Unchecked,
            is_exact: true,
        };
        let files = Files::new(out.clone(), false, None);
        let asked = Suite {
            enumerate: self.enumerate,
            cache: None,
            has_stated_limit: true,
            ..Suite::new(SuiteFaults::SeedsAndCalls, false, Vec::from_iter(self.accepted.map(entry)))
        };
        let mut campaign = Campaign {
            clock: suite.clock.clock(),
            limit: suite.clock.limit(self.seconds),
            ..Campaign::new(&Job { runner: &suite, document }, 0..UNLIMITED, &files)
        };
        campaign.options.sample.one_in = 0;
        (campaign.options.jobs, campaign.options.fail_fast) = (NonZeroUsize::MIN, self.fail_fast);
        let log = Log { suite: &suite, stages: Mutex::default(), interrupts_at: self.interrupts_at };
        let ended = run(campaign, &asked, &log).unwrap();
        assert!(ended.errors.is_empty(), "{:?}", ended.errors);
        let mut stages = log.stages.into_inner().unwrap();
        stages.dedup();
        let files = out.read_dir().into_iter().flatten().map(|it| it.unwrap().file_name().into_string().unwrap());
        let report = details(&ScenarioReport::of(&ended.results), false, TextFormat::PLAIN);
        Ran { ended, stages: stages.join(" "), seconds: suite.clock.seconds(), report, files: files.collect() }
    }
}

impl Ran {
    #[track_caller]
    fn assert(&self, verdict: CampaignVerdict, text: &str) {
        assert!(self.ended.results.verdict() == verdict && self.report.contains(text), "{}", self.report);
    }
}

#[test]
fn the_search_precedes_reports_and_shrinking() {
    let ran = VIOLATING.run();
    assert!(ran.stages.starts_with("TrialRun Recording recorded Seeds"), "{}", ran.stages);
    assert!(ran.stages.ends_with("searched Rechecking Shrinking"), "{}", ran.stages);
    ran.assert(CampaignVerdict::Safety, "FAILS: 1 violation with a broken call");
    assert_eq!((ran.ended.results.tally.runs, SuiteResults::of(&ran.ended.results).incomplete), (4, None));
    assert!(matches!(&ran.files[..], [file] if !file.contains("unconfirmed")), "{:?}", ran.files);
}

#[test]
fn only_a_search_that_has_ended_holds() {
    PASSING.run().assert(CampaignVerdict::Holds, "HOLDS: no failure in 4 seeds");
    let ran = Setup { seconds: 26, ..PASSING }.run();
    let last = "INCOMPLETE: no failure in 4 seeds, but the time ran out after 20 of 40 runs with a broken call; the \
        rest would take about 20 seconds";
    ran.assert(CampaignVerdict::Incomplete, last);
    assert!(ran.report.trim_end().lines().last().unwrap().starts_with(last) && ran.seconds <= 26);
}

#[test]
fn it_is_vacuous_if_the_time_runs_out_before_a_call_is_broken() {
    let ran = Setup { enumerate: enumerate::<999, 0>, ..PASSING }.run();
    ran.assert(CampaignVerdict::Vacuous, "VACUOUS: no violation so far, but the time ran out before a call");
    assert!(!ran.report.contains("--shard") && ran.seconds <= 300, "{}", ran.report);
}

#[test]
fn a_limit_that_cancels_the_trial_run_passes_only_a_long_suite_without_calls_or_failures() {
    let run = |seconds, tests| Setup { seconds, endless_trial: Some(tests), ..PASSING }.run();
    run(100, &[true, true]).assert(CampaignVerdict::Incomplete, "so timing was not tested");
    run(10, &[true, true]).assert(CampaignVerdict::Vacuous, "the time ran out before a call was broken");
    run(100, &[]).assert(CampaignVerdict::Vacuous, "the time ran out before a call was broken");
    run(100, &[true, false, true]).assert(CampaignVerdict::Vacuous, "without any fault: test1");
}

#[test]
fn a_violation_is_confirmed_before_the_time_runs_out() {
    let ran = Setup { seconds: 30, ..VIOLATING }.run();
    ran.assert(CampaignVerdict::Safety, "INCOMPLETE: the time ran out after");
    assert!(ran.seconds <= 30);
}

#[test]
fn a_violation_that_is_not_confirmed_in_time_leaves_the_exit_code() {
    let ran = Setup { enumerate: enumerate::<1, 999>, ..PASSING }.run();
    ran.assert(CampaignVerdict::Incomplete, "seconds; 1 unconfirmed violation");
    assert!(matches!(&ran.files[..], [file] if ran.report.contains(file)), "{:?}", ran.files);
}

#[test]
fn fail_fast_confirms_at_once() {
    let ran = Setup { fail_fast: true, ..VIOLATING }.run();
    ran.assert(CampaignVerdict::Safety, "FAILS");
    assert!(ran.seconds < 20 && SuiteResults::of(&ran.ended.results).incomplete.is_none(), "{}", ran.seconds);
}

#[test]
fn an_interrupt_at_any_stage_gives_results() {
    for stage in ["TrialRun", "Seeds", "Recording", "recorded", "suspected", "confirmed", "Rechecking", "Shrinking"] {
        let ran = Setup { interrupts_at: Some(stage), ..VIOLATING }.run();
        assert!(ran.ended.interrupted && !ran.report.contains("--for"), "{stage}: {}", ran.report);
        assert!(stage == "Seeds" || !ran.report.contains("HOLDS"), "{stage}: {}", ran.report);
        assert_eq!(ran.report.contains("FAILS"), ran.stages.contains("confirmed"), "{stage}: {}", ran.report);
        assert_eq!(ran.report.contains("unconfirmed: lost_work"), stage == "suspected", "{stage}: {}", ran.report);
    }
}

#[test]
fn a_suite_in_which_nothing_passes_ends_within_a_dozen_runs() {
    let ran = Setup { fails: |_| true, ..PASSING }.run();
    ran.assert(CampaignVerdict::Safety, "FAILS: 1 always failing test, in 4 of 4 seeds");
    assert!(
        ran.seconds <= 12 && SuiteResults::of(&ran.ended.results).calls.is_none(),
        "{} {}",
        ran.seconds,
        ran.stages
    );
}

#[test]
fn an_accepted_failure_does_not_end_the_search() {
    let ran = Setup { fails: |_| true, accepted: Some("failing_test it"), ..VIOLATING }.run();
    ran.assert(CampaignVerdict::Safety, "FAILS: 1 violation with a broken call");
}

#[test]
fn a_test_that_passes_with_a_slower_service_has_a_race() {
    let ran = Setup { fails: |plan| plan.timeline.iter().all(|it| it.id != "slow-worker"), ..PASSING }.run();
    ran.assert(CampaignVerdict::Safety, "FAILS: 1 race, in 4 of 4 seeds; it passes if worker is a little slower");
}
