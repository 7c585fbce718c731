//! Rounds for detectors that count them: in which round each peer was last heard from, and which peers are silent.
//!
//! Round `i` begins when the node's clock shows `i · every`, and is checked `shift` later, at its *freshness point*. A
//! peer that was not heard from in this round or a later one is silent until it is. The clock and the rounds continue
//! while a node is down, so no round number is used again after a restart.
//!
//! When a paused node resumes, its timer has expired and the messages that arrived meanwhile are queued behind it. Each
//! round is therefore checked as of its own freshness point, and the latest one only after the queue has been
//! processed. Otherwise, the node would blame its own pause on all others.

use super::bugs::Bug;
use super::table::Table;
use super::{Heartbeat, Timer};
use seedstorm_model::process::{Io, MonotonicTime, Span};

/// When rounds begin and when they are checked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct RoundSchedule {
    /// Length of a round.
    pub every: Span,
    /// Time from the beginning of a round until it is checked.
    pub shift: Span,
}

impl RoundSchedule {
    /// The current round.
    #[must_use]
    pub(super) fn round(self, now: MonotonicTime) -> u64 {
        now.0 / self.every.0
    }

    /// Time from now until this round begins.
    #[must_use]
    pub(super) fn until(self, round: u64, now: MonotonicTime) -> Span {
        Span((round * self.every.0).saturating_sub(now.0))
    }

    /// Time since this round began; zero if it has not.
    #[must_use]
    pub(super) fn since(self, round: u64, now: MonotonicTime) -> Span {
        Span(now.0.saturating_sub(round * self.every.0))
    }

    /// Whether the next round begins before a round is checked.
    #[must_use]
    pub(super) fn rounds_overlap(self) -> bool {
        self.shift > self.every
    }

    /// Time from now until the freshness point of this round; zero if it has passed.
    pub(super) fn until_freshness_point(self, round: u64, now: MonotonicTime) -> Span {
        Span((round * self.every.0 + self.shift.0).saturating_sub(now.0))
    }

    /// The last round whose freshness point has passed.
    fn last_passed_round(self, now: MonotonicTime) -> u64 {
        now.0.saturating_sub(self.shift.0) / self.every.0
    }

    /// How long a crash can stay unnoticed if there are no other faults. In the worst case, the node crashes just after
    /// the beginning of a round.
    #[must_use]
    pub(super) fn detection(self) -> Span {
        self.every + self.shift
    }
}

/// In which round each watched peer was last heard from.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Rounds {
    /// The next round to be checked.
    due: u64,
    peers: Table<LastHeard>,
}

/// The last round in which a peer was heard from, times 2, plus 1 if the peer is silent.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct LastHeard(u64);

impl LastHeard {
    const fn new(round: u64, silent: bool) -> Self {
        Self(round * 2 + silent as u64)
    }

    const fn round(self) -> u64 {
        self.0 / 2
    }

    const fn is_silent(self) -> bool {
        self.0 % 2 == 1
    }
}

impl Rounds {
    /// The state after a boot. The node cannot have received earlier heartbeats, so the next round is the first that it
    /// checks. Until then, no peer is silent.
    pub(super) fn boot(schedule: RoundSchedule, watched: u32, timer: Timer, io: &mut Io<'_, Heartbeat>) -> Self {
        let due = schedule.round(io.now()) + 1;
        if watched > 0 {
            io.arm(timer, schedule.until_freshness_point(due, io.now()));
        }
        Self { due, peers: Table::new(watched) }
    }

    /// Records that a peer was heard from in this round. Returns whether it was silent and no longer is.
    #[inline]
    pub(super) fn record_message(&mut self, slot: usize, round: u64, io: &Io<'_, Heartbeat>) -> bool {
        self.record_message_since(self.due.saturating_sub(1), slot, round, io)
    }

    /// Like [`record_message`](Self::record_message), but any round from `oldest` on ends a silence.
    #[inline]
    pub(super) fn record_message_since(
        &mut self,
        oldest: u64,
        slot: usize,
        round: u64,
        io: &Io<'_, Heartbeat>,
    ) -> bool {
        let peer = &mut self.peers.slots_mut()[slot];
        let newest = peer.round().max(round);
        let injected_bug = io.config().injected_bug;
        let is_recent = newest >= oldest || injected_bug.is(Bug::StaleBeat);
        let recovers = peer.is_silent() && is_recent && !injected_bug.is(Bug::NeverAgain);
        *peer = LastHeard::new(newest, peer.is_silent() && !recovers);
        recovers
    }

    /// Skips the rounds before this one, because no peer could be heard from in them.
    pub(super) fn skip_to(&mut self, round: u64) {
        self.due = round;
    }

    /// The next round to be checked.
    pub(super) fn due(&self) -> u64 {
        self.due
    }

    /// Handles a freshness point: reports which peers fall silent, and waits for the next one.
    pub(super) fn check_silence(
        &mut self,
        schedule: RoundSchedule,
        timer: Timer,
        io: &mut Io<'_, Heartbeat>,
        falls_silent: impl FnMut(usize, &mut Io<'_, Heartbeat>),
    ) {
        self.check_due_round(schedule, io, falls_silent);
        io.arm(timer, schedule.until_freshness_point(self.due, io.now()));
    }

    /// Reports which peers fall silent in the round that is due, and advances to the next round to be checked.
    pub(super) fn check_due_round(
        &mut self,
        schedule: RoundSchedule,
        io: &mut Io<'_, Heartbeat>,
        mut falls_silent: impl FnMut(usize, &mut Io<'_, Heartbeat>),
    ) {
        let now = io.now();
        if io.config().injected_bug.is(Bug::OwnPause) {
            self.due = schedule.last_passed_round(now);
        }
        for (slot, peer) in self.peers.slots_mut().iter_mut().enumerate() {
            if peer.round() < self.due && !peer.is_silent() {
                *peer = LastHeard::new(peer.round(), true);
                falls_silent(slot, io);
            }
        }
        self.due = (self.due + 1).max(schedule.last_passed_round(now));
    }

    /// Whether the node watches any peer.
    pub(super) fn watches(&self) -> bool {
        !self.peers.slots().is_empty()
    }

    /// Whether this peer is silent.
    pub(super) fn is_silent(&self, slot: usize) -> bool {
        self.peers.slots()[slot].is_silent()
    }
}
