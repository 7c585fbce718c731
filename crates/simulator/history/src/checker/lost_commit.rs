//! Committed appends that the last read of their list lacks.
//!
//! Most isolation levels allow that, because the read may take effect at an earlier time. They even accept a database
//! that forgets everything. So this is no anomaly of a level, and who knows that the last reads are current checks it.

use std::collections::{BTreeMap, BTreeSet};

use super::Operation;
use super::anomaly::{Anomaly, name};
use super::list_append::{MicroOp, micros};
use crate::{ReadError, Value};

/// The name of the anomaly.
pub const LOST_COMMIT: &str = "lost-commit";

/// The first committed append that the last read of its list lacks, although that began later. Only the transactions
/// that pass `may_be_last` count as such reads.
///
/// # Errors
/// If an operation is not a transaction on lists.
pub fn lost_commit(
    operations: &[Operation],
    may_be_last: impl Fn(&Operation) -> bool,
) -> Result<Option<Anomaly>, ReadError> {
    let (mut appends, mut last_reads) = (Vec::new(), BTreeMap::<&Value, (usize, &[Value])>::new());
    for (place, operation) in operations.iter().enumerate().filter(|(_, operation)| operation.returned.is_some()) {
        for micro in micros(operation)? {
            match micro {
                MicroOp::Append(key, element) => appends.push((place, key, element)),
                MicroOp::Read(key, Some(list)) if may_be_last(operation) => _ = last_reads.insert(key, (place, list)),
                MicroOp::Read(..) => {}
            }
        }
    }
    let found: BTreeSet<(&Value, &Value)> =
        last_reads.iter().flat_map(|(&key, (_, list))| list.iter().map(move |element| (key, element))).collect();
    let mut lost = appends.into_iter().filter_map(|(writer, key, element)| {
        let reader = last_reads.get(key)?.0;
        let is_later = operations[writer].returned < Some(operations[reader].invoked);
        (is_later && !found.contains(&(key, element))).then_some((writer, key, element, reader))
    });
    let Some((writer, key, element, reader)) = lost.next() else { return Ok(None) };
    let more = match lost.count() {
        0 => String::new(),
        1 => "; 1 more committed append is missing".to_owned(),
        count => format!("; {count} more committed appends are missing"),
    };
    let has_element = |micro: &MicroOp<'_>| matches!(*micro, MicroOp::Read(read, Some(list)) if read == key && list.contains(element));
    let mut later = operations.iter().filter(|operation| operations[writer].returned < Some(operation.invoked));
    let was_read = later.any(|operation| micros(operation).is_ok_and(|steps| steps.iter().any(has_element)));
    let reads = if was_read { "the last reads" } else { "all later reads" };
    let [by, last] = [writer, reader].map(name);
    Ok(Some(Anomaly {
        name: LOST_COMMIT,
        about: "a committed transaction is lost",
        sentences: vec![format!(
            "{by} appended {element} to key {key} and committed, but {element} is missing from {reads} of that \
             key, up to {last}{more}"
        )],
        edges: Vec::new(),
        who: vec![writer, reader],
    }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checker::{FailMeaning, pair};

    /// Each event is a process, a type and the steps of a transaction.
    fn lost(events: &[(u32, &str, &str)]) -> Option<Vec<usize>> {
        let line = |(process, kind, steps): &(u32, &str, &str)| {
            format!("{{:process {process} :type :{kind} :f :txn :value [{steps}]}}\n")
        };
        let text: String = events.iter().map(line).collect();
        let operations = pair(crate::events(text.as_bytes(), None), FailMeaning::Marked).unwrap();
        lost_commit(&operations, |_| true).unwrap().map(|anomaly| anomaly.who)
    }

    #[test]
    fn only_a_commit_that_precedes_the_last_read_can_be_lost() {
        let append = |kind| (0, kind, "[:append 1 7]");
        let (begin, empty, whole) = ((1, "invoke", "[:r 1 nil]"), (1, "ok", "[:r 1 []]"), (1, "ok", "[:r 1 [7]]"));
        assert_eq!(lost(&[append("invoke"), append("ok"), begin, empty]), Some(vec![0, 1]));
        assert_eq!(lost(&[append("invoke"), append("ok"), begin, whole, begin, empty]), Some(vec![0, 2]));
        assert_eq!(lost(&[append("invoke"), append("ok"), begin, empty, begin, whole]), None);
        assert_eq!(lost(&[append("invoke"), begin, append("ok"), empty]), None);
        assert_eq!(lost(&[append("invoke"), append("info"), begin, empty]), None);
        assert_eq!(lost(&[append("invoke"), append("fail"), begin, empty]), None);
    }
}
