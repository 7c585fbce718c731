//! A container image: the index of its files, and the settings with which its program starts.

use std::collections::BTreeMap;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::path::PathBuf;

use seedstorm_base::time::Span;

/// What an entry of an image is. Devices and named pipes are left out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EntryKind {
    /// A directory.
    Directory,
    /// A regular file.
    File {
        /// The SHA-256 of its content, in hexadecimal digits.
        digest: String,
        /// Its number of bytes.
        length: u64,
    },
    /// A symbolic link, with its text.
    Symlink(String),
}

/// A file, a directory or a symbolic link in an image.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ImageEntry {
    /// What it is.
    pub kind: EntryKind,
    /// Its permissions.
    pub mode: u32,
    /// Its user and its group.
    pub owner: [u32; 2],
    /// When it was modified, in seconds since 1970.
    pub modified: u64,
    /// A number that only its hard links share.
    pub inode: u64,
    /// How many names it has.
    pub links: u64,
}

/// The health check of an image. A time of zero stands for Docker's default.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ImageHealthcheck {
    /// The program and its arguments.
    pub command: Vec<String>,
    /// The time between checks.
    pub interval: Span,
    /// The time after which a check fails.
    pub timeout: Span,
    /// The time after the start during which failures do not count.
    pub start_period: Span,
    /// The time between checks in that period.
    pub start_interval: Span,
    /// How many consecutive failures make a container unhealthy.
    pub retries: u64,
}

/// How the program of an image starts. An empty text or list is not set.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ImageConfig {
    /// The first words of its command.
    pub entrypoint: Vec<String>,
    /// The other words.
    pub command: Vec<String>,
    /// `NAME=VALUE`.
    pub env: Vec<String>,
    /// `USER` or `USER:GROUP`, as names or numbers.
    pub user: String,
    /// Its working directory.
    pub working_dir: String,
    /// The directories that are volumes.
    pub volumes: Vec<String>,
    /// The signal that stops it.
    pub stop_signal: String,
    /// Its health check.
    pub healthcheck: Option<ImageHealthcheck>,
}

/// An image whose files are in a cache. Images are equal if their ids are.
#[derive(Clone, Default)]
pub struct Image {
    /// The digest of its configuration, which names the contents of all layers.
    pub id: String,
    /// The directory of the host that has the content of each file under its digest.
    pub files: PathBuf,
    /// Its entries, by absolute paths that lead through no symbolic link.
    pub entries: BTreeMap<String, ImageEntry>,
    /// Its configuration.
    pub config: ImageConfig,
}

/// How many symbolic links a path may lead through.
const MOST_LINKS: u32 = 40;

/// Follows the symbolic links in an absolute path, without ever leaving the root. `link` returns the text of the link
/// at a path, if there is one. The result need not exist. It is `None` if the links form a loop.
pub fn without_links(path: &str, link: &dyn Fn(&str) -> Option<String>) -> Option<String> {
    let names = |path: &str| path.rsplit('/').map(str::to_owned).collect::<Vec<_>>();
    let (mut here, mut left, mut links) = (String::new(), names(path), 0);
    while let Some(name) = left.pop() {
        let parent = here.len();
        match name.as_str() {
            "" | "." => continue,
            ".." => here.truncate(here.rfind('/').unwrap_or(0)),
            _ => here.extend(["/", &name]),
        }
        if let Some(text) = link(&here).filter(|_| name != "..") {
            links = Some(links + 1).filter(|&links| links <= MOST_LINKS)?;
            here.truncate(if text.starts_with('/') { 0 } else { parent });
            left.extend(names(&text));
        }
    }
    Some(if here.is_empty() { "/".to_owned() } else { here })
}

impl Image {
    /// The path without its symbolic links. It need not exist.
    #[must_use]
    pub fn resolve(&self, path: &str) -> Option<String> {
        without_links(path, &|path| match &self.entries.get(path)?.kind {
            EntryKind::Symlink(text) => Some(text.clone()),
            _ => None,
        })
    }

    /// The file of the host that has the content of a regular file. The path leads through no symbolic link.
    #[must_use]
    pub fn content(&self, path: &str) -> Option<PathBuf> {
        let EntryKind::File { digest, .. } = &self.entries.get(path)?.kind else { return None };
        Some(self.files.join(digest))
    }

    /// The entries of a directory, with their names.
    #[must_use]
    pub fn list(&self, directory: &str) -> Vec<(&str, &ImageEntry)> {
        let inside = format!("{}/", directory.trim_end_matches('/'));
        let (mut found, mut from) = (Vec::new(), format!("{inside}\0"));
        let next = |from: String| self.entries.range(from..).next();
        while let Some((name, entry)) = next(from).and_then(|(path, it)| Some((path.strip_prefix(&inside)?, it))) {
            // The character after the slash skips all that is in a subdirectory.
            from = match name.split_once('/') {
                Some((subdirectory, _)) => format!("{inside}{subdirectory}0"),
                None => {
                    found.push((name, entry));
                    format!("{inside}{name}\0")
                }
            };
        }
        found
    }
}

impl PartialEq for Image {
    fn eq(&self, other: &Self) -> bool {
        self.id == other.id
    }
}

impl Eq for Image {}

impl Hash for Image {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.id.hash(state);
    }
}

impl fmt::Debug for Image {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Image").field("id", &self.id).finish_non_exhaustive()
    }
}
