//! Turns Compose files into one tree: substitutes variables, resolves `include` and `extends`, and merges the files.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use crate::dotenv::EnvFile;
use crate::field::Field;
use crate::merge::{self, Level};
use crate::report::Report;
use crate::{paths, variables};
use seedstorm_yaml::place::{Error, Place};
use seedstorm_yaml::syntax;
use seedstorm_yaml::tree::{Kind, NODE_BYTES, Node, Origin, Variables};

/// The longest chain of `include`, and of `extends`.
const CHAIN_MAX: usize = 32;

/// Reads the files of one project.
pub(crate) struct Loader<'a> {
    directory: &'a Path,
    report: &'a Report,
    /// The files whose `include` is being resolved, outermost first.
    including: Vec<String>,
    /// The files that `extends` has read for the current file, by path.
    extended: BTreeMap<String, Option<Rc<Node>>>,
    /// Whether a file is missing from the result. Checking references would then give misleading errors.
    pub(crate) is_incomplete: bool,
}

impl<'a> Loader<'a> {
    pub(crate) fn new(directory: &'a Path, report: &'a Report) -> Self {
        Self { directory, report, including: Vec::new(), extended: BTreeMap::new(), is_incomplete: false }
    }

    /// Returns `outer` plus the variables of the environment files. Without `files`, it reads `.env` in `base`.
    pub(crate) fn variables(&self, outer: &Variables, base: &str, files: &[Field]) -> Variables {
        let mut sources: Vec<_> = files.iter().filter_map(|field| Some((field.path()?, Some(field)))).collect();
        if files.is_empty() {
            sources.push((paths::clean(&format!("{base}/.env")), None));
        }
        let mut variables = Variables::new();
        for (path, field) in sources {
            let path = paths::on_host(self.directory, &path);
            if field.is_none() && (!path.exists() || path.is_dir()) {
                continue;
            }
            if let Some(text) = self.read(&path, field) {
                let (file, outer) = (&path.display().to_string(), &|name: &str| outer.get(name).cloned());
                EnvFile { file, outer, is_raw: false, report: self.report }.parse(&text, &mut variables);
            }
        }
        variables.extend(outer.clone());
        variables
    }

    /// Reads a file. An error is reported at `reference`, the key that names the file.
    pub(crate) fn read(&self, path: &Path, reference: Option<&Field>) -> Option<String> {
        let message = match paths::read(path, self.report) {
            Ok(text) => return Some(text),
            Err(error) => paths::unreadable(path, &error),
        };
        match reference {
            Some(field) => field.fail(&message),
            None => self.report.error(Error { place: Place::default(), key: String::new(), message }),
        }
        None
    }

    /// Parses the documents of a file, substitutes variables and normalises services.
    fn parse(&mut self, text: Option<&str>, origin: Origin) -> Vec<Node> {
        let origin = Rc::new(origin);
        let parsed = text.map(|text| syntax::documents(&origin, text, &self.report.expansion));
        let Some(mut documents) = parsed.and_then(|result| result.map_err(|error| self.report.error(error)).ok())
        else {
            self.is_incomplete = true;
            return Vec::new();
        };
        documents.retain(|document| !document.is_null());
        for document in &mut documents {
            if document.entries_mut().is_none() {
                Field { node: document, key: String::new(), report: self.report }.expected("a mapping with `services`");
                self.is_incomplete = true;
            }
            variables::substitute(document, "", self.report);
            services_mut(document).into_iter().flatten().for_each(|(_, service)| merge::normalise(service));
        }
        documents
    }

    /// Merges files, given with their text, whose relative paths start from `base`.
    pub(crate) fn merged(
        &mut self,
        files: &[(PathBuf, Option<String>)],
        base: &str,
        variables: Variables,
    ) -> Option<Node> {
        let variables = Rc::new(variables);
        let mut result = None;
        for (path, text) in files {
            let file = path.display().to_string();
            self.including.push(paths::clean(&file));
            let origin = Origin { file, base: base.to_owned(), variables: variables.clone() };
            for document in self.parse(text.as_deref(), origin) {
                let mut document = self.with_includes(document);
                self.resolve_extends(&mut document);
                add(&mut result, document);
            }
            self.including.pop();
        }
        let mut result = result?;
        merge::settle(&mut result);
        services_mut(&mut result).into_iter().flatten().for_each(|(_, service)| merge::remove_duplicates(service));
        Some(result)
    }

    /// Returns `document` merged over the projects that it includes.
    fn with_includes(&mut self, document: Node) -> Node {
        let mut result = None;
        for item in (Field { node: &document, key: String::new(), report: self.report }).items_of("include") {
            match self.included(&item) {
                Some(mut project) => {
                    if let Some(settings) = project.get("x-seedstorm") {
                        let message = "it is ignored in an included file; move it to the main file";
                        self.report.warn(settings.error("x-seedstorm", message.to_owned()));
                    }
                    // As in Compose, an included project contributes only these sections.
                    let sections = ["services", "networks", "volumes", "secrets", "configs", "models"];
                    project.entries_mut().into_iter().for_each(|all| all.retain(|key, _| sections.contains(&&**key)));
                    add(&mut result, Node { kind: project.kind, ..document.with_null() });
                }
                None => self.is_incomplete |= !self.report.errors.borrow().is_empty(),
            }
        }
        let Some(mut result) = result else { return document };
        merge::merge(&mut result, document, Level::Root);
        result
    }

    fn included(&mut self, item: &Field) -> Option<Node> {
        if item.is_map() {
            item.check_keys(&["path", "project_directory", "env_file"]);
        }
        let references = if item.is_map() { item.require("path")?.one_or_more() } else { vec![item.clone()] };
        let mut files = Vec::new();
        for reference in &references {
            if is_remote(reference.text()?) {
                reference.fail("remote files are not supported; download the file and give its path");
                return None;
            }
            let path = paths::on_host(self.directory, &reference.path()?);
            check_chain(&self.including, &paths::clean(&path.display().to_string()), reference)?;
            let text = self.read(&path, Some(reference))?;
            files.push((path, Some(text)));
        }
        let base = match item.get("project_directory") {
            Some(field) => field.path()?,
            None => paths::clean(&format!("{}/..", references.first()?.path()?)),
        };
        let outer = &item.node.origin.variables;
        let bytes = outer.iter().map(|(name, value)| NODE_BYTES + name.len() + value.len()).sum();
        self.report.expansion.charge(bytes).map_err(|message| item.fail(&message)).ok()?;
        let env_files = item.get("env_file").map(|field| field.one_or_more()).unwrap_or_default();
        let variables = self.variables(outer, &base, &env_files);
        self.merged(&files, &base, variables)
    }

    /// A service whose `extends` has an error keeps that key.
    fn resolve_extends(&mut self, document: &mut Node) {
        self.extended.clear();
        let mut resolved = Vec::new();
        if let Some(Kind::Map(services)) = document.get("services").map(|node| &node.kind) {
            for (name, service) in services.iter().filter(|(_, service)| service.get("extends").is_some()) {
                let service = self.extend(document, name, service, &mut Vec::new());
                resolved.extend(service.map(|service| (name.clone(), service)));
            }
        }
        if let Some(services) = services_mut(document) {
            services.extend(resolved);
        }
    }

    /// Returns a service of `document` merged over the services that it extends. `chain` holds those that extend it.
    fn extend(&mut self, document: &Node, name: &str, service: &Node, chain: &mut Vec<String>) -> Option<Node> {
        let field = Field { node: service, key: format!("services.{name}"), report: self.report };
        if self.report.expansion.is_exhausted() {
            return None;
        }
        self.report
            .expansion
            .charge(service.measure(field.key.len()).0)
            .map_err(|message| field.fail(&message))
            .ok()?;
        let Some(extends) = field.get("extends") else { return Some(service.clone()) };
        let link = format!("{name} ({})", paths::clean(&document.origin.file));
        check_chain(chain, &link, &extends)?;
        chain.push(link);
        if extends.is_map() {
            extends.check_keys(&["service", "file"]);
        }
        let reference = if extends.is_map() { extends.require("service")? } else { extends.clone() };
        let other = match extends.get("file") {
            Some(file) => Some(self.extended_file(&file)?),
            None => None,
        };
        let document = other.as_deref().unwrap_or(document);
        let base_name = reference.text()?;
        let Some(base) = document.get("services").and_then(|services| services.get(base_name)) else {
            reference.fail(&format!("there is no service {base_name:?} in {}", document.origin.file));
            return None;
        };
        let mut base = self.extend(document, base_name, base, chain)?;
        merge::settle(&mut base);
        merge::merge(&mut base, service.clone(), Level::Service);
        base.entries_mut()?.remove("extends");
        Some(Node { tag: service.tag, ..service.with(base.kind) })
    }

    fn extended_file(&mut self, reference: &Field) -> Option<Rc<Node>> {
        let relative = reference.path()?;
        if let Some(known) = self.extended.get(&relative) {
            return known.clone();
        }
        let path = paths::on_host(self.directory, &relative);
        let text = self.read(&path, Some(reference))?;
        let (base, variables) = (paths::clean(&format!("{relative}/..")), reference.node.origin.variables.clone());
        let mut result = None;
        for document in self.parse(Some(&text), Origin { file: path.display().to_string(), base, variables }) {
            add(&mut result, document);
        }
        if result.is_none() && !self.is_incomplete {
            reference.fail(&format!("expected services in {}, but the file is empty", path.display()));
        }
        self.extended.entry(relative).or_insert(result.map(Rc::new)).clone()
    }
}

/// Returns whether a path is a URL, such as that of a Git repository.
pub(crate) fn is_remote(path: &str) -> bool {
    path.contains("://") || path.starts_with("git@") || path.starts_with("github.com/")
}

fn add(result: &mut Option<Node>, document: Node) {
    match result {
        Some(base) => merge::merge(base, document, Level::Root),
        None => *result = Some(document),
    }
}

fn services_mut(document: &mut Node) -> Option<&mut BTreeMap<String, Node>> {
    document.entries_mut()?.get_mut("services")?.entries_mut()
}

/// Reports an error if adding `next` to a chain of references would close a cycle or make it too long.
fn check_chain(chain: &[String], next: &str, field: &Field) -> Option<()> {
    match chain.iter().position(|link| link == next) {
        Some(start) => field.fail(&format!("these refer to each other: {} -> {next}", chain[start..].join(" -> "))),
        None if chain.len() >= CHAIN_MAX => field.fail(&format!("expected a chain of at most {CHAIN_MAX} references")),
        None => return Some(()),
    }
    None
}
