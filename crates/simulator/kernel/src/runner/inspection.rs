//! Looks inside a run: captures what its nodes do, stops it at a fault or a log line, and hands it over there.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

pub use crate::capture::{Capture, SparedFile};
use seedstorm_base::ids::NodeId;
use seedstorm_base::rng::Seed;
use seedstorm_base::time::Time;
use seedstorm_model::process::computer::Computer;

/// What to find out about a run besides its result.
#[derive(Default)]
pub struct Inspection {
    /// Receives what nodes with a simulated operating system do.
    pub capture: Option<Capture>,
    /// Gets the run where it has stopped. The result is that of the run as the visitor leaves it. A run in another
    /// process calls no visitor.
    pub visitor: Option<Visitor>,
    /// All else.
    pub settings: InspectionSettings,
}

/// Gets a run that has stopped.
pub type Visitor = Box<dyn FnOnce(&mut dyn StoppedRun)>;

/// The parts of an [`Inspection`] that are plain data.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct InspectionSettings {
    /// Where the run stops, unless it reaches [`until`](super::RunOptions::until) first.
    pub stop_at: Option<StopPoint>,
    /// The files that `capture` gets where the run has stopped.
    pub export: Option<Export>,
    /// The file for the core of a process that a signal kills. A later crash replaces it.
    pub core_file: Option<PathBuf>,
    /// Before the event with this number, trace records have only their time and their kind, which is much faster.
    /// Those of faults, crashes, boots and phases are always complete.
    pub details_from: u64,
    /// A file that a power failure leaves intact. Unlike the other settings, this changes the run.
    pub spared: Option<SparedFile>,
}

/// A place in a run whose time is not known beforehand.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum StopPoint {
    /// Just before the entry of the plan with this id begins.
    Fault(String),
    /// After the turn in which a program first logs a line that contains this text.
    Line(String),
}

/// A request for the files of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Export {
    /// The node.
    pub node: NodeId,
    /// The absolute path of the directory.
    pub directory: String,
    /// In which state the files are.
    pub view: FileView,
}

/// The state in which files are exported.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum FileView {
    /// As processes see them.
    Current,
    /// After a power failure that loses all that is not durable.
    Durable,
    /// After a power failure in which this seed decides what survives.
    Drawn(Seed),
}

/// A run between two of its events.
pub trait StoppedRun {
    /// The current time.
    fn now(&self) -> Time;

    /// Whether a node is up, paused or down, in words.
    fn condition(&self, node: NodeId) -> String;

    /// The machine of a node, if it is up and runs Linux programs.
    fn computer(&mut self, node: NodeId) -> Option<&mut dyn Computer>;

    /// Processes the next event of the run. Returns `false` if the run is over.
    fn step(&mut self) -> bool;

    /// Leaves the run for a branch on which no fault begins, no client starts an operation, no service or test is
    /// started, and no violation ends the run. The node gets a turn at once.
    fn branch_and_wake(&mut self, node: NodeId);

    /// Processes the next event of that branch. Returns `false` if none is due by `until`.
    fn step_on_branch(&mut self, until: Time) -> bool;
}
