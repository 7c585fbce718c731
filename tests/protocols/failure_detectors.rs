//! Measures failure detectors and compares them with theory, with each other and with their message budgets.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::thread;

use seedstorm::fault::{Fault, FaultPlan, Target};
use seedstorm::ids::NodeId;
use seedstorm::property::measure::{Measure, Reading};
use seedstorm::rng::Seed;
use seedstorm::runner::{BUILT_IN, RunOptions, Runner, prepare, runner_for};
use seedstorm::scenario::Document;
use seedstorm::sim::{Ending, Outcome, RecordKind, Tracer};
use seedstorm::time::Span;

const DETECTORS: [&str; 7] = ["active", "passive", "estimated", "hybrid", "phi", "phi-exponential", "swim"];

fn run(document: &Document, seed: u64) -> Outcome {
    let (scenario, plan) = prepared(document, seed);
    let shown =
        runner_of(document).run(&scenario, plan, RunOptions::default()).unwrap_or_else(|error| panic!("{error}"));
    assert!(shown.outcome.violation.is_none(), "{:?}", shown.outcome.violation);
    shown.outcome
}

fn runner_of(document: &Document) -> &'static dyn Runner {
    runner_for(BUILT_IN, document).unwrap_or_else(|error| panic!("{error}"))
}

fn prepared(document: &Document, seed: u64) -> (seedstorm::scenario::Scenario, FaultPlan) {
    prepare(runner_of(document), document, Seed(seed)).unwrap_or_else(|error| panic!("{error}"))
}

fn load_scenario(name: &str) -> Document {
    let root = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("scenarios/heartbeat");
    Document::load(&root.join(format!("{name}.json"))).unwrap_or_else(|error| panic!("{error}"))
}

fn times<'a>(outcome: &'a Outcome, name: &str) -> &'a [Span] {
    let measure = outcome.measures.iter().find(|measure| measure.name == name);
    match measure {
        Some(Measure { reading: Reading::Times(times), .. }) => times,
        _ => &[],
    }
}

fn share(outcome: &Outcome, name: &str) -> Option<(u128, u128)> {
    match outcome.measures.iter().find(|measure| measure.name == name)?.reading {
        Reading::Share { part, whole } | Reading::TimeShare { part, whole } => Some((part, whole)),
        _ => None,
    }
}

#[test]
fn compared_detectors_meet_the_same_faults() {
    for seed in 0..20 {
        let plans = DETECTORS.map(|name| prepared(&load_scenario(&format!("compare-{name}")), seed).1);
        assert!(!plans[0].timeline.is_empty());
        assert!(plans.iter().all(|plan| *plan == plans[0]), "seed {seed}");
    }
}

#[test]
fn detection_is_measured_from_crashes_and_accuracy_until_the_first_crash() {
    for name in DETECTORS {
        let crashes = run(&load_scenario(&format!("compare-{name}")), 1);
        assert!(!times(&crashes, "detection_time").is_empty(), "{name}");
        let entries = crashes.plan.timeline.iter().filter(|entry| matches!(entry.kind, Fault::Crash { .. }));
        let first_crash = entries.filter_map(|entry| entry.at).min().unwrap();
        // A detector with fixed deadlines cannot be wrong before the first one.
        let start_up = match name {
            "active" | "passive" | "hybrid" => 250_000_000,
            "estimated" => 240_000_000,
            _ => 0,
        };
        let (part, whole) = share(&crashes, "query_accuracy").unwrap();
        assert!(part <= whole && whole == 20 * (u128::from(first_crash.0) - start_up), "{name}: {part} of {whole}");
        let without_crashes = run(&load_scenario(&format!("mistakes-{name}")), 1);
        assert!(times(&without_crashes, "detection_time").is_empty(), "{name}");
        let (part, whole) = share(&without_crashes, "query_accuracy").unwrap();
        assert!(part <= whole && whole == 20 * (30_000_000_000 - start_up), "{name}: {part} of {whole}");
    }
}

#[test]
fn the_longest_detection_is_just_within_the_bound() {
    // The bound of the hybrid detector is a third of a second and the timeout: its budget allows three pings a second.
    let bounds = [("active", 350), ("passive", 350), ("hybrid", 584)];
    for (name, bound) in bounds {
        let runs = (0..10).map(|seed| run(&load_scenario(&format!("perfect-{name}")), seed));
        let longest = runs.flat_map(|outcome| times(&outcome, "detection_time").to_vec()).max().unwrap();
        assert!(longest <= Span::ms(bound), "{name}: {longest}");
        assert!(longest >= Span::ms(bound - 50), "{name}: {longest}");
    }
}

/// If the timeout is shorter than a period, it has often expired when a resumed node sends its pings at last. The node
/// must extend the timeout accordingly.
#[test]
fn a_node_that_pings_late_waits_the_whole_timeout_for_answers() {
    let text = r#"{ "seedstorm": 1, "protocol": "heartbeat", "nodes": 4,
                    "params": { "detector": { "active": { "every": "100ms", "timeout": "50ms" } } },
                    "network": { "latency": ["1ms", "20ms"] },
                    "faults": { "pause": { "every": "500ms", "lasts": ["20ms", "150ms"], "strike": "between" } },
                    "checks": ["strong_accuracy"], "run_for": "20s" }"#;
    for seed in 0..20 {
        run(&Document::parse(text).unwrap(), seed);
    }
}

/// Nodes use nearly all of their budget and never exceed it.
#[test]
fn both_channels_together_use_the_budget() {
    for (nodes, topology, budget) in [(5, "\"all\"", 80), (9, "{ \"ring\": 2 }", 40), (9, "\"star\"", 20)] {
        let text = format!(
            r#"{{ "seedstorm": 1, "protocol": "heartbeat", "nodes": {nodes},
                  "params": {{ "detector": {{ "hybrid": {{ "every": "100ms", "budget": {budget} }} }}, "topology": {topology} }},
                  "network": {{ "latency": ["1ms", "20ms"] }}, "run_for": "60s", "settle": "0s" }}"#
        );
        let (sent, busiest) = count_messages(&Document::parse(&text).unwrap(), 1);
        // In a star, only the monitor uses its whole budget: the others send it heartbeats and answer its pings.
        let allowed = if nodes == 9 && budget == 20 { 60 * (20 + 8 * 10) + 60 * 20 } else { 60 * nodes * budget };
        assert!(sent <= allowed, "{topology}: {sent} of {allowed}");
        assert!(sent * 100 >= allowed * 97, "{topology}: {sent} of {allowed}");
        // One more round may begin within the minute than there are periods in it.
        let round = 3 * (nodes - 1);
        assert!(busiest <= 60 * budget + round, "{topology}: {busiest} messages of one node");
    }
}

/// Returns the number of messages that all nodes sent in a run, and the number that the busiest node sent.
fn count_messages(document: &Document, seed: u64) -> (u64, u64) {
    let by_node = Rc::new(RefCell::new(BTreeMap::<String, u64>::new()));
    let counts = Rc::clone(&by_node);
    let tracer: Tracer = Box::new(move |record| {
        if record.what == RecordKind::Send {
            *counts.borrow_mut().entry(record.on.clone()).or_default() += 1;
        }
    });
    let (scenario, plan) = prepared(document, seed);
    let options = RunOptions { tracer: Some(tracer), ..RunOptions::default() };
    runner_of(document).run(&scenario, plan, options).unwrap_or_else(|error| panic!("{error}"));
    let by_node = by_node.borrow();
    (by_node.values().sum(), by_node.values().copied().max().unwrap_or_default())
}

#[test]
fn a_budget_that_the_heartbeats_alone_exceed_is_rejected() {
    let text = r#"{ "seedstorm": 1, "protocol": "heartbeat", "nodes": 5,
                    "params": { "detector": { "hybrid": { "every": "100ms", "budget": 40 } } }, "run_for": "1s" }"#;
    let Err(error) = runner_for(BUILT_IN, &Document::parse(text).unwrap()) else { panic!("it was accepted") };
    let message = error.to_string();
    assert!(message.contains("params.detector.hybrid.budget"), "{message}");
    assert!(message.contains("the heartbeats alone are 40 messages a second"), "{message}");
}

/// The accuracy of NFD-S for one bound on the detection time, on a network that loses 1 % of the messages and delays
/// the others by 0.02 η on average (Chen, Toueg and Aguilera, 2002).
struct Point {
    /// The bound on the detection time, in η.
    detection: f64,
    /// E(T_MR), E(T_M) and P_A, the times in η.
    recurrence: f64,
    duration: f64,
    accuracy: f64,
    /// Minimum number of periods to simulate, summed over all pairs of nodes.
    periods: u64,
}

const TABLE: [Point; 8] = [
    Point { detection: 1.05, recurrence: 11.07, duration: 0.1252, accuracy: 0.988_688, periods: 8_000_000 },
    Point { detection: 1.10, recurrence: 60.59, duration: 0.566, accuracy: 0.990_660, periods: 8_000_000 },
    Point { detection: 1.50, recurrence: 101.01, duration: 0.530, accuracy: 0.994_752, periods: 8_000_000 },
    Point { detection: 2.00, recurrence: 101.01, duration: 0.0301, accuracy: 0.999_702, periods: 8_000_000 },
    Point { detection: 2.05, recurrence: 1106.8, duration: 0.1252, accuracy: 0.999_887, periods: 24_000_000 },
    Point { detection: 2.50, recurrence: 10_101.0, duration: 0.530, accuracy: 0.999_947_5, periods: 64_000_000 },
    Point { detection: 3.00, recurrence: 10_101.0, duration: 0.0301, accuracy: 0.999_997_0, periods: 64_000_000 },
    Point { detection: 3.50, recurrence: 1.0101e6, duration: 0.530, accuracy: 0.999_999_475, periods: 1_300_000_000 },
];

const ETA: u64 = 1_000_000;
const LOSS: f64 = 0.01;
const MEAN_DELAY: f64 = 0.02;

impl Point {
    /// Returns the probability that, `x` after a freshness point, neither its heartbeat nor a later one has arrived.
    fn silence_probability(&self, x: f64) -> f64 {
        let delta = self.detection - 1.0;
        let k = delta.ceil() as i32;
        let late = |past: f64| if past <= 0.0 { 1.0 } else { (-past / MEAN_DELAY).exp() };
        (0..=k).map(|j| LOSS + (1.0 - LOSS) * late(delta + x - f64::from(j))).product()
    }

    /// Returns the theoretical E(T_MR), E(T_M) and 1 - P_A.
    fn theory(&self) -> [f64; 3] {
        let delta = self.detection - 1.0;
        let heard = (1.0 - LOSS) * (1.0 - (-(delta + 1.0) / MEAN_DELAY).exp());
        let begins = heard * self.silence_probability(0.0);
        const STEPS: u32 = 200_000;
        let middle = |n: u32| (f64::from(n) + 0.5) / f64::from(STEPS);
        let integral: f64 = (0..STEPS).map(|n| self.silence_probability(middle(n))).sum::<f64>() / f64::from(STEPS);
        [1.0 / begins, integral / begins, integral]
    }

    /// Simulates many pairs of nodes at once, on two threads. Returns the number of mistakes, their mean duration in η,
    /// 1 - P_A, and the number of periods, summed over all pairs.
    fn simulate(&self, nodes: u64, pair_periods: u64) -> (f64, f64, f64, f64) {
        const RUNS: u64 = 8;
        let pairs = nodes * (nodes - 1);
        // With 500 periods or more, the first one, in which no mistake can happen, has little weight.
        let periods = (pair_periods / pairs / RUNS).max(500);
        let shift = ((self.detection - 1.0) * ETA as f64).round() as u64;
        let text = format!(
            r#"{{ "seedstorm": 1, "protocol": "heartbeat", "nodes": {nodes},
                  "params": {{ "detector": {{ "passive": {{ "every": "{ETA}ns", "shift": "{shift}ns" }} }} }},
                  "network": {{ "latency": {{ "exponential": {{ "mean": "20us" }} }}, "loss": "1%" }},
                  "run_for": "{}ns", "settle": "0s", "budget": {{ "events": 100000000000 }} }}"#,
            periods * ETA
        );
        let run_seed = |seed: u64| {
            let outcome = run(&Document::parse(&text).unwrap(), seed);
            let mistakes = outcome.facts.iter().find(|fact| fact.0 == "suspected").map_or(0, |fact| fact.1);
            let durations = times(&outcome, "mistake_duration");
            let lasted: u64 = durations.iter().map(|span| span.0).sum();
            let (right, whole) = share(&outcome, "query_accuracy").unwrap();
            [mistakes, durations.len() as u64, lasted, u64::try_from(whole - right).unwrap()]
        };
        let half = |parity: u64| {
            let runs = (0..RUNS).filter(|run| run % 2 == parity).map(run_seed);
            runs.fold([0; 4], |sums, run| std::array::from_fn(|n| sums[n] + run[n]))
        };
        let [even, odd] = thread::scope(|scope| {
            [0, 1].map(|parity| scope.spawn(move || half(parity))).map(|half| half.join().unwrap())
        });
        let [mistakes, ended, lasted, wrong] = std::array::from_fn(|n: usize| (even[n] + odd[n]) as f64);
        let pair_periods = (periods * pairs * RUNS) as f64;
        (mistakes, lasted / ended / ETA as f64, wrong / ETA as f64 / pair_periods, pair_periods)
    }
}

fn is_close(measured: f64, expected: f64, tolerance: f64) -> bool {
    (measured / expected - 1.0).abs() <= tolerance
}

#[test]
fn the_formulas_of_nfd_s_reproduce_the_table() {
    for point in &TABLE {
        let [recurrence, duration, wrong] = point.theory();
        assert!(is_close(recurrence, point.recurrence, 0.001), "{}: {recurrence}", point.detection);
        assert!(is_close(duration, point.duration, 0.005), "{}: {duration}", point.detection);
        assert!(is_close(wrong, 1.0 - point.accuracy, 0.02), "{}: {wrong}", point.detection);
    }
}

impl Point {
    /// Asserts that measurements match theory within 5 %, or 10 % at the last point. The tolerance is three standard
    /// errors if these are larger.
    fn assert_matches_theory(&self, nodes: u64, pair_periods: u64) {
        let [recurrence, duration, wrong] = self.theory();
        let (mistakes, lasted, wrongly, periods) = self.simulate(nodes, pair_periods);
        // Mistakes are rare and independent, so their number is nearly Poisson distributed.
        let error = 1.0 / mistakes.sqrt();
        let minimum = if self.detection > 3.2 { 0.10 } else { 0.05 };
        let tolerance = f64::max(minimum, 3.0 * error);
        let measured = periods / mistakes;
        let error_percent = |measured: f64, theory: f64| (measured / theory - 1.0) * 100.0;
        println!(
            "{:.2}   {mistakes:>8} {:>5.2}%  {measured:>10.2} / {recurrence:<10.2} {:+.2}%   \
             {lasted:.4} / {duration:.4} {:+.2}%   {wrongly:.4e} / {wrong:.4e} {:+.2}%",
            self.detection,
            error * 100.0,
            error_percent(measured, recurrence),
            error_percent(lasted, duration),
            error_percent(wrongly, wrong),
        );
        assert!(is_close(measured, recurrence, tolerance), "E(T_MR) at {}", self.detection);
        assert!(is_close(lasted, duration, tolerance), "E(T_M) at {}", self.detection);
        assert!(is_close(wrongly, wrong, tolerance), "1 - P_A at {}", self.detection);
    }
}

#[test]
fn nfd_s_matches_theory_when_mistakes_are_frequent() {
    TABLE[0].assert_matches_theory(8, 400_000);
}

/// `cargo test-quick --test protocols -- --ignored --nocapture failure_detectors::nfd_s` prints the table.
#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn nfd_s_matches_theory_when_mistakes_are_rare() {
    println!("T_D^U  mistakes  s.e.  E(T_MR) measured / theory   E(T_M) measured / theory  1-P_A measured / theory");
    for point in &TABLE {
        if crate::wants_whole_tables() {
            point.assert_matches_theory(64, point.periods);
        } else if point.recurrence < 2_000.0 {
            // These periods have about a thousand mistakes, or more.
            point.assert_matches_theory(8, 1_000_000);
        }
    }
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn every_crash_among_a_million_nodes_is_detected() {
    let outcome = run(&load_scenario("million"), 1);
    assert_eq!(outcome.ending, Ending::Completed);
    assert_eq!(outcome.counters.crashes, 1_000);
    let Target::Nodes(crashed) = &outcome.plan.timeline[0].who else {
        panic!("the plan does not name the crashed nodes")
    };
    assert_eq!(crashed.len(), 1_000);
    let successors = |node: NodeId| (1..=3).map(move |n| NodeId((node.0 + n) % 1_000_000));
    let watchers = crashed.iter().flat_map(successors).filter(|&watcher| !crashed.contains(watcher)).count();
    assert_eq!(times(&outcome, "detection_time").len(), watchers);
}

/// At the threshold Φ, one heartbeat in 10^Φ is later than the watcher waits (Hayashibara et al., 2004, section 3.3).
#[test]
fn phi_is_mistaken_as_often_as_its_threshold_says() {
    let scenario = r#"{
        "seedstorm": 1, "protocol": "heartbeat", "nodes": 3,
        "params": { "detector": { "phi": { "every": "100ms", "threshold_milli": 1000, "longest_interval": "1s" } } },
        "network": { "latency": { "normal": { "mean": "50ms", "deviation": "10ms" } } },
        "run_for": "500s", "settle": "0s"
    }"#;
    let outcome = run(&Document::parse(scenario).unwrap(), 1);
    let suspected = outcome.facts.iter().find(|fact| fact.0 == "suspected").map_or(0, |fact| fact.1);
    let share = suspected as f64 / outcome.counters.delivered as f64;
    assert!((0.09..0.11).contains(&share), "{share}");
}
