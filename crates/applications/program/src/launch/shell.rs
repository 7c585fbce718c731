//! Lets `sh -c './server'` find the program that `./server` starts without a shell.
//!
//! seedstorm looks for such a program in its own working directory, but the shell runs in the machine's `/root`.

use std::path::Path;
use std::sync::LazyLock;

use regex_lite::Regex;
use seedstorm_supervisor::{Command, project};

const SHELLS: [&str; 6] = ["ash", "bash", "dash", "ksh", "sh", "zsh"];

/// The words after which the name of a program may follow.
#[rustfmt::skip]
const PREFIXES: [&str; 18] = [
    "!", "command", "do", "elif", "else", "env", "exec", "if", "nice", "nohup", "setsid", "stdbuf", "taskset", "then",
    "time", "timeout", "until", "while",
];

/// Matches a word of a script, or a character after which a new command begins.
static TOKEN: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r#"(?<word>(?:'[^']*'|"(?:[^"\\]|\\.)*"|\\.|[^\s;&|()<>`'"\\])+)|[;&|()`\n]"#).expect("it is valid")
});

/// If the command gives a script to a shell: makes the relative paths of its programs absolute, and lets it read them.
/// A command with an image or a working directory of its own finds them there already.
pub(crate) fn bring_programs(command: &mut Command) {
    let has_own_directory = command.container.working_directory.is_some() || command.container.image.is_some();
    let Some(place) = place_of_script(command).filter(|_| !has_own_directory) else { return };
    let mut programs = Vec::new();
    command.args[place] = with_absolute_programs(&command.args[place], |path| {
        let alone = Command { program: path.to_owned(), ..Command::default() };
        let seen = alone.seen_as(&alone.find().ok()?);
        programs.push(seen.clone());
        Some(seen)
    });
    for program in programs {
        let libraries = Path::new(&program).ancestors().nth(2).map(|prefix| prefix.join("lib").display().to_string());
        command.read_only.extend(libraries.filter(|path| project::on_host(path).is_dir()));
        command.read_only.push(program);
    }
}

/// Which argument follows the option `-c` of a shell.
fn place_of_script(command: &Command) -> Option<usize> {
    let is_shell = |word: &String| SHELLS.contains(&word.rsplit('/').next().unwrap_or_default());
    let first = std::iter::once(&command.program).chain(&command.args).position(is_shell)?;
    let is_option = |word: &String| word.starts_with('-') && !word.starts_with("--") && word.contains('c');
    let place = first + command.args[first..].iter().position(is_option)? + 1;
    (place < command.args.len()).then_some(place)
}

/// Replaces each relative path that the script executes with the one that `find` returns, unless the machine has such a
/// file by then, as it has after `cp`, `tar x` or `make`. Paths after a `cd` stay.
fn with_absolute_programs(script: &str, mut find: impl FnMut(&str) -> Option<String>) -> String {
    let (mut result, mut copied, mut expects_program) = (String::new(), 0, true);
    for token in TOKEN.captures_iter(script) {
        let Some(word) = token.name("word").filter(|word| word.as_str() != "{") else {
            expects_program = true;
            continue;
        };
        let text = word.as_str().trim_matches(['\'', '"']);
        let is_option = text.starts_with(|first: char| first == '-' || first.is_ascii_digit()) || text.contains('=');
        if expects_program && ["cd", "pushd"].contains(&text) {
            break;
        }
        if expects_program && !is_option && !PREFIXES.contains(&text) {
            expects_program = false;
            let is_meant = text.contains('/') && !text.starts_with('/');
            let found = is_meant.then(|| find(text)).flatten();
            if let Some(path) = found.as_deref().and_then(|path| shlex::try_quote(path).ok()) {
                let own = word.as_str();
                let choice = format!(r#""$([ -e {own} ] && echo {own} || echo {path})""#);
                result.extend([&script[copied..word.start()], &choice]);
                copied = word.end();
            }
        }
    }
    result + &script[copied..]
}

#[cfg(test)]
mod tests {
    use super::*;

    fn replaced(script: &str) -> String {
        with_absolute_programs(script, |path| path.ends_with("db").then(|| "/p/db".to_owned()))
    }

    #[test]
    fn programs_become_absolute() {
        for script in [
            "DB",
            "exec DB 1 ./db",
            "mkdir -p /var/lib/db && exec DB",
            "cp /opt/db .; DB",
            "mkdir -p ./data && A=1 timeout 5 DB>log 2>&1 & wait",
            "if [ 0 = 0 ]; then exec DB; else { DB --join; }; fi",
            "id=$(DB --id)\nwhile :; do DB; done",
        ] {
            for path in ["./db", "bin/db", "\"./db\""] {
                let choice = format!(r#""$([ -e {path} ] && echo {path} || echo /p/db)""#);
                assert_eq!(replaced(&script.replace("DB", path)), script.replace("DB", &choice));
            }
        }
    }

    #[test]
    fn files_of_the_machine_stay() {
        for script in ["cd /opt && ./db", "echo 'a; ./db'", "db", "/opt/db", "./other", "'"] {
            assert_eq!(replaced(script), script);
        }
    }
}
