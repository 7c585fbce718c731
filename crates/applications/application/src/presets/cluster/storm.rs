//! What differs among the storms: some have power failures in place of kills, and some a disk error.
//!
//! No storm has both. After a failed sync, Linux keeps the lost pages in its cache, and hardly any store survives a
//! later power failure.

use seedstorm_base::rng::{RandomSource, RngKey, Seed};
use seedstorm_base::time::Span;
use seedstorm_kernel::scenario::{Scenario, ScenarioError, parse_settings};
use seedstorm_model::fault::{FaultPlan, Target};
use seedstorm_model::process::os::FileSystem;
use serde_json::{Map, Value, json};

use crate::cluster::LEADER;
use crate::presets::is_exposed;
use crate::spec::{Application, COLD_START, Service};

/// The id of the entry.
pub(super) const DISK_ERROR: &str = "disk-error";
/// For how long a disk is full. That is enough for some write to need a new block.
const FULL_FOR: Span = Span::ms(500);
/// How long a store is left alone before the disk of its leader fails, so that it has one.
const CALM_FOR: Span = Span::secs(2);

#[derive(Clone, Copy, PartialEq)]
enum Addition {
    Nothing,
    PowerFailures,
    DiskError,
}

const ADDITIONS: [Addition; 4] = [Addition::Nothing, Addition::Nothing, Addition::PowerFailures, Addition::DiskError];

fn addition(seed: Seed) -> Addition {
    ADDITIONS[RngKey::new(seed).fold_in_str("storm").stream().below(ADDITIONS.len() as u64) as usize]
}

/// Changes the random faults of a storm.
pub(super) fn vary(kinds: &mut Map<String, Value>, seed: Seed) {
    if addition(seed) == Addition::PowerFailures
        && let Some(restarts) = kinds.remove("kill")
    {
        kinds.insert("crash".to_owned(), restarts);
    }
}

/// Lets a write or a sync fail in some storms. That happens to any server in the first half, so that other faults
/// follow, or to the leader at the end, so that none deposes a leader that has stopped serving.
pub(super) fn add_disk_error(
    scenario: &mut Scenario,
    application: &Application,
    seed: Seed,
) -> Result<(), ScenarioError> {
    let mut random = RngKey::new(seed).fold_in_str(DISK_ERROR).stream();
    let kind = if random.below(2) == 0 { "sync_fail" } else { "disk_full" };
    let settings = application.shared_settings();
    let servers: Vec<&Service> =
        settings.server_nodes(&application.layout).into_iter().map(|node| application.service(node)).collect();
    // The exit that follows may meet the last running server.
    let is_allowed = |server: &&Service| ["kill", "power", COLD_START, kind].iter().all(|it| is_exposed(server, it));
    if addition(seed) != Addition::DiskError
        || settings.restart_failed == Some(false)
        || servers.is_empty()
        || !servers.iter().all(is_allowed)
    {
        return Ok(());
    }
    let has_leader = settings.rehearsal.as_ref().is_some_and(|it| it.leader.is_some() && it.behind_proxy.is_empty());
    let drawn = servers[random.below(servers.len() as u64) as usize].node;
    let is_for_leader = has_leader && random.below(2) == 0;
    let boot = scenario.boot.map_or(Span::ZERO, |boot| boot.lasts);
    let early = boot + Span::ms(1 + random.below((scenario.run_for - boot).0 / Span::ms(2).0 + 1));
    let late = early.max(Span(scenario.run_for.0.saturating_sub(FULL_FOR.times(2).0)));
    let (at, who) = if is_for_leader { (late, json!({ "role": LEADER })) } else { (early, json!(drawn)) };
    let entry = json!({ "id": DISK_ERROR, "at": at, "lasts": FULL_FOR, "who": who, "kind": { kind: {} } });
    scenario.faults.timeline.push(parse_settings(&entry, "faults")?);
    if kind == "sync_fail" {
        // On ext4, the failed append leaves zeros at the end of the log, which a careful store may refuse to load.
        scenario.disk.model.get_or_insert(FileSystem::Xfs);
    }
    Ok(())
}

/// Takes out the random faults that would depose a leader around the error of its disk.
pub(super) fn calm_before_error_of_leader(plan: &mut FaultPlan) {
    let error = plan.timeline.iter().find(|entry| entry.id == DISK_ERROR && !matches!(entry.who, Target::Nodes(_)));
    let Some(error_at) = error.and_then(|entry| entry.at) else { return };
    plan.timeline.retain(|entry| {
        let ends_before = entry.at.zip(entry.lasts).is_some_and(|(at, lasts)| at + lasts + CALM_FOR <= error_at);
        ends_before || !["kill", "partition"].contains(&entry.sequence())
    });
}
