//! The sentence that says what a gap is, and what the user can do about it.

use std::fmt;

use seedstorm_model::orchestrator::{AssertionKind, Untested};

use super::CoverageGap;
use crate::campaign::seen;

const NO_CHECK: &str = "no invariant was evaluated in any run; add clients or faults, or name what to check under \
    \"never\", \"sometimes\" or \"checks\"";

const NO_WORKLOAD: &str = "no invariant was evaluated in any run; clients send requests only if the scenario has a \
    \"workload\"";

const NO_SHARD: &str = "a shard's results are missing, or it stopped early";

const NO_CONNECTION: &str = "no two services ever connected, so network faults did nothing; check that the tests \
    are not skipped, or list the other kinds under \"faults\"; for a server that a test starts as another process, \
    give \"delay\" the shape \"loopback\"";

const NOT_ABORTED: &str = "fix it, leave it out, or let the runner go on after it";

fn why_untested(command: &str, why: &Untested) -> String {
    let reason = match why {
        Untested::NoTests => return format!("{why}: check the arguments and the working directory of `{command}`"),
        Untested::Aborted => return format!("{why}: it is accepted, but stops `{command}`; {NOT_ABORTED}"),
        Untested::AllSkipped(reason) if reason.is_empty() => "the runner gave no reason",
        Untested::AllSkipped(reason) => reason,
    };
    format!("every test was skipped: {reason}; check that `{command}` gets the variables and services that it needs")
}

fn why_missing(kind: AssertionKind, reached: u64) -> &'static str {
    match (kind, reached) {
        (AssertionKind::Test, _) => "a test never passed",
        (_, 0) => "an assertion was never reached",
        _ => "a \"sometimes\" assertion was never true",
    }
}

fn why_empty(runs: u64, empty: u64, excused: u64) -> String {
    let advice = if empty == runs {
        "make clients send requests (\"workload\": {\"clients\": 3, \"ops\": 100}), or if they do, \
         configure fewer faults"
    } else {
        "configure fewer faults"
    };
    let which = if runs == 1 { "the only run".to_owned() } else { format!("more than half of the {runs} runs") };
    format!(
        "{which} tested nothing: {empty} without progress before the faults stopped, {excused} with too few healthy \
         nodes left for a quorum; {advice}"
    )
}

impl fmt::Display for CoverageGap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Fault { kind, planned: 0, .. } => write!(f, "{kind} is configured, but no seed planned one"),
            Self::Fault { kind, planned, attempted, suppressed } => write!(
                f,
                "{kind} is configured and never took effect: {planned} planned, {attempted} attempted, \
                 {suppressed} suppressed by a budget"
            ),
            Self::Point { name, reached: 0 } => {
                write!(f, "the fault point {name:?} was never reached; does the code have one of this name?")
            }
            Self::Point { name, .. } => write!(f, "the fault point {name:?} was reached, but never hit"),
            Self::Property { name, after } if after.is_empty() => write!(f, "{name} was only checked vacuously"),
            Self::Property { name, after } => {
                write!(f, "{name} was only checked vacuously, although {after} was reported")
            }
            Self::Situation { fact } => write!(
                f,
                "{fact} was never reported, but should be in some run; if that is intended, \
                 list the facts to expect in the scenario: \"sometimes\": […]"
            ),
            Self::Violation { property } => write!(f, "{property} should be violated in some run, but never was"),
            Self::Seeds { from, to } => write!(f, "seeds {from} to {} were requested but not run: {NO_SHARD}", to - 1),
            Self::Runs { runs: 0, .. } => write!(f, "no seed was run"),
            Self::Runs { runs, empty, excused } => f.write_str(&why_empty(*runs, *empty, *excused)),
            Self::Unusual { what, now, usual } => write!(
                f,
                "{}: {now}, usually {usual}; if that is intended, measure again: gate … --save-frequencies",
                seen::phrase(what)
            ),
            Self::Operation { name, fail, info } => write!(
                f,
                "no {name} succeeded: {fail} failed, and the outcome of {info} is unknown; fix the client or the \
                 server, or leave this operation out of the workload"
            ),
            Self::Verdict { name } => write!(f, "{name} never had a verdict: its result was unknown every time"),
            Self::Assertion { name, kind, reached } => write!(f, "{}: {name}", why_missing(*kind, *reached)),
            Self::Connection => f.write_str(NO_CONNECTION),
            Self::Tests { command, why } => f.write_str(&why_untested(command, why)),
            Self::AnyCheck => f.write_str(NO_CHECK),
            Self::Workload => f.write_str(NO_WORKLOAD),
            Self::Served { succeeded, operations } => write!(
                f,
                "only {succeeded} of {operations} operations succeeded; if most do with --faults none, the store stops \
                 serving while a single node is cut off or down, and otherwise it needs a longer workload.timeout"
            ),
            Self::AnyCall => f.write_str("there is no call to break; --faults timing needs none"),
            Self::AnyAttempt => f.write_str("the time ran out before a call was broken; allow more with --for"),
            Self::Calls { points } => write!(f, "injection points that were not tried: {points}; {NO_SHARD}"),
            Self::Bug { name, needs, scenario, seeds } => {
                write!(f, "the injected bug {name} was not found; try {scenario} with --seeds {seeds}")?;
                if needs.is_empty() {
                    Ok(())
                } else {
                    write!(f, ", or write a scenario with what the bug needs: {needs}")
                }
            }
        }
    }
}
