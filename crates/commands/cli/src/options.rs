//! The options that several commands share, with the code that carries them out.

pub(crate) mod accept_args;
pub(crate) mod bug_hunts;
pub(crate) mod captures;
pub(crate) mod checker;
pub(crate) mod ci_output;
pub(crate) mod corpus;
pub(crate) mod failure_args;
pub(crate) mod fault_level;
pub(crate) mod gate_options;
pub(crate) mod model_run;
pub(crate) mod nearby;
pub(crate) mod only;
pub(crate) mod reproducer_args;
pub(crate) mod reproducer_input;
pub(crate) mod run_output;
pub(crate) mod scenario_args;
pub(crate) mod scenario_files;
pub(crate) mod set_args;
pub(crate) mod shard;
pub(crate) mod single_run;
pub(crate) mod state_args;
pub(crate) mod stored_call;
pub(crate) mod suite_args;
pub(crate) mod sweep_files;
pub(crate) mod visit;
mod watched_run;
