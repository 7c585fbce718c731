//! The limits of the real machine. Reaching one ends a run with an error that names it, and has no other effect.

use std::fs;
use std::sync::OnceLock;

use libc::{pid_t, rlimit};

use crate::abi::Errno;

/// How many descriptors the supervisor keeps free for reading files.
const SPARE_DESCRIPTORS: u64 = 64;

fn limit(resource: u32) -> rlimit {
    let mut limit = rlimit { rlim_cur: libc::RLIM_INFINITY, rlim_max: libc::RLIM_INFINITY };
    // SAFETY: the structure is valid.
    unsafe { libc::getrlimit(resource as _, &raw mut limit) };
    limit
}

/// Lets this process have as many open files as the host allows, and returns that number. Guests inherit it.
pub(crate) fn most_descriptors() -> u64 {
    static MOST: OnceLock<u64> = OnceLock::new();
    *MOST.get_or_init(|| {
        let most = limit(libc::RLIMIT_NOFILE as _).rlim_max.min(1 << 20);
        let raised = rlimit { rlim_cur: most, ..limit(libc::RLIMIT_NOFILE as _) };
        // SAFETY: the structure is valid.
        unsafe { libc::setrlimit(libc::RLIMIT_NOFILE, &raw const raised) };
        most
    })
}

/// Whether the supervisor may keep a descriptor with this number.
pub(crate) fn may_keep(fd: i32) -> bool {
    fd as u64 + SPARE_DESCRIPTORS < most_descriptors()
}

/// The host's limit on the address space of a process in bytes, if it has one.
pub(crate) fn most_address_space() -> Option<u64> {
    static MOST: OnceLock<u64> = OnceLock::new();
    Some(*MOST.get_or_init(|| limit(libc::RLIMIT_AS as _).rlim_cur)).filter(|&most| most != libc::RLIM_INFINITY)
}

/// Whether the real kernel gives this error because the host lacks something.
pub(crate) fn is_shortage(errno: Errno) -> bool {
    matches!(errno, libc::EMFILE | libc::ENFILE | libc::EAGAIN | libc::ENOMEM)
}

/// Says which limit has caused such an error, and how to raise it.
pub(crate) fn limit_reached(errno: Errno) -> String {
    let what = match (errno, most_address_space()) {
        (libc::EMFILE, _) => format!("allows only {} open files; raise `ulimit -n`", most_descriptors()),
        (libc::ENFILE, _) => "allows no more open files; raise fs.file-max".to_owned(),
        (libc::EAGAIN, _) => "allows no more processes; raise `ulimit -u` or the cgroup's pids.max".to_owned(),
        (_, Some(most)) => format!("allows a process only {} MiB of address space; raise `ulimit -v`", most >> 20),
        _ => "has no more memory; free some, raise vm.max_map_count".to_owned(),
    };
    format!("the real machine {what}, or use fewer --jobs")
}

/// The values in bytes of some lines in the status of a process, such as `RssAnon:`.
pub(crate) fn memory_use<const N: usize>(process: pid_t, names: [&str; N]) -> [u64; N] {
    let status = fs::read_to_string(format!("/proc/{process}/status")).unwrap_or_default();
    let kib = |name| status.lines().find_map(|line| line.strip_prefix(name)?.split_whitespace().next()?.parse().ok());
    names.map(|name| kib(name).unwrap_or(0_u64) << 10)
}

/// The release of the real kernel.
#[must_use]
pub fn host_kernel() -> String {
    fs::read_to_string("/proc/sys/kernel/osrelease").unwrap_or_default().trim().to_owned()
}
