//! The flags that Linux defines for each emulated call, and what it does about the other bits. Programs pass unknown
//! flags on purpose, to find out what the kernel supports.
//!
//! A call such as `open` has no rule, because both Linux and its handler ignore unknown flags.

use libc::{AT_EMPTY_PATH, AT_SYMLINK_NOFOLLOW, EINVAL, EOPNOTSUPP, O_CLOEXEC, O_NONBLOCK};
use syscalls::Sysno;

use super::NUMBERS;
use crate::abi::Errno;

/// A rule for one argument. Like Linux, it looks only at the lower 32 bits.
#[derive(Clone, Copy)]
struct Rule {
    /// The index of the argument.
    argument: usize,
    known: i32,
    /// The rule does not apply if one of these flags is set.
    unless: i32,
    /// The error for other bits, or `None` if they are ignored.
    errno: Option<Errno>,
}

const fn only(argument: usize, known: i32) -> Rule {
    Rule { argument, known, unless: 0, errno: Some(EINVAL) }
}

impl Rule {
    const fn or_fails(self, errno: Errno) -> Self {
        Self { errno: Some(errno), ..self }
    }

    const fn or_ignores(self) -> Self {
        Self { errno: None, ..self }
    }

    const fn unless(self, unless: i32) -> Self {
        Self { unless, ..self }
    }
}

/// The mask of a call whose flags are the lowest bits.
const fn lowest(bits: u32) -> i32 {
    (1 << bits) - 1
}

const DESCRIPTOR: i32 = O_CLOEXEC | O_NONBLOCK;
const LOOKUP: i32 = AT_SYMLINK_NOFOLLOW | AT_EMPTY_PATH;
/// The number is `AT_STATX_SYNC_TYPE`.
const STAT: i32 = LOOKUP | libc::AT_NO_AUTOMOUNT | 0x6000;
const RIGHTS: i32 = libc::R_OK | libc::W_OK | libc::X_OK;
const WAIT: i32 =
    libc::WNOHANG | libc::WUNTRACED | libc::WCONTINUED | libc::__WNOTHREAD | libc::__WCLONE | libc::__WALL;
/// The flags from `MSG_OOB` to `MSG_WAITFORONE`, and three later ones. The number is `MSG_ZEROCOPY`.
const MESSAGE: i32 = lowest(17) | 0x400_0000 | libc::MSG_FASTOPEN | libc::MSG_CMSG_CLOEXEC;
/// `ALL_INOTIFY_BITS`.
const INOTIFY: i32 = 0xf700_efff_u32.cast_signed();
/// The bits that select the size of huge pages.
const HUGE_SIZE: i32 = !lowest(26);

const RULES: &[(&[Sysno], &[Rule])] = &[
    // Reading and writing
    (&[Sysno::preadv2, Sysno::pwritev2], &[only(5, lowest(9)).or_fails(EOPNOTSUPP)]),
    (&[Sysno::splice], &[only(5, lowest(4))]),
    (&[Sysno::copy_file_range], &[only(5, 0)]),
    // Descriptors
    (&[Sysno::close_range], &[only(2, (libc::CLOSE_RANGE_UNSHARE | libc::CLOSE_RANGE_CLOEXEC).cast_signed())]),
    (&[Sysno::dup3], &[only(2, O_CLOEXEC)]),
    (&[Sysno::flock], &[only(1, lowest(8))]),
    (&[Sysno::pipe2], &[only(1, DESCRIPTOR | libc::O_DIRECT | libc::O_EXCL)]),
    (&[Sysno::eventfd2], &[only(1, DESCRIPTOR | libc::EFD_SEMAPHORE)]),
    (&[Sysno::epoll_create1], &[only(0, O_CLOEXEC)]),
    (&[Sysno::accept4, Sysno::signalfd4], &[only(3, DESCRIPTOR)]),
    // Files
    (&[Sysno::fallocate], &[only(1, lowest(8)).or_fails(EOPNOTSUPP)]),
    (&[Sysno::sync_file_range, Sysno::fadvise64], &[only(3, lowest(3))]),
    (&[Sysno::linkat], &[only(4, libc::AT_SYMLINK_FOLLOW | AT_EMPTY_PATH)]),
    (&[Sysno::unlinkat], &[only(2, libc::AT_REMOVEDIR)]),
    (&[Sysno::renameat2], &[only(4, lowest(3))]),
    (&[Sysno::newfstatat], &[only(3, STAT)]),
    (&[Sysno::statx], &[only(2, STAT), only(3, i32::MAX)]),
    (&[Sysno::access], &[only(1, RIGHTS)]),
    (&[Sysno::faccessat], &[only(2, RIGHTS)]),
    (&[Sysno::faccessat2], &[only(2, RIGHTS), only(3, LOOKUP | libc::AT_EACCESS)]),
    (&[Sysno::fchmodat2, Sysno::utimensat], &[only(3, LOOKUP)]),
    (&[Sysno::fchownat, Sysno::execveat], &[only(4, LOOKUP)]),
    (&[Sysno::setxattr, Sysno::lsetxattr, Sysno::fsetxattr], &[only(4, libc::XATTR_CREATE | libc::XATTR_REPLACE)]),
    (&[Sysno::inotify_init1], &[only(0, DESCRIPTOR)]),
    (&[Sysno::inotify_add_watch], &[only(2, INOTIFY)]),
    // Memory
    (&[Sysno::mremap], &[only(3, lowest(3))]),
    (&[Sysno::msync], &[only(2, lowest(3))]),
    (&[Sysno::mlock2], &[only(2, lowest(1))]),
    (&[Sysno::mlockall], &[only(0, lowest(3))]),
    (
        &[Sysno::memfd_create],
        &[only(1, lowest(5) | HUGE_SIZE), only(1, lowest(5)).unless(libc::MFD_HUGETLB.cast_signed())],
    ),
    (&[Sysno::membarrier], &[only(1, lowest(1))]),
    (
        &[Sysno::futex],
        &[only(1, lowest(4) | libc::FUTEX_PRIVATE_FLAG | libc::FUTEX_CLOCK_REALTIME).or_fails(libc::ENOSYS)],
    ),
    // Sockets
    (&[Sysno::socket, Sysno::socketpair], &[only(1, lowest(4) | DESCRIPTOR)]),
    (&[Sysno::recvfrom, Sysno::sendto, Sysno::recvmmsg, Sysno::sendmmsg], &[only(3, MESSAGE).or_ignores()]),
    (&[Sysno::recvmsg, Sysno::sendmsg], &[only(2, MESSAGE).or_ignores()]),
    // Time
    (&[Sysno::clock_nanosleep, Sysno::timer_settime], &[only(1, libc::TIMER_ABSTIME).or_ignores()]),
    (&[Sysno::timerfd_create], &[only(1, DESCRIPTOR)]),
    (&[Sysno::timerfd_settime], &[only(1, lowest(2))]),
    // Processes
    (&[Sysno::wait4], &[only(2, WAIT)]),
    (&[Sysno::waitid], &[only(3, WAIT | libc::WEXITED | libc::WNOWAIT)]),
    (&[Sysno::pidfd_open], &[only(1, O_NONBLOCK | libc::O_EXCL)]),
    (&[Sysno::pidfd_send_signal], &[only(3, lowest(3))]),
    (&[Sysno::seccomp], &[only(1, lowest(6))]),
    (&[Sysno::getrandom], &[only(2, lowest(3))]),
];

/// The rules by the number of their call. A call that is listed twice does not compile.
static BY_NUMBER: [&[Rule]; NUMBERS] = {
    let mut all: [&[Rule]; NUMBERS] = [&[]; NUMBERS];
    let mut at = 0;
    while at < RULES.len() {
        let (mut calls, rules) = RULES[at];
        while let [call, rest @ ..] = calls {
            assert!(all[*call as usize].is_empty());
            all[*call as usize] = rules;
            calls = rest;
        }
        at += 1;
    }
    all
};

/// Checks the flags of a call. Returns its arguments without the bits that Linux ignores.
pub(crate) fn check_flags(number: i64, mut arguments: [u64; 6]) -> Result<[u64; 6], Errno> {
    for rule in BY_NUMBER.get(number as usize).copied().unwrap_or_default() {
        let flags = arguments[rule.argument] as i32;
        if flags & !rule.known == 0 || flags & rule.unless != 0 {
            continue;
        }
        match rule.errno {
            Some(errno) => return Err(errno),
            None => arguments[rule.argument] &= u64::from(rule.known.cast_unsigned()),
        }
    }
    Ok(arguments)
}
