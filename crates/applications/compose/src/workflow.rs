//! Reads the services and the variables of a job in a GitHub workflow. Its steps are not run.
//!
//! The services become the tree of a Compose file, whose nodes keep their positions in the workflow.

mod contexts;
mod expression;
mod matrix;
mod options;
mod parser;
mod step;
#[cfg(test)]
mod tests;
mod value;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use seedstorm_base::suggest::unknown_name;
use seedstorm_yaml::syntax;

use crate::field::Field;
use crate::report::Report;
use crate::working_tree::text;
use crate::{merge, paths};
use contexts::{Contexts, text_of};
use seedstorm_yaml::tree::{Kind, Node, Origin, Variables};

/// Where a repository has its workflows.
pub(crate) const DIRECTORY: &str = ".github/workflows";

/// What a job gives to its steps.
pub(crate) struct Job {
    pub(crate) file: PathBuf,
    /// Its services, as a Compose file.
    pub(crate) compose: Node,
    /// The variables of the test command, together with those that the user has named.
    pub(crate) variables: Variables,
    /// Whether its steps run in a container, from which services are reached by their names.
    pub(crate) has_container: bool,
}

/// What the user has given besides the job.
pub(crate) struct Request<'a> {
    /// The variables that the user has named.
    pub(crate) named: &'a Variables,
    /// The variables of seedstorm itself.
    pub(crate) environment: &'a Variables,
    /// The words of the test command, and the directory in which it starts.
    pub(crate) command: Option<(&'a [String], &'a Path)>,
}

/// Returns `None` after it has reported invalid YAML.
fn parse(file: &Path, report: &Report) -> Result<Option<Node>, String> {
    let content = paths::read(file, report).map_err(|error| paths::unreadable(file, &error))?;
    let origin = Rc::new(Origin { file: text(file), base: ".".to_owned(), ..Origin::default() });
    let Ok(documents) = syntax::documents(&origin, &content, &report.expansion).map_err(|error| report.error(error))
    else {
        return Ok(None);
    };
    let workflow = documents.into_iter().find(|document| document.get("jobs").is_some());
    workflow.map(Some).ok_or_else(|| format!("expected a GitHub workflow with the key `jobs` in {}", file.display()))
}

/// The names of the jobs that have services. Returns `None` if the file is no valid workflow.
pub(crate) fn jobs_with_services(file: &Path) -> Option<Vec<String>> {
    let report = &Report::default();
    let node = &parse(file, report).ok()?.filter(|root| root.get("services").is_none())?;
    let jobs = Field { node, key: String::new(), report }.entries_of("jobs");
    Some(jobs.iter().filter(|(_, job)| job.get("services").is_some()).map(|(name, _)| (*name).to_owned()).collect())
}

/// The path of a workflow, whose name is relative to `directory` or to the workflows in it.
pub(crate) fn locate(directory: &Path, name: &str) -> PathBuf {
    let [given, usual] = [name, &format!("{DIRECTORY}/{name}")].map(|path| paths::on_host(directory, path));
    if !given.exists() && usual.is_file() { usual } else { given }
}

/// Reads the job `FILE:JOB`, whose file is relative to `directory`. An error in the reference is returned, and those in
/// the file are reported.
pub(crate) fn read(
    (directory, reference): (&Path, &str),
    request: &Request,
    report: &Report,
) -> Result<Option<Job>, String> {
    let (name, wanted) = reference.rsplit_once(':').unwrap_or((reference, ""));
    let file = locate(directory, name);
    let Some(node) = &parse(&file, report)? else { return Ok(None) };
    let root = Field { node, key: String::new(), report };
    let (job_name, job) = choose(&root.entries_of("jobs"), name, wanted)?;
    let title = node.get("name").and_then(Node::text).unwrap_or(name);
    if let Some(other) = job.get("uses") {
        other.fail("this job calls another workflow; name that file and one of its jobs instead");
    }
    let mut contexts = Contexts::new(&root, &job, [title, &job_name], request);
    let container = job.get("container").filter(|it| image_of(&contexts.resolve_quietly(it)).is_some());
    let mut sections: Vec<Field> =
        [Some(&root), Some(&job), container.as_ref()].iter().filter_map(|parent| (*parent)?.get("env")).collect();
    // Services can refer to variables, and variables to the ports of services. So errors count only the second time.
    contexts.read_variables(&sections, &Report::default());
    let mut services = BTreeMap::new();
    for (name, field) in job.entries_of("services") {
        services.extend(service(name, &field, &mut contexts).map(|node| (name.to_owned(), node)));
    }
    match request.command.and_then(|(words, directory)| step::find(&job, words, directory, &contexts)) {
        Some(step) => sections.extend(step.get("env")),
        None => step::note_unused_variables(&job, &|name| request.named.contains_key(name)),
    }
    contexts.read_variables(&sections, report);
    contexts.add_default_variables();
    if let Some(container) = &container {
        let message = "the command uses the programs of this machine instead, and reaches services by their names";
        report.warn(container.error(message));
    }
    if services.is_empty() {
        report
            .warn(job.error("this job has no `services`; if a step starts some with Compose, name that file with -f"));
    }
    contexts.note_assumed(&job);
    let compose = node.with(Kind::Map([("services".to_owned(), job.node.with(Kind::Map(services)))].into()));
    Ok(Some(Job { file, compose, variables: contexts.variables, has_container: container.is_some() }))
}

/// The job need not be named if it is the only one, or the only one with services.
fn choose<'a>(jobs: &[(&str, Field<'a>)], file: &str, wanted: &str) -> Result<(String, Field<'a>), String> {
    let is_meant = |name: &str, job: &Field| match wanted {
        "" => jobs.len() == 1 || job.get("services").is_some(),
        _ => name == wanted,
    };
    let mut meant = jobs.iter().filter(|(name, job)| is_meant(name, job));
    let names: Vec<&str> = jobs.iter().map(|(name, _)| *name).collect();
    match (meant.next(), meant.next()) {
        (Some((name, job)), None) => Ok(((*name).to_owned(), job.clone())),
        _ if wanted.is_empty() => Err(format!("expected {file}:JOB, with one of these jobs: {}", names.join(", "))),
        _ => Err(unknown_name(&format!("{file} has no job {wanted:?}"), wanted, names.iter().copied())),
    }
}

/// The image of a container or a service without expressions. As on GitHub, one whose image is empty does not run.
fn image_of(container: &Node) -> Option<&Node> {
    Some(container.get("image").unwrap_or(container)).filter(|image| !image.is_null() && image.text() != Some(""))
}

/// Translates a service, unless it does not run.
fn service(name: &str, stated: &Field, contexts: &mut Contexts) -> Option<Node> {
    if stated.is_map() {
        stated.require("image")?;
    }
    let field = Field { node: &contexts.resolve_except(stated, &|key| key == "credentials"), ..stated.clone() };
    let image = image_of(field.node)?;
    // As in a Compose file, the name of an image is no secret, even if it comes from `-e NAME`.
    let revealed = image.text().map(|name| image.with_text(&field.report.secrets.reveal(name)));
    let mut keys = BTreeMap::from([("image".to_owned(), revealed.unwrap_or_else(|| image.clone()))]);
    if field.is_map() {
        field.check_keys(&["image", "env", "ports", "options", "volumes", "credentials", "command", "entrypoint"]);
    }
    let string = |value: &Field| Some(value.node.with_text(text_of(value))).filter(|node| node.text() != Some(""));
    for key in ["command", "entrypoint"] {
        keys.extend(field.get(key).as_ref().and_then(string).map(|node| (key.to_owned(), node)));
    }
    if let Some(line) = field.get("options") {
        options::translate(&line, text_of(&line), &mut keys);
    }
    for (variable, value) in field.entries_of("env") {
        options::push(&mut keys, "environment", value.node.with_text(&format!("{variable}={}", text_of(&value))));
    }
    for key in ["ports", "volumes"] {
        for node in field.items_of(key).iter().filter_map(string) {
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
