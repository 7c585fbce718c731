//! Everything that the search has planned, tried and found. Progress, results and history are read from it.
//!
//! It only grows. An attempt has one entry, which never moves to another test. A finding is never removed: it is
//! closed, either because a later check of its own attempt has replaced it, or with the reason for its dismissal.
//! The entries of reduced walks precede those of the current walk, and get no further checks.

mod results;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use seedstorm_oracle::history::{History, Seen, SeenTest, Urgency};
use seedstorm_oracle::results::{CallFinding, CallResults, Gap, Injection, PointResult, WriteRoute};
use seedstorm_suite::selection::{contains, group_of};

use super::enumeration::Enumerated;
use super::selecting::left_out;
use super::work::{Certainty, Check, Checked, Conclusion, Dismissal, Event, Observation, Plan, Planned, Walked};

/// The ranks of attempts that only a part of the suite has planned begin here, and those of findings that only a part
/// has judged begin at twice that. Both thus give way to an equal finding of the whole plan.
const LATE_RANKS: u32 = 1 << 30;

/// One attempt.
pub(super) struct Entry {
    /// What the latest plan that has it says.
    pub(super) planned: Planned,
    pub(super) urgency: Urgency,
    fault: Injection,
    /// Its point in the first plan that has it, without attempts.
    point: PointResult,
    /// Whether a part of the suite has planned it.
    pub(super) is_early: bool,
    /// Its position in the last plan of the current walk, if that has it.
    pub(super) position: Option<u32>,
    pub(super) checks: Vec<Done>,
    /// The places of its findings in the ledger.
    records: Vec<usize>,
}

/// A check that has ended.
pub(super) struct Done {
    /// Whether the whole suite was recorded when it began.
    pub(super) knew_all: bool,
    pub(super) conclusion: Conclusion,
    gaps: Vec<Gap>,
}

struct Record {
    entry: usize,
    observation: Observation,
    knew_all: bool,
    needed_repetition: bool,
    closed: Option<Closed>,
}

/// Why a finding no longer counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Closed {
    Replaced,
    Dismissed(Dismissal),
}

#[derive(Default)]
pub(super) struct Ledger {
    pub(super) entries: Vec<Entry>,
    places: BTreeMap<u64, usize>,
    records: Vec<Record>,
    /// How far the current walk has got. Its plan is the last one, once there is that.
    walked: Walked,
    /// The tests that it leaves out.
    pub(super) left_out: Vec<String>,
    /// Its first entry.
    first: usize,
    /// The write routes and the tests of its latest plan.
    write_routes: Vec<WriteRoute>,
    seen: Seen,
    /// What earlier commands and walks have done.
    history: History,
    reduced: Reduced,
}

/// What the reduced walks have covered.
#[derive(Clone, Copy, Default)]
struct Reduced {
    tests: u64,
    left_out_tests: u64,
    changed_routes: u64,
    /// Whether the complete search has taken their place.
    is_closed: bool,
}

impl Entry {
    pub(super) fn is_pair(&self) -> bool {
        self.planned.kind.is_pair()
    }
}

impl Record {
    fn is_violation(&self) -> bool {
        !self.observation.finding.rule.is_warning()
    }

    fn is(&self, certainty: Certainty) -> bool {
        self.is_violation() && self.observation.certainty == certainty
    }
}

impl Ledger {
    /// Only a command with a time limit leaves tests out.
    pub(super) fn new(history: History, has_limit: bool) -> Self {
        let left_out = if has_limit && history.is_unfinished { left_out(&history) } else { Vec::new() };
        Self { left_out, history: history.of_next_command(), ..Self::default() }
    }

    /// Whether the current walk has reached its end.
    pub(super) fn knows_all(&self) -> bool {
        self.walked.plan.is_some()
    }

    pub(super) fn is_reduced(&self) -> bool {
        !self.left_out.is_empty()
    }

    /// The indices of its entries.
    pub(super) fn of_walk(&self) -> Range<usize> {
        self.first..self.entries.len()
    }

    /// Prepares the next walk. A test that has failed may only lack the others of its file, so that one keeps these.
    pub(super) fn end_reduced_walk(&mut self) {
        let Enumerated { results, mut history, joint_coverage, .. } = self.summary();
        let keeps_more =
            history.keep_groups(self.failed_tests().iter().map(|test| group_of(test).to_owned()), contains);
        self.left_out = if keeps_more { left_out(&history) } else { Vec::new() };
        let changed_routes = joint_coverage.unwrap_or_default().changed_routes;
        let CallResults { tests, left_out_tests, .. } = results;
        self.reduced = Reduced { tests, left_out_tests, changed_routes, is_closed: false };
        self.entries.iter_mut().for_each(|entry| entry.position = None);
        (self.history, self.first) = (history, self.entries.len());
        (self.places, self.walked, self.write_routes, self.seen) = Default::default();
    }

    /// Sets the tests that have passed in this walk. A runner that cannot leave tests out runs them all.
    pub(super) fn add_tests(&mut self, tests: Vec<SeenTest>) {
        if tests.iter().any(|test| self.left_out.binary_search(&test.name).is_ok()) {
            self.left_out.clear();
        }
        self.seen.tests = tests;
    }

    pub(super) fn steps(&self) -> usize {
        self.walked.steps
    }

    pub(super) fn failed_tests(&self) -> &BTreeSet<String> {
        &self.walked.failed_tests
    }

    /// Adds a further part of the recording.
    pub(super) fn add_walk(&mut self, Walked { steps, tests, failed_tests, plan }: Walked) {
        (self.walked.steps, self.walked.tests) = (steps, tests);
        self.walked.failed_tests.extend(failed_tests);
        if let Some(mut plan) = plan {
            if let Some(Seen { routes, tests }) = plan.seen.take() {
                self.seen.routes = routes;
                self.add_tests(tests);
            }
            self.add_plan(&plan);
            self.write_routes.clone_from(&plan.results.write_routes);
            self.walked.plan = plan.is_whole.then_some(plan);
        }
    }

    fn add_plan(&mut self, plan: &Plan) {
        let urgencies = self.history.urgencies(&self.seen, plan.attempts.iter().map(|planned| planned.key));
        for ((position, planned), urgency) in (0..).zip(&plan.attempts).zip(urgencies) {
            let point = &plan.results.points[planned.place.0];
            let place = *self.places.entry(planned.id).or_insert_with(|| {
                self.entries.push(Entry {
                    planned: planned.clone(),
                    urgency,
                    fault: point.attempts[planned.place.1].fault,
                    point: PointResult { attempts: Vec::new(), ..point.clone() },
                    is_early: !plan.is_whole,
                    position: None,
                    checks: Vec::new(),
                    records: Vec::new(),
                });
                self.entries.len() - 1
            });
            if plan.is_whole {
                // It stays in its shard, which may have made it already.
                let entry = &mut self.entries[place];
                entry.planned = Planned { is_own: entry.planned.is_own, ..planned.clone() };
                (entry.position, entry.urgency) = (Some(position), urgency);
            }
        }
    }

    /// The rank of the findings of a check that begins now. A repetition gives way to a run with shortcuts, so that the
    /// last pass need not confirm the same violation again.
    pub(super) fn rank(&self, entry: usize, check: Check) -> u32 {
        let planned = self.walked.plan.as_ref().map(|plan| plan.attempts.len() as u32);
        match (planned, self.entries[entry].position) {
            (Some(all), Some(position)) if check == (Check::Thorough { is_repetition: true }) => all + position,
            (Some(_), Some(position)) => position,
            (Some(_), None) => LATE_RANKS + entry as u32,
            (None, _) => 2 * LATE_RANKS + entry as u32,
        }
    }

    fn open(&self) -> impl Iterator<Item = &Record> {
        self.records.iter().filter(|record| record.closed.is_none())
    }

    fn open_of(&self, entry: usize) -> impl Iterator<Item = &Record> {
        let records = self.entries[entry].records.iter().map(|&place| &self.records[place]);
        records.filter(|record| record.closed.is_none())
    }

    pub(super) fn has_violation_in(&self, entry: usize) -> bool {
        self.open_of(entry).any(Record::is_violation)
    }

    /// The entries whose confirmation would change the exit code.
    pub(super) fn deciding_suspects(&self) -> Vec<usize> {
        let new = || self.open().filter(|record| !record.observation.is_accepted);
        if new().any(|record| record.is(Certainty::Established)) {
            return Vec::new();
        }
        new()
            .filter(|record| record.is(Certainty::Suspected) && record.entry >= self.first)
            .map(|record| record.entry)
            .collect()
    }

    /// The findings that a check need not show again. Once the whole suite is known, the earlier ones are in doubt.
    pub(super) fn known(&self) -> CallResults {
        findings_of(self.open().filter(|record| record.entry >= self.first && record.knew_all == self.knows_all()))
    }

    /// Adds what a check has shown, and closes the findings that it has decided.
    pub(super) fn add_check(&mut self, entry: usize, check: Check, knew_all: bool, checked: Checked) -> Vec<Event> {
        let mut events = Vec::new();
        for observation in checked.observations {
            let Observation { finding, certainty, .. } = &observation;
            let is_told =
                |record: &Record| record.observation.certainty >= *certainty && is_like(record, entry, finding);
            if !observation.is_accepted && !self.open().filter(|it| !it.observation.is_accepted).any(is_told) {
                events.push(Event::Found(finding.clone(), *certainty));
            }
            let needed_repetition = check == Check::Thorough { is_repetition: true };
            self.entries[entry].records.push(self.records.len());
            self.records.push(Record { entry, observation, knew_all, needed_repetition, closed: None });
        }
        if let Some(conclusion) = checked.conclusion {
            self.entries[entry].checks.push(Done { knew_all, conclusion, gaps: checked.gaps });
            // A check during which the recording has ended may rely on a finding that is dismissed by now.
            let is_decisive = !conclusion.is_aborted && knew_all == self.knows_all();
            if is_decisive && conclusion.next != Some(Check::Confirm) {
                events.extend(self.close_own(entry, knew_all, conclusion.objection));
            }
        }
        events
    }

    /// Closes the suspicions of an attempt that needs no confirmation any more, and what it has shown with a part of
    /// the suite if it has now been checked with all of it.
    fn close_own(&mut self, entry: usize, knew_all: bool, objection: Option<Dismissal>) -> Vec<Event> {
        self.close(&|record| match record.entry == entry {
            true if knew_all && !record.knew_all => objection.or(Some(Dismissal::LaterTests)),
            true if record.is(Certainty::Suspected) => objection.or(Some(Dismissal::Confirmation)),
            _ => None,
        })
    }

    /// Closes the findings of reduced walks, if this walk has all tests. It must have made all but its last pass. A
    /// finding whose attempt waits for that stays.
    pub(super) fn close_reduced_walks(&mut self) -> Vec<Event> {
        let (first, is_whole) = (self.first, self.is_whole());
        self.reduced.is_closed = is_whole;
        let key = |entry: &Entry| (entry.planned.key.route, entry.planned.key.attempt);
        let waits = |entry: &&Entry| entry.planned.is_own && !entry.checks.last().is_some_and(|last| last.knew_all);
        let is_awaited = |old: &Entry| self.entries[first..].iter().filter(waits).any(|new| key(new) == key(old));
        let is_decided = |&entry: &usize| is_whole && entry < first && !is_awaited(&self.entries[entry]);
        let decided: BTreeSet<usize> = self.open().map(|record| record.entry).filter(is_decided).collect();
        self.close(&|record| decided.contains(&record.entry).then_some(Dismissal::LaterTests))
    }

    /// Closes the findings for which there is a reason. Nothing else ever closes one.
    fn close(&mut self, reason: &dyn Fn(&Record) -> Option<Dismissal>) -> Vec<Event> {
        let mut events = Vec::new();
        for place in 0..self.records.len() {
            let record = &self.records[place];
            let Some(why) = reason(record).filter(|_| record.closed.is_none()) else { continue };
            let (entry, Observation { finding, is_accepted, .. }) = (record.entry, record.observation.clone());
            let stays = |it: &&Record| reason(it).is_none() && it.observation.certainty == Certainty::Established;
            let is_replaced = self.open().filter(stays).any(|other| is_like(other, entry, &finding));
            self.records[place].closed = Some(if is_replaced { Closed::Replaced } else { Closed::Dismissed(why) });
            if !is_accepted && !self.open().any(|other| is_like(other, entry, &finding)) {
                events.push(Event::Dismissed(finding, why));
            }
        }
        events
    }

    /// Each finding that was ever observed, with the id of its attempt and the reason why it is closed.
    #[cfg(test)]
    pub(super) fn fates(&self) -> impl Iterator<Item = (u64, &Observation, Option<Closed>)> {
        self.records.iter().map(|it| (self.entries[it.entry].planned.id, &it.observation, it.closed))
    }
}

/// Whether a record has the cause of this finding of an attempt. A longer recording may give a route another name.
fn is_like(record: &Record, entry: usize, finding: &CallFinding) -> bool {
    let known = &record.observation.finding;
    let is_renamed = record.entry == entry && (known.rule, &known.variant) == (finding.rule, &finding.variant);
    known.has_same_cause(finding) || is_renamed
}

/// The best example of each finding.
fn findings_of<'a>(records: impl Iterator<Item = &'a Record>) -> CallResults {
    let (mut suspected, established): (Vec<&Record>, Vec<&Record>) =
        records.partition(|record| record.observation.certainty == Certainty::Suspected);
    let mut results = CallResults::default();
    established.iter().for_each(|record| results.add_finding(record.observation.finding.clone()));
    suspected.sort_by_key(|record| record.observation.finding.rank);
    for record in suspected {
        if !results.has_equal(&record.observation.finding) {
            results.unconfirmed.push(record.observation.finding.clone());
        }
    }
    results
}
