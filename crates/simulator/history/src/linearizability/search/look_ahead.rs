//! Saves calls without a return for the results that nothing else explains.
//!
//! Suppose that the search puts two concurrent writes in the wrong order, so that a read of 3 does not fit. If some
//! write of 3 has timed out, it uses that one instead of going back. Much later, another read may need that write, and
//! the search then tries all orders in between before it finds the mistake. So it first finds the order that gets
//! furthest without such calls, and tries that one first. This changes only the order of the search.

use super::open_calls::Offer;
use super::{Level, Search};
use crate::linearizability::Model;
use crate::linearizability::entry_list::NONE;
use crate::linearizability::intern::VisitedSet;

/// Number of attempts without progress after which looking ahead ends.
const PATIENCE: u32 = 512;

impl<M: Model> Search<'_, M> {
    /// If the search is further than it has looked ahead, goes on as far as it can without calls that never returned.
    /// Returns true if the order is complete.
    pub(super) fn look_ahead(&mut self) -> bool {
        if !self.pass_horizon() {
            return false;
        }
        let floor = self.levels.len();
        let visited = std::mem::replace(&mut self.visited, VisitedSet::new(0));
        let offer = std::mem::replace(&mut self.open.offer, Offer::Never);
        let path = self.furthest_path();
        (self.visited, self.open.offer) = (visited, offer);
        let Some(path) = path else { return true };
        while self.levels.len() > floor {
            self.take_back();
            let start = self.levels.pop().map_or(0, |level| level.start);
            self.candidates.truncate(start);
        }
        self.follow(&path)
    }

    /// Moves the horizon to the return that the last level waits for. Returns whether that is a later one.
    fn pass_horizon(&mut self) -> bool {
        let Some(level) = self.levels.last().filter(|level| level.returning != NONE) else { return false };
        let before = self.horizon;
        self.horizon = before.max(self.reach(level.returning));
        self.horizon > before
    }

    /// Searches from a copy of the last level, and returns the calls that lead furthest from there. Returns `None` if
    /// the order is complete.
    fn furthest_path(&mut self) -> Option<Vec<u32>> {
        let floor = self.levels.len();
        let Level { state, renewed_by, .. } = self.levels[floor - 1];
        self.push_level(state, renewed_by);
        // The levels from `floor` on have taken the first `shared` calls of the path.
        let (mut path, mut shared, mut attempts) = (Vec::new(), 0, 0);
        while self.levels.len() > floor && attempts < PATIENCE {
            shared = shared.min(self.levels.len() - 1 - floor);
            attempts += 1;
            if self.advance() {
                return None;
            }
            if self.pass_horizon() {
                path.truncate(shared);
                path.extend(self.levels[floor + shared..self.levels.len() - 1].iter().map(|level| level.taken));
                (shared, attempts) = (path.len(), 0);
            }
        }
        Some(path)
    }

    /// Makes each of these calls the first candidate of its level, and takes it. Returns true if the order is complete.
    fn follow(&mut self, path: &[u32]) -> bool {
        for &call in path {
            let depth = self.levels.len();
            let candidates = &mut self.candidates[self.levels[depth - 1].next..];
            let Some(place) = candidates.iter().position(|&(other, _)| other == call) else { break };
            candidates[..=place].rotate_right(1);
            if self.advance() {
                return true;
            }
            // The path has led to a configuration that was tried before.
            if self.levels.len() <= depth {
                break;
            }
        }
        false
    }
}
