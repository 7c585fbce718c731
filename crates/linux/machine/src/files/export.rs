//! Lists the files of a directory with their content, for a user who wants to look at them.

use seedstorm_model::process::capture::{ExportedFile, FileContent};

use super::inode::{FileId, FileKind};
use super::path_text::encode_path;
use super::tree::{Tree, is_in};

/// The names that lead from a directory to a path in it.
#[must_use]
pub fn names_below(directory: &str, path: &str) -> Vec<Vec<u8>> {
    let below = path.strip_prefix(directory).unwrap_or(path);
    below.split('/').filter(|name| !name.is_empty()).map(|name| encode_path(name).into_owned()).collect()
}

impl Tree {
    /// A file under these names, unless it is a socket or a named pipe.
    #[must_use]
    pub fn exported(&self, file: FileId, names: Vec<Vec<u8>>) -> Option<ExportedFile> {
        let content = match self.kind(file)? {
            FileKind::File => FileContent::File(self.data.get(&file)?.written(), self.length(file)),
            FileKind::Folder => FileContent::Directory,
            FileKind::Symlink(target) => FileContent::Symlink(encode_path(target).into_owned()),
            FileKind::Socket | FileKind::Fifo => return None,
        };
        Some(ExportedFile { names, mode: self.mode_and_times(file)?.0, content })
    }

    /// Passes on all that is in a directory. Its parents need not be in this tree.
    ///
    /// # Errors
    /// Nothing is there.
    pub fn export(&self, directory: &str, each: &mut dyn FnMut(ExportedFile)) -> Result<(), String> {
        // A whiteout begins with two slashes.
        let is_meant = |path: &str| !path.starts_with("//") && (directory == "/" || is_in(path, directory));
        if self.at(directory).is_some_and(|file| !self.is_folder(file)) || !self.names().any(|(path, _)| is_meant(path))
        {
            return Err(format!("it has no directory {directory}"));
        }
        let inside = self.names().filter(|&(path, _)| is_meant(path) && path != directory);
        inside.filter_map(|(path, file)| self.exported(file, names_below(directory, path))).for_each(each);
        Ok(())
    }
}
