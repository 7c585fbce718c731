//! The options that several commands share, with the code that carries them out.

pub mod added;
pub mod bug_hunts;
pub(crate) mod checker;
pub mod ci_output;
pub mod client;
pub mod corpus;
pub mod failure_args;
pub mod fault_level;
pub mod gate_options;
pub(crate) mod model_run;
pub(crate) mod nearby;
pub mod only;
pub(crate) mod reproducer_args;
pub mod reproducer_input;
pub mod run_output;
pub(crate) mod scenario_args;
pub mod scenario_files;
pub(crate) mod set_args;
pub mod shard;
pub mod single_run;
pub mod state_args;
pub(crate) mod stored_call;
pub(crate) mod sweep_files;
mod watched_run;
