//! Resolves the targets of entries, by the same rule for drawn plans and for given ones. Roles and facts stay as they
//! are until the entry begins.
//!
//! A spare node can be drawn like any other, because it may have started by then. A majority or a share consists of
//! members only.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use crate::fault::FaultKind;
use crate::fault::links::{Cut, Links, Shape};
use crate::fault::{FaultEntry, Target};
use crate::process::ClusterLayout;
use seedstorm_base::distribution::Distribution;
use seedstorm_base::ids::{NodeId, NodeSet};
use seedstorm_base::rng::{RandomSource, RngKey};
use seedstorm_base::time::Span;

/// A ring has one set of links for each node. If there are more nodes than this, halves are drawn instead.
pub(super) const RING_MAX: usize = 1_000;

/// The nodes of a run, from which targets are chosen.
#[derive(Debug)]
pub struct Targets<'a> {
    layout: &'a ClusterLayout,
    zones: &'a BTreeMap<String, NodeSet>,
    all_nodes: NodeSet,
    may_lose_data: Option<&'a NodeSet>,
}

impl<'a> Targets<'a> {
    /// The nodes of a run. If `may_lose_data` is given, only those nodes may lose synced data.
    #[must_use]
    pub fn new(
        layout: &'a ClusterLayout,
        zones: &'a BTreeMap<String, NodeSet>,
        may_lose_data: Option<&'a NodeSet>,
    ) -> Self {
        let may_lose_data = may_lose_data.filter(|may_lose_data| !may_lose_data.is_empty());
        Self { layout, zones, all_nodes: NodeSet::range(0..layout.len()), may_lose_data }
    }

    /// Whether entries of this kind only target the nodes that may lose synced data.
    pub(super) fn is_confined(&self, kind: FaultKind) -> bool {
        matches!(kind, FaultKind::Wipe | FaultKind::Damage) && self.may_lose_data.is_some()
    }

    /// Returns the entry with everything resolved that is known before the run: all but roles and facts.
    #[must_use]
    pub fn bind(&self, mut entry: FaultEntry, key: RngKey) -> FaultEntry {
        let lasts = entry.lasts;
        let kind = entry.kind.kind();
        let late = entry.who.is_late_bound();
        match entry.kind.links_mut().filter(|links| links.shape != Shape::Loopback) {
            Some(links) => {
                if links.shape == Shape::Flapping && links.flaps.is_none() {
                    links.flaps = Some(half_period(lasts));
                }
                if links.cut.is_empty() && !late {
                    let around = self.resolve(&entry.who, kind, key);
                    match &entry.who {
                        Target::LinksBetween(groups) => self.link_groups(groups, links, key),
                        _ if links.spares.is_empty() => {
                            links.cut = cuts_around(links.shape, &around, &self.all_nodes, key);
                        }
                        _ => links.cut = cuts_around(links.shape, &around, &self.all_nodes.without(&links.spares), key),
                    }
                    entry.who = Target::Nodes(around);
                }
            }
            None if late || kind == FaultKind::Request => {}
            None => entry.who = Target::Nodes(self.resolve(&entry.who, kind, key)),
        }
        entry
    }

    /// Selects links between two groups: one for the shape `link`, those from the first to the second for `one_way`,
    /// and all of them for any other shape.
    fn link_groups(&self, groups: &[String; 2], links: &mut Links, key: RngKey) {
        let mut rng = key.fold_in_str("cut").stream();
        let [mut from, mut to] = groups.each_ref().map(|name| self.in_groups(std::slice::from_ref(name)));
        match links.shape {
            Shape::Link => {
                from = one_of(&from, &mut rng);
                to = one_of(&to.without(&from), &mut rng);
            }
            Shape::OneWay | Shape::Flapping => {}
            _ => links.shape = Shape::Link,
        }
        if !from.is_empty() && !to.is_empty() {
            let back = (links.shape != Shape::OneWay).then(|| Cut { from: to.clone(), to: from.clone() });
            links.cut = [Cut { from, to }].into_iter().chain(back).collect();
        }
    }

    fn in_groups(&self, names: &[String]) -> NodeSet {
        names.iter().filter_map(|name| self.layout.nodes_named(name)).flatten().map(NodeId).collect()
    }

    /// Returns the nodes of a target. Random choices use the entry's own draws.
    fn resolve(&self, who: &Target, kind: FaultKind, key: RngKey) -> NodeSet {
        let mut rng = key.fold_in_str("who").stream();
        match who {
            Target::Any if kind == FaultKind::Power => self.draw_power_loss(&mut rng),
            Target::Any | Target::Group(_) | Target::Groups(_) if kind == FaultKind::Start => {
                one_of(&self.spares(who), &mut rng)
            }
            Target::All | Target::AllOf(_) | Target::AllOfGroups(_) | Target::Zone(_) if kind == FaultKind::Start => {
                self.spares(who)
            }
            Target::Any => match self.may_lose_data {
                Some(may_lose_data) if self.is_confined(kind) => one_of(may_lose_data, &mut rng),
                _ => some_of(0..self.layout.len(), 1, &mut rng),
            },
            Target::Majority => self.members_of(|all| all / 2 + 1, &mut rng),
            Target::Share(share) => self.members_of(|all| share.part_of(all).max(1), &mut rng),
            Target::Group(name) => self.in_group(name, kind, &mut rng),
            Target::Groups(names) if kind != FaultKind::Power => {
                let all = self.in_groups(names);
                let allowed = self.may_lose_data.filter(|_| self.is_confined(kind));
                let both: NodeSet = all.iter().filter(|&node| allowed.is_some_and(|it| it.contains(node))).collect();
                one_of(if both.is_empty() { &all } else { &both }, &mut rng)
            }
            _ => self.all_of(who),
        }
    }

    fn in_group(&self, name: &str, kind: FaultKind, rng: &mut dyn RandomSource) -> NodeSet {
        let range = self.layout.nodes_named(name).unwrap_or_default();
        match self.may_lose_data {
            _ if kind == FaultKind::Power => NodeSet::range(range),
            Some(may_lose_data) if self.is_confined(kind) => {
                let both: NodeSet = may_lose_data.iter().filter(|node| range.contains(&node.0)).collect();
                if both.is_empty() { some_of(range, 1, rng) } else { one_of(&both, rng) }
            }
            _ => some_of(range, 1, rng),
        }
    }

    /// The nodes that lose power together: a zone, a majority, or all.
    fn draw_power_loss(&self, rng: &mut dyn RandomSource) -> NodeSet {
        let zones = self.zones.values().filter(|zone| !zone.is_empty());
        let places: Vec<&NodeSet> = zones.collect();
        let kinds = if places.is_empty() { 2 } else { 3 };
        match (rng.below(kinds), below(places.len() as u32, rng)) {
            (0, _) => self.all_nodes.clone(),
            (1, _) => self.members_of(|all| all / 2 + 1, rng),
            (_, place) => places[place as usize].clone(),
        }
    }

    /// A random selection of members. Spares are excluded, because a spare that has not started would not count.
    fn members_of(&self, how_many: impl Fn(u32) -> u32, rng: &mut dyn RandomSource) -> NodeSet {
        let members = self.layout.groups().iter().flat_map(|group| group.members.clone());
        let members: Vec<NodeId> = members.map(NodeId).collect();
        let count = u32::try_from(members.len()).unwrap_or(u32::MAX);
        let places = some_of(0..count, how_many(count), rng);
        places.iter().map(|place| members[place.index()]).collect()
    }

    /// All nodes that a target may refer to, without any random choice.
    pub(super) fn all_of(&self, who: &Target) -> NodeSet {
        match who {
            Target::Any | Target::All | Target::Majority | Target::Share(_) => self.all_nodes.clone(),
            Target::Nodes(nodes) => nodes.clone(),
            Target::Group(name) | Target::AllOf(name) => {
                NodeSet::range(self.layout.nodes_named(name).unwrap_or_default())
            }
            Target::Groups(names) | Target::AllOfGroups(names) => self.in_groups(names),
            Target::LinksBetween(names) => self.in_groups(names),
            Target::Zone(name) => self.zones.get(name).cloned().unwrap_or_default(),
            Target::Role(_) | Target::Fact(_) => NodeSet::new(),
        }
    }

    /// The spare nodes that a target may refer to.
    pub(super) fn spares(&self, who: &Target) -> NodeSet {
        let spares = self.layout.groups().iter().flat_map(|group| group.spares.clone()).map(NodeId);
        let meant = self.all_of(who);
        spares.filter(|&node| meant.contains(node)).collect()
    }

    /// The nodes that can retire or be upgraded: all, if the target is only known during the run.
    pub(super) fn members(&self, who: &Target) -> NodeSet {
        if who.is_late_bound() { self.all_nodes.clone() } else { self.all_of(who) }
    }
}

/// Whether an entry can never have a target, because it names no node or its shape leaves no links.
pub(super) fn has_no_target(entry: &FaultEntry) -> bool {
    match (entry.kind.links().filter(|links| links.shape != Shape::Loopback), &entry.who) {
        (_, who) if who.is_late_bound() => false,
        (Some(links), _) => links.cut.is_empty(),
        (None, Target::Nodes(nodes)) => nodes.is_empty(),
        (None, _) => false,
    }
}

/// The links of a random shape, not yet resolved around a target.
pub(super) fn draw_links(shapes: &[Shape], flaps: Option<&Distribution>, lasts: Option<Span>, key: RngKey) -> Links {
    let place = key.fold_in_str("shape").stream().below(shapes.len() as u64);
    let shape = usize::try_from(place).ok().and_then(|place| shapes.get(place)).copied().unwrap_or(Shape::Isolate);
    let drawn = || flaps.map_or_else(|| half_period(lasts), |flaps| flaps.sample(key.fold_in_str("flaps").bits()));
    // A half-period of zero would flap for ever within one instant.
    let flaps = (shape == Shape::Flapping).then(|| drawn().max(Span::us(1)));
    Links { shape, flaps, ..Links::default() }
}

/// The default half-period of a flapping fault: a tenth of its length. It is never zero, which would flap for ever
/// within one instant.
fn half_period(lasts: Option<Span>) -> Span {
    lasts.map_or(Span::ms(100), |lasts| Span(lasts.0 / 10)).max(Span::us(1))
}

/// Returns the directed links of a shape around some nodes of `all_nodes`. A shape that isolates its target cuts
/// several nodes off as one block; any other shape is drawn around one of them.
///
/// If a shape leaves nothing to cut among so few nodes (a ring of three), the target is isolated instead. In place of a
/// ring of very many nodes, halves are drawn. If there is no link among `all_nodes`, the result is empty.
pub(super) fn cuts_around(shape: Shape, around: &NodeSet, all_nodes: &NodeSet, key: RngKey) -> Vec<Cut> {
    let mut rng = key.fold_in_str("cut").stream();
    let shape = if shape == Shape::Ring && all_nodes.len() > RING_MAX { Shape::Halves } else { shape };
    let apart = matches!(shape, Shape::Isolate | Shape::Flapping | Shape::OneWay);
    if apart && around.len() > 1 && around.len() < all_nodes.len() {
        let rest = all_nodes.without(around);
        let outgoing = Cut { from: around.clone(), to: rest.clone() };
        let incoming = Cut { from: rest, to: around.clone() };
        return match shape {
            Shape::OneWay if rng.below(2) == 0 => vec![outgoing],
            Shape::OneWay => vec![incoming],
            _ => vec![outgoing, incoming],
        };
    }
    let Some(target) = one_of(around, &mut rng).last().filter(|_| all_nodes.len() > 1) else { return Vec::new() };
    let mut cuts = shape.cuts(target, all_nodes, &mut rng);
    cuts.retain(|cut| !cut.from.is_empty() && !cut.to.is_empty());
    if cuts.is_empty() { Shape::Isolate.cuts(target, all_nodes, &mut rng) } else { cuts }
}

/// One random node of a set, or none if the set is empty.
fn one_of(nodes: &NodeSet, rng: &mut dyn RandomSource) -> NodeSet {
    let place = usize::try_from(rng.below(nodes.len() as u64)).unwrap_or(0);
    nodes.iter().nth(place).into_iter().collect()
}

/// A uniform number below `n`; 0 if `n` is 0.
pub(super) fn below(n: u32, rng: &mut dyn RandomSource) -> u32 {
    u32::try_from(rng.below(n.into())).unwrap_or(0)
}

/// Draws `count` different nodes of a range, or all if it has fewer (Floyd's sampling: one draw for each).
pub(super) fn some_of(range: Range<u32>, count: u32, rng: &mut dyn RandomSource) -> NodeSet {
    let len = range.end - range.start;
    let mut chosen = BTreeSet::new();
    for top in len - count.min(len)..len {
        let place = below(top + 1, rng);
        if !chosen.insert(place) {
            chosen.insert(top);
        }
    }
    chosen.into_iter().map(|place| NodeId(range.start + place)).collect()
}
