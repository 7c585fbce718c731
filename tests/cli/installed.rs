//! Checks that the programs of an included scenario are installed. It reads the file itself and does not ask seedstorm.

use std::path::Path;

use serde_json::Value;

use crate::require::{require, require_that};

/// Requires the command and the `read_only` paths of a scenario, such as `program/redis`. State machines need nothing.
#[must_use]
pub(crate) fn require_programs_of(scenario: impl AsRef<Path>) -> bool {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("scenarios").join(scenario).with_extension("json");
    if !["program", "maelstrom"].iter().any(|name| file.parent().unwrap().ends_with(name)) {
        return true;
    }
    let scenario: Value = serde_json::from_slice(&std::fs::read(file).unwrap()).unwrap();
    let command = &scenario["params"]["command"];
    let program = command.get(0).unwrap_or(command).as_str().unwrap().split(' ').next().unwrap();
    let mut paths = scenario["params"]["read_only"].as_array().into_iter().flatten();
    require_that("x86-64 Linux", cfg!(all(target_os = "linux", target_arch = "x86_64")))
        && require(program)
        && paths.all(|path| require(path.as_str().unwrap()))
}
