//! What a metric means in one sweep: with its deadline, and without the end of the faults if its runs end there.

use seedstorm_campaign::runner::PROGRAM;
use serde_json::Value;

use crate::sweep::design::Design;
use crate::sweep::results::Header;
use crate::sweep::sample::{AVAILABILITY, Metric, RECOVERY, UPTIME, availability_definition, uptime_definition};
use seedstorm_base::json;
use seedstorm_base::time::Span;
use seedstorm_model::workload::ClientPolicy;

/// What `recovery` measures in the runs of state machines.
pub(super) const LIVENESS_CHECK: &str = "the length of the liveness check that follows the swept faults, in which \
    seedstorm cuts off nodes and sends operations of its own";

/// Returns whether the runs end with that check. Those of programs only wait until the system works again.
pub(super) fn has_liveness_check(design: &Design) -> bool {
    design.scenario["protocol"] != PROGRAM
}

/// Describes a metric for the runs of a sweep.
pub(super) fn meaning(metric: &Metric, header: &Header) -> String {
    let design = &header.design;
    let goes_on = is_varied(design, "settle") || span(&design.scenario["settle"]) != Some(Span::ZERO);
    match metric.name.as_str() {
        RECOVERY if has_liveness_check(design) => LIVENESS_CHECK.to_owned(),
        // The metrics of applications and of earlier versions have other definitions under the same names.
        _ if design.application.is_some() || header.metrics_edition == 0 => metric.about.clone(),
        UPTIME => uptime_definition(goes_on),
        AVAILABILITY => availability_definition(&deadline(design), goes_on),
        _ => metric.about.clone(),
    }
}

/// Names the deadline of operations, and the setting that it comes from.
fn deadline(design: &Design) -> String {
    let workload = &design.scenario["workload"];
    let has_own = !workload["deadline"].is_null() || is_varied(design, "workload.deadline");
    let field = if has_own { "deadline" } else { "timeout" };
    let path = format!("workload.{field}");
    let is_drawn_whole = workload.get("one_of").is_some();
    let fixed = match &workload[field] {
        _ if is_varied(design, &path) || is_drawn_whole => None,
        Value::Null => Some(ClientPolicy::default().timeout),
        given => span(given),
    };
    fixed.map_or_else(|| format!("their deadline ({path})"), |time| format!("their deadline of {time} ({path})"))
}

/// Returns whether an axis changes a setting, or the section that has it.
fn is_varied(design: &Design, setting: &str) -> bool {
    let section = setting.split('.').next().unwrap_or(setting);
    design.vary.iter().flat_map(|axis| axis.paths()).any(|path| path == setting || path == section)
}

/// Returns the duration that a setting has in every run, or `None` if it is drawn or a variable.
fn span(setting: &Value) -> Option<Span> {
    json::from_value(setting).ok()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::sweep::axis::Axis;
    use crate::sweep::sample::Unit;

    fn described(scenario: Value, axis: &str) -> String {
        let vary = vec![Axis::parse(axis).unwrap()];
        let design = Design { vary, ..Design::from_scenario(&scenario) };
        let metric =
            Metric { name: AVAILABILITY.into(), about: String::new(), unit: Unit::Share, more_is_better: true };
        meaning(&metric, &Header::new(String::new(), None, design))
    }

    #[test]
    fn the_deadline_is_named_if_all_runs_have_the_same() {
        let own = json!({ "settle": "0s", "workload": { "timeout": "1s", "deadline": "2s" } });
        let drawn = json!({ "settle": "0s", "workload": { "timeout": { "one_of": ["1s", "2s"] } } });
        for (scenario, axis, expected) in [
            (own.clone(), "nodes=3", "deadline of 2s (workload.deadline), of all that were due,"),
            (own, "workload.deadline=1s,3s", "deadline (workload.deadline), of all that were due,"),
            (drawn, "settle=0s,1s", "deadline (workload.timeout), of all that were due before the faults stopped,"),
            (json!({}), "nodes=3", "of 500ms (workload.timeout), of all that were due before the faults stopped,"),
        ] {
            let meaning = described(scenario, axis);
            assert!(meaning.contains(expected), "{meaning}");
        }
    }
}
