//! The faults of the level `cluster`, for replicated stores.
//!
//! They last long enough for the other nodes to elect a leader and to accept writes. With all kinds at once, a store
//! would hardly ever have a quorum, and a node that cannot restart would end every run. So the seeds take turns among
//! mixtures of a few kinds. The first of them begins with the worst cut of the rehearsal. A cut that has failed there
//! is a seed itself, and comes before them.
//! The deep bugs of consensus need several hits on a leader in a row, so some mixtures aim at it. Most real bugs lie
//! in snapshots and catch-ups, which need a store that goes on working, so the calmer storms and the
//! faults inside a catch-up get half of the seeds.

mod aimed;
mod catch_up;
mod holder;
pub(crate) mod late_power;
mod machines;
mod mixtures;
mod operator;
mod pace;
pub(crate) mod rehearsed;
mod storm;

use seedstorm_base::ids::{NodeId, NodeSet};
use seedstorm_base::json;
use seedstorm_base::rng::{RandomSource, RngKey, Seed};
use seedstorm_base::time::Span;
use seedstorm_kernel::scenario::{Scenario, ScenarioError, parse_settings};
use seedstorm_model::fault::links::Cut;
use seedstorm_model::fault::{Fault, FaultEntry, FaultKind, FaultPlan};
use serde_json::{Map, Value, json};

use crate::cluster::SHORTEST_CUT;
use crate::presets::{aim, is_exposed};
use crate::settings::{Failover, FaultLevel};
use crate::spec::{Application, COLD_START, Role, Service};
use crate::stored;
pub use catch_up::KILLS_IN_CATCH_UP;
pub use mixtures::Mixtures;
use mixtures::{Mixture, RANDOM, Rehearsed};
use rehearsed::Trouble;
pub use rehearsed::{DELAY as REHEARSAL_DELAY, IDLE as REHEARSAL_IDLE};

/// In one of this many runs, partitions also cut the links of the clients.
const CUTS_CLIENTS_EVERY: u64 = 5;
/// In one of this many, the threads of a server are delayed.
const JITTER_EVERY: u64 = 5;

/// A dense seed has this many times the operations, in this fraction of the time.
const DENSE_LOAD: u64 = 2;
const DENSE_TIME: u64 = 16;

/// The id of a cut of the rehearsal. The first mixture begins with such a cut too.
pub const REHEARSED_CUT: &str = "rehearsed-cut";
/// How the ids of the entries begin that restart all nodes together.
const COLD_STARTS: &str = "cold-start";
/// How long a cold start leaves the nodes down.
const DOWN: Span = Span::ms(500);
/// How long the rehearsed cut lasts if nothing fails over, and the cut-off server hangs. Erlang gives up a peer
/// after up to 75 s.
const CUT_OF_HANGING: Span = Span::secs(90);

/// The links that separate a node from all machines but those of the clients. A command or a driver may go there
/// unseen, so with `from_programs`, such clients cannot reach it either.
pub(crate) fn isolation(application: &Application, node: NodeId, from_programs: bool) -> Vec<Cut> {
    let cuts_clients = from_programs && application.shared_settings().client.hides_route();
    let others = application.services.iter().filter(|it| (cuts_clients || it.role != Role::Clients) && it.node != node);
    let (alone, others): (NodeSet, NodeSet) = ([node].into_iter().collect(), others.map(|it| it.node).collect());
    vec![Cut { from: alone.clone(), to: others.clone() }, Cut { from: others, to: alone }]
}

/// Adds the worst cut of the rehearsal, and makes the run long enough for it and for some further faults.
fn add_rehearsed_cut(scenario: &mut Scenario, application: &Application) -> Result<(), ScenarioError> {
    let settings = application.shared_settings();
    let promised = settings.failover.and_then(Failover::time);
    let Some(rehearsal) = &settings.rehearsal else { return Ok(()) };
    let worst = rehearsal.worst_cuts(promised).into_iter().find(|cut| !cut.is_auxiliary || cut.harm.is_some());
    let Some(cut) = worst else { return Ok(()) };
    let Some(server) = application.services.iter().find(|service| service.name == cut.node) else { return Ok(()) };
    // Without a failover, there is nothing to wait for, unless one is promised.
    let may_need_time = cut.served.is_some_and(|it| it.is_failover) || cut.harm.is_some() || promised.is_some();
    let delay = if may_need_time { cut.delay } else { Span::secs(1) };
    let for_harm = cut.harm.map_or(Span::ZERO, |_| cut.limit);
    let for_failover = cut.served.map_or(for_harm, |probe| Span::ms(probe.after.0 / Span::ms(1).0 * 3 / 2));
    let hangs = cut.hangs && cut.served.is_some() && rehearsal.failover_time().is_none();
    let shortest = if hangs { CUT_OF_HANGING } else { SHORTEST_CUT };
    let lasts = shortest.max(for_failover).max(promised.map_or(Span::ZERO, |time| time + Span::secs(1)));
    let boot = scenario.boot.map_or(Span::ZERO, |boot| boot.lasts);
    let (at, half) = (boot + delay, Span((scenario.run_for - boot).0 / 2));
    scenario.run_for = scenario.run_for.max(at + lasts + half);
    // A driver that still reaches the server need not leave it, so it shows nothing about the others.
    let links =
        isolation(application, server.node, cut.breaks(promised) || rehearsal.chooses_server && promised.is_some());
    let entries = rehearsed::cut_entries(application, server, &links, [at, lasts]);
    scenario.faults.timeline.extend(parse_settings::<Vec<_>>(&entries.into(), "faults")?);
    Ok(())
}

/// Kills all nodes together, once in each half of the run. That takes the place of power failures.
fn add_cold_starts(scenario: &mut Scenario, application: &Application, seed: Seed) -> Result<(), ScenarioError> {
    let boot = scenario.boot.map_or(Span::ZERO, |boot| boot.lasts);
    let (half, mut random) = ((scenario.run_for - boot).0 / 2, RngKey::new(seed).fold_in_str(COLD_STARTS).stream());
    for round in 0..2 {
        let at = boot + Span(round * half + half / 4 + random.below(half / 2 + 1));
        for Service { node, name, .. } in application.services.iter().filter(|it| is_exposed(it, "kill")) {
            let id = format!("{COLD_STARTS}-{name}-{round}");
            let entry = json!({ "id": id, "at": at, "lasts": DOWN, "who": node, "kind": { "kill": {} } });
            scenario.faults.timeline.push(parse_settings(&entry, "faults")?);
        }
    }
    Ok(())
}

/// Runs more operations in less time, unless the scenario states their pace, or faults with their own times.
fn make_dense(scenario: &mut Scenario) {
    if scenario.faults.kinds().next().is_none() && !scenario.workload.contains_key("every") {
        let boot = scenario.boot.map_or(Span::ZERO, |boot| boot.lasts);
        scenario.run_for = boot + Span((scenario.run_for - boot).0 / DENSE_TIME);
        if let Some(ops) = scenario.workload.get_mut("ops") {
            *ops = ops.as_u64().unwrap_or(0).saturating_mul(DENSE_LOAD).into();
        }
    }
}

/// Any server may come to lead, so no fault is aimed at the leader if one is exempt.
fn mixture_of(mixtures: &Mixtures, scenario: &Scenario, seed: Seed) -> Result<Mixture, ScenarioError> {
    let (mixture, application) = (mixtures.of_seed(seed), Application::of(scenario)?);
    let servers = application.shared_settings().server_nodes(&application.layout);
    let may_cut_each = servers.into_iter().all(|node| is_exposed(application.service(node), "partition"));
    let may_aim = may_cut_each && (mixture != Mixture::CatchUp || !catch_up::followers(&application).is_empty());
    let is_aimed = !RANDOM.contains(&mixture)
        && !matches!(mixture, Mixture::Rehearsed(_) | Mixture::Dense | Mixture::LatePower | Mixture::PauseHolder);
    Ok(if is_aimed && !may_aim { RANDOM[seed.0 as usize % RANDOM.len()] } else { mixture })
}

/// Delays the threads of these servers in some seeds.
fn jitter(servers: &[&Service], groups: &[&String], seed: Seed) -> Option<(String, Value)> {
    let is_busy = seed.0 > 0 && RngKey::new(seed).fold_in_str("busy machine").stream().below(JITTER_EVERY) == 0;
    let is_allowed = servers.iter().all(|server| is_exposed(server, "jitter")) && !groups.is_empty();
    (is_busy && is_allowed).then(|| ("jitter".to_owned(), json!({ "who": { "group": groups } })))
}

/// The jumps of the servers' clocks, if the scenario asks for them.
fn clock_jumps(application: &Application) -> Map<String, Value> {
    let mut kinds = Map::new();
    if application.shared_settings().clock_jumps {
        kinds.insert("jump".to_owned(), json!({ "every": "1s", "by": ["1s", "10s"], "per": "node" }));
        aim(&mut kinds, application);
    }
    kinds
}

/// Replaces the level `cluster` with the faults of this seed. Returns whether the scenario has changed.
///
/// # Errors
/// A setting is invalid.
pub fn narrow(scenario: &mut Scenario, seed: Seed) -> Result<bool, ScenarioError> {
    let mut level = None;
    stored::edit(&mut scenario.params, |it| level = it.fault_level.take_if(|level| *level == FaultLevel::Cluster))?;
    if level.is_none() {
        return Ok(false);
    }
    let rehearsal = stored::read(&scenario.params)?.rehearsal;
    let mixtures = Mixtures::of(rehearsal.as_deref());
    let mixture = mixture_of(&mixtures, scenario, seed)?;
    match (mixture, &rehearsal) {
        (Mixture::Rehearsed(Rehearsed::Calm), _) => rehearsed::narrow(scenario, Trouble::None)?,
        (Mixture::Rehearsed(Rehearsed::Restart), _) => rehearsed::narrow(scenario, Trouble::Restart)?,
        (Mixture::Rehearsed(Rehearsed::Cut(place)), Some(rehearsal)) => {
            rehearsed::narrow(scenario, Trouble::Cut(&rehearsal.cuts[place].node, rehearsal.cuts[place].limit))?;
        }
        _ => add_mixture(scenario, (&mixtures, mixture), seed)?,
    }
    stored::edit(&mut scenario.params, |settings| settings.clock_jumps = false)?;
    Ok(true)
}

/// The random faults of a mixture for these servers, without those from which they are exempt.
fn allowed_kinds(application: &Application, servers: usize, mixture: Mixture, seed: Seed) -> Map<String, Value> {
    let is_allowed = |kind| application.services.iter().any(|service| is_exposed(service, kind));
    let Value::Object(mut kinds) = mixture.kinds() else { return Map::new() };
    if !is_allowed(COLD_START) {
        kinds.remove("power");
    }
    if mixture.is_storm() && is_allowed("crash") {
        storm::vary(&mut kinds, seed);
    }
    if servers < 2 {
        kinds.retain(|_, spec| spec.get("shapes").is_none());
    }
    // With fewer servers, one of two halves is a single node.
    if servers >= 4
        && let Some(Value::Array(shapes)) = kinds.get_mut("partition").map(|spec| &mut spec["shapes"])
    {
        shapes.push("halves".into());
    }
    aim(&mut kinds, application);
    if !kinds.contains_key("power") {
        kinds.remove("disk_stall");
    }
    kinds
}

fn add_mixture(
    scenario: &mut Scenario,
    (mixtures, mixture): (&Mixtures, Mixture),
    seed: Seed,
) -> Result<(), ScenarioError> {
    machines::choose(scenario, seed, mixture)?;
    if mixture == Mixture::Dense {
        make_dense(scenario);
    }
    let application = Application::of(scenario)?;
    let servers = application.services.iter().filter(|it| it.role == Role::Server && is_exposed(it, "partition"));
    let servers: Vec<&Service> = servers.collect();
    let is_allowed = |kind| application.services.iter().any(|service| is_exposed(service, kind));

    // If the servers are exempt from all kinds of a random mixture, the next one takes its turn.
    let next = RANDOM.iter().position(|&it| it == mixture).map(|place| RANDOM.iter().cycle().skip(place + 1));
    let turns = [mixture].into_iter().chain(next.into_iter().flatten().take(RANDOM.len()).copied());
    let mut each = turns.map(|turn| allowed_kinds(&application, servers.len(), turn, seed));
    let mut kinds = each.find(|kinds| !kinds.is_empty()).unwrap_or_default();
    let mut groups: Vec<&String> = servers.iter().map(|it| &it.group).collect();
    groups.dedup();
    for spec in kinds.values_mut().filter(|spec| spec.get("shapes").is_some()) {
        spec["who"] = json!({ "group": groups });
    }
    // Anchors need a further run without faults, which never reaches the code that recovers.
    kinds.insert("anchored".to_owned(), "0%".into());
    kinds.extend(jitter(&servers, &groups, seed));
    kinds.extend(clock_jumps(&application));
    let Value::Object(stated) = json::to_value(&scenario.faults) else { return Ok(()) };
    kinds.retain(|kind, _| !stated.contains_key(kind));
    let rehearsal = &application.shared_settings().rehearsal;
    if let Some(rehearsal) = rehearsal {
        pace::fit(scenario, &mut kinds, rehearsal)?;
        let restarts = is_allowed("kill").then_some(true);
        stored::edit(&mut scenario.params, |settings| settings.restart_failed = settings.restart_failed.or(restarts))?;
    }
    kinds.extend(stated);
    scenario.faults = parse_settings(&Value::Object(kinds), "faults")?;
    add_timeline(scenario, &application, mixture, seed)?;
    if mixtures.has_cold_starts(seed) && is_allowed(COLD_START) && !is_allowed("power") {
        add_cold_starts(scenario, &application, seed)?;
    }
    Ok(())
}

/// Adds the faults of a mixture that are not random.
fn add_timeline(
    scenario: &mut Scenario,
    application: &Application,
    mixture: Mixture,
    seed: Seed,
) -> Result<(), ScenarioError> {
    aimed::add(scenario, application, mixture, seed)?;
    match mixture {
        Mixture::CatchUp => catch_up::add(scenario, application, seed)?,
        Mixture::LatePower => late_power::add(scenario, application)?,
        _ => {}
    }
    holder::add(scenario, application, mixture, seed)?;
    match mixture {
        Mixture::Isolate => add_rehearsed_cut(scenario, application)?,
        _ => operator::add(scenario, application, seed)?,
    }
    if mixture.is_storm() && application.shared_settings().rehearsal.is_some() {
        storm::add_disk_error(scenario, application, seed)?;
    }
    Ok(())
}

/// Refuses the faults that need a store, or commands that the scenario lacks.
///
/// # Errors
/// The scenario has such a fault.
pub fn check(scenario: &Scenario, application: &Application) -> Result<(), ScenarioError> {
    let (settings, faults) = (application.shared_settings(), &scenario.faults);
    if faults.includes(FaultKind::Membership) && settings.membership.is_none() {
        let message = "the fault `membership` needs the commands `remove` and `add` under the setting `membership`";
        return Err(ScenarioError::new("faults.timeline", message));
    }
    let lacks_command =
        |entry: &FaultEntry| matches!(entry.kind, Fault::Operator { command } if command >= settings.operator.len());
    if faults.timeline.iter().any(lacks_command) {
        let message = "the fault `operator` needs its command in the list under the setting `operator`; the first is 0";
        return Err(ScenarioError::new("faults.timeline", message));
    }
    if faults.includes(FaultKind::PauseHolder) && scenario.workload.get("kind").is_none_or(|kind| kind != "lock") {
        return Err(ScenarioError::new("faults.timeline", "the fault `pause_holder` needs the workload `kind: lock`"));
    }
    if faults.targets_role() && !settings.has_clients(&application.layout) {
        let message = r#"only the servers of a store with clients have roles; use {"fact": …} with a line of a log"#;
        return Err(ScenarioError::new("faults", message));
    }
    Ok(())
}

/// Corrects the random partitions of a store, unless its scenario has a timeline of the user.
pub fn correct_partitions(plan: &mut FaultPlan, scenario: &Scenario, application: &Application) {
    let ids = [
        REHEARSED_CUT,
        COLD_STARTS,
        operator::OPERATOR,
        storm::DISK_ERROR,
        late_power::LATE_POWER,
        holder::PAUSE_HOLDER,
    ];
    let is_own =
        |entry: &FaultEntry| ids.iter().chain(&aimed::IDS).chain(&catch_up::IDS).any(|id| entry.id.starts_with(id));
    if !scenario.faults.timeline.iter().all(is_own) {
        return;
    }
    // Another partition could prevent the failover.
    let cut = plan.timeline.iter().find(|entry| entry.id == REHEARSED_CUT);
    let cut_ends = cut.and_then(|cut| Some(cut.at? + cut.lasts?));
    plan.timeline.retain(|entry| is_own(entry) || entry.kind.kind() != FaultKind::Partition || entry.at >= cut_ends);
    // A scenario of the user's may have an entry with the same id.
    if application.shared_settings().restarts_failed() {
        storm::calm_before_error_of_leader(plan);
    }
    spare_clients(plan, application);
}

/// In most plans, takes the clients out of the partitions, so that they reach an isolated node.
fn spare_clients(plan: &mut FaultPlan, application: &Application) {
    if plan.entry_rng("clients").stream().below(CUTS_CLIENTS_EVERY) == 0 {
        return;
    }
    let clients: NodeSet =
        application.services.iter().filter(|it| it.role == Role::Clients).map(|it| it.node).collect();
    plan.timeline.retain_mut(|entry| {
        let is_drawn = !entry.id.starts_with(REHEARSED_CUT);
        let Some(links) = entry.kind.links_mut().filter(|links| is_drawn && !links.cut.is_empty()) else { return true };
        for cut in &mut links.cut {
            (cut.from, cut.to) = (cut.from.without(&clients), cut.to.without(&clients));
        }
        links.cut.retain(|cut| !cut.from.is_empty() && !cut.to.is_empty());
        !links.cut.is_empty()
    });
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    /// The kinds of fault that each of the first seeds gets.
    fn kinds(servers: u32, exempt: &[&str]) -> Vec<BTreeSet<&'static str>> {
        let stated = json!({
            "seedstorm": 1, "protocol": "program", "nodes": { "server": servers },
            "params": { "fault_level": "cluster", "exempt": exempt },
        });
        let of_seed = |seed| {
            let mut scenario: Scenario = json::from_value(&stated).unwrap();
            assert!(narrow(&mut scenario, Seed(seed)).unwrap() && !narrow(&mut scenario, Seed(seed)).unwrap());
            scenario.faults.kinds().filter(|&kind| kind != FaultKind::Jitter).map(FaultKind::name).collect()
        };
        (0..RANDOM.len() as u64).map(of_seed).collect()
    }

    #[test]
    fn the_mixtures_have_all_kinds_and_some_restart_no_node() {
        let all = kinds(3, &[]);
        assert_eq!(all.iter().flatten().collect::<BTreeSet<_>>().len(), 6);
        assert!(all.contains(&BTreeSet::from(["partition", "pause"])));
    }

    #[test]
    fn without_power_failures_all_nodes_still_restart_together_unless_that_is_left_out_too() {
        let kills = |exempt: &[&str], seed| {
            let stated = json!({
                "seedstorm": 1, "protocol": "program", "nodes": { "server": 3 },
                "params": { "fault_level": "cluster", "exempt": exempt },
            });
            let mut scenario: Scenario = json::from_value(&stated).unwrap();
            narrow(&mut scenario, Seed(seed)).unwrap();
            let times: BTreeSet<_> = scenario.faults.timeline.iter().map(|entry| entry.at).collect();
            (scenario.faults.timeline.len(), times.len(), scenario.faults.power.is_some())
        };
        assert_eq!(
            [kills(&[], 1), kills(&["power"], 1), kills(&["power"], 3)],
            [(0, 0, true), (6, 2, false), (0, 0, false)]
        );
        assert_eq!([kills(&[COLD_START], 1), kills(&["kill"], 1)], [(0, 0, false); 2]);
    }

    #[test]
    fn the_mixtures_know_which_seeds_restart_nodes_without_cold_starts() {
        let restarts = kinds(3, &[COLD_START]).into_iter().map(|it| it.contains("crash") || it.contains("kill"));
        let known = (0..RANDOM.len() as u64).map(|seed| Mixtures::of(None).has_other_restarts(Seed(seed)));
        assert_eq!(Vec::from_iter(known), Vec::from_iter(restarts));
    }

    #[test]
    fn partitions_split_four_servers_in_two() {
        let shapes = |servers: u32| {
            let stated = json!({ "seedstorm": 1, "protocol": "program", "nodes": { "server": servers } });
            let application = Application::of(&json::from_value(&stated).unwrap()).unwrap();
            allowed_kinds(&application, servers as usize, Mixture::Storm, Seed(0))["partition"]["shapes"].clone()
        };
        assert_eq!([3, 4].map(shapes), [json!(["isolate"]), json!(["isolate", "halves"])]);
    }

    #[test]
    fn some_storms_have_an_error_of_a_disk_and_restart_failed_nodes_unless_that_is_left_out() {
        let of_seeds = |exempt: &[&str]| {
            let params = json!({ "fault_level": "cluster", "exempt": exempt, "rehearsal": {} });
            let stated = json!({ "seedstorm": 1, "protocol": "program", "nodes": { "server": 3 }, "params": params });
            let of_seed = |seed| {
                let mut scenario: Scenario = json::from_value(&stated).unwrap();
                narrow(&mut scenario, Seed(seed)).unwrap();
                let has_error = scenario.faults.timeline.iter().any(|entry| entry.id == storm::DISK_ERROR);
                (has_error, scenario.params.contains_key("restart_failed"))
            };
            let all: Vec<_> = (0..100).map(of_seed).collect();
            (all.iter().any(|it| it.0), all.iter().any(|it| it.1))
        };
        let expected = [(true, true), (false, true), (false, false)];
        assert_eq!([&[][..], &["crash", "power"], &["kill"]].map(of_seeds), expected);
    }

    #[test]
    fn every_seed_has_faults_although_some_kinds_are_left_out() {
        for (exempt, absent) in
            [(&["crash", "power"][..], &["crash", "power"][..]), (&["kill"], &["crash", "kill", "power"])]
        {
            assert!(kinds(3, exempt).iter().all(|it| !it.is_empty() && absent.iter().all(|kind| !it.contains(kind))));
        }
        assert!(kinds(1, &[]).iter().all(|it| !it.is_empty() && !it.contains("partition")));
    }
}
