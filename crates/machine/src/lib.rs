//! What an operating system gives to programs, in a simulated cluster: sockets and files.

pub mod alarm;
pub mod attempts;
pub mod faults;
pub mod files;
pub mod hosts;
pub mod image;
pub mod net;
pub mod syncs;
