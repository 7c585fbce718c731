//! What the commands of seedstorm do for both programs and tokio services, whose runs have requests, logs and files.
//!
//! It explains a failure by comparing it with a passing run, ties faults to system calls and requests, searches from
//! branches of earlier runs, and has the command `crashes`.

mod anchoring;
mod captures;
mod crashes;
mod diagnosis;
mod early_end;
mod file_systems;
mod guided;
mod inspector;
mod page;
pub mod selection;
mod story;
mod ties;
mod visit;

use clap::{Args, FromArgMatches};
use seedstorm_cli::extension::Extension;
use seedstorm_cli::options::added::{AddedCommand, OptionSet};

use visit::VisitArgs;

pub use ties::Ties;

/// The command `crashes`.
pub const CRASHES: AddedCommand = AddedCommand::new::<crashes::Args>("crashes");

/// What this crate adds to the general commands.
pub const EXTENSION: Extension = Extension {
    guided_search: guided::BranchSearch::begin,
    inspector: &inspector::Accounts,
    passes: &Ties,
    commands: &[CRASHES],
    visit_options: Some(OptionSet {
        define: VisitArgs::augment_args,
        parse: |matches| Ok(Box::new(VisitArgs::from_arg_matches(matches)?)),
    }),
    ..Extension::NONE
};
