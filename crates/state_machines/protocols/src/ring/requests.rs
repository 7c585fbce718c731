//! How a member answers clients: it asks all copies of the key, and waits for a quorum of them (DeCandia and others,
//! "Dynamo", 2007, sections 4.5 and 4.6).

use super::Ring;
use super::entry::Entry;
use super::member::Member;
use super::message::{Fact, Message, Timer, Write};
use super::placement::{Owners, Place, place};
use super::tombstones::tombstone;
use super::workload::{Answer, Op, Reply};
use seedstorm_base::ids::{NodeId, OpId};
use seedstorm_model::process::{Io, Shared, WallTime};

/// An operation that a member coordinates.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Request {
    op: Op,
    place: Place,
    /// What was read so far, or what is written.
    entry: Shared<Entry>,
    is_writing: bool,
    /// The copies that have answered a read.
    answers: Vec<(NodeId, Shared<Entry>)>,
    /// The copies that have stored a write, or others for them.
    stored: Vec<NodeId>,
    is_answered: bool,
    is_late: bool,
}

impl Member {
    pub(super) fn on_request(&mut self, id: OpId, op: Op, io: &mut Io<'_, Ring>) {
        match self.answered.get(&id.client) {
            _ if self.requests.contains_key(&id) => return,
            Some((last, reply)) if *last == id.n => return io.reply(id, reply.clone()),
            Some((last, _)) if *last > id.n => return,
            _ => {}
        }
        if let Op::Leave(node) = op {
            // The monitors learn it with the next look.
            self.asked_to_leave.insert(node);
            return io.reply(id, if self.left.contains(&node) { Reply::Answer(Answer::Done) } else { Reply::Busy });
        }
        let place = place(op.key());
        if io.config().needs_copy(&op) {
            // Only a copy can number a write.
            let copies = self.readable(place, io);
            if !copies.contains(&io.me()) {
                let to = copies.get(io.choose(copies.len() as u64) as usize);
                return io.reply(id, to.map_or(Reply::Busy, |&to| Reply::Redirect(to)));
            }
            // Without its keys, it would take a late copy of a request for a new one.
            if !self.is_complete {
                return io.reply(id, Reply::Busy);
            }
        }
        let reads_first = io.config().reads_first(&op);
        let request = Request {
            op,
            place,
            entry: Shared::default(),
            is_writing: false,
            answers: Vec::new(),
            stored: Vec::new(),
            is_answered: false,
            is_late: false,
        };
        self.requests.insert(id, request);
        io.arm(Timer::Late(id), io.config().params.timeout);
        if reads_first { self.ask(id, io) } else { self.begin_write(id, io) }
    }

    /// Asks all copies that have not answered.
    pub(super) fn ask(&self, id: OpId, io: &mut Io<'_, Ring>) {
        let Some(request) = self.requests.get(&id) else { return };
        let (place, epoch) = (request.place, self.view.epoch);
        if !request.is_writing {
            for copy in self.readable(place, io) {
                if !request.answers.iter().any(|(node, _)| *node == copy) {
                    io.send(copy, Message::Get { id, epoch, place });
                }
            }
            return;
        }
        let entry = &request.entry;
        for copy in self.missing(request, io) {
            io.send(copy, Message::Put { id: Some(id), epoch, place, entry: entry.clone(), meant_for: None });
        }
    }

    /// Asks under a new view. Members that have left it may have removed what they had stored.
    pub(super) fn ask_anew(&mut self, id: OpId, io: &mut Io<'_, Ring>) {
        if let Some(request) = self.requests.get_mut(&id) {
            request.answers.clear();
            request.stored.clear();
        }
        self.ask(id, io);
    }

    /// The copies that have not stored a write.
    fn missing(&self, request: &Request, io: &Io<'_, Ring>) -> Owners {
        let [mut copies, after] = self.copies(request.place, io);
        if copies != after {
            copies.extend(after);
        }
        copies.sort_unstable();
        copies.dedup();
        copies.retain(|copy| !request.stored.contains(copy));
        copies
    }

    pub(super) fn on_got(&mut self, from: NodeId, id: OpId, entry: Shared<Entry>, io: &mut Io<'_, Ring>) {
        let Some(request) = self.requests.get_mut(&id).filter(|request| !request.is_writing) else { return };
        if request.answers.iter().any(|(node, _)| *node == from) {
            return;
        }
        request.entry = Entry::merged(&request.entry, &entry, io.config());
        request.answers.push((from, entry));
        let answers = request.answers.len();
        if answers == io.config().params.read as usize && !request.is_answered {
            if request.op.is_read() {
                let answer = Answer::read(&request.op, &request.entry, io.config());
                self.answer(id, answer, io);
            } else {
                self.begin_write(id, io);
            }
        }
        if answers == io.config().params.copies as usize && self.requests[&id].op.is_read() {
            self.finish_read(id, io);
        }
    }

    /// Sends copies what they lacked when it was read.
    fn finish_read(&mut self, id: OpId, io: &mut Io<'_, Ring>) {
        let Some(request) = self.requests.remove(&id) else { return };
        io.disarm(Timer::Late(id));
        if !io.config().params.read_repair {
            return;
        }
        let entry = request.entry;
        for (node, _) in request.answers.iter().filter(|(_, had)| *had != entry) {
            let (place, epoch) = (request.place, self.view.epoch);
            io.send(*node, Message::Put { id: None, epoch, place, entry: entry.clone(), meant_for: None });
        }
    }

    fn begin_write(&mut self, id: OpId, io: &mut Io<'_, Ring>) {
        let Some(place) = self.requests.get(&id).map(|request| request.place) else { return };
        let is_copy = self.copies(place, io).iter().any(|copies| copies.contains(&io.me()));
        let Some(request) = self.requests.get_mut(&id) else { return };
        (request.is_writing, request.is_late) = (true, false);
        io.arm(Timer::Late(id), io.config().params.timeout);
        let value = match &request.op {
            Op::Write(_, value) => value.clone(),
            Op::Delete(_) => tombstone(),
            op => (request.entry.number() + op.amount()).to_string().into(),
        };
        if !io.config().needs_copy(&request.op) {
            request.entry = Entry::stamped((io.wall(), id), value).into();
            return self.ask(id, io);
        }
        // Its own copy has the write before any other copy hears of it. If the members have changed, the client asks
        // one that still has a copy.
        if !is_copy {
            self.requests.remove(&id);
            return;
        }
        let mut own = self.entries.get(&place).map(|own| (**own).clone()).unwrap_or_default();
        if io.config().reads_first(&request.op) {
            own.merge(&request.entry, io.config());
            // Only the age of a tombstone depends on the clock.
            let at = if matches!(request.op, Op::Delete(_)) { io.wall() } else { WallTime(0) };
            own.overwrite(&request.entry, (self.name, self.numbered), (at, id), value);
        } else {
            own.add(self.name, id, request.op.amount());
        }
        let own = Shared::from(own);
        request.entry = own.clone();
        self.store(vec![(place, own)], io);
        self.ask(id, io);
    }

    /// A copy has stored a write, or another node has done so for it.
    pub(super) fn on_stored(&mut self, copy: NodeId, id: OpId, io: &mut Io<'_, Ring>) {
        let Some(request) = self.requests.get_mut(&id).filter(|request| request.is_writing) else { return };
        if !request.stored.contains(&copy) {
            request.stored.push(copy);
        }
        let request = &self.requests[&id];
        let copies = self.copies(request.place, io);
        let stored = |copies: &Owners| copies.iter().filter(|copy| request.stored.contains(copy)).count();
        let is_everywhere = copies.iter().all(|copies| stored(copies) == copies.len());
        if !request.is_answered && copies.iter().all(|copies| stored(copies) >= io.config().params.write as usize) {
            let (place, entry, by) = (request.place, request.entry.clone(), request.stored.clone());
            io.fact(Fact::Written { place, entry, by });
            self.answer(id, Answer::Done, io);
        }
        if is_everywhere {
            self.requests.remove(&id);
            io.disarm(Timer::Late(id));
        }
    }

    fn answer(&mut self, id: OpId, answer: Answer, io: &mut Io<'_, Ring>) {
        let reply = Reply::Answer(answer);
        if let Some(request) = self.requests.get_mut(&id) {
            request.is_answered = true;
        }
        self.answered.insert(id.client, (id.n, reply.clone()));
        io.reply(id, reply);
    }

    /// Some copies have not answered in time. They are asked once more, and another node stores a write for each.
    pub(super) fn on_late(&mut self, id: OpId, io: &mut Io<'_, Ring>) {
        let Some(request) = self.requests.get_mut(&id) else { return };
        if std::mem::replace(&mut request.is_late, true) || request.is_answered && !request.is_writing {
            return if request.is_writing { drop(self.requests.remove(&id)) } else { self.finish_read(id, io) };
        }
        if request.is_writing {
            self.hand_off(id, io);
        }
        self.ask(id, io);
        io.arm(Timer::Late(id), io.config().params.timeout);
    }

    /// Hands a write to the next nodes after the copies, for those that have not answered (hinted hand-off).
    fn hand_off(&mut self, id: OpId, io: &mut Io<'_, Ring>) {
        let Some(request) = self.requests.get(&id) else { return };
        let (missing, [before, after]) = (self.missing(request, io), self.copies(request.place, io));
        let all = before.len() + after.len() + missing.len();
        let next = self.placements[1].owners(request.place, all, io.config()).into_iter();
        let is_free = |node: &NodeId| !before.contains(node) && !after.contains(node);
        let (place, epoch, entry) = (request.place, self.view.epoch, &request.entry);
        for (node, copy) in next.filter(is_free).zip(missing) {
            let put = Message::Put { id: Some(id), epoch, place, entry: entry.clone(), meant_for: Some(copy) };
            io.send(node, put);
        }
    }

    /// Passes on what it has stored for others. If they do not have the key any more, another copy gets it.
    pub(super) fn pass_on(&mut self, io: &mut Io<'_, Ring>) {
        let hints = self.hints.clone();
        for ((node, place), entry) in hints {
            let [before, after] = self.copies(place, io);
            if !before.contains(&node) && !after.contains(&node) {
                self.keep_for(after[0], place, entry, io);
                self.hints.remove(&(node, place));
                io.persist(Write::Hint(node, place, None));
                continue;
            }
            let epoch = self.view.epoch;
            io.send(node, Message::Put { id: None, epoch, place, entry, meant_for: Some(node) });
        }
    }

    pub(super) fn on_passed_on(&mut self, node: NodeId, place: Place, hash: u64, io: &mut Io<'_, Ring>) {
        if self.hints.get(&(node, place)).is_some_and(|entry| entry.content_hash() == hash) {
            self.hints.remove(&(node, place));
            io.persist(Write::Hint(node, place, None));
        }
    }
}
