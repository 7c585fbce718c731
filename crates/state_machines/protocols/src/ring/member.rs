//! A member of the ring: what it has, and how it answers other members.

use std::collections::BTreeMap;

use super::Ring;
use super::bugs::Bug;
use super::entry::Entry;
use super::message::{Disk, Entries, Fact, Message, Timer, Write};
use super::placement::{Owners, Place, Placement};
use super::requests::Request;
use super::tombstones::has_expired;
use super::view::{Members, View};
use super::workload::Reply;
use crate::coordination::{Instance, Revision, Session, next_boot};
use crate::primary_backup::CopyId;
use seedstorm_base::ids::{ClientId, NodeId, OpId};
use seedstorm_base::time::Span;
use seedstorm_base::vec_map::{VecMap, VecSet};
use seedstorm_model::process::{Io, MonotonicTime, NodeStatus, Shared};

/// A member's memory.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Member {
    /// The name under which it numbers writes and counts. It is new whenever the node has lost or removed keys: others
    /// may know larger numbers under the old name.
    pub(super) name: CopyId,
    /// The highest number that it has given to a write of a key that it has forgotten.
    pub(super) numbered: u64,
    pub(super) lease: Instance,
    /// Its session with the monitors for the view.
    pub(super) session: Session,
    /// Whether it has proposed a view, and not asked for one.
    pub(super) is_proposing: bool,
    pub(super) asked_at: MonotonicTime,
    /// When its present lease began.
    pub(super) registered_at: MonotonicTime,
    /// The time of its last question for the view that was answered.
    pub(super) looked_at: Option<MonotonicTime>,
    pub(super) view: Shared<View>,
    /// The members before and after the change, with their points on the ring.
    pub(super) placements: [Shared<Placement>; 2],
    /// Whether it has the keys of which it has copies. It does not have them after it has lost its disk.
    pub(super) is_complete: bool,
    /// The copies of the keys that it lacks, the members that have sent theirs, and whether these have all of them.
    pub(super) sources: VecSet<Vec<NodeId>>,
    pub(super) sent_by: VecMap<NodeId, bool>,
    /// Whether it must tell the monitors that it is ready for the next view.
    pub(super) has_arrived: bool,
    /// Number of keys that it had when this view began.
    pub(super) had: usize,
    pub(super) entries: BTreeMap<Place, Shared<Entry>>,
    /// What it has stored for others.
    pub(super) hints: BTreeMap<(NodeId, Place), Shared<Entry>>,
    /// The operations that it coordinates.
    pub(super) requests: BTreeMap<OpId, Request>,
    /// For each client, the last operation that it has answered.
    pub(super) answered: BTreeMap<ClientId, (u64, Reply)>,
    /// The members that an operator wants to leave, and those of which the monitors know this.
    pub(super) asked_to_leave: Members,
    pub(super) left: Members,
    /// Number of members with which it has compared its copies.
    pub(super) compared: usize,
}

impl Member {
    pub(super) fn boot(disk: &Disk, io: &mut Io<'_, Ring>) -> Self {
        let is_empty = disk.name == CopyId::default();
        let number = if io.config().injected_bug.is(Bug::OldName) { 1 } else { 1 + io.choose(1 << 31) as u32 };
        let name = if is_empty { CopyId { server: io.me(), disk: number } } else { disk.name };
        let boots = next_boot(disk.boots, io);
        let mut entries = disk.entries.clone();
        // A disk that is empty later has been lost.
        let is_new = is_empty && io.now() == MonotonicTime(0);
        let first = io.config().first_entries.get(io.me().index()).filter(|first| is_new && !first.is_empty());
        if let Some(first) = first {
            entries.extend(first.iter().cloned());
            io.persist(Write::Entries(first.clone()));
        }
        let is_complete = disk.is_complete || is_new;
        io.persist(Write::Boot(name, boots, is_complete));
        let is_first = disk.view.epoch == 0;
        let view = if is_first { io.config().first_view.clone() } else { disk.view.clone() };
        io.arm_within(Timer::Look, Span::ZERO, io.config().params.keep_alive);
        if io.config().params.repair > Span::ZERO {
            io.arm_within(Timer::Repair, Span::ZERO, io.config().params.repair);
        }
        let mut member = Self {
            name,
            numbered: disk.numbered,
            lease: Instance::boot(boots, io),
            session: Session::new(1, boots, io),
            is_proposing: false,
            asked_at: io.now(),
            registered_at: io.now(),
            looked_at: None,
            placements: [(); 2].map(|()| io.config().first_placement.clone()),
            view,
            is_complete,
            sources: VecSet::new(),
            sent_by: VecMap::new(),
            has_arrived: false,
            had: 0,
            entries,
            hints: disk.hints.clone(),
            requests: BTreeMap::new(),
            answered: BTreeMap::new(),
            asked_to_leave: Members::new(),
            left: Members::new(),
            compared: 0,
        };
        if !is_first {
            member.placements = member.placed(io);
        }
        if !is_first || !is_complete {
            member.prepare(io);
        }
        member.collect_tombstones(io);
        member
    }

    pub(super) fn on_timer(&mut self, timer: Timer, io: &mut Io<'_, Ring>) {
        match timer {
            Timer::Again(0) => self.lease.ask_again(io),
            Timer::Again(_) => self.session.ask_again(io),
            Timer::KeepAlive => self.lease.renew(io),
            Timer::Look => self.look(io),
            Timer::Late(id) => self.on_late(id, io),
            Timer::Repair => self.repair(io),
            Timer::Collect => self.collect_tombstones(io),
            Timer::Monitor(_) => {}
        }
    }

    pub(super) fn status(&self) -> NodeStatus {
        let is_member = self.view.after.contains(&self.name.server) || self.view.before.contains(&self.name.server);
        let role = if is_member { "member" } else { "outside" };
        NodeStatus { role, epoch: self.view.epoch, progress: self.entries.len() as u64 }
    }

    /// The view that it follows.
    #[must_use]
    pub fn view(&self) -> &View {
        &self.view
    }

    /// Whether a member has not left yet that an operator has removed, although others can have its copies.
    #[must_use]
    pub fn awaits_departure(&self, copies: usize) -> bool {
        self.view.after.len() > copies && !self.view.after.is_disjoint(&self.left)
    }

    /// What it has, by place.
    #[must_use]
    pub fn entries(&self) -> &BTreeMap<Place, Shared<Entry>> {
        &self.entries
    }

    /// The copies of a key before and after the change of members.
    pub(super) fn copies(&self, place: Place, io: &Io<'_, Ring>) -> [Owners; 2] {
        let count = io.config().params.copies as usize;
        let [before, after] = &self.placements;
        let owners = before.find_owners(place, count, io.config());
        if before == after {
            return [Owners::from_slice(&owners), owners];
        }
        [owners, after.find_owners(place, count, io.config())]
    }

    /// The copies that are read.
    pub(super) fn readable(&self, place: Place, io: &Io<'_, Ring>) -> Owners {
        let [before, after] = self.copies(place, io);
        if self.view.has_moved || io.config().injected_bug.is(Bug::EarlyRange) { after } else { before }
    }

    /// Whether it may answer a member with this view. It has looked at the view and renewed its lease so lately that it
    /// cannot have been removed since then.
    fn shares_view(&mut self, from: NodeId, epoch: Revision, io: &mut Io<'_, Ring>) -> bool {
        let lasts = |since| since < io.config().sure_for;
        let is_sure = self.looked_at.is_some_and(|at| lasts(io.now().since(at)))
            && self.lease.is_registered()
            && lasts(self.lease.renewed_since(io.now()));
        if epoch < self.view.epoch {
            io.send(from, Message::Outdated { epoch: self.view.epoch });
        } else if epoch > self.view.epoch {
            self.look(io);
        }
        is_sure && (epoch == self.view.epoch || io.config().injected_bug.is(Bug::OldRing))
    }

    pub(super) fn on_message(&mut self, from: NodeId, message: Message, io: &mut Io<'_, Ring>) {
        match message {
            Message::Get { id, epoch, place } => {
                if self.shares_view(from, epoch, io) && self.is_complete {
                    let entry = self.entries.get(&place).cloned().unwrap_or_default();
                    io.send(from, Message::Got { id, epoch, entry });
                }
            }
            Message::Put { id, epoch, place, entry, meant_for } => {
                if self.shares_view(from, epoch, io) {
                    let hash = entry.content_hash();
                    match meant_for {
                        Some(node) if node != io.me() => self.keep_for(node, place, entry, io),
                        _ => drop(self.absorb([(place, entry)], io)),
                    }
                    if id.is_some() || meant_for.is_some() {
                        let meant_for = meant_for.filter(|&node| node != io.me());
                        io.send(from, Message::Stored { id, epoch, place, hash, meant_for });
                    }
                }
            }
            Message::Got { id, epoch, entry } if epoch == self.view.epoch => self.on_got(from, id, entry, io),
            Message::Stored { id: None, place, hash, .. } => self.on_passed_on(from, place, hash, io),
            Message::Stored { id: Some(id), epoch, meant_for, .. } if epoch == self.view.epoch => {
                if meant_for.is_none() || io.config().params.sloppy {
                    self.on_stored(meant_for.unwrap_or(from), id, io);
                }
            }
            Message::Outdated { epoch } if epoch > self.view.epoch => self.look(io),
            Message::Fetch { epoch, by } => {
                if self.shares_view(from, epoch, io) {
                    let (entries, is_complete) = (self.entries_for(from, io), self.is_complete);
                    io.send(from, Message::Fetched { epoch, to: by, entries, is_complete });
                }
            }
            Message::Fetched { epoch, to, entries, is_complete } if epoch == self.view.epoch && to == self.name => {
                self.on_fetched(from, entries, is_complete, io);
            }
            Message::Compare { part, hashes } => self.on_compare(from, part, &hashes, io),
            Message::Differs { part, entries, asks } => self.on_differs(from, part, entries, asks, io),
            Message::Monitor(_)
            | Message::Got { .. }
            | Message::Stored { .. }
            | Message::Outdated { .. }
            | Message::Fetched { .. } => {}
        }
    }

    /// Merges these entries with its own. Returns the number of those that have changed.
    pub(super) fn absorb(
        &mut self,
        entries: impl IntoIterator<Item = (Place, Shared<Entry>)>,
        io: &mut Io<'_, Ring>,
    ) -> u64 {
        let mut changed: Entries = Vec::new();
        for (place, entry) in entries {
            let merged = match self.entries.get(&place) {
                Some(own) if *own == entry => continue,
                Some(own) => {
                    let merged = Entry::merged(own, &entry, io.config());
                    if merged == *own {
                        continue;
                    }
                    merged
                }
                None => entry,
            };
            changed.push((place, merged));
        }
        let count = changed.len() as u64;
        self.store(changed, io);
        count
    }

    /// Replaces entries. A tombstone that has expired removes its key.
    pub(super) fn store(&mut self, mut entries: Entries, io: &mut Io<'_, Ring>) {
        let expired = entries.extract_if(.., |(_, entry)| has_expired(entry, io));
        self.purge(expired.collect(), io);
        if !entries.is_empty() {
            self.entries.extend(entries.iter().cloned());
            io.persist(Write::Entries(entries));
        }
    }

    /// Stores an entry for another node.
    pub(super) fn keep_for(&mut self, node: NodeId, place: Place, mut entry: Shared<Entry>, io: &mut Io<'_, Ring>) {
        if let Some(earlier) = self.hints.get(&(node, place)) {
            entry = Entry::merged(earlier, &entry, io.config());
        }
        self.hints.insert((node, place), entry.clone());
        io.persist(Write::Hint(node, place, Some(entry)));
        io.fact(Fact::Hinted { node });
    }
}
