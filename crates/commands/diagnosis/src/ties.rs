//! Ties the faults of programs to the system calls and log lines before them.
//!
//! Without one fault, everything after it happens at other times. A fault at a fixed instant then misses its window,
//! and the removed one seems to be needed. A tied fault moves along with its window.

use seedstorm_base::time::{Span, Time};
use seedstorm_campaign::shrink::added_passes::{Pass, Passes};
use seedstorm_campaign::shrink::limits::are_in_time;
use seedstorm_campaign::shrink::pool::{Finished, Trial};
use seedstorm_campaign::shrink::search::{Search, Trials, with_fresh_seeds, with_fresh_seeds_after_boot};
use seedstorm_kernel::scenario::Scenario;
use seedstorm_model::fault::{AfterFact, FaultEntry};
use seedstorm_model::process::anchor::{Anchor, Route, Visit};

use crate::anchoring::visits::{is_telling, without_random_names};
use crate::anchoring::{self, Freedom, Recording};
use crate::selection::{selected, with_tests};

/// Under how many other draws a fault must work at a fixed instant to lose its anchor.
const DRAWS: u32 = 6;
/// How many faults are tried alone, and at how many occurrences of their anchors.
const ISOLATED: usize = 4;
/// How many times as long as the original such a run may be.
const LONGER: u64 = 4;

/// The passes that tie faults.
#[derive(Clone, Copy, Debug)]
pub struct Ties;

impl Passes for Ties {
    fn run(&self, pass: Pass<'_>, search: &mut Search<'_>) {
        match pass {
            Pass::IsolateAnchored => isolate_anchored(search),
            Pass::MergeFaults => merge_faults(search),
            Pass::TieFaults => tie_faults(search),
            Pass::UntieFaults(stated) => untie_faults(search, stated),
            Pass::AnchorFaults => anchor_faults(search),
            Pass::DropTests => {}
        }
    }
}

fn is_anchored(entry: &FaultEntry) -> bool {
    entry.after.as_ref().is_some_and(|after| Anchor::is_one(&after.fact))
}

/// An entry that waits for the last anchor before the instant at which it began. `named` has the anchors to write.
fn tied(entry: &FaultEntry, began: Time, [route, named]: [&Route; 2], start: Time) -> Option<FaultEntry> {
    let awaited = entry.after.as_ref().filter(|_| !entry.follows_test());
    let anchor = awaited.map(|after| (Anchor::parse(&after.fact), after.nth));
    let reached = awaited.map_or(Time(began.0.saturating_sub(1)), |after| Time(began.0.saturating_sub(after.plus.0)));
    let own = match anchor {
        _ if entry.who.is_late_bound() || entry.test().is_some() || entry.kind.request().is_some() => return None,
        None | Some((Ok(Some(Anchor::NewLine)), _)) => None,
        // The guided search lets a fault wait from the very instant of its anchor.
        Some((Ok(Some(own)), nth)) if nth > 1 || entry.at == Some(reached) => Some(own),
        Some(_) => return None,
    };
    let before = &route.visits[..route.visits.partition_point(|visit| visit.at <= reached)];
    let is_last = route.is_cut && before.len() == route.visits.len();
    let is_meant = |visit: &Visit| match &own {
        Some(own) => own.matches(route.anchor_of(visit)),
        None => awaited.is_some() || is_telling(visit, route),
    };
    let fits = |visit: &Visit| entry.watches(visit.node) && is_meant(visit);
    let index = before.iter().rposition(fits).filter(|_| !is_last)?;
    let (visit, (at, nth)) = (&before[index], named.locate(index, start, |node| entry.watches(node)));
    let after = AfterFact { fact: named.anchor_of(visit).to_string(), plus: began.since(visit.at), nth };
    Some(FaultEntry { at: Some(at), after: Some(after), ..entry.clone() })
}

/// Tries the last faults that have begun at anchors, each alone and at the first occurrences of its anchor. The
/// others may only have led the program there, such as by a restart. Without them that may take longer, so these
/// runs last until the clients have sent all operations.
fn isolate_anchored(search: &mut Search<'_>) {
    let (timeline, start) = (search.best.scenario.faults.timeline.clone(), search.best.plan.start());
    let began = |entry: &FaultEntry| search.best.plan.timeline.iter().find(|other| other.id == entry.id)?.at;
    // A scripted fault states at which occurrence it begins.
    let drawn = timeline.iter().filter(|entry| !search.limits.stated.is_scripted(entry));
    let anchored = drawn.filter(|entry| is_anchored(entry) && timeline.len() > 1);
    let mut begun: Vec<(Time, &FaultEntry)> = anchored.filter_map(|entry| Some((began(entry)?, entry))).collect();
    begun.sort_by_key(|&(at, _)| at);
    let (policy, limits) = (search.policy(), (search.longest, search.longest_faults));
    let each = policy.ops.div_ceil(policy.clients.max(1).into());
    let load = Span(policy.every.map_or(0, |every| every.0.saturating_mul(each)));
    let run_for = Span(start.0.saturating_add(load.0)).min(Span(search.longest.0.saturating_mul(LONGER)));
    let run_for = run_for.max(search.best.scenario.run_for);
    (search.longest, search.longest_faults) =
        (search.longest.max(Time::ZERO + run_for), limits.1.map(|it| it.max(run_for)));
    for (_, entry) in begun.into_iter().rev().take(ISOLATED) {
        for nth in 1..=ISOLATED as u64 {
            let after = entry.after.clone().map(|after| AfterFact { nth, ..after });
            let mut alone = Scenario { run_for, ..search.best.scenario.clone() };
            alone.faults.timeline = vec![FaultEntry { at: Some(Time(start.0 + 1)), after, ..entry.clone() }];
            if search.attempt(&alone, 1).is_reproduced() {
                return search.cut_tail();
            }
        }
    }
    (search.longest, search.longest_faults) = limits;
}

/// Tries to let a fault begin in the place of the one before it, or at once at its own anchor. The earlier one may
/// only have kept the program in its window, as a pause does.
fn merge_faults(search: &mut Search<'_>) {
    let timeline = search.best.scenario.faults.timeline.clone();
    if !search.runner.has_anchors() || timeline.len() > ISOLATED {
        return;
    }
    for (gone, kept) in timeline.iter().flat_map(|gone| timeline.iter().map(move |kept| (gone, kept))) {
        // The simulator keeps apart only those faults of a sequence that have anchors.
        let may_overlap = |it: &FaultEntry| it.sequence() == kept.sequence() && !is_anchored(it);
        let can_move = !search.limits.stated.has_trigger(kept)
            && timeline.iter().all(|it| it.id == gone.id || it.id == kept.id || !may_overlap(it));
        let places = [gone, kept].into_iter().filter(|place| can_move && is_anchored(place) && gone.id != kept.id);
        for place in places {
            let after = place.after.clone().map(|after| AfterFact { plus: Span::ZERO, ..after });
            let moved = FaultEntry { at: place.at, after, ..kept.clone() };
            let mut merged = search.best.scenario.clone();
            merged.faults.timeline.retain(|entry| entry.id != gone.id);
            merged.faults.timeline.iter_mut().filter(|it| it.id == kept.id).for_each(|it| it.clone_from(&moved));
            if moved != *kept && search.attempt(&merged, 2).is_reproduced() {
                search.cut_tail();
                return merge_faults(search);
            }
        }
    }
}

/// Ties the faults to tests, requests and anchors, so that they do not depend on when the tests start. Faults that
/// are tied to a test stay as they are. This usually takes two runs.
fn anchor_faults(search: &mut Search<'_>) {
    give_triggers(search);
    count_within_tests(search);
    // The programs of a cluster may have no requests, and those of tokio services are not decoded.
    let follows_clock = |entry: &FaultEntry| {
        let may_move = entry.at > Some(search.best.plan.start()) && search.limits.stated.may_move(entry);
        entry.after.is_none() && may_move
    };
    if search.best.scenario.faults.timeline.iter().any(follows_clock) && !search.is_at_limit() {
        tie_faults(search);
    }
}

/// A gate sees the starts of its tests only with hooks in their runner. These change all times, so they are tried
/// once the faults have triggers.
fn count_within_tests(search: &mut Search<'_>) {
    let scenario = &search.best.scenario;
    let has_hooks = scenario.params.get("suite").is_some_and(|it| it == true) || selected(scenario).is_some();
    let names_test = |scenario: &Scenario| scenario.faults.timeline.iter().any(|entry| entry.test().is_some());
    let has_trigger = scenario.faults.timeline.iter().any(|entry| entry.trigger().is_some());
    if has_hooks || !has_trigger || names_test(scenario) || search.best.tests.is_empty() || !search.checkpoint() {
        return;
    }
    let (plain, hooked) = (search.best.clone(), with_tests(&search.best.scenario, &[]));
    if (0..DRAWS).any(|number| attempt_equivalent(search, &with_fresh_seeds_after_boot(hooked.clone(), 0, number))) {
        give_triggers(search);
        if names_test(&search.best.scenario) && search.checkpoint() {
            search.apply(Pass::DropTests);
        } else {
            search.go_back_to(plain);
        }
    }
}

fn give_triggers(search: &mut Search<'_>) {
    let mut recorded = search.best.scenario.clone();
    // A plan has this order, and its delays refer to their entries by index.
    recorded.faults.timeline.sort_by_key(|entry| entry.at.unwrap_or(Time::MAX));
    let timeline = recorded.faults.timeline.clone();
    if search.is_at_limit() || !search.can_anchor(&timeline) {
        return;
    }
    recorded.faults.timeline.push(anchoring::recording_entry());
    let mut trials = Trials::new(0..1, |_| Trial { records_route: true, ..recorded.clone().into() });
    let Some(Finished { outcome, route, .. }) = search.next_of(&mut trials) else { return };
    drop(trials);
    let recording = Recording::new(&outcome, &route, search.runner.node_names(&recorded));
    let choices = recording.choices(&timeline, &|entry| Freedom::of(entry, &search.limits.stated));
    anchoring::choose(&choices, &mut |timeline| {
        let mut candidate = search.best.scenario.clone();
        candidate.faults.timeline = timeline;
        attempt_equivalent(search, &candidate)
    });
}

/// Tries a candidate that states the faults of the best case in other terms. The limits cannot compare such
/// entries, so they only check when the faults begin. The run may be a little longer, as it waits for their ends.
fn attempt_equivalent(search: &mut Search<'_>, candidate: &Scenario) -> bool {
    if search.is_at_limit() || search.tries_of(candidate) > 0 {
        return false;
    }
    let Some(finished) = search.next_of(&mut Trials::new(0..1, |_| candidate.clone().into())) else { return false };
    let longest = search.longest;
    search.longest = longest.max(finished.outcome.ended_at);
    let is_accepted =
        are_in_time(&candidate.faults.timeline, &finished.outcome.plan, &search.best.plan) && search.accepts(&finished);
    if is_accepted {
        search.set_best(finished);
    } else {
        search.longest = longest;
    }
    is_accepted
}

/// Ties all faults at once, or else each by itself.
fn tie_faults(search: &mut Search<'_>) {
    let mut candidate = search.best.scenario.clone();
    if !search.runner.has_anchors() || candidate.faults.timeline.is_empty() {
        return;
    }
    let mut trials = Trials::new(0..1, |_| Trial { records_route: true, ..candidate.clone().into() });
    let Some(Finished { outcome, route, .. }) = search.next_of(&mut trials) else { return };
    drop(trials);
    let began = |entry: &FaultEntry| outcome.plan.timeline.iter().find(|other| other.id == entry.id)?.at;
    let (timeline, named) = (candidate.faults.timeline.iter(), without_random_names(&route));
    let all: Vec<FaultEntry> =
        timeline.filter_map(|entry| tied(entry, began(entry)?, [&route, &named], outcome.plan.start())).collect();
    for entry in &mut candidate.faults.timeline {
        if let Some(tied) = all.iter().find(|tied| tied.id == entry.id) {
            entry.clone_from(tied);
        }
    }
    if all.is_empty() || search.attempt(&candidate, 1).is_reproduced() {
        return;
    }
    for tied in all.into_iter().rev() {
        search.with_entry(&tied.id.clone(), 1, |entry| *entry = tied);
    }
}

/// Under how many of [`DRAWS`] other draws a scenario fails in the same way.
fn failures_of(search: &mut Search<'_>, scenario: &Scenario) -> u32 {
    let mut trials = Trials::new(1..DRAWS + 1, |number| with_fresh_seeds(scenario.clone(), 0, number).into());
    let mut failed = 0;
    while !search.is_at_limit()
        && let Some(Finished { outcome, .. }) = search.next_of(&mut trials)
    {
        failed += u32::from(search.reproduces(&outcome));
    }
    failed
}

/// Gives a fixed instant to each tied fault that does not depend on its anchor. `stated` are the entries as they
/// were before the search. Such a fault can then be moved and rounded, before it is tied again.
fn untie_faults(search: &mut Search<'_>, stated: &[FaultEntry]) {
    let was_timed = |entry: &&FaultEntry| {
        stated.iter().any(|was| was.id == entry.id && (was.after.is_none() || was.follows_test()))
    };
    let timeline = search.best.scenario.faults.timeline.clone();
    for tied in timeline.iter().filter(|entry| is_anchored(entry)).filter(was_timed) {
        let began = search.best.plan.timeline.iter().find(|entry| entry.id == tied.id).and_then(|entry| entry.at);
        let (mut timed, anchored) = (search.best.scenario.clone(), search.best.scenario.clone());
        for entry in timed.faults.timeline.iter_mut().filter(|entry| entry.id == tied.id && began.is_some()) {
            (entry.at, entry.after) = (began, None);
        }
        let without = failures_of(search, &timed);
        if without == DRAWS || without > 0 && without >= failures_of(search, &anchored) {
            search.attempt(&timed, 1);
        }
    }
}

#[cfg(test)]
mod tests {
    use seedstorm_base::ids::NodeId;
    use seedstorm_model::fault::Target;

    use super::*;

    const RENAME: &str = "return rename /d/data";

    /// Node 0 renames a file at 100ns and 200ns, and then reads one. Node 1 logs a line after that.
    fn route() -> Route {
        let anchors = [RENAME, "return read /d/data", "line ready"].map(|it| Anchor::parse(it).unwrap().unwrap());
        let visit = |(at, node, anchor)| Visit { at: Time(at), node: NodeId(node), anchor, changes_files: anchor == 0 };
        let visits = [(100, 0, 0), (200, 0, 0), (210, 0, 1), (220, 1, 2)].map(visit);
        Route { anchors: anchors.into(), visits: visits.into(), ..Route::default() }
    }

    fn timed(node: u32) -> FaultEntry {
        FaultEntry { after: None, who: Target::node(NodeId(node)), ..anchoring::recording_entry() }
    }

    /// From when on the tied entry waits, for which anchor, and how long after that it begins.
    fn tie(entry: &FaultEntry, began: u64, route: &Route) -> Option<String> {
        let FaultEntry { at, after, .. } = tied(entry, Time(began), [route, route], Time::ZERO)?;
        let AfterFact { fact, plus, nth } = after.unwrap();
        Some(format!("from {}: {fact} #{nth} + {}", at.unwrap().0, plus.0))
    }

    #[test]
    fn a_timed_fault_is_tied_to_the_last_change_or_log_line_of_its_own_node() {
        assert_eq!(tie(&timed(0), 230, &route()).unwrap(), format!("from 150: {RENAME} #1 + 30"));
        assert_eq!(tie(&timed(1), 230, &route()).unwrap(), "from 1: line ready #1 + 10");
    }

    #[test]
    fn a_fault_is_not_tied_to_a_call_at_its_own_instant() {
        assert_eq!(tie(&timed(0), 200, &route()).unwrap(), format!("from 1: {RENAME} #1 + 100"));
        assert_eq!(tie(&timed(0), 100, &route()), None);
    }

    #[test]
    fn a_fault_after_the_end_of_an_incomplete_recording_keeps_its_time() {
        let cut = Route { is_cut: true, ..route() };
        assert_eq!(tie(&timed(0), 230, &cut), None);
        assert!(tie(&timed(0), 215, &cut).is_some());
    }

    #[test]
    fn a_later_occurrence_of_an_anchor_becomes_the_first_one_after_a_time() {
        let waiting = |fact: &str, nth| FaultEntry {
            after: Some(AfterFact { fact: fact.to_owned(), plus: Span(15), nth }),
            ..timed(0)
        };
        assert_eq!(tie(&waiting(RENAME, 2), 215, &route()).unwrap(), format!("from 150: {RENAME} #1 + 15"));
        assert_eq!(tie(&waiting(RENAME, 1), 115, &route()), None);
        assert_eq!(tie(&waiting("any repair", 2), 215, &route()), None);
    }
}
