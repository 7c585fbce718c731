//! Links: cuts of every shape, clogs, loss, delay, duplication, order, capacity, and fates that a plan fixes.

use seedstorm::distribution::Distribution;
use seedstorm::fault::links::{Cut, Links, Shape};
use seedstorm::fault::{Fault, FaultEntry, FixedFate, LinkEnd, MessageOverride, Noise, Unsynced};
use seedstorm::process::{ClientId, NodeId, Ratio, Span};
use seedstorm::sim::RecordKind;
use seedstorm::sim::config::Capacity;
use seedstorm::sim::config::LinkConfig;

use crate::support::{
    Handlers, IDLE, Msg, ReceivedInput, TestCluster, crash, entry, inputs, ms, notes, set, target, test_cluster,
};

/// Every node sends its number to all others every 10 ms.
const CHATTER: Handlers = Handlers {
    boot: |_, io| io.arm(1, Span::ms(10)),
    timer: |_, _, io| {
        io.arm(1, Span::ms(10));
        io.broadcast(Msg::Note(io.me().0.into()));
    },
    ..IDLE
};

/// n0 sends 1, 2, 3 … to n1, one every millisecond.
const STREAM: Handlers = Handlers {
    boot: |_, io| {
        if io.me() == NodeId(0) {
            io.arm(1, Span::ms(1));
        }
    },
    timer: |state, _, io| {
        state.n += 1;
        io.arm(1, Span::ms(1));
        io.send(NodeId(1), Msg::Note(state.n));
    },
    ..IDLE
};

fn shape(shape: Shape) -> Links {
    Links { shape, ..Links::default() }
}

fn cut(from: &[u32], to: &[u32]) -> Links {
    Links { shape: Shape::All, cut: vec![Cut { from: set(from), to: set(to) }], flaps: None, ..Links::default() }
}

fn partition(id: &str, at: u64, lasts: u64, links: Links) -> FaultEntry {
    entry(id, at, lasts, target(&[0]), Fault::Partition { links })
}

/// For each of `n` nodes, the nodes that it received messages from while this cut was active.
fn reached(links: Links, n: u32) -> Vec<Vec<u64>> {
    let mut sim = test_cluster(n, CHATTER).faults([partition("cut", 5, 80, links)]).until(80);
    let hears = (0..n).map(|node| {
        let mut notes = notes(&sim, node);
        notes.sort_unstable();
        notes.dedup();
        notes
    });
    let hears = hears.collect();
    sim.run_until(ms(99));
    hears
}

#[test]
fn an_isolated_node_reaches_no_other_and_is_reached_by_none() {
    let hears = reached(shape(Shape::Isolate), 5);
    assert!(hears[0].is_empty());
    assert!(hears[1..].iter().all(|of| of.len() == 3 && !of.contains(&0)));
}

#[test]
fn halves_and_minorities_communicate_only_internally() {
    for (kind, sizes) in [(Shape::Halves, 2..=3), (Shape::Minority, 1..=2)] {
        let hears = reached(shape(kind), 5);
        let near = hears[0].len() + 1;
        assert!(sizes.contains(&near), "{kind:?} {near}");
        for node in 0..5 {
            let with_target = node == 0 || hears[0].contains(&(node as u64));
            assert_eq!(hears[node].len() + 1, if with_target { near } else { 5 - near });
        }
    }
}

#[test]
fn over_a_bridge_only_the_target_reaches_both_halves() {
    let hears = reached(shape(Shape::Bridge), 5);
    assert_eq!(hears[0].len(), 4);
    assert!(hears[1..].iter().all(|of| of.len() == 2 && of.contains(&0)));
}

#[test]
fn in_a_ring_each_node_receives_from_two() {
    assert!(reached(shape(Shape::Ring), 6).iter().all(|of| of.len() == 2));
}

#[test]
fn a_single_link_is_cut_both_ways() {
    let hears = reached(shape(Shape::Link), 4);
    assert_eq!(hears.iter().map(Vec::len).sum::<usize>(), 10);
    assert_eq!(hears[0].len(), 2);
}

#[test]
fn one_way_cuts_one_direction_only() {
    let hears = reached(shape(Shape::OneWay), 4);
    let out = hears[1..].iter().filter(|of| of.contains(&0)).count();
    assert!(matches!((hears[0].len(), out), (0, 3) | (3, 0)), "{hears:?}");
    let hears = reached(cut(&[0], &[1]), 2);
    assert_eq!(hears, [vec![1], vec![]]);
}

#[test]
fn every_link_can_be_cut() {
    assert!(reached(shape(Shape::All), 3).iter().all(Vec::is_empty));
}

#[test]
fn a_cut_drops_messages_when_they_are_sent_and_when_they_arrive() {
    let slow = |plan| {
        test_cluster(2, STREAM)
            .with(|cluster| cluster.world.network.latency = Distribution::Constant(Span::ms(10)))
            .faults(plan)
    };
    // The latency is 10 ms. Messages sent from 11 to 19 are dropped when they arrive, and those sent from 20 to 29 when
    // they are sent.
    let sim = slow([partition("cut", 20, 10, cut(&[0], &[1]))]).until(60);
    let notes = notes(&sim, 1);
    assert_eq!(
        notes.iter().copied().filter(|n| (5..40).contains(n)).collect::<Vec<_>>(),
        (5..=10).chain(30..40).collect::<Vec<_>>()
    );
    let traced = slow([partition("cut", 20, 10, cut(&[0], &[1]))]).run_traced();
    assert_eq!(traced.outcome.counters.cut, 19);
}

#[test]
fn cuts_stack_and_each_ends_only_itself() {
    let plan = [partition("a", 10, 20, cut(&[0], &[1])), partition("b", 20, 30, cut(&[0], &[1]))];
    let notes = notes(&test_cluster(2, STREAM).faults(plan).until(90), 1);
    assert_eq!(
        notes.iter().copied().filter(|n| (5..55).contains(n)).collect::<Vec<_>>(),
        (5..10).chain(50..55).collect::<Vec<_>>()
    );
}

#[test]
fn a_clogged_link_holds_and_releases_in_order() {
    let clog = entry("clog", 10, 20, target(&[0]), Fault::Clog { links: cut(&[0], &[1]) });
    let sim = test_cluster(2, STREAM).faults([clog]).until(60);
    assert_eq!(notes(&sim, 1), (1..60).collect::<Vec<_>>());
    let at_the_end = inputs(&sim, 1).iter().filter(|(at, _)| *at == 30).count();
    assert_eq!(at_the_end, 20);
}

#[test]
fn clogs_stack() {
    let clog = |id, at, lasts| entry(id, at, lasts, target(&[0]), Fault::Clog { links: cut(&[0], &[1]) });
    let sim = test_cluster(2, STREAM).faults([clog("a", 10, 20), clog("b", 20, 30)]).until(70);
    assert_eq!(notes(&sim, 1), (1..70).collect::<Vec<_>>());
    assert!(!inputs(&sim, 1).iter().any(|(at, _)| (11..50).contains(at)));
}

#[test]
fn loss_delay_and_duplicate_faults_affect_their_links() {
    let on = |kind| test_cluster(3, CHATTER).faults([entry("e", 5, 50, target(&[0]), kind)]).run_traced();
    let links = || cut(&[0], &[1]);
    let lost = on(Fault::Loss { links: links(), odds: Ratio::ALWAYS });
    assert_eq!(lost.all(RecordKind::Lost), [10, 20, 30, 40, 50].map(|at| (at * 1_000, "n0", "")));
    let late = on(Fault::Delay { links: links(), by: Distribution::Constant(Span::ms(4)) });
    let from_0 = late
        .records
        .iter()
        .filter(|record| record.what == RecordKind::Deliver && record.on == "n1" && record.peer == "n0");
    assert_eq!(from_0.map(|record| record.at.0 / 1_000_000).take(6).collect::<Vec<_>>(), [15, 25, 35, 45, 55, 61]);
    let twice = on(Fault::Duplicate { links: links(), odds: Ratio::ALWAYS });
    assert_eq!((twice.outcome.counters.doubled, twice.all(RecordKind::Twice)[0].1), (5, "n0"));
}

#[test]
fn one_link_may_differ_from_the_rest() {
    let link = LinkConfig {
        from: NodeId(0),
        to: NodeId(1),
        latency: Some(Distribution::Constant(Span::ms(7))),
        loss: None,
        duplicate: Some(Ratio::ALWAYS),
        capacity: None,
        fifo: None,
    };
    let sim = test_cluster(3, CHATTER).with(|cluster| cluster.world.network.links = vec![link]).until(19);
    let from = |node, sender| {
        inputs(&sim, node)
            .into_iter()
            .filter(|(_, heard)| *heard == ReceivedInput::Message(sender, Msg::Note(sender.into())))
            .map(|(at, _)| at)
            .collect::<Vec<_>>()
    };
    assert_eq!((from(1, 0), from(1, 2), from(0, 1)), (vec![17, 17], vec![11], vec![11]));
}

#[test]
fn a_link_keeps_its_order_until_one_end_crashes() {
    let jumpy = |fifo, plan: Vec<FaultEntry>| {
        test_cluster(2, STREAM).faults(plan).with(|cluster| {
            cluster.world.network.fifo = fifo;
            cluster.world.network.latency = Distribution::Uniform(Span::ms(1), Span::ms(15));
        })
    };
    let in_order = |notes: &[u64]| notes.is_sorted();
    assert!(!in_order(&notes(&jumpy(false, vec![]).until(90), 1)));
    assert!(in_order(&notes(&jumpy(true, vec![]).until(90), 1)));
    // A slow message from before the crash is overtaken by messages from after it.
    let slow = |n| MessageOverride {
        from: LinkEnd::Node(NodeId(0)),
        to: LinkEnd::Node(NodeId(1)),
        kind: "note".to_owned(),
        nth: n,
        sent_at: None,
        fate: FixedFate::Deliver(Span::ms(30)),
    };
    let sim = jumpy(true, vec![entry("crash", 20, 0, target(&[0]), crash(Unsynced::None))])
        .with(|cluster| cluster.plan.messages = vec![slow(19)])
        .until(90);
    assert!(!in_order(&notes(&sim, 1)));
}

#[test]
fn a_limited_capacity_queues_messages() {
    let sim = test_cluster(2, STREAM)
        .with(|cluster| cluster.world.network.capacity = Some(Capacity::Messages(500)))
        .until(40);
    // One arrives every 2 ms, although one is sent every millisecond.
    assert_eq!(inputs(&sim, 1).iter().map(|(at, _)| *at).take(5).collect::<Vec<_>>(), [4, 6, 8, 10, 12]);
}

#[test]
fn a_flapping_cut_is_switched_off_and_on() {
    let links = Links { flaps: Some(Span::ms(10)), ..cut(&[0], &[1]) };
    let plan = [partition("flaps", 20, 50, links)];
    let notes = notes(&test_cluster(2, STREAM).faults(plan).until(99), 1);
    // Off from 30 to 40 and from 50 to 60, over at 70.
    let through = |range: std::ops::Range<u64>| notes.iter().filter(|n| range.contains(n)).count();
    assert_eq!(
        [
            through(10..20),
            through(21..29),
            through(31..39),
            through(41..49),
            through(51..59),
            through(61..69),
            through(71..79)
        ],
        [10, 0, 8, 0, 8, 0, 8]
    );
}

#[test]
fn calm_noise_has_a_constant_delay_and_no_loss_from_its_instant_on() {
    let sim = test_cluster(2, STREAM).with(|cluster| {
        cluster.world.network.loss = Ratio::ALWAYS;
        cluster.plan.noise = Noise::Calm { from: ms(20), delay: Span::ms(3) };
    });
    let sim = sim.until(40);
    assert_eq!(inputs(&sim, 1).first(), Some(&(23, ReceivedInput::Message(0, Msg::Note(20)))));
    assert_eq!(notes(&sim, 1), (20..38).collect::<Vec<_>>());
}

#[test]
fn calm_noise_does_not_disable_the_faults_of_the_plan() {
    let loss = entry("loss", 10, 20, target(&[0]), Fault::Loss { links: cut(&[0], &[1]), odds: Ratio::ALWAYS });
    let sim = test_cluster(2, STREAM)
        .faults([loss])
        .with(|cluster| cluster.plan.noise = Noise::Calm { from: ms(0), delay: Span::ms(1) });
    assert!(!notes(&sim.until(60), 1).iter().any(|n| (11..30).contains(n)));
}

fn fixed(from: LinkEnd, to: LinkEnd, kind: &str, nth: u64, fate: FixedFate) -> MessageOverride {
    MessageOverride { from, to, kind: kind.to_owned(), nth, sent_at: None, fate }
}

#[test]
fn a_plan_fixes_the_fate_of_single_messages_and_unmatched_ones_are_reported() {
    let (n0, n1) = (LinkEnd::Node(NodeId(0)), LinkEnd::Node(NodeId(1)));
    let overrides = vec![
        fixed(n0, n1, "note", 3, FixedFate::Drop),
        fixed(n0, n1, "note", 5, FixedFate::Twice(Span::ms(1), Span::ms(20))),
        fixed(n0, n1, "note", 7, FixedFate::Deliver(Span::ms(9))),
        fixed(n1, n0, "note", 1, FixedFate::Drop),
        fixed(n0, n1, "token", 1, FixedFate::Drop),
    ];
    let traced = test_cluster(2, STREAM).with(|cluster| cluster.plan.messages = overrides.clone()).run_traced();
    assert_eq!(traced.outcome.unmatched, overrides[3..]);
    let sim = test_cluster(2, STREAM).with(|cluster| cluster.plan.messages = overrides).until(30);
    assert_eq!(notes(&sim, 1)[..6], [1, 2, 4, 5, 6, 8]);
    assert_eq!(
        inputs(&sim, 1)
            .iter()
            .filter(|(_, heard)| *heard == ReceivedInput::Message(0, Msg::Note(5)))
            .map(|(at, _)| *at)
            .collect::<Vec<_>>(),
        [6, 25]
    );
}

/// Answers every request.
const SERVER: Handlers = Handlers { request: |_, id, op, io| io.reply(id, crate::support::Reply::Done(op)), ..IDLE };

#[test]
fn requests_and_replies_can_be_fixed_too() {
    let client = LinkEnd::Client { client: ClientId(0) };
    let n0 = LinkEnd::Node(NodeId(0));
    let with = |list: Vec<MessageOverride>| {
        test_cluster(1, SERVER).with_requests(0, &[(10, 2)]).with(|cluster| cluster.plan.messages = list).run_traced()
    };
    let lost = with(vec![fixed(client, n0, "request", 1, FixedFate::Drop)]);
    let late = with(vec![fixed(n0, client, "reply", 1, FixedFate::Deliver(Span::ms(5)))]);
    let returned = |traced: &crate::support::TracedRun| traced.history[0].returned.map(|(at, _)| at.0 / 1_000_000);
    assert_eq!((returned(&lost), returned(&late)), (Some(22), Some(16)));
    assert!(lost.outcome.unmatched.is_empty() && late.outcome.unmatched.is_empty());
}

#[test]
fn a_co_located_client_shares_the_links_of_its_node_and_a_remote_one_does_not() {
    let ask = |stands: Option<u32>| -> TestCluster {
        test_cluster(2, SERVER)
            .with_requests(0, &[(10, 2)])
            .with(|cluster| cluster.plan.clients = vec![stands.map(NodeId)])
    };
    let returned = |cluster: TestCluster| {
        let traced = cluster.faults([partition("cut", 5, 30, shape(Shape::Isolate))]).run_traced();
        traced.history[0].returned.map(|(at, _)| at.0 / 1_000_000)
    };
    assert_eq!(returned(ask(None)), Some(12));
    // No link separates a client from the node that it is co-located with.
    assert_eq!(returned(ask(Some(0))), Some(12));
    assert_ne!(returned(ask(Some(1))), Some(12));
}
