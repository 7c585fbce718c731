//! Turns settings into the mounts, the working directory, the search path and the limits of a command.

use std::fs;
use std::path::{Path, PathBuf};

use seedstorm_base::suggest::unknown_name;
use seedstorm_model::protocol::ParamError;
use seedstorm_supervisor::{Command, Container, Mount, project, signal_number};

use crate::local::installation;
use crate::settings::Settings;

/// Docker's default.
const SEARCH_PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/// The resources of `setrlimit`, in the order of their numbers.
const RESOURCES: [&str; 16] = [
    "cpu",
    "fsize",
    "data",
    "stack",
    "core",
    "rss",
    "nproc",
    "nofile",
    "memlock",
    "as",
    "locks",
    "sigpending",
    "msgqueue",
    "nice",
    "rtprio",
    "rttime",
];

fn real(path: &Path) -> PathBuf {
    let path = Path::new(".").join(path);
    fs::canonicalize(&path).or_else(|_| std::path::absolute(&path)).unwrap_or(path)
}

/// An absolute path in a machine, without `.` and without the links by which `/bin` and `/lib` lead to `/usr`.
pub(crate) fn guest_path(field: &str, path: &str) -> Result<String, ParamError> {
    let names: Vec<&str> = path.split('/').filter(|name| !["", "."].contains(name)).collect();
    if !path.starts_with('/') || names.is_empty() || names.contains(&"..") {
        let message = format!("{path:?} must be an absolute path below the root, such as \"/var/lib/app\"");
        return Err(ParamError::new(field, message));
    }
    let is_link = ["bin", "sbin", "lib", "lib64"].contains(&names[0]) && Path::new("/").join(names[0]).is_symlink();
    Ok(format!("{}/{}", if is_link { "/usr" } else { "" }, names.join("/")))
}

pub(crate) fn guest_paths(field: &str, paths: &[String]) -> Result<Vec<String>, ParamError> {
    paths.iter().map(|path| guest_path(field, path)).collect()
}

impl Settings {
    /// `is_container` mounts the project directory, and makes it the working directory.
    pub(crate) fn container(&self, is_container: bool) -> Result<Container, ParamError> {
        let project = is_container.then(|| ("", Ok(project::DIRECTORY.to_owned()), false));
        let given = self.mounts.iter().enumerate().map(|(n, mount)| {
            (mount.source.as_str(), guest_path(&format!("mounts[{n}].target"), &mount.target), mount.read_only)
        });
        let mounts = project.into_iter().chain(given).map(|(source, target, is_read_only)| {
            Ok(Mount { source: real(&self.in_project(source)), target: target?, is_read_only })
        });
        let working_directory = match self.working_dir.as_deref() {
            Some("/") => Some("/".to_owned()),
            Some(directory) if is_container => {
                Some(guest_path("working_dir", &Path::new(project::DIRECTORY).join(directory).to_string_lossy())?)
            }
            Some(directory) => Some(guest_path("working_dir", directory)?),
            None => is_container.then(|| project::DIRECTORY.to_owned()),
        };
        let (volumes, tmpfs) = (guest_paths("directories", &self.directories)?, guest_paths("tmpfs", &self.tmpfs)?);
        let stop_signal = self.stop_signal.as_deref().map(|name| {
            let why = || format!("{name:?} is not a signal; write one such as \"SIGINT\"");
            signal_number(name).ok_or_else(|| ParamError::new("stop_signal", why()))
        });
        let mut mounts: Vec<Mount> = mounts.collect::<Result<_, ParamError>>()?;
        mounts.iter_mut().take(is_container.into()).for_each(|project| project.is_read_only = self.read_only_root);
        Ok(Container {
            working_directory,
            mounts,
            writable: self.read_only_root.then(|| [&volumes[..], &tmpfs].concat()),
            volumes,
            tmpfs,
            limits: self.ulimits.iter().map(resource_limit).collect::<Result<_, _>>()?,
            lacks_init: self.init == Some(false),
            stop_signal: stop_signal.transpose()?,
        })
    }

    /// Gives a command its `PATH`, and lets it read the installations that this leads to.
    pub(crate) fn add_search_path(&self, command: &mut Command) {
        if command.container.working_directory.is_none() && self.path.is_empty() {
            return;
        }
        command.container.working_directory.get_or_insert_with(|| "/root".to_owned());
        let given = command.env.iter().position(|variable| variable.starts_with("PATH="));
        let mut path = given.map_or_else(|| SEARCH_PATH.to_owned(), |at| command.env.remove(at).split_off(5));
        for directory in self.path.iter().rev() {
            path = format!("{}:{path}", bring_directory(command, &real(&self.in_project(directory))));
        }
        command.env.push(format!("PATH={path}"));
    }

    /// Lets a command read the installation of its program. If that was found only in seedstorm's own `PATH`, as in a
    /// virtual environment that is active, its directory is added to the command's.
    pub(crate) fn add_installation(command: &mut Command) {
        let path = command.env.last().and_then(|last| last.strip_prefix("PATH=")).map(str::to_owned);
        let Some(path) = path.filter(|_| command.container.working_directory.is_some()) else { return };
        let Ok(found) = command.find() else { return };
        let Some(directory) = found.parent() else { return };
        let is_searched = path.split(':').any(|known| real(&command.container.on_host(known)) == directory);
        let seen = bring_directory(command, directory);
        if !is_searched && !command.program.contains('/') {
            command.env.pop();
            command.env.push(format!("PATH={seen}:{path}"));
        }
    }
}

/// Lets a command read the programs in a directory, with their libraries and the interpreter that a virtual environment
/// links to. Returns the path by which it sees the directory.
fn bring_directory(command: &mut Command, directory: &Path) -> String {
    let is_system = |path: &Path| path.parent().is_none() || ["/usr", "/opt"].iter().any(|it| path.starts_with(it));
    let is_known = |path: &Path| command.read_only.iter().any(|known| Path::new(known) == path);
    let is_new = |path: &PathBuf| !is_system(path) && !is_known(path) && command.container.in_guest(path).is_none();
    let prefixes: Vec<PathBuf> = installation(&directory.join("python")).into_iter().filter(is_new).collect();
    command.read_only.extend(prefixes.iter().map(|path| path.to_string_lossy().into_owned()));
    command.container.in_guest(directory).unwrap_or_else(|| directory.to_string_lossy().into_owned())
}

fn resource_limit((name, limits): (&String, &[i64; 2])) -> Result<(u32, [u64; 2]), ParamError> {
    let wrong = |why: String| ParamError::new(&format!("ulimits.{name}"), why);
    let number = (0..).zip(RESOURCES).find(|(_, known)| known == name).map(|(number, _)| number);
    let number = number.ok_or_else(|| wrong(unknown_name("there is no such limit", name, RESOURCES)))?;
    let [soft, hard] = limits.map(|limit| u64::try_from(limit).unwrap_or(libc::RLIM_INFINITY));
    (soft <= hard).then_some((number, [soft, hard])).ok_or_else(|| wrong("the soft limit exceeds the hard one".into()))
}
