//! Each property on hand-made sequences of facts and events.

use super::{DetectionBound, StrongAccuracy, WeakAccuracy};
use crate::heartbeat::swim::SwimParams;
use crate::heartbeat::{
    ActiveParams, Clocks, DetectorParams, Fact, Heartbeat, HeartbeatConfig, HeartbeatParams, PassiveParams,
};
use crate::tests::{HELD, SKIP, verdict_text};
use seedstorm_model::process::Span;
use seedstorm_model::property::measure::Reading;
use seedstorm_model::property::{ClusterLayout, EventContext, NodeId, Phase, Property, Time, WorldEvent};
use seedstorm_model::protocol::Setup;

/// A property for three nodes that watch each other. The default detector notices a crash within 400 ms.
struct Harness<C>(C);

impl<C: Property<Heartbeat>> Harness<C> {
    fn new() -> Self {
        Self::with(DetectorParams::default())
    }

    fn with(detector: DetectorParams) -> Self {
        let layout = ClusterLayout::single("member", 3);
        let params = HeartbeatParams { detector, ..HeartbeatParams::default() };
        let config = HeartbeatConfig::new(&Setup { params: &params, bug: None, layout: &layout }).unwrap();
        let mut harness = Self(C::new(&config, &layout));
        for node in 0..3 {
            harness.event(0, &WorldEvent::Boot { node: NodeId(node), life: 1 });
        }
        harness
    }

    fn event(&mut self, ms: u64, event: &WorldEvent) -> String {
        verdict_text(self.0.on_world_event(at(ms), event))
    }

    fn crash(&mut self, ms: u64, node: u32) -> String {
        self.event(ms, &WorldEvent::Crash { node: NodeId(node), lost_disk: false })
    }

    fn pause(&mut self, ms: std::ops::Range<u64>, node: u32) {
        self.event(ms.start, &WorldEvent::Pause { node: NodeId(node) });
        self.event(ms.end, &WorldEvent::Resume { node: NodeId(node) });
    }

    fn boot(&mut self, ms: u64, node: u32) -> String {
        self.event(ms, &WorldEvent::Boot { node: NodeId(node), life: 2 })
    }

    fn suspects(&mut self, ms: u64, node: u32, peer: u32) -> String {
        verdict_text(
            self.0.on_fact(EventContext { now: at(ms), node: NodeId(node), life: 1 }, &Fact::Suspected(NodeId(peer))),
        )
    }

    fn trusts(&mut self, ms: u64, node: u32, peer: u32) -> String {
        verdict_text(
            self.0.on_fact(EventContext { now: at(ms), node: NodeId(node), life: 1 }, &Fact::Trusted(NodeId(peer))),
        )
    }

    fn reading(&self, ms: u64, name: &str) -> Reading {
        self.0.measurements(at(ms)).into_iter().find(|measure| measure.name == name).unwrap().reading
    }

    fn times(&self, ms: u64, name: &str) -> Option<Vec<Span>> {
        let measures = self.0.measurements(at(ms));
        measures.into_iter().find(|measure| measure.name == name).map(|measure| match measure.reading {
            Reading::Times(times) => times,
            other => panic!("{other:?}"),
        })
    }
}

const fn at(ms: u64) -> Time {
    Time(ms * 1_000_000)
}

#[test]
fn strong_accuracy_allows_suspicion_only_after_an_outage() {
    let mut harness = Harness::<StrongAccuracy>::new();
    assert_eq!(harness.suspects(50, 0, 1), "a node that is up is suspected");
    harness.crash(100, 1);
    assert_eq!(harness.suspects(200, 0, 1), HELD);
    harness.boot(300, 1);
    assert_eq!(harness.suspects(700, 2, 1), HELD, "the heartbeats that it did not send are still missing");
    assert_eq!(harness.suspects(701, 2, 1), "a node that is up is suspected");
    harness.event(800, &WorldEvent::Pause { node: NodeId(2) });
    assert_eq!(harness.suspects(900, 0, 2), HELD);
    assert_eq!(harness.suspects(900, 2, 0), "a node that is up is suspected", "its own pause is no excuse");
    // Node 1 was down until 300, and node 0 acts on what it knew before its pause.
    let mut harness = Harness::<StrongAccuracy>::new();
    harness.crash(100, 1);
    harness.boot(300, 1);
    harness.event(600, &WorldEvent::Pause { node: NodeId(0) });
    harness.event(2_000, &WorldEvent::Resume { node: NodeId(0) });
    assert_eq!(harness.suspects(2_000, 0, 1), HELD);
    assert_eq!(harness.suspects(2_000, 0, 2), "a node that is up is suspected");
    harness.pause(2_050..3_000, 0);
    assert_eq!(harness.suspects(3_050, 0, 1), HELD, "node 0 has run for 400 ms since node 1 returned");
    assert_eq!(harness.suspects(3_051, 0, 1), "a node that is up is suspected");
}

#[test]
fn only_swim_may_suspect_a_running_node_after_a_pause_between_events() {
    let short_timeout = ActiveParams { every: Span::ms(200), timeout: Span::ms(50) };
    let mut harness = Harness::<StrongAccuracy>::with(DetectorParams::Active(short_timeout));
    harness.pause(100..900, 0);
    assert_eq!(harness.suspects(900, 0, 1), "a node that is up is suspected");
    let mut harness = Harness::<StrongAccuracy>::with(DetectorParams::Swim(SwimParams::default()));
    assert_eq!(harness.suspects(50, 0, 1), "a node that is up is suspected");
    harness.pause(100..900, 2);
    assert_eq!(harness.suspects(1_000, 0, 1), HELD);
    assert_eq!(harness.suspects(600_000, 0, 1), "a node that is up is suspected");
}

#[test]
fn a_pause_of_the_watcher_extends_the_bound_only_with_estimated_clocks() {
    for (clocks, bound) in [(Clocks::Synchronised, 400), (Clocks::Estimated, 500 + 200)] {
        let detector = DetectorParams::Passive(PassiveParams { clocks, ..PassiveParams::default() });
        let mut harness = Harness::<DetectionBound>::with(detector);
        harness.pause(100..300, 0);
        harness.pause(400..900, 1);
        harness.crash(1_000, 1);
        assert_eq!(harness.suspects(1_000 + bound, 0, 1), HELD);
        assert_eq!(harness.suspects(1_001 + bound, 0, 1), "a crash is noticed late");
    }
}

#[test]
fn weak_accuracy_needs_one_node_that_is_never_suspected() {
    let over = WorldEvent::Phase(Phase::Over);
    let mut harness = Harness::<WeakAccuracy>::new();
    harness.suspects(50, 0, 1);
    harness.suspects(50, 0, 2);
    assert_eq!(harness.event(60, &over), HELD);
    harness.crash(70, 0);
    assert_eq!(harness.event(80, &over), "every node that never crashed was suspected");
    harness.crash(90, 1);
    harness.crash(90, 2);
    assert_eq!(harness.event(100, &over), SKIP, "every node has crashed, so it does not apply");
}

#[test]
fn detection_bound_needs_a_timely_and_lasting_suspicion() {
    let mut harness = Harness::<DetectionBound>::new();
    harness.crash(100, 1);
    assert_eq!(harness.suspects(300, 0, 1), HELD);
    assert_eq!(harness.suspects(500, 2, 1), HELD);
    assert_eq!(harness.event(501, &WorldEvent::Cut), HELD);
    assert_eq!(harness.trusts(600, 0, 1), "a node that is down is trusted again");
    let mut harness = Harness::<DetectionBound>::new();
    harness.crash(100, 1);
    harness.suspects(300, 0, 1);
    assert_eq!(harness.event(501, &WorldEvent::Cut), "a crash is not noticed in time");
    let mut harness = Harness::<DetectionBound>::new();
    harness.crash(100, 1);
    assert_eq!(harness.suspects(501, 0, 1), "a crash is noticed late");
}

#[test]
fn detection_bound_starts_anew_for_restarted_watchers() {
    let mut harness = Harness::<DetectionBound>::new();
    harness.crash(100, 1);
    harness.crash(150, 0);
    harness.suspects(200, 2, 1);
    harness.suspects(200, 2, 0);
    harness.boot(400, 0);
    assert_eq!(harness.event(600, &WorldEvent::Cut), HELD, "node 2 noticed, and node 0 has until 800");
    assert_eq!(harness.suspects(800, 0, 1), HELD);
    harness.event(900, &WorldEvent::Pause { node: NodeId(2) });
    harness.crash(950, 0);
    assert_eq!(harness.event(1_400, &WorldEvent::Resume { node: NodeId(2) }), SKIP);
    assert_eq!(harness.suspects(1_800, 2, 0), HELD);
}

#[test]
fn detection_time_ends_at_the_lasting_suspicion() {
    let mut harness = Harness::<DetectionBound>::new();
    harness.suspects(50, 2, 1);
    harness.crash(100, 1);
    harness.suspects(150, 0, 1);
    harness.trusts(160, 0, 1);
    harness.suspects(400, 0, 1);
    assert_eq!(harness.times(450, "detection_time"), Some(vec![Span::ms(300), Span::ZERO]));
    harness.boot(600, 1);
    harness.trusts(700, 0, 1);
    assert_eq!(
        harness.times(800, "detection_time"),
        Some(vec![Span::ms(300), Span::ZERO]),
        "later changes do not count"
    );
    assert_eq!(harness.reading(800, "noticed"), Reading::Share { part: 2, whole: 2 });
    harness.trusts(900, 2, 1);
    // No node notices the next crash before it is over. Of two watchers, only one notices the crash after that in time.
    harness.crash(1_000, 1);
    harness.boot(1_100, 1);
    assert_eq!(harness.reading(1_200, "noticed"), Reading::Share { part: 2, whole: 4 });
    harness.crash(2_000, 1);
    harness.suspects(2_100, 0, 1);
    assert_eq!(harness.reading(2_400, "noticed"), Reading::Share { part: 3, whole: 5 });
    assert_eq!(harness.reading(2_401, "noticed"), Reading::Share { part: 3, whole: 6 });
}

#[test]
fn detection_time_counts_from_the_first_crash_of_an_outage() {
    let mut harness = Harness::<DetectionBound>::new();
    harness.crash(100, 1);
    harness.suspects(300, 0, 1);
    harness.crash(350, 1);
    harness.suspects(400, 2, 1);
    harness.event(450, &WorldEvent::Retire { node: NodeId(1) });
    assert_eq!(harness.times(500, "detection_time"), Some(vec![Span::ms(200), Span::ms(300)]));
    assert_eq!(
        harness.trusts(501, 0, 1),
        "a node that is down is trusted again",
        "the bound starts at the first crash"
    );
}

#[test]
fn mistake_recurrence_and_duration_are_measured() {
    let mut harness = Harness::<StrongAccuracy>::new();
    harness.suspects(400, 0, 1);
    harness.trusts(430, 0, 1);
    harness.suspects(500, 1, 0);
    harness.suspects(600, 0, 1);
    harness.event(700, &WorldEvent::Phase(Phase::Liveness));
    harness.trusts(750, 0, 1);
    assert_eq!(harness.times(800, "mistake_recurrence"), Some(vec![Span::ms(200)]));
    assert_eq!(harness.times(800, "mistake_duration"), Some(vec![Span::ms(30)]));
    assert_eq!(harness.reading(800, "mistakes"), Reading::Rate { count: 3, over: 2_400_000_000 });
    let share = harness.reading(800, "query_accuracy");
    // Six pairs for the 400 ms after the first timeout; mistaken for 30, 200 and 100 ms.
    assert_eq!(share, Reading::TimeShare { part: 2_070_000_000, whole: 2_400_000_000 });
    harness.crash(900, 2);
    assert_eq!(harness.reading(1000, "query_accuracy"), share, "later events do not count");
}

#[test]
fn mistakes_count_until_the_first_crash() {
    let mut harness = Harness::<StrongAccuracy>::new();
    harness.suspects(400, 0, 1);
    harness.trusts(450, 0, 1);
    harness.crash(500, 2);
    harness.suspects(550, 0, 2);
    assert_eq!(harness.reading(800, "mistakes"), Reading::Rate { count: 1, over: 1_200_000_000 });
    assert_eq!(
        harness.reading(800, "query_accuracy"),
        Reading::TimeShare { part: 1_150_000_000, whole: 1_200_000_000 }
    );
}
