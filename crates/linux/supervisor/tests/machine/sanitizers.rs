//! Programs that were built with a sanitizer run, and their bugs are reported.

use crate::containers::{compile_with, continue_in_copy};
use crate::require::require_that;
use crate::world::{command, finish, run, start};

/// Each bug comes with the words of its report.
fn check(option: &str, bugs: &[(&str, &str)]) {
    let folder = tempfile::tempdir().unwrap();
    let program = folder.path().join("sanitized");
    if !require_that(&format!("cc {option}"), compile_with(option, "sanitized", &program)) {
        return;
    }
    let path = program.to_str().unwrap();
    for seed in 0..3 {
        let ran = run(&[path, "none"], seed);
        assert_eq!((ran.printed.as_str(), ran.ended.as_str()), ("", "exited with code 0"));
        let mut turns = 0;
        let copied = finish(&mut start(&command(&[path, "none"]), seed).unwrap(), |machine| {
            turns += 1;
            if turns < 5 {
                continue_in_copy(machine);
            }
        });
        assert_eq!(copied.unwrap(), ran);
    }
    for (bug, report) in bugs {
        let ran = run(&[path, bug], 1);
        assert!(ran.printed.contains(report) && ran.ended != "exited with code 0", "{ran:?}");
    }
}

#[test]
fn the_address_sanitizer_reports_overflows_and_leaks() {
    check("-fsanitize=address", &[("overflow", "heap-buffer-overflow"), ("leak", "detected memory leaks")]);
}

#[test]
fn the_thread_sanitizer_reports_races() {
    check("-fsanitize=thread", &[("race", "data race")]);
}
