//! Faults that a scenario configures, and that cannot happen in it.

use super::{PlanContext, PlanError};
use crate::fault::links::Shape;
use crate::fault::spec::{Durability, FaultForm, Faults, KindSpec, LinkHarm};
use crate::fault::{AfterFact, FaultKind, Target};
use seedstorm_base::rng::Ratio;
use seedstorm_base::time::Span;

/// What a protocol cannot do under its settings.
#[derive(Clone, Copy, Debug, Default)]
pub struct RuledOut<'a> {
    /// Facts and roles, each with the reason.
    pub names: &'a [(&'a str, &'a str)],
    /// Whether its nodes have no disk.
    pub disk: bool,
}

impl RuledOut<'_> {
    /// Why a fact or a role cannot occur, if it can't.
    #[must_use]
    pub fn why(&self, name: &str) -> Option<String> {
        self.names.iter().find(|(other, _)| *other == name).map(|(_, why)| format!("{name:?} cannot occur: {why}"))
    }
}

/// What drawn kinds and single entries have in common.
struct Aim<'a> {
    kind: FaultKind,
    who: &'a Target,
    /// Whether all its entries go by `who`.
    is_aimed: bool,
    /// Whether it cuts a node off from all others.
    isolates: bool,
    /// Whether it can affect connections within a machine.
    is_on_loopback: bool,
    /// The fact that it waits for, and the earliest time at which it can begin then.
    after: Option<(&'a str, Span)>,
}

/// If the mean time between entries is this many times as long as the run, hardly a seed has one.
const HOPELESS: u64 = 1_000;

impl Faults {
    /// The kinds and entries that cannot take effect, each with the reason.
    #[must_use]
    pub fn futile(&self, context: &PlanContext<'_>, ruled_out: RuledOut<'_>) -> Vec<PlanError> {
        let specs = self.kind_specs();
        let drawn = specs.iter().map(|spec| {
            let after = spec.after.as_ref();
            let after = after.map(|after| (after.fact.as_str(), after.plus.map_or(Span::ZERO, |plus| plus.lower())));
            let why = self.why_futile(
                &Aim {
                    kind: spec.kind,
                    who: &spec.who,
                    is_aimed: !self.swarms(spec.kind.name()) && spec.aimed == Ratio::ALWAYS,
                    isolates: matches!(&spec.form, FaultForm::Links { shapes, .. } if *shapes == [Shape::Isolate]),
                    is_on_loopback: spec.has_loopback(),
                    after,
                },
                context,
                ruled_out,
            );
            (spec.path(), why.or_else(|| why_not_drawn(spec, context.horizon)))
        });
        let given = self.timeline.iter().enumerate().map(|(n, entry)| {
            let after = entry
                .after
                .as_ref()
                .filter(|_| entry.at.is_some() || entry.trigger().is_none())
                .map(|after| (after.fact.as_str(), Span(entry.at.unwrap_or_default().0) + after.plus));
            let aim = Aim {
                kind: entry.kind.kind(),
                who: &entry.who,
                is_aimed: true,
                isolates: entry.kind.links().is_some_and(|links| links.shape == Shape::Isolate && links.cut.is_empty()),
                is_on_loopback: entry.kind.is_on_loopback(),
                after,
            };
            (format!("timeline[{n}]"), self.why_futile(&aim, context, ruled_out))
        });
        let error =
            |(path, why): (String, Option<String>)| Some(PlanError::new(path, format!("has no effect: {}", why?)));
        drawn.chain(given).filter_map(error).collect()
    }

    fn all_wait_for_repairs(&self) -> bool {
        let waits = |fact: Option<&String>| fact.is_some_and(|fact| fact == AfterFact::ANY_REPAIR);
        self.kind_specs().iter().all(|spec| waits(spec.after.as_ref().map(|after| &after.fact)))
            && self.timeline.iter().all(|entry| waits(entry.after.as_ref().map(|after| &after.fact)))
    }

    fn why_futile(&self, aim: &Aim<'_>, context: &PlanContext<'_>, ruled_out: RuledOut<'_>) -> Option<String> {
        use FaultKind::{
            Clog, Damage, Delay, DiskFull, DiskStall, Dns, Drift, Duplicate, Jump, KillChild, Loss, Partition,
            ReadError, ReadOnly, Reset, Slow, Start, SyncFail, TooManyFiles, Wipe,
        };
        let target = match aim.who {
            Target::Role(name) | Target::Fact(name) if aim.is_aimed => ruled_out.why(name),
            _ => None,
        };
        if let Some(why) = target.or_else(|| ruled_out.why(aim.after?.0)) {
            return Some(why);
        }
        let is_empty = |name| context.layout.nodes_named(name).is_none_or(|nodes| nodes.is_empty());
        let may_lose = match self.budget.durability {
            Durability::Off => 1,
            Durability::Tolerated => context.tolerated_losses,
            Durability::Count(count) => count,
        };
        let why = match aim.kind {
            _ if matches!(aim.who, Target::Group(name) | Target::AllOf(name) if is_empty(name)) => {
                "its group has no nodes"
            }
            _ if aim.after.is_some_and(|(_, plus)| plus >= context.horizon) => "it would begin after run_for",
            _ if aim.after.is_some_and(|(fact, _)| fact == AfterFact::ANY_REPAIR) && self.all_wait_for_repairs() => {
                "it waits for a repair, and no other fault comes before"
            }
            Partition | Clog if self.budget.availability == Some(0) && aim.isolates => {
                "budget.availability allows no node to be cut off"
            }
            Partition | Clog | Loss | Delay | Duplicate if context.layout.len() < 2 && !aim.is_on_loopback => {
                "it affects links between nodes, and there is only one node"
            }
            SyncFail | DiskFull | DiskStall if ruled_out.disk => "the nodes of this protocol write nothing",
            Wipe | Damage if may_lose == 0 => "under budget.durability, no node of this protocol may lose its data",
            Loss | Delay | Duplicate | Slow | Drift | Jump | Start | Partition | Clog | Dns | KillChild | ReadError
            | ReadOnly | Reset | TooManyFiles => return None,
            kind if kind.needs_supervisor() => return None,
            _ if self.budget.availability == Some(0) => "budget.availability allows no node to stop",
            _ => return None,
        };
        Some(why.to_owned())
    }
}

fn why_not_drawn(spec: &KindSpec, horizon: Span) -> Option<String> {
    let why = match &spec.form {
        _ if spec.every.0 / HOPELESS >= horizon.0 => {
            return Some(format!("it happens every {}, and run_for is {horizon}", spec.every));
        }
        FaultForm::Links { harm: LinkHarm::Lose(odds) | LinkHarm::Duplicate(odds), .. } if odds.is_never() => {
            "its probability is 0%"
        }
        FaultForm::Links { .. }
        | FaultForm::Pause(_)
        | FaultForm::Slow(_)
        | FaultForm::Drift(_)
        | FaultForm::DiskFull(_)
        | FaultForm::Interval(_)
            if spec.lasts.is_some_and(|lasts| lasts.is_zero()) =>
        {
            "its duration is 0"
        }
        FaultForm::Start(Some(0)) | FaultForm::Retire(Some(0)) | FaultForm::Upgrade(Some(0), _) => "at_most is 0",
        _ => return None,
    };
    Some(why.to_owned())
}
