//! Every injected bug violates the properties that it names, and the correct code passes under the same seeds.
//!
//! Bugs that break safety are found by the default profile of their protocol, or by a profile made for them, with seeds
//! from 0 on. The seeds listed here are examples: at least one for every property that a bug names. The unit tests next
//! to each invariant check it on nodes and facts made by hand. Bugs that break liveness have small scenarios of their
//! own, most of them with a timeline instead of random faults.

mod checkpoint;
mod claims;
mod commitment;
mod coordination;
mod explanations;
mod heartbeat;
mod marks;
mod multi_paxos;
mod paxos;
mod primary_backup;
mod raft;
mod raft_members;
mod ring;
mod rumor;
mod service;
mod swim;

use seedstorm::campaign::{Check, Tally};
use seedstorm::protocol::BugInfo;
use seedstorm::runner::{BUILT_IN, Runner};
use seedstorm::scenario::Document;

const PROFILES: [Profile; 41] = [
    checkpoint::PROFILE,
    checkpoint::SAVING,
    commitment::TWO_PHASE,
    commitment::LATE,
    commitment::EARLIER_LIVES,
    commitment::THREE_PHASE,
    commitment::RESTARTS,
    coordination::PROFILE,
    coordination::LOCKS,
    coordination::STORE_RESTARTS,
    coordination::CALLERS,
    heartbeat::PROFILE,
    heartbeat::PAUSES,
    heartbeat::LATE,
    heartbeat::OUTAGES,
    heartbeat::ONE_WAY,
    multi_paxos::PROFILE,
    multi_paxos::DAMAGE,
    paxos::PROFILE,
    primary_backup::PROFILE,
    primary_backup::REBUILD,
    primary_backup::STEADY_WRITES,
    raft::PROFILE,
    raft::READS,
    raft::LEASE_BOUND,
    raft::OLD_LEASES,
    raft::DAMAGE,
    raft::WIPED,
    raft_members::CHANGES,
    raft_members::JOINT,
    raft_members::OVERWRITTEN,
    raft_members::SNAPSHOTS,
    raft_members::WRITERS,
    ring::PROFILE,
    ring::CHURN,
    ring::RETURNING,
    rumor::PROFILE,
    service::PROFILE,
    service::BUDGET,
    swim::PROFILE,
    swim::LIFEGUARD,
];

/// A scenario and the bugs of one protocol that it finds.
struct Profile {
    protocol: &'static str,
    /// The default profile of the protocol, or one for bugs that the default cannot find.
    scenario: &'static str,
    /// A bug, a failing seed of the profile, and the property that is violated first.
    seeds: &'static [(&'static str, u64, &'static str)],
    /// Number of seeds, from 0 on, within which each bug violates a property that it names. It is about five times the
    /// average, so the sweep below fails if the profile has become less effective. The comments give the share of
    /// failing seeds, and the first one.
    found_within: &'static [(&'static str, u64)],
    /// Bugs that show only in scenarios made for them, without random faults.
    of_liveness: &'static [&'static str],
}

impl Profile {
    fn runner(&self) -> &'static dyn Runner {
        *BUILT_IN.iter().find(|runner| runner.name() == self.protocol).unwrap()
    }

    /// Returns the bugs that this profile must find.
    fn bugs(&self) -> impl Iterator<Item = &'static BugInfo> {
        let is_here = |bug: &&BugInfo| self.found_within.iter().any(|&(name, _)| name == bug.name);
        self.runner().bugs().iter().filter(is_here)
    }

    fn check(&self, scenario: &str, bug: Option<&str>) -> Check {
        let bug_field = bug.map_or_else(String::new, |bug| format!("\"bug\": {bug:?},"));
        let text = scenario.replacen('{', &format!("{{ {bug_field}"), 1);
        let document = Document::parse(&text).unwrap_or_else(|error| panic!("{error}"));
        Check::new(self.runner(), document).unwrap_or_else(|error| panic!("{error}"))
    }

    /// Asserts that each listed seed fails with its bug and passes without it.
    fn check_failing_seeds(&self) {
        let mut passed = std::collections::BTreeSet::new();
        for &(bug, seed, first) in self.seeds {
            let injected = self.check(self.scenario, Some(bug)).from(seed).tally(1);
            assert_eq!(violated_properties(&injected), [first], "{bug} under seed {seed}");
            if passed.insert(seed) {
                let correct = self.check(self.scenario, None).from(seed).tally(1);
                assert!(correct.findings.is_empty(), "the correct code under seed {seed}: {:?}", correct.findings);
            }
        }
    }

    /// Asserts that every property that a bug names is the first violation under some listed seed.
    fn check_named_properties(&self) {
        for bug in self.bugs() {
            let mut violated: Vec<&str> =
                self.seeds.iter().filter(|(name, ..)| *name == bug.name).map(|(.., first)| *first).collect();
            let mut named = bug.breaks.to_vec();
            violated.sort_unstable();
            violated.dedup();
            named.sort_unstable();
            assert_eq!(violated, named, "{}", bug.name);
        }
    }

    /// Returns whether a seed below `within` violates a property that the bug names. It tries the listed seeds first.
    fn finds_within(&self, bug: &BugInfo, within: u64) -> bool {
        let check = self.check(self.scenario, Some(bug.name));
        let listed = self.seeds.iter().filter(|&&(name, seed, _)| name == bug.name && seed < within);
        listed.map(|&(_, seed, _)| seed).chain(0..within).any(|seed| {
            violated_properties(&check.clone().from(seed).tally(1)).iter().any(|name| bug.breaks.contains(name))
        })
    }

    /// Prints how often each bug is found, and the first failing seeds. `SEEDS` sets the number of seeds (default:
    /// 4), and `ONLY` selects bugs, such as `raft` or `raft/vote-amnesia`. Returns what contradicts this table.
    fn measure_detection(&self) -> Vec<String> {
        let seeds = std::env::var("SEEDS").map_or(4, |seeds| seeds.parse().expect("SEEDS is a number"));
        let only = std::env::var("ONLY").unwrap_or_default();
        let mut problems = Vec::new();
        for bug in self.bugs().filter(|bug| format!("{}/{}", self.protocol, bug.name).contains(&only)) {
            let tally = self.check(self.scenario, Some(bug.name)).tally(seeds);
            let firsts = first_failing_seeds(&tally);
            let endless = tally.by_name().get(ENDLESS).map_or(0, |&(count, _)| count);
            let found = tally.failures() - endless;
            println!("{:<18} {found:>5} of {seeds} seeds, and {endless} out of events: {firsts:?}", bug.name);
            for (property, seed) in firsts.iter().filter(|(property, _)| !bug.breaks.contains(property)) {
                problems.push(format!("{} violates {property} under seed {seed}, but does not name it", bug.name));
            }
            let within = self.found_within.iter().find(|(name, _)| *name == bug.name).map_or(0, |&(_, within)| within);
            if !self.finds_within(bug, within) {
                problems.push(format!("{} was not found within {within} seeds", bug.name));
            }
        }
        if !self.protocol.contains(&only) && !only.contains(self.protocol) {
            return problems;
        }
        let correct = self.check(self.scenario, None).tally(seeds);
        println!("{:<18} {:>5} of {seeds} seeds", "the correct code", correct.failures());
        problems.extend(correct.findings.iter().map(|finding| format!("the correct code: {finding:?}")));
        problems
    }

    /// Asserts that a bug violates this property under one seed of a small scenario, that its story is true, and that
    /// the correct code passes.
    fn assert_violates(&self, scenario: &str, bug: &str, seed: u64, property: &str) {
        let is_named = |known: &BugInfo| known.name == bug && known.breaks.contains(&property);
        assert!(self.runner().bugs().iter().any(is_named), "{bug} does not name {property}");
        assert_eq!(
            violated_properties(&self.check(scenario, Some(bug)).from(seed).tally(1)),
            [property],
            "seed {seed}"
        );
        claims::assert_true(self, scenario, bug, seed);
        let correct = self.check(scenario, None).from(seed).tally(1);
        assert!(correct.findings.is_empty(), "the correct code under seed {seed}: {:?}", correct.findings);
    }

    /// Asserts that a bug violates nothing in this scenario.
    fn assert_harmless(&self, scenario: &str, bug: &str, seeds: u64) {
        assert!(self.check(scenario, Some(bug)).tally(seeds).findings.is_empty(), "{bug}");
    }
}

/// The name of the failure if a run exceeds its budget of events, as bugs that multiply messages can cause. No property
/// is violated then.
const ENDLESS: &str = "endless";

/// Returns the names of the violated properties.
fn violated_properties(tally: &Tally) -> Vec<&str> {
    tally.by_name().into_keys().collect()
}

/// Returns each violated property with the first seed that violated it first, ordered by seed.
fn first_failing_seeds(tally: &Tally) -> Vec<(&str, u64)> {
    let properties = tally.by_name().into_iter().filter(|(name, _)| *name != ENDLESS);
    let mut firsts: Vec<(&str, u64)> = properties.map(|(name, (_, first))| (name, first.0)).collect();
    firsts.sort_by_key(|&(_, first)| first);
    firsts
}

#[test]
fn each_listed_seed_fails_with_its_bug_and_passes_without_it() {
    PROFILES.iter().for_each(Profile::check_failing_seeds);
}

#[test]
fn every_bug_is_in_exactly_one_profile() {
    for runner in BUILT_IN {
        let profiles = || PROFILES.iter().filter(|profile| profile.protocol == runner.name());
        for bug in runner.bugs() {
            let places = profiles().flat_map(|profile| {
                let found = profile.found_within.iter().map(|&(name, _)| name);
                found.chain(profile.of_liveness.iter().copied())
            });
            assert_eq!(places.filter(|&name| name == bug.name).count(), 1, "{}", bug.name);
        }
    }
}

#[test]
fn every_property_that_a_bug_names_is_violated_first_under_some_listed_seed() {
    PROFILES.iter().for_each(Profile::check_named_properties);
}

/// `SEEDS=4000 cargo test-quick --test protocols -- --ignored --nocapture injected_bugs::` prints how often each bug is
/// found.
#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn bugs_are_found_within_the_stated_number_of_seeds() {
    let problems: Vec<String> = PROFILES.iter().flat_map(Profile::measure_detection).collect();
    assert!(problems.is_empty(), "{}", problems.join("\n"));
}
