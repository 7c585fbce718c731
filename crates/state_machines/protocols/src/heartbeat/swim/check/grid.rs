//! A table with a value for each pair of members.

use seedstorm_model::process::NodeId;

/// A value for each pair of members. Rows are allocated on first use, so that detectors other than SWIM need no memory.
#[derive(Debug)]
pub(super) struct Grid<T> {
    members: usize,
    rows: Vec<Vec<T>>,
}

impl<T: Copy + Default> Grid<T> {
    /// Creates an empty table for this many members.
    pub(super) fn new(members: u32) -> Self {
        Self { members: members as usize, rows: Vec::new() }
    }

    /// The value that is stored for the member `of` at the member `at`.
    #[inline]
    pub(super) fn at(&mut self, at: NodeId, of: NodeId) -> &mut T {
        if self.rows.is_empty() {
            self.rows.resize(self.members, Vec::new());
        }
        let row = &mut self.rows[at.index()];
        if row.is_empty() {
            row.resize(self.members, T::default());
        }
        &mut row[of.index()]
    }

    /// Resets all values of this member.
    pub(super) fn forget(&mut self, at: NodeId) {
        if let Some(row) = self.rows.get_mut(at.index()) {
            *row = Vec::new();
        }
    }
}
