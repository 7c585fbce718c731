//! Finds the user's credentials for a registry, in the configuration of Docker or Podman, or from a credential helper.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::PathBuf;
use std::process::{Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};

use base64::Engine;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use rustix::fs::{MemfdFlags, memfd_create};
use serde_json::Value;

use crate::name::{DEFAULT_REGISTRY, Name};
use crate::{http, output};

/// The name under which Docker stores the credentials of the default registry.
const DEFAULT_SERVER: &str = "https://index.docker.io/v1/";
/// The variable in which CI systems provide a configuration. It takes precedence over the files.
const VARIABLE: &str = "DOCKER_AUTH_CONFIG";
/// How a helper says that it works, but has nothing for the registry.
const NOT_FOUND: &str = "credentials not found";

pub(crate) enum Credential {
    /// `USER:PASSWORD`.
    Login(Vec<u8>),
    IdentityToken(String),
}

/// The result of a search for credentials.
#[derive(Default)]
pub(crate) struct Credentials {
    pub(crate) found: Option<Credential>,
    /// What has failed. A public image can still be pulled, so this is only reported if the registry refuses.
    pub(crate) problems: Vec<String>,
}

fn configuration_files() -> Vec<PathBuf> {
    let path = |variable: &str| std::env::var_os(variable).filter(|it| !it.is_empty()).map(PathBuf::from);
    let docker = path("DOCKER_CONFIG").or_else(|| Some(path("HOME")?.join(".docker")));
    let config = path("XDG_CONFIG_HOME").or_else(|| Some(path("HOME")?.join(".config")));
    let mut files: Vec<PathBuf> = docker.iter().map(|directory| directory.join("config.json")).collect();
    if let Some(file) = path("REGISTRY_AUTH_FILE") {
        files.push(file);
    } else {
        let directories = [path("XDG_RUNTIME_DIR"), docker, config];
        files.extend(directories.into_iter().flatten().map(|directory| directory.join("containers/auth.json")));
    }
    files
}

impl Credentials {
    pub(crate) fn find(name: &Name) -> Self {
        let mut result = Self::default();
        result.search(VARIABLE, &std::env::var(VARIABLE).unwrap_or_default(), name);
        for file in configuration_files().into_iter().filter(|file| file.is_file()) {
            match fs::read_to_string(&file) {
                Ok(text) => result.search(&file.to_string_lossy(), &text, name),
                Err(error) => result.problems.push(format!("{} cannot be read: {error}", file.display())),
            }
        }
        result
    }

    fn search(&mut self, origin: &str, configuration: &str, name: &Name) {
        if self.found.is_none() && !configuration.trim().is_empty() {
            match in_configuration(configuration, name) {
                Ok(found) => self.found = found,
                Err(why) => self.problems.push(format!("{origin}: {why}")),
            }
        }
    }
}

/// The most specific entry for an image. A key is a host, a URL, or (for Podman) a host with the start of a repository.
fn entry_for<'a>(table: &'a Value, name: &Name) -> Option<&'a Value> {
    let mut fitting = Vec::new();
    for (key, entry) in table.as_object()? {
        let (host, path) = match key.split_once("://") {
            Some((_, rest)) => (rest.split('/').next().unwrap_or(rest), ""),
            None => key.split_once('/').unwrap_or((key, "")),
        };
        let host = if matches!(host, "index.docker.io" | "registry-1.docker.io") { DEFAULT_REGISTRY } else { host };
        let has_path = path.is_empty() || format!("{}/", name.repository).starts_with(&format!("{path}/"));
        if host == name.registry && has_path {
            fitting.push(((path.len(), key == server_of(name)), entry));
        }
    }
    fitting.into_iter().max_by_key(|(rank, _)| *rank).map(|(_, entry)| entry)
}

fn server_of(name: &Name) -> &str {
    if name.registry == DEFAULT_REGISTRY { DEFAULT_SERVER } else { &name.registry }
}

fn text(value: &Value) -> Option<&str> {
    value.as_str().filter(|text| !text.is_empty())
}

fn login(user: &str, password: &str) -> Credential {
    Credential::Login(format!("{user}:{password}").into_bytes())
}

fn in_configuration(json: &str, name: &Name) -> Result<Option<Credential>, String> {
    let config: Value = serde_json::from_str(json).map_err(|error| format!("it is not valid JSON: {error}"))?;
    if let Some(helper) = entry_for(&config["credHelpers"], name).and_then(text) {
        return from_helper(helper, server_of(name));
    }
    if let Some(entry) = entry_for(&config["auths"], name) {
        if let Some(token) = text(&entry["identitytoken"]) {
            return Ok(Some(Credential::IdentityToken(token.to_owned())));
        }
        if let Some(encoded) = text(&entry["auth"]) {
            return match STANDARD_NO_PAD.decode(encoded.replace(['=', '\r', '\n'], "")) {
                Ok(pair) if pair.contains(&b':') => Ok(Some(Credential::Login(pair))),
                _ => Err("expected USER:PASSWORD in base64 under \"auth\"".to_owned()),
            };
        }
        if let (Some(user), Some(password)) = (text(&entry["username"]), text(&entry["password"])) {
            return Ok(Some(login(user, password)));
        }
    }
    text(&config["credsStore"]).map_or(Ok(None), |helper| from_helper(helper, server_of(name)))
}

/// What a credential helper has done.
struct HelperRun {
    /// There is none if it took too long.
    status: Option<ExitStatus>,
    out: String,
    errors: String,
}

fn run_helper(program: &str, server: &str) -> io::Result<HelperRun> {
    // Files in memory keep the secret off the disk, and unlike pipes they never block.
    let in_memory = || memfd_create("helper", MemfdFlags::CLOEXEC).map(File::from);
    let (out, errors) = (in_memory()?, in_memory()?);
    let mut command = Command::new(program);
    let mut child =
        command.arg("get").stdin(Stdio::piped()).stdout(out.try_clone()?).stderr(errors.try_clone()?).spawn()?;
    if let Some(mut input) = child.stdin.take() {
        // A helper may exit without reading.
        let _ = input.write_all(server.as_bytes());
    }
    // The user may have to type a passphrase.
    let deadline = Instant::now() + http::timeout() * 3;
    while child.try_wait()?.is_none() && Instant::now() < deadline {
        std::thread::sleep(Duration::from_millis(5));
    }
    let status = child.try_wait()?;
    if status.is_none() {
        child.kill()?;
        child.wait()?;
    }
    Ok(HelperRun { status, out: output::read_end(&out)?, errors: output::read_end(&errors)? })
}

fn from_helper(helper: &str, server: &str) -> Result<Option<Credential>, String> {
    let program = format!("docker-credential-{helper}");
    let failure = |what: &str| format!("the credential helper {program:.200} {what}");
    let run = run_helper(&program, server).map_err(|error| match error.kind() {
        io::ErrorKind::NotFound => failure("is not installed"),
        _ => failure(&format!("cannot be run: {error}")),
    })?;
    let mut printed = vec![&run.errors];
    let what = match run.status {
        None => "does not answer in time".to_owned(),
        Some(status) if status.success() => {
            let answer: Value = serde_json::from_str(&run.out).unwrap_or_default();
            match (answer["Username"].as_str(), answer["Secret"].as_str()) {
                (_, Some("")) => return Ok(None),
                (Some("<token>"), Some(token)) => return Ok(Some(Credential::IdentityToken(token.to_owned()))),
                (Some(user), Some(password)) => return Ok(Some(login(user, password))),
                _ => "has not answered with \"Username\" and \"Secret\" in JSON".to_owned(),
            }
        }
        Some(_) if run.out.starts_with(NOT_FOUND) => return Ok(None),
        Some(status) => {
            // By the helpers' protocol, the standard output now has the error instead of the answer.
            printed.push(&run.out);
            format!("has failed ({status})")
        }
    };
    let mut lines = Vec::new();
    for text in printed {
        lines.extend(output::lines(text.split("\"Secret\"").next().unwrap_or_default()));
    }
    Err(failure(&if lines.is_empty() { what } else { format!("{what}: {}", output::last(&lines)) }))
}
