//! The run queues and the timers of a machine, and the rules for context switches.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use super::jitter::MachineJitter;

/// A context switch can follow one in this many system calls, and one in this many that wake a thread.
const SWITCH: [u64; 2] = [16, 2];
/// The same with [`Granularity::Coarse`].
const COARSE_SWITCH: [u64; 2] = [256, 8];
/// How many system calls of other threads a descheduled thread can miss.
const DESCHEDULED_FOR: u64 = 64;
/// After how many system calls of other threads a busy-waiting thread checks its condition again.
const PARKED_FOR: u64 = 256;

/// How many orders of threads a machine tries. Each context switch and each single step costs real time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Granularity {
    /// Threads are preempted at random system calls, and between random instructions.
    #[default]
    Instructions,
    /// Threads are preempted only at system calls.
    SystemCalls,
    /// They are preempted at fewer system calls, short sleeps take longer, and timeouts expire together.
    Coarse,
}

/// A timer that fires. `wait` and `set` tell whether it has been cancelled or set again since.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Event {
    Timeout { thread: usize, wait: u64 },
    Timer { object: usize, set: u64 },
    Alarm { process: usize, set: u64 },
    Interval { process: usize, id: i32, set: u64 },
    Tick,
    DelayEnds { thread: usize },
}

/// A fault lets a thread stand still.
#[derive(Clone, Copy)]
pub(super) struct Preemption {
    pub(super) id: u32,
    pub(super) stage: Stage,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Stage {
    /// It waits until this time at most for a thread that wakes or starts another one, and then becomes pending.
    AwaitsHandoff { instructions: u64, until: u64 },
    /// This thread, or else the next one that runs, first executes this many instructions.
    Pending(Option<usize>, u64),
    /// This thread is in no queue.
    Holding(usize),
    /// Its thread has ended.
    Over,
}

#[derive(Clone, Default)]
pub(crate) struct Scheduler {
    pub(super) ready: Vec<usize>,
    /// Runnable threads that do not run until all others block, or have made `returns_after` system calls.
    descheduled: Vec<usize>,
    returns_after: u64,
    /// Threads that busy-wait. They run when another one has made progress, at the latest after `looks_after` calls.
    parked: Vec<usize>,
    looks_after: u64,
    pub(super) has_progressed: bool,
    /// After how many more calls, made while other threads are ready, the next context switch comes.
    switches_after: u64,
    /// Whether the current system call has woken a thread.
    pub(super) has_woken: bool,
    /// Whether it is a `sched_yield` that another thread can make use of.
    pub(super) has_yielded: bool,
    events: BinaryHeap<Reverse<(u64, u64, Event)>>,
    /// How many events have been scheduled, and how many waits have begun.
    pub(crate) scheduled: u64,
    pub(super) waits: u64,
    /// When the current turn of the machine ends at the latest.
    pub(super) turn_ends: u64,
    /// Whether time slices are divided into short turns, and when the slice ends that such a turn has interrupted.
    pub(super) has_short_turns: bool,
    pub(super) slice_ends: Option<u64>,
    /// Whether the turn ends at once, because a fault is due, and the instant at which one did last.
    pub(super) must_stop: bool,
    pub(super) stopped_at: Option<u64>,
    /// The thread that stands at the anchor then, until any runs again.
    pub(super) stopped_thread: Option<usize>,
    /// The preemptions that faults order, and those that have begun to hold a thread in this turn.
    pub(super) preemptions: Vec<Preemption>,
    pub(super) preempted: Vec<u32>,
    /// The earliest time from which threads may go on.
    pub(super) not_before: u64,
    /// How many instructions have been single-stepped.
    pub(super) stepped: u64,
    pub(crate) granularity: Granularity,
    pub(super) jitter: MachineJitter,
}

impl Scheduler {
    pub(super) fn new() -> Self {
        Self { switches_after: SWITCH[0], ..Self::default() }
    }

    pub(crate) fn schedule(&mut self, time: u64, event: Event) {
        self.scheduled += 1;
        self.events.push(Reverse((time, self.scheduled, event)));
    }

    pub(super) fn next_event(&self) -> Option<(u64, Event)> {
        self.events.peek().map(|&Reverse((time, _, event))| (time, event))
    }

    /// Removes the next event if it satisfies a condition.
    pub(super) fn take_event_if(&mut self, condition: impl FnOnce(u64, Event) -> bool) -> Option<Event> {
        let (_, event) = self.next_event().filter(|&(time, event)| condition(time, event))?;
        self.events.pop();
        self.has_progressed = true;
        Some(event)
    }

    /// Removes the next event of a timerfd, if it is due.
    pub(super) fn take_timerfd_event(&mut self, now: u64) -> Option<Event> {
        let is_due = |&Reverse((time, _, event)): &Reverse<(u64, u64, Event)>| {
            time <= now && matches!(event, Event::Timer { .. })
        };
        let next @ Reverse((_, _, event)) = self.events.iter().copied().filter(is_due).max()?;
        self.events.retain(|other| *other != next);
        Some(event)
    }

    /// Removes the next event, which has been cancelled.
    pub(super) fn drop_event(&mut self) {
        self.events.pop();
    }

    /// The threads that can make progress by themselves.
    pub(super) fn runnable(&self) -> impl Iterator<Item = usize> {
        self.ready.iter().chain(&self.descheduled).copied()
    }

    pub(super) fn wake(&mut self, thread: usize) {
        self.ready.push(thread);
        self.has_woken = true;
    }

    pub(super) fn deschedule(&mut self, thread: usize) {
        if self.descheduled.is_empty() {
            self.returns_after = DESCHEDULED_FOR;
        }
        self.descheduled.push(thread);
    }

    /// Puts a thread behind all others that are runnable, as `sched_yield` does.
    pub(super) fn put_last(&mut self, thread: usize) {
        self.ready.append(&mut self.descheduled);
        self.deschedule(thread);
    }

    pub(super) fn park(&mut self, thread: usize) {
        self.parked.push(thread);
        self.looks_after = PARKED_FOR;
    }

    pub(super) fn remove(&mut self, thread: usize) {
        for preemption in &mut self.preemptions {
            if matches!(preemption.stage, Stage::Pending(Some(own), _) | Stage::Holding(own) if own == thread) {
                preemption.stage = Stage::Over;
            }
        }
        for queue in [&mut self.ready, &mut self.descheduled, &mut self.parked] {
            queue.retain(|&it| it != thread);
        }
    }

    /// Makes the parked and the descheduled threads ready, if their time has come.
    pub(super) fn refill(&mut self) {
        if (self.ready.is_empty() || self.looks_after == 0) && self.has_progressed && !self.parked.is_empty() {
            self.has_progressed = false;
            self.ready.append(&mut self.parked);
        }
        if self.ready.is_empty() || self.returns_after == 0 {
            self.ready.append(&mut self.descheduled);
        }
    }

    /// Counts a system call of the running thread. Returns whether another thread or an event comes before it.
    pub(super) fn should_switch(&mut self, now: u64, random: impl FnMut() -> u64) -> bool {
        let is_due = self.next_event().is_some_and(|(time, _)| time <= now);
        self.returns_after = self.returns_after.saturating_sub(1);
        if is_due || now > self.turn_ends || !self.descheduled.is_empty() && self.returns_after == 0 {
            return true;
        }
        self.looks_after = self.looks_after.saturating_sub(1);
        self.looks_after == 0 && !self.parked.is_empty() || self.switches_at_random(random)
    }

    /// The distance to the next switch is drawn in advance, so that the syscall buffer can know it.
    fn switches_at_random(&mut self, mut random: impl FnMut() -> u64) -> bool {
        self.switches_after -= u64::from(!self.ready.is_empty());
        if self.switches_after > 0 {
            return false;
        }
        self.switches_after = 1;
        while !random().is_multiple_of(self.switch_odds()[0]) {
            self.switches_after += 1;
        }
        true
    }

    fn switch_odds(&self) -> [u64; 2] {
        if self.granularity == Granularity::Coarse { COARSE_SWITCH } else { SWITCH }
    }

    /// Whether a thread that has woken another one is descheduled, by this random number.
    pub(super) fn switches_after_wake(&self, drawn: u64) -> bool {
        drawn.is_multiple_of(self.switch_odds()[1])
    }

    /// How many calls a thread can make before the next random context switch, once another one is ready.
    pub(super) fn calls_before_switch(&self) -> u64 {
        self.switches_after.saturating_sub(1)
    }

    /// How many calls the running thread can make without a context switch if they wake no other, and until when.
    pub(super) fn undisturbed(&self) -> (u64, u64) {
        let counts = [
            (&self.ready, self.switches_after),
            (&self.descheduled, self.returns_after),
            (&self.parked, self.looks_after),
        ];
        let calls = counts.iter().filter(|(threads, _)| !threads.is_empty()).map(|(_, left)| left.saturating_sub(1));
        let next_event = self.next_event().map_or(u64::MAX, |(time, _)| time);
        (calls.min().unwrap_or(u64::MAX), next_event.min(self.turn_ends.saturating_add(1)))
    }
}
