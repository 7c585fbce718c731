//! When services, jobs, health checks and tests start, and when they restart.

use seedstorm::cli::Exit;

use super::{Run, application};

#[test]
fn each_condition_of_depends_on_delays_the_start() {
    let compose = "
services:
  job: {command: ./guest say up then sleep 300}
  db:
    command: ./guest say up then sleep 400 then append /tmp/ready x then idle
    depends_on: {job: {condition: service_completed_successfully}}
    healthcheck: {test: [CMD, ./guest, unless, /tmp/ready, exit, '1'], interval: 100ms}
  after-start: {command: ./guest say up then idle, depends_on: [db]}
  after-health: {command: ./guest say up then idle, depends_on: {db: {condition: service_healthy}}}
  unchecked: {command: ./guest idle, healthcheck: {test: [CMD, ./guest, exit, '1'], disable: true}}
  test: {command: ./guest say up}
";
    let run = Run::without_faults(Exit::Holds, compose);
    // Each health check waits for its interval. A service without one is ready after a second, and the test
    // starts at the next multiple of 10 ms.
    let starts = ["job", "db", "after-start", "after-health", "test"].map(|name| run.times(name));
    assert_eq!(starts, [[0], [300], [300], [800], [1810]]);
}

#[test]
fn restart_policies_back_off_as_in_docker() {
    let compose = "
services:
  always:
    command: ./guest say up then if /tmp/2 idle then if /tmp/1 append /tmp/2 x then append /tmp/1 x
    restart: always
  long-lived:
    command: ./guest say up then if /tmp/2 idle then if /tmp/1 append /tmp/2 x then append /tmp/1 x then sleep 11000
    restart: unless-stopped
  retried-job:
    command: ./guest say up then if /tmp/1 exit 0 then append /tmp/1 x then exit 1
    restart: on-failure
    x-seedstorm: {job: true}
x-seedstorm: {run_for: 30s}
";
    let run = Run::without_faults(Exit::Holds, compose);
    assert_eq!(run.times("always"), [0, 100, 300]);
    assert_eq!(run.times("long-lived"), [0, 11_100, 22_200]);
    assert_eq!(run.times("retried-job"), [0, 100]);
}

#[test]
fn an_exit_without_a_restart_and_any_crash_are_violations() {
    for (restart, step, starts) in [("no", "exit 3", 1), ("on-failure:2", "exit 3", 3), ("always", "segfault", 1)] {
        let service = format!("{{command: ./guest say up then sleep 3000 then {step}, restart: '{restart}'}}");
        let run = Run::without_faults(Exit::Safety, &format!("services: {{db: {service}}}"));
        assert_eq!(run.json["property"], "clean_boot");
        assert_eq!(run.lines("db"), vec!["up"; starts], "{restart}");
    }
}

#[test]
fn the_test_is_found_by_a_setting_by_its_name_or_by_its_exit() {
    for (name, more, settings) in [("a", "profiles: [x]", "test: a"), ("api_tests", "profiles: [x]", ""), ("a", "", "")]
    {
        let compose = format!(
            "
services:
  db: {{command: ./guest idle}}
  migrate: {{command: ./guest sleep 10}}
  {name}: {{command: ./guest sleep 20, {more}}}
x-seedstorm: {{{settings}}}
"
        );
        let run = Run::without_faults(Exit::Holds, &compose);
        let tests = Vec::from_iter(run.json["outcome"]["assertions"].as_object().unwrap().keys());
        assert_eq!(tests, [&format!("{name}: guest sleep 20")]);
    }
}

#[test]
fn a_service_with_a_health_check_or_a_dependant_is_no_test_whatever_its_name() {
    let compose = "
services:
  checked-test: {command: ./guest idle, healthcheck: {test: [CMD, ./guest, exit, '0']}}
  needed-test: {command: ./guest idle}
  test: {command: ./guest sleep 20, depends_on: [needed-test]}
";
    let run = Run::without_faults(Exit::Holds, compose);
    let tests = Vec::from_iter(run.json["outcome"]["assertions"].as_object().unwrap().keys());
    assert_eq!(tests, ["test: guest sleep 20"]);
}

#[test]
fn the_only_driver_of_a_template_runs_in_every_seed() {
    let tests = "[{command: ./guest say driver, template: main}]";
    let project =
        application(&format!("services:\n  db: {{command: ./guest ready then idle, x-seedstorm: {{tests: {tests}}}}}"));
    for seed in 0..6 {
        let run = Run::of(&project, Exit::Holds, &format!("--faults none --seed {seed}"));
        assert!(run.lines("db").contains(&"driver"), "seed {seed}: {}", run.logs);
    }
}

#[test]
fn tests_wait_for_the_setup_and_run_in_their_phases() {
    let compose = "
services:
  db:
    command: ./guest sleep 2000 then ready then idle
    x-seedstorm:
      tests:
        - {command: ./guest say finally, when: finally}
        - {command: ./guest say once}
        - {command: ./guest say first then sleep 500, when: first}
  load:
    command: ./guest idle
    x-seedstorm:
      tests:
        - {command: ./guest say begin then sleep 300 then say end, when: serial}
        - {command: ./guest say parallel then sleep 500, when: parallel}
x-seedstorm: {run_for: 4s}
";
    let run = Run::without_faults(Exit::Holds, compose);
    assert!(run.timed("db").ends_with(&[(2000, "first"), (2510, "once"), (16_510, "finally")]), "{}", run.logs);
    let load = run.lines("load");
    let after_begin = Vec::from_iter(load.windows(2).filter(|pair| pair[0] == "begin").map(|pair| pair[1]));
    assert!(after_begin.len() > 1 && after_begin.iter().all(|line| *line == "end"), "{load:?}");
    assert!(load.contains(&"parallel") && run.times("load").iter().all(|ms| (2510..6820).contains(ms)), "{}", run.logs);
}

#[test]
fn an_application_that_cannot_start_is_invalid_input() {
    for service in [
        "{command: ./missing}",
        "{command: ./guest exit 1}",
        "{command: ./guest idle, x-seedstorm: {job: true}}",
        "{command: ./guest idle, healthcheck: {test: [CMD, ./guest, sleep, '9000'], timeout: 8s}}",
        "{command: ./guest idle, depends_on: [missing]}",
        "{command: ./guest idle, use_api_socket: true}",
        "{command: ./guest idle, x-seedstorm: {exempt: misspelt}}",
    ] {
        let project = application(&format!("services:\n  db: {service}"));
        let (_, error) = project.output(Exit::Input, "run compose.yaml");
        assert!(error.contains("compose.yaml:2:"), "{service}: {error}");
    }
}
