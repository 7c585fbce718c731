//! Writes the scenarios of the runs that rehearse a store. They can also be its first seeds.
//!
//! All have the same seeds, so they share their start. The clients decide when a cut ends.

use seedstorm_base::ids::NodeSet;
use seedstorm_base::json::to_value;
use seedstorm_base::rng::{Seed, Seeds};
use seedstorm_base::time::Span;
use seedstorm_kernel::scenario::{Boot, Scenario, ScenarioError, parse_settings, shared_policy};
use seedstorm_model::fault::links::Cut;
use seedstorm_model::fault::spec::SeedOverrides;
use serde_json::{Map, Value, json};

use super::{REHEARSED_CUT, isolation};
use crate::cluster::SHORTEST_RECOVERY;
use crate::settings::{ClientKind, Rehearsing, Scheduling};
use crate::spec::{Application, Role, Service};
use crate::stored;

/// How long after the boot a cut begins. Redis Sentinel never fails over before it has discovered its replicas.
pub const DELAY: Span = Span::secs(15);
/// How long after the boot the clients begin to work. Until then, all runs of the rehearsal are the same.
pub const IDLE: Span = Span::secs(14);
/// How much earlier a node behind a proxy loses its peers than the proxy, so that it takes writes which they lack.
const HEAD_START: Span = Span::ms(300);
/// How long the clients may need for a cut, beyond one and a half times its limit.
const MARGIN: Span = Span::secs(30);
/// The shortest time over which the operations of a workload are spread.
const SHORTEST_LOAD: Span = Span::secs(4);
/// How many more operations each client has than it needs on average, so that none runs out of them before the cut.
const SPARE_OPERATIONS: u64 = 50;

/// What happens in a run of the rehearsal.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Trouble<'a> {
    /// Nothing, for a few seconds.
    None,
    /// The node with this name is cut off, and the others get this long to serve.
    Cut(&'a str, Span),
    /// The only node is killed.
    Restart,
}

/// A setting with the first of the values that a seed could draw.
fn first_choice(value: &Value) -> Value {
    let Value::Object(fields) = value else { return value.clone() };
    let choices = ["one_of", "between"].into_iter().find_map(|name| fields.get(name)?.get(0));
    let each = || fields.iter().map(|(name, value)| (name.clone(), first_choice(value))).collect();
    choices.map_or_else(each, first_choice)
}

/// The workload of the cuts, for a scenario whose file has this one, and spreads it over this time.
pub(crate) fn load(stated: &Value, length: Span) -> Option<Map<String, Value>> {
    let mut load = first_choice(stated).as_object().cloned().unwrap_or_default();
    let (policy, _) = shared_policy(&load).ok()?;
    let each = policy.ops.checked_div(policy.clients.into())?.max(1);
    let every = policy.every.unwrap_or(Span(length.max(SHORTEST_LOAD).0 / each));
    load.insert("every".to_owned(), to_value(&every));
    // Clients that have had to wait do not make up for that.
    load.entry("load").or_insert("closed".into());
    (every > Span::ZERO).then_some(load)
}

/// The workload of a run without clients. It has only what the probes need to know: the operations of a client program.
pub(crate) fn without_clients(scenario: &Scenario) -> Result<Map<String, Value>, ScenarioError> {
    let mut workload = Map::new();
    if matches!(stored::read(&scenario.params)?.client, ClientKind::Program(_)) {
        let stated = |name: &str| scenario.workload.get(name).filter(|value| !value.is_null());
        workload.extend(stated("kind").map(|kind| ("kind".to_owned(), kind.clone())));
        workload.extend(stated("transactions").map(|_| ("transactions".to_owned(), json!({}))));
    }
    Ok(workload)
}

/// The entries that cut off a node.
pub(super) fn cut_entries(
    application: &Application,
    node: &Service,
    links: &[Cut],
    [at, lasts]: [Span; 2],
) -> Vec<Value> {
    let entry = |id: &str, at: Span, lasts: Span, cut: &[Cut]| json!({ "id": id, "at": at, "lasts": lasts, "kind": { "partition": { "links": { "cut": cut } } } });
    let servers = application.shared_settings().server_nodes(&application.layout);
    let peers = application.services.iter().filter(|it| it.role == Role::Server && !servers.contains(&it.node));
    let (alone, peers): (Vec<_>, Vec<_>) = peers.map(|it| it.node).partition(|&it| it == node.node);
    if alone.is_empty() || peers.is_empty() {
        return vec![entry(REHEARSED_CUT, at, lasts, links)];
    }
    let [alone, peers] = [alone, peers].map(|nodes| nodes.into_iter().collect::<NodeSet>());
    let from_peers = [Cut { from: alone.clone(), to: peers.clone() }, Cut { from: peers, to: alone }];
    vec![
        entry(&format!("{REHEARSED_CUT}-from-peers"), at, lasts, &from_peers),
        entry(REHEARSED_CUT, at + HEAD_START, lasts - HEAD_START, links),
    ]
}

/// Turns a completed scenario into a run of its rehearsal.
pub(crate) fn narrow(scenario: &mut Scenario, trouble: Trouble<'_>) -> Result<(), ScenarioError> {
    let application = Application::of(scenario)?;
    let service = |name: &str| application.services.iter().find(|service| service.name == name);
    let boot = scenario.boot.map_or(Span::ZERO, |boot| boot.lasts);
    let limit = if let Trouble::Cut(_, limit) = trouble { limit } else { Span::ZERO };
    let (at, lasts) = (boot + DELAY, limit + Span(limit.0 / 2) + MARGIN);
    let settings = application.shared_settings();
    // A node without a client port may be the writer behind a proxy.
    let is_busy = match trouble {
        Trouble::Cut(name, _) => {
            let is_first_writer =
                settings.rehearsal.as_ref().is_some_and(|it| it.writers.first().is_none_or(|it| it == name));
            is_first_writer
                || service(name).is_some_and(|it| !settings.server_nodes(&application.layout).contains(&it.node))
        }
        Trouble::None | Trouble::Restart => true,
    };
    let rehearsing = Rehearsing { limit, is_busy, shortest_wait: scenario.settle.unwrap_or_default() };
    scenario.run_for = at + lasts;
    // A stated time was chosen for shorter cuts, and TCP takes as long to notice the end of a cut as that has lasted.
    scenario.settle = scenario.settle.map(|stated| stated.max(scenario.run_for + SHORTEST_RECOVERY));
    let entries = match trouble {
        Trouble::None => {
            (scenario.run_for, scenario.settle) = (at + Span::secs(3), Some(Span::ZERO));
            Vec::new()
        }
        Trouble::Cut(name, _) => service(name).map_or_else(Vec::new, |it| {
            cut_entries(&application, it, &isolation(&application, it.node, false), [at, lasts])
        }),
        Trouble::Restart => {
            let kill = |it: &Service| json!({ "id": REHEARSED_CUT, "at": at, "lasts": Span::ms(1), "who": it.node, "kind": { "kill": {} } });
            application.services.iter().filter(|it| it.role == Role::Server).map(kill).collect()
        }
    };
    scenario.faults.timeline.extend(parse_settings::<Vec<_>>(&entries.into(), "faults")?);
    let Seeds { plan, network, node, workload } = Seeds::derive(Seed(0));
    scenario.faults.seeds =
        SeedOverrides { plan: Some(plan), network: Some(network), node: Some(node), workload: Some(workload) };
    scenario.boot = Some(Boot { lasts: boot, seeds: None, seed: Some(Seed(0)), snapshot_every: Some(Span::ZERO) });

    match settings.rehearsal.as_ref().and_then(|it| it.load.clone()) {
        Some(load) => {
            let (policy, _) = shared_policy(&load)?;
            let each = policy.every.map_or(0, |every| (scenario.run_for - boot).0.div_ceil(every.0) + SPARE_OPERATIONS);
            scenario.workload = load;
            scenario.workload.insert("ops".to_owned(), (each * u64::from(policy.clients)).into());
        }
        None => {
            scenario.workload = without_clients(scenario)?;
            scenario.workload.insert("clients".to_owned(), 0.into());
        }
    }
    stored::edit(&mut scenario.params, |settings| {
        (settings.fault_level, settings.rehearsing) = (None, Some(rehearsing));
        settings.scheduling.get_or_insert(Scheduling::SystemCalls);
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_load_has_the_pace_of_the_workload_and_the_first_of_its_choices() {
        let stated =
            json!({ "clients": 4, "ops": 320, "keys": { "one_of": [2, 4] }, "a": { "b": { "between": [1, 9] } } });
        let expected =
            json!({ "clients": 4, "ops": 320, "keys": 2, "a": { "b": 1 }, "every": "400ms", "load": "closed" });
        assert_eq!(load(&stated, Span::secs(32)).map(Value::Object), Some(expected));
        assert_eq!(load(&stated, Span::secs(1)).unwrap()["every"], "50ms");
        assert_eq!(load(&json!({ "clients": 0 }), Span::secs(16)), None);
    }
}
