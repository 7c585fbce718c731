//! The properties of the planner, checked on seeded fake suites, and examples of its order.

use std::collections::BTreeSet;

use seedstorm_oracle::history::History;
use seedstorm_oracle::results::{CallFinding, CallResults, WriteRoute};

use super::fake::{Command, FakeAttempt, FakeSuite, Truth};
use super::*;
use crate::test::call_summary::{CallCounts, Incomplete, merge};
use crate::test::calls::ledger::Closed;
use crate::test::calls::work::{Certainty, Dismissal};

const ALONE: (u64, u64) = (0, 1);

/// In the first seed, a confirmation ends after the recording, and after the finding that it has relied on is
/// dismissed. In the second, only the last pass judges a route. In the third, it repeats the warning of a reduced walk.
const RARE: [u64; 3] = [39_717, 2_199, 14_409];

/// `SEEDSTORM_TEST_SCALE=100` checks 100,000.
fn suites() -> impl Iterator<Item = (u64, FakeSuite, usize)> {
    let scale: u64 = std::env::var("SEEDSTORM_TEST_SCALE").map_or(1, |scale| scale.parse().unwrap());
    (0..1_000 * scale).chain(RARE).map(|seed| (seed, FakeSuite::draw(seed), [1, 1, 2, 2, 3, 4, 8][seed as usize % 7]))
}

fn results(command: &Command<'_>) -> CallResults {
    command.planner.ledger.results()
}

/// An instant during the first command, which depends on the seed.
fn limit(suite: &FakeSuite, workers: usize, seed: u64) -> u64 {
    Command::new(suite, workers, ALONE, History::default()).run(u64::MAX).now * (seed % 23) / 22
}

/// A command that has not begun. If the suite has a history, a stopped command has come before.
fn command(suite: &FakeSuite, workers: usize, seed: u64) -> Command<'_> {
    let earlier = FakeSuite { has_changed: false, ..suite.clone() };
    let first = || Command::new(&earlier, workers, ALONE, History::default()).run(limit(suite, workers, seed / 23));
    let history = suite.has_history.then(|| first().planner.ledger.summary().history);
    Command::new(suite, workers, ALONE, history.unwrap_or_default())
}

fn stopped(suite: &FakeSuite, workers: usize, seed: u64) -> Command<'_> {
    command(suite, workers, seed).run(limit(suite, workers, seed))
}

fn has(findings: &[CallFinding], finding: &CallFinding) -> bool {
    findings.iter().any(|it| it.identity() == finding.identity())
}

/// Whether all attempts with this finding show it only with a part of the suite.
fn is_explained(suite: &FakeSuite, finding: &CallFinding) -> bool {
    suite.attempts.iter().any(|it| it.truth == Truth::Explained && it.finding(0).identity() == finding.identity())
}

/// Whether a complete search has a finding from this attempt.
fn is_found(attempt: &FakeAttempt) -> bool {
    match attempt.truth {
        Truth::Nothing | Truth::Flaky | Truth::Aborted | Truth::Explained => false,
        Truth::NeedsLastPass => attempt.is_in_whole && !attempt.kind.is_pair(),
        _ => true,
    }
}

#[test]
fn more_time_loses_no_attempt_and_no_violation() {
    for (seed, suite, workers) in suites() {
        let (mut command, mut before) = (command(&suite, workers, seed), CallResults::default());
        // The planner does not know the limit, so each instant is the end of a shorter command.
        while command.step(u64::MAX) {
            let now = results(&command);
            let (earlier, later) = (CallCounts::of(&before), CallCounts::of(&now));
            // The complete search takes the place of a reduced walk, whose last pass may have had other attempts.
            let is_replaced = suite.has_history && command.planner.has_only_last_pass();
            let has_grown = later.attempts >= earlier.attempts && later.tried_routes >= earlier.tried_routes;
            assert!(has_grown || is_replaced, "seed {seed}");
            for finding in &before.findings {
                let is_only_reduced = |it: &FakeAttempt| {
                    it.truth == Truth::NeedsLastPass && !is_found(it) && it.finding(0).identity() == finding.identity()
                };
                let may_go = is_explained(&suite, finding) || is_replaced && suite.attempts.iter().any(is_only_reduced);
                assert!(has(&now.findings, finding) || may_go, "seed {seed}: {finding:?}");
            }
            before = now;
        }
        assert!(command.planner.is_done(), "seed {seed}: work is left that no worker gets");
    }
}

#[test]
fn a_repeated_command_never_judges_fewer_routes() {
    let mut reduced_walks = 0;
    for (seed, suite, workers) in suites() {
        let (limit, mut history, mut before) = (limit(&suite, workers, seed), History::default(), [0, 0]);
        for divisor in [1, 1, 3, 1] {
            let summary = Command::new(&suite, workers, ALONE, history).run(limit / divisor).planner.ledger.summary();
            let count =
                |counts: fn(&WriteRoute) -> bool| summary.results.write_routes.iter().filter(|it| counts(it)).count();
            let now = [count(|it| it.not_judged.is_none()), count(WriteRoute::is_at_least_partly_judged)];
            assert!(now[0] >= before[0] && now[1] >= before[1], "seed {seed}: {before:?}, then {now:?}");
            reduced_walks += summary.results.left_out_tests.min(1);
            (history, before) = (summary.history, now);
        }
    }
    assert!(reduced_walks > 100);
}

#[test]
fn each_finding_is_announced_and_then_confirmed_dismissed_or_left_unconfirmed() {
    for (seed, suite, workers) in suites() {
        let command = stopped(&suite, workers, seed);
        let results = results(&command);
        for shown in &command.shown {
            let is_told = |it: &Event| matches!(it, Event::Found(found, _) if found.identity() == shown.identity());
            assert!(command.events.iter().any(is_told), "seed {seed}: {shown:?}");
        }
        for (place, event) in command.events.iter().enumerate() {
            let Event::Found(found, certainty) = event else { continue };
            let is_dismissal =
                |it: &Event| matches!(it, Event::Dismissed(other, _) if other.identity() == found.identity());
            let is_dismissed = command.events[place..].iter().any(is_dismissal);
            let may_be_open = *certainty == Certainty::Suspected || is_explained(&suite, found);
            let is_kept = has(&results.findings, found) || may_be_open && has(&results.unconfirmed, found);
            assert!(is_kept || is_dismissed, "seed {seed}: {found:?}");
        }
        for (id, observation, closed) in command.planner.ledger.fates() {
            let is_real = is_found(&suite.attempts[id as usize]) || suite.attempts[id as usize].truth == Truth::Aborted;
            // A suspicion of a reduced walk gives way to an equal one of the complete search.
            let is_renewed = observation.certainty == Certainty::Suspected && results.has_equal(&observation.finding);
            let is_lost = match closed {
                Some(Closed::Dismissed(Dismissal::LaterTests)) => !(suite.has_history && is_renewed),
                _ => matches!(closed, Some(Closed::Dismissed(_))),
            };
            assert!(!is_real || !is_lost, "seed {seed}: {observation:?}");
        }
    }
}

#[test]
fn a_complete_search_finds_all_with_any_history_and_any_number_of_workers_and_shards() {
    for (seed, suite, workers) in suites() {
        let complete =
            |workers, shard| results(&Command::new(&suite, workers, shard, History::default()).run(u64::MAX));
        let alone = complete(1, ALONE);
        let identities = |all| BTreeSet::from_iter(<[CallFinding]>::iter(all).map(CallFinding::identity));
        let repeated = results(&command(&suite, workers, seed).run(u64::MAX));
        assert_eq!(identities(&repeated.findings), identities(&alone.findings), "seed {seed}");
        assert_eq!(complete(workers + 1, ALONE).findings, alone.findings, "seed {seed}");
        let (shards, mut merged) = (2 + seed % 3, None);
        assert!((0..shards).all(|shard| merge(&mut merged, Some(complete(workers, (shard, shards))))), "seed {seed}");
        let merged = merged.unwrap();
        assert_eq!((&merged.findings, CallCounts::of(&merged).missing), (&alone.findings, 0), "seed {seed}");

        let planted: Vec<CallFinding> =
            suite.attempts.iter().filter(|it| is_found(it)).map(|it| it.finding(0)).collect();
        assert_eq!(identities(&alone.findings), identities(&planted), "seed {seed}");
        let is_aborted = suite.attempts.iter().any(|it| it.truth == Truth::Aborted);
        assert!((alone.unconfirmed.is_empty() || is_aborted) && CallCounts::of(&alone).last_pass == 0, "seed {seed}");
    }
}

#[test]
fn an_interrupt_gives_a_verdict_that_counts_as_the_progress_does() {
    for (seed, suite, workers) in suites() {
        let command = stopped(&suite, workers, seed);
        let (results, progress) = (results(&command), command.planner.ledger.progress());
        let counts = CallCounts::of(&results);
        assert_eq!(progress.made + counts.pairs - counts.pairs_left, counts.attempts, "seed {seed}");
        assert_eq!(progress.planned - progress.made, counts.missing, "seed {seed}");
        assert_eq!(progress.is_recording, !results.has_reference, "seed {seed}");
        let incomplete = Incomplete::of(&results, [progress.made, progress.planned, progress.left], Duration::ZERO);
        assert!(incomplete.is_some() || results.has_reference && counts.missing == 0, "seed {seed}");
        for (_, observation, closed) in command.planner.ledger.fates() {
            assert!(closed.is_some() || results.has_equal(&observation.finding), "seed {seed}: {observation:?}");
        }
    }
}

/// A suite of three tests with this many requests each. The first has attempts 0 to 2, and the second 3 to 5.
fn example(requests: usize, truth: Truth) -> FakeSuite {
    let attempt = |id: u64| FakeAttempt {
        id,
        route: id as usize / 3,
        test: id as usize / 3,
        kind: [Kind::First, Kind::Further, Kind::Pair][id as usize % 3],
        is_early: true,
        is_in_whole: true,
        truth: if id == 0 { truth } else { Truth::Nothing },
        seconds: 1,
    };
    let (tests, attempts) = (vec![(1, requests); 3], (0..6).map(attempt).collect());
    FakeSuite { tests, attempts, seconds_of_seed: 1, ..FakeSuite::default() }
}

/// The first work of one worker. An earlier command has had two seconds.
fn order(suite: &FakeSuite, count: usize) -> String {
    let name = |work: &(Option<u64>, Option<Check>)| match *work {
        (None, _) => "walk".to_owned(),
        (Some(_), None) => "seed".to_owned(),
        (Some(id), Some(Check::Screen)) => id.to_string(),
        (Some(id), Some(check)) => format!("{check:?}{id}"),
    };
    let earlier = Command::new(suite, 1, ALONE, History::default()).run(if suite.has_history { 2 } else { 0 });
    let command = Command::new(suite, 1, ALONE, earlier.planner.ledger.summary().history);
    Vec::from_iter(command.run(u64::MAX).order.iter().take(count).map(name)).join(" ")
}

#[test]
fn each_route_gets_its_first_attempt_on_the_way_and_then_the_kinds_share_the_time() {
    assert_eq!(order(&example(1, Truth::Nothing), 11), "walk 0 walk 3 walk seed 1 2 4 seed 5");
}

#[test]
fn the_first_races_of_a_route_come_on_the_way_too() {
    let mut suite = example(1, Truth::Nothing);
    suite.attempts[2].kind = Kind::FirstPair;
    assert_eq!(order(&suite, 6), "walk 0 2 walk 3 walk");
}

#[test]
fn the_first_violation_is_confirmed_as_soon_as_enough_is_recorded() {
    assert_eq!(order(&example(50, Truth::Violation), 4), "walk 0 Confirm0 walk");
    assert_eq!(order(&example(1, Truth::Violation), 6), "walk 0 walk walk Confirm0 3");
}

#[test]
fn a_failing_test_calls_for_a_seed_at_once() {
    assert_eq!(order(&FakeSuite { failing_test: Some(0), ..example(1, Truth::Nothing) }, 4), "walk seed 0 walk");
}

#[test]
fn a_first_attempt_that_an_earlier_command_has_made_gives_way_to_one_untried_attempt() {
    assert_eq!(order(&FakeSuite { has_history: true, ..example(1, Truth::Nothing) }, 4), "walk 1 walk 3");
}

#[test]
fn a_complete_shard_does_not_take_over_what_earlier_commands_have_judged() {
    let mut suite = example(1, Truth::Nothing);
    let complete =
        |suite: &FakeSuite, history| Command::new(suite, 1, (0, 2), history).run(u64::MAX).planner.ledger.summary();
    let first = complete(&suite, History::default());
    assert!(first.results.write_routes[0].is_at_least_partly_judged());
    suite.attempts.iter_mut().for_each(|attempt| attempt.truth = Truth::Flaky);
    assert!(!complete(&suite, first.history).results.write_routes[0].is_at_least_partly_judged());
}
