//! The host's files as a guest sees them. No other module reads them, and nothing changes them.

use std::cell::RefCell;
use std::collections::HashMap;
use std::ffi::OsStr;
use std::fs::{self, File};
use std::io::{self, Read};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::rc::Rc;

use seedstorm_machine::files::{FileTime, INSTALLED_AT, is_in};

use crate::abi::{Errno, SECOND, decode_path, encode_path};
use crate::guest;

/// The directories in which programs are installed.
const SYSTEM: [&str; 9] = ["/usr", "/lib", "/lib32", "/lib64", "/bin", "/sbin", "/etc", "/opt", "/nix"];

/// The directories that each machine has for itself from the start.
const OWN: [&str; 13] = [
    "/", "/dev", "/dev/shm", "/home", "/root", "/run", "/srv", "/tmp", "/var", "/var/lib", "/var/log", "/var/run",
    "/var/tmp",
];

/// An installed file. Devices, sockets and pipes of the host are left out.
#[derive(Clone, Debug)]
pub(crate) enum Entry {
    Directory {
        mode: u32,
    },
    File {
        mode: u32,
        length: u64,
    },
    /// `text` is what `readlink` returns. `target` differs from it if the link leads through invisible ones.
    Symlink {
        text: String,
        target: String,
    },
}

#[derive(Clone)]
pub(crate) struct Root {
    /// The visible paths outside of the system's own directories, which stay read-only.
    named: Vec<String>,
    cache: Rc<RefCell<HashMap<String, Option<Entry>>>>,
}

fn on_host(path: &str) -> PathBuf {
    OsStr::from_bytes(&encode_path(path)).into()
}

fn in_guest(path: &Path) -> String {
    decode_path(path.as_os_str().as_bytes())
}

fn errno(error: io::Error) -> Errno {
    error.raw_os_error().unwrap_or(libc::EIO)
}

impl Root {
    /// The system, these paths, and a program with the libraries beside its directory.
    pub(crate) fn new(program: &Path, read_only: &[String]) -> Self {
        let libraries = program.parent().and_then(Path::parent).map(|prefix| prefix.join("lib"));
        let libraries = libraries.filter(|path| path.is_dir() && !OWN.iter().any(|own| path == Path::new(own)));
        let is_in_system = |path: &PathBuf| SYSTEM.iter().any(|system| path.starts_with(system));
        // Each may be a link.
        let both = |path: PathBuf| path.canonicalize().into_iter().chain([path]);
        let own = libraries.into_iter().chain([program.to_owned()]).flat_map(both).filter(|path| !is_in_system(path));
        let named = read_only.iter().map(|path| Path::new(path).components().collect()).flat_map(both);
        Self { named: named.chain(own).map(|path| in_guest(&path)).collect(), cache: Rc::default() }
    }

    /// Whether the host's file at this path is visible, if there is one.
    pub(crate) fn contains(&self, path: &str) -> bool {
        SYSTEM.iter().any(|system| is_in(path, system)) || self.named.iter().any(|named| is_in(path, named))
    }

    /// Whether the machine may not even change its own copy of this path. Python would fill the simulated disk with
    /// compiled modules, which a power failure can tear; on a real system, it lacks the permission.
    pub(crate) fn is_read_only(&self, path: &str) -> bool {
        self.named.iter().any(|named| is_in(path, named)) || self.contains(path) && path.contains("/__pycache__")
    }

    /// Whether this directory exists from the start without being one of the host: by custom, or because it leads to a
    /// visible path.
    pub(crate) fn is_own_directory(&self, path: &str) -> bool {
        (OWN.contains(&path) || self.named.iter().any(|named| is_in(named, path))) && !self.contains(path)
    }

    /// What is installed at a path that leads through no symbolic link.
    pub(crate) fn entry(&self, path: &str) -> Option<Entry> {
        if let Some(known) = self.cache.borrow().get(path) {
            return known.clone();
        }
        let entry = self.contains(path).then(|| self.look_up(&on_host(path))).flatten();
        self.cache.borrow_mut().insert(path.to_owned(), entry.clone());
        entry
    }

    fn look_up(&self, path: &Path) -> Option<Entry> {
        let status = fs::symlink_metadata(path).ok()?;
        if status.is_dir() {
            return Some(Entry::Directory { mode: status.mode() });
        }
        if status.is_file() {
            return Some(Entry::File { mode: status.mode(), length: status.len() });
        }
        let text = fs::read_link(path).ok()?;
        let next = path.parent()?.join(&text);
        let next = next.parent().and_then(|directory| Some(directory.canonicalize().ok()?.join(next.file_name()?)));
        let is_direct = text.is_relative() || self.contains(&in_guest(&text));
        let is_visible = is_direct && next.is_none_or(|next| self.contains(&in_guest(&next)));
        let last = path.canonicalize().ok().map(|last| in_guest(&last)).filter(|last| self.contains(last));
        let text = in_guest(&text);
        Some(Entry::Symlink { target: last.filter(|_| !is_visible).unwrap_or_else(|| text.clone()), text })
    }

    /// When an installed file was modified. That is the same on every host, except where Python compares it with the
    /// time that a compiled module has recorded.
    pub(crate) fn modified(&self, path: &str) -> FileTime {
        let directory = path.strip_suffix(".py").and_then(|path| path.rsplit_once('/'));
        let is_compiled = directory.is_some_and(|(it, _)| self.entry(&format!("{it}/__pycache__")).is_some());
        let status = is_compiled.then(|| fs::metadata(on_host(path)).ok()).flatten();
        status.map_or(INSTALLED_AT, |status| status.mtime().saturating_mul(SECOND.cast_signed()))
    }

    /// The names that a directory has from the start, each with its type as `getdents` reports it.
    pub(crate) fn list(&self, directory: &str) -> Vec<(String, u8)> {
        let typed = |entry: fs::DirEntry| {
            let kind = match entry.file_type().ok()? {
                kind if kind.is_dir() => libc::DT_DIR,
                kind if kind.is_symlink() => libc::DT_LNK,
                kind => kind.is_file().then_some(libc::DT_REG)?,
            };
            Some((decode_path(entry.file_name().as_bytes()), kind))
        };
        if self.contains(directory) {
            return fs::read_dir(on_host(directory)).into_iter().flatten().flatten().filter_map(typed).collect();
        }
        let child = |path: &str| {
            let rest = path.strip_prefix(directory.trim_end_matches('/'))?.strip_prefix('/')?;
            let name = rest.split('/').next().filter(|name| !name.is_empty())?;
            let kind = match if OWN.contains(&path) { Entry::Directory { mode: 0 } } else { self.entry(path)? } {
                Entry::File { .. } if name == rest => libc::DT_REG,
                Entry::Symlink { .. } if name == rest => libc::DT_LNK,
                _ => libc::DT_DIR,
            };
            Some((name.to_owned(), kind))
        };
        OWN.into_iter().chain(SYSTEM).chain(self.named.iter().map(String::as_str)).filter_map(child).collect()
    }

    /// Reads up to `most` bytes of an installed file.
    pub(crate) fn read_at(&self, path: &str, offset: u64, most: usize) -> Result<Vec<u8>, Errno> {
        let mut bytes = vec![0; most];
        let length = File::open(on_host(path)).and_then(|file| file.read_at(&mut bytes, offset)).map_err(errno)?;
        bytes.truncate(length);
        Ok(bytes)
    }

    /// Reads a whole installed file.
    pub(crate) fn read(&self, path: &str) -> Result<Vec<u8>, Errno> {
        let mut bytes = Vec::new();
        File::open(on_host(path)).and_then(|mut file| file.read_to_end(&mut bytes)).map_err(errno)?;
        Ok(bytes)
    }

    /// The path that the real kernel gets to open or execute an installed file.
    pub(crate) fn host_path(&self, path: &str) -> String {
        guest::library::patched(path, || self.read(path).ok()).unwrap_or_else(|| path.to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_program_does_not_bring_the_data_of_others() {
        let root = Root::new(Path::new("/var/tmp/server"), &["/home/user/app/".to_owned()]);
        assert!(root.contains("/var/tmp/server") && root.contains("/home/user/app/a.jar"));
        assert!(!root.contains("/var/lib/dpkg") && !root.contains("/home/user/letter"));
        assert!(root.is_own_directory("/var/lib") && root.is_own_directory("/home/user"));
    }
}
