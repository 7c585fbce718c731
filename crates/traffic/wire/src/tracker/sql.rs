//! The calls of PostgreSQL and MySQL. A write is held back until the server has committed its transaction.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::{MAX_WRITES, database_answer};
use crate::call::{CallKind, Reply, SqlError, TableUse, Write, WriteKind};
use crate::connection::Protocol;
use crate::digest::Digest;
use crate::frame::MAX_FRAME_BYTES;
use crate::message::{MAX_OPERATIONS, Operation, Outcome, Request, Response, Status, Transaction, Verb};
use crate::shape::{bounded, long};
use crate::sql::{self, Dialect, Effect};
use crate::value::{MAX_VALUES, Value};

/// How many different statements the shape of a batch names, besides its `COMMIT`.
const MAX_NAMED_STATEMENTS: usize = 4;
const MAX_SAVEPOINTS: usize = 1000;
/// MySQL's `COM_CHANGE_USER` and `COM_RESET_CONNECTION`.
const RESETS: [u8; 2] = [0x11, 0x1f];
/// MySQL rolls back the whole transaction after a full lock table or a deadlock, and otherwise only the statement.
const ROLLBACK_ERRORS: [u16; 2] = [1206, 1213];

#[derive(Clone)]
struct Statement {
    shape: Arc<str>,
    /// The shape with more of its text, if it is clipped.
    long_shape: Option<Arc<str>>,
    effect: Effect,
    table: Option<u64>,
    tables: Vec<TableUse>,
    content: u64,
}

/// A request that has not been answered.
#[derive(Clone)]
struct Pending {
    statements: Vec<Statement>,
    has_omitted: bool,
    /// What `last_write` will be if it succeeds. A client can send `COMMIT` without waiting for that.
    last_write: Option<Arc<str>>,
}

/// The transaction that the server has confirmed so far.
#[derive(Clone, Default)]
struct Uncommitted {
    writes: Vec<Write>,
    /// The hash of the name of each savepoint, and the number of writes before it.
    savepoints: Vec<(u64, usize)>,
    /// Whether it has a statement whose effect is not visible.
    may_have_written: bool,
    /// The last statement that could have written, even if it has changed no row.
    last_write: Option<Arc<str>>,
    /// The writes of the transaction that was last prepared on this connection.
    prepared: Vec<Write>,
}

#[derive(Clone, Default)]
pub(super) struct SqlCalls {
    pending: BTreeMap<u64, Pending>,
    open: Uncommitted,
    /// The temporary tables of the connection. An upsert of many rows fills one first, which leaves nothing.
    temporary: BTreeSet<u64>,
}

/// A hash of the parameters. If the decoder has not kept all of the operation, it is the hash of the request's bytes.
fn parameter_digest(operation: &Operation, request: &Request) -> Digest {
    let is_clipped = operation.parameters.len() >= MAX_VALUES
        || operation.target.len() >= MAX_FRAME_BYTES / 2
        || operation.parameters.iter().any(|value| matches!(value, Value::Truncated(_) | Value::Unknown(_)));
    let start = if is_clipped { Digest(request.digest) } else { Digest::default() };
    start.with(format!("{:?}", operation.parameters).as_bytes())
}

fn statements(request: &Request, dialect: Dialect) -> Vec<Statement> {
    let mut all = Vec::new();
    for operation in &request.operations {
        let (shape, effect) = match operation.verb {
            Verb::Execute if operation.target.is_empty() && !operation.parameters.is_empty() => {
                ("EXECUTE ?", Effect::Other)
            }
            Verb::Execute => {
                let parameters = parameter_digest(operation, request);
                for sql::Statement { source, shape, effect, table, tables } in
                    sql::statements(&operation.target, dialect)
                {
                    all.push(Statement {
                        shape: bounded(&shape),
                        long_shape: long(&shape),
                        effect,
                        table,
                        tables,
                        content: parameters.with(source.as_bytes()).0,
                    });
                }
                continue;
            }
            Verb::Command(code) if RESETS.contains(&code) => ("reset", Effect::Rollback),
            Verb::Connect => ("connect", Effect::Setup),
            Verb::Prepare => ("prepare", Effect::Setup),
            Verb::Use => ("USE ?", Effect::Setup),
            Verb::Ping => ("ping", Effect::Setup),
            Verb::Sync => ("sync", Effect::Setup),
            _ => ("command", Effect::Setup),
        };
        all.push(Statement::without_tables(shape, effect, request.digest));
    }
    all
}

fn error_of(status: &Status) -> Option<SqlError> {
    let sqlstate = match status {
        Status::PostgresError { sqlstate, .. } => sqlstate,
        Status::MysqlError(1213) => "40P01",
        Status::MysqlError(1062) => "23505",
        Status::MysqlError(1020) => "40001",
        Status::MysqlError(_) => "",
        _ => return None,
    };
    Some(match sqlstate {
        "40P01" => SqlError::Deadlock,
        "23505" => SqlError::DuplicateKey,
        "40001" => SqlError::Serialization,
        _ => SqlError::Other,
    })
}

impl Statement {
    fn without_tables(shape: &str, effect: Effect, content: u64) -> Self {
        Self { shape: shape.into(), long_shape: None, effect, table: None, tables: Vec::new(), content }
    }

    fn may_write(&self) -> bool {
        use Effect::{NestedWrite, Notify, Other, Procedure, Temporary, Truncate, Write};
        matches!(self.effect, Write(_) | NestedWrite(_) | Truncate | Temporary | Procedure | Notify | Other)
    }

    /// Whether it may write, although the wire does not show what.
    fn is_opaque(&self) -> bool {
        matches!(self.effect, Effect::Function | Effect::Procedure | Effect::Other)
    }

    /// How it writes. PostgreSQL's tag tells that for `EXECUTE`.
    fn write_kind(&self, outcome: &Outcome) -> Option<WriteKind> {
        match (self.effect, outcome.message.split(' ').next()) {
            (Effect::Write(kind) | Effect::NestedWrite(kind), _) => Some(kind),
            (Effect::Truncate, _) => Some(WriteKind::Delete),
            // An upsert has the same tag as an insert.
            (Effect::Other, Some("INSERT" | "MERGE")) => Some(WriteKind::Upsert),
            (Effect::Other, Some("UPDATE")) => Some(WriteKind::Update),
            (Effect::Other, Some("DELETE")) => Some(WriteKind::Delete),
            _ => None,
        }
    }

    /// Whether it has found or changed a row.
    fn has_rows(&self, outcome: &Outcome) -> bool {
        let is_zero = |value: &Value| matches!(value, Value::Null | Value::Integer(0) | Value::Bool(false));
        match (self.effect, &outcome.rows[..]) {
            // An aggregate such as `count(*)` returns a row even if nothing was written.
            (Effect::NestedWrite(_), [row]) => !row.iter().all(is_zero),
            (Effect::Truncate, _) => true,
            _ => outcome.has_matched || outcome.affected_rows.unwrap_or(outcome.row_count) > 0,
        }
    }
}

/// The shape and the kind of a request. Statements such as `BEGIN` are named only if there are no others.
fn describe(statements: &[Statement], last_write: &mut Option<Arc<str>>) -> (Arc<str>, CallKind) {
    let mut named: Vec<Arc<str>> = Vec::new();
    let (mut strongest, mut committed) = (CallKind::Setup, None);
    for statement in statements {
        let kind = match statement.effect {
            Effect::Read => CallKind::Read,
            Effect::Function => {
                last_write.get_or_insert_with(|| statement.shape.clone());
                CallKind::Read
            }
            Effect::Listen => CallKind::Subscribe,
            Effect::Prepare | Effect::CommitPrepared => {
                *last_write = None;
                CallKind::Commit
            }
            _ if statement.may_write() => {
                *last_write = Some(statement.shape.clone());
                CallKind::Write
            }
            Effect::Commit | Effect::Rollback | Effect::RollbackPrepared => {
                committed = last_write.take().filter(|_| statement.effect == Effect::Commit).or(committed);
                continue;
            }
            _ => continue,
        };
        strongest = strongest.max(kind);
        if named.len() < MAX_NAMED_STATEMENTS && !named.contains(&statement.shape) {
            named.push(statement.shape.clone());
        }
    }
    if let Some(write) = committed {
        named.push(if named.contains(&write) { "COMMIT".into() } else { format!("COMMIT after {write}").into() });
        strongest = CallKind::Commit;
    }
    let shape = match statements.first() {
        None => "ping".into(),
        Some(first) if named.is_empty() => first.shape.clone(),
        Some(_) => named.join("; ").into(),
    };
    (shape, strongest)
}

impl Uncommitted {
    fn commit(&mut self, committed: &mut Reply) {
        committed.may_have_written |= self.may_have_written;
        committed.writes.append(&mut self.writes);
        self.roll_back();
    }

    fn roll_back(&mut self) {
        *self = Self { prepared: std::mem::take(&mut self.prepared), ..Self::default() };
    }

    /// Follows a statement that has succeeded. Returns whether its result is empty, if it has a result.
    fn execute(&mut self, statement: &Statement, outcome: &Outcome, committed: &mut Reply) -> Option<bool> {
        match statement.effect {
            Effect::Commit => {
                // PostgreSQL answers so if the transaction has failed.
                if outcome.message == "ROLLBACK" {
                    self.roll_back();
                }
                self.commit(committed);
                return Some(committed.writes.is_empty());
            }
            Effect::Rollback => self.roll_back(),
            Effect::Prepare => {
                let is_prepared = outcome.message != "ROLLBACK";
                self.prepared = if is_prepared { std::mem::take(&mut self.writes) } else { Vec::new() };
                self.roll_back();
                // Its locks stay if its reply is lost.
                committed.may_have_written |= is_prepared;
            }
            // Another connection may have prepared it.
            Effect::CommitPrepared => {
                committed.may_have_written |= self.prepared.is_empty();
                committed.writes.append(&mut self.prepared);
            }
            // `XA ROLLBACK` also ends a transaction that has not been prepared.
            Effect::RollbackPrepared => *self = Self::default(),
            Effect::Savepoint(name) => {
                if self.savepoints.len() == MAX_SAVEPOINTS {
                    self.savepoints.remove(0);
                }
                self.savepoints.push((name, self.writes.len()));
            }
            Effect::Release(name) => self.savepoints.truncate(self.savepoint(name)?),
            Effect::RollbackTo(name) => {
                self.savepoints.truncate(self.savepoint(name).map_or(0, |index| index + 1));
                self.writes.truncate(self.savepoints.last().map_or(0, |&(_, writes)| writes));
            }
            Effect::Read => return Some(!statement.has_rows(outcome)),
            Effect::Function => {
                self.last_write.get_or_insert_with(|| statement.shape.clone());
                self.may_have_written = true;
                return Some(!statement.has_rows(outcome));
            }
            _ if statement.may_write() => {
                self.last_write = Some(statement.shape.clone());
                let Some(kind) = statement.write_kind(outcome) else {
                    self.may_have_written |= matches!(statement.effect, Effect::Procedure | Effect::Other);
                    return Some(false);
                };
                let has_rows = statement.has_rows(outcome);
                self.may_have_written |= !has_rows && statement.tables.iter().any(|it| it.is_nested);
                if has_rows && self.writes.len() < MAX_WRITES {
                    self.writes.push(Write { shape: statement.shape.clone(), kind, content: statement.content });
                }
                return Some(!has_rows);
            }
            _ => {}
        }
        None
    }

    fn savepoint(&self, name: u64) -> Option<usize> {
        self.savepoints.iter().rposition(|&(known, _)| known == name)
    }

    /// Follows MySQL's implicit commits and rollbacks after a statement.
    fn follow_mysql(&mut self, effect: Effect, outcome: &Outcome, committed: &mut Reply) {
        match (&outcome.status, effect, outcome.transaction) {
            (Status::MysqlError(error), ..) if ROLLBACK_ERRORS.contains(error) => self.roll_back(),
            // A read commits nothing, so an earlier error has ended the transaction.
            (Status::MysqlError(_), Effect::Commit, _) | (_, Effect::Read, Some(Transaction::Idle)) => self.roll_back(),
            (Status::SqlOk, Effect::Begin, _) | (.., Some(Transaction::Idle)) => self.commit(committed),
            _ => {}
        }
    }
}

impl Pending {
    fn long_shape(&self) -> Option<Arc<str>> {
        let named = self.statements.iter().filter(|it| it.may_write() || !it.tables.is_empty());
        let named = named.take(MAX_NAMED_STATEMENTS);
        named.clone().find(|it| it.long_shape.is_some())?;
        Some(Vec::from_iter(named.map(|it| &**it.long_shape.as_ref().unwrap_or(&it.shape))).join("; ").into())
    }

    /// The last statement of a batch that has more outcomes than the decoder keeps.
    fn last_statement(&self, outcome: &Outcome) -> Statement {
        let effect = if outcome.message == "ROLLBACK" { Effect::Rollback } else { Effect::Setup };
        let known = self.statements.last().filter(|_| !self.has_omitted).cloned();
        known.unwrap_or(Statement::without_tables("", effect, 0))
    }
}

impl SqlCalls {
    pub(super) fn request(&mut self, request: &Request, protocol: Protocol) -> (Arc<str>, CallKind) {
        let statements =
            statements(request, if protocol == Protocol::Mysql { Dialect::Mysql } else { Dialect::Postgres });
        let before = self.pending.range(..request.id).next_back();
        let mut last_write = before.map_or(&self.open.last_write, |(_, before)| &before.last_write).clone();
        let call = describe(&statements, &mut last_write);
        self.pending.insert(request.id, Pending { statements, has_omitted: request.omitted > 0, last_write });
        call
    }

    pub(super) fn reply(&mut self, id: u64, response: &Response, protocol: Protocol) -> Option<Reply> {
        let pending = self.pending.remove(&id)?;
        let is_mysql = protocol == Protocol::Mysql;
        let (mut reply, mut is_empty, mut next) = (Reply::default(), None, 0);
        for (index, outcome) in response.outcomes.iter().enumerate() {
            let last = (index + 1 == MAX_OPERATIONS).then(|| pending.last_statement(outcome));
            let Some(statement) = last.as_ref().or(pending.statements.get(next)) else { break };
            let statement = self.unless_temporary(statement);
            if outcome.status == Status::SqlOk
                && let Some(has_nothing) = self.open.execute(&statement, outcome, &mut reply)
            {
                is_empty = Some(has_nothing && is_empty != Some(false));
            }
            if is_mysql {
                self.open.follow_mysql(statement.effect, outcome, &mut reply);
            }
            let continues = is_mysql && statement.effect == Effect::Procedure && outcome.affected_rows.is_none();
            next += usize::from(!continues);
        }
        // Outside a transaction, PostgreSQL commits all statements of a request or none of them.
        match response.transaction {
            _ if is_mysql => {}
            Some(Transaction::Open | Transaction::Failed) => {}
            _ if response.is_error() => self.open.roll_back(),
            _ => self.open.commit(&mut reply),
        }
        let transaction = response.transaction.or(response.outcomes.last().and_then(|outcome| outcome.transaction));
        Some(Reply {
            answer: database_answer(response),
            is_empty: is_empty == Some(true) && !response.is_error(),
            is_opaque: pending.statements.iter().any(Statement::is_opaque),
            long_shape: pending.long_shape(),
            tables: pending.statements.into_iter().flat_map(|statement| statement.tables).collect(),
            error: response.outcomes.iter().find_map(|outcome| error_of(&outcome.status)),
            is_in_transaction: transaction.is_some_and(|it| it != Transaction::Idle),
            ..reply
        })
    }

    /// Notes a new temporary table. An insert into one counts as an upsert, because repeating it leaves no more.
    fn unless_temporary(&mut self, statement: &Statement) -> Statement {
        if statement.effect == Effect::Temporary && self.temporary.len() < MAX_WRITES {
            self.temporary.extend(statement.table);
        }
        let is_temporary = statement.table.is_some_and(|table| self.temporary.contains(&table));
        let effect = match statement.effect {
            Effect::Write(WriteKind::Insert) if is_temporary => Effect::Write(WriteKind::Upsert),
            other => other,
        };
        Statement { effect, ..statement.clone() }
    }
}
