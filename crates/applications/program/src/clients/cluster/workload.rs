//! What the clients of a store need to know about its data: a [`StoreWorkload`].

mod counter;
mod key_value;
mod list_append;
mod lock;
mod queue;
mod words;

use seedstorm_kv::kv::{Op, Reply};
use seedstorm_operations::{Object, Params};

use super::adapter::{Call, Key};
use super::object::SharedObject;
use super::operation::Operation;
use super::tasks::Task;
use key_value::KeyValue;
use list_append::ListAppend;
pub(crate) use words::abridged;

/// One kind of data. It knows no protocol and no faults. `seedstorm_operations` draws its operations, including the
/// final reads, and checks their history.
pub(super) trait StoreWorkload {
    /// Turns an operation into calls, and their results into its reply.
    fn carry_out<'a>(&'a self, operation: &'a Operation<'a>, op: &'a Op) -> Task<'a, Reply>;

    /// The call with which the clients write a fresh value, to see whether the store serves.
    fn write<'a>(&self, key: Key, value: &'a str) -> Call<'a> {
        Call::Put { key, value }
    }

    /// The call that returns such a value.
    fn read(&self, key: Key) -> Call<'static> {
        Call::Get { key }
    }

    /// The object that all clients share, if there are no keys. Its probes take the place of those writes and reads.
    fn object(&self) -> Option<&SharedObject> {
        None
    }
}

/// The workload that these settings state.
pub(super) fn of(params: &Params) -> Box<dyn StoreWorkload> {
    match params.kind.object() {
        Some(Object::Queue) => Box::new(SharedObject::new(params, queue::Queue::new(params))),
        Some(Object::Lock) => Box::new(SharedObject::new(params, lock::Lock::new(params))),
        Some(Object::Counter) => Box::new(SharedObject::new(params, counter::Counter::new(params))),
        None if params.transactions.is_some() => Box::new(ListAppend::default()),
        None => Box::new(KeyValue::new(params)),
    }
}
