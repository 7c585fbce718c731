//! Compose's rules for merging files, which also apply to `extends`.
//!
//! Keys that have a short and a long syntax are first rewritten to one form. Then mappings merge by key, lists are
//! appended, and scalars are replaced. Commands are replaced as a whole, and mounts replace those with the same target.

use std::collections::BTreeMap;
use std::mem;

use crate::paths;
use seedstorm_yaml::tree::{Kind, Node, Tag};

/// Where a node is in a Compose file, as far as that affects merging.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Level {
    Root,
    Services,
    Service,
    Healthcheck,
    Build,
    /// A mapping whose values are replaced as a whole.
    Table,
    /// A value that is replaced as a whole, even by null.
    Whole,
    /// `x-seedstorm` and all below it: mappings merge, and all else is replaced.
    Settings,
    Other,
}

impl Level {
    fn below(self, name: &str) -> Self {
        match (self, name) {
            (Self::Settings, _) | (Self::Root | Self::Service, "x-seedstorm") => Self::Settings,
            (Self::Root, "services") => Self::Services,
            (Self::Services, _) => Self::Service,
            (Self::Service, "healthcheck") => Self::Healthcheck,
            (Self::Service, "build") => Self::Build,
            (Self::Build, "args" | "ulimits") => Self::Table,
            (Self::Service, "environment" | "ulimits") => Self::Table,
            (Self::Service, "command" | "entrypoint") | (Self::Healthcheck, "test") | (Self::Table, _) => Self::Whole,
            _ => Self::Other,
        }
    }
}

/// Merges `over` into `base`. Tags stay until [`settle`], because they apply to both `extends` and earlier files.
pub(crate) fn merge(base: &mut Node, mut over: Node, level: Level) {
    if over.tag != Tag::None || base.tag == Tag::Reset || level == Level::Whole {
        *base = over;
        return;
    }
    let is_null = over.is_null();
    match (&mut base.kind, &mut over.kind) {
        (Kind::Map(entries), Kind::Map(more)) => {
            for (name, value) in mem::take(more) {
                match entries.get_mut(&name) {
                    Some(old) => merge(old, value, level.below(&name)),
                    None => drop(entries.insert(name, value)),
                }
            }
        }
        (Kind::List(items), Kind::List(more)) if level != Level::Settings => items.append(more),
        _ if is_null && level != Level::Settings => {}
        _ => *base = over,
    }
}

/// Removes the values that are tagged `!reset`, and all tags.
pub(crate) fn settle(node: &mut Node) {
    node.tag = Tag::None;
    let keep = |child: &mut Node| {
        let is_kept = child.tag != Tag::Reset;
        settle(child);
        is_kept
    };
    match &mut node.kind {
        Kind::Scalar(..) => {}
        Kind::List(items) => items.retain_mut(keep),
        Kind::Map(entries) => entries.retain(|_, child| keep(child)),
    }
}

/// Rewrites the keys of a service that have several syntaxes. Invalid values stay, and are reported later.
pub(crate) fn normalise(service: &mut Node) {
    for (name, node) in service.entries_mut().into_iter().flatten() {
        if name == "build" {
            normalise_build(node);
        }
        let is_text = node.text().is_some();
        node.kind = match (name.as_str(), &node.kind) {
            ("environment" | "depends_on" | "networks", Kind::List(items)) => {
                let Some(entries) = items.iter().map(|item| entry(name, item)).collect() else { continue };
                Kind::Map(entries)
            }
            ("build", _) if is_text => {
                Kind::Map(BTreeMap::from([("context".to_owned(), node.with(node.kind.clone()))]))
            }
            ("env_file" | "tmpfs", _) if is_text => Kind::List(vec![node.with(node.kind.clone())]),
            ("extra_hosts", Kind::Map(hosts)) => Kind::List(host_list(hosts)),
            _ => continue,
        };
    }
}

fn normalise_build(build: &mut Node) {
    for (name, node) in build.entries_mut().into_iter().flatten() {
        node.kind = match (name.as_str(), &node.kind) {
            ("additional_contexts" | "args" | "labels" | "ssh", Kind::List(items)) => {
                let Some(entries) = items.iter().map(|item| entry("environment", item)).collect() else { continue };
                Kind::Map(entries)
            }
            ("extra_hosts", Kind::Map(hosts)) => Kind::List(host_list(hosts)),
            _ => continue,
        };
    }
}

/// Converts an item of the list `list` to an entry of the equivalent mapping.
fn entry(list: &str, item: &Node) -> Option<(String, Node)> {
    let text = item.text()?;
    let (name, value) = match (list, text.split_once('=')) {
        ("environment", Some((name, value))) => (name, item.with_text(value)),
        ("depends_on", _) => {
            let defaults = [("condition", "service_started"), ("required", "true")];
            (text, item.with(Kind::Map(defaults.map(|(key, value)| (key.to_owned(), item.with_text(value))).into())))
        }
        _ => (text, item.with_null()),
    };
    (name.len() <= 1024).then(|| (name.to_owned(), Node { tag: item.tag, ..value }))
}

fn host_list(hosts: &BTreeMap<String, Node>) -> Vec<Node> {
    let mut list = Vec::new();
    for (name, value) in hosts {
        let addresses = if let Kind::List(items) = &value.kind { items } else { std::slice::from_ref(value) };
        for address in addresses {
            let item = address.with_text(&format!("{name}={}", address.text().unwrap_or_default()));
            list.push(Node { tag: value.tag, ..item });
        }
    }
    list
}

/// In the lists of a merged service, lets each item replace an earlier item for the same thing.
pub(crate) fn remove_duplicates(service: &mut Node) {
    for (name, node) in service.entries_mut().into_iter().flatten() {
        let Kind::List(items) = &mut node.kind else { continue };
        let mut positions = BTreeMap::new();
        for item in mem::take(items) {
            match identity(name, &item).map(|identity| *positions.entry(identity).or_insert(items.len())) {
                Some(position) if position < items.len() => items[position] = item,
                _ => items.push(item),
            }
        }
    }
}

fn identity(list: &str, item: &Node) -> Option<String> {
    let text_of = |name: &str| item.get(name).and_then(Node::text);
    Some(match list {
        "volumes" => {
            paths::clean(text_of("target").or(item.text().map(|text| text.split(':').nth(1).unwrap_or(text)))?)
        }
        "secrets" | "configs" => file_target(list, text_of("target").or(text_of("source")).or(item.text())?),
        "env_file" => paths::resolve(&item.origin, text_of("path").or(item.text())?),
        "profiles" | "links" | "tmpfs" | "extra_hosts" => item.text()?.to_owned(),
        _ => return None,
    })
}

/// Returns where an item of `secrets` or `configs` with this target or name is mounted.
pub(crate) fn file_target(list: &str, target: &str) -> String {
    let directory = if list == "secrets" && !target.starts_with('/') { "/run/secrets" } else { "" };
    paths::clean(&format!("{directory}/{target}"))
}
