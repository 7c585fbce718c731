//! The options that say which files the findings of a campaign get.

use std::path::PathBuf;
use std::time::Duration;

use crate::pipeline::files::Files;
use crate::pipeline::reproducer_file::FAILURES;
use crate::terminal::error::CliError;
use crate::terminal::units::wall_time;

#[derive(Debug, clap::Args)]
pub struct FailureArgs {
    /// Directory for reproducers, reports and shrunk scenarios; it is created only if there is something to save
    #[arg(long, value_name = "DIR", default_value = FAILURES)]
    out: PathBuf,
    /// Do not shrink failures
    #[arg(long)]
    no_shrink: bool,
    /// Do not write an HTML report for each finding, and do not compare it with a passing run
    #[arg(long)]
    no_reports: bool,
    /// Time limit for shrinking all findings of a scenario, such as 30s{programs: [default: 2min for unmodified
    /// binaries; otherwise shrinking is limited by a number of events]}
    #[arg(long, value_name = "TIME", value_parser = wall_time, conflicts_with = "no_shrink")]
    shrink_time: Option<Duration>,
}

impl FailureArgs {
    /// Checks before the first run that the directory can be used.
    pub fn open(&self) -> Result<Files, CliError> {
        let shrink_time = if self.no_shrink { Some(Duration::ZERO) } else { self.shrink_time };
        Files::new(self.out.clone(), !self.no_reports, shrink_time).checked()
    }
}
