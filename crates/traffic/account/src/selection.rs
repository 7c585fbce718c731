//! Selects and ranks the lines of a story.
//!
//! Each kind of difference has a rank for its first line, and its further lines get worse ranks. A short story thus
//! has the best line of several kinds, and not ten errors of one kind. Ranks up to 9 are for what usually names the
//! cause, and those from 16 on only fill a long story.

mod conflict;
mod logs;
mod reconnects;
mod requests;
mod surroundings;

use seedstorm_base::rng::content_hash;
use seedstorm_base::time::Time;
use seedstorm_model::anomaly::Anomaly;
use seedstorm_model::episode::Episode;

use crate::blame::{AFTERMATH, distance};
use crate::comparison::Comparison;
use crate::difference::{Cause, Difference, FaultStory, Story, StoryLine};
use crate::entry::{Entry, Harm};
use crate::outline::Table;
use crate::rows::DECISIVE;

/// How many lines a story has at most, and how many of them are of one kind.
const MOST_LINES: usize = 32;
const MOST_OF_A_KIND: usize = 6;
/// Added to the rank of a line that belongs neither to the failed test nor to a blamed fault.
const ASIDE: usize = 16;

/// The rank of the first line of a kind, and how much worse each further one is.
#[derive(Clone, Copy)]
struct Ranks(usize, usize);

struct Selection<'a> {
    of: &'a Comparison<'a>,
    entries: &'a [Entry],
    blamed: &'a [FaultStory],
    /// For each entry, the fault that has harmed it.
    culprits: Vec<Option<usize>>,
    /// The faults that have visibly disturbed the run, and the blamed ones.
    disturbances: Vec<usize>,
    /// When the first blamed fault began.
    since: Time,
    lines: Vec<StoryLine>,
    logged: Vec<usize>,
}

impl Comparison<'_> {
    /// The story of the violation, given its cause.
    #[must_use]
    pub fn story(&self, cause: Cause) -> Story {
        let faults = self.faults();
        let mut story = Story { test: self.test.cloned(), cause, all_faults: faults.len(), ..Story::default() };
        let (entries, blamed) = (self.entries, story.faults());
        let is_blamed = |index: usize| blamed.iter().any(|fault| fault.index == index);
        let disturbances =
            faults.iter().filter(|it| it.1.harm == Harm::Breaks || is_blamed(it.0)).map(|it| it.0).collect();
        let since = blamed.iter().map(|fault| entries[fault.index].at).min().unwrap_or(Time::ZERO);
        let (culprits, lines, logged) = (self.culprits(), Vec::new(), Vec::new());
        let mut selection = Selection { of: self, entries, blamed, culprits, disturbances, since, lines, logged };
        selection.add_faults();
        selection.add_requests();
        selection.add_reconnects();
        selection.add_exits();
        // Without a fault, the log of a store's start says nothing about a wrong result.
        if !(blamed.is_empty() && self.violation.evidence.get("operation").is_some()) {
            selection.add_logs();
        }
        if story.all_faults == 0 || matches!(story.cause, Cause::AlwaysFails { .. } | Cause::Race) {
            selection.quote_errors_during_test();
        }
        selection.add_subject();
        selection.add_surroundings();
        let mut concurrent_faults = Vec::new();
        if let Some(conflict) = &self.conflict {
            concurrent_faults = selection.faults_during(conflict.period(), conflict.first_step(), conflict.wrong.sent);
            selection.focus_on(conflict, &concurrent_faults);
        } else if let Some(anomaly) = Anomaly::of(&self.violation.evidence) {
            concurrent_faults = selection.faults_during(anomaly.period(), anomaly.first_step(), anomaly.period()[0]);
        } else if let Some(Episode { period, first_step, .. }) = Episode::of(&self.violation.evidence) {
            concurrent_faults = selection.faults_during(period, first_step, period[0]);
        }
        (story.lines, story.logged) = (selection.in_order(), selection.logged);
        story.concurrent_faults = concurrent_faults;
        story.lines = story.first_ranks(MOST_LINES);
        (story.rows, story.parting) = self.rows(&story.lines, &story.best(DECISIVE));
        story
    }
}

impl Selection<'_> {
    fn position(&self, index: usize) -> Option<usize> {
        self.lines.iter().position(|line| line.index == index && line.difference != Difference::Missing)
    }

    /// Adds an entry with the requests within which it has happened. It keeps its best rank and its first difference.
    fn add(&mut self, index: usize, difference: Difference, rank: usize) {
        let (place, own) = (self.of.run.places[index], self.of.differences.get(index).copied().flatten());
        let difference = own.filter(|_| difference == Difference::Context).unwrap_or(difference);
        // The servers of a cluster mostly work on other things than the request that happens to be open.
        let parent = place.parent.filter(|_| !self.of.has_clients);
        if let Some(known) = self.position(index) {
            let line = &mut self.lines[known];
            line.rank = line.rank.min(rank);
            if matches!(line.difference, Difference::Context | Difference::Slow { .. })
                && difference != Difference::Context
            {
                line.difference = difference;
            }
        } else {
            let (at, depth) = (self.of.moment(index), if self.of.has_clients { 0 } else { place.depth });
            self.lines.push(StoryLine { index, at, difference, depth, parent, rank, repeats: 0 });
        }
        if let Some(parent) = parent {
            self.add(parent, Difference::Context, rank);
        }
    }

    fn is_blamed(&self, fault: usize) -> bool {
        self.blamed.iter().any(|it| it.index == fault)
    }

    /// Whether an entry belongs to a blamed fault, or to the failed test and to no other fault.
    fn is_central(&self, index: usize) -> bool {
        let entry = &self.of.run.entries[index];
        if self.blamed.is_empty() {
            return self.of.is_in_test(index);
        }
        let at = self.of.moment(index);
        let before = &self.disturbances[..self.disturbances.partition_point(|&it| self.entries[it].at <= at)];
        let recent = before.last().copied().filter(|&it| distance(&self.entries[it], entry) <= AFTERMATH);
        match (self.culprits.get(index).copied().flatten(), recent) {
            (Some(fault), _) => self.is_blamed(fault),
            // A fault that delays threads lasts for all tests.
            (None, Some(fault)) if self.blamed.iter().any(|it| it.index == fault && it.delay.is_none()) => true,
            (None, Some(fault)) if entry.exchange.is_none() && !self.is_blamed(fault) => false,
            _ => entry.until.unwrap_or(at) >= self.since && self.of.is_in_test(index),
        }
    }

    /// Adds the first entry of each shape, and counts the others. Central entries come first.
    fn add_distinct(&mut self, indices: &[usize], difference: Difference, Ranks(first, step): Ranks) {
        let (central, others): (Vec<usize>, Vec<usize>) = indices.iter().partition(|&&it| self.is_central(it));
        let mut seen = Table::new();
        for (indices, first) in [(central, first), (others, first + ASIDE)] {
            for index in indices {
                let entry = &self.of.run.entries[index];
                let key = content_hash(&(self.of.run.places[index].shape, entry.meaning().answer.is_success()));
                if let Some(&line) = seen.get(&key) {
                    self.lines[line].repeats += usize::from(self.position(index).is_none());
                } else if seen.len() < MOST_OF_A_KIND {
                    self.add(index, difference, first + step * seen.len());
                    seen.extend(self.position(index).map(|line| (key, line)));
                }
            }
        }
    }

    /// The indices of the entries up to the failure that pass a test.
    fn select(&self, is_meant: &dyn Fn(usize, &Entry) -> bool) -> Vec<usize> {
        (0..self.entries.len()).filter(|&index| is_meant(index, &self.entries[index])).collect()
    }

    fn add_faults(&mut self) {
        for (place, fault) in self.blamed.iter().enumerate().take(MOST_OF_A_KIND) {
            match self.entries[fault.index].impact.as_ref().filter(|_| fault.delay.is_some()) {
                Some(impact) => {
                    for (nth, delay) in self.of.delays_of(&impact.id).into_iter().take(3).enumerate() {
                        let aside = if nth == 0 || self.of.is_in_test(delay) { 0 } else { ASIDE };
                        self.add(delay, Difference::Delay, place + 6 * nth + aside);
                    }
                }
                None => self.add(fault.index, Difference::Fault, place),
            }
            for (nth, &index) in fault.interrupted.iter().enumerate() {
                // Any fault interrupts some requests of a random workload, and its checker tolerates that.
                let is_usual =
                    self.of.has_clients && self.entries[index].exchange.is_some() && !self.of.is_mentioned(index);
                self.add(index, Difference::Context, 2 + place + 3 * nth + 5 * usize::from(is_usual));
            }
        }
    }

    fn in_order(&self) -> Vec<StoryLine> {
        // Packets leave at the end of a turn, so a crash is recorded before the requests that have preceded it.
        let key = |line: &StoryLine| {
            (line.at, line.difference == Difference::Exit, line.difference == Difference::Missing, line.index)
        };
        let mut lines: Vec<StoryLine> = Vec::new();
        for line in &self.lines {
            lines.insert(lines.partition_point(|other| key(other) < key(line)), *line);
        }
        lines
    }
}
