//! Runs a tuple of properties as one, without dynamic dispatch.

use std::hash::Hash;

use super::fork::{Fork, Forked};
use super::measure::Measure;
use super::series::Series;
use super::{
    ClusterLayout, ClusterView, Convergence, EventContext, NodeSet, NodeView, Process, Property, PropertyInfo,
    PropertyResults, Report, Time, WorldEvent,
};
use seedstorm_history::operations::History;

/// All properties of a protocol: a tuple of [`Property`]s.
pub trait Properties<P: Process>: Sized {
    /// The description of each property, in order.
    fn infos() -> Vec<PropertyInfo>;
    /// Which of them are enabled under these settings: those that apply, and are neither optional nor turned off.
    fn enabled_by_default(config: &P::Config) -> Vec<bool>;
    /// For each that applies, the setting that [turns it off](Property::turned_off_by).
    fn turned_off_by(_config: &P::Config) -> Vec<Option<&'static str>> {
        Vec::new()
    }
    /// The names of those that have nothing to check under these settings.
    fn inapplicable(_config: &P::Config) -> Vec<&'static str> {
        Vec::new()
    }
    /// Creates the properties before the first event.
    fn new(config: &P::Config, layout: &ClusterLayout) -> Self;
    /// Called before the first event of a run that goes on after violations.
    fn on_counting(&mut self) {}
    /// Called when a node reports a fact.
    fn on_fact(&mut self, at: EventContext, fact: &P::Fact, results: &mut PropertyResults);
    /// Called after a node's turn.
    fn on_turn(&mut self, at: EventContext, view: NodeView<'_, P>, results: &mut PropertyResults);
    /// Called when something happens to nodes, links or clients.
    fn on_world_event(&mut self, now: Time, event: &WorldEvent, results: &mut PropertyResults);
    /// Called at checkpoints.
    fn on_checkpoint(&mut self, now: Time, nodes: ClusterView<'_, P>, results: &mut PropertyResults);
    /// Called at the end of the run, with the history of its clients.
    fn on_history(&mut self, now: Time, history: &History<P::Op, P::Reply>, results: &mut PropertyResults);
    /// The first enabled property whose final state is not reached yet, and the reason.
    fn waiting(
        &self,
        core: &NodeSet,
        nodes: ClusterView<'_, P>,
        results: &PropertyResults,
    ) -> Option<(&'static str, String)>;
    /// Their measurements so far.
    fn measurements(&self, now: Time) -> Vec<Measure>;
    /// What they measured over time.
    fn series(&self, until: Time) -> Vec<Series>;
    /// Adds what they have to tell the reader of this run.
    fn report(&self, _report: &mut Report) {}
}

/// A tuple of properties each of which is `Clone + Hash`.
#[diagnostic::on_unimplemented(message = "to be explored, each property needs `#[derive(Clone, Hash)]`")]
pub trait Forkable<P: Process> {
    /// The properties one by one, in order.
    fn into_forks(self) -> Vec<Box<dyn Fork<P>>>;
}

/// Whether the property at this position is shown facts, turns, checkpoints and the history.
#[inline(always)]
fn runs<P: Process>(property: &impl Property<P>, position: usize, results: &PropertyResults) -> bool {
    property.runs_if_disabled() || results.is_enabled(position)
}

/// Empties these lists into one. It takes a slice, so that it is not compiled for each length of a tuple.
fn concatenated<T>(lists: &mut [Vec<T>]) -> Vec<T> {
    lists.iter_mut().flat_map(std::mem::take).collect()
}

macro_rules! impl_properties {
    ($(#[$lint:meta])? $($property:ident $n:tt),*) => {
        impl<P: Process, $($property: Property<P> + Clone + Hash + 'static),*> Forkable<P> for ($($property,)*) {
            fn into_forks(self) -> Vec<Box<dyn Fork<P>>> {
                vec![$(Box::new(Forked(self.$n))),*]
            }
        }

        impl<P: Process, $($property: Property<P>),*> Properties<P> for ($($property,)*) {
            fn infos() -> Vec<PropertyInfo> {
                vec![$(PropertyInfo {
                    name: $property::NAME,
                    about: $property::ABOUT,
                    needs: $property::NEEDS_FAULTS,
                    after: $property::NEEDS_FACT,
                    optional: $property::OPTIONAL,
                }),*]
            }
            fn enabled_by_default(_config: &P::Config) -> Vec<bool> {
                vec![$(
                    $property::applies(_config) && !$property::OPTIONAL && $property::turned_off_by(_config).is_none()
                ),*]
            }
            fn turned_off_by(_config: &P::Config) -> Vec<Option<&'static str>> {
                vec![$(if $property::applies(_config) { $property::turned_off_by(_config) } else { None }),*]
            }
            fn inapplicable(_config: &P::Config) -> Vec<&'static str> {
                let all: &[(&str, bool)] = &[$(($property::NAME, $property::applies(_config))),*];
                all.iter().filter(|(_, applies)| !applies).map(|&(name, _)| name).collect()
            }
            $(#[$lint])?
            fn new(_config: &P::Config, _layout: &ClusterLayout) -> Self {
                ($($property::new(_config, _layout),)*)
            }
            fn on_counting(&mut self) {
                $(self.$n.on_counting();)*
            }

            #[inline]
            fn on_fact(&mut self, _at: EventContext, _fact: &P::Fact, _results: &mut PropertyResults) {
                $(if runs(&self.$n, $n, _results) {
                    _results.record($n, $property::NAME, self.$n.on_fact(_at, _fact));
                })*
            }
            #[inline(always)]
            fn on_turn(&mut self, _at: EventContext, _view: NodeView<'_, P>, _results: &mut PropertyResults) {
                $(if runs(&self.$n, $n, _results) {
                    _results.record($n, $property::NAME, self.$n.on_turn(_at, _view));
                })*
            }
            fn on_world_event(&mut self, _now: Time, _event: &WorldEvent, _results: &mut PropertyResults) {
                $(_results.record($n, $property::NAME, self.$n.on_world_event(_now, _event));)*
            }
            fn on_checkpoint(&mut self, _now: Time, _nodes: ClusterView<'_, P>, _results: &mut PropertyResults) {
                $(if runs(&self.$n, $n, _results) {
                    _results.record($n, $property::NAME, self.$n.on_checkpoint(_now, _nodes));
                })*
            }
            fn on_history(&mut self, _now: Time, _history: &History<P::Op, P::Reply>, _results: &mut PropertyResults) {
                $(if runs(&self.$n, $n, _results) {
                    let (at, evaluation) = self.$n.on_history(_now, _history);
                    _results.set_now(at);
                    _results.record($n, $property::NAME, evaluation);
                    _results.set_now(_now);
                })*
            }
            fn waiting(
                &self,
                _core: &NodeSet,
                _nodes: ClusterView<'_, P>,
                _results: &PropertyResults,
            ) -> Option<(&'static str, String)> {
                $(if _results.is_enabled($n)
                    && !_results.is_given_up($property::NAME)
                    && let Convergence::Waiting(why) = self.$n.converged(_core, _nodes)
                {
                    return Some(($property::NAME, why));
                })*
                None
            }
            fn measurements(&self, _now: Time) -> Vec<Measure> {
                concatenated(&mut [$(self.$n.measurements(_now)),*])
            }
            fn series(&self, _until: Time) -> Vec<Series> {
                concatenated(&mut [$(self.$n.series(_until)),*])
            }
            fn report(&self, _report: &mut Report) {
                $(self.$n.report(_report);)*
            }
        }
    };
}

impl_properties!(#[expect(clippy::unused_unit, reason = "no property, no tuple")]);
impl_properties!(A 0);
impl_properties!(A 0, B 1);
impl_properties!(A 0, B 1, C 2);
impl_properties!(A 0, B 1, C 2, D 3);
impl_properties!(A 0, B 1, C 2, D 3, E 4);
impl_properties!(A 0, B 1, C 2, D 3, E 4, F 5);
impl_properties!(A 0, B 1, C 2, D 3, E 4, F 5, G 6);
impl_properties!(A 0, B 1, C 2, D 3, E 4, F 5, G 6, H 7);
impl_properties!(A 0, B 1, C 2, D 3, E 4, F 5, G 6, H 7, I 8);
impl_properties!(A 0, B 1, C 2, D 3, E 4, F 5, G 6, H 7, I 8, J 9);
impl_properties!(A 0, B 1, C 2, D 3, E 4, F 5, G 6, H 7, I 8, J 9, K 10);
impl_properties!(A 0, B 1, C 2, D 3, E 4, F 5, G 6, H 7, I 8, J 9, K 10, L 11);
impl_properties!(A 0, B 1, C 2, D 3, E 4, F 5, G 6, H 7, I 8, J 9, K 10, L 11, M 12);
impl_properties!(A 0, B 1, C 2, D 3, E 4, F 5, G 6, H 7, I 8, J 9, K 10, L 11, M 12, N 13);
impl_properties!(A 0, B 1, C 2, D 3, E 4, F 5, G 6, H 7, I 8, J 9, K 10, L 11, M 12, N 13, O 14);
impl_properties!(A 0, B 1, C 2, D 3, E 4, F 5, G 6, H 7, I 8, J 9, K 10, L 11, M 12, N 13, O 14, Q 15);
impl_properties!(A 0, B 1, C 2, D 3, E 4, F 5, G 6, H 7, I 8, J 9, K 10, L 11, M 12, N 13, O 14, Q 15, R 16);
