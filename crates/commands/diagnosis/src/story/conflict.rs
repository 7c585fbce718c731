//! Says which nodes have given the results of a store that are impossible together, and under which faults.

use seedstorm_account::Kind;
use seedstorm_account::difference::Cause;
use seedstorm_base::time::Time;
use seedstorm_cli::report::run::conflict;
use seedstorm_cli::report::run::excerpt::format_instant;
use seedstorm_cli::report::terminal::plural;
use seedstorm_model::conflict::{Conflict, Reason};
use seedstorm_model::label::Label;
use seedstorm_model::property::Evidence;

use super::Telling;

impl Telling<'_> {
    /// The rows with which the answer begins.
    pub(super) fn conflict_rows(&self, found: &Conflict, evidence: &Evidence) -> Vec<(String, String)> {
        let server = |id: &str| self.diagnosis.failing.server_of(id).map(|node| self.names.of(node));
        let servers: Vec<Option<String>> = found.steps().map(|step| server(&step.id)).collect();
        let mut rows = conflict::rows(found, evidence, &servers);
        let place = Label::Wrong.position_in(&rows).map_or(rows.len(), |it| it + 1);
        rows.insert(place, Label::Faults.row(self.concurrent_faults()));
        rows
    }

    /// The last leaders of a store until this time, if any are known.
    pub(super) fn leaders_row(&self, until: Time) -> Option<(String, String)> {
        let leaders = self.diagnosis.failing.leaders().filter(|&(_, at)| at <= until);
        let mut all: Vec<String> =
            leaders.map(|(node, at)| format!("{} from {}", self.names.of(node), format_instant(at))).collect();
        let earlier = all.len().saturating_sub(self.extent.faults + 1);
        all.splice(..earlier, (earlier > 0).then(|| plural(earlier as u64, "earlier one")));
        (!all.is_empty()).then(|| Label::Leaders.row(all.join(", ")))
    }

    /// The faults at the time of the conflict, one in each line.
    pub(super) fn concurrent_faults(&self) -> String {
        let all = &self.story.concurrent_faults;
        let mut lines: Vec<String> = all.iter().take(self.extent.faults).map(|&it| self.concurrent_fault(it)).collect();
        match all.len() - lines.len() {
            0 if all.is_empty() => lines.push("none at that time".to_owned()),
            0 => {}
            more => lines.push(format!("and {} at that time", plural(more as u64, "more fault"))),
        }
        lines.join("\n")
    }

    fn concurrent_fault(&self, index: usize) -> String {
        let entry = self.entry(index);
        let Some(impact) = &entry.impact else { return String::new() };
        let began = format_instant(entry.at);
        let what = match (&impact.isolation, entry.until) {
            (Some(isolation), Some(until)) => format!("{isolation} between {began} and {}", format_instant(until)),
            (Some(isolation), None) => format!("{isolation} since {began}"),
            (None, _) => format!("at {began}, {}", entry.text),
        };
        let need = if self.is_needless(index) { "; the failure does not need it" } else { "" };
        format!("{what} (fault `{}`){need}", impact.id)
    }

    /// Whether a run without this fault is known to have the same failure.
    pub(super) fn is_needless(&self, fault: usize) -> bool {
        match &self.story.cause {
            Cause::AlwaysFails { .. } | Cause::Race | Cause::FaultPoints => true,
            Cause::Faults { faults, is_confirmed } => *is_confirmed && faults.iter().all(|it| it.index != fault),
            Cause::Unknown | Cause::NotExamined => false,
        }
    }

    /// The remark beside a wrong result. `usual` is the same operation in the passing run.
    pub(super) fn why_wrong(&self, reason: Reason, write: Option<usize>, usual: Option<usize>) -> String {
        let why = match (reason, write.map(|write| self.entry(write))) {
            (Reason::Refused, Some(write)) if write.kind == Kind::Request => {
                &format!("it returned a write that the server had refused with {}", self.extent.outcome(&write.outcome))
            }
            (Reason::Refused, _) => "it returned a write that the server had refused",
            (Reason::Missing | Reason::MissingEverywhere, _) => "it found no value",
            (Reason::Stale, _) => "it returned an older value",
            (Reason::Incomplete, _) => "it lacks an acknowledged write",
            (Reason::Repeated, _) => "it has an append twice",
            (Reason::Unwritten, _) => "nobody wrote this value",
            (Reason::OtherKey, _) => "it returned the value of another key",
            (Reason::Reverted, _) => "it contradicts an earlier read",
            (Reason::Other, _) => "no order of the operations gives this result",
        };
        let usual = usual.map(|it| self.extent.outcome(&self.diagnosis.usual().entries[it].outcome));
        format!("wrong: {why}{}", usual.map(|result| format!("; passing run: {result}")).unwrap_or_default())
    }
}
