//! A node: a machine whose programs run, or clients.

pub(crate) mod boot_cache;
mod clients;

use std::cell::RefCell;
use std::fmt::{self, Debug};
use std::rc::Rc;

use seedstorm_application::event::Order;
use seedstorm_application::settings::{REJOIN, Settings};
use seedstorm_application::spec::{self, Naming, SERVER_GROUP, StartUp};
use seedstorm_base::ids::{NodeId, OpId};
use seedstorm_base::rng::content_hash;
use seedstorm_base::time::Span;
use seedstorm_kernel::runner::give_up;
use seedstorm_kernel::scenario::ScenarioError;
use seedstorm_kv::kv::{Op, Reply};
use seedstorm_machine::alarm::Alarm;
use seedstorm_machine::attempts::Attempts;
use seedstorm_machine::files::{Files, Tree, is_in};
use seedstorm_machine::net::Segment;
use seedstorm_model::process::capture::{ExportedFile, Packet};
use seedstorm_model::process::computer::Computer;
use seedstorm_model::process::os::{MessagePlace, Moves, Strike};
use seedstorm_model::process::{ClusterLayout, DiskError, Io, MonotonicTime, Process, WriteId};
use seedstorm_model::property::Evidence;
use seedstorm_model::protocol::ParamError;
use seedstorm_operations::{Judged, Judgement, Params};
use seedstorm_supervisor::{Granularity, Machine};

use crate::clients::records::Records;
use crate::clients::script::Script;
use crate::clients::{Attempt, Client};
use crate::context::RunContext;
use crate::facts::fact::NodeFact;
use crate::launch::cluster::Cluster;
use crate::launch::placeholders::Placement;
use crate::launch::program::{JudgedExits, Program};
use crate::launch::programs;
use crate::node::boot_cache::{CachedServer, Cause, Host};
use crate::node::clients::Platform;
use crate::server::{BootParams, Server, TurnContext};
use crate::world::volumes::Volumes;
use crate::world::{NodeWorld, kernel_settings};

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
    Clients(Platform, Box<dyn Client>),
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
            Self::Clients(..) => unreachable!("clients cannot be saved"),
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
    /// The value of `$REJOIN` for the start of its program.
    pub(crate) rejoin: Option<String>,
    /// The shared volumes of the run, which it gets with its first instruction.
    pub(crate) volumes: Rc<RefCell<Volumes>>,
    has_changed_volume: bool,
    attempts: Attempts,
}

fn invalid(why: ParamError) -> ! {
    give_up(ScenarioError::new("params", why.message))
}

/// Keeps the process ids of a node apart from those of other nodes and of its earlier starts, as on one host. Programs
/// make seeds and timeouts of them, so the distances are prime numbers.
fn id_offset(node: NodeId, disk: &Files) -> u32 {
    1_000 + node.0 % 400 * 10_007 + (disk.kills + disk.power_failures) % 19 * 503
}

/// The instants at which a machine with this program and this disk takes snapshots for other runs.
fn shared_forks(program: &mut Program, disk: &Files) -> Vec<u64> {
    let (is_plain, mut forks) = RunContext::with(|context| (context.is_plain, context.forks.clone()));
    program.is_plain |= is_plain;
    // What a disk has after a crash is rarely the same in two runs.
    forks.retain(|_| !program.is_plain && disk.seen == Tree::default());
    forks
}

impl Role {
    fn server(disk: &Files, volumes: &mut Volumes, rejoin: Option<String>, io: &mut Io<'_, Node>) -> Self {
        let (Config { settings, layout, .. }, cluster, node) = (io.config(), io.config().cluster(), io.me());
        let mut settings = Rc::clone(settings);
        if let Some(value) = rejoin {
            Rc::make_mut(&mut settings).env.insert(REJOIN.to_owned(), value);
        }
        let (settings, placement) = (&*settings, &Placement { node, layout, moves: io.conditions().moves });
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
        let servers = settings.server_nodes(layout);
        let has_roles = settings.tests_store() || RunContext::with(|context| context.has_roles);
        if has_roles && servers.contains(&node) {
            program.servers =
                servers.into_iter().map(|server| (server, cluster.application.address_of(server))).collect();
        }
        program.is_of_store = settings.tests_store();
        program.may_refuse = program.is_of_store && disk.is_damaged;
        let container = &mut program.command.container;
        container.id_offset = if settings.procfile { id_offset(node, disk) } else { 0 };
        container.first_image = cluster.first_images[node.index()]
            .clone()
            .filter(|first| container.image.as_ref().is_some_and(|image| image != first));
        let forks = shared_forks(&mut program, disk);
        program.command.container.all_mounts.clone_from(&cluster.all_mounts);
        let mut params = BootParams::new(program, &cluster.hosts, disk, io);
        params.attach(volumes, disk, io.true_time());
        cluster.application.service(node).name_in_failures().clone_into(&mut params.group);
        params.choose_slot(TurnContext::of(io, false));
        Self::Server(Box::new(CachedServer::new(params, &disk.seen, forks)))
    }
}

impl Node {
    /// Takes a snapshot of its machine. The node can then be cloned, until the snapshot is released.
    pub(crate) fn save(&mut self) -> Result<(), String> {
        match &mut self.role {
            Role::Server(server) => server.save(),
            Role::Waiting => Ok(()),
            Role::Clients(..) => {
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
            Role::Clients(platform, _) => platform.running(),
            Role::Waiting => None,
        }
    }

    /// Lets a server's programs run, or the clients go on, and passes on what they have done.
    fn turn(&mut self, cause: Cause, io: &mut Io<'_, Self>) {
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
            Role::Clients(..) => self.serve_clients(cause, io),
        }
    }
}

impl Host for Node {
    const ALARM: Timer = Timer::Next;

    fn granularity(config: &Config) -> Granularity {
        config.settings.scheduling.map(kernel_settings::granularity).unwrap_or_default()
    }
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
        let role = match application.start_up {
            _ if application.service(io.me()).role == spec::Role::Clients => clients::boot(disk, io),
            StartUp::Orchestrated => Role::Waiting,
            StartUp::WithMachine => Role::server(disk, &mut Volumes::default(), None, io),
        };
        let (alarm, records, orders, rejoin, volumes, has_changed_volume, attempts) = Default::default();
        let mut node = Self { role, alarm, records, orders, rejoin, volumes, has_changed_volume, attempts };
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
        let Role::Clients(platform, client) = &mut self.role else { return };
        let (Config { settings, layout, script, .. }, cluster) = (io.config(), io.config().cluster());
        let (servers, scripted) = (settings.server_nodes(layout), script.targets.get(&id).copied());
        let attempt = Attempt { id, op, random: self.attempts.random_for(id, io), servers, scripted, cluster };
        if let Some(machine) = platform.machine_mut() {
            machine.world().begin_turn(io.now().0, &io.conditions());
        }
        client.begin(attempt, platform.machine_mut(), &mut self.records);
        self.serve_clients(Cause::Orders(Vec::new()), io);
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
            Role::Waiting => false,
            Role::Clients(platform, _) => platform.machine().is_some_and(Server::is_looping),
            Role::Server(server) => server.server().is_some_and(Server::is_looping),
        };
        self.has_changed_volume || is_looping
    }

    fn time_ahead(&self) -> Option<Span> {
        match &self.role {
            Role::Waiting => None,
            Role::Clients(platform, _) => platform.time_ahead(),
            Role::Server(server) => Some(server.time_ahead),
        }
    }

    fn fingerprint(&self) -> Option<u64> {
        match &self.role {
            Role::Waiting => None,
            Role::Clients(platform, _) => platform.fingerprint(),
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
        let mut error = match &self.role {
            Role::Clients(platform, client) => client.last_error(platform.machine(), &self.records),
            Role::Server(server) => server.last_error(),
            Role::Waiting => None,
        }?;
        RunContext::with(|context| context.credentials.hide(&mut error));
        Some(error)
    }

    const OUTLIVED_BY_MACHINE: bool = true;

    fn last_messages(&mut self) -> Vec<(NodeId, Segment)> {
        match &mut self.role {
            Role::Clients(platform, _) => platform.kill(),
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
        match &mut self.role {
            Role::Clients(platform, client) => match *strike {
                Strike::PauseClient(id) => client.pause(id),
                _ => platform.strike(strike),
            },
            Role::Server(server) => server.strike(strike),
            Role::Waiting => false,
        }
    }

    fn on_wake(&mut self, io: &mut Io<'_, Self>) {
        match (&self.role, std::mem::take(&mut self.orders), io.disk()) {
            (Role::Waiting, orders, Some(disk)) if orders.contains(&Order::Start) => {
                self.role = Role::server(disk, &mut self.volumes.borrow_mut(), self.rejoin.take(), io);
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
            disk.kills += 1;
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
            Role::Clients(platform, _) => platform.describe(&mut fields),
            Role::Server(server) => server.server().into_iter().for_each(|server| server.describe(&mut fields)),
            Role::Waiting => _ = fields.field("program", &"not started"),
        }
        fields.finish()
    }
}
