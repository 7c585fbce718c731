//! The report of a server's program that has exited or was ended by a signal.

use std::fmt;

use seedstorm_kernel::runner::setup_mistake::before_serving;
use seedstorm_model::property::Evidence;
use seedstorm_supervisor::Exit;

/// Which program has ended, how, and what it printed last.
#[derive(Clone, Debug)]
pub(crate) struct ProgramExit {
    pub(crate) host: String,
    pub(crate) program: String,
    pub(crate) exit: Exit,
    pub(crate) last_output: String,
    /// Whether its machine has answered any request since it booted.
    pub(crate) has_served: bool,
}

impl ProgramExit {
    pub(crate) fn evidence(&self) -> Evidence {
        let Self { host, program, exit, last_output, has_served } = self;
        let last_output = if last_output.is_empty() { "none" } else { last_output };
        let evidence = Evidence::new(&format!("{host} {exit}")).text("last output", last_output.to_owned());
        let evidence = evidence.text("program", program.clone());
        if exit.is_error_code() && !has_served { before_serving(evidence) } else { evidence }
    }
}

impl fmt::Display for ProgramExit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { program, exit, last_output, .. } = self;
        write!(f, "{program} {exit}{}{last_output}", if last_output.is_empty() { "" } else { ": " })
    }
}
