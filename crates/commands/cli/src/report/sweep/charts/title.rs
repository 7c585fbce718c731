//! The titles of charts: the question that a figure answers.

use super::{ChartBuilder, figure_words};
use crate::report::sweep::words::{axis_words, protocol_among};
use crate::sweep::chart_spec::Kind;

/// The question for each metric of the built-in protocols that has a short one.
const QUESTIONS: [(&str, &str); 48] = [
    ("aborted", "How many transactions abort?"),
    ("attempts_per_request", "How many attempts does a request take?"),
    ("availability", "How many operations are answered in time?"),
    ("blocked", "How many transactions block?"),
    ("blocked_per_transaction", "How long is a transaction blocked on average?"),
    ("blocked_time", "How long does a participant stay blocked?"),
    ("blocked_until_restart", "How many transactions block until their coordinator is back?"),
    ("committed", "How many transactions commit?"),
    ("decision_time", "How soon is a value chosen?"),
    ("deleted_reads", "How many reads return a deleted value?"),
    ("detection_time", "How soon is a crash detected?"),
    ("downtime_per_year", "How many minutes a year is there no service?"),
    ("election_time", "How soon is a new leader elected?"),
    ("failover_time", "How long does a failover take?"),
    ("forced_writes_per_operation", "How many synchronous writes does an operation cost?"),
    ("goodput_share", "How many requests are answered in time?"),
    ("idle_traffic", "How much do nodes send while idle?"),
    ("last_delay", "How soon does the last node receive an update?"),
    ("latency", "How long do operations take?"),
    ("leader_changes", "How often does the leader change?"),
    ("lock_time", "How long do accounts stay locked?"),
    ("longest_gap", "How long is the longest gap between answers?"),
    ("longest_loss", "How far back does the longest loss reach?"),
    ("losses", "How often are acknowledged writes lost?"),
    ("lost_per_1000_crashes", "How many acknowledged writes do a thousand crashes lose?"),
    ("lost_updates", "How many acknowledged updates are lost?"),
    ("lost_work", "How much work do crashes undo?"),
    ("lost_writes", "How many acknowledged writes are lost?"),
    ("majority_up", "How much of the time is a majority up?"),
    ("messages_per_operation", "How many messages does an operation cost?"),
    ("missed_own_write", "How many reads miss their client's last write?"),
    ("mistakes", "How often is a running node suspected?"),
    ("news_delay", "How soon does a node receive an update?"),
    ("outage", "How long does an outage last?"),
    ("query_accuracy", "How much of the time is the detector right?"),
    ("recovery", "How soon does the system recover after faults end?"),
    ("residue", "How many nodes never receive an update?"),
    ("response_time", "How long do requests take?"),
    ("rumors_per_node", "How many rumors does a node send?"),
    ("served_time_share", "How much of the time is the system up?"),
    ("service_time", "How long do operations take once they are sent?"),
    ("stale_reads", "How many reads are stale?"),
    ("time_to_data_loss", "How long until data is lost?"),
    ("time_to_leader", "How soon is the first leader elected?"),
    ("time_to_majority_loss", "How long until a majority of the disks is lost?"),
    ("total_time", "How long does the computation take?"),
    ("two_primaries", "How much of the time are there two primaries?"),
    ("violations", "How many runs violate a property?"),
];

impl ChartBuilder<'_> {
    pub(super) fn title(&self) -> String {
        let title = match self.protocol() {
            _ if !self.spec.title.is_empty() => self.spec.title.clone(),
            Some(protocol) => format!("{protocol}: {}", self.question()),
            None => self.question(),
        };
        match self.spec.kind {
            Kind::Tail if title.ends_with('?') => format!("{title} The tail"),
            Kind::Tail => format!("{title}: tail"),
            _ => title,
        }
    }

    /// The protocol of all points in the chart, if they have the same.
    pub(super) fn protocol(&self) -> Option<&str> {
        protocol_among(self.design, &|axis, point| self.shown[axis].contains(&point))
    }

    fn question(&self) -> String {
        let figure = self.spec.figure.as_str();
        let (metric, part) = figure.split_once('.').unwrap_or((figure, ""));
        let question = match QUESTIONS.iter().find(|(name, _)| *name == metric) {
            Some(("violations", _)) if !part.is_empty() => return format!("How many runs violate {part}?"),
            Some((_, question)) => (*question).to_owned(),
            None => match self.x.filter(|_| matches!(self.spec.kind, Kind::Lines | Kind::Heat)) {
                Some(x) => {
                    let varied = axis_words(self.design, &self.design.vary[x].name);
                    format!("How does {} change with {varied}?", figure_words(metric))
                }
                None if self.spec.kind == Kind::Course => {
                    format!("What happens to {} over time?", figure_words(metric))
                }
                None => format!("What values does {} take?", figure_words(metric)),
            },
        };
        let question = self.application_question(metric).unwrap_or(question);
        match part {
            "" => question,
            "mean" => format!("{question} Mean"),
            "p50" => format!("{question} Median"),
            "p999" => format!("{question} 99.9th percentile"),
            _ => format!("{question} {}th percentile", part.trim_start_matches('p')),
        }
    }
}
