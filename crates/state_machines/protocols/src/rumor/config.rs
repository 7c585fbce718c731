//! Settings.

use serde::{Deserialize, Serialize};

use super::bugs::Bug;
use seedstorm_base::time::Span;
use seedstorm_model::protocol::{InjectedBug, ParamError, Setup};

/// Which node starts an exchange of gossip.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Exchange {
    /// A node that has the update sends it.
    Push,
    /// Every node requests updates in every round.
    Pull,
}

/// When a node stops spreading the rumor.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Interest {
    /// A node stops after `k` consecutive rounds in which it sent the update unnecessarily.
    Counter,
    /// A node stops with probability 1/`k` after each round in which it sent the update unnecessarily.
    Coin,
}

/// Settings of rumor mongering.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct RumorParams {
    /// Whether nodes that have the update `"push"` it, or all nodes `"pull"` updates in every round.
    pub exchange: Exchange,
    /// Whether receivers report if they already had the update. Otherwise, every round counts as unnecessary ("blind").
    pub feedback: bool,
    /// When a node stops spreading the rumor: after `k` consecutive unnecessary rounds (`"counter"`), or with
    /// probability 1/`k` after each such round (`"coin"`).
    pub interest: Interest,
    /// How long a node keeps spreading the rumor, in unnecessary rounds. `interest` determines how they are counted.
    pub k: u32,
    /// The length of a gossip round.
    pub round: Span,
    /// The interval at which a node compares its state with a random other node. `null` disables anti-entropy.
    pub anti_entropy: Option<Span>,
}

impl Default for RumorParams {
    fn default() -> Self {
        Self {
            exchange: Exchange::Push,
            feedback: true,
            interest: Interest::Counter,
            k: 2,
            round: Span::ms(100),
            anti_entropy: Some(Span::secs(5)),
        }
    }
}

/// The configuration that all nodes of a run share.
#[derive(Clone, Debug)]
pub struct RumorConfig {
    /// The settings.
    pub params: RumorParams,
    pub(super) nodes: u32,
    pub(super) injected_bug: InjectedBug<Bug>,
}

impl RumorConfig {
    pub(super) fn new(setup: &Setup<'_, RumorParams>) -> Result<Self, ParamError> {
        let (params, nodes) = (*setup.params, setup.layout.len());
        if nodes < 2 {
            return Err(ParamError::new("", format!("gossip needs at least 2 nodes, not {nodes}")));
        }
        crate::settings::check_sizes(&[("k", params.k)])?;
        for (field, time) in [("round", Some(params.round)), ("anti_entropy", params.anti_entropy)] {
            if time == Some(Span::ZERO) {
                return Err(ParamError::new(field, "must be longer than 0"));
            }
        }
        Ok(Self { params, nodes, injected_bug: InjectedBug::named(setup.bug) })
    }
}
