//! What an operating system gives to programs, in a simulated cluster: sockets, files and their images.
//!
//! Only [`dockerfile`] and [`segment`] are available on all platforms, because the other modules use the constants of
//! Linux.

#[cfg(target_os = "linux")]
pub mod alarm;
#[cfg(target_os = "linux")]
pub mod attempts;
pub mod dockerfile;
#[cfg(target_os = "linux")]
pub mod faults;
#[cfg(target_os = "linux")]
pub mod files;
#[cfg(target_os = "linux")]
pub mod hosts;
#[cfg(target_os = "linux")]
pub mod image;
#[cfg(target_os = "linux")]
pub mod net;
pub mod segment;
#[cfg(target_os = "linux")]
pub mod syncs;
