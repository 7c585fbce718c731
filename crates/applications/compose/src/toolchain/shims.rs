//! Asks version managers such as pyenv and asdf which programs their shims stand for.
//!
//! A shim would start dozens of processes in every run, and read settings that the machine does not have.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use crate::working_tree::entries;

/// About how many unnamed programs a manager is asked at most. Each question starts a process.
const MOST_QUESTIONS: usize = 40;
/// The version managers that have the command `which`.
const MANAGERS: [&str; 8] = ["asdf", "goenv", "jenv", "mise", "nodenv", "pyenv", "rbenv", "volta"];

/// Returns the directories of the programs that are selected in `working_directory`, first those with these names.
/// Returns `None` if `shims` has ordinary programs, or if its manager cannot be asked.
pub(super) fn resolve(shims: &Path, names: &[&str], working_directory: &Path) -> Option<Vec<PathBuf>> {
    let root = shims.parent().filter(|_| shims.ends_with("shims") || shims.ends_with(".volta/bin"))?;
    let manager = root.file_name()?.to_str()?.trim_start_matches('.');
    if !MANAGERS.contains(&manager) {
        return None;
    }
    let program = Some(root.join("bin").join(manager)).filter(|it| it.is_file()).unwrap_or_else(|| manager.into());
    let ask = |question: &[&str]| {
        let mut command = Command::new(&program);
        command.args(question).current_dir(working_directory).stdin(Stdio::null());
        // The shims themselves set this variable.
        let answer = command.env(format!("{}_ROOT", manager.to_uppercase()), root).output().ok()?;
        Some(String::from_utf8_lossy(if answer.status.success() { &answer.stdout } else { &[] }).trim().to_owned())
    };
    let mut active: Vec<PathBuf> = match manager {
        "asdf" | "volta" => Vec::new(),
        "mise" => ask(&["bin-paths"])?.lines().map(PathBuf::from).collect(),
        _ => ask(&["prefix"])?.split(':').map(|prefix| Path::new(prefix).join("bin")).collect(),
    };
    active.retain(|directory| directory.is_absolute() && directory.is_dir());
    let others = if active.is_empty() { entries(shims) } else { Vec::new() };
    let mut all = names.to_vec();
    all.extend(others.iter().filter_map(|shim| shim.file_name()?.to_str()));
    let (mut found, mut inactive): (Vec<PathBuf>, Vec<String>) = Default::default();
    let mut questions = 0;
    for name in all.iter().filter(|name| !name.contains('/') && shims.join(name).is_file()) {
        if found.iter().any(|directory| directory.join(name).is_file()) {
            continue;
        }
        // A shim of asdf lists the versions that have its program.
        let script = std::fs::read_to_string(shims.join(name)).unwrap_or_default();
        let versions: String = script.lines().filter(|line| line.starts_with("# asdf-plugin:")).collect();
        if !names.contains(name) && (questions >= MOST_QUESTIONS || inactive.contains(&versions)) {
            continue;
        }
        questions += 1;
        let file = PathBuf::from(ask(&["which", name])?);
        if file.is_file() {
            found.push(file.parent()?.to_owned());
        } else if !versions.is_empty() {
            inactive.push(versions);
        }
    }
    found.extend(active);
    Some(found)
}
