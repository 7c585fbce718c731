//! The options of `test` and `merge` for the file of known findings.

use std::path::PathBuf;

use seedstorm_base::atomic_file::{parent_directory, temporary_file_in};
use seedstorm_campaign::campaign::ScenarioResults;
use seedstorm_cli::report::terminal::{plural, visible};
use seedstorm_cli::terminal::console::Console;
use seedstorm_cli::terminal::error::CliError;

use super::results::SuiteResults;
use crate::accept::{self, AcceptEntry, AcceptState};

#[derive(Debug, clap::Args)]
pub(crate) struct AcceptArgs {
    /// {programs} Write all findings of `test` to the file of known findings, so that only new ones fail from now on.
    /// Fixed ones are removed from it. If the search does not finish, the exit code is 6
    #[arg(long)]
    pub(crate) accept_all: bool,
    /// {programs} File of known findings [default: .seedstorm-accept beside the Compose file, or in the working
    /// directory]
    #[arg(long, value_name = "FILE")]
    accept_file: Option<PathBuf>,
}

impl AcceptArgs {
    pub(crate) fn is_given(&self) -> bool {
        self.accept_all || self.accept_file.is_some()
    }

    fn file(&self, scenario: &str) -> PathBuf {
        self.accept_file.clone().unwrap_or_else(|| accept::default_file(scenario))
    }

    /// Reads the known findings of this scenario, and checks that they can be written if that is asked for.
    pub(crate) fn read(&self, scenario: &str) -> Result<Vec<AcceptEntry>, CliError> {
        let file = self.file(scenario);
        if self.accept_all {
            temporary_file_in(parent_directory(&file)).map_err(|error| CliError::unwritable(&file, &error))?;
        } else if self.accept_file.is_some() && !file.exists() {
            let file = file.display();
            return Err(CliError::input(format!("--accept-file: {file} does not exist; --accept-all creates it")));
        }
        Ok(accept::read(&file)?)
    }

    /// With `--accept-all`, writes the remaining findings to the file, and accepts them in these results too.
    pub(crate) fn write(
        &self,
        own: &mut SuiteResults,
        results: &mut ScenarioResults,
        console: &Console,
    ) -> Result<(), CliError> {
        if !self.accept_all {
            return Ok(());
        }
        let file = self.file(&results.file);
        own.may_find_more = !own.has_finished();
        let (before, mut removed) = (accept::read(&file)?, Vec::new());
        for entry in &own.accept {
            // Only a finished search knows all pairs that an entry for a table stands for.
            let is_replaced = !own.may_find_more && !own.pairs_of_table(entry).is_empty();
            if (entry.state == AcceptState::Fixed || is_replaced) && accept::lists(&before, &entry.name) {
                removed.push(entry.clone());
            }
        }
        own.accept.retain(|entry| !removed.contains(entry));
        let added = own.new_names(&results.tally);
        accept::update(&file, &added, &removed)?;
        let mut entries = accept::read(&file)?;
        // The lines of the file may have moved, so only the entries from elsewhere are kept.
        for entry in std::mem::take(&mut own.accept) {
            if !accept::lists(&before, &entry.name) {
                entries.push(entry);
            }
        }
        own.add_accepted(entries);
        own.apply_accepted(results, true);
        let counts = format!("{} added, {} removed", plural(added.len() as u64, "finding"), removed.len());
        console.print_note(&format!("{}: {counts}; commit this file", file.display()));
        for name in &added {
            console.print_stderr(&format!("  + {}\n", visible(name)));
        }
        for entry in &removed {
            console.print_stderr(&format!("  - {}\n", visible(&entry.name)));
        }
        Ok(())
    }
}
