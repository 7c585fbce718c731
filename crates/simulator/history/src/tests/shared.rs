//! Reads real recordings and published fixtures, if they are present.

use std::fs;
use std::path::{Path, PathBuf};

use super::require::require;
use super::{Event, Format, Kind, Value, keyword, read};

const DIRECTORY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../../shared/histories");

/// The files of the collection; empty if it is not present.
pub(super) fn files() -> Vec<(PathBuf, String)> {
    if !require(DIRECTORY) {
        return Vec::new();
    }
    let mut files = Vec::new();
    for part in ["", "cas", "etcd", "kv"] {
        let entries = fs::read_dir(Path::new(DIRECTORY).join(part)).unwrap();
        files.extend(entries.map(|entry| entry.unwrap().path()));
    }
    files.retain(|path| path.extension().is_some_and(|ending| ["edn", "log", "txt"].iter().any(|&e| ending == e)));
    files.sort();
    assert!(!files.is_empty(), "{DIRECTORY} has no histories");
    files.into_iter().map(|path| (fs::read_to_string(&path).unwrap(), path)).map(|(text, path)| (path, text)).collect()
}

fn format(path: &Path) -> Format {
    match path.extension().and_then(|ending| ending.to_str()) {
        Some("log") => Format::Log,
        Some("txt") => Format::Maps,
        _ => Format::Edn,
    }
}

#[test]
fn every_shared_history_is_read_to_its_end() {
    for (path, text) in files() {
        // No value in these files contains the name of a field, and each comment is on its own line.
        let code = text.lines().filter(|line| !line.trim_start().starts_with(';'));
        let expected: usize =
            code.map(|line| line.matches(":type").count().max(line.matches("jepsen.util").count())).sum();
        let named: Vec<Event> = read(&text, Some(format(&path))).unwrap();
        let found = read(&text, None).unwrap();
        assert_eq!(named.len(), expected, "{}", path.display());
        assert_eq!(named, found, "{}", path.display());
        assert!(named.is_sorted_by_key(|event| event.line) && !named.is_empty());
    }
}

#[test]
fn the_shared_histories_contain_the_expected_values() {
    if !require(DIRECTORY) {
        return;
    }
    let events_of = |name: &str| read(&fs::read_to_string(Path::new(DIRECTORY).join(name)).unwrap(), None).unwrap();

    let events = events_of("cas/immediate-failure.edn");
    let error = Value::List(vec![keyword("temporarily-unavailable"), Value::Nil]);
    assert_eq!((events[2].kind, events[2].error.as_ref()), (Kind::Fail, Some(&error)));

    let is_info = |event: &&Event| event.kind == Kind::Info;
    let events = events_of("etcd/etcd_000.log");
    assert!(events.iter().filter(is_info).count() > 0);
    assert!(events.iter().filter(is_info).all(|event| event.value == keyword("timed-out")));

    assert!(events_of("kv/c10-ok.txt").iter().all(|event| matches!(event.key, Some(Value::Text(_)))));
    let events = events_of("multi-register.edn");
    assert!(events.iter().all(|event| *event.f == *"txn" || event.process == keyword("nemesis")));
}
