//! Numbers the cells of a grid. Its axes are combined with each other, except for those that vary in turn. Together,
//! these are like one last axis: it begins with the first point of each, and their other points follow, axis by axis.

use super::axis::Axis;
use super::design::Design;

impl Design {
    /// Returns whether this is the default sweep of an application, in which all axes vary in turn.
    pub fn is_one_at_a_time(&self) -> bool {
        self.application.as_ref().is_some_and(|grid| grid.one_at_a_time)
    }

    pub(crate) fn is_in_turn(&self, axis: &Axis) -> bool {
        axis.in_turn || self.is_one_at_a_time()
    }

    pub(crate) fn has_turns(&self) -> bool {
        self.is_one_at_a_time() || self.vary.iter().any(|axis| axis.in_turn)
    }

    /// Returns the number of cells for each combination of the other axes.
    fn turns(&self) -> usize {
        let in_turn = self.vary.iter().filter(|axis| self.is_in_turn(axis));
        1 + in_turn.map(|axis| axis.points.len().saturating_sub(1)).sum::<usize>()
    }

    /// Returns the number of cells, or `None` if it is out of range.
    #[must_use]
    pub fn cells(&self) -> Option<usize> {
        let factor = |axis: &Axis| if self.is_in_turn(axis) { axis.points.len().min(1) } else { axis.points.len() };
        self.vary.iter().try_fold(self.turns(), |cells, axis| cells.checked_mul(factor(axis)))
    }

    /// Returns the index of a cell's point on each axis. The last axis varies fastest.
    #[must_use]
    pub fn coordinates(&self, cell: usize) -> Vec<usize> {
        let (mut combination, mut turn) = (cell / self.turns(), cell % self.turns());
        let mut places = vec![0; self.vary.len()];
        for (place, axis) in places.iter_mut().zip(&self.vary).rev().filter(|(_, axis)| !self.is_in_turn(axis)) {
            (combination, *place) = (combination / axis.points.len(), combination % axis.points.len());
        }
        for (place, axis) in places.iter_mut().zip(&self.vary).filter(|(_, axis)| self.is_in_turn(axis)) {
            if turn < axis.points.len() {
                *place = turn;
                break;
            }
            turn -= axis.points.len() - 1;
        }
        places
    }

    /// Returns the cell with these [coordinates](Self::coordinates), if the grid has it.
    pub(crate) fn cell_at(&self, coordinates: &[usize]) -> Option<usize> {
        let (mut combination, mut turn, mut earlier) = (0, None, 0);
        for (axis, &place) in self.vary.iter().zip(coordinates) {
            if !self.is_in_turn(axis) {
                combination = combination * axis.points.len() + place;
                continue;
            }
            if place > 0 && turn.replace(earlier + place).is_some() {
                return None;
            }
            earlier += axis.points.len() - 1;
        }
        Some(combination * self.turns() + turn.unwrap_or(0))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn axes_that_vary_in_turn_are_combined_only_with_the_others() {
        let axis = |(text, in_turn)| Axis { in_turn, ..Axis::parse(text).unwrap() };
        let vary = [("a=0,1,2", true), ("b=x,y", false), ("c=0,5", true)].map(axis).to_vec();
        let design = Design { vary, ..Design::from_scenario(&json!({})) };
        let cells = 0..design.cells().unwrap();
        let labels: Vec<String> = cells.clone().map(|cell| design.labels(cell).concat()).collect();
        assert_eq!(labels, ["0x0", "1x0", "2x0", "0x5", "0y0", "1y0", "2y0", "0y5"]);
        assert!(cells.into_iter().all(|cell| design.cell_at(&design.coordinates(cell)) == Some(cell)));
        assert_eq!(design.cell_at(&[1, 0, 1]), None);
    }
}
