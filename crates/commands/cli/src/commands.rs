//! One module for each command: it takes the arguments, and returns an exit code.

pub(crate) mod bugs;
pub(crate) mod completions;
pub mod digests;
pub(crate) mod explore;
pub(crate) mod gate;
pub(crate) mod guide;
pub(crate) mod history;
pub(crate) mod list;
pub mod merge;
pub(crate) mod new;
pub mod play;
pub(crate) mod replay;
pub(crate) mod run;
pub(crate) mod schema;
pub(crate) mod shrink;
pub(crate) mod skill;
pub mod sweep;
