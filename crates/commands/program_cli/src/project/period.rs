//! Finds out when the faults of a stored case may strike in the project as it is today.

use seedstorm_application::settings::{QuietAfter, Settings};
use seedstorm_application::spec::PROTOCOL;
use seedstorm_application::stored;
use seedstorm_base::time::{Span, Time};
use seedstorm_campaign::corpus::{Period, StoredCase};
use seedstorm_kernel::runner::Runner;
use seedstorm_kernel::scenario::{Boot, Scenario};
use seedstorm_model::fault::spec::Faults;
use serde_json::Value;

/// Completes the scenario by a new trial run, as if it stated no times and no faults.
fn completed_again(runner: &dyn Runner, case: &StoredCase) -> Option<Scenario> {
    let mut scenario = Scenario { faults: Faults::default(), settle: None, ..case.scenario.clone() };
    scenario.boot = Some(Boot { lasts: Span::ZERO, ..scenario.boot? });
    let forget = |it: &mut Settings| (it.quiet_after, it.traffic, it.suite_starts_at) = (None, None, None);
    stored::edit(&mut scenario.params, forget).ok()?;
    runner.complete(&mut scenario, &Value::Null).ok()?;
    Some(scenario)
}

/// Returns `None` unless the period follows a test.
pub(crate) fn period_of_today(runner: &dyn Runner, case: &StoredCase) -> Option<Period> {
    let (old, start) = (&case.scenario, case.plan.start());
    let follows_test = old.protocol == PROTOCOL
        && match stored::read(&old.params).ok()?.quiet_after {
            Some(quiet) => quiet.longest_wait.is_some(),
            // The project states its period. Shrinking has cut it if the failure came before its end.
            None => old.settle == Some(Span::ZERO),
        };
    let today = follows_test.then(|| completed_again(runner, case)).flatten()?;
    let Settings { quiet_after, traffic, .. } = stored::read(&today.params).ok()?;
    let (quiet, booted) = (quiet_after?, Time::ZERO + today.boot?.lasts);
    // A test that starts after the stored boot counts as blocked until then, so `quiet.time` needs no correction.
    let booted = booted.max(start);
    let finish_faults = stored::read(&old.params).ok()?.quiet_after.is_some_and(|old| old.finish_faults);
    Some(Period {
        start,
        first_connection: booted + traffic?.busy.first()?[0],
        end: booted + quiet.time,
        quiet_end: Some(stored::layer_of(|it| it.quiet_after = Some(QuietAfter { finish_faults, ..quiet }))),
    })
}
