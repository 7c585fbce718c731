//! Finds the messages in the source code that advise a command or an option.

use std::fs;
use std::path::Path;

/// A string literal with several words, outside of tests.
pub(super) struct Message {
    /// Its file, below `crates`.
    pub(super) file: String,
    pub(super) text: String,
    /// Whether its file can raise errors. Reports cannot.
    may_be_error: bool,
    /// Whether its file puts commands together.
    has_commands: bool,
}

impl Message {
    pub(super) fn all() -> Vec<Self> {
        let mut messages = Vec::new();
        collect(&Path::new(env!("CARGO_MANIFEST_DIR")).join("crates"), "", &mut messages);
        messages.retain(|message| message.text.contains(' '));
        messages
    }

    /// Whether this may be an error that advises a command or an option.
    pub(super) fn is_advice(&self, commands: &[String]) -> bool {
        let is_command = |quoted: &str| match quoted.split_once(' ') {
            Some((first, _)) if first == "seedstorm" || commands.iter().any(|it| it == first) => true,
            _ => self.has_commands && quoted.starts_with('{'),
        };
        let words: Vec<&str> = self.text.split_whitespace().collect();
        let is_option = |pair: &[&str]| {
            ["use", "add", "with", "write", "as", "in", "or"].contains(&pair[0]) && option(pair[1]).is_some()
        };
        self.may_be_error && (quoted(&self.text).any(is_command) || words.windows(2).any(is_option))
    }

    /// Whether an output has all the text between the placeholders.
    pub(super) fn is_in(&self, output: &str) -> bool {
        self.text.split(['{', '}']).step_by(2).all(|part| output.contains(part))
    }
}

/// The parts of a text that are in backticks.
pub(super) fn quoted(text: &str) -> impl Iterator<Item = &str> {
    text.split('`').skip(1).step_by(2)
}

/// The option that a word names, without punctuation.
pub(super) fn option(word: &str) -> Option<&str> {
    let word = word.trim_start_matches(['`', '(']);
    let name = word.split(|letter: char| !letter.is_ascii_lowercase() && letter != '-').next()?;
    name.strip_prefix("--")?.starts_with(|letter: char| letter.is_ascii_lowercase()).then_some(name)
}

fn collect(path: &Path, name: &str, messages: &mut Vec<Message>) {
    if ["/tests", "/tests.rs", "/benches"].iter().any(|end| name.ends_with(end)) {
        return;
    }
    if path.is_dir() {
        for entry in fs::read_dir(path).unwrap().map(Result::unwrap) {
            collect(&entry.path(), &format!("{name}/{}", entry.file_name().display()), messages);
        }
    } else if path.extension().is_some_and(|it| it == "rs") {
        let source = fs::read_to_string(path).unwrap();
        let code = source.split("\nmod tests {").next().unwrap();
        let may_be_error = (code.contains("Error") || code.contains("Err(")) && !name.contains("/report/");
        let has_commands = code.contains("terminal::shell");
        let message = |text| Message { file: name[1..].to_owned(), text, may_be_error, has_commands };
        messages.extend(literals(code).into_iter().map(message));
    }
}

/// The string literals of Rust code, except for raw ones, which hold files and scripts.
fn literals(mut code: &str) -> Vec<String> {
    let mut found = Vec::new();
    let after = |code: &'_ str, end: &str| code.find(end).map_or(code.len(), |at| at + end.len());
    while let Some(first) = code.chars().next() {
        if code.starts_with("//") {
            code = &code[after(code, "\n")..];
        } else if code.starts_with("r#\"") {
            code = &code[after(code, "\"#")..];
        } else if let Some(rest) = code.strip_prefix("'\"'").or(code.strip_prefix("'\\\"'")) {
            code = rest;
        } else if first == '"' {
            let (text, rest) = literal(&code[1..]);
            found.push(text);
            code = rest;
        } else {
            code = &code[first.len_utf8()..];
        }
    }
    found
}

/// The text up to the closing quote, and the code after that.
fn literal(code: &str) -> (String, &str) {
    let (mut text, mut letters) = (String::new(), code.chars());
    while let Some(letter) = letters.next().filter(|&letter| letter != '"') {
        match (letter == '\\').then(|| letters.next()).flatten() {
            Some('\n') => letters = letters.as_str().trim_start().chars(),
            Some('n') => text.push('\n'),
            Some(escaped) => text.push(escaped),
            None => text.push(letter),
        }
    }
    (text, letters.as_str())
}

#[test]
fn literals_are_read_as_the_compiler_reads_them() {
    let code = "// \"a comment\"\nf('\"', r#\"raw \"text\"\"#, \"use \\\n    --force \\\"now\\\"\", \"b\")";
    assert_eq!(literals(code), ["use --force \"now\"", "b"]);
}
