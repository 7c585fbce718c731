//! Makes the variations of a corpus case: first those near the stored run, and then wider ones.
//!
//! A variation changes the seeds, or when the faults begin. It keeps their kinds, targets and lengths, so that an
//! application that tolerates the stored faults has no reason to fail.

use std::num::NonZeroU32;

use seedstorm_base::rng::{RandomSource, RngKey, Seed, Stream, scale};
use seedstorm_base::time::{Span, Time};
use seedstorm_kernel::scenario::Scenario;
use seedstorm_kernel::sim::Outcome;
use seedstorm_model::fault::trigger::TriggerEvent;
use seedstorm_model::fault::{Fault, FaultEntry, FaultKind, FaultPlan};
use seedstorm_model::process::anchor::Anchor;
use seedstorm_model::process::jitter::DelayedThreads;

use super::PROJECT_CHANGES;
use super::period::Period;
use super::{Search, StoredCase};
use crate::campaign::stated::Stated;

/// How often the distance of a move doubles until it covers the whole period.
const DOUBLINGS: u64 = 10;
/// How many neighbouring occurrences of a trigger are tried in order, before random ones.
const NEIGHBOURS: u64 = 6;

/// One run of a case.
pub(super) struct Variation {
    pub(super) scenario: Scenario,
    pub(super) plan: FaultPlan,
    /// Whether any fault has another time or trigger than in the file.
    pub(super) is_moved: bool,
}

/// What is needed to make the variations of one case.
pub(super) struct Variations<'a> {
    stored: &'a StoredCase,
    /// The faults as they began in the run as stored.
    executed: &'a [FaultEntry],
    period: Period,
    /// The indices of the faults that may move on the clock.
    timed: Vec<usize>,
    /// The time of the first of them, or else of the first fault that follows the start of a test.
    first: Time,
    /// The indices of the faults that only wait for a test, a request or an anchor.
    tied: Vec<usize>,
    /// Whether the user has chosen the times. Such faults only follow the start of the test.
    is_scripted: bool,
    /// When the targets of the fault at `first` are active.
    active: Vec<Time>,
    /// Whether a fault after the period could fail a correct test. A suite tells injected errors from failures.
    has_quiet_end: bool,
}

/// Whether a fault has a name that seedstorm gives, such as `kill-3`. Nothing else says so in a shrunk scenario.
fn is_drawn(entry: &FaultEntry) -> bool {
    entry.id.ends_with(|char: char| char.is_ascii_digit())
        && entry.id.contains('-')
        && FaultKind::ALL.iter().any(|kind| entry.id.starts_with(kind.name()))
}

fn is_tied(entry: &FaultEntry) -> bool {
    let has_anchor = entry.after.as_ref().is_some_and(|after| Anchor::is_one(&after.fact));
    entry.at.is_none() && entry.kind.request().is_none() && (has_anchor || entry.trigger().is_some())
}

/// Whether a fault begins at some time after the start of a test, and so misses its place if the test gets a new step.
pub(super) fn follows_start(entry: &FaultEntry) -> bool {
    entry.kind.request().is_none() && entry.trigger().is_some_and(|trigger| trigger.event == TriggerEvent::Start)
}

/// The occurrences around `nth`, for the steps 0, 1, 2, …: the next one, the previous one, the second next one, ….
fn neighbour(nth: u64, step: u64) -> u64 {
    let distance = step / 2 + 1;
    match step % 2 {
        _ if distance >= nth => step + 2,
        0 => nth.saturating_add(distance),
        _ => nth - distance,
    }
}

/// Draws a value at most `radius` away from `centre`.
fn around(centre: u64, radius: u64, rng: &mut Stream) -> u64 {
    let least = centre.saturating_sub(radius);
    least + rng.below((centre.saturating_add(radius) - least).max(1))
}

impl<'a> Variations<'a> {
    pub(super) fn new(search: &Search<'a>, as_stored: &'a Outcome) -> Self {
        let stored = search.stored;
        let (timeline, stated) = (&stored.plan.timeline, Stated::new(&stored.scenario.faults));
        let (mut timed, mut tied, mut is_scripted) = (Vec::new(), Vec::new(), false);
        // The overrides of a model checker's run fit only their exact times.
        let may_move = search.failure.property().is_some() && !search.is_broken_call && stored.plan.waits.is_empty();
        for (index, entry) in timeline.iter().enumerate().filter(|_| may_move) {
            match entry.at {
                _ if matches!(entry.kind, Fault::Jitter(_)) => continue,
                Some(at) if at > stored.plan.start() => timed.push(index),
                None if is_tied(entry) => tied.push(index),
                _ => continue,
            }
            is_scripted |= !is_drawn(entry) || !stated.is_scripted(entry) && stated.has_trigger(entry);
        }
        let has_quiet_end = !search.failure.is_of_suite();
        let needs_period = !timed.is_empty() || !tied.is_empty() && has_quiet_end;
        let period = needs_period.then(|| PROJECT_CHANGES.get().period(search.runner, search.stored)).flatten();
        let period = period.unwrap_or_else(|| Period::stored(search));
        let earliest = timed.iter().map(|&index| &timeline[index]).min_by_key(|entry| entry.at);
        let is_after_start =
            |id: &str| tied.iter().any(|&index| timeline[index].id == id && follows_start(&timeline[index]));
        let earliest = earliest.or_else(|| as_stored.plan.timeline.iter().find(|entry| is_after_start(&entry.id)));
        let first = earliest.and_then(|entry| entry.at).unwrap_or(period.start);
        let active = match earliest {
            Some(entry) if !is_scripted && search.runner.has_anchors() => period.active_instants(search, entry),
            _ => Vec::new(),
        };
        Self {
            stored,
            executed: &as_stored.plan.timeline,
            period,
            timed,
            first,
            tied,
            is_scripted,
            active,
            has_quiet_end,
        }
    }

    /// The variation with this number, from 1. Each round of four begins with one that has only other seeds.
    pub(super) fn numbered(&self, number: u64) -> Variation {
        let mut it =
            Variation { scenario: self.stored.scenario.clone(), plan: self.stored.plan.clone(), is_moved: false };
        let rng = &mut RngKey::new(Seed(number)).fold_in_str("corpus").stream();
        let (round, turn) = ((number - 1) / 4, (number - 1) % 4);
        let moves_tied = turn > 0 && !self.tied.is_empty() && (self.timed.is_empty() || round % 2 == 1);
        if moves_tied {
            self.move_tied(&mut it.plan, (round, turn), rng);
        }
        if !self.timed.is_empty() {
            let to = if moves_tied { self.first } else { self.new_time((round, turn), rng) };
            self.move_timed(&mut it, to, round > 2 && !self.is_scripted && rng.below(3) == 0, rng);
        }
        it.is_moved = it.plan.timeline != self.stored.plan.timeline;
        // The active instants are those of the stored seeds.
        let keeps_seeds = it.is_moved && turn > 1 && round < self.active.len() as u64;
        if !keeps_seeds {
            (it.plan.seeds.network, it.plan.seeds.node) = (Seed(number), Seed(number));
            if number.is_multiple_of(2) {
                it.plan.seeds.workload = Seed(number);
            }
        }
        vary_delays(&mut it.plan, number);
        if !it.scenario.faults.timeline.is_empty() {
            it.scenario.faults.timeline.retain_mut(|stated| {
                it.plan.timeline.iter().find(|entry| entry.id == stated.id).map(|new| stated.clone_from(new)).is_some()
            });
        }
        it
    }

    /// Where the fault at `first` moves.
    fn new_time(&self, (round, turn): (u64, u64), rng: &mut Stream) -> Time {
        let Period { start, first_connection, end, .. } = self.period;
        // The file does not say when the test first connected. This is right if it did so at once.
        let after_later_start = first_connection + self.first.since(start);
        let radius = end.since(start).0 >> DOUBLINGS.saturating_sub(round);
        let count = self.active.len() as u64;
        let to = match turn {
            1 if self.is_scripted => Some(after_later_start).filter(|&it| it < end).unwrap_or(self.first),
            1 if round == 0 && first_connection > start => after_later_start,
            1 => Time(around([after_later_start, self.first][(round % 2) as usize].min(end).0, radius, rng)),
            2 if count > 0 => {
                let nearest = self.active.partition_point(|&at| at < self.first) as u64;
                let nth = round.checked_sub(1).map_or(nearest + 1, |step| neighbour(nearest + 1, step));
                self.active[((nth - 1) % count) as usize] + Span(1)
            }
            // This halves the gaps between the instants that have been tried.
            3 if count > 0 => self.active[scale((round + 1).reverse_bits(), count) as usize] + Span(1),
            _ => self.first,
        };
        if to == self.first || (start < to && to < end) {
            to
        } else {
            start + Span(1 + rng.below(end.since(start).0.max(2) - 1))
        }
    }

    /// Moves the timed faults together, so that the first one begins at `to`. With `only_later`, some of the first
    /// faults stay where they are, as they must if a step has been added between two faults.
    fn move_timed(
        &self,
        Variation { scenario, plan, .. }: &mut Variation,
        to: Time,
        only_later: bool,
        rng: &mut Stream,
    ) {
        let moved = |at: Time| to + at.since(self.first);
        let some = plan.timeline[self.timed[rng.below(self.timed.len() as u64) as usize]].at;
        // A fault without a length ends with the period, so both must move together.
        let has_open_end = self.timed.iter().any(|&index| plan.timeline[index].lasts.is_none());
        let from = some.filter(|_| only_later && !has_open_end && to > self.first);
        for &index in &self.timed {
            let at = &mut plan.timeline[index].at;
            if *at >= from {
                *at = at.map(moved);
            }
        }
        let (stored_end, follows_test) = (Time::ZERO + scenario.run_for, self.period.quiet_end.is_some());
        if follows_test && (!self.is_scripted || to != self.first) {
            self.period.apply(scenario);
            let least = if has_open_end { Time::ZERO } else { self.period.end.max(stored_end) };
            scenario.run_for = Span(moved(stored_end).max(least).0);
        } else if has_open_end && to < self.first {
            // Other parts of the scenario, such as scripted operations, may need the whole stored period.
            plan.timeline.clone_from(&self.stored.plan.timeline);
        }
        plan.timeline.retain(|entry| entry.at.is_none_or(|at| at.0 < scenario.run_for.0));
    }

    /// Lets one or all tied faults wait for another occurrence of their trigger, or for another time after it.
    fn move_tied(&self, plan: &mut FaultPlan, (round, turn): (u64, u64), rng: &mut Stream) {
        let chosen = self.tied[rng.below(self.tied.len() as u64) as usize];
        let to = self.new_time((round, turn), rng);
        for &index in &self.tied {
            let entry = &mut plan.timeline[index];
            let occurs_once = follows_start(entry);
            let Some(after) = &mut entry.after else { continue };
            let is_free = !self.is_scripted && (turn == 1 || index == chosen);
            if occurs_once {
                after.plus = (to + after.plus).since(self.first);
            } else if turn == 1 && round < NEIGHBOURS {
                after.nth = neighbour(after.nth, round);
            } else if is_free && turn != 2 {
                after.nth = around(after.nth, after.nth.min(1 << round.min(DOUBLINGS)) + round + 1, rng).max(1);
            } else if is_free {
                let widest = self.period.end.since(self.period.start).0 >> DOUBLINGS.saturating_sub(round + 1);
                after.plus = Span(around(after.plus.0, widest.max(after.plus.0 / 2), rng));
            }
        }
    }

    /// Whether moved faults were no harsher than the stored ones. If they wait for triggers, only the run shows that.
    pub(super) fn allow(&self, executed: &FaultPlan) -> bool {
        let is_tied =
            |entry: &&FaultEntry| self.tied.iter().any(|&index| self.stored.plan.timeline[index].id == entry.id);
        // The simulator extends the period for a tied fault, so nothing else keeps it away from the final checks.
        let first_tied = executed.timeline.iter().filter(is_tied).min_by_key(|entry| entry.at);
        let is_late = first_tied.is_some_and(|first| {
            // The first fault may hold the test up, so the others may be late if they follow it as closely as before.
            executed.timeline.iter().filter(is_tied).any(|entry| {
                is_later(entry, self.executed, self.period.end)
                    && (entry.id == first.id
                        || !keeps_distance([&first.id, &entry.id], &executed.timeline, self.executed))
            })
        });
        !(self.has_quiet_end && is_late || has_new_overlap(&executed.timeline, self.executed))
    }
}

/// When the fault with this name began and ended in a run.
fn extent(executed: &[FaultEntry], id: &str) -> Option<[Time; 2]> {
    let entry = executed.iter().find(|entry| entry.id == id)?;
    entry.at.map(|at| [at, at + entry.lasts.unwrap_or_default()])
}

/// Whether a fault reaches into the time after `end` in a way that it did not in the run as stored.
fn is_later(entry: &FaultEntry, stored: &[FaultEntry], end: Time) -> bool {
    let Some(begins) = entry.at else { return false };
    let Some([began, ended]) = extent(stored, &entry.id) else { return begins > end };
    begins > end.max(began) || begins + entry.lasts.unwrap_or_default() > end && ended <= end
}

/// Whether the second fault follows the first one about as soon as in the run as stored, or sooner.
fn keeps_distance([first, second]: [&str; 2], new: &[FaultEntry], stored: &[FaultEntry]) -> bool {
    let distance = |run: &[FaultEntry]| Some(extent(run, second)?[0].since(extent(run, first)?[0]).0);
    distance(new).zip(distance(stored)).is_some_and(|(new, old)| new <= old.saturating_add(old / 8))
}

/// Whether two faults of a sequence overlap only in the new run. A scenario draws them one after another.
fn has_new_overlap(new: &[FaultEntry], stored: &[FaultEntry]) -> bool {
    let overlap = |run: &[FaultEntry], [one, other]: [&str; 2]| {
        extent(run, one).zip(extent(run, other)).is_some_and(|(one, other)| one[0] <= other[1] && other[0] <= one[1])
    };
    new.iter().enumerate().any(|(index, one)| {
        let next = new[index + 1..].iter().find(|other| other.sequence() == one.sequence());
        next.is_some_and(|next| overlap(new, [&one.id, &next.id]) && !overlap(stored, [&one.id, &next.id]))
    })
}

/// Delays at exact places no longer fit after a change of the code. This replaces them with random ones of their kind,
/// or, if they are counted within one test, moves them to the neighbouring places in every third variation.
fn vary_delays(plan: &mut FaultPlan, number: u64) {
    for entry in &mut plan.timeline {
        let Fault::Jitter(jitter) = &mut entry.kind else { continue };
        let mut exact = jitter.only.take().unwrap_or_default().to_vec();
        if jitter.test.is_some() && !exact.is_empty() && number % 3 == 1 {
            for delay in &mut exact {
                delay.nth = neighbour(delay.nth, number / 3);
            }
            jitter.only = Some(exact.into());
            continue;
        }
        let by = exact.iter().map(|delay| delay.by).fold(jitter.by, Ord::max);
        // Longer delays must be rarer, or the first ones would use up the allowance.
        let factor = u32::try_from(by.0 / jitter.by.0.max(1)).ok().and_then(NonZeroU32::new);
        (jitter.by, jitter.one_in) = (by, jitter.one_in.saturating_mul(factor.unwrap_or(NonZeroU32::MIN)));
        if let DelayedThreads::Half(half) = &mut jitter.threads {
            *half = number as u32;
        }
        plan.seeds.plan = Seed(number);
    }
}

#[cfg(test)]
mod tests {
    use seedstorm_model::fault::Target;

    use super::*;

    fn fault(id: &str, at: u64) -> FaultEntry {
        let kind = Fault::Slow { by: Span(1) };
        FaultEntry { id: id.to_owned(), at: Some(Time(at)), after: None, lasts: Some(Span(10)), kind, who: Target::Any }
    }

    #[test]
    fn the_nearest_occurrences_come_first() {
        assert_eq!([0, 1, 2].map(|step| neighbour(1, step)), [2, 3, 4]);
        assert_eq!([0, 1, 2, 3, 4, 5].map(|step| neighbour(3, step)), [4, 2, 5, 1, 6, 7]);
    }

    #[test]
    fn faults_of_one_sequence_may_overlap_only_if_they_did() {
        let [apart, together] = [20, 5].map(|at| [fault("slow-1", 0), fault("slow-2", at)]);
        assert!(has_new_overlap(&together, &apart));
        assert!(!has_new_overlap(&together, &together) && !has_new_overlap(&apart, &together));
    }

    #[test]
    fn a_second_fault_may_move_along_with_the_first() {
        let run = |first, second| [fault("a", first), fault("b", second)];
        assert!(keeps_distance(["a", "b"], &run(50, 155), &run(0, 100)));
        assert!(!keeps_distance(["a", "b"], &run(0, 155), &run(0, 100)));
    }

    #[test]
    fn a_fault_stays_out_of_the_quiet_end() {
        let is_late = |old, new| is_later(&fault("a", new), &[fault("a", old)], Time(100));
        assert!(!is_late(0, 90) && is_late(0, 95));
        assert!(!is_late(95, 99) && is_late(95, 101) && !is_late(120, 110));
    }
}
