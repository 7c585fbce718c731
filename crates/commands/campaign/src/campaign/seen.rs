//! The names under which [`Tally::seen`](super::Tally::seen) counts runs.

use std::collections::BTreeMap;

use super::run::{SeedResult, SeedVerdict};
use seedstorm_base::time::Span;
use seedstorm_model::fault::FaultKind;

pub(super) const EMPTY: &str = "empty";
pub(super) const EXCUSED: &str = "excused";
pub(super) const REFUSED: &str = "refused";
pub(super) const VIOLATED: &str = "violated";

/// What tells that a run tested less than others: more of it is worse.
pub(super) const TESTED_NOTHING: [&str; 3] = [EMPTY, EXCUSED, REFUSED];

pub(super) fn fault(kind: FaultKind) -> String {
    format!("fault {kind}")
}

pub(super) fn point(name: &str) -> String {
    format!("point {name}")
}

pub(super) fn check(property: &str) -> String {
    format!("check {property}")
}

pub(super) fn fact(name: &str) -> String {
    format!("fact {name}")
}

/// How many events a run has.
const EVENTS: &str = "events";

/// The median latency of the clients' operations in a run, in microseconds.
const LATENCY: &str = "latency";

/// Stands between a number of a run and a level that it may reach.
const REACHED: &str = " ×";

/// The number whose level is counted under this name, if it is one.
pub(super) fn number(name: &str) -> Option<&str> {
    name.split_once(REACHED).map(|(number, _)| number)
}

/// The levels that a number reaches, out of 2, 3, 4, 6, 8, 12, 16 and so on, and the next one that it does not reach.
fn levels(number: u64) -> impl Iterator<Item = (u64, bool)> {
    let levels = (1..63).flat_map(|power| [1 << power, 3 << (power - 1)]);
    let mut is_last_reached = true;
    levels.map_while(move |level| {
        let is_reached = level <= number;
        std::mem::replace(&mut is_last_reached, is_reached).then_some((level, is_reached))
    })
}

/// Leaves out the levels below the highest one that all runs reach, since they say nothing.
pub(super) fn without_low_levels(seen: &BTreeMap<String, u64>, runs: u64) -> BTreeMap<String, u64> {
    let level = |name: &str| name.split_once(REACHED).map_or(0, |(_, level)| level.parse().unwrap_or(0));
    let mut reached_by_all: BTreeMap<&str, u64> = BTreeMap::new();
    for (name, _) in seen.iter().filter(|&(_, &count)| count == runs) {
        let highest = reached_by_all.entry(number(name).unwrap_or_default()).or_default();
        *highest = level(name).max(*highest);
    }
    let says_something =
        |name: &str| level(name) >= number(name).map_or(0, |number| reached_by_all.get(number).copied().unwrap_or(0));
    seen.iter().filter(|(name, _)| says_something(name)).map(|(name, &count)| (name.clone(), count)).collect()
}

/// Says what was counted.
pub(super) fn phrase(what: &str) -> String {
    if let Some((what, level)) = what.split_once(REACHED) {
        return match (what, what.split_once(' ')) {
            (EVENTS, _) => format!("runs of at least {level} events"),
            (LATENCY, _) => {
                let latency = Span::us(level.parse().unwrap_or_default());
                format!("half of the responses took at least {latency}")
            }
            (_, Some((_, name))) => format!("{name} was reported at least {level} times"),
            _ => format!("{what} reached {level}"),
        };
    }
    match (what, what.split_once(' ')) {
        (EMPTY, _) => "runs without progress before the faults stopped".to_owned(),
        (EXCUSED, _) => "runs with too few healthy nodes left for a quorum".to_owned(),
        (REFUSED, _) => "runs in which a node stopped with an error".to_owned(),
        (VIOLATED, _) => "runs with the expected violation".to_owned(),
        (_, Some(("fault", kind))) => format!("{kind} took effect"),
        (_, Some(("point", name))) => format!("the fault point {name:?} was hit"),
        (_, Some(("check", property))) => format!("{property} was checked non-vacuously"),
        (_, Some(("fact", name))) => format!("{name} was reported"),
        _ => what.to_owned(),
    }
}

/// What a run counts for, and whether it happened.
pub(super) fn in_run(run: &SeedResult) -> impl Iterator<Item = (String, bool)> + '_ {
    let faults = run.ledger.used().map(|line| (fault(line.kind), line.took_effect > 0));
    let points = run.points.iter().map(|(name, counts)| (point(name), counts.hit > 0));
    let checks = run.evaluated.iter().map(|&(name, count)| (check(name), count > 0));
    let facts = run.facts.iter().map(|(name, count)| (fact(name), *count > 0));
    let violated = matches!(run.verdict, SeedVerdict::AsExpected(_)).then(|| (VIOLATED.to_owned(), true));
    let nothing = [(EMPTY, run.empty), (EXCUSED, run.excused), (REFUSED, run.refused)];
    let nothing = nothing.map(|(what, happened)| (what.to_owned(), happened));
    let numbers = run.facts.iter().map(|(name, count)| (fact(name), *count));
    let latency = run.latency.map(|latency| (LATENCY.to_owned(), latency.0 / 1_000));
    let numbers = numbers.chain([(EVENTS.to_owned(), run.events)]).chain(latency);
    let reached = numbers.flat_map(|(what, number)| {
        levels(number).map(move |(level, is_reached)| (format!("{what}{REACHED}{level}"), is_reached))
    });
    faults.chain(points).chain(checks).chain(facts).chain(violated).chain(nothing).chain(reached)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_reaches_all_levels_up_to_it() {
        let of = |number| levels(number).collect::<Vec<_>>();
        assert_eq!(of(0), [(2, false)]);
        assert_eq!(of(7), [(2, true), (3, true), (4, true), (6, true), (8, false)]);
        assert_eq!(of(u64::MAX).len(), 124);
    }

    #[test]
    fn levels_that_say_nothing_are_left_out() {
        let counts =
            [("fact a", 9), ("fact a ×2", 9), ("fact a ×3", 9), ("fact a ×4", 5), ("fact a ×6", 0), ("b ×2", 3)];
        let seen = counts.map(|(name, count)| (name.to_owned(), count)).into_iter().collect();
        let kept: Vec<String> = without_low_levels(&seen, 9).into_keys().collect();
        assert_eq!(kept, ["b ×2", "fact a", "fact a ×3", "fact a ×4", "fact a ×6"]);
        assert_eq!(phrase("latency ×1500"), "half of the responses took at least 1.5ms");
    }
}
