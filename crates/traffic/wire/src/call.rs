//! Requests and responses without their values, so that those of different runs can be compared.

use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::{Form, Protocol};

/// What a request asks for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Call {
    /// The protocol, or `None` for a burst of bytes on a connection that is not decoded.
    pub protocol: Option<Protocol>,
    /// The request without its values, such as `DELETE /carts/#`, `DELETE FROM carts WHERE id = ?`, `DEL price:#`,
    /// `COMMIT after DELETE FROM carts WHERE id = ?` or `data to port 5672`.
    pub shape: Arc<str>,
    /// What it does.
    pub kind: CallKind,
}

/// What a request does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum CallKind {
    /// It only concerns its connection, such as a login, a ping, `SET`, `BEGIN` or `ROLLBACK`.
    Setup,
    /// It changes nothing.
    Read,
    /// It is an SQL statement, a Redis command or a request that may change state.
    Write,
    /// It ends an SQL transaction that has written something.
    Commit,
    /// It adds to a list or a stream in Redis.
    Push,
    /// It takes from a queue in Redis, and may block.
    Pop,
    /// It publishes a message through Redis.
    Publish,
    /// It makes its connection receive messages, as `SUBSCRIBE` and `LISTEN` do.
    Subscribe,
    /// It is not decoded.
    Opaque,
}

/// How a request has ended.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Reply {
    /// Its status.
    pub answer: Answer,
    /// Whether a database has found or changed nothing.
    pub is_empty: bool,
    /// The writes that it has committed, including the earlier ones of its transaction.
    pub writes: Vec<Write>,
    /// Whether it has committed a statement whose effect is not visible, such as the call of a function.
    pub may_have_written: bool,
    /// Whether it has such a statement itself, committed or not.
    pub is_opaque: bool,
    /// Whether an SQL transaction is still open after it.
    pub is_in_transaction: bool,
    /// Whether the commands around its pushes remove from their lists, so that repeating them all adds nothing.
    pub replaces_entries: bool,
    /// What it says besides its status, if that is a success of HTTP.
    pub content: Content,
    /// The tables that its SQL statements name.
    pub tables: Vec<TableUse>,
    /// Its SQL statements without their values, if the shape of its call has only their start.
    pub long_shape: Option<Arc<str>>,
    /// The error of an SQL server.
    pub error: Option<SqlError>,
    /// The body, if it answers an HTTP request, and is JSON or a short text.
    pub body: Option<Arc<str>>,
    /// What a successful POST seems to have created.
    pub created: Option<Created>,
    /// A hash of the idempotency key of an HTTP/1 request.
    pub idempotency_key: Option<u64>,
}

/// The name of an SQL table, without quotes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Table {
    /// Its schema, if the statement names one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub schema: Option<Arc<str>>,
    /// Its own name.
    pub name: Arc<str>,
}

/// A table in a statement.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TableUse {
    /// The table.
    pub table: Table,
    /// How the statement changes it, unless it only reads it there.
    pub write: Option<WriteKind>,
    /// Whether it does so inside `WITH`, so that the server does not report how many rows have changed.
    pub is_nested: bool,
}

/// Why an SQL server has refused a statement. Those that concurrent transactions cause come first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum SqlError {
    /// Two transactions have waited for each other.
    Deadlock,
    /// A unique index has the value already.
    DuplicateKey,
    /// Another transaction has changed what this one has read.
    Serialization,
    /// Any other reason.
    Other,
}

/// A resource that a POST has created.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Created {
    /// A hash of the target and the body of the request.
    pub request: u64,
    /// A hash of the resource's identifier.
    pub identifier: u64,
    /// Whether the status 201 or the header `Location` says that it is new.
    pub is_stated: bool,
}

/// What the body or the location of an HTTP response says about its request.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Content {
    /// Whether it reports a failure in a usual way, such as `{"success": false}`.
    pub is_failure: bool,
    /// Whether its body is HTML or XML, which may report a failure in any words.
    pub is_markup: bool,
    /// Whether its body is JSON's `null`.
    pub is_null: bool,
    /// A hash of the route of a redirect, or else of the format of the body and of a status code in it. It is the same
    /// whenever one request succeeds.
    pub outline: u32,
    /// The form of its body, if that is JSON and answers a request that changes data.
    pub form: Option<Form>,
}

/// The status of a reply.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Answer {
    /// An HTTP status code.
    Http(u16),
    /// A gRPC status code.
    Grpc(u32),
    /// A reply of another protocol that is not an error.
    Ok,
    /// An error of another protocol, or one in the body of an HTTP response, as in GraphQL and JSON-RPC.
    Error,
    /// The connection broke before the reply.
    #[default]
    Missing,
}

/// A committed SQL statement that has changed rows, or an executed push to Redis.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Write {
    /// The statement or the command without its values.
    pub shape: Arc<str>,
    /// What it does.
    pub kind: WriteKind,
    /// A hash of it with its values.
    pub content: u64,
}

/// What a write does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum WriteKind {
    /// It adds rows. `ON CONFLICT DO NOTHING` counts, since it is a write only if it has added one.
    Insert,
    /// It adds rows or replaces them.
    Upsert,
    /// It changes rows.
    Update,
    /// It removes rows.
    Delete,
    /// It adds to a list or a stream in Redis.
    Push,
}

impl Call {
    /// A burst of bytes on a connection to this port that is not decoded.
    #[must_use]
    pub fn opaque(port: u16) -> Self {
        Self { protocol: None, shape: format!("data to port {port}").into(), kind: CallKind::Opaque }
    }
}

impl Answer {
    /// Whether it tells the client that the request has worked.
    #[must_use]
    pub fn is_success(self) -> bool {
        matches!(self, Self::Http(..400) | Self::Grpc(0) | Self::Ok)
    }

    /// Whether it says that the request itself is wrong. Statuses that ask for another try do not.
    #[must_use]
    pub fn blames_client(self) -> bool {
        match self {
            Self::Http(408 | 423..=425 | 429) => false,
            _ => matches!(self, Self::Http(400..500) | Self::Grpc(3 | 5..=7 | 9 | 11 | 16)),
        }
    }

    /// Whether it admits that the server could not do the work.
    #[must_use]
    pub fn is_server_error(self) -> bool {
        !self.is_success() && !self.blames_client()
    }
}

impl fmt::Display for Answer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Http(status) => write!(f, "{status}"),
            Self::Grpc(status) => write!(f, "gRPC status {status}"),
            Self::Ok => f.write_str("OK"),
            Self::Error => f.write_str("an error"),
            Self::Missing => f.write_str("no answer"),
        }
    }
}
