//! What the verdict on a replicated store adds: what was not tried, and how to see past a finding.

use std::slice::from_ref;

use seedstorm_application::cluster::{DATA_SPARED, FAILED_OVER, LEADER_ELECTED, LeaderRule, NODE_REJOINED};
use seedstorm_application::settings::Failover;
use seedstorm_base::digits::plural;
use seedstorm_campaign::campaign::answer::Needs;
use seedstorm_campaign::campaign::{CampaignVerdict, Finding, ScenarioResults};
use seedstorm_cli::report::campaign::report::Limit;
use seedstorm_kernel::sim::FailureKind;
use seedstorm_model::conflict::{Conflict, Reason};
use seedstorm_model::fault::FaultKind;
use seedstorm_operations::Object;

use super::activity;
use super::results::{StoreResults, StoreTest, Unrehearsed};

fn is_unrehearsed_pass(scenario: &ScenarioResults) -> bool {
    scenario.verdict() == CampaignVerdict::Holds && scenario.sections.get::<Unrehearsed>().is_some()
}

/// The test of a store, if no seed has failed.
fn passed_store(scenario: &ScenarioResults) -> Option<&StoreTest> {
    store_of(scenario).filter(|_| matches!(scenario.verdict(), CampaignVerdict::Holds | CampaignVerdict::Incomplete))
}

/// What an incomplete test has left out, and how to get that.
pub(crate) fn left_out(scenario: &ScenarioResults) -> Option<String> {
    let store = store_of(scenario)?;
    let (mixtures, time) = (untried_mixtures(store, scenario)?, store.needed_time.as_ref()?);
    Some(format!("the search ended before {mixtures} had a seed; `--for {time}` should suffice"))
}

/// The limits of a verdict.
pub(crate) fn limits(scenario: &ScenarioResults) -> Vec<Limit> {
    let Some(store) = store_of(scenario) else {
        let untried = "a failover, faults aimed at the leader, membership changes, whether each node recovers";
        return Vec::from_iter(is_unrehearsed_pass(scenario).then(|| Limit::note("not tried", untried)));
    };
    let of_any_verdict = [activity::of_leader(store), activity::of_operator(store, &scenario.tally)];
    if passed_store(scenario).is_none() {
        return of_any_verdict.into_iter().flatten().collect();
    }
    let mut limits: Vec<Limit> = warnings(store).into_iter().map(|text| Limit::warning("warning", text)).collect();
    limits.extend(of_any_verdict.into_iter().flatten());
    let refusal =
        store.rehearsal.iter().filter(|it| !it.loses_large_values).find_map(|it| it.refusal_of_large_value.as_ref());
    let small_values = |refusal| format!("a put of 1 kB was refused, so clients wrote only small values: {refusal}");
    limits.extend(refusal.map(|refusal| Limit::note("note", small_values(refusal))));
    if store.rehearsal.as_ref().is_some_and(|it| it.takes_larger_values == Some(false)) {
        let text = "a put of 2 kB was refused, was lost or ended a node, so clients wrote at most 1 kB";
        limits.push(Limit::note("note", text));
    }
    limits
        .extend(store.rehearsal.iter().flat_map(|it| super::rehearsal::refusals(it)).map(|it| Limit::note("note", it)));
    let advice = store.workload().advice();
    let rewrites = advice.and(activity::rewrites(store, &scenario.tally));
    let snapshots = (rewrites == Some(0)).then(|| "snapshots".to_owned());
    limits.push(Limit::note(
        "not tried",
        Vec::from_iter(snapshots.into_iter().chain(untried(store, scenario))).join(", "),
    ));
    limits.extend(rewrites.map(activity::of_rewrites));
    limits.extend(advice.map(|advice| Limit::note("advice", advice)));
    limits
}

/// The faults and the checks that a pass has not had.
fn untried(store: &StoreTest, scenario: &ScenarioResults) -> Vec<String> {
    let StoreTest { checks_reads, unasked, .. } = store;
    let behind_proxy = store.rehearsal.as_ref().map(|it| it.behind_proxy.clone()).unwrap_or_default();
    let unasked: Vec<&str> = unasked.iter().filter(|name| !behind_proxy.contains(*name)).map(String::as_str).collect();
    let requests = format!("requests to {}", unasked.join(" and "));
    let lacks = |kinds: &[FaultKind]| {
        !scenario.tally.ledger.used().any(|counts| counts.took_effect > 0 && kinds.contains(&counts.kind))
    };
    let mixtures = untried_mixtures(store, scenario).unwrap_or_default();
    let chooses_server = store.rehearsal.as_ref().is_some_and(|it| it.chooses_server);
    let may_compare =
        !store.has_local_reads && !store.has_one_server && store.isolation.is_none() && store.object.is_none();
    let untried = [
        (!checks_reads, "whether reads are stale"),
        (!unasked.is_empty(), &requests),
        (!behind_proxy.is_empty(), "whether each node behind the proxy replicates and rejoins"),
        (chooses_server, "whether each node serves, replicates and rejoins (the client chooses its node)"),
        (
            !chooses_server && store.object.is_some() && !store.has_one_server,
            "whether each node replicates and rejoins",
        ),
        (lacks(&[FaultKind::Partition]), "partitions"),
        (lacks(&[FaultKind::Pause]), "pauses"),
        (store.object == Some(Object::Lock) && lacks(&[FaultKind::PauseHolder]), "the pause of a holder"),
        (lacks(&[FaultKind::Kill, FaultKind::Terminate, FaultKind::Crash, FaultKind::Power]), "restarts"),
        (lacks(&[FaultKind::Crash, FaultKind::Power]) || has_spared_data(scenario), "power failures"),
        (!mixtures.is_empty(), &mixtures),
        (lacks(&[FaultKind::Start, FaultKind::Retire, FaultKind::Membership]), "membership changes (--remove, --add)"),
        (lacks(&[FaultKind::Operator]), "commands of an operator (--operator)"),
        (may_compare, "whether the copies of the nodes agree (--local-get)"),
        (lacks(&[FaultKind::Damage]), "damaged disks"),
        (lacks(&[FaultKind::SyncFail]), "failed syncs"),
        (lacks(&[FaultKind::DiskFull]), "full disks"),
        (lacks(&[FaultKind::Drift, FaultKind::Jump]), "wrong clocks (--clock-jumps)"),
    ];
    let untried = untried.into_iter().filter_map(|(is_untried, what)| is_untried.then_some(what));
    untried.chain(store.workload().untried()).map(str::to_owned).collect()
}

/// What the rehearsal has shown that a correct store should not do, unless it is meant to.
fn warnings(store: &StoreTest) -> Vec<String> {
    let Some(rehearsal) = &store.rehearsal else { return Vec::new() };
    let (mut warnings, needed) = (Vec::new(), rehearsal.indispensable());
    if !needed.is_empty() && store.failover != Some(Failover::None) {
        warnings.push(format!(
            "no failover: nothing was served without {}; if that is intended, use `--failover none`, and to make it a \
             violation, `--failover TIME`",
            needed.join(", nor without ")
        ));
    }
    warnings.extend(super::rehearsal::early_failure(rehearsal));
    warnings.extend(rehearsal.idle.iter().map(|node| format!("{node} served nothing, although other nodes did")));
    for cut in &rehearsal.cuts {
        let harm = super::rehearsal::harm(cut);
        warnings.extend(harm.map(|harm| format!("{harm} when {} was cut off in the rehearsal", cut.node)));
    }
    if let Some(exchanges) = rehearsal.refusal_of_large_value.as_ref().filter(|_| rehearsal.loses_large_values) {
        warnings.push(format!(
"a put of 1 kB was acknowledged, but could not be read back, so clients wrote only small values: {exchanges}"));
    }
    warnings
}

/// Counts the failovers of the stores among these scenarios, or says why there was none. Without a known leader, only
/// those in the first mixture show.
pub(crate) fn failovers(scenarios: &[ScenarioResults]) -> Option<String> {
    let rehearsed = scenarios.iter().filter_map(|it| Some((it, store_of(it)?, store_of(it)?.rehearsal.as_ref()?)));
    let each = rehearsed.filter(|(_, store, _)| store.has_mixtures).map(|(scenario, store, rehearsal)| {
        let times = |fact| scenario.tally.facts.get(fact).copied().unwrap_or(0);
        // A fixed primary is elected again after its restart.
        let elections = if rehearsal.failover_time().is_some() { times(LEADER_ELECTED) } else { 0 };
        // A driver may stay with one node of a store that has no leader.
        let follows_client = rehearsal.chooses_server && rehearsal.leader == Some(LeaderRule::Writes);
        match times(FAILED_OVER) {
            _ if elections > 0 && follows_client => format!("{} of the client", plural(elections, "failover")),
            count if elections > 0 => plural(elections.max(count), "failover"),
            0 if store.has_one_server && rehearsal.behind_proxy.is_empty() => "one node, no failover".to_owned(),
            0 if rehearsal.serves_without_each() && rehearsal.failover_time().is_none() => {
                "served without each node".to_owned()
            }
            0 => "no failover".to_owned(),
            count => plural(count, "failover"),
        }
    });
    each.reduce(|one, other| format!("{one}, {other}"))
}

/// What a pass ends with: the isolation level, the failovers, the changes of membership, and what was not tried.
pub(crate) fn clauses(scenario: &ScenarioResults) -> String {
    let Some(store) = passed_store(scenario) else {
        return if is_unrehearsed_pass(scenario) { "; nothing was rehearsed" } else { "" }.to_owned();
    };
    let untried =
        untried_mixtures(store, scenario).filter(|_| store.needed_time.is_none()).map(|it| format!("{it} not tried"));
    let has_commands = store.rehearsal.as_ref().is_some_and(|rehearsal| rehearsal.replaced.is_some());
    let changes = has_commands.then(|| match scenario.tally.facts.get(NODE_REJOINED) {
        Some(&count) => format!("{} removed and rejoined", plural(count, "node")),
        None => "no change of membership was completed".to_owned(),
    });
    let spared = has_spared_data(scenario).then(|| "power failures not tested, because the data is shared".to_owned());
    store
        .isolation
        .clone()
        .into_iter()
        .chain(store.object.map(|object| promise_of(object, store)))
        .chain(failovers(from_ref(scenario)))
        .chain(changes)
        .chain(spared)
        .chain(untried)
        .flat_map(|clause| ["; ".to_owned(), clause])
        .collect()
}

/// What a queue, a lock or a counter was checked for.
fn promise_of(object: Object, store: &StoreTest) -> String {
    let usual = match (object, store.lease) {
        (Object::Queue, _) => Some("no message lost".to_owned()),
        (Object::Lock, Some(lease)) => Some(format!("exclusive within a lease of {lease}")),
        (Object::Lock, None) => store.promises.is_empty().then(|| "exclusive".to_owned()),
        (Object::Counter, _) => Some("each addition counted once".to_owned()),
    };
    let stated = store.promises.iter().filter(|_| object != Object::Counter).cloned();
    usual.into_iter().chain(stated).collect::<Vec<_>>().join(", ")
}

/// The weaker promise under which a finding about a queue, a lock or a counter would be none.
fn weaker_promise(finding: &Finding, store: &StoreTest, scenario: &ScenarioResults) -> Option<&'static str> {
    let has_jumps = scenario.tally.ledger.used().any(|counts| counts.kind == FaultKind::Jump && counts.took_effect > 0);
    Some(match (store.object?, finding.name()) {
        (_, "exclusive") if store.lease.is_none() => {
            "no lock that can expire excludes a holder that is paused or cut off; if yours has a lease, state that with \
             `--lease TIME`, and if it has fencing tokens, check those with `--promise fenced`"
        }
        (_, "exclusive") if has_jumps => "if the lock needs steady clocks, leave out `--clock-jumps`",
        (_, "exclusive") if store.promises.is_empty() && needs(finding).is_none() => {
            "if the lock promises only that its tokens grow, use `--promise fenced` in place of `--lease`"
        }
        (_, "exactly_once") => "if the queue delivers at least once, leave out `--promise exactly-once`",
        (_, "ordered") => "if the queue keeps no order among several consumers, leave out `--promise ordered`",
        (_, "no_invented_messages") => {
            "an enqueue may be called `failed` only if it has had no effect; after a timeout or a lost connection, let \
             the client answer `unknown`"
        }
        (_, "counter_bounds") if store.checks_reads => {
            "if reads may be stale, use `--promise durable`; if the count is too high, check that the client and its \
             driver do not repeat an addition, and answer `unknown` after a timeout"
        }
        (_, "counter_bounds") => {
            "if the count is too high, check that the client and its driver do not repeat an addition, and answer \
             `unknown` after a timeout"
        }
        _ => return None,
    })
}

/// The kind of fault that a finding is known to need.
fn needs(finding: &Finding) -> Option<Needs> {
    finding.answer()?.needs
}

/// Whether other machines have opened files of the store, so that power failures could not lose writes to them.
fn has_spared_data(scenario: &ScenarioResults) -> bool {
    scenario.tally.facts.contains_key(DATA_SPARED)
}

fn untried_mixtures(store: &StoreTest, scenario: &ScenarioResults) -> Option<String> {
    let (untried, all) = (store.mixtures().untried(&scenario.seeds), store.mixtures().count());
    (store.has_mixtures && untried > 0).then(|| format!("{untried} of the {all} mixtures of faults"))
}

/// How to look for other bugs, if the store may not promise what this finding violates.
pub(crate) fn advice(finding: &Finding, scenario: &ScenarioResults) -> Option<&'static str> {
    let (store, kept) = (store_of(scenario)?, finding.kept.as_ref()?);
    if store.rehearsal.as_ref().is_some_and(|rehearsal| rehearsal.unconnected.is_some()) {
        return Some(
            "the nodes are not connected: in the trial run, two of them never got each other's writes; check how they join",
        );
    }
    if store.has_program && Conflict::of(&finding.first.evidence).is_some_and(|it| it.reason == Reason::Refused) {
        return Some(
            "the client has answered `failed` to a write that took effect; if the store has not promised that this error \
             has no effect, as after a timeout or a lost connection, let the client answer `unknown`",
        );
    }
    if let Some(advice) = weaker_promise(finding, store, scenario) {
        return Some(advice);
    }
    if finding.shape.fault == FailureKind::Liveness
        && store.kills_all
        && store.mixtures().has_cold_starts(finding.first.seed)
    {
        return Some(
            "this seed restarts all nodes together; if the store needs an operator after that, use `--no-cold-starts` \
             (in a scenario, add `cold_start` to `exempt`)",
        );
    }
    // Without a diagnosis, it is only known whether any fault has preceded the violation.
    let is_before_faults = kept.last_faults.is_empty().then_some(Needs::NoFault);
    let Some(needs) = finding.answer().map_or(is_before_faults, |answer| answer.needs) else {
        let has_lost_power = scenario.tally.ledger.used().any(|it| it.kind == FaultKind::Power && it.took_effect > 0);
        if finding.name() == "durable" && has_lost_power && store.mixtures().has_cold_starts(finding.cheapest.seed) {
            return Some(
                "this seed has power failures; if the store does not promise to survive one, use \
                 `--no-power-failures` (in a scenario, `exempt: [crash, power]`)",
            );
        }
        let has_restarts = store.has_mixtures && store.mixtures().has_other_restarts(finding.first.seed);
        return (finding.name() == "convergence" && store.avoids_cold_starts && has_restarts).then_some(
            "this seed can restart a majority of the nodes; if the store needs an operator after that, use \
             `--no-restarts` (in a scenario, `exempt: [kill]`)",
        );
    };
    advice_for_need(needs, finding, store)
}

/// How to leave out the kind of fault that a finding needs.
fn advice_for_need(needs: Needs, finding: &Finding, store: &StoreTest) -> Option<&'static str> {
    match (needs, finding.name()) {
        (Needs::NoFault, "linearizable") if store.has_cas => Some(
            "results are wrong without any fault, which hides other findings; if the store allows stale reads, use \
             `--promise durable` without `--cas`",
        ),
        (Needs::NoFault, "linearizable") => Some(
            "reads are stale without any fault, which hides other wrong results; to look for lost writes, use \
             `--promise durable` (in a scenario, `promise: durable` under `workload`)",
        ),
        (Needs::NoFault, _) => None,
        (Needs::PowerFailures, "convergence") if !store.avoids_cold_starts => Some(
            "this needs a power failure; if the store does not promise to survive one, use `--no-power-failures`, and \
             if it needs an operator after a restart of all nodes, `--no-cold-starts`",
        ),
        (Needs::PowerFailures, _) => Some(
            "this needs a power failure; if the store does not promise to survive one, use `--no-power-failures` (in a \
             scenario, `exempt: [crash, power]`)",
        ),
        (Needs::Restarts, _) => Some(
            "this needs only restarts; to look for other bugs, use `--no-restarts` (in a scenario, `exempt: [kill]`)",
        ),
    }
}

fn store_of(scenario: &ScenarioResults) -> Option<&StoreTest> {
    scenario.sections.get::<StoreResults>().map(|own| &own.store)
}
