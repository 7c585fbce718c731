//! Compares the result of a race with those of its serial orders, in everything that a user can notice.

use std::collections::BTreeSet;

use seedstorm_wire::{Answer, CallKind, WriteKind};

use crate::comparison::Comparison;
use crate::experiment::UsualWrite;
use crate::harmless::{self, Harmless};
use crate::lanes::named_by;
use crate::record::Played;
use crate::rows::{ABSENT, NULL, TIME, are_same, is_same, items};
use crate::script::{Cell, Control, Expected, Place, Script};

/// What no serial order explains.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Difference {
    /// The position of the cell that shows it best.
    pub(crate) cell: usize,
    /// Whether the values are those of an order that refuses one of the requests, although both have succeeded.
    pub(crate) is_second_success: bool,
    pub(crate) harmless: Option<Harmless>,
}

/// A race that has been played to its end.
pub(crate) struct Race<'a> {
    run: Comparison<'a>,
    pub(crate) script: &'a Script,
    pub(crate) played: &'a Played,
    pub(crate) values: Vec<String>,
    pub(crate) expected: &'a Expected,
}

/// Whether a worker writes for the step, and has neither added rows nor changed an amount too often.
fn is_recognised_by_worker(run: Comparison<'_>) -> bool {
    let writes = || run.usual.writes.iter().filter(|write| write.is_background);
    let adds = |write: &UsualWrite| write.kind == WriteKind::Insert || write.accumulates();
    writes().next().is_some() && !writes().any(|write| adds(write) && run.count_in(run.step, write) > write.count)
}

fn count(value: &str) -> usize {
    value.parse().unwrap_or_default()
}

fn distinct(value: &str) -> usize {
    items(value).into_iter().collect::<BTreeSet<_>>().len()
}

impl<'a> Race<'a> {
    pub(crate) fn of(run: Comparison<'a>) -> Option<Self> {
        let ((played, values, expected), script) = (run.outcome()?, run.experiment.script()?);
        (played.said.len() == 2 && script.sends.len() == 2).then_some(Self { run, script, played, values, expected })
    }

    pub(crate) fn is_with_itself(&self) -> bool {
        self.script.sends[0] == self.script.sends[1]
    }

    /// The route of the request that is held, or of the other one.
    pub(crate) fn route(&self, request: usize) -> &'a str {
        self.script.sends[request].other.as_ref().map_or(&self.run.experiment.route, |it| &it.route)
    }

    /// Whether a request has got an answer of success that it also gets without the race. A form that is shown again
    /// after a conflict has the status 200.
    pub(crate) fn has_succeeded(&self, request: usize) -> bool {
        let (Expected { allowed, alone, .. }, said) = (self.expected, &self.played.said[request]);
        let places = (0..2).filter(|&place| place == request || self.is_with_itself());
        let in_turn = places.flat_map(|place| allowed.iter().map(move |order| (order, place)));
        let usual = in_turn.chain(alone.get(request).map(|once| (once, 0)));
        usual.clone().any(|(run, place)| run.answers.get(place) == Some(&said.answer))
            && said.is_success(usual.filter_map(|(run, place)| run.said.get(place)))
    }

    /// The answer with which an order refuses a request. An unusual body is a refusal if the request has no effect.
    pub(crate) fn refusal_in(&self, order: &Control) -> Option<Answer> {
        let is_refused = |request: &usize| match (order.said.get(*request), &self.expected.alone[..]) {
            (Some(said), alone @ [_, _]) if said.answer.is_success() => {
                !said.is_success(&alone[*request].said) && are_same(&order.values, &alone[1 - request].values)
            }
            _ => order.answers.get(*request).is_some_and(|answer| !answer.is_success()),
        };
        (0..2).find(is_refused).and_then(|request| order.answers.get(request).copied())
    }

    /// The positions of the cells in which the result differs from an order.
    pub(crate) fn differences<'b>(&'b self, order: &'b Control) -> impl Iterator<Item = usize> + 'b {
        (0..self.values.len()).filter(|&index| {
            let (cell, now, serial) = (&self.expected.cells[index], &self.values[index], &order.values[index]);
            let is_purged = self.script.table(&cell.table).is_some_and(|it| it.is_purged);
            match cell.place {
                // Another cell has the number of rows.
                Place::New(_) if items(now).len() != items(serial).len() => false,
                _ if is_purged && [now, serial].iter().any(|value| *value == ABSENT) => false,
                _ => !is_same(now, serial),
            }
        })
    }

    /// Whether a cell has an amount that the application has computed.
    fn is_amount(&self, index: usize) -> bool {
        let (Cell { place, .. }, value) = (&self.expected.cells[index], &self.values[index]);
        matches!(place, Place::Column(_, column) if harmless::is_quantity(column)) && value.parse::<f64>().is_ok()
    }

    fn is_flag(&self, index: usize) -> bool {
        let Cell { place, before, .. } = &self.expected.cells[index];
        let before = if before == NULL { "0" } else { before };
        matches!(place, Place::Column(_, column) if harmless::is_flag(column, [before, &self.values[index]]))
    }

    /// Whether each request changes an amount by a step of its own, so that both orders give the sum of the steps.
    pub(crate) fn adds_up(&self, index: usize) -> bool {
        let number = |value: &str| if value == NULL { Some(0.0) } else { value.parse::<f64>().ok() };
        let step = |it: &Control| Some(number(&it.values[index])? - number(&self.expected.cells[index].before)?);
        let sum: Option<f64> = self.expected.alone.iter().map(step).sum();
        let is_sum = |order: &Control| step(order).zip(sum).is_some_and(|(both, sum)| (both - sum).abs() < 1e-6);
        self.is_amount(index) && self.expected.allowed.iter().all(is_sum)
    }

    /// The cells that show a difference. For each order, one of the first two has a value that this does not give.
    pub(crate) fn telling_cells(&self, Difference { cell, .. }: Difference) -> Vec<usize> {
        let serious = |order: &'a Control| self.differences(order).filter(move |&it| self.excuse(it, order).is_none());
        let explaining = self.expected.allowed.iter().filter(|order| self.differences(order).all(|it| it != cell));
        let mut cells = vec![cell];
        cells.extend(explaining.filter_map(|order| self.clearest(serious(order))));
        let others: BTreeSet<usize> = self.expected.allowed.iter().flat_map(serious).collect();
        let others = Vec::from_iter(others.into_iter().filter(|it| !cells.contains(it)));
        [cells, others].concat()
    }

    /// Whether a POST is made more often than both requests make it when each is alone.
    fn is_retried(&self, index: usize) -> bool {
        let alone: usize = self.expected.alone.iter().map(|once| count(&once.values[index])).sum();
        self.expected.cells[index].table.contains("POST ") && alone > 0 && count(&self.values[index]) > alone
    }

    /// Why it does not matter that a cell differs from an order.
    fn excuse(&self, index: usize, order: &Control) -> Option<Harmless> {
        let cell = &self.expected.cells[index];
        let is_unread = self.script.table(&cell.table).is_some_and(|it| it.is_unread);
        // A new version sets a column that closes the previous one.
        let closes_record =
            self.expected.records.contains(&cell.table) && (cell.before == NULL || !self.is_amount(index));
        match &cell.place {
            Place::Calls if self.is_retried(index) => Some(Harmless::Retried),
            Place::Calls => {
                let is_repeatable = harmless::is_repeatable(&cell.table) || is_recognised_by_worker(self.run);
                is_repeatable.then_some(Harmless::Repeatable)
            }
            _ if self.expected.is_invisible => Some(Harmless::Deleted),
            Place::Count | Place::New(_) if self.script.is_log(&cell.table, self.expected) => Some(Harmless::Log),
            Place::Column(..) if closes_record => Some(Harmless::Log),
            Place::Column(_, column) if harmless::is_revision(column) => Some(Harmless::Revision),
            Place::New(column) if harmless::is_position(column) => Some(Harmless::Position),
            Place::New(_) if distinct(&self.values[index]) >= distinct(&order.values[index]) => {
                Some(Harmless::NewValues)
            }
            Place::Column(..) | Place::New(_) if is_unread && !self.is_amount(index) => Some(Harmless::Unread),
            _ => None,
        }
    }

    /// The same if a request has been refused. It may leave rows, but must not have made a call that cannot be undone.
    fn excuse_of_refused(&self, index: usize, order: &Control) -> Option<Harmless> {
        let most = self.expected.allowed.iter().map(|it| count(&it.values[index])).max().unwrap_or_default();
        let is_surplus = self.expected.cells[index].place == Place::Calls
            && count(&self.values[index]) > count(&order.values[index]);
        // A further kind of call may be a refund.
        let may_be_undone = self.played.state.calls.keys().any(|call| !self.script.counted_calls.contains(call));
        let is_doubled = is_surplus && count(&self.values[index]) > most && !may_be_undone;
        if is_doubled { self.excuse(index, order) } else { Some(Harmless::Refused) }
    }

    /// How many orders give the value of a cell.
    pub(crate) fn orders_with(&self, index: usize) -> usize {
        self.expected.allowed.iter().filter(|order| self.differences(order).all(|it| it != index)).count()
    }

    /// Of these cells, the one that says most. Each value may be right for one order, although no order gives all.
    fn clearest(&self, cells: impl Iterator<Item = usize>) -> Option<usize> {
        cells.min_by_key(|&index| {
            let cell = &self.expected.cells[index];
            let is_unread = self.script.table(&cell.table).is_some_and(|it| it.is_unread);
            // A duplicate has children too, but the requests have looked only for the parent.
            let mut reads = self.run.step.activity.calls.iter().filter(|call| call.seen.call.kind == CallKind::Read);
            let is_checked = reads.any(|call| named_by(call).contains(&cell.table.to_lowercase()));
            (
                is_unread || matches!(cell.place, Place::New(_) | Place::Calls),
                self.orders_with(index),
                !is_checked,
                index,
            )
        })
    }

    /// Returns `None` if an order explains the result.
    pub(crate) fn difference(&self) -> Option<Difference> {
        let Expected { allowed, alone, .. } = self.expected;
        let (orders, have_succeeded): (Vec<&Control>, bool) = match [0, 1].map(|request| self.has_succeeded(request)) {
            [true, true] => (allowed.iter().collect(), true),
            [false, false] => return None,
            [_, is_second] => (allowed.iter().chain([alone.get(usize::from(is_second))?]).collect(), false),
        };
        let excuse = |index, order| {
            if have_succeeded { self.excuse(index, order) } else { self.excuse_of_refused(index, order) }
        };
        let serious = |&order: &&'a Control| self.differences(order).filter(move |&it| excuse(it, order).is_none());
        let close: Vec<&Control> = orders.iter().copied().filter(|order| serious(order).next().is_none()).collect();
        if close.is_empty() {
            let cell = self.clearest(orders.iter().flat_map(serious))?;
            return Some(Difference { cell, is_second_success: false, harmless: None });
        }
        let refusals: Option<Vec<Answer>> = close.iter().map(|order| self.refusal_in(order)).collect();
        let second_success = refusals.filter(|_| have_succeeded).and_then(|all| self.second_success(all[0]));
        let closest = close.into_iter().min_by_key(|order| self.differences(order).count())?;
        let minor = self.clearest(self.differences(closest)).map(|cell| Difference {
            cell,
            is_second_success: false,
            harmless: excuse(cell, closest),
        });
        second_success.filter(|it| it.harmless.is_none() || minor.is_none()).or(minor)
    }

    /// Judges two requests that have both succeeded, and have left what an order leaves that refuses one.
    fn second_success(&self, refusal: Answer) -> Option<Difference> {
        let (Expected { cells, alone, .. }, values) = (self.expected, &self.values);
        let is_usual =
            |request: usize| alone.get(request).is_some_and(|it| self.played.said[request].is_like(&it.said[0]));
        // Removing something twice is harmless, and so is a change just before a removal.
        if !(0..2).all(|request| is_usual(request) && !self.route(request).starts_with("DELETE ")) {
            return None;
        }
        let changed_by =
            |once: &'a Control| (0..cells.len()).filter(|&index| cells[index].is_changed(&once.values[index]));
        let matters = |&index: &usize| match &cells[index].place {
            _ if self.expected.records.contains(&cells[index].table) => false,
            Place::Column(_, column) => !harmless::is_revision(column) && values[index] != TIME,
            Place::Row(_) | Place::Count => !self.script.is_log(&cells[index].table, self.expected),
            Place::New(_) | Place::Calls => false,
        };
        let changed: Vec<usize> = changed_by(&alone[0]).filter(matters).collect();
        let is_lost = |once: &Control, index: usize| {
            matches!(cells[index].place, Place::Column(..)) && !is_same(&once.values[index], &values[index])
        };
        let lost = alone.iter().find_map(|once| changed_by(once).filter(matters).find(|&index| is_lost(once, index)));
        // A flag or a row would show that the second request only wants what the first has done.
        let is_computed = |&index: &usize| {
            self.is_amount(index) && !self.is_flag(index) && !self.played.state.has_sent(&values[index])
        };
        let takes_amount = !changed.is_empty() && changed.iter().all(is_computed);
        let has_precondition = matches!(refusal, Answer::Http(412 | 428))
            || refusal == Answer::Http(409) && self.played.state.requests.split('"').any(harmless::is_revision);
        let cell = lost.or(changed.first().copied()).or(changed_by(&alone[0]).next())?;
        let harmless = (lost.is_none() && !takes_amount && !has_precondition).then_some(Harmless::SameWish);
        Some(Difference { cell, is_second_success: true, harmless })
    }
}

#[cfg(test)]
mod tests;
