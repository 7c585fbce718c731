//! Real storage engines survive power failures, and no longer do without the sync before their commit record.

use std::process::Command;

use serde_json::{Value, json};

use super::{PYTHON, expect, merge, with_python_server};
use crate::lab::Sandbox;
use crate::programs::compile;
use crate::require::require_that;
use crate::scale::scaled;

/// Serves the functions `get` and `put` over HTTP.
const SERVER: &str = r#"
import _socket
listener = _socket.socket(); listener.setsockopt(_socket.SOL_SOCKET, _socket.SO_REUSEADDR, 1)
listener.bind(("", 80)); listener.listen()
while True:
    peer = _socket.socket(fileno=listener._accept()[0])
    try:
        if request := peer.recv(999):
            method, key = request.split()[:2]
            if method == b"PUT": put(key, request.partition(b"\r\n\r\n")[2])
            value = get(key) or b""
            peer.send(b"HTTP/1.1 %d X\r\nContent-Length: %d\r\n\r\n%s" % (200 if value else 404, len(value), value))
    except ConnectionError: pass
    peer.close()
"#;

/// LMDB does not sync a new database or its name, so that is done before it is opened under this name.
const LMDB: &str = r#"
import os, sys; sys.path.append("/usr/lib/python3/dist-packages")
import lmdb
if not os.path.exists("/var/lib/db"):
    if os.path.exists("/var/lib/new"): os.remove("/var/lib/new")
    lmdb.open("/var/lib/new", subdir=False, lock=False).close(); os.sync(); os.rename("/var/lib/new", "/var/lib/db")
os.sync()
db = lmdb.open("/var/lib/db", subdir=False, lock=False)
def get(key):
    with db.begin() as transaction: return transaction.get(key)
def put(key, value):
    with db.begin(write=True) as transaction: transaction.put(key, value)
"#;

const SQLITE: &str = r#"
import _sqlite3
db = _sqlite3.connect("/var/lib/db", isolation_level=None)
db.execute("PRAGMA synchronous = EXTRA"); db.execute("CREATE TABLE IF NOT EXISTS kv (key PRIMARY KEY, value)")
def get(key): return (db.execute("SELECT value FROM kv WHERE key = ?", [key]).fetchone() or [None])[0]
def put(key, value): db.execute("REPLACE INTO kv VALUES (?, ?)", [key, value])
"#;

/// Skips the syncs of the database itself, and not those of its journal or its directory.
const STUB: &str = r#"
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

int fsync(int fd) {
    struct stat file, db;
    return !fstat(fd, &file) && !stat("/var/lib/db", &db) && file.st_ino == db.st_ino ? 0 : syscall(SYS_fsync, fd);
}

int fdatasync(int fd) { return fsync(fd); }
"#;

fn store(engine: &str, params: &Value) -> Option<Sandbox> {
    let mut scenario = json!({
        "params": { "client": { "http": { "get": "GET /{key}", "put": "PUT /{key} {value}" } } },
        "workload": { "clients": 2, "ops": 100, "keys": 3, "timeout": "200ms" }, "disk": { "sync": "10ms" },
        "faults": { "power": { "every": "500ms", "down": "20ms", "who": 1 } }, "run_for": "2s",
    });
    merge(&mut scenario["params"], params);
    with_python_server(&format!("{engine}{SERVER}"), &scenario)
}

fn holds_and_breaks(whole: &Sandbox, broken: &Sandbox) {
    expect(whole, &format!("gate s.json --seeds {}", scaled(40)), 0, &[]);
    expect(broken, "gate s.json --seeds 30 --fail-fast --no-shrink --no-reports", 1, &["VIOLATED"]);
}

/// LMDB calls `fdatasync` for its data, and then writes its commit record with `O_DSYNC`.
#[test]
fn lmdb_needs_its_barrier() {
    let imported = Command::new(PYTHON).args(["-c", "import lmdb"]).output();
    if !require_that("python3-lmdb", imported.is_ok_and(|it| it.status.success())) {
        return;
    }
    let broken = store(LMDB, &json!({ "system_calls": { "fdatasync": 0 } }));
    holds_and_breaks(&store(LMDB, &json!({})).unwrap(), &broken.unwrap());
}

/// SQLite syncs its database, and then commits by deleting its journal.
#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn sqlite_needs_its_barrier() {
    let preloads = json!({ "env": { "LD_PRELOAD": "/seedstorm/project/stub.so" }, "read_only": ["."] });
    let Some((whole, broken)) = store(SQLITE, &json!({})).zip(store(SQLITE, &preloads)) else { return };
    if compile(&broken, "stub.so", STUB, &["-shared", "-fPIC"]) {
        holds_and_breaks(&whole, &broken);
    }
}
