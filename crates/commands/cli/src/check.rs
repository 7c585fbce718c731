//! Runs one scenario under many seeds in a test: `seedstorm::check::<MyProtocol>("scenarios/x.json").seeds(200)`.
//! For a small model, `.all()` takes the place of `.seeds(200)`.

use std::num::NonZeroUsize;
use std::path::Path;
use std::sync::atomic::AtomicBool;
use std::thread;
use std::time::Duration;

use seedstorm_campaign::campaign::{
    self, CampaignOptions, Coverage, CoverageGap, Frequencies, Job, ProgressListener, RecheckSample, Tally,
};
use seedstorm_campaign::formats::PROJECTS;
use seedstorm_campaign::runner::{ProtocolRunner, Runner};
use seedstorm_kernel::scenario::{Document, ScenarioError};
use seedstorm_model::protocol::Protocol;

/// A scenario to be run under many seeds.
#[derive(Clone, Debug)]
pub struct Check {
    job: Job<'static>,
    first: u64,
    shrink: Duration,
}

/// Loads a scenario of this protocol.
///
/// # Panics
/// If the file is invalid. The message names the problem and its place.
#[must_use]
#[track_caller]
pub fn check<P: Protocol>(scenario: impl AsRef<Path>) -> Check {
    // `unwrap_or_else` would hide the line of the caller.
    match Check::load(ProtocolRunner::<P>::NEW, scenario.as_ref()) {
        Ok(check) => check,
        Err(error) => panic!("{error}"),
    }
}

struct NoListener;

impl ProgressListener for NoListener {
    fn run_finished(&self, _failed: bool) {}
}

impl Check {
    /// Prepares a check of this document. Its first seed is 0.
    ///
    /// # Errors
    /// The document is invalid.
    pub fn new(runner: &'static dyn Runner, document: Document) -> Result<Self, ScenarioError> {
        Ok(Self { job: Job::new(&[runner], document)?, first: 0, shrink: Duration::from_secs(4) })
    }

    /// Prepares a check of the scenario in this file, which is JSON or YAML.
    ///
    /// # Errors
    /// The file cannot be read, or is invalid.
    pub fn load(runner: &'static dyn Runner, file: &Path) -> Result<Self, ScenarioError> {
        Self::new(runner, PROJECTS.get().load(file, &[]).map_err(|mut errors| errors.swap_remove(0))?)
    }

    /// Sets the first seed.
    #[must_use]
    pub fn from(mut self, first: u64) -> Self {
        self.first = first;
        self
    }

    /// Sets for how long a failing test shrinks its findings, all together. The default is four seconds, and zero
    /// switches it off.
    #[must_use]
    pub fn shrink(mut self, time: Duration) -> Self {
        self.shrink = time;
        self
    }

    pub(crate) fn shrink_time(&self) -> Duration {
        self.shrink
    }

    /// The scenario.
    pub(crate) fn job(&self) -> &Job<'static> {
        &self.job
    }

    /// The first seed.
    pub(crate) fn first(&self) -> u64 {
        self.first
    }

    /// Returns the required faults, events and checks that never happened in these runs, or far less often than is
    /// usual for the scenario.
    ///
    /// # Panics
    /// If the file that says what is usual is invalid.
    #[must_use]
    pub fn missing(&self, tally: &Tally) -> Vec<CoverageGap> {
        let usual = Frequencies::load(&self.job.document).unwrap_or_else(|error| panic!("{error}"));
        Coverage::of(&self.job, tally, usual.as_ref()).missing
    }

    /// Runs this many seeds on all cores. The result does not depend on the number of cores.
    ///
    /// # Panics
    /// If the settings that a seed draws are invalid.
    #[must_use]
    pub fn tally(&self, count: u64) -> Tally {
        let options = CampaignOptions {
            seeds: self.first..self.first + count,
            jobs: thread::available_parallelism().unwrap_or(NonZeroUsize::MIN),
            fail_fast: false,
            max_failures: None,
            deadline: None,
            sample: RecheckSample { one_in: 0, first: self.first },
        };
        let outcome = campaign::run(&self.job, &options, &AtomicBool::new(false), &NoListener);
        outcome.failed.map_or(outcome.tally, |error| panic!("{error}"))
    }
}
