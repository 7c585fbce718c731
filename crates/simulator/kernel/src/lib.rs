//! The scheduler: it runs the nodes of a protocol in virtual time, under the faults of a plan.

#[doc(hidden)]
pub mod activity;
#[doc(hidden)]
pub mod capture;
#[doc(hidden)]
pub mod logs;
pub mod panics;
pub mod runner;
pub mod scenario;
pub mod sim;
