//! Finds the operation of the key-value workload whose result is wrong, and the write that explains why.

use seedstorm_base::time::Time;
use seedstorm_history::operations::Answer;
use seedstorm_kernel::sim::{Verbatim, kind_of};
use seedstorm_model::process::capture::Found;
use seedstorm_model::property::Evidence;

use crate::entry::{Entry, Kind, Topic};
use crate::subject::identifiers;

/// The entry of an operation. Its text is its id, and then the operation, as in `c0#1 Put(k0, "c0#1")`.
#[derive(Clone, Copy)]
struct Operation<'a>(&'a Entry);

impl<'a> Operation<'a> {
    fn id(self) -> &'a str {
        self.0.text.split(' ').next().unwrap_or_default()
    }

    fn is(self, kind: &str) -> bool {
        self.0.text.split_once(' ').is_some_and(|(_, operation)| kind_of(&Verbatim(operation)) == kind)
    }

    fn has_ended(self, wanted: Answer) -> bool {
        matches!(self.0.topic, Topic::Operation { answer: Some(answer), .. } if answer == wanted)
    }

    fn found(self) -> Option<&'a Found> {
        let Topic::Operation { found, .. } = &self.0.topic else { return None };
        found.as_ref()
    }

    /// Whether a value has what this operation writes: its id, or else the last string of a scripted operation.
    fn is_in(self, value: &str) -> bool {
        let written = self.0.text.rsplit('"').nth(1).unwrap_or_default();
        let is_scripted = !written.contains(self.id()) && !self.0.text.ends_with('…');
        let has_it = match is_scripted {
            true if self.is("append") => value.contains(written),
            true => value.split(['"', '+']).any(|piece| piece == written),
            false => identifiers(value).any(|word| word == self.id()),
        };
        has_it && !written.is_empty() && self.found().is_none()
    }
}

/// Why the result of an operation is wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reason {
    /// It lacks this acknowledged write.
    Lost(usize),
    /// It has this write, which had failed.
    Refused(usize),
    /// No single write explains it.
    Other,
}

/// The operation with the wrong result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Culprit {
    pub(crate) index: usize,
    pub(crate) has_found_nothing: bool,
    pub(crate) reason: Reason,
    /// The write whose value it has instead of a lost one.
    pub(crate) older: Option<usize>,
    /// If no acknowledged write contradicts it: the last read before it that has found another value.
    pub(crate) earlier_read: Option<usize>,
}

impl Culprit {
    /// The checker has `rejected` an operation. If that is a write, the `witnesses` are the operations after it.
    pub(crate) fn of(entries: &[Entry], evidence: &Evidence, rejected: usize, witnesses: &[usize]) -> Self {
        let at = |index: usize| Operation(&entries[index]);
        let reader = [&rejected].into_iter().chain(witnesses).copied().find(|&it| at(it).found().is_some());
        let Some(reader) = reader else {
            return Self {
                index: rejected,
                has_found_nothing: false,
                reason: Reason::Other,
                older: None,
                earlier_read: None,
            };
        };
        let value = if let Some(Found::Value(value)) = at(reader).found() { value.as_str() } else { "" };
        let has_key = |entry: &Entry| identifiers(&entry.text).any(|word| evidence.get("key") == Some(word));
        let of_key = || (0..entries.len()).filter(|&it| entries[it].kind == Kind::Operation && has_key(&entries[it]));
        let writers = |value: &str| -> Vec<usize> { of_key().filter(|&it| at(it).is_in(value)).collect() };
        // Entries and evidence have their values in quotes, with escapes.
        let seen = writers(&format!("{value:?}"));
        let possible = writers(evidence.get("possible values").unwrap_or_default());
        // A write is not lost if the value that was read may have replaced it.
        let is_lost = |&write: &usize| {
            let may_be_later =
                |it: usize| !at(it).has_ended(Answer::Ok) || entries[it].until >= Some(entries[write].at);
            let is_replaced = seen.iter().any(|&it| !at(it).is("append") && may_be_later(it));
            let is_earlier = write < reader && entries[write].until.unwrap_or(Time::MAX) <= entries[reader].at;
            at(write).has_ended(Answer::Ok) && is_earlier && !seen.contains(&write) && !is_replaced
        };
        let (index, reason) = match seen.iter().find(|&&it| at(it).has_ended(Answer::Fail)) {
            Some(&write) => (reader, Reason::Refused(write)),
            None if is_lost(&rejected) => (reader, Reason::Lost(rejected)),
            None => {
                // All possible values may be those of writes whose outcome is unknown.
                let puts = of_key().filter(|&it| at(it).is("put"));
                (rejected, puts.chain(possible).rfind(is_lost).map_or(Reason::Other, Reason::Lost))
            }
        };
        let older = seen.last().copied().filter(|&it| matches!(reason, Reason::Lost(_)) && !at(it).is("append"));
        let contradicts = |&read: &usize| {
            let has_other_value = matches!(at(read).found(), Some(Found::Value(other)) if other.as_str() != value);
            has_other_value && entries[read].until.is_some_and(|until| until <= entries[reader].at)
        };
        let earlier_read = if reason == Reason::Other { of_key().rfind(contradicts) } else { None };
        Self { index, has_found_nothing: at(index).found() == Some(&Found::Nothing), reason, older, earlier_read }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// An operation with its times, its outcome and what it has found.
    fn entry(text: &str, [at, until]: [u64; 2], answer: Answer, found: Option<Found>) -> Entry {
        let topic = Topic::Operation { answer: Some(answer), found };
        Entry { until: Some(Time(until)), topic, ..Entry::new(Kind::Operation, (Time(at), None), text.to_owned()) }
    }

    /// The verdict on a read that has found this after two puts, of which the second ends with this answer.
    fn judge(values: [&str; 2], second: ([u64; 2], Answer), possible: &str, found: Option<Found>) -> (Reason, bool) {
        let entries = [
            entry(&format!("c0#0 Put(k0, {:?})", values[0]), [1, 2], Answer::Ok, None),
            entry(&format!("c0#1 Put(k0, {:?})", values[1]), second.0, second.1, None),
            entry("c1#0 Get(k0)", [8, 9], Answer::Ok, found),
        ];
        let evidence = Evidence::new("wrong").text("key", "k0".to_owned()).value("possible values", [possible]);
        let culprit = Culprit::of(&entries, &evidence, 2, &[]);
        assert_eq!(culprit.index, 2);
        (culprit.reason, culprit.has_found_nothing)
    }

    #[test]
    fn a_wrong_read_lacks_an_acknowledged_write_or_has_a_refused_one() {
        for values @ [first, second] in [["c0#0", "c0#1"], ["a", "b"]] {
            let [old, new] = values.map(|value| move || Some(Found::Value(value.to_owned())));
            assert_eq!(judge(values, ([3, 4], Answer::Ok), second, old()), (Reason::Lost(1), false));
            assert_eq!(judge(values, ([3, 4], Answer::Ok), second, Some(Found::Nothing)), (Reason::Lost(1), true));
            assert_eq!(judge(values, ([3, 4], Answer::Fail), first, new()), (Reason::Refused(1), false));
            assert_eq!(judge(values, ([1, 4], Answer::Ok), second, old()), (Reason::Other, false));
        }
    }

    #[test]
    fn a_rejected_append_is_lost_only_if_the_next_read_lacks_it() {
        let evidence = Evidence::new("wrong").text("key", "k0".to_owned());
        for (value, index, reason) in [("", 1, Reason::Lost(0)), ("+c0#0+c0#0", 0, Reason::Other)] {
            let entries = [
                entry(r#"c0#0 Append(k0, "+c0#0")"#, [1, 2], Answer::Ok, None),
                entry("c1#0 Get(k0)", [8, 9], Answer::Ok, Some(Found::Value(value.to_owned()))),
            ];
            assert_eq!(
                Culprit::of(&entries, &evidence, 0, &[1]),
                Culprit { index, has_found_nothing: false, reason, older: None, earlier_read: None }
            );
        }
    }
}
