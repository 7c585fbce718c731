//! Finds the lines of a failed test in its project.
//!
//! A race within one process leaves no requests to compare, but the test's own code usually shows what it has assumed.
//! Many runners report only the name of a file, so the project is searched for that name.

use std::collections::VecDeque;
use std::fs;
use std::path::{Path, PathBuf};

use seedstorm_account::{Account, Entry, Kind, TestRun};
use seedstorm_application::secrets::Secrets;
use seedstorm_application::stored;
use seedstorm_base::credentials::Known;
use seedstorm_campaign::campaign::answer::SourceExcerpt;
use seedstorm_kernel::scenario::Scenario;
use seedstorm_suite::Reason;

/// How many names of files and directories are searched, and how large a source file may be.
const MOST_NAMES: usize = 100_000;
const MOST_BYTES: u64 = 2 << 20;
/// How many lines an excerpt has at most, and how many characters of each.
const MOST_LINES: usize = 30;
const LONGEST_LINE: usize = 200;
/// The directories of dependencies and of build results. Hidden ones are skipped too.
const SKIPPED: [&str; 5] = ["node_modules", "site-packages", "target", "vendor", "__pycache__"];

/// The code around the line at which a test has failed, without secrets.
pub(super) fn of_test(
    (scenario, credentials): (&Scenario, &Known),
    test: &TestRun,
    account: &Account,
) -> Option<SourceExcerpt> {
    let project = stored::read(&scenario.params).ok()?.project?;
    let secrets = Secrets::of_scenario(scenario);
    let place = if test.name.is_some() { test.place.clone() } else { place_in_output(test, account) };
    let mask = |text: &str| credentials.hide_values(&secrets.mask(text));
    find(Path::new(&project), &place, test.name.as_deref().unwrap_or_default(), &mask)
}

/// Where a command has failed whose single tests are not known.
fn place_in_output(command: &TestRun, account: &Account) -> String {
    let is_own = |it: &&Entry| {
        it.kind == Kind::Log && it.node == Some(command.node) && it.at >= command.began && Some(it.at) <= command.ended
    };
    let lines: Vec<&str> = account.entries.iter().filter(is_own).map(|entry| &*entry.text).collect();
    Reason::of_output(&lines.join("\n")).place_in_test().to_owned()
}

/// The files with this name. Returns `None` if the project is too large. Symbolic links are not followed.
fn files_named(project: &Path, wanted: &str) -> Option<Vec<PathBuf>> {
    let (mut directories, mut found, mut left) = (VecDeque::from([project.to_owned()]), Vec::new(), MOST_NAMES);
    while let Some(directory) = directories.pop_front() {
        for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
            left = left.checked_sub(1)?;
            let (Ok(kind), Ok(name)) = (entry.file_type(), entry.file_name().into_string()) else { continue };
            if kind.is_dir() && !name.starts_with('.') && !SKIPPED.contains(&&*name) {
                directories.push_back(entry.path());
            } else if kind.is_file() && name == wanted && entry.metadata().is_ok_and(|it| it.len() <= MOST_BYTES) {
                found.push(entry.path());
            }
        }
    }
    Some(found)
}

/// The index of the last line that names a test, as a function or in quotes.
fn start_of(test: &str, lines: &[&str]) -> Option<usize> {
    let without_parameters = test.split('[').next().unwrap_or_default();
    let own = without_parameters.rsplit([':', '>', '.']).next()?.split('/').next()?.trim();
    let function = format!(" {own}(");
    // Runners of JavaScript put the titles of groups before that of the test.
    let has_title = |line: &str| {
        let mut titles =
            ["('", "(\""].into_iter().filter_map(|start| line.split_once(start)?.1.rsplit_once(&start[1..]));
        titles.any(|(title, rest)| {
            rest.starts_with(',') && (title == own || title.contains(' ') && test.ends_with(&title.replace('\\', "")))
        })
    };
    lines.iter().rposition(|line| !own.is_empty() && (line.contains(&function) || has_title(line)))
}

/// The index after the last line of the block that begins at this one.
fn end_of(lines: &[&str], start: usize) -> usize {
    let indent = |index: usize| lines[index].find(|it: char| !it.is_whitespace()).unwrap_or(usize::MAX);
    (start + 1..lines.len()).find(|&index| indent(index) <= indent(start)).unwrap_or(lines.len())
}

/// `place` is a file's name with a line, such as `test_orders.py:7`. Of several files with that name, exactly one must
/// have the test before that line.
fn find(project: &Path, place: &str, test: &str, mask: &dyn Fn(&str) -> String) -> Option<SourceExcerpt> {
    let (name, line) = place.rsplit_once(':')?;
    let (end, mut files) = (line.parse().ok().filter(|&line| line > 0)?, files_named(project, name)?);
    // The name of a test often has its directory or its package.
    let likeness =
        |file: &PathBuf| file.iter().filter(|&part| test.split(['.', '/', ':']).any(|it| it == part)).count();
    let best = files.iter().map(likeness).max();
    // A file of an image may have the same name as one of the project.
    let needs_test = files.len() > 1 || !test.is_empty() && !name.to_ascii_lowercase().contains("test");
    files.retain(|file| Some(likeness(file)) == best);
    let mut excerpts = files.iter().filter_map(|file| {
        let text = fs::read_to_string(file).ok()?;
        let lines: Vec<&str> = text.lines().collect();
        let start = start_of(test, lines.get(..end)?);
        if needs_test && start.is_none() {
            return None;
        }
        // Empty lines and closing brackets would take half of the room.
        let mut kept: Vec<usize> = (start.unwrap_or(0)..start.map_or(end, |it| end_of(&lines, it).max(end))).collect();
        kept.retain(|&index| index + 1 == end || lines[index].contains(char::is_alphanumeric));
        let shown = |&index: &usize| {
            (index + 1, mask(lines[index]).replace('\t', "  ").trim_end().chars().take(LONGEST_LINE).collect())
        };
        let first = kept.partition_point(|&index| index < end).saturating_sub(MOST_LINES);
        let lines = kept[first..].iter().take(MOST_LINES).map(shown).collect();
        Some(SourceExcerpt { file: file.strip_prefix(project).ok()?.display().to_string(), failed: end, lines })
    });
    excerpts.next().filter(|_| excerpts.next().is_none())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_excerpt_comes_only_from_the_one_file_that_has_the_test() {
        let project = tempfile::tempdir().unwrap();
        for (directory, test) in [("a", "Pay"), ("node_modules", "Pay"), ("b", "Ship"), ("c", "Ship")] {
            let code = format!("package x\nfunc Test{test}() {{\n\tlogin(hunter2)\n\n\t}}\n\tcheck()\n\tlater()\nx");
            fs::create_dir(project.path().join(directory)).unwrap();
            fs::write(project.path().join(directory).join("x_test.go"), code).unwrap();
        }
        let find = |place, test| find(project.path(), place, test, &|text| text.replace("hunter2", "***"));
        let found = find("x_test.go:6", "shop.TestPay/by_card").unwrap();
        assert_eq!(Path::new(&found.file), Path::new("a/x_test.go"));
        let expected = [(2, "func TestPay() {"), (3, "  login(***)"), (6, "  check()"), (7, "  later()")];
        assert_eq!(found.lines, expected.map(|(number, line)| (number, line.to_owned())));
        assert_eq!(find("x_test.go:6", "TestShip"), None);
        assert!(find("x_test.go:6", "shop/c.TestShip").unwrap().file.starts_with('c'));
        for place in ["x_test.go:0", "x_test.go:9", "y_test.go:6", ""] {
            assert_eq!(find(place, "TestPay"), None, "{place}");
        }
    }

    #[test]
    fn a_title_in_quotes_begins_a_test() {
        let lines = ["describe('shop', () => {", r"  it('can\'t pay', () => {", "    on('pay', fail)"];
        assert_eq!(start_of("shop can't pay", &lines), Some(1));
    }
}
