//! The scenarios of the benchmark.

use std::fs;
use std::io;
use std::path::Path;
use std::process::Command;

use seedstorm_base::time::Span;
use serde_json::Value;

/// The repository.
pub(crate) const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../..");

/// Their names, each with its path in the repository.
pub(crate) const ALL: [(&str, &str); 6] = [
    ("etcd", "scenarios/program/etcd.json"),
    ("cluster", "examples/cluster/Procfile"),
    ("postgres", "scenarios/program/postgres.json"),
    ("zookeeper", "scenarios/program/zookeeper.json"),
    ("shop", "crates/applications/program/benches/seeds/shop"),
    ("elixir", "crates/applications/program/benches/seeds/elixir.json"),
];

/// Writes a scenario into a directory, and returns the name of its file and the length of its boot. All of its seeds
/// share one boot.
pub(crate) fn write(path: &str, directory: &Path, program: &Path) -> io::Result<(&'static str, Span)> {
    let source = Path::new(ROOT).join(path);
    if source.ends_with("Procfile") {
        fs::copy(source, directory.join("Procfile"))?;
        return write_cluster(directory, program);
    }
    if !source.is_dir() {
        let mut scenario: Value = serde_json::from_str(&fs::read_to_string(source)?)?;
        scenario["boot"]["seeds"] = 100.into();
        fs::write(directory.join("scenario.json"), scenario.to_string())?;
        return Ok(("scenario.json", serde_json::from_value(scenario["boot"]["lasts"].take())?));
    }
    for file in fs::read_dir(&source)?.flatten().filter(|entry| entry.path().is_file()) {
        fs::copy(file.path(), directory.join(file.file_name()))?;
    }
    let said = Command::new(program).args(["init", "--installed"]).current_dir(directory).output()?.stdout;
    let said = String::from_utf8_lossy(&said);
    let boot = said.split_once("ready after ").and_then(|(_, rest)| rest.split(';').next());
    Ok(("compose.yaml", serde_json::from_value(boot.ok_or_else(|| io::Error::other("`init` has failed"))?.into())?))
}

/// The scenario that `seedstorm cluster` writes for three members of etcd.
fn write_cluster(directory: &Path, program: &Path) -> io::Result<(&'static str, Span)> {
    let output = |args: &[&str]| Command::new(program).args(args).current_dir(directory).output().map(|it| it.stdout);
    let put = r#"--put=POST /v3/kv/put {"key": "{key}", "value": "{value}"}"#;
    let get = r#"--get=POST /v3/kv/range {"key": "{key}"}"#;
    fs::write(directory.join("cluster.yaml"), output(&["cluster", "--ports=12379,22379,32379", put, get, "--print"])?)?;
    let mut run: Value = serde_json::from_slice(&output(&["run", "cluster.yaml", "--seed=0", "--json"])?)?;
    Ok(("cluster.yaml", serde_json::from_value(run["scenario"]["boot"]["lasts"].take())?))
}
