//! Selects the few entries of an account that explain a violation.
//!
//! The story is built around faults. Each has a rank for the entries near it: what it interrupted, what its nodes did
//! just before, what failed because of it, and how they went on. Entries that mention what the evidence is about rank
//! high too. The story has the entries with the best ranks, in the order of time.

use std::collections::{BTreeMap, BTreeSet};

use seedstorm_base::ids::NodeId;
use seedstorm_base::time::{Span, Time};
use seedstorm_model::process::anchor::without_numbers;

use seedstorm_model::property::Violation;

use crate::entry::{Account, Entry, Impact, Kind, Purpose};
use crate::recorder::IS_DOWN;
use crate::subject::{self, MOST_FAULTS};

/// How many entries are looked at on either side of a fault.
const REACH: usize = 3_000;
/// For how long after its end a fault is blamed for failures.
const AFTERMATH: Span = Span::secs(3);
/// For how long before the violation a stack in the log belongs to it.
const DYING: Span = Span::ms(20);
/// Parts of the frames of runtimes and their libraries.
const RUNTIMES: [&str; 5] = ["/src/runtime/", "node:internal", "java.base/", "/lib/python", "/rustc/"];
/// Parts of the paths of files that tools keep for their own speed, and of the hooks in test runners.
const CACHES: [&str; 5] = ["/__pycache__", "/run/antithesis/", "_cache/", "/.cache/", "/hsperfdata_"];

/// What led to a violation.
#[derive(Clone, Debug, Default)]
pub struct Story {
    /// The faults that it tells of, in the order of time.
    pub faults: Vec<FaultStory>,
    /// How many faults had taken effect by the violation.
    pub all_faults: usize,
    /// The index in the account of the fault that most likely caused the violation.
    pub decisive: Option<usize>,
    /// Its entries, in the order of time.
    pub lines: Vec<StoryLine>,
}

/// A fault in a story.
#[derive(Clone, Debug)]
pub struct FaultStory {
    /// Its index in the account.
    pub index: usize,
    /// The indices of the requests and the calls that it has interrupted.
    pub interrupted: Vec<usize>,
}

/// An entry in a story.
#[derive(Clone, Copy, Debug)]
pub struct StoryLine {
    /// Its index in the account.
    pub index: usize,
    /// How many later failures like it are left out.
    pub repeats: usize,
}

/// The same for entries that differ only in their numbers.
fn shape(entry: &Entry) -> (Option<NodeId>, Option<NodeId>, String) {
    let start: String = entry.text.chars().take(60).collect();
    (entry.node, entry.peer(), without_numbers(&start) + if entry.is_bad { "!" } else { "" })
}

/// Whether an entry is worth a line although nothing is wrong with it.
fn is_telling(entry: &Entry) -> bool {
    let purpose = entry.exchange.as_ref().map(|exchange| exchange.purpose);
    match entry.kind {
        Kind::Fault | Kind::Operation => false,
        // These are the frames of a stack.
        Kind::Log => {
            !entry.text.starts_with([' ', '\t'])
                && !entry.text.starts_with("Traceback")
                && entry.text.contains(char::is_alphanumeric)
        }
        Kind::Call if CACHES.iter().any(|name| entry.text.contains(name)) => false,
        Kind::Request if purpose == Some(Purpose::Optional) => false,
        _ if entry.is_bad => true,
        Kind::Request => purpose != Some(Purpose::Setup),
        Kind::Connection => entry.exchange.as_ref().is_some_and(|exchange| exchange.bytes != [0; 2]),
        Kind::Call | Kind::Fact | Kind::Lifecycle => true,
    }
}

/// Whether an entry is a line of a stack that names a line of the program's own source.
fn is_frame(entry: &Entry) -> bool {
    let has_line =
        |mark: &str| entry.text.split(mark).skip(1).any(|rest| rest.starts_with(|it: char| it.is_ascii_digit()));
    entry.kind == Kind::Log
        && entry.text.starts_with([' ', '\t'])
        && (has_line(":") || has_line("\", line "))
        && !RUNTIMES.iter().any(|name| entry.text.contains(name))
}

/// The best rank of each entry so far. Lower ranks are better.
struct Selection<'a> {
    /// Those up to the violation, or up to the operations that have revealed it.
    entries: &'a [Entry],
    ranks: BTreeMap<usize, usize>,
    repeats: BTreeMap<usize, usize>,
}

impl Selection<'_> {
    fn add(&mut self, index: usize, rank: usize) {
        self.ranks.entry(index).and_modify(|best| *best = rank.min(*best)).or_insert(rank);
    }

    /// Adds the first telling entries among these, with ranks that get worse. No shape counts more than twice.
    fn add_first(&mut self, indices: impl Iterator<Item = usize>, rank: usize, is_meant: impl Fn(&Entry) -> bool) {
        let (entries, mut seen) = (self.entries, BTreeMap::<_, usize>::new());
        let mut is_new = |entry: &Entry| *seen.entry(shape(entry)).and_modify(|times| *times += 1).or_insert(1) <= 2;
        let found = indices
            .take(REACH)
            .filter(|&it| is_telling(&entries[it]) && is_meant(&entries[it]) && is_new(&entries[it]));
        found.take(24).enumerate().for_each(|(place, index)| self.add(index, rank + place));
    }

    /// The requests and the calls that were under way when the fault with this index began, or that it has delayed.
    fn interrupted_by(&self, index: usize, impact: &Impact) -> Vec<usize> {
        let (fault, entries) = (&self.entries[index], self.entries);
        // A fault at a request resets the connection of that request in the same instant.
        let is_ended_by_fault = |entry: &Entry| entry.is_unfinished || impact.is_at_request && entry.is_bad;
        let is_open = |entry: &Entry| {
            matches!(entry.kind, Kind::Request | Kind::Call)
                && entry.until.is_none_or(|until| until > fault.at || until == fault.at && is_ended_by_fault(entry))
        };
        let is_affected =
            |entry: &Entry| entry.is_bad || entry.is_unfinished || !impact.stops_nodes && entry.until >= fault.until;
        // An earlier fault may have left a request without an end.
        let is_down = |entry: &Entry| entry.kind == Kind::Lifecycle && entry.text == IS_DOWN && impact.concerns(entry);
        let before = (0..index).rev().take(REACH).take_while(|&it| !is_down(&entries[it]));
        let mut found: Vec<usize> = before
            .filter(|&it| impact.concerns(&entries[it]) && is_open(&entries[it]) && is_affected(&entries[it]))
            .take(4)
            .collect();
        found.reverse();
        found
    }

    /// The first failure of each shape from a fault until a while after its end, each with the number of others like
    /// it.
    fn failures_after(&self, index: usize) -> Vec<(usize, usize)> {
        let (end, mut first) =
            (self.entries[index].until.map_or(Time::MAX, |until| until + AFTERMATH), BTreeMap::new());
        let later =
            self.entries.iter().enumerate().skip(index).take(10 * REACH).take_while(|(_, entry)| entry.at <= end);
        for (index, entry) in later.filter(|(_, entry)| entry.is_bad && is_telling(entry)) {
            first.entry(shape(entry)).and_modify(|(_, repeats)| *repeats += 1).or_insert((index, 0));
        }
        first.into_values().collect::<BTreeSet<_>>().into_iter().take(12).collect()
    }

    /// Adds why the sender of a request has sent it: what that had been asked, and what it did just before.
    fn add_cause_of(&mut self, index: usize, rank: usize) {
        let (request, entries) = (&self.entries[index], self.entries);
        let is_asked = |entry: &Entry| {
            entry.kind == Kind::Request
                && entry.peer() == request.node
                && entry.until.is_none_or(|until| until >= request.at)
        };
        let asked = (0..index).rev().take(REACH).find(|&it| is_asked(&entries[it]));
        asked.into_iter().for_each(|asked| self.add(asked, rank));
        let since = asked.unwrap_or(0);
        self.add_first((since..index).rev(), rank + if asked.is_some() { 0 } else { 4 }, |entry| {
            entry.node == request.node && entry.kind != Kind::Log
        });
    }

    fn add_fault(&mut self, index: usize, impact: &Impact, rank: usize) -> FaultStory {
        let (entries, concerns) = (self.entries, |entry: &Entry| impact.concerns(entry));
        let (interrupted, failures) = (self.interrupted_by(index, impact), self.failures_after(index));
        self.add(index, 0);
        interrupted.iter().for_each(|&it| self.add(it, rank + 1));
        self.add_first((0..index).rev(), rank + 1, concerns);
        for (place, &(failure, repeats)) in failures.iter().enumerate() {
            self.add(failure, rank + 1 + place);
            self.repeats.insert(failure, repeats);
        }
        let failed = interrupted
            .iter()
            .chain(failures.iter().map(|(it, _)| it))
            .filter(|&&it| entries[it].exchange.is_some() && concerns(&entries[it]));
        failed.take(3).for_each(|&request| self.add_cause_of(request, rank + 2));
        let goes_on =
            |entry: &Entry| concerns(entry) && !(entry.is_bad && entry.exchange.is_some()) && entry.text != IS_DOWN;
        let end = entries.partition_point(|entry| entries[index].until.is_none_or(|until| entry.at < until)).max(index);
        self.add_first(end..entries.len(), rank + 1, goes_on);
        self.add_first(index..end, rank + 2, goes_on);
        FaultStory { index, interrupted }
    }
}

/// How far the nearest of these entries is from the time of a fault.
fn distance(fault: &Entry, mentions: &[usize], entries: &[Entry]) -> Span {
    let apart = |entry: &Entry| {
        let (end, fault_ends) = (entry.until.unwrap_or(entry.at), fault.until.unwrap_or(Time::MAX));
        if entry.at > fault_ends { entry.at.since(fault_ends) } else { Span(fault.at.0.saturating_sub(end.0)) }
    };
    mentions.iter().map(|&index| apart(&entries[index])).min().unwrap_or(Span(u64::MAX))
}

impl Story {
    /// The story of a violation, in about `length` entries and some more for each fault. `suspect` is the id of the
    /// decisive fault, if that is known.
    #[must_use]
    pub fn of(account: &Account, violation: &Violation, suspect: Option<&str>, length: usize) -> Self {
        let witnesses = subject::witnesses(violation, &account.entries);
        let end = witnesses.iter().filter_map(|&index| account.entries[index].until).fold(violation.at, Time::max);
        let entries = &account.entries[..account.entries.partition_point(|entry| entry.at <= end)];
        let mut selection = Selection { entries, ranks: BTreeMap::new(), repeats: BTreeMap::new() };
        let mentions = subject::mentions(&violation.evidence, entries);
        let mut faults: Vec<(usize, &Impact)> =
            entries.iter().enumerate().filter_map(|(index, entry)| Some((index, entry.impact.as_deref()?))).collect();
        let all_faults = faults.len();
        faults.drain(..all_faults.saturating_sub(200));
        let suspicion = |&(index, impact): &(usize, &Impact)| {
            let is_near = mentions.values().any(|all| distance(&entries[index], all, entries) < Span::ms(20));
            let has_harmed =
                impact.has_lost_data() || selection.interrupted_by(index, impact).iter().any(|&it| entries[it].is_bad);
            [Some(&*impact.id) == suspect, is_near, has_harmed || impact.stops_nodes]
        };
        faults.sort_by_cached_key(|fault| std::cmp::Reverse((suspicion(fault), fault.0)));
        faults.truncate(MOST_FAULTS);
        if all_faults > MOST_FAULTS && suspicion(&faults[0]) != [false; 3] {
            faults.retain(|fault| suspicion(fault) != [false; 3]);
        }
        let decisive = faults.first().map(|&(index, _)| index);
        let mut told: Vec<FaultStory> = faults
            .iter()
            .enumerate()
            .map(|(place, &(index, impact))| selection.add_fault(index, impact, place))
            .collect();
        told.sort_by_key(|fault| fault.index);
        selection.add_subject(mentions, violation, &told);
        selection.add_ending(violation);
        witnesses.into_iter().for_each(|index| selection.add_operation(index));
        let mut best: Vec<(usize, usize)> = selection.ranks.iter().map(|(&index, &rank)| (rank, index)).collect();
        best.sort_unstable();
        let chosen: BTreeSet<usize> =
            best.iter().take(length + length / 3 * told.len()).map(|&(_, index)| index).collect();
        let line = |index: usize| StoryLine { index, repeats: selection.repeats.get(&index).copied().unwrap_or(0) };
        Self { faults: told, all_faults, decisive, lines: chosen.into_iter().map(line).collect() }
    }
}

impl Selection<'_> {
    /// Adds the operation that the evidence names, and the mentions of the words that are nearest to a fault.
    fn add_subject(&mut self, mentions: BTreeMap<&str, Vec<usize>>, violation: &Violation, faults: &[FaultStory]) {
        let (entries, operation) =
            (self.entries, violation.evidence.values.iter().find(|(name, _)| name == "operation"));
        let mut words: Vec<(&str, Vec<usize>)> = mentions.into_iter().collect();
        words.sort_by_cached_key(|(word, all)| {
            let nearest = faults.iter().map(|fault| distance(&entries[fault.index], all, entries)).min();
            (operation.is_none_or(|(_, id)| id != word), nearest, all.first().copied())
        });
        for (place, (_, all)) in words.iter().take(2 + usize::from(operation.is_some())).enumerate() {
            // An operation says the same as its requests, and the evidence has the last output.
            let has_request = all.iter().any(|&index| entries[index].kind == Kind::Request);
            let is_repeated = |entry: &Entry| match entry.kind {
                Kind::Operation => has_request,
                kind => kind == Kind::Log && entry.at == violation.at,
            };
            for (nth, &index) in all.iter().filter(|&&index| !is_repeated(&entries[index])).enumerate() {
                let rank = 1 + 2 * place.saturating_sub(usize::from(operation.is_some())) + nth / 3;
                self.add(index, rank);
                self.add_first_failure_within(index, rank);
            }
        }
    }

    /// Adds the first thing that went wrong at the receiver of a request that has failed.
    fn add_first_failure_within(&mut self, index: usize, rank: usize) {
        let (request, entries) = (&self.entries[index], self.entries);
        let within = (index..entries.len())
            .take(REACH)
            .take_while(|&it| request.is_bad && Some(entries[it].at) <= request.until);
        let mut failures =
            within.filter(|&it| entries[it].is_bad && entries[it].node == request.peer() && is_telling(&entries[it]));
        failures.next().into_iter().for_each(|failure| self.add(failure, rank));
    }

    /// Adds an operation, and the request whose response has ended it.
    fn add_operation(&mut self, index: usize) {
        let (operation, entries) = (&self.entries[index], self.entries);
        let is_within = |entry: &Entry| entry.until.is_some() && entry.until == operation.until;
        let later = (index..entries.len()).take_while(|&it| Some(entries[it].at) <= operation.until);
        self.add(index, 1);
        later
            .filter(|&it| entries[it].kind == Kind::Request && is_within(&entries[it]))
            .take(1)
            .for_each(|it| self.add(it, 1));
    }

    /// Adds crashes by signals, and what happened last.
    fn add_ending(&mut self, violation: &Violation) {
        let (entries, nodes) = (self.entries, &violation.evidence.nodes);
        let crashes = (0..entries.len()).rev().filter(|&index| !entries[index].details.is_empty());
        for index in crashes.take(2) {
            self.add(index, 0);
            self.add_first((0..index).rev(), 1, |entry| [entry.node, entry.peer()].contains(&entries[index].node));
        }
        let is_named = |entry: &Entry| {
            nodes.is_empty() || entry.node.into_iter().chain(entry.peer()).any(|node| nodes.contains(&node))
        };
        // The evidence has the last output.
        let is_new = |entry: &Entry| is_named(entry) && (entry.kind != Kind::Log || entry.at < violation.at);
        // The last calls matter for a program that has ended, and not for a test.
        let has_calls = violation.property == "clean_boot" || entries.iter().all(|entry| entry.kind != Kind::Request);
        self.add_first((0..entries.len()).rev(), 3, |entry| is_new(entry) && (has_calls || entry.kind != Kind::Call));
        let last = (0..entries.len())
            .rev()
            .take_while(|&index| violation.at.since(entries[index].at.min(violation.at)) < DYING);
        let mut frames: Vec<usize> =
            last.filter(|&index| is_named(&entries[index]) && is_frame(&entries[index])).collect();
        // Python prints the innermost frame last, and others print it first.
        if frames.first().is_some_and(|&index| !entries[index].text.contains("File \"")) {
            frames.reverse();
        }
        frames.into_iter().take(2).for_each(|index| self.add(index, 1));
    }
}
