//! Settings.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::bugs::Bug;
use crate::coordination::{CoordinationConfig, service_config};
use crate::priority::Ranks;
use crate::raft::{RaftParams, SyncPolicy};
use crate::settings::{first_that_holds, given_up};
use seedstorm_base::ids::NodeSet;
use seedstorm_base::time::Span;
use seedstorm_model::protocol::{GivenUp, InjectedBug, ParamError, Setup};

/// When the primary acknowledges a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Replication {
    /// The primary acknowledges a write as soon as it has stored the write itself.
    Asynchronous,
    /// The primary waits until any this many backups have the write, or until all do if fewer are left.
    SemiSynchronous(u32),
    /// The primary waits until every replica in the current view has the write. The view may contain only the primary.
    Synchronous,
}

/// How a lost replica is replaced.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Recovery {
    /// Every server keeps a replica, so a replacement is always ready.
    Standby,
    /// A spare server copies the data when a replacement is needed.
    Rebuild,
    /// One spare server replicates the data without counting as a replica, and joins when a replacement is needed.
    Hybrid,
}

/// Settings of primary-backup replication.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct PrimaryBackupParams {
    /// When the primary acknowledges a write: `"asynchronous"`, `{"semi_synchronous": N}` or `"synchronous"`.
    pub replication: Replication,
    /// How a lost replica is replaced: by a `"standby"` server, by a `"rebuild"` on a spare server, or `"hybrid"`.
    pub recovery: Recovery,
    /// Number of complete replicas to keep, including the primary. With `"recovery": "standby"`, every server has one.
    pub copies: u32,
    /// Enables fencing: a primary stops when its lease expires, and backups reject writes from an older view.
    pub fenced: bool,
    /// How long a primary may serve after each renewal of its lease.
    pub ttl: Span,
    /// The interval at which the primary renews its lease and servers poll the monitors for the current view.
    pub keep_alive: Span,
    /// The interval between messages from the primary to an idle backup.
    pub heartbeat: Span,
    /// How long a server waits for a reply. A replica that is silent for three times as long is replaced.
    pub timeout: Span,
    /// Maximum number of log entries in one message.
    pub piece: u32,
    /// When a server syncs its log: `"each_write"`, `{"every": "1s"}` or `"never"`.
    #[serde(skip_serializing_if = "SyncPolicy::is_each_write")]
    pub sync: SyncPolicy,
    /// Failover priorities by node number, such as `{"4": 2}`. Other servers have priority 1. A failover promotes the
    /// server with the highest priority that `max_lag` allows, and among equals the most up-to-date one.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub priority: BTreeMap<String, u32>,
    /// Servers that are never promoted to primary.
    #[serde(skip_serializing_if = "NodeSet::is_empty")]
    pub no_failover: NodeSet,
    /// Maximum number of log entries that a server may lag behind and still be promoted. The lag is measured against
    /// the most up-to-date server that replies, and against the position that the primary last reported to the
    /// monitors. If all servers lag more, only the last primary may serve again. Default: no limit.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_lag: Option<u64>,
    /// The Raft settings of the monitors, as for the protocol `raft`.
    pub monitor: RaftParams,
}

impl Default for PrimaryBackupParams {
    fn default() -> Self {
        Self {
            replication: Replication::Synchronous,
            recovery: Recovery::Standby,
            copies: 2,
            fenced: true,
            ttl: Span::secs(1),
            keep_alive: Span::ms(200),
            heartbeat: Span::ms(50),
            timeout: Span::ms(100),
            piece: 64,
            sync: SyncPolicy::EachWrite,
            priority: BTreeMap::new(),
            no_failover: NodeSet::new(),
            max_lag: None,
            monitor: RaftParams::default(),
        }
    }
}

/// The configuration that all nodes of a run share.
#[derive(Clone, Debug)]
pub struct PrimaryBackupConfig {
    /// The settings.
    pub params: PrimaryBackupParams,
    /// Number of complete copies to keep.
    pub(super) copies: usize,
    /// How long a primary may serve after it asked for a renewal, on its own clock.
    pub(super) lease: Span,
    pub(super) ranks: Ranks,
    pub(super) monitor: CoordinationConfig,
    pub(super) injected_bug: InjectedBug<Bug>,
}

impl PrimaryBackupConfig {
    /// Whether no confirmed write may be lost.
    pub(super) fn keeps_writes(&self) -> bool {
        self.lossy_setting().is_none()
    }

    /// A setting that allows confirmed writes to be lost.
    pub(super) fn lossy_setting(&self) -> Option<&'static str> {
        let params = &self.params;
        first_that_holds(&[
            (params.replication == Replication::Asynchronous, "replication"),
            (!params.fenced, "fenced"),
            (!params.sync.is_each_write(), "sync"),
            (self.may_pass_over_writes(), if params.priority.is_empty() { "no_failover" } else { "priority" }),
        ])
    }

    /// Whether only some backups have a confirmed write, and another one can be preferred to them.
    fn may_pass_over_writes(&self) -> bool {
        let PrimaryBackupParams { replication, priority, no_failover, max_lag, .. } = &self.params;
        let is_choosy = !priority.is_empty() || !no_failover.is_empty();
        matches!(replication, Replication::SemiSynchronous(_)) && is_choosy && *max_lag != Some(0)
    }

    /// Whether some copies cannot take over.
    pub(super) fn limits_promotion(&self) -> bool {
        self.params.max_lag.is_some() || !self.params.no_failover.is_empty()
    }

    /// See [`Protocol::gives_up`](seedstorm_model::protocol::Protocol::gives_up).
    pub(super) fn gives_up(&self) -> Vec<GivenUp> {
        const FAILOVER: &str = "acknowledged writes survive a failover";
        const ON_THE_VIEW: &[&str] = &[
            "one_primary",
            "writes_kept",
            "no_lost_writes",
            "data_there",
            "exactly_once",
            "replicas_equal",
            "linearizable",
            "copies_return",
        ];
        const ANY_COPY: &str = "any copy can take over";
        let params = &self.params;
        let (writes, none): (&[&str], &[&str]) = (&["no_lost_writes"], &[]);
        let mut all = given_up(&[
            (params.replication == Replication::Asynchronous, "replication", FAILOVER, writes),
            (!params.fenced, "fenced", "only one server acknowledges writes at a time", writes),
            (
                !params.sync.is_each_write(),
                "sync",
                "acknowledged writes survive machine crashes",
                &["no_lost_writes", "data_there"],
            ),
            (self.may_pass_over_writes() && !params.priority.is_empty(), "priority", FAILOVER, writes),
            (self.may_pass_over_writes() && !params.no_failover.is_empty(), "no_failover", FAILOVER, writes),
            (!params.no_failover.is_empty(), "no_failover", ANY_COPY, none),
            (params.max_lag.is_some(), "max_lag", ANY_COPY, none),
            (!params.monitor.sync.is_each_write(), "monitor.sync", "servers find a primary after every crash", none),
        ]);
        all.extend(self.monitor.as_ref().gives_up_as("monitor", ON_THE_VIEW));
        all
    }

    pub(super) fn new(setup: &Setup<'_, PrimaryBackupParams>) -> Result<Self, ParamError> {
        let params = setup.params;
        let [_, servers] = setup.layout.groups() else {
            let message = "monitors and servers are needed, such as {\"monitor\": 3, \"server\": 3}";
            return Err(ParamError::new("", message));
        };
        let monitor = service_config(setup, &params.monitor, [params.ttl, params.keep_alive])?;
        // Both clocks may drift.
        let drift = u128::from(params.ttl.0) * u128::from(2 * params.monitor.max_drift_ppm) / 1_000_000;
        let lease = Span(params.ttl.0.saturating_sub(drift as u64));
        if params.keep_alive + params.timeout >= lease {
            let message = format!(
                "a primary may serve for {lease} of it, as clocks drift; that must be more than keep_alive and timeout \
                 together, {}",
                params.keep_alive + params.timeout
            );
            return Err(ParamError::new("ttl", message));
        }
        let count = servers.members.len();
        if count < 2 {
            return Err(ParamError::new("", format!("there must be at least 2 servers, not {count}")));
        }
        let copies = if params.recovery == Recovery::Standby { count } else { params.copies as usize };
        if copies == 0 || copies > count {
            let message = format!("must be from 1 to {count}, the number of servers");
            return Err(ParamError::new("copies", message));
        }
        if let Replication::SemiSynchronous(backups) = params.replication
            && (backups == 0 || backups as usize >= copies)
        {
            let message = format!("must be from 1 to the number of backups, which is {}", copies - 1);
            return Err(ParamError::new("replication.semi_synchronous", message));
        }
        if params.heartbeat == Span::ZERO || params.heartbeat >= params.timeout {
            let message = format!("must be more than 0 and less than the timeout, {}", params.timeout);
            return Err(ParamError::new("heartbeat", message));
        }
        if params.piece == 0 {
            return Err(ParamError::new("piece", "must be at least 1"));
        }
        params.sync.check()?;
        let ranks = Ranks::new(&params.priority, ("no_failover", &params.no_failover), servers.members.clone())?;
        if params.no_failover.len() == count {
            return Err(ParamError::new("no_failover", "names all servers, so none could be primary; leave one out"));
        }
        Ok(Self { params: params.clone(), copies, lease, ranks, monitor, injected_bug: InjectedBug::named(setup.bug) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::primary_backup::PrimaryBackup;
    use crate::tests::refusal;
    use seedstorm_model::process::ClusterLayout;

    #[test]
    fn settings_that_cannot_work_are_refused_with_the_reason() {
        let layout = ClusterLayout::new(&[("monitor", 3, 0), ("server", 3, 0)]);
        let refused = |change| refusal::<PrimaryBackup>(&layout, change);
        assert_eq!(
            refused(|params| (params.recovery, params.copies) = (Recovery::Rebuild, 4)),
            "copies: must be from 1 to 3, the number of servers"
        );
        assert!(
            refused(|params| params.replication = Replication::SemiSynchronous(3))
                .starts_with("replication.semi_synchronous: must be from 1 to the number of backups, which is 2")
        );
        assert!(refused(|params| params.keep_alive = Span::secs(1)).starts_with("keep_alive: must be more than 0"));
        assert!(refused(|params| params.heartbeat = Span::ZERO).starts_with("heartbeat: must be more than 0"));
        assert!(refused(|params| params.monitor.heartbeat = Span::ZERO).starts_with("monitor.heartbeat: "));
    }
}
