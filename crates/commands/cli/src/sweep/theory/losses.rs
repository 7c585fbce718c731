//! What is lost: writes that were not synced, and majorities of disks.

use super::{TheoryInput, mean};
use seedstorm_kernel::scenario::shared_policy;
use seedstorm_model::fault::spec::Per;
use seedstorm_model::fault::{FaultKind, Target, Unsynced};

/// Number of heartbeats after which a leader knows that a follower has lost its log.
const DENIALS: f64 = 16.0;

/// A failure comes an exponential time `X` after the last boot, with the mean `M`, and takes what was written in
/// `X mod T`, where `T` is the interval of syncs. The mean of that is `M - T / (e^(T/M) - 1)`: half an interval, unless
/// failures are so frequent that many come before the first sync.
pub(super) fn unsynced_writes(input: &TheoryInput) -> Option<f64> {
    let scenario = &input.scenario;
    let power = scenario.faults.power.as_ref()?;
    let (every, interval) = (power.every.as_secs(), input.time("/sync/every")?);
    let is_covered = (&power.who, power.unsynced) == (&Target::All, Unsynced::None)
        && scenario.disk.write_back.lower().as_secs() > interval
        && input.has_only(&[FaultKind::Power]);
    let (policy, own) = shared_policy(&scenario.workload).ok()?;
    let writes_only = own.get("reads").is_some_and(|reads| reads == 0) && policy.every.is_none();
    let rate = policy.ops as f64 / scenario.run_for.as_secs();
    (is_covered && writes_only).then(|| 1000.0 * rate * (every - interval / libm::expm1(interval / every)))
}

/// With `i` of `n` disks lost, another one fails at the rate `(n - i) l`, and one is replaced at the rate `i m`. So the
/// mean time from `i` to `i + 1` lost disks is `t(i) = (1 + i m t(i - 1)) / ((n - i) l)`. A replacement takes until the
/// machine is back, and has denied enough heartbeats for its leader to send the log again.
pub(super) fn majority_lost(input: &TheoryInput) -> Option<f64> {
    let wipe = input.scenario.faults.wipe.as_ref().filter(|wipe| wipe.per == Per::Node && wipe.who == Target::Any)?;
    let nodes = input.nodes().filter(|_| input.scenario.protocol == "raft" && input.has_only(&[FaultKind::Wipe]))?;
    let (lost, replaced) =
        (1.0 / wipe.every.as_secs(), 1.0 / (mean(&wipe.down)? + DENIALS * input.time("/heartbeat")?));
    let steps = (0..=nodes / 2).scan(0.0, |step: &mut f64, i| {
        *step = (1.0 + f64::from(i) * replaced * *step) / (f64::from(nodes - i) * lost);
        Some(*step)
    });
    Some(steps.sum())
}
