//! What is known about a file: its type, permissions and times.

use std::fs::{self, FileType, Permissions};
use std::io;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::sync::LazyLock;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use libc::c_int;
use seedstorm_machine::files::{BLOCK, Change, FileId, FileTime, OWNER, Status, timespec};

use super::disk::Disk;

/// As [`std::fs::Metadata`], of which there are no simulated ones. It has [`MetadataExt`] too.
#[derive(Clone, Debug)]
pub struct Metadata(Kind);

#[derive(Clone, Debug)]
enum Kind {
    Real(fs::Metadata),
    Simulated(Status),
}

/// The type of a simulated file with this mode.
pub(super) fn type_of(mode: u32) -> FileType {
    // std makes its types only from real files. Each process has these three.
    static TYPES: LazyLock<[FileType; 3]> = LazyLock::new(|| {
        ["/proc", "/proc/self", "/proc/self/stat"]
            .map(|path| fs::symlink_metadata(path).expect("Linux has /proc").file_type())
    });
    let [folder, link, file] = *TYPES;
    match mode & libc::S_IFMT {
        libc::S_IFDIR => folder,
        libc::S_IFLNK => link,
        _ => file,
    }
}

fn system_time(time: FileTime) -> SystemTime {
    let distance = Duration::from_nanos(time.unsigned_abs());
    if time < 0 { UNIX_EPOCH - distance } else { UNIX_EPOCH + distance }
}

/// The nearest time that the disk can keep.
fn file_time(time: SystemTime) -> FileTime {
    let nanoseconds = |distance: Duration| FileTime::try_from(distance.as_nanos()).unwrap_or(FileTime::MAX);
    time.duration_since(UNIX_EPOCH).map_or_else(|before| -nanoseconds(before.duration()), nanoseconds)
}

/// Methods that ask a real file's metadata, and answer as given for the status of a simulated one.
macro_rules! answers {
    ($($(#[$about:meta])* $visible:vis fn $name:ident($status:pat) -> $type:ty = $answer:expr;)*) => { $(
        $(#[$about])*
        $visible fn $name(&self) -> $type {
            match &self.0 {
                Kind::Real(real) => real.$name(),
                Kind::Simulated($status) => $answer,
            }
        }
    )* };
}

impl Metadata {
    pub(super) fn of(disk: Disk<'_>, file: FileId) -> Result<Self, c_int> {
        disk.tree().status(file).map(|status| Self(Kind::Simulated(status)))
    }

    /// The length of the file in bytes.
    #[must_use]
    #[expect(clippy::len_without_is_empty, reason = "std's type has none either")]
    pub fn len(&self) -> u64 {
        self.size()
    }

    answers! {
        /// Its type.
        pub fn file_type(status) -> FileType = type_of(status.mode);
        /// Whether it is a file.
        pub fn is_file(status) -> bool = type_of(status.mode).is_file();
        /// Whether it is a folder.
        pub fn is_dir(status) -> bool = type_of(status.mode).is_dir();
        /// Whether it is a symbolic link.
        pub fn is_symlink(status) -> bool = type_of(status.mode).is_symlink();
        /// Its permissions.
        pub fn permissions(status) -> Permissions = Permissions::from_mode(status.mode);
        /// When it was last written.
        pub fn modified(status) -> io::Result<SystemTime> = Ok(system_time(status.times.modified));
        /// When it counts as read. Reading a simulated file does not move it.
        pub fn accessed(status) -> io::Result<SystemTime> = Ok(system_time(status.times.accessed));
        /// When it was created. Only a real disk may not know.
        pub fn created(status) -> io::Result<SystemTime> = Ok(system_time(status.times.created));
    }
}

impl MetadataExt for Metadata {
    answers! {
        fn dev(_) -> u64 = 1;
        fn ino(status) -> u64 = status.inode;
        fn mode(status) -> u32 = status.mode;
        fn nlink(status) -> u64 = status.links;
        fn uid(_) -> u32 = OWNER;
        fn gid(_) -> u32 = OWNER;
        fn rdev(_) -> u64 = 0;
        fn size(status) -> u64 = status.length;
        fn atime(status) -> i64 = timespec(status.times.accessed)[0];
        fn atime_nsec(status) -> i64 = timespec(status.times.accessed)[1];
        fn mtime(status) -> i64 = timespec(status.times.modified)[0];
        fn mtime_nsec(status) -> i64 = timespec(status.times.modified)[1];
        fn ctime(status) -> i64 = timespec(status.times.changed)[0];
        fn ctime_nsec(status) -> i64 = timespec(status.times.changed)[1];
        fn blksize(_) -> u64 = BLOCK;
        fn blocks(status) -> u64 = status.blocks();
    }
}

impl From<fs::Metadata> for Metadata {
    fn from(real: fs::Metadata) -> Self {
        Self(Kind::Real(real))
    }
}

/// Times for [`File::set_times`](super::File::set_times), as tokio's `FileTimes`.
#[derive(Clone, Debug, Default)]
#[must_use]
pub struct FileTimes {
    accessed: Option<SystemTime>,
    modified: Option<SystemTime>,
}

impl FileTimes {
    /// All times stay.
    pub fn new() -> Self {
        Self::default()
    }

    /// When the file counts as read.
    pub fn set_accessed(self, time: SystemTime) -> Self {
        Self { accessed: Some(time), ..self }
    }

    /// When it counts as written.
    pub fn set_modified(self, time: SystemTime) -> Self {
        Self { modified: Some(time), ..self }
    }

    pub(super) fn real(&self) -> fs::FileTimes {
        let times = self.accessed.into_iter().fold(fs::FileTimes::new(), fs::FileTimes::set_accessed);
        self.modified.into_iter().fold(times, fs::FileTimes::set_modified)
    }

    pub(super) fn change(&self, file: FileId, time: FileTime) -> Option<Change> {
        let (accessed, modified) = (self.accessed.map(file_time), self.modified.map(file_time));
        accessed.or(modified).map(|_| Change::SetTimes { file, accessed, modified, time })
    }
}
