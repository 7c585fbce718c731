//! The words about properties that settings have turned off, for one run and for a campaign.

use std::collections::{BTreeMap, BTreeSet};

use seedstorm_campaign::campaign::{CONVERGENCE, Unchecked};

use super::terminal::{count, plural};

pub(super) const LABEL: &str = "not checked";

/// The label of the [`options`].
pub(super) const TO_CHECK: &str = "to check";

/// Why a property was not checked, such as `turned off by params.fenced in 3 of 10 runs`.
pub(super) fn reason(Unchecked { settings, runs }: &Unchecked, all_runs: u64) -> String {
    let settings = Vec::from_iter(settings.iter().map(String::as_str)).join(" or ");
    let some =
        if *runs < all_runs { format!(" in {} of {}", count(*runs), plural(all_runs, "run")) } else { String::new() };
    format!("turned off by {settings}{some}")
}

/// Names the properties, with each reason once.
pub(super) fn text(properties: &BTreeMap<String, Unchecked>, all_runs: u64) -> String {
    let mut by_reason: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    for (name, unchecked) in properties {
        by_reason.entry(reason(unchecked, all_runs)).or_default().push(name);
    }
    let parts = by_reason.iter().map(|(reason, names)| format!("{} ({reason})", names.join(", ")));
    parts.collect::<Vec<_>>().join("; ")
}

/// The options that check these properties too, in a scenario that names others under `checks`.
pub(super) fn options(properties: &BTreeMap<String, Unchecked>, checks: &[String]) -> String {
    let mut options = Vec::new();
    let named: BTreeSet<&String> = properties.keys().filter(|name| *name != CONVERGENCE).collect();
    if !named.is_empty() {
        let setting = format!("checks={}", serde_json::json!(checks.iter().chain(named).collect::<BTreeSet<_>>()));
        options.extend(shlex::try_quote(&setting).map(|quoted| format!("--set {quoted}")));
    }
    if properties.contains_key(CONVERGENCE) {
        options.push("--set settle=null".to_owned());
    }
    options.join(" ")
}

/// Whether those options take the place of this argument of `--set`.
pub(super) fn replaces(properties: &BTreeMap<String, Unchecked>, assignment: &str) -> bool {
    let setting = |property: &String| if property == CONVERGENCE { "settle" } else { "checks" };
    assignment.split_once('=').is_some_and(|(name, _)| properties.keys().any(|property| setting(property) == name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_options_keep_the_checks_of_the_scenario() {
        let by = |setting: &str, runs| Unchecked { settings: [setting.to_owned()].into(), runs };
        let all = [
            ("b", by("params.x", 9)),
            ("c", by("params.x", 9)),
            ("d", by("params.y", 4)),
            (CONVERGENCE, by("settle", 9)),
        ];
        let all = all.map(|(name, unchecked)| (name.to_owned(), unchecked)).into();
        assert_eq!(
            text(&all, 9),
            "b, c (turned off by params.x); d (turned off by params.y in 4 of 9 runs); convergence (turned off by settle)"
        );
        assert_eq!(options(&all, &["a".to_owned()]), r#"--set 'checks=["a","b","c","d"]' --set settle=null"#);
    }
}
