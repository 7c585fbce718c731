//! Pauses clients while they hold a lock, for longer than its lease or its session lasts.

use seedstorm_base::json;
use seedstorm_base::rng::{RandomSource, RngKey, Seed};
use seedstorm_base::time::Span;
use seedstorm_kernel::scenario::{Scenario, ScenarioError, parse_settings};
use serde_json::json;

use super::mixtures::Mixture;
use crate::spec::{Application, Role};

/// The ids of the entries begin with this.
pub(super) const PAUSE_HOLDER: &str = "pause-holder";
/// One in this many seeds has a pause.
const PAUSES_EVERY: u64 = 3;
/// The shortest pause of a lock that states no lease.
const SHORTEST: Span = Span::secs(5);
/// The mixture that has no other faults adds a pause of this many times the length, since sessions often last 10 s.
const LONGER: u64 = 3;
/// For how long the clients work before and after a pause.
const MARGIN: Span = Span::secs(2);

/// Adds the pauses of this seed, and makes the run long enough for them.
pub(super) fn add(
    scenario: &mut Scenario,
    application: &Application,
    mixture: Mixture,
    seed: Seed,
) -> Result<(), ScenarioError> {
    let rehearsal = application.shared_settings().rehearsal.as_ref().filter(|rehearsal| rehearsal.has_lock);
    let clients = application.services.iter().find(|service| service.role == Role::Clients);
    let Some((rehearsal, clients)) = rehearsal.zip(clients) else { return Ok(()) };
    let lease = scenario.workload.get("lease").and_then(|lease| json::from_value::<Span>(lease).ok());
    let failover = Span::ms(rehearsal.failover_time().unwrap_or_default().0 / Span::ms(1).0);
    let usual = lease.map_or(SHORTEST.max(failover.times(2)), |lease| lease.times(2));
    let boot = scenario.boot.map_or(Span::ZERO, |boot| boot.lasts);
    let pauses = match mixture {
        Mixture::PauseHolder if lease.is_some() => vec![(boot + MARGIN, usual)],
        Mixture::PauseHolder => vec![(boot + MARGIN, usual), (boot + MARGIN.times(2) + usual, usual.times(LONGER))],
        // The first mixture measures the failover, which a pause would delay.
        _ if mixture == Mixture::Isolate || seed.0 % PAUSES_EVERY != 1 => Vec::new(),
        _ => {
            let room = (scenario.run_for - boot).0.saturating_sub((usual + MARGIN).0) / Span::ms(1).0;
            vec![(boot + Span::ms(RngKey::new(seed).fold_in_str(PAUSE_HOLDER).stream().below(room + 1)), usual)]
        }
    };
    for (number, (at, lasts)) in (1..).zip(pauses) {
        let (id, kind) = (format!("{PAUSE_HOLDER}-{number}"), json!({ "pause_holder": {} }));
        let entry = json!({ "id": id, "at": at, "lasts": lasts, "who": clients.node, "kind": kind });
        scenario.faults.timeline.push(parse_settings(&entry, "faults")?);
        scenario.run_for = scenario.run_for.max(at + lasts + MARGIN);
    }
    Ok(())
}
