//! No file and no output has a credential of a recorded request or row.

use seedstorm::rng::{RngKey, Seed};
use serde_json::{Map, Value, json};

use super::calls::{POSTGRES, PYTHON, calls, python};
use super::{assert_has, expect, expect_with, project, shell};
use crate::require::require;
use crate::scale::scaled;

/// Each drawn value begins with this.
const MARK: &str = "Mk7";

/// Prints the entries that the HTML reports have in compressed form.
const UNPACK: &str = r#"import base64, glob, re, zlib
for path in glob.glob("failures/*.html"):
    packed = re.search('id="account" type="text/plain">([^<]*)', open(path).read())[1]
    print(zlib.decompress(base64.b64decode(packed), -15).decode())
"#;

#[test]
fn a_token_that_a_test_and_a_log_quote_is_in_no_output() {
    if !require(PYTHON) {
        return;
    }
    let apart = python("api", "tokens.py api", "") + &python("test", "tokens.py test", ", depends_on: [api]");
    for services in [apart, python("test", "tokens.py both", "")] {
        let files = [("tokens.py", include_str!("calls/tokens.py")), ("unpack.py", UNPACK)];
        let lab = project(&format!("services:\n{services}"), &files);
        let command = "test --seeds 1 --recheck-every 0 --verbose --junit j.xml --results results.json --report r.html";
        let found = expect_with(&lab, &[("GITHUB_ACTIONS", "true"), ("GITHUB_STEP_SUMMARY", "summary.md")], 1, command);
        assert_has(&found.out, &["refused <hidden> <hidden> <hidden> <hidden> <hidden>"]);

        let replay = format!("replay {}", shell(&lab, "ls failures/*.reproducer.json").trim());
        let replayed = expect(&lab, 1, &format!("{replay} --logs --verbose"));
        assert_has(&replayed.out, &["Replayed exactly"]);
        assert_has(&replayed.err, &["issued <hidden> <hidden> <hidden>"]);
        let (json, entries) = (expect(&lab, 1, &format!("{replay} --json")).out, shell(&lab, "python3 unpack.py"));
        for text in [found.out, found.err, replayed.out, replayed.err, json, entries] {
            assert!(!text.contains(MARK), "{text}");
        }
        assert_eq!(shell(&lab, &format!("grep -rl {MARK} .")), "./tokens.py\n");
    }
}

fn drawn(seed: u64) -> Value {
    let bits = |what: &str| RngKey::new(Seed(seed)).fold_in_str(what).bits();
    let one_of = |place: &str, names: [&str; 3]| (place.to_owned(), Value::from(names[(bits(place) % 3) as usize]));
    let names = Map::from_iter([
        one_of("parameter", ["access_token", "apiKey", "auth"]),
        one_of("field", ["current_password", "user[passphrase]", "csrftoken"]),
        one_of("member", ["clientSecret", "pw", "refresh-token"]),
        one_of("header", ["X-Jwt", "Authorization", "X-Pepper"]),
        one_of("column", ["password", "api_key", "salt"]),
    ]);
    let value = |place: &str| {
        // These have to be escaped in a form, in JSON or in SQL.
        let is_free = ["field", "member", "column", "changed", "nested"].contains(&place);
        let end = if is_free { ["", " &=+", "\"'\\é"][(bits(place) / 3 % 3) as usize] } else { "" };
        (place.to_owned(), Value::from(format!("{MARK}{:06x}{end}", bits(place) >> 40)))
    };
    let values = ["parameter", "field", "member", "header", "column", "changed", "nested", "key"].map(value);
    json!({"names": names, "values": Map::from_iter(values), "order": if seed.is_multiple_of(2) { 1 } else { -1 }})
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn drawn_credentials_are_in_no_output_and_the_race_still_replays() {
    if !require("/usr/lib/postgresql") || !require("/usr/lib/python3/dist-packages/psycopg2") {
        return;
    }
    let api = python("api", "accounts.py api", ", depends_on: {db: {condition: service_healthy}}, expose: [80]");
    let compose = format!("services:\n{POSTGRES}{api}{}", python("test", "accounts.py test", ", depends_on: [api]"));
    for seed in 0..scaled(4) {
        let drawn = drawn(seed).to_string();
        let files = [("accounts.py", include_str!("calls/accounts.py")), ("drawn.json", &drawn), ("unpack.py", UNPACK)];
        let lab = project(&compose, &files);
        let command =
            "test --faults races --fail-fast --jobs 1 --verbose --junit j.xml --results results.json --report r.html";
        let found = expect_with(&lab, &[("GITHUB_ACTIONS", "true"), ("GITHUB_STEP_SUMMARY", "summary.md")], 1, command);
        assert_has(
            &found.out,
            &["read: SELECT * FROM users", "held: UPDATE users SET", "A then B", "B then A", "writes back"],
        );

        let reproducer = calls(&lab)["findings"][0]["reproducer"].as_str().unwrap().to_owned();
        let replayed = expect(&lab, 1, &format!("replay {reproducer} --verbose --trace trace.jsonl"));
        assert_has(&replayed.out, &["Replayed exactly"]);
        let entries = shell(&lab, "python3 unpack.py");
        assert_has(&entries, &["PATCH /users/7?", "UPDATE users SET", "<hidden>"]);
        assert!(!entries.contains("NULL, PRI"), "the reading of the rows is no part of the account");
        for text in [found.out, found.err, replayed.out, replayed.err, entries] {
            let leak = text.find(MARK).map(|at| String::from_utf8_lossy(&text.as_bytes()[at.saturating_sub(80)..]));
            assert_eq!(leak.map(|it| format!("{it:.160}")), None, "{drawn}");
        }
        assert_eq!(shell(&lab, &format!("grep -rl {MARK} .")), "./drawn.json\n", "{drawn}");
        assert_has(&shell(&lab, "cat failures/*.html"), &["A was held before this", "Passing run, with B after A"]);
    }
}
