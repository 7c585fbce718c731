//! Checks histories that are judged as a whole: workloads, and registers without the order of time.

use std::sync::Arc;

use super::judge::Judge;
use crate::report::history::text::UnknownReason;
use crate::report::history::workload::{self, WorkloadReport};
use crate::terminal::error::CliError;
use crate::terminal::exit::Exit;
use seedstorm_history::checker::{self, Anomaly, Caveat, Consistency, HistoryModel, ObjectModel, Workload};
use seedstorm_history::recording::{Recording, Remark};

const REGISTER: HistoryModel = HistoryModel::Objects(ObjectModel::Register);

impl Judge<'_> {
    pub(super) fn workload(&mut self, workload: Workload) -> Result<Exit, CliError> {
        let found = self.work("checking", move |read, _| {
            let Recording { initial, operations, promises, .. } = &read.recording;
            let anomalies = workload.check_with(*promises, initial, operations)?;
            let caveat = if anomalies.is_empty() { workload.caveat(initial, operations)? } else { None };
            Ok((anomalies, caveat))
        })?;
        let (anomalies, caveat) = found.unzip();
        let caveat = caveat.flatten();
        let mut claim = if caveat.as_ref().is_some_and(|caveat| caveat.may_hide_loss) {
            "correct as far as it was checked: no loss is certain, and nothing came out that was not put in".to_owned()
        } else {
            format!("correct: {}", workload.promise(&self.read.recording.operations))
        };
        let promises = self.read.recording.promises;
        claim.extend(promises.ordered.then_some("; the messages came out in order"));
        claim.extend(promises.lease.map(|lease| format!(", within their leases of {lease}")));
        self.finish(HistoryModel::Workload(workload), workload.functions(), claim, anomalies.as_deref(), caveat)
    }

    /// Reports a history without operations of clients.
    pub(super) fn nothing_happened(&mut self) -> Result<Exit, CliError> {
        self.finish(REGISTER, &[], String::new(), Some(&[]), None)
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
        self.finish(REGISTER, &["read", "write"], claim, anomalies.as_deref(), None)
    }

    fn finish(
        &mut self,
        model: HistoryModel,
        functions: &[&str],
        claim: String,
        anomalies: Option<&[Anomaly]>,
        caveat: Option<Caveat>,
    ) -> Result<Exit, CliError> {
        let read = Arc::clone(&self.read);
        let (source, tally, operations) = (self.source, &read.tally, &read.recording.operations);
        let is_vacuous = caveat.as_ref().is_some_and(|caveat| caveat.is_vacuous);
        let report = WorkloadReport { source, model, functions, claim, tally, operations, anomalies, is_vacuous };
        let exit = match anomalies {
            Some([]) if report.shows_nothing() => Exit::Vacuous,
            _ => self.exit(anomalies.map(<[Anomaly]>::is_empty)),
        };
        let remark = caveat.map(|caveat| Remark::new("note", caveat.text));
        let mut notes = self.print_verdict_with(&workload::text(&report, self.console.format()), exit, remark);
        notes.why = self.why_stopped().filter(|_| anomalies.is_none()).map(UnknownReason::text);
        self.write_page(Err("only linearizable objects and serializable transactions have an order"))?;
        self.print_document(&report.document(exit.code()), &notes);
        Ok(exit)
    }
}
