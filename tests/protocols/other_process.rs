//! A run in another process returns and shows what it does in this one.

use std::cell::RefCell;
use std::rc::Rc;
use std::sync::atomic::AtomicBool;

use rmp_serde::{from_slice, to_vec_named};
use seedstorm::process::NodeId;
use seedstorm::rng::Seed;
use seedstorm::runner::remote::{RunMessage, RunRequest};
use seedstorm::runner::{BUILT_IN, RunOptions, RunResult, prepare, runner_named};
use seedstorm::scenario::Document;

/// Everything that a run returns or shows, as text.
fn seen(run: impl FnOnce(RunOptions<'_>) -> RunResult) -> String {
    let shown: Rc<RefCell<Vec<String>>> = Rc::default();
    let (records, states) = (Rc::clone(&shown), Rc::clone(&shown));
    let result = run(RunOptions {
        tracer: Some(Box::new(move |record| records.borrow_mut().push(format!("{record:?}")))),
        observer: Some(Box::new(move |state| {
            states.borrow_mut().push(format!("{:-?} {:-?} {:?}", state.memory, state.disk, state.status));
        })),
        nodes: vec![NodeId(0), NodeId(1)],
        traffic: true,
        fates: true,
        history: true,
        ..RunOptions::default()
    });
    let shown = shown.borrow().join("\n");
    format!("{result:#?}\n{shown}")
}

#[test]
fn a_run_in_another_process_returns_and_shows_the_same() {
    for (file, seed) in [("raft/default", 3), ("raft/handovers", 1), ("heartbeat/phi", 1), ("two_phase/calm", 2)] {
        let document = Document::load(format!("scenarios/{file}.json").as_ref()).unwrap();
        let runner = runner_named(BUILT_IN, file.split('/').next().unwrap()).unwrap();
        let (scenario, plan) = prepare(runner, &document, Seed(seed)).unwrap();
        let here = seen(|options| runner.run(&scenario, plan.clone(), options).unwrap());
        let there = seen(|mut options| {
            let asked = to_vec_named(&RunRequest::new(&scenario, plan.clone(), &options)).unwrap();
            let request: RunRequest = from_slice(&asked).unwrap();
            let sent: Rc<RefCell<Vec<Vec<u8>>>> = Rc::default();
            let messages = Rc::clone(&sent);
            request.serve(runner, &AtomicBool::new(false), move |message| {
                messages.borrow_mut().push(to_vec_named(message).unwrap());
            });
            let received = sent.borrow().iter().find_map(|bytes| {
                let message: RunMessage = from_slice(bytes).unwrap();
                message.receive(&mut options).unwrap()
            });
            received.unwrap()
        });
        let differs = here.lines().zip(there.lines()).find(|(here, there)| here != there);
        assert_eq!(differs, None, "{file}");
        assert_eq!(here.len(), there.len(), "{file}");
    }
}
