//! Reduces the tests that run: to the failed one alone, or else to it and the earlier tests that it needs.
//!
//! A test may also fail because the test that prepares its data is missing, and no fix would make that pass. So it must
//! keep its reason, and the remaining tests must pass without faults or, if there are none, under another seed.

mod listing;

use std::num::{NonZeroU32, NonZeroUsize};
use std::sync::atomic::AtomicBool;
use std::time::Instant;

use seedstorm_base::rng::{Seed, Seeds};
use seedstorm_base::time::Span;
use seedstorm_campaign::shrink::added_passes::Pass;
use seedstorm_campaign::shrink::limits::Limits;
use seedstorm_campaign::shrink::pool::{Finished, Pool};
use seedstorm_campaign::shrink::search::{Search, Trials, with_fresh_seeds_after_boot};
use seedstorm_campaign::shrink::{
    Conclusion, NoListener, ShrinkBudget, ShrinkError, ShrunkScenario, Size, result_of, scenario_file,
};
use seedstorm_diagnosis::selection::{selected, with_tests};
use seedstorm_kernel::runner::Runner;
use seedstorm_kernel::scenario::{Reproducer, Scenario, with_explicit_plan};
use seedstorm_kernel::sim::Outcome;
use seedstorm_model::fault::{Fault, FaultEntry, Target};
use seedstorm_model::process::jitter::{Delay, DelayedThreads, FixedDelay, Jitter};

use super::calls::{Reaimed, reaim};
use listing::{Listing, single_tests};

/// Under how many seeds the failed test is tried alone, and under how many a flaky test must pass once.
const SEEDS: u32 = 4;
/// At how many other places a single delay is tried.
const MOST_PLACES: usize = 8;
/// How many runs the search among the earlier tests may take.
const MOST_RUNS: u64 = 40;

/// The scenario without faults, and with its tests at their own pace.
fn undisturbed(scenario: &Scenario) -> Scenario {
    let mut scenario = scenario.clone();
    scenario.faults.timeline.clear();
    scenario.params.remove("stepping");
    scenario
}

/// Removes the tests that the failure does not need. Faults move with their tests.
pub(crate) fn drop_tests(search: &mut Search<'_>) {
    let is_suite = search.best.scenario.params.get("suite").is_some_and(|it| it == true);
    let is_alone = selected(&search.best.scenario).is_some_and(|names| names.len() == 1);
    if !is_suite && search.best.tests.is_empty() || is_alone || search.is_at_limit() {
        return;
    }
    search.checkpoint();
    let whole = search.best.clone();
    if let Some(mut listing) = list_tests(search, is_suite) {
        if !search.best.scenario.faults.timeline.is_empty() && (is_suite || selected(&search.best.scenario).is_some()) {
            search.apply(Pass::AnchorFaults);
        }
        listing.case = search.best.clone();
        choose_tests(search, &mut listing);
    }
    // The hooks are of no use to a gate that keeps all of its tests, unless a fault waits for one.
    let names_test = search.best.scenario.faults.timeline.iter().any(|entry| entry.test().is_some());
    if selected(&search.best.scenario).is_some_and(|names| names.is_empty()) && !names_test {
        search.go_back_to(whole);
    }
}

/// Returns `None` unless several tests run, and the failure belongs to one of them.
fn list_tests(search: &mut Search<'_>, is_suite: bool) -> Option<Listing> {
    let mut tests = search.best.tests.clone();
    if tests.is_empty() || search.is_stepped() {
        // The run ends before its command does.
        tests = search.run(&undisturbed(&search.best.scenario))?.tests;
    } else if !is_suite && selected(&search.best.scenario).is_none() {
        // In a gate, the output may name only the failed tests.
        let finished = finish(search, &with_tests(&search.best.scenario, &[]))?;
        tests.clone_from(&finished.outcome.tests);
        if search.reproduces(&finished.outcome) {
            search.set_best(finished);
        }
    }
    let tests = single_tests(&tests);
    search.test_count = search.test_count.max(tests.len());
    Listing::new(tests, search.best.clone())
}

fn choose_tests(search: &mut Search<'_>, listing: &mut Listing) {
    let seeds = if search.is_stepped() { 1 } else { SEEDS };
    if keeps_only(search, listing, &[], 1) || moves_delay(search, listing) || keeps_only(search, listing, &[], seeds) {
        return;
    }
    let until = search.runs + MOST_RUNS;
    for mut others in listing.supersets(search.is_stepped()) {
        if listing.is_all(&others) || keeps_only(search, listing, &others, 1) {
            search.reduce(&mut others, |search, rest| search.runs < until && keeps_only(search, listing, rest, 1));
            return;
        }
    }
}

fn finish(search: &mut Search<'_>, scenario: &Scenario) -> Option<Finished> {
    search.next_of(&mut Trials::new(0..1, |_| scenario.clone().into()))
}

/// Tries the failed test with these others, under this many seeds.
fn keeps_only(search: &mut Search<'_>, listing: &mut Listing, others: &[usize], seeds: u32) -> bool {
    let candidate = listing.scenario_with(others);
    (0..seeds).any(|number| adopts(search, listing, with_fresh_seeds_after_boot(candidate.clone(), 0, number)))
}

/// Runs a candidate, and makes it the best case if it fails for the original reason.
fn adopts(search: &mut Search<'_>, listing: &mut Listing, candidate: Scenario) -> bool {
    let names = selected(&candidate).unwrap_or_default();
    if search.is_at_limit() || !listing.is_worth_a_run(&candidate, &names) {
        return false;
    }
    let Some(finished) = reaimed(search, candidate).and_then(|candidate| finish(search, &candidate)) else {
        return false;
    };
    let (outcome, case) = (&finished.outcome, &listing.case);
    let is_allowed = search.limits.allow_run(&outcome.plan, &case.scenario, &case.plan);
    if !listing.is_filtered(outcome, &names) || !search.reproduces(outcome) || !is_allowed {
        return false;
    }
    if !listing.has_similar_reason(outcome) || !can_pass(search, listing, &finished, &names) {
        listing.incomplete.push(names);
        return false;
    }
    search.longest = search.longest.max(outcome.ended_at);
    search.set_best(finished);
    search.go_back_to(search.best.clone());
    true
}

/// Records the reference of a broken call anew, because a request may do something else after other tests.
fn reaimed(search: &mut Search<'_>, candidate: Scenario) -> Option<Scenario> {
    if !search.is_stepped() {
        return Some(candidate);
    }
    search.runs += 1;
    let plan = search.runner.plan(&candidate, candidate.faults.seeds.over(Seeds::derive(Seed(0)))).ok()?;
    match reaim(search.runner, &candidate, &plan, search.stop).ok()? {
        Reaimed::Aimed(run, _) => Some(run.0),
        Reaimed::Gone(_) | Reaimed::Stopped => None,
    }
}

/// Whether the failure of a run is known not to come from the lack of a test.
fn can_pass(search: &mut Search<'_>, listing: &mut Listing, run: &Finished, names: &[String]) -> bool {
    let whole = listing.case.scenario.clone();
    if search.has_injected_bug {
        return search.passes_controls(&run.scenario);
    }
    if search.without_faults(whole.clone(), &search.best.points) != whole {
        let calm = search.run(&search.without_faults(undisturbed(&run.scenario), &search.best.points));
        return calm.is_some_and(|it| listing.is_filtered(&it, names) && passes(search, listing, &it));
    }
    if listing.has_all_earlier(names) {
        return true;
    }
    let is_flaky = listing.is_flaky.unwrap_or_else(|| passes_under_a_seed(search, listing, &whole));
    listing.is_flaky = Some(is_flaky);
    if is_flaky {
        passes_under_a_seed(search, listing, &run.scenario)
    } else {
        !search.is_spent() && listing.has_same_reason(&run.outcome)
    }
}

fn passes(search: &Search<'_>, listing: &Listing, outcome: &Outcome) -> bool {
    !search.reproduces(outcome) && listing.reason_in(outcome).is_none()
}

fn passes_under_a_seed(search: &mut Search<'_>, listing: &Listing, scenario: &Scenario) -> bool {
    let mut trials =
        Trials::new(1..SEEDS + 1, |number| with_fresh_seeds_after_boot(scenario.clone(), 0, number).into());
    (0..SEEDS).any(|_| search.next_of(&mut trials).is_some_and(|run| passes(search, listing, &run.outcome)))
}

/// Looks for the place of a single delay in the failed test alone. A test that comes first opens connections and
/// starts threads, which changes their numbers. One run with tiny delays everywhere lists the possible places.
fn moves_delay(search: &mut Search<'_>, listing: &mut Listing) -> bool {
    let (case, alone) = (listing.case.clone(), listing.scenario_with(&[]));
    let ([delay], [entry @ FaultEntry { kind: Fault::Jitter(jitter), .. }]) =
        (&case.delays[..], &case.scenario.faults.timeline[..])
    else {
        return false;
    };
    let with = |only: Option<FixedDelay>| {
        let by = only.map_or(Span::us(1), |_| jitter.by);
        let (one_in, threads) = (only.map_or(NonZeroU32::MIN, |_| jitter.one_in), DelayedThreads::All);
        let only = only.map(|fixed| [FixedDelay { by: delay.fixed.by, ..fixed }].into());
        let kind = Fault::Jitter(Jitter { only, one_in, threads, by, test: None, ..jitter.clone() });
        let mut scenario = alone.clone();
        scenario.faults.timeline = vec![FaultEntry { kind, who: Target::node(delay.node), ..entry.clone() }];
        scenario
    };
    let (probe, names) = (with(None), selected(&alone).unwrap_or_default());
    if search.is_at_limit() || !listing.is_worth_a_run(&probe, &names) {
        return false;
    }
    let Some(mut outcome) = search.run(&probe) else { return false };
    let expected = listing.same_moment(delay.at, &outcome);
    let is_alike = |it: &Delay| it.program == delay.program && it.call == delay.call;
    outcome.delays.retain(is_alike);
    outcome.delays.sort_by_key(|it| it.at.0.abs_diff(expected.0));
    outcome.delays.iter().take(MOST_PLACES).any(|place| adopts(search, listing, with(Some(place.fixed))))
}

/// Makes a regression test of a suite's failure whose faults are reduced already: removes the tests that it does not
/// need, and ties the faults to the others. `why` says what these faults do, if that is known.
///
/// # Errors
/// As those of [`shrink`].
pub(crate) fn shrink_tests(
    runner: &dyn Runner,
    (reproducer, why): (&Reproducer, Option<&str>),
    deadline: Instant,
    stop: &AtomicBool,
) -> Result<ShrunkScenario, ShrinkError> {
    /// Runs that are kept back to tie the faults, and to verify the file.
    const LAST_RUNS: u64 = 4;
    let failure = reproducer.verdict.as_ref().ok_or(ShrinkError::NoFailure)?;
    let budget = ShrinkBudget { deadline: Some(deadline), events: u64::MAX, tries: 1, ..ShrinkBudget::default() };
    let scenario = with_explicit_plan(&reproducer.scenario, &reproducer.plan);
    let before = Size::of(&scenario, runner.groups());
    let limits = Limits::new(&scenario, &reproducer.scenario.faults, runner.groups());
    Pool::with(runner, NonZeroUsize::MIN, |pool| {
        let mut search = Search::begin((runner, pool), scenario, limits, failure, budget, (stop, &NoListener))?;
        search.reserve(LAST_RUNS);
        drop_tests(&mut search);
        if search.best.scenario.params != reproducer.scenario.params {
            search.bisect_faults(1);
        }
        search.reserve(0);
        search.drop_late_faults();
        search.apply(Pass::AnchorFaults);
        let mut shrunk = result_of(&mut search, reproducer, before, Conclusion::default());
        if let Some(why) = why.or(search.is_stepped().then_some("one call is broken")) {
            shrunk.scenario.about = scenario_file::about(&shrunk.scenario, &shrunk.failure, reproducer, why);
        }
        Ok(shrunk)
    })
}

/// The scenario of a reproducer that needs no shrinking, for this reason. This makes no run.
///
/// # Errors
/// The reproducer has no failure.
pub(crate) fn as_it_is(runner: &dyn Runner, reproducer: &Reproducer, why: &str) -> Result<ShrunkScenario, ShrinkError> {
    let failure = reproducer.verdict.clone().ok_or(ShrinkError::NoFailure)?;
    let mut scenario = with_explicit_plan(&reproducer.scenario, &reproducer.plan);
    scenario.failure = Some(failure.identity());
    scenario.about = scenario_file::about(&scenario, &failure, reproducer, why);
    Ok(ShrunkScenario {
        before: Size::of(&scenario, runner.groups()),
        after: Size::of(&scenario, runner.groups()),
        scenario,
        failure,
        digest: reproducer.digest.unwrap_or_default(),
        needed: Vec::new(),
        is_certified: false,
        doomed_from: None,
        why: why.to_owned(),
        why_without_nodes: why.to_owned(),
        runs: 0,
        events: 0,
        interrupted: false,
        seeds_changed: false,
    })
}
