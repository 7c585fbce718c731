//! Simplifies the remaining faults: shorter, earlier, at round times, and on fewer nodes.

use super::elements::{contains_link, set_workload};
use super::limits::Limits;
use super::search::Search;
use seedstorm_base::distribution::Distribution;
use seedstorm_base::ids::{NodeId, NodeSet};
use seedstorm_base::time::{Span, Time};
use seedstorm_kernel::scenario::Scenario;
use seedstorm_model::fault::links::Cut;
use seedstorm_model::fault::request::RequestFault;
use seedstorm_model::fault::{Fault, FaultEntry, FixedFate, StrikePoint, Target, Unsynced};
use seedstorm_model::process::anchor::Anchor;

/// Units for rounding, the coarsest first.
const UNITS: [Span; 6] = [Span::secs(1), Span::ms(100), Span::ms(10), Span::ms(1), Span::us(100), Span::us(10)];

/// Maximum size of a set of nodes that is reduced.
const MAX_REDUCED_SET: usize = 64;

/// How often the duration of a fault is halved if runs are expensive.
const EXPENSIVE_HALVINGS: u32 = 2;

impl Search<'_> {
    /// Simplifies each fault by itself.
    pub(super) fn simplify_entries(&mut self, tries: u32) {
        let ids: Vec<String> = self.best.scenario.faults.timeline.iter().map(|entry| entry.id.clone()).collect();
        for id in &ids {
            self.narrow(id, tries);
            self.simplify(id, tries);
            self.shorten(id, tries);
        }
    }

    /// Tries the scenario with one entry changed. Returns whether it reproduces the failure.
    pub fn with_entry(&mut self, id: &str, tries: u32, change: impl FnOnce(&mut FaultEntry)) -> bool {
        let mut candidate = self.best.scenario.clone();
        let Some(entry) = candidate.faults.timeline.iter_mut().find(|entry| entry.id == id) else { return false };
        change(entry);
        candidate != self.best.scenario && self.attempt(&candidate, tries).is_reproduced()
    }

    fn entry(&self, id: &str) -> Option<&FaultEntry> {
        self.best.scenario.faults.timeline.iter().find(|entry| entry.id == id)
    }

    /// Reduces the nodes and links that an entry affects.
    fn narrow(&mut self, id: &str, tries: u32) {
        let Some(entry) = self.entry(id).cloned() else { return };
        match (entry.kind.links(), &entry.who) {
            (None, Target::Nodes(nodes)) if (2..=MAX_REDUCED_SET).contains(&nodes.len()) => {
                let mut nodes: Vec<NodeId> = nodes.iter().collect();
                self.reduce(&mut nodes, |search, rest| {
                    let set: NodeSet = rest.iter().copied().collect();
                    !set.is_empty() && search.with_entry(id, tries, |entry| entry.who = Target::Nodes(set))
                });
            }
            (Some(links), _) if links.cut.len() > 1 => {
                let mut cuts = links.cut.clone();
                self.reduce(&mut cuts, |search, rest| !rest.is_empty() && search.with_cuts(id, tries, rest.to_vec()));
            }
            _ => {}
        }
        self.narrow_cuts(id, tries);
    }

    fn with_cuts(&mut self, id: &str, tries: u32, cuts: Vec<Cut>) -> bool {
        self.with_entry(id, tries, |entry| {
            if let Some(links) = entry.kind.links_mut() {
                links.cut = cuts;
            }
        })
    }

    fn narrow_cuts(&mut self, id: &str, tries: u32) {
        let cuts = |search: &Self| {
            search.entry(id).and_then(|entry| entry.kind.links()).map_or_else(Vec::new, |links| links.cut.clone())
        };
        for place in 0..cuts(self).len() {
            for sends in [true, false] {
                let now = cuts(self);
                let Some(cut) = now.get(place) else { continue };
                let side = if sends { &cut.from } else { &cut.to };
                if !(2..=MAX_REDUCED_SET).contains(&side.len()) {
                    continue;
                }
                let mut nodes: Vec<NodeId> = side.iter().collect();
                self.reduce(&mut nodes, |search, rest| {
                    let mut fewer = cuts(search);
                    let set = rest.iter().copied().collect();
                    let cut = &mut fewer[place];
                    *if sends { &mut cut.from } else { &mut cut.to } = set;
                    contains_link(cut) && search.with_cuts(id, tries, fewer)
                });
            }
        }
    }

    /// Makes an entry less random and its description shorter.
    fn simplify(&mut self, id: &str, tries: u32) {
        let Some(kind) = self.entry(id).map(|entry| entry.kind.clone()) else { return };
        for plainer in simpler_kinds(&kind) {
            if plainer == kind || self.with_entry(id, tries, |entry| entry.kind = plainer) {
                break;
            }
        }
        self.with_entry(id, tries, |entry| {
            if let Fault::Delay { by, .. } = &mut entry.kind {
                *by = Distribution::Constant(rounded_median(by));
            }
        });
    }

    /// Shortens an entry: to zero if possible, otherwise by halves.
    fn shorten(&mut self, id: &str, tries: u32) {
        if self.with_entry(id, tries, |entry| entry.lasts = entry.lasts.map(|_| Span::ZERO)) {
            return;
        }
        for _ in 0..if self.is_expensive { EXPENSIVE_HALVINGS } else { u64::BITS } {
            if !self.with_entry(id, tries, |entry| entry.lasts = entry.lasts.map(|lasts| Span(lasts.0 / 2))) {
                break;
            }
        }
    }

    /// Moves the drawn faults towards the end of the boot: first all together, then closer to each other.
    pub(super) fn move_earlier(&mut self, tries: u32) {
        let policy = self.policy();
        if !policy.script.is_empty() || self.is_liveness_failure() {
            return;
        }
        let start = self.best.plan.start();
        for part in [1, 2, 4] {
            let movable = self.best.scenario.faults.timeline.iter().filter(|entry| self.limits.stated.may_move(entry));
            let Some(first) = movable.filter_map(|entry| entry.at).min() else { break };
            self.with_times(tries, |at| Time(at.0 - first.since(start).0 / part));
        }
        let halved = |at: Time| Time(at.0.midpoint(start.0)).min(at);
        while self.best.failure.at > start + UNITS[3] && self.with_times(tries, halved) {}
        if policy.clients > 0 && policy.ops > 0 {
            let every = policy.every.unwrap_or_default();
            for part in [16, 4, 2] {
                let mut sooner = self.best.scenario.clone();
                set_workload(&mut sooner, "every", Span((every.0 / part).max(policy.clients.into())));
                if self.attempt(&sooner, tries).is_reproduced() {
                    break;
                }
            }
        }
        self.cut_tail();
    }

    fn with_times(&mut self, tries: u32, change: impl Fn(Time) -> Time) -> bool {
        let mut candidate = self.best.scenario.clone();
        move_faults(&mut candidate, &self.limits, change);
        candidate != self.best.scenario && self.attempt(&candidate, tries).is_reproduced()
    }

    /// Rounds all times and durations as coarsely as possible. Durations and delays are rounded down, and the time
    /// between operations is rounded up, because the other direction is harsher.
    pub(super) fn round(&mut self, tries: u32) {
        let mut numbered = self.best.scenario.clone();
        numbered.faults.messages.iter_mut().for_each(|fixed| fixed.sent_at = None);
        self.attempt(&numbered, 1);
        let all: [fn(&mut Scenario, Span, &Limits); 5] = [
            |scenario, unit, limits| move_faults(scenario, limits, |at| Time(round_to(at.0, unit))),
            |scenario, unit, _| {
                for entry in &mut scenario.faults.timeline {
                    entry.lasts = entry.lasts.map(|lasts| round_down(lasts, unit));
                }
            },
            |scenario, unit, limits| {
                let unstated = scenario.faults.timeline.iter_mut().filter(|entry| !limits.stated.has_trigger(entry));
                for after in unstated.filter_map(|entry| entry.after.as_mut()) {
                    if Anchor::is_one(&after.fact) {
                        after.plus = Span(round_to(after.plus.0, unit));
                    }
                }
            },
            |scenario, unit, limits| {
                let rounded = |delay: Span| round_down(delay, unit).max(limits.shortest_latency).min(delay);
                for fixed in &mut scenario.faults.messages {
                    fixed.fate = match fixed.fate {
                        FixedFate::Drop => FixedFate::Drop,
                        FixedFate::Deliver(delay) => FixedFate::Deliver(rounded(delay)),
                        FixedFate::Twice(one, two) => FixedFate::Twice(rounded(one), rounded(two)),
                    };
                }
            },
            |scenario, unit, _| {
                if let Some(every) = super::search::policy_of(scenario).every {
                    set_workload(scenario, "every", Span(every.0.next_multiple_of(unit.0)));
                }
            },
        ];
        for change in all {
            for unit in UNITS {
                let mut round = self.best.scenario.clone();
                change(&mut round, unit, &self.limits);
                if round == self.best.scenario || self.attempt(&round, tries).is_reproduced() {
                    break;
                }
            }
        }
        self.round_length();
    }

    /// Shortens the run to the lowest round duration that contains the violation.
    pub(super) fn round_length(&mut self) {
        let at = self.best.failure.at;
        if self.is_liveness_failure() || self.is_stepped() || at >= Time::ZERO + self.best.scenario.run_for {
            return;
        }
        for unit in UNITS.into_iter().filter(|unit| unit.0 * 4 <= at.0) {
            let mut round = self.best.scenario.clone();
            round.run_for = Span((at.0 / unit.0 + 1) * unit.0).min(round.run_for);
            if round == self.best.scenario || self.attempt(&round, 1).is_reproduced() {
                return;
            }
        }
    }
}

/// Returns simpler variants of a fault, the simplest first: without randomness, and not in the middle of a turn.
fn simpler_kinds(fault: &Fault) -> Vec<Fault> {
    match *fault {
        Fault::Crash { unsynced, strike } => {
            let mut plainer = vec![Fault::Crash { unsynced: Unsynced::None, strike: StrikePoint::Between }];
            plainer.push(Fault::Crash { unsynced, strike: StrikePoint::Between });
            plainer.push(Fault::Crash { unsynced: Unsynced::None, strike });
            plainer
        }
        Fault::Kill { .. } => vec![Fault::Kill { strike: StrikePoint::Between }],
        Fault::Pause { .. } => vec![Fault::Pause { strike: StrikePoint::Between }],
        Fault::Power { .. } => vec![Fault::Power { unsynced: Unsynced::None }],
        Fault::Request(ref request) if request.share.is_some() && request.most_strikes() > 1 => {
            vec![Fault::Request(RequestFault { times: Some(1), ..request.clone() })]
        }
        _ => Vec::new(),
    }
}

/// Changes the time of each fault that may move.
fn move_faults(scenario: &mut Scenario, limits: &Limits, change: impl Fn(Time) -> Time) {
    for entry in scenario.faults.timeline.iter_mut().filter(|entry| limits.stated.may_move(entry)) {
        entry.at = entry.at.map(&change);
    }
}

/// Returns the median of a distribution, rounded within its range.
pub(super) fn rounded_median(by: &Distribution) -> Span {
    rounded_sample(by, u64::MAX / 2)
}

/// Returns the sample of a distribution for these random bits, rounded as coarsely as its range allows.
pub(super) fn rounded_sample(by: &Distribution, bits: u64) -> Span {
    let sample = by.sample(bits);
    let units = UNITS.into_iter().filter(|unit| unit.0 * 2 <= sample.0).chain([Span::us(1)]);
    let mut rounded = units.map(|unit| Span(round_to(sample.0, unit)));
    rounded.find(|rounded| (by.lower()..=by.upper()).contains(rounded)).unwrap_or(sample)
}

fn round_down(span: Span, unit: Span) -> Span {
    Span(span.0 / unit.0 * unit.0)
}

fn round_to(time: u64, unit: Span) -> u64 {
    (time + unit.0 / 2) / unit.0 * unit.0
}
