//! Uses the commands of Docker, Podman and buildah to find an image in their local stores, and to copy it out.

use std::path::PathBuf;
use std::process::{Command, Stdio};

use crate::cache::Cache;

pub(crate) const ENGINES: [&str; 3] = ["docker", "podman", "buildah"];

/// Returns what a command prints, or the end of its errors.
fn output(command: &mut Command) -> Result<String, String> {
    let output = command.stdin(Stdio::null()).output().map_err(|error| error.to_string())?;
    let errors = String::from_utf8_lossy(&output.stderr);
    let lines: Vec<&str> = errors.lines().map(str::trim).filter(|line| !line.is_empty()).collect();
    let printed = || String::from_utf8_lossy(&output.stdout).trim().to_owned();
    output.status.success().then(printed).ok_or_else(|| lines[lines.len().saturating_sub(5)..].join("; "))
}

/// The id under which an engine has this image, if it works and has it.
fn stored_id(engine: &str, name: &str) -> Option<String> {
    let words: &[&str] = match engine {
        "buildah" => &["inspect", "--type", "image", "--format", "{{.FromImageID}}"],
        _ => &["image", "inspect", "--format", "{{.Id}}"],
    };
    let is_id = |id: &String| id.len() >= 12 && id.chars().all(|char| char.is_ascii_alphanumeric() || char == ':');
    output(Command::new(engine).args(words).args(["--", name])).ok().filter(is_id)
}

/// Copies an image out of the store of an engine, as an archive of `docker save` in the returned directory.
pub(crate) fn save(engine: &str, id: &str, cache: &Cache) -> Result<(tempfile::TempDir, PathBuf), String> {
    let directory = tempfile::tempdir_in(cache.directory("partial")).map_err(|error| cache.error(&error))?;
    let file = directory.path().join("image.tar");
    let mut command = Command::new(engine);
    match engine {
        "buildah" => command.args(["push", "--quiet", id, &format!("docker-archive:{}", file.display())]),
        _ => command.args(["save", "--output"]).arg(&file).arg(id),
    };
    output(&mut command).map_err(|why| format!("{engine} cannot save it: {why}"))?;
    Ok((directory, file))
}

/// The first engine that is installed and answers.
pub(crate) fn first_working() -> Option<&'static str> {
    ENGINES.into_iter().find(|engine| output(Command::new(engine).arg("info")).is_ok())
}

/// An image in the local store of an engine.
#[derive(Clone)]
pub(crate) struct Stored {
    pub(crate) engine: &'static str,
    pub(crate) id: String,
}

/// Finds an image in the first of these engines that has it.
pub(crate) fn find(engines: &[&'static str], name: &str) -> Option<Stored> {
    engines.iter().find_map(|engine| Some(Stored { engine, id: stored_id(engine, name)? }))
}
