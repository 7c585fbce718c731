//! Deadlines for detectors that expect each peer at a different time. All deadlines share one timer.
//!
//! The timer is armed for the earliest deadline. An arrival extends its own deadline and leaves the timer alone; the
//! timer may then fire early and is armed again.

use super::bugs::Bug;
use super::{Heartbeat, Timer};
use seedstorm_model::process::{Io, MonotonicTime};

/// The deadline of a peer that is already overdue.
const NEVER: MonotonicTime = MonotonicTime(u64::MAX);

/// When each watched peer is overdue.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Deadlines {
    /// The deadline for which the timer is armed.
    armed: MonotonicTime,
    by_slot: Box<[MonotonicTime]>,
}

impl Deadlines {
    /// Gives all peers the same first deadline.
    pub(super) fn new(watched: u32, first: MonotonicTime, io: &mut Io<'_, Heartbeat>) -> Self {
        let mut deadlines = Self { armed: NEVER, by_slot: vec![first; watched as usize].into() };
        if watched > 0 {
            deadlines.arm(first, io);
        }
        deadlines
    }

    fn arm(&mut self, deadline: MonotonicTime, io: &mut Io<'_, Heartbeat>) {
        self.armed = deadline;
        io.arm(Timer::Judge, deadline.since(io.now()));
    }

    /// Records a heartbeat after which the next is due before `deadline`. Returns whether the peer was overdue and no
    /// longer is. A heartbeat that is so old that the next one is overdue as well changes nothing.
    pub(super) fn expect(&mut self, slot: usize, deadline: MonotonicTime, io: &mut Io<'_, Heartbeat>) -> bool {
        let was_overdue = self.is_overdue(slot);
        if was_overdue && (deadline <= io.now() || io.config().injected_bug.is(Bug::NeverAgain)) {
            return false;
        }
        self.by_slot[slot] = deadline;
        if deadline < self.armed {
            self.arm(deadline, io);
        }
        was_overdue
    }

    /// Handles the timer and reports which peers are overdue. If the node was paused, messages that arrived meanwhile
    /// are still queued behind the timer. Only deadlines up to the one that the timer was armed for are therefore
    /// checked now; the others are checked after the queue has been processed.
    pub(super) fn check_deadlines(
        &mut self,
        io: &mut Io<'_, Heartbeat>,
        mut report: impl FnMut(usize, &mut Io<'_, Heartbeat>),
    ) {
        let hasty = io.config().injected_bug.is(Bug::OwnPause);
        let due = if hasty { io.now() } else { self.armed };
        let mut next = NEVER;
        for (slot, deadline) in self.by_slot.iter_mut().enumerate() {
            if *deadline <= due {
                *deadline = NEVER;
                report(slot, io);
            }
            next = next.min(*deadline);
        }
        self.armed = NEVER;
        if next != NEVER {
            self.arm(next, io);
        }
    }

    /// Whether this peer is overdue.
    pub(super) fn is_overdue(&self, slot: usize) -> bool {
        self.by_slot[slot] == NEVER
    }

    /// Whether the node watches any peer.
    pub(super) fn watches(&self) -> bool {
        !self.by_slot.is_empty()
    }
}
