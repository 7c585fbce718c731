//! Raft's invariants, as far as the facts `elected`, `term` and `entry` show them. The groups under `servers` are one
//! cluster, and any other group is a cluster of its own.

use std::collections::BTreeMap;

use seedstorm_application::settings::Settings;
use seedstorm_kernel::runner::give_up;
use seedstorm_kernel::scenario::ScenarioError;
use seedstorm_model::property::{
    ClusterLayout, Evaluation, EventContext, Evidence, NodeId, Property, Time, WorldEvent,
};

use crate::facts::declared_facts::values_of;
use crate::facts::fact::{Fact, NodeFact, RESTARTED};
use crate::node::{Config, Node};

const ELECTED: &str = "elected";
const TERM: &str = "term";
const ENTRY: &str = "entry";

/// A term or an index, in decimal or behind `0x`.
fn number(text: &str) -> Option<u64> {
    text.strip_prefix("0x").map_or_else(|| text.parse(), |digits| u64::from_str_radix(digits, 16)).ok()
}

/// The number with which a fact of this name begins. Any other value ends the run, which would check nothing.
fn number_of(fact: &Fact, name: &str) -> Option<u64> {
    let first = fact.values.first().filter(|_| fact.name == name)?;
    Some(number(first).unwrap_or_else(|| {
        let why = format!(
            "an invariant reads the first value of the fact {name} as a number, but {first:?} is not a number; make \
             the pattern capture digits, or give the fact another name"
        );
        give_up(ScenarioError::new("params", why))
    }))
}

/// How many values the facts of this name have, by the shared settings or by those of a group under `servers`.
fn most_values(config: &Config, name: &str) -> usize {
    let servers = config.settings.servers.iter().flat_map(|_| config.settings.server_nodes(&config.layout));
    let own = servers.map(|node| values_of(&config.cluster().application.service(node).settings, name));
    own.fold(values_of(&config.settings, name), usize::max)
}

/// The cluster of each node, as the index of its first group.
#[derive(Clone)]
struct Clusters(Vec<usize>);

impl Clusters {
    fn new(settings: &Settings, layout: &ClusterLayout) -> Self {
        let server_groups: Vec<usize> = settings.server_nodes(layout).iter().map(|&it| layout.group_of(it)).collect();
        let cluster = |group| if server_groups.contains(&group) { server_groups[0] } else { group };
        Self(layout.nodes().map(|node| cluster(layout.group_of(node))).collect())
    }

    fn of(&self, node: NodeId) -> usize {
        self.0[node.index()]
    }

    /// How many nodes the cluster of a node has at the start.
    fn size(&self, node: NodeId, layout: &ClusterLayout) -> usize {
        let members = layout.groups().iter().flat_map(|group| group.members.clone());
        members.filter(|&other| self.of(NodeId(other)) == self.of(node)).count()
    }
}

/// `elected(term)`: a node has become leader.
#[derive(Clone)]
pub(crate) struct ElectionSafety {
    clusters: Clusters,
    /// By cluster and term.
    leaders: BTreeMap<(usize, u64), NodeId>,
}

impl Property<Node> for ElectionSafety {
    const NAME: &'static str = "election_safety";
    const ABOUT: &'static str = "at most one node reports the fact `elected` for each term";
    const NEEDS_FACT: &'static str = ELECTED;

    fn applies(config: &Config) -> bool {
        most_values(config, ELECTED) >= 1
    }

    fn new(config: &Config, layout: &ClusterLayout) -> Self {
        Self { clusters: Clusters::new(&config.settings, layout), leaders: BTreeMap::new() }
    }

    fn on_fact(&mut self, at: EventContext, fact: &NodeFact) -> Evaluation {
        let NodeFact::Reported(fact) = fact else { return Evaluation::Skip };
        let Some(term) = number_of(fact, ELECTED) else { return Evaluation::Skip };
        let first = *self.leaders.entry((self.clusters.of(at.node), term)).or_insert(at.node);
        if first == at.node {
            return Evaluation::Held;
        }
        Evidence::new("two leaders in one term").node(first).node(at.node).value("term", term).into()
    }
}

/// `term(term)`: a node is in a term. Programs say so before they store it, so a restart may take it back; but not one
/// in which the node was elected, unless it has no peers to ask.
#[derive(Clone)]
pub(crate) struct MonotoneTerms(Vec<Terms>);

#[derive(Clone, Copy, Default)]
struct Terms {
    latest: u64,
    stored: u64,
    has_peers: bool,
}

impl Property<Node> for MonotoneTerms {
    const NAME: &'static str = "monotone_terms";
    const ABOUT: &'static str = "a node's fact `term` never decreases, except that a restart may take it back as far \
                                 as the node's last election";
    const NEEDS_FACT: &'static str = TERM;

    fn applies(config: &Config) -> bool {
        most_values(config, TERM) >= 1
    }

    fn new(config: &Config, layout: &ClusterLayout) -> Self {
        let clusters = Clusters::new(&config.settings, layout);
        let has_peers = |node| clusters.size(node, layout) > 1;
        Self(layout.nodes().map(|node| Terms { has_peers: has_peers(node), ..Terms::default() }).collect())
    }

    fn on_fact(&mut self, at: EventContext, fact: &NodeFact) -> Evaluation {
        let NodeFact::Reported(fact) = fact else { return Evaluation::Skip };
        let known = &mut self.0[at.node.index()];
        known.stored = number_of(fact, ELECTED).filter(|_| known.has_peers).unwrap_or(known.stored);
        if fact.name == RESTARTED {
            known.latest = known.stored;
        }
        let Some(term) = number_of(fact, TERM) else { return Evaluation::Skip };
        match std::mem::replace(&mut known.latest, term) {
            before if before <= term => Evaluation::Held,
            before => Evidence::new("a term went back").node(at.node).value("from", before).value("to", term).into(),
        }
    }

    fn on_world_event(&mut self, _: Time, event: &WorldEvent) -> Evaluation {
        match *event {
            WorldEvent::Crash { node, lost_disk: true } => self.0[node.index()].stored = 0,
            WorldEvent::Boot { node, .. } => self.0[node.index()].latest = self.0[node.index()].stored,
            _ => {}
        }
        Evaluation::Skip
    }
}

/// `entry(index, content…)`: a node has a committed entry.
#[derive(Clone)]
pub(crate) struct LogMatching {
    clusters: Clusters,
    /// By cluster and index: who has reported it first, and its content.
    entries: BTreeMap<(usize, u64), (NodeId, Vec<String>)>,
}

impl Property<Node> for LogMatching {
    const NAME: &'static str = "log_matching";
    const ABOUT: &'static str = "all `entry` facts with the same index have the same content";
    const NEEDS_FACT: &'static str = ENTRY;

    fn applies(config: &Config) -> bool {
        most_values(config, ENTRY) >= 2
    }

    fn new(config: &Config, layout: &ClusterLayout) -> Self {
        Self { clusters: Clusters::new(&config.settings, layout), entries: BTreeMap::new() }
    }

    fn on_fact(&mut self, at: EventContext, fact: &NodeFact) -> Evaluation {
        let NodeFact::Reported(fact) = fact else { return Evaluation::Skip };
        let Some(index) = number_of(fact, ENTRY) else { return Evaluation::Skip };
        let (place, content) = ((self.clusters.of(at.node), index), &fact.values[1..]);
        match self.entries.get(&place) {
            None => {
                self.entries.insert(place, (at.node, content.to_vec()));
                Evaluation::Skip
            }
            Some((_, known)) if known == content => Evaluation::Held,
            Some((first, known)) => {
                let evidence = Evidence::new("two logs differ at the same index").node(*first).node(at.node);
                evidence.value("index", index).value("first", known).value("then", content).into()
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Nodes 0 and 1 are one cluster, and node 2 is another.
    fn clusters() -> Clusters {
        Clusters::new(&Settings::default(), &ClusterLayout::new(&[("a", 2, 0), ("b", 1, 0)]))
    }

    /// Whether the property is violated when a node reports a fact, such as `elected 3`.
    fn violates(property: &mut impl Property<Node>, node: u32, fact: &str) -> bool {
        let mut words = fact.split(' ');
        let fact = Fact::new(words.next().unwrap(), words.map(str::to_owned).collect());
        let at = EventContext { now: Time::ZERO, node: NodeId(node), life: 1 };
        matches!(property.on_fact(at, &NodeFact::Reported(fact)), Evaluation::Broken(_))
    }

    #[test]
    fn a_term_has_one_leader_in_each_cluster() {
        let mut property = ElectionSafety { clusters: clusters(), leaders: BTreeMap::new() };
        for (node, fact) in [(0, "elected 16"), (0, "elected 16"), (2, "elected 16"), (1, "elected 17"), (1, "term 16")]
        {
            assert!(!violates(&mut property, node, fact), "{node} {fact}");
        }
        assert!(violates(&mut property, 1, "elected 0x10"));
    }

    #[test]
    fn an_index_has_one_content_in_each_cluster() {
        let mut property = LogMatching { clusters: clusters(), entries: BTreeMap::new() };
        for (node, fact) in [(0, "entry 1 x y"), (1, "entry 1 x y"), (2, "entry 1 z z"), (1, "entry 2 z z")] {
            assert!(!violates(&mut property, node, fact), "{node} {fact}");
        }
        assert!(violates(&mut property, 1, "entry 1 x z"));
    }

    #[test]
    fn a_restart_may_take_a_term_back_as_far_as_the_last_election_among_peers() {
        let node = NodeId(0);
        let boot = || WorldEvent::Boot { node, life: 2 };
        let crash = |lost_disk| WorldEvent::Crash { node, lost_disk };
        for (has_peers, events, lowest) in [
            (true, &[][..], 5),
            (true, &[crash(false), boot()], 3),
            (true, &[crash(true), boot()], 0),
            (false, &[crash(false), boot()], 0),
        ] {
            let mut property = MonotoneTerms(vec![Terms { has_peers, ..Terms::default() }]);
            assert!(!violates(&mut property, 0, "elected 3") && !violates(&mut property, 0, "term 5"));
            for event in events {
                property.on_world_event(Time::ZERO, event);
            }
            let first_allowed = (0..9).find(|term| !violates(&mut property.clone(), 0, &format!("term {term}")));
            assert_eq!(first_allowed, Some(lowest), "{has_peers} {events:?}");
        }
    }
}
