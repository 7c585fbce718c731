//! Logs that are not synced with each write, and what a node does when committed entries were lost.
//!
//! Entries then count as stored once the operating system has them. A power failure can take committed ones from a
//! majority, which elects a leader without them. Lost disks can do the same. A follower that has
//! applied them goes back, and takes the leader's entries instead.

use std::rc::Rc;

use super::log::{Entry, Index, Log, Position};
use super::message::{Append, Fact, Timer};
use super::{Raft, Snapshot, SyncPolicy, Write};
use crate::replicated::{Replicated, StateMachine};
use seedstorm_base::time::Span;
use seedstorm_model::process::{Io, WriteId};

impl<M: StateMachine> Raft<M> {
    /// When these entries are synced. Changes of members always are at once: a node that forgot one could elect a
    /// second leader.
    #[inline]
    pub(super) fn sync_for(entries: &[Entry<M::Op>], io: &Io<'_, Self>) -> SyncPolicy {
        let sync = io.config().params.sync;
        let is_change = |entry: &Entry<M::Op>| entry.command.membership().is_some();
        if sync.is_each_write() || entries.iter().any(is_change) { SyncPolicy::EachWrite } else { sync }
    }

    /// Writes the leader's own entries. They count once [`Timer::Written`] fires, after this turn.
    pub(super) fn write_own_unsynced(entries: Rc<[Entry<M::Op>]>, io: &mut Io<'_, Self>) -> WriteId {
        io.write_unforced(Write::Append(entries));
        io.arm(Timer::Written, Span::ZERO);
        WriteId(0)
    }

    /// Syncs the log in the background.
    pub(super) fn on_sync_due(io: &mut Io<'_, Self>) {
        io.write(Write::Append(Rc::from([])));
        io.config().params.sync.arm(Timer::Sync, io);
    }

    /// Goes back if a leader's message contradicts entries that the node has applied.
    pub(super) fn undo_lost_entries(&mut self, append: &Append<M::Op>, io: &mut Io<'_, Self>) {
        let entries = (append.prev.index + 1..).zip(append.entries.iter().map(|entry| entry.term));
        let sent = [(append.prev.index, append.prev.term)].into_iter().chain(entries);
        let differs = |&(index, term): &(Index, _)| self.log.term_at(index).is_some_and(|own| own != term);
        let Some((from, _)) = sent.take_while(|&(index, _)| index <= self.commit).find(differs) else { return };
        if self.snapshot.as_ref().is_some_and(|snapshot| snapshot.last.index >= from) {
            // The snapshot has lost entries, too. The log goes first: no node boots if it begins after the snapshot.
            let (last, machine, members) = (Position::default(), Replicated::default(), io.config().initial);
            io.persist(Write::Restart(last));
            io.persist(Write::Snapshot(Snapshot { last, machine, members }.into()));
            self.restart_from(None, Log::default(), io);
        } else {
            io.persist(Write::Truncate(from));
            let mut log = std::mem::take(&mut self.log);
            log.truncate(from);
            self.restart_from(self.snapshot.clone(), log, io);
        }
        io.fact(Fact::Truncated { from });
    }
}
