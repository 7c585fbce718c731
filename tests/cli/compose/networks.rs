//! Published ports, shared network stacks, the names of containers, and Unix sockets in shared volumes.

use std::fs;
use std::process::Command;

use super::{assert_has, expect, log, project};
use crate::lab::Sandbox;
use crate::require::require;

const PYTHON: &str = "/usr/bin/python3";

/// A project in whose commands `PY` stands for Python with this script.
fn python_project(compose: &str, script: &str) -> Sandbox {
    project(&compose.replace("PY", &format!("{PYTHON} -S script.py")), &[("script.py", script)])
}

/// Checks the answers that the service `test` gets. Each expected line begins with the address that it asks.
#[track_caller]
fn assert_answers(services: &str, test_keys: &str, expected: &[&str]) {
    if !require(PYTHON) {
        return;
    }
    let addresses: Vec<&str> = expected.iter().filter_map(|line| line.split(' ').next()).collect();
    let compose = format!("services:\n  test: {{command: 'PY ask {}', {test_keys}}}{services}", addresses.join(" "));
    let lines = log(&python_project(&compose, include_str!("networks/ports.py")), "--faults none");
    assert_eq!(lines.iter().map(|line| line.trim_start_matches("test ")).collect::<Vec<_>>(), expected);
}

const PUBLISHERS: &str = r"
  api:
    command: PY serve api tcp//80 tcp//81 udp//53 tcp/127.0.0.1/82
    ports:
      - 81
      - 32768:80
      - 8080-8082:80-82
      - 127.0.0.1:9000:80
      - '[::1]:9001:80'
      - 8081-8090:80/tcp
      - {target: 53, published: '5353', protocol: udp, mode: host}
  tool: {command: PY serve tool tcp//7000 tcp/127.0.0.1/7001, network_mode: host}
";

#[test]
fn published_ports_are_on_the_localhost_of_the_host() {
    let expected = [
        "tcp/localhost/8080 api:80 sees 172.17.0.1 at 127.0.0.1",
        "tcp/::1/8081 api:81 sees 172.17.0.1 at [::1]",
        "tcp/localhost/8080/127.0.0.1 api:80 sees 172.17.0.1 at 127.0.0.1",
        "tcp/localhost/8082 ECONNREFUSED",
        "tcp/localhost/8083 api:80 sees 172.17.0.1 at 127.0.0.1",
        "tcp/localhost/32769 api:81 sees 172.17.0.1 at 127.0.0.1",
        "tcp/localhost/9000 api:80 sees 172.17.0.1 at 127.0.0.1",
        "tcp/::1/9000 ECONNREFUSED",
        "tcp/::1/9001 api:80 sees 172.17.0.1 at [::1]",
        "tcp/localhost/80 ECONNREFUSED",
        "tcp/localhost/5353 ECONNREFUSED",
        "udp/::1/5353 api:53 sees 172.17.0.1 at [::1]",
        "udp/localhost/5353/127.0.0.1 api:53 sees 172.17.0.1 at 127.0.0.1",
        "tcp/localhost/7001 tool:7001 sees 127.0.0.1 at 127.0.0.1",
        "tcp/api/80 unknown",
        "bind//8080 EADDRINUSE",
        "bind//7001 EADDRINUSE",
        "bind//5353 bound",
    ];
    assert_answers(PUBLISHERS, "network_mode: host", &expected);
}

#[test]
fn containers_reach_the_host_through_its_gateway() {
    let expected = [
        "tcp/gateway/8080 api:80 sees 10.0.0.2 at 172.17.0.1",
        "udp/host.docker.internal/5353 api:53 sees 10.0.0.2 at 172.17.0.1",
        "tcp/172.17.0.1/7000 tool:7000 sees 10.0.0.2 at 172.17.0.1",
        "tcp/gateway/7001 ECONNREFUSED",
        "tcp/gateway/9000 ECONNREFUSED",
        "udp/gateway/53 ECONNREFUSED",
        "tcp/localhost/8080 ECONNREFUSED",
        "bind//8080 bound",
    ];
    assert_answers(PUBLISHERS, "extra_hosts: ['gateway:host-gateway']", &expected);
}

#[test]
fn a_sidecar_shares_the_address_and_the_ports_of_its_service() {
    let services = r"
  app: {command: PY serve app tcp/127.0.0.1/80, ports: ['8081:81']}
  db: {command: PY serve db tcp//90 udp//90}
  proxy: {command: PY serve proxy tcp/app/81 udp//81, network_mode: 'service:app'}
";
    let inside = [
        "tcp/localhost/80 app:80 sees 127.0.0.1 at 127.0.0.1",
        "udp/localhost/81 proxy:81 sees 127.0.0.1 at 127.0.0.1",
        "tcp/db/90 db:90 sees 10.0.0.1 at 10.0.0.2",
        "udp/db/90 db:90 sees 10.0.0.1 at 10.0.0.2",
        "bind//80 EADDRINUSE",
        "bind/app/80 bound",
    ];
    assert_answers(services, "network_mode: 'service:proxy'", &inside);
    let outside = [
        "tcp/app/81 proxy:81 sees 10.0.0.4 at 10.0.0.1",
        "udp/app/81 proxy:81 sees 10.0.0.4 at 10.0.0.1",
        "tcp/host.docker.internal/8081 proxy:81 sees 10.0.0.4 at 172.17.0.1",
        "tcp/app/80 ECONNREFUSED",
        "tcp/proxy/81 unknown",
    ];
    assert_answers(services, "", &outside);
}

#[test]
fn ports_without_an_effect_give_warnings() {
    let compose = r"
services:
  a: {command: sleep 99, ports: ['80:80', '70000:80', '1-2:1-3', '80/sctp', 'here:1:1', {taget: 1}, [1]]}
  b: {command: sleep 99, ports: ['79-81:79-81']}
  c: {command: sleep 99, ports: [80], networks: [back]}
  d: {command: sleep 99, ports: ['90:80'], scale: 2}
  test: {command: 'true', ports: [80], network_mode: host}
networks: {back: {internal: true}}
";
    let warnings = [
        "services.a.ports[1]: this port is not published: expected a port from 1 to 65535",
        "two ranges of the same length",
        "tcp or udp, found \"sctp\"",
        "address of the host, found \"here\"",
        "did you mean \"target\"?",
        "services.a.ports[6]: this port is not published",
        "services.b.ports: a publishes port 80 too",
        "has only internal networks",
        "several replicas publish port 90",
        "listens on the host itself",
    ];
    assert_has(&expect(&project(compose, &[]), 0, "run compose.yaml --faults none").err, &warnings);
}

#[test]
fn a_network_mode_must_name_a_running_service() {
    for (mode, advice) in [("container:db", "as `service:NAME`"), ("service:db", "\"db\" does not run")] {
        let compose =
            format!("services:\n  db: {{command: sleep 9, scale: 0}}\n  test: {{command: ls, network_mode: '{mode}'}}");
        assert_has(
            &expect(&project(&compose, &[]), 2, "run compose.yaml").err,
            &["services.test.network_mode", advice],
        );
    }
}

#[test]
fn default_container_names_resolve() {
    let compose = r"
name: shop
services:
  db: {command: sleep 99, container_name: store}
  job: {command: sleep 99, scale: 2}
  test: {command: sh -c 'for name in shop-job-2 shop-job-3 shop-db-1; do echo $$(getent hosts $$name || echo no); done'}
";
    assert_eq!(log(&project(compose, &[]), "--faults none"), ["test 10.0.0.3 shop-job-2", "test no", "test no"]);
}

#[test]
fn the_name_of_the_directory_does_not_change_a_run() {
    let compose = "services:\n  db: {command: sleep 99}\n  test: {command: sh -c 'cat /etc/hosts; getent hosts db-1'}";
    let lab = project("", &[("one/compose.yaml", compose), ("another/compose.yaml", compose)]);
    let [one, another] = ["one", "another"].map(|name| expect(&lab, 0, &format!("run {name}/compose.yaml --seed 1")));
    assert_eq!(one.row("digest"), another.row("digest"));
}

#[test]
fn unix_sockets_in_a_shared_volume_behave_as_on_linux() {
    if !require(PYTHON) {
        return;
    }
    let compose = r"
services:
  db: {command: sh -c 'PY server /a; sleep 99', volumes: ['v:/a']}
  test: {command: PY client /b, volumes: ['v:/b']}
volumes: {v: {}}
";
    let lab = python_project(compose, include_str!("networks/unix.py"));
    let simulated = log(&lab, "--faults none");
    fs::create_dir(lab.path("real")).unwrap();
    let native = |role: &str| {
        let mut command = Command::new("timeout");
        command.args(["60", PYTHON]).arg(lab.path("script.py")).arg(role).arg(lab.path("real"));
        command
    };
    let mut server = native("server").spawn().unwrap();
    let client = native("client").output().unwrap();
    assert!(server.wait().unwrap().success() && client.status.success(), "{client:?}");
    let real: Vec<String> = String::from_utf8_lossy(&client.stdout).lines().map(|it| format!("test {it}")).collect();
    assert_eq!(simulated, real);
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn shared_sockets_work_after_a_shared_boot_and_after_kills() {
    let compose = r"
x-seedstorm: {run_for: 3s, faults: {kill: {every: 700ms, down: 100ms, who: db}}}
services:
  db: {command: PY server KIND, volumes: ['v:/v']}
  app: {command: PY client KIND, volumes: ['v:/v'], network_mode: 'service:db'}
  test: {command: sleep 4}
volumes: {v: {}}
";
    for kind in ["unix", "tcp"].into_iter().filter(|_| require(PYTHON)) {
        let lab = python_project(&compose.replace("KIND", kind), include_str!("networks/counter.py"));
        let lines = log(&lab, "--seed 1");
        assert!(lines.len() > 1 && lines.iter().all(|line| line == "app connected"), "{lines:?}");
        let gate = expect(&lab, 0, "gate compose.yaml --seeds 3 --jobs 1 --no-shrink");
        assert!(!(gate.out + &gate.err).contains("from scratch"));
    }
}
