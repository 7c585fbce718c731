//! Passes the log lines of installed programs to a callback. This does not change the run.

use std::cell::Cell;

use seedstorm_base::ids::NodeId;
use seedstorm_base::time::Time;

/// Gets a line of a node's log, without its end, and the simulation's time.
pub type Reader = fn(Time, NodeId, &str);

thread_local! {
    static READER: Cell<Option<Reader>> = const { Cell::new(None) };
}

/// Gives `reader` the lines of the runs that `run` makes on this thread.
pub fn read_during<T>(reader: Option<Reader>, run: impl FnOnce() -> T) -> T {
    let before = READER.replace(reader);
    let result = run();
    READER.set(before);
    result
}

/// The callback for the run on this thread, if there is one.
#[must_use]
pub fn reader() -> Option<Reader> {
    READER.get()
}
