//! Locks that may end without a release, as when a lease expires.
//!
//! A client *holds* a lock from its grant until it begins its next release. Such a lock cannot exclude a holder that is
//! paused, so it promises less: either exclusion for the length of the lease, or fencing tokens that only grow.

use std::collections::BTreeMap;

use seedstorm_base::time::Span;

use super::{anomaly, answered, refuse};
use crate::checker::{Anomaly, Operation};
use crate::{ReadError, Value};

/// The result of a release whose client has ended since the grant. It is not known how long that has held the lock.
pub const REPLACED: &str = "replaced";

#[derive(Clone, Copy)]
struct Hold {
    /// The place of its acquire, and of the operation that has ended it.
    acquire: usize,
    ending: Option<usize>,
    /// The indices of the events between which it has lasted.
    from: u64,
    until: u64,
}

/// All holds, in the order of their grants.
fn holds(operations: &[Operation]) -> Vec<Hold> {
    let (mut all, mut open) = (Vec::<Hold>::new(), BTreeMap::<&Value, usize>::new());
    for (place, operation) in operations.iter().enumerate() {
        let is_release = &*operation.f == "release";
        // A holder that asks again in vain still has the lock. After an unknown outcome, it is replaced.
        if !is_release && operation.has_failed {
            continue;
        }
        if let Some(index) = open.remove(&operation.process) {
            let was_replaced = is_release && operation.output == Value::from(REPLACED);
            let hold = &mut all[index];
            (hold.ending, hold.until) = (Some(place), if was_replaced { hold.from } else { operation.invoked });
        }
        if !is_release && let Some(from) = operation.returned {
            open.insert(&operation.process, all.len());
            all.push(Hold { acquire: place, ending: None, from, until: u64::MAX });
        }
    }
    all.sort_by_key(|hold| hold.from);
    all
}

/// Whether the lease of one acquire still lasts when another is granted. A lease begins when its client asks.
fn is_in_lease(lease: Option<Span>, held: &Operation, granted: &Operation) -> Result<bool, ReadError> {
    let Some(lease) = lease else { return Ok(true) };
    let lacks_time = |operation| refuse(operation, "the field time in nanoseconds, since a lease is stated");
    let asked = held.times[0].ok_or_else(|| lacks_time(held))?;
    let now = granted.times[1].ok_or_else(|| lacks_time(granted))?;
    Ok(i128::from(now) - i128::from(asked) < i128::from(lease.0))
}

/// No two holds overlap, or with a lease, not while both leases last. An anomaly has the two acquires, followed by the
/// operations that have ended their holds.
pub(super) fn exclusive(lease: Option<Span>, operations: &[Operation]) -> Result<Vec<Anomaly>, ReadError> {
    let mut latest: Option<Hold> = None;
    for hold in holds(operations) {
        let acquire = &operations[hold.acquire];
        if hold.until == hold.from || !is_in_lease(lease, acquire, acquire)? {
            continue;
        }
        if let Some(earlier) = latest.replace(hold)
            && earlier.until > hold.from
            && is_in_lease(lease, &operations[earlier.acquire], acquire)?
        {
            let holder = &operations[earlier.acquire].process;
            let within = lease.map(|lease| format!(", within its lease of {lease}")).unwrap_or_default();
            let sentence = format!("client {} got the lock while client {holder} held it{within}", acquire.process);
            let who = [earlier.acquire, hold.acquire].into_iter().chain(earlier.ending).chain(hold.ending).collect();
            return Ok(vec![anomaly("two-holders", "two clients held the lock at once", sentence, who)]);
        }
    }
    Ok(Vec::new())
}

/// A lock that is acquired after another holder got it has a larger token. Whether two clients have it at once does not
/// matter: the token lets the resource refuse the older one.
pub(super) fn fenced(operations: &[Operation]) -> Result<Vec<Anomaly>, ReadError> {
    let mut returns: Vec<(u64, usize, i64)> = Vec::new();
    for (place, acquire) in answered(operations, "acquire") {
        let Value::Int(token) = acquire.output else {
            return Err(refuse(acquire, "a fencing token, which is a number"));
        };
        returns.extend(acquire.returned.map(|returned| (returned, place, token)));
    }
    returns.sort_unstable();
    let (mut ended, mut largest) = (returns.iter().peekable(), None::<(i64, usize)>);
    for (place, acquire) in answered(operations, "acquire") {
        while let Some(&(_, earlier, token)) = ended.next_if(|(returned, ..)| *returned < acquire.invoked) {
            largest = largest.max(Some((token, earlier)));
        }
        let Value::Int(token) = acquire.output else { continue };
        if let Some((before, earlier)) = largest.filter(|&(before, _)| before >= token) {
            let sentence = format!("one holder got the token {before}, and a later one {token}");
            let about = "a later holder got a token that is not larger";
            return Ok(vec![anomaly("old-token", about, sentence, vec![earlier, place])]);
        }
    }
    let mut given: BTreeMap<i64, usize> = BTreeMap::new();
    for (_, place, token) in returns {
        if let Some(earlier) = given.insert(token, place) {
            let sentence = format!("two holders got the token {token}");
            return Ok(vec![anomaly("repeated-token", "a token was given twice", sentence, vec![earlier, place])]);
        }
    }
    Ok(Vec::new())
}
