//! Liveness: whether the nodes recover from a state once nothing fails any more, and everything gets its turn.

use std::rc::Rc;

use super::{Checked, Model, Progress, violation};

use crate::world::{Move, Step, World};
use seedstorm_base::rng::{content_hash, scale};
use seedstorm_model::property::{Evidence, Violation};

/// Maximum number of steps after the heal. Nodes that need more count as not recovering.
pub(crate) const PATIENCE: usize = 2_000;
/// How many generations of messages arrive between two timers, at most.
const ROUNDS: usize = 16;
/// Deliveries in a row after which messages are suspected to go round in a circle.
const LONG_EXCHANGE: usize = 200;

/// What becomes of a state after the heal.
pub(crate) enum Recovery {
    /// All clients are answered, and all properties have converged.
    Recovers,
    /// These further steps violate a property.
    Breaks(Vec<Step>, Rc<Violation>),
    /// It does not get there.
    Fails(Rc<Violation>),
}

/// A run after the heal.
struct Healed {
    world: World,
    spare: World,
    steps: Vec<Step>,
    moves: Vec<Move>,
    /// The states between its timers.
    passed: Vec<u64>,
}

fn is_network(what: &Move) -> bool {
    matches!(what, Move::Deliver(_) | Move::Sync(_) | Move::Boot(_))
}

impl Model<'_> {
    pub(crate) fn recovery(&mut self, world: &World) -> Recovery {
        let mut run = Healed {
            world: world.clone(),
            spare: world.clone(),
            steps: Vec::new(),
            moves: Vec::new(),
            passed: Vec::new(),
        };
        match self.sweep_until_recovered(&mut run) {
            Err(violation) => Recovery::Breaks(run.steps, violation),
            Ok(None) => {
                run.passed.into_iter().for_each(|state| self.recovering.set(state, ()));
                Recovery::Recovers
            }
            Ok(Some(how)) => {
                let (property, missing) = self.missing(&run.world).unwrap_or(("convergence", String::new()));
                Recovery::Fails(violation(property, Evidence::new(how).text("missing", missing)))
            }
        }
    }

    fn missing(&self, world: &World) -> Option<(&'static str, String)> {
        let unanswered = self.unanswered(world.clients).map(|id| ("convergence", format!("an answer to {id}")));
        unanswered.or_else(|| self.waiting(world))
    }

    /// Returns how it fails to. In a sweep, each timer fires once and each client asks each node.
    fn sweep_until_recovered(&mut self, run: &mut Healed) -> Checked<Option<&'static str>> {
        if self.take_and_drain(run, Move::Heal)? {
            return Ok(None);
        }
        let mut sweeps = Vec::new();
        while run.steps.len() < PATIENCE {
            self.list_moves(&run.world, &mut run.moves);
            if run.moves.is_empty() {
                return Ok(Some("nothing can happen any more"));
            }
            let state = content_hash(&run.world);
            if sweeps.contains(&state) {
                return Ok(Some("the nodes go round in a circle, though every message arrives"));
            }
            sweeps.push(state);
            let (mut known, mut due) = (run.moves.clone(), run.moves.clone());
            while let Some(what) = due.pop().filter(|_| run.steps.len() < PATIENCE) {
                if self.take_and_drain(run, what)? {
                    return Ok(None);
                }
                // What has just become possible comes first: a new leader's heartbeat before the next election.
                self.list_moves(&run.world, &mut run.moves);
                let new: Vec<Move> =
                    run.moves.iter().copied().filter(|what| !is_network(what) && !known.contains(what)).collect();
                known.extend(&new);
                due.extend(new);
            }
        }
        Ok(Some("the nodes get nowhere, though every message arrives"))
    }

    /// Makes a move if it is still possible, and lets the messages arrive. Returns whether the nodes have recovered.
    fn take_and_drain(&mut self, run: &mut Healed, what: Move) -> Checked<bool> {
        self.take(run, what)?;
        for _ in 0..ROUNDS {
            self.list_moves(&run.world, &mut run.moves);
            let round: Vec<Move> = run.moves.iter().copied().filter(is_network).collect();
            if round.is_empty() || run.steps.len() >= PATIENCE {
                break;
            }
            round.into_iter().try_for_each(|what| self.take(run, what))?;
        }
        let state = content_hash(&run.world);
        run.passed.push(state);
        Ok(self.recovering.get(state).is_some() || self.missing(&run.world).is_none())
    }

    fn take(&mut self, run: &mut Healed, what: Move) -> Checked<()> {
        let Some(what) = self.find_move(&run.world, what, &mut run.moves) else { return Ok(()) };
        let mut step = Step { what, branch: 0 };
        let (branches, mut result) = self.apply(&run.world, step, &mut run.spare);
        if branches.all > 1 && result.is_ok() {
            // Draws are fair, too.
            step.branch = scale(content_hash(&(&run.world, run.steps.len())), branches.all.into()) as u32;
            result = self.apply(&run.world, step, &mut run.spare).1;
        }
        run.steps.push(step);
        if result? == Progress::Moved {
            std::mem::swap(&mut run.world, &mut run.spare);
        }
        Ok(())
    }

    /// Whether messages go on and on from this state, while nothing but faults could come between them.
    pub(crate) fn never_rests(&mut self, world: &World, moves: &mut Vec<Move>) -> bool {
        let (mut world, mut next) = (world.clone(), world.clone());
        for _ in 0..LONG_EXCHANGE {
            self.list_moves(&world, moves);
            moves.retain(|what| !what.is_fault());
            let Some(&what) = moves.first().filter(|_| moves.iter().all(is_network)) else { return false };
            if self.apply(&world, Step { what, branch: 0 }, &mut next).1 != Ok(Progress::Moved) {
                return false;
            }
            std::mem::swap(&mut world, &mut next);
        }
        true
    }
}
