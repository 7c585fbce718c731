//! What a machine gets from the scheduler in a turn, and what it passes back.

use seedstorm_machine::files::{Change, Files, LostPage};
use seedstorm_model::process::os::{Condition, Conditions};
use seedstorm_model::process::{Io, Process, WriteId};
use seedstorm_supervisor::{Granularity, JitterReport, UsedFile};

use crate::context::full_disks::FullDisk;
use crate::context::loops::Computation;
use crate::context::remarks::Remark;
use crate::context::restarts::Schedule;
use crate::context::{RunContext, Unsupported};
use crate::world::START;

/// What the scheduler tells a machine in each turn.
#[derive(Clone, PartialEq)]
pub(crate) struct TurnContext {
    pub(crate) now: u64,
    pub(super) wall: u64,
    pub(crate) conditions: Conditions,
    pub(super) lost_pages: Vec<LostPage>,
    /// The slots for a restart in this turn. A start-up in advance has the true time, so a wrong clock gets none.
    pub(super) restarts: Option<Schedule>,
    pub(super) is_short: bool,
    pub(super) granularity: Granularity,
}

impl TurnContext {
    /// `may_have_lost` says whether the disk may have lost pages that the machine does not know of.
    pub(crate) fn of<P: Process<Disk = Files>>(io: &Io<'_, P>, may_have_lost: bool) -> Self {
        let lost_pages = io.disk().filter(|_| may_have_lost).map(Files::lost_pages).unwrap_or_default();
        let (now, wall) = (io.now().0, START.saturating_add_signed(io.wall().0));
        let schedule = RunContext::with(|context| context.restart_schedule);
        let restarts = schedule.filter(|schedule| schedule.has_begun(now) && wall == START + now);
        let is_short = RunContext::with(|context| context.short_turns_from.is_some_and(|from| from <= io.true_time()));
        Self {
            now,
            wall,
            is_short,
            conditions: io.conditions(),
            lost_pages,
            restarts,
            granularity: Granularity::default(),
        }
    }

    /// Sets the granularity of a turn after the boot. The boot keeps the default, so that all runs can share it.
    pub(crate) fn after_boot_with(self, granularity: Granularity) -> Self {
        let is_in_boot = Some(self.now) <= RunContext::with(|context| context.boot_ends) || RunContext::is_trial();
        if is_in_boot { self } else { Self { granularity, ..self } }
    }
}

/// What programs have done in a turn, besides sending.
#[derive(Clone, Default)]
pub(crate) struct TurnEffects {
    /// The conditions that have given them errors.
    pub(super) noticed: Vec<Condition>,
    /// Of a sync, also its number.
    pub(crate) changes: Vec<(Change, Option<u64>)>,
    /// What they have used although it is not supported.
    pub(super) unsupported: Unsupported,
    /// The installed files that they have used.
    pub(super) used_files: Vec<UsedFile>,
    pub(super) full_disk: Option<FullDisk>,
    /// The remarks about a node of a store, each with the name of its machine.
    pub(super) remarks: Vec<(String, Remark)>,
    /// Whether a program is in a loop that may turn out to be endless.
    pub(super) may_loop: bool,
    /// The computation that has exceeded the `compute_limit`, if any.
    pub(super) too_long: Option<Computation>,
    pub(super) jitter: JitterReport,
}

impl TurnEffects {
    /// Passes it on to the disk. Returns the syncs, each with its write.
    pub(crate) fn pass_on<P: Process<Disk = Files>>(self, io: &mut Io<'_, P>) -> Vec<(WriteId, u64)> {
        RunContext::with(|context| {
            context.add_unsupported(self.unsupported);
            context.used_files.extend(self.used_files);
            context.loops.too_long = context.loops.too_long.or(self.too_long);
            if self.may_loop {
                context.loops.suspects.insert(io.me());
            } else {
                context.loops.suspects.remove(&io.me());
            }
            context.full_disks.extend(self.full_disk);
            for (host, remark) in self.remarks {
                context.remarks.add(io.true_time(), host, remark);
            }
            context.delays.add(io.me(), self.jitter.passed, self.jitter.delays);
        });
        let delayed = self.jitter.newly_effective.into_iter().map(Condition::Delayed);
        self.noticed.into_iter().chain(delayed).for_each(|condition| io.affected(condition));
        self.changes.into_iter().filter_map(|(change, sync)| Some(io.write(change)).zip(sync)).collect()
    }
}
