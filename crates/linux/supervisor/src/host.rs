//! The limits of the real machine. Reaching one ends a run with an error that names it, and has no other effect.

use std::fs;
use std::sync::OnceLock;

use libc::{pid_t, rlimit};

use crate::abi::Errno;
use crate::layout::{LOWERING_STACK_LIMIT, STACK};

/// How many descriptors the supervisor keeps free for reading files.
const SPARE_DESCRIPTORS: u64 = 64;

fn limit(resource: u32) -> rlimit {
    let mut limit = rlimit { rlim_cur: libc::RLIM_INFINITY, rlim_max: libc::RLIM_INFINITY };
    // SAFETY: the structure is valid.
    unsafe { libc::getrlimit(resource as _, &raw mut limit) };
    limit
}

/// The argument of `personality` that turns address space randomization off.
pub(crate) const NO_RANDOM_ADDRESSES: libc::c_ulong = 0x004_0000;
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

impl Limits {
    /// Names the first limit that is too low for any guest.
    fn check(&self) -> Result<(), String> {
        let (what, option) = match *self {
            Self { stack: ..STACK, .. } => (format!("a stack of {} MiB", STACK >> 20), 's'),
            Self { stack: ..LOWERING_STACK_LIMIT, address_space, .. } if address_space != libc::RLIM_INFINITY => {
                ("an unlimited stack, which seedstorm needs under `ulimit -v`".to_owned(), 's')
            }
            Self { signals: ..SIGNALS, .. } => (format!("{SIGNALS} queued signals"), 'i'),
            _ => return Ok(()),
        };
        Err(format!("the real machine does not allow {what}; raise `ulimit -H{option}`"))
    }

    /// Names the limit that has caused an error.
    fn explain(&self, errno: Errno) -> String {
        let Self { descriptors, address_space, data, file_size, .. } = *self;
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

/// Whether `ulimit -v` is set.
pub(crate) fn limits_address_space() -> bool {
    limits().address_space != libc::RLIM_INFINITY
}

/// The limit that the real kernel has for the stack of a guest. It decides where the search for free addresses starts.
pub(crate) fn real_stack_limit() -> u64 {
    if limits_address_space() { LOWERING_STACK_LIMIT } else { STACK }
}

fn can_turn_off_randomization() -> bool {
    // SAFETY: plain values. The setting belongs to this thread, and is restored.
    unsafe {
        let before = libc::personality(NO_RANDOM_ADDRESSES);
        before >= 0 && libc::personality(before as libc::c_ulong) >= 0
    }
}

/// Tries the features that guests need. The version alone says little: vendors backport, and containers filter.
fn check_kernel() -> Result<(), String> {
    // SAFETY: no descriptor has this number.
    if unsafe { libc::syscall(libc::SYS_close_range, u32::MAX, u32::MAX, 0) } != 0 {
        return Err(format!(
            "unmodified binaries need Linux 5.9 or later, but the system call close_range fails on this machine \
             (Linux {}); upgrade the kernel, or the container runtime if that blocks the call",
            host_kernel()
        ));
    }
    let mut size = 0_u32;
    // SAFETY: the kernel writes only `size`.
    if unsafe { libc::prctl(libc::PR_SET_MM, libc::PR_SET_MM_MAP_SIZE as u64, &raw mut size, 0_u64, 0_u64) } != 0 {
        return Err(
            "the real machine refuses prctl(PR_SET_MM_MAP); use a kernel with CONFIG_CHECKPOINT_RESTORE".to_owned()
        );
    }
    if fs::read_to_string("/proc/sys/vm/legacy_va_layout").is_ok_and(|value| value.trim() != "0") {
        return Err("the real machine uses the legacy address space layout; set vm.legacy_va_layout to 0".to_owned());
    }
    if limits_address_space() && !can_turn_off_randomization() {
        return Err("the real machine limits the address space and enforces its randomization; set `ulimit -v` to \
                    unlimited, and limit the container's memory instead"
            .to_owned());
    }
    Ok(())
}

/// Checks the kernel, and the limits without which no guest can run as it does elsewhere.
pub(crate) fn check_limits() -> Result<(), String> {
    static KERNEL: OnceLock<Result<(), String>> = OnceLock::new();
    KERNEL.get_or_init(check_kernel).clone()?;
    limits().check()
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
    limits().explain(errno)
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

#[cfg(test)]
mod tests {
    use super::*;

    const NONE: u64 = libc::RLIM_INFINITY;
    const AMPLE: Limits =
        Limits { descriptors: 256, address_space: NONE, data: NONE, file_size: NONE, stack: NONE, signals: NONE };

    #[test]
    fn a_shortage_names_the_limit_that_has_caused_it() {
        let memory = |address_space: u64, data: u64| Limits { address_space, data, ..AMPLE };
        for (limits, errno, hint) in [
            (AMPLE, libc::EMFILE, "only 256 open files; raise `ulimit -n`, or use fewer --jobs"),
            (AMPLE, libc::ENFILE, "raise fs.file-max"),
            (AMPLE, libc::EAGAIN, "raise `ulimit -u`"),
            (Limits { file_size: 4 << 10, ..AMPLE }, libc::EFBIG, "only 4 KiB; raise `ulimit -f`"),
            (AMPLE, libc::ENOMEM, "has no more memory"),
            (memory(5 << 20, NONE), libc::ENOMEM, "only 5 MiB of address space; raise `ulimit -v`"),
            (memory(NONE, 6 << 20), libc::ENOMEM, "only 6 MiB of data; raise `ulimit -d`"),
            (memory(5 << 20, 6 << 20), libc::ENOMEM, "`ulimit -v`"),
            (memory(7 << 20, 6 << 20), libc::ENOMEM, "`ulimit -d`"),
        ] {
            let message = limits.explain(errno);
            assert!(is_shortage(errno) && message.contains(hint), "{message}");
        }
        assert!(!is_shortage(libc::ENOENT));
    }

    #[test]
    fn a_limit_that_no_guest_can_run_with_is_named_at_the_start() {
        assert_eq!(Limits { stack: STACK, signals: SIGNALS, ..AMPLE }.check(), Ok(()));
        assert_eq!(Limits { address_space: 1 << 30, ..AMPLE }.check(), Ok(()));
        for (limits, hint) in [
            (Limits { stack: STACK - 1, ..AMPLE }, "a stack of 8 MiB; raise `ulimit -Hs`"),
            (Limits { stack: STACK, address_space: 1 << 30, ..AMPLE }, "under `ulimit -v`; raise `ulimit -Hs`"),
            (Limits { signals: SIGNALS - 1, ..AMPLE }, "256 queued signals; raise `ulimit -Hi`"),
        ] {
            let message = limits.check().unwrap_err();
            assert!(message.ends_with(hint), "{message}");
        }
    }
}
