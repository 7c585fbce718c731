//! What the planner asks of a worker, and what the worker answers.

use std::collections::{BTreeMap, BTreeSet};

use seedstorm_oracle::history::{Key, Seen};
use seedstorm_oracle::results::{AttemptEnd, CallFinding, CallResults, Gap, Unjudged};

/// The number of a worker. Worker 0 is the thread of the command.
pub(super) type Worker = usize;

#[derive(Debug)]
pub(super) enum Work {
    /// Begin a recording without these tests. No check of an earlier one is running, or will follow.
    BeginWalk(Vec<String>),
    /// Record the tests up to the next request or the end of a test.
    Walk,
    /// Run the next seed.
    Seed,
    Attempt(Assignment),
}

/// One check of one attempt.
#[derive(Debug)]
pub(super) struct Assignment {
    /// The [id](Planned::id) of the attempt.
    pub(super) id: u64,
    pub(super) check: Check,
    /// Of equal findings, the one with the lowest rank is kept.
    pub(super) rank: u32,
    /// The findings that it need not show again.
    pub(super) known: CallResults,
}

/// The checks of an attempt. Each may ask for a later one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Check {
    /// A brief run with the fault, and one pair of runs with and without it for each new suspicion.
    Screen,
    /// The full confirmation of a violation that the attempt has announced.
    Confirm,
    /// The same for one that another attempt has announced. It seldom needs a run if that one is confirmed.
    Repeat,
    /// The check that the application recovers.
    Recover,
    /// All of these at once and without shortcuts, in the last pass.
    Thorough {
        /// Whether the attempt has been screened before.
        is_repetition: bool,
    },
}

#[derive(Debug)]
pub(super) enum WorkResult {
    Walked(Box<Walked>),
    Seed(SeedEnd),
    Checked(Checked),
    /// The command was stopped before a walk had shown anything.
    Stopped,
}

/// What follows a seed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SeedEnd {
    /// Another seed.
    More,
    /// No further seed, until the search has ended.
    Enough,
    /// Nothing, as when no test passes.
    EndsSearch,
}

#[derive(Debug, Default)]
pub(super) struct Walked {
    /// How many steps and tests are recorded now.
    pub(super) steps: usize,
    pub(super) tests: u64,
    /// The tests that have failed in this part of the walk, and are not accepted.
    pub(super) failed_tests: BTreeSet<String>,
    /// The attempts of the routes that a test has just reached, or at the end those of the whole walk.
    pub(super) plan: Option<Plan>,
}

#[derive(Debug, Default)]
pub(super) struct Plan {
    pub(super) is_whole: bool,
    /// The most promising attempt is first.
    pub(super) attempts: Vec<Planned>,
    /// The points and the gaps of the recording.
    pub(super) results: CallResults,
    /// The routes that have another name than in an earlier plan.
    pub(super) renamed: BTreeMap<String, String>,
    /// What the history keeps of the recording, unless that has failed.
    pub(super) seen: Option<Seen>,
}

#[derive(Clone, Debug)]
pub(super) struct Planned {
    /// It stands for one fault at one call of one step, and is the same in all plans.
    pub(super) id: u64,
    pub(super) step: usize,
    /// The position of its point in the results of its plan, and its own among the attempts of that point.
    pub(super) place: (usize, usize),
    pub(super) kind: Kind,
    pub(super) key: Key,
    /// Whether it belongs to this shard.
    pub(super) is_own: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// The most promising attempt of a write route.
    First,
    /// Its race with itself, or its most promising one with another request.
    FirstPair,
    Further,
    Pair,
    /// One that others have probably made needless. It waits for the last pass.
    Optional,
}

impl Kind {
    pub(super) fn is_pair(self) -> bool {
        matches!(self, Self::FirstPair | Self::Pair)
    }
}

/// What a check has shown.
#[derive(Debug, Default)]
pub(super) struct Checked {
    pub(super) observations: Vec<Observation>,
    pub(super) gaps: Vec<Gap>,
    /// It is `None` if the command was stopped during the check.
    pub(super) conclusion: Option<Conclusion>,
}

#[derive(Clone, Debug)]
pub(super) struct Observation {
    pub(super) finding: CallFinding,
    pub(super) certainty: Certainty,
    /// Whether the user has accepted it, so that it does not change the exit code.
    pub(super) is_accepted: bool,
}

/// How certain a finding is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Certainty {
    /// It is a violation that has passed its first control run.
    Suspected,
    /// It is a confirmed violation, or a warning.
    Established,
}

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Conclusion {
    pub(super) end: AttemptEnd,
    /// How many tests have failed with an excuse.
    pub(super) excused: u32,
    pub(super) next: Option<Check>,
    /// What has spoken against a violation, if any run has.
    pub(super) objection: Option<Dismissal>,
    /// Whether a run could not be finished. That says nothing against a finding.
    pub(super) is_aborted: bool,
    /// Why a pair has not compared the effect of its first request.
    pub(super) blind_spot: Option<Unjudged>,
}

/// Why a finding was dismissed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Dismissal {
    /// Its control run fails too, without the fault.
    Control,
    /// A further run of its own attempt does not show it.
    Confirmation,
    /// Its own attempt no longer shows it when it is judged with the whole suite.
    LaterTests,
}

/// What the user should be told.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Event {
    /// The whole suite is recorded, and has calls to break.
    Recorded(Workload),
    /// A finding has a new cause, or has become more certain.
    Found(CallFinding, Certainty),
    /// The last finding with this cause is dismissed.
    Dismissed(CallFinding, Dismissal),
    /// Only this many runs of the last pass are left.
    LastPassBegan(u64),
}

/// What the recording has shown to be done.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Workload {
    /// The number of tests, or 0 if the command reports none.
    pub(crate) tests: u64,
    /// The number of calls that the routes make.
    pub(crate) calls: u64,
    /// The number of attempts of this shard, without pairs and the last pass.
    pub(crate) runs: u64,
}

/// How far the attempts of a shard have got.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Progress {
    /// Whether the suite is still being recorded, so that further attempts may come.
    pub(crate) is_recording: bool,
    /// How many have had their run with a broken call.
    pub(crate) made: u64,
    /// The number of all but those that wait for the last pass.
    pub(crate) planned: u64,
    /// How many still need that run, a confirmation or a check of recovery.
    pub(crate) left: u64,
    /// How many pairs of requests have not been tried to their end. They are not among the others.
    pub(crate) pairs_left: u64,
    /// How many runs the last pass has to make, as far as that is known.
    pub(crate) left_in_last_pass: u64,
    /// How many violations that are not accepted have been confirmed.
    pub(crate) confirmed: usize,
    /// How many wait for that.
    pub(crate) suspected: usize,
}
