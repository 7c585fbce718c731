//! The settings of Raft, and the configuration that all nodes of a run share.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::bugs::Bug;
use super::lease;
use super::membership::Membership;
use crate::priority::Ranks;
use crate::settings::{check_nodes, check_sizes, check_times, election_timeout, ruled_out, too_short};
use crate::sync_policy::SyncPolicy;
use seedstorm_base::ids::NodeSet;
use seedstorm_base::time::Span;
use seedstorm_model::protocol::{InjectedBug, ParamError, Setup, Timeout};

/// How a leader confirms, before it serves a read, that no other leader has replaced it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum ReadBy {
    /// A majority must reply to a message that the leader sent after the read arrived (thesis, section 6.4).
    #[default]
    ReadIndex,
    /// The leader needs no message, because a majority replied recently and promised not to vote for another node yet.
    /// This is correct as long as clocks drift by at most `max_drift_ppm` (thesis, section 6.4.1).
    Lease,
}

/// What prevents a new leader from committing writes while the old leader's lease lasts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum LeaseGuard {
    /// Nodes that reply to a leader promise not to vote for another node until the shortest election timeout has
    /// passed. A lease is slightly shorter than that timeout (thesis, section 6.4.1). All nodes must have the same
    /// election timeout and use lease reads, even during an upgrade.
    #[default]
    Promised,
    /// A new leader commits nothing until the old lease has expired, as in YugabyteDB. Nodes may have different
    /// settings.
    WaitedOut,
}

/// Settings of Raft.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct RaftParams {
    /// How long a follower waits for a leader before it starts an election. Each wait is chosen at random from this
    /// range.
    pub election_timeout: [Span; 2],
    /// The interval between a leader's heartbeats.
    pub heartbeat: Span,
    /// Enables pre-vote: a node checks that it could win an election before it increments its term. Nodes that are in
    /// contact with a leader do not reply (Ongaro's thesis, section 9.6).
    pub pre_vote: bool,
    /// Whether a leader steps down when it loses contact with a majority (Ongaro's thesis, section 6.2), and nodes that
    /// are in contact with a leader ignore vote requests (section 4.2.3).
    pub check_quorum: bool,
    /// Whether a new leader immediately appends an empty entry. Otherwise, entries from earlier terms are committed
    /// only with the next write or read.
    pub no_op: bool,
    /// How a leader verifies that it is still the leader before it serves a read: `"read_index"` or `"lease"`.
    pub reads: ReadBy,
    /// How lease reads are kept safe: with `"promised"`, followers do not vote during a lease; with `"waited_out"`, a
    /// new leader commits nothing until the old lease has expired.
    #[serde(skip_serializing_if = "LeaseGuard::is_promised")]
    pub lease: LeaseGuard,
    /// The duration of a lease when `lease` is `"waited_out"`. Default: 2s.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lease_lasts: Option<Span>,
    /// The largest clock drift that leases tolerate, in parts per million.
    pub max_drift_ppm: u64,
    /// Maximum number of log entries in one `append` message.
    pub max_entries_per_append: u32,
    /// Maximum number of messages with entries in flight to one follower. The actual limit starts at four in each term
    /// and adapts to the link.
    pub max_inflight_appends: u32,
    /// Number of initial voters, counted from n0. The other nodes wait until they are added. Default: all nodes vote.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub voters: Option<u32>,
    /// Number of log entries between two snapshots. After a snapshot, a node compacts its log. `null` disables
    /// snapshots.
    pub snapshot_every: Option<u32>,
    /// Number of entries before a snapshot that a node keeps in its log, for followers that are only slightly behind.
    pub snapshot_keep: u32,
    /// When a node syncs its log: `"each_write"`, `{"every": "1s"}` or `"never"`. Terms, votes and membership changes
    /// are always synced.
    #[serde(skip_serializing_if = "SyncPolicy::is_each_write")]
    pub sync: SyncPolicy,
    /// Election priorities by node number, such as `{"2": 0}`. Other nodes have priority 1. A node with a higher
    /// priority starts elections sooner, and the leader transfers leadership to it once it has caught up.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub priority: BTreeMap<String, u32>,
    /// Nodes that vote and store the log, but serve no clients. Such a node becomes leader only if no other node is
    /// elected, and then transfers its leadership.
    #[serde(skip_serializing_if = "NodeSet::is_empty")]
    pub voting_only: NodeSet,
}

impl LeaseGuard {
    fn is_promised(&self) -> bool {
        *self == Self::Promised
    }
}

impl Default for RaftParams {
    fn default() -> Self {
        Self {
            election_timeout: [Span::ms(150), Span::ms(300)],
            heartbeat: Span::ms(50),
            pre_vote: true,
            check_quorum: true,
            no_op: true,
            reads: ReadBy::ReadIndex,
            lease: LeaseGuard::Promised,
            lease_lasts: None,
            max_drift_ppm: 10_000,
            max_entries_per_append: 64,
            max_inflight_appends: 64,
            voters: None,
            snapshot_every: Some(10_000),
            snapshot_keep: 5_000,
            sync: SyncPolicy::EachWrite,
            priority: BTreeMap::new(),
            voting_only: NodeSet::new(),
        }
    }
}

/// The configuration that all nodes of a run share.
#[derive(Clone, Debug)]
pub struct RaftConfig {
    /// The settings.
    pub params: RaftParams,
    /// The initial membership.
    pub initial: Membership,
    /// Number of nodes that can be members.
    pub nodes: u32,
    /// The duration of a lease on the leader's clock, if reads are served by lease.
    pub(super) lease: Option<Span>,
    /// How long later leaders must wait for the end of a lease, if they do.
    pub(super) waited_out: Option<Span>,
    pub(super) ranks: Ranks,
    /// Whether followers go back when committed entries were lost.
    pub(super) expects_losses: bool,
    pub(super) injected_bug: InjectedBug<Bug>,
    /// The name of the injected bug, if it is none of our Raft: adapters and state machines have their own.
    pub bug: Option<&'static str>,
}

impl RaftConfig {
    /// Creates the configuration from the settings.
    ///
    /// # Errors
    /// Returns the first invalid setting, with the reason.
    pub fn new(setup: &Setup<'_, RaftParams>) -> Result<Self, ParamError> {
        let params = setup.params;
        check_nodes(setup, "raft", "votes")?;
        check_voters(setup)?;
        check_times(params.election_timeout, params.heartbeat, "depose")?;
        check_sizes(&[
            ("max_entries_per_append", params.max_entries_per_append),
            ("max_inflight_appends", params.max_inflight_appends),
        ])?;
        check_snapshots(params)?;
        check_reads(params)?;
        params.sync.check()?;
        let nodes = setup.layout.groups()[0].spares.end;
        let ranks = Ranks::new(&params.priority, ("voting_only", &params.voting_only), 0..nodes)?;
        let members = setup.layout.groups()[0].members.clone();
        let voters = members.take(setup.params.voters.map_or(usize::MAX, |count| count as usize));
        let injected_bug = InjectedBug::named(setup.bug);
        let drift = if injected_bug.is(Bug::NoDriftMargin) { 0 } else { params.max_drift_ppm };
        let by_lease = params.reads == ReadBy::Lease;
        let waited_out =
            (by_lease && params.lease == LeaseGuard::WaitedOut).then_some(params.lease_lasts.unwrap_or(Span::secs(2)));
        let guarded = waited_out.map_or(params.election_timeout[0], |lasts| lasts - Span(1));
        let lease = lease::lease_duration(guarded, drift);
        Ok(Self {
            params: setup.params.clone(),
            initial: Membership::of(voters.map(seedstorm_base::ids::NodeId).collect()),
            nodes,
            ranks,
            expects_losses: !params.sync.is_each_write(),
            lease: by_lease.then_some(lease),
            waited_out,
            injected_bug,
            bug: setup.bug.filter(|_| matches!(injected_bug.0, None | Some(Bug::BlindCas))),
        })
    }

    /// See [`Protocol::doubts`](seedstorm_model::protocol::Protocol::doubts).
    pub(crate) fn doubts(&self, hop: Span) -> Vec<ParamError> {
        let is_idle = self.params.lease == LeaseGuard::WaitedOut && self.params.reads != ReadBy::Lease;
        let idle = is_idle.then(|| ParamError::new("lease", "has no effect unless \"reads\" is \"lease\""));
        too_short("election_timeout", self.max_timeout(), hop)
            .filter(|_| self.nodes > 1)
            .into_iter()
            .chain(idle)
            .collect()
    }

    /// The election timeout. It and the interval of heartbeats have these paths under `params`. A single node waits for
    /// no other.
    pub(crate) fn timeout(&self, fields: [&'static str; 2]) -> Option<Timeout> {
        (self.nodes > 1).then(|| election_timeout(fields, self.params.election_timeout, self.params.heartbeat))
    }

    /// See [`Protocol::ruled_out`](seedstorm_model::protocol::Protocol::ruled_out).
    pub(crate) fn ruled_out(&self) -> Vec<(&'static str, &'static str)> {
        let snapshots = ["snapshot_taken", "compacted", "snapshot_sent", "snapshot_installed"];
        ruled_out(&[
            (!self.params.pre_vote, &["pre_campaigned", "pre_candidate"], "pre_vote is off"),
            (!self.params.check_quorum, &["quorum_lost"], "check_quorum is off"),
            (self.params.snapshot_every.is_none(), &snapshots, "snapshot_every is null"),
            (self.lease.is_none(), &["lease_read"], "reads are not served by lease"),
        ])
    }

    /// The shortest election timeout.
    #[must_use]
    pub fn min_timeout(&self) -> Span {
        self.params.election_timeout[0]
    }

    /// The longest election timeout.
    #[must_use]
    pub fn max_timeout(&self) -> Span {
        self.params.election_timeout[1]
    }
}

fn check_voters(setup: &Setup<'_, RaftParams>) -> Result<(), ParamError> {
    let members = setup.layout.groups().first().map_or(0, |group| group.members.len());
    match setup.params.voters {
        Some(0) => Err(ParamError::new("voters", "must be at least 1")),
        Some(voters) if voters as usize > members => {
            Err(ParamError::new("voters", format!("must be at most {members}, the number of initial nodes")))
        }
        voters if NodeSet::range(0..voters.unwrap_or(members as u32)).without(&setup.params.voting_only).is_empty() => {
            Err(ParamError::new("voting_only", "names all voters, so none could serve clients; leave one out"))
        }
        _ => Ok(()),
    }
}

fn check_snapshots(params: &RaftParams) -> Result<(), ParamError> {
    match params.snapshot_every {
        Some(0) => Err(ParamError::new("snapshot_every", "must be at least 1, or null for no snapshots")),
        _ => Ok(()),
    }
}

fn check_reads(params: &RaftParams) -> Result<(), ParamError> {
    let max = params.max_drift_ppm;
    if max >= 1_000_000 {
        let message = format!("must be below 1000000, not {max}: such a clock may stop");
        return Err(ParamError::new("max_drift_ppm", message));
    }
    let promised = params.lease == LeaseGuard::Promised;
    if let Some(lasts) = params.lease_lasts {
        let message = match () {
            () if promised => {
                "only a lease that is \"waited_out\" has a length of its own; omit this, or set \"lease\""
            }
            () if lasts < Span::us(1) => "must be at least 1us",
            () => return Ok(()),
        };
        return Err(ParamError::new("lease_lasts", message));
    }
    if promised && params.reads == ReadBy::Lease && !params.check_quorum {
        let message = "leases require check_quorum, so that nodes that hear from a leader vote for no other node; \
                       enable it, or use \"read_index\"";
        return Err(ParamError::new("reads", message));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::raft::Raft;
    use crate::tests::refusal;
    use seedstorm_model::process::ClusterLayout;

    #[test]
    fn invalid_settings_are_rejected_with_a_reason() {
        let of = |change| refusal::<Raft>(&ClusterLayout::single("replica", 3), change);
        assert!(of(|p| p.heartbeat = Span::ms(150)).starts_with("heartbeat: 150ms is not below"));
        assert!(of(|p| p.heartbeat = Span::ZERO).starts_with("heartbeat: "));
        assert!(of(|p| p.voters = Some(4)).starts_with("voters: must be at most 3,"));
        assert!(of(|p| p.voters = Some(0)).starts_with("voters: "));
        assert!(of(|p| p.snapshot_every = Some(0)).starts_with("snapshot_every: "));
        assert!(of(|p| p.election_timeout = [Span::ms(300), Span::ms(150)]).starts_with("election_timeout: the range"));
        assert!(of(|p| p.max_inflight_appends = 0).starts_with("max_inflight_appends: "));
        assert!(of(|p| p.max_drift_ppm = 1_000_000).starts_with("max_drift_ppm: must be below 1000000, "));
        let by_lease = of(|p| (p.reads, p.check_quorum) = (ReadBy::Lease, false));
        assert!(by_lease.starts_with("reads: leases require check_quorum"));
        let long = of(|p| p.lease_lasts = Some(Span::secs(1)));
        assert!(long.starts_with("lease_lasts: only a lease that is \"waited_out\""));
        assert!(refusal::<Raft>(&ClusterLayout::single("replica", 129), |_| {}).contains("at most 128 nodes"));
    }

    #[test]
    fn settings_are_parsed_from_scenario_json() {
        let text = r#"{"election_timeout":["100ms","200ms"],"heartbeat":"20ms","pre_vote":false}"#;
        let params: RaftParams = serde_json::from_str(text).unwrap();
        assert_eq!(params.election_timeout, [Span::ms(100), Span::ms(200)]);
        assert!(!params.pre_vote && params.check_quorum);
        assert_eq!(params.reads, ReadBy::ReadIndex);
        let by_lease: RaftParams = serde_json::from_str(r#"{"reads":"lease"}"#).unwrap();
        assert_eq!(by_lease.reads, ReadBy::Lease);
        assert!(serde_json::from_str::<RaftParams>(r#"{"prevote":true}"#).is_err());
    }
}
