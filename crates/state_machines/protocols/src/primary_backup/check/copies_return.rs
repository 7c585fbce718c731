//! **Copies return**: if the view has too few copies, a server that keeps up with the writes soon joins it, however
//! many of them there are. After the heal, it has all its copies again.
//!
//! Otherwise a write that is confirmed "synchronously" is on one disk, and nothing shows that until the disk is lost.

use crate::coordination::Revision;
use crate::primary_backup::{PrimaryBackup, PrimaryBackupConfig};
use crate::raft::Index;
use seedstorm_base::time::Span;
use seedstorm_model::property::{
    ClusterLayout, ClusterView, Convergence, Evaluation, EventContext, Evidence, NodeSet, NodeView, Property, Time,
};

/// For this many timeouts in a row, a server may keep up without being proposed as a copy.
const PATIENCE: u32 = 20;

/// See the module documentation.
#[derive(Debug)]
pub struct CopiesReturn {
    wanted: usize,
    timeout: Span,
    /// The newest view that has had a primary.
    view: Revision,
    /// When its primary was last looked at, and what it had confirmed then.
    mark: (Time, Index),
    /// How often in a row a server outside the view had that at the next look.
    kept_up: u32,
}

impl Property<PrimaryBackup> for CopiesReturn {
    const NAME: &'static str = "copies_return";
    const ABOUT: &'static str = "lost replicas are replaced, even while clients keep writing";

    fn new(config: &PrimaryBackupConfig, _layout: &ClusterLayout) -> Self {
        Self { wanted: config.copies, timeout: config.params.timeout, view: 0, mark: (Time::ZERO, 0), kept_up: 0 }
    }

    fn on_turn(&mut self, at: EventContext, view: NodeView<'_, PrimaryBackup>) -> Evaluation {
        let Some(server) = view.state.server().filter(|server| server.is_primary()) else { return Evaluation::Skip };
        let (number, copies) = (server.view().number, server.view().copies.len());
        if number > self.view {
            (self.view, self.mark, self.kept_up) = (number, (at.now, server.commit()), 0);
            return Evaluation::Held;
        }
        let passed = at.now.since(self.mark.0);
        if number < self.view || copies >= self.wanted || passed < self.timeout {
            return Evaluation::Skip;
        }
        let (_, confirmed) = std::mem::replace(&mut self.mark, (at.now, server.commit()));
        // A primary that was held up, or that confirms nothing, shows nothing.
        let is_telling = passed.times(2) <= self.timeout.times(3) && server.commit() > confirmed;
        let keeps_up = is_telling && server.furthest_spare().is_some_and(|stored| stored >= confirmed);
        self.kept_up = if keeps_up { self.kept_up + 1 } else { 0 };
        if self.kept_up < PATIENCE {
            return Evaluation::Held;
        }
        let evidence = Evidence::new("a server keeps up with the writes, and does not become a copy").node(at.node);
        evidence.value("copies", copies).value("wanted", self.wanted).into()
    }

    fn converged(&self, _core: &NodeSet, nodes: ClusterView<'_, PrimaryBackup>) -> Convergence {
        let primaries = nodes.up_nodes().filter_map(|view| view.state.server()).filter(|server| server.is_primary());
        match primaries.map(|server| server.view()).max_by_key(|view| view.number) {
            None => Convergence::Waiting("there is no primary".to_owned()),
            Some(view) if view.copies.len() < self.wanted => {
                Convergence::Waiting(format!("the view has {} of {} copies", view.copies.len(), self.wanted))
            }
            Some(_) => Convergence::Done,
        }
    }
}
