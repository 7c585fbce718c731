//! Finds the scenario files for the paths on the command line.

use std::collections::BTreeSet;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use crate::report::files::REPRODUCER_SUFFIX;
use crate::sweep::is_sweep;
use crate::terminal::console::Console;
use crate::terminal::shell::{command, quote};
use seedstorm_campaign::campaign::{FREQUENCIES_FILE, UnusableFile};
use seedstorm_campaign::formats::{PROJECTS, has_version_line, is_yaml, is_yaml_scenario};
use seedstorm_campaign::shipped;
use seedstorm_kernel::scenario::{Document, Scenario, ScenarioError};

/// Refuses the other files that seedstorm reads or writes, and says what each is for.
pub fn check_is_scenario(document: &Document) -> Result<(), ScenarioError> {
    let has = |field: &str| document.protocol().is_none() && document.value().get(field).is_some();
    let with_file = |words: &str| {
        let file = document.file().filter(|&file| file != STANDARD_INPUT).unwrap_or("FILE");
        command(&format!("{words} {}", quote(file)))
    };
    let message = match () {
        () if has("cells") => {
            "these are the results of a sweep, not a scenario; their report is index.html in the same directory".into()
        }
        () if is_sweep(document) => format!("this is a sweep, not a scenario; run it with `{}`", with_file("sweep")),
        () if has("plan") => format!(
            "this is a reproducer, not a scenario; run it with `{}`, or give its directory to `gate` with --corpus",
            with_file("replay")
        ),
        () if has("profiles") => {
            format!("this is a kill matrix, not a scenario; print it with `{}`", with_file("bugs --matrix"))
        }
        () if has("scenarios") => {
            format!("these are the results of a gate, not a scenario; print them with `{}`", with_file("merge"))
        }
        () => return Ok(()),
    };
    Err(document.add_place(ScenarioError::new("", message)))
}

/// Loads a file, a built-in scenario, or standard input for `-`. `only` has the services of `--only`.
pub fn load_or_read(path: &Path, only: &[String]) -> Result<Document, Vec<ScenarioError>> {
    let document = if path == Path::new("-") { read_standard_input()? } else { shipped::load_only(path, only)? };
    shipped::check_only(&document, only).map_err(|error| vec![error])?;
    Ok(document)
}

fn read_standard_input() -> Result<Document, Vec<ScenarioError>> {
    const MAX_BYTES: u64 = 64 << 20;
    let refuse = |why: String| ScenarioError { file: Some(STANDARD_INPUT.to_owned()), ..ScenarioError::new("", why) };
    let mut text = String::new();
    let document = match io::stdin().take(MAX_BYTES).read_to_string(&mut text) {
        Err(error) => Err(refuse(format!("cannot be read: {error}"))),
        Ok(bytes) if bytes as u64 == MAX_BYTES => Err(refuse("a scenario must be smaller than 64 MiB".to_owned())),
        Ok(_) => Document::named(STANDARD_INPUT, &text).and_then(|it| PROJECTS.get().include_files(it)),
    };
    document.map_err(|error| vec![error])
}

/// Prints what the user should know about the files that a scenario was translated from.
pub fn note_origin(document: &Document, console: &Console) {
    document.origin().into_iter().flat_map(|origin| &origin.notes).for_each(|note| console.print_note(note));
}

/// Says which roles of services were inferred.
pub(crate) fn note_roles(document: &Document, completed: &Scenario, console: &Console) {
    for note in PROJECTS.get().notes(document, completed) {
        console.print_note(&note);
    }
}

/// The Compose file of a directory that has no scenarios, which the directory then stands for.
fn only_compose_file(directory: &Path) -> Option<PathBuf> {
    let file = PROJECTS.get().file_in(directory)?;
    let is_scenario = |path: &PathBuf| {
        let is_output = [REPRODUCER_SUFFIX, ".shrunk.json"].iter().any(|end| path.to_string_lossy().ends_with(end));
        *path != file && !is_output && shipped::load(path).is_ok_and(|it| it.protocol().is_some() || is_sweep(&it))
    };
    (!Listing::of(directory).ok()?.files.iter().any(is_scenario)).then_some(file)
}

const STANDARD_INPUT: &str = "standard input";

/// Says which of these paths stand for built-in directories, and which files in the others are left out. In CI, either
/// may be a mistake.
pub(crate) fn note_built_in(paths: &[PathBuf], console: &Console) {
    for path in paths.iter().filter(|path| !shipped::directory(path).is_empty()) {
        console.print_note(&format!("{} does not exist here, so the built-in directory is used", path.display()));
    }
    paths.iter().for_each(|path| note_built_in_file(path, console));
    let is_compose = |path: &&PathBuf| is_yaml(path) && !has_version_line(path);
    if paths.iter().filter(is_compose).count() > 1 {
        console.print_note("each Compose file runs by itself; to merge them, name them under `compose` in a scenario");
    }
    for path in paths.iter().filter(|path| only_compose_file(path).is_none()) {
        let left_out = Listing::of(path).map(|listing| listing.left_out).unwrap_or_default();
        let is_named = |file: &PathBuf| paths.contains(file);
        note_left_out(path, &left_out.into_iter().filter(|file| !is_named(file)).collect::<Vec<_>>(), console);
    }
}

/// Says so if the path of a file that does not exist stands for a built-in scenario.
pub(crate) fn note_built_in_file(path: &Path, console: &Console) {
    if let Some((name, _)) = shipped::scenario(path).filter(|_| path.extension().is_some()) {
        console.print_note(&format!("{} does not exist here, so the built-in {name} is used", path.display()));
    }
}

/// Names the entries of a directory that are not run.
pub(crate) fn note_left_out(folder: &Path, left_out: &[PathBuf], console: &Console) {
    const SHOWN: usize = 20;
    if left_out.is_empty() {
        return;
    }
    let name = |file: &PathBuf| file.strip_prefix(folder).unwrap_or(file).display().to_string();
    let more = (left_out.len() > SHOWN).then(|| format!("and {} more", left_out.len() - SHOWN));
    let names: Vec<String> = left_out.iter().take(SHOWN).map(name).chain(more).collect();
    let folder = folder.display();
    console.print_note(&format!(
        "{folder}: only scenarios in .json and .yaml files are run; left out: {}",
        names.join(", ")
    ));
}

/// The scenario files of these paths, without duplicates. A directory stands for its [`Listing`], which
/// includes its subdirectories, or for the built-in directory if it does not exist.
/// Files in the directory `except` are skipped, unless a path names them.
pub(crate) fn files(paths: &[PathBuf], except: Option<&Path>) -> Vec<Result<PathBuf, UnusableFile>> {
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
        if let Some(file) = if path.is_dir() { only_compose_file(path) } else { Some(path.clone()) } {
            files.push(Ok(file));
            continue;
        }
        match Listing::of(path).map(|listing| listing.files) {
            Err(error) => files.push(Err(refuse(error.to_string()))),
            Ok(found) if found.is_empty() => {
                let built_in = shipped::scenario(path).map(|(name, _)| format!("; {name} is built in"));
                files.push(Err(refuse(format!(
                    "the directory contains no scenario (*.json){}",
                    built_in.unwrap_or_default()
                ))));
            }
            Ok(found) => files.extend(found.into_iter().map(Ok)),
        }
    }
    files
}

/// What is in a directory and its subdirectories.
#[derive(Default)]
pub(crate) struct Listing {
    /// The files that end in `.json`, and the YAML files that are meant for seedstorm, in order.
    pub(crate) files: Vec<PathBuf>,
    /// The other entries, except for hidden ones and those that seedstorm writes itself. Those that look most like
    /// scenarios come first.
    pub(crate) left_out: Vec<PathBuf>,
}

impl Listing {
    pub(crate) fn of(folder: &Path) -> io::Result<Self> {
        let mut listing = Self::default();
        listing.add(folder)?;
        let looks_like_scenario = |path: &PathBuf| {
            let ending = path.extension().unwrap_or_default().to_string_lossy().to_lowercase();
            ["json", "jsonc", "json5", "yaml", "yml", "toml"].contains(&ending.as_str()) || path.is_dir()
        };
        listing.left_out.sort_by_cached_key(|path| !looks_like_scenario(path));
        Ok(listing)
    }

    fn add(&mut self, folder: &Path) -> io::Result<()> {
        let mut entries: Vec<PathBuf> =
            std::fs::read_dir(folder)?.map(|entry| entry.map(|entry| entry.path())).collect::<Result<_, _>>()?;
        entries.sort();
        for path in entries {
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            // Symbolic links to directories could form a cycle.
            if path.is_dir() && !path.is_symlink() {
                self.add(&path)?;
            } else if path.extension().is_some_and(|it| it == "json") && path.is_file() || is_yaml_scenario(&path) {
                self.files.push(path);
            } else if !name.starts_with('.') && name != FREQUENCIES_FILE && !name.ends_with(".report.html") {
                self.left_out.push(path);
            }
        }
        Ok(())
    }
}
