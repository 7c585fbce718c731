//! A temporary directory in which a test runs seedstorm.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use seedstorm::cli::Exit;
use serde_json::Value;
use tempfile::TempDir;

pub(crate) struct Project(TempDir);

impl Project {
    pub(crate) fn new() -> Self {
        // The system's temporary directory may forbid executables.
        Self(TempDir::new_in(env!("CARGO_TARGET_TMPDIR")).unwrap())
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    pub(crate) fn write(&self, name: &str, content: &str) {
        fs::create_dir_all(self.path(name).parent().unwrap()).unwrap();
        fs::write(self.path(name), content).unwrap();
    }

    pub(crate) fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap()
    }

    pub(crate) fn read_json(&self, name: &str) -> Value {
        serde_json::from_str(&self.read(name)).unwrap()
    }

    /// Runs a command with `--json`, and checks its exit code. Returns its document, if any, and its standard error.
    #[track_caller]
    pub(crate) fn output(&self, expected: Exit, arguments: &str) -> (Value, String) {
        let mut command = Command::new(env!("CARGO_BIN_EXE_seedstorm"));
        command.args(arguments.split_whitespace()).arg("--json").current_dir(self.0.path());
        let output = command.env_clear().env("SEEDSTORM_CACHE", self.path(".cache")).output().unwrap();
        let document: Value = serde_json::from_slice(&output.stdout).unwrap_or_default();
        let errors = String::from_utf8_lossy(&output.stderr).into_owned();
        assert_eq!(output.status.code(), Some(expected.code().into()), "seedstorm {arguments}\n{errors}{document}");
        assert!(expected == Exit::Input || document["exit_code"] == expected.code(), "{document}");
        (document, errors)
    }

    #[track_caller]
    pub(crate) fn json(&self, expected: Exit, arguments: &str) -> Value {
        self.output(expected, arguments).0
    }

    /// Gates one scenario without shrinking, and returns its results.
    #[track_caller]
    pub(crate) fn gate(&self, expected: Exit, arguments: &str) -> Value {
        self.json(expected, &format!("gate {arguments} --no-shrink --no-reports"))["scenarios"][0].take()
    }

    /// Checks that the reproducer of a finding repeats its run. Returns the path of the reproducer.
    #[track_caller]
    pub(crate) fn replay<'a>(&self, expected: Exit, finding: &'a Value) -> &'a str {
        let reproducer = text(&finding["kept"]["reproducer"]);
        let replayed = self.json(expected, &format!("replay {reproducer}"));
        assert_eq!(text(&replayed["property"]), finding["property"]);
        assert_eq!(text(&replayed["outcome"]["digest"]), finding["cheapest"]["digest"]);
        reproducer
    }

    /// Shrinks a reproducer to `shrunk.json`, and checks that this is minimal and violates the same property.
    #[track_caller]
    pub(crate) fn shrink(&self, expected: Exit, reproducer: &str) -> Value {
        let command = format!("shrink {reproducer} --out shrunk.json --no-report --jobs 1");
        let shrunk = self.json(Exit::Holds, &command);
        assert_eq!(shrunk["is_certified"], true);
        let size = |when: &str| ["faults", "operations", "nodes"].map(|part| number(&shrunk[when][part]));
        assert!(size("after") < size("before"), "{shrunk}");
        let run = self.json(expected, "run shrunk.json");
        assert_eq!(text(&run["property"]), self.read_json(reproducer)["verdict"]["property"]);
        assert_eq!(text(&run["outcome"]["digest"]), shrunk["digest"]);
        shrunk
    }
}

#[track_caller]
pub(crate) fn text(value: &Value) -> &str {
    value.as_str().expect("a string")
}

#[track_caller]
pub(crate) fn number(value: &Value) -> u64 {
    value.as_u64().expect("a number")
}

#[track_caller]
pub(crate) fn list(value: &Value) -> &[Value] {
    value.as_array().expect("a list")
}

/// The value at this JSON pointer in each item of a list.
#[track_caller]
pub(crate) fn column(items: &Value, pointer: &str) -> Vec<Value> {
    list(items).iter().map(|item| item.pointer(pointer).cloned().unwrap_or_default()).collect()
}

/// The kinds of fault that took effect in a run or a gate.
pub(crate) fn effective_faults(results: &Value) -> Vec<&str> {
    list(&results["ledger"]).iter().filter(|it| number(&it["took_effect"]) > 0).map(|it| text(&it["kind"])).collect()
}
