//! Clusters of programs as a protocol of seedstorm.

use std::collections::BTreeSet;
use std::path::Path;

use seedstorm_base::ids::NodeSet;
use seedstorm_base::rng::{Digest, RandomSource, Seeds};
use seedstorm_base::time::{Span, Time};
use seedstorm_kernel::runner::{FirstDifference, ProtocolRunner, RunOptions, RunResult, Runner};
use seedstorm_kernel::scenario::{ProtocolSchema, Scenario, ScenarioError, parse_settings};
use seedstorm_machine::hosts::Hosts;
use seedstorm_machine::net::Segment;
use seedstorm_model::fault::FaultPlan;
use seedstorm_model::process::{Group, Voters};
use seedstorm_model::property::{ClusterView, PropertyInfo};
use seedstorm_model::protocol::{HealedTiming, OwnFact, ParamError, Protocol, ProtocolInfo, Setup};
use seedstorm_protocols::kv;
use seedstorm_protocols::kv::check::Linearizable;
use seedstorm_supervisor::Command;
use serde_json::Value;

use crate::check::{ElectionSafety, LogMatching, MonotoneTerms};
use crate::node::{Config, Node};
use crate::program::Program;
use crate::remembered::{Shortcuts, take_slowdowns};
use crate::settings::{Settings, servers};

use crate::version::version_of;
use crate::world::recorded;

type Params = serde_json::Map<String, Value>;

/// What a healed cluster may take besides the time that segments wait until they are sent again.
const RECOVERY: Span = Span::secs(30);

/// Programs as they are installed, for seedstorm's commands.
pub const RUNNER: &dyn Runner = &Programs;

/// Clusters of any program.
struct AnyProgram;

impl Protocol for AnyProgram {
    type Node = Node;
    type Checks = (ElectionSafety, MonotoneTerms, LogMatching, Linearizable);
    type Workload = kv::Requests;
    type Params = Settings;

    const NAME: &'static str = "program";
    const ABOUT: &'static str = "Linux programs as they are installed, such as Redis or etcd";
    const GROUPS: &'static [&'static str] = &["client", "server", "*"];
    const MESSAGES: &'static [&'static str] = Segment::KINDS;
    const CLIENTS_ARE_NODES: bool = true;
    /// Clients go by their own, and all machines must agree on their names.
    const SHARED_PARAMS: &'static [&'static str] = &["client", "sql", "port", "names"];

    #[cfg(feature = "schema")]
    fn schemas() -> seedstorm_model::protocol::Schemas {
        seedstorm_model::protocol::Schemas::of::<Settings, kv::KvParams>()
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
        if settings.port == 0 {
            return Err(ParamError::new("port", "name the port that clients ask, such as 6379"));
        }
        if !(1..=64).contains(&settings.processors) {
            return Err(ParamError::new("processors", "a machine has from 1 to 64 processors"));
        }
        for server in servers(&layout) {
            settings.program(server, &layout)?;
        }
        Ok(Config { hosts: Hosts::new(&layout, &settings.names)?, settings, layout })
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

/// The protocol, which also knows what is installed.
struct Programs;

impl Programs {
    fn typed() -> &'static dyn Runner {
        ProtocolRunner::<AnyProgram>::NEW
    }
}

/// The program of the servers, and those of single nodes and of upgrades.
fn programs(scenario: &Scenario) -> Vec<Program> {
    let program = |changed: &Params| {
        let layout = scenario.nodes.layout(AnyProgram::GROUPS).ok()?;
        let mut params = scenario.params.clone();
        params.extend(changed.clone());
        let settings: Settings = parse_settings(&Value::Object(params), "params").ok()?;
        settings.program(*servers(&layout).first()?, &layout).ok()
    };
    let upgrades = scenario.faults.upgrade.iter().map(|upgrade| &upgrade.params);
    [&Params::new()].into_iter().chain(scenario.params_of.values()).chain(upgrades).filter_map(program).collect()
}

/// Runs a plan twice more, the second time without answers inside programs, and finds the first system call that
/// differs.
fn first_call(scenario: &Scenario, plan: &FaultPlan) -> Option<FirstDifference> {
    let run = || _ = Programs::typed().run(scenario, plan.clone(), RunOptions::default());
    let [first, second] =
        [false, true].map(|is_plain| Shortcuts { is_plain, forks: Vec::new() }.during(|| recorded(run)));
    let differs = |n: &usize| first.get(*n) != second.get(*n);
    let event = (0..first.len().max(second.len())).find(differs)?;
    let both = [&first, &second].map(|calls| calls.get(event));
    let at = both.iter().flatten().map(|(at, _)| *at).min()?;
    let happened = both.map(|call| call.map_or("nothing".to_owned(), |(_, call)| call.clone()));
    Some(FirstDifference { event: event as u64 + 1, at: Time(at), happened })
}

impl Runner for Programs {
    fn info(&self) -> ProtocolInfo {
        Self::typed().info()
    }

    fn properties(&self) -> Vec<PropertyInfo> {
        Self::typed().properties()
    }

    fn schema(&self) -> ProtocolSchema<'static> {
        Self::typed().schema()
    }

    fn check(&self, scenario: &Scenario) -> Result<(), ScenarioError> {
        Self::typed().check(scenario)
    }

    fn own_facts(&self, scenario: &Scenario) -> Vec<OwnFact> {
        Self::typed().own_facts(scenario)
    }

    fn doubts(&self, scenario: &Scenario) -> Vec<String> {
        Self::typed().doubts(scenario)
    }

    /// Within an event, programs make many system calls.
    fn event_cost(&self) -> u64 {
        50
    }

    fn missing(&self, scenario: &Scenario) -> Option<String> {
        programs(scenario).iter().flat_map(Program::commands).find_map(|command| {
            let absent = command.read_only.iter().find(|path| !Path::new(path).exists());
            let absent = absent.map(|path| format!("there is no {path}, which \"read_only\" names"));
            command.find().err().map(|why| why.to_string()).or(absent)
        })
    }

    fn installed(&self, scenario: &Scenario) -> Option<String> {
        let mut commands: Vec<Command> = programs(scenario).into_iter().map(|program| program.command).collect();
        let mut known = BTreeSet::new();
        commands.retain(|command| known.insert(command.program.clone()));
        let versions: Vec<String> = commands.iter().filter_map(version_of).collect();
        (!versions.is_empty()).then(|| versions.join("; "))
    }

    fn params(&self, scenario: &Scenario) -> Result<Value, ScenarioError> {
        Self::typed().params(scenario)
    }

    fn plan(&self, scenario: &Scenario, seeds: Seeds) -> Result<FaultPlan, ScenarioError> {
        Self::typed().plan(scenario, seeds)
    }

    fn run(&self, scenario: &Scenario, plan: FaultPlan, options: RunOptions<'_>) -> Result<RunResult, ScenarioError> {
        // A server that is played back has no state to show.
        let shows_nodes = options.observer.is_some() || !options.nodes.is_empty();
        let forks = plan.boot.map(|boot| boot.until).into_iter().chain(plan.reseed.map(|reseed| reseed.at));
        let forks: BTreeSet<u64> = forks.filter(|_| !shows_nodes).map(|at| at.0).collect();
        let shortcuts = Shortcuts { is_plain: options.plain, forks: forks.into_iter().collect() };
        shortcuts.during(|| Self::typed().run(scenario, plan, options))
    }

    fn take_slowdowns(&self) -> Vec<String> {
        take_slowdowns()
    }

    fn run_lockstep(
        &self,
        scenario: &Scenario,
        plan: &FaultPlan,
    ) -> Result<Result<Digest, Box<FirstDifference>>, ScenarioError> {
        match first_call(scenario, plan) {
            Some(difference) => Ok(Err(Box::new(difference))),
            None => Self::typed().run_lockstep(scenario, plan),
        }
    }
}
