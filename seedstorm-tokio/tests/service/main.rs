//! Small services under simulation.
#![cfg(feature = "sim")]

mod anchors;
mod answers;
mod clients;
mod clocks;
mod crashes;
mod disks;
mod files;
mod grpc;
mod identity;
#[cfg(feature = "programs")]
mod installed;
mod lab;
mod messages;
mod names;
mod operations;
mod order;
mod points;
mod refusals;
#[cfg(feature = "programs")]
#[path = "../require/mod.rs"]
mod require;
mod sockets;
