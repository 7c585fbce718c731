//! The two clocks of a node. Both follow from the plan, so the true instant at which a timer fires is computed exactly,
//! in integers.

use seedstorm_base::time::{MonotonicTime, Span, Time, WallTime};

const MILLION: u64 = 1_000_000;

/// A monotonic clock that drifts, and a wall clock with an offset from it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Clock {
    /// The true instant of the last change of rate.
    since: Time,
    /// What the monotonic clock showed at that instant.
    shown: MonotonicTime,
    /// Local nanoseconds per true millisecond; one million for a perfect clock.
    rate: u64,
    /// Offset of the wall clock from the monotonic clock.
    offset: i64,
}

impl Default for Clock {
    fn default() -> Self {
        Self { since: Time::ZERO, shown: MonotonicTime(0), rate: MILLION, offset: 0 }
    }
}

impl Clock {
    pub(crate) fn new(drift_ppm: i64, offset: i64) -> Self {
        let mut clock = Self { offset, ..Self::default() };
        clock.set_drift(Time::ZERO, drift_ppm);
        clock
    }

    /// What the monotonic clock shows at a true instant, which must not be before the last change of rate.
    #[inline]
    pub(crate) fn local(&self, now: Time) -> MonotonicTime {
        MonotonicTime(self.shown.0.saturating_add(scaled(now.since(self.since).0, self.rate, MILLION, 0)))
    }

    /// What the wall clock shows when the monotonic one shows `local`.
    #[inline]
    pub(crate) fn wall(&self, local: MonotonicTime) -> WallTime {
        WallTime(i64::try_from(local.0).unwrap_or(i64::MAX).saturating_add(self.offset))
    }

    /// The first true instant at which the monotonic clock shows `deadline` or more.
    #[inline]
    pub(crate) fn instant(&self, deadline: MonotonicTime) -> Time {
        let passed = scaled(deadline.since(self.shown).0, MILLION, self.rate, self.rate - 1);
        Time(self.since.0.saturating_add(passed)).min(Time::MAX)
    }

    /// From now on, the clocks run faster by `ppm` millionths. They never stop or run backwards.
    pub(crate) fn set_drift(&mut self, now: Time, ppm: i64) {
        self.shown = self.local(now);
        self.since = now;
        self.rate = u64::try_from((MILLION as i64).saturating_add(ppm)).unwrap_or(0).max(1_000);
    }

    pub(crate) fn jump(&mut self, by: Span, back: bool) {
        let by = i64::try_from(by.0).unwrap_or(i64::MAX);
        self.offset = if back { self.offset.saturating_sub(by) } else { self.offset.saturating_add(by) };
    }
}

/// `(span * times + up) / by`, or the largest number. `up` is less than `by`. Dividing 128 bits is slow, and needed
/// only after hours of drift.
#[inline(always)]
fn scaled(span: u64, times: u64, by: u64, up: u64) -> u64 {
    if times == by {
        return span;
    }
    match span.checked_mul(times).and_then(|product| product.checked_add(up)) {
        Some(product) => product / by,
        None => scaled_widely(span, times, by, up),
    }
}

#[cold]
fn scaled_widely(span: u64, times: u64, by: u64, up: u64) -> u64 {
    u64::try_from((u128::from(span) * u128::from(times) + u128::from(up)) / u128::from(by)).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_timer_fires_at_the_first_instant_that_shows_its_deadline() {
        for ppm in [-300, 0, 7, 1_000_000] {
            let mut clock = Clock::new(ppm, 0);
            clock.set_drift(Time(12_345), ppm * 2);
            for deadline in [30_000, 1_000_003, 999_999_999_999, u64::MAX / MILLION + 12_345, 1 << 55] {
                let at = clock.instant(MonotonicTime(deadline));
                assert!(clock.local(at) >= MonotonicTime(deadline), "{ppm} {deadline}");
                assert!(clock.local(Time(at.0 - 1)) < MonotonicTime(deadline), "{ppm} {deadline}");
            }
        }
    }

    #[test]
    fn a_change_of_rate_does_not_move_the_clock() {
        let mut clock = Clock::new(500_000, -3);
        let before = clock.local(Time(1_000));
        clock.set_drift(Time(1_000), -500_000);
        assert_eq!((before, clock.local(Time(1_000))), (MonotonicTime(1_500), MonotonicTime(1_500)));
        assert_eq!(clock.local(Time(3_000)), MonotonicTime(2_500));
        clock.jump(Span(10), true);
        assert_eq!(clock.wall(before), WallTime(1_487));
    }
}
