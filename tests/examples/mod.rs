//! Builds the examples that tests run. Cargo does not build them if only some tests are selected.

use std::path::{Path, PathBuf};
use std::process::Command;

/// Removes the variables with which cargo describes the package of this test. The build script of `ring` watches them,
/// so another cargo would build it again, with all that depends on it.
pub(crate) fn as_from_a_shell(command: &mut Command) -> &mut Command {
    let names = std::env::vars_os().filter_map(|(name, _)| name.into_string().ok());
    let own = names.filter(|name| ["CARGO_MANIFEST_", "CARGO_PKG_", "OUT_DIR"].iter().any(|it| name.starts_with(it)));
    own.fold(command, Command::env_remove)
}

/// Builds an example with the profile of the running test, and returns its path.
pub(crate) fn built(name: &str) -> PathBuf {
    let directory = Path::new(env!("CARGO_BIN_EXE_seedstorm")).parent().unwrap();
    let example = directory.join("examples").join(name);
    let profile = directory.file_name().unwrap().to_str().unwrap().replace("debug", "dev");
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["build", "--quiet", "--workspace", "--profile", &profile, "--example", name]);
    assert!(as_from_a_shell(&mut cargo).current_dir(env!("CARGO_MANIFEST_DIR")).status().unwrap().success());
    example
}
