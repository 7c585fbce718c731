//! What clients ask for.

use serde::{Deserialize, Serialize};

use super::Ring;
use super::config::{Counters, RingConfig};
use super::entry::{Entry, Version};
use super::tombstones::is_tombstone;
use crate::kv::{Key, Value};
use seedstorm_base::ids::{ClientId, NodeId, OpId};
use seedstorm_base::rng::RandomSource;
use seedstorm_history as history;
use seedstorm_history::HistoryOp;
use seedstorm_model::workload::{Outcome, Workload};

/// An operation.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Op {
    /// Reads the values of a key.
    Read(Key),
    /// Replaces them.
    Write(Key, Value),
    /// Adds to a counter, or subtracts from it.
    Add(Key, i64),
    /// Reads a counter.
    Count(Key),
    /// An operator removes a member, which serves until others have its keys.
    Leave(NodeId),
    /// Removes the values of a key.
    Delete(Key),
}

impl Op {
    /// The key that it concerns; the first one if it concerns none.
    #[must_use]
    pub const fn key(&self) -> Key {
        match *self {
            Self::Read(key) | Self::Write(key, _) | Self::Add(key, _) | Self::Count(key) | Self::Delete(key) => key,
            Self::Leave(_) => Key(0),
        }
    }

    /// Whether it has no effect.
    #[must_use]
    pub const fn is_read(&self) -> bool {
        matches!(self, Self::Read(_) | Self::Count(_))
    }

    /// What it adds.
    #[must_use]
    pub const fn amount(&self) -> i64 {
        if let Self::Add(_, amount) = *self { amount } else { 0 }
    }
}

/// The result of an operation.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub enum Answer {
    /// The values of the key: several if none of their writers had seen the others. An empty one among them
    /// stands for a deletion.
    Values(Vec<Value>),
    /// What the counter shows.
    Count(i64),
    /// It is done.
    #[default]
    Done,
}

impl Answer {
    pub(super) fn read(op: &Op, entry: &Entry, config: &RingConfig) -> Self {
        match op {
            Op::Count(_) if config.params.counters == Counters::Register => Self::Count(entry.number()),
            Op::Count(_) => Self::Count(entry.count()),
            _ if entry.versions.iter().all(Version::is_tombstone) => Self::Values(Vec::new()),
            _ => Self::Values(entry.versions.iter().map(|version| version.value.clone()).collect()),
        }
    }
}

/// The reply to a client.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Reply {
    /// The answer.
    Answer(Answer),
    /// This node has a copy of the key.
    Redirect(NodeId),
    /// Try again later.
    Busy,
}

/// Settings of the workload.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct LoadParams {
    /// Number of keys that hold values, not counting counters.
    pub keys: u32,
    /// Number of counters.
    pub counters: u32,
    /// Relative frequency of reads of values.
    pub reads: u32,
    /// Relative frequency of writes of values.
    pub writes: u32,
    /// Relative frequency of reads of counters.
    pub counts: u32,
    /// Relative frequency of additions to counters. Subtractions have the same frequency.
    pub adds: u32,
    /// Relative frequency of deletions of values.
    pub deletes: u32,
}

impl Default for LoadParams {
    fn default() -> Self {
        Self { keys: 5, counters: 2, reads: 3, writes: 3, counts: 1, adds: 1, deletes: 0 }
    }
}

/// Draws operations.
#[derive(Clone, Debug)]
pub struct Load(LoadParams);

impl Workload<Ring> for Load {
    type Params = LoadParams;

    fn new(params: &LoadParams) -> Self {
        Self(params.clone())
    }

    fn op(&self, client: ClientId, n: u64, rng: &mut dyn RandomSource) -> Option<Op> {
        let LoadParams { keys, counters, reads, writes, counts, adds, deletes } = self.0;
        let value = Key(rng.below(keys.into()) as u32);
        let counter = Key(keys + rng.below(counters.into()) as u32);
        let [reads, writes, counts, adds, deletes] = [reads, writes, counts, adds, deletes].map(u64::from);
        let drawn = rng.below(reads + writes + counts + 2 * adds + deletes);
        Some(match drawn {
            _ if drawn < reads => Op::Read(value),
            _ if drawn < reads + counts => Op::Count(counter),
            _ if drawn < reads + counts + adds => Op::Add(counter, 1 + rng.below(9) as i64),
            _ if drawn < reads + counts + 2 * adds => Op::Add(counter, -1 - rng.below(9) as i64),
            _ if drawn < reads + counts + 2 * adds + deletes => Op::Delete(value),
            _ => Op::Write(value, OpId { client, n }.to_string().into()),
        })
    }

    fn parse(text: &str) -> Result<Op, String> {
        let number = |text: &str| text.parse().map_err(|_| format!("{text:?} is not a whole number"));
        match *text.split_whitespace().collect::<Vec<_>>().as_slice() {
            ["read", key] => Ok(Op::Read(key.parse()?)),
            ["write", key, value] => Ok(Op::Write(key.parse()?, value.into())),
            ["add", key, amount] => Ok(Op::Add(key.parse()?, number(amount)?)),
            ["delete", key] => Ok(Op::Delete(key.parse()?)),
            ["count", key] => Ok(Op::Count(key.parse()?)),
            ["leave", node] => Ok(Op::Leave(NodeId(number(node.trim_start_matches('n'))? as u32))),
            _ => Err(format!(
                "{text:?} is not an operation; expected \"read K\", \"write K V\", \"delete K\", \"add K N\", \
                 \"count K\" or \"leave NODE\""
            )),
        }
    }

    fn outcome(_op: &Op, reply: &Reply) -> Outcome {
        match reply {
            Reply::Answer(_) => Outcome::Ok,
            Reply::Redirect(node) => Outcome::Redirect(*node),
            Reply::Busy => Outcome::Busy,
        }
    }

    fn to_history_op(op: &Op, reply: Option<&Reply>) -> HistoryOp {
        let text = |value: &Value| if is_tombstone(value) { history::Value::Nil } else { value.text().into() };
        let (name, value) = match (op, reply) {
            (Op::Read(_), Some(Reply::Answer(Answer::Values(values)))) => match values.as_slice() {
                [] => ("read", history::Value::Nil),
                [value] => ("read", text(value)),
                values => ("read", history::Value::List(values.iter().map(text).collect())),
            },
            (Op::Read(_), _) => ("read", history::Value::Nil),
            (Op::Write(_, value), _) => ("write", text(value)),
            (Op::Delete(_), _) => ("write", history::Value::Nil),
            (Op::Add(_, amount), _) => ("add", history::Value::Int(*amount)),
            (Op::Count(_), Some(Reply::Answer(Answer::Count(count)))) => ("read", history::Value::Int(*count)),
            (Op::Count(_), _) => ("read", history::Value::Nil),
            (Op::Leave(node), _) => ("leave", node.to_string().as_str().into()),
        };
        HistoryOp::new(name, value).with_key(op.key().to_string().as_str().into())
    }

    /// An addition that was not answered may have taken effect.
    fn idempotent(op: &Op) -> bool {
        !matches!(op, Op::Add(..))
    }
}
