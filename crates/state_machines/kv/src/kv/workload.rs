//! Requests of the store's clients, drawn at random or written in a script.

use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize};

use super::{Answer, Key, Op, Reply, Value};
use seedstorm_base::ids::{ClientId, OpId};
use seedstorm_base::rng::RandomSource;
use seedstorm_history as history;
use seedstorm_history::HistoryOp;
use seedstorm_model::process::Process;
use seedstorm_model::workload::{NoParams, Outcome, Workload};

/// Settings of the workload, and of the operator's requests if the protocol has any.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default, bound(deserialize = "O: Default + Deserialize<'de>"))]
#[cfg_attr(feature = "schema", schemars(bound = "O: schemars::JsonSchema + Default + Serialize"))]
pub struct KvParams<O = NoParams> {
    /// The kind of workload. `"kv"` is a key-value store.
    pub kind: Kind,
    /// Number of keys that clients operate on.
    pub keys: u32,
    /// Relative frequency of `get` operations.
    pub reads: u32,
    /// Relative frequency of `put` operations.
    pub writes: u32,
    /// Relative frequency of `append` operations.
    pub appends: u32,
    /// Relative frequency of `cas` (compare-and-set) operations.
    pub cas: u32,
    /// Minimum size of written values in bytes, at most 1 MiB. Shorter values are padded.
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "value_bytes")]
    #[cfg_attr(feature = "schema", schemars(range(max = VALUE_BYTES_MAX)))]
    pub value_bytes: Option<u32>,
    /// Relative frequencies of administrative requests, such as membership changes, if the protocol has any.
    pub operator: O,
}

/// Largest size of a value in bytes. Limited because a run keeps all values that were ever written.
const VALUE_BYTES_MAX: u32 = 1 << 20;

/// Reads the setting [`KvParams::value_bytes`].
///
/// # Errors
/// It is too large.
pub fn value_bytes<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<u32>, D::Error> {
    let bytes = Option::<u32>::deserialize(deserializer)?;
    match bytes.filter(|&bytes| bytes > VALUE_BYTES_MAX) {
        Some(bytes) => {
            Err(D::Error::custom(format!("a value has at most {VALUE_BYTES_MAX} bytes (1 MiB), not {bytes}")))
        }
        None => Ok(bytes),
    }
}

impl<O: Default> Default for KvParams<O> {
    fn default() -> Self {
        let operator = O::default();
        Self { kind: Kind::Kv, keys: 5, reads: 4, writes: 4, appends: 1, cas: 1, value_bytes: None, operator }
    }
}

/// Available workloads.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    /// The key-value store.
    #[default]
    Kv,
}

/// Draws operations on the store. There is always at least one key. If all frequencies are 0, all operations are `put`.
#[derive(Clone, Debug)]
pub struct Kv {
    params: KvParams,
}

impl Kv {
    /// Creates a workload that draws only operations on the store, without the operator's requests.
    pub fn new<O>(params: &KvParams<O>) -> Self {
        let KvParams { kind, keys, reads, writes, appends, cas, value_bytes, .. } = *params;
        Self { params: KvParams { kind, keys, reads, writes, appends, cas, value_bytes, operator: NoParams {} } }
    }

    /// The sum of all frequencies.
    #[must_use]
    pub fn total_frequency(&self) -> u64 {
        let KvParams { reads, writes, appends, cas, .. } = self.params;
        [reads, writes, appends, cas].map(u64::from).iter().sum()
    }

    /// Draws the `n`-th operation of a client.
    pub fn draw(&self, client: ClientId, n: u64, rng: &mut dyn RandomSource) -> Op {
        let KvParams { keys, reads, appends, cas, .. } = self.params;
        let key = Key(u32::try_from(rng.below(keys.into())).unwrap_or(0));
        let [reads, appends, cas] = [reads, appends, cas].map(u64::from);
        let drawn = rng.below(self.total_frequency());
        if drawn < reads {
            Op::Get(key)
        } else if drawn < reads + appends {
            Op::Append(key, self.piece(client, n))
        } else if drawn < reads + appends + cas {
            Op::Cas { key, old: self.guess(client, n, rng), new: self.value(client, n) }
        } else {
            Op::Put(key, self.value(client, n))
        }
    }

    /// Parses an operation from a script.
    ///
    /// # Errors
    /// Returns a message with the expected forms.
    pub fn parse_op(text: &str) -> Result<Op, String> {
        let words: Vec<&str> = text.split_whitespace().collect();
        match *words.as_slice() {
            ["get", key] => Ok(Op::Get(key.parse()?)),
            ["put", key, value] => Ok(Op::Put(key.parse()?, value.into())),
            ["append", key, more] => Ok(Op::Append(key.parse()?, more.into())),
            ["cas", key, old, new] => Ok(Op::Cas { key: key.parse()?, old: old.into(), new: new.into() }),
            _ => Err(format!(
                "{text:?} is not an operation; expected \"get K\", \"put K V\", \"append K V\" or \"cas K OLD NEW\""
            )),
        }
    }

    /// Translates an operation to the vocabulary of history files. A `cas` that found another value has failed, and
    /// reports the value that it found.
    #[must_use]
    pub fn history_op_of(op: &Op, reply: Option<&Reply>) -> HistoryOp {
        let text = |value: &Value| history::Value::from(value.text());
        let value_or_nil = |value: &Option<Value>| value.as_ref().map_or(history::Value::Nil, text);
        let history_op = match op {
            Op::Get(_) => HistoryOp::new("get", history::Value::Nil),
            Op::Put(_, value) => HistoryOp::new("put", text(value)),
            Op::Append(_, piece) => HistoryOp::new("append", text(piece)),
            Op::Cas { old, new, .. } => HistoryOp::new("cas", history::Value::List(vec![text(old), text(new)])),
        };
        let history_op = history_op.with_key(op.key().to_string().as_str().into());
        match reply {
            Some(Reply::Answer(Answer::Value(value))) => HistoryOp { value: value_or_nil(value), ..history_op },
            Some(Reply::Answer(Answer::Differs(found))) => {
                let differs = history::Value::Keyword("differs".into());
                HistoryOp { refused: Some(history::Value::List(vec![differs, value_or_nil(found)])), ..history_op }
            }
            Some(Reply::Answer(Answer::Mismatch)) => {
                HistoryOp { refused: Some(history::Value::Keyword("differs".into())), ..history_op }
            }
            _ => history_op,
        }
    }

    /// The value that the `n`-th operation of a client writes. It is unique.
    fn value(&self, client: ClientId, n: u64) -> Value {
        let name = OpId { client, n }.to_string();
        let wanted = self.params.value_bytes.unwrap_or(0) as usize;
        if wanted <= name.len() {
            return name.into();
        }
        let padding = ".".repeat(wanted - name.len());
        (name + &padding).into()
    }

    /// The text that an `append` adds. The separator keeps sequences readable: `c0#3+c1#4`.
    fn piece(&self, client: ClientId, n: u64) -> Value {
        format!("+{}", self.value(client, n)).into()
    }

    /// A guess at the value of a key: one that this client or another may have written a little earlier.
    fn guess(&self, client: ClientId, n: u64, rng: &mut dyn RandomSource) -> Value {
        let back = 1 + rng.below(4);
        let other = rng.below(u64::from(client.0) + 3);
        let author = if rng.below(2) == 0 { client } else { ClientId(u32::try_from(other).unwrap_or(0)) };
        self.value(author, n.saturating_sub(back))
    }
}

impl<P: Process<Op = Op, Reply = Reply>> Workload<P> for Kv {
    type Params = KvParams;

    fn new(params: &KvParams) -> Self {
        Self::new(params)
    }

    fn op(&self, client: ClientId, n: u64, rng: &mut dyn RandomSource) -> Option<Op> {
        Some(self.draw(client, n, rng))
    }

    fn parse(text: &str) -> Result<Op, String> {
        Self::parse_op(text)
    }

    fn outcome(_op: &Op, reply: &Reply) -> Outcome {
        reply.outcome()
    }

    fn to_history_op(op: &Op, reply: Option<&Reply>) -> HistoryOp {
        Self::history_op_of(op, reply)
    }

    fn name_of(op: &Op) -> Option<&'static str> {
        Some(op.name())
    }

    /// Sessions make every attempt repeatable.
    fn idempotent(_op: &Op) -> bool {
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedstorm_base::rng::{RngKey, Seed};

    type Load = dyn Fn(ClientId, u64) -> Op;

    fn load(params: KvParams) -> Box<Load> {
        let kv = Kv::new(&params);
        Box::new(move |client, n| {
            kv.draw(client, n, &mut RngKey::new(Seed(7)).fold_in(client.0.into()).fold_in(n).stream())
        })
    }

    #[test]
    fn written_values_are_unique() {
        let op = load(KvParams { reads: 0, cas: 0, ..KvParams::default() });
        let mut values: Vec<Value> = Vec::new();
        for (client, n) in (0..4).flat_map(|client| (0..50).map(move |n| (ClientId(client), n))) {
            match op(client, n) {
                Op::Put(_, value) | Op::Append(_, value) => values.push(value),
                other => panic!("{other}"),
            }
        }
        values.sort();
        values.dedup();
        assert_eq!(values.len(), 200);
    }

    #[test]
    fn operations_match_the_frequencies_and_values_are_padded() {
        let only_puts = KvParams { reads: 0, appends: 0, cas: 0, value_bytes: Some(9), keys: 1, ..KvParams::default() };
        assert_eq!(load(only_puts)(ClientId(2), 17).to_string(), "put k0 c2#17....");
        let wide: KvParams = KvParams { value_bytes: Some(100_000), ..KvParams::default() };
        assert_eq!(Kv::new(&wide).value(ClientId(0), 1).0.len(), 100_000);
        let no_operations = KvParams { writes: 0, reads: 0, appends: 0, cas: 0, keys: 0, ..KvParams::default() };
        assert_eq!(load(no_operations)(ClientId(0), 1).to_string(), "put k0 c0#1");
    }

    #[test]
    fn operations_parse_from_their_displayed_form() {
        let parse = Kv::parse_op;
        for text in ["get k1", "put k1 v", "append k12 v", "cas k0 a b"] {
            assert_eq!(parse(text).unwrap().to_string(), text);
        }
        assert!(parse("put k1").unwrap_err().contains("expected \"get K\""));
        assert!(parse("get kx").unwrap_err().contains("not a key"));
    }

    #[test]
    fn settings_are_flat() {
        let params: KvParams = serde_json::from_str(r#"{"kind":"kv","keys":3,"reads":1}"#).unwrap();
        assert_eq!(params, KvParams { keys: 3, reads: 1, ..KvParams::default() });
        assert!(serde_json::from_str::<KvParams>(r#"{"kyes":3}"#).unwrap_err().to_string().contains("kyes"));
    }
}
