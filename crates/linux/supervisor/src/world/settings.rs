//! The settings of a machine's kernel.

use seedstorm_base::ids::NodeId;
use seedstorm_base::time::Span;

/// The default of [`Settings::timer_slack`], which is that of Linux.
pub const TIMER_SLACK: Span = Span(50_000);
/// The default of [`Settings::compute_limit`].
pub const COMPUTE_LIMIT: Span = Span::secs(20);
/// The default of [`Settings::work_limit`].
pub const WORK_LIMIT: u64 = 2_000_000;

/// What the programs of a machine may use together. A run in which they use more ends with an error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// Open files, sockets, pipes and the like.
    pub open_files: u64,
    /// Processes, including zombies, and threads.
    pub processes: u64,
    /// Memory that programs have written to, in MiB.
    pub memory_mib: u64,
    /// The size of the disk, in MiB. Writes beyond it fail with `ENOSPC`.
    pub disk_mib: u64,
}

impl Default for Limits {
    fn default() -> Self {
        Self { open_files: 8_192, processes: 2_048, memory_mib: 4_096, disk_mib: 4_096 }
    }
}

/// The settings of a machine's kernel. They do not change while a program runs.
#[derive(Clone, Copy, Debug)]
pub struct Settings<'a> {
    /// The node that the machine is.
    pub node: NodeId,
    /// Its host name.
    pub name: &'a str,
    /// How many processors programs see: from 1 to 64.
    pub processors: u32,
    /// Whether programs may work for any time without waiting. Otherwise that counts as an endless loop.
    pub may_stay_busy: bool,
    /// How many system calls programs may make before the machine is idle again.
    pub work_limit: u64,
    /// How often in a row a thread may read a clock before its processor time counts towards the `compute_limit`.
    pub reading_limit: u64,
    /// Whether a process may stay in a loop that only a signal can end.
    pub may_spin: bool,
    /// The numbers of system calls, each with the result that the user has fixed for it. A negative result is an error.
    pub fixed_results: &'a [(i64, i64)],
    /// How much real processor time a thread may use between two system calls. Beyond it, the run ends with an error.
    pub compute_limit: Span,
    /// By how much a wait with a timeout lasts longer than the program has asked for.
    pub timer_slack: Span,
    /// What the machine may use.
    pub limits: Limits,
}

impl Default for Settings<'_> {
    fn default() -> Self {
        Self {
            node: NodeId(0),
            name: "node",
            processors: 1,
            may_stay_busy: false,
            work_limit: WORK_LIMIT,
            reading_limit: 0,
            may_spin: true,
            fixed_results: &[],
            compute_limit: COMPUTE_LIMIT,
            timer_slack: TIMER_SLACK,
            limits: Limits::default(),
        }
    }
}
