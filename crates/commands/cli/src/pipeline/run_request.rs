//! A single run that can be cancelled, and the further runs that explain it.

use std::sync::atomic::{AtomicBool, Ordering};

use crate::report::terminal::plural;
use crate::terminal::error::CliError;
use crate::terminal::exit::Exit;
use seedstorm_base::ids::{NodeId, NodeNames};
use seedstorm_base::suggest::unknown_name;
use seedstorm_campaign::runner::{FirstDifference, RunOptions, RunResult, Runner};
use seedstorm_kernel::panics::{catch_and_print_panic, catch_panic};
use seedstorm_kernel::scenario::Scenario;
use seedstorm_kernel::sim::{Ending, Outcome};
use seedstorm_kernel::{activity, logs};
use seedstorm_model::explain::Explanation;
use seedstorm_model::fault::FaultPlan;

/// The error of two runs of one seed that differ.
pub fn nondeterminism_error() -> CliError {
    let message = "nondeterminism: two runs of one seed differ; the protocol depends on state outside the simulation";
    CliError::new(Exit::Nondeterministic, message)
}

/// What to run.
#[derive(Clone, Copy)]
pub struct RunRequest<'a> {
    pub runner: &'a dyn Runner,
    pub scenario: &'a Scenario,
    pub plan: &'a FaultPlan,
}

impl RunRequest<'_> {
    pub fn names(&self) -> NodeNames {
        self.runner.node_names(self.scenario)
    }

    /// The node with this name or number, such as `db`, `n3` or `3`. An error names the option.
    pub fn find_node(&self, option: &str, word: &str) -> Result<NodeId, CliError> {
        let (nodes, names) = (self.scenario.nodes.layout(self.runner.groups())?.len(), self.names().0);
        let named = (0..).zip(&names).find(|(_, name)| *name == word).map(|(number, _)| number);
        let why = match named.or(word.strip_prefix('n').unwrap_or(word).parse().ok()).map(NodeId) {
            Some(node) if node.0 < nodes => return Ok(node),
            Some(node) => format!("there is no node {node}; nodes are {} to {}", NodeId(0), NodeId(nodes - 1)),
            None if names.is_empty() => format!("{word:?} is not a node: expected its number, such as 3 or n3"),
            None => unknown_name(&format!("there is no node {word:?}"), word, names.iter().map(String::as_str)),
        };
        Err(CliError::input(format!("{option}: {why}")))
    }

    /// Runs it. It is an error if `stop` ends the run.
    pub fn run_until(&self, options: RunOptions<'_>, stop: &AtomicBool) -> Result<RunResult, CliError> {
        let result = self.runner.run(self.scenario, self.plan.clone(), RunOptions { stop: Some(stop), ..options })?;
        if result.interrupted {
            let outcome = &result.outcome;
            let message = format!(
                "interrupted at {} of virtual time, after {}",
                outcome.ended_at,
                plural(outcome.events, "event")
            );
            return Err(CliError::new(Exit::Interrupted, message));
        }
        Ok(result)
    }

    /// Where two more runs first differ, if they do.
    pub(crate) fn first_difference(&self, stop: &AtomicBool) -> Option<FirstDifference> {
        let compare = || activity::cancellable(Some(stop), || self.runner.run_lockstep(self.scenario, self.plan));
        let difference = *logs::read_during(None, || catch_panic(compare)).ok()?.ok()?.err()?;
        (difference.happened[0] != difference.happened[1] && !stop.load(Ordering::Relaxed)).then_some(difference)
    }

    /// Runs it again to let the protocol explain the violation in `outcome`. A panic in the protocol's explanation is
    /// printed, and does not change the verdict.
    pub(crate) fn explain(&self, outcome: &Outcome, stop: &AtomicBool) -> Option<Explanation> {
        // Programs and services have answers of their own.
        let is_stuck = outcome.ending == Ending::Liveness && !self.runner.capabilities().has_requests_and_logs;
        let violation = outcome.violation.as_ref().filter(|_| outcome.ending == Ending::Safety || is_stuck)?;
        let typed = self.runner.typed(self.scenario).ok()?;
        catch_and_print_panic(|| typed.explain(self.scenario, self.plan, violation, stop)).ok()?
    }
}
