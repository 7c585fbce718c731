//! What a metric means in one sweep: with its deadline, and without the end of the faults if its runs end there.

use seedstorm_campaign::runner::PROGRAM;
use serde_json::Value;

use crate::sweep::design::Design;
use crate::sweep::sample::{Metric, RECOVERY};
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

/// Describes a metric for the runs of this design.
pub(super) fn meaning(metric: &Metric, design: &Design) -> String {
    if metric.name == RECOVERY && has_liveness_check(design) {
        return LIVENESS_CHECK.to_owned();
    }
    let mut about = metric.about.clone();
    if !is_varied(design, "settle") && span(&design.scenario["settle"]) == Some(Span::ZERO) {
        // Result files of earlier versions have the second wording.
        about = about.replace(" before the faults stopped", "").replace(" before the heal", "");
    }
    if metric.name == "availability" {
        about = about.replace("their deadline", &deadline(design));
    }
    about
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
        let (name, about) =
            ("availability".to_owned(), "within their deadline, due before the faults stopped".to_owned());
        meaning(&Metric { name, about, unit: Unit::Share, more_is_better: true }, &design)
    }

    #[test]
    fn the_deadline_is_named_if_all_runs_have_the_same() {
        let own = json!({ "settle": "0s", "workload": { "timeout": "1s", "deadline": "2s" } });
        assert_eq!(described(own.clone(), "nodes=3"), "within their deadline of 2s (workload.deadline), due");
        assert_eq!(described(own, "workload.deadline=1s,3s"), "within their deadline (workload.deadline), due");
        let drawn = json!({ "settle": "0s", "workload": { "timeout": { "one_of": ["1s", "2s"] } } });
        assert_eq!(
            described(drawn, "settle=0s,1s"),
            "within their deadline (workload.timeout), due before the faults stopped"
        );
        let usual = "within their deadline of 500ms (workload.timeout), due before the faults stopped";
        assert_eq!(described(json!({}), "nodes=3"), usual);
    }
}
