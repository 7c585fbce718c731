//! `pack`: writes a reproducer into an archive, with its images and the files that its run has used.

mod contents;
mod usage;

use std::io;
use std::path::PathBuf;

use seedstorm_application::spec::PROTOCOL;
use seedstorm_application::stored;
use seedstorm_base::atomic_file::{parent_directory, temporary_file_in};
use seedstorm_base::json;
use seedstorm_campaign::runner::Runner;
use seedstorm_cli::options::added::Command;
use seedstorm_cli::options::reproducer_input::{Images, load_checked, load_to_run};
use seedstorm_cli::options::run_output::check_overwrite;
use seedstorm_cli::pipeline::reproducer_file::with_ending;
use seedstorm_cli::report::terminal::{plural, visible};
use seedstorm_cli::terminal::console::Console;
use seedstorm_cli::terminal::error::CliError;
use seedstorm_cli::terminal::exit::Exit;
use seedstorm_cli::terminal::shell::quote;
use seedstorm_kernel::scenario::Reproducer;

use crate::project;
use crate::project::changes::{self, changed_secrets};
use contents::{Contents, REPRODUCER};
use usage::Usage;

/// {programs} Pack a reproducer with its container images and mounted files into a tar archive
///
/// Anyone who unpacks the archive can replay the run without a registry or a checkout. The archive has only the files
/// that the run has used, and never .git or programs that are installed on the host.
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Reproducer file written by a failing run
    #[arg(value_name = "REPRODUCER")]
    file: PathBuf,
    /// Path of the archive [default: next to the reproducer]
    #[arg(long, value_name = "FILE.tar")]
    out: Option<PathBuf>,
    /// Include the secrets that the run needs, and the files that contain them. Otherwise, whoever replays the run must
    /// supply them
    #[arg(long)]
    with_secrets: bool,
    /// Overwrite an existing archive, and pack files even if they have changed since the run
    #[arg(long)]
    force: bool,
}

impl Args {
    /// Loads the reproducer, and checks that what goes into the archive is as the run has seen it.
    fn load(&self, runners: &[&dyn Runner], console: &Console) -> Result<Reproducer, CliError> {
        let (reproducer, runner, _) = if self.with_secrets {
            load_to_run(&self.file, runners, console)?
        } else {
            let (reproducer, runner, notes) = load_checked(&self.file, runners, Images::Recorded)?;
            notes.iter().for_each(|note| console.print_note(note));
            // The values only serve to recognise the files that contain them.
            for missing in project::read_secrets(&json::to_value(&reproducer.scenario)).err().unwrap_or_default() {
                console.print_note(&format!("{}, so that the packed files are searched for it", missing.message));
            }
            (reproducer, runner, notes)
        };
        if runner.name() != PROTOCOL {
            return Err(CliError::input("this reproducer needs no images and no files; send it as it is"));
        }
        runner.missing(&reproducer.scenario).map_or(Ok(()), |why| Err(CliError::input(why)))?;
        let mut changes = changes::since(&reproducer, runner).likely;
        let of_secrets = changed_secrets(&reproducer.scenario);
        changes.retain(|change| self.with_secrets || !of_secrets.contains(change));
        if !changes.is_empty() && !self.force {
            let (file, changes) = (self.file.display(), changes.join(", "));
            let remedy = "the archive might not reproduce the run; undo that, or add --force";
            return Err(CliError::input(format!("{file}: since the run, {changes}, so {remedy}")));
        }
        Ok(reproducer)
    }
}

impl Command for Args {
    fn execute(&self, runners: &[&dyn Runner], console: &mut Console) -> Result<Exit, CliError> {
        execute(self, runners, console)
    }
}

fn execute(args: &Args, runners: &[&dyn Runner], console: &mut Console) -> Result<Exit, CliError> {
    let out = args.out.clone().unwrap_or_else(|| with_ending(&args.file, ".tar"));
    check_overwrite(&out, "--out", args.force)?;
    let mut reproducer = args.load(runners, console)?;
    let as_written = stored::read(&Reproducer::load(&args.file)?.reproducer.scenario.params).unwrap_or_default();
    let usage = Usage::of(&reproducer, &as_written.in_project(""))?;
    let contents = Contents::of(&mut reproducer, &usage, args.with_secrets)?;
    let top = PathBuf::from(out.file_stem().unwrap_or_default());
    let write = || {
        let mut file = temporary_file_in(parent_directory(&out))?;
        contents.write(&reproducer, &top, io::BufWriter::new(&mut file))?;
        file.persist(&out).map_err(|error| error.error)
    };
    write().map_err(|error| CliError::input(format!("{}: cannot be written: {error}", out.display())))?;
    if usage.has_read_git() {
        console.print_warning("the run has read files in .git, which is never packed, so the replay may differ");
    }

    let (images, files) = (plural(contents.images.len() as u64, "image"), plural(contents.file_count(), "file"));
    let mut lines = vec![format!("Wrote {} with {images} and {files}.", out.display())];
    let secrets = contents.needed_secrets.join(", ");
    match (secrets.is_empty(), args.with_secrets) {
        (true, _) => {}
        (false, true) => lines.push(format!("It contains these secrets: {secrets}.")),
        (false, false) => lines.push(format!("A replay needs these secrets, which --with-secrets adds: {secrets}.")),
    }
    lines.push("To replay it:".to_owned());
    lines.push(format!("    tar -xf {}", quote(&out.file_name().unwrap_or_default().to_string_lossy())));
    lines.push(format!("    seedstorm replay {}", quote(&top.join(REPRODUCER).to_string_lossy())));
    for line in lines {
        console.print(&format!("{}\n", visible(&line)));
    }
    Ok(Exit::Holds)
}
