//! Views: which nodes are members, and how far a change of members is.

use std::collections::BTreeSet;

use crate::coordination::{Item, Revision};
use crate::kv::Value;
use seedstorm_base::ids::NodeId;

/// The key of the view.
pub(super) const VIEW: &str = "ring";
/// The keys of the members that have all keys of a view begin like this.
pub(super) const ARRIVED: &str = "arrived/";
/// The keys of the members that are to leave begin like this.
pub(super) const LEFT: &str = "left/";

/// Some nodes, in order.
pub(super) type Members = BTreeSet<NodeId>;

/// A view of the ring. Its number is the revision in which the monitors recorded it; 0 stands for the first one.
///
/// A change of members takes three views, so that no two quorums of neighbouring views miss each other. Writes always
/// need quorums of the copies before and after the change. Reads ask the copies before it until all those after it have
/// their keys, and then these.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct View {
    /// Its number.
    pub epoch: Revision,
    /// The members before the change.
    pub before: Members,
    /// The members after it. Without a change, they are the same.
    pub after: Members,
    /// Whether all of these have their keys.
    pub has_moved: bool,
}

impl View {
    /// Whether members change.
    #[must_use]
    pub fn is_changing(&self) -> bool {
        self.before != self.after
    }

    /// How the monitors store it, such as `3 4|3 4 5|false`.
    pub(super) fn text(&self) -> Value {
        let text = |nodes: &Members| nodes.iter().map(|node| node.0.to_string()).collect::<Vec<_>>().join(" ");
        format!("{}|{}|{}", text(&self.before), text(&self.after), self.has_moved).into()
    }

    pub(super) fn stored(item: &Item) -> Self {
        let mut parts = item.value.text().split('|');
        let mut nodes = || -> Members {
            let words = parts.next().unwrap_or_default().split(' ');
            words.filter_map(|word| word.parse().ok().map(NodeId)).collect()
        };
        let (before, after) = (nodes(), nodes());
        Self { epoch: item.modified, before, after, has_moved: parts.next() == Some("true") }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_view_is_read_as_it_was_stored() {
        let nodes = |numbers: &[u32]| numbers.iter().copied().map(NodeId).collect();
        let view = View { epoch: 5, before: nodes(&[3, 4]), after: nodes(&[3, 4, 5]), has_moved: true };
        assert_eq!(view.text().text(), "3 4|3 4 5|true");
        let item = Item { value: view.text(), created: 2, modified: 5, version: 2, lease: None };
        assert_eq!(View::stored(&item), view);
    }
}
