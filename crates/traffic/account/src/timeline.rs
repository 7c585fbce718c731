//! Keeps the entries of a run while it goes on. Memory is bounded, however long the run is.

use std::collections::{BTreeMap, VecDeque};

use seedstorm_base::ids::NodeSet;
use seedstorm_base::time::Time;

use crate::entry::{Account, Entry, Kind};

/// How many entries of each kind are kept. Beyond that, the oldest are dropped.
const MOST_OF_A_KIND: usize = 150_000;

/// Identifies an entry. Later ones have higher numbers.
pub(crate) type EntryId = u64;

#[derive(Debug, Default)]
pub(crate) struct Timeline {
    entries: BTreeMap<EntryId, Entry>,
    by_kind: [VecDeque<EntryId>; Kind::ALL.len()],
    next: EntryId,
    omitted: u64,
}

impl Timeline {
    pub(crate) fn add(&mut self, entry: Entry) -> EntryId {
        let (id, of_kind) = (self.next, &mut self.by_kind[entry.kind as usize]);
        of_kind.push_back(id);
        if of_kind.len() > MOST_OF_A_KIND {
            let dropped = of_kind.pop_front().and_then(|oldest| self.entries.remove(&oldest));
            self.omitted += u64::from(dropped.is_some_and(|it| it.kind != Kind::Data));
        }
        self.entries.insert(id, entry);
        self.next += 1;
        id
    }

    /// The entry, unless it has been dropped.
    pub(crate) fn get(&mut self, id: EntryId) -> Option<&mut Entry> {
        self.entries.get_mut(&id)
    }

    pub(crate) fn is_latest(&self, id: EntryId) -> bool {
        id + 1 == self.next
    }

    pub(crate) fn remove(&mut self, id: EntryId) {
        self.entries.remove(&id);
    }

    /// Lets the requests of these nodes last only from their arrival until their answer was sent, and removes those
    /// that are still held back.
    pub(crate) fn remove_holds(&mut self, testers: &NodeSet) {
        self.entries.retain(|_, entry| {
            let is_held = entry.kind == Kind::Request && entry.node.is_some_and(|node| testers.contains(node));
            let Some(exchange) = entry.exchange.as_mut().filter(|it| is_held && it.ending.is_none()) else {
                return true;
            };
            entry.at = exchange.arrived.unwrap_or(entry.at);
            if let Some(response) = &mut exchange.response {
                response.arrived = Some(response.sent.max(entry.at));
            }
            exchange.arrived.is_some()
        });
    }

    /// Removes the entries from this instant on. If one of these nodes has just sent a request only to make a service
    /// connect, they are removed from that on.
    pub(crate) fn remove_from(&mut self, at: Time, testers: &NodeSet) {
        let is_of_tester = |it: &&Entry| it.kind == Kind::Request && it.node.is_some_and(|node| testers.contains(node));
        let last = self.entries.values().filter(is_of_tester).max_by_key(|entry| entry.at);
        let is_open = |it: &&Entry| it.exchange.as_ref().is_some_and(|it| it.response.is_none() && it.ending.is_none());
        let from = last.filter(is_open).map_or(at, |entry| entry.at.min(at));
        self.entries.retain(|_, entry| entry.at < from || entry.kind == Kind::Fault);
    }

    pub(crate) fn finish(self) -> Account {
        let mut entries: Vec<Entry> = self.entries.into_values().collect();
        entries.iter_mut().for_each(Entry::conclude);
        entries.sort_by_cached_key(|entry| entry.at.0 as usize);
        Account { entries, omitted: self.omitted, ..Account::default() }
    }
}
