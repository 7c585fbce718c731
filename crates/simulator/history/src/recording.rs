//! From a file to a history that can be judged. A file leaves much unsaid: the order of its events, whether `1` is
//! `"1"`, what its operations are about, and what was there at first. Each decision is told as a [`Remark`], and each
//! that could be wrong comes with another [`Reading`], which an option chooses.

mod first;
mod order;
mod subject;
mod types;

use std::io::BufRead;
use std::str::FromStr;
use std::sync::atomic::AtomicBool;

use seedstorm_base::suggest::unknown_name;
use serde::Serialize;

use super::checker::Promises;
use super::checker::{
    self, Anomaly, Consistency, FailMeaning, HistoryModel, Initial, Level, ObjectModel, Operation, Precedence, Shape,
    Table, Transactions,
};
use super::linearizability::{Limits, Verdict};
use super::read::{Entry, too_much};
use super::{Event, Format, ReadError, Value, events};
pub use order::Order;

/// Maximum number of operations of a history for which other first values are looked for.
const MAX_REREAD_OPERATIONS: usize = 100_000;

/// What is asked about a history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Question {
    /// Whether transactions have this level.
    Has(Level),
    /// Whether registers keep this promise.
    Keeps(Consistency),
    /// Whether an object is linearizable.
    Linearizable,
    /// The strongest of these that holds.
    Strongest,
}

impl FromStr for Question {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let levels = Level::ALL.into_iter().map(|(name, level)| (name, Self::Has(level)));
        let promises = Consistency::ALL.into_iter().map(|(name, promise)| (name, Self::Keeps(promise)));
        // Elle has two names for this level.
        let others = [
            ("strong-serializable", Self::Has(Level::StrictSerializable)),
            ("linearizable", Self::Linearizable),
            ("strongest", Self::Strongest),
        ];
        let all: Vec<(&str, Self)> = levels.chain(promises).chain(others).collect();
        let found = all.iter().find(|(name, _)| *name == text).map(|&(_, question)| question);
        found.ok_or_else(|| {
            unknown_name(&format!("there is no level {text:?}"), text, all.iter().map(|(name, _)| *name))
        })
    }
}

/// What the user says about a file. The default says nothing.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Options {
    /// What a failed operation means.
    pub failed: Option<FailMeaning>,
    /// What tells the order of the events.
    pub order: Option<Order>,
    /// What the clients used.
    pub model: Option<HistoryModel>,
    /// What is asked. By default, whether objects are linearizable, and transactions serializable.
    pub question: Option<Question>,
    /// What the operations do.
    pub table: Option<Table>,
    /// What was there at first: for one key, or for all.
    pub initial: Vec<(Option<Value>, Value)>,
    /// Whether values never contain keys.
    pub has_plain_values: bool,
    /// Whether `1`, `1.0` and `"1"` are three values.
    pub has_exact_types: bool,
    /// Whether a read that returns nil says nothing, as for Knossos.
    pub nil_is_unknown: bool,
    /// What a queue or a lock promises. These promises select its model.
    pub promises: Promises,
}

impl Options {
    fn asks_for_real_time(&self) -> bool {
        match self.question {
            Some(Question::Has(level)) => level.precedence() == Precedence::RealTime,
            Some(Question::Strongest | Question::Linearizable) => true,
            Some(Question::Keeps(_)) | None => false,
        }
    }
}

/// The events of a file, in the order of their lines.
#[derive(Clone, Debug)]
pub struct Transcript {
    entries: Vec<Entry>,
    format: Format,
    bytes: usize,
    /// The first line that only continues the text of an error, and the number of such lines.
    continued: Option<[u64; 2]>,
}

impl Transcript {
    /// Reads a file, which may take about this many bytes of memory.
    ///
    /// # Errors
    /// If the text is no history, or if it is too large.
    pub fn read(mut reader: impl BufRead, format: Option<Format>, most_bytes: usize) -> Result<Self, ReadError> {
        Self::read_dyn(&mut reader, format, most_bytes)
    }

    /// It has no type parameter, so the parsers are compiled with this crate's optimisation, not with the caller's.
    fn read_dyn(reader: &mut dyn BufRead, format: Option<Format>, most_bytes: usize) -> Result<Self, ReadError> {
        let mut events = events(reader, format);
        let mut transcript =
            Self { entries: Vec::new(), format: format.unwrap_or(Format::Edn), bytes: 0, continued: None };
        while let Some(mut entry) = events.next_entry(most_bytes)? {
            if transcript.entries.is_empty() {
                transcript.format = events.format().unwrap_or(transcript.format);
            }
            let Event { line, key, value, error, .. } = &entry.event;
            let heap: usize =
                [key.as_ref(), Some(value), error.as_ref()].into_iter().flatten().map(Value::heap_bytes).sum();
            transcript.bytes += size_of::<Entry>() + heap;
            let place = u32::try_from(transcript.entries.len()).ok().filter(|_| transcript.bytes <= most_bytes);
            entry.place =
                place.ok_or_else(|| ReadError { line: *line, column: None, message: too_much(most_bytes) })?;
            transcript.entries.push(entry);
            transcript.continued = events.continued();
        }
        Ok(transcript)
    }

    /// Events that were in no file, in their order, each with whether it belongs to a final read.
    pub fn of(events: impl IntoIterator<Item = (Event, bool)>) -> Self {
        let entry = |(place, (event, is_final))| Entry { place, is_final, ..Entry::new(event) };
        Self { entries: (0..).zip(events).map(entry).collect(), format: Format::Jsonl, bytes: 0, continued: None }
    }

    /// The format of the file.
    #[must_use]
    pub const fn format(&self) -> Format {
        self.format
    }

    /// Its approximate memory, in bytes.
    #[must_use]
    pub const fn bytes(&self) -> usize {
        self.bytes
    }

    /// Its events.
    pub fn events(&self) -> impl Iterator<Item = &Event> {
        self.entries.iter().map(|entry| &entry.event)
    }
}

/// When something is worth telling.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Concerns {
    /// Whatever the verdict is.
    Any,
    /// If the history holds, as a warning: it may hide a violation.
    Holds,
    /// If the history does not hold: it may be the cause.
    Violation,
}

/// A decision about what a file does not say, or a likely cause of a violation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Remark {
    /// What it is about, in a word.
    pub about: &'static str,
    /// What was found, and what was done.
    pub text: String,
    /// When it is worth telling.
    #[serde(skip)]
    pub concerns: Concerns,
}

impl Remark {
    /// A remark that is worth telling whatever the verdict is.
    #[must_use]
    pub const fn new(about: &'static str, text: String) -> Self {
        Self { about, text, concerns: Concerns::Any }
    }
}

/// Another way to read a file.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Reading {
    /// The options that choose it, as the words of a command line.
    pub words: Vec<String>,
    /// All its options.
    pub options: Options,
    /// The verdict that it may change.
    pub concerns: Concerns,
}

/// The remarks and the other readings so far.
#[derive(Debug)]
struct Notes<'a> {
    options: &'a Options,
    remarks: Vec<Remark>,
    readings: Vec<Reading>,
}

impl Notes<'_> {
    fn remark(&mut self, about: &'static str, concerns: Concerns, text: impl Into<String>) {
        self.remarks.push(Remark { about, text: text.into(), concerns });
    }

    fn reading(&mut self, words: &[&str], concerns: Concerns, change: impl FnOnce(&mut Options)) {
        let mut options = self.options.clone();
        change(&mut options);
        self.readings.push(Reading { words: words.iter().map(|&word| word.to_owned()).collect(), options, concerns });
    }
}

/// A history that is ready to be judged.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Recording {
    /// What a failed operation means.
    pub failed: FailMeaning,
    /// What the clients used; `None` if they did nothing.
    pub model: Option<HistoryModel>,
    /// What is asked.
    pub question: Option<Question>,
    /// What a queue or a lock promises.
    pub promises: Promises,
    /// The operations in the order of their invocations. Failed ones are among them if the model judges these.
    pub operations: Vec<Operation>,
    /// How they were recorded.
    pub shape: Shape,
    /// What was there at first.
    pub initial: Initial,
    /// What was decided.
    pub remarks: Vec<Remark>,
    /// What could be decided otherwise.
    pub readings: Vec<Reading>,
}

impl Recording {
    /// Decides what the options leave open.
    ///
    /// # Errors
    /// If the events do not form operations of one model, or if an option does not fit them.
    pub fn new(transcript: Transcript, options: &Options) -> Result<Self, ReadError> {
        Self::until(transcript, options, || None)
    }

    /// As [`new`](Self::new). `stop` is called before the searches for first values, and returns the flag that ends
    /// them. Once that is set, the first values may be wrong, and so may any verdict.
    ///
    /// # Errors
    /// As those of [`new`](Self::new).
    pub fn until<'a>(
        transcript: Transcript,
        options: &Options,
        stop: impl FnOnce() -> Option<&'a AtomicBool>,
    ) -> Result<Self, ReadError> {
        let Transcript { entries, format, continued, .. } = transcript;
        let mut notes = Notes { options, remarks: Vec::new(), readings: Vec::new() };
        if let Some([line, count]) = continued {
            let more = if count > 1 { format!(" and {} more", count - 1) } else { String::new() };
            let text = format!("line {line}{more}, as text of errors; history.edn beside this file has no such lines");
            notes.remark("skipped", Concerns::Any, text);
        }
        let by_format = if format == Format::Log { FailMeaning::Observed } else { FailMeaning::NotHappened };
        let failed = options.failed.unwrap_or(by_format);
        let kept = if failed == FailMeaning::NotHappened { FailMeaning::Marked } else { failed };
        let (mut operations, finals) = order::operations(entries, format, kept, &mut notes)?;
        let shape = match &options.table {
            None => checker::normalise(&mut operations, options.has_plain_values),
            Some(table) => table.translate(&mut operations).map(|()| Shape::default())?,
        };
        let (mut model, mut initial) = (None, Initial::default());
        if !operations.is_empty() {
            types::unify(&mut operations, &mut notes);
            let subject = subject::determine(&mut operations, &finals, &mut notes)?;
            initial = first::determine(subject, format, &operations, stop(), &mut notes)?;
            let judges_failed = match subject.model {
                HistoryModel::Lists | HistoryModel::Registers => true,
                HistoryModel::Workload(workload) => workload.needs_failed(options.promises),
                HistoryModel::Objects(_) => false,
            };
            operations.retain(|operation| judges_failed || !operation.has_failed);
            model = Some(subject.model);
        }
        let Notes { mut remarks, readings, .. } = notes;
        // Most levels of transactions know no real time.
        if !options.asks_for_real_time() && matches!(model, Some(HistoryModel::Lists | HistoryModel::Registers)) {
            remarks.retain(|remark| remark.about != "order" || remark.concerns == Concerns::Any);
        }
        let Options { question, promises, .. } = *options;
        Ok(Self { failed, model, question, promises, operations, shape, initial, remarks, readings })
    }

    /// Whether the history is what is asked; `None` if a limit was reached, or if the strongest level is asked for.
    ///
    /// # Errors
    /// If the model does not have one of the operations.
    pub fn holds(&self, limits: Limits<'_>) -> Result<Option<bool>, ReadError> {
        Ok(self.find_anomalies(limits, false)?.map(|anomalies| anomalies.is_empty()))
    }

    /// As [`holds`](Self::holds), with what is wrong. Reproducers store this as their evidence.
    ///
    /// # Errors
    /// If the model does not have one of the operations.
    pub fn anomalies(&self, limits: Limits<'_>) -> Result<Option<Vec<Anomaly>>, ReadError> {
        self.find_anomalies(limits, true)
    }

    fn find_anomalies(&self, limits: Limits<'_>, is_evidence: bool) -> Result<Option<Vec<Anomaly>>, ReadError> {
        let Self { operations, initial, .. } = self;
        Ok(match (self.model, self.question) {
            (None, _) | (_, Some(Question::Strongest)) => None,
            (Some(HistoryModel::Workload(workload)), _) => {
                Some(workload.check_with(self.promises, initial, operations)?)
            }
            (Some(HistoryModel::Objects(ObjectModel::Register)), Some(Question::Keeps(promise))) => {
                checker::check_consistency_from(initial, promise, operations)?
            }
            (Some(HistoryModel::Objects(kind)), _) => {
                let mut result = checker::check_objects(initial, kind, operations, limits)?;
                // Which key and operation a search blames depends on its pruning, and stored evidence must not.
                let may_be_pruned = operations.iter().any(|operation| operation.returned.is_none());
                if is_evidence && may_be_pruned && result.verdict != Verdict::Linearizable {
                    let unpruned = checker::check_objects_unpruned(initial, kind, operations, limits)?;
                    if unpruned.verdict != Verdict::Unknown {
                        result = unpruned;
                    }
                }
                match result.verdict {
                    Verdict::Unknown => None,
                    Verdict::Linearizable => Some(Vec::new()),
                    Verdict::Illegal(found) => Some(vec![Anomaly {
                        name: "not-linearizable",
                        about: "an answer is impossible if operations take effect one at a time",
                        sentences: vec!["no order of all operations has a place for this one; `history` shows which others rule it out".to_owned()],
                        edges: Vec::new(),
                        who: vec![result.calls[found.call]],
                    }]),
                }
            }
            (Some(model), question) => {
                let level = if let Some(Question::Has(level)) = question { level } else { Level::default() };
                let result =
                    Transactions { model, initial, operations, limits, wants_order: false }.check(level)?.result;
                Some(result.anomalies).filter(|anomalies| !anomalies.is_empty() || result.is_whole)
            }
        })
    }
}
