//! Provides the contexts of a job, such as `matrix` and `env`, and replaces the expressions in parts of a workflow.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::rc::Rc;

use seedstorm_application::secrets::has_placeholder;
use serde_json::{Value, json};

use super::expression::Evaluator;
use super::value::{child, is_true, property_mut, text};
use super::{Request, matrix};
use crate::field::Field;
use crate::report::Report;
use crate::working_tree::TREE;
use seedstorm_yaml::tree::{Kind, Node, Style, Tag, Variables, typed};

/// `-e` gives a value to a property of these contexts, as in `-e matrix.postgres=16`.
const SETTABLE: [&str; 7] = ["github.", "inputs.", "matrix.", "needs.", "runner.", "steps.", "strategy."];

/// The commit for which a job seems to run. With the real one, seeds would produce different runs after each commit.
/// The branch is not `main`, because workflows choose their production settings by that name.
const SHA: &str = "0123456789abcdef0123456789abcdef01234567";
const BRANCH: &str = "seedstorm";
const OWNER: &str = "seedstorm";

/// What the expressions of one job can refer to.
pub(super) struct Contexts<'a> {
    /// The context `env`.
    pub(super) variables: Variables,
    /// The other contexts by their names, except `secrets` and `vars`.
    properties: Value,
    /// The ports of the host that services have taken.
    published: BTreeSet<String>,
    named: &'a Variables,
    environment: &'a Variables,
    report: &'a Report,
    /// The values of the matrix and of the commit that were used, and that the user has not chosen.
    assumed: RefCell<BTreeSet<String>>,
}

fn is_property(name: &str) -> bool {
    SETTABLE.iter().any(|context| name.starts_with(context))
}

/// Sets the properties that the user has named. `true` and `false` are booleans, except where GitHub has strings.
fn assign(properties: &mut Value, named: &Variables) {
    for (path, given) in named.iter().filter(|(name, _)| is_property(name)) {
        let property = property_mut(properties, path);
        let is_string = property.is_string() || path.contains(".outputs.");
        *property = given.parse().ok().filter(|_| !is_string).map_or_else(|| given.as_str().into(), Value::Bool);
    }
}

/// The value of a property of `github` that the user has passed, as `github.sha` or as `GITHUB_SHA`.
fn passed<'a>(named: &'a Variables, property: &str) -> Option<&'a str> {
    let of_variable = || named.get(&format!("GITHUB_{}", property.to_uppercase()));
    named.get(&format!("github.{property}")).or_else(of_variable).map(String::as_str)
}

/// The properties of `github` that describe the commit. Those that the user has not passed follow from the others.
fn commit(named: &Variables) -> [(&'static str, String); 6] {
    let or = |property, default: &str| (property, passed(named, property).unwrap_or(default).to_owned());
    let directory = if passed(named, "ref_type") == Some("tag") { "tags" } else { "heads" };
    let reference = or("ref", &format!("refs/{directory}/{}", passed(named, "ref_name").unwrap_or(BRANCH)));
    let short = reference.1.strip_prefix("refs/").and_then(|rest| rest.split_once('/'));
    let (directory, name) = short.unwrap_or(("heads", &reference.1));
    let (name, kind) = (or("ref_name", name), or("ref_type", if directory == "tags" { "tag" } else { "branch" }));
    let repository = or("repository", &format!("{}/project", passed(named, "repository_owner").unwrap_or(OWNER)));
    let owner = or("repository_owner", repository.1.split('/').next().unwrap_or_default());
    [or("sha", SHA), reference, name, kind, repository, owner]
}

/// Whether the value of a property such as `github.sha` is one that seedstorm has made up.
fn is_made_up(named: &Variables, name: &str) -> bool {
    let groups = [&["sha"][..], &["ref", "ref_name", "ref_type"], &["repository", "repository_owner"]];
    let group = groups.iter().find(|group| name.strip_prefix("github.").is_some_and(|it| group.contains(&it)));
    group.is_some_and(|group| group.iter().all(|property| passed(named, property).is_none()))
}

/// Converts a value to a node with the position of `at`.
fn node_of(value: &Value, at: &Node) -> Node {
    at.with(match value {
        Value::Array(items) => Kind::List(items.iter().map(|item| node_of(item, at)).collect()),
        Value::Object(fields) => Kind::Map(fields.iter().map(|(name, it)| (name.clone(), node_of(it, at))).collect()),
        Value::String(text) => Kind::Scalar(text.clone(), Style::Quoted),
        _ => Kind::Scalar(text(value), Style::Plain),
    })
}

/// The text of a scalar without expressions. Null is the empty string.
pub(super) fn text_of<'a>(field: &Field<'a>) -> &'a str {
    if field.node.is_null() { "" } else { field.text().unwrap_or_default() }
}

/// The note about a property that has no value.
fn describe_missing(context: &str, path: &[String]) -> String {
    let name = format!("{context}.{:.200}", path.join("."));
    let remedy = match (context, path) {
        ("job", [_, _, key, _]) if key == "ports" => "; add the port to the `ports` of that service".to_owned(),
        ("env" | "secrets" | "vars", [variable]) => format!("; pass one with `-e {variable:.200}=VALUE`"),
        (_, [_, ..]) if is_property(&name) => format!("; pass one with `-e {name}=VALUE`"),
        _ => String::new(),
    };
    format!("{} has no value here, so it is empty{remedy}", name.trim_end_matches('.'))
}

impl<'a> Contexts<'a> {
    /// The names are those of the workflow and of the job.
    pub(super) fn new(root: &Field<'a>, job: &Field, [title, name]: [&str; 2], request: &Request<'a>) -> Self {
        let Request { named, environment, .. } = *request;
        let mut properties = json!({
            "github": {
                "workspace": TREE, "workflow": title, "job": name, "run_id": "1", "run_number": "1", "run_attempt": "1",
                "server_url": "https://github.com", "api_url": "https://api.github.com",
            },
            "job": { "status": "success" },
            "runner": { "os": "Linux", "arch": "X64", "temp": "/tmp" },
        });
        for (property, value) in commit(named) {
            properties["github"][property] = value.into();
        }
        let (variables, published, assumed) = Default::default();
        let mut contexts = Self { variables, properties, published, named, environment, report: root.report, assumed };
        contexts.read_inputs(root);
        // The matrix can refer to inputs and to the outputs of other jobs.
        assign(&mut contexts.properties, named);
        if let Some(stated) = job.get("strategy").and_then(|strategy| strategy.get("matrix")) {
            let matrix = Field { node: &contexts.resolve(&stated), ..stated };
            contexts.properties["matrix"] = matrix::choose(&matrix, &contexts.properties["matrix"]).unwrap_or_default();
            assign(&mut contexts.properties, named);
        }
        contexts
    }

    /// Gives each input its default. `github.event.inputs` has the same values as strings.
    fn read_inputs(&mut self, root: &Field) {
        for event in ["workflow_call", "workflow_dispatch"] {
            let inputs = root.get("on").and_then(|events| events.get(event)).map(|it| it.entries_of("inputs"));
            for (name, input) in inputs.unwrap_or_default() {
                let value = match (input.get("default"), input.node.get("type").and_then(Node::text)) {
                    (Some(default), _) => self.resolve_quietly(&default).to_json("").unwrap_or_default(),
                    (None, Some("boolean")) => false.into(),
                    (None, Some("number")) => 0.into(),
                    (None, _) => continue,
                };
                self.properties["github"]["event"]["inputs"][name] = text(&value).into();
                self.properties["inputs"][name] = value;
            }
        }
    }

    /// Reads these `env` mappings in order. Each can refer to the earlier ones. The variables that the user has named
    /// replace theirs. Errors and notes go to `report`.
    pub(super) fn read_variables(&mut self, sections: &[Field], report: &Report) {
        self.variables.clear();
        for (name, value) in self.named.iter().filter(|(name, _)| !is_property(name)) {
            let kind = Kind::Scalar(value.clone(), Style::Quoted);
            let node = &Node { kind, tag: Tag::None, origin: Rc::default(), line: 0, column: 0 };
            let given = Field { node, key: format!("-e {name}"), report };
            let value = Field { node: &self.resolve(&given), ..given };
            self.variables.insert(name.clone(), text_of(&value).to_owned());
        }
        for section in sections {
            let stated = Field { report, ..section.clone() };
            let resolved = Field { node: &self.resolve_except(&stated, &|it| self.named.contains_key(it)), ..stated };
            for (name, value) in resolved.entries().iter().filter(|(name, _)| !self.named.contains_key(*name)) {
                self.variables.insert((*name).to_owned(), text_of(value).to_owned());
            }
        }
    }

    /// Adds the variables that GitHub gives to each step, such as `GITHUB_JOB` for `github.job`.
    pub(super) fn add_default_variables(&mut self) {
        let mut defaults = Variables::from(["CI", "GITHUB_ACTIONS"].map(|name| (name.to_owned(), "true".to_owned())));
        // Tools that find `GITHUB_ACTIONS` append to these files.
        for name in ["ENV", "OUTPUT", "PATH", "STEP_SUMMARY"] {
            defaults.insert(format!("GITHUB_{name}"), "/dev/null".to_owned());
        }
        for context in ["github", "runner"] {
            let properties = self.properties[context].as_object().into_iter().flatten();
            for (name, value) in properties.filter(|(name, value)| *name != "token" && !value.is_object()) {
                defaults.insert(format!("{context}_{name}").to_uppercase(), text(value));
            }
        }
        defaults.append(&mut self.variables);
        self.variables = defaults;
    }

    /// Records the host's port for an entry of `ports`, and returns the entry with that port. Where Docker would choose
    /// any, it is the port of the service, or else the next free one.
    pub(super) fn publish(&mut self, service: &str, entry: &str) -> String {
        let mut numbers = entry.split('/').next().unwrap_or_default().rsplit(':');
        let (target, stated) = (numbers.next().unwrap_or_default(), numbers.next());
        let Ok(mut free) = target.parse::<u32>() else { return entry.to_owned() };
        while self.published.contains(&free.to_string()) && free <= u16::MAX.into() {
            free += 1;
        }
        let port = stated.map_or_else(|| free.to_string(), str::to_owned);
        self.properties["job"]["services"][service]["ports"][target] = port.as_str().into();
        self.published.insert(port);
        if stated.is_some() { entry.to_owned() } else { format!("{free}:{entry}") }
    }

    pub(super) fn note_assumed(&self, job: &Field) {
        for choice in self.assumed.borrow().iter() {
            job.report.warn(job.error(&format!("using {choice}; -e can choose another value")));
        }
    }

    /// Returns a node with all expressions in and below it replaced. One expression can give a list or a mapping.
    pub(super) fn resolve(&self, field: &Field) -> Node {
        self.resolve_except(field, &|_| false)
    }

    /// The same without some entries of a mapping, whose errors then do not count.
    pub(super) fn resolve_except(&self, field: &Field, is_left_out: &dyn Fn(&str) -> bool) -> Node {
        let node = field.node;
        match &node.kind {
            Kind::List(_) => node.with(Kind::List(field.items().iter().map(|item| self.resolve(item)).collect())),
            Kind::Map(_) => {
                let entries = field.entries().into_iter().filter(|(name, _)| !is_left_out(name));
                node.with(Kind::Map(entries.map(|(name, value)| (name.to_owned(), self.resolve(&value))).collect()))
            }
            Kind::Scalar(template, _) if template.contains("${{") => match self.expand(template, field) {
                Ok(value) => node_of(&value, node),
                Err(why) => {
                    field.fail(&why);
                    node.with(Kind::Scalar(String::new(), Style::Failed))
                }
            },
            Kind::Scalar(text, Style::Plain) => node_of(&typed(text).unwrap_or_else(|| text.as_str().into()), node),
            Kind::Scalar(..) => node.clone(),
        }
    }

    /// As [`resolve`](Self::resolve), without errors and notes.
    pub(super) fn resolve_quietly(&self, field: &Field) -> Node {
        self.resolve(&Field { report: &Report::default(), ..field.clone() })
    }

    /// Whether the condition of an `if` holds. It may omit `${{ }}`. An invalid one does not hold.
    pub(super) fn holds(&self, condition: &Field) -> bool {
        let stated = condition.node.text().unwrap_or_default().trim();
        let template = if stated.contains("${{") { stated.to_owned() } else { format!("${{{{ {stated} }}}}") };
        self.expand(&template, &Field { report: &Report::default(), ..condition.clone() }).is_ok_and(|it| is_true(&it))
    }

    /// Evaluates a string, and adds its notes at `field`.
    fn expand(&self, template: &str, field: &Field) -> Result<Value, String> {
        let warn = &|message: &str| field.report.warn(field.error(message));
        let lookup = &|context: &str, path: &[String]| {
            self.lookup(context, path).unwrap_or_else(|| {
                warn(&describe_missing(context, path));
                Value::Null
            })
        };
        Evaluator { lookup, warn, report: self.report }.expand(template)
    }

    fn lookup(&self, context: &str, path: &[String]) -> Option<Value> {
        match (context, path) {
            ("env", []) => Some(json!(self.variables)),
            ("env", [name]) => Some(self.variables.get(name)?.as_str().into()),
            ("secrets" | "vars", [name]) => {
                // GitHub stores these names in upper case.
                let mut names = [name.clone(), name.to_uppercase()].into_iter();
                names.find_map(|name| self.outer_variable(&name, context == "secrets")).map(Value::from)
            }
            _ => {
                let value = path.iter().try_fold(self.properties.get(context)?, |value, key| child(value, key))?;
                let name = [&[context.to_owned()], path].concat().join(".");
                if context == "matrix" && !self.named.contains_key(&name) || is_made_up(self.named, &name) {
                    let shown = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
                    self.assumed.borrow_mut().insert(format!("{name}={shown:.200}"));
                }
                Some(value.clone())
            }
        }
    }

    /// A variable of the command line or of seedstorm's environment, with a placeholder if it is a secret.
    fn outer_variable(&self, name: &str, is_secret: bool) -> Option<String> {
        let value = self.named.get(name).or(self.environment.get(name))?;
        if is_secret {
            self.report.secrets.mark(name);
        }
        Some(if has_placeholder(value) { value.clone() } else { self.report.secrets.conceal(name, value) })
    }
}
