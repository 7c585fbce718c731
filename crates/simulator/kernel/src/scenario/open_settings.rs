//! Open settings: `{"one_of": […]}` and `{"between": [a, b]}`. Each is drawn from the plan seed and its own path alone,
//! so that adding or removing one does not change any other.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value};

use super::ScenarioError;
use seedstorm_base::json;
use seedstorm_base::rng::{RandomSource, Ratio, RngKey, Seed, Stream};
use seedstorm_base::time::Span;

/// The sections in which settings may be open.
pub(super) const OPEN_SECTIONS: [&str; 9] =
    ["nodes", "params", "params_of", "network", "disk", "clock", "node", "workload", "faults"];

/// Whether a field with this name makes a setting open.
pub(super) fn is_open_keyword(name: &str) -> bool {
    matches!(name, "one_of" | "between")
}

/// Whether this object is an open setting.
pub(super) fn is_open(fields: &Map<String, Value>) -> bool {
    fields.keys().any(|name| is_open_keyword(name))
}

/// The paths of the open settings of a scenario file.
#[must_use]
pub fn open_settings(file: &Value) -> BTreeSet<String> {
    let mut open = BTreeSet::new();
    gather_open(file, "", &mut open);
    open
}

/// Whether anything in it is left open.
fn has_open(value: &Value) -> bool {
    match value {
        Value::Object(fields) => is_open(fields) || fields.values().any(has_open),
        Value::Array(items) => items.iter().any(has_open),
        _ => false,
    }
}

fn gather_open(value: &Value, path: &str, open: &mut BTreeSet<String>) {
    match value {
        Value::Object(fields) if is_open(fields) => {
            open.insert(path.to_owned());
        }
        Value::Object(fields) => {
            for (name, inner) in fields {
                let deeper = if path.is_empty() { name.clone() } else { format!("{path}.{name}") };
                gather_open(inner, &deeper, open);
            }
        }
        Value::Array(items) => items.iter().for_each(|item| gather_open(item, path, open)),
        _ => {}
    }
}

/// The chosen alternatives, by [`key`]. The ends of a range are alternatives 0 and 1.
pub(super) type Choices = BTreeMap<String, usize>;

/// The key of an open setting: its path. An alternative that is itself an open setting has the same path, so its
/// nesting depth is added.
pub(super) fn key(path: &str, depth: usize) -> String {
    format!("{path}{}", "?".repeat(depth))
}

/// The chosen alternatives, for the place of an error.
pub(super) struct Chosen<'a>(pub(super) &'a Choices);

impl json::Alternatives for Chosen<'_> {
    fn holds(&self, name: &str) -> bool {
        is_open_keyword(name)
    }

    fn taken(&self, path: &str, depth: usize) -> Option<usize> {
        self.0.get(&key(path, depth)).copied()
    }
}

/// Chooses the values of open settings.
pub(super) enum OpenSettingsResolver {
    /// At random, from the plan seed.
    Drawn(Seed),
    /// The alternatives in `wanted`, and the first alternative of all other settings. `found` collects the key of each
    /// open setting, with its number of alternatives.
    Listed { wanted: Choices, found: Vec<(String, usize)> },
}

impl OpenSettingsResolver {
    /// Calls `visit` for every combination of alternatives, if there are few. Otherwise, calls it once for each
    /// alternative, together with the first alternatives of all other settings.
    pub(super) fn for_all_alternatives(
        mut visit: impl FnMut(&mut Self) -> Result<(), ScenarioError>,
    ) -> Result<(), ScenarioError> {
        let mut found;
        let mut run = |wanted: Choices| {
            let mut resolver = Self::Listed { wanted, found: Vec::new() };
            visit(&mut resolver)?;
            let Self::Listed { wanted, found } = resolver else { return Ok((Choices::new(), Vec::new())) };
            Ok::<_, ScenarioError>((wanted, found))
        };
        let mut wanted = Choices::new();
        for _ in 0..COMBINATIONS_MAX {
            (wanted, found) = run(wanted)?;
            // Counts like an odometer: the last setting that has another alternative advances, and those after it
            // restart.
            let chosen = |path: &String| wanted.get(path).copied().unwrap_or(0);
            let Some(last) = found.iter().rposition(|(path, count)| chosen(path) + 1 < *count) else { return Ok(()) };
            let next = chosen(&found[last].0) + 1;
            wanted = found[..last].iter().map(|(path, _)| (path.clone(), chosen(path))).collect();
            wanted.insert(found[last].0.clone(), next);
        }
        let (_, first) = run(Choices::new())?;
        for (path, count) in first {
            for alternative in 1..count {
                run(Choices::from([(path.clone(), alternative)]))?;
            }
        }
        Ok(())
    }

    fn choose(&mut self, key: &str, count: usize) -> usize {
        match self {
            Self::Drawn(seed) => usize::try_from(setting_rng(*seed, key).below(count as u64)).unwrap_or(0),
            Self::Listed { wanted, found } => {
                found.push((key.to_owned(), count));
                wanted.get(key).copied().unwrap_or(0)
            }
        }
    }
}

/// Maximum number of combinations of open settings that are all checked.
const COMBINATIONS_MAX: usize = 256;

fn setting_rng(seed: Seed, key: &str) -> Stream {
    RngKey::new(seed).fold_in_str("open").fold_in_str(key).stream()
}

/// Returns the scenario with a value for every open setting, and adds the chosen alternatives to `choices`. An error
/// may depend on them, so `choices` is also filled up to the first error.
pub(super) fn resolve<'a>(
    document: &'a Value,
    resolver: &mut OpenSettingsResolver,
    choices: &mut Choices,
) -> Result<Cow<'a, Value>, ScenarioError> {
    if !has_open(document) {
        return Ok(Cow::Borrowed(document));
    }
    let mut resolved = document.clone();
    if let Value::Object(sections) = &mut resolved {
        for name in OPEN_SECTIONS {
            if let Some(section) = sections.get_mut(name).filter(|section| has_open(section)) {
                *section = resolve_value(section, name, resolver, choices)?;
            }
        }
    }
    Ok(Cow::Owned(resolved))
}

fn resolve_value(
    value: &Value,
    path: &str,
    resolver: &mut OpenSettingsResolver,
    choices: &mut Choices,
) -> Result<Value, ScenarioError> {
    match value {
        _ if !has_open(value) => Ok(value.clone()),
        Value::Array(items) => {
            let item = |(n, item)| resolve_value(item, &format!("{path}[{n}]"), resolver, choices);
            items.iter().enumerate().map(item).collect::<Result<_, _>>().map(Value::Array)
        }
        Value::Object(fields) if is_open(fields) => resolve_open_setting(fields, path, 0, resolver, choices),
        Value::Object(fields) => {
            let field = |(name, value): (&String, _)| {
                Ok((name.clone(), resolve_value(value, &format!("{path}.{name}"), resolver, choices)?))
            };
            fields.iter().map(field).collect::<Result<_, _>>().map(Value::Object)
        }
        plain => Ok(plain.clone()),
    }
}

fn resolve_open_setting(
    fields: &Map<String, Value>,
    path: &str,
    depth: usize,
    resolver: &mut OpenSettingsResolver,
    choices: &mut Choices,
) -> Result<Value, ScenarioError> {
    let key = key(path, depth);
    if let (1, Some(alternatives)) = (fields.len(), fields.get("one_of")) {
        let Some(alternatives) = alternatives.as_array().filter(|list| !list.is_empty()) else {
            return Err(ScenarioError::new(format!("{path}.one_of"), "expected a list of alternatives, at least one"));
        };
        let taken = resolver.choose(&key, alternatives.len());
        choices.insert(key, taken);
        return match &alternatives[taken.min(alternatives.len() - 1)] {
            Value::Object(deeper) if is_open(deeper) => {
                resolve_open_setting(deeper, path, depth + 1, resolver, choices)
            }
            value => resolve_value(value, path, resolver, choices),
        };
    }
    if let (1, Some(ends)) = (fields.len(), fields.get("between")) {
        let ends = Range::read(ends).map_err(|message| ScenarioError::new(format!("{path}.between"), message))?;
        return Ok(match resolver {
            OpenSettingsResolver::Drawn(seed) => ends.drawn(&mut setting_rng(*seed, &key)),
            OpenSettingsResolver::Listed { .. } => {
                let end = resolver.choose(&key, 2);
                choices.insert(key, end);
                ends.end(end == 1)
            }
        });
    }
    let message =
        "\"one_of\" or \"between\" must be the only field: {\"one_of\": [1, 8, 64]}, {\"between\": [\"1ms\", \"9ms\"]}";
    Err(ScenarioError::new(path, message))
}

/// The two ends of a range.
#[derive(Clone, Copy)]
enum Range {
    Whole(i64, i64),
    Spans(Span, Span),
    /// Probabilities in units of 1/100,000,000, the finest that can be written as a percentage.
    Odds(u64, u64),
}

const ODDS_UNIT: u64 = 100_000_000;

impl Range {
    fn read(ends: &Value) -> Result<Self, String> {
        let expected =
            || "expected two whole numbers, two durations or two probabilities, such as [\"1ms\", \"9ms\"]".to_owned();
        let Some([low, high]) = ends.as_array().map(Vec::as_slice) else { return Err(expected()) };
        let read = match (low, high) {
            (Value::Number(low), Value::Number(high)) => {
                Self::Whole(low.as_i64().ok_or_else(expected)?, high.as_i64().ok_or_else(expected)?)
            }
            (Value::String(low), Value::String(high)) => Self::read_texts(low, high).ok_or_else(expected)?,
            _ => return Err(expected()),
        };
        let falls = match read {
            Self::Whole(low, high) => low > high,
            Self::Spans(Span(low), Span(high)) | Self::Odds(low, high) => low > high,
        };
        if falls { Err(format!("the lower end comes first: [{high}, {low}]")) } else { Ok(read) }
    }

    fn read_texts(low: &str, high: &str) -> Option<Self> {
        if let (Ok(low), Ok(high)) = (low.parse(), high.parse()) {
            return Some(Self::Spans(low, high));
        }
        let odds = |text: &str| {
            let odds: Ratio = text.parse().ok()?;
            // The same on every platform: IEEE 754 division is exactly defined, and the result is rounded.
            let units = libm::round(odds.as_fraction() * ODDS_UNIT as f64) as u64;
            // A smaller probability would be rounded to zero, so it is rejected.
            (units > 0 || odds == Ratio::NEVER).then_some(units)
        };
        Some(Self::Odds(odds(low)?, odds(high)?))
    }

    fn end(self, upper: bool) -> Value {
        self.at(&mut |low, high| if upper { high } else { low })
    }

    fn drawn(self, rng: &mut dyn RandomSource) -> Value {
        self.at(&mut |low, high| low + rng.below((high - low).saturating_add(1)))
    }

    fn at(self, pick: &mut dyn FnMut(u64, u64) -> u64) -> Value {
        match self {
            Self::Whole(low, high) => Value::from(low.wrapping_add_unsigned(pick(0, high.abs_diff(low)))),
            Self::Spans(low, high) => Value::from(Span(pick(low.0, high.0)).to_string()),
            Self::Odds(low, high) => {
                let odds = Ratio::new(pick(low, high), ODDS_UNIT).unwrap_or(Ratio::ALWAYS);
                Value::from(odds.to_string())
            }
        }
    }
}
