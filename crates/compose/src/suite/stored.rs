//! Prepares this host for a stored scenario of a suite, which may come from another host or from older sources.

use std::path::Path;

use seedstorm_application::settings::Settings;

use crate::compile::{self, BINARIES, GUARDS};
use crate::toolchain::{LOCATIONS, Toolchain};
use crate::working_tree::{TREE, WorkingTree, real};

fn is_missing(path: &str) -> bool {
    path.starts_with('/') && !path.starts_with("/seedstorm/") && !Path::new(path).exists()
}

fn source_of<'a>(settings: &'a Settings, target: &str) -> Option<&'a Path> {
    settings.mounts.iter().find(|mount| mount.target == target).map(|mount| Path::new(&mount.source))
}

/// Compiles the tests of a machine again, and replaces its toolchain if this host lacks that. Returns notes.
///
/// # Errors
/// The tests do not compile, or the user has not agreed to the command that compiles them.
pub fn restore_host(project: &Path, settings: &mut Settings) -> Result<Vec<String>, String> {
    let mut notes = Vec::new();
    let (Some(stated), Some(root)) = (settings.from_host.clone(), source_of(settings, TREE)) else { return Ok(notes) };
    let tree = WorkingTree { root: real(&project.join(root)), directory: real(&project.join(&stated.directory)) };
    if source_of(settings, BINARIES).is_some_and(Path::is_relative) {
        notes.push("the test binaries come from the archive, so changes to their sources have no effect".to_owned());
    } else if !stated.build.is_empty() {
        compile::rebuild(&stated, &tree, settings)?;
    }
    let mut needed = settings.read_only.clone();
    needed.extend(settings.env.get("PATH").map_or("", String::as_str).split(':').map(str::to_owned));
    needed.extend(settings.mounts.iter().filter(|it| it.target != GUARDS).map(|it| it.source.clone()));
    if let Some(missing) = needed.iter().find(|path| is_missing(path)) {
        notes.push(format!("this machine has no {missing}, so the programs in its own PATH are used"));
        settings.read_only.retain(|path| !is_missing(path));
        settings.mounts.retain(|mount| mount.target == GUARDS || !is_missing(&mount.source));
        for name in LOCATIONS.iter().chain(&["PYTHONUSERBASE"]) {
            settings.env.remove(*name);
        }
        let words = shlex::split(&settings.command).unwrap_or_default();
        Toolchain::find(&tree, &words, None).apply(&words, settings);
    }
    if source_of(settings, GUARDS).is_some() {
        compile::add_guards(settings)?;
    }
    Ok(notes)
}
