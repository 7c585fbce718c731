//! The form that all kinds have in common, from which entries are drawn.

use super::{
    AfterSpec, ClogSpec, CrashSpec, DamageSpec, DelaySpec, Direction, DiskFullSpec, DnsSpec, DriftSpec, DuplicateSpec,
    Faults, IntervalSpec, JumpSpec, KillSpec, LossSpec, NewAddressSpec, PartitionSpec, PauseSpec, Per, PreemptSpec,
    ResetSpec, SlowSpec, StrikeSpec, SyncFailSpec, TerminateSpec, WipeSpec,
};
use crate::fault::FaultKind;
use crate::fault::links::Shape;
use crate::fault::{Fault, Target, Unsynced};
use crate::process::Damage;
use seedstorm_base::distribution::Distribution;
use seedstorm_base::rng::Ratio;
use seedstorm_base::time::Span;

/// The specification of one kind in the form that all kinds have in common: when, where, how long, and what.
#[derive(Clone, Debug, PartialEq)]
pub(in crate::fault) struct KindSpec {
    pub(in crate::fault) kind: FaultKind,
    /// Its index under `also`, if it stands there.
    pub(in crate::fault) also: Option<usize>,
    pub(in crate::fault) every: Span,
    pub(in crate::fault) per: Per,
    pub(in crate::fault) who: Target,
    /// The share of entries that affect `who`, if that is only known during the run.
    pub(in crate::fault) aimed: Ratio,
    /// What its entries wait for.
    pub(in crate::fault) after: Option<AfterSpec>,
    /// How long an entry lasts, or how long the node is down; `None` if it has no end.
    pub(in crate::fault) lasts: Option<Distribution>,
    pub(in crate::fault) form: FaultForm,
}

impl KindSpec {
    /// Whether some of its entries get the shape `loopback`.
    pub(in crate::fault) fn has_loopback(&self) -> bool {
        matches!(&self.form, FaultForm::Links { shapes, .. } if shapes.contains(&Shape::Loopback))
    }

    /// For [`Per::Spread`] over this many nodes: the mean time from the end of a node's fault to the start of its next.
    pub(in crate::fault) fn gap_of_each(&self, nodes: usize) -> Span {
        let cycle = self.every.times(nodes as u64);
        Span(cycle.0.saturating_sub(self.lasts.map_or(0, |lasts| lasts.mean().0)))
    }

    /// Its place in the `faults` section.
    pub(in crate::fault) fn path(&self) -> String {
        self.also.map_or_else(|| self.kind.to_string(), |index| format!("also[{index}].{}", self.kind))
    }

    /// How the names of its entries begin: `crash`, or `crash.1` for the first item under `also`.
    pub(in crate::fault) fn name(&self) -> String {
        self.also.map_or_else(|| self.kind.to_string(), |index| format!("{}.{}", self.kind, index + 1))
    }
}

/// The settings that only this kind has.
#[derive(Clone, Debug, PartialEq)]
pub(in crate::fault) enum FaultForm {
    Crash(Unsynced, StrikeSpec),
    Kill(StrikeSpec),
    Power(Unsynced),
    Wipe,
    Damage(Unsynced, Vec<Damage>),
    Pause(StrikeSpec),
    Slow(Distribution),
    Links {
        shapes: Vec<Shape>,
        flaps: Option<Distribution>,
        harm: LinkHarm,
    },
    SyncFail,
    DiskFull(Distribution),
    Drift([i64; 2]),
    Jump(Distribution, Direction),
    Start(Option<u32>),
    Retire(Option<u32>),
    Upgrade(Option<u32>, Fault),
    Preempt(u16),
    /// Each entry is this fault, which holds for a time.
    Interval(Fault),
    /// Each entry is this fault, which acts at an instant.
    Instant(Fault),
}

/// What happens to links.
#[derive(Clone, Debug, PartialEq)]
pub(in crate::fault) enum LinkHarm {
    Cut,
    Clog,
    Lose(Ratio),
    Delay(Distribution),
    Duplicate(Ratio),
    Reset { silent: bool, odds: Ratio },
}

macro_rules! kind_spec {
    ($spec:expr, $kind:ident, $lasts:expr, $form:expr) => {
        $spec.as_ref().map(|spec| KindSpec {
            kind: FaultKind::$kind,
            also: None,
            every: spec.every,
            per: spec.per,
            who: spec.who.clone(),
            aimed: spec.aimed,
            after: spec.after.clone(),
            lasts: $lasts(spec),
            form: $form(spec),
        })
    };
}

impl Faults {
    /// The kinds that are drawn, in the order of [`FaultKind::ALL`].
    pub fn kinds(&self) -> impl Iterator<Item = FaultKind> {
        FaultKind::ALL.iter().copied().filter(|&kind| self.draws(kind))
    }

    fn draws(&self, kind: FaultKind) -> bool {
        self.has_field(kind) || self.also.iter().any(|more| more.has_field(kind))
    }

    fn has_field(&self, kind: FaultKind) -> bool {
        match kind {
            FaultKind::Crash => self.crash.is_some(),
            FaultKind::Kill => self.kill.is_some(),
            FaultKind::Power => self.power.is_some(),
            FaultKind::Wipe => self.wipe.is_some(),
            FaultKind::Damage => self.damage.is_some(),
            FaultKind::Pause => self.pause.is_some(),
            FaultKind::Slow => self.slow.is_some(),
            FaultKind::Partition => self.partition.is_some(),
            FaultKind::Clog => self.clog.is_some(),
            FaultKind::Loss => self.loss.is_some(),
            FaultKind::Delay => self.delay.is_some(),
            FaultKind::Duplicate => self.duplicate.is_some(),
            FaultKind::SyncFail => self.sync_fail.is_some(),
            FaultKind::DiskFull => self.disk_full.is_some(),
            FaultKind::Drift => self.drift.is_some(),
            FaultKind::Jump => self.jump.is_some(),
            FaultKind::Start => self.start.is_some(),
            FaultKind::Retire => self.retire.is_some(),
            FaultKind::Upgrade => self.upgrade.is_some(),
            FaultKind::DiskStall => self.disk_stall.is_some(),
            FaultKind::ReadError => self.read_error.is_some(),
            FaultKind::ReadOnly => self.read_only.is_some(),
            FaultKind::TooManyFiles => self.too_many_files.is_some(),
            FaultKind::Dns => self.dns.is_some(),
            FaultKind::Reset => self.reset.is_some(),
            FaultKind::Terminate => self.terminate.is_some(),
            FaultKind::KillChild => self.kill_child.is_some(),
            FaultKind::NewAddress => self.new_address.is_some(),
            FaultKind::ShortWrite => self.short_write.is_some(),
            FaultKind::Interrupt => self.interrupt.is_some(),
            FaultKind::Preempt => self.preempt.is_some(),
            FaultKind::Jitter => self.jitter.is_some(),
            FaultKind::Request | FaultKind::Membership | FaultKind::Operator | FaultKind::PauseHolder => false,
        }
    }

    /// Whether any fault aims at a role.
    #[must_use]
    pub fn targets_role(&self) -> bool {
        let drawn = self.kind_specs();
        let mut targets = self.timeline.iter().map(|entry| &entry.who).chain(drawn.iter().map(|spec| &spec.who));
        targets.any(|who| matches!(who, Target::Role(_)))
    }

    /// Whether the scenario has faults of this kind, drawn or by hand.
    #[must_use]
    pub fn includes(&self, kind: FaultKind) -> bool {
        self.draws(kind) || self.timeline.iter().any(|entry| entry.kind.kind() == kind)
    }

    /// The path of the first setting that names the shape `loopback`, if any does.
    #[must_use]
    pub fn loopback_setting(&self) -> Option<String> {
        if let Some(spec) = self.kind_specs().iter().find(|spec| spec.has_loopback()) {
            return Some(format!("{}.shapes", spec.path()));
        }
        let index = self.timeline.iter().position(|entry| entry.kind.is_on_loopback())?;
        Some(format!("timeline[{index}].kind"))
    }

    /// The drawn kinds in their common form, in the order of [`FaultKind::ALL`].
    pub(in crate::fault) fn kind_specs(&self) -> Vec<KindSpec> {
        let mut specs = self.own_kind_specs();
        for (index, more) in self.also.iter().enumerate() {
            specs.extend(more.own_kind_specs().into_iter().map(|spec| KindSpec { also: Some(index), ..spec }));
        }
        specs
    }

    fn own_kind_specs(&self) -> Vec<KindSpec> {
        let kinds: [&mut [_]; 4] = [
            &mut self.node_kind_specs(),
            &mut self.link_kind_specs(),
            &mut self.cluster_kind_specs(),
            &mut self.machine_kind_specs(),
        ];
        // The specifications are large, so each is moved only once.
        let mut places: Vec<&mut Option<KindSpec>> = kinds.into_iter().flatten().filter(|it| it.is_some()).collect();
        places.sort_by_key(|place| place.as_ref().map(|spec| spec.kind));
        let mut specs = Vec::with_capacity(places.len());
        specs.extend(places.into_iter().filter_map(Option::take));
        specs
    }

    fn machine_kind_specs(&self) -> [Option<KindSpec>; 12] {
        use FaultForm::{Instant, Interval};
        let lasts = |s: &IntervalSpec| Some(s.lasts);
        [
            kind_spec!(self.disk_stall, DiskStall, lasts, |_| Interval(Fault::DiskStall {})),
            kind_spec!(self.read_error, ReadError, lasts, |_| Interval(Fault::ReadError {})),
            kind_spec!(self.read_only, ReadOnly, lasts, |_| Interval(Fault::ReadOnly {})),
            kind_spec!(self.too_many_files, TooManyFiles, lasts, |_| Interval(Fault::TooManyFiles {})),
            kind_spec!(self.dns, Dns, |s: &DnsSpec| Some(s.lasts), |s: &DnsSpec| Interval(Fault::Dns { how: s.how })),
            kind_spec!(self.reset, Reset, |_| None, |s: &ResetSpec| {
                let harm = LinkHarm::Reset { silent: s.silent, odds: s.odds };
                FaultForm::Links { shapes: s.shapes.clone(), flaps: None, harm }
            }),
            kind_spec!(self.terminate, Terminate, |s: &TerminateSpec| Some(s.down), |s: &TerminateSpec| {
                Instant(Fault::Terminate { grace: s.grace })
            }),
            kind_spec!(self.kill_child, KillChild, |_| None, |_| Instant(Fault::KillChild {})),
            kind_spec!(self.new_address, NewAddress, |s: &NewAddressSpec| Some(s.down), |_| {
                Instant(Fault::NewAddress {})
            }),
            kind_spec!(self.short_write, ShortWrite, lasts, |_| Interval(Fault::ShortWrite {})),
            kind_spec!(self.interrupt, Interrupt, lasts, |_| Interval(Fault::Interrupt {})),
            kind_spec!(self.preempt, Preempt, |s: &PreemptSpec| Some(s.lasts), |s: &PreemptSpec| {
                FaultForm::Preempt(s.instructions)
            }),
        ]
    }

    fn node_kind_specs(&self) -> [Option<KindSpec>; 10] {
        [
            kind_spec!(self.crash, Crash, |s: &CrashSpec| Some(s.down), |s: &CrashSpec| FaultForm::Crash(
                s.unsynced, s.strike
            )),
            kind_spec!(self.kill, Kill, |s: &KillSpec| Some(s.down), |s: &KillSpec| FaultForm::Kill(s.strike)),
            kind_spec!(self.wipe, Wipe, |s: &WipeSpec| Some(s.down), |_| FaultForm::Wipe),
            kind_spec!(self.damage, Damage, |s: &DamageSpec| Some(s.down), |s: &DamageSpec| FaultForm::Damage(
                s.unsynced,
                s.what.clone()
            )),
            kind_spec!(self.pause, Pause, |s: &PauseSpec| Some(s.lasts), |s: &PauseSpec| FaultForm::Pause(s.strike)),
            kind_spec!(self.slow, Slow, |s: &SlowSpec| Some(s.lasts), |s: &SlowSpec| FaultForm::Slow(s.by)),
            kind_spec!(self.sync_fail, SyncFail, |s: &SyncFailSpec| Some(s.down), |_| FaultForm::SyncFail),
            kind_spec!(self.disk_full, DiskFull, |s: &DiskFullSpec| Some(s.lasts), |s: &DiskFullSpec| {
                FaultForm::DiskFull(s.down)
            }),
            kind_spec!(self.drift, Drift, |s: &DriftSpec| Some(s.lasts), |s: &DriftSpec| FaultForm::Drift(s.ppm)),
            kind_spec!(self.jump, Jump, |_| None, |s: &JumpSpec| FaultForm::Jump(s.by, s.direction)),
        ]
    }

    fn link_kind_specs(&self) -> [Option<KindSpec>; 5] {
        macro_rules! links {
            ($spec:expr, $kind:ident, $type:ty, $harm:expr) => {
                kind_spec!($spec, $kind, |s: &$type| Some(s.lasts), |s: &$type| FaultForm::Links {
                    shapes: s.shapes.clone(),
                    flaps: s.flaps,
                    harm: $harm(s),
                })
            };
        }
        [
            links!(self.partition, Partition, PartitionSpec, |_| LinkHarm::Cut),
            links!(self.clog, Clog, ClogSpec, |_| LinkHarm::Clog),
            links!(self.loss, Loss, LossSpec, |s: &LossSpec| LinkHarm::Lose(s.odds)),
            links!(self.delay, Delay, DelaySpec, |s: &DelaySpec| LinkHarm::Delay(s.by)),
            links!(self.duplicate, Duplicate, DuplicateSpec, |s: &DuplicateSpec| LinkHarm::Duplicate(s.odds)),
        ]
    }

    /// The kinds that always have a single sequence for the whole cluster.
    fn cluster_kind_specs(&self) -> [Option<KindSpec>; 4] {
        let kind_spec = |kind, every, who: &Target, lasts, form| KindSpec {
            kind,
            also: None,
            every,
            per: Per::Cluster,
            who: who.clone(),
            aimed: Ratio::ALWAYS,
            after: None,
            lasts,
            form,
        };
        [
            self.power
                .as_ref()
                .map(|s| kind_spec(FaultKind::Power, s.every, &s.who, Some(s.down), FaultForm::Power(s.unsynced))),
            self.start
                .as_ref()
                .map(|s| kind_spec(FaultKind::Start, s.every, &s.who, None, FaultForm::Start(s.at_most))),
            self.retire
                .as_ref()
                .map(|s| kind_spec(FaultKind::Retire, s.every, &s.who, None, FaultForm::Retire(s.at_most))),
            self.upgrade.as_ref().map(|s| {
                let fault = match (s.params.clone(), s.grace) {
                    (params, None) => Fault::Upgrade { params },
                    (params, Some(grace)) => Fault::GracefulUpgrade { params, grace },
                };
                let form = FaultForm::Upgrade(s.at_most, fault);
                kind_spec(FaultKind::Upgrade, s.every, &s.who, Some(s.down), form)
            }),
        ]
    }

    /// The anchors that its entries wait for, each with the path of its setting.
    #[must_use]
    pub fn anchors(&self) -> Vec<(String, String)> {
        self.awaited(crate::process::anchor::Anchor::is_one)
    }

    /// The same for [triggers](crate::fault::trigger).
    #[must_use]
    pub fn triggers(&self) -> Vec<(String, String)> {
        self.awaited(|text| matches!(crate::fault::trigger::Trigger::parse(text), Ok(Some(_))))
    }

    fn awaited(&self, is_meant: fn(&str) -> bool) -> Vec<(String, String)> {
        let specs = self.kind_specs();
        let drawn = specs.iter().filter_map(|spec| spec.after.as_ref().map(|after| (spec.path(), after.fact.clone())));
        let given = self.timeline.iter().enumerate();
        let given = given.filter_map(|(n, entry)| Some((format!("timeline[{n}]"), entry.after.as_ref()?.fact.clone())));
        drawn.chain(given).filter(|(_, text)| is_meant(text)).collect()
    }
}
