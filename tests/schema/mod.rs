//! Validates JSON against seedstorm's schemas with Python's `jsonschema`. Rust's validators take minutes to compile.

use std::io::Write;
use std::process::{Command, Stdio};

use serde_json::Value;

use crate::require::require;

const SCRIPT: &str = r#"
import json, sys
from jsonschema import Draft202012Validator as Validator
schema, values = json.load(sys.stdin)
Validator.check_schema(schema)
validator = Validator(schema)
errors = (next(validator.iter_errors(value), None) for value in values)
json.dump([error and f"{error.json_path}: {error.message}" for error in errors], sys.stdout)
"#;

/// Returns whether the validator is installed.
#[must_use]
pub(crate) fn require_validator() -> bool {
    require("/usr/lib/python3/dist-packages/jsonschema")
}

/// The first error in each of these values, or `None` if the value is valid.
pub(crate) fn first_errors(schema: &Value, values: &[Value]) -> Vec<Option<String>> {
    let mut python = Command::new("/usr/bin/python3");
    let mut python = python.args(["-c", SCRIPT]).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    python.stdin.take().unwrap().write_all(&serde_json::to_vec(&(schema, values)).unwrap()).unwrap();
    let output = python.wait_with_output().unwrap();
    assert!(output.status.success(), "the validator failed");
    serde_json::from_slice(&output.stdout).unwrap()
}
