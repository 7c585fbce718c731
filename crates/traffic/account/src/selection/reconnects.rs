//! Selects how a client has gone on after a fault broke its connection.
//!
//! A library may send a request again, continue a transaction on the new connection, or forget a subscription. No
//! request has to fail for that.

use std::collections::BTreeMap;

use seedstorm_base::ids::{NodeId, NodeSet};

use super::Selection;
use crate::difference::{Difference, FaultStory};
use crate::entry::{Entry, Harm, Kind, Purpose};

/// How many messages on either side of a break are looked at.
const REACH: usize = 12;

/// The data of one connection, or its requests without the login.
struct Conversation {
    /// The client, the server and its port.
    link: (NodeId, NodeId, u16),
    messages: Vec<usize>,
}

/// The conversations, in the order in which they began.
fn conversations(entries: &[Entry]) -> Vec<Conversation> {
    let (mut all, mut positions) = (Vec::new(), BTreeMap::new());
    for (index, entry) in entries.iter().enumerate().filter(|(_, it)| it.kind != Kind::Connection) {
        let Some((node, exchange)) = entry.node.zip(entry.exchange.as_deref()) else { continue };
        let [client, server] = if exchange.is_from_server { [exchange.peer, node] } else { [node, exchange.peer] };
        if exchange.purpose == Purpose::Work {
            let position = *positions.entry(exchange.connection).or_insert(all.len());
            if position == all.len() {
                all.push(Conversation { link: (client, server, exchange.port), messages: Vec::new() });
            }
            all[position].messages.push(index);
        }
    }
    all
}

/// Whether two segments are equal after their headers.
fn is_resent(first: &Entry, again: &Entry) -> bool {
    let ends = [first, again].map(|it| it.exchange.as_ref().and_then(|it| it.traffic.payload));
    ends[0].is_some() && ends[0] == ends[1]
}

impl Selection<'_> {
    pub(super) fn add_reconnects(&mut self) {
        // Clients whose evidence names no node or operation are programs, and have libraries of their own.
        let evidence = &self.of.violation.evidence;
        if self.of.has_clients && evidence.get("operation").is_none() && evidence.nodes.is_empty() {
            let mut all = conversations(self.entries);
            let servers: NodeSet = all.iter().map(|it| it.link.1).collect();
            all.retain(|it| !servers.contains(it.link.0));
            for (place, fault) in self.blamed.iter().enumerate().take(2) {
                self.add_reconnect(&all, fault, 3 + place);
            }
        }
    }

    fn add_reconnect(&mut self, all: &[Conversation], fault: &FaultStory, rank: usize) -> Option<()> {
        let entries = self.entries;
        let impact =
            entries[fault.index].impact.as_ref().filter(|it| matches!(it.harm, Harm::Breaks | Harm::Stalls))?;
        // If the fault has struck a server in its work on files, that is the likelier story.
        if impact.has_lost_data() || fault.interrupted.iter().any(|&it| entries[it].kind == Kind::Call) {
            return None;
        }
        let (earlier, later) = all.split_at(all.partition_point(|it| it.messages[0] < fault.index));
        let is_lost = |index: usize| self.of.has_failed(index) || entries[index].arrived().is_none();
        // The last message before the fault, or the first that was lost.
        let break_of = |old: &Conversation| {
            let last = old.messages.partition_point(|&it| it < fault.index) - 1;
            (last.saturating_sub(REACH)..old.messages.len()).find(|&it| is_lost(old.messages[it])).unwrap_or(last)
        };
        let struck = earlier.iter().filter(|old| impact.concerns(&entries[old.messages[0]]));
        let old = struck.max_by_key(|old| Some(old.messages[break_of(old)]).map(|it| (is_lost(it), it)))?;
        let new = later.iter().find(|new| new.link == old.link && !is_lost(new.messages[0]))?;
        let is_unanswered = old.messages.last().is_some_and(|&it| entries[it].node == Some(old.link.0));
        let is_raw = entries[new.messages[0]].kind == Kind::Data;
        let rank = rank
            + 3 * usize::from(is_raw && impact.stops_nodes && !is_lost(old.messages[break_of(old)]) && !is_unanswered);
        for (&index, worse) in old.messages[..=break_of(old)].iter().rev().zip([0, 1, 2, 5]) {
            self.add(index, Difference::Context, rank + worse);
        }
        self.add(new.messages[0], Difference::Reconnected, rank);
        for (&index, worse) in new.messages[1..].iter().zip([1, 1, 2, 4, 6]) {
            self.add(index, Difference::Context, rank + worse);
        }
        // A client that sends something again may change a flag or a sequence number at its start.
        let recent = &old.messages[break_of(old).saturating_sub(REACH)..old.messages.len().min(break_of(old) + REACH)];
        for &again in new.messages.iter().take(REACH).filter(|_| is_raw) {
            let is_first = |&&it: &&usize| {
                !is_lost(it) && entries[it].node == entries[again].node && is_resent(&entries[it], &entries[again])
            };
            if let Some(&first) = recent.iter().filter(|&&it| it != old.messages[0]).rfind(is_first) {
                self.add(first, Difference::Context, rank);
                self.add(again, Difference::Resembles { first }, rank);
                break;
            }
        }
        Some(())
    }
}
