//! How much memory there is, and how much this process uses. Only Linux tells without a system call.

use std::fs;

/// What is assumed of a machine that does not tell.
const USUAL: u64 = 8 << 30;

fn kibibytes(file: &str, field: &str) -> Option<u64> {
    let text = fs::read_to_string(file).ok()?;
    let number: u64 =
        text.lines().find_map(|line| line.strip_prefix(field))?.split_whitespace().next()?.parse().ok()?;
    Some(number << 10)
}

/// A fifth of the memory of this machine, or of this container, in bytes.
#[must_use]
pub fn default_memory() -> u64 {
    let container = ["/sys/fs/cgroup/memory.max", "/sys/fs/cgroup/memory/memory.limit_in_bytes"]
        .into_iter()
        .filter_map(|file| fs::read_to_string(file).ok()?.trim().parse().ok());
    container.chain([kibibytes("/proc/meminfo", "MemTotal:").unwrap_or(USUAL)]).min().unwrap_or(USUAL) / 5
}

/// The bytes that this process uses.
pub(crate) fn used() -> Option<u64> {
    kibibytes("/proc/self/status", "VmRSS:")
}
