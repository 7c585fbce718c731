//! The nodes of a run, in their groups.

use std::ops::Range;

use seedstorm_base::ids::{NodeId, NodeSet};

/// One group of nodes of a scenario.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Group {
    /// Its name in scenario files.
    pub name: String,
    /// The numbers of its members, which boot when the run starts.
    pub members: Range<u32>,
    /// The numbers of its spare nodes, which boot for the first time when the plan says so. They follow those of the
    /// members.
    pub spares: Range<u32>,
    /// Whether the scenario names it, even if it has no nodes.
    pub is_named: bool,
}

/// The nodes of a run, in their groups. Nodes are numbered from 0, group by group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct ClusterLayout {
    groups: Vec<Group>,
    /// The same nodes without those that faults spare, if there are any.
    exposed: Option<Box<Self>>,
}

impl ClusterLayout {
    /// Creates groups of `(name, members, spares)` in this order.
    #[must_use]
    pub fn new(groups: &[(&str, u32, u32)]) -> Self {
        let mut next = 0;
        let groups = groups.iter().map(|&(name, members, spares)| {
            let first = next;
            next += members + spares;
            let is_named = next > first;
            Group { name: name.to_owned(), members: first..first + members, spares: first + members..next, is_named }
        });
        Self { groups: groups.collect(), exposed: None }
    }

    /// Marks the groups that `is_named` selects as named by the scenario.
    #[must_use]
    pub fn with_names(mut self, is_named: impl Fn(&str) -> bool) -> Self {
        self.groups.iter_mut().for_each(|group| group.is_named = is_named(&group.name));
        self
    }

    /// Lets faults spare the last group.
    #[must_use]
    pub fn sparing_last_group(self) -> Self {
        let groups = self.groups[..self.groups.len().saturating_sub(1)].to_vec();
        Self { exposed: Some(Box::new(Self { groups, exposed: None })), ..self }
    }

    /// The groups that faults may strike.
    #[must_use]
    pub fn exposed(&self) -> &Self {
        self.exposed.as_deref().unwrap_or(self)
    }

    /// Creates one group of `members` nodes.
    #[must_use]
    pub fn single(name: &str, members: u32) -> Self {
        Self::new(&[(name, members, 0)])
    }

    /// The groups, in order of their nodes' numbers.
    #[must_use]
    pub fn groups(&self) -> &[Group] {
        &self.groups
    }

    /// Whether these nodes include a client, of the first group, and a majority of the servers, of the second.
    #[must_use]
    pub fn has_clients_and_majority(&self, nodes: &NodeSet) -> bool {
        let [clients, servers] = [0, 1].map(|group| {
            let members = self.groups[group].members.clone();
            nodes.iter().filter(|node| members.contains(&node.0)).count()
        });
        clients > 0 && servers * 2 > self.groups[1].members.len()
    }

    /// Number of nodes, spares included.
    #[must_use]
    #[inline]
    pub fn len(&self) -> u32 {
        self.groups.last().map_or(0, |group| group.spares.end)
    }

    /// Whether there are no nodes.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Every node, spares included.
    pub fn nodes(&self) -> impl Iterator<Item = NodeId> + use<> {
        (0..self.len()).map(NodeId)
    }

    /// Whether `node` waits for a `start` entry before it first boots.
    #[must_use]
    pub fn is_spare(&self, node: NodeId) -> bool {
        self.groups.iter().any(|group| group.spares.contains(&node.0))
    }

    /// The index of the group that `node` belongs to.
    #[must_use]
    pub fn group_of(&self, node: NodeId) -> usize {
        self.groups.iter().position(|group| node.0 < group.spares.end).unwrap_or(0)
    }

    /// The nodes that a name stands for: all of a group, such as `worker`, or one of them. The second is both
    /// `worker-2` and, as a host name that counts from 0, `worker1`.
    #[must_use]
    pub fn nodes_named(&self, name: &str) -> Option<Range<u32>> {
        let all = |group: &Group| group.members.start..group.spares.end;
        let member = |group: &Group| {
            let number = name.strip_prefix(&group.name).filter(|rest| !rest.contains('+'))?;
            let index = match number.strip_prefix('-') {
                Some(counted) => counted.parse::<usize>().ok()?.checked_sub(1)?,
                None => number.parse().ok()?,
            };
            all(group).nth(index).map(|node| node..node + 1)
        };
        self.named(name).map(all).or_else(|| self.groups.iter().find_map(member))
    }

    /// The group of this name.
    #[must_use]
    pub fn named(&self, name: &str) -> Option<&Group> {
        self.groups.iter().find(|group| group.name == name)
    }
}
