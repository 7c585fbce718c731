//! Hides the credentials of requests and rows in an account.
//!
//! A value under the name of a secret is hidden there. It is also remembered and hidden everywhere else, such as in a
//! log or in a key of Redis, unless it could occur by chance.

use std::collections::{BTreeMap, BTreeSet};

use seedstorm_base::credentials::{self, HIDDEN, is_credential};
use seedstorm_base::secret_names::is_distinctive;
use seedstorm_wire::{ColumnValue, Operation, Protocol, Request, Response, Source, Status, Value, Verb, column_values};

use crate::text::LONGEST;

/// How many values are remembered.
const MOST_VALUES: usize = 200_000;
/// No distinctive value has fewer bytes.
const START: usize = 6;

#[derive(Default)]
pub(crate) struct Credentials {
    /// The remembered values, by their first bytes.
    values: BTreeMap<[u8; START], BTreeSet<Vec<u8>>>,
    count: usize,
}

/// Whether a value is a date, as in the column `password_changed_at`.
fn is_date(value: &str) -> bool {
    value.bytes().take(10).map(|byte| if byte.is_ascii_digit() { b'0' } else { byte }).eq(*b"0000-00-00")
}

impl Credentials {
    fn learn(&mut self, value: &str) {
        if let Some(start) = value.as_bytes().first_chunk()
            && is_distinctive(value)
            && !is_date(value)
            && self.count < MOST_VALUES
        {
            // No entry has more of it.
            let kept = value.as_bytes().iter().copied().take(4 * LONGEST).collect();
            self.count += usize::from(self.values.entry(*start).or_default().insert(kept));
        }
    }

    fn hide_named(&mut self, text: &str) -> String {
        credentials::replace(text, |value| {
            self.learn(value);
            HIDDEN.to_owned()
        })
    }

    /// Remembers the credentials in the headers with which some bytes of HTTP/1 may begin.
    pub(crate) fn learn_from_head(&mut self, bytes: &[u8]) {
        let text = bytes.utf8_chunks().next().map_or("", |chunk| chunk.valid());
        for value in text.lines().take_while(|line| !line.is_empty()).filter_map(credentials::in_header) {
            // This leaves out `Bearer`, the names of cookies, and attributes such as `Path=/account`.
            let is_cookie = value.contains("; Path=") || value.contains("; path=") || value.contains("; HttpOnly");
            for part in value.split(';').take(if is_cookie { 1 } else { usize::MAX }) {
                self.learn(part.trim_end_matches('=').rsplit([' ', '=']).next().unwrap_or_default());
            }
        }
    }

    fn hide_value(&mut self, name: &str, value: &mut Value) {
        let Some(text) = value.clone().into_text() else { return };
        if is_credential(name, &text) {
            self.learn(&text);
            *value = Value::Text(HIDDEN.to_owned());
        } else if matches!(value, Value::Text(_) | Value::Truncated(_)) && !credentials::find(&text).is_empty() {
            *value = Value::Text(self.hide_named(&text));
        }
    }

    /// In Redis, a field precedes its value, and `AUTH` precedes a password.
    fn hide_in_words(&mut self, words: &mut [Value], key: Option<usize>) {
        let mut name = String::new();
        for (position, word) in words.iter_mut().enumerate() {
            let text = word.to_string();
            self.hide_value(&name, word);
            let is_name = Some(position) != key && !text.contains([':', ' ']);
            if !name.eq_ignore_ascii_case("AUTH") {
                name = if is_name { text } else { String::new() };
            }
        }
    }

    fn hide_in_statement(&mut self, operation: &mut Operation, protocol: Protocol) {
        let (text, mut hidden, mut at) = (operation.target.clone(), String::new(), 0);
        for ColumnValue { column, source } in column_values(&text, protocol) {
            match source {
                Source::Parameter(position) => {
                    operation.parameters.get_mut(position).into_iter().for_each(|it| self.hide_value(column, it));
                }
                Source::Literal(range) => {
                    let value = text[range.clone()].trim_start_matches("E'").trim_matches(['\'', '"']);
                    if is_credential(column, value) {
                        self.learn(value);
                        hidden += &format!("{}'{HIDDEN}'", &text[at..range.start]);
                        at = range.end;
                    }
                }
            }
        }
        operation.target = (hidden + &text[at..]).into();
        operation.parameters.iter_mut().for_each(|value| self.hide_value("", value));
    }

    fn hide_in_body(&mut self, body: &mut Vec<u8>) {
        let text = String::from_utf8_lossy(body);
        if !credentials::find(&text).is_empty() {
            *body = self.hide_named(&text).into_bytes();
        }
    }

    pub(crate) fn hide_in_request(&mut self, mut request: Request, protocol: Option<Protocol>) -> Request {
        for operation in &mut request.operations {
            match (&operation.verb, protocol) {
                (Verb::Execute | Verb::Prepare, Some(protocol)) => self.hide_in_statement(operation, protocol),
                (Verb::Redis(_), _) => self.hide_in_words(&mut operation.parameters, Some(1)),
                _ => operation.target = self.hide_named(&operation.target).into(),
            }
            self.hide_in_body(&mut operation.body);
        }
        request
    }

    pub(crate) fn hide_in_response(&mut self, mut response: Response) -> Response {
        for outcome in &mut response.outcomes {
            for row in &mut outcome.rows {
                if outcome.status == Status::RedisOk {
                    self.hide_in_words(row, None);
                }
                outcome.columns.iter().zip(row).for_each(|(column, value)| self.hide_value(column, value));
            }
            self.hide_in_body(&mut outcome.body);
        }
        response
    }

    /// How many bytes at the start of a text belong to a remembered value. The text may be cut off within that.
    fn length_at(&self, text: &[u8]) -> Option<usize> {
        let (values, text) = (self.values.get(text.first_chunk()?)?, &text[..text.len().min(4 * LONGEST)]);
        let whole = values.range(..=text.to_vec()).next_back().filter(|value| text.starts_with(value));
        let cut = text.strip_suffix("…".as_bytes()).unwrap_or(text);
        let is_cut = values.range(cut.to_vec()..).next().is_some_and(|value| value.starts_with(cut));
        if is_cut { Some(cut.len()) } else { whole.map(Vec::len) }
    }

    /// A text of an entry without credentials. Call it once all values are known.
    pub(crate) fn hide(&self, text: &str) -> String {
        let text = credentials::hide(text);
        if self.values.is_empty() {
            return text;
        }
        let (mut hidden, mut rest) = (String::new(), &*text);
        while let Some(first) = rest.chars().next() {
            if let Some(after) = self.length_at(rest.as_bytes()).and_then(|length| rest.get(length..)) {
                (hidden, rest) = (hidden + HIDDEN, after);
            } else {
                hidden.push(first);
                rest = &rest[first.len_utf8()..];
            }
        }
        hidden
    }
}

#[cfg(test)]
mod tests {
    use seedstorm_wire::Outcome;

    use super::*;

    fn texts(words: &[&str]) -> Vec<Value> {
        words.iter().map(|word| Value::Text((*word).to_owned())).collect()
    }

    fn shown(known: &mut Credentials, verb: Verb, target: &str, parameters: &[&str]) -> String {
        let operation =
            Operation { verb, target: target.into(), parameters: texts(parameters), ..Operation::default() };
        let request = Request { operations: vec![operation], ..Request::default() };
        known.hide_in_request(request, Some(Protocol::Postgres)).to_string().replace(HIDDEN, "#")
    }

    #[test]
    fn values_are_hidden_by_their_columns_and_fields() {
        let known = &mut Credentials::default();
        let insert = "INSERT INTO u (name, password, api_key) VALUES ($1, $2, 'k')";
        let expected = "INSERT INTO u (name, password, api_key) VALUES ($1, $2, '#') with ann, #";
        assert_eq!(shown(known, Verb::Execute, insert, &["ann", "pw"]), expected);
        let redis = |known: &mut Credentials, words| shown(known, Verb::Redis(String::new()), "", words);
        assert_eq!(redis(known, &["HSET", "token", "name", "ann", "password", "pw"]), "HSET token name ann password #");
        assert_eq!(redis(known, &["AUTH", "ann", "pw"]), "AUTH # #");
        let (columns, rows) = (vec!["name".into(), "token".into()], vec![texts(&["ann", "abc"])]);
        let outcomes = vec![Outcome { columns, rows, row_count: 1, ..Outcome::default() }];
        let response = known.hide_in_response(Response { outcomes, ..Response::default() });
        assert_eq!(response.to_string(), "1 row: (ann, <hidden>)");
    }

    #[test]
    fn a_distinctive_value_is_hidden_everywhere_even_if_it_is_cut_off() {
        let mut known = Credentials::default();
        known.learn_from_head(b"GET / HTTP/1.1\r\nCookie: a=dark; sid=s3ss10n-id\r\nX-Jwt: Bearer ey.J0eXAi\r\n\r\n");
        let hidden = known.hide("GET session:s3ss10n-id in the dark with Bearer ey.J0eX…");
        assert_eq!(hidden, "GET session:<hidden> in the dark with Bearer <hidden>…");
    }
}
