//! Holds back the output files of a command until it has made its last run.
//!
//! Simulated programs can list the directories of their project, so a file that appears there between two runs makes
//! them differ. Listings omit seedstorm's temporary files, but cannot recognize every output that the user has named.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::thread::{self, ThreadId};

use seedstorm_campaign::runner::Runner;

use super::error::CliError;

/// The commands that hold back their files. The thread that ends the program after a signal needs them too.
static COMMANDS: Mutex<Vec<Pending>> = Mutex::new(Vec::new());

struct Pending {
    thread: ThreadId,
    /// The temporary path and the final path of each file.
    files: Vec<(PathBuf, PathBuf)>,
}

impl Pending {
    fn is_of_this_thread(&self) -> bool {
        self.thread == thread::current().id()
    }

    fn publish(&self) -> Result<(), CliError> {
        let mut result = Ok(());
        for (temporary, path) in self.files.iter().filter(|(temporary, _)| temporary.exists()) {
            if let Err(error) = std::fs::rename(temporary, path) {
                let _ = std::fs::remove_file(temporary);
                result = Err(CliError::unwritable(path, &error));
            }
        }
        result
    }
}

fn commands() -> MutexGuard<'static, Vec<Pending>> {
    COMMANDS.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Publishes the files when it is dropped, so that a command that ends with an error keeps them.
pub(crate) struct Guard;

impl Drop for Guard {
    fn drop(&mut self) {
        let _ = publish();
    }
}

/// Begins to hold back the files of this thread, unless the nodes are state machines, which see no real files.
pub(crate) fn hold(runner: &dyn Runner) -> Guard {
    if runner.has_sockets() || runner.environment(&[]).is_some() {
        commands().push(Pending { thread: thread::current().id(), files: Vec::new() });
    }
    Guard
}

/// Where the output file with this final path is written and read for now.
pub fn place(path: &Path) -> PathBuf {
    static NEXT: AtomicU64 = AtomicU64::new(0);
    let mut all = commands();
    let Some(own) = all.iter_mut().find(|it| it.is_of_this_thread()) else { return path.to_owned() };
    if let Some((temporary, _)) = own.files.iter().find(|(_, known)| known.as_path() == path) {
        return temporary.clone();
    }
    let number = NEXT.fetch_add(1, Ordering::Relaxed);
    let temporary = path.with_file_name(format!(".seedstorm-{}-{number}", std::process::id()));
    // A killed process with the same id may have left one.
    let _ = std::fs::remove_file(&temporary);
    own.files.push((temporary.clone(), path.to_owned()));
    temporary
}

/// Gives the files of this thread their final paths, and holds back no further ones.
pub(crate) fn publish() -> Result<(), CliError> {
    let mut all = commands();
    let Some(index) = all.iter().position(Pending::is_of_this_thread) else { return Ok(()) };
    all.swap_remove(index).publish()
}

/// Publishes the files of all threads, because the program is about to end.
pub(crate) fn publish_before_exit() {
    for pending in commands().iter() {
        let _ = pending.publish();
    }
}
