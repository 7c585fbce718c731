//! Reads a Procfile, as Foreman, Honcho and Goreman do.

use std::path::Path;

use crate::paths;
use crate::report::Report;
use seedstorm_yaml::place::{Error, Place};

/// Each line gets a machine.
const MOST_LINES: usize = 200;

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

/// A Procfile.
#[derive(Clone, Debug)]
pub struct Procfile {
    /// Its entries, in order.
    pub lines: Vec<StartLine>,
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

fn error_in(path: &Path, line: usize, message: String) -> Error {
    Error { place: Place { file: path.display().to_string(), line, column: 0 }, key: String::new(), message }
}

/// The text of a Procfile or of its `.env`.
pub(crate) fn read(path: &Path, report: &Report) -> Result<String, Error> {
    paths::read(path, report).map_err(|why| error_in(path, 0, format!("cannot be read: {why}")))
}

impl Procfile {
    /// Reads a Procfile.
    ///
    /// # Errors
    /// It cannot be read, or is invalid.
    pub fn load(path: &Path) -> Result<Self, Error> {
        let lines = parse(&read(path, &Report::default())?).map_err(|(line, why)| error_in(path, line, why))?;
        Ok(Self { lines })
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
}
