//! Writes the timeline in which a follower falls far behind, and is killed again while it catches up.
//!
//! A catch-up takes milliseconds, so a fault at a random instant hardly ever hits it. Two kills therefore wait for what
//! the node does after its return: one for a line that it has never logged, and one for a rename or a sync. The node
//! restarts once before it falls behind, so that the lines of an ordinary restart are no longer new.

use seedstorm_base::ids::NodeId;
use seedstorm_base::rng::{RandomSource, RngKey, Seed, Stream};
use seedstorm_base::time::Span;
use seedstorm_kernel::scenario::{Scenario, ScenarioError, parse_settings};
use seedstorm_model::fault::AfterFact;
use seedstorm_model::process::anchor::Anchor;
use serde_json::{Value, json};

use crate::cluster::LEADER;
use crate::presets::is_exposed;
use crate::spec::{Application, Role};

/// The ids of the two kills. Their anchors are guesses, which a correct run may well not reach.
pub const KILLS_IN_CATCH_UP: [&str; 2] = ["catch-up-kill-at-line", "catch-up-kill-at-file"];
const RESTART: &str = "catch-up-first-restart";
const FALL_BEHIND: &str = "catch-up-fall-behind";
const CUT_LEADER: &str = "catch-up-cut-leader";
/// The ids of all entries.
pub(super) const IDS: [&str; 5] = [RESTART, FALL_BEHIND, KILLS_IN_CATCH_UP[0], KILLS_IN_CATCH_UP[1], CUT_LEADER];
/// How many failovers fit into a run at least.
const FAILOVERS_IN_RUN: u64 = 4;
/// How long a node stays down that is merely restarted.
const BRIEFLY: Span = Span::ms(10);
/// The shortest cut of the leader.
const SHORTEST_CUT: Span = Span::secs(3);

/// The servers that may be killed, and without which the store has served. If it has done so at once without some,
/// only those are returned, since the others lead.
pub(super) fn followers(application: &Application) -> Vec<NodeId> {
    let Some(rehearsal) = &application.shared_settings().rehearsal else { return Vec::new() };
    let (mut at_once, mut after_failover) = (Vec::new(), Vec::new());
    for cut in rehearsal.cuts_of_servers() {
        let server = application.services.iter().find(|it| it.name == cut.node && is_exposed(it, "kill"));
        match (server, cut.served) {
            (Some(server), Some(probe)) if probe.is_failover => after_failover.push(server.node),
            (Some(server), Some(_)) => at_once.push(server.node),
            _ => {}
        }
    }
    if at_once.is_empty() { after_failover } else { at_once }
}

/// A number from 1 to 8, which is 1 in about half of the draws.
fn early(random: &mut Stream) -> u64 {
    let most = 1 << random.below(4);
    1 + random.below(most)
}

/// What the two kills wait for. A line only announces the work, so its kill comes 1 to 32 ms later.
fn triggers(random: &mut Stream) -> [AfterFact; 2] {
    let call = if random.below(2) == 0 { "rename" } else { "fsync" };
    [
        AfterFact { fact: Anchor::NewLine.to_string(), nth: early(random), plus: Span::ms(1 << random.below(6)) },
        AfterFact { fact: Anchor::Return(call.to_owned()).to_string(), nth: early(random), plus: Span::ZERO },
    ]
}

fn kill(id: &str, node: NodeId, at: Span, lasts: Span) -> Value {
    json!({ "id": id, "at": at, "lasts": lasts, "who": node, "kind": { "kill": {} } })
}

/// Isolates the leader when a node next starts after the instant `from`. Clients still reach it.
fn cut_of_leader(application: &Application, from: Span, lasts: Span) -> Value {
    let clients = application.services.iter().filter(|it| it.role == Role::Clients).map(|it| it.node);
    json!({
        "id": CUT_LEADER,
        "at": from + Span::ms(1),
        "after": { "fact": AfterFact::ANY_REPAIR },
        "lasts": lasts,
        "who": { "role": LEADER },
        "kind": { "partition": { "links": { "shape": "isolate", "spares": Vec::from_iter(clients) } } },
    })
}

/// Adds the entries for one of the [`followers`], of which there must be some. It is down for about half of the run.
pub(super) fn add(scenario: &mut Scenario, application: &Application, seed: Seed) -> Result<(), ScenarioError> {
    let Some(rehearsal) = &application.shared_settings().rehearsal else { return Ok(()) };
    let mut random = RngKey::new(seed).fold_in_str("catch-up").stream();
    let followers = followers(application);
    let node = followers[random.below(followers.len() as u64) as usize];
    let boot = scenario.boot.map_or(Span::ZERO, |it| it.lasts);
    let failover = rehearsal.failover_time();
    scenario.run_for = scenario.run_for.max(boot + failover.unwrap_or_default().times(FAILOVERS_IN_RUN));
    let sixteenth = ((scenario.run_for - boot).0 / 16 / Span::ms(1).0).max(1);
    let mut between =
        |from: u64, to: u64| boot + Span::ms(1 + from * sixteenth + random.below((to - from) * sixteenth));
    let (restarts, leaves, returns) = (between(0, 1), between(3, 5), between(10, 13));

    let mut entries = vec![kill(RESTART, node, restarts, BRIEFLY), kill(FALL_BEHIND, node, leaves, returns - leaves)];
    for (id, trigger) in KILLS_IN_CATCH_UP.into_iter().zip(triggers(&mut random)) {
        let mut entry = kill(id, node, returns, BRIEFLY);
        entry["after"] = json!(trigger);
        entries.push(entry);
    }
    // Another leader knows nothing of the interrupted transfer. That shows some bugs, and hides others.
    if let Some(failover) = failover
        && rehearsal.leader.is_some()
        && random.below(2) == 0
    {
        let lasts = failover.times(2).max(SHORTEST_CUT);
        entries.push(cut_of_leader(application, returns, lasts));
        scenario.run_for = scenario.run_for.max(returns + lasts);
    }
    scenario.faults.timeline.extend(parse_settings::<Vec<_>>(&entries.into(), "faults")?);
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use seedstorm_base::json;
    use seedstorm_model::fault::FaultEntry;

    use super::*;
    use crate::cluster::{Cut, LeaderRule, Probe, Rehearsal};

    /// The entries of a seed, for a store whose first server leads.
    fn timeline(seed: u64) -> Vec<FaultEntry> {
        let cut = |place: u32| {
            let served = Some(Probe { after: Span::secs(1), is_failover: place == 0 });
            Cut { node: format!("server{place}"), served, ..Cut::default() }
        };
        let cuts = (0..3).map(cut).collect();
        let rehearsal = Rehearsal { leader: Some(LeaderRule::Writes), cuts, ..Rehearsal::default() };
        let stated = json!({
            "seedstorm": 1, "protocol": "program", "nodes": { "server": 3 }, "run_for": "16s",
            "params": { "rehearsal": rehearsal },
        });
        let mut scenario: Scenario = json::from_value(&stated).unwrap();
        let application = Application::of(&scenario).unwrap();
        add(&mut scenario, &application, Seed(seed)).unwrap();
        scenario.faults.timeline
    }

    #[test]
    fn the_kills_wait_for_the_return_of_a_follower_and_the_leader_changes_in_some_seeds() {
        let (mut targets, mut lengths) = (BTreeSet::new(), BTreeSet::new());
        for entries in (0..40).map(timeline) {
            let [_, down, at_line, at_file, ..] = &entries[..] else { panic!("{entries:?}") };
            assert!(down.lasts >= Some(Span::secs(5)));
            for kill in [at_line, at_file] {
                assert_eq!((kill.at, &kill.who), (Some(down.at.unwrap() + down.lasts.unwrap()), &down.who));
                assert!(Anchor::is_one(&kill.after.as_ref().unwrap().fact));
            }
            targets.insert(json::to_string(&down.who));
            lengths.insert(entries.len());
        }
        assert_eq!(Vec::from_iter(targets), ["1", "2"]);
        assert_eq!(Vec::from_iter(lengths), [4, 5]);
    }
}
