//! Describes runs in a few lines of text, so that the rules can be tested without a simulation.
//!
//! [`check`] takes the run without faults, the run with a fault from its step on, and the expected findings:
//!
//! ```text
//! test order                                    test order
//! POST /orders -> 201                           POST /orders -> 201
//!   api>db INSERT INTO orders                     api>db INSERT INTO orders [broken]
//! GET /orders -> 200                            GET /orders -> 200
//! pass order                                    fail order: the list is empty
//! ```
//!
//! The finding here is `false_success (order)`. The real [`Reference`] derives the usual results from the first step
//! of the left run that has the same route as the first step of the right one.
//!
//! # Lines
//!
//! A `;` separates lines too, indentation means nothing, and a line that begins with `#` is a comment. Each line
//! happens 1 ms after the one before. Flags stand at the end of a line, as in `[background, empty]`. An unknown line,
//! and a flag that does not suit its line, cause a panic.
//!
//! | line | meaning |
//! |---|---|
//! | `POST /orders -> 201` | A test sends a request to `api`, or a Redis command to `redis`. This begins a step. |
//! | `copy -> 409` | seedstorm sends the last request again after its answer. This begins a step too. |
//! | `duplicate -> 201` | seedstorm sends the request again before its answer. |
//! | `api>db SELECT FROM users` | A service calls another. `api.2` is a replica of `api`. The answer is optional. |
//! | `tests>db SELECT FROM users` | The test queries a database itself. |
//! | `server>db SELECT FROM users` | The server of a `local` request calls a service. |
//! | `refused` | A test cannot connect. |
//! | `test a`, `pass a`, `fail a: why` | A test begins or ends. Without `test`, it has begun with the command. |
//! | `exit worker: last output` | A service exits with code 1. The output is optional. |
//! | `wait 5s` | The next line happens this long after the one before. `wait 0s` makes them simultaneous. |
//! | `idle` | No test runs during the following calls. |
//! | `rerun` | The test command starts again. |
//! | `restart api`, `cured a` | seedstorm restarts a service; a test that kept failing has then passed. |
//! | `rounds 1`, `repetitions 3` | These set the fields of the [`Course`](crate::experiment::Course). |
//! | `undecoded api>db:5432` | A link is not decoded. |
//! | `replica copy>db` | A service streams the changes of another. |
//! | `hurried` | A live session has shortened a step. |
//! | `fault lost_reply` | The fault of the experiment. The default is `outage`. |
//! | `procedure confirm a` | `screen` (default), `confirm`, `run_to_end`, `recover`, `send_twice` or `in_process`. |
//! | `freeze 10s` | The freeze of the experiment. The default is the full one. |
//!
//! An answer is an HTTP status, `grpc 14`, `ok`, `error`, `none` for a broken connection, or `pending` for a request
//! that has not ended. The tests see each server error that a request gets.
//!
//! The first word of a call decides its protocol and its kind; see `classify` in [`notation`]. A write commits if it
//! succeeds and is not empty. A `copy` in the run without faults stands for the control run that sends the request
//! twice in sequence.
//!
//! | flag | on | meaning |
//! |---|---|---|
//! | `broken` | call, request | The fault strikes it. A call then gets `none`, unless the line gives an answer. |
//! | `http2`, `mysql` | call, request | It uses this protocol instead of HTTP/1 or PostgreSQL. |
//! | `value 2` | call, request | It writes other values than the same line without this flag. |
//! | `background` | call | It ends after the answer of its step. |
//! | `early` | call | It was sent before its step began. |
//! | `empty` | call | It finds or changes nothing. |
//! | `uncommitted` | call | Its write takes effect with the next `COMMIT`. |
//! | `resent` | call | It repeats a push whose reply was lost. |
//! | `html`, `outline 2` | request | Its body is a page, or has another format than without this flag. |
//! | `reads a` | call | Its statement also reads this table. |
//! | `opaque` | call | It commits a statement whose effect is not visible. |
//! | `creates 7`, `duplicate key` | call | Its reply has this identifier, or this error. |
//! | `second`, `third` | call | It is made for this request of a script. |
//! | `id 7` | request | Its path has this identifier instead of 1. |
//! | `abandoned` | request | seedstorm has reset it, because it had no answer. |
//! | `failure in body` | request | Its body reports a failure. |
//! | `overlapped`, `shortened` | request | It overlaps with another request, or its hold has ended early. |
//! | `local`, `ambiguous` | request | Its server is on the machine of the tests; another test uses that meanwhile. |
//! | `uncaught`, `mock` | `fail` | The message speaks of an uncaught exception, or counts the calls of a mock. |
//! | `at test_a.py:7`, `outage` | `fail` | The place of the assertion; the message speaks of an outage. |
//! | `command` | `pass`, `fail` | The result is that of the whole command. |
//! | `restarted worker` | `exit` | The service has a restart policy and no port. |
//! | `tls` | `undecoded` | The link uses TLS. |
//!
//! # Expected findings
//!
//! Each finding is a line with its rule, followed by its variant in parentheses if it has one. Lines that begin with
//! `|` give its summary and its details. If there is no such line, these are not compared.

mod notation;

use std::collections::BTreeMap;

use seedstorm_base::ids::NodeId;
use seedstorm_base::time::Span;
use seedstorm_model::fault::FaultKind;
use seedstorm_proxy::Origin;
use seedstorm_wire::Answer;

use crate::attempts::Services;
use crate::comparison::Comparison;
use crate::experiment::Experiment;
use crate::record::{Played, Record};
use crate::reference::Reference;
use crate::rows::{Row, Rows, State};
use crate::rules::{Objection, judge};
use crate::script::{ComparedTable, Order, Reading, Script, Send};
use crate::success::Said;

/// The call that the scripts of the tests count.
pub(crate) const PUSH: &str = "RPUSH payouts";

/// An experiment and what it has shown.
pub(crate) struct Case {
    pub(crate) experiment: Experiment,
    pub(crate) record: Record,
}

impl Case {
    #[track_caller]
    pub(crate) fn new(without_fault: &str, with_fault: &str) -> Self {
        let (mut experiment, record) = notation::parse(with_fault);
        let route = record.steps.first().expect("the run with the fault needs a request").route();

        let (_, mut control) = notation::parse(without_fault);
        let mut without_copies = control.clone();
        without_copies.steps.retain(|step| step.request.origin == Origin::Program);
        let reference = Reference::new(without_copies);
        let Some(index) = reference.record.steps.iter().position(|step| step.route() == route) else {
            panic!("the run without faults does not send `{route}`");
        };
        experiment.route = route.clone();
        experiment.usual = reference.usual(index);

        // The stepper counts a strike in a control run too.
        control.strikes.count = 1;
        control.steps.retain(|step| step.route() == route);
        experiment.usual.in_sequence = Comparison::new(&experiment, &control).and_then(Comparison::pair);
        Self { experiment, record }
    }

    #[track_caller]
    pub(crate) fn comparison(&self) -> Comparison<'_> {
        Comparison::new(&self.experiment, &self.record).expect("the run with the fault needs a [broken] call")
    }

    #[track_caller]
    fn check(&self, expected: &str, context: &str) {
        let expected: Vec<&str> = expected.lines().map(str::trim).filter(|line| !line.is_empty()).collect();
        let has_details = expected.iter().any(|line| line.starts_with('|'));
        let found = Vec::from_iter(judge(self.comparison()).iter().flat_map(describe));
        let shown = found.iter().filter(|text| has_details || !text.starts_with('|'));
        assert_eq!(Vec::from_iter(shown.flat_map(|text| text.lines()).map(str::trim)), expected, "\n{context}");
    }
}

pub(crate) fn record(text: &str) -> Record {
    notation::parse(text).1
}

pub(crate) fn reference(text: &str) -> Reference {
    Reference::new(record(text))
}

/// Replaces a part of a fixture. The part must occur exactly once, so that a typing error cannot disable a test.
#[track_caller]
pub(crate) fn edit(text: &str, old: &str, new: &str) -> String {
    assert_eq!(text.matches(old).count(), 1, "`{old}` must occur once in:\n{text}");
    text.replace(old, new)
}

/// Applies the rules to a run with a fault, and compares the findings.
#[track_caller]
pub(crate) fn check(without_fault: &str, with_fault: &str, expected: &str) {
    Case::new(without_fault, with_fault)
        .check(expected, &format!("without the fault: {without_fault}\nwith it: {with_fault}"));
}

/// The answers of a script and the rows of the table `t`, each with its key, as in `200 409 | 1 name=a, 2 name=b`.
/// The key `_` stands for the empty one, which the values from the answer to a GET have. A status with `!` has an
/// unusual body. A third part may have `pushes=2`, and `key` for an idempotency key.
pub(crate) fn played(text: &str) -> Played {
    let [answers, rows, more] = [0, 1, 2].map(|index| text.split('|').nth(index).unwrap_or_default());
    let row = |text: &str| {
        let mut words = text.split_whitespace();
        let cell = |word: &str| word.split_once('=').map(|(column, value)| (column.into(), value.to_owned()));
        Some((words.next()?.trim_start_matches('_').to_owned(), words.filter_map(cell).collect()))
    };
    let by_key: BTreeMap<String, Row> = rows.split(',').filter_map(row).collect();
    let tables = [("t".into(), Rows { count: by_key.len(), by_key: Some(by_key), ..Rows::default() })].into();
    let said = |status: &str| {
        let answer = status.trim_end_matches('!').parse().map_or(Answer::Missing, Answer::Http);
        Said { answer, outline: Some(status.ends_with('!').into()), form: None }
    };
    let calls = more.split_whitespace().filter_map(|it| Some((PUSH.into(), it.strip_prefix("pushes=")?.parse().ok()?)));
    Played {
        said: answers.split_whitespace().map(said).collect(),
        has_idempotency_key: more.contains("key"),
        state: State { tables, calls: calls.collect(), ..State::default() },
        ..Played::default()
    }
}

/// The table `t`, with this change.
pub(crate) fn compared(change: impl Fn(&mut ComparedTable)) -> ComparedTable {
    let mut table = serde_json::from_str(r#"{"table": {"name": "t"}, "is_counted": true, "ignored": []}"#).unwrap();
    change(&mut table);
    table
}

pub(crate) fn reading(table: ComparedTable) -> Reading {
    Reading::Rows { link: ["api".into(), "db".into()], tables: vec![table], before_table: None }
}

/// As [`check`], for a [`script_case`].
#[track_caller]
pub(crate) fn check_script(runs: [&str; 2], controls: &[&str], with_fault: &str, expected: &str) {
    script_case(runs, controls, with_fault).check(expected, with_fault);
}

/// A script that sends the request of its step again. The controls are what it leaves without a
/// request, with one and with two. A retry has a fourth, for one late request.
#[track_caller]
pub(crate) fn script_case(runs: [&str; 2], controls: &[&str], with_fault: &str) -> Case {
    let (mut case, is_retry) = (Case::new(runs[0], runs[1]), controls.len() == 4);
    let second = Send { at: Span::secs(is_retry.into()), ..Send::default() };
    let order = if is_retry { Order::Retrying } else { Order::Overtaking };
    let mut script = Script { sends: vec![Send::default(), second], order, ..Script::default() };
    let mut play = |it: Script| {
        let is_late = it.sends.first().is_some_and(|send| send.at > Span::ZERO);
        Ok::<_, ()>(Some(played(controls[if is_late { 3 } else { it.sends.len() }])))
    };
    script.expected = script.controls(&mut play).unwrap().ok().map(|it| it.expected);
    case.experiment = case.experiment.with_script(script);
    case.record.played = Some(played(with_fault));
    case
}

fn describe(Objection { finding, test }: &Objection) -> Vec<String> {
    let variant = if finding.variant.is_empty() { String::new() } else { format!(" ({})", finding.variant) };
    let mut lines = vec![format!("{}{variant}", finding.rule.name()), format!("| {}", finding.summary)];
    lines.extend(finding.details.iter().map(|(label, text)| format!("| {label}: {text}")));
    lines.extend(test.iter().map(|test| format!("| to be confirmed with {test}")));
    lines.extend(finding.is_lasting.then(|| "| is lasting".to_owned()));
    lines
}

#[test]
#[should_panic(expected = "bad fixture line `tset a`: unknown keyword")]
fn a_fixture_with_an_unknown_line_panics() {
    record("tset a");
}

#[test]
#[should_panic(expected = "bad fixture line `GET /a -> 200 [empty]`: the flag `empty` does not suit this line")]
fn a_fixture_with_a_misplaced_flag_panics() {
    record("GET /a -> 200 [empty]");
}

#[test]
#[should_panic(expected = "bad fixture line `api>db SELECT 1`: no request comes before it")]
fn a_fixture_with_a_call_outside_of_a_step_panics() {
    record("api>db SELECT 1");
}

/// Services that any fault may strike, and that use no names.
pub(crate) struct Plain;

impl Services for Plain {
    fn is_exposed(&self, _: NodeId, _: FaultKind) -> bool {
        true
    }

    fn finds_by_name(&self, _: NodeId, _: NodeId) -> bool {
        false
    }

    fn grace_period(&self, _: NodeId) -> Option<Span> {
        None
    }
}
