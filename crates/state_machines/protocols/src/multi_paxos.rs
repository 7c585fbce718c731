//! Multi-Paxos: a replicated log under a distinguished proposer.
//!
//! The implementation follows Lamport, "Paxos Made Simple" (2001), section 3; van Renesse and Altinbuken, "Paxos Made
//! Moderately Complex" (2015), "PMMC" below; and Chandra, Griesemer and Redstone, "Paxos Made Live" (2007).
//! [`paxos`](crate::paxos) describes how a single decision is made. Here there is one decision for each
//! *slot* of a log, and all slots share their ballots. Every node is an acceptor, a replica and a possible leader, as
//! in Paxos Made Live.
//!
//! The node replicates any [`StateMachine`], by default the [key-value store](crate::kv).
//!
//! **Ballots and leaders** (`election`). A node that hears from no leader for a random time begins a ballot higher than
//! all it has seen. It asks all nodes for promises, once for all slots that it does not know to be decided (phase 1).
//! With promises from a majority, it leads. For each slot, it must propose the command that was accepted in the highest
//! ballot among the promises; it fills the empty slots in between with no-ops. It proposes all of these again in its
//! own ballot. From then on, each command needs only phase 2. A leader that sees a higher ballot is *preempted*: it
//! becomes a follower.
//!
//! Safety does not depend on time: a leader holds no lease, and several nodes may believe that they lead. But a healthy
//! leader should stay. Nodes that hear from a leader therefore ignore candidates, and a leader that does not hear from
//! a majority steps down. (For Raft, these are sections 4.2.3 and 6.2 of Ongaro's thesis. Without the second rule, the
//! first would keep a leader that can send but not receive.)
//!
//! **Phase 2** (`replication`, `progress`). The leader sends commands in batches, several in flight at once. An
//! acceptor accepts them in any order, and answers with the last slot up to which it has all slots. A command that a
//! majority has accepted is *decided*. Followers learn this from the next message, so a command costs 2(n − 1)
//! messages. The leader writes its own acceptance while the messages are in flight, and counts itself once it is
//! synced.
//!
//! **What a follower may consider decided.** Suppose that the slots up to 9 are decided in the leader's ballot. This
//! says nothing about a command that the follower accepted in slot 9 in an *older* ballot, because it may be a
//! different command. The follower knows the decision only if it accepted the slot in this very ballot. The leader does
//! not propose slots again that were decided before its election. It sends them as decided (`Decided`), in batches, to
//! followers that lack them. Acceptors also send candidates the slots that they know to be decided, along with their
//! promises.
//!
//! **Why it is safe.** Each slot is an instance of Paxos: any two majorities share an acceptor, so a later ballot must
//! propose the command that an earlier one may have had decided (PMMC's A5). A ballot belongs to one node, is used
//! once, and proposes one command per slot (A4, C1).
//!
//! **Disk.** There is one file. Promises and acceptances are synced before they are answered. The promise of a node's
//! own ballot is synced before any message about it is sent, so no ballot is used twice. The last decided slot is
//! written along with other records. It may lag behind the node's memory, but the promise to a new ballot writes
//! everything that the node knows to be decided. So the slots that a follower has in a ballot only increase, even
//! across restarts.
//!
//! **Clients.** All commands go through the log, including reads. The rest is as for [Raft](crate::raft). A
//! redirected or `Busy` attempt has no effect. A repeated command is proposed once per ballot, and answered once, when
//! it is applied. A new leader also answers the commands that it took over from earlier ballots.
//!
//! Not modelled: compaction and snapshots, membership changes, reads by lease, promises in several parts, and a
//! pre-vote as in Raft. Without pre-vote, a node that was cut off preempts the leader each time it returns.

use crate::kv::{Kv, Store};
use crate::paxos::Ballot;
use crate::replicated::{CommandKind, Replica, Replicated, Reply, Service, StateMachine};
use seedstorm_base::ids::{NodeSet, OpId};
use seedstorm_base::time::Span;
use seedstorm_model::explain::{Explanation, RunRecord};
use seedstorm_model::process::{Io, MonotonicTime, Names, NodeId, NodeStatus, Process, RandomSource, WriteId};
use seedstorm_model::property::ClusterView;
use seedstorm_model::protocol::convergence_bound::majority_core;
use seedstorm_model::protocol::{BugInfo, Explorable, HealedTiming, ParamError, Protocol, Setup, Timeout};
use seedstorm_model::view::{Row, ViewedNode};
use seedstorm_model::workload::Workload;
use std::collections::VecDeque;

mod acceptor;
mod bound;
mod bugs;
pub mod check;
mod config;
mod disk;
mod election;
mod explain;
mod log;
mod message;
mod progress;
mod replica;
mod replication;
#[cfg(test)]
mod tests;
mod view_rows;

pub use bugs::BUGS;
pub use config::{MultiPaxosConfig, MultiPaxosParams};
pub use disk::{Disk, Write};
pub use log::{Accepted, Command, Commands, Log, Slot};
pub use message::{Fact, Message, Promise, Timer};

use bugs::Bug;
use election::Role;

/// A node of the cluster, which replicates a machine.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct MultiPaxos<M: StateMachine = Store> {
    /// The promised ballot: the node takes part in no lower one. For a leader, this is its own ballot.
    promised: Ballot,
    /// The highest ballot that it has seen.
    highest: Ballot,
    log: Log<M::Op>,
    /// The last slot up to which each slot is decided, or accepted in the promised ballot.
    upto: Slot,
    /// The last slot up to which all slots are known to be decided, and are applied.
    decided: Slot,
    state: Replicated<M>,
    role: Role<M::Op>,
    /// The leader, if known.
    leader: Option<NodeId>,
    /// When it last heard from that leader.
    last_leader_contact: MonotonicTime,
    /// The writes that it made as a leader and that are not known to be synced.
    unsynced: VecDeque<Unsynced>,
}

/// Slots that a leader accepted from itself, but that are not synced yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Unsynced {
    write_id: WriteId,
    ballot: Ballot,
    first: Slot,
    last: Slot,
}

impl<M: StateMachine> Process for MultiPaxos<M> {
    type Config = MultiPaxosConfig;
    type Msg = Message<M::Op>;
    type Timer = Timer;
    type Disk = Disk<M::Op>;
    type Op = M::Op;
    type Reply = Reply<M::Answer>;
    type Fact = Fact<M::Op>;

    fn boot(disk: &Disk<M::Op>, io: &mut Io<'_, Self>) -> Self {
        const { assert!(!M::IS_TIMED, "Multi-Paxos does not write the time into its log; use Raft") };
        let injected_bug = io.config().injected_bug;
        let blank = Disk::default();
        let disk = if disk.damaged.is_some() && injected_bug.is(Bug::BlankBoot) { &blank } else { disk };
        let promised = if injected_bug.is(Bug::PromiseAmnesia) { Ballot::default() } else { disk.promised };
        let highest = if injected_bug.is(Bug::BallotReuse) { Ballot::default() } else { promised };
        let mut node = Self {
            promised,
            highest,
            log: disk.log.clone(),
            upto: disk.decided,
            decided: 0,
            state: Replicated::default(),
            role: Role::Follower,
            leader: None,
            last_leader_contact: io.now(),
            unsynced: VecDeque::new(),
        };
        if let Some(damage) = disk.damaged {
            // Booting would lose promises that other nodes rely on.
            io.refuse(damage.finding());
            return node;
        }
        node.report_recovered(disk.decided, io);
        node.decide_upto(disk.decided, io);
        node.restart_election_timer(io);
        node
    }

    fn on_message(&mut self, from: NodeId, msg: Message<M::Op>, io: &mut Io<'_, Self>) {
        match msg {
            Message::Prepare { ballot, first } => self.on_prepare(from, ballot, first, io),
            Message::Promise(promise) => self.on_promise(from, &promise, io),
            Message::Accept { ballot, first, commands, decided } => {
                self.on_accept(from, ballot, first, commands, decided, io);
            }
            Message::Accepted { ballot, upto } | Message::Heard { ballot, upto } => {
                self.on_answer(from, ballot, upto, io);
            }
            Message::Heartbeat { ballot, decided } => self.on_heartbeat(from, ballot, decided, io),
            Message::Decided { ballot, first, commands } => self.on_decided(from, ballot, first, commands, io),
            Message::Rejected { ballot } => self.on_rejected(ballot, io),
        }
    }

    fn on_timer(&mut self, timer: Timer, io: &mut Io<'_, Self>) {
        match timer {
            Timer::Election => self.on_election_timeout(io),
            Timer::Heartbeat => self.send_heartbeats(io),
            Timer::Quorum => self.on_quorum_check(io),
        }
    }

    fn on_request(&mut self, id: OpId, op: M::Op, io: &mut Io<'_, Self>) {
        if self.is_leader() { self.request(id, op, io) } else { self.redirect_client(id, io) }
    }

    fn on_synced(&mut self, upto: WriteId, io: &mut Io<'_, Self>) {
        self.on_own_synced(upto, io);
    }

    fn status(&self) -> NodeStatus {
        NodeStatus { role: self.role.name(), epoch: self.promised.round, progress: self.decided }
    }
}

impl<M: StateMachine> MultiPaxos<M> {
    /// The commands that it has accepted, including those that are not on its disk yet.
    #[must_use]
    pub fn log(&self) -> &Log<M::Op> {
        &self.log
    }

    /// Whether it believes that it leads.
    #[must_use]
    pub fn is_leader(&self) -> bool {
        matches!(self.role, Role::Leader(_))
    }
}

impl<M: StateMachine> Replica for MultiPaxos<M> {
    type Machine = M;

    fn applied(&self) -> Slot {
        self.decided
    }

    #[inline]
    fn command(&self, index: Slot) -> Option<CommandKind<'_, M::Op>> {
        self.log.get(index).map(|accepted| match &*accepted.command {
            Command::Noop => CommandKind::Nothing,
            Command::Client(id, op) => CommandKind::Operation(*id, op),
        })
    }

    fn state(&self) -> &Replicated<M> {
        &self.state
    }
}

impl Service<MultiPaxos> for Store {
    const NAME: &'static str = "multi_paxos";
    const EXPLORABLE: Explorable<MultiPaxos, Self::Checks> = Explorable::YES;
    const ABOUT: &'static str =
        "Multi-Paxos: a replicated log with a distinguished proposer (Lamport, 2001; van Renesse, 2015)";
    const BUGS: &'static [BugInfo] = BUGS;
    type Checks = check::All;
    type Workload = Kv;

    #[cfg(feature = "schema")]
    fn workload_schema() -> serde_json::Value {
        seedstorm_base::json::schema_of::<super::kv::KvParams>()
    }
}

impl<M: Service<Self>> Protocol for MultiPaxos<M> {
    type Node = Self;
    type Checks = M::Checks;
    type Workload = M::Workload;
    type Params = MultiPaxosParams;

    const NAME: &'static str = M::NAME;
    const ABOUT: &'static str = M::ABOUT;
    const BUGS: &'static [BugInfo] = M::BUGS;
    const EXPLORABLE: Explorable<Self, M::Checks> = M::EXPLORABLE;
    const ROLES: &'static [&'static str] = Role::<M::Op>::NAMES;
    const FACTS: &'static [&'static str] = Fact::<M::Op>::NAMES;
    const MESSAGES: &'static [&'static str] = Message::<M::Op>::NAMES;
    const SOMETIMES: &'static [&'static str] =
        &["elected", "bound", "caught_up", "preempted", "quorum_lost", "redirected", "deduplicated"];
    const PROGRESS_FACTS: &'static [&'static str] = &["elected", "chosen"];
    const LEADER_ROLE: Option<&'static str> = Some("leader");
    const ELECTED_FACT: &'static str = "elected";
    const COMMITTED_FACT: &'static str = "chosen";

    #[cfg(feature = "schema")]
    fn schemas() -> seedstorm_model::protocol::Schemas {
        seedstorm_model::protocol::Schemas {
            params: seedstorm_base::json::schema_of::<Self::Params>(),
            workload: M::workload_schema(),
        }
    }

    fn config(setup: &Setup<'_, MultiPaxosParams>) -> Result<MultiPaxosConfig, ParamError> {
        MultiPaxosConfig::new(setup)
    }

    fn timeouts(config: &MultiPaxosConfig) -> Vec<Timeout> {
        let params = &config.params;
        let fields = ["election_timeout", "heartbeat"];
        let timeout = crate::settings::election_timeout(fields, params.election_timeout, params.heartbeat);
        Vec::from_iter((config.acceptors.len() > 1).then_some(timeout))
    }

    fn doubts(config: &MultiPaxosConfig, hop: Span) -> Vec<ParamError> {
        crate::settings::too_short("election_timeout", config.params.election_timeout[1], hop).into_iter().collect()
    }

    fn view_rows(node: &ViewedNode<'_, Self>, rows: &mut Vec<Row>) {
        *rows = view_rows::rows(node);
    }

    fn explain(run: &RunRecord<'_, Self>) -> Option<Explanation> {
        Some(explain::explain(run, M::Workload::to_history_op))
    }

    fn core(
        config: &MultiPaxosConfig,
        _: ClusterView<'_, Self>,
        candidates: &NodeSet,
        rng: &mut dyn RandomSource,
    ) -> Option<NodeSet> {
        majority_core(config.acceptors, candidates, rng)
    }

    fn bound(config: &MultiPaxosConfig, healed: &HealedTiming) -> Span {
        bound::bound(config, healed)
    }

    fn tolerated_damaged_disks(config: &MultiPaxosConfig) -> u32 {
        config.acceptors.minority()
    }
}
