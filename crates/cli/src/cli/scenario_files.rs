//! Finds the scenario files for the paths on the command line.

use std::collections::BTreeSet;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use super::console::Console;
use crate::sweep::is_sweep;
use seedstorm_campaign::campaign::UnusableFile;
use seedstorm_campaign::shipped;
use seedstorm_kernel::scenario::{Document, ScenarioError};

/// The error of a command that runs scenarios and is given a sweep.
pub(super) fn sweep_error() -> ScenarioError {
    ScenarioError::new("", "this is a sweep, not a scenario; run it with `seedstorm sweep`")
}

/// Refuses the other files that seedstorm reads or writes, and says what each is for.
pub(super) fn check_is_scenario(document: &Document) -> Result<(), ScenarioError> {
    let has = |field: &str| document.protocol().is_none() && document.value().get(field).is_some();
    let message = match () {
        () if has("cells") => "these are the results of a sweep, not a scenario; their page is index.html beside them",
        () if is_sweep(document) => return Err(document.add_place(sweep_error())),
        () if has("plan") => {
            "this is a reproducer, not a scenario; run it with `seedstorm replay`, or give its directory to `gate` with \
             --corpus"
        }
        () if has("profiles") => "this is a kill matrix, not a scenario; print it with `seedstorm bugs --matrix`",
        () if has("scenarios") => "these are the results of a gate, not a scenario; print them with `seedstorm merge`",
        () => return Ok(()),
    };
    Err(document.add_place(ScenarioError::new("", message)))
}

/// Loads a file, a built-in scenario, or standard input for `-`.
pub(super) fn load_or_read(path: &Path) -> Result<Document, ScenarioError> {
    const MAX_BYTES: u64 = 64 << 20;
    if path != Path::new("-") {
        return shipped::load(path);
    }
    let refuse = |why: String| ScenarioError { file: Some(STANDARD_INPUT.to_owned()), ..ScenarioError::new("", why) };
    let mut text = String::new();
    match io::stdin().take(MAX_BYTES).read_to_string(&mut text) {
        Err(error) => Err(refuse(format!("cannot be read: {error}"))),
        Ok(bytes) if bytes as u64 == MAX_BYTES => Err(refuse("a scenario has less than 64 MiB".to_owned())),
        Ok(_) => Document::named(STANDARD_INPUT, &text),
    }
}

const STANDARD_INPUT: &str = "standard input";

/// Says which of these paths stand for built-in directories. In CI, a missing directory may be a mistake.
pub(super) fn note_built_in(paths: &[PathBuf], console: &Console) {
    for path in paths.iter().filter(|path| !shipped::directory(path).is_empty()) {
        console.print_note(&format!("{} does not exist here, so the built-in directory is used", path.display()));
    }
}

/// The scenario files of these paths, without duplicates. A directory stands for all files that end in `.json` in it
/// and in its subdirectories, or for the built-in directory if it does not exist.
/// Files in the directory `except` are skipped, unless a path names them.
pub(super) fn files(paths: &[PathBuf], except: Option<&Path>) -> Vec<Result<PathBuf, UnusableFile>> {
    let mut files = all_files(paths);
    let mut seen = BTreeSet::new();
    let except = except.and_then(|folder| folder.canonicalize().ok());
    files.retain(|file| {
        let canonical =
            |file: &PathBuf| shipped::scenario(file).map(|(name, _)| name.into()).or_else(|| file.canonicalize().ok());
        let Some(canonical) = file.as_ref().ok().and_then(canonical) else { return true };
        let is_named = paths.iter().any(|path| file.as_ref() == Ok(path));
        let is_skipped = except.as_ref().is_some_and(|folder| canonical.starts_with(folder)) && !is_named;
        !is_skipped && seen.insert(canonical)
    });
    files
}

fn all_files(paths: &[PathBuf]) -> Vec<Result<PathBuf, UnusableFile>> {
    let mut files = Vec::new();
    for path in paths {
        let refuse = |error: String| UnusableFile {
            file: path.display().to_string(),
            error: format!("{}: {error}", path.display()),
        };
        if path == Path::new("-") {
            files.push(Err(refuse("only `run` reads standard input; save the scenario to a file".to_owned())));
            continue;
        }
        let built_in = shipped::directory(path);
        if !built_in.is_empty() {
            files.extend(built_in.into_iter().map(|name| Ok(name.into())));
            continue;
        }
        if !path.is_dir() {
            files.push(Ok(path.clone()));
            continue;
        }
        let mut found = Vec::new();
        match collect_json_files(path, &mut found) {
            Err(error) => files.push(Err(refuse(error.to_string()))),
            Ok(()) if found.is_empty() => {
                let built_in = shipped::scenario(path).map(|(name, _)| format!("; {name} is built in"));
                files.push(Err(refuse(format!(
                    "the directory contains no scenario (*.json){}",
                    built_in.unwrap_or_default()
                ))));
            }
            Ok(()) => files.extend(found.into_iter().map(Ok)),
        }
    }
    files
}

pub(super) fn collect_json_files(folder: &Path, files: &mut Vec<PathBuf>) -> io::Result<()> {
    let mut entries: Vec<PathBuf> =
        std::fs::read_dir(folder)?.map(|entry| entry.map(|entry| entry.path())).collect::<Result<_, _>>()?;
    entries.sort();
    for path in entries {
        if path.is_dir() {
            // Symbolic links to directories could form a cycle.
            if !path.is_symlink() {
                collect_json_files(&path, files)?;
            }
        } else if path.extension().is_some_and(|extension| extension == "json") && path.is_file() {
            files.push(path);
        }
    }
    Ok(())
}
