//! Compares the account of a failing run with that of a passing one, or else with its own earlier part.

use std::collections::BTreeMap;

use seedstorm_base::rng::content_hash;
use seedstorm_base::time::{Span, Time};
use seedstorm_model::conflict::Conflict;
use seedstorm_model::property::Violation;
use seedstorm_wire::CallKind;

use crate::alignment::Alignment;
use crate::difference::Difference;
use crate::entry::{Account, Ending, Entry, Kind, Purpose, TestRun};
use crate::outline::{Outline, Table};
use crate::subject;
use crate::values::Renamings;

/// A request without an answer has failed if it has waited this long.
const PATIENCE: Span = Span::ms(500);
/// An answer is slow if it takes this much longer than four times its usual time.
const SLOWER: Span = Span::ms(20);

/// A failing run, aligned with a passing one.
pub struct Comparison<'a> {
    pub(crate) run: Outline<'a>,
    pub(crate) passing: Option<Outline<'a>>,
    pub(crate) pairs: Alignment,
    pub(crate) violation: &'a Violation,
    pub(crate) test: Option<&'a TestRun>,
    /// When the failure had shown itself, and the entries up to then.
    pub(crate) end: Time,
    pub(crate) entries: &'a [Entry],
    /// How many of these precede the error with which a test command has ended. Later delays seldom matter.
    pub(crate) decided: usize,
    /// How each of these differs, if it is a request, a connection or a system call.
    pub(crate) differences: Vec<Option<Difference>>,
    /// The operations that are impossible together, if the failure is a wrong result of a store.
    pub(crate) conflict: Option<Conflict>,
    /// The entries that mention each word of the evidence.
    pub(crate) mentions: BTreeMap<&'a str, Vec<usize>>,
    /// Whether the scenario's clients send random operations. Two correct runs then have different answers.
    pub(crate) has_clients: bool,
    renamings: Renamings,
}

/// The index after the last lines of a command whose single tests are not known, if they report an error.
fn after_final_error(test: &TestRun, entries: &[Entry]) -> Option<usize> {
    let mut own =
        (0..entries.len()).rev().filter(|&it| entries[it].kind == Kind::Log && entries[it].node == Some(test.node));
    let last = entries[own.clone().next().filter(|_| test.name.is_none())?].at;
    let error = own.find(|&it| entries[it].is_bad).filter(|&it| entries[it].at == last && last >= test.began)?;
    Some(error + entries[error..].partition_point(|it| it.at == last))
}

impl<'a> Comparison<'a> {
    /// Aligns the account of a run that has this violation with that of a passing run, if there is one.
    #[must_use]
    pub fn new(failing: &'a Account, passing: Option<&'a Account>, violation: &'a Violation) -> Self {
        let (test, conflict) = (failing.failed_test(violation, passing), Conflict::of(&violation.evidence));
        // The checker may have rejected a write, so the operation that shows its loss can come after the violation.
        let steps = conflict.iter().flat_map(|it| it.steps().chain(&it.context));
        let end = steps.map(|step| step.ended.unwrap_or(step.sent)).fold(violation.at, Time::max);
        let is_reported = |test: &&TestRun| violation.evidence.nodes.contains(&test.node);
        let end = test.filter(is_reported).and_then(|test| test.ended).map_or(end, |ended| ended.min(end));
        let entries = &failing.entries[..failing.entries.partition_point(|entry| entry.at <= end)];
        let (run, passing) = (Outline::of(failing), passing.map(Outline::of));
        let (pairs, mut renamings) = (Alignment::of(&run, passing.as_ref()), Renamings::default());
        for index in run.requests().filter(|&index| run.is_of_test(index)) {
            if let Some((passing, usual)) = passing.as_ref().zip(pairs.usual[index]) {
                renamings.learn(&run.entries[index].text, &passing.entries[usual].text);
            }
        }
        let mut mentions = subject::mentions(&violation.evidence, entries);
        // A small number that occurs often is an amount, and identifies nothing, except in facts.
        mentions.retain(|word, all| {
            let is_rare = |all: &[usize]| word.len() > 2 || (1..=4).contains(&all.len());
            if !is_rare(all) {
                all.retain(|&index| entries[index].kind == Kind::Fact);
            }
            is_rare(all)
        });
        let (has_clients, differences) = (entries.iter().any(|entry| entry.kind == Kind::Operation), Vec::new());
        let mut comparison = Self {
            run,
            passing,
            pairs,
            violation,
            test,
            end,
            entries,
            decided: test.and_then(|it| after_final_error(it, entries)).unwrap_or(entries.len()),
            differences,
            conflict,
            mentions,
            has_clients,
            renamings,
        };
        comparison.differences = comparison.find_differences();
        comparison
    }

    /// The run that shows what is usual.
    pub(crate) fn usual(&self) -> &Outline<'a> {
        self.passing.as_ref().unwrap_or(&self.run)
    }

    /// The partner of an entry, or that of the request that it tries again.
    pub(crate) fn partner(&self, index: usize) -> Option<usize> {
        self.pairs.usual[self.run.places[index].retries.unwrap_or(index)]
    }

    /// Whether a request, a connection or a system call has ended with an error, or hangs.
    pub(crate) fn has_failed(&self, index: usize) -> bool {
        let entry = &self.entries[index];
        let Some(exchange) = entry.exchange.as_ref().filter(|_| entry.kind != Kind::Data) else {
            return entry.kind == Kind::Call && (entry.is_bad || entry.is_unfinished && entry.until.is_some());
        };
        let has_waited = entry.wait(self.end).0 >= PATIENCE;
        let hangs = match entry.meaning().kind {
            Some(CallKind::Pop | CallKind::Subscribe) => exchange.arrived.is_none() && has_waited,
            _ if entry.kind == Kind::Request => entry.is_unfinished && has_waited,
            _ if exchange.arrived.is_none() => has_waited,
            _ if entry.ending() == Some(Ending::ClosedByServer) && self.has_ended_early(index) => true,
            _ => exchange.traffic.waits_since.is_some_and(|since| {
                entry.ending() == Some(Ending::ClosedByServer) || since + PATIENCE <= entry.until.unwrap_or(self.end)
            }),
        };
        exchange.purpose != Purpose::Optional && (entry.is_bad || hangs)
    }

    /// Whether a connection stays open for much longer in the passing run.
    fn has_ended_early(&self, index: usize) -> bool {
        let length = |entry: &Entry| entry.until.unwrap_or(Time::MAX).since(entry.at);
        self.partner(index)
            .is_some_and(|it| length(&self.usual().entries[it]) > length(&self.entries[index]) + PATIENCE)
    }

    /// When an entry went wrong. A connection may have worked for a long time before, and a pop may have waited.
    pub(crate) fn moment(&self, index: usize) -> Time {
        let entry = &self.run.entries[index];
        let connection = entry.exchange.as_ref().filter(|it| entry.kind == Kind::Connection && it.arrived.is_some());
        match (connection, self.differences.get(index)) {
            (Some(_), Some(Some(Difference::Slow { .. }))) => entry.wait(self.end).1,
            (Some(it), Some(Some(Difference::Failed))) => it.traffic.waits_since.or(entry.until).unwrap_or(entry.at),
            _ if entry.meaning().kind == Some(CallKind::Pop) => entry.until.unwrap_or(entry.at),
            _ => entry.at,
        }
    }

    /// Whether an entry has happened, or was still going on, after the failed test had begun.
    pub(crate) fn is_in_test(&self, index: usize) -> bool {
        let entry = &self.run.entries[index];
        entry.is_unfinished || self.test.is_none_or(|test| entry.until.unwrap_or(entry.at) >= test.began)
    }

    /// Whether the evidence names something in an entry, or in a request within which it has happened.
    pub(crate) fn is_mentioned(&self, index: usize) -> bool {
        self.run.chain(index).any(|it| self.mentions.values().take(32).any(|all| all.contains(&it)))
    }

    fn find_differences(&self) -> Vec<Option<Difference>> {
        // The latest success of each shape, the first write of each content, and the number of such writes.
        let (mut succeeded, mut written, mut writes) = (Table::new(), Table::new(), Table::new());
        let mut all = Vec::with_capacity(self.entries.len());
        for (index, (entry, place)) in self.entries.iter().zip(&self.run.places).enumerate() {
            let earlier = succeeded.get(&place.shape).copied();
            let mut difference =
                if self.has_failed(index) { self.of_failure(index, earlier) } else { self.of_answer(index, earlier) };
            if entry.is_write() && entry.arrived().is_some() && !self.has_clients && !place.is_routine {
                let first = *written.entry(place.content).or_insert(index);
                let times = *writes.entry(place.content).and_modify(|times| *times += 1).or_insert(1);
                if first != index && !entry.is_bad && self.is_repetition(index, first, times) {
                    let first = place.retries.filter(|&it| self.entries[it].arrived().is_some()).unwrap_or(first);
                    difference = Some(Difference::Repeated { first });
                } else if entry.is_bad && entry.ending().is_some() {
                    // Among many equal writes, the one whose answer was lost is the one that is repeated.
                    written.insert(place.content, index);
                }
            }
            if entry.meaning().answer.is_success() && !entry.is_bad {
                succeeded.insert(place.shape, index);
            }
            all.push(difference);
        }
        all
    }

    /// Whether a write, which has now arrived this many times, arrives less often in the passing run.
    fn is_repetition(&self, index: usize, first: usize, times: usize) -> bool {
        let usual = self.usual();
        let is_surplus = |partner: usize| times > usual.count(usual.places[partner].content);
        // A test command that runs again sends all of its requests again.
        let is_rerun = || {
            let between = self.entries[first].at..=self.entries[index].at;
            self.run.account.tests.iter().any(|test| test.name.is_none() && between.contains(&test.began))
        };
        self.entries[index].meaning().kind != Some(CallKind::Commit)
            && self.partner(first).is_some_and(is_surplus)
            && !is_rerun()
    }

    fn of_failure(&self, index: usize, earlier: Option<usize>) -> Option<Difference> {
        let (entry, shape) = (&self.entries[index], self.run.places[index].shape);
        let Some(passing) = &self.passing else {
            return Some(earlier.map_or(Difference::Failed, |usual| Difference::Answer { usual }));
        };
        let is_alike = |usual: &Entry| {
            let state = |it: &Entry| {
                let waits = it.exchange.as_ref().is_some_and(|it| it.traffic.waits_since.is_some());
                (it.is_bad, it.is_unfinished, it.ending(), it.meaning().answer, waits)
            };
            state(usual) == state(entry)
        };
        match self.partner(index) {
            None if entry.kind == Kind::Call && entry.is_bad && passing.count(shape) >= self.run.count(shape) => None,
            Some(usual) if is_alike(&passing.entries[usual]) => None,
            Some(usual) if entry.kind == Kind::Request && !self.has_clients => Some(Difference::Answer { usual }),
            _ => Some(Difference::Failed),
        }
    }

    fn of_answer(&self, index: usize, earlier: Option<usize>) -> Option<Difference> {
        let (entry, place) = (&self.entries[index], self.run.places[index]);
        let is_answered = entry.kind == Kind::Request && !entry.is_unfinished && !entry.is_bad;
        let Some(passing) = &self.passing else {
            let is_refused = is_answered && entry.meaning().answer.blames_client() && self.is_in_test(index);
            return earlier.filter(|_| is_refused).map(|usual| Difference::Answer { usual });
        };
        if entry.exchange.is_none() || entry.kind == Kind::Data || place.is_routine && !self.run.is_of_test(index) {
            return None;
        }
        let is_compared = is_answered && !self.has_clients && !place.is_routine && !entry.is_setup();
        let Some(usual) = self.partner(index) else {
            let is_in_pair = place.parent.is_some_and(|parent| self.pairs.usual[parent].is_some());
            return (is_compared && (is_in_pair || passing.count(place.shape) == 0)).then_some(Difference::New);
        };
        let other = &passing.entries[usual];
        let has_other_status = entry.meaning().answer != other.meaning().answer;
        let has_other_value =
            || !self.renamings.agree(&entry.outcome, &other.outcome) && self.renamings.agree(&entry.text, &other.text);
        if is_compared && !other.is_unfinished && !other.is_bad && (has_other_status || has_other_value()) {
            return Some(Difference::Answer { usual });
        }
        let (took, usually) = (entry.wait(self.end).0, other.wait(other.at).0);
        let is_slow = took.0 > usually.0.saturating_mul(4).saturating_add(SLOWER.0) && !entry.is_bad;
        // A connection that is not decoded may be idle, and not waiting.
        let may_wait = entry.meaning().kind == Some(CallKind::Pop)
            || other.exchange.as_ref().is_some_and(|it| it.traffic.waits_since.is_some() && other.is_unfinished);
        (is_slow && !may_wait).then_some(Difference::Slow { took, usually })
    }

    /// The request of the failed test that most likely made it fail. Tests usually end at their first wrong answer, so
    /// this is the last one that differs, unless the evidence names another. If a service has failed instead,
    /// its last failed request counts too.
    pub(crate) fn symptom(&self) -> Option<usize> {
        let is_fatal = |index: usize| {
            let entry = &self.entries[index];
            self.test.is_none()
                && self.has_failed(index)
                && entry.node.is_some_and(|node| self.violation.evidence.nodes.contains(&node))
                && entry.until.is_some_and(|until| until + PATIENCE >= self.end)
        };
        let differs = |&index: &usize| {
            matches!(self.differences[index], Some(Difference::Answer { .. } | Difference::Failed))
                && self.entries[index].exchange.is_some()
                && (self.run.is_of_test(index) && self.is_in_test(index) || is_fatal(index))
        };
        let is_named = |index: usize| self.has_failed(index) && self.is_mentioned(index);
        (0..self.entries.len()).rev().filter(differs).take(1_000).max_by_key(|&index| (is_named(index), index))
    }

    /// The requests that only the passing run has, each with the time at which it was due in the failing run.
    pub(crate) fn missing(&self) -> Vec<(usize, Time)> {
        let Some(passing) = self.passing.as_ref().filter(|_| !self.has_clients) else { return Vec::new() };
        let is_reached = |index: usize| self.pairs.failing[index].is_some_and(|it| it < self.entries.len());
        let last_step = passing.requests().rfind(|&index| passing.is_of_test(index) && is_reached(index));
        let (mut all, mut latest) = (Vec::new(), [Time::ZERO; 2]);
        for index in passing.requests().filter(|&index| !passing.places[index].is_routine) {
            let (entry, place) = (&passing.entries[index], passing.places[index]);
            if let Some(partner) = self.pairs.failing[index] {
                latest = [entry.at, self.run.entries[partner].at];
                continue;
            }
            // The failing run has not got any further.
            if passing.is_of_test(index) && Some(index) > last_step {
                break;
            }
            let due = latest[1] + entry.at.since(latest[0]);
            let parent = place.parent.and_then(|it| self.pairs.failing[it]).map(|it| &self.run.entries[it]);
            let due = parent.map_or(due, |it| due.min(it.until.unwrap_or(self.end)).max(it.at));
            let is_expected = match place.parent {
                Some(_) => parent.is_some_and(|it| it.arrived().is_some()),
                None => (entry.is_write() || entry.meaning().kind.is_none()) && self.run.account.omitted == 0,
            };
            if is_expected && due <= self.end && !entry.is_setup() && !entry.is_bad {
                all.push((index, due));
            }
        }
        all
    }

    /// The requests that have overlapped or overtaken a conflicting request only in the failing run.
    pub(crate) fn races(&self) -> Vec<(usize, Difference)> {
        /// With how many earlier requests for the same resource each is compared.
        const REACH: usize = 6;
        let (mut all, mut recent) = (Vec::new(), BTreeMap::<u64, Vec<usize>>::new());
        for (index, entry) in self.entries.iter().enumerate().filter(|_| !self.has_clients) {
            let is_work = entry.arrived().is_some() && !entry.is_setup() && !self.run.places[index].is_routine;
            let Some(resource) = entry.meaning().resource.filter(|_| is_work) else { continue };
            let earlier = recent.entry(content_hash(&(entry.peer(), resource))).or_default();
            all.extend(earlier.iter().rev().take(REACH).find_map(|&first| self.race(first, index)));
            earlier.push(index);
        }
        all
    }

    fn race(&self, first: usize, second: usize) -> Option<(usize, Difference)> {
        let overlap = |[one, other]: [&Entry; 2]| one.until > Some(other.at) && other.until > Some(one.at);
        let ours = [&self.entries[first], &self.entries[second]];
        if !ours.iter().any(|it| it.is_write()) || ours.iter().any(|it| it.meaning().kind == Some(CallKind::Pop)) {
            return None;
        }
        let usual = |index: usize| self.pairs.usual[index].map(|it| &self.usual().entries[it]);
        let theirs = usual(first).zip(usual(second)).map(<[&Entry; 2]>::from);
        let is_in_order = |[one, other]: [&Entry; 2]| one.arrived() <= other.arrived();
        if theirs.is_some_and(|theirs| is_in_order(theirs) != is_in_order(ours)) {
            let (early, other) = if is_in_order(ours) { (first, second) } else { (second, first) };
            return Some((early, Difference::Overtook { other }));
        }
        // Requests that leave together are a pipeline.
        let is_new =
            overlap(ours) && ours[0].at != ours[1].at && !theirs.is_some_and(overlap) && self.passing.is_some();
        is_new.then_some((second, Difference::Overlap { with: first }))
    }
}
