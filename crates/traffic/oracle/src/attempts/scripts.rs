//! Writes the scripts of attempts, and adds those of pairs to the schedule.

use std::collections::BTreeMap;
use std::sync::Arc;

use seedstorm_base::rng::content_hash;
use seedstorm_base::time::Span;
use seedstorm_model::fault::FaultEntry;
use seedstorm_proxy::{CallId, SeenCall};
use seedstorm_wire::CallKind;

use super::order::Pass;
use super::pairs::{Pair, pairs, writes_of};
use super::{Attempt, Schedule, locate};
use crate::experiment::{FULL_FREEZE, SHORT_FREEZE};
use crate::points::Point;
use crate::record::Step;
use crate::reference::{Reference, is_sql};
use crate::results::Injection;
use crate::script::{Order, Reading, Request, Script, Send};

/// How long after the last request of a script the reading begins, unless there is work in the background.
const READ_AFTER: Span = Span::secs(2);
/// A test that is not frozen waits meanwhile, and Mocha allows it only two seconds.
const LOCAL_RETRY_AFTER: Span = Span::ms(300);
/// How many of the test's later requests read the data if its rows cannot be read.
const MOST_READS: usize = 2;

/// The two requests of an attempt that lets them race.
#[derive(Clone, Debug)]
pub(super) struct Race {
    /// Equal scripts that differ in what they read. The second is for the case that the first can read nothing.
    scripts: Vec<Script>,
    /// The calls at which the first request is held, with their numbers.
    holds: Vec<(SeenCall, u32)>,
    /// A hash of the second request.
    pub(super) partner: u64,
    /// The requests whose tables are compared. The first is the one that is held.
    requests: Vec<CallId>,
}

/// The requests with which the test of a step then reads from the same server.
pub(super) fn later_reads(reference: &Reference, index: usize) -> impl Iterator<Item = Request> {
    let is_read = move |step: &&Step| {
        let is_of_server = reference.has_same_server(step, &reference.record.steps[index]);
        is_of_server && step.request.call.kind == CallKind::Read && step.has_succeeded()
    };
    reference.later_steps(index).filter(is_read).filter_map(|step| step.text.as_deref().cloned())
}

/// Reads the tables that these steps change, on the connection of the first one's last SQL write.
fn rows(reference: &Reference, steps: &[&Step], counts_all: bool) -> Option<Reading> {
    let SeenCall { caller, callee, .. } = writes_of(reference, steps[0]).filter(|call| is_sql(call)).last()?.seen;
    let (link, tables) = (
        [caller, callee].map(|node| reference.record.names.of(node).clone()),
        reference.tables.changed_by(steps, counts_all),
    );
    (!tables.is_empty()).then_some(Reading::Rows { link, tables })
}

fn time_to_read(reference: &Reference, steps: &[&Step]) -> Span {
    match steps.iter().any(|step| reference.has_background_work(step)) {
        _ if steps[0].is_local() => Span::ZERO,
        true => SHORT_FREEZE,
        false => READ_AFTER,
    }
}

/// The scripts of the pairs that have the same first request. They all read the same, and so can share their controls.
fn races(reference: &Reference, of_step: &[Pair<'_>]) -> Vec<Race> {
    let (index, step) = (of_step[0].index, &reference.record.steps[of_step[0].index]);
    let steps = Vec::from_iter([step].into_iter().chain(of_step.iter().map(|pair| pair.second)));
    let of_rows = rows(reference, &steps, false);
    let is_shown = of_rows.is_some() || !writes_of(reference, step).all(is_sql);
    let reads = Vec::from_iter(later_reads(reference, index).take(MOST_READS));
    let readings =
        Vec::from_iter(of_rows.into_iter().chain((is_shown && !reads.is_empty()).then_some(Reading::Answers(reads))));
    let located = |call: &SeenCall| locate(reference, step, call, Injection::Overtake);
    let race = |pair: &Pair<'_>| {
        let sends = vec![Send::default(), Send { other: pair.other.clone(), ..Send::default() }];
        let script =
            Script { sends, order: Order::Overtaking, read_at: time_to_read(reference, &steps), ..Script::default() };
        Race {
            scripts: readings.iter().map(|reading| Script { reading: reading.clone(), ..script.clone() }).collect(),
            holds: pair.holds.iter().map(|call| located(&call.seen)).collect(),
            partner: content_hash(&(pair.second.request.id.0, pair.other.as_ref().map(|it| (&it.line, &it.body)))),
            requests: steps.iter().map(|step| step.request.id).collect(),
        }
    };
    of_step.iter().map(race).collect()
}

impl Schedule {
    /// Each pair is an attempt of the point at which it is first held, or else of another point of its route.
    pub(super) fn add_pairs(&mut self, reference: &Reference, points: &[Point<'_>]) {
        let mut places: BTreeMap<_, Vec<usize>> = BTreeMap::new();
        points.iter().enumerate().for_each(|(place, point)| places.entry(point.route).or_default().push(place));
        let (pairs, mut all) = (pairs(reference), Vec::new());
        for of_step in pairs.chunk_by(|one, next| one.index == next.index) {
            all.extend(of_step.iter().zip(races(reference, of_step)).filter(|(_, race)| !race.scripts.is_empty()));
        }
        all.sort_by_key(|(pair, _)| pair.partner);
        for (pair, race) in all {
            let (route, held) =
                (reference.routes.of(reference.record.steps[pair.index].route()), race.holds[0].clone());
            let is_held = |place: &&usize| points[**place].occurrences[0].call.seen.call.shape == held.0.call.shape;
            let Some(&place) = places.get(route).and_then(|all| all.iter().find(is_held).or(all.first())) else {
                continue;
            };
            let attempt = self.add(Pass::Pairs(pair.partner), place, Injection::Overtake, (pair.index, held));
            attempt.key = content_hash(&(attempt.key, pair.second.route()));
            attempt.race = Some(Arc::new(race));
        }
    }
}

impl Attempt {
    /// If it is a pair: its script, and perhaps another one for the case that no rows can be read.
    #[must_use]
    pub fn scripts(&self) -> &[Script] {
        self.race.as_ref().map_or(&[], |race| &race.scripts)
    }

    /// The same attempt in a longer recording, whose later tests may show that some rows change for other reasons.
    /// Returns `None` for a pair that then has nothing left to compare.
    #[must_use]
    pub fn renewed(&self, reference: &Reference) -> Option<Self> {
        let Some(race) = &self.race else { return Some(self.clone()) };
        let step_of = |id: &CallId| reference.record.steps.iter().find(|step| step.request.id == *id);
        let of_rows = rows(reference, &race.requests.iter().map(step_of).collect::<Option<Vec<_>>>()?, false);
        let has_rows = race.scripts.iter().any(|script| matches!(script.reading, Reading::Rows { .. }));
        if has_rows && of_rows.is_none() {
            return None;
        }
        let mut race = Race::clone(race);
        for script in race.scripts.iter_mut().filter(|script| matches!(script.reading, Reading::Rows { .. })) {
            script.reading = of_rows.clone().unwrap_or_default();
        }
        Some(Self { race: Some(Arc::new(race)), ..self.clone() })
    }

    /// The faults that hold the first request of its pair, each for one run.
    #[must_use]
    pub fn holds(&self, reference: &Reference) -> Vec<FaultEntry> {
        self.race.iter().flat_map(|race| &race.holds).map(|at| self.entry_at(reference, at)).collect()
    }

    /// How long after a failure its request is sent again, first to screen it and then to judge it.
    #[must_use]
    pub fn retry_times(&self) -> &'static [Span] {
        if self.call.serves_request { &[LOCAL_RETRY_AFTER] } else { &[SHORT_FREEZE, FULL_FREEZE] }
    }

    /// The script that sends its request again after this time if it fails, and then once more. Returns `None` if the
    /// request cannot be copied.
    #[must_use]
    pub fn retry(&self, reference: &Reference, after: Span) -> Option<Script> {
        let step = Some(&reference.record.steps[self.step]).filter(|step| step.is_http1())?;
        let again = Send { at: after, ..Send::default() };
        Some(Script {
            sends: vec![Send::default(), again.clone(), again],
            order: Order::Retrying,
            read_at: after + time_to_read(reference, &[step]),
            reading: rows(reference, &[step], true).unwrap_or_default(),
            expected: None,
        })
    }
}
