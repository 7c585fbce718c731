//! A node: a machine whose programs run, or clients.

use std::fmt::{self, Debug};
use std::rc::Rc;

use seedstorm_base::ids::{NodeId, OpId};
use seedstorm_base::rng::content_hash;
use seedstorm_kernel::runner::give_up;
use seedstorm_kernel::scenario::ScenarioError;
use seedstorm_machine::alarm::Alarm;
use seedstorm_machine::files::{Files, Tree};
use seedstorm_machine::hosts::Hosts;
use seedstorm_machine::net::{Segment, Sockets};
use seedstorm_model::process::{ClusterLayout, DiskError, Io, Process, WriteId};
use seedstorm_protocols::kv::{Op, Reply};

use crate::client::{Clients, Manner};
use crate::fact::Fact;
use crate::remembered::{Cause, Host, Remembered, Shortcuts};
use crate::server::Outset;
use crate::settings::{Settings, servers};

/// What all nodes of a run share.
#[derive(Debug)]
pub struct Config {
    pub(crate) settings: Settings,
    pub(crate) layout: ClusterLayout,
    pub(crate) hosts: Hosts,
}

/// What a node waits for besides messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Timer {
    /// A wait of its programs, or a segment that has to be sent again.
    Next,
}

enum Role {
    Clients(Clients),
    Server(Box<Remembered>),
}

/// A node of the cluster.
pub struct Node {
    role: Role,
    alarm: Alarm,
}

impl Node {
    /// Lets a server's programs run, or the clients go on, and passes on what they have done.
    fn turn(&mut self, cause: Cause, io: &mut Io<'_, Self>) {
        match &mut self.role {
            Role::Server(server) => server.turn(cause, &mut self.alarm, io),
            Role::Clients(clients) => {
                clients.sockets().now = io.now().0;
                match cause {
                    Cause::Message(from, segment) => clients.receive(from, segment),
                    Cause::Timer => clients.sockets().resend(),
                    Cause::Boot | Cause::Synced(_) | Cause::SyncFailed(..) => {}
                }
                self.serve_clients(io);
            }
        }
    }

    fn serve_clients(&mut self, io: &mut Io<'_, Self>) {
        let Role::Clients(clients) = &mut self.role else { return };
        clients.sockets().now = io.now().0;
        clients.go_on().into_iter().for_each(|(id, reply)| io.reply(id, reply));
        self.alarm.end_turn(&mut clients.sockets(), None, Timer::Next, io);
    }
}

impl Host for Node {
    const ALARM: Timer = Timer::Next;
}

impl Process for Node {
    type Config = Config;
    type Msg = Segment;
    type Timer = Timer;
    type Disk = Files;
    type Op = Op;
    type Reply = Reply;
    type Fact = Fact;

    fn boot(disk: &Files, io: &mut Io<'_, Self>) -> Self {
        let (Config { settings, layout, hosts }, me) = (io.config(), io.me());
        let role = if layout.group_of(me) == 0 {
            let Settings { client, sql, port, .. } = settings.clone();
            let manner = Rc::new(Manner { kind: client, sql, port, servers: servers(layout).len() });
            Role::Clients(Clients::new(manner, Sockets::new(me, layout.len()), io.choose(u64::MAX)))
        } else {
            let program = settings.program(me, layout);
            let mut program = program.unwrap_or_else(|why| give_up(ScenarioError::new("params", why.message)));
            let Shortcuts { is_plain, mut forks } = Shortcuts::current();
            program.is_plain |= is_plain;
            // What a disk has after a crash is rarely the same in two runs.
            forks.retain(|_| !program.is_plain && disk.seen == Tree::default());
            Role::Server(Box::new(Remembered::new(Outset::new(program, hosts, io), &disk.seen, forks)))
        };
        let mut node = Self { role, alarm: Alarm::default() };
        node.turn(Cause::Boot, io);
        node
    }

    fn on_message(&mut self, from: NodeId, segment: Segment, io: &mut Io<'_, Self>) {
        self.turn(Cause::Message(from, segment), io);
    }

    fn on_timer(&mut self, _: Timer, io: &mut Io<'_, Self>) {
        self.alarm.rings();
        self.turn(Cause::Timer, io);
    }

    fn on_request(&mut self, id: OpId, op: Op, io: &mut Io<'_, Self>) {
        let Role::Clients(clients) = &mut self.role else { return };
        let servers = servers(&io.config().layout);
        clients.begin(id, op, servers[io.choose(servers.len() as u64) as usize]);
        self.serve_clients(io);
    }

    fn on_synced(&mut self, upto: WriteId, io: &mut Io<'_, Self>) {
        self.turn(Cause::Synced(upto), io);
    }

    fn handles_disk_errors(&self) -> bool {
        true
    }

    fn on_sync_failed(&mut self, failed: WriteId, error: DiskError, io: &mut Io<'_, Self>) {
        self.turn(Cause::SyncFailed(failed, error), io);
    }

    fn fingerprint(&self) -> Option<u64> {
        match &self.role {
            Role::Clients(..) => None,
            Role::Server(server) => Some(server.fingerprint()),
        }
    }

    fn fact_kind(fact: &Fact) -> u32 {
        content_hash(&fact.name) as u32
    }

    const OUTLIVED_BY_MACHINE: bool = true;

    fn last_messages(&mut self) -> Vec<(NodeId, Segment)> {
        match &mut self.role {
            Role::Clients(clients) => {
                clients.sockets().close_all();
                clients.sockets().take_sent()
            }
            Role::Server(server) => {
                server.running().kill();
                server.running().sockets().take_sent()
            }
        }
    }

    fn answer_for_dead(segment: &Segment) -> Option<Segment> {
        segment.answer_for_dead()
    }
}

impl Debug for Node {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut fields = f.debug_struct("Node");
        match &self.role {
            Role::Clients(clients) => _ = fields.field("sockets", &*clients.sockets()),
            Role::Server(server) => server.server().into_iter().for_each(|server| server.describe(&mut fields)),
        }
        fields.finish()
    }
}
