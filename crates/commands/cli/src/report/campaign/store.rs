//! What the verdict on a replicated store adds: what was not tried, and how to see past a finding.

use seedstorm_campaign::campaign::answer::Needs;
use seedstorm_campaign::campaign::store_test::StoreTest;
use seedstorm_campaign::campaign::{CampaignVerdict, Finding, ScenarioResults};

const SMALL_LOG: &str = "a run makes only a few hundred writes, so start the store with a small limit for its log, \
    such as 20 entries, to test its snapshots and the compaction of its log";

/// The limits of a pass, each with its label.
pub(super) fn limits(scenario: &ScenarioResults) -> Vec<(&'static str, String)> {
    let Some(store) = scenario.store.as_ref().filter(|_| scenario.verdict() == CampaignVerdict::Holds) else {
        return Vec::new();
    };
    let StoreTest { checks_reads, has_cas, exempt } = store;
    let lacks = |kind: &str| exempt.iter().any(|it| it == kind);
    let untried = [
        (!checks_reads, "whether reads are stale"),
        (lacks("kill"), "restarts"),
        (lacks("kill") || lacks("power"), "power failures"),
        (true, "membership changes"),
        (true, "damaged or full disks"),
        (true, "wrong clocks"),
        (*checks_reads && !has_cas, "compare-and-set (--cas)"),
        (true, "other requests of the store"),
    ];
    let untried: Vec<&str> = untried.into_iter().filter_map(|(is_untried, what)| is_untried.then_some(what)).collect();
    vec![("not tried", untried.join(", ")), ("advice", SMALL_LOG.to_owned())]
}

/// How to look for other bugs, if the store may not promise what this finding violates.
pub(super) fn advice(finding: &Finding, scenario: &ScenarioResults) -> Option<&'static str> {
    let needs = scenario.store.as_ref().and(finding.answer())?.needs?;
    match (needs, finding.name()) {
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
