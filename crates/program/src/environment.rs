//! Records which installed files a run uses, and describes the real machine for reproducers.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::Read;
use std::sync::{Arc, Mutex, PoisonError};

use seedstorm_base::rng::Digest;
use seedstorm_kernel::runner::RunResult;
use seedstorm_kernel::scenario::{Environment, ScenarioError};
use seedstorm_supervisor::{host_kernel, host_processor, listing, project};
use sha2::{Digest as _, Sha256};

/// Raise it with each change after which seeds produce different runs of programs.
const ENGINE: u32 = 3;

type Paths = BTreeSet<String>;
type ByDigest = BTreeMap<String, Arc<Paths>>;

thread_local! {
    /// Those of the run on this thread, if anybody collects them.
    static USED: RefCell<Option<Paths>> = RefCell::default();
    /// Those of the latest run on this thread.
    static LATEST: RefCell<Option<(Digest, Paths)>> = RefCell::default();
}

/// Those of the runs that have failed, by their digests. Most runs use the same files, and share one set.
static OF_FAILURES: Mutex<(ByDigest, BTreeSet<Arc<Paths>>)> = Mutex::new((BTreeMap::new(), BTreeSet::new()));

/// Adds to the files of the current run.
pub(crate) fn note(paths: Vec<String>) {
    USED.with_borrow_mut(|all| all.as_mut().map(|all| all.extend(paths)));
}

/// Makes a run, and remembers its files.
pub(crate) fn recorded(run: impl FnOnce() -> Result<RunResult, ScenarioError>) -> Result<RunResult, ScenarioError> {
    let outer = USED.replace(Some(Paths::new()));
    let (result, used) = (run(), USED.replace(outer).unwrap_or_default());
    let outcome = &result.as_ref().map_err(Clone::clone)?.outcome;
    if outcome.failure().is_some() {
        let (by_run, sets) = &mut *OF_FAILURES.lock().unwrap_or_else(PoisonError::into_inner);
        let set = sets.get(&used).cloned().unwrap_or_else(|| Arc::new(used.clone()));
        by_run.insert(outcome.digest.to_string(), Arc::clone(&set));
        sets.insert(set);
    }
    LATEST.set(Some((outcome.digest, used)));
    result
}

/// The files of a run that has failed, or of the latest one.
pub(crate) fn used_by(run: Digest) -> Vec<String> {
    let failed =
        OF_FAILURES.lock().unwrap_or_else(PoisonError::into_inner).0.get(&run.to_string()).map(|set| Paths::clone(set));
    let latest = || LATEST.with_borrow(|latest| latest.clone().filter(|(digest, _)| *digest == run)).map(|it| it.1);
    failed.or_else(latest).into_iter().flatten().collect()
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
