//! Moves the drawn faults of a plan to the times at which the application has traffic.

use seedstorm_base::time::{Span, Time};
use seedstorm_kernel::scenario::{Scenario, ScenarioError};
use seedstorm_model::fault::{AfterFact, FaultEntry, FaultPlan};

use crate::settings::Traffic;
use crate::stored;

/// The periods with requests get at least this many times as many faults as all others.
const BUSY_ODDS: u64 = 3;

/// A part of the fault period.
struct Stretch {
    length: u64,
    /// Its share of the faults, relative to the other stretches.
    weight: u64,
}

/// The times at which the faults of a scenario with the setting `traffic` begin.
pub struct FaultTimes {
    /// The scenario from which to draw a plan.
    pub to_draw: Scenario,
    /// The scenario with the fault period of a run in which the test is never blocked.
    pub unblocked: Scenario,
    drawn_for: Span,
    stretches: Vec<Stretch>,
}

/// Computes `value * numerator / denominator` without an overflow.
fn scaled(value: u64, numerator: u64, denominator: u64) -> u64 {
    (u128::from(value) * u128::from(numerator) / u128::from(denominator.max(1))) as u64
}

/// Divides a period into stretches, which are idle and busy in turn.
fn stretches(busy: &[[Span; 2]], period: Span) -> Vec<Stretch> {
    let mut all = Vec::new();
    let mut start = Span::ZERO;
    for &end in busy.iter().flatten().chain([&period]) {
        let length = end.clamp(start, period) - start;
        all.push(Stretch { length: length.0, weight: length.0 });
        start += length;
    }
    let idle: u64 = all.iter().step_by(2).map(|stretch| stretch.length).sum();
    let busy = period.0 - idle;
    for stretch in all.iter_mut().skip(1).step_by(2) {
        stretch.weight = scaled(stretch.length, busy.max(BUSY_ODDS * idle), busy);
    }
    all
}

/// The time by which the share `at / whole` of the faults has begun.
fn quantile(stretches: &[Stretch], at: Span, whole: Span) -> Span {
    let mut weight = scaled(at.0, stretches.iter().map(|stretch| stretch.weight).sum(), whole.0);
    let mut start = 0;
    for stretch in stretches {
        if weight < stretch.weight {
            return Span(start + scaled(weight, stretch.length, stretch.weight));
        }
        weight -= stretch.weight;
        start += stretch.length;
    }
    Span(start)
}

impl FaultTimes {
    /// Returns `None` if the faults of this scenario begin when they are drawn for.
    ///
    /// # Errors
    /// A setting is invalid.
    pub fn of(scenario: &Scenario) -> Result<Option<Self>, ScenarioError> {
        let settings = stored::read(&scenario.params)?;
        let (Some(Traffic { drawn_for, busy }), Some(quiet), Some(boot)) =
            (settings.traffic, settings.quiet_after, scenario.boot)
        else {
            return Ok(None);
        };
        if !scenario.faults.timeline.is_empty() {
            return Ok(None);
        }
        let longest = scenario.run_for - boot.lasts;
        let [period, drawn_for] = [quiet.time, drawn_for].map(|span| span.max(Span(1)).min(longest));
        let mut unblocked = Scenario { run_for: boot.lasts + period, ..scenario.clone() };
        stored::edit(&mut unblocked.params, |settings| {
            settings.traffic = None;
            settings.quiet_after = None;
        })?;
        let to_draw = Scenario { run_for: boot.lasts + drawn_for, ..unblocked.clone() };
        Ok(Some(Self { to_draw, unblocked, drawn_for, stretches: stretches(&busy, period) }))
    }

    /// Moves the entries of a plan that was drawn from [`to_draw`](Self::to_draw). Their order stays the same.
    pub fn move_to_traffic(&self, plan: &mut FaultPlan) {
        let start = plan.start();
        for FaultEntry { at, after, .. } in &mut plan.timeline {
            *at = at.map(|at: Time| start + quantile(&self.stretches, at.since(start), self.drawn_for).max(Span(1)));
            after.get_or_insert(AfterFact { fact: AfterFact::TEST_PROGRESS.to_owned(), plus: Span::ZERO, nth: 1 });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn three_quarters_of_the_faults_fall_into_short_bursts() {
        let busy = [[Span::secs(5), Span::secs(6)], [Span::secs(90), Span::secs(92)]];
        let stretches = stretches(&busy, Span::secs(100));
        let times: Vec<Span> = (0..1_000).map(|at| quantile(&stretches, Span(at), Span(1_000))).collect();
        assert!(times.is_sorted() && times[999] < Span::secs(100));
        assert_eq!(busy.map(|[from, to]| times.iter().filter(|at| (from..to).contains(at)).count()), [250, 500]);
    }
}
