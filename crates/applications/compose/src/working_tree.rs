//! Finds the part of the host's files that a command works in: its repository or its workspace.

use std::path::{Component, Path, PathBuf};

/// Where a machine has the working tree, wherever that is checked out.
pub(crate) const TREE: &str = "/seedstorm/project";

/// The files that mark the directory of a project or of a workspace.
#[rustfmt::skip]
pub(crate) const MANIFESTS: [&str; 14] = [
    "go.mod", "go.work", "Cargo.toml", "package.json", "pnpm-workspace.yaml", "pyproject.toml", "setup.py", "setup.cfg",
    "pytest.ini", "conftest.py", "pom.xml", "settings.gradle", "settings.gradle.kts", "Gemfile",
];

/// Both paths are absolute, and have no symbolic links.
#[derive(Clone)]
pub(crate) struct WorkingTree {
    pub(crate) root: PathBuf,
    /// The directory in which a command starts.
    pub(crate) directory: PathBuf,
}

impl WorkingTree {
    /// The tree around a directory. It is large enough for the project, if that is above the directory, and for those
    /// of the words that begin with `..`.
    pub(crate) fn around(directory: &Path, project: &Path, words: &[String]) -> Self {
        let (directory, project) = (real(directory), real(project));
        let above: Vec<&Path> = directory.ancestors().take_while(|it| !is_too_wide(it)).collect();
        let is_project = |it: &&Path| **it == project || MANIFESTS.iter().any(|name| it.join(name).is_file());
        let repository = above.iter().position(|it| it.join(".git").exists());
        let mut levels = repository.or_else(|| above.iter().rposition(is_project)).unwrap_or(0);
        for word in words.iter().filter(|word| directory.join(word).exists()) {
            levels = levels.max(Path::new(word).components().take_while(|it| *it == Component::ParentDir).count());
        }
        let root = above.get(levels).or(above.last()).map_or_else(|| directory.clone(), |it| it.to_path_buf());
        Self { root, directory }
    }

    /// The path by which a machine sees an absolute path of the host.
    pub(crate) fn in_guest(&self, path: &Path) -> String {
        match path.strip_prefix(&self.root) {
            Ok(rest) => text(Path::new(TREE).join(rest).components().as_path()),
            Err(_) => text(path),
        }
    }

    /// The directory of the command, and those above it in the tree.
    pub(crate) fn levels(&self) -> Vec<&Path> {
        self.directory.ancestors().take_while(|it| it.starts_with(&self.root)).collect()
    }

    /// Whether one of those directories has this file, or a subdirectory of the command's directory has.
    pub(crate) fn has(&self, name: &str) -> bool {
        self.levels().iter().any(|it| it.join(name).exists())
            || entries(&self.directory).iter().any(|it| it.join(name).exists())
    }
}

/// The value of one of seedstorm's own variables, unless it is empty.
pub(crate) fn path_variable(name: &str) -> Option<PathBuf> {
    std::env::var_os(name).filter(|value| !value.is_empty()).map(PathBuf::from)
}

/// Whether a directory has much that is unrelated to any one project, as the home directory and `/tmp` have.
pub(crate) fn is_too_wide(directory: &Path) -> bool {
    let shared = ["/home", "/root", "/srv", "/tmp", "/var/lib", "/var/log", "/var/tmp"];
    shared.iter().any(|it| Path::new(it).starts_with(directory))
        || path_variable("HOME").is_some_and(|home| home.starts_with(directory) || real(&home).starts_with(directory))
}

pub(crate) fn real(path: &Path) -> PathBuf {
    path.canonicalize().unwrap_or_else(|_| path.to_owned())
}

pub(crate) fn text(path: &Path) -> String {
    path.to_string_lossy().into_owned()
}

/// The entries of a directory, in order.
pub(crate) fn entries(directory: &Path) -> Vec<PathBuf> {
    let mut all = std::collections::BTreeSet::new();
    if let Ok(listing) = std::fs::read_dir(directory) {
        for entry in listing.flatten() {
            all.insert(text(&entry.path()));
        }
    }
    all.iter().map(PathBuf::from).collect()
}

/// The path that leads from a directory to another file or directory.
pub(crate) fn relative(directory: &Path, to: &Path) -> String {
    let (mut from, to, mut path) = (real(directory), real(to), String::new());
    while !to.starts_with(&from) && from.pop() {
        path += "../";
    }
    crate::paths::clean(&(path + &text(to.strip_prefix(&from).unwrap_or(&to))))
}
