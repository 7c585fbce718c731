//! Finds the call sites of a scenario's programs by a run without faults, which ends with a restart.
//!
//! That run has fixed seeds, so its result is the same for each seed and on every machine.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use seedstorm_base::ids::NodeId;
use seedstorm_base::json;
use seedstorm_base::rng::{Seed, Seeds};
use seedstorm_base::time::{Span, Time};
use seedstorm_kernel::logs;
use seedstorm_kernel::runner::{RunOptions, Runner};
use seedstorm_kernel::scenario::{Expect, Scenario, ScenarioError};
use seedstorm_model::fault::spec::Faults;
use seedstorm_model::fault::{Fault, FaultEntry, StrikePoint, Target};
use seedstorm_model::process::anchor::{Anchor, Route};

use crate::cluster::Cluster;
use crate::fault_sets::is_exposed;

/// If a call has more sites than this in one directory or on one port, they become one. Such names are often random.
const MOST_ALIKE: usize = 8;
/// How many profiles are remembered.
const KEPT: usize = 64;

/// How the busiest node of a group has used a call site.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Site {
    /// How often the call has succeeded before the restart, and when it did last.
    pub(crate) count: u64,
    pub(crate) last: Time,
    /// How often it has succeeded from the restart until the node had accepted a connection.
    pub(crate) in_recovery: u64,
    pub(crate) changes_files: bool,
}

/// What the nodes of a group have done.
#[derive(Debug, Default)]
pub(crate) struct GroupProfile {
    pub(crate) sites: BTreeMap<String, Site>,
    pub(crate) has_log: bool,
}

/// Those of all groups, by their names.
pub(crate) type Profile = BTreeMap<String, GroupProfile>;

type Outcome = Result<Arc<Profile>, ScenarioError>;

/// The results so far, by their scenarios. Threads that need the same one wait for it.
static PROFILES: Mutex<BTreeMap<String, Arc<OnceLock<Outcome>>>> = Mutex::new(BTreeMap::new());

/// The pattern for a site and those like it.
fn widened(site: &str) -> String {
    match site.rfind('/') {
        Some(slash) => format!("{}*", &site[..=slash]),
        None => site.splitn(3, ' ').take(2).collect::<Vec<_>>().join(" "),
    }
}

/// The name under which each anchor of a route is counted, if it is a return.
fn names_of_sites(route: &Route) -> Vec<Option<String>> {
    let sites = || route.anchors.iter().map(|anchor| if let Anchor::Return(site) = anchor { Some(site) } else { None });
    let mut alike = BTreeMap::<String, usize>::new();
    sites().flatten().for_each(|site| *alike.entry(widened(site)).or_default() += 1);
    let name = |site: &String| if alike[&widened(site)] > MOST_ALIKE { widened(site) } else { site.clone() };
    sites().map(|site| site.map(name)).collect()
}

fn summarise(route: &Route, cluster: &Cluster, (restart, restarted): (Time, &BTreeSet<NodeId>)) -> Profile {
    let (names, mut recovering) = (names_of_sites(route), restarted.clone());
    let (mut profile, mut by_node) = (Profile::new(), BTreeMap::<(NodeId, &str), Site>::new());
    for visit in &route.visits {
        if matches!(route.anchor_of(visit), Anchor::NewLine) {
            profile.entry(cluster.members[visit.node.index()].group.clone()).or_default().has_log = true;
        }
        let Some(name) = &names[visit.anchor as usize] else { continue };
        let site = by_node.entry((visit.node, name)).or_default();
        site.changes_files |= visit.changes_files;
        if visit.at <= restart {
            (site.count, site.last) = (site.count + 1, visit.at);
        } else if name.starts_with("accept") {
            recovering.remove(&visit.node);
        } else if recovering.contains(&visit.node) {
            site.in_recovery += 1;
        }
    }
    for ((node, name), own) in by_node {
        let group = profile.entry(cluster.members[node.index()].group.clone()).or_default();
        let site = group.sites.entry(name.to_owned()).or_default();
        *site = Site {
            count: site.count.max(own.count),
            last: site.last.max(own.last),
            in_recovery: site.in_recovery.max(own.in_recovery),
            changes_files: site.changes_files || own.changes_files,
        };
    }
    profile
}

/// Runs a scenario that has no faults. If `restarts` is set, one node of each group is killed at the end.
fn measure(runner: &dyn Runner, mut scenario: Scenario, cluster: &Cluster, restarts: bool) -> Outcome {
    let mut groups = BTreeSet::new();
    let exposed = (0..).zip(&cluster.members).filter(|(_, member)| restarts && is_exposed(member, "kill"));
    let restarted: BTreeSet<NodeId> =
        exposed.filter(|(_, it)| groups.insert(&it.group)).map(|it| NodeId(it.0)).collect();
    let (restart, boot) = (Time::ZERO + scenario.run_for, scenario.boot.map_or(Span::ZERO, |boot| boot.lasts));
    if !restarted.is_empty() {
        scenario.run_for += (boot + Span(boot.0 / 2)).max(Span(scenario.run_for.0 / 8)).max(Span::ms(2));
        scenario.faults.timeline.push(FaultEntry {
            id: "restart".to_owned(),
            at: Some(restart),
            after: None,
            lasts: Some(Span::ms(1)),
            kind: Fault::Kill { strike: StrikePoint::Between },
            who: Target::Nodes(restarted.iter().copied().collect()),
        });
    }
    let plan = runner.plan(&scenario, Seeds::derive(Seed(0)))?;
    let (_, route) = runner.run_with_route(&scenario, plan, RunOptions::default())?;
    Ok(Arc::new(summarise(&route, cluster, (restart, &restarted))))
}

/// The profile of a scenario. `restarts` says whether its faults can restart a node.
pub(crate) fn profile_of(runner: &dyn Runner, scenario: &Scenario, cluster: &Cluster, restarts: bool) -> Outcome {
    let (faults, settle, expect) = (Faults::default(), Some(Span::ZERO), Expect::Holds);
    let calm = Scenario { faults, settle, expect, never: Vec::new(), ..scenario.clone() };
    let cell = {
        let mut known = PROFILES.lock().unwrap_or_else(PoisonError::into_inner);
        if known.len() > KEPT {
            known.clear();
        }
        Arc::clone(known.entry(json::to_string(&(&calm, restarts))).or_default())
    };
    match cell.get_or_init(|| logs::read_during(None, || measure(runner, calm.clone(), cluster, restarts))) {
        // Who reads the logs wants to see why it fails.
        Err(_) if logs::reader().is_some() => measure(runner, calm, cluster, restarts),
        outcome => outcome.clone(),
    }
}
