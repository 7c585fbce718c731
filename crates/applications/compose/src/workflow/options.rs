//! Translates the `options` of a workflow's service, which are those of `docker create`, into Compose's keys.

use std::collections::BTreeMap;

use crate::field::Field;
use crate::working_tree::TREE;
use seedstorm_yaml::tree::{Kind, Node};

type Keys = BTreeMap<String, Node>;

/// The options that take no value.
const SWITCHES: [&str; 11] =
    ["detach", "d", "init", "interactive", "i", "no-healthcheck", "privileged", "read-only", "rm", "tty", "t"];

/// Adds an item to the list under a key.
pub(super) fn push(keys: &mut Keys, key: &str, item: Node) {
    let list = keys.entry(key.to_owned()).or_insert(item.with(Kind::List(Vec::new())));
    if let Kind::List(items) = &mut list.kind {
        items.push(item);
    }
}

fn set_health(keys: &mut Keys, key: &str, value: Node) {
    let check = keys.entry("healthcheck".to_owned()).or_insert(value.with(Kind::Map(Keys::new())));
    if let Some(entries) = check.entries_mut() {
        entries.insert(key.to_owned(), value);
    }
}

/// Spells a volume for Compose. A workflow does not declare named volumes, so these become anonymous.
pub(super) fn volume(stated: &str) -> String {
    match (stated.strip_prefix(TREE), stated.split(':').nth(1)) {
        (Some(rest), _) => format!(".{rest}"),
        (None, Some(target)) if !stated.starts_with(['/', '.', '~']) => target.to_owned(),
        _ => stated.to_owned(),
    }
}

/// `line` is the text of `field` without expressions.
pub(super) fn translate(field: &Field, line: &str, keys: &mut Keys) {
    let Some(words) = shlex::split(line) else { return field.fail("expected a closing quote") };
    let mut rest = words.iter().map(String::as_str);
    while let Some(word) = rest.next() {
        if !word.starts_with('-') {
            return field.fail(&format!("expected an option such as --health-cmd, found {word:?}; use quotes"));
        }
        let option = word.trim_start_matches('-');
        let with_next = || Some((option, if SWITCHES.contains(&option) { "true" } else { rest.next()? }));
        let Some((name, value)) = option.split_once('=').or_else(with_next) else {
            return field.fail(&format!("expected a value after {word}"));
        };
        let (key, value) = (name.replace('-', "_"), field.node.with_text(value));
        match name {
            "health-cmd" => set_health(keys, "test", value),
            "no-healthcheck" => set_health(keys, "disable", value),
            _ if name.starts_with("health-") => set_health(keys, &key["health_".len()..], value),
            "e" | "env" => push(keys, "environment", value),
            "p" | "publish" => push(keys, "ports", value),
            "v" | "volume" => push(keys, "volumes", value),
            "add-host" => push(keys, "extra_hosts", value),
            "cap-add" | "cap-drop" | "group-add" | "tmpfs" => push(keys, &key, value),
            "name" => _ = keys.insert("container_name".to_owned(), value),
            "u" => _ = keys.insert("user".to_owned(), value),
            "w" | "workdir" => _ = keys.insert("working_dir".to_owned(), value),
            "entrypoint" | "hostname" | "init" | "read-only" | "restart" | "shm-size" | "tty" | "user" => {
                keys.insert(key, value);
            }
            _ => field.report.warn(field.error(&format!("the option {name} is ignored"))),
        }
    }
}
