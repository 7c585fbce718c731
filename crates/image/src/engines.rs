//! Uses the commands of Docker, Podman and buildah: to build an image, and to copy one out of their local stores.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use crate::cache::Cache;
use crate::progress;

pub(crate) const ENGINES: [&str; 3] = ["docker", "podman", "buildah"];

/// How to build an image.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Build {
    /// The directory of the context, or its URL.
    pub context: PathBuf,
    /// The Dockerfile, relative to the context.
    pub dockerfile: Option<String>,
    /// The stage to build.
    pub target: Option<String>,
    /// The values of the Dockerfile's arguments. One that is missing comes from the environment.
    pub args: BTreeMap<String, Option<String>>,
}

/// Returns what a command prints, or the end of its errors.
fn output(command: &mut Command) -> Result<String, String> {
    let output = command.stdin(Stdio::null()).output().map_err(|error| error.to_string())?;
    let errors = String::from_utf8_lossy(&output.stderr);
    let lines: Vec<&str> = errors.lines().map(str::trim).filter(|line| !line.is_empty()).collect();
    let printed = || String::from_utf8_lossy(&output.stdout).trim().to_owned();
    output.status.success().then(printed).ok_or_else(|| lines[lines.len().saturating_sub(5)..].join("; "))
}

/// The id under which an engine has this image, if it works and has it.
pub(crate) fn stored_id(engine: &str, name: &str) -> Option<String> {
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

impl Build {
    fn options(&self, name: &str, has_values: bool) -> Vec<String> {
        let file = self.dockerfile.as_ref().map(|file| self.context.join(file).display().to_string());
        let named = [("--tag", Some(name.to_owned())), ("--file", file), ("--target", self.target.clone())];
        let named = named.into_iter().filter_map(|(option, value)| Some(format!("{option}={}", value?)));
        // Other users can read a command line, so a value that the builder finds in its environment is left out.
        let args = self.args.iter().map(|(name, value)| match value {
            Some(value) if has_values && std::env::var(name).as_ref() != Ok(value) => {
                format!("--build-arg={name}={value}")
            }
            _ => format!("--build-arg={name}"),
        });
        let is_url = self.context.to_string_lossy().contains(':') && !self.context.exists();
        let context =
            if is_url { self.context.clone() } else { Path::new(".").join(&self.context).components().collect() };
        ["build", "--platform=linux/amd64"]
            .map(str::to_owned)
            .into_iter()
            .chain(named)
            .chain(args)
            .chain([context.display().to_string()])
            .collect()
    }

    /// Builds it with the first engine that works. Returns that engine, and the id of the image there.
    pub(crate) fn run(&self, name: &str) -> Result<(&'static str, String), String> {
        let Some(engine) = ENGINES.into_iter().find(|engine| output(Command::new(engine).arg("info")).is_ok()) else {
            return Err(format!(
                "neither Docker, Podman nor buildah works here; elsewhere, run `docker {}` and `docker save --output \
                 {name}.tar {name}`, and then set SEEDSTORM_IMAGE_SOURCES={name}=docker-archive:{name}.tar",
                self.options(name, false).join(" ")
            ));
        };
        progress::report(&format!("building {name} with {engine}"));
        let mut command = Command::new(engine);
        // Without these, buildah would not cache layers, and neither would keep a health check.
        command.args(self.options(name, true)).env("BUILDAH_LAYERS", "true").env("BUILDAH_FORMAT", "docker");
        output(&mut command).map_err(|why| format!("{engine} cannot build it: {why}"))?;
        Ok((engine, stored_id(engine, name).ok_or_else(|| format!("{engine} has built it, but does not have it"))?))
    }
}
