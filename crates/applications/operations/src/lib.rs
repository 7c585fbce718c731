//! Operations of clients as JSON: those of the key-value store, or those that a scenario defines in a table. A model or
//! a program of the user's judges their history. Installed programs and services on tokio have such clients.

mod access;
mod call;
mod checker;
mod checker_command;
mod conflict;
mod host_process;
mod isolation;
mod judge;
mod object;
mod object_checks;
mod object_properties;
mod params;
mod promise;
mod property;
mod template;
mod transaction_checks;
mod transactions;
mod workload;

pub use call::{Call, Completion};
pub use checker_command::{CheckerCommand, CheckerOutput, Confinement};
pub use isolation::Isolation;
pub use judge::{Judge, excerpt, unanswered_finals};
pub use object::{ACQUIRE, ADD, DEQUEUE, DRAIN, DRAINED, ENQUEUE, READ, RELEASE};
pub use object_properties::{
    CounterBounds, ExactlyOnce, Exclusive, Fenced, HAS_POSITIONS, NoInventedMessages, Ordered, Positions,
};
pub use params::{Definition, Kind, Object, Params, Promise, Promises, TransactionParams};
pub use property::{Durable, Judged, Judgement, Linearizable, ValidHistory};
pub use serde_json::{Value, json};
pub use template::Template;
pub use transaction_checks::IsolationPromise;
pub use transactions::{MicroOp, TRANSACTION, Transaction};
pub use workload::Requests;
