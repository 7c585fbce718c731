//! Tests of the command line. They run the real program in a temporary directory.

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod advice;
mod anchors;
mod browser;
mod bugs;
mod call_faults;
mod clients;
mod cluster;
mod compose;
mod crash_places;
#[path = "../examples/mod.rs"]
mod examples;
mod explanations;
mod exported;
mod figures;
mod first_steps;
mod fuzz;
mod gate;
mod guesses;
mod guided;
mod history;
mod incidents;
mod input;
mod inside;
mod installed;
mod kernel;
mod known;
mod lab;
mod list;
mod losses;
mod maelstrom;
mod named_faults;
mod own_protocol;
mod panic;
mod play;
mod portable;
mod programs;
mod questions;
mod ready;
mod recorded;
mod replay;
mod report;
#[path = "../require/mod.rs"]
mod require;
mod restarts;
mod run;
#[path = "../scale/mod.rs"]
mod scale;
#[path = "../schema/mod.rs"]
mod schema;
mod search;
mod servers;
mod shrink;
mod snapshots;
mod stored_runs;
mod sweep;
mod truthful;
mod verdicts;
mod violation;
