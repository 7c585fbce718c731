//! Finds the keys of a service that are unknown, ignored or refused.

mod table;

use crate::field::Field;
use crate::ignored::{Ignored, Reason};
use crate::model::{Mount, Source};
use seedstorm_yaml::place::{Error, child_key};
use seedstorm_yaml::tree::Kind;
use table::{HARMLESS_OPTIONS, RULES, Rule, harmless_values};

/// The keys of one service that do not take effect.
#[derive(Default)]
pub(crate) struct Findings {
    pub(crate) ignored: Vec<Ignored>,
    pub(crate) refused: Vec<Error>,
}

/// Checks the keys of a service, and those of the volumes, networks, secrets and configs that it uses.
pub(crate) fn check(root: &Field, service: &Field, mounts: &[Mount]) -> Findings {
    service.check_keys(&names_below(""));
    if let Some(deploy) = service.get("deploy") {
        deploy.check_keys(&names_below("deploy"));
    }
    let mut findings = Findings::default();
    findings.check_children(service, "");
    findings.check_options(service, "volumes", 2);
    findings.check_options(service, "tmpfs", 1);
    for mount in mounts {
        if let Source::Volume(Some(name)) = &mount.source {
            findings.check_declaration(root, "volumes", name);
        }
    }
    for section in ["secrets", "configs"] {
        for item in service.items_of(section) {
            let name = item.node.get("source").unwrap_or(item.node).text();
            findings.check_declaration(root, section, name.unwrap_or_default());
        }
    }
    if let Some(networks) = service.get("networks").filter(Field::is_map) {
        for (name, _) in networks.entries() {
            findings.check_declaration(root, "networks", name);
        }
    } else if service.get("network_mode").is_none() {
        findings.check_declaration(root, "networks", "default");
    }
    findings
}

/// Returns the names that the table has directly below a path.
fn names_below(parent: &str) -> Vec<&'static str> {
    let prefix = child_key(parent, "");
    let mut names = Vec::new();
    for path in RULES.iter().flat_map(|(_, paths)| *paths) {
        if let Some(rest) = path.strip_prefix(&prefix).filter(|rest| !rest.starts_with('/')) {
            names.extend(rest.split('.').next());
        }
    }
    names
}

fn is_harmless(field: &Field, path: &str) -> bool {
    match &field.node.kind {
        _ if field.node.is_null() => true,
        Kind::Scalar(text, _) => text.is_empty() || harmless_values(path).contains(&text.to_lowercase().as_str()),
        Kind::List(items) => items.is_empty(),
        Kind::Map(entries) => entries.is_empty(),
    }
}

impl Findings {
    fn check_declaration(&mut self, root: &Field, section: &str, name: &str) {
        if let Some(declared) = root.get(section).and_then(|all| all.get(name)) {
            self.check_children(&declared, &format!("/{section}.*"));
        }
    }

    /// Checks what is below `parent`, whose path in the table is `path`.
    fn check_children(&mut self, parent: &Field, path: &str) {
        let children = match &parent.node.kind {
            Kind::Scalar(..) => return,
            Kind::List(_) => parent.items().into_iter().map(|item| ("*", item)).collect(),
            Kind::Map(_) => parent.entries(),
        };
        let known = names_below(path);
        for (name, field) in children {
            let name = if known.contains(&"*") { "*" } else { name };
            if known.contains(&name) {
                self.check_key(&field, &child_key(path, name));
            } else if !name.starts_with("x-") {
                self.ignore(&field, Reason::Unknown, name.to_owned());
            }
        }
    }

    fn check_key(&mut self, field: &Field, path: &str) {
        match RULES.iter().find(|(_, paths)| paths.contains(&path)).map(|(rule, _)| *rule) {
            None => self.check_children(field, path),
            Some(Rule::Applied | Rule::Irrelevant) => {}
            Some(_) if is_harmless(field, path) => {}
            Some(Rule::Ignored(reason)) => {
                let name = if path.starts_with('/') { field.key.clone() } else { path.replace(".*", "") };
                self.ignore(field, reason, name);
            }
            Some(Rule::Refused(advice)) => {
                let name = path.rsplit('.').next().unwrap_or(path);
                self.refused.push(field.error(&format!("`{name}` is not supported: {advice}")));
            }
        }
    }

    /// Checks the options of mounts in the short syntax, which come after this many colons.
    fn check_options(&mut self, service: &Field, list: &str, colons: usize) {
        for item in service.items_of(list) {
            let Some(options) = item.node.text().and_then(|text| text.split(':').nth(colons)) else { continue };
            let is_unused = |option: &&str| !HARMLESS_OPTIONS.contains(&option.split('=').next().unwrap_or_default());
            let unused: Vec<&str> = options.split(',').filter(is_unused).collect();
            if !unused.is_empty() {
                self.ignore(&item, Reason::MountOptions, unused.join(","));
            }
        }
    }

    fn ignore(&mut self, field: &Field, reason: Reason, name: String) {
        self.ignored.push(Ignored { reason, name, place: field.node.place() });
    }
}
