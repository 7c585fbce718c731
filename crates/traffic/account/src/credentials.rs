//! Hides the credentials of requests and rows in an account.
//!
//! A value under the name of a secret is hidden there. It is also remembered and hidden everywhere else, such as in a
//! log or in a key of Redis, unless it could occur by chance.

use seedstorm_base::credentials::{self, HIDDEN, Known, is_credential};
use seedstorm_wire::{ColumnValue, Operation, Protocol, Request, Response, Source, Status, Value, Verb, column_values};

/// Hides the credentials in decoded messages, and has those that it has seen.
#[derive(Default)]
pub struct Credentials(pub Known);

impl Credentials {
    fn hide_named(&mut self, text: &str) -> String {
        self.0.add_from(text);
        credentials::hide(text)
    }

    fn hide_value(&mut self, name: &str, value: &mut Value) {
        let Some(text) = value.clone().into_text() else { return };
        if is_credential(name, &text) {
            self.0.add(&text);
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
                        self.0.add(value);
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

    /// A request without its credentials.
    pub fn hide_in_request(&mut self, mut request: Request, protocol: Option<Protocol>) -> Request {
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

    /// A response without its credentials, and without the compression of gzip.
    pub fn hide_in_response(&mut self, mut response: Response) -> Response {
        for outcome in &mut response.outcomes {
            for row in &mut outcome.rows {
                if outcome.status == Status::RedisOk {
                    self.hide_in_words(row, None);
                }
                outcome.columns.iter().zip(row).for_each(|(column, value)| self.hide_value(column, value));
            }
            if response.is_complete {
                self.0.add_from(&seedstorm_wire::decompressed(&outcome.long_body));
            }
            if outcome.body.starts_with(b"\x1f\x8b") {
                outcome.body = seedstorm_wire::decompressed(&outcome.body).into_bytes();
            }
            self.hide_in_body(&mut outcome.body);
        }
        response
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
}
