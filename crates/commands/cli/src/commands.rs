//! One module for each command: it takes the arguments, and returns an exit code.

pub(crate) mod bugs;
pub(crate) mod cluster;
pub(crate) mod completions;
pub(crate) mod crashes;
pub(crate) mod digests;
pub(crate) mod explore;
pub(crate) mod gate;
pub(crate) mod guide;
pub(crate) mod history;
#[cfg(all(feature = "images", target_os = "linux", target_arch = "x86_64"))]
pub(crate) mod images;
pub(crate) mod init;
pub(crate) mod list;
pub(crate) mod maelstrom;
pub(crate) mod merge;
pub(crate) mod new;
#[cfg(all(feature = "images", target_os = "linux", target_arch = "x86_64"))]
pub(crate) mod pack;
pub(crate) mod replay;
pub(crate) mod run;
pub(crate) mod schema;
pub(crate) mod shrink;
pub(crate) mod skill;
pub(crate) mod sweep;
pub(crate) mod test;
