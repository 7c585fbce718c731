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
    /// A machine stops: memory, timers and a random part of the unsynced writes are lost; it restarts after `down`.
    Crash = "crash",
    /// A process crashes: memory and timers are lost, all issued writes survive in the page cache.
    Kill = "kill",
    /// Several machines crash at one instant.
    Power = "power",
    /// A machine crashes and restarts with an empty disk.
    Wipe = "wipe",
    /// A machine crashes and its disk has a latent error when it boots again.
    Damage = "damage",
    /// A process is paused, while its clock, its input and its disk continue.
    Pause = "pause",
    /// Every turn of a node takes longer.
    Slow = "slow",
    /// Links are cut, in any directions.
    Partition = "partition",
    /// Links hold all messages, and release them in order at the end.
    Clog = "clog",
    /// Links lose more messages.
    Loss = "loss",
    /// Links deliver messages later.
    Delay = "delay",
    /// Links duplicate more messages.
    Duplicate = "duplicate",
    /// The next sync of a disk fails, which crashes the node; programs and tokio services get an error instead.
    SyncFail = "sync_fail",
    /// A disk is full: until the entry ends, every sync fails; programs and tokio services get ENOSPC for new blocks
    /// instead.
    DiskFull = "disk_full",
    /// Both clocks of a node run faster or slower.
    Drift = "drift",
    /// The wall clock of a node jumps.
    Jump = "jump",
    /// A spare node boots for the first time.
    Start = "start",
    /// A node stops for good.
    Retire = "retire",
    /// A node restarts with other settings, such as another version.
    Upgrade = "upgrade",
    /// A disk finishes no sync until the entry ends.
    DiskStall = "disk_stall",
    /// Programs and services get EIO when they read what is not in the page cache.
    ReadError = "read_error",
    /// The file system of programs and services refuses all changes with EROFS.
    ReadOnly = "read_only",
    /// Programs and services get EMFILE instead of new descriptors.
    TooManyFiles = "too_many_files",
    /// Lookups of host names by programs and services fail, are slow, or return old addresses.
    Dns = "dns",
    /// TCP connections of programs and services are reset, or silently dropped, while both ends keep running.
    Reset = "reset",
    /// A program gets SIGTERM, and SIGKILL after a grace period; it restarts after `down`.
    Terminate = "terminate",
    /// One child process of a program gets SIGKILL, as from the OOM killer.
    KillChild = "kill_child",
    /// The machine of a program or service restarts at a new IP address, with all of its data.
    NewAddress = "new_address",
    /// Writes of programs to files and to non-blocking connections take only a part of their bytes.
    ShortWrite = "short_write",
    /// Calls of programs fail with EINTR instead of waiting, as after SIGSTOP and SIGCONT.
    Interrupt = "interrupt",
    /// One thread of a program loses its processor between two instructions, while the others go on.
    Preempt = "preempt",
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
        matches!(self, Self::ShortWrite | Self::Interrupt | Self::Preempt)
    }

    /// Whether it only applies to nodes that have sockets.
    #[must_use]
    pub const fn needs_sockets(self) -> bool {
        matches!(self, Self::Dns | Self::Reset | Self::Terminate | Self::KillChild | Self::NewAddress)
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
