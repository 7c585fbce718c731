//! Compares SWIM with its own theory: the time until a crash is first detected, and the effect of suspicion. Also
//! checks that a thousand members find each other again after a partition.

use seedstorm::process::NodeId;
use seedstorm::protocol::heartbeat::Heartbeat;
use seedstorm::rng::Seed;
use seedstorm::runner::{self, ProtocolRunner, RunOptions};
use seedstorm::scenario::Document;
use seedstorm::sim::{Liveness, Outcome};
use seedstorm::time::{Span, Time};

const PERIOD: Span = Span::ms(100);

/// How members choose the next member to probe, and when the crash happens.
#[derive(Clone, Copy, PartialEq)]
enum Probing {
    /// Members probe at random.
    Random,
    /// Members probe round-robin; the crash happens between two rounds.
    InTurns,
    /// Members probe round-robin; the crash happens between any two periods of a round.
    MidRound,
}

/// Returns the number of periods from a crash until a member probes the crashed one, counted from the first whole
/// period after the crash. No messages are lost, so this probe is the first to fail.
///
/// All members begin their periods at the same instant. A round takes m periods, and the first round begins with the
/// first period. The crash happens in the middle of a period, when the probes of that period have been answered.
fn first_detection(members: u64, probing: Probing, seed: u64) -> u64 {
    let others = members - 1;
    let rounds = if members > 10 { 0 } else { seed % 3 };
    let before = rounds * others + if probing == Probing::MidRound { seed / 3 % others } else { 0 };
    let victim = seed % members;
    let scenario = format!(
        r#"{{ "seedstorm": 1, "protocol": "heartbeat", "nodes": {members},
             "params": {{ "detector": {{ "swim": {{ "period": "100ms", "timeout": "30ms", "stagger": false,
                          "probing": "{}" }} }} }},
             "network": {{ "latency": "1ms" }},
             "faults": {{ "timeline": [ {{ "id": "crash", "at": "{}ms", "who": {victim}, "kind": {{ "retire": {{}} }} }} ] }},
             "run_for": "1000s", "settle": "0ms" }}"#,
        if probing == Probing::Random { "random" } else { "round_robin" },
        before * 100 + 50,
    );
    let mut sim = crate::sim::<Heartbeat>(&scenario, seed);
    let victim = NodeId(u32::try_from(victim).unwrap());
    for period in 1.. {
        sim.run_until(Time::ZERO + PERIOD.times(before + period));
        let mut probes = sim.nodes().up_nodes().filter_map(|node| node.state.swim()?.probe());
        if probes.any(|probe| probe.target == victim) {
            return period;
        }
    }
    unreachable!("every member is probed at some time")
}

/// Returns the sum of a function over all seeds, computed on all cores.
fn sum_over(seeds: u64, value: impl Fn(u64) -> u64 + Sync) -> u64 {
    let threads = std::thread::available_parallelism().map_or(1, |cores| cores.get() as u64);
    std::thread::scope(|scope| {
        let part = |first| (first..seeds).step_by(threads as usize).map(&value).sum::<u64>();
        let parts: Vec<_> = (0..threads).map(|first| scope.spawn(move || part(first))).collect();
        parts.into_iter().map(|part| part.join().unwrap()).sum()
    })
}

fn mean(members: u64, probing: Probing, seeds: u64) -> f64 {
    let sum: u64 = sum_over(seeds, |seed| first_detection(members, probing, seed));
    sum as f64 / seeds as f64
}

/// Returns the theoretical mean of [`first_detection`]. After the crash, `m` = n − 1 members are left. Each probes one
/// of its `m` peers per period.
///
/// *At random*: in each period, no member probes the crashed one with probability (1 − 1/m)ᵐ, independently of earlier
/// periods. The first detection takes 1 / (1 − (1 − 1/m)ᵐ) periods on average (section 3.1 of the paper, for finite n).
///
/// *In turns, from the beginning of a round*: each of the `m` members has the crashed one at a uniformly random place
/// from 1 to `m` of its round, independently of the others. No member has probed it in the first `k` periods with
/// probability ((m − k)/m)ᵐ. The mean is the sum over `k` of the probability that detection takes more than `k`
/// periods.
///
/// *In turns, when p periods of the round are over*: with probability p/m, a member has already probed the crashed one
/// in this round and probes it again only in the next round. Otherwise it probes it within the remaining m − p periods.
/// So a member has not probed it within k periods with probability (m − k)/m as long as k ≤ m − p, and with probability
/// p/m · (2m − p − k)/m after that. Given p, members are independent; p is uniformly random from 0 to m − 1.
fn theory(members: u64, probing: Probing) -> f64 {
    let m = (members - 1) as f64;
    let power = |x: f64| (0..members - 1).fold(1.0, |product, _| product * x);
    let places = || (0..members - 1).map(|k| k as f64);
    match probing {
        Probing::Random => 1.0 / (1.0 - power(1.0 - 1.0 / m)),
        Probing::InTurns => places().map(|k| power((m - k) / m)).sum(),
        Probing::MidRound => {
            let left_out = |p: f64, k: f64| if k <= m - p { (m - k) / m } else { p / m * (2.0 * m - p - k) / m };
            let periods = |p: f64| (0..2 * members).map(|k| power(left_out(p, k as f64).max(0.0))).sum::<f64>();
            places().map(periods).sum::<f64>() / m
        }
    }
}

fn compare_with_theory(members: &[u64], seeds: u64, tolerance: f64) {
    for (probing, name) in [
        (Probing::Random, "at random"),
        (Probing::InTurns, "in turns"),
        (Probing::MidRound, "in turns, crash at any time"),
    ] {
        for &n in members {
            let (measured, expected) = (mean(n, probing, seeds), theory(n, probing));
            let error = measured / expected - 1.0;
            println!("{name:<30} n = {n:>3}: {measured:.4} periods, {expected:.4} in theory, {:+.2} %", error * 100.0);
            assert!(error.abs() <= tolerance, "{name}, n = {n}: {measured} instead of {expected}");
        }
    }
}

#[test]
fn theory_gives_the_known_values() {
    let known = [(5, 1.463, 1.3828), (10, 1.530, 1.4824), (30, 1.566, 1.5488), (100, 1.577, 1.5720)];
    for (n, random, in_turns) in known {
        assert!((theory(n, Probing::Random) - random).abs() < 0.0006, "{}", theory(n, Probing::Random));
        assert!((theory(n, Probing::InTurns) - in_turns).abs() < 0.00006, "{}", theory(n, Probing::InTurns));
    }
}

#[test]
fn the_time_to_first_detection_matches_theory() {
    compare_with_theory(&[5, 10], 3_000, 0.04);
}

/// `cargo test-quick --test protocols -- --ignored --nocapture swim::` prints the table.
#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn the_time_to_first_detection_matches_theory_within_two_percent() {
    let members: &[u64] = if crate::wants_whole_tables() { &[5, 10, 30, 100] } else { &[5, 10] };
    compare_with_theory(members, 10_000, 0.02);
}

fn outcome(scenario: &str, seed: u64) -> Outcome {
    let document = Document::parse(scenario).unwrap_or_else(|error| panic!("{error}"));
    let runner = ProtocolRunner::<Heartbeat>::NEW;
    let (scenario, plan) = runner::prepare(runner, &document, Seed(seed)).unwrap();
    runner.run(&scenario, plan, RunOptions::default()).unwrap().outcome
}

/// No member ever crashes, so every declaration of death is false.
const LOSSY: &str = r#"{
    "seedstorm": 1, "protocol": "heartbeat", "nodes": 10, "params": { "detector": { "swim": { "suspicion": true } } },
    "network": { "latency": ["1ms", "20ms"], "loss": "10%" },
    "faults": { "slow": { "every": "3s", "lasts": ["200ms", "1s"], "by": ["20ms", "120ms"] },
                "loss": { "every": "3s", "lasts": ["200ms", "1s"], "odds": "70%" } },
    "run_for": "60s", "settle": "0ms"
}"#;

/// The effect of suspicion (section 4.2 of the paper). The bug "no-suspicion" would end each run at the first false
/// declaration, so this test turns suspicion off in the settings instead.
#[test]
fn without_suspicion_many_more_live_members_are_declared_dead() {
    let with = deaths(LOSSY);
    let without = deaths(&LOSSY.replace("\"suspicion\": true", "\"suspicion\": false"));
    println!("declared dead in 50 runs of ten members for a minute: {with} with suspicion, {without} without");
    assert!(without >= 20 * with.max(1), "{without} without suspicion, {with} with it");
}

/// How many members are declared dead in 50 runs.
fn deaths(scenario: &str) -> u64 {
    let declared = |seed| {
        let facts = outcome(scenario, seed).facts;
        facts.iter().find(|(kind, _)| kind == "declared").map_or(0, |&(_, count)| count)
    };
    sum_over(50, declared)
}

/// No member ever crashes, but each is sometimes paused for as long as a suspicion may last.
const PAUSED: &str = r#"{
    "seedstorm": 1, "protocol": "heartbeat", "nodes": 12,
    "params": { "detector": { "swim": { "suspicion_timeout": "600ms", "lifeguard": null } } },
    "network": { "latency": ["1ms", "10ms"] },
    "faults": { "pause": { "every": "1s", "lasts": ["200ms", "1s"] } },
    "run_for": "60s", "settle": "0ms"
}"#;

/// The claim of Lifeguard's paper: far fewer mistakes while some members are slow.
#[test]
fn with_lifeguard_far_fewer_paused_members_are_declared_dead() {
    let without = deaths(PAUSED);
    let with = deaths(&PAUSED.replace("null", "{}"));
    println!("declared dead in 50 runs of twelve members for a minute: {with} with Lifeguard, {without} without");
    assert!(without >= 5 * with.max(1), "{without} without Lifeguard, {with} with it");
}

/// Accuracy under loss is due to suspicions: without them, the same scenario breaks it.
#[test]
fn without_suspicion_loss_makes_members_mistaken() {
    let scenario =
        include_str!("../../scenarios/heartbeat/swim-loss.json").replace("\"2s\"", "\"2s\", \"suspicion\": false");
    let violation = (0..20).find_map(|seed| outcome(&scenario, seed).violation);
    assert_eq!(violation.map(|violation| violation.property).as_deref(), Some("strong_accuracy"));
}

#[test]
fn a_thousand_members_find_each_other_again_after_a_partition() {
    let scenario = include_str!("../../scenarios/heartbeat/swim-thousand.json");
    let outcome = outcome(scenario, 2);
    let count = |kind: &str| outcome.facts.iter().find(|(name, _)| name == kind).map_or(0, |&(_, count)| count);
    // The members of each half have suspected nearly all of the other half.
    assert!(count("suspected") > 450_000, "{}", count("suspected"));
    assert!(outcome.violation.is_none(), "{:?}", outcome.violation);
    let Liveness::Converged { core, after } = &outcome.liveness else { panic!("{:?}", outcome.liveness) };
    assert!(core.len() > 990 && *after < Span::secs(10), "{} members after {after}", core.len());
}
