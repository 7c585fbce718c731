//! What all checks of a history share: the time limit, and what is told beside the verdict.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use seedstorm_history::recording::Remark;
use serde::Serialize;

use super::Args;
use super::loading::LoadedHistory;
use crate::report::history::notes::{Notes, OtherReading};
use crate::report::history::order::OrderReport;
use crate::report::history::text::UnknownReason;
use crate::terminal::console::Console;
use crate::terminal::error::CliError;
use crate::terminal::exit::Exit;
use crate::terminal::interrupt;
use crate::terminal::spinner::Spinner;
use crate::terminal::stop_timer::StopTimer;
use seedstorm_base::atomic_file::write_atomically;
use seedstorm_base::time::Span;
use seedstorm_history::ReadError;
use seedstorm_history::explain::KeyOrder;
use seedstorm_history::linearizability::Limits;
use seedstorm_history::recording::{Concerns, Reading, Recording};

/// Maximum number of search steps for each other reading, plus a number for each operation.
const MAX_READING_STEPS: [u64; 2] = [500_000, 200];

/// Maximum memory of a search that is not about the verdict, in bytes.
pub(super) const MAX_ASIDE_BYTES: usize = 512 << 20;

/// Checks one history, and prints the result.
pub(super) struct Judge<'a> {
    pub(super) args: &'a Args,
    pub(super) source: &'a str,
    pub(super) read: Arc<LoadedHistory>,
    pub(super) console: &'a mut Console,
    timer: StopTimer,
}

impl<'a> Judge<'a> {
    pub(super) fn new(
        args: &'a Args,
        source: &'a str,
        (read, timer): (LoadedHistory, StopTimer),
        console: &'a mut Console,
    ) -> Self {
        Self { args, source, read: Arc::new(read), console, timer }
    }

    /// Does some work with the history, unless the time is over or the program is interrupted before it ends.
    pub(super) fn work<T: Send + 'static>(
        &self,
        what: &str,
        work: impl FnOnce(&LoadedHistory, &AtomicBool) -> Result<T, ReadError> + Send + 'static,
    ) -> Result<Option<T>, CliError> {
        let (_spinner, read) = (Spinner::start(what), Arc::clone(&self.read));
        let done = self.timer.run(move |stop| work(&read, stop));
        done.transpose().map_err(|error| CliError::in_history(self.source, error))
    }

    pub(super) fn note_checked(&self, what: &str) {
        self.console.print_note(&format!("{what} checked in {:.3} s", self.timer.elapsed().as_secs_f64()));
    }

    /// Why the timer has ended a search, if it has.
    pub(super) fn why_stopped(&self) -> Option<UnknownReason> {
        match self.args.timeout {
            _ if interrupt::stop_flag().load(Ordering::Relaxed) => Some(UnknownReason::Interrupted),
            Some(time) if self.timer.has_fired() => {
                Some(UnknownReason::Time(Span(u64::try_from(time.as_nanos()).unwrap_or(u64::MAX))))
            }
            _ => None,
        }
    }

    /// The exit code of a history that holds or not, if that is known.
    pub(super) fn exit(&self, holds: Option<bool>) -> Exit {
        let shows_anything = self.read.recording.operations.iter().any(|operation| operation.returned.is_some());
        match holds {
            Some(false) => Exit::Safety,
            _ if !shows_anything => Exit::Vacuous,
            Some(true) => Exit::Holds,
            None if self.why_stopped() == Some(UnknownReason::Interrupted) => Exit::Interrupted,
            None => Exit::Unknown,
        }
    }

    /// Prints the report, unless JSON is wanted, and what was decided about the file. Returns the latter.
    pub(super) fn print_verdict(&mut self, text: &str, exit: Exit) -> Notes {
        self.print_verdict_with(text, exit, None)
    }

    /// The same with a remark about the verdict.
    pub(super) fn print_verdict_with(&mut self, text: &str, exit: Exit, remark: Option<Remark>) -> Notes {
        let verdict = [(Exit::Holds, Concerns::Holds), (Exit::Safety, Concerns::Violation)];
        let verdict = verdict.into_iter().find(|(other, _)| *other == exit).map(|(_, concerns)| concerns);
        let applies = |concerns: Concerns| concerns == Concerns::Any || Some(concerns) == verdict;
        let Recording { remarks, readings, .. } = &self.read.recording;
        let mut notes =
            Notes::new(remarks.iter().filter(|remark| applies(remark.concerns)).cloned().chain(remark).collect());
        if !self.console.is_json() {
            self.console.print(&(text.to_owned() + &notes.remarks_text(self.console.format())));
        }
        for reading in readings.iter().filter(|reading| verdict.is_some() && applies(reading.concerns)) {
            // Of the ways to say one option, the first that matters is enough.
            if !notes.other_readings.iter().any(|other| other.options.starts_with(&reading.words[0])) {
                notes.other_readings.extend(self.other_verdict(reading, exit == Exit::Holds));
            }
        }
        if !self.console.is_json() {
            self.console.print(&notes.readings_text(self.console.format()));
        }
        notes.warnings().for_each(|warning| self.console.print_warning(warning));
        notes
    }

    /// A reading with its verdict, if that differs, or if it is not known and the remarks do not name the reading.
    fn other_verdict(&self, reading: &Reading, holds: bool) -> Option<OtherReading> {
        let options = reading.options.clone();
        let found = self.work("trying other interpretations", move |read, stop| {
            let Some(transcript) = read.transcript.clone() else { return Ok(None) };
            let other = Recording::until(transcript, &options, || Some(stop))?;
            let steps = MAX_READING_STEPS[0] + MAX_READING_STEPS[1] * other.operations.len() as u64;
            let holds = other.holds(Limits { steps, bytes: MAX_ASIDE_BYTES, stop: Some(stop) })?;
            Ok(holds.filter(|_| !stop.load(Ordering::Relaxed)))
        });
        let valid = found.ok()?.flatten();
        let is_told = valid.map_or(reading.concerns == Concerns::Any, |valid| valid != holds);
        let words = reading.words.iter().map(|word| shlex::try_quote(word).unwrap_or_default());
        is_told.then(|| OtherReading { options: words.collect::<Vec<_>>().join(" "), valid })
    }

    /// Prints the JSON document, if that is wanted.
    pub(super) fn print_document(&mut self, document: &impl Serialize, notes: &Notes) {
        #[derive(Serialize)]
        struct Whole<'a, D> {
            #[serde(flatten)]
            document: &'a D,
            #[serde(flatten)]
            notes: &'a Notes,
        }
        if self.console.is_json() {
            self.console.print_json(&Whole { document, notes });
        }
    }

    /// Writes the page of `--explain`, and returns its path. Without a page, it says why there is none.
    pub(super) fn write_page(&self, page: Result<String, &str>) -> Result<Option<String>, CliError> {
        let Some(path) = &self.args.explain else { return Ok(None) };
        match page {
            Ok(page) => write_atomically(path, page).map_err(|error| CliError::unwritable(path, &error))?,
            Err(why) => {
                self.console.print_note(&format!("{} was not written: {why}", path.display()));
                return Ok(None);
            }
        }
        Ok(Some(path.display().to_string()))
    }

    /// Prints the orders in which a history is what `claim` says, and writes their page. Returns its path.
    pub(super) fn explain_orders(
        &mut self,
        claim: &str,
        orders: &[KeyOrder],
        notes: &mut Notes,
    ) -> Result<Option<String>, CliError> {
        let read = Arc::clone(&self.read);
        let remarks = notes.remarks.clone();
        let report = OrderReport {
            source: self.source,
            claim,
            operations: &read.recording.operations,
            orders,
            remarks: &remarks,
        };
        let path = self.write_page(Ok(report.html()))?;
        if !self.console.is_json() {
            self.console.print(&report.text(self.console.format()));
        }
        notes.orders = report.records();
        Ok(path)
    }
}
