//! Settings.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::bugs::Bug;
use super::entry::Entry;
use super::message::Entries;
use super::placement::{Placement, place};
use super::view::{Members, View};
use super::workload::Op;
use crate::coordination::{CoordinationConfig, service_config};
use crate::kv::Key;
use crate::raft::RaftParams;
use seedstorm_base::ids::{NodeId, NodeSet};
use seedstorm_base::time::Span;
use seedstorm_model::process::Shared;
use seedstorm_model::protocol::{GivenUp, InjectedBug, ParamError, Setup};

/// How replicas are assigned to nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum PlacementKind {
    /// Replicas are placed by consistent hashing.
    Ring,
    /// Replicas are placed modulo the number of nodes, so a membership change moves most keys.
    Modulo,
}

/// How conflicting writes are resolved.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Versions {
    /// Version vectors: a write replaces only the values that its writer has seen. Concurrent values remain as
    /// siblings.
    Vectors,
    /// Last write wins, according to the clocks of the nodes.
    Clock,
}

/// How counters are stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Counters {
    /// Each replica keeps its own sums, and a read adds them up.
    Merged,
    /// A counter is one number that is read, modified and written back. Concurrent updates are lost.
    Register,
}

/// How long a replica keeps the tombstone of a deleted key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Tombstones {
    /// Tombstones are kept forever.
    Forever,
    /// Tombstones are kept for this long after the deletion, according to the clocks of the nodes.
    For(Span),
    /// No tombstones are kept.
    None,
}

impl Tombstones {
    pub(super) fn are_forever(&self) -> bool {
        *self == Self::Forever
    }
}

/// Settings of the Dynamo-style ring.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct RingParams {
    /// Number of replicas of each key (N).
    pub copies: u32,
    /// The read quorum: the number of replicas that must reply to a read (R).
    pub read: u32,
    /// The write quorum: the number of replicas that must store a write (W).
    pub write: u32,
    /// Enables sloppy quorums: a write that another node stores for an unresponsive replica counts toward the quorum.
    pub sloppy: bool,
    /// How conflicting writes are resolved: by version vectors (`"vectors"`), or the last write wins (`"clock"`).
    pub versions: Versions,
    /// How counters are stored: as sums per replica (`"merged"`), or as one read-modify-write value (`"register"`).
    pub counters: Counters,
    /// How replicas are assigned to nodes: by consistent hashing (`"ring"`), or `"modulo"` the number of nodes.
    pub placement: PlacementKind,
    /// Number of points (virtual nodes) that each node has on the hash ring.
    pub points: u32,
    /// A salt for the hash that places each node's points on the ring.
    pub salt: u64,
    /// The nodes in each zone, by zone name. The replicas of a key are in different zones if there are enough zones.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub zones: BTreeMap<String, NodeSet>,
    /// Number of keys that already have a value when the run starts.
    pub keys: u32,
    /// Whether a read updates the replicas that are missing a write.
    pub read_repair: bool,
    /// The anti-entropy interval, at which a member compares its data with another member. `"0s"` disables this.
    pub repair: Span,
    /// How long a replica keeps the tombstone of a deleted key: `"forever"`, `{"for": "10s"}` or `"none"`. Once the
    /// tombstone is gone, a replica that missed the deletion brings the old value back.
    #[serde(skip_serializing_if = "Tombstones::are_forever")]
    pub tombstones: Tombstones,
    /// How long a member waits for replicas before it hands a write to other nodes (hinted handoff).
    pub timeout: Span,
    /// How long a member may be unresponsive before the monitors remove it.
    pub ttl: Span,
    /// The interval at which members poll the monitors for the current membership.
    pub keep_alive: Span,
    /// The Raft settings of the monitors, as for the protocol `raft`.
    pub monitor: RaftParams,
}

impl Default for RingParams {
    fn default() -> Self {
        Self {
            copies: 3,
            read: 2,
            write: 2,
            sloppy: false,
            versions: Versions::Vectors,
            counters: Counters::Merged,
            placement: PlacementKind::Ring,
            points: 16,
            salt: 0,
            zones: BTreeMap::new(),
            keys: 0,
            read_repair: true,
            repair: Span::ms(200),
            tombstones: Tombstones::Forever,
            timeout: Span::ms(100),
            ttl: Span::secs(3),
            keep_alive: Span::ms(200),
            monitor: RaftParams::default(),
        }
    }
}

/// The configuration that all nodes of a run share.
#[derive(Clone, Debug)]
pub struct RingConfig {
    /// The settings.
    pub params: RingParams,
    pub(super) monitor: CoordinationConfig,
    /// How long a member can be sure that it has not been removed, on its own clock.
    pub(super) sure_for: Span,
    pub(super) first_view: Shared<View>,
    pub(super) first_placement: Shared<Placement>,
    /// What each node has from the start.
    pub(super) first_entries: Vec<Entries>,
    zones: Vec<Option<u32>>,
    pub(super) injected_bug: InjectedBug<Bug>,
}

impl RingConfig {
    /// The zone of a node, if it has one.
    pub(super) fn zone(&self, node: NodeId) -> Option<u32> {
        self.zones.get(node.index()).copied().flatten()
    }

    /// The part of the ring that each of the first members has.
    pub(super) fn shares(&self) -> Vec<u64> {
        self.first_placement.shares()
    }

    pub(super) fn is_by_clock(&self) -> bool {
        self.params.versions == Versions::Clock
    }

    /// The number of copies that a read and an earlier write have in common, at least. As long as fewer disks are lost,
    /// the read finds the write.
    #[must_use]
    pub fn overlap(&self) -> u32 {
        let RingParams { copies, read, write, sloppy, .. } = self.params;
        if sloppy { 0 } else { (read + write).saturating_sub(copies) }
    }

    /// The setting because of which a read and an earlier write may have no copy in common.
    pub(super) fn setting_without_overlap(&self) -> Option<&'static str> {
        crate::settings::first_that_holds(&[(self.params.sloppy, "sloppy"), (self.overlap() == 0, "read")])
    }

    /// See [`Protocol::gives_up`](seedstorm_model::protocol::Protocol::gives_up).
    pub(super) fn gives_up(&self) -> Vec<GivenUp> {
        const ON_THE_VIEW: &[&str] =
            &["writes_kept", "fresh_reads", "no_stale_reads", "counters_exact", "no_lost_counts"];
        const FRESH: &str = "reads see all acknowledged writes";
        let RingParams { copies, read, write, sloppy, counters, tombstones, .. } = self.params;
        let both: &[&str] = &["no_stale_reads", "no_lost_counts"];
        let mut all = crate::settings::given_up(&[
            (read + write <= copies, "read", "the quorums of reads and writes overlap", both),
            (sloppy, "sloppy", FRESH, both),
            (self.is_by_clock(), "versions", "a write replaces only earlier ones", &["no_stale_reads"]),
            (
                counters == Counters::Register,
                "counters",
                "counters include all acknowledged additions",
                &["no_lost_counts"],
            ),
            (!tombstones.are_forever(), "tombstones", "deleted keys stay deleted", &["no_stale_reads"]),
        ]);
        all.extend(self.monitor.as_ref().gives_up_as("monitor", ON_THE_VIEW));
        all
    }

    /// Whether only a copy can take the operation, because it numbers its writes and has its own sums.
    pub(super) fn needs_copy(&self, op: &Op) -> bool {
        match op {
            Op::Read(_) | Op::Count(_) | Op::Leave(_) => false,
            Op::Write(..) | Op::Delete(_) => !self.is_by_clock(),
            Op::Add(..) => !self.is_by_clock() || self.params.counters == Counters::Merged,
        }
    }

    /// Whether an operation depends on what the copies have.
    pub(super) fn reads_first(&self, op: &Op) -> bool {
        match op {
            Op::Read(_) | Op::Count(_) | Op::Leave(_) => true,
            Op::Write(..) | Op::Delete(_) => !self.is_by_clock(),
            Op::Add(..) => self.params.counters == Counters::Register,
        }
    }

    pub(super) fn new(setup: &Setup<'_, RingParams>) -> Result<Self, ParamError> {
        let params = setup.params;
        let [_, members] = setup.layout.groups() else {
            let message = "monitors and members are needed, such as {\"monitor\": 1, \"member\": 5}";
            return Err(ParamError::new("", message));
        };
        let monitor = service_config(setup, &params.monitor, [params.ttl, params.keep_alive])?;
        check(params, members.members.len())?;
        let mut zones = vec![None; setup.layout.len() as usize];
        for (number, (name, nodes)) in (0..).zip(&params.zones) {
            for node in nodes.iter() {
                let Some(zone) = zones.get_mut(node.index()).filter(|_| members.members.contains(&node.0)) else {
                    let message = format!(
                        "{node} is not a member; the members are n{} to n{}",
                        members.members.start,
                        members.members.end - 1
                    );
                    return Err(ParamError::new(&format!("zones.{name}"), message));
                };
                *zone = Some(number);
            }
        }
        let drift = u128::from(params.ttl.0) * u128::from(2 * params.monitor.max_drift_ppm) / 1_000_000;
        // A member stops before the monitors can end its lease, even if it last renewed that before its last look.
        let sure_for = Span(params.ttl.0.saturating_sub(drift as u64 + params.keep_alive.times(2).0));
        let first: Members = members.members.clone().map(NodeId).collect();
        let mut config = Self {
            params: params.clone(),
            monitor,
            sure_for,
            first_view: View { before: first.clone(), after: first.clone(), ..View::default() }.into(),
            first_placement: Shared::default(),
            first_entries: vec![Vec::new(); setup.layout.len() as usize],
            zones,
            injected_bug: InjectedBug::named(setup.bug),
        };
        let placement = Placement::new(first.into_iter().collect(), &config);
        for place in (0..params.keys).map(|key| place(Key(key))) {
            let entry = Shared::from(Entry::first(config.is_by_clock()));
            for owner in placement.owners(place, params.copies as usize, &config) {
                config.first_entries[owner.index()].push((place, entry.clone()));
            }
        }
        config.first_placement = placement.into();
        Ok(config)
    }
}

fn check(params: &RingParams, members: usize) -> Result<(), ParamError> {
    if params.copies == 0 || params.copies as usize > members {
        return Err(ParamError::new("copies", format!("must be from 1 to {members}, the number of members")));
    }
    for (field, quorum) in [("read", params.read), ("write", params.write)] {
        if quorum == 0 || quorum > params.copies {
            return Err(ParamError::new(field, format!("must be from 1 to {}, the number of copies", params.copies)));
        }
    }
    if params.points == 0 {
        return Err(ParamError::new("points", "must be at least 1"));
    }
    if params.timeout == Span::ZERO {
        return Err(ParamError::new("timeout", "must be longer than 0"));
    }
    if params.ttl < params.keep_alive.times(4) {
        let message = format!("must be at least four times keep_alive, {}", params.keep_alive.times(4));
        return Err(ParamError::new("ttl", message));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ring::Ring;
    use crate::tests::refusal;
    use seedstorm_model::process::ClusterLayout;

    #[test]
    fn settings_that_cannot_work_are_refused_with_the_reason() {
        let layout = ClusterLayout::new(&[("monitor", 1, 0), ("member", 4, 0)]);
        let refused = |change| refusal::<Ring>(&layout, change);
        assert_eq!(refused(|params| params.copies = 5), "copies: must be from 1 to 4, the number of members");
        assert_eq!(refused(|params| params.read = 0), "read: must be from 1 to 3, the number of copies");
        assert_eq!(refused(|params| params.write = 4), "write: must be from 1 to 3, the number of copies");
        let stranger = |params: &mut RingParams| drop(params.zones.insert("east".to_owned(), NodeSet::range(3..9)));
        assert_eq!(refused(stranger), "zones.east: n5 is not a member; the members are n1 to n4");
    }
}
