//! The faults that the user names with `--set`, and the built-in scenario that has no others.
//!
//! `run raft --set crashes=10` changes the bug hunt `raft/default`, because its seeds must stay those of `gate`. That
//! scenario has eight more kinds of fault, and is so short that half of its runs then have no crash.

use std::collections::BTreeSet;
use std::path::Path;

use serde_json::Value;

use super::{Changes, PlainFault, path_of, random_faults};
use seedstorm_campaign::shipped;
use seedstorm_kernel::scenario::{Document, fault_defaults};

/// The kinds of random fault that these changes turn on, turn off or adjust.
pub(crate) fn named_kinds<'a>(changes: &Changes<'a>) -> BTreeSet<&'a str> {
    let kinds = changes.iter().filter_map(|(name, _)| path_of(name).strip_prefix("faults.")?.split('.').next());
    kinds.filter(|kind| fault_defaults::is_random(kind)).collect()
}

/// A built-in scenario that has only the named faults, once the options `without` have removed its own.
pub(crate) struct PlainScenario {
    pub(crate) document: Document,
    pub(crate) without: Vec<String>,
    /// What is wrong with the scenario that it replaces.
    pub(crate) reason: &'static str,
}

/// What to use in place of a built-in scenario that does not suit the faults of these changes.
pub(crate) fn plain_scenario(document: &Document, changes: &Changes<'_>) -> Option<PlainScenario> {
    let named = named_kinds(changes);
    // To turn a fault off is not to ask for it.
    let is_wanted = random_faults(document.value()).iter().any(|kind| named.contains(kind));
    if !is_wanted && changes.iter().all(|(name, _)| path_of(name) != PlainFault::Loss.path()) {
        return None;
    }
    let (name, _) = shipped::scenario(Path::new(document.file()?))?;
    let reason = match () {
        () if name.ends_with("/default") => "is a bug hunt, with many other faults",
        () if forbids_facts(document.value()) => "forbids facts that your faults may cause",
        () => return None,
    };
    let load = |own: &str| shipped::load(Path::new(&format!("{}/{own}", document.protocol()?))).ok();
    let calm = load("calm").filter(|it| !forbids_facts(it.value()) && it.value()["network"]["loss"].is_null());
    let document = calm.or_else(|| load("start"))?;
    let stated = random_faults(document.value());
    let others = PlainFault::ALL.into_iter().filter(|it| stated.contains(&it.kind()) && !named.contains(it.kind()));
    Some(PlainScenario { without: others.map(|fault| format!("{}=0", fault.name())).collect(), document, reason })
}

fn forbids_facts(scenario: &Value) -> bool {
    scenario["never"].as_array().is_some_and(|facts| !facts.is_empty())
}
