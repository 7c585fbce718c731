//! Leader election: phase 1, for all open slots at once (Paxos Made Simple, section 3; PMMC, section 2.2, scouts).

use super::bugs::Bug;
use super::log::{Accepted, Command, Commands, Slot};
use super::message::{Fact, Message, Promise, Timer};
use super::progress::Progress;
use super::{MultiPaxos, Write};
use crate::paxos::Ballot;
use crate::quorum;
use crate::replicated::{InFlightCommands, StateMachine};
use seedstorm_model::process::{Io, Names, NodeId, Payload, Shared, Voters, WriteId};

/// The role of a node.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Names)]
pub(super) enum Role<O: Payload> {
    /// The node waits for a leader, or follows one.
    Follower,
    /// The node has begun a ballot and collects promises.
    Candidate(Box<CandidateState<O>>),
    /// The node leads, and proposes commands.
    Leader(Box<LeaderState>),
}

/// The state of a candidate.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct CandidateState<O: Payload> {
    /// The first slot that it requested.
    first: Slot,
    /// The nodes that promised, and for each of them the last slot that it knows to be decided.
    promises: Voters,
    decided: Vec<(NodeId, Slot)>,
    /// For each slot from `first` on, the command accepted in the highest ballot among the promises.
    bound: Vec<Option<Accepted<O>>>,
}

/// The state of a leader.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct LeaderState {
    /// The first slot that it proposed for. All earlier slots were decided.
    pub(super) base: Slot,
    /// The progress of each follower, by node number.
    pub(super) progress: Vec<Progress>,
    /// The last slot up to which its own proposals are on its disk.
    pub(super) synced: Slot,
    /// The commands that it proposed in its ballot.
    pub(super) commands: InFlightCommands,
}

impl<O: Payload> CandidateState<O> {
    /// Merges a promise: for each slot, the command with the higher ballot is kept.
    fn add_promise(&mut self, from: NodeId, accepted: &[Option<Accepted<O>>], decided: Slot, keeps_first: bool) {
        if !self.promises.insert(from) {
            return;
        }
        self.decided.push((from, decided));
        if self.bound.len() < accepted.len() {
            self.bound.resize(accepted.len(), None);
        }
        for (bound, accepted) in self.bound.iter_mut().zip(accepted) {
            let Some(accepted) = accepted else { continue };
            if bound.as_ref().is_none_or(|bound| bound.ballot < accepted.ballot && !keeps_first) {
                *bound = Some(accepted.clone());
            }
        }
    }
}

impl<M: StateMachine> MultiPaxos<M> {
    /// Restarts the election timer.
    pub(super) fn restart_election_timer(&self, io: &mut Io<'_, Self>) {
        let [low, high] = io.config().params.election_timeout;
        io.arm_within(Timer::Election, low, high);
    }

    pub(super) fn on_election_timeout(&mut self, io: &mut Io<'_, Self>) {
        if !self.is_leader() && io.config().acceptors.contains(io.me()) {
            self.leader = None;
            self.prepare(io);
        }
    }

    /// Begins a ballot. The node's own promise is synced before any message about it is sent.
    fn prepare(&mut self, io: &mut Io<'_, Self>) {
        let ballot = Ballot { round: self.highest.round + 1, proposer: io.me() };
        let first = self.decided + 1;
        self.promise(ballot, io);
        io.fact(Fact::Prepared { ballot });
        let mut candidacy = CandidateState { first, promises: Voters::NONE, decided: Vec::new(), bound: Vec::new() };
        candidacy.add_promise(io.me(), self.log.accepted_from(first), self.decided, false);
        self.role = Role::Candidate(Box::new(candidacy));
        self.restart_election_timer(io);
        self.send_to_others(&Message::Prepare { ballot, first }, io);
        self.lead_if_promised(io);
    }

    /// Promises to take part in no lower ballot. The promise is synced together with the last slot known to be decided,
    /// because the node will report the slots up to it to the leader of this ballot.
    pub(super) fn promise(&mut self, ballot: Ballot, io: &mut Io<'_, Self>) {
        self.highest = self.highest.max(ballot);
        self.promised = ballot;
        self.upto = self.decided;
        io.persist(Write::Promise { ballot, decided: self.decided });
        // The writes that it made as a leader precede this one in the file, so they are synced, too.
        self.report_synced_acceptances(WriteId(u64::MAX), io);
        io.fact(Fact::Promised { ballot });
    }

    pub(super) fn on_promise(&mut self, from: NodeId, promise: &Promise<M::Op>, io: &mut Io<'_, Self>) {
        let Role::Candidate(candidacy) = &mut self.role else { return };
        if promise.ballot != self.promised || promise.first != candidacy.first {
            return;
        }
        let keeps_first = io.config().injected_bug.is(Bug::FirstAccepted);
        candidacy.add_promise(from, &promise.accepted, promise.decided, keeps_first);
        let known = promise.decided.saturating_sub(promise.first - 1) as usize;
        let decided = promise.accepted.iter().take(known).map_while(Option::as_ref);
        self.learn(promise.first, &decided.map(|accepted| accepted.command.clone()).collect(), io);
        self.lead_if_promised(io);
    }

    fn lead_if_promised(&mut self, io: &mut Io<'_, Self>) {
        if let Role::Candidate(candidacy) = &mut self.role
            && io.config().acceptors.has_majority(candidacy.promises)
            && let Role::Candidate(candidacy) = std::mem::replace(&mut self.role, Role::Follower)
        {
            self.become_leader(&candidacy, io);
        }
    }

    /// Becomes leader, and proposes the open slots again in its own ballot.
    fn become_leader(&mut self, candidacy: &CandidateState<M::Op>, io: &mut Io<'_, Self>) {
        let base = self.decided + 1;
        let places = io.config().acceptors.iter().last().map_or(0, |node| node.index() + 1);
        let known = |node: NodeId| candidacy.decided.iter().find(|(of, _)| *of == node).map(|&(_, decided)| decided);
        let progress = |place| Progress::new(known(NodeId(place as u32)), base, io.now());
        let progress = (0..places).map(progress).collect();
        let leadership = LeaderState { base, progress, synced: self.decided, commands: InFlightCommands::default() };
        self.role = Role::Leader(Box::new(leadership));
        self.leader = Some(io.me());
        io.fact(Fact::Elected { ballot: self.promised });
        io.disarm(Timer::Election);
        io.arm(Timer::Quorum, io.config().min_timeout());
        let open = candidacy.bound.get((base - candidacy.first) as usize..).unwrap_or(&[]);
        self.propose_open_slots(base, open, io);
        self.send_heartbeats(io);
    }

    /// Proposes the accepted commands from slot `base` on again, since earlier ballots may have had them decided, and
    /// no-ops for the empty slots in between.
    fn propose_open_slots(&mut self, base: Slot, open: &[Option<Accepted<M::Op>>], io: &mut Io<'_, Self>) {
        let Some(last) = open.iter().rposition(Option::is_some) else { return };
        let open = &open[..=last];
        io.fact(Fact::Bound { first: base, last: base + last as u64 });
        let gaps = open.iter().filter(|slot| slot.is_none()).count() as u64;
        if gaps > 0 {
            io.fact(Fact::GapFilled { slots: gaps });
        }
        let injected_bug = io.config().injected_bug;
        let noop = Shared::from(Command::Noop);
        let command = |slot: &Option<Accepted<M::Op>>| match slot {
            Some(accepted) if !injected_bug.is(Bug::IgnoreAccepted) => accepted.command.clone(),
            _ => noop.clone(),
        };
        let leaves_gaps = injected_bug.is(Bug::NoGapFill);
        let mut first = base;
        for run in open.chunk_by(|one, next| !leaves_gaps || one.is_some() == next.is_some()) {
            if run[0].is_some() || !leaves_gaps {
                let commands: Commands<M::Op> = run.iter().map(command).collect();
                self.register_commands(&commands);
                self.propose(first, commands, io);
            }
            first += run.len() as u64;
        }
    }

    /// Registers these commands as in progress: their clients are answered when they are applied, so they need not be
    /// proposed again.
    fn register_commands(&mut self, commands: &Commands<M::Op>) {
        let Role::Leader(leadership) = &mut self.role else { return };
        for command in commands.iter() {
            if let Command::Client(id, _) = **command {
                leadership.commands.track(id);
            }
        }
    }

    /// Gives up its own ballot because a node has promised a higher one.
    pub(super) fn on_rejected(&mut self, ballot: Ballot, io: &mut Io<'_, Self>) {
        self.highest = self.highest.max(ballot);
        if ballot > self.promised && !matches!(self.role, Role::Follower) {
            io.fact(Fact::Preempted { by: ballot });
            self.become_follower(io);
        }
    }

    /// Becomes a follower, and waits for a leader.
    pub(super) fn become_follower(&mut self, io: &mut Io<'_, Self>) {
        if self.is_leader() {
            io.disarm(Timer::Heartbeat);
            io.disarm(Timer::Quorum);
        }
        self.role = Role::Follower;
        self.leader = None;
        self.restart_election_timer(io);
    }

    /// Steps down if the leader has not heard from a majority for an election timeout. Otherwise checks again at the
    /// earliest time when that can be the case.
    pub(super) fn on_quorum_check(&mut self, io: &mut Io<'_, Self>) {
        let Role::Leader(leadership) = &self.role else { return };
        let (me, now, timeout) = (io.me(), io.now(), io.config().min_timeout());
        let heard = |node: NodeId| if node == me { now } else { leadership.progress[node.index()].last_contact };
        let silent = quorum::quorum_value(io.config().acceptors, heard).map_or(timeout, |heard| now.since(heard));
        if silent < timeout {
            io.arm(Timer::Quorum, timeout - silent);
            return;
        }
        io.fact(Fact::QuorumLost { ballot: self.promised });
        self.become_follower(io);
    }

    pub(super) fn send_to_others(&self, msg: &Message<M::Op>, io: &mut Io<'_, Self>) {
        let me = io.me();
        for to in io.config().acceptors.iter().filter(|&to| to != me) {
            io.send(to, msg.clone());
        }
    }
}
