//! What the cluster view of an HTML report shows of a node: a few rows, each with a label and some cells.
//!
//! seedstorm repeats a run for its report, and calls [`Protocol::view_rows`](crate::protocol::Protocol::view_rows)
//! for a node after each of its turns. Whenever the rows of one node have changed, or a fault has begun or ended, it
//! calls the method for all nodes. So a row may also depend on other nodes.

use std::fmt;

use crate::process::Process;
use crate::property::{ClusterView, Violation};
use seedstorm_base::ids::NodeId;

/// A node at an instant of a run.
pub struct ViewedNode<'a, P: Process> {
    /// The node.
    pub node: NodeId,
    /// Its memory, or `None` while it is down.
    pub state: Option<&'a P>,
    /// Its synced disk.
    pub disk: &'a P::Disk,
    /// Its configuration.
    pub config: &'a P::Config,
    /// All nodes at the same instant.
    pub nodes: ClusterView<'a, P>,
    /// Returns whether a node is paused at this instant.
    pub is_paused: &'a dyn Fn(NodeId) -> bool,
    /// The violation that the run has, at this instant or at another one. If its story has a
    /// [subject](crate::explain::Explanation::set_subject), that is its evidence.
    pub violation: Option<&'a Violation>,
}

impl<'a, P: Process> ViewedNode<'a, P> {
    /// The value that the evidence of the violation has under this name.
    #[must_use]
    pub fn evidence(&self, name: &str) -> Option<&'a str> {
        self.violation?.evidence.get(name)
    }

    /// The name of the violated property, if the evidence names this node.
    #[must_use]
    pub fn violated_here(&self) -> Option<&'a str> {
        self.violation.filter(|_| self.is_in_evidence()).map(|violation| violation.property.as_str())
    }

    /// Whether the evidence of the violation names this node.
    #[must_use]
    pub fn is_in_evidence(&self) -> bool {
        self.violation.is_some_and(|violation| violation.evidence.nodes.contains(&self.node))
    }
}

impl<P: Process> fmt::Debug for ViewedNode<'_, P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ViewedNode").field("node", &self.node).field("state", &self.state).finish_non_exhaustive()
    }
}

/// One aspect of a node, such as its term or its log. The view aligns the rows of all nodes by their labels.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Row {
    /// What the row shows.
    pub label: String,
    /// Its content.
    pub cells: Vec<Cell>,
}

impl Row {
    /// The view shows at most this many rows of a node.
    pub const MAX_ROWS: usize = 12;
    /// It shows at most this many cells of a row.
    pub const MAX_CELLS: usize = 32;
    /// It shortens longer labels and texts to this many characters.
    pub const MAX_CHARS: usize = 60;

    /// A row with these cells. An `Option` gives one cell or none.
    #[must_use]
    pub fn new(label: &str, cells: impl IntoIterator<Item = Cell>) -> Self {
        Self { label: label.to_owned(), cells: cells.into_iter().take(Self::MAX_CELLS).collect() }
    }

    /// A row with one plain value.
    #[must_use]
    pub fn value(label: &str, value: impl fmt::Display) -> Self {
        Self::new(label, [Cell::new(value)])
    }
}

/// A value, such as an entry of a log. One without text is drawn as an empty place.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Cell {
    /// The value.
    pub text: String,
    /// A small text above it, such as the index of an entry.
    pub caption: String,
    /// The term, ballot or view whose colour it has.
    pub epoch: Option<u64>,
    /// Whether it is committed or decided. Such a cell is filled.
    pub is_final: bool,
    /// Whether a power failure would lose it, although it should be on the disk. Such a cell has a dashed border.
    pub is_unsynced: bool,
    /// Whether it is a belief that is false. Such a cell is red.
    pub is_wrong: bool,
    /// Whether the violation is about it. Such a cell is marked.
    pub is_marked: bool,
}

impl Cell {
    /// A plain cell.
    #[must_use]
    pub fn new(text: impl fmt::Display) -> Self {
        Self { text: text.to_string(), ..Self::default() }
    }
}
