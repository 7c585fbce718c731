//! What has become of each element of a set or a broadcast, in the terms of Jepsen's `set-full`.

use std::collections::BTreeMap;

use seedstorm_base::time::{Span, Time};
use seedstorm_history::Value;
use seedstorm_history::operations::{Answer, History, Moment};
use seedstorm_model::property::{Evaluation, Evidence, Report};
use seedstorm_operations::excerpt;

use super::add_quantiles;
use crate::rpc::{Op, Purpose, Reply, history_op};

/// How many lost elements an evidence names.
const SHOWN: usize = 10;

/// Operations are given by their places in the history, which is in the order of their invocations.
#[derive(Default)]
struct Element {
    /// When it was confirmed or read for the first time, and how many operations had begun by then.
    known: Option<(Time, usize)>,
    /// The last reads that had it, and that did not.
    present: Option<usize>,
    absent: Option<usize>,
    /// A final read that did not have it.
    missed: Option<usize>,
    /// The read that was looked at last, if that had it.
    marked: Option<usize>,
    is_duplicated: bool,
}

#[derive(Default)]
pub(super) struct Sets {
    elements: BTreeMap<Value, Element>,
    lost: Vec<(Value, usize)>,
    /// How long it took each element that stays until all reads had it.
    pub(super) stable_after: Vec<Span>,
    /// The first element that was read and never added.
    unexpected: Option<Value>,
}

impl Sets {
    pub(super) fn of(history: &History<Op, Reply>) -> Self {
        let (mut sets, mut begun) = (Self::default(), 0);
        for &moment in &history.moments {
            let (Moment::Invoked(place) | Moment::Returned(place)) = moment;
            let operation = &history.operations[place];
            let reply = operation.reply.as_ref().filter(|_| moment == Moment::Returned(place));
            let exported = history_op(&operation.op, reply);
            match (moment, operation.returned, exported.f) {
                (Moment::Invoked(_), _, f) => {
                    begun += 1;
                    if f != "read" {
                        sets.elements.entry(exported.value).or_default();
                    }
                }
                (_, Some((at, Answer::Ok)), "read") => {
                    sets.read((place, operation.op.purpose == Purpose::Final), (at, begun), exported.value);
                }
                (_, Some((at, Answer::Ok)), _) => {
                    _ = sets.elements.entry(exported.value).or_default().known.get_or_insert((at, begun));
                }
                _ => {}
            }
        }
        sets.conclude(history);
        sets
    }

    fn read(&mut self, (place, is_final): (usize, bool), end: (Time, usize), values: Value) {
        for value in if let Value::List(values) = values { values } else { Vec::new() } {
            let Some(element) = self.elements.get_mut(&value) else {
                self.unexpected.get_or_insert(value);
                continue;
            };
            element.is_duplicated |= element.marked.replace(place) == Some(place);
            element.known.get_or_insert(end);
            element.present = element.present.max(Some(place));
        }
        for element in self.elements.values_mut().filter(|element| element.marked != Some(place)) {
            element.absent = element.absent.max(Some(place));
            element.missed = element.missed.or(Some(place).filter(|_| is_final));
        }
    }

    /// For Jepsen, an element is lost if the last read misses it. Final reads begin together, so each may be the last.
    fn conclude(&mut self, history: &History<Op, Reply>) {
        let has_ended = history.operations.iter().any(|it| it.op.purpose == Purpose::Final && it.returned.is_some());
        for (value, element) in &self.elements {
            let Some((known, begun)) = element.known else { continue };
            let last = element.absent.filter(|_| has_ended && element.absent > element.present);
            let is_confirmed_before =
                |read: &usize| *read >= begun || element.present.is_some() && element.missed.is_some();
            if let Some(read) = element.missed.or(last).filter(is_confirmed_before) {
                self.lost.push((value.clone(), read));
            } else if element.present > element.absent {
                let missed = element.absent.map_or(known, |read| history.operations[read].invoked);
                self.stable_after.push(missed.max(known).since(known));
            }
        }
    }

    pub(super) fn verdict(&self, now: Time, history: &History<Op, Reply>) -> (Time, Evaluation) {
        let Some(&(_, first)) = self.lost.first() else {
            return (now, if self.stable_after.is_empty() { Evaluation::Skip } else { Evaluation::Held });
        };
        let read = &history.operations[first];
        let missed = self.lost.iter().filter(|(_, other)| *other == first).map(|(value, _)| value.to_string());
        let more = if missed.clone().count() > SHOWN { " and more" } else { "" };
        let mut evidence = Evidence::new("a confirmed element is missing at the end")
            .text("lost", format!("{} of {}", self.lost.len(), self.elements.len()))
            .text(
                "because",
                format!(
                    "the read {} does not have {}{more}",
                    read.id,
                    missed.take(SHOWN).collect::<Vec<_>>().join(", ")
                ),
            );
        evidence.nodes.extend(read.reply.as_ref().map(|reply| reply.from));
        (read.returned.map_or(now, |(at, _)| at), evidence.into())
    }

    pub(super) fn report(&self, report: &mut Report) {
        let (all, stable, lost) = (self.elements.len(), self.stable_after.len(), self.lost.len());
        let stale = self.stable_after.iter().filter(|&&time| time >= Span::ms(1)).count();
        let twice = self.elements.iter().filter(|(_, element)| element.is_duplicated).map(|(value, _)| value);
        let counts = [("attempt-count", all), ("stable-count", stable), ("stale-count", stale), ("lost-count", lost)];
        report.add("workload", counts);
        report
            .add("workload", [("never-read-count", all - stable - lost), ("duplicated-count", twice.clone().count())]);
        add_quantiles(report, "stable-latencies", &self.stable_after);
        // Maelstrom lets both pass.
        report.notes.extend(twice.take(1).map(|value| format!("a read has returned {value} twice")));
        let unexpected = self.unexpected.iter().map(|value| excerpt(&value.to_string()));
        report.notes.extend(unexpected.map(|value| format!("a read has returned {value}, which was never added")));
    }
}
