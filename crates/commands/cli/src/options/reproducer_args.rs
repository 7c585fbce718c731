//! The options that say where the reproducer of a single run goes.

use std::io;
use std::path::{Path, PathBuf};

use super::run_output::check_overwrite;
use crate::pipeline::reproducer_file::{FAILURES, file_name};
use crate::report::terminal::TextStyle;
use crate::report::{TextFormat, files};
use crate::terminal::console::Console;
use crate::terminal::error::CliError;
use crate::terminal::pending_files;
use crate::terminal::shell::{command, quote};
use seedstorm_base::atomic_file::parent_directory;
use seedstorm_kernel::scenario::Reproducer;
use seedstorm_kernel::sim::Outcome;

#[derive(Debug, Default, clap::Args)]
pub struct ReproducerArgs {
    /// Write the reproducer of a failing run to this file, or into this existing directory
    ///
    /// Default: failures/PROTOCOL-PROPERTY-SEED.reproducer.json, with a number appended if that file exists.
    #[arg(long, value_name = "PATH")]
    pub out: Option<PathBuf>,
    /// Write a reproducer even if the run passes
    #[arg(long)]
    keep: bool,
}

/// A reproducer that was written.
#[derive(Debug)]
pub(crate) struct SavedReproducer {
    pub(crate) path: String,
    /// The command that replays it.
    pub(crate) replay: String,
}

impl ReproducerArgs {
    /// Checks before the run that the reproducer can be written.
    pub(crate) fn check(&self, force: bool) -> Result<(), CliError> {
        let Some(out) = &self.out else { return Ok(()) };
        let folder = if out.is_dir() { out.as_path() } else { parent_directory(out) };
        if !folder.is_dir() {
            return Err(CliError::input(format!("--out: directory {} does not exist", folder.display())));
        }
        if out.is_dir() { Ok(()) } else { check_overwrite(out, "--out", force) }
    }

    /// The file given with `--out`, or `None` if that is a directory.
    pub(crate) fn file(&self) -> Option<&Path> {
        self.out.as_deref().filter(|out| !out.is_dir())
    }

    /// Whether to write a reproducer. A run that exceeded its event budget may be very long, so its reproducer is only
    /// written with `--keep`. The warning about an exit and a restart has a reproducer too.
    pub(crate) fn should_write(&self, outcome: &Outcome) -> bool {
        self.keep || (outcome.violation.is_some() || !outcome.restarts.is_empty()) && !outcome.is_endless()
    }

    /// Writes a reproducer. Without `--out`, a failure to write is only a note, so that the violation is still
    /// reported.
    pub(crate) fn write(
        &self,
        reproducer: &Reproducer,
        notes: &mut Vec<String>,
        console: &Console,
    ) -> Result<Option<SavedReproducer>, CliError> {
        let path = self.place(reproducer);
        match self.save(reproducer, &path) {
            Ok(path) => Ok(Some(SavedReproducer::at(&path))),
            Err(error) if self.out.is_some() => Err(CliError::unwritable(&path, &error)),
            Err(error) => {
                let note = format!("no reproducer was written ({}: {error}); use --out", path.display());
                console.print_note(&note);
                notes.push(note);
                Ok(None)
            }
        }
    }

    fn place(&self, reproducer: &Reproducer) -> PathBuf {
        match (self.file(), &self.out) {
            (Some(file), _) => file.to_owned(),
            (None, Some(folder)) => folder.join(file_name(reproducer)),
            (None, None) => Path::new(FAILURES).join(file_name(reproducer)),
        }
    }

    /// Overwrites only a file given with `--out`. Otherwise, it writes to an unused path.
    fn save(&self, reproducer: &Reproducer, path: &Path) -> io::Result<PathBuf> {
        // Listings omit reproducers and their directories, so an existing file or an empty directory would vanish.
        let is_first = std::fs::read_dir(parent_directory(path)).is_ok_and(|mut entries| entries.next().is_none());
        if self.file().is_some() && path.exists() || self.out.is_some() && is_first {
            return reproducer.save(&pending_files::place(path)).map(|()| path.to_owned());
        }
        if self.file().is_some() {
            return reproducer.save(path).map(|()| path.to_owned());
        }
        std::fs::create_dir_all(parent_directory(path))?;
        files::save_without_overwriting(reproducer, path)
    }
}

impl SavedReproducer {
    fn at(path: &Path) -> Self {
        let path = path.display().to_string();
        Self { replay: command(&format!("replay {}", quote(&path))), path }
    }

    /// The path and the replay command, as text.
    pub(crate) fn text(&self, format: TextFormat) -> String {
        let label = |label: &str| format.paint(TextStyle::Aside, &format!("{label:<13}"));
        let command = format.paint(TextStyle::Heading, &self.replay);
        format!("\n  {}{}\n  {}{command}\n", label("reproducer"), self.path, label("replay it:"))
    }
}
