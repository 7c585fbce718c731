//! Asks version managers such as pyenv and asdf which programs their shims stand for.
//!
//! A shim would start dozens of processes in every run, and read settings that the machine does not have.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// The version managers that have the command `which`.
const MANAGERS: [&str; 8] = ["asdf", "goenv", "jenv", "mise", "nodenv", "pyenv", "rbenv", "volta"];

/// Returns the directories of the programs with these names that are selected in `working_directory`. Returns `None` if
/// `shims` has ordinary programs, or if its manager cannot be asked.
pub(super) fn resolve(shims: &Path, names: &[&str], working_directory: &Path) -> Option<Vec<PathBuf>> {
    let root = shims.parent().filter(|_| shims.ends_with("shims") || shims.ends_with(".volta/bin"))?;
    let manager = root.file_name()?.to_str()?.trim_start_matches('.');
    if !MANAGERS.contains(&manager) {
        return None;
    }
    let program = Some(root.join("bin").join(manager)).filter(|it| it.is_file()).unwrap_or_else(|| manager.into());
    let mut found: Vec<PathBuf> = Vec::new();
    for name in names.iter().filter(|name| !name.contains('/') && shims.join(name).is_file()) {
        if found.iter().any(|directory| directory.join(name).is_file()) {
            continue;
        }
        let mut which = Command::new(&program);
        which.arg("which").arg(name).current_dir(working_directory).stdin(Stdio::null());
        // The shims themselves set this variable.
        let answer = which.env(format!("{}_ROOT", manager.to_uppercase()), root).output().ok()?;
        let file = PathBuf::from(String::from_utf8_lossy(&answer.stdout).trim());
        if answer.status.success() && file.is_file() {
            found.push(file.parent()?.to_owned());
        }
    }
    Some(found)
}
