//! Paxos for a single decision (Lamport, "Paxos Made Simple", 2001). Start here to see how a protocol is written for
//! seedstorm: this file contains a complete one, in the order in which one would write it: description, types,
//! handlers.
//!
//! Several nodes must agree on one value although messages are lost and nodes crash. Here, every node has all three
//! roles. As a *proposer*, it tries to get its client's value chosen. As an *acceptor*, it is one of the nodes whose
//! majority decides. As a *learner*, it finds out the decision.
//!
//! **Ballots** are numbered attempts, and no two proposers share a number. The proposer of a ballot first asks the
//! acceptors to *promise* not to take part in any lower ballot, and to report the proposal that they accepted last.
//! Once a majority has promised, the proposer must propose the value of the highest ballot among these reports; if
//! there is none, it may propose its own. An acceptor accepts a proposal unless it has promised otherwise. A value that
//! a majority accepted in one ballot is *chosen*. Any later majority of promises contains one of these acceptors, so
//! later ballots can only propose the same value (P2c, section 2.2).
//!
//! **Disk.** An acceptor must not forget its promises and acceptances: both are synced before it answers. A proposer
//! promises its own ballot on its own disk before it sends any message about it, so it cannot use a ballot twice after
//! a restart. The chosen value is not on disk, because it can always be found out again.
//!
//! **Duels.** Two proposers can outbid each other for ever (section 2.4). A proposer that is outbid, or receives no
//! answer, therefore waits for a random time before it tries again. The upper limit of that time doubles with each
//! attempt.
//!
//! **Learners.** Acceptors tell every node what they accept. A node that missed this asks repeatedly, and acceptors
//! repeat what they accepted last. The proposer may be gone, so a node that knows of an accepted value then also makes
//! a proposal itself (section 2.3). A node that prepares or proposes after the decision is told the chosen value.
//!
//! A client's operation proposes a value: the operation's own id, such as `c0#1`, which no other operation proposes.
//! The answer is the chosen value, whichever client proposed it.

mod bugs;
pub mod check;
mod explain;
#[cfg(test)]
mod tests;
pub(crate) mod view_rows;
mod workload;

use std::fmt;

use serde::{Deserialize, Serialize};

use bugs::Bug;
use seedstorm_base::ids::{NodeSet, OpId};
use seedstorm_base::vec_map::VecMap;
use seedstorm_model::explain::{Explanation, RunRecord};
use seedstorm_model::process::{Durable, Io, Names, NodeId, NodeStatus, Process, RandomSource, Span, Voters};
use seedstorm_model::property::ClusterView;
use seedstorm_model::protocol::convergence_bound::{
    CERTAIN, REQUIRED_OPS, attempts_needed, majority_core, on_slowest_clock, parts_per_million,
};
use seedstorm_model::protocol::{
    BugInfo, Bugs, Explorable, HealedTiming, InjectedBug, Needed, ParamError, Protocol, Setup, Timeout,
};
use seedstorm_model::view::{Row, ViewedNode};
pub use workload::{Ask, PaxosWorkload};

/// A value to be decided: the id of the operation that proposed it.
pub type Value = OpId;

/// An attempt to have a value chosen. Ordered by its round, then by its proposer.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Ballot {
    /// The number of the attempt; 0 comes before all attempts.
    pub round: u64,
    /// The node that the ballot belongs to.
    pub proposer: NodeId,
}

/// Short notation: `2.n1`.
impl fmt::Debug for Ballot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.round, self.proposer)
    }
}

/// A value that is proposed in a ballot.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Proposal {
    /// The ballot.
    pub ballot: Ballot,
    /// The proposed value.
    pub value: Value,
}

/// Short notation: `2.n1 c0#1`.
impl fmt::Debug for Proposal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?} {}", self.ballot, self.value)
    }
}

/// The state that an acceptor must not forget.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Acceptor {
    /// The acceptor takes part in no ballot below this one.
    pub promised: Ballot,
    /// The proposal that it accepted last.
    pub accepted: Option<Proposal>,
}

impl Durable for Acceptor {
    type Write = Self;

    fn apply(&mut self, write: Self) {
        *self = write;
    }
}

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Names)]
pub enum Message {
    /// Asks for a promise to take part in no lower ballot, and for the last accepted proposal (phase 1a).
    Prepare(Ballot),
    /// The promise, with the last accepted proposal (phase 1b).
    Promise(Ballot, Option<Proposal>),
    /// Asks acceptors to accept a proposal (phase 2a).
    Accept(Proposal),
    /// Tells all learners that the sender accepted this proposal (phase 2b).
    Accepted(Proposal),
    /// Refuses a ballot because the sender has promised this higher one.
    Refused(Ballot),
    /// Asks for the decision.
    Query,
    /// The chosen value.
    Chosen(Value),
}

/// The timers of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Timer {
    /// When it fires, a proposer tries again with a higher ballot.
    Retry,
    /// When it fires, a node asks the others for the decision.
    Query,
}

/// The facts that nodes report.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Names)]
pub enum Fact {
    /// The node began a ballot.
    Prepared(Ballot),
    /// The proposer learned of an accepted value and must propose it.
    Bound(Proposal),
    /// The node made a proposal.
    Proposed(Proposal),
    /// The node accepted a proposal, or restarted with it on its disk.
    Accepted(Proposal),
    /// The node gave up its ballot because of this higher one.
    Outbid(Ballot),
    /// The node learned the chosen value.
    Learned(Value),
}

/// Settings of Paxos.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct PaxosParams {
    /// The minimum time that a proposer waits before it retries. The maximum starts at twice this value and doubles
    /// with each attempt.
    pub backoff: Span,
    /// Caps the exponential backoff: a proposer never waits longer than twice this value.
    pub backoff_max: Span,
    /// The minimum time between two queries from a node that does not know the decision. The maximum is twice as long.
    pub query: Span,
}

impl Default for PaxosParams {
    fn default() -> Self {
        Self { backoff: Span::ms(30), backoff_max: Span::ms(500), query: Span::ms(200) }
    }
}

/// The configuration that all nodes of a run share.
#[derive(Clone, Debug)]
pub struct PaxosConfig {
    /// The settings.
    pub params: PaxosParams,
    /// All nodes, each of which is an acceptor.
    pub acceptors: Voters,
    injected_bug: InjectedBug<Bug>,
}

impl PaxosConfig {
    /// The number of acceptors that choose a value.
    fn quorum(&self) -> usize {
        if self.injected_bug.is(Bug::HalfQuorum) { self.acceptors.len().div_ceil(2) } else { self.acceptors.majority() }
    }
}

/// A node.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Paxos {
    acceptor: Acceptor,
    /// The highest ballot that it has seen.
    highest: Ballot,
    /// Its own ballot, if one is in progress.
    ballot: Option<Attempt>,
    /// Half of the longest time that it waits before its next ballot.
    backoff: Span,
    /// The client operations that wait for the decision.
    waiting: Vec<OpId>,
    /// The acceptors of each proposal, as far as it has heard.
    accepted_by: VecMap<Proposal, Voters>,
    chosen: Option<Value>,
}

/// A ballot that this node began.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Attempt {
    ballot: Ballot,
    promises: Voters,
    /// The highest proposal accepted by any acceptor that promised.
    bound: Option<Proposal>,
    proposed: bool,
}

impl Process for Paxos {
    type Config = PaxosConfig;
    type Msg = Message;
    type Timer = Timer;
    type Disk = Acceptor;
    type Op = Ask;
    type Reply = Value;
    type Fact = Fact;

    fn boot(disk: &Acceptor, io: &mut Io<'_, Self>) -> Self {
        let PaxosConfig { params, injected_bug, .. } = io.config();
        let acceptor = if injected_bug.is(Bug::AcceptorAmnesia) { Acceptor::default() } else { *disk };
        let highest = if injected_bug.is(Bug::BallotReuse) { Ballot::default() } else { acceptor.promised };
        if let Some(accepted) = acceptor.accepted {
            // The node may have crashed before it could report the acceptance.
            io.fact(Fact::Accepted(accepted));
        }
        io.arm_within(Timer::Query, params.query, params.query.times(2));
        Self {
            acceptor,
            highest,
            ballot: None,
            backoff: params.backoff,
            waiting: Vec::new(),
            accepted_by: VecMap::new(),
            chosen: None,
        }
    }

    fn on_request(&mut self, id: OpId, _ask: Ask, io: &mut Io<'_, Self>) {
        if let Some(value) = self.chosen {
            return io.reply(id, value);
        }
        // A client that asks again must not end the wait of a proposer that was outbid.
        if self.waiting.contains(&id) {
            return;
        }
        self.waiting.push(id);
        if self.waiting.len() == 1 && self.ballot.is_none() {
            self.prepare(io);
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, io: &mut Io<'_, Self>) {
        match (message, self.chosen) {
            (Message::Prepare(_) | Message::Accept(_) | Message::Query, Some(value)) => {
                io.send(from, Message::Chosen(value));
            }
            (Message::Prepare(ballot), None) => self.on_prepare(from, ballot, io),
            (Message::Promise(ballot, accepted), None) => self.on_promise(from, ballot, accepted, io),
            (Message::Accept(proposal), None) => self.on_accept(from, proposal, io),
            (Message::Accepted(proposal), None) => self.on_accepted(from, proposal, io),
            (Message::Refused(ballot), None) => self.outbid(ballot, io),
            (Message::Chosen(value), None) => self.learn(value, io),
            (Message::Query, None) => {
                self.acceptor.accepted.into_iter().for_each(|accepted| io.send(from, Message::Accepted(accepted)));
            }
            (_, Some(_)) => {}
        }
    }

    fn on_timer(&mut self, timer: Timer, io: &mut Io<'_, Self>) {
        match timer {
            Timer::Retry if !self.waiting.is_empty() => self.prepare(io),
            Timer::Query if self.chosen.is_none() => {
                io.broadcast(Message::Query);
                if self.waiting.is_empty() && (self.acceptor.accepted.is_some() || !self.accepted_by.is_empty()) {
                    self.prepare(io);
                }
                io.arm_within(Timer::Query, io.config().params.query, io.config().params.query.times(2));
            }
            // No client waits for this ballot. The next one that asks begins another.
            Timer::Retry => self.ballot = None,
            Timer::Query => {}
        }
    }

    fn status(&self) -> NodeStatus {
        let role = match (self.chosen, &self.ballot) {
            (Some(_), _) => "decided",
            (None, Some(_)) => "proposer",
            (None, None) => "acceptor",
        };
        NodeStatus { role, epoch: self.acceptor.promised.round, progress: self.chosen.is_some().into() }
    }
}

/// The proposer's side.
impl Paxos {
    fn prepare(&mut self, io: &mut Io<'_, Self>) {
        let ballot = Ballot { round: self.highest.round + 1, proposer: io.me() };
        self.highest = self.highest.max(ballot);
        self.ballot = Some(Attempt { ballot, promises: Voters::NONE, bound: None, proposed: false });
        self.promise(ballot, io);
        io.fact(Fact::Prepared(ballot));
        io.broadcast(Message::Prepare(ballot));
        self.arm_retry_timer(io);
        self.on_promise(io.me(), ballot, self.acceptor.accepted, io);
    }

    fn arm_retry_timer(&mut self, io: &mut Io<'_, Self>) {
        let params = &io.config().params;
        io.arm_within(Timer::Retry, params.backoff, self.backoff.times(2));
        self.backoff = self.backoff.times(2).min(params.backoff_max);
    }

    fn on_promise(&mut self, from: NodeId, ballot: Ballot, accepted: Option<Proposal>, io: &mut Io<'_, Self>) {
        let quorum = io.config().quorum();
        let Some(attempt) = self.ballot.as_mut().filter(|attempt| attempt.ballot == ballot) else { return };
        attempt.promises.insert(from);
        attempt.bound = attempt.bound.max(accepted);
        if attempt.promises.len() < quorum || attempt.proposed {
            return;
        }
        let bound = attempt.bound.filter(|_| !io.config().injected_bug.is(Bug::IgnoreAccepted));
        let Some(value) = bound.map(|bound| bound.value).or(self.waiting.first().copied()) else { return };
        attempt.proposed = true;
        if let Some(bound) = bound {
            io.fact(Fact::Bound(bound));
        }
        let proposal = Proposal { ballot, value };
        io.fact(Fact::Proposed(proposal));
        io.broadcast(Message::Accept(proposal));
        self.on_accept(io.me(), proposal, io);
    }

    /// Gives up its own ballot because of a higher one. The retry timer starts the next attempt.
    fn outbid(&mut self, ballot: Ballot, io: &mut Io<'_, Self>) {
        self.highest = self.highest.max(ballot);
        if self.ballot.take_if(|attempt| attempt.ballot < ballot).is_some() {
            io.fact(Fact::Outbid(ballot));
            if io.config().injected_bug.is(Bug::Duel) {
                self.prepare(io);
            }
        }
    }
}

/// The acceptor's side.
impl Paxos {
    fn on_prepare(&mut self, from: NodeId, ballot: Ballot, io: &mut Io<'_, Self>) {
        if ballot < self.acceptor.promised {
            return io.send(from, Message::Refused(self.acceptor.promised));
        }
        self.promise(ballot, io);
        io.send(from, Message::Promise(ballot, self.acceptor.accepted));
        self.outbid(ballot, io);
    }

    fn promise(&mut self, ballot: Ballot, io: &mut Io<'_, Self>) {
        self.highest = self.highest.max(ballot);
        if ballot > self.acceptor.promised {
            self.acceptor.promised = ballot;
            self.save(io);
        }
    }

    /// Writes the acceptor's state. Answers leave when it is synced.
    fn save(&self, io: &mut Io<'_, Self>) {
        if io.config().injected_bug.is(Bug::AckBeforeSync) {
            io.write(self.acceptor);
        } else {
            io.persist(self.acceptor);
        }
    }

    fn on_accept(&mut self, from: NodeId, proposal: Proposal, io: &mut Io<'_, Self>) {
        let ignores_promise = io.config().injected_bug.is(Bug::BrokenPromise);
        if proposal.ballot < self.acceptor.promised && !ignores_promise {
            return io.send(from, Message::Refused(self.acceptor.promised));
        }
        self.highest = self.highest.max(proposal.ballot);
        if self.acceptor.accepted != Some(proposal) {
            self.acceptor =
                Acceptor { promised: self.acceptor.promised.max(proposal.ballot), accepted: Some(proposal) };
            self.save(io);
            io.fact(Fact::Accepted(proposal));
        }
        io.broadcast(Message::Accepted(proposal));
        self.on_accepted(io.me(), proposal, io);
    }
}

/// The learner's side.
impl Paxos {
    fn on_accepted(&mut self, from: NodeId, proposal: Proposal, io: &mut Io<'_, Self>) {
        let heard = self.accepted_by.or_insert(proposal, Voters::NONE);
        heard.insert(from);
        if heard.len() >= io.config().quorum() {
            self.learn(proposal.value, io);
        }
    }

    fn learn(&mut self, value: Value, io: &mut Io<'_, Self>) {
        self.chosen = Some(value);
        self.ballot = None;
        io.disarm(Timer::Retry);
        io.disarm(Timer::Query);
        io.fact(Fact::Learned(value));
        for id in std::mem::take(&mut self.waiting) {
            io.reply(id, value);
        }
    }

    /// The chosen value, if the node knows it.
    #[must_use]
    pub fn chosen(&self) -> Option<Value> {
        self.chosen
    }

    /// Its state as an acceptor.
    #[must_use]
    pub fn acceptor(&self) -> Acceptor {
        self.acceptor
    }
}

impl Protocol for Paxos {
    type Node = Self;
    type Checks = check::All;
    type Workload = PaxosWorkload;
    type Params = PaxosParams;

    const NAME: &'static str = "paxos";
    const EXPLORABLE: Explorable<Self::Node, Self::Checks> = Explorable::YES;
    const ABOUT: &'static str =
        "single-decree Paxos: proposers, acceptors and learners agree on one value (Lamport, 2001)";
    const BUGS: &'static [BugInfo] = Bug::BUGS;
    const ROLES: &'static [&'static str] = &["acceptor", "proposer", "decided"];
    const FACTS: &'static [&'static str] = Fact::NAMES;
    const MESSAGES: &'static [&'static str] = Message::NAMES;
    const SOMETIMES: &'static [&'static str] = &["bound", "outbid", "learned"];
    const PROGRESS_FACTS: &'static [&'static str] = &["learned"];

    #[cfg(feature = "schema")]
    fn schemas() -> seedstorm_model::protocol::Schemas {
        seedstorm_model::protocol::Schemas::of::<Self::Params, seedstorm_model::protocol::WorkloadParams<Self>>()
    }

    fn config(setup: &Setup<'_, PaxosParams>) -> Result<PaxosConfig, ParamError> {
        let params = setup.params.clone();
        if setup.layout.len() > Voters::MAX {
            let message = format!("paxos supports at most {} acceptors, not {}", Voters::MAX, setup.layout.len());
            return Err(ParamError::new("", message));
        }
        if params.backoff < Span::us(1) {
            return Err(ParamError::new("backoff", "must be at least 1us"));
        }
        if params.backoff_max < params.backoff {
            let message = format!("{} is less than backoff ({})", params.backoff_max, params.backoff);
            return Err(ParamError::new("backoff_max", message));
        }
        if params.query < Span::us(1) {
            return Err(ParamError::new("query", "must be at least 1us"));
        }
        Ok(PaxosConfig {
            params,
            acceptors: setup.layout.nodes().collect(),
            injected_bug: InjectedBug::named(setup.bug),
        })
    }

    fn view_rows(node: &ViewedNode<'_, Self>, rows: &mut Vec<Row>) {
        *rows = view_rows::rows(node);
    }

    fn explain(run: &RunRecord<'_, Self>) -> Option<Explanation> {
        Some(explain::explain(run))
    }

    fn explain_liveness(run: &RunRecord<'_, Self>) -> Option<Explanation> {
        explain::duel(run)
    }

    fn core(
        config: &PaxosConfig,
        _: ClusterView<'_, Self>,
        candidates: &NodeSet,
        rng: &mut dyn RandomSource,
    ) -> Option<NodeSet> {
        majority_core(config.acceptors, candidates, rng)
    }

    /// A ballot takes four messages and two syncs. It succeeds if no other ballot begins meanwhile. There are as many
    /// proposers as nodes, and each begins at a random time in a range of at least [`PaxosParams::backoff_max`]. So no
    /// other ballot interferes with probability (1 − ballot/range)ⁿ. Half of that is used as a margin, and at least
    /// 1/64. Attempts follow each other within twice that range. After the decision, all nodes learn the value, at the
    /// latest when they ask for it.
    fn bound(config: &PaxosConfig, healed: &HealedTiming) -> Span {
        let step = healed.delay + healed.sync + healed.service.times(2);
        let range = config.params.backoff_max;
        let free = CERTAIN - parts_per_million(step.times(4), range.0).min(CERTAIN);
        let alone = (0..config.acceptors.len()).fold(CERTAIN, |product, _| product * free / CERTAIN);
        let attempts = attempts_needed((alone / 2).max(CERTAIN / 64)) + 1;
        let decision = (range.times(2) + step.times(4)).times(attempts);
        let clients = (healed.timeout + healed.backoff + step.times(2)).times(REQUIRED_OPS);
        on_slowest_clock(decision + config.params.query.times(4) + step.times(2) + clients, healed.drift_ppm)
    }

    /// Both phases of a ballot must end before its proposer tries again.
    fn timeouts(config: &PaxosConfig) -> Vec<Timeout> {
        let (value, needed) = (config.params.backoff_max.times(2), Needed::ForAttempts);
        vec![Timeout { hops: 4, syncs: 2, needed, ..Timeout::round_trip("backoff_max", value) }]
    }
}
