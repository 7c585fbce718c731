//! What an enumeration is given, and what it returns.

use std::collections::BTreeSet;
use std::num::NonZeroUsize;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use seedstorm_kernel::scenario::Reproducer;
use seedstorm_oracle::history::{History, JointCoverage};
use seedstorm_oracle::results::{CallFinding, CallResults};

use super::work::{Certainty, Event, Progress, SeedEnd};

/// How an enumeration runs.
#[derive(Clone, Copy)]
pub(crate) struct EnumerationOptions<'a> {
    /// The number of threads.
    pub(crate) jobs: NonZeroUsize,
    /// The index of this shard, counted from 0, and the number of shards.
    pub(crate) shard: (u64, u64),
    /// Ends the enumeration when it is set.
    pub(crate) stop: &'a AtomicBool,
    /// Whether a time limit will set that flag. Only then is it worth leaving tests out.
    pub(crate) has_limit: bool,
    /// Whether only pairs and duplicates are tried.
    pub(crate) has_only_races: bool,
    /// What earlier commands have done, which decides the order of the attempts.
    pub(crate) history: &'a History,
    /// Follows the enumeration.
    pub(crate) observer: &'a dyn Observer,
}

/// The command that an enumeration works for.
pub(crate) trait Observer: Sync {
    /// Runs the next of the first seeds. It is called on the thread that has begun the enumeration.
    fn run_seed(&self) -> SeedEnd;
    /// Whether the user has accepted a finding.
    fn is_accepted(&self, finding: &CallFinding) -> bool;
    /// Whether the user has accepted that a test fails.
    fn accepts_test(&self, name: &str) -> bool;
    /// Writes the reproducer of a finding that is not accepted, and adds its path to the finding.
    fn save(&self, finding: &mut CallFinding, reproducer: &Reproducer, certainty: Certainty);
    /// Tells the user something. Events come one at a time.
    fn on(&self, event: &Event);
    /// Some work has ended.
    fn progressed(&self, progress: Progress);
}

/// What an enumeration has done.
#[derive(Default)]
pub(crate) struct Enumerated {
    /// Its points and its findings.
    pub(crate) results: CallResults,
    /// The tests that have failed in the recording and are not accepted, and the reason if that has failed itself.
    pub(crate) failed_tests: BTreeSet<String>,
    /// How far it has got.
    pub(crate) progress: Progress,
    /// The real time that its attempts have taken, without the recording, pairs, confirmations and seeds.
    pub(crate) time_of_attempts: Duration,
    /// The history of commands, with this one.
    pub(crate) history: History,
    /// What these have covered together, unless it is the first.
    pub(crate) joint_coverage: Option<JointCoverage>,
}
