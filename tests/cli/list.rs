//! Tests of `list`, `schema`, `completions` and the help.

use std::fs;
use std::path::{Path, PathBuf};

use insta::assert_snapshot;
use serde_json::{Value, json};

use crate::lab::Sandbox;
use crate::schema::{first_errors, require_validator};

fn said(args: &[&str]) -> String {
    let said = Sandbox::new().run(args);
    assert_eq!(said.code, 0, "{}", said.err);
    said.out.replace(env!("CARGO_BIN_EXE_seedstorm"), "seedstorm")
}

#[test]
fn everything_is_listed() {
    assert_snapshot!("list_faults", said(&["list", "faults"]));
    let overview = said(&["list", "--protocol", "raft"]);
    for word in ["raft: a replicated log", "vote-amnesia", "election_safety", "convergence", "sync_fail", "bridge"] {
        assert!(overview.contains(word), "{word} is not in\n{overview}");
    }
    let raft = said(&["list", "protocols", "--protocol", "raft"]);
    assert!(raft.contains(r#"election_timeout = ["150ms", "300ms"]"#), "{raft}");
    assert!(raft.contains("follower, pre_candidate, candidate, leader") && raft.contains("read_confirmed"), "{raft}");
    assert!(said(&["list", "properties"]).contains("at most one leader is elected in a term"));
    assert!(said(&["list", "bugs"]).contains("may violate one_vote_per_term"));
}

#[test]
fn lists_fit_in_100_columns() {
    for what in ["protocols", "properties", "bugs", "faults"] {
        let text = said(&["list", what]);
        assert!(text.lines().all(|line| line.chars().count() <= 100), "{text}");
    }
}

#[test]
fn lists_can_be_printed_as_json() {
    let all: Value = serde_json::from_str(&said(&["list", "--json"])).unwrap();
    let raft = all["protocols"].as_array().unwrap().iter().find(|protocol| protocol["name"] == "raft").unwrap();
    assert_eq!(raft["params"][1]["default"], json!(["150ms", "300ms"]));
    assert_eq!(all["faults"].as_array().unwrap().len(), 36);
    let bugs: Value = serde_json::from_str(&said(&["list", "bugs", "--json"])).unwrap();
    assert!(bugs["faults"].is_null() && bugs["protocols"][0]["bugs"][0]["about"].is_string());
}

#[test]
fn an_unknown_protocol_gets_a_suggestion() {
    let said = Sandbox::new().run(&["list", "--protocol", "rft"]);
    assert_eq!(said.code, 2);
    assert!(said.err.starts_with("error: there is no protocol \"rft\"; did you mean \"raft\"?"), "{}", said.err);
}

#[test]
fn the_schema_contains_every_protocol() {
    let schema: Value = serde_json::from_str(&said(&["schema"])).unwrap();
    let names = schema["properties"]["protocol"]["enum"].as_array().unwrap();
    assert!(names.contains(&"raft".into()));
}

#[test]
fn completions_are_printed_for_each_shell() {
    for shell in ["bash", "zsh", "fish"] {
        assert!(said(&["completions", shell]).contains("seedstorm"));
    }
}

#[test]
fn the_help_lists_the_exit_codes() {
    let help = said(&["--help"]);
    assert!(help.contains("1  a safety property is violated") && help.contains("101  panic: a bug"), "{help}");
    assert!(said(&["--version"]).starts_with("seedstorm "));
}

#[test]
fn the_schema_accepts_every_included_scenario() {
    if !require_validator() {
        return;
    }
    let folders = fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("scenarios")).unwrap();
    let (sweeps, scenarios): (Vec<PathBuf>, Vec<PathBuf>) = folders
        .map(|folder| folder.unwrap().path())
        .filter(|folder| folder.is_dir())
        .flat_map(|folder| fs::read_dir(folder).unwrap().map(|file| file.unwrap().path()))
        .filter(|path| path.extension().is_some_and(|extension| extension == "json"))
        .partition(|path| path.parent().unwrap().ends_with("sweeps"));
    for (kind, paths) in [("sweeps", sweeps), ("scenarios", scenarios)] {
        assert!(!paths.is_empty());
        let with_misspelt_twin = |path: &PathBuf| {
            let valid: Value = serde_json::from_str(&fs::read_to_string(path).unwrap()).unwrap();
            let mut misspelt = valid.clone();
            misspelt["netwrok"] = json!({});
            [valid, misspelt]
        };
        let values: Vec<Value> = paths.iter().flat_map(with_misspelt_twin).collect();
        let errors = first_errors(&serde_json::from_str(&said(&["schema", kind])).unwrap(), &values);
        for (path, errors) in paths.iter().zip(errors.chunks(2)) {
            assert!(matches!(errors, [None, Some(_)]), "{}: {errors:?}", path.display());
        }
    }
}

#[test]
fn the_overview_fits_on_one_screen_and_leads_to_every_list() {
    let overview = said(&["list"]);
    assert!(overview.lines().count() < 24 && overview.lines().all(|line| line.chars().count() <= 80), "{overview}");
    assert!(overview.contains("a replicated log with one elected leader\n"), "{overview}");
    let help = said(&["list", "--help"]);
    let lists: Vec<&str> = help.lines().filter_map(|line| line.trim().strip_prefix("- ")?.split(':').next()).collect();
    assert!(lists.len() > 5 && lists.iter().all(|what| overview.contains(&format!("list {what}"))), "{lists:?}");
}
