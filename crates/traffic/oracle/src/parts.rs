//! Divides a recording into parts, so that a write route gets its attempts as soon as a test has reached it.
//!
//! A part ends with the test that has reached a new write route. Only the recording decides that, so every command and
//! every shard has the same parts.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::attempts::Attempt;
use crate::record::Step;
use crate::reference::{READ_WITHIN, Reference};
use crate::stepper::Stepper;

/// A part is longer than the one before it by at least this fraction. Tests that invent a route for each request would
/// otherwise have the whole recording evaluated again after each of them.
const GROWS_BY_ONE_IN: usize = 50;

/// The write routes that earlier parts have reached.
#[derive(Default)]
pub struct Parts {
    /// Each route, and whether it has succeeded. One that was refused at first is reached again when it succeeds.
    reached: BTreeSet<(Arc<str>, bool)>,
    /// The first step that may reach another one.
    next: usize,
    /// The number of steps of the last part.
    length: usize,
    /// Whether the part that is due ends with its test.
    has_test_ended: bool,
}

impl Parts {
    fn is_new(&self, step: &Step) -> bool {
        let is_write = step.is_mutating() && !step.activity.calls.is_empty();
        is_write && !self.reached.contains(&(step.route().clone(), step.has_succeeded()))
    }

    /// Follows the recording. Returns whether a step has reached a new route since the last part.
    pub fn has_new_route(&mut self, stepper: &Stepper) -> bool {
        let steps = stepper.ended_steps();
        while steps.get(self.next).is_some_and(|step| !self.is_new(step)) {
            self.next += 1;
        }
        self.next < steps.len()
    }

    /// Whether the request that is just beginning may reach a new route.
    #[must_use]
    pub fn may_reach_new_route(&self, stepper: &Stepper) -> bool {
        stepper.beginning_write().is_some_and(|route| !self.reached.contains(&(route.clone(), true)))
    }

    /// Whether a part ends here. A long test, such as a script, is not awaited once it could have read its change back.
    pub fn is_due(&mut self, stepper: &Stepper) -> bool {
        if !self.has_new_route(stepper) || stepper.has_command_ended() {
            return false;
        }
        let steps = stepper.ended_steps();
        self.has_test_ended = stepper.has_test_ended(&steps[self.next]);
        let has_ended = self.has_test_ended || steps.len() >= self.next + READ_WITHIN;
        has_ended && steps.len() >= self.length + self.length / GROWS_BY_ONE_IN
    }

    /// Ends a part with this reference. Returns those of its attempts that break a call of a new route.
    pub fn end(&mut self, reference: &Reference, mut attempts: Vec<Attempt>) -> Vec<Attempt> {
        let steps = &reference.record.steps;
        // A failing test would show nothing.
        let is_usable = |step: &Step| !step.tests.iter().any(|test| reference.of_suite.failing_tests.contains(test));
        attempts.retain(|attempt| {
            let step = &steps[attempt.step];
            attempt.step >= self.next
                && self.is_new(step)
                && is_usable(step)
                && attempt.suits_a_part(reference, self.has_test_ended)
        });
        attempts.sort_by_key(|attempt| Some(attempt.step).filter(|_| !attempt.is_first_of_route()));
        // A recording that is not used, as when the tests need TLS, has no attempts and leaves its routes new.
        for step in steps[self.next..].iter().filter(|step| is_usable(step) && reference.suits_settings()) {
            if self.is_new(step) {
                self.reached.insert((step.route().clone(), step.has_succeeded()));
            }
        }
        (self.next, self.length) = (steps.len(), steps.len());
        if reference.suits_settings() { attempts } else { Vec::new() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::attempts::attempts;
    use crate::tests::{Plain, reference};

    /// The steps of the attempts of the part that ends with this run.
    fn steps_of(parts: &mut Parts, run: &str) -> BTreeSet<usize> {
        let reference = reference(run);
        parts.end(&reference, attempts(&reference, &Plain).0).iter().map(|attempt| attempt.step).collect()
    }

    #[test]
    fn a_route_gets_attempts_where_it_is_first_refused_and_where_it_first_succeeds() {
        let mut run = "GET /a -> 200; api>db SELECT FROM a; PUT /a -> 401; api>db SELECT FROM users".to_owned();
        let mut parts = Parts::default();
        assert_eq!(steps_of(&mut parts, &run), [1].into());
        run += "; PUT /a -> 200; api>db UPDATE a";
        assert_eq!(steps_of(&mut parts, &run), [2].into());
        run += "; PUT /a -> 200; api>db UPDATE a; GET /a -> 200; api>db SELECT FROM a; PUT /b -> 200; api>db UPDATE b";
        assert_eq!(steps_of(&mut parts, &run), [5].into());
    }
}
