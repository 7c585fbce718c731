//! Applies the user's table of sources, which maps an image, a repository or a registry to another place.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use crate::name::Name;

/// `NAME=SOURCE`, separated by commas. It takes precedence over the setting.
pub(crate) const SOURCES: &str = "SEEDSTORM_IMAGE_SOURCES";

/// What an entry of the table applies to, the most specific first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Scope {
    Image,
    Repository,
    Registry,
}

/// Where an image is.
pub(crate) enum Place {
    /// An OCI layout or an archive, and the name in it, if the user has stated one.
    Layout { path: PathBuf, tag: Option<String> },
    /// This name in the store of Docker.
    Docker(String),
    /// This name in the store of Podman and buildah.
    Containers(String),
    /// This name in a registry.
    Registry(String),
}

impl Place {
    /// Reads a source such as `oci:images:app`, whose path is relative to `directory`.
    pub(crate) fn parse(source: &str, directory: &Path) -> Self {
        match source.split_once(':') {
            Some(("oci" | "oci-archive" | "docker-archive", rest)) => match rest.split_once(':') {
                Some((path, tag)) => Self::Layout { path: directory.join(path), tag: Some(tag.to_owned()) },
                None => Self::Layout { path: directory.join(rest), tag: None },
            },
            Some(("docker-daemon", name)) => Self::Docker(name.to_owned()),
            Some(("containers-storage", name)) => Self::Containers(name.to_owned()),
            _ => Self::Registry(source.to_owned()),
        }
    }
}

/// The place that the table gives an image.
pub(crate) struct Mapped {
    pub(crate) scope: Scope,
    pub(crate) place: Place,
}

/// How the key `from` of the table applies to an image, if it does.
fn scope_of(from: &str, written: &str, name: Option<&Name>) -> Option<Scope> {
    if from == written {
        return Some(Scope::Image);
    }
    let name = name?;
    if from == name.registry {
        return Some(Scope::Registry);
    }
    let from = Name::parse(from).ok().filter(|from| from.has_repository_of(name))?;
    if from.reference() == name.reference() {
        return Some(Scope::Image);
    }
    (from.tag.is_none() && from.digest.is_none()).then_some(Scope::Repository)
}

/// Completes the name in a mirror with the parts of the original name that it does not state.
fn complete(mirror: &mut String, scope: Scope, name: &Name) {
    if scope == Scope::Registry {
        *mirror = format!("{}/{}", mirror.trim_end_matches('/'), name.repository);
    } else if !Name::parse(mirror).is_ok_and(|it| it.tag.is_none() && it.digest.is_none()) {
        return;
    }
    match (&name.digest, &name.tag) {
        (Some(digest), _) => *mirror += &format!("@{digest}"),
        (None, Some(tag)) => *mirror += &format!(":{tag}"),
        (None, None) => {}
    }
}

/// Finds the most specific entry for an image, in the variable and in `sources`, whose paths start at `directory`.
pub(crate) fn lookup(
    written: &str,
    name: Option<&Name>,
    sources: &BTreeMap<String, String>,
    directory: &Path,
) -> Option<Mapped> {
    let mut found = Vec::new();
    let mut consider = |from: &str, to: &str, directory: &Path| {
        if let Some(scope) = scope_of(from, written, name) {
            found.push(Mapped { scope, place: Place::parse(to, directory) });
        }
    };
    for (from, to) in std::env::var(SOURCES).unwrap_or_default().split(',').filter_map(|it| it.trim().split_once('=')) {
        consider(from, to, Path::new(""));
    }
    for (from, to) in sources {
        consider(from, to, directory);
    }
    let mut best = found.into_iter().min_by_key(|it| it.scope)?;
    if let Some(name) = name
        && let Place::Docker(mirror) | Place::Containers(mirror) | Place::Registry(mirror) = &mut best.place
    {
        complete(mirror, best.scope, name);
    }
    Some(best)
}
