//! A lock. A process gets a release only after it has got the lock, and before it is asked for that again.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;

use seedstorm_base::ids::ClientId;
use seedstorm_history::checker::REPLACED;
use seedstorm_kv::kv::Reply;
use seedstorm_operations::{ACQUIRE, Call, Completion, Object, Params, Promise, RELEASE, Value};

use crate::clients::cluster::object::{Caller, NoResult, ObjectWorkload};
use crate::clients::cluster::tasks::Task;

pub(super) struct Lock {
    needs_tokens: bool,
    /// The clients whose processes have the lock, until they have answered their release.
    holders: RefCell<BTreeSet<ClientId>>,
    /// How many releases have ended, and how many have succeeded.
    releases: Cell<u64>,
    released: Cell<u64>,
}

impl Lock {
    pub(super) fn new(params: &Params) -> Self {
        let (holders, releases, released) = Default::default();
        Self { needs_tokens: params.promise.has(Promise::Fenced), holders, releases, released }
    }

    async fn acquire(&self, caller: &Caller<'_>, call: &Call) -> Reply {
        // Its last grant may have come after the timeout.
        if self.holders.borrow().contains(&caller.client) {
            self.release(caller, &Call::new(RELEASE, Value::Null)).await;
        }
        let releases = self.releases.get();
        let token = match caller.ask(call).await {
            Ok(returned) if returned.value != false => returned.value,
            Err(NoResult::Unknown) => {
                caller.replace_if_silent();
                return Reply::Unknown;
            }
            // A refusal counts as service only if somebody has held the lock.
            _ if self.holders.borrow().is_empty() && self.releases.get() == releases => return Reply::Busy,
            _ => return Reply::Refused("the lock is taken"),
        };
        if self.needs_tokens && !token.is_i64() {
            caller.refuse(call, "a whole number as the fencing token, since the lock promises `fenced`");
        }
        self.holders.borrow_mut().insert(caller.client);
        Completion::reply_with(if token.is_i64() { &token } else { &Value::Null })
    }

    async fn release(&self, caller: &Caller<'_>, call: &Call) -> Reply {
        let _end = End(self, caller.client);
        match caller.ask_same_process(call).await {
            Ok(_) => {
                self.released.set(self.released.get() + 1);
                Completion::reply_with(&Value::Null)
            }
            Err(NoResult::Replaced) => Completion::reply_with(&REPLACED.into()),
            Err(why) => why.into(),
        }
    }
}

/// Ends the hold of a client when it is dropped, so also if its release times out.
struct End<'a>(&'a Lock, ClientId);

impl Drop for End<'_> {
    fn drop(&mut self) {
        self.0.holders.borrow_mut().remove(&self.1);
        self.0.releases.set(self.0.releases.get() + 1);
    }
}

impl ObjectWorkload for Lock {
    fn kind(&self) -> Object {
        Object::Lock
    }

    fn carry_out<'a>(&'a self, caller: &'a Caller<'a>, call: &'a Call) -> Task<'a, Reply> {
        if call.f == ACQUIRE { Box::pin(self.acquire(caller, call)) } else { Box::pin(self.release(caller, call)) }
    }

    fn value_of_probe(&self) -> Value {
        Value::Null
    }

    fn unproven(&self) -> Option<(Call, &'static str)> {
        (self.released.get() == 0).then(|| (Call::new(ACQUIRE, Value::Null), "no `release` has succeeded"))
    }
}
