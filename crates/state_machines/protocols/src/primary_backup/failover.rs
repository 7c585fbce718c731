//! Failover: servers read the view regularly, and one of them becomes primary when there is none.
//!
//! The right to serve is a lease, and the key `serving` exists as long as it lasts. When it is gone, a server that has
//! a complete copy asks the others how far they are. From then on, they do not follow the old primary any more. The one
//! that is furthest takes over: in one transaction, it creates the key `serving` under a lease of its own and records
//! the next view. Of several servers that try, one succeeds.

use super::message::{Fact, Message, Timer};
use super::promotion::successor;
use super::server::{Role, Server, is_fenced, needed};
use super::view::{CopyId, View, position, serving, view};
use super::{PrimaryBackup, Replication};
use crate::coordination::{Action, Answer, Compare, Field, LeaseId, Name, Op, Outcome, Relation, Reply, Revision, Txn};
use crate::raft::Position;
use seedstorm_base::ids::{NodeId, OpId};
use seedstorm_base::vec_map::VecMap;
use seedstorm_model::process::Io;

/// What a server has asked the monitors.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum Question {
    /// The current view, and which server is primary.
    Look,
    /// To become primary, with these copies.
    TakeOver(Vec<CopyId>),
    /// As primary, to go on with these copies.
    Change(Vec<CopyId>),
}

/// The copies that have answered how far they are.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Candidacy {
    answers: VecMap<CopyId, Position>,
}

pub(super) fn equals(key: Name, field: Field, with: String) -> Compare {
    Compare { key, field, relation: Relation::Equal, with: with.into() }
}

impl Server {
    pub(super) fn look(&mut self, io: &mut Io<'_, PrimaryBackup>) {
        io.arm(Timer::Look, io.config().params.keep_alive);
        if !self.sessions[0].is_busy() {
            self.question = Question::Look;
            let mut look = Txn { then: vec![Action::Get(view()), Action::Get(serving())], ..Txn::default() };
            self.exchange_position(&mut look, io);
            self.sessions[0].ask(look.into(), io);
        }
    }

    pub(super) fn on_answer(&mut self, id: OpId, reply: Reply, io: &mut Io<'_, PrimaryBackup>) {
        let [views, leases] = &mut self.sessions;
        if let Some(answer) = leases.on_reply(id, reply.clone(), io) {
            return self.on_lease(&answer, io);
        }
        let Some(answer) = views.on_reply(id, reply, io) else { return };
        self.told_at = io.now();
        let Answer::Txn { revision, succeeded, results } = answer else {
            // Its lease ended before it could take over.
            return self.step_down(io);
        };
        match std::mem::replace(&mut self.question, Question::Look) {
            Question::Look => self.on_view(results, io),
            // The answer may be so late that others have served since.
            Question::TakeOver(copies) if succeeded && revision >= self.follows => {
                self.lead(View { number: revision, copies }, io);
            }
            Question::TakeOver(_) => self.role = Role::Backup,
            Question::Change(copies) if succeeded => self.on_changed(View { number: revision, copies }, io),
            Question::Change(_) => self.step_down(io),
        }
    }

    fn on_view(&mut self, results: Vec<Outcome>, io: &mut Io<'_, PrimaryBackup>) {
        let items = results.into_iter().flat_map(|found| match found {
            Outcome::Items(items) => items,
            _ => Vec::new(),
        });
        self.serving = None;
        for (key, item) in items {
            if key == serving() {
                self.serving = item.value.text().parse().ok().map(NodeId);
            } else if key == position() {
                self.reported = item.value.text().parse().unwrap_or(0);
            } else if item.modified > self.view.number {
                // Another server has recorded this view.
                self.step_down(io);
                self.view = View::stored(&item);
            }
        }
        let may_serve = self.serving == Some(io.me());
        match self.role {
            Role::Primary(_) if !may_serve && is_fenced(io) => self.step_down(io),
            Role::Backup if io.config().params.no_failover.contains(io.me()) => {}
            Role::Backup if self.serving.is_none() && (self.view.number == 0 || self.view.has(self.copy)) => {
                self.campaign(io);
            }
            _ => {}
        }
    }

    fn campaign(&mut self, io: &mut Io<'_, PrimaryBackup>) {
        let after = self.view.number;
        self.follows = self.follows.max(after + 1);
        self.sessions[1].forget();
        self.role = Role::Candidate(Candidacy { answers: VecMap::from_iter([(self.copy, self.log.last())]) });
        for copy in self.view.copies.iter().filter(|&&copy| copy != self.copy) {
            io.send(copy.server, Message::HowFar { after });
        }
        io.arm(Timer::Decide, io.config().params.timeout);
    }

    pub(super) fn on_how_far(&mut self, from: NodeId, after: Revision, io: &mut Io<'_, PrimaryBackup>) {
        if is_fenced(io) {
            self.follows = self.follows.max(after + 1);
            if self.is_primary() && self.view.number <= after {
                self.step_down(io);
            }
        }
        // The others need not wait for one that cannot take over.
        if !self.is_primary() && io.now().since(self.told_at) <= io.config().params.ttl {
            io.send(from, Message::SoFar { after, copy: self.copy, last: self.log.last() });
        }
    }

    pub(super) fn on_so_far(&mut self, after: Revision, copy: CopyId, last: Position) {
        if let Role::Candidate(candidacy) = &mut self.role
            && after == self.view.number
            && self.view.has(copy)
        {
            candidacy.answers.insert(copy, last);
        }
    }

    /// Takes over if it is the best successor, and if one of those who answered must have all confirmed writes.
    pub(super) fn decide(&mut self, io: &mut Io<'_, PrimaryBackup>) {
        let Role::Candidate(Candidacy { answers }) = &self.role else { return };
        let has_answered = |copy: &&CopyId| answers.contains_key(copy);
        let is_enough = match self.view.copies.split_first() {
            None => true,
            Some((primary, _)) if has_answered(&primary) => true,
            Some((_, backups)) => {
                let missing = backups.len() - backups.iter().filter(has_answered).count();
                io.config().params.replication == Replication::Asynchronous
                    || missing < needed(backups.len(), io).max(1)
            }
        };
        if !is_enough || successor(answers, (self.reported, self.view.copies.first()), io.config()) != Some(self.copy) {
            self.role = Role::Backup;
            return;
        }
        self.asked_at = io.now();
        self.lease = LeaseId(self.sessions[1].unique(self.sessions[1].asked()));
        self.sessions[1].ask(Op::Grant(self.lease, io.config().params.ttl), io);
    }

    fn on_lease(&mut self, answer: &Answer, io: &mut Io<'_, PrimaryBackup>) {
        match (&mut self.role, answer) {
            (Role::Candidate(_), Answer::Lease(_)) => self.take_over(io),
            (Role::Primary(_), Answer::Lease(_)) => self.on_renewed(io),
            (Role::Primary(_), _) if is_fenced(io) => self.step_down(io),
            (Role::Candidate(_), _) => self.role = Role::Backup,
            _ => {}
        }
    }

    fn take_over(&mut self, io: &mut Io<'_, PrimaryBackup>) {
        let mut copies = self.view.copies.clone();
        copies.retain(|&copy| copy != self.copy);
        copies.insert(0, self.copy);
        let take = Txn {
            compare: vec![
                equals(serving(), Field::Created, "0".to_owned()),
                equals(view(), Field::Modified, self.view.number.to_string()),
            ],
            then: vec![
                Action::Put(serving(), io.me().0.to_string().into(), Some(self.lease)),
                Action::Put(view(), View::text(&copies), None),
            ],
            otherwise: Vec::new(),
        };
        self.question = Question::TakeOver(copies);
        self.sessions[0].ask(take.into(), io);
    }

    /// Proposes other copies to the monitors.
    pub(super) fn propose(&mut self, copies: Vec<CopyId>, io: &mut Io<'_, PrimaryBackup>) {
        let change = Txn {
            compare: vec![
                equals(serving(), Field::Value, io.me().0.to_string()),
                equals(view(), Field::Modified, self.view.number.to_string()),
            ],
            then: vec![Action::Put(view(), View::text(&copies), None)],
            otherwise: Vec::new(),
        };
        self.question = Question::Change(copies);
        self.sessions[0].ask(change.into(), io);
    }

    /// Stops serving, or trying to.
    pub(super) fn step_down(&mut self, io: &mut Io<'_, PrimaryBackup>) {
        if let Role::Primary(_) = std::mem::replace(&mut self.role, Role::Backup) {
            io.fact(Fact::Demoted { view: self.view.number });
            self.serving = None;
            [Timer::Heartbeat, Timer::KeepAlive, Timer::LeaseEnds].into_iter().for_each(|timer| io.disarm(timer));
        }
    }

    /// Stops serving if its lease has ended. After a pause, other turns can come before that of the timer.
    pub(super) fn check_lease(&mut self, io: &mut Io<'_, PrimaryBackup>) {
        if self.is_primary() && is_fenced(io) && io.now().since(self.renewed_at) >= io.config().lease {
            self.step_down(io);
        }
    }
}
