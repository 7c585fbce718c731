//! Nodes that speak the protocol of [Maelstrom](https://github.com/jepsen-io/maelstrom): programs that read messages as
//! lines of JSON from standard input, and write them to standard output.
//!
//! | what | module |
//! |---|---|
//! | lines, and what can be wrong with them | `message` |
//! | what a scenario says | `settings` |
//! | requests of clients, and their replies | `rpc` |
//! | which requests clients make | `workload` |
//! | `lin-kv`, `seq-kv`, `lww-kv` and `lin-tso` | `service` |
//! | a machine with the user's program | `host` |
//! | a node: such a machine, or the services | `node` |
//! | verdicts and figures | `check` |
//! | all of it as a protocol of seedstorm | `protocol` |

#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

// The derive macros name it so.
extern crate seedstorm_model as seedstorm;

mod check;
mod host;
mod message;
mod node;
mod protocol;
mod rpc;
mod service;
mod settings;
mod topology;
mod workload;

pub use protocol::RUNNER;
