//! Settings.

use serde::{Deserialize, Serialize};

use super::bugs::Bug;
use seedstorm_base::ids::NodeId;
use seedstorm_base::time::Span;
use seedstorm_model::protocol::convergence_bound::on_slowest_clock;
use seedstorm_model::protocol::{HealedTiming, InjectedBug, ParamError, Setup};

/// How workers take checkpoints.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Method {
    /// All workers take a checkpoint together. After a crash, all of them roll back.
    Coordinated,
    /// Each worker takes its own checkpoints and logs every message. After a crash, only the crashed worker rolls back.
    Uncoordinated,
}

/// Settings of the checkpointed computation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct CheckpointParams {
    /// How workers take checkpoints: `"coordinated"` (all together) or `"uncoordinated"` (each with a message log).
    pub method: Method,
    /// How long workers compute between two checkpoints.
    pub interval: Span,
    /// Number of steps to compute.
    pub steps: u64,
    /// How long one step of the computation takes.
    pub step: Span,
    /// Number of cells that each worker computes. A checkpoint has one record per cell.
    pub cells: u32,
    /// How long a worker waits for an acknowledgement before it retransmits.
    pub timeout: Span,
}

impl Default for CheckpointParams {
    fn default() -> Self {
        Self {
            method: Method::Coordinated,
            interval: Span::secs(1),
            steps: 500,
            step: Span::ms(20),
            cells: 4,
            timeout: Span::ms(100),
        }
    }
}

/// The configuration that all workers of a run share.
#[derive(Clone, Debug)]
pub struct CheckpointConfig {
    /// The settings.
    pub params: CheckpointParams,
    /// Number of workers.
    pub workers: usize,
    pub(super) injected_bug: InjectedBug<Bug>,
}

impl CheckpointConfig {
    /// Whether all workers save their states together.
    #[must_use]
    pub fn is_coordinated(&self) -> bool {
        self.params.method == Method::Coordinated
    }

    /// The tokens in a cell before the first step.
    #[must_use]
    pub fn tokens(&self, worker: NodeId, cell: u32) -> u64 {
        1_000 * (1 + u64::from(worker.0 * self.params.cells + cell) % 7)
    }

    /// The longest time for all steps and checkpoints without faults.
    pub(super) fn longest_run(&self, healed: &HealedTiming) -> Span {
        let params = &self.params;
        let exchange = (healed.delay + healed.sync.times(2) + healed.service).times(2);
        let computing = (params.step + exchange).times(params.steps);
        let saving = healed.sync.times(u64::from(params.cells) + 4) + exchange.times(4);
        let checkpoints = (computing.0 / params.interval.0 + 2).saturating_mul(self.workers as u64);
        let restart = (params.timeout + exchange).times(4);
        on_slowest_clock(computing + saving.times(checkpoints) + restart, healed.drift_ppm)
    }

    pub(super) fn new(setup: &Setup<'_, CheckpointParams>) -> Result<Self, ParamError> {
        let (params, layout) = (setup.params, setup.layout);
        let workers = layout.groups().iter().map(|group| group.members.len()).sum();
        if workers < 2 {
            return Err(ParamError::new("", format!("there must be at least 2 workers, not {workers}")));
        }
        if layout.len() as usize != workers {
            let message = "each worker has a part of the data from the start, so there can be no spare ones";
            return Err(ParamError::new("", message));
        }
        let spans = [("interval", params.interval), ("step", params.step), ("timeout", params.timeout)];
        if let Some((field, _)) = spans.iter().find(|(_, span)| *span == Span::ZERO) {
            return Err(ParamError::new(field, "must be longer than 0, such as \"1s\""));
        }
        let counts = [("steps", params.steps), ("cells", params.cells.into())];
        if let Some((field, _)) = counts.iter().find(|(_, count)| *count == 0) {
            return Err(ParamError::new(field, "must be at least 1"));
        }
        Ok(Self { params: params.clone(), workers, injected_bug: InjectedBug::named(setup.bug) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checkpoint::Worker;
    use crate::tests::refusal;
    use seedstorm_model::process::ClusterLayout;

    #[test]
    fn settings_that_cannot_work_are_refused_with_the_reason() {
        let refused =
            |workers, spares, change| refusal::<Worker>(&ClusterLayout::new(&[("worker", workers, spares)]), change);
        let interval = refused(3, 0, |params| params.interval = Span::ZERO);
        assert_eq!(interval, "interval: must be longer than 0, such as \"1s\"");
        assert_eq!(refused(3, 0, |params| params.cells = 0), "cells: must be at least 1");
        assert_eq!(refused(1, 0, |_| {}), ": there must be at least 2 workers, not 1");
        assert!(refused(3, 1, |_| {}).contains("no spare ones"));
    }
}
