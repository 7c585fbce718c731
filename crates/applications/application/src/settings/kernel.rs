//! The settings of a machine's kernel: its processor, its resource limits, and the results of stubbed system calls.

use serde::{Deserialize, Serialize};

/// How many processors programs see by default. With only one, many runtimes would start a single thread.
pub const PROCESSORS: u32 = 2;

/// The result that a stubbed system call returns, whatever its arguments are.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(untagged)]
pub enum FixedResult {
    /// The system call succeeds and returns this value.
    Value(u32),
    /// The system call fails with this error, such as `EPERM`.
    Error(String),
}

/// The instruction set that programs see, whichever processor the host has.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub enum CpuLevel {
    /// The x86-64-v2 level, which includes SSE4.2. Use it on hosts without AVX2.
    #[serde(rename = "x86-64-v2")]
    V2,
    /// The x86-64-v3 level, which includes AVX2, plus AES.
    #[serde(rename = "x86-64-v3")]
    V3,
}

/// Where the threads of a machine are preempted at random.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Scheduling {
    /// At system calls, and between instructions, which finds races on shared memory.
    Instructions,
    /// Only at system calls.
    SystemCalls,
    /// At fewer system calls. Timeouts also expire on whole milliseconds, and repeated short sleeps take up to 10ms.
    Coarse,
}

/// Limits on the resources that all programs of one simulated machine use together.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct MachineLimits {
    /// The maximum number of open files, sockets and pipes, at least 16. Opening more fails with `ENFILE`.
    pub open_files: u32,
    /// The maximum number of processes and threads. Starting more counts as a leak.
    pub processes: u32,
    /// The maximum memory that programs may write to, in MiB and at least 16. Using more counts as a leak.
    /// Programs also see this value as the machine's total memory.
    pub memory_mib: u32,
    /// The size of the disk that `df` shows, in MiB and at least 1. Writing more fails with `ENOSPC`.
    pub disk_mib: u32,
}

impl Default for MachineLimits {
    fn default() -> Self {
        Self { open_files: 8_192, processes: 2_048, memory_mib: 4_096, disk_mib: 4_096 }
    }
}
