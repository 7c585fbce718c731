//! What faults do to programs, and which services they spare.

use seedstorm::cli::Exit;
use serde_json::json;

use super::{Run, application, store};
use crate::project::{column, effective_faults, list};

#[test]
fn a_kill_loses_tmpfs_and_a_power_failure_also_loses_unsynced_private_data() {
    let compose = "
services:
  db:
    command: ./guest if /data/f read /data/f /shared/f /scratch/f then if /data/f idle
      then append /data/f synced then sync /data/f then sync /data then sleep 1050
      then append /data/f +dirty then append /shared/f dirty then append /scratch/f x then idle
    volumes: [data:/data, shared:/shared]
    tmpfs: [/scratch]
  other: {command: ./guest idle, volumes: [shared:/shared]}
volumes: {data: {}, shared: {}}
x-seedstorm:
  faults:
    timeline:
      - {id: kill, at: 100ms, lasts: 100ms, who: db, kind: {kill: {}}}
      - {id: power, at: 300ms, lasts: 200ms, who: db, kind: {crash: {unsynced: none}}}
";
    let run = Run::of(&application(compose), Exit::Holds, "");
    let seen = |ms, data| [(ms, data), (ms, "/shared/f=dirty"), (ms, "/scratch/f errno 2")];
    assert_eq!(run.timed("db"), [seen(1200, "/data/f=synced+dirty"), seen(1500, "/data/f=synced")].concat());
}

#[test]
fn terminate_sends_the_stop_signal_and_waits_for_the_grace_period() {
    let compose = "
services:
  handles: {command: ./guest say up then await-signal, stop_signal: SIGINT}
  ignores: {command: ./guest say up then idle, stop_grace_period: 2s}
  under-init: {command: ./guest say up then idle, init: true}
x-seedstorm:
  faults:
    timeline:
      - {id: a, at: 1s, lasts: 100ms, who: handles, kind: {terminate: {}}}
      - {id: b, at: 1s, lasts: 100ms, who: ignores, kind: {terminate: {}}}
      - {id: c, at: 1s, lasts: 100ms, who: under-init, kind: {terminate: {}}}
";
    let run = Run::of(&application(compose), Exit::Holds, "");
    assert_eq!(run.timed("handles"), [(0, "up"), (2000, "signal 2"), (2100, "up")]);
    assert_eq!([run.times("ignores"), run.times("under-init")], [[0, 4100], [0, 2100]]);
}

#[test]
fn an_anchored_fault_fails_exactly_its_system_call() {
    let compose = "
services:
  db:
    command: ./guest sleep 1100 then append /tmp/a x then append /tmp/b x then append /tmp/c x
      then append /tmp/wal-1 x then sync /tmp/wal-1 then times 3 read /tmp/wal-1 then append /tmp/d x then sync /tmp/d
      then say step 7 then say resumed then idle
x-seedstorm:
  faults:
    timeline:
      - {id: a, after: {fact: call write /tmp/a}, lasts: 2ns, who: db, kind: {disk_full: {}}}
      - {id: b, after: {fact: call open /tmp/b}, lasts: 2ns, who: db, kind: {too_many_files: {}}}
      - {id: c, after: {fact: call write /tmp/c*}, lasts: 2ns, who: db, kind: {read_only: {}}}
      - {id: d, after: {fact: call read /tmp/wal-#, nth: 3}, lasts: 2ns, who: db, kind: {read_error: {}}}
      - {id: e, after: {fact: call fsync /tmp/d}, lasts: 2ns, who: db, kind: {sync_fail: {}}}
      - {id: f, after: {fact: line step|1}, lasts: 1s, who: db, kind: {pause: {}}}
      - {id: unreached, after: {fact: return write /tmp/a}, lasts: 1s, who: db, kind: {kill: {}}}
";
    let run = Run::of(&application(compose), Exit::Holds, "");
    // The errors are ENOSPC, EMFILE, EROFS and EIO.
    assert_eq!(run.lines("db")[..3], ["/tmp/a errno 28", "/tmp/b errno 24", "/tmp/c errno 30"]);
    assert_eq!(run.lines("db")[3..7], ["/tmp/wal-1=x", "/tmp/wal-1 errno 5", "/tmp/wal-1=x", "/tmp/d errno 5"]);
    assert_eq!(run.timed("db")[7..], [(1100, "step|7"), (2100, "resumed")]);
    assert_eq!(column(&run.json["outcome"]["plan"]["timeline"], "/id"), ["a", "b", "c", "d", "e", "f"]);
    assert_eq!(list(&run.json["outcome"]["report"]["notes"]).len(), 1);
}

#[test]
fn levels_have_their_kinds_and_spare_jobs_tests_and_exempt_services() {
    let project = application(
        "
services:
  db: {command: ./guest idle}
  immortal: {command: ./guest idle, x-seedstorm: {exempt: kill}}
  spared: {command: ./guest idle, x-seedstorm: {exempt: all}}
  job: {command: ./guest exit 0}
  test: {command: ./guest sleep 19999}
",
    );
    let [mild, default, harsh] = ["--faults mild", "", "--faults harsh"]
        .map(|level| Run::of(&project, Exit::Holds, level).json["scenario"].take());
    let kinds = [&mild, &default].map(|it| Vec::from_iter(it["faults"].as_object().unwrap().keys()));
    assert_eq!(json!(kinds), json!([["delay", "pause"], ["delay", "kill", "partition", "pause"]]));
    let longest = |kind: &str, field: &str| [&mild, &default].map(|it| &it["faults"][kind][field][1]);
    assert_eq!([longest("delay", "by"), longest("pause", "lasts")], [["50ms", "400ms"], ["200ms", "2s"]]);
    // Faults go on for the first half of the test.
    assert_eq!([&default["boot"]["lasts"], &default["run_for"]], ["1s", "11s"]);
    for (kinds, targets) in [
        ("kill crash terminate", json!(["db"])),
        ("pause disk_stall", json!(["db", "immortal"])),
        ("delay partition reset", json!(["db", "immortal", "test"])),
    ] {
        for kind in kinds.split(' ') {
            assert_eq!(harsh["faults"][kind]["who"]["group"], targets, "{kind}");
        }
    }
}

#[test]
fn a_correct_store_holds_under_harsh_faults() {
    let gate = store("none", "faults: harsh").gate(Exit::Holds, "compose.yaml --seeds 12 --recheck-every 3");
    let kinds = ["crash", "kill", "pause", "partition", "delay", "disk_stall", "reset", "terminate"];
    assert_eq!(effective_faults(&gate), kinds);
    assert_eq!([&gate["assertions"]["test: guest count db 6"]["passed"], &gate["evaluated"]["recovery"]], [12, 12]);
    assert_eq!(gate["recheck"], json!({ "twice": 0, "elsewhere": 4, "differed": [] }));
}
