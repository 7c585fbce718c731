//! The structure of one account: which request has led to which entry, and what is a retry or a poll.
//!
//! Programs pass no trace ids, so nesting is inferred: what a node does while it serves a request belongs to that
//! request.

use std::collections::BTreeMap;

use seedstorm_base::ids::{NodeId, NodeSet};
use seedstorm_base::rng::content_hash;
use seedstorm_base::time::Time;
use seedstorm_wire::CallKind;

use crate::entry::{Account, Entry, Kind, Topic};
use crate::values::{pattern, words};

/// How many of the requests that a node is serving are considered.
const MOST_OPEN: usize = 8;
/// How deeply requests are nested at most.
pub(crate) const DEEPEST: usize = 5;
/// A service that sends the same request this often on its own is polling.
const POLLS: usize = 5;

/// Numbers by hashes.
pub(crate) type Table = BTreeMap<u64, usize>;

/// The place of an entry in its account.
#[derive(Clone, Copy, Default)]
pub(crate) struct Place {
    /// A hash of its kind, its nodes and its text without values.
    pub(crate) shape: u64,
    /// The same with the values.
    pub(crate) content: u64,
    /// The request that its node was serving.
    pub(crate) parent: Option<usize>,
    pub(crate) depth: usize,
    /// The failed request that it tries again.
    pub(crate) retries: Option<usize>,
    /// Whether it is a health check, a poll that has found nothing new, or a part of either.
    pub(crate) is_routine: bool,
}

pub(crate) struct Outline<'a> {
    pub(crate) account: &'a Account,
    pub(crate) entries: &'a [Entry],
    pub(crate) places: Vec<Place>,
    /// The first entry of each shape.
    pub(crate) first: Table,
    /// How many entries have each shape, and each content.
    counts: Table,
    testers: NodeSet,
}

/// Until when the receiver of a request works on it.
fn served_until(request: &Entry) -> Time {
    let response = request.exchange.as_ref().and_then(|it| it.response.as_ref()).filter(|it| it.is_complete);
    response.map(|it| it.sent).or(request.until).unwrap_or(Time::MAX)
}

/// Whether an entry can be a part of the work for a request that its node has got.
fn can_serve(entry: &Entry, request: &Entry) -> bool {
    let Some(outer) = request.exchange.as_ref().filter(|it| it.arrived.is_some_and(|at| at <= entry.at)) else {
        return false;
    };
    entry.exchange.as_ref().is_none_or(|inner| {
        let processes = inner.processes.as_ref().zip(outer.processes.as_ref());
        outer.protocol.starts_with("HTTP") && processes.is_none_or(|([sender, _], [_, server])| sender == server)
    })
}

/// How many numbers and ids two entries have in common.
fn shared_values(entry: &Entry, request: &Entry) -> usize {
    let values = words(&entry.text).filter(|word| word.len() > 1 && word.contains(|it: char| it.is_ascii_digit()));
    values.take(8).filter(|value| request.text.contains(value)).count()
}

impl<'a> Outline<'a> {
    pub(crate) fn of(account: &'a Account) -> Self {
        let (entries, testers) = (&account.entries[..], account.tests.iter().map(|test| test.node).collect());
        let (places, first, counts) = Default::default();
        let mut outline = Self { account, entries, places, first, counts, testers };
        for (index, entry) in entries.iter().enumerate() {
            let text = if entry.meaning().kind.is_some() { entry.meaning().shape } else { pattern(&entry.text) };
            let has_failed = entry.is_bad && entry.kind == Kind::Call;
            let shape = content_hash(&(entry.kind as u8, entry.node, entry.peer(), text, has_failed));
            let content = content_hash(&(shape, &entry.text));
            outline.first.entry(shape).or_insert(index);
            for hash in [shape, content] {
                *outline.counts.entry(hash).or_default() += 1;
            }
            outline.places.push(Place { shape, content, ..Place::default() });
        }
        outline.find_parents();
        outline.find_retries();
        outline.find_routine();
        outline
    }

    /// How many entries have this shape or this content.
    pub(crate) fn count(&self, hash: u64) -> usize {
        self.counts.get(&hash).copied().unwrap_or(0)
    }

    /// Whether an entry comes from a test, and not from a service.
    pub(crate) fn is_of_test(&self, index: usize) -> bool {
        self.places[index].parent.is_none() && self.entries[index].node.is_some_and(|it| self.testers.contains(it))
    }

    /// An entry, and the requests within which it has happened.
    pub(crate) fn chain(&self, index: usize) -> impl Iterator<Item = usize> {
        std::iter::successors(Some(index), |&it| self.places[it].parent)
    }

    pub(crate) fn root(&self, index: usize) -> usize {
        self.chain(index).last().unwrap_or(index)
    }

    pub(crate) fn requests(&self) -> impl DoubleEndedIterator<Item = usize> + use<'a> {
        let entries = self.entries;
        (0..entries.len()).filter(move |&index| entries[index].kind == Kind::Request)
    }

    fn find_parents(&mut self) {
        let (entries, mut serving) = (self.entries, BTreeMap::<NodeId, Vec<usize>>::new());
        for (index, entry) in entries.iter().enumerate().filter(|(_, entry)| entry.kind != Kind::Fault) {
            if let Some(open) = entry.node.and_then(|node| serving.get_mut(&node)) {
                open.retain(|&it| entry.at <= served_until(&entries[it]) && entry.topic != Topic::Down);
                let likeness = |it: usize| if open.len() > 1 { shared_values(entry, &entries[it]) } else { 0 };
                let candidates = open.iter().copied().filter(|&it| can_serve(entry, &entries[it]));
                let parent = candidates.max_by_key(|&it| likeness(it));
                self.places[index].depth = parent.map_or(0, |it| self.places[it].depth + 1);
                self.places[index].parent = parent;
            }
            let is_served = !matches!(entry.meaning().kind, None | Some(CallKind::Pop | CallKind::Subscribe));
            if let Some(peer) = entry.peer().filter(|_| is_served && self.places[index].depth < DEEPEST) {
                let open = serving.entry(peer).or_default();
                open.retain(|&it| entry.at <= served_until(&entries[it]));
                open.push(index);
                open.drain(..open.len().saturating_sub(MOST_OPEN));
            }
        }
    }

    /// A request is a retry if all equal requests before it have failed. After a success, it may be the next of many.
    fn find_retries(&mut self) {
        let mut latest = Table::new();
        for index in self.requests() {
            let key = content_hash(&(self.places[index].content, self.places[index].parent));
            let last = latest.entry(key).or_insert(index);
            if *last != index && (self.entries[*last].is_bad || self.entries[*last].is_unfinished) {
                self.places[index].retries = self.places[*last].retries.or(Some(*last));
                *last = index;
            }
        }
    }

    fn find_routine(&mut self) {
        let mut latest = Table::new();
        for index in self.requests() {
            let (entry, place) = (&self.entries[index], self.places[index]);
            let meaning = entry.meaning();
            if !self.is_of_test(index) && place.parent.is_none() {
                // A pop has taken its job even if the answer is lost.
                let response = entry.exchange.as_ref().and_then(|it| it.response.as_ref());
                let has_succeeded = !entry.is_bad || response.is_some_and(|it| !it.is_error);
                let has_work = meaning.kind == Some(CallKind::Pop) && !meaning.is_empty && has_succeeded
                    || entry.is_write() && entry.is_bad;
                let is_idle = meaning.is_empty || meaning.kind == Some(CallKind::Read);
                let times = self.count(if is_idle { place.shape } else { place.content });
                let is_poll = times >= POLLS && !has_work && meaning.kind != Some(CallKind::Commit);
                self.places[index].is_routine = is_poll || entry.is_setup();
            } else if !entry.is_setup()
                && let Some(last) = latest.insert(content_hash(&(entry.node, place.parent)), index)
            {
                // Of the reads with which a test waits for something, only the last one counts.
                let before = &self.entries[last];
                self.places[last].is_routine = self.places[last].content == place.content
                    && meaning.kind == Some(CallKind::Read)
                    && !before.is_bad
                    && before.until.is_some_and(|until| until <= entry.at);
            }
        }
        for index in 0..self.places.len() {
            let is_ping = self.entries[index].kind == Kind::Data && self.count(self.places[index].content) >= POLLS;
            self.places[index].is_routine |= is_ping
                && self.entries[index]
                    .node
                    .into_iter()
                    .chain(self.entries[index].peer())
                    .all(|it| !self.testers.contains(it));
            self.places[index].is_routine |= self.places[index].parent.is_some_and(|it| self.places[it].is_routine);
        }
    }
}
