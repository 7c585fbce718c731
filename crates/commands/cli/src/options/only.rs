//! `--only`: selects services of a Compose file.

use crate::terminal::shell::quote;

#[derive(Debug, clap::Args)]
pub struct OnlyArgs {
    /// {programs} Run only these services of a Compose file, such as db,cache, and the services that they depend on
    #[arg(long = "only", value_name = "SERVICES", value_delimiter = ',')]
    pub services: Vec<String>,
}

impl OnlyArgs {
    /// The text that repeats this option at the end of a printed command.
    pub fn suffix(&self) -> String {
        if self.services.is_empty() { String::new() } else { format!(" --only {}", quote(&self.services.join(","))) }
    }
}
