//! Moves the drawn faults of some seeds from random instants to system calls and log lines.
//!
//! Each entry keeps its kind and its duration. The entries of a sequence still do not overlap: its first
//! ones keep their times, and the simulator lets only one of the others be active at once.

use std::collections::{BTreeMap, BTreeSet};

use seedstorm_base::rng::{RandomSource, Ratio, Stream};
use seedstorm_base::time::{Span, Time};
use seedstorm_kernel::runner::Runner;
use seedstorm_kernel::scenario::{Scenario, ScenarioError};
use seedstorm_model::fault::{AfterFact, FaultEntry, FaultPlan};
use seedstorm_model::process::ClusterLayout;
use seedstorm_model::process::anchor::Anchor;
use seedstorm_model::process::site::Site;

use crate::aim::{Aim, delay_after_line, is_free, strike_at_once};
use crate::profile::{Profile, Usage, profile_of, restarts};

/// Of a site that is reached at most this often, each occurrence is equally likely. Of others, the next few are.
const RARE: u64 = 16;

/// An entry waits no earlier than the one this many before it was drawn for. So only a few wait at once.
const MOST_OVERTAKEN: usize = 16;

/// The places among which one entry chooses.
struct Choices<'a> {
    aim: Aim,
    sites: Vec<(&'a Site, &'a Usage)>,
    has_log: bool,
}

/// 1 in half of the cases, 2 in a quarter, and so on.
fn small_number(rng: &mut Stream) -> u64 {
    1 + u64::from(rng.next().trailing_ones().min(4))
}

impl<'a> Choices<'a> {
    fn of(entry: &FaultEntry, profile: &'a Profile, layout: &ClusterLayout) -> Option<Self> {
        let aim = Aim::of(entry.kind.kind())?;
        let watched = layout.nodes().filter(|&node| entry.watches(node));
        let numbers: BTreeSet<usize> = watched.map(|node| layout.group_of(node)).collect();
        let groups = || numbers.iter().filter_map(|number| profile.get(number));
        let mut sites = Vec::new();
        for group in groups() {
            let reached: BTreeSet<&Site> = group.sites.iter().map(|(site, _)| site).collect();
            let is_reached = |site: &Site| reached.contains(site);
            for (site, usage) in &group.sites {
                if aim.fits(site, usage.changes_files, is_reached) {
                    sites.push((site, usage));
                }
            }
        }
        let has_log = aim.lines() > 0 && groups().any(|group| group.has_log);
        (has_log || sites.iter().any(|(_, usage)| usage.count > 0)).then_some(Self { aim, sites, has_log })
    }

    /// Draws a site. The rarer it is by this count, the more likely it is.
    fn site(&self, count: fn(&Usage) -> u64, rng: &mut Stream) -> Option<(&'a Site, &'a Usage)> {
        let weight = |usage: &Usage| count(usage).checked_ilog2().map_or(0, |bits| u64::from(120 / (bits + 2)));
        let total: u64 = self.sites.iter().map(|(_, usage)| weight(usage)).sum();
        let mut left = (total > 0).then(|| rng.below(total))?;
        self.sites.iter().copied().find(|(_, usage)| left.checked_sub(weight(usage)).map(|rest| left = rest).is_none())
    }

    fn after(&self, site: &Site, nth: u64) -> AfterFact {
        AfterFact { fact: self.aim.anchor(site).to_string(), plus: Span::ZERO, nth }
    }

    /// A place that a node reaches while it recovers.
    fn in_recovery(&self, rng: &mut Stream) -> Option<AfterFact> {
        let (site, usage) = self.site(|usage| usage.in_recovery, rng)?;
        Some(self.after(site, 1 + rng.below(usage.in_recovery)))
    }

    /// What an entry waits for and from when, if it was drawn for the instant `at` and may wait from `earliest`.
    fn draw(&self, [earliest, at]: [Time; 2], rng: &mut Stream) -> (Time, AfterFact) {
        let follows_line = self.has_log && rng.below(8) < self.aim.lines();
        match self.site(|usage| usage.count, rng).filter(|_| !follows_line) {
            Some((site, usage)) if usage.count <= RARE => (earliest, self.after(site, 1 + rng.below(usage.count))),
            Some((site, usage)) if at <= usage.last => (at, self.after(site, small_number(rng))),
            Some((site, usage)) => (earliest, self.after(site, 1 + rng.below(usage.count))),
            None => {
                let plus = delay_after_line(rng);
                let from = if rng.below(2) == 0 { earliest } else { at };
                (from, AfterFact { fact: Anchor::NewLine.to_string(), plus, nth: small_number(rng) })
            }
        }
    }
}

/// Anchors the entries of one sequence, except for the first `timed`.
fn anchor_sequence(entries: &mut [FaultEntry], timed: usize, plan: &FaultPlan, known: (&Profile, &ClusterLayout)) {
    let choices = |entry: &FaultEntry| Choices::of(entry, known.0, known.1);
    let mut timed =
        entries.iter().rposition(|entry| choices(entry).is_none()).map_or(timed, |last| timed.max(last + 1));
    // In a third of the sequences, one fault comes while the node recovers from the one before.
    let mut rng = plan.entry_rng(entries[0].sequence()).fold_in_str("anchor").stream();
    let hits_recovery = restarts(&entries[0]) && entries.len() > timed + 1 && rng.below(3) == 0;
    if hits_recovery {
        timed += 1 + rng.below((entries.len() - timed - 1) as u64) as usize;
        strike_at_once(&mut entries[timed - 1]);
    }
    let (kept, anchored) = entries.split_at_mut(timed);
    let free = kept.last().and_then(|last| Some(last.at? + last.lasts.unwrap_or_default()));
    let earliest = free.unwrap_or(plan.start() + Span(1));
    let times: Vec<Option<Time>> = anchored.iter().map(|entry| entry.at).collect();
    for (number, entry) in anchored.iter_mut().enumerate() {
        let earliest = number.checked_sub(MOST_OVERTAKEN).and_then(|before| times[before]).unwrap_or(earliest);
        let mut rng = plan.entry_rng(&entry.id).fold_in_str("anchor").stream();
        let previous = kept.last().filter(|_| hits_recovery && number == 0);
        let (at, after) = match previous.and_then(|it| Some((it, choices(it)?.in_recovery(&mut rng)?))) {
            Some((previous, after)) => {
                entry.who = previous.who.clone();
                (earliest, after)
            }
            None => match choices(entry) {
                Some(choices) => choices.draw([earliest, entry.at.unwrap_or(earliest).max(earliest)], &mut rng),
                None => continue,
            },
        };
        (entry.at, entry.after) = (Some(at), Some(after));
        strike_at_once(entry);
    }
}

/// Anchors the drawn entries of a plan, if its seed is one of those that do. `service` tells apart the protocols that
/// have one name.
///
/// # Errors
/// The run that finds the call sites cannot be made.
pub fn anchor(
    (runner, service): (&dyn Runner, usize),
    scenario: &Scenario,
    plan: &mut FaultPlan,
) -> Result<(), ScenarioError> {
    let share = scenario.faults.anchored.or(Ratio::new(1, 2)).unwrap_or(Ratio::NEVER);
    let is_worth_it =
        share.hit(plan.entry_rng("anchored").bits()) && plan.timeline.iter().any(|it| is_free(it, scenario));
    if !is_worth_it || runner.missing(scenario).is_some() {
        return Ok(());
    }
    let layout = scenario.nodes.layout(runner.groups())?;
    let profile = profile_of((runner, service), scenario, &layout)?;
    let mut sequences = BTreeMap::<String, Vec<usize>>::new();
    for (index, entry) in plan.timeline.iter().enumerate() {
        sequences.entry(entry.sequence().to_owned()).or_default().push(index);
    }
    let middle = Time(plan.start().0.midpoint(scenario.run_for.0));
    for indices in sequences.into_values() {
        let mut entries: Vec<FaultEntry> = indices.iter().map(|&index| plan.timeline[index].clone()).collect();
        let is_promised = |entry: &FaultEntry| scenario.faults.at_least_once && entry.at.is_some_and(|at| at <= middle);
        let timed = entries.iter().rposition(|it| !is_free(it, scenario) || is_promised(it)).map_or(0, |last| last + 1);
        anchor_sequence(&mut entries, timed, plan, (&profile, &layout));
        indices.into_iter().zip(entries).for_each(|(index, entry)| plan.timeline[index] = entry);
    }
    plan.timeline.sort_by_key(|entry| entry.at.unwrap_or(Time::MAX));
    Ok(())
}

#[cfg(test)]
mod tests {
    use seedstorm_base::rng::{Seed, Seeds};
    use seedstorm_model::fault::{Fault, StrikePoint};

    use super::*;
    use crate::profile::GroupProfile;
    use crate::tests::{kill, layout, ms, rng, site};

    /// The servers have reached these sites so often, for the last time at 500 ms.
    fn profile(sites: &[(&str, u64)]) -> Profile {
        let usage = |count| Usage { count, last: ms(500), in_recovery: 0, changes_files: false };
        let sites = sites.iter().map(|&(text, count)| (site(text), usage(count))).collect();
        Profile::from([(0, GroupProfile { sites, has_log: false })])
    }

    /// Many draws for a kill of a server that was drawn for `at`, and may wait from 1 ms on.
    fn draws(profile: &Profile, at: Time) -> Vec<(Time, AfterFact)> {
        let choices = Choices::of(&kill("kill-1", 0, at), profile, &layout()).unwrap();
        (0..400).map(|seed| choices.draw([ms(1), at], &mut rng(seed))).collect()
    }

    #[test]
    fn a_fault_needs_a_fitting_site_that_its_own_group_has_reached() {
        for (node, site, count, expected) in
            [(1, "send :80", 1, true), (2, "send :80", 1, false), (1, "recv :80", 1, false), (1, "send :80", 0, false)]
        {
            let profile = profile(&[(site, count)]);
            let has_choices = Choices::of(&kill("kill-1", node, ms(1)), &profile, &layout()).is_some();
            assert_eq!(has_choices, expected, "node {node}, {count} times {site}");
        }
    }

    #[test]
    fn a_rare_site_is_drawn_more_often_than_a_frequent_one() {
        let draws = draws(&profile(&[("send :1", 1), ("send :2", 1_000), ("send :3", 0)]), ms(100));
        let [rare, frequent, unreached] = [1, 2, 3]
            .map(|port| draws.iter().filter(|(_, after)| after.fact == format!("return send :{port}")).count());
        assert!(rare > 3 * frequent && frequent > 0 && unreached == 0, "{rare}, {frequent}, {unreached}");
    }

    #[test]
    fn a_fault_keeps_its_time_only_at_a_frequent_site_that_is_still_in_use() {
        for (count, at, from, last_occurrence) in [(16, 100, 1, 16), (17, 500, 500, 5), (17, 501, 1, 17)] {
            let draws = draws(&profile(&[("send :80", count)]), ms(at));
            assert!(draws.iter().all(|(waits_from, _)| *waits_from == ms(from)), "{count} times, at {at} ms");
            let occurrences: BTreeSet<u64> = draws.iter().map(|(_, after)| after.nth).collect();
            assert_eq!(occurrences, (1..=last_occurrence).collect());
        }
    }

    #[test]
    fn anchored_entries_wait_until_the_timed_ones_of_their_sequence_are_over() {
        let profile = profile(&[("send :80", 3)]);
        for seed in 0..20 {
            let plan = FaultPlan::without_faults(Seeds::derive(Seed(seed)));
            let mut entries = [1, 2, 3].map(|number| kill(&format!("kill-{number}"), 0, ms(100 * number)));
            anchor_sequence(&mut entries, 1, &plan, (&profile, &layout()));
            assert_eq!((entries[0].at, &entries[0].after), (Some(ms(100)), &None));
            let (timed, anchored) = entries.split_at(entries.partition_point(|entry| entry.after.is_none()));
            assert!(!anchored.is_empty());
            for entry in anchored {
                assert_eq!(entry.at, Some(ms(100 * timed.len() as u64 + 10)));
                assert_eq!(entry.kind, Fault::Kill { strike: StrikePoint::Between });
            }
        }
    }

    #[test]
    fn an_entry_without_a_site_keeps_the_earlier_ones_of_its_sequence_timed() {
        let timed = [kill("kill-1", 0, ms(100)), kill("kill-2", 2, ms(200))];
        let mut entries = timed.clone();
        let plan = FaultPlan::without_faults(Seeds::derive(Seed(0)));
        anchor_sequence(&mut entries, 0, &plan, (&profile(&[("send :80", 3)]), &layout()));
        assert_eq!(entries, timed);
    }
}
