//! Loads a Compose project, and checks what concerns several services: names, references and dependency cycles.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::rc::Rc;

use seedstorm_yaml::expansion::TOO_LARGE;
use seedstorm_yaml::syntax;
use serde_json::Value;

use crate::documents::Loader;
use crate::field::Field;
use crate::merge::{self, Level};
use crate::model::{Options, Project, Service};
use crate::report::Report;
use crate::secrets::Collector;
use crate::{lifecycle, mounts, only, paths, service, variables};
use seedstorm_yaml::place::{Error, Place, Places};
use seedstorm_yaml::tree::{Node, Origin, Variables};

/// The top-level sections that declare resources, each with the keys of a declaration besides the common ones.
const RESOURCES: [(&str, &[&str]); 4] = [
    ("volumes", &[]),
    ("networks", &["attachable", "enable_ipv4", "enable_ipv6", "internal", "ipam"]),
    ("secrets", &["environment", "file", "template_driver"]),
    ("configs", &["content", "environment", "file", "template_driver"]),
];

/// Reads and merges `files` in order, as `docker compose -f A -f B` does. It adds no override file by itself.
///
/// # Errors
/// All errors that can be found at once, up to 500, sorted by position. Each file has the limits of
/// [`yaml::parse`](seedstorm_yaml::parse), except that the 64 MiB apply to the whole project.
pub fn load(files: &[PathBuf], options: &Options) -> Result<Project, Vec<Error>> {
    load_with((None, files), directory_of(files), options, &Rc::default())
}

/// The directory of the project that these files make up.
pub(crate) fn directory_of(files: &[PathBuf]) -> &Path {
    let directory = files.first().and_then(|file| file.parent()).filter(|parent| *parent != Path::new(""));
    directory.unwrap_or(Path::new("."))
}

/// Reads only the top-level `x-seedstorm`. Errors are reported when the whole project is loaded.
pub(crate) fn own_settings(files: &[PathBuf], environment: &Variables, secrets: &Rc<Collector>) -> (Value, Places) {
    let (report, mut places) = (Report::new(secrets), Places::default());
    let mut loader = Loader::new(directory_of(files), &report);
    let texts: Vec<_> = files.iter().map(|path| (path.clone(), loader.read(path, None))).collect();
    let variables = loader.variables(environment, ".", &[]);
    let Some(tree) = loader.merged(&texts, ".", variables) else { return (Value::Null, places) };
    tree.record(String::new(), &mut places);
    (service::settings(&Field { node: &tree, key: String::new(), report: &report }), places)
}

/// As [`load`], with placeholders for the secrets that `secrets` finds. The files are merged into `base`.
pub(crate) fn load_with(
    (base, files): (Option<&Node>, &[PathBuf]),
    directory: &Path,
    options: &Options,
    secrets: &Rc<Collector>,
) -> Result<Project, Vec<Error>> {
    let report = Report::new(secrets);
    let mut loader = Loader::new(directory, &report);
    let texts: Vec<_> = files.iter().map(|path| (path.clone(), loader.read(path, None))).collect();
    let mut variables = loader.variables(&options.environment, ".", &[]);
    let name = project_name(&texts, directory, &variables);
    variables.insert("COMPOSE_PROJECT_NAME".to_owned(), name.clone());
    let profiles = active_profiles(options, &variables);
    check_file_variable(files, &variables, &report);
    if files.is_empty() {
        // Then `.env` belongs to the application, and is read only to mask its secrets.
        report.discard(&|_| true);
    }
    let mut tree = loader.merged(&texts, ".", variables);
    if let Some(mut base) = base.cloned() {
        if let Some(over) = tree {
            merge::merge(&mut base, over, Level::Root);
        }
        tree = Some(base);
    }
    let tree = tree.filter(|_| !loader.is_incomplete && !report.expansion.is_exhausted());
    let project = tree.and_then(|tree| {
        let root = Field { node: &tree, key: String::new(), report: &report };
        let selected = only::select(&root, options.only.as_deref(), &profiles);
        read(&root, name, directory, &Activation { profiles, selected })
    });
    let mut errors = report.errors.take();
    if errors.is_empty() {
        let message = match project {
            _ if report.expansion.is_exhausted() => TOO_LARGE,
            Some(project) => return Ok(project),
            None => "expected a Compose file with the key `services`",
        };
        let file = files.first().map(|file| file.display().to_string()).unwrap_or_default();
        let place = Place { file, line: 0, column: 0 };
        errors.push(Error { place, key: String::new(), message: message.to_owned() });
    }
    errors.sort_by(|a, b| a.place.cmp(&b.place));
    Err(errors)
}

/// What decides whether a service is active.
struct Activation {
    /// The active profiles, sorted.
    profiles: Vec<String>,
    /// The services that `only` selects, whatever their profiles are.
    selected: Option<BTreeSet<String>>,
}

impl Activation {
    fn leaves_out(&self, service: &str) -> bool {
        self.selected.as_ref().is_some_and(|selected| !selected.contains(service))
    }
}

/// Reads the merged tree. Returns `None` if an `extends` has failed, because further errors would be misleading.
fn read(root: &Field, name: String, directory: &Path, activation: &Activation) -> Option<Project> {
    let fields = root.entries_of("services");
    if fields.iter().any(|(name, field)| !activation.leaves_out(name) && field.get("extends").is_some()) {
        return None;
    }
    if let Some(selected) = &activation.selected {
        only::discard_other_problems(root, selected);
    }
    let mut places = Places::default();
    root.node.record(String::new(), &mut places);
    let services = services(root, directory, activation, &mut places);
    Some(Project {
        left_out: services.keys().filter(|name| activation.leaves_out(name)).cloned().collect(),
        volumes: mounts::declared_volumes(root, &name),
        name,
        directory: directory.to_owned(),
        services,
        settings: service::settings(root),
        warnings: root.report.warnings.take(),
        places,
    })
}

/// Warns if `COMPOSE_FILE` makes Compose read a file that is not among `files`.
fn check_file_variable(files: &[PathBuf], variables: &Variables, report: &Report) {
    let Some(list) = variables.get("COMPOSE_FILE").filter(|list| !list.is_empty()) else { return };
    let is_read = |name: &str| files.iter().any(|file| file.file_name() == Path::new(name).file_name());
    if !list.split([':', ';']).all(is_read) {
        let message = "this variable is ignored; to merge its files, name them under `compose` in a scenario";
        report.warn(Error { place: Place::default(), key: "COMPOSE_FILE".to_owned(), message: message.to_owned() });
    }
}

/// Finds the name before the files are loaded, because they can refer to it as `${COMPOSE_PROJECT_NAME}`.
fn project_name(texts: &[(PathBuf, Option<String>)], directory: &Path, variables: &Variables) -> String {
    let origin = Rc::new(Origin { variables: Rc::new(variables.clone()), ..Origin::default() });
    // Errors are reported when the files are parsed again.
    let report = Report::default();
    let mut name = None;
    for text in texts.iter().filter_map(|(_, text)| text.as_ref()).filter(|text| text.contains("name")) {
        for document in syntax::documents(&origin, text, &report.expansion).unwrap_or_default() {
            let Some(mut node) = document.get("name").cloned() else { continue };
            variables::substitute(&mut node, "name", &report);
            name = node.text().filter(|text| !text.is_empty()).map(str::to_owned).or(name);
        }
    }
    let name = variables.get("COMPOSE_PROJECT_NAME").filter(|name| !name.is_empty()).cloned().or(name);
    let mut name = name.unwrap_or_else(|| {
        let absolute = std::path::absolute(directory).unwrap_or_default();
        paths::clean(&absolute.to_string_lossy()).rsplit('/').next().unwrap_or_default().to_owned()
    });
    name.retain(|c| c.is_ascii_alphanumeric() || c == '_' || c == '-');
    name.trim_start_matches(['_', '-']).to_ascii_lowercase()
}

fn active_profiles(options: &Options, variables: &Variables) -> Vec<String> {
    let mut profiles = match variables.get("COMPOSE_PROFILES") {
        Some(list) if options.profiles.is_empty() => list.split(',').map(|name| name.trim().to_owned()).collect(),
        _ => options.profiles.clone(),
    };
    profiles.sort();
    profiles
}

fn services(root: &Field, directory: &Path, activation: &Activation, places: &mut Places) -> BTreeMap<String, Service> {
    root.check_keys(&["version", "name", "include", "services", "networks", "volumes", "secrets", "configs", "models"]);
    root.text_of("name");
    check_resources(root);
    let mut services = BTreeMap::new();
    // A service that is left out can still build an image that the others use.
    let quiet = Field { report: &Report::new(&root.report.secrets), ..root.clone() };
    for (name, field) in quiet.entries_of("services") {
        if activation.leaves_out(name) {
            let service = service::read(&quiet, &field, directory, false);
            services.insert(name.to_owned(), Service { depends_on: BTreeMap::new(), settings: Value::Null, ..service });
        }
    }
    let mut fields = root.entries_of("services");
    fields.retain(|(name, _)| !activation.leaves_out(name));
    for (name, field) in &fields {
        if name.is_empty() || !name.chars().all(|c| c.is_ascii_alphanumeric() || "._-".contains(c)) {
            field.fail("expected a service name with only letters, digits and ._-");
        }
        let is_active = activation.selected.is_some() || service::is_in_profiles(field, &activation.profiles);
        services.insert((*name).to_owned(), service::read(root, field, directory, is_active));
    }
    let mut containers = BTreeMap::new();
    for (name, field) in &fields {
        check_dependencies(field, &services[*name], &services, places);
        if let Service { is_active: true, container_name: Some(container), .. } = &services[*name]
            && let Some(other) = containers.insert(container, name)
        {
            let message = format!("the service {other:?} has the same container name; change one of them");
            root.report.error(places.error(&format!("{}.container_name", field.key), message));
        }
    }
    check_cycles(&services, places, root.report);
    services
}

fn check_resources(root: &Field) {
    for (section, own_keys) in RESOURCES {
        let known = [&["name", "external", "labels", "driver", "driver_opts"], own_keys].concat();
        for (_, field) in root.entries_of(section) {
            field.check_keys(&known);
            let has_source =
                ["file", "environment", "content", "external", "driver"].map(|key| field.get(key).is_some());
            if own_keys.contains(&"file") && !has_source.contains(&true) {
                field.fail("expected a source, such as the key `file` or `environment`");
            }
        }
    }
}

/// Checks that each dependency exists and is active, and records the positions of the implied ones.
fn check_dependencies(field: &Field, service: &Service, services: &BTreeMap<String, Service>, places: &mut Places) {
    for (name, (dependency, reference)) in lifecycle::dependencies(field) {
        places.insert(format!("{}.depends_on.{name}", field.key), reference.node.place());
        match services.get(name) {
            None => {
                let hint = field.report.hint(name, &mut services.keys().map(String::as_str));
                reference.fail(&format!("there is no service {name:?}{hint}"));
            }
            Some(other) if service.is_active && !other.is_active && dependency.is_required => {
                let profile = other.profiles.first().map_or("", String::as_str);
                let advice = format!("activate its profile \"{profile:.64}\", or set `required: false`");
                reference.fail(&format!("the service {name:?} is not active; {advice}"));
            }
            Some(_) => {}
        }
    }
}

/// Reports cycles, by a depth-first search with its own stack, so that a long chain cannot overflow the thread's.
fn check_cycles(services: &BTreeMap<String, Service>, places: &Places, report: &Report) {
    // For each visited service: its position on the stack, or nothing once it has left the stack.
    let mut visited: BTreeMap<&str, Option<usize>> = BTreeMap::new();
    for (start, service) in services {
        if visited.contains_key(start.as_str()) {
            continue;
        }
        visited.insert(start, Some(0));
        let mut stack = vec![(start.as_str(), service.depends_on.keys())];
        while let Some((name, rest)) = stack.last_mut() {
            let name = *name;
            let Some(next) = rest.next() else {
                visited.insert(name, None);
                stack.pop();
                continue;
            };
            match (visited.get(next.as_str()), services.get(next)) {
                (Some(&Some(position)), _) => {
                    let mut cycle: Vec<&str> = stack[position..].iter().take(20).map(|(name, _)| *name).collect();
                    cycle.extend((stack.len() - position > 20).then_some("…"));
                    let message = format!("dependency cycle: {} -> {next}; remove one of these", cycle.join(" -> "));
                    report.error(places.error(&format!("services.{name}.depends_on.{next}"), message));
                }
                (None, Some(service)) => {
                    visited.insert(next, Some(stack.len()));
                    stack.push((next, service.depends_on.keys()));
                }
                _ => {}
            }
        }
    }
}
