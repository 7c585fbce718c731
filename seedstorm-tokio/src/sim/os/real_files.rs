//! The files of the real machine, which `std::fs` and the `tokio::fs` of libraries reach. A node may only read them.

use std::ffi::{CStr, c_char, c_int};

use libc::{gid_t, mode_t, timespec, uid_t};

use super::answer;
use super::refusals::refuse;
use crate::sim::host;

const INSTEAD: &str = "use `tokio::fs` with `extern crate seedstorm_tokio as tokio`, or `Service::in_processes`";

/// Devices that keep nothing of what is written to them.
const DEVICES: [&[u8]; 6] = [b"/dev/full", b"/dev/null", b"/dev/stderr", b"/dev/stdout", b"/dev/tty", b"/dev/zero"];

fn refuse_open_file() -> Option<c_int> {
    refuse(|| "changes a real file".to_owned(), INSTEAD)
}

/// # Safety
/// `path` must be a C string.
unsafe fn refuse_file(does: &str, path: *const c_char) -> Option<c_int> {
    let what = || {
        // SAFETY: as the caller guarantees.
        let path = unsafe { CStr::from_ptr(path) };
        format!("{does} the real file {:?}", path.to_string_lossy())
    };
    refuse(what, INSTEAD)
}

/// Reading real files, such as certificates, does no harm.
///
/// # Safety
/// `path` must be a C string.
unsafe fn refuse_to_open(path: *const c_char, flags: c_int) -> Option<c_int> {
    // SAFETY: as the caller guarantees.
    let name = unsafe { CStr::from_ptr(path) }.to_bytes();
    if name == b"/dev/urandom" || name == b"/dev/random" {
        // SAFETY: as the caller guarantees.
        return unsafe { refuse_file("takes random numbers from", path) };
    }
    let writes = flags & (libc::O_WRONLY | libc::O_RDWR | libc::O_CREAT | libc::O_TRUNC) != 0;
    if writes && !DEVICES.contains(&name) {
        // SAFETY: as the caller guarantees.
        return unsafe { refuse_file("writes to", path) };
    }
    let on_disk = format!("/{}", String::from_utf8_lossy(name).trim_start_matches("./").trim_start_matches('/'));
    if host::with(|host| host.files.borrow().at(&on_disk).is_some_and(|file| !host.files.borrow().is_folder(file)))? {
        // SAFETY: as the caller guarantees.
        return unsafe { refuse_file("looks for what it has written to its own disk in", path) };
    }
    None
}

answer! {
    /// Opens a file.
    fn open64(path: *const c_char, flags: c_int, mode: mode_t) -> c_int =>
        // SAFETY: the caller passes a C string.
        unsafe { refuse_to_open(path, flags) };

    /// Removes a file.
    fn unlink(path: *const c_char) -> c_int =>
        // SAFETY: the caller passes a C string.
        unsafe { refuse_file("removes", path) };

    /// Removes a file or a folder.
    fn unlinkat(folder: c_int, path: *const c_char, flags: c_int) -> c_int =>
        // SAFETY: the caller passes a C string.
        unsafe { refuse_file("removes", path) };

    /// Removes a folder.
    fn rmdir(path: *const c_char) -> c_int =>
        // SAFETY: the caller passes a C string.
        unsafe { refuse_file("removes", path) };

    /// Creates a folder.
    fn mkdir(path: *const c_char, mode: mode_t) -> c_int =>
        // SAFETY: the caller passes a C string.
        unsafe { refuse_file("creates", path) };

    /// Renames a file.
    fn rename(from: *const c_char, to: *const c_char) -> c_int =>
        // SAFETY: the caller passes a C string.
        unsafe { refuse_file("renames", from) };

    /// Opens a file, in code that is written in C.
    fn open(path: *const c_char, flags: c_int, mode: mode_t) -> c_int =>
        // SAFETY: the caller passes a C string.
        unsafe { refuse_to_open(path, flags) };

    /// Opens a file in a folder.
    fn openat(folder: c_int, path: *const c_char, flags: c_int, mode: mode_t) -> c_int =>
        // SAFETY: the caller passes a C string.
        unsafe { refuse_to_open(path, flags) };

    /// Opens a file in a folder.
    fn openat64(folder: c_int, path: *const c_char, flags: c_int, mode: mode_t) -> c_int =>
        // SAFETY: the caller passes a C string.
        unsafe { refuse_to_open(path, flags) };

    /// Gives a file another name.
    fn linkat(from: c_int, file: *const c_char, to: c_int, path: *const c_char, flags: c_int) -> c_int =>
        // SAFETY: the caller passes a C string.
        unsafe { refuse_file("creates", path) };

    /// Creates a symbolic link.
    fn symlink(target: *const c_char, path: *const c_char) -> c_int =>
        // SAFETY: the caller passes a C string.
        unsafe { refuse_file("creates", path) };

    /// Sets the permissions of a file.
    fn chmod(path: *const c_char, mode: mode_t) -> c_int =>
        // SAFETY: the caller passes a C string.
        unsafe { refuse_file("changes", path) };

    /// Sets the permissions of an open file.
    fn fchmod(fd: c_int, mode: mode_t) -> c_int => refuse_open_file();

    /// Sets the owner of a file.
    fn chown(path: *const c_char, user: uid_t, group: gid_t) -> c_int =>
        // SAFETY: the caller passes a C string.
        unsafe { refuse_file("changes", path) };

    /// Sets the owner of a symbolic link.
    fn lchown(path: *const c_char, user: uid_t, group: gid_t) -> c_int =>
        // SAFETY: the caller passes a C string.
        unsafe { refuse_file("changes", path) };

    /// Sets the owner of an open file.
    fn fchown(fd: c_int, user: uid_t, group: gid_t) -> c_int => refuse_open_file();

    /// Sets the times of an open file.
    fn futimens(fd: c_int, times: *const timespec) -> c_int => refuse_open_file();

    /// Sets the times of a file.
    fn utimensat(folder: c_int, path: *const c_char, times: *const timespec, flags: c_int) -> c_int =>
        refuse_open_file();
}
