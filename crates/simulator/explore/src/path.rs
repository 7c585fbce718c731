//! Paths through a model: following one, and making it shorter.

use std::rc::Rc;
use std::sync::atomic::Ordering::Relaxed;

use crate::model::{Model, PATIENCE, Recovery};
use crate::world::{Move, Step, World};
use seedstorm_base::ddmin::ddmin;
use seedstorm_model::property::Violation;

/// Shortening ends after this many steps were taken.
const EFFORT: usize = 400_000;

/// A path that ends badly.
#[derive(Clone, Debug)]
pub(crate) struct BadPath {
    pub(crate) steps: Vec<Step>,
    /// What the model finds wrong.
    pub(crate) violation: Violation,
    /// Whether that is only that the nodes do not recover from its last state.
    pub(crate) is_liveness: bool,
}

impl BadPath {
    pub(crate) fn unsafe_after(steps: Vec<Step>, violation: Rc<Violation>) -> Self {
        Self { steps, violation: Rc::unwrap_or_clone(violation), is_liveness: false }
    }
}

impl Model<'_> {
    /// Takes those of the steps that are possible, up to a violation. `taken` is called after each.
    pub(crate) fn follow(
        &mut self,
        steps: &[Step],
        taken: impl FnMut(&mut Self, Step),
    ) -> (World, Option<Rc<Violation>>) {
        self.follow_loosely(steps, false, taken)
    }

    /// With `loosely`, the steps are this model's own, and a message of the same kind stands for a missing one.
    fn follow_loosely(
        &mut self,
        steps: &[Step],
        loosely: bool,
        mut taken: impl FnMut(&mut Self, Step),
    ) -> (World, Option<Rc<Violation>>) {
        let mut world = self.start();
        let (mut after, mut moves) = (world.clone(), Vec::new());
        for step in steps {
            let same = self.find_move(&world, step.what, &mut moves);
            let alike = || moves.iter().copied().find(|&other| loosely && self.are_alike(step.what, other));
            let Some(what) = same.or_else(alike) else { continue };
            let step = Step { what, ..*step };
            let result = self.apply(&world, step, &mut after).1.and_then(|_| self.check_as_end(&after));
            taken(self, step);
            if let Err(violation) = result {
                return (world, Some(violation));
            }
            std::mem::swap(&mut world, &mut after);
        }
        (world, None)
    }

    fn are_alike(&self, one: Move, other: Move) -> bool {
        let ((Move::Deliver(one), Move::Deliver(other)) | (Move::Duplicate(one), Move::Duplicate(other))) =
            (one, other)
        else {
            return false;
        };
        let [one, other] = [one, other].map(|sent| self.envelopes[sent]);
        one.link() == other.link() && one.is_copy == other.is_copy && self.kind_of(one) == self.kind_of(other)
    }

    /// Leaves out steps for as long as the same property is violated, and `is_real` agrees.
    pub(crate) fn shorten(&mut self, path: &BadPath, is_real: impl Fn(&BadPath) -> bool) -> BadPath {
        let (mut own, mut effort) = (Vec::new(), 0);
        self.follow(&path.steps, |_, step| own.push(step));
        let mut best = BadPath { steps: own, ..path.clone() };
        loop {
            let before = best.steps.clone();
            let (boots, rest) = before.split_at(before.len().min(self.rules.nodes as usize));
            ddmin(&mut rest.to_vec(), |fewer| {
                effort += fewer.len() + if path.is_liveness { PATIENCE / 4 } else { 0 };
                let found = (effort < EFFORT && !self.rules.stop.load(Relaxed))
                    .then(|| self.same_failure(&[boots, fewer].concat(), path))
                    .flatten();
                found.filter(|it| it.steps.len() <= best.steps.len() && is_real(it)).map(|found| best = found).is_some()
            });
            if best.steps.len() == before.len() {
                return best;
            }
        }
    }

    fn same_failure(&mut self, proposed: &[Step], like: &BadPath) -> Option<BadPath> {
        let mut steps = Vec::new();
        let violation = match self.follow_loosely(proposed, true, |_, step| steps.push(step)) {
            (world, None) if like.is_liveness => match self.recovery(&world) {
                Recovery::Fails(violation) => Some(violation),
                _ => None,
            },
            (_, violation) => violation.filter(|_| !like.is_liveness),
        };
        let violation = violation.filter(|it| it.property == like.violation.property)?;
        Some(BadPath { steps, violation: Rc::unwrap_or_clone(violation), is_liveness: like.is_liveness })
    }
}
