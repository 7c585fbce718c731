//! Substitutes `$VAR` and `${VAR}` in all of Compose's forms.

use seedstorm_application::secrets::{credentials_in, is_plain_name, is_secret_name};

use crate::report::Report;
use crate::{paths, words};
use seedstorm_yaml::place::{Error, child_key};
use seedstorm_yaml::tree::{Kind, Node, Style};

const NESTING_MAX: usize = 16;
const MALFORMED: &str =
    "expected ${NAME}, ${NAME:-default}, ${NAME:?message} or ${NAME:+text}; write $$ for a literal $";

/// Returns the value of a variable.
pub(crate) type Lookup<'a> = &'a dyn Fn(&str) -> Option<String>;

/// Returns the text that a variable with this name and this value expands to.
type Spelling<'a> = &'a dyn Fn(&str, &str) -> String;

/// The substitution in one value.
pub(crate) struct Substitution<'a> {
    pub(crate) lookup: Lookup<'a>,
    pub(crate) report: &'a Report,
    /// Attaches the position of the value to a message.
    pub(crate) locate: &'a dyn Fn(String) -> Error,
}

impl Substitution<'_> {
    /// Returns `text` with its variables replaced, or reports an error.
    pub(crate) fn apply(&self, text: &str) -> Option<String> {
        let mut output = String::new();
        let result = self.expand(text, &mut output, 0, &|_, value| value.to_owned());
        result.map_err(|message| self.report.error((self.locate)(message))).ok().map(|()| output)
    }

    /// Expands a text that [`apply`](Self::apply) has accepted once more, without reporting anything.
    fn respell(&self, text: &str, spell: Spelling<'_>) -> String {
        let mut output = String::new();
        let _ = Substitution { report: &Report::default(), ..*self }.expand(text, &mut output, 0, spell);
        output
    }

    /// Marks the variables that `text` uses as passwords, such as `P` in `db://app:${P}@db`. `target` is the variable
    /// whose value the text is, if any.
    pub(crate) fn mark_credentials(&self, text: &str, target: &str) {
        const MARKER: char = '\0';
        let names = self.respell(text, &|name, _| format!("{MARKER}{name}{MARKER}"));
        let mut credentials = credentials_in(&names);
        if credentials.is_empty() && is_secret_name(target) {
            credentials.push(&names);
        }
        // A user comes before the password, as in `${USER}/${P}`.
        for name in credentials.iter().filter_map(|credential| credential.rsplit(MARKER).nth(1)) {
            if !is_plain_name(name) && !is_secret_name(name) {
                self.report.secrets.mark(name);
            }
        }
    }

    /// Returns `text` with placeholders for its secrets. `plain` is the result of [`apply`](Self::apply).
    fn conceal(&self, text: &str, plain: String, usage: Usage) -> String {
        let secrets = &self.report.secrets;
        let split: fn(&str) -> Option<Vec<String>> = match usage {
            Usage::Structure => return plain,
            Usage::Text => return self.respell(text, &|name, value| secrets.conceal(name, value)),
            Usage::ComposeCommand => |text| words::split(text).ok().map(|(words, _)| words),
            Usage::ShellCommand => shlex::split,
        };
        let whole = self.respell(text, &|name, value| secrets.conceal(name, value));
        let revealed = split(&whole).map(|words| words.iter().map(|word| secrets.reveal(word)).collect());
        if split(&plain) == revealed {
            return whole;
        }
        self.respell(text, &|name, value| secrets.conceal_pieces(name, value))
    }

    fn expand(&self, mut text: &str, output: &mut String, depth: usize, spell: Spelling<'_>) -> Result<(), String> {
        if depth > NESTING_MAX {
            return Err(format!("expected at most {NESTING_MAX} levels of nested variables"));
        }
        while let Some((before, after)) = text.split_once('$') {
            output.push_str(before);
            let (name, rest) = split_name(after);
            text = if let Some(inner) = after.strip_prefix('{') {
                let end = closing_brace(inner).ok_or(MALFORMED)?;
                self.braced(&inner[..end], output, depth, spell)?;
                &inner[end + 1..]
            } else if name.is_empty() {
                output.push('$');
                after.strip_prefix('$').unwrap_or(after)
            } else {
                self.braced(name, output, depth, spell)?;
                rest
            };
        }
        output.push_str(text);
        Ok(())
    }

    /// Expands what stands between `${` and `}`.
    fn braced(&self, inner: &str, output: &mut String, depth: usize, spell: Spelling<'_>) -> Result<(), String> {
        let (name, rest) = split_name(inner);
        if name.is_empty() || rest == ":" {
            return Err(MALFORMED.to_owned());
        }
        let value = (self.lookup)(name).filter(|value| !(rest.starts_with(':') && value.is_empty()));
        self.report.secrets.add_use(name);
        self.report.expansion.charge(value.as_ref().map_or(32, String::len))?;
        let mut rest = rest.strip_prefix(':').unwrap_or(rest).chars();
        match (rest.next(), value) {
            (None | Some('-' | '?'), Some(value)) => output.push_str(&spell(name, &value)),
            (None, None) => {
                self.report.warn((self.locate)(format!("the variable {name} is not set, so it is left blank")));
            }
            (Some('-'), None) | (Some('+'), Some(_)) => self.expand(rest.as_str(), output, depth + 1, spell)?,
            (Some('+'), None) => {}
            (Some('?'), None) => {
                let mut reason = String::new();
                self.expand(rest.as_str(), &mut reason, depth + 1, spell)?;
                let reason = if reason.is_empty() { reason } else { format!(" ({reason})") };
                return Err(format!("the variable {name} needs a value{reason}; set it in the environment or in .env"));
            }
            _ => return Err(MALFORMED.to_owned()),
        }
        Ok(())
    }
}

fn split_name(text: &str) -> (&str, &str) {
    if text.starts_with(|c: char| c.is_ascii_digit()) {
        return ("", text);
    }
    text.split_at(text.find(|c: char| !c.is_ascii_alphanumeric() && c != '_').unwrap_or(text.len()))
}

/// Finds the brace that closes `${`. As in Compose, the last brace does so if they are unbalanced.
fn closing_brace(text: &str) -> Option<usize> {
    let mut open = 1_usize;
    for (index, byte) in text.bytes().enumerate() {
        match byte {
            b'{' => open += 1,
            b'}' if open == 1 => return Some(index),
            b'}' => open -= 1,
            _ => {}
        }
    }
    text.rfind('}')
}

/// What becomes of a value, which decides how it can refer to a secret.
#[derive(Clone, Copy)]
enum Usage {
    /// seedstorm interprets it, as it does a name, a path or a number. It cannot have a placeholder.
    Structure,
    /// A program or a builder gets it as it is.
    Text,
    /// It is split into words as Compose does that.
    ComposeCommand,
    /// It is split into words as a shell does that.
    ShellCommand,
}

/// In a path of keys, this stands for an item of a list.
const ITEM: &str = "[]";

fn usage_at(path: &[&str], text: &str) -> Usage {
    match path {
        ["services", _, "command" | "entrypoint"] => Usage::ComposeCommand,
        ["services", _, "environment", ITEM] | ["services", _, "build", _, ITEM] if !text.contains('=') => {
            Usage::Structure
        }
        ["services", _, "command" | "entrypoint" | "environment", _]
        | ["services", _, "healthcheck", "test", ..]
        | ["services", _, "build", "args" | "labels" | "dockerfile_inline", ..]
        | ["configs", _, "content"] => Usage::Text,
        ["services", _, "build", ..] if text.contains("://") => Usage::Text,
        ["services", _, "x-seedstorm", own @ ..] | ["x-seedstorm", "services", _, own @ ..] => usage_of_setting(own),
        ["x-seedstorm", shared @ ..] => usage_of_setting(shared),
        _ => Usage::Structure,
    }
}

fn usage_of_setting(path: &[&str]) -> Usage {
    match path {
        ["command"] | ["tests", ITEM] | ["tests" | "status", _, "command"] | ["client", "program"] => {
            Usage::ShellCommand
        }
        ["setup" | "start", ..] => Usage::ShellCommand,
        ["files", _, "from"] => Usage::Structure,
        ["command" | "env" | "files" | "sql" | "image_sources", ..]
        | ["tests", _, ITEM | "command", ..]
        | ["status", _, "http" | "send" | "command", ..]
        | ["client", "http", ..] => Usage::Text,
        _ => Usage::Structure,
    }
}

/// Substitutes in all values below `node`, but not in keys.
pub(crate) fn substitute(node: &mut Node, key: &str, report: &Report) {
    substitute_below(node, key, &[], report);
}

/// `path` has the parts of `key`, which may themselves contain dots.
fn substitute_below(node: &mut Node, key: &str, path: &[&str], report: &Report) {
    match &mut node.kind {
        Kind::Scalar(text, style) if text.contains('$') => {
            let style = if *style == Style::Plain { Style::Substituted } else { *style };
            let text = text.clone();
            let lookup = &|name: &str| node.origin.variables.get(name).cloned();
            let substitution = Substitution { lookup, report, locate: &|message| node.error(key, message) };
            let result = substitution.apply(&text).map(|plain| {
                let target = if let [.., "environment" | "env" | "args", name] = path { *name } else { "" };
                substitution.mark_credentials(&text, target);
                substitution.conceal(&text, plain, usage_at(path, &text))
            });
            node.kind = result.map_or(Kind::Scalar(text, Style::Failed), |text| Kind::Scalar(text, style));
        }
        Kind::Scalar(..) => {}
        Kind::List(items) => {
            for (index, item) in items.iter_mut().enumerate() {
                substitute_below(item, &format!("{key}[{index}]"), &[path, &[ITEM]].concat(), report);
            }
        }
        Kind::Map(entries) => {
            for (name, value) in entries {
                substitute_below(value, &child_key(key, name), &[path, &[name.as_str()]].concat(), report);
            }
        }
    }
    match (path, node.text()) {
        (["services", name], _) => report.secrets.add_service(name),
        (["secrets", _, "environment"], Some(variable)) => report.secrets.mark(variable),
        (["secrets", name, "file"], Some(file)) => report.secrets.add_file(name, paths::resolve(&node.origin, file)),
        _ => {}
    }
}
