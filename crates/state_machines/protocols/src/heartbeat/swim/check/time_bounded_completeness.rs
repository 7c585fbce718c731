//! Each member is probed again within two rounds (section 4.3).

use super::grid::Grid;
use crate::heartbeat::swim::Probing;
use crate::heartbeat::{Fact, Heartbeat, HeartbeatConfig};
use seedstorm_model::property::{
    ClusterLayout, Evaluation, EventContext, Evidence, NodeId, Property, Time, WorldEvent,
};

/// **Time-bounded completeness**: if members are probed in turn, each member probes every other one that it does not
/// consider dead again after at most 2m − 1 probes, where m is the number of other members. The first probe comes after
/// at most m.
///
/// A late probe is reported when it happens. A probe that never happens is reported at the end of a round of the
/// others.
#[derive(Debug)]
pub struct TimeBoundedCompleteness {
    others: u32,
    /// Number of probes by each member.
    probes: Vec<u32>,
    last: Grid<Last>,
}

/// The last probe of a member.
#[derive(Clone, Copy, Debug, Default)]
enum Last {
    /// It has not been probed yet.
    #[default]
    Never,
    /// The number of this probe, or of the one after which it was considered alive again.
    Probe(u32),
    /// It is considered dead and need not be probed.
    Dead,
}

impl TimeBoundedCompleteness {
    /// How many probes were made since, and how many are allowed. `None` for members that are considered dead.
    fn since(&self, last: Last, probes: u32) -> Option<(u32, u32)> {
        match last {
            Last::Never => Some((probes, self.others)),
            Last::Probe(last) => Some((probes - last, 2 * self.others - 1)),
            Last::Dead => None,
        }
    }

    fn probed(&mut self, node: NodeId, target: NodeId) -> Evaluation {
        self.probes[node.index()] += 1;
        let probes = self.probes[node.index()];
        let last = std::mem::replace(self.last.at(node, target), Last::Probe(probes));
        if let Some((since, within)) = self.since(last, probes).filter(|(since, within)| since > within) {
            return late_probe(node, target, since, within);
        }
        if !probes.is_multiple_of(self.others) {
            return Evaluation::Held;
        }
        for member in (0..=self.others).map(NodeId).filter(|&member| member != node && member != target) {
            // Its probe is due by now; the next one would be the first that can reach it.
            let last = *self.last.at(node, member);
            if let Some((since, within)) = self.since(last, probes).filter(|(since, within)| since >= within) {
                return late_probe(node, member, since + 1, within);
            }
        }
        Evaluation::Held
    }
}

fn late_probe(node: NodeId, member: NodeId, since: u32, within: u32) -> Evaluation {
    let evidence = Evidence::new("a member was not probed for too long");
    evidence.node(node).node(member).value("probes", since).value("at most", within).into()
}

impl Property<Heartbeat> for TimeBoundedCompleteness {
    const NAME: &'static str = "time_bounded_completeness";
    const ABOUT: &'static str = "SWIM: with round-robin probing, each member is probed again within two rounds";
    const NEEDS_FACT: &'static str = "probed";

    fn applies(config: &HeartbeatConfig) -> bool {
        config.swim().is_some()
    }

    fn turned_off_by(config: &HeartbeatConfig) -> Option<&'static str> {
        (config.swim()?.probing != Probing::RoundRobin).then_some("detector.swim.probing")
    }

    fn new(_config: &HeartbeatConfig, layout: &ClusterLayout) -> Self {
        Self { others: layout.len() - 1, probes: vec![0; layout.len() as usize], last: Grid::new(layout.len()) }
    }

    fn on_fact(&mut self, at: EventContext, fact: &Fact) -> Evaluation {
        match *fact {
            Fact::Probed(target) => return self.probed(at.node, target),
            Fact::Learned(update) => {
                let last = self.last.at(at.node, update.of);
                match (*last, update.state.is_dead()) {
                    (_, true) => *last = Last::Dead,
                    (Last::Dead, false) => *last = Last::Probe(self.probes[at.node.index()]),
                    (_, false) => {}
                }
            }
            _ => {}
        }
        Evaluation::Skip
    }

    fn on_world_event(&mut self, _now: Time, event: &WorldEvent) -> Evaluation {
        if let WorldEvent::Boot { node, .. } = *event {
            self.probes[node.index()] = 0;
            self.last.forget(node);
        }
        Evaluation::Skip
    }
}
