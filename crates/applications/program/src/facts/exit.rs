//! The report of a server's program that has exited or was ended by a signal.

use seedstorm_application::event::ProgramEnd;
use seedstorm_model::failure::ServiceExit;
use seedstorm_model::property::Evidence;

/// Which program has ended on which machine.
#[derive(Clone, Debug)]
pub(crate) struct ProgramExit {
    pub(crate) host: String,
    pub(crate) end: ProgramEnd,
    /// Whether its machine has answered any request since it booted.
    pub(crate) has_served: bool,
}

impl ProgramExit {
    /// `service` is the name of the machine's group.
    pub(crate) fn evidence(&self, service: &str) -> Evidence {
        let Self { host, end: ProgramEnd { program, exit, last_output }, has_served } = self;
        ServiceExit { service, host, exit: *exit, program, last_output, has_served: *has_served, hint: None }.evidence()
    }
}
