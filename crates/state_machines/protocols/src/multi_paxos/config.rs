//! The settings of Multi-Paxos, and the configuration that all nodes of a run share.

use serde::{Deserialize, Serialize};

use super::bugs::Bug;
use crate::settings::{check_nodes, check_sizes, check_times};
use seedstorm_base::time::Span;
use seedstorm_model::process::{NodeId, Voters};
use seedstorm_model::protocol::{InjectedBug, ParamError, Setup};

/// Settings of Multi-Paxos.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct MultiPaxosParams {
    /// How long a node waits for a leader or for promises before it starts a ballot. Each wait is chosen at random from
    /// this range.
    pub election_timeout: [Span; 2],
    /// The interval between a leader's heartbeats.
    pub heartbeat: Span,
    /// Maximum number of slots that one `accept` message proposes.
    pub max_slots_per_accept: u32,
    /// Maximum number of `accept` messages in flight to one follower. At the limit, further commands are batched into
    /// the next message.
    pub max_inflight_accepts: u32,
    /// Maximum number of decided commands per message to a replica that missed them.
    pub catch_up_batch: u32,
}

impl Default for MultiPaxosParams {
    fn default() -> Self {
        Self {
            election_timeout: [Span::ms(150), Span::ms(300)],
            heartbeat: Span::ms(50),
            max_slots_per_accept: 64,
            max_inflight_accepts: 2,
            catch_up_batch: 256,
        }
    }
}

/// The configuration that all nodes of a run share.
#[derive(Clone, Debug)]
pub struct MultiPaxosConfig {
    /// The settings.
    pub params: MultiPaxosParams,
    /// All nodes, each of which is an acceptor.
    pub acceptors: Voters,
    pub(super) injected_bug: InjectedBug<Bug>,
}

impl MultiPaxosConfig {
    /// Creates the configuration from the settings.
    ///
    /// # Errors
    /// Returns the first invalid setting, with the reason.
    pub fn new(setup: &Setup<'_, MultiPaxosParams>) -> Result<Self, ParamError> {
        let params = setup.params;
        check_nodes(setup, "multi_paxos", "acceptances")?;
        check_times(params.election_timeout, params.heartbeat, "preempt")?;
        check_sizes(&[
            ("max_slots_per_accept", params.max_slots_per_accept),
            ("max_inflight_accepts", params.max_inflight_accepts),
            ("catch_up_batch", params.catch_up_batch),
        ])?;
        let acceptors = setup.layout.groups()[0].members.clone().map(NodeId).collect();
        Ok(Self { params: params.clone(), acceptors, injected_bug: InjectedBug::named(setup.bug) })
    }

    /// The shortest election timeout.
    #[must_use]
    pub fn min_timeout(&self) -> Span {
        self.params.election_timeout[0]
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::multi_paxos::MultiPaxos;
    use crate::tests::refusal;
    use seedstorm_model::process::ClusterLayout;

    #[test]
    fn invalid_settings_are_rejected_with_a_reason() {
        let of = |change| refusal::<MultiPaxos>(&ClusterLayout::single("replica", 3), change);
        assert!(of(|p| p.heartbeat = Span::ms(150)).starts_with("heartbeat: 150ms is not below"));
        assert!(of(|p| p.heartbeat = Span::ZERO).starts_with("heartbeat: "));
        assert!(of(|p| p.election_timeout = [Span::ms(300), Span::ms(150)]).starts_with("election_timeout: the range"));
        assert!(of(|p| p.max_slots_per_accept = 0).starts_with("max_slots_per_accept: "));
        assert!(of(|p| p.max_inflight_accepts = 0).starts_with("max_inflight_accepts: "));
        assert!(of(|p| p.catch_up_batch = 0).starts_with("catch_up_batch: "));
        assert!(refusal::<MultiPaxos>(&ClusterLayout::single("replica", 129), |_| {}).contains("of at most 128 nodes"));
    }
}
