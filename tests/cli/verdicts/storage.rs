//! Mistakes that Linux punishes are found, and the errors of disks are those of Linux.

use serde_json::{Value, json};

use super::{expect, logs, strike, with_python_server};
use crate::lab::Sandbox;
use crate::scale::scaled;

/// A register in a file with a header. Its second argument names a mistake.
const STORE: &str = r#"
import _socket, os, sys
mistake = sys.argv[2:]
file = os.open("/var/lib/store", os.O_RDWR | os.O_CREAT)
def sync():
    while True:
        try: return os.fsync(file)
        except OSError:
            if mistake != ["retry"]: os._exit(1)
def load():
    os.posix_fadvise(file, 0, 0, os.POSIX_FADV_DONTNEED)
    return os.pread(file, 1, 0) == b"\1"
slot = load(); sync()
listener = _socket.socket()
listener.setsockopt(_socket.SOL_SOCKET, _socket.SO_REUSEADDR, mistake != ["bind"])
listener.bind(("", 80)); listener.listen()
while True:
    peer = _socket.socket(fileno=listener._accept()[0])
    try:
        request = peer.recv(9999)
        while request[:3] == b"PUT" and request[-1:] != b";" and mistake != ["recv"]:
            request += peer.recv(9999) or 1 / 0
        if request[:3] == b"PUT":
            os.pwrite(file, request.partition(b"\r\n\r\n")[2].rstrip(b";").ljust(8192), 8192 << (not slot))
            if mistake != ["barrier"]: sync()
            slot = not slot
            os.pwrite(file, bytes([slot]), 0); sync()
        value = os.pread(file, 8192, 8192 << slot).strip(b" \0")
        peer.sendall(b"HTTP/1.1 %d X\r\nContent-Length: %d\r\n\r\n%s" % (200 if value else 404, len(value), value))
    except (OSError, ZeroDivisionError): pass
    peer.close()
"#;

fn store() -> Option<Sandbox> {
    let bugs: Value = ["retry", "bind", "recv", "barrier"].map(|it| (it, json!({ "args": it }))).into_iter().collect();
    let often = json!({ "every": "700ms", "down": "20ms", "who": 1 });
    with_python_server(
        STORE,
        &json!({
            "params": { "client": { "http": { "get": "GET /k", "put": "PUT /k {value};" } }, "bugs": bugs },
            "workload": { "ops": 150, "value_bytes": 4_000, "timeout": "200ms" },
            "disk": { "sync": "20ms" },
            "faults": { "power": often, "kill": often, "sync_fail": { "every": "2s", "down": "0s", "who": 1 } },
        }),
    )
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn four_classic_mistakes_are_found_and_the_careful_store_holds() {
    let Some(lab) = store() else { return };
    for (bug, property) in
        [("retry", "linearizable"), ("bind", "clean_boot"), ("recv", "linearizable"), ("barrier", "linearizable")]
    {
        let gate = format!("gate s.json --bug {bug} --seeds 60 --fail-fast --no-shrink --no-reports");
        let said = expect(&lab, &gate, 1, &["VIOLATED: "]);
        assert!(said.violated_properties(&lab).contains(&property.into()), "{}", said.out);
    }
    expect(&lab, &format!("gate s.json --seeds {}", scaled(100)), 0, &[]);
}

/// It replaces a file without a sync of the data, which only ext4 forgives.
const REPLACES: &str = r#"
import os, time
os.chdir("/var/lib")
if os.path.exists("conf"): assert os.path.getsize("conf") == 3
for _ in range(2):
    with open("new", "w") as file:
        file.write("new"); file.flush()
        if not os.path.exists("conf"): os.fsync(file.fileno())
    os.rename("new", "conf"); os.fsync(os.open(".", os.O_RDONLY))
time.sleep(100)
"#;

#[test]
fn a_finding_names_the_file_systems_on_which_it_occurs() {
    let scenario = |model: &str| {
        let power = strike("500ms", "10ms", &json!({ "power": { "unsynced": "none" } }));
        with_python_server(
            REPLACES,
            &json!({ "workload": { "ops": 0 }, "settle": "0s", "disk": { "model": model }, "faults": power }),
        )
    };
    let Some(lab) = scenario("xfs") else { return };
    expect(&lab, "gate s.json --seeds 1", 1, &["occurs on xfs, posix; not on ext4 in 12 runs"]);
    expect(&scenario("ext4").unwrap(), "run s.json", 0, &[]);
    expect(&scenario("ntfs").unwrap(), "run s.json", 2, &["disk.model", "ext4", "xfs", "posix"]);
}

/// Prints the results of these calls two seconds after it has synced a file of 4,000 bytes.
fn results(calls: &str, fault: &Value) -> Option<Vec<String>> {
    let program = format!(
        r#"
import errno, os, time
file = os.open("/var/lib/file", os.O_RDWR | os.O_CREAT)
os.write(file, b"o" * 4000); os.fsync(file); time.sleep(2)
for call in {calls:?}.split("; "):
    try: print(eval(call), flush=True)
    except OSError as error: print(errno.errorcode[error.errno], flush=True)
time.sleep(100)
"#
    );
    let scenario =
        json!({ "workload": { "ops": 0 }, "settle": "0s", "faults": strike("1s", "3s", fault), "run_for": "6s" });
    with_python_server(&program, &scenario).map(|lab| logs(&lab))
}

#[test]
fn faults_give_the_errors_of_linux() {
    let (write, sync, read) = ("os.pwrite(file, b'n', 0)", "os.fsync(file)", "os.pread(file, 1, 0)");
    let (append, evict) = ("os.write(file, bytes(999))", "os.posix_fadvise(file, 0, 0, os.POSIX_FADV_DONTNEED)");
    for (fault, calls, expected) in [
        ("sync_fail", vec![write, sync, sync, read, evict, read], "1 EIO None b'n' None b'o'"),
        ("sync_fail", vec!["os.fsync(os.open('/dev/shm/file', os.O_CREAT))", write, sync], "None 1 EIO"),
        ("disk_full", vec![write, sync, append, append, "os.mkdir('/var/lib/new')"], "1 None 96 ENOSPC ENOSPC"),
        ("read_error", vec![read, write, read], "EIO 1 b'n'"),
        ("read_only", vec![read, write, "os.remove('/var/lib/file')"], "b'o' EROFS EROFS"),
        ("too_many_files", vec![read, "os.pipe()", "os.open('/dev/null', 0)"], "b'o' EMFILE EMFILE"),
        ("disk_stall", vec![write, "-time.time() // 1 + (os.fsync(file) or time.time()) // 1 >= 1"], "1 True"),
    ] {
        let Some(results) = results(&calls.join("; "), &json!({ fault: {} })) else { return };
        assert_eq!(results.join(" "), expected, "{fault}");
    }
}

#[test]
fn a_program_finds_the_damage_after_its_boot() {
    let program = r#"
import errno, os, time
pages = b"a" * 4096 + b"b" * 4096
try:
    data = open("/var/lib/file", "rb").read()
    print(len(data) == 8192, sum(old != new for old, new in zip(pages, data)), 0 in data, flush=True)
except FileNotFoundError: open("/var/lib/file", "wb", 0).write(pages); os.sync()
except OSError as error: print(errno.errorcode[error.errno], flush=True)
time.sleep(100)
"#;
    for (what, expected) in [
        ("bit", "True 1 False"),
        ("block", "True 4096 True"),
        ("misplaced", "True 4096 False"),
        ("truncated", "False 0 False"),
        ("unreadable", "EIO"),
    ] {
        let mut faults = strike("1s", "10ms", &json!({ "damage": { "what": what } }));
        faults["budget"] = json!({ "durability": false });
        let Some(lab) =
            with_python_server(program, &json!({ "workload": { "ops": 0 }, "settle": "0s", "faults": faults }))
        else {
            return;
        };
        assert_eq!(logs(&lab), [expected], "{what}");
    }
}

#[test]
fn state_machines_refuse_what_only_reaches_programs() {
    for (setting, text) in [
        (r#""disk": { "model": "xfs" }"#, "disk.model: the nodes of raft write records and have no file system"),
        (r#""faults": { "reset": { "every": "1s" } }"#, "faults.reset: reset applies only to unmodified binaries"),
        (
            r#""faults": { "also": [{ "read_only": { "every": "1s", "lasts": "1s" } }] }"#,
            "their faults are crash, kill",
        ),
        (r#""faults": { "kill": [{ "every": "1s" }] }"#, r#"write further ones as "also""#),
    ] {
        let lab = Sandbox::new();
        lab.write("s.json", &format!(r#"{{ "seedstorm": 1, "protocol": "raft", {setting} }}"#));
        expect(&lab, "run s.json", 2, &[text]);
    }
}
