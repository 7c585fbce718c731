//! PostgreSQL's frontend/backend protocol, version 3. A request is all that one `ReadyForQuery` answers.
//!
//! A binary value does not carry its type. The types come from the client's `Parse` and from the server's replies to
//! `Describe`. These replies do not name their statement, so the decoder queues what the server has yet to answer.

mod values;

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use crate::frame::Undecoded::{Malformed, Tls, TooLarge, Unsupported};
use crate::frame::{Input, MAX_PENDING, MAX_STATEMENTS, Result, Side, big_endian, c_string, take};
use crate::message::{MAX_OPERATIONS, Message, Operation, Outcome, Request, Response, Status, Transaction, Verb};
use crate::value::{MAX_VALUES, Value, lossy, prefix};

/// The codes with which a client asks for TLS or for GSS encryption.
const ENCRYPTION: [u64; 2] = [80_877_103, 80_877_104];
/// The server ignores the rest of a longer name of a statement or a portal.
const MAX_NAME_BYTES: usize = 63;

type Name = Vec<u8>;

#[derive(Clone, Default)]
struct Statement {
    text: Arc<str>,
    parameter_types: Vec<u32>,
    column_types: Vec<u32>,
    column_names: Vec<Arc<str>>,
    /// How many `Parse` messages with this name the server has yet to answer.
    pending_parses: u32,
}

/// A statement with its parameters.
#[derive(Clone, Default)]
struct Portal {
    statement: Name,
    parameters: Vec<Value>,
    /// The formats of the result, unless they lie beyond the visible part of a long `Bind`.
    is_binary: Option<Vec<bool>>,
}

/// A message of the client that the server has yet to answer.
#[derive(Clone)]
enum Step {
    Parse(Name),
    Describe(Name),
    /// Closes the statement with this name, or else a portal.
    Close(Option<Name>),
    Execute {
        statement: Name,
        is_binary: Option<Vec<bool>>,
    },
    /// These end the request with this id.
    Query(u64),
    Sync(u64),
}

#[derive(Clone, Default)]
pub(crate) struct Postgres {
    /// Whether the server's next byte answers a request for encryption.
    is_negotiating: bool,
    statements: BTreeMap<Name, Statement>,
    portals: BTreeMap<Name, Portal>,
    steps: VecDeque<Step>,
    request: Request,
    /// The statement that the current request has prepared last.
    prepared: Option<Arc<str>>,
    /// Whether the last request ended with `Sync`, and whether the client has ended a `COPY` since.
    has_synced: bool,
    repeats_sync: bool,
    response: Response,
    /// The rows of the current statement. A simple query describes their types and formats itself.
    outcome: Outcome,
    column_types: Vec<u32>,
    column_names: Vec<Arc<str>>,
    is_binary: Vec<bool>,
    is_copying_out: bool,
    keeps_all_rows: bool,
}

fn name(body: &mut &[u8]) -> Name {
    c_string(body).iter().take(MAX_NAME_BYTES).copied().collect()
}

/// Takes a counted list of numbers that have this many bytes each.
fn numbers(body: &mut &[u8], size: usize) -> Result<Vec<u32>> {
    let count = big_endian(body, 2)? as usize;
    let all = take(body, count * size)?.chunks(size).take(MAX_VALUES);
    all.map(|mut bytes| Ok(big_endian(&mut bytes, size)? as u32)).collect()
}

fn formats(body: &mut &[u8]) -> Option<Vec<bool>> {
    Some(numbers(body, 2).ok()?.into_iter().map(|format| format != 0).collect())
}

fn insert_bounded<T>(map: &mut BTreeMap<Name, T>, name: Name, value: T) {
    if map.len() == MAX_STATEMENTS {
        map.pop_last();
    }
    map.insert(name, value);
}

impl Postgres {
    /// The message for a simple query. From now on, results keep all their rows.
    pub(crate) fn query(&mut self, sql: &str) -> Vec<u8> {
        self.keeps_all_rows = true;
        [b"Q", &(sql.len() as u32 + 5).to_be_bytes()[..], sql.as_bytes(), b"\0"].concat()
    }

    pub(crate) fn decode(&mut self, input: Input<'_>, found: &mut Vec<Message>) -> Result<usize> {
        let kind = input.bytes[0];
        if input.side == Side::Server && std::mem::take(&mut self.is_negotiating) {
            return match kind {
                b'N' => Ok(1),
                b'S' => Err(Tls),
                _ => Err(Unsupported),
            };
        }
        // Only the client's first message has no type.
        let type_bytes = usize::from(input.side == Side::Server || self.request.id > 0);
        let Ok(size) = big_endian(&mut &input.bytes[type_bytes..], 4) else { return Ok(0) };
        if !(4..=1 << 30).contains(&size) || type_bytes == 1 && !kind.is_ascii_alphanumeric() {
            return Err(Malformed);
        }
        let length = type_bytes + size as usize;
        let Some(frame) = input.frame(length) else { return Ok(0) };
        let body = &frame[type_bytes + 4..];
        match (input.side, kind) {
            (Side::Client, _) if type_bytes == 0 => self.read_startup(input, body, length, found)?,
            // Passwords, the data of `COPY` and `Terminate` belong to no request.
            (Side::Client, b'p' | b'd' | b'X') => {}
            // The server ignores a `Sync` that precedes the data of `COPY`, so the client sends it again after them.
            (Side::Client, b'c' | b'f') => self.repeats_sync = self.has_synced && self.request.range.is_empty(),
            (Side::Client, b'S') if self.repeats_sync => self.repeats_sync = false,
            (Side::Client, _) => {
                input.extend(&mut self.request.range, length);
                self.read_client(kind, body, found)?;
            }
            (Side::Server, b'A') => {
                let body = prefix(body.get(4..).unwrap_or_default());
                let outcomes = vec![Outcome { body, ..Outcome::new(Status::SqlOk, "NOTIFY") }];
                let range = input.offset..input.offset + length as u64;
                found.push(Message::Response(Response { range, outcomes, is_complete: true, ..Response::default() }));
            }
            (Side::Server, _) => {
                input.extend(&mut self.response.range, length);
                self.read_server(kind, body, found)?;
            }
        }
        if self.steps.len() > MAX_PENDING { Err(TooLarge) } else { Ok(length) }
    }

    fn read_startup(
        &mut self,
        input: Input<'_>,
        mut body: &[u8],
        length: usize,
        found: &mut Vec<Message>,
    ) -> Result<()> {
        let code = big_endian(&mut body, 4)?;
        self.is_negotiating = ENCRYPTION.contains(&code);
        if code >> 16 != 3 {
            return Ok(());
        }
        let mut login = Operation::new(Verb::Connect, "");
        while !body.is_empty() {
            match (c_string(&mut body), c_string(&mut body)) {
                (b"user", user) => login.parameters = vec![Value::string(user)],
                (b"database", database) => login.target = lossy(database).into(),
                _ => {}
            }
        }
        input.extend(&mut self.request.range, length);
        self.add_operation(login);
        self.finish_request(Step::Query(0), found);
        Ok(())
    }

    fn read_client(&mut self, kind: u8, mut body: &[u8], found: &mut Vec<Message>) -> Result<()> {
        let body = &mut body;
        match kind {
            b'Q' => {
                self.add_operation(Operation::new(Verb::Execute, lossy(c_string(body))));
                self.finish_request(Step::Query(self.request.id), found);
            }
            b'P' => {
                let name = name(body);
                let text: Arc<str> = lossy(c_string(body)).into();
                self.prepared = Some(text.clone());
                // Rows of the statement that had this name may still be on their way.
                let old = self.statements.remove(&name).unwrap_or_default();
                let parameter_types = numbers(body, 4).unwrap_or_default();
                let statement = Statement { text, parameter_types, pending_parses: old.pending_parses + 1, ..old };
                insert_bounded(&mut self.statements, name.clone(), statement);
                self.steps.push_back(Step::Parse(name));
            }
            b'B' => {
                let (portal, statement) = (name(body), name(body));
                let types = self.statements.get(&statement).map_or(&[][..], |it| &it.parameter_types);
                let is_binary = formats(body).unwrap_or_default();
                let parameters = values::list(body, types, &is_binary);
                insert_bounded(&mut self.portals, portal, Portal { statement, parameters, is_binary: formats(body) });
            }
            b'D' => {
                let statement = match take(body, 1)? {
                    b"S" => name(body),
                    _ => self.portals.get(&name(body)).map(|portal| portal.statement.clone()).unwrap_or_default(),
                };
                self.steps.push_back(Step::Describe(statement));
            }
            b'C' => {
                let is_statement = take(body, 1)? == b"S";
                self.steps.push_back(Step::Close(is_statement.then(|| name(body))));
            }
            b'E' => self.read_execute(&name(body), found),
            b'S' => self.finish_request(Step::Sync(self.request.id), found),
            b'F' => self.finish_request(Step::Query(self.request.id), found),
            _ => {}
        }
        Ok(())
    }

    fn read_execute(&mut self, portal: &Name, found: &mut Vec<Message>) {
        let mut operation = Operation::new(Verb::Execute, "");
        let mut step = Step::Execute { statement: Name::new(), is_binary: None };
        if let Some(portal) = self.portals.get_mut(portal) {
            operation.target = self.statements.get(&portal.statement).map(|it| it.text.clone()).unwrap_or_default();
            // Executing a portal again only fetches more rows.
            operation.parameters = std::mem::take(&mut portal.parameters);
            step = Step::Execute { statement: portal.statement.clone(), is_binary: portal.is_binary.clone() };
        }
        self.steps.push_back(step);
        self.add_operation(operation);
        // The server executes it without waiting for `Sync`.
        if self.request.operations.len() == 1 {
            found.push(Message::Request(self.request.clone()));
        }
    }

    fn add_operation(&mut self, operation: Operation) {
        if self.request.operations.len() < MAX_OPERATIONS {
            self.request.operations.push(operation);
        } else {
            self.request.omitted += 1;
        }
    }

    fn finish_request(&mut self, step: Step, found: &mut Vec<Message>) {
        let mut request = std::mem::take(&mut self.request);
        let prepared = self.prepared.take().map(|text| Operation::new(Verb::Prepare, text));
        if request.operations.is_empty() {
            request.operations.push(prepared.unwrap_or_default());
        }
        self.request.id = request.id + 1;
        self.has_synced = matches!(step, Step::Sync(_));
        self.steps.push_back(step);
        found.push(Message::Request(Request { is_complete: true, ..request }));
    }

    fn read_row(&mut self, mut body: &[u8]) {
        if self.outcome.row_count == 0 {
            self.outcome.columns = match self.steps.front() {
                Some(Step::Execute { statement, .. }) => {
                    self.statements.get(statement).map(|it| it.column_names.clone()).unwrap_or_default()
                }
                _ => self.column_names.clone(),
            };
        }
        match self.steps.front() {
            Some(Step::Execute { statement, is_binary }) => {
                let types = self.statements.get(statement).filter(|_| is_binary.is_some());
                let types = types.map_or(&[][..], |statement| &statement.column_types);
                self.outcome.add_row(self.keeps_all_rows, || {
                    values::list(&mut body, types, is_binary.as_deref().unwrap_or(&[true]))
                });
            }
            _ if self.keeps_all_rows => self.outcome.add_row(true, || values::whole_row(&mut body)),
            _ => self.outcome.add_row(false, || values::list(&mut body, &self.column_types, &self.is_binary)),
        }
    }

    fn read_server(&mut self, kind: u8, mut body: &[u8], found: &mut Vec<Message>) -> Result<()> {
        match (kind, self.steps.front()) {
            // ParseComplete
            (b'1', Some(Step::Parse(name))) => {
                if let Some(statement) = self.statements.get_mut(name) {
                    statement.column_types.clear();
                    statement.column_names.clear();
                }
                self.pop_step();
            }
            // CloseComplete. The client may have already reused the name.
            (b'3', Some(Step::Close(name))) => {
                if let Some(name) = name
                    && self.statements.get(name).is_some_and(|statement| statement.pending_parses == 0)
                {
                    self.statements.remove(name);
                }
                self.steps.pop_front();
            }
            // ParameterDescription. It is out of date if the client has already reused the name.
            (b't', Some(Step::Describe(name))) => {
                if let Some(statement) = self.statements.get_mut(name).filter(|it| it.pending_parses == 0) {
                    statement.parameter_types = numbers(&mut body, 4).unwrap_or_default();
                }
            }
            // RowDescription, NoData
            (b'T' | b'n', _) => self.read_columns(body),
            // DataRow
            (b'D', _) => self.read_row(body),
            // EmptyQueryResponse
            (b'I', Some(Step::Execute { .. })) => _ = self.steps.pop_front(),
            // CommandComplete, PortalSuspended
            (b'C' | b's', _) => self.finish_statement(lossy(&prefix(c_string(&mut body)))),
            // CopyInResponse, CopyOutResponse, CopyBothResponse
            (b'G' | b'H' | b'W', _) => {
                self.is_copying_out = kind == b'H';
                let mut response = Response { request: self.answered_request(), ..self.response.clone() };
                response.add(Outcome::new(Status::SqlOk, "COPY"));
                found.push(Message::Response(response));
            }
            (b'E', _) => self.read_error(body, found)?,
            // ReadyForQuery
            (b'Z', _) => {
                self.response.transaction = Some(match body {
                    b"I" => Transaction::Idle,
                    b"T" => Transaction::Open,
                    b"E" => Transaction::Failed,
                    _ => return Err(Malformed),
                });
                self.finish_response(found);
            }
            _ => {}
        }
        Ok(())
    }

    fn read_columns(&mut self, mut body: &[u8]) {
        self.column_types.clear();
        self.column_names.clear();
        self.is_binary.clear();
        for _ in 0..big_endian(&mut body, 2).unwrap_or(0).min(MAX_VALUES as u64) {
            self.column_names.push(lossy(&name(&mut body)).into());
            // After its name, a column has a table, a number, a type, a size, a type modifier and a format.
            let Ok(column) = take(&mut body, 18) else { break };
            self.column_types.push(u32::from_be_bytes([column[6], column[7], column[8], column[9]]));
            self.is_binary.push(column[17] != 0);
        }
        if let Some(Step::Describe(name)) = self.steps.front() {
            if let Some(statement) = self.statements.get_mut(name) {
                statement.column_types.clone_from(&self.column_types);
                statement.column_names.clone_from(&self.column_names);
            }
            self.steps.pop_front();
        }
    }

    fn finish_statement(&mut self, tag: String) {
        let mut outcome = std::mem::take(&mut self.outcome);
        let count = tag.rsplit(' ').next().and_then(|count| count.parse().ok());
        match tag.split(' ').next() {
            Some("COPY") if self.is_copying_out => outcome.row_count = count.unwrap_or(0),
            Some("INSERT" | "UPDATE" | "DELETE" | "MERGE" | "COPY") => outcome.affected_rows = count,
            _ => {}
        }
        self.response.add(Outcome { message: tag, ..outcome });
        if let Some(Step::Execute { .. }) = self.steps.front() {
            self.steps.pop_front();
        }
    }

    fn read_error(&mut self, body: &[u8], found: &mut Vec<Message>) -> Result<()> {
        let field = |code: u8| {
            let value = body.split(|&byte| byte == 0).find_map(|field| field.strip_prefix(&[code]));
            lossy(&prefix(value.unwrap_or_default()))
        };
        self.response
            .add(Outcome::new(Status::PostgresError { severity: field(b'S'), sqlstate: field(b'C') }, field(b'M')));
        // The server closes the connection after these. Field `V` is the severity without translation.
        if matches!(field(b'V').as_str(), "FATAL" | "PANIC") {
            self.finish_response(found);
        } else if !matches!(self.steps.front(), Some(Step::Query(_)))
            && matches!(self.steps.iter().find(|step| step.request().is_some()), Some(Step::Query(_)))
        {
            // The server now skips everything before the next `Sync`, so this query gets no response.
            return Err(Unsupported);
        }
        Ok(())
    }

    fn pop_step(&mut self) -> Option<Step> {
        let step = self.steps.pop_front()?;
        if let Step::Parse(name) = &step
            && let Some(statement) = self.statements.get_mut(name)
        {
            statement.pending_parses = statement.pending_parses.saturating_sub(1);
        }
        Some(step)
    }

    /// The id of the request that the server is working on, if there is one.
    fn answered_request(&self) -> Option<u64> {
        let unfinished = (!self.request.operations.is_empty()).then_some(self.request.id);
        self.steps.iter().find_map(Step::request).or(unfinished)
    }

    fn finish_response(&mut self, found: &mut Vec<Message>) {
        let request = self.answered_request();
        // After an error, this drops the steps that the server has skipped.
        while self.pop_step().is_some_and(|step| step.request().is_none()) {}
        self.outcome = Outcome::default();
        found.push(Message::Response(Response { request, is_complete: true, ..std::mem::take(&mut self.response) }));
    }
}

impl Step {
    /// The id of the request that this step ends.
    fn request(&self) -> Option<u64> {
        if let Self::Query(id) | Self::Sync(id) = self { Some(*id) } else { None }
    }
}
