//! The addresses of a guest, which are the same whether or not the host randomizes them.
//!
//! Containers forbid turning randomization off. So after each `execve` the supervisor moves the program, its loader,
//! its heap and its stack to fixed addresses, and reserves the addresses above [`CEILING`]. The kernel searches for
//! free addresses downwards from a random start inside that reservation, and therefore always finds the same ones.
//!
//! Everything from [`PLACE`] to [`CEILING`] is in a range that the address sanitizer and the thread sanitizer leave
//! to the application.

use std::ops::Range;

/// Where the kernel puts mappings with `MAP_32BIT`.
pub(crate) const LOW: Range<u64> = 0x4000_0000..0x8000_0000;
/// Where large mappings go once [`LARGE`] has no room for one.
pub(crate) const OVERFLOW: Range<u64> = 0x2a00_0000_0000..0x5000_0000_0000;
/// The pages that a guest shares with the supervisor.
pub(crate) const PLACE: u64 = 0x5500_0000_0000;
/// The dynamic loader.
pub(crate) const LOADER: u64 = PLACE + (2 << 20);
/// A position-independent program. The heap follows it.
pub(crate) const PROGRAM: u64 = PLACE + (512 << 20);
/// Where the supervisor places large mappings.
pub(crate) const LARGE: Range<u64> = 0x5540_0000_0000..0x5640_0000_0000;
/// The kernel places small mappings downwards from here.
pub(crate) const CEILING: u64 = 0x567f_ffe0_0000;
/// The end of the main thread's stack, and of all addresses.
pub(crate) const TOP: u64 = 0x7fff_ffff_f000;
/// The largest size of that stack.
pub(crate) const STACK: u64 = 8 << 20;

/// All addresses that the kernel itself chooses during `execve` are in this range.
pub(crate) const RANDOMIZED: Range<u64> = 0x5555_0000_0000..TOP;

/// Under `ulimit -v`, only this many bytes above [`CEILING`] are reserved, because they count against the limit.
pub(crate) const SHORT_RESERVATION: u64 = 2 << 20;
/// Without randomization, this limit of the stack makes the kernel start its search inside the short reservation.
pub(crate) const LOWERING_STACK_LIMIT: u64 = TOP - CEILING - SHORT_RESERVATION;
