//! Debugs the processes of a simulated machine without changing the run: a remote stub for gdb, backtraces, the
//! places of crashes, and core files.

#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

mod backtrace;
mod core_file;
mod crash;
mod libraries;
mod session;
mod stack;
mod symbols;
mod target;

pub use backtrace::backtrace;
pub use core_file::write_core;
pub use crash::locate_crash;
pub use session::Session;
