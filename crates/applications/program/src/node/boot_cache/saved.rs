//! The servers in a copy of a run. Each is only a snapshot until its first turn, so an idle machine is never restored.

use std::rc::Rc;

use seedstorm_kernel::runner::give_up;
use seedstorm_kernel::scenario::ScenarioError;
use seedstorm_model::property::Evidence;

use super::CachedServer;
use crate::server::{Server, ServerSnapshot};

/// A snapshot of a server, with what the simulator asks of a server between its turns.
pub(super) struct SavedServer {
    snapshot: Rc<ServerSnapshot>,
    pub(super) refusal: Option<Evidence>,
    pub(super) last_error: Option<String>,
}

impl SavedServer {
    pub(super) fn restore(&self) -> Server {
        self.snapshot.restore().unwrap_or_else(|why| {
            let host = self.snapshot.host();
            give_up(ScenarioError::new("", format!("{host} cannot be restored from its snapshot: {why}")))
        })
    }
}

impl CachedServer {
    /// Takes the snapshot that [`copy`](Self::copy) needs.
    pub(crate) fn save(&mut self) -> Result<(), String> {
        if self.saved.is_some() {
            return Ok(());
        }
        let snapshot = match self.checkpoints.iter().find(|it| it.turns.len() == self.turns.len()) {
            Some(checkpoint) => Rc::clone(&checkpoint.snapshot),
            None => {
                let server = self.running();
                Rc::new(server.snapshot().map_err(|why| format!("on {}, {why}", server.world().name))?)
            }
        };
        self.saved = Some(Rc::new(SavedServer { snapshot, refusal: self.refusal(), last_error: self.last_error() }));
        Ok(())
    }

    /// Lets go of that snapshot, unless the server has yet to be restored from it.
    pub(crate) fn release_snapshot(&mut self) {
        if self.server.is_some() || !self.checkpoints.is_empty() {
            self.saved = None;
        }
    }

    /// A copy of a server that has been saved. The copy records no turns for other runs.
    pub(crate) fn copy(&self) -> Self {
        Self {
            boot_params: Rc::clone(&self.boot_params),
            server: None,
            saved: Some(self.saved.clone().expect("a server is saved before it is copied")),
            checkpoints: Vec::new(),
            turns: Vec::new(),
            forks: Vec::new(),
            ..*self
        }
    }
}
