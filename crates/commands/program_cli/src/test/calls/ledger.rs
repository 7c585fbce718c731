//! Everything that the search has planned, tried and found. Progress, results and history are read from it.
//!
//! It only grows. An attempt has one entry, which never moves to another test. A finding is never removed: it is
//! closed, either because a later check of its own attempt has replaced it, or with the reason for its dismissal.

mod results;

use std::collections::{BTreeMap, BTreeSet};

use seedstorm_oracle::results::{CallFinding, CallResults, Gap, Injection, PointResult, WriteRoute};

use super::work::{Certainty, Check, Checked, Conclusion, Dismissal, Event, Observation, Plan, Planned, Walked};

/// The ranks of attempts that only a part of the suite has planned begin here, and those of findings that only a part
/// has judged begin at twice that. Both thus give way to an equal finding of the whole plan.
const LATE_RANKS: u32 = 1 << 30;

/// One attempt.
pub(super) struct Entry {
    /// What the latest plan that has it says.
    pub(super) planned: Planned,
    fault: Injection,
    /// If a part of the suite has planned it: its point there, without attempts.
    early_point: Option<PointResult>,
    /// Its position in the plan of the whole suite, if that has it.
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
    /// How far the recording has got. Its plan is that of the whole suite, once there is one.
    walked: Walked,
    /// The write routes of the latest plan.
    write_routes: Vec<WriteRoute>,
}

impl Entry {
    pub(super) fn is_pair(&self) -> bool {
        self.planned.kind.is_pair()
    }

    /// Whether a part of the suite has planned it.
    pub(super) fn is_early(&self) -> bool {
        self.early_point.is_some()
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
    pub(super) fn knows_all(&self) -> bool {
        self.walked.plan.is_some()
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
        if let Some(plan) = plan {
            self.add_plan(&plan);
            self.write_routes.clone_from(&plan.results.write_routes);
            self.walked.plan = plan.is_whole.then_some(plan);
        }
    }

    fn add_plan(&mut self, plan: &Plan) {
        for (position, planned) in (0..).zip(&plan.attempts) {
            let point = &plan.results.points[planned.place.0];
            let place = *self.places.entry(planned.id).or_insert_with(|| {
                self.entries.push(Entry {
                    planned: planned.clone(),
                    fault: point.attempts[planned.place.1].fault,
                    early_point: (!plan.is_whole).then(|| PointResult { attempts: Vec::new(), ..point.clone() }),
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
                entry.position = Some(position);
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
        new().filter(|record| record.is(Certainty::Suspected)).map(|record| record.entry).collect()
    }

    /// The findings that a check need not show again. Once the whole suite is known, the earlier ones are in doubt.
    pub(super) fn known(&self) -> CallResults {
        findings_of(self.open().filter(|record| record.knew_all == self.knows_all()))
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
                events.extend(self.close(entry, knew_all, conclusion.objection));
            }
        }
        events
    }

    /// Closes the suspicions of an attempt that needs no confirmation any more, and what it has shown with a part of
    /// the suite if it has now been checked with all of it. Nothing else ever closes a finding.
    fn close(&mut self, entry: usize, knew_all: bool, objection: Option<Dismissal>) -> Vec<Event> {
        let is_decided = |record: &Record| record.is(Certainty::Suspected) || knew_all && !record.knew_all;
        let mut events = Vec::new();
        for place in self.entries[entry].records.clone() {
            let record = &self.records[place];
            if record.closed.is_some() || !is_decided(record) {
                continue;
            }
            let finding = record.observation.finding.clone();
            let stays = |other: &&Record| other.entry != entry || !is_decided(other);
            let is_replaced = self
                .open()
                .filter(stays)
                .any(|other| other.observation.certainty == Certainty::Established && is_like(other, entry, &finding));
            let is_outdated = knew_all && !record.knew_all;
            let why = objection.unwrap_or(if is_outdated { Dismissal::LaterTests } else { Dismissal::Confirmation });
            let is_accepted = record.observation.is_accepted;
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
