//! Writes files atomically: first a temporary file, which is then renamed.

use std::io::{self, Write};
use std::path::Path;

/// Writes a file atomically: readers see either the old file or the complete new one.
///
/// # Errors
/// The file cannot be written.
pub fn write_atomically(path: &Path, content: impl AsRef<[u8]>) -> io::Result<()> {
    let mut file = temporary_file_in(parent_directory(path))?;
    file.write_all(content.as_ref())?;
    file.as_file().sync_all()?;
    file.persist(path)?;
    Ok(())
}

/// The directory that contains a path.
pub fn parent_directory(path: &Path) -> &Path {
    path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

/// Creates a temporary file in a directory, with the permissions of an ordinary new file.
///
/// # Errors
/// The directory does not exist or cannot be written to.
pub fn temporary_file_in(folder: &Path) -> io::Result<tempfile::NamedTempFile> {
    let mut builder = tempfile::Builder::new();
    builder.prefix(".seedstorm-");
    #[cfg(unix)]
    {
        use std::os::unix::fs::PermissionsExt;
        builder.permissions(std::fs::Permissions::from_mode(0o666));
    }
    builder.tempfile_in(folder)
}
