//! The settings of each node: those that all share, `params_of` for some, and what upgrades change.

use serde_json::{Map, Value};

use crate::scenario::{Scenario, ScenarioError, own_bugs, parse_settings};
use crate::sim::Configs;
use seedstorm_base::ids::{NodeId, NodeSet};
use seedstorm_base::intern::intern;
use seedstorm_base::suggest::unknown_name;
use seedstorm_model::fault::{Fault, FaultEntry};
use seedstorm_model::process::ClusterLayout;
use seedstorm_model::protocol::{self, BugInfo, ConfigOf, ParamError, Protocol};

type Params = Map<String, Value>;

/// Builds the configuration of every node, also of those that these upgrades change. Each upgrade comes with its place,
/// for errors.
pub(super) fn configs<P: Protocol>(
    bugs: &'static [BugInfo],
    scenario: &Scenario,
    layout: &ClusterLayout,
    upgrades: &[(String, &Params)],
) -> Result<Configs<ConfigOf<P>>, ScenarioError> {
    let mut all = Vec::new();
    let places = for_each_config((bugs, P::SHARED_PARAMS), scenario, layout, upgrades, &mut |bug, params, path| {
        let params: P::Params = parse_settings(params, path)?;
        all.push(P::config(&protocol::Setup { params: &params, bug, layout }).map_err(|error| under(path, error))?);
        Ok(())
    })?;
    Ok(places.filled(all))
}

/// Builds one configuration from the injected bug, the settings and their path.
type Build<'a> = dyn FnMut(Option<&'static str>, &Value, &str) -> Result<(), ScenarioError> + 'a;

/// Calls `build` for each configuration, in the order of [`Configs::all`]. Returns which nodes have which.
fn for_each_config(
    (bugs, shared): (&'static [BugInfo], &[&str]),
    scenario: &Scenario,
    layout: &ClusterLayout,
    upgrades: &[(String, &Params)],
    build: &mut Build<'_>,
) -> Result<Configs<()>, ScenarioError> {
    let named = |name: &str| {
        let known = bugs.iter().map(|bug| bug.name).find(|&bug| bug == name);
        known.or_else(|| own_bugs(&scenario.params).find(|&bug| bug == name).map(intern))
    };
    let bug = scenario.bug.as_deref().and_then(named);
    let mut build = |params: &Params, path: &str| build(bug, &Value::Object(params.clone()), path);
    for (path, params) in own_paths(scenario).chain(upgrades.iter().map(|(path, params)| (path.clone(), *params))) {
        if let Some(name) = shared.iter().find(|&&name| params.contains_key(name)) {
            let message = "all nodes must share this setting; set it in \"params\"";
            return Err(ScenarioError::new(format!("{path}.{name}"), message));
        }
    }
    let own = own_params(scenario, layout)?;
    if (own.len() + 1) * (upgrades.len() + 1) > Configs::<()>::MAX {
        let message = format!("{} groups and nodes with {} upgrades are too many", own.len(), upgrades.len());
        return Err(ScenarioError::new("params_of", message));
    }
    build(&scenario.params, "params")?;
    let mut configs = Configs::new(());
    for (path, nodes, params) in &own {
        build(params, path)?;
        configs.add_own(nodes.clone(), ());
    }
    for (path, changed) in upgrades {
        let before = std::iter::once(&scenario.params).chain(own.iter().map(|(_, _, params)| params));
        let after = before.map(|params| build(&with(params, changed), path)).collect::<Result<Vec<_>, _>>()?;
        configs.add_upgrade((*changed).clone(), after);
    }
    Ok(configs)
}

/// The settings that upgrades change, each once, with the place of the first upgrade that changes them: those of the
/// scenario, and those of this timeline.
pub(super) fn upgrades<'a>(
    scenario: &'a Scenario,
    (path, timeline): (&str, &'a [FaultEntry]),
) -> Vec<(String, &'a Params)> {
    let drawn = scenario.faults.upgrade.iter().map(|spec| ("faults.upgrade.params".to_owned(), &spec.params));
    let also = scenario.faults.also.iter().enumerate().filter_map(|(n, more)| Some((n, more.upgrade.as_ref()?)));
    let drawn = drawn.chain(also.map(|(n, spec)| (format!("faults.also[{n}].upgrade.params"), &spec.params)));
    let by_hand = timeline.iter().enumerate().filter_map(|(n, entry)| match &entry.kind {
        Fault::Upgrade { params } => Some((format!("{path}[{n}].kind.upgrade.params"), params)),
        Fault::GracefulUpgrade { params, .. } => Some((format!("{path}[{n}].kind.graceful_upgrade.params"), params)),
        _ => None,
    });
    let mut all: Vec<(String, &Params)> = Vec::new();
    for (path, params) in drawn.chain(by_hand) {
        if !params.is_empty() && all.iter().all(|(_, known)| *known != params) {
            all.push((path, params));
        }
    }
    all
}

/// The error of the settings at this path.
fn under(path: &str, error: ParamError) -> ScenarioError {
    let path = match error.field.as_str() {
        "" => "nodes".to_owned(),
        field if field.starts_with("nodes.") => field.to_owned(),
        field => format!("{path}.{field}"),
    };
    ScenarioError::new(path, error.message)
}

fn with(params: &Params, changed: &Params) -> Params {
    let mut merged = params.clone();
    merged.extend(changed.clone());
    merged
}

/// The settings of the nodes that have their own, with their place. Those of a node replace those of its group, which
/// replace those that all nodes share.
fn own_params(scenario: &Scenario, layout: &ClusterLayout) -> Result<Vec<(String, NodeSet, Params)>, ScenarioError> {
    let own = &scenario.params_of;
    let single = own.keys().filter(|name| layout.named(name).is_none());
    let single: NodeSet = single.filter_map(|name| node_named(name, layout).ok()).collect();
    let of_one = |((path, params), name): ((String, &Params), &String)| {
        if let Some(group) = layout.named(name) {
            let members = (group.members.start..group.spares.end).map(NodeId);
            let nodes = members.filter(|&node| !single.contains(node)).collect();
            return Ok((path, nodes, with(&scenario.params, params)));
        }
        let node = node_named(name, layout).map_err(|message| ScenarioError::new(&path, message))?;
        let group = &layout.groups()[layout.group_of(node)].name;
        let of_group = own.get(group).map_or_else(|| scenario.params.clone(), |group| with(&scenario.params, group));
        Ok((path, [node].into_iter().collect(), with(&of_group, params)))
    };
    own_paths(scenario).zip(own.keys()).map(of_one).collect()
}

/// The settings of groups and nodes as the scenario has them, with their place.
fn own_paths(scenario: &Scenario) -> impl Iterator<Item = (String, &Params)> {
    scenario.params_of.iter().map(|(name, params)| (format!("params_of.{name}"), params))
}

fn node_named(name: &str, layout: &ClusterLayout) -> Result<NodeId, String> {
    let groups = layout.groups().iter().map(|group| group.name.as_str());
    if let Some(nodes) = layout.nodes_named(name).filter(|_| layout.named(name).is_none()) {
        return Ok(NodeId(nodes.start));
    }
    match name.parse::<u32>() {
        Ok(node) if node < layout.len() && node.to_string() == name => Ok(NodeId(node)),
        Ok(_) => Err(format!("there is no node {name}; nodes are 0 to {}", layout.len() - 1)),
        Err(_) => Err(unknown_name(&format!("there is no group or node {name:?}"), name, groups)),
    }
}
