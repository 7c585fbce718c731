//! How members join and leave while the ring serves.
//!
//! Members are registered with the monitors under leases. A member that sees that the registered nodes are others than
//! the members proposes a change. It takes three views ([`View`]), and goes on once all members have what they need for
//! the next one.

use super::Ring;
use super::member::Member;
use super::message::{Entries, Fact, Message, Timer, Write};
use super::placement::{Place, Placement};
use super::view::{ARRIVED, LEFT, Members, VIEW, View};
use crate::coordination::{Action, Answer, Compare, Field, Outcome, Relation, Reply, Txn, instances};
use crate::primary_backup::CopyId;
use seedstorm_base::ids::{NodeId, OpId};
use seedstorm_base::vec_map::{VecMap, VecSet};
use seedstorm_model::process::{Io, Shared};

impl Member {
    /// Asks the monitors for the view, and tells them if it has its keys.
    pub(super) fn look(&mut self, io: &mut Io<'_, Ring>) {
        io.arm(Timer::Look, io.config().params.keep_alive);
        if self.session.is_busy() {
            return;
        }
        let put = |list: &str, node: NodeId| {
            Action::Put(format!("{list}{}", node.0).into(), self.view.epoch.to_string().into(), None)
        };
        let mut then: Vec<Action> = self.asked_to_leave.difference(&self.left).map(|&node| put(LEFT, node)).collect();
        then.extend(self.has_arrived.then(|| put(ARRIVED, io.me())));
        then.push(Action::Get(VIEW.into()));
        then.extend([instances(), ARRIVED.into(), LEFT.into()].map(Action::List));
        self.has_arrived = false;
        (self.is_proposing, self.asked_at) = (false, io.now());
        self.session.ask(Txn { then, ..Txn::default() }.into(), io);
        let sources: Members = self.sources.iter().flatten().copied().collect();
        for node in sources.into_iter().filter(|node| self.sent_by.get(node) != Some(&true)) {
            io.send(node, Message::Fetch { epoch: self.view.epoch, by: self.name });
        }
    }

    pub(super) fn on_answer(&mut self, id: OpId, reply: Reply, io: &mut Io<'_, Ring>) {
        let was_registered = self.lease.is_registered();
        if self.lease.awaits(id) {
            self.lease.on_answer(id, reply.clone(), io);
        }
        if !was_registered && self.lease.is_registered() {
            // It may have been removed before, so it needs a look that began after this.
            (self.registered_at, self.looked_at) = (io.now(), None);
            self.look(io);
        }
        let Some(Answer::Txn { results, .. }) = self.session.on_reply(id, reply, io) else { return };
        if self.is_proposing {
            return self.look(io);
        }
        let (mut view, mut registered, mut have_arrived) = (None, Members::new(), Members::new());
        let items = results.into_iter().flat_map(|found| match found {
            Outcome::Items(items) => items,
            _ => Vec::new(),
        });
        let (instances, epoch) = (instances(), self.view.epoch.to_string());
        for (key, item) in items {
            let node = || key.text().rsplit('/').next().and_then(|node| node.parse().ok()).map(NodeId);
            if key.text() == VIEW {
                view = (item.modified > self.view.epoch).then(|| View::stored(&item));
            } else if key.text().starts_with(LEFT) {
                self.left.extend(node());
            } else if key.text().starts_with(instances.text()) {
                registered.extend(item.value.text().parse().ok().map(NodeId));
            } else if item.value.text() == epoch {
                have_arrived.extend(node());
            }
        }
        self.looked_at = Some(self.asked_at).filter(|&at| self.lease.is_registered() && at >= self.registered_at);
        if let Some(view) = view {
            self.adopt(view, io);
        } else if let Some(next) = self.next_view(registered, &have_arrived, io) {
            self.propose(&next, io);
        } else if self.view.is_changing() && self.sources.is_empty() && !have_arrived.contains(&io.me()) {
            // A late request of its own from before a restart may have replaced what it told the monitors.
            self.check_arrival(io);
        }
    }

    /// The view that should follow, if any.
    fn next_view(&self, registered: Members, have_arrived: &Members, io: &Io<'_, Ring>) -> Option<View> {
        let View { before, after, has_moved, .. } = &*self.view;
        // No member may still read the old copies when writes do not reach these any more.
        let leaving = before.iter().filter(|_| *has_moved);
        let is_ready = |node: &NodeId| have_arrived.contains(node) || *has_moved && !registered.contains(node);
        if self.view.is_changing() && after.iter().chain(leaving).all(is_ready) {
            let before = if *has_moved { after } else { before };
            return Some(View { before: before.clone(), has_moved: !has_moved, ..(*self.view).clone() });
        }
        // At first, members need time to register.
        let has_settled = io.now().0 >= io.config().params.ttl.times(2).0;
        let registered: Members = registered.difference(&self.left).copied().collect();
        let is_other = registered != *after && registered.len() >= io.config().params.copies as usize;
        (has_settled && !has_moved && is_other).then(|| View { after: registered, ..(*self.view).clone() })
    }

    fn propose(&mut self, next: &View, io: &mut Io<'_, Ring>) {
        let with = self.view.epoch.to_string().into();
        let is_unchanged = Compare { key: VIEW.into(), field: Field::Modified, relation: Relation::Equal, with };
        let change = Txn {
            compare: vec![is_unchanged],
            then: vec![Action::Put(VIEW.into(), next.text(), None)],
            otherwise: Vec::new(),
        };
        self.is_proposing = true;
        self.session.ask(change.into(), io);
    }

    /// The members of the view, with their points on the ring.
    pub(super) fn placed(&self, io: &Io<'_, Ring>) -> [Shared<Placement>; 2] {
        let place = |nodes: &Members| Shared::from(Placement::new(nodes.iter().copied().collect(), io.config()));
        let before = place(&self.view.before);
        let after = if self.view.is_changing() { place(&self.view.after) } else { before.clone() };
        [before, after]
    }

    /// Follows a new view.
    fn adopt(&mut self, view: View, io: &mut Io<'_, Ring>) {
        self.view = view.into();
        self.placements = self.placed(io);
        io.persist(Write::View(self.view.clone()));
        io.fact(Fact::Viewed(self.view.clone()));
        self.prepare(io);
        // Copies that follow this view do not answer questions of older ones.
        let pending: Vec<OpId> = self.requests.keys().copied().collect();
        for id in pending {
            self.ask_anew(id, io);
        }
        self.look(io);
    }

    /// Finds out what it lacks in a view, and removes what it does not need any more.
    pub(super) fn prepare(&mut self, io: &mut Io<'_, Ring>) {
        (self.had, self.sent_by, self.sources) = (self.entries.len(), VecMap::new(), VecSet::new());
        let me = io.me();
        for place in self.placements[0].parts(&self.placements[1], io.config()) {
            let [mut before, after] = self.copies(place, io);
            let has_it = self.is_complete && (before.contains(&me) || self.view.has_moved);
            if !has_it && (before.contains(&me) || after.contains(&me)) {
                before.retain(|node| *node != me);
                self.sources.insert(before.into_vec());
            }
        }
        self.sources.remove(&Vec::new());
        self.check_arrival(io);
        if !self.view.is_changing() {
            self.remove_others(io);
        }
    }

    /// Removes keys of which it has no copies any more. One of these gets what it had: if writes need few copies, no
    /// other may have a write.
    fn remove_others(&mut self, io: &mut Io<'_, Ring>) {
        let is_other = |place: &Place| !self.copies(*place, io)[0].contains(&io.me());
        let others: Vec<Place> = self.entries.keys().copied().filter(is_other).collect();
        let receiver = |&place: &Place| {
            let copies = &self.copies(place, io)[0];
            let has_no_hint = |copy: &&NodeId| !self.hints.contains_key(&(**copy, place));
            (*copies.iter().find(has_no_hint).unwrap_or(&copies[0]), place)
        };
        let others: Vec<(NodeId, Place)> = others.iter().map(receiver).collect();
        if !others.is_empty() {
            for &(receiver, place) in &others {
                self.hints.extend(self.entries.remove(&place).map(|entry| ((receiver, place), entry)));
            }
            if !io.config().injected_bug.is(super::bugs::Bug::OldName) {
                self.name = CopyId { disk: self.name.disk + 1, ..self.name };
            }
            io.persist(Write::Remove(others, self.name));
        }
    }

    /// The keys of which another member has copies before or after the change.
    pub(super) fn entries_for(&self, node: NodeId, io: &Io<'_, Ring>) -> Entries {
        let is_its = |place| self.copies(place, io).iter().any(|copies| copies.contains(&node));
        let own = self.entries.iter().filter(|&(&place, _)| is_its(place));
        own.map(|(&place, entry)| (place, entry.clone())).collect()
    }

    /// A member has sent keys that this one lacks.
    pub(super) fn on_fetched(&mut self, from: NodeId, entries: Entries, is_complete: bool, io: &mut Io<'_, Ring>) {
        if !self.sources.is_empty() {
            self.sent_by.insert(from, is_complete);
            self.absorb(entries, io);
            self.check_arrival(io);
        }
    }

    /// Goes on once it has all keys that it lacked. Of each, a quorum of the copies must have sent them, because one
    /// alone may lack a write. If too many have lost their disks, there is nothing to wait for once all have answered.
    fn check_arrival(&mut self, io: &mut Io<'_, Ring>) {
        let has_quorum = |copies: &Vec<NodeId>| {
            let needed = copies.len().min(io.config().params.read as usize);
            let sent = copies.iter().filter_map(|copy| self.sent_by.get(copy));
            sent.clone().filter(|&&is_complete| is_complete).count() >= needed || sent.count() == copies.len()
        };
        let is_member = self.view.before.contains(&io.me()) || self.view.after.contains(&io.me());
        if !is_member || !self.sources.iter().all(has_quorum) {
            return;
        }
        self.has_arrived = self.view.is_changing();
        if !self.sources.is_empty() && self.has_arrived {
            io.fact(Fact::Arrived { keys: self.entries.len().saturating_sub(self.had) as u64 });
        }
        self.sources.clear();
        if !std::mem::replace(&mut self.is_complete, true) {
            io.persist(Write::Complete);
        }
        if self.has_arrived {
            self.look(io);
        }
    }
}
