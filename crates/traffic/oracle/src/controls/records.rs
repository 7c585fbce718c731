//! Finds the tables whose new rows only record a request, such as versions of a row or an audit log.
//!
//! Their names say nothing: `payout_log` may move money, and `package_versions` is real data. So a table must be one
//! that no other request reads, and its rows must either copy a row that the request has changed, or have no amount.

use std::sync::Arc;

use crate::harmless::{is_quantity, is_reference, is_state, is_time};
use crate::rows::{NULL, Row, State, flattened};
use crate::script::{ComparedTable, Reading, Script};

/// An old row that a request has changed or deleted.
struct Change<'a> {
    /// The columns of its key, and their values.
    key: (&'a [Arc<str>], &'a str),
    old: &'a Row,
    new: Option<&'a Row>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Content {
    /// It is a version of a changed row.
    Copy,
    /// It has text, or a changed value.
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

/// PostgreSQL writes money as `$1,250.00`.
fn number(value: &str) -> Option<f64> {
    value.replace(['$', ','], "").parse().ok()
}

/// Whether a row has this value under this name, also inside JSON.
fn has(row: &Row, (column, value): (&str, &str)) -> bool {
    row.iter().any(|(name, it)| name.rsplit('.').next() == Some(column) && it == value)
}

impl Change<'_> {
    /// The changed columns with their old and new values. A payout has a state or a flag like its invoice, and may
    /// take the whole balance, so such changes show no copy.
    fn changed(&self) -> impl Iterator<Item = (&str, [&str; 2])> {
        let both =
            self.new.into_iter().flat_map(data).filter_map(|(name, new)| Some((name, [self.old.get(name)?, new])));
        both.filter(|(name, [old, new])| {
            old != new && !is_state(name) && !["t", "f", "1"].contains(new) && number(new) != Some(0.0)
        })
    }

    /// Whether a new row has all changed values, the old ones or the new ones.
    fn is_repeated_in(&self, row: &Row) -> bool {
        let is_repeated = |(name, values): (&str, [&str; 2])| values.iter().any(|value| has(row, (name, value)));
        self.changed().next().is_some() && self.changed().all(is_repeated)
    }

    /// Whether a new row has a changed text, or else all values under a key that allows several versions.
    fn is_copied_by(&self, (columns, key): (&[Arc<str>], &str), row: &Row) -> bool {
        let has_text = self.changed().any(|(_, [_, new])| number(new).is_none());
        let keeps_key = columns != self.key.0 && self.key.0.iter().all(|name| row.get(name) == self.old.get(name));
        let extends_key = key != self.key.1 && key.split(", ").any(|part| part == self.key.1);
        let has_all = |source: &Row| data(source).all(|value| has(row, value));
        has_text && self.is_repeated_in(row)
            || (keeps_key || extends_key) && self.new.into_iter().chain([self.old]).any(has_all)
    }

    /// Whether a number in a new row is about this change: a copied value, `old_price`, or any value beside `price`.
    fn explains(&self, (column, value): (&str, &str), row: &Row) -> bool {
        let column = column.rsplit('.').next().unwrap_or(column);
        let is_copied = self.new.into_iter().chain([self.old]).any(|source| has(source, (column, value)));
        let names = |(name, _): (&str, _)| column != name && column.contains(name) || row.values().any(|it| it == name);
        is_copied && self.is_repeated_in(row) || self.changed().any(names)
    }
}

fn changes<'a>(before: &'a State, after: &'a State, except: &str) -> Vec<Change<'a>> {
    let mut all = Vec::new();
    for (table, rows) in before.tables.iter().filter(|(table, _)| ***table != *except) {
        if let Some((old, new)) = rows.by_key.as_ref().zip(after.tables.get(table).and_then(|it| it.by_key.as_ref())) {
            all.extend(old.iter().map(|(key, old)| Change { key: (&rows.key, key), old, new: new.get(key) }));
        }
    }
    all.retain(|change| change.new != Some(change.old));
    all
}

fn content(key: (&[Arc<str>], &str), row: &Row, changes: &[Change<'_>]) -> Content {
    let row = &flattened(row);
    if changes.iter().any(|change| change.is_copied_by(key, row)) {
        return Content::Copy;
    }
    let keys = || changes.iter().map(|change| change.key.1).chain([key.1]).flat_map(|key| key.split(", "));
    let own = || data(row).filter(|&(_, value)| keys().all(|part| part != value));
    let is_amount = |(column, value): (&str, &str)| {
        number(value).is_some() && is_quantity(column) && !changes.iter().any(|it| it.explains((column, value), row))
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
                let (rows, changes) = (state.tables.get(name)?, changes(before, state, name));
                let new = rows.since(before.tables.get(name)?).into_iter();
                new.map(|(key, row)| content((&rows.key, key), row, &changes)).max()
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
        // Row 7 of another table changes. Its key is `id`.
        let state = |source: &str, row: &str| {
            let [mut state, mut other] = [row, &format!("7 id=7 {source}")].map(|it| played(&format!("| {it}")).state);
            other.tables.values_mut().for_each(|rows| rows.key = vec!["id".into()]);
            state.tables.insert("source".into(), other.tables["t"].clone());
            state
        };
        let renamed = ["title=a slug=x price=5", "title=b slug=x price=5"];
        let (paid, emptied) = (["state=open total=30", "state=paid total=30"], ["cents=250", "cents=0"]);
        for ([old, new], row, is_checked, expected) in [
            (renamed, "note=7 title=b price=5 number=2", true, true),
            (renamed, r#"object={"title":"a"} price=5"#, true, true),
            (renamed, "note=7 action=2 text=rename", false, true),
            (renamed, "note=7 text=rename", true, false),
            (renamed, "field=title length=12", false, true),
            (renamed, r#"job={"amount":30}"#, false, false),
            (renamed, "note_id=7", false, false),
            (["price=5 stock=9", "price=6 stock=9"], "price=6 stock=9", false, true),
            (paid, "id=7 state=paid total=30", false, true),
            (paid, "claim_id=7 state=paid total=30", false, false),
            (paid, "amount=$30.00", false, false),
            (emptied, "iban=DE cents=250", false, false),
        ] {
            let reading = reading(compared(|it| (it.is_private, it.is_checked) = (true, is_checked)));
            let records =
                Script { reading, ..Script::default() }.records(&state(old, ""), &[&state(new, &format!("1 {row}"))]);
            assert_eq!(!records.is_empty(), expected, "{row}");
        }
    }
}
