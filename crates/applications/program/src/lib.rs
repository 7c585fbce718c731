//! Runs clusters and applications of unmodified Linux binaries. Each node is a simulated machine.
//!
//! | module, lowest first | contents |
//! |---|---|
//! | `context` | the options of one run, and what it collects besides its outcome |
//! | `facts` | logs, assertions, facts, exits and crashes of programs |
//! | `http` | writes HTTP requests and parses responses |
//! | `world` | a machine as its programs see it: volumes, health checks, tests and status probes |
//! | `launch` | how settings become commands, images and mounts |
//! | `snapshots` | the store of snapshots, and the starts that use it |
//! | `server` | a machine with its program |
//! | `clients` | the clients, which send the operations of a workload to the servers |
//! | `node` | a node, which is a server or runs clients |
//! | `prepare` | what is checked and filled into a scenario before its runs |
//! | `engine` | programs as a protocol of seedstorm, with its runner and its invariants |

#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

mod clients;
mod context;
mod engine;
mod facts;
mod http;
mod launch;
mod node;
mod prepare;
mod server;
mod snapshots;
mod world;

pub use clients::programs::ClientPrograms;
pub use engine::protocol::RUNNER;
pub use engine::runner::{ProgramRunner, all_settings};
pub use facts::fact::Fact;
pub use launch::program::Program;
pub use node::Node;
pub use seedstorm_application::settings::*;
pub use seedstorm_supervisor::Exit;
pub use server::Server;
pub use server::talker::Talker;
pub use world::confined::{can_simulate, run_confined};
pub use world::{POINT_PREFIX, REPORT_PREFIX};
