//! Finds the point of no return of a failing run. Until then, most runs with other random draws pass.

use super::pool::Trial;
use super::search::{Search, Trials};
use crate::chances::{Branch, Chance};
use seedstorm_base::time::{Span, Time};

/// Number of continuations that are tried from one instant.
const CONTINUATIONS: u32 = 32;

/// Number of steps in the coarse search over the whole run.
const STEPS: u64 = 16;

/// Precision of the result. A reader needs no more.
const PRECISION: Span = Span::us(500);

impl Search<'_> {
    /// Returns the last instant from which at least half of the continuations pass. In a continuation the faults stay
    /// the same, and everything else is drawn anew. Returns time zero if most runs fail even with other draws from the
    /// beginning, and `None` if the budget runs out.
    ///
    /// A run can get past such a point and recover. So the search goes backwards from the failure in large steps, and
    /// then bisects the first step whose start is not past it.
    pub(super) fn point_of_no_return(&mut self) -> Option<Time> {
        let step = Span(self.best.failure.at.0 / STEPS);
        let (mut open, mut closed) = (None, self.best.failure.at);
        for steps in (0..STEPS).rev() {
            let at = Time::ZERO + step.times(steps);
            if !self.chance_at(at)?.most_fail() {
                open = Some(at);
                break;
            }
            closed = at;
        }
        let Some(mut open) = open else { return Some(Time::ZERO) };
        while closed.since(open) > PRECISION {
            let middle = Time(open.0.midpoint(closed.0));
            if self.chance_at(middle)?.most_fail() { closed = middle } else { open = middle }
        }
        Some(open)
    }

    /// Returns the chance that a continuation from an instant fails, or `None` if the budget runs out.
    fn chance_at(&mut self, at: Time) -> Option<Chance> {
        let best = self.best.scenario.clone();
        let trial = |number: u32| Trial { branch: Some(Branch { at, number: number.into() }), ..best.clone().into() };
        let mut trials = Trials::new(0..CONTINUATIONS, trial);
        Chance::until_decided(at, CONTINUATIONS.into(), || {
            if self.is_at_limit() { None } else { Some(self.next_of(&mut trials)?.outcome.failure().is_some()) }
        })
    }
}
