//! The regression corpus: runs saved reproducers and shrunk scenarios again, and reports whether each still fails.

use std::num::NonZeroU32;
use std::path::Path;

use super::checker;
use super::console::Console;
use super::error::CliError;
use super::interrupt;
use super::replay;
use super::scenario_files::{Listing, note_left_out, note_origin};
use super::spinner::Spinner;
use crate::report::campaign::text;
use crate::report::run::replay_diff::{CHECKER_DIFFERS, has_confined_checker};
use crate::report::run::summary;
use seedstorm_base::rng::{Digest, Seed};
use seedstorm_campaign::campaign::suite::is_injected;
use seedstorm_campaign::campaign::{CorpusCase, CorpusStatus};
use seedstorm_campaign::runner::{RunOptions, Runner, prepare, runner_for};
use seedstorm_campaign::shipped;
use seedstorm_kernel::panics::catch_panic;
use seedstorm_kernel::scenario::{Expect, Scenario};
use seedstorm_kernel::sim::{Failure, Outcome};
use seedstorm_model::failure::FailureCause;
use seedstorm_model::fault::{Fault, FaultPlan};
use seedstorm_model::orchestrator::AssertionKind;
use seedstorm_model::process::jitter::DelayedThreads;

/// Runs all cases in a directory, and prints the status of each.
pub(super) fn run(folder: &Path, runners: &[&dyn Runner], console: &mut Console) -> Result<Vec<CorpusCase>, CliError> {
    let refuse = |why: String| CliError::input(format!("--corpus: {}: {why}", folder.display()));
    if !folder.is_dir() {
        return Err(refuse("the directory does not exist".to_owned()));
    }
    let Listing { files, left_out } = Listing::of(folder).map_err(|error| refuse(error.to_string()))?;
    note_left_out(folder, &left_out, console);
    if files.is_empty() {
        return Err(refuse("the directory contains no reproducer (*.json)".to_owned()));
    }
    let cases: Vec<CorpusCase> = files.iter().map_while(|file| run_case(file, runners, console)).collect();
    console.print(&text::corpus_table(&cases, console.format()));
    Ok(cases)
}

/// Runs one case. Returns `None` if interrupted.
fn run_case(file: &Path, runners: &[&dyn Runner], console: &Console) -> Option<CorpusCase> {
    let name = file.display().to_string();
    let result = catch_panic(|| {
        let case = SavedCase::load(file, runners, console)?;
        let _spinner = Spinner::start(&format!("replaying {name}"));
        case.check(file, console)
    });
    match result.unwrap_or_else(|panic| Err(CliError::input(format!("before its first event it {}", panic.evidence()))))
    {
        Ok((was, now)) => now.map(|now| CorpusCase { file: name, now, was }),
        Err(error) => Some(CorpusCase { file: name, was: None, now: CorpusStatus::Unusable { error: error.message } }),
    }
}

/// A run that violated a property when it was saved.
struct SavedCase<'a> {
    runner: &'a dyn Runner,
    scenario: Scenario,
    plan: FaultPlan,
    /// The failure, if the file has one.
    was: Option<Failure>,
    /// The digest of the run that violated it.
    digest: Option<Digest>,
    /// The violation that the scenario expects, which is therefore no failure.
    expected: Option<String>,
}

/// Maximum number of further runs of a case that holds, and of events in them.
const TRIES: u64 = 200;
const EVENTS: u64 = 20_000_000;
/// The same for a test of a suite, because each run has all tests.
const TRIES_OF_SUITE: u64 = 30;
/// The same for a broken call, whose fault finds its call in changed code too.
const TRIES_OF_CALL: u64 = 2;

/// Whether a run of a suite has no result for a test. Some runners name only the tests that fail.
fn is_left_out(test: &str, outcome: &Outcome) -> bool {
    let names_all = outcome.assertions.values().any(|it| it.kind == AssertionKind::TestCase && it.passed > 0);
    match outcome.assertions.get(test) {
        _ if outcome.violation.is_some() => false,
        Some(result) => result.passed + result.failed == 0,
        None => names_all || !outcome.failed_tests.is_empty(),
    }
}

/// Delays at exact places no longer fit after a change of the code, so this replaces them with random ones of their
/// kind.
fn redraw_delays(plan: &mut FaultPlan, seed: Seed) {
    for entry in &mut plan.timeline {
        if let Fault::Jitter(jitter) = &mut entry.kind {
            let exact = jitter.only.take().unwrap_or_default();
            let by = exact.iter().map(|delay| delay.by).fold(jitter.by, Ord::max);
            // Longer delays must be rarer, or the first ones would use up the allowance.
            let factor = u32::try_from(by.0 / jitter.by.0.max(1)).ok().and_then(NonZeroU32::new);
            (jitter.by, jitter.one_in) = (by, jitter.one_in.saturating_mul(factor.unwrap_or(NonZeroU32::MIN)));
            if let DelayedThreads::Half(half) = &mut jitter.threads {
                *half = seed.0 as u32;
            }
            plan.seeds.plan = seed;
        }
    }
}

impl<'a> SavedCase<'a> {
    fn load(file: &Path, runners: &[&'a dyn Runner], console: &Console) -> Result<Self, CliError> {
        let document = shipped::load(file)?;
        if document.value().get("plan").is_none() {
            note_origin(&document, console);
            let runner = runner_for(runners, &document)?;
            let (mut scenario, plan) = prepare(runner, &document, Seed(0))?;
            checker::confine(&mut scenario, runner, file, console)?;
            let expected = match &scenario.expect {
                Expect::Violates(property) => Some(property.clone()),
                Expect::Holds => None,
            };
            return Ok(Self { runner, scenario, plan, was: None, digest: None, expected });
        }
        let (reproducer, runner, _) = replay::load_with_current_images(file, runners, console)?;
        let was = reproducer.verdict;
        // Other runs of the scenario may show the violation that it expects. That is a failure only if it is this case.
        let expected = match &reproducer.scenario.expect {
            Expect::Violates(property) if was.as_ref().is_none_or(|was| was.property != *property) => {
                Some(property.clone())
            }
            _ => None,
        };
        let digest = reproducer.digest.filter(|_| was.is_some());
        Ok(Self { runner, scenario: reproducer.scenario, plan: reproducer.plan, was, digest, expected })
    }

    /// Runs the case as it was saved and, if it holds, with other random draws: after any change of the code the same
    /// seeds can lead to another run, in which the bug does not show. Returns the property that it violated, and
    /// `None` for the status if interrupted.
    fn check(self, file: &Path, console: &Console) -> Result<(Option<String>, Option<CorpusStatus>), CliError> {
        let was = self.was.as_ref().map(|failure| failure.property.clone());
        let (mut tries, mut events) = (0, 0);
        let cause = self.was.as_ref().map(|failure| failure.identity().cause);
        let test = was.as_deref().filter(|_| cause == Some(FailureCause::SuiteTest { is_injected: false }));
        let most = match test {
            _ if self.scenario.params.contains_key("stepping") => TRIES_OF_CALL,
            Some(_) => TRIES_OF_SUITE,
            None => TRIES,
        };
        while tries == 0 || (tries <= most && events < EVENTS) {
            let mut plan = self.plan.clone();
            if tries > 0 {
                (plan.seeds.network, plan.seeds.node) = (Seed(tries), Seed(tries));
                if tries.is_multiple_of(2) {
                    plan.seeds.workload = Seed(tries);
                }
                redraw_delays(&mut plan, Seed(tries));
            }
            let options = RunOptions { stop: Some(interrupt::stop_flag()), ..RunOptions::default() };
            let result = self.runner.run(&self.scenario, plan, options)?;
            if result.interrupted {
                return Ok((was, None));
            }
            if tries == 0 {
                // Parts of the saved plan may no longer take effect.
                let stale = summary::notes(&result.outcome);
                stale.iter().for_each(|note| console.print_note(&format!("{}: {note}", file.display())));
                let is_same_run = self.digest == Some(result.outcome.digest);
                if is_same_run && result.outcome.failure().is_none() && has_confined_checker(&self.scenario) {
                    console.print_warning(&format!("{}: {CHECKER_DIFFERS}", file.display()));
                }
            }
            if let Some(test) = test.filter(|test| tries == 0 && is_left_out(test, &result.outcome)) {
                // This is no error, because a fixture or a file has a result only if it fails.
                let remedy = "if it is a test that is gone or renamed, remove this file";
                console.print_warning(&format!("{}: {test} has no result; {remedy}", file.display()));
            }
            let failure = result.outcome.failure().filter(|it| test.is_none() || !is_injected(&it.evidence));
            if let Some(failure) = failure.filter(|failure| self.expected.as_ref() != Some(&failure.property)) {
                let is_same = self.was.as_ref().is_none_or(|was| was.recurs_as(&failure));
                let Failure { property, kind, .. } = failure;
                let now = if is_same {
                    CorpusStatus::Broken { property, kind }
                } else {
                    CorpusStatus::Other { property, kind }
                };
                return Ok((was, Some(now)));
            }
            tries += 1;
            events += result.outcome.events;
        }
        let broke_in = self.scenario.broke_in;
        Ok((was, Some(CorpusStatus::NotReproduced { tries: tries - 1, broke_in })))
    }
}
