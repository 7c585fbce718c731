//! Makes the client of a node, and connects it to the simulator.

use std::fmt::DebugStruct;
use std::rc::Rc;

use seedstorm_application::event::Order;
use seedstorm_application::secrets::Secrets;
use seedstorm_application::settings::ClientKind;
use seedstorm_base::ids::OpId;
use seedstorm_base::rng::{RngKey, Seed};
use seedstorm_base::time::Span;
use seedstorm_kv::kv::Reply;
use seedstorm_machine::files::Files;
use seedstorm_machine::net::{Sent, Sockets};
use seedstorm_model::process::Io;
use seedstorm_model::process::os::Strike;

use super::boot_cache::{CachedServer, Cause};
use super::{Config, Node, Role, Timer, id_offset, invalid, shared_forks};
use crate::clients::adapters::{
    Driver, Endpoints, Mail, Network, Processes, Requests, Transactions, Transport, Wire, WireAdapter,
};
use crate::clients::built_in::BuiltInClients;
use crate::clients::cluster::adapter::Adapter;
use crate::clients::cluster::{Setup, StoreClients};
use crate::clients::programs::ClientPrograms;
use crate::clients::records::Records;
use crate::clients::{Client, ProbeStep, Progress};
use crate::launch::placeholders::Placement;
use crate::launch::program::Program;
use crate::launch::programs;
use crate::server::talker::Talker;
use crate::server::{BootParams, Server};

/// Makes the kind of client that the settings name.
pub(super) fn boot(disk: &Files, io: &mut Io<'_, Node>) -> Role {
    let (Config { settings, layout, script, workload, .. }, cluster, node) =
        (io.config(), io.config().cluster(), io.me());
    let placement = &Placement { node, layout, moves: io.conditions().moves };
    let program = programs::of_clients(settings, placement).unwrap_or_else(|why| invalid(why));
    let commands = programs::of_requests(settings, placement).unwrap_or_else(|why| invalid(why));
    let servers = Endpoints::new(cluster, node, settings);
    let store = |adapter: Box<dyn Adapter>| {
        let named = |server| (server, cluster.application.service(server).name.clone());
        let setup = Setup {
            servers: settings.server_nodes(layout).into_iter().map(named).collect(),
            rank: cluster.application.service(node).index,
            hides_route: settings.client.hides_route(),
            has_local_reads: settings.has_local_reads(),
        };
        StoreClients::new(setup, adapter, workload, settings.rehearsal.as_deref().cloned())
    };
    match (&settings.client, program) {
        (ClientKind::Program(command), Some(program)) if settings.tests_store() => {
            let mail = Rc::new(Mail::default());
            let driver = Driver::new(command, servers, Secrets::of(settings), workload, Rc::clone(&mail));
            let clients = Box::new(store(Box::new(driver)));
            Role::Clients(Platform::Shared(Box::new(shared_machine(program, disk, io)), mail), clients)
        }
        (_, Some(program)) => on_machine(program, disk, io, ClientPrograms::default()),
        (ClientKind::Requests(requests), _) if !commands.is_empty() => {
            let (program, processes) = Processes::new(commands);
            let adapter = Requests::new(requests, Transport::Commands(processes), servers, settings);
            on_machine(program, disk, io, store(Box::new(adapter)))
        }
        (ClientKind::Requests(requests), _) => {
            on_sockets(io, |it| store(Box::new(Requests::new(requests, Transport::Sockets(it), servers, settings))))
        }
        (ClientKind::Transactions(client), _) => {
            on_sockets(io, |it| store(Box::new(Transactions::new(it, client, servers, Secrets::of(settings)))))
        }
        _ if settings.tests_store() => {
            on_sockets(io, |it| store(Box::new(WireAdapter::new(Wire::new(it, cluster, settings, script), servers))))
        }
        _ => on_sockets(io, |network| BuiltInClients::new(Wire::new(network, cluster, settings, script))),
    }
}

fn on_machine(program: Program, disk: &Files, io: &mut Io<'_, Node>, client: impl Client + 'static) -> Role {
    let machine = Talker::machine(program, &io.config().cluster().hosts, disk, io);
    Role::Clients(Platform::Machine(Box::new(machine)), Box::new(client))
}

/// A machine on which the program does not run yet, and whose boot the runs share.
fn shared_machine(mut program: Program, disk: &Files, io: &mut Io<'_, Node>) -> CachedServer {
    program.is_idle = true;
    program.command.container.id_offset = id_offset(io.me(), disk);
    let forks = shared_forks(&mut program, disk);
    CachedServer::new(BootParams::new(program, &io.config().cluster().hosts, disk, io), &disk.seen, forks)
}

fn on_sockets<C: Client + 'static>(io: &Io<'_, Node>, make: impl FnOnce(Rc<Network>) -> C) -> Role {
    let (config, cluster) = (io.config(), io.config().cluster());
    let mut sockets = Sockets::new(io.me(), config.layout.len());
    if cluster.is_client_on_localhost(io.me()) {
        sockets.set_topology(cluster.hosts.topology());
    }
    let network = Rc::new(Network::new(sockets, cluster.hosts.clone(), Secrets::of(&config.settings)));
    Role::Clients(Platform::Sockets(Rc::clone(&network)), Box::new(make(network)))
}

/// What a client runs on.
pub(super) enum Platform {
    /// Only sockets, which the client uses directly.
    Sockets(Rc<Network>),
    /// A machine, on which the client starts programs.
    Machine(Box<Server>),
    /// The same, but the client talks to its programs only by mail, so that an earlier run can be played back.
    Shared(Box<CachedServer>, Rc<Mail>),
}

impl Platform {
    pub(super) fn machine(&self) -> Option<&Server> {
        match self {
            Self::Sockets(_) => None,
            Self::Machine(machine) => Some(machine),
            Self::Shared(machine, _) => machine.server(),
        }
    }

    /// The machine, if the client uses it directly.
    pub(super) fn machine_mut(&mut self) -> Option<&mut Server> {
        if let Self::Machine(machine) = self { Some(machine) } else { None }
    }

    /// The machine, which is not played back from now on.
    pub(super) fn running(&mut self) -> Option<&mut Server> {
        if let Self::Shared(machine, _) = self { Some(machine.running()) } else { self.machine_mut() }
    }

    pub(super) fn time_ahead(&self) -> Option<Span> {
        if let Self::Shared(machine, _) = self {
            Some(machine.time_ahead)
        } else {
            self.machine().map(Server::time_ahead)
        }
    }

    pub(super) fn fingerprint(&self) -> Option<u64> {
        if let Self::Shared(machine, _) = self {
            Some(machine.fingerprint())
        } else {
            self.machine().map(Server::fingerprint)
        }
    }

    /// Closes all connections. Returns the segments that this sends.
    pub(super) fn kill(&mut self) -> Sent {
        if let Self::Sockets(network) = self {
            let mut sockets = network.sockets.borrow_mut();
            sockets.close_all();
            return sockets.take_last_sent();
        }
        let Some(machine) = self.running() else { return Sent::new() };
        machine.kill();
        machine.sockets().take_last_sent()
    }

    /// Applies a fault, and returns whether it had an effect.
    pub(super) fn strike(&mut self, strike: &Strike) -> bool {
        match (self, strike) {
            (Self::Sockets(network), &Strike::Reset { ref peers, silent, odds, drawn }) => {
                network.sockets.borrow_mut().reset(peers, silent, odds, drawn)
            }
            (Self::Sockets(_), _) => false,
            (Self::Machine(machine), _) => machine.strike(strike),
            (Self::Shared(machine, _), _) => machine.strike(strike),
        }
    }

    pub(super) fn describe(&self, fields: &mut DebugStruct<'_, '_>) {
        match self {
            Self::Sockets(network) => _ = fields.field("sockets", &*network.sockets.borrow()),
            Self::Machine(_) | Self::Shared(..) => self.machine().into_iter().for_each(|it| it.describe(fields)),
        }
    }
}

impl Node {
    /// Lets the clients go on, and passes on what they have done.
    pub(super) fn serve_clients(&mut self, cause: Cause, io: &mut Io<'_, Self>) {
        let Self { role: Role::Clients(platform, client), alarm, records, volumes, .. } = self else { return };
        if let Cause::Orders(orders) = &cause {
            for &order in orders.iter().filter(|order| matches!(order, Order::Start | Order::Store(_))) {
                client.on_order(order, RngKey::new(Seed(io.choose(u64::MAX))).stream());
            }
        }
        let (now, conditions) = (io.now().0, io.conditions());
        match platform {
            Platform::Shared(machine, mail) => {
                client.before_programs(now, None, records);
                let cause = if matches!(cause, Cause::Orders(_)) { Cause::Orders(Vec::new()) } else { cause };
                let (events, next_turn) = machine.talk(cause, mail.orders.take(), (alarm, volumes), io);
                mail.events.replace(events);
                let progress = client.go_on(now, None, records);
                alarm.send(Sent::new(), next_turn.into_iter().chain(progress.wakes_at).min(), Timer::Next, io);
                pass_on(progress, records, io);
            }
            Platform::Sockets(network) => {
                let sockets = || network.sockets.borrow_mut();
                sockets().begin_turn(now, &conditions);
                match cause {
                    // Only a socket that listens draws a number.
                    Cause::Message(from, segment) => sockets().receive(from, segment, || 0),
                    Cause::Timer => sockets().resend(),
                    Cause::Boot | Cause::Orders(_) | Cause::Synced(_) | Cause::SyncFailed(..) => {}
                }
                sockets().bound_ports = volumes.borrow_mut().sockets.take_news(io.me()).ports;
                let is_paused = conditions.paused.is_some();
                let progress = if is_paused { Progress::default() } else { client.go_on(now, None, records) };
                let wakes_at = progress.wakes_at;
                pass_on(progress, records, io);
                alarm.end_turn(&mut sockets(), wakes_at, Timer::Next, io);
            }
            Platform::Machine(machine) => {
                machine.world().begin_turn(now, &conditions);
                match cause {
                    Cause::Boot | Cause::Orders(_) => {}
                    Cause::Message(from, segment) => machine.receive(from, segment, io),
                    Cause::Timer => machine.sockets().resend(),
                    Cause::Synced(upto) => machine.synced(upto),
                    Cause::SyncFailed(write, error) => machine.sync_failed(write, error, now),
                }
                machine.update_sockets(volumes.borrow_mut().sockets.take_news(io.me()));
                client.before_programs(now, Some(machine), records);
                let programs_wake_at = machine.turn(io);
                client.after_programs(machine);
                volumes.borrow_mut().publish(io.me(), machine.publish_volumes());
                let progress = client.go_on(now, Some(machine), records);
                for fact in machine.take_node_facts().into_iter().chain(progress.facts) {
                    fact.report(io);
                }
                let wakes_at = programs_wake_at.into_iter().chain(progress.wakes_at).min();
                alarm.end_turn(machine.sockets(), wakes_at, Timer::Next, io);
                reply(progress.replies, records, io);
            }
        }
    }
}

fn pass_on(progress: Progress, records: &mut Records, io: &mut Io<'_, Node>) {
    progress.facts.into_iter().for_each(|fact| fact.report(io));
    for step in progress.probes {
        match step {
            ProbeStep::Invoked(id, op) => io.invoke(id, op),
            ProbeStep::Returned(id, reply) => io.returned(id, reply),
        }
    }
    reply(progress.replies, records, io);
}

fn reply(replies: Vec<(OpId, Reply)>, records: &mut Records, io: &mut Io<'_, Node>) {
    for (id, reply) in replies {
        records.reply(id, &reply);
        io.reply(id, reply);
    }
}
