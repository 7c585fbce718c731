//! Maelstrom's nodes as a protocol of seedstorm.

use seedstorm_base::ids::NodeSet;
use seedstorm_base::rng::RandomSource;
use seedstorm_base::time::Span;
use seedstorm_kernel::runner::{ProtocolRunner, Runner};
use seedstorm_kernel::scenario::Scenario;
use seedstorm_machine::hosts::Hosts;
use seedstorm_model::process::Names;
use seedstorm_model::property::ClusterView;
use seedstorm_model::protocol::{HealedTiming, ParamError, Protocol, Setup};
use seedstorm_program::{Program, ProgramRunner, all_settings};

use crate::check::{Availability, Stats, WellFormed, Workload};
use crate::message::Fact;
use crate::node::Node;
use crate::settings::{Config, Load, Settings};
use crate::workload::{RECOVERY, Requests};

/// Each node is a real process.
const MOST_NODES: u32 = 200;

/// Maelstrom's nodes, for seedstorm's commands.
///
/// It is a `static`, so that its scheduler is compiled in this crate and not in each program that uses it.
pub static RUNNER: &dyn Runner = &ProgramRunner::new(ProtocolRunner::<Maelstrom>::NEW, programs);

fn programs(scenario: &Scenario) -> Vec<Program> {
    all_settings(scenario).filter_map(|settings: Settings| settings.program(None).ok()).collect()
}

struct Maelstrom;

impl Protocol for Maelstrom {
    type Node = Node;
    type Checks = (WellFormed, Workload, Stats, Availability);
    type Workload = Requests;
    type Params = Settings;

    const NAME: &'static str = "maelstrom";
    const ABOUT: &'static str =
        "Programs in any language that speak Maelstrom's protocol, with its workloads and services";
    const GROUPS: &'static [&'static str] = &["node", "service"];
    const FACTS: &'static [&'static str] = Fact::NAMES;
    const CLIENTS_ARE_NODES: bool = true;
    const SPARES_LAST_GROUP: bool = true;

    #[cfg(feature = "schema")]
    fn schemas() -> seedstorm_model::protocol::Schemas {
        seedstorm_model::protocol::Schemas::of::<Settings, Load>()
    }

    fn config(setup: &Setup<'_, Settings>) -> Result<Config, ParamError> {
        let groups = setup.layout.groups();
        let [nodes, services] = [0, 1].map(|group| groups.get(group).map_or(0, |group| group.members.len() as u32));
        if !(1..=MOST_NODES).contains(&nodes) {
            return Err(ParamError::new("", format!("there may be from 1 to {MOST_NODES} nodes")));
        }
        if services > 1 || setup.layout.len() > nodes + services {
            return Err(ParamError::new(
                "",
                "the services run on a single node, and spare nodes are not supported: write { \"node\": 5, \
                 \"service\": 1 }",
            ));
        }
        let (program, hosts) = (setup.params.program(setup.bug)?, Hosts::new(setup.layout, &[])?);
        Ok(Config { program, hosts, load: Load::default(), nodes, has_services: services > 0 })
    }

    fn adopt_workload(config: &mut Config, load: &Load) -> Result<(), ParamError> {
        config.load = load.clone();
        load.check()
    }

    fn core(_: &Config, _: ClusterView<'_, Node>, candidates: &NodeSet, _: &mut dyn RandomSource) -> Option<NodeSet> {
        Some(candidates.clone())
    }

    /// The recovery, the final polls, and operations with two requests before and after them.
    fn bound(_: &Config, healed: &HealedTiming) -> Span {
        RECOVERY.times(3) + healed.timeout.times(6)
    }
}
