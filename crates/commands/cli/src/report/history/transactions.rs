//! The report of recorded transactions on lists, as text and as JSON.

use seedstorm_history::recording::Remark;
use serde::Serialize;

use super::diagram::{write_head, write_remarks};
use super::text::{EventCounts, count_open, failed_name, format_name, is_unanswered, write_history};
use crate::report::html::Escaped;
use crate::report::run::anomaly;
use crate::report::terminal::{TextFormat, TextReport, TextStyle, clipped, plural};
use seedstorm_history::Format;
use seedstorm_history::checker::{Anomaly, AnomalyView, FailMeaning, HistoryModel, Level, ListAppendResult, Operation};
use seedstorm_kernel::scenario::FORMAT;

/// Transactions that were read and checked.
#[derive(Clone, Copy, Debug)]
pub struct TransactionsReport<'a> {
    /// The name of their source, such as a file.
    pub source: &'a str,
    /// The file format.
    pub format: Format,
    /// What a failed transaction means.
    pub failed: FailMeaning,
    /// Counts of the events.
    pub tally: &'a EventCounts,
    /// The transactions.
    pub operations: &'a [Operation],
    /// Whether they are on lists or on registers.
    pub model: HistoryModel,
    /// The isolation level that they were checked for, or the strongest that they have; `None` if they have none.
    pub level: Option<Level>,
    /// The result of the check.
    pub lists: &'a ListAppendResult,
}

/// The report of recorded transactions as a JSON document.
#[derive(Clone, Debug, Serialize)]
pub struct TransactionsDocument<'a> {
    /// The version of the format.
    pub seedstorm: u32,
    /// The version of the program.
    pub version: &'static str,
    /// The name of their source, such as a file.
    pub source: &'a str,
    /// Whether they have the level: true, false or "unknown".
    pub valid: serde_json::Value,
    /// The isolation level that they were checked for, or the strongest that they have.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub level: Option<String>,
    /// The exit code of the program.
    pub exit_code: u8,
    /// The file format.
    pub format: &'static str,
    /// The type of object that the clients used.
    pub model: String,
    /// What a failed transaction means.
    pub failed: &'static str,
    /// Number of events of clients.
    pub events: u64,
    /// Number of transactions checked.
    pub operations: usize,
    /// Number of clients.
    pub clients: usize,
    /// Number of lists.
    pub keys: usize,
    /// Number of elements appended.
    pub appends: usize,
    /// Number of reads that returned.
    pub reads: usize,
    /// Number of transactions whose outcome is unknown.
    pub open: usize,
    /// The anomalies, one of each kind.
    pub anomalies: Vec<AnomalyRecord<'a>>,
}

/// An anomaly in a JSON document.
#[derive(Clone, Debug, Serialize)]
pub struct AnomalyRecord<'a> {
    /// The anomaly, with its evidence.
    #[serde(flatten)]
    pub anomaly: &'a Anomaly,
    /// The transactions concerned.
    pub transactions: Vec<TransactionRecord>,
}

/// A transaction that is part of an anomaly.
#[derive(Clone, Debug, Serialize)]
pub struct TransactionRecord {
    /// Its name in the description of the anomaly.
    pub name: String,
    /// The line of its invocation.
    pub line: u64,
    /// The process that invoked it.
    pub process: String,
    /// Its steps, with the values read if they are known.
    pub value: String,
}

pub(super) fn transactions_of<'a>(
    operations: &'a [Operation],
    anomaly: &'a Anomaly,
) -> impl Iterator<Item = TransactionRecord> + 'a {
    anomaly.who.iter().map(|&place| {
        let Operation { line, process, input, output, returned, .. } = &operations[place];
        let value = if returned.is_some() { output } else { input };
        TransactionRecord {
            name: format!("T{}", place + 1),
            line: *line,
            process: process.to_string(),
            value: value.to_string(),
        }
    })
}

impl<'a> TransactionsReport<'a> {
    /// Returns the report as a JSON document.
    #[must_use]
    pub fn document(&self, exit_code: u8) -> TransactionsDocument<'a> {
        let Self { operations, .. } = *self;
        let ListAppendResult { anomalies, is_whole, keys, appends, reads } = self.lists;
        let shown = |anomaly| AnomalyRecord { anomaly, transactions: transactions_of(operations, anomaly).collect() };
        TransactionsDocument {
            seedstorm: FORMAT,
            version: env!("CARGO_PKG_VERSION"),
            source: self.source,
            valid: match (self.holds(), is_whole) {
                (true, _) if is_unanswered(operations) => "unknown".into(),
                (true, false) => "unknown".into(),
                (holds, _) => holds.into(),
            },
            level: self.level.map(|level| level.to_string()),
            exit_code,
            format: format_name(self.format),
            model: self.model.to_string(),
            failed: failed_name(self.failed),
            events: self.tally.events,
            operations: operations.len(),
            clients: self.tally.clients.len(),
            keys: *keys,
            appends: *appends,
            reads: *reads,
            open: count_open(operations),
            anomalies: anomalies.iter().map(shown).collect(),
        }
    }

    /// Whether they have the level, as far as the check went.
    #[must_use]
    pub fn holds(&self) -> bool {
        let is_forbidden = |level: Level| self.lists.anomalies.iter().any(|anomaly| level.forbids(anomaly.name));
        self.level.is_some_and(|level| !is_forbidden(level))
    }

    /// The verdict in a few words, if the check has given one.
    fn claim(&self) -> String {
        match self.level {
            Some(level) if self.holds() => format!("{level}, and nothing stronger"),
            level => format!("not {}", level.unwrap_or(Level::ReadCommitted)),
        }
    }

    /// The page that draws the anomalies.
    pub(crate) fn html(&self, remarks: &[Remark]) -> String {
        let mut page = String::new();
        // Writing to a string does not fail.
        let _ =
            write_head(&mut page, self.source, &self.claim(), anomaly::STYLE).and(write_remarks(&mut page, remarks));
        for found in &self.lists.anomalies {
            page += &format!("<h2>{}, {}</h2>\n", Escaped(found.name), Escaped(found.about));
            page += &anomaly::picture(&AnomalyView::of(found, self.model, self.operations));
        }
        page + "</html>\n"
    }

    fn write_history(&self, out: &mut TextReport) {
        let [transactions, clients, keys] = [
            (self.operations.len() as u64, "transaction"),
            (self.tally.clients.len() as u64, "client"),
            (self.lists.keys as u64, if self.model == HistoryModel::Lists { "list" } else { "register" }),
        ]
        .map(|(n, thing)| plural(n, thing));
        let all = format!("{transactions} of {clients} on {keys}");
        let failed = self.operations.iter().filter(|operation| operation.has_failed).count();
        let special = [(count_open(self.operations), "with unknown outcome"), (failed, "failed")];
        write_history(out, all, &special, self.tally);
    }
}

/// Maximum length of a transaction's text, in characters.
const MAX_TRANSACTION_CHARS: usize = 240;

/// Formats the report as text: the verdict, the size of the history, and the anomalies.
#[must_use]
pub fn text(transactions: &TransactionsReport<'_>, format: TextFormat) -> String {
    let mut out = TextReport::new(format);
    let ListAppendResult { anomalies, appends, reads, .. } = transactions.lists;
    let level = transactions.level.map_or_else(|| "read-committed".to_owned(), |level| level.to_string());
    match (transactions.holds(), transactions.lists.is_whole) {
        (true, _) if is_unanswered(transactions.operations) => {
            out.line(TextStyle::Warning, "nothing was checked: no transaction is known to have committed");
        }
        // Anomalies that this level allows are shown, because they forbid the next one.
        (true, true) if !anomalies.is_empty() => out.line(TextStyle::Good, &transactions.claim()),
        (true, true) => out.line(TextStyle::Good, &level),
        (true, false) if transactions.model == HistoryModel::Registers => {
            out.line(
                TextStyle::Warning,
                "unknown: no anomaly was found, but within the limits, no order of the writes was found either",
            );
        }
        (true, false) => out.line(TextStyle::Warning, "unknown: there are too many dependencies to check all of them"),
        _ => out.line(TextStyle::Bad, &transactions.claim()),
    }
    transactions.write_history(&mut out);
    let written = if transactions.model == HistoryModel::Lists { "element" } else { "write" };
    let [written, reads] = [(*appends, written), (*reads, "read")].map(|(n, thing)| plural(n as u64, thing));
    let appended = if transactions.model == HistoryModel::Lists { " appended" } else { "" };
    out.row("model", &format!("{}: {written}{appended}, {reads}", transactions.model));
    write_anomalies(&mut out, transactions.operations, anomalies);
    out.into_text()
}

/// Writes each anomaly with its evidence and the operations concerned.
pub(super) fn write_anomalies(out: &mut TextReport, operations: &[Operation], anomalies: &[Anomaly]) {
    for anomaly in anomalies {
        out.subject("found", &format!("{}: {}", anomaly.name, anomaly.about));
        anomaly.sentences.iter().for_each(|sentence| out.detail(TextStyle::Plain, sentence));
        for TransactionRecord { name, line, process, value } in transactions_of(operations, anomaly) {
            let value = clipped(&value, MAX_TRANSACTION_CHARS);
            out.detail(TextStyle::Aside, &format!("{name}: line {line}, process {process}: {value}"));
        }
    }
}
