//! Volumes that several services share.

use super::{assert_has, expect, log, project, timed_log};
use crate::require::require;

#[test]
fn services_see_each_others_changes_at_their_own_paths() {
    let compose = r"
services:
  writer: {command: sh -e write, volumes: ['data:/out']}
  test:
    command: sh -e read
    volumes: ['data:/in:ro']
    depends_on: {writer: {condition: service_completed_successfully}}
volumes: {data: {}}
";
    let write = "cd /out; mkdir -p a/b; echo one > a/b/f; ln a/b/f hard; ln -s c/b/f soft; mv a c; echo gone > g; rm g
                 truncate -s 9000 sparse; chmod 640 hard; touch -d @1000 hard; echo moved > /tmp/m; mv /tmp/m .
                 ln m /tmp/m 2>&1 || rmdir /out 2>&1 || true";
    let read = "cd /in; echo $(find . | sort); cat soft m; stat -c '%h %a %Y %s' hard; stat -c %s sparse
                touch new 2>&1 || rm m 2>&1 || (echo more >> m) 2>&1 || true";
    let lab = project(compose, &[("write", write), ("read", read)]);
    let lines = log(&lab, "--faults none").join("\n");
    assert_has(
        &lines,
        &["test . ./c ./c/b ./c/b/f ./hard ./m ./soft ./sparse test one test moved test 2 640 1000 4 test 9000"],
    );
    assert_has(&lines, &["Invalid cross-device link", "Device or resource busy"]);
    assert_eq!(lines.matches("Read-only file system").count(), 3, "{lines}");
}

#[test]
fn changes_of_a_bind_mount_are_shared_and_never_reach_the_host() {
    let compose = r"
services:
  writer: {command: sh -c 'cd /app/data; echo new >> old; rm gone; echo x > made', volumes: ['.:/app']}
  test:
    command: sh -c 'echo $$(ls /data) $$(cat /data/old) && echo y > /data/mine'
    volumes: ['./data:/data']
    depends_on: {writer: {condition: service_completed_successfully}}
";
    let lab = project(compose, &[("data/old", "old\n"), ("data/gone", "")]);
    assert_eq!(log(&lab, "--faults none"), ["test made old old new"]);
    assert_eq!(
        (lab.files_in("data"), lab.read("data/old")),
        (vec!["gone".to_owned(), "old".to_owned()], "old\n".into())
    );
}

/// Each replica adds to a counter ten times, and sleeps between its read and its write.
fn count_with(lock: &str) -> Vec<String> {
    let compose = r"
services:
  adder: {command: sh -e add, volumes: ['data:/data'], deploy: {replicas: 3}}
  test:
    command: cat /data/count
    volumes: ['data:/data']
    depends_on: {adder: {condition: service_completed_successfully}}
volumes: {data: {}}
";
    let step = "sh -c 'n=$(cat /data/count 2>/dev/null); sleep 0.01; echo $((n + 1)) > /data/count'";
    log(&project(compose, &[("add", &format!("for i in $(seq 10); do {lock} {step}; done"))]), "--faults none")
}

#[test]
fn flock_excludes_other_services() {
    assert_eq!(count_with("flock /data/lock"), ["test 30"]);
    assert_eq!(count_with("flock /data"), ["test 30"]);
    assert_ne!(count_with("flock --shared /data/lock"), ["test 30"]);
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn sqlite_works_across_services_under_faults() {
    let compose = r"
x-seedstorm: {faults: harsh, run_for: 2s}
services:
  writer: {command: python3 -S db.py write, volumes: ['data:/data'], deploy: {replicas: 2}}
  test: {command: python3 -S db.py check, volumes: ['data:/data']}
volumes: {data: {}}
";
    let script = "
import sqlite3, sys, time
db = sqlite3.connect('/data/db', timeout=60, isolation_level=None)
if sys.argv[1] == 'check':
    time.sleep(3)
    rows = [n for n, in db.execute('SELECT n FROM t')]
    assert len(rows) > 10 and rows == list(range(len(rows))), rows
    assert db.execute('PRAGMA integrity_check').fetchone() == ('ok',)
    sys.exit()
while True:
    try:
        db.execute('PRAGMA journal_mode = MODE')
        break
    except sqlite3.OperationalError:
        time.sleep(0.01)
db.execute('CREATE TABLE IF NOT EXISTS t (n)')
while True:
    db.execute('BEGIN IMMEDIATE')
    n, = db.execute('SELECT count(*) FROM t').fetchone()
    time.sleep(0.03)
    db.execute('INSERT INTO t VALUES (?)', [n])
    db.execute('COMMIT')
    time.sleep(0.05)
";
    for mode in ["DELETE", "WAL"].into_iter().filter(|_| require("/usr/bin/python3")) {
        let lab = project(compose, &[("db.py", &script.replace("MODE", mode))]);
        let said = expect(&lab, 0, "gate compose.yaml --seeds 4 --recheck-every 2");
        assert_has(&said.err, &["the volume data is shared, so power failures do not affect it"]);
    }
}

#[test]
fn a_power_failure_releases_locks_and_loses_only_private_data() {
    let compose = r"
x-seedstorm:
  run_for: 4s
  faults: {timeline: [{id: off, at: 1s, lasts: 1s, who: holder, kind: {crash: {strike: between, unsynced: none}}}]}
services:
  holder:
    command: sh -c 'echo found $$(cat /data/f /own/f 2>/dev/null); echo kept | tee /data/f > /own/f; flock /data/l sleep 99'
    volumes: ['data:/data', '/own']
  waiter: {command: sh -c 'sleep 0.5; flock /data/l echo locked; sleep 99', volumes: ['data:/data']}
volumes: {data: {}}
";
    let lines = timed_log(&project(compose, &[]), "");
    let texts: Vec<&str> = lines.iter().map(|(_, line)| line.as_str()).collect();
    assert_eq!(texts, ["holder found", "waiter locked", "holder found kept"]);
    assert!((lines[2].0 - lines[1].0 - 1.0).abs() < 0.05, "{lines:?}");
}

#[test]
fn inotify_reports_the_changes_of_another_service() {
    let compose = r"
services:
  writer: {command: sh -c 'touch /data/log; sleep 2.25; echo news >> /data/log; sleep 99', volumes: ['data:/data']}
  reader: {command: sh -c 'sleep 0.1; tail -s 50 -f /data/log', volumes: ['data:/data']}
volumes: {data: {}}
";
    let lines = timed_log(&project(compose, &[]), "--faults none");
    assert!(matches!(&lines[..], [(at, line)] if line == "reader news" && (2.25..2.3).contains(at)), "{lines:?}");
}

#[test]
fn a_descriptor_for_reading_sees_the_writes_and_locks_of_another_service() {
    let compose = r"
services:
  writer: {command: sh -c 'sleep 2; flock 9 9>>/app/data/f; echo new >> /app/data/f; sleep 99', volumes: ['.:/app']}
  test: {command: sh -e /data/read, volumes: ['./data:/data:ro']}
";
    let script = "stat -c %i /data/f > /tmp/i; exec 9< /data/f; flock 9; stat -c %i /data/f | cmp /tmp/i
                  sleep 2; echo $(cat <&9); flock -u 9; sleep 1; echo $(cat <&9)";
    assert_eq!(
        log(&project(compose, &[("data/f", "old\n"), ("data/read", script)]), "--faults none"),
        ["test old", "test new"]
    );
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn a_kill_keeps_the_order_of_private_and_shared_writes() {
    let compose = r"
x-seedstorm:
  run_for: 1s
  faults: {kill: {every: 50ms, down: 0s, strike: inside, who: writer}}
services:
  writer: {command: bash -e write, volumes: ['data:/data', '/own']}
  test: {command: sleep 2, volumes: ['data:/data']}
volumes: {data: {}}
";
    let script = "[ ! -e /data/n ] || [ $(</own/n) -ge $(</data/n) ]
                  n=$(cat /own/n 2>/dev/null || echo 1000)
                  while sleep 0.02; do n=$((n + 1)); echo $n 1<>/own/n; echo $n 1<>/data/n; done";
    expect(&project(compose, &[("write", script)]), 0, "gate compose.yaml --seeds 3 --no-shrink");
}

#[test]
fn a_file_keeps_its_inode_and_can_move_out_of_a_directory_that_another_service_covers() {
    let compose = r"
services:
  writer: {command: sh -ec 'cd /d; sleep 0.5; mkdir tmp; touch tmp/f g; mv tmp/f .; mv g tmp; stat -c %i f', volumes: ['d:/d']}
  test: {command: sh -c 'sleep 1; stat -c %i /d/f; echo $$(ls /d /d/tmp)', volumes: ['d:/d'], tmpfs: /d/tmp}
volumes: {d: {}}
";
    let lines = log(&project(compose, &[]), "--faults none");
    assert_eq!([&*lines[0].replace("writer", "test"), "test /d: f tmp /d/tmp:"], [&lines[1], &lines[2]]);
}
