//! Finds the statements of an SQL text, with their shapes and their effects.

mod normalise;
mod tokens;

pub(crate) use self::tokens::Dialect;
use self::tokens::{Class, Token, syntax_at};
use crate::call::WriteKind;
use crate::digest::Digest;
use crate::shape::is_among;

/// The functions with which drivers and pools inspect or configure their connections.
const SETUP_FUNCTIONS: &str = "cast connection_id convert_tz current_database current_schema current_schemas \
    current_setting database now pg_advisory_unlock_all pg_backend_pid pg_is_in_recovery schema set_config user \
    version";

/// What a statement does.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Effect {
    Setup,
    Begin,
    Commit,
    Rollback,
    /// These three have the hash of the savepoint's name.
    Savepoint(u64),
    Release(u64),
    RollbackTo(u64),
    Listen,
    Read,
    Write(WriteKind),
    /// It writes in a `WITH` clause, and the server only reports the rows of its final `SELECT`.
    NestedWrite(WriteKind),
    /// It calls a procedure, which may return several results in MySQL.
    Procedure,
    /// It may change something, as DDL and `EXECUTE` do.
    Other,
}

pub(crate) struct Statement<'a> {
    pub(crate) source: &'a str,
    /// The text without its values. It can have any length.
    pub(crate) shape: String,
    pub(crate) effect: Effect,
}

/// The statements that are not empty.
pub(crate) fn statements(mut text: &str, dialect: Dialect) -> Vec<Statement<'_>> {
    let mut all = Vec::new();
    while !text.is_empty() {
        let start = text;
        let tokens = tokens::take_statement(&mut text, dialect);
        if !tokens.is_empty() {
            let source = start[..start.len() - text.len()].trim_end_matches(';').trim();
            all.push(Statement { source, effect: effect(&tokens, dialect), shape: normalise::normalise(tokens) });
        }
    }
    all
}

fn has_keyword(tokens: &[Token], keyword: &str) -> bool {
    tokens.iter().any(|token| token.syntax() == keyword)
}

fn has_word(tokens: &[Token], word: &str) -> bool {
    tokens.iter().any(|token| token.text.eq_ignore_ascii_case(word))
}

fn effect(tokens: &[Token], dialect: Dialect) -> Effect {
    let name = || Digest::of(&tokens[tokens.len() - 1].text.to_ascii_lowercase()).0;
    match tokens.iter().map(Token::syntax).find(|&syntax| syntax != "(").unwrap_or_default() {
        "BEGIN" | "START" => Effect::Begin,
        "END" if dialect == Dialect::Mysql => Effect::Setup,
        "COMMIT" | "END" => Effect::Commit,
        "ROLLBACK" if has_keyword(tokens, "TO") => Effect::RollbackTo(name()),
        "ROLLBACK" | "ABORT" => Effect::Rollback,
        "XA" if has_word(tokens, "COMMIT") => Effect::Commit,
        "XA" if has_word(tokens, "ROLLBACK") => Effect::Rollback,
        "SAVEPOINT" => Effect::Savepoint(name()),
        "RELEASE" => Effect::Release(name()),
        "SET" | "RESET" | "SHOW" | "USE" | "DISCARD" | "PREPARE" | "DEALLOCATE" | "CLOSE" | "UNLISTEN" | "UNLOCK"
        | "XA" => Effect::Setup,
        "LISTEN" => Effect::Listen,
        "SELECT" if has_word(tokens, "pg_notify") => Effect::Other,
        "SELECT" | "WITH" | "INSERT" | "UPDATE" | "DELETE" | "MERGE" => query_effect(tokens),
        "REPLACE" => Effect::Write(WriteKind::Upsert),
        "LOAD" if has_word(tokens, "REPLACE") => Effect::Write(WriteKind::Upsert),
        "COPY" if has_keyword(tokens, "TO") => Effect::Read,
        "COPY" | "LOAD" => Effect::Write(WriteKind::Insert),
        "VALUES" | "TABLE" | "EXPLAIN" | "DESC" | "DESCRIBE" | "DECLARE" | "FETCH" | "MOVE" | "LOCK" => Effect::Read,
        "CALL" => Effect::Procedure,
        _ => Effect::Other,
    }
}

/// The effect of a query with its `WITH` clauses.
fn query_effect(tokens: &[Token]) -> Effect {
    let mut kinds = Vec::new();
    let mut is_nested = true;
    for (index, token) in tokens.iter().enumerate().filter(|(_, token)| token.class == Class::Keyword) {
        let before = syntax_at(tokens, index.wrapping_sub(1));
        let begins_query = (index == 0 || matches!(before, "(" | ")")) && tokens[0].syntax() != "SELECT";
        kinds.push(match token.syntax() {
            "UPDATE" if before == "DO" || syntax_at(tokens, index.wrapping_sub(2)) == "DUPLICATE" => WriteKind::Upsert,
            "INSERT" if begins_query && syntax_at(tokens, index + 1) != "(" => WriteKind::Insert,
            "UPDATE" if begins_query => WriteKind::Update,
            "DELETE" if begins_query => WriteKind::Delete,
            "MERGE" if begins_query => WriteKind::Upsert,
            _ => continue,
        });
        is_nested &= index > 0 && before != ")";
    }
    // A statement with several writes counts as an insert only if repeating it is sure to add rows.
    let order = [WriteKind::Delete, WriteKind::Upsert, WriteKind::Insert, WriteKind::Update];
    match order.into_iter().find(|kind| kinds.contains(kind)) {
        // The final `SELECT` may return the row that already existed.
        Some(WriteKind::Insert) if is_nested && has_keyword(tokens, "CONFLICT") => {
            Effect::NestedWrite(WriteKind::Upsert)
        }
        Some(kind) if is_nested => Effect::NestedWrite(kind),
        Some(kind) => Effect::Write(kind),
        None if is_setup_query(tokens) => Effect::Setup,
        None => Effect::Read,
    }
}

/// Whether a query is a ping, or asks for the server's version, settings or types.
fn is_setup_query(tokens: &[Token]) -> bool {
    let uses_data = |pair: &[Token]| match (pair[0].syntax(), pair[1].syntax()) {
        ("FROM", _) => !pair[1].text.eq_ignore_ascii_case("dual"),
        ("", "(") => !is_among(&pair[0].text.to_ascii_lowercase(), SETUP_FUNCTIONS),
        _ => false,
    };
    !tokens.windows(2).any(uses_data) || has_word(tokens, "pg_type")
}
