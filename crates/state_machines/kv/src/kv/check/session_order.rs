//! **Session order in reads**: a command is in effect at most once, and the commands of a client are in effect in the
//! order in which the client sent them (Ongaro's thesis, section 6.3; monotonic writes: Terry et al., "Session
//! Guarantees for Weakly Consistent Replicated Data", 1994).
//!
//! After a client gives up on an operation, this is stricter than linearizability: an operation with an unknown outcome
//! may take effect at any later time, but not after a later one of the same client. No search is needed. If all written
//! texts are unique, a value names the writes that it consists of: the last one that overwrote the key, and all that
//! were appended after it. Values that can be split in more than one way are not checked.

use std::collections::BTreeMap;

use crate::kv::{Answer, Key, Op, Reply, Value};
use crate::replicated::ServiceRequest;
use seedstorm_history::operations::History;
use seedstorm_model::property::{ClusterLayout, Evaluation, Evidence, OpId, Process, Property, Time};

/// See the module documentation.
#[derive(Clone, Debug, Hash)]
pub struct SessionOrder;

/// Written texts and the operations that wrote them; `None` if there are several.
#[derive(Default)]
struct TextIndex<'a> {
    authors: BTreeMap<&'a str, Option<OpId>>,
    /// The distinct lengths of the texts.
    lengths: Vec<usize>,
}

impl<'a> TextIndex<'a> {
    fn add(&mut self, text: &'a Value, author: OpId) {
        let text = text.text();
        self.authors.entry(text).and_modify(|known| *known = None).or_insert(Some(author));
        if !self.lengths.contains(&text.len()) {
            self.lengths.push(text.len());
        }
    }

    /// Finds the known texts with which a value can begin. Returns the author of each and the rest of the value.
    fn first<'s>(&'s self, text: &'a str) -> impl Iterator<Item = (Option<OpId>, &'a str)> + use<'s, 'a> {
        self.lengths.iter().filter_map(move |&length| {
            let (first, rest) = text.split_at_checked(length).filter(|(first, _)| !first.is_empty())?;
            Some((*self.authors.get(first)?, rest))
        })
    }
}

/// All texts that clients may have written to one key.
#[derive(Default)]
struct Written<'a> {
    /// Texts that replace the value.
    whole: TextIndex<'a>,
    /// Texts that are appended to the value.
    pieces: TextIndex<'a>,
}

impl<'a> Written<'a> {
    /// The writes that a value consists of, in order, if they are unambiguous.
    fn sources(&self, value: &'a Value) -> Option<Vec<OpId>> {
        let text = value.text();
        let (first, mut rest) = self.unambiguous(self.whole.first(text).chain(self.pieces.first(text)))?;
        let mut sources = vec![first];
        while !rest.is_empty() {
            let (next, remaining) = self.unambiguous(self.pieces.first(rest))?;
            sources.push(next);
            rest = remaining;
        }
        Some(sources)
    }

    /// The only choice after which the rest of the value can be split as well. `None` if there are several, or if it
    /// has several authors.
    fn unambiguous(&self, all: impl Iterator<Item = (Option<OpId>, &'a str)>) -> Option<(OpId, &'a str)> {
        let mut all = all.filter(|(_, rest)| rest.is_empty() || self.pieces.first(rest).next().is_some());
        let (author, rest) = all.next()?;
        author.filter(|_| all.next().is_none()).map(|author| (author, rest))
    }
}

/// Finds two writes of one client that are in the wrong order.
fn out_of_order(sources: &[OpId]) -> Option<(OpId, OpId)> {
    let mut last = BTreeMap::new();
    sources.iter().find_map(|&id| {
        let before = last.insert(id.client, id)?;
        (before.n >= id.n).then_some((before, id))
    })
}

impl<P: Process<Op: ServiceRequest<Op>, Reply = Reply>> Property<P> for SessionOrder {
    const NAME: &'static str = "session_order";
    const ABOUT: &'static str = "reads show each client's commands exactly once and in session order";

    fn new(_config: &P::Config, _layout: &ClusterLayout) -> Self {
        Self
    }

    fn on_history(&mut self, now: Time, history: &History<P::Op, Reply>) -> (Time, Evaluation) {
        let mut written: BTreeMap<Key, Written<'_>> = BTreeMap::new();
        for operation in &history.operations {
            match operation.op.operation() {
                Some(Op::Put(key, value) | Op::Cas { key, new: value, .. }) => {
                    written.entry(*key).or_default().whole.add(value, operation.id);
                }
                Some(Op::Append(key, piece)) => written.entry(*key).or_default().pieces.add(piece, operation.id),
                Some(Op::Get(_)) | None => {}
            }
        }
        let mut evaluation = Evaluation::Skip;
        for operation in &history.operations {
            let Some(op) = operation.op.operation() else { continue };
            let Some(Reply::Answer(Answer::Value(Some(value)) | Answer::Differs(Some(value)))) = &operation.reply
            else {
                continue;
            };
            let Some(sources) = written.get(&op.key()).and_then(|written| written.sources(value)) else { continue };
            evaluation = Evaluation::Held;
            let Some((before, after)) = out_of_order(&sources) else { continue };
            let kind = if before == after {
                "a read shows that a command took effect twice"
            } else {
                "a read shows commands of one client in the wrong order"
            };
            let evidence = Evidence::new(kind).value("key", op.key()).value("operation", operation.id);
            let evidence = evidence.value("read", value).value("before", before).value("after", after);
            return (operation.returned.map_or(now, |(at, _)| at), evidence.into());
        }
        (now, evaluation)
    }
}
