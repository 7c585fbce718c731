//! Where a path leads, through `.`, `..` and symbolic links, as in Linux's `path_resolution(7)`.

use libc::{ELOOP, ENAMETOOLONG, ENOENT, ENOTDIR, O_CREAT, O_EXCL, O_NOFOLLOW, X_OK, c_int};

use super::inode::{FileId, FileKind, User};
use super::tree::{Tree, folder_of};

/// Through how many symbolic links a path may lead.
const MOST_LINKS: u32 = 40;
/// The bytes of the longest name, and of the longest path.
const LONGEST_NAME: usize = 255;
const LONGEST_PATH: usize = 4095;

/// What a call means if the last name of its path is that of a symbolic link.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Last {
    /// What the link leads to, as `stat` does.
    Target,
    /// The link, unless a slash follows, as `lstat` does.
    Link,
    /// The name itself, which it creates or removes.
    Name,
}

impl Last {
    /// What `open` means with these flags.
    #[must_use]
    pub fn of_open(flags: c_int, path: &str) -> Self {
        if flags & O_CREAT != 0 && (flags & O_EXCL != 0 || path.ends_with('/')) {
            Self::Name
        } else if flags & O_NOFOLLOW != 0 {
            Self::Link
        } else {
            Self::Target
        }
    }
}

/// What another file system has at a path that is not on the disk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Mounted {
    /// Nothing.
    Absent,
    /// A folder.
    Folder,
    /// A symbolic link to this path.
    Symlink(String),
    /// Any other file.
    File,
}

/// A place in a folder that exists.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Found {
    /// Its name from the root, without `.`, `..` and symbolic links.
    pub path: String,
    /// What is there.
    pub file: Option<FileId>,
    /// Whether the path has ended with a slash, so that it means a folder.
    pub(super) has_slash: bool,
    /// Whether it has ended with `.` or `..`, which cannot be removed.
    pub(super) has_dots: bool,
    /// Who wants to use it.
    pub user: User,
}

impl Found {
    /// A place that is known without a search.
    #[must_use]
    pub fn new(path: &str, file: Option<FileId>) -> Self {
        Self { path: path.to_owned(), file, has_slash: false, has_dots: false, user: User::default() }
    }

    /// What is there.
    ///
    /// # Errors
    /// `ENOENT` if nothing is.
    pub fn existing(&self) -> Result<FileId, c_int> {
        self.file.ok_or(ENOENT)
    }
}

pub(super) fn check_length(path: &str) -> Result<(), c_int> {
    match path.len() {
        0 => Err(ENOENT),
        1..=LONGEST_PATH => Ok(()),
        _ => Err(ENAMETOOLONG),
    }
}

/// The names of a path, the last one first.
fn names(path: &str) -> impl Iterator<Item = String> {
    path.rsplit('/').filter(|name| !name.is_empty()).map(str::to_owned)
}

impl Tree {
    /// Follows a path, which begins in the folder `from` if it is relative. `is_mounted` says whether a path may lead
    /// through a folder that is not on this disk.
    ///
    /// # Errors
    /// `ENOENT`, `ENOTDIR` or `EACCES` for a folder on the way, `ELOOP`, and `ENAMETOOLONG`.
    pub fn resolve(
        &self,
        from: &str,
        path: &str,
        last: Last,
        is_mounted: impl Fn(&str) -> bool,
    ) -> Result<Found, c_int> {
        let mounted = |path: &str| if is_mounted(path) { Mounted::Folder } else { Mounted::Absent };
        self.resolve_as(User::default(), from, path, last, &mounted)
    }

    /// The same for any user, and through the symbolic links of other file systems.
    ///
    /// # Errors
    /// Those of [`resolve`](Self::resolve).
    pub fn resolve_as(
        &self,
        user: User,
        from: &str,
        path: &str,
        last: Last,
        mounted: &dyn Fn(&str) -> Mounted,
    ) -> Result<Found, c_int> {
        check_length(path)?;
        let mut here = if path.starts_with('/') { "/" } else { from }.to_owned();
        let mut left: Vec<String> = names(path).collect();
        let (mut links, mut has_slash, mut has_dots) = (0, path.ends_with('/'), false);
        while let Some(name) = left.pop() {
            self.allow_in(&user, &here, X_OK)?;
            has_dots = matches!(&*name, "." | "..");
            let next = match &*name {
                "." => continue,
                ".." => folder_of(&here).to_owned(),
                _ if name.len() > LONGEST_NAME => return Err(ENAMETOOLONG),
                _ => format!("{}/{name}", here.trim_end_matches('/')),
            };
            let is_last = left.is_empty();
            let needs_folder = !is_last || has_slash && last != Last::Name;
            let found = match self.at(&next).and_then(|file| self.kind(file)) {
                Some(FileKind::Symlink(target)) => Mounted::Symlink(target.clone()),
                Some(FileKind::Folder) => Mounted::Folder,
                Some(_) => Mounted::File,
                None => mounted(&next),
            };
            match found {
                Mounted::Symlink(target) if needs_folder || last == Last::Target => {
                    links += 1;
                    if links > MOST_LINKS {
                        return Err(ELOOP);
                    }
                    if target.starts_with('/') {
                        here = "/".to_owned();
                    }
                    has_slash |= is_last && target.ends_with('/');
                    left.extend(names(&target));
                }
                Mounted::File if needs_folder => return Err(ENOTDIR),
                Mounted::Absent if !is_last => return Err(ENOENT),
                _ => here = next,
            }
        }
        Ok(Found { file: self.at(&here), path: here, has_slash, has_dots, user })
    }
}
