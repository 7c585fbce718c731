//! Finds the tables that requests use, and decides which of them are worth comparing.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use seedstorm_wire::{Table, TableUse, WriteKind};

use crate::record::{Record, Step, StepCall};
use crate::script::ComparedTable;

/// A table into which this many routes insert is usually a log.
pub(crate) const ROUTES_OF_LOG: usize = 5;

/// Statements differ in their use of quotes and schemas.
pub(crate) fn key_of(table: &Table) -> String {
    table.name.to_lowercase()
}

/// The tables that a call has changed for certain.
pub(crate) fn written_by(call: &StepCall) -> impl Iterator<Item = &TableUse> {
    may_be_written_by(call).filter(|_| !call.is_empty)
}

/// The same with those that it writes inside `WITH`, whose rows the server does not count.
pub(crate) fn may_be_written_by(call: &StepCall) -> impl Iterator<Item = &TableUse> {
    call.tables.iter().filter(|it| it.write.is_some() && (!call.is_empty || it.is_nested) && call.answer.is_success())
}

/// The tables that a step may change before its answer. A function or a procedure may change any that it names.
pub(crate) fn changed_in(step: &Step) -> impl Iterator<Item = &TableUse> {
    let is_opaque = foreground(step).any(|call| call.is_opaque);
    let named = foreground(step).filter(move |_| is_opaque).flat_map(|call| &call.tables);
    foreground(step).flat_map(may_be_written_by).chain(named)
}

/// The part of an UPDATE before its condition, in lower case.
fn assignments(call: &StepCall) -> String {
    call.seen.call.shape.to_lowercase().split(" where ").next().unwrap_or_default().to_owned()
}

/// Whether an UPDATE sets several columns. Many mappers write the whole row, even if only one column has changed.
pub(crate) fn saves_row(call: &StepCall) -> bool {
    written_by(call).any(|it| it.write == Some(WriteKind::Update)) && assignments(call).matches(" = ").count() > 1
}

/// What a whole suite does with one table.
#[derive(Default)]
struct Uses {
    /// Whether a request that only reads selects from it, or inserts or deletes there.
    is_shown: bool,
    is_filled_by_reads: bool,
    /// Whether a worker, a timer or a request that inserts nothing there selects from it.
    is_read_by_others: bool,
    /// Whether a timer inserts or deletes there, and whether it deletes. That can happen during any race.
    is_filled_by_timers: bool,
    is_purged: bool,
    /// Whether a worker changes it after an answer.
    is_queue: bool,
    /// The words of the updates that reads and timers make, without the next one.
    ignored: BTreeSet<String>,
    /// The position of the first read that saves a whole row, and the words of that update.
    saved_by_read: Option<(usize, BTreeSet<String>)>,
    inserting_routes: BTreeSet<Arc<str>>,
}

/// What a whole suite does with its tables.
#[derive(Default)]
pub(crate) struct Tables {
    uses: BTreeMap<String, Uses>,
    written: BTreeSet<String>,
}

/// Whether these steps make such a use of a table.
fn have_use(steps: &[&Step], key: &str, uses: &[Option<WriteKind>]) -> bool {
    let mut all = steps.iter().flat_map(|step| foreground(step)).flat_map(|call| &call.tables);
    all.any(|used| uses.contains(&used.write) && key_of(&used.table) == key)
}

/// The call with which a step looks into a table before it inserts there. Some mappers read each new row back.
fn first_check<'a>(step: &'a Step, key: &str) -> Option<&'a StepCall> {
    let mut uses = foreground(step).flat_map(|call| call.tables.iter().map(move |used| (call, used)));
    let (call, used) = uses.find(|(_, used)| key_of(&used.table) == key)?;
    (used.write != Some(WriteKind::Insert)).then_some(call)
}

/// Whether a step writes elsewhere before it uses a table.
fn writes_before(step: &Step, key: &str) -> bool {
    let uses = foreground(step).flat_map(|call| &call.tables);
    uses.take_while(|used| key_of(&used.table) != key).any(|used| used.write.is_some())
}

impl Tables {
    pub(crate) fn new(record: &Record) -> Self {
        let mut tables = Self::default();
        for call in &record.idle.calls {
            tables.add_bookkeeping(call, None);
            tables.add_reads(call, &BTreeSet::new());
        }
        for (index, step) in record.steps.iter().enumerate() {
            let inserts = changed_in(step).filter(|it| it.write == Some(WriteKind::Insert));
            let inserted = inserts.map(|it| key_of(&it.table)).collect();
            for call in &step.activity.calls {
                tables.add_reads(call, &inserted);
                tables.written.extend(may_be_written_by(call).map(|it| key_of(&it.table)));
                for used in written_by(call).filter(|it| call.is_background && it.write != Some(WriteKind::Insert)) {
                    tables.of(used).is_queue = true;
                }
            }
            foreground(step).for_each(|call| tables.add_call(index, step, call));
        }
        tables
    }

    fn of(&mut self, used: &TableUse) -> &mut Uses {
        self.uses.entry(key_of(&used.table)).or_default()
    }

    /// Adds the reads of a call whose request inserts into these tables.
    fn add_reads(&mut self, call: &StepCall, inserted: &BTreeSet<String>) {
        for used in call.tables.iter().filter(|it| it.write.is_none()) {
            self.of(used).is_read_by_others |= call.is_background || !inserted.contains(&key_of(&used.table));
        }
    }

    fn add_call(&mut self, index: usize, step: &Step, call: &StepCall) {
        if step.is_mutating() {
            for used in written_by(call).filter(|it| it.write == Some(WriteKind::Insert)) {
                self.of(used).inserting_routes.insert(step.route().clone());
            }
            return;
        }
        call.tables.iter().filter(|it| it.write.is_none()).for_each(|used| self.of(used).is_shown = true);
        if !step.is_overlapped {
            self.add_bookkeeping(call, Some(index));
        }
    }

    /// Adds a call of the read at this position, or of a timer.
    fn add_bookkeeping(&mut self, call: &StepCall, read: Option<usize>) {
        for used in written_by(call) {
            let (uses, statement) = (self.of(used), call.seen.call.shape.to_lowercase());
            let is_upsert = ["do update", "on duplicate key", "replace into"].iter().any(|it| statement.contains(it));
            if used.write == Some(WriteKind::Update) || is_upsert {
                let is_separator = |char| " ,.".contains(char) || is_upsert && "()".contains(char);
                let words: BTreeSet<String> = assignments(call).split(is_separator).map(str::to_owned).collect();
                match (read.filter(|_| saves_row(call)), &uses.saved_by_read) {
                    (Some(index), None) => uses.saved_by_read = Some((index, words)),
                    (Some(_), Some((_, known))) if *known == words => {}
                    _ => uses.ignored.extend(words),
                }
            }
            if used.write != Some(WriteKind::Update) {
                uses.is_filled_by_reads |= read.is_some();
                uses.is_filled_by_timers |= read.is_none();
                uses.is_purged |= read.is_none() && used.write == Some(WriteKind::Delete);
            }
        }
    }

    /// Whether no request writes to a name, which may thus be that of a view.
    pub(crate) fn may_be_view(&self, table: &Table) -> bool {
        !self.written.contains(&key_of(table))
    }

    /// The position of a read that saves whole rows of a table, and the columns that are ignored for other reasons.
    pub(crate) fn saved_by_read(&self, table: &Table) -> Option<(usize, Vec<String>)> {
        let uses = self.uses.get(&key_of(table))?;
        Some((uses.saved_by_read.as_ref()?.0, uses.ignored.iter().cloned().collect()))
    }

    /// Whether many routes insert into a table, and this step does so without a check.
    pub(crate) fn is_shared_log(&self, step: &Step, table: &Table) -> bool {
        let key = key_of(table);
        // After it has deleted a segment, Flagr reads the previous snapshot of its flag, and adds one.
        let is_checked = first_check(step, &key).is_some() && !(step.is_delete() && writes_before(step, &key));
        self.uses.get(&key).is_some_and(|it| it.inserting_routes.len() >= ROUTES_OF_LOG) && !is_checked
    }

    fn compared(&self, steps: &[&Step], table: &Table) -> ComparedTable {
        let (key, unknown) = (key_of(table), Uses::default());
        let uses = self.uses.get(&key).unwrap_or(&unknown);
        let is_read = have_use(steps, &key, &[None, Some(WriteKind::Delete)]);
        // A GET that inserts explains the number of rows, but no value in another row.
        let varies = uses.inserting_routes.len() >= ROUTES_OF_LOG || uses.is_filled_by_reads;
        let checks_absence =
            |step: &&Step| first_check(step, &key).is_some_and(|call| call.is_empty) && !writes_before(step, &key);
        ComparedTable {
            table: table.clone(),
            is_counted: !uses.is_filled_by_timers,
            ignored: uses.ignored.iter().chain(uses.saved_by_read.iter().flat_map(|it| &it.1)).cloned().collect(),
            is_unread: !uses.is_shown && !is_read,
            is_log: varies || uses.is_queue && !(uses.is_shown && is_read),
            is_private: !uses.is_read_by_others && !steps.iter().any(checks_absence),
            is_checked: steps.iter().any(|step| first_check(step, &key).is_some()),
            is_purged: uses.is_purged,
        }
    }

    /// The tables that these steps change.
    pub(crate) fn changed_by(&self, steps: &[&Step]) -> Vec<ComparedTable> {
        let changed: BTreeMap<String, &Table> =
            steps.iter().flat_map(|step| changed_in(step)).map(|it| (key_of(&it.table), &it.table)).collect();
        changed.into_values().map(|table| self.compared(steps, table)).collect()
    }

    /// The tables in which a user would miss the rest of a request that has failed halfway.
    pub(crate) fn needed_from(&self, step: &Step) -> Vec<ComparedTable> {
        let mut tables = self.changed_by(&[step]);
        tables.retain_mut(|compared| {
            let key = key_of(&compared.table);
            let uses = self.uses.get(&key);
            let is_shown = uses.is_some_and(|it| it.is_shown);
            let varies = uses.is_some_and(|it| it.inserting_routes.len() >= ROUTES_OF_LOG || it.is_filled_by_reads);
            compared.is_counted &= is_shown && !varies;
            // Spoolman's tests of a measurement send no GET, because each answer has the updated row.
            let is_updated = have_use(&[step], &key, &[None]) && have_use(&[step], &key, &[Some(WriteKind::Update)]);
            (is_shown || is_updated) && !compared.is_purged
        });
        tables
    }
}

/// The calls for which the answer of a step waits.
pub(crate) fn foreground(step: &Step) -> impl Iterator<Item = &StepCall> + Clone {
    step.activity.calls.iter().filter(|call| !call.is_background && call.seen.id > step.request.id)
}

#[cfg(test)]
mod tests {
    use crate::tests::reference;

    /// The tables that are compared after the first request, with their marks.
    fn compared(run: &str) -> Vec<String> {
        let reference = reference(run);
        let describe = |it: &crate::script::ComparedTable| {
            let marks = [
                (it.is_unread, " unread"),
                (it.is_log, " log"),
                (it.is_private, " private"),
                (it.is_purged, " purged"),
                (!it.is_counted, " uncounted"),
            ];
            marks.iter().filter(|mark| mark.0).fold(it.table.name.to_string(), |text, mark| text + mark.1)
        };
        reference.tables.changed_by(&[&reference.record.steps[0]]).iter().map(describe).collect()
    }

    #[test]
    fn each_changed_table_is_compared_and_marked_by_its_use() {
        let change = "PUT /a -> 200; api>db SELECT FROM a; api>db UPDATE a; api>db INSERT INTO b";
        assert_eq!(compared(change), ["a", "b unread private"]);
        assert_eq!(compared(&format!("{change}; GET /b -> 200; api>db SELECT FROM b"))[1], "b");
        assert_eq!(compared(&format!("{change}; worker>db SELECT FROM b [background]"))[1], "b unread");
        assert_eq!(compared("POST /a -> 201; api>db SELECT FROM b [empty]; api>db INSERT INTO b"), ["b"]);
        assert_eq!(compared("POST /a -> 200; api>db SELECT FROM a; api>db SELECT charge [opaque]"), ["a", "charge"]);
    }

    #[test]
    fn a_removal_may_read_a_shared_log_once_it_has_written() {
        let others =
            String::from_iter(["b", "c", "d", "e"].map(|it| format!("PUT /{it} -> 200; api>db INSERT INTO t;")));
        let is_log = |first: &str, others: &str| {
            !reference(&format!("{first}; api>db SELECT FROM t; api>db INSERT INTO t; {others}"))
                .usual(0)
                .logs
                .is_empty()
        };
        let removal = "DELETE /a -> 200; api>db UPDATE a";
        assert!(is_log(removal, &others) && !is_log(removal, "") && !is_log("DELETE /a -> 200", &others));
        assert!(!is_log("POST /a -> 200; api>db UPDATE a", &others));
    }

    #[test]
    fn a_read_that_inserts_explains_only_the_number_of_rows() {
        let run = "PUT /a -> 200; api>db SELECT FROM a; api>db UPDATE a; GET /a -> 200; api>db SELECT FROM a";
        assert_eq!(compared(run), ["a"]);
        assert_eq!(compared(&format!("{run}; api>db INSERT INTO a")), ["a log"]);
        assert_eq!(compared(&format!("{run}; idle; w>db DELETE FROM a")), ["a purged uncounted"]);
        let upsert = reference(&format!("{run}; idle; w>db INSERT INTO a (hits) ON CONFLICT DO UPDATE a"));
        assert!(upsert.tables.changed_by(&[&upsert.record.steps[0]])[0].ignored.contains(&"hits".to_owned()));
    }

    #[test]
    fn a_retry_needs_only_the_rows_that_a_get_shows() {
        let needed = |more: &str| {
            let reference = reference(&format!("POST /a -> 201; api>db INSERT INTO a; api>db INSERT INTO b; {more}"));
            reference.tables.needed_from(&reference.record.steps[0]).len()
        };
        assert_eq!([needed(""), needed("GET /b -> 200; api>db SELECT FROM b")], [0, 1]);
    }
}
