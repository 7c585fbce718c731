//! Puts the attempts in the order in which they are most likely to find a bug, and leaves equivalent ones to the end.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use seedstorm_base::rng::content_hash;
use seedstorm_wire::CallKind;

use super::{Attempt, Schedule};
use crate::pairs::Partner;
use crate::points::{Occurrence, Point};
use crate::reference::Reference;
use crate::results::Injection;

/// A pass makes this many attempts at the beginning of a step, and as many at its end. A request that migrates a
/// database may have hundreds.
const MOST_AT_EACH_END: usize = 8;

/// Each pass walks through the suite once.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Pass {
    /// The most promising fault of each route that reads and then writes, and its race with itself. The same for routes
    /// that work in the background, or after a commit.
    FirstOfLikely,
    /// The most promising fault of the other routes that change data, and the most promising race of each route with
    /// another request.
    First,
    OutagesAfterCommit,
    OutagesOfWrites,
    CheapFaults,
    Rest,
    /// What the others have had no room for.
    Surplus,
    /// These have their own share of the time.
    Pairs(Partner),
    /// What other attempts have probably shown already. It runs if time remains.
    Last,
}

/// An outage at any statement of a transaction rolls it back, so only its first write and its end are broken early.
/// A duplicate is sent once.
fn postpone_equivalent(attempts: &mut [Attempt], points: &[Point<'_>]) {
    let transactions: Vec<_> = points.iter().map(|point| point.occurrences[0].transaction()).collect();
    let mut kept = BTreeMap::new();
    for (place, (point, transaction)) in points.iter().zip(&transactions).enumerate() {
        let order = (!point.does_work, point.occurrences[0].call.seen.id, place);
        if point.occurrences[0].call.is_in_transaction {
            let known = kept.entry(transaction).or_insert(order);
            *known = order.min(*known);
        }
    }
    let mut duplicated = BTreeSet::new();
    for attempt in attempts {
        let place = attempt.place.0;
        let Some(transaction @ Some(_)) = transactions.get(place) else { continue };
        let is_equivalent = match attempt.fault {
            Injection::Duplicate => !duplicated.insert(transaction),
            Injection::Outage | Injection::LostReply | Injection::Silence | Injection::Kill => {
                points[place].occurrences[0].call.is_in_transaction && kept[transaction].2 != place
            }
            _ => false,
        };
        if is_equivalent {
            attempt.pass = Pass::Last;
        }
    }
}

/// Repeated outages cost as much as twenty single ones. So each route that changes data gets them early only once for
/// each caller and callee, at its last call there. A link that has no such route gets them once.
fn postpone_repeated(attempts: &mut [Attempt], points: &[Point<'_>]) {
    let is_repeated = |attempt: &&mut Attempt| attempt.fault == Injection::RepeatedOutage;
    let link_of = |attempt: &Attempt| (attempt.call.caller, attempt.call.callee);
    let may_change_data = |point: &Point<'_>| {
        let step = point.occurrences[0].step;
        step.is_mutating() || step.is_upgraded()
    };
    let mut repeated: Vec<&mut Attempt> = attempts.iter_mut().filter(is_repeated).collect();
    repeated.sort_by_key(|attempt| (!may_change_data(&points[attempt.place.0]), Reverse(attempt.place.0)));
    let (mut links, mut routes) = (BTreeSet::new(), BTreeSet::new());
    for attempt in repeated {
        let (point, is_new_link) = (&points[attempt.place.0], links.insert(link_of(attempt)));
        let is_new_route = may_change_data(point) && routes.insert((point.route, link_of(attempt)));
        if !is_new_link && !is_new_route {
            attempt.pass = Pass::Last;
        }
        // Some damage shows only when the command is repeated, which is tried once for each link. That is also the
        // only way to repeat a request that cannot be copied.
        let step = point.occurrences[0].step;
        attempt.is_thorough = is_new_link || !step.is_http1() || step.is_upgraded();
    }
}

/// An application that has done a part of the work, or has answered already, is likeliest to swallow an error.
fn promote_promising(attempts: &mut [Attempt], reference: &Reference, points: &[Point<'_>]) {
    let racing = promote_races(attempts, reference, points);
    let mut best = BTreeMap::new();
    for (index, attempt) in
        attempts.iter_mut().enumerate().filter(|(_, it)| !it.is_optional() && !it.is_first_of_route())
    {
        let Some(point) = points.get(attempt.place.0) else { continue };
        let at @ Occurrence { step, call, .. } = point.occurrences[0];
        let is_late = point.does_work && (call.is_background || at.follows_commit(reference));
        if is_late && attempt.pass == Pass::OutagesOfWrites {
            attempt.pass = Pass::OutagesAfterCommit;
        }
        // Within a request, the error of an earlier call would hide that the last one is ignored.
        let position = (is_late && !call.is_background).then_some(call.seen.id);
        let kind = (!point.does_work, attempt.pass, !call.is_background, call.seen.call.kind == CallKind::Commit);
        let order = (kind, Reverse(position), index, is_late);
        if step.is_mutating() {
            let known = best.entry(point.route).or_insert(order);
            *known = order.min(*known);
        }
    }
    for (.., index, is_late) in best.into_values() {
        let is_likely = is_late || racing.contains(points[attempts[index].place.0].route);
        attempts[index].pass = if is_likely { Pass::FirstOfLikely } else { Pass::First };
    }
}

/// Gives the first round one race of each route with itself, and one with another request. Returns the routes that race
/// with themselves.
fn promote_races<'a>(attempts: &mut [Attempt], reference: &Reference, points: &[Point<'a>]) -> BTreeSet<&'a Arc<str>> {
    let mut best = BTreeMap::new();
    for (index, attempt) in attempts.iter().enumerate() {
        let (Pass::Pairs(partner), Some(race)) = (attempt.pass, &attempt.race) else { continue };
        let order = (!race.is_promising, partner, index);
        let known = best.entry((points[attempt.place.0].route, partner == Partner::Itself)).or_insert(order);
        *known = order.min(*known);
    }
    for (&(_, is_itself), &(.., index)) in &best {
        attempts[index].pass = if is_itself { Pass::FirstOfLikely } else { Pass::First };
    }
    best.retain(|&(_, is_itself), _| is_itself);
    for &(.., index) in best.values() {
        if reference.usual(attempts[index].step).adds_rows() {
            promote_duplicate(attempts, index);
        }
    }
    best.into_keys().map(|(route, _)| route).collect()
}

/// A race with itself leaves a second INSERT to `request_race`, which needs the duplicate that follows the same read.
fn promote_duplicate(attempts: &mut [Attempt], race: usize) {
    let (step, held) =
        (attempts[race].step, attempts[race].race.as_ref().and_then(|it| Some(it.holds[0].first()?.0.id)));
    let is_after_read = |it: &&mut Attempt| {
        (it.fault, it.step, it.pass) == (Injection::Duplicate, step, Pass::CheapFaults) && Some(it.call.id) >= held
    };
    if let Some(duplicate) = attempts.iter_mut().filter(is_after_read).min_by_key(|it| it.call.id) {
        duplicate.pass = Pass::FirstOfLikely;
    }
}

/// Sorts the attempts of a schedule. The first of its points are these.
pub(super) fn arrange(
    Schedule { attempts, points: results }: &mut Schedule,
    reference: &Reference,
    points: &[Point<'_>],
) {
    postpone_equivalent(attempts, points);
    postpone_repeated(attempts, points);
    promote_promising(attempts, reference, points);
    attempts.sort_by_key(|attempt| (attempt.pass, attempt.step));
    for of_step in attempts.chunk_by_mut(|one, next| (one.pass, one.step) == (next.pass, next.step)) {
        let middle = of_step.iter_mut().skip(MOST_AT_EACH_END).rev().skip(MOST_AT_EACH_END);
        middle.for_each(|attempt| attempt.pass = attempt.pass.max(Pass::Surplus));
    }
    attempts.sort_by_key(|attempt| (attempt.pass, attempt.step));
    let mut counts = BTreeMap::new();
    for attempt in attempts {
        let point = &mut results[attempt.place.0];
        point.attempts[attempt.place.1].awaits_last_pass = attempt.is_optional();
        let count = counts.entry(point.route.clone()).or_insert_with(|| content_hash(&point.route) >> 1);
        attempt.shard_key = std::mem::replace(count, *count + 1);
    }
}

#[cfg(test)]
mod tests {
    use crate::attempts::{attempts, keep_races};
    use crate::results::{Injection, Unjudged};
    use crate::tests::{Plain, reference};

    const RUN: &str = "POST /log -> 201; api>db INSERT INTO log
        PUT /a/# -> 200; api>db SELECT FROM a; api>db UPDATE a; DELETE /a/# -> 200; api>db DELETE FROM a";

    #[test]
    fn the_first_round_has_a_fault_and_two_races_and_starts_with_a_route_that_reads_first() {
        let (all, results) = attempts(&reference(RUN), &Plain);
        let first = all.iter().take_while(|attempt| attempt.is_first_of_route());
        let names = first.map(|it| format!("{} {}", results.points[it.place.0].route, it.fault.name()));
        let (fault, race) = ("PUT /a/# outage", "PUT /a/# another request");
        assert_eq!(Vec::from_iter(names), [fault, race, "POST /log outage", race, "DELETE /a/# outage"]);
        assert!(all.iter().filter(|it| it.fault == Injection::Kill).all(super::Attempt::is_optional));
    }

    #[test]
    fn a_route_that_checks_and_then_inserts_gets_its_duplicate_in_the_first_round() {
        let run = "POST /a -> 201; api>db INSERT INTO log; api>db SELECT FROM a; api>db INSERT INTO a";
        let all = attempts(&reference(run), &Plain).0;
        let first = all.iter().filter(|it| it.is_first_of_route() && it.fault == Injection::Duplicate);
        assert_eq!(Vec::from_iter(first.map(|it| &*it.call.call.shape)), ["INSERT INTO a"]);
        assert!(all.iter().any(|it| it.is_first_of_route() && it.fault == Injection::Outage));
        let all = attempts(&reference("PUT /a -> 200; api>db SELECT FROM a; api>db UPDATE a"), &Plain).0;
        assert!(all.iter().all(|it| !it.is_first_of_route() || it.fault != Injection::Duplicate));
    }

    #[test]
    fn only_races_can_be_kept() {
        let (mut all, mut results) = attempts(&reference(RUN), &Plain);
        keep_races(&mut all, &mut results);
        assert!(all.iter().all(|it| results.points[it.place.0].attempts[it.place.1].fault == it.fault));
        assert_eq!(results.points.iter().map(|it| it.attempts.len()).sum::<usize>(), 3);
        assert_eq!(results.write_routes[0].obstacle, Some(Unjudged::NoRace));
    }
}
