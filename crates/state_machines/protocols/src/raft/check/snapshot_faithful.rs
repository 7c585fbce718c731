//! **A snapshot is faithful**: it equals the state after all entries up to its last one, including the client sessions
//! and the membership. The log never begins after the end of a synced snapshot with a gap between them. Neither the
//! snapshot nor the applied index of a node ever goes back (section 7; thesis, chapter 5; 6.3 on sessions; 4.1 on
//! memberships).
//!
//! The check applies all commands itself, once, in their order. Snapshots are taken at multiples of the configured
//! interval or right after a change of the membership, so it stores its own state at these indices for comparison.
//! Whether the state machine executes a command correctly is checked by other invariants.

use std::collections::BTreeMap;

use crate::kv::Store;
use crate::raft::{Index, LogEntry, Membership, Position, RaftDisk, RaftNode, RaftReplica, RaftView, Snapshot};
use crate::replicated::{CommandKind, Replicated, StateMachine};
use seedstorm_base::rng::content_hash;
use seedstorm_model::property::{
    ClusterLayout, ClusterView, Evaluation, EventContext, Evidence, NodeView, Property, Time, WorldEvent,
};

/// The invariant; see the module documentation.
#[derive(Clone, Debug, Hash)]
pub struct SnapshotFaithful<M: StateMachine = Store> {
    every: Index,
    /// The state after all entries up to `applied`.
    machine: Replicated<M>,
    members: Membership,
    applied: Index,
    /// The last entry, state hash and membership at each index where a snapshot may be taken.
    outcomes: BTreeMap<Index, (Position, u64, Membership)>,
    /// For each node: the last index that its synced snapshot covered.
    seen: Vec<Index>,
}

impl<M: StateMachine> SnapshotFaithful<M> {
    /// Applies the entries that this node has applied, as far as its log still contains them. If the entries that its
    /// snapshot covers were never seen (because a crash interrupted the turn that applied them), continues from the
    /// snapshot.
    #[inline(never)]
    fn apply_entries<P: RaftReplica + RaftNode<Machine = M>>(&mut self, state: &P, snapshot: Option<&Snapshot<M>>) {
        let RaftView { log, applied, .. } = state.raft();
        while self.applied < applied {
            let index = self.applied + 1;
            let Some(entry) = log.entry(index) else {
                let Some(snapshot) = snapshot.filter(|snapshot| snapshot.last.index >= index) else {
                    return;
                };
                (self.machine, self.members) = (snapshot.machine.clone(), snapshot.members);
                self.applied = snapshot.last.index;
                continue;
            };
            if let Some(now) = entry.time() {
                self.machine.machine_mut().pass_time(now);
            }
            match entry.command() {
                CommandKind::Nothing => {}
                CommandKind::Operation(id, op) => _ = self.machine.execute_once(id, |machine| machine.apply(op)),
                CommandKind::Other(id) => self.machine.record_command(id),
            }
            let change = state.change_at(index);
            self.members = change.unwrap_or(self.members);
            self.applied = index;
            if index.is_multiple_of(self.every) || change.is_some() {
                let last = Position { term: entry.term(), index };
                self.outcomes.insert(index, (last, content_hash(&self.machine), self.members));
            }
        }
    }

    /// Compares a snapshot with the state after its entries. Returns the difference as an error, and `None` if these
    /// entries were never seen.
    #[inline(never)]
    fn compare(&self, snapshot: &Snapshot<M>) -> Option<Result<(), &'static str>> {
        let &(last, machine, members) = self.outcomes.get(&snapshot.last.index)?;
        Some(if snapshot.last != last {
            Err("a snapshot's last entry is not the one committed at that index")
        } else if snapshot.members != members {
            Err("a snapshot's membership differs from that of its entries")
        } else if content_hash(&snapshot.machine) != machine {
            Err("a snapshot's state differs from that of its entries")
        } else {
            Ok(())
        })
    }
}

impl<P: RaftReplica> Property<P> for SnapshotFaithful<<P as RaftNode>::Machine> {
    const NAME: &'static str = "snapshot_faithful";
    const ABOUT: &'static str = "a snapshot equals the state after its entries, including sessions and membership, \
        and is never replaced by an older one";
    const NEEDS_FACT: &'static str = "snapshot_taken";

    fn new(config: &P::Config, layout: &ClusterLayout) -> Self {
        let config = config.as_ref();
        Self {
            every: config.params.snapshot_every.map_or(Index::MAX, Index::from),
            machine: Replicated::default(),
            members: config.initial,
            applied: 0,
            outcomes: BTreeMap::new(),
            seen: vec![0; layout.len() as usize],
        }
    }

    #[inline(always)]
    fn on_turn(&mut self, at: EventContext, view: NodeView<'_, P>) -> Evaluation {
        let (RaftView { applied, members, .. }, disk) = (view.state.raft(), P::raft_disk(view.disk));
        let end = disk.snapshot_end().index;
        if self.every == Index::MAX {
            return Evaluation::Skip;
        }
        if self.applied < applied {
            self.apply_entries(view.state, disk.snapshot);
        }
        let before = std::mem::replace(&mut self.seen[at.node.index()], end);
        let broken = |kind: &str| Evidence::new(kind).node(at.node).value("snapshot", end);
        if applied < end {
            return broken("a node has applied fewer entries than its snapshot covers")
                .value("applied", applied)
                .into();
        }
        let Some(snapshot) = disk.snapshot.filter(|_| before != end) else { return Evaluation::Skip };
        if end < before {
            return broken("a snapshot was replaced by an older one").value("before", before).into();
        }
        let compared = self.compare(snapshot);
        if let Some(Err(flaw)) = compared {
            return broken(flaw).into();
        }
        if members.at(end) != snapshot.members {
            let evidence = broken("a node uses another membership than its snapshot contains");
            return evidence.value("in_snapshot", snapshot.members).value("in_use", members.at(end)).into();
        }
        if compared.is_some() { Evaluation::Held } else { Evaluation::Skip }
    }

    fn on_world_event(&mut self, _now: Time, event: &WorldEvent) -> Evaluation {
        if let WorldEvent::Crash { node, lost_disk: true } = *event {
            self.seen[node.index()] = 0;
        }
        Evaluation::Skip
    }

    fn on_checkpoint(&mut self, _now: Time, nodes: ClusterView<'_, P>) -> Evaluation {
        let disks = nodes.up_nodes().map(|view| (view.node, P::raft_disk(view.disk)));
        let lost = |disk: &RaftDisk<'_, P::Entry, <P as RaftNode>::Machine>| {
            disk.log.start().index > disk.snapshot_end().index
        };
        match disks.into_iter().find(|(_, disk)| lost(disk)) {
            Some((node, disk)) => {
                let evidence = Evidence::new("entries are missing between a snapshot and the log").node(node);
                evidence.value("snapshot", disk.snapshot_end()).value("log", disk.log.start()).into()
            }
            None => Evaluation::Skip,
        }
    }
}
