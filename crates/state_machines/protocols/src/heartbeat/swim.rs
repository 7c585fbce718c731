//! SWIM (Das, Gupta and Motivala, "SWIM: Scalable Weakly-consistent Infection-style Process Group Membership Protocol",
//! 2002): each member probes one other member per period, and probe messages also carry what it finds out. Therefore
//! neither the load on a member nor the time to the first detection of a crash grows with the number of members.
//!
//! **Probes** (section 3.1). In each period, a member pings one other. If there is no answer within the timeout, it
//! asks `k` helpers to ping that member too, in case their links are better. If no answer has arrived by the end of the
//! period, the probe has failed. The target is chosen in turn (section 4.3), so that each member is probed again within
//! two rounds, or at random.
//!
//! **Suspicion** (section 4.2). A member that fails a probe is not declared dead but suspected, and this is spread. A
//! member that learns that it is suspected raises its incarnation; being alive in the new one overrides the suspicion
//! everywhere. Otherwise, every member that has suspected it for the timeout declares it dead. Only members that are
//! considered dead count as suspected in the output of the failure detector, because a SWIM suspicion is still open.
//!
//! **Dissemination** (section 4.1). Probe messages carry a bounded number of updates. A member passes each update on λ
//! · ⌈log₂ n⌉ times and prefers those that it has passed on least often.
//!
//! **Lifeguard** can be switched on: see [`LifeguardParams`].
//!
//! **Additions to the paper.** The paper does not say how members that are considered dead return. Here
//! - each message contains the sender's incarnation and the sender's view of the receiver, which can refute it at once
//!   (Dadgar, Phillips and Currey, "Lifeguard", 2018: buddy system). A member that restarts begins with incarnation 0,
//!   because it has no disk. It moves past its last incarnation as soon as it hears from a member that knows it;
//! - a member that boots asks others for all that they know, until one answers;
//! - every few periods, a member tries to reach one that it considers dead, as serf does. If that member answers, a
//!   partition has healed: both refute, and exchange which members they know to be alive beyond the first incarnation.
//!   This exchange merges the two sides in O(log n) such rounds; probe messages have no room for updates about half of
//!   the members. Suspicions and deaths are not exchanged, because those caused by a partition are all wrong.
//!
//! A period is evaluated as of the instant at which it ended. After a pause, messages that arrived meanwhile are still
//! queued. Suspicions that expired during the pause are therefore checked after these messages have been read.
//!
//! **Memory.** A member stores 9 bytes for each other member: its state, its place in the order of probes, and how
//! often the update about it was passed on.

pub(super) mod bugs;
pub mod check;
mod config;
mod gossip;
mod lifeguard;
mod member_state;
mod message;
mod order;
mod suspicions;
#[cfg(test)]
mod tests;

pub use bugs::SwimBug;
pub use config::{LifeguardParams, Probing, SwimParams};
pub use member_state::{MemberState, Status, Update};
pub use message::{Accusation, Probe, SwimHeader};

use super::{Fact, Heartbeat, Message, Timer};
use gossip::Gossip;
use lifeguard::LocalHealth;
use order::ProbeOrder;
use seedstorm_model::process::{Io, MonotonicTime, NodeId, Shared, Span};
use suspicions::Suspicions;

/// The state of a member.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Swim {
    /// This member's view of each member, itself included.
    members: Vec<MemberState>,
    /// Number of members that are considered dead.
    dead: u32,
    order: ProbeOrder,
    gossip: Gossip,
    suspicions: Suspicions,
    health: LocalHealth,
    /// The probe of this period, until it is answered.
    probe: Option<Probe>,
    /// The beginning of each period, relative to multiples of the period on this member's clock.
    offset: Span,
    /// The current period.
    period: u64,
    /// Whether the member has not yet received the initial states from another one.
    is_joining: bool,
}

/// Which states are sent in an exchange.
#[derive(Clone, Copy, PartialEq, Eq)]
enum StateFilter {
    /// All that differ from the initial state.
    All,
    /// Members that are alive, in a later incarnation than the first.
    Living,
}

impl Swim {
    pub(super) fn boot(params: &SwimParams, io: &mut Io<'_, Heartbeat>) -> Self {
        let count = io.layout().len();
        let offset = if params.stagger { Span(io.choose(params.period.0)) } else { Span::ZERO };
        let times = u8::try_from(params.transmissions(count)).unwrap_or(u8::MAX - 1);
        let mut swim = Self {
            members: vec![MemberState::INITIAL; count as usize],
            dead: 0,
            order: ProbeOrder::new(io.layout().nodes().filter(|&node| node != io.me())),
            gossip: Gossip::new(count as usize, times),
            suspicions: Suspicions::default(),
            health: LocalHealth::default(),
            probe: None,
            offset,
            period: 0,
            is_joining: true,
        };
        swim.arm_next_period(params, io);
        swim
    }

    pub(super) fn on_message(
        &mut self,
        params: &SwimParams,
        from: NodeId,
        message: &Message,
        io: &mut Io<'_, Heartbeat>,
    ) {
        let header = match message {
            Message::Probe(header) | Message::Answer(header) | Message::Help(header) => header,
            Message::Knock(header) | Message::Join(header) | Message::State(header) | Message::StateBack(header) => {
                header
            }
            Message::Silent(header) => header,
            _ => return,
        };
        let states = matches!(message, Message::State(_) | Message::StateBack(_));
        self.process_header(params, from, header, states, io);
        match (message, header.probe) {
            (Message::Probe(_), Some(probe)) => self.send_with_updates(params, from, Some(probe), Message::Answer, io),
            (Message::Answer(_), Some(probe)) if probe.origin == io.me() => self.probe_answered(probe, io),
            (Message::Answer(_), Some(probe)) => self.forward_answer(params, probe, io),
            (Message::Help(_), Some(probe)) => {
                self.send_with_updates(params, probe.target, Some(probe), Message::Probe, io);
                self.begin_to_help(params, probe, io);
            }
            (Message::Silent(_), probe) if probe.is_some() && self.probe == probe => self.health.helper_reported(),
            (Message::Knock(_), _) => self.send_states(params, from, StateFilter::Living, Message::State, io),
            (Message::Join(_), _) => self.send_states(params, from, StateFilter::All, Message::StateBack, io),
            (Message::State(_), _) => self.send_states(params, from, StateFilter::Living, Message::StateBack, io),
            (Message::StateBack(_), _) => self.is_joining = false,
            _ => {}
        }
    }

    pub(super) fn on_timer(&mut self, params: &SwimParams, timer: Timer, io: &mut Io<'_, Heartbeat>) {
        match timer {
            Timer::Period => self.begin_period(params, io),
            Timer::Unanswered => self.ask_for_help(params, io),
            Timer::Silence => self.report_silence(params, io),
            _ => {}
        }
    }

    /// Whether `member` is considered dead.
    pub(super) fn suspects(&self, member: NodeId) -> bool {
        self.members[member.index()].is_dead()
    }

    /// This member's view of another.
    #[must_use]
    pub fn state_of(&self, member: NodeId) -> MemberState {
        self.members[member.index()]
    }

    /// The probe of this period, until it is answered.
    #[must_use]
    pub fn probe(&self) -> Option<Probe> {
        self.probe
    }
}

/// Periods and probes.
impl Swim {
    /// Waits for the next period. Periods that were missed during a pause are skipped. With Lifeguard, so are as many
    /// as the health of this member demands, and one that would begin before the probe had its time.
    fn arm_next_period(&mut self, params: &SwimParams, io: &mut Io<'_, Heartbeat>) {
        let now = io.now();
        let before = (now.0.saturating_sub(self.offset.0) / params.period.0).max(self.period);
        self.period = before + self.health.stretch();
        let timeout = params.timeout.times(self.health.stretch());
        if params.lifeguard.is_some() && self.period_start(params) < now + timeout {
            self.period += 1;
        }
        self.health.skips(self.period - before);
        io.arm(Timer::Period, Span(self.period_start(params).0.saturating_sub(now.0)));
    }

    /// When the current or awaited period begins.
    fn period_start(&self, params: &SwimParams) -> MonotonicTime {
        MonotonicTime(self.period * params.period.0 + self.offset.0)
    }

    fn begin_period(&mut self, params: &SwimParams, io: &mut Io<'_, Heartbeat>) {
        if let Some(failed) = self.probe.take() {
            self.health.probe_failed(params);
            self.probe_failed(params, failed.target, io);
        }
        self.expire_suspicions(params, io);
        self.probe_next(params, io);
        let contacts = !io.config().injected_swim_bug.is(SwimBug::NeverContacted);
        if contacts && self.dead > 0 && self.period % u64::from(params.reconnect) < self.health.skipped() {
            self.contact_dead_member(params, io);
        }
        if self.is_joining
            && let Some(member) = self.order.random(|n| io.choose(n), |_| false)
        {
            let header = self.new_header(params, member, None, Vec::new(), io);
            io.send(member, Message::Join(header));
        }
        self.arm_next_period(params, io);
    }

    fn probe_next(&mut self, params: &SwimParams, io: &mut Io<'_, Heartbeat>) {
        let at_random = params.probing == Probing::Random || io.config().injected_swim_bug.is(SwimBug::RandomProbe);
        let dead = |member: NodeId| self.members[member.index()].is_dead();
        let target =
            if at_random { self.order.random(|n| io.choose(n), dead) } else { self.order.next(|n| io.choose(n), dead) };
        let Some(target) = target else { return };
        let probe = Probe { origin: io.me(), target, period: self.period };
        self.probe = Some(probe);
        io.fact(Fact::Probed(target));
        self.send_with_updates(params, target, Some(probe), Message::Probe, io);
        io.arm(Timer::Unanswered, params.timeout.times(self.health.stretch()));
        self.health.probe_begins(self.state_of(target).incarnation());
    }

    fn ask_for_help(&mut self, params: &SwimParams, io: &mut Io<'_, Heartbeat>) {
        let Some(probe) = self.probe else { return };
        let mut asked: Vec<NodeId> = Vec::new();
        for _ in 0..params.helpers {
            let unfit = |member: NodeId| {
                let status = self.members[member.index()].status();
                let is_down = status == Status::Dead || status == Status::Suspect && params.lifeguard.is_some();
                member == probe.target || is_down || asked.contains(&member)
            };
            let Some(helper) = self.order.random(|n| io.choose(n), unfit) else { break };
            asked.push(helper);
            self.send_with_updates(params, helper, Some(probe), Message::Help, io);
        }
        self.health.helpers_asked(asked.len());
    }

    fn probe_answered(&mut self, probe: Probe, io: &mut Io<'_, Heartbeat>) {
        if self.probe != Some(probe) {
            return;
        }
        self.probe = None;
        self.health.probe_answered();
        io.disarm(Timer::Unanswered);
        let current = self.state_of(probe.target);
        if current.status() == Status::Suspect && io.config().injected_swim_bug.is(SwimBug::ClearedByOthers) {
            self.announce(Update { of: probe.target, state: current.refuted() }, io);
        }
    }

    fn probe_failed(&mut self, params: &SwimParams, target: NodeId, io: &mut Io<'_, Heartbeat>) {
        let current = self.state_of(target);
        if params.lifeguard.is_some() && self.health.probed_incarnation() != current.incarnation() {
            return;
        }
        let suspected = Update { of: target, state: current.with(Status::Suspect) };
        match current.status() {
            Status::Alive if !params.suspicion || io.config().injected_swim_bug.is(SwimBug::NoSuspicion) => {
                return self.declare_dead(target, io);
            }
            Status::Alive => {
                self.suspect(params, suspected, io);
                self.announce(suspected, io);
            }
            Status::Suspect => {}
            Status::Dead => return,
        }
        if params.lifeguard.is_some() {
            io.fact(Fact::Unreached(suspected));
            if self.accused(params, Accusation { suspicion: suspected, by: io.me() }, io) {
                self.gossip.add(target);
            }
        }
    }
}

/// The view of other members.
impl Swim {
    /// Handles an update. Updates may arrive in any order; one that overrides the current state replaces it. Returns
    /// whether it should be passed on.
    fn learn(&mut self, params: &SwimParams, update: Update, io: &mut Io<'_, Heartbeat>) -> bool {
        let current = self.state_of(update.of);
        let suspected = update.state.status() == Status::Suspect;
        let stale = suspected
            && current.status() == Status::Alive
            && update.of != io.me()
            && io.config().injected_swim_bug.is(SwimBug::StaleSuspect);
        if update.state <= current && !stale {
            return update.state == current && io.config().injected_swim_bug.is(SwimBug::EndlessGossip);
        }
        if update.of == io.me() {
            let again = io.config().injected_swim_bug.is(SwimBug::SameIncarnation);
            let state = if again { update.state.with(Status::Alive) } else { update.state.refuted() };
            if update.state.status() != Status::Alive {
                self.health.refuted(params);
            }
            self.announce(Update { of: update.of, state }, io);
            return false;
        }
        if suspected {
            self.suspect(params, update, io);
        }
        self.set_state(update, io);
        true
    }

    /// Stores a state that this member has determined itself, and spreads it.
    fn announce(&mut self, update: Update, io: &mut Io<'_, Heartbeat>) {
        self.set_state(update, io);
        self.gossip.add(update.of);
    }

    fn set_state(&mut self, update: Update, io: &mut Io<'_, Heartbeat>) {
        let current = std::mem::replace(&mut self.members[update.of.index()], update.state);
        io.fact(Fact::Learned(update));
        match (current.is_dead(), update.state.is_dead()) {
            (false, true) => {
                self.dead += 1;
                io.fact(Fact::Suspected(update.of));
            }
            (true, false) => {
                self.dead -= 1;
                io.fact(Fact::Trusted(update.of));
            }
            _ => {}
        }
    }

    fn suspect(&mut self, params: &SwimParams, suspicion: Update, io: &mut Io<'_, Heartbeat>) {
        self.suspicions.add(suspicion, io.now(), params.longest_suspicion());
    }

    /// Declares members dead whose suspicion has expired without being refuted.
    fn expire_suspicions(&mut self, params: &SwimParams, io: &mut Io<'_, Heartbeat>) {
        let due = self.period_start(params);
        while let Some(suspicion) = self.suspicions.expired(due) {
            if self.state_of(suspicion.of) == suspicion.state {
                self.declare_dead(suspicion.of, io);
            }
        }
    }

    fn declare_dead(&mut self, of: NodeId, io: &mut Io<'_, Heartbeat>) {
        let update = Update { of, state: self.state_of(of).with(Status::Dead) };
        io.fact(Fact::Declared(update));
        self.announce(update, io);
    }
}

/// Messages between members.
impl Swim {
    /// Reads what every message contains: the sender's incarnation, the sender's view of this member, and updates about
    /// others. Updates from an exchange of states are not passed on, because members that need them exchange states
    /// themselves.
    fn process_header(
        &mut self,
        params: &SwimParams,
        from: NodeId,
        header: &SwimHeader,
        states: bool,
        io: &mut Io<'_, Heartbeat>,
    ) {
        let alive = Update { of: from, state: MemberState::new(Status::Alive, header.incarnation) };
        if self.learn(params, alive, io) {
            self.gossip.add(from);
        }
        self.learn(params, Update { of: io.me(), state: header.you }, io);
        for &update in &header.updates {
            if self.learn(params, update, io) && !states {
                self.gossip.add(update.of);
            }
        }
        for &accusation in &header.accusations {
            if self.accused(params, accusation, io) && !states {
                self.gossip.add(accusation.suspicion.of);
            }
        }
    }

    fn new_header(
        &self,
        params: &SwimParams,
        to: NodeId,
        probe: Option<Probe>,
        updates: Vec<Update>,
        io: &Io<'_, Heartbeat>,
    ) -> Shared<SwimHeader> {
        let current = self.state_of(to);
        let silent = current.is_dead() && io.config().injected_swim_bug.is(SwimBug::SilentVerdict);
        let you = if silent { MemberState::INITIAL } else { current };
        let accusations = self.accusations(params, &updates);
        SwimHeader { probe, incarnation: self.state_of(io.me()).incarnation(), you, updates, accusations }.into()
    }

    /// Sends a message with updates.
    fn send_with_updates(
        &mut self,
        params: &SwimParams,
        to: NodeId,
        probe: Option<Probe>,
        kind: impl Fn(Shared<SwimHeader>) -> Message,
        io: &mut Io<'_, Heartbeat>,
    ) {
        let members = self.gossip.take(params.piggyback as usize);
        let updates: Vec<Update> = members.into_iter().map(|of| Update { of, state: self.state_of(of) }).collect();
        let has_updates = !updates.is_empty();
        let header = self.new_header(params, to, probe, updates, io);
        if has_updates {
            io.fact(Fact::Told(header.clone()));
        }
        io.send(to, kind(header));
    }

    /// Sends all known states that `filter` selects.
    fn send_states(
        &mut self,
        params: &SwimParams,
        to: NodeId,
        filter: StateFilter,
        kind: impl Fn(Shared<SwimHeader>) -> Message,
        io: &mut Io<'_, Heartbeat>,
    ) {
        let is_sent = |state: MemberState| match filter {
            StateFilter::All => state != MemberState::INITIAL,
            StateFilter::Living => state != MemberState::INITIAL && state.status() == Status::Alive,
        };
        let all = io.layout().nodes().zip(&self.members).filter(|&(of, &state)| of != to && is_sent(state));
        let updates = all.map(|(of, &state)| Update { of, state }).collect();
        let header = self.new_header(params, to, None, updates, io);
        io.send(to, kind(header));
    }

    /// Tries to reach a random member that is considered dead.
    fn contact_dead_member(&mut self, params: &SwimParams, io: &mut Io<'_, Heartbeat>) {
        let is_alive = |member: NodeId| !self.members[member.index()].is_dead();
        if let Some(member) = self.order.random(|n| io.choose(n), is_alive) {
            let header = self.new_header(params, member, None, Vec::new(), io);
            io.send(member, Message::Knock(header));
        }
    }
}
