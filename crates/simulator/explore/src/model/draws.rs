//! Tries the results of a handler's draws, and finds out what else it depends on.

use super::Model;
use crate::coverage::{Gap, MAX_COMBINATIONS, MAX_RESULTS};
use seedstorm_base::time::Span;
use seedstorm_kernel::runner::stepwise::{Call, Called, Effect};
use seedstorm_kernel::scenario::Timing;
use seedstorm_model::process::{ChosenDraws, Draw};
use seedstorm_model::property::Evidence;

/// How much later a handler is called once more, to see whether the time matters to it.
pub(super) const LATER: Span = Span::secs(3_607);

impl Model<'_> {
    /// Calls a handler. Until that has made a difference, it is also called at another time, and with the longest
    /// durations.
    pub(super) fn call(&mut self, call: Call, draws: &mut ChosenDraws) -> Result<Called, Evidence> {
        let before = draws.clone();
        let called;
        (called, *draws) = self.code.call(call, before.clone());
        self.coverage.gaps.extend(draws.points.drain(..).map(Gap::Point));

        let of_time = if self.clocks_move() { Gap::FewInstants } else { Gap::FrozenClocks };
        if !self.coverage.gaps.contains(&of_time)
            && self.code.call(Call { now: call.now + LATER, ..call }, before.clone()).0 != called
        {
            self.coverage.gaps.insert(of_time);
        }

        let is_open = |draw: &Draw| draw.is_duration && draw.range > 0;
        if draws.made[before.made.len()..].iter().any(is_open) && !self.coverage.gaps.contains(&Gap::Durations) {
            let offset = |(n, draw)| if is_open(draw) { u64::MAX } else { offset_of(draws, n) };
            let longest = ChosenDraws { offsets: draws.made.iter().enumerate().map(offset).collect(), ..before };
            // A timer that may be late stands for all longer ones.
            if self.rules.explore.time == Timing::InTime
                || self.code.call(call, longest).0.map(without_durations) != called.clone().map(without_durations)
            {
                self.coverage.gaps.insert(Gap::Durations);
            }
        }
        called
    }

    /// The results to try after these, as an odometer counts. `None` after the last.
    pub(super) fn next_offsets(&mut self, draws: &ChosenDraws, tried: usize) -> Option<Vec<u64>> {
        let mut choices = draws.made.iter().enumerate().filter(|(_, draw)| !draw.is_duration);
        let (place, draw) = choices.rfind(|&(place, draw)| offset_of(draws, place) < draw.range)?;
        if tried == MAX_COMBINATIONS {
            self.coverage.gaps.insert(Gap::ManyDraws);
            return None;
        }
        let next = if draw.range < MAX_RESULTS {
            offset_of(draws, place) + 1
        } else {
            self.coverage.gaps.insert(Gap::WideDraw);
            draw.range
        };
        Some((0..place).map(|earlier| offset_of(draws, earlier)).chain([next]).collect())
    }
}

fn offset_of(draws: &ChosenDraws, place: usize) -> u64 {
    draws.offsets.get(place).copied().unwrap_or_default()
}

fn without_durations(mut called: Called) -> Called {
    for effect in &mut called.effects {
        if let Effect::Arm(_, after) = effect {
            *after = Span::ZERO;
        }
    }
    called
}
