//! Faults at a request, in a shop whose API retries a charge without an idempotency key.

use super::{assert_has, expect, log, project};
use crate::lab::Sandbox;
use crate::require::require;

/// The test, the API or the bank, depending on its argument. The module `socket` would take longer to import.
const PROGRAM: &str = r#"
import _socket, sys, time

def call(host, route):
    peer = _socket.socket()
    peer.settimeout(5 if host == b"bank" else 30)
    peer.connect((host, 80))
    peer.sendall(route + b" HTTP/1.0\r\n\r\n")
    head, _, body = peer.recv(999).partition(b"\r\n\r\n")
    if head[9:12] >= b"400":
        print(head)
        raise OSError(f"status {int(head[9:12])}")
    return body

def api(request):
    while True:
        try:
            return call(b"bank", b"POST /charges/7")
        except OSError as error:
            print(type(error).__name__)
            time.sleep(1.5)

def bank(request, charges=[]):
    charges += [1] * request.startswith(b"POST")
    return b"%d" % len(charges)

if sys.argv[1] == "test":
    call(b"api", b"POST /orders")
    time.sleep(0.1)
    charges = int(call(b"bank", b"GET /charges"))
    assert charges == 1, f"{charges} charges"
    sys.exit()
listener = _socket.socket()
listener.setsockopt(_socket.SOL_SOCKET, _socket.SO_REUSEADDR, 1)
listener.bind(("", 80))
listener.listen()
print("listening")
while True:
    peer = _socket.socket(fileno=listener._accept()[0])
    peer.settimeout(1)
    try:
        peer.sendall(b"HTTP/1.0 200 OK\r\n\r\n" + globals()[sys.argv[1]](peer.recv(99)))
    except OSError:
        pass
    peer.close()
"#;

fn shop(request: &str) -> Sandbox {
    let compose = format!(
        "services:
  bank: {{command: /usr/bin/python3 -uS shop.py bank}}
  api: {{command: /usr/bin/python3 -uS shop.py api}}
  test: {{command: /usr/bin/python3 -uS shop.py test, depends_on: [api, bank]}}
x-seedstorm:
  faults:
    timeline:
      - {{id: charge, kind: {{request: {{{request}}}}}}}
"
    );
    project(&compose, &[("shop.py", PROGRAM)])
}

#[test]
fn a_lost_reply_is_found_explained_replayed_and_shrunk() {
    if !require("/usr/bin/python3") {
        return;
    }
    let lab = shop("action: lost_reply, call: POST /charges/*");
    assert_has(&expect(&lab, 1, "gate compose.yaml --seeds 1 --no-shrink").out, &["2 charges"]);
    let file = lab.files_in("failures").into_iter().find(|name| name.ends_with("reproducer.json")).unwrap();
    let said = expect(&lab, 1, &format!("replay failures/{file}"));
    assert_has(&said.out, &["api loses the reply to `POST /charges/*`", "interrupted api -> bank", "2 charges"]);
    lab.run(&["shrink", &format!("failures/{file}"), "--out", "small.json", "--budget=4", "--no-report"]);
    assert_has(&lab.read("small.json"), &["lost_reply"]);
    expect(&lab, 1, "run small.json");
}

#[test]
fn the_caller_sees_each_action() {
    if !require("/usr/bin/python3") {
        return;
    }
    let log_of = |action: &str| log(&shop(&format!("action: {action}, call: POST")), "").join("\n");
    assert_has(&log_of("outage"), &["ConnectionResetError", "ConnectionRefusedError"]);
    assert_has(&log_of("silence"), &["TimeoutError"]);
    assert_eq!(log_of("kill").matches("listening").count(), 3);
    let lab = shop("action: duplicate, call: POST /orders, caller: test");
    assert_has(&expect(&lab, 1, "run compose.yaml").out, &["2 charges"]);
}

#[test]
fn a_retry_is_safe_after_an_error_unless_the_callee_has_acted() {
    if !require("/usr/bin/python3") {
        return;
    }
    let lab = shop("action: error, call: '*', status: 429, retry_after: 2s");
    assert_has(&log(&lab, "").join("\n"), &["429 Too Many Requests", "Retry-After: 2"]);
    let lab = shop("action: error_after, call: POST /charges/*, share: 100%, times: 2");
    expect(&lab, 1, "gate compose.yaml --seeds 1 --no-shrink");
    let file = lab.files_in("failures").into_iter().find(|name| name.ends_with("reproducer.json")).unwrap();
    let said = expect(&lab, 1, &format!("replay failures/{file}"));
    assert_has(&said.out, &["api gets status 503 for `POST /charges/*`", "503 Service Unavailable", "3 charges"]);
}

#[test]
fn a_test_that_fails_with_the_injected_status_has_met_an_injected_error() {
    if !require("/usr/bin/python3") {
        return;
    }
    let lab = shop("action: error, call: POST /orders, caller: test, status: 429");
    assert_has(&expect(&lab, 1, "run compose.yaml").out, &["injected error", "a request got status 429"]);
}

#[test]
fn a_fault_without_a_match_names_similar_calls_and_changes_nothing() {
    if !require("/usr/bin/python3") {
        return;
    }
    let lab = shop("action: outage, call: POST /charge");
    let compose = lab.read("compose.yaml").replace("  faults:", "  run_for: 5s\n  faults:");
    lab.write("compose.yaml", &compose);
    let with = expect(&lab, 0, "run compose.yaml --seed 1");
    assert_has(&with.out, &["\"charge\" never struck", "similar calls were `POST /charges/#` from api to bank"]);
    lab.write("compose.yaml", &format!("{}faults: none", compose.split("faults:").next().unwrap()));
    assert_eq!(expect(&lab, 0, "run compose.yaml --seed 1").row("digest"), with.row("digest"));
}

#[test]
fn mistakes_are_refused() {
    if !require("/usr/bin/python3") {
        return;
    }
    for (request, message) in [
        ("action: outage, call: GET, callee: bnak", "there is no service \"bnak\"; did you mean \"bank\"?"),
        ("action: outage, call: GET, nth: 0", "calls are counted from 1"),
        ("action: error, call: GET, status: 200", "from 400 to 599"),
        ("action: error, call: GET, retry_after: 500ms", "takes whole seconds"),
        ("action: outage, call: GET, status: 503", "send a response"),
        ("action: lost-reply, call: GET", "did you mean \"lost_reply\"?"),
    ] {
        assert_has(&expect(&shop(request), 2, "run compose.yaml").err, &["compose.yaml", message]);
    }
}
