//! Normalises paths without following links, and reads text files.

use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use crate::report::Report;
use seedstorm_yaml::syntax::{FILE_BYTES_MAX, FILE_TOO_LARGE};
use seedstorm_yaml::tree::Origin;

/// Removes `.`, `..` and repeated slashes as far as possible.
pub(crate) fn clean(path: &str) -> String {
    let is_absolute = path.starts_with('/');
    let mut parts: Vec<&str> = Vec::new();
    for part in path.split('/') {
        match part {
            "" | "." => {}
            ".." if parts.last().is_some_and(|last| *last != "..") => drop(parts.pop()),
            ".." if is_absolute => {}
            _ => parts.push(part),
        }
    }
    match (is_absolute, parts.join("/")) {
        (true, rest) => format!("/{rest}"),
        (false, rest) if rest.is_empty() => ".".to_owned(),
        (false, rest) => rest,
    }
}

/// Returns a host path from a file as an absolute path or relative to the project. `~` stays if `HOME` is not set.
pub(crate) fn resolve(origin: &Origin, path: &str) -> String {
    match path.strip_prefix('~') {
        Some(rest) => clean(&format!("{}/{rest}", origin.variables.get("HOME").map_or("~", String::as_str))),
        None if path.starts_with('/') => clean(path),
        None => clean(&format!("{}/{path}", origin.base)),
    }
}

/// Returns the path at which to open a result of [`resolve`].
pub(crate) fn on_host(directory: &Path, path: &str) -> PathBuf {
    if directory == Path::new(".") { PathBuf::from(path) } else { directory.join(path) }
}

/// Reads a file in UTF-8, or in UTF-16 with a byte order mark, and converts its line endings to `\n`.
pub(crate) fn read(path: &Path, report: &Report) -> io::Result<String> {
    let mut bytes = Vec::new();
    report.expansion.charge(4096).map_err(io::Error::other)?;
    File::open(path)?.take(FILE_BYTES_MAX as u64 + 1).read_to_end(&mut bytes)?;
    report.expansion.charge(bytes.len()).map_err(io::Error::other)?;
    if bytes.len() > FILE_BYTES_MAX {
        return Err(io::Error::other(FILE_TOO_LARGE));
    }
    let text = match bytes.as_slice() {
        [0xff, 0xfe, rest @ ..] => utf16(rest, u16::from_le_bytes)?,
        [0xfe, 0xff, rest @ ..] => utf16(rest, u16::from_be_bytes)?,
        _ => String::from_utf8(bytes).map_err(|error| {
            let line = error.as_bytes()[..error.utf8_error().valid_up_to()].split(|&byte| byte == b'\n').count();
            io::Error::other(format!("line {line} is not valid UTF-8; save the file as UTF-8"))
        })?,
    };
    Ok(text.trim_start_matches('\u{feff}').replace("\r\n", "\n").replace('\r', "\n"))
}

fn utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> io::Result<String> {
    let units: Vec<u16> = bytes.as_chunks().0.iter().map(|&pair| unit(pair)).collect();
    String::from_utf16(&units).map_err(|_| io::Error::other("it is not valid UTF-16; save the file as UTF-8"))
}

/// Describes a failure of [`read`].
pub(crate) fn unreadable(path: &Path, error: &io::Error) -> String {
    match error.kind() {
        io::ErrorKind::NotFound => format!("the file {} does not exist", path.display()),
        _ => format!("cannot read {}: {error}", path.display()),
    }
}
