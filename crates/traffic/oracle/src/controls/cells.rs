//! Chooses the values that are compared, and says why if the effect of a request is not among them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::harmless::{is_revision, is_time};
use crate::record::Played;
use crate::results::Unjudged;
use crate::rows::{ABSENT, PRESENT, Row, Rows, State, TIME, hash_of_key, is_same, with_hashes};
use crate::script::{Cell, Expected, Place, Reading, Script};

/// How many cells of old rows are compared. A request may update every row of a table.
const MOST_CELLS: usize = 200;
/// The value of a cell of new rows if there are none.
const NO_ROWS: &str = "[]";

type ByKey = BTreeMap<String, Row>;

impl Cell {
    fn new(table: &Arc<str>, place: Place, before: &str) -> Self {
        let (is_number, before) = match &place {
            Place::Column(_, column) => (!is_time(column), with_hashes(column, before)),
            Place::New(column) => (!is_time(column), before.to_owned()),
            _ => (false, before.to_owned()),
        };
        Self { table: table.clone(), place, before, is_number, is_hashed: true }
    }

    pub(crate) fn is_changed(&self, value: &str) -> bool {
        !is_same(&self.before, value)
    }
}

/// The cells of old rows that differ in any of the others.
fn of_old_rows(table: &Arc<str>, rows: &Rows, others: &[&ByKey]) -> Vec<Cell> {
    let mut cells = Vec::new();
    for (key, row) in rows.by_key.iter().flatten() {
        let is_deleted = others.iter().any(|rows| !rows.contains_key(key));
        cells.extend(is_deleted.then(|| Cell::new(table, Place::Row(rows.stored_key(key)), PRESENT)));
        // An answer may gain members.
        let columns: BTreeSet<&Arc<str>> =
            others.iter().filter_map(|it| it.get(key)).chain([row]).flat_map(Row::keys).collect();
        for column in columns {
            let value = row.get(column).map_or(ABSENT, String::as_str);
            let is_changed = others.iter().filter_map(|it| it.get(key)?.get(column)).any(|it| !is_same(it, value));
            cells.extend(
                is_changed.then(|| Cell::new(table, Place::Column(rows.stored_key(key), column.clone()), value)),
            );
        }
    }
    cells
}

/// One cell for each column of the rows that the others have gained.
fn of_new_rows(table: &Arc<str>, rows: &ByKey, others: &[&ByKey]) -> Vec<Cell> {
    let new = others.iter().copied().flatten().filter(|(key, _)| !rows.contains_key(*key));
    let columns: BTreeSet<&Arc<str>> = new.flat_map(|(_, row)| row.keys()).collect();
    columns.into_iter().map(|column| Cell::new(table, Place::New(column.clone()), NO_ROWS)).collect()
}

/// The columns in which old rows of a table differ, each with a new value.
pub(super) fn changed_columns<'a>(table: &str, before: &State, after: &'a State) -> BTreeMap<&'a str, &'a str> {
    let old = before.tables.get(table).and_then(|rows| rows.by_key.as_ref());
    let mut changed = BTreeMap::new();
    for (key, row) in after.tables.get(table).into_iter().flat_map(|rows| &rows.by_key).flatten() {
        let differs = |(column, value): &(&Arc<str>, &String)| {
            old.and_then(|old| old.get(key)?.get(*column)).is_some_and(|old| old != *value)
        };
        changed.extend(row.iter().filter(differs).map(|(column, value)| (&**column, value.as_str())));
    }
    changed
}

impl Script {
    fn is_compared(&self, Cell { table, place, .. }: &Cell) -> bool {
        let Some(table) = self.table(table) else { return matches!(self.reading, Reading::Answers(_)) };
        let is_ignored = |column: &str| table.ignored.contains(&column.to_ascii_lowercase());
        match place {
            Place::Count | Place::Calls => table.is_counted,
            Place::Row(_) => !table.is_purged,
            Place::Column(_, column) => !is_ignored(column),
            Place::New(column) => !table.is_purged && !is_ignored(column),
        }
    }

    /// The cells that differ in any of these states, and the counts. There are no values yet.
    pub(super) fn cells(&self, before: &State, after: &[&State]) -> Expected {
        let mut expected = Expected::default();
        let (mut counts, mut new) = (Vec::new(), Vec::new());
        for (table, rows) in &before.tables {
            let Some(others) = after.iter().map(|it| it.tables.get(table)).collect::<Option<Vec<_>>>() else {
                continue;
            };
            counts.push(Cell::new(table, Place::Count, &rows.count.to_string()));
            let others: Option<Vec<&ByKey>> = others.iter().map(|it| it.by_key.as_ref()).collect();
            let Some((by_key, others)) = rows.by_key.as_ref().zip(others) else { continue };
            expected.cells.extend(of_old_rows(table, rows, &others));
            let of_new = of_new_rows(table, by_key, &others);
            if !of_new.is_empty() {
                let keys: BTreeSet<u32> = by_key.keys().map(|key| hash_of_key(key)).collect();
                expected.old_rows.insert(table.clone(), keys.into_iter().collect());
            }
            new.extend(of_new);
        }
        expected.cells.retain(|cell| self.is_compared(cell));
        expected.cells.truncate(MOST_CELLS);
        expected.cells.extend(counts.into_iter().chain(new).filter(|cell| self.is_compared(cell)));
        expected.cells.extend(self.counted_calls.iter().map(|call| Cell::new(call, Place::Calls, "0")));
        expected
    }

    /// Whether the first request changes no cell but those of logs and revisions, which only record that it was made.
    fn shows_only_records(&self, expected: &Expected) -> bool {
        let is_record = |Cell { table, place, .. }: &Cell| match place {
            Place::Column(_, column) => is_revision(column) || is_time(column),
            _ => self.is_log(table, expected),
        };
        let values = expected.alone.iter().take(1).flat_map(|once| &once.values);
        expected.cells.iter().zip(values).all(|(cell, value)| is_record(cell) || !cell.is_changed(value))
    }

    /// Why the cells do not show what the first request does.
    pub(super) fn blind_spot(&self, before: &State, once: &Played, expected: &Expected) -> Option<Unjudged> {
        let Reading::Rows { tables, .. } = &self.reading else {
            return (!expected.shows_change()).then_some(Unjudged::Unread);
        };
        let written =
            || tables.iter().map(|it| &it.table.name).filter(|it| once.written.contains_key(&it.to_lowercase()));
        let is_empty =
            |name| [before, &once.state].iter().all(|it| it.tables.get(name).is_some_and(|it| it.count == 0));
        let is_updated = |name: &Arc<str>| once.written.get(&name.to_lowercase()) == Some(&true);
        if written().any(|name| is_empty(name) && (is_updated(name) || !expected.shows_change())) {
            return Some(Unjudged::HiddenRows);
        }
        if !self.unchecked_tables(once).is_empty() {
            return Some(Unjudged::UnreadableTable);
        }
        let ignored = Vec::from_iter(written().flat_map(|name| changed_columns(name, before, &once.state)));
        let has_ignored_value = ignored
            .iter()
            .any(|(column, value)| once.state.normalised(value, column, "") != TIME && !is_revision(column));
        if expected.shows_change() {
            return (has_ignored_value && self.shows_only_records(expected)).then_some(Unjudged::Bookkeeping);
        }
        let has_other_rows = written()
            .any(|name| before.tables.get(name).map(|it| it.count) != once.state.tables.get(name).map(|it| it.count));
        if has_other_rows || ignored.iter().any(|(column, value)| once.state.normalised(value, column, "") != TIME) {
            return Some(Unjudged::Bookkeeping);
        }
        ignored.is_empty().then_some(if once.written.is_empty() { Unjudged::Opaque } else { Unjudged::Unchanged })
    }
}
