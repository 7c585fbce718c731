//! Reads how the image of a service is built or pulled.

use std::collections::BTreeMap;

use seedstorm_application::settings::PullPolicy;

use crate::documents;
use crate::field::Field;

#[rustfmt::skip]
const BUILD_KEYS: &[&str] = &[
    "additional_contexts", "args", "cache_from", "cache_to", "context", "dockerfile", "dockerfile_inline",
    "entitlements", "extra_hosts", "isolation", "labels", "network", "no_cache", "no_cache_filter", "platforms",
    "privileged", "provenance", "pull", "sbom", "secrets", "shm_size", "ssh", "tags", "target", "ulimits",
];

/// The key `build`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Build {
    /// A host path or a URL.
    pub context: String,
    /// The path of the Dockerfile, relative to the context.
    pub dockerfile: Option<String>,
    /// The stage to build, instead of the last one.
    pub target: Option<String>,
    /// The values of the Dockerfile's arguments.
    pub args: BTreeMap<String, String>,
}

pub(crate) fn read(service: &Field) -> Option<Build> {
    let build = service.get("build")?;
    build.check_keys(BUILD_KEYS);
    let context = match build.get("context") {
        Some(context) if documents::is_remote(context.text()?) => context.text().map(str::to_owned),
        Some(context) => context.path(),
        None => Some(build.node.origin.base.clone()),
    };
    let of_project = |name: &str| Some((name.to_owned(), build.node.origin.variables.get(name)?.clone()));
    let args = match build.get("args") {
        Some(list) if list.is_list() => {
            let pair = |it: &String| it.split_once('=').map(|(name, value)| (name.to_owned(), value.to_owned()));
            list.texts().iter().filter_map(|it| pair(it).or_else(|| of_project(it))).collect()
        }
        _ => {
            let pair = |name: &str, it: Field| Some((name.to_owned(), it.text()?.to_owned()));
            let entries = build.entries_of("args").into_iter();
            entries.filter_map(|(name, it)| if it.node.is_null() { of_project(name) } else { pair(name, it) }).collect()
        }
    };
    Some(Build { context: context?, dockerfile: build.text_of("dockerfile"), target: build.text_of("target"), args })
}

pub(crate) fn pull_policy(_service: &Field) -> Option<PullPolicy> {
    None
}
