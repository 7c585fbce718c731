//! The story of a failure as data: how the failing run differs from a passing one, and what has caused that.
//!
//! Indices refer to the entries of the failing account. Those named `usual` refer to the passing account, or to the
//! failing one if no run has passed.

use seedstorm_base::time::{Span, Time};
use seedstorm_model::conflict::Reason;

use crate::entry::TestRun;

/// Lines with this rank or a worse one only give background.
const BACKGROUND: usize = 16;

/// What led to a violation.
#[derive(Clone, Debug, Default)]
pub struct Story {
    /// The test that has failed, or else its command, if there is one.
    pub test: Option<TestRun>,
    /// What has caused the failure.
    pub cause: Cause,
    /// How many faults had taken effect by the violation.
    pub all_faults: usize,
    /// If the failure is a wrong result of a store: the entries of the faults that were in effect between the write and
    /// the read. The most relevant comes first.
    pub concurrent_faults: Vec<usize>,
    /// Its lines, in the order of time. [`best`](Self::best) selects fewer.
    pub lines: Vec<StoryLine>,
    /// The entries of the errors and the frames that the caller of a broken call has logged only in this run. If
    /// a test fails without any fault: those of the errors that services have logged during it.
    pub logged: Vec<usize>,
    /// Both runs side by side, around the lines. It is empty if no run has passed.
    pub rows: Vec<Row>,
    /// The position among the rows at which the runs part.
    pub parting: Option<usize>,
}

/// What has caused a failure.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Cause {
    /// Faults have caused it.
    Faults {
        /// At least one fault. The most decisive comes first.
        faults: Vec<FaultStory>,
        /// Whether the run fails with only these faults and passes without them. Otherwise they are only likely.
        is_confirmed: bool,
    },
    /// It needs no fault of the plan, and the run passes if the program's own fault points are never hit.
    FaultPoints,
    /// It needs no fault, and another seed passes: it depends on timing or on random numbers.
    Race,
    /// It needs no fault, and no seed that was tried passes.
    AlwaysFails {
        /// How many runs without faults have failed.
        runs: usize,
    },
    /// No further run was made to find the cause.
    NotExamined,
    /// Nothing points to a particular fault, or the search was stopped.
    #[default]
    Unknown,
}

/// A fault that is blamed. The [`Impact`](crate::Impact) of its entry has the unsynced writes that it has lost.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FaultStory {
    /// Its entry.
    pub index: usize,
    /// The requests and the system calls that were under way when it began, and that have failed because of it.
    pub interrupted: Vec<usize>,
    /// If it delays threads: the entry of the delay that matters most, which says more than that of the fault.
    pub delay: Option<usize>,
}

/// An entry in a story.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StoryLine {
    /// Its entry. For [`Difference::Missing`], that is in the passing account.
    pub index: usize,
    /// Its time in the failing run. For a connection that broke, this is when it did.
    pub at: Time,
    /// Why it is in the story.
    pub difference: Difference,
    /// Within how many requests of the story it has happened. These never have a worse rank.
    pub depth: usize,
    /// The entry of the innermost of those requests, in the failing account.
    pub parent: Option<usize>,
    /// Lines with lower ranks explain more.
    pub rank: usize,
    /// How many others like it are left out.
    pub repeats: usize,
}

/// Why an entry is in a story.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Difference {
    /// It is a fault that is blamed.
    Fault,
    /// It is a fault that is not blamed, but was in effect at the time of a wrong result.
    Concurrent,
    /// A request or a connection has failed because of a fault.
    Harmed {
        /// The entry of that fault.
        fault: usize,
    },
    /// A fault that is blamed has delayed a thread here.
    Delay,
    /// A request has failed, or has got another answer.
    Answer {
        /// The same request where it went well.
        usual: usize,
    },
    /// A request, a connection or a system call has failed, and there is nothing to compare it with.
    Failed,
    /// An answer took much longer.
    Slow {
        /// How long it took.
        took: Span,
        /// How long it takes in the passing run.
        usually: Span,
    },
    /// Only the passing run has this request.
    Missing,
    /// A write was sent again, although its receiver had already got it.
    Repeated {
        /// The first of these requests.
        first: usize,
    },
    /// Only the failing run has this request, log line or fact. If no run has passed, it is the first of its kind.
    New,
    /// A request began before another one had ended, which it does not in the passing run.
    Overlap {
        /// The other request, which is in the story too.
        with: usize,
    },
    /// A request has arrived before another one that it follows in the passing run.
    Overtook {
        /// The other request, which is in the story too.
        other: usize,
    },
    /// It is the first of the story on a connection that has replaced a broken one.
    Reconnected,
    /// Apart from its first bytes, this data equals what had arrived on a connection that broke.
    Resembles {
        /// That earlier data.
        first: usize,
    },
    /// A write was acknowledged, and a later answer does not have its value.
    Acknowledged,
    /// A write has failed, and a later answer has its value.
    Refused,
    /// The result of this operation is impossible.
    Wrong {
        /// Why it is.
        reason: Reason,
        /// The write that contradicts it.
        write: Option<usize>,
        /// The same operation in the passing run.
        usual: Option<usize>,
    },
    /// A program or a child process has exited or crashed.
    Exit,
    /// It is no difference, but helps to understand one.
    Context,
}

/// Entries of the two runs that correspond to each other.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Row {
    /// The entry of the passing run.
    pub usual: Option<usize>,
    /// The entry of the failing run.
    pub failing: Option<usize>,
    /// Whether they differ in more than ids, times and polling.
    pub differs: bool,
    /// How many rows are left out before it.
    pub skipped: usize,
}

impl Story {
    /// At most this many lines with the best ranks, in the order of time. Mere background is left out.
    #[must_use]
    pub fn best(&self, count: usize) -> Vec<StoryLine> {
        self.first_ranks(count.min(self.lines.iter().filter(|line| line.rank < BACKGROUND).count()))
    }

    pub(crate) fn first_ranks(&self, count: usize) -> Vec<StoryLine> {
        let mut places: Vec<(usize, usize)> = self.lines.iter().map(|line| line.rank).zip(0..).collect();
        places.sort_unstable();
        let is_kept = |place: (usize, usize)| places.get(count).is_none_or(|&limit| place < limit);
        self.lines.iter().zip(0..).filter(|&(line, place)| is_kept((line.rank, place))).map(|(line, _)| *line).collect()
    }

    /// The faults that are blamed. The most decisive comes first.
    #[must_use]
    pub fn faults(&self) -> &[FaultStory] {
        match &self.cause {
            Cause::Faults { faults, .. } => faults,
            _ => &[],
        }
    }
}
