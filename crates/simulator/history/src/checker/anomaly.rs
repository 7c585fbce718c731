//! What is wrong with transactions or a workload, with its evidence.

use serde::Serialize;

use crate::serializability::{self, Dependency, Edge};

/// Evidence that transactions are not serializable.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Anomaly {
    /// Its name, such as `G-single` or `incompatible-order`.
    pub name: &'static str,
    /// A short description.
    pub about: &'static str,
    /// The evidence; for a cycle, one sentence per edge.
    pub sentences: Vec<String>,
    /// The edges, if it is a cycle.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub edges: Vec<Edge>,
    /// The transactions concerned, as indices into the history: the transaction with index 0 is called `T1`.
    #[serde(skip)]
    pub who: Vec<usize>,
}

impl Anomaly {
    /// Renames an anomaly whose edges of time only connect the transactions of one client.
    pub(super) fn attribute_to_sessions(&mut self) {
        const NAMES: [&str; 5] =
            ["G0-process", "G1c-process", "G-single-process", "G-nonadjacent-process", "G2-item-process"];
        let Some(stem) = self.name.strip_suffix("-realtime") else { return };
        self.name = NAMES.into_iter().find(|name| name.strip_suffix("-process") == Some(stem)).unwrap_or(self.name);
        for (edge, sentence) in self.edges.iter_mut().zip(&mut self.sentences) {
            if edge.dependency == Dependency::Rt {
                edge.dependency = Dependency::Process;
                *sentence = edge.to_string();
            }
        }
    }
}

/// The name of a transaction in messages.
pub(super) fn name(place: usize) -> String {
    format!("T{}", place + 1)
}

/// Elle's name of a cycle that contains the order of time.
fn name_in_time(anomaly: serializability::Anomaly) -> &'static str {
    match anomaly {
        serializability::Anomaly::G0 => "G0-realtime",
        serializability::Anomaly::GSingle => "G-single-realtime",
        serializability::Anomaly::GNonadjacent => "G-nonadjacent-realtime",
        serializability::Anomaly::G2Item => "G2-item-realtime",
        _ => "G1c-realtime",
    }
}

pub(super) fn anomaly_from_finding(finding: serializability::AnomalyWitness) -> Anomaly {
    let mut places: Vec<usize> = finding.edges.iter().flat_map(|edge| edge.places).collect();
    places.sort_unstable();
    places.dedup();
    let depends_on_time = finding.edges.iter().any(|edge| edge.dependency == Dependency::Rt);
    Anomaly {
        name: if depends_on_time { name_in_time(finding.anomaly) } else { finding.anomaly.name() },
        about: finding.anomaly.about(),
        sentences: finding.sentences().collect(),
        edges: finding.edges,
        who: places,
    }
}
