//! One node as the kernel stores it: what every turn needs in the slot itself, everything else behind one box.

use std::collections::VecDeque;

use super::clock::Clock;
use super::timers::Timers;
use seedstorm_base::ids::NodeId;
use seedstorm_base::time::{MonotonicTime, Span, Time};
use seedstorm_model::fault::DrawOverride;
use seedstorm_model::process::os::Moves;
use seedstorm_model::process::turn::Input;
use seedstorm_model::process::{Durable, Effect, Process, WriteId};
use seedstorm_model::property::{NodeSource, NodeView};

/// Whether a node is running.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Status {
    /// A spare that has not booted yet.
    NotStarted,
    /// It is running, though it may be paused or busy.
    Up,
    /// It crashed and may restart.
    Down,
    /// It refused to run or was retired, and never restarts.
    Removed,
}

/// One node. With a million nodes, a node's slot is rarely in the cache when its turn comes. The fields that every turn
/// needs therefore come first, followed by the node's state. The slot of a small node takes two cache lines, and
/// [`touch_cache_lines`](Slot::touch_cache_lines) reads from both.
#[derive(Clone)]
#[repr(C, align(64))]
pub(crate) struct Slot<P: Process> {
    /// The node is up, idle and not affected by a fault, so that it handles an input at once.
    pub(crate) plain: bool,
    pub(crate) status: Status,
    /// The number of its configuration.
    pub(crate) config: u16,
    pub(crate) life: u32,
    /// Random draws since the last boot.
    pub(crate) draws: u32,
    pub(crate) last_write: WriteId,
    pub(crate) cold: Option<Box<ColdState<P>>>,
    pub(crate) state: Option<P>,
    pub(crate) timers: Timers<P::Timer>,
    pub(crate) disk: P::Disk,
}

/// State that most nodes do not need most of the time.
#[derive(Clone)]
pub(crate) struct ColdState<P: Process> {
    pub(crate) clock: Clock,
    /// Base drift plus the drift of all active entries, in millionths.
    pub(crate) drift_ppm: i64,
    /// Number of active entries that pause the node.
    pub(crate) pauses: u32,
    /// Time that active entries add to each turn.
    pub(crate) slow: Span,
    /// Entries that wait to crash or pause the node inside a turn, by index in the plan.
    pub(crate) waiting_for_turn: VecDeque<u32>,
    pub(crate) work: Work,
    /// When the service time of the current turn ends.
    pub(crate) service_ends: Time,
    /// Remaining service time of the current turn, while the node is paused.
    pub(crate) remaining_service: Span,
    /// Effects of the current turn that have not left yet.
    pub(crate) held_effects: VecDeque<Effect<P>>,
    /// Crashes and pauses inside the current turn: after how many more effects, and by which entry.
    pub(crate) due_in_turn: Vec<(u32, u32)>,
    pub(crate) inbox: VecDeque<Waiting<P>>,
    pub(crate) unsynced: VecDeque<Unsynced<<P::Disk as Durable>::Write>>,
    /// Writes that no node has forced to the disk, each with the time when the operating system will do so.
    pub(crate) cached: VecDeque<(Time, <P::Disk as Durable>::Write)>,
    /// When the last issued write will be synced.
    pub(crate) synced_by: Time,
    /// For a node with sockets: the place of the last message that has brought data, and the numbers of writes and of
    /// syncs since then. Their latencies depend on these.
    pub(crate) writes_since: (u64, [u64; 2]),
    /// The instant up to which the node has worked [in advance](Process::time_ahead).
    pub(crate) busy_until: Time,
    /// Incremented at each machine crash. Sync events of an earlier epoch are ignored, because their writes are lost.
    pub(crate) disk_epoch: u32,
    /// Entries that make the next sync fail, by index in the plan.
    pub(crate) failing_syncs: VecDeque<u32>,
    /// Entries during which every sync fails, by index in the plan.
    pub(crate) full_disks: Vec<u32>,
    /// Entries that stall the disk, and how many records would have been synced meanwhile.
    pub(crate) stalls: Vec<u32>,
    pub(crate) stalled: usize,
    /// Entries that are conditions of its operating system, each with the addresses from when it began.
    pub(crate) conditions: Vec<(u32, Moves)>,
    /// The entry that has sent its program SIGTERM.
    pub(crate) terminated_by: Option<u32>,
    /// The entry that gave the disk a latent error, applied before the next boot.
    pub(crate) latent_error: Option<u32>,
    /// Whether a fault has damaged or wiped the disk at any time.
    pub(crate) has_lost_disk: bool,
    /// While the node is down: whether only its process crashed and its machine is still up.
    pub(crate) machine_is_up: bool,
    /// Whether its last process was told of errors of the disk.
    pub(crate) handled_disk_errors: bool,
    /// What the operating system has sent for killed processes, until it has arrived: their boot numbers, and to whom.
    pub(crate) last_messages: Vec<(u32, NodeId, P::Msg)>,
    /// While the node is down: the earliest time of its restart.
    pub(crate) down_until: Time,
    /// The restart waits until the writes of the crashed process are synced.
    pub(crate) boot_when_synced: bool,
}

/// What a fault needs to know about a node before it strikes.
pub(crate) struct TargetState {
    /// Its boot number.
    pub(crate) life: u32,
    pub(crate) has_started: bool,
    /// It is up and not paused, and no crash, pause or failing sync is pending.
    pub(crate) keeps_running: bool,
}

/// What a busy node is busy with.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Work {
    /// Nothing.
    #[default]
    Idle,
    /// The turn takes its service time.
    Serving,
    /// A barrier: no effect leaves before the current write is synced.
    Syncing,
    /// The remaining effects leave as soon as the node is no longer paused.
    Due,
}

/// An input that waits until the node is free.
#[derive(Clone)]
pub(crate) enum Waiting<P: Process> {
    Input(Input<P>),
    /// A timer that fired while the node was busy, by the sequence number of its event. It is handled only if it was
    /// not stopped or restarted in the meantime.
    Timer(u64),
}

/// A record that is not synced yet.
#[derive(Clone)]
pub(crate) struct Unsynced<W> {
    pub(crate) write: W,
    pub(crate) kind: Sync,
}

/// What happens when a record is synced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Sync {
    /// The turn that waits for it continues.
    Barrier,
    /// The node is notified.
    Notice(WriteId),
    /// Nothing: no node waits for it, or the process that did has crashed.
    Silent,
}

impl<P: Process> Default for ColdState<P> {
    fn default() -> Self {
        Self {
            clock: Clock::default(),
            drift_ppm: 0,
            pauses: 0,
            slow: Span::ZERO,
            waiting_for_turn: VecDeque::new(),
            work: Work::Idle,
            service_ends: Time::ZERO,
            remaining_service: Span::ZERO,
            held_effects: VecDeque::new(),
            due_in_turn: Vec::new(),
            inbox: VecDeque::new(),
            unsynced: VecDeque::new(),
            cached: VecDeque::new(),
            synced_by: Time::ZERO,
            writes_since: (0, [0; 2]),
            busy_until: Time::ZERO,
            disk_epoch: 0,
            failing_syncs: VecDeque::new(),
            full_disks: Vec::new(),
            stalls: Vec::new(),
            stalled: 0,
            conditions: Vec::new(),
            terminated_by: None,
            latent_error: None,
            has_lost_disk: false,
            machine_is_up: false,
            handled_disk_errors: false,
            last_messages: Vec::new(),
            down_until: Time::ZERO,
            boot_when_synced: false,
        }
    }
}

impl<P: Process> ColdState<P> {
    #[cold]
    #[inline(never)]
    fn boxed() -> Box<Self> {
        Box::default()
    }

    /// Whether this state allows the node to handle an input at once.
    #[inline]
    fn is_plain(&self) -> bool {
        self.pauses == 0
            && self.slow == Span::ZERO
            && self.waiting_for_turn.is_empty()
            && self.work == Work::Idle
            && self.due_in_turn.is_empty()
            && self.inbox.is_empty()
            && self.failing_syncs.is_empty()
            && self.full_disks.is_empty()
    }

    #[inline]
    pub(crate) fn is_ready(&self) -> bool {
        self.pauses == 0 && self.work == Work::Idle
    }

    /// Whether a crash, a pause or a failing sync is pending, inside the current turn or a later one.
    pub(crate) fn has_pending_strike(&self) -> bool {
        let has_bad_disk = !self.full_disks.is_empty() || !self.failing_syncs.is_empty() || !self.stalls.is_empty();
        !self.waiting_for_turn.is_empty()
            || !self.due_in_turn.is_empty()
            || has_bad_disk
            || self.terminated_by.is_some()
    }

    pub(crate) fn next_sync_failure(&self) -> Option<u32> {
        self.full_disks.last().filter(|_| !P::Disk::HAS_PAGE_CACHE).or_else(|| self.failing_syncs.front()).copied()
    }
}

impl<P: Process> Slot<P> {
    pub(crate) fn new(spare: bool) -> Self {
        Self {
            state: None,
            disk: P::Disk::default(),
            plain: false,
            config: 0,
            status: if spare { Status::NotStarted } else { Status::Down },
            life: 0,
            draws: 0,
            last_write: WriteId(0),
            timers: Timers::default(),
            cold: None,
        }
    }

    /// Reads from both ends of the slot, which loads it into the cache.
    #[inline(always)]
    pub(crate) fn touch_cache_lines(&self) -> usize {
        self.life as usize ^ self.timers.len()
    }

    #[inline(always)]
    pub(crate) fn cold(&mut self) -> &mut ColdState<P> {
        self.cold.get_or_insert_with(ColdState::boxed)
    }

    /// Recomputes `plain`. Must be called whenever it may have changed.
    #[inline]
    pub(crate) fn update_plain(&mut self) {
        self.plain = self.status == Status::Up && self.cold.as_ref().is_none_or(|cold| cold.is_plain());
    }

    #[inline]
    pub(crate) fn local(&self, now: Time) -> MonotonicTime {
        self.cold.as_ref().map_or(MonotonicTime(now.0), |cold| cold.clock.local(now))
    }

    #[inline]
    pub(crate) fn instant(&self, deadline: MonotonicTime) -> Time {
        self.cold.as_ref().map_or(Time(deadline.0).min(Time::MAX), |cold| cold.clock.instant(deadline))
    }

    pub(crate) fn target_state(&self) -> TargetState {
        let will_stop = self.cold.as_ref().is_some_and(|cold| cold.has_pending_strike());
        let keeps_running = self.is_up() && !self.is_paused() && !will_stop;
        TargetState { life: self.life, has_started: self.status != Status::NotStarted, keeps_running }
    }

    /// Whether the node has reached this fixed draw since its last boot.
    pub(crate) fn has_drawn(&self, fixed: &DrawOverride) -> bool {
        fixed.life == self.life && fixed.nth < self.draws.into()
    }

    pub(crate) fn is_up(&self) -> bool {
        self.status == Status::Up
    }

    /// Whether only its process crashed: its machine is still up, and it may restart.
    pub(crate) fn is_only_process_down(&self) -> bool {
        self.status == Status::Down && self.cold.as_ref().is_some_and(|cold| cold.machine_is_up)
    }

    pub(crate) fn is_paused(&self) -> bool {
        self.cold.as_ref().is_some_and(|cold| cold.pauses > 0)
    }

    /// Describes whether the node is running and what it is busy with.
    pub(crate) fn condition(&self) -> String {
        let word = match self.status {
            Status::NotStarted => "has not started",
            Status::Down => "down",
            Status::Removed => "stopped for good",
            Status::Up if self.is_paused() => "paused",
            Status::Up => match self.cold.as_ref().map_or(Work::Idle, |cold| cold.work) {
                Work::Idle => "up",
                Work::Serving => "up, inside a turn",
                Work::Syncing => "up, waiting for its disk",
                Work::Due => "up, about to continue",
            },
        };
        word.to_owned()
    }

    pub(crate) fn is_mid_turn(&self) -> bool {
        self.cold.as_ref().is_some_and(|cold| cold.work != Work::Idle)
    }
}

/// All nodes by number.
#[derive(Clone)]
pub(crate) struct Table<P: Process>(pub(crate) Vec<Slot<P>>);

impl<P: Process> NodeSource<P> for Table<P> {
    fn count(&self) -> u32 {
        u32::try_from(self.0.len()).unwrap_or(u32::MAX)
    }

    fn node_view(&self, node: NodeId) -> Option<NodeView<'_, P>> {
        let slot = &self.0[node.index()];
        let state = slot.state.as_ref()?;
        Some(NodeView { node, state, disk: &slot.disk, mid_turn: slot.is_mid_turn() })
    }

    fn disk(&self, node: NodeId) -> &P::Disk {
        &self.0[node.index()].disk
    }
}
