//! Decodes the two byte streams of a TCP connection into typed requests and responses. Start with [`Connection`].

mod call;
mod connection;
mod effect;
mod frame;
mod hpack;
mod http1;
mod http2;
mod message;
mod mysql;
mod postgres;
mod redis;
mod text;
mod value;

pub use call::{Answer, Call, CallKind, Reply, Write, WriteKind};
pub use connection::{Connection, Protocol};
pub use frame::{Side, Undecoded};
pub use message::{Message, Operation, Outcome, Request, Response, Status, Transaction, Verb};
pub use value::Value;
