//! `--until` and `--node`: stop a run at an instant, and show the state of nodes there.

use crate::pipeline::run_request::RunRequest;
use crate::terminal::console::Console;
use crate::terminal::error::CliError;
use seedstorm_base::ids::NodeId;
use seedstorm_base::time::Time;
use seedstorm_kernel::sim::{Ending, Outcome};

#[derive(Debug, Default, clap::Args)]
pub struct StateArgs {
    /// Stop at this virtual time, such as 4.31s
    #[arg(long, value_name = "TIME")]
    pub(crate) until: Option<Time>,
    /// Print the state of this node, such as n3{services: or db}, at the time of --until or at the end of the run; can
    /// be repeated
    #[arg(long = "node", value_name = "NODE")]
    nodes: Vec<String>,
}

impl StateArgs {
    pub(crate) fn nodes(&self, request: &RunRequest<'_>) -> Result<Vec<NodeId>, CliError> {
        self.nodes.iter().map(|word| request.find_node("--node", word)).collect()
    }

    /// Whether `--until` has stopped the run before its verdict.
    pub(crate) fn has_cut_short(&self, outcome: &Outcome) -> bool {
        outcome.ending == Ending::Completed && self.until.is_some_and(|until| outcome.ended_at >= until)
    }

    pub(crate) fn note_early_end(&self, outcome: &Outcome, console: &Console) {
        if let Some(until) = self.until.filter(|&until| outcome.ended_at < until) {
            console.print_note(&format!("the run ends at {}, before {until}", outcome.ended_at));
        }
    }
}
