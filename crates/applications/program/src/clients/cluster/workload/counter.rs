//! A counter, to which each operation adds 1.

use std::cell::Cell;

use seedstorm_kv::kv::Reply;
use seedstorm_operations::{ADD, Call, Completion, Object, Params, Promise, READ, Value};

use crate::clients::cluster::object::{Caller, ObjectWorkload};
use crate::clients::cluster::tasks::Task;

pub(super) struct Counter {
    /// Whether reads may be stale until the time for the recovery is up.
    is_only_durable: bool,
    acknowledged: Cell<i64>,
    /// Whether a read has shown an addition.
    has_counted: Cell<bool>,
}

impl Counter {
    pub(super) fn new(params: &Params) -> Self {
        Self {
            is_only_durable: params.promise.has(Promise::Durable),
            acknowledged: 0.into(),
            has_counted: false.into(),
        }
    }

    async fn add(&self, caller: &Caller<'_>, call: &Call) -> Reply {
        if let Err(why) = caller.ask(call).await {
            return why.into();
        }
        self.acknowledged.set(self.acknowledged.get() + 1);
        Completion::reply_with(&call.value)
    }

    async fn read(&self, caller: &Caller<'_>, call: &Call) -> Reply {
        let count = match caller.ask(call).await {
            Ok(returned) if returned.value.is_null() => 0,
            Ok(returned) => returned.value.as_i64().unwrap_or_else(|| caller.refuse(call, "a whole number")),
            Err(why) => return why.into(),
        };
        self.has_counted.set(self.has_counted.get() || count > 0);
        let (store, ending) = (caller.store, &caller.store.ending);
        let is_time_up = ending.deadline.get().is_some_and(|deadline| store.now() >= deadline);
        if self.is_only_durable && count < self.acknowledged.get() && !is_time_up {
            ending.waiting.borrow_mut().extend(call.is_final.then_some(caller.client));
            return Reply::Busy;
        }
        if ending.waiting.borrow_mut().remove(&caller.client) && is_time_up {
            ending.last_late_read.set(Some(store.now()));
        }
        Completion::reply_with(&count.into())
    }
}

impl ObjectWorkload for Counter {
    fn kind(&self) -> Object {
        Object::Counter
    }

    fn carry_out<'a>(&'a self, caller: &'a Caller<'a>, call: &'a Call) -> Task<'a, Reply> {
        if call.f == ADD { Box::pin(self.add(caller, call)) } else { Box::pin(self.read(caller, call)) }
    }

    fn value_of_probe(&self) -> Value {
        1.into()
    }

    fn unproven(&self) -> Option<(Call, &'static str)> {
        (!self.has_counted.get()).then(|| (Call::new(READ, Value::Null), "no `read` has shown an addition"))
    }
}
