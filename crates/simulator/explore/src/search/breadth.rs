//! Breadth first: the first violation has a shortest path. It keeps a whole level of states, and how each was reached.

use std::collections::VecDeque;

use super::{Control, Ended, Visited, Worker};
use crate::world::Step;

use seedstorm_kernel::scenario::ScenarioError;

impl Worker<'_> {
    pub(super) fn search_breadth(&mut self, control: &Control, visited: &Visited) -> Result<Ended, ScenarioError> {
        let start = self.model.start();

        // For each state but the first: the number of the one before it, and the step between them.
        let mut parents: Vec<(usize, Step)> = Vec::new();
        let mut queue = VecDeque::from([(start, 0)]);
        for number in 0.. {
            let Some((world, depth)) = queue.pop_front() else { break };
            let known = parents.len();
            let expanded = self.expand(&world, visited, |step, after| {
                parents.push((number, step));
                queue.push_back((after.clone(), depth + 1));
            });
            let goes_on = control.count(&mut self.uncounted, depth + usize::from(parents.len() > known));
            if let Err(wrong) = expanded {
                let parent = |state: usize| state.checked_sub(1).map(|place| parents[place]);
                let back = std::iter::successors(parent(number), |&(before, _)| parent(before));
                let mut steps: Vec<Step> = back.map(|(_, step)| step).collect();
                steps.reverse();
                if let Some(path) = self.bad_path(steps, wrong)? {
                    return Ok(Ended::Found(0, path));
                }
            }
            if !goes_on && !queue.is_empty() {
                return Ok(Ended::Stopped);
            }
        }
        Ok(Ended::Done)
    }
}
