//! Two-phase commit with presumed abort (Bernstein, Hadzilacos and Goodman, "Concurrency Control and Recovery in
//! Database Systems", 1987, section 7.4; Mohan, Lindsay and Obermarck, "Transaction Management in the R* Distributed
//! Database Management System", 1986, for presumed abort). [`commit`](super::commit) describes what happens before the
//! vote.
//!
//! **Phase 1.** The coordinator asks the participants to prepare. A participant that can commit *forces* the changes to
//! its log and votes yes. From then on, it is uncertain and keeps its locks. A participant that cannot commit votes no,
//! forces nothing, and has aborted.
//!
//! **Phase 2.** If all vote yes, the coordinator *forces* the commit to its log: at that instant, the transaction is
//! committed. It then tells the participants and the client. Each participant *forces* the commit, releases its locks
//! and acknowledges. When all have acknowledged, the coordinator writes an unforced record and forgets the transaction.
//! If any participant votes no, or is silent for too long, the coordinator tells all to abort, and forgets the
//! transaction at once.
//!
//! **Presumed abort.** The coordinator's log therefore contains a transaction only while it is committed and some
//! participant may still ask for the outcome. The coordinator answers questions about any other transaction with
//! "abort": it was aborted, or lost in a crash before it could be committed, and will never be committed. An abort need
//! not be forced or acknowledged. Current transactions are not presumed aborted, because their coordinator will decide.
//!
//! **Why all nodes decide alike.** A participant commits only because of the coordinator's record, or because of
//! another participant that did. That record is written before any node is told, and stays until no node will ask. A
//! participant that votes yes can apply the commit after any crash, and aborts only when told.
//!
//! **Blocking.** An uncertain participant cannot decide alone. If the coordinator is down after the vote, the
//! participant waits and keeps its locks. It asks the coordinator repeatedly, also right after a restart. If it is
//! *cooperative*, it also asks the other participants, whose names came with the request to prepare. A participant that
//! knows the outcome reports it. One that has not voted aborts and reports that. One that is uncertain as well does not
//! answer: if all reachable participants are uncertain, they wait (section 7.4, cooperative termination).
//!
//! The expected blocking time can be computed. A transaction blocks if the coordinator crashes after it has sent the
//! request to prepare and before it has sent the commit. With a constant delay `d` and sync latency `s`, this takes
//! `U = d + s + d + s` (request, participant's force, vote, coordinator's force). Suppose that the coordinator crashes
//! at rate `λ` and is down for exponential times with mean `1/μ`. Then a transaction blocks with probability
//! `1 − exp(−λU)`. It stays blocked until the restarted coordinator is asked, which happens at any time within the
//! interval `r` between questions. The coordinator crashes again before that with probability
//! `q = 1 − (1 − exp(−λr))/(λr)`, and then all starts anew. A participant is therefore blocked for
//! `(1/μ + q/λ)/(1 − q) + d` on average. `tests/protocols/commitment.rs` measures both.
//!
//! **Cost** for `n` participants, without the work: `4n` messages and `2n + 1` forced writes for a commit; `3n`
//! messages and at most `n` forced writes for an abort.
//!
//! Not included: hierarchies of coordinators, presumed commit, and coordinators that are also participants.

mod coordinator;
mod participant;
#[cfg(test)]
mod tests;

use serde::{Deserialize, Serialize};

use crate::commit::{
    BankLoad, Bug, CommitConfig, CommitNode, CommitParams, CoordinatorState, Fact, Log, Message, OngoingTxn, Op,
    ParticipantState, Record, Reply, Stage, TWO_PHASE_BUGS, Timer, all_nodes, bound, check, node_status, write_forced,
};
use seedstorm_base::ids::{NodeSet, OpId};
use seedstorm_base::time::Span;
use seedstorm_model::explain::{Explanation, RunRecord};
use seedstorm_model::process::{Io, NodeId, NodeStatus, Process, RandomSource};
use seedstorm_model::property::ClusterView;
use seedstorm_model::protocol::{BugInfo, Explorable, HealedTiming, InjectedBug, ParamError, Protocol, Setup, Timeout};
use seedstorm_model::view::{Row, ViewedNode};

/// Settings, under `params` in a scenario.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct TwoPhaseParams {
    /// How long a node waits for a reply before it assumes a failure. This must be more than twice the time that it
    /// takes to deliver a message, handle it and sync the resulting writes, including the node's backlog.
    pub timeout: Span,
    /// The interval at which nodes resend queries and notifications.
    pub retry: Span,
    /// Whether a participant that is uncertain of an outcome also queries other participants (cooperative termination).
    pub cooperative: bool,
    /// Initial balance of every account.
    pub opening: u32,
}

impl Default for TwoPhaseParams {
    fn default() -> Self {
        let CommitParams { timeout, retry, opening } = CommitParams::default();
        Self { timeout, retry, cooperative: true, opening }
    }
}

/// A coordinator or a participant, depending on the node's group.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct TwoPhase {
    is_coordinator: bool,
    log: Log,
    coordinator_state: CoordinatorState,
    participant_state: ParticipantState,
}

impl Process for TwoPhase {
    type Config = CommitConfig;
    type Msg = Message;
    type Timer = Timer;
    type Disk = Log;
    type Op = Op;
    type Reply = Reply;
    type Fact = Fact;

    fn boot(disk: &Log, io: &mut Io<'_, Self>) -> Self {
        let coordinates = io.config().coordinators.contains(&io.me());
        let mut node = Self {
            is_coordinator: coordinates,
            log: disk.clone(),
            coordinator_state: CoordinatorState::default(),
            participant_state: ParticipantState::default(),
        };
        if io.config().has_bug(Bug::VotesLost) {
            node.log.prepared.clear();
        }
        write_forced(&mut node.log, Record::Booted, io);
        node.coordinator_state.decided = node.log.commits;
        node.recover_participant(io);
        node.recover_coordinator(io);
        node
    }

    fn on_request(&mut self, id: OpId, op: Op, io: &mut Io<'_, Self>) {
        self.coordinator_state.request(&self.log, id, op, io);
    }

    fn on_message(&mut self, from: NodeId, message: Message, io: &mut Io<'_, Self>) {
        match message {
            Message::Work(txn, changes) => self.participant_state.work(&self.log, txn, changes, io),
            Message::Done(txn, life) => self.on_done(txn, from, life, io),
            Message::Refused(txn, refusal) => self.coordinator_state.work_refused(&mut self.log, txn, refusal, io),
            Message::Read(id, account) => self.participant_state.read(&self.log, (from, id), account, io),
            Message::Balance(id, balance) => CoordinatorState::balance(id, balance, io),
            Message::Prepare(txn, life, participants) => self.on_prepare((txn, life), participants, io),
            Message::Vote(txn, yes) => self.on_vote(txn, from, yes, io),
            Message::Decision(txn, outcome) => self.on_decision(txn, outcome, io),
            Message::Acked(txn) => self.on_acked(txn, from, io),
            Message::Inquire(txn) => self.on_inquire(txn, from, io),
            Message::Query(txn) => self.on_query(txn, from, io),
            // Messages of three-phase commit.
            Message::PreCommit(_)
            | Message::PreCommitted(_)
            | Message::StateRequest(_)
            | Message::State(..)
            | Message::Recovering(_) => {}
        }
    }

    fn on_timer(&mut self, timer: Timer, io: &mut Io<'_, Self>) {
        match timer {
            Timer::Answers(txn) => self.give_up(txn, io),
            Timer::Prepare(txn) => self.participant_state.give_up(&mut self.log, txn, io),
            Timer::Decision(txn) => self.on_decision_timeout(txn, io),
            Timer::Again(txn) => self.resend_commit(txn, io),
            Timer::Collect(_) => {}
        }
    }

    fn status(&self) -> NodeStatus {
        node_status(self.is_coordinator, &self.log, &self.coordinator_state)
    }
}

impl CommitNode for TwoPhase {
    fn participant_state(&self) -> &ParticipantState {
        &self.participant_state
    }

    fn log(&self) -> &Log {
        &self.log
    }

    fn coordinator_state(&self) -> &CoordinatorState {
        &self.coordinator_state
    }
}

impl Protocol for TwoPhase {
    type Node = Self;
    type Checks = check::OfTwoPhase;
    type Workload = BankLoad;
    type Params = TwoPhaseParams;

    const NAME: &'static str = "two_phase";
    const EXPLORABLE: Explorable<Self::Node, Self::Checks> = Explorable::YES;
    const ABOUT: &'static str =
        "two-phase commit with presumed abort (Bernstein et al., 1987; Mohan et al., 1986), for bank transfers";
    const GROUPS: &'static [&'static str] = &["coordinator", "participant"];
    const BUGS: &'static [BugInfo] = TWO_PHASE_BUGS;
    const ROLES: &'static [&'static str] = &["coordinator", "participant"];
    // Some of the facts and messages that the commit protocols share.
    const FACTS: &'static [&'static str] =
        &["begun", "worked", "refused", "read", "timed_out", "voted", "recovered", "decided", "ended"];
    const MESSAGES: &'static [&'static str] =
        &["work", "done", "refused", "read", "balance", "prepare", "vote", "decision", "acked", "inquire", "query"];
    const SHARED_PARAMS: &'static [&'static str] = &["opening"];
    const SOMETIMES: &'static [&'static str] = &["refused", "timed_out", "decided", "ended"];
    const PROGRESS_FACTS: &'static [&'static str] = &["decided"];

    #[cfg(feature = "schema")]
    fn schemas() -> seedstorm_model::protocol::Schemas {
        seedstorm_model::protocol::Schemas::of::<Self::Params, seedstorm_model::protocol::WorkloadParams<Self>>()
    }

    fn view_rows(node: &ViewedNode<'_, Self>, rows: &mut Vec<Row>) {
        *rows = crate::commit::view_rows::rows(node, |_, _| false);
    }

    fn explain(run: &RunRecord<'_, Self>) -> Option<Explanation> {
        Some(crate::commit::explain(run))
    }

    fn config(setup: &Setup<'_, TwoPhaseParams>) -> Result<CommitConfig, ParamError> {
        let TwoPhaseParams { timeout, retry, cooperative, opening } = *setup.params;
        let params = CommitParams { timeout, retry, opening };
        CommitConfig::new(&params, cooperative, setup.layout, InjectedBug::named(setup.bug))
    }

    fn timeouts(config: &CommitConfig) -> Vec<Timeout> {
        vec![Timeout::round_trip("timeout", config.params.timeout)]
    }

    fn doubts(config: &CommitConfig, hop: Span) -> Vec<ParamError> {
        crate::settings::too_short("timeout", config.params.timeout, hop).into_iter().collect()
    }

    fn core(
        _: &CommitConfig,
        nodes: ClusterView<'_, Self>,
        candidates: &NodeSet,
        _: &mut dyn RandomSource,
    ) -> Option<NodeSet> {
        all_nodes(nodes, candidates)
    }

    /// A coordinator gives up after two timeouts, and so does a participant that has not voted.
    fn bound(config: &CommitConfig, healed: &HealedTiming) -> Span {
        bound(config, 4, healed)
    }
}

/// A transaction that is committed but not yet acknowledged by all participants.
fn committing(id: OpId, participants: seedstorm_model::process::Voters) -> OngoingTxn {
    OngoingTxn::new(id, participants, Stage::Committing)
}
