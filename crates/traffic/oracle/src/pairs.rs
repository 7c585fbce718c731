//! Chooses the pairs of requests that race, and the calls before which the first one is held.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use seedstorm_wire::{Answer, CallKind, TableUse, WriteKind};

use crate::record::{Step, StepCall, is_mutating};
use crate::reference::{Reference, is_sql};
use crate::script::Request;
use crate::tables::{changed_in, foreground, key_of, may_be_written_by, saves_row};

/// How many requests to a route are held. They differ in their writes, or in the members of their bodies.
const STEPS_OF_ROUTE: usize = 3;
/// How many steps away a neighbour is at most.
const NEIGHBOURHOOD: usize = 8;
/// Before how many of its first writes a request is held, besides the last one.
const FIRST_HOLDS: usize = 3;

/// Where the second request of a pair comes from. The likeliest source of a bug is first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Partner {
    Itself,
    /// The test expects it to be refused after the first, so it meets a limit.
    Refused,
    Neighbour,
    /// It has been given the identifiers of the first.
    Moved,
}

pub(crate) struct Pair<'a> {
    /// The position of the first request, and a step in which the second one or its route succeeds.
    pub(crate) index: usize,
    pub(crate) second: &'a Step,
    pub(crate) partner: Partner,
    /// The text of the second, unless it is the first again.
    pub(crate) other: Option<Request>,
    pub(crate) holds: Vec<&'a StepCall>,
    /// The calls before which the second is held instead, in further runs.
    pub(crate) holds_of_second: Vec<&'a StepCall>,
}

fn is_write(call: &StepCall) -> bool {
    if is_sql(call) {
        call.is_opaque || may_be_written_by(call).next().is_some()
    } else {
        is_mutating(call.seen.call.kind)
    }
}

/// The writes of a step without their values. Those that reads or timers make too are left out if it has others,
/// unless they save a whole row and only one reading route shares them.
pub(crate) fn writes_of<'a>(reference: &'a Reference, step: &'a Step) -> impl Iterator<Item = &'a StepCall> + Clone {
    let is_own = |call: &&StepCall| {
        let shape = &call.seen.call.shape;
        !reference.common_calls.contains(shape) && (!reference.of_suite.bookkeeping.contains(shape) || saves_row(call))
    };
    let writes = foreground(step).filter(|call| is_write(call));
    let has_own = writes.clone().any(|call| is_own(&call));
    writes.filter(move |call| if has_own { is_own(call) } else { is_sql(call) && !call.is_opaque })
}

/// The tables that a step changes with these writes.
fn tables_of(reference: &Reference, step: &Step) -> BTreeSet<String> {
    let key = |used: &TableUse| key_of(&used.table);
    if writes_of(reference, step).any(|call| call.is_opaque) {
        return changed_in(step).map(key).collect();
    }
    writes_of(reference, step).flat_map(may_be_written_by).map(key).collect()
}

/// What tells two uses of a route apart: their writes, and the members of their bodies.
fn kind_of<'a>(reference: &'a Reference, step: &'a Step) -> (&'a Arc<str>, BTreeSet<String>) {
    let body = step.text.as_ref().and_then(|text| serde_json::from_str::<serde_json::Map<_, _>>(&text.body).ok());
    let writes = writes_of(reference, step).map(|call| call.seen.call.shape.to_string());
    // Switching something on changes nothing if it is on already.
    let member = |(name, value): (String, serde_json::Value)| if value == false { format!("not {name}") } else { name };
    (reference.routes.of(step.route()), writes.chain(body.into_iter().flatten().map(member)).collect())
}

/// The writes of the first step that follow a call on which the second has an influence.
fn holds<'a>(reference: &'a Reference, first: &'a Step, second: &Step) -> Vec<&'a StepCall> {
    let writes: BTreeSet<_> = writes_of(reference, first).map(|call| call.seen.id).collect();
    let changed = tables_of(reference, second);
    let named: BTreeSet<String> = foreground(second).flat_map(|it| &it.tables).map(|it| key_of(&it.table)).collect();
    let depends = |call: &StepCall| {
        let is_read = call.seen.call.kind == CallKind::Read;
        if !is_sql(call) {
            return is_read && writes_of(reference, second).any(|it| it.seen.callee == call.seen.callee);
        }
        let is_own_read =
            is_read && std::ptr::eq(first, second) && !reference.common_calls.contains(&call.seen.call.shape);
        call.tables
            .iter()
            .any(|it| changed.contains(&key_of(&it.table)) || is_own_read && reference.tables.may_be_view(&it.table))
            || writes.contains(&call.seen.id) && may_be_written_by(call).any(|it| named.contains(&key_of(&it.table)))
    };
    let (mut holds, mut has_depended, mut has_checked) = (Vec::new(), false, false);
    for call in foreground(first) {
        // A request may write first, and then check a limit before it commits.
        let is_checked_commit = has_checked && call.seen.call.kind == CallKind::Commit;
        holds.extend((has_depended && (writes.contains(&call.seen.id) || is_checked_commit)).then_some(call));
        has_checked = !writes.contains(&call.seen.id) && !is_checked_commit && (has_checked || depends(call));
        has_depended = has_depended || depends(call);
    }
    if holds.len() > FIRST_HOLDS {
        holds.drain(FIRST_HOLDS..holds.len() - 1);
    }
    holds
}

/// Whether a step has a write before which a copy of it could overtake it.
pub(crate) fn may_race(reference: &Reference, step: &Step) -> bool {
    writes_of(reference, step).next().is_some() && !holds(reference, step, step).is_empty()
}

/// Whether a step may change something that existed before it.
fn touches_old_data(reference: &Reference, step: &Step, kinds: &[WriteKind]) -> bool {
    let is_of_kind = |call: &StepCall| may_be_written_by(call).any(|it| it.write.is_some_and(|it| kinds.contains(&it)));
    writes_of(reference, step).any(|call| !is_sql(call) || call.is_opaque || is_of_kind(call))
}

/// Whether a step reads a table, or from a store without SQL, to which the other writes.
fn reads_change_of(reference: &Reference, step: &Step, other: &Step) -> bool {
    let changed = tables_of(reference, other);
    let is_own_read =
        |it: &&StepCall| it.seen.call.kind == CallKind::Read && !reference.common_calls.contains(&it.seen.call.shape);
    foreground(step).filter(is_own_read).any(|call| {
        call.tables.iter().any(|it| changed.contains(&key_of(&it.table)))
            || !is_sql(call) && writes_of(reference, other).any(|it| it.seen.callee == call.seen.callee)
    })
}

/// Whether two requests may concern the same record.
fn share_identifier(one: &Request, other: &Request) -> bool {
    let names = |text: &Request, id: &str| {
        let mut words = text.body.split(|char: char| !char.is_alphanumeric() && !"-_".contains(char));
        text.identifiers().iter().any(|it| it.1 == id) || words.any(|word| word == id)
    };
    let (mine, theirs) = (one.identifiers(), other.identifiers());
    mine.is_empty()
        || theirs.is_empty()
        || mine.iter().any(|it| names(other, it.1))
        || theirs.iter().any(|it| names(one, it.1))
}

/// The requests that may race with the one at this position, the nearest first. Later ones precede earlier ones,
/// because these have had their effect already.
fn partners<'a>(
    reference: &'a Reference,
    index: usize,
    all: &[usize],
    usual: &[usize],
) -> Vec<(&'a Step, Partner, Request)> {
    let (steps, first) = (&reference.record.steps, &reference.record.steps[index]);
    let Some(own) = first.text.as_deref() else { return Vec::new() };
    let near = &all
        [all.partition_point(|&it| it + NEIGHBOURHOOD < index)..all.partition_point(|&it| it <= index + NEIGHBOURHOOD)];
    let mut near = near.to_vec();
    near.sort_by_key(|&other| (other < index, other.abs_diff(index)));
    let neighbour = |step: &'a Step| {
        let text = step.text.as_deref().filter(|text| share_identifier(own, text))?;
        Some((step, Partner::Neighbour, text.clone()))
    };
    let from_elsewhere = |step: &'a Step| Some((step, Partner::Moved, step.text.as_ref()?.moved_to(own)?));
    let others = near.iter().chain(usual).filter_map(|&other| from_elsewhere(&steps[other]));
    let (deletes, mut known) = (touches_old_data(reference, first, &[WriteKind::Delete]), BTreeSet::new());
    let is_worthwhile = |(step, partner, text): &(&'a Step, Partner, Request)| {
        // A request that only inserts can always count as the later one, unless each reads what the other writes.
        let is_skewed = || reads_change_of(reference, first, step) && reads_change_of(reference, step, first);
        let may_conflict = deletes
            || touches_old_data(reference, step, &[WriteKind::Update, WriteKind::Delete])
            || *partner == Partner::Neighbour && is_skewed();
        may_conflict
            && reference.has_same_server(step, first)
            && (&text.line, &text.body) != (&own.line, &own.body)
            && known.insert(kind_of(reference, step))
    };
    let all = near.iter().filter_map(|&other| neighbour(&steps[other])).chain(others).filter(is_worthwhile);
    all.map(|(step, partner, text)| (step, partner, text.with_preconditions_of(own))).collect()
}

/// Pairs each request that is refused with the last one before it whose change it has read.
fn at_limits<'a>(reference: &'a Reference, all: &[usize], usual: &[usize]) -> Vec<Pair<'a>> {
    let steps = &reference.record.steps;
    let examples: BTreeMap<_, _> =
        usual.iter().rev().map(|&it| (reference.routes.of(steps[it].route()), &steps[it])).collect();
    let pair = |(position, refused): (usize, &'a Step)| {
        let is_limit = |it: &Answer| {
            (it.blames_client() || matches!(it, Answer::Error | Answer::Http(429)))
                && !matches!(it, Answer::Http(401 | 404))
        };
        refused.answer.filter(is_limit)?;
        let (text, second) = (refused.text.as_deref()?, *examples.get(reference.routes.of(refused.route()))?);
        let earlier = all[..all.partition_point(|&it| it < position)].iter().rev();
        let mut near = earlier.take_while(|&&it| it + NEIGHBOURHOOD >= position);
        let &index = near.find(|&&it| {
            reads_change_of(reference, refused, &steps[it]) && reference.has_same_server(refused, &steps[it])
        })?;
        let own = steps[index].text.as_deref()?;
        let other =
            Some(text.clone().with_preconditions_of(own)).filter(|it| (&it.line, &it.body) != (&own.line, &own.body));
        if other.is_none() && usual.binary_search(&index).is_ok() {
            return None;
        }
        let holds = holds(reference, &steps[index], second);
        let holds_of_second = if other.is_some() { self::holds(reference, second, &steps[index]) } else { Vec::new() };
        Some(Pair { index, second, partner: Partner::Refused, other, holds, holds_of_second })
    };
    let mut counts = BTreeMap::new();
    let is_among_first = |pair: &Pair<'a>| {
        let count = counts.entry(pair.second.route()).or_insert(0);
        *count += 1;
        *count <= STEPS_OF_ROUTE
    };
    steps.iter().enumerate().filter_map(pair).filter(is_among_first).collect()
}

/// All pairs, in the order of their first requests.
pub(crate) fn pairs(reference: &Reference) -> Vec<Pair<'_>> {
    let steps = &reference.record.steps;
    let is_suitable = |step: &Step| {
        let is_plain =
            step.is_http1() && step.is_mutating() && step.has_succeeded() && !step.is_overlapped && !step.is_skipped();
        is_plain && writes_of(reference, step).next().is_some()
    };
    let all: Vec<usize> = (0..steps.len()).filter(|&index| is_suitable(&steps[index])).collect();
    let (mut kinds, mut usual) = (BTreeMap::<_, BTreeSet<_>>::new(), all.clone());
    usual.retain(|&index| {
        let (route, kind) = kind_of(reference, &steps[index]);
        let known = kinds.entry(route).or_default();
        known.len() < STEPS_OF_ROUTE && known.insert(kind)
    });
    let mut pairs = Vec::new();
    for &index in &usual {
        let first = &steps[index];
        let others = partners(reference, index, &all, &usual)
            .into_iter()
            .map(|(step, partner, text)| (step, partner, Some(text)));
        for (second, partner, other) in [(first, Partner::Itself, None)].into_iter().chain(others) {
            // At its own step, a later request meets the first one only after that has had its effect.
            let is_later = partner == Partner::Neighbour && second.request.id > first.request.id;
            let holds_of_second = if is_later { holds(reference, second, first) } else { Vec::new() };
            pairs.push(Pair { index, second, partner, other, holds: holds(reference, first, second), holds_of_second });
        }
    }
    pairs.extend(at_limits(reference, &all, &usual));
    pairs.retain(|pair| !pair.holds.is_empty() || !pair.holds_of_second.is_empty());
    pairs.sort_by_key(|pair| pair.index);
    pairs
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::reference;

    const EDIT: &str = "PUT /notes/# -> 200; api>db SELECT FROM notes; api>db UPDATE notes";

    /// For each pair, its first step, its second request and its holds.
    fn described(run: &str) -> Vec<String> {
        let reference = reference(run);
        let describe = |Pair { index, other, holds, holds_of_second, .. }: &Pair<'_>| {
            let holds =
                Vec::from_iter(holds.iter().chain(holds_of_second).map(|call| &*call.seen.call.shape)).join(", ");
            format!(
                "{index} with {}: {holds}",
                other.as_ref().map_or("itself", |it| it.line.trim_end_matches(" HTTP/1.1"))
            )
        };
        pairs(&reference).iter().map(describe).collect()
    }

    #[test]
    fn ten_times_the_routes_give_about_ten_times_the_pairs() {
        let resource = |number: u8| {
            let name = format!("t{}{}", char::from(b'a' + number / 10), char::from(b'a' + number % 10));
            let reads = format!("api>db SELECT FROM users; api>db SELECT FROM {name}");
            format!(
                "POST /{name} -> 201; {reads}; api>db INSERT INTO {name}
                 PUT /{name}/# -> 200; {reads}; api>db UPDATE {name}
                 DELETE /{name}/# -> 200; {reads}; api>db DELETE FROM {name};"
            )
        };
        let [few, many] = [5, 50].map(|count| described(&String::from_iter((0..count).map(resource))).len());
        assert!(few >= 15 && many <= 10 * few, "{few} and {many}");
    }

    #[test]
    fn a_write_is_held_only_after_a_call_that_the_other_request_influences() {
        assert_eq!(described(EDIT), ["0 with itself: UPDATE notes"]);
        let unrelated = "PUT /notes/# -> 200; api>db SELECT FROM users; api>db UPDATE notes";
        let after_insert = described(&format!("POST /users -> 201; api>db INSERT INTO users; {unrelated}"));
        assert_eq!(after_insert, ["0 with PUT /notes/1: UPDATE notes"], "it has read what the other one writes");
        assert_eq!(described(unrelated), ["0 with itself: UPDATE notes"], "users may be a view");
        let checks_last = "POST /a -> 201; api>db INSERT INTO a [uncommitted]; api>db SELECT FROM a; api>db COMMIT";
        assert_eq!(described(checks_last), ["0 with itself: COMMIT"]);
        assert_eq!(described("PUT /a -> 200; api>redis GET n; api>redis SET n"), ["0 with itself: SET n"]);
        let many = format!("{EDIT}; api>db UPDATE a; api>db UPDATE b; api>db UPDATE c; api>db UPDATE d");
        assert_eq!(described(&many), ["0 with itself: UPDATE notes, UPDATE a, UPDATE b, UPDATE d"]);
    }

    #[test]
    fn a_request_for_another_record_is_moved_to_that_of_the_first() {
        let with = |request: &str| described(&format!("{EDIT}; {request}; api>db DELETE FROM notes"));
        assert_eq!(with("DELETE /notes/# -> 200 [id 7]")[1], "0 with DELETE /notes/1: UPDATE notes");
        assert_eq!(with("DELETE /books/# -> 200 [id 7]").len(), 1);
        assert_eq!(with("DELETE /books/# -> 200")[1], "0 with DELETE /books/1: UPDATE notes");
    }

    #[test]
    fn a_refused_request_races_with_the_one_that_has_reached_the_limit() {
        let book = |id: u32| format!("POST /days/# -> 201 [id {id}]; api>db SELECT FROM b; api>db INSERT INTO b");
        let run = format!("{}; {}; POST /days/# -> 409 [id 3]; api>db SELECT FROM b", book(1), book(2));
        assert_eq!(
            described(&run),
            ["0 with itself: INSERT INTO b", "1 with POST /days/3: INSERT INTO b, INSERT INTO b"]
        );
        assert_eq!(described(&run.replace("409", "404")).len(), 1);
    }

    #[test]
    fn requests_that_read_what_the_other_inserts_race_and_either_is_held() {
        let add = |own: &str, other: &str| {
            format!("POST /{own} -> 201; api>db SELECT FROM {other}; api>db INSERT INTO {own}")
        };
        let expected = ["0 with POST /b: INSERT INTO a, INSERT INTO b", "1 with POST /a: INSERT INTO b"];
        assert_eq!(described(&format!("{}; {}", add("a", "b"), add("b", "a"))), expected);
    }

    #[test]
    fn a_statement_that_a_get_makes_too_is_held_if_it_is_the_only_write() {
        assert_eq!(
            described(&format!("{EDIT}; GET /notes -> 200; api>db UPDATE notes")),
            ["0 with itself: UPDATE notes"]
        );
    }

    #[test]
    fn equal_requests_and_those_that_only_insert_add_no_pair() {
        assert_eq!(described(&format!("{EDIT}; {EDIT}; POST /notes -> 201; api>db INSERT INTO notes")).len(), 1);
    }
}
