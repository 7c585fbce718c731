//! What the verdict on a replicated store adds: what was not tried, and how to see past a finding.

use seedstorm_application::cluster_faults::MIXTURES;
use seedstorm_campaign::campaign::answer::Needs;
use seedstorm_campaign::campaign::{CampaignVerdict, Finding, ScenarioResults};
use seedstorm_cli::report::campaign::report::Limit;
use seedstorm_model::fault::FaultKind;

use super::results::{StoreResults, StoreTest};

const SMALL_LOG: &str = "a run makes only a few hundred writes, so start the store with a small limit for its log, \
    such as 20 entries, to test its snapshots and the compaction of its log";

/// The limits of a pass.
pub(crate) fn limits(scenario: &ScenarioResults) -> Vec<Limit> {
    let Some(store) = store_of(scenario).filter(|_| scenario.verdict() == CampaignVerdict::Holds) else {
        return Vec::new();
    };
    let StoreTest { checks_reads, has_cas, unasked, .. } = store;
    let requests = format!("requests to {}", unasked.join(" and "));
    let lacks = |kinds: &[FaultKind]| {
        !scenario.tally.ledger.used().any(|counts| counts.took_effect > 0 && kinds.contains(&counts.kind))
    };
    let runs = scenario.tally.runs;
    let mixtures = format!("{} of the {MIXTURES} mixtures of faults", MIXTURES.saturating_sub(runs));
    let untried = [
        (!checks_reads, "whether reads are stale"),
        (!unasked.is_empty(), &requests),
        (lacks(&[FaultKind::Partition]), "partitions"),
        (lacks(&[FaultKind::Pause]), "pauses"),
        (lacks(&[FaultKind::Kill, FaultKind::Terminate, FaultKind::Crash, FaultKind::Power]), "restarts"),
        (lacks(&[FaultKind::Crash, FaultKind::Power]), "power failures"),
        (store.has_mixtures && runs < MIXTURES, &mixtures),
        (lacks(&[FaultKind::Start, FaultKind::Retire]), "membership changes"),
        (lacks(&[FaultKind::Damage]), "damaged disks"),
        (lacks(&[FaultKind::DiskFull]), "full disks"),
        (lacks(&[FaultKind::Drift, FaultKind::Jump]), "wrong clocks"),
        (*checks_reads && !has_cas, "compare-and-set (--cas)"),
        (true, "other requests of the store"),
    ];
    let untried: Vec<&str> = untried.into_iter().filter_map(|(is_untried, what)| is_untried.then_some(what)).collect();
    vec![Limit::note("not tried", untried.join(", ")), Limit::note("advice", SMALL_LOG)]
}

/// How to look for other bugs, if the store may not promise what this finding violates.
pub(crate) fn advice(finding: &Finding, scenario: &ScenarioResults) -> Option<&'static str> {
    let (store, kept) = (store_of(scenario)?, finding.kept.as_ref()?);
    // Without a diagnosis, it is only known whether any fault has preceded the violation.
    let is_before_faults = kept.last_faults.is_empty().then_some(Needs::NoFault);
    match (finding.answer().map_or(is_before_faults, |answer| answer.needs)?, finding.name()) {
        (Needs::NoFault, "linearizable") if store.has_cas => Some(
            "results are wrong without any fault, which hides other findings; if the store allows stale reads, use \
             `--promise durable` without `--cas`",
        ),
        (Needs::NoFault, "linearizable") => Some(
            "reads are stale without any fault, which hides other wrong results; to look for lost writes, use \
             `--promise durable` (in a scenario, `promise: durable` under `workload`)",
        ),
        (Needs::NoFault, _) => None,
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
