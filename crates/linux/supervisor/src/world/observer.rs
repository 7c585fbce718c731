//! The interface through which a machine reports what its programs do.

use seedstorm_model::failure::Crash;
use seedstorm_model::process::capture::NodeEvent;
use seedstorm_model::process::site::Site;

use crate::inferior::{CrashSignal, Inferior};

/// Receives the output, the system calls and the crashes of a machine's programs, and can stop the machine at them.
pub trait Observer {
    /// Whether [`reach_call`](Self::reach_call) and [`reach_return`](Self::reach_return) are of use in this turn.
    fn has_anchors(&self) -> bool {
        false
    }

    /// Whether it is also of use for calls on sockets, or the log is watched. Such calls must then stop their threads.
    fn has_anchors_on_streams(&self) -> bool {
        self.has_anchors()
    }

    /// A thread is about to make the call at this site.
    fn reach_call(&mut self, _site: &Site) {}

    /// The call at this site has succeeded.
    fn reach_return(&mut self, _site: &Site, _has_changed_files: bool) {}

    /// Whether a fault is due at what was reached or printed since the last call. The turn then ends at once.
    fn take_due_fault(&mut self) -> bool {
        false
    }

    /// Whether the program starts in advance, on a [preview](seedstorm_machine::files::Tree::preview) of its files.
    /// It is asked before each system call.
    fn is_starting_up(&mut self) -> bool {
        false
    }

    /// A program writes these bytes to a pipe. [`take_due_fault`](Self::take_due_fault) can stop it after that.
    fn note_pipe_write(&mut self, _bytes: &[u8]) {}

    /// Whether [`note_command_output`](Self::note_command_output) has to be called before the program goes on.
    fn follows_tests(&self) -> bool {
        false
    }

    /// A command has printed these bytes, which may start a test.
    fn note_command_output(&mut self, _bytes: &[u8]) {}

    /// The test that has started last on any machine, if that is known.
    fn latest_test(&self) -> Option<&std::sync::Arc<str>> {
        None
    }

    /// The next system call would use its data or the network. [`take_due_fault`](Self::take_due_fault) can stop it.
    fn end_start_up(&mut self) {}

    /// Whether [`record_call`](Self::record_call) is of use.
    fn records_calls(&self) -> bool {
        false
    }

    /// A program has made a system call at this time, or has read or written data.
    fn record_call(&mut self, _now: u64, _call: String) {}

    /// Whether [`capture`](Self::capture) and [`capture_crash`](Self::capture_crash) are of use.
    fn is_captured(&self) -> bool {
        false
    }

    /// A program has made a system call on a file of the disk, or one that has failed.
    fn capture(&mut self, _event: NodeEvent) {}

    /// A thread is about to get a signal that kills its process. A bad memory access comes with its address.
    fn capture_crash(&mut self, _process: &Inferior, _thread: u32, _signal: (i32, Option<u64>)) {}

    /// A process whose threads have got these signals is about to end. Returns the one that it dies of, with its place.
    fn locate_crash(&self, _process: &Inferior, _signals: &[CrashSignal]) -> Option<(CrashSignal, Crash)> {
        None
    }

    /// For progress reports: a program has made this system call, or has computed for as long as `amount` calls take.
    fn count_work(&self, _program: &str, _call: Option<&'static str>, _amount: u64) {}

    /// A program has used something that the simulation does not support, such as `the system call acct`. Returns
    /// whether it gets an error and continues. Otherwise the run ends.
    fn tolerates(&mut self, _program: &str, _what: &str) -> bool {
        false
    }

    /// A program has run out of space in shared memory or on the disk, without any fault.
    fn note_no_space(&mut self, _is_in_memory: bool) {}

    /// Whether the user has cancelled the run. A long computation then ends it with an error.
    fn is_cancelled(&self) -> bool {
        false
    }

    /// If what a program prints is a question to the world: the answer, which the system call returns.
    fn answer(&mut self, _printed: &[u8]) -> Option<usize> {
        None
    }

    /// A program has reported a line of JSON through the [files for that](crate::sdk).
    fn report(&mut self, _line: &[u8]) {}

    /// A process that is instrumented for coverage has passed an edge of its code for the first time.
    fn report_edge(&mut self, _edge: u64) {}

    /// A program has printed something.
    fn print(&mut self, bytes: &[u8]);
}
