//! Makes a test command run only some of its tests.
//!
//! In Python and Node.js, additions to the [hooks] remove the others. The hooks themselves have no code
//! for this, because every change to their text changes the runs of all suites. Go and Rust have filters of their own.

use crate::hooks;
use crate::results::LONGEST_NAME;
use crate::text::{cut, starts_with_any};

/// The variable from which compiled tests take their arguments, as words of the shell.
const ARGUMENTS: &str = "SEEDSTORM_TEST_ARGUMENTS=";
/// Linux refuses an argument or a variable of more than 128 KiB, so a longer filter is left out.
const LONGEST_FILTER: usize = 100_000;
/// Loads the selection in Python. Its file is no module, so that it cannot hide one of the project.
const PYTHON_LOADER: &str = r#"
with open(HERE + "/select.txt") as file:
    selection = {}
    exec(file.read(), selection)
selection["install"](Finder.waiting)
"#;

/// Some tests, by their reported names.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Selection {
    /// The names. If there is none, all tests run.
    pub names: Vec<String>,
    /// Whether all tests but these run.
    pub is_inverted: bool,
}

/// The path and the text of each hook, for a run of only these tests.
#[must_use]
pub fn files(Selection { names, is_inverted }: &Selection) -> Vec<(&'static str, String)> {
    let mut files: Vec<_> = hooks::FILES.iter().map(|&(path, text)| (path, text.to_owned())).collect();
    let ([python, node, ..], [_, ..]) = (&mut files[..], &names[..]) else { return files };
    python.1 += PYTHON_LOADER;
    node.1 += include_str!("selection/select.cjs");
    // The rest of a long name is a hash.
    let starts: Vec<String> = names.iter().map(|name| name.chars().take(LONGEST_NAME).collect()).collect();
    files.push(("/run/antithesis/select.txt", include_str!("selection/select.py").to_owned()));
    files.push((
        if *is_inverted { "/run/antithesis/left-out.txt" } else { "/run/antithesis/tests.txt" },
        starts.join("\n"),
    ));
    files
}

/// The name of a test's file, or the closest to it that the name shows.
#[must_use]
pub fn group_of(test: &str) -> &str {
    match ["::", " > "].iter().find_map(|separator| test.split_once(separator)) {
        Some((file, _)) => file,
        // unittest has the module, the class and the method. Go has the package and the test.
        None => test.rsplitn(if go_test(test).is_some() { 2 } else { 3 }, '.').last().unwrap_or(test),
    }
}

/// Whether a name is that of a file, a class or another group which contains this test.
#[must_use]
pub fn contains(name: &str, test: &str) -> bool {
    test.strip_prefix(name).is_some_and(|rest| starts_with_any(rest, &["::", "[", " > ", "/", "."]))
}

/// A name without its package, if it can be that of a test in Go.
#[must_use]
pub fn go_test(name: &str) -> Option<&str> {
    let mut ends = std::iter::once(name).chain(name.match_indices('.').map(|(at, _)| &name[at + 1..]));
    let is_test =
        |end: &&str| starts_with_any(end, &["Test", "Example", "Fuzz"]) && !cut(end, "/").0.contains(['.', ':']);
    ends.find(is_test).filter(|_| !name.contains(' '))
}

/// The value of `-run`. Go splits it at `|` and then at `/`, and matches each level of a name by itself.
fn go_pattern(names: &[String]) -> Option<String> {
    let mut patterns = Vec::new();
    for name in names.iter().filter_map(|name| go_test(name)) {
        let mut pattern = "^".to_owned();
        for char in name.chars().take(LONGEST_NAME) {
            match char {
                '/' => pattern += "$/^",
                _ if char.is_ascii_punctuation() && char != '_' => pattern += &format!("\\x{:02x}", u32::from(char)),
                _ => pattern.push(char),
            }
        }
        patterns.push(pattern + if name.chars().count() > LONGEST_NAME { "" } else { "$" });
    }
    Some(patterns.join("|")).filter(|pattern| (1..LONGEST_FILTER).contains(&pattern.len()))
}

/// The arguments of a test binary in Rust. `stated` are those that it has already.
fn rust_filter(Selection { names, is_inverted }: &Selection, stated: &str) -> Vec<String> {
    let mut filter: Vec<String> = names.iter().filter_map(|name| Some(name.split_once("::")?.1.to_owned())).collect();
    filter.retain(|path| !path.starts_with('-'));
    filter.iter_mut().filter(|_| *is_inverted).for_each(|path| path.insert_str(0, "--skip="));
    if !(1..LONGEST_FILTER).contains(&filter.join("' '").len()) {
        return Vec::new();
    }
    filter.extend((!stated.contains("--exact")).then(|| "--exact".to_owned()));
    filter
}

/// Gives the filters of Go and Rust to a command. If there is no name, it only makes Go print the names of all tests.
pub fn add_filters(selection: &Selection, program: &str, args: &mut Vec<String>, env: &mut Vec<String>) {
    let (names, flag) = (&selection.names, if selection.is_inverted { "-test.skip" } else { "-test.run" });
    let (tool, pattern) = (program.rsplit('/').next().unwrap_or_default(), go_pattern(names));
    let go_flag = pattern.map(|it| format!("{flag}={it}"));
    if let Some(stated) = env.iter_mut().find(|it| it.starts_with(ARGUMENTS)) {
        for word in if tool == "go" { Vec::from_iter(go_flag) } else { rust_filter(selection, stated) } {
            *stated += &format!(" '{}'", word.replace('\'', r"'\''"));
        }
        return;
    }
    let (is_test, go_flag) =
        (args.iter().any(|it| it == "test"), go_flag.or(names.is_empty().then(|| "-test.v".to_owned())));
    if tool == "cargo" && is_test {
        let filter = rust_filter(selection, &args.join(" "));
        args.extend(args.iter().all(|it| it != "--").then(|| "--".to_owned()));
        args.extend(filter);
    } else if tool.ends_with(".test") || tool == "go" && is_test {
        args.extend(go_flag);
    } else if let Some(flag) = go_flag {
        // A script may run `go test`. The other commands of Go ignore this flag.
        match env.iter_mut().rfind(|it| it.starts_with("GOFLAGS=")) {
            Some(stated) => *stated += &format!(" {flag}"),
            None => env.push(format!("GOFLAGS={flag}")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn filtered(names: &[&str], command: &[&str], env: &[&str]) -> String {
        filtered_by(names, false, command, env)
    }

    fn filtered_by(names: &[&str], is_inverted: bool, command: &[&str], env: &[&str]) -> String {
        let [names, mut args, mut env] =
            [names, &command[1..], env].map(|words| words.iter().map(|&word| word.to_owned()).collect::<Vec<_>>());
        add_filters(&Selection { names, is_inverted }, command[0], &mut args, &mut env);
        [args, env].concat().join(" ")
    }

    #[test]
    fn go_and_rust_skip_the_tests_that_are_left_out() {
        assert_eq!(filtered_by(&["shop.TestTotal"], true, &["./shop.test"], &[]), "-test.skip=^TestTotal$");
        assert_eq!(filtered_by(&["shop::a::b"], true, &["cargo", "test"], &[]), "test -- --skip=a::b --exact");
    }

    #[test]
    fn a_test_belongs_to_its_file() {
        let tests = ["a/b.py::C::test_d", "a.js > b > c", "a.b.C.test_d", "example.com/a.TestB"];
        assert_eq!(tests.map(group_of), ["a/b.py", "a.js", "a.b", "example.com/a"]);
    }

    #[test]
    fn the_names_of_go_are_no_patterns() {
        let names = ["example.com/shop.TestTotal/a|b's", "TestEmpty", "test_shop.TestOrders.test_total"];
        let flag = r"-test.run=^TestTotal$/^a\x7cb\x27s$|^TestEmpty$";
        assert_eq!(filtered(&names, &["./shop.test"], &[]), flag);
        assert_eq!(filtered(&names, &["make"], &["GOFLAGS=-mod=vendor"]), format!("GOFLAGS=-mod=vendor {flag}"));
        assert_eq!(filtered(&names[2..], &["make"], &[]), "");
    }

    #[test]
    fn the_names_of_rust_are_exact_and_quoted() {
        assert_eq!(filtered(&["shop (bin)::a::b"], &["cargo", "test"], &[]), "test -- a::b --exact");
        let stated = format!("{ARGUMENTS}--exact");
        assert_eq!(filtered(&["shop::it's"], &["/tests/cargo"], &[&stated]), format!(r"{stated} 'it'\''s'"));
    }
}
