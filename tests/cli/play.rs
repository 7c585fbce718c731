//! `play` and its server. `browser::play` tests its page.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::process::{Child, Command, Stdio};

use serde_json::{Value, json};

use crate::lab::Sandbox;

/// A running `play`.
pub(crate) struct Playing {
    child: Child,
    pub(crate) address: String,
}

impl Playing {
    pub(crate) fn start(lab: &Sandbox, args: &[&str]) -> Self {
        Self::of(lab.interruptible(&["play", "--no-open"]).args(args))
    }

    fn of(command: &mut Command) -> Self {
        let mut child = command.stdout(Stdio::piped()).spawn().unwrap();
        let mut line = String::new();
        BufReader::new(child.stdout.as_mut().unwrap()).read_line(&mut line).unwrap();
        let address = line.trim().strip_prefix("play at ").unwrap_or_else(|| panic!("{command:?}: {line}")).to_owned();
        Self { child, address }
    }

    /// The host with its port, and the token.
    fn parts(&self) -> (&str, &str) {
        self.address.strip_prefix("http://").unwrap().trim_end_matches('/').split_once('/').unwrap()
    }

    /// Sends a request in which `HOST` and `TOKEN` stand for the right ones. Returns its status and its body.
    fn exchange(&self, head: &str, body: &str) -> (u16, String) {
        let (host, token) = self.parts();
        let head = head.replace("HOST", host).replace("TOKEN", token).replace('\n', "\r\n");
        let mut stream = TcpStream::connect(host).unwrap();
        write!(stream, "{head}\r\nContent-Length: {}\r\n\r\n{body}", body.len()).unwrap();
        let mut answer = String::new();
        stream.read_to_string(&mut answer).unwrap();
        (answer[9..12].parse().unwrap(), answer.split_once("\r\n\r\n").unwrap().1.to_owned())
    }

    fn page(&self) -> String {
        self.exchange("GET /TOKEN/ HTTP/1.0\nHost: HOST", "").1
    }

    fn post(&self, path: &str, body: &str) -> (u16, String) {
        self.exchange(&format!("POST /TOKEN/{path} HTTP/1.0\nHost: HOST\nOrigin: http://HOST"), body)
    }

    fn change(&self, turn: u64, action: &Value) -> (u16, String) {
        self.post("change", &json!({ "turn": turn, "action": action }).to_string())
    }
}

impl Drop for Playing {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

fn digest(page: &str) -> &str {
    page.split_once("<code id=\"digest\">").unwrap().1.split_once('<').unwrap().0
}

/// Runs a command that "save" has shown.
pub(crate) fn run_shown(lab: &Sandbox, command: &str) -> crate::lab::ProgramOutput {
    lab.run(&command.split(' ').skip(1).chain(["--json"]).collect::<Vec<_>>())
}

#[test]
fn a_saved_scenario_repeats_the_page_and_overwrites_nothing() {
    let lab = Sandbox::new();
    lab.write("play-two_phase-1.json", "mine");
    let mut playing = Playing::start(&lab, &["2pc"]);
    assert!(playing.page().contains("<ul id=\"faults\"></ul>"));
    let (status, page) = playing.change(0, &json!({ "at": ["732ms", { "crash": 0 }] }));
    assert!(status == 200 && page.contains("VIOLATED: never_blocks") && page.contains("n0 crashed"), "{status}");
    let saved: Value = serde_json::from_str(&playing.post("save", "1").1).unwrap();
    assert_eq!((&saved["file"], lab.read("play-two_phase-1.json")), (&json!("play-two_phase-2.json"), "mine".into()));
    assert!(![&page, &lab.read("play-two_phase-2.json")].iter().any(|text| text.contains(playing.parts().1)));
    assert_eq!(lab.files().len(), 2);

    let run = run_shown(&lab, saved["run"].as_str().unwrap());
    assert_eq!((run.code, &run.json()["outcome"]["digest"]), (1, &json!(digest(&page))));
    assert_eq!(run_shown(&lab, saved["gate"].as_str().unwrap()).code, 1);
    assert_eq!(playing.change(1, &json!({ "at": ["800ms", { "restart": 0 }] })).0, 200);
    let saved: Value = serde_json::from_str(&playing.post("save", "2").1).unwrap();
    let gate = run_shown(&lab, saved["gate"].as_str().unwrap());
    assert_eq!(gate.code, 0, "{}", gate.out);

    if cfg!(target_os = "linux") {
        assert!(Command::new("kill").args(["-INT", &playing.child.id().to_string()]).status().unwrap().success());
        assert_eq!(playing.child.wait().unwrap().code(), Some(0));
    }
}

#[test]
fn a_reproducer_begins_with_its_run_and_its_faults_can_be_removed() {
    let lab = Sandbox::new();
    let run = lab.run(&["run", "raft", "--seed", "95", "--bug", "length-only-check", "--json"]).json();
    let playing = Playing::start(&lab, &[run["reproducer"].as_str().unwrap()]);
    assert_eq!(digest(&playing.page()), run["outcome"]["digest"]);
    let first = &lab.json(run["reproducer"].as_str().unwrap())["plan"]["timeline"][0]["id"];
    assert_ne!(digest(&playing.change(0, &json!({ "remove_fault": first })).1), run["outcome"]["digest"]);
    assert_eq!(digest(&playing.change(1, &json!("undo")).1), run["outcome"]["digest"]);
    assert!(playing.change(2, &json!({ "bug": null })).1.contains("<title>holds"));
    assert!(playing.change(3, &json!({ "seed": "7" })).1.contains(", seed 7</title>"));
}

#[test]
fn a_users_own_protocol_is_played_by_its_name() {
    let lab = Sandbox::new();
    let playing = Playing::of(&mut lab.example("token_ring", &["play", "token-ring", "--no-open"]));
    assert!(playing.page().contains("<ul id=\"faults\"></ul>") && playing.page().contains(">duplicate-token</option>"));
    assert!(playing.change(0, &json!({ "at": ["1s", { "pause": 1 }] })).1.contains("<span>pause n1</span>"));
}

#[test]
fn the_server_refuses_strangers_and_nonsense_and_goes_on() {
    let lab = Sandbox::new();
    let playing = Playing::start(&lab, &["paxos"]);
    let before = playing.page();
    // This request never ends.
    let (host, token) = playing.parts();
    let mut stalled = TcpStream::connect(host).unwrap();
    write!(stalled, "POST /{token}/change HTTP/1.1\r\nHost: {host}\r\nContent-Length: 2000\r\n\r\n").unwrap();
    for (head, expected) in [
        ("POST /save HTTP/1.0\nHost: HOST", 403),
        ("POST /0TOKEN/save HTTP/1.0\nHost: HOST", 403),
        ("POST /TOKEN/save HTTP/1.0", 403),
        ("POST /TOKEN/save HTTP/1.0\nHost: other.test", 403),
        ("POST /TOKEN/save HTTP/1.0\nHost: HOST\nOrigin: http://other.test", 403),
        ("POST /TOKEN/save HTTP/1.0\nHost: HOST\nOrigin: null", 403),
        ("GET /TOKEN/save HTTP/1.0\nHost: HOST", 404),
        ("GET /TOKEN/../file HTTP/1.0\nHost: HOST", 404),
    ] {
        assert_eq!(playing.exchange(head, "0").0, expected, "{head}");
    }
    assert_eq!([playing.post("change", &" ".repeat(5_000)).0, playing.post("change", "{").0], [413, 400]);
    let message = json!({ "from": 0, "to": 1, "sent_at": "1ns", "place": 9 });
    for (action, expected, words) in [
        (json!({ "load": "other.json" }), 400, "load"),
        (json!({ "seed": "many" }), 400, "is not a seed"),
        (json!({ "bug": "none-such" }), 422, "none-such"),
        (json!({ "at": ["1s", { "crash": 99 }] }), 422, "n99"),
        (json!({ "at": ["1s", { "cut": [0, 4_000_000_000_u32] }] }), 422, "node"),
        (json!({ "at": ["1s", { "restart": 0 }] }), 422, "no crash keeps this node down"),
        (json!({ "at": ["1h", { "crash": 0 }] }), 422, "faults end at 10s"),
        (json!({ "at": ["1s", { "drop": message }] }), 422, "not in flight"),
        (json!({ "remove_fate": 0 }), 422, "no such fault"),
        (json!("undo"), 422, "nothing to undo"),
    ] {
        let (status, answer) = playing.change(0, &action);
        assert!(status == expected && answer.contains(words), "{action}: {status} {answer}");
    }
    assert!(playing.change(5, &json!({ "seed": "1" })).1.contains("another tab"));
    assert!(playing.page() == before && lab.files().is_empty());
}

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
#[test]
fn programs_are_refused_with_what_applies() {
    let said = Sandbox::new().run(&["play", "program/redis"]);
    assert_eq!(said.code, 2);
    assert!(said.err.contains("not for programs and services") && said.err.contains("--open"), "{}", said.err);
}
