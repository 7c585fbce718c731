//! What a user can do with a run that has stopped: export files, and go on with a branch.
//!
//! Only nodes with a simulated operating system need this, so other protocols get none of its code.

use super::Sim;
use super::disk::survivors;
use super::event::Event;
use super::node::Slot;
use crate::capture;
use seedstorm_base::ids::NodeId;
use seedstorm_base::rng::{RngKey, Seed};
use seedstorm_base::time::Time;
use seedstorm_model::fault::Unsynced;
use seedstorm_model::process::capture::{NodeEvent, Survival, UnsyncedChange};
use seedstorm_model::process::computer::Computer;
use seedstorm_model::process::turn::Input;
use seedstorm_model::process::{Durable, Process};
use seedstorm_model::property::Properties;
use seedstorm_model::workload::Workload;

/// The records that a node has written, and that have not reached its disk.
fn pending<P: Process>(slot: &Slot<P>) -> Vec<&<P::Disk as Durable>::Write> {
    let Some(cold) = &slot.cold else { return Vec::new() };
    cold.unsynced.iter().map(|it| &it.write).chain(cold.cached.iter().map(|(_, write)| write)).collect()
}

/// The disk of a node once all that it has written is in the page cache. No pending sync has finished.
fn with_pending<P: Process>(slot: &Slot<P>) -> P::Disk {
    let mut disk = slot.disk.clone();
    pending(slot).into_iter().filter(|write| !P::Disk::flushes(write)).for_each(|write| disk.apply(write.clone()));
    disk
}

/// For example `lost: create /data/log; kept: rename /data/a to /data/b`.
pub(super) fn summary_of(changes: &[UnsyncedChange]) -> String {
    const SHOWN: usize = 8;
    let listed = |survival: Survival| {
        let all: Vec<&str> = changes.iter().filter(|it| it.survival == survival).map(|it| &*it.change).collect();
        let more = if all.len() > SHOWN { format!(" and {} more", all.len() - SHOWN) } else { String::new() };
        (!all.is_empty()).then(|| format!("{survival}: {}{more}", all[..all.len().min(SHOWN)].join(", ")))
    };
    [Survival::Kept, Survival::Torn, Survival::Lost].into_iter().filter_map(listed).collect::<Vec<_>>().join("; ")
}

impl<P: Process, C: Properties<P>, W: Workload<P>> Sim<P, C, W> {
    /// What a power failure is about to do to the files of a node, if anybody wants to know.
    pub(super) fn describe_loss(&self, node: NodeId, (unsynced, key): (Unsynced, RngKey)) -> Vec<UnsyncedChange> {
        let slot = &self.nodes.0[node.index()];
        if !P::Disk::HAS_PAGE_CACHE || self.tracer.is_none() && !capture::is_on() {
            return Vec::new();
        }
        slot.disk.describe_loss(&pending(slot), &mut survivors(unsynced, key))
    }

    /// The disk of a node before a power failure, and the path on it that is to be spared, if there is one.
    pub(super) fn spared_file(&self, node: NodeId) -> Option<(P::Disk, String)> {
        let path = P::Disk::HAS_PAGE_CACHE.then(|| capture::spared_path(node))??;
        Some((with_pending(&self.nodes.0[node.index()]), path))
    }

    /// Reports the files in a directory of a node, after a power failure if `kept` is given.
    pub(crate) fn export_files(&mut self, node: NodeId, directory: &str, kept: Option<(Unsynced, Seed)>) {
        if !P::Disk::HAS_PAGE_CACHE {
            return capture::report_at(self.now, node, NodeEvent::Exported(Err("it has no files".to_owned())));
        }
        self.advance_disk(node);
        let (now, slot) = (self.now, &mut self.nodes.0[node.index()]);
        let mut disk = with_pending(slot);
        if let Some((unsynced, seed)) = kept {
            disk.lose_cache(true, &mut survivors(unsynced, RngKey::new(seed)));
        }
        let whose = (self.configs.numbered(slot.config), node, slot.state.as_mut().filter(|_| kept.is_none()));
        let mut each = |file| capture::report_at(now, node, NodeEvent::File(file));
        let result = P::export(whose, (&disk, directory), &mut each);
        capture::report_at(now, node, NodeEvent::Exported(result));
    }

    /// Whether the next event begins the entry with this id. If so, the time advances to it.
    pub(crate) fn is_before_fault(&mut self, id: &str) -> bool {
        if !P::Disk::HAS_PAGE_CACHE || self.is_over() {
            return false;
        }
        let Some((at, order, event)) = self.queue.pop_until(self.phase_state.milestone().0) else { return false };
        let is_it = matches!(event, Event::FaultBegins { entry } if self.entry(entry).id == id);
        self.queue.push_with(at, order, event);
        self.now = if is_it { Time(at) } else { self.now };
        is_it
    }

    pub(crate) fn computer_of(&mut self, node: NodeId) -> Option<&mut dyn Computer> {
        self.nodes.0[node.index()].state.as_mut()?.computer()
    }

    pub(crate) fn branch_and_wake(&mut self, node: NodeId) {
        if P::HAS_SOCKETS {
            self.faults.stop_waiting();
            for slot in &mut self.nodes.0 {
                slot.cold().waiting_for_turn.clear();
                slot.update_plain();
            }
            self.input_outlined(node, Input::Wake);
        }
    }

    pub(crate) fn step_on_branch(&mut self, until: Time) -> bool {
        if !P::HAS_SOCKETS {
            return false;
        }
        self.phase_state.ending = None;
        let Some((at, order, event)) = self.queue.pop_until(until.0) else { return false };
        self.now = Time(at);
        self.property_results.set_now(self.now);
        if !matches!(event, Event::FaultBegins { .. } | Event::ClientTimer { .. } | Event::Orchestrate) {
            self.process_event(event, order);
        }
        true
    }

    /// Reports a message that leaves a node or reaches it.
    #[inline(always)]
    pub(super) fn capture_message(&self, [node, peer]: [NodeId; 2], is_sent: bool, msg: &P::Msg) {
        if P::HAS_SOCKETS
            && capture::is_on()
            && (is_sent || self.nodes.0[node.index()].is_up())
            && let Some(packet) = P::packet(msg)
        {
            let event = if is_sent { NodeEvent::Sent(peer, packet) } else { NodeEvent::Received(peer, packet) };
            capture::report_at(self.now, node, event);
        }
    }

    /// Lets what programs report count as that of this node, or of none.
    #[inline(always)]
    pub(super) fn capture_turn(now: Time, node: Option<NodeId>) {
        if P::Disk::HAS_PAGE_CACHE {
            capture::set_turn(node.map(|node| (now, node)));
        }
    }
}
