//! Checks histories that are judged as a whole: workloads, and registers without the order of time.

use std::sync::Arc;

use super::judge::Judge;
use crate::report::history::text::UnknownReason;
use crate::report::history::workload::{self, WorkloadReport};
use crate::terminal::error::CliError;
use crate::terminal::exit::Exit;
use seedstorm_history::checker::{self, Anomaly, Consistency, HistoryModel, ObjectModel, Workload};

const REGISTER: HistoryModel = HistoryModel::Objects(ObjectModel::Register);

impl Judge<'_> {
    pub(super) fn workload(&mut self, workload: Workload) -> Result<Exit, CliError> {
        let anomalies = self.work("checking", move |read, _| {
            workload.check_from(&read.recording.initial, &read.recording.operations)
        })?;
        let claim = format!("correct: {}", workload.promise(&self.read.recording.operations));
        self.finish(HistoryModel::Workload(workload), workload.functions(), claim, anomalies.as_deref())
    }

    /// Reports a history without operations of clients.
    pub(super) fn nothing_happened(&mut self) -> Result<Exit, CliError> {
        self.finish(REGISTER, &[], String::new(), Some(&[]))
    }

    /// Checks registers for one promise, or finds the strongest one that they keep.
    pub(super) fn weak(&mut self, asked: Option<Consistency>) -> Result<Exit, CliError> {
        let all = Consistency::ALL.into_iter().rev().map(|(_, consistency)| consistency);
        let (mut claim, mut anomalies) = (String::new(), None);
        for consistency in all.filter(|&consistency| asked.is_none_or(|asked| asked == consistency)) {
            let found = self.work("checking", move |read, _| {
                checker::check_consistency_from(&read.recording.initial, consistency, &read.recording.operations)
            })?;
            let is_strongest = asked.is_none() && (claim.is_empty() || anomalies.is_some());
            anomalies = found.flatten();
            claim = format!("{consistency}{}", if is_strongest { ", and nothing stronger" } else { "" });
            if anomalies.as_ref().is_some_and(Vec::is_empty) {
                break;
            }
        }
        self.finish(REGISTER, &["read", "write"], claim, anomalies.as_deref())
    }

    fn finish(
        &mut self,
        model: HistoryModel,
        functions: &[&str],
        claim: String,
        anomalies: Option<&[Anomaly]>,
    ) -> Result<Exit, CliError> {
        let read = Arc::clone(&self.read);
        let (source, tally, operations) = (self.source, &read.tally, &read.recording.operations);
        let report = WorkloadReport { source, model, functions, claim, tally, operations, anomalies };
        let exit = match anomalies {
            Some([]) if report.shows_nothing() => Exit::Vacuous,
            _ => self.exit(anomalies.map(<[Anomaly]>::is_empty)),
        };
        let mut notes = self.print_verdict(&workload::text(&report, self.console.format()), exit);
        notes.why = self.why_stopped().filter(|_| anomalies.is_none()).map(UnknownReason::text);
        self.write_page(Err("only linearizable objects and serializable transactions have an order"))?;
        self.print_document(&report.document(exit.code()), &notes);
        Ok(exit)
    }
}
