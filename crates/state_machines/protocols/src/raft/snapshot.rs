//! Snapshots: the state after a prefix of the log, which replaces that prefix (paper, section 7; thesis, chapter 5).
//!
//! At a fixed interval of log entries, a node saves its state machine with the client sessions, the membership, and the
//! position of the last entry covered. It keeps running while the snapshot is written. Once the snapshot is synced, and
//! not earlier, the log drops the covered entries. It keeps a tail of them, so that a follower that is only slightly
//! behind does not need the snapshot.
//!
//! A leader sends its snapshot to a follower that needs dropped entries. The follower replaces its log by the snapshot.
//! If it already has the snapshot's last entry or has applied more, it keeps its log instead. What it has applied never
//! goes back. The snapshot is synced before the log is dropped. A crash between the two leaves a log that does not lead
//! up to the snapshot; the next boot drops that log.
//!
//! Not modelled: sending a snapshot in several pieces. It is one message of any size.

use super::bugs::Bug;
use super::election::Role;
use super::log::{Entry, Index, Log, Term};
use super::membership_log::MembershipLog;
use super::message::{Fact, Message, Outcome};
use super::{Disk, Raft, Snapshot, Write};
use crate::replicated::{Replicated, StateMachine};
use seedstorm_model::process::{Io, NodeId, Shared, WriteId};

/// A snapshot that is being written to disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Saving {
    write_id: WriteId,
    upto: Index,
}

/// Taking snapshots.
impl<M: StateMachine> Raft<M> {
    /// Saves a snapshot if one is due and none is being written.
    pub(super) fn save_when_due(&mut self, io: &mut Io<'_, Self>) {
        let every = io.config().params.snapshot_every.map_or(0, u64::from);
        if every == 0 || self.saving.is_some() || !self.applied.is_multiple_of(every) {
            return;
        }
        let Some(last) = self.log.position(self.applied) else { return };
        let machine = if io.config().injected_bug.is(Bug::SessionsForgotten) {
            self.state.without_sessions()
        } else {
            self.state.clone()
        };
        let snapshot = Shared::from(Snapshot { last, machine, members: self.members.at(last.index) });
        let write_id = io.write(Write::Snapshot(snapshot.clone()));
        if io.config().injected_bug.is(Bug::EarlyCompaction) {
            self.compact(last.index, io);
        }
        self.saving = Some(Saving { write_id, upto: last.index });
        self.snapshot = Some(snapshot);
        io.fact(Fact::SnapshotTaken { upto: last.index });
    }

    /// Compacts the log if the sync completed a snapshot.
    pub(super) fn on_snapshot_synced(&mut self, synced: WriteId, io: &mut Io<'_, Self>) {
        if let Some(saving) = self.saving.filter(|saving| saving.write_id <= synced) {
            self.saving = None;
            self.compact(saving.upto, io);
        }
    }

    /// Drops the log up to this index, which a synced snapshot covers, except for a tail.
    pub(super) fn compact(&mut self, upto: Index, io: &mut Io<'_, Self>) {
        self.members.drop_before(upto);
        let upto = upto.saturating_sub(io.config().params.snapshot_keep.into());
        if upto > self.log.start().index {
            io.write(Write::Compact(upto));
            self.log.compact(upto);
            io.fact(Fact::Compacted { upto });
        }
    }
}

/// Sending and installing snapshots.
impl<M: StateMachine> Raft<M> {
    /// Sends a follower the snapshot instead of entries that were dropped.
    pub(super) fn send_snapshot(&mut self, to: NodeId, io: &mut Io<'_, Self>) {
        let Role::Leader(leadership) = &mut self.role else { return };
        let Some(snapshot) = self.snapshot.clone() else { return };
        let upto = snapshot.last.index;
        leadership.progress[to.index()].snapshot_sent(upto, io.now());
        io.fact(Fact::SnapshotSent { to, upto });
        let install = Message::Install { term: self.term, snapshot, round: leadership.reads.round() };
        self.old_lease.send_renewal(to, install, io);
    }

    pub(super) fn on_install(
        &mut self,
        from: NodeId,
        term: Term,
        snapshot: &Shared<Snapshot<M>>,
        round: u64,
        io: &mut Io<'_, Self>,
    ) {
        let outcome = if term < self.term {
            Outcome::Stale
        } else {
            self.follow(from, term, io);
            self.install_snapshot(snapshot, io)
        };
        io.send(from, Message::Appended { term: self.term, round, outcome });
    }

    /// Installs a snapshot, unless the node already has the entries that it covers.
    fn install_snapshot(&mut self, snapshot: &Shared<Snapshot<M>>, io: &mut Io<'_, Self>) -> Outcome {
        let (last, injected_bug) = (snapshot.last, io.config().injected_bug);
        let always = injected_bug.is(Bug::StaleSnapshot);
        if last.index <= self.commit && !always {
            self.sync_upto(self.commit, io);
            return Outcome::Matches(self.commit);
        }
        if self.log.contains(last) && !always {
            self.sync_upto(last.index, io);
            self.commit_upto(last.index, io);
            return Outcome::Matches(last.index);
        }
        io.persist(Write::Snapshot(snapshot.clone()));
        io.write(Write::Restart(last));
        let members = self.members.current();
        let mut log = Log::starting_after(last);
        if injected_bug.is(Bug::KeptTail) {
            let tail = self.log.slice(last.index + 1, usize::MAX);
            io.write(Write::Append(tail.into()));
            tail.iter().for_each(|entry| log.push(entry.clone()));
        }
        self.restart_from(Some(snapshot.clone()), log, io);
        if injected_bug.is(Bug::MembersForgotten) {
            self.members = MembershipLog::starting(last.index, members);
        }
        io.fact(Fact::SnapshotInstalled { upto: last.index });
        Outcome::Matches(last.index)
    }

    /// Restores the state from the disk.
    pub(super) fn recover(&mut self, disk: &Disk<M>, io: &mut Io<'_, Self>) {
        let (snapshot, end) = (disk.snapshot.clone(), disk.view().snapshot_end());
        let is_loose = io.config().injected_bug.is(Bug::LooseLog) && disk.log.last().index > end.index;
        if disk.view().keeps_log() || is_loose {
            self.restart_from(snapshot, disk.log.clone(), io);
            self.compact(end.index, io);
        } else {
            io.write(Write::Restart(end));
            self.restart_from(snapshot, Log::starting_after(end), io);
        }
    }

    /// Continues from this snapshot, or from the empty state, and the log after it. Both are on its disk.
    pub(super) fn restart_from(
        &mut self,
        snapshot: Option<Shared<Snapshot<M>>>,
        log: Log<Entry<M::Op>>,
        io: &Io<'_, Self>,
    ) {
        let end = snapshot.as_ref().map_or(0, |snapshot| snapshot.last.index);
        self.state = snapshot.as_ref().map_or_else(Replicated::default, |snapshot| snapshot.machine.clone());
        self.members = MembershipLog::from_snapshot_and_log(snapshot.as_deref(), &log, io.config().initial);
        (self.commit, self.applied, self.synced) = (end, end, log.last().index);
        (self.snapshot, self.saving, self.log) = (snapshot, None, log);
    }
}
