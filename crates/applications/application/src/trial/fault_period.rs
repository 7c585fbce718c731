//! Decides from the trial runs how long faults go on, and how long each of them may last.
//!
//! On a container network, a test of hundreds of requests takes milliseconds, and faults of that length would reach no
//! timeout. So the test is also run with the default latency of other scenarios, and faults are scaled to that run.
//! The comparison also shows whether delays make the test longer, or whether it follows the clock.

use seedstorm_base::time::{Span, Time};

use super::discovery::Discovery;
use crate::presets::{LONGEST_OUTAGE, Scale};
use crate::settings::{QuietAfter, Traffic, When};
use crate::spec::{Application, Service};

/// How long faults go on, unless a test that runs once decides that.
const DEFAULT_PERIOD: Span = Span::secs(20);
const SHORTEST_PERIOD: Span = Span::ms(10);
/// Into how many parts the time from the first connection is divided, to tell those with requests from the others.
const PARTS: u64 = 16;
/// A test that only sleeps and then checks something makes at most this many requests.
const MOST_REQUESTS_OF_CHECK: u64 = 10;

/// The time with faults. Its spans count from the start of the tests.
pub(super) struct FaultPeriod {
    /// How long it lasts at most.
    pub(super) longest: Span,
    pub(super) scale: Scale,
    pub(super) quiet_after: Option<QuietAfter>,
    pub(super) traffic: Option<Traffic>,
}

/// The times in an ordinary test that uses the network.
#[derive(Clone, Copy)]
struct Milestones {
    first_connection: Span,
    /// Halfway between the first request that changes state, or else the first connection, and the end.
    quiet: Span,
    end: Span,
}

impl Milestones {
    fn of(discovery: &Discovery) -> Option<Self> {
        let Discovery { traffic, faults_begin, .. } = discovery;
        let (first_connection, end) = (traffic.first_connection?.since(*faults_begin), discovery.test_time?);
        let first_write = traffic.first_write.map(|at| at.since(*faults_begin));
        // In `sleep 30; curl app/audit`, the services make their own load, and the request is the quiet end.
        let comes_last = first_write.is_none() && first_connection >= Span(end.0 / 10 * 9).max(Span::secs(1));
        let has_own_load = traffic.request_times.first() < traffic.first_connection.as_ref();
        let is_short = traffic.round_trips <= MOST_REQUESTS_OF_CHECK;
        let only_checks =
            comes_last && if traffic.is_decoded { has_own_load || is_short } else { has_own_load && is_short };
        let start = first_write.unwrap_or(first_connection);
        (!only_checks && start < end).then(|| Self { first_connection, quiet: Span(start.0.midpoint(end.0)), end })
    }
}

pub(super) fn rounded_up(span: Span) -> Span {
    let unit = if span < Span::secs(1) { Span::ms(1) } else { Span::ms(10) };
    Span(span.0.next_multiple_of(unit.0))
}

fn in_microseconds(span: Span) -> Span {
    Span::us(span.0.div_ceil(1_000).max(1))
}

/// The periods before the quiet end in which any service has sent a request.
fn busy_periods(discovery: &Discovery, test: Milestones) -> Vec<[Span; 2]> {
    let part = in_microseconds(Span((test.quiet - test.first_connection).0 / PARTS));
    let first = discovery.faults_begin + test.first_connection;
    let during_faults = |at: &&Time| (first..discovery.faults_begin + test.quiet).contains(at);
    let mut periods: Vec<[Span; 2]> = Vec::new();
    for at in [&first].into_iter().chain(discovery.traffic.request_times.iter().filter(during_faults)) {
        let start = in_microseconds(test.first_connection) + Span(at.since(first).0 / part.0 * part.0);
        match periods.last_mut() {
            Some([_, end]) if start <= *end => *end = start + part,
            _ => periods.push([start, start + part]),
        }
    }
    periods
}

/// Whether the test does the same work on a slower network, and takes longer for it. A test that works until a
/// deadline does not, so its final checks would meet the faults of a longer period.
fn waits_out_delays(fast: &Discovery, slow: &Discovery) -> bool {
    let least_delay = Span::ms(fast.traffic.round_trips.max(1));
    slow.traffic.sent_by_tests >= fast.traffic.sent_by_tests
        && slow.test_time >= fast.test_time.map(|it| it + least_delay)
}

impl FaultPeriod {
    pub(super) fn fixed(length: Span) -> Self {
        Self { longest: length, scale: Scale { rates: length, lengths: length }, quiet_after: None, traffic: None }
    }

    /// A period that depends only on how long the test takes. An ordinary test checks its results at its end, so its
    /// second half has no faults. The driver of a template expects them throughout.
    pub(super) fn by_length(application: &Application, test_time: Option<Span>) -> Self {
        let has_repeated_driver = application.tests().any(|test| matches!(test.when, When::Parallel | When::Serial));
        let length = match test_time {
            Some(time) if application.services.iter().any(Service::has_ordinary_test) => Span(time.0 / 2),
            Some(time) if !has_repeated_driver => time,
            _ => DEFAULT_PERIOD,
        };
        Self::fixed(rounded_up(length.max(SHORTEST_PERIOD)))
    }

    /// The period of a test, from its trial runs on the scenario's own network and on the slower one.
    pub(super) fn of_test(application: &Application, fast: &Discovery, slow: &Discovery) -> Self {
        let by_length = Self::by_length(application, slow.test_time);
        let Some(test) = Milestones::of(fast) else {
            let has_quiet_end = application.services.iter().any(Service::has_ordinary_test);
            let Self { longest, scale, .. } = Self::by_length(application, fast.test_time);
            let scale = Scale { lengths: by_length.longest, ..scale };
            return Self { longest: if has_quiet_end { longest } else { by_length.longest }, scale, ..by_length };
        };
        let on_slow = Milestones::of(slow).filter(|it| it.end >= test.end && it.quiet >= test.quiet).unwrap_or(test);
        let active = on_slow.quiet - on_slow.first_connection;
        let drawn_for = in_microseconds(active + on_slow.first_connection.min(Span(active.0 / 3)));
        let extended = if waits_out_delays(fast, slow) { test.quiet + active } else { test.quiet };
        let quiet_after = QuietAfter {
            time: in_microseconds(test.quiet),
            longest_wait: Some(in_microseconds(fast.traffic.longest_wait)),
            longest_pause: Some(in_microseconds(fast.traffic.longest_pause)),
            ..QuietAfter::default()
        };
        Self {
            longest: in_microseconds(extended.max(on_slow.quiet)),
            scale: Scale { rates: drawn_for, ..by_length.scale },
            quiet_after: Some(quiet_after),
            traffic: Some(Traffic { drawn_for, busy: busy_periods(fast, test) }),
        }
    }

    /// Draws faults for the whole period, even if the test is idle for much of it, so that stated rates hold.
    pub(super) fn keep_rates(&mut self) {
        if let (Some(quiet), Some(traffic)) = (self.quiet_after, &mut self.traffic) {
            traffic.drawn_for = traffic.drawn_for.max(quiet.time);
            self.scale.rates = traffic.drawn_for;
        }
    }

    /// Lets the long outages of the level `severe` last for their whole length.
    pub(super) fn make_room_for_outages(&mut self) {
        self.quiet_after.get_or_insert(QuietAfter { time: self.longest, ..QuietAfter::default() }).finish_faults = true;
        self.traffic.get_or_insert(Traffic { drawn_for: self.longest, busy: Vec::new() });
        self.longest += LONGEST_OUTAGE.times(2);
    }

    /// Makes its spans count from an earlier instant.
    pub(super) fn postpone(&mut self, by: Span) {
        self.longest += by;
        if let (Some(quiet), Some(traffic)) = (&mut self.quiet_after, &mut self.traffic) {
            quiet.time += by;
            traffic.busy.iter_mut().flatten().for_each(|time| *time += by);
        }
    }
}
