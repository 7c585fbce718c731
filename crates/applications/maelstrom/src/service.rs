//! The services that nodes may use: three stores of keys and values, and a source of timestamps.

use std::collections::{BTreeMap, VecDeque};

use serde_json::{Value, json};

use crate::message::{Complaint, Envelope};

pub(crate) const SERVICES: [&str; 4] = ["lin-kv", "seq-kv", "lww-kv", "lin-tso"];

/// How many of its latest states `seq-kv` may answer from.
const STATES: u64 = 32;
/// How many replicas `lww-kv` has, and after how many exchanges all of them agree for certain.
const REPLICAS: usize = 5;
const EXCHANGES: u64 = 200;

/// Draws a number below its argument.
type Choose<'a> = &'a mut dyn FnMut(u64) -> u64;

/// Executes a request on the value of its key. Returns the reply, and the new value if there is one.
fn execute(request: &Value, held: Option<&Value>) -> (Value, Option<Value>) {
    let error = |code: u32, text: String| (json!({ "type": "error", "code": code, "text": text }), None);
    let done = |kind: &str, field: &str| (json!({ "type": kind }), Some(request[field].clone()));
    match (request["type"].as_str(), held) {
        (Some("write"), _) => done("write_ok", "value"),
        (Some("cas"), None) if request["create_if_not_exists"] == true => done("cas_ok", "to"),
        (_, None) => error(20, "key does not exist".to_owned()),
        (Some("read"), Some(held)) => (json!({ "type": "read_ok", "value": held }), None),
        (_, Some(held)) if *held == request["from"] => done("cas_ok", "to"),
        (_, Some(held)) => error(22, format!("current value {held} is not {}", request["from"])),
    }
}

/// Changes have one order. A request that changes nothing may see an older state, but none older than its sender has
/// seen.
#[derive(Debug, Default)]
struct Sequential {
    latest: u64,
    /// The values of each key, each with the state from which on it holds.
    versions: BTreeMap<String, VecDeque<(u64, Value)>>,
    seen: BTreeMap<String, u64>,
}

impl Sequential {
    fn serve(&mut self, (sender, key): (&str, String), request: &Value, choose: Choose<'_>) -> Value {
        let oldest = self.latest.saturating_sub(STATES - 1);
        let versions = self.versions.entry(key).or_default();
        while versions.get(1).is_some_and(|(since, _)| *since <= oldest) {
            versions.pop_front();
        }
        let seen = self.seen.entry(sender.to_owned()).or_default();
        *seen = oldest.max(*seen);
        *seen += choose(self.latest - *seen + 1);
        let held = versions.iter().rfind(|(since, _)| *since <= *seen).map(|(_, value)| value);
        let (reply, new) = execute(request, held);
        if new.is_none_or(|new| Some(&new) == held) {
            return reply;
        }
        let (reply, new) = execute(request, versions.back().map(|(_, value)| value));
        self.latest += 1;
        *seen = self.latest;
        versions.extend(new.map(|new| (self.latest, new)));
        reply
    }
}

/// Each request reaches any replica, after one replica has told another what it has. The later timestamp wins, and
/// each replica has its own clock.
#[derive(Debug, Default)]
struct LastWriteWins {
    requests: u64,
    clocks: [u64; REPLICAS],
    keys: BTreeMap<String, Copies>,
}

#[derive(Debug, Default)]
struct Copies {
    /// Up to which request the exchanges were made for this key.
    upto: u64,
    /// The timestamp of each replica's value with the replica that wrote it, and the value.
    values: [Option<((u64, usize), Value)>; REPLICAS],
}

impl LastWriteWins {
    fn serve(&mut self, key: String, request: &Value, choose: Choose<'_>) -> Value {
        let mut replica = || choose(REPLICAS as u64) as usize;
        self.requests += 1;
        let Copies { upto, values } = self.keys.entry(key).or_default();
        for _ in 0..(self.requests - std::mem::replace(upto, self.requests)).min(EXCHANGES) {
            let (from, to) = (replica(), replica());
            self.clocks[to] = self.clocks[to].max(self.clocks[from]);
            if values[from].as_ref().map(|it| it.0) > values[to].as_ref().map(|it| it.0) {
                values[to] = values[from].clone();
            }
        }
        let asked = replica();
        let (reply, new) = execute(request, values[asked].as_ref().map(|(_, value)| value));
        if let Some(new) = new {
            self.clocks[asked] += 1;
            values[asked] = Some(((self.clocks[asked], asked), new));
        }
        reply
    }
}

#[derive(Debug, Default)]
pub(crate) struct Services {
    lin_kv: BTreeMap<String, Value>,
    seq_kv: Sequential,
    lww_kv: LastWriteWins,
    timestamps: u64,
}

/// Checks that a service knows the type of a request.
pub(crate) fn check(request: &Envelope, line: &str) -> Result<(), Complaint> {
    let types: &[&str] = if request.dest == "lin-tso" { &["ts"] } else { &["read", "write", "cas"] };
    if request.kind().is_some_and(|kind| types.contains(&kind)) {
        return Ok(());
    }
    let says = format!("{} answers requests of these types: {}", request.dest, types.join(", "));
    Err(Complaint::new("a node sent a service an unknown type", line, says))
}

impl Services {
    /// The body of the reply to a [checked](check) request.
    pub(crate) fn serve(&mut self, envelope: &Envelope, choose: Choose<'_>) -> Value {
        let request = Value::Object(envelope.body.clone());
        let key = request["key"].to_string();
        let mut reply = match envelope.dest.as_str() {
            "lin-kv" => {
                let (reply, new) = execute(&request, self.lin_kv.get(&key));
                self.lin_kv.extend(new.map(|new| (key, new)));
                reply
            }
            "seq-kv" => self.seq_kv.serve((&envelope.src, key), &request, choose),
            "lww-kv" => self.lww_kv.serve(key, &request, choose),
            _ => {
                self.timestamps += 1;
                json!({ "type": "ts_ok", "ts": self.timestamps - 1 })
            }
        };
        reply["in_reply_to"] = request["msg_id"].clone();
        reply
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use seedstorm_base::rng::{RandomSource, RngKey, Seed, Stream};

    use super::*;

    struct Lab(Services, Stream);

    impl Lab {
        fn new() -> Self {
            Self(Services::default(), RngKey::new(Seed(1)).stream())
        }

        fn ask(&mut self, src: &str, dest: &str, body: Value) -> Value {
            let line = json!({ "src": src, "dest": dest, "body": body }).to_string();
            self.0.serve(&Envelope::parse(&line).ok().unwrap(), &mut |n| self.1.below(n))
        }

        /// What another node reads after each of 200 writes, and what the writer reads.
        fn reads(&mut self, service: &str) -> [Vec<i64>; 2] {
            let both = (1..=200).map(|value| {
                self.ask("n0", service, json!({ "type": "write", "key": "k", "value": value }));
                let mut read = |node| self.ask(node, service, json!({ "type": "read", "key": "k" }))["value"].as_i64();
                (read("n1").unwrap_or(0), read("n0").unwrap_or(0))
            });
            both.unzip::<_, _, Vec<_>, Vec<_>>().into()
        }
    }

    #[test]
    fn each_store_is_as_weak_as_its_name() {
        let all: Vec<i64> = (1..=200).collect();
        assert_eq!(Lab::new().reads("lin-kv"), [all.clone(), all.clone()]);
        let [other, own] = Lab::new().reads("seq-kv");
        assert!(own == all && other != all && other.is_sorted());
        let mut lab = Lab::new();
        assert!(lab.reads("lww-kv").iter().all(|reads| !reads.is_sorted()));
        let late = (0..400).map(|_| lab.ask("n1", "lww-kv", json!({ "type": "read", "key": "k" })).to_string());
        assert_eq!(late.collect::<Vec<_>>()[300..].iter().collect::<BTreeSet<_>>().len(), 1);
    }

    #[test]
    fn errors_and_timestamps_are_those_of_the_protocol() {
        let mut lab = Lab::new();
        let mut cas = |from: u32, creates: bool| {
            lab.ask(
                "n0",
                "lin-kv",
                json!({ "type": "cas", "key": 1, "from": from, "to": 5, "create_if_not_exists": creates }),
            )
        };
        assert_eq!([cas(0, false)["code"].clone(), cas(0, true)["type"].clone()], [json!(20), json!("cas_ok")]);
        assert_eq!([cas(0, true)["code"].clone(), cas(5, false)["type"].clone()], [json!(22), json!("cas_ok")]);
        let stamps = [7, 8].map(|id| lab.ask("n0", "lin-tso", json!({ "type": "ts", "msg_id": id })));
        assert_eq!(stamps[1], json!({ "type": "ts_ok", "ts": 1, "in_reply_to": 8 }));
    }
}
