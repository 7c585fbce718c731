//! Passes what nodes do to the caller of the run on this thread, if that has asked for it. This does not change the
//! run.

use std::cell::{Cell, RefCell};
use std::path::PathBuf;

use seedstorm_base::ids::NodeId;
use seedstorm_base::time::Time;
use seedstorm_model::process::capture::{Captured, NodeEvent};
use serde::{Deserialize, Serialize};

/// Receives what nodes do, in the order in which it happens.
pub type Capture = Box<dyn FnMut(Captured)>;

/// A file or a directory that the power failures of a node leave intact, to find out whether a failure needs its loss.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SparedFile {
    /// The node.
    pub node: NodeId,
    /// Its absolute path.
    pub path: String,
}

/// What is captured in a run.
#[derive(Default)]
pub(crate) struct Session {
    pub(crate) capture: Option<Capture>,
    /// The file for the core of a process that crashes.
    pub(crate) core_file: Option<PathBuf>,
    /// The text of a log line at which the run stops, until that is logged.
    pub(crate) awaited_line: Option<String>,
    pub(crate) spared: Option<SparedFile>,
}

thread_local! {
    static SESSION: RefCell<Session> = RefCell::default();
    static IS_ON: Cell<bool> = const { Cell::new(false) };
    /// The instant and the node of the current turn.
    static TURN: Cell<Option<(Time, NodeId)>> = const { Cell::new(None) };
}

impl Session {
    /// Captures what happens in `run`, which must not panic.
    pub(crate) fn during<T>(self, run: impl FnOnce() -> T) -> T {
        let was_on = IS_ON.replace(self.capture.is_some() || self.awaited_line.is_some());
        let (before, turn) = (SESSION.replace(self), TURN.take());
        let result = run();
        SESSION.set(before);
        IS_ON.set(was_on);
        TURN.set(turn);
        result
    }
}

/// Whether the run on this thread is captured.
#[must_use]
pub fn is_on() -> bool {
    IS_ON.get()
}

/// The file for the core of a process that crashes, if one is requested.
#[must_use]
pub fn core_file() -> Option<PathBuf> {
    SESSION.with_borrow(|session| session.core_file.clone())
}

/// Reports what the node whose turn it is has done. Outside of a turn, such as in a checker, it does nothing.
pub fn report(event: impl FnOnce() -> NodeEvent) {
    if let Some((at, node)) = TURN.get().filter(|_| is_on()) {
        report_at(at, node, event());
    }
}

/// The path that a power failure of this node leaves intact, if there is one.
pub(crate) fn spared_path(node: NodeId) -> Option<String> {
    SESSION.with_borrow(|session| session.spared.as_ref().filter(|it| it.node == node).map(|it| it.path.clone()))
}

/// The simulation's time at the start of the current turn, whatever the clocks of its node show.
#[must_use]
pub fn turn_start() -> Option<Time> {
    TURN.get().map(|(at, _)| at)
}

pub(crate) fn set_turn(turn: Option<(Time, NodeId)>) {
    TURN.set(turn);
}

pub(crate) fn report_at(at: Time, node: NodeId, event: NodeEvent) {
    SESSION.with_borrow_mut(|session| {
        session.awaited_line.take_if(|text| matches!(&event, NodeEvent::Line(line) if line.contains(text.as_str())));
        if let Some(capture) = &mut session.capture {
            capture(Captured { at, node, event });
        }
    });
}

pub(crate) fn awaits_line() -> bool {
    SESSION.with_borrow(|session| session.awaited_line.is_some())
}
