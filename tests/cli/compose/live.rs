//! A run that is paused, copied and resumed is the same as one that runs from the start without shortcuts.

use std::any::Any;
use std::cell::Cell;
use std::fs;
use std::sync::atomic::AtomicBool;

use seedstorm_application::lifecycle::Lifecycle;
use seedstorm_base::rng::Seed;
use seedstorm_campaign::shipped;
use seedstorm_kernel::runner::live::LiveRun;
use seedstorm_kernel::runner::{RunOptions, prepare};
use seedstorm_kernel::scenario::Scenario;
use seedstorm_kernel::sim::Outcome;
use seedstorm_model::fault::FaultPlan;
use seedstorm_program::RUNNER;
use serde_json::{Value, json};

use super::project;
use crate::lab::Sandbox;
use crate::require::require;

/// It has a disk, a shared volume, and a restart in the middle of the test.
const COMPOSE: &str = "
x-seedstorm:
  faults: {timeline: [{id: k, at: 1500ms, kind: {kill: {strike: between}}, who: db, lasts: 100ms}]}
services:
  db: {command: redis-server --protected-mode no --dir /var/lib --appendonly yes --appendfsync always --hz 1}
  reader: {command: tail -F /shared/counts, volumes: ['shared:/shared']}
  test: {command: bash test.sh, volumes: ['shared:/shared'], depends_on: [db]}
volumes: {shared: {}}
";

/// The shell and its children share their position in an installed file.
const TEST: &str = r#"
exec 4</bin/sh
for round in 1 2 3 4 5 6; do
    (exec 3<>/dev/tcp/db/6379; printf '*2\r\n$4\r\nINCR\r\n$1\r\nn\r\n' >&3
     read -r n <&3; read -r -n 1 <&4; echo "$n $RANDOM" >>/shared/counts)
    sleep 0.4
done
cat /shared/counts; head -c 8 <&4 | od
"#;

fn first_seed(lab: &Sandbox) -> (Scenario, FaultPlan) {
    seedstorm::cli::install_extension();
    prepare(RUNNER, &shipped::load(&lab.path("compose.yaml")).unwrap(), Seed(0)).unwrap()
}

fn plain(scenario: &Scenario, plan: &FaultPlan) -> Outcome {
    RUNNER.run(scenario, plan.clone(), RunOptions { plain: true, ..RunOptions::default() }).unwrap().outcome
}

fn finish(run: Box<dyn LiveRun>) -> Value {
    json!(run.finish().unwrap())
}

/// Processes this many events. Returns `false` if the run ends before.
fn advance(run: &mut dyn LiveRun, events: u64) -> bool {
    let seen = Cell::new(0);
    run.run_until(&|_| seen.replace(seen.get() + 1) == events, &AtomicBool::new(false)).unwrap()
}

fn run_to_request(run: &mut dyn LiveRun) {
    let is_waiting = |driver: &dyn Any| driver.downcast_ref().is_some_and(Lifecycle::is_test_waiting);
    assert!(run.run_until(&is_waiting, &AtomicBool::new(false)).unwrap());
}

fn processes() -> usize {
    fs::read_to_string("/proc/thread-self/children").unwrap_or_default().split_whitespace().count()
}

#[test]
fn copies_go_on_as_their_original_and_do_not_disturb_it() {
    if !require("redis-server") {
        return;
    }
    let lab = project(COMPOSE, &[("test.sh", TEST)]);
    let (scenario, plan) = first_seed(&lab);
    let outcome = plain(&scenario, &plan);
    assert!(outcome.has_faults() && outcome.violation.is_none(), "{outcome:?}");
    let expected = json!(outcome);
    // The second of these runs plays its boot back.
    for is_plain in [false, false, true] {
        let mut run = RUNNER.start(&scenario, plan.clone(), is_plain).unwrap();
        run_to_request(&mut *run);
        let early = run.snapshot().unwrap();
        assert!(advance(&mut *run, outcome.events / 2));
        let late = run.snapshot().unwrap();
        assert_eq!(finish(late.resume().unwrap()), expected);
        assert_eq!(finish(run), expected);
        assert_eq!(finish(early.resume().unwrap()), expected);
    }
    // Again and again, the run is replaced by a copy, while another copy runs ahead.
    let before = processes();
    let mut run = RUNNER.start(&scenario, plan, false).unwrap();
    let mut stride = 0;
    while advance(&mut *run, stride) {
        let snapshot = run.snapshot().unwrap();
        run = snapshot.resume().unwrap();
        advance(&mut *snapshot.resume().unwrap(), 10);
        stride += 2;
    }
    assert_eq!(finish(run), expected);
    assert_eq!(processes(), before, "dropped copies leave no process");
    assert!(RUNNER.environment_of(outcome.digest).unwrap().files.keys().any(|file| file.contains("redis")));
}

#[test]
fn a_branch_with_a_fault_is_the_run_that_has_it_from_the_start() {
    if !require("redis-server") {
        return;
    }
    let lab = project(COMPOSE, &[("test.sh", TEST)]);
    let (scenario, mut plan) = first_seed(&lab);
    let entry = |action: &str, call: &str| {
        let kind = json!({ "request": { "action": action, "call": call, "caller": "test" } });
        serde_json::from_value(json!({ "id": action, "at": "0s", "kind": kind })).unwrap()
    };
    // This entry never strikes. With it, the run decodes its calls from the start.
    plan.timeline = vec![entry("silence", "FLUSHALL")];
    let mut trunk = RUNNER.start(&scenario, plan.clone(), false).unwrap();
    run_to_request(&mut *trunk);
    let snapshot = trunk.snapshot().unwrap();
    for action in ["outage", "lost_reply"] {
        let (mut branch, mut planned) = (snapshot.resume().unwrap(), plan.clone());
        branch.add_fault(entry(action, "INCR"));
        planned.timeline.push(entry(action, "INCR"));
        let expected = plain(&scenario, &planned);
        assert!(expected.has_faults(), "{action}");
        assert_eq!(branch.finish().unwrap().digest, expected.digest, "{action}");
    }
    assert_eq!(finish(trunk), json!(plain(&scenario, &plan)));
}

#[test]
fn a_run_goes_on_after_a_refused_snapshot_and_after_a_stop() {
    if !require("python3") {
        return;
    }
    let compose = "
x-seedstorm: {fault_level: none}
services:
  app: {command: sh -c 'while sleep 0.3; do echo up; done'}
  test: {command: python3 -S maps.py}
";
    let maps = "import mmap, time\nfile = open('/tmp/data', 'wb+', 0)\nfile.write(b'x')\n\
                view = mmap.mmap(file.fileno(), 1, mmap.MAP_PRIVATE)\ntime.sleep(1)";
    let lab = project(compose, &[("maps.py", maps)]);
    let (scenario, plan) = first_seed(&lab);
    let mut run = RUNNER.start(&scenario, plan.clone(), false).unwrap();
    while run.snapshot().is_ok() {
        assert!(advance(&mut *run, 4));
    }
    let why = run.snapshot().err().unwrap();
    assert!(why.starts_with("on test, python") && why.ends_with("private mapping of the file /tmp/data"), "{why}");
    assert!(!run.run_until(&|_| false, &AtomicBool::new(true)).unwrap());
    assert_eq!(finish(run), json!(plain(&scenario, &plan)));
}
