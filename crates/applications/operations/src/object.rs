//! The workloads in which all clients share one object: a queue, a lock or a counter.

use std::collections::BTreeMap;

use seedstorm_base::ids::{ClientId, OpId};
use seedstorm_base::rng::RandomSource;
use seedstorm_base::time::Span;
use seedstorm_kv::kv::{Op, Reply};
use serde_json::Value;

use crate::call::{Call, Completion};
use crate::params::{Object, Params, Promise};

/// The operation that puts a unique number into the queue.
pub const ENQUEUE: &str = "enqueue";
/// The operation that returns such a number, or null.
pub const DEQUEUE: &str = "dequeue";
/// In a history, this operation marks the time at which the queue was shown to be empty. No client gets it.
pub const DRAIN: &str = "drain";
/// The operation that asks for the lock, and may return a fencing token.
pub const ACQUIRE: &str = "acquire";
/// The operation that gives it back.
pub const RELEASE: &str = "release";
/// The operation that adds 1 to the counter.
pub const ADD: &str = "add";
/// The operation that returns its value.
pub const READ: &str = "read";

/// The reply to a final dequeue that is not needed any more.
pub const DRAINED: Reply = Reply::Refused("the queue is drained");

/// One in this many operations takes a message or reads the counter. A backlog lets a fault lose many messages.
const READS_EVERY: u64 = 3;
/// The longest hold of a lock without a lease.
const LONGEST_HOLD: Span = Span::secs(1);
/// How long a client waits before its first final operation, and before it repeats one.
const RETRY_AFTER: Span = Span::secs(1);

impl Object {
    /// The operation whose success shows that the store serves.
    #[must_use]
    pub const fn probe(self) -> &'static str {
        match self {
            Self::Queue => ENQUEUE,
            Self::Lock => ACQUIRE,
            Self::Counter => ADD,
        }
    }
}

/// How far a client has got after the faults.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Finale {
    /// Its last operation has delivered a message, so the next follows at once.
    Draining,
    Done,
}

#[derive(Clone, Debug)]
pub(crate) struct ObjectLoad {
    object: Object,
    clients: u64,
    /// Whether a counter is read during the faults.
    has_reads: bool,
    longest_hold: Span,
    finales: BTreeMap<ClientId, Finale>,
}

impl ObjectLoad {
    pub(crate) fn of(params: &Params) -> Option<Self> {
        Some(Self {
            object: params.kind.object()?,
            clients: params.clients.into(),
            has_reads: !params.promise.has(Promise::Durable),
            longest_hold: params.lease.map_or(LONGEST_HOLD, |lease| LONGEST_HOLD.min(Span(lease.0 / 2))),
            finales: BTreeMap::new(),
        })
    }

    pub(crate) fn op(&self, client: ClientId, n: u64, rng: &mut dyn RandomSource) -> Op {
        let is_read = rng.below(READS_EVERY) == 0;
        let call = match self.object {
            Object::Queue if is_read => Call::new(DEQUEUE, Value::Null),
            Object::Queue => Call::new(ENQUEUE, (n * self.clients + u64::from(client.0) + 1).into()),
            Object::Lock => Call::new(ACQUIRE, Value::Null),
            Object::Counter if is_read && self.has_reads => Call::new(READ, Value::Null),
            Object::Counter => Call::new(ADD, 1.into()),
        };
        call.to_op()
    }

    /// The release that follows a successful operation, if that is an acquire, and the length of the hold.
    pub(crate) fn release_after(&self, op: &Op, rng: &mut dyn RandomSource) -> Option<(Span, Op)> {
        let acquire = Call::own(op).filter(|call| call.f == ACQUIRE)?;
        let release = Call { is_final: acquire.is_final, ..Call::new(RELEASE, Value::Null) };
        Some((Span(rng.below(self.longest_hold.0 + 1)), release.to_op()))
    }

    pub(crate) fn on_reply(&mut self, id: OpId, op: &Op, reply: &Reply) {
        if !Call::own(op).is_some_and(|call| call.is_final) {
            return;
        }
        let has_result = matches!(reply, Reply::Answer(_));
        if *reply == DRAINED || has_result && self.object != Object::Queue {
            self.finales.insert(id.client, Finale::Done);
        } else if has_result && *reply != Completion::reply_with(&Value::Null) {
            self.finales.insert(id.client, Finale::Draining);
        }
    }

    /// The next final operation of a client, and how long it waits before that. Each client gets the lock or reads the
    /// counter once, or dequeues until the queue is drained.
    pub(crate) fn final_op(&mut self, client: ClientId) -> Option<(Span, Op)> {
        if self.finales.get(&client) == Some(&Finale::Done) {
            return None;
        }
        let wait = if self.finales.remove(&client).is_some() { Span::ZERO } else { RETRY_AFTER };
        let f = match self.object {
            Object::Queue => DEQUEUE,
            Object::Lock => ACQUIRE,
            Object::Counter => READ,
        };
        Some((wait, Call { is_final: true, ..Call::new(f, Value::Null) }.to_op()))
    }
}

#[cfg(test)]
mod tests {
    use seedstorm_base::json;
    use seedstorm_base::rng::{RngKey, Seed};
    use serde_json::json;

    use super::*;

    const ID: OpId = OpId { client: ClientId(0), n: 0 };

    fn load(settings: &Value) -> ObjectLoad {
        ObjectLoad::of(&json::from_value(settings).unwrap()).unwrap()
    }

    #[test]
    fn a_client_dequeues_at_once_after_a_delivery_and_goes_on_after_an_empty_answer() {
        let mut load = load(&json!({ "kind": "queue" }));
        let mut waits = Vec::new();
        for reply in [Completion::reply_with(&json!(7)), Completion::reply_with(&Value::Null), Reply::Busy, DRAINED] {
            let (wait, op) = load.final_op(ID.client).unwrap();
            load.on_reply(ID, &op, &reply);
            waits.push(wait);
        }
        assert_eq!(waits, [RETRY_AFTER, Span::ZERO, RETRY_AFTER, RETRY_AFTER]);
        assert_eq!(load.final_op(ID.client), None);
    }

    #[test]
    fn a_hold_lasts_at_most_half_of_the_lease() {
        let (load, rng) = (load(&json!({ "kind": "lock", "lease": "400ms" })), &mut RngKey::new(Seed(0)).stream());
        let acquire = load.op(ID.client, 0, rng);
        let holds: Vec<(Span, Op)> = (0..200).map(|_| load.release_after(&acquire, rng).unwrap()).collect();
        let longest = holds.iter().map(|(hold, _)| *hold).max().unwrap();
        assert!((Span::ms(190)..=Span::ms(200)).contains(&longest), "{longest}");
        assert_eq!(load.release_after(&holds[0].1, rng), None);
    }
}
