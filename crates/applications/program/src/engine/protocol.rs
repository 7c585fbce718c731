//! Clusters of programs as a protocol of seedstorm.

use std::rc::Rc;

use seedstorm_application::cluster::{FOLLOWERS, LEADER};
use seedstorm_application::settings::StoreRequests;
use seedstorm_application::settings::{Change, ClientKind, FaultLevel, MembershipCommands, Servers, Settings, Sql};
use seedstorm_application::spec::{Application, CLIENT_GROUP, GROUPS, Naming, PROTOCOL, Role, SERVER_GROUP, StartUp};
use seedstorm_base::ids::{NodeId, NodeSet};
use seedstorm_base::rng::RandomSource;
use seedstorm_base::suggest::unknown_name;
use seedstorm_base::time::Span;
use seedstorm_kernel::runner::{ProtocolRunner, Runner};
use seedstorm_kernel::scenario::Scenario;
use seedstorm_machine::hosts::{Hosts, is_host_name};
use seedstorm_machine::net::Segment;
use seedstorm_model::fault::FaultPlan;
use seedstorm_model::orchestrator::Orchestrator;
use seedstorm_model::process::{ClusterLayout, Group, Voters};
use seedstorm_model::property::ClusterView;
use seedstorm_model::protocol::{HealedTiming, OwnFact, ParamError, Protocol, Setup};
use seedstorm_model::workload::Scripted;
use seedstorm_operations::Isolation;
use seedstorm_operations::{
    CounterBounds, Durable, ExactlyOnce, Exclusive, Fenced, Judgement, Linearizable, NoInventedMessages, Ordered,
    Params, Positions, Promise, Requests, ValidHistory,
};

use crate::clients::script::Script;
use crate::engine::check::{ElectionSafety, LogMatching, MonotoneTerms};
use crate::engine::live;
use crate::engine::orchestrator::{ProgramOrchestrator, PromisedFailover, Recovery};
use crate::engine::runner::{ProgramRunner, all_settings};
use crate::engine::served::AllServersServe;
use crate::facts::declared_facts;
use crate::launch::cluster::Cluster;
use crate::launch::placeholders::Placement;
use crate::launch::program::Program;
use crate::launch::programs;
use crate::node::{Config, Node};
use crate::world::confined::run_confined;

/// Unmodified binaries, for seedstorm's commands.
///
/// It is a `static`, so that its scheduler is compiled in this crate and not in each program that uses it.
pub static RUNNER: &dyn Runner =
    &ProgramRunner::new(ProtocolRunner::<AnyProgram>::NEW, programs).of_applications(live::start::<AnyProgram>);

/// Clusters of any program.
struct AnyProgram;

impl Protocol for AnyProgram {
    type Node = Node;
    type Checks = (
        ElectionSafety,
        MonotoneTerms,
        LogMatching,
        Linearizable,
        ValidHistory,
        AllServersServe,
        Recovery,
        Durable,
        PromisedFailover,
        Isolation,
        NoInventedMessages,
        ExactlyOnce,
        Ordered,
        Positions,
        Exclusive,
        Fenced,
        CounterBounds,
    );
    type Workload = Requests;
    type Params = Settings;

    const NAME: &'static str = PROTOCOL;
    const ABOUT: &'static str = "Unmodified Linux binaries, such as Redis or etcd";
    const GROUPS: &'static [&'static str] = GROUPS;
    const MESSAGES: &'static [&'static str] = Segment::KINDS;
    const ROLES: &'static [&'static str] = &[LEADER, FOLLOWERS];
    const CLIENTS_ARE_NODES: bool = true;
    const HAS_REQUEST_FAULTS: bool = true;
    /// Clients go by their own, and the others concern the whole application.
    const SHARED_PARAMS: &'static [&'static str] = &[
        "client",
        "sql",
        "plain_reads",
        "servers",
        "containers",
        "fault_level",
        "failover",
        "membership",
        "operator",
        "local_get",
        "clock_jumps",
        "restart_failed",
        "rehearse",
        "rehearsal",
        "rehearsing",
        "paced_restarts",
        "long_partitions",
        "quiet_after",
        "traffic",
        "kill_within",
        "start_date",
        "suite",
        "only_test",
        "last_test",
        "short_trial",
        "trial_tests",
        "short_first_seed",
        "large_suite",
        "run_tests",
        "stepping",
        "measure",
    ];

    #[cfg(feature = "schema")]
    fn schemas() -> seedstorm_model::protocol::Schemas {
        seedstorm_model::protocol::Schemas::of::<Settings, Params>()
    }

    fn own_facts(config: &Config) -> Vec<OwnFact> {
        declared_facts::kinds(&config.settings)
    }

    fn doubts(config: &Config, _hop: Span) -> Vec<ParamError> {
        let Settings { sql, client, .. } = &*config.settings;
        let is_unused = *sql != Sql::default() && !matches!(client, ClientKind::Postgres | ClientKind::Mariadb);
        let doubt = || ParamError::new("sql", "has no effect: only the postgres and mariadb clients use it");
        let lacks_level = config.settings.clock_jumps && config.settings.fault_level != Some(FaultLevel::Cluster);
        let of_jumps = || ParamError::new("clock_jumps", r#"has no effect: only the fault level "cluster" uses it"#);
        is_unused.then(doubt).into_iter().chain(lacks_level.then(of_jumps)).collect()
    }

    fn voters(_: &Node) -> Option<Voters> {
        None
    }

    fn config(setup: &Setup<'_, Settings>) -> Result<Config, ParamError> {
        let (settings, layout) = (setup.params.clone().with_bug(setup.bug).as_known_to_run(), setup.layout.clone());
        check_groups(&settings, &layout)?;
        if settings.plain_reads && !matches!(settings.client, ClientKind::Zookeeper | ClientKind::Nats) {
            let message = "this applies only to the zookeeper and nats clients; remove this setting";
            return Err(ParamError::new("plain_reads", message));
        }
        if !(1..=64).contains(&settings.processors) {
            return Err(ParamError::new("processors", "a machine has from 1 to 64 processors"));
        }
        check_store(&settings, &layout)?;
        Hosts::check_names(&settings.names)?;

        if settings.naming(&layout) == Naming::Cluster && !settings.lacks_image() {
            for server in settings.server_nodes(&layout) {
                programs::of_server(&settings, &Placement::first(server, &layout))?;
            }
        }
        let (judgement, script, workload) = Default::default();
        Ok(Config { cluster: None, settings: Rc::new(settings), layout, judgement, script, workload })
    }

    fn link_configs(all: &mut [&mut Config], place_of: &dyn Fn(NodeId) -> usize) -> Result<(), ParamError> {
        let Config { layout, settings: shared, .. } = &*all[0];
        let of_nodes = layout.nodes().map(|node| Rc::clone(&all[place_of(node)].settings)).collect();
        let cluster = Rc::new(Cluster::new(Application::new(layout, of_nodes)?, &shared.names)?);
        // The shared settings of containers need not be a program by themselves, so `config` has not checked them.
        if cluster.application.naming == Naming::Containers {
            for service in &cluster.application.services {
                if service.role != Role::Clients && !service.settings.lacks_image() {
                    let program = programs::of_server(&service.settings, &Placement::first(service.node, layout));
                    program.map_err(|error| service.error(&error.field, error.message))?;
                }
            }
        }
        check_ports(&cluster.application)?;
        for config in all {
            config.cluster = Some(Rc::clone(&cluster));
        }
        Ok(())
    }

    fn orchestrator(config: &Config, plan: &FaultPlan) -> Option<Box<dyn Orchestrator<Node>>> {
        Some(Box::new(ProgramOrchestrator::new(config.cluster(), plan)))
    }

    fn adopt_workload(config: &mut Config, workload: &Params) -> Result<(), ParamError> {
        config.judgement = Judgement::with_confinement(workload, Some(run_confined))?;
        if !config.settings.has_clients(&config.layout) {
            config.judgement = Judgement::without_clients();
            let message = r#"clients need a node of their own; add "client": 1 under "nodes""#;
            return if workload.clients == 0 { Ok(()) } else { Err(ParamError::new("clients", message)) };
        }
        if config.judgement.has_own_operations() && !matches!(config.settings.client, ClientKind::Program(_)) {
            let message = r#"custom operations need your own client: write "client": { "program": "…" } under params"#;
            return Err(ParamError::new("operations", message));
        }
        if config.judgement.has_own_operations() && config.settings.rehearse == Some(true) {
            let message = r#"a failover cannot be rehearsed with custom operations; remove "rehearse" under params"#;
            return Err(ParamError::new("operations", message));
        }
        check_client(config, workload)?;
        config.workload = Rc::new(workload.clone());
        if workload.promise.has(Promise::Durable) && workload.kind.object().is_none() && config.settings.tests_store() {
            let chooses_server = config.settings.rehearsal.as_ref().is_some_and(|it| it.chooses_server);
            config.judgement = config.judgement.clone().with_reads_of_any_server(!chooses_server);
        }
        Ok(())
    }

    fn adopt_script(config: &mut Config, script: &[Scripted]) -> bool {
        config.script = Script::new(script);
        !config.settings.client.is_only_for_stores() && config.settings.rehearse != Some(true)
    }

    /// The clients, and a majority of each other group. An application is never cut apart. A store cannot be
    /// expected to serve if half of its servers have damaged disks or are gone.
    fn core(
        config: &Config,
        _: ClusterView<'_, Node>,
        candidates: &NodeSet,
        _: &mut dyn RandomSource,
    ) -> Option<NodeSet> {
        let has_majority = |group: &Group| {
            let healed = candidates.iter().filter(|node| group.members.contains(&node.0)).count();
            group.members.is_empty() || healed * 2 > group.members.len()
        };
        let layout = &config.layout;
        let servers = config.settings.server_nodes(layout);
        let healed_servers = servers.iter().filter(|&&server| candidates.contains(server)).count();
        if config.settings.tests_store() && healed_servers * 2 <= servers.len() {
            return None;
        }
        let clients = &layout.groups()[CLIENT_GROUP].members;
        let has_client = clients.is_empty() || candidates.iter().any(|node| clients.contains(&node.0));
        let is_orchestrated = config.cluster().application.start_up == StartUp::Orchestrated;
        (is_orchestrated || (has_client && layout.groups()[SERVER_GROUP..].iter().all(has_majority)))
            .then(|| candidates.clone())
    }

    fn bound(config: &Config, healed: &HealedTiming) -> Span {
        let of_store = config.settings.rehearsal.as_ref().map_or(Span::ZERO, |rehearsal| rehearsal.recovery_time());
        // A lock whose release has failed stays taken for its lease.
        seedstorm_search::branch::recovery_bound(healed.run_for).max(of_store)
            + config.workload.lease.unwrap_or_default()
    }
}

/// Checks that the client has the operations of the workload.
fn check_client(Config { settings, layout, .. }: &Config, workload: &Params) -> Result<(), ParamError> {
    let has_driver = matches!(settings.client, ClientKind::Program(_)) && settings.tests_store();
    let has_transactions = workload.transactions.is_some();
    if workload.clients > 0 && has_transactions != settings.sql_client().is_some() && !has_driver {
        let message = r#"this setting needs a client program in the test of a store, or the client "transactions", which needs it too; `cluster --print` writes both"#;
        return Err(ParamError::new("transactions", message));
    }
    if settings.local_get && (has_transactions || workload.kind.object().is_some()) {
        return Err(ParamError::new("kind", r#""local_get" needs the key-value workload; remove it under params"#));
    }
    if workload.kind.object().is_none() {
        return Ok(());
    }
    if !has_driver {
        let message =
            r#"this needs "client": { "program": "…" } and "rehearse": true; `cluster --workload --print` writes both"#;
        return Err(ParamError::new("kind", message));
    }
    if layout.groups()[CLIENT_GROUP].members.len() > 1 {
        return Err(ParamError::new("kind", r#"all its clients share one node; write "client": 1 under "nodes""#));
    }
    Ok(())
}

/// Checks the settings of the clients of a store.
fn check_store(settings: &Settings, layout: &ClusterLayout) -> Result<(), ParamError> {
    if !settings.tests_store() {
        let settings_of_stores = [
            ("failover", settings.failover.is_some()),
            ("membership", settings.membership.is_some()),
            ("operator", !settings.operator.is_empty()),
            ("local_get", settings.local_get),
            ("restart_failed", settings.restart_failed.is_some()),
        ];
        let stated = settings_of_stores.into_iter().find_map(|(field, is_stated)| is_stated.then_some(field));
        let message =
            r#"this applies only to the test of a store, which needs "rehearse": true; or remove this setting"#;
        return stated.map_or(Ok(()), |field| Err(ParamError::new(field, message)));
    }
    if settings.rehearse == Some(false) {
        return Err(ParamError::new("rehearse", "this client always rehearses; remove this setting"));
    }
    if settings.membership.is_some() && settings.server_nodes(layout).len() < 2 {
        return Err(ParamError::new(
            Change::Remove.field(),
            "the only server of a store cannot be removed; remove this",
        ));
    }
    if settings.local_get && !matches!(settings.client, ClientKind::Program(_)) {
        let message = "only a client program has this operation; with `requests`, write the request `local_get` there";
        return Err(ParamError::new("local_get", message));
    }
    settings.membership.iter().try_for_each(MembershipCommands::check)?;
    Settings::check_operator(&settings.operator)?;
    settings.store_requests().map_or(Ok(()), StoreRequests::check)
}

fn check_groups(settings: &Settings, layout: &ClusterLayout) -> Result<(), ParamError> {
    let has_containers = settings.naming(layout) == Naming::Containers;
    let is_numbered = |name: &str| name.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'-' || byte == b'_');
    let is_valid = |name: &str| is_host_name(name) && (has_containers || is_numbered(name));
    if let Some(Group { name, .. }) = layout.groups().iter().find(|group| !is_valid(&group.name)) {
        let allowed =
            if has_containers { "a letter, and otherwise letters, digits, - and _" } else { "letters a to z, - and _" };
        return Err(ParamError::new(
            "",
            format!("the group name {name:?} is used in host names, so it must have {allowed} only"),
        ));
    }
    if !settings.has_clients(layout) {
        return Ok(());
    }
    let groups = layout.groups()[SERVER_GROUP..].iter().filter(|group| !group.members.is_empty());
    let known = groups.map(|group| group.name.as_str());
    let mut names = settings.servers.iter().flat_map(Servers::names);
    if let Some(name) = names.find(|name| known.clone().all(|group| group != *name)) {
        let message = format!("there is no group {name:?} for clients to send requests to");
        return Err(ParamError::new("servers", unknown_name(&message, name, known)));
    }
    if settings.server_nodes(layout).is_empty() {
        return Err(match &settings.servers {
            Some(_) => ParamError::new("servers", "the list is empty; name the services that clients send requests to"),
            None => ParamError::new("", "clients need servers, such as { \"client\": 1, \"server\": 3 }"),
        });
    }
    programs::of_clients(settings, &Placement::first(NodeId(0), layout)).map(drop)
}

/// Checks that each server has a port, unless the clients are programs.
fn check_ports(application: &Application) -> Result<(), ParamError> {
    let (settings, layout) = (application.shared_settings(), &application.layout);
    let needs_ports = settings.has_clients(layout) && !matches!(settings.client, ClientKind::Program(_));
    if needs_ports && settings.server_nodes(layout).iter().any(|&node| application.service(node).settings.port == 0) {
        return Err(ParamError::new("params.port", "set the port that clients connect to, such as 6379"));
    }
    let ports =
        || Vec::from_iter(settings.server_nodes(layout).iter().map(|&node| application.service(node).settings.port));
    settings.membership.iter().try_for_each(|commands| commands.check_names(&ports()))
}

/// The programs of the first server and of the clients, also under the settings of single nodes and of upgrades.
fn programs(scenario: &Scenario) -> Vec<Program> {
    let Ok(layout) = scenario.nodes.layout(AnyProgram::GROUPS) else { return Vec::new() };
    let programs = |settings: Settings| {
        let node = settings.server_nodes(&layout).first().copied().unwrap_or_default();
        let of_server = programs::of_server(&settings, &Placement::first(node, &layout)).ok();
        of_server
            .into_iter()
            .chain(programs::of_clients(&settings, &Placement::first(NodeId(0), &layout)).ok().flatten())
    };
    all_settings(scenario).flat_map(programs).collect()
}
