//! The settings that decide how the kernel of a machine answers: the user, and the results of system calls.

use std::collections::BTreeMap;

use seedstorm_model::protocol::ParamError;
use seedstorm_supervisor::{errno_number, system_call_number};
use serde::{Deserialize, Serialize};

/// The users in `/etc/passwd`. Each has a group with the same number.
const USERS: [(&str, u32); 4] = [("root", 0), ("user", 1000), ("nobody", 65_534), ("nogroup", 65_534)];

/// What a system call returns, whatever its arguments.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(untagged)]
pub enum FixedResult {
    /// It succeeds with this value.
    Value(u32),
    /// It fails with this error, such as `EPERM`.
    Error(String),
}

/// Reads a user as Compose files name one: `USER` or `USER:GROUP`.
pub(crate) fn user(text: &str) -> Result<[u32; 2], ParamError> {
    let id = |name: &str| {
        let named = USERS.iter().find(|(known, _)| *known == name).map(|&(_, id)| id);
        named.or(name.parse().ok().filter(|&id| id != u32::MAX))
    };
    let (user, group) = text.split_once(':').unwrap_or((text, text));
    let why = || format!("{text:?} is no user; write \"root\", \"nobody\", or numbers such as \"999\" or \"999:100\"");
    id(user).zip(id(group)).map(<[u32; 2]>::from).ok_or_else(|| ParamError::new("user", why()))
}

/// The numbers of system calls, each with its result as the kernel returns it.
pub(crate) fn fixed_results(calls: &BTreeMap<String, FixedResult>) -> Result<Vec<(i64, i64)>, ParamError> {
    let fixed = |(name, result): (&String, &FixedResult)| {
        let result = match result {
            FixedResult::Value(value) => Ok(i64::from(*value)),
            FixedResult::Error(error) => errno_number(error).map(|errno| -i64::from(errno)).ok_or_else(|| {
                format!("{error:?} is no error of Linux; write one such as \"EPERM\", or a number such as 0")
            }),
        };
        let both = system_call_number(name).and_then(|number| Ok((number, result?)));
        both.map_err(|why| ParamError::new(&format!("system_calls.{name}"), why))
    };
    calls.iter().map(fixed).collect()
}
