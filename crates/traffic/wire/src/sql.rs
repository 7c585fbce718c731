//! Finds the statements of an SQL text, with their shapes and their effects.

mod columns;
mod normalise;
mod tables;
mod tokens;

pub use self::columns::{ColumnValue, Source, column_values};
pub(crate) use self::tokens::Dialect;
use self::tokens::{Class, Token, syntax_at};
use crate::call::{TableUse, WriteKind};
use crate::digest::Digest;
use crate::shape::is_among;

/// The functions with which drivers and pools inspect or configure their connections.
const SETUP_FUNCTIONS: &str = "cast connection_id convert_tz current_database current_schema current_schemas \
    current_setting database now pg_advisory_unlock_all pg_backend_pid pg_is_in_recovery schema set_config user \
    version";

/// Functions that queries often begin with, and that change no table.
const READING_FUNCTIONS: &str = "abs avg bool_and bool_or clock_timestamp coalesce concat count currval extract \
    found_rows gen_random_uuid get_lock greatest ifnull last_insert_id lastval least length lower max min nextval nullif \
    rank release_lock round row_count row_number sum unnest upper";
const READING_PREFIXES: [&str; 10] =
    ["array", "date", "generate_", "json", "pg_", "row_to_", "st_", "string_", "to_", "uuid"];

/// What a statement does.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Effect {
    Setup,
    Begin,
    Commit,
    Rollback,
    /// `PREPARE TRANSACTION` or `XA PREPARE`, and the two statements that end a prepared transaction.
    Prepare,
    CommitPrepared,
    RollbackPrepared,
    /// These three have the hash of the savepoint's name.
    Savepoint(u64),
    Release(u64),
    RollbackTo(u64),
    Listen,
    Notify,
    Read,
    /// It is a query that calls a function of the application, as `SELECT charge(?)` does.
    Function,
    /// It creates a temporary table.
    Temporary,
    Write(WriteKind),
    /// It writes in a `WITH` clause, and the server only reports the rows of its final `SELECT`.
    NestedWrite(WriteKind),
    /// It removes all rows, and the server does not count them.
    Truncate,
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
    /// A hash of the name of the first table that it creates or changes.
    pub(crate) table: Option<u64>,
    pub(crate) tables: Vec<TableUse>,
}

/// The statements that are not empty.
pub(crate) fn statements(mut text: &str, dialect: Dialect) -> Vec<Statement<'_>> {
    let mut all = Vec::new();
    while !text.is_empty() {
        let start = text;
        let tokens = tokens::take_statement(&mut text, dialect);
        if !tokens.is_empty() {
            let source = start[..start.len() - text.len()].trim_end_matches(';').trim();
            let (effect, table, tables) =
                (effect(&tokens, dialect), table(&tokens), tables::named_in(&tokens, dialect));
            all.push(Statement { source, effect, table, tables, shape: normalise::normalise(tokens) });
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

/// The name at the start of these tokens in lower case and without its schema, and the tokens after it.
fn name(tokens: &[Token]) -> Option<(String, &[Token])> {
    tables::table_at(tokens).map(|(table, rest)| (table.name.to_ascii_lowercase(), rest))
}

fn table(tokens: &[Token]) -> Option<u64> {
    let precedes_table = |token: &Token| is_among(token.syntax(), "COPY FROM INTO TABLE TRUNCATE UPDATE");
    let is_filler = |token: &&Token| is_among(&token.text.to_ascii_uppercase(), "EXISTS IF NOT ONLY TABLE");
    let rest = &tokens[tokens.iter().position(precedes_table)? + 1..];
    name(&rest[rest.iter().take_while(is_filler).count()..]).map(|(name, _)| Digest::of(&name).0)
}

/// Whether an unknown function follows `SELECT` or `FROM`.
fn calls_function(tokens: &[Token]) -> bool {
    let is_known = |name: &str| {
        is_among(name, READING_FUNCTIONS)
            || is_among(name, SETUP_FUNCTIONS)
            || READING_PREFIXES.iter().any(|prefix| name.starts_with(prefix))
    };
    let starts = (1..tokens.len()).filter(|&index| matches!(tokens[index - 1].syntax(), "SELECT" | "FROM"));
    starts.filter_map(|index| name(&tokens[index..])).any(|(name, rest)| syntax_at(rest, 0) == "(" && !is_known(&name))
}

/// Whether an `INSERT` in parentheses may add no row.
fn has_conditional_insert(tokens: &[Token]) -> bool {
    let mut depth = 0_isize;
    let mut clause = tokens.iter().map(Token::syntax).skip_while(|&word| word != "INSERT").take_while(|&word| {
        depth += isize::from(word == "(") - isize::from(word == ")");
        depth >= 0
    });
    clause.any(|word| is_among(word, "CONFLICT EXCEPT WHERE"))
}

fn effect(tokens: &[Token], dialect: Dialect) -> Effect {
    let name = || Digest::of(&tokens[tokens.len() - 1].text.to_ascii_lowercase()).0;
    let is_second = |word: &str| tokens.get(1).is_some_and(|token| token.text.eq_ignore_ascii_case(word));
    match tokens.iter().map(Token::syntax).find(|&syntax| syntax != "(").unwrap_or_default() {
        "BEGIN" | "START" => Effect::Begin,
        "END" if dialect == Dialect::Mysql => Effect::Setup,
        "PREPARE" if is_second("TRANSACTION") && tokens.len() == 3 => Effect::Prepare,
        "COMMIT" if is_second("PREPARED") => Effect::CommitPrepared,
        "ROLLBACK" if is_second("PREPARED") => Effect::RollbackPrepared,
        "COMMIT" | "END" => Effect::Commit,
        "ROLLBACK" if has_keyword(tokens, "TO") => Effect::RollbackTo(name()),
        "ROLLBACK" | "ABORT" => Effect::Rollback,
        "XA" if is_second("START") || is_second("BEGIN") => Effect::Begin,
        "XA" if is_second("PREPARE") => Effect::Prepare,
        "XA" if has_word(tokens, "PHASE") => Effect::Commit,
        "XA" if is_second("COMMIT") => Effect::CommitPrepared,
        "XA" if is_second("ROLLBACK") => Effect::RollbackPrepared,
        "SAVEPOINT" => Effect::Savepoint(name()),
        "RELEASE" => Effect::Release(name()),
        "SET" | "RESET" | "SHOW" | "USE" | "DISCARD" | "PREPARE" | "DEALLOCATE" | "CLOSE" | "UNLISTEN" | "UNLOCK"
        | "XA" => Effect::Setup,
        "LISTEN" => Effect::Listen,
        "NOTIFY" => Effect::Notify,
        "SELECT" if has_word(tokens, "pg_notify") => Effect::Notify,
        "SELECT" | "WITH" | "INSERT" | "UPDATE" | "DELETE" | "MERGE" => query_effect(tokens),
        "REPLACE" => Effect::Write(WriteKind::Upsert),
        "LOAD" if has_word(tokens, "REPLACE") => Effect::Write(WriteKind::Upsert),
        "COPY" if has_keyword(tokens, "TO") => Effect::Read,
        "COPY" | "LOAD" => Effect::Write(WriteKind::Insert),
        "VALUES" | "TABLE" | "EXPLAIN" | "DESC" | "DESCRIBE" | "DECLARE" | "FETCH" | "MOVE" | "LOCK" => Effect::Read,
        "CALL" => Effect::Procedure,
        "TRUNCATE" => Effect::Truncate,
        "CREATE" if tokens.iter().take(3).any(|it| is_among(&it.text.to_ascii_uppercase(), "TEMP TEMPORARY")) => {
            Effect::Temporary
        }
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
        // The final `SELECT` of a get-or-create statement may return the row that already existed.
        Some(WriteKind::Insert) if is_nested && has_conditional_insert(tokens) => {
            Effect::NestedWrite(WriteKind::Upsert)
        }
        Some(kind) if is_nested => Effect::NestedWrite(kind),
        Some(kind) => Effect::Write(kind),
        None if is_setup_query(tokens) => Effect::Setup,
        None if calls_function(tokens) => Effect::Function,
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
