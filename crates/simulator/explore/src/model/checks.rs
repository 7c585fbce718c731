//! Shows the properties what happens. Each has its own states, of which there are far fewer than of all together.

use super::draws::LATER;
use super::{Checked, Model, Purpose, violation};
use crate::coverage::Gap;
use crate::memo::Memo;
use crate::world::World;
use seedstorm_base::rng::content_hash;
use seedstorm_history::operations::History;
use seedstorm_kernel::runner::stepwise::{Broken, Handle, Scene, Shown, Sight, Table};
use seedstorm_kernel::sim::PANIC;
use seedstorm_model::property::{Phase, WorldEvent};

#[derive(Default)]
pub(super) struct Checks {
    /// The states of all properties.
    lists: Table<Vec<Handle>>,
    pub(super) sights: Table<Vec<Sight>>,
    /// The sights with which a run ends.
    end: Option<Handle>,
    /// The states after some sights. `None` if that depends on the nodes: the result then has a key with these.
    of_all: Memo<Option<Checked<Handle>>>,
    /// The same for one property, as far as it does not look at the nodes.
    of_each: Memo<Shown>,
}

impl Model<'_> {
    pub(super) fn first_checks(&mut self) -> Handle {
        let over = Sight::Event(WorldEvent::Phase(Phase::Over));
        self.checks.end =
            Some(self.checks.sights.add(vec![Sight::Checkpoint, over, Sight::Checkpoint, Sight::History]));
        self.checks.lists.add(self.code.properties().iter().map(|&(_, state)| state).collect())
    }

    /// What the properties of this state remember after these sights.
    #[inline]
    pub(super) fn show(&mut self, world: &World, sights: Handle) -> Checked<Handle> {
        self.show_with(world, sights, None)
    }

    /// Checks a state as the last one of a run, which any state may be: all nodes at once, and the history.
    #[inline]
    pub(crate) fn check_as_end(&mut self, world: &World) -> Checked<()> {
        let end = self.checks.end.expect("a state comes from the start");
        self.show_with(world, end, Some(self.history_of(world.clients))).map(drop)
    }

    #[inline]
    fn show_with(&mut self, world: &World, sights: Handle, history: Option<Handle>) -> Checked<Handle> {
        let shown = content_hash(&(sights, history, world.now));
        let key = content_hash(&(shown, world.checks));
        let with_nodes = || content_hash(&(key, &world.seats));
        let known = match self.checks.of_all.get(key) {
            Some(None) => self.checks.of_all.get(with_nodes()),
            known => known,
        };
        if let Some(Some(result)) = known {
            return result.clone();
        }
        let (result, needs_nodes) = self.show_each(world, sights, history, shown);
        if needs_nodes {
            self.checks.of_all.set(key, None);
        }
        self.checks.of_all.set(if needs_nodes { with_nodes() } else { key }, Some(result.clone()));
        result
    }

    /// Also returns whether the result depends on the nodes.
    #[cold]
    fn show_each(
        &mut self,
        world: &World,
        sights: Handle,
        past: Option<Handle>,
        shown: u64,
    ) -> (Checked<Handle>, bool) {
        let mut states = self.checks.lists[world.checks].clone();
        let (mut surroundings, mut needs_nodes) = (None, false);
        let mut first: Option<(&str, Box<Broken>)> = None;
        for (n, state) in states.iter_mut().enumerate() {
            let (name, key) = (self.coverage.properties[n], content_hash(&(shown, *state)));
            let result = self.checks.of_each.get(key).cloned().unwrap_or_else(|| {
                let (nodes, history) = surroundings.get_or_insert_with(|| {
                    (self.machines(world), past.map_or_else(History::default, |past| self.history(past)))
                });
                let scene = Scene { now: world.now, nodes, history };
                let result = self.code.show(*state, &self.checks.sights[sights], &scene);
                if result.broken.is_none() {
                    self.look_for_deadlines((name, *state), sights, scene);
                }
                self.coverage.evaluated.extend(result.was_evaluated.then_some(name));
                self.coverage.gaps.extend(result.is_unknown.then_some(Gap::GaveUp(name)));
                if !result.needs_nodes {
                    self.checks.of_each.set(key, result.clone());
                }
                result
            });
            *state = result.property;
            needs_nodes |= result.needs_nodes;
            // As in a run, the earliest call counts, and then the order of the properties.
            if let Some(broken) =
                result.broken.filter(|it| first.as_ref().is_none_or(|(_, first)| it.sight < first.sight))
            {
                first = Some((if broken.is_panic { PANIC } else { name }, broken));
            }
        }
        let result = match first {
            Some((name, broken)) => Err(violation(name, broken.evidence)),
            None => Ok(self.checks.lists.add(states)),
        };
        (result, needs_nodes)
    }

    /// Notes a property that would be violated if the clocks had moved.
    fn look_for_deadlines(&mut self, (name, state): (&'static str, Handle), sights: Handle, scene: Scene<'_>) {
        let is_open = self.purpose == Purpose::Search
            && !self.clocks_move()
            && !self.coverage.gaps.contains(&Gap::Deadlines(name));
        let later = Scene { now: scene.now + LATER, ..scene };
        if is_open && self.code.show(state, &self.checks.sights[sights], &later).broken.is_some() {
            self.coverage.gaps.insert(Gap::Deadlines(name));
        }
    }

    /// The first property whose final state is not reached, and what it waits for.
    pub(super) fn waiting(&self, world: &World) -> Option<(&'static str, String)> {
        let nodes = self.machines(world);
        let mut all = self.coverage.properties.iter().zip(&self.checks.lists[world.checks]);
        all.find_map(|(&name, &state)| Some((name, self.code.waiting(state, &nodes)?)))
    }
}
