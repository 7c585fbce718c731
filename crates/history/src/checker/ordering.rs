//! Looks for an order of transactions where their dependencies do not decide: first for one that keeps real time, then
//! for one that keeps the order of each client, then for any. Most systems give the first kind, which is found soonest.

use std::collections::BTreeMap;
use std::sync::atomic::AtomicBool;

use super::list_append::{Anomaly, name, order_of_time};
use super::{Level, Operation};
use crate::Value;
use crate::linearizability::Limits;
use crate::serial_order::{self, Conflict, Footprint, Found};

/// Maximum number of steps for an order of a stricter kind than was asked for, plus a number for each transaction.
const MAX_STRICTER_STEPS: [u64; 2] = [50_000_000, 1_000];

/// Number of neighbours among which a conflict is looked for before all transactions are searched together, and
/// maximum number of steps for that.
const WINDOW: usize = 1_000;
const MAX_WINDOW_STEPS: u64 = 2_000_000;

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
    // What has failed, or what nobody has seen and has no answer, need not have happened.
    let mut is_needed: Vec<bool> = operations.iter().map(|operation| operation.returned.is_some()).collect();
    for &(_, writer) in footprints.iter().flat_map(|footprint| &footprint.reads) {
        writer.into_iter().for_each(|writer| is_needed[writer as usize] = true);
    }
    for ((footprint, operation), &is_needed) in footprints.iter_mut().zip(operations).zip(&is_needed) {
        footprint.hint = [operation.invoked, operation.returned.unwrap_or(operation.invoked)];
        footprint.writes.retain(|_| is_needed);
    }
    let (has_snapshots, stop) = (level == Level::SnapshotIsolation, limits.stop);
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
    if let Some(found) = search(&footprints, &order_of_time(operations), level != Level::StrictSerializable) {
        return found;
    }
    let mut sessions: BTreeMap<&Value, Vec<usize>> = BTreeMap::new();
    for (place, operation) in operations.iter().enumerate().filter(|(_, operation)| operation.returned.is_some()) {
        sessions.entry(&operation.process).or_default().push(place);
    }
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
    let in_sessions: Vec<[usize; 2]> =
        sessions.values().flat_map(|places| places.windows(2)).map(|pair| [pair[0], pair[1]]).collect();
    search(&footprints, &in_sessions, true)
        .or_else(|| local_conflict(&footprints, has_snapshots, stop).map(Found::Conflict))
        .or_else(|| search(&footprints, &[], false))
        .unwrap_or(Found::Unknown)
}

/// A conflict among neighbours in a long history. Without their reads from others, they can only have more orders.
fn local_conflict(footprints: &[Footprint], has_snapshots: bool, stop: Option<&AtomicBool>) -> Option<Conflict> {
    let mut places: Vec<usize> = (0..footprints.len()).filter(|_| footprints.len() > 2 * WINDOW).collect();
    places.sort_by_key(|&place| footprints[place].hint[1]);
    (0..places.len()).step_by(WINDOW * 3 / 4).find_map(|start| {
        let mut window = places[start..places.len().min(start + WINDOW)].to_vec();
        window.sort_unstable();
        let within = |&(key, writer): &(u32, Option<u32>)| match writer {
            Some(writer) => window.binary_search(&(writer as usize)).ok().map(|near| (key, Some(near as u32))),
            None => Some((key, None)),
        };
        let part = |&place: &usize| Footprint {
            reads: footprints[place].reads.iter().filter_map(within).collect(),
            ..footprints[place].clone()
        };
        let limits = Limits { steps: MAX_WINDOW_STEPS, stop, ..Limits::default() };
        let parts: Vec<Footprint> = window.iter().map(part).collect();
        let (Found::Conflict(Conflict { who, choices }), _) = serial_order::search(&parts, has_snapshots, &[], limits)
        else {
            return None;
        };
        let choices = choices.into_iter().map(|(key, pair)| (key, pair.map(|near| window[near]))).collect();
        Some(Conflict { who: who.into_iter().map(|near| window[near]).collect(), choices })
    })
}

/// The anomaly of transactions that have no order with this level.
pub(super) fn no_order(conflict: &Conflict, keys: &[&Value], level: Level) -> Anomaly {
    let sentence = |&(key, [one, other]): &(u32, [usize; 2])| {
        format!("{} and {} both wrote {}", name(one), name(other), keys[key as usize])
    };
    let mut sentences: Vec<String> = conflict.choices.iter().take(MAX_SHOWN[0]).map(sentence).collect();
    if conflict.choices.len() > MAX_SHOWN[0] || conflict.who.len() > MAX_SHOWN[1] {
        let [choices, all] = [conflict.choices.len(), conflict.who.len()];
        sentences.push(format!("{choices} such pairs and {all} transactions take part, of which the first are shown"));
    }
    let name = match level {
        Level::StrictSerializable => "no-serial-order-realtime",
        Level::SnapshotIsolation => "no-snapshots",
        _ => "no-serial-order",
    };
    let about = "in whichever order the writes took effect, these transactions depend on each other in a cycle";
    let who = conflict.who.iter().copied().take(MAX_SHOWN[1]).collect();
    Anomaly { name, about, sentences, edges: Vec::new(), who }
}
