//! A worker: it takes the lock, reads, computes, writes and releases the lock, again and again.

use super::message::{Fact, Message, Timer, UserFact};
use super::node::rest;
use super::session::Session;
use super::store::{StoreReply, StoreRequest, Updates};
use super::{Action, Answer, Compare, Coordination, Field, LeaseId, Name, Op, Relation, Reply, Revision, Txn};
use seedstorm_base::ids::OpId;
use seedstorm_model::process::Io;

/// A worker's memory.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Worker {
    /// Its session for the lock, and another for renewals, which must not wait.
    sessions: [Session; 2],
    /// Number of its present job.
    job: u64,
    stage: Stage,
    /// The condition and the value that all its attempts to lock share.
    is_free: Compare,
    name: Name,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Stage {
    Resting,
    /// It asks for a lease.
    Beginning,
    /// It asks for the lock, or waits to try again.
    Waiting,
    /// It has the lock with this token, and asks the store.
    Asking(Revision, StoreRequest),
    /// It computes from what it has read.
    Computing(Revision, Updates),
    /// It gives the lock back.
    Ending,
}

impl Worker {
    pub(super) fn boot(boots: u32, io: &mut Io<'_, Coordination>) -> Self {
        let sessions = [0, 1].map(|number| Session::new(number, boots, io));
        let is_free =
            Compare { key: "lock".into(), field: Field::Created, relation: Relation::Equal, with: "0".into() };
        let name = io.me().to_string().into();
        let mut worker = Self { sessions, job: 0, stage: Stage::Resting, is_free, name };
        worker.rest(io);
        worker
    }

    /// Its role, for reports and for faults that target it.
    pub(super) fn role(&self) -> &'static str {
        match self.stage {
            Stage::Resting | Stage::Beginning => "idle",
            Stage::Waiting => "waiting",
            Stage::Asking(..) | Stage::Computing(..) | Stage::Ending => "holder",
        }
    }

    pub(super) fn asked(&self) -> u64 {
        self.sessions[0].asked()
    }

    fn lease(&self) -> LeaseId {
        LeaseId(self.sessions[0].unique(self.job))
    }

    fn rest(&mut self, io: &mut Io<'_, Coordination>) {
        self.stage = Stage::Resting;
        io.disarm(Timer::KeepAlive);
        io.disarm(Timer::NoReply);
        rest(io);
    }

    pub(super) fn on_timer(&mut self, timer: Timer, io: &mut Io<'_, Coordination>) {
        match (timer, &self.stage) {
            (Timer::Again(number), _) => self.sessions[usize::from(number)].ask_again(io),
            (Timer::NoReply, Stage::Asking(..)) => self.ask_store(io),
            (Timer::KeepAlive, _) => self.keep_alive(io),
            (Timer::Continue, Stage::Resting) => {
                self.job += 1;
                self.stage = Stage::Beginning;
                let grant = Op::Grant(self.lease(), io.config().params.ttl);
                self.sessions[0].ask(grant, io);
            }
            (Timer::Continue, Stage::Waiting) => self.try_lock(io),
            (Timer::Continue, Stage::Computing(token, updates)) => {
                let mut updates = updates.0.to_vec();
                updates.push(self.sessions[0].unique(self.job));
                self.stage = Stage::Asking(*token, StoreRequest::Write(Updates(updates.into())));
                self.ask_store(io);
            }
            _ => {}
        }
    }

    fn keep_alive(&mut self, io: &mut Io<'_, Coordination>) {
        if !self.sessions[1].is_busy() {
            let lease = self.lease();
            self.sessions[1].ask(Op::KeepAlive(lease), io);
        }
        io.arm(Timer::KeepAlive, io.config().params.keep_alive);
    }

    /// Creates the key of the lock under its lease, unless it exists.
    fn try_lock(&mut self, io: &mut Io<'_, Coordination>) {
        let (key, is_free) = (self.is_free.key.clone(), self.is_free.clone());
        let take = Action::Put(key.clone(), self.name.clone(), Some(self.lease()));
        let txn = Txn { compare: vec![is_free], then: vec![take], otherwise: vec![Action::Get(key)] };
        self.sessions[0].ask(Op::Txn(txn), io);
    }

    pub(super) fn on_answer(&mut self, id: OpId, reply: Reply, io: &mut Io<'_, Coordination>) {
        let [locks, renewals] = &mut self.sessions;
        if renewals.awaits(id) {
            let answer = renewals.on_reply(id, reply, io);
            // Without its lease, it has no lock, and gives up.
            if matches!(answer, Some(Answer::NoLease(lease)) if lease == self.lease()) && self.stage != Stage::Resting {
                self.rest(io);
            }
            return;
        }
        let Some(answer) = locks.on_reply(id, reply, io) else { return };
        match (&self.stage, answer) {
            (Stage::Beginning, Answer::Lease(_)) => {
                self.stage = Stage::Waiting;
                io.arm(Timer::KeepAlive, io.config().params.keep_alive);
                self.try_lock(io);
            }
            (Stage::Waiting, Answer::Txn { revision, succeeded: true, .. }) => {
                io.fact(Fact::User(UserFact::Locked { token: revision }));
                self.stage = Stage::Asking(revision, StoreRequest::Read);
                self.ask_store(io);
            }
            (Stage::Waiting, Answer::Txn { .. }) => {
                rest(io);
            }
            (Stage::Resting, _) => {}
            _ => self.rest(io),
        }
    }

    fn ask_store(&self, io: &mut Io<'_, Coordination>) {
        let (Stage::Asking(token, request), Some(store)) = (&self.stage, io.group(2).next()) else { return };
        io.send(store, Message::Request(*token, request.clone()));
        io.arm(Timer::NoReply, io.config().params.timeout);
    }

    pub(super) fn on_store_reply(&mut self, token: Revision, reply: StoreReply, io: &mut Io<'_, Coordination>) {
        let Stage::Asking(mine, request) = &self.stage else { return };
        let is_read = *request == StoreRequest::Read;
        if *mine != token {
            return;
        }
        match reply {
            StoreReply::Holds(updates) if is_read => {
                self.stage = Stage::Computing(token, updates);
                io.disarm(Timer::NoReply);
                let [low, high] = io.config().params.work;
                io.arm_within(Timer::Continue, low, high);
            }
            StoreReply::Written if !is_read => self.release(io),
            StoreReply::Refused => self.release(io),
            StoreReply::Holds(_) | StoreReply::Written => {}
        }
    }

    fn release(&mut self, io: &mut Io<'_, Coordination>) {
        self.stage = Stage::Ending;
        io.disarm(Timer::NoReply);
        io.disarm(Timer::KeepAlive);
        let lease = self.lease();
        self.sessions[0].ask(Op::Revoke(lease), io);
    }
}
