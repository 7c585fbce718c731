//! `history`: verdicts, exit codes, JSON output, and invalid input.

mod kinds;
mod lists;
mod mutated;
mod random;
mod recorded;
mod timeouts;
mod unsaid;
mod workloads;

use std::io::Write;
use std::process::Stdio;

use insta::assert_snapshot;
use serde_json::json;

use crate::lab::{ProgramOutput, Sandbox};

/// Two writes that follow each other, and then a read that returns the first value.
pub(crate) const STALE: &str = include_str!("histories/stale.jsonl");
/// The same in the form of Jepsen's log, with a `cas` that got no reply; the read returns the second value.
pub(crate) const FRESH: &str = include_str!("histories/fresh.log");
/// Two keys; `y` loses an append.
pub(crate) const LOST: &str = include_str!("histories/lost.txt");
/// One write that failed, and one with an unknown outcome.
pub(crate) const FAILED: &str = include_str!("histories/failed.edn");

/// Transactions on lists; two of them miss what the other one appends.
pub(crate) const SKEW: &str = include_str!("histories/skew.edn");

pub(crate) const ALL: [(&str, &str); 5] =
    [("stale.jsonl", STALE), ("fresh.log", FRESH), ("lost.txt", LOST), ("failed.edn", FAILED), ("skew.edn", SKEW)];

fn lab() -> Sandbox {
    let lab = Sandbox::new();
    ALL.iter().for_each(|(name, text)| lab.write(name, text));
    lab
}

fn run_history(args: &[&str]) -> ProgramOutput {
    lab().run(&[&["history"], args].concat())
}

/// The report on a history, without the effort of the search.
fn report_text(said: &ProgramOutput) -> String {
    said.out.lines().filter(|line| !line.starts_with("  search ")).collect::<Vec<_>>().join("\n")
}

#[test]
fn a_history_is_linearizable() {
    let fresh = run_history(&["fresh.log"]);
    assert_eq!(fresh.code, 0, "{}", fresh.err);
    assert_snapshot!(report_text(&fresh), @"
    linearizable
      history      4 operations of 3 clients; 1 with unknown outcome
      model        register: read, write, cas
    ");
    assert!(fresh.err.starts_with("note: 4 operations checked in "), "{}", fresh.err);
    let failed = run_history(&["failed.edn"]);
    assert_eq!(failed.code, 0, "{}", failed.err);
    assert_snapshot!(report_text(&failed), @"
    linearizable
      history      3 operations of 4 clients; 1 with unknown outcome; 2 left out
                   because they failed
      ignored      1 event of processes other than clients
      model        register: read, write, cas
    ");
}

#[test]
fn a_history_is_not_linearizable() {
    let stale = run_history(&["stale.jsonl"]);
    assert_eq!(stale.code, 1, "{}", stale.err);
    assert_snapshot!(report_text(&stale), @r"
    not linearizable
      history      4 operations of 3 clients
      model        register: read, write, cas
      order        by line, since the events have no times

    Why
      valid until  the history is linearizable up to line 6, but not up to line 7
      stuck at     read → 1 (client 0, line 5 to 7)
      possible     2
                     after write 1, write 2
                   3
                     after write 1, write 2, write 3
                   and no others
      subset       these 3 of the 4 operations are enough to show it; minimal: every
                   read is kept with the writes that could explain it
                   line  to  client
                      1   2  0       write 1
                      3   4  1       write 2
                      5   7  0       read → 1
    ");
    let lost = run_history(&["lost.txt"]);
    assert_eq!(lost.code, 1, "{}", lost.err);
    assert_snapshot!(report_text(&lost), @r#"
    not linearizable
      history      5 operations of 2 clients on 2 keys
      model        kv: get, put, append, cas
      order        by line, since the events have no times

    Why
      key          "y"
      valid until  this key is linearizable up to line 9, but not up to line 10
      stuck at     get → "c" (client 0, line 9 to 10)
      possible     "bc"
                     after append "b", append "c"
                   and no others
      subset       these 3 of the 3 operations are enough to show it; minimal: every
                   read is kept with the writes that could explain it
                   line  to  client
                      2   4  1       append "b"
                      6   8  1       append "c"
                      9  10  0       get → "c"
    "#);
}

#[test]
fn the_meaning_of_failed_operations_can_be_set() {
    assert_eq!(run_history(&["failed.edn", "--failed", "not-happened"]).code, 0);
    // A failed `cas` found another value than it expected, but here there is no other value.
    let observed = run_history(&["failed.edn", "--failed", "observed"]);
    assert_eq!(observed.code, 1, "{}", observed.out);
    assert!(observed.out.contains("1 refused") && !observed.out.contains("they failed"), "{}", observed.out);
}

#[test]
fn the_json_output_agrees_with_the_text() {
    let document = run_history(&["lost.txt", "--json"]);
    assert_eq!(document.code, 1);
    let document = document.json();
    let part = |names: &[&str]| names.iter().map(|name| document[name].clone()).collect::<Vec<_>>();
    assert_eq!(part(&["valid", "exit_code", "format", "model"]), [json!(false), json!(1), json!("edn"), json!("kv")]);
    assert_eq!(part(&["operations", "clients", "keys", "open"]), [json!(5), json!(2), json!(2), json!(0)]);
    assert_eq!(document["key"], "\"y\"");
    let document = run_history(&["fresh.log", "--json"]).json();
    assert_eq!(document["valid"], true);
    assert_eq!([&document["failed"], &document["format"]], ["observed", "log"]);
    assert_eq!(document["why"], json!(null));
}

/// Concurrent writes, and then a read of a value that was never written. All orders of the writes must be tried to show
/// that the read is impossible. The violation on the key `easy` is found at once.
fn slow_history(with_easy: bool) -> String {
    let event = |key: &str, process: u64, kind: &str, f: &str, value: &str| {
        format!("{{:process {process}, :type :{kind}, :f :{f}, :key :{key}, :value {value}}}\n")
    };
    let writes = |kind: &str| (0..40).map(|n| event("a", n, kind, "write", &n.to_string())).collect::<String>();
    let read = |key: &str| event(key, 50, "invoke", "read", "nil") + &event(key, 50, "ok", "read", "99");
    let write = event("easy", 50, "invoke", "write", "1") + &event("easy", 50, "ok", "write", "1");
    writes("invoke") + &writes("ok") + &read("a") + &if with_easy { write + &read("easy") } else { String::new() }
}

#[test]
fn the_verdict_is_unknown_once_a_limit_is_reached() {
    let lab = Sandbox::new();
    lab.write("hard.edn", &slow_history(false));
    let late = lab.run(&["history", "hard.edn", "--for", "200ms"]);
    assert_eq!(late.code, 6, "{}", late.err);
    assert_eq!(late.out.lines().next(), Some("unknown: the time limit of 200ms was reached"));
    let full = lab.run(&["history", "hard.edn", "--memory", "1MiB", "--json"]);
    assert_eq!((full.code, full.json()["valid"].as_str()), (6, Some("unknown")), "{}", full.err);
    assert_eq!(full.json()["why"], "the memory limit was reached (--memory)");
    assert_eq!(full.json()["key"], ":a");
}

#[test]
fn a_key_that_takes_long_does_not_hide_a_violation_on_another() {
    let lab = Sandbox::new();
    lab.write("hard.edn", &slow_history(true));
    let said = lab.run(&["history", "hard.edn", "--json", "--memory", "8MiB"]);
    assert_eq!((said.code, said.json()["key"].as_str()), (1, Some(":easy")), "{}", said.err);
}

#[test]
fn standard_input_is_read() {
    let lab = Sandbox::new();
    for (text, code) in [(STALE, 1), (FRESH, 0)] {
        let mut child = lab.command(&["history", "-"]);
        let mut child = child.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        child.stdin.take().unwrap().write_all(text.as_bytes()).unwrap();
        assert_eq!(ProgramOutput::of(&child.wait_with_output().unwrap()).code, code);
    }
}

/// The error message for an invalid history.
fn error_message(text: &str, args: &[&str]) -> String {
    let lab = Sandbox::new();
    lab.write("x.txt", text);
    let said = lab.run(&[&["history", "x.txt"], args].concat());
    assert_eq!((said.code, said.out.as_str()), (2, ""), "{}", said.err);
    let document = lab.run(&[&["history", "x.txt", "--json"], args].concat());
    let message = said.err.strip_prefix("error: ").unwrap().trim_end();
    assert_eq!(document.json()["error"]["message"], message);
    assert_eq!(document.json()["error"]["file"], "x.txt");
    assert!(document.json()["error"]["line"].is_u64());
    message.to_owned()
}

#[test]
fn errors_in_histories_name_the_line() {
    assert_snapshot!(error_message(&LOST.replacen(":type :ok", ":type :okay", 1), &[]), @"x.txt:3:14: :type is :okay; did you mean :ok? (known: :invoke, :ok, :fail, :info)");
    assert_snapshot!(error_message(&STALE.replacen("\"f\"", "\"g\"", 2), &[]), @r#"x.txt:1:36: there is no field "g"; did you mean "f"? (known: "process", "type", "f", "key", "value", "error", "time")"#);
    assert_snapshot!(error_message(&FRESH.replace(":ok\t:write\t2", ":ok\t:cas\t2"), &[]), @"x.txt:5: process 1 invoked write, but completes cas");
    assert_snapshot!(error_message(&FAILED[..FAILED.len() / 2], &[]), @"x.txt:6:18: the file ends before the value of :ty");
    assert_snapshot!(error_message("{:process 1, :type :invoke, :f :read}\n{:process 2, :type :invoke, :f :reed}\n", &[]), @r#"x.txt:2: no model has "reed" together with read; --operations gives operations a meaning, and the models are register (read, write, cas), kv (get, put, append, cas), multi-register (txn), mutex (acquire, release), set (add, remove, read), queue (enqueue, dequeue), counter (add, read), list-append (txn), rw-register (txn), bank (transfer, read), total-queue (enqueue, dequeue, drain), unique-ids (generate), set-full (add, read), monotonic (inc, read), long-fork (txn), fenced-lock (acquire, release), broadcast (broadcast, read), pn-counter (add, read, final-read), kafka (send, poll, txn, assign), consensus (propose), revisions (transact, ask), bounded-counter (add, read), lock (acquire, release)"#);
    assert_snapshot!(error_message(LOST, &["--model", "register"]), @r#"x.txt:1: put "a", answered "a": expected read, write VALUE or cas [OLD NEW]"#);
    assert_snapshot!(error_message(LOST, &["--format", "jsonl"]), @"x.txt:1:2: key must be a string; expected one object per line");
    assert_snapshot!(error_message("", &[]), @"x.txt:1: the history has no client operations, so there is nothing to check");
}

#[test]
fn invalid_options_are_rejected() {
    let message = |args: &[&str]| {
        let said = run_history(args);
        assert_eq!((said.code, said.out.as_str()), (2, ""), "{}", said.err);
        said.err.lines().next().unwrap_or_default().to_owned()
    };
    assert_snapshot!(message(&["stale.json"]), @"error: stale.json: there is no such file; did you mean ./stale.jsonl?");
    assert_snapshot!(message(&["."]), @"error: .: this is a directory; name a file in it");
    assert_snapshot!(message(&["stale.jsonl", "--model", "regster"]), @r#"error: invalid value 'regster' for '--model <NAME>': there is no model "regster"; did you mean "register"? (known: register, kv, multi-register, mutex, set, queue, counter, list-append, rw-register, bank, total-queue, unique-ids, set-full, monotonic, long-fork, fenced-lock, broadcast, pn-counter, g-counter, kafka, consensus, eventual, revisions, bounded-counter, lock)"#);
    assert_snapshot!(message(&["stale.jsonl", "--timeout", "0s"]), @"error: invalid value '0s' for '--for <TIME>': the time must be longer than zero");
    assert_snapshot!(message(&["stale.jsonl", "--memory", "1"]), @"error: invalid value '1' for '--memory <SIZE>': a size is a whole number of KiB, MiB or GiB, such as 512MiB");
}

#[test]
fn the_json_output_explains_the_violation() {
    let said = run_history(&["lost.txt", "--json"]).json();
    let why = &said["explanation"];
    assert_eq!(why["line"], 10);
    assert!(["is_first", "is_all", "is_smallest"].iter().all(|what| why[what] == true), "{why}");
    assert_eq!(why["culprit"], json!({ "line": 9, "end": 10, "client": "0", "f": "get", "label": "get → \"c\"" }));
    assert_eq!(why["possible"], json!([{ "state": "\"bc\"", "order": [2, 6, 9] }]));
    let lines: Vec<u64> = why["smallest"].as_array().unwrap().iter().map(|one| one["line"].as_u64().unwrap()).collect();
    assert_eq!(lines, [2, 6, 9]);
}

#[test]
fn the_diagram_is_one_self_contained_file() {
    let lab = lab();
    let said = lab.run(&["history", "stale.jsonl", "--explain", "why.html"]);
    assert_eq!(said.code, 1, "{}", said.err);
    assert_eq!(said.row("report"), "why.html");
    let picture = lab.read("why.html");
    for external in ["http", "<script", "src=", "@import", "url(h"] {
        assert!(!picture.contains(external), "{external}");
    }
    for part in ["class=\"bar culprit\"", "read → 1", "client 2", "id=\"path1\"", "class=\"cross\"", "<title>2. then 2"]
    {
        assert!(picture.contains(part), "{part} is not in\n{picture}");
    }
    let count = |part: &str| picture.matches(part).count();
    // The smallest history has three of the four operations.
    assert_eq!((count("<rect class=\"bar"), count("class=\"bar culprit\""), count("class=\"bar open\"")), (7, 2, 1));
    for tag in ["svg", "g", "div", "p", "table", "text", "label"] {
        assert_eq!(count(&format!("<{tag} ")) + count(&format!("<{tag}>")), count(&format!("</{tag}>")), "{tag}");
    }
    let again = lab.run(&["history", "stale.jsonl", "--explain", "why.html", "--force", "--json"]);
    assert_eq!((again.code, again.json()["picture"].as_str()), (1, Some("why.html")));
    assert_eq!(lab.read("why.html"), picture, "the second file is identical");
}

#[test]
fn strings_of_a_history_are_escaped_in_its_diagram() {
    let lab = Sandbox::new();
    lab.write("<b>.txt", &LOST.replace("\"c\"", "\"<script>alert('&')</script>\""));
    assert_eq!(lab.run(&["history", "<b>.txt", "--explain", "why.html"]).code, 1);
    let picture = lab.read("why.html");
    assert!(!picture.contains("<script") && !picture.contains("<b>"), "{picture}");
    assert!(picture.contains("&lt;b&gt;.txt: not linearizable") && picture.contains("alert(&#39;&amp;&#39;)"));
}

#[test]
fn a_diagram_overwrites_a_file_only_with_force() {
    let lab = lab();
    lab.write("why.html", "mine");
    let error_for = |args: &[&str]| {
        let said = lab.run(&[&["history", "stale.jsonl", "--explain"], args].concat());
        assert_eq!((said.code, said.out.as_str()), (2, ""), "{}", said.err);
        said.err.trim_end().to_owned()
    };
    assert_snapshot!(error_for(&["why.html"]), @"error: --explain: why.html already exists; use --force to overwrite it");
    assert_snapshot!(error_for(&["nowhere/why.html"]), @"error: --explain: directory nowhere does not exist");
    assert_snapshot!(error_for(&["stale.jsonl", "--force"]), @"error: --explain: this is the history itself; choose another file");
    assert_eq!((lab.read("why.html").as_str(), lab.read("stale.jsonl").as_str()), ("mine", STALE));
    assert_eq!(lab.run(&["history", "stale.jsonl", "--explain", "why.html", "--force"]).code, 1);
    assert_ne!(lab.read("why.html"), "mine");
}

#[test]
fn no_page_is_written_if_nothing_is_known() {
    let lab = Sandbox::new();
    lab.write("hard.edn", &slow_history(false));
    let said = lab.run(&["history", "hard.edn", "--memory", "1MiB", "--explain", "why.html"]);
    assert_eq!(said.code, 6);
    assert!(said.err.contains("note: why.html was not written: there is nothing to explain"), "{}", said.err);
    assert!(!lab.files().contains(&"why.html".to_owned()));
}

/// A history that is too long to draw as a whole. The operations near the end are drawn, and the others are counted.
#[test]
fn a_long_history_has_a_small_diagram() {
    let lab = Sandbox::new();
    let event = |n: u64, kind: &str, f: &str, value: u64| {
        let client = n % 7;
        format!("{{\"process\":{client},\"type\":\"{kind}\",\"f\":\"{f}\",\"value\":{value}}}\n")
    };
    let both = |n: u64, f: &str, value: u64| event(n, "invoke", f, value) + &event(n, "ok", f, value);
    let mut text: String = (0..5_000).map(|n| both(n, "write", n) + &both(n + 1, "read", n)).collect();
    text += &both(1, "read", 4_998);
    lab.write("long.jsonl", &text);
    let said = lab.run(&["history", "long.jsonl", "--explain", "why.html"]);
    assert_eq!(said.code, 1, "{}", said.err);
    assert!(said.out.contains("  subset       these 3 of the 10,001 operations"), "{}", said.out);
    let picture = lab.read("why.html");
    assert!(picture.contains("9,981 operations that ended earlier") && picture.len() < 1 << 20, "{}", picture.len());
}
