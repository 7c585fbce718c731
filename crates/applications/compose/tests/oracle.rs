//! Compares every field of the model with the output of `docker-compose config --format json`.
//!
//! Each YAML file with `compose` in its name is loaded alone, and also merged over the nearest file with a standard
//! name. If Compose rejects the files, the reader must reject them, too.

mod require;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use seedstorm_compose::{Condition, FILE_NAMES, Options, Project, Service, Source, load};
use serde_json::{Value, json};

use crate::require::require;

const ENVIRONMENT: [(&str, &str); 3] = [("HOME", "/home/test"), ("FROM_PROCESS", "process"), ("EMPTY", "")];

/// `SEEDSTORM_COMPOSE_FILES` names a directory to compare instead of `tests/files`.
#[test]
fn the_reader_agrees_with_compose() {
    if !require("docker-compose") {
        return;
    }
    let own = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/files");
    let directory = std::env::var_os("SEEDSTORM_COMPOSE_FILES").map_or(own, PathBuf::from);
    compare_all(&std::path::absolute(directory).unwrap());
}

fn compare_all(root: &Path) {
    // Compose runs without this process's environment, so it is started by its full path.
    let path = std::env::var_os("PATH").unwrap();
    let program = std::env::split_paths(&path).map(|it| it.join("docker-compose")).find(|it| it.is_file()).unwrap();
    let (mut alone, mut merged, mut rejected, mut differing) = (0, 0, 0, 0);
    let mut projects = BTreeSet::new();
    for files in cases(root, None) {
        match compare(&program, &files) {
            Ok(true) => {
                *(if files.len() == 1 { &mut alone } else { &mut merged }) += 1;
                projects.insert(files[0].strip_prefix(root).unwrap().iter().next().unwrap().to_owned());
            }
            Ok(false) => rejected += 1,
            Err(difference) => {
                differing += 1;
                println!("{files:?}\n{difference}");
            }
        }
    }
    let (root, projects) = (root.display(), projects.len());
    println!("{root}: {alone} files and {merged} merged pairs from {projects} projects agree");
    println!("{root}: both reject {rejected}; {differing} differ");
    assert!(differing == 0 && alone > 0);
}

/// Lists the sets of files to load. `outer` is the nearest file with a standard name above `directory`.
fn cases(directory: &Path, outer: Option<&PathBuf>) -> Vec<Vec<PathBuf>> {
    let own = FILE_NAMES.iter().map(|name| directory.join(name)).find(|path| path.is_file());
    let paths: BTreeSet<_> = directory.read_dir().unwrap().map(|entry| entry.unwrap().path()).collect();
    let mut found = Vec::new();
    for path in paths {
        let name = path.file_name().unwrap().to_string_lossy();
        if path.is_dir() {
            found.extend(cases(&path, own.as_ref().or(outer)));
        } else if name.contains("compose") && (name.ends_with(".yml") || name.ends_with(".yaml")) {
            found.push(vec![path.clone()]);
            let base = own.as_ref().filter(|own| **own != path).or(outer);
            found.extend(base.map(|base| vec![base.clone(), path]));
        }
    }
    found
}

/// Returns whether both accept the files, or how they disagree.
fn compare(program: &Path, files: &[PathBuf]) -> Result<bool, String> {
    let mut command = Command::new(program);
    for file in files {
        command.arg("-f").arg(file);
    }
    command.args(["--profile", "*", "config", "--format", "json"]).env_clear().envs(ENVIRONMENT).stdin(Stdio::null());
    let output = command.output().unwrap();
    let environment = ENVIRONMENT.iter().map(|&(name, value)| (name.to_owned(), value.to_owned())).collect();
    let project = match (
        load(files, &Options { profiles: vec!["*".to_owned()], only: None, environment }),
        output.status.success(),
    ) {
        (Ok(project), true) => project,
        (Err(_), false) => return Ok(false),
        (Ok(_), false) => return Err(format!("  only Compose rejects: {}", String::from_utf8_lossy(&output.stderr))),
        (Err(errors), true) => return Err(format!("  only the reader rejects: {}", errors[0])),
    };
    // Compose escapes each `$` in its output.
    let config: Value = serde_json::from_str(&String::from_utf8_lossy(&output.stdout).replace("$$", "$")).unwrap();
    let ours = map(project.services.iter().map(|(name, service)| (name, actual(&project, service))));
    let theirs = map(entries(&config["services"]).map(|(name, service)| (name, expected(&config, service))));
    let mut lines = Vec::new();
    differences("services", &ours, &theirs, &mut lines);
    differences("name", &json!(project.name), &config["name"], &mut lines);
    differences("x-seedstorm", &project.settings, &config["x-seedstorm"], &mut lines);
    if lines.is_empty() { Ok(true) } else { Err(lines.join("\n")) }
}

fn differences(key: &str, ours: &Value, theirs: &Value, lines: &mut Vec<String>) {
    if ours.is_object() && theirs.is_object() {
        for name in entries(ours).chain(entries(theirs)).map(|(name, _)| name).collect::<BTreeSet<_>>() {
            differences(&format!("{key}.{name}"), &ours[name], &theirs[name], lines);
        }
    } else if ours != theirs {
        lines.push(format!("  {key}: the reader has {ours}, Compose has {theirs}"));
    }
}

fn entries(value: &Value) -> impl Iterator<Item = (&String, &Value)> {
    value.as_object().into_iter().flatten()
}

fn items(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

fn texts(value: &Value) -> impl Iterator<Item = &str> {
    items(value).filter_map(Value::as_str)
}

fn map<'a>(entries: impl Iterator<Item = (&'a String, Value)>) -> Value {
    Value::Object(entries.map(|(name, value)| (name.clone(), value)).collect())
}

fn or(value: &Value, default: Value) -> Value {
    if value.is_null() { default } else { value.clone() }
}

/// Makes a path absolute, and removes `.`, `..` and trailing slashes.
fn absolute(directory: &Path, path: &str) -> Value {
    if path.contains("://") {
        return json!(path);
    }
    let mut result = PathBuf::new();
    for part in directory.join(path).components() {
        if part.as_os_str() == ".." {
            result.pop();
        } else {
            result.push(part);
        }
    }
    json!(result)
}

fn actual(project: &Project, it: &Service) -> Value {
    let mounts = it.mounts.iter().map(|mount| {
        let source = match &mount.source {
            Source::Bind(path) => json!({"bind": absolute(&project.directory, path)}),
            Source::Volume(name) => json!({"volume": name}),
            Source::Tmpfs => json!("tmpfs"),
            Source::Text(text) => json!({"text": text}),
        };
        json!([source, mount.target, mount.read_only])
    });
    let depends_on = it.depends_on.iter().map(|(name, dependency)| {
        let condition = match dependency.condition {
            Condition::Started => "service_started",
            Condition::Healthy => "service_healthy",
            Condition::Completed => "service_completed_successfully",
            Condition::Listening => unreachable!("Compose has no such condition"),
        };
        (name, json!([condition, dependency.is_required]))
    });
    let health = match &it.healthcheck {
        Some(seedstorm_compose::Healthcheck::Stated(check)) if !check.command.is_empty() => Some(check),
        _ => None,
    };
    json!({
        "is_active": it.is_active, "profiles": it.profiles, "image": it.image,
        "build": it.build.as_ref().map(|build| absolute(&project.directory, &build.context)),
        "command": it.command, "entrypoint": it.entrypoint, "environment": it.environment,
        "working_dir": it.working_dir, "user": it.user, "depends_on": map(depends_on),
        "healthcheck": health.map(|h| json!([h.command, h.interval.0, h.timeout.0, h.retries, h.start_period.0])),
        "restart": it.restart, "init": it.init, "stop_signal": it.stop_signal,
        "stop_grace_period": it.stop_grace_period.map(|span| span.0),
        "hostname": it.hostname, "container_name": it.container_name,
        "networks": map(it.networks.iter().map(|(name, it)| (name, json!([it.aliases, it.ipv4_address])))),
        "links": it.links,
        "extra_hosts": it.extra_hosts.iter().map(|(name, ip)| format!("{name}={ip}")).collect::<BTreeSet<_>>(),
        "ulimits": it.ulimits, "read_only": it.read_only, "replicas": it.replicas,
        "mounts": mounts.collect::<Vec<_>>(), "settings": it.settings,
    })
}

fn expected(config: &Value, it: &Value) -> Value {
    let variables = entries(&it["environment"]).filter(|(_, value)| !value.is_null());
    let depends_on = entries(&it["depends_on"]).map(|(name, it)| (name, json!([it["condition"], it["required"]])));
    let network = |it: &Value| json!([or(&it["aliases"], json!([])), it["ipv4_address"]]);
    let networks = match it["network_mode"].as_str() {
        None | Some("none") => map(entries(&it["networks"]).map(|(name, it)| (name, network(it)))),
        Some(_) => json!({"default": [[], null]}),
    };
    let links =
        texts(&it["links"]).map(|link| link.split_once(':').map_or((link, link), |(name, alias)| (alias, name)));
    let limit = |it: &Value| ["soft", "hard"].map(|key| it.as_i64().or(it[key].as_i64()).unwrap_or(0));
    json!({
        "is_active": true, "profiles": or(&it["profiles"], json!([])), "image": it["image"],
        "build": it["build"]["context"].as_str().map(|path| absolute(Path::new("/"), path)),
        "command": it["command"], "entrypoint": it["entrypoint"],
        "environment": map(variables.map(|(name, value)| (name, value.clone()))),
        "working_dir": it["working_dir"], "user": it["user"], "depends_on": map(depends_on),
        "healthcheck": healthcheck(&it["healthcheck"]), "restart": restart(it), "init": it["init"] == true,
        "stop_signal": it["stop_signal"], "stop_grace_period": it["stop_grace_period"].as_str().map(nanoseconds),
        "hostname": it["hostname"], "container_name": it["container_name"], "networks": networks,
        "links": links.collect::<BTreeMap<_, _>>(), "extra_hosts": texts(&it["extra_hosts"]).collect::<BTreeSet<_>>(),
        "ulimits": map(entries(&it["ulimits"]).map(|(name, it)| (name, json!(limit(it))))),
        "read_only": it["read_only"] == true, "replicas": or(&it["scale"], or(&it["deploy"]["replicas"], json!(1))),
        "mounts": mounts(config, it), "settings": it["x-seedstorm"],
    })
}

/// Parses a duration as Go prints it, such as `1m30s`.
fn nanoseconds(text: &str) -> u64 {
    let numbers = text.split(char::is_alphabetic).filter(|part| !part.is_empty());
    let units = text.split(|c: char| !c.is_alphabetic()).filter(|part| !part.is_empty());
    let scales = BTreeMap::from([("h", 3.6e12), ("m", 6e10), ("s", 1e9), ("ms", 1e6), ("µs", 1e3), ("ns", 1.0)]);
    numbers.zip(units).map(|(number, unit)| (number.parse::<f64>().unwrap() * scales[unit]).round() as u64).sum()
}

fn healthcheck(it: &Value) -> Value {
    let test: Vec<&str> = texts(&it["test"]).collect();
    let command = match &test[..] {
        _ if it["disable"] == true => return Value::Null,
        ["CMD", rest @ ..] => rest.to_vec(),
        ["CMD-SHELL", rest @ ..] => [&["/bin/sh", "-c"], rest].concat(),
        _ => return Value::Null,
    };
    let span = |key: &str| nanoseconds(it[key].as_str().unwrap_or("0s"));
    let retries = it["retries"].as_u64().unwrap_or(0);
    json!([command, span("interval"), span("timeout"), retries, span("start_period")])
}

fn restart(service: &Value) -> Value {
    let policy = &service["deploy"]["restart_policy"];
    let name = if policy.is_null() { &service["restart"] } else { &policy["condition"] };
    match (name.as_str(), policy["max_attempts"].as_u64()) {
        (None | Some("none"), _) => json!("no"),
        (Some("any" | "unless-stopped"), _) => json!("always"),
        (Some("on-failure:0"), _) => json!("on-failure"),
        (Some("on-failure"), Some(count @ 1..)) => json!(format!("on-failure:{count}")),
        _ => name.clone(),
    }
}

fn mounts(config: &Value, service: &Value) -> Vec<Value> {
    let path = |value: &Value| absolute(Path::new("/"), value.as_str().unwrap());
    let mut mounts = Vec::new();
    for it in items(&service["volumes"]) {
        let source = match it["type"].as_str().unwrap() {
            "bind" if !it["source"].as_str().unwrap().ends_with("/docker.sock") => json!({"bind": path(&it["source"])}),
            "volume" => json!({"volume": it["source"]}),
            "tmpfs" => json!("tmpfs"),
            _ => continue,
        };
        mounts.push(json!([source, path(&it["target"]), it["read_only"] == true]));
    }
    for text in texts(&service["tmpfs"]) {
        let (target, options) = text.split_once(':').unwrap_or((text, ""));
        mounts.push(json!(["tmpfs", path(&json!(target)), options.split(',').any(|option| option == "ro")]));
    }
    for (section, directory) in [("secrets", "/run/secrets"), ("configs", "/")] {
        for it in items(&service[section]) {
            let declared = &config[section][it["source"].as_str().unwrap()];
            let source = match (declared["file"].is_string(), declared["environment"].as_str()) {
                (true, _) => json!({"bind": path(&declared["file"])}),
                // Compose does not print these values, so only those of the process can be compared.
                (_, Some(name)) => json!({"text": ENVIRONMENT.iter().find(|it| it.0 == name).map_or("", |it| it.1)}),
                _ if declared["content"].is_string() => json!({"text": declared["content"]}),
                _ => continue,
            };
            let target = absolute(Path::new(directory), it["target"].as_str().or(it["source"].as_str()).unwrap());
            mounts.push(json!([source, target, true]));
        }
    }
    mounts
}
