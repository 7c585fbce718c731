//! The properties that runs have not checked, because their settings turn them off.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use seedstorm_base::time::Span;
use seedstorm_kernel::scenario::Scenario;
use seedstorm_kernel::sim::{Liveness, Outcome};
use seedstorm_model::property::TurnedOff;

/// The property that the nodes recover after the faults have stopped.
pub const CONVERGENCE: &str = "convergence";

/// The runs that have not checked a property.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Unchecked {
    /// The paths of the settings that have turned it off.
    pub settings: BTreeSet<String>,
    /// Number of runs.
    pub runs: u64,
}

/// What the settings of a run have turned off, by the names of the properties. That includes the check of liveness.
#[must_use]
pub fn unchecked_in_run(scenario: &Scenario, outcome: &Outcome) -> BTreeMap<String, Unchecked> {
    let once = |setting: &str| Unchecked { settings: BTreeSet::from([setting.to_owned()]), runs: 1 };
    let mut all = BTreeMap::new();
    for TurnedOff { property, setting } in &outcome.turned_off {
        all.insert(property.clone(), once(setting));
    }
    if scenario.settle == Some(Span::ZERO) && outcome.liveness == Liveness::NotAsked {
        all.insert(CONVERGENCE.to_owned(), once("settle"));
    }
    all
}

/// Adds further runs. The result does not depend on the order of merging.
pub(super) fn merge(into: &mut BTreeMap<String, Unchecked>, more: BTreeMap<String, Unchecked>) {
    for (property, Unchecked { settings, runs }) in more {
        let known = into.entry(property).or_default();
        known.settings.extend(settings);
        known.runs += runs;
    }
}
