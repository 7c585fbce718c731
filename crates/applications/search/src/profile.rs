//! Finds the call sites of a scenario's programs by a run without faults, which ends with a restart.
//!
//! That run has fixed seeds, so its result is the same for each seed and on every machine.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use seedstorm_base::ids::NodeId;
use seedstorm_base::json;
use seedstorm_base::rng::{Ratio, Seed, Seeds};
use seedstorm_base::time::{Span, Time};
use seedstorm_kernel::runner::{RunOptions, Runner};
use seedstorm_kernel::scenario::{Expect, Scenario, ScenarioError};
use seedstorm_kernel::{activity, logs};
use seedstorm_model::fault::spec::Faults;
use seedstorm_model::fault::{Fault, FaultEntry, FaultPlan, StrikePoint, Target};
use seedstorm_model::process::ClusterLayout;
use seedstorm_model::process::anchor::{Anchor, Route};
use seedstorm_model::process::site::{Call, Site};

/// If a call has more sites than this in one directory or on one port, they become one. Such names are often random.
pub(crate) const MOST_ALIKE: usize = 8;
/// How many plans are drawn to see which nodes restart.
const SAMPLED_PLANS: u64 = 16;
/// How many profiles are remembered.
const KEPT: usize = 64;

/// How the busiest node of a group has used a call site.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Usage {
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
    /// In the order of their texts. Which site a seed draws depends on that order.
    pub(crate) sites: Vec<(Site, Usage)>,
    pub(crate) has_log: bool,
}

/// Those of all groups, by their numbers.
pub(crate) type Profile = BTreeMap<usize, GroupProfile>;

type Outcome = Result<Arc<Profile>, ScenarioError>;
type Pending = Arc<OnceLock<Outcome>>;

/// The results so far, by their services and scenarios. Threads that need the same one wait for it.
static PROFILES: Mutex<BTreeMap<(usize, String), Pending>> = Mutex::new(BTreeMap::new());

/// For each anchor of a route that is a return, the site under which it is counted.
fn counted_sites(route: &Route) -> Vec<Option<Site>> {
    let mut sites: Vec<Option<Site>> = route.anchors.iter().map(Anchor::returned_site).collect();
    let mut alike = BTreeMap::<Site, usize>::new();
    for site in sites.iter().flatten() {
        *alike.entry(site.widened()).or_default() += 1;
    }
    for site in sites.iter_mut().flatten() {
        let pattern = site.widened();
        if alike[&pattern] > MOST_ALIKE {
            *site = pattern;
        }
    }
    sites
}

/// Counts the visits of a route in which the nodes `restarted` are killed at the time `restart`.
fn summarise(route: &Route, layout: &ClusterLayout, restart: Time, restarted: &BTreeSet<NodeId>) -> Profile {
    let sites = counted_sites(route);
    let mut recovering = restarted.clone();
    let mut profile = Profile::new();
    let mut by_node = BTreeMap::<(NodeId, &Site), Usage>::new();
    for visit in &route.visits {
        if matches!(route.anchor_of(visit), Anchor::NewLine) {
            profile.entry(layout.group_of(visit.node)).or_default().has_log = true;
        }
        let Some(site) = &sites[visit.anchor as usize] else { continue };
        let usage = by_node.entry((visit.node, site)).or_default();
        usage.changes_files |= visit.changes_files;
        if visit.at <= restart {
            usage.count += 1;
            usage.last = visit.at;
        } else if site.call == Call::Accept {
            recovering.remove(&visit.node);
        } else if recovering.contains(&visit.node) {
            usage.in_recovery += 1;
        }
    }
    let mut by_group = BTreeMap::<(usize, &Site), Usage>::new();
    for ((node, site), own) in by_node {
        let usage = by_group.entry((layout.group_of(node), site)).or_default();
        usage.count = usage.count.max(own.count);
        usage.last = usage.last.max(own.last);
        usage.in_recovery = usage.in_recovery.max(own.in_recovery);
        usage.changes_files |= own.changes_files;
    }
    for ((group, site), usage) in by_group {
        profile.entry(group).or_default().sites.push((site.clone(), usage));
    }
    for group in profile.values_mut() {
        group.sites.sort_by_cached_key(|(site, _)| site.to_string());
    }
    profile
}

/// The name of the kill at the end of the run that makes a profile.
const RESTART: &str = "(restart)";

/// Whether this is the plan of a run that makes a profile, and whose verdict therefore does not count.
#[must_use]
pub fn is_for_profile(plan: &FaultPlan) -> bool {
    plan.timeline.iter().any(|entry| entry.id == RESTART)
}

/// Whether an entry stops a program at once, and starts it again.
pub(crate) fn restarts(entry: &FaultEntry) -> bool {
    matches!(entry.kind, Fault::Crash { .. } | Fault::Kill { .. } | Fault::Power { .. })
}

/// One node of each group that the faults of this scenario restart, as far as some seeds show.
fn restarted_by(
    runner: &dyn Runner,
    scenario: &Scenario,
    layout: &ClusterLayout,
) -> Result<BTreeSet<NodeId>, ScenarioError> {
    let mut nodes = BTreeSet::new();
    for seed in 0..SAMPLED_PLANS {
        for entry in runner.plan(scenario, Seeds::derive(Seed(seed)))?.timeline.iter().filter(|entry| restarts(entry)) {
            if let Target::Nodes(targets) = &entry.who {
                nodes.extend(targets.iter());
            }
        }
    }
    let mut groups = BTreeSet::new();
    nodes.retain(|node| groups.insert(layout.group_of(*node)));
    Ok(nodes)
}

/// Runs a scenario without its faults. If they restart nodes, some of these are killed at the end.
fn measure(runner: &dyn Runner, mut scenario: Scenario, layout: &ClusterLayout) -> Outcome {
    let restarted = restarted_by(runner, &scenario, layout)?;
    scenario.faults = Faults::default();
    scenario.boot.iter_mut().for_each(|boot| boot.snapshot_every = None);
    let (restart, boot) = (Time::ZERO + scenario.run_for, scenario.boot.map_or(Span::ZERO, |boot| boot.lasts));
    if !restarted.is_empty() {
        scenario.run_for += (boot + Span(boot.0 / 2)).max(Span(scenario.run_for.0 / 8)).max(Span::ms(2));
        scenario.faults.timeline.push(FaultEntry {
            id: RESTART.to_owned(),
            at: Some(restart),
            after: None,
            lasts: Some(Span::ms(1)),
            kind: Fault::Kill { strike: StrikePoint::Between },
            who: Target::Nodes(restarted.iter().copied().collect()),
        });
    }
    let plan = runner.plan(&scenario, Seeds::derive(Seed(0)))?;
    let (_, route) = runner.run_with_route(&scenario, plan, RunOptions::default()).map_err(|error| {
        let message = format!("{}; this happened in the run that finds call sites (see \"anchored\")", error.message);
        ScenarioError { message, ..error }
    })?;
    Ok(Arc::new(summarise(&route, layout, restart, &restarted)))
}

/// The profile of a scenario. `service` tells apart the protocols that have one name.
pub(crate) fn profile_of(
    (runner, service): (&dyn Runner, usize),
    scenario: &Scenario,
    layout: &ClusterLayout,
) -> Outcome {
    let Faults { crash, kill, power, also, .. } = scenario.faults.clone();
    let faults = Faults { crash, kill, power, also, anchored: Some(Ratio::NEVER), ..Faults::default() };
    let calm =
        Scenario { faults, settle: Some(Span::ZERO), expect: Expect::Holds, never: Vec::new(), ..scenario.clone() };
    let cell = {
        let mut known = PROFILES.lock().unwrap_or_else(PoisonError::into_inner);
        if known.len() > KEPT {
            known.clear();
        }
        Arc::clone(known.entry((service, json::to_string(&calm))).or_default())
    };
    match cell.get_or_init(|| logs::read_during(None, || measure(runner, calm.clone(), layout))) {
        Err(error) if activity::is_cancelled() => {
            PROFILES.lock().unwrap_or_else(PoisonError::into_inner).retain(|_, known| !Arc::ptr_eq(known, &cell));
            Err(error.clone())
        }
        // Who reads the logs wants to see why it fails.
        Err(_) if logs::reader().is_some() => measure(runner, calm, layout),
        outcome => outcome.clone(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::{layout, ms, route};

    /// Node 0 is restarted at 100 ms.
    fn profile(visits: &str) -> Profile {
        summarise(&route(visits), &layout(), ms(100), &BTreeSet::from([NodeId(0)]))
    }

    #[test]
    fn a_group_has_the_counts_of_its_busiest_node() {
        let profile = profile(
            "1ms n0 call write /wal; 1ms n0 return write /wal; 2ms n0 return write /wal
             3ms n2 new line
             100ms n1 return write /wal; 101ms n1 return write /wal",
        );
        let [(_, usage)] = profile[&0].sites[..] else { panic!("the servers have one site") };
        assert_eq!((usage.count, usage.last, usage.in_recovery, usage.changes_files), (2, ms(100), 0, true));
        assert_eq!((profile[&0].has_log, profile[&1].has_log), (false, true));
    }

    #[test]
    fn a_recovery_lasts_until_the_node_accepts_a_connection() {
        let profile = profile("101ms n0 return read /wal; 102ms n0 return accept :80; 103ms n0 return read /wal");
        let counts: Vec<_> = profile[&0].sites.iter().map(|(site, usage)| (site.call, usage.in_recovery)).collect();
        assert_eq!(counts, [(Call::Accept, 0), (Call::Read, 1)]);
    }

    #[test]
    fn more_than_eight_sites_in_a_directory_become_one() {
        let sites = |count: usize| {
            let visits: String = ('k'..).take(count).map(|name| format!("1ms n0 return write /tmp/{name};")).collect();
            profile(&visits)[&0].sites.iter().map(|(site, usage)| (site.to_string(), usage.count)).collect::<Vec<_>>()
        };
        assert_eq!(sites(8).len(), 8);
        assert_eq!(sites(9), [("write /tmp/*".to_owned(), 9)]);
    }
}
