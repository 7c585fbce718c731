//! Clusters of Linux programs as they are installed: each server is a machine of its own, and clients speak the
//! protocol of the program.
//!
//! | what | module |
//! |---|---|
//! | what a scenario says about the programs | `settings` |
//! | a machine with its program | `server` |
//! | turns that an earlier run has had, and snapshots | `remembered` |
//! | a node: a server, or clients | `node` |
//! | how clients ask | `client` |
//! | facts, from a log and from answers to questions | `fact`, `log`, `status` |
//! | invariants on them | `check` |
//! | the engine as a protocol of seedstorm | `protocol` |

#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

mod check;
mod client;
mod fact;
mod log;
mod node;
mod program;
mod protocol;
mod remembered;
mod server;
mod settings;
mod start;
mod status;
mod version;
mod world;

pub use client::{ClientKind, HttpRequests, Sql};
pub use fact::Fact;
pub use node::Node;
pub use program::Program;
pub use protocol::RUNNER;
pub use server::Server;
pub use settings::{Injected, Settings};
pub use status::Status;
pub use world::{POINT_PREFIX, REPORT_PREFIX};
