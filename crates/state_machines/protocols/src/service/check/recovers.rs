//! The service recovers from every fault.

use super::incidents::AlarmLog;
use super::series;
use super::slots::{Slots, served};
use crate::service::config::USERS;
use crate::service::{Fact, Service, ServiceConfig};
use seedstorm_base::ids::{NodeId, NodeSet};
use seedstorm_base::time::{Span, Time};
use seedstorm_model::process::ClusterLayout;
use seedstorm_model::property::measure::{Measure, Reading, Waits};
use seedstorm_model::property::series::Series;
use seedstorm_model::property::{
    ClusterView, Convergence, Evaluation, EventContext, NodeView, Phase, Property, WorldEvent,
};

/// Some time after the last fault, users are served as before the first one: there is no metastable state.
#[derive(Clone, Debug)]
pub struct Recovers {
    config: ServiceConfig,
    slots: Slots,
    /// How many requests were answered in time, and how many there were, before the first fault or burst.
    before: Option<[u64; 2]>,
    /// The requests that wait at each node.
    queues: Vec<u64>,
    /// When each server crashed to which requests come from outside, if it is down.
    down: Vec<Option<Time>>,
    sample: Sample,
    alarms: AlarmLog,
}

/// The times of requests, evenly spread over the run.
#[derive(Clone, Debug, Default)]
struct Sample {
    times: Vec<Span>,
    count: usize,
    every: usize,
}

impl Sample {
    const MOST: usize = 100_000;

    fn add(&mut self, time: Span) {
        if self.count.is_multiple_of(self.every.max(1)) {
            self.times.push(time);
        }
        self.count += 1;
        if self.times.len() == Self::MOST {
            let mut is_kept = false;
            self.times.retain(|_| {
                is_kept = !is_kept;
                is_kept
            });
            self.every = self.every.max(1) * 2;
        }
    }

    /// The times, with as large a share of the requests without an answer. These count as longer than all others, and
    /// than their users' patience.
    fn with_unanswered(&self, unanswered: u64, patience: Span) -> Waits {
        let open = (unanswered as usize).div_ceil(self.every.max(1));
        let stride = (self.times.len() + open).div_ceil(Self::MOST).max(1);
        let longest = self.times.iter().copied().fold(patience, Span::max);
        Waits {
            ended: self.times.iter().copied().step_by(stride).collect(),
            open: vec![longest; open.div_ceil(stride)],
        }
    }
}

/// Whether at least 95 % of what was served before is served now, give or take four standard deviations.
fn is_as_good([served, asked]: [u64; 2], [served_before, asked_before]: [u64; 2]) -> bool {
    // Even if all were served, some may fail now and then.
    let [served, asked, part, whole] = [served, asked, served_before + 1, asked_before + 2].map(i128::from);
    let missing = 95 * asked * part - 100 * served * whole;
    asked > 0 && (missing <= 0 || missing * missing <= 160_000 * asked * part * (whole - part))
}

impl Property<Service> for Recovers {
    const NAME: &'static str = "recovers";
    const ABOUT: &'static str =
        "within the recovery time after the last fault, users are served as well as before the first fault";

    fn new(config: &ServiceConfig, layout: &ClusterLayout) -> Self {
        Self {
            config: config.clone(),
            slots: Slots::new(config.params.patience),
            before: None,
            queues: vec![0; layout.len() as usize],
            down: vec![None; layout.len() as usize],
            sample: Sample::default(),
            alarms: AlarmLog::new(config),
        }
    }

    fn on_fact(&mut self, at: EventContext, fact: &Fact) -> Evaluation {
        self.slots.record(at.now, fact);
        self.alarms.record(at, fact);
        if let Fact::Served(came) = *fact {
            self.sample.add(at.now.since(came));
        }
        Evaluation::Skip
    }

    fn on_turn(&mut self, at: EventContext, view: NodeView<'_, Service>) -> Evaluation {
        let waiting = view.state.server().map_or(0, |server| server.queue() as u64);
        self.set_queue(at.now, at.node, waiting);
        Evaluation::Skip
    }

    fn on_checkpoint(&mut self, now: Time, _: ClusterView<'_, Service>) -> Evaluation {
        if now > Time::ZERO && self.before.is_none() {
            let begins = self.config.params.bursts.iter().map(|burst| burst.at).chain([now]).min().unwrap_or(now);
            let until = begins.min(self.slots.settled());
            // A service with copies of the data opens only when these have a primary.
            self.before = Some(served(self.slots.between(self.slots.opened.unwrap_or(until), until)));
        }
        Evaluation::Skip
    }

    fn on_world_event(&mut self, now: Time, event: &WorldEvent) -> Evaluation {
        match *event {
            WorldEvent::Crash { node, .. } => {
                self.set_queue(now, node, 0);
                self.down[node.index()] = self.is_entrance(node).then_some(now);
            }
            WorldEvent::Boot { node, .. } => self.miss(node, now),
            WorldEvent::Phase(Phase::Over) => {
                (0..self.down.len() as u32).for_each(|node| self.miss(NodeId(node), now));
                return if self.missing().is_none() { Evaluation::Held } else { Evaluation::Skip };
            }
            _ => {}
        }
        Evaluation::Skip
    }

    fn converged(&self, _: &NodeSet, _: ClusterView<'_, Service>) -> Convergence {
        self.missing().map_or(Convergence::Done, Convergence::Waiting)
    }

    fn measurements(&self, now: Time) -> Vec<Measure> {
        let [part, whole] = served(self.slots.between(Time::ZERO, self.slots.settled())).map(u128::from);
        let mut measures = vec![
            Measure::new(
                "goodput_share",
                "the share of external requests that were answered in time",
                Reading::Share { part, whole },
            )
            .larger_is_better(),
            Measure::new(
                "response_time",
                "the time from a request to its answer, for up to 100,000 requests of a run; those without an answer \
                 count as longer than all others",
                Reading::Waits(self.sample.with_unanswered(self.slots.unanswered(), self.config.params.patience)),
            ),
            // Users ask all the time, so that no traffic is idle.
            Measure::new(
                "idle_traffic",
                "messages per node and second while no client or user waited",
                Reading::Rate { count: 0, over: 0 },
            ),
        ];
        measures.extend(self.alarms.measures(&self.slots, now));
        measures
    }

    fn series(&self, until: Time) -> Vec<Series> {
        series::all(&self.slots, &self.config.params.bursts, until)
    }
}

impl Recovers {
    /// Why users are not served as before, if they are not.
    fn missing(&self) -> Option<String> {
        let until = self.slots.settled();
        let lately = served(self.slots.between(Time(until.0.saturating_sub(self.config.window().0)), until));
        let before = match self.before {
            // There is nothing to return to if the service never worked.
            Some([served, asked]) if asked > 0 && served * 2 < asked => return None,
            Some(before) if before[1] > 0 => before,
            // Nothing is known about the time before the first fault.
            _ if self.config.is_reliable() => [1, 1],
            _ => return None,
        };
        let [[served, asked], [served_before, asked_before]] = [lately, before];
        (!is_as_good(lately, before)).then(|| {
            format!(
                "{served} of {asked} requests are answered in time; before the first fault, {served_before} of \
                 {asked_before} were"
            )
        })
    }

    fn set_queue(&mut self, now: Time, node: NodeId, waiting: u64) {
        let before = std::mem::replace(&mut self.queues[node.index()], waiting);
        if before != waiting {
            let slot = self.slots.at(now);
            slot.queue = slot.queue + waiting - before;
        }
    }

    /// Whether requests come to this server from outside, whether it is there or not.
    fn is_entrance(&self, node: NodeId) -> bool {
        self.config.outermost != USERS && self.config.members(self.config.outermost).contains(&node.0)
    }

    /// Counts the requests that found this server down.
    fn miss(&mut self, node: NodeId, now: Time) {
        let Some(since) = self.down[node.index()].take() else { return };
        let nodes = self.config.members(self.config.outermost).len() as u64;
        let every = Span(Span::secs(1).0 * nodes / u64::from(self.config.params.rate)).max(Span(1));
        (1..=now.since(since).0 / every.0).for_each(|n| self.slots.at(since + every.times(n)).asked += 1);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_few_failures_more_are_no_outage() {
        assert!(is_as_good([95, 100], [1_000, 1_000]));
        assert!(!is_as_good([90, 100], [1_000, 1_000]));
        assert!(is_as_good([60, 100], [700, 1_000]));
        assert!(!is_as_good([30, 100], [700, 1_000]));
        assert!(!is_as_good([0, 20], [1, 1]));
        assert!(!is_as_good([0, 0], [1, 1]));
    }
}
