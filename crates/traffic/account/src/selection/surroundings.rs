//! Selects what is no difference, but explains one: the entries that the evidence names, what a node was doing when a
//! fault struck and how it went on, and what happened last.

use seedstorm_base::time::{Span, Time};

use super::logs::is_message;
use super::{MOST_OF_A_KIND, Ranks, Selection};
use crate::blame::{distance, end_of};
use crate::difference::{Difference, FaultStory};
use crate::entry::{Entry, Harm, Kind, Purpose, Topic};
use crate::outline::Table;
use crate::subject::identifiers;

/// How many entries are looked at on either side of a fault.
const REACH: usize = 3_000;
const RECENTLY: Span = Span::ms(100);
/// Parts of the paths of files that tools keep for their own speed, and of the hooks in test runners.
const CACHES: [&str; 5] = ["/__pycache__", "/run/antithesis/", "_cache/", "/.cache/", "/hsperfdata_"];

pub(super) fn is_cache(entry: &Entry) -> bool {
    entry.kind == Kind::Call && CACHES.iter().any(|name| entry.text.contains(name))
}

impl Selection<'_> {
    /// Whether an entry is worth a line although nothing is wrong with it.
    fn is_telling(&self, index: usize) -> bool {
        let entry = &self.entries[index];
        match entry.exchange.as_deref() {
            _ if self.of.run.places[index].is_routine => false,
            Some(_) if self.of.has_failed(index) => false,
            Some(exchange) if entry.kind == Kind::Request => exchange.purpose == Purpose::Work,
            // Text says more than the number of its bytes, and other data says less.
            Some(exchange) if entry.kind == Kind::Data => exchange.traffic.is_text,
            Some(exchange) => exchange.bytes != [0; 2] && !exchange.traffic.is_text,
            None if entry.kind == Kind::Log => {
                let is_of_runner =
                    self.of.test.is_some_and(|test| test.name.is_some() && entry.node == Some(test.node));
                is_message(entry)
                    && !self.is_in_verdict(entry)
                    && !(is_of_runner && self.of.pairs.usual[index].is_some())
            }
            None => matches!(entry.kind, Kind::Call | Kind::Fact) && !is_cache(entry),
        }
    }

    /// Adds the first telling entries among these. The second of a shape gets a worse rank, and a third is left out.
    fn add_first(
        &mut self,
        indices: &mut dyn Iterator<Item = usize>,
        Ranks(first, step): Ranks,
        is_meant: &dyn Fn(&Entry) -> bool,
    ) {
        let (mut seen, mut added) = (Table::new(), 0);
        let entries = self.entries;
        for index in indices.filter(|&it| entries[it].kind != Kind::Data || is_meant(&entries[it])).take(REACH) {
            if added < MOST_OF_A_KIND && is_meant(&self.entries[index]) && self.is_telling(index) {
                let before = *seen.entry(self.of.run.places[index].shape).and_modify(|it| *it += 1).or_insert(0);
                if before < 2 {
                    self.add(index, Difference::Context, first + step * added + 6 * before);
                    added += 1;
                }
            }
        }
    }

    /// Adds the operations that the evidence names, and the mentions of the words that are nearest to a blamed fault.
    pub(super) fn add_subject(&mut self) {
        let (of, entries) = (self.of, self.entries);
        let (operation, mut words) = (of.violation.evidence.get("operation"), Vec::from_iter(&of.mentions));
        let remoteness = |&(&word, all): &(&&str, &Vec<usize>)| {
            let faults = self.blamed.iter().map(|fault| &entries[fault.index]);
            let nearest = faults.flat_map(|fault| all.iter().map(|&it| distance(fault, &entries[it]).0)).min();
            if operation == Some(word) { 0 } else { 1 + nearest.unwrap_or(0) as usize }
        };
        words.sort_by_cached_key(remoteness);
        for (place, (word, all)) in words.into_iter().take(3).enumerate() {
            // An operation says the same as its requests, and a single digit can be anything.
            let has_request = all.iter().any(|&index| entries[index].kind == Kind::Request);
            let first =
                if of.has_clients && operation.is_none() && (word.len() > 1 || entries[all[0]].kind == Kind::Fact) {
                    2
                } else if word.len() > 1 {
                    7
                } else {
                    16
                };
            let is_shown = |&index: &usize| match entries[index].kind {
                Kind::Operation => !has_request && operation != Some(*word),
                Kind::Request if of.has_clients => true,
                _ => self.is_telling(index) && of.is_in_test(index),
            };
            let shown: Vec<usize> = all.iter().copied().filter(is_shown).take(MOST_OF_A_KIND).collect();
            for (nth, index) in shown.into_iter().enumerate() {
                let rank = first + 3 * place + 2 * nth;
                if entries[index].kind == Kind::Operation && operation.is_none() {
                    self.add_traffic_of(index, rank);
                } else {
                    self.add(index, Difference::Context, rank);
                }
            }
        }
        if let Some(index) = operation.and_then(|id| of.run.account.operation(id)) {
            self.add(of.run.account.line_of(index), Difference::Context, 0);
        }
        self.add_conflicting_facts();
    }

    /// Adds the fact that has violated an invariant, and earlier ones about the same log index or term.
    fn add_conflicting_facts(&mut self) {
        let (entries, violation) = (self.entries, self.of.violation);
        let is_named =
            |it: &Entry| it.kind == Kind::Fact && it.node.is_some_and(|node| violation.evidence.nodes.contains(&node));
        let is_in_evidence = |word: &str| violation.evidence.details().any(|(_, value)| value == word);
        let facts = self.select(&|_, it| is_named(it) && identifiers(&it.text).next().is_some_and(is_in_evidence));
        if facts.last().is_some_and(|&it| entries[it].at == violation.at) {
            facts.iter().rev().take(3).for_each(|&index| self.add(index, Difference::Context, 1));
        }
    }

    /// Adds an operation of a client program, which the evidence already describes, and what was sent meanwhile.
    fn add_traffic_of(&mut self, operation: usize, rank: usize) {
        let (entries, until) = (self.entries, self.entries[operation].until.unwrap_or(Time::ZERO));
        let mut during = (operation..entries.len()).take_while(|&it| entries[it].at <= until);
        self.add_first(&mut during, Ranks(rank + 4, 1), &|entry| entry.exchange.is_some());
        self.add(operation, Difference::Context, rank + 7);
    }

    fn add_around(&mut self, fault: &FaultStory, rank: usize) {
        let (entries, index) = (self.entries, fault.delay.unwrap_or(fault.index));
        let Some(impact) = &entries[fault.index].impact else { return };
        let is_call = |entry: &Entry| entry.kind == Kind::Call && impact.concerns(entry);
        let is_exchange = |entry: &Entry| entry.exchange.is_some() && impact.concerns(entry);
        let end = entries.partition_point(|entry| entry.at < end_of(&entries[index])).max(index);
        if fault.delay.is_some() {
            // What the others did during a delay, and what the thread did after it, shows the race.
            let is_here = |entry: &Entry| impact.concerns(entry);
            self.add_first(&mut (index..end), Ranks(rank + 8, 3), &is_here);
            return self.add_first(&mut (end..entries.len()), Ranks(rank + 9, 4), &is_here);
        }
        if impact.stops_nodes || impact.harm == Harm::FailsCalls {
            // What a node did long ago, and has synced, is not what the fault has struck.
            let is_at_stake = |entry: &Entry| impact.has_lost_data() || distance(&entries[index], entry) < RECENTLY;
            self.add_first(&mut (0..index).rev(), Ranks(rank + 5, 2), &|it| is_call(it) && is_at_stake(it));
            self.add_first(&mut (end..entries.len()), Ranks(rank + 12, 3), &is_call);
            // Most data is lost where files are replaced: just before a fault, or while a program recovers from it.
            let replaces =
                |it: &Entry| is_call(it) && it.topic == Topic::Replacement && distance(&entries[index], it) < RECENTLY;
            let first = rank + if self.of.test.is_none() { 3 } else { 8 };
            self.add_first(&mut (0..index).rev(), Ranks(first, 1), &replaces);
            // What a program replaces at each start is no news.
            let of = self.of;
            let mut later = (entries.partition_point(|it| it.at < entries[index].at)..entries.len())
                .filter(|&it| !impact.stops_nodes || it > index && of.usual().count(of.run.places[it].shape) == 0);
            self.add_first(&mut later, Ranks(first + 1, 3), &replaces);
        }
        if let Some(boot) = (index..entries.len())
            .find(|&it| impact.stops_nodes && entries[it].topic == Topic::Boot && impact.concerns(&entries[it]))
        {
            self.add(boot, Difference::Context, rank + if self.of.has_clients { 5 } else { 11 });
        }
        if !self.of.has_clients {
            let since = self.of.test.map_or(Time::ZERO, |test| test.began).min(entries[index].at);
            self.add_first(&mut (0..index).rev(), Ranks(rank + 10, 3), &|it| is_exchange(it) && it.at >= since);
            self.add_first(&mut (index..entries.len()), Ranks(rank + 10, 3), &is_exchange);
        }
        let is_log = |entry: &Entry| entry.kind == Kind::Log && impact.concerns(entry);
        self.add_first(&mut (0..index).rev(), Ranks(rank + 20, 4), &is_log);
    }

    /// Adds what the sender of a failed request had just done, such as taking a job or committing half of its work.
    fn add_work_before(&mut self, failed: usize) {
        let (places, sender) = (&self.of.run.places, self.entries[failed].node);
        let parent = places[failed].parent;
        let mut earlier = (parent.unwrap_or(0)..failed).rev().filter(|&it| places[it].parent == parent);
        let ranks =
            if self.of.run.is_of_test(failed) { Ranks(10, 4) } else { Ranks(3, if parent.is_some() { 2 } else { 8 }) };
        self.add_first(&mut earlier, ranks, &|entry| entry.node == sender && entry.kind == Kind::Request);
    }

    pub(super) fn add_surroundings(&mut self) {
        let (of, entries) = (self.of, self.entries);
        for (place, fault) in self.blamed.iter().enumerate().take(3) {
            self.add_around(fault, 2 * place);
        }
        let failed = self.select(&|it, entry| {
            entry.exchange.is_some()
                && of.has_failed(it)
                && !of.run.places[it].is_routine
                && self.culprits[it].is_some_and(|fault| self.is_blamed(fault))
        });
        if let Some(&first) =
            failed.iter().find(|&&it| !of.run.is_of_test(it)).or(failed.first()).filter(|_| !of.has_clients)
        {
            self.add_work_before(first);
        }
        let nodes = &of.violation.evidence.nodes;
        let is_named = |entry: &Entry| {
            nodes.is_empty() || entry.node.into_iter().chain(entry.peer()).any(|node| nodes.contains(&node))
        };
        // The last system calls matter for a program that has ended, and not for a test that sends requests.
        let has_calls = of.test.is_none() && !of.has_clients || of.run.requests().next().is_none();
        let ranks =
            if of.symptom().is_some() || of.has_clients || nodes.is_empty() { Ranks(20, 2) } else { Ranks(7, 2) };
        // If a runner does not say when its test ran, its output and its files are mostly its own.
        let is_vague = of.test.is_some_and(|test| !test.is_exact);
        let mut last =
            (0..entries.len()).rev().filter(|&it| of.is_in_test(it) && (!is_vague || entries[it].exchange.is_some()));
        self.add_first(&mut last, ranks, &|entry| is_named(entry) && (has_calls || entry.kind != Kind::Call));
    }
}
