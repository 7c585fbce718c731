//! Judges the transactions of a database: no commit is lost, and they have the promised isolation level.

use seedstorm_base::suggest::unknown_name;
use seedstorm_base::time::Time;
use seedstorm_history::ReadError;
use seedstorm_history::checker::{Anomaly, AnomalyView, HistoryModel, Level, Operation, lost_commit};
use seedstorm_history::operations::{self, History};
use seedstorm_history::recording::{Options, Question, Recording};
use seedstorm_kernel::runner::give_up;
use seedstorm_kernel::scenario::ScenarioError;
use seedstorm_kv::kv::{Op, Reply};
use seedstorm_model::anomaly::{self, TransactionRun};
use seedstorm_model::property::{Evaluation, Evidence};

use crate::call::{Call, history_op};
use crate::judge::{self, Judge, excerpt};

/// The isolation level that a database promises.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct IsolationPromise(Level);

impl IsolationPromise {
    /// The level that is checked. Databases give snapshot isolation under the name of repeatable read.
    const fn checked(self) -> Level {
        if matches!(self.0, Level::RepeatableRead) { Level::SnapshotIsolation } else { self.0 }
    }
}

impl std::str::FromStr for IsolationPromise {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match text.parse() {
            Ok(Question::Has(level)) if level.is_of_sessions() => {
                Err(format!("clients share connections and change servers, so they have no sessions for {level}"))
            }
            Ok(Question::Has(level)) => Ok(Self(level)),
            _ => {
                let names = Level::ALL.into_iter().filter(|(_, level)| !level.is_of_sessions()).map(|(name, _)| name);
                Err(unknown_name(&format!("transactions have no isolation level {text:?}"), text, names))
            }
        }
    }
}

impl std::fmt::Display for IsolationPromise {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self.checked() {
            level if level == self.0 => level.fmt(f),
            level => write!(f, "{}, checked as {level}", self.0),
        }
    }
}

/// Only a script can have operations that are no such transactions, or that append an element twice.
fn refuse(error: &ReadError) -> ! {
    give_up(ScenarioError::new(
        "workload.script",
        format!("the transactions cannot be checked: {}", excerpt(&error.message)),
    ))
}

fn is_final(op: &Op) -> bool {
    Call::of(op).is_final
}

/// The transactions of a history, as the checker has them.
fn transactions(history: &History<Op, Reply>, level: Level) -> Recording {
    let mut options = Options::default();
    (options.model, options.question) = (Some(HistoryModel::Lists), Some(Question::Has(level)));
    options.has_exact_types = true;
    let recording = Judge::new(options, &[]).recording((history, history.events(&history_op)), is_final);
    recording.unwrap_or_else(|error| refuse(&error))
}

fn find_lost_commit(history: &History<Op, Reply>, operations: &[Operation]) -> Option<Anomaly> {
    let is_last = |operation: &Operation| history.in_line(operation.line).is_some_and(|it| is_final(&it.op));
    lost_commit(operations, is_last).unwrap_or_else(|error| refuse(&error))
}

/// The violation that an anomaly is, at the end of its last transaction.
fn violation(
    evidence: Evidence,
    found: &Anomaly,
    (history, operations): (&History<Op, Reply>, &[Operation]),
) -> (Time, Evaluation) {
    let mut view = AnomalyView::of(found, HistoryModel::Lists, operations);
    let runs = view.parties.iter().filter_map(|party| history.in_line(operations[party.place].line));
    let run = |it: &operations::Operation<Op, Reply>| TransactionRun {
        id: it.id.to_string(),
        sent: it.invoked,
        ended: it.returned.map(|(at, _)| at),
    };
    let operations: Vec<TransactionRun> = runs.map(run).collect();
    view.parties.iter_mut().for_each(|party| party.origin.clear());
    let anomaly = anomaly::Anomaly { view, operations };
    (anomaly.period()[1], anomaly.add_to(evidence).into())
}

/// Checks that the final reads have each committed append.
pub(crate) fn check_commits(now: Time, history: &History<Op, Reply>) -> (Time, Evaluation) {
    if !history.operations.iter().rev().any(|it| matches!(it.reply, Some(Reply::Answer(_))) && is_final(&it.op)) {
        return (now, Evaluation::Skip);
    }
    let operations = transactions(history, Level::default()).operations;
    match find_lost_commit(history, &operations) {
        Some(lost) => violation(Evidence::new(lost.about), &lost, (history, &operations)),
        None => (now, Evaluation::Held),
    }
}

/// Checks the isolation level, unless a commit is lost.
pub(crate) fn check_isolation(
    promise: IsolationPromise,
    now: Time,
    history: &History<Op, Reply>,
) -> (Time, Evaluation) {
    let recording = transactions(history, promise.checked());
    let operations = &recording.operations;
    if operations.iter().all(|it| it.returned.is_none()) || find_lost_commit(history, operations).is_some() {
        return (now, Evaluation::Skip);
    }
    let anomalies = recording.anomalies(judge::limits(operations)).unwrap_or_else(|error| refuse(&error));
    let Some(anomalies) = anomalies else { return (now, Evaluation::Unknown) };
    // The worst anomaly is one that a weak level forbids. Of those, a cycle is easiest to follow.
    let rank = |it: &&Anomaly| (Level::ALL.iter().position(|(_, level)| level.forbids(it.name)), it.edges.is_empty());
    let Some(worst) = anomalies.iter().min_by_key(rank) else { return (now, Evaluation::Held) };
    let evidence = Evidence::new(&format!("{}, {}", worst.name, worst.about)).text("promise", promise.to_string());
    violation(evidence, worst, (history, operations))
}

#[cfg(test)]
mod tests {
    use seedstorm_base::ids::{ClientId, OpId};
    use seedstorm_history::operations::{Answer, Operation};
    use serde_json::{Value, json};

    use super::*;
    use crate::Completion;

    /// Committed transactions that follow each other. The last one is a final read.
    fn history(all: &[Value]) -> History<Op, Reply> {
        let mut history = History::default();
        for (n, steps) in (0..).zip(all) {
            let is_final = n + 1 == all.len() as u64;
            let op = Call { f: "txn".to_owned(), key: Value::Null, value: steps.clone(), is_final, counted_as: None }
                .to_op();
            let reply = Completion::Done(steps.clone()).reply_to(&op).unwrap();
            let (id, invoked) = (OpId { client: ClientId(0), n }, Time(2 * n));
            let place = history.invoke(Operation { id, process: 0, op, invoked, returned: None, reply: None });
            history.close(place, Time(2 * n + 1), Answer::Ok, reply);
        }
        history
    }

    #[test]
    fn a_wiped_database_has_lost_its_commits() {
        let with_last_read = |list: Value| history(&[json!([["append", 4, 1]]), json!([["r", 4, list]])]);
        let (at, Evaluation::Broken(evidence)) = check_commits(Time(9), &with_last_read(json!([]))) else { panic!() };
        let found = anomaly::Anomaly::of(&evidence).unwrap();
        assert_eq!((at, &*found.operations[0].id), (Time(3), "c0#0"));
        assert_eq!(found.view.parties[0].steps, ["appended 1 to key 4"]);
        assert!(matches!(check_commits(Time(9), &with_last_read(json!([1]))).1, Evaluation::Held));
    }

    #[test]
    fn repeatable_read_says_how_it_is_checked() {
        let text = |name: &str| name.parse::<IsolationPromise>().map(|promise| promise.to_string());
        assert_eq!(text("repeatable-read").unwrap(), "repeatable-read, checked as snapshot-isolation");
        assert_eq!(text("serializable").unwrap(), "serializable");
        assert!(text("linearizable").is_err() && text("strong-session-serializable").is_err());
    }
}
