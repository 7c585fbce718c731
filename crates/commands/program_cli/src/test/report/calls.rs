//! The sentences about broken calls that all reports share.

use seedstorm_application::large_suite::Extent;
use seedstorm_base::shorten::some_of;
use seedstorm_campaign::campaign::{CoverageGap, ScenarioResults};
use seedstorm_cli::report::terminal::{count, plural, visible};
use seedstorm_oracle::history::JointCoverage;
use seedstorm_oracle::results::{AttemptEnd, CallResults, Gap, Unjudged, WriteRoute};

use crate::accept::AcceptState;
use crate::test::call_summary::{CallCounts, has_no_point};
use crate::test::calls::Workload;
use crate::test::finding_groups::FindingGroup;
use crate::test::results::SuiteResults;

const MORE_TIME: &str = "allow more time with --for, or divide the work with --shard";

pub(super) const MAY_FIND_MORE: &str = "the findings so far are accepted, but the search has not finished, so the next \
    command may find more; repeat --accept-all with a longer --for";

pub(super) fn violations(scenario: &ScenarioResults) -> Vec<FindingGroup<'_>> {
    FindingGroup::of_violations(&SuiteResults::of(scenario).new_call_findings())
}

pub(super) fn unconfirmed(scenario: &ScenarioResults) -> Vec<FindingGroup<'_>> {
    let mut findings = SuiteResults::of(scenario).unconfirmed_call_findings();
    findings.sort_by_key(|finding| finding.identity());
    FindingGroup::of_violations(&findings)
}

pub(super) fn warnings(scenario: &ScenarioResults) -> Vec<FindingGroup<'_>> {
    FindingGroup::of_warnings(&SuiteResults::of(scenario).new_call_findings())
}

/// Whether any call has been broken in a run that could be judged.
pub(crate) fn has_attempts(scenario: &ScenarioResults) -> bool {
    SuiteResults::of(scenario)
        .calls
        .as_ref()
        .map(CallCounts::of)
        .is_some_and(|counts| counts.attempts > counts.inconclusive)
}

/// The names of the accepted findings that have occurred.
pub(super) fn accepted(scenario: &ScenarioResults) -> Vec<&str> {
    let mut names = Vec::new();
    for entry in &SuiteResults::of(scenario).accept {
        if entry.state == AcceptState::Occurs {
            names.push(entry.name.as_str());
        }
    }
    names
}

/// What follows a verdict if there are findings that do not change it.
pub(super) fn other_findings(scenario: &ScenarioResults) -> String {
    let part = |n: usize, what| if n == 0 { String::new() } else { format!("; {}", plural(n as u64, what)) };
    part(unconfirmed(scenario).len(), "unconfirmed violation")
        + &part(warnings(scenario).len() + SuiteResults::of(scenario).broad_entries().len(), "warning")
        + &part(accepted(scenario).len(), "accepted finding")
}

fn about(seconds: u64) -> String {
    let (unit, length) = match seconds {
        ..90 => ("second", 1),
        90..5400 => ("minute", 60),
        _ => ("hour", 3600),
    };
    format!("about {}", plural((seconds.saturating_add(length / 2) / length).max(1), unit))
}

/// What there is to test.
pub(crate) fn workload_text(Workload { tests, calls, runs }: Workload) -> String {
    let tests = if tests == 0 { String::new() } else { format!("{}; ", plural(tests, "test")) };
    // Pairs are not counted, so `--faults races` may have no runs.
    let runs = if runs == 0 { String::new() } else { format!(" in {}", plural(runs, "run")) };
    format!("{tests}{} to break{runs}", plural(calls, "call"))
}

/// Why there is no call to break.
pub(crate) fn why_no_point(calls: &CallResults) -> &'static str {
    match () {
        () if calls.gaps.contains(&Gap::InProcess) => "no test reaches a server over the network",
        () if calls.gaps.contains(&Gap::NoCalls) => "no service calls another one",
        () if matches!(calls.gaps[..], [Gap::FailedRun(_)]) => "the run that records the calls could not be finished",
        () => "see the notes",
    }
}

/// How far the calls had been tried when the time ran out, and what it takes to try the rest.
pub(super) fn incomplete_text(scenario: &ScenarioResults) -> Option<String> {
    if let Some(Extent::OutOfTime(last)) = &SuiteResults::of(scenario).extent {
        return Some(format!("the time sufficed only for the tests up to {last}; allow more with --for, or run fewer"));
    }
    let incomplete = SuiteResults::of(scenario).incomplete?;
    let Some(planned) = incomplete.planned_runs else {
        // Each shard would have to record them.
        return Some("the time ran out before all tests had run".to_owned());
    };
    if planned == 0 && scenario.tally.runs == 0 {
        return Some(
            "the time ran out before a seed had ended, so timing was not tested; allow more with --for".to_owned(),
        );
    }
    let left = incomplete.seconds_left.map(|left| format!("; the rest would take {}", about(left))).unwrap_or_default();
    let runs = format!("{} of {}", count(incomplete.runs), plural(planned, "run"));
    let checks = if incomplete.runs == planned { ", before all were checked" } else { "" };
    Some(format!("the time ran out after {runs} with a broken call{checks}{left}"))
}

/// What gets further than an incomplete command, in the order in which it is worth trying.
fn next_steps(scenario: &ScenarioResults) -> Vec<String> {
    let (Some(incomplete), Some(calls)) = (SuiteResults::of(scenario).incomplete, &SuiteResults::of(scenario).calls)
    else {
        return Vec::new();
    };
    let again = if incomplete.has_cache && SuiteResults::of(scenario).call_shards.is_none() {
        "run the same command again, which goes on from here with its cache, or nightly with --for 1h"
    } else {
        "allow more time, such as --for 1h in a nightly run"
    };
    let steps = [
        (calls.tests + calls.left_out_tests > 1, "select only the tests of the feature that you are changing"),
        (true, again),
        (
            incomplete.has_slow_tests && calls.tests > 0 || calls.gaps.contains(&Gap::InProcess),
            "write a short script of plain requests, as `seedstorm guide programs/local-servers` shows",
        ),
    ];
    let steps = steps.into_iter().filter(|(helps, _)| *helps).zip(1..);
    steps.map(|((_, step), number)| format!("next step {number}: {step}")).collect()
}

fn joint_text(JointCoverage { earlier_commands, changed_routes, runs, planned_runs }: JointCoverage) -> String {
    let first = match changed_routes {
        0 => String::new(),
        _ => format!(", with {} first", plural(changed_routes, "new or changed route")),
    };
    let together = match planned_runs {
        0 => String::new(),
        _ => format!(
            "; together they have made {} of {}, but only this command's runs are judged",
            count(runs),
            plural(planned_runs, "run")
        ),
    };
    format!("ordered by the results of {}{first}{together}", plural(earlier_commands.into(), "earlier command"))
}

/// The lines of a report that say how many calls were broken.
pub(super) fn coverage(scenario: &ScenarioResults) -> Vec<String> {
    coverage_of_routes(scenario)
        .into_iter()
        .chain(own_coverage(scenario))
        .chain(coverage_of_pairs(scenario))
        .chain(SuiteResults::of(scenario).joint_coverage.map(joint_text))
        .chain(SuiteResults::of(scenario).calls.iter().flat_map(judgement))
        .chain(next_steps(scenario))
        .collect()
}

/// A route as the list of those that were not judged has it.
pub(super) fn unjudged_name(route: &WriteRoute) -> String {
    if route.not_judged == Some(Unjudged::Refused) { route.with_statuses() } else { route.route.clone() }
}

/// How many write routes were judged, and a line for each reason why others were not.
fn judgement(calls: &CallResults) -> Vec<String> {
    let routes =
        |is_counted: fn(&WriteRoute) -> bool| calls.write_routes.iter().filter(|it| is_counted(it)).count() as u64;
    let (all, judged) = (routes(|_| true), routes(|route| route.not_judged.is_none()));
    let mut line = format!("judged {} of {}", count(judged), plural(all, "write route"));
    if let partly @ 1.. = routes(WriteRoute::is_at_least_partly_judged) - judged {
        line += &format!(", and {} partly", count(partly));
    }
    if let earlier @ 1.. = routes(|route| route.by_earlier_commands) {
        line += &format!(" ({} with the runs of earlier commands)", count(earlier));
    }
    if judged < all {
        line += if calls.unjudged_routes().keys().any(|why| why.is_partial()) {
            "; not fully judged:"
        } else {
            "; not judged:"
        };
    }
    let mut lines = Vec::from_iter((all > 0).then_some(line));
    for (why, routes) in calls.unjudged_routes() {
        let ([reason, remedy], names) = (why.words(), Vec::from_iter(routes.into_iter().map(unjudged_name)));
        lines.push(format!("  {}: {reason}; {remedy}", visible(&some_of(&names))));
    }
    lines
}

/// Names that the tests invent multiply the points, so routes and tests say more.
fn coverage_of_routes(scenario: &ScenarioResults) -> Option<String> {
    let calls = SuiteResults::of(scenario).calls.as_ref()?;
    let CallCounts { write_routes, tried_routes, .. } = Some(CallCounts::of(calls)).filter(|it| it.write_routes > 0)?;
    let routes = format!("{} of {}", count(tried_routes), plural(write_routes, "write route"));
    Some(match (calls.has_reference, calls.tests) {
        (true, 0) => format!("{routes} had a fault"),
        (true, tests) => format!("{routes} had a fault; {} of {} ran", count(tests), plural(tests, "test")),
        (false, tests) if calls.left_out_tests > 0 => format!(
            "{routes} had a fault; {} ran, and {} left out after earlier commands",
            plural(tests, "test"),
            if calls.left_out_tests == 1 {
                "1 was".to_owned()
            } else {
                format!("{} were", count(calls.left_out_tests))
            }
        ),
        (false, 0) => format!("{routes} had a fault; the rest of the tests may reach more"),
        (false, tests) => format!("{routes} had a fault; {} ran, and later ones may reach more", plural(tests, "test")),
    })
}

fn coverage_of_pairs(scenario: &ScenarioResults) -> Option<String> {
    let CallCounts { pairs, pairs_left, .. } =
        SuiteResults::of(scenario).calls.as_ref().map(CallCounts::of).filter(|it| it.pairs > 0)?;
    let all = format!("{} of requests", plural(pairs, "pair"));
    Some(match pairs_left {
        0 => format!("{all} raced"),
        _ if SuiteResults::of(scenario).call_shards.is_some() => {
            format!("{} of {all} raced", count(pairs - pairs_left))
        }
        _ => format!("{} of {all} raced, {} left; {MORE_TIME}", count(pairs - pairs_left), count(pairs_left)),
    })
}

const USE_CLUSTER: &str = "; the command listens on several ports, and no fault separates servers on one machine; if \
    it starts the nodes of a replicated store, test that with `seedstorm cluster`";

fn own_coverage(scenario: &ScenarioResults) -> Option<String> {
    let calls = SuiteResults::of(scenario).calls.as_ref()?;
    let CallCounts { points, remaining, attempts, inconclusive, excused, missing, last_pass, .. } =
        CallCounts::of(calls);
    if has_no_point(calls) {
        let rest = if scenario.missing.contains(&CoverageGap::AnyCall) { "" } else { ", so only timing was tested" };
        let has_cluster = scenario.tally.suite.as_ref().is_some_and(|suite| suite.has_several_servers);
        let advice = if has_cluster { USE_CLUSTER } else { "" };
        return Some(format!("no call to break{rest}: {}{advice}", why_no_point(calls)));
    }
    if points == 0 {
        return Some(format!("0 injection points tried; {} ran", plural(calls.tests, "test")));
    }
    let tried = calls.points.iter().filter(|point| point.attempts.iter().any(|it| it.end != AttemptEnd::NotTried));
    let tried = tried.count() + calls.points.iter().filter(|point| point.attempts.is_empty()).count();
    let mut line = format!("{} of {} tried", count(tried as u64), plural(points, "injection point"));
    if !calls.has_reference {
        line += " in the part of the suite that was recorded";
    }
    if excused > 0 {
        line += &format!("; ignored {} from injected errors", plural(excused, "test failure"));
    }
    if inconclusive > 0 {
        let or_else = if calls.unconfirmed.is_empty() { "" } else { " or are unconfirmed" };
        line += &format!("; {} of {} gave no verdict{or_else}", count(inconclusive), plural(attempts, "run"));
    }
    if remaining > 0 && SuiteResults::of(scenario).incomplete.is_none() {
        // Otherwise an interrupt or --fail-fast has ended the command.
        let remedy = if SuiteResults::of(scenario).call_shards.is_some() {
            ": `merge` combines the results of all shards"
        } else {
            ""
        };
        let verb = if missing == 1 { "remains" } else { "remain" };
        line += &format!("; {} of {} {verb}{remedy}", count(missing), plural(attempts + missing, "run"));
    } else if remaining == 0 && last_pass > 0 {
        line += &format!("; left out {} of the last pass, which rarely finds more", plural(last_pass, "run"));
    }
    Some(line)
}
