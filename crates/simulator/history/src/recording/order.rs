//! The order in which events happened: that of their indices, else of their times, else of their lines.

use std::collections::{BTreeMap, BTreeSet};

use super::{Concerns, Notes};
use crate::checker::{FailMeaning, Operation, pair};
use crate::read::{Entry, Moment};
use crate::{Format, Kind, ReadError, Value};

/// What tells the order of events.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Order {
    /// Their lines.
    Lines,
    /// Their field `index`.
    Index,
    /// Their times. Operations overlap if one ends when the other begins.
    Times,
}

const fn is_invocation(entry: &Entry) -> bool {
    matches!(entry.event.kind, Kind::Invoke)
}

fn refuse(entry: &Entry, message: impl Into<String>) -> ReadError {
    ReadError { line: entry.event.line, column: None, message: message.into() }
}

/// The operations in the order of their invocations, and the invocations of those that are marked as final.
pub(super) fn operations(
    mut entries: Vec<Entry>,
    format: Format,
    failed: FailMeaning,
    notes: &mut Notes<'_>,
) -> Result<(Vec<Operation>, BTreeSet<u64>), ReadError> {
    entries.retain(|entry| entry.event.process.is_client());
    if entries.iter().any(|entry| entry.has_fraction) {
        entries.iter_mut().for_each(|entry| entry.event.time = entry.moment.map(|moment| moment.nanoseconds(true)));
    }
    // Completions alone say nothing about what came before what.
    let has_order = format != Format::Plume && entries.iter().any(is_invocation);
    let order = if has_order { sort(&mut entries, notes)? } else { Order::Lines };
    if !has_order && format != Format::Plume && notes.options.asks_for_real_time() {
        notes.remark(
            "order",
            Concerns::Any,
            "none in real time: without invocations, all transactions count as concurrent",
        );
    }
    if let Some(entry) = entries.iter().find(|entry| entry.has_odd_time) {
        let text =
            format!("the time in line {} is not used: it is neither a number nor an ISO 8601 date", entry.event.line);
        notes.remark("order", Concerns::Any, text);
    }
    check_anonymous(&entries)?;
    let positions = if order == Order::Times { positions(&entries, notes) } else { Vec::new() };
    let position = |at: u64| positions.get(at as usize).map_or(at, |&position| position.into());
    let finals = (0..).zip(&entries).filter(|(_, entry)| entry.is_final).map(|(at, _)| position(at)).collect();
    // The memory of the events is given back while that of the operations grows.
    entries.reverse();
    let events = std::iter::from_fn(|| {
        if entries.len().is_multiple_of(1 << 16) {
            entries.shrink_to_fit();
        }
        entries.pop().map(|entry| Ok(entry.event))
    });
    let mut operations = pair(events, failed)?;
    if !positions.is_empty() {
        for operation in &mut operations {
            (operation.invoked, operation.returned) = (position(operation.invoked), operation.returned.map(position));
        }
        operations.sort_unstable_by_key(|operation| operation.invoked);
    }
    Ok((operations, finals))
}

/// Events without a process must be all, and their operations must follow each other.
fn check_anonymous(entries: &[Entry]) -> Result<(), ReadError> {
    let Some(anonymous) = entries.iter().find(|entry| entry.is_anonymous) else { return Ok(()) };
    if entries.iter().any(|entry| !entry.is_anonymous) {
        return Err(refuse(anonymous, "the event has no process, though others have one"));
    }
    let overlap = entries.windows(2).find(|pair| pair.iter().all(|entry| is_invocation(entry) && !entry.shares_line));
    overlap.map_or(Ok(()), |pair| {
        let line = pair[0].event.line;
        let what = "so it is not known which answer belongs to which; name the client in a field \"process\"";
        Err(refuse(&pair[1], format!("this operation overlaps that of line {line}, and neither has a process, {what}")))
    })
}

/// The first event that is not what its process can do next.
fn misfit(entries: &[Entry]) -> Option<&Entry> {
    let mut open: BTreeMap<&Value, &str> = BTreeMap::new();
    entries.iter().find(|entry| match is_invocation(entry) {
        true => open.insert(&entry.event.process, &entry.event.f).is_some(),
        false => open.remove(&entry.event.process) != Some(&entry.event.f),
    })
}

fn sort_by_lines(entries: &mut [Entry]) {
    entries.sort_unstable_by_key(|entry| entry.place);
}

/// Sorts the events, and returns by what.
fn sort(entries: &mut [Entry], notes: &mut Notes<'_>) -> Result<Order, ReadError> {
    let asked = notes.options.order;
    let lacking = match asked {
        Some(Order::Index) => entries.iter().find(|entry| entry.index.is_none()),
        Some(Order::Times) => entries.first().filter(|_| entries.iter().all(|entry| entry.moment.is_none())),
        _ => None,
    };
    if let Some(entry) = lacking {
        return Err(refuse(entry, "--order: the event does not have this field"));
    }
    let order = match asked {
        Some(Order::Lines) => return Ok(Order::Lines),
        None | Some(Order::Index) if sort_by_index(entries, notes) => Order::Index,
        _ => sort_by_times(entries, notes),
    };
    if let Some(line) = time_goes_back(entries).filter(|_| order == Order::Index && asked.is_none()) {
        notes.remark("order", Concerns::Any, format!("by index, although the time then runs backwards in line {line}"));
        notes.reading(&["--order", "times"], Concerns::Any, |options| options.order = Some(Order::Times));
    }
    if asked.is_none() && !entries.is_sorted_by_key(|entry| entry.place) && !entries[0].shares_line {
        notes.reading(&["--order", "lines"], Concerns::Any, |options| options.order = Some(Order::Lines));
    }
    Ok(order)
}

fn sort_by_index(entries: &mut [Entry], notes: &mut Notes<'_>) -> bool {
    if entries.iter().any(|entry| entry.index.is_none()) {
        return false;
    }
    let Some(late) = entries.windows(2).find(|pair| pair[1].index <= pair[0].index) else { return true };
    let line = late[1].event.line;
    entries.sort_unstable_by_key(|entry| (entry.index, entry.place));
    let is_usable = entries.is_sorted_by(|one, next| one.index < next.index) && misfit(entries).is_none();
    if is_usable || notes.options.order.is_some() {
        notes.remark("order", Concerns::Any, format!("by index, which goes back in line {line}"));
        return true;
    }
    notes.remark(
        "order",
        Concerns::Any,
        format!("the index is not used: it goes back in line {line}, and gives no order"),
    );
    sort_by_lines(entries);
    false
}

/// The line of the first event with an earlier time than the one before it.
fn time_goes_back(entries: &[Entry]) -> Option<u64> {
    let timed = || entries.iter().filter(|entry| entry.moment.is_some());
    timed().zip(timed().skip(1)).find(|(one, next)| next.moment < one.moment).map(|(_, next)| next.event.line)
}

fn sort_by_times(entries: &mut [Entry], notes: &mut Notes<'_>) -> Order {
    let untimed = entries.iter().find(|entry| entry.moment.is_none()).map(|entry| entry.event.line);
    let back = time_goes_back(entries);
    if back.is_none() && !entries[0].shares_line && notes.options.order.is_none() {
        keep_lines(entries, untimed, notes);
        return Order::Lines;
    }
    if let Some(line) = untimed {
        let done = "such operations count as lasting as long as their processes allow";
        notes.remark("order", Concerns::Any, format!("line {line} has no time; {done}"));
        fill_times(entries);
    }
    let contradiction = contradiction(entries).filter(|_| !entries[0].shares_line);
    let by_times = |entries: &mut [Entry]| entries.sort_unstable_by_key(|entry| (entry.moment, entry.place));
    if entries[0].shares_line {
        sort_whole_operations(entries);
    }
    by_times(entries);
    alternate(entries);
    let text = match (contradiction, misfit(entries), back) {
        (Some(line), Some(_), _) => {
            sort_by_lines(entries);
            if !are_joined(entries) {
                let text = format!("by line, since the time of a process runs backwards in line {line}");
                notes.remark("order", Concerns::Any, text);
                return Order::Lines;
            }
            level_times(entries);
            by_times(entries);
            format!("by time; in line {line} the time of a process runs backwards, and is treated as standing still")
        }
        (Some(line), None, _) => format!("by time, although the time of a process runs backwards in line {line}"),
        (None, _, Some(line)) if !entries[0].shares_line => {
            format!("by time, which runs backwards in line {line}")
        }
        _ => return Order::Times,
    };
    notes.remark("order", Concerns::Any, text);
    Order::Times
}

/// Tells what the lines decide where the times do not contradict them.
fn keep_lines(entries: &[Entry], untimed: Option<u64>, notes: &mut Notes<'_>) {
    if entries.iter().all(|entry| entry.moment.is_none()) {
        let concerns = if are_joined(entries) && entries.len() > 8 { Concerns::Any } else { Concerns::Violation };
        return notes.remark("order", concerns, "by line, since the events have no times");
    }
    let is_tie = |tie: &&[Entry]| {
        let ended = tie.iter().position(|entry| !is_invocation(entry)).filter(|_| tie[0].moment.is_some());
        ended.is_some_and(|at| {
            tie[at..].iter().any(|entry| is_invocation(entry) && entry.event.process != tie[at].event.process)
        })
    };
    let tie = entries.chunk_by(|one, next| one.moment == next.moment).find(is_tie);
    let text = match (untimed, tie) {
        (Some(line), _) => format!("by line, since line {line} has no time"),
        (_, Some(tie)) => format!("by line where times are equal, first in line {}", tie[0].event.line),
        (None, None) => return,
    };
    notes.remark("order", Concerns::Any, text);
    notes.reading(&["--order", "times"], Concerns::Violation, |options| options.order = Some(Order::Times));
}

/// Whether the lines of each process stand together, as if logs were joined.
fn are_joined(entries: &[Entry]) -> bool {
    let mut seen = BTreeSet::new();
    let mut parts = entries.chunk_by(|one, next| one.event.process == next.event.process);
    parts.all(|part| seen.insert(&part[0].event.process)) && seen.len() > 1
}

/// The first line with an earlier time than the one before it of the same process, if the lines give each process an
/// order at all.
fn contradiction(entries: &[Entry]) -> Option<u64> {
    let mut latest: BTreeMap<&Value, Option<Moment>> = BTreeMap::new();
    let back =
        entries.iter().find(|entry| latest.insert(&entry.event.process, entry.moment).flatten() > entry.moment)?;
    misfit(entries).is_none().then_some(back.event.line)
}

/// Gives each event at least the time of the one before it of the same process.
fn level_times(entries: &mut [Entry]) {
    let mut latest: BTreeMap<Value, Option<Moment>> = BTreeMap::new();
    for entry in entries {
        let latest = latest.entry(entry.event.process.clone()).or_default();
        *latest = entry.moment.max(*latest);
        entry.moment = *latest;
    }
}

/// An invocation without a time gets that of the event before it of its process, and a completion that of the next.
fn fill_times(entries: &mut [Entry]) {
    let last = entries.iter().filter_map(|entry| entry.moment).max();
    let mut near: BTreeMap<Value, Option<Moment>> = BTreeMap::new();
    for entry in entries.iter_mut().rev() {
        let next = near.entry(entry.event.process.clone()).or_insert(last);
        entry.moment = entry.moment.or(next.filter(|_| !is_invocation(entry)));
        *next = entry.moment.or(*next);
    }
    near.clear();
    for entry in entries {
        let before = near.entry(entry.event.process.clone()).or_default();
        entry.moment = entry.moment.or(*before);
        *before = entry.moment;
    }
}

/// Numbers operations that have one line each by their times, whatever the order of their lines.
fn sort_whole_operations(entries: &mut [Entry]) {
    let (pairs, _) = entries.as_chunks_mut::<2>();
    pairs.sort_unstable_by_key(|[start, end]| (start.moment, end.moment, start.place));
    entries.iter_mut().zip(0..).for_each(|(entry, place)| entry.place = place);
}

/// Among events of one time, lets each process complete an operation before it invokes the next.
fn alternate(entries: &mut [Entry]) {
    if misfit(entries).is_none() {
        return;
    }
    let mut is_open: BTreeMap<Value, bool> = BTreeMap::new();
    for tie in entries.chunk_by_mut(|one, next| one.moment == next.moment) {
        tie.sort_by(|one, other| one.event.process.cmp(&other.event.process));
        for own in tie.chunk_by_mut(|one, next| one.event.process == next.event.process) {
            let is_open = is_open.entry(own[0].event.process.clone()).or_default();
            for at in 0..own.len() {
                let next = own[at..].iter().take(8).position(|entry| is_invocation(entry) != *is_open);
                own[at..=at + next.unwrap_or(0)].rotate_right(1);
                *is_open = is_invocation(&own[at]);
            }
        }
    }
}

/// The position of each event if those of one time count as concurrent: invocations come first. Empty if no times are
/// equal.
///
/// One process can keep its own order within an instant. If two did, one would have to come before the other.
fn positions(entries: &[Entry], notes: &mut Notes<'_>) -> Vec<u32> {
    let (mut positions, mut first_tie) = (Vec::with_capacity(entries.len()), None);
    for tie in entries.chunk_by(|one, next| one.moment == next.moment) {
        let start = positions.len() as u32;
        positions.extend(start..start + tie.len() as u32);
        if tie.iter().all(|entry| entry.event.process == tie[0].event.process) {
            continue;
        }
        first_tie.get_or_insert(tie[0].event.line);
        let mut ended = BTreeSet::new();
        let goes_on = tie.iter().find(|entry| {
            ended.extend(Some(&entry.event.process).filter(|_| !is_invocation(entry)));
            is_invocation(entry) && ended.contains(&entry.event.process)
        });
        let kept = goes_on.map(|entry| &entry.event.process);
        let mut ranked: Vec<usize> = (0..tie.len()).collect();
        ranked.sort_by_key(|&at| match &tie[at] {
            entry if Some(&entry.event.process) == kept => 1,
            entry => 2 * u8::from(!is_invocation(entry)),
        });
        ranked.into_iter().zip(start..).for_each(|(at, position)| positions[start as usize + at] = position);
    }
    let Some(line) = first_tie else { return Vec::new() };
    notes.remark("order", Concerns::Any, format!("events with equal times, as in line {line}, count as concurrent"));
    positions
}
