//! Prepares this host for a stored scenario of a suite, which may come from another host or from older sources.

use std::path::{Path, PathBuf};

use seedstorm_application::settings::Settings;

use crate::compile::{self, BINARIES, GUARDS};
use crate::toolchain::{LOCATIONS, Toolchain, is_executable, program_names, show_repository};
use crate::working_tree::{TREE, WorkingTree, path_variable, real, text};

fn is_missing(path: &str) -> bool {
    path.starts_with('/') && !path.starts_with("/seedstorm/") && !Path::new(path).exists()
}

fn source_of<'a>(settings: &'a Settings, target: &str) -> Option<&'a Path> {
    settings.mounts.iter().find(|mount| mount.target == target).map(|mount| Path::new(&mount.source))
}

/// Compiles the tests of a machine again, and replaces the parts of its toolchain that this host lacks.
///
/// Returns notes.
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
        notes.push(if repair_toolchain(&tree, settings) {
            format!("this machine has no {missing}, so the programs in its own PATH are used")
        } else {
            format!("this machine has no {missing}, so the run goes without it")
        });
    }
    show_repository(&tree, settings);
    if source_of(settings, GUARDS).is_some() {
        compile::add_guards(settings)?;
    }
    Ok(notes)
}

/// Whether a program or its directory comes with the operating system.
fn is_standard(path: &Path) -> bool {
    ["/usr", "/bin", "/sbin"].iter().any(|it| path.starts_with(it))
}

/// Removes the paths that this host lacks. Returns whether its own toolchain had to be added. Otherwise the variables
/// stay as they were recorded, so that the run repeats exactly.
fn repair_toolchain(tree: &WorkingTree, settings: &mut Settings) -> bool {
    let before = (settings.mounts.len(), settings.env.len());
    settings.read_only.retain(|path| !is_missing(path));
    settings.mounts.retain(|mount| mount.target == GUARDS || !is_missing(&mount.source));
    for name in LOCATIONS.iter().chain(&["PYTHONUSERBASE"]) {
        if settings.env.get(*name).is_some_and(|path| is_missing(path)) {
            settings.env.remove(*name);
        }
    }
    let mut words = shlex::split(&settings.command).unwrap_or_default();
    for setup in &settings.tests {
        words.extend(shlex::split(&setup.command).unwrap_or_default());
    }
    let on_host = |path: &str| tree.root.join(Path::new(path).strip_prefix(TREE).unwrap_or(path.as_ref()));
    let recorded: Vec<PathBuf> = settings.env.get("PATH").map_or("", String::as_str).split(':').map(on_host).collect();
    let mut path: Vec<String> = recorded.iter().filter(|it| !is_standard(it)).map(|it| text(it)).collect();
    path.extend(path_variable("PATH").map(|own| text(&own)));
    let toolchain = Toolchain::find(tree, &words, Some(&path.join(":")));
    let is_lost = |name: &&str| {
        let Some(new) = toolchain.program(name).filter(|_| !name.contains('/')) else { return false };
        // The system's program is no substitute for one that a missing directory may have had.
        let old = recorded.iter().find(|directory| is_executable(&directory.join(name)));
        old.is_none_or(|old| is_standard(old) && !is_standard(&new) && !recorded.iter().any(|it| it.join(name) == new))
    };
    let is_needed = before != (settings.mounts.len(), settings.env.len()) || program_names(&words).iter().any(is_lost);
    if is_needed {
        toolchain.apply(&words, settings);
    }
    is_needed
}
