//! The share of the time in which a majority was up. No protocol that needs a majority can be available for longer.

use seedstorm_base::ids::{NodeId, NodeSet, Voters};
use seedstorm_base::time::{Span, Time};
use seedstorm_model::property::measure::{Measure, Reading};
use seedstorm_model::property::{Phase, WorldEvent};

/// Tracks the nodes of which a majority is needed: those of the first group, unless the protocol says otherwise.
#[derive(Clone, Debug)]
pub(in crate::sim) struct MajorityUptime {
    members: NodeSet,
    /// Number of members.
    size: usize,
    /// The nodes that are down or paused.
    unavailable: NodeSet,
    /// Number of members among them. Counted as they change, because there may be a million nodes.
    missing: usize,
    /// The time up to which `up` is counted.
    since: Time,
    up: Span,
    /// When the safety phase ended, if it has.
    healed: Option<Time>,
}

impl MajorityUptime {
    pub(in crate::sim) fn new(members: NodeSet) -> Self {
        let size = members.len();
        Self { members, size, unavailable: NodeSet::new(), missing: 0, since: Time::ZERO, up: Span::ZERO, healed: None }
    }

    pub(in crate::sim) fn members(&self) -> &NodeSet {
        &self.members
    }

    pub(in crate::sim) fn set_members(&mut self, now: Time, members: Voters) {
        if self.healed.is_none() && !members.iter().eq(self.members.iter()) {
            self.count(now);
            self.members = members.iter().collect();
            self.size = self.members.len();
            self.missing = members.iter().filter(|&node| self.unavailable.contains(node)).count();
        }
    }

    pub(in crate::sim) fn observe(&mut self, now: Time, event: &WorldEvent) {
        if self.healed.is_some() {
            return;
        }
        match *event {
            WorldEvent::Crash { node, .. }
            | WorldEvent::Refused { node }
            | WorldEvent::Pause { node }
            | WorldEvent::Retire { node } => self.change(now, node, true),
            WorldEvent::Boot { node, .. } | WorldEvent::Resume { node } => self.change(now, node, false),
            WorldEvent::Phase(Phase::Liveness | Phase::Over) => {
                self.count(now);
                self.healed = Some(now);
            }
            _ => {}
        }
    }

    fn change(&mut self, now: Time, node: NodeId, is_unavailable: bool) {
        if self.unavailable.contains(node) != is_unavailable {
            self.count(now);
            let counts = usize::from(self.members.contains(node));
            if is_unavailable {
                self.unavailable.insert(node);
                self.missing += counts;
            } else {
                self.unavailable.remove(node);
                self.missing -= counts;
            }
        }
    }

    fn count(&mut self, now: Time) {
        if self.is_up() {
            self.up += now.since(self.since);
        }
        self.since = now;
    }

    fn is_up(&self) -> bool {
        (self.size - self.missing) * 2 > self.size
    }

    pub(in crate::sim) fn measured(&self, now: Time) -> Measure {
        let end = self.healed.unwrap_or(now);
        let rest = if self.healed.is_none() && self.is_up() { end.since(self.since) } else { Span::ZERO };
        let reading = Reading::TimeShare { part: (self.up + rest).0.into(), whole: end.0.into() };
        let about = "the share of the time in which a majority of the members was up and not paused";
        Measure::new("majority_up", about, reading).larger_is_better()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn share(majority: &MajorityUptime, now: u64) -> (u128, u128) {
        match majority.measured(Time(now)).reading {
            Reading::TimeShare { part, whole } => (part, whole),
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn half_of_the_members_are_no_majority() {
        let crash = |node| WorldEvent::Crash { node: NodeId(node), lost_disk: false };
        let boot = |node| WorldEvent::Boot { node: NodeId(node), life: 2 };
        let mut majority = MajorityUptime::new(NodeSet::range(0..4));
        majority.observe(Time(100), &crash(0));
        assert_eq!(share(&majority, 150), (150, 150));
        majority.observe(Time(200), &WorldEvent::Pause { node: NodeId(3) });
        // A node that is already down does not count again, and a node that is no member never counts.
        majority.observe(Time(250), &crash(0));
        majority.observe(Time(260), &crash(7));
        assert_eq!(share(&majority, 300), (200, 300));
        majority.observe(Time(400), &boot(0));
        majority.observe(Time(500), &WorldEvent::Phase(Phase::Liveness));
        majority.observe(Time(600), &crash(1));
        assert_eq!(share(&majority, 900), (300, 500));
    }
}
