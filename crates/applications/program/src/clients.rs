//! The built-in clients, which speak the protocols of servers, and the counts of their requests.

pub(crate) mod client;
pub(crate) mod programs;
pub(crate) mod records;
pub(crate) mod script;
