//! Evaluates `${{ }}` in a workflow: properties, literals, and the operators `==`, `!=`, `&&` and `||`.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use seedstorm_application::secrets::has_placeholder;

use crate::field::Field;
use crate::place::{Error, Place};
use crate::report::Report;
use crate::tree::{Kind, Node, Variables};
use crate::working_tree::TREE;

/// `-e` gives a value to a property of these contexts, as in `-e matrix.postgres=16`.
const CONTEXTS: [&str; 5] = ["github.", "inputs.", "matrix.", "needs.", "runner."];
/// The properties that are the same for every simulated job.
const CONSTANTS: [(&str, &str); 4] =
    [("github.workspace", TREE), ("runner.os", "Linux"), ("runner.arch", "X64"), ("runner.temp", "/tmp")];
/// How many combinations of a matrix are compared with its `exclude`.
const MOST_COMBINATIONS: usize = 256;

/// What the expressions of one job can refer to.
pub(super) struct Contexts<'a> {
    /// The context `env`.
    pub(super) variables: Variables,
    /// The properties of other contexts, by paths in lower case such as `matrix.db.image`.
    properties: Variables,
    named: &'a Variables,
    environment: &'a Variables,
    report: &'a Report,
    /// The values of the matrix that were used, and that the user has not chosen.
    assumed: RefCell<BTreeSet<String>>,
}

/// Why an expression has no value.
enum Unresolved {
    /// Nothing has this name. `-e` can define it.
    Missing(String),
    Unsupported,
}

fn is_property(name: &str) -> bool {
    CONTEXTS.iter().any(|context| name.starts_with(context))
}

fn is_true(value: &str) -> bool {
    !["", "false", "0"].contains(&value)
}

/// Splits a text at each operator outside of quotes.
fn operands<'a>(text: &'a str, operator: &str) -> Vec<&'a str> {
    let (mut parts, mut start, mut is_quoted) = (Vec::new(), 0, false);
    for (at, c) in text.char_indices() {
        is_quoted ^= c == '\'';
        if !is_quoted && at >= start && text[at..].starts_with(operator) {
            parts.push(&text[start..at]);
            start = at + operator.len();
        }
    }
    parts.push(&text[start..]);
    parts
}

/// The scalars in and below a node, by their paths.
fn flattened(path: &str, node: &Node) -> Variables {
    let mut all = Variables::new();
    if let Kind::Map(entries) = &node.kind {
        for (name, value) in entries {
            all.extend(flattened(&format!("{path}.{name}"), value));
        }
    } else if let Some(text) = node.text().filter(|text| !text.contains("${{")) {
        all.insert(path.to_lowercase(), text.to_owned());
    }
    all
}

fn items(node: Option<&Node>) -> &[Node] {
    if let Some(Kind::List(items)) = node.map(|node| &node.kind) { items } else { &[] }
}

/// The first combination of a matrix that is not excluded, and agrees with what the user has chosen.
fn first_combination(matrix: &Node, chosen: &Variables) -> Variables {
    let Kind::Map(axes) = &matrix.kind else { return Variables::new() };
    let agree = |one: &Variables, other: &Variables| one.iter().all(|it| other.get(it.0).is_none_or(|v| v == it.1));
    let mut combination = Variables::new();
    for mut number in 0..MOST_COMBINATIONS {
        combination.clear();
        for (name, axis) in axes.iter().rev().filter(|(name, _)| *name != "include" && *name != "exclude") {
            let values = items(Some(axis));
            if !values.is_empty() {
                combination.extend(flattened(&format!("matrix.{name}"), &values[number % values.len()]));
                number /= values.len();
            }
        }
        let is_excluded = items(axes.get("exclude")).iter().any(|it| agree(&flattened("matrix", it), &combination));
        // A remainder means that all have been tried, and that this is the first one again.
        if number > 0 || !is_excluded && agree(chosen, &combination) {
            break;
        }
    }
    combination.extend(chosen.clone());
    for entry in items(axes.get("include")) {
        let further = flattened("matrix", entry);
        if agree(&further, &combination) {
            combination.extend(further);
        }
    }
    combination
}

impl<'a> Contexts<'a> {
    pub(super) fn new(root: &Field<'a>, job: &Field, named: &'a Variables, environment: &'a Variables) -> Self {
        let (mut properties, mut chosen) = (Variables::new(), Variables::new());
        for (name, value) in CONSTANTS {
            properties.insert(name.to_owned(), value.to_owned());
        }
        for (name, value) in named.iter().filter(|(name, _)| is_property(name)) {
            chosen.insert(name.to_lowercase(), value.clone());
        }
        for (path, value) in root.node.get("on").map(|events| flattened("on", events)).unwrap_or_default() {
            if let Some((_, input)) = path.strip_suffix(".default").and_then(|path| path.split_once(".inputs.")) {
                properties.insert(format!("inputs.{input}"), value);
            }
        }
        if let Some(matrix) = job.node.get("strategy").and_then(|strategy| strategy.get("matrix")) {
            properties.extend(first_combination(matrix, &chosen));
        }
        properties.extend(chosen);
        let (variables, assumed) = Default::default();
        Self { variables, properties, named, environment, report: root.report, assumed }
    }

    /// Reads these `env` mappings in order. The variables that the user has named replace theirs.
    pub(super) fn read_variables(&mut self, sections: &[Field]) -> Vec<Error> {
        self.variables = BTreeMap::new();
        let mut errors = Vec::new();
        for (name, value) in self.named.iter().filter(|(name, _)| !is_property(name)) {
            match self.expand(value) {
                Ok(value) => _ = self.variables.insert(name.clone(), value),
                Err(message) => errors.push(Error { place: Place::default(), key: format!("-e {name}"), message }),
            }
        }
        for section in sections {
            for (name, field) in section.entries().iter().filter(|(name, _)| !self.named.contains_key(*name)) {
                match self.expand_field(field) {
                    Ok(value) => _ = self.variables.insert((*name).to_owned(), value),
                    Err(why) => errors.push(field.error(&format!("{why}, or replace the variable with `-e {name}=`"))),
                }
            }
        }
        errors
    }

    /// Records the host's port for an entry of `ports`, and returns the entry with that port. Where Docker would choose
    /// any, it is the port of the service, or else the next free one.
    pub(super) fn publish(&mut self, service: &str, entry: &str) -> String {
        let mut numbers = entry.split('/').next().unwrap_or_default().rsplit(':');
        let (target, stated) = (numbers.next().unwrap_or_default(), numbers.next());
        let Ok(mut free) = target.parse::<u32>() else { return entry.to_owned() };
        while self.properties.contains_key(&format!("port {free}")) && free <= u16::MAX.into() {
            free += 1;
        }
        let published = stated.map_or_else(|| free.to_string(), str::to_owned);
        self.properties.insert(format!("port {published}"), service.to_owned());
        self.properties.insert(format!("job.services.{service}.ports.{target}").to_lowercase(), published);
        if stated.is_some() { entry.to_owned() } else { format!("{free}:{entry}") }
    }

    pub(super) fn note_matrix(&self, job: &Field) {
        for choice in self.assumed.borrow().iter() {
            job.report.warn(job.error(&format!("using {choice}; -e can choose another value")));
        }
    }

    /// Returns a scalar with its expressions replaced, or reports why that is not possible.
    pub(super) fn node(&self, field: &Field) -> Option<Node> {
        Some(field.node.with_text(&self.expand_field(field).map_err(|why| field.fail(&why)).ok()?))
    }

    fn expand_field(&self, field: &Field) -> Result<String, String> {
        self.expand(if field.node.is_null() { "" } else { field.text().unwrap_or_default() })
    }

    fn expand(&self, mut text: &str) -> Result<String, String> {
        let mut output = String::new();
        while let Some((before, after)) = text.split_once("${{") {
            let (expression, rest) = after.split_once("}}").ok_or("expected }} after ${{")?;
            let shown = format!("${{{{ {:.200} }}}}", expression.trim());
            let value = self.evaluate(expression).map_err(|why| match why {
                Unresolved::Missing(name) if name.starts_with("job.") => {
                    format!("{shown} is not a published port; add it to the `ports` of that service")
                }
                Unresolved::Missing(name) => format!("{shown} has no value here; pass one with `-e {name}=VALUE`"),
                Unresolved::Unsupported => {
                    format!("{shown} cannot be evaluated; use only properties, literals, ==, !=, && and ||")
                }
            })?;
            self.report.charge(value.len())?;
            output = output + before + &value;
            text = rest;
        }
        Ok(output + text)
    }

    /// A missing property counts as false where the expression has an alternative to it.
    fn evaluate(&self, expression: &str) -> Result<String, Unresolved> {
        let mut result = Err(Unresolved::Unsupported);
        for alternative in operands(expression, "||") {
            for condition in operands(alternative, "&&") {
                result = self.comparison(condition);
                if !result.as_deref().is_ok_and(is_true) {
                    break;
                }
            }
            if result.as_deref().is_ok_and(is_true) || matches!(result, Err(Unresolved::Unsupported)) {
                break;
            }
        }
        result
    }

    fn comparison(&self, expression: &str) -> Result<String, Unresolved> {
        for (operator, wants_equal) in [("==", true), ("!=", false)] {
            if let [left, right] = operands(expression, operator)[..] {
                let is_equal = self.operand(left.trim())?.eq_ignore_ascii_case(&self.operand(right.trim())?);
                return Ok((is_equal == wants_equal).to_string());
            }
        }
        self.operand(expression.trim())
    }

    fn operand(&self, text: &str) -> Result<String, Unresolved> {
        if let Some(literal) = text.strip_prefix('\'').and_then(|rest| rest.strip_suffix('\'')) {
            return Ok(literal.replace("''", "'"));
        }
        let path = text.replace('[', ".").replace([']', '\''], "");
        if !path.chars().all(|c| c.is_ascii_alphanumeric() || "._-".contains(c)) {
            return Err(Unresolved::Unsupported);
        }
        let (name, value) = match path.split_once('.') {
            _ if path == "null" => return Ok(String::new()),
            _ if path == "true" || path == "false" || path.starts_with(|c: char| c.is_ascii_digit()) => {
                return Ok(path);
            }
            Some(("env", name)) => (name, self.variables.get(name).cloned()),
            Some((context @ ("secrets" | "vars"), name)) => {
                let secrets = &self.report.secrets;
                if context == "secrets" {
                    secrets.mark(name);
                }
                let value = self.named.get(name).or(self.environment.get(name));
                (name, value.map(|it| if has_placeholder(it) { it.clone() } else { secrets.conceal(name, it) }))
            }
            _ if is_property(&path) || path.starts_with("job.") => {
                (path.as_str(), self.properties.get(&path.to_lowercase()).cloned())
            }
            _ => return Err(Unresolved::Unsupported),
        };
        let value = value.ok_or_else(|| Unresolved::Missing(name.to_owned()))?;
        if name.starts_with("matrix.") && !self.named.contains_key(name) {
            self.assumed.borrow_mut().insert(format!("{name}={value}"));
        }
        Ok(value)
    }
}
