//! The share of the time in which the cluster served its clients.
//!
//! Counting operations answers this badly: how many of them meet an outage depends on how long clients wait. So each
//! request is taken as a sample of the instant at which it was sent. Between two requests that were answered in the
//! usual time, the cluster served. If requests in between were not, and something was repaired before it served again,
//! it did not serve from the last failure before them until that repair. Requests that are lost and simply sent again
//! therefore do not count as an outage.

use seedstorm_base::time::{Span, Time};
use seedstorm_model::property::measure::Waits;

/// A request and what came of it.
#[derive(Clone, Copy, Debug)]
struct Request {
    sent: Time,
    /// When it was answered, if it was.
    answered: Option<Time>,
}

/// The requests of the safety phase, and when anything failed or was repaired.
#[derive(Clone, Debug, Default)]
pub(in crate::sim) struct ServiceLog {
    requests: Vec<Request>,
    /// When a node stopped or a link got worse.
    failures: Vec<Time>,
    /// When a node or a link returned, or a leader was elected.
    repairs: Vec<Time>,
    /// When a node stopped or a fault took effect for the first time. A delay for the whole run does not count.
    first_fault: Option<Time>,
}

/// A request that took this many times the median may have waited for a repair. Others were answered in the usual time.
const UNUSUAL: u64 = 3;

impl ServiceLog {
    pub(in crate::sim) fn request(&mut self, sent: Time, answered: Option<Time>) {
        self.requests.push(Request { sent, answered });
    }

    pub(in crate::sim) fn failure(&mut self, now: Time) {
        add(&mut self.failures, now);
    }

    pub(in crate::sim) fn fault(&mut self, now: Time) {
        self.first_fault.get_or_insert(now);
    }

    pub(in crate::sim) fn repair(&mut self, now: Time) {
        add(&mut self.repairs, now);
    }

    pub(in crate::sim) fn first_fault(&self) -> Option<Time> {
        self.first_fault
    }

    /// Adds the repairs that only the answers show, for programs that report neither an election nor the end of a boot.
    /// If the requests after a failure wait unusually long for the first answer, that answer marks a repair.
    pub(in crate::sim) fn infer_repairs(&mut self) {
        let Some(median) = self.median() else { return };
        self.requests.sort_by_key(|request| request.sent);
        let mut earlier = self.requests.iter().rev().peekable();
        let (mut first_sent, mut first_answer) = (Time::MAX, Time::MAX);
        for &failed in self.failures.iter().rev() {
            while let Some(request) = earlier.next_if(|request| request.sent >= failed) {
                first_sent = request.sent;
                first_answer = first_answer.min(request.answered.unwrap_or(Time::MAX));
            }
            // All clients may be waiting for the answers to their last requests before the failure.
            let is_lost =
                |it: &&Request| it.answered.is_none() && failed.since(it.sent).0 <= median.0.saturating_mul(UNUSUAL);
            let since = if earlier.peek().is_some_and(is_lost) { failed } else { first_sent };
            if first_answer < Time::MAX && first_answer.since(since).0 > median.0.saturating_mul(UNUSUAL) {
                self.repairs.push(first_answer);
            }
        }
        self.repairs.sort_unstable();
    }

    /// The outages from `start` until `end`, in order. One that had not ended then is among the open ones. `None` if no
    /// client asked for anything.
    pub(in crate::sim) fn outages(&self, [start, end]: [Time; 2]) -> Option<Waits> {
        let mut requests: Vec<Request> =
            self.requests.iter().filter(|request| request.sent >= start).copied().collect();
        requests.sort_unstable_by_key(|request| request.sent);
        let unusual = Span(self.median()?.0.saturating_mul(UNUSUAL));
        let is_served = |request: &Request| {
            let repaired = |answered| last_until(&self.repairs, answered).is_some_and(|repair| repair > request.sent);
            let in_time = |answered: &Time| answered.since(request.sent) <= unusual || !repaired(*answered);
            request.answered.as_ref().is_some_and(in_time)
        };
        let has_started = start > Time::ZERO && self.first_fault != Some(start);
        let (mut outages, mut served_at, mut waiting_since) = (Waits::default(), has_started.then_some(start), None);
        let last_sent = requests.last().map_or(Time::ZERO, |request| request.sent);
        for request in requests {
            let Some(answered) = request.answered.filter(|_| is_served(&request)) else {
                waiting_since.get_or_insert(request.sent);
                continue;
            };
            // A request that was sent just before the repair may arrive just after it.
            if let Some(since) = waiting_since.take()
                && let Some(repaired) = last_until(&self.repairs, answered).filter(|&repaired| repaired > since)
            {
                outages.ended.push(repaired.since(self.failed(served_at, since).max(start)));
            }
            served_at = Some(request.sent);
        }
        // A wait that lasts until the end is an outage if something failed before it. A repair ends it, unless requests
        // that were sent later were not answered either.
        if let Some(since) = waiting_since
            && end.since(since) > unusual
            && (served_at.is_none() || last_until(&self.failures, end) > served_at)
        {
            let repaired = last_until(&self.repairs, end).filter(|&repaired| repaired > last_sent);
            let of = if repaired.is_some() { &mut outages.ended } else { &mut outages.open };
            of.push(repaired.unwrap_or(end).since(self.failed(served_at, since).max(start)));
        }
        Some(outages)
    }

    /// When the outage began that a request noticed at `noticed`, given when the cluster last served.
    fn failed(&self, served_at: Option<Time>, noticed: Time) -> Time {
        let Some(served_at) = served_at else { return Time::ZERO };
        last_until(&self.failures, noticed)
            .filter(|&failed| failed >= served_at)
            .unwrap_or(Time(served_at.0.midpoint(noticed.0)))
    }

    /// The usual time until an answer; zero if there never was one, and `None` without requests.
    fn median(&self) -> Option<Span> {
        let took = |request: &Request| Some(request.answered?.since(request.sent));
        let mut took: Vec<Span> = self.requests.iter().filter_map(took).collect();
        let middle = took.len() / 2;
        let median = (!took.is_empty()).then(|| *took.select_nth_unstable(middle).1);
        (!self.requests.is_empty()).then(|| median.unwrap_or(Span::ZERO))
    }
}

fn add(instants: &mut Vec<Time>, now: Time) {
    if instants.last() != Some(&now) {
        instants.push(now);
    }
}

/// The last of these sorted instants that is not after `until`.
fn last_until(instants: &[Time], until: Time) -> Option<Time> {
    instants.partition_point(|&instant| instant <= until).checked_sub(1).map(|place| instants[place])
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn ms(ms: u64) -> Time {
        Time(ms * 1_000_000)
    }

    /// A log in which a request is sent every 10 ms for a second. `answered` says when, in milliseconds.
    fn log(answered: impl Fn(u64) -> Option<u64>) -> ServiceLog {
        let mut log = ServiceLog::default();
        for sent in (0..1000).step_by(10) {
            log.request(ms(sent), answered(sent).map(ms));
        }
        log
    }

    fn served(log: &ServiceLog) -> u64 {
        let Waits { ended, open } = log.outages([Time::ZERO, ms(1000)]).unwrap();
        1000 - ended.into_iter().chain(open).map(|outage| outage.0).sum::<u64>() / 1_000_000
    }

    #[test]
    fn an_outage_lasts_from_the_failure_to_the_repair() {
        let mut outage = log(|sent| (!(300..=650).contains(&sent)).then_some(sent + 2));
        outage.failure(ms(295));
        outage.repair(ms(655));
        assert_eq!(served(&outage), 640);
        // The same outage, but the requests were answered after it.
        let mut late = log(|sent| Some(if (300..=650).contains(&sent) { 656 } else { sent + 2 }));
        late.failure(ms(295));
        late.repair(ms(655));
        assert_eq!(served(&late), 640);
    }

    #[test]
    fn an_outage_may_last_until_the_end_or_from_the_beginning() {
        let mut ends = log(|sent| (sent < 400).then_some(sent + 2));
        ends.failure(ms(395));
        assert_eq!(served(&ends), 395);
        // A request was on its way when the failure came.
        let mut in_flight = log(|sent| (sent < 400).then_some(sent + 2));
        in_flight.failure(ms(401));
        assert_eq!(served(&in_flight), 395);
        // After the repair no client asks again, because all of them still wait.
        let mut patient = ServiceLog { requests: ends.requests[..41].to_vec(), ..ends.clone() };
        patient.repair(ms(700));
        assert_eq!(served(&patient), 695);
        let mut begins = log(|sent| (sent >= 400).then_some(sent + 2));
        begins.repair(ms(399));
        assert_eq!(served(&begins), 601);
        assert_eq!(served(&log(|_| None)), 0);
        assert_eq!(ServiceLog::default().outages([Time::ZERO, ms(1000)]), None);
    }

    #[test]
    fn lost_requests_and_faults_that_nobody_notices_are_no_outage() {
        let mut lossy = log(|sent| (sent % 50 != 0).then_some(sent + 2));
        assert_eq!(served(&lossy), 1000);
        lossy = log(|sent| Some(sent + 2));
        for at in (0..1000).step_by(7) {
            lossy.failure(ms(at));
            lossy.repair(ms(at + 1));
        }
        assert_eq!(served(&lossy), 1000);
    }

    #[test]
    fn a_failover_that_nobody_reports_ends_with_the_first_answer() {
        let lost = log(|sent| (!(300..=650).contains(&sent)).then_some(sent + 2));
        let late = log(|sent| Some(if (300..=650).contains(&sent) { 656 } else { sent + 2 }));
        let mut pending = lost.clone();
        pending.requests.retain(|request| request.answered.is_some());
        pending.request(ms(294), None);
        for (mut log, expected) in [(pending, 630), (lost, 633), (late, 639), (log(|sent| Some(sent + 2)), 1000)] {
            log.failure(ms(295));
            log.repair(ms(905));
            log.infer_repairs();
            assert_eq!(served(&log), expected);
        }
    }
}
