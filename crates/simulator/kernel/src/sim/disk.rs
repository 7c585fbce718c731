//! Disks: unsynced writes, barriers, and what survives a crash.

use super::Sim;
use super::event::Event;
use super::node::{Status, Sync, Unsynced, Work};
use super::trace::RecordKind;
use super::turns::Flow;
use super::visit::summary_of;
use crate::capture;
use seedstorm_base::ids::{Endpoint, NodeId};
use seedstorm_base::rng::{RandomSource, RngKey, content_hash, scale};
use seedstorm_base::time::{Span, Time};
use seedstorm_model::fault::{self, Fault};
use seedstorm_model::process::capture::NodeEvent;
use seedstorm_model::process::os::DiskClock;
use seedstorm_model::process::turn::Input;
use seedstorm_model::process::{Damage, DiskError, Durable, Process, WriteId};
use seedstorm_model::property::{Properties, WorldEvent};
use seedstorm_model::workload::Workload;

/// How a node goes down.
#[derive(Clone, Copy, Debug)]
pub(super) struct CrashEffect {
    /// For a machine crash: which unsynced writes survive, and the key for the random draws that decide this. `None` if
    /// only the process crashes.
    pub(super) machine: Option<(fault::Unsynced, RngKey)>,
    /// How long the node is down. `None`: until the safety phase ends.
    pub(super) down: Option<Span>,
    /// Whether the disk is erased.
    pub(super) wiped: bool,
    /// Whether synced data is lost, at once or when it is next read.
    pub(super) lost_disk: bool,
}

impl<P: Process, C: Properties<P>, W: Workload<P>> Sim<P, C, W> {
    /// Whether this node's writes are synced at once and cannot fail.
    fn syncs_immediately(&self, node: NodeId) -> bool {
        let calm = |cold: &super::node::ColdState<P>| {
            cold.unsynced.is_empty()
                && cold.cached.is_empty()
                && cold.next_sync_failure().is_none()
                && cold.stalls.is_empty()
        };
        self.world.disk.sync.is_zero() && self.nodes.0[node.index()].cold.as_ref().is_none_or(|cold| calm(cold))
    }

    /// Tells a disk with a page cache the time.
    #[inline(always)]
    pub(super) fn advance_disk(&mut self, node: NodeId) {
        // A stalled disk writes nothing back.
        if P::Disk::HAS_PAGE_CACHE && self.nodes.0[node.index()].cold.as_ref().is_none_or(|it| it.stalls.is_empty()) {
            let key = self.service_rng_key.fold_in(4).fold_in4([node.0.into(), 0, self.now.0, 0]);
            let (disk, now) = (&self.world.disk, self.now);
            let (file_system, write_back) = (disk.model.unwrap_or_default(), disk.write_back.sample(key.bits()));
            self.nodes.0[node.index()].disk.advance(DiskClock { now, file_system, write_back });
        }
    }

    pub(super) fn persist(&mut self, node: NodeId, write: <P::Disk as Durable>::Write) -> Flow {
        self.counters.forced += 1;
        self.log.record(self.now, RecordKind::Persist, node.0.into(), content_hash(&write), 0);
        self.trace(RecordKind::Persist, Endpoint::Node(node), None, || format!("{write:?}"));
        self.counters.syncs += 1;
        if self.syncs_immediately(node) {
            self.nodes.0[node.index()].disk.apply(write);
            return Flow::Next;
        }
        self.force_write(node, write, Sync::Barrier);
        let slot = &mut self.nodes.0[node.index()];
        let cold = slot.cold();
        std::mem::swap(&mut cold.held_effects, &mut self.outbox.effects);
        cold.work = Work::Syncing;
        slot.update_plain();
        Flow::Stop
    }

    pub(super) fn write(&mut self, node: NodeId, write: <P::Disk as Durable>::Write, write_id: WriteId) {
        self.log.record(self.now, RecordKind::Write, node.0.into(), content_hash(&write), write_id.0);
        self.trace(RecordKind::Write, Endpoint::Node(node), None, || format!("{write:?}"));
        self.counters.syncs += 1;
        if self.syncs_immediately(node) {
            self.advance_disk(node);
            let slot = &mut self.nodes.0[node.index()];
            slot.disk.apply(write);
            let life = slot.life;
            self.queue.push(self.now.0, Event::InstantWriteSynced { node, life, write_id });
        } else {
            self.force_write(node, write, Sync::Notice(write_id));
        }
    }

    #[inline(never)]
    pub(super) fn write_unforced(&mut self, node: NodeId, write: <P::Disk as Durable>::Write) {
        self.log.record(self.now, RecordKind::Write, node.0.into(), content_hash(&write), 0);
        self.trace(RecordKind::Write, Endpoint::Node(node), None, || format!("{write:?}"));
        self.counters.syncs += 1;
        let slot = &mut self.nodes.0[node.index()];
        let life = slot.life;
        let cached = &mut slot.cold().cached;
        let key =
            self.service_rng_key.fold_in(3).fold_in4([node.0.into(), life.into(), self.now.0, cached.len() as u64]);
        let earliest = cached.back().map_or(self.now, |&(due, _)| due);
        let due = earliest.max(self.now + self.world.disk.write_back.sample(key.bits()));
        cached.push_back((due, write));
        self.queue.push(due.0, Event::WrittenBack { node });
    }

    /// Writes back what is due. Records that were forced earlier, or lost in a crash, are no longer in the cache.
    pub(super) fn write_back(&mut self, node: NodeId) {
        let now = self.now;
        while self.nodes.0[node.index()].cold().cached.front().is_some_and(|&(due, _)| due <= now) {
            let Some((_, write)) = self.nodes.0[node.index()].cold().cached.pop_front() else { return };
            self.issue_write(node, write, Sync::Silent);
        }
    }

    /// Writes a record, after those of the same file that are still in the page cache.
    fn force_write(&mut self, node: NodeId, write: <P::Disk as Durable>::Write, kind: Sync) {
        let file = P::Disk::file(&write);
        for _ in 0..self.nodes.0[node.index()].cold().cached.len() {
            let cached = &mut self.nodes.0[node.index()].cold().cached;
            match cached.pop_front() {
                Some((_, earlier)) if P::Disk::file(&earlier) == file => self.issue_write(node, earlier, Sync::Silent),
                Some(other) => cached.push_back(other),
                None => break,
            }
        }
        self.issue_write(node, write, kind);
    }

    fn issue_write(&mut self, node: NodeId, write: <P::Disk as Durable>::Write, kind: Sync) {
        let now = self.now;
        let slot = &mut self.nodes.0[node.index()];
        let (life, last_write) = (slot.life, slot.last_write.0);
        let cold = slot.cold();
        // The number of unsynced writes gives several writes at one instant different random draws.
        let place = cold.unsynced.len() as u64;
        let key = if P::HAS_SOCKETS {
            let ((message, counts), is_sync) = (&mut cold.writes_since, P::Disk::flushes(&write));
            counts[usize::from(is_sync)] += 1;
            let count = counts[usize::from(is_sync)];
            self.service_rng_key.fold_in(2).fold_in4([node.0.into(), *message, is_sync.into(), count])
        } else {
            self.service_rng_key.fold_in(2).fold_in4([node.0.into(), life.into(), now.0, place]).fold_in(last_write)
        };
        let fixed = self.waits.begin(Endpoint::Node(node), life, fault::Wait::Sync);
        let latency = fixed.map_or_else(|| self.world.disk.sync.sample(key.bits()), |fixed| fixed.lasts);
        cold.synced_by = cold.synced_by.max(now + latency);
        cold.unsynced.push_back(Unsynced { write, kind });
        let epoch = cold.disk_epoch;
        self.queue.push(cold.synced_by.0, Event::Synced { node, epoch });
    }

    /// A stalled disk keeps each sync, and the records behind it. Returns whether it keeps the next record.
    #[cold]
    fn stall(&mut self, entry: u32, node: NodeId) -> bool {
        let cold = self.nodes.0[node.index()].cold();
        let next = cold.unsynced.get(cold.stalled);
        let is_sync = next.is_some_and(|next| !P::Disk::HAS_PAGE_CACHE || P::Disk::flushes(&next.write));
        let keeps = is_sync || cold.stalled > 0;
        cold.stalled += usize::from(keeps);
        if is_sync {
            self.took_effect(entry, Some(node));
        }
        keeps
    }

    pub(super) fn end_stall(&mut self, entry: u32, node: NodeId) {
        let cold = self.nodes.0[node.index()].cold();
        cold.stalls.retain(|&stall| stall != entry);
        for _ in 0..std::mem::take(&mut cold.stalled) {
            self.queue.push(self.now.0, Event::Synced { node, epoch: cold.disk_epoch });
        }
    }

    pub(super) fn synced(&mut self, node: NodeId, epoch: u32) {
        self.advance_disk(node);
        let cold = self.nodes.0[node.index()].cold();
        if cold.disk_epoch != epoch {
            return;
        }
        if cold.stalls.last().copied().is_some_and(|entry| self.stall(entry, node)) {
            return;
        }
        let slot = &mut self.nodes.0[node.index()];
        // A crashed process leaves its writes to the operating system. If their sync fails, the machine crashes too,
        // unless its processes are told of such errors: then the failure waits for a sync of the next one.
        if slot.status != Status::Removed
            && (slot.is_up() || !slot.cold().handled_disk_errors)
            && let Some(entry) = slot.cold().next_sync_failure()
        {
            if !slot.state.as_ref().is_some_and(P::handles_disk_errors) || !slot.is_up() {
                self.fail_sync(entry, node);
                return self.checkpoint_if_due();
            }
            if self.reports_failure(entry, node) {
                return self.checkpoint_if_due();
            }
        }
        let slot = &mut self.nodes.0[node.index()];
        let cold = slot.cold();
        let Some(done) = cold.unsynced.pop_front() else { return };
        let boots = cold.boot_when_synced && cold.unsynced.is_empty();
        slot.disk.apply(done.write);
        self.log.record_event(self.now, RecordKind::Synced, node.0.into(), slot.life.into(), 0);
        match done.kind {
            Sync::Barrier => {
                self.continue_turn(node);
                self.checkpoint_if_due();
            }
            Sync::Notice(write_id) => self.notify_synced(node, write_id),
            Sync::Silent if boots && !self.phase_state.is_outside_core(node) => self.restart_now(node),
            Sync::Silent => {}
        }
    }

    /// Tells a node that its next write has failed because of this entry. Returns `false` if that write only reaches
    /// the cache, which does not fail.
    fn reports_failure(&mut self, entry: u32, node: NodeId) -> bool {
        let cold = self.nodes.0[node.index()].cold();
        if !cold.unsynced.front().is_some_and(|next| P::Disk::flushes(&next.write)) {
            return false;
        }
        let error = if cold.full_disks.contains(&entry) { DiskError::Full } else { DiskError::Bad };
        cold.failing_syncs.retain(|&failing| failing != entry);
        let failed = cold.unsynced.pop_front();
        failed.iter().for_each(|failed| self.nodes.0[node.index()].disk.fail_flush(&failed.write));
        self.took_effect(entry, Some(node));
        let life = self.nodes.0[node.index()].life;
        self.log.record_event(self.now, RecordKind::Synced, node.0.into(), life.into(), 1);
        if let Some(Unsynced { kind: Sync::Notice(write), .. }) = failed {
            self.trace(RecordKind::Synced, Endpoint::Node(node), None, || format!("{write:?} has failed: {error:?}"));
            self.input_outlined(node, Input::SyncFailed(write, error));
        }
        true
    }

    /// A node was told at once that its disk is full.
    #[cold]
    pub(super) fn write_refused(&mut self, node: NodeId) {
        if let Some(&entry) = self.nodes.0[node.index()].cold().full_disks.last() {
            self.took_effect(entry, Some(node));
        }
    }

    pub(super) fn finish_instant_write(&mut self, node: NodeId, life: u32, write_id: WriteId) {
        let slot = &self.nodes.0[node.index()];
        if slot.is_up() && slot.life == life {
            self.log.record_event(self.now, RecordKind::Synced, node.0.into(), life.into(), write_id.0);
            self.notify_synced(node, write_id);
        }
    }

    fn notify_synced(&mut self, node: NodeId, write_id: WriteId) {
        self.trace(RecordKind::Synced, Endpoint::Node(node), None, || format!("{write_id:?}"));
        self.input_outlined(node, Input::Synced(write_id));
    }

    /// Takes a node down. It loses its memory, its timers and all effects that have not left.
    pub(super) fn take_down(&mut self, node: NodeId, crash: CrashEffect) {
        self.counters.crashes += 1;
        let was_up = self.nodes.0[node.index()].is_up();
        if let Some(handles) = self.nodes.0[node.index()].state.as_ref().map(P::handles_disk_errors) {
            self.nodes.0[node.index()].cold().handled_disk_errors = handles;
        }
        let last_messages = if crash.machine.is_none() { self.kill_process(node) } else { Vec::new() };
        self.stop_node(node);
        self.advance_disk(node);
        let changes = crash.machine.map(|machine| self.describe_loss(node, machine));
        let spared = crash.machine.and_then(|_| self.spared_file(node));
        let slot = &mut self.nodes.0[node.index()];
        slot.status = Status::Down;
        let mut kept = (0, 0);
        if let Some((unsynced, key)) = crash.machine {
            kept = apply_surviving_writes::<P>(slot, unsynced, key);
            slot.disk.lose_cache(unsynced == fault::Unsynced::Independent, &mut survivors(unsynced, key));
        }
        if let Some((before, path)) = spared {
            slot.disk.restore(&before, &path);
        }
        if crash.wiped {
            slot.disk = P::Disk::default();
        }
        let life = slot.life;
        let cold = slot.cold();
        // A machine that crashes after its process may delay the restart, but never brings it forward.
        let held_until = if was_up { Time::ZERO } else { cold.down_until };
        let down_until = crash.down.map_or(Time::MAX, |down| held_until.max(self.now + down));
        cold.machine_is_up = crash.machine.is_none();
        cold.down_until = down_until;
        if crash.down.is_some() {
            self.queue.push(down_until.0, Event::Restart { node, life });
        }
        self.network.reset_links(node);
        self.log.record_event(self.now, RecordKind::Crash, node.0.into(), u64::from(crash.machine.is_some()), kept.0);
        self.trace(RecordKind::Crash, Endpoint::Node(node), None, || match kept {
            _ if P::Disk::HAS_PAGE_CACHE => summary_of(changes.as_deref().unwrap_or_default()),
            (_, 0) => String::new(),
            (kept, total) => format!("unsynced records that survive: {kept} of {total}"),
        });
        if let Some(changes) = changes.filter(|_| P::Disk::HAS_PAGE_CACHE && !crash.wiped) {
            capture::report_at(self.now, node, NodeEvent::PowerFailure(changes));
        }
        if P::OUTLIVED_BY_MACHINE {
            self.leave_messages(node, last_messages);
        }
        if (kept.0 < kept.1 || crash.lost_disk) && self.property_results.would_give_up_more(crash.lost_disk) {
            // The loss is no excuse for what clients have seen until now.
            self.properties.on_history(self.now, &self.clients.history, &mut self.property_results);
            self.property_results.note_data_loss(crash.lost_disk);
        }
        self.world_event(&WorldEvent::Crash { node, lost_disk: crash.lost_disk || crash.wiped });
    }

    /// Returns what the operating system sends for a process that is killed.
    fn kill_process(&mut self, node: NodeId) -> Vec<(NodeId, P::Msg)> {
        let slot = &mut self.nodes.0[node.index()];
        let now = slot.local(self.now);
        let Some(state) = slot.state.as_mut().filter(|_| P::OUTLIVED_BY_MACHINE) else { return Vec::new() };
        state.leave_behind(now, &mut slot.disk);
        state.last_messages()
    }

    /// Discards a node's memory, its timers and all effects that have not left. The node does not restart by itself.
    pub(super) fn stop_node(&mut self, node: NodeId) {
        self.end_termination(node);
        let slot = &mut self.nodes.0[node.index()];
        slot.state = None;
        slot.status = Status::Removed;
        slot.timers.clear();
        orphan_writes(slot);
        if let Some(cold) = &mut slot.cold {
            cold.held_effects.clear();
            cold.inbox.clear();
            cold.due_in_turn.clear();
            cold.work = Work::Idle;
            cold.pauses = 0;
            cold.boot_when_synced = false;
        }
        slot.update_plain();
    }

    pub(super) fn restart(&mut self, node: NodeId, life: u32) {
        let slot = &self.nodes.0[node.index()];
        let held = slot.cold.as_ref().is_some_and(|cold| self.now < cold.down_until);
        if slot.status == Status::Down && slot.life == life && !held && !self.phase_state.is_outside_core(node) {
            self.restart_now(node);
        }
    }

    /// Recovery syncs what it reads: all writes of a crashed process must be on the disk before the node boots again.
    pub(super) fn restart_now(&mut self, node: NodeId) {
        let cached = self.nodes.0[node.index()].cold.as_mut().map(|cold| std::mem::take(&mut cold.cached));
        for (_, write) in cached.into_iter().flatten() {
            self.issue_write(node, write, Sync::Silent);
        }
        let slot = &mut self.nodes.0[node.index()];
        if let Some(cold) = &mut slot.cold {
            cold.boot_when_synced = !cold.unsynced.is_empty();
            if cold.boot_when_synced {
                return;
            }
            if let Some(entry) = cold.latent_error.take() {
                let entry_of_plan = &self.plan.timeline[entry as usize];
                let what = if let Fault::Damage { what, .. } = entry_of_plan.kind { what } else { Damage::Bit };
                let mut rng = self.plan.entry_rng(&entry_of_plan.id).fold_in_str("damage").stream();
                if !slot.disk.damage(what, &mut rng) {
                    self.no_effect_on(entry, node, "its protocol does not model disk damage");
                }
            }
        }
        self.boot(node);
    }
}

/// Decides how many of some changes in the page cache survive a machine crash.
pub(super) fn survivors(unsynced: fault::Unsynced, key: RngKey) -> impl FnMut(u64) -> u64 {
    let mut rng = key.fold_in_str("cache").stream();
    move |changes| match unsynced {
        fault::Unsynced::None => 0,
        fault::Unsynced::All | fault::Unsynced::Only(_) => changes,
        fault::Unsynced::Prefix | fault::Unsynced::Independent => rng.below(changes + 1),
    }
}

/// Applies the unsynced records that survive a machine crash. Returns how many survive, and how many there were.
fn apply_surviving_writes<P: Process>(
    slot: &mut super::node::Slot<P>,
    keep: fault::Unsynced,
    key: RngKey,
) -> (u64, u64) {
    let Some(cold) = &mut slot.cold else { return (0, 0) };
    cold.disk_epoch += 1;
    (cold.synced_by, cold.stalled) = (Time::ZERO, 0);
    let mut records = Vec::new();
    while let Some(unsynced) = cold.unsynced.pop_front() {
        records.push(unsynced.write);
    }
    while let Some((_, write)) = cold.cached.pop_front() {
        records.push(write);
    }
    if P::Disk::HAS_PAGE_CACHE && matches!(keep, fault::Unsynced::Prefix | fault::Unsynced::Independent) {
        // All writes are in the page cache, and no sync is finished. The disk itself decides what survives.
        records.into_iter().filter(|write| !P::Disk::flushes(write)).for_each(|write| slot.disk.apply(write));
        return (0, 0);
    }
    let total = records.len() as u64;
    let survives = draw_surviving_writes(&records.iter().map(P::Disk::file).collect::<Vec<u8>>(), keep, key);
    let mut kept = 0;
    for (write, survives) in records.into_iter().zip(survives) {
        if survives {
            slot.disk.apply(write);
            kept += 1;
        }
    }
    (kept, total)
}

/// Returns for each record whether it survives. `files` holds the file of each record, in write order.
fn draw_surviving_writes(files: &[u8], keep: fault::Unsynced, key: RngKey) -> Vec<bool> {
    let total = files.len() as u64;
    match keep {
        fault::Unsynced::None => vec![false; files.len()],
        fault::Unsynced::All => vec![true; files.len()],
        fault::Unsynced::Only(bits) => (0..total).map(|place| place < 64 && bits >> place & 1 == 1).collect(),
        fault::Unsynced::Prefix => {
            let kept = scale(key.bits(), total + 1);
            (0..total).map(|place| place < kept).collect()
        }
        fault::Unsynced::Independent => {
            let of_file = |file: u8| files.iter().filter(|&&other| other == file).count() as u64;
            let mut kept: Vec<(u8, u64)> = Vec::new();
            let mut draw = |&file: &u8| {
                let place = kept.iter().position(|&(known, _)| known == file).unwrap_or_else(|| {
                    kept.push((file, scale(key.fold_in(u64::from(file) + 1).bits(), of_file(file) + 1)));
                    kept.len() - 1
                });
                let survives = kept[place].1 > 0;
                kept[place].1 = kept[place].1.saturating_sub(1);
                survives
            };
            files.iter().map(&mut draw).collect()
        }
    }
}

/// Marks the writes of a process that has crashed: they still reach the disk, but no node is notified.
fn orphan_writes<P: Process>(slot: &mut super::node::Slot<P>) {
    let Some(cold) = &mut slot.cold else { return };
    for unsynced in &mut cold.unsynced {
        unsynced.kind = Sync::Silent;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedstorm_base::rng::Seed;

    #[test]
    fn a_crash_keeps_a_prefix() {
        let mut lengths = [0; 4];
        for seed in 0..400 {
            let kept = draw_surviving_writes(&[0, 1, 0], fault::Unsynced::Prefix, RngKey::new(Seed(seed)));
            let length = kept.iter().take_while(|&&kept| kept).count();
            assert!(kept[length..].iter().all(|&kept| !kept));
            lengths[length] += 1;
        }
        assert!(lengths.iter().all(|&n| n > 60), "{lengths:?}");
    }

    #[test]
    fn files_lose_independently_and_keep_their_order() {
        let mut apart = 0;
        for seed in 0..200 {
            let kept = draw_surviving_writes(&[0, 1, 0, 1], fault::Unsynced::Independent, RngKey::new(Seed(seed)));
            assert!(kept[0] || !kept[2]);
            assert!(kept[1] || !kept[3]);
            apart += u32::from(kept[0] != kept[1]);
        }
        assert!(apart > 20, "{apart}");
    }

    #[test]
    fn all_or_nothing() {
        assert_eq!(draw_surviving_writes(&[0, 0], fault::Unsynced::None, RngKey::new(Seed(0))), [false, false]);
        assert_eq!(draw_surviving_writes(&[0, 0], fault::Unsynced::All, RngKey::new(Seed(0))), [true, true]);
    }
}
