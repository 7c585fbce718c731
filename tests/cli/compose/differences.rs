//! The cause of a failure is found by comparing its run with one that passes.

use super::{assert_has, expect, project};
use crate::require::require;

#[test]
fn only_the_fault_that_has_lost_a_write_is_blamed() {
    if !require("/usr/bin/redis-server") {
        return;
    }
    let compose = "x-seedstorm:
  faults:
    timeline:
      - {id: cut, at: 1500ms, lasts: 100ms, who: db, kind: {kill: {}}}
      - {id: nap, at: 2s, lasts: 100ms, who: db, kind: {pause: {}}}
services:
  db: {command: redis-server --protected-mode no --hz 1}
  test: {command: bash test.sh, depends_on: [db]}";
    let test = r#"redis-cli -h db SET colour green; sleep 2; [ "$(redis-cli -h db GET colour)" = green ]"#;
    let said = expect(&project(compose, &[("test.sh", test)]), 1, "run compose.yaml");
    assert_has(
        &said.out,
        &["cause SIGKILL to db", "SET colour green => OK", "GET colour => (nil)", "[passing run: green]"],
    );
    assert!(!said.out.contains("nap"), "{}", said.out);
}

#[test]
fn a_test_that_always_fails_has_its_failed_request_and_no_fault() {
    if !require("/bin/busybox") {
        return;
    }
    let compose = "x-seedstorm:
  faults: {timeline: [{id: nap, at: 1050ms, lasts: 10ms, who: api, kind: {pause: {}}}]}
services:
  api: {command: busybox nc -ll -p 80 -e sh answer.sh}
  test: {command: bash test.sh, depends_on: [api]}";
    let answer = r"read -r method path version; read -r line
[ $path != /b ] || { echo ' * the worker restarts' >&2; exit 3; }
printf 'HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n'";
    let test = r"for path in a b c d; do
  exec 3<>/dev/tcp/api/80; printf 'GET /%s HTTP/1.1\r\n\r\n' $path >&3; read -r line <&3 || failed=1
done; sleep 0.2; exit $failed";
    let said = expect(&project(compose, &[("answer.sh", answer), ("test.sh", test)]), 1, "run compose.yaml");
    assert_has(&said.out, &["without any fault", "GET /b => no answer", "* the worker restarts", "exited with code 3"]);
    assert!(!said.out.contains("nap") && !said.out.contains("GET /d"), "{}", said.out);
}
