//! Converts the settings of a machine's kernel for the supervisor: the user, the processor, the limits, and the results
//! of system calls.

use std::collections::BTreeMap;

use seedstorm_application::settings::{CpuLevel, FixedResult, MachineLimits, Scheduling};
use seedstorm_model::protocol::ParamError;
use seedstorm_supervisor::accounts::{Accounts, GROUPS, USERS};
use seedstorm_supervisor::{Cpu, Granularity, Limits, errno_number, system_call_number};

pub(crate) fn cpu(level: CpuLevel) -> Cpu {
    match level {
        CpuLevel::V2 => Cpu::V2,
        CpuLevel::V3 => Cpu::V3,
    }
}

pub(crate) fn granularity(scheduling: Scheduling) -> Granularity {
    match scheduling {
        Scheduling::Instructions => Granularity::Instructions,
        Scheduling::SystemCalls => Granularity::SystemCalls,
        Scheduling::Coarse => Granularity::Coarse,
    }
}

pub(crate) fn limits(limits: MachineLimits) -> Result<Limits, ParamError> {
    let checked = |name: &str, value: u32, least: u32| {
        let too_low = || ParamError::new(&format!("limits.{name}"), format!("it must be at least {least}"));
        (value >= least).then_some(u64::from(value)).ok_or_else(too_low)
    };
    Ok(Limits {
        open_files: checked("open_files", limits.open_files, 16)?,
        processes: checked("processes", limits.processes, 1)?,
        memory_mib: checked("memory_mib", limits.memory_mib, 16)?,
        disk_mib: checked("disk_mib", limits.disk_mib, 1)?,
    })
}

/// The id of a user or a group that is given by its name or its number. A user and a group may stand for each other.
fn id(name: &str, [first, second]: [&Accounts; 2]) -> Option<u32> {
    first.id(name).or(second.id(name)).or(name.parse().ok().filter(|&id| id != u32::MAX))
}

pub(crate) fn group(name: &str) -> Option<u32> {
    id(name, [&GROUPS, &USERS])
}

/// Reads a user as Compose files name one: `USER` or `USER:GROUP`.
pub(crate) fn user(text: &str) -> Result<[u32; 2], ParamError> {
    let (user, group) = match text.split_once(':') {
        Some((user, name)) => (user, group(name)),
        None => (text, USERS.group_of(text).or(group(text))),
    };
    let why =
        || format!("{text:?} is not a user; write \"root\", \"nobody\", or numbers such as \"999\" or \"999:100\"");
    id(user, [&USERS, &GROUPS]).zip(group).map(<[u32; 2]>::from).ok_or_else(|| ParamError::new("user", why()))
}

/// The numbers of system calls, each with its result as the kernel returns it.
pub(crate) fn fixed_results(calls: &BTreeMap<String, FixedResult>) -> Result<Vec<(i64, i64)>, ParamError> {
    let fixed = |(name, result): (&String, &FixedResult)| {
        let result = match result {
            FixedResult::Value(value) => Ok(i64::from(*value)),
            FixedResult::Error(error) => errno_number(error).map(|errno| -i64::from(errno)).ok_or_else(|| {
                format!("{error:?} is not a Linux error name; write one such as \"EPERM\", or a number such as 0")
            }),
        };
        let both = system_call_number(name).and_then(|number| Ok((number, result?)));
        both.map_err(|why| ParamError::new(&format!("system_calls.{name}"), why))
    };
    calls.iter().map(fixed).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_documented_limits_are_those_of_the_supervisor() {
        assert_eq!(limits(MachineLimits::default()).unwrap(), Limits::default());
    }
}
