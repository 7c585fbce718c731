//! What a node of a layer does with a request: it works on it, asks the next layer, and answers.

use std::collections::BTreeMap;

use super::calls::{Calls, Finished};
use super::config::{GROUPS, LayerParams, METRICS, STORE, USERS};
use super::message::{Fact, Message, Report, Timer, Verdict};
use super::outside::Outside;
use super::queue::{Job, Queue};
use super::{Io, Service};
use seedstorm_base::ids::{NodeId, OpId};
use seedstorm_base::time::{Span, Time};

/// A node of a layer.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Server {
    group: usize,
    queue: Queue,
    pub(super) calls: Calls,
    outside: Option<Outside>,
    /// Requests that the copies of the data are to execute.
    pub(super) accepted: Vec<Job>,
    /// Those that they have not executed yet, with all attempts to answer.
    pub(super) executing: BTreeMap<OpId, Vec<Job>>,
    /// What it has seen since its last report.
    seen: Report,
    /// Number of requests that it has answered.
    pub(super) answered: u64,
}

impl Server {
    pub(super) fn boot(io: &mut Io<'_, Service>) -> Self {
        let (config, group) = (io.config(), io.layout().group_of(io.me()));
        let mut server = Self {
            group,
            queue: Queue::new(config.layer(group).workers),
            calls: Calls::new(config.called_by(group), config.layer(group)),
            outside: None,
            accepted: Vec::new(),
            executing: BTreeMap::new(),
            seen: Report { is_outermost: group == config.outermost, ..Report::default() },
            answered: 0,
        };
        if server.seen.is_outermost {
            server.outside = Some(Outside::new(io));
        }
        io.arm(Timer::Report, config.params.report);
        server
    }

    fn layer<'a>(&self, io: &Io<'a, Service>) -> &'a LayerParams {
        io.config().layer(self.group)
    }

    /// Its role: the name of its layer, unless it is the primary of the data.
    pub(super) fn role(&self, of_data: &'static str) -> &'static str {
        if of_data == "primary" { of_data } else { GROUPS[self.group] }
    }

    /// Number of requests that wait for a worker.
    #[must_use]
    pub fn queue(&self) -> usize {
        self.queue.len()
    }

    pub(super) fn on_arrival(&mut self, io: &mut Io<'_, Service>) {
        let Some(outside) = &mut self.outside else { return };
        for (request, arrived) in outside.arrivals(io) {
            io.fact(Fact::Asked);
            self.add(Job { request, caller: None, arrived, left: io.config().params.patience }, io);
        }
    }

    pub(super) fn on_ask(&mut self, from: NodeId, attempt: u64, request: OpId, left: Span, io: &mut Io<'_, Service>) {
        self.add(Job { request, caller: Some((from, attempt)), arrived: io.now(), left }, io);
    }

    fn add(&mut self, job: Job, io: &mut Io<'_, Service>) {
        let layer = self.layer(io);
        if layer.work.is_zero() || self.group == USERS {
            return self.pass_on(job, io);
        }
        if let Some(rejected) = self.queue.add(job, layer, io) {
            io.fact(Fact::Rejected);
            self.finish((rejected, Verdict::Failed), io);
        }
    }

    pub(super) fn on_worked(&mut self, worker: u32, io: &mut Io<'_, Service>) {
        let (done, dropped) = self.queue.finish(worker, self.layer(io), io);
        if let Some(job) = done {
            self.pass_on(job, io);
        }
        dropped.into_iter().for_each(|job| self.finish((job, Verdict::Failed), io));
    }

    /// The server has done its part.
    fn pass_on(&mut self, job: Job, io: &mut Io<'_, Service>) {
        let layer = self.layer(io);
        if !layer.fails.is_never() && layer.fails.hit(io.choose(u64::MAX)) {
            return self.finish((job, Verdict::Failed), io);
        }
        if self.group == STORE && io.config().has_copies() {
            self.accepted.push(job);
        } else if self.calls.callees.are_none() {
            self.finish((job, Verdict::Done), io);
        } else if let Some(finished) = self.calls.begin(job, layer, io) {
            self.finish(finished, io);
        }
    }

    pub(super) fn on_answer(&mut self, attempt: u64, result: Verdict, io: &mut Io<'_, Service>) {
        if let Some(finished) = self.calls.on_answer(attempt, result, self.layer(io), io) {
            self.finish(finished, io);
        }
    }

    pub(super) fn on_due(&mut self, io: &mut Io<'_, Service>) {
        while let Some(due) = self.calls.take_due(io) {
            if let Some(finished) = self.calls.on_due(due, self.layer(io), io) {
                self.finish(finished, io);
            }
        }
    }

    /// Answers a request.
    pub(super) fn finish(&mut self, (job, result): Finished, io: &mut Io<'_, Service>) {
        if result == Verdict::Done {
            self.seen.done += 1;
            self.seen.took += io.now().since(job.arrived);
        } else {
            self.seen.failed += 1;
        }
        self.answered += 1;
        match job.caller {
            Some((caller, attempt)) => io.send(caller, Message::Answer { attempt, result }),
            None => {
                let came = Time(io.true_time().0.saturating_sub(io.now().since(job.arrived).0));
                io.fact(if result == Verdict::Done { Fact::Served(came) } else { Fact::Failed(came) });
                self.outside.iter_mut().for_each(|outside| outside.on_end(job.request));
            }
        }
    }

    /// Tells the metrics nodes what it has seen.
    pub(super) fn report(&mut self, io: &mut Io<'_, Service>) {
        io.arm(Timer::Report, io.config().params.report);
        let fresh = Report { is_outermost: self.seen.is_outermost, ..Report::default() };
        let report = Report { queue: self.queue.len() as u64, ..std::mem::replace(&mut self.seen, fresh) };
        io.group(METRICS).for_each(|node| io.send(node, Message::Report(report)));
        // Nobody waits any more for what the copies have not executed by now.
        self.executing.retain(|_, jobs| {
            jobs.retain(|job| job.left(io) > Span::ZERO);
            !jobs.is_empty()
        });
    }
}
