//! The four faults that have plain names, and the settings of a scenario that they stand for. `--set`, `--vary` and the
//! section `faults` of a file accept these names.

use serde_json::{Value, json};

use super::ScenarioError;
use super::fault_defaults::{remove, required};
use super::nodes::Nodes;
use super::setting::{get, set, text_of};
use seedstorm_base::distribution::Distribution;
use seedstorm_base::json;
use seedstorm_base::rng::Ratio;
use seedstorm_base::suggest::closest_name;
use seedstorm_base::time::Span;

/// A fault that one value describes. Zero means that there is no such fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PlainFault {
    /// Crashes per minute.
    Crashes,
    /// Partitions per minute.
    Partitions,
    /// The share of messages that are lost.
    Loss,
    /// A time that is added to the latency of each message.
    Delay,
}

const MINUTE: Span = Span::secs(60);

/// The lowest rate above zero, per minute. Its interval is about a year, and virtual time ends after two.
const LOWEST_RATE: f64 = 2e-6;

impl PlainFault {
    /// All four faults.
    pub const ALL: [Self; 4] = [Self::Crashes, Self::Partitions, Self::Loss, Self::Delay];

    /// The fault with this name.
    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|fault| fault.name() == name)
    }

    /// The fault that a user probably means by another word.
    #[must_use]
    pub fn meant_by(word: &str) -> Option<Self> {
        match word {
            "latency" | "lag" => Some(Self::Delay),
            "drop" | "drops" => Some(Self::Loss),
            _ => Self::named(closest_name(word, Self::ALL.map(Self::name))?),
        }
    }

    /// Its name in options and files.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Crashes => "crashes",
            Self::Partitions => "partitions",
            Self::Loss => "loss",
            Self::Delay => "delay",
        }
    }

    /// The setting that its value becomes.
    #[must_use]
    pub fn path(self) -> &'static str {
        match self {
            Self::Crashes => "faults.crash.every",
            Self::Partitions => "faults.partition.every",
            Self::Loss => "network.loss",
            Self::Delay => "faults.delay.by",
        }
    }

    /// The setting that says how long each fault lasts, if its value is a rate.
    #[must_use]
    pub fn duration_path(self) -> Option<&'static str> {
        match self {
            Self::Crashes => Some(REPAIR_PATH),
            Self::Partitions => Some("faults.partition.lasts"),
            Self::Loss | Self::Delay => None,
        }
    }

    /// The kind of random fault that it replaces.
    #[must_use]
    pub fn kind(self) -> &'static str {
        match self {
            Self::Crashes => "crash",
            Self::Partitions => "partition",
            Self::Loss | Self::Delay => self.name(),
        }
    }

    /// A value with its unit, such as `0%` for 0.
    ///
    /// # Errors
    /// It is no value of this fault.
    pub fn spelled(self, value: &Value) -> Result<Value, String> {
        let text = text_of(value);
        let (spelled, expected) = match self {
            Self::Crashes | Self::Partitions => {
                let is_valid = text.parse().is_ok_and(|rate: f64| rate == 0.0 || (LOWEST_RATE..1e9).contains(&rate));
                (text.parse::<Value>().ok().filter(|_| is_valid), "a number per minute, such as 10")
            }
            Self::Loss => (text.parse::<Ratio>().ok().map(|it| it.to_string().into()), "a percentage, such as 10%"),
            Self::Delay if text == "0" => (Some("0ms".into()), ""),
            Self::Delay => (text.parse::<Span>().is_ok().then(|| value.clone()), "a duration, such as 20ms"),
        };
        let range = if self == Self::Loss && value.is_number() { "; write a range as 0%..30%" } else { "" };
        spelled.ok_or_else(|| format!("expected {expected}, found {text}{range}"))
    }

    /// The mean time from the start of one fault to the start of the next, if this value is a rate above zero.
    #[must_use]
    pub fn interval(self, value: &Value) -> Option<Span> {
        let rate = self.spelled(value).ok()?.as_f64().filter(|&rate| rate > 0.0)?;
        Some(Span((MINUTE.0 as f64 / rate).round() as u64))
    }

    /// Gives a scenario this fault instead of its own of the kind. Returns what the value means, unless it is zero.
    ///
    /// # Errors
    /// It is no value of this fault, or the faults last too long for this rate.
    pub fn apply(self, scenario: &mut Value, value: &Value) -> Result<Option<String>, String> {
        let (value, kind) = (self.spelled(value)?, self.kind());
        let (stated, has_swarm) = (scenario["faults"][kind].clone(), scenario["faults"]["swarm"] == true);
        let delay: Span = text_of(&value).parse().unwrap_or_default();
        remove(scenario, kind);
        let (fault, meaning) = match (self, self.interval(&value)) {
            (Self::Loss, _) => {
                set(scenario, self.path(), value.clone())?;
                return Ok((value != "0%").then(|| format!("loss: messages are lost {}", lossy_links(scenario))));
            }
            (Self::Delay, _) if delay > Span::ZERO && lengthen_latency(scenario, delay) => {
                return Ok(Some("delay: added to the latency of each packet between services".to_owned()));
            }
            (Self::Delay, _) if delay > Span::ZERO => (
                json!({ "every": "1us", "lasts": "8760h", "by": value, "shapes": ["all"] }),
                "added to the latency of each message between nodes, until the faults stop".to_owned(),
            ),
            (_, Some(interval)) => self.at_rate(scenario, stated, interval)?,
            (_, None) => return Ok(None),
        };
        set(scenario, &format!("faults.{kind}"), fault)?;
        if has_swarm {
            scenario["faults"]["swarm"] = true.into();
        }
        let period = if is_application(scenario) { "; faults stop after a while, which run_for sets" } else { "" };
        Ok(Some(format!("{}: {meaning}{period}", self.name())))
    }

    /// The fault that begins once in this interval, and what it does. It keeps the other settings of the stated one.
    fn at_rate(self, scenario: &Value, stated: Value, interval: Span) -> Result<(Value, String), String> {
        let is_drawn_whole = stated.get("one_of").is_some();
        let mut fault = stated.as_object().filter(|_| !is_drawn_whole).cloned().unwrap_or_default();
        let is_spread = fault.get("per").is_some_and(|per| per == "node" || per == "spread");
        let (field, mut usual) = required(self.kind()).pop().unwrap_or_default();
        let path = self.duration_path().unwrap_or_default();
        let mean_of = |lasts: &Value| match json::from_value::<Distribution>(lasts) {
            Ok(lasts) => Ok(lasts.mean()),
            Err(error) => Err(format!("{path}: {error}")),
        };
        // The default duration gives way to a rate that leaves no room for it.
        let nodes = json::from_value::<Nodes>(&scenario["nodes"]).map_or(1, |nodes| nodes.total());
        let room = if is_spread { interval.times(nodes.max(1)) } else { interval };
        if room <= mean_of(&usual)? {
            usual = json!(["0ms", room]);
        }
        // The rate depends on the mean duration, so that must not be drawn for each seed.
        let own = fault.get(field).filter(|own| own.get("one_of").is_none() && own.get("between").is_none());
        let default = if own.is_none() { format!("; {path} is {usual}") } else { String::new() };
        let lasts = own.cloned().unwrap_or(usual);
        let mean = mean_of(&lasts)?;
        let how = if is_spread {
            fault.extend([("every".to_owned(), json!(interval)), ("per".to_owned(), json!("spread"))]);
            let nodes = fault.get("who").map_or_else(String::new, |who| format!(" of {}", text_of(who)));
            format!("per minute in the whole cluster, independently for each node{nodes}")
        } else if interval > mean {
            fault.insert("every".to_owned(), json!(interval - mean));
            let target = fault.get("who").map_or_else(|| "a random node".to_owned(), text_of);
            format!("per minute, one at a time, at {target}")
        } else {
            let can_overlap = interval.times(nodes) > mean;
            return Err(self.too_frequent(interval, mean, can_overlap, fault.contains_key("who")));
        };
        fault.insert(field.to_owned(), lasts);
        Ok((fault.into(), how + &default))
    }

    /// The error for faults that last longer than the interval between their starts. Letting them overlap helps only if
    /// there are enough nodes, and the faults may hit all of them.
    fn too_frequent(self, interval: Span, mean: Span, can_overlap: bool, has_target: bool) -> String {
        let (kind, path) = (self.kind(), self.duration_path().unwrap_or_default());
        let name = if path == REPAIR_PATH { REPAIR } else { path };
        let shorter = Span(10_u64.pow((interval.0 - 1).max(1).ilog10()));
        let mut message = format!(
            "they come one at a time and last {mean} on average, so fewer than {} fit into a minute; shorten them with \
             --set {name}={shorter}",
            MINUTE.0.div_ceil(mean.0.max(1)),
        );
        if can_overlap {
            let target = if has_target { format!(" --set faults.{kind}.who=any") } else { String::new() };
            message += &format!(", or let them overlap with --set faults.{kind}.per=node{target}");
        }
        message
    }
}

/// The short name of the time for which a crashed node stays down.
pub const REPAIR: &str = "repair";

/// The setting that [`REPAIR`] stands for.
pub const REPAIR_PATH: &str = "faults.crash.down";

/// Whether the section `faults` of a scenario uses a plain name. `loss` and `delay` are also kinds of random fault,
/// whose settings are objects.
pub(super) fn are_stated(scenario: &Value) -> bool {
    let faults = &scenario["faults"];
    !faults[REPAIR].is_null() || PlainFault::ALL.iter().any(|fault| is_plain(&faults[fault.name()]))
}

fn is_plain(value: &Value) -> bool {
    value.is_number() || value.is_string()
}

/// Removes the plain names from the section `faults`, and returns the faults that they stand for. A repair time becomes
/// its setting at once.
///
/// # Errors
/// The repair time contradicts another setting.
pub fn take_stated(scenario: &mut Value) -> Result<Vec<(PlainFault, Value)>, ScenarioError> {
    let Some(faults) = scenario.get_mut("faults").and_then(Value::as_object_mut) else { return Ok(Vec::new()) };
    let mut stated = Vec::new();
    for fault in PlainFault::ALL {
        if faults.get(fault.name()).is_some_and(is_plain) {
            stated.extend(faults.remove(fault.name()).map(|value| (fault, value)));
        }
    }
    if let Some(repair) = faults.remove(REPAIR) {
        let refuse = |why: String| ScenarioError::new(format!("faults.{REPAIR}"), why);
        if !scenario["faults"]["crash"]["down"].is_null() {
            return Err(refuse(format!("{REPAIR_PATH} is the same setting; remove one of them")));
        }
        json::from_value::<Distribution>(&repair).map_err(|error| refuse(error.to_string()))?;
        if scenario["faults"]["crash"].is_null() && stated.iter().all(|(fault, _)| *fault != PlainFault::Crashes) {
            return Err(refuse(r#"no node crashes; add a rate, such as "crashes": 10"#.to_owned()));
        }
        set(scenario, REPAIR_PATH, repair).map_err(refuse)?;
    }
    for (fault, value) in &stated {
        let refuse = |why: String| ScenarioError::new(format!("faults.{}", fault.name()), why);
        fault.spelled(value).map_err(refuse)?;
        if get(scenario, fault.path()).is_some() {
            return Err(refuse(format!("{} is the same setting; remove one of them", fault.path())));
        }
    }
    Ok(stated)
}

/// Replaces the plain names in the section `faults` with the settings that they stand for.
pub(super) fn expand(scenario: &mut Value) -> Result<(), ScenarioError> {
    for (fault, value) in take_stated(scenario)? {
        fault.apply(scenario, &value).map_err(|why| ScenarioError::new(format!("faults.{}", fault.name()), why))?;
    }
    Ok(())
}

fn is_application(scenario: &Value) -> bool {
    scenario["params"]["containers"] == true
}

/// Adds to the latency of an application's network, because its tests can outlast the faults. Returns whether that
/// was possible.
fn lengthen_latency(scenario: &mut Value, by: Span) -> bool {
    let longer = match json::from_value(&scenario["network"]["latency"]) {
        _ if !is_application(scenario) => return false,
        Ok(Distribution::Constant(latency)) => Distribution::Constant(latency + by),
        Ok(Distribution::Uniform(least, most)) => Distribution::Uniform(least + by, most + by),
        _ => return false,
    };
    scenario["network"]["latency"] = json::to_value(&longer);
    true
}

/// The links to which `network.loss` applies in this scenario.
#[must_use]
pub fn lossy_links(scenario: &Value) -> &'static str {
    match scenario["network"]["loss_on"].as_str() {
        Some("nodes") => "only between nodes",
        Some("clients") => "only between clients and nodes",
        _ => "on all links",
    }
}
