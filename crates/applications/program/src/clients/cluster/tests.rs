//! The whole test of a store, from its trial run to the end of a run, on the [fake](super::fake).

use std::collections::BTreeSet;

use seedstorm_application::cluster::{FAILED_OVER, Harm, LeaderRule, NODE_REJOINED, NODE_REMOVED};
use seedstorm_application::event::Presence;
use seedstorm_base::time::Span;
use seedstorm_model::failure::Exit;
use serde_json::{Value, json};

use super::fake::run::{Fate, Run, Test};
use super::fake::{Routing, Traits};

const HANGS: [Fate; 2] = [Fate::Hangs { has_effect: true }, Fate::Hangs { has_effect: false }];

/// A store like one with Raft.
fn elects_in(seconds: u64) -> Traits {
    Traits { failover: Some(Span::secs(seconds)), forwards: true, ..Traits::default() }
}

/// A store like Redis with Sentinel.
fn asynchronous(routing: Routing) -> Traits {
    Traits { failover: Some(Span::secs(8)), is_asynchronous: true, routing, ..Traits::default() }
}

fn rehearsed(traits: Traits) -> Test {
    Test::rehearsed(traits, &Value::Null).unwrap()
}

fn promising(traits: Traits, failover: &str) -> Run {
    Test::rehearsed(traits, &json!({ "failover": failover })).unwrap().first_seed()
}

/// For each cut of the rehearsal, the whole seconds of its failover, or `None` if there was none.
fn failovers(test: &Test) -> Vec<Option<u64>> {
    let served = test.rehearsal().cuts.into_iter().map(|cut| cut.served.filter(|probe| probe.is_failover));
    served.map(|probe| Some(probe?.after.0 / Span::secs(1).0)).collect()
}

#[track_caller]
fn assert_holds(run: &mut Run) {
    let ending = run.finish();
    assert!(ending.acknowledged > 0 && ending.lost == 0 && ending.notes.is_empty(), "{ending:?}");
    assert!(run.violation.is_none(), "{:?}", run.violation);
}

fn count(run: &Run, fact: &str) -> usize {
    run.facts.iter().filter(|name| *name == fact).count()
}

#[test]
fn a_fixed_primary_is_indispensable_and_breaks_only_a_promise() {
    let test = rehearsed(Traits::default());
    let known = test.rehearsal();
    assert_eq!((known.indispensable(), &known.leader), (vec!["a"], &Some(LeaderRule::Writes)));
    assert!(known.all_read && known.failover_time().is_none() && !known.chooses_server);
    assert_holds(&mut test.first_seed());
    let violation = promising(Traits::default(), "5s").violation.unwrap();
    assert_eq!(violation.evidence.get("missing"), Some("service without a within 5s"));
    assert_eq!(violation.evidence.get("last answers"), Some("b: Failed; c: Failed"));
}

#[test]
fn a_slow_failover_is_waited_for_and_timed() {
    let test = rehearsed(elects_in(40));
    assert!(matches!(failovers(&test)[..], [Some(40 | 41), None, None]), "{:?}", test.rehearsal());
    assert!(test.rehearsal().serves_without_each() && test.rehearsal().recovery_time() >= Span::secs(80));
    let mut run = test.first_seed();
    assert_eq!(count(&run, FAILED_OVER), 1);
    assert_holds(&mut run);
    assert!(promising(elects_in(40), "30s").violation.is_some() && promising(elects_in(40), "45s").violation.is_none());
}

#[test]
fn the_first_seed_finds_the_writes_that_a_deposed_primary_loses_with_any_client() {
    for routing in [Routing::AsAsked, Routing::ToLeader] {
        let test = rehearsed(asynchronous(routing));
        assert_eq!(test.rehearsal().chooses_server, routing == Routing::ToLeader);
        assert!(matches!(failovers(&test)[..], [Some(8 | 9), None, None]), "{:?}", test.rehearsal());
        let ending = test.first_seed().finish();
        assert!(ending.lost > 0, "{routing:?}: {ending:?}");
    }
    assert_eq!(rehearsed(asynchronous(Routing::AsAsked)).rehearsal().cuts[0].harm, Some(Harm::LostWrite));
}

#[test]
fn a_driver_that_stays_with_the_old_primary_breaks_no_promise() {
    let run = promising(asynchronous(Routing::ToLeader), "15s");
    assert_eq!((count(&run, FAILED_OVER), run.violation), (1, None));
    assert!(promising(asynchronous(Routing::ToLeader), "6s").violation.is_some());
}

#[test]
fn a_driver_that_chooses_at_random_sees_one_failover_and_judges_no_single_node() {
    let traits = Traits { routing: Routing::AtRandom, ..elects_in(2) };
    let test = rehearsed(traits.clone());
    let known = test.rehearsal();
    assert!(known.chooses_server && !known.all_read && known.readers.is_empty() && known.idle.is_empty());
    assert!(matches!(failovers(&test)[..], [Some(2..), None, None]), "{known:?}");
    assert_holds(&mut test.first_seed());
    assert!(rehearsed(Traits { never_joins: Some(2), ..traits }).rehearsal().idle.is_empty());
}

#[test]
fn a_shard_that_is_not_served_is_no_failover() {
    for routing in [Routing::AsAsked, Routing::AtRandom] {
        assert!(
            promising(Traits { is_sharded: true, routing, ..elects_in(1) }, "3s").violation.is_some(),
            "{routing:?}"
        );
    }
}

#[test]
fn a_node_that_never_joins_is_named() {
    let known = rehearsed(Traits { never_joins: Some(2), ..elects_in(1) }).rehearsal();
    assert_eq!((known.indispensable(), &known.idle[..]), (vec!["a", "b"], &["c".to_owned()][..]));
}

#[test]
fn a_dead_node_is_named_if_it_used_to_answer_and_otherwise_shows_in_the_last_cut() {
    let after_kill = |routing| {
        let mut run = rehearsed(Traits { never_rejoins: Some(2), routing, ..elects_in(1) }).calm_run(0);
        run.kill(2);
        run.load_for(Span::secs(2));
        run.finish()
    };
    let awaited = after_kill(Routing::AsAsked).awaited.unwrap();
    assert_eq!(awaited, "an answer to a read from c, as before the faults; last answers: c: Failed");
    assert!(after_kill(Routing::WithFallback).awaited.unwrap().starts_with("an answer to a read from c"));
    let ending = after_kill(Routing::ToLeader);
    assert!(ending.awaited.is_none() && ending.notes.contains("nothing was served without a"), "{ending:?}");
}

#[test]
fn a_replica_that_stays_behind_is_named_and_loses_nothing() {
    let ending =
        rehearsed(Traits { stays_behind: true, is_asynchronous: true, ..Traits::default() }).first_seed().finish();
    assert!(ending.lost == 0 && ending.notes.contains("long after the faults, b lacks"), "{ending:?}");
}

#[test]
fn a_large_value_that_is_acknowledged_and_cut_off_is_noticed() {
    let known = rehearsed(Traits { truncates_values: true, ..elects_in(1) }).rehearsal();
    assert!(known.loses_large_values && known.refusal_of_large_value.is_some());
}

#[test]
fn a_store_that_acknowledges_no_write_is_shown_with_each_answer() {
    let error = Test::rehearsed(Traits { never_joins: Some(0), ..Traits::default() }, &Value::Null).err().unwrap();
    assert!(
        ["no put could be read back", "a: put", "c: put", "=> Failed"].iter().all(|it| error.message.contains(it)),
        "{error}"
    );
}

fn members() -> Value {
    json!({ "membership": { "remove": "remove {name}", "add": "add {name}" } })
}

/// A run in which the last server is replaced by commands with these fates.
fn replacing(removals: &[Fate], additions: &[Fate]) -> Run {
    let mut test = Test::rehearsed(elects_in(1), &members()).unwrap();
    test.fates = [removals.to_vec(), additions.to_vec()];
    let mut run = test.calm_run(0);
    run.replace(&[2]).unwrap();
    run
}

#[test]
fn a_node_leaves_is_wiped_and_rejoins() {
    let mut run = replacing(&[Fate::Works], &[Fate::Works]);
    assert_eq!(run.replace(&[1]), Err("the previous change of membership has not ended"));
    run.load_for(Span::secs(1));
    assert!(count(&run, NODE_REMOVED) == 1 && run.wipes.is_empty() && run.presences[2] == Presence::Doubtful);
    run.load_for(Span::secs(2));
    assert!(count(&run, NODE_REJOINED) == 1 && run.wipes == [(2, true)] && run.presences[2] == Presence::Member);
    assert_eq!(run.replace(&[0, 1, 2]), Err("no member would remain"));
    assert_holds(&mut run);
}

#[test]
fn a_removal_with_an_unknown_outcome_wipes_nothing_and_accuses_nobody() {
    for fate in [Fate::Fails, HANGS[0], HANGS[1]] {
        let mut run = replacing(&[fate], &[Fate::Works]);
        run.load_for(Span::secs(60));
        let ending = run.finish();
        assert!(
            run.wipes.is_empty() && run.presences[2] == Presence::Doubtful && run.is_member(2) == (fate != HANGS[0])
        );
        assert!(ending.awaited.is_none() && ending.notes.contains("not completed: c was not removed"), "{ending:?}");
    }
}

#[test]
fn a_node_that_is_not_added_again_gets_no_requests_and_a_warning() {
    let mut run = replacing(&[Fate::Works], &[Fate::Fails]);
    run.load_for(Span::secs(10));
    assert_eq!(run.presences[2], Presence::Absent);
    let ending = run.finish();
    assert!(ending.awaited.is_none() && ending.notes.contains("c was not added again: `--add` on"), "{ending:?}");
}

#[test]
fn a_node_may_exit_while_it_leaves_or_before_it_has_joined_but_not_crash() {
    let exits_after = |seconds, code, is_by_exception| {
        let mut run = replacing(&[Fate::Works], &[Fate::Works]);
        run.load_for(Span::secs(seconds));
        run.exit(2, code, is_by_exception);
        run.load_for(Span::secs(10));
        (run.finish().notes, run)
    };
    let (notes, run) = exits_after(1, 0, false);
    assert!(notes.is_empty() && run.violation.is_none() && count(&run, NODE_REJOINED) == 1, "{notes}");
    let (notes, run) = exits_after(2, 1, false);
    assert!(notes.contains("exited with an error while it left or joined") && run.violation.is_none(), "{notes}");
    for (seconds, code, is_by_exception) in [(1, 2, false), (2, 1, true), (30, 1, false)] {
        assert!(exits_after(seconds, code, is_by_exception).1.violation.is_some(), "{seconds} {code}");
    }
}

#[test]
fn the_rehearsal_refuses_commands_that_do_not_work() {
    let error =
        |remove, add| Test::with_fates(elects_in(1), &members(), [vec![remove], vec![add]]).err().unwrap().message;
    assert!(error(Fate::Fails, Fate::Works).contains("c was not removed"));
    assert!(error(Fate::Works, Fate::Fails).contains("c was not added again"));
    assert!(error(Fate::Works, Fate::Pretends).contains("c has not rejoined although the command has exited with 0"));
    assert!(error(Fate::Lies, Fate::Works).contains("while no node could reach another"));
}

#[test]
fn a_node_is_asked_to_remove_itself_only_after_the_others() {
    let mut test = Test::rehearsed(elects_in(1), &members()).unwrap();
    test.fates = [vec![Fate::Fails], vec![Fate::Works]];
    for (leaving, others) in [(0, [1, 2]), (1, [0, 2])] {
        let mut run = test.calm_run(0);
        run.replace(&[leaving]).unwrap();
        run.load_for(Span::secs(20));
        let before = run.asked.iter().take_while(|&&asked| asked != leaving).copied();
        assert!(run.asked.contains(&leaving) && BTreeSet::from_iter(before) == others.into(), "{:?}", run.asked);
    }
}

#[test]
fn a_node_that_may_found_a_new_store_is_never_removed() {
    let test = Test::rehearsed(Traits { founder: Some(1), ..elects_in(1) }, &members()).unwrap();
    assert_eq!(test.rehearsal().founders, ["b"]);
    assert_eq!(test.calm_run(0).replace(&[1]), Err("its target has no server that may be removed"));
    let unasked = Test::rehearsed(Traits { routing: Routing::ToLeader, ..elects_in(1) }, &members()).unwrap();
    assert_eq!(unasked.rehearsal().founders, ["a", "b"]);
}

#[test]
fn no_disk_is_wiped_before_its_removal_has_succeeded() {
    let mut test = Test::rehearsed(elects_in(1), &members()).unwrap();
    test.fates = [(); 2].map(|()| [[Fate::Works, Fate::Fails], HANGS].concat());
    let mut wipes = 0;
    for seed in 0..21 {
        let mut run = test.calm_run(seed);
        for round in seed..seed + 4 {
            let place = round as usize % 3;
            _ = run.replace(&[place, (place + 1) % 3][..=seed as usize % 2]);
            run.load_for(Span::ms(300 + 700 * (seed % 7)));
            run.kill(seed as usize % 3);
            run.load_for(Span::secs(4));
        }
        run.finish();
        assert!(run.wipes.iter().all(|&(_, was_removed)| was_removed), "seed {seed}: {:?}", run.wipes);
        wipes += run.wipes.len();
    }
    assert!(wipes > 10, "{wipes}");
}

/// A run in which failed servers are started again.
fn with_restarts() -> Run {
    Test::rehearsed(elects_in(1), &json!({ "restart_failed": true })).unwrap().calm_run(0)
}

#[test]
fn each_distinct_crash_counts_once_and_the_fourth_of_a_node_ends_the_run() {
    let mut run = with_restarts();
    for code in [2, 3, 2] {
        run.exit(1, code, false);
        run.load_for(Span::secs(2));
    }
    assert_holds(&mut run);
    assert_eq!(run.conclusion().crashes.len(), 2);

    let mut run = with_restarts();
    for code in 2..8 {
        run.exit(1, code, false);
        run.load_for(Span::secs(2));
    }
    assert_eq!(run.conclusion().crashes.len(), 4);
}

#[test]
fn an_error_of_a_disk_excuses_one_exit_but_no_segmentation_fault() {
    let crashes = |exits: &[Exit]| {
        let mut run = with_restarts();
        run.fail_disk(0, false);
        for &exit in exits {
            run.end(0, exit, true);
            run.load_for(Span::secs(3));
        }
        assert_holds(&mut run);
        run.conclusion().crashes.len()
    };
    let (abort, segmentation_fault) = (Exit::Signal(libc::SIGABRT), Exit::Signal(libc::SIGSEGV));
    let all = [&[Exit::Code(1)][..], &[abort], &[segmentation_fault], &[abort, Exit::Code(1)]];
    assert_eq!(all.map(crashes), [0, 0, 1, 1]);
}

#[test]
fn only_the_first_restart_after_an_error_of_a_disk_reboots_the_machine() {
    let mut run = with_restarts();
    run.fail_disk(0, false);
    for _ in 0..2 {
        run.exit(0, 1, false);
        run.load_for(Span::secs(4));
        assert_eq!(run.reboots, 1);
    }
    assert_holds(&mut run);
}

#[test]
fn a_server_that_hangs_after_an_error_of_its_disk_is_restarted_with_a_warning() {
    let ending = |mut run: Run, hangs| {
        run.fail_disk(2, hangs);
        run.load_for(Span::secs(2));
        let ending = run.finish();
        (ending.awaited.is_some(), ending.notes)
    };
    let warning = "a node needed a restart after a disk error, but had not exited: c";
    assert_eq!(ending(with_restarts(), true), (false, warning.to_owned()));
    assert_eq!(ending(with_restarts(), false), (false, String::new()));
    assert!(ending(rehearsed(elects_in(1)).calm_run(0), true).0);
}

#[test]
fn only_local_reads_show_a_follower_that_stays_behind_its_leader() {
    let difference = |stays_behind, local_get| {
        let test = Test::rehearsed(Traits { stays_behind, ..elects_in(1) }, &json!({ "local_get": local_get }));
        let mut run = test.unwrap().calm_run(0);
        run.miss_writes(2);
        assert_eq!(run.finish().lost, 0);
        run.conclusion().late_recovery.map(|it| it.evidence.get("copies").unwrap().to_owned())
    };
    assert_eq!([difference(false, true), difference(true, false)], [None, None]);
    let copies = difference(true, true).unwrap();
    assert!(copies.starts_with("a: Value") && copies.ends_with("; c: Missing"), "{copies}");
}
