//! Applies the layers of an image in order, which gives its tree of files.

use std::collections::{BTreeMap, BTreeSet};

use seedstorm_machine::files::{folder_of, joined};
use seedstorm_machine::image::{EntryKind, Image, ImageEntry};

use crate::layer::{Content, LayerEntry, MOST_PATH_BYTES, too_large};

const WHITEOUT: &str = ".wh.";
const OPAQUE: &str = ".wh..wh..opq";

pub(crate) struct Tree {
    image: Image,
    last_inode: u64,
    /// The paths that the present layer has written, with their parents. Whiteouts only affect lower layers.
    own: BTreeSet<String>,
    /// The bytes of these paths, and of their symbolic links.
    own_bytes: usize,
    /// The paths of devices and named pipes, which are left out with their hard links.
    special: BTreeSet<String>,
}

impl Tree {
    pub(crate) fn new(image: Image) -> Self {
        let mut tree = Self { image, last_inode: 0, own: BTreeSet::new(), own_bytes: 0, special: BTreeSet::new() };
        tree.add_directory("/");
        tree
    }

    pub(crate) fn apply(&mut self, layer: Vec<LayerEntry>) -> Result<(), String> {
        (self.own, self.own_bytes) = Default::default();
        layer
            .into_iter()
            .try_for_each(|it| if self.own_bytes > MOST_PATH_BYTES { Err(too_large()) } else { self.apply_entry(it) })
    }

    pub(crate) fn finish(mut self) -> Image {
        let mut links: BTreeMap<u64, u64> = BTreeMap::new();
        self.image.entries.values().for_each(|entry| *links.entry(entry.inode).or_default() += 1);
        self.image.entries.values_mut().for_each(|entry| entry.links = links[&entry.inode]);
        self.image
    }

    /// The directory that a path is in, without symbolic links, and its name.
    fn place<'a>(&self, path: &'a str) -> Result<(String, &'a str), String> {
        let (parent, name) = (folder_of(path), path.rsplit('/').next().unwrap_or_default());
        let directory = if self.is_directory(parent) { Some(parent.to_owned()) } else { self.image.resolve(parent) };
        Ok((directory.ok_or_else(|| format!("the symbolic links in {path:.200?} form a loop"))?, name))
    }

    fn is_directory(&self, path: &str) -> bool {
        self.image.entries.get(path).is_some_and(|entry| entry.kind == EntryKind::Directory)
    }

    fn apply_entry(&mut self, LayerEntry(given, content, mode, owner, modified): LayerEntry) -> Result<(), String> {
        let (directory, name) = self.place(&given)?;
        if name == OPAQUE {
            self.add_directory(&directory);
            self.remove_below(&directory, true);
            return Ok(());
        }
        if let Some(hidden) = name.strip_prefix(WHITEOUT).map(|name| joined(&directory, name)) {
            self.remove_below(&hidden, true);
            if !self.own.contains(&hidden) && hidden != "/" {
                self.image.entries.remove(&hidden);
            }
            return Ok(());
        }
        let path = joined(&directory, name);
        self.last_inode += 1;
        let new = |kind| Some(ImageEntry { kind, mode, owner, modified, inode: self.last_inode, links: 1 });
        let entry = match content {
            Content::Directory => new(EntryKind::Directory),
            _ if path == "/" => return Err("its root is not a directory".to_owned()),
            Content::File(digest, length) => new(EntryKind::File { digest: digest.digits().to_owned(), length }),
            Content::Symlink(text) => new(EntryKind::Symlink(text)),
            Content::Special => None,
            Content::HardLink(target) => {
                let target = self.place(&target).map(|(directory, name)| joined(&directory, name))?;
                let found = self.image.entries.get(&target).filter(|entry| entry.kind != EntryKind::Directory);
                if found.is_none() && !self.special.contains(&target) {
                    return Err(format!("the hard link {given:.200?} does not point to a file in the image"));
                }
                found.cloned()
            }
        };
        self.special.extend(entry.is_none().then(|| path.clone()));
        let link = if let Some(ImageEntry { kind: EntryKind::Symlink(text), .. }) = &entry { text.len() } else { 0 };
        self.own_bytes += path.len() + link;
        self.add_directory(&directory);
        if entry.as_ref().is_none_or(|entry| entry.kind != EntryKind::Directory) && self.is_directory(&path) {
            self.remove_below(&path, false);
        }
        match entry {
            Some(entry) => self.image.entries.insert(path.clone(), entry),
            None => self.image.entries.remove(&path),
        };
        self.own.insert(path);
        Ok(())
    }

    /// A layer need not list the directories that its entries are in.
    fn add_directory(&mut self, mut path: &str) {
        while !(self.own.contains(path) && self.is_directory(path)) {
            if !self.is_directory(path) {
                self.last_inode += 1;
                let (kind, inode) = (EntryKind::Directory, self.last_inode);
                let entry = ImageEntry { kind, mode: 0o755, owner: [0; 2], modified: 0, inode, links: 1 };
                self.image.entries.insert(path.to_owned(), entry);
            }
            self.own_bytes += path.len();
            self.own.insert(path.to_owned());
            path = folder_of(path);
        }
    }

    fn remove_below(&mut self, directory: &str, only_lower: bool) {
        let inside = joined(directory, "");
        let below =
            self.image.entries.range(inside.clone()..).map(|(path, _)| path).take_while(|it| it.starts_with(&inside));
        let paths: Vec<String> = below.filter(|path| !only_lower || !self.own.contains(*path)).cloned().collect();
        paths.iter().for_each(|path| _ = self.image.entries.remove(path));
    }
}
