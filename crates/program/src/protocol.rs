//! Clusters of programs as a protocol of seedstorm.

use seedstorm_base::ids::{NodeId, NodeSet};
use seedstorm_base::rng::RandomSource;
use seedstorm_base::time::Span;
use seedstorm_kernel::runner::{ProtocolRunner, Runner};
use seedstorm_kernel::scenario::Scenario;
use seedstorm_machine::hosts::Hosts;
use seedstorm_machine::net::Segment;
use seedstorm_model::process::{Group, Voters};
use seedstorm_model::property::ClusterView;
use seedstorm_model::protocol::{HealedTiming, OwnFact, ParamError, Protocol, Setup};
use seedstorm_operations::{Judgement, Linearizable, Params, Requests, ValidHistory};

use crate::check::{ElectionSafety, LogMatching, MonotoneTerms};
use crate::client::ClientKind;
use crate::confined::run_confined;
use crate::node::{Config, Node};
use crate::program::Program;
use crate::runner::{ProgramRunner, all_settings};
use crate::served::AllServersServe;
use crate::settings::{Placement, Settings, servers};

/// What a healed cluster may take besides the time that segments wait until they are sent again.
const RECOVERY: Span = Span::secs(30);

/// Programs as they are installed, for seedstorm's commands.
///
/// It is a `static`, so that its scheduler is compiled in this crate and not in each program that uses it.
pub static RUNNER: &dyn Runner = &ProgramRunner::new(ProtocolRunner::<AnyProgram>::NEW, programs);

/// Clusters of any program.
struct AnyProgram;

impl Protocol for AnyProgram {
    type Node = Node;
    type Checks = (ElectionSafety, MonotoneTerms, LogMatching, Linearizable, ValidHistory, AllServersServe);
    type Workload = Requests;
    type Params = Settings;

    const NAME: &'static str = "program";
    const ABOUT: &'static str = "Linux programs as they are installed, such as Redis or etcd";
    const GROUPS: &'static [&'static str] = &["client", "server", "*"];
    const MESSAGES: &'static [&'static str] = Segment::KINDS;
    const CLIENTS_ARE_NODES: bool = true;
    /// Clients go by their own, and all machines must agree on their names.
    const SHARED_PARAMS: &'static [&'static str] = &["client", "sql", "port", "plain_reads", "names"];

    #[cfg(feature = "schema")]
    fn schemas() -> seedstorm_model::protocol::Schemas {
        seedstorm_model::protocol::Schemas::of::<Settings, Params>()
    }

    fn own_facts(config: &Config) -> Vec<OwnFact> {
        config.settings.own_facts()
    }

    fn voters(_: &Node) -> Option<Voters> {
        None
    }

    fn config(setup: &Setup<'_, Settings>) -> Result<Config, ParamError> {
        let (settings, layout) = (setup.params.clone().with_bug(setup.bug), setup.layout.clone());
        match layout.groups() {
            [clients, servers, ..] if !clients.members.is_empty() && !servers.members.is_empty() => {}
            _ => {
                let message = "programs need clients and servers, such as { \"client\": 1, \"server\": 3 }";
                return Err(ParamError::new("", message));
            }
        }
        let is_plain = |name: &str| !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_lowercase());
        if let Some(group) = layout.groups().iter().find(|group| !is_plain(&group.name)) {
            let message =
                format!("the group {:?} gives names to hosts, so it must have letters a to z only", group.name);
            return Err(ParamError::new("", message));
        }
        if settings.client_program(&Placement::first(NodeId(0), &layout))?.is_none() && settings.port == 0 {
            return Err(ParamError::new("port", "name the port that clients ask, such as 6379"));
        }
        if settings.plain_reads && !matches!(settings.client, ClientKind::Zookeeper | ClientKind::Nats) {
            let message = "only the clients zookeeper and nats write when they read; remove this setting";
            return Err(ParamError::new("plain_reads", message));
        }
        if !(1..=64).contains(&settings.processors) {
            return Err(ParamError::new("processors", "a machine has from 1 to 64 processors"));
        }
        for server in servers(&layout) {
            settings.program(&Placement::first(server, &layout))?;
        }
        Ok(Config { hosts: Hosts::new(&layout, &settings.names)?, settings, layout, judgement: Judgement::default() })
    }

    fn adopt_workload(config: &mut Config, workload: &Params) -> Result<(), ParamError> {
        config.judgement = Judgement::with_confinement(workload, Some(run_confined))?;
        if config.judgement.has_own_operations() && !matches!(config.settings.client, ClientKind::Program(_)) {
            let message = r#"only a client of your own knows them: write "client": { "program": "…" } under params"#;
            return Err(ParamError::new("operations", message));
        }
        Ok(())
    }

    /// The clients, and a majority of each other group.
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
        (layout.has_clients_and_majority(candidates) && layout.groups()[2..].iter().all(has_majority))
            .then(|| candidates.clone())
    }

    /// A connection that was cut may wait once more for as long as it has waited already.
    fn bound(_: &Config, healed: &HealedTiming) -> Span {
        healed.run_for + RECOVERY
    }
}

/// The programs of the first server and of the clients, also under the settings of single nodes and of upgrades.
fn programs(scenario: &Scenario) -> Vec<Program> {
    let Ok(layout) = scenario.nodes.layout(AnyProgram::GROUPS) else { return Vec::new() };
    let programs = |settings: Settings| {
        let of_server =
            servers(&layout).first().and_then(|&server| settings.program(&Placement::first(server, &layout)).ok());
        of_server.into_iter().chain(settings.client_program(&Placement::first(NodeId(0), &layout)).ok().flatten())
    };
    all_settings(scenario).flat_map(programs).collect()
}
