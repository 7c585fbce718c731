//! Theoretical curves, drawn next to the measured ones.
//!
//! Each is a function of a concrete scenario, so it has a value at every point of a grid and in between. If a formula
//! does not apply to a scenario, it has no value there.

mod commitment;
mod losses;
mod queues;

use serde_json::Value;

use seedstorm_base::distribution::Distribution;
use seedstorm_base::ids::NodeSet;
use seedstorm_base::rng::{Ratio, Seed};
use seedstorm_base::time::{Span, Time};
use seedstorm_campaign::runner::{Runner, runner_named};
use seedstorm_kernel::scenario::{Document, Nodes, Scenario};
use seedstorm_model::fault::FaultKind;
use seedstorm_model::fault::spec::{CrashSpec, Per, StrikeSpec};
use seedstorm_model::fault::{Fault, Target};

/// A theoretical curve.
#[derive(Clone, Copy, Debug)]
pub struct Theory {
    /// Its name in sweep files.
    pub name: &'static str,
    /// What it predicts, in a phrase.
    pub about: &'static str,
    /// The publication, or the assumptions that it is derived from.
    pub source: &'static str,
    /// Computes the figure.
    value: fn(&TheoryInput) -> Option<f64>,
    /// Computes the horizontal position, for charts that show one figure over another.
    place: fn(&TheoryInput) -> Option<f64>,
}

/// All theories.
pub const THEORIES: &[Theory] = &[
    Theory {
        name: "quorum_availability",
        about: "the probability that a majority is up if nodes fail independently: a tail of the binomial distribution",
        source: "Barlow and Proschan, Statistical Theory of Reliability, 1975",
        value: quorum_availability,
        place: node_availability,
    },
    Theory {
        name: "raft_election",
        about: "the mean time until the first leader is elected, with split votes",
        source: "Ongaro, Consensus: Bridging Theory and Practice, 2014, chapter 9",
        value: raft_election,
        place: |_| None,
    },
    Theory {
        name: "nfd_s_mistakes",
        about: "how often pushed heartbeats with freshness points (NFD-S) make a mistake, 1/E(T_MR)",
        source: "Chen, Toueg and Aguilera, On the Quality of Service of Failure Detectors, 2002, theorem 5",
        value: nfd_s_mistakes,
        place: nfd_s_detection,
    },
    Theory {
        name: "nfd_s_detection",
        about: "the median time to detect a crash: the shift plus half an interval, less if nodes return sooner",
        source: "crashes at random times between two heartbeats",
        value: nfd_s_median_detection,
        place: |_| None,
    },
    Theory {
        name: "two_phase_committed",
        about: "the probability that none of a transaction's four messages per participant is lost",
        source: "independent losses, no retries, and no conflicts between transactions",
        value: commitment::committed,
        place: |_| None,
    },
    Theory {
        name: "two_phase_without_retries",
        about: "the probability that the only attempt of an operation loses no message",
        source: "two-phase commit needs four messages per participant",
        value: commitment::without_retries,
        place: |_| None,
    },
    Theory {
        name: "two_phase_blocked",
        about: "the probability that a transaction's coordinator crashes while participants are uncertain",
        source: "an exponential time to the crash, and an in-doubt window of two messages and two synchronous writes",
        value: two_phase_blocked,
        place: |_| None,
    },
    Theory {
        name: "two_phase_blocked_time",
        about: "the probability that a transaction blocks, times the mean time until participants learn the outcome",
        source: "exponential times between crashes, including while a restarted coordinator waits to be queried",
        value: |input| Some(two_phase_blocked(input)? * two_phase_blocked_for(input)?),
        place: |_| None,
    },
    Theory {
        name: "checkpoint_interval",
        about: "the mean total time of a computation that pauses for coordinated checkpoints",
        source: "Daly, A higher order estimate of the optimum checkpoint interval for restart dumps, 2006, equation 13",
        value: checkpointed_time,
        place: |_| None,
    },
    Theory {
        name: "two_copies_lost",
        about: "the mean time until both copies are lost, if disks fail and are replaced at constant rates",
        source: "a Markov chain, as for mirrored disks: Patterson, Gibson and Katz, A Case for RAID, 1988",
        value: two_copies_lost,
        place: |_| None,
    },
    Theory {
        name: "majority_lost",
        about: "the mean time until a majority of the disks is lost, if they fail and are replaced at constant rates",
        source: "a Markov chain whose states are the numbers of lost disks",
        value: losses::majority_lost,
        place: |_| None,
    },
    Theory {
        name: "unsynced_writes",
        about: "the number of writes since the last sync, per thousand power failures",
        source: "exponential times between failures, and syncs at a fixed interval after each boot",
        value: losses::unsynced_writes,
        place: |_| None,
    },
    Theory {
        name: "ring_spread",
        about: "the standard deviation of the nodes' shares of a hash ring, divided by their mean",
        source: "points that are placed at random, so that the shares have a beta distribution",
        value: ring_spread,
        place: |_| None,
    },
    Theory {
        name: "moved_copies",
        about: "the share of replicas that move to the nodes that join a hash ring",
        source: "Karger and others, Consistent hashing and random trees, 1997",
        value: moved_copies,
        place: |_| None,
    },
    Theory {
        name: "queues",
        about: "the mean response time with Poisson arrivals and exponential service times, for one or two choices",
        source: "Mitzenmacher, The power of two choices in randomized load balancing, 1996",
        value: queues::time_in_system,
        place: |_| None,
    },
    Theory {
        name: "metastable_load",
        about: "whether retries keep a queue longer than the timeout, so that an outage does not end by itself",
        source: "Bronson and others, Metastable failures in distributed systems, 2021: load times attempts against capacity",
        value: queues::stays_down,
        place: |_| None,
    },
];

/// Returns the theory with this name.
#[must_use]
pub fn theory(name: &str) -> Option<&'static Theory> {
    THEORIES.iter().find(|theory| theory.name == name)
}

/// Returns the theory that may predict a figure in the default charts.
pub(crate) fn usual_theory(figure: &str) -> Option<&'static Theory> {
    theory(match figure {
        "availability" => "two_phase_without_retries",
        "committed" => "two_phase_committed",
        "detection_time.p50" => "nfd_s_detection",
        "majority_up" => "quorum_availability",
        "mistakes" => "nfd_s_mistakes",
        _ => return None,
    })
}

impl Theory {
    /// Returns the predicted value for a scenario, and its horizontal position if the chart shows one figure over
    /// another.
    #[must_use]
    pub fn of(&self, runners: &[&dyn Runner], document: &Document) -> (Option<f64>, Option<f64>) {
        let input = document.resolve(Seed(0)).ok().and_then(|scenario| {
            let params = runner_named(runners, &scenario.protocol).ok()?.params(&scenario).ok()?;
            Some(TheoryInput { scenario, params })
        });
        let finite = |value: Option<f64>| value.filter(|value| value.is_finite());
        input.map_or((None, None), |input| (finite((self.value)(&input)), finite((self.place)(&input))))
    }
}

/// A concrete scenario, with all settings of its protocol.
struct TheoryInput {
    scenario: Scenario,
    params: Value,
}

impl TheoryInput {
    /// Returns a duration from the settings of the protocol, in seconds.
    fn time(&self, path: &str) -> Option<f64> {
        let span: Span = self.params.pointer(path)?.as_str()?.parse().ok()?;
        Some(span.as_secs())
    }

    /// Returns a number from the settings of the protocol.
    fn number(&self, path: &str) -> Option<f64> {
        self.params.pointer(path)?.as_f64()
    }

    /// Returns whether no other kinds of faults are configured.
    fn has_only(&self, kinds: &[FaultKind]) -> bool {
        self.scenario.faults.kinds().all(|kind| kinds.contains(&kind))
    }

    /// Returns the number of nodes, if all of them are in one group.
    fn nodes(&self) -> Option<u32> {
        match &self.scenario.nodes {
            Nodes::Count(count) => Some(*count),
            Nodes::Groups(groups) if groups.len() == 1 => groups.values().next().map(|group| group.members),
            Nodes::Groups(_) => None,
        }
    }
}

fn mean(distribution: &Distribution) -> Option<f64> {
    match distribution {
        Distribution::Constant(span) => Some(span.as_secs()),
        Distribution::Uniform(low, high) => Some(f64::midpoint(low.as_secs(), high.as_secs())),
        Distribution::Exponential { min, mean } => Some(min.as_secs() + mean.as_secs()),
        _ => None,
    }
}

/// Returns the probability of a value above `time`, which is in seconds.
fn exceeds(distribution: &Distribution, time: f64) -> Option<f64> {
    match distribution {
        Distribution::Constant(span) => Some(if span.as_secs() > time { 1.0 } else { 0.0 }),
        Distribution::Uniform(low, high) => {
            let (low, high) = (low.as_secs(), high.as_secs());
            Some(((high - time) / (high - low)).clamp(0.0, 1.0))
        }
        Distribution::Exponential { min, mean } => {
            let beyond = time - min.as_secs();
            Some(if beyond <= 0.0 { 1.0 } else { libm::exp(-beyond / mean.as_secs()) })
        }
        _ => None,
    }
}

/// Returns the number of ways to choose `k` of `n`.
fn binomial_coefficient(n: u32, k: u32) -> f64 {
    (0..k).fold(1.0, |ways, i| ways * f64::from(n - i) / f64::from(i + 1))
}

/// Returns the probability of `least` or more hits in `n` trials, each of them a hit with probability `p`.
fn binomial_tail(n: u32, least: u32, p: f64) -> f64 {
    let power = |base: f64, exponent: u32| libm::pow(base, f64::from(exponent));
    (least..=n).map(|k| binomial_coefficient(n, k) * power(p, k) * power(1.0 - p, n - k)).sum()
}

fn node_availability(input: &TheoryInput) -> Option<f64> {
    if !input.has_only(&[FaultKind::Crash]) || input.scenario.faults.budget.availability.is_some() {
        return None;
    }
    let Some(crash) = &input.scenario.faults.crash else {
        return input.scenario.faults.timeline.is_empty().then_some(1.0);
    };
    let (every, down) = (crash.every.as_secs(), mean(&crash.down)?);
    match crash.per {
        Per::Node if crash.who == Target::Any => Some(every / (every + down)),
        Per::Spread if crash.who == Target::Any => Some(1.0 - down / (every * f64::from(input.nodes()?))),
        _ => None,
    }
}

fn quorum_availability(input: &TheoryInput) -> Option<f64> {
    let nodes = input.nodes()?;
    Some(binomial_tail(nodes, nodes / 2 + 1, node_availability(input)?))
}

/// Returns the number of nodes that crash before anything else happens and do not restart.
fn down_from_the_start(scenario: &Scenario) -> u32 {
    let entries = scenario.faults.timeline.iter().filter(|entry| entry.at == Some(Time::ZERO) && entry.lasts.is_none());
    let nodes = entries.filter_map(|entry| match (&entry.kind, &entry.who) {
        (Fault::Crash { .. }, Target::Nodes(nodes)) => Some(nodes.iter()),
        _ => None,
    });
    u32::try_from(nodes.flatten().collect::<NodeSet>().len()).unwrap_or(u32::MAX)
}

/// Computes in units of the range of timeouts. A round takes the shortest timeout and one message. With probability
/// `split` it ends in a split vote, and another round follows. The last round takes one more message.
fn raft_election(input: &TheoryInput) -> Option<f64> {
    let nodes = input.nodes()?;
    let alive = nodes.checked_sub(down_from_the_start(&input.scenario))?;
    let (least, most) = (input.time("/election_timeout/0")?, input.time("/election_timeout/1")?);
    let range = most - least;
    let latency = mean(&input.scenario.network.latency)? / range;
    let scenario = &input.scenario;
    let is_plain = input.params.get("pre_vote") == Some(&Value::Bool(false))
        && scenario.network.loss == Ratio::NEVER
        && scenario.disk.sync.is_zero()
        // Nodes that are down from the start are explicit entries of the timeline, not configured faults.
        && input.has_only(&[]);
    let too_many = (alive + 1).checked_sub(nodes / 2)?;
    if !is_plain || !(0.0..1.0).contains(&latency) || too_many == 0 {
        return None;
    }
    let split = binomial_tail(alive, too_many - 1, latency);
    let round = least / range + 1.0 / f64::from(alive + 1) + latency;
    Some((round / (1.0 - split) + latency) * range)
}

struct Nfd {
    every: f64,
    shift: f64,
    loss: f64,
    latency: Distribution,
}

impl Nfd {
    fn of(input: &TheoryInput) -> Option<Self> {
        let latency = input.scenario.network.latency;
        let margin = input.time("/detector/passive/shift")?;
        // Without synchronised clocks a heartbeat is expected at its mean arrival time, and the margin is added to
        // that.
        let is_estimated =
            input.params.pointer("/detector/passive/clocks").is_some_and(|clocks| clocks != "synchronised");
        let shift = if is_estimated { margin + mean(&latency)? } else { margin };
        let loss = input.scenario.network.loss.as_fraction();
        let every = input.time("/detector/passive/every")?;
        input.has_only(&[FaultKind::Crash]).then_some(Self { every, shift, loss, latency })
    }
}

/// The rate of freshness points at which no heartbeat is fresh, although one was fresh at the point before: the product
/// of both probabilities, per period.
fn nfd_s_mistakes(input: &TheoryInput) -> Option<f64> {
    let Nfd { every, shift, loss, latency } = Nfd::of(input)?;
    let late = |time: f64| Some(loss + (1.0 - loss) * exceeds(&latency, time)?);
    let last = (shift / every).ceil() as u32;
    let silent: Option<f64> = (0..=last).map(|j| late(shift - f64::from(j) * every)).product();
    let heard = (1.0 - loss) * (1.0 - exceeds(&latency, shift + every)?);
    Some(heard * silent? / every)
}

/// A crash happens at any time between two heartbeats. The last heartbeat stays fresh for a period plus the shift. If
/// it is lost, the one before it expires a period earlier.
fn nfd_s_detection(input: &TheoryInput) -> Option<f64> {
    let Nfd { every, shift, loss, .. } = Nfd::of(input)?;
    Some((shift + every / 2.0 - every * loss / (1.0 - loss)).max(0.0))
}

/// Without lost heartbeats, the detection time is uniform from the shift to the shift plus an interval. Only crashes
/// that last for that long are detected, so each time is weighted with their share.
fn nfd_s_median_detection(input: &TheoryInput) -> Option<f64> {
    const STEPS: u32 = 1_000;
    let Nfd { every, shift, loss, .. } = Nfd::of(input)?;
    let crash = input.scenario.faults.crash.as_ref().filter(|it| it.strike == StrikeSpec::Between && loss == 0.0)?;
    let times = (0..STEPS).map(|step| shift + every * (f64::from(step) + 0.5) / f64::from(STEPS));
    let weights: Vec<f64> = times.clone().map(|time| exceeds(&crash.down, time)).collect::<Option<_>>()?;
    let mut rest = weights.iter().sum::<f64>() / 2.0;
    let reaches_median = |&(_, weight): &(f64, f64)| {
        rest -= weight;
        rest < 0.0
    };
    times.zip(weights).find(reaches_median).map(|(time, _)| time)
}

fn coordinator_crashes(input: &TheoryInput) -> Option<&CrashSpec> {
    let crash = input.scenario.faults.crash.as_ref()?;
    let is_it = crash.who == Target::Group("coordinator".to_owned()) && input.scenario.protocol == "two_phase";
    (is_it && input.has_only(&[FaultKind::Crash])).then_some(crash)
}

/// The window from the request to prepare until the commit: two messages, and a forced write at either end.
fn two_phase_blocked(input: &TheoryInput) -> Option<f64> {
    let rate = 1.0 / coordinator_crashes(input)?.every.as_secs();
    let window = 2.0 * (mean(&input.scenario.network.latency)? + mean(&input.scenario.disk.sync)?);
    Some(-libm::expm1(-rate * window))
}

/// The time from the crash until a participant is told the outcome. After a restart, it asks at any time within its
/// interval. If the coordinator crashes before that, with probability `again`, all starts anew. The mean time until the
/// first of both is `again / rate`, so `T = down + again / rate + again * T`.
fn two_phase_blocked_for(input: &TheoryInput) -> Option<f64> {
    let crash = coordinator_crashes(input)?;
    let rate = 1.0 / crash.every.as_secs();
    let asked = rate * input.time("/retry")?;
    let again = 1.0 + libm::expm1(-asked) / asked;
    Some((mean(&crash.down)? + again / rate) / (1.0 - again) + mean(&input.scenario.network.latency)?)
}

/// With exponential times between failures, the mean total time is `M e^(R/M) (e^((t + d)/M) - 1) work/t`, where `M` is
/// the mean time between failures of all machines together, `R` a recovery, `t` the time between two checkpoints, and
/// `d` the time that one takes: its records are synced one after another, among them one for the state, one for each
/// marker, and two that make it count. After a restart, two records name the recovery.
fn checkpointed_time(input: &TheoryInput) -> Option<f64> {
    let crash =
        input.scenario.faults.crash.as_ref().filter(|crash| crash.per == Per::Node && crash.who == Target::Any)?;
    let is_covered = input.scenario.protocol == "checkpoint"
        && input.params.get("method").is_some_and(|method| method == "coordinated")
        && input.has_only(&[FaultKind::Crash]);
    let nodes = f64::from(input.nodes()?);
    let (every, sync) = (crash.every.as_secs() / nodes, mean(&input.scenario.disk.sync)?);
    let number = |path: &str| input.params.get(path)?.as_f64();
    let work = number("steps")? * input.time("/step")?;
    let interval = input.time("/interval")?;
    let saving = sync * (number("cells")? + nodes + 2.0);
    let restart = mean(&crash.down)? + 2.0 * sync;
    let segment = libm::expm1((interval + saving) / every);
    is_covered.then(|| every * libm::exp(restart / every) * segment * work / interval)
}

/// Each copy fails at the rate `l`. While one is missing, it is replaced at the rate `m`, or the other one fails as
/// well: `(3l + m) / 2l^2`. A replacement takes from the failure until the monitors know the new copy: the machine
/// restarts, the primary reaches it with its next heartbeat, and the monitors store the new view.
fn two_copies_lost(input: &TheoryInput) -> Option<f64> {
    let wipe = input.scenario.faults.wipe.as_ref()?;
    let Nodes::Groups(groups) = &input.scenario.nodes else { return None };
    let is_covered = input.scenario.protocol == "primary_backup"
        && groups.get("server").is_some_and(|group| group.members == 2)
        && (wipe.per, &wipe.who) == (Per::Node, &Target::Group("server".to_owned()))
        && input.has_only(&[FaultKind::Wipe]);
    let lost = 1.0 / wipe.every.as_secs();
    let replaced = 1.0 / (mean(&wipe.down)? + input.time("/heartbeat")?);
    is_covered.then(|| (3.0 * lost + replaced) / (2.0 * lost * lost))
}

/// The members of a ring: their number, and that of spare ones.
fn ring_members(input: &TheoryInput) -> Option<(f64, f64)> {
    let Nodes::Groups(groups) = &input.scenario.nodes else { return None };
    let members = groups.get("member").filter(|_| input.params.get("placement").is_some_and(|kind| kind == "ring"))?;
    Some((members.members.into(), members.spare.into()))
}

/// `n` nodes with `v` points each divide the ring into `nv` parts: `sqrt((n - 1) / (nv + 1))`.
fn ring_spread(input: &TheoryInput) -> Option<f64> {
    let ((nodes, _), points) = (ring_members(input)?, input.params.get("points")?.as_f64()?);
    Some(libm::sqrt((nodes - 1.0) / nodes.mul_add(points, 1.0)))
}

/// `k` nodes that join `n` others have `k / (n + k)` of everything.
fn moved_copies(input: &TheoryInput) -> Option<f64> {
    let (nodes, joining) = ring_members(input)?;
    (joining > 0.0).then(|| joining / (nodes + joining))
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedstorm_built_in::BUILT_IN;

    fn computed(name: &str, scenario: &str) -> (Option<f64>, Option<f64>) {
        theory(name).unwrap().of(BUILT_IN, &Document::parse(scenario).unwrap())
    }

    fn near(found: Option<f64>, expected: f64, within: f64) {
        let found = found.unwrap();
        assert!((found / expected - 1.0).abs() < within, "{found} is not {expected}");
    }

    #[test]
    fn quorum_availability_matches_known_values() {
        let table = [
            (1, 9, 0.9),
            (3, 9, 0.972),
            (4, 9, 0.9477),
            (5, 9, 0.99144),
            (7, 9, 0.997_272),
            (9, 9, 0.999_109),
            (3, 99, 0.999_702),
            (5, 99, 0.999_990_15),
        ];
        for (nodes, up, expected) in table {
            let scenario = format!(
                r#"{{ "seedstorm": 1, "protocol": "raft", "nodes": {nodes}, "run_for": "1h",
                      "faults": {{ "crash": {{ "every": "{up}s", "per": "node", "down": {{ "exponential": {{ "mean": "1s" }} }} }} }} }}"#
            );
            near(computed("quorum_availability", &scenario).0, expected, 1e-7);
            near(computed("quorum_availability", &scenario).1, f64::from(up) / f64::from(up + 1), 1e-12);
        }
    }

    #[test]
    fn election_times_match_the_thesis() {
        for (down, expected) in [("[]", 0.425), ("[4]", 0.460), ("[3, 4]", 0.630)] {
            let crash = r#"{ "id": "down", "at": "0s", "kind": { "crash": {} }, "who": WHO }"#.replace("WHO", down);
            let timeline = if down == "[]" { String::new() } else { crash };
            let scenario = format!(
                r#"{{ "seedstorm": 1, "protocol": "raft", "nodes": 5, "run_for": "1h",
                      "params": {{ "election_timeout": ["300ms", "600ms"], "pre_vote": false }}, "disk": {{ "sync": "0s" }},
                      "network": {{ "latency": ["30ms", "40ms"] }}, "faults": {{ "timeline": [{timeline}] }} }}"#
            );
            near(computed("raft_election", &scenario).0, expected, 0.005);
        }
    }

    #[test]
    fn nfd_s_mistake_rates_match_known_values() {
        for (shift, expected) in
            [("50us", 11.07), ("100us", 60.59), ("500us", 101.01), ("1050us", 1106.8), ("2ms", 10_101.0)]
        {
            let scenario = format!(
                r#"{{ "seedstorm": 1, "protocol": "heartbeat", "nodes": 2, "run_for": "1s",
                      "params": {{ "detector": {{ "passive": {{ "every": "1ms", "shift": "{shift}" }} }} }},
                      "network": {{ "latency": {{ "exponential": {{ "mean": "20us" }} }}, "loss": "1%" }} }}"#
            );
            near(computed("nfd_s_mistakes", &scenario).0.map(|rate| 1000.0 / rate), expected, 0.001);
        }
    }

    #[test]
    fn checkpointed_times_match_the_formula_with_its_inputs() {
        for (interval, expected) in [("5s", 265.4), ("9340ms", 256.0), ("20s", 271.6)] {
            let scenario = format!(
                r#"{{ "seedstorm": 1, "protocol": "checkpoint", "nodes": 4, "run_for": "1h", "disk": {{ "sync": "10ms" }},
                      "params": {{ "interval": "{interval}", "steps": 4000, "step": "50ms", "cells": 94 }},
                      "faults": {{ "crash": {{ "every": "200s", "per": "node", "down": "1980ms" }} }} }}"#
            );
            near(computed("checkpoint_interval", &scenario).0, expected, 0.001);
        }
    }

    /// 2 s of repair, heartbeats included, and 100 s between two failures: (0.03 + 0.5) / 0.0002.
    #[test]
    fn two_copies_are_lost_after_the_time_of_the_markov_chain() {
        let scenario = r#"{ "seedstorm": 1, "protocol": "primary_backup", "nodes": { "monitor": 1, "server": 2 }, "run_for": "1h",
              "faults": { "wipe": { "every": "100s", "per": "node", "who": { "group": "server" }, "down": "1950ms" } } }"#;
        near(computed("two_copies_lost", scenario).0, 2_650.0, 1e-9);
    }

    #[test]
    fn queues_match_known_values() {
        let table = [(50, 1.2657, 2.0), (70, 1.6145, 10.0 / 3.0), (80, 1.9474, 5.0), (90, 2.6141, 10.0)];
        for (load, two, one) in table {
            for (balance, expected) in [("two_choices", two), ("random", one)] {
                let scenario = format!(
                    r#"{{ "seedstorm": 1, "protocol": "service", "nodes": {{ "front": 1, "back": 100 }}, "run_for": "1s",
                          "params": {{ "rate": {load}, "front": {{ "balance": "{balance}" }},
                                      "back": {{ "work": {{ "exponential": {{ "mean": "1s" }} }}, "workers": 1 }} }},
                          "network": {{ "latency": "0s" }} }}"#
                );
                near(computed("queues", &scenario).0, expected, 0.001);
            }
        }
    }

    #[test]
    fn a_theory_has_no_value_for_a_scenario_that_it_does_not_cover() {
        let other = r#"{ "seedstorm": 1, "protocol": "raft", "nodes": 5, "faults": { "partitions": 5 } }"#;
        for theory in THEORIES {
            assert_eq!(theory.of(BUILT_IN, &Document::parse(other).unwrap()).0, None, "{}", theory.name);
        }
    }
}
