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

/// The size of the first stack of a guest, which decides the addresses of its mappings.
pub(crate) const STACK: u64 = 8 << 20;
/// How many queued signals the supervisor needs, at one for the timer of each job.
const SIGNALS: u64 = 256;

/// Raises a soft limit of this process as far as the host allows, and returns it. Guests inherit it.
fn raise(resource: u32, most: u64) -> u64 {
    let before = limit(resource);
    let raised = rlimit { rlim_cur: before.rlim_max.min(most).max(before.rlim_cur), ..before };
    // SAFETY: the structure is valid.
    unsafe { libc::setrlimit(resource as _, &raw const raised) };
    raised.rlim_cur
}

/// The limits of the host, after they were raised.
struct Limits {
    descriptors: u64,
    address_space: u64,
    data: u64,
    file_size: u64,
    stack: u64,
    signals: u64,
}

fn limits() -> &'static Limits {
    static LIMITS: OnceLock<Limits> = OnceLock::new();
    LIMITS.get_or_init(|| {
        // SAFETY: plain values. A write beyond the limit of file sizes then fails with an error.
        unsafe { libc::signal(libc::SIGXFSZ, libc::SIG_IGN) };
        Limits {
            descriptors: raise(libc::RLIMIT_NOFILE as _, 1 << 20),
            // Users set these two as a cap on memory, so they stay as they are.
            address_space: limit(libc::RLIMIT_AS as _).rlim_cur,
            data: limit(libc::RLIMIT_DATA as _).rlim_cur,
            file_size: raise(libc::RLIMIT_FSIZE as _, libc::RLIM_INFINITY),
            stack: limit(libc::RLIMIT_STACK as _).rlim_max,
            signals: raise(libc::RLIMIT_SIGPENDING as _, libc::RLIM_INFINITY),
        }
    })
}

/// Checks the limits without which no guest can run as it does elsewhere.
pub(crate) fn check_limits() -> Result<(), String> {
    let (what, option) = match *limits() {
        Limits { stack: ..STACK, .. } => (format!("a stack of {} MiB", STACK >> 20), 's'),
        Limits { signals: ..SIGNALS, .. } => (format!("{SIGNALS} queued signals"), 'i'),
        _ => return Ok(()),
    };
    Err(format!("the real machine does not allow {what}; raise `ulimit -H{option}`"))
}

/// How many descriptors a process of the host may have.
pub(crate) fn most_descriptors() -> u64 {
    limits().descriptors
}

/// Whether the supervisor may keep a descriptor with this number.
pub(crate) fn may_keep(fd: i32) -> bool {
    fd as u64 + SPARE_DESCRIPTORS < limits().descriptors
}

/// Whether a limit of the host leaves this process less than `margin` bytes for further mappings.
pub(crate) fn is_short_of_memory(process: pid_t, margin: u64) -> bool {
    let most = [limits().address_space, limits().data];
    most != [libc::RLIM_INFINITY; 2]
        && memory_use(process, "status", ["VmPeak:", "VmData:"])
            .iter()
            .zip(most)
            .any(|(used, most)| used + margin > most)
}

/// Whether the real kernel gives this error because the host lacks something.
pub(crate) fn is_shortage(errno: Errno) -> bool {
    matches!(errno, libc::EMFILE | libc::ENFILE | libc::EAGAIN | libc::ENOMEM | libc::EFBIG)
}

/// Says which limit has caused such an error, and how to raise it.
pub(crate) fn limit_reached(errno: Errno) -> String {
    let Limits { descriptors, address_space, data, file_size, .. } = *limits();
    let what = match errno {
        libc::EMFILE => format!("allows only {descriptors} open files; raise `ulimit -n`"),
        libc::ENFILE => "allows no more open files; raise fs.file-max".to_owned(),
        libc::EAGAIN => "allows no more processes; raise `ulimit -u` or the cgroup's pids.max".to_owned(),
        libc::EFBIG => {
            return format!("the real machine allows files of only {} KiB; raise `ulimit -f`", file_size >> 10);
        }
        _ if data < address_space => format!("allows a process only {} MiB of data; raise `ulimit -d`", data >> 20),
        _ if address_space != libc::RLIM_INFINITY => {
            format!("allows a process only {} MiB of address space; raise `ulimit -v`", address_space >> 20)
        }
        _ => "has no more memory; free some, raise vm.max_map_count".to_owned(),
    };
    format!("the real machine {what}, or use fewer --jobs")
}

/// The values in bytes of some lines of a file in `/proc` about a process, such as `RssAnon:` in `status`.
pub(crate) fn memory_use<const N: usize>(process: pid_t, file: &str, names: [&str; N]) -> [u64; N] {
    let status = fs::read_to_string(format!("/proc/{process}/{file}")).unwrap_or_default();
    let kib = |name| status.lines().find_map(|line| line.strip_prefix(name)?.split_whitespace().next()?.parse().ok());
    names.map(|name| kib(name).unwrap_or(0_u64) << 10)
}

/// The release of the real kernel.
#[must_use]
pub fn host_kernel() -> String {
    fs::read_to_string("/proc/sys/kernel/osrelease").unwrap_or_default().trim().to_owned()
}
