//! What an entry of a fault plan does: each kind of fault, with its settings.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::links::{Links, Shape};
use super::request::RequestFault;
use super::{FaultKind, is_false, spec};
use crate::process::Damage;
use crate::process::jitter::Jitter;
use crate::process::os::LookupFault;
use seedstorm_base::distribution::Distribution;
use seedstorm_base::rng::Ratio;
use seedstorm_base::time::Span;

/// The kind of an explicit fault, with its settings.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Fault {
    /// The machine crashes, loses its memory and some unsynced writes, and restarts after `lasts`.
    Crash {
        /// Which unsynced writes survive the crash.
        #[serde(default)]
        unsynced: Unsynced,
        /// Whether the crash happens between two events or while the node handles an event.
        #[serde(default)]
        strike: StrikePoint,
    },
    /// The process crashes and restarts after `lasts`. All issued writes survive.
    Kill {
        /// Whether the crash happens between two events or while the node handles an event.
        #[serde(default)]
        strike: StrikePoint,
    },
    /// Several machines crash at the same time and restart after `lasts`.
    Power {
        /// Which unsynced writes survive the crash.
        #[serde(default)]
        unsynced: Unsynced,
    },
    /// The machine crashes and restarts after `lasts` with an empty disk.
    Wipe {},
    /// The machine crashes and restarts after `lasts` with corrupted data on its disk.
    Damage {
        /// Which unsynced writes survive the crash.
        #[serde(default)]
        unsynced: Unsynced,
        /// The kind of disk corruption.
        #[serde(default)]
        what: Damage,
    },
    /// The process is paused for `lasts`.
    Pause {
        /// Whether the pause begins between two events or while the node handles an event, which then takes longer.
        #[serde(default)]
        strike: StrikePoint,
    },
    /// The node takes longer to handle each event.
    Slow {
        /// The additional time that the node needs for each event.
        by: Span,
    },
    /// Network links are cut.
    Partition {
        /// The links that are cut.
        links: Links,
    },
    /// Network links hold back all messages, and deliver them in order when the fault ends.
    Clog {
        /// The links that hold back messages.
        links: Links,
    },
    /// Network links lose messages with an additional probability.
    Loss {
        /// The links that lose messages.
        links: Links,
        /// The probability that a message is lost, in addition to `network.loss`.
        odds: Ratio,
    },
    /// Network links deliver messages with an additional delay.
    Delay {
        /// The links that delay messages.
        links: Links,
        /// The additional delay, sampled for each message.
        by: Distribution,
    },
    /// Network links duplicate messages with an additional probability.
    Duplicate {
        /// The links that duplicate messages.
        links: Links,
        /// The probability that a message is duplicated, in addition to `network.duplicate`.
        odds: Ratio,
    },
    /// The next sync fails and crashes the node, which restarts after `lasts`. Unmodified binaries and tokio services
    /// get an error instead.
    SyncFail {},
    /// The disk is full for `lasts`: every sync fails and crashes the node. Unmodified binaries and tokio services
    /// instead get ENOSPC when they write new blocks.
    DiskFull {
        /// How long the node stays down after each failed sync.
        #[serde(default)]
        down: Span,
    },
    /// The node's monotonic clock and wall clock run too fast or too slow.
    Drift {
        /// The clock drift in parts per million. A negative value makes the clocks slower.
        ppm: i64,
    },
    /// The node's wall clock jumps.
    Jump {
        /// How far the wall clock jumps: forward, or backward if `back` is set.
        by: Span,
        /// Whether the wall clock jumps backward.
        #[serde(default, skip_serializing_if = "is_false")]
        back: bool,
    },
    /// A spare node boots for the first time.
    Start {},
    /// The node stops permanently.
    Retire {},
    /// The process restarts after `lasts` with different settings. A node that is down gets them at its next boot.
    Upgrade {
        /// The settings that the upgrade changes, in the form of `params`. All other settings revert to the values that
        /// the node started with.
        #[serde(default, skip_serializing_if = "Map::is_empty")]
        params: Map<String, Value>,
    },
    /// An `upgrade` in which the program first gets SIGTERM. Only for unmodified binaries and tokio services.
    GracefulUpgrade {
        /// The settings that the upgrade changes, in the form of `params`.
        #[serde(default, skip_serializing_if = "Map::is_empty")]
        params: Map<String, Value>,
        /// How long the program may take to exit after SIGTERM before it gets SIGKILL.
        #[serde(default = "default_grace")]
        grace: Span,
    },
    /// The disk stalls: no sync completes for `lasts`.
    DiskStall {},
    /// For `lasts`, reading a file fails with EIO, unless the file has unsynced changes. Only for unmodified binaries
    /// and tokio services.
    ReadError {},
    /// For `lasts`, every change to a file fails with EROFS. Only for unmodified binaries and tokio services.
    ReadOnly {},
    /// For `lasts`, every system call that creates a file descriptor fails with EMFILE. Only for unmodified binaries
    /// and tokio services.
    TooManyFiles {},
    /// For `lasts`, DNS lookups of other machines go wrong. Only for unmodified binaries and tokio services.
    Dns {
        /// Whether DNS lookups fail, are slow, or return stale addresses.
        #[serde(default)]
        how: LookupFault,
    },
    /// The established TCP connections on some links break. Only for unmodified binaries and tokio services.
    Reset {
        /// The links whose connections break. Default: all links.
        #[serde(default)]
        links: Links,
        /// Whether the connections silently drop all further segments, as when a NAT gateway has forgotten them,
        /// instead of failing with ECONNRESET.
        #[serde(default, skip_serializing_if = "is_false")]
        silent: bool,
        /// The probability that each connection on the affected links breaks.
        #[serde(default = "spec::always", skip_serializing_if = "spec::is_always")]
        odds: Ratio,
    },
    /// The program gets SIGTERM. After it has exited or was killed, it stays down for `lasts` and then restarts. Only
    /// for unmodified binaries and tokio services.
    Terminate {
        /// How long the program may take to exit after SIGTERM before it gets SIGKILL.
        #[serde(default = "default_grace")]
        grace: Span,
    },
    /// A random child process of the program gets SIGKILL. Only for unmodified binaries and for tokio services with
    /// their own processes.
    KillChild {},
    /// The machine stops, and restarts after `lasts` with a new IP address. All issued writes survive. Only for
    /// unmodified binaries and tokio services.
    NewAddress {},
    /// For `lasts`, each write to a file or to a non-blocking socket accepts only some of its bytes. Only for
    /// unmodified binaries and for tokio services with their own processes.
    ShortWrite {},
    /// For `lasts`, `epoll_wait`, `sigtimedwait` and system calls on sockets with a timeout fail with EINTR instead of
    /// blocking, at most once per millisecond in each thread. Only for unmodified binaries and for tokio services with
    /// their own processes.
    Interrupt {},
    /// The thread that reached the anchor, or else the next thread that runs, is suspended for `lasts`. Only for
    /// unmodified binaries and for tokio services with their own processes.
    Preempt {
        /// The number of instructions that the thread executes before it is suspended.
        #[serde(default)]
        instructions: u16,
    },
    /// For `lasts`, threads are delayed at one kind of point. Only for unmodified binaries and for tokio services with
    /// their own processes.
    Jitter(Jitter),
    /// One call between two services goes wrong. The entry needs no `at`, and takes no `who`. Its `after` can only
    /// name a test. Only for unmodified binaries.
    Request(RequestFault),
    /// The nodes are removed from a replicated store. Each one whose removal has committed loses its disk, and is added
    /// again. Only for unmodified binaries with the setting `membership`.
    Membership {},
    /// A command of an operator runs for each of the nodes. Only for unmodified binaries with the setting `operator`.
    Operator {
        /// The place of the command in that setting, from 0.
        #[serde(default)]
        command: usize,
    },
    /// The next client that gets the lock is paused for `lasts`, and releases it only then. `who` is the node of the
    /// clients. Only for unmodified binaries with the workload `lock`.
    PauseHolder {},
}

/// That of Docker.
pub(super) const fn default_grace() -> Span {
    Span::secs(10)
}

impl Fault {
    /// The kind under which it is counted.
    #[must_use]
    pub const fn kind(&self) -> FaultKind {
        match self {
            Self::Crash { .. } => FaultKind::Crash,
            Self::Kill { .. } => FaultKind::Kill,
            Self::Power { .. } => FaultKind::Power,
            Self::Wipe {} => FaultKind::Wipe,
            Self::Damage { .. } => FaultKind::Damage,
            Self::Pause { .. } => FaultKind::Pause,
            Self::Slow { .. } => FaultKind::Slow,
            Self::Partition { .. } => FaultKind::Partition,
            Self::Clog { .. } => FaultKind::Clog,
            Self::Loss { .. } => FaultKind::Loss,
            Self::Delay { .. } => FaultKind::Delay,
            Self::Duplicate { .. } => FaultKind::Duplicate,
            Self::SyncFail {} => FaultKind::SyncFail,
            Self::DiskFull { .. } => FaultKind::DiskFull,
            Self::Drift { .. } => FaultKind::Drift,
            Self::Jump { .. } => FaultKind::Jump,
            Self::Start {} => FaultKind::Start,
            Self::Retire {} => FaultKind::Retire,
            Self::Upgrade { .. } | Self::GracefulUpgrade { .. } => FaultKind::Upgrade,
            Self::DiskStall {} => FaultKind::DiskStall,
            Self::ReadError {} => FaultKind::ReadError,
            Self::ReadOnly {} => FaultKind::ReadOnly,
            Self::TooManyFiles {} => FaultKind::TooManyFiles,
            Self::Dns { .. } => FaultKind::Dns,
            Self::Reset { .. } => FaultKind::Reset,
            Self::Terminate { .. } => FaultKind::Terminate,
            Self::KillChild {} => FaultKind::KillChild,
            Self::ShortWrite {} => FaultKind::ShortWrite,
            Self::Interrupt {} => FaultKind::Interrupt,
            Self::Preempt { .. } => FaultKind::Preempt,
            Self::Jitter(_) => FaultKind::Jitter,
            Self::Request(_) => FaultKind::Request,
            Self::Membership {} => FaultKind::Membership,
            Self::Operator { .. } => FaultKind::Operator,
            Self::PauseHolder {} => FaultKind::PauseHolder,
            Self::NewAddress {} => FaultKind::NewAddress,
        }
    }

    /// Whether it does not take effect at once, but waits for a turn to interrupt, a sync to fail or a grant.
    #[must_use]
    pub fn is_deferred(&self) -> bool {
        match self {
            Self::SyncFail {} | Self::PauseHolder {} => true,
            Self::Crash { strike, .. } | Self::Kill { strike } | Self::Pause { strike } => {
                *strike != StrikePoint::Between
            }
            _ => false,
        }
    }

    /// Whether it affects the connections within the machines of its target, instead of links between machines.
    #[must_use]
    pub fn is_on_loopback(&self) -> bool {
        self.links().is_some_and(|links| links.shape == Shape::Loopback)
    }

    /// Its settings, if it is a fault at a request.
    #[must_use]
    pub const fn request(&self) -> Option<&RequestFault> {
        if let Self::Request(fault) = self { Some(fault) } else { None }
    }

    /// The affected links, if it is a link fault.
    #[must_use]
    pub const fn links(&self) -> Option<&Links> {
        match self {
            Self::Partition { links }
            | Self::Clog { links }
            | Self::Loss { links, .. }
            | Self::Delay { links, .. }
            | Self::Duplicate { links, .. }
            | Self::Reset { links, .. } => Some(links),
            _ => None,
        }
    }

    /// The same, mutable.
    pub const fn links_mut(&mut self) -> Option<&mut Links> {
        match self {
            Self::Partition { links }
            | Self::Clog { links }
            | Self::Loss { links, .. }
            | Self::Delay { links, .. }
            | Self::Duplicate { links, .. }
            | Self::Reset { links, .. } => Some(links),
            _ => None,
        }
    }
}

/// Which unsynced writes survive a machine crash.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Unsynced {
    /// All unsynced writes are lost.
    None,
    /// A random prefix of the unsynced writes survives. For unmodified binaries and tokio services, `disk.model`
    /// determines what can survive.
    #[default]
    Prefix,
    /// All unsynced writes survive.
    All,
    /// In each file, a separate random prefix of the unsynced writes survives. For unmodified binaries and tokio
    /// services, this is the same as `prefix`.
    Independent,
    /// A bit mask of the unsynced writes that survive. The lowest bit stands for the oldest write.
    Only(u64),
}

/// Whether a crash or a pause hits a node between two events or while the node handles an event.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum StrikePoint {
    /// The fault hits between two events.
    #[default]
    Between,
    /// The fault hits while the node handles its next event. A crash lets a random prefix of the event's effects (such
    /// as sends and writes) happen first, and a pause lets none happen. For unmodified binaries and tokio services, a
    /// crash waits for an event in which the node writes or sends.
    Inside,
    /// The fault hits while the node handles its next event, after this many effects (such as sends and writes). A
    /// write that the node waits for counts when it is issued, so it is still unsynced in a crash right after it.
    After(u32),
}
