//! Requests and responses, in the same form for all protocols.

use std::ops::Range;
use std::sync::Arc;

use crate::value::Value;

/// How many operations of a request are kept, and how many outcomes of a response.
pub(crate) const MAX_OPERATIONS: usize = 100;
const MAX_ROWS: usize = 10;

/// A decoded message. An incomplete message is reported again with the same id when more of it is known.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Message {
    /// A message from the client.
    Request(Request),
    /// A message from the server.
    Response(Response),
}

/// Everything that one response answers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Request {
    /// Increases from one request of a connection to the next.
    pub id: u64,
    /// Its position in the client's stream. In HTTP/2, the range may include frames of other requests. It excludes the
    /// data of `COPY` and `LOAD DATA`, and ends with the first 16 MiB packet of a MySQL command.
    pub range: Range<u64>,
    /// Whether the client has sent all of it.
    pub is_complete: bool,
    /// One operation; in PostgreSQL's extended protocol, the first 100 statements before a `Sync`.
    pub operations: Vec<Operation>,
    /// How many more operations it has.
    pub omitted: u64,
    /// In a complete SQL or Redis request, a hash of all that the client has sent since the request before it. It also
    /// covers the values that are not kept. It is 0 for an SQL login.
    pub digest: u64,
}

/// An HTTP request, a gRPC call, an SQL query or a Redis command.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Operation {
    /// What the client wants done.
    pub verb: Verb,
    /// The HTTP path with its query, the gRPC method, the SQL text, the Redis key or the database. It may be empty.
    pub target: Arc<str>,
    /// The first 128 parameters of a statement, or words of a Redis command including its name. Of a login: the user.
    pub parameters: Vec<Value>,
    /// The start of the HTTP body or of the gRPC messages.
    pub body: Vec<u8>,
    /// A hash of the header `Idempotency-Key` or a similar one, in HTTP/1.
    pub idempotency_key: Option<u64>,
}

/// The kind of an operation.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Verb {
    /// An HTTP request with this method.
    Http(String),
    /// A gRPC call.
    Grpc,
    /// The Redis command with this name in upper case.
    Redis(String),
    /// Logs in to an SQL server.
    Connect,
    /// Prepares an SQL statement without executing it.
    Prepare,
    /// Executes SQL. The target is empty if the statement's preparation is not known.
    Execute,
    /// Selects a MySQL database.
    Use,
    /// Checks that a MySQL server is alive.
    Ping,
    /// Another MySQL command, with its code.
    Command(u8),
    /// Waits for a PostgreSQL server, without a statement.
    #[default]
    Sync,
}

/// The answer to a request, or a message that the server sends on its own.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Response {
    /// The id of the request. It is `None` for a message such as a notification.
    pub request: Option<u64>,
    /// Its position in the server's stream. The range may include other responses in HTTP/2, and notifications.
    pub range: Range<u64>,
    /// Whether the server has sent all of it.
    pub is_complete: bool,
    /// In SQL, one for each statement up to the first error. Of more than 100, the first 99 and the last are kept.
    pub outcomes: Vec<Outcome>,
    /// The state after the request, if the server reports it. HTTP does not, nor does MySQL with an error.
    pub transaction: Option<Transaction>,
}

/// The result of one statement, command or HTTP request.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Outcome {
    /// Whether it succeeded, in the protocol's terms.
    pub status: Status,
    /// HTTP's reason phrase, an error message, or PostgreSQL's command tag, such as `INSERT 0 1` or `ROLLBACK`.
    pub message: String,
    /// How many rows were returned. In Redis: the elements of an aggregate, 0 for nil, and otherwise 1.
    pub row_count: u64,
    /// How many rows were written, if the server reports it.
    pub affected_rows: Option<u64>,
    /// Whether an UPDATE in MySQL has found a row. Unlike in PostgreSQL, a row that stays the same is not affected.
    pub has_matched: bool,
    /// The first 128 values of the first ten rows. A Redis reply is flattened into one row.
    pub rows: Vec<Vec<Value>>,
    /// In SQL, the names of their columns.
    pub columns: Vec<Arc<str>>,
    /// The start of the HTTP body, of the gRPC messages, or of a notification.
    pub body: Vec<u8>,
    /// The header `Location` of an HTTP/1 response.
    pub location: String,
    /// The first 64 KiB of an HTTP body.
    pub long_body: Vec<u8>,
    /// The state after this statement. Only MySQL reports it.
    pub transaction: Option<Transaction>,
}

/// The status of an outcome.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Status {
    /// An SQL server reports no error.
    #[default]
    SqlOk,
    /// An error of PostgreSQL.
    PostgresError {
        /// Such as `ERROR` or `FATAL`.
        severity: String,
        /// Such as `23505`.
        sqlstate: String,
    },
    /// An error of MySQL, with its number.
    MysqlError(u16),
    /// A Redis reply that is not an error.
    RedisOk,
    /// A Redis error with its code, such as `WRONGTYPE`.
    RedisError(String),
    /// An HTTP status code.
    Http(u16),
    /// A gRPC status code.
    Grpc(u32),
    /// The server has reset the HTTP/2 stream with this error code.
    StreamReset(u32),
}

/// The transaction state of an SQL or Redis connection.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Transaction {
    /// No transaction is open.
    #[default]
    Idle,
    /// A transaction is open, after `BEGIN` or `MULTI`.
    Open,
    /// The open transaction has failed and cannot commit.
    Failed,
}

impl Operation {
    pub(crate) fn new(verb: Verb, target: impl Into<Arc<str>>) -> Self {
        Self { verb, target: target.into(), ..Self::default() }
    }
}

impl Request {
    pub(crate) fn complete(id: u64, range: Range<u64>, operation: Operation) -> Self {
        Self { id, range, is_complete: true, operations: vec![operation], ..Self::default() }
    }
}

impl Response {
    /// Whether it reports an error. In HTTP, only the status codes from 500 count.
    #[must_use]
    pub fn is_error(&self) -> bool {
        self.outcomes.iter().any(|outcome| {
            !matches!(outcome.status, Status::SqlOk | Status::RedisOk | Status::Http(..500) | Status::Grpc(0))
        })
    }

    pub(crate) fn add(&mut self, outcome: Outcome) {
        self.outcomes.truncate(MAX_OPERATIONS - 1);
        self.outcomes.push(outcome);
    }
}

impl Outcome {
    pub(crate) fn new(status: Status, message: impl Into<String>) -> Self {
        Self { status, message: message.into(), ..Self::default() }
    }

    /// Counts a row, and decodes it if it is among the first, or if all are wanted.
    pub(crate) fn add_row(&mut self, keeps_all: bool, decode: impl FnOnce() -> Vec<Value>) {
        self.row_count += 1;
        if keeps_all || self.rows.len() < MAX_ROWS {
            self.rows.push(decode());
        }
    }
}
