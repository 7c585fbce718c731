//! The two phases: what the heal ends in the core, what stays as it is outside, and how the result is determined.

use seedstorm::distribution::Distribution;
use seedstorm::fault::links::{Cut, Links, Shape};
use seedstorm::fault::{Fault, FaultEntry, StrikePoint, Target, Unsynced};
use seedstorm::history::operations::Answer;
use seedstorm::process::{ClusterLayout, Damage, NodeId, NodeSet, Ratio, Span};
use seedstorm::property::{ClusterView, Convergence, Evaluation, EventContext, NodeView, Phase, Property};
use seedstorm::sim::config::{Capacity, Outside};
use seedstorm::sim::{ChooseCore, Ending, Liveness, RecordKind};

use crate::support::{
    Fact, Handlers, IDLE, Msg, Reply, TestCluster, TestIo, TestNode, crash, crash_inside, entry, inputs, ms, notes,
    pause, set, target, test_cluster,
};

/// Every node sends the time to all others every 10 ms, and answers requests.
const CHATTER: Handlers = Handlers {
    boot: |_, io| io.arm(1, Span::ms(10)),
    timer: |_, _, io| {
        io.arm(1, Span::ms(10));
        let now = io.now().0 / 1_000_000;
        io.broadcast(Msg::Note(now));
    },
    request: |_, id, op, io| io.reply(id, Reply::Done(op)),
    ..IDLE
};

/// Four nodes, of which n0, n1 and n2 are the core. The safety phase ends at 100 ms. The protocol has a leader role, so
/// that the liveness phase lasts to its end.
fn healed(plan: impl IntoIterator<Item = FaultEntry>) -> TestCluster {
    test_cluster(4, CHATTER).settle(100).faults(plan).with(|cluster| {
        cluster.core = |_, _, _, _| Some(set(&[0, 1, 2]));
        cluster.leader = Some("leader");
    })
}

fn cut(from: &[u32], to: &[u32]) -> Links {
    Links { shape: Shape::All, cut: vec![Cut { from: set(from), to: set(to) }], flaps: None, ..Links::default() }
}

fn after_heal(notes: &[u64]) -> usize {
    notes.iter().filter(|at| **at >= 110).count()
}

#[test]
fn the_heal_ends_all_faults_in_the_core_and_none_outside() {
    let plan = [
        entry("down", 50, 900, target(&[0, 3]), crash(Unsynced::None)),
        entry("slow", 50, 900, target(&[1]), Fault::Slow { by: Span::ms(50) }),
        entry("drift", 50, 900, target(&[2]), Fault::Drift { ppm: 1_000_000 }),
        entry("pause", 50, 900, target(&[2]), pause()),
        entry("cut", 50, 900, Target::All, Fault::Partition { links: Links::default() }),
    ];
    let mut sim = healed(plan).until(100);
    assert_eq!(sim.phase(), Phase::Liveness);
    assert_eq!([0, 1, 2, 3].map(|node| sim.condition(NodeId(node))), ["up", "up", "up", "down"]);
    let shown = sim.timers(NodeId(2)).0.0;
    sim.run_until(ms(190));
    assert_eq!(sim.timers(NodeId(2)).0.0, shown + 90_000_000);
    assert_eq!(sim.condition(NodeId(3)), "down");
    assert!((0..3).all(|node| after_heal(&notes(&sim, node)) >= 8));
}

#[test]
fn a_slowed_turn_ends_with_the_fault() {
    let slowed = [entry("slow", 85, 10, target(&[0]), Fault::Slow { by: Span::secs(30) })];
    let mut sim = healed(slowed).service(3).until(100);
    assert_eq!(sim.condition(NodeId(0)), "up, inside a turn");
    // From then on, it takes its ordinary time.
    sim.run_until(ms(103));
    assert!(inputs(&sim, 0).iter().any(|(at, _)| *at == 103), "{:?}", inputs(&sim, 0));
    sim.run_until(ms(199));
    assert!(after_heal(&notes(&sim, 0)) >= 6);
}

#[test]
fn nodes_outside_the_core_stay_down_or_paused() {
    for kind in [crash(Unsynced::None), pause()] {
        let sim = healed([entry("e", 90, 20, target(&[3]), kind)]).until(199);
        assert_ne!(sim.condition(NodeId(3)), "up");
    }
}

#[test]
fn a_node_outside_the_core_stays_down_even_if_its_restart_only_waits_for_the_disk() {
    const WRITER: Handlers = Handlers {
        boot: |_, io| {
            let _ = io.write(1);
        },
        ..IDLE
    };
    let plan = [entry("kill", 90, 5, target(&[3]), Fault::Kill { strike: StrikePoint::Between })];
    let writer = || healed(plan.clone()).with(|cluster| cluster.handlers = WRITER).sync(120);
    let sim = writer().until(199);
    assert_eq!(sim.condition(NodeId(3)), "down");
    assert_eq!(sim.disk(NodeId(3)).records, [1]);
    // In the core, such a node boots as soon as its writes are synced.
    let sim = writer().with(|cluster| cluster.core = |_, _, nodes, _| Some(nodes.clone())).until(199);
    assert_eq!(sim.condition(NodeId(3)), "up");
}

#[test]
fn a_silent_outside_is_cut_off_from_the_core_in_both_directions() {
    let sim = healed([]).until(199);
    // The nodes of the core receive from two others, and the node outside receives from none.
    assert_eq!([0, 3].map(|node| after_heal(&notes(&sim, node))), [2 * 9, 0]);
}

#[test]
fn an_outside_as_is_keeps_its_open_links_into_the_core() {
    let as_is = |plan: Vec<FaultEntry>| healed(plan).with(|cluster| cluster.world.outside = Outside::AsIs).until(199);
    let open = as_is(vec![]);
    // The core receives from the node outside, which itself receives nothing.
    assert_eq!([0, 3].map(|node| after_heal(&notes(&open, node))), [3 * 9, 0]);
    // Links into the core that are cut at that instant stay cut.
    let one_way = as_is(vec![entry("cut", 50, 60, target(&[3]), Fault::Partition { links: cut(&[3], &[0, 1, 2]) })]);
    assert_eq!([0, 3].map(|node| after_heal(&notes(&one_way, node))), [2 * 9, 0]);
}

#[test]
fn a_flapping_cut_outside_the_core_stays_as_it_is_at_the_heal() {
    // At the heal, the first cut is on (since 95), and the second is off (since 95).
    for (at, hears) in [(55, 2 * 9), (45, 3 * 9)] {
        let links = Links { flaps: Some(Span::ms(10)), ..cut(&[3], &[0, 1, 2]) };
        let plan = [entry("flaps", at, 900, target(&[3]), Fault::Partition { links })];
        let sim = healed(plan).with(|cluster| cluster.world.outside = Outside::AsIs).until(199);
        assert_eq!(after_heal(&notes(&sim, 0)), hears, "from {at}");
    }
}

#[test]
fn messages_within_the_core_arrive_within_the_stated_delay() {
    let slow = || healed([]).with(|cluster| cluster.world.network.latency = Distribution::Constant(Span::ms(60)));
    let sim = slow().until(199);
    // Messages sent from 50 to 100 and still in transit at 100 arrive by 105; later ones take 5 ms.
    assert_eq!(inputs(&sim, 0).iter().filter(|(at, _)| *at == 105).count(), 2 * 6);
    assert!(
        inputs(&sim, 0)
            .iter()
            .filter(|(at, _)| *at > 105)
            .all(|(at, heard)| *heard == crate::support::ReceivedInput::Timer(1) || at % 10 == 5)
    );
}

#[test]
fn fifo_links_do_not_delay_the_healed_core() {
    let fifo = |capacity: Option<u64>| {
        let mut cluster = healed([]).with(|cluster| {
            cluster.world.network.fifo = true;
            cluster.world.network.capacity = capacity.map(Capacity::Messages);
            cluster.world.settle_delay = Span::ms(20);
        });
        let by = Distribution::Constant(Span::secs(5));
        cluster.plan.timeline = vec![entry("slow", 40, 30, Target::All, Fault::Delay { links: Links::default(), by })];
        cluster
    };
    for capacity in [None, Some(60)] {
        let sim = fifo(capacity).until(199);
        let heard = inputs(&sim, 0);
        let fresh = heard.iter().filter(
            |(at, heard)| matches!(heard, crate::support::ReceivedInput::Message(_, Msg::Note(n)) if *n >= 110 && at - n <= 20),
        );
        assert!(fresh.count() >= 2 * 6, "{capacity:?} {heard:?}");
        assert!(notes(&sim, 1).len() > 2 * 8);
    }
}

#[test]
fn nothing_is_lost_or_duplicated_in_the_core() {
    let noisy = || {
        healed([]).with(|cluster| {
            cluster.world.network.loss = "50%".parse::<Ratio>().unwrap_or_default();
            cluster.world.network.duplicate = Ratio::ALWAYS;
        })
    };
    let sim = noisy().until(199);
    assert!((0..3).all(|node| after_heal(&notes(&sim, node)) == 2 * 9));
}

#[test]
fn messages_that_a_clog_held_within_the_core_are_released() {
    let sim = healed([entry("clog", 35, 900, target(&[0]), Fault::Clog { links: cut(&[0], &[1, 3]) })]).until(199);
    let of_0 = inputs(&sim, 1)
        .into_iter()
        .filter(|(at, heard)| *at == 100 && matches!(heard, crate::support::ReceivedInput::Message(0, _)));
    assert_eq!(of_0.count(), 6);
}

#[test]
fn the_heal_cancels_pending_crashes_in_the_core() {
    // One crash waits for a turn, and the other is due inside a turn that is still in progress.
    let waiting = entry("waits", 95, 10, target(&[0]), crash_inside(StrikePoint::Inside));
    let under_way = entry("cuts", 85, 10, target(&[1]), crash_inside(StrikePoint::After(1)));
    let cluster =
        healed([waiting, under_way]).with(|cluster| cluster.world.node.service = Distribution::Constant(Span::ms(8)));
    let traced = cluster.run_traced();
    let crashes: Vec<u64> =
        traced.all(RecordKind::Crash).into_iter().map(|(at, ..)| at).filter(|at| *at > 100_000).collect();
    assert!(crashes.is_empty(), "{crashes:?}");
}

#[test]
fn a_node_that_the_heal_resumes_does_not_crash() {
    // Paused between turns, with waiting input, and with a crash that waits for a turn.
    let waiting = vec![
        entry("pause", 55, 900, target(&[0]), pause()),
        entry("crash", 60, 900, target(&[0]), crash_inside(StrikePoint::Inside)),
    ];
    // Paused inside a turn in which a crash is due.
    let both = vec![
        entry("pause", 85, 900, target(&[0]), Fault::Pause { strike: StrikePoint::Inside }),
        entry("crash", 85, 900, target(&[0]), crash_inside(StrikePoint::After(1))),
    ];
    for plan in [waiting, both] {
        let traced = healed(plan).run_traced();
        assert!(traced.all(RecordKind::Crash).is_empty());
    }
    // Its next turn is not slowed either, because that fault has ended too.
    let slowed = [
        entry("pause", 55, 900, target(&[0]), pause()),
        entry("slow", 60, 900, target(&[0]), Fault::Slow { by: Span::secs(30) }),
    ];
    assert_eq!(healed(slowed).until(100).condition(NodeId(0)), "up");
}

#[test]
fn clients_move_to_the_core_and_run_new_operations() {
    let traced = healed([entry("cut", 10, 900, target(&[3]), Fault::Partition { links: Links::default() })])
        .with(|cluster| {
            cluster.clients.clients = 2;
            cluster.clients.ops = 2;
            cluster.clients.every = Some(Span::ms(20));
            cluster.plan.clients = vec![Some(NodeId(3)), None];
        })
        .run_traced();
    let after: Vec<_> = traced.history.iter().filter(|operation| operation.invoked >= ms(100)).collect();
    assert_eq!(after.len(), 6);
    assert!(after.iter().all(|operation| operation.returned.is_some_and(|(_, answer)| answer == Answer::Ok)));
    // Operations in progress at the heal are closed with an unknown outcome.
    let before = traced.history.iter().filter(|operation| operation.invoked < ms(100));
    assert!(
        before.clone().count() >= 1
            && before.clone().all(|operation| operation.returned.is_some_and(|(at, _)| at <= ms(100)))
    );
}

fn result(cluster: TestCluster) -> (Ending, Liveness, Option<String>) {
    let outcome = cluster.run();
    (outcome.ending, outcome.liveness, outcome.violation.map(|violation| violation.property))
}

fn calm(acts: Handlers) -> TestCluster {
    test_cluster(3, acts).settle(100)
}

#[test]
fn a_core_that_answers_converges_and_one_that_does_not_fails() {
    let with_client = |acts| calm(acts).with(|cluster| cluster.clients.clients = 1);
    let (ending, liveness, violation) = result(with_client(CHATTER));
    assert_eq!((ending, violation), (Ending::Completed, None));
    assert!(matches!(liveness, Liveness::Converged { after, .. } if after < Span::ms(10)), "{liveness:?}");
    let (ending, liveness, violation) = result(with_client(IDLE).with(|cluster| cluster.leader = Some("leader")));
    assert_eq!((ending, violation.as_deref()), (Ending::Liveness, Some("convergence")));
    assert!(matches!(liveness, Liveness::Failed { .. }));
}

#[test]
fn without_a_liveness_phase_convergence_is_not_checked() {
    assert_eq!(result(test_cluster(3, IDLE)).1, Liveness::NotAsked);
}

#[test]
fn if_no_core_can_be_selected_the_liveness_check_is_skipped() {
    let cores: [ChooseCore<TestNode>; 2] = [|_, _, _, _| None, |_, _, _, _| Some(NodeSet::new())];
    for core in cores {
        let (ending, liveness, violation) = result(calm(CHATTER).with(|cluster| {
            cluster.core = core;
            cluster.clients.clients = 1;
        }));
        assert_eq!((ending, liveness, violation), (Ending::Completed, Liveness::Excused, None));
    }
}

#[test]
fn retired_refused_and_damaged_nodes_cannot_be_in_the_core() {
    let plan = [
        entry("retire", 10, 5, target(&[0]), Fault::Retire {}),
        entry("damage", 90, 50, target(&[1]), Fault::Damage { unsynced: Unsynced::All, what: Damage::Bit }),
        entry("crash", 90, 50, target(&[2]), crash(Unsynced::None)),
    ];
    let (_, liveness, _) = result(test_cluster(4, IDLE).settle(100).faults(plan));
    assert!(matches!(liveness, Liveness::Converged { ref core, .. } if *core == set(&[2, 3])), "{liveness:?}");
}

#[test]
fn a_run_without_the_required_facts_is_reported_as_empty() {
    const ELECTS: Handlers = Handlers { boot: |_, io| io.fact(Fact::Elected(1)), ..IDLE };
    let empty = |acts| test_cluster(2, acts).with(|cluster| cluster.progress_facts = &["elected"]).run().empty;
    assert_eq!(empty(ELECTS), None);
    assert!(empty(IDLE).is_some_and(|why| why.contains("elected")));
}

/// n0 is the leader; its epoch grows every 10 ms.
const RESTLESS: Handlers = Handlers {
    boot: |state, io| {
        state.role = if io.me() == NodeId(0) { "leader" } else { "" };
        io.arm(1, Span::ms(10));
    },
    timer: |state, _, io| {
        state.epoch += 1;
        io.arm(1, Span::ms(10));
    },
    ..IDLE
};

#[test]
fn a_leader_must_be_stable_in_the_second_half() {
    const STEADY: Handlers = Handlers { boot: RESTLESS.boot, ..IDLE };
    let led = |acts| result(calm(acts).with(|cluster| cluster.leader = Some("leader")));
    assert_eq!((led(STEADY).0, led(STEADY).2), (Ending::Completed, None));
    assert_eq!((led(RESTLESS).0, led(RESTLESS).2.as_deref()), (Ending::Liveness, Some("stable_leader")));
    assert_eq!(led(IDLE).2.as_deref(), Some("stable_leader"));
    assert!(matches!(led(RESTLESS).1, Liveness::Failed { .. }));
}

fn write(io: TestIo<'_, '_>) {
    let _ = io.write(1);
}

#[test]
fn an_endless_instant_and_an_endless_run_are_stopped() {
    const TIMERS: Handlers =
        Handlers { boot: |_, io| io.arm(1, Span::ZERO), timer: |_, _, io| io.arm(1, Span::ZERO), ..IDLE };
    const SELF: Handlers = Handlers {
        boot: |_, io| io.send(io.me(), Msg::Note(0)),
        message: |_, _, msg, io| io.send(io.me(), msg),
        ..IDLE
    };
    const WRITES: Handlers = Handlers { boot: |_, io| write(io), synced: |_, _, io| write(io), ..IDLE };
    for acts in [TIMERS, SELF, WRITES] {
        let outcome = test_cluster(1, acts).run();
        assert_eq!((outcome.ending, outcome.ended_at), (Ending::OutOfEvents, ms(0)));
        assert!(outcome.events <= 20_010);
    }
    let long = test_cluster(4, CHATTER).with(|cluster| cluster.world.run_for = Span::secs(1_000)).run();
    assert_eq!(long.ending, Ending::OutOfEvents);
    assert_eq!(long.liveness, Liveness::NotAsked);
    assert_eq!(
        test_cluster(4, CHATTER).settle(50).with(|cluster| cluster.world.run_for = Span::secs(1_000)).run().liveness,
        Liveness::NotReached
    );
}

#[test]
fn the_phases_are_part_of_the_trace() {
    let traced = calm(IDLE).run_traced();
    let phases: Vec<_> =
        traced.all(RecordKind::Phase).into_iter().map(|(at, _, detail)| (at, detail.to_owned())).collect();
    assert_eq!(phases[0], (100_000, "liveness {n0-n2}".to_owned()));
    assert_eq!(phases[1].1, "over");
    assert_eq!(phases.len(), 2);
}

/// Has converged after every other turn.
struct EveryOtherTurn(bool);

impl Property<TestNode> for EveryOtherTurn {
    const NAME: &'static str = "every_other_turn";
    const ABOUT: &'static str = "there was an even number of turns";

    fn new(_acts: &Handlers, _layout: &ClusterLayout) -> Self {
        Self(true)
    }

    fn on_turn(&mut self, _at: EventContext, _view: NodeView<'_, TestNode>) -> Evaluation {
        self.0 = !self.0;
        Evaluation::Held
    }

    fn converged(&self, _core: &NodeSet, _nodes: ClusterView<'_, TestNode>) -> Convergence {
        if self.0 { Convergence::Done } else { Convergence::Waiting("the number of turns is odd".to_owned()) }
    }
}

#[test]
fn a_core_must_stay_converged_for_the_required_time() {
    const TICKS: Handlers =
        Handlers { boot: |_, io| io.arm(1, Span::ms(7)), timer: |_, _, io| io.arm(1, Span::ms(7)), ..IDLE };
    let run = |steady: Span| {
        let cluster = test_cluster(1, TICKS).settle(100).with(|cluster| cluster.stability_window = steady);
        let mut sim = cluster.with_properties::<(EveryOtherTurn,)>();
        while sim.step() {}
        sim.outcome()
    };
    assert!(matches!(run(Span::ZERO).liveness, Liveness::Converged { .. }));
    assert!(matches!(run(Span::ms(3)).liveness, Liveness::Converged { .. }), "it stays converged for 7 ms");
    let broken = run(Span::ms(20)).violation.expect("it never stays converged for 20 ms");
    assert_eq!(broken.property, "every_other_turn");
}
