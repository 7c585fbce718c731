//! The names of all files, which can be searched in both directions.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Deref;

use super::inode::FileId;

/// It can be read as a map from paths to files.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Names {
    by_path: BTreeMap<String, FileId>,
    by_file: BTreeSet<(FileId, String)>,
}

impl Names {
    /// Returns the file that had this name before.
    pub(super) fn insert(&mut self, path: String, file: FileId) -> Option<FileId> {
        let before = self.remove(&path);
        self.by_file.insert((file, path.clone()));
        self.by_path.insert(path, file);
        before
    }

    pub(super) fn remove(&mut self, path: &str) -> Option<FileId> {
        let (path, file) = self.by_path.remove_entry(path)?;
        self.by_file.remove(&(file, path));
        Some(file)
    }

    pub(super) fn retain(&mut self, keeps: impl Fn(&str) -> bool) {
        self.by_path.retain(|path, _| keeps(path));
        self.by_file.retain(|(_, path)| keeps(path));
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

impl FromIterator<(String, FileId)> for Names {
    fn from_iter<I: IntoIterator<Item = (String, FileId)>>(all: I) -> Self {
        let by_path: BTreeMap<String, FileId> = all.into_iter().collect();
        Self { by_file: by_path.iter().map(|(path, file)| (*file, path.clone())).collect(), by_path }
    }
}
