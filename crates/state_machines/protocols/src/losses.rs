//! What clients lose: how many confirmed writes, how far back, and how often.

use seedstorm_base::ids::NodeId;
use seedstorm_base::time::{Span, Time};
use seedstorm_model::property::WorldEvent;
use seedstorm_model::property::measure::{Measure, Reading};

/// The losses of a run.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Losses {
    writes: u64,
    /// Number of times that writes were lost.
    occasions: u64,
    /// The longest time from a write to the failure that lost it.
    longest: Span,
    /// For each failover, how old the oldest write was that it lost; zero if it lost none.
    ages: Vec<Span>,
    /// The instants at which nodes crashed.
    crashes: Vec<Time>,
    /// The leader that has taken over last, and the instant at which it has crashed since.
    leader: Option<(NodeId, Option<Time>)>,
}

impl Losses {
    pub(crate) fn on_world_event(&mut self, now: Time, event: &WorldEvent) {
        let WorldEvent::Crash { node, .. } = *event else { return };
        if self.crashes.last() != Some(&now) {
            self.crashes.push(now);
        }
        if self.leader == Some((node, None)) {
            self.leader = Some((node, Some(now)));
        }
    }

    /// A leader has taken over, and what it lacks has been [added](Self::add).
    pub(crate) fn on_leader(&mut self, node: NodeId) {
        self.leader = Some((node, None));
    }

    /// A failover has lost the writes that were confirmed at these times, if any.
    pub(crate) fn add(&mut self, now: Time, confirmed: &[Time]) {
        let first = confirmed.iter().copied().min().unwrap_or(now);
        let last = confirmed.iter().copied().max().unwrap_or(now);
        self.writes += confirmed.len() as u64;
        self.occasions += u64::from(!confirmed.is_empty());
        // A leader that has not crashed was cut off. The writes then went with the last crash, or never left it.
        let crashed = self.leader.and_then(|(_, crashed)| crashed).or(self.crashes.last().copied());
        let failed = crashed.map_or(last, |crashed| crashed.max(last));
        self.longest = self.longest.max(failed.since(first));
        self.ages.push(now.since(first));
    }

    /// The measures, if `remaining` confirmed writes were not lost.
    pub(crate) fn measurements(&self, now: Time, remaining: usize) -> Vec<Measure> {
        vec![
            Measure::new(
                "lost_writes",
                "the share of acknowledged writes that a later primary does not have",
                Reading::Share { part: self.writes.into(), whole: u128::from(self.writes) + remaining as u128 },
            ),
            Measure::new(
                "loss_window",
                "the age of the oldest acknowledged write that a failover lost, or zero if it lost none (RPO)",
                Reading::Times(self.ages.clone()),
            ),
            Measure::new(
                "lost_per_1000_crashes",
                "acknowledged writes lost per thousand crashes; nodes that crash together count as one crash",
                Reading::CountEach { total: self.writes * 1000, of: self.crashes.len() as u64 },
            ),
            Measure::new(
                "longest_loss",
                "the longest window of lost writes in a run, from the first lost write to the failure",
                Reading::Times(vec![self.longest]),
            ),
            Measure::new(
                "losses",
                "how often acknowledged writes are lost",
                Reading::Rate { count: self.occasions, over: now.0.into() },
            ),
        ]
    }
}
