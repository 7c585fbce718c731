//! Says in a verdict how many operations of a program's clients have succeeded, because a pass with few shows little.

use crate::report::terminal::{count, plural};
use seedstorm_application::spec::PROTOCOL;
use seedstorm_campaign::campaign::ScenarioResults;

/// What follows a verdict on these scenarios. It is empty if they have no such clients.
pub(super) fn succeeded(scenarios: &[ScenarioResults]) -> String {
    let of_programs = scenarios.iter().filter(|scenario| scenario.protocol == PROTOCOL);
    let (mut ok, mut all) = (0, 0);
    for counts in of_programs.flat_map(|scenario| scenario.tally.by_operation.values()) {
        ok += counts.ok;
        all += counts.ok + counts.fail + counts.info;
    }
    if all == 0 { String::new() } else { format!("; {} of {} succeeded", count(ok), plural(all, "operation")) }
}
