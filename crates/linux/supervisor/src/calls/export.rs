//! Lists a directory with its content as programs see it: the disk, over the installed files.

use seedstorm_machine::files::{Last, Mounted, encode_path, names_below};
use seedstorm_model::process::capture::{ExportedFile, FileContent};

use super::paths::{Node, is_of_kernel};
use crate::credentials::superuser;
use crate::machine::Machine;
use crate::root::Entry;
use crate::world::World;

/// Only the files of the kernel depend on the thread that looks at them.
const NO_THREAD: usize = usize::MAX;

impl<W: World> Machine<W> {
    /// Passes on the files in a directory. Of the root directory, these are only the files on the disk.
    ///
    /// # Errors
    /// There is no such directory.
    pub fn export(&self, directory: &str, each: &mut dyn FnMut(ExportedFile)) -> Result<(), String> {
        let is_generated = |path: &str| is_of_kernel(path) || path == "/dev";
        let node = |path: &str| if is_of_kernel(path) { Node::Absent } else { self.node(NO_THREAD, path) };
        let mounted = |path: &str| match node(path) {
            Node::Lower(Entry::Directory { .. }) => Mounted::Folder,
            Node::Lower(Entry::Symlink { target, .. }) => Mounted::Symlink(target),
            Node::Absent => Mounted::Absent,
            _ => Mounted::File,
        };
        let found = self.world.files().resolve_as(superuser(), "/", directory, Last::Target, &mounted).ok();
        let start = found.map(|it| it.path).filter(|path| !is_generated(path) && self.is_directory(&node(path)));
        let start = start.ok_or_else(|| format!("it has no directory {directory}"))?;
        if start == "/" {
            return self.world.files().export(&start, each);
        }
        let mut left = vec![start.clone()];
        while let Some(directory) = left.pop() {
            for path in self.list(NO_THREAD, &directory).into_keys().map(|name| format!("{directory}/{name}")) {
                let (node, names) = (node(&path), names_below(&start, &path));
                left.extend(self.is_directory(&node).then(|| path.clone()));
                self.exported(&path, node, names).into_iter().for_each(&mut *each);
            }
        }
        Ok(())
    }

    fn exported(&self, path: &str, node: Node, names: Vec<Vec<u8>>) -> Option<ExportedFile> {
        let (mode, content) = match node {
            Node::Disk(file) => return self.world.files().exported(file, names),
            Node::Lower(Entry::Directory { mode }) => (mode, FileContent::Directory),
            Node::Lower(Entry::Symlink { text, .. }) => (0o777, FileContent::Symlink(encode_path(&text).into_owned())),
            Node::Lower(Entry::File { mode, length }) => (mode, FileContent::File(self.root.read(path).ok()?, length)),
            _ => return None,
        };
        Some(ExportedFile { names, mode, content })
    }
}
