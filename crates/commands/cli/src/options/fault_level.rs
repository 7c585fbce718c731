//! `--faults`: replaces the faults of an application with a ready set.

use seedstorm_campaign::formats::PROJECTS;
use seedstorm_kernel::scenario::{Document, ScenarioError};

#[derive(Debug, clap::Args)]
pub struct FaultLevelArgs {
    /// {programs} Replace the faults of a Compose file, or of another scenario of unmodified binaries, with this
    /// preset, which is scaled to the length of the run
    #[arg(long = "faults", value_name = "LEVEL", value_parser = ["none", "timing", "mild", "default", "harsh", "severe", "cluster"])]
    pub level: Option<String>,
}

impl FaultLevelArgs {
    pub fn apply(&self, document: &mut Document) -> Result<(), ScenarioError> {
        let Some(level) = &self.level else { return Ok(()) };
        if !PROJECTS.get().set_fault_level(document, level)? {
            let message = "--faults is only for Compose files and the protocol program; omit it, because a built-in \
                scenario has its own mixture of faults, or add one as in --set loss=10%";
            return Err(document.add_place(ScenarioError::new("protocol", message)));
        }

        Ok(())
    }
}
