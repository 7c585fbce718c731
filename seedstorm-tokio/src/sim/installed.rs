//! Servers and clients that are installed programs, and not a part of this one.

use std::fmt;

use seedstorm::process::os::Strike;
use seedstorm::process::{DiskError, Io, NodeId, OpId, RandomSource, Span, WriteId};
use seedstorm::property::Evidence;
use seedstorm::protocol::kv::{Op, Reply};
use seedstorm_machine::attempts::Attempts;
use seedstorm_machine::files::Files;
use seedstorm_machine::net::{Segment, Sent, Sockets};
use seedstorm_program::{ClientPrograms, Server, Talker};

use crate::sim::node::{Fact, Node, Resident, Shown};
use crate::sim::own::{self, Report};
use crate::sim::service::Cluster;
use crate::sim::{process, protocol};

pub(crate) struct Installed {
    server: Server,
    clients: ClientPrograms,
    attempts: Attempts,
    /// Those of this turn.
    replies: Vec<(OpId, Reply)>,
}

/// What a server has said, whose type this process does not know.
struct Text(String);

impl fmt::Debug for Text {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl Installed {
    /// Starts the machine of a node. Returns `None` if the service has no program for it.
    pub(crate) fn boot(cluster: &Cluster, disk: &Files, io: &mut Io<'_, Node>) -> Option<Self> {
        let config = io.config();
        let with = |server| Self {
            server,
            clients: ClientPrograms::default(),
            attempts: Attempts::default(),
            replies: Vec::new(),
        };
        let program = match &config.service.program {
            _ if io.layout().group_of(io.me()) == 0 => {
                let program = config.service.client_program.as_ref()?(cluster.clone()).with_own_files();
                return Some(with(Talker::machine(program, &config.hosts, disk, io)));
            }
            Some(program) => program(cluster.clone()),
            None if config.service.has_processes => {
                own::program(protocol::current_address(), io.layout(), io.me(), config.bug)
            }
            None => return None,
        };
        Some(with(Server::boot(program, &config.hosts, disk, io)))
    }
}

impl Resident for Installed {
    fn with_sockets(&mut self, act: &mut dyn FnMut(&mut Sockets)) {
        act(self.server.sockets());
    }

    fn receive(&mut self, from: NodeId, segment: Segment, io: &Io<'_, Node>) {
        self.server.receive(from, segment, io);
    }

    fn request(&mut self, id: OpId, op: Op, io: &mut Io<'_, Node>) {
        let servers = io.layout().groups()[1].members.clone();
        let server = NodeId(servers.start + self.attempts.random_for(id, io).below(servers.len() as u64) as u32);
        self.server.sockets().begin_turn(io.now().0, &io.conditions());
        self.clients.begin(&mut self.server, (id, op), (server, 0));
    }

    fn synced(&mut self, upto: WriteId) {
        self.server.synced(upto);
    }

    fn handles_disk_errors(&self) -> bool {
        true
    }

    fn sync_failed(&mut self, failed: WriteId, error: DiskError, now: u64) {
        self.server.sync_failed(failed, error, now);
    }

    fn turn(&mut self, shown: &mut Shown, io: &mut Io<'_, Node>) -> Option<u64> {
        let wakes_at = self.server.turn(io);
        process::record_passages(self.server.take_passages());
        self.replies = self.clients.replies(&mut self.server);
        if self.server.take_restart() {
            *shown = Shown::new(io.config());
        }
        self.server.take_facts().into_iter().for_each(|fact| io.fact(Fact::new(fact)));
        for report in self.server.take_reports() {
            match serde_json::from_slice(&report) {
                Ok(Report::Fact(text)) => io.fact(Fact::new(Text(text))),
                Ok(Report::Raft(event)) => shown.report(&event, io),
                Err(_) => {}
            }
        }
        wakes_at
    }

    fn finish(&mut self, io: &mut Io<'_, Node>) {
        self.replies.drain(..).for_each(|(id, reply)| io.reply(id, reply));
        self.server.finish(io);
    }

    fn signal(&mut self, strike: &Strike) -> bool {
        self.server.strike(strike)
    }

    fn kill(&mut self) -> Sent {
        self.server.kill();
        self.server.sockets().take_last_sent()
    }

    fn time_ahead(&self) -> Option<Span> {
        Some(self.server.time_ahead())
    }

    fn fingerprint(&self) -> Option<u64> {
        Some(self.server.fingerprint())
    }

    fn refusal(&self) -> Option<Evidence> {
        self.server.refusal()
    }

    fn last_error(&self) -> Option<String> {
        self.server.last_error()
    }

    fn describe(&self, fields: &mut fmt::DebugStruct<'_, '_>) {
        self.server.describe(fields);
    }
}
