//! Runs a service, and returns what it reported.

use std::cell::RefCell;
use std::rc::Rc;

use seedstorm_account::{Kind, Recorder};
use seedstorm_tokio::Service;
use seedstorm_tokio::seedstorm::rng::Seed;
use seedstorm_tokio::seedstorm::runner::{FirstDifference, RunOptions, RunResult, prepare};
use seedstorm_tokio::seedstorm::scenario::Document;
use seedstorm_tokio::seedstorm::sim::{Failure, Record, RecordKind};

/// One client and two servers, without faults. `more` adds sections.
pub(crate) fn scenario(more: &str) -> Document {
    let comma = if more.is_empty() { "" } else { "," };
    let network = if more.contains("network") { "" } else { r#""network": { "latency": "1ms" },"# };
    let text = format!(
        r#"{{ "seedstorm": 1, "about": "test", "protocol": "test", "nodes": {{ "client": 1, "server": 2 }},
              {network} "run_for": "20s"{comma} {more} }}"#
    );
    Document::parse(&text).unwrap()
}

fn run(service: fn() -> Service, more: &str, seed: u64, options: RunOptions<'_>) -> RunResult {
    let runner = seedstorm_tokio::runner(service);
    let (scenario, plan) = prepare(runner, &scenario(more), Seed(seed)).unwrap();
    runner.run(&scenario, plan, options).unwrap()
}

/// The facts of a run, each with its node.
pub(crate) fn facts(service: fn() -> Service, more: &str, seed: u64) -> Vec<String> {
    let facts: Rc<RefCell<Vec<String>>> = Rc::default();
    let seen = Rc::clone(&facts);
    let tracer = Box::new(move |record: &Record| {
        if record.what == RecordKind::Fact {
            seen.borrow_mut().push(format!("{}: {}", record.on, record.detail));
        }
    });
    let result = run(service, more, seed, RunOptions { tracer: Some(tracer), ..RunOptions::default() });
    assert_eq!(result.outcome.failure(), None);
    facts.take()
}

/// The requests of a run, each with its outcome.
pub(crate) fn requests(service: fn() -> Service, more: &str) -> Vec<String> {
    let (recorder, mut options) = (Rc::new(RefCell::new(Recorder::default())), RunOptions::default());
    let shared = Rc::clone(&recorder);
    options.inspection.capture = Some(Box::new(move |event| shared.borrow_mut().capture(event)));
    let plan = run(service, more, 0, options).outcome.plan;
    let entries = recorder.take().finish_run([&plan, &plan], &Default::default()).entries;
    entries.iter().filter(|it| it.kind == Kind::Request).map(|it| format!("{} => {}", it.text, it.outcome)).collect()
}

/// How a run failed.
pub(crate) fn failure(service: fn() -> Service, more: &str) -> Failure {
    run(service, more, 0, RunOptions::default()).outcome.failure().expect("it fails")
}

/// The first difference between two runs of one seed.
pub(crate) fn difference(service: fn() -> Service) -> Option<FirstDifference> {
    let runner = seedstorm_tokio::runner(service);
    let (scenario, plan) = prepare(runner, &scenario(""), Seed(0)).unwrap();
    runner.run_lockstep(&scenario, &plan).unwrap().err().map(|difference| *difference)
}
