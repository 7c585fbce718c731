//! Reads a Procfile, and the `.env` beside it, as Foreman, Honcho and Goreman do.

use std::collections::BTreeMap;
use std::path::Path;
use std::rc::Rc;

use seedstorm_application::secrets::is_distinctive;
use seedstorm_base::atomic_file::parent_directory;
use serde_json::{Map, Value, json};

use crate::dotenv::EnvFile;
use crate::paths;
use crate::report::Report;
use crate::secrets::Collector;
use seedstorm_yaml::place::{Error, Place};

/// Each line gets a machine.
const MOST_LINES: usize = 200;
/// Runners give the first line this `$PORT`, unless `.env` has another, and each further line 100 more.
const FIRST_PORT: u16 = 5_000;
const PORT_STEP: u16 = 100;

/// One `name: command` of a Procfile.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StartLine {
    /// The name before the colon.
    pub name: String,
    /// The command, which is meant for a shell.
    pub command: String,
    /// The number of the line on which it begins.
    pub line: usize,
}

/// A Procfile with its variables.
#[derive(Clone, Debug)]
pub struct Procfile {
    /// Its entries, in order.
    pub lines: Vec<StartLine>,
    /// The variables of `.env`, with placeholders for secrets.
    pub env: BTreeMap<String, String>,
    /// The setting `secrets`, which declares these placeholders.
    pub secrets: Map<String, Value>,
    /// The warnings about `.env`, such as those for variables that are not set.
    pub warnings: Vec<String>,
    /// The value of each secret that no other text has by chance, and its placeholder.
    placeholders: Vec<(String, String)>,
}

/// Whether a file has the name of a Procfile, such as `Procfile` or `Procfile.dev`.
#[must_use]
pub fn is_procfile(path: &Path) -> bool {
    let is_scenario = path.extension().is_some_and(|ending| ["json", "yaml", "yml"].iter().any(|it| ending == *it));
    !is_scenario && [path.file_stem(), path.extension()].iter().flatten().any(|it| it.eq_ignore_ascii_case("procfile"))
}

/// Whether a `#` outside of quotes begins a word.
fn has_comment(line: &str) -> bool {
    let is_closed = |before: &str| ['\'', '"'].iter().all(|&quote| before.matches(quote).count().is_multiple_of(2));
    line.match_indices(" #").any(|(place, _)| is_closed(&line[..place]))
}

/// Returns the entries, or the number of a wrong line and what is wrong with it.
fn parse(text: &str) -> Result<Vec<StartLine>, (usize, String)> {
    let (mut all, mut lines) = (Vec::<StartLine>::new(), (1..).zip(text.lines().map(str::trim_end)));
    while let Some((line, first)) = lines.next() {
        let first = first.trim_start();
        if first.is_empty() || first.starts_with('#') {
            continue;
        }
        let mut whole = first.to_owned();
        while whole.ends_with('\\') && !has_comment(&whole) {
            whole.pop();
            let next = lines.next().map_or("", |(_, next)| next);
            let has_blank = whole.ends_with(char::is_whitespace) || next.starts_with(char::is_whitespace);
            whole.truncate(whole.trim_end().len());
            whole.extend([if has_blank { " " } else { "" }, next.trim_start()]);
        }
        // A README starts its nodes in the background of one terminal.
        let whole = whole.strip_suffix('&').filter(|rest| !rest.ends_with(['&', '\\'])).unwrap_or(&whole);
        let is_name =
            |name: &str| !name.is_empty() && name.chars().all(|it| it.is_ascii_alphanumeric() || "_-".contains(it));
        let entry = whole.split_once(':').map(|(name, command)| (name.trim_end(), command.trim()));
        let Some((name, command)) = entry.filter(|(name, command)| is_name(name) && !command.is_empty()) else {
            return Err((
                line,
                "expected a name, a colon and a command, such as `node0: ./store --port 7000`".to_owned(),
            ));
        };
        if let Some(other) = all.iter().find(|other| other.name.eq_ignore_ascii_case(name)) {
            return Err((line, format!("line {} has the name {name} too; give each node its own", other.line)));
        }
        if all.len() == MOST_LINES {
            return Err((line, format!("there may be at most {MOST_LINES} nodes")));
        }
        all.push(StartLine { name: name.to_owned(), command: command.to_owned(), line });
    }
    if all.is_empty() {
        return Err((
            0,
            "there is no start line; write one for each node, such as `node0: ./store --port 7000`".to_owned(),
        ));
    }
    Ok(all)
}

impl Procfile {
    /// Reads a Procfile. The paths of its secrets are relative to `project`.
    ///
    /// # Errors
    /// It or its `.env` cannot be read, or is invalid.
    pub fn load(path: &Path, project: &Path) -> Result<Self, Error> {
        let error = |path: &Path, (line, message)| Error {
            place: Place { file: path.display().to_string(), line, column: 0 },
            key: String::new(),
            message,
        };
        let secrets = Rc::new(Collector::new(&BTreeMap::new()));
        let report = &Report::new(&secrets);
        let read =
            |path: &Path| paths::read(path, report).map_err(|why| error(path, (0, format!("cannot be read: {why}"))));
        let lines = parse(&read(path)?).map_err(|why| error(path, why))?;

        let (file, mut env) = (parent_directory(path).join(".env"), BTreeMap::new());
        if file.is_file() {
            EnvFile { file: &file.display().to_string(), outer: &|_| None, is_raw: false, report }
                .parse(&read(&file)?, &mut env);
        }
        report.errors.take().into_iter().next().map_or(Ok(()), Err)?;
        let mut placeholders = Vec::new();
        for (name, value) in &mut env {
            let plain = std::mem::replace(value, secrets.conceal_of_service(name, value));
            placeholders.extend((plain != *value && is_distinctive(&plain)).then(|| (plain, value.clone())));
        }
        let mut scenario = json!({ "params": { "env": env } });
        secrets.declare(&mut scenario, project);
        let secrets = scenario["params"]["secrets"].as_object().cloned().unwrap_or_default();
        let warnings = report.warnings.take().iter().map(Error::to_string).collect();
        Ok(Self { lines, env, secrets, warnings, placeholders })
    }

    /// A text with placeholders for the secrets of `.env`.
    #[must_use]
    pub fn conceal(&self, text: &str) -> String {
        self.placeholders.iter().fold(text.to_owned(), |text, (value, placeholder)| text.replace(value, placeholder))
    }

    /// The value of `$PORT` that the usual runners give the entry at this place.
    #[must_use]
    pub fn usual_port(&self, place: usize) -> u16 {
        let first = self.env.get("PORT").and_then(|port| port.parse().ok()).unwrap_or(FIRST_PORT);
        first.saturating_add(PORT_STEP.saturating_mul(u16::try_from(place).unwrap_or(u16::MAX)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn comments_blank_lines_continued_lines_and_crlf_are_allowed() {
        let lines = parse("# nodes\r\n\r\na: ./db --join :7000 \\\r\n    --id 1\r\n  b-2 :./db # two\r\n").unwrap();
        let entries: Vec<_> = lines.iter().map(|it| (it.line, &*it.name, &*it.command)).collect();
        assert_eq!(entries, [(3, "a", "./db --join :7000 --id 1"), (5, "b-2", "./db # two")]);
    }

    #[test]
    fn lines_are_continued_as_in_a_shell_and_run_in_the_foreground() {
        let lines = parse("a: ./db x,\\\ny &\nb: ./db # not \\\nc: ./db ' #' \\\nz").unwrap();
        let commands: Vec<_> = lines.iter().map(|it| &*it.command).collect();
        assert_eq!(commands, ["./db x,y", "./db # not \\", "./db ' #' z"]);
    }

    #[test]
    fn a_wrong_line_is_named() {
        for (text, line, why) in [
            ("a: x\n./db --join :7000", 2, "expected a name"),
            ("a:", 1, "expected a name"),
            ("a: x\nA: y", 2, "line 1 has the name"),
            ("# nothing", 0, "no start line"),
        ] {
            assert!(parse(text).is_err_and(|error| error.0 == line && error.1.contains(why)), "{text}");
        }
    }

    #[test]
    fn the_variables_of_dotenv_are_read_without_their_secrets() {
        let directory = tempfile::tempdir().unwrap();
        std::fs::write(directory.path().join("Procfile"), "a: ./db").unwrap();
        std::fs::write(directory.path().join(".env"), "PORT=7000\r\nAPI_TOKEN=k3y-of-the-store-91\r\nD=$HOME/x")
            .unwrap();
        let procfile = Procfile::load(&directory.path().join("Procfile"), directory.path()).unwrap();
        assert_eq!((procfile.usual_port(2), &*procfile.env["API_TOKEN"]), (7_200, "[secret:API_TOKEN]"));
        assert_eq!(procfile.conceal("./db --token k3y-of-the-store-91 7000"), "./db --token [secret:API_TOKEN] 7000");
        assert!(procfile.secrets.contains_key("API_TOKEN"));
        assert!(matches!(&procfile.warnings[..], [warning] if warning.contains("HOME")), "{:?}", procfile.warnings);
    }
}
