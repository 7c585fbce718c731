//! The working directory of seedstorm has the same path in all guests, so a run does not depend on where a project is
//! checked out. Its parent is there too, because programs look for `../lib`.

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use seedstorm_machine::files::is_in;

use crate::abi::{decode_path, encode_path};

/// The path by which guests see the working directory.
pub const DIRECTORY: &str = "/seedstorm/project";
const PARENT: &str = "/seedstorm";

/// A path of the host as a string, without any loss.
pub(crate) fn text(path: &Path) -> String {
    decode_path(path.as_os_str().as_bytes())
}

/// Whether a guest's path stands for one that is relative to the working directory.
pub(crate) fn contains(path: &str) -> bool {
    is_in(path, PARENT)
}

/// The path by which guests see a file that the user has named by a relative path. `file` is absolute, without `..`.
#[must_use]
pub fn in_guest(file: &Path) -> String {
    let here = std::env::current_dir().unwrap_or_default();
    // The root has the system in it, which stays where it is.
    let places = here.ancestors().filter(|place| place.parent().is_some()).zip([DIRECTORY, PARENT]);
    let seen = places.filter_map(|(place, seen)| Some(Path::new(seen).join(file.strip_prefix(place).ok()?)));
    let mut seen = seen.map(|seen| text(&seen.components().collect::<PathBuf>()));
    seen.find(|seen| on_host(seen) == file).unwrap_or_else(|| text(file))
}

/// The file of the host that a guest sees by this path.
#[must_use]
pub fn on_host(path: &str) -> PathBuf {
    let real = |path: &str| PathBuf::from(OsStr::from_bytes(&encode_path(path)));
    let Some((up, seen)) = [DIRECTORY, PARENT].into_iter().enumerate().find(|(_, seen)| is_in(path, seen)) else {
        return real(path);
    };
    let here = std::env::current_dir().unwrap_or_default();
    let place = here.ancestors().nth(up).unwrap_or(&here);
    place.components().chain(real(path[seen.len()..].trim_start_matches('/')).components()).collect()
}
