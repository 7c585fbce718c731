//! Where the lines of a program go: to nodes, services and clients.

use seedstorm_base::ids::{ClientId, NodeId, OpId};
use seedstorm_base::time::Span;
use seedstorm_kernel::runner::give_up;
use seedstorm_kernel::scenario::ScenarioError;
use seedstorm_model::process::Io;
use serde_json::Value;

use super::{Host, Hosting};
use crate::message::{Complaint, Envelope, Fact, Message};
use crate::rpc::{self, Ending, Reply};
use crate::service::{self, SERVICES};
use crate::settings::Config;

/// How long a message of a node to itself takes.
const LOOPBACK: Span = Span::ms(1);

/// How many lines and bytes a node may print in a second.
const MOST_LINES: u64 = 50_000;
const MOST_BYTES: usize = 64 << 20;

pub(super) const ENDLESS: &str = "the output of a node never ends";

/// What a node has printed in the second that has begun last.
#[derive(Default)]
pub(super) struct Flow {
    ends: u64,
    lines: u64,
    bytes: usize,
}

impl Flow {
    fn add(&mut self, line: &str, now: u64) -> Result<(), Complaint> {
        if now >= self.ends {
            *self = Self { ends: now + Span::secs(1).0, ..Self::default() };
        }
        (self.lines, self.bytes) = (self.lines + 1, self.bytes + line.len());
        if self.lines <= MOST_LINES && self.bytes <= MOST_BYTES {
            return Ok(());
        }
        let says = format!(
            "a node may send {MOST_LINES} messages and {} MiB in a second; look for a loop, or for a message that is \
             passed on although it is known",
            MOST_BYTES >> 20
        );
        Err(Complaint::new(ENDLESS, line, says))
    }
}

/// What a name stands for.
enum Party {
    Node(NodeId),
    Client(ClientId),
    Service,
}

impl Party {
    fn named(name: &str, config: &Config) -> Option<Self> {
        let number = |letter: char, count: u32| {
            let digits = name.strip_prefix(letter).filter(|it| *it == "0" || !it.starts_with(['0', '+']))?;
            digits.parse().ok().filter(|&number: &u32| number < count)
        };
        let node = number('n', config.nodes).map(|node| Self::Node(NodeId(node)));
        let client = || number('c', config.load.clients + config.nodes).map(|client| Self::Client(ClientId(client)));
        node.or_else(client).or_else(|| SERVICES.contains(&name).then_some(Self::Service))
    }
}

impl Host {
    pub(super) fn pass_on<P: Hosting>(&mut self, line: &str, io: &mut Io<'_, P>) -> Result<(), Complaint> {
        self.flow.add(line, io.now().0)?;
        let (config, envelope) = (io.config(), Envelope::parse(line)?);
        let unknown = |kind| {
            let (last, services) = (NodeId(config.nodes - 1), SERVICES.join(", "));
            let says = format!(
                "src is the node_id of init; dest is a node from n0 to {last}, the src of a request, or one of {services}"
            );
            Complaint::new(kind, line, says)
        };
        Party::named(&envelope.src, config)
            .ok_or_else(|| unknown("a node sent a message from a name that does not exist"))?;
        match Party::named(&envelope.dest, config) {
            None => return Err(unknown("a node sent a message to a name that does not exist")),
            Some(Party::Client(client)) => return self.answer(client, (&envelope, line), io),
            Some(Party::Node(node)) if node == io.me() => {
                self.own.push_back((io.now().0 + LOOPBACK.0, Message::new(&envelope, line)));
            }
            Some(Party::Node(node)) => {
                io.send(node, Message::new(&envelope, line));
                self.has_asked_peer = true;
                std::mem::take(&mut self.held[1]).iter().for_each(|message| self.tell(message, io));
            }
            Some(Party::Service) if !config.has_services => {
                let write = format!(r#"{{ "node": {}, "service": 1 }}"#, config.nodes);
                give_up(ScenarioError::new("nodes", format!("{} uses {}; write {write}", io.me(), envelope.dest)));
            }
            Some(Party::Service) => match service::check(&envelope, line) {
                Ok(()) => io.send(NodeId(config.nodes), Message::new(&envelope, line)),
                // Some libraries answer everything that they did not expect.
                Err(complaint) if envelope.body.contains_key("in_reply_to") => io.fact(Fact::Stray(complaint)),
                Err(complaint) => return Err(complaint),
            },
        }
        self.traffic.sent += 1;
        Ok(())
    }

    /// Passes a line on to a client. That ignores it unless it waits for this reply.
    fn answer<P: Hosting>(
        &mut self,
        client: ClientId,
        (envelope, line): (&Envelope, &str),
        io: &mut Io<'_, P>,
    ) -> Result<(), Complaint> {
        self.traffic.of_clients += 1;
        let (load, id) = (&io.config().load, envelope.in_reply_to());
        let awaited =
            self.setup.as_ref().filter(|setup| client == Self::own_client(io) && setup.body["msg_id"].as_u64() == id);
        if let Some(request) = awaited.map(|setup| setup.body.clone()) {
            // Maelstrom looks only at the type of the first answer.
            if request["type"] != "init" || envelope.kind() != Some("init_ok") {
                rpc::check(load.name, &request, (&envelope.body, line))?;
            }
            self.go_on(&request, io);
            return Ok(());
        }
        let last = match self.asked.get(&client) {
            _ if client.0 >= load.clients => 0,
            Some(&last) => last,
            None => u64::MAX,
        };
        let Some([n, step]) = id.filter(|&id| id <= last).and_then(|id| rpc::request_of(load.name, id)) else {
            let says = "a reply goes to the src of its request, and has that request's msg_id as its in_reply_to";
            let complaint = Complaint::new("a node sent a client a reply to no request", line, says);
            self.setup.iter_mut().for_each(|setup| setup.ignored = Some(complaint.line.clone()));
            io.fact(Fact::Stray(complaint));
            return Ok(());
        };
        let code = envelope.body.get("code").and_then(Value::as_i64);
        let ending = if envelope.kind() == Some("error") { Ending::Error(code) } else { Ending::Ok };
        io.reply(OpId { client, n }, Reply { from: io.me(), step, line: line.into(), ending });
        Ok(())
    }
}
