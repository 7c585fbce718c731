//! Installs seedstorm as users do, from a repository and from packages, and uses what they then have.
//!
//! `cargo test-quick --test install -- --ignored` runs this. The tests need git and a registry.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

mod require;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Mutex, PoisonError};

use serde_json::Value;
use tempfile::TempDir;

use crate::require::{require, require_that};

/// Both tests install from one target folder, and `cargo install` takes the program out of it.
static INSTALLS: Mutex<()> = Mutex::new(());

const SCENARIO: &str = r#"{ "seedstorm": 1, "protocol": "raft", "nodes": 5, "run_for": "10s",
    "faults": { "crash": { "every": "2s", "down": "500ms" } } }"#;

const SERDE: &str = r#"serde = { version = "1", features = ["derive"] }"#;

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

/// Where both tests build. Dependencies that other tests have built are there already.
fn target() -> PathBuf {
    Path::new(env!("CARGO_TARGET_TMPDIR")).parent().expect("it is in the target directory").to_owned()
}

/// A program that is called in a folder.
fn program(name: impl AsRef<Path>, folder: &Path, arguments: &str) -> Command {
    let mut command = Command::new(name.as_ref());
    command.args(arguments.split_whitespace()).current_dir(folder).env("CARGO_TARGET_DIR", target());
    command
}

/// Returns what the program printed, which must have ended with this code.
#[track_caller]
fn ends_with(code: i32, command: &mut Command) -> String {
    let output = command.output().unwrap_or_else(|error| panic!("{command:?}: {error}"));
    let printed = [output.stdout, output.stderr].map(|text| String::from_utf8_lossy(&text).into_owned()).concat();
    assert_eq!(output.status.code(), Some(code), "{command:?} printed\n{printed}");
    printed
}

#[track_caller]
fn cargo(folder: &Path, arguments: &str) -> String {
    ends_with(0, &mut program(env!("CARGO"), folder, arguments))
}

/// Whether git and a registry are there. If not, it says what is missing.
fn can_install(folder: &Path) -> bool {
    if !require("git") {
        return false;
    }
    // This package has nothing to do with seedstorm, so no mistake in seedstorm can be the reason if it fails.
    let probe = folder.join("probe");
    write(&probe.join("src/lib.rs"), "");
    write(&probe.join("Cargo.toml"), "[package]\nname = \"probe\"\n\n[dependencies]\nserde = \"1\"\n");
    let output = program(env!("CARGO"), &probe, "generate-lockfile").output().expect("cargo can be run");
    require_that("a registry of crates", output.status.success())
}

fn write(file: &Path, text: &str) {
    fs::create_dir_all(file.parent().expect("it is in a folder")).unwrap();
    fs::write(file, text).unwrap();
}

/// Does with an installed program what users do: a run, a gate, and a gate that finds a bug, which is replayed.
fn use_program(installed: &Path) {
    let folder = TempDir::new().unwrap();
    write(&folder.path().join("scenario.json"), SCENARIO);
    let seedstorm = |arguments| program(installed.join("bin/seedstorm"), folder.path(), arguments);
    let run = "run scenario.json --seed 7";
    let digest =
        |printed: &str| printed.lines().find(|line| line.trim_start().starts_with("digest")).unwrap().to_owned();
    let printed = ends_with(0, &mut seedstorm(run));
    assert!(printed.contains("HOLDS: every invariant"), "{printed}");
    assert_eq!(
        digest(&printed),
        digest(&ends_with(0, &mut program(env!("CARGO_BIN_EXE_seedstorm"), folder.path(), run)))
    );
    assert!(ends_with(0, &mut seedstorm("gate scenario.json --seeds 20")).contains("HOLDS: no failure in 20 seeds"));
    let found = ends_with(1, &mut seedstorm("gate scenario.json --seeds 50 --bug small-quorum"));
    assert!(found.contains("VIOLATED: committed_durable"), "{found}");
    let mut files = fs::read_dir(folder.path().join("failures")).unwrap().map(|file| file.unwrap().path());
    let reproducer = files.find(|file| file.to_string_lossy().ends_with(".reproducer.json")).expect("it was saved");
    let replayed = ends_with(1, seedstorm("replay").arg(reproducer));
    assert!(replayed.contains("VIOLATED: committed_durable"), "{replayed}");
    ends_with(0, &mut seedstorm("sweep raft --vary crashes=0..30 --seeds 4"));
    assert!(folder.path().join("reports/raft-crashes/index.html").is_file());
    if cfg!(all(target_os = "linux", target_arch = "x86_64")) {
        assert!(ends_with(0, &mut seedstorm("test --seeds 1 -- true")).contains("HOLDS: no failure in 1 seed"));
        use_cluster(installed);
    }
}

/// Tests two nodes that do not replicate their writes.
fn use_cluster(installed: &Path) {
    if require("/usr/bin/python3") {
        let folder = TempDir::new().unwrap();
        for file in ["Procfile", "store.py"] {
            fs::copy(root().join("tests/stored/cluster").join(file), folder.path().join(file)).unwrap();
        }
        let arguments = "cluster Procfile --ports 7000,7001 --seeds 1 --no-shrink";
        let mut cluster = program(installed.join("bin/seedstorm"), folder.path(), arguments);
        let found = ends_with(1, cluster.args(["--put", "PUT /{key} {value}", "--get", "GET /{key}"]));
        assert!(found.contains("VIOLATED: linearizable"), "{found}");
    }
}

/// A repository with the files as they are now. Equal files give an equal commit, which is not built again.
fn repository() -> PathBuf {
    let repository = target().join("installed-repository");
    let _ = fs::remove_dir_all(&repository);
    fs::create_dir_all(&repository).unwrap();
    ends_with(0, &mut program("git", &repository, "init --quiet --bare ."));
    let git = |arguments| {
        let mut git = program("git", root(), arguments);
        git.env("GIT_DIR", &repository).env("GIT_WORK_TREE", root());
        git.env("GIT_AUTHOR_DATE", "2000-01-01T00:00Z").env("GIT_COMMITTER_DATE", "2000-01-01T00:00Z");
        ends_with(0, &mut git)
    };
    git("add --all");
    git("-c user.name=test -c user.email=test -c commit.gpgsign=false commit --quiet --message=test");
    repository
}

#[test]
#[ignore = "builds everything, which takes minutes"]
fn the_repository_installs_one_program() {
    let _alone = INSTALLS.lock().unwrap_or_else(PoisonError::into_inner);
    let folder = TempDir::new().unwrap();
    if !can_install(folder.path()) {
        return;
    }
    let url = format!("file://{}", repository().display());
    // Without a name, cargo installs a program only if it is the only one. A debug build needs the same files as an
    // optimised one, and is quicker.
    for (root, name) in [("named", "seedstorm"), ("unnamed", "")] {
        cargo(folder.path(), &format!("install --locked --debug --git {url} {name} --root {root}"));
        let programs: Vec<_> = fs::read_dir(folder.path().join(root).join("bin")).unwrap().collect();
        assert_eq!(programs.len(), 1, "{programs:?}");
        use_program(&folder.path().join(root));
    }
    let users = folder.path().join("users");
    // Cargo cannot reuse the installation's build for a dependency, so this only checks the crate. The test of
    // packages links and runs `ring`, with the default features.
    let dependencies = format!("seedstorm = {{ git = {url:?}, default-features = false }}\n{SERDE}");
    write_users(&users, &[("ring", &dependencies)]);
    cargo(&users, "check");
}

/// A workspace with these crates and their dependencies. `ring` gets the sources of the example.
fn write_users(users: &Path, crates: &[(&str, &str)]) {
    // The same profiles and versions let Cargo reuse the crates that it has built for seedstorm.
    let manifest = fs::read_to_string(root().join("Cargo.toml")).unwrap();
    let profiles = &manifest[manifest.find("[profile.").unwrap()..manifest.find("[workspace.lints.").unwrap()];
    write(&users.join("Cargo.toml"), &format!("[workspace]\nmembers = [\"*\"]\nresolver = \"3\"\n\n{profiles}"));
    fs::copy(root().join("Cargo.lock"), users.join("Cargo.lock")).unwrap();
    for (name, dependencies) in crates {
        let package = format!("[package]\nname = {name:?}\nedition = \"2024\"\n\n[dependencies]\n{dependencies}\n");
        write(&users.join(name).join("Cargo.toml"), &package);
    }
    for file in ["main.rs", "protocol.rs"] {
        let text = fs::read_to_string(root().join("examples/token_ring").join(file)).unwrap();
        write(&users.join("ring/src").join(file), &text);
    }
}

/// Lets the crate `ring` find its bug.
fn use_ring(users: &Path) {
    let scenario = root().join("examples/token_ring/scenarios/duplicate-token.json");
    let ring = ends_with(0, program(target().join("debug/ring"), users, "gate --seeds 20").arg(scenario));
    assert!(ring.contains("VIOLATED AS EXPECTED: mutual_exclusion"), "{ring}");
}

/// Packs all crates that can be published and unpacks them into this folder. Returns their folders by name.
fn unpacked(folder: &Path) -> Vec<(String, PathBuf)> {
    let metadata: Value = serde_json::from_str(&metadata()).unwrap();
    let packages = metadata["packages"].as_array().unwrap().iter().filter(|package| package["publish"].is_null());
    let _ = fs::remove_dir_all(target().join("package"));
    let names: Vec<&str> = packages.clone().map(|package| package["name"].as_str().unwrap()).collect();
    cargo(root(), &format!("package --no-verify --allow-dirty --package {}", names.join(" --package ")));
    let unpack = |package: &Value| {
        for field in ["description", "license", "readme", "rust_version"] {
            assert!(package[field].is_string(), "{}: {field}", package["name"]);
        }
        for field in ["keywords", "categories"] {
            assert_ne!(package[field], serde_json::json!([]), "{}: {field}", package["name"]);
        }
        let [name, version] = ["name", "version"].map(|field| package[field].as_str().unwrap());
        let archive = target().join(format!("package/{name}-{version}.crate"));
        ends_with(0, program("tar", folder, "-xzf").arg(archive));
        (name.to_owned(), folder.join(format!("{name}-{version}")))
    };
    packages.map(unpack).collect()
}

fn metadata() -> String {
    let output = program(env!("CARGO"), root(), "metadata --no-deps --format-version 1").output().unwrap();
    String::from_utf8(output.stdout).unwrap()
}

/// The first block of code in this language.
fn block<'a>(page: &'a str, language: &str) -> &'a str {
    let (_, rest) = page.split_once(&format!("```{language}\n")).expect("the page has such a block");
    rest.split("```").next().unwrap_or_default()
}

#[test]
#[ignore = "builds everything, which takes minutes"]
fn packages_are_enough_for_the_program_and_for_other_crates() {
    let _alone = INSTALLS.lock().unwrap_or_else(PoisonError::into_inner);
    let folder = TempDir::new().unwrap();
    if !can_install(folder.path()) {
        return;
    }
    let packages = unpacked(folder.path());
    let mut patches = "[patch.crates-io]\n".to_owned();
    for (name, package) in &packages {
        for licence in ["LICENSE-APACHE", "LICENSE-MIT"] {
            assert!(fs::symlink_metadata(package.join(licence)).unwrap().is_file(), "{name}: {licence}");
            assert!(fs::read(package.join(licence)).unwrap() == fs::read(root().join(licence)).unwrap());
        }
        assert!(fs::read_to_string(package.join("README.md")).unwrap().lines().count() > 5, "{name} is not explained");
        patches += &format!("{name}.path = {:?}\n", package.display().to_string());
    }
    write(&folder.path().join(".cargo/config.toml"), &patches);
    let package = |wanted| &packages.iter().find(|(name, _)| name == wanted).expect("it was packed").1;
    let [seedstorm, tokio] = ["seedstorm", "seedstorm-tokio"].map(package);

    // Its lock file names the other crates as a registry would have them. Only that is changed.
    cargo(seedstorm, "update --workspace");
    cargo(folder.path(), &format!("install --locked --debug --path {} --root installed", seedstorm.display()));
    use_program(&folder.path().join("installed"));

    // A protocol and a service, as they are shown to users.
    let users = folder.path().join("users");
    let service = "seedstorm-tokio = { version = \"0.8\", features = [\"sim\"] }";
    write_users(&users, &[("ring", &format!("seedstorm = \"0.8\"\n{SERDE}")), ("text", service)]);
    let readme = fs::read_to_string(tokio.join("README.md")).unwrap();
    write(&users.join("text/src/main.rs"), block(&readme, "rust"));
    write(&users.join("scenario.json"), block(&readme, "json"));
    cargo(&users, "build");

    use_ring(&users);
    let text = ends_with(1, &mut program(target().join("debug/text"), &users, "gate scenario.json --seeds 20"));
    assert!(text.contains("VIOLATED: linearizable"), "{text}");
}
