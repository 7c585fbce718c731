//! The axes of a grid: which settings vary, and over which values.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::application::is_variable;
use crate::settings::{NEVER, PlainFault, fault_kind, is_never, parse_value, text_of};
use seedstorm_base::rng::Ratio;
use seedstorm_base::time::{Span, decimal};

/// An axis of a grid.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Axis {
    /// Its name in tables and charts: the path of the setting, or a name from the sweep file.
    pub name: String,
    /// The unit of its positions.
    pub unit: Unit,
    /// Its points, in order.
    pub points: Vec<Point>,
    /// Whether it takes turns with other such axes: while one varies, the others stay at their first point.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub in_turn: bool,
    /// The values as they were written, until it is known whether the name is that of a fault or of a variable.
    #[doc(hidden)]
    #[serde(skip)]
    pub written: Option<String>,
}

/// The unit of the positions on an axis.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Unit {
    /// Shares of one.
    Share,
    /// Seconds.
    Seconds,
    /// Numbers.
    Number,
    /// Names, in the order in which they were given.
    Names,
}

/// A point of an axis.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Point {
    /// Its label.
    pub label: String,
    /// Its position.
    pub x: f64,
    /// The settings at this point, with their values.
    pub set: Map<String, Value>,
}

/// Maximum number of values in a range, to bound memory.
const VALUES_MAX: u64 = 10_000_000;

impl Axis {
    /// Creates an axis over one setting.
    #[must_use]
    pub fn over(path: &str, values: Vec<Value>) -> Self {
        // Zero would put "no such fault" beside the most frequent ones.
        let is_interval = fault_kind(path).is_some() && path.ends_with(".every");
        let values = values.into_iter().map(|value| if is_interval && is_never(&value) { NEVER.into() } else { value });
        let points = values.map(|value| (text_of(&value), Map::from_iter([(path.to_owned(), value)])));
        Self::new(path, points.collect())
    }

    /// Creates an axis of this name from labels, each with its settings.
    #[must_use]
    pub fn new(name: &str, points: Vec<(String, Map<String, Value>)>) -> Self {
        let unit = unit_of(points.iter().map(|(label, _)| label.as_str()));
        let place = |(n, (label, set)): (usize, (String, Map<String, Value>))| {
            let x = position(&label).filter(|&(of, _)| of == unit).map_or(n as f64, |(_, x)| x);
            Point { label, x, set }
        };
        let points = points.into_iter().enumerate().map(place).collect();
        Self { name: name.to_owned(), unit, points, in_turn: false, written: None }
    }

    /// Parses an axis such as `crashes=0..30`, `network.loss=0%..20%/2%`, `nodes=3,5,7` or `run_for=1s..64s*2`.
    ///
    /// # Errors
    /// The text is invalid. The message says what was expected.
    pub fn parse(text: &str) -> Result<Self, String> {
        let Some((path, values)) = text.split_once('=') else {
            return Err(format!("{text:?}: expected a setting and its values, such as crashes=0..30"));
        };
        let Some(fault) = PlainFault::named(path.trim()) else {
            let meant = PlainFault::meant_by(path.trim()).map(|fault| format!("; did you mean {}?", fault.name()));
            return Self::of_setting(path, values).map_err(|why| why + &meant.unwrap_or_default());
        };
        let axis = Self::of_setting(path, values).or_else(|_| Self::of_fault(fault, values))?;
        Ok(Self { written: Some(values.to_owned()), ..axis })
    }

    /// Parses the values of a fault. A range without a step has about seven points.
    fn of_fault(fault: PlainFault, values: &str) -> Result<Self, String> {
        let parsed = decimal_range(values).map_or_else(|| parse_values(values.trim(), Some(fault)), Ok);
        Self::over(fault.name(), parsed.map_err(|why| format!("{}: {why}", fault.name()))?).as_fault(fault)
    }

    /// Returns the axis of a fault that this one stands for. Its values have their units.
    pub(super) fn as_fault(&self, fault: PlainFault) -> Result<Self, String> {
        let axis = match &self.written {
            Some(written) => Self::of_fault(fault, written)?,
            None => {
                let values = self.points.iter().map(|point| fault.spelled(&point.set[&self.name]));
                let values: Result<Vec<Value>, String> = values.collect();
                Self::over(&self.name, values.map_err(|why| format!("{}: {why}", self.name))?)
            }
        };
        Ok(Self { in_turn: self.in_turn, ..axis })
    }

    /// Returns whether it changes only the setting that it is named after.
    pub fn is_one_setting(&self) -> bool {
        self.points.iter().all(|point| point.set.len() == 1 && point.set.contains_key(&self.name))
    }

    /// Returns whether each of its values is the same multiple of the one before.
    pub(crate) fn is_geometric(&self) -> bool {
        let factors: Vec<f64> = self.points.windows(2).map(|pair| pair[1].x / pair[0].x).collect();
        let [first, _, ..] = factors[..] else { return false };
        let is_steep = first.is_normal() && first > 0.0 && first.max(1.0 / first) >= 1.5 && self.points[0].x > 0.0;
        self.unit != Unit::Names && is_steep && factors.iter().all(|factor| (factor / first - 1.0).abs() < 0.01)
    }

    fn of_setting(path: &str, values: &str) -> Result<Self, String> {
        if is_variable(path.trim())
            && let Some(decimals) = decimal_range(values)
        {
            return Ok(Self::over(path.trim(), decimals));
        }
        let mut parsed = parse_values(values.trim(), None).map_err(|why| format!("{}: {why}", path.trim()))?;
        // A variable gets a number such as 15.10 as it is written.
        for (value, written) in parsed.iter_mut().zip(split(values)?) {
            if value.is_f64() && is_variable(path.trim()) {
                *value = written.trim().into();
            }
        }
        Ok(Self::over(path.trim(), parsed))
    }

    /// Returns the axis with its numbers written as probabilities, if it varies one setting and all of them can be.
    pub(super) fn as_probabilities(&self) -> Option<Self> {
        let convert = |point: &Point| match point.set.get(&self.name).filter(|_| point.set.len() == 1)? {
            Value::Number(number) => Some(number.as_f64()?.to_string().parse::<Ratio>().ok()?.to_string().into()),
            other => Some(other.clone()),
        };
        Some(Self::over(&self.name, self.points.iter().map(convert).collect::<Option<_>>()?))
    }

    /// Returns the position of a label, in its unit. Returns `None` if the label is a name.
    #[must_use]
    pub fn position_of(label: &str) -> Option<f64> {
        position(label).map(|(_, x)| x)
    }

    /// Returns the paths of all settings that the axis changes.
    pub fn paths(&self) -> impl Iterator<Item = &str> {
        self.points.iter().flat_map(|point| point.set.keys()).map(String::as_str)
    }

    /// Returns the points of the axis with this many additional ones between any two neighbours, to draw theory as a
    /// smooth line. Points are added only if the axis varies a single setting over numbers with a unit.
    #[must_use]
    pub fn refined(&self, between: u32) -> Vec<Point> {
        let mut fine = Vec::new();
        for pair in self.points.windows(2) {
            fine.push(pair[0].clone());
            for n in 1..=between {
                let x = pair[0].x + (pair[1].x - pair[0].x) * f64::from(n) / f64::from(between + 1);
                let middle = self.interpolate([&pair[0], &pair[1]], x);
                fine.extend(middle);
            }
        }
        fine.extend(self.points.last().cloned());
        fine
    }

    /// Returns a point at `x`, if both neighbours set the same setting to the value in their label.
    fn interpolate(&self, pair: [&Point; 2], x: f64) -> Option<Point> {
        let value = match self.unit {
            Unit::Share => Value::from(Ratio::new((x * 1e8).round() as u64, 100_000_000)?.to_string()),
            Unit::Seconds => Value::from(Span((x * 1e9).round() as u64).to_string()),
            Unit::Number | Unit::Names => return None,
        };
        let [path, other] = [self.labelled_setting(pair[0])?, self.labelled_setting(pair[1])?];
        let set = Map::from_iter([(path.to_owned(), value.clone())]);
        (path == other).then(|| Point { label: text_of(&value), x, set })
    }

    /// Returns the setting that a point changes, if it is the only one and its value is the position of the point.
    fn labelled_setting<'a>(&self, point: &'a Point) -> Option<&'a str> {
        let (path, value) = point.set.iter().next().filter(|_| point.set.len() == 1)?;
        (position(value.as_str()?) == Some((self.unit, point.x))).then_some(path)
    }
}

/// Returns the position of a label, and its unit.
fn position(label: &str) -> Option<(Unit, f64)> {
    if let Ok(number) = label.parse::<f64>() {
        return Some((Unit::Number, number)).filter(|_| number.is_finite());
    }
    if let Ok(Span(nanos)) = label.parse() {
        return Some((Unit::Seconds, nanos as f64 / 1e9));
    }
    label.parse().ok().map(|ratio: Ratio| (Unit::Share, ratio.as_fraction()))
}

fn unit_of<'a>(mut labels: impl Iterator<Item = &'a str>) -> Unit {
    let first = labels.next().and_then(position).map_or(Unit::Names, |(unit, _)| unit);
    if labels.all(|label| position(label).is_some_and(|(unit, _)| unit == first)) { first } else { Unit::Names }
}

/// Parses values: a list, or a range with a step or a factor.
fn parse_values(text: &str, fault: Option<PlainFault>) -> Result<Vec<Value>, String> {
    if text.is_empty() {
        return Err("no values at all; give some, such as 3,5,7 or 0%..20%/2%".to_owned());
    }
    let parts = split(text)?;
    if let ([one], false) = (parts.as_slice(), text.starts_with(['[', '{', '"']))
        && let Some((low, rest)) = one.split_once("..")
    {
        return range(low.trim(), rest.trim(), fault);
    }
    parts.into_iter().map(parse_value).collect()
}

/// Splits a list at its commas, except for those in brackets and quotes.
fn split(text: &str) -> Result<Vec<&str>, String> {
    let (mut parts, mut start, mut depth, mut quoted, mut escaped) = (Vec::new(), 0, 0_u32, false, false);
    for (at, letter) in text.char_indices() {
        match letter {
            _ if escaped => escaped = false,
            '\\' if quoted => escaped = true,
            '"' => quoted = !quoted,
            _ if quoted => {}
            '[' | '{' => depth += 1,
            ']' | '}' => {
                depth =
                    depth.checked_sub(1).ok_or_else(|| format!("{text}: a closing bracket has no opening bracket"))?;
            }
            ',' if depth == 0 => {
                parts.push(&text[start..at]);
                start = at + 1;
            }
            _ => {}
        }
    }
    if quoted || depth > 0 {
        return Err(format!("{text}: a bracket or a quote is not closed"));
    }
    parts.push(&text[start..]);
    Ok(parts)
}

/// The values of a range such as `0.5..2/0.5`, with up to six decimals. For a setting, such numbers are probabilities.
fn decimal_range(text: &str) -> Option<Vec<Value>> {
    const UNIT: u64 = 1_000_000;
    let (low, rest) = text.split_once("..")?;
    let (high, step) = rest.split_once('/')?;
    let [low, high, step] = [low, high, step].map(|number| decimal(number.trim(), UNIT));
    let values = walk(low?, high?, Stride::Step(step.filter(|&step| step > 0)?)).ok().filter(|all| !all.is_empty())?;
    Some(values.into_iter().map(|at| (at as f64 / UNIT as f64).to_string().into()).collect())
}

/// How a range gets from one value to the next.
#[derive(Clone, Copy)]
enum Stride {
    Step(u64),
    Factor(u64),
}

fn range(low: &str, rest: &str, fault: Option<PlainFault>) -> Result<Vec<Value>, String> {
    let (high, stride) = match (rest.split_once('/'), rest.split_once('*')) {
        (Some((high, step)), _) => (high.trim(), Some((false, step.trim()))),
        (_, Some((high, factor))) => (high.trim(), Some((true, factor.trim()))),
        (None, None) => (rest, None),
    };
    let low = if low == "0" && high.parse::<u64>().is_err() && Kind::Time.read(high).is_some() { "0ms" } else { low };
    let kinds = [Kind::Whole, Kind::Time, Kind::Odds];
    let fits = |kind: &Kind| kind.read(low).is_some() && kind.read(high).is_some();
    let Some(kind) = kinds.into_iter().find(fits) else {
        return Err(format!(
            "{low}..{high}: expected a range of whole numbers, durations or probabilities, such as 0%..20%/2%"
        ));
    };
    let (Some(from), Some(to)) = (kind.read(low), kind.read(high)) else { return Err(format!("{low}..{high}")) };
    if from > to {
        return Err(format!("{low}..{high}: the range is empty; the lower end comes first"));
    }
    let stride = match stride {
        Some((true, factor)) => {
            let factor = factor.parse().ok().filter(|&factor| factor > 1 && from > 0);
            let expected = "the factor must be a whole number above 1, and the range must start above 0";
            Stride::Factor(factor.ok_or_else(|| format!("{low}..{high}: {expected}"))?)
        }
        Some((false, step)) => {
            let step = kind.read(step).filter(|&step| step > 0);
            let expected = "the step must be of the same kind as the ends, and not zero";
            Stride::Step(step.ok_or_else(|| format!("{low}..{high}: {expected}"))?)
        }
        None if kind == Kind::Whole && fault.is_none() => Stride::Step(1),
        None => return Ok(spread(from, to).into_iter().map(|at| kind.write(at)).collect()),
    };
    walk(from, to, stride).map(|values| values.into_iter().map(|at| kind.write(at)).collect())
}

/// About seven round values from one end of a range to the other.
fn spread(from: u64, to: u64) -> Vec<u64> {
    let width = to - from;
    let magnitude = |value: u64| 10_u64.pow(value.max(1).ilog10());
    // Round steps have one digit, such as 40, or are a quarter of a power of ten.
    let is_round = |step: &u64| {
        step.is_multiple_of(magnitude(*step)) || step.saturating_mul(4) == magnitude(step.saturating_mul(4))
    };
    let even = [6, 5, 7, 8, 4]
        .into_iter()
        .filter(|&parts| width.is_multiple_of(parts))
        .map(|parts| width / parts)
        .find(is_round);
    let step = even.unwrap_or_else(|| width.div_ceil(6) / magnitude(width / 6) * magnitude(width / 6)).max(1);
    let inner = (0..).map_while(|n: u64| from.checked_add(step.checked_mul(n)?));
    inner.take_while(|&at| at < to - step.min(width) / 2).chain([to]).collect()
}

fn walk(from: u64, to: u64, stride: Stride) -> Result<Vec<u64>, String> {
    let mut values = Vec::new();
    let mut at = Some(from);
    while let Some(value) = at.filter(|&value| value <= to) {
        if values.len() as u64 == VALUES_MAX {
            return Err(format!("the range has more than {VALUES_MAX} values; use a larger step"));
        }
        values.push(value);
        at = match stride {
            Stride::Step(step) => value.checked_add(step),
            Stride::Factor(factor) => value.checked_mul(factor),
        };
    }
    Ok(values)
}

/// The kind of the values in a range. Values are counted in whole units.
#[derive(Clone, Copy, PartialEq)]
enum Kind {
    Whole,
    /// Nanoseconds.
    Time,
    /// Hundred-millionths, the smallest unit in which percentages are written.
    Odds,
}

const ODDS_UNIT: u64 = 100_000_000;

impl Kind {
    fn read(self, text: &str) -> Option<u64> {
        match self {
            Self::Whole => text.parse().ok(),
            Self::Time => text.parse().ok().map(|Span(nanos)| nanos),
            Self::Odds => {
                let odds: Ratio = text.parse().ok()?;
                Some((odds.as_fraction() * ODDS_UNIT as f64).round() as u64)
            }
        }
    }

    fn write(self, at: u64) -> Value {
        match self {
            Self::Whole => at.into(),
            Self::Time => Span(at).to_string().into(),
            Self::Odds => Ratio::new(at, ODDS_UNIT).unwrap_or(Ratio::ALWAYS).to_string().into(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn labels(text: &str) -> Vec<String> {
        Axis::parse(text).unwrap().points.into_iter().map(|point| point.label).collect()
    }

    #[test]
    fn ranges_and_lists_are_parsed() {
        assert_eq!(labels("network.loss=0%..10%/2.5%"), ["0%", "2.5%", "5%", "7.5%", "10%"]);
        assert_eq!(labels("nodes=3,5,7"), ["3", "5", "7"]);
        assert_eq!(labels("network.loss=0%..20%"), ["0%", "4%", "8%", "12%", "16%", "20%"]);
        assert_eq!(labels("repair=0..3s"), ["0s", "500ms", "1s", "1.5s", "2s", "2.5s", "3s"]);
        assert_eq!(labels("nodes = 3..5"), ["3", "4", "5"]);
        assert_eq!(labels("disk.sync=1ms..9ms*2"), ["1ms", "2ms", "4ms", "8ms"]);
        assert_eq!(labels("a=[\"1ms\", \"2ms\"],{\"uniform\": [1, 2]}"), ["[\"1ms\",\"2ms\"]", "{\"uniform\":[1,2]}"]);
        assert_eq!(labels("protocol=raft,multi_paxos"), ["raft", "multi_paxos"]);
        let loss = Axis::parse("network.loss=0%..20%/10%").unwrap();
        assert_eq!(
            (loss.unit, loss.points[2].x, &loss.points[2].set["network.loss"]),
            (Unit::Share, 0.2, &"20%".into())
        );
        let nodes = Axis::parse("nodes=3,5").unwrap();
        assert_eq!((nodes.unit, nodes.points[1].x, &nodes.points[1].set["nodes"]), (Unit::Number, 5.0, &5.into()));
        let protocols = Axis::parse("protocol=raft,multi_paxos").unwrap();
        assert_eq!((protocols.unit, protocols.points[1].x), (Unit::Names, 1.0));
        assert_eq!(Axis::parse("run_for=1s,250ms").unwrap().points[1].x, 0.25);
    }

    #[test]
    fn a_range_of_a_fault_has_about_seven_round_points() {
        let of_fault = |text: &str| {
            let axis = Axis::parse(text).unwrap();
            let points = axis.as_fault(PlainFault::named(&axis.name).unwrap()).unwrap().points;
            points.into_iter().map(|point| point.label).collect::<Vec<String>>().join(" ")
        };
        assert_eq!(of_fault("crashes=0..30"), "0 5 10 15 20 25 30");
        assert_eq!(of_fault("partitions=0..3"), "0 1 2 3");
        assert_eq!(of_fault("crashes=1..60"), "1 11 21 31 41 51 60");
        assert_eq!(of_fault("crashes=5..5"), "5");
        assert_eq!(of_fault("crashes=0..30/10"), "0 10 20 30");
        assert_eq!(of_fault("crashes=0..1/0.5"), "0 0.5 1");
        assert_eq!(of_fault("loss=0%..30%"), "0% 5% 10% 15% 20% 25% 30%");
        assert_eq!(of_fault("loss=0,0.1"), "0% 10%");
        assert_eq!(of_fault("delay=0..200ms"), "0s 40ms 80ms 120ms 160ms 200ms");
        assert_eq!(labels("crashes=0..30").len(), 31, "a variable of this name has every value");
    }

    #[test]
    fn geometric_series_are_recognised() {
        let is_geometric = |values: &str| Axis::parse(&format!("a.b={values}")).unwrap().is_geometric();
        assert!(["250ms..4s*2", "8s,2s,500ms", "1,10,100"].into_iter().all(is_geometric));
        assert!(!["0,1,2", "1,2", "3,5,7", "a,b,c", "-1,-2,-4"].into_iter().any(is_geometric));
    }

    #[test]
    fn invalid_values_are_rejected_with_an_explanation() {
        let refused = |text: &str| Axis::parse(text).unwrap_err();
        assert_eq!(
            refused("network.loss=20%..0%/2%"),
            "network.loss: 20%..0%: the range is empty; the lower end comes first"
        );
        assert!(refused("network.loss=").contains("no values at all"));
        assert!(refused("network.loss").contains("expected a setting and its values"));
        assert!(refused("network.loss=0%..20%/0%").contains("not zero"));
        assert!(refused("network.loss=0%..20%/2ms").contains("same kind"));
        assert!(refused("nodes=1..5*1").contains("above 1"));
        assert!(refused("nodes=3,,5").contains("an empty value"));
        assert!(refused("nodes=[3").contains("not closed"));
        assert!(refused("nodes=3]").contains("a closing bracket has no opening bracket"));
        assert!(refused("nodes=0..99999999999").contains("larger step"));
    }

    #[test]
    fn axes_over_numbers_with_a_unit_can_be_refined() {
        let loss = Axis::parse("network.loss=0%..10%/10%").unwrap();
        let labels: Vec<String> = loss.refined(3).into_iter().map(|point| point.label).collect();
        assert_eq!(labels, ["0%", "2.5%", "5%", "7.5%", "10%"]);
        assert_eq!(Axis::parse("nodes=3,5").unwrap().refined(3).len(), 2);
    }
}
