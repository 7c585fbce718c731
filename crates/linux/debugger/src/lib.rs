//! Debugs the processes of a simulated machine without changing the run: a remote stub for gdb, backtraces, and core
//! files.

#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

mod backtrace;
mod core_file;
mod session;
mod symbols;
mod target;

pub use backtrace::backtrace;
pub use core_file::write_core;
pub use session::Session;
