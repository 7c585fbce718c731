//! Puts an existing service on [tokio](https://tokio.rs) under seedstorm: several nodes of it and its clients run in
//! one thread and in virtual time, while a seed decides every partition, delay, crash, lost write and clock fault.
//!
//! The service runs on real tokio runtimes, one for each node. The simulation answers what they ask of the operating
//! system: the time, random numbers, sockets, and how long to sleep. So hyper, axum, tonic and most other crates work
//! as they are. `tokio::fs` needs threads, which no seed decides. This crate has another one, and passes on the rest of
//! tokio. One line at the root of the service makes it use both:
//!
//! ```ignore
//! extern crate seedstorm_tokio as tokio;
//! ```
//!
//! Without the feature `sim`, this crate is tokio itself, and [`fact`], [`show`], [`bug`] and [`maybe`] do nothing.
#![cfg_attr(feature = "sim", doc = include_str!("guide.md"))]

#[cfg(all(feature = "sim", not(all(target_os = "linux", target_env = "gnu", target_pointer_width = "64"))))]
compile_error!(
    "seedstorm-tokio simulates services on 64-bit Linux with glibc only; build without its feature \"sim\" elsewhere"
);

#[cfg(all(feature = "sim", any(target_feature = "crt-static", target_arch = "powerpc64")))]
compile_error!(
    "seedstorm-tokio replaces functions of glibc, which it can't do with \"crt-static\" or on PowerPC; link \
     dynamically, or build without its feature \"sim\""
);

pub use ::tokio::*;

mod report;
pub use report::{RaftEvent, View, bug, fact, maybe, show};

#[cfg(feature = "sim")]
mod sim;
#[cfg(feature = "sim")]
pub use seedstorm::operations::{Call, Completion};
#[cfg(feature = "sim")]
pub use sim::fs;
#[cfg(feature = "sim")]
pub use sim::node::{Config, Fact, Node};
#[cfg(feature = "sim")]
pub use sim::service::{Cluster, Exit, Service, check, cli, runner};

/// As [`tokio::task`]. In a simulation, the seed decides which of the tasks that are ready runs next.
#[cfg(feature = "sim")]
pub mod task {
    pub use ::tokio::task::*;

    pub use crate::sim::blocking::block_in_place;
    pub use crate::sim::order::spawn_local;
}

#[cfg(feature = "programs")]
pub use seedstorm_program::Program;

#[cfg(feature = "sim")]
pub use seedstorm;
