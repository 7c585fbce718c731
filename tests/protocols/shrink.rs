//! Shrinking turns a failing run into a small scenario that violates the same property in the same way, needs each of
//! its remaining parts, and is an ordinary scenario file.

mod tolerance;

use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

use seedstorm::campaign::{Job, SeedVerdict};
use seedstorm::protocol::Protocol;
use seedstorm::rng::{Seed, Seeds};
use seedstorm::runner::{BUILT_IN, ProtocolRunner, RunOptions};
use seedstorm::scenario::{Document, FORMAT, Reproducer, Scenario};
use seedstorm::shrink::{Element, NoListener, ShrinkBudget, ShrinkError, ShrinkListener, ShrunkScenario, shrink, text};
use seedstorm::sim::Failure;

use crate::scale::sample;

static NEVER_STOPPED: AtomicBool = AtomicBool::new(false);

/// Returns a job with this bug injected.
fn job(scenario: &str, bug: &str) -> Job<'static> {
    let mut document = Document::parse(scenario).unwrap_or_else(|error| panic!("{error}"));
    document.inject_bug(bug);
    Job::new(BUILT_IN, document).unwrap_or_else(|error| panic!("{error}"))
}

/// Returns the reproducer of a failing seed, or `None` if the seed passes.
fn reproducer(job: &Job<'_>, seed: Seed) -> Option<Reproducer> {
    let run = job.run(seed, &NEVER_STOPPED).unwrap()?;
    let SeedVerdict::Failed(failure) = run.verdict else { return None };
    let (scenario, plan) = job.prepare(seed).unwrap();
    let outcome = job.runner.run(&scenario, plan, RunOptions::default()).unwrap().outcome;
    Some(Reproducer {
        seedstorm: FORMAT,
        version: env!("CARGO_PKG_VERSION").to_owned(),
        revision: None,
        seed: Some(seed),
        scenario,
        plan: outcome.plan,
        verdict: Some(failure),
        digest: Some(outcome.digest),
        events: Some(outcome.events),
        environment: None,
    })
}

/// Shrinks the first failure of a scenario.
pub(crate) fn first_failure_shrunk<P: Protocol>(scenario: &str) -> ShrunkScenario {
    let job = Job::new(&[ProtocolRunner::<P>::NEW], Document::parse(scenario).unwrap()).unwrap();
    let failed = (0..50).find_map(|seed| reproducer(&job, Seed(seed))).expect("a seed fails");
    shrink(job.runner, &failed, ShrinkBudget { tries: 10, ..ShrinkBudget::default() }, &NEVER_STOPPED, &NoListener)
        .unwrap()
}

fn outcome_of(job: &Job<'_>, scenario: &Scenario) -> seedstorm::sim::Outcome {
    let plan = job.runner.plan(scenario, scenario.faults.seeds.over(Seeds::derive(Seed(0)))).unwrap();
    job.runner.run(scenario, plan, RunOptions::default()).unwrap().outcome
}

/// Returns whether this scenario fails in the same way as the shrunk one, and the correct code passes it.
fn reproduces(job: &Job<'_>, shrunk: &ShrunkScenario, scenario: &Scenario) -> bool {
    let signature = |failure: &Failure| (failure.property.clone(), failure.evidence.kind.clone());
    let failed = outcome_of(job, scenario).failure().as_ref().map(signature);
    let correct = Scenario { bug: None, ..scenario.clone() };
    failed == Some(signature(&shrunk.failure)) && outcome_of(job, &correct).violation.is_none()
}

/// Bugs, each with a scenario, a failing seed, and the maximum numbers of faults, fixed messages and nodes that remain.
const CASES: [(&str, &str, u64, [usize; 3]); 6] = [
    ("acceptor-amnesia", include_str!("../../scenarios/paxos/default.json"), 0, [1, 0, 3]),
    ("promise-amnesia", include_str!("../../scenarios/multi_paxos/default.json"), 0, [1, 0, 3]),
    ("length-only-check", include_str!("../../scenarios/raft/default.json"), 95, [4, 4, 4]),
    ("duplicate-votes", include_str!("../../scenarios/raft/default.json"), 9, [0, 2, 5]),
    ("unlogged-commit", include_str!("../../scenarios/two_phase/default.json"), 17, [3, 4, 4]),
    ("own-pause", include_str!("../../scenarios/heartbeat/pauses.json"), 1, [1, 0, 2]),
];

/// A small budget for tests. It has no deadline, so that results are the same on every machine.
const SMALL_BUDGET: ShrinkBudget = ShrinkBudget { deadline: None, runs: u64::MAX, events: 1_500_000, tries: 20 };

fn shrink_quickly(job: &Job<'_>, reproducer: &Reproducer) -> ShrunkScenario {
    let shrunk = shrink(job.runner, reproducer, SMALL_BUDGET, &NEVER_STOPPED, &NoListener);
    shrunk.unwrap_or_else(|why| panic!("{:?}: {why:?}", reproducer.seed))
}

/// Returns the job, the reproducer and the shrunk scenario of a case. Each case is shrunk only once for all tests.
fn shrunk_case(index: usize) -> (Job<'static>, &'static Reproducer, &'static ShrunkScenario) {
    static SHRUNK: [OnceLock<(Reproducer, ShrunkScenario)>; CASES.len()] = [const { OnceLock::new() }; CASES.len()];
    let (bug, scenario, seed, _) = CASES[index];
    let job = job(scenario, bug);
    let (reproducer, shrunk) = SHRUNK[index].get_or_init(|| {
        let reproducer = reproducer(&job, Seed(seed)).unwrap_or_else(|| panic!("seed {seed} passes with {bug}"));
        let shrunk = shrink_quickly(&job, &reproducer);
        (reproducer, shrunk)
    });
    (job, reproducer, shrunk)
}

#[test]
fn a_shrunk_scenario_is_small_and_fails_in_the_same_way() {
    for (index, (bug, _, _, most)) in CASES.into_iter().enumerate() {
        let (job, reproducer, shrunk) = shrunk_case(index);
        let failure = reproducer.verdict.as_ref().unwrap();
        let (was, is) = (&failure.evidence, &shrunk.failure.evidence);
        assert_eq!((&failure.property, &was.kind), (&shrunk.failure.property, &is.kind), "{bug}");
        assert!(reproduces(&job, shrunk, &shrunk.scenario), "{bug}");
        let after = [shrunk.after.faults, shrunk.after.messages, shrunk.after.nodes as usize];
        assert!(after.iter().zip(&most).all(|(after, most)| after <= most), "{bug}: {:?}", shrunk.after);
        assert!(shrunk.after.length < shrunk.before.length, "{bug}: {:?}", shrunk.after.length);
        assert!(shrunk.events <= 2 * SMALL_BUDGET.events, "{bug}: {} events", shrunk.events);
    }
}

/// Checks minimality independently of the shrinker.
#[test]
fn removing_any_remaining_part_makes_the_failure_disappear() {
    for (index, (bug, ..)) in CASES.into_iter().enumerate() {
        let (job, _, shrunk) = shrunk_case(index);
        assert!(shrunk.is_certified, "{bug}");
        let faults = &shrunk.scenario.faults;
        let of = |kind: &str| shrunk.needed.iter().filter(|part| part.what.kind() == kind).count();
        assert_eq!((of("fault"), of("message")), (faults.timeline.len(), faults.messages.len()), "{bug}");
        assert_eq!(of("operation"), shrunk.after.operations as usize, "{bug}");
        for entry in &faults.timeline {
            let mut without = shrunk.scenario.clone();
            without.faults.timeline.retain(|other| other.id != entry.id);
            assert!(!reproduces(&job, shrunk, &without), "{bug} without {}", entry.id);
        }
        for index in 0..faults.messages.len() {
            let mut without = shrunk.scenario.clone();
            without.faults.messages.remove(index);
            assert!(!reproduces(&job, shrunk, &without), "{bug} without message {index}");
        }
        for part in shrunk.needed.iter().filter(|part| part.what.kind() == "operation") {
            let Element::Operation(op) = part.what else { unreachable!() };
            let mut without = shrunk.scenario.clone();
            without.faults.omit.push(op);
            assert!(!reproduces(&job, shrunk, &without), "{bug} without {op}");
        }
    }
}

/// A history is judged when the run has ended, which is later than its violation.
#[test]
fn a_part_is_not_required_because_the_heal_takes_longer_without_it() {
    let scenario = r#"{ "seedstorm": 1, "protocol": "ring", "nodes": { "monitor": 1, "member": 3 },
        "params": { "read": 1, "write": 1 }, "checks": ["no_stale_reads"], "run_for": "1150ms",
        "workload": { "clients": 4, "ops": 200, "every": "40ms", "keys": 1 }, "network": { "latency": ["1ms", "30ms"] },
        "faults": { "timeline": [{ "id": "late", "at": "1140ms", "lasts": "1ms", "who": 1, "kind": { "pause": {} } }] } }"#;
    let job = Job::new(BUILT_IN, Document::parse(scenario).unwrap()).unwrap();
    let failed = reproducer(&job, Seed(0)).unwrap();
    let mut required = 0;
    for runs in [30, 2_000] {
        let shrunk =
            shrink(job.runner, &failed, ShrinkBudget { runs, ..SMALL_BUDGET }, &NEVER_STOPPED, &NoListener).unwrap();
        for part in &shrunk.needed {
            let Element::Operation(op) = part.what else { continue };
            let mut without = shrunk.scenario.clone();
            without.faults.omit.push(op);
            assert_eq!(outcome_of(&job, &without).failure(), None, "without {op}, after {runs} runs");
            required += 1;
        }
    }
    assert!(required >= 2, "a stale read needs a write and a read");
}

/// This budget ends while the last pass removes one operation after another.
#[test]
fn a_search_that_runs_out_of_budget_leaves_no_longer_scenario() {
    for (bug, scenario, seed, _) in [CASES[1], CASES[2]] {
        let job = job(scenario, bug);
        let failed = reproducer(&job, Seed(seed)).unwrap();
        let budget = ShrinkBudget { runs: 80, ..ShrinkBudget::default() };
        let shrunk = shrink(job.runner, &failed, budget, &NEVER_STOPPED, &NoListener).unwrap();
        assert!(shrunk.after.length <= shrunk.before.length, "{bug}: {}", shrunk.after.length);
    }
}

/// Shrunk scenarios that are shipped as examples.
const EXAMPLES: [&str; 3] = [
    include_str!("../../examples/shrunk/raft-commit-old-term.json"),
    include_str!("../../examples/shrunk/raft-length-only-check.json"),
    include_str!("../../examples/shrunk/two_phase-unlogged-commit.json"),
];

#[test]
fn examples_fail_as_described_and_pass_without_the_bug_or_any_one_fault() {
    for example in EXAMPLES {
        let document = Document::parse(example).unwrap();
        let run = |value: serde_json::Value| {
            let document = Document::parse(&value.to_string()).unwrap();
            Job::new(BUILT_IN, document).unwrap().run(Seed(0), &NEVER_STOPPED).unwrap().unwrap().verdict
        };
        let value = document.value().clone();
        let about = value["about"].as_str().unwrap().to_owned();
        let SeedVerdict::Failed(failure) = run(value.clone()) else { panic!("it passes: {about}") };
        assert!(about.starts_with(&format!("{} (safety) is violated", failure.property)), "{about}");
        let mut correct = value.clone();
        correct.as_object_mut().unwrap().remove("bug");
        assert_eq!(run(correct), SeedVerdict::Holds, "{about}");
        let faults = value["faults"]["timeline"].as_array().unwrap().len();
        assert!((1..=5).contains(&faults), "{about}");
        for n in 0..faults {
            let mut fewer = value.clone();
            fewer["faults"]["timeline"].as_array_mut().unwrap().remove(n);
            assert_eq!(run(fewer), SeedVerdict::Holds, "without fault {n}: {about}");
        }
    }
}

#[test]
fn with_a_budget_of_events_a_reproducer_always_shrinks_to_the_same_scenario() {
    let (job, reproducer, first) = shrunk_case(2);
    let second = shrink_quickly(&job, reproducer);
    assert_eq!(text(&first.scenario), text(&second.scenario));
    assert_eq!((first.runs, first.events, &first.why), (second.runs, second.events, &second.why));
}

#[test]
fn a_shrunk_scenario_file_runs_alike_under_every_seed() {
    for (index, (bug, ..)) in CASES.into_iter().enumerate() {
        let (_, _, shrunk) = shrunk_case(index);
        let document = Document::parse(&text(&shrunk.scenario)).unwrap_or_else(|error| panic!("{bug}: {error}"));
        let written = Job::new(BUILT_IN, document).unwrap_or_else(|error| panic!("{bug}: {error}"));
        for seed in [0, 1, 99] {
            let run = written.run(Seed(seed), &NEVER_STOPPED).unwrap().unwrap();
            assert_eq!(run.digest, shrunk.digest, "{bug}, seed {seed}");
            assert_eq!(run.verdict, SeedVerdict::Failed(shrunk.failure.clone()), "{bug}");
        }
    }
}

#[test]
fn the_point_of_no_return_is_not_later_than_the_violation() {
    // A duplicated vote is counted twice, so the failure is open until that vote is sent.
    let (_, _, shrunk) = shrunk_case(3);
    let point_of_no_return = shrunk.doomed_from.unwrap();
    assert!(point_of_no_return <= shrunk.failure.at, "{point_of_no_return} {}", shrunk.failure.at);
    assert!(shrunk.why.contains("needed"), "{}", shrunk.why);
}

#[test]
fn a_passing_run_cannot_be_shrunk() {
    let (bug, scenario, seed, _) = CASES[0];
    let job = job(scenario, bug);
    let failing = reproducer(&job, Seed(seed)).unwrap();
    let error = |reproducer: &Reproducer| {
        shrink(job.runner, reproducer, SMALL_BUDGET, &NEVER_STOPPED, &NoListener).unwrap_err()
    };
    let without_verdict = Reproducer { verdict: None, ..failing.clone() };
    assert_eq!(error(&without_verdict), ShrinkError::NoFailure);
    let without_bug = Reproducer { scenario: Scenario { bug: None, ..failing.scenario.clone() }, ..failing };
    assert_eq!(error(&without_bug), ShrinkError::NotReproduced(None));
}

#[test]
fn interrupted_shrinking_returns_the_best_scenario_so_far() {
    struct StopAfter30Runs(AtomicBool);
    impl ShrinkListener for StopAfter30Runs {
        fn run_finished(&self, runs: u64) {
            self.0.store(runs > 30, Ordering::Relaxed);
        }
    }
    let (bug, scenario, seed, _) = CASES[2];
    let job = job(scenario, bug);
    let reproducer = reproducer(&job, Seed(seed)).unwrap();
    let listener = StopAfter30Runs(AtomicBool::new(false));
    let shrunk = shrink(job.runner, &reproducer, SMALL_BUDGET, &listener.0, &listener).unwrap();
    assert!(shrunk.interrupted && !shrunk.is_certified);
    assert!(reproduces(&job, &shrunk, &shrunk.scenario));
    let document = Document::parse(&text(&shrunk.scenario)).unwrap();
    let again = Job::new(BUILT_IN, document).unwrap().run(Seed(0), &NEVER_STOPPED).unwrap().unwrap();
    assert_eq!(again.digest, shrunk.digest);
    assert!(shrunk.runs < 40, "{} runs", shrunk.runs);
}

/// Scenarios, each with bugs that it finds.
const PROFILES: [(&str, &[&str]); 14] = [
    (
        include_str!("../../scenarios/paxos/default.json"),
        &["acceptor-amnesia", "ignore-accepted", "broken-promise", "half-quorum", "ballot-reuse"],
    ),
    (
        include_str!("../../scenarios/multi_paxos/default.json"),
        &[
            "ack-before-sync",
            "promise-amnesia",
            "ballot-reuse",
            "ignore-accepted",
            "first-accepted",
            "broken-promise",
            "ack-over-gap",
            "watermark-any-ballot",
            "slot-reuse",
        ],
    ),
    (
        include_str!("../../scenarios/raft/default.json"),
        &[
            "vote-amnesia",
            "commit-old-term",
            "no-log-check",
            "length-only-check",
            "duplicate-votes",
            "truncate-always",
            "commit-clamp",
            "small-quorum",
            "ack-before-sync",
        ],
    ),
    (include_str!("../../scenarios/raft/lease-reads.json"), &["local-read", "lease-from-answer", "forgotten-promise"]),
    (include_str!("../../scenarios/raft/membership.json"), &["hasty-change", "learners-count", "members-forgotten"]),
    (include_str!("../../scenarios/raft/snapshots.json"), &["sessions-forgotten", "stale-snapshot"]),
    (include_str!("../../scenarios/heartbeat/default.json"), &["never-again", "unheard-is-well"]),
    (include_str!("../../scenarios/heartbeat/pauses.json"), &["own-pause"]),
    (include_str!("../../scenarios/heartbeat/late.json"), &["stale-beat"]),
    (include_str!("../../scenarios/heartbeat/outages.json"), &["outage-learned"]),
    (include_str!("../../scenarios/heartbeat/hybrid-one-way.json"), &["one-channel"]),
    (
        include_str!("../../scenarios/heartbeat/swim-swarm.json"),
        &["no-suspicion", "random-probe", "stale-suspect", "silent-verdict", "endless-gossip", "cleared-by-others"],
    ),
    (
        include_str!("../../scenarios/two_phase/default.json"),
        &[
            "yes-before-force",
            "unlogged-commit",
            "abort-while-prepared",
            "forget-early",
            "locks-lost",
            "hasty-presumption",
            "repeated-request",
        ],
    ),
    (
        include_str!("../../scenarios/three_phase/default.json"),
        &["decide-alone", "recovered-takes-part", "commit-before-acks"],
    ),
];

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn the_first_failure_of_each_bug_shrinks_to_a_few_faults_that_correct_code_survives() {
    let bugs = PROFILES.into_iter().flat_map(|(scenario, bugs)| bugs.iter().map(move |&bug| (scenario, bug)));
    let (mut count, mut large, mut unfinished) = (0, Vec::new(), Vec::new());
    for (scenario, bug) in sample(bugs) {
        let job = job(scenario, bug);
        let failed = (0..4_000).find_map(|seed| reproducer(&job, Seed(seed)));
        let failed = failed.unwrap_or_else(|| panic!("no seed fails with {bug}"));
        let shrunk = shrink_quickly(&job, &failed);
        assert!(reproduces(&job, &shrunk, &shrunk.scenario), "{bug}");
        tolerance::assert_no_harsher(&shrunk.scenario, &failed);
        count += 1;
        large.extend((shrunk.after.faults > 6).then_some(bug));
        unfinished.extend((!shrunk.is_certified).then_some(bug));
    }
    // The small budget is not enough for rare bugs, or for runs with thousands of operations.
    assert!(5 * large.len() <= count, "of {count} bugs, these keep more than six faults: {large:?}");
    assert!(3 * unfinished.len() <= count, "of {count} bugs, these are not 1-minimal: {unfinished:?}");
}
