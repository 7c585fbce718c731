//! Selects services as `docker compose up NAME…` does, and discards the problems of the other services.

use std::collections::{BTreeMap, BTreeSet};

use seedstorm_base::suggest::unknown_name;

use crate::field::Field;
use crate::lifecycle;
use crate::report::Report;
use seedstorm_yaml::place::{Error, Place};
use seedstorm_yaml::tree::{Kind, Node};

/// Returns the named services with their dependencies, or `None` if no service is named. `stated` replaces the setting
/// `only` of the files.
pub(crate) fn select(root: &Field, stated: Option<&[String]>, profiles: &[String]) -> Option<BTreeSet<String>> {
    let setting = root.get("x-seedstorm").and_then(|settings| settings.get("only")).filter(|_| stated.is_none());
    let mut open: Vec<&str> = match &setting {
        Some(setting) => setting.one_or_more().iter().filter_map(Field::text).collect(),
        None => stated?.iter().map(String::as_str).collect(),
    };
    if open.is_empty() {
        return None;
    }
    // Errors in the selected services are reported when these are read.
    let quiet = Field { report: &Report::default(), ..root.clone() };
    let services: BTreeMap<&str, Field> = quiet.entries_of("services").into_iter().collect();
    let profiles_of = |service: &Field| service.get("profiles").map(|list| list.texts()).unwrap_or_default();
    let mut active: BTreeSet<String> = profiles.iter().cloned().collect();
    for name in &open {
        let Some(service) = services.get(name) else {
            let message = unknown_name(&format!("there is no service {name:?}"), name, services.keys().copied());
            match &setting {
                Some(setting) => setting.fail(&message),
                None => root.report.error(Error { place: Place::default(), key: "only".to_owned(), message }),
            }
            return Some(BTreeSet::new());
        };
        active.extend(profiles_of(service));
    }
    let is_active = |service: &Field| {
        let own = profiles_of(service);
        own.is_empty() || active.contains("*") || own.iter().any(|profile| active.contains(profile))
    };
    let mut selected = BTreeSet::new();
    while let Some(name) = open.pop() {
        if !selected.insert(name.to_owned()) {
            continue;
        }
        for (other, (dependency, _)) in lifecycle::dependencies(&services[name]) {
            if services.get(other).is_some_and(|service| dependency.is_required || is_active(service)) {
                open.push(other);
            }
        }
    }
    Some(selected)
}

/// Discards what has been reported about other services and about extensions (`x-…`), such as unset variables.
///
/// Through an alias or `extends`, a selected service can have a value that was reported under another key. Such a value
/// is recognised by its position.
pub(crate) fn discard_other_problems(root: &Field, selected: &BTreeSet<String>) {
    let is_extension = |key: &str| key.starts_with("x-") && !key.starts_with("x-seedstorm");
    let mut used = BTreeSet::new();
    for (name, field) in root.entries() {
        if name != "services" && !is_extension(name) {
            add_places(field.node, &mut used);
        }
    }
    for (name, service) in root.entries_of("services") {
        if selected.contains(name) {
            add_places(service.node, &mut used);
        }
    }
    root.report.discard(&|problem| {
        (problem.key.starts_with("services.") || is_extension(&problem.key)) && !used.contains(&problem.place)
    });
}

fn add_places(node: &Node, places: &mut BTreeSet<Place>) {
    places.insert(node.place());
    match &node.kind {
        Kind::Scalar(..) => {}
        Kind::List(items) => items.iter().for_each(|item| add_places(item, places)),
        Kind::Map(entries) => entries.values().for_each(|value| add_places(value, places)),
    }
}
