//! The settings of a program that a container runtime would apply: mounts, the working directory and limits.

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use seedstorm_machine::files::is_in;
use seedstorm_machine::image::Image;

use crate::abi::encode_path;
use crate::project;

/// A file or a directory of the host that guests see at another path. Their changes never reach the host.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Mount {
    /// The absolute path on the host, without symbolic links.
    pub source: PathBuf,
    /// The absolute path in the guest.
    pub target: String,
    /// Whether changes fail with `EROFS`.
    pub is_read_only: bool,
}

/// A directory or a file whose changes other machines see too.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct SharedVolume {
    /// The name by which all machines know it.
    pub name: String,
    /// The absolute path in the guest. It is also that of a mount or of a volume.
    pub target: String,
    /// Whether changes fail with `EROFS`.
    pub is_read_only: bool,
}

/// The default is an ordinary process on a machine of its own.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Container {
    /// The image that replaces the installed system.
    pub image: Option<Arc<Image>>,
    /// The image from which private volumes have got their files, if an upgrade has replaced that.
    pub first_image: Option<Arc<Image>>,
    /// Further directories that exist even if the image lacks them.
    pub directories: Vec<String>,
    /// Where the program starts, instead of `/root`. If this is set, the program is looked for in its own `PATH` first.
    pub working_directory: Option<String>,
    /// The bind mounts.
    pub mounts: Vec<Mount>,
    /// What all machines of the run mount. These files keep the order of their modification times.
    pub all_mounts: Vec<Mount>,
    /// The directories of volumes, which hide what bind mounts have there.
    pub volumes: Vec<String>,
    /// The mounts and the volumes that are shared with other machines.
    pub shared: Vec<SharedVolume>,
    /// The supplementary groups of its programs.
    pub groups: Vec<u32>,
    /// The directories that hide all that is installed there.
    pub tmpfs: Vec<String>,
    /// Those of them whose files cannot be executed.
    pub noexec: Vec<String>,
    /// Those of them that hold only this many bytes.
    pub tmpfs_sizes: Vec<(String, u64)>,
    /// The volumes that hide what the image has there.
    pub empty_volumes: Vec<String>,
    /// The private volumes and `tmpfs` in which changes fail with `EROFS`.
    pub read_only_volumes: Vec<String>,
    /// If the root file system is read-only: the directories that can be changed all the same.
    pub writable: Option<Vec<String>>,
    /// Resources of `setrlimit`, each with its soft and its hard limit.
    pub limits: Vec<(u32, [u64; 2])>,
    /// Whether the program is process 1, which adopts orphans, and ignores a stop signal that it does not handle.
    pub lacks_init: bool,
    /// The signal that asks it to exit, instead of `SIGTERM`.
    pub stop_signal: Option<i32>,
    /// Whether the standard streams of the program are a terminal.
    pub has_terminal: bool,
    /// Whether its standard input is a pipe that stays open, instead of `/dev/null`.
    pub has_open_input: bool,
    /// Whether the machine stands for the host. The host's path of the project is then a symbolic link to its mount.
    pub is_host: bool,
    /// Whether it has the details of a Docker container: `/.dockerenv`, `localhost` as `::1`, no other address of
    /// version 6, the modes of mounted files, and a process 1 that only gets the signals which it handles.
    pub is_docker: bool,
    /// Whether the program runs as it does in the user's terminal. The project's files keep their modes, and if the
    /// program exits with 0, the processes that it has left in the background take its place.
    pub is_procfile_line: bool,
    /// What is added to the ids of its processes and threads.
    pub id_offset: u32,
}

impl Container {
    /// The innermost mount that a guest's path is in.
    pub(crate) fn mount_at(&self, path: &str) -> Option<&Mount> {
        let mount =
            self.mounts.iter().filter(|mount| is_in(path, &mount.target)).max_by_key(|mount| mount.target.len());
        mount.filter(|mount| self.volume_at(path).is_none_or(|volume| volume.len() < mount.target.len()))
    }

    /// The innermost volume or `tmpfs` that a guest's path is in.
    fn volume_at(&self, path: &str) -> Option<&String> {
        self.volumes.iter().chain(&self.tmpfs).filter(|it| is_in(path, it)).max_by_key(|it| it.len())
    }

    /// Whether a path is in a volume or a `tmpfs`.
    pub(crate) fn is_volume(&self, path: &str) -> bool {
        self.volume_at(path).is_some() && self.mount_at(path).is_none()
    }

    /// Whether a path is in a `tmpfs` whose files cannot be executed.
    pub(crate) fn forbids_execution(&self, path: &str) -> bool {
        self.volume_at(path).is_some_and(|volume| self.noexec.contains(volume)) && self.is_volume(path)
    }

    /// Whether a volume or a `tmpfs` is mounted at this path.
    pub(crate) fn is_volume_root(&self, path: &str) -> bool {
        self.is_volume(path) && self.volume_at(path).is_some_and(|volume| volume == path)
    }

    /// The paths that are entries of the bind mounts around them, even if the host has nothing there.
    pub(crate) fn mount_points(&self) -> impl Iterator<Item = &String> {
        let volumes = self.volumes.iter().chain(&self.tmpfs).filter(|_| self.is_docker);
        self.mounts.iter().map(|mount| &mount.target).chain(volumes)
    }

    /// The mount point of the file system that a path is in, unless that is the root. Without an image, only shared
    /// volumes count, because other mounts may stand for files that a Dockerfile copies.
    pub(crate) fn mount_point(&self, path: &str) -> Option<&str> {
        let innermost = || self.mount_at(path).map(|mount| &mount.target).or(self.volume_at(path));
        (self.image.is_some() || self.shared_at(path).is_some()).then(innermost).flatten().map(String::as_str)
    }

    /// The index of the shared volume that a path is in, unless another mount covers it there.
    #[must_use]
    pub fn shared_at(&self, path: &str) -> Option<usize> {
        let innermost = || self.mount_at(path).map(|mount| &mount.target).or(self.volume_at(path));
        self.shared.iter().position(|it| is_in(path, &it.target) && innermost() == Some(&it.target))
    }

    /// Whether a volume or a `tmpfs` hides what is installed at this path. Most volumes show what an image has.
    pub(crate) fn hides(&self, path: &str) -> bool {
        let is_in_mount = |volume: &str| self.mounts.iter().any(|mount| is_in(volume, &mount.target));
        let hides = |volume: &String| {
            self.tmpfs.contains(volume)
                || self.empty_volumes.contains(volume)
                || self.image.is_none() && is_in_mount(volume)
        };
        self.volume_at(path).is_some_and(|it| hides(it) || self.shared_at(path).is_some())
            && self.mount_at(path).is_none()
    }

    /// The file of the host that a guest sees by this path.
    #[must_use]
    pub fn on_host(&self, path: &str) -> PathBuf {
        let Some(Mount { source, target, .. }) = self.mount_at(path) else { return project::on_host(path) };
        let rest = encode_path(path[target.len()..].trim_start_matches('/'));
        source.components().chain(Path::new(OsStr::from_bytes(&rest)).components()).collect()
    }

    /// The path by which a guest sees a file of the host, if it is in a mount.
    #[must_use]
    pub fn in_guest(&self, file: &Path) -> Option<String> {
        let seen = |mount: &Mount| {
            let path = Path::new(&mount.target).join(file.strip_prefix(&mount.source).ok()?);
            Some(project::text(&path.components().collect::<PathBuf>()))
        };
        self.mounts.iter().rev().filter_map(seen).find(|seen| self.on_host(seen) == file)
    }

    /// Whether a read-only root file system or a read-only volume forbids changes at this path.
    pub(crate) fn protects(&self, path: &str) -> bool {
        if let Some(volume) = self.shared_at(path) {
            return self.shared[volume].is_read_only;
        }
        if self.volume_at(path).is_some_and(|it| self.read_only_volumes.contains(it)) && self.mount_at(path).is_none() {
            return true;
        }
        let is_mounted = || ["/dev", "/proc", crate::sdk::DIRECTORY].iter().any(|own| is_in(path, own));
        self.writable.as_ref().is_some_and(|writable| {
            !writable.iter().any(|it| is_in(path, it)) && self.mount_at(path).is_none() && !is_mounted()
        })
    }
}
