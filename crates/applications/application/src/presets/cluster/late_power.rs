//! One power failure of all servers, late in a calm run.
//!
//! A store that never syncs loses even its directories in an early power failure, and may start anew without harm, or
//! not at all. After half a minute, Linux has written those back, and only the latest acknowledged writes are at stake.

use seedstorm_base::ids::NodeSet;
use seedstorm_base::time::Span;
use seedstorm_kernel::scenario::{Scenario, ScenarioError, parse_settings};
use serde_json::json;

use super::DOWN;
use crate::presets::is_exposed;
use crate::spec::{Application, COLD_START};

/// The id of the entry.
pub(super) const LATE_POWER: &str = "late-power";
/// How long after the boot it comes, and for how long the clients work after it.
const AFTER: Span = Span::secs(35);
const THEN: Span = Span::secs(2);

fn targets(application: &Application) -> NodeSet {
    let exposed = application.services.iter().filter(|it| is_exposed(it, "power") && is_exposed(it, COLD_START));
    exposed.map(|service| service.node).collect()
}

/// Whether any server may get it.
pub(crate) fn is_allowed(application: &Application) -> bool {
    !targets(application).is_empty()
}

/// Adds the entry, and makes the run long enough for it.
pub(super) fn add(scenario: &mut Scenario, application: &Application) -> Result<(), ScenarioError> {
    let at = scenario.boot.map_or(Span::ZERO, |boot| boot.lasts) + AFTER;
    let kind = json!({ "power": { "unsynced": "none" } });
    let entry = json!({ "id": LATE_POWER, "at": at, "lasts": DOWN, "who": targets(application), "kind": kind });
    scenario.faults.timeline.push(parse_settings(&entry, "faults")?);
    scenario.run_for = scenario.run_for.max(at + THEN);
    Ok(())
}
