//! The swarm: each seed gets its own mixture of faults. If every run had every fault at its full rate, a campaign would
//! test the average case over and over, and miss bugs that need an unusual mixture.

use super::{HALF, PlanContext, entry_rng_key};
use crate::fault::FaultKind;
use crate::fault::Target;
use crate::fault::spec::{FaultForm, KindSpec, LinkHarm};
use seedstorm_base::distribution::{Distribution, log_uniform};
use seedstorm_base::rng::{RandomSource, Ratio, RngKey, Seed};
use seedstorm_base::time::Span;

/// The draws of one seed that apply to all kinds.
#[derive(Clone, Copy)]
pub(super) struct Swarm<'a> {
    seed: Seed,
    /// The role that entries target if the specification names none.
    leader: Option<&'a str>,
    /// The share of entries that target a role.
    targeted: Ratio,
    /// The share of crashes and pauses that happen inside turns.
    pub(super) inside: Ratio,
    /// The share of restarts that are instant.
    pub(super) instant: Ratio,
}

impl<'a> Swarm<'a> {
    pub(super) fn new(seed: Seed, context: &PlanContext<'a>) -> Self {
        let share = |of: &str, highest: u64| {
            let percent = entry_rng_key(seed, "swarm").fold_in_str(of).stream().below(highest + 1);
            Ratio::new(percent, 100).unwrap_or_default()
        };
        Self {
            seed,
            leader: context.leader,
            targeted: share("late", 100),
            inside: share("inside", 100),
            instant: share("instant", 50),
        }
    }

    /// Selects the kinds for this seed, and scales each one. Each kind is included with probability 1/2; if all are
    /// excluded, the one whose draw was closest is included.
    pub(super) fn subset(&self, specs: Vec<KindSpec>) -> Vec<KindSpec> {
        let coin = |kind: FaultKind| entry_rng_key(self.seed, "swarm").fold_in_str(kind.name()).bits();
        let none = specs.iter().all(|spec| !HALF.hit(coin(spec.kind)));
        let nearest = specs.iter().map(|spec| spec.kind).min_by_key(|&kind| coin(kind));
        let chosen = |kind| HALF.hit(coin(kind)) || (none && Some(kind) == nearest);
        specs.into_iter().filter(|spec| chosen(spec.kind)).map(|spec| self.scaled(spec)).collect()
    }

    /// Scales the rates, durations and probabilities of one kind, each to between a hundredth of the stated value and
    /// the value itself.
    fn scaled(&self, spec: KindSpec) -> KindSpec {
        let factor = |of: &str| factor(entry_rng_key(self.seed, "swarm").fold_in_str(spec.kind.name()).fold_in_str(of));
        let every = libm::round(spec.every.0 as f64 / factor("rate"));
        KindSpec {
            every: Span(every as u64),
            lasts: spec.lasts.map(|lasts| lasts.scaled(factor("lasts"))),
            form: scaled_form(&spec.form, &factor),
            ..spec
        }
    }

    /// Chooses the target of an entry. A target that the scenario fixes stays. A kind that is confined to a few nodes
    /// never targets a role, because another node may have it. A power loss never targets a single node, because it
    /// affects several.
    pub(super) fn choose_target(&self, kind: FaultKind, who: &Target, confined: bool, key: RngKey) -> Target {
        let role = match who {
            Target::Any if kind == FaultKind::Power => return Target::Any,
            Target::Any => self.leader.map(|role| Target::Role(role.to_owned())),
            Target::Role(_) | Target::Fact(_) => Some(who.clone()),
            _ => return who.clone(),
        };
        role.filter(|_| !confined && self.targeted.hit(key.fold_in_str("late").bits())).unwrap_or_default()
    }
}

/// A random factor from 1/100 to 1.
fn factor(key: RngKey) -> f64 {
    log_uniform(&mut key.stream())
}

fn scaled_form(form: &FaultForm, factor: &dyn Fn(&str) -> f64) -> FaultForm {
    let by = |distribution: &Distribution| distribution.scaled(factor("by"));
    match form {
        FaultForm::Slow(extra) => FaultForm::Slow(by(extra)),
        FaultForm::Jump(far, direction) => FaultForm::Jump(by(far), *direction),
        FaultForm::DiskFull(down) => FaultForm::DiskFull(down.scaled(factor("down"))),
        FaultForm::Drift(ppm) => FaultForm::Drift(ppm.map(|end| libm::round(end as f64 * factor("by")) as i64)),
        FaultForm::Links { shapes, flaps, harm } => FaultForm::Links {
            shapes: shapes.clone(),
            flaps: flaps.map(|flaps| flaps.scaled(factor("flaps"))),
            harm: match harm {
                LinkHarm::Cut | LinkHarm::Clog | LinkHarm::Reset { .. } => harm.clone(),
                LinkHarm::Lose(odds) => LinkHarm::Lose(share_of(*odds, factor("by"))),
                LinkHarm::Delay(extra) => LinkHarm::Delay(by(extra)),
                LinkHarm::Duplicate(odds) => LinkHarm::Duplicate(share_of(*odds, factor("by"))),
            },
        },
        other => other.clone(),
    }
}

/// Multiplies `odds` by a factor, which is first rounded to millionths so that the result is an exact ratio.
fn share_of(odds: Ratio, factor: f64) -> Ratio {
    odds.scaled(libm::round(factor * 1e6) as u64, 1_000_000)
}

/// Scales a probability outside the faults, such as `network.loss`, for a swarm: to between a hundredth of the stated
/// value and the value itself, drawn for each plan seed.
#[must_use]
pub fn swarm_odds(plan_seed: Seed, setting: &str, odds: Ratio) -> Ratio {
    share_of(odds, factor(entry_rng_key(plan_seed, "swarm").fold_in_str(setting)))
}
