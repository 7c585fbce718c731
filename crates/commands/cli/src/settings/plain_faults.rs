//! The four faults that have plain names, and the settings of a scenario that they stand for.

use serde_json::{Value, json};

use super::fault_defaults::{remove, required};
use super::values::text_of;
use seedstorm_base::distribution::Distribution;
use seedstorm_base::json;
use seedstorm_base::rng::Ratio;
use seedstorm_base::suggest::closest_name;
use seedstorm_base::time::Span;
use seedstorm_kernel::scenario::setting::set;

/// A fault that one value describes. Zero means that there is no such fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PlainFault {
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
    pub(crate) const ALL: [Self; 4] = [Self::Crashes, Self::Partitions, Self::Loss, Self::Delay];

    pub(crate) fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|fault| fault.name() == name)
    }

    /// The fault that a user probably means by another word.
    pub(crate) fn meant_by(word: &str) -> Option<Self> {
        match word {
            "latency" | "lag" => Some(Self::Delay),
            "drop" | "drops" => Some(Self::Loss),
            _ => Self::named(closest_name(word, Self::ALL.map(Self::name))?),
        }
    }

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Crashes => "crashes",
            Self::Partitions => "partitions",
            Self::Loss => "loss",
            Self::Delay => "delay",
        }
    }

    /// The setting that its value becomes.
    pub(crate) fn path(self) -> &'static str {
        match self {
            Self::Crashes => "faults.crash.every",
            Self::Partitions => "faults.partition.every",
            Self::Loss => "network.loss",
            Self::Delay => "faults.delay.by",
        }
    }

    /// The kind of random fault that it replaces.
    pub(crate) fn kind(self) -> &'static str {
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
    pub(crate) fn spelled(self, value: &Value) -> Result<Value, String> {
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
    pub(crate) fn interval(self, value: &Value) -> Option<Span> {
        let rate = self.spelled(value).ok()?.as_f64().filter(|&rate| rate > 0.0)?;
        Some(Span((MINUTE.0 as f64 / rate).round() as u64))
    }

    /// Gives a scenario this fault instead of its own of the kind. Returns what the value means, unless it is zero.
    pub(super) fn apply(self, scenario: &mut Value, value: &Value) -> Result<Option<String>, String> {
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
            (_, Some(interval)) => self.at_rate(stated, interval)?,
            (_, None) => return Ok(None),
        };
        set(scenario, &format!("faults.{kind}"), fault)?;
        if has_swarm {
            scenario["faults"]["swarm"] = true.into();
        }
        let period = if is_application(scenario) { "; faults stop after a while, which run_for sets" } else { "" };
        Ok(Some(format!("{}: {meaning}{period}", self.name())))
    }

    /// The fault that begins once in this interval, and what it does. It keeps the targets and the durations of the
    /// stated one.
    fn at_rate(self, stated: Value, interval: Span) -> Result<(Value, String), String> {
        let is_drawn_whole = stated.get("one_of").is_some();
        let mut fault = stated.as_object().filter(|_| !is_drawn_whole).cloned().unwrap_or_default();
        fault.retain(|field, _| field != "per" && field != "after");
        let (field, usual) = required(self.kind()).pop().unwrap_or_default();
        // The rate depends on the mean duration, so that must not be drawn for each seed.
        let own = fault.get(field).filter(|own| own.get("one_of").is_none() && own.get("between").is_none());
        let lasts = own.cloned().unwrap_or(usual);
        let path = format!("faults.{}.{field}", self.kind());
        let mean = mean(&json::from_value(&lasts).map_err(|error| format!("{path}: {error}"))?);
        if interval <= mean {
            return Err(format!(
                "they come one at a time and last {mean} on average, so fewer than {} fit into a minute; shorten them \
                 with --set {path}=10ms",
                MINUTE.0.div_ceil(mean.0.max(1))
            ));
        }
        let target = fault.get("who").map_or_else(|| "a random node".to_owned(), text_of);
        let meaning = format!("per minute, one at a time, at {target}; {path} is {lasts}");
        fault.extend([("every".to_owned(), json!(interval - mean)), (field.to_owned(), lasts)]);
        Ok((fault.into(), meaning))
    }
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

/// The mean of a distribution, from evenly spaced samples and in whole milliseconds if it is longer than ten.
fn mean(lasts: &Distribution) -> Span {
    const SAMPLES: u64 = 1_000;
    let samples = (0..SAMPLES).map(|n| lasts.sample(u64::MAX / (2 * SAMPLES) * (2 * n + 1)).0 as f64);
    let mean = samples.sum::<f64>() / SAMPLES as f64;
    let unit = if mean > 1e7 { 1e6 } else { 1.0 };
    Span(((mean / unit).round() * unit) as u64)
}

/// The links to which `network.loss` applies in this scenario.
pub(crate) fn lossy_links(scenario: &Value) -> &'static str {
    match scenario["network"]["loss_on"].as_str() {
        Some("nodes") => "only between nodes",
        Some("clients") => "only between clients and nodes",
        _ => "on all links",
    }
}
