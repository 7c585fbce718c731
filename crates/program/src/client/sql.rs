//! Operations as statements of SQL, for any database.

use seedstorm_kv::kv::{Answer, Op, Value};
use serde::{Deserialize, Serialize};

use super::{Failed, request_for};

/// What clients of a database send. What is left out has a default that fits the database. In statements, `{key}` is
/// a number, and `{value}`, `{old}` and `{new}` are quoted texts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct Sql {
    /// Who connects, without a password. Default: `postgres`, or `root`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// What each connection sends first. It may fail. By default, it creates the table `seedstorm`, or `seedstorm.kv`,
    /// with the columns `k`, `v` and `was`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub setup: Option<Vec<String>>,
    /// Returns the value of a key: `NULL` or no row if it has none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub get: Option<String>,
    /// Sets a key.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub put: Option<String>,
    /// Appends to a key, and returns the new length.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub append: Option<String>,
    /// Sets a key if it has the old value, and returns the one that it had.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cas: Option<String>,
}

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
    Failed::Setting("sql", format!("the database refuses {statement:?}: {message:?}"))
}

/// The failure of a client that is not let in.
pub(super) fn locked_out(message: &str, remedy: &str) -> Failed {
    Failed::Setting("sql.user", format!("the database does not let clients in: {message:?}; {remedy}"))
}

impl Sql {
    pub(crate) fn is_default(&self) -> bool {
        *self == Self::default()
    }

    async fn prepare<D: Database>(&self, database: &mut D) -> Result<(), Failed> {
        if !database.log_in(self.user.as_deref().unwrap_or(D::DIALECT.user)).await? {
            return Ok(());
        }
        let own = self.setup.as_ref().map(|own| own.iter().map(String::as_str).collect());
        for statement in own.unwrap_or_else(|| D::DIALECT.setup.to_vec()) {
            match database.query(statement).await {
                // Another client may have been first.
                Ok(_) | Err(Failed::Busy) => {}
                Err(failed) => return Err(failed),
            }
        }
        Ok(())
    }

    pub(super) async fn ask<D: Database>(&self, mut database: D, op: &Op) -> Result<Answer, Failed> {
        let own = [&self.get, &self.put, &self.append, &self.cas];
        let statements = std::array::from_fn(|kind| own[kind].as_deref().unwrap_or(D::DIALECT.statements[kind]));
        let statement = request_for(op, statements, D::quote)?;
        self.prepare(&mut database).await.map_err(Failed::harmless)?;
        let value = database.query(&statement).await?.map(Value::from);
        Ok(match op {
            Op::Get(_) => Answer::Value(value),
            Op::Put(..) => Answer::Done,
            Op::Append(..) => {
                let why = || Failed::Setting("sql.append", format!("{statement:?} must return the new length"));
                Answer::Length(value.and_then(|length| length.text().parse().ok()).ok_or_else(why)?)
            }
            Op::Cas { old, .. } if value.as_ref() == Some(old) => Answer::Swapped,
            Op::Cas { .. } => Answer::Differs(value),
        })
    }
}
