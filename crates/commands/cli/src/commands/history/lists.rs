//! Checks whether transactions are serializable, or have another isolation level.

use std::sync::Arc;

use super::Question;
use super::judge::Judge;
use crate::report::history::text::{self, UnknownReason};
use crate::report::history::transactions::{self, TransactionsReport};
use crate::report::terminal::plural;
use crate::terminal::error::CliError;
use crate::terminal::exit::Exit;
use seedstorm_history::checker::{
    Anomaly, HistoryModel, Level, ListAppendResult, TransactionCheck, Transactions, lost_commit,
};
use seedstorm_history::explain::KeyOrder;
use seedstorm_history::linearizability::Limits;
use seedstorm_history::recording::{Recording, Remark};

impl Judge<'_> {
    /// The level that is asked for; `None` for the strongest.
    fn level(&self) -> Result<Option<Level>, CliError> {
        match self.args.level {
            None => Ok(Some(Level::default())),
            Some(Question::Has(level)) => Ok(Some(level)),
            Some(Question::Strongest) => Ok(None),
            Some(Question::Keeps(_) | Question::Linearizable) => {
                let (source, levels) = (self.source, Level::ALL.map(|(name, _)| name).join(", "));
                Err(CliError::input(format!("--level: {source} has transactions, which can be {levels}")))
            }
        }
    }

    pub(super) fn transactions(&mut self, model: HistoryModel) -> Result<Exit, CliError> {
        let (asked, read) = (self.level()?, Arc::clone(&self.read));
        let (bytes, wants_order) = (self.args.memory, self.args.explain.is_some());
        let steps = self.args.timeout.map_or(Transactions::DEFAULT_STEPS, |_| u64::MAX);
        let all = plural(read.recording.operations.len() as u64, "transaction");
        let found = self.work(&format!("checking {all}"), move |read, stop| {
            let Recording { initial, operations, .. } = &read.recording;
            let limits = Limits { steps, bytes, stop: Some(stop) };
            let mut all = Transactions { model, initial, operations, limits, wants_order };
            match asked {
                Some(level) => all.check(level).map(|check| (asked, check)),
                None => all.strongest(),
            }
        })?;
        if self.why_stopped() == Some(UnknownReason::Interrupted) {
            return Err(CliError::new(Exit::Interrupted, "interrupted; the transactions were not checked"));
        }
        self.note_checked(&all);
        let nothing = ListAppendResult { anomalies: Vec::new(), is_whole: false, keys: 0, appends: 0, reads: 0 };
        let (level, check) =
            found.unwrap_or((asked.or(Some(Level::StrictSerializable)), TransactionCheck::from(nothing)));
        let Recording { failed, operations, .. } = &read.recording;
        let (source, format, failed, tally, lists) = (self.source, read.format, *failed, &read.tally, &check.result);
        let report = TransactionsReport { source, format, failed, tally, operations, model, level, lists };
        let exit = self.exit(Some(report.holds()).filter(|&holds| !holds || lists.is_whole));
        let why = self.why_stopped().filter(|_| exit == Exit::Unknown);
        let text = match why {
            Some(why) => text::unknown(why, &all, self.console.format()),
            None => transactions::text(&report, self.console.format()),
        };
        let is_checked = why.is_none() && model == HistoryModel::Lists;
        let lost = is_checked.then(|| lost_commit(operations, |_| true).ok()).flatten().flatten();
        let remark =
            |lost: Anomaly| Remark::new("note", format!("{}; that commit may be lost", lost.sentences.concat()));
        let mut notes = self.print_verdict_with(&text, exit, lost.map(remark));
        notes.why = why.map(UnknownReason::text);
        let picture = match (&check.order, level) {
            (Some(order), Some(level)) if wants_order => {
                self.explain_orders(&level.to_string(), &[KeyOrder::of_transactions(order)], &mut notes)?
            }
            (_, Some(level)) if level.base() <= Level::ReadCommitted && exit == Exit::Holds => {
                self.write_page(Err(&format!("{level} has no order")))?
            }
            _ if !lists.anomalies.is_empty() => self.write_page(Ok(report.html(&notes.remarks)))?,
            _ => self.write_page(Err("no order of the transactions was found"))?,
        };
        if !self.console.is_json() {
            self.console.print(&text::picture(picture.as_deref(), self.console.format()));
        }
        notes.picture = picture;
        self.print_document(&report.document(exit.code()), &notes);
        Ok(exit)
    }
}
