//! Says how to fix a race, if its statements show that.

use seedstorm_wire::WriteKind;

use crate::lanes::{Lanes, changed_by, named_by, text_of};
use crate::record::StepCall;
use crate::reference::is_sql;
use crate::rows::ABSENT;
use crate::script::Place;
use crate::serial::Race;
use crate::tables::{key_of, may_be_written_by};

const LOCKS: [&str; 2] = [" FOR UPDATE", " FOR NO KEY UPDATE"];

/// Whether a statement has the assignment `column = ?`.
fn sets_value(call: &StepCall, column: &str) -> bool {
    let assignments = text_of(call).split(" WHERE ").next().and_then(|it| it.split_once(" SET "));
    let is_of_column = |name: &str| name.rsplit('.').next().is_some_and(|name| name.eq_ignore_ascii_case(column));
    let mut all = assignments.into_iter().flat_map(|(_, list)| list.split(", "));
    all.any(|it| it.split(" RETURNING ").next().and_then(|it| it.strip_suffix(" = ?")).is_some_and(is_of_column))
}

/// Whether a read has looked for rows with certain values, A inserts one, and B inserts one or gives a row these
/// values. No index excludes overlapping ranges.
fn checks_absence(lanes: &Lanes<'_>, read: &StepCall) -> bool {
    let inserts = |call: &StepCall| {
        may_be_written_by(call)
            .any(|it| it.write == Some(WriteKind::Insert) && named_by(read).contains(&key_of(&it.table)))
    };
    let has_range = text_of(read).split(' ').any(|word| ["<", "<=", ">", ">=", "&&", "BETWEEN"].contains(&word));
    let renames = |call: &StepCall| {
        let mut columns = text_of(read).split([' ', '.', '(']).filter(|word| !word.is_empty());
        !named_by(call).is_disjoint(&named_by(read)) && columns.any(|column| sets_value(call, column))
    };
    let second_fills = lanes.of_request(true).any(|call| inserts(call) || renames(call));
    !has_range && lanes.after_hold().any(inserts) && second_fills
}

/// The advice for a request that acts on an outdated read.
pub(super) fn of_read(lanes: &Lanes<'_>) -> Option<&'static str> {
    let read = lanes.read?;
    Some(match LOCKS.iter().any(|lock| text_of(read).contains(lock)) {
        _ if !is_sql(read) => "make the read and the write one atomic operation, or take a lock before the read",
        _ if checks_absence(lanes, read) && read.is_empty => {
            "add a unique index on what the read looks for, and handle its error"
        }
        // `EXISTS` and `count` return a row even if they find none.
        false if checks_absence(lanes, read) => {
            "add a unique index if a value may occur only once; otherwise let both requests lock a parent row before \
             they read"
        }
        true if !read.is_in_transaction => "the lock ends with the read; put the read and the write in one transaction",
        true => return None,
        false => "let both requests lock the same row before they read, and keep the lock until they have written",
    })
}

/// The advice for the damage to this cell.
pub(super) fn of_cell(race: &Race<'_>, lanes: &Lanes<'_>, index: usize) -> Option<String> {
    let (cell, alone) = (&race.expected.cells[index], race.expected.alone.first());
    let table = cell.table.to_lowercase();
    if let (Place::Column(_, column), Some(alone)) = (&cell.place, alone)
        && race.values[index] != ABSENT
        // A may have computed the value from another table.
        && lanes.later_read.is_none()
        && let Some(write) = lanes.after_hold().find(|it| changed_by(it).contains(&table) && sets_value(it, column))
    {
        if !cell.is_changed(&alone.values[index])
            && text_of(write).split(" WHERE ").next().is_some_and(|it| it.contains(", "))
        {
            return Some(format!("A writes back {column}, which it has not changed; write only the changed columns"));
        }
        let is_own_read = lanes.read.is_some_and(|read| named_by(read).contains(&table));
        if is_own_read && race.adds_up(index) {
            return Some(format!(
                "compute {column} in SQL, or read it with FOR UPDATE in the transaction that writes it"
            ));
        }
    }
    of_read(lanes).map(str::to_owned)
}
