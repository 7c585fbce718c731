//! Breaks each call between the services of an application once, and judges what its ordinary tests then show.
//!
//! One reference run lists the attempts. Each thread then walks its own run without faults, and branches from it for
//! the attempts that it takes. An attempt's result depends on nothing but the attempt, so the findings are the same for
//! any number of threads and shards.
//!
//! The search comes first: a violation is announced after its first control run, and is confirmed later. While a long
//! suite is being recorded, its first parts are searched too. The search of the whole suite reuses their runs.

mod earlier;
mod investigation;
mod queue;
mod reaim;
mod runs;
mod search;
mod trunk;

use std::num::NonZeroUsize;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, OnceLock};
use std::thread;
use std::time::Duration;

use seedstorm_application::large_suite::LargeSuite;
use seedstorm_application::spec::Application;
use seedstorm_base::time::Span;
use seedstorm_kernel::runner::Runner;
use seedstorm_kernel::scenario::{Reproducer, Scenario, ScenarioError};
use seedstorm_model::fault::FaultPlan;
use seedstorm_oracle::experiment::Stepping;
use seedstorm_oracle::history::{History, JointCoverage};
use seedstorm_oracle::reference::Reference;
use seedstorm_oracle::results::{CallFinding, CallResults, Gap};

use earlier::Earlier;
pub use reaim::{Reaimed, reaim};
use runs::{Halt, Runs};
use search::{EarlyRuns, Search, locked};
pub use seedstorm_oracle::stored::Gone;
use trunk::{Recorded, Trunk};

/// How long the services run alone first. Servers often start their jobs some seconds after they listen.
const IDLE: Span = Span::secs(60);
/// How long a step waits for background work, which allows for pollers with a period of half a minute.
const SETTLE: Span = Span::secs(35);
/// The same, if the longer time breaks more than one in `TOLERATED` tests.
const SHORT_SETTLE: Span = Span::secs(1);
const TOLERATED: usize = 5;
/// After how many steps the part of a long suite that has been recorded is first searched, and by what factor that
/// number then grows.
const FIRST_PART: usize = 50;
const PART_GROWTH: usize = 4;
/// How often a thread without work looks for some, while another one records the suite.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// How an enumeration runs.
pub struct EnumerationOptions<'a> {
    /// The number of threads.
    pub jobs: NonZeroUsize,
    /// The index of this shard, counted from 0, and the number of shards.
    pub shard: (u64, u64),
    /// Ends the enumeration when it is set.
    pub stop: &'a AtomicBool,
    /// What earlier commands have done, which decides the order of the attempts.
    pub history: &'a History,
    /// Follows the enumeration.
    pub observer: &'a dyn Observer,
}

/// Follows an enumeration. The calls about findings come one at a time.
pub trait Observer: Sync {
    /// The calls are recorded, and there are some to break.
    fn recorded(&self, workload: Workload);
    /// A pass over an attempt begins, or the enumeration ends.
    fn progressed(&self, progress: Progress);
    /// A violation has passed its first control run. The search of a part of the suite may have shown it before.
    fn suspected(&self, finding: &mut CallFinding, reproducer: &Reproducer);
    /// The further runs do not confirm such a violation.
    fn dismissed(&self, finding: &CallFinding);
    /// A warning or a confirmed violation is new, or replaces an equal one.
    fn found(&self, finding: &mut CallFinding, reproducer: &Reproducer);
    /// Whether confirmations that need this much time must now precede the search.
    fn is_confirmation_due(&self, needed: Duration) -> bool;
    /// Whether half of the time limit has passed.
    fn is_half_time(&self) -> bool;
    /// The enumeration has ended, and has added what it has done to the history.
    fn ended(&self, history: &History, joint: Option<JointCoverage>);
}

/// When an enumeration lets its caller do other work.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Pause {
    /// No call has been broken yet.
    BeforeCalls,
    /// Each route has got its most promising fault, or half of the time has passed.
    AfterFirstFaults,
}

/// How far the attempts of a shard have got.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Progress {
    /// How many have had their run with a broken call.
    pub made: u64,
    /// The number of all but those that wait for the last pass.
    pub planned: u64,
    /// How many still need that run, a confirmation or a check of recovery.
    pub left: u64,
    /// How many pairs of requests have not been tried to their end. They are not among the others.
    pub pairs_left: u64,
    /// How many runs the last pass has to make, as far as that is known.
    pub left_in_last_pass: u64,
}

/// What the reference run has shown to be done.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Workload {
    /// The number of tests, or 0 if the command reports none.
    pub tests: u64,
    /// The number of calls that the routes make.
    pub calls: u64,
    /// The number of attempts of this shard, without the last pass.
    pub runs: u64,
    /// About how long they take with the given number of threads.
    pub time: Duration,
}

/// What the threads share.
struct Enumeration<'a> {
    runs: Runs<'a>,
    scenario: &'a Scenario,
    options: &'a EnumerationOptions<'a>,
    /// The searches of ever longer parts of the suite. Only the last one goes on.
    searches: Mutex<Vec<Arc<Search<'a>>>>,
    early_runs: EarlyRuns,
    /// Set when the recording has ended, to the reason why it has failed, if it has.
    failure: OnceLock<Option<Gap>>,
}

/// Whether the calls of a completed scenario have to be recorded. A large suite is not run again in vain.
fn may_have_calls(scenario: &Scenario) -> Result<bool, ScenarioError> {
    Ok(Application::of(scenario)?.services.len() > 1
        && LargeSuite::of_scenario(scenario).is_none_or(|it| it.has_requests))
}

/// Enumerates the calls of a completed scenario. Of the plan, it takes only the seeds.
///
/// `meanwhile` runs on this thread, and may set the flag `stop`. With several jobs, another thread makes the reference
/// run during its first call. Both keep the boots that they have made.
///
/// # Errors
/// The scenario is not a valid application.
pub fn enumerate(
    runner: &dyn Runner,
    scenario: &Scenario,
    plan: &FaultPlan,
    options: &EnumerationOptions<'_>,
    meanwhile: &mut dyn FnMut(Pause),
) -> Result<CallResults, ScenarioError> {
    if !may_have_calls(scenario)? {
        meanwhile(Pause::BeforeCalls);
        return Ok(CallResults { has_reference: true, gaps: vec![Gap::InProcess], ..CallResults::default() });
    }
    let stepping = Stepping { idle: IDLE, settle: SETTLE, follows_loopback: true, ..Stepping::default() };
    let runs = Runs::new(runner, scenario, plan, stepping, options.stop)?;
    let (searches, early_runs, failure) = Default::default();
    let (shared, gate) = (Enumeration { runs, scenario, options, searches, early_runs, failure }, Mutex::new(()));
    let new_trunk = || Trunk::new(shared.runs.clone());
    thread::scope(|scope| {
        let closed = gate.lock();
        for thread in 1..options.jobs.get() {
            let (shared, gate) = (&shared, &gate);
            scope.spawn(move || {
                let mut trunk = if thread == 1 { shared.record(None) } else { new_trunk() };
                drop(gate.lock());
                shared.work(&mut trunk, &mut || ());
            });
        }
        meanwhile(Pause::BeforeCalls);
        drop(closed);
        let mut has_paused = false;
        let mut pause_if_due = || {
            let has_begun = |search: Arc<Search<'_>>| search.recorded.is_whole && search.has_begun_leading();
            if !has_paused && (shared.latest().is_some_and(has_begun) || options.observer.is_half_time()) {
                has_paused = true;
                meanwhile(Pause::AfterFirstFaults);
            }
        };
        let mut trunk = if options.jobs.get() == 1 { shared.record(Some(&mut pause_if_due)) } else { new_trunk() };
        shared.work(&mut trunk, &mut pause_if_due);
    });
    Ok(shared.into_results())
}

/// Whether the settings suit the application, as far as a reference run shows.
fn suits(reference: &Reference) -> bool {
    let (failed, all) = reference.failures();
    reference.required_tls().is_empty() && failed * TOLERATED <= all
}

/// Repeats the reference run with other settings, if that helps.
fn improve<'a>(mut best: (Trunk<'a>, Recorded)) -> Result<(Trunk<'a>, Recorded), Halt> {
    let (failed, all) = best.1.reference.failures();
    let try_with = |runs: Runs<'a>, is_good: &dyn Fn((usize, usize)) -> bool| {
        let mut trunk = Trunk::new(runs);
        match trunk.record(&mut |_, _, _| ()) {
            Err(Halt::Stopped) => Err(Halt::Stopped),
            result => Ok(result.ok().filter(|it| is_good(it.reference.failures())).map(|recorded| (trunk, recorded))),
        }
    };
    // PyMySQL and libpq prefer TLS, and MySQL 8 makes a certificate by itself.
    if !best.1.reference.required_tls().is_empty() {
        let runs = best.0.runs.with(Stepping { hides_tls: true, ..best.0.runs.stepping.clone() });
        best = try_with(runs, &|now| now.0 <= failed && now.1 >= all)?.unwrap_or(best);
    }
    // Long freezes expire sessions and leases.
    if failed * TOLERATED > all {
        let runs =
            best.0.runs.with(Stepping { idle: Span::ZERO, settle: SHORT_SETTLE, ..best.0.runs.stepping.clone() });
        best = try_with(runs, &|now| failed.saturating_sub(now.0) * TOLERATED > all)?.unwrap_or(best);
    }
    Ok(best)
}

impl<'a> Enumeration<'a> {
    fn latest(&self) -> Option<Arc<Search<'a>>> {
        locked(&self.searches).last().cloned()
    }

    /// Collects the suspects and the passed attempts of earlier searches, for a search that makes these runs.
    fn earlier(runs: &Runs<'a>, searches: &[Arc<Search<'a>>]) -> Earlier {
        let mut earlier = Earlier::default();
        searches.iter().for_each(|it| it.add_to(&mut earlier, it.runs.stepping == runs.stepping));
        earlier
    }

    fn begin_search(&self, runs: &Runs<'a>, recorded: Recorded) {
        let is_usual = runs.stepping == self.runs.stepping;
        let early_runs = if is_usual { Arc::clone(&self.early_runs) } else { EarlyRuns::default() };
        let earlier = Self::earlier(runs, &locked(&self.searches));
        let application = Application::of(self.scenario).expect("`enumerate` has checked it");
        let search = Search::new((runs.clone(), recorded), &application, self.options, early_runs, &earlier);
        if runs.stepping.settle != SETTLE {
            search.results().add_gap(Gap::ShortSettle(runs.stepping.settle));
        }
        search.workload().filter(|_| search.recorded.is_whole).inspect(|&it| self.options.observer.recorded(it));
        locked(&self.searches).push(Arc::new(search));
    }

    /// Makes the reference run, and begins the searches. If no other thread works on the early ones, this one does, and
    /// calls a function between its tasks.
    fn record(&self, mut if_alone: Option<&mut dyn FnMut()>) -> Trunk<'a> {
        // The other threads must not wait for one that has panicked.
        let _ends = AtDrop(|| _ = self.failure.set(None));
        let mut trunk = Trunk::new(self.runs.clone());
        let (mut next_part, mut was_half_time) = (FIRST_PART, false);
        let recorded = trunk.record(&mut |trunk, step, so_far| {
            let is_half_time = step > 0 && self.options.observer.is_half_time();
            let had_half_time = std::mem::replace(&mut was_half_time, is_half_time);
            if step == next_part || is_half_time && !had_half_time {
                next_part = step * PART_GROWTH;
                so_far()
                    .filter(|part| suits(&part.reference))
                    .into_iter()
                    .for_each(|it| self.begin_search(&self.runs, it));
            }
            while let Some(between) = &mut if_alone {
                between();
                if !self.latest().is_some_and(|search| search.work_once(trunk)) {
                    break;
                }
            }
        });
        match recorded.and_then(|recorded| improve((trunk, recorded))) {
            Ok((trunk, recorded)) => {
                self.begin_search(&trunk.runs, recorded);
                return trunk;
            }
            Err(Halt::Failed(why)) => _ = self.failure.set(Some(Gap::FailedRun(why))),
            Err(Halt::Stopped) => {}
        }
        Trunk::new(self.runs.clone())
    }

    /// Works until nothing is left to do, and calls a function between the tasks.
    fn work(&self, trunk: &mut Trunk<'a>, between: &mut dyn FnMut()) {
        while !self.options.stop.load(Ordering::Relaxed) {
            between();
            let (is_recorded, search) = (self.failure.get().is_some(), self.latest());
            if !search.is_some_and(|search| search.work_once(trunk)) {
                if is_recorded {
                    break;
                }
                thread::sleep(POLL_INTERVAL);
            }
        }
    }

    /// The results of the last search, with the violations of earlier ones that it has had no time to find again.
    fn into_results(self) -> CallResults {
        let (searches, observer) = (std::mem::take(&mut *locked(&self.searches)), self.options.observer);
        let mut results = CallResults::default();
        if let Some((last, shorter)) = searches.split_last() {
            let earlier = Self::earlier(&last.runs, shorter);
            let (joined, progress) = last.joined_with(&earlier);
            let (mut history, reference) = (self.options.history.clone(), &last.recorded.reference);
            results = joined;
            let joint = history.add(reference, &last.attempts, &results);
            for (index, (_, attempt)) in last.attempts.iter().enumerate() {
                if earlier.is_suspect(attempt.key()) && !last.queue().has_made(index) {
                    history.add_suspect(reference, attempt);
                }
            }
            observer.progressed(progress);
            observer.ended(&history, joint);
            add_early_findings(&mut results, (last, shorter), observer);
        }
        if let Some(gap) = self.failure.into_inner().flatten() {
            results = CallResults { has_reference: true, points: Vec::new(), gaps: vec![gap], ..results };
        }
        results
    }
}

/// Adds the violations of early searches that later ones have neither dismissed nor had the time to find again.
fn add_early_findings(
    results: &mut CallResults,
    (last, shorter): (&Search<'_>, &[Arc<Search<'_>>]),
    observer: &dyn Observer,
) {
    let is_not_among =
        |finding: &CallFinding, all: &[CallFinding]| all.iter().all(|it| it.identity() != finding.identity());
    let mut dismissed = locked(&last.dismissed).clone();
    for early in shorter.iter().rev() {
        let CallResults { findings, unconfirmed, .. } = early.results().clone();
        for finding in findings.into_iter().filter(|it| is_not_among(it, &locked(&last.dismissed))) {
            if is_not_among(&finding, &results.findings) && !last.has_tried_all_like(&finding, early) {
                results.add_finding(finding);
            }
        }
        for finding in unconfirmed.into_iter().filter(|it| is_not_among(it, &dismissed)) {
            match results.has_equal(&finding) {
                false if last.has_tried_all_like(&finding, early) => observer.dismissed(&finding),
                false => results.unconfirmed.push(finding),
                true => {}
            }
        }
        dismissed.extend(locked(&early.dismissed).iter().cloned());
    }
}

/// Calls a function when it is dropped.
struct AtDrop<F: FnMut()>(F);

impl<F: FnMut()> Drop for AtDrop<F> {
    fn drop(&mut self) {
        self.0();
    }
}
