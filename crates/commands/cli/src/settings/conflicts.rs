//! Lets settings that seedstorm has chosen give way to those of the user.
//!
//! For example, the bug hunt of Raft draws an election timeout as short as 30 ms, which contradicts
//! `--set params.heartbeat=50ms`. The user has never seen that timeout, so it is left out instead of being reported.

use serde_json::Value;

use super::alternatives::pointer;
use super::short_names::{self, INTERVAL, TIMEOUT};
use super::{Changes, path_of};
use seedstorm_base::time::Span;
use seedstorm_kernel::scenario::setting::{get, text_of};
use seedstorm_kernel::scenario::{ScenarioError, open_settings};

/// Checks a scenario together with the user's changes.
pub(crate) type Check<'a> = &'a dyn Fn(&Value) -> Result<(), ScenarioError>;

/// A timeout that seedstorm chooses is this many intervals long, as the defaults of Raft and of heartbeats are.
const INTERVALS_PER_TIMEOUT: u64 = 3;

/// Adapts a scenario to the changes that the user makes to it, if it contradicts them. Defaults always give way, and in
/// a built-in scenario so do stated settings. Returns a sentence for each setting that has given way. If that does not
/// remove the contradiction, the scenario stays as it is.
pub(crate) fn give_way(
    scenario: &mut Value,
    is_built_in: bool,
    changes: &Changes<'_>,
    check: Check<'_>,
) -> Vec<String> {
    let (mut adapted, mut notes) = (scenario.clone(), Vec::new());
    let mut has_timing = false;
    // Each step removes an alternative, or chooses a timing for the only time.
    while let Err(error) = check(&adapted) {
        let narrowed = is_built_in.then(|| without_alternatives(&adapted, &error, changes, check)).flatten();
        let timed = || {
            let is_first = !std::mem::replace(&mut has_timing, true);
            is_first.then(|| with_other_timing(&adapted, is_built_in, changes)).flatten()
        };
        let Some((next, note)) = narrowed.or_else(timed) else { return Vec::new() };
        adapted = next;
        notes.push(note);
    }
    *scenario = adapted;
    notes
}

/// Finds an open setting of which only some alternatives cause this error, and leaves them out.
fn without_alternatives(
    scenario: &Value,
    error: &ScenarioError,
    changes: &Changes<'_>,
    check: Check<'_>,
) -> Option<(Value, String)> {
    let mut open: Vec<String> = open_settings(scenario).into_iter().collect();
    open.retain(|path| changes.iter().all(|(name, _)| path_of(name) != path));
    // The setting that is nearest to the error comes first.
    let common = |path: &String| path.split('.').zip(error.path.split('.')).take_while(|(a, b)| a == b).count();
    open.sort_by_key(|path| std::cmp::Reverse(common(path)));
    open.iter().find_map(|path| {
        let with = |alternatives: Vec<Value>| {
            let mut narrowed = scenario.clone();
            *narrowed.pointer_mut(&pointer(path))?.get_mut("one_of")? = alternatives.into();
            Some(narrowed)
        };
        let causes_error = |alternative: &Value| {
            let alone = with(vec![alternative.clone()]);
            alone.is_none_or(|alone| check(&alone).is_err_and(|other| other.path == error.path))
        };
        let all = get(scenario, path)?.get("one_of")?.as_array()?;
        let (left_out, kept): (Vec<Value>, Vec<Value>) = all.iter().cloned().partition(causes_error);
        if left_out.is_empty() || kept.is_empty() {
            return None;
        }
        let (left_out, all) = (left_out.len(), all.len());
        Some((
            with(kept)?,
            format!("{left_out} of the {all} choices of {path} are left out, to fit the given settings"),
        ))
    })
}

/// Chooses a timeout for the given intervals, or an interval for the given timeouts.
fn with_other_timing(scenario: &Value, is_built_in: bool, changes: &Changes<'_>) -> Option<(Value, String)> {
    let [intervals, timeouts] = [INTERVAL, TIMEOUT].map(|name| given_times(scenario, name, changes));
    let (name, time) = match (intervals.iter().max(), timeouts.iter().min()) {
        (Some(longest), None) => (TIMEOUT, longest.times(INTERVALS_PER_TIMEOUT)),
        (None, Some(shortest)) => (INTERVAL, Span(shortest.0 / INTERVALS_PER_TIMEOUT)),
        _ => return None,
    };
    let paths = short_names::paths(scenario, name);
    if !is_built_in && paths.iter().any(|path| get(scenario, path).is_some()) {
        return None;
    }
    let mut timed = scenario.clone();
    short_names::set(&mut timed, name, &time.to_string().into()).ok()?;
    let path = paths.first()?;
    let value = get(&timed, path).map_or_else(|| time.to_string(), text_of);
    Some((timed, format!("{path} is {value}, to fit the given settings")))
}

/// The durations that the user gives a setting with a short name, by that name or by its path. Of a range, the lower end
/// counts.
pub(crate) fn given_times(scenario: &Value, short_name: &str, changes: &Changes<'_>) -> Vec<Span> {
    let paths = short_names::paths(scenario, short_name);
    let given = changes.iter().filter(|(name, _)| *name == short_name || paths.contains(name));
    given.filter_map(|(_, value)| value.get(0).unwrap_or(value).as_str()?.parse().ok()).collect()
}
