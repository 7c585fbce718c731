//! The targets of faults and when faults begin: targets that are only known during the run, entries that wait for
//! facts, and the resolved plan, which replays to the same run.

use seedstorm::distribution::Distribution;
use seedstorm::fault::draw::Targets;
use seedstorm::fault::links::{Cut, Links, Shape};
use seedstorm::fault::{AfterFact, Fault, FaultEntry, StrikePoint, Target, Unsynced};
use seedstorm::process::{NodeId, Ratio, Span};
use seedstorm::sim::RecordKind;

use crate::support::{
    Fact, Handlers, IDLE, Msg, TestCluster, crash, crash_inside, entry, ms, set, target, test_cluster,
};

/// A token goes round. The node that has it is the leader: it reports and persists this, and tells all others.
const RELAY: Handlers = Handlers {
    boot: |_, io| {
        if io.now().0 == 0 && io.me() == NodeId(0) {
            io.send(NodeId(1), Msg::Token(1));
        }
        io.arm(1, Span::ms(30));
    },
    message: |state, _, msg, io| match msg {
        Msg::Token(n) if n > state.epoch => {
            (state.role, state.epoch) = ("leader", n);
            io.fact(Fact::Elected(n));
            io.broadcast(Msg::Note(n));
            io.persist(n);
            let nodes = u64::from(io.layout().len());
            let next = (u64::from(io.me().0) + 1 + io.choose(nodes - 1)) % nodes;
            io.send(NodeId(u32::try_from(next).unwrap_or(0)), Msg::Token(n + 1));
        }
        Msg::Note(n) if n > state.epoch => (state.role, state.epoch) = ("follower", n),
        _ => {}
    },
    timer: |state, _, io| {
        io.arm(1, Span::ms(30));
        if io.choose(3) == 0 {
            io.send(NodeId(io.me().0 ^ 1), Msg::Token(state.epoch + 1));
        }
    },
    ..IDLE
};

fn relay() -> TestCluster {
    test_cluster(4, RELAY).sync(2).with(|cluster| cluster.world.run_for = Span::ms(400))
}

fn after(id: &str, fact: &str, nth: u64, plus: u64, who: Target, kind: Fault) -> FaultEntry {
    let after = AfterFact { fact: fact.to_owned(), plus: Span::ms(plus), nth };
    FaultEntry { id: id.to_owned(), at: None, after: Some(after), lasts: Some(Span::ms(20)), kind, who }
}

fn leader() -> Target {
    Target::Role("leader".to_owned())
}

fn elected() -> Target {
    Target::Fact("elected".to_owned())
}

/// The nodes that crashed, with times in microseconds.
fn crashes(cluster: TestCluster) -> Vec<(u64, String)> {
    cluster.run_traced().all(RecordKind::Crash).into_iter().map(|(at, node, _)| (at, node.to_owned())).collect()
}

#[test]
fn a_role_is_resolved_when_the_fault_begins() {
    let sim = relay().until(7);
    let at_7 = sim.leading();
    let struck = crashes(relay().faults([entry("crash", 7, 20, leader(), crash(Unsynced::None))]));
    assert_eq!(struck, [(7_000, at_7.to_string())]);
}

#[test]
fn a_fault_has_no_effect_if_no_node_has_the_role() {
    let plan = [entry("crash", 7, 20, Target::Role("king".to_owned()), crash(Unsynced::None))];
    let mut traced = relay().faults(plan).run_traced();
    let line = *traced.outcome.ledger.counts_mut(seedstorm::fault::FaultKind::Crash);
    assert_eq!((line.planned, line.attempted, line.took_effect), (1, 1, 0));
    assert!(traced.outcome.plan.timeline.is_empty());
}

#[test]
fn explicit_links_need_no_node_with_the_role() {
    let cut = vec![Cut { from: set(&[0]), to: set(&[1]) }];
    let links = Links { shape: Shape::Isolate, cut, flaps: None, ..Links::default() };
    let plan = [entry("cut", 7, 20, Target::Role("king".to_owned()), Fault::Partition { links })];
    let mut traced = relay().faults(plan).run_traced();
    assert_eq!(traced.outcome.ledger.counts_mut(seedstorm::fault::FaultKind::Partition).took_effect, 1);
}

#[test]
fn of_several_nodes_with_a_role_the_highest_epoch_counts_then_the_lowest_number() {
    const KINGS: Handlers =
        Handlers { boot: |state, io| (state.role, state.epoch) = ("king", [3, 8, 8, 5][io.me().index()]), ..IDLE };
    let plan = || [entry("crash", 7, 20, Target::Role("king".to_owned()), crash(Unsynced::None))];
    assert_eq!(crashes(test_cluster(4, KINGS).faults(plan())), [(7_000, "n1".to_owned())]);
}

#[test]
fn the_node_of_the_last_fact_can_be_a_target() {
    let traced = relay().run_traced();
    let last =
        traced.all(RecordKind::Fact).into_iter().rfind(|(at, ..)| *at <= 20_000).map(|(_, node, _)| node.to_owned());
    assert_eq!(
        crashes(relay().faults([entry("crash", 20, 20, elected(), crash(Unsynced::None))]))[0].1,
        last.expect("a leader was elected")
    );
}

#[test]
fn an_entry_can_begin_after_the_nth_fact_of_a_kind() {
    let traced = relay().run_traced();
    let facts: Vec<u64> = traced.all(RecordKind::Fact).into_iter().map(|(at, ..)| at).collect();
    for nth in [1, 3] {
        let plan = [after("crash", "elected", nth, 5, target(&[2]), crash(Unsynced::None))];
        assert_eq!(crashes(relay().faults(plan))[0], (facts[nth as usize - 1] + 5_000, "n2".to_owned()));
    }
    let never = [after("crash", "elected", 100_000, 5, target(&[2]), crash(Unsynced::None))];
    let mut outcome = relay().faults(never).run();
    assert_eq!(outcome.ledger.counts_mut(seedstorm::fault::FaultKind::Crash).attempted, 0);
}

#[test]
fn no_entry_begins_at_the_end_of_the_safety_phase() {
    let begun = |run_for| {
        let plan = [after("crash", "elected", 1, 5, target(&[2]), crash(Unsynced::None))];
        relay().faults(plan).with(|cluster| cluster.world.run_for = Span::ms(run_for)).run().plan.timeline
    };
    // The token reaches n1 at 1 ms. An entry only begins before the end of the phase, so that it can be replayed.
    assert!(begun(6).is_empty());
    assert_eq!(begun(7).iter().map(|entry| entry.at).collect::<Vec<_>>(), [Some(ms(6))]);
}

#[test]
fn an_entry_begins_after_everything_else_of_its_instant() {
    // The token reaches n1 at 1 ms, and a fault at 1 ms already finds the leader of that instant.
    assert_eq!(
        crashes(relay().faults([entry("crash", 1, 20, leader(), crash(Unsynced::None))])),
        [(1_000, "n1".to_owned())]
    );
    let plan = [
        entry("a", 10, 5, target(&[2]), crash(Unsynced::None)),
        entry("b", 15, 5, target(&[2]), crash(Unsynced::None)),
    ];
    assert_eq!(crashes(relay().faults(plan)).len(), 2, "the node is up again before the next crash");
}

#[test]
fn groups_and_zones_select_only_their_own_nodes() {
    let struck = |cluster: TestCluster| crashes(cluster).into_iter().map(|(_, node)| node).collect::<Vec<_>>();
    let zoned = |who| {
        test_cluster(4, IDLE).faults([entry("e", 5, 5, who, crash(Unsynced::None))]).with(|cluster| {
            cluster.layout = seedstorm::process::ClusterLayout::new(&[("a", 2, 0), ("b", 2, 1)]);
            cluster.world.network.zones.insert("east".to_owned(), set(&[1, 2]));
        })
    };
    assert_eq!(struck(zoned(Target::Zone("east".to_owned()))), ["n1", "n2"]);
    let of_group = struck(zoned(Target::Group("b".to_owned())));
    assert!(of_group.iter().all(|node| node == "n2" || node == "n3"), "{of_group:?}");
    // A majority consists of members, whatever the number of spares.
    assert_eq!(struck(zoned(Target::Majority)).len(), 3);
    assert!(struck(zoned(Target::Any)).len() <= 1);
    assert!(struck(zoned(Target::Group("c".to_owned()))).is_empty());
}

#[test]
fn open_targets_are_resolved_in_the_same_way_as_in_a_drawn_plan() {
    let layout = seedstorm::process::ClusterLayout::new(&[("a", 2, 0), ("b", 3, 2)]);
    let zones = std::collections::BTreeMap::from([("east".to_owned(), set(&[1, 2]))]);
    let may_lose_data = set(&[0, 3]);
    let power = || Fault::Power { unsynced: Unsynced::None };
    let links = || Links { shape: Shape::Halves, ..Links::default() };
    let kinds = [crash(Unsynced::None), power(), Fault::Wipe {}, Fault::Start {}, Fault::Partition { links: links() }];
    let whos =
        [Target::Any, Target::Majority, Target::All, Target::Group("b".to_owned()), Target::Zone("east".to_owned())];
    for (kind, who) in kinds.iter().flat_map(|kind| whos.iter().map(move |who| (kind, who))) {
        let open = entry("open", 5, 5, who.clone(), kind.clone());
        let run = test_cluster(7, IDLE).faults([open.clone()]).with(|cluster| {
            cluster.layout = layout.clone();
            cluster.world.network.zones = zones.clone();
            cluster.plan.budgets.durability = Some(may_lose_data.clone());
        });
        let key = run.plan.entry_rng("open");
        let drawn = Targets::new(&layout, &zones, Some(&may_lose_data)).bind(open, key);
        let executed = run.run().plan.timeline;
        assert!(executed.is_empty() || executed == [drawn], "{kind:?} {who:?}");
        assert!(!executed.is_empty() || matches!(kind, Fault::Wipe {} | Fault::Start {}), "{kind:?} {who:?}");
    }
}

/// Checks that the resolved plan of a run replays to the same run.
fn replays(stage: impl Fn() -> TestCluster) {
    let first = stage().run();
    let again = stage().with(|cluster| cluster.plan = first.plan.clone()).run();
    assert_eq!(again.plan, first.plan);
    assert_eq!(again.digest, first.digest);
    assert_eq!((again.events, again.counters), (first.events, first.counters));
}

#[test]
fn a_plan_given_out_of_order_replays_to_the_same_digest() {
    replays(|| {
        relay().faults([
            entry("late", 60, 20, target(&[1]), crash(Unsynced::Prefix)),
            entry("soon", 10, 30, target(&[2]), Fault::Pause { strike: StrikePoint::Between }),
        ])
    });
}

#[test]
fn entries_resolved_during_the_run_replay_to_the_same_digest() {
    replays(|| {
        relay().faults([
            entry("no target", 3, 20, Target::Role("king".to_owned()), crash(Unsynced::None)),
            entry("b", 50, 20, elected(), crash(Unsynced::Prefix)),
            entry("a", 20, 20, leader(), Fault::Kill { strike: StrikePoint::Inside }),
            after("c", "elected", 4, 0, elected(), crash_inside(StrikePoint::Inside)),
            after("d", "elected", 2, 0, leader(), Fault::Pause { strike: StrikePoint::Inside }),
            after("e", "elected", 7, 0, leader(), crash(Unsynced::Prefix)),
            after("f", "elected", 7, 0, target(&[3]), crash(Unsynced::Prefix)),
            after(
                "g",
                "elected",
                9,
                3,
                Target::Any,
                Fault::Partition { links: Links { shape: Shape::Bridge, ..Links::default() } },
            ),
        ])
    });
}

#[test]
fn crashes_inside_the_turns_of_several_nodes_replay_to_the_same_digest() {
    for n in 0..10 {
        let id = format!("all-{n}");
        replays(|| relay().faults([entry(&id, 10, 20, Target::All, crash_inside(StrikePoint::Inside))]));
        // Here the entry is over before it takes effect.
        replays(|| relay().faults([entry(&id, 10, 0, Target::All, crash_inside(StrikePoint::Inside))]));
    }
}

#[test]
fn a_crash_inside_a_turn_is_resolved_into_the_number_of_effects() {
    let plan = || [entry("crash", 10, 20, target(&[1]), crash_inside(StrikePoint::Inside))];
    let resolved = relay().faults(plan()).run().plan.timeline;
    assert!(matches!(resolved[0].kind, Fault::Crash { strike: StrikePoint::After(_), .. }), "{resolved:?}");
}

#[test]
fn a_replay_does_not_need_suppressed_entries() {
    replays(|| {
        relay()
            .faults([
                entry("a", 10, 30, target(&[0]), crash(Unsynced::Prefix)),
                entry("b", 20, 30, target(&[1]), crash(Unsynced::Prefix)),
                entry(
                    "c",
                    60,
                    30,
                    Target::Any,
                    Fault::Partition {
                        links: Links {
                            shape: Shape::Isolate,
                            cut: vec![],
                            flaps: Some(Span::ms(4)),
                            ..Links::default()
                        },
                    },
                ),
            ])
            .with(|cluster| cluster.plan.budgets.availability = Some(1))
    });
}

#[test]
fn a_noisy_run_with_clients_and_a_healed_core_replays_to_the_same_digest() {
    for seed in 0..8 {
        replays(|| {
            relay().settle(100).with(|cluster| {
                cluster.plan.seeds = seedstorm::rng::Seeds::derive(seedstorm::rng::Seed(seed));
                cluster.world.network.latency = Distribution::Uniform(Span::ms(1), Span::ms(9));
                cluster.world.network.loss = "10%".parse::<Ratio>().unwrap_or_default();
                cluster.world.network.duplicate = "10%".parse::<Ratio>().unwrap_or_default();
                cluster.clients.clients = 2;
                cluster.clients.ops = 10;
                cluster.plan.timeline = vec![
                    entry(
                        "drawn",
                        70,
                        30,
                        Target::Any,
                        Fault::Partition {
                            links: Links {
                                shape: Shape::Halves,
                                cut: vec![],
                                flaps: Some(Span::ms(7)),
                                ..Links::default()
                            },
                        },
                    ),
                    entry(
                        "clog",
                        40,
                        60,
                        Target::Any,
                        Fault::Clog { links: Links { shape: Shape::OneWay, ..Links::default() } },
                    ),
                    entry("power", 120, 30, Target::Majority, Fault::Power { unsynced: Unsynced::Prefix }),
                    after("after", "elected", 5, 0, leader(), crash_inside(StrikePoint::Inside)),
                    entry("fails", 160, 30, Target::Any, Fault::SyncFail {}),
                    entry("drift", 5, 300, Target::Any, Fault::Drift { ppm: 200_000 }),
                    entry("end", 380, 300, leader(), Fault::Pause { strike: StrikePoint::Inside }),
                ];
            })
        });
    }
}

/// The current leader.
trait Leading {
    fn leading(&self) -> NodeId;
}

impl Leading for crate::support::TestSim {
    fn leading(&self) -> NodeId {
        let leaders = self.nodes().up_nodes().filter(|view| view.state.role == "leader");
        let best = leaders.max_by_key(|view| (view.state.epoch, std::cmp::Reverse(view.node)));
        best.map(|view| view.node).expect("a node is the leader")
    }
}

#[test]
fn a_plan_may_contain_instants_beyond_the_run() {
    let mut far = entry("far", 0, 0, target(&[0]), crash(Unsynced::None));
    far.at = Some(seedstorm::time::Time(u64::MAX));
    far.lasts = Some(Span(u64::MAX));
    let mut long = entry("long", 5, 0, target(&[0]), crash(Unsynced::None));
    long.lasts = Some(Span(u64::MAX));
    let sim = relay().faults([far, long]).until(100);
    assert_eq!((sim.now(), sim.condition(NodeId(0)).as_str()), (ms(100), "down"));
}

#[test]
fn of_entries_that_wait_from_an_instant_on_the_latest_begins_at_the_next_fact() {
    const ONCE: Handlers =
        Handlers { boot: |_, io| io.arm(1, Span::ms(30)), timer: |_, _, io| io.fact(Fact::Did(0)), ..IDLE };
    let waiting = |id, at, node| FaultEntry {
        at: Some(ms(at)),
        ..after(id, "did", 1, 2, target(&[node]), crash(Unsynced::None))
    };
    let plan = [waiting("a-1", 5, 0), waiting("a-2", 20, 1), waiting("a-3", 95, 2), waiting("other", 5, 3)];
    assert_eq!(crashes(test_cluster(4, ONCE).faults(plan)), [(32_000, "n1".to_owned()), (32_000, "n3".to_owned())]);
}

#[test]
fn an_entry_can_wait_for_a_node_to_return() {
    let plan = [
        entry("first", 10, 15, target(&[0]), crash(Unsynced::None)),
        after("second", AfterFact::ANY_REPAIR, 1, 1, target(&[1]), crash(Unsynced::None)),
    ];
    assert_eq!(crashes(test_cluster(3, IDLE).faults(plan)), [(10_000, "n0".to_owned()), (26_000, "n1".to_owned())]);
}

#[test]
fn a_link_fault_spares_nodes_and_ends_at_its_fact() {
    let links =
        Links { shape: Shape::Isolate, spares: set(&[0]), until: Some("elected".to_owned()), ..Links::default() };
    let plan = [entry("cut", 7, 300, target(&[3]), Fault::Partition { links })];
    let cut = relay().faults(plan).run_traced().outcome.plan.timeline.remove(0);
    assert_eq!(cut.kind.links().unwrap().cut[0], Cut { from: set(&[3]), to: set(&[1, 2]) });
    assert!(cut.lasts < Some(Span::ms(300)), "{cut:?}");
}
