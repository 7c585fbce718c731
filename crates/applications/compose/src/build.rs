//! Reads how the image of a service is built or pulled.

use std::path::Path;

pub use seedstorm_application::settings::ImageBuild as Build;
use seedstorm_application::settings::{BuildSecret, PullPolicy};
use seedstorm_base::time::Span;

use crate::documents;
use crate::field::{Field, duration};
use crate::paths;
use crate::report::Report;
use seedstorm_yaml::place::Error;

/// Of these, `cache_to`, `isolation`, `provenance` and `sbom` cannot change the image, and are not read.
#[rustfmt::skip]
const BUILD_KEYS: &[&str] = &[
    "additional_contexts", "args", "cache_from", "cache_to", "context", "dockerfile", "dockerfile_inline",
    "entitlements", "extra_hosts", "isolation", "labels", "network", "no_cache", "no_cache_filter", "platforms",
    "privileged", "provenance", "pull", "sbom", "secrets", "shm_size", "ssh", "tags", "target", "ulimits",
];

/// Reads the key `build` of a service. An additional context may still have the form `service:NAME`.
pub(crate) fn read(root: &Field, service: &Field) -> Option<Build> {
    if let Some(platform) = service.get("platform") {
        check_platforms(&platform);
    }
    let field = service.get("build")?;
    field.check_keys(BUILD_KEYS);
    let context = match field.get("context") {
        Some(context) if documents::is_remote(context.text()?) => context.text().map(str::to_owned),
        Some(context) => context.path(),
        None => Some(field.node.origin.base.clone()),
    };
    let mut build = Build {
        context: context?,
        dockerfile: field.text_of("dockerfile"),
        dockerfile_inline: field.text_of("dockerfile_inline"),
        target: field.text_of("target"),
        ..Build::default()
    };
    for (name, argument) in mapping(&field, "args") {
        let of_project = || argument.node.origin.variables.get(name).map(|it| field.report.secrets.conceal(name, it));
        if let Some(value) = if argument.node.is_null() { of_project() } else { argument.text().map(str::to_owned) } {
            build.args.insert(name.to_owned(), Some(value));
        }
    }
    for (name, context) in mapping(&field, "additional_contexts") {
        build.additional_contexts.extend(additional_context(&context).map(|place| (name.to_owned(), place)));
    }
    with_warnings(&field, |field| {
        read_options(field, &mut build);
        read_step_options(field, &mut build);
        read_secrets(root, field, &mut build);
    });
    Some(build)
}

/// Reads keys without which the service can still run, so that each error in them becomes a warning.
fn with_warnings<T>(field: &Field, read: impl FnOnce(&Field) -> T) -> T {
    let report = Report::default();
    let value = read(&Field { report: &report, ..field.clone() });
    for error in report.errors.take() {
        field.report.warn(Error { message: format!("{}; it is ignored", error.message), ..error });
    }
    for warning in report.warnings.take() {
        field.report.warn(warning);
    }
    value
}

/// The entries of a key that may be written as a list. A valid list has already been converted to a mapping.
fn mapping<'a>(build: &Field<'a>, key: &str) -> Vec<(&'a str, Field<'a>)> {
    match build.get(key) {
        Some(list) if list.is_list() => {
            list.fail("expected NAME=value in each item (in quotes if it contains \": \")");
            Vec::new()
        }
        _ => build.entries_of(key),
    }
}

fn additional_context(field: &Field) -> Option<String> {
    let text = field.text()?;
    if Build::is_url(text) { Some(text.to_owned()) } else { field.path() }
}

fn texts(build: &Field, key: &str) -> Vec<String> {
    let items = build.get(key).map(|field| field.one_or_more()).unwrap_or_default();
    items.iter().filter_map(Field::text).filter(|text| !text.is_empty()).map(str::to_owned).collect()
}

/// Warns unless the platform, or one in the list, is the one that seedstorm runs.
fn check_platforms(field: &Field) {
    let names: Vec<&str> = field.one_or_more().iter().filter_map(|item| item.node.text()).collect();
    let is_own = |name: &&str| {
        let name = name.to_lowercase();
        matches!(name.trim_start_matches("linux/"), "" | "linux" | "amd64" | "amd64/v1" | "x86_64" | "x86-64")
    };
    if !names.is_empty() && !names.iter().any(is_own) {
        let message = format!("seedstorm runs the image for linux/amd64, not that for {:.100}", names.join(" or "));
        field.report.warn(field.error(&message));
    }
}

fn read_options(field: &Field, build: &mut Build) {
    if let Some(platforms) = field.get("platforms") {
        check_platforms(&platforms);
    }
    for (name, label) in mapping(field, "labels") {
        let value = if label.node.is_null() { None } else { label.text() };
        build.labels.insert(name.to_owned(), value.unwrap_or_default().to_owned());
    }
    build.tags = texts(field, "tags");
    build.pull = field.flag_of("pull") == Some(true);
    build.no_cache = field.flag_of("no_cache") == Some(true);
    build.no_cache_filter = texts(field, "no_cache_filter");
    // A cache only saves time. The other types need a special builder, and may have credentials among their options.
    build.cache_from = texts(field, "cache_from");
    build.cache_from.retain(|it| !it.contains('=') || it.contains("type=registry") || it.contains("type=local"));
}

/// Reads the keys that describe the containers in which the steps run.
fn read_step_options(field: &Field, build: &mut Build) {
    if let Some(network) = field.get("network").filter(|it| !matches!(it.node.text(), Some("" | "default"))) {
        build.network = network.choice(&["default", "host", "none"]).map(str::to_owned);
    }
    build.shm_size = field.text_of("shm_size");
    build.entitlements = texts(field, "entitlements");
    if field.flag_of("privileged") == Some(true) {
        build.entitlements.push("security.insecure".to_owned());
    }
    for item in field.items_of("extra_hosts") {
        let Some((name, address)) = item.node.text().and_then(|it| it.split_once('=').or(it.split_once(':'))) else {
            item.expected("NAME=ADDRESS");
            continue;
        };
        build.extra_hosts.push(format!("{name}:{}", address.trim_matches(['[', ']'])));
    }
    for (name, limit) in field.entries_of("ulimits") {
        let value = |key: &str| if limit.is_map() { limit.require(key)?.integer() } else { limit.integer() };
        if let (Some(soft), Some(hard)) = (value("soft"), value("hard")) {
            build.ulimits.insert(name.to_owned(), [soft, hard]);
        }
    }
}

fn read_secrets(root: &Field, field: &Field, build: &mut Build) {
    for (id, key) in mapping(field, "ssh") {
        let is_agent = key.node.is_null() || key.node.text() == Some("");
        build.ssh.insert(id.to_owned(), if is_agent { None } else { key.path() });
    }
    for item in field.items_of("secrets") {
        let source = if item.is_map() { item.require("source") } else { Some(item.clone()) };
        let Some(name) = source.and_then(|source| source.text()) else { continue };
        for option in ["uid", "gid", "mode"].into_iter().filter_map(|key| item.get(key)) {
            option.fail("builders take this only from the Dockerfile's `--mount`");
        }
        match secret(root, name) {
            Some(secret) => drop(build.secrets.insert(item.text_of("target").unwrap_or(name.to_owned()), secret)),
            None => item.fail(&format!("{name:?} has no `file` or `environment` under the top-level key `secrets`")),
        }
    }
}

fn secret(root: &Field, name: &str) -> Option<BuildSecret> {
    let declared = root.get("secrets")?.get(name)?;
    if let Some(file) = declared.get("file") {
        return file.path().map(BuildSecret::File);
    }
    let variable = declared.get("environment")?;
    let name = variable.text()?;
    let value = variable.node.origin.variables.get(name).map(|value| root.report.secrets.conceal(name, value));
    Some(BuildSecret::Variable { name: name.to_owned(), value })
}

/// The text of the Dockerfile of a build, if it is on this machine.
pub(crate) fn dockerfile_text(build: &Build, project: &Path) -> Option<String> {
    let file = project.join(&build.context).join(build.dockerfile.as_deref().unwrap_or("Dockerfile"));
    match &build.dockerfile_inline {
        Some(text) => Some(text.clone()),
        None if file.is_file() => paths::read(&file, &Report::default()).ok(),
        None => None,
    }
}

/// Reads `pull_policy` and `pull_refresh_after`.
pub(crate) fn pull_policy(service: &Field) -> Option<PullPolicy> {
    const DAY: u64 = 24 * 60 * 60;
    with_warnings(service, |service| {
        let policy = service.text_of("pull_policy").unwrap_or_default();
        if let Some(unused) = service.get("pull_refresh_after").filter(|_| policy != "refresh") {
            unused.fail("this needs `pull_policy: refresh`");
        }
        match policy.as_str() {
            "" => None,
            "always" => Some(PullPolicy::Always),
            "missing" | "if_not_present" => Some(PullPolicy::Missing),
            "never" | "build" => Some(PullPolicy::Never),
            "daily" => Some(PullPolicy::Every(Span::secs(DAY))),
            "weekly" => Some(PullPolicy::Every(Span::secs(7 * DAY))),
            "refresh" => Some(service.duration_of("pull_refresh_after").map_or(PullPolicy::Always, PullPolicy::Every)),
            other => {
                let span = other.strip_prefix("every_").and_then(duration);
                if span.is_none() {
                    let known = "always, never, missing, build, refresh, daily, weekly or a period such as every_12h";
                    service.get("pull_policy")?.expected(known);
                }
                span.map(PullPolicy::Every)
            }
        }
    })
}
