//! Reads the services and the variables of a job in a GitHub workflow. Its steps are not interpreted.
//!
//! The services become the tree of a Compose file, whose nodes keep their positions in the workflow.

mod expression;
mod options;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use seedstorm_base::suggest::unknown_name;

use crate::field::Field;
use crate::report::Report;
use crate::tree::{Kind, Node, Origin, Variables};
use crate::working_tree::text;
use crate::{merge, paths, syntax};
use expression::Contexts;

/// Where a repository has its workflows.
pub(crate) const DIRECTORY: &str = ".github/workflows";

/// What a job gives to its steps.
pub(crate) struct Job {
    pub(crate) file: PathBuf,
    /// Its services, as a Compose file.
    pub(crate) compose: Node,
    /// Its variables, together with those that the user has named.
    pub(crate) variables: Variables,
    /// Whether its steps run in a container, from which services are reached by their names.
    pub(crate) has_container: bool,
}

/// Returns `None` after it has reported invalid YAML.
fn parse(file: &Path, report: &Report) -> Result<Option<Node>, String> {
    let content = paths::read(file, report).map_err(|error| paths::unreadable(file, &error))?;
    let origin = Rc::new(Origin { file: text(file), base: ".".to_owned(), ..Origin::default() });
    let Ok(documents) = syntax::documents(&origin, &content, report).map_err(|error| report.error(error)) else {
        return Ok(None);
    };
    let workflow = documents.into_iter().find(|document| document.get("jobs").is_some());
    workflow.map(Some).ok_or_else(|| format!("expected a GitHub workflow with the key `jobs` in {}", file.display()))
}

/// The names of the jobs that have services. An invalid file has none.
pub(crate) fn jobs_with_services(file: &Path) -> Vec<String> {
    let report = &Report::default();
    let Ok(Some(node)) = &parse(file, report) else { return Vec::new() };
    let jobs = Field { node, key: String::new(), report }.entries_of("jobs");
    jobs.iter().filter(|(_, job)| job.get("services").is_some()).map(|(name, _)| (*name).to_owned()).collect()
}

/// Reads the job `FILE:JOB`, whose file is relative to `directory`. `named` are the variables that the user has named,
/// and `environment` is that of seedstorm. An error in the reference is returned, and those in the file are reported.
pub(crate) fn read(
    (directory, reference): (&Path, &str),
    named: &Variables,
    environment: &Variables,
    report: &Report,
) -> Result<Option<Job>, String> {
    let (name, wanted) = reference.rsplit_once(':').unwrap_or((reference, ""));
    let [given, usual] = [name, &format!("{DIRECTORY}/{name}")].map(|path| paths::on_host(directory, path));
    let file = if !given.exists() && usual.is_file() { usual } else { given };
    let Some(node) = &parse(&file, report)? else { return Ok(None) };
    let root = Field { node, key: String::new(), report };
    let job = choose(&root.entries_of("jobs"), name, wanted)?;
    if let Some(other) = job.get("uses") {
        other.fail("this job calls another workflow; name that file and one of its jobs instead");
    }
    let mut contexts = Contexts::new(&root, &job, named, environment);
    let container = job.get("container");
    let sections: Vec<Field> =
        [Some(&root), Some(&job), container.as_ref()].iter().filter_map(|parent| (*parent)?.get("env")).collect();
    // Services can refer to variables, and variables to the ports of services. So errors count only the second time.
    contexts.read_variables(&sections);
    let mut services = BTreeMap::new();
    for (name, field) in job.entries_of("services") {
        services.extend(service(name, &field, &mut contexts).map(|node| (name.to_owned(), node)));
    }
    contexts.read_variables(&sections).into_iter().for_each(|error| report.error(error));
    if let Some(container) = &container {
        let message = "the command uses the programs of this machine instead, and reaches services by their names";
        report.warn(container.error(message));
    }
    if services.is_empty() {
        report
            .warn(job.error("this job has no `services`; if a step starts some with Compose, name that file with -f"));
    }
    note_variables_of_steps(&job, named);
    contexts.note_matrix(&job);
    let compose = node.with(Kind::Map([("services".to_owned(), job.node.with(Kind::Map(services)))].into()));
    Ok(Some(Job { file, compose, variables: contexts.variables, has_container: container.is_some() }))
}

/// The job need not be named if it is the only one, or the only one with services.
fn choose<'a>(jobs: &[(&str, Field<'a>)], file: &str, wanted: &str) -> Result<Field<'a>, String> {
    let is_meant = |name: &str, job: &Field| match wanted {
        "" => jobs.len() == 1 || job.get("services").is_some(),
        _ => name == wanted,
    };
    let mut meant = jobs.iter().filter(|(name, job)| is_meant(name, job));
    let names: Vec<&str> = jobs.iter().map(|(name, _)| *name).collect();
    match (meant.next(), meant.next()) {
        (Some((_, job)), None) => Ok(job.clone()),
        _ if wanted.is_empty() => Err(format!("expected {file}:JOB, with one of these jobs: {}", names.join(", "))),
        _ => Err(unknown_name(&format!("{file} has no job {wanted:?}"), wanted, names.iter().copied())),
    }
}

fn note_variables_of_steps(job: &Field, named: &Variables) {
    for step in job.items_of("steps") {
        let runs_tests = step.node.get("run").and_then(Node::text).is_some_and(|script| script.contains("test"));
        let Some(env) = step.get("env").filter(|env| runs_tests && env.is_map()) else { continue };
        let names: Vec<&str> = env.entries().iter().map(|it| it.0).filter(|name| !named.contains_key(*name)).collect();
        if !names.is_empty() {
            let message = format!("steps are not read; if the tests need {}, use -e NAME=VALUE", names.join(", "));
            job.report.warn(env.error(&message));
        }
    }
}

/// Translates a service. As on GitHub, one whose image is empty does not run.
fn service(name: &str, field: &Field, contexts: &mut Contexts) -> Option<Node> {
    let image = if field.is_map() { field.require("image")? } else { field.clone() };
    let image = contexts.node(&image).filter(|image| image.text() != Some(""))?;
    let mut keys = BTreeMap::from([("image".to_owned(), image)]);
    if field.is_map() {
        field.check_keys(&["image", "env", "ports", "options", "volumes", "credentials", "command", "entrypoint"]);
    }
    for key in ["command", "entrypoint"] {
        keys.extend(field.get(key).and_then(|value| contexts.node(&value)).map(|node| (key.to_owned(), node)));
    }
    if let Some(stated) = field.get("options")
        && let Some(line) = contexts.node(&stated)
    {
        options::translate(&stated, line.text().unwrap_or_default(), &mut keys);
    }
    for (variable, value) in field.entries_of("env") {
        let Some(node) = contexts.node(&value) else { continue };
        let assignment = format!("{variable}={}", node.text().unwrap_or_default());
        options::push(&mut keys, "environment", node.with_text(&assignment));
    }
    for key in ["ports", "volumes"] {
        for node in field.items_of(key).iter().filter_map(|item| contexts.node(item)) {
            options::push(&mut keys, key, node);
        }
    }
    for (key, list) in &mut keys {
        let Kind::List(items) = &mut list.kind else { continue };
        for item in items {
            match (key.as_str(), item.text()) {
                ("ports", Some(port)) => *item = item.with_text(&contexts.publish(name, port)),
                ("volumes", Some(volume)) => *item = item.with_text(&options::volume(volume)),
                _ => {}
            }
        }
    }
    let mut node = field.node.with(Kind::Map(keys));
    merge::normalise(&mut node);
    Some(node)
}
