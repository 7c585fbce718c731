//! Gives each mounted file a position in the order of modification times, from which its simulated time follows.
//!
//! Build tools compare these times, but a run must not depend on the real ones. So the distinct times of all mounted
//! files are sorted, and placed a second apart. They are counted from the oldest, so that a new file moves no other.
//!
//! Trees such as `node_modules` are large, and are scanned only when a program asks for a time in one of them. Their
//! times are placed a microsecond apart, between those of the other files.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fs::{self, Metadata};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use super::{SYSTEM, is_own_output};
use crate::container::Mount;
use crate::project::text;

/// The distance between the positions of two consecutive times outside of large trees.
const STEP: u64 = 1_000_000;
/// The names of large trees.
const LARGE_TREES: [&str; 4] = [".git", "node_modules", "site-packages", "target"];
/// The files that mark their directory as a large tree.
const MARKERS: [&str; 2] = ["CACHEDIR.TAG", "pyvenv.cfg"];

/// The positions that a reproducer imposes on all runs of this process.
static IMPOSED: Mutex<Option<Imposed>> = Mutex::new(None);

/// A real modification time, in seconds and nanoseconds.
type RealTime = (i64, i64);

/// A mounted file whose modification time a program has seen.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct OrderedFile {
    /// A name that is the same in every checkout: usually its path in a guest.
    pub name: String,
    /// Its path on the host.
    pub on_host: PathBuf,
    /// A newer file has a greater position.
    pub position: u64,
}

/// Returns the recorded position of a file with this name and this path on the host, unless the file has changed.
pub type RecordedPosition = Box<dyn Fn(&str, &Path) -> Option<u64> + Send>;

struct Imposed {
    recorded: RecordedPosition,
    known: BTreeMap<String, Option<u64>>,
    /// What is added to the positions of the other files.
    shift: u64,
}

/// Gives mounted files their recorded positions, of which `last` is the greatest. All other files count as newer.
pub fn impose_time_order(recorded: RecordedPosition, last: u64) {
    let shift = (last / STEP + 1).saturating_mul(STEP);
    *IMPOSED.lock().unwrap_or_else(PoisonError::into_inner) = Some(Imposed { recorded, known: BTreeMap::new(), shift });
}

fn real_time(status: &Metadata) -> RealTime {
    (status.mtime(), status.mtime_nsec())
}

fn is_large_tree(directory: &Path) -> bool {
    LARGE_TREES.iter().any(|name| directory.ends_with(name)) || MARKERS.iter().any(|it| directory.join(it).exists())
}

#[derive(Default)]
struct Scan {
    /// The distinct times of the files, in ascending order.
    times: Vec<RealTime>,
    /// The large trees that were left out.
    skipped: BTreeSet<PathBuf>,
}

impl Scan {
    /// The times of directories are left out, because any new file changes one.
    fn of(roots: &BTreeSet<PathBuf>, skips_large_trees: bool) -> Self {
        let mut scan = Self::default();
        let mut left: VecDeque<PathBuf> = roots.iter().cloned().collect();
        scan.times.extend(roots.iter().flat_map(fs::metadata).filter(Metadata::is_file).map(|it| real_time(&it)));
        while let Some(directory) = left.pop_front() {
            if directory.ends_with("__pycache__")
                || ["/dev", "/proc", "/sys"].iter().any(|it| directory.starts_with(it))
            {
                continue;
            }
            if skips_large_trees && is_large_tree(&directory) {
                scan.skipped.insert(directory);
                continue;
            }
            for entry in fs::read_dir(&directory).into_iter().flatten().flatten() {
                let Ok(status) = entry.metadata() else { continue };
                if status.is_dir() {
                    left.extend(Some(entry.path()).filter(|path| !roots.contains(path)));
                } else if !skips_large_trees || !is_own_output(&entry.path()) {
                    scan.times.push(real_time(&status));
                }
            }
        }
        scan.times.sort_unstable();
        scan.times.dedup();
        scan
    }
}

/// The order of the files below some paths. All runs of a process share it.
#[derive(Default)]
struct TimeOrder {
    roots: BTreeSet<PathBuf>,
    ordinary: OnceLock<Scan>,
    in_large_trees: OnceLock<Scan>,
}

impl TimeOrder {
    fn of(mounts: &[Mount]) -> Arc<Self> {
        static KNOWN: Mutex<BTreeMap<BTreeSet<PathBuf>, Arc<TimeOrder>>> = Mutex::new(BTreeMap::new());
        let roots = mounts.iter().map(|mount| mount.source.clone()).collect();
        let mut known = KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
        Arc::clone(
            known.entry(roots).or_insert_with_key(|roots| Arc::new(Self { roots: roots.clone(), ..Self::default() })),
        )
    }

    fn position(&self, file: &Path, status: &Metadata) -> u64 {
        let time = real_time(status);
        let ordinary = self.ordinary.get_or_init(|| Scan::of(&self.roots, true));
        let older = match ordinary.times.binary_search(&time) {
            Ok(index) => return (index as u64 + 1) * STEP,
            Err(older) => older,
        };
        let previous = ordinary.times[..older].last();
        let start = older as u64 * STEP;
        if !file.ancestors().skip(1).any(|directory| ordinary.skipped.contains(directory)) {
            // It is a directory, or has changed since the scan. In doubt it is newer than what was built from it.
            return start + STEP - 1;
        }
        let times = &self.in_large_trees.get_or_init(|| Scan::of(&ordinary.skipped, false)).times;
        let between = times.partition_point(|it| *it < time) - times.partition_point(|it| Some(it) <= previous);
        start + (between as u64 + 1).min(STEP - 1)
    }
}

/// The path of a file in the first mount that has it. If mounts of several machines have one target, they are numbered.
fn name_of(mounts: &[Mount], file: &Path) -> Option<String> {
    let index = mounts.iter().position(|mount| file.starts_with(&mount.source))?;
    let Mount { source, target, .. } = &mounts[index];
    let path: PathBuf = Path::new(target).join(file.strip_prefix(source).ok()?).components().collect();
    Some(match mounts[..index].iter().filter(|earlier| path.starts_with(&earlier.target)).count() {
        0 => text(&path),
        earlier => format!("{}:{}", earlier + 1, text(&path)),
    })
}

/// Whether a path belongs to the installed system, whose files all have one time.
#[must_use]
pub fn is_in_system(path: &str) -> bool {
    SYSTEM.iter().any(|system| Path::new(path).starts_with(system))
}

/// Places a file of the host in the order, if it is in one of these mounts.
pub(super) fn place(mounts: &[Mount], on_host: PathBuf) -> Option<OrderedFile> {
    let name = name_of(mounts, &on_host)?;
    let status = fs::symlink_metadata(&on_host).ok()?;
    // seedstorm writes its own files there, even between two runs.
    if status.is_dir()
        && (mounts.iter().any(|it| it.source == on_host) || std::env::current_dir().is_ok_and(|it| it == on_host))
    {
        return None;
    }
    let (recorded, shift) = match &mut *IMPOSED.lock().unwrap_or_else(PoisonError::into_inner) {
        Some(Imposed { recorded, known, shift }) => {
            (*known.entry(name.clone()).or_insert_with(|| recorded(&name, &on_host)), *shift)
        }
        None => (None, 0),
    };
    let position = recorded.unwrap_or_else(|| TimeOrder::of(mounts).position(&on_host, &status).saturating_add(shift));
    Some(OrderedFile { name, on_host, position })
}

#[cfg(test)]
mod tests {
    use std::time::{Duration, UNIX_EPOCH};

    use super::*;

    /// The positions of files that have these real times.
    fn positions(files: &[(&str, u64)]) -> Vec<u64> {
        let project = tempfile::tempdir().unwrap();
        for (name, seconds) in files {
            let path = project.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::File::create(path).unwrap().set_modified(UNIX_EPOCH + Duration::from_secs(*seconds)).unwrap();
        }
        let mounts = [Mount { source: project.path().to_owned(), target: "/app".to_owned(), is_read_only: false }];
        files.iter().map(|(name, _)| place(&mounts, project.path().join(name)).unwrap().position).collect()
    }

    #[test]
    fn only_the_order_and_its_ties_count() {
        assert_eq!(positions(&[("a", 900), ("b/c", 5), ("d", 900)]), [2 * STEP, STEP, 2 * STEP]);
        assert_eq!(positions(&[("a", 8), ("b/c", 7), ("new", 9)]), [2 * STEP, STEP, 3 * STEP]);
    }

    #[test]
    fn large_trees_are_ordered_between_the_other_files_without_moving_them() {
        let files = [("target/a", 1), ("a", 2), ("target/b", 2), ("node_modules/c", 3), ("target/d", 4), ("b", 5)];
        assert_eq!(positions(&files), [1, STEP, STEP, STEP + 1, STEP + 2, 2 * STEP]);
    }
}
