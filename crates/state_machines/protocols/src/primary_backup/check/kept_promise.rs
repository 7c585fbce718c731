//! Properties that hold only if no confirmed write is lost.

use std::fmt::Debug;

use crate::kv::{Op, Reply};
use crate::primary_backup::{PrimaryBackup, PrimaryBackupConfig};
use seedstorm_history::operations::History;
use seedstorm_model::property::{
    ClusterLayout, ClusterView, Convergence, Evaluation, EventContext, NodeSet, NodeView, Property, Time,
};

/// A property that is checked unless the settings allow confirmed writes to be lost.
#[derive(Debug)]
pub struct KeptPromise<C>(C);

impl<C: Property<PrimaryBackup> + Debug> Property<PrimaryBackup> for KeptPromise<C> {
    const NAME: &'static str = C::NAME;
    const ABOUT: &'static str = C::ABOUT;

    fn applies(config: &PrimaryBackupConfig) -> bool {
        C::applies(config)
    }

    fn turned_off_by(config: &PrimaryBackupConfig) -> Option<&'static str> {
        config.lossy_setting()
    }

    fn new(config: &PrimaryBackupConfig, layout: &ClusterLayout) -> Self {
        Self(C::new(config, layout))
    }

    fn runs_if_disabled(&self) -> bool {
        false
    }

    fn on_turn(&mut self, at: EventContext, view: NodeView<'_, PrimaryBackup>) -> Evaluation {
        self.0.on_turn(at, view)
    }

    fn on_checkpoint(&mut self, now: Time, nodes: ClusterView<'_, PrimaryBackup>) -> Evaluation {
        self.0.on_checkpoint(now, nodes)
    }

    fn on_history(&mut self, now: Time, history: &History<Op, Reply>) -> (Time, Evaluation) {
        self.0.on_history(now, history)
    }

    fn converged(&self, core: &NodeSet, nodes: ClusterView<'_, PrimaryBackup>) -> Convergence {
        self.0.converged(core, nodes)
    }
}
