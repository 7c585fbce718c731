//! What one thread does with a state: it takes every step from it, and checks what it finds.

use std::rc::Rc;

use super::visited::{Recent, Visited};
use crate::coverage::{Gap, MAX_IN_TRANSIT};
use crate::finding::Finding;
use crate::model::{Model, Progress, Purpose, Recovery};
use crate::path::BadPath;
use crate::rules::Rules;
use crate::world::{Move, Step, World};
use seedstorm_base::rng::content_hash;
use seedstorm_kernel::scenario::ScenarioError;
use seedstorm_model::property::Violation;

/// How often one thread asks ordinary runs about nodes that do not recover in the model.
const MAX_DOUBTS: u32 = 50;

/// One thread of a search.
pub(super) struct Worker<'a> {
    pub(super) model: Model<'a>,
    pub(super) moves: Vec<Move>,
    pub(super) after: World,
    recent: Recent,
    /// The states that it has found and not yet reported. Those before all nodes have booted do not count.
    pub(super) uncounted: u64,
    doubts: u32,
}

/// What is wrong with a state.
pub(super) enum Wrong {
    /// These steps from it violate a property.
    Unsafe(Vec<Step>, Rc<Violation>),
    /// The nodes do not recover from it.
    Stuck(Rc<Violation>),
}

impl<'a> Worker<'a> {
    pub(super) fn new(rules: &'a Rules<'a>, purpose: Purpose) -> Result<Self, ScenarioError> {
        let mut model = Model::new(rules, purpose)?;
        Ok(Self { after: model.start(), model, moves: Vec::new(), recent: Recent::new(), uncounted: 0, doubts: 0 })
    }

    /// Takes every step from a state, checks the states that are new, and hands them on.
    pub(super) fn expand(
        &mut self,
        world: &World,
        visited: &Visited,
        mut new: impl FnMut(Step, &World),
    ) -> Result<(), Wrong> {
        if world.transit.len() > MAX_IN_TRANSIT {
            self.model.coverage.gaps.insert(Gap::Flood);
            return self.check_recovery(world);
        }
        self.model.list_moves(world, &mut self.moves);
        let mut has_new = false;
        for &what in &self.moves {
            let (mut step, mut branches) = (Step { what, branch: 0 }, 1);
            while step.branch < branches {
                let (all, result) = self.model.apply(world, step, &mut self.after);
                let unsafe_step = |violation| Wrong::Unsafe(vec![step], violation);
                let state = (result.map_err(unsafe_step)? == Progress::Moved).then(|| content_hash(&self.after));
                if state.is_some_and(|state| self.recent.insert(state) && visited.insert(state)) {
                    self.model.check_as_end(&self.after).map_err(unsafe_step)?;
                    has_new |= !what.is_fault() && step.branch < all.whole;
                    self.uncounted +=
                        u64::from(self.after.seats.last().is_some_and(|&last| self.model.seats[last].life > 0));
                    new(step, &self.after);
                }
                (step.branch, branches) = (step.branch + 1, all.all);
            }
        }
        // If the nodes cannot recover from a state, only a fault can lead to one from which they can. So the last
        // states are enough: those with no other move, and one of each circle without an exit. The state of a circle
        // that is found last has no new successor.
        let is_last = |worker: &mut Self| {
            worker.moves.iter().all(|what| what.is_fault()) || worker.model.never_rests(world, &mut worker.moves)
        };
        if self.model.rules.explore.liveness && !has_new && is_last(self) { self.check_recovery(world) } else { Ok(()) }
    }

    pub(super) fn check_recovery(&mut self, world: &World) -> Result<(), Wrong> {
        if !self.model.rules.explore.liveness {
            return Ok(());
        }
        match self.model.recovery(world) {
            Recovery::Recovers => Ok(()),
            Recovery::Breaks(steps, violation) => Err(Wrong::Unsafe(steps, violation)),
            Recovery::Fails(violation) => Err(Wrong::Stuck(violation)),
        }
    }

    /// The path to report for what is wrong after these steps. After the heal a model has only one order of events, so
    /// an ordinary run decides about liveness.
    pub(super) fn bad_path(&mut self, steps: Vec<Step>, wrong: Wrong) -> Result<Option<BadPath>, ScenarioError> {
        let violation = match wrong {
            Wrong::Unsafe(last, violation) => {
                return Ok(Some(BadPath::unsafe_after([steps, last].concat(), violation)));
            }
            Wrong::Stuck(violation) => Rc::unwrap_or_clone(violation),
        };
        let path = BadPath { steps, violation, is_liveness: true };
        self.doubts = self.doubts.saturating_add(1);
        if self.doubts <= MAX_DOUBTS && Finding::of(self.model.rules, &path, false)?.run.is_some() {
            return Ok(Some(path));
        }
        self.model.coverage.gaps.insert(Gap::Recovery);
        Ok(None)
    }
}
