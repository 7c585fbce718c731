//! Parses the notation that the parent module describes.

use std::collections::BTreeMap;
use std::str::FromStr;
use std::sync::Arc;

use seedstorm_base::ids::NodeId;
use seedstorm_base::json;
use seedstorm_base::time::{Span, Time};
use seedstorm_proxy::{CallId, Origin, SeenCall};
use seedstorm_wire::{
    Answer, Call, CallKind, Content, Created, Protocol, Reply, SqlError, Table, TableUse, Write, WriteKind,
};

use crate::experiment::{Experiment, FULL_FREEZE, InTest, Procedure, Usual};
use crate::record::{Activity, Record, SeenError, ServiceEnd, Step, TestFailure, TestRun, is_http};
use crate::results::Injection;
use crate::script::Request;
use crate::success::Said;

/// Calls with the flag `early` are numbered from 1, and all others from this number.
const FIRST_ID: u64 = 1_000_000;

/// The error says what is wrong with a line.
type Parsed<T> = Result<T, String>;

/// The flags of a line that have not been used yet.
struct Flags<'a>(Vec<&'a str>);

impl<'a> Flags<'a> {
    fn take(&mut self, name: &str) -> bool {
        self.0.iter().position(|flag| *flag == name).map(|index| self.0.remove(index)).is_some()
    }

    fn take_value(&mut self, name: &str) -> Option<&'a str> {
        let index = self.0.iter().position(|flag| flag.split_once(' ').is_some_and(|(word, _)| word == name))?;
        Some(&self.0.remove(index)[name.len() + 1..])
    }
}

#[derive(Default)]
struct Parser {
    record: Record,
    fault: Option<Injection>,
    procedure: Option<Procedure>,
    freeze: Option<Span>,
    now: Time,
    /// How long after `now` the next line happens, if a `wait` has said so.
    delay: Option<Span>,
    calls: u64,
    nodes: Vec<String>,
    round: u32,
    round_began: Time,
    running: BTreeMap<Arc<str>, Time>,
    is_idle: bool,
    uncommitted: Vec<Write>,
}

/// Returns the experiment without its route and its usual results, and the record.
pub(super) fn parse(text: &str) -> (Experiment, Record) {
    let mut parser = Parser::default();
    let lines = text.lines().filter(|line| !line.trim_start().starts_with('#')).flat_map(|line| line.split(';'));
    for line in lines.map(str::trim).filter(|line| !line.is_empty()) {
        if let Err(why) = parser.line(line) {
            panic!("bad fixture line `{line}`: {why}");
        }
    }
    parser.finish()
}

fn value<T: FromStr>(text: &str) -> Parsed<T> {
    text.parse().map_err(|_| format!("`{text}` is not a valid value here"))
}

fn answer(text: &str) -> Parsed<Option<Answer>> {
    Ok(Some(match text {
        "pending" => return Ok(None),
        "ok" => Answer::Ok,
        "error" => Answer::Error,
        "none" => Answer::Missing,
        _ => match text.strip_prefix("grpc ") {
            Some(code) => Answer::Grpc(value(code)?),
            None => Answer::Http(value(text)?),
        },
    }))
}

fn procedure(text: &str) -> Parsed<Procedure> {
    Ok(match text {
        "screen" => Procedure::Screen { runs_to_end: false, is_brief: false },
        "confirm" => Procedure::Confirm(None),
        "run_to_end" => Procedure::RunToEnd,
        "recover" => Procedure::Recover,
        "send_twice" => Procedure::SendTwice,
        "in_process" => Procedure::InProcess,
        _ => Procedure::Confirm(Some(text.strip_prefix("confirm ").ok_or("unknown procedure")?.into())),
    })
}

/// The call with this shape, and the write that it makes if it succeeds.
fn classify(shape: &str, flags: &mut Flags<'_>) -> Parsed<(Call, Option<Write>)> {
    let (verb, rest) = shape.split_once(' ').unwrap_or((shape, ""));
    let mut sql = || Some(if flags.take("mysql") { Protocol::Mysql } else { Protocol::Postgres });
    let redis = Some(Protocol::Redis);
    let (protocol, kind, write) = match verb {
        _ if rest.starts_with('/') => {
            let protocol = if flags.take("http2") { Protocol::Http2 } else { Protocol::Http1 };
            (Some(protocol), if verb == "GET" { CallKind::Read } else { CallKind::Write }, None)
        }
        "BEGIN" => (sql(), CallKind::Setup, None),
        "SELECT" => (sql(), CallKind::Read, None),
        "INSERT" => (sql(), CallKind::Write, Some(WriteKind::Insert)),
        "REPLACE" => (sql(), CallKind::Write, Some(WriteKind::Upsert)),
        "UPDATE" => (sql(), CallKind::Write, Some(WriteKind::Update)),
        "DELETE" => (sql(), CallKind::Write, Some(WriteKind::Delete)),
        "COMMIT" => (sql(), CallKind::Commit, None),
        "GET" => (redis, CallKind::Read, None),
        "SET" | "DEL" | "INCR" => (redis, CallKind::Write, None),
        "LPUSH" => (redis, CallKind::Push, Some(WriteKind::Push)),
        "BRPOP" => (redis, CallKind::Pop, None),
        "PUBLISH" => (redis, CallKind::Publish, None),
        "data" => (None, CallKind::Opaque, None),
        _ => return Err(format!("no call begins with `{verb}`")),
    };
    let content = flags.take_value("value").map_or(Ok(0), value)?;
    let write = write.map(|kind| Write { shape: shape.into(), kind, content });
    Ok((Call { protocol, shape: shape.into(), kind }, write))
}

/// The text of a request. Its identifiers are 1, unless a flag gives another.
fn text_of(request: &SeenCall, flags: &mut Flags<'_>) -> Request {
    let route = request.call.shape.clone();
    let line = format!("{} HTTP/1.1", route.replace('#', flags.take_value("id").unwrap_or("1")));
    Request { route, line, ..Request::default() }
}

/// The table of a statement, which is its last word, and the one that it also reads.
fn tables_of(call: &Call, write: Option<&Write>, read: Option<&str>) -> Vec<TableUse> {
    let is_sql = matches!(call.protocol, Some(Protocol::Postgres | Protocol::Mysql));
    let own = call.shape.rsplit_once(' ').map(|(_, name)| (name, write.map(|it| it.kind))).filter(|_| is_sql);
    let all = own.into_iter().chain(read.map(|name| (name, None)));
    all.map(|(it, write)| TableUse { table: Table { schema: None, name: it.into() }, write, is_nested: false })
        .collect()
}

impl Parser {
    fn line(&mut self, line: &str) -> Parsed<()> {
        if let Some(span) = line.strip_prefix("wait ") {
            self.delay = Some(value(span)?);
            return Ok(());
        }
        self.now = self.now + self.delay.take().unwrap_or(Span::ms(1));
        let (text, mut flags) = match line.strip_suffix(']').and_then(|line| line.rsplit_once(" [")) {
            Some((text, flags)) => (text, Flags(flags.split(',').map(str::trim).collect())),
            None => (line, Flags(Vec::new())),
        };
        self.event(text, &mut flags)?;
        flags.0.first().map_or(Ok(()), |flag| Err(format!("the flag `{flag}` does not suit this line")))
    }

    fn event(&mut self, text: &str, flags: &mut Flags<'_>) -> Parsed<()> {
        let (keyword, rest) = text.split_once(' ').unwrap_or((text, ""));
        match (keyword, rest) {
            ("refused", "") => self.record.errors.push(SeenError { at: self.now, step: None, answer: Answer::Missing }),
            ("idle", "") => self.is_idle = true,
            ("hurried", "") => self.record.has_hurried = true,
            ("rerun", "") => self.rerun(),
            (_, "") => return Err("unknown keyword, or nothing follows it".to_owned()),
            ("fault", name) => self.fault = Some(json::from_str(&format!("{name:?}")).map_err(|it| it.to_string())?),
            ("procedure", name) => self.procedure = Some(procedure(name)?),
            ("freeze", span) => self.freeze = Some(value(span)?),
            ("test", name) => _ = self.running.insert(name.into(), self.now),
            ("pass", name) => self.end_test(name, None, flags),
            ("fail", _) => self.fail_test(rest, flags),
            ("exit", _) => self.exit(rest, flags),
            ("restart", name) => {
                let node = self.node(name);
                self.record.restarted.push(node);
            }
            ("cured", name) => self.record.cured_test = Some(name.into()),
            ("rounds", count) => self.record.course.rounds = value(count)?,
            ("repetitions", count) => self.record.course.repetitions = value(count)?,
            ("undecoded", _) => {
                let (link, port) = rest.split_once(':').ok_or("the port is missing")?;
                let [caller, callee] = self.link(link)?;
                self.record.undecoded.push((caller, callee, value(port)?, flags.take("tls")));
            }
            ("replica", _) => {
                let [replica, primary] = self.link(rest)?;
                self.record.replicas.insert((replica, primary));
            }
            _ if keyword.starts_with("tests>") => self.step()?.is_read_directly = true,
            _ if keyword.contains('>') => self.call(keyword, rest, flags)?,
            _ => {
                let (shape, status) = text.split_once(" -> ").ok_or("unknown keyword, or a request without `->`")?;
                self.request(shape, answer(status)?, flags)?;
            }
        }
        Ok(())
    }

    fn node(&mut self, name: &str) -> NodeId {
        let index = self.nodes.iter().position(|known| known == name).unwrap_or_else(|| {
            self.nodes.push(name.to_owned());
            self.record.names.0.push(name.split_once('.').map_or(name, |(service, _)| service).into());
            self.nodes.len() - 1
        });
        NodeId(index as u32)
    }

    fn link(&mut self, text: &str) -> Parsed<[NodeId; 2]> {
        let (caller, callee) = text.split_once('>').ok_or("a link looks like `api>db`")?;
        Ok([self.node(caller), self.node(callee)])
    }

    fn step(&mut self) -> Parsed<&mut Step> {
        Ok(self.record.steps.last_mut().ok_or("no request comes before it")?)
    }

    fn next_id(&mut self, is_early: bool) -> CallId {
        self.calls += 1;
        CallId(if is_early { self.calls } else { FIRST_ID + self.calls })
    }

    fn strike(&mut self, seen: &SeenCall) {
        self.record.strikes.first.get_or_insert_with(|| seen.clone());
        self.record.strikes.count += 1;
    }

    fn request(&mut self, shape: &str, answer: Option<Answer>, flags: &mut Flags<'_>) -> Parsed<()> {
        let id = self.next_id(false);
        let (request, write) = match shape {
            "duplicate" => {
                self.step()?.duplicate = Some((id, answer.map(|answer| Said::new(answer, &Content::default()))));
                return Ok(());
            }
            "copy" => {
                let original = self.step()?.request.clone();
                (SeenCall { id, origin: Origin::CopyOf(original.id), ..original }, None)
            }
            _ => {
                let (call, write) = classify(shape, flags)?;
                let is_redis = call.protocol == Some(Protocol::Redis);
                let [caller, callee] = match (is_redis, flags.take("local")) {
                    (true, _) => self.link("tests>redis")?,
                    (_, true) => self.link("tests>tests")?,
                    _ => self.link("tests>api")?,
                };
                (
                    SeenCall {
                        id,
                        caller,
                        callee,
                        call,
                        origin: Origin::Program,
                        connection: 0,
                        serves_request: false,
                    },
                    write,
                )
            }
        };
        if flags.take("broken") {
            self.strike(&request);
        }
        let mut activity = Activity::default();
        activity.add_writes(request.caller, write.into_iter().collect(), false);
        let tests: Vec<Arc<str>> = self.running.keys().cloned().collect();
        let (nth, in_test) = self.numbers(&request, &tests);
        self.record.steps.push(Step {
            text: Some(Arc::new(text_of(&request, flags))),
            request,
            nth,
            round: self.round,
            began: self.now,
            tests,
            in_test,
            answer,
            content: Content {
                is_failure: flags.take("failure in body"),
                is_markup: flags.take("html"),
                is_null: flags.take("null"),
                outline: flags.take_value("outline").map_or(Ok(0), value)?,
                form: flags
                    .take_value("members")
                    .map(|all| BTreeMap::from_iter(all.bytes().map(|it| (it.into(), 1))).into()),
            },
            answered_at: self.now,
            duplicate: None,
            is_overlapped: flags.take("overlapped"),
            is_ambiguous: flags.take("ambiguous"),
            is_abandoned: flags.take("abandoned"),
            is_shortened: flags.take("shortened"),
            is_read_directly: false,
            sqlite_writer: None,
            activity,
        });
        Ok(())
    }

    /// Which request to its route a new one is, in this run of the command and in its test. Copies do not count.
    fn numbers(&self, request: &SeenCall, tests: &[Arc<str>]) -> (u32, Option<InTest>) {
        let is_counted = |step: &&Step| {
            step.round == self.round && step.request.origin == Origin::Program && *step.route() == request.call.shape
        };
        let earlier = || self.record.steps.iter().filter(is_counted);
        let own = u32::from(request.origin == Origin::Program);
        let in_test = match tests {
            [name] => {
                let nth = earlier().filter(|step| step.tests == tests).count() as u32 + own;
                Some(InTest { name: name.clone(), nth })
            }
            _ => None,
        };
        (earlier().count() as u32 + own, in_test)
    }

    fn call(&mut self, link: &str, text: &str, flags: &mut Flags<'_>) -> Parsed<()> {
        let is_broken = flags.take("broken");
        let (shape, status) = text.split_once(" -> ").unwrap_or((text, if is_broken { "none" } else { "ok" }));
        let answer = answer(status)?.ok_or("only calls that have ended are recorded")?;
        let request = flags.0.iter().any(|flag| flag.starts_with("value ")).into();
        let (call, write) = classify(shape, flags)?;
        let tables = tables_of(&call, write.as_ref(), flags.take_value("reads"));
        let identifier = flags.take_value("creates").map(value).transpose()?;
        let created =
            identifier.map(|identifier| Created { request, identifier, is_stated: answer == Answer::Http(201) });
        let error = flags.take("duplicate key").then_some(SqlError::DuplicateKey);
        let serves_request = link.starts_with("server>");
        let [caller, callee] = self.link(&link.replacen("server>", "tests>", 1))?;
        let seen = SeenCall {
            id: self.next_id(flags.take("early")),
            caller,
            callee,
            call,
            origin: Origin::Program,
            connection: 0,
            serves_request,
        };
        if is_broken {
            self.strike(&seen);
        }
        if flags.take("resent") {
            self.record.strikes.resent = Some(write.clone().ok_or("only a push can be resent")?);
        }
        let sender = usize::from(flags.take("second")) + 2 * usize::from(flags.take("third"));
        self.record.senders.of_calls.insert(seen.id, sender);
        let is_empty = flags.take("empty");
        let mut writes = match seen.call.kind {
            CallKind::Commit => std::mem::take(&mut self.uncommitted),
            _ => Vec::from_iter(write),
        };
        writes.retain(|_| answer.is_success() && !is_empty);
        let (is_in_transaction, may_have_written) = (flags.take("uncommitted"), flags.take("opaque"));
        if is_in_transaction {
            self.uncommitted.append(&mut writes);
        }
        let now = self.now;
        let reply = Reply {
            answer,
            is_empty,
            writes,
            is_in_transaction,
            may_have_written,
            is_opaque: may_have_written,
            tables,
            created,
            error,
            ..Reply::default()
        };
        if self.is_idle {
            self.record.idle.add(now, seen, reply, true);
            return Ok(());
        }
        let step = self.step()?;
        let is_background = flags.take("background");
        if !is_background {
            step.answered_at = now;
        }
        step.activity.add(now, seen, reply, is_background);
        Ok(())
    }

    fn fail_test(&mut self, text: &str, flags: &mut Flags<'_>) {
        let (name, message) = text.split_once(": ").unwrap_or((text, "wrong result"));
        let place = flags.take_value("at").unwrap_or_default().to_owned();
        let [names_outage, is_uncaught, counts_calls] = ["outage", "uncaught", "mock"].map(|flag| flags.take(flag));
        let failure = TestFailure { message: message.to_owned(), place, names_outage, is_uncaught, counts_calls };
        self.end_test(name, Some(failure), flags);
    }

    fn end_test(&mut self, name: &str, failure: Option<TestFailure>, flags: &mut Flags<'_>) {
        self.record.tests.push(TestRun {
            name: name.into(),
            is_command: flags.take("command"),
            round: self.round,
            began: self.running.remove(name).unwrap_or(self.round_began),
            ended: self.now,
            failure,
        });
    }

    fn exit(&mut self, text: &str, flags: &mut Flags<'_>) {
        let (name, output) = text.split_once(": ").unwrap_or((text, ""));
        let name_and_place = name.split_once(" in ");
        let name = name_and_place.map_or(name, |(name, _)| name);
        let end = ServiceEnd {
            node: self.node(name),
            how: "exited with code 1".to_owned(),
            crashed_in: name_and_place.map(|(_, place)| place.to_owned()),
            last_output: output.to_owned(),
            is_restarted_worker: flags.take("restarted worker"),
        };
        self.record.exits.push(end);
    }

    fn rerun(&mut self) {
        self.round += 1;
        self.round_began = self.now;
        self.is_idle = false;
        self.running.clear();
    }

    fn finish(mut self) -> (Experiment, Record) {
        let Record { steps, errors, .. } = &mut self.record;
        for step in steps.iter().filter(|step| is_http(&step.request) && step.request.origin == Origin::Program) {
            if let Some(answer) = step.answer.filter(|answer| answer.is_server_error()) {
                errors.push(SeenError { at: step.answered_at, step: Some((step.route().clone(), step.nth)), answer });
            }
        }
        errors.sort_by_key(|error| error.at);
        let experiment = Experiment {
            route: "".into(),
            nth: 1,
            test: None,
            fault: self.fault.unwrap_or(Injection::Outage),
            control: None,
            freeze: self.freeze.unwrap_or(FULL_FREEZE),
            procedure: self.procedure.unwrap_or(Procedure::Screen { runs_to_end: false, is_brief: false }),
            followed_by: None,
            rule: None,
            usual: Usual::default(),
        };
        (experiment, self.record)
    }
}
