//! A copy of the files without the data that programs have written, on which a program can start in advance.
//!
//! The copy records which names are looked up. If other files give the same answers for these, the program would have
//! done the same on them.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::hash::{Hash, Hasher};
use std::rc::Rc;

use super::data::Data;
use super::inode::{FileId, FileKind, INSTALLED_AT, Inode, Times, is_initial_time};
use super::tree::{Tree, Usage};

/// What is recorded about a preview.
#[derive(Debug, Default)]
struct Lookups {
    /// The files whose data is left out.
    withheld: BTreeSet<FileId>,
    paths: RefCell<BTreeSet<String>>,
    listed: RefCell<BTreeSet<String>>,
    has_looked_up_data: Cell<bool>,
}

/// The record of a tree, if it is a preview. It is no part of the tree's value.
#[derive(Clone, Debug, Default)]
pub(super) struct Recorder(Option<Rc<Lookups>>);

impl PartialEq for Recorder {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for Recorder {}

impl Hash for Recorder {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

impl Lookups {
    #[cold]
    fn note(&self, set: &RefCell<BTreeSet<String>>, path: &str, found: &mut dyn Iterator<Item = FileId>) {
        set.borrow_mut().insert(path.to_owned());
        found.filter(|file| self.withheld.contains(file)).for_each(|_| self.has_looked_up_data.set(true));
    }
}

impl Recorder {
    pub(super) fn note_lookup(&self, path: &str, found: Option<FileId>) {
        self.0.iter().for_each(|it| it.note(&it.paths, path, &mut found.into_iter()));
    }

    pub(super) fn note_listing(&self, directory: &str, mut found: impl Iterator<Item = FileId>) {
        self.0.iter().for_each(|it| it.note(&it.listed, directory, &mut found));
    }
}

/// What a preview shows at a path.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Answer {
    Absent,
    Withheld,
    /// A file with its number of links.
    File(FileId, Box<Inode>, Option<Data>, u64),
    Listing(Vec<(String, Option<FileKind>, FileId)>),
}

/// The paths and the directories that a program has looked at in a preview, with what it would find there.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Observations([Vec<(String, Answer)>; 2]);

impl Observations {
    /// Whether a preview of these files gives the same answers.
    #[must_use]
    pub fn hold_for(&self, files: &Tree) -> bool {
        let [paths, listed] = &self.0;
        paths.iter().all(|(path, answer)| files.answer(path) == *answer)
            && listed.iter().all(|(path, answer)| files.listing(path) == *answer)
    }
}

impl Tree {
    /// Whether a file has data that a program has written. Directories, installed files, the whiteouts that hide such
    /// files, and compiled Python modules have none.
    fn is_withheld(&self, path: &str, file: FileId) -> bool {
        let is_written = |inode: &Inode| inode.kind != FileKind::Folder && !is_initial_time(inode.times.modified);
        self.inodes.get(&file).is_some_and(is_written) && !path.starts_with("//") && !path.contains("/__pycache__/")
    }

    fn answer(&self, path: &str) -> Answer {
        let Some((file, inode)) = self.at(path).and_then(|file| Some((file, self.inodes.get(&file)?))) else {
            return Answer::Absent;
        };
        if self.names_of(file).any(|name| self.is_withheld(name, file)) {
            return Answer::Withheld;
        }
        let times = if inode.kind == FileKind::Folder { Times::all(INSTALLED_AT) } else { inode.times };
        let links = self.status(file).map_or(0, |status| status.links);
        Answer::File(file, Box::new(Inode { times, ..inode.clone() }), self.data.get(&file).cloned(), links)
    }

    fn listing(&self, directory: &str) -> Answer {
        if self.entries(directory).any(|(_, file)| self.names_of(file).any(|name| self.is_withheld(name, file))) {
            return Answer::Withheld;
        }
        Answer::Listing(
            self.entries(directory).map(|(name, file)| (name.to_owned(), self.kind(file).cloned(), file)).collect(),
        )
    }

    /// A preview of these files. Its directories have fixed times, and its new files get numbers above `last_file`.
    #[must_use]
    pub fn preview(&self, last_file: FileId) -> Self {
        let withheld = self.names().filter(|&(path, file)| self.is_withheld(path, file)).map(|(_, file)| file);
        let (withheld, mut preview): (BTreeSet<FileId>, _) = (withheld.collect(), self.clone());
        preview.drop_nameless();
        preview.data.retain(|file, _| !withheld.contains(file));
        let directories = preview.inodes.values_mut().filter(|inode| inode.kind == FileKind::Folder);
        directories.for_each(|inode| inode.times = Times::all(INSTALLED_AT));
        // The usage would reveal something about the data that is left out.
        preview.usage = Usage::default();
        preview.add_inode("", last_file, &FileKind::File, 0, INSTALLED_AT);
        Self { recorder: Recorder(Some(Rc::new(Lookups { withheld, ..Lookups::default() }))), ..preview }
    }

    /// Whether it is a preview in which a program has looked up a file whose data is left out.
    #[must_use]
    pub fn has_looked_up_data(&self) -> bool {
        self.recorder.0.as_ref().is_some_and(|lookups| lookups.has_looked_up_data.get())
    }

    /// What has been looked up in this preview of the files `original`.
    #[must_use]
    pub fn observations(&self, original: &Self) -> Observations {
        let Some(lookups) = &self.recorder.0 else { return Observations(Default::default()) };
        let paths = lookups.paths.borrow().iter().map(|path| (path.clone(), original.answer(path))).collect();
        let listed = lookups.listed.borrow().iter().map(|path| (path.clone(), original.listing(path))).collect();
        Observations([paths, listed])
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::files::Change;

    fn with(mut tree: Tree, path: &str, kind: FileKind, text: &str) -> Tree {
        let (file, time) = (tree.new_file(), INSTALLED_AT + 1 + text.len() as i64);
        tree.apply(&Change::Create { path: path.to_owned(), file, kind, mode: 0o700, time });
        tree.apply(&Change::Write { file, at: 0, data: text.as_bytes().into(), time });
        tree
    }

    #[test]
    fn observations_hold_until_an_answer_would_differ() {
        let empty = with(with(Tree::default(), "/data", FileKind::Folder, ""), "/__pycache__", FileKind::Folder, "");
        let base = with(empty.clone(), "/__pycache__/a.pyc", FileKind::File, "code");
        let files = with(base.clone(), "/data/log", FileKind::File, "one");
        let preview = files.preview(1000);
        assert!(["/data", "/__pycache__/a.pyc"].iter().all(|path| preview.at(path).is_some()));
        assert!(preview.at("/pid").is_none() && !preview.has_looked_up_data() && preview.new_file() == 1001);
        assert!(preview.entries("/data").count() == 1 && preview.has_looked_up_data());

        let observed = preview.observations(&files);
        assert!(observed.hold_for(&with(base.clone(), "/data/other", FileKind::File, "two, three")));
        assert!(!observed.hold_for(&base), "the listing would not stop the program");
        assert!(!observed.hold_for(&with(files, "/pid", FileKind::File, "7")));
        let torn = with(empty, "/__pycache__/a.pyc", FileKind::File, "co\0\0");
        assert!(!observed.hold_for(&with(torn, "/data/log", FileKind::File, "one")));
    }
}
