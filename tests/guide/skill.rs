//! Follows the skill for coding agents on the application in `skill/`: it runs each command, and makes the edits that
//! the text between them asks for.

use std::fs;
use std::path::Path;
use std::process::Command;

use tempfile::TempDir;

use crate::book::{Page, SKILL, root};
use crate::require::require;

const STATUS_ONLY: &str = "method=\"PUT\")).status == 200\n";
const READS_BACK: &str = "method=\"PUT\")).status == 200\n    assert urlopen(url).read() == b\"milk\"\n";
const REPORTS_ERROR: &str = "return self.answer(503, b\"the note was not stored\")";
const IGNORES_ERROR: &str = "pass  # The bug.";

struct Project(TempDir);

impl Project {
    fn edit(&self, name: &str, old: &str, new: &str) {
        let text = fs::read_to_string(self.0.path().join(name)).unwrap();
        assert_eq!(text.matches(old).count(), 1, "{name} should have once: {old}");
        fs::write(self.0.path().join(name), text.replace(old, new)).unwrap();
    }

    /// Runs a script, and checks its exit code and a part of its output. Returns its standard output.
    #[track_caller]
    fn expect(&self, script: &str, code: i32, part: &str) -> String {
        let programs = Path::new(env!("CARGO_BIN_EXE_seedstorm")).parent().unwrap();
        let mut shell = Command::new("sh");
        shell.args(["-ec", script]).current_dir(&self.0).env_clear();
        shell.env("PATH", format!("{}:/usr/bin:/bin", programs.display()));
        let cache = TempDir::new().unwrap();
        let output = shell.env("SEEDSTORM_CACHE", cache.path()).output().unwrap();
        let [out, err] = [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
        assert!(output.status.code() == Some(code) && out.contains(part), "{script}\n{}\n{out}{err}", output.status);
        out
    }
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn the_skill_leads_from_a_weak_test_to_a_regression_test() {
    let packages = ["redis", "pytest"].map(|name| format!("/usr/lib/python3/dist-packages/{name}"));
    if !require("redis-server") || !require("/usr/bin/jq") || !packages.iter().all(|package| require(package)) {
        return;
    }
    let project = Project(TempDir::new().unwrap());
    for name in ["app.py", "compose.yaml", "test_app.py"] {
        fs::copy(root().join("tests/guide/skill").join(name), project.0.path().join(name)).unwrap();
    }
    let mut scripts = Vec::new();
    for block in Page::read(&root().join(SKILL)).blocks() {
        if let Some((_, name)) = block.info.split_once("file=") {
            fs::write(project.0.path().join(name), block.code).unwrap();
        } else if block.info == "sh" {
            scripts.push(block.code);
        }
    }
    let [check, run, read, plant, replay, run_again, keep] = &scripts[..] else {
        panic!("the skill has other commands than this test: {scripts:?}");
    };

    project.expect(check, 0, "1 always passed");
    project.expect(run, 0, "HOLDS");
    project.expect(read, 0, "\"unread\": [\n    \"PUT /notes/#\"");

    project.edit("test_app.py", STATUS_ONLY, READS_BACK);
    project.edit("app.py", REPORTS_ERROR, IGNORES_ERROR);
    project.expect(plant, 1, "VIOLATED: false_success in PUT /notes/#");

    // The planted bug now stands in for one that a run has found.
    let found = project.expect("mv planted failures; basename failures/*.shrunk.json .shrunk.json", 0, "false_success");
    let [replay, keep] = [replay, keep].map(|script| script.replace("NAME", found.trim()));
    project.expect(&replay, 1, "db is unreachable from app");
    project.expect(&keep, 1, "FAILS (safety): 1 of 1 corpus case failed");

    project.edit("app.py", IGNORES_ERROR, REPORTS_ERROR);
    project.expect(run_again, 0, "HOLDS");
    project.expect(read, 0, "\"unread\": []");
    project.expect(&keep, 0, "not reproduced");
}
