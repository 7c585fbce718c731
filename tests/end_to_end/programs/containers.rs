//! What a program sees of its container: arguments, environment, user, names, files and system calls.

use seedstorm::cli::Exit;

use super::{Run, application, application_of, build};
use crate::project::list;

#[test]
fn arguments_and_variables_follow_the_precedence_of_compose() {
    let project = application(
        r#"
services:
  test:
    entrypoint: [./guest, say, "one word"]
    command: "'two words' $$HOME {index} ${GIVEN} ${EMPTY:-a} ${EMPTY-b} ${GIVEN:+c} then env A B C D E GIVEN EMPTY"
    env_file: [first.env, second.env, {path: absent.env, required: false}]
    environment: {C: compose, D: compose, E: compose, GIVEN: null}
"#,
    );
    project.write(".env", "GIVEN=dotenv\nEMPTY=\n");
    project.write("first.env", "A=first # comment\nB=first\n");
    project.write("second.env", "B='second'\nC=second\n");
    project.write("compose.override.yaml", "services: {test: {environment: [D=over=ride, E=override]}}");
    project.write("compose.seedstorm.yaml", "services: {test: {environment: {E: own}}}");
    let run = Run::of(&project, Exit::Holds, "--faults none");
    let lines = run.lines("test");
    assert_eq!(lines[0], "one word|two words|$HOME|{index}|dotenv|a|c");
    assert_eq!(lines[1..], ["A=first", "B=second", "C=compose", "D=over=ride", "E=own", "GIVEN=dotenv", "EMPTY=unset"]);
}

#[test]
fn each_container_has_its_user_host_name_and_limits() {
    let compose = r#"
services:
  worker: {command: ./guest identity then pid then idle, deploy: {replicas: 2}}
  custom:
    command: /seedstorm/project/guest identity then limits then pid then idle
    user: "12:34"
    hostname: box
    working_dir: /tmp
    init: true
    ulimits: {nofile: {soft: 100, hard: 200}}
  chosen: {image: unused, user: root, profiles: [extra], x-seedstorm: {command: ./guest identity then idle}}
  inactive: {command: ./guest exit 1, profiles: [other]}
  none: {command: ./guest exit 1, scale: 0}
x-seedstorm: {profiles: [extra]}
"#;
    let run = Run::without_faults(Exit::Holds, compose);
    assert_eq!(list(&run.json["node_names"]), ["chosen", "custom", "worker-1", "worker-2"]);
    assert_eq!(run.lines("worker-2"), ["1000:1000@worker-2:/seedstorm/project", "pid 1"]);
    assert_eq!(run.lines("custom"), ["12:34@box:/tmp", "[100, 200]", "pid 101"]);
    assert_eq!(run.lines("chosen"), ["0:0@chosen:/seedstorm/project"]);
}

#[test]
fn names_resolve_only_within_a_common_network() {
    let compose = r#"
services:
  db:
    command: ./guest serve
    tmpfs: [/data]
    container_name: box
    networks: {back: {aliases: [alias], ipv4_address: 10.20.0.5}}
  outsider: {command: ./guest resolve db alias extra then idle, extra_hosts: ["extra:10.20.0.9"]}
  test: {command: ./guest resolve db box alias link then probe alias, networks: [back], links: ["db:link"]}
networks: {back: {}}
"#;
    let run = Run::without_faults(Exit::Holds, compose);
    assert_eq!(run.lines("test"), ["db", "box", "alias", "link"].map(|name| format!("{name} Some(10.20.0.5)")));
    assert_eq!(run.lines("outsider"), ["db None", "alias None", "extra Some(10.20.0.9)"]);
}

#[test]
fn mounts_are_shared_private_or_read_only_and_never_change_the_host() {
    let project = application(
        r#"
services:
  writer:
    command: ./guest append /out/f shared then append /bind/f + then append /tmp/f private then append /ro/f +
      then read /bind/f /run/secrets/key /etc/app.conf then idle
    volumes: [shared:/out, ./bind:/bind, ./ro:/ro:ro]
    secrets: [key]
    configs: [{source: app, target: /etc/app.conf}]
  test:
    command: ./guest read /in/f /tmp/f then append /in/f + then append /tmp/f + then append /scratch/f +
    volumes: [{type: volume, source: shared, target: /in, read_only: true}]
    read_only: true
    tmpfs: [/scratch]
volumes: {shared: {}}
secrets: {key: {file: ./key}}
configs: {app: {content: inline}}
"#,
    );
    for file in ["bind/f", "ro/f", "key"] {
        project.write(file, "host");
    }
    let run = Run::of(&project, Exit::Holds, "--faults none");
    // 2 is ENOENT, and 30 is EROFS.
    assert_eq!(
        run.lines("writer"),
        ["/ro/f errno 30", "/bind/f=host+", "/run/secrets/key=[secret:key]", "/etc/app.conf=inline"]
    );
    assert_eq!(run.lines("test"), ["/in/f=shared", "/tmp/f errno 2", "/in/f errno 30", "/tmp/f errno 30"]);
    assert_eq!(project.read("bind/f"), "host");
}

#[test]
fn a_program_with_libc_and_threads_sees_linux_with_and_without_shortcuts() {
    let compose = "services: {test: {command: /seedstorm/project/guest, working_dir: /tmp}}";
    let project = application_of(&build("hosted-guest", "hosted.rs", ""), compose);
    let gate = project.gate(Exit::Holds, "compose.yaml --faults none --seeds 2 --recheck-every 1");
    assert_eq!([&gate["assertions"]["test: guest"]["passed"], &gate["recheck"]["elsewhere"]], [2, 2]);
}
