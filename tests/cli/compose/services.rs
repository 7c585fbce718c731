//! The keys of a service have the effect that they have in Compose.

use super::{assert_has, expect, log, project, timed_log};
use crate::require::require;

#[test]
fn services_start_in_order_and_faults_wait_for_them() {
    let lab = project(
        r#"
services:
  db:
    command: sh -c 'sleep 3; touch /tmp/ready; echo ready; exec sleep infinity'
    healthcheck: {test: test -e /tmp/ready, interval: 1s}
  migrate:
    command: sh -c 'sleep 2; echo migrated'
    depends_on: {db: {condition: service_healthy}}
  worker:
    command: sh -c 'echo working; exec sleep infinity'
    deploy: {replicas: 2}
    depends_on: {migrate: {condition: service_completed_successfully}}
  test:
    command: sh -c 'echo testing; sleep 10'
"#,
        &[],
    );
    let lines = ["db ready", "migrate migrated", "worker-1 working", "worker-2 working", "test testing"];
    assert_eq!(log(&lab, "--faults none"), lines);
    for seed in 0..5 {
        let run = expect(&lab, 0, &format!("run compose.yaml --json --faults harsh --seed {seed}")).json();
        let time = |value: &serde_json::Value| value.as_str().unwrap().parse::<seedstorm::time::Span>().unwrap();
        let [boot, end] = [&run["scenario"]["boot"]["lasts"], &run["scenario"]["run_for"]].map(time);
        assert!(boot.0 > 5_000_000_000 && (end - boot).0 / 1_000_000_000 == 5, "{boot} {end}");
        let timeline = run["outcome"]["plan"]["timeline"].as_array().unwrap();
        assert!(timeline.iter().all(|fault| time(&fault["at"]) >= boot), "{timeline:?}");
        assert_eq!(run["node_names"][3], "worker-1");
    }
}

#[test]
fn the_environment_the_user_and_the_limits_apply() {
    let lab = project(
        r#"
x-common: &common
  env_file: app.env
  environment: {B: "${FROM_DOTENV}-${UNSET:-default}", C: "{index} $$HOME"}
services:
  test:
    <<: *common
    entrypoint: [sh, /seedstorm/project/show]
    command: ["two words", 3]
    working_dir: /srv/app
    user: "123:456"
    hostname: box
    ulimits: {nofile: {soft: 100, hard: 200}}
    ports: ["80:80"]
"#,
        &[
            (".env", "FROM_DOTENV=dot"),
            ("app.env", "A=file\nB=replaced"),
            ("show", r#"echo "$1|$2|$A|$B|$C|$PWD|$(id -u):$(id -g)|$(uname -n)|$(ulimit -Sn) $(ulimit -Hn)""#),
        ],
    );
    assert_eq!(log(&lab, ""), ["test two words|3|file|dot-default|{index} $HOME|/srv/app|123:456|box|100 200"]);
}

#[test]
fn names_and_addresses_resolve_within_networks() {
    let lab = project(
        r"
networks: {front: {}, back: {ipam: {config: [{subnet: 172.28.0.0/16}]}}}
services:
  db:
    command: sleep infinity
    container_name: shop-db
    networks: {back: {aliases: [store], ipv4_address: 172.28.0.9}}
  hidden: {command: sleep infinity, networks: [front]}
  worker: {command: sleep infinity, networks: [back], deploy: {replicas: 2}}
  test:
    command: sh find
    networks: [back]
    links: ['db:database']
    extra_hosts: ['mail:192.0.2.7']
",
        &[(
            "find",
            "for it in db shop-db store database mail hidden worker; do echo $it $(getent ahostsv4 $it | sed -n 's/ .*STREAM.*//p' | sort); done",
        )],
    );
    let lines = log(&lab, "--faults none");
    let known = ["db", "shop-db", "store", "database"].map(|name| format!("test {name} 172.28.0.9"));
    assert_eq!(lines[..4], known);
    assert_eq!(lines[4..6], ["test mail 192.0.2.7", "test hidden"]);
    assert_eq!(lines[6].matches("172.28.0.").count(), 2, "{lines:?}");
}

#[test]
fn connections_have_the_static_addresses() {
    if !require("/usr/bin/python3") {
        return;
    }
    let lab = project(
        r"
networks: {net: {}}
services:
  db: {command: python3 -SI server.py, networks: {net: {ipv4_address: 10.20.20.2}}}
  test: {command: python3 -SI client.py, networks: {net: {ipv4_address: 10.20.20.3}}}
",
        &[
            (
                "server.py",
                "import socket\nit = socket.create_server(('10.20.20.2', 80))\nwhile True: peer, (ip, _) = it.accept(); peer.send(ip.encode())",
            ),
            (
                "client.py",
                "import socket\nit = socket.create_connection(('10.20.20.2', 80))\nprint(it.recv(99).decode(), it.getpeername()[0])",
            ),
        ],
    );
    assert_eq!(log(&lab, "--faults none"), ["test 10.20.20.3 10.20.20.2"]);
}

#[test]
fn mounts_behave_as_in_a_container_and_never_change_the_host() {
    let lab = project(
        r"
volumes: {data: {}}
x-seedstorm:
  run_for: 3s
  faults: {timeline: [{id: k, at: 1s, kind: {kill: {strike: between}}, who: app, lasts: 100ms}]}
services:
  app:
    command: sh app
    read_only: true
    tmpfs: /scratch
    volumes: ['./conf:/etc/app:ro', './notes:/notes', 'data:/data']
",
        &[
            ("conf/a", "setting\n"),
            ("notes/n", "host\n"),
            (
                "app",
                "echo $(cat /etc/app/a /notes/n) $(ls /data /scratch)
                 for file in /etc/app/a /elsewhere /notes/n /data/kept /scratch/lost; do
                    (echo changed >$file) 2>/dev/null || echo cannot write $file
                 done
                 exec sleep infinity",
            ),
        ],
    );
    let refused = ["app cannot write /etc/app/a", "app cannot write /elsewhere"];
    let lives = [["app setting host /data: /scratch:"], ["app setting changed /data: kept /scratch:"]];
    assert_eq!(log(&lab, ""), [&lives[0][..], &refused, &lives[1], &refused].concat());
    assert_eq!(lab.read("notes/n"), "host\n");
}

#[test]
fn a_restart_policy_decides_whether_an_exit_is_a_violation() {
    let compose = |policy: &str| {
        format!(
            "x-seedstorm: {{faults: none}}\nservices:\n  app: {{command: sh app, restart: '{policy}'}}\n  test: {{command: sleep 30}}"
        )
    };
    let files = [(
        "app",
        "echo start; echo >>/tmp/lives; [ $(wc -l </tmp/lives) -gt 2 ] && exec sleep infinity; sleep 8; exit 3",
    )];
    assert_eq!(log(&project(&compose("on-failure"), &files), ""), ["app start"; 3]);
    for policy in ["no", "on-failure:1"] {
        let said = expect(&project(&compose(policy), &files), 1, "run compose.yaml");
        assert_has(&said.out, &["VIOLATED: app exited with code 3", "nodes app"]);
    }
}

#[test]
fn a_stop_uses_the_signal_and_the_grace_period_of_the_service() {
    let lab = project(
        r"
x-seedstorm:
  run_for: 20s
  faults:
    timeline:
      - {id: a, at: 1s, kind: {terminate: {}}, who: handler, lasts: 1s}
      - {id: b, at: 1s, kind: {terminate: {}}, who: first, lasts: 1s}
      - {id: c, at: 1s, kind: {terminate: {}}, who: child, lasts: 1s}
services:
  handler: {command: sh handler, stop_signal: SIGINT}
  first: {command: sh plain, stop_grace_period: 4s}
  child: {command: sh plain, stop_grace_period: 4s, init: true}
",
        &[
            ("handler", "trap 'echo interrupted; exit 0' INT; while :; do sleep 0.1; done"),
            ("plain", "echo start; exec sleep infinity"),
        ],
    );
    let lines = timed_log(&lab, "");
    let last = |text: &str| lines.iter().rfind(|(_, line)| line == text).unwrap_or_else(|| panic!("{lines:?}")).0;
    assert!(last("handler interrupted") < 2.5, "{lines:?}");
    // Process 1 ignores a signal that it does not handle.
    assert_eq!((last("first start") - last("child start")).round(), 4.0, "{lines:?}");
}

#[test]
fn a_service_that_stays_unhealthy_after_the_faults_violates_recovery() {
    let lab = project(
        r"
x-seedstorm: {run_for: 5s, faults: {kill: {every: 1s, down: 100ms}}}
services:
  db:
    command: sh -c 'mkdir /tmp/lock || touch /tmp/stuck; exec sleep infinity'
    healthcheck: {test: '! ls /tmp/stuck', interval: 5s}
",
        &[],
    );
    let said = expect(&lab, 3, "run compose.yaml");
    assert_has(&said.out, &["VIOLATED: recovery", "db has not passed its health check", "last output /tmp/stuck"]);
}

#[test]
fn exempt_services_and_tests_are_not_killed() {
    let lab = project(
        r"
services:
  app: {command: sleep infinity}
  mock: {command: sh -c 'echo start; exec sleep infinity', x-seedstorm: {exempt: kill}}
  test: {command: sh -c 'echo start; sleep 20'}
",
        &[],
    );
    for seed in 0..4 {
        assert_eq!(log(&lab, &format!("--faults harsh --seed {seed}")), ["mock start", "test start"]);
    }
    let kinds = |level: &str| {
        // These services never connect, so a gate with network faults is vacuous.
        let code = if level == "none" { 0 } else { 5 };
        let results = expect(&lab, code, &format!("gate compose.yaml --seeds 8 --faults {level}")).out;
        ["pause", "kill", "crash"].map(|kind| results.contains(&format!(" {kind} ")))
    };
    assert_eq!(
        ["none", "mild", "default", "harsh"].map(kinds),
        [[false; 3], [true, false, false], [true, true, false], [true; 3]]
    );
}

#[test]
fn a_service_that_exits_again_and_again_after_a_fault_violates_recovery() {
    let compose = "x-seedstorm: {faults: {kill: {every: 1s, down: 100ms}}}\nservices:\n  db: {command: sh db, restart: always}\n  \
                   test: {command: sleep 10}";
    let lab = project(compose, &[("db", "mkdir /tmp/lock && exec sleep infinity; sleep 3; echo corrupt; exit 1")]);
    assert_has(&expect(&lab, 3, "run compose.yaml").out, &["VIOLATED: recovery", "db has not stayed up", "corrupt"]);
}

#[test]
fn inner_mounts_hide_outer_ones_and_the_program_is_process_1() {
    let compose = r"
volumes: {v: {}}
services:
  test:
    command: sh show
    tmpfs: /app/tmp
    volumes: ['./app:/app:ro', 'v:/app/data', './passwd:/etc/passwd']
";
    let show = "touch /app/tmp/new /app/data/new; echo $$ $(whoami) $(find /app -type f | sort) >/proc/1/fd/1";
    let files =
        [("show", show), ("app/a", ""), ("app/tmp/b", ""), ("app/data/c", ""), ("passwd", "me:x:1000:1000::/:\n")];
    assert_eq!(log(&project(compose, &files), ""), ["test 1 me /app/a /app/data/new /app/tmp/new"]);
}
