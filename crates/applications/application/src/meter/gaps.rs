//! Measures for how long requests went unserved, and how soon after an outage they were served again.
//!
//! A suite may use a route only now and then. The idle time between its last failure and its next request is not the
//! application's fault, so it does not count, except for the part in which the outage was still going on.

use seedstorm_base::time::{Span, Time};

/// The faults that have stopped a service or cut a link.
#[derive(Clone, Copy, Default)]
pub(super) struct Outages {
    /// When the latest one begins and ends. Overlapping ones count as one.
    pub(super) latest: Option<[Time; 2]>,
    previous_end: Time,
    /// Whether other faults make requests fail at any time.
    pub(super) has_steady_faults: bool,
}

impl Outages {
    pub(super) fn add(&mut self, now: Time, lasts: Span) {
        match &mut self.latest {
            Some([_, ends]) if now <= *ends => *ends = (now + lasts).max(*ends),
            latest => self.previous_end = latest.replace([now, now + lasts]).map_or(Time::ZERO, |[_, ends]| ends),
        }
    }

    /// When an outage has last ended.
    fn last_repair(&self, now: Time) -> Time {
        self.latest.map(|[_, ends]| ends).filter(|&ends| ends <= now).unwrap_or(self.previous_end)
    }
}

/// The successes and failures of one route.
#[derive(Clone, Default)]
pub(super) struct Gaps {
    pub(super) last_success: Time,
    /// The beginning and the end of the failures since then.
    failing: Option<[Time; 2]>,
    longest: Option<Span>,
    /// When the last request ended, and the last one that an outage has harmed.
    last_end: Time,
    harmed_until: Time,
}

impl Gaps {
    pub(super) fn is_failing(&self) -> bool {
        self.failing.is_some()
    }

    pub(super) fn on_failure(&mut self, [began, ended]: [Time; 2], outages: &Outages) {
        if ended < self.last_success {
            return;
        }
        let began = outages.latest.filter(|&[_, ends]| began < ends).map_or(began, |[begins, _]| begins.min(began));
        let [since, until] = self.failing.unwrap_or([began, ended]);
        let since = since.min(began).max(self.last_success);
        self.failing = Some([since, until.max(ended)]);
        self.last_end = self.last_end.max(ended);
        if !outages.has_steady_faults || since <= outages.last_repair(ended) {
            self.harmed_until = self.harmed_until.max(ended);
        }
    }

    pub(super) fn on_success(&mut self, [began, ended]: [Time; 2], outages: &Outages) {
        let repair = outages.last_repair(ended);
        let (since, until) = match self.failing.take() {
            Some([since, until]) => {
                let until = until.max(repair);
                (since.min(began), until + ended.since(began.max(until)))
            }
            None => (began, ended),
        };
        self.longest = self.longest.max(Some(until.since(since.max(self.last_success))));
        if since <= repair {
            self.harmed_until = self.harmed_until.max(until);
        }
        self.last_success = self.last_success.max(ended);
        self.last_end = self.last_end.max(ended);
    }

    /// The longest gap, if there was any request.
    pub(super) fn longest(&self, outages: &Outages) -> Option<Span> {
        let repair = outages.last_repair(Time::MAX);
        self.longest.max(self.failing.map(|[since, until]| until.max(repair).since(since)))
    }

    /// The time to recover from the last outage, if a request has ended since then.
    pub(super) fn recovery(&self, outages: &Outages) -> Option<Span> {
        let [_, repair] = outages.latest?;
        (self.last_end >= repair).then(|| self.harmed_until.since(repair))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The longest gap and the recovery of these requests around an outage from 100 to 200.
    fn measure(requests: &[(u64, u64, bool)]) -> [Option<u64>; 2] {
        let (mut outages, mut gaps) = (Outages::default(), Gaps::default());
        gaps.on_success([Time(10), Time(11)], &outages);
        outages.add(Time(100), Span(100));
        for &(began, ended, succeeds) in requests {
            let record = if succeeds { Gaps::on_success } else { Gaps::on_failure };
            record(&mut gaps, [Time(began), Time(ended)], &outages);
        }
        [gaps.longest(&outages), gaps.recovery(&outages)].map(|span| span.map(|it| it.0))
    }

    #[test]
    fn idle_time_after_an_outage_does_not_count() {
        assert_eq!(measure(&[(150, 151, false), (900, 901, true)]), [Some(101), Some(1)]);
        assert_eq!(measure(&[(150, 151, false), (240, 250, false), (900, 901, true)]), [Some(151), Some(51)]);
    }

    #[test]
    fn a_request_that_waits_shows_the_outage() {
        assert_eq!(measure(&[(120, 300, true)]), [Some(180), Some(100)]);
    }

    #[test]
    fn a_failover_ends_the_gap_before_the_repair() {
        assert_eq!(measure(&[(105, 130, false), (130, 132, true), (300, 301, true)]), [Some(32), Some(0)]);
        assert_eq!(measure(&[(130, 132, true)]), [Some(2), None]);
    }
}
