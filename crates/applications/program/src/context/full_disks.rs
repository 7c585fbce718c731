//! Tells the user which setting to raise if programs have run out of space.

use std::collections::BTreeSet;
use std::fmt;

use seedstorm_kernel::runner::RunResult;
use seedstorm_kernel::scenario::ScenarioError;
use seedstorm_supervisor::Limits;

/// A file system that was too small for a program.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct FullDisk {
    machine: String,
    is_in_memory: bool,
    mib: u64,
}

impl FullDisk {
    pub(crate) fn new(machine: &str, is_in_memory: bool, limits: Limits) -> Self {
        let mib = if is_in_memory { limits.memory_mib } else { limits.disk_mib };
        Self { machine: machine.to_owned(), is_in_memory, mib }
    }
}

impl fmt::Display for FullDisk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { machine, is_in_memory, mib } = self;
        let (place, setting) = if *is_in_memory { ("in /dev/shm", "memory_mib") } else { ("on its disk", "disk_mib") };
        write!(f, "{machine} ran out of space {place} (ENOSPC); to give it more than {mib} MiB, raise limits.{setting}")
    }
}

/// Adds the full disks to the result of a run: as notes, or at the start of an error.
pub(crate) fn report(disks: &BTreeSet<FullDisk>, result: &mut Result<RunResult, ScenarioError>) {
    let Some(first) = disks.first() else { return };
    match result {
        Ok(RunResult { outcome, .. }) => outcome.report.notes.extend(disks.iter().map(FullDisk::to_string)),
        Err(error) => error.message = format!("{first}; {}", error.message),
    }
}
