//! Requests from outside. They come by a schedule that does not wait for anything: what a busy or paused node has
//! missed comes all at once, and has been waiting since it was due.

use super::config::Arrivals;
use super::message::Timer;
use super::{Io, Service};
use seedstorm_base::distribution::Distribution;
use seedstorm_base::ids::{ClientId, OpId};
use seedstorm_base::time::Span;
use seedstorm_model::process::MonotonicTime;

/// The requests from outside to a node. Each user has one at a time, so the stores can recognise retries by the last
/// request of each.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Outside {
    /// Users without a request.
    free: Vec<u32>,
    users: u32,
    /// The number of the last request. After a restart, it goes on from the clock.
    last: u64,
    /// When the next request comes, or when the load changes.
    next: MonotonicTime,
    is_change: bool,
}

/// Number of users of a node.
const USERS_MAX: u32 = 1 << 16;

impl Outside {
    pub(super) fn new(io: &mut Io<'_, Service>) -> Self {
        let mut outside = Self { last: io.now().0, next: io.now(), ..Self::default() };
        let config = io.config();
        if config.params.arrivals == Arrivals::Regular {
            // The nodes take turns.
            let place = u64::from(io.me().0 - config.members(config.outermost).start) + 1;
            outside.next = io.now() + Span(Span::secs(1).0 * place / u64::from(config.rate(io.now())));
        } else {
            outside.plan(io);
        }
        io.arm(Timer::Arrival, outside.next.since(io.now()));
        outside
    }

    /// Plans the next request. When the load changes, it is planned anew.
    fn plan(&mut self, io: &mut Io<'_, Service>) {
        let config = io.config();
        let nodes = config.members(config.outermost).len() as u64;
        let mean = Span(Span::secs(1).0 * nodes / u64::from(config.rate(self.next)));
        let wait = match config.params.arrivals {
            Arrivals::Regular => mean,
            // No two requests come at the same instant.
            Arrivals::Poisson => Distribution::Exponential { min: Span(1), mean }.sample(io.choose(u64::MAX)),
        };
        let (next, changes) = (self.next + wait, config.rate_changes(self.next));
        self.is_change = changes.is_some_and(|changes| changes <= next);
        self.next = changes.filter(|_| self.is_change).unwrap_or(next);
    }

    /// Returns the requests that have come by now, with the time at which they were due.
    pub(super) fn arrivals(&mut self, io: &mut Io<'_, Service>) -> Vec<(OpId, MonotonicTime)> {
        let mut arrivals = Vec::new();
        while self.next <= io.now() {
            if !self.is_change {
                let user = self.free.pop().unwrap_or(self.users);
                self.users = self.users.max(user + 1);
                self.last += 1;
                let client = ClientId(io.me().0 * USERS_MAX + user % USERS_MAX);
                arrivals.push((OpId { client, n: self.last }, self.next));
            }
            self.plan(io);
        }
        io.arm(Timer::Arrival, self.next.since(io.now()));
        arrivals
    }

    /// A request has ended: its user can send the next one.
    pub(super) fn on_end(&mut self, request: OpId) {
        self.free.push(request.client.0 % USERS_MAX);
    }
}
