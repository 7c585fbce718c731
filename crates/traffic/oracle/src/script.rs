//! An experiment in which seedstorm sends requests itself, and then reads what they have left. The tests stay frozen.

use std::collections::BTreeMap;
use std::sync::Arc;

use seedstorm_base::time::Span;
use seedstorm_wire::{Answer, Table};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::harmless::is_revision;
use crate::success::Said;

/// The most bytes of a request that is kept.
pub(crate) const LONGEST_REQUEST: usize = 16 << 10;
/// The parts of the names of headers that identify the client.
const CREDENTIALS: [&str; 9] = ["auth", "cookie", "csrf", "key", "secret", "session", "signature", "token", "xsrf"];

/// The requests of an experiment, and what is read afterwards. All times count from its beginning.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Script {
    /// The requests. A fault can strike only the first.
    pub sends: Vec<Send>,
    /// When each follows the one before.
    pub order: Order,
    /// When the reading begins at the earliest.
    pub read_at: Span,
    /// What is read.
    pub reading: Reading,
    /// The pushes and the calls to other services whose numbers are compared.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub counted_calls: Vec<Arc<str>>,
    /// What that gives without the fault.
    pub expected: Option<Expected>,
}

/// One request of a script.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Send {
    /// The request, unless it is that of the experiment's step.
    pub other: Option<Request>,
    /// When it is sent at the earliest.
    pub at: Span,
}

/// When the next request of a script is sent.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Order {
    /// After the answer.
    #[default]
    InTurn,
    /// As soon as the fault holds a call. That goes on when this request has ended, or waits for a lock.
    Overtaking,
    /// While the fault holds a call, which it does until the end.
    BesideHeld,
    /// After an answer that is no success.
    Retrying,
}

/// An HTTP/1 request of a test, without the headers that identify its client.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Request {
    /// Its route.
    pub route: Arc<str>,
    /// Its first line.
    pub line: String,
    /// Its other headers, except for its length.
    pub headers: Vec<String>,
    /// Its body.
    pub body: String,
    /// Which request of the tests to its route it comes from, counted from 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recorded: Option<u32>,
    /// A hash of the calls of that request, which identifies its route after a renaming.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub calls: Option<u32>,
}

/// What is read after the requests of a script.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Reading {
    /// The rows of tables.
    Rows {
        /// The service whose connection is used, and the database.
        link: [Arc<str>; 2],
        /// The tables.
        tables: Vec<ComparedTable>,
        /// Whether they are read in the transaction of a further request, just before its first statement on this
        /// table. Row-level security may hide all rows elsewhere.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        before_table: Option<Arc<str>>,
    },
    /// The answers to these requests.
    Answers(Vec<Request>),
}

impl Default for Reading {
    fn default() -> Self {
        Self::Answers(Vec::new())
    }
}

/// A table, and what counts in it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ComparedTable {
    /// The table.
    pub table: Table,
    /// Whether the number of its rows counts.
    pub is_counted: bool,
    /// The columns that reads or timers change too, in lower case.
    pub ignored: Vec<String>,
    /// Whether neither a GET nor the script's requests read it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_unread: bool,
    /// Whether its new rows only record what has happened, as those of an audit log do.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_log: bool,
    /// Whether only the requests that insert into it read it, and none of them begins with a search that finds nothing.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_private: bool,
    /// Whether a request looks into it before it inserts there.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_checked: bool,
    /// Whether a timer deletes from it, which explains any missing row.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_purged: bool,
}

/// The values that the requests change, and what the runs without a fault leave in them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Expected {
    /// The places of these values.
    pub cells: Vec<Cell>,
    /// The results of those runs. A pair has both orders. A retry has one request, two, and a late one.
    pub allowed: Vec<Control>,
    /// The values that a reproducer has shown. With other tests or other data, `allowed` would no longer apply.
    pub observed: Option<Vec<String>>,
    /// For a pair: the result of each request without the other.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub alone: Vec<Control>,
    /// For each table that gets new rows, hashes of the keys of its old ones.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub old_rows: BTreeMap<Arc<str>, Vec<u32>>,
    /// Whether the pair deletes what it damages, so that no GET shows a difference.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_invisible: bool,
    /// The tables whose new rows only record the requests, as versions of a row do.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub records: Vec<Arc<str>>,
}

/// One value in what is read.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Cell {
    /// The name of its table, or of its list in an answer.
    pub table: Arc<str>,
    /// Which value it is.
    pub place: Place,
    /// The value before the requests.
    pub before: String,
    /// Whether a number in it is no time, however large it is.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_number: bool,
    /// Whether hashes stand for the credentials in its values.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_hashed: bool,
}

/// A value of a table. Rows are named by their keys.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Place {
    /// A column of a row that existed before the requests.
    Column(String, Arc<str>),
    /// Whether such a row still exists.
    Row(String),
    /// The number of rows.
    Count,
    /// A column of all new rows. Its value is a sorted list in JSON.
    New(Arc<str>),
    /// How often a call is made. The call stands in place of the table.
    Calls,
}

/// The result of a run without a fault.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Control {
    /// The answers, in the order of the requests in the script with the fault.
    pub answers: Vec<Answer>,
    /// The same with the forms of their bodies.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub said: Vec<Said>,
    /// The value of each cell.
    pub values: Vec<String>,
}

fn header_name(line: &str) -> String {
    line.split(':').next().unwrap_or_default().to_ascii_lowercase()
}

fn is_credential(line: &str) -> bool {
    let name = header_name(line);
    CREDENTIALS.iter().any(|part| name.contains(part)) && !name.contains("idempoten")
}

/// Whether a request has the header `Idempotency-Key`, or a similar one.
pub(crate) fn has_idempotency_key(request: &str) -> bool {
    let mut headers = request.split("\r\n").skip(1).take_while(|line| !line.is_empty());
    headers.any(|line| header_name(line).contains("idempoten"))
}

impl Request {
    /// Returns `None` if the request is too long, is no text, or has a body in chunks.
    pub(crate) fn parse(route: &Arc<str>, bytes: &[u8]) -> Option<Self> {
        let text = str::from_utf8(bytes).ok().filter(|text| text.len() <= LONGEST_REQUEST)?;
        let (head, body) = text.trim_start().split_once("\r\n\r\n")?;
        let mut lines = head.split("\r\n").map(str::to_owned);
        let (line, mut headers) = (lines.next()?, Vec::from_iter(lines));
        headers.retain(|line| !is_credential(line) && header_name(line) != "content-length");
        let is_chunked = headers.iter().any(|line| header_name(line) == "transfer-encoding");
        (!is_chunked).then(|| Self { route: route.clone(), line, headers, body: body.to_owned(), ..Self::default() })
    }

    /// Its bytes, with the credentials of another request.
    pub(crate) fn with_credentials_of(&self, other: &[u8]) -> Vec<u8> {
        let (other, length) = (String::from_utf8_lossy(other), format!("Content-Length: {}", self.body.len()));
        let credentials = other.trim_start().split("\r\n").skip(1).take_while(|line| !line.is_empty());
        let own = [&self.line].into_iter().chain(&self.headers).chain([&length]).map(String::as_str);
        let lines: Vec<&str> =
            own.chain(credentials.filter(|line| is_credential(line))).chain(["", &self.body]).collect();
        lines.join("\r\n").into_bytes()
    }

    /// Its path without the query.
    pub(crate) fn path(&self) -> &str {
        self.line.split([' ', '?']).nth(1).unwrap_or_default()
    }

    /// The same as if its client had read the version that the client of another request has read. That applies to
    /// headers such as `If-Match`, and to members such as `lock_version`.
    pub(crate) fn with_preconditions_of(mut self, other: &Self) -> Self {
        if self.identifiers() != other.identifiers() {
            return self;
        }
        for line in self.headers.iter_mut().filter(|line| header_name(line).starts_with("if-")) {
            if let Some(theirs) = other.headers.iter().find(|it| header_name(it) == header_name(line)) {
                line.clone_from(theirs);
            }
        }
        if let [Ok(mut own), Ok(theirs)] = [&self.body, &other.body].map(|it| serde_json::from_str(it))
            && copy_revisions(&mut own, &theirs)
        {
            self.body = Value::Object(own).to_string();
        }
        self
    }

    /// The values in its path, each with the word before it, which usually names its kind.
    pub(crate) fn identifiers(&self) -> Vec<(&str, &str)> {
        let [route, path] = [&*self.route, &self.line].map(|text| text.split([' ', '?']).nth(1).unwrap_or_default());
        let words = Vec::from_iter(route.split('/').zip(path.split('/')));
        words.windows(2).filter(|pair| pair[1].0 != pair[1].1).map(|pair| (pair[0].0, pair[1].1)).collect()
    }

    /// The same with the identifiers of another request. Returns `None` if it has none, or if the other lacks one.
    pub(crate) fn moved_to(&self, other: &Self) -> Option<Self> {
        let (own, new, mut line) = (self.identifiers(), other.identifiers(), self.line.clone());
        for (kind, value) in &own {
            let (_, replacement) = new.iter().find(|it| it.0 == *kind)?;
            line = line.replacen(&format!("{kind}/{value}"), &format!("{kind}/{replacement}"), 1);
        }
        (!own.is_empty()).then(|| Self { line, ..self.clone() })
    }
}

/// Returns whether a member has changed.
fn copy_revisions(own: &mut Map<String, Value>, other: &Map<String, Value>) -> bool {
    let mut has_changed = false;
    for (name, value) in own {
        match (value, other.get(name)) {
            (Value::Object(own), Some(Value::Object(other))) => has_changed |= copy_revisions(own, other),
            (value, Some(theirs)) if is_revision(name) && value != theirs => {
                (*value, has_changed) = (theirs.clone(), true);
            }
            _ => {}
        }
    }
    has_changed
}

impl Script {
    /// The same pair with the other request first, which is the one that is held.
    #[must_use]
    pub fn reversed(mut self) -> Self {
        self.sends.reverse();
        if let Some(Expected { allowed, alone, .. }) = &mut self.expected {
            allowed.reverse();
            alone.reverse();
            allowed.iter_mut().for_each(Control::reverse);
        }
        self
    }

    /// The compared table with this name, if rows are read.
    pub(crate) fn table(&self, name: &str) -> Option<&ComparedTable> {
        let Reading::Rows { tables, .. } = &self.reading else { return None };
        tables.iter().find(|it| *it.table.name == *name)
    }

    /// Whether the new rows of a table only record what has happened.
    pub(crate) fn is_log(&self, name: &Arc<str>, expected: &Expected) -> bool {
        self.table(name).is_some_and(|it| it.is_log) || expected.records.contains(name)
    }

    /// The requests that it has besides that of its step.
    pub(crate) fn other_requests(&mut self) -> impl Iterator<Item = &mut Request> {
        let reads = if let Reading::Answers(requests) = &mut self.reading { &mut requests[..] } else { &mut [] };
        self.sends.iter_mut().filter_map(|send| send.other.as_mut()).chain(reads)
    }
}

/// What the answer to one of these reads is called. The last read of each route has the name of that.
pub(crate) fn name_of_answer(reads: &[Request], index: usize) -> String {
    let Request { route, .. } = &reads[index];
    match reads[index + 1..].iter().any(|later| later.route == *route) {
        true => format!("{route} (read {})", index + 1),
        false => route.to_string(),
    }
}

impl Control {
    pub(crate) fn reverse(&mut self) {
        self.answers.reverse();
        self.said.reverse();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_gets_the_preconditions_of_another_for_the_same_record() {
        let request = |id: u32, version: u32, text: &str| {
            let body = format!(r#"{{"doc":{{"lock_version":{version},"text":"{text}"}}}}"#);
            let text = format!("PUT /docs/{id} HTTP/1.1\r\nIf-Match: {version}\r\n\r\n{body}");
            Request::parse(&"PUT /docs/#".into(), text.as_bytes()).unwrap()
        };
        assert_eq!(request(7, 2, "b").with_preconditions_of(&request(7, 1, "a")), request(7, 1, "b"));
        assert_eq!(request(8, 2, "b").with_preconditions_of(&request(7, 1, "a")), request(8, 2, "b"));
    }

    #[test]
    fn a_request_is_kept_without_credentials_and_gets_those_of_another() {
        let text = "PUT /a/1 HTTP/1.1\r\nX-Api-Key: old\r\nIdempotency-Key: 7\r\ncontent-length: 2\r\n\r\n{}";
        let request = Request::parse(&"PUT /a/#".into(), text.as_bytes()).unwrap();
        let sent = request.with_credentials_of(b"POST /auth HTTP/1.1\r\nCookie: new\r\nAccept: */*\r\n\r\ntoken: x");
        let expected = "PUT /a/1 HTTP/1.1\r\nIdempotency-Key: 7\r\nContent-Length: 2\r\nCookie: new\r\n\r\n{}";
        assert_eq!(String::from_utf8(sent).unwrap(), expected);
        let chunked = text.replace("content-length: 2", "Transfer-Encoding: chunked");
        assert_eq!(Request::parse(&request.route, chunked.as_bytes()), None);
    }
}
