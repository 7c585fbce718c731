//! The client/server protocol of MySQL and MariaDB, version 4.1.

mod values;

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use self::values::{Type, integer};
use crate::frame::Undecoded::{Malformed, Tls, TooLarge, Unsupported};
use crate::frame::{Input, MAX_PENDING, MAX_STATEMENTS, Result, Side, c_string, little_endian, take};
use crate::message::{Message, Operation, Outcome, Request, Response, Status, Transaction, Verb};
use crate::value::{MAX_VALUES, Value, lossy, prefix};

// Capabilities. MariaDB's own begin at bit 32.
const COMPRESS: u64 = 0x20 | 1 << 26;
const SSL: u64 = 0x800;
const DEPRECATE_EOF: u64 = 1 << 24;
const QUERY_ATTRIBUTES: u64 = 1 << 27;
const CACHE_METADATA: u64 = 1 << 36;

// Commands.
const QUIT: u8 = 0x01;
const INIT_DB: u8 = 0x02;
const QUERY: u8 = 0x03;
const PING: u8 = 0x0e;
const CHANGE_USER: u8 = 0x11;
const BINLOG_DUMP: u8 = 0x12;
const STMT_PREPARE: u8 = 0x16;
const STMT_EXECUTE: u8 = 0x17;
const STMT_SEND_LONG_DATA: u8 = 0x18;
const STMT_CLOSE: u8 = 0x19;
const STMT_FETCH: u8 = 0x1c;
const BINLOG_DUMP_GTID: u8 = 0x1e;
const STMT_BULK_EXECUTE: u8 = 0xfa;

// The first bytes of the server's packets.
const OK: u8 = 0;
const LOCAL_INFILE: u8 = 0xfb;
const EOF: u8 = 0xfe;
const ERROR: u8 = 0xff;

// Flags of the server's status.
const IN_TRANSACTION: u64 = 1;
const MORE_RESULTS: u64 = 8;
const CURSOR_EXISTS: u64 = 0x40;

const HEADER_BYTES: usize = 4;
/// A payload of this length continues in the next packet.
const MAX_PAYLOAD: usize = 0xff_ffff;
/// With this id, a MariaDB client executes the statement that it has prepared last.
const LAST_STATEMENT: u64 = 0xffff_ffff;
const MAX_COLUMNS: u64 = 0xffff;

#[derive(Clone, Default)]
struct Statement {
    text: Arc<str>,
    /// The parameters have the types of the last execution. `None` if their number is not known.
    parameters: Option<Vec<Type>>,
    columns: Vec<Type>,
    column_names: Vec<Arc<str>>,
}

/// A request that has not been answered.
#[derive(Clone)]
struct Pending {
    id: u64,
    command: u8,
    /// The id of the statement that it executes.
    statement: u64,
    /// The text that it prepares.
    text: Arc<str>,
}

/// What comes next in a response.
#[derive(Clone, Copy, Default)]
enum Part {
    #[default]
    Start,
    /// The packets that are left of the definitions of a prepared statement's parameters and columns.
    Definitions {
        left: u64,
        id: u64,
        parameters: usize,
    },
    Columns(u64),
    EndOfColumns,
    Rows,
}

#[derive(Clone, Default)]
pub(crate) struct Mysql {
    /// The capabilities of the server, and after the login those that both sides have.
    capabilities: u64,
    /// Whether a side's next packet continues a long payload.
    continues: [bool; 2],
    /// Whether the client is sending the file of `LOAD DATA LOCAL`.
    is_uploading: bool,
    statements: BTreeMap<u64, Statement>,
    next_id: u64,
    pending: VecDeque<Pending>,
    next: Part,
    columns: Vec<Type>,
    column_names: Vec<Arc<str>>,
    outcome: Outcome,
    response: Response,
    keeps_all_rows: bool,
}

fn server_capabilities(mut greeting: &[u8]) -> Result<u64> {
    let _version = c_string(&mut greeting);
    let fields = take(&mut greeting, 31)?;
    let field = |offset: usize, length| little_endian(&mut &fields[offset..], length);
    Ok(field(13, 2)? | field(18, 2)? << 16 | field(27, 4)? << 32)
}

/// Takes the parameters of a statement, or the attributes of a query. With `has_names`, a name follows each type.
fn parameters(input: &mut &[u8], types: &mut [Type], has_names: bool) -> Result<Vec<Value>> {
    if types.is_empty() {
        return Ok(Vec::new());
    }
    let nulls = take(input, types.len().div_ceil(8))?;
    let has_types = take(input, 1)? == [1];
    for kind in types.iter_mut().filter(|_| has_types) {
        kind.read_from_parameter(input)?;
        let name_bytes = if has_names { integer(input)? } else { 0 };
        take(input, name_bytes as usize)?;
    }
    Ok(values::binary_list(input, types, nulls, 0))
}

/// MariaDB's clients execute a statement before the server has said how many parameters it has. Returns `None` if the
/// text may have comments or escapes, whose meaning depends on the server's settings.
fn count_placeholders(sql: &str) -> Option<usize> {
    let mut count = 0;
    let mut quote = None;
    for char in sql.chars() {
        match (quote, char) {
            (None, '?') => count += 1,
            (None, '\'' | '"' | '`') => quote = Some(char),
            _ if quote == Some(char) => quote = None,
            _ => {}
        }
    }
    (!["/*", "--", "#", "\\"].iter().any(|mark| sql.contains(mark))).then_some(count)
}

impl Statement {
    fn read_parameters(&mut self, mut input: &[u8], has_attributes: bool) -> Option<Vec<Value>> {
        let _flags_and_iterations = take(&mut input, 5).ok()?;
        let types = self.parameters.as_mut()?;
        let count = types.len();
        // Attributes follow the parameters, and are counted with them.
        if has_attributes && count > 0 {
            let total = integer(&mut input).ok()? as usize;
            types.resize(total.min(input.len()).max(count), Type::default());
        }
        let values = parameters(&mut input, types, has_attributes);
        types.truncate(count);
        for kind in types {
            kind.is_sent_ahead = false;
        }
        Some(values.ok()?.into_iter().take(count).collect())
    }
}

impl Mysql {
    /// The packet for a query, which must be shorter than 16 MiB. From now on, results keep all their rows.
    pub(crate) fn query(&mut self, sql: &str) -> Vec<u8> {
        self.keeps_all_rows = true;
        let no_attributes: &[u8] = if self.capabilities & QUERY_ATTRIBUTES == 0 { &[] } else { &[0, 1] };
        let payload = [&[QUERY], no_attributes, sql.as_bytes()].concat();
        [&(payload.len() as u32).to_le_bytes()[..], &payload].concat()
    }

    pub(crate) fn decode(&mut self, input: Input<'_>, found: &mut Vec<Message>) -> Result<usize> {
        let Some(mut header) = input.frame(HEADER_BYTES) else { return Ok(0) };
        let size = little_endian(&mut header, 3)? as usize;
        let length = HEADER_BYTES + size;
        let Some(frame) = input.frame(length) else { return Ok(0) };
        let packet = &frame[HEADER_BYTES..];
        let is_continued = std::mem::replace(&mut self.continues[input.side as usize], size == MAX_PAYLOAD);
        let range = input.offset..input.offset + length as u64;
        let operation = match input.side {
            _ if is_continued => None,
            Side::Client if self.is_uploading => {
                self.is_uploading = size > 0;
                None
            }
            Side::Client if self.next_id == 0 => Some(self.read_login(packet)?),
            // A command has the sequence number 0. Other packets belong to the authentication.
            Side::Client if header == [0] => self.read_command(packet)?,
            Side::Client => None,
            Side::Server if input.offset == 0 => {
                self.capabilities = server_capabilities(packet)?;
                None
            }
            Side::Server => {
                input.extend(&mut self.response.range, length);
                if self.read_response(packet, size)? {
                    let request = self.pending.pop_front().map(|pending| pending.id);
                    let response = std::mem::take(&mut self.response);
                    found.push(Message::Response(Response { request, is_complete: true, ..response }));
                    self.next = Part::Start;
                }
                None
            }
        };
        if let Some(operation) = operation {
            found.push(Message::Request(Request::complete(self.next_id, range, operation)));
            self.next_id += 1;
        }
        if self.pending.len() > MAX_PENDING { Err(TooLarge) } else { Ok(length) }
    }

    fn read_login(&mut self, mut packet: &[u8]) -> Result<Operation> {
        let common = little_endian(&mut packet, 4)?;
        if common & SSL != 0 {
            return Err(Tls);
        }
        take(&mut packet, 24)?;
        self.capabilities &= common | little_endian(&mut packet, 4)? << 32;
        if self.capabilities & COMPRESS != 0 {
            return Err(Unsupported);
        }
        // The server answers a login like a change of user.
        self.pending.push_back(Pending { id: 0, command: CHANGE_USER, statement: 0, text: "".into() });
        Ok(Operation { parameters: vec![Value::string(c_string(&mut packet))], ..Operation::new(Verb::Connect, "") })
    }

    /// Returns `None` for the commands that get no response.
    fn read_command(&mut self, mut packet: &[u8]) -> Result<Option<Operation>> {
        let command = take(&mut packet, 1)?[0];
        let has_attributes = self.capabilities & QUERY_ATTRIBUTES != 0;
        let mut rest = packet;
        let statement = little_endian(&mut rest, 4).unwrap_or(0);
        let operation = match (command, self.statements.get_mut(&statement)) {
            (STMT_SEND_LONG_DATA, Some(Statement { parameters: Some(types), .. })) => {
                types.get_mut(little_endian(&mut rest, 2)? as usize).ok_or(Malformed)?.is_sent_ahead = true;
                return Ok(None);
            }
            (STMT_CLOSE, _) => {
                self.statements.remove(&statement);
                return Ok(None);
            }
            (QUIT | STMT_SEND_LONG_DATA, _) => return Ok(None),
            (BINLOG_DUMP | BINLOG_DUMP_GTID, _) => return Err(Unsupported),
            (INIT_DB, _) => Operation::new(Verb::Use, lossy(packet)),
            (PING, _) => Operation::new(Verb::Ping, ""),
            (QUERY, _) => {
                if has_attributes {
                    let mut types = vec![Type::default(); (integer(&mut packet)? as usize).min(packet.len())];
                    let _parameter_sets = integer(&mut packet)?;
                    parameters(&mut packet, &mut types, true)?;
                }
                Operation::new(Verb::Execute, lossy(packet))
            }
            (STMT_PREPARE, _) => {
                let text: Arc<str> = lossy(packet).into();
                let parameters = count_placeholders(&text).map(|count| vec![Type::default(); count]);
                self.statements
                    .insert(LAST_STATEMENT, Statement { text: text.clone(), parameters, ..Statement::default() });
                Operation::new(Verb::Prepare, text)
            }
            (STMT_EXECUTE | STMT_BULK_EXECUTE, mut known) => {
                let text = known.as_ref().map(|it| it.text.clone()).unwrap_or_default();
                known = known.filter(|_| command == STMT_EXECUTE);
                let values = known.and_then(|it| it.read_parameters(rest, has_attributes));
                let parameters = values.unwrap_or_else(|| vec![Value::Unknown(prefix(rest))]);
                Operation { parameters, ..Operation::new(Verb::Execute, text) }
            }
            _ => Operation::new(Verb::Command(command), ""),
        };
        if command == STMT_PREPARE && self.pending.len() >= MAX_STATEMENTS {
            return Err(TooLarge);
        }
        let text = if command == STMT_PREPARE { operation.target.clone() } else { Arc::default() };
        self.pending.push_back(Pending { id: self.next_id, command, statement, text });
        Ok(Some(operation))
    }

    /// Returns whether the packet, whose payload has this size, ends the response.
    fn read_response(&mut self, packet: &[u8], size: usize) -> Result<bool> {
        let command = self.pending.front().map(|pending| pending.command);
        match (self.next, packet) {
            // MariaDB reports progress with this error number.
            (_, [ERROR, 0xff, 0xff, ..]) => {}
            (_, [ERROR, low, high, rest @ ..]) => {
                let message = if rest.starts_with(b"#") { rest.get(6..).ok_or(Malformed)? } else { rest };
                let status = Status::MysqlError(u16::from_le_bytes([*low, *high]));
                self.response.add(Outcome::new(status, lossy(&prefix(message))));
                (self.response.transaction, self.outcome) = (None, Outcome::default());
                return Ok(true);
            }
            (Part::Start, _) => return self.read_start(command.ok_or(Malformed)?, packet, size),
            (Part::Definitions { left, id, parameters }, _) => {
                self.add_column(packet);
                return Ok(self.expect_definitions(left - 1, id, parameters));
            }
            (Part::Columns(left), _) => {
                self.add_column(packet).ok_or(Malformed)?;
                self.expect_columns(left - 1);
            }
            // If a cursor is opened, the client fetches the rows with further commands.
            (Part::EndOfColumns, [EOF, _, _, flags, ..]) if u64::from(*flags) & CURSOR_EXISTS == 0 => {
                self.next = Part::Rows;
            }
            (_, [EOF, ..]) if size < MAX_PAYLOAD => return self.finish_result(packet),
            _ if self.keeps_all_rows => self.outcome.add_row(true, || values::whole_row(packet, &self.columns)),
            _ if command == Some(QUERY) => self.outcome.add_row(false, || values::text_row(packet, &self.columns)),
            _ => self.outcome.add_row(false, || values::binary_row(packet, &self.columns)),
        }
        Ok(false)
    }

    fn add_column(&mut self, definition: &[u8]) -> Option<()> {
        self.columns.push(Type::of_column(definition)?);
        self.column_names.push(values::column_name(definition).unwrap_or_default());
        Some(())
    }

    /// The result has the columns that the executed statement has had before, or else none yet.
    fn reset_columns(&mut self, are_known: bool) {
        let known = self.executed().filter(|_| are_known).map(|it| (it.columns.clone(), it.column_names.clone()));
        (self.columns, self.column_names) = known.unwrap_or_default();
    }

    /// Reads the first packet of a result, and returns whether it ends the response.
    fn read_start(&mut self, command: u8, mut packet: &[u8], size: usize) -> Result<bool> {
        match (command, packet) {
            (CHANGE_USER, [OK, ..]) => {
                self.outcome.message = "OK".to_owned();
                return self.finish_result(packet);
            }
            (CHANGE_USER, _) => {}
            (STMT_PREPARE, _) => return self.read_prepared(packet),
            (STMT_FETCH, _) => {
                self.reset_columns(true);
                self.next = Part::Rows;
                return self.read_response(packet, size);
            }
            (_, [OK | EOF, ..]) => return self.finish_result(packet),
            (QUERY | STMT_EXECUTE, [LOCAL_INFILE, ..]) => self.is_uploading = true,
            (QUERY | STMT_EXECUTE | STMT_BULK_EXECUTE, _) => {
                let count = integer(&mut packet)?;
                let is_cached = self.capabilities & CACHE_METADATA != 0 && packet == [0];
                self.reset_columns(is_cached);
                if count > MAX_COLUMNS {
                    return Err(Malformed);
                }
                self.expect_columns(if is_cached { 0 } else { count });
            }
            // `COM_FIELD_LIST` returns definitions of columns, and `COM_STATISTICS` returns one line of text.
            (_, [3, b'd', b'e', b'f', ..]) => {}
            _ => {
                self.response.add(Outcome::new(Status::SqlOk, lossy(&prefix(packet))));
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn read_prepared(&mut self, mut packet: &[u8]) -> Result<bool> {
        take(&mut packet, 1)?;
        let id = little_endian(&mut packet, 4)?;
        let columns = little_endian(&mut packet, 2)?;
        let parameters = little_endian(&mut packet, 2)?;
        let has_eof = self.capabilities & DEPRECATE_EOF == 0;
        let packets = |definitions: u64| definitions + u64::from(has_eof && definitions > 0);
        self.reset_columns(false);
        Ok(self.expect_definitions(packets(parameters) + packets(columns), id, parameters as usize))
    }

    /// Stores a prepared statement once no definitions are left, and returns whether that is so.
    fn expect_definitions(&mut self, left: u64, id: u64, parameters: usize) -> bool {
        self.next = Part::Definitions { left, id, parameters };
        if left > 0 {
            return false;
        }
        let (parameters, columns) = self.columns.split_at(parameters.min(self.columns.len()));
        let (columns, column_names) = (columns.to_vec(), self.column_names[parameters.len()..].to_vec());
        let parameters = Some(vec![Type::default(); parameters.len()]);
        if self.statements.len() >= MAX_STATEMENTS {
            self.statements.pop_first();
        }
        self.statements.insert(id, Statement { text: self.pending[0].text.clone(), parameters, columns, column_names });
        if let Some(next) = self.pending.get_mut(1).filter(|next| next.statement == LAST_STATEMENT) {
            next.statement = id;
        }
        self.response.add(Outcome::new(Status::SqlOk, "OK"));
        true
    }

    /// The prepared statement that the server is executing.
    fn executed(&mut self) -> Option<&mut Statement> {
        let pending = self.pending.front().filter(|pending| pending.command != QUERY)?;
        self.statements.get_mut(&pending.statement)
    }

    fn expect_columns(&mut self, left: u64) {
        self.next = Part::Columns(left);
        if left == 0 {
            self.next = if self.capabilities & DEPRECATE_EOF == 0 { Part::EndOfColumns } else { Part::Rows };
            let columns = (self.columns.clone(), self.column_names.clone());
            if let Some(statement) = self.executed() {
                (statement.columns, statement.column_names) = columns;
            }
        }
    }

    /// Reads the OK or EOF packet that ends a result, and returns whether it is the last result.
    fn finish_result(&mut self, mut packet: &[u8]) -> Result<bool> {
        let mut outcome = std::mem::take(&mut self.outcome);
        if outcome.row_count > 0 {
            outcome.columns = self.column_names.iter().take(MAX_VALUES).cloned().collect();
        }
        let is_ok = take(&mut packet, 1)? == [OK];
        // The status follows the affected rows and the last insert id, or in an EOF packet the number of warnings.
        if is_ok || self.capabilities & DEPRECATE_EOF != 0 {
            outcome.affected_rows = Some(integer(&mut packet)?).filter(|_| is_ok);
            integer(&mut packet)?;
        } else {
            take(&mut packet, 2)?;
        }
        let flags = little_endian(&mut packet, 2)?;
        let info = String::from_utf8_lossy(packet);
        outcome.has_matched = info.split_once("Rows matched: ").is_some_and(|(_, count)| !count.starts_with('0'));
        self.response.transaction =
            Some(if flags & IN_TRANSACTION == 0 { Transaction::Idle } else { Transaction::Open });
        self.response.add(Outcome { transaction: self.response.transaction, ..outcome });
        self.next = Part::Start;
        Ok(flags & MORE_RESULTS == 0)
    }
}
