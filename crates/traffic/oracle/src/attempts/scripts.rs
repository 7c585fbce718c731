//! Writes the scripts of attempts, and adds those of pairs to the schedule.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use seedstorm_base::rng::content_hash;
use seedstorm_base::time::Span;
use seedstorm_model::fault::FaultEntry;
use seedstorm_proxy::{CallId, SeenCall};
use seedstorm_wire::{CallKind, TableUse, WriteKind};

use super::order::Pass;
use super::{Attempt, Schedule, locate};
use crate::controls::Probe;
use crate::experiment::{FULL_FREEZE, SHORT_FREEZE};
use crate::pairs::{Pair, Partner, pairs, writes_of};
use crate::points::Point;
use crate::record::{Step, StepCall};
use crate::reference::{Reference, is_sql};
use crate::results::Injection;
use crate::script::{ComparedTable, Order, Reading, Request, Script, Send};
use crate::tables::{changed_in, foreground, key_of, may_be_written_by};

/// How long after the last request of a script the reading begins, unless there is work in the background.
const READ_AFTER: Span = Span::secs(2);
/// A test that is not frozen waits meanwhile, and Mocha allows it only two seconds.
const LOCAL_RETRY_AFTER: Span = Span::ms(300);
/// How many of the test's later requests read the data if its rows cannot be read.
const MOST_READS: usize = 2;
/// How many requests look whether damage is visible.
const MOST_LOOKS: usize = 6;
/// A retry is judged after the first of these times at which the request still works without a fault. The tokens of
/// Simple JWT last five minutes.
const RETRY_TIMES: [Span; 3] = [FULL_FREEZE, Span::secs(200), Span::secs(120)];

/// The two requests of an attempt that lets them race.
#[derive(Clone, Debug)]
pub(super) struct Race {
    /// The second request, unless it is the first again.
    other: Option<Request>,
    /// The calls at which the first request is held, with their numbers, and those at which the second is.
    pub(super) holds: [Vec<(SeenCall, u32)>; 2],
    /// The calls among these that only continue the transaction in which their request was held before.
    continuing: BTreeSet<CallId>,
    /// A hash of the second request.
    pub(super) partner: u64,
    /// Whether the first request is held before it changes old rows of a table in which the second does that too.
    pub(super) is_promising: bool,
    /// The positions of the steps whose tables are compared. All pairs of one step have the same, and so can share
    /// their controls.
    steps: Arc<[usize]>,
}

/// A place at which a request of a pair is held.
pub struct Hold {
    /// The fault that holds it.
    pub fault: FaultEntry,
    /// Whether that is the second request.
    pub is_second: bool,
    /// Whether it still has the locks that it had at the place before.
    pub keeps_locks: bool,
}

/// What is read after a single request.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Look {
    /// The tables in which a user would miss the rest of a request that has failed halfway.
    NeededRows,
    /// All tables that it changes.
    AllRows,
    /// The answers to the GETs of its test.
    Answers,
}

/// The scripts of a pair, which differ only in what they read.
#[derive(Default)]
pub struct Plan {
    /// The one that reads rows, if the first request writes in SQL.
    pub rows: Option<Script>,
    /// The same for the case that no rows can be seen outside of a request.
    pub rows_in_request: Option<Script>,
    /// The one that reads the answers to the test's next GETs, or else only counts calls.
    pub answers: Option<Script>,
    /// Whether the first request reads and writes a value outside of SQL, so that rows are not enough.
    pub needs_answers: bool,
    /// What has to be learnt about the tables first.
    pub probes: Vec<Probe>,
    /// The one that sends the GETs which may show damaged rows.
    pub looks: Option<Script>,
    /// Whether the pair deletes a resource, which the first of these then reads.
    pub deletes: bool,
}

fn is_read_of(reference: &Reference, index: usize, step: &Step) -> bool {
    let is_of_server = reference.has_same_server(step, &reference.record.steps[index]);
    is_of_server && step.request.call.kind == CallKind::Read && step.has_succeeded()
}

/// The requests with which the test of a step then reads from the same server.
pub(super) fn later_reads(reference: &Reference, index: usize) -> impl Iterator<Item = Request> {
    let reads = reference.later_steps(index).filter(move |step| is_read_of(reference, index, step));
    reads.filter_map(|step| step.text.as_deref().cloned())
}

/// Reads these tables on the connection of a step's last SQL write.
fn rows(reference: &Reference, step: &Step, tables: Vec<ComparedTable>, is_in_request: bool) -> Option<Reading> {
    let write = writes_of(reference, step).filter(|call| is_sql(call)).last().filter(|_| !tables.is_empty())?;
    let link = [write.seen.caller, write.seen.callee].map(|node| reference.record.names.of(node).clone());
    let before_table = may_be_written_by(write).next().filter(|_| is_in_request).map(|it| it.table.name.clone());
    Some(Reading::Rows { link, tables, before_table })
}

/// The pushes and the POSTs to other services that these steps make.
fn counted_calls(reference: &Reference, steps: &[&Step]) -> Vec<Arc<str>> {
    let counted = steps.iter().flat_map(|step| writes_of(reference, step)).filter(|call| call.is_counted());
    counted.map(|call| call.seen.call.shape.clone()).collect::<BTreeSet<_>>().into_iter().collect()
}

/// Whether a step writes a key or a path outside of SQL that it has read.
fn updates_other_store(reference: &Reference, step: &Step) -> bool {
    let target = |call: &StepCall| (call.seen.callee, call.seen.call.shape.rsplit(' ').next().map(str::to_owned));
    let is_read = |call: &&StepCall| !is_sql(call) && call.seen.call.kind == CallKind::Read;
    // A request that only removes the value uses the store as a cache.
    let sets =
        |call: &&StepCall| !is_sql(call) && !["DEL ", "UNLINK "].iter().any(|it| call.seen.call.shape.starts_with(it));
    writes_of(reference, step).filter(sets).any(|write| {
        foreground(step).filter(is_read).any(|read| read.seen.id < write.seen.id && target(read) == target(write))
    })
}

/// The reads that save whole rows of tables which these steps update.
fn probes(reference: &Reference, tables: &[ComparedTable]) -> Vec<Probe> {
    let probe = |ComparedTable { table, .. }: &ComparedTable| {
        let (index, ignored) = reference.tables.saved_by_read(table)?;
        let read = reference.record.steps[index].text.as_deref()?.clone();
        Some(Probe { table: table.name.clone(), read, ignored })
    };
    tables.iter().filter_map(probe).collect()
}

/// A GET of the resource that one request deletes, if the other names it.
fn look_at_deleted(reference: &Reference, index: usize, other: &Request) -> Option<Request> {
    let own = reference.record.steps[index].text.as_deref()?;
    let is_beneath = |(removal, change): &(&Request, &Request)| {
        let Some(&(_, id)) = removal.identifiers().last() else { return false };
        let mut words = change.body.split(|char: char| !char.is_alphanumeric() && !"-_".contains(char));
        let is_in_path =
            format!("{}/", change.path()).starts_with(&format!("{}/", removal.path().trim_end_matches('/')));
        removal.line.starts_with("DELETE ") && (is_in_path || words.any(|word| word == id))
    };
    let (removal, _) = [(own, other), (other, own)].into_iter().find(is_beneath)?;
    let [route, line] = [&*removal.route, &removal.line].map(|text| text.replacen("DELETE", "GET", 1));
    Some(Request { route: route.into(), line, body: String::new(), ..removal.clone() })
}

/// The first few of these GETs that have different targets.
fn looks<'a>(reads: impl Iterator<Item = &'a Request>) -> Vec<Request> {
    let mut lines = BTreeSet::new();
    reads.filter(|text| lines.insert(&text.line)).take(MOST_LOOKS).cloned().collect()
}

/// The GETs near a step that read these tables.
fn reads_of<'a>(reference: &'a Reference, index: usize, tables: &[ComparedTable]) -> Vec<&'a Request> {
    let keys: BTreeSet<String> = tables.iter().map(|it| key_of(&it.table)).collect();
    let shows_table =
        |step: &Step| foreground(step).flat_map(|it| &it.tables).any(|it| keys.contains(&key_of(&it.table)));
    let reads = reference.steps_around(index).filter(|step| is_read_of(reference, index, step) && shows_table(step));
    reads.filter_map(|step| step.text.as_deref()).collect()
}

fn time_to_read(reference: &Reference, steps: &[&Step]) -> Span {
    match steps.iter().any(|step| reference.has_background_work(step)) {
        _ if steps[0].is_local() => Span::ZERO,
        true => SHORT_FREEZE,
        false => READ_AFTER,
    }
}

fn overwrites(pair: &Pair<'_>) -> bool {
    let changes_old_rows = |used: &&TableUse| used.write != Some(WriteKind::Insert);
    let of_second: BTreeSet<String> =
        changed_in(pair.second).filter(changes_old_rows).map(|it| key_of(&it.table)).collect();
    let mut held = pair.holds.iter().copied().flat_map(may_be_written_by).filter(changes_old_rows);
    held.any(|used| of_second.contains(&key_of(&used.table)))
}

/// The holds that are separated from the one before only by statements of the same open transaction.
fn continuing<'a>(step: &'a Step, holds: &'a [&StepCall]) -> impl Iterator<Item = CallId> + 'a {
    let continues = |pair: &&[&StepCall]| {
        let mut between = foreground(step).filter(|call| (pair[0].seen.id..pair[1].seen.id).contains(&call.seen.id));
        between.all(|call| call.is_in_transaction && call.seen.connection == pair[1].seen.connection)
    };
    holds.windows(2).filter(continues).map(|pair| pair[1].seen.id)
}

/// The races of the pairs that have the same first request.
fn races(reference: &Reference, of_step: &[Pair<'_>]) -> Vec<Race> {
    let (all, index) = (&reference.record.steps, of_step[0].index);
    let position = |pair: &Pair<'_>| all.partition_point(|it| it.began < pair.second.began)..all.len();
    let seconds = of_step.iter().filter_map(|pair| position(pair).find(|&it| std::ptr::eq(&all[it], pair.second)));
    let steps: Arc<[usize]> = [index].into_iter().chain(seconds).collect();
    let located = |step: &Step, calls: &[&StepCall]| {
        calls.iter().map(|call| locate(reference, step, &call.seen, Injection::Overtake)).collect()
    };
    let race = |pair: &Pair<'_>| Race {
        other: pair.other.clone(),
        holds: [located(&all[index], &pair.holds), located(pair.second, &pair.holds_of_second)],
        continuing: continuing(&all[index], &pair.holds)
            .chain(continuing(pair.second, &pair.holds_of_second))
            .collect(),
        partner: content_hash(&(pair.second.request.id.0, pair.other.as_ref().map(|it| (&it.line, &it.body)))),
        is_promising: pair.partner == Partner::Refused || overwrites(pair),
        steps: Arc::clone(&steps),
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
            all.extend(of_step.iter().zip(races(reference, of_step)));
        }
        all.sort_by_key(|(pair, _)| pair.partner);
        for (pair, race) in all {
            let route = reference.routes.of(reference.record.steps[pair.index].route());
            let Some(held) = race.holds.iter().flatten().next().cloned() else { continue };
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
    /// Its scripts, if it is a pair. The reference may be longer than the one that has planned it.
    #[must_use]
    pub fn plan(&self, reference: &Reference) -> Plan {
        let Some(race) = &self.race else { return Plan::default() };
        let steps = Vec::from_iter(race.steps.iter().filter_map(|&index| reference.record.steps.get(index)));
        let Some(&step) = steps.first() else { return Plan::default() };
        let counted_calls = counted_calls(reference, &steps);
        let script = |reading: Reading| Script {
            sends: vec![Send::default(), Send { other: race.other.clone(), ..Send::default() }],
            order: Order::Overtaking,
            read_at: time_to_read(reference, &steps),
            reading,
            counted_calls: counted_calls.clone(),
            expected: None,
        };
        let tables = reference.tables.changed_by(&steps);
        let reads = Vec::from_iter(later_reads(reference, self.step).take(MOST_READS));
        let deleted = race.other.as_ref().and_then(|other| look_at_deleted(reference, self.step, other));
        let (deletes, looks) =
            (deleted.is_some(), looks(deleted.iter().chain(reads_of(reference, self.step, &tables))));
        Plan {
            rows: rows(reference, step, tables.clone(), false).map(script),
            rows_in_request: rows(reference, step, tables.clone(), true).map(script),
            answers: (!reads.is_empty() || !counted_calls.is_empty()).then(|| script(Reading::Answers(reads))),
            needs_answers: updates_other_store(reference, step),
            probes: probes(reference, &tables),
            looks: (!looks.is_empty()).then(|| script(Reading::Answers(looks))),
            deletes,
        }
    }

    /// The places at which a request of its pair is held, each for one run.
    #[must_use]
    pub fn holds(&self, reference: &Reference) -> Vec<Hold> {
        let Some(race) = &self.race else { return Vec::new() };
        let hold = |(at, is_second): (&(SeenCall, u32), bool)| Hold {
            fault: self.entry_at(reference, at),
            is_second,
            keeps_locks: race.continuing.contains(&at.0.id),
        };
        let of_requests = race.holds.iter().zip([false, true]);
        of_requests.flat_map(|(all, is_second)| all.iter().map(move |at| (at, is_second))).map(hold).collect()
    }

    /// How long after a failure its request is sent again to screen it, and the times that may then judge it.
    #[must_use]
    pub fn retry_times(&self) -> (Span, &'static [Span]) {
        if self.call.serves_request { (LOCAL_RETRY_AFTER, &[LOCAL_RETRY_AFTER]) } else { (SHORT_FREEZE, &RETRY_TIMES) }
    }

    /// The script that sends its request again after this time if it fails, and then once more. Returns `None` if the
    /// request cannot be copied, or if there is nothing to read.
    #[must_use]
    pub fn retry(&self, reference: &Reference, after: Span, look: Look) -> Option<Script> {
        let step = Some(&reference.record.steps[self.step]).filter(|step| step.is_http1())?;
        let reading = match look {
            Look::NeededRows => rows(reference, step, reference.tables.needed_from(step), false).unwrap_or_default(),
            Look::AllRows => rows(reference, step, reference.tables.changed_by(&[step]), false)?,
            // After a removal, a GET rightly answers 404.
            Look::Answers => {
                let is_read =
                    |it: &&Step| it.request.call.kind == CallKind::Read && reference.has_same_server(it, step);
                let reads = reference.steps_around(self.step).filter(is_read).filter_map(|it| it.text.as_deref());
                Reading::Answers(Some(looks(reads)).filter(|reads| !reads.is_empty())?)
            }
        };
        let again = Send { at: after, ..Send::default() };
        Some(Script {
            sends: vec![Send::default(), again.clone(), again],
            order: Order::Retrying,
            read_at: after + time_to_read(reference, &[step]),
            reading,
            counted_calls: if look == Look::NeededRows { counted_calls(reference, &[step]) } else { Vec::new() },
            expected: None,
        })
    }
}
