//! Runs Linux programs as they are installed, in virtual time.
//!
//! The supervisor traces the processes of a machine. Each system call stops the thread that makes it, and is answered
//! here: by a [`World`], which gives chance, network and disk, or by the real kernel if that answers the same way every
//! time. Only one thread runs at a time, so the same world gives the same run, call for call.
//!
//! | what | module |
//! |---|---|
//! | processes, threads, and who runs next | `machine` |
//! | system calls | `calls`, one module for each kind |
//! | what a descriptor stands for | `object` |
//! | clocks that programs read without a system call | `clock` |
//! | answers that programs take without a stop, and the ways there | `board`, `sites` |
//! | the memory in which both are | `pages` |
//! | copies of processes, for snapshots | `copy` |
//! | all that is asked of the real kernel | `guest` |
//! | which real files programs see | `installed` |
//! | on which processor a run stays | `seat` |

#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

mod board;
mod bytes;
mod calls;
mod clock;
mod command;
mod copy;
mod exit;
mod guest;
mod installed;
mod machine;
mod object;
mod pages;
mod seat;
mod sites;
mod world;

pub use command::{Command, StartError};
pub use exit::Exit;
pub use machine::{Clocks, Errand, Machine, Snapshot, Talk};
pub use world::{COMPUTE_LIMIT, World};
