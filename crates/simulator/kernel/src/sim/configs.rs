//! Which configuration each node has.

use serde_json::{Map, Value};

use seedstorm_base::ids::NodeSet;

/// The configurations of a run's nodes: one that they share, those of single nodes, and what an upgrade makes of each.
#[derive(Clone, Debug)]
pub struct Configs<C> {
    shared: C,
    /// All others: first those of single nodes, then, for each upgrade, one in place of the shared one and of each of
    /// those.
    others: Vec<C>,
    /// The nodes with a configuration of their own. A node is in one of these sets at most.
    own: Vec<NodeSet>,
    /// The settings that each upgrade changes.
    upgrades: Vec<Map<String, Value>>,
}

impl<C> Configs<C> {
    /// The highest number of configurations.
    pub const MAX: usize = u16::MAX as usize;

    /// All nodes share this configuration.
    #[must_use]
    pub fn new(shared: C) -> Self {
        Self { shared, others: Vec::new(), own: Vec::new(), upgrades: Vec::new() }
    }

    /// Gives these nodes a configuration of their own. Must be called before [`add_upgrade`](Self::add_upgrade).
    pub fn add_own(&mut self, nodes: NodeSet, config: C) {
        self.own.push(nodes);
        self.others.push(config);
    }

    /// Adds an upgrade that changes these settings. `configs` has the result for the shared configuration, and then for
    /// that of each call of [`add_own`](Self::add_own).
    pub fn add_upgrade(&mut self, params: Map<String, Value>, configs: impl IntoIterator<Item = C>) {
        self.upgrades.push(params);
        self.others.extend(configs);
    }

    /// The configuration of all nodes that have no other.
    pub fn shared(&self) -> &C {
        &self.shared
    }

    /// Every configuration, the shared one first.
    pub fn all(&self) -> impl Iterator<Item = &C> {
        std::iter::once(&self.shared).chain(&self.others)
    }

    /// As [`all`](Self::all), to change them.
    pub(crate) fn all_mut(&mut self) -> impl Iterator<Item = &mut C> {
        std::iter::once(&mut self.shared).chain(&mut self.others)
    }

    /// The configuration with this number. The shared one has number 0, so that most runs need no look into the list.
    #[inline(always)]
    pub(crate) fn numbered(&self, number: u16) -> &C {
        if number == 0 { &self.shared } else { &self.others[usize::from(number) - 1] }
    }

    /// The nodes that do not start with the shared configuration, with the number of theirs.
    pub(crate) fn own(&self) -> impl Iterator<Item = (&NodeSet, u16)> {
        self.own.iter().zip(1..)
    }

    /// The number of the configuration that replaces this one when these settings change. All other settings are those
    /// with which the node started.
    pub(super) fn after_upgrade(&self, current: u16, params: &Map<String, Value>) -> u16 {
        let variants = self.own.len() + 1;
        let upgrade = self.upgrades.iter().position(|known| known == params).map_or(0, |place| place + 1);
        u16::try_from(upgrade * variants + usize::from(current) % variants).unwrap_or(u16::MAX)
    }
}

impl Configs<()> {
    /// Puts these configurations in the places of this one's, in the order of [`all`](Self::all).
    pub(crate) fn filled<C>(self, mut all: Vec<C>) -> Configs<C> {
        Configs { shared: all.remove(0), others: all, own: self.own, upgrades: self.upgrades }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use seedstorm_base::ids::NodeId;

    #[test]
    fn an_upgrade_keeps_what_only_some_nodes_have() {
        let settings = |value: Value| value.as_object().unwrap().clone();
        let (first, second) = (settings(json!({ "a": 1 })), settings(json!({ "a": 2 })));
        let mut configs = Configs::new("all");
        configs.add_own(NodeSet::from_iter([NodeId(2)]), "n2");
        configs.add_upgrade(first.clone(), ["all, a = 1", "n2, a = 1"]);
        configs.add_upgrade(second.clone(), ["all, a = 2", "n2, a = 2"]);

        assert_eq!(configs.own().map(|(nodes, number)| (nodes.len(), number)).collect::<Vec<_>>(), [(1, 1)]);
        let [mut usual, mut own] = [0, 1];
        assert_eq!([usual, own].map(|number| *configs.numbered(number)), ["all", "n2"]);
        for (params, expected) in [
            (&second, ["all, a = 2", "n2, a = 2"]),
            (&first, ["all, a = 1", "n2, a = 1"]),
            (&Map::new(), ["all", "n2"]),
        ] {
            [usual, own] = [usual, own].map(|number| configs.after_upgrade(number, params));
            assert_eq!([usual, own].map(|number| *configs.numbered(number)), expected);
        }
    }
}
