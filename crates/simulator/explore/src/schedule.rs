//! Gives the events of a path their instants, as a plan that makes an ordinary run take the same path.
//!
//! Steps are evenly spaced, but a timer does not fire before its deadline. Every message, timer, sync and request gets
//! the duration that puts it in its place.

use std::collections::BTreeMap;

use crate::model::{Event, Model, Strike};
use crate::world::{Content, Envelope};
use seedstorm_base::ids::{Endpoint, NodeId, OpId};
use seedstorm_base::rng::{Seed, Seeds};
use seedstorm_base::time::{Span, Time};
use seedstorm_kernel::runner::stepwise::Handle;
use seedstorm_model::fault::{
    DrawOverride, DrawValue, Fault, FaultEntry, FaultPlan, FixedFate, MessageOverride, StrikePoint, Target, Unsynced,
    Wait, WaitOverride,
};

/// The time between two steps with which nodes see nearly the clocks of the model.
pub(crate) const CLOSE: Span = Span::us(1);
/// How long a sync takes, unless the path needs it to take longer. A crash fits in between.
pub(crate) const SYNC: Span = Span(2);
/// More than close steps add to the time of the model.
const MARGIN: Span = Span::ms(5);
/// The shortest time.
const TICK: Span = Span(1);

/// A path so far, with instants.
#[derive(Default)]
pub(crate) struct Schedule {
    /// The time between two steps.
    spacing: Span,
    now: Time,
    step_began: Time,
    lives: BTreeMap<NodeId, u32>,
    sent: Vec<Sent>,
    waits: Vec<Waiting>,
    draws: Vec<DrawOverride>,
    /// Each with the instant at which it takes effect.
    crashes: Vec<(NodeId, Time, FaultEntry)>,
    /// Each operation with its instant and the node that is asked.
    pub(crate) invoked: Vec<(OpId, Time, NodeId)>,
}

struct Sent {
    envelope: Envelope,
    kind: String,
    at: Time,
    arrivals: Vec<Time>,
    /// What is still in transit: the original, its copy, or nothing.
    in_transit: Option<Envelope>,
}

struct Waiting {
    fixed: WaitOverride,
    timer: Option<Handle>,
    began: Time,
    /// How long it would last by itself, or at least.
    usual: Span,
    ended: Option<Ended>,
}

#[derive(Clone, Copy)]
enum Ended {
    Elapsed(Time),
    Cancelled(Time),
}

impl Schedule {
    pub(crate) fn new(spacing: Span) -> Self {
        Self { spacing, ..Self::default() }
    }

    /// Adds a step. First boots are all at the start.
    pub(crate) fn add_step(&mut self, model: &Model<'_>, events: &[Event], is_first_boot: bool) {
        self.now = if is_first_boot { Time::ZERO } else { self.now + self.spacing };
        if let Some(&Event::Fires(node, timer, passed)) = events.first() {
            let due = self.open(Endpoint::Node(node), Wait::Timer, Some(timer)).map(|it| it.began + it.usual);
            // So no two instants are closer than in the model.
            self.now = (self.now + passed).max(due.unwrap_or_default());
        }
        self.step_began = self.now;
        events.iter().for_each(|&event| self.add(model, event));
    }

    fn add(&mut self, model: &Model<'_>, event: Event) {
        let now = self.now;
        match event {
            Event::Boots(node) => {
                *self.lives.entry(node).or_default() += 1;
                if let Some((_, at, entry)) = self.crashes.iter_mut().rfind(|crash| crash.0 == node) {
                    entry.lasts = Some(now.since(*at));
                }
            }
            Event::Sends(sent) => {
                let envelope = model.envelopes[sent];
                let kind = model.kind_of(envelope);
                self.sent.push(Sent { envelope, kind, at: now, arrivals: Vec::new(), in_transit: Some(envelope) });
            }
            Event::Arrives(sent) | Event::ArrivesFirst(sent) | Event::Lost(sent) => {
                self.receive(model.envelopes[sent], event);
            }
            Event::Arms(node, timer, after) => self.begin(Endpoint::Node(node), Wait::Timer, Some(timer), after),
            Event::Disarms(node, timer) => {
                self.end(Endpoint::Node(node), Wait::Timer, Some(timer), Ended::Cancelled(now));
            }
            Event::Fires(node, timer, _) => {
                self.end(Endpoint::Node(node), Wait::Timer, Some(timer), Ended::Elapsed(now));
            }
            Event::Issues(node) => self.begin(Endpoint::Node(node), Wait::Sync, None, SYNC),
            Event::Barrier => self.now = now + SYNC,
            Event::Synced(node) => self.end(Endpoint::Node(node), Wait::Sync, None, Ended::Elapsed(now)),
            Event::Draws(node, draw) => {
                let life = self.life(Endpoint::Node(node));
                let nth = self.draws.iter().filter(|it| (it.node, it.life) == (node, life)).count() as u64;
                let value = if draw.is_duration {
                    DrawValue::Duration(Span(draw.value))
                } else {
                    DrawValue::Number(draw.value)
                };
                self.draws.push(DrawOverride { node, life, nth, value });
            }
            Event::Crashes(node, strike, survivors, all) => self.crash(node, strike, survivors, all),
            Event::Invokes(id, to) => self.invoked.push((id, now, to)),
            Event::Waits(client, for_answer) => {
                let policy = &model.rules.policy;
                self.begin(
                    Endpoint::Client(client),
                    Wait::Timer,
                    None,
                    if for_answer { policy.timeout } else { policy.backoff },
                );
            }
            Event::Wakes(client, node) => {
                if let Some(wait) = self.open(Endpoint::Client(client), Wait::Timer, None) {
                    (wait.fixed.then_asks, wait.ended) = (Some(node), Some(Ended::Elapsed(now)));
                }
            }
            Event::Returns(id, ..) => self.end(Endpoint::Client(id.client), Wait::Timer, None, Ended::Cancelled(now)),
            Event::Reports(..) => {}
        }
    }

    fn receive(&mut self, envelope: Envelope, event: Event) {
        // A reply within a step comes after all that its node does at that instant.
        if matches!(envelope.content, Content::Reply(..)) {
            self.now = self.now + TICK;
        }
        let Some(sent) = self.sent.iter_mut().find(|sent| sent.in_transit == Some(envelope)) else { return };
        sent.in_transit = matches!(event, Event::ArrivesFirst(_)).then_some(Envelope { is_copy: true, ..envelope });
        sent.arrivals.extend((!matches!(event, Event::Lost(_))).then_some(self.now));
    }

    fn life(&self, who: Endpoint) -> u32 {
        match who {
            Endpoint::Node(node) => self.lives.get(&node).copied().unwrap_or_default(),
            Endpoint::Client(_) => 1,
        }
    }

    fn open(&mut self, who: Endpoint, what: Wait, timer: Option<Handle>) -> Option<&mut Waiting> {
        self.waits
            .iter_mut()
            .find(|it| it.ended.is_none() && (it.fixed.who.into(), it.fixed.what, it.timer) == (who, what, timer))
    }

    fn begin(&mut self, who: Endpoint, what: Wait, timer: Option<Handle>, usual: Span) {
        if what == Wait::Timer {
            self.end(who, what, timer, Ended::Cancelled(self.now));
        }
        let (who, life) = (who.into(), self.life(who));
        let nth =
            self.waits.iter().filter(|it| (it.fixed.who, it.fixed.life, it.fixed.what) == (who, life, what)).count();
        let fixed = WaitOverride { who, life, what, nth: nth as u64, lasts: usual, then_asks: None };
        self.waits.push(Waiting { fixed, timer, began: self.now, usual, ended: None });
    }

    fn end(&mut self, who: Endpoint, what: Wait, timer: Option<Handle>, ended: Ended) {
        self.open(who, what, timer).into_iter().for_each(|wait| wait.ended = Some(ended));
    }

    fn crash(&mut self, node: NodeId, strike: Strike, survivors: u64, all: u32) {
        if strike == Strike::AtBarrier {
            self.now = self.now + TICK;
        }
        let (at, strike) = match strike {
            Strike::BetweenTurns | Strike::AtBarrier => (self.now, StrikePoint::Between),
            Strike::After(effects) => (Time(self.step_began.0 - TICK.0), StrikePoint::After(effects)),
        };
        let unsynced = match survivors {
            _ if survivors.count_ones() == all => Unsynced::All,
            0 => Unsynced::None,
            _ => Unsynced::Only(survivors),
        };
        let (id, kind) = (format!("crash-{}", self.crashes.len() + 1), Fault::Crash { unsynced, strike });
        let entry = FaultEntry { id, at: Some(at), after: None, lasts: None, kind, who: Target::node(node) };
        self.crashes.push((node, self.now, entry));
        for wait in self.waits.iter_mut().filter(|wait| wait.fixed.who == Endpoint::Node(node).into()) {
            wait.ended.get_or_insert(Ended::Cancelled(self.now));
        }
    }

    /// The length of the phase that holds the path.
    pub(crate) fn length(&self) -> Span {
        (self.now + self.spacing).since(Time::ZERO)
    }

    /// With `goes_on`, what is still in transit arrives after the path. Otherwise it is lost.
    pub(crate) fn plan(&self, goes_on: bool) -> FaultPlan {
        let end = Time::ZERO + self.length();
        let mut plan = FaultPlan::without_faults(Seeds::derive(Seed(0)));
        let mut counts = BTreeMap::new();
        for sent in &self.sent {
            let ([from, to], kind) = (sent.envelope.link(), sent.kind.clone());
            let nth = counts.entry((from, to, &sent.kind)).or_insert(0);
            *nth += 1;
            // A client counts on a copy even if it does not arrive.
            let later = sent.in_transit.filter(|it| goes_on || it.is_copy).map(|_| end + self.spacing);
            let mut delays = sent.arrivals.iter().copied().chain(later).map(|at| at.since(sent.at));
            let fate = match (delays.next(), delays.next()) {
                (Some(first), Some(second)) => FixedFate::Twice(first, second),
                (Some(only), None) => FixedFate::Deliver(only),
                (None, _) => FixedFate::Drop,
            };
            plan.messages.push(MessageOverride {
                from: from.into(),
                to: to.into(),
                kind,
                nth: *nth,
                sent_at: None,
                fate,
            });
        }
        for wait in &self.waits {
            let ended = wait.ended.unwrap_or(Ended::Cancelled(end));
            let lasts = match ended {
                Ended::Elapsed(at) => at.since(wait.began),
                Ended::Cancelled(at) => wait.usual.max((at + TICK).since(wait.began)),
            };
            // A node may compute a duration from its clock, and so get a slightly different one.
            let is_near = !matches!(ended, Ended::Cancelled(at) if at + MARGIN < wait.began + wait.usual);
            if lasts != wait.usual || wait.fixed.what == Wait::Timer && is_near {
                plan.waits.push(WaitOverride { lasts, ..wait.fixed });
            }
        }
        plan.draws.clone_from(&self.draws);
        plan.timeline = self.crashes.iter().map(|(_, _, entry)| entry.clone()).collect();
        plan
    }
}
