//! Turns the settings of a node into the command that it runs, with its image, its mounts and its place in the network.

pub(crate) mod cluster;
pub(crate) mod container;
pub(crate) mod image;
pub(crate) mod mounts;
pub(crate) mod placeholders;
pub(crate) mod program;
pub(crate) mod programs;
mod shell;
pub(crate) mod start_date;
