//! What the simulator tells nodes that simulate an operating system: unmodified binaries, and services on tokio.

use std::collections::BTreeMap;
use std::rc::Rc;

use seedstorm_base::distribution::Distribution;
use serde::{Deserialize, Serialize};

use super::anchor::Watch;
use super::jitter::ActiveJitter;
use super::{NodeId, NodeSet, Ratio, Span, Time};

/// The simulated file system, which determines what survives a power failure.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum FileSystem {
    /// Like ext4, with one journal for all metadata. After a crash, appended data can read back as zeros. Renaming a
    /// file over another one writes its data first.
    #[default]
    Ext4,
    /// Like XFS, with one journal for all metadata. A file's length is updated after its data is written, and a rename
    /// does not write any data.
    Xfs,
    /// Only what POSIX guarantees: each directory and each file needs its own fsync.
    Posix,
}

impl FileSystem {
    /// All of them, with their names in scenarios.
    pub const ALL: [(Self, &'static str); 3] = [(Self::Ext4, "ext4"), (Self::Xfs, "xfs"), (Self::Posix, "posix")];
}

/// The instant at which a disk with a page cache gets a record, and its settings.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct DiskClock {
    /// The true time.
    pub now: Time,
    /// The file system.
    pub file_system: FileSystem,
    /// How long a file that becomes dirty now stays in the page cache.
    pub write_back: Span,
}

/// How often each machine has got a new address.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Moves(Option<Rc<BTreeMap<NodeId, u32>>>);

impl Moves {
    /// The count of one machine.
    #[must_use]
    pub fn of(&self, node: NodeId) -> u32 {
        self.0.as_ref().and_then(|all| all.get(&node)).copied().unwrap_or(0)
    }

    /// A machine gets a new address.
    pub fn add(&mut self, node: NodeId) {
        *Rc::make_mut(self.0.get_or_insert_default()).entry(node).or_default() += 1;
    }
}

/// How DNS lookups go wrong during a `dns` fault.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum LookupFault {
    /// The name server answers SERVFAIL.
    #[default]
    Fail,
    /// The name server answers after this delay.
    Slow(Span),
    /// The name server answers with the addresses that the machines had when the fault began.
    Stale,
}

/// How a node is paused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Paused {
    /// Between two turns.
    BetweenTurns,
    /// Inside a turn, whose messages have not left yet. They must not be retransmitted either.
    InsideTurn,
}

/// A fault that delays the data which processes of one machine send to each other.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct LoopbackDelay {
    /// Its entry in the plan.
    pub entry: u32,
    /// The delay of each segment.
    pub by: Distribution,
    /// Random bits, from which each segment's delay is derived.
    pub drawn: u64,
}

// The parameters of a distribution are integers.
impl Eq for LoopbackDelay {}

/// What faults do to a machine during a turn.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Conditions {
    /// If its programs are paused, only its sockets may act.
    pub paused: Option<Paused>,
    /// Its disk has no free blocks.
    pub is_full: bool,
    /// Its file system refuses all changes.
    pub is_read_only: bool,
    /// Its disk cannot read.
    pub reads_fail: bool,
    /// Its programs get no new descriptors.
    pub lacks_descriptors: bool,
    /// Writes take only a part of their bytes.
    pub has_short_writes: bool,
    /// Calls that a stop signal would interrupt fail instead of waiting.
    pub interrupts: bool,
    /// The entries of the plan that let one thread each stand still, with the number of instructions before that.
    pub preemptions: Vec<(u32, u16)>,
    /// The faults that delay its threads.
    pub jitter: Vec<ActiveJitter>,
    /// The faults that delay the connections between its processes.
    pub loopback_delays: Vec<LoopbackDelay>,
    /// What is wrong with its lookups, and the addresses from when that began.
    pub lookups: Option<(LookupFault, Moves)>,
    /// The addresses of all machines.
    pub moves: Moves,
    /// The containers whose names do not resolve for it, because they are not running.
    pub stopped: NodeSet,
    /// The faults that wait for its programs. The turn ends when one of them is due.
    pub watches: Vec<Watch>,
    /// The test that has last started on another machine, if the run follows tests.
    pub test: Option<std::sync::Arc<str>>,
}

/// One of the [`Conditions`] that a program has met, such as by an error, a late answer or a wrong one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Condition {
    /// [`Conditions::is_full`].
    Full,
    /// [`Conditions::is_read_only`].
    ReadOnly,
    /// [`Conditions::reads_fail`].
    ReadsFail,
    /// [`Conditions::lacks_descriptors`].
    LacksDescriptors,
    /// [`Conditions::lookups`].
    Lookups,
    /// [`Conditions::has_short_writes`].
    ShortWrites,
    /// [`Conditions::interrupts`].
    Interrupts,
    /// A thread stands still for this entry of [`Conditions::preemptions`].
    Preempted(u32),
    /// The anchor of this entry of [`Conditions::watches`] was reached once.
    Anchor(u32),
    /// This entry of [`Conditions::jitter`] or [`Conditions::loopback_delays`] has caused its first delay.
    Delayed(u32),
}

/// A fault that acts on a machine at one instant.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Strike {
    /// Established connections to other machines break.
    Reset {
        /// Those machines.
        peers: NodeSet,
        /// Whether their segments are dropped from now on, without any error.
        silent: bool,
        /// The probability for each connection.
        odds: Ratio,
        /// Random bits that both ends get, so that they select the same connections.
        drawn: u64,
    },
    /// The program gets SIGTERM. The node calls [`Io::exit`](super::Io::exit) once it has ended.
    Terminate,
    /// A child process, which these random bits select, gets SIGKILL.
    KillChild(u64),
    /// The process of this client stops until it gets its next operation.
    PauseClient(seedstorm_base::ids::ClientId),
    /// Established connections between different processes of the machine break.
    ResetLoopback {
        /// Whether their segments are dropped from now on, without any error.
        silent: bool,
        /// The probability for each connection.
        odds: Ratio,
        /// Random bits that select the connections.
        drawn: u64,
    },
}

/// Identifies a message by its connection and its number there. Its latency depends on this, and not on its instant or
/// its content, so that it stays the same when a fault or an operation is removed from the run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MessagePlace {
    /// Differs between the messages of a link, unless one is sent again.
    pub key: u64,
    /// Whether it carries data. The receiver's writes to its disk are counted from the latest such message.
    pub has_data: bool,
}
