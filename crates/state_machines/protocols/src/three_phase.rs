//! Three-phase commit (Skeen, "Nonblocking Commit Protocols", 1981; Bernstein, Hadzilacos and Goodman, "Concurrency
//! Control and Recovery in Database Systems", 1987, section 7.5). [`commit`](super::commit) describes what happens
//! before the vote.
//!
//! Two-phase commit blocks because some node may have committed while others are uncertain: an uncertain node can then
//! neither commit nor abort alone. In three-phase commit, no node commits while any node that is up is uncertain (the
//! *non-blocking rule*). An additional phase ensures this.
//!
//! **Phase 1.** As in two-phase commit: the coordinator forces the transaction to its log and asks the participants to
//! vote. A participant that votes yes forces this first, and is then uncertain. If any participant votes no, or is
//! silent for too long, the coordinator aborts.
//!
//! **Phase 2.** If all have voted yes, the coordinator tells them so ([`Message::PreCommit`]). A participant that
//! receives this is no longer uncertain but *pre-committed*, and confirms it. Nothing is forced.
//!
//! **Phase 3.** When all participants have answered, or those that have not must be down, the coordinator forces the
//! commit and tells the participants, which force it as well.
//!
//! **Termination.** A participant that hears nothing for three timeouts assumes that the coordinator is down and leads
//! the termination itself: it asks the other participants for their states. The participant with the lowest number that
//! is up should lead. A participant that is asked by one with a higher number therefore begins itself, and the other
//! one gives way (an election after Garcia-Molina, "Elections in a Distributed Computing System", 1982). The leader
//! waits for one timeout and then knows the states of all participants that are up. If one has decided, it answers with
//! its decision, and the leader passes it on. If all are uncertain, they abort, because no node can have committed. If
//! one is pre-committed, all voted yes: the leader tells the uncertain ones, as in phase 2, and then commits, as in
//! phase 3. If the leader crashes, the next participant that hears nothing for three timeouts starts again.
//!
//! **Recovery.** A participant that was down while uncertain may have missed a termination. It is not *operational*: it
//! does not take part in terminations and decides nothing, but asks all nodes until one tells it the outcome. A
//! coordinator that finds a transaction without an outcome in its log does the same. A participant that has voted no,
//! or not at all, knows that the outcome is to abort. After a *total failure*, no node is operational. The last node to
//! crash may have committed before, and no log says which node that was. All nodes must therefore restart first. If
//! each of them reports that it was down and does not know the outcome, no node has committed, and they abort.
//!
//! **Why no node blocks.** This requires that nodes only fail by crashing, that some participant stays up, and that a
//! timeout is more than twice the time for a message, the turn that it causes and its forced writes, including the
//! node's backlog. Silence for a timeout then means that a node is down. A participant waits three timeouts for a
//! coordinator which itself waits one at a time, so it never takes a coordinator that is up for down. All participants
//! that are up answer within one timeout. The backlog of a node grows with the number of concurrent transactions,
//! because each of them forces a record: a timeout that is enough for one transaction at a time
//! (`three_phase/tight.json`) is not enough for many.
//!
//! **Partitions are not tolerated.** Two parts of a network that do not hear from each other both terminate. If all
//! nodes in one part are uncertain, that part aborts; if a node in the other part is pre-committed, that part commits.
//! The scenario `three_phase/partition.json` shows this. Pauses and messages that are late or lost can have the same
//! effect, so agreement is not guaranteed with them (section 7.5; it takes a quorum, or Paxos).
//!
//! **Cost** for `n` participants, without the work: `5n` messages and `2n + 2` forced writes for a commit.
//!
//! Not included: a log of which nodes were up, with which a subset of the nodes could end a total failure. Each
//! transaction is terminated separately.

mod coordinator;
mod participant;
mod termination;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use crate::commit::{
    BankLoad, CommitConfig, CommitNode, CommitParams, CoordinatorState, Fact, Log, Message, Op, ParticipantState,
    Record, Reply, THREE_PHASE_BUGS, Timer, Txn, all_nodes, bound, check, node_status, write_forced,
};
use seedstorm_base::ids::{NodeSet, OpId};
use seedstorm_base::time::Span;
use seedstorm_model::explain::{Explanation, RunRecord};
use seedstorm_model::process::{Io, NodeId, NodeStatus, Process, RandomSource, Voters};
use seedstorm_model::property::ClusterView;
use seedstorm_model::protocol::{
    BugInfo, Explorable, HealedTiming, InjectedBug, Needed, ParamError, Protocol, Setup, Timeout,
};
use seedstorm_model::view::{Row, ViewedNode};
use termination::Termination;

/// A coordinator or a participant, depending on the node's group.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ThreePhase {
    is_coordinator: bool,
    log: Log,
    coordinator_state: CoordinatorState,
    participant_state: ParticipantState,
    /// Transactions for which it knows that all participants voted yes.
    precommitted: BTreeSet<Txn>,
    /// Transactions in which it is not operational, with the other nodes that have reported the same.
    recovering: BTreeMap<Txn, Voters>,
    /// The terminations that it leads.
    leading: BTreeMap<Txn, Termination>,
}

impl Process for ThreePhase {
    type Config = CommitConfig;
    type Msg = Message;
    type Timer = Timer;
    type Disk = Log;
    type Op = Op;
    type Reply = Reply;
    type Fact = Fact;

    fn boot(disk: &Log, io: &mut Io<'_, Self>) -> Self {
        let mut node = Self {
            is_coordinator: io.config().coordinators.contains(&io.me()),
            log: disk.clone(),
            coordinator_state: CoordinatorState::default(),
            participant_state: ParticipantState::default(),
            precommitted: BTreeSet::new(),
            recovering: BTreeMap::new(),
            leading: BTreeMap::new(),
        };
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
            Message::PreCommit(txn) => self.on_precommit(txn, from, io),
            Message::PreCommitted(txn) => self.on_precommitted(txn, from, io),
            Message::Decision(txn, outcome) => self.on_decision(txn, outcome, io),
            Message::Query(txn) => self.on_query(txn, from, io),
            Message::Recovering(txn) => self.on_recovering(txn, from, io),
            Message::StateRequest(txn) => self.on_state_request(txn, from, io),
            Message::State(txn, precommitted) => self.on_state(txn, from, precommitted, io),
            // Messages to the coordinator of two-phase commit.
            Message::Inquire(_) | Message::Acked(_) => {}
        }
    }

    fn on_timer(&mut self, timer: Timer, io: &mut Io<'_, Self>) {
        match timer {
            Timer::Answers(txn) => self.give_up(txn, io),
            Timer::Prepare(txn) => self.participant_state.give_up(&mut self.log, txn, io),
            Timer::Decision(txn) => self.suspect(txn, io),
            Timer::Collect(txn) => self.evaluate_states(txn, io),
            Timer::Again(txn) => self.query_all(txn, io),
        }
    }

    fn status(&self) -> NodeStatus {
        node_status(self.is_coordinator, &self.log, &self.coordinator_state)
    }
}

impl CommitNode for ThreePhase {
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

impl Protocol for ThreePhase {
    type Node = Self;
    type Checks = check::OfThreePhase;
    type Workload = BankLoad;
    type Params = CommitParams;

    const NAME: &'static str = "three_phase";
    const EXPLORABLE: Explorable<Self::Node, Self::Checks> = Explorable::YES;
    const ABOUT: &'static str =
        "three-phase commit with a termination protocol (Skeen, 1981; Bernstein et al., 1987), for bank transfers";
    const GROUPS: &'static [&'static str] = &["coordinator", "participant"];
    const BUGS: &'static [BugInfo] = THREE_PHASE_BUGS;
    const ROLES: &'static [&'static str] = &["coordinator", "participant"];
    // Some of the facts and messages that the commit protocols share.
    const FACTS: &'static [&'static str] =
        &["begun", "worked", "refused", "read", "timed_out", "voted", "recovered", "pre_committed", "leads", "decided"];
    const MESSAGES: &'static [&'static str] = &[
        "work",
        "done",
        "refused",
        "read",
        "balance",
        "prepare",
        "vote",
        "pre_commit",
        "pre_committed",
        "decision",
        "query",
        "recovering",
        "state_request",
        "state",
    ];
    const SHARED_PARAMS: &'static [&'static str] = &["opening"];
    const SOMETIMES: &'static [&'static str] = &["refused", "timed_out", "pre_committed", "leads", "decided"];
    const PROGRESS_FACTS: &'static [&'static str] = &["decided"];

    #[cfg(feature = "schema")]
    fn schemas() -> seedstorm_model::protocol::Schemas {
        seedstorm_model::protocol::Schemas::of::<Self::Params, seedstorm_model::protocol::WorkloadParams<Self>>()
    }

    fn view_rows(node: &ViewedNode<'_, Self>, rows: &mut Vec<Row>) {
        *rows = crate::commit::view_rows::rows(node, |state, txn| state.precommitted.contains(&txn));
    }

    fn explain(run: &RunRecord<'_, Self>) -> Option<Explanation> {
        Some(crate::commit::explain(run))
    }

    fn config(setup: &Setup<'_, CommitParams>) -> Result<CommitConfig, ParamError> {
        CommitConfig::new(setup.params, true, setup.layout, InjectedBug::named(setup.bug))
    }

    fn timeouts(config: &CommitConfig) -> Vec<Timeout> {
        vec![Timeout { needed: Needed::ForSafety, ..Timeout::round_trip("timeout", config.params.timeout) }]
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

    /// Each participant may lead a termination, one after another, as in [`CommitConfig::max_uncertainty`].
    fn bound(config: &CommitConfig, healed: &HealedTiming) -> Span {
        bound(config, 4, healed) + config.max_uncertainty()
    }
}
