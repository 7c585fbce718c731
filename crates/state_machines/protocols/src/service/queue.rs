//! The requests that a server has: those that wait, and those that its workers are busy with.

use std::collections::VecDeque;

use super::bugs::Bug;
use super::config::{LayerParams, Order};
use super::message::{Fact, Timer, Waiting};
use super::{Io, Service};
use seedstorm_base::ids::{NodeId, OpId};
use seedstorm_base::time::Span;
use seedstorm_model::process::MonotonicTime;

/// A request to this server.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Job {
    /// The request from outside that it belongs to.
    pub(super) request: OpId,
    /// The attempt to answer; none if it came from outside.
    pub(super) caller: Option<(NodeId, u64)>,
    pub(super) arrived: MonotonicTime,
    /// How long the caller waits.
    pub(super) left: Span,
}

impl Job {
    /// How long the caller still waits.
    pub(super) fn left(&self, io: &Io<'_, Service>) -> Span {
        self.left - io.now().since(self.arrived)
    }

    /// How it is reported.
    pub(super) fn waiting(&self, io: &Io<'_, Service>) -> Waiting {
        Waiting { came: self.arrived, left: self.left, now: io.now() }
    }

    fn is_wanted(&self, io: &Io<'_, Service>) -> bool {
        let config = io.config();
        !config.params.deadlines || config.injected_bug.is(Bug::LateWork) || self.left(io) > Span::ZERO
    }
}

/// The requests of a server.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Queue {
    waiting: VecDeque<Job>,
    /// What each worker is busy with.
    workers: Vec<Option<Job>>,
    /// How long workers lately needed, on average.
    usual: Span,
}

impl Queue {
    pub(super) fn new(workers: u32) -> Self {
        Self { workers: vec![None; workers as usize], ..Self::default() }
    }

    /// Number of requests that wait for a worker.
    pub(super) fn len(&self) -> usize {
        self.waiting.len()
    }

    /// Gives a request to a free worker, or lets it wait. Returns a request that is rejected instead.
    pub(super) fn add(&mut self, job: Job, layer: &LayerParams, io: &mut Io<'_, Service>) -> Option<Job> {
        if let Some(free) = self.workers.iter().position(Option::is_none) {
            self.begin(free, job, layer, io);
            return None;
        }
        let wait = self.usual.times(self.waiting.len() as u64 + 1).0 / self.workers.len() as u64;
        if layer.max_wait.is_some_and(|most| wait > most.0) {
            return Some(job);
        }
        self.waiting.push_back(job);
        let is_full = self.waiting.len() > layer.queue as usize;
        match layer.order {
            _ if !is_full => None,
            Order::FirstIn => self.waiting.pop_back(),
            Order::LastIn => self.waiting.pop_front(),
        }
    }

    fn begin(&mut self, worker: usize, job: Job, layer: &LayerParams, io: &mut Io<'_, Service>) {
        let work = layer.work.sample(io.choose(u64::MAX));
        self.usual = if self.usual == Span::ZERO { work } else { Span((self.usual.0 * 15 + work.0) / 16) };
        io.fact(Fact::Began(job.waiting(io)));
        io.arm(Timer::Worked(worker as u32), work);
        self.workers[worker] = Some(job);
    }

    /// A worker has finished: it takes the next request. Returns what it has done, and the requests that are dropped
    /// because their callers have gone.
    pub(super) fn finish(
        &mut self,
        worker: u32,
        layer: &LayerParams,
        io: &mut Io<'_, Service>,
    ) -> (Option<Job>, Vec<Job>) {
        let (done, mut dropped) = (self.workers[worker as usize].take(), Vec::new());
        loop {
            let next = match layer.order {
                Order::FirstIn => self.waiting.pop_front(),
                Order::LastIn => self.waiting.pop_back(),
            };
            match next {
                Some(job) if !job.is_wanted(io) => dropped.push(job),
                Some(job) => break self.begin(worker as usize, job, layer, io),
                None => break,
            }
        }
        (done, dropped)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::service::config::GROUPS;
    use crate::service::{ServiceConfig, ServiceParams};
    use seedstorm_base::ids::ClientId;
    use seedstorm_model::process::{ClusterLayout, Outbox, WallTime};
    use seedstorm_model::protocol::{Protocol, Setup};

    /// Gives four requests at once to a server with one worker and two places. Returns which it rejects, and in which
    /// order it handles the others.
    fn order(order: Order) -> (Vec<u64>, Vec<u64>) {
        let groups: Vec<_> = GROUPS.iter().map(|&name| (name, u32::from(name == "front"), 0)).collect();
        let layout = ClusterLayout::new(&groups);
        let params = ServiceParams::default();
        let config: ServiceConfig = Service::config(&Setup { params: &params, bug: None, layout: &layout }).unwrap();
        let (clocks, mut outbox) = ((MonotonicTime(0), WallTime(0)), Outbox::default());
        let mut io: Io<'_, Service> = Io::new(NodeId(0), clocks, &layout, &config, &mut outbox);
        let layer = LayerParams { queue: 2, order, ..LayerParams::default() };
        let mut queue = Queue::new(1);
        let request = |n| OpId { client: ClientId(0), n };
        let job = |n| Job { request: request(n), caller: None, arrived: io.now(), left: Span::secs(1) };
        let jobs: Vec<Job> = (0..4).map(job).collect();
        let rejected = jobs.into_iter().filter_map(|job| queue.add(job, &layer, &mut io)).map(|job| job.request.n);
        let rejected = rejected.collect();
        (rejected, (0..3).filter_map(|_| queue.finish(0, &layer, &mut io).0).map(|job| job.request.n).collect())
    }

    #[test]
    fn the_queue_is_bounded_at_either_end() {
        assert_eq!(order(Order::FirstIn), (vec![3], vec![0, 1, 2]));
        assert_eq!(order(Order::LastIn), (vec![1], vec![0, 3, 2]));
    }
}
