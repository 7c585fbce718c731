//! A node's timers: which are armed, and when each fires by the node's clock.

use seedstorm_base::time::{MonotonicTime, Time};

/// The timers of one node. Restarting a timer for a later instant costs no work in the queue; every heartbeat does this
/// to the election timeout. When the queued event comes up early, it is queued again, with the sequence number that the
/// timer took when it was last started.
#[derive(Clone)]
pub(crate) struct Timers<T>(Vec<TimerEntry<T>>);

#[derive(Clone, Copy)]
struct TimerEntry<T> {
    timer: T,
    /// The event queued for this timer: its time and its sequence number.
    queued: (Time, u64),
    state: TimerState,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum TimerState {
    /// Fires at `deadline`; `order` is the sequence number that it took when it was started.
    Armed { deadline: MonotonicTime, at: Time, order: u64 },
    /// Was stopped; its event is still queued.
    Stopped,
    /// Has fired, and waits until the node is free.
    Due,
}

/// The meaning of a timer's queued event.
pub(crate) enum TimerCheck<T> {
    /// The event is obsolete.
    Void,
    /// The event is early: queue it again for this instant, with this sequence number.
    Early(Time, u64),
    /// The timer fires.
    Fires(T),
}

impl<T> Default for Timers<T> {
    fn default() -> Self {
        Self(Vec::new())
    }
}

impl<T: Copy + Eq> Timers<T> {
    /// Number of timers that are armed or still queued.
    pub(crate) fn len(&self) -> usize {
        self.0.len()
    }

    /// Starts or restarts a timer that fires at `at`. Returns whether an event must be queued for it: an event that is
    /// already queued may be reused.
    #[inline]
    pub(crate) fn arm(&mut self, timer: T, deadline: MonotonicTime, at: Time, order: u64) -> bool {
        let state = TimerState::Armed { deadline, at, order };
        let Some(entry) = self.0.iter_mut().find(|entry| entry.timer == timer) else {
            if self.0.capacity() == 0 {
                // Many nodes never need more, and there may be a million of them.
                self.0.reserve_exact(2);
            }
            self.0.push(TimerEntry { timer, queued: (at, order), state });
            return true;
        };
        let is_reused = entry.queued.0 <= at && entry.state != TimerState::Due;
        entry.state = state;
        if !is_reused {
            entry.queued = (at, order);
        }
        !is_reused
    }

    #[inline]
    pub(crate) fn disarm(&mut self, timer: T) {
        let Some(place) = self.0.iter().position(|entry| entry.timer == timer) else { return };
        if self.0[place].state == TimerState::Due {
            self.0.swap_remove(place);
        } else {
            self.0[place].state = TimerState::Stopped;
        }
    }

    /// Removes all timers. Events that are still queued become obsolete.
    pub(crate) fn clear(&mut self) {
        self.0.clear();
    }

    /// Handles the event queued for (`now`, `order`). With `hold`, a timer that fires is kept until
    /// [`take_due`](Timers::take_due), because the node is busy.
    #[inline]
    pub(crate) fn check_event(&mut self, now: Time, order: u64, hold: bool) -> TimerCheck<T> {
        let Some(place) = self.0.iter().position(|entry| entry.queued == (now, order)) else { return TimerCheck::Void };
        let entry = &mut self.0[place];
        match entry.state {
            TimerState::Armed { at, order: own, .. } if (at, own) > (now, order) => {
                entry.queued = (at, own);
                TimerCheck::Early(at, own)
            }
            TimerState::Armed { .. } => {
                let timer = entry.timer;
                if hold {
                    entry.state = TimerState::Due;
                } else {
                    self.0.swap_remove(place);
                }
                TimerCheck::Fires(timer)
            }
            // The timer became due by this same event, which the queue may hold twice.
            TimerState::Due => TimerCheck::Void,
            TimerState::Stopped => {
                self.0.swap_remove(place);
                TimerCheck::Void
            }
        }
    }

    /// Returns the timer that fired by the event with this sequence number while the node was busy, unless it was
    /// stopped or restarted since.
    pub(crate) fn take_due(&mut self, order: u64) -> Option<T> {
        let due = |entry: &TimerEntry<T>| entry.queued.1 == order && entry.state == TimerState::Due;
        let place = self.0.iter().position(due)?;
        Some(self.0.swap_remove(place).timer)
    }

    /// Recomputes when each timer fires, after the clock changed its rate. Queues a new event for each timer that now
    /// fires before its queued event.
    pub(crate) fn retime(&mut self, instant: impl Fn(MonotonicTime) -> Time, mut queue: impl FnMut(Time, u64)) {
        for entry in &mut self.0 {
            let TimerState::Armed { deadline, at, order } = &mut entry.state else { continue };
            *at = instant(*deadline);
            if *at < entry.queued.0 {
                entry.queued = (*at, *order);
                queue(*at, *order);
            }
        }
    }

    /// The armed timers with their deadlines on the node's clock.
    pub(crate) fn armed(&self) -> impl Iterator<Item = (T, MonotonicTime)> + '_ {
        self.0.iter().filter_map(|entry| match entry.state {
            TimerState::Armed { deadline, .. } => Some((entry.timer, deadline)),
            _ => None,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_timer_restarted_for_later_keeps_its_event() {
        let mut timers = Timers::default();
        assert!(timers.arm('e', MonotonicTime(10), Time(10), 1));
        assert!(!timers.arm('e', MonotonicTime(20), Time(20), 5));
        assert!(matches!(timers.check_event(Time(10), 1, false), TimerCheck::Early(Time(20), 5)));
        assert!(matches!(timers.check_event(Time(20), 5, false), TimerCheck::Fires('e')));
        assert!(matches!(timers.check_event(Time(20), 5, false), TimerCheck::Void));
    }

    #[test]
    fn a_timer_restarted_for_earlier_gets_a_new_event() {
        let mut timers = Timers::default();
        timers.arm('e', MonotonicTime(10), Time(10), 1);
        assert!(timers.arm('e', MonotonicTime(5), Time(5), 2));
        assert!(matches!(timers.check_event(Time(5), 2, false), TimerCheck::Fires('e')));
        assert!(matches!(timers.check_event(Time(10), 1, false), TimerCheck::Void));
    }

    #[test]
    fn ties_are_broken_by_the_last_start_of_a_timer() {
        let mut timers = Timers::default();
        timers.arm('e', MonotonicTime(10), Time(10), 1);
        timers.arm('e', MonotonicTime(10), Time(10), 9);
        assert!(matches!(timers.check_event(Time(10), 1, false), TimerCheck::Early(Time(10), 9)));
    }

    #[test]
    fn a_due_timer_that_is_stopped_does_not_fire() {
        let mut timers = Timers::default();
        timers.arm('e', MonotonicTime(10), Time(10), 1);
        assert!(matches!(timers.check_event(Time(10), 1, true), TimerCheck::Fires('e')));
        timers.disarm('e');
        assert_eq!(timers.take_due(1), None);
    }

    #[test]
    fn a_due_timer_that_is_restarted_fires_only_at_its_new_deadline() {
        let mut timers = Timers::default();
        timers.arm('e', MonotonicTime(10), Time(10), 1);
        let _ = timers.check_event(Time(10), 1, true);
        assert!(timers.arm('e', MonotonicTime(30), Time(30), 2));
        assert_eq!(timers.take_due(1), None);
        assert!(matches!(timers.check_event(Time(30), 2, false), TimerCheck::Fires('e')));
    }

    #[test]
    fn a_stopped_timer_does_not_fire_and_can_be_restarted() {
        let mut timers = Timers::default();
        timers.arm('e', MonotonicTime(10), Time(10), 1);
        timers.disarm('e');
        assert!(!timers.arm('e', MonotonicTime(12), Time(12), 3));
        assert!(matches!(timers.check_event(Time(10), 1, false), TimerCheck::Early(Time(12), 3)));
        timers.disarm('e');
        assert!(matches!(timers.check_event(Time(12), 3, false), TimerCheck::Void));
    }

    #[test]
    fn a_faster_clock_brings_timers_forward() {
        let mut timers = Timers::default();
        timers.arm('e', MonotonicTime(100), Time(100), 1);
        let mut queued = Vec::new();
        timers.retime(|deadline| Time(deadline.0 / 2), |at, order| queued.push((at, order)));
        assert_eq!(queued, [(Time(50), 1)]);
    }
}
