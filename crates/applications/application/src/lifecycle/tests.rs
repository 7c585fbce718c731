//! Feeds a lifecycle lists of events, and checks its orders.

use seedstorm_base::json;
use seedstorm_base::rng::{Seed, Seeds};
use seedstorm_model::failure::{Exit, FailureCause, LoopSymptom, Symptom};
use seedstorm_model::property::Violation;
use serde_json::{Value, json};

use super::*;

use crate::event::{CommandEnd, CommandId, Task};

/// A lifecycle whose machines have booted, and do only what a test says.
struct Run {
    lifecycle: Lifecycle,
    application: Rc<Application>,
    now: Time,
    /// The orders that no test has looked at yet, such as `0s db Start`.
    orders: Vec<String>,
    /// The latest command of each node.
    commands: Vec<CommandId>,
    violation: Option<Violation>,
}

impl Run {
    fn new(purpose: Purpose, groups: Value) -> Self {
        let nodes: serde_json::Map<_, _> =
            groups.as_object().unwrap().keys().map(|it| (it.clone(), json!(1))).collect();
        let scenario = json!({ "seedstorm": 1, "protocol": "program", "nodes": nodes, "params_of": groups });
        let application = Rc::new(Application::of(&json::from_value(&scenario).unwrap()).unwrap());
        let plan = FaultPlan::without_faults(Seeds::derive(Seed(0)));
        let mut lifecycle = Lifecycle::new(Rc::clone(&application), &plan, purpose);
        for node in application.layout.nodes() {
            lifecycle.on_world_event(Time::ZERO, &WorldEvent::Boot { node, life: 1 });
        }
        let commands = vec![0; application.services.len()];
        Self { lifecycle, application, now: Time::ZERO, orders: Vec::new(), commands, violation: None }
    }

    fn node(&self, name: &str) -> NodeId {
        self.application.services.iter().find(|service| service.name == name).unwrap().node
    }

    fn try_until(&mut self, millisecond: u64) -> Result<Vec<String>, ScenarioError> {
        let end = Time::ZERO + Span::ms(millisecond);
        while let Some(due) = self.lifecycle.due().filter(|&due| due <= end && self.violation.is_none()) {
            for action in self.lifecycle.act(due)? {
                match action {
                    Action::Instruct(node) => self.take_orders(due, node),
                    Action::Violate(violation) | Action::GiveUp(violation) => self.violation = Some(violation),
                    Action::EndFaults
                    | Action::Reboot { .. }
                    | Action::Report { .. }
                    | Action::Cut(_)
                    | Action::Heal
                    | Action::HealAfterActiveFaults
                    | Action::Finish => {}
                }
            }
        }
        self.now = end;
        Ok(std::mem::take(&mut self.orders))
    }

    /// Lets time pass. Returns the orders in that time.
    fn until(&mut self, millisecond: u64) -> Vec<String> {
        self.try_until(millisecond).unwrap()
    }

    fn take_orders(&mut self, at: Time, node: NodeId) {
        for order in self.lifecycle.take_orders(node) {
            let what = match order {
                Order::Start => "start",
                Order::Resume => "resume",
                Order::ReportTests | Order::FollowTests => "report tests",
                Order::SplitTests
                | Order::WatchOpenings
                | Order::RouteLoopback
                | Order::WatchSqlite
                | Order::WatchRewrites
                | Order::ReportCrashes => continue,
                Order::Restart => "restart",
                Order::Store(_) => unreachable!("these applications have no store"),
                Order::Freeze => "freeze",
                Order::Thaw => "thaw",
                Order::Kill(_) => "kill",
                Order::Run(id, task) => {
                    self.commands[node.index()] = id;
                    if task == Task::Healthcheck { "probe" } else { "test" }
                }
            };
            self.orders.push(format!("{} {what} {}", at.0 / 1_000_000, self.application.service(node).name));
        }
    }

    fn exit(&mut self, name: &str, code: i32) {
        let (last_output, message, has_served) = Default::default();
        let (program, exit) = (name.to_owned(), Exit::Code(code));
        let (crash, first_error, is_by_exception) = (None, None, false);
        let end = ProgramEnd { program, exit, crash, first_error, last_output, message, is_by_exception, has_served };
        self.lifecycle.on_event(self.now, self.node(name), &Event::Exited(end));
    }

    fn end_command(&mut self, name: &str, code: Option<i32>) {
        let node = self.node(name);
        let id = self.commands[node.index()];
        let end = CommandEnd { id, exit: code.map(Exit::Code), ..CommandEnd::default() };
        self.lifecycle.on_event(self.now, node, &Event::CommandEnded(end));
    }

    fn stop_faults(&mut self) {
        self.lifecycle.on_world_event(self.now, &WorldEvent::Phase(Phase::Liveness));
    }

    fn cause(&self) -> FailureCause {
        FailureCause::of(&self.violation.as_ref().expect("a property is violated").evidence)
    }
}

const NOTHING: [&str; 0] = [];

#[test]
fn services_start_in_the_order_of_their_dependencies() {
    let mut run = Run::new(
        Purpose::Check,
        json!({
            "db": { "healthcheck": { "command": "ready" } },
            "migrate": { "depends_on": { "db": "healthy" } },
            "test": { "depends_on": { "migrate": "completed" }, "test": "once" },
        }),
    );
    assert_eq!(run.until(300), ["0 start db", "250 probe db"]);
    run.end_command("db", Some(1));
    assert_eq!(run.until(600), ["550 probe db"]);
    run.end_command("db", Some(0));
    assert_eq!(run.until(5_000), ["600 start migrate"]);
    assert!(run.lifecycle.holds_faults_back(run.now).is_some());
    run.exit("migrate", 0);
    assert_eq!(run.until(5_001), ["5000 start test", "5000 test test"]);
    assert!(run.lifecycle.holds_faults_back(run.now).is_none());
    run.end_command("test", Some(0));
    run.stop_faults();
    assert_eq!(run.until(5_002), ["5001 probe db"]);
    assert!(run.lifecycle.is_busy());
    run.end_command("db", Some(0));
    assert_eq!(run.until(5_003), NOTHING);
    assert!(!run.lifecycle.is_busy() && run.violation.is_none());
    assert_eq!(run.lifecycle.conclusion().recovery, Some(Span::ms(1)));
}

#[test]
fn restarts_back_off_until_the_policy_allows_no_more() {
    let mut run = Run::new(Purpose::Check, json!({ "api": { "restart": "on-failure:3" } }));
    run.until(0);
    for (until, restart) in [(1_000, "100 start api"), (20_000, "1200 start api"), (21_000, "20100 start api")] {
        run.exit("api", 1);
        assert_eq!(run.until(until), [restart]);
    }
    run.exit("api", 1);
    assert_eq!(run.until(30_000), NOTHING);
    assert!(matches!(run.cause(), FailureCause::Exit { service, status: Exit::Code(1), .. } if service == "api"));
    assert_eq!(run.lifecycle.conclusion().restarts[0].exits, 3);
}

#[test]
fn fail_on_exit_makes_a_restart_a_violation_except_in_a_trial() {
    for (purpose, fails) in [(Purpose::Check, true), (Purpose::Trial, false)] {
        let mut run = Run::new(purpose, json!({ "api": { "restart": "always", "fail_on_exit": true } }));
        run.until(0);
        run.exit("api", 0);
        run.until(1_000);
        assert_eq!(run.violation.is_some(), fails);
    }
}

#[test]
fn a_service_that_stays_unhealthy_is_a_mistake_only_in_a_trial() {
    let groups = json!({ "db": { "healthcheck": { "command": "ready", "timeout": "1s", "within": "3s" } } });
    let mut check = Run::new(Purpose::Check, groups.clone());
    assert_eq!(check.until(10_000), ["0 start db", "250 probe db", "1250 kill db"]);
    assert_eq!(
        check.cause(),
        FailureCause::NotRecovered {
            service: "db".to_owned(),
            symptom: Symptom::Unhealthy,
            message: None,
            crash: None
        }
    );
    let mistake = Run::new(Purpose::Trial, groups).try_until(10_000).unwrap_err();
    assert_eq!(mistake.path, "params_of.db.healthcheck");
}

#[test]
fn the_time_limit_of_a_test_counts_from_the_end_of_the_faults() {
    let mut run = Run::new(Purpose::Check, json!({ "test": { "test": "once", "test_timeout": "2s" } }));
    assert_eq!(run.until(60_000), ["0 start test", "0 test test"]);
    run.stop_faults();
    assert_eq!(run.until(70_000), ["62000 kill test"]);
    run.end_command("test", None);
    run.until(70_000);
    assert_eq!(run.cause(), FailureCause::Test { status: None, case: None, crash: None });
}

#[test]
fn a_trial_reports_its_times_and_an_exit_that_no_role_allows() {
    let groups = json!({ "db": {}, "seed": {}, "test": { "test": "once" } });
    let mut run = Run::new(Purpose::Trial, groups.clone());
    run.until(3_000);
    run.end_command("test", Some(0));
    let report = run.lifecycle.trial_report();
    assert_eq!((report.ready, report.test_time), (Some(Time::ZERO + Span::secs(1)), Some(Span::secs(2))));
    assert_eq!((report.exited, report.unexpected_exit), ([run.node("test")].into(), None));

    for purpose in [Purpose::Trial, Purpose::Check] {
        let mut run = Run::new(purpose, groups.clone());
        run.until(500);
        run.exit("seed", 0);
        run.until(501);
        let stopped = run.lifecycle.trial_report().unexpected_exit.map(|(node, _)| node);
        assert_eq!(stopped, (purpose == Purpose::Trial).then_some(run.node("seed")));
    }
}

#[test]
fn an_endless_loop_is_a_finding_after_the_start_up_or_a_fault_and_otherwise_a_mistake() {
    let (symptom, stack) = (LoopSymptom::NeverWaits(9), vec!["spin".to_owned(), "main".to_owned()]);
    let program = LoopingProgram { program: "python3".to_owned(), symptom, stack, last_output: String::new() };
    for (purpose, is_healthy, has_fault, is_finding) in [
        (Purpose::Check, true, false, true),
        (Purpose::Check, false, true, true),
        (Purpose::Check, false, false, false),
        (Purpose::Trial, true, false, false),
    ] {
        let mut run = Run::new(purpose, json!({ "db": { "healthcheck": { "command": "ready" } } }));
        run.until(300);
        run.end_command("db", Some(i32::from(!is_healthy)));
        run.until(301);
        if has_fault {
            run.lifecycle.on_fault(run.now, FaultKind::Pause, None, None);
        }
        run.lifecycle.on_event(run.now, run.node("db"), &Event::EndlessLoop(program.clone()));
        let result = run.try_until(302);
        assert_eq!(result.is_ok(), is_finding, "{is_healthy} {has_fault} {result:?}");
        let description = result.map_or_else(
            |mistake| mistake.message,
            |_| {
                let Violation { property, evidence, .. } = run.violation.unwrap();
                assert_eq!(property, PROGRESS);
                format!("{evidence:?}")
            },
        );
        for part in ["python3 on db is busy-looping", "the work of 9 system calls", "spin; main", "work_limit"] {
            assert!(description.contains(part), "{description}");
        }
    }
}

#[test]
fn an_order_for_a_machine_that_is_down_does_not_keep_its_program_from_starting() {
    let mut run = Run::new(Purpose::Check, json!({ "db": {} }));
    assert_eq!(run.until(100), ["0 start db"]);
    let node = run.node("db");
    run.lifecycle.services.on_down(node, run.now, false);
    run.lifecycle.agenda.order(node, Order::Kill(1));
    // The simulator does not instruct a machine that is down.
    run.lifecycle.agenda.actions.clear();
    run.lifecycle.on_world_event(run.now, &WorldEvent::Boot { node, life: 2 });
    assert_eq!(run.until(200), ["100 start db"]);
}
