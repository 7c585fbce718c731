//! Programs of the user's own, which are not installed: what their machines must see of the real one.
//!
//! Of a user's folder, a machine sees only what looks like code. Programs list folders, so the results and reports that
//! come to lie there would change a run.

use std::collections::BTreeMap;
use std::fs;
use std::io::{BufRead, BufReader, Read};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use seedstorm_supervisor::{Command, project};

/// Where a machine looks for programs.
const PATH: &str = "/usr/local/bin:/usr/bin:/bin";

const ENDINGS: [&str; 16] =
    ["py", "rb", "js", "mjs", "cjs", "ts", "jar", "class", "java", "clj", "sh", "pl", "lua", "exs", "dll", "so"];

/// How deep, and at how many entries, code is looked for in a folder.
const DEPTH: u32 = 5;
const ENTRIES: usize = 2_000;

/// The code in folders, as this process has found it first.
static FOUND: Mutex<BTreeMap<PathBuf, Vec<String>>> = Mutex::new(BTreeMap::new());

fn has_ending(path: &Path) -> bool {
    path.extension().is_some_and(|ending| ENDINGS.iter().any(|known| ending == *known))
}

/// The entries of a directory that are not hidden, in order.
pub(crate) fn entries(folder: &Path) -> Vec<PathBuf> {
    let all = fs::read_dir(folder).into_iter().flatten().flatten();
    let mut all: Vec<PathBuf> =
        all.filter(|entry| !entry.file_name().to_string_lossy().starts_with('.')).map(|entry| entry.path()).collect();
    all.sort();
    all
}

/// Whether this is code, or a folder that has some within `left` entries.
fn is_code(path: &Path, depth: u32, left: &mut usize) -> bool {
    *left = left.saturating_sub(1);
    match fs::metadata(path) {
        Ok(it) if it.is_dir() => depth > 0 && entries(path).iter().any(|it| *left > 0 && is_code(it, depth - 1, left)),
        Ok(it) => {
            it.is_file() && (has_ending(path) || path.ends_with("package.json") || it.permissions().mode() & 0o100 != 0)
        }
        Err(_) => false,
    }
}

/// Whether the directories in this one belong to the system, or to other programs.
pub(crate) fn is_shared(folder: &Path) -> bool {
    ["/", "/tmp", "/var", "/var/tmp", "/home"].iter().any(|shared| folder == Path::new(shared))
}

fn code_in(folder: &Path) -> Vec<String> {
    let is_shared = is_shared(folder);
    let find = || {
        let code =
            entries(folder).into_iter().filter(|it| is_code(it, if is_shared { 0 } else { DEPTH }, &mut { ENTRIES }));
        code.map(|path| path.to_string_lossy().into_owned()).collect()
    };
    FOUND.lock().unwrap_or_else(PoisonError::into_inner).entry(folder.to_owned()).or_insert_with(find).clone()
}

/// The name or the path of the interpreter that a script's first line names. `None` if the file is no script.
pub(crate) fn interpreter_name(path: &Path) -> Option<String> {
    let mut line = Vec::new();
    BufReader::new(fs::File::open(path).ok()?.take(256)).read_until(b'\n', &mut line).ok()?;
    let line = String::from_utf8_lossy(line.strip_prefix(b"#!")?);
    let name = line.split_whitespace().find(|word| !word.ends_with("/env") && !word.starts_with('-'));
    Some(name.unwrap_or_default().to_owned())
}

/// The file of a program with this name or path. The system's own comes first: a version manager has only a script
/// in the user's `PATH`.
fn installed(name: &str) -> Option<PathBuf> {
    let find = |program: String| Command { program, ..Command::default() }.find().ok();
    let of_system = PATH.split(':').filter(|_| !name.contains('/')).find_map(|folder| find(format!("{folder}/{name}")));
    of_system.or_else(|| find(name.to_owned()))
}

/// Lets a command find an interpreter that is installed outside of the system, with all that belongs to it.
fn bring_interpreter(command: &mut Command, program: &Path) {
    let folder = program
        .parent()
        .filter(|folder| folder.ends_with("bin") && !PATH.split(':').any(|it| Path::new(it) == *folder));
    let Some(folder) = folder else { return };
    command.read_only.extend(folder.parent().into_iter().flat_map(code_in));
    set_default(command, "PATH=", &format!("{}:{PATH}", folder.display()));
}

fn set_default(command: &mut Command, name: &str, value: &str) {
    if !command.env.iter().any(|variable| variable.starts_with(name)) {
        command.env.push(format!("{name}{value}"));
    }
}

/// The path by which a machine sees what the user has named. An absolute or an empty path stays as it is.
pub(crate) fn seen_as(path: &str) -> String {
    let real = (!path.starts_with('/')).then(|| fs::canonicalize(path).or_else(|_| std::path::absolute(path)).ok());
    real.flatten().map_or_else(|| path.to_owned(), |real| project::in_guest(&real))
}

/// Makes the paths in a command absolute, and lets it read these files and the code around them. Relative ones begin
/// in `base`.
pub(crate) fn bring(command: &mut Command, base: &Path) {
    if command.program.contains('/') {
        command.program = base.join(&command.program).to_string_lossy().into_owned();
    }
    let Some(program) = installed(&command.program) else { return };
    let mut scripts = Vec::new();
    match interpreter_name(&program) {
        Some(name) => {
            installed(&name).into_iter().for_each(|it| bring_interpreter(command, &it));
            scripts.push(command.seen_as(&program));
        }
        None if !command.program.contains('/') => bring_interpreter(command, &program),
        None => {}
    }
    command.program = command.seen_as(&program);
    for arg in &mut command.args {
        let is_meant = arg == "." || arg.starts_with("./") || arg.starts_with("../") || has_ending(Path::new(arg));
        if let Some(path) = is_meant.then(|| fs::canonicalize(base.join(&*arg)).ok()).flatten() {
            *arg = if arg.starts_with('/') { path.to_string_lossy().into_owned() } else { project::in_guest(&path) };
            scripts.push(arg.clone());
        }
    }
    let here = std::env::current_dir().ok();
    for seen in scripts.into_iter().filter(|seen| !["/usr", "/bin"].iter().any(|it| Path::new(seen).starts_with(it))) {
        let script = project::on_host(&seen);
        let folder = if script.is_dir() { Some(script.as_path()) } else { script.parent() };
        let project = here.as_deref().filter(|here| script.starts_with(here) && here.parent().is_some());
        let code = folder.into_iter().chain(project).flat_map(code_in);
        let is_moved = script != Path::new(&seen);
        command.read_only.extend(code.map(|path| if is_moved { project::in_guest(Path::new(&path)) } else { path }));
        command.read_only.extend(script.is_file().then_some(seen));
    }
    // A power failure would tear the compiled modules, and Python would not start again.
    set_default(command, "PYTHONDONTWRITEBYTECODE=", "1");
    command.read_only.sort();
    command.read_only.dedup();
}

/// The directories in which a program and the target of its link are installed, such as a virtual environment.
pub(crate) fn installation(program: &Path) -> Vec<PathBuf> {
    let home = std::env::var_os("HOME").map(PathBuf::from);
    let prefix = |program: PathBuf| {
        let directory = program.parent().filter(|it| it.ends_with("bin") || it.ends_with("shims"))?;
        directory.parent().map(Path::to_owned).filter(|prefix| Some(prefix) != home.as_ref())
    };
    fs::canonicalize(program).into_iter().chain([program.to_owned()]).filter_map(prefix).collect()
}

pub(crate) fn real(path: &Path) -> PathBuf {
    let path = Path::new(".").join(path);
    fs::canonicalize(&path).or_else(|_| std::path::absolute(&path)).unwrap_or(path)
}

/// Lets a command read the installation of its program. If that was found only in seedstorm's own `PATH`, as in a
/// virtual environment that is active, its directory is added to the command's.
pub(crate) fn add_installation(command: &mut Command) {
    let path = command.env.last().and_then(|last| last.strip_prefix("PATH=")).map(str::to_owned);
    let Some(path) =
        path.filter(|_| command.container.working_directory.is_some() && command.container.image.is_none())
    else {
        return;
    };
    let Ok(found) = command.find() else { return };
    let Some(directory) = found.parent() else { return };
    let is_searched = path.split(':').any(|known| real(&command.container.on_host(known)) == directory);
    let seen = bring_directory(command, directory);
    if !is_searched && !command.program.contains('/') {
        command.env.pop();
        command.env.push(format!("PATH={seen}:{path}"));
    }
}

/// Lets a command read the programs in a directory, with their libraries and the interpreter that a virtual environment
/// links to. Returns the path by which it sees the directory.
pub(crate) fn bring_directory(command: &mut Command, directory: &Path) -> String {
    let is_system = |path: &Path| path.parent().is_none() || ["/usr", "/opt"].iter().any(|it| path.starts_with(it));
    let is_known = |path: &Path| command.read_only.iter().any(|known| Path::new(known) == path);
    let is_new = |path: &PathBuf| !is_system(path) && !is_known(path) && command.container.in_guest(path).is_none();
    let prefixes: Vec<PathBuf> = installation(&directory.join("python")).into_iter().filter(is_new).collect();
    command.read_only.extend(prefixes.iter().map(|path| path.to_string_lossy().into_owned()));
    command.container.in_guest(directory).unwrap_or_else(|| directory.to_string_lossy().into_owned())
}
