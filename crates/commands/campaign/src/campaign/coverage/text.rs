//! The sentence that says what a gap is, and what the user can do about it.

use std::fmt;

use seedstorm_base::shorten::some_of;
use seedstorm_model::orchestrator::{AssertionKind, Untested};

use super::CoverageGap;
use crate::campaign::seen;

const NO_CHECK: &str = "no invariant was evaluated in any run";

const NO_SHARD: &str = "a shard's results are missing, or it stopped early";

const NO_CONNECTION: &str = "; check that the tests are not skipped, or list the other kinds under \"faults\"; for a \
    server that a test starts as another process, give \"delay\" the shape \"loopback\"";

/// The sentence about a gap.
pub struct GapWords {
    /// What is missing, in the few words that a verdict has room for.
    pub what: String,
    /// The rest of the sentence, with its first punctuation mark.
    pub rest: String,
}

fn words(what: impl ToString, rest: impl ToString) -> GapWords {
    GapWords { what: what.to_string(), rest: rest.to_string() }
}

fn why_untested(command: &str, why: &Untested) -> GapWords {
    let reason = match why {
        Untested::NoTests => {
            return words(why, format!(": check the arguments and the working directory of `{command}`"));
        }
        Untested::Aborted => {
            let rest = format!(
                ": it is accepted, but stops `{command}`; fix it, leave it out, or let the runner go on after it"
            );
            return words(why, rest);
        }
        Untested::AllSkipped(reason) if reason.is_empty() => "the runner gave no reason",
        Untested::AllSkipped(reason) => reason,
    };
    let rest = format!(": {reason}; check that `{command}` gets the variables and services that it needs");
    words("every test was skipped", rest)
}

fn why_missing(kind: AssertionKind, reached: u64) -> &'static str {
    match (kind, reached) {
        (AssertionKind::Test, _) => "a test never passed",
        (_, 0) => "an assertion was never reached",
        _ => "a \"sometimes\" assertion was never true",
    }
}

fn why_empty(runs: u64, empty: u64, excused: u64) -> GapWords {
    let advice = if empty == runs {
        "make clients send requests (\"workload\": {\"clients\": 3, \"ops\": 100}), or if they do, \
         configure fewer faults"
    } else {
        "configure fewer faults"
    };
    let which = if runs == 1 { "the only run".to_owned() } else { format!("more than half of the {runs} runs") };
    let rest = format!(
        ": {empty} without progress before the faults stopped, {excused} with too few healthy nodes left for a \
         quorum; {advice}"
    );
    words(format!("{which} tested nothing"), rest)
}

impl CoverageGap {
    /// Says what is missing, and what to do about it.
    #[must_use]
    // Long function: it is one table of sentences.
    pub fn words(&self) -> GapWords {
        match self {
            Self::Fault { kind, planned: 0, .. } => words(format!("{kind} is configured, but no seed planned one"), ""),
            Self::Fault { kind, planned, attempted, suppressed } => words(
                format!("{kind} is configured and never took effect"),
                format!(": {planned} planned, {attempted} attempted, {suppressed} suppressed by a budget"),
            ),
            Self::Point { name, reached: 0 } => {
                words(format!("the fault point {name:?} was never reached"), "; does the code have one of this name?")
            }
            Self::Point { name, .. } => words(format!("the fault point {name:?} was reached, but never hit"), ""),
            Self::Property { name, after } if after.is_empty() => {
                words(format!("{name} was only checked vacuously"), "")
            }
            Self::Property { name, after } => {
                words(format!("{name} was only checked vacuously, although {after} was reported"), "")
            }
            Self::Situation { fact } => words(
                format!("{fact} was never reported, but should be in some run"),
                "; if that is intended, list the facts to expect in the scenario: \"sometimes\": […]",
            ),
            Self::Violation { property } => {
                words(format!("{property} should be violated in some run, but never was"), "")
            }
            Self::Seeds { from, to } => {
                words(format!("seeds {from} to {} were requested but not run", to - 1), format!(": {NO_SHARD}"))
            }
            Self::Runs { runs: 0, .. } => words("no seed was run", ""),
            Self::Runs { runs, empty, excused } => why_empty(*runs, *empty, *excused),
            Self::Unusual { what, now, usual } => words(
                seen::phrase(what),
                format!(": {now}, usually {usual}; if that is intended, measure again: gate … --save-frequencies"),
            ),
            Self::Operation { name, fail, info } => words(
                format!("no {name} succeeded"),
                format!(
                    ": {fail} failed, and the outcome of {info} is unknown; fix the client or the server, or leave this \
                     operation out of the workload"
                ),
            ),
            Self::Verdict { name } => {
                words(format!("{name} never had a verdict"), ": its result was unknown every time")
            }
            Self::Assertion { name, kind, reached } => words(why_missing(*kind, *reached), format!(": {name}")),
            Self::Connection => words("no two services ever connected, so network faults did nothing", NO_CONNECTION),
            Self::Tests { command, why } => why_untested(command, why),
            Self::AnyCheck => words(
                NO_CHECK,
                "; add clients or faults, or name what to check under \"never\", \"sometimes\" or \"checks\"",
            ),
            Self::Workload => words(NO_CHECK, "; clients send requests only if the scenario has a \"workload\""),
            Self::Replication { nodes: [one, other] } => words(
                "the nodes are not connected".to_owned(),
                format!(
                    ": {one} and {other} acknowledge writes, and never get those of each other; check how they join"
                ),
            ),
            Self::Served { succeeded, operations } => words(
                format!("only {succeeded} of {operations} operations succeeded"),
                "; if most do with --faults none, the store stops serving while a single node is cut off or down, and \
                 otherwise it needs a longer workload.timeout",
            ),
            Self::OwnOperations { succeeded, operations } => words(
                format!("only {succeeded} of {operations} operations succeeded"),
                "; look at the answers with `run --history FILE.jsonl`, and if a refusal is a correct result, let the \
                 client report it as \"done\"",
            ),
            Self::AnyCall => words("there is no call to break", "; --faults timing needs none"),
            Self::AnyPair => words("there is no pair of requests to race", "; leave out --faults races"),
            Self::AnyWrite { routes } => words(
                "no request that should write has any effect",
                format!(
                    ": {}; check the credentials and the data of the tests, or use --faults timing if they only test refusals",
                    some_of(routes)
                ),
            ),
            Self::AnyAttempt => words("the time ran out before a call was broken", "; allow more with --for"),
            Self::Unexamined { tests } => words(
                "tests have failed without any fault",
                format!(": {}; allow more time with --for to examine them", tests.join(", ")),
            ),
            Self::Calls { points } => words("injection points that were not tried", format!(": {points}; {NO_SHARD}")),
            Self::Bug { name, needs, scenario, seeds } => {
                let mut rest = format!("; try {scenario} with --seeds {seeds}");
                if !needs.is_empty() {
                    rest += &format!(", or write a scenario with what the bug needs: {needs}");
                }
                words(format!("the injected bug {name} was not found"), rest)
            }
        }
    }
}

impl fmt::Display for CoverageGap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let GapWords { what, rest } = self.words();
        write!(f, "{what}{rest}")
    }
}
