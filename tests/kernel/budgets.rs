//! Budgets, and the counts of faults that were planned and that took effect.

use seedstorm::fault::coverage::FaultCounts;
use seedstorm::fault::links::{Links, Shape};
use seedstorm::fault::{Fault, FaultEntry, FaultKind, StrikePoint, Target, Unsynced};
use seedstorm::process::{ClusterLayout, Damage, NodeId, NodeSet, Span};
use seedstorm::property::measure::{Measure, Reading};
use seedstorm::property::{ClusterView, Convergence, Evaluation, Evidence, Property, WorldEvent};
use seedstorm::sim::{Outcome, RecordKind};
use seedstorm::time::Time;

use crate::support::{
    Handlers, IDLE, Reply, TestCluster, TestNode, crash, crash_inside, entry, ms, set, target, test_cluster,
};

fn line(cluster: TestCluster, kind: FaultKind) -> FaultCounts {
    *cluster.run().ledger.counts_mut(kind)
}

fn at_most(nodes: u32, timeline: Vec<FaultEntry>) -> TestCluster {
    test_cluster(5, IDLE).faults(timeline).with(|cluster| cluster.plan.budgets.availability = Some(nodes))
}

fn isolate(id: &str, at: u64, lasts: u64, node: u32) -> FaultEntry {
    let links = Links { shape: Shape::Isolate, ..Links::default() };
    entry(id, at, lasts, target(&[node]), Fault::Partition { links })
}

#[test]
fn no_more_nodes_than_the_budget_are_down_at_once() {
    let plan = vec![
        entry("a", 5, 20, target(&[0]), crash(Unsynced::None)),
        entry("b", 10, 20, target(&[1]), crash(Unsynced::None)),
        entry("c", 15, 20, target(&[2]), crash(Unsynced::None)),
        entry("d", 25, 20, target(&[3]), crash(Unsynced::None)),
    ];
    let crashes = line(at_most(2, plan.clone()), FaultKind::Crash);
    assert_eq!((crashes.planned, crashes.attempted, crashes.took_effect, crashes.suppressed), (4, 4, 3, 1));
    assert_eq!(line(test_cluster(5, IDLE).faults(plan), FaultKind::Crash).took_effect, 4);
}

#[test]
fn an_entry_may_begin_at_the_instant_when_another_ends() {
    let plan = vec![
        entry("a", 5, 20, target(&[0]), crash(Unsynced::None)),
        entry("b", 25, 20, target(&[1]), crash(Unsynced::None)),
    ];
    assert_eq!(line(at_most(1, plan), FaultKind::Crash).suppressed, 0);
}

#[test]
fn down_paused_and_cut_off_count_together_and_once() {
    let plan = vec![
        entry("crash", 5, 80, target(&[0]), crash(Unsynced::None)),
        isolate("cut", 10, 80, 0),
        entry("pause", 15, 80, target(&[1]), Fault::Pause { strike: StrikePoint::Between }),
        isolate("more", 20, 80, 2),
    ];
    let mut outcome = at_most(2, plan).run();
    assert_eq!([FaultKind::Crash, FaultKind::Pause].map(|kind| outcome.ledger.counts_mut(kind).took_effect), [1, 1]);
    let cuts = outcome.ledger.counts_mut(FaultKind::Partition);
    assert_eq!((cuts.took_effect, cuts.suppressed), (1, 1));
}

#[test]
fn a_node_with_a_pending_crash_counts_as_down() {
    let plan = vec![
        entry("waits", 5, 20, target(&[0]), crash_inside(StrikePoint::Inside)),
        entry("b", 10, 20, target(&[1]), crash(Unsynced::None)),
    ];
    assert_eq!(line(at_most(1, plan), FaultKind::Crash).suppressed, 1);
}

#[test]
fn a_node_that_crashes_inside_a_turn_counts_as_down_before_the_turn_ends() {
    const TICK: Handlers = Handlers { boot: |_, io| io.arm(1, Span::ms(10)), ..IDLE };
    // n0 crashes inside the turn that begins at 13, after its boot. It goes down when that turn ends at 16.
    let plan = [
        entry("inside", 5, 20, target(&[0]), crash_inside(StrikePoint::Inside)),
        entry("b", 15, 20, target(&[1]), crash(Unsynced::None)),
    ];
    let cluster = at_most(1, plan.to_vec()).service(3).with(|cluster| cluster.handlers = TICK);
    let crashes = line(cluster, FaultKind::Crash);
    assert_eq!((crashes.took_effect, crashes.suppressed), (1, 1));
}

#[test]
fn a_retired_node_counts_for_ever_and_a_spare_never() {
    let plan = vec![
        entry("retire", 5, 1, target(&[0]), Fault::Retire {}),
        entry("crash", 80, 5, target(&[1]), crash(Unsynced::None)),
    ];
    assert_eq!(line(at_most(1, plan.clone()), FaultKind::Crash).suppressed, 1);
    let layout = ClusterLayout::new(&[("node", 3, 2)]);
    assert_eq!(
        line(at_most(1, plan[1..].to_vec()).with(|cluster| cluster.layout = layout), FaultKind::Crash).suppressed,
        0
    );
}

#[test]
fn a_flapping_cut_counts_even_while_it_is_off() {
    let links = Links { shape: Shape::Isolate, cut: vec![], flaps: Some(Span::ms(10)), ..Links::default() };
    let plan = vec![
        entry("flaps", 5, 60, target(&[0]), Fault::Partition { links }),
        // Off from 15 to 25; the crash would last beyond.
        entry("crash", 18, 40, target(&[1]), crash(Unsynced::None)),
        entry("after", 70, 20, target(&[1]), crash(Unsynced::None)),
    ];
    let crashes = line(at_most(1, plan), FaultKind::Crash);
    assert_eq!((crashes.suppressed, crashes.took_effect), (1, 1));
}

#[test]
fn only_the_named_nodes_may_lose_synced_data() {
    let fragile = |plan: Vec<FaultEntry>| {
        test_cluster(5, IDLE).faults(plan).with(|cluster| cluster.plan.budgets.durability = Some(set(&[1, 2])))
    };
    let plan = || {
        vec![
            entry("a", 5, 5, target(&[1]), Fault::Wipe {}),
            entry("b", 15, 5, target(&[3]), Fault::Wipe {}),
            entry("c", 25, 5, target(&[1, 3]), Fault::Wipe {}),
            entry("d", 35, 5, target(&[3]), Fault::Damage { unsynced: Unsynced::All, what: Damage::Bit }),
            entry("e", 45, 5, target(&[3]), crash(Unsynced::None)),
        ]
    };
    let mut outcome = fragile(plan()).run();
    let lines = [FaultKind::Wipe, FaultKind::Damage, FaultKind::Crash].map(|kind| *outcome.ledger.counts_mut(kind));
    assert_eq!(lines.map(|line| (line.suppressed, line.took_effect)), [(2, 1), (1, 0), (0, 1)]);
}

#[test]
fn a_fault_on_a_node_that_is_down_has_no_effect() {
    let plan = [
        entry("a", 5, 40, target(&[0]), crash(Unsynced::None)),
        entry("b", 15, 5, target(&[0]), crash(Unsynced::None)),
        entry("c", 20, 5, target(&[0]), Fault::Pause { strike: StrikePoint::Between }),
        entry("d", 200, 5, target(&[0]), Fault::Pause { strike: StrikePoint::Between }),
    ];
    let sim = || test_cluster(2, IDLE).faults(plan.clone());
    let crashes = line(sim(), FaultKind::Crash);
    assert_eq!((crashes.attempted, crashes.took_effect), (2, 1));
    let pauses = line(sim(), FaultKind::Pause);
    assert_eq!((pauses.planned, pauses.attempted, pauses.took_effect), (2, 1, 0));
    // The crash without effect does not change the time of the restart.
    assert_eq!(sim().until(44).condition(NodeId(0)), "down");
    assert_eq!(sim().until(45).condition(NodeId(0)), "up");
}

#[test]
fn a_fault_overlaps_the_operations_that_wait_while_it_is_active() {
    const SERVER: Handlers = Handlers { request: |_, id, op, io| io.reply(id, Reply::Done(op)), ..IDLE };
    let overlapped = |at, lasts| {
        line(
            test_cluster(1, SERVER).with_requests(0, &[(20, 4)]).faults([entry(
                "slow",
                at,
                lasts,
                Target::All,
                Fault::Slow { by: Span::us(1) },
            )]),
            FaultKind::Slow,
        )
        .overlapped
    };
    // The operation lasts from 20 to about 22.
    assert_eq!([overlapped(5, 10), overlapped(5, 20), overlapped(21, 1), overlapped(30, 10)], [0, 1, 1, 0]);
}

#[test]
fn a_crash_inside_a_turn_takes_effect_in_that_turn() {
    const TICK: Handlers = Handlers { boot: |_, io| io.arm(1, Span::ms(50)), ..IDLE };
    let plan = || [entry("crash", 5, 10, target(&[0]), crash_inside(StrikePoint::After(0)))];
    let mut sim = test_cluster(1, TICK).faults(plan()).until(49);
    assert_eq!(sim.outcome().ledger.counts_mut(FaultKind::Crash).took_effect, 0);
    sim.run_until(ms(50));
    assert_eq!(sim.outcome().ledger.counts_mut(FaultKind::Crash).took_effect, 1);
}

#[test]
fn a_disk_fault_takes_effect_when_a_sync_fails_and_overlaps_the_operations_that_wait_then() {
    // n0 writes at 50; the client asks at 55, while n0 is down, and gets no answer.
    const WRITE: Handlers = Handlers {
        boot: |_, io| {
            if io.now().0 == 0 {
                io.arm(1, Span::ms(50));
            }
        },
        timer: |_, _, io| io.persist(1),
        ..IDLE
    };
    for (fault, lasts) in [(Fault::SyncFail {}, 20), (Fault::DiskFull { down: Span::ms(20) }, 90)] {
        let kind = fault.kind();
        let plan = [entry("bad", 5, lasts, target(&[0]), fault)];
        let mut sim = test_cluster(1, WRITE).with_requests(0, &[(55, 4)]).faults(plan.clone()).until(49);
        assert_eq!(sim.outcome().ledger.counts_mut(kind).took_effect, 0);
        sim.run_until(ms(99));
        let line = *sim.outcome().ledger.counts_mut(kind);
        assert_eq!((line.took_effect, line.overlapped), (1, 1), "{kind}");
        let never = test_cluster(1, IDLE).with_requests(0, &[(55, 4)]).faults(plan);
        assert_eq!((self::line(never, kind).took_effect), 0, "{kind}");
    }
}

#[test]
fn a_flapping_fault_takes_effect_once() {
    let links = Links { shape: Shape::Isolate, cut: vec![], flaps: Some(Span::ms(5)), ..Links::default() };
    let mut traced =
        test_cluster(3, IDLE).faults([entry("flaps", 5, 60, target(&[0]), Fault::Partition { links })]).run_traced();
    assert_eq!(traced.all(RecordKind::Fault).len(), 1);
    assert_eq!(traced.outcome.ledger.counts_mut(FaultKind::Partition).took_effect, 1);
    let flaps = traced.all(RecordKind::Flap);
    assert_eq!(flaps.len(), 11, "every 5 ms from 10 to 60");
    assert_eq!([flaps[0].2, flaps[1].2], ["flaps off", "flaps on"]);
}

/// Is violated at the first checkpoint at which a node is down.
struct AllLive;

impl Property<TestNode> for AllLive {
    const NAME: &'static str = "all_live";
    const ABOUT: &'static str = "no node is down at a checkpoint";

    fn new(_acts: &Handlers, _layout: &ClusterLayout) -> Self {
        Self
    }

    fn on_checkpoint(&mut self, _now: Time, nodes: ClusterView<'_, TestNode>) -> Evaluation {
        if nodes.up_nodes().count() < nodes.count() as usize {
            return Evaluation::Broken(Box::new(Evidence::new("a node is down")));
        }
        Evaluation::Held
    }
}

#[test]
fn properties_check_all_nodes_when_a_fault_takes_effect() {
    const WRITE: Handlers = Handlers { boot: |_, io| io.arm(1, Span::ms(50)), timer: |_, _, io| io.persist(1), ..IDLE };
    let faults = [
        (Fault::SyncFail {}, 53),
        (Fault::DiskFull { down: Span::ms(20) }, 53),
        (crash_inside(StrikePoint::After(0)), 50),
        (crash_inside(StrikePoint::After(9)), 53),
        (crash(Unsynced::None), 5),
    ];
    for (fault, at) in faults {
        let plan = [entry("fault", 5, 90, target(&[0]), fault.clone())];
        let outcome = test_cluster(2, WRITE).sync(3).faults(plan).with_properties::<(AllLive,)>().run();
        assert_eq!(outcome.violation.map(|violation| violation.at), Some(ms(at)), "{fault:?}");
    }
}

/// Holds if no node ever crashes, for scenarios without crashes. It counts boots even if it is not enabled.
#[derive(Default)]
struct NoCrash(Vec<u64>);

impl Property<TestNode> for NoCrash {
    const NAME: &'static str = "no_crash";
    const ABOUT: &'static str = "no node crashes";
    const OPTIONAL: bool = true;

    fn new(_acts: &Handlers, _layout: &ClusterLayout) -> Self {
        Self::default()
    }

    fn on_world_event(&mut self, _now: Time, event: &WorldEvent) -> Evaluation {
        match event {
            WorldEvent::Boot { life, .. } => self.0.push(u64::from(*life)),
            WorldEvent::Crash { node, .. } => return Evidence::new("a node crashed").node(*node).into(),
            _ => {}
        }
        Evaluation::Held
    }

    fn converged(&self, _core: &NodeSet, _nodes: ClusterView<'_, TestNode>) -> Convergence {
        Convergence::Waiting("it never converges".to_owned())
    }

    fn measurements(&self, _now: Time) -> Vec<Measure> {
        vec![Measure::new("lives", "the boot number of each boot", Reading::Counts(self.0.clone()))]
    }
}

#[test]
fn an_optional_property_is_checked_only_if_enabled_but_always_measures() {
    let run = |crashes: bool, named: &[&str]| {
        let plan = crashes.then(|| entry("fault", 5, 90, target(&[0]), crash(Unsynced::None)));
        let mut sim = test_cluster(2, IDLE).faults(plan).settle(50).with_properties::<(NoCrash, AllLive)>();
        sim.enable_properties(named);
        while sim.step() {}
        sim.outcome()
    };
    let broken = |outcome: &Outcome| outcome.violation.as_ref().map(|violation| violation.property.clone());
    let unnamed = run(true, &["all_dead"]);
    assert_eq!(broken(&unnamed).as_deref(), Some("all_live"));
    assert_eq!(unnamed.properties.iter().map(|line| line.info.name).collect::<Vec<_>>(), ["all_live"]);
    let lives = unnamed.measures.into_iter().find(|measure| measure.name == "lives");
    assert_eq!(lives.map(|measure| measure.reading), Some(Reading::Counts(vec![1, 1])));
    let named = run(true, &["no_crash"]);
    assert_eq!(broken(&named).as_deref(), Some("no_crash"));
    assert_eq!(named.properties.len(), 2);
    assert_eq!(broken(&run(false, &[])), None);
    assert_eq!(broken(&run(false, &["no_crash"])).as_deref(), Some("no_crash"), "an enabled property must converge");
}
