//! `pack`: writes a reproducer into an archive, with its images and the files that it mounts.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};
use std::path::{Component, Path, PathBuf};

use super::console::Console;
use super::error::CliError;
use super::exit::Exit;
use super::replay::load_to_run;
use super::run_output::check_overwrite;
use super::shell::quote;
use super::shrink::with_ending;
use crate::report::run::changes::Changes;
use crate::report::run::json;
use crate::report::terminal::{plural, visible};
use seedstorm_application::settings::BindMount;
use seedstorm_application::spec::PROTOCOL;
use seedstorm_application::stored;
use seedstorm_base::atomic_file::{parent_directory, temporary_file_in};
use seedstorm_campaign::runner::Runner;
use seedstorm_kernel::scenario::{Reproducer, Scenario, ScenarioError};

/// Pack a reproducer with its container images and mounted files into a tar archive
///
/// Anyone who unpacks the archive can replay the run without a registry or a checkout. If services run programs that
/// are installed on the host instead of images, the archive contains the whole project, but not those programs.
#[derive(Debug, clap::Args)]
pub(super) struct Args {
    /// Reproducer file written by a failing run
    #[arg(value_name = "REPRODUCER")]
    file: PathBuf,
    /// Path of the archive [default: next to the reproducer]
    #[arg(long, value_name = "FILE.tar")]
    out: Option<PathBuf>,
    /// Overwrite an existing archive, and pack files even if they have changed since the run
    #[arg(long)]
    force: bool,
}

const REPRODUCER: &str = "run.reproducer.json";

/// What goes into an archive besides the reproducer.
#[derive(Default)]
struct Contents {
    /// The files and directories of the host, by their paths in the archive.
    files: BTreeMap<PathBuf, PathBuf>,
    images: BTreeSet<String>,
}

impl Contents {
    /// Collects what a scenario needs, and changes it so that it finds all that in the archive.
    fn of(scenario: &mut Scenario) -> Result<Self, ScenarioError> {
        let mut contents = Self::default();
        let shared = stored::read(&scenario.params)?;
        let project = PathBuf::from(shared.project.as_deref().unwrap_or("."));
        if let Some(file) = &shared.project_file {
            // Installed programs start in the project directory, and may use any of its files.
            let mut groups = scenario.params_of.values().flat_map(stored::read);
            let has_installed = shared.image.is_none() && groups.any(|group| group.image.is_none());
            let needed = if has_installed { "" } else { file };
            contents.files.insert(Path::new("project").join(needed), project.join(needed));
        }
        stored::edit_all(scenario, |settings| {
            for mount in &mut settings.mounts {
                contents.add_mount(mount, &project);
            }
        })?;
        stored::edit(&mut scenario.params, |settings| {
            settings.project = Some("project".to_owned());
            settings.project_file.get_or_insert_with(|| "../index.json".to_owned());
            settings.image_sources.clear();
            for (name, pin) in &settings.image_digests {
                settings.image_sources.insert(name.clone(), format!("oci:..:{}", pin.id.trim_start_matches("sha256:")));
                contents.images.insert(pin.id.clone());
            }
        })?;
        Ok(contents)
    }

    /// Adds the source of a bind mount. One that is outside of the project gets a new path.
    fn add_mount(&mut self, mount: &mut BindMount, project: &Path) {
        let path = PathBuf::from(&mount.source);
        let is_plain = path.components().all(|part| matches!(part, Component::Normal(_) | Component::CurDir));
        let has_link = || path.ancestors().any(|it| it.file_name().is_some() && project.join(it).is_symlink());
        let place = if is_plain && !has_link() {
            Path::new("project").join(&path)
        } else {
            let place = format!("mounts/{}", self.files.len());
            mount.source = format!("../{place}");
            place.into()
        };
        self.files.insert(place.components().collect(), project.join(path));
    }

    fn write(&self, reproducer: &Reproducer, (top, out): (&Path, &Path), file: impl Write) -> io::Result<()> {
        let (mut archive, text) = (tar::Builder::new(file), json::text(reproducer));
        let mut add = |name: &str, kind: tar::EntryType, bytes: &[u8]| {
            let mut header = tar::Header::new_gnu();
            header.set_entry_type(kind);
            header.set_size(bytes.len() as u64);
            header.set_mode(if kind.is_dir() { 0o755 } else { 0o644 });
            archive.append_data(&mut header, top.join(name), bytes)
        };
        add(REPRODUCER, tar::EntryType::Regular, text.as_bytes())?;
        add("project", tar::EntryType::Directory, &[])?;
        archive.follow_symlinks(false);
        let out = out.canonicalize().unwrap_or_default();
        let is_outermost = |place: &PathBuf| place.ancestors().skip(1).all(|outer| !self.files.contains_key(outer));
        for (place, path) in self.files.iter().filter(|(place, _)| is_outermost(place)) {
            add_tree(&mut archive, &path.canonicalize()?, &top.join(place), &out)?;
        }
        seedstorm_image::export(&self.images, &mut archive, top)?;
        archive.into_inner()?.flush()
    }
}

/// Leaves out devices, sockets and pipes, and the old and the new version of the archive `out`.
fn add_tree(archive: &mut tar::Builder<impl Write>, path: &Path, place: &Path, out: &Path) -> io::Result<()> {
    let kind = path.symlink_metadata()?.file_type();
    let is_temporary = path.file_name().is_some_and(|name| name.to_string_lossy().starts_with(".seedstorm-"));
    if kind.is_dir() || kind.is_symlink() || kind.is_file() && !is_temporary && path != out {
        archive.append_path_with_name(path, place)?;
    }
    let entries = if kind.is_dir() {
        path.read_dir()?.map(|it| Ok(it?.file_name())).collect::<io::Result<_>>()?
    } else {
        BTreeSet::new()
    };
    entries.iter().try_for_each(|name| add_tree(archive, &path.join(name), &place.join(name), out))
}

pub(super) fn execute(args: &Args, runners: &[&dyn Runner], console: &mut Console) -> Result<Exit, CliError> {
    let out = args.out.clone().unwrap_or_else(|| with_ending(&args.file, ".tar"));
    check_overwrite(&out, "--out", args.force)?;
    let (mut reproducer, runner, _) = load_to_run(&args.file, runners, console)?;
    if runner.name() != PROTOCOL {
        return Err(CliError::input("this reproducer needs no images and no files; send it as it is"));
    }
    runner.missing(&reproducer.scenario).map_or(Ok(()), |why| Err(CliError::input(why)))?;
    let (contents, top) = (Contents::of(&mut reproducer.scenario)?, PathBuf::from(out.file_stem().unwrap_or_default()));
    let changes = Changes::since(&reproducer, runner).likely;
    if !changes.is_empty() && !args.force {
        let remedy = "the archive might not reproduce the run; undo that, or add --force";
        return Err(CliError::input(format!(
            "{}: since the run, {}, so {remedy}",
            args.file.display(),
            changes.join(", ")
        )));
    }
    // In the archive, these files have other paths.
    let is_packed = |path: &str| {
        path.starts_with("/seedstorm/") || contents.files.values().any(|it| Path::new(path).starts_with(it))
    };
    reproducer.environment.iter_mut().for_each(|it| it.files.retain(|path, _| !is_packed(path)));
    let write = || {
        let mut file = temporary_file_in(parent_directory(&out))?;
        contents.write(&reproducer, (&top, &out), io::BufWriter::new(&mut file))?;
        file.persist(&out).map_err(|error| error.error)
    };
    write().map_err(|error| CliError::input(format!("{}: cannot be written: {error}", out.display())))?;
    let [archive, inside] =
        [Path::new(out.file_name().unwrap_or_default()), &top.join(REPRODUCER)].map(|it| quote(&it.to_string_lossy()));
    let named = |path: &PathBuf| {
        let shown = path.canonicalize().unwrap_or_else(|_| path.clone());
        format!(", {}{}", if path.is_dir() { "all files in " } else { "" }, shown.display())
    };
    let files: String = contents.files.values().map(named).collect();
    let what = format!("Wrote {} with {}{files}.", out.display(), plural(contents.images.len() as u64, "image"));
    let how = [format!("tar -xf {archive}"), format!("seedstorm replay {inside}")]
        .map(|line| format!("    {}\n", visible(&line)));
    console.print(&format!("{}\nTo replay it:\n{}", visible(&what), how.concat()));
    Ok(Exit::Holds)
}
