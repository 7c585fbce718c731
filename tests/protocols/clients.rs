//! Finds injected bugs from the histories of clients alone. All other invariants are off; most of them find these bugs
//! sooner and closer to their cause.

use std::marker::PhantomData;

use crate::explained::explained;
use seedstorm::campaign::Check;
use seedstorm::explain::{Explanation, RunRecord};
use seedstorm::property::{ClusterView, NodeSet, Properties};
use seedstorm::protocol::kv::check::{Linearizable, SessionOrder};
use seedstorm::protocol::raft::Raft;
use seedstorm::protocol::replicated::Replica;
use seedstorm::protocol::{BugInfo, ConfigOf, HealedTiming, ParamError, Protocol, Setup};
use seedstorm::rng::{RandomSource, Seed};
use seedstorm::runner::ProtocolRunner;
use seedstorm::scenario::Document;
use seedstorm::time::Span;

/// The protocol `P` with the properties `C` instead of its own: those of client histories.
struct WithProperties<P, C>(PhantomData<(P, C)>);

/// Both properties of client histories.
type HistoryProperties = (Linearizable, SessionOrder);

impl<P: Protocol<Node: Replica>, C: Properties<P::Node> + 'static> Protocol for WithProperties<P, C> {
    type Node = P::Node;
    type Checks = C;
    type Workload = P::Workload;
    type Params = P::Params;

    const NAME: &'static str = P::NAME;
    const ABOUT: &'static str = P::ABOUT;
    const GROUPS: &'static [&'static str] = P::GROUPS;
    const BUGS: &'static [BugInfo] = P::BUGS;
    const ROLES: &'static [&'static str] = P::ROLES;
    const FACTS: &'static [&'static str] = P::FACTS;
    const MESSAGES: &'static [&'static str] = P::MESSAGES;

    fn config(setup: &Setup<'_, P::Params>) -> Result<ConfigOf<P>, ParamError> {
        P::config(setup)
    }

    fn explain(run: &RunRecord<'_, P::Node>) -> Option<Explanation> {
        P::explain(run)
    }

    fn core(
        config: &ConfigOf<P>,
        nodes: ClusterView<'_, P::Node>,
        candidates: &NodeSet,
        rng: &mut dyn RandomSource,
    ) -> Option<NodeSet> {
        P::core(config, nodes, candidates, rng)
    }

    fn bound(config: &ConfigOf<P>, healed: &HealedTiming) -> Span {
        P::bound(config, healed)
    }

    fn tolerated_disk_losses(config: &ConfigOf<P>) -> u32 {
        P::tolerated_disk_losses(config)
    }
}

const STALE_READS: &str = include_str!("../../scenarios/raft/stale-reads.json");

/// Clients only append to values and read them whole, so a command that took effect twice stays visible to the end.
const APPENDS: &str = r#"{
  "seedstorm": 1,
  "protocol": "raft",
  "nodes": 5,
  "params":   { "election_timeout": ["100ms", "200ms"], "heartbeat": "30ms" },
  "network":  { "latency": ["1ms", "10ms"] },
  "workload": { "kind": "kv", "clients": 4, "ops": 200, "keys": 1, "reads": 1, "writes": 0, "appends": 3, "cas": 0, "timeout": "100ms" },
  "faults": {
    "partition": { "every": "500ms", "lasts": ["200ms", "600ms"], "shapes": ["isolate"], "who": { "role": "leader" } }
  },
  "run_for": "5s"
}"#;

fn check<P: Protocol<Node: Replica>, C: Properties<P::Node> + 'static>(scenario: &str, bug: Option<&str>) -> Check {
    let bug_field = bug.map_or_else(String::new, |bug| format!("\"bug\": {bug:?},"));
    let document = Document::parse(&scenario.replacen('{', &format!("{{ {bug_field}"), 1)).unwrap();
    Check::new(ProtocolRunner::<WithProperties<P, C>>::NEW, document).unwrap_or_else(|error| panic!("{error}"))
}

/// Returns the check of a scenario with this bug injected, or with none.
type CheckWithBug = fn(Option<&str>) -> Check;

/// Runs this many seeds with the bug. Returns the properties of client histories that are violated, and how often.
fn find_violations(check_with: CheckWithBug, bug: Option<&str>, seeds: u64) -> Vec<String> {
    let tally = check_with(bug).tally(seeds);
    let of_clients = |(name, _): &(&str, (u64, Seed))| ["linearizable", "session_order"].contains(name);
    let describe = |(name, (count, Seed(first))): (&str, (u64, Seed))| format!("{name} {count} (first {first})");
    tally.by_name().into_iter().filter(of_clients).map(describe).collect()
}

#[test]
fn client_histories_reveal_reads_served_by_a_deposed_leader() {
    let stale_reads: CheckWithBug = |bug| check::<Raft, HistoryProperties>(STALE_READS, bug);
    let found = find_violations(stale_reads, Some("local-read"), 10);
    assert!(found.first().is_some_and(|first| first.starts_with("linearizable")), "{found:?}");
    assert_eq!(stale_reads(None).tally(10).failures(), 0);
}

#[test]
fn client_histories_reveal_commands_that_take_effect_twice() {
    for (check_with, property) in [
        ((|bug| check::<Raft, (SessionOrder,)>(APPENDS, bug)) as CheckWithBug, "session_order"),
        (|bug| check::<Raft, (Linearizable,)>(APPENDS, bug), "linearizable"),
    ] {
        let found = find_violations(check_with, Some("no-dedup"), 40);
        assert!(found.first().is_some_and(|first| first.starts_with(property)), "{found:?}");
        assert_eq!(check_with(None).tally(10).failures(), 0);
    }
}

#[test]
fn violations_of_client_histories_are_explained_by_operations() {
    let explanations = [
        (ProtocolRunner::<WithProperties<Raft, HistoryProperties>>::NEW, STALE_READS, "local-read"),
        (ProtocolRunner::<WithProperties<Raft, (SessionOrder,)>>::NEW, APPENDS, "no-dedup"),
    ]
    .map(|(runner, scenario, bug)| (0..40).find_map(|seed| explained(runner, scenario, bug, seed)).unwrap());
    insta::assert_snapshot!(explanations.join("\n"));
}
