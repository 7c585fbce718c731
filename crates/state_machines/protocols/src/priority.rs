//! Which nodes are preferred as leaders.

use std::collections::BTreeMap;
use std::ops::Range;

use seedstorm_base::ids::{NodeId, NodeSet};
use seedstorm_model::protocol::ParamError;

/// The priority of a node for which the settings name none.
const USUAL: u32 = 1;

/// The rank of each node: 0 for those with the highest priority, 1 for the next ones, and so on. Nodes that are barred
/// from leading come last.
#[derive(Clone, Debug, Default)]
pub(crate) struct Ranks {
    /// By node. Empty if the settings name no node.
    ranks: Vec<u32>,
}

impl Ranks {
    /// Ranks these nodes. `barred` is the setting that names the nodes that do not lead, with its name.
    pub(crate) fn new(
        priority: &BTreeMap<String, u32>,
        (field, barred): (&str, &NodeSet),
        nodes: Range<u32>,
    ) -> Result<Self, ParamError> {
        if priority.is_empty() && barred.is_empty() {
            return Ok(Self::default());
        }
        let expected = format!("expected the number of a node from {} to {}", nodes.start, nodes.end - 1);
        if let Some(node) = barred.iter().find(|node| !nodes.contains(&node.0)) {
            return Err(ParamError::new(field, format!("{expected}, found {}", node.0)));
        }
        let usual = |node| (nodes.contains(&node) && !barred.contains(NodeId(node))).then_some(USUAL);
        let mut priorities: Vec<Option<u32>> = (0..nodes.end).map(usual).collect();
        for (key, &value) in priority {
            let refuse = |message: String| ParamError::new(&format!("priority.{key}"), message);
            let node = key.parse().ok().filter(|node: &u32| nodes.contains(node) && node.to_string() == *key);
            let node = NodeId(node.ok_or_else(|| refuse(format!("{expected}, found {key:?}")))?);
            if barred.contains(node) {
                return Err(refuse(format!("priority and {field} exclude each other; name {node} in only one")));
            }
            priorities[node.index()] = Some(value);
        }
        let mut levels: Vec<u32> = priorities.iter().flatten().copied().collect();
        levels.sort_unstable();
        levels.dedup();
        let rank = |own: Option<u32>| (levels.len() - levels.partition_point(|&level| Some(level) <= own)) as u32;
        Ok(Self { ranks: priorities.into_iter().map(rank).collect() })
    }

    /// The rank of a node.
    #[inline]
    pub(crate) fn of(&self, node: NodeId) -> u32 {
        self.ranks.get(node.index()).copied().unwrap_or(0)
    }

    /// The last rank.
    pub(crate) fn last(&self) -> u32 {
        self.ranks.iter().copied().max().unwrap_or(0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ranks(priority: &[(&str, u32)], barred: Range<u32>) -> Result<Vec<u32>, ParamError> {
        let priority = priority.iter().map(|&(node, value)| (node.to_owned(), value)).collect();
        let ranks = Ranks::new(&priority, ("voting_only", &NodeSet::range(barred)), 1..5)?;
        Ok((1..5).map(|node| ranks.of(NodeId(node))).collect())
    }

    #[test]
    fn higher_priorities_come_first_and_barred_nodes_last() {
        assert_eq!(ranks(&[], 0..0).unwrap(), [0, 0, 0, 0]);
        assert_eq!(ranks(&[("2", 900), ("3", 0)], 4..5).unwrap(), [1, 0, 2, 3]);
    }

    #[test]
    fn nodes_outside_the_group_are_refused() {
        for key in ["0", "5", "n1", "01", ""] {
            assert_eq!(ranks(&[(key, 2)], 0..0).unwrap_err().field, format!("priority.{key}"));
        }
        assert_eq!(ranks(&[], 4..6).unwrap_err().message, "expected the number of a node from 1 to 4, found 5");
    }
}
