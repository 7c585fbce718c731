//! Lets settings that seedstorm has chosen give way to those of the user.
//!
//! For example, the bug hunt of Raft draws an election timeout as short as 30 ms, which contradicts
//! `--set params.heartbeat=50ms`. The user has never seen that timeout, so it is left out instead of being reported.

use std::cmp::Reverse;
use std::slice;

use serde_json::{Value, json};

use super::alternatives::pointer;
use super::short_names::{self, INTERVAL, TIMEOUT};
use super::{Changes, PlainFault, are_same};
use seedstorm_base::time::Span;
use seedstorm_kernel::scenario::setting::{get, set, text_of};
use seedstorm_kernel::scenario::{ScenarioError, open_settings};

/// Checks a scenario together with the user's changes.
pub(crate) type Check<'a> = &'a dyn Fn(&Value) -> Result<(), ScenarioError>;

/// A timeout that seedstorm chooses is this many intervals long, as the defaults of Raft and of heartbeats are.
const INTERVALS_PER_TIMEOUT: u64 = 3;

/// How many settings may give way. Two of them can contradict each other in turn.
const STEPS_MAX: usize = 10;

const REASON: &str = "to fit the given settings";

/// Adapts a scenario to the changes that the user makes to it, if it contradicts them. Defaults always give way, and in
/// a built-in scenario so do stated settings. Returns a sentence for each setting that has given way. If that does not
/// remove the contradiction, the scenario stays as it is. Only a fault that is impossible all the same keeps the
/// changes, so that its error is not about a target that the user has never chosen.
pub(crate) fn give_way(
    scenario: &mut Value,
    is_built_in: bool,
    changes: &Changes<'_>,
    check: Check<'_>,
) -> Vec<String> {
    let (mut adapted, mut notes) = (scenario.clone(), Vec::new());
    while let Err(error) = check(&adapted) {
        let conflict = Conflict { scenario: &adapted, is_built_in, changes, check, error };
        let step = conflict.fewer_alternatives().or_else(|| conflict.other_timing()).or_else(|| conflict.other_value());
        let Some((next, note)) = step.filter(|_| notes.len() < STEPS_MAX) else {
            if conflict.error.path.starts_with("faults.") {
                *scenario = adapted;
            }
            return Vec::new();
        };
        adapted = next;
        notes.push(note);
    }
    *scenario = adapted;
    notes
}

/// A scenario that gives an error together with the user's changes. Each of its methods returns a scenario without
/// that error, and a sentence about the difference.
struct Conflict<'a> {
    scenario: &'a Value,
    is_built_in: bool,
    changes: &'a Changes<'a>,
    check: Check<'a>,
    error: ScenarioError,
}

impl Conflict<'_> {
    fn is_absent_from(&self, scenario: &Value) -> bool {
        !(self.check)(scenario).is_err_and(|other| other.path == self.error.path)
    }

    /// Whether the user has stated a setting, on the command line or in a file.
    fn is_given(&self, path: &str) -> bool {
        let is_changed = self.changes.iter().any(|(name, _)| are_same(self.scenario, name, path));
        is_changed || !self.is_built_in && get(self.scenario, path).is_some()
    }

    /// Finds an open setting of which only some alternatives cause the error, and leaves these out.
    fn fewer_alternatives(&self) -> Option<(Value, String)> {
        let mut open: Vec<String> = open_settings(self.scenario).into_iter().collect();
        open.retain(|path| !self.is_given(path));
        // The setting that is nearest to the error comes first.
        let common = |path: &str| path.split('.').zip(self.error.path.split('.')).take_while(|(a, b)| a == b).count();
        open.sort_by_key(|path| Reverse(common(path)));
        open.iter().find_map(|path| {
            let with = |alternatives: &[Value]| {
                let mut narrowed = self.scenario.clone();
                *narrowed.pointer_mut(&pointer(path))?.get_mut("one_of")? = alternatives.into();
                Some(narrowed)
            };
            let all = get(self.scenario, path)?.get("one_of")?.as_array()?;
            let mut kept = all.clone();
            kept.retain(|one| with(slice::from_ref(one)).is_some_and(|alone| self.is_absent_from(&alone)));
            let note = format!("{path} keeps {} of its {} choices, {REASON}", kept.len(), all.len());
            (1..all.len()).contains(&kept.len()).then(|| Some((with(&kept)?, note)))?
        })
    }

    /// Chooses a timeout for the given intervals, or an interval for the given timeouts.
    fn other_timing(&self) -> Option<(Value, String)> {
        let [intervals, timeouts] = [INTERVAL, TIMEOUT].map(|name| given_times(self.scenario, name, self.changes));
        let (name, time) = match (intervals.iter().max(), timeouts.iter().min()) {
            (Some(longest), None) => (TIMEOUT, longest.times(INTERVALS_PER_TIMEOUT)),
            (None, Some(shortest)) => (INTERVAL, rounded_down(shortest.0 / INTERVALS_PER_TIMEOUT)),
            _ => return None,
        };
        let paths = short_names::paths(self.scenario, name);
        let path = paths.first().filter(|_| !paths.iter().any(|path| self.is_given(path)))?;
        let mut timed = self.scenario.clone();
        short_names::set(&mut timed, name, &json!(time)).ok()?;
        let value = get(&timed, path).map_or_else(|| time.to_string(), text_of);
        self.is_absent_from(&timed).then(|| (timed, format!("{path} is {value}, {REASON}")))
    }

    /// Gives the setting that the error names its default, or else a value near a given one, as the longest backoff
    /// of Paxos and the copies of a ring need. A rate of faults may need their default duration and target instead.
    fn other_value(&self) -> Option<(Value, String)> {
        let rates = self.changes.iter().filter_map(|(name, _)| PlainFault::named(name));
        let of_rate =
            |fault: PlainFault| Some([fault.duration_path()?.to_owned(), format!("faults.{}.who", fault.kind())]);
        let is_setting = self.error.path.starts_with("params.") || self.error.path.ends_with(".aimed");
        let paths: Vec<String> =
            rates.filter_map(of_rate).flatten().chain(is_setting.then(|| self.error.path.clone())).collect();
        let longest = self.changes.iter().filter_map(|(_, value)| value.as_str()?.parse::<Span>().ok()).max();
        let near = |time: Span| [1, 3, 10, 30].map(|factor| [time.times(factor), rounded_down(time.0 / factor)]);
        let times = longest.into_iter().flat_map(near).flatten().map(|time| json!(time));
        let nodes = self.changes.iter().filter(|(name, _)| *name == "nodes").filter_map(|(_, count)| count.as_u64());
        let others: Vec<Value> = times.chain(nodes.min().map(Value::from)).collect();
        paths.iter().filter(|path| !self.is_given(path)).find_map(|path| {
            let values = others.iter().filter(|_| path.starts_with("params.")).map(Some);
            let (section, field) = path.rsplit_once('.')?;
            [None].into_iter().chain(values).find_map(|value| {
                let mut changed = self.scenario.clone();
                match value {
                    Some(value) => set(&mut changed, path, value.clone()).ok()?,
                    None => drop(changed.pointer_mut(&pointer(section))?.as_object_mut()?.remove(field)?),
                }
                let what = value.map_or_else(|| "has its default".to_owned(), |it| format!("is {}", text_of(it)));
                self.is_absent_from(&changed).then(|| (changed, format!("{path} {what}, {REASON}")))
            })
        })
    }
}

/// A number of nanoseconds with two significant digits.
fn rounded_down(nanos: u64) -> Span {
    let unit = 10_u64.pow(nanos.max(10).ilog10() - 1);
    Span(nanos / unit * unit)
}

/// The durations that the user gives a setting with a short name, by that name or by its path. Of a range, the lower
/// end counts.
pub(crate) fn given_times(scenario: &Value, short_name: &str, changes: &Changes<'_>) -> Vec<Span> {
    let paths = short_names::paths(scenario, short_name);
    let given = changes.iter().filter(|(name, _)| *name == short_name || paths.contains(name));
    given.filter_map(|(_, value)| value.get(0).unwrap_or(value).as_str()?.parse().ok()).collect()
}
