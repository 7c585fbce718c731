//! A node: a machine whose programs run, or clients.

pub(crate) mod boot_cache;
mod store_clients;

use std::cell::RefCell;
use std::fmt::{self, Debug};
use std::rc::Rc;

use seedstorm_application::event::Order;
use seedstorm_application::secrets::Secrets;
use seedstorm_application::settings::Settings;
use seedstorm_application::spec::{self, Naming, SERVER_GROUP, StartUp};
use seedstorm_base::ids::{NodeId, OpId};
use seedstorm_base::rng::{RandomSource, RngKey, Seed, content_hash};
use seedstorm_base::time::Span;
use seedstorm_kernel::runner::give_up;
use seedstorm_kernel::scenario::ScenarioError;
use seedstorm_kv::kv::{Op, Reply};
use seedstorm_machine::alarm::Alarm;
use seedstorm_machine::attempts::Attempts;
use seedstorm_machine::files::{Files, Tree, is_in};
use seedstorm_machine::net::{Segment, Sockets};
use seedstorm_model::process::capture::{ExportedFile, Packet};
use seedstorm_model::process::computer::Computer;
use seedstorm_model::process::os::{MessagePlace, Moves, Strike};
use seedstorm_model::process::{ClusterLayout, DiskError, Io, MonotonicTime, Process, WriteId};
use seedstorm_model::property::Evidence;
use seedstorm_model::protocol::ParamError;
use seedstorm_operations::{Judged, Judgement, Params};
use seedstorm_supervisor::Machine;

use crate::clients::client::store::Progress;
use crate::clients::client::{ClientConfig, Clients};
use crate::clients::programs::ClientPrograms;
use crate::clients::records::Records;
use crate::clients::script::Script;
use crate::context::RunContext;
use crate::facts::fact::NodeFact;
use crate::launch::cluster::Cluster;
use crate::launch::placeholders::Placement;
use crate::launch::program::JudgedExits;
use crate::launch::programs;
use crate::node::boot_cache::{CachedServer, Cause, Host};
use crate::server::talker::Talker;
use crate::server::{BootParams, Server, TurnContext};
use crate::world::NodeWorld;
use crate::world::volumes::Volumes;

/// The configuration of a node.
#[derive(Clone, Debug)]
pub struct Config {
    /// The present settings of the node, which an upgrade may have changed.
    pub(crate) settings: Rc<Settings>,
    pub(crate) layout: ClusterLayout,
    /// What all nodes share. It is set once all have their settings.
    pub(crate) cluster: Option<Rc<Cluster>>,
    pub(crate) judgement: Judgement,
    pub(crate) script: Script,
    pub(crate) workload: Rc<Params>,
}

impl Config {
    pub(crate) fn cluster(&self) -> &Cluster {
        self.cluster.as_ref().expect("configurations are linked before they are used")
    }
}

impl Judged for Config {
    fn judgement(&self) -> &Judgement {
        &self.judgement
    }
}

/// What a node waits for besides messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Timer {
    /// A wait of its programs, or a segment that has to be sent again.
    Next,
}

enum Role {
    Clients(Clients),
    ClientPrograms(Box<Server>, ClientPrograms),
    Server(Box<CachedServer>),
    /// A machine whose program the orchestrator has not started.
    Waiting,
}

/// Only the role of a node that has been [saved](Node::save) can be cloned.
impl Clone for Role {
    fn clone(&self) -> Self {
        match self {
            Self::Server(server) => Self::Server(Box::new(server.copy())),
            Self::Waiting => Self::Waiting,
            Self::Clients(_) | Self::ClientPrograms(..) => unreachable!("clients cannot be saved"),
        }
    }
}

/// A node of the cluster. Only the simulator may clone it, because its machine must have taken a snapshot first.
#[derive(Clone)]
pub struct Node {
    role: Role,
    alarm: Alarm,
    /// What its clients know about the servers.
    pub(crate) records: Records,
    /// The instructions for its next turn.
    pub(crate) orders: Vec<Order>,
    /// The shared volumes of the run, which it gets with its first instruction.
    pub(crate) volumes: Rc<RefCell<Volumes>>,
    has_changed_volume: bool,
    attempts: Attempts,
    /// The clients of a store, which use the sockets or the machine of its role.
    store: Option<store_clients::Shared>,
}

fn invalid(why: ParamError) -> ! {
    give_up(ScenarioError::new("params", why.message))
}

impl Role {
    fn server(disk: &Files, volumes: &mut Volumes, io: &mut Io<'_, Node>) -> Self {
        let (Config { settings, layout, .. }, cluster, node) = (io.config(), io.config().cluster(), io.me());
        let placement = &Placement { node, layout, moves: io.conditions().moves };
        let mut program = programs::of_server(settings, placement).unwrap_or_else(|why| invalid(why));
        let unmoved = Placement { node, layout, moves: Moves::default() };
        let first = (placement.moves != unmoved.moves).then(|| programs::of_server(settings, &unmoved).ok()).flatten();
        program.first_identity = Some(first.as_ref().unwrap_or(&program).identity());
        program.judged_exits = match cluster.application.start_up {
            StartUp::Orchestrated => JudgedExits::All,
            StartUp::WithMachine if layout.group_of(node) == SERVER_GROUP => JudgedExits::None,
            StartUp::WithMachine => JudgedExits::Successes,
        };
        if cluster.application.naming == Naming::Containers && !settings.env.contains_key("HOSTNAME") {
            let commands = [&mut program.command].into_iter().chain(&mut program.healthcheck).chain(&mut program.tests);
            commands.for_each(|command| command.env.push(format!("HOSTNAME={}", cluster.hosts.name_of(node))));
        }
        let container = &mut program.command.container;
        container.first_image = cluster.first_images[node.index()]
            .clone()
            .filter(|first| container.image.as_ref().is_some_and(|image| image != first));
        let (is_plain, mut forks) = RunContext::with(|context| (context.is_plain, context.forks.clone()));
        program.is_plain |= is_plain;
        // What a disk has after a crash is rarely the same in two runs.
        forks.retain(|_| !program.is_plain && disk.seen == Tree::default());
        let volumes = volumes.attach(node, &program.command.container.shared);
        program.command.container.all_mounts.clone_from(&cluster.all_mounts);
        let mut params = BootParams::new(program, &cluster.hosts, disk, io);
        params.volumes = volumes;
        cluster.application.service(node).name_in_failures().clone_into(&mut params.group);
        params.choose_slot(TurnContext::of(io, false));
        Self::Server(Box::new(CachedServer::new(params, &disk.seen, forks)))
    }

    fn clients(disk: &Files, io: &mut Io<'_, Node>) -> Self {
        let (Config { settings, layout, .. }, cluster, node) = (io.config(), io.config().cluster(), io.me());
        let placement = &Placement { node, layout, moves: io.conditions().moves };
        if let Some(program) = programs::of_clients(settings, placement).unwrap_or_else(|why| invalid(why)) {
            let machine = Talker::machine(program, &cluster.hosts, disk, io);
            return Self::ClientPrograms(Box::new(machine), ClientPrograms::default());
        }
        let Settings { client, sql, plain_reads, .. } = Settings::clone(settings);
        let with_port = |server| (server, cluster.application.service(server).settings.port);
        let ports = settings.server_nodes(layout).into_iter().map(with_port).collect();
        let secrets = Secrets::of(settings);
        let (kind, sql) = (secrets.reveal_in(&client), secrets.reveal_in(&sql));
        let config = Rc::new(ClientConfig { kind, sql, ports, plain_reads, secrets });
        let mut sockets = Sockets::new(node, layout.len());
        if cluster.is_client_on_localhost(node) {
            sockets.set_topology(cluster.hosts.topology());
        }
        Self::Clients(Clients::new(config, sockets, cluster.hosts.clone(), io.config().script.values.clone()))
    }
}

impl Node {
    /// Takes a snapshot of its machine. The node can then be cloned, until the snapshot is released.
    pub(crate) fn save(&mut self) -> Result<(), String> {
        match &mut self.role {
            Role::Server(server) => server.save(),
            Role::Waiting => Ok(()),
            Role::Clients(_) | Role::ClientPrograms(..) => {
                Err("the machines of the group \"client\" run a workload, whose clients cannot be copied".to_owned())
            }
        }
    }

    /// Must follow [`save`](Self::save) before the node's next turn.
    pub(crate) fn release_snapshot(&mut self) {
        if let Role::Server(server) = &mut self.role {
            server.release_snapshot();
        }
    }

    fn running_server(&mut self) -> Option<&mut Server> {
        match &mut self.role {
            Role::Server(server) => Some(server.running()),
            Role::ClientPrograms(machine, _) => Some(machine),
            Role::Clients(_) | Role::Waiting => None,
        }
    }

    /// Lets a server's programs run, or the clients go on, and passes on what they have done.
    fn turn(&mut self, cause: Cause, io: &mut Io<'_, Self>) {
        if let (Some(store), Cause::Orders(orders)) = (&self.store, &cause)
            && orders.contains(&Order::Start)
        {
            store.borrow_mut().warm_up(RngKey::new(Seed(io.choose(u64::MAX))).stream());
        }
        match &mut self.role {
            Role::Server(server) => {
                server.turn(cause, (&mut self.alarm, &self.volumes), io);
                self.has_changed_volume = std::mem::take(&mut self.volumes.borrow_mut().has_changed);
            }
            Role::Waiting => {
                if let Cause::Message(from, segment) = cause {
                    segment.answer_for_dead().into_iter().for_each(|answer| io.send(from, answer));
                }
            }
            Role::Clients(clients) => {
                clients.sockets().begin_turn(io.now().0, &io.conditions());
                match cause {
                    Cause::Message(from, segment) => clients.receive(from, segment),
                    Cause::Timer => clients.sockets().resend(),
                    Cause::Boot | Cause::Orders(_) | Cause::Synced(_) | Cause::SyncFailed(..) => {}
                }
                self.serve_clients(io);
            }
            Role::ClientPrograms(machine, _) => {
                machine.world().begin_turn(io.now().0, &io.conditions());
                match cause {
                    Cause::Boot | Cause::Orders(_) => {}
                    Cause::Message(from, segment) => machine.receive(from, segment, io),
                    Cause::Timer => machine.sockets().resend(),
                    Cause::Synced(upto) => machine.synced(upto),
                    Cause::SyncFailed(write, error) => machine.sync_failed(write, error, io.now().0),
                }
                self.serve_client_programs(io);
            }
        }
    }

    fn serve_client_programs(&mut self, io: &mut Io<'_, Self>) {
        let Role::ClientPrograms(machine, clients) = &mut self.role else { return };
        machine.update_sockets(self.volumes.borrow_mut().sockets.take_news(io.me()));
        let progress = match &self.store {
            Some(store) => store_clients::turn(store, machine, &mut self.records, io),
            None => Progress { wakes_at: machine.turn(io), ..Progress::default() },
        };
        self.volumes.borrow_mut().publish(io.me(), machine.publish_volumes());
        let replies = if self.store.is_some() { progress.replies } else { clients.replies(machine) };
        for fact in machine.take_node_facts().into_iter().chain(progress.event.map(NodeFact::Event)) {
            fact.report(io);
        }
        self.alarm.end_turn(machine.sockets(), progress.wakes_at, Timer::Next, io);
        pass_on(replies, &mut self.records, io);
    }

    fn serve_clients(&mut self, io: &mut Io<'_, Self>) {
        let Role::Clients(clients) = &mut self.role else { return };
        clients.sockets().begin_turn(io.now().0, &io.conditions());
        clients.sockets().bound_ports = self.volumes.borrow_mut().sockets.take_news(io.me()).ports;
        let progress = match &self.store {
            _ if io.conditions().paused.is_some() => Progress::default(),
            Some(store) => store.borrow_mut().go_on(io.now().0, &mut self.records),
            None => Progress { replies: clients.go_on(&mut self.records), ..Progress::default() },
        };
        progress.event.into_iter().for_each(|event| NodeFact::Event(event).report(io));
        pass_on(progress.replies, &mut self.records, io);
        self.alarm.end_turn(&mut clients.sockets(), progress.wakes_at, Timer::Next, io);
    }
}

fn pass_on(replies: Vec<(OpId, Reply)>, records: &mut Records, io: &mut Io<'_, Node>) {
    for (id, reply) in replies {
        records.reply(id, &reply);
        io.reply(id, reply);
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
    type Fact = NodeFact;

    fn boot(disk: &Files, io: &mut Io<'_, Self>) -> Self {
        let application = &io.config().cluster().application;
        let mut role = match application.start_up {
            _ if application.service(io.me()).role == spec::Role::Clients => Role::clients(disk, io),
            StartUp::Orchestrated => Role::Waiting,
            StartUp::WithMachine => Role::server(disk, &mut Volumes::default(), io),
        };
        let (alarm, records, orders, volumes, has_changed_volume, attempts) = Default::default();
        let store = store_clients::attach(&mut role, disk, io);
        let mut node = Self { role, alarm, records, orders, volumes, has_changed_volume, attempts, store };
        node.turn(Cause::Boot, io);
        node
    }

    fn on_message(&mut self, from: NodeId, segment: Segment, io: &mut Io<'_, Self>) {
        RunContext::with(|context| context.causality.check_arrival(&segment, io.true_time()));
        self.turn(Cause::Message(from, segment), io);
    }

    fn on_timer(&mut self, _: Timer, io: &mut Io<'_, Self>) {
        self.alarm.rings();
        self.turn(Cause::Timer, io);
    }

    fn on_request(&mut self, id: OpId, op: Op, io: &mut Io<'_, Self>) {
        let servers = io.config().settings.server_nodes(&io.config().layout);
        let mut random = self.attempts.random_for(id, io);
        if let Some(store) = &self.store {
            store.borrow_mut().begin((id, op), random);
            return self.turn(Cause::Orders(Vec::new()), io);
        }
        let drawn = servers[random.below(servers.len() as u64) as usize];
        let server =
            io.config().script.targets.get(&id).copied().filter(|_| !self.records.is_retry(id)).unwrap_or(drawn);
        self.records.request(id, server, io.config().cluster().hosts.name_of(server));
        match &mut self.role {
            Role::Clients(clients) => {
                clients.begin((id, op), server, random);
                self.serve_clients(io);
            }
            Role::ClientPrograms(machine, clients) => {
                machine.world().begin_turn(io.now().0, &io.conditions());
                clients.begin(
                    machine,
                    (id, op),
                    (server, io.config().cluster().application.service(server).settings.port),
                );
                self.serve_client_programs(io);
            }
            Role::Server(_) | Role::Waiting => {}
        }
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

    fn is_turn_atomic(&self) -> bool {
        // A crash must not lose the report of a loop, because real time may have ended that turn.
        let is_looping = match &self.role {
            Role::Clients(..) | Role::Waiting => false,
            Role::ClientPrograms(machine, _) => machine.is_looping(),
            Role::Server(server) => server.server().is_some_and(Server::is_looping),
        };
        self.has_changed_volume || is_looping
    }

    fn time_ahead(&self) -> Option<Span> {
        match &self.role {
            Role::Clients(..) | Role::Waiting => None,
            Role::ClientPrograms(machine, _) => Some(machine.time_ahead()),
            Role::Server(server) => Some(server.time_ahead),
        }
    }

    fn fingerprint(&self) -> Option<u64> {
        match &self.role {
            Role::Clients(..) | Role::Waiting => None,
            Role::ClientPrograms(machine, _) => Some(machine.fingerprint()),
            Role::Server(server) => Some(server.fingerprint()),
        }
    }

    fn fact_kind(fact: &NodeFact) -> u32 {
        match fact {
            NodeFact::Reported(fact) => content_hash(&fact.name) as u32,
            NodeFact::Event(_) => 0,
        }
    }

    const IS_OPAQUE: bool = true;

    fn refusal(&self) -> Option<Evidence> {
        let Role::Server(server) = &self.role else { return None };
        server.refusal()
    }

    fn last_error(&self) -> Option<String> {
        match &self.role {
            Role::Clients(_) => self.records.last_error(),
            Role::ClientPrograms(..) if self.store.is_some() => self.records.last_error(),
            Role::ClientPrograms(machine, _) => machine.last_error(),
            Role::Server(server) => server.last_error(),
            Role::Waiting => None,
        }
    }

    const OUTLIVED_BY_MACHINE: bool = true;

    fn last_messages(&mut self) -> Vec<(NodeId, Segment)> {
        match &mut self.role {
            Role::Clients(clients) => {
                clients.sockets().close_all();
                clients.sockets().take_last_sent()
            }
            Role::ClientPrograms(machine, _) => {
                machine.kill();
                machine.sockets().take_last_sent()
            }
            Role::Server(server) => {
                server.running().kill();
                server.running().sockets().take_last_sent()
            }
            Role::Waiting => Vec::new(),
        }
    }

    fn answer_for_dead(segment: &Segment) -> Option<Segment> {
        segment.answer_for_dead()
    }

    const HAS_SOCKETS: bool = true;

    const HAS_ANCHORS: bool = true;

    fn message_place(segment: &Segment) -> Option<MessagePlace> {
        segment.place()
    }

    fn packet(segment: &Segment) -> Option<Packet> {
        segment.packet()
    }

    fn computer(&mut self) -> Option<&mut dyn Computer> {
        self.running_server().map(|server| server as _)
    }

    fn export(
        (config, node, running): (&Config, NodeId, Option<&mut Self>),
        (disk, directory): (&Files, &str),
        each: &mut dyn FnMut(ExportedFile),
    ) -> Result<(), String> {
        if let Some(server) = running.and_then(Self::running_server) {
            return server.machine().export(directory, each);
        }
        if config.cluster().application.service(node).role == spec::Role::Clients {
            return disk.seen.export(directory, each);
        }
        let placement = &Placement { node, layout: &config.layout, moves: Moves::default() };
        let command = programs::of_server(&config.settings, placement).map_err(|why| why.message)?.command;
        if let Some(volume) = command.container.shared.iter().find(|volume| is_in(directory, &volume.target)) {
            return Err(format!("{} is shared, and only the files of a running service include it", volume.target));
        }
        let world = NodeWorld::new((node, config.layout.len()), 0, disk.seen.clone());
        Machine::idle(world, &command).map_err(|why| why.to_string())?.export(directory, each)
    }

    fn strike(&mut self, strike: &Strike) -> bool {
        match (&mut self.role, strike) {
            (Role::Server(server), _) => server.strike(strike),
            (Role::ClientPrograms(machine, _), _) => machine.strike(strike),
            (Role::Clients(clients), &Strike::Reset { ref peers, silent, odds, drawn }) => {
                clients.sockets().reset(peers, silent, odds, drawn)
            }
            (Role::Clients(_) | Role::Waiting, _) => false,
        }
    }

    fn on_wake(&mut self, io: &mut Io<'_, Self>) {
        match (&self.role, std::mem::take(&mut self.orders), io.disk()) {
            (Role::Waiting, orders, Some(disk)) if orders.contains(&Order::Start) => {
                self.role = Role::server(disk, &mut self.volumes.borrow_mut(), io);
                self.turn(Cause::Boot, io);
                if orders.len() > 1 {
                    self.volumes.borrow_mut().has_changed = self.has_changed_volume;
                    self.turn(Cause::Orders(orders), io);
                }
            }
            (Role::Waiting, mut orders, _) if orders.contains(&Order::ReportTests) => {
                orders.retain(|order| matches!(order, Order::ReportTests | Order::RouteLoopback));
                self.orders = orders;
            }
            (_, orders, _) if orders.is_empty() => self.on_timer(Timer::Next, io),
            (_, orders, _) => self.turn(Cause::Orders(orders), io),
        }
    }

    fn leave_behind(&mut self, now: MonotonicTime, disk: &mut Files) {
        if let Role::Server(server) = &mut self.role {
            disk.held_ports = server.running().sockets().held_after_kill(now.0);
            server.running().abandon_mutexes(disk);
        }
    }

    fn answer_for_absent(segment: &Segment) -> Option<Segment> {
        segment.answer_for_absent()
    }
}

impl Debug for Node {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut fields = f.debug_struct("Node");
        match &self.role {
            Role::Clients(clients) => _ = fields.field("sockets", &*clients.sockets()),
            Role::ClientPrograms(machine, _) => machine.describe(&mut fields),
            Role::Server(server) => server.server().into_iter().for_each(|server| server.describe(&mut fields)),
            Role::Waiting => _ = fields.field("program", &"not started"),
        }
        fields.finish()
    }
}
