//! Draws the operations of clients.

use seedstorm_base::ids::{ClientId, OpId};
use seedstorm_base::intern::intern;
use seedstorm_base::json;
use seedstorm_base::rng::{RandomSource, RngKey, Seed, Stream};
use seedstorm_base::time::Span;
use seedstorm_history::HistoryOp;
use seedstorm_history::operations::Answer;
use seedstorm_kv::kv::{Kv, Op, Reply};
use seedstorm_model::conflict::Access;
use seedstorm_model::process::Process;
use seedstorm_model::workload::{Outcome, Step, Workload};

use crate::access;
use crate::call::{Call, history_op};
use crate::object::ObjectLoad;
use crate::params::{Definition, Object, Params};
use crate::promise::PromiseLoad;
use crate::template::Draw;
use crate::transactions::TransactionLoad;

/// How long after the heal the final operations come.
const RECOVERY: Span = Span::secs(10);

/// How long a client waits before it repeats the final operations.
const RETRY_AFTER: Span = Span::secs(1);

/// No other operation of a client has such a number.
const FINAL_NUMBERS: u64 = 1_000_000_000;

/// The operations of a scenario's table, or else those of a store that does not notice when a request is repeated.
#[derive(Clone, Debug)]
pub struct Requests {
    store: Kv,
    /// It takes the place of `store` if the scenario states a promise.
    of_promise: Option<PromiseLoad>,
    /// The same if it states `transactions`.
    of_transactions: Option<TransactionLoad>,
    /// The same if its `kind` is a queue, a lock or a counter.
    of_object: Option<ObjectLoad>,
    table: Vec<(String, Definition)>,
    /// Whether the `promise` is for the model of that table.
    has_promise_of_queue: bool,
    clients: u64,
    /// How many unique numbers an operation needs at most.
    uniques: u64,
    /// Whether a final operation has succeeded. Until then, clients repeat theirs.
    has_recovered: bool,
}

impl Requests {
    fn draw(
        &self,
        (f, definition): &(String, Definition),
        client: ClientId,
        n: u64,
        rng: &mut dyn RandomSource,
    ) -> Call {
        let unique = (n * self.clients + u64::from(client.0)) * self.uniques;
        let with = &mut Draw { client: client.0, unique, rng };
        Call {
            f: f.clone(),
            key: definition.key.draw(with),
            value: definition.value.draw(with),
            is_final: false,
            counted_as: None,
        }
    }
}

impl<P: Process<Op = Op, Reply = Reply>> Workload<P> for Requests {
    type Params = Params;

    fn new(params: &Params) -> Self {
        let uniques = params.operations.values().map(|it| it.key.uniques() + it.value.uniques()).max().unwrap_or(0);
        let table = params.operations.clone().into_iter().collect();
        Self {
            store: Kv::new(&params.of_store()),
            of_promise: PromiseLoad::of(params),
            of_transactions: TransactionLoad::of(params),
            of_object: ObjectLoad::of(params),
            table,
            has_promise_of_queue: params.promise.check(Some(Object::Queue)).is_ok(),
            clients: params.clients.into(),
            uniques,
            has_recovered: false,
        }
    }

    fn op(&self, client: ClientId, n: u64, rng: &mut dyn RandomSource) -> Option<Op> {
        if let Some(load) = &self.of_transactions {
            return Some(load.op(OpId { client, n }, n * self.clients, rng));
        }
        if let Some(load) = &self.of_object {
            return Some(load.op(client, n, rng));
        }
        if let Some(load) = &self.of_promise {
            return Some(load.op(client, n, rng));
        }
        if self.table.is_empty() {
            return Some(self.store.draw(client, n, rng));
        }
        let weight = |(_, definition): &(String, Definition)| u64::from(definition.weight);
        let mut left = rng.below(self.table.iter().map(weight).sum());
        let chosen = self.table.iter().find(|it| left.checked_sub(weight(it)).map(|rest| left = rest).is_none())?;
        Some(self.draw(chosen, client, n, rng).to_op())
    }

    fn op_at(&self, id: OpId, rank: u64, rng: &mut dyn RandomSource) -> Option<Op> {
        match &self.of_transactions {
            Some(load) => Some(load.op(id, rank, rng)),
            None => Workload::<P>::op(self, id.client, id.n, rng),
        }
    }

    fn parse(text: &str) -> Result<Op, String> {
        if !text.starts_with('{') {
            return Kv::parse_op(text);
        }
        let expected = r#"expected an operation such as {"f": "add", "value": 1}"#;
        json::from_str::<Call>(text).map(|call| call.to_op()).map_err(|error| format!("{error}; {expected}"))
    }

    fn outcome(_: &Op, reply: &Reply) -> Outcome {
        reply.outcome()
    }

    /// A store has no reason of its own to refuse a read or a write, but an application may refuse an order.
    fn is_unavailable(op: &Op, _: &Reply) -> bool {
        op.carried().is_none()
    }

    fn why_unused(&self, field: &str) -> Option<&'static str> {
        if self.of_object.is_some() {
            let is_of_store =
                ["keys", "reads", "writes", "appends", "separate_appends", "cas", "value_bytes"].contains(&field);
            return is_of_store.then_some("this \"kind\" replaces the key-value workload");
        }
        if self.of_transactions.is_some() {
            let is_of_store = ["reads", "writes", "appends", "separate_appends", "cas", "value_bytes"].contains(&field);
            return is_of_store.then_some("\"transactions\" replaces the key-value workload");
        }
        if let Some(load) = &self.of_promise {
            return load.why_unused(field);
        }
        if field == "separate_appends" {
            return Some("it needs a \"promise\"");
        }
        let is_of_store = ["keys", "reads", "writes", "appends", "cas", "value_bytes"].contains(&field)
            || field == "promise" && !self.has_promise_of_queue;
        (is_of_store && !self.table.is_empty()).then_some("\"operations\" replaces the key-value workload")
    }

    fn to_history_op(op: &Op, reply: Option<&Reply>) -> HistoryOp {
        history_op(op, reply)
    }

    fn access(op: &Op, reply: Option<&Reply>) -> Option<Access> {
        op.carried().is_none().then(|| access::of(op, reply))
    }

    fn name_of(op: &Op) -> Option<&'static str> {
        Some(match Call::own(op) {
            Some(Call { f, is_final: true, .. }) => intern(&format!("final {f}")),
            Some(Call { f, counted_as, .. }) => intern(&counted_as.unwrap_or(f)),
            None => op.name(),
        })
    }

    fn on_reply(&mut self, id: OpId, op: &Op, reply: Reply) -> Step<Op, Reply> {
        self.of_promise.iter_mut().for_each(|load| load.on_reply(id, op, &reply));
        self.of_transactions.iter_mut().for_each(|load| load.on_reply(id, op, &reply));
        if let Some(load) = &mut self.of_object {
            load.on_reply(id, op, &reply);
        }
        self.has_recovered |= reply.outcome() == Outcome::Ok && Call::own(op).is_some_and(|call| call.is_final);
        Step::Judge(reply)
    }

    fn idempotent(op: &Op) -> bool {
        op.is_read()
    }

    fn release_after(&self, op: &Op, rng: &mut dyn FnMut() -> Stream) -> Option<(Span, Op)> {
        self.of_object.as_ref()?.release_after(op, &mut rng())
    }

    fn answer_to_node(reply: &Reply) -> Answer {
        match reply.outcome() {
            Outcome::Ok => Answer::Ok,
            Outcome::Unknown => Answer::Info,
            Outcome::Refused | Outcome::Redirect(_) | Outcome::Busy => Answer::Fail,
        }
    }

    fn has_finale(&self) -> bool {
        self.of_promise.is_some()
            || self.of_object.is_some()
            || self.of_transactions.is_some()
            || self.table.iter().any(|(_, definition)| definition.is_final)
    }

    fn final_op(&mut self, client: ClientId, n: u64, since_heal: Span) -> Option<(Span, Op)> {
        if let Some(load) = &mut self.of_transactions {
            return load.final_op(client);
        }
        if let Some(load) = &mut self.of_object {
            return load.final_op(client);
        }
        if let Some(load) = &mut self.of_promise {
            return load.final_op(client, n);
        }
        let finals: Vec<_> = self.table.iter().filter(|(_, definition)| definition.is_final).collect();
        let place = n.checked_rem(finals.len() as u64)?;
        let repeats = n > 0 && place == 0;
        if repeats && self.has_recovered {
            return None;
        }
        let rng = &mut RngKey::new(Seed(n)).fold_in(client.0.into()).stream();
        let call = Call { is_final: true, ..self.draw(finals[place as usize], client, FINAL_NUMBERS + n, rng) };
        Some((if repeats { RETRY_AFTER } else { Span(RECOVERY.0.saturating_sub(since_heal.0)) }, call.to_op()))
    }
}
