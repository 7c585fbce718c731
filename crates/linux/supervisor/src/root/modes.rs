//! Decides which modes mounted files have, and records those on which a run depends.
//!
//! A Docker container sees the modes of the host in its bind mounts. A line of a Procfile sees them in its copy of the
//! project, in which the owner may also write. Everywhere else, a file has one of the two modes that Git stores, so
//! that a run does not depend on the umask of a checkout.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File, Metadata};
use std::io::ErrorKind;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::rc::Rc;
use std::sync::{Mutex, PoisonError};

use super::{Root, UsedFile, time_order};
use crate::project;

/// The modes that a reproducer imposes on all runs of this process.
static IMPOSED: Mutex<Option<BTreeMap<String, u32>>> = Mutex::new(None);

/// Gives the files with these names these modes. All other mounted files get 644 or 755.
pub fn impose_modes(modes: BTreeMap<String, u32>) {
    *IMPOSED.lock().unwrap_or_else(PoisonError::into_inner) = Some(modes);
}

/// The mounted files that have an unusual mode or cannot be read.
#[derive(Clone, Default)]
pub(super) struct Notable {
    /// What a run records about each path. The copies of a machine share this, as they share its lookups.
    known: Rc<RefCell<BTreeMap<String, Vec<UsedFile>>>>,
    /// The paths that this machine has looked up since they were last taken.
    seen: RefCell<BTreeSet<String>>,
}

impl Notable {
    pub(super) fn see(&self, path: &str) {
        if self.known.borrow().contains_key(path) && !self.seen.borrow().contains(path) {
            self.seen.borrow_mut().insert(path.to_owned());
        }
    }

    pub(super) fn take_seen(&self) -> Vec<UsedFile> {
        self.seen.take().iter().flat_map(|path| self.known.borrow()[path].clone()).collect()
    }
}

fn is_unreadable(file: &Path, status: &Metadata) -> bool {
    let result = match status.mode() {
        mode if status.is_dir() && mode & 0o555 != 0o555 => fs::read_dir(file.join(".")).map(drop),
        mode if status.is_file() && mode & 0o444 != 0o444 => File::open(file).map(drop),
        _ => Ok(()),
    };
    result.is_err_and(|error| error.kind() == ErrorKind::PermissionDenied)
}

impl Root {
    /// The mode by which access to an unchanged file is checked. The owner of a mounted file on the host is not known,
    /// and may be the user to whom an entry point changes. So all users may read and execute what its owner may.
    pub(crate) fn effective_mode(&self, path: &str, mode: u32) -> u32 {
        let of_owner = mode & 0o500;
        if self.container.mount_at(path).is_some() { mode | of_owner >> 3 | of_owner >> 6 } else { mode }
    }

    /// The mode that programs see for a mounted file, which is `file` on the host.
    pub(super) fn mounted_mode(&self, path: &str, file: &Path, status: &Metadata) -> u32 {
        let usual = if status.mode() & libc::S_IXUSR == 0 { 0o644 } else { 0o755 };
        // An installed program sees the project in place of an image, whose files have no private modes.
        let is_bind_mount = self.container.mount_at(path).is_some_and(|mount| mount.target != project::DIRECTORY);
        let is_copy = self.container.is_procfile_line;
        let keeps_mode = (is_copy || self.container.is_docker && is_bind_mount) && !status.is_symlink();
        let name = keeps_mode.then(|| time_order::name_of(&self.container.all_mounts, file)).flatten();
        let mode = name.as_ref().map_or(usual, |name| match &*IMPOSED.lock().unwrap_or_else(PoisonError::into_inner) {
            Some(imposed) => imposed.get(name).map_or(usual, |mode| mode & 0o7777),
            None if is_copy => status.mode() & 0o7777 | libc::S_IWUSR,
            None => status.mode() & 0o7777,
        });
        let mut notes = Vec::from_iter(name.filter(|_| mode != usual).map(|name| UsedFile::Mode(name, mode)));
        notes.extend(is_unreadable(file, status).then(|| UsedFile::Unreadable(file.to_owned())));
        if !notes.is_empty() {
            self.notable.known.borrow_mut().insert(path.to_owned(), notes);
        }
        status.mode() & libc::S_IFMT | mode
    }
}
