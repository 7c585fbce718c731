//! Finds, for each model, the calls without a return whose effect no other call can have observed.
//!
//! These functions return `None` if an operation that stands for a missing reply has a return all the same. It then
//! must take effect, and what it does may depend on any other call.

use std::collections::BTreeSet;
use std::hash::Hash;

use super::{Micro, QueueOp, RegisterOp, TextOp};
use crate::linearizability::{Call, Interner, Unobserved};

/// The calls without a return whose operation satisfies `is_unobserved`.
fn select<O>(calls: &[Call<O>], may_be_noticed: bool, is_unobserved: impl Fn(&O) -> bool) -> Unobserved {
    let is_selected = |&call: &usize| calls[call].returned.is_none() && is_unobserved(&calls[call].op);
    Unobserved { calls: (0..calls.len()).filter(is_selected).collect(), may_be_noticed }
}

fn has_returned<O>(calls: &[Call<O>], is_of_kind: impl Fn(&O) -> bool) -> bool {
    calls.iter().any(|call| call.returned.is_some() && is_of_kind(&call.op))
}

/// A value is observed if a read returned it or a `cas` expected it, even one without a return. A failed `cas` may
/// have noticed any other value. Writes can then take each other's place, but a `cas` cannot.
pub(super) fn in_register<V: Eq + Hash>(calls: &[Call<RegisterOp<V>>]) -> Option<Unobserved> {
    use RegisterOp::{Cas, CasFailed, CasUnknown, Read, Write};
    if has_returned(calls, |op| matches!(op, CasUnknown(..))) {
        return None;
    }
    let observed = calls.iter().filter_map(|call| match &call.op {
        Read(value) | Cas(value, _) | CasFailed(value) | CasUnknown(value, _) => Some(value),
        Write(_) => None,
    });
    let observed: Interner<&V> = observed.collect();
    let may_be_noticed = has_returned(calls, |op| matches!(op, CasFailed(_)));
    Some(select(calls, may_be_noticed, |op| match op {
        Write(value) => !observed.contains(&value),
        Cas(_, value) | CasUnknown(_, value) => !may_be_noticed && !observed.contains(&value),
        Read(_) | CasFailed(_) => false,
    }))
}

/// As for a register. A string that is put is observed if an observed string begins with it, and one that is appended
/// if an observed string contains it.
pub(super) fn in_text(calls: &[Call<TextOp>]) -> Option<Unobserved> {
    use TextOp::{Append, Cas, CasFailed, CasUnknown, Get, Put};
    if has_returned(calls, |op| matches!(op, CasUnknown(..))) {
        return None;
    }
    let (mut observed, mut pieces) = (Vec::new(), Vec::new());
    for Call { op, returned, .. } in calls {
        match op {
            Get(text) | Cas(text, _) | CasFailed(text) | CasUnknown(text, _) => observed.push(&**text),
            Append(piece) if returned.is_none() => pieces.push(piece.as_bytes()),
            Append(_) | Put(_) => {}
        }
    }
    // Most strings are prefixes of later ones, and show nothing else.
    observed.sort_unstable_by(|one, other| other.cmp(one));
    observed.dedup_by(|shorter, longer| longer.starts_with(*shorter));
    let is_prefix = |text: &str| {
        let later = &observed[..observed.partition_point(|other| *other >= text)];
        later.last().is_some_and(|other| other.starts_with(text))
    };
    let missing = missing_pieces(pieces, &observed);
    let may_be_noticed = has_returned(calls, |op| matches!(op, CasFailed(_)));
    Some(select(calls, may_be_noticed, |op| match op {
        Put(text) => !is_prefix(text),
        Append(piece) => missing.contains(piece.as_bytes()),
        Cas(_, text) | CasUnknown(_, text) => !may_be_noticed && !is_prefix(text),
        Get(_) | CasFailed(_) => false,
    }))
}

/// The pieces that are not empty and occur in none of the texts.
fn missing_pieces<'a>(pieces: Vec<&'a [u8]>, texts: &[&str]) -> BTreeSet<&'a [u8]> {
    let mut missing: BTreeSet<&[u8]> = pieces.into_iter().filter(|piece| !piece.is_empty()).collect();
    let lengths: BTreeSet<usize> = missing.iter().map(|piece| piece.len()).collect();
    for length in lengths {
        for window in texts.iter().flat_map(|text| text.as_bytes().windows(length)) {
            missing.remove(window);
        }
    }
    missing
}

/// A transaction is unobserved if no value that it writes is read, and it writes no register that holds a sum.
pub(super) fn in_registers<K: Eq + Hash, V: Eq + Hash>(calls: &[Call<Vec<Micro<K, V>>>]) -> Unobserved {
    // `None` stands for every value of a register.
    let observed = calls.iter().flat_map(|call| &call.op).filter_map(|micro| match micro {
        Micro::Read(key, value) => Some((key, Some(value))),
        Micro::Add(key, _) | Micro::Take(key, _) => Some((key, None)),
        Micro::Write(..) => None,
    });
    let observed: Interner<(&K, Option<&V>)> = observed.collect();
    let is_unobserved = |micro: &Micro<K, V>| match micro {
        Micro::Write(key, value) => !observed.contains(&(key, Some(value))) && !observed.contains(&(key, None)),
        Micro::Read(..) => true,
        Micro::Add(..) | Micro::Take(..) => false,
    };
    select(calls, false, |op| op.iter().all(is_unobserved))
}

/// A value that no dequeue returned has stayed in the queue, or a dequeue without a reply has removed it. That dequeue
/// need not take effect either.
pub(super) fn in_queue<V: Eq + Hash>(calls: &[Call<QueueOp<V>>]) -> Option<Unobserved> {
    if has_returned(calls, |op| matches!(op, QueueOp::DequeueUnknown)) {
        return None;
    }
    let observed = calls.iter().filter_map(|call| match &call.op {
        QueueOp::Dequeue(value) => value.as_ref(),
        QueueOp::Enqueue(_) | QueueOp::DequeueUnknown => None,
    });
    let observed: Interner<&V> = observed.collect();
    Some(select(calls, false, |op| matches!(op, QueueOp::Enqueue(value) if !observed.contains(&value))))
}
