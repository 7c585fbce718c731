//! The interface through which a machine gets random numbers, its network and its disk.

use std::net::Ipv4Addr;

use seedstorm_base::ids::NodeId;
use seedstorm_base::time::Span;
use seedstorm_machine::faults::ActiveFaults;
use seedstorm_machine::files::{Change, FileId, Tree, inode_of};
use seedstorm_machine::net::Sockets;
use seedstorm_model::process::capture::SystemCall;
use seedstorm_model::process::site::Site;

use crate::inferior::Inferior;

/// The default of [`World::timer_slack`], which is that of Linux.
pub const TIMER_SLACK: Span = Span(50_000);
/// The default of [`World::compute_limit`].
pub const COMPUTE_LIMIT: Span = Span::secs(20);

/// What the programs of a machine may use together. A run in which they use more ends with an error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// Open files, sockets, pipes and the like.
    pub open_files: u64,
    /// Processes, including zombies, and threads.
    pub processes: u64,
    /// Memory that programs have written to, in MiB.
    pub memory_mib: u64,
}

impl Default for Limits {
    fn default() -> Self {
        Self { open_files: 8_192, processes: 2_048, memory_mib: 4_096 }
    }
}

/// What a lock is on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Locked {
    /// A file of the disk.
    File(FileId),
    /// A directory, or an installed file.
    Path(String),
}

/// A lock in a shared volume.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FileLock {
    /// What it is on.
    pub on: Locked,
    /// The first byte and the one after the last, for a record lock. A lock of `flock` has none.
    pub range: Option<[u64; 2]>,
    /// Whether it is exclusive.
    pub is_exclusive: bool,
}

/// The random numbers, the network and the disk of a machine. The machine asks nothing else, so equal answers give
/// equal runs.
pub trait World {
    /// 64 random bits.
    fn random(&mut self) -> u64;

    /// What [`random`](World::random) will return next, if that is known. It saves some stops.
    fn next_random(&self) -> Option<u64> {
        None
    }

    /// The sockets of the machine.
    fn sockets(&mut self) -> &mut Sockets;

    /// Its files, as its programs see them.
    fn files(&self) -> &Tree;

    /// Changes its files.
    fn change(&mut self, change: Change);

    /// Applies a change that another machine has made in a shared volume.
    fn apply_foreign(&mut self, change: Change) {
        self.change(change);
    }

    /// The number by which programs know a file.
    fn inode(&self, file: FileId) -> u64 {
        inode_of(file)
    }

    /// Whether another machine has created this file.
    fn is_foreign(&self, _file: FileId) -> bool {
        false
    }

    /// The locks that other machines hold on something in a shared volume.
    fn foreign_locks(&self, _on: &Locked) -> Vec<FileLock> {
        Vec::new()
    }

    /// Begins a change that is a sync. Returns a number for [`sync_result`](World::sync_result).
    fn sync(&mut self, sync: Change) -> u64;

    /// The result of a sync, as a number of `errno`: 0 if everything has reached the disk. `None` if it is not
    /// finished.
    fn sync_result(&self, sync: u64) -> Option<i32>;

    /// Whether the disk has no room for more data. If the answer is yes, programs are told so.
    fn is_full(&mut self) -> bool {
        false
    }

    /// The faults that give programs errors, if there can be any.
    fn faults(&self) -> Option<&ActiveFaults> {
        None
    }

    /// The changes that drop a range of a file from the page cache. Only pages that a failed sync has lost need one.
    fn evict(&mut self, _file: FileId, _range: [u64; 2]) -> Vec<Change> {
        Vec::new()
    }

    /// The node that the machine is.
    fn node(&self) -> NodeId {
        NodeId(0)
    }

    /// The name of the machine.
    fn name(&self) -> &str {
        "node"
    }

    /// Names and addresses of other machines, as lines of `/etc/hosts`.
    fn hosts(&self) -> &str {
        ""
    }

    /// How many processors programs see: from 1 to 64.
    fn processors(&self) -> u32 {
        1
    }

    /// Whether [`reach_call`](World::reach_call) and [`reach_return`](World::reach_return) are of use in this turn.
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

    /// How many changes of files it has been given.
    fn file_changes(&self) -> u64 {
        0
    }

    /// Whether a fault is due at what was reached or printed since the last call. The turn then ends at once.
    fn take_due_fault(&mut self) -> bool {
        false
    }

    /// Whether the program starts in advance, on a [preview](Tree::preview) of its files. It is asked before each
    /// system call.
    fn is_starting_up(&mut self) -> bool {
        false
    }

    /// The next system call would use its data or the network. [`take_due_fault`](World::take_due_fault) can stop it.
    fn end_start_up(&mut self) {}

    /// Whether [`record_call`](World::record_call) is of use.
    fn records_calls(&self) -> bool {
        false
    }

    /// A program has made a system call at this time, or has read or written data.
    fn record_call(&mut self, _now: u64, _call: String) {}

    /// Whether [`capture_call`](World::capture_call) and [`capture_crash`](World::capture_crash) are of use.
    fn is_captured(&self) -> bool {
        false
    }

    /// A program has made a system call on a file of the disk, or one that has failed.
    fn capture_call(&mut self, _call: SystemCall) {}

    /// A thread is about to get a signal that kills its process. A bad memory access comes with its address.
    fn capture_crash(&mut self, _process: &Inferior, _thread: u32, _signal: (i32, Option<u64>)) {}

    /// For progress reports: a program has made this system call, or has computed for as long as `amount` calls take.
    fn count_work(&self, _program: &str, _call: Option<&'static str>, _amount: u64) {}

    /// Whether programs may work for any time without waiting. Otherwise that is taken as an endless loop.
    fn may_stay_busy(&self) -> bool {
        false
    }

    /// A program has used something that the simulation does not support, such as `the system call acct`. Returns
    /// whether it gets an error and continues. Otherwise the run ends.
    fn tolerates(&mut self, _program: &str, _what: &str) -> bool {
        false
    }

    /// The result that the user has fixed for a system call, if any: a negative one is an error.
    fn fixed_result(&self, _number: i64) -> Option<i64> {
        None
    }

    /// How much real processor time a thread may use between two system calls. Beyond it, the run ends with an error.
    fn compute_limit(&self) -> Span {
        COMPUTE_LIMIT
    }

    /// By how much a wait with a timeout lasts longer than the program has asked for.
    fn timer_slack(&self) -> Span {
        TIMER_SLACK
    }

    /// What the machine may use.
    fn limits(&self) -> Limits {
        Limits::default()
    }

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

    /// If machines have static addresses: the one that programs see for an address of the simulated network.
    fn static_address(&self, ip: Ipv4Addr) -> Ipv4Addr {
        ip
    }

    /// The inverse of [`static_address`](World::static_address).
    fn network_address(&self, ip: Ipv4Addr) -> Ipv4Addr {
        ip
    }

    /// A program has printed something.
    fn print(&mut self, bytes: &[u8]);
}
