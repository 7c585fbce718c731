//! A machine with the user's program: what that is told, and where its lines go.

mod lines;

use std::collections::{BTreeMap, VecDeque};
use std::fmt;

use seedstorm_base::ids::{ClientId, NodeId, OpId};
use seedstorm_base::time::Span;
use seedstorm_machine::alarm::outgoing;
use seedstorm_machine::files::Files;
use seedstorm_machine::syncs::RESTARTS_AFTER;
use seedstorm_model::process::{Io, Process};
use seedstorm_program::{Exit, Server, Talker};
use serde_json::{Value, json};

use crate::message::{Complaint, EXITED_AT_START, Fact, Message, Traffic};
use crate::rpc::{self, Ending, Op, Purpose, Reply};
use crate::settings::{Config, Name};

/// How long a node may take to answer `init` and `topology`.
const PATIENCE: Span = Span::secs(10);

/// The timer for all that a host waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Next;

/// A node that has a host.
pub(crate) trait Hosting:
    Process<Config = Config, Msg = Message, Timer = Next, Disk = Files, Reply = Reply, Fact = Fact>
{
}

/// A request with which a node is set up.
struct Setup {
    body: Value,
    /// When its answer must be there.
    due: u64,
    /// The last line of the node that has reached no client.
    ignored: Option<String>,
}

pub(crate) struct Host {
    pub(crate) server: Server,
    /// `None` while it waits to be started.
    talker: Option<Talker>,
    pub(crate) is_ready: bool,
    starts_at: Option<u64>,
    armed: Option<u64>,
    /// The request that it has to answer before it gets any others.
    setup: Option<Setup>,
    /// What has come meanwhile: from clients, and from other nodes. Once it asks those itself, it hears them.
    held: [Vec<Message>; 2],
    has_asked_peer: bool,
    /// Its messages to itself, each with its arrival.
    own: VecDeque<(u64, Message)>,
    /// The last `msg_id` of each of its own clients.
    asked: BTreeMap<ClientId, u64>,
    /// How many lines it was told.
    told: u64,
    flow: lines::Flow,
    pub(crate) traffic: Traffic,
}

impl Host {
    pub(crate) fn boot<P: Hosting>(disk: &Files, io: &mut Io<'_, P>) -> Self {
        let Config { program, hosts, .. } = io.config();
        let server = Talker::machine(program.clone(), hosts, disk, io);
        // Programs make identifiers and seeds of the time, so no two start in the same millisecond.
        let starts_at = Some(io.now().0 + u64::from(io.me().0) * Span::ms(2).0 + io.choose(Span::us(500).0));
        let (talker, is_ready, armed, setup, held, has_asked_peer) = Default::default();
        let (own, asked, told, flow, traffic) = Default::default();
        Self {
            server,
            talker,
            is_ready,
            starts_at,
            armed,
            setup,
            held,
            has_asked_peer,
            own,
            asked,
            told,
            flow,
            traffic,
        }
    }

    fn start<P: Hosting>(&mut self, io: &Io<'_, P>) {
        (self.talker, self.starts_at) = (Some(Talker::start(&mut self.server)), None);
        let names: Vec<String> = (0..io.config().nodes).map(|node| NodeId(node).to_string()).collect();
        self.set_up(json!({ "type": "init", "msg_id": 1, "node_id": io.me().to_string(), "node_ids": names }), io);
    }

    /// The client that sets this node up, and does nothing else.
    fn own_client<P: Hosting>(io: &Io<'_, P>) -> ClientId {
        ClientId(io.config().load.clients + io.me().0)
    }

    fn set_up<P: Hosting>(&mut self, body: Value, io: &Io<'_, P>) {
        self.traffic.of_clients += 1;
        self.tell(&Message::of(&Self::own_client(io).to_string(), &io.me().to_string(), &body), io);
        self.setup = Some(Setup { body, due: io.now().0 + PATIENCE.0, ignored: None });
    }

    /// It has answered this request.
    fn go_on<P: Hosting>(&mut self, answered: &Value, io: &mut Io<'_, P>) {
        let &Config { nodes, ref load, .. } = io.config();
        if answered["type"] == "init" && load.name == Name::Broadcast {
            let name = |node: u32| NodeId(node).to_string();
            let near = |node: u32| load.topology.neighbours(node, nodes).into_iter().map(name).collect();
            let topology: BTreeMap<String, Vec<String>> = (0..nodes).map(|node| (name(node), near(node))).collect();
            return self.set_up(json!({ "type": "topology", "msg_id": 2, "topology": topology }), io);
        }
        (self.setup, self.is_ready) = (None, true);
        io.fact(Fact::Ready);
        std::mem::take(&mut self.held).iter().rev().flatten().for_each(|message| self.tell(message, io));
    }

    fn tell<P: Hosting>(&mut self, message: &Message, io: &Io<'_, P>) {
        let id = self.told * u64::from(io.config().nodes) + u64::from(io.me().0);
        self.told += 1;
        self.talker.iter().for_each(|talker| talker.tell(&mut self.server, &message.numbered(id)));
    }

    pub(crate) fn receive<P: Hosting>(&mut self, from: NodeId, message: Message, io: &mut Io<'_, P>) {
        self.traffic.received += 1;
        if !self.is_ready && !self.has_asked_peer && from.0 < io.config().nodes {
            return self.held[1].push(message);
        }
        self.tell(&message, io);
        self.turn(io);
    }

    pub(crate) fn request<P: Hosting>(&mut self, id: OpId, op: &Op, io: &mut Io<'_, P>) {
        if op.purpose == Purpose::Local {
            return io.reply(id, Reply { from: io.me(), step: 0, line: "".into(), ending: Ending::Ok });
        }
        let (mut body, msg_id) = (op.body(), rpc::msg_id(io.config().load.name, id, op.step()));
        body["msg_id"] = msg_id.into();
        self.asked.insert(id.client, msg_id);
        self.traffic.of_clients += 1;
        let message = Message::of(&id.client.to_string(), &io.me().to_string(), &body);
        if !self.is_ready {
            return self.held[0].push(message);
        }
        self.tell(&message, io);
        self.turn(io);
    }

    pub(crate) fn ring<P: Hosting>(&mut self, io: &mut Io<'_, P>) {
        let now = io.now().0;
        // The time of a pause does not count.
        let late = self.armed.take().map_or(0, |at| now.saturating_sub(at));
        self.setup.iter_mut().filter(|_| late > Span::ms(1).0).for_each(|setup| setup.due = now + PATIENCE.0);
        self.server.sockets().now = now;
        self.server.sockets().resend();
        if self.starts_at.is_some_and(|at| at <= now) {
            self.start(io);
        }
        while let Some((_, message)) = self.own.front().filter(|(at, _)| *at <= now).cloned() {
            self.own.pop_front();
            self.traffic.received += 1;
            self.tell(&message, io);
        }
        self.turn(io);
    }

    /// Lets the program run until it has nothing more to do now, and passes on what it has done.
    pub(crate) fn turn<P: Hosting>(&mut self, io: &mut Io<'_, P>) {
        let wakes_at = match self.work(io) {
            Ok(wakes_at) => wakes_at,
            Err(complaint) => return io.fact(Fact::Breach(complaint)),
        };
        // Its sockets reach only its own machine.
        let now = io.now().0;
        let (_, wakes_at) = outgoing(self.server.sockets(), (now, wakes_at), || io.choose(u64::MAX));
        let waits = [wakes_at, self.starts_at, self.setup.as_ref().map(|it| it.due), self.own.front().map(|it| it.0)];
        let next = waits.into_iter().flatten().min();
        if std::mem::replace(&mut self.armed, next) != next {
            match next {
                Some(at) => io.arm(Next, Span(at.saturating_sub(now))),
                None => io.disarm(Next),
            }
        }
    }

    fn work<P: Hosting>(&mut self, io: &mut Io<'_, P>) -> Result<Option<u64>, Complaint> {
        loop {
            let (told, wakes_at) = (self.told, self.server.turn(io));
            for mut logged in self.server.take_facts() {
                io.fact(Fact::Log(logged.values.pop().unwrap_or_default()));
            }
            let lines = self.talker.as_mut().map(|talker| talker.lines(&mut self.server));
            lines.iter().flatten().try_for_each(|line| self.pass_on(line, io))?;
            self.check(io.now().0)?;
            if self.told == told {
                return Ok(wakes_at);
            }
        }
    }

    /// Checks that the program still runs, ends its lines, and has answered in time.
    fn check(&mut self, now: u64) -> Result<(), Complaint> {
        let Some(talker) = &self.talker else { return Ok(()) };
        let begun = || String::from_utf8_lossy(talker.begun());
        if talker.begun().len() > Talker::LONGEST {
            let says = format!("each message ends with a newline; a line may have {} MiB", Talker::LONGEST >> 20);
            return Err(Complaint::new(lines::ENDLESS, &begun(), says));
        }
        match (talker.end(&mut self.server), &self.setup) {
            (Some(_), _) if self.server.excuses_end(now) => {
                self.talker.take().into_iter().for_each(|talker| talker.stop(&mut self.server));
                (self.starts_at, self.setup, self.held) = (Some(now + RESTARTS_AFTER), None, Default::default());
                (self.is_ready, self.has_asked_peer) = (false, false);
                Ok(())
            }
            (Some(how), _) => {
                let says = "a node reads standard input until the test is over".to_owned();
                let is_at_start = !self.is_ready && talker.exit(&mut self.server).is_some_and(Exit::is_error_code);
                let kind = if is_at_start { EXITED_AT_START } else { "a node has ended" };
                Err(Complaint { kind, line: format!("it {how}"), says })
            }
            (None, Some(Setup { body, due, ignored })) if *due <= now => {
                let (kind, id) = (body["type"].as_str().unwrap_or_default(), &body["msg_id"]);
                let says = format!(
                    r#"within {PATIENCE}, a node answers {kind} with {{"type": "{kind}_ok", "in_reply_to": {id}}}, ends the line with a newline, and flushes standard output"#
                );
                let unfinished = Some(begun()).filter(|it| !it.is_empty()).map(|it| format!("without a newline: {it}"));
                let line = unfinished.or_else(|| ignored.clone()).unwrap_or_else(|| "nothing".to_owned());
                Err(Complaint::new("a node has not answered when it was set up", &line, says))
            }
            _ => Ok(()),
        }
    }

    pub(crate) fn describe(&self, fields: &mut fmt::DebugStruct<'_, '_>) {
        fields.field("is_ready", &self.is_ready);
        self.server.describe(fields);
    }
}
