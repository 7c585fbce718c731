//! An anomaly of transactions in plain words, for reports that list and draw them.

use serde::{Deserialize, Serialize};

use super::anomaly::{Anomaly, name};
use super::list_append::list_text;
use super::{HistoryModel, Operation};
use crate::Value;
use crate::serializability::{Dependency, Edge};

/// The transactions of an anomaly, and their dependencies.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AnomalyView {
    /// The transactions. If there are arrows, each leads from the one at its place to the next, or else to the first.
    pub parties: Vec<Party>,
    /// Their dependencies. There are as many as transactions if they form a cycle.
    pub arrows: Vec<Arrow>,
    /// What is wrong, if there are no arrows.
    pub remarks: Vec<String>,
}

/// A transaction of an anomaly.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Party {
    /// Its name, such as `T7`.
    pub name: String,
    /// Where and when it ran, such as `line 3, process 0`.
    pub origin: String,
    /// What it did, such as `appended 5 to key 4`. The last is its outcome, unless it has committed.
    pub steps: Vec<String>,
    /// Its index in the history.
    #[serde(skip)]
    pub place: usize,
}

/// Why one transaction comes before another.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Arrow {
    /// The name of the dependency, such as `rw`.
    pub kind: String,
    /// The reason in a sentence.
    pub text: String,
}

fn step_text(step: &Value, operation: &Operation) -> String {
    match step.step() {
        Some(("append", key, element)) => format!("appended {element} to key {key}"),
        Some(("w" | "write", key, value)) => format!("wrote {value} to key {key}"),
        Some((_, key, _)) if operation.returned.is_none() => format!("read key {key}"),
        Some((_, key, Value::List(list))) => format!("read key {key} as {}", list_text(list)),
        Some((_, key, value)) => format!("read key {key} as {value}"),
        None => step.to_string(),
    }
}

fn party(place: usize, operation: &Operation) -> Party {
    let (value, outcome) = match operation.returned {
        Some(_) => (&operation.output, None),
        None => (&operation.input, Some(if operation.has_failed { "aborted" } else { "outcome unknown" })),
    };
    let steps = if let Value::List(steps) = value { steps.as_slice() } else { std::slice::from_ref(value) };
    let steps = steps.iter().map(|step| step_text(step, operation)).chain(outcome.map(str::to_owned)).collect();
    let origin = format!("line {}, process {}", operation.line, operation.process);
    Party { name: name(place), origin, steps, place }
}

fn arrow(edge: &Edge, anomaly: &Anomaly, model: HistoryModel) -> Arrow {
    let Edge { from, to, object: key, .. } = edge;
    let [before, after] = [&edge.before, &edge.after].map(|version| version.as_deref().unwrap_or_default());
    let (wrote, again) = if model == HistoryModel::Lists { ("appended", "appended to") } else { ("wrote", "wrote") };
    let (kind, text) = match edge.dependency {
        Dependency::Ww => ("ww", format!("{from} {wrote} {before} to key {key} before {to} {wrote} {after}")),
        Dependency::Wr => ("wr", format!("{from} {wrote} {before} to key {key}, and {to} read that")),
        Dependency::Rw => ("rw", format!("{from} read key {key} before {to} {wrote} {after} to it")),
        Dependency::Rt => ("rt", format!("{from} had ended when {to} began")),
        Dependency::Process => ("process", format!("{from} had ended when its client began {to}")),
    };
    let text = match anomaly.name {
        "G1a" => format!("{text}, but {from} aborted"),
        "G1b" => format!("{text}, but {from} then {again} the key again"),
        _ => text,
    };
    Arrow { kind: kind.to_owned(), text }
}

impl AnomalyView {
    /// The view of an anomaly in these transactions on lists or registers.
    #[must_use]
    pub fn of(anomaly: &Anomaly, model: HistoryModel, operations: &[Operation]) -> Self {
        let mut edges = anomaly.edges.clone();
        // A cycle begins with its earliest transaction.
        let earliest = (0..edges.len()).min_by_key(|&at| edges[at].places[0]).unwrap_or(0);
        edges.rotate_left(earliest);
        let mut places: Vec<usize> = match &edges[..] {
            [] => anomaly.who.clone(),
            [only] => only.places.into(),
            cycle => cycle.iter().map(|edge| edge.places[0]).collect(),
        };
        places.dedup();
        Self {
            parties: places.into_iter().map(|place| party(place, &operations[place])).collect(),
            arrows: edges.iter().map(|edge| arrow(edge, anomaly, model)).collect(),
            remarks: if edges.is_empty() { anomaly.sentences.clone() } else { Vec::new() },
        }
    }

    /// Whether the arrows lead back to the first transaction.
    #[must_use]
    pub const fn is_cycle(&self) -> bool {
        self.arrows.len() > 1
    }
}
