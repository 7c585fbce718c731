//! Settings of a layer: how its servers work, and how they call those of the next one.

use serde::{Deserialize, Deserializer, Serialize};

use seedstorm_base::distribution::Distribution;
use seedstorm_base::rng::Ratio;
use seedstorm_base::time::Span;
use seedstorm_model::protocol::ParamError;

/// Which request a free worker takes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Order {
    /// The one that has waited longest.
    FirstIn,
    /// The newest one. If too many wait, the oldest is rejected.
    LastIn,
}

/// How a caller chooses a server.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Balance {
    /// At random.
    Random,
    /// One after another.
    RoundRobin,
    /// The one with the fewest requests of this caller.
    LeastLoaded,
    /// The one with fewer requests of two that are drawn at random.
    TwoChoices,
}

/// When a caller stops using a server that fails. If it may eject all, this is a circuit breaker: its calls then fail
/// at once.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct EjectionParams {
    /// After this many failures in a row.
    pub after: u32,
    /// After this time, a single request shows whether the server works again.
    pub lasts: Span,
    /// The largest part of the servers that a caller may eject.
    pub most: Ratio,
}

impl Default for EjectionParams {
    fn default() -> Self {
        Self { after: 5, lasts: Span::secs(1), most: Ratio::new(1, 2).unwrap_or(Ratio::ALWAYS) }
    }
}

/// Settings of a layer.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct LayerParams {
    /// How long a worker needs for a request. With 0, requests need no worker.
    pub work: Distribution,
    /// Number of requests that a server works on side by side.
    pub workers: u32,
    /// Number of requests that can wait for a worker. Further ones are rejected.
    pub queue: u32,
    /// Which of them is next.
    pub order: Order,
    /// Requests that would probably wait longer than this are rejected.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_wait: Option<Span>,
    /// The part of the requests that fail.
    #[serde(skip_serializing_if = "ratio_is_never")]
    pub fails: Ratio,
    /// How long it waits for the answer to an attempt.
    pub timeout: Span,
    /// Maximum number of attempts.
    pub attempts: u32,
    /// Before the n-th retry, it waits for a random time up to this times 2ⁿ⁻¹ ("full jitter").
    pub backoff: Span,
    /// The maximum of that time.
    pub backoff_max: Span,
    /// Whether that wait is random. Otherwise it is the whole time, and calls that failed together return together.
    #[serde(skip_serializing_if = "seedstorm_model::workload::is_true")]
    pub jitter: bool,
    /// The number of retries and hedged requests for each request, on average. Unless it is 0, the first ten are free.
    /// `null`: no limit.
    #[serde(deserialize_with = "budget")]
    #[cfg_attr(feature = "schema", schemars(with = "Option<Ratio>"))]
    pub budget: Option<Ratio>,
    /// After this time without an answer, it asks a second server, if there is one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub hedge: Option<Span>,
    /// How it chooses a server.
    pub balance: Balance,
    /// When it stops using a server. By default, it does not.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ejection: Option<EjectionParams>,
}

impl Default for LayerParams {
    fn default() -> Self {
        Self {
            work: Distribution::Constant(Span::ms(1)),
            workers: 4,
            queue: 100,
            order: Order::FirstIn,
            max_wait: None,
            fails: Ratio::NEVER,
            timeout: Span::ms(300),
            attempts: 3,
            backoff: Span::ms(20),
            backoff_max: Span::secs(1),
            jitter: true,
            budget: Ratio::new(1, 10),
            hedge: None,
            balance: Balance::TwoChoices,
            ejection: None,
        }
    }
}

fn ratio_is_never(ratio: &Ratio) -> bool {
    ratio.is_never()
}

fn budget<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Ratio>, D::Error> {
    let value = serde_json::Value::deserialize(deserializer)?;
    let text = value.to_string();
    if text.trim_matches('"').trim_start().starts_with('-') {
        let message =
            "a retry budget cannot be below zero; \"10%\" allows one retry for every ten requests, \"0%\" none";
        return Err(serde::de::Error::custom(message));
    }
    serde_json::from_value(value).map_err(serde::de::Error::custom)
}

/// Maximum number of workers of a server.
const WORKERS_MAX: u32 = 10_000;

impl LayerParams {
    /// Checks the settings of a layer that calls this many servers.
    pub(super) fn check(&self, called: u32) -> Result<(), ParamError> {
        if self.workers > WORKERS_MAX {
            return Err(ParamError::new("workers", format!("must be at most {WORKERS_MAX}")));
        }
        if self.workers == 0 || self.attempts == 0 {
            let field = if self.workers == 0 { "workers" } else { "attempts" };
            return Err(ParamError::new(field, "must be at least 1"));
        }
        if self.timeout == Span::ZERO {
            return Err(ParamError::new("timeout", "must be longer than 0"));
        }
        if self.hedge.is_some_and(|hedge| hedge >= self.timeout) {
            let message = format!("must be less than the timeout, {}, or there is no second request", self.timeout);
            return Err(ParamError::new("hedge", message));
        }
        if self.hedge.is_some() && self.attempts == 1 {
            return Err(ParamError::new("hedge", "a hedged request is a second attempt, but there is only one"));
        }
        let Some(ejection) = self.ejection else { return Ok(()) };
        if ejection.after == 0 {
            return Err(ParamError::new("ejection.after", "must be at least 1"));
        }
        if called > 0 && ejection.most.part_of(called) == 0 {
            let message = format!("{} of {called} servers is less than one", ejection.most);
            return Err(ParamError::new("ejection.most", message));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_budget_can_be_missing_but_not_negative() {
        let budget = |text: &str| serde_json::from_str::<LayerParams>(text).map(|layer| layer.budget);
        assert_eq!(budget("{}").unwrap(), Ratio::new(1, 10));
        assert_eq!(budget(r#"{ "budget": null }"#).unwrap(), None);
        assert_eq!(budget(r#"{ "budget": "0%" }"#).unwrap(), Some(Ratio::NEVER));
        for wrong in [r#"{ "budget": "-1%" }"#, r#"{ "budget": -1 }"#] {
            assert!(budget(wrong).unwrap_err().to_string().contains("cannot be below zero"));
        }
    }
}
