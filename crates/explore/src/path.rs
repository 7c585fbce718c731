//! Paths through a model: following one, and making it shorter.

use std::rc::Rc;

use crate::model::{Model, Recovery};
use crate::world::{Move, Step, World};
use seedstorm_base::ddmin::ddmin;
use seedstorm_model::property::Violation;

/// Shortening ends after this many steps were taken.
const EFFORT: usize = 3_000_000;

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
    /// Steps after a heal are possible without it, too, given a larger budget.
    pub(crate) fn unsafe_after(steps: Vec<Step>, violation: Rc<Violation>) -> Self {
        Self { steps, violation: Rc::unwrap_or_clone(violation), is_liveness: false }
    }
}

impl Model<'_> {
    /// Takes those of the steps that are possible, up to a violation. `taken` is called after each.
    pub(crate) fn follow(
        &mut self,
        steps: &[Step],
        mut taken: impl FnMut(&mut Self, Step),
    ) -> (World, Option<Rc<Violation>>) {
        let mut world = self.start();
        let (mut after, mut moves) = (world.clone(), Vec::new());
        for step in steps {
            let Some(what) = self.find_move(&world, step.what, &mut moves) else { continue };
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

    /// Leaves out steps for as long as the same property is violated.
    pub(crate) fn shorten(&mut self, path: &BadPath) -> BadPath {
        let (mut best, mut effort) = (path.clone(), 0);
        let first_boots =
            path.steps.iter().take(self.rules.nodes as usize).filter(|step| matches!(step.what, Move::Boot(_)));
        let (boots, rest) = path.steps.split_at(first_boots.count());
        ddmin(&mut rest.to_vec(), |fewer| {
            effort += fewer.len() + if path.is_liveness { 1_000 } else { 0 };
            if effort > EFFORT {
                return false;
            }
            let mut steps = Vec::new();
            let violation = match self.follow(&[boots, fewer].concat(), |_, step| steps.push(step)) {
                (world, None) if path.is_liveness => match self.recovery(&world) {
                    Recovery::Fails(violation, _) => Some(violation),
                    _ => None,
                },
                (_, violation) => violation.filter(|_| !path.is_liveness),
            };
            let Some(violation) = violation.filter(|it| it.property == path.violation.property) else { return false };
            best = BadPath { steps, violation: Rc::unwrap_or_clone(violation), is_liveness: path.is_liveness };
            true
        });
        best
    }
}
