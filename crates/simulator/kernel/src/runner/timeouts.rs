//! Compares the timeouts of a protocol with the latency of its network.
//!
//! The liveness phase requires recovery only from a network that delivers each message within `settle_delay`. By
//! default, that is a delay which the network rarely exceeds. If the latency has a long tail, this can be longer than a
//! timeout, and a correct leader would be deposed again and again. So a run that then fails to recover gets the longest
//! delay that the timeouts tolerate. If even the typical message is too slow, no bound helps, and a failure names both
//! settings.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::{RunOptions, Runner};
use crate::scenario::{Expect, Scenario};
use crate::sim::{Failure, FailureKind};
use seedstorm_base::distribution::Distribution;
use seedstorm_base::time::Span;
use seedstorm_model::fault::FaultPlan;
use seedstorm_model::protocol::{Needed, Timeout};

/// Protocols recover although this many of a thousand messages are too slow for a timeout.
const TOLERATED: u64 = 10;

/// If more than this many of a thousand messages are too slow, the timeout is too short for the network itself.
const MOST: u64 = 500;

/// A timeout that is too short for the network.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TightTimeout {
    /// The path of the timeout.
    pub setting: String,
    /// The paths of the settings that it is too short for.
    pub against: Vec<String>,
    /// The longest delay of a message that it tolerates.
    pub allows: Span,
    /// How many of a thousand messages take longer.
    pub late_per_thousand: u64,
}

impl TightTimeout {
    /// Names the settings.
    #[must_use]
    pub fn summary(&self) -> String {
        format!("{} is too short for {}", self.setting, self.against.join(" and "))
    }

    fn of(timeout: &Timeout, scenario: &Scenario) -> Option<Self> {
        let sync = scenario.disk.sync.upper();
        let allows = timeout.longest_delay(sync, scenario.node.service.upper());
        let slow = scenario.latencies().into_iter().filter(|(_, latency)| latency.upper() > allows);
        let (late_per_thousand, latency) = slow.map(|(path, latency)| (late(&latency, allows), path)).max()?;
        let is_disk_slow = sync.times(timeout.syncs * 2) >= timeout.value;
        let mut against = vec![latency.to_owned()];
        against.extend(is_disk_slow.then(|| "disk.sync".to_owned()));
        let long_interval = timeout.idle.filter(|&(_, idle)| idle.times(2) > timeout.value);
        against.extend(long_interval.map(|(field, _)| format!("params.{field}")));
        Some(Self { setting: format!("params.{}", timeout.field), against, allows, late_per_thousand })
    }
}

impl fmt::Display for TightTimeout {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let late = match self.late_per_thousand {
            ..10 => "some".to_owned(),
            late => format!("{}% of the", late / 10),
        };
        write!(f, "{}: it allows {} for a message, and {late} messages take longer", self.summary(), self.allows)
    }
}

/// How many of a thousand samples exceed a limit. Multiples of the golden ratio spread the samples evenly.
fn late(latency: &Distribution, limit: Span) -> u64 {
    let samples = (1..=1_000_u64).map(|n| latency.sample(n.wrapping_mul(0x9e37_79b9_7f4a_7c15)));
    samples.filter(|&delay| delay > limit).count() as u64
}

/// Of the timeouts that the network can exceed and that matter, the one that allows the least.
fn tightest(scenario: &Scenario, timeouts: &[Timeout], matters: &dyn Fn(Needed) -> bool) -> Option<TightTimeout> {
    let all = timeouts.iter().filter(|timeout| matters(timeout.needed));
    all.filter_map(|timeout| TightTimeout::of(timeout, scenario)).min_by_key(|tight| tight.allows)
}

/// The timeout that keeps the nodes from recovering under the scenario's `settle_delay`, if one does.
fn against_recovery(scenario: &Scenario, timeouts: &[Timeout]) -> Option<TightTimeout> {
    let is_checked = |needed| match needed {
        Needed::ForChecks(names) => scenario.optional_properties().iter().any(|name| names.contains(name)),
        Needed::ForRecovery | Needed::ForAttempts | Needed::ForSafety => true,
    };
    let tight = tightest(scenario, timeouts, &is_checked)?;
    (tight.late_per_thousand > TOLERATED && scenario.settle_delay() > tight.allows).then_some(tight)
}

/// The `settle_delay` that these timeouts need, if the scenario states none and the default is too long for them. A
/// scenario that is meant to fail, such as a shrunk one, keeps its runs.
pub(super) fn settle_delay(scenario: &Scenario, timeouts: &[Timeout]) -> Option<Span> {
    let is_meant_to_fail =
        scenario.expect != Expect::Holds || scenario.failure.is_some() || scenario.broke_in.is_some();
    if scenario.settle_delay.is_some() || scenario.settle == Some(Span::ZERO) || is_meant_to_fail {
        return None;
    }
    let strict: Vec<Timeout> = timeouts.iter().copied().filter(|it| it.needed != Needed::ForAttempts).collect();
    against_recovery(scenario, &strict).filter(|tight| tight.late_per_thousand <= MOST).map(|tight| tight.allows)
}

/// The `settle_delay` that the timeouts of a scenario need, if its default is too long for them. It is for runs that
/// get further faults after they were drawn.
#[doc(hidden)]
#[must_use]
pub fn needed_settle_delay(runner: &dyn Runner, scenario: &Scenario) -> Option<Span> {
    settle_delay(scenario, &runner.typed(scenario).ok()?.timeouts())
}

/// Whether a run fails to recover. A run that recovers keeps the default `settle_delay`, so that stored frequencies and
/// baselines of its scenario stay valid.
pub(super) fn fails_to_recover(runner: &dyn Runner, scenario: &Scenario, plan: &FaultPlan) -> bool {
    let result = runner.run(scenario, plan.clone(), RunOptions::default());
    let failure = result.ok().and_then(|result| result.outcome.failure());
    failure.is_some_and(|failure| matches!(failure.kind, FailureKind::Liveness | FailureKind::Endless))
}

/// The timeout that is too short for the network of this scenario, if that can explain a failure.
#[must_use]
pub fn tight_timeout(runner: &dyn Runner, scenario: &Scenario, failure: &Failure) -> Option<TightTimeout> {
    if runner.capabilities().has_requests_and_logs {
        return None;
    }
    let timeouts = runner.typed(scenario).ok()?.timeouts();
    match failure.kind {
        FailureKind::Liveness | FailureKind::Endless => against_recovery(scenario, &timeouts),
        FailureKind::Safety => tightest(scenario, &timeouts, &|needed| match needed {
            Needed::ForChecks(names) => names.contains(&failure.property.as_str()),
            Needed::ForSafety => true,
            Needed::ForRecovery | Needed::ForAttempts => false,
        }),
        FailureKind::Panic => None,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::scenario::Document;
    use seedstorm_base::rng::Seed;

    /// It allows 49ms for a message.
    const TIMEOUT: Timeout = Timeout::round_trip("timeout", Span::ms(100));

    fn scenario(latency: Value, mut more: Value) -> Scenario {
        more["seedstorm"] = 1.into();
        more["protocol"] = "any".into();
        more["network"] = json!({ "latency": latency });
        Document::parse(&more.to_string()).unwrap().resolve(Seed(0)).unwrap()
    }

    fn exponential(mean: &str) -> Value {
        json!({ "exponential": { "mean": mean } })
    }

    #[test]
    fn only_a_tail_that_is_too_slow_shortens_the_delay() {
        let derived = |latency| settle_delay(&scenario(latency, json!({})), &[TIMEOUT]);
        assert_eq!(derived(exponential("25ms")), Some(Span::ms(49)));
        assert_eq!(derived(json!(["1ms", "40ms"])), None);
        assert_eq!(derived(exponential("8ms")), None, "two of a thousand messages are late");
        assert_eq!(derived(json!(["40ms", "80ms"])), None, "most messages are late");
        let of_attempts = Timeout { needed: Needed::ForAttempts, ..TIMEOUT };
        assert_eq!(settle_delay(&scenario(exponential("25ms"), json!({})), &[of_attempts]), None);
    }

    #[test]
    fn stated_bounds_and_scenarios_that_must_fail_stay() {
        for more in [
            json!({ "settle_delay": "200ms" }),
            json!({ "settle": "0s" }),
            json!({ "expect": { "violates": "stable_leader" } }),
            json!({ "broke_in": "80%" }),
        ] {
            assert_eq!(settle_delay(&scenario(exponential("25ms"), more), &[TIMEOUT]), None);
        }
    }

    #[test]
    fn a_timeout_of_an_optional_property_counts_only_if_that_is_checked() {
        let timeout = Timeout { needed: Needed::ForChecks(&["accuracy"]), ..TIMEOUT };
        let derived = |more| settle_delay(&scenario(exponential("25ms"), more), &[timeout]);
        assert_eq!([json!({}), json!({ "checks": ["accuracy"] })].map(derived), [None, Some(Span::ms(49))]);
    }

    #[test]
    fn a_timeout_that_most_messages_miss_is_named_with_what_is_slow() {
        let named = |latency, more| against_recovery(&scenario(latency, more), &[TIMEOUT]).map(|it| it.to_string());
        assert_eq!(
            named(json!(["39ms", "79ms"]), json!({})).unwrap(),
            "params.timeout is too short for network.latency: it allows 49ms for a message, and 74% of the messages \
             take longer"
        );
        let slow_disk = named(json!("5ms"), json!({ "disk": { "sync": "95ms" } })).unwrap();
        assert!(slow_disk.starts_with("params.timeout is too short for network.latency and disk.sync:"), "{slow_disk}");
        assert_eq!(named(json!(["39ms", "79ms"]), json!({ "settle_delay": "10ms" })), None);
        let rare_beats = Timeout { idle: Some(("heartbeat", Span::ms(95))), ..TIMEOUT };
        let tight = against_recovery(&scenario(json!("5ms"), json!({})), &[rare_beats]).unwrap();
        assert_eq!(tight.against, ["network.latency", "params.heartbeat"]);
    }
}
