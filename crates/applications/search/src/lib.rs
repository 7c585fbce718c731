//! Decides where the faults of programs and services begin.
//!
//! | what | modules |
//! |---|---|
//! | the system calls and log lines that a machine reaches | `route`, `anchors` |
//! | seeds whose faults begin at those | `profile`, `aim`, `seeds` |
//! | the guided search, which branches from new moments of earlier runs |  `branch`, `moments`, `frontier` |

mod aim;
pub mod anchors;
pub mod branch;
pub mod frontier;
mod moments;
mod profile;
pub mod route;
pub mod seeds;
#[cfg(test)]
mod tests;

pub use profile::is_for_profile;
