//! Tests of a protocol from outside the crate, as its author would write them: many seeds of a scenario, and single
//! runs step by step. The protocol is that of `examples/token_ring`, which builds a program with all commands for it.

#[path = "../../examples/token_ring/protocol.rs"]
pub(crate) mod protocol;

use crate::explained::explained;
use protocol::{Fact, Msg, TokenRing};
use seedstorm::fault::FaultPlan;
use seedstorm::process::turn::Input;
use seedstorm::process::{ClusterLayout, Io, MonotonicTime, NodeId, Outbox, Process, SingleValueDisk, WallTime};
use seedstorm::rng::Seed;
use seedstorm::runner::{self, ProtocolRunner, SimOf};
use seedstorm::scenario::Document;
use seedstorm::time::Time;

const STORMS: &str = "examples/token_ring/scenarios/storms.json";

#[test]
fn the_token_ring_passes_under_heavy_faults() {
    let seeds = crate::scaled(800);
    let tally = seedstorm::check::<TokenRing>(STORMS).seeds(seeds);
    assert_eq!((tally.runs, tally.empty, tally.excused), (seeds, 0, 0));
}

#[test]
fn injected_bugs_violate_what_their_scenarios_expect() {
    seedstorm::check::<TokenRing>("examples/token_ring/scenarios/duplicate-token.json").seeds(50);
    seedstorm::check::<TokenRing>("examples/token_ring/scenarios/unsynced-token.json").seeds(50);
}

#[test]
fn a_protocol_can_explain_its_violations() {
    let scenario = std::fs::read_to_string(STORMS).unwrap();
    let explanation =
        (0..50).find_map(|seed| explained(ProtocolRunner::<TokenRing>::NEW, &scenario, "duplicate-token", seed));
    insta::assert_snapshot!(explanation.unwrap());
}

/// Returns a run of three nodes without faults. Messages take 2 ms, and a node stays inside for 10 ms.
fn calm() -> SimOf<TokenRing> {
    let text = r#"{ "seedstorm": 1, "protocol": "token-ring", "nodes": 3, "params": { "stay": "10ms" },
                    "network": { "latency": "2ms" }, "disk": { "sync": "0s" }, "run_for": "1s", "settle": "0ms" }"#;
    let document = Document::parse(text).unwrap();
    let (scenario, plan): (_, FaultPlan) =
        runner::prepare(ProtocolRunner::<TokenRing>::NEW, &document, Seed(1)).unwrap();
    runner::sim::<TokenRing>(&scenario, plan).unwrap()
}

const fn ms(at: u64) -> Time {
    Time(at * 1_000_000)
}

fn role(sim: &SimOf<TokenRing>, node: u32) -> &'static str {
    sim.node(NodeId(node)).unwrap().status().role
}

#[test]
fn a_run_can_be_stepped_and_inspected() {
    let mut sim = calm();
    sim.run_until(ms(3));
    assert_eq!([0, 1, 2].map(|node| role(&sim, node)), ["waiting", "holder", "waiting"]);
    assert_eq!(*sim.disk(NodeId(1)), SingleValueDisk(1));
    sim.run_until(ms(15));
    assert_eq!([0, 1, 2].map(|node| role(&sim, node)), ["waiting", "waiting", "holder"]);
    while sim.step() {}
    assert!(sim.outcome().violation.is_none());
}

#[test]
fn an_old_token_is_ignored_and_a_forged_one_is_caught() {
    let mut sim = calm();
    sim.run_until(ms(3));
    sim.inject(NodeId(1), Input::Message { from: NodeId(0), msg: Msg::Pass(1) });
    sim.run_until(ms(4));
    assert!(sim.violation().is_none());
    sim.inject(NodeId(0), Input::Message { from: NodeId(2), msg: Msg::Pass(99) });
    let violation = sim.violation().expect("two nodes are inside");
    assert_eq!(violation.property, "mutual_exclusion");
    assert_eq!(violation.evidence.to_string(), "two nodes inside at once: first 1, second 99");
}

#[test]
fn a_handler_can_be_called_without_a_simulation() {
    use seedstorm::process::Effect;
    use seedstorm::protocol::{Protocol, Setup};

    let layout = ClusterLayout::single("member", 3);
    let config = TokenRing::config(&Setup { params: &Default::default(), bug: None, layout: &layout }).unwrap();
    let mut outbox = Outbox::default();
    let mut io = Io::new(NodeId(1), (MonotonicTime(0), WallTime(0)), &layout, &config, &mut outbox);
    let mut node = TokenRing::boot(&SingleValueDisk(0), &mut io);
    node.on_message(NodeId(0), Msg::Pass(1), &mut io);
    assert_eq!(outbox.effects.make_contiguous()[..2], [Effect::Persist(1), Effect::Fact(Fact::Entered(1))]);
    assert_eq!(outbox.effects.back(), Some(&Effect::Send { to: NodeId(0), msg: Msg::Ack(1) }));
}
