//! Matches calls against the text that names them in a scenario.

use crate::call::Call;
use crate::connection::Protocol;
use crate::routes::{Routes, path_of, split_suffix};
use crate::shape::{CLIPPED, is_value};
use crate::sql::{self, Dialect};

/// Selects calls by a route such as `DELETE /carts/{id}`, or by the first words of an SQL statement or a Redis command.
///
/// Values in it stand for any value. In a route, `#` matches a segment that is recognised as a value, while `*`, `{id}`
/// and `:id` match any segment. The shape of a call matches that call, and also longer statements that begin with it.
#[derive(Clone, Debug)]
pub struct Pattern {
    text: String,
    /// The text does not name its protocol, so it is prepared for each.
    route: Route,
    sql: String,
    redis: String,
}

#[derive(Clone, Debug)]
struct Route {
    /// An empty method, path or GraphQL operation matches all.
    method: String,
    segments: Vec<String>,
    operation: String,
}

fn segments(path: &str) -> std::str::Split<'_, char> {
    path.trim_matches('/').split('/')
}

impl Route {
    fn new(text: &str) -> Self {
        let mut words = text.split_whitespace().peekable();
        let method = words.next_if(|word| !word.contains('/')).unwrap_or_default().to_owned();
        let segments = words.next().map(|path| segments(path_of(path)).map(str::to_owned).collect());
        Self { method, segments: segments.unwrap_or_default(), operation: words.last().unwrap_or_default().to_owned() }
    }

    fn matches(&self, shape: &str) -> bool {
        let mut words = shape.split(' ');
        let [method, path, operation] = [(); 3].map(|()| words.next().unwrap_or_default());
        let is_same_path = || {
            segments(path).count() == self.segments.len()
                && segments(path).zip(&self.segments).all(|(actual, wanted)| segment_matches(wanted, actual))
                && !shape.contains(CLIPPED)
        };
        (matches!(&*self.method, "" | "*") || self.method.eq_ignore_ascii_case(method))
            && (self.segments.is_empty() || is_same_path())
            && (self.operation.is_empty() || self.operation == operation)
    }
}

fn segment_matches(wanted: &str, actual: &str) -> bool {
    if wanted == actual {
        return true;
    }
    let (word, suffix) = split_suffix(wanted);
    match actual.strip_suffix(suffix) {
        None | Some("") => false,
        Some(rest) => word == "*" || word.starts_with(['{', ':', '<']) || rest == "#" && is_value(word),
    }
}

/// Takes a word or one other character. In a Redis key, hyphens and dots belong to the word.
fn take_word<'a>(text: &mut &'a str, is_sql: bool) -> &'a str {
    let start = text.trim_start();
    let is_word = |char: char| char.is_alphanumeric() || char == '_' || !is_sql && matches!(char, '-' | '.');
    let length = start.find(|char| !is_word(char)).unwrap_or(start.len());
    let (word, rest) = start.split_at(length.max(start.chars().next().map_or(0, char::len_utf8)));
    *text = rest;
    word
}

/// Whether a shape begins with these words, as far as it is kept.
fn begins_with(mut shape: &str, mut pattern: &str, is_sql: bool) -> bool {
    if pattern.is_empty() {
        return false;
    }
    while !pattern.is_empty() && !shape.starts_with(CLIPPED) && (is_sql || pattern.trim_start() != "*") {
        let (wanted, mut actual) = (take_word(&mut pattern, is_sql), take_word(&mut shape, is_sql));
        // The pattern may leave out the schema of a table, and the table of a column.
        while is_sql
            && !(actual.eq_ignore_ascii_case(wanted) && pattern.trim_start().starts_with(['.', '#']))
            && let Some(rest) = shape.trim_start_matches('#').strip_prefix('.').filter(|_| actual != ".")
        {
            shape = rest;
            actual = take_word(&mut shape, is_sql);
        }
        if !actual.eq_ignore_ascii_case(wanted) && (is_sql || wanted != "*") {
            return false;
        }
    }
    true
}

/// The command and the key of a Redis pattern.
fn redis_shape(text: &str) -> String {
    let words: Vec<&str> = text.split_whitespace().collect();
    let is_exec = words.first().is_some_and(|word| word.eq_ignore_ascii_case("EXEC"));
    let (command, rest) = words.split_at(words.len().min(if is_exec { 3 } else { 1 }));
    // The route `GET /users/7` must not become the command `GET #`.
    if rest.first().is_some_and(|key| key.starts_with('/')) {
        return String::new();
    }
    let key = Routes::default().key(rest.first().map_or("", |key| key.trim_matches(['"', '\''])));
    format!("{} {key}", command.join(" ")).trim_end().to_owned()
}

impl Pattern {
    /// Accepts any text. An empty one matches nothing.
    #[must_use]
    pub fn new(text: &str) -> Self {
        let statements: Vec<String> = sql::statements(text, Dialect::Pattern).into_iter().map(|it| it.shape).collect();
        Self {
            text: text.trim().to_owned(),
            route: Route::new(text),
            sql: statements.join("; "),
            redis: redis_shape(text),
        }
    }

    /// Whether it selects this call. One statement of a batch is enough.
    #[must_use]
    pub fn matches(&self, call: &Call) -> bool {
        let shape = call.shape.trim();
        match call.protocol {
            _ if shape == self.text => true,
            _ if self.text.is_empty() || self.text.contains(CLIPPED) => false,
            None => shape.eq_ignore_ascii_case(&self.text),
            Some(Protocol::Http1 | Protocol::Http2) => self.route.matches(shape),
            Some(Protocol::Redis) => begins_with(shape, &self.redis, false),
            Some(Protocol::Postgres | Protocol::Mysql) => {
                begins_with(shape, &self.sql, true)
                    || shape.match_indices(';').any(|(at, _)| begins_with(&shape[at + 1..], &self.sql, true))
            }
        }
    }
}
