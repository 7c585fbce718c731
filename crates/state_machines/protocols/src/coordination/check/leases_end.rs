//! **Leases end**: once leaders have led for as long as a lease lasts, on the slowest clock, the next entry ends it. If
//! there is none, a leader that can commit appends one within a few heartbeats.
//!
//! Only the time counts that passes from one entry to the next of the same term. A new leader does not know how long
//! there was none, nor how long the last one led after its last entry. After the heal, all leases end that are not
//! renewed any more, if they last no longer than the [`ttl`](crate::coordination::CoordinationParams::ttl) of
//! the nodes: the bound for convergence allows for these.

use crate::coordination::{Coordination, CoordinationConfig, LeaseId, Op};
use crate::raft::{RaftNode, RaftView, Term};
use crate::replicated::Replica;
use crate::replicated::check::{Applied, AppliedLog};
use seedstorm_base::time::Span;
use seedstorm_kv::lookup::Lookup;
use seedstorm_model::property::{
    ClusterLayout, ClusterView, Convergence, Evaluation, EventContext, Evidence, NodeSet, NodeView, Phase, Property,
    Time, WorldEvent,
};

/// See the module documentation.
#[derive(Debug)]
pub struct LeasesEnd {
    max_drift_ppm: u64,
    ttl: Span,
    /// When the last turn of each node ended, and the last entry that it had applied.
    turned: Vec<(Time, u64)>,
    newest_term: Term,
    /// For each index, the term of the entry, and between which times its leader appended it.
    appended: Vec<(Term, [Time; 2])>,
    log: AppliedLog,
    /// For each applied entry, how long leaders had led: at least, and at most.
    led: Vec<[Span; 2]>,
    /// The first applied entry of the last term: when it was appended, and how long other leaders had led.
    term: (Term, Time, Span),
    renewed: Lookup<LeaseId, Renewal>,
    is_healed: bool,
    heartbeat: Span,
    /// Since when a leader has had a lease that should have ended, and nothing on its way. It was not paused since.
    idle: Option<Time>,
}

/// When a lease was last renewed, or granted.
#[derive(Clone, Copy, Debug)]
struct Renewal {
    lasts: Span,
    /// How long leaders had led, at most.
    led: Span,
    is_healed: bool,
}

impl LeasesEnd {
    /// Records when a leader appended the entries that it did not have after its last turn.
    fn on_leader(&mut self, at: EventContext, view: NodeView<'_, Coordination>) {
        let RaftView { log, term, .. } = view.state.raft();
        if term < self.newest_term {
            // Another one leads; this one has been paused.
            return;
        }
        self.newest_term = term;
        let is_known = |index: u64| {
            let known = self.appended.get(index as usize - 1).map(|&(term, _)| term);
            index <= log.start().index || known == log.term_at(index)
        };
        let first = (1..=log.last().index).rev().find(|&index| is_known(index)).unwrap_or(0) + 1;
        self.appended.resize(first as usize - 1, (0, [at.now; 2]));
        let mut last = self.appended.last().map_or([at.now; 2], |&(_, during)| during);
        for index in first..=log.last().index {
            let its_term = log.term_at(index).unwrap_or(0);
            // An earlier leader appended it in a turn that a crash cut short: soon after the entry before.
            last = if its_term == term { [self.turned[at.node.index()].0, at.now] } else { last };
            self.appended.push((its_term, last));
        }
    }

    fn read(&mut self, view: NodeView<'_, Coordination>) {
        let Self { log, appended, led, term, renewed, is_healed, .. } = self;
        log.read(view.state, |Applied { index, by, .. }| {
            let (its_term, [earliest, latest]) = appended.get(index as usize - 1).copied().unwrap_or_default();
            if term.0 != its_term {
                *term = (its_term, latest, led.last().map_or(Span::ZERO, |&[least, _]| least));
            }
            let (_, since, before) = *term;
            let now = [earliest, latest].map(|time| before + Span(time.0.saturating_sub(since.0)));
            led.push(now);
            match by {
                Some((_, &Op::Grant(lease, lasts))) => {
                    // If there is such a lease, it is not renewed. That is not known here, so it may last longer.
                    let lasts = renewed.get(&lease).map_or(lasts, |renewal| renewal.lasts.max(lasts));
                    renewed.insert(lease, Renewal { lasts, led: now[1], is_healed: *is_healed });
                }
                Some((_, Op::KeepAllAlive)) => renewed.change_all(|renewal| renewal.led = now[1]),
                Some((_, Op::KeepAlive(lease))) => {
                    if let Some(renewal) = renewed.get_mut(lease) {
                        (renewal.led, renewal.is_healed) = (now[1], *is_healed);
                    }
                }
                _ => {}
            }
        });
    }
}

impl LeasesEnd {
    /// A lease that should have ended once leaders had led for this long.
    fn overdue(&self, view: NodeView<'_, Coordination>, led: Span) -> Option<Evidence> {
        view.state.state().machine().leases().find_map(|lease| {
            let renewal = self.renewed.get(&lease)?;
            let held_for = Span(led.0.saturating_sub(renewal.led.0));
            if held_for <= renewal.lasts {
                return None;
            }
            let on_slowest_clock = u128::from(renewal.lasts.0) * 1_000_000 / u128::from(1_000_000 - self.max_drift_ppm);
            // Clocks count whole nanoseconds.
            (u128::from(held_for.0) > on_slowest_clock + 1_000).then(|| {
                let evidence = Evidence::new("a lease did not end in time").node(view.node).value("lease", lease);
                evidence.value("lasts", renewal.lasts).value("held for", held_for)
            })
        })
    }

    /// Judges a leader that has applied nothing new.
    fn judge_idle(&mut self, now: Time, last_turn: Time, view: NodeView<'_, Coordination>) -> Evaluation {
        let RaftView { term, log, applied, .. } = view.state.raft();
        let (last_term, since, before) = self.term;
        let is_idle = last_term == term && log.last().index == applied && self.log.is_complete();
        let led = before + Span(last_turn.0.saturating_sub(since.0));
        let Some(evidence) = is_idle.then(|| self.overdue(view, led)).flatten() else {
            self.idle = None;
            return Evaluation::Skip;
        };
        let was_paused = now.since(last_turn) > self.heartbeat.times(2);
        let idle = self.idle.filter(|_| !was_paused).unwrap_or(now);
        self.idle = Some(idle);
        if now.since(idle) > self.heartbeat.times(3) { evidence.into() } else { Evaluation::Held }
    }
}

impl Property<Coordination> for LeasesEnd {
    const NAME: &'static str = "leases_end";
    const ABOUT: &'static str = "a lease that is not renewed expires on time, even across leader changes";

    fn new(config: &CoordinationConfig, layout: &ClusterLayout) -> Self {
        Self {
            max_drift_ppm: config.params.service.max_drift_ppm,
            ttl: config.params.ttl,
            turned: vec![(Time::ZERO, 0); layout.len() as usize],
            newest_term: 0,
            appended: Vec::new(),
            log: AppliedLog::default(),
            led: Vec::new(),
            term: (0, Time::ZERO, Span::ZERO),
            renewed: Lookup::default(),
            is_healed: false,
            heartbeat: config.params.service.heartbeat,
            idle: None,
        }
    }

    #[inline]
    fn on_turn(&mut self, at: EventContext, view: NodeView<'_, Coordination>) -> Evaluation {
        let RaftView { is_leader, applied, .. } = view.state.raft();
        if is_leader {
            self.on_leader(at, view);
        }
        let (last_turn, before) = std::mem::replace(&mut self.turned[at.node.index()], (at.now, applied));
        if applied == before {
            return if is_leader { self.judge_idle(at.now, last_turn, view) } else { Evaluation::Skip };
        }
        self.read(view);
        // Only entries with the time can end a lease.
        let led = applied.checked_sub(1).filter(|_| view.state.time(applied).is_some());
        let Some(&[led, _]) = led.and_then(|place| self.led.get(place as usize)) else { return Evaluation::Skip };
        match self.overdue(view, led) {
            Some(evidence) => evidence.into(),
            None => Evaluation::Held,
        }
    }

    fn on_world_event(&mut self, _now: Time, event: &WorldEvent) -> Evaluation {
        self.is_healed |= *event == WorldEvent::Phase(Phase::Liveness);
        Evaluation::Skip
    }

    fn converged(&self, core: &NodeSet, nodes: ClusterView<'_, Coordination>) -> Convergence {
        if !self.log.is_complete() {
            return Convergence::Done;
        }
        let is_old = |lease: &LeaseId| {
            self.renewed.get(lease).is_some_and(|renewal| !renewal.is_healed && renewal.lasts <= self.ttl)
        };
        for view in core.iter().filter_map(|node| nodes.get(node)) {
            if let Some(lease) = view.state.state().machine().leases().find(is_old) {
                return Convergence::Waiting(format!("lease {lease} is not renewed, and lasts on {}", view.node));
            }
        }
        Convergence::Done
    }
}
