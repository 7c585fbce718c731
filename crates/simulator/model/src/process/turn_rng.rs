//! The random draws of a turn.

use seedstorm_base::rng::{RngKey, Seed, scale};

/// The random draws of one turn. Each depends on the node seed, the node, its boot number, the instant, and the number
/// of the draw among the node's draws at that instant. A plan can fix any draw by its number since the last boot.
#[derive(Clone, Debug)]
pub struct TurnRng {
    /// The key derived from the node seed.
    pub key: RngKey,
    /// The node and its boot number.
    pub node_and_boot: [u64; 2],
    /// The true instant of the turn, in nanoseconds.
    pub instant: u64,
    /// Number of earlier draws in this turn, and in turns of the node before it at the same instant.
    pub in_turn: u64,
    /// Number of earlier draws since the last boot.
    pub since_boot: u64,
    /// Results that the plan fixes for this boot number: (number of the draw, result).
    pub fixed: Vec<(u64, u64)>,
    /// Takes the place of chance while all runs are explored.
    pub chosen: Option<Box<ChosenDraws>>,
}

/// Draws whose results the caller chooses, and what the node has asked for.
#[derive(Clone, Debug, Default)]
pub struct ChosenDraws {
    /// The result of each draw, as its distance from the lowest one. Further draws have their lowest result.
    pub offsets: Vec<u64>,
    /// The draws so far.
    pub made: Vec<Draw>,
    /// The fault points that were reached. None is hit.
    pub points: Vec<String>,
}

/// A draw that a node has made.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Draw {
    /// The result.
    pub value: u64,
    /// How far the highest result is from the lowest.
    pub range: u64,
    /// Whether it is a duration.
    pub is_duration: bool,
}

impl ChosenDraws {
    #[cold]
    fn draw(&mut self, low: u64, high: u64, is_duration: bool) -> u64 {
        let range = high.saturating_sub(low);
        let value = low + self.offsets.get(self.made.len()).map_or(0, |&offset| offset.min(range));
        self.made.push(Draw { value, range, is_duration });
        value
    }
}

impl Default for TurnRng {
    #[inline]
    fn default() -> Self {
        Self {
            key: RngKey::new(Seed(0)),
            node_and_boot: [0; 2],
            instant: 0,
            in_turn: 0,
            since_boot: 0,
            fixed: Vec::new(),
            chosen: None,
        }
    }
}

impl TurnRng {
    /// Returns a number from `low` to `high`, both included: the result that the plan fixes, otherwise a uniform draw.
    #[inline(always)]
    pub(super) fn draw(&mut self, low: u64, high: u64, is_duration: bool) -> u64 {
        if let Some(chosen) = &mut self.chosen {
            return chosen.draw(low, high, is_duration);
        }
        let number = self.since_boot;
        self.since_boot += 1;
        self.in_turn += 1;
        if let Some(&(_, value)) = self.fixed.iter().find(|&&(nth, _)| nth == number) {
            return value.clamp(low, high.max(low));
        }
        let key = self.key.fold_in4([self.node_and_boot[0], self.node_and_boot[1], self.instant, self.in_turn]);
        low + scale(key.bits(), high.saturating_sub(low).saturating_add(1))
    }
}
