//! Selects what goes into the archive of a reproducer, and writes it.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::path::{Component, Path, PathBuf};

use seedstorm_application::secrets::{self, Secrets};
use seedstorm_application::settings::{Secret, SecretSource, Settings};
use seedstorm_application::stored;
use seedstorm_cli::report::files::REPRODUCER_SUFFIX;
use seedstorm_cli::report::run::json;
use seedstorm_cli::terminal::error::CliError;
use seedstorm_compose::{defines_secret, read_secret_file};
use seedstorm_kernel::scenario::{Reproducer, Scenario, ScenarioError};

use super::usage::{PARENT, Usage};

/// The name of the reproducer, which is the first file of an archive.
pub(super) const REPRODUCER: &str = "run.reproducer.json";
const PROJECT: &str = "project";
/// The directories that are left empty if the run has used nothing in them. Others keep their subdirectories and links,
/// because a reproducer does not record that a program has passed through one.
const LARGE_TREES: [&str; 6] = [".venv", "__pycache__", "node_modules", "site-packages", "target", "vendor"];
/// How many bytes of a file are searched for secrets.
const SEARCHED_BYTES: u64 = 16 << 20;

/// An entry of an archive. Paths are those of the host.
enum Entry {
    /// A directory without its content, or a symbolic link.
    Structure(PathBuf),
    File(PathBuf),
    /// A file that the run has seen but not read. It has the same size, and only zeros.
    Blank(PathBuf),
    Secret(String),
}

/// What goes into an archive besides the reproducer.
#[derive(Default)]
pub(super) struct Contents {
    /// By their paths in the archive.
    entries: BTreeMap<PathBuf, Entry>,
    pub(super) images: BTreeSet<String>,
    /// The variables and the files with secrets that the run has used.
    pub(super) needed_secrets: Vec<String>,
}

fn is_archive(path: &Path) -> bool {
    let first_name = || {
        let mut archive = tar::Archive::new(File::open(path).ok()?.take(16 << 10));
        let first = archive.entries().ok()?.next()?.ok()?;
        first.path().ok().map(|name| name.into_owned())
    };
    path.is_file() && first_name().is_some_and(|name| name.ends_with(REPRODUCER))
}

/// Whether seedstorm has written a file.
fn is_output(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    name.starts_with(".seedstorm-")
        || [REPRODUCER_SUFFIX, ".report.html", ".shrunk.json"].iter().any(|suffix| name.ends_with(suffix))
        || is_archive(path)
}

/// The path of an entry as the scenario in the archive names it.
fn from_project(place: &Path) -> String {
    place.strip_prefix(PROJECT).map_or_else(|_| Path::new("..").join(place), Path::to_owned).display().to_string()
}

/// Returns what the machines can see of the host, by its paths in the archive. A bind mount from outside of the project
/// gets a new source.
fn place_mounts(scenario: &mut Scenario, shared: &Settings) -> Result<BTreeMap<PathBuf, PathBuf>, ScenarioError> {
    let project = shared.in_project(".");
    let mut roots = BTreeMap::new();
    if let Some(file) = &shared.project_file {
        // Installed programs start in the project directory.
        let mut groups = scenario.params_of.values().flat_map(stored::read);
        let has_installed = shared.image.is_none() && groups.any(|group| group.image.is_none());
        let needed = if has_installed { "" } else { file };
        roots.insert(Path::new(PROJECT).join(needed), project.join(needed));
    }
    let mut outside = BTreeMap::new();
    stored::edit_all(scenario, |settings| {
        for mount in &mut settings.mounts {
            let path = PathBuf::from(&mount.source);
            let is_plain = path.components().all(|part| matches!(part, Component::Normal(_) | Component::CurDir));
            let has_link = path.ancestors().any(|it| it.file_name().is_some() && project.join(it).is_symlink());
            let mut place = Path::new(PROJECT).join(&path);
            if !is_plain || has_link {
                place = format!("mounts/{}", outside.entry(path.clone()).or_insert(roots.len())).into();
                mount.source = from_project(&place);
            }
            roots.insert(place.components().collect(), project.join(path));
        }
    })?;
    Ok(roots)
}

impl Contents {
    /// Collects what a reproducer needs, and changes it so that it finds all that in the archive.
    pub(super) fn of(reproducer: &mut Reproducer, usage: &Usage, with_secrets: bool) -> Result<Self, CliError> {
        let mut contents = Self::default();
        let shared = stored::read(&reproducer.scenario.params)?;
        let roots = place_mounts(&mut reproducer.scenario, &shared)?;
        for (place, path) in &roots {
            let added = path.canonicalize().and_then(|real| contents.add_tree(&real, place, usage, true));
            added.map_err(|error| CliError::input(format!("{}: cannot be read: {error}", path.display())))?;
        }
        let mut declared = contents.place_variables(&reproducer.scenario, &shared, with_secrets);
        contents.place_secret_files(&shared, &mut declared, with_secrets);
        stored::edit(&mut reproducer.scenario.params, |settings| {
            settings.secrets = declared;
            settings.project = Some(PROJECT.to_owned());
            settings.project_file.get_or_insert_with(|| "../index.json".to_owned());
            settings.image_sources.clear();
            for (name, pin) in &settings.image_digests {
                settings.image_sources.insert(name.clone(), format!("oci:..:{}", pin.id.trim_start_matches("sha256:")));
                contents.images.insert(pin.id.clone());
            }
        })?;
        let Some(environment) = &mut reproducer.environment else { return Ok(contents) };
        // In the archive, these files have other paths.
        let is_packed = |path: &Path| path.starts_with(PARENT) || roots.values().any(|root| path.starts_with(root));
        environment.files.retain(|path, _| !is_packed(Path::new(path)));
        for (_, name) in usage.examined.iter().filter(|(path, _)| !usage.has_read(path)) {
            if let Some(position) = environment.time_order.get_mut(name) {
                position.hash.clear();
            }
        }
        Ok(contents)
    }

    /// Leaves out devices, sockets and pipes. The source of a mount is always added, because it must exist.
    fn add_tree(&mut self, path: &Path, place: &Path, usage: &Usage, is_root: bool) -> io::Result<()> {
        let kind = path.symlink_metadata()?.file_type();
        let is_of_git = path.iter().any(|name| name == ".git");
        if is_of_git && !is_root {
            return Ok(());
        }
        if kind.is_file() && usage.has_read(path) && !is_of_git && !is_archive(path) {
            self.entries.insert(place.to_owned(), Entry::File(path.to_owned()));
        } else if kind.is_file() && (is_root || (usage.has_seen(path) && !is_output(path))) {
            self.entries.insert(place.to_owned(), Entry::Blank(path.to_owned()));
        } else if kind.is_symlink() {
            self.entries.insert(place.to_owned(), Entry::Structure(path.to_owned()));
        } else if kind.is_dir() {
            // The run could not read a directory without permission either.
            let names: Vec<_> = path.read_dir().into_iter().flatten().flatten().map(|it| it.file_name()).collect();
            let is_used = is_root || usage.has_entered(path);
            if !is_used && !names.is_empty() && names.iter().all(|name| is_output(&path.join(name))) {
                return Ok(());
            }
            self.entries.insert(place.to_owned(), Entry::Structure(path.to_owned()));
            let is_unpacked_archive = names.iter().any(|name| name == REPRODUCER);
            if is_used || !(is_unpacked_archive || LARGE_TREES.iter().any(|name| path.ends_with(name))) {
                for name in names {
                    self.add_tree(&path.join(&name), &place.join(&name), usage, false)?;
                }
            }
        }
        Ok(())
    }

    /// Adds the secret variables that the run needs, if that is requested. Returns the declarations for the archive.
    fn place_variables(&mut self, scenario: &Scenario, shared: &Settings, with_secrets: bool) -> secrets::Declarations {
        let (values, mut declared) = (Secrets::of(shared), shared.secrets.clone());
        let needed = secrets::needed_by(&seedstorm_base::json::to_value(scenario));
        for (number, (name, secret)) in declared.iter_mut().filter(|(name, _)| needed.contains(*name)).enumerate() {
            self.needed_secrets.push(secret.variable.as_ref().unwrap_or(name).clone());
            if let Some(value) = values.value(name).filter(|_| with_secrets) {
                let place = PathBuf::from(format!("secrets/{number}"));
                secret.from = SecretSource::File(from_project(&place));
                self.entries.insert(place, Entry::Secret(value.to_owned()));
            }
        }
        // A file that is blank or not in the archive is no source of a secret.
        declared.retain(|name, secret| needed.contains(name) || !matches!(secret.from, SecretSource::File(_)));
        declared
    }

    /// Declares each file with a secret that the run has read, so that a replay asks for it if it is left out.
    fn place_secret_files(&mut self, shared: &Settings, declared: &mut secrets::Declarations, with_secrets: bool) {
        let real = |path: &str| shared.in_project(path).canonicalize().ok();
        let (values, compose_file) = (Secrets::of(shared), shared.project_file.as_deref().and_then(real));
        let sources: BTreeMap<PathBuf, (&String, &Secret)> =
            shared.secrets.iter().filter_map(|it| Some((real(it.1.from.path()?)?, it))).collect();
        self.entries.retain(|place, entry| {
            let Entry::File(path) = entry else { return true };
            let source = sources.get(path.as_path());
            // No program needs the Procfile, and a replay takes its secrets from the environment too.
            if source.is_some_and(|(_, secret)| matches!(secret.from, SecretSource::Procfile(_))) && !with_secrets {
                *entry = Entry::Blank(path.clone());
                return true;
            }
            if Some(&*path) == compose_file.as_ref() || (source.is_none() && !has_secret(path, &values)) {
                return true;
            }
            let from = SecretSource::File(from_project(place));
            let checksum = read_secret_file(path).map(|value| secrets::checksum(&value));
            match source.filter(|(_, secret)| matches!(secret.from, SecretSource::File(_))) {
                Some(&(name, secret)) => declared.insert(name.clone(), Secret { from, checksum, ..secret.clone() }),
                None => {
                    let name = place.display().to_string();
                    declared.insert(name, Secret { from, checksum, variable: None, common: false })
                }
            };
            self.needed_secrets.push(place.display().to_string());
            with_secrets
        });
    }

    /// How many files have their content in the archive.
    pub(super) fn file_count(&self) -> u64 {
        self.entries.values().filter(|entry| matches!(entry, Entry::File(_))).count() as u64
    }

    /// Writes the archive, with everything below the directory `top`.
    pub(super) fn write(&self, reproducer: &Reproducer, top: &Path, file: impl Write) -> io::Result<()> {
        let mut archive = tar::Builder::new(file);
        archive.follow_symlinks(false);
        let header = |kind: tar::EntryType, mode: u32, size: usize| {
            let mut header = tar::Header::new_gnu();
            header.set_entry_type(kind);
            header.set_mode(mode);
            header.set_size(size as u64);
            header
        };
        let (text, regular) = (json::text(reproducer), tar::EntryType::Regular);
        archive.append_data(&mut header(regular, 0o644, text.len()), top.join(REPRODUCER), text.as_bytes())?;
        archive.append_data(&mut header(tar::EntryType::Directory, 0o755, 0), top.join(PROJECT), io::empty())?;
        for (place, entry) in &self.entries {
            let place = top.join(place);
            match entry {
                Entry::Structure(path) | Entry::File(path) => archive.append_path_with_name(path, place)?,
                Entry::Blank(path) => archive.append_file(place, &mut blank_copy(path)?)?,
                Entry::Secret(value) => {
                    archive.append_data(&mut header(regular, 0o600, value.len()), place, value.as_bytes())?;
                }
            }
        }
        seedstorm_image::export(&self.images, &mut archive, top)?;
        archive.into_inner()?.flush()
    }
}

/// Whether a file contains one of these values, or is an environment file with any secret.
fn has_secret(path: &Path, values: &Secrets) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    if (name.starts_with(".env.") || name.ends_with(".env")) && defines_secret(path) {
        return true;
    }
    let mut bytes = Vec::new();
    !values.is_empty()
        && File::open(path).and_then(|file| file.take(SEARCHED_BYTES).read_to_end(&mut bytes)).is_ok()
        && values.occur_in(&bytes)
}

/// A sparse file with the size, the mode and the time of another. It takes no space in the archive.
fn blank_copy(path: &Path) -> io::Result<File> {
    let (status, blank) = (fs::metadata(path)?, tempfile::tempfile()?);
    blank.set_len(status.len())?;
    blank.set_modified(status.modified()?)?;
    blank.set_permissions(status.permissions())?;
    Ok(blank)
}
