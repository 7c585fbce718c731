//! How a file is opened.

use std::io::{self, ErrorKind};
use std::path::Path;

use libc::c_int;
use seedstorm::process::site::Call;
use seedstorm_machine::files::{Last, UMASK};

use super::disk::{self, Disk, at_site};
use super::file::File;

/// As [`tokio::fs::OpenOptions`].
#[derive(Clone, Debug, Default)]
pub struct OpenOptions {
    read: bool,
    write: bool,
    append: bool,
    truncate: bool,
    create: bool,
    create_new: bool,
    mode: Option<u32>,
    custom_flags: c_int,
}

macro_rules! options {
    ($($name:ident: $about:literal),*) => { $(
        #[doc = $about]
        pub fn $name(&mut self, $name: bool) -> &mut Self {
            self.$name = $name;
            self
        }
    )* };
}

impl OpenOptions {
    /// Nothing is allowed.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    options! {
        read: "Whether the file can be read.",
        write: "Whether it can be written.",
        append: "Whether all writes go to its end.",
        truncate: "Whether it is emptied when it is opened.",
        create: "Whether it is created if there is none.",
        create_new: "Whether it must be created."
    }

    /// The permissions of a file that is created.
    pub fn mode(&mut self, mode: u32) -> &mut Self {
        self.mode = Some(mode);
        self
    }

    /// Further flags of `open`. A simulated disk heeds `O_NOFOLLOW`, `O_DIRECTORY`, `O_SYNC` and `O_DSYNC`, and those that
    /// the other options stand for.
    pub fn custom_flags(&mut self, flags: i32) -> &mut Self {
        self.custom_flags = flags;
        self
    }

    /// Opens a file.
    ///
    /// # Errors
    /// As for [`tokio::fs::OpenOptions::open`].
    pub async fn open(&self, path: impl AsRef<Path>) -> io::Result<File> {
        let Self { read, write, append, truncate, create, create_new, mode, custom_flags } = *self;
        let (path, mode) = (path.as_ref(), mode.unwrap_or(0o666));
        if disk::is_simulated() {
            let flags = self.flags().ok_or(ErrorKind::InvalidInput)?;
            if let Some(opened) = at_site((Call::Open, path), |disk| open(disk, path, flags, mode)).await {
                return opened;
            }
        }
        let mut real = tokio::fs::OpenOptions::new();
        real.read(read).write(write).append(append).truncate(truncate).create(create).create_new(create_new);
        real.mode(mode).custom_flags(custom_flags).open(path).await.map(File::real)
    }

    /// The flags of `open`; `None` if the options contradict each other.
    fn flags(&self) -> Option<c_int> {
        let access = match (self.read, self.write || self.append) {
            _ if self.append && self.truncate && !self.create_new => return None,
            (true, true) => libc::O_RDWR,
            (false, true) => libc::O_WRONLY,
            (true, false) if !(self.truncate || self.create || self.create_new) => libc::O_RDONLY,
            _ => return None,
        };
        let when = |is_set: bool, flags: c_int| if is_set { flags } else { 0 };
        let creation = when(self.create, libc::O_CREAT) | when(self.create_new, libc::O_CREAT | libc::O_EXCL);
        let writing = when(self.append, libc::O_APPEND) | when(self.truncate, libc::O_TRUNC);
        Some(access | creation | writing | self.custom_flags & !libc::O_ACCMODE)
    }
}

fn open(disk: Disk<'_>, path: &Path, flags: c_int, mode: u32) -> Result<File, c_int> {
    disk.0.faults.borrow().check_descriptor()?;
    if flags & libc::O_ACCMODE != libc::O_RDONLY {
        disk.0.faults.borrow().check_writable("/")?;
    }
    let found = disk.find(path, Last::of_open(flags, &path.to_string_lossy()))?;
    let (file, change) = disk.tree().open(&found, flags, mode & !UMASK, disk.now())?;
    disk.change(|_, _| Ok(change))?;
    Ok(File::simulated(disk, file, flags))
}
