//! How a node calls the next layer: attempts with timeouts, retries, and hedged requests.
//!
//! An answer that comes after its attempt has timed out is lost, as on a closed connection. Retries wait for a random
//! time that grows (Brooker, "Exponential backoff and jitter", 2015: full jitter). Requests earn them, so that few are
//! sent when most requests fail (Beyer and others, "Site Reliability Engineering", 2016, chapter 21: retry budgets).

use std::collections::BTreeMap;

use super::bugs::Bug;
use super::callee::{Callees, Choice};
use super::config::LayerParams;
use super::message::{Fact, Message, Timer, Verdict, Why};
use super::queue::Job;
use super::{Io, Service};
use seedstorm_base::ids::NodeId;
use seedstorm_base::rng::Ratio;
use seedstorm_base::time::Span;
use seedstorm_kv::lookup::Lookup;
use seedstorm_model::process::MonotonicTime;

/// Number of retries that a caller may send before its requests have earned any.
pub(super) const FREE_RETRIES: u32 = 10;

/// The parts of a retry that requests earn.
const PARTS: u32 = 1_000_000;

/// Number of redirects that a request follows in a row.
const REDIRECTS: u32 = 2;

/// A request with its result.
pub(super) type Finished = (Job, Verdict);

/// A request to the next layer.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Call {
    job: Job,
    tries: u32,
    /// Number of attempts that have not ended.
    open: u32,
    redirects: u32,
    /// The server of the last attempt.
    last: Option<NodeId>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Attempt {
    call: u64,
    to: Choice,
    timeout: Moment,
}

/// What happens later.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Due {
    TimedOut(u64),
    Retry(u64),
    Hedge(u64),
}

/// An instant, and a number that tells events at this instant apart.
type Moment = (MonotonicTime, u64);

/// All calls of a node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Calls {
    pub(super) callees: Callees,
    calls: Lookup<u64, Call>,
    attempts: Lookup<u64, Attempt>,
    due: BTreeMap<Moment, Due>,
    /// When the timer fires.
    wakes: Option<MonotonicTime>,
    /// The last number of a call, an attempt or an event.
    number: u64,
    /// What requests have earned, in parts of a retry.
    earned: u32,
}

impl Calls {
    pub(super) fn new(servers: std::ops::Range<u32>, layer: &LayerParams) -> Self {
        let earned = if layer.budget.is_some_and(Ratio::is_never) { 0 } else { FREE_RETRIES * PARTS };
        Self { callees: Callees::new(servers), earned, ..Self::default() }
    }

    fn next(&mut self) -> u64 {
        self.number += 1;
        self.number
    }

    fn at(&mut self, after: Span, due: Due, io: &Io<'_, Service>) -> Moment {
        let moment = (io.now() + after, self.next());
        self.due.insert(moment, due);
        moment
    }

    /// Returns what is due now.
    pub(super) fn take_due(&mut self, io: &Io<'_, Service>) -> Option<Due> {
        self.wakes = None;
        let first = self.due.first_entry().filter(|first| first.key().0 <= io.now())?;
        Some(first.remove())
    }

    /// Starts the timer for what is due next.
    pub(super) fn arm(&mut self, io: &mut Io<'_, Service>) {
        let Some((&(next, _), _)) = self.due.first_key_value() else { return };
        if self.wakes.is_none_or(|wakes| next < wakes) {
            self.wakes = Some(next);
            io.arm(Timer::Due, next.since(io.now()));
        }
    }

    /// Sends a request to the next layer.
    pub(super) fn begin(&mut self, job: Job, layer: &LayerParams, io: &mut Io<'_, Service>) -> Option<Finished> {
        let call = self.next();
        self.calls.insert(call, Call { job, tries: 0, open: 0, redirects: 0, last: None });
        self.attempt(call, Why::First, layer, io)
    }

    fn attempt(&mut self, number: u64, why: Why, layer: &LayerParams, io: &mut Io<'_, Service>) -> Option<Finished> {
        let (params, bug) = (&io.config().params, io.config().injected_bug);
        let call = self.calls.get_mut(&number)?;
        let left = match params.deadlines {
            true if bug.is(Bug::LongInnerTimeout) => layer.timeout.times(3),
            true => layer.timeout.min(call.job.left(io)),
            false => layer.timeout,
        };
        if left == Span::ZERO {
            return self.fail(number);
        }
        let chosen = match why {
            Why::Hedge if bug.is(Bug::HedgeAnywhere) => self.callees.any(io),
            _ => self.callees.choose(layer, call.last.filter(|_| why != Why::Redirect), io),
        };
        let Some(to @ Choice { server, is_probe }) = chosen else {
            return if call.open == 0 { self.fail(number) } else { None };
        };
        if why == Why::First {
            let earned = layer.budget.map_or(0, |budget| budget.part_of(PARTS));
            self.earned = (self.earned + earned).min(FREE_RETRIES * PARTS);
        }
        call.tries += u32::from(why != Why::Redirect);
        call.open += 1;
        call.last = Some(server);
        io.fact(Fact::Tried { to: server, why, is_probe, left, of: call.job.waiting(io) });
        let request = call.job.request;
        let attempt = self.next();
        io.send(server, Message::Ask { attempt, request, left });
        let timeout = self.at(left, Due::TimedOut(attempt), io);
        self.attempts.insert(attempt, Attempt { call: number, to, timeout });
        if let Some(hedge) = layer.hedge.filter(|_| why == Why::First) {
            self.at(hedge, Due::Hedge(number), io);
        }
        None
    }

    fn fail(&mut self, call: u64) -> Option<Finished> {
        self.calls.remove(&call).map(|call| (call.job, Verdict::Failed))
    }

    /// Returns whether another attempt is allowed, which is then paid for.
    fn pay(&mut self, tries: u32, layer: &LayerParams, io: &Io<'_, Service>) -> bool {
        if tries >= layer.attempts {
            return false;
        }
        if layer.budget.is_none() || io.config().injected_bug.is(Bug::RetriesEverywhere) {
            return true;
        }
        let is_earned = self.earned >= PARTS;
        self.earned -= if is_earned { PARTS } else { 0 };
        is_earned
    }

    pub(super) fn on_answer(
        &mut self,
        attempt: u64,
        result: Verdict,
        layer: &LayerParams,
        io: &mut Io<'_, Service>,
    ) -> Option<Finished> {
        let Attempt { call, to, timeout } = self.attempts.remove(&attempt)?;
        self.due.remove(&timeout);
        self.callees.record(to, result != Verdict::Failed, layer, io);
        match result {
            Verdict::Done => self.calls.remove(&call).map(|call| (call.job, Verdict::Done)),
            Verdict::Failed => self.on_failure(call, layer, io),
            Verdict::Elsewhere(named) => {
                self.callees.named = Some(named);
                let it = self.calls.get_mut(&call)?;
                it.redirects += 1;
                if it.redirects > REDIRECTS {
                    return self.on_failure(call, layer, io);
                }
                it.open -= 1;
                self.attempt(call, Why::Redirect, layer, io)
            }
        }
    }

    /// An attempt has failed: tries again later, unless another one is on its way.
    fn on_failure(&mut self, number: u64, layer: &LayerParams, io: &mut Io<'_, Service>) -> Option<Finished> {
        let call = self.calls.get_mut(&number)?;
        call.open -= 1;
        let (tries, is_alone) = (call.tries, call.open == 0);
        if !is_alone {
            return None;
        }
        if !self.pay(tries, layer, io) {
            return self.fail(number);
        }
        let most = layer.backoff.times(1 << (tries - 1).min(32)).min(layer.backoff_max);
        if most == Span::ZERO {
            return self.attempt(number, Why::Retry, layer, io);
        }
        let wait = if layer.jitter { io.jitter(Span::ZERO, most) } else { most };
        self.at(wait, Due::Retry(number), io);
        None
    }

    pub(super) fn on_due(&mut self, due: Due, layer: &LayerParams, io: &mut Io<'_, Service>) -> Option<Finished> {
        match due {
            Due::TimedOut(attempt) => {
                let Attempt { call, to, .. } = self.attempts.remove(&attempt)?;
                self.callees.record(to, false, layer, io);
                self.callees.named = self.callees.named.filter(|&named| named != to.server);
                self.on_failure(call, layer, io)
            }
            Due::Retry(call) => self.attempt(call, Why::Retry, layer, io),
            Due::Hedge(number) => {
                let call = self.calls.get(&number)?;
                let (is_late, tries) = (call.open > 0 && self.callees.has_choice(), call.tries);
                if is_late && self.pay(tries, layer, io) { self.attempt(number, Why::Hedge, layer, io) } else { None }
            }
        }
    }
}
