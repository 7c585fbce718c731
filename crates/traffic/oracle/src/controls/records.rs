//! Finds the tables whose new rows only record a request, such as versions of a row or an audit log.
//!
//! Their names say nothing: `payout_log` may move money, and `package_versions` is real data. So a table must be one
//! that no other request reads, and its rows must either copy a row that the request has changed, or have no amount.

use std::sync::Arc;

use crate::harmless::{is_quantity, is_reference, is_time};
use crate::rows::{NULL, Row, State, flattened};
use crate::script::{ComparedTable, Reading, Script};

/// An old row that a request has changed or deleted.
struct Change<'a> {
    key: &'a str,
    old: &'a Row,
    new: Option<&'a Row>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Content {
    /// It has all values of a changed row.
    Copy,
    /// It has words, or a changed value.
    Description,
    /// It has only identifiers and times.
    Bare,
    /// It has a number of its own, which may be money.
    Amount,
}

/// The values of a row without its references and times.
fn data(row: &Row) -> impl Iterator<Item = (&str, &str)> {
    let all = row.iter().map(|(column, value)| (&**column, &**value));
    all.filter(|&(column, value)| value != NULL && !is_reference(column) && !is_time(column))
}

impl Change<'_> {
    fn is_copied_by(&self, copy: &Row) -> bool {
        let copies = |source: &Row| {
            let has = |(column, value): (&str, &str)| {
                copy.iter().any(|(name, it)| name.rsplit('.').next() == Some(column) && it == value)
            };
            data(source).next().is_some() && data(source).all(has)
        };
        copies(self.old) || self.new.is_some_and(copies)
    }

    /// Whether a value of another row is about a changed column, as `old_price` is, or any value beside `price`.
    fn explains(&self, column: &str, row: &Row) -> bool {
        let mut changed = self.old.iter().filter(|&(name, old)| self.new.is_some_and(|new| new.get(name) != Some(old)));
        changed.any(|(name, _)| column.contains(&**name) || row.values().any(|value| **value == **name))
    }
}

fn changes<'a>(before: &'a State, after: &'a State, except: &str) -> Vec<Change<'a>> {
    let mut all = Vec::new();
    for (table, rows) in before.tables.iter().filter(|(table, _)| ***table != *except) {
        if let Some((old, new)) = rows.by_key.as_ref().zip(after.tables.get(table).and_then(|it| it.by_key.as_ref())) {
            all.extend(old.iter().map(|(key, old)| Change { key, old, new: new.get(key) }));
        }
    }
    all.retain(|change| change.new != Some(change.old));
    all
}

fn content(key: &str, row: &Row, changes: &[Change<'_>]) -> Content {
    let row = &flattened(row);
    if changes.iter().any(|change| change.is_copied_by(row)) {
        return Content::Copy;
    }
    let keys = || changes.iter().map(|change| change.key).chain([key]).flat_map(|key| key.split(", "));
    let own = || data(row).filter(|&(_, value)| keys().all(|part| part != value));
    let is_amount = |(column, value): (&str, &str)| {
        value.parse::<f64>().is_ok() && is_quantity(column) && !changes.iter().any(|it| it.explains(column, row))
    };
    if own().any(is_amount) { Content::Amount } else { own().next().map_or(Content::Bare, |_| Content::Description) }
}

impl Script {
    /// The tables whose new rows only record its requests. The first of these states that has such rows decides.
    pub(super) fn records(&self, before: &State, after: &[&State]) -> Vec<Arc<str>> {
        let Reading::Rows { tables, .. } = &self.reading else { return Vec::new() };
        let content_of = |table: &ComparedTable| {
            let name = &table.table.name;
            after.iter().find_map(|state| {
                let (new, changes) =
                    (state.tables.get(name)?.since(before.tables.get(name)?), changes(before, state, name));
                new.into_iter().map(|(key, row)| content(key, row, &changes)).max()
            })
        };
        let contents = Vec::from_iter(tables.iter().filter(|it| it.is_private).map(|it| (it, content_of(it))));
        // Mappers that keep versions number their transactions in a further table.
        let has_copy = contents.iter().any(|(_, content)| *content == Some(Content::Copy));
        let is_record = |&&(table, content): &&(&ComparedTable, Option<Content>)| match content {
            Some(Content::Copy) => true,
            Some(Content::Description) => !table.is_checked,
            Some(Content::Bare) => !table.is_checked && has_copy,
            Some(Content::Amount) | None => false,
        };
        contents.iter().filter(is_record).map(|(table, _)| table.table.name.clone()).collect()
    }
}

#[cfg(test)]
mod tests {
    use crate::script::Script;
    use crate::tests::{compared, played, reading};

    #[test]
    fn a_copy_or_a_description_is_a_record_and_a_payout_is_not() {
        let state = |note: &str, row: &str| {
            let mut state = played(&format!("| {row}")).state;
            state.tables.insert("notes".into(), played(&format!("| 7 {note}")).state.tables["t"].clone());
            state
        };
        for (row, is_checked, expected) in [
            ("1 note=7 title=b price=5 change=2", true, true),
            (r#"1 object={"title":"a"} price=5"#, true, true),
            ("1 note=7 action=rename", false, true),
            ("1 note=7 action=rename", true, false),
            ("1 field=title length=12", false, true),
            ("1 note=7 title=b amount=5", false, false),
            (r#"1 job={"amount":30}"#, false, false),
            ("1 note_id=7", false, false),
        ] {
            let reading = reading(compared(|it| (it.is_private, it.is_checked) = (true, is_checked)));
            let script = Script { reading, ..Script::default() };
            let records = script.records(&state("title=a price=5", ""), &[&state("title=b price=5", row)]);
            assert_eq!(!records.is_empty(), expected, "{row}");
        }
    }
}
