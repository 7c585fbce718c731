//! Undoes the effect of a power failure on one file or directory. All other losses stay as they were drawn, so a run
//! with the result shows whether a failure needs this loss.

use super::Files;
use super::inode::FileId;
use super::tree::{Tree, folder_of};

impl Tree {
    fn copy_file(&mut self, from: &Self, file: FileId) {
        if let Some(inode) = from.inodes.get(&file) {
            self.inodes.insert(file, inode.clone());
            self.names.declare(file, from.is_folder(file));
        }
        if let Some(data) = from.data.get(&file) {
            self.data.entry(file).or_default();
            self.set_data(file, data);
        }
    }

    /// The paths of the entries of a directory.
    fn paths_in(&self, directory: &str) -> Vec<String> {
        let paths = self.names().map(|(path, _)| path);
        paths.filter(|&path| path != directory && folder_of(path) == directory).map(str::to_owned).collect()
    }
}

impl Files {
    /// A file gets the name and the content that it had `before`. A directory gets its entries, but their files have
    /// only what was durable.
    pub(super) fn restore_path(&mut self, before: &Self, path: &str) {
        let (disk, parent) = (&mut self.durable, folder_of(path));
        // An installed directory, such as `/var/lib`, is in neither tree.
        if before.seen.at(parent).is_some() && disk.at(parent).is_none() {
            return;
        }
        if let Some(file) = before.seen.at(path) {
            disk.copy_file(&before.seen, file);
            disk.names.insert(path.to_owned(), file);
        }
        for gone in disk.paths_in(path).iter().filter(|it| before.seen.at(it).is_none()) {
            disk.names.take_below(gone);
            disk.names.remove(gone);
        }
        for entry in before.seen.paths_in(path) {
            let Some(file) = before.seen.at(&entry) else { continue };
            if disk.kind(file).is_none() {
                disk.copy_file(&before.durable, file);
            }
            disk.names.insert(entry, file);
        }
        disk.drop_nameless();
        self.seen = self.durable.clone();
    }
}

#[cfg(test)]
mod tests {
    use seedstorm_model::process::Durable;

    use super::super::{Change, FileKind};
    use super::*;

    #[test]
    fn only_the_spared_path_gets_back_what_it_has_lost() {
        let mut before = Files::default();
        for (path, file) in [("/log", 1), ("/new", 2)] {
            before.apply(Change::Create { path: path.into(), file, kind: FileKind::File, mode: 0o600, time: 0 });
        }
        before.apply(Change::SyncAll);
        for file in [1, 2] {
            before.apply(Change::Write { file, at: 0, data: b"abc"[..].into(), time: 0 });
        }
        before.apply(Change::Rename { from: "/new".into(), to: "/data".into(), time: 0 });
        let lengths = |spared: &str| {
            let mut after = before.clone();
            after.lose_cache(true, &mut |_| 0);
            after.restore(&before, spared);
            ["/log", "/new", "/data"].map(|path| after.seen.at(path).map(|file| after.seen.length(file)))
        };
        assert_eq!(lengths("/log"), [Some(3), Some(0), None]);
        assert_eq!(lengths("/"), [Some(0), None, Some(0)]);
    }
}
