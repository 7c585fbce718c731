//! Chooses the tests that a reduced walk leaves out.

use std::collections::BTreeSet;

use seedstorm_oracle::history::History;
use seedstorm_suite::selection::go_test;

/// The part of a name by which a runner skips a test. Go and Rust do not know the package, and Jasmine does not know
/// the number of a repeated name.
fn skipped_as(name: &str) -> &str {
    let of_rust = name.split_once("::").filter(|(package, _)| !package.contains('.')).map(|(_, path)| path);
    let unnumbered = name.strip_suffix(')').and_then(|it| it.trim_end_matches(char::is_numeric).strip_suffix(" ("));
    go_test(name).or(of_rust).or(unnumbered).unwrap_or(name)
}

/// The tests that add nothing. Go cannot skip a test and run one of its subtests.
pub(super) fn left_out(history: &History) -> Vec<String> {
    let mut names: BTreeSet<String> = history.needless_tests().into_iter().collect();
    let parent = |name: &str| Some(name[..name.len() - go_test(name)?.split_once('/')?.1.len() - 1].to_owned());
    let parents: BTreeSet<String> = history.test_names().filter_map(parent).collect();
    let kept: BTreeSet<&str> = history.test_names().filter(|name| !names.contains(*name)).map(skipped_as).collect();
    names.retain(|name| !parents.contains(name) && !kept.contains(skipped_as(name)));
    names.into_iter().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tests_that_a_runner_cannot_tell_apart_are_skipped_together() {
        for [one, other] in [["a.TestCreate", "b.TestCreate"], ["a::api::adds", "b::api::adds"], ["a > x", "a > x (2)"]]
        {
            assert_eq!(skipped_as(one), skipped_as(other));
        }
        assert_ne!(skipped_as("a.py::test_x"), skipped_as("b.py::test_x"));
    }
}
