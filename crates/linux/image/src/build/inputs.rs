//! Finds what a build depends on, so that it can be left out if nothing has changed.
//!
//! In doubt, something counts as changed. That only costs a call of the builder, which has a cache of its own.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::{env, fs};

use seedstorm_base::own_output::is_own_output;
use seedstorm_machine::dockerfile::Dockerfile;

use super::{Build, read_small_file};
use crate::digest::Digest;

/// The directories with many files, into which seedstorm does not write.
const LARGE_TREES: [&str; 5] = [".git", ".venv", "node_modules", "target", "vendor"];

/// What a build depends on.
pub(super) struct Inputs {
    /// A hash of its settings and of the versions of its files. A build that must always run has none.
    pub(super) hash: Option<Digest>,
    /// The images that its Dockerfile may use.
    pub(super) images: Vec<String>,
    /// The files and directories in its context that seedstorm has written, relative to the context.
    pub(super) outputs: Vec<PathBuf>,
}

/// The line of an ignore file that matches this path alone.
pub(super) fn pattern_for(path: &Path) -> String {
    let escape = |char: char| if char.is_alphanumeric() || "/.-_ ".contains(char) { char } else { '?' };
    format!("/{}", path.to_string_lossy().chars().map(escape).collect::<String>())
}

/// The patterns of an ignore file, without those to which a later line may make an exception.
fn patterns(text: &str) -> Vec<&Path> {
    let mut all: Vec<&Path> = Vec::new();
    for line in text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#')) {
        let pattern = Path::new(line.trim_start_matches('!').trim().trim_start_matches("./").trim_start_matches('/'));
        if !line.starts_with('!') {
            all.push(pattern);
        } else if line.contains(['*', '?', '[', '\\']) || line.contains("..") {
            all.clear();
        } else {
            all.retain(|known| !pattern.starts_with(known) && !known.starts_with(pattern) && !known.starts_with("**"));
        }
    }
    all
}

/// Whether seedstorm has written this file or directory. A name alone does not decide that, because an application may
/// have a `monthly.report.html` or an empty `storage/failures`.
fn is_left_out(path: &Path, is_at_top: bool) -> bool {
    const REPORT: &str = ".report.html";
    const REPRODUCER: &str = ".reproducer.json";
    let names = || fs::read_dir(path).into_iter().flatten().flatten().map(|it| it.file_name().display().to_string());
    if path.ends_with("failures") {
        // It may also have the archives of `pack`, and these may have secrets.
        return names().any(|name| name.ends_with(REPRODUCER)) || is_at_top && is_own_output(path);
    }
    let has_proof = || match path.to_string_lossy().strip_suffix(REPORT) {
        Some(stem) => Path::new(&format!("{stem}{REPRODUCER}")).exists(),
        None => !path.is_dir() || names().any(|name| !name.ends_with(REPORT)),
    };
    is_own_output(path) && has_proof()
}

/// Lists the versions of the files in a directory. It understands the patterns that have no wildcard except for a
/// leading `**`.
struct Scan<'a> {
    root: &'a Path,
    ignored: Vec<&'a Path>,
    versions: String,
    outputs: Vec<PathBuf>,
}

impl Scan<'_> {
    fn add(&mut self, directory: &Path, may_have_outputs: bool) {
        let entries = fs::read_dir(self.root.join(directory)).into_iter().flatten().flatten();
        for (name, entry) in entries.map(|entry| (entry.file_name(), entry)).collect::<BTreeMap<_, _>>() {
            let path = directory.join(&name);
            let matches =
                |pattern: &&Path| pattern.strip_prefix("**").map_or(path == **pattern, |end| path.ends_with(end));
            let Some(status) = entry.metadata().ok().filter(|_| !self.ignored.iter().any(matches)) else { continue };
            let is_ordinary = may_have_outputs && !LARGE_TREES.iter().any(|tree| name == *tree);
            if is_ordinary && is_left_out(&entry.path(), directory == Path::new("")) {
                self.outputs.push(path);
            } else if status.is_dir() {
                let _ = writeln!(self.versions, "{path:?} {}", status.mode());
                self.add(&path, is_ordinary);
            } else {
                let version = (status.ino(), status.len(), status.mtime(), status.ctime(), status.ctime_nsec());
                let _ = writeln!(self.versions, "{path:?} {} {version:?}", status.mode());
            }
        }
    }
}

/// The images that a Dockerfile names. Returns `None` if one is not known, or if it downloads with `ADD`.
fn images_of(text: &str, args: &BTreeMap<&str, String>) -> Option<Vec<String>> {
    let dockerfile = Dockerfile::parse(text);
    let images = dockerfile.images(args);
    (images.are_certain && !dockerfile.may_download()).then_some(images.names)
}

impl Inputs {
    pub(super) fn of(build: &Build) -> Self {
        let ignore_text = build.ignore_file().and_then(|file| read_small_file(&file)).unwrap_or_default();
        let scan = |root, ignored| {
            let mut scan = Scan { root, ignored, versions: String::new(), outputs: Vec::new() };
            scan.add(Path::new(""), true);
            scan
        };
        let Scan { mut versions, outputs, .. } = scan(&build.context, patterns(&ignore_text));
        let value_of = |name: &String, value: &Option<String>| value.clone().or_else(|| env::var(name).ok());
        let args =
            build.args.iter().filter_map(|(name, value)| Some((name.as_str(), value_of(name, value)?))).collect();
        let dockerfile = build.dockerfile_text();
        let mut images = dockerfile.as_ref().and_then(|text| images_of(text, &args));
        for place in build.additional_contexts.values() {
            match place.to_string_lossy().strip_prefix("docker-image://") {
                Some(image) => images.iter_mut().for_each(|images| images.push(image.to_owned())),
                None if place.is_dir() => versions += &scan(place, Vec::new()).versions,
                None => images = None,
            }
        }
        let must_run = build.no_cache || !build.no_cache_filter.is_empty() || build.pull || !build.context.is_dir();
        let all =
            || format!("{:?} {build:?} {args:?} {dockerfile:?} {ignore_text:?} {versions}", env::current_dir().ok());
        let hash = (images.is_some() && !must_run).then(|| Digest::of(all().as_bytes()));
        Self { hash, images: images.unwrap_or_default(), outputs }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_file_of_the_context_changes_the_inputs() {
        let project = tempfile::tempdir().unwrap();
        let write = |name: &str, text: &str| {
            let path = project.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        };
        write("Dockerfile", "FROM scratch");
        write(".dockerignore", "logs\ndocs\n!docs/kept\n**/cache");
        write("src/main", "");
        let inputs = || Inputs::of(&Build { context: project.path().to_owned(), ..Build::default() });
        let mut last = inputs().hash.unwrap();
        for (name, changes) in [
            ("failures/a.reproducer.json", false),
            ("failures/a.tar", false),
            ("pages/monthly.report.html", true),
            ("storage/failures/.gitkeep", true),
            ("logs/a", false),
            ("src/cache/a", false),
            ("src/logs/a", true),
            ("docs/kept", true),
            ("src/main", true),
        ] {
            write(name, "new");
            let now = inputs().hash.unwrap();
            assert_eq!(std::mem::replace(&mut last, now) != last, changes, "{name}");
        }
        assert_eq!(inputs().outputs, [Path::new("failures")]);
    }

    #[test]
    fn the_images_of_a_dockerfile_are_found_or_it_is_always_built() {
        let images = |text: &str| images_of(text, &[("TAG", "2".to_owned())].into());
        assert_eq!(images("FROM a:$TAG").unwrap(), ["a:2"]);
        assert_eq!(images("FROM a:${OTHER:-1}"), None);
        assert_eq!(images("FROM a\nADD https://example.com/a /a"), None);
    }
}
