//! `lost_update`: two requests run at the same time, and their result is that of neither order. If the difference is
//! usually harmless, that is the warning `minor_difference`.

use std::collections::BTreeSet;

use super::{Objection, describe_cell, describe_values, remedy};
use crate::comparison::Comparison;
use crate::lanes::Lanes;
use crate::results::{self, Rule};
use crate::script::{Cell, Place};
use crate::serial::{Difference, Race};
use seedstorm_model::label::Label;
use seedstorm_model::race::{RaceResult, RaceView, Sent};

/// How many values a view compares.
const MOST_SUBJECTS: usize = 6;

pub(super) fn check(run: Comparison<'_>) -> Option<Objection> {
    let race = Race::of(run)?;
    let difference = race.difference()?;
    let cell = &race.expected.cells[difference.cell];
    let is_of_count = cell.place == Place::Count;
    let is_refused = race.expected.allowed[0].answers.iter().any(|answer| answer.blames_client());
    // `request_race` reports two equal requests that both succeed although only one should.
    let is_reported = !difference.is_second_success && difference.harmless.is_none();
    if is_reported && race.is_with_itself() && is_of_count && is_refused && run.usual.adds_rows() {
        return None;
    }
    let (objection, routes) = objection(run, &race, difference);
    let mut cells = race.telling_cells(difference);
    cells.truncate(MOST_SUBJECTS);
    let damaged = cells.iter().take(2).map(|&index| race.expected.cells[index].table.to_lowercase());
    let (lanes, other_route) = (Lanes::of(run, damaged.collect(), columns(&race, &cells)), routes[1].clone());
    let view = with_results(lanes.view(routes), &race, &cells);
    let mut objection = objection
        .line(Label::Columns.name(), statements(&view))
        .line(Label::Result.name(), result(&race, difference, &view))
        .line(Label::Allowed.name(), allowed(&race, difference, &view));
    objection.finding.view = Some(view);
    if let Some(harmless) = difference.harmless {
        return Some(objection.variant(harmless.reason().to_owned()));
    }
    let mut objection = objection.variant(format!("{} with {other_route}", cell.table));
    objection.finding.details.extend(remedy::of_cell(&race, &lanes, difference.cell).map(|it| Label::Remedy.row(it)));
    let damaged = race.expected.allowed.iter().flat_map(|order| race.differences(order));
    let mut other_tables: BTreeSet<&str> = damaged.map(|index| &*race.expected.cells[index].table).collect();
    other_tables.remove(&*cell.table);
    let (table, other_tables) = (cell.table.to_string(), other_tables.into_iter().map(str::to_owned).collect());
    let column = columns(&race, &[difference.cell]).pop();
    objection.finding.race =
        Some(results::Race { table, is_of_count, column, other_route, other_tables, is_visible: false });
    Some(objection)
}

/// The objection without details, and the routes of both requests. It is about the one that is held.
fn objection(run: Comparison<'_>, race: &Race<'_>, difference: Difference) -> (Objection, [String; 2]) {
    let Cell { table, place, .. } = &race.expected.cells[difference.cell];
    let (rule, summary) = match difference.harmless {
        Some(it) => {
            (Rule::MinorDifference, format!("two requests at once differ from both orders, but {}", it.reason()))
        }
        None if difference.is_second_success => {
            (Rule::LostUpdate, "two requests at once both succeed, but only one takes effect".to_owned())
        }
        None if *place == Place::Calls => {
            (Rule::LostUpdate, format!("two requests at once make a wrong number of calls to {table}"))
        }
        None => (Rule::LostUpdate, format!("two requests at once leave wrong data in {table}")),
    };
    let mut objection = Objection::new(rule, run, summary);
    let finding = &mut objection.finding;
    let routes = [0, 1]
        .map(|request| race.route(request))
        .map(|it| if *it == *run.experiment.route { &finding.route } else { it }.to_owned());
    if routes[0] != finding.route {
        (finding.route, finding.other_routes, finding.family) = (routes[0].clone(), Vec::new(), None);
    }
    (objection, routes)
}

fn refuses_one(race: &Race<'_>) -> bool {
    race.expected.allowed.iter().all(|order| race.refusal_in(order).is_some())
}

fn columns(race: &Race<'_>, cells: &[usize]) -> Vec<String> {
    let column = |&index: &usize| match &race.expected.cells[index].place {
        Place::Column(_, column) | Place::New(column) => Some(column.to_string()),
        _ => None,
    };
    cells.iter().take(2).filter_map(column).collect()
}

/// Adds the answers and these cells, for the race and for each order.
fn with_results(mut view: RaceView, race: &Race<'_>, cells: &[usize]) -> RaceView {
    let orders = &race.expected.allowed;
    let sent = if race.is_with_itself() { &[Sent::InTurn][..] } else { &[Sent::AThenB, Sent::BThenA] };
    let serial = sent.iter().zip(orders).map(|(&sent, order)| (sent, order.answers.clone()));
    for (sent, answers) in [(Sent::Together, race.played.answers())].into_iter().chain(serial) {
        let answers = [0, 1].map(|request| answers.get(request).copied().unwrap_or_default().to_string());
        view.results.push(RaceResult { sent, answers, values: Vec::new() });
    }
    for &index in cells {
        let values = [&race.values].into_iter().chain(orders.iter().map(|order| &order.values));
        let cell = &race.expected.cells[index];
        let values = describe_values(cell, &Vec::from_iter(values.map(|it| &*it[index])));
        view.results.iter_mut().zip(values).for_each(|(result, value)| result.values.push(value));
        view.subjects.push(describe_cell(cell));
    }
    view
}

fn statements(view: &RaceView) -> String {
    let lines = view.calls.iter().map(|call| format!("{}: {}", if call.is_of_second { "B" } else { "A" }, call.text));
    Vec::from_iter(lines).join("\n")
}

/// Whether the value of the clearest cell is that of one order, and another value that of the other.
fn is_mixed(race: &Race<'_>, difference: Difference, view: &RaceView) -> bool {
    !difference.is_second_success && race.orders_with(difference.cell) > 0 && view.subjects.len() > 1
}

fn result(race: &Race<'_>, difference: Difference, view: &RaceView) -> String {
    let values = view.subjects.iter().zip(&view.results[0].values).map(|(name, value)| format!("{name} is {value}"));
    Vec::from_iter(values.take(if is_mixed(race, difference, view) { 2 } else { 1 })).join(", and ")
}

/// What the serial orders give.
fn allowed(race: &Race<'_>, difference: Difference, view: &RaceView) -> String {
    let count = if is_mixed(race, difference, view) { 2 } else { 1 };
    let [one, another] = [1, view.results.len() - 1].map(|order| view.results[order].values[..count].join(" and "));
    let values = if race.is_with_itself() {
        format!("{one} if B follows A")
    } else if one == another {
        format!("{one}, in either order")
    } else {
        format!("{one} after A then B, and {another} after B then A")
    };
    // A counter may differ only because both requests have passed a check.
    if !(0..2).all(|request| race.has_succeeded(request)) {
        let [first, second] = [0, 1].map(|request| race.played.said[request].answer);
        format!("{values}; here A gets {first}, and B {second}")
    } else if difference.is_second_success || refuses_one(race) {
        format!("{values}; then only one request succeeds, but here both do")
    } else {
        values
    }
}

#[cfg(test)]
mod tests;
