//! Looks for an order of transactions where their dependencies do not decide: first for one that keeps real time, then
//! for one that keeps the order of each client, then for any. Most systems give the first kind, which is found soonest.

use std::collections::BTreeMap;

use super::anomaly::{Anomaly, name};
use super::level::{Precedence, TransactionCheck};
use super::{Level, Operation};
use crate::Value;
use crate::linearizability::Limits;
use crate::serial_order::{self, Conflict, Footprint, Found};
use seedstorm_base::digits::plural;

/// Maximum number of steps for an order of a stricter kind than was asked for, plus a number for each transaction.
const MAX_STRICTER_STEPS: [u64; 2] = [50_000_000, 1_000];

/// Maximum numbers of choices and of transactions that are shown of a conflict.
const MAX_SHOWN: [usize; 2] = [6, 24];

/// Searches for an order with this level, and takes the steps for it from `limits`. The footprints get their hints
/// here.
pub(super) fn find_order(
    operations: &[Operation],
    mut footprints: Vec<Footprint>,
    level: Level,
    limits: &mut Limits<'_>,
) -> Found {
    // A transaction without an answer is left out, unless another one read what it wrote.
    let mut is_needed: Vec<bool> = operations.iter().map(|operation| operation.returned.is_some()).collect();
    for &(_, writer) in footprints.iter().flat_map(|footprint| &footprint.reads) {
        writer.into_iter().for_each(|writer| is_needed[writer as usize] = true);
    }
    for ((footprint, operation), &is_needed) in footprints.iter_mut().zip(operations).zip(&is_needed) {
        footprint.hint = [operation.invoked, operation.returned.unwrap_or(operation.invoked)];
        footprint.writes.retain(|_| is_needed);
    }
    let has_snapshots = level.base() == Level::SnapshotIsolation;
    let mut search = |footprints: &[Footprint], earlier: &[[usize; 2]], is_stricter: bool| {
        let most = MAX_STRICTER_STEPS[0] + MAX_STRICTER_STEPS[1] * operations.len() as u64;
        let steps = if is_stricter { most.min(limits.steps / 3) } else { limits.steps };
        let (mut found, taken) = serial_order::search(footprints, has_snapshots, earlier, Limits { steps, ..*limits });
        limits.steps = limits.steps.saturating_sub(taken);
        if let Found::Order(order) = &mut found {
            order.retain(|&place| is_needed[place]);
        }
        Some(found).filter(|found| !is_stricter || matches!(found, Found::Order(_)))
    };
    if let Some(found) = search(&footprints, &order_of_time(operations), level.precedence() != Precedence::RealTime) {
        return found;
    }
    let sessions = sessions(operations);
    // If one client after the other is written down, they probably ran side by side.
    if sessions
        .values()
        .flat_map(|places| places.windows(2))
        .all(|pair| operations[pair[0] + 1..pair[1]].iter().all(|between| between.returned.is_none()))
    {
        for places in sessions.values() {
            let hints = (1..).map(|n: u64| [(n << 32) / (places.len() as u64 + 1); 2]);
            places.iter().zip(hints).for_each(|(&place, hint)| footprints[place].hint = hint);
        }
    }
    let in_sessions = search(&footprints, &order_of_sessions(operations), level.precedence() == Precedence::None);
    in_sessions.or_else(|| search(&footprints, &[], false)).unwrap_or(Found::Unknown)
}

impl TransactionCheck {
    /// Adds what the search for an order with this level has found. `keys` are those of the footprints.
    pub(super) fn add(&mut self, found: Found, keys: &[&Value], level: Level) {
        match found {
            Found::Order(order) => (self.result.is_whole, self.order) = (true, Some(order)),
            Found::Conflict(conflict) => self.result.anomalies.push(no_order(&conflict, keys, level)),
            Found::Unknown => {}
        }
    }
}

/// The anomaly of transactions that have no order with this level.
fn no_order(conflict: &Conflict, keys: &[&Value], level: Level) -> Anomaly {
    let sentence = |&(key, [one, other]): &(u32, [usize; 2])| {
        format!("{} and {} both wrote {}", name(one), name(other), keys[key as usize])
    };
    let mut sentences: Vec<String> = conflict.choices.iter().take(MAX_SHOWN[0]).map(sentence).collect();
    if conflict.choices.len() > MAX_SHOWN[0] || conflict.who.len() > MAX_SHOWN[1] {
        let [choices, all] = [plural(conflict.choices.len() as u64, "such pair"), conflict.who.len().to_string()];
        sentences.push(format!("{choices} and {all} transactions take part, of which the first are shown"));
    }
    let name = match (level.base(), level.precedence()) {
        (Level::SnapshotIsolation, Precedence::None) => "no-snapshots",
        (Level::SnapshotIsolation, Precedence::Session) => "no-snapshots-process",
        (Level::SnapshotIsolation, Precedence::RealTime) => "no-snapshots-realtime",
        (_, Precedence::None) => "no-serial-order",
        (_, Precedence::Session) => "no-serial-order-process",
        (_, Precedence::RealTime) => "no-serial-order-realtime",
    };
    let about = "in whichever order the writes took effect, these transactions depend on each other in a cycle";
    let who = conflict.who.iter().copied().take(MAX_SHOWN[1]).collect();
    Anomaly { name, about, sentences, edges: Vec::new(), who }
}

/// Pairs of transactions that must take effect in this order at a level.
pub(super) fn required_order(operations: &[Operation], level: Level) -> Vec<[usize; 2]> {
    match level.precedence() {
        Precedence::None => Vec::new(),
        Precedence::Session => order_of_sessions(operations),
        Precedence::RealTime => order_of_time(operations),
    }
}

/// The committed transactions of each client.
fn sessions(operations: &[Operation]) -> BTreeMap<&Value, Vec<usize>> {
    let mut sessions: BTreeMap<&Value, Vec<usize>> = BTreeMap::new();
    for (place, operation) in operations.iter().enumerate().filter(|(_, operation)| operation.returned.is_some()) {
        sessions.entry(&operation.process).or_default().push(place);
    }
    sessions
}

/// Pairs of those that follow each other.
fn order_of_sessions(operations: &[Operation]) -> Vec<[usize; 2]> {
    sessions(operations).values().flat_map(|places| places.windows(2)).map(|pair| [pair[0], pair[1]]).collect()
}

/// Pairs of transactions of which the first had ended when the second began. Pairs that follow from others are left
/// out.
pub(super) fn order_of_time(operations: &[Operation]) -> Vec<[usize; 2]> {
    let returned = |(place, operation): (usize, &Operation)| operation.returned.map(|at| (at, place));
    let mut returns: Vec<(u64, usize)> = operations.iter().enumerate().filter_map(returned).collect();
    returns.sort_unstable();
    let (mut returns, mut last, mut pairs) = (returns.into_iter().peekable(), Vec::<(u64, usize)>::new(), Vec::new());
    for (place, operation) in operations.iter().enumerate() {
        while let Some(ended) = returns.next_if(|&(at, _)| at < operation.invoked) {
            // What had ended when this one began comes before it, and so before all later ones.
            let began = operations[ended.1].invoked;
            last.retain(|&(at, _)| at > began);
            last.push(ended);
        }
        pairs.extend(last.iter().map(|&(_, earlier)| [earlier, place]));
    }
    pairs
}
