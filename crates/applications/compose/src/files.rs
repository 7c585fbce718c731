//! Finds the files that make up a project: the Compose file, its override file, and the file for seedstorm.

use std::path::{Path, PathBuf};

/// The names under which Compose looks for a file, in order of preference.
pub const FILE_NAMES: [&str; 4] = ["compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"];

/// The names under which Compose looks for an override file, in order of preference.
const OVERRIDE_NAMES: [&str; 4] =
    ["compose.override.yml", "compose.override.yaml", "docker-compose.override.yml", "docker-compose.override.yaml"];

/// The file that has the settings of a project without a Compose file.
pub const SETTINGS_FILE: &str = "compose.seedstorm.yaml";

/// The Compose file of a directory.
#[must_use]
pub fn file_in(directory: &Path) -> Option<PathBuf> {
    FILE_NAMES.iter().map(|name| directory.join(name)).find(|file| file.is_file())
}

/// The file beside a Compose file that only seedstorm merges into it, such as `compose.seedstorm.yaml`. It need not
/// exist.
#[must_use]
pub fn own_file(file: &Path) -> PathBuf {
    own_files(file).into_iter().next().unwrap_or_else(|| with_seedstorm(file))
}

/// The files that are merged for a Compose file: itself, the override file that Compose adds to a file with a standard
/// name, and [`own_file`]. The latter stands for the same list.
#[must_use]
pub fn files_of(file: &Path) -> Vec<PathBuf> {
    let without_seedstorm = file.with_extension("").with_extension(file.extension().unwrap_or_default());
    let base = spellings(&without_seedstorm).into_iter().find(|base| base.is_file() && own_file(base) == file);
    let base = base.unwrap_or_else(|| file.to_owned());
    let mut files = vec![base.clone()];
    files.extend(override_files(&base).into_iter().next());
    files.extend(own_files(&base).into_iter().next());
    files
}

/// Returns a note for each file that is not merged because another one takes precedence.
pub(crate) fn notes(files: &[PathBuf]) -> Vec<String> {
    let mut notes = Vec::new();
    let Some(base) = files.first() else { return notes };
    for candidates in [override_files(base), own_files(base)] {
        let Some(chosen) = candidates.first().filter(|first| files.contains(first)) else { continue };
        for other in candidates.iter().filter(|other| !files.contains(other)) {
            notes.push(format!("{} is not merged, because {} takes precedence", other.display(), chosen.display()));
        }
    }
    notes
}

fn has_standard_name(file: &Path) -> bool {
    FILE_NAMES.iter().any(|name| file.ends_with(name))
}

fn with_seedstorm(file: &Path) -> PathBuf {
    let ending = file.extension().unwrap_or_default().to_string_lossy();
    file.with_extension(format!("seedstorm.{ending}"))
}

/// Returns the path of a file, followed by the other names that it could have.
fn spellings(file: &Path) -> Vec<PathBuf> {
    let mut all = match has_standard_name(file) {
        true => Vec::from(FILE_NAMES.map(|name| file.with_file_name(name))),
        false => vec![file.with_extension("yaml"), file.with_extension("yml")],
    };
    all.retain(|other| other != file);
    all.insert(0, file.to_owned());
    all
}

/// The existing files for seedstorm, best first, without those that are named after another existing Compose file.
fn own_files(file: &Path) -> Vec<PathBuf> {
    let names = spellings(file).into_iter().filter(|other| other == file || !other.is_file());
    names.map(|name| with_seedstorm(&name)).filter(|own| own.is_file()).collect()
}

/// The existing override files, best first. A file that Compose would not choose gets only those with its own stem.
fn override_files(file: &Path) -> Vec<PathBuf> {
    let is_default = file.parent().and_then(file_in).is_some_and(|default| default == file);
    let belongs = |other: &PathBuf| is_default || other.with_extension("").file_stem() == file.file_stem();
    let all = OVERRIDE_NAMES.iter().map(|name| file.with_file_name(name));
    all.filter(|other| has_standard_name(file) && belongs(other) && other.is_file()).collect()
}
