//! The names of all files, which can be searched in both directions.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Deref;

use super::inode::FileId;
use super::tree::folder_of;

/// It can be read as a map from paths to files.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Names {
    by_path: BTreeMap<String, FileId>,
    by_file: BTreeSet<(FileId, String)>,
    /// The files that are directories, except the root.
    directories: BTreeSet<FileId>,
    /// How many subdirectories each path has, if any.
    subdirectories: BTreeMap<String, u64>,
}

impl Names {
    /// Records whether a new file is a directory, before it gets a name.
    pub(super) fn declare(&mut self, file: FileId, is_directory: bool) {
        if is_directory {
            self.directories.insert(file);
        } else {
            self.directories.remove(&file);
        }
    }

    pub(super) fn subdirectories(&self, path: &str) -> u64 {
        self.subdirectories.get(path).copied().unwrap_or(0)
    }

    /// Returns the file that had this name before.
    pub(super) fn insert(&mut self, path: String, file: FileId) -> Option<FileId> {
        let before = self.remove(&path);
        if self.directories.contains(&file) {
            *self.subdirectories.entry(folder_of(&path).to_owned()).or_default() += 1;
        }
        self.by_file.insert((file, path.clone()));
        self.by_path.insert(path, file);
        before
    }

    pub(super) fn remove(&mut self, path: &str) -> Option<FileId> {
        let (path, file) = self.by_path.remove_entry(path)?;
        if self.directories.contains(&file) {
            match self.subdirectories.get_mut(folder_of(&path)) {
                Some(count) if *count > 1 => *count -= 1,
                _ => _ = self.subdirectories.remove(folder_of(&path)),
            }
        }
        self.by_file.remove(&(file, path));
        Some(file)
    }

    /// Removes all names below a directory other than the root, and returns them.
    pub(super) fn take_below(&mut self, directory: &str) -> Vec<(String, FileId)> {
        // The character after the slash is the zero.
        let below = self.by_path.range(format!("{directory}/")..format!("{directory}0"));
        let below: Vec<(String, FileId)> = below.map(|(path, file)| (path.clone(), *file)).collect();
        for (path, _) in &below {
            self.remove(path);
        }
        below
    }

    pub(super) fn of(&self, file: FileId) -> impl Iterator<Item = &str> {
        self.by_file.range((file, String::new())..).map_while(move |(it, path)| (*it == file).then_some(path.as_str()))
    }
}

impl Deref for Names {
    type Target = BTreeMap<String, FileId>;

    fn deref(&self) -> &Self::Target {
        &self.by_path
    }
}
