//! The settings of a run in which the tests send one request at a time. A reproducer stores them, so that its run can
//! be judged without the reference run.

use std::sync::Arc;

use seedstorm_base::time::Span;
use seedstorm_wire::{Answer, Form, WriteKind};
use serde::{Deserialize, Serialize};

use crate::results::{Injection, Rule};
use crate::script::{Order, Request, Script, Send};
use crate::success::Said;

/// How long the application gets to recover from a fault.
pub const FULL_FREEZE: Span = Span::secs(300);
/// The same in a brief screening run. What is still wrong then is examined with the full freeze.
pub const SHORT_FREEZE: Span = Span::secs(35);
/// From this many tests on, a suite is not repeated just to learn more about it.
pub const LARGE_SUITE: usize = 100;
/// How many outages follow each other to find a leak.
pub const REPEATED_OUTAGES: u32 = 20;

/// How the requests of the tests are paced, and what is done at one of them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Stepping {
    /// How long the services run alone before the first request, so that their start-up jobs do not count as its work.
    #[serde(default)]
    pub idle: Span,
    /// Whether databases seem not to support TLS.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub hides_tls: bool,
    /// Whether requests to a server on the machine of the tests are steps too.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub follows_loopback: bool,
    /// How long the tests are frozen after a request that may start background work.
    pub settle: Span,
    /// The tests that do not run, because earlier commands have shown that they add nothing.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub left_out: Vec<String>,
    /// What is done at one step.
    pub experiment: Option<Experiment>,
}

/// What is done at one step, and what its result is compared with. The fault itself is an entry of the plan.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Experiment {
    /// The route of the step.
    pub route: Arc<str>,
    /// Which request to that route it is, counted from 1.
    pub nth: u32,
    /// Its place in its test, if the runner reports tests. This replaces `nth`, which changes with the other tests.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub test: Option<InTest>,
    /// The kind of fault.
    pub fault: Injection,
    /// Set if the run has no fault, and otherwise does what a run with the fault has done.
    #[serde(skip)]
    pub control: Option<Course>,
    /// How long the tests are frozen after the fault.
    pub freeze: Span,
    /// What follows the fault.
    pub procedure: Procedure,
    /// A request that is sent once: after the answer while the replicas are late, or while a commit is held.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub followed_by: Option<Request>,
    /// The rule whose finding makes the run fail.
    pub rule: Option<Rule>,
    /// What the reference run has shown.
    pub usual: Usual,
}

/// The place of a step in a test.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct InTest {
    /// The name of the test.
    pub name: Arc<str>,
    /// Which of that test's requests to its route it is, counted from 1.
    pub nth: u32,
}

/// What a run with a fault has done besides the fault, so that a control run can do the same.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Course {
    /// How long after the beginning of the step the tests went on.
    pub(crate) pause: Span,
    /// How many copies of the request had succeeded by then, and how often the command had been repeated.
    pub(crate) copies: u32,
    pub(crate) rounds: u32,
    /// How many further repetitions have failed.
    pub(crate) repetitions: u32,
}

/// What follows a fault.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Procedure {
    /// Looks cheaply for anything suspicious: the freeze ends early if nothing is missing, a failed request is sent
    /// again, and a few later tests run.
    Screen {
        /// Whether all later tests run if the application has hidden the fault.
        runs_to_end: bool,
        /// Whether the run ends as soon as a copy of the request or the affected test has shown the recovery, and
        /// at the latest with that test. A service that exits is then restarted only after the outage.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        is_brief: bool,
    },
    /// Keeps the whole freeze, and runs until this test has ended, or else the tests that were running.
    Confirm(Option<Arc<str>>),
    /// Keeps the whole freeze, and runs until the command has ended.
    RunToEnd,
    /// Repeats the command while any test keeps failing, and then once more after a restart of the calling services.
    Recover,
    /// Sends the request twice, and ends. A control run sends the copy after the answer.
    SendTwice,
    /// Lets the test go on at once, because the broken call is its own.
    InProcess,
    /// Sends requests in place of the test's, reads what they have left, and ends.
    Script(Box<Script>),
}

/// What a step and the suite do without faults.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Usual {
    /// The answer of the step.
    pub answer: Answer,
    /// The [outline](seedstorm_wire::Content::outline) of that answer.
    pub outline: Option<u32>,
    /// The form of that answer's body, if it is JSON.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub form: Option<Form>,
    /// Whether that answer takes seconds, as that of a long poll does.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_slow: bool,
    /// Whether its test then reads what it has changed.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_read_back: bool,
    /// The name of its route in findings, and then the other routes that these cover. It is empty if there are none.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub aliases: Vec<Arc<str>>,
    /// What its route has in common with others that differ only in names which the tests have invented.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub family: Option<Arc<str>>,
    /// A hash of its calls, which identifies its route after a renaming.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub calls: Option<u32>,
    /// Its SQL writes, without bookkeeping. There are none if it overlaps with another request.
    pub writes: Vec<UsualWrite>,
    /// Whether services go on working for it after its answer.
    pub has_background_work: bool,
    /// Whether it pushes the same value to Redis more than once.
    pub repeats_push: bool,
    /// Whether it creates two resources with the same POST.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub repeats_post: bool,
    /// The steps that get a server error, by their routes and numbers.
    pub failing_steps: Vec<(Arc<str>, u32)>,
    /// What happens if it is sent twice in sequence.
    pub in_sequence: Option<Pair>,
    /// The statements that reads or timers commit too.
    pub bookkeeping: Vec<Arc<str>>,
    /// Its INSERTs that only add to a log.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub logs: Vec<Arc<str>>,
    /// The services that exit.
    pub exiting_services: Vec<Arc<str>>,
    /// The tests that fail.
    pub failing_tests: Vec<Arc<str>>,
    /// The tests that fail when the command runs again.
    pub unrepeatable_tests: Vec<Arc<str>>,
    /// Whether the suite is short and repeatable, so that the command may run again without a suspicion.
    pub may_rerun: bool,
    /// Whether its server is on the machine of the tests, so that these cannot be frozen.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_local: bool,
}

/// A statement that a step commits.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct UsualWrite {
    /// The service that commits it.
    pub service: Arc<str>,
    /// The statement without its values.
    pub statement: Arc<str>,
    /// What it does.
    pub kind: WriteKind,
    /// How often it is committed.
    pub count: usize,
    /// Whether the answer never waits for it.
    pub is_background: bool,
}

/// The result of two equal requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Pair {
    /// Their answers, in ascending order.
    pub answers: [Answer; 2],
    /// How many INSERTs they have committed together, without those into logs.
    pub inserts: usize,
}

impl Experiment {
    /// Whether it is a brief screening run.
    #[must_use]
    pub fn is_brief(&self) -> bool {
        matches!(self.procedure, Procedure::Screen { is_brief: true, .. })
    }

    /// Its script, if it has one.
    #[must_use]
    pub fn script(&self) -> Option<&Script> {
        if let Procedure::Script(script) = &self.procedure { Some(script) } else { None }
    }

    /// The same with another script.
    #[must_use]
    pub fn with_script(&self, script: Script) -> Self {
        Self { procedure: Procedure::Script(Box::new(script)), ..self.clone() }
    }

    /// If it lets two requests race: the same with the second request after the first. It needs no fault.
    #[must_use]
    pub fn in_turn(&self) -> Option<Self> {
        let script = match &self.procedure {
            Procedure::SendTwice => Script { sends: vec![Send::default(); 2], ..Script::default() },
            Procedure::Script(script) if script.order == Order::Overtaking => Script::clone(script),
            _ => return None,
        };
        Some(Self { rule: None, ..self.with_script(Script { order: Order::InTurn, ..script }) })
    }

    /// The routes of its step and of the other requests that it sends to change data.
    #[must_use]
    pub fn routes(&self) -> Vec<Arc<str>> {
        let others = self.script().into_iter().flat_map(|script| &script.sends).filter_map(|it| it.other.as_ref());
        [&self.route].into_iter().chain(others.map(|it| &it.route)).cloned().collect()
    }

    /// The requests that it has besides that of its step.
    pub(crate) fn other_requests(&mut self) -> impl Iterator<Item = &mut Request> {
        let script = if let Procedure::Script(script) = &mut self.procedure { Some(script) } else { None };
        self.followed_by.iter_mut().chain(script.into_iter().flat_map(|script| script.other_requests()))
    }

    /// Whether the command may run again without a suspicion.
    pub(crate) fn may_rerun(&self) -> bool {
        self.usual.may_rerun && !self.is_brief()
    }
}

impl Usual {
    /// Whether `request_race` applies to the step: it inserts into more than logs, and deletes nothing.
    pub(crate) fn adds_rows(&self) -> bool {
        let has = |kind| self.writes.iter().any(|it| it.kind == kind && !self.logs.contains(&it.statement));
        has(WriteKind::Insert) && !has(WriteKind::Delete)
    }

    pub(crate) fn said(&self) -> Said {
        Said { answer: self.answer, outline: self.outline, form: self.form.clone() }
    }
}

impl UsualWrite {
    /// Whether it has an assignment such as `total = total + ?` or `total = ? + COALESCE(total, ?)`.
    pub(crate) fn accumulates(&self) -> bool {
        let words = self.statement.split([' ', '(', ')', ',']).filter_map(|word| word.rsplit('.').next());
        let words: Vec<&str> =
            words.filter(|word| !word.is_empty() && !word.eq_ignore_ascii_case("COALESCE")).collect();
        (0..words.len()).any(|start| match words[start..] {
            [column, "=", "?", "+", same, ..] => column == same,
            [column, "=", same, "+" | "-", ..] | [column, "=", same, "?", "+" | "-", ..] => column == same,
            _ => false,
        })
    }
}

impl Pair {
    pub(crate) fn successes(self) -> usize {
        self.answers.iter().filter(|answer| answer.is_success()).count()
    }

    pub(crate) fn describe(self) -> String {
        let Self { answers: [first, second], inserts } = self;
        format!("{first} and {second}, with {inserts} INSERT{}", if inserts == 1 { "" } else { "s" })
    }
}
