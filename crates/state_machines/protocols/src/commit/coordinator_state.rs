//! A coordinator's memory: current transactions, from the client's request to the vote.

use std::collections::BTreeMap;

use super::log::CompletedRequest;
use super::{Account, Bug, Change, CommitNode, Fact, Log, Message, Op, Outcome, Record, Refusal, Reply, Timer, Txn};
use seedstorm_base::ids::{ClientId, OpId};
use seedstorm_base::vec_map::VecMap;
use seedstorm_model::process::{Io, NodeId, Voters};

/// A coordinator's memory, in addition to its log.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct CoordinatorState {
    /// Number of transactions begun since the last boot.
    begun: u32,
    /// Number of transactions decided; of those before the last boot, only commits are counted.
    pub(crate) decided: u64,
    /// Current transactions.
    pub(crate) ongoing: BTreeMap<Txn, OngoingTxn>,
    /// Each client's last request since the last boot, and the last transaction for it.
    clients: BTreeMap<ClientId, (u64, Txn)>,
}

/// A current transaction.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct OngoingTxn {
    /// The request.
    pub id: OpId,
    /// The participants.
    pub participants: Voters,
    /// The current stage.
    pub stage: Stage,
    /// The participants that have answered in this stage.
    pub answered: Voters,
    /// The boot number under which each participant did its work.
    lives: VecMap<NodeId, u32>,
}

/// The stage of a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Stage {
    /// Participants do their work.
    Working,
    /// Participants vote.
    Voting,
    /// All have voted yes, and the participants are being told so.
    PreCommitting,
    /// It is committed, and participants acknowledge it.
    Committing,
    /// The coordinator has restarted and asks for the outcome.
    Recovering,
}

impl OngoingTxn {
    pub(crate) fn new(id: OpId, participants: Voters, stage: Stage) -> Self {
        Self { id, participants, stage, answered: Voters::NONE, lives: VecMap::new() }
    }

    /// Moves to another stage, in which no participant has answered yet.
    pub(crate) fn enter_stage(&mut self, stage: Stage) {
        self.stage = stage;
        self.answered = Voters::NONE;
    }

    /// Records an answer in this stage. Returns whether it was the last one.
    pub(crate) fn record_answer(&mut self, from: NodeId) -> bool {
        self.participants.contains(from) && self.answered.insert(from) && self.answered == self.participants
    }

    /// Asks each participant to vote, after all have done their work.
    pub(crate) fn open_vote<P: CommitNode>(&mut self, txn: Txn, io: &mut Io<'_, P>) {
        self.enter_stage(Stage::Voting);
        for (&node, &life) in self.lives.iter() {
            io.send(node, Message::Prepare(txn, life, self.participants));
        }
        io.arm(Timer::Answers(txn), io.config().params.timeout);
    }
}

impl CoordinatorState {
    /// Handles a client's request.
    pub(crate) fn request<P: CommitNode>(&mut self, log: &Log, id: OpId, op: Op, io: &mut Io<'_, P>) {
        let coordinator = io.config().coordinator(id.client);
        if io.me() != coordinator {
            return io.reply(id, Reply::Redirect(coordinator));
        }
        match op {
            Op::Balance(account) => io.send(io.config().participant_of(account), Message::Read(id, account)),
            Op::Transfer { from, to, amount } => self.transfer(log, id, (from, &to, amount), io),
        }
    }

    fn transfer<P: CommitNode>(
        &mut self,
        log: &Log,
        id: OpId,
        (from, to, amount): (Account, &[Account], u32),
        io: &mut Io<'_, P>,
    ) {
        let skips_check = io.config().has_bug(Bug::RepeatedRequest);
        match log.request_status(id).filter(|_| !skips_check) {
            Some(CompletedRequest::This) => return io.reply(id, Reply::Done),
            Some(CompletedRequest::Later) => return,
            None => {}
        }
        // Older copies of a request are outdated, and a current request will be answered anyway.
        if let Some(&(n, txn)) = self.clients.get(&id.client)
            && (n > id.n || n == id.n && self.ongoing.contains_key(&txn))
        {
            return;
        }
        let mut changes: VecMap<Account, i64> = VecMap::new();
        let pays_one = io.config().has_bug(Bug::OnePayee);
        for &payee in to {
            let payee = if pays_one { to[0] } else { payee };
            *changes.or_default(payee) += i64::from(amount);
            *changes.or_default(from) -= i64::from(amount);
        }
        self.begin(log, id, changes, io);
    }

    fn begin<P: CommitNode>(&mut self, log: &Log, id: OpId, changes: VecMap<Account, i64>, io: &mut Io<'_, P>) {
        self.begun += 1;
        let txn = Txn { coordinator: io.me(), life: log.life, n: self.begun };
        let mut by_node: VecMap<NodeId, Vec<Change>> = VecMap::new();
        for (account, amount) in changes {
            by_node.or_default(io.config().participant_of(account)).push((account, amount));
        }
        let participants: Voters = by_node.keys().copied().collect();
        self.clients.insert(id.client, (id.n, txn));
        self.ongoing.insert(txn, OngoingTxn::new(id, participants, Stage::Working));
        io.fact(Fact::Begun { txn, id, participants });
        for (node, changes) in by_node {
            io.send(node, Message::Work(txn, changes));
        }
        io.arm(Timer::Answers(txn), io.config().params.timeout);
    }

    /// Resumes a transaction from the log.
    pub(crate) fn resume(&mut self, txn: Txn, transaction: OngoingTxn) {
        let last = self.clients.entry(transaction.id.client).or_insert((transaction.id.n, txn));
        *last = (*last).max((transaction.id.n, txn));
        self.ongoing.insert(txn, transaction);
    }

    /// The transaction, if it is in this stage.
    pub(crate) fn ongoing_in_stage(&mut self, txn: Txn, stage: Stage) -> Option<&mut OngoingTxn> {
        self.ongoing.get_mut(&txn).filter(|transaction| transaction.stage == stage)
    }

    /// Records that a participant has done its work. Returns the transaction if all have.
    pub(crate) fn work_done(&mut self, txn: Txn, from: NodeId, life: u32) -> Option<&mut OngoingTxn> {
        let transaction = self.ongoing_in_stage(txn, Stage::Working)?;
        if !transaction.answered.contains(from) {
            transaction.lives.insert(from, life);
        }
        transaction.record_answer(from).then_some(transaction)
    }

    /// Handles a participant's refusal to do its work.
    pub(crate) fn work_refused<P: CommitNode>(
        &mut self,
        log: &mut Log,
        txn: Txn,
        refusal: Refusal,
        io: &mut Io<'_, P>,
    ) {
        let reply = match refusal {
            Refusal::Locked => Reply::Busy,
            Refusal::Overdrawn => Reply::Refused(refusal),
        };
        if self.ongoing_in_stage(txn, Stage::Working).is_some() {
            self.abort(log, txn, reply, io);
        }
    }

    /// Decides to abort. This is not forced, because a transaction without a logged decision can only abort.
    pub(crate) fn abort<P: CommitNode>(&mut self, log: &mut Log, txn: Txn, reply: Reply, io: &mut Io<'_, P>) {
        let Some(transaction) = self.ongoing.remove(&txn) else { return };
        io.disarm(Timer::Answers(txn));
        if log.coordinated.contains_key(&txn) {
            write_unforced(log, Record::Decided(txn, Outcome::Abort), io);
        }
        self.decided += 1;
        io.fact(Fact::Decided { txn, outcome: Outcome::Abort });
        send_decision(txn, transaction.participants, Outcome::Abort, io);
        // The client may have been answered before the restart, and would take this for the answer to its next attempt.
        if transaction.stage != Stage::Recovering || io.config().has_bug(Bug::AnswersAgain) {
            io.reply(transaction.id, reply);
        }
    }

    /// Answers a client that asked for a balance.
    pub(crate) fn balance<P: CommitNode>(id: OpId, balance: Option<i64>, io: &mut Io<'_, P>) {
        io.reply(id, balance.map_or(Reply::Busy, Reply::Balance));
    }
}

/// Sends the outcome to these nodes.
pub(crate) fn send_decision<P: CommitNode>(txn: Txn, nodes: Voters, outcome: Outcome, io: &mut Io<'_, P>) {
    for node in nodes.iter() {
        io.send(node, Message::Decision(txn, outcome));
    }
}

/// Writes a record and waits: later effects of the turn leave only when it is on the disk.
pub(crate) fn write_forced<P: CommitNode>(log: &mut Log, record: Record, io: &mut Io<'_, P>) {
    seedstorm_model::process::Durable::apply(log, record.clone());
    io.persist(record);
}

/// Writes a record that a crash may lose.
pub(crate) fn write_unforced<P: CommitNode>(log: &mut Log, record: Record, io: &mut Io<'_, P>) {
    seedstorm_model::process::Durable::apply(log, record.clone());
    io.write_unforced(record);
}
