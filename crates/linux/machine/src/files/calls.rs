//! Linux's rules for the calls that change names. Each returns the change that it comes to, which the caller makes, or
//! a number of `errno`. Where several errors apply, they have Linux's order.

use libc::{EBUSY, EEXIST, EINVAL, EISDIR, ELOOP, ENOENT, ENOTDIR, ENOTEMPTY, EPERM, R_OK, W_OK, c_int};

use super::change::Change;
use super::inode::{FileId, FileKind, FileTime};
use super::resolve::{Found, check_length};
use super::tree::{Tree, folder_of, is_in};

impl Tree {
    /// `open`. Returns the file, and the change that creates or empties it.
    ///
    /// # Errors
    /// The flags do not fit what is there, or its permissions.
    pub fn open(&self, at: &Found, flags: c_int, mode: u32, time: FileTime) -> Result<(FileId, Option<Change>), c_int> {
        let has = |flag: c_int| flags & flag == flag;
        let file = match at.file {
            _ if has(libc::O_CREAT) && at.has_slash => return Err(EISDIR),
            None if has(libc::O_CREAT) => {
                return Ok((self.new_file(), Some(self.create(at, FileKind::File, mode, time)?)));
            }
            Some(_) if has(libc::O_CREAT | libc::O_EXCL) => return Err(EEXIST),
            _ => at.existing()?,
        };
        let rights = match flags & libc::O_ACCMODE {
            libc::O_RDONLY if !has(libc::O_TRUNC) => R_OK,
            libc::O_WRONLY => W_OK,
            _ => R_OK | W_OK,
        };
        match self.kind(file).ok_or(ENOENT)? {
            FileKind::Folder if rights != R_OK || has(libc::O_CREAT) => return Err(EISDIR),
            kind if *kind != FileKind::Folder && has(libc::O_DIRECTORY) => return Err(ENOTDIR),
            FileKind::Socket => return Err(libc::ENXIO),
            FileKind::Symlink(_) => return Err(ELOOP),
            FileKind::Fifo => return self.allow_as(&at.user, file, rights).map(|()| (file, None)),
            FileKind::File | FileKind::Folder => self.allow_as(&at.user, file, rights)?,
        }
        Ok((file, has(libc::O_TRUNC).then_some(Change::SetLength { file, length: 0, time })))
    }

    /// `mkdir`.
    ///
    /// # Errors
    /// The name is taken, or its folder cannot be written.
    pub fn make_folder(&self, at: &Found, mode: u32, time: FileTime) -> Result<Change, c_int> {
        self.create(at, FileKind::Folder, mode & 0o1777, time)
    }

    /// `bind` of a Unix socket.
    ///
    /// # Errors
    /// The name is taken, or its folder cannot be written.
    pub fn make_socket(&self, at: &Found, mode: u32, time: FileTime) -> Result<Change, c_int> {
        self.create(at, FileKind::Socket, mode, time)
    }

    /// `symlink`. The target need not exist.
    ///
    /// # Errors
    /// The name is taken, or its folder cannot be written.
    pub fn symlink(&self, target: &str, at: &Found, time: FileTime) -> Result<Change, c_int> {
        check_length(target)?;
        self.create(at, FileKind::Symlink(target.to_owned()), 0o777, time)
    }

    /// `readlink`.
    ///
    /// # Errors
    /// No symbolic link is there.
    pub fn read_link(&self, at: &Found) -> Result<&str, c_int> {
        match self.kind(at.existing()?) {
            Some(FileKind::Symlink(target)) => Ok(target),
            _ => Err(EINVAL),
        }
    }

    /// `link`.
    ///
    /// # Errors
    /// The file is missing or a folder, the name is taken, or its folder cannot be written.
    pub fn link(&self, from: &Found, to: &Found, time: FileTime) -> Result<Change, c_int> {
        let file = from.existing()?;
        self.allow_new(to, false)?;
        if self.is_folder(file) {
            return Err(EPERM);
        }
        // An open file that has lost its last name gets no other.
        self.names_of(file).next().ok_or(ENOENT)?;
        Ok(Change::Link { path: to.path.clone(), file, time })
    }

    /// `rmdir` if a folder is meant, otherwise `unlink`.
    ///
    /// # Errors
    /// Nothing or something else is there, it is not empty, or its folder cannot be written.
    pub fn remove(&self, at: &Found, is_folder: bool, time: FileTime) -> Result<Change, c_int> {
        let file = at.existing()?;
        if is_folder && at.has_dots {
            return Err(EINVAL);
        }
        if at.has_slash && !self.is_folder(file) {
            return Err(ENOTDIR);
        }
        self.allow_in(&at.user, folder_of(&at.path), W_OK)?;
        match (is_folder, self.is_folder(file)) {
            (true, false) => Err(ENOTDIR),
            (false, true) => Err(EISDIR),
            _ if at.path == "/" => Err(EBUSY),
            _ if self.entries(&at.path).next().is_some() => Err(ENOTEMPTY),
            _ => Ok(Change::Remove { path: at.path.clone(), time }),
        }
    }

    /// `rename`. Nothing changes if both names are those of one file.
    ///
    /// # Errors
    /// Nothing is there, one contains the other, what has the new name cannot be removed, or a folder cannot be
    /// written.
    pub fn rename(&self, from: &Found, to: &Found, time: FileTime) -> Result<Option<Change>, c_int> {
        if [from, to].iter().any(|it| it.has_dots || it.path == "/") {
            return Err(EBUSY);
        }
        let file = from.existing()?;
        let is_folder = self.is_folder(file);
        match to.file {
            _ if !is_folder && (from.has_slash || to.has_slash) => return Err(ENOTDIR),
            Some(other) if other == file => return Ok(None),
            _ if is_in(&to.path, &from.path) => return Err(EINVAL),
            _ if is_in(&from.path, &to.path) => return Err(ENOTEMPTY),
            _ => self.allow_in(&from.user, folder_of(&from.path), W_OK)?,
        }
        match to.file {
            Some(_) => _ = self.remove(to, is_folder, time)?,
            None => self.allow_new(to, is_folder)?,
        }
        if is_folder && folder_of(&from.path) != folder_of(&to.path) {
            // Its `..` changes.
            self.allow_as(&from.user, file, W_OK)?;
        }
        Ok(Some(Change::Rename { from: from.path.clone(), to: to.path.clone(), time }))
    }

    /// `renameat2` with `RENAME_EXCHANGE`. Nothing changes if both names are those of one file.
    ///
    /// # Errors
    /// One is missing or contains the other, or a directory cannot be written.
    pub fn exchange(&self, one: &Found, other: &Found, time: FileTime) -> Result<Option<Change>, c_int> {
        if [one, other].iter().any(|it| it.has_dots || it.path == "/") {
            return Err(EBUSY);
        }
        let both = [(one, one.existing()?), (other, other.existing()?)];
        if both.iter().any(|&(at, file)| at.has_slash && !self.is_folder(file)) {
            return Err(ENOTDIR);
        }
        if one.file == other.file {
            return Ok(None);
        }
        if is_in(&one.path, &other.path) || is_in(&other.path, &one.path) {
            return Err(EINVAL);
        }
        for (at, file) in both {
            self.allow_in(&at.user, folder_of(&at.path), W_OK)?;
            if self.is_folder(file) && folder_of(&one.path) != folder_of(&other.path) {
                self.allow_as(&at.user, file, W_OK)?;
            }
        }
        Ok(Some(Change::Exchange { paths: [one.path.clone(), other.path.clone()], time }))
    }

    /// `mknod`.
    ///
    /// # Errors
    /// The name is taken, or its folder cannot be written.
    pub fn create(&self, at: &Found, kind: FileKind, mode: u32, time: FileTime) -> Result<Change, c_int> {
        self.allow_new(at, kind == FileKind::Folder)?;
        Ok(Change::Create { path: at.path.clone(), file: self.new_file(), kind, mode, time })
    }

    fn allow_new(&self, at: &Found, is_folder: bool) -> Result<(), c_int> {
        match at.file {
            Some(_) => Err(EEXIST),
            None if at.has_dots || at.has_slash && !is_folder => Err(ENOENT),
            None => self.allow_in(&at.user, folder_of(&at.path), W_OK),
        }
    }
}
