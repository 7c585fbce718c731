//! Each invariant on hand-made sequences of facts.

use super::*;
use crate::heartbeat::swim::{LifeguardParams, MemberState, Probing, Status, SwimHeader, SwimParams, Update};
use crate::heartbeat::{DetectorParams, Fact, Heartbeat, HeartbeatConfig, HeartbeatParams};
use seedstorm_model::property::{ClusterLayout, Evaluation, EventContext, NodeId, Property, Time, WorldEvent};
use seedstorm_model::protocol::{Protocol, Setup};

fn config(swim: SwimParams, layout: &ClusterLayout) -> HeartbeatConfig {
    let params = HeartbeatParams { detector: DetectorParams::Swim(swim), ..HeartbeatParams::default() };
    Heartbeat::config(&Setup { params: &params, bug: None, layout }).unwrap()
}

/// A property for four members, and the time in seconds, which advances with each fact.
struct Harness<P>(P, u64);

impl<P: Property<Heartbeat>> Harness<P> {
    fn new(swim: SwimParams) -> Self {
        let layout = ClusterLayout::single("member", 4);
        Self(P::new(&config(swim, &layout), &layout), 0)
    }

    fn evaluate(&mut self, node: u32, fact: &Fact) -> Evaluation {
        self.1 += 1;
        self.0.on_fact(EventContext { now: Time(self.1 * 1_000_000_000), node: NodeId(node), life: 1 }, fact)
    }

    fn holds(&mut self, node: u32, fact: &Fact) {
        let evaluation = self.evaluate(node, fact);
        assert!(!matches!(evaluation, Evaluation::Broken(_)), "{fact:?}: {evaluation:?}");
    }

    fn breaks(&mut self, node: u32, fact: &Fact, kind: &str) {
        match self.evaluate(node, fact) {
            Evaluation::Broken(evidence) => assert_eq!(evidence.kind, kind),
            evaluation => panic!("{fact:?}: {evaluation:?}"),
        }
    }

    fn boots(&mut self, node: u32) {
        self.0.on_world_event(Time(self.1), &WorldEvent::Boot { node: NodeId(node), life: 2 });
    }
}

fn update(of: u32, status: Status, incarnation: u32) -> Update {
    Update { of: NodeId(of), state: MemberState::new(status, incarnation) }
}

fn learned(of: u32, status: Status, incarnation: u32) -> Fact {
    Fact::Learned(update(of, status, incarnation))
}

use Status::{Alive, Dead, Suspect};

#[test]
fn own_incarnation_is_raised_only_by_the_member_itself() {
    let mut harness: Harness<OwnIncarnation> = Harness::new(SwimParams::default());
    let raised = "another member raised a member's incarnation";
    harness.holds(0, &learned(1, Suspect, 0));
    harness.holds(1, &learned(1, Alive, 1));
    harness.holds(0, &learned(1, Alive, 1));
    harness.breaks(0, &learned(1, Alive, 2), raised);
    harness.breaks(2, &learned(3, Dead, 1), raised);
    harness.holds(1, &learned(1, Alive, 3));
    harness.boots(1);
    harness.holds(2, &learned(1, Suspect, 3));
    harness.breaks(1, &learned(1, Suspect, 3), "a member considers itself suspect or dead");
}

#[test]
fn news_in_order_rejects_updates_that_do_not_override() {
    let mut harness: Harness<NewsInOrder> = Harness::new(SwimParams::default());
    let kind = "an update replaced a state that it does not override";
    for fact in [learned(1, Suspect, 0), learned(1, Alive, 1), learned(1, Dead, 1), learned(1, Alive, 2)] {
        harness.holds(0, &fact);
    }
    harness.breaks(0, &learned(1, Suspect, 1), kind);
    harness.boots(0);
    harness.holds(0, &learned(1, Suspect, 1));
    harness.breaks(0, &learned(1, Alive, 1), kind);
    harness.holds(2, &learned(1, Dead, 4));
    harness.breaks(2, &learned(1, Suspect, 4), kind);
}

#[test]
fn bounded_piggyback_limits_repetitions_and_message_size() {
    // λ = 2 and four members allow four times each; a message carries two updates.
    let mut harness: Harness<BoundedPiggyback> =
        Harness::new(SwimParams { lambda: 2, piggyback: 2, ..SwimParams::default() });
    let told = |updates: Vec<Update>| {
        let you = MemberState::INITIAL;
        Fact::Told(SwimHeader { probe: None, incarnation: 0, you, updates, accusations: Vec::new() }.into())
    };
    for _ in 0..4 {
        harness.holds(0, &told(vec![update(1, Suspect, 0), update(2, Alive, 1)]));
    }
    harness.holds(0, &told(vec![update(1, Dead, 0)]));
    harness.holds(1, &told(vec![update(2, Alive, 1)]));
    harness.breaks(0, &told(vec![update(2, Alive, 1)]), "a member passed an update on too often");
    harness.boots(0);
    harness.holds(0, &told(vec![update(2, Alive, 1)]));
    let too_many = told(vec![update(1, Dead, 0), update(2, Dead, 0), update(3, Dead, 0)]);
    harness.breaks(0, &too_many, "a message carries more updates than allowed");
}

#[test]
fn suspicion_before_death_needs_a_matching_suspicion() {
    let mut harness: Harness<SuspicionBeforeDeath> = Harness::new(SwimParams::default());
    let kind = "a member was declared dead without a prior suspicion";
    harness.holds(0, &learned(1, Suspect, 2));
    harness.holds(0, &Fact::Declared(update(1, Dead, 2)));
    harness.breaks(0, &Fact::Declared(update(1, Dead, 3)), kind);
    harness.breaks(2, &Fact::Declared(update(1, Dead, 2)), kind);
    harness.boots(0);
    harness.breaks(0, &Fact::Declared(update(1, Dead, 2)), kind);
    let off = SwimParams { suspicion: false, ..SwimParams::default() };
    assert!(SuspicionBeforeDeath::turned_off_by(&config(off, &ClusterLayout::single("member", 4))).is_some());
}

#[test]
fn independent_suspicions_come_from_members_that_have_probed_in_vain() {
    let lifeguard = SwimParams { lifeguard: Some(LifeguardParams::default()), ..SwimParams::default() };
    let mut harness: Harness<IndependentSuspicions> = Harness::new(lifeguard);
    let confirmed = |by| Fact::Confirmed(update(3, Suspect, 1), NodeId(by));
    harness.holds(1, &learned(3, Alive, 1));
    harness.holds(1, &Fact::Probed(NodeId(3)));
    harness.holds(1, &Fact::Unreached(update(3, Suspect, 1)));
    harness.holds(2, &Fact::Probed(NodeId(3)));
    harness.holds(2, &Fact::Unreached(update(3, Suspect, 0)));
    harness.holds(1, &confirmed(1));
    harness.holds(0, &confirmed(1));
    harness.breaks(0, &confirmed(1), "a suspicion was confirmed twice by the same member");
    harness.breaks(0, &confirmed(2), "a suspicion was confirmed by a member that has not probed the suspect");
    harness.boots(0);
    harness.holds(0, &confirmed(1));
    let unprobed = "a member was accused in an incarnation that was not probed";
    harness.breaks(2, &Fact::Unreached(update(3, Suspect, 1)), unprobed);
    assert!(!IndependentSuspicions::applies(&config(SwimParams::default(), &ClusterLayout::single("member", 4))));
}

#[test]
fn time_bounded_completeness_rejects_late_probes() {
    let kind = "a member was not probed for too long";
    let probed = |target| Fact::Probed(NodeId(target));
    let mut harness: Harness<TimeBoundedCompleteness> = Harness::new(SwimParams::default());
    // First in one round and last in the next: five probes apart.
    [1, 2, 3, 2, 3, 1].iter().for_each(|&target| harness.holds(0, &probed(target)));
    [2, 3, 2, 3].iter().for_each(|&target| harness.holds(0, &probed(target)));
    harness.holds(0, &learned(1, Dead, 0));
    harness.holds(0, &learned(1, Alive, 1));
    [2, 3, 2, 3, 1].iter().for_each(|&target| harness.holds(0, &probed(target)));
    [2, 3, 2, 3, 2].iter().for_each(|&target| harness.holds(0, &probed(target)));
    harness.breaks(0, &probed(1), kind);
    [0, 1].iter().for_each(|&target| harness.holds(2, &probed(target)));
    harness.breaks(2, &probed(0), kind);
    harness.boots(2);
    harness.holds(2, &probed(3));
    let random = SwimParams { probing: Probing::Random, ..SwimParams::default() };
    assert!(TimeBoundedCompleteness::turned_off_by(&config(random, &ClusterLayout::single("member", 4))).is_some());
}

#[test]
fn time_bounded_completeness_rejects_missing_probes() {
    let kind = "a member was not probed for too long";
    let probed = |target| Fact::Probed(NodeId(target));
    let mut harness: Harness<TimeBoundedCompleteness> = Harness::new(SwimParams::default());
    [2, 3].iter().for_each(|&target| harness.holds(0, &probed(target)));
    harness.breaks(0, &probed(2), kind);
    // A member that is considered dead need not be probed. When it is alive again, it has two rounds.
    let mut harness: Harness<TimeBoundedCompleteness> = Harness::new(SwimParams::default());
    harness.holds(0, &learned(1, Dead, 0));
    [2, 3, 2, 3, 2, 3, 2].iter().for_each(|&target| harness.holds(0, &probed(target)));
    harness.holds(0, &learned(1, Alive, 1));
    [3, 2, 3, 2].iter().for_each(|&target| harness.holds(0, &probed(target)));
    harness.breaks(0, &probed(3), kind);
}
