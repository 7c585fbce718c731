//! Delays threads as a busy machine does: they wake up late, start late, and are preempted.
//!
//! Each thread counts the [points](DelayPoint) that it passes. Whether it is delayed at one, and for how long, depends
//! only on the fault, the thread and that count. So the delays of a run can be listed, and removed one by one.

use std::collections::BTreeMap;
use std::fmt;
use std::num::{NonZeroU16, NonZeroU32};
use std::sync::Arc;

use seedstorm_base::rng::{RandomSource, RngKey, Seed};
use serde::{Deserialize, Serialize};

use super::{NodeId, Span, Time};

/// The random delays of a machine share an allowance, so that it is never much slower than a busy real one. Without
/// it, a test with thousands of wake-ups would exceed any timeout. It holds at most this much, or one longer delay.
pub const ALLOWANCE: Span = Span::ms(250);
/// The allowance grows by a quarter of the time without a delay, and by this much for each system call, since
/// computing takes no virtual time.
pub const ALLOWANCE_PER_CALL: Span = Span::us(20);
/// It also grows by this much between two tests.
pub const ALLOWANCE_PER_TEST: Span = Span::ms(50);

/// A place at which a thread can be delayed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum DelayPoint {
    /// Before a new thread or process first runs.
    Start,
    /// When a blocked thread gets what it has waited for, such as data or a lock.
    WakeUp,
    /// When a sleep or a timeout of at least half a millisecond ends.
    Timer,
    /// When a sync of the disk ends.
    Sync,
    /// After the thread has woken or started another one.
    Handoff,
    /// Before a system call whose effect others can see, such as `write`, `listen`, `rename` or `exit`.
    Effect,
    /// Before any system call.
    Call,
    /// Before the thread reads a clock.
    Clock,
    /// A random number of instructions after a system call, in a process with several threads.
    Instruction,
}

impl DelayPoint {
    /// All of them, in the order of their declaration.
    pub const ALL: [Self; 9] = [
        Self::Start,
        Self::WakeUp,
        Self::Timer,
        Self::Sync,
        Self::Handoff,
        Self::Effect,
        Self::Call,
        Self::Clock,
        Self::Instruction,
    ];
}

/// How often each of [`DelayPoint::ALL`] was passed.
pub type PassedPoints = [u64; DelayPoint::ALL.len()];

/// The same for all threads of a machine.
pub type PointCounts = [PointCount; DelayPoint::ALL.len()];

/// The same for each node, as scenarios store it.
pub type PointsByNode = Vec<BTreeMap<DelayPoint, PointCount>>;

/// How often the threads of a machine have passed a kind of point.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PointCount {
    /// By the main threads of its processes.
    pub main: u64,
    /// By the other threads.
    pub background: u64,
}

/// The threads that a fault delays.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum DelayedThreads {
    /// All threads.
    #[default]
    All,
    /// All except the main thread of each process.
    Background,
    /// A random half of them. Faults with the same number delay the same half.
    Half(u32),
}

impl DelayedThreads {
    /// Whether a thread of a process is among them. The main thread has the id of its process.
    #[must_use]
    pub fn include(self, thread: u32, process: u32) -> bool {
        match self {
            Self::All => true,
            Self::Background => thread != process,
            Self::Half(seed) => RngKey::new(Seed(seed.into())).fold_in(thread.into()).stream().below(2) == 0,
        }
    }

    /// How many of these points they are expected to pass.
    pub(crate) fn share_of(self, count: PointCount) -> u64 {
        let all = count.main.saturating_add(count.background);
        match self {
            Self::All => all,
            Self::Background => count.background,
            Self::Half(_) => all.div_ceil(2),
        }
    }
}

/// Which threads a `jitter` fault delays, where, and for how long.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct Jitter {
    /// Where threads are delayed.
    pub point: DelayPoint,
    /// Which threads are delayed.
    #[serde(default)]
    pub threads: DelayedThreads,
    /// Each thread is delayed at one in this many such points.
    pub one_in: NonZeroU32,
    /// At how many such points in a row a thread is delayed, so that it is slow for a while. Default: 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub burst: Option<NonZeroU16>,
    /// The longest delay. The shortest is half as long.
    pub by: Span,
    /// Whether the other threads of the process stand still too, as under a CPU quota.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub whole_process: bool,
    /// These exact delays replace the random ones.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub only: Option<Arc<[FixedDelay]>>,
    /// Delays threads only from the start of this test until the next one starts, and counts points from its start.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub test: Option<Arc<str>>,
}

/// One delay of one thread.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct FixedDelay {
    /// The id of the thread in its machine. With `test`, its number among the threads at the start of that test.
    pub thread: u32,
    /// The number of the point among those of its kind that the thread passes, from 1.
    pub nth: u64,
    /// The length of the delay.
    pub by: Span,
    /// Whether the thread has started during the fault's `test`. Then `thread` counts such threads, from 1.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub new_thread: bool,
    /// At the point `instruction`, the number of instructions before the delay. Default: a random number.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub instructions: Option<NonZeroU16>,
}

/// A `jitter` fault that is active on a machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ActiveJitter {
    /// The index of its entry in the plan.
    pub entry: u32,
    /// The seed of its random choices.
    pub seed: Seed,
    /// Its settings.
    pub jitter: Jitter,
}

impl ActiveJitter {
    fn key(&self, thread: u32, number: u64) -> RngKey {
        RngKey::new(self.seed).fold_in(thread.into()).fold_in(number)
    }

    /// The next delay of a thread that has passed this many points. Each block of points has exactly one burst, so
    /// that every part of a long run gets its share.
    #[must_use]
    pub fn next(&self, thread: u32, passed: u64) -> Option<FixedDelay> {
        self.next_of((thread, false), passed)
    }

    /// The same for a thread that may be [new](FixedDelay::new_thread).
    #[must_use]
    pub fn next_of(&self, (thread, new_thread): (u32, bool), passed: u64) -> Option<FixedDelay> {
        let Jitter { one_in, burst, by, ref only, .. } = self.jitter;
        if let Some(only) = only {
            let own = only.iter().copied().filter(|it| it.thread == thread && it.new_thread == new_thread);
            return own.filter(|it| it.nth > passed).min_by_key(|it| it.nth);
        }
        let burst = burst.map_or(1, |burst| u64::from(burst.get()));
        let size = u64::from(one_in.get()) * burst;
        // A burst wraps around the end of its block, so that all points are equally likely.
        let in_block = |block: u64, from: u64| {
            let start = self.key(thread, block).stream().below(size);
            let place = if (from + size - start) % size < burst { from } else { start };
            (place >= from).then_some(block * size + place + 1)
        };
        let nth = in_block(passed / size, passed % size).or_else(|| in_block(passed / size + 1, 0))?;
        let by = Span(by.0 - self.key(thread, !nth).stream().below(by.0 / 2 + 1));
        Some(FixedDelay { thread, nth, by, new_thread, instructions: None })
    }

    /// How many instructions come before a delay at [`DelayPoint::Instruction`]. Each costs as much real time as a
    /// system call, so small numbers are more likely.
    #[must_use]
    pub fn instructions(&self, delay: FixedDelay) -> u64 {
        let mut rng = self.key(delay.thread, delay.nth).fold_in_str("instructions").stream();
        let most = 16 << rng.below(7);
        delay.instructions.map_or_else(|| 1 + rng.below(most), |fixed| fixed.get().into())
    }
}

/// A delay that has happened in a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Delay {
    /// The index of its fault in the plan.
    pub entry: u32,
    /// The machine.
    pub node: NodeId,
    /// When it began.
    pub at: Time,
    /// What repeats it.
    pub fixed: FixedDelay,
    /// The test during which it began, if the run follows tests, and what repeats it in a fault with that `test`.
    pub in_test: Option<(Arc<str>, FixedDelay)>,
    /// Where the thread was.
    pub point: DelayPoint,
    /// Whether the whole process stood still.
    pub whole_process: bool,
    /// The name of the thread's latest system call.
    pub call: &'static str,
    /// The name of the program.
    pub program: String,
    /// The number of the thread among those of its process, from 1 for the main thread.
    pub thread_number: usize,
}

impl Delay {
    /// A clause such as "thread 3 of `test` wakes 4 ms late", in which the delay has this length.
    #[must_use]
    pub fn clause(&self, by: &dyn fmt::Display) -> String {
        let who = match self.thread_number {
            _ if self.whole_process => format!("the whole process `{}`", self.program),
            1 => format!("the main thread of `{}`", self.program),
            number => format!("thread {number} of `{}`", self.program),
        };
        let call = self.call;
        match self.point {
            DelayPoint::Start => format!("{who} starts {by} late"),
            DelayPoint::WakeUp => format!("{who} wakes {by} late from `{call}`"),
            DelayPoint::Timer => format!("{who} wakes {by} late from a sleep or a timeout"),
            DelayPoint::Sync => format!("{who} waits {by} longer for a sync"),
            DelayPoint::Handoff => format!("{who} is preempted for {by} after it wakes or starts another thread"),
            DelayPoint::Effect | DelayPoint::Call => format!("{who} is preempted for {by} before it calls `{call}`"),
            DelayPoint::Clock => format!("{who} is preempted for {by} before it reads the clock"),
            DelayPoint::Instruction => format!("{who} is preempted for {by} shortly after it calls `{call}`"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_block_of_points_has_one_burst() {
        let (one_in, burst) = (NonZeroU32::new(7).unwrap(), NonZeroU16::new(2));
        let (point, threads) = (DelayPoint::Timer, DelayedThreads::All);
        let jitter =
            Jitter { point, threads, one_in, burst, by: Span::ms(4), whole_process: false, only: None, test: None };
        let active = ActiveJitter { entry: 0, seed: Seed(1), jitter };
        let at = |passed| active.next(3, passed).filter(|it| it.nth == passed + 1);
        let delays: Vec<FixedDelay> = (0..700).filter_map(at).collect();
        assert_eq!(Vec::from_iter(delays.iter().map(|it| (it.nth - 1) / 14)), Vec::from_iter((0..100).map(|n| n / 2)));
        assert!(delays.iter().all(|it| (Span::ms(2)..=Span::ms(4)).contains(&it.by)));
        assert!(delays.windows(2).all(|pair| active.next(3, pair[0].nth) == Some(pair[1])));
    }
}
