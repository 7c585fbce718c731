//! The workload: clients propose values.

use serde::{Deserialize, Serialize};

use super::{Paxos, Value};
use seedstorm_base::ids::ClientId;
use seedstorm_base::rng::RandomSource;
use seedstorm_history as history;
use seedstorm_history::HistoryOp;
use seedstorm_model::workload::{Outcome, Workload};

/// A client's operation: it proposes its own id, and is answered with the chosen value.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Ask;

/// The workload of Paxos.
#[derive(Clone, Copy, Debug)]
pub struct PaxosWorkload;

/// Settings of the workload.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct PaxosWorkloadParams {
    /// The kind of workload. With `"decree"`, every operation proposes its own id as the value.
    pub kind: Kind,
}

/// The kinds of workloads.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    /// Every operation proposes its own id.
    #[default]
    Decree,
}

impl Workload<Paxos> for PaxosWorkload {
    type Params = PaxosWorkloadParams;

    fn new(_params: &PaxosWorkloadParams) -> Self {
        Self
    }

    fn op(&self, _client: ClientId, _n: u64, _rng: &mut dyn RandomSource) -> Option<Ask> {
        Some(Ask)
    }

    fn parse(text: &str) -> Result<Ask, String> {
        match text.trim() {
            "propose" => Ok(Ask),
            _ => Err(format!("{text:?} is not an operation; expected \"propose\"")),
        }
    }

    fn outcome(_ask: &Ask, _chosen: &Value) -> Outcome {
        Outcome::Ok
    }

    fn why_unused(&self, field: &str) -> Option<&'static str> {
        ["backoff", "backoff_max", "jitter"].contains(&field).then_some("a proposer never answers that it is busy")
    }

    fn to_history_op(_ask: &Ask, chosen: Option<&Value>) -> HistoryOp {
        let chosen = chosen.map_or(history::Value::Nil, |value| format!("{value:?}").as_str().into());
        HistoryOp::new("propose", chosen)
    }

    /// An id that is proposed twice is still one value.
    fn idempotent(_ask: &Ask) -> bool {
        true
    }
}
