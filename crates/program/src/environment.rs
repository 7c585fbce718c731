//! Records which installed files a run uses, and describes the real machine for reproducers.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fs::File;
use std::io::Read;
use std::sync::{Arc, Mutex, PoisonError};

use seedstorm_base::rng::Digest;
use seedstorm_kernel::scenario::Environment;
use seedstorm_kernel::sim::Outcome;
use seedstorm_supervisor::{host_kernel, host_processor, listing, project};
use sha2::{Digest as _, Sha256};

/// Raise it with each change after which seeds produce different runs of programs.
const ENGINE: u32 = 4;

/// Of how many passing runs the files are remembered.
const RECENT_RUNS: usize = 256;

type Paths = BTreeSet<String>;

/// The files that runs have used. Most runs use the same files, and share one set.
struct UsedFiles {
    of_failures: BTreeMap<String, Arc<Paths>>,
    of_recent_runs: VecDeque<(Digest, Arc<Paths>)>,
    sets: BTreeSet<Arc<Paths>>,
}

static USED: Mutex<UsedFiles> =
    Mutex::new(UsedFiles { of_failures: BTreeMap::new(), of_recent_runs: VecDeque::new(), sets: BTreeSet::new() });

/// Remembers the files of a run, for its reproducer.
pub(crate) fn remember(outcome: &Outcome, files: &Paths) {
    let mut used = USED.lock().unwrap_or_else(PoisonError::into_inner);
    let set = used.sets.get(files).cloned().unwrap_or_else(|| Arc::new(files.clone()));
    used.sets.insert(Arc::clone(&set));
    if outcome.failure().is_some() {
        used.of_failures.insert(outcome.digest.to_string(), set);
        return;
    }
    used.of_recent_runs.push_front((outcome.digest, set));
    used.of_recent_runs.truncate(RECENT_RUNS);
    used.sets.retain(|set| Arc::strong_count(set) > 1);
}

/// The files of a run that has failed, or of a recent one.
pub(crate) fn used_by(run: Digest) -> Vec<String> {
    let used = USED.lock().unwrap_or_else(PoisonError::into_inner);
    let recent = used.of_recent_runs.iter().find(|(digest, _)| *digest == run).map(|(_, set)| set);
    used.of_failures.get(&run.to_string()).or(recent).map_or_else(Vec::new, |set| set.iter().cloned().collect())
}

/// The first 16 digits of the SHA-256 of a regular file, or of the names in a directory.
fn hash(path: &str) -> Option<String> {
    let (mut hash, real) = (Sha256::new(), project::on_host(path));
    if let Some(directory) = path.strip_suffix('/') {
        real.is_dir().then(|| hash.update(listing(directory).join("/")))?;
    } else {
        // The path may come from a stranger's reproducer, and name a pipe or a file without an end.
        let length = real.metadata().ok().filter(std::fs::Metadata::is_file)?.len();
        let (mut file, mut chunk) = (File::open(real).ok()?.take(length), vec![0; 1 << 16]);
        while let count @ 1.. = file.read(&mut chunk).ok()? {
            hash.update(&chunk[..count]);
        }
    }
    Some(hash.finalize()[..8].iter().map(|byte| format!("{byte:02x}")).collect())
}

/// This machine, with those of these files that it has.
pub(crate) fn describe(paths: &[String]) -> Environment {
    let files = paths.iter().filter_map(|path| Some((path.clone(), hash(path)?))).collect();
    Environment { engine: ENGINE, processor: host_processor(), kernel: host_kernel(), files }
}
