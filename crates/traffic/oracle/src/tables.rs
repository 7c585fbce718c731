//! Finds the tables that requests use, and decides which of them are worth comparing.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use seedstorm_wire::{Table, TableUse, WriteKind};

use crate::record::{Record, Step, StepCall};
use crate::script::ComparedTable;

/// A table into which this many routes insert is usually a log.
const ROUTES_OF_LOG: usize = 5;

/// Statements differ in their use of quotes and schemas.
pub(crate) fn key_of(table: &Table) -> String {
    table.name.to_lowercase()
}

/// The tables that a call has changed.
pub(crate) fn written_by(call: &StepCall) -> impl Iterator<Item = &TableUse> {
    call.tables.iter().filter(|it| it.write.is_some() && !call.is_empty && call.answer.is_success())
}

/// What a whole suite does with its tables.
#[derive(Default)]
pub(crate) struct Tables {
    /// Those from which a request that only reads selects. Nobody sees the new rows of others, such as a history.
    shown: BTreeSet<String>,
    /// Those in which such a request or a timer inserts or deletes, and the words of their updates.
    filled_by_reads: BTreeSet<String>,
    changed_by_reads: BTreeMap<String, BTreeSet<String>>,
    /// Those from which a timer deletes. That can happen to any row during a race.
    purged: BTreeSet<String>,
    inserting_routes: BTreeMap<String, BTreeSet<Arc<str>>>,
}

impl Tables {
    pub(crate) fn new(record: &Record) -> Self {
        let mut tables = Self::default();
        record.idle.calls.iter().for_each(|call| tables.add_bookkeeping(call));
        let deletes = record.idle.calls.iter().flat_map(written_by).filter(|it| it.write == Some(WriteKind::Delete));
        tables.purged.extend(deletes.map(|it| key_of(&it.table)));
        for (step, call) in record.steps.iter().flat_map(|step| foreground(step).map(move |call| (step, call))) {
            if step.is_mutating() {
                for used in written_by(call).filter(|it| it.write == Some(WriteKind::Insert)) {
                    tables.inserting_routes.entry(key_of(&used.table)).or_default().insert(step.route().clone());
                }
                continue;
            }
            tables.shown.extend(call.tables.iter().filter(|it| it.write.is_none()).map(|it| key_of(&it.table)));
            if !step.is_overlapped {
                tables.add_bookkeeping(call);
            }
        }
        tables
    }

    fn add_bookkeeping(&mut self, call: &StepCall) {
        for TableUse { table, write } in written_by(call) {
            let statement = call.seen.call.shape.to_lowercase();
            let is_upsert = ["do update", "on duplicate key", "replace into"].iter().any(|it| statement.contains(it));
            if *write == Some(WriteKind::Update) || is_upsert {
                let assignments = statement.split(" where ").next().unwrap_or_default();
                let words = assignments.split(|char| " ,.".contains(char) || is_upsert && "()".contains(char));
                self.changed_by_reads.entry(key_of(table)).or_default().extend(words.map(str::to_owned));
            }
            if *write != Some(WriteKind::Update) {
                self.filled_by_reads.insert(key_of(table));
            }
        }
    }

    /// The tables that these steps change and that are worth comparing. With `counts_all`, rows are also counted in
    /// those that the steps only insert into.
    pub(crate) fn changed_by(&self, steps: &[&Step], counts_all: bool) -> Vec<ComparedTable> {
        let calls = || steps.iter().flat_map(|step| foreground(step));
        let changed: BTreeMap<String, &Table> =
            calls().flat_map(written_by).map(|it| (key_of(&it.table), &it.table)).collect();
        let has = |key: &String, uses: &[Option<WriteKind>]| {
            calls().flat_map(|call| &call.tables).any(|used| uses.contains(&used.write) && key_of(&used.table) == *key)
        };
        let is_looked_at = |key: &String| has(key, &[None, Some(WriteKind::Delete)]);
        let compared = |(key, table): (String, &Table)| {
            let is_log = self.inserting_routes.get(&key).is_some_and(|routes| routes.len() >= ROUTES_OF_LOG);
            let ignored = self.changed_by_reads.get(&key).into_iter().flatten().cloned().collect();
            // A GET that inserts explains the number of rows, but no value in another row.
            let varies = is_log || self.filled_by_reads.contains(&key);
            let is_counted = self.shown.contains(&key) && !varies && (counts_all || is_looked_at(&key));
            // Spoolman's tests of a measurement send no GET, because each answer has the updated row.
            let is_seen = self.shown.contains(&key) || has(&key, &[None]) && has(&key, &[Some(WriteKind::Update)]);
            let has_old_rows = has(&key, &[Some(WriteKind::Update)]);
            let is_compared =
                is_seen && !self.purged.contains(&key) && (has_old_rows || !self.filled_by_reads.contains(&key));
            is_compared.then(|| ComparedTable { table: table.clone(), is_counted, ignored })
        };
        changed.into_iter().filter_map(compared).collect()
    }
}

/// The calls for which the answer of a step waits.
pub(crate) fn foreground(step: &Step) -> impl Iterator<Item = &StepCall> + Clone {
    step.activity.calls.iter().filter(|call| !call.is_background && call.seen.id > step.request.id)
}

#[cfg(test)]
mod tests {
    use crate::tests::reference;

    /// The tables that are compared after the first request. Those whose rows are counted have a `#`.
    fn compared(run: &str) -> Vec<String> {
        let reference = reference(run);
        let tables = reference.tables.changed_by(&[&reference.record.steps[0]], false);
        tables.iter().map(|it| format!("{}{}", it.table.name, if it.is_counted { "#" } else { "" })).collect()
    }

    #[test]
    fn a_table_counts_if_a_read_shows_it_or_if_the_request_reads_and_updates_it() {
        let change = "PUT /a -> 200; api>db SELECT FROM a; api>db UPDATE a; api>db SELECT FROM b; api>db INSERT INTO b";
        assert_eq!(compared(change), ["a"]);
        assert_eq!(compared(&format!("{change}; GET /b -> 200; api>db SELECT FROM b")), ["a", "b#"]);
        assert_eq!(compared(&format!("{change}; GET /b -> 200; api>db SELECT FROM b; api>db INSERT INTO b")), ["a"]);
    }

    #[test]
    fn a_read_that_inserts_explains_only_the_number_of_rows() {
        let run = "PUT /a -> 200; api>db SELECT FROM a; api>db UPDATE a; GET /a -> 200; api>db SELECT FROM a";
        assert_eq!(compared(run), ["a#"]);
        assert_eq!(compared(&format!("{run}; api>db INSERT INTO a")), ["a"]);
        assert_eq!(compared(&format!("{run}; idle; w>db DELETE FROM a")), [""; 0]);
        let upsert = reference(&format!("{run}; idle; w>db INSERT INTO a (hits) ON CONFLICT DO UPDATE a"));
        assert!(upsert.tables.changed_by(&[&upsert.record.steps[0]], false)[0].ignored.contains(&"hits".to_owned()));
    }
}
