//! What is computed: how tokens spread around a ring.
//!
//! Each worker has some cells of the ring. In each step, a cell gives a part of its tokens to both neighbours. At its
//! edges, a worker exchanges them with the next ones. No token is ever lost, and the result does not depend on
//! timing: a worker waits for the tokens that belong to the step. This is how simulations of heat or fluids run on many
//! machines.

use std::collections::VecDeque;

use super::config::CheckpointConfig;
use super::link::Link;
use seedstorm_base::ids::NodeId;

/// An edge of a worker's cells.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Edge {
    /// Next to its first cell.
    Left,
    /// Next to its last cell.
    Right,
}

/// What a worker tells the outside after a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Line {
    /// The step.
    pub step: u64,
    /// The number of its tokens.
    pub tokens: u64,
}

/// What a checkpoint saves of a worker.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct State {
    /// Number of steps that it has computed.
    pub step: u64,
    /// The tokens in its cells, from left to right.
    pub cells: Vec<u64>,
    /// The tokens for its next steps that have arrived at each [`Edge`].
    pub arrived: [VecDeque<u64>; 2],
    /// Its end of the links to all workers.
    pub links: Vec<Link>,
    /// What it may not tell yet.
    pub lines: Vec<Line>,
}

impl State {
    /// The state before the first step, to which nothing has to arrive.
    pub(super) fn initial(config: &CheckpointConfig, me: NodeId) -> Self {
        let cells = (0..config.params.cells).map(|cell| config.tokens(me, cell)).collect();
        Self {
            cells,
            arrived: [[0].into(), [0].into()],
            links: vec![Link::default(); config.workers],
            ..Self::default()
        }
    }

    /// Computes a step. Returns what it tells, and the tokens that leave at both edges; `None` if tokens are missing.
    pub(super) fn compute(&mut self) -> Option<(Line, [u64; 2])> {
        if self.arrived.iter().any(VecDeque::is_empty) {
            return None;
        }
        let last = self.cells.len() - 1;
        for (cell, edge) in [0, last].into_iter().zip(&mut self.arrived) {
            self.cells[cell] += edge.pop_front()?;
        }
        let line = Line { step: self.step, tokens: self.cells.iter().sum() };
        let given: Vec<u64> = (self.step..).zip(&self.cells).map(|(n, tokens)| tokens / (3 + n % 3)).collect();
        for (cell, tokens) in given.iter().enumerate() {
            self.cells[cell] -= 2 * tokens;
            if cell > 0 {
                self.cells[cell - 1] += tokens;
            }
            if cell < last {
                self.cells[cell + 1] += tokens;
            }
        }
        self.step += 1;
        Some((line, [given[0], given[last]]))
    }
}
