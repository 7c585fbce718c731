//! Settings.

use serde::{Deserialize, Serialize};

use super::bugs::Bug;
use seedstorm_base::time::Span;
use seedstorm_model::protocol::{InjectedBug, ParamError, Setup};

/// Who begins an exchange.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Exchange {
    /// The node that has news.
    Push,
    /// Every node asks for news in every round.
    Pull,
}

/// How a node loses interest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Interest {
    /// After `k` rounds in a row in which it told the news in vain.
    Counter,
    /// With a probability of 1/`k` after each such round.
    Coin,
}

/// Settings.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct RumorParams {
    /// Who begins an exchange.
    pub exchange: Exchange,
    /// Whether receivers say if they knew the news. Otherwise every round counts as in vain ("blind").
    pub feedback: bool,
    /// How a node loses interest.
    pub interest: Interest,
    /// How long it stays interested.
    pub k: u32,
    /// The length of a round.
    pub round: Span,
    /// Time between two comparisons of a node with a random other one; `null` for none.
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
