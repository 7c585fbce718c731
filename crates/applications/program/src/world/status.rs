//! Questions that a server is asked again and again on its own machine. What it answers is its state.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::net::Ipv4Addr;

use seedstorm_application::secrets::Secrets;
use seedstorm_application::settings::Status;
use seedstorm_base::time::Span;
use seedstorm_machine::net::{FIRST_DESCRIPTOR, Failure, Family};
use seedstorm_model::protocol::ParamError;
use seedstorm_supervisor::{Command, Draw, Helper, Machine, StartError, World};

use crate::facts::fact::{Fact, Pattern, shortened, unanswered};
use crate::http;
use crate::world::NodeWorld;

/// How many bytes an answer may have. A longer one counts as none.
const LONGEST: usize = 1 << 20;
/// The shortest time between two questions.
const SHORTEST: Span = Span::ms(10);

/// How a question is asked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Way {
    Port { port: u16, request: Vec<u8>, is_http: bool },
    Command(Box<Command>),
}

/// A question to a certain server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Question {
    name: String,
    pub(crate) way: Way,
    pattern: Option<Pattern>,
    every: Span,
    timeout: Span,
}

impl Question {
    /// `port` is the one that clients ask, and `command` makes one from a text. Errors name fields below the question.
    pub(crate) fn new(
        (name, status): (&str, &Status),
        port: u16,
        command: impl FnOnce(&str) -> Result<Command, String>,
    ) -> Result<Self, ParamError> {
        let wrong = |field: &str, why: String| ParamError::new(&format!("status.{name}{field}"), why);
        let port = status.port.unwrap_or(port);
        let way = match (&status.http, &status.send, &status.command) {
            (Some(text), None, None) => {
                let why = || wrong(".http", "write a method and a path, such as \"GET /health\"".to_owned());
                Way::Port {
                    port,
                    request: http::single_request(text, &BTreeMap::new()).ok_or_else(why)?,
                    is_http: true,
                }
            }
            (None, Some(text), None) => Way::Port { port, request: text.clone().into_bytes(), is_http: false },
            (None, None, Some(text)) => Way::Command(command(text).map_err(|why| wrong(".command", why))?.into()),
            _ => {
                return Err(wrong("", "a probe needs exactly one of \"http\", \"send\" and \"command\"".to_owned()));
            }
        };
        if let Some((field, _)) =
            [(".every", status.every), (".timeout", status.timeout)].iter().find(|(_, it)| *it < SHORTEST)
        {
            return Err(wrong(field, format!("it must be at least {SHORTEST}")));
        }
        let pattern = status.pattern.as_deref().map(Pattern::new).transpose().map_err(|why| wrong(".pattern", why))?;
        Ok(Self { name: name.to_owned(), way, pattern, every: status.every, timeout: status.timeout })
    }

    fn state_in(&self, answer: &[u8], secrets: &Secrets) -> Vec<Fact> {
        let text = String::from_utf8_lossy(answer);
        let fact = |values: Vec<String>| Fact::new(&self.name, values.iter().map(|it| secrets.mask(it)).collect());
        match &self.pattern {
            Some(pattern) => pattern.matches(&text).map(fact).collect(),
            None => vec![fact(vec![shortened(text.trim())])],
        }
    }
}

/// A question on its way.
#[derive(Clone, Copy)]
enum Open {
    /// With the number of bytes that were sent.
    Socket(usize),
    Helper(Helper),
}

/// A question, and what has come of it.
#[derive(Clone)]
pub(crate) struct Inquiry {
    question: Question,
    /// Its socket, whose number no program has.
    socket: i32,
    /// When it is asked next, or has waited long enough.
    pub(crate) due: u64,
    open: Option<Open>,
    received: Vec<u8>,
    /// The facts of the latest answer, or the one that there was none.
    state: Vec<Fact>,
}

type Own = Machine<NodeWorld>;

impl Inquiry {
    /// The inquiries of a program that starts now.
    pub(crate) fn all(questions: &[Question], now: u64) -> Vec<Self> {
        let new = |(number, question): (i32, &Question)| Self {
            question: question.clone(),
            socket: FIRST_DESCRIPTOR - number,
            due: now.saturating_add(question.every.0),
            open: None,
            received: Vec::new(),
            state: Vec::new(),
        };
        (1..).zip(questions).map(new).collect()
    }

    /// Before a turn: asks, or gives up, if it is time for that.
    pub(crate) fn before(&mut self, machine: &mut Own, now: u64) -> Result<(), StartError> {
        if now < self.due {
            return Ok(());
        }
        if self.open.is_some() {
            self.end(machine, now, false);
            return Ok(());
        }
        self.due = now.saturating_add(self.question.timeout.0);
        self.open = Some(match &self.question.way {
            Way::Command(command) => {
                Open::Helper(machine.start_helper(command).inspect(|&it| machine.mark_as_probe(it))?)
            }
            &Way::Port { port, .. } => {
                let drawn = machine.world.draw(Draw::Connection { peer: machine.world.sockets.me(), port });
                let sockets = &mut machine.world.sockets;
                let is_near = sockets.listened().any(|listener| listener == (port, false));
                let to =
                    if is_near { (Ipv4Addr::LOCALHOST, port).into() } else { sockets.address_of(sockets.me(), port) };
                sockets.open(self.socket, Family::V4, true, false);
                // How it goes shows later.
                let _ = sockets.connect(self.socket, to, sockets.me(), drawn);
                Open::Socket(0)
            }
        });
        Ok(())
    }

    /// After a turn: goes on with the question. Returns whether the machine has more to do because of that.
    pub(crate) fn after(&mut self, machine: &mut Own, now: u64) -> bool {
        let before = self.received.len();
        let is_answered = match self.open {
            None => return false,
            Some(Open::Socket(sent)) => self.talk(machine, sent),
            Some(Open::Helper(helper)) => {
                let (printed, has_succeeded) = machine.poll_helper(helper);
                self.received.extend(printed);
                has_succeeded
            }
        };
        let (has_read, is_errand) = (self.received.len() > before, matches!(self.open, Some(Open::Helper(_))));
        match is_answered {
            _ if self.received.len() > LONGEST => self.end(machine, now, false),
            Some(is_answered) => self.end(machine, now, is_answered),
            None => return has_read && is_errand,
        }
        is_errand
    }

    /// Sends and receives what it can. Once it is over, returns whether there is an answer.
    fn talk(&mut self, machine: &mut Own, sent: usize) -> Option<bool> {
        let Way::Port { request, is_http, .. } = &self.question.way else { return Some(false) };
        let sockets = &mut machine.world.sockets;
        if sent < request.len() && sockets.ready(self.socket) & libc::EPOLLOUT as u32 != 0 {
            match sockets.write(self.socket, &request[sent..]) {
                Ok(count) => self.open = Some(Open::Socket(sent + count)),
                Err(Failure::Wait) => {}
                Err(Failure::Error(_)) => return Some(false),
            }
        }
        let before = self.received.len();
        let is_closed = loop {
            let mut bytes = vec![0; sockets.unread(self.socket).max(1)];
            match sockets.read(self.socket, &mut bytes, false) {
                Ok((0, _)) | Err(Failure::Error(_)) => break true,
                Ok((count, _)) => self.received.extend(&bytes[..count]),
                Err(Failure::Wait) if self.received.len() == before => return None,
                Err(Failure::Wait) => break false,
            }
        };
        if !is_http {
            return is_closed.then_some(!self.received.is_empty());
        }
        match http::parse(&self.received, is_closed) {
            Ok(Some((http::Response { body, .. }, _))) => {
                self.received = body;
                Some(true)
            }
            Ok(None) if !is_closed => None,
            _ => Some(false),
        }
    }

    /// Ends the question. What is new in the state is a fact.
    fn end(&mut self, machine: &mut Own, now: u64, is_answered: bool) {
        self.withdraw(machine);
        let (Question { name, every, .. }, answer) = (&self.question, std::mem::take(&mut self.received));
        let state = if is_answered {
            self.question.state_in(&answer, &machine.world.log.secrets)
        } else {
            vec![Fact::new(&unanswered(name), Vec::new())]
        };
        let mut known: BTreeSet<&Fact> = self.state.iter().collect();
        machine.world.log.facts.extend(state.iter().filter(|fact| known.insert(fact)).map(|fact| fact.clone().into()));
        (self.state, self.due) = (state, now.saturating_add(every.0));
    }

    /// Gives back what the question has on its machine.
    pub(crate) fn withdraw(&mut self, machine: &mut Own) {
        match self.open.take() {
            Some(Open::Socket(_)) => _ = machine.world.sockets.close(self.socket),
            Some(Open::Helper(helper)) => machine.stop_helper(helper),
            None => {}
        }
    }

    /// Adds the state, as far as a person would read it.
    pub(crate) fn describe(&self, fields: &mut fmt::DebugStruct<'_, '_>) {
        const SHOWN: usize = 10;
        let mut shown: Vec<String> = self.state.iter().take(SHOWN).map(|fact| format!("{fact:?}")).collect();
        shown.extend((self.state.len() > SHOWN).then(|| format!("and {} more", self.state.len() - SHOWN)));
        fields.field(&self.question.name, &format_args!("[{}]", shown.join(", ")));
    }
}
