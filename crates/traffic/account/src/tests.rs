//! Alignment, blame and selection on constructed accounts.

use seedstorm_base::ids::NodeId;
use seedstorm_base::rng::content_hash;
use seedstorm_base::time::{Span, Time};
use seedstorm_model::failure::FailedSuiteTest;
use seedstorm_model::property::{Evidence, Violation};
use seedstorm_wire::{Answer, CallKind};

use crate::connections::new_entry;
use crate::difference::{Cause, Difference};
use crate::entry::{Ending, Harm, Meaning, Topic};
use crate::values::{Renamings, pattern};
use crate::{Account, Comparison, Entry, Impact, Kind, Response, TestRun};

const TEST: NodeId = NodeId(0);
const API: NodeId = NodeId(1);
const DB: NodeId = NodeId(2);
const END: u64 = 1_000_000;

fn ms(count: u64) -> Time {
    Time::ZERO + Span::ms(count)
}

/// A request to the next node. Without an answer, its connection is reset.
fn request(from: NodeId, [at, until]: [u64; 2], text: &str, answer: &str) -> Entry {
    let mut entry = new_entry(Kind::Request, (ms(at), [from, NodeId(from.0 + 1)]), ("HTTP", 80), None, text.into());
    let exchange = entry.exchange.as_mut().unwrap();
    let kind = Some(if text.starts_with("GET") { CallKind::Read } else { CallKind::Write });
    let resource = text.split(' ').nth(1).map(content_hash);
    exchange.meaning = Meaning { shape: pattern(text), resource, kind, ..Meaning::default() };
    exchange.arrived = Some(ms(at));
    if answer.is_empty() {
        exchange.ending = Some((ms(until), Ending::Reset));
    } else {
        let (sent, text) = (ms(until), format!("200 OK {answer}"));
        exchange.response = Some(Response { sent, arrived: Some(sent), text, is_complete: true, is_error: false });
        exchange.meaning.answer = Answer::Ok;
    }
    entry.conclude();
    entry
}

fn fault(id: &str, [at, until]: [u64; 2], harm: Harm) -> Entry {
    let impact = Impact { id: id.into(), nodes: [DB].into_iter().collect(), harm, ..Impact::default() };
    Entry {
        until: Some(ms(until)),
        impact: Some(Box::new(impact)),
        ..Entry::new(Kind::Fault, (ms(at), None), id.into())
    }
}

fn log(at: u64, text: &str) -> Entry {
    Entry { is_bad: text.contains("Error"), ..Entry::new(Kind::Log, (ms(at), Some(API)), text.into()) }
}

fn account(mut entries: Vec<Entry>, has_failed: bool) -> Account {
    entries.sort_by_key(|entry| entry.at);
    let (name, place) = (Some("it".into()), String::new());
    let test = TestRun { name, node: TEST, began: ms(0), ended: Some(ms(END)), is_exact: true, has_failed, place };
    Account { entries, tests: vec![test], ..Account::default() }
}

fn violation() -> Violation {
    let evidence = FailedSuiteTest { node: TEST, reason: "wrong", injected_error: None }.evidence();
    Violation { property: "it".into(), at: ms(END), evidence }
}

/// The short story that blames the first suspect.
fn story(failing: Vec<Entry>, passing: Vec<Entry>) -> Vec<String> {
    let (failing, passing, violation) = (account(failing, true), account(passing, false), violation());
    let comparison = Comparison::new(&failing, Some(&passing), &violation);
    let blame = comparison.suspects().first().map(|it| vec![it.story.clone()]);
    let story = comparison.story(blame.map_or(Cause::Race, |faults| Cause::Faults { faults, is_confirmed: true }));
    assert!(story.rows[story.parting.unwrap()].differs);
    let lines = story.best(10).into_iter().map(|line| {
        let entry = &(if line.difference == Difference::Missing { &passing } else { &failing }).entries[line.index];
        let name = format!("{:?}", line.difference);
        format!("{}{}: {}", " ".repeat(line.depth), name.split(' ').next().unwrap(), entry.text)
    });
    lines.collect()
}

#[test]
fn ids_and_times_are_no_difference() {
    let mut renamings = Renamings::default();
    renamings.learn("POST /users ann_x", "POST /users bob_y");
    assert!(renamings.agree(r#"{"userId": 4, "name": "ann_x"}"#, r#"{"userId": 5, "name": "bob_y"}"#));
    assert!(renamings.agree("(9f3c21ab77, 2027-01-01 10:00:01.25)", "(0b1d44e2c9, 2027-01-01 10:00:04.5)"));
    assert!(!renamings.agree(r#"{"paid": 4}"#, r#"{"paid": 5}"#) && !renamings.agree("[1]", "[1, 1]"));
}

#[test]
fn a_stale_answer_leads_to_the_write_and_to_its_missing_call() {
    let run = |price: &str, more: Vec<Entry>| {
        let mut all = vec![
            request(TEST, [10, 19], "PUT /price 450", "saved"),
            request(TEST, [20, 29], "GET /price", price),
            request(API, [21, 22], "GET price", price),
        ];
        all.extend((1..20).map(|poll| request(API, [100 * poll; 2], "GET jobs", price)).chain(more));
        all
    };
    let stack = ["Traceback (most recent call last):", "  File \"a.py\", line 3", "    raise OSError", "OSError: down"];
    assert_eq!(
        story(
            run("500", stack.map(|line| log(11, line)).into()),
            run("450", vec![request(API, [12, 13], "DEL price", "1")])
        ),
        [
            "Acknowledged: PUT /price 450",
            " New: OSError: down",
            " Missing: DEL price",
            "Answer: GET /price",
            " Answer: GET price"
        ]
    );
}

#[test]
fn only_the_fault_that_broke_a_request_has_interrupted_it() {
    let failing = vec![
        request(TEST, [10, 50], "POST /checkout", "paid"),
        request(API, [11, 20], "POST /charges 7", ""),
        fault("reset", [20, 20], Harm::Breaks),
        request(API, [30, 40], "POST /charges 7", "done"),
        fault("pause", [31, 39], Harm::Stalls),
        fault("idle", [900, 900], Harm::Breaks),
    ];
    let passing =
        vec![request(TEST, [10, 50], "POST /checkout", "paid"), request(API, [11, 20], "POST /charges 7", "done")];
    let suspects =
        Comparison::new(&account(failing.clone(), true), Some(&account(passing.clone(), false)), &violation())
            .suspects();
    let harm = Vec::from_iter(suspects.iter().map(|it| (&*it.id, it.weight > 0, it.story.interrupted.len())));
    assert_eq!(harm, [("reset", true, 1), ("idle", false, 0), ("pause", false, 0)]);
    assert_eq!(
        story(failing, passing),
        ["Context: POST /checkout", " Answer: POST /charges 7", "Fault: reset", " Repeated: POST /charges 7"]
    );
}

#[test]
fn an_ordinary_log_line_long_after_the_passing_run_is_only_background() {
    let failing = vec![
        fault("reset", [10, 10], Harm::Breaks),
        log(20_000, "using the spare"),
        request(TEST, [100_000, 100_009], "GET /stock", "3"),
        log(100_001, "filling the cache"),
        log(200_000, "OSError: down"),
        log(300_000, "checkpoint starting"),
        request(TEST, [302_000, 302_009], "GET /price", "500"),
    ];
    let passing = vec![request(TEST, [20, 29], "GET /stock", "3"), request(TEST, [30, 39], "GET /price", "450")];
    let text = story(failing, passing.clone()).join("\n");
    assert!(["spare", "cache", "OSError"].iter().all(|it| text.contains(it)) && !text.contains("checkpoint"), "{text}");
    let after_outage = vec![fault("outage", [10, 300_000], Harm::Breaks), log(300_001, "using the spare")];
    assert!(story(after_outage, passing).concat().contains("spare"));
}

#[test]
fn a_read_that_overtakes_a_background_write_is_a_race() {
    let run = |written: u64, state: &str| {
        vec![
            request(API, [written; 2], "SET job done", "stored"),
            request(TEST, [20, 29], "GET /job", state),
            request(API, [21, 22], "GET job", state),
        ]
    };
    assert_eq!(
        story(run(40, "new"), run(10, "done")),
        ["Answer: GET /job", " Overtook: GET job", "Context: SET job done"]
    );
}

#[test]
fn one_difference_is_found_in_a_long_run() {
    let run = |wrong: u64| {
        let read = |n: u64| request(TEST, [2 * n; 2], &format!("GET /{n}"), if n == wrong { "gone" } else { "here" });
        (1..10_000).map(read).collect()
    };
    assert!(story(run(777), run(0)).contains(&"Answer: GET /777".to_owned()));
}

#[test]
fn the_crash_of_a_periodic_worker_is_traced_to_its_last_failed_request() {
    let rounds = || (1..9).map(|round| request(API, [100 * round; 2], "ADD money 30", "done"));
    let last = [
        fault("kill", [899, 2_000], Harm::Breaks),
        request(API, [900, 2_200], "ADD money 30", ""),
        fault("pause", [2_000, 4_000], Harm::Stalls),
    ];
    let [failing, passing] =
        [rounds().chain(last).collect(), rounds().collect()].map(|entries| Account { entries, ..Account::default() });
    let evidence = Evidence::new("api crashed").node(API).text("last output", "took 30".into());
    let violation = Violation { property: "clean_boot".into(), at: ms(2_200), evidence };
    let comparison = Comparison::new(&failing, Some(&passing), &violation);
    let suspects = comparison.suspects();
    assert_eq!((&*suspects[0].id, suspects[1].weight), ("kill", 0));
    assert!(failing.entries[comparison.story(Cause::Unknown).best(1)[0].index].is_bad);
}

#[test]
fn a_delay_after_the_last_error_of_a_command_is_not_suspected() {
    let delay = |id: &str, at| Entry {
        topic: Topic::Delay(id.into()),
        ..Entry::new(Kind::Lifecycle, (ms(at), Some(TEST)), id.into())
    };
    let mut entries = Vec::from(["early", "late"].map(|id| fault(id, [0, 99], Harm::DelaysThreads)));
    entries.extend([delay("early", 10), Entry { node: Some(TEST), ..log(20, "Error: too soon") }, delay("late", 21)]);
    let mut failing = account(entries, true);
    failing.tests[0].name = None;
    let suspects = Comparison::new(&failing, None, &violation()).suspects();
    assert_eq!(Vec::from_iter(suspects.iter().map(|it| (&*it.id, it.weight > 0))), [("early", true), ("late", false)]);
}

/// The best lines for client programs whose history a checker rejects. All faults are blamed.
fn story_of_clients(mut entries: Vec<Entry>, count: usize) -> Vec<(String, Difference)> {
    entries.insert(0, Entry::new(Kind::Operation, (ms(0), None), "add".into()));
    let (failing, passing) = (Account { entries, ..Account::default() }, Account::default());
    let violation = Violation { evidence: Evidence::new("rejected"), ..violation() };
    let comparison = Comparison::new(&failing, Some(&passing), &violation);
    let faults = comparison.suspects().into_iter().map(|it| it.story).collect();
    let lines = comparison.story(Cause::Faults { faults, is_confirmed: true }).best(count);
    lines.iter().map(|line| (failing.entries[line.index].text.clone(), line.difference)).collect()
}

#[test]
fn a_reconnect_is_shown_although_no_request_has_failed() {
    let mut later = request(API, [30, 31], "EXEC", "done");
    later.exchange.as_mut().unwrap().connection = 1;
    let entries = vec![request(API, [10, 11], "WATCH n", "done"), fault("kill", [20, 20], Harm::Breaks), later];
    let expected = [("WATCH n", Difference::Context), ("kill", Difference::Fault), ("EXEC", Difference::Reconnected)];
    assert_eq!(story_of_clients(entries, 10), expected.map(|(text, difference)| (text.to_owned(), difference)));
}

#[test]
fn data_that_comes_again_after_a_reconnect_is_marked() {
    let data = |at, connection, text: &str| {
        let mut entry = Entry { kind: Kind::Data, ..request(API, [at; 2], text, "none") };
        let exchange = entry.exchange.as_mut().unwrap();
        (exchange.connection, exchange.traffic.payload) = (connection, Some(content_hash(text)));
        entry
    };
    let cut = fault("cut", [20, 25], Harm::Stalls);
    let entries = vec![data(1, 0, "login"), data(2, 0, "add 7"), cut, data(30, 1, "login"), data(31, 1, "add 7")];
    assert_eq!(story_of_clients(entries, 10)[4], ("add 7".to_owned(), Difference::Resembles { first: 2 }));
}

#[test]
fn a_failed_call_and_a_removed_file_come_before_other_calls() {
    let call = |at, text: &str| Entry::new(Kind::Call, (ms(at), Some(DB)), text.into());
    let entries = vec![
        call(9, "write /log"),
        fault("eio", [10, 11], Harm::FailsCalls),
        Entry { is_bad: true, ..call(10, "fsync /log") },
        call(12, "open /other"),
        Entry { topic: Topic::Replacement, ..call(13, "unlink /base") },
    ];
    assert_eq!(
        Vec::from_iter(story_of_clients(entries, 3).into_iter().map(|it| it.0)),
        ["eio", "fsync /log", "unlink /base"]
    );
}

#[test]
fn a_write_before_the_one_with_the_broken_call_is_not_called_lost() {
    let run = |links: &str| {
        vec![
            request(TEST, [1, 5], "POST /users example", "saved"),
            request(TEST, [10, 19], "PUT /page", "saved"),
            request(TEST, [20, 29], "GET /page", links),
        ]
    };
    let mut broken = fault("outage", [12, 15], Harm::Breaks);
    broken.impact.as_mut().unwrap().is_at_request = true;
    let lines = story([run("none"), vec![broken]].concat(), run("example")).join("\n");
    assert!(lines.contains("PUT /page") && !lines.contains("Acknowledged"), "{lines}");
}

#[test]
fn the_caller_of_a_broken_call_is_quoted_with_its_own_frames() {
    let frames = ["/app/bus.py", "/app/a.py", "/app/b.py", "/app/store.py", "/lib/python3/socket.py"];
    let frames = frames.map(|file| log(20, &format!("  File \"{file}\", line 3, in f")));
    let usual = || vec![request(TEST, [10, 50], "POST /orders", "done"), log(12, "Error: no cache")];
    let of_db = Entry { node: Some(DB), ..log(20, "Error: no client") };
    let mut failing = vec![request(API, [11, 20], "POST /rows", ""), fault("reset", [20, 20], Harm::Breaks), of_db];
    failing.extend([log(20, "Error in handler")].into_iter().chain(frames).chain([log(20, "OSError: reset")]));
    let passing = account([usual(), vec![request(API, [11, 20], "POST /rows", "done")]].concat(), false);
    let (failing, violation) = (account([usual(), failing].concat(), true), violation());
    let comparison = Comparison::new(&failing, Some(&passing), &violation);
    let faults = vec![comparison.suspects()[0].story.clone()];
    let logged = comparison.story(Cause::Faults { faults, is_confirmed: true }).logged;
    let texts =
        logged.iter().map(|&it| failing.entries[it].text.split('"').nth(1).unwrap_or(&failing.entries[it].text));
    assert_eq!(
        Vec::from_iter(texts),
        ["Error in handler", "OSError: reset", "/app/store.py", "/app/b.py", "/app/bus.py"]
    );
}
