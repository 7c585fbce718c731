//! A store that numbers its changes. A transaction returns `{:revision 7, :wrote [[KEY VALUE] …], :read [[KEY VALUE
//! MODIFIED] …]}`: the revision after it, and for each key that it found, the revision of its last change.
//!
//! That a key is missing is never wrong here, since it may have ended with a lease.

use std::collections::BTreeMap;

use super::{anomaly, answered, refuse};
use crate::checker::{Anomaly, Operation};
use crate::{ReadError, Value};

struct Answer<'a> {
    place: usize,
    revision: i64,
    wrote: Vec<&'a [Value]>,
    read: Vec<&'a [Value]>,
}

fn answer(place: usize, operation: &Operation) -> Option<Answer<'_>> {
    let rows = |name: &str, width: usize| match operation.output.field(name)? {
        Value::List(rows) => {
            rows.iter()
                .map(|row| {
                    if let Value::List(row) = row {
                        Some(row.as_slice()).filter(|row| row.len() == width)
                    } else {
                        None
                    }
                })
                .collect()
        }
        _ => None,
    };
    let revision = operation.output.field("revision")?.number()?;
    Some(Answer { place, revision, wrote: rows("wrote", 2)?, read: rows("read", 3)? })
}

pub(super) fn revisions(operations: &[Operation]) -> Result<Vec<Anomaly>, ReadError> {
    let expected = "{:revision 7, :wrote [[KEY VALUE] …], :read [[KEY VALUE MODIFIED] …]}";
    let parse = |(place, operation)| answer(place, operation).ok_or_else(|| refuse(operation, expected));
    let answers: Vec<Answer<'_>> = answered(operations, "transact").map(parse).collect::<Result<_, _>>()?;
    Ok(went_back(operations, &answers).into_iter().chain(wrong_read(&answers)).collect())
}

/// A transaction whose revision is older than that of one which had ended, or that changed the same revision.
fn went_back(operations: &[Operation], answers: &[Answer<'_>]) -> Option<Anomaly> {
    let mut by_end: Vec<&Answer<'_>> = answers.iter().collect();
    by_end.sort_by_key(|answer| operations[answer.place].returned);
    let (mut ended, mut newest) = (by_end.into_iter().peekable(), None);
    let mut changers: BTreeMap<i64, usize> = BTreeMap::new();
    for Answer { place, revision, wrote, .. } in answers {
        while let Some(other) =
            ended.next_if(|other| operations[other.place].returned < Some(operations[*place].invoked))
        {
            newest = newest.max(Some((other.revision, other.place)));
        }
        if let Some((before, other)) =
            newest.filter(|&(before, _)| before > *revision || before == *revision && !wrote.is_empty())
        {
            let sentence = format!("one transaction ended at revision {before}, and a later one got {revision}");
            return Some(anomaly("old-revision", "the store went back", sentence, vec![other, *place]));
        }
        if let Some(other) = wrote.first().and_then(|_| changers.insert(*revision, *place)) {
            let sentence = format!("two transactions made revision {revision}");
            return Some(anomaly("revision-twice", "the store has two histories", sentence, vec![other, *place]));
        }
    }
    None
}

/// A read that is not of the last write up to its revision.
fn wrong_read(answers: &[Answer<'_>]) -> Option<Anomaly> {
    let mut writes: BTreeMap<(&Value, i64), (&Value, usize)> = BTreeMap::new();
    for answer in answers {
        writes.extend(answer.wrote.iter().map(|row| ((&row[0], answer.revision), (&row[1], answer.place))));
    }
    answers.iter().flat_map(|answer| answer.read.iter().map(move |row| (answer, row))).find_map(|(answer, row)| {
        let (key, seen, modified) = (&row[0], &row[1], row[2].number()?.min(answer.revision));
        let mut others =
            writes.range((key, modified)..=(key, answer.revision)).filter(|(_, write)| write.1 != answer.place);
        let (&(_, at), &(value, by)) = others.find(|((_, at), (value, _))| *at > modified || *value != seen)?;
        let sentence =
            format!("at revision {}, {key} was read as {seen}; revision {at} made it {value}", answer.revision);
        Some(anomaly("stale-read", "a read missed a write", sentence, vec![by, answer.place]))
    })
}
