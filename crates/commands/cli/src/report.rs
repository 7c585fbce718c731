//! Reports for people and for programs: plain data in, text and files out.
//!
//! This module neither prints nor depends on the command line. The caller's [`TextFormat`] says how wide text is, and
//! whether it is coloured.

pub mod assertions;
pub mod campaign;
pub mod chart;
pub mod files;
pub mod history;
pub mod html;
mod ledger;
pub mod listing;
pub mod perfetto;
mod phrases;
pub(crate) mod question_list;
pub mod restarts;
pub mod run;
pub(crate) mod scenario_list;
pub mod shiviz;
pub mod sweep;
pub mod terminal;
mod unchecked;

pub use terminal::TextFormat;
