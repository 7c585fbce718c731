//! Chooses the settings of the level `cluster` that trade the cost of a run against what it can find.
//!
//! Single steps find races between threads, and new connections exercise the code that accepts them. But most bugs of a
//! replicated store need neither, and more seeds find more of those. So only some seeds have them. Large values
//! fill a log whose limit is in bytes, at less cost than more writes.

use seedstorm_base::rng::{RandomSource, RngKey, Seed};
use seedstorm_kernel::scenario::{Scenario, ScenarioError};

use super::mixtures::Mixture;
use crate::settings::Scheduling;
use crate::stored;

/// Each seed gets one of these.
const SCHEDULINGS: [Scheduling; 4] =
    [Scheduling::Instructions, Scheduling::SystemCalls, Scheduling::Coarse, Scheduling::Coarse];
/// One in this many seeds opens a connection for each request.
const RECONNECTS_EVERY: u64 = 4;

/// Writes the choices of this seed into the scenario, unless it states these settings. None changes the boot.
pub(super) fn choose(scenario: &mut Scenario, seed: Seed, mixture: Mixture) -> Result<(), ScenarioError> {
    // The choices are random, so that each mixture of faults meets all of them.
    let mut random = RngKey::new(seed).fold_in_str("cluster machines").stream();
    let scheduling = match SCHEDULINGS[random.below(SCHEDULINGS.len() as u64) as usize] {
        // Longer naps would delay the failover that this seed waits for.
        Scheduling::Coarse if mixture == Mixture::Isolate => Scheduling::SystemCalls,
        _ if mixture.strains_recovery() || mixture == Mixture::LatePower => Scheduling::Coarse,
        scheduling => scheduling,
    };
    let keeps_alive = random.below(RECONNECTS_EVERY) != 0;
    let sizes = match stored::read(&scenario.params)?.rehearsal {
        Some(known) if known.has_one_object => None,
        Some(known) if mixture.strains_recovery() => {
            Some([1_000, 1_000, if known.takes_larger_values == Some(true) { 2_000 } else { 1_000 }])
        }
        Some(_) => Some([8, 8, 1_000]),
        None => None,
    };
    if let (Some(sizes), true) = (sizes, scenario.workload.contains_key("promise")) {
        scenario.workload.entry("value_bytes").or_insert(sizes[random.below(3) as usize].into());
    }
    stored::edit(&mut scenario.params, |settings| {
        settings.scheduling.get_or_insert(scheduling);
        if settings.rehearsal.as_ref().is_some_and(|rehearsal| rehearsal.supports_keep_alive) {
            settings.keep_alive.get_or_insert(keeps_alive);
        }
    })
}
