//! Decodes the two byte streams of a TCP connection into typed requests and responses. Start with [`Connection`].
//! A [`CallTracker`] then removes their values, and finds the writes that they commit.

mod body;
mod call;
mod compression;
mod connection;
mod content;
mod digest;
mod effect;
mod form;
mod frame;
mod graphql;
mod hpack;
mod http1;
mod http2;
mod message;
mod mysql;
mod pattern;
mod postgres;
mod redis;
mod routes;
mod rpc;
mod shape;
mod sql;
mod text;
mod tracker;
mod value;

pub use call::{Answer, Call, CallKind, Content, Created, Reply, SqlError, Table, TableUse, Write, WriteKind};
pub use compression::decompressed;
pub use connection::{Connection, Protocol};
pub use form::Form;
pub use frame::{Side, Undecoded};
pub use message::{Message, Operation, Outcome, Request, Response, Status, Transaction, Verb};
pub use pattern::Pattern;
pub use routes::Routes;
pub use sql::{ColumnValue, Source, column_values};
pub use tracker::CallTracker;
pub use value::Value;
