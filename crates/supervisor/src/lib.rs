//! Runs unmodified Linux programs deterministically, in virtual time.
//!
//! The supervisor traces each guest thread with **ptrace**. A **seccomp** filter stops the thread at every system call,
//! except for a few that the real kernel answers the same way every time. The supervisor emulates the call, and takes
//! random numbers, the network and the disk from a [`World`]. Only one thread runs at a time, and the world's random
//! numbers choose it. So the same world gives the same run, call for call. Real time can end a run with an error, and
//! has no other influence.
//!
//! A ptrace stop costs several microseconds, so two things avoid it. Guests read clocks from a shared page, through a
//! patched vDSO. And frequent calls are answered from a **syscall buffer** that the supervisor fills in advance, as rr
//! does for recording.
//!
//! A **snapshot** forks each guest process, and clones the supervisor's state. Any number of machines can continue from
//! it, so a server boots once for many seeds.
//!
//! | what | module |
//! |---|---|
//! | the table of system calls, and their handlers | `table`, `calls` |
//! | processes, threads, the scheduler and snapshots | `machine` |
//! | open file descriptions | `object` |
//! | users, groups and capabilities | `credentials` |
//! | the host's files, as guests see them | `root` |
//! | the vDSO clocks | `clock` |
//! | the syscall buffer, and the patches that lead to it | `syscall_buffer`, `syscall_patch` |
//! | the shared memory that holds both | `pages` |
//! | ptrace and seccomp | `guest` |
//! | forking a stopped process with its threads | `fork` |
//! | pinning a run to one processor | `affinity` |

#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

mod abi;
mod affinity;
mod calls;
mod clock;
mod command;
mod credentials;
mod exit;
mod fork;
mod guest;
mod machine;
mod object;
mod pages;
mod root;
mod syscall_buffer;
mod syscall_patch;
mod table;
mod world;

pub use command::{Command, StartError};
pub use exit::Exit;
pub use machine::{Clocks, Helper, Machine, Session, Snapshot};
pub use table::{errno_number, reference_page, system_call_number};
pub use world::{COMPUTE_LIMIT, World};
