//! Operations as statements of SQL, for any database.

use seedstorm_application::settings::Sql;
use seedstorm_kv::kv::{Answer, Op, Value};

use super::{Failed, request_for};

/// The defaults of a database.
pub(super) struct Dialect {
    pub(super) user: &'static str,
    pub(super) setup: &'static [&'static str],
    /// For `get`, `put`, `append` and `cas`.
    pub(super) statements: [&'static str; 4],
}

/// A connection to a database.
pub(super) trait Database {
    const DIALECT: Dialect;

    fn quote(text: &str) -> String;

    /// Logs in, unless an earlier operation has. Returns whether this one has.
    async fn log_in(&mut self, user: &str) -> Result<bool, Failed>;

    /// Runs a statement. Returns the first column of its first row, unless there is none or that is `NULL`.
    async fn query(&mut self, statement: &str) -> Result<Option<String>, Failed>;
}

/// The failure of a statement that the database does not understand.
pub(super) fn misspelt(statement: &str, message: &str) -> Failed {
    Failed::Statement("sql", format!("the database refuses {statement:?}: {message:?}"))
}

/// The failure of a client that is not let in.
pub(super) fn locked_out(message: &str, remedy: &str) -> Failed {
    Failed::Setting("sql.user", format!("the database rejects the login: {message:?}; {remedy}"))
}

async fn prepare<D: Database>(sql: &Sql, database: &mut D) -> Result<(), Failed> {
    if !database.log_in(sql.user.as_deref().unwrap_or(D::DIALECT.user)).await? {
        return Ok(());
    }
    let own = sql.setup.as_ref().map(|own| own.iter().map(String::as_str).collect());
    for statement in own.unwrap_or_else(|| D::DIALECT.setup.to_vec()) {
        match database.query(statement).await {
            // Another client may have been first.
            Ok(_) | Err(Failed::Busy) => {}
            Err(Failed::Statement(field, why)) => return Err(Failed::Setting(field, why)),
            Err(failed) => return Err(failed),
        }
    }
    Ok(())
}

pub(super) async fn ask<D: Database>(sql: &Sql, mut database: D, op: &Op) -> Result<Answer, Failed> {
    let own = [&sql.get, &sql.put, &sql.append, &sql.cas];
    let statements = std::array::from_fn(|kind| own[kind].as_deref().unwrap_or(D::DIALECT.statements[kind]));
    let statement = request_for(op, statements, D::quote)?;
    prepare(sql, &mut database).await.map_err(Failed::harmless)?;
    let value = database.query(&statement).await?.map(Value::from);
    Ok(match op {
        Op::Get(_) => Answer::Value(value),
        Op::Put(..) => Answer::Done,
        Op::Append(..) => {
            let why = || Failed::Statement("sql.append", format!("{statement:?} must return the new length"));
            Answer::Length(value.and_then(|length| length.text().parse().ok()).ok_or_else(why)?)
        }
        Op::Cas { old, .. } if value.as_ref() == Some(old) => Answer::Swapped,
        Op::Cas { .. } => Answer::Differs(value),
    })
}
