//! The kinds of faults.

use std::fmt;

use serde::{Deserialize, Serialize};

macro_rules! fault_kinds {
    ($($(#[doc = $doc:literal])+ $kind:ident = $name:literal),+ $(,)?) => {
        /// A kind of fault. Plans and reports count faults by kind.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        #[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
        #[serde(rename_all = "snake_case")]
        pub enum FaultKind { $($(#[doc = $doc])+ $kind),+ }

        impl FaultKind {
            /// Every kind, in the order in which they are listed and counted.
            pub const ALL: &'static [Self] = &[$(Self::$kind),+];

            /// The kind's name in scenario files and reports.
            #[must_use]
            pub const fn name(self) -> &'static str {
                match self { $(Self::$kind => $name),+ }
            }

            /// One sentence on what it does.
            #[must_use]
            pub const fn about(self) -> &'static str {
                match self { $(Self::$kind => concat!($($doc),+)),+ }
            }
        }
    };
}

fault_kinds! {
    /// A machine crashes, and restarts after `down`. It loses its memory, its timers and a random part of its unsynced
    /// writes.
    Crash = "crash",
    /// A process crashes and restarts. It loses its memory and timers, but all issued writes survive in the page cache.
    Kill = "kill",
    /// Several machines crash at the same time, as in a power failure.
    Power = "power",
    /// A machine crashes and restarts with an empty disk.
    Wipe = "wipe",
    /// A machine crashes and restarts with corrupted data on its disk.
    Damage = "damage",
    /// A process is paused, as by SIGSTOP. Its clock and its disk keep running, and its input queues up.
    Pause = "pause",
    /// A node takes longer to handle each event.
    Slow = "slow",
    /// Network links are cut, in one or both directions.
    Partition = "partition",
    /// Network links hold back all messages, and deliver them in order when the fault ends.
    Clog = "clog",
    /// Network links lose messages with an additional probability.
    Loss = "loss",
    /// Network links deliver messages with an additional delay.
    Delay = "delay",
    /// Network links duplicate messages with an additional probability.
    Duplicate = "duplicate",
    /// The next sync of a disk fails, which crashes the node. Unmodified binaries and tokio services get an error
    /// instead.
    SyncFail = "sync_fail",
    /// A disk is full, so every sync fails and crashes the node. Unmodified binaries and tokio services instead get
    /// ENOSPC when they write new blocks.
    DiskFull = "disk_full",
    /// A node's monotonic clock and wall clock run too fast or too slow.
    Drift = "drift",
    /// A node's wall clock jumps forward or backward.
    Jump = "jump",
    /// A spare node boots for the first time.
    Start = "start",
    /// A node stops permanently.
    Retire = "retire",
    /// A node restarts with different settings, such as another version.
    Upgrade = "upgrade",
    /// A disk stalls: no sync completes until the fault ends.
    DiskStall = "disk_stall",
    /// Reads of data that is not in the page cache fail with EIO. Only for unmodified binaries and tokio services.
    ReadError = "read_error",
    /// The file system rejects all changes with EROFS. Only for unmodified binaries and tokio services.
    ReadOnly = "read_only",
    /// System calls that create a file descriptor fail with EMFILE. Only for unmodified binaries and tokio services.
    TooManyFiles = "too_many_files",
    /// DNS lookups fail, are slow, or return stale addresses. Only for unmodified binaries and tokio services.
    Dns = "dns",
    /// TCP connections are reset or silently dropped, while both ends keep running. Only for unmodified binaries and
    /// tokio services.
    Reset = "reset",
    /// A program gets SIGTERM, then SIGKILL after a grace period, and restarts after `down`. Only for unmodified
    /// binaries and tokio services.
    Terminate = "terminate",
    /// One child process of a program gets SIGKILL, as from the OOM killer. Only for unmodified binaries and for tokio
    /// services with their own processes.
    KillChild = "kill_child",
    /// A machine restarts with a new IP address and keeps all of its data. Only for unmodified binaries and tokio
    /// services.
    NewAddress = "new_address",
    /// Writes to files and to non-blocking sockets accept only some of their bytes. Only for unmodified binaries and
    /// for tokio services with their own processes.
    ShortWrite = "short_write",
    /// System calls fail with EINTR instead of blocking, as after SIGSTOP and SIGCONT. Only for unmodified binaries and
    /// for tokio services with their own processes.
    Interrupt = "interrupt",
    /// One thread is suspended between two instructions, while the others keep running. Only for unmodified binaries
    /// and for tokio services with their own processes.
    Preempt = "preempt",
    /// Threads wake up late, start late and are preempted, as on a busy machine. Only for unmodified binaries and for
    /// tokio services with their own processes.
    Jitter = "jitter",
    /// One HTTP request, SQL statement or Redis command meets an outage, a lost reply, a duplicate, silence or a kill.
    /// Only in a `timeline`, and only for unmodified binaries.
    Request = "request",
    /// Nodes of a replicated store are removed from it, lose their disks, and are added again. Only in a `timeline`,
    /// and only with the setting `membership`.
    Membership = "membership",
    /// A command of an operator runs for a node of a replicated store. Only in a `timeline`, and only with the setting
    /// `operator`.
    Operator = "operator",
    /// The process of a client is paused while it holds a lock. Only in a `timeline`, and only with the workload
    /// `lock`.
    PauseHolder = "pause_holder",
}

impl FaultKind {
    /// Whether it only applies to nodes whose disk has a page cache.
    #[must_use]
    pub const fn needs_page_cache(self) -> bool {
        matches!(self, Self::ReadError | Self::ReadOnly | Self::TooManyFiles)
    }

    /// Whether it only applies to nodes whose system calls are supervised.
    #[must_use]
    pub const fn needs_supervisor(self) -> bool {
        matches!(self, Self::ShortWrite | Self::Interrupt | Self::Preempt | Self::Jitter)
    }

    /// Whether it only applies to nodes that have sockets.
    #[must_use]
    pub const fn needs_sockets(self) -> bool {
        matches!(self, Self::Dns | Self::Reset | Self::Terminate | Self::KillChild | Self::NewAddress)
    }

    /// Whether only a timeline can have it, and the orchestrator of unmodified binaries applies it.
    #[must_use]
    pub const fn is_orchestrated(self) -> bool {
        matches!(self, Self::Request | Self::Membership | Self::Operator | Self::PauseHolder)
    }

    /// Whether it affects links instead of nodes.
    #[must_use]
    pub const fn affects_links(self) -> bool {
        matches!(self, Self::Partition | Self::Clog | Self::Loss | Self::Delay | Self::Duplicate | Self::Reset)
    }
}

impl fmt::Display for FaultKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fault_kind_has_one_name() {
        for &kind in FaultKind::ALL {
            assert_eq!(serde_json::to_string(&kind).unwrap(), format!("{:?}", kind.name()));
        }
    }
}
