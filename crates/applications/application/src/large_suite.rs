//! Keeps the seeds of a suite with many tests short.
//!
//! Most tests only compute, so no delay can change their result. A seed therefore delays one of the others. All such
//! seeds have the same run until shortly before their tests, so they go on from snapshots, and they end with these.

use seedstorm_base::json;
use seedstorm_base::rng::{Seed, Seeds};
use seedstorm_base::time::{Span, Time};
use seedstorm_kernel::scenario::{Scenario, ScenarioError};
use seedstorm_model::fault::Reseed;
use seedstorm_model::fault::spec::JitterProfile;
use seedstorm_model::process::jitter::DelayPoint;
use seedstorm_oracle::experiment::LARGE_SUITE;

use crate::lifecycle::TrialReport;
use crate::settings::Settings;
pub use crate::settings::{Extent, LargeSuite, TestProfile};
use crate::spec::Application;
use crate::stored;

/// How many tests get seeds of their own, and before how many of them there is a snapshot.
const MOST_SENSITIVE: usize = 1_000;
const MOST_SNAPSHOTS: usize = 12;
/// One in this many seeds still delays the whole suite, because a late thread of one test may break another.
const WHOLE_EVERY: u64 = 64;
/// If the tests send requests to services, the first seeds all do that, because no others may follow.
const FIRST_WHOLE: u64 = 4;
/// How many seeds share their run until their tests.
const SEEDS_OF_TRUNK: u64 = 4_096;

impl TestProfile {
    /// Whether any thread starts, sleeps, or waits for another one or for an answer.
    #[must_use]
    pub fn is_sensitive(&self) -> bool {
        use DelayPoint::{Handoff, Start, Timer, WakeUp};
        (0..self.points.len()).any(|node| self.passes(node, &[Start, Timer, WakeUp, Handoff]))
    }

    /// With a database, all tests wait for answers, and the timers of the server end during any test.
    fn is_sensitive_in(&self, application: &Application) -> bool {
        use DelayPoint::{Handoff, Start, Timer};
        let mut nodes = application.services.iter().filter(|it| !it.tests.is_empty()).map(|it| it.node.index());
        application.services.len() == 1 || nodes.any(|node| self.passes(node, &[Start, Timer, Handoff]))
    }

    fn passes(&self, node: usize, points: &[DelayPoint]) -> bool {
        self.points.get(node).is_some_and(|counts| points.iter().any(|point| counts.contains_key(point)))
    }

    /// A time that is safely before it. Another seed may take a little less for the earlier tests.
    fn before(&self) -> Span {
        Span(self.begins.0 / 100 * 99)
    }
}

impl LargeSuite {
    /// Returns `None` unless a trial run with this many tests was that of a large suite.
    pub(crate) fn of(application: &Application, report: &TrialReport, tests: usize) -> Option<Self> {
        let settings = application.shared_settings();
        let has_requests = report.has_requests && application.services.len() > 1;
        let extent = match report.last_tried.clone() {
            _ if !settings.suite => return None,
            Some(last) if has_requests && settings.short_trial => Extent::Begun(last),
            Some(last) => Extent::OutOfTime(last),
            None if tests >= LARGE_SUITE => Extent::Whole,
            None => return None,
        };
        let sensitive = report.sensitive_tests.iter().filter(|test| test.is_sensitive_in(application));
        Some(Self { extent, has_requests, ..Self::default() }.aimed_at(sensitive.cloned().collect(), tests))
    }

    /// `sensitive` is a part of this many tests. It may include the one at whose start the trial run was ended.
    fn aimed_at(mut self, mut sensitive: Vec<TestProfile>, tests: usize) -> Self {
        if let Extent::OutOfTime(last) = &self.extent {
            sensitive.pop_if(|test| test.name != *last);
        }
        let are_few = (1..=MOST_SENSITIVE.min(tests / 2)).contains(&sensitive.len());
        if are_few && !matches!(self.extent, Extent::Begun(_)) {
            self.sensitive = sensitive;
            if self.extent == Extent::Whole {
                self.extent = Extent::Aimed;
            }
        }
        self
    }

    /// Reads it from a completed scenario.
    #[must_use]
    pub fn of_scenario(scenario: &Scenario) -> Option<Self> {
        json::from_value(scenario.params.get("large_suite")?).ok()
    }

    /// The position of the test that a seed delays. The first seed takes the last, and so leaves all snapshots.
    fn chosen(&self, seed: u64) -> Option<usize> {
        let is_whole = seed % WHOLE_EVERY == WHOLE_EVERY - 1 || self.has_requests && seed < FIRST_WHOLE;
        // This skips no test, whatever their number is.
        let turn = (seed - seed / WHOLE_EVERY).checked_rem(self.sensitive.len() as u64).filter(|_| !is_whole)?;
        Some(self.sensitive.len() - 1 - turn as usize)
    }

    /// When the snapshots are taken that precede a test.
    fn snapshots_before(&self, chosen: usize) -> Vec<Span> {
        let every = self.sensitive.len().div_ceil(MOST_SNAPSHOTS);
        self.sensitive[..=chosen].iter().step_by(every).map(TestProfile::before).collect()
    }
}

/// Whether a completed scenario is that of a large suite.
#[must_use]
pub fn is_large_suite(scenario: &Scenario) -> bool {
    scenario.params.contains_key("large_suite")
}

/// Narrows a completed scenario to what one seed runs. Returns whether that has changed it.
///
/// # Errors
/// Its settings are invalid.
pub fn narrow(scenario: &mut Scenario, Seed(seed): Seed) -> Result<bool, ScenarioError> {
    let is_open = scenario.boot.is_some_and(|it| it.seed.is_none());
    let Some(suite) = LargeSuite::of_scenario(scenario).filter(|_| is_open) else { return Ok(false) };
    let mut last_test = match &suite.extent {
        Extent::Begun(last) if seed == 0 && stored::read(&scenario.params)?.short_first_seed => Some(last.clone()),
        Extent::OutOfTime(last) => Some(last.clone()),
        _ => None,
    };
    let mut snapshots = Vec::new();
    let has_only_jitter = scenario.faults.kinds().count() == 1 && scenario.faults.timeline.is_empty();
    let profile =
        scenario.faults.jitter.as_mut().and_then(|jitter| jitter.profile.as_mut()).filter(|_| has_only_jitter);
    if let Some((profile, boot)) = profile.zip(scenario.boot.as_mut())
        && let Some(chosen) = suite.chosen(seed)
    {
        let (TestProfile { name, lasts, points, .. }, times) =
            (suite.sensitive[chosen].clone(), suite.snapshots_before(chosen));
        let (only_test, begins) = (Some(name.clone()), times.last().map(|&time| time + Span(1)));
        *profile = JitterProfile { lasts, cases: 1, points, only_test, begins, ..profile.clone() };
        snapshots = times.iter().map(|&time| Time::ZERO + boot.lasts + time).collect();
        let trunk = *boot.seed.insert(Seed(seed / SEEDS_OF_TRUNK));
        let (Seeds { network, node, workload, .. }, stated) = (Seeds::derive(trunk), &mut scenario.faults.seeds);
        (stated.network, stated.node, stated.workload) = (Some(network), Some(node), Some(workload));
        scenario.faults.reseeds = Vec::from_iter(snapshots.last().map(|&at| Reseed { at, seed: Seed(seed) }));
        // The first seed also shows the results of all other tests.
        last_test = if seed > 0 { Some(name) } else { last_test };
    }
    stored::edit(&mut scenario.params, |settings| {
        settings.large_suite = Some(Box::new(LargeSuite { snapshots, sensitive: Vec::new(), ..suite }));
        settings.last_test = last_test.or(settings.last_test.take());
    })?;
    Ok(true)
}

/// Lets the scenario of seed 0, which may end with the last test of the trial run, go through the whole suite.
pub fn restore_later_tests(settings: &mut Settings) {
    if let Some(Extent::Begun(last)) = settings.large_suite.as_ref().map(|suite| &suite.extent) {
        settings.last_test.take_if(|test| test == last);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn suite(sensitive: u64, tests: usize) -> LargeSuite {
        let test = |second| TestProfile { begins: Span::secs(second), ..TestProfile::default() };
        LargeSuite::default().aimed_at((0..sensitive).map(test).collect(), tests)
    }

    #[test]
    fn seeds_take_the_sensitive_tests_in_turn_unless_most_tests_are() {
        let chosen = |suite: &LargeSuite, seeds: [u64; 4]| seeds.map(|seed| suite.chosen(seed));
        assert_eq!(chosen(&suite(3, 100), [0, 1, 2, 3]), [2, 1, 0, 2].map(Some));
        assert_eq!(chosen(&suite(32, 100), [62, 63, 64, 65]), [Some(1), None, Some(0), Some(31)]);
        assert_eq!(chosen(&suite(51, 100), [0, 1, 2, 3]), [None; 4]);
        let with_requests = LargeSuite { has_requests: true, ..suite(3, 100) };
        assert_eq!([3, 4].map(|seed| with_requests.chosen(seed)), [None, Some(1)]);
    }

    #[test]
    fn later_tests_pass_the_snapshots_of_earlier_ones() {
        assert_eq!(suite(30, 100).snapshots_before(7), [0, 2_970, 5_940].map(Span::ms));
        assert_eq!(suite(30, 100).snapshots_before(29).len(), 10);
    }
}
