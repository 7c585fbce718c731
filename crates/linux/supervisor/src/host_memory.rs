//! Notices that the host is running out of memory, before an allocation fails or the kernel kills seedstorm.

use std::fs;
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};

use crate::host;

/// After how many stored bytes the host's memory is checked again.
const INTERVAL: u64 = 16 << 20;
/// How much memory must stay free for all that happens between two checks.
const RESERVE: u64 = 128 << 20;
/// What a write counts at least, since it may need a whole page.
const PAGE: u64 = 4096;

/// Where one version of cgroups describes the memory of a group.
struct Hierarchy {
    /// What precedes the group's path in `/proc/self/cgroup`.
    marker: &'static str,
    root: &'static str,
    limit: &'static str,
    /// The lines of `memory.stat` that count memory which the kernel cannot reclaim.
    used: [&'static str; 2],
}

const HIERARCHIES: [Hierarchy; 2] = [
    Hierarchy { marker: "0::/", root: "/sys/fs/cgroup", limit: "memory.max", used: ["anon", "shmem"] },
    Hierarchy {
        marker: ":memory:/",
        root: "/sys/fs/cgroup/memory",
        limit: "memory.limit_in_bytes",
        used: ["total_rss", "total_shmem"],
    },
];

/// The sum of the numbers on the lines that begin with these words.
fn sum_of(file: &Path, names: [&str; 2]) -> Option<u64> {
    let text = fs::read_to_string(file).ok()?;
    let value = |name| {
        let (_, rest) = text.lines().filter_map(|line| line.split_once(' ')).find(|(first, _)| *first == name)?;
        rest.split_whitespace().next()?.parse::<u64>().ok()
    };
    names.into_iter().map(value).sum()
}

impl Hierarchy {
    /// The least free memory of the group of this process and of its parents, if any has a limit.
    fn free(&self, root: &Path, groups: &str) -> Option<u64> {
        let (_, own) = groups.lines().find_map(|line| line.split_once(self.marker))?;
        let free_in = |group: &Path| {
            let limit: u64 = fs::read_to_string(root.join(group).join(self.limit)).ok()?.trim().parse().ok()?;
            Some(limit.saturating_sub(sum_of(&root.join(group).join("memory.stat"), self.used)?))
        };
        Path::new(own).ancestors().filter_map(free_in).min()
    }
}

/// Checks that the host can store this many more bytes. The error says what the user can do.
pub(crate) fn check(bytes: u64) -> Result<(), String> {
    static UNCHECKED: AtomicU64 = AtomicU64::new(0);
    if UNCHECKED.fetch_add(bytes.max(PAGE), Ordering::Relaxed) + bytes < INTERVAL {
        return Ok(());
    }
    // The data is copied on its way to the disk.
    let needed = RESERVE + 2 * bytes;
    if host::is_short_of_memory(std::process::id().cast_signed(), needed) {
        return Err(host::limit_reached(libc::ENOMEM));
    }
    let groups = fs::read_to_string("/proc/self/cgroup").unwrap_or_default();
    let in_groups = HIERARCHIES.iter().filter_map(|it| it.free(Path::new(it.root), &groups));
    let on_host = sum_of(Path::new("/proc/meminfo"), ["MemAvailable:", "SwapFree:"]).map(|kib| kib << 10);
    if let Some(free) = in_groups.chain(on_host).min().filter(|&free| free < needed) {
        return Err(format!(
            "the real machine or its container has only {} MiB of memory left; give it more, store less data, or use \
             fewer --jobs",
            free >> 20
        ));
    }
    UNCHECKED.store(0, Ordering::Relaxed);
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_limit_of_a_parent_group_counts_but_its_page_cache_does_not() {
        let root = tempfile::tempdir().unwrap();
        for (group, limit) in [("job", "1000\n"), ("job/step", "max\n")] {
            let group = root.path().join(group);
            fs::create_dir(&group).unwrap();
            fs::write(group.join("memory.max"), limit).unwrap();
            fs::write(group.join("memory.stat"), "anon_thp 7\nanon 300\nfile 600\nshmem 50\n").unwrap();
        }
        assert_eq!(HIERARCHIES[0].free(root.path(), "0::/job/step\n"), Some(650));
        assert_eq!(HIERARCHIES[0].free(root.path(), "0::/other\n"), None);
    }
}
