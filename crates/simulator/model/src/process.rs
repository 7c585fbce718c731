//! The interface for authors of protocols.
//!
//! A node is a deterministic state machine. It boots from its disk, receives messages, timers, requests and
//! notifications of finished syncs, and responds with effects through [`Io`]. It has no clock, no sockets and no
//! randomness of its own: everything it does is a function of its inputs.

pub mod anchor;
pub mod capture;
pub mod computer;
mod damage;
mod elide;
mod embed;
mod foreign;
mod io;
pub mod jitter;
mod layout;
pub mod os;
mod points;
mod shared;
pub mod site;
pub mod turn;
mod turn_rng;

use std::fmt::{self, Debug, Write};
use std::hash::Hash;

use crate::evidence::Evidence;
use capture::{ExportedFile, UnsyncedChange};
pub use damage::Damage;
pub use elide::ElidedList;
pub use embed::{Embed, WriteOf};
pub use foreign::{Encoded, Foreign, ForeignDisk};
pub use io::{Effect, Io, Outbox};
pub use layout::{ClusterLayout, Group};
pub use points::{FaultPoints, PointCounts};
pub use seedstorm_base::ids::{ClientId, NodeId, NodeSet, OpId, Voters};
pub use seedstorm_base::rng::{RandomSource, Ratio};
pub use seedstorm_base::time::{MonotonicTime, Span, Time, WallTime};
pub use seedstorm_derive::Names;
pub use shared::Shared;
pub use turn_rng::{ChosenDraws, Draw, TurnRng};

/// The content of a message, timer, disk record or fact. `Hash` must be derived and never written by hand: if it
/// leaves a field out, two different runs can look the same.
pub trait Payload: Clone + Debug + Eq + Hash {}
impl<T: Clone + Debug + Eq + Hash> Payload for T {}

/// The names of an enum's variants in snake case, as scenarios and reports have them. Derive it for messages, facts
/// and roles: `const FACTS: &'static [&'static str] = Fact::NAMES;`.
///
/// ```
/// # extern crate seedstorm_model as seedstorm;
/// use seedstorm::process::Names;
///
/// #[derive(Names)]
/// enum Role {
///     Backup,
///     NewPrimary { view: u64 },
/// }
///
/// assert_eq!(Role::NAMES, ["backup", "new_primary"]);
/// assert_eq!(Role::NewPrimary { view: 7 }.name(), "new_primary");
/// ```
pub trait Names {
    /// The names of all variants, in order.
    const NAMES: &'static [&'static str];

    /// The name of this value's variant.
    fn name(&self) -> &'static str;
}

/// The content of a node's disk. One [`Write`](Durable::Write) is one record, which survives a crash completely or not
/// at all.
pub trait Durable: Default + Payload {
    /// One record.
    type Write: Payload;

    /// Applies a record that is now synced.
    fn apply(&mut self, write: Self::Write);

    /// The file that a record belongs to. Records of one file survive in the order in which they were written.
    fn file(_write: &Self::Write) -> u8 {
        0
    }

    /// The machine lost power. Records may stand for changes that the operating system only keeps in memory until a
    /// later record flushes them. Of `n` such changes, the first `keep(n)` survive: of each file if `by_file` is set,
    /// otherwise of all together.
    fn lose_cache(&mut self, _by_file: bool, _keep: &mut dyn FnMut(u64) -> u64) {}

    /// Whether this record makes earlier ones durable that the operating system only keeps in memory. Where the disk
    /// is full or bad, only such records fail.
    fn flushes(_write: &Self::Write) -> bool {
        false
    }

    /// Whether this is a file system with a page cache. It then gets [`advance`](Durable::advance) and
    /// [`fail_flush`](Durable::fail_flush), and its node gets [`Io::conditions`]. A full disk fails no sync, because
    /// the node refuses writes that need room.
    const HAS_PAGE_CACHE: bool = false;

    /// Time has passed. This is called before each record and before each power failure.
    fn advance(&mut self, _clock: os::DiskClock) {}

    /// This record, which [flushes](Durable::flushes) the cache, has failed.
    fn fail_flush(&mut self, _write: &Self::Write) {}

    /// Describes what [`lose_cache`](Durable::lose_cache) would do with the same `keep`, once the `pending` records
    /// have reached the cache. Those of them that flush it have not finished.
    fn describe_loss(&self, _pending: &[&Self::Write], _keep: &mut dyn FnMut(u64) -> u64) -> Vec<UnsyncedChange> {
        Vec::new()
    }

    /// Undoes what a power failure has done to one file, or to the entries of one directory. `before` is this disk as
    /// it was just before.
    fn restore(&mut self, _before: &Self, _path: &str) {}

    /// Passes on the files in a directory, if this is a file system.
    ///
    /// # Errors
    /// There is no such directory.
    fn export(&self, _directory: &str, _each: &mut dyn FnMut(ExportedFile)) -> Result<(), String> {
        Err("it has no files".to_owned())
    }

    /// Damages this disk. Returns `false` if damage is not modelled; a scenario with disk damage is then rejected.
    fn damage(&mut self, _damage: Damage, _rng: &mut dyn RandomSource) -> bool {
        false
    }
}

impl Durable for () {
    type Write = Never;

    fn apply(&mut self, write: Never) {
        match write {}
    }
}

/// A disk with a single value, which every write replaces.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct SingleValueDisk<T>(pub T);

impl<T: Payload + Default> Durable for SingleValueDisk<T> {
    type Write = T;

    fn apply(&mut self, write: T) {
        self.0 = write;
    }
}

/// A type without values, for protocols that have no such thing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Never {}

/// Identifies a write. A node's write ids only increase, even across restarts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct WriteId(pub u64);

/// Why a sync has failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum DiskError {
    /// The disk has no room left.
    Full,
    /// The disk could not write.
    Bad,
}

/// The status of a node, for charts, pages and fault targets.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct NodeStatus {
    /// Its current role, such as `"leader"`; empty if the protocol has no roles.
    pub role: &'static str,
    /// Its term, ballot or view.
    pub epoch: u64,
    /// Its progress, such as the number of commands applied or rounds passed.
    pub progress: u64,
}

/// A deterministic state machine on one node. Its `Debug` output is shown to users; `{:-?}` requests a shortened form
/// ([`ElidedList`]).
pub trait Process: Sized + Debug + 'static {
    /// The configuration, which a process keeps for as long as it runs. All nodes share it, unless the scenario gives
    /// some their own, or an upgrade restarts them with another. If it names a version of the protocol, nodes of
    /// several versions can meet.
    type Config: 'static;
    /// Messages between nodes.
    type Msg: Payload;
    /// Timers.
    type Timer: Payload + Copy;
    /// The disk, which survives a crash.
    type Disk: Durable;
    /// Operations that clients request.
    type Op: Payload;
    /// Replies to clients.
    type Reply: Payload;
    /// Facts that nodes report to the properties. They do not influence the nodes.
    type Fact: Payload;

    /// Boots the node, at its first start and at every restart. It starts with nothing but its disk.
    fn boot(disk: &Self::Disk, io: &mut Io<'_, Self>) -> Self;

    /// A message arrived.
    fn on_message(&mut self, from: NodeId, msg: Self::Msg, io: &mut Io<'_, Self>);

    /// An armed timer has fired. It is no longer armed.
    fn on_timer(&mut self, _timer: Self::Timer, _io: &mut Io<'_, Self>) {}

    /// A client sends a request. The same `id` may arrive again, even from several attempts at once.
    fn on_request(&mut self, _id: OpId, _op: Self::Op, _io: &mut Io<'_, Self>) {}

    /// Everything written up to and including `upto` is on the disk.
    fn on_synced(&mut self, _upto: WriteId, _io: &mut Io<'_, Self>) {}

    /// Whether [`on_reconnect`](Process::on_reconnect) is ever called.
    const NOTICES_RECONNECTS: bool = false;

    /// The connection to `peer` has broken and is there again: messages from it or to it were lost, or it has
    /// restarted. Called before the first message from it that arrives after that.
    fn on_reconnect(&mut self, _peer: NodeId, _io: &mut Io<'_, Self>) {}

    /// Whether [`on_sync_failed`](Process::on_sync_failed) is called. Otherwise its machine crashes when a sync fails.
    fn handles_disk_errors(&self) -> bool {
        false
    }

    /// This write, which [flushes](Durable::flushes) the disk's cache, has failed.
    fn on_sync_failed(&mut self, _write: WriteId, _error: DiskError, _io: &mut Io<'_, Self>) {}

    /// Whether the operating system sends messages for a node whose process was killed while its machine is up:
    /// [`last_messages`](Process::last_messages) and [`answer_for_dead`](Process::answer_for_dead).
    const OUTLIVED_BY_MACHINE: bool = false;

    /// The process is killed. Returns what its operating system then sends, such as the ends of its connections. For
    /// 100 seconds, each message is sent again until it has arrived.
    fn last_messages(&mut self) -> Vec<(NodeId, Self::Msg)> {
        Vec::new()
    }

    /// What the operating system answers to a message for a process that is dead.
    fn answer_for_dead(_msg: &Self::Msg) -> Option<Self::Msg> {
        None
    }

    /// Whether the node simulates an operating system with sockets, for a disk with a
    /// [page cache](Durable::HAS_PAGE_CACHE). It then gets messages and timers while it is
    /// [paused](os::Conditions::paused), and the functions up to `answer_for_absent` are called.
    const HAS_SOCKETS: bool = false;

    /// Whether it reports the [anchors](os::Conditions::watches) that its programs reach.
    const HAS_ANCHORS: bool = false;

    /// Where a message stands in its connection, if it belongs to one.
    fn message_place(_msg: &Self::Msg) -> Option<os::MessagePlace> {
        None
    }

    /// A message as a packet, for reports.
    fn packet(_msg: &Self::Msg) -> Option<capture::Packet> {
        None
    }

    /// Its machine, if it runs Linux programs.
    fn computer(&mut self) -> Option<&mut dyn computer::Computer> {
        None
    }

    /// Passes on the files that a node with this disk has in a directory. `running` is the node, if it is up and has
    /// the same files.
    ///
    /// # Errors
    /// There is no such directory.
    fn export(
        (_config, _node, _running): (&Self::Config, NodeId, Option<&mut Self>),
        (disk, directory): (&Self::Disk, &str),
        each: &mut dyn FnMut(ExportedFile),
    ) -> Result<(), String> {
        disk.export(directory, each)
    }

    /// Applies a fault at once, without running any program. Returns whether it had an effect.
    fn strike(&mut self, _strike: &os::Strike) -> bool {
        false
    }

    /// A pause has ended, or a [strike](Process::strike) has had an effect.
    fn on_wake(&mut self, _io: &mut Io<'_, Self>) {}

    /// The process is about to be killed. Stores what its operating system keeps for the next one.
    fn leave_behind(&mut self, _now: MonotonicTime, _disk: &mut Self::Disk) {}

    /// What the sender's network reports about a message for a machine that is switched off.
    fn answer_for_absent(_msg: &Self::Msg) -> Option<Self::Msg> {
        None
    }

    /// Whether the last turn has changed something outside of the node by itself, such as a shared volume. No fault can
    /// then strike between its effects, because that could not undo the change.
    fn is_turn_atomic(&self) -> bool {
        false
    }

    /// For a node that simulates an operating system [with a page cache](Durable::HAS_PAGE_CACHE): how far its work has
    /// taken its clock past the instant of its latest turn. Its messages leave that much later, so that none arrives
    /// before it was sent.
    fn time_ahead(&self) -> Option<Span> {
        None
    }

    /// Stands for all that the node has done since it booted. Digests cover it. It is for nodes that do more than they
    /// tell the simulator.
    fn fingerprint(&self) -> Option<u64> {
        None
    }

    /// Whether nodes are programs whose state no property can inspect. Only answers to clients then show that the
    /// system has recovered after the faults.
    const IS_OPAQUE: bool = false;

    /// Whether a new cluster needs time before it can answer, although it reports no election. The measurements of
    /// its clients then begin with the first answer.
    const HAS_START_UP: bool = false;

    /// Describes why the node has just [refused](Io::refuse) to run, if it knows more than the reason that it gave.
    fn refusal(&self) -> Option<Evidence> {
        None
    }

    /// The last error that the node has logged or received. It is quoted if the system does not recover.
    fn last_error(&self) -> Option<String> {
        None
    }

    /// The part of a message with whose name its `Debug` text should begin, so that messages can be told apart by
    /// kind. `None` stands for the whole message, which suits enums.
    fn message_kind(_msg: &Self::Msg) -> Option<&dyn Debug> {
        None
    }

    /// The size of a message in bytes, for links with a limited capacity. By default, it is the length of the
    /// message's `Debug` text.
    fn message_size(msg: &Self::Msg) -> u64 {
        text_size(msg)
    }

    /// Distinguishes kinds of fact that are not variants of an enum, because they are known only at run time.
    fn fact_kind(_fact: &Self::Fact) -> u32 {
        0
    }

    /// The status of this node, as seen from outside.
    fn status(&self) -> NodeStatus {
        NodeStatus::default()
    }
}

/// The length of a value's `Debug` text.
#[must_use]
pub fn text_size(value: &dyn Debug) -> u64 {
    struct Counter(u64);

    impl Write for Counter {
        fn write_str(&mut self, text: &str) -> fmt::Result {
            self.0 += text.len() as u64;
            Ok(())
        }
    }

    let mut counter = Counter(0);
    // A counter accepts every text.
    let _ = write!(counter, "{value:?}");
    counter.0
}
