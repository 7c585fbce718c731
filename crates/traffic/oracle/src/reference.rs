//! What the run without faults says about each step: its usual answer and writes, and whether a test reads them back.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use seedstorm_wire::{Answer, CallKind, Protocol, TableUse, WriteKind};

use crate::experiment::{Usual, UsualWrite};
use crate::names::RouteNames;
use crate::record::{Commit, PATIENCE, Record, Step, StepCall, is_http};
use crate::results::Gap;
use crate::tables::{Tables, written_by};

/// A suite with at most this many steps is run again after each fault.
const SHORT_SUITE: usize = 25;
/// How many steps after a change are searched for a read of it.
pub(crate) const READ_WITHIN: usize = 20;
/// The settings of a recording suit a suite if at most one in this many tests fails.
pub const TOLERATED: usize = 5;

/// The record of a reference run, with what follows from it for all steps.
pub struct Reference {
    pub(crate) record: Record,
    pub(crate) routes: RouteNames,
    /// The parts of each step's [`Usual`] that concern the whole suite.
    pub(crate) of_suite: Usual,
    /// The calls that services also make while idle, and whether they find nothing then.
    idle_calls: BTreeSet<(Arc<str>, bool)>,
    /// The calls that several routes make which only read, such as those of a rate limiter.
    pub(crate) common_calls: BTreeSet<Arc<str>>,
    pub(crate) tables: Tables,
}

fn distinct<'a>(names: impl Iterator<Item = &'a Arc<str>>) -> Vec<Arc<str>> {
    names.collect::<BTreeSet<_>>().into_iter().cloned().collect()
}

fn words(statement: &str) -> impl Iterator<Item = &str> {
    statement
        .split([' ', '(', ')', ','])
        .filter_map(|word| word.rsplit('.').next())
        .map(|it| it.trim_matches(['"', '`']))
}

/// The tables that a statement names.
fn tables(statement: &str) -> impl Iterator<Item = &str> {
    let is_keyword = |word: &str| ["INTO", "UPDATE", "FROM", "JOIN"].iter().any(|it| it.eq_ignore_ascii_case(word));
    let pairs = words(statement).zip(words(statement).skip(1));
    pairs.filter(move |(before, word)| is_keyword(before) && !word.is_empty()).map(|(_, table)| table)
}

pub(crate) fn is_sql(call: &StepCall) -> bool {
    matches!(call.seen.call.protocol, Some(Protocol::Postgres | Protocol::Mysql))
}

/// The statements that timers or reading requests commit, unless they may be late work of a step just before.
fn bookkeeping(record: &Record) -> Vec<Arc<str>> {
    let mut all = BTreeSet::new();
    for commit in record.idle.writes(&[]) {
        all.insert(&commit.write.shape);
    }
    for (index, step) in record.steps.iter().enumerate() {
        if step.is_mutating() || step.is_overlapped {
            continue;
        }
        let earlier = &record.steps[index.saturating_sub(READ_WITHIN)..index];
        for commit in step.activity.writes(&[]) {
            let is_same = |other: &Commit| other.is_background && other.write.shape == commit.write.shape;
            if !earlier.iter().any(|it| it.is_shortened && it.activity.commits.iter().any(is_same)) {
                all.insert(&commit.write.shape);
            }
        }
    }
    all.into_iter().cloned().collect()
}

impl Reference {
    /// Evaluates the record of a reference run.
    #[must_use]
    pub fn new(mut record: Record) -> Self {
        record.steps.retain(|step| step.round == 0);
        for step in &mut record.steps {
            let calls = Some(step.hash_of_calls());
            step.text.iter_mut().for_each(|text| Arc::make_mut(text).calls = calls);
        }
        let reads = record.steps.iter().filter(|step| !step.is_mutating() && !step.is_overlapped);
        let (mut first_routes, mut common_calls) = (BTreeMap::new(), BTreeSet::new());
        for step in reads {
            for shape in step.activity.calls.iter().filter(|call| !call.is_background).map(|call| &call.seen.call.shape)
            {
                if *first_routes.entry(shape).or_insert(step.route()) != step.route() {
                    common_calls.insert(shape.clone());
                }
            }
        }
        let failed = |round: u32| record.tests.iter().filter(move |it| it.round == round && it.failure.is_some());
        let failing_tests = distinct(failed(0).map(|test| &test.name));
        let is_repeatable = record.tests.iter().any(|test| test.round == 1 && test.failure.is_none());
        // A runner may stop at its first failure, or skip the tests that depend on it.
        let names = |round: u32| {
            record.tests.iter().filter(move |it| it.round == round && !it.is_command).map(|test| &test.name)
        };
        let (repeated, has_failed) = (distinct(names(1)), failed(1).next().is_some());
        let unreached = names(0).filter(|name| has_failed && repeated.binary_search(name).is_err());
        let of_suite = Usual {
            bookkeeping: bookkeeping(&record),
            exiting_services: distinct(record.exits.iter().map(|exit| record.names.of(exit.node))),
            unrepeatable_tests: distinct(
                failed(1).map(|test| &test.name).chain(unreached).filter(|it| !failing_tests.contains(it)),
            ),
            failing_tests,
            may_rerun: is_repeatable && record.steps.len() <= SHORT_SUITE,
            ..Usual::default()
        };
        let idle_calls = record.idle.calls.iter().map(|it| (it.seen.call.shape.clone(), it.is_empty)).collect();
        let (routes, tables) = (RouteNames::new(&record), Tables::new(&record));
        Self { routes, tables, record, of_suite, idle_calls, common_calls }
    }

    /// How many tests have failed, and how many have run.
    #[must_use]
    pub fn failures(&self) -> (usize, usize) {
        (self.of_suite.failing_tests.len(), self.record.tests.iter().filter(|test| test.round == 0).count())
    }

    /// The tests that have failed.
    #[must_use]
    pub fn failing_tests(&self) -> &[Arc<str>] {
        &self.of_suite.failing_tests
    }

    /// Whether the settings of the recording suit the application, as far as it shows.
    #[must_use]
    pub fn suits_settings(&self) -> bool {
        let (failed, all) = self.failures();
        self.record.tls_databases.is_empty() && failed * TOLERATED <= all
    }

    /// Each earlier name of a route that has got another one, with that.
    #[must_use]
    pub fn renamed_routes(&self) -> BTreeMap<String, String> {
        let routes = self.record.steps.iter().map(|step| (step.route(), self.routes.of(step.route())));
        routes.filter(|(old, new)| old != new).map(|(old, new)| (old.to_string(), new.to_string())).collect()
    }

    /// The number of tests that the command has reported.
    #[must_use]
    pub fn tests(&self) -> usize {
        self.test_names().count()
    }

    /// The gaps that remain if the tests fail unless the databases offer TLS.
    #[must_use]
    pub fn required_tls(&self) -> Vec<Gap> {
        let gap = |&(caller, callee, protocol)| {
            let [caller, callee] = [caller, callee].map(|node| self.record.names.of(node).to_string());
            Gap::RequiredTls { caller, callee, is_mysql: protocol == Protocol::Mysql }
        };
        self.record.tls_databases.iter().map(gap).collect()
    }

    /// The names of the tests that have ended, in their order.
    pub(crate) fn test_names(&self) -> impl Iterator<Item = &Arc<str>> {
        self.record.tests.iter().filter(|test| test.round == 0 && !test.is_command).map(|test| &test.name)
    }

    /// How many steps precede the test of a step.
    #[must_use]
    pub fn steps_before_test(&self, index: usize) -> usize {
        let steps = &self.record.steps;
        steps[..index].iter().rposition(|other| !other.shares_test_with(&steps[index])).map_or(0, |last| last + 1)
    }

    /// Whether a test sends a request to this route.
    #[must_use]
    pub fn has_route(&self, route: &str) -> bool {
        self.record.steps.iter().any(|step| **step.route() == *route)
    }

    /// The number of its steps.
    #[must_use]
    pub fn steps(&self) -> usize {
        self.record.steps.len()
    }

    /// Whether the tests send no HTTP or gRPC request. Those that cause no call do not count if they stay on their
    /// machine, or if the tests push to Redis.
    pub(crate) fn is_in_process(&self) -> bool {
        let steps = || self.record.steps.iter();
        let pushes = steps().any(|step| step.request.call.kind == CallKind::Push);
        steps()
            .filter(|step| is_http(&step.request))
            .all(|step| (pushes || step.is_local()) && step.activity.calls.is_empty())
    }

    /// Whether a timer may have made this call, rather than the step in which it has ended.
    pub(crate) fn is_periodic(&self, call: &StepCall) -> bool {
        call.is_background && self.idle_calls.contains(&(call.seen.call.shape.clone(), call.is_empty))
    }

    /// The steps from this one on that its tests may have sent.
    fn of_same_tests(&self, index: usize) -> impl Iterator<Item = &Step> {
        let steps = &self.record.steps[index..];
        steps.iter().take_while(|other| other.shares_test_with(&steps[0]))
    }

    /// The steps of its test that are near this one. Those that follow it come first.
    pub(crate) fn steps_around(&self, index: usize) -> impl Iterator<Item = &Step> {
        let steps = &self.record.steps;
        let earlier = steps[..index].iter().rev().take_while(move |other| other.shares_test_with(&steps[index]));
        self.later_steps(index).chain(earlier.take(READ_WITHIN))
    }

    /// The steps that soon follow this one in its test.
    pub(crate) fn later_steps(&self, index: usize) -> impl Iterator<Item = &Step> {
        self.of_same_tests(index).take(READ_WITHIN).skip(1)
    }

    /// Whether two steps are sent to the same service.
    pub(crate) fn has_same_server(&self, one: &Step, other: &Step) -> bool {
        self.record.names.of(one.request.callee) == self.record.names.of(other.request.callee)
    }

    /// Whether services go on working for a step after its answer.
    pub(crate) fn has_background_work(&self, step: &Step) -> bool {
        let is_work = |call: &StepCall| match call.seen.call.kind {
            CallKind::Setup => false,
            CallKind::Opaque => true,
            _ => !self.is_periodic(call),
        };
        step.activity.calls.iter().any(|call| call.is_background && is_work(call))
    }

    /// The SQL writes that a step is judged by.
    pub(crate) fn writes_of(&self, step: &Step) -> Vec<UsualWrite> {
        let mut writes: Vec<UsualWrite> = Vec::new();
        let is_judged = step.is_mutating() && step.has_succeeded() && !step.is_overlapped;
        for commit in step.activity.writes(&self.of_suite.bookkeeping).filter(|_| is_judged) {
            let (service, statement) = (self.record.names.of(commit.writer).clone(), commit.write.shape.clone());
            let (kind, is_background) = (commit.write.kind, commit.is_background);
            match writes.iter_mut().find(|it| it.service == service && it.statement == statement) {
                Some(known) => known.count += 1,
                None => writes.push(UsualWrite { service, statement, kind, count: 1, is_background }),
            }
        }
        writes
    }

    /// The INSERTs of the step at this position that only add to a shared log, or to one of these tables.
    #[must_use]
    pub fn logs_of(&self, index: usize, records: &[Arc<str>]) -> Vec<Arc<str>> {
        let step = &self.record.steps[index];
        let is_log = |it: &TableUse| {
            let is_record = records.contains(&it.table.name) || self.tables.is_shared_log(step, &it.table);
            it.write == Some(WriteKind::Insert) && is_record
        };
        let adds_to_log = |call: &&StepCall| written_by(call).next().is_some() && written_by(call).all(is_log);
        distinct(step.activity.calls.iter().filter(adds_to_log).map(|call| &call.seen.call.shape))
    }

    /// What its run has shown.
    #[must_use]
    pub fn record(&self) -> &Record {
        &self.record
    }

    pub(crate) fn usual(&self, index: usize) -> Usual {
        let step = &self.record.steps[index];
        let pushing = self.of_same_tests(index).take(if self.is_in_process() { usize::MAX } else { 1 });
        let writes: Vec<_> = pushing.flat_map(|it| &it.activity.commits).map(|commit| &commit.write).collect();
        let mut pushes = step.activity.commits.iter().filter(|commit| commit.write.kind == WriteKind::Push);
        let posts: Vec<u64> = step.activity.calls.iter().filter_map(|call| Some(call.created?.request)).collect();
        let failing = self.record.steps.iter().filter(|it| it.answer.is_none_or(Answer::is_server_error));
        Usual {
            answer: step.answer.unwrap_or_default(),
            outline: Some(step.content.outline),
            form: step.content.form.clone(),
            is_slow: step.answered_at >= step.began + PATIENCE,
            is_read_back: self.read_back_after(index).is_some(),
            aliases: self.routes.aliases(step.route()),
            family: self.routes.family(step.route()),
            writes: self.writes_of(step),
            logs: self.logs_of(index, &[]),
            calls: Some(step.hash_of_calls()),
            has_background_work: self.has_background_work(step),
            repeats_push: pushes.any(|push| writes.iter().filter(|other| ***other == push.write).count() > 1),
            repeats_post: posts.iter().collect::<BTreeSet<_>>().len() < posts.len(),
            failing_steps: failing.map(|step| (step.route().clone(), step.nth)).collect(),
            is_local: step.is_local(),
            may_rerun: self.of_suite.may_rerun && !step.is_local(),
            ..self.of_suite.clone()
        }
    }

    /// After how many steps the same test reads something that a step may have changed. If both use SQL, they must
    /// share a table.
    pub(crate) fn read_back_after(&self, index: usize) -> Option<usize> {
        let writes = self.record.steps[index].activity.writes(&self.of_suite.bookkeeping);
        let changed: BTreeSet<&str> = writes.flat_map(|commit| tables(&commit.write.shape)).collect();
        let reads_change = |step: &Step| {
            let queries = step.activity.calls.iter().filter(|call| is_sql(call) && !call.is_background);
            let mut read = queries.flat_map(|call| tables(&call.seen.call.shape)).peekable();
            changed.is_empty() || read.peek().is_none() || read.any(|table| changed.contains(table))
        };
        let is_read =
            |step: &Step| step.is_read_directly || step.request.call.kind == CallKind::Read && reads_change(step);
        self.of_same_tests(index).take(READ_WITHIN).position(is_read)
    }

    /// The mutating routes of which no successful step has this property.
    fn routes_without(&self, has: &dyn Fn(usize, &Step) -> bool) -> Vec<String> {
        let mut routes: BTreeMap<&str, bool> = BTreeMap::new();
        for (index, step) in self.record.steps.iter().enumerate() {
            if step.is_mutating() && step.has_succeeded() && is_http(&step.request) {
                *routes.entry(step.route()).or_default() |= has(index, step);
            }
        }
        routes.into_iter().filter(|(_, has)| !has).map(|(route, _)| route.to_owned()).collect()
    }

    pub(crate) fn unread_routes(&self) -> Vec<String> {
        self.routes_without(&|index, _| self.read_back_after(index).is_some())
    }

    /// The routes that never succeed, although they commit writes under the status 200.
    fn routes_with_failure_in_body(&self) -> Vec<Arc<str>> {
        let steps = || self.record.steps.iter();
        let writes = |step: &Step| step.activity.writes(&self.of_suite.bookkeeping).next().is_some();
        let mut routes = distinct(steps().filter(|step| step.content.is_failure && writes(step)).map(Step::route));
        routes.retain(|route| !steps().any(|step| step.route() == route && step.has_succeeded()));
        routes
    }

    /// What cannot be checked with this suite.
    pub(crate) fn gaps(&self, has_points: bool) -> Vec<Gap> {
        let names = &self.record.names;
        let mut gaps = Vec::new();
        let writers = self.record.steps.iter().filter(|step| step.is_mutating()).filter_map(|step| step.sqlite_writer);
        gaps.extend(distinct(writers.map(|node| names.of(node))).iter().map(|name| Gap::Sqlite(name.to_string())));
        if self.is_in_process() {
            gaps.push(Gap::InProcess);
        } else if !has_points {
            gaps.push(Gap::NoCalls);
        }
        gaps.extend(self.required_tls());
        for &(caller, callee, port, is_tls) in &self.record.undecoded {
            if self.record.tls_databases.iter().any(|link| (link.0, link.1) == (caller, callee)) {
                continue;
            }
            let callee = if caller == callee { "localhost".to_owned() } else { format!("{}:{port}", names.of(callee)) };
            let caller = names.of(caller).to_string();
            gaps.push(Gap::Undecoded { caller, callee, is_tls });
        }
        let texts = |names: &[Arc<str>]| names.iter().map(ToString::to_string).collect();
        let any = |list: Vec<String>| Some(list).filter(|list| has_points && !list.is_empty());
        gaps.extend(any(texts(&self.of_suite.failing_tests)).map(Gap::FailingTests));
        gaps.extend(any(texts(&self.of_suite.unrepeatable_tests)).map(Gap::UnrepeatableTests));
        gaps.extend(any(self.routes_without(&|_, step| !step.is_overlapped)).map(Gap::Overlapping));
        let local = || self.record.steps.iter().filter(|step| step.is_local() && !step.activity.calls.is_empty());
        gaps.extend(local().next().map(|_| Gap::LocalServer));
        gaps.extend(
            Some(local().filter(|step| step.is_skipped()).count()).filter(|&count| count > 0).map(Gap::SkippedRequests),
        );
        gaps.extend((has_points && self.record.has_hurried).then_some(Gap::LiveSession));
        gaps.extend(any(texts(&self.routes_with_failure_in_body())).map(Gap::FailureInBody));
        gaps
    }
}

#[cfg(test)]
mod tests;
