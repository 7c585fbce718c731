//! The passes that only programs and services need, and the file of a shrunk scenario.

use std::path::Path;
use std::sync::atomic::AtomicBool;

use seedstorm_kernel::runner::Runner;
use seedstorm_model::fault::FaultEntry;
use serde_json::{Map, Value};

use super::search::Search;
use super::{ShrunkScenario, text};
use crate::slot::{General, Slot};

/// A pass that needs the system calls, the requests or the tests of a run.
#[derive(Clone, Copy, Debug)]
pub enum Pass<'a> {
    /// Tries the last faults that have begun at anchors, each alone.
    IsolateAnchored,
    /// Lets a fault begin in the place of the one before it.
    MergeFaults,
    /// Ties each fault to the system call or the log line before it.
    TieFaults,
    /// Gives a fixed instant to each of these entries that was tied, and does not depend on its anchor.
    UntieFaults(&'a [FaultEntry]),
    /// Ties the faults to tests, requests and anchors, so that they survive changes of the project.
    AnchorFaults,
    /// Removes the tests that the failure does not need.
    DropTests,
}

/// The file of a shrunk scenario.
#[derive(Clone, Debug)]
pub struct ScenarioFile {
    /// Its content.
    pub text: String,
    /// Whether it refers to a Compose project, with which it is known to fail.
    pub refers_to_project: bool,
    /// Why it has a copy of its Compose project instead, as a sentence for the user.
    pub note: Option<String>,
}

/// Implements these passes.
pub trait Passes: Sync {
    /// Runs one.
    fn run(&self, _pass: Pass<'_>, _search: &mut Search<'_>) {}

    /// Removes the settings that would keep a regression test from seeing a fix.
    fn unpin_settings(&self, _params: &mut Map<String, Value>) {}

    /// The file for a shrunk scenario that will be stored at `path`.
    fn file(&self, _runner: &dyn Runner, shrunk: &ShrunkScenario, _path: &Path, _stop: &AtomicBool) -> ScenarioFile {
        ScenarioFile { text: text(&shrunk.scenario), refers_to_project: false, note: None }
    }
}

impl Passes for General {}

/// The passes of this program.
pub static PASSES: Slot<dyn Passes> = Slot::new(&General);

impl Search<'_> {
    /// Runs a pass, if this program has it.
    pub fn apply(&mut self, pass: Pass<'_>) {
        PASSES.get().run(pass, self);
    }

    /// Whether any of these faults could get a better trigger. The step of a broken call is tied to its test already.
    pub fn can_anchor(&self, timeline: &[FaultEntry]) -> bool {
        self.runner.capabilities().has_requests_and_logs
            && !self.is_stepped()
            && timeline.iter().any(|entry| entry.test().is_none())
    }
}
