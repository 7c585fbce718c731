//! The changes of metadata that are not durable yet: names, lengths, owners and modes.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use seedstorm_base::time::{Span, Time};
use seedstorm_model::process::os::{DiskClock, FileSystem};

use super::change::Change;
use super::inode::FileId;
use super::tree::{Tree, folder_of};

/// What a change concerns.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Subject {
    /// The entries of the directory at this path.
    Directory(String),
    /// The attributes of a file.
    Inode(FileId),
    /// The paths of all directories, because one is renamed.
    AllPaths,
    /// A name of a file.
    Name(FileId),
    /// What it takes to read a file back: its existence, its length and its blocks.
    Extent(FileId),
}

impl Subject {
    /// Whether changes of it become durable in their order, also without a common journal.
    pub(super) fn is_ordered(&self) -> bool {
        matches!(self, Self::Directory(_) | Self::Inode(_) | Self::AllPaths)
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Entry {
    pub(super) sequence: u64,
    pub(super) change: Change,
    /// The first one is [ordered](Subject::is_ordered).
    pub(super) subjects: Vec<Subject>,
    /// The file whose earlier writes become durable with it.
    pub(super) data_first: Option<FileId>,
}

impl Entry {
    /// Whether it must keep its order with changes of these ordered subjects.
    pub(super) fn meets(&self, others: &BTreeSet<Subject>) -> bool {
        let has_paths = matches!(self.subjects[0], Subject::Directory(_));
        // Directories come first in the set.
        let others_have_paths = matches!(others.first(), Some(Subject::Directory(_)));
        self.subjects.iter().any(|subject| others.contains(subject))
            || has_paths && others.contains(&Subject::AllPaths)
            || others_have_paths && self.subjects.contains(&Subject::AllPaths)
    }

    pub(super) fn ordered_subjects(&self) -> impl Iterator<Item = Subject> {
        self.subjects.iter().filter(|subject| subject.is_ordered()).cloned()
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Journal {
    entries: VecDeque<Entry>,
    /// The names that were removed or renamed since the latest commit of everything.
    vacated: BTreeSet<String>,
    /// How many entries concern each subject.
    counts: BTreeMap<Subject, usize>,
    commits_at: Option<Time>,
    /// The number of the latest change before the latest commit of everything.
    pub(super) committed: u64,
}

/// `seen` is the tree before the change.
fn subjects(change: &Change, seen: &Tree) -> Vec<Subject> {
    let directory = |path: &str| Subject::Directory(folder_of(path).to_owned());
    match *change {
        Change::Create { ref path, file, .. } => vec![directory(path), Subject::Name(file), Subject::Extent(file)],
        Change::Link { ref path, file, .. } => vec![directory(path), Subject::Name(file)],
        Change::Remove { ref path, .. } => match seen.at(path) {
            Some(file) if seen.is_folder(file) => vec![directory(path), Subject::Directory(path.clone())],
            file => [directory(path)].into_iter().chain(file.map(Subject::Name)).collect(),
        },
        Change::Rename { ref from, ref to, .. } => {
            let file = seen.at(from);
            let all = file.filter(|&file| seen.is_folder(file)).map(|_| Subject::AllPaths);
            [directory(from), directory(to)].into_iter().chain(file.map(Subject::Name)).chain(all).collect()
        }
        Change::Exchange { ref paths, .. } => {
            let mut subjects: Vec<Subject> = paths.iter().map(|path| directory(path)).collect();
            for file in paths.iter().filter_map(|path| seen.at(path)) {
                subjects.push(Subject::Name(file));
                subjects.extend(seen.is_folder(file).then_some(Subject::AllPaths));
            }
            subjects
        }
        Change::SetLength { file, .. } | Change::Allocate { file, .. } | Change::Deallocate { file, .. } => {
            vec![Subject::Inode(file), Subject::Extent(file)]
        }
        Change::SetMode { file, .. }
        | Change::SetTimes { file, .. }
        | Change::SetOwner { file, .. }
        | Change::SetAttribute { file, .. }
        | Change::Close { file } => vec![Subject::Inode(file)],
        _ => unreachable!("it changes no metadata"),
    }
}

impl Journal {
    pub(super) fn entries(&self) -> &VecDeque<Entry> {
        &self.entries
    }

    pub(super) fn changes(&self) -> impl Iterator<Item = &Change> {
        self.entries.iter().map(|entry| &entry.change)
    }

    pub(super) fn add(&mut self, sequence: u64, change: &Change, data_first: Option<FileId>, seen: &Tree) {
        let subjects = subjects(change, seen);
        subjects.iter().for_each(|subject| *self.counts.entry(subject.clone()).or_default() += 1);
        if let Change::Remove { path, .. } | Change::Rename { from: path, .. } = change {
            self.vacated.insert(path.clone());
        }
        self.entries.push_back(Entry { sequence, change: change.clone(), subjects, data_first });
    }

    /// Starts the timer of the next commit, unless it runs.
    pub(super) fn begin(&mut self, clock: DiskClock) {
        let interval = Span::secs(if clock.file_system == FileSystem::Ext4 { 5 } else { 30 });
        self.commits_at.get_or_insert(clock.now + interval);
    }

    pub(super) fn is_due(&self, now: Time) -> bool {
        self.commits_at.is_some_and(|at| at <= now)
    }

    pub(super) fn concerns(&self, subject: &Subject) -> bool {
        self.counts.contains_key(subject)
    }

    /// Whether an entry removes or renames this name.
    pub(super) fn vacates(&self, name: &str) -> bool {
        let vacates = |change: &Change| match change {
            Change::Remove { path, .. } | Change::Rename { from: path, .. } => path == name,
            _ => false,
        };
        self.vacated.contains(name) && self.changes().any(vacates)
    }

    pub(super) fn has_just_created(&self, file: FileId) -> bool {
        matches!(self.entries.back().map(|entry| &entry.change), Some(Change::Create { file: created, .. }) if *created == file)
    }

    /// Removes all entries. `sequence` is the number of the latest change.
    pub(super) fn take_all(&mut self, sequence: u64) -> Vec<Entry> {
        std::mem::replace(self, Self { committed: sequence, ..Self::default() }).entries.into()
    }

    /// Removes the entries of an ordered subject, and those that must be durable before them.
    pub(super) fn take_for(&mut self, subject: Subject, file_system: FileSystem) -> Vec<Entry> {
        if matches!(subject, Subject::Inode(_)) {
            return self.take_for_inode(&subject, file_system);
        }
        if !self.concerns(&subject) && !self.concerns(&Subject::AllPaths) {
            return Vec::new();
        }
        let (mut needed, mut taken, mut left) = (BTreeSet::from([subject]), Vec::new(), Vec::new());
        while let Some(entry) = self.entries.pop_back() {
            if entry.meets(&needed) || file_system != FileSystem::Posix && !taken.is_empty() {
                needed.extend(entry.ordered_subjects());
                taken.push(entry);
            } else {
                left.push(entry);
            }
        }
        self.entries.extend(left.into_iter().rev());
        for entry in &taken {
            self.uncount(entry);
        }
        taken.reverse();
        taken
    }

    /// The same for an inode. Each write-back asks for this, so it avoids looking at all entries.
    fn take_for_inode(&mut self, inode: &Subject, file_system: FileSystem) -> Vec<Entry> {
        let mut taken = Vec::new();
        let mut place = self.entries.len();
        while self.concerns(inode) {
            place = match file_system {
                FileSystem::Posix => self.entries.range(..place).rposition(|it| it.subjects[0] == *inode).unwrap_or(0),
                FileSystem::Ext4 | FileSystem::Xfs => 0,
            };
            let Some(entry) = self.entries.remove(place) else { break };
            self.uncount(&entry);
            taken.push(entry);
        }
        if file_system == FileSystem::Posix {
            taken.reverse();
        }
        taken
    }

    fn uncount(&mut self, entry: &Entry) {
        for subject in &entry.subjects {
            match self.counts.get_mut(subject) {
                Some(count) if *count > 1 => *count -= 1,
                _ => _ = self.counts.remove(subject),
            }
        }
    }
}
