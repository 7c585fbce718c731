//! Laws that hold for random plans: the same seed gives the same run, and removing a fault does not change the fate of
//! any message on other links.

use std::collections::BTreeMap;

use proptest::prelude::*;
use seedstorm::distribution::Distribution;
use seedstorm::fault::links::{Links, Shape, covers};
use seedstorm::fault::{AfterFact, Fault, FaultEntry, StrikePoint, Target, Unsynced};
use seedstorm::process::{Damage, NodeId, Ratio, Span};
use seedstorm::rng::{Seed, Seeds};
use seedstorm::sim::{Record, RecordKind};
use seedstorm::time::Time;

use crate::support::{Fact, Handlers, IDLE, Msg, Reply, TestCluster, entry, set, test_cluster};

const NODES: u32 = 4;
const RUN: u64 = 300;

/// Nodes that send, write, persist and answer at random.
const GOSSIP: Handlers = Handlers {
    boot: |state, io| {
        state.role = "leader";
        state.epoch = state.found.records.len() as u64;
        io.arm_within(1, Span::ms(1), Span::ms(10));
    },
    timer: |state, timer, io| {
        state.n += 1;
        io.arm_within(timer, Span::ms(1), Span::ms(10));
        io.broadcast(Msg::Note(state.n));
        if io.choose(3) == 0 {
            io.persist(state.n);
            io.fact(Fact::Elected(state.n));
        }
        let _ = io.write(100 + state.n);
        io.send(io.me(), Msg::Token(state.n));
    },
    message: |state, from, msg, io| {
        if let (Msg::Note(n), true) = (msg, io.choose(2) == 0) {
            state.epoch = state.epoch.max(n);
            io.send(from, Msg::Token(n));
        }
    },
    request: |state, id, op, io| {
        let reply = match io.choose(4) {
            0 => Reply::Busy,
            1 => Reply::Ask(NodeId((io.me().0 + 1) % NODES)),
            _ => Reply::Done(op),
        };
        state.n += 1;
        io.persist(op % 50);
        io.reply(id, reply);
    },
    ..IDLE
};

/// Nodes that send at fixed instants, whatever they receive and however often they boot. Their messages do not depend
/// on link faults.
const METRONOME: Handlers = Handlers {
    boot: |_, io| io.arm(1, Span::ms(3)),
    timer: |state, _, io| {
        state.n += 1;
        io.arm(1, Span::ms(3));
        io.broadcast(Msg::Note(state.n));
        io.broadcast(Msg::Note(state.n));
    },
    ..IDLE
};

fn gossip(seed: u64, acts: Handlers, timeline: Vec<FaultEntry>) -> TestCluster {
    test_cluster(NODES, acts).sync(2).settle(100).faults(timeline).with(|cluster| {
        cluster.plan.seeds = Seeds::derive(Seed(seed));
        cluster.world.run_for = Span::ms(RUN);
        cluster.world.network.latency = Distribution::Exponential { min: Span::us(300), mean: Span::ms(4) };
        cluster.world.network.loss = "5%".parse::<Ratio>().unwrap_or_default();
        cluster.world.network.duplicate = "5%".parse::<Ratio>().unwrap_or_default();
        cluster.world.clock.drift_ppm = 500;
        cluster.world.node.service = Distribution::Uniform(Span::ZERO, Span::us(50));
        cluster.clients.clients = 2;
        cluster.clients.ops = 20;
    })
}

fn ratio() -> impl Strategy<Value = Ratio> {
    (1u64..=4).prop_map(|hits| Ratio::new(hits, 4).unwrap_or_default())
}

fn links() -> impl Strategy<Value = Links> {
    let shape = proptest::sample::select(Shape::PARTITIONS.to_vec());
    let flaps = proptest::option::weighted(0.3, (2u64..20).prop_map(Span::ms));
    (shape, flaps).prop_map(|(shape, flaps)| Links { shape, cut: Vec::new(), flaps, ..Links::default() })
}

fn of_links() -> impl Strategy<Value = Fault> {
    prop_oneof![
        links().prop_map(|links| Fault::Partition { links }),
        links().prop_map(|links| Fault::Clog { links }),
        (links(), ratio()).prop_map(|(links, odds)| Fault::Loss { links, odds }),
        (links(), ratio()).prop_map(|(links, odds)| Fault::Duplicate { links, odds }),
        (links(), 1u64..20)
            .prop_map(|(links, ms)| Fault::Delay { links, by: Distribution::Uniform(Span::ZERO, Span::ms(ms)) }),
    ]
}

fn strike() -> impl Strategy<Value = StrikePoint> {
    prop_oneof![Just(StrikePoint::Between), Just(StrikePoint::Inside), (0u32..6).prop_map(StrikePoint::After)]
}

fn unsynced() -> impl Strategy<Value = Unsynced> {
    proptest::sample::select(vec![Unsynced::None, Unsynced::Prefix, Unsynced::All, Unsynced::Independent])
}

fn any_fault() -> impl Strategy<Value = Fault> {
    prop_oneof![
        3 => of_links(),
        2 => (unsynced(), strike()).prop_map(|(unsynced, strike)| Fault::Crash { unsynced, strike }),
        1 => strike().prop_map(|strike| Fault::Kill { strike }),
        1 => unsynced().prop_map(|unsynced| Fault::Power { unsynced }),
        1 => strike().prop_map(|strike| Fault::Pause { strike }),
        1 => (0u64..3).prop_map(|ms| Fault::Slow { by: Span::ms(ms) }),
        1 => Just(Fault::SyncFail {}),
        1 => (0u64..5).prop_map(|ms| Fault::DiskFull { down: Span::ms(ms) }),
        1 => (-900_000i64..900_000).prop_map(|ppm| Fault::Drift { ppm }),
        1 => (any::<bool>(), 0u64..50).prop_map(|(back, ms)| Fault::Jump { by: Span::ms(ms), back }),
        1 => Just(Fault::Wipe {}),
        1 => unsynced().prop_map(|unsynced| Fault::Damage { unsynced, what: Damage::Bit }),
    ]
}

/// Faults that affect a node in the same way whatever input it gets, so that its messages do not depend on those of
/// others.
fn steady() -> impl Strategy<Value = Fault> {
    any_fault().prop_map(|fault| match fault {
        Fault::Crash { unsynced, .. } => Fault::Crash { unsynced, strike: StrikePoint::Between },
        Fault::Kill { .. } => Fault::Kill { strike: StrikePoint::Between },
        Fault::Pause { .. } | Fault::Slow { .. } => Fault::Pause { strike: StrikePoint::Between },
        other => other,
    })
}

fn target() -> impl Strategy<Value = Target> {
    prop_oneof![
        (0..NODES).prop_map(|node| Target::Nodes(set(&[node]))),
        Just(Target::Any),
        Just(Target::Majority),
        Just(Target::All),
        Just(Target::Role("leader".to_owned())),
        Just(Target::Fact("elected".to_owned())),
    ]
}

fn plan(faults: impl Strategy<Value = Fault>) -> impl Strategy<Value = Vec<FaultEntry>> {
    let after =
        (1u64..20, 0u64..3).prop_map(|(nth, plus)| AfterFact { fact: "elected".to_owned(), plus: Span::ms(plus), nth });
    let one = (0..RUN, proptest::option::weighted(0.3, after), 0u64..80, target(), faults);
    proptest::collection::vec(one, 1..8).prop_map(|list| {
        let named = list.into_iter().enumerate();
        named
            .map(|(n, (at, after, lasts, who, kind))| {
                let timed = entry(&format!("e{n}"), at, lasts, who, kind);
                FaultEntry { at: timed.at.filter(|_| after.is_none()), after, ..timed }
            })
            .collect()
    })
}

/// All messages, requests and answers in order, with their fates: the records of the sender, and the arrivals.
fn fates(records: &[Record], before: Time) -> Vec<Record> {
    let about = |record: &&Record| {
        let sent = matches!(
            record.what,
            RecordKind::Send
                | RecordKind::Invoke
                | RecordKind::Lost
                | RecordKind::Cut
                | RecordKind::Twice
                | RecordKind::Held
        );
        sent || matches!(
            record.what,
            RecordKind::Deliver | RecordKind::Request | RecordKind::Reply | RecordKind::Return
        )
    };
    records.iter().filter(about).filter(|record| record.at < before).cloned().collect()
}

/// What each unaffected link carried: its sends, losses and arrivals. The numbers of messages are left out, because
/// they count the messages of all links.
fn by_link(records: &[Record], touched: &dyn Fn(NodeId, NodeId) -> bool) -> BTreeMap<(String, String), Vec<Record>> {
    let node = |name: &str| name.strip_prefix('n').and_then(|n| n.parse().ok()).map(NodeId);
    let mut links: BTreeMap<(String, String), Vec<Record>> = BTreeMap::new();
    for record in records {
        let (from, to) = match record.what {
            RecordKind::Send | RecordKind::Lost | RecordKind::Cut | RecordKind::Twice => (&record.on, &record.peer),
            RecordKind::Deliver => (&record.peer, &record.on),
            _ => continue,
        };
        if let (Some(from_node), Some(to_node)) = (node(from), node(to))
            && !touched(from_node, to_node)
        {
            let record = Record { message: None, ..record.clone() };
            links.entry((from.clone(), to.clone())).or_default().push(record);
        }
    }
    links
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 200, failure_persistence: None, rng_seed: proptest::test_runner::RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn the_same_seed_and_plan_give_the_same_run_traced_or_not(seed: u64, plan in plan(any_fault())) {
        let run = || gossip(seed, GOSSIP, plan.clone());
        let first = run().run();
        let again = run().run();
        let traced = run().run_traced().outcome;
        prop_assert_eq!(first.digest, again.digest);
        prop_assert_eq!(first.digest, traced.digest);
        prop_assert_eq!(format!("{first:?}"), format!("{again:?}"));
        prop_assert_eq!(format!("{first:?}"), format!("{traced:?}"));
    }

    #[test]
    fn a_run_in_steps_is_the_same_run(seed: u64, plan in plan(any_fault()), steps in proptest::collection::vec(1u64..60_000_000, 1..40)) {
        let whole = gossip(seed, GOSSIP, plan.clone()).run();
        let mut sim = gossip(seed, GOSSIP, plan).sim();
        let mut at = 0;
        for step in steps {
            at += step;
            sim.run_until(Time(at));
        }
        prop_assert_eq!(format!("{whole:?}"), format!("{:?}", sim.run()));
    }

    #[test]
    fn the_executed_plan_replays_to_the_same_run(seed: u64, plan in plan(any_fault()), most in proptest::option::of(1u32..4)) {
        let with = |cluster: TestCluster| cluster.with(|cluster| cluster.plan.budgets.availability = most);
        let first = with(gossip(seed, GOSSIP, plan)).run();
        let again = gossip(seed, GOSSIP, Vec::new()).with(|cluster| cluster.plan = first.plan.clone()).run();
        prop_assert_eq!(&again.plan, &first.plan);
        prop_assert_eq!(again.digest, first.digest);
        prop_assert_eq!(again.counters, first.counters);
    }

    #[test]
    fn removing_a_fault_changes_nothing_before_its_instant(seed: u64, plan in plan(any_fault()), pick: prop::sample::Index) {
        let out = pick.index(plan.len());
        let id = plan[out].id.clone();
        let mut rest = plan.clone();
        rest.remove(out);
        let all = gossip(seed, GOSSIP, plan).run_traced();
        // When the fault began, even if it waited for a fact. Removing a fault that never began changes nothing at all.
        let began = all.outcome.plan.timeline.iter().find(|entry| entry.id == id).and_then(|entry| entry.at);
        let at = began.unwrap_or(Time::MAX);
        let less = gossip(seed, GOSSIP, rest).run_traced();
        prop_assert_eq!(fates(&all.records, at), fates(&less.records, at));
    }

    #[test]
    fn removing_a_fault_does_not_change_what_other_links_carry(seed: u64, plan in plan(steady()), pick: prop::sample::Index) {
        let quiet = |timeline: Vec<FaultEntry>| {
            let cluster = gossip(seed, METRONOME, timeline);
            cluster.with(|cluster| {
                cluster.world.settle = Span::ZERO;
                cluster.world.node.service = Distribution::ZERO;
            })
        };
        let resolved = quiet(plan.clone()).run().plan.timeline;
        prop_assume!(!resolved.is_empty());
        let out = &resolved[pick.index(resolved.len())];
        let cuts = out.kind.links().map(|links| links.cut.clone()).unwrap_or_default();
        let struck = |node: NodeId| out.kind.links().is_none() && matches!(&out.who, Target::Nodes(nodes) if nodes.contains(node));
        let rest: Vec<FaultEntry> = plan.iter().filter(|entry| entry.id != out.id).cloned().collect();
        let (all, less) = (quiet(plan.clone()).run_traced(), quiet(rest).run_traced());
        let touched = |from: NodeId, to: NodeId| covers(&cuts, from, to) || struck(from) || struck(to);
        prop_assert_eq!(by_link(&all.records, &touched), by_link(&less.records, &touched));
    }

    #[test]
    fn another_seed_gives_another_run(seed in 0u64..1_000_000) {
        let run = |seed| gossip(seed, GOSSIP, Vec::new()).run().digest;
        prop_assert_ne!(run(seed), run(seed + 1));
    }
}
