//! Measures for how long faults have blocked the test, so that later faults and their end can be postponed by that.
//!
//! Only the network shows that. The test is blocked once it has waited for an answer, or has paused after one, for
//! longer than it ever did in the trial run. This rather counts too little, so the test keeps its quiet end.

use seedstorm_base::time::{Span, Time};

use crate::settings::QuietAfter;

/// What a test does between two of its packets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Activity {
    /// It has sent a request, or opened a connection.
    Waiting,
    /// It has got an answer or an error, or has closed a connection.
    Pausing,
}

#[derive(Clone, Default)]
pub(super) struct TestClock {
    limits: QuietAfter,
    /// For how long the test was blocked before its present activity.
    blocked: Span,
    /// When the present activity has lasted for too long.
    blocked_from: Option<Time>,
}

impl TestClock {
    /// A test that starts later than at the end of the shared boot is blocked until then.
    pub(super) fn new(limits: Option<QuietAfter>, boot_ends: Time) -> Self {
        limits.map_or_else(Self::default, |limits| Self { limits, blocked: Span::ZERO, blocked_from: Some(boot_ends) })
    }

    /// The test begins another activity. `None` stands for one that cannot be blocked.
    pub(super) fn begin(&mut self, now: Time, activity: Option<Activity>) {
        self.blocked += now.since(self.blocked_from.unwrap_or(now));
        let limit = activity.and_then(|activity| match activity {
            Activity::Waiting => self.limits.longest_wait,
            Activity::Pausing => self.limits.longest_pause,
        });
        self.blocked_from = limit.map(|limit| now + limit);
    }

    /// When the test gets to where it is at `mark` without faults, unless it is blocked before that point.
    pub(super) fn reaches(&self, mark: Time, now: Time) -> Option<Time> {
        let at = mark + self.blocked;
        self.blocked_from.is_none_or(|from| at.min(now) <= from).then_some(at)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_exceeds_the_usual_times_is_added() {
        let limits = QuietAfter { longest_wait: Some(Span(2)), longest_pause: Some(Span(30)), ..QuietAfter::default() };
        let mut clock = TestClock::new(Some(limits), Time(0));
        clock.begin(Time(0), Some(Activity::Pausing));
        clock.begin(Time(30), Some(Activity::Waiting));
        assert_eq!(clock.reaches(Time(50), Time(31)), Some(Time(50)));
        assert_eq!(clock.reaches(Time(50), Time(50)), None);
        assert_eq!(clock.reaches(Time(31), Time(50)), Some(Time(31)));
        clock.begin(Time(132), Some(Activity::Pausing));
        assert_eq!(clock.reaches(Time(50), Time(150)), Some(Time(150)));
    }
}
