//! The health check of a service, and Docker's rules for merging and scheduling it.

use seedstorm_base::time::Span;
use serde::{Deserialize, Serialize};

#[cfg(feature = "schema")]
use super::parts::Parts;
use super::parts::joined;

/// A command that exits with code 0 when its service is ready. seedstorm runs it until it passes, both at the start and
/// after the faults have stopped.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct Healthcheck {
    /// The command line of the health check, which runs on the service's machine.
    #[serde(deserialize_with = "joined")]
    #[cfg_attr(feature = "schema", schemars(with = "Parts"))]
    pub command: String,
    /// The maximum time between two attempts of the health check.
    pub interval: Span,
    /// How long one attempt of the health check may take.
    pub timeout: Span,
    /// How long the service may take in total to pass the health check.
    pub within: Span,
    /// Selects Docker's schedule: until the check first passes, it waits this long before each attempt during
    /// `start_period`, and `interval` after that. Without it, attempts begin after 250ms and become less frequent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub start_interval: Option<Span>,
    /// The time after the start in which `start_interval` applies, and failed attempts do not count.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub start_period: Option<Span>,
    /// How many attempts may fail, even if they take longer than `within`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub retries: Option<u64>,
    /// Whether the check is dropped if it does not pass in the trial run.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub optional: bool,
}

impl Default for Healthcheck {
    fn default() -> Self {
        Self {
            command: String::new(),
            interval: Span::secs(1),
            timeout: Span::secs(30),
            within: Span::secs(60),
            start_interval: None,
            start_period: None,
            retries: None,
            optional: false,
        }
    }
}

impl Healthcheck {
    /// How long Docker waits for the next attempt in a container that has run for this long, and was never healthy.
    pub(crate) fn docker_delay(&self, since_start: Span) -> Option<Span> {
        let start_interval = self.start_interval?;
        Some(if Some(since_start) < self.start_period { start_interval } else { self.interval })
    }
}

/// A health check as a Compose file or an image states it. An empty command and zeros stand for missing fields.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct DockerHealthcheck {
    /// The program and its arguments.
    pub command: Vec<String>,
    /// The time before each attempt.
    pub interval: Span,
    /// How long one attempt may take.
    pub timeout: Span,
    /// How many attempts in a row must fail to make the service unhealthy.
    pub retries: u64,
    /// The time after the start during which failures do not count.
    pub start_period: Span,
    /// The time before each attempt in that period.
    pub start_interval: Span,
}

impl DockerHealthcheck {
    const DEFAULTS: Self = Self {
        command: Vec::new(),
        interval: Span::secs(30),
        timeout: Span::secs(30),
        retries: 3,
        start_period: Span::ZERO,
        start_interval: Span::secs(5),
    };

    /// Takes each missing field from `base`.
    #[must_use]
    pub fn over(self, base: Self) -> Self {
        let or = |own: Span, base: Span| if own == Span::ZERO { base } else { own };
        Self {
            command: if self.command.is_empty() { base.command } else { self.command },
            interval: or(self.interval, base.interval),
            timeout: or(self.timeout, base.timeout),
            retries: if self.retries == 0 { base.retries } else { self.retries },
            start_period: or(self.start_period, base.start_period),
            start_interval: or(self.start_interval, base.start_interval),
        }
    }

    /// The check with Docker's defaults, if it has a command. The service gets the time after which Docker would call
    /// it unhealthy, but at least a minute.
    #[must_use]
    pub fn completed(self) -> Option<Healthcheck> {
        let Self { command, interval, timeout, retries, start_period, start_interval } = self.over(Self::DEFAULTS);
        let attempts = interval.0.saturating_mul(retries.saturating_add(1));
        (!command.is_empty()).then(|| Healthcheck {
            command: shlex::try_join(command.iter().map(String::as_str)).unwrap_or_default(),
            interval,
            timeout,
            within: Span(start_period.0.saturating_add(attempts)).clamp(Healthcheck::default().within, Span::MAX),
            start_interval: Some(start_interval),
            start_period: Some(start_period),
            retries: Some(retries),
            optional: false,
        })
    }
}
