//! Runs clusters and applications of unmodified Linux binaries. Each node is a simulated machine.
//!
//! | what | module |
//! |---|---|
//! | the engine as a protocol of seedstorm | `protocol`, `runner` |
//! | the options of one run, and what it collects | `context`, `run` |
//! | what is filled into a scenario before its runs | `completion`, `pins`, `healthchecks`, `templates`, `start_date` |
//! | how settings become commands | `programs`, `placeholders`, `container`, `kernel_settings`, `missing` |
//! | the names and the images of all machines | `cluster` |
//! | the connection to the lifecycle of an application | `orchestrator`, `commands`, `reports` |
//! | a node, which is a server or runs clients | `node` |
//! | a machine with its program | `server`, `world` |
//! | the store of snapshots, and its users | `snapshots`, `boot_cache`, `loading`, `warm_start` |
//! | the installed files and the unsupported features that a run uses | `environment`, `unsupported` |
//! | the built-in clients, and clients that are programs | `client`, `talker`, `client_programs` |
//! | the files of a program that is not installed | `local` |
//! | facts, and invariants on them | `fact`, `declared_facts`, `log`, `status`, `check`, `served` |
//! | the report of a program that has exited or crashed | `exit`, `crashes` |
//! | a checker in a simulated machine | `confined` |

#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

mod boot_cache;
mod boot_events;
mod causality;
mod check;
mod client;
mod client_programs;
mod cluster;
mod commands;
mod completion;
mod confined;
mod container;
mod context;
mod crashes;
mod declared_facts;
mod delays;
mod divergence;
mod draws;
mod environment;
mod exit;
mod fact;
mod full_disks;
mod healthchecks;
mod image;
mod image_volumes;
mod kernel_settings;
mod live;
mod loading;
mod local;
mod log;
mod loopback;
mod loops;
mod missing;
mod mounts;
mod node;
mod obstacles;
mod orchestrator;
mod pins;
mod placeholders;
mod program;
mod programs;
mod protocol;
mod recorded_writes;
mod records;
mod reports;
mod restarts;
mod run;
mod runner;
mod served;
mod server;
mod slowdowns;
mod snapshots;
mod start;
mod start_date;
mod status;
mod talker;
mod templates;
mod trial_cache;
mod unsupported;
mod version;
mod volumes;
mod warm_start;
mod world;

pub use client_programs::ClientPrograms;
pub use confined::{can_simulate, run_confined};
pub use fact::Fact;
pub use node::Node;
pub use program::Program;
pub use protocol::RUNNER;
pub use runner::{ProgramRunner, all_settings};
pub use seedstorm_application::settings::*;
pub use seedstorm_supervisor::Exit;
pub use server::Server;
pub use talker::Talker;
pub use world::{POINT_PREFIX, REPORT_PREFIX};
