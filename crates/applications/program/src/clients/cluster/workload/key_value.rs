//! Keys with one value each, which clients put, append to, compare and set, and read.

use std::cell::RefCell;

use seedstorm_kv::kv::{Answer, Op, Reply};
use seedstorm_operations::{Params, Promise};

use super::StoreWorkload;
use super::words::Words;
use crate::clients::cluster::adapter::{Call, Key};
use crate::clients::cluster::operation::{Holding, Operation, Reading};
use crate::clients::cluster::tasks::Task;

pub(super) struct KeyValue {
    /// Whether reads may be stale, so that only the final ones are made, from all servers.
    is_only_durable: bool,
    value_bytes: usize,
    words: RefCell<Words>,
}

impl KeyValue {
    pub(super) fn new(params: &Params) -> Self {
        let is_only_durable = params.promise.has(Promise::Durable);
        Self { is_only_durable, value_bytes: params.value_bytes.unwrap_or(0) as usize, words: RefCell::default() }
    }

    fn reply_with(&self, text: Option<&str>) -> Reply {
        Reply::Answer(Answer::Value(text.map(|text| self.words.borrow().value(text))))
    }

    /// Reads a key that was written once from all servers.
    async fn search(&self, operation: &Operation<'_>, key: Key) -> Reply {
        let read = async |place: usize| match operation.read_at(key, place).await {
            Reading::Value(value) | Reading::Unrecognised(value) => Holding::Has(value),
            Reading::Missing if operation.returns_values(place) => Holding::Lacks(String::new()),
            Reading::Missing | Reading::Nothing => Holding::Unknown,
        };
        let Some([values, _]) = operation.search_all(read).await else { return Reply::Busy };
        // A damaged value on one server is a violation, whatever the others have.
        let value = values.into_iter().min_by_key(|word| self.words.borrow().is_written(word));
        self.reply_with(value.as_deref())
    }
}

impl StoreWorkload for KeyValue {
    fn carry_out<'a>(&'a self, operation: &'a Operation<'a>, op: &'a Op) -> Task<'a, Reply> {
        let length = if operation.known.refusal_of_large_value.is_none() { self.value_bytes } else { 0 };
        self.words.borrow_mut().length = length;
        self.words.borrow_mut().are_needed = operation.store.adapter.needs_words();
        let (key, word) =
            (Key::OfWorkload(op.key().0.into()), move |value, length| self.words.borrow_mut().of(value, length));
        Box::pin(async move {
            match op {
                Op::Get(_) if self.is_only_durable => self.search(operation, key).await,
                Op::Get(_) => operation.read(key).await.map_or(Reply::Busy, |text| self.reply_with(text.as_deref())),
                Op::Put(_, value) => operation.write(Call::Put { key, value: &word(value, length) }).await,
                Op::Append(_, value) => operation.write(Call::Append { key, value: &word(value, 0) }).await,
                Op::Cas { old, new, .. } => {
                    operation.write(Call::Cas { key, old: &word(old, length), new: &word(new, length) }).await
                }
            }
        })
    }
}
