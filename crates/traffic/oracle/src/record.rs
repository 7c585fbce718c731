//! What a run has shown: the requests of the tests, the calls and writes that belong to each, and the test results.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use seedstorm_base::credentials::Known;
use seedstorm_base::ids::{NodeId, NodeSet};
use seedstorm_base::rng::content_hash;
use seedstorm_base::time::{Span, Time};
use seedstorm_proxy::{CallId, SeenCall};
use seedstorm_wire::{
    Answer, CallKind, Content, Created, Protocol, Reply, Routes, SqlError, TableUse, Write, WriteKind,
};

use crate::experiment::{Course, InTest};
use crate::rows::State;
use crate::script::Request;
use crate::senders::Senders;
use crate::success::Said;

/// How long services must be quiet for a step to have settled.
pub(crate) const QUIET: Span = Span::ms(30);
/// After this time, the response of a step streams through, and other requests are admitted. It may wait for them.
pub(crate) const PATIENCE: Span = Span::secs(2);
/// How many calls of one step are kept.
const MOST_CALLS: usize = 10_000;

/// The name of the service on each node. Replicas have the same name.
#[derive(Clone, Debug, Default)]
pub struct ServiceNames(pub Vec<Arc<str>>);

impl ServiceNames {
    pub(crate) fn of(&self, node: NodeId) -> &Arc<str> {
        &self.0[node.index()]
    }

    pub(crate) fn nodes_of(&self, service: &str) -> NodeSet {
        (0..).map(NodeId).zip(&self.0).filter(|(_, name)| ***name == *service).map(|(node, _)| node).collect()
    }
}

/// A call between two services.
#[derive(Clone, Debug)]
pub(crate) struct StepCall {
    pub(crate) seen: SeenCall,
    /// More of its statements than its shape has. The reference run does not keep that.
    pub(crate) long_shape: Option<Arc<str>>,
    pub(crate) answer: Answer,
    pub(crate) is_empty: bool,
    pub(crate) has_committed: bool,
    /// Whether it has committed a statement whose effect is not visible.
    pub(crate) may_have_written: bool,
    /// Whether it has such a statement itself.
    pub(crate) is_opaque: bool,
    pub(crate) is_in_transaction: bool,
    /// Whether it has ended after the answer of its step.
    pub(crate) is_background: bool,
    pub(crate) ended: Time,
    pub(crate) tables: Vec<TableUse>,
    pub(crate) error: Option<SqlError>,
    pub(crate) created: Option<Created>,
    pub(crate) idempotency_key: Option<u64>,
}

/// A write that has taken effect.
#[derive(Clone, Debug)]
pub(crate) struct Commit {
    pub(crate) writer: NodeId,
    pub(crate) write: Write,
    pub(crate) is_background: bool,
}

/// The calls that have ended in some period, in that order, and their writes.
#[derive(Clone, Debug, Default)]
pub(crate) struct Activity {
    pub(crate) calls: Vec<StepCall>,
    pub(crate) commits: Vec<Commit>,
}

/// One request of a test, with everything until the next one.
#[derive(Clone, Debug)]
pub(crate) struct Step {
    pub(crate) request: SeenCall,
    /// Its text. Only the reference run keeps that, and only if the request can be stored and sent again.
    pub(crate) text: Option<Arc<Request>>,
    /// Which request to its route it is in this run of the command, counted from 1.
    pub(crate) nth: u32,
    /// How often the command has run before.
    pub(crate) round: u32,
    pub(crate) began: Time,
    /// The tests that were running then, if the runner reports that.
    pub(crate) tests: Vec<Arc<str>>,
    /// Its place in its test, if only one was running.
    pub(crate) in_test: Option<InTest>,
    pub(crate) answer: Option<Answer>,
    pub(crate) content: Content,
    pub(crate) answered_at: Time,
    /// The copy that a `duplicate` fault has sent meanwhile, and its answer.
    pub(crate) duplicate: Option<(CallId, Option<Said>)>,
    pub(crate) is_overlapped: bool,
    /// Whether other work in the process of its server could be taken for its own.
    pub(crate) is_ambiguous: bool,
    /// Whether seedstorm has reset its connection, because it had no answer for too long.
    pub(crate) is_abandoned: bool,
    /// Whether its hold has ended early, so that more of its background writes may follow during later steps.
    pub(crate) is_shortened: bool,
    /// Whether the test has then queried a database itself.
    pub(crate) is_read_directly: bool,
    /// A service that has written to a database of SQLite before the answer.
    pub(crate) sqlite_writer: Option<NodeId>,
    pub(crate) activity: Activity,
}

/// Why a test has failed.
#[derive(Clone, Debug, Default)]
pub struct TestFailure {
    /// Its message.
    pub message: String,
    /// The place of the assertion, such as `test_orders.py:7`, or an empty string.
    pub place: String,
    /// Whether the message speaks of a server error, a broken connection or a timeout.
    pub names_outage: bool,
    /// Whether it speaks of an exception that nothing has caught.
    pub is_uncaught: bool,
    /// Whether it says that a mock was called too often or too seldom.
    pub counts_calls: bool,
}

/// A test that has passed or failed.
#[derive(Clone, Debug)]
pub(crate) struct TestRun {
    pub(crate) name: Arc<str>,
    /// Whether it stands for the whole command.
    pub(crate) is_command: bool,
    pub(crate) round: u32,
    /// When it began, or else when its command did.
    pub(crate) began: Time,
    pub(crate) ended: Time,
    pub(crate) failure: Option<TestFailure>,
}

/// A service has exited.
#[derive(Clone, Debug)]
pub struct ServiceEnd {
    /// Its node.
    pub node: NodeId,
    /// How it has ended, such as `exited with code 1`.
    pub how: String,
    /// The place of its crash, if that is known.
    pub crashed_in: Option<String>,
    /// The last lines of its log.
    pub last_output: String,
    /// Whether it has a restart policy and no open port, so that no client notices its exit.
    pub is_restarted_worker: bool,
}

/// A server error or a broken connection that a test has seen.
#[derive(Clone, Debug)]
pub(crate) struct SeenError {
    pub(crate) at: Time,
    /// The route and the number of its step, if it has one.
    pub(crate) step: Option<(Arc<str>, u32)>,
    pub(crate) answer: Answer,
}

/// What the fault of an experiment has done.
#[derive(Clone, Debug, Default)]
pub(crate) struct Strikes {
    pub(crate) first: Option<SeenCall>,
    pub(crate) count: u32,
    /// The greatest number of idle connections that one of them has reset.
    pub(crate) idle_resets: u32,
    /// The pushes that the first has let the callee execute, and one of them that was executed again.
    pub(crate) unacknowledged: Vec<Write>,
    pub(crate) resent: Option<Write>,
}

/// What a script has shown. Its calls are those of the first step.
#[derive(Clone, Debug, Default)]
pub struct Played {
    /// The answers to the requests that were sent.
    pub(crate) said: Vec<Said>,
    pub(crate) has_idempotency_key: bool,
    /// Each table that was changed, and whether old rows got new values.
    pub(crate) written: BTreeMap<String, bool>,
    pub(crate) state: State,
}

/// What a reference run has shown, or an experiment from its step on.
#[derive(Clone, Debug, Default)]
pub struct Record {
    pub(crate) names: ServiceNames,
    pub(crate) steps: Vec<Step>,
    /// What services have done while no test was running.
    pub(crate) idle: Activity,
    pub(crate) tests: Vec<TestRun>,
    pub(crate) errors: Vec<SeenError>,
    pub(crate) exits: Vec<ServiceEnd>,
    /// The caller, the callee and the port of each link that is not decoded, and whether it uses TLS.
    pub(crate) undecoded: Vec<(NodeId, NodeId, u16, bool)>,
    /// The callers and the callees of those that have negotiated TLS within the protocol of a database.
    pub(crate) tls_databases: Vec<(NodeId, NodeId, Protocol)>,
    /// The values that the first run of the command has shown.
    pub(crate) routes: Routes,
    /// Whether a step has had less time to settle, because a test had a WebSocket or a long poll.
    pub(crate) has_hurried: bool,
    pub(crate) strikes: Strikes,
    pub(crate) senders: Senders,
    /// The credentials in the requests of the tests and in their answers, since the run has begun.
    pub(crate) credentials: Arc<Known>,
    /// The services that the experiment has restarted.
    pub(crate) restarted: Vec<NodeId>,

    /// The tests that have failed in each repetition, and one of them that has passed after the restart.
    pub(crate) still_failing: Vec<Arc<str>>,
    pub(crate) cured_test: Option<Arc<str>>,
    pub(crate) course: Course,
    /// Each replica with its primary.
    pub(crate) replicas: BTreeSet<(NodeId, NodeId)>,
    /// What the script of the experiment has shown, if it could be played to its end.
    pub played: Option<Played>,
}

pub(crate) fn is_http(seen: &SeenCall) -> bool {
    matches!(seen.call.protocol, Some(Protocol::Http1 | Protocol::Http2))
}

pub(crate) fn is_mutating(kind: CallKind) -> bool {
    matches!(kind, CallKind::Write | CallKind::Commit | CallKind::Push | CallKind::Publish)
}

/// Whether a test is a subtest of another.
pub(crate) fn is_part_of(test: &str, parent: &str) -> bool {
    test.strip_prefix(parent).is_some_and(|rest| rest.starts_with('/') || rest.starts_with(" > "))
}

impl Activity {
    pub(crate) fn add(&mut self, ended: Time, seen: SeenCall, reply: Reply, is_background: bool) {
        let Reply { answer, is_empty, writes, may_have_written, is_in_transaction, tables, error, created, .. } = reply;
        let Reply { is_opaque, idempotency_key, long_shape, .. } = reply;
        let has_committed = !writes.is_empty();
        self.add_writes(seen.caller, writes, is_background);
        if self.calls.len() < MOST_CALLS {
            self.calls.push(StepCall {
                seen,
                long_shape,
                answer,
                is_empty,
                has_committed,
                may_have_written,
                is_opaque,
                is_in_transaction,
                is_background,
                ended,
                tables,
                error,
                created,
                idempotency_key,
            });
        }
    }

    pub(crate) fn add_writes(&mut self, writer: NodeId, writes: Vec<Write>, is_background: bool) {
        self.commits.extend(writes.into_iter().map(|write| Commit { writer, write, is_background }));
    }

    /// The SQL writes, without these statements.
    pub(crate) fn writes<'a>(&'a self, bookkeeping: &'a [Arc<str>]) -> impl Iterator<Item = &'a Commit> {
        self.commits.iter().filter(|it| it.write.kind != WriteKind::Push && !bookkeeping.contains(&it.write.shape))
    }
}

impl Played {
    pub(crate) fn answers(&self) -> Vec<Answer> {
        self.said.iter().map(|said| said.answer).collect()
    }
}

impl StepCall {
    /// Whether making it again has a further effect outside of SQL, as with a push or a POST.
    pub(crate) fn is_counted(&self) -> bool {
        let what = &self.seen.call;
        let is_repeatable = ["PUT ", "DELETE "].iter().any(|method| what.shape.starts_with(method));
        let is_post = is_http(&self.seen) && what.kind == CallKind::Write && !is_repeatable;
        // Nobody may be listening to a message.
        let has_worked = self.answer.is_success() && (!self.is_empty || what.kind == CallKind::Publish);
        has_worked && (is_post || matches!(what.kind, CallKind::Push | CallKind::Publish))
    }
}

impl Step {
    pub(crate) fn said(&self) -> Said {
        Said::new(self.answer.unwrap_or_default(), &self.content)
    }

    pub(crate) fn route(&self) -> &Arc<str> {
        &self.request.call.shape
    }

    /// A hash of the calls for which its answer has waited, without their values.
    pub(crate) fn hash_of_calls(&self) -> u32 {
        let calls = self.activity.calls.iter().filter(|it| !it.is_background && it.seen.id > self.request.id);
        let shapes = calls.filter(|it| it.seen.call.kind != CallKind::Setup).map(|it| &it.seen.call.shape);
        content_hash(&BTreeSet::from_iter(shapes)) as u32
    }

    pub(crate) fn is_mutating(&self) -> bool {
        is_mutating(self.request.call.kind)
    }

    pub(crate) fn is_delete(&self) -> bool {
        self.route().starts_with("DELETE ")
    }

    pub(crate) fn has_succeeded(&self) -> bool {
        self.answer.is_some_and(Answer::is_success)
    }

    /// Whether all its calls have worked, including one on the link of this broken call.
    pub(crate) fn is_unaffected_by(&self, broken: &SeenCall) -> bool {
        let calls = || self.activity.calls.iter();
        calls().all(|call| call.answer.is_success() && call.seen.id != broken.id)
            && calls().any(|call| (call.seen.caller, call.seen.callee) == (broken.caller, broken.callee))
    }

    /// Whether its server is on the machine of the tests.
    pub(crate) fn is_local(&self) -> bool {
        self.request.is_local()
    }

    /// Whether its calls may be those of the tests, or a part of a transaction that the test rolls back.
    pub(crate) fn is_skipped(&self) -> bool {
        let last_statement = self.activity.calls.iter().rfind(|call| !call.tables.is_empty());
        let is_ended = |last: &StepCall| {
            let mut later = self.activity.calls.iter().filter(|it| it.seen.connection == last.seen.connection);
            later.next_back().is_some_and(|it| !it.is_in_transaction)
        };
        let has_open_write =
            self.activity.commits.is_empty() && self.is_mutating() && last_statement.is_some_and(|it| !is_ended(it));
        self.is_local() && (self.is_ambiguous || has_open_write)
    }

    /// Whether the proxy can hold it and send it again.
    pub(crate) fn is_http1(&self) -> bool {
        self.request.call.protocol == Some(Protocol::Http1)
    }

    /// Whether its connection has become a WebSocket, or has changed to another protocol.
    pub(crate) fn is_upgraded(&self) -> bool {
        self.answer == Some(Answer::Http(101))
    }

    pub(crate) fn is_answered(&self) -> bool {
        self.answer.is_some() && self.duplicate.as_ref().is_none_or(|(_, said)| said.is_some())
    }

    /// Whether a call has ended well after the answer.
    pub(crate) fn is_late(&self, call: &StepCall) -> bool {
        call.is_background && call.ended > self.answered_at + QUIET
    }

    /// The calls with which a poller has found work for it, or anything but a frequent timer has changed state well
    /// after its answer.
    pub(crate) fn late_work(&self) -> Vec<&StepCall> {
        const FREQUENT: usize = 3;
        const STEADY_SECONDS: u64 = 20;
        let calls = self.activity.calls.iter().filter(|it| it.is_background && it.seen.call.kind != CallKind::Setup);
        let mut seconds: BTreeMap<_, BTreeSet<u64>> = BTreeMap::new();
        for call in calls.clone() {
            seconds.entry((&call.seen.call.shape, call.is_empty)).or_default().insert(call.ended.0 / Span::secs(1).0);
        }
        let is_work = |call: &&StepCall| {
            let what = &call.seen.call;
            let lasts = |times: &BTreeSet<u64>| times.first().zip(times.last()).map_or(0, |(first, last)| last - first);
            let is_frequent = |is_empty| {
                seconds
                    .get(&(&what.shape, is_empty))
                    .is_some_and(|it| it.len() >= FREQUENT && lasts(it) >= STEADY_SECONDS)
            };
            let may_write = what.kind == CallKind::Opaque || is_mutating(what.kind) && !is_frequent(false);
            is_frequent(true) || may_write && self.is_late(call)
        };
        calls.filter(|call| !call.is_empty && call.seen.id > self.request.id).filter(is_work).collect()
    }

    /// Whether the same test may have sent both.
    pub(crate) fn shares_test_with(&self, other: &Self) -> bool {
        self.tests == other.tests || self.tests.iter().any(|test| other.tests.contains(test))
    }
}

#[cfg(test)]
mod tests {
    use super::is_part_of;
    use crate::tests::record;

    /// How many calls are late work, if these follow a request.
    fn late_calls(calls: &str) -> usize {
        record(&format!("POST /jobs -> 202; {calls}")).steps[0].late_work().len()
    }

    /// The same background call after each of these pauses in seconds.
    fn polls(call: &str, pauses: &[u32]) -> String {
        pauses.iter().map(|pause| format!("wait {pause}s; {call};")).collect()
    }

    #[test]
    fn a_write_well_after_the_answer_is_late_work() {
        for (calls, expected) in [
            ("wait 31ms; worker>db UPDATE jobs [background]", 1),
            ("wait 31ms; worker>redis PUBLISH done [background]", 1),
            ("wait 31ms; worker>db COMMIT [background]", 1),
            ("wait 31ms; worker>queue data to port 5672 [background]", 1),
            ("wait 30ms; worker>db UPDATE jobs [background]", 0),
            ("wait 31ms; worker>db UPDATE jobs", 0),
            ("wait 31ms; worker>db UPDATE jobs [background, empty]", 0),
            ("wait 31ms; worker>db UPDATE jobs [background, early]", 0),
            ("wait 31ms; worker>db SELECT FROM jobs [background]", 0),
        ] {
            assert_eq!(late_calls(calls), expected, "{calls}");
        }
    }

    #[test]
    fn a_write_in_three_different_seconds_over_twenty_is_a_timer() {
        let heartbeat = "worker>db UPDATE heartbeats [background]";
        for (pauses, expected) in [([1, 10, 10], 0), ([1, 10, 9], 3), ([1, 0, 20], 3)] {
            assert_eq!(late_calls(&polls(heartbeat, &pauses)), expected, "{pauses:?}");
        }
        assert_eq!(late_calls(&polls(heartbeat, &[1, 10, 10, 10])), 0);
        assert_eq!(late_calls(&polls("worker>queue data to port 5672 [background]", &[1, 10, 10])), 3);
    }

    #[test]
    fn the_one_poll_that_finds_something_is_late_work() {
        let empty_polls = polls("worker>db SELECT FROM jobs [background, empty]", &[1, 10, 10]);
        assert_eq!(late_calls(&format!("worker>db SELECT FROM jobs [background]; {empty_polls}")), 1);
    }

    #[test]
    fn a_poll_before_the_answer_or_a_setup_call_is_no_late_work() {
        let empty_polls = |call: &str| polls(&format!("{call} [background, empty]"), &[1, 10, 10]);
        assert_eq!(late_calls(&format!("api>db SELECT 1; {}", empty_polls("api>db SELECT 1"))), 0);
        assert_eq!(late_calls(&format!("api>db BEGIN [background]; {}", empty_polls("api>db BEGIN"))), 0);
    }

    #[test]
    fn a_step_is_unaffected_if_all_its_calls_work_and_one_uses_the_broken_link() {
        for (calls, expected) in [
            ("api>redis GET a; api>db SELECT 1", true),
            ("api>redis GET a -> error; api>db SELECT 1", false),
            ("api>redis GET a; worker>db SELECT 1", false),
        ] {
            let record = record(&format!("POST /a -> 200; api>db UPDATE a -> ok [broken]; GET /a -> error; {calls}"));
            let broken = record.strikes.first.as_ref().unwrap();
            assert!(!record.steps[0].is_unaffected_by(broken));
            assert_eq!(record.steps[1].is_unaffected_by(broken), expected, "{calls}");
        }
    }

    #[test]
    fn a_step_is_answered_when_its_duplicate_is_too() {
        for (run, expected) in [
            ("POST /a -> none", true),
            ("POST /a -> pending", false),
            ("POST /a -> 201; duplicate -> pending", false),
            ("POST /a -> 201; duplicate -> 409", true),
        ] {
            assert_eq!(record(run).steps[0].is_answered(), expected, "{run}");
        }
    }

    #[test]
    fn beyond_ten_thousand_calls_a_step_keeps_only_the_writes() {
        let record = record(&format!("POST /a -> 201; {}", "api>db UPDATE a;".repeat(10_001)));
        let activity = &record.steps[0].activity;
        assert_eq!((activity.calls.len(), activity.commits.len()), (10_000, 10_001));
    }

    #[test]
    fn a_subtest_is_named_after_its_parent_and_a_separator() {
        for (test, expected) in [("cart/empty", true), ("cart > empty", true), ("cart", false), ("carts/empty", false)]
        {
            assert_eq!(is_part_of(test, "cart"), expected, "{test}");
        }
    }
}
