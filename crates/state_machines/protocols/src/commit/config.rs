//! Settings of commitment protocols.

use serde::{Deserialize, Serialize};

use super::{Account, Bug, CommitNode, CoordinatorState, Log};
use seedstorm_base::ids::{ClientId, NodeSet};
use seedstorm_base::time::Span;
use seedstorm_model::process::{ClusterLayout, NodeId, NodeStatus, Voters};
use seedstorm_model::property::ClusterView;
use seedstorm_model::protocol::convergence_bound::{REQUIRED_OPS, on_slowest_clock};
use seedstorm_model::protocol::{HealedTiming, InjectedBug, ParamError};

/// Settings that commitment protocols share, under `params` in a scenario.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct CommitParams {
    /// How long a node waits for a reply before it assumes a failure. This must be more than twice the time that it
    /// takes to deliver a message, handle it and sync the resulting writes, including the node's backlog.
    pub timeout: Span,
    /// The interval at which nodes resend queries and notifications.
    pub retry: Span,
    /// Initial balance of every account.
    pub opening: u32,
}

impl Default for CommitParams {
    fn default() -> Self {
        Self { timeout: Span::ms(50), retry: Span::ms(50), opening: 100 }
    }
}

/// Configuration that all nodes of a run share.
#[derive(Clone, Debug)]
pub struct CommitConfig {
    /// The settings.
    pub params: CommitParams,
    /// Whether uncertain participants ask each other.
    pub cooperative: bool,
    /// The coordinators.
    pub coordinators: Vec<NodeId>,
    /// The participants, which store the accounts.
    pub participants: Vec<NodeId>,
    pub(crate) injected_bug: InjectedBug<Bug>,
}

impl CommitConfig {
    /// Checks the settings.
    pub(crate) fn new(
        params: &CommitParams,
        cooperative: bool,
        layout: &ClusterLayout,
        injected_bug: InjectedBug<Bug>,
    ) -> Result<Self, ParamError> {
        let members = |name: &str| -> Vec<NodeId> {
            layout.named(name).into_iter().flat_map(|group| group.members.clone().map(NodeId)).collect()
        };
        let (coordinators, participants) = (members("coordinator"), members("participant"));
        if layout.len() > Voters::MAX {
            let message = format!("at most {} nodes can take part, not {}", Voters::MAX, layout.len());
            return Err(ParamError::new("", message));
        }
        if coordinators.is_empty() || participants.len() < 2 {
            let message = "at least one coordinator and two participants are needed, such as \
                {\"coordinator\": 1, \"participant\": 3}";
            return Err(ParamError::new("", message));
        }
        for (field, span) in [("timeout", params.timeout), ("retry", params.retry)] {
            if span < Span::us(1) {
                return Err(ParamError::new(field, "must be at least 1us"));
            }
        }
        if params.opening < OPENING_MIN {
            let message = format!("must be at least {OPENING_MIN}, so that there is money to transfer");
            return Err(ParamError::new("opening", message));
        }
        Ok(Self { params: params.clone(), cooperative, coordinators, participants, injected_bug })
    }

    /// The participant that stores this account.
    #[must_use]
    pub fn participant_of(&self, account: Account) -> NodeId {
        self.participants[account.0 as usize % self.participants.len()]
    }

    /// The coordinator for the requests of this client.
    #[must_use]
    pub fn coordinator(&self, client: ClientId) -> NodeId {
        self.coordinators[client.index() % self.coordinators.len()]
    }

    /// The longest time for which a participant that stays up can be uncertain if the protocol does not block. In the
    /// worst case, the coordinator and then each of the other participants crashes while it leads. Each of them adds
    /// eight timeouts: three of silence, one to collect answers, one to tell the others, and the rest for nodes that
    /// give way to a node with a lower number, which then crashes.
    #[must_use]
    pub fn max_uncertainty(&self) -> Span {
        self.params.timeout.times(8).times(self.participants.len() as u64 + 1)
    }

    pub(crate) fn has_bug(&self, bug: Bug) -> bool {
        self.injected_bug.is(bug)
    }
}

/// The smallest initial balance. Clients transfer less than this after the heal.
const OPENING_MIN: u32 = 10;

/// The whole cluster, because a commitment is complete only when all nodes know the outcome.
pub(crate) fn all_nodes<P: CommitNode>(nodes: ClusterView<'_, P>, candidates: &NodeSet) -> Option<NodeSet> {
    (candidates.len() == nodes.count() as usize).then(|| candidates.clone())
}

/// The longest time until all transactions are decided and clients are answered. Transactions from before the heal are
/// aborted or decided within `waits` timeouts and asked about within two retries. A client's transaction then takes six
/// steps. In each step, a node may have to process its backlog and the requests of all clients.
pub(crate) fn bound(config: &CommitConfig, waits: u64, healed: &HealedTiming) -> Span {
    let CommitParams { timeout, retry, .. } = config.params;
    let turn = healed.sync + healed.service;
    let step = healed.delay + turn.times(u64::from(healed.clients) + 2);
    let backlog = turn.times(healed.requests.saturating_mul(2));
    let terminated = timeout.times(waits) + retry.times(2) + step.times(6) + backlog;
    let clients = (healed.timeout + healed.backoff + step.times(6)).times(REQUIRED_OPS.saturating_mul(2));
    on_slowest_clock(terminated + clients, healed.drift_ppm)
}

/// What charts and faults see of a node. Its progress is the number of transactions that it has decided. Of those
/// before its last boot, a coordinator remembers the commits, and a participant those on which it voted yes.
pub(crate) fn node_status(coordinates: bool, log: &Log, coordinator: &CoordinatorState) -> NodeStatus {
    let known = log.outcomes.len() as u64;
    let role = if coordinates { "coordinator" } else { "participant" };
    NodeStatus { role, epoch: log.life.into(), progress: coordinator.decided.max(known) }
}
