//! What a file does not say: first values, the order of events, types, and what operations are about.

use std::fmt::Write;
use std::path::Path;

use seedstorm::rng::{RngKey, Seed};

use super::kinds::sequence;
use crate::lab::{ProgramOutput, Sandbox};
use crate::require::require;

fn run(history: &str, args: &[&str]) -> ProgramOutput {
    let lab = Sandbox::new();
    lab.write("history", history);
    lab.run(&[&["history", "history"], args].concat())
}

/// Asserts the exit code, and that all these texts are printed.
#[track_caller]
pub(super) fn gives(history: &str, args: &[&str], code: i32, texts: &[&str]) {
    let said = run(history, args);
    let all = said.unwrapped() + &said.err;
    assert!(
        said.code == code && texts.iter().all(|text| all.contains(text)),
        "{}: {}{}",
        said.code,
        said.out,
        said.err
    );
}

#[test]
fn the_stored_cases_get_the_exit_codes_of_their_table() {
    let cases = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/cases/histories");
    let rows = include_str!("../../cases/histories.md").lines().filter(|line| line.starts_with('|')).skip(2);
    assert_eq!(rows.clone().count(), cases.read_dir().unwrap().count(), "each file has a row");
    for row in rows {
        let cells: Vec<&str> = row.split('|').map(str::trim).collect();
        let [_, name, options, code, ..] = cells[..] else { panic!("too few cells: {row}") };
        let file = cases.join(name);
        let mut args = vec!["history", file.to_str().unwrap(), "--no-explanation"];
        args.extend(options.split_whitespace());
        let said = Sandbox::new().run(&args);
        assert_eq!(said.code.to_string(), code, "{name}: {}{}", said.out, said.err);
    }
}

#[test]
fn many_concurrent_appends_to_one_key_get_a_verdict() {
    let file = concat!(env!("CARGO_MANIFEST_DIR"), "/../shared/cases/histories/one-key-150.txt");
    if require(file) {
        let said = Sandbox::new().run(&["history", file, "--no-explanation"]);
        assert_eq!(said.code, 0, "{}{}", said.out, said.err);
    }
}

/// Ten clients append to one key and read it. Each operation takes effect at a random time between its two events.
fn concurrent_appends(seed: u64) -> String {
    let (mut history, mut stored) = (String::new(), String::new());
    let mut clients: [Option<(&str, String, bool)>; 10] = Default::default();
    for step in 0..500 {
        let bits = RngKey::new(Seed(seed)).fold_in_str(&step.to_string()).bits();
        let client = (bits % 10) as usize;
        let mut record = |kind: &str, f: &str, value: &str| {
            writeln!(history, r#"{{:process {client}, :type :{kind}, :f :{f}, :key "0", :value "{value}"}}"#).unwrap();
        };
        clients[client] = match clients[client].take() {
            None => {
                let (f, value) =
                    if (bits / 10).is_multiple_of(3) { ("get", String::new()) } else { ("append", format!("{step};")) };
                record("invoke", f, &value);
                Some((f, value, false))
            }
            Some(("get", _, false)) => Some(("get", stored.clone(), true)),
            Some((f, value, false)) => {
                stored += &value;
                Some((f, value, true))
            }
            Some((f, value, true)) => {
                record("ok", f, &value);
                None
            }
        };
    }
    history
}

#[test]
fn generated_concurrent_appends_get_the_right_verdict() {
    for seed in 0..3 {
        let history = concurrent_appends(seed);
        gives(&history, &["--no-explanation"], 0, &[]);
        let late_read = |kind| format!("{{:process 10, :type :{kind}, :f :get, :key \"0\", :value \"\"}}\n");
        gives(&(history + &late_read("invoke") + &late_read("ok")), &["--no-explanation"], 1, &[]);
    }
}

#[test]
fn a_first_value_is_what_no_write_explains() {
    let read = |value| (0, "read", "nil", value);
    gives(&sequence(&[read("7"), (1, "write", "1", "1")]), &[], 0, &["was 7 at first", "warning:"]);
    gives(&sequence(&[read("7"), (1, "write", "1", "1")]), &["--initial", "nil"], 1, &[]);
    gives(&sequence(&[(1, "cas", "[2 0]", ":fail"), read("0")]), &[], 0, &["was 0"]);
    gives(&sequence(&[(1, "write", "1", "1"), read("7")]), &[], 1, &[]);
    let failed = sequence(&[(1, "write", "1", ":fail"), read("1")]);
    gives(
        &failed,
        &[],
        1,
        &["only the failed write of line 1 wrote", "with --failed unknown, it holds", "with --initial 1"],
    );
    gives(&failed, &["--failed", "unknown"], 0, &[]);
    gives(&sequence(&[(0, "append", "\"a\"", "nil"), (0, "get", "nil", "\"olda\"")]), &[], 0, &["was \"old\""]);
    gives(&sequence(&[(0, "append", "\"a\"", "nil"), (0, "get", "nil", "\"aa\"")]), &[], 1, &[]);
    gives(&sequence(&[read("5"), (0, "add", "2", "2"), read("7")]), &[], 0, &["was 5"]);
    let twice = sequence(&[(0, "add", "2", "2"), read("4")]);
    gives(&twice, &[], 1, &["with --initial 2, it holds"]);
    gives(&twice, &["--initial", "2"], 0, &["as --initial says"]);
    gives(&twice, &["--initial", "many"], 2, &["needs a number"]);
}

#[test]
fn each_key_has_a_first_value_of_its_own() {
    let keys = sequence(&[(0, "read", "[:a nil]", "[:a 1]"), (0, "read", "[:b nil]", "[:b 2]")]);
    gives(&keys, &[], 0, &[":a held 1, :b held 2 at first"]);
    gives(&keys, &["--initial", "1"], 1, &[]);
    gives(&keys, &["--initial", "1", "--initial", "b=2"], 0, &[]);
    gives(&keys, &["--initial", r#"{"a": 1, "b": 3}"#], 1, &[]);
    gives(&keys, &["--initial", "c=2"], 2, &["no key \"c\""]);
    let bank = sequence(&[(0, "read", "nil", "{:a 4, :b 6}")]);
    gives(&bank, &["--initial", "5"], 0, &["bank"]);
    gives(&bank, &["--initial", "4"], 1, &["wrong-total"]);
}

fn timed(events: &[(u32, &str, &str, &str, &str)]) -> String {
    let line = |(process, kind, f, value, time): &(u32, &str, &str, &str, &str)| {
        format!("{{:process {process}, :type :{kind}, :f :{f}, :value {value}, {time}}}\n")
    };
    events.iter().map(line).collect()
}

/// A write and a read of nothing, in this order of lines, with these indices or times.
fn write_and_read([a, b, c, d]: [&str; 4], reader: u32) -> String {
    timed(&[
        (0, "invoke", "write", "1", a),
        (0, "ok", "write", "1", b),
        (reader, "invoke", "read", "nil", c),
        (reader, "ok", "read", "nil", d),
    ])
}

#[test]
fn events_happen_in_the_order_of_their_index_or_time() {
    let joined = write_and_read([":time 5", ":time 6", ":time 1", ":time 2"], 1);
    gives(&joined, &[], 0, &["by time", "with --order lines, it does not hold"]);
    gives(&joined, &["--order", "lines"], 1, &[]);
    gives(&joined, &["--order", "index"], 2, &["history:1:"]);
    gives(
        &write_and_read([":index 0 :time 5", ":index 1 :time 6", ":index 2 :time 1", ":index 3 :time 2"], 1),
        &[],
        1,
        &[],
    );
    gives(
        &write_and_read([":index 0 :time 5", ":index 1 :time 6", ":index 0 :time 1", ":index 1 :time 2"], 1),
        &[],
        0,
        &["index is not used"],
    );
    let equal = [":time 1", ":time 2", ":time 2", ":time 3"];
    gives(&write_and_read(equal, 1), &[], 1, &["times are equal", "with --order times, it holds"]);
    gives(&write_and_read(equal, 0), &["--order", "times"], 1, &[]);
    gives(&write_and_read([":time 5", ":time 1", ":time 6", ":time 7"], 0), &[], 1, &["runs backwards in line 2"]);
    gives(&write_and_read([":time 5", "", ":time 1", ":time 7"], 1), &[], 0, &["line 2 has no time"]);
}

#[test]
fn one_value_has_several_spellings() {
    for read in ["\"1\"", "1.0"] {
        let history = sequence(&[(0, "write", "1", "1"), (0, "read", "nil", read)]);
        gives(&history, &[], 0, &["count as one value", "with --exact-types, it does not hold"]);
        gives(&history, &["--exact-types"], 1, &[]);
    }
    gives(&sequence(&[(0, "write", "1", "1"), (0, "read", "nil", "\"01\"")]), &[], 1, &[]);
    gives(&sequence(&[(0, "add", "1", "1"), (0, "add", "2", "2"), (0, "read", "nil", "\"3\"")]), &[], 0, &["counter"]);
}

#[test]
fn values_and_answers_show_what_operations_are_about() {
    let locks = |one, other| sequence(&[(0, "acquire", one, one), (1, "acquire", other, other)]);
    gives(&locks(":a", ":b"), &[], 0, &["name locks", "with --plain-values, it does not hold"]);
    gives(&locks(":a", ":a"), &[], 1, &[]);
    gives(&locks("0", "1"), &[], 1, &[]);
    let reads = [(0, "read", "nil", "{0 5, 1 5}"), (0, "read", "nil", "{0 4, 1 6}")];
    gives(&sequence(&reads), &[], 0, &["bank", "with --model register, it does not hold"]);
    let nil = sequence(&[(0, "write", "1", "1"), (0, "read", "nil", "nil")]);
    gives(&nil, &[], 1, &["Knossos"]);
    gives(&nil, &["--nil-is-unknown"], 0, &[]);
    let future = sequence(&[(0, "txn", "[[:r x nil] [:w x 1]]", "[[:r x 1] [:w x 1]]")]);
    gives(&future, &["--level", "read-committed"], 1, &["future-read"]);
}

#[test]
fn tables_and_single_lines_are_histories() {
    for (value, code) in [(1, 0), (2, 1)] {
        let events = format!(
            "Client;Type;F;Value;Time\r\n0;invoke;write;1;2026-01-01 10:00:00,1\r\n0;ok;write;1;2026-01-01 10:00:00,2\r\n\
             1;invoke;read;;2026-01-01 10:00:01\r\n1;ok;read;{value};2026-01-01 10:00:02\r\n"
        );
        gives(&events, &[], code, &[]);
        gives(&format!("op,value,start,end\nread,{value},3,4\nwrite,1,1.5,2\n"), &[], code, &[]);
        let lab = Sandbox::new();
        let wide: Vec<u8> = format!("\u{feff}{events}").encode_utf16().flat_map(u16::to_le_bytes).collect();
        std::fs::write(lab.path("wide.csv"), wide).unwrap();
        assert_eq!(lab.run(&["history", "wide.csv"]).code, code);
    }
    let unanswered = r#"{"ClientId": 0, "Input": {"Op": "write", "Value": 1}, "Call": 1}
                        {"ClientId": 1, "Input": {"Op": "read"}, "Output": 1, "Call": 5, "Return": 6}"#;
    gives(unanswered, &[], 0, &["1 with unknown outcome"]);
    gives("op,value,start,end\nwrite,1,2,1\n", &[], 2, &["history:2: the operation ends before it starts"]);
    gives("{:type :invoke :f :read}\n{:type :invoke :f :read}\n", &[], 2, &["history:2:", "neither has a process"]);
    let error = "0\t:invoke\t:write\t1\n0\t:info\t:write\t1\tno answer - none\n  at all\n1\t:invoke\t:read\tnil\n1\t:ok\t:read\t1\n";
    gives(error, &[], 0, &["skipped line 3", "history.edn"]);
    gives(&error.replace('\n', "\r"), &[], 2, &["carriage return"]);
    gives(&error.replace("1\t:invoke", "1\t:invok"), &[], 2, &["history:4:"]);
}

#[test]
fn a_history_that_holds_is_explained_by_its_order() {
    let lab = Sandbox::new();
    let write = ["invoke", "ok"].map(|kind| (0, kind, "write", "\"<b>\"", ""));
    lab.write("late", &timed(&[write[0], (1, "invoke", "read", "nil", ""), write[1], (1, "ok", "read", "nil", "")]));
    let said = lab.run(&["history", "late", "--explain", "why.html"]);
    assert!(said.unwrapped().contains(r#"2 1 read → nil; then nil 1 0 write "<b>"; then "<b>""#), "{}", said.out);
    let page = lab.read("why.html");
    assert!(page.contains("late: linearizable") && page.contains("class=\"path\"") && !page.contains("<b>"), "{page}");
    lab.write("blind.txt", "r(1,2,0,0)\nw(1,1,1,1)\nw(2,1,1,1)\nr(2,1,2,2)\nw(1,2,2,2)\n");
    let said = lab.run(&["history", "blind.txt", "--explain", "why.html", "--force", "--json"]).json();
    assert_eq!((&said["orders"][0]["lines"], &said["picture"]), (&serde_json::json!([2, 4, 1]), &"why.html".into()));
}

/// Clients that write registers of their own, and two that disagree: a search for a sequential order tries everything.
#[test]
fn the_time_limit_ends_every_search() {
    let mut text = String::new();
    for (process, n) in (0..30).flat_map(|process| (0..8).map(move |n| (process, n))) {
        for kind in ["invoke", "ok"] {
            let _ = writeln!(text, "{{:process {process}, :type :{kind}, :f :write, :key {process}, :value {n}}}");
        }
    }
    text += &sequence(&[(40, "write", "1", "1"), (40, "write", "2", "2"), (40, "read", "nil", "1")]);
    let said = run(&text, &["--level", "sequential", "--timeout", "50ms", "--json"]);
    assert_eq!((said.code, said.json()["why"].as_str()), (6, Some("the time limit of 50ms was reached")));
}

#[test]
fn one_line_says_in_many_ways_how_an_operation_ended() {
    let history = |write: &str| {
        format!(r#"[{{"op": "write", "value": 1, "start": 1, {write}}}, {{"op": "read", "start": 5, "end": 6}}]"#)
    };
    for confirmed in
        [r#""end": 2, "error": """#, r#""duration": 1.5"#, r#""stop": 2, "result": "ok""#, r#""end": 2, "ok": true"#]
    {
        gives(&history(confirmed), &[], 1, &[]);
    }
    for other in [
        r#""end": 2, "success": false"#,
        r#""end": -1, "status": "timeout""#,
        r#""end": 2, "result": "fail""#,
        r#""end": 7"#,
    ] {
        gives(&history(other), &[], 0, &[]);
    }
    gives(&history(r#""end": 0, "status": "ok""#), &[], 2, &["ends before it starts"]);
    gives(&history(r#""end": 2, "ok": "no""#), &[], 2, &["true or false"]);
    gives("op,value,start,end,result\nwrite,1,1,2,timeout\nread,,3,4,ok\n", &[], 0, &["1 with unknown outcome"]);
    gives(r#"{"op": "read", "result": "error", "start": 1, "end": 2}"#, &[], 0, &["was \"error\""]);
    gives("op,start,duration\nread,2026-01-01T00:00:00Z,12\n", &[], 2, &["unit of a duration"]);
    gives("op,value,start,until\nread,1,1,2\n", &[], 2, &["has an answer, but no \"end\""]);
    gives(&format!(";; process, type, f, value\n{}", sequence(&[(0, "write", "1", "1")])), &[], 0, &[]);
}

#[test]
fn reads_with_two_sources_hide_no_other_violation() {
    let steps: Vec<String> = (0..12).flat_map(|key| [format!("[[:r {key} 0]]"), format!("[[:w {key} 0]]")]).collect();
    let mut steps: Vec<&str> = steps.iter().map(String::as_str).collect();
    let history = |steps: &[&str]| sequence(&steps.iter().map(|&steps| (0, "txn", steps, steps)).collect::<Vec<_>>());
    gives(&history(&steps), &[], 0, &["12 keys held 0"]);
    steps.extend(["[[:w x 5] [:w y 5]]", "[[:w x 6] [:w y 6]]", "[[:r x 5] [:r y 6]]"]);
    gives(&history(&steps), &[], 1, &["no-serial-order"]);
    gives(&history(&["[[:r x 7] [:w x 8]]", "[[:r x 8] [:w x 7]]"]), &[], 0, &["held 7"]);
    gives(&history(&["[[:r x 1] [:w x 2]]", "[[:r x nil] [:w x 1]]"]), &[], 0, &[]);
    gives(
        &history(&["[[:r x 1] [:w x 2]]", "[[:r x 0] [:w x 1]]"]),
        &[],
        0,
        &["held 0", "with --initial nil, it does not"],
    );
    gives(&history(&["[[:w x 1] [:r y 1]]", "[[:w y 1] [:r x 1]]"]), &[], 1, &["G1c"]);
}

#[test]
fn a_conflict_among_thousands_of_transactions_is_named() {
    let mut text = String::new();
    for n in 1..=2_400 {
        let _ = writeln!(text, "w({},{n},0,{n})", n % 50);
        if n == 1_500 {
            text += "w(70,1,0,9001)\nw(71,1,0,9001)\nw(70,2,0,9002)\nw(71,2,0,9002)\nr(70,1,0,9003)\nr(71,2,0,9003)\n";
        }
    }
    gives(&text, &[], 1, &["T1501 and T1502 both wrote 70", "T1503: line 1505"]);
}
