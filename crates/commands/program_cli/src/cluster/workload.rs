//! The kind of data that `cluster` tests: the workload of its scenario, and what a pass has not tried.

use seedstorm_base::time::Span;
use seedstorm_operations::{Object, Promise};
use serde_json::{Value, json};

use super::yaml::Yaml;

/// How many clients work, and how many operations they share.
#[derive(Clone, Copy)]
pub(super) struct Load {
    clients: u32,
    ops: u32,
}

impl Load {
    pub(super) const BUILT_IN: Self = Self { clients: 12, ops: 480 };
    /// A command costs a process for each request.
    pub(super) const OF_COMMANDS: Self = Self { clients: 12, ops: 160 };
    /// A program costs one for each client.
    pub(super) const OF_PROGRAM: Self = Self { clients: 4, ops: 320 };
}

#[derive(Clone, Copy)]
pub(super) enum Workload<'a> {
    KeyValue {
        checks_reads: bool,
        has_cas: bool,
        has_append: bool,
    },
    /// Transactions on lists, with the promised isolation level.
    ListAppend(&'a str),
    /// A queue, a lock or a counter, with the names of its promises.
    Object {
        object: Object,
        promises: &'a [String],
        lease: Option<Span>,
    },
}

impl Workload<'_> {
    /// Adds the section `workload` to a scenario.
    pub(super) fn write(self, Load { clients, ops }: Load, yaml: &mut Yaml) {
        yaml.section(0, "workload");
        match self {
            Self::KeyValue { checks_reads, .. } => {
                yaml.entry(1, "promise", if checks_reads { "linearizable" } else { "durable" });
            }
            Self::Object { object, promises, lease } => {
                yaml.entry(1, "kind", object.name());
                yaml.optional(1, "promise", if let [one] = promises { json!(one) } else { json!(promises) });
                yaml.optional(1, "lease", json!(lease));
            }
            Self::ListAppend(_) => {}
        }
        yaml.entry(1, "clients", clients);
        yaml.entry(1, "ops", ops);
        match self {
            Self::KeyValue { checks_reads, has_cas, has_append } => {
                if checks_reads {
                    yaml.entry(1, "keys", 4);
                    yaml.entry(1, "appends", if has_append { 4 } else { 0 });
                    yaml.optional(1, "separate_appends", has_append.then_some(true));
                    yaml.entry(1, "cas", if has_cas { 2 } else { 0 });
                }
            }
            Self::ListAppend(promise) => {
                yaml.entry(1, "keys", json!({ "one_of": [2, 4] }));
                // Short-lived keys show the bugs that need an insert.
                let appends = json!({ "one_of": [4, 4, 16] });
                yaml.entry(1, "transactions", json!({ "promise": promise, "appends_per_key": appends }));
            }
            // An acquire that is due during a hold would count as late.
            Self::Object { object: Object::Lock, .. } => yaml.entry(1, "load", "closed"),
            Self::Object { .. } => {}
        }
        yaml.entry(1, "attempts", 1);
        yaml.entry(1, "deadline", "1s");
        yaml.entry(1, "timeout", "5s");
    }

    /// The latency of the network, and the time of a sync. Timeouts that were chosen on localhost may allow for little
    /// more. Transactions need less, so that many of them interleave, and because a database may sync a thousand files
    /// after a crash.
    pub(super) fn delays(self) -> [Value; 2] {
        match self {
            Self::KeyValue { .. } | Self::Object { .. } => [json!(["100us", "1ms"]), json!(["1ms", "10ms"])],
            Self::ListAppend(_) => [json!(["20us", "100us"]), json!(["20us", "100us"])],
        }
    }

    /// The operations that it does not have.
    pub(super) fn untried(self) -> Vec<&'static str> {
        let (checks_reads, has_cas, has_append) = match self {
            Self::KeyValue { checks_reads, has_cas, has_append } => (checks_reads, has_cas, has_append),
            Self::ListAppend(_) => {
                return vec!["transactions across shards, predicates, changes of the schema, other statements"];
            }
            Self::Object { object, promises, .. } => return untried_of(object, promises),
        };
        let cas = (checks_reads && !has_cas).then_some("compare-and-set (--cas)");
        let appends = (checks_reads && !has_append).then_some("appends (--append)");
        cas.into_iter().chain(appends).chain(["other requests of the store"]).collect()
    }

    /// How a pass could be made to mean more.
    pub(super) const fn advice(self) -> Option<&'static str> {
        match self {
            Self::KeyValue { .. } | Self::Object { .. } => Some(
                "a run makes only a few hundred writes, so start the store with a small limit for its log, such as 20 \
                 entries, to test its snapshots and the compaction of its log",
            ),
            Self::ListAppend(_) => None,
        }
    }
}

/// The promises that an object has not made, and what its workload never does.
fn untried_of(object: Object, promises: &[String]) -> Vec<&'static str> {
    let (optional, others): (&[(Promise, &str)], &str) = match object {
        Object::Queue => (
            &[
                (Promise::ExactlyOnce, "whether messages come twice (--promise exactly-once)"),
                (Promise::Ordered, "their order (--promise ordered)"),
            ],
            "several queues, large messages, transactions",
        ),
        Object::Lock => (&[(Promise::Fenced, "fencing tokens (--promise fenced)")], "several locks, shared locks"),
        Object::Counter => (&[], "several counters, subtractions"),
    };
    let unpromised = optional.iter().filter(|(promise, _)| promises.iter().all(|name| name != promise.name()));
    unpromised.map(|(_, what)| *what).chain([others]).collect()
}
