//! Finds out from a reproducer which files of the host its run has read, and which it has only looked at.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Component, Path, PathBuf};

use seedstorm_application::settings::Settings;
use seedstorm_application::spec::Application;
use seedstorm_application::stored;
use seedstorm_kernel::scenario::{Reproducer, ScenarioError};
use serde_json::Value;

/// The paths under which a reproducer records the working directory of its run, and the parent of that.
const WORKING_DIRECTORY: &str = "/seedstorm/project";
pub(super) const PARENT: &str = "/seedstorm";

/// All paths are absolute paths of the host.
#[derive(Default)]
pub(super) struct Usage {
    /// Whether the reproducer does not say what was used, so that everything counts.
    is_unknown: bool,
    read: BTreeSet<PathBuf>,
    listed: BTreeSet<PathBuf>,
    /// The files whose status the run has asked for, with their names in the order of modification times.
    pub(super) examined: BTreeMap<PathBuf, String>,
    /// The directories that lead to any of these.
    entered: BTreeSet<PathBuf>,
}

/// The working directory of the run. From there, `recorded` was the path of the project.
fn working_directory(project: &Path, recorded: &Path) -> PathBuf {
    let recorded: PathBuf = recorded.components().filter(|part| *part != Component::CurDir).collect();
    let above = project.ancestors().find(|above| recorded.is_relative() && above.join(&recorded) == project);
    above.map_or_else(|| std::env::current_dir().unwrap_or_default(), Path::to_owned)
}

/// The files of the host that a path in the machine of a service can stand for.
fn on_host(path: &Path, settings: &Settings) -> Vec<PathBuf> {
    let mounts = settings.mounts.iter().map(|mount| (mount.source.as_str(), mount.target.as_str()));
    let mut files = Vec::new();
    for (source, target) in mounts.chain([(".", WORKING_DIRECTORY)]) {
        if let Ok(rest) = path.strip_prefix(target)
            && let Ok(source) = settings.in_project(source).canonicalize()
        {
            files.push(source.join(rest).components().collect());
        }
    }
    files
}

/// Adds the files of the project that a checker's command names. It runs outside of the recorded machines.
fn add_named_files(setting: &Value, project: &Path, files: &mut BTreeSet<PathBuf>) {
    match setting {
        Value::String(text) => {
            files.extend(text.split([' ', '"', '\'']).filter_map(|word| project.join(word).canonicalize().ok()));
        }
        Value::Array(items) => items.iter().for_each(|item| add_named_files(item, project, files)),
        Value::Object(fields) => fields.values().for_each(|field| add_named_files(field, project, files)),
        _ => {}
    }
}

impl Usage {
    /// `recorded_project` is the setting `project` as the file has it.
    pub(super) fn of(reproducer: &Reproducer, recorded_project: &Path) -> Result<Self, ScenarioError> {
        let Some(environment) = &reproducer.environment else {
            return Ok(Self { is_unknown: true, ..Self::default() });
        };
        let shared = stored::read(&reproducer.scenario.params)?;
        let project = shared.in_project(".").canonicalize().unwrap_or_default();
        let here = working_directory(&project, recorded_project);
        let mut usage = Self::default();
        for name in environment.files.keys() {
            let path = Path::new(name);
            let path = match (path.strip_prefix(WORKING_DIRECTORY), path.strip_prefix(PARENT)) {
                (Ok(rest), _) => here.join(rest),
                (_, Ok(rest)) => here.parent().unwrap_or(&here).join(rest),
                _ => path.to_owned(),
            };
            let set = if name.ends_with('/') { &mut usage.listed } else { &mut usage.read };
            set.extend(path.canonicalize());
        }
        usage.read.extend(shared.project_file.and_then(|file| project.join(file).canonicalize().ok()));
        for setting in reproducer.scenario.workload.values() {
            add_named_files(setting, &project, &mut usage.read);
        }
        for service in Application::of(&reproducer.scenario)?.first_of_groups() {
            for name in environment.time_order.keys() {
                // A number comes before a path that several machines have.
                let path = Path::new(&name[name.find('/').unwrap_or(0)..]);
                usage.examined.extend(on_host(path, &service.settings).into_iter().map(|file| (file, name.clone())));
            }
        }
        for path in usage.read.iter().chain(&usage.listed).chain(usage.examined.keys()) {
            usage.entered.extend(path.ancestors().map(Path::to_owned));
        }
        Ok(usage)
    }

    pub(super) fn has_read(&self, file: &Path) -> bool {
        self.is_unknown || self.read.contains(file)
    }

    /// Whether the run has seen the name or the size of a file.
    pub(super) fn has_seen(&self, file: &Path) -> bool {
        self.examined.contains_key(file) || file.parent().is_some_and(|parent| self.listed.contains(parent))
    }

    /// Whether the run has used anything in or below a directory.
    pub(super) fn has_entered(&self, directory: &Path) -> bool {
        self.is_unknown || self.entered.contains(directory)
    }

    pub(super) fn has_read_git(&self) -> bool {
        self.read.iter().any(|file| file.iter().any(|name| name == ".git"))
    }
}
