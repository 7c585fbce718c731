use seedstorm_base::ids::NodeId;
use seedstorm_base::time::Span;
use seedstorm_model::fault::FaultKind;
use seedstorm_model::fault::request::{RequestAction, RequestFault};

use super::{Attempt, Services, attempts};
use crate::experiment::{InTest, Procedure};
use crate::reference::Reference;
use crate::results::Injection::{self, Duplicate, Kill, LostReply, Outage, RepeatedOutage, Reset, Silence};
use crate::results::{AttemptEnd, Gap};
use crate::tests::{Plain, reference};

const ORDER: &str = "POST /orders -> 201; api>db INSERT INTO orders";

fn all_attempts(reference: &Reference) -> Vec<Attempt> {
    attempts(reference, &Plain).0
}

/// The faults at the first point, without a deployment.
fn faults(run: &str) -> Vec<Injection> {
    all_attempts(&reference(run))
        .iter()
        .filter(|it| it.place.0 == 0 && it.signal.is_none())
        .map(|it| it.fault)
        .collect()
}

/// The steps and the calls at which this fault is tried.
pub(super) fn places(run: &str, fault: Injection) -> Vec<String> {
    let attempts = all_attempts(&reference(run));
    attempts.iter().filter(|it| it.fault == fault).map(|it| format!("{}: {}", it.step, it.call.call.shape)).collect()
}

#[test]
fn the_faults_depend_on_the_call() {
    let of_write = [Outage, LostReply, RepeatedOutage, Kill].as_slice();
    let of_read = [Outage, RepeatedOutage].as_slice();
    let of_job = [Outage, LostReply, Kill, RepeatedOutage].as_slice();
    for (call, expected) in [
        ("api>db INSERT INTO orders", [Outage, LostReply, Duplicate, RepeatedOutage, Kill].as_slice()),
        ("api>db INSERT INTO orders [background]", of_job),
        ("api>db INSERT INTO orders [uncommitted]; api>db COMMIT", &[Outage, Duplicate, RepeatedOutage]),
        ("api>db UPDATE orders", of_write),
        ("api>db UPDATE orders [empty]", of_read),
        ("api>db SELECT 1", of_read),
        ("api>redis GET price", of_read),
        ("api>redis DEL price", of_write),
        ("worker>redis BRPOP jobs [background]", of_job),
        ("worker>redis BRPOP jobs [background, empty]", of_read),
        ("worker>redis BRPOP jobs [background, early]", &[LostReply, Kill]),
        ("api>shop POST /pay", &[Outage, LostReply, Silence, RepeatedOutage, Kill]),
        ("api>shop POST /pay [http2]", of_write),
        ("api>shop GET /price", &[Outage, LostReply, Silence, RepeatedOutage]),
        ("api>queue data to port 5672", of_read),
        ("api>queue data to port 5672; api>db INSERT INTO orders", of_read),
    ] {
        assert_eq!(faults(&format!("POST /orders -> 201; {call}")), expected, "{call}");
    }
}

#[test]
fn the_faults_depend_on_the_request() {
    assert_eq!(faults("POST /a -> 201 [http2]; api>db INSERT INTO a"), [Outage, LostReply, RepeatedOutage, Kill]);
    let limited_reads = "GET /b -> 200; api>redis INCR hits; GET /c -> 200; api>redis INCR hits";
    let limited_order = format!("POST /a -> 201; api>redis INCR hits; api>db INSERT INTO a; {limited_reads}");
    assert_eq!(faults(&limited_order), [Outage, LostReply, RepeatedOutage]);
    assert_eq!(faults("POST /a -> 409; api>db INSERT INTO a"), [Outage, LostReply]);
}

#[test]
fn a_reply_is_lost_where_a_function_may_have_written() {
    assert_eq!(faults("POST /a -> 201; api>db SELECT charge(?) [opaque]"), [Outage, LostReply, RepeatedOutage]);
    assert_eq!(faults("GET /a -> 200; api>db SELECT price(?) [opaque]"), [Outage, RepeatedOutage]);
}

#[test]
fn a_read_loses_its_reply_if_an_outage_would_also_fail_a_later_transaction() {
    for (calls, expected) in [
        ("api>db SELECT FROM a; api>db UPDATE b [empty]", ["0: SELECT FROM a"].as_slice()),
        ("api>db SELECT FROM a [uncommitted]; api>db UPDATE b [empty]", &[]),
        ("api>redis GET a; api>db UPDATE b [empty]", &[]),
    ] {
        assert_eq!(places(&format!("POST /a -> 201; {calls}"), LostReply), expected, "{calls}");
    }
}

#[test]
fn a_write_gets_a_reset_if_an_outage_would_also_fail_a_later_call() {
    for (calls, expected) in [
        ("api>db UPDATE a; api>db SELECT FROM a", ["0: UPDATE a"].as_slice()),
        ("api>db UPDATE a [uncommitted]; api>db COMMIT; api>db UPDATE b", &["0: COMMIT"]),
        ("worker>db UPDATE a [background]; worker>db UPDATE jobs [background]", &["0: UPDATE a"]),
        ("api>db UPDATE a [uncommitted]; api>db COMMIT", &[]),
        ("api>db UPDATE a; api>redis DEL a", &[]),
        ("api>db SELECT FROM a; api>db UPDATE a", &[]),
        ("worker>redis BRPOP jobs [background]; worker>redis SET done [background]", &[]),
    ] {
        assert_eq!(places(&format!("POST /a -> 201; {calls}"), Reset), expected, "{calls}");
    }
}

#[test]
fn outages_are_also_repeated_at_the_last_call_of_a_route() {
    let run = "POST /a -> 201; api>redis SET begun; api>redis GET b; api>redis SET ended";
    assert_eq!(places(run, RepeatedOutage), ["0: SET ended", "0: SET begun"]);
}

#[test]
fn outages_of_writes_come_first_then_cheap_faults_then_the_rest() {
    let attempts = all_attempts(&reference(&format!("GET /a -> 200; api>db SELECT 1; {ORDER}")));
    let order: Vec<_> = attempts.iter().map(|it| (it.step, it.fault)).collect();
    let cheap = [(1, Outage), (0, Outage), (1, LostReply), (1, Duplicate)];
    assert_eq!(order, [&cheap[..], &[(1, RepeatedOutage), (0, RepeatedOutage), (1, Kill)]].concat());
}

#[test]
fn a_step_with_many_calls_gets_attempts_at_both_ends_before_the_next_step() {
    let migration: String = (0..20).map(|table| format!("api>db UPDATE t{table};")).collect();
    let outages = places(&format!("POST /migrate -> 200; {migration} {ORDER}; api>db SELECT 1"), Outage);
    assert_eq!(outages[9..11], ["0: UPDATE t8", "0: UPDATE t11"]);
    assert_eq!(outages[19..], ["1: SELECT 1", "0: UPDATE t9", "0: UPDATE t10"]);
}

#[test]
fn each_route_gets_its_most_promising_fault_before_any_gets_its_second() {
    let reference = reference(
        "GET /a -> 200; api>db SELECT 1
         POST /plain -> 201; api>db SELECT 2; api>db UPDATE a [uncommitted]; api>db COMMIT
         POST /cached -> 201; api>db UPDATE b; api>redis SET log; api>redis DEL b
         POST /queued -> 202; api>redis LPUSH jobs; worker>db UPDATE c [background]; worker>db UPDATE d [background]",
    );
    let attempts = Vec::from_iter(all_attempts(&reference).into_iter().filter(|it| !it.is_pair()));
    let first = attempts.iter().take_while(|it| it.is_first_of_route()).map(|it| (it.fault, &*it.call.call.shape));
    assert_eq!(Vec::from_iter(first), [(Outage, "UPDATE a"), (Outage, "DEL b"), (Outage, "UPDATE c")]);
    assert_eq!([&*attempts[3].call.call.shape, &attempts[4].call.call.shape], ["SET log", "UPDATE d"]);
}

#[test]
fn a_transaction_is_broken_twice_before_the_last_pass() {
    let statements =
        ["SELECT 1", "INSERT INTO a", "UPDATE b", "UPDATE c"].map(|it| format!("api>db {it} [uncommitted];"));
    let reference = reference(&format!("POST /a -> 201; {} api>db COMMIT", statements.concat()));
    let (attempts, results) = attempts(&reference, &Plain);
    let early = |fault| {
        let early = attempts.iter().filter(|it| it.fault == fault && !it.is_optional());
        Vec::from_iter(early.map(|it| &*it.call.call.shape))
    };
    assert_eq!([early(Outage), early(Duplicate)], [["INSERT INTO a", "COMMIT"].as_slice(), &["INSERT INTO a"]]);
    assert_eq!(attempts.iter().filter(|it| it.fault == Outage).count(), 5);
    assert!(results.points[2].is_tried() && !results.points[1].is_tried());
}

#[test]
fn the_command_is_repeated_early_once_for_each_link_and_for_a_websocket() {
    let run = "GET /socket -> 101; api>db UPDATE s; GET /a -> 200; api>db SELECT 1; api>redis GET a
        POST /b -> 201; api>db UPDATE b; POST /c -> 201; api>db UPDATE c";
    let reference = reference(run);
    let mut attempts = all_attempts(&reference);
    attempts.retain(|it| !it.is_optional() && it.brief(&it.experiment(&reference)).is_none());
    assert_eq!(Vec::from_iter(attempts.iter().map(|it| &*it.call.call.shape)), ["UPDATE s", "GET a", "UPDATE c"]);
}

#[test]
fn an_attempt_keeps_its_shard_if_other_routes_change() {
    let shards = |run: &str| {
        let attempts = all_attempts(&reference(run));
        Vec::from_iter(attempts.iter().filter(|it| &*it.call.call.shape == "INSERT INTO orders").map(|it| it.shard(3)))
    };
    assert_eq!(shards(ORDER), shards(&format!("POST /a -> 201; api>db UPDATE a; {ORDER}")));
    assert!((0..3).all(|shard| shards(ORDER).contains(&shard)));
}

#[test]
fn a_write_gets_a_further_outage_in_each_test_that_reads_it_back() {
    let run = format!(
        "test a; {ORDER}; api>db SELECT 1; GET /orders -> 200; pass a
         test b; {ORDER}; api>db SELECT 1; GET /orders -> 200; pass b
         test c; {ORDER}; pass c"
    );
    assert_eq!(places(&run, Outage), ["0: INSERT INTO orders", "0: SELECT 1", "2: INSERT INTO orders"]);
}

#[test]
fn a_pop_that_was_sent_before_its_step_gets_no_outage_in_any_test() {
    let run = "POST /a -> 202; worker>redis BRPOP jobs [background, early]; GET /a -> 200;".repeat(2);
    assert_eq!(places(&run, Outage), [""; 0]);
}

#[test]
fn each_route_and_link_gets_repeated_outages_at_its_likeliest_leak() {
    let run = "
        POST /a -> 201
          api>db SELECT 1; api>db UPDATE first; api>db UPDATE second; api>redis GET a
        POST /b -> 201
          api>db UPDATE first; api>db UPDATE later [background]";
    assert_eq!(places(run, RepeatedOutage), ["0: UPDATE first", "0: GET a", "1: UPDATE later", "1: UPDATE first"]);
}

/// Services of which one may be exempt from a fault, and one is found by its name.
struct Named<'a> {
    reference: &'a Reference,
    exempt: Option<(&'a str, FaultKind)>,
    container: &'a str,
}

impl Services for Named<'_> {
    fn is_exposed(&self, node: NodeId, kind: FaultKind) -> bool {
        self.exempt != Some((self.reference.record.names.of(node), kind))
    }

    fn grace_period(&self, _: NodeId) -> Option<Span> {
        None
    }

    fn finds_by_name(&self, _: NodeId, callee: NodeId) -> bool {
        **self.reference.record.names.of(callee) == *self.container
    }
}

#[test]
fn a_container_is_stopped_once_for_each_caller_at_its_work() {
    let reference = reference(
        "GET /a -> 200; api>db SELECT 1; api>redis GET a
         POST /a -> 201; api>db UPDATE a; api>db UPDATE b; worker>db UPDATE c [background]",
    );
    let (mut attempts, _) = attempts(&reference, &Named { reference: &reference, exempt: None, container: "db" });
    attempts.retain(|it| it.fault == Injection::Stop);
    assert_eq!(attempts.iter().map(|it| &*it.call.call.shape).collect::<Vec<_>>(), ["UPDATE a", "UPDATE c"]);
    assert!(attempts[0].entry(&reference).kind.request().unwrap().as_stopped);
}

#[test]
fn an_exempt_service_is_spared() {
    let reference = reference("POST /a -> 201; api>db UPDATE a");
    for (service, kind, expected) in [
        ("api", FaultKind::Request, [].as_slice()),
        ("db", FaultKind::Request, &[]),
        ("api", FaultKind::Kill, &[Outage, LostReply, RepeatedOutage]),
        ("db", FaultKind::Kill, &[Outage, LostReply, RepeatedOutage, Kill]),
    ] {
        let services = Named { reference: &reference, exempt: Some((service, kind)), container: "" };
        let (attempts, results) = attempts(&reference, &services);
        assert_eq!(attempts.iter().map(|it| it.fault).collect::<Vec<_>>(), expected, "{service}, {kind:?}");
        assert_eq!(results.gaps.contains(&Gap::NoCalls), expected.is_empty());
    }
}

#[test]
fn each_attempt_has_an_untried_row_in_the_results() {
    let (attempts, results) = attempts(&reference(&format!("{ORDER}; api>db SELECT 1")), &Plain);
    for Attempt { place: (point, attempt), fault, .. } in &attempts {
        let row = results.points[*point].attempts[*attempt];
        assert_eq!((row.fault, row.end), (*fault, AttemptEnd::NotTried));
    }
    assert_eq!(results.points.iter().map(|point| point.attempts.len()).sum::<usize>(), attempts.len());
    assert_eq!(results.unread_routes, ["POST /orders"]);
}

#[test]
fn an_in_process_suite_loses_the_reply_to_each_kind_of_push_once() {
    let run = "
        test a; LPUSH jobs -> error; LPUSH jobs -> ok [value 2]; LPUSH jobs -> ok [value 3]; pass a
        test b; PUBLISH news -> ok; LPUSH mails -> ok; LPUSH mails -> ok; pass b";
    // The test's own second push to `mails` would look like a retry of the first.
    assert_eq!(places(run, LostReply), ["1: LPUSH jobs", "5: LPUSH mails"]);
    assert_eq!(places(&format!("{run}; GET /a -> 200; api>db SELECT 1"), LostReply), [""; 0]);
    let reference = reference(run);
    let experiment = all_attempts(&reference)[0].experiment(&reference);
    assert_eq!((experiment.procedure, experiment.freeze), (Procedure::InProcess, Span::ZERO));
}

#[test]
fn an_outage_counts_the_calls_sent_in_the_step_and_a_lost_reply_counts_the_replies() {
    for (earlier, expected) in [
        ("api>db UPDATE a [empty]", [2, 2]),
        ("api>db UPDATE a -> none", [2, 1]),
        ("api>db UPDATE a [early]", [1, 2]),
        ("worker>db UPDATE a", [1, 1]),
        ("api>db UPDATE b", [1, 1]),
    ] {
        let attempts = all_attempts(&reference(&format!("POST /a -> 201; {earlier}; api>db UPDATE a")));
        let nth = |fault| attempts.iter().rfind(|it| it.fault == fault).unwrap().nth;
        assert_eq!([nth(Outage), nth(LostReply)], expected, "{earlier}");
        assert_eq!(nth(Kill), nth(LostReply), "{earlier}");
    }
}

#[test]
fn the_first_experiment_is_a_screening_run_unless_the_request_is_duplicated() {
    let reference = reference(&format!("POST /orders -> 409; test a; {ORDER}"));
    for attempt in all_attempts(&reference) {
        let experiment = attempt.experiment(&reference);
        let expected = match attempt.fault {
            Duplicate => (Procedure::SendTwice, Span::ZERO),
            _ => (Procedure::Screen { runs_to_end: true, is_brief: false }, Span::secs(300)),
        };
        assert_eq!((experiment.procedure, experiment.freeze), expected);
        assert_eq!((experiment.nth, experiment.test), (2, Some(InTest { name: "a".into(), nth: 1 })));
        assert_eq!(experiment.usual, reference.usual(1));
    }
}

#[test]
fn screening_runs_to_the_end_at_every_eighth_point() {
    let reads: String = (0..17).map(|table| format!("api>db SELECT FROM t{table};")).collect();
    let reference = reference(&format!("GET /a -> 404; {reads}"));
    let mut attempts = all_attempts(&reference);
    attempts
        .retain(|it| it.experiment(&reference).procedure == Procedure::Screen { runs_to_end: true, is_brief: false });
    assert_eq!(attempts.iter().map(|it| it.place.0).collect::<Vec<_>>(), [0, 16, 8]);
}

#[test]
fn an_entry_names_the_call_and_only_a_single_outage_spares_idle_connections() {
    let reference = reference("POST /orders -> 201; api>shop POST /pay; shop>db INSERT INTO payments");
    let attempts = all_attempts(&reference);
    for (injection, action, times, spares_idle) in [
        (Outage, RequestAction::Outage, None, true),
        (RepeatedOutage, RequestAction::Outage, Some(20), false),
        (LostReply, RequestAction::LostReply, None, false),
        (Duplicate, RequestAction::Duplicate, None, false),
        (Silence, RequestAction::Silence, None, false),
        (Kill, RequestAction::Kill, None, false),
    ] {
        let entry = attempts.iter().find(|it| it.fault == injection && it.place.0 == 0).unwrap().entry(&reference);
        let fault: &RequestFault = entry.kind.request().unwrap();
        assert_eq!((fault.action, fault.times, fault.spares_idle), (action, times, spares_idle));
        assert_eq!((fault.caller.as_deref(), fault.callee.as_deref()), (Some("api"), Some("shop")));
        assert_eq!(fault.call, "POST /pay");
    }
}

#[test]
fn a_local_server_gets_only_faults_without_a_freeze_and_none_among_parallel_tests() {
    let run = "POST /orders -> 201 [local]; server>db INSERT INTO orders";
    assert_eq!(faults(run), [Outage, LostReply, Duplicate]);
    assert_eq!(reference(run).gaps(true), [Gap::LocalServer]);
    assert_eq!(faults(&format!("{run} [background]")), []);
    let parallel = run.replace("local", "local, ambiguous");
    assert_eq!(faults(&parallel), []);
    assert!(reference(&parallel).gaps(false).contains(&Gap::SkippedRequests(1)));
}
