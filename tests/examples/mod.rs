//! Builds the examples that tests run. Cargo does not build them if only some tests are selected.

use std::path::{Path, PathBuf};
use std::process::Command;

/// Builds an example with the profile of the running test, and returns its path.
pub(crate) fn built(name: &str) -> PathBuf {
    let directory = Path::new(env!("CARGO_BIN_EXE_seedstorm")).parent().unwrap();
    let example = directory.join("examples").join(name);
    let profile = directory.file_name().unwrap().to_str().unwrap().replace("debug", "dev");
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["build", "--quiet", "--workspace", "--profile", &profile, "--example", name]);
    assert!(cargo.current_dir(env!("CARGO_MANIFEST_DIR")).status().unwrap().success());
    example
}
