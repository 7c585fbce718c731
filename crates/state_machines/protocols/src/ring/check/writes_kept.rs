//! **Writes are kept**: what was confirmed is on some disk, or a later write has replaced it, as long as fewer disks
//! are lost than a write needs. In the end, each key has as many equal copies as it should, and no members change.

use std::collections::BTreeMap;

use crate::ring::{Entry, Fact, Member, Place, Ring, RingConfig, View};
use seedstorm_base::ids::NodeId;
use seedstorm_model::process::Shared;
use seedstorm_model::property::{
    ClusterLayout, ClusterView, Convergence, Evaluation, EventContext, Evidence, NodeSet, Property, Time, WorldEvent,
};

/// See the module documentation.
#[derive(Debug)]
pub struct WritesKept {
    copies: usize,
    /// Whether copies that have missed writes are repaired.
    repairs: bool,
    /// Number of disks that may still be lost.
    spare: u32,
    confirmed: BTreeMap<Place, Vec<Shared<Entry>>>,
    /// The tombstones that copies have forgotten. What they had replaced need not be on any disk.
    purged: BTreeMap<Place, Vec<Shared<Entry>>>,
}

/// Whether a copy has heard of all that another one had.
fn covers(copy: &Entry, other: &Entry) -> bool {
    let versions = other.versions.iter().all(|version| match version.dot {
        (_, 0) => copy.versions.iter().any(|own| own.at >= version.at),
        (writer, number) => copy.seen.get(&writer).is_some_and(|&seen| seen >= number),
    });
    let counts = other.counts.iter().all(|(writer, sums)| {
        copy.counts.get(writer).is_some_and(|own| own.iter().zip(sums).all(|(own, sum)| own >= sum))
    });
    versions && counts
}

impl Property<Ring> for WritesKept {
    const NAME: &'static str = "writes_kept";
    const ABOUT: &'static str = "an acknowledged write stays on at least one disk until a later write replaces it";
    const NEEDS_FACT: &'static str = "written";

    fn new(config: &RingConfig, _layout: &ClusterLayout) -> Self {
        Self {
            copies: config.params.copies as usize,
            repairs: config.params.repair > seedstorm_base::time::Span::ZERO,
            spare: config.params.write,
            confirmed: BTreeMap::new(),
            purged: BTreeMap::new(),
        }
    }

    fn on_fact(&mut self, _at: EventContext, fact: &Fact) -> Evaluation {
        let (place, entry, lists) = match fact {
            Fact::Written { place, entry, .. } => (place, entry, &mut self.confirmed),
            Fact::Purged { place, entry } => (place, entry, &mut self.purged),
            _ => return Evaluation::Skip,
        };
        let list = lists.entry(*place).or_default();
        // A tombstone also stands for the writes that it has seen, so another replaces it only with all of these.
        let is_write = matches!(fact, Fact::Written { .. });
        let has_seen_all = |of: &Entry| of.seen.iter().all(|(writer, seen)| entry.seen.get(writer) >= Some(seen));
        list.retain(|earlier| !(covers(entry, earlier) && (is_write || has_seen_all(earlier))));
        list.push(entry.clone());
        Evaluation::Skip
    }

    fn on_world_event(&mut self, _now: Time, event: &WorldEvent) -> Evaluation {
        if let WorldEvent::Crash { lost_disk: true, .. } = event {
            self.spare = self.spare.saturating_sub(1);
        }
        Evaluation::Skip
    }

    fn on_checkpoint(&mut self, _now: Time, nodes: ClusterView<'_, Ring>) -> Evaluation {
        if self.spare == 0 || self.confirmed.is_empty() {
            return Evaluation::Skip;
        }
        let mut missing = self.confirmed.clone();
        let disks = (0..nodes.count()).map(|node| nodes.disk(NodeId(node)));
        let stored = disks
            .flat_map(|disk| disk.entries.iter().chain(disk.hints.iter().map(|((_, place), entry)| (place, entry))));
        let purged = self.purged.iter().flat_map(|(place, entries)| entries.iter().map(move |entry| (place, entry)));
        for (place, entry) in stored.chain(purged) {
            if let Some(confirmed) = missing.get_mut(place) {
                confirmed.retain(|earlier| !covers(entry, earlier));
            }
        }
        match missing.iter().find(|(_, confirmed)| !confirmed.is_empty()) {
            Some((place, confirmed)) => {
                let evidence = Evidence::new("no disk has a confirmed write").value("place", place);
                evidence.value("entry", &confirmed[0]).into()
            }
            None => Evaluation::Held,
        }
    }

    fn converged(&self, _core: &NodeSet, nodes: ClusterView<'_, Ring>) -> Convergence {
        let mut members = nodes.up_nodes().filter_map(|view| view.state.member());
        if members.any(|member| member.awaits_departure(self.copies)) {
            return Convergence::Waiting("a member has yet to leave".to_owned());
        }
        let mut epochs = nodes.up_nodes().filter_map(|view| view.state.member()).map(Member::view);
        let first = epochs.next();
        if first.is_some_and(View::is_changing) || epochs.any(|view| Some(view) != first) {
            return Convergence::Waiting("the membership is still changing".to_owned());
        }
        if !self.repairs {
            return Convergence::Done;
        }
        let is_missing =
            |copies: &[&Shared<Entry>]| copies.len() < self.copies || copies.iter().any(|copy| *copy != copies[0]);
        match found(nodes).iter().find(|(_, copies)| is_missing(copies)) {
            // Shrinking compares the words of this reason, so they must not depend on the number.
            Some((place, copies)) if copies.len() == 1 => {
                Convergence::Waiting(format!("the copies of {place} are too few or differ"))
            }
            Some((place, copies)) => {
                Convergence::Waiting(format!("the {} copies of {place} are too few or differ", copies.len()))
            }
            None => Convergence::Done,
        }
    }
}

/// The copies of each key on the members that are up.
fn found(nodes: ClusterView<'_, Ring>) -> BTreeMap<Place, Vec<&Shared<Entry>>> {
    let mut found: BTreeMap<Place, Vec<&Shared<Entry>>> = BTreeMap::new();
    for member in nodes.up_nodes().filter_map(|view| view.state.member()) {
        for (place, entry) in member.entries() {
            found.entry(*place).or_default().push(entry);
        }
    }
    found
}
