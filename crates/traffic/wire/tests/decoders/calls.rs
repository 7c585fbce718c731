//! Follows whole conversations, and checks which writes they commit.

use std::collections::BTreeMap;

use seedstorm_wire::Side::{Client, Server};
use seedstorm_wire::{Answer, Call, CallTracker, Connection, Message, Pattern, Reply, Routes};

use crate::{Turns, recordings};

/// The answered calls of a conversation. It also checks what holds for every shape.
pub(crate) fn follow(turns: &Turns) -> Vec<(Call, Reply)> {
    let (mut connection, mut tracker, mut routes) = (Connection::default(), CallTracker::default(), Routes::default());
    let (mut open, mut answered) = (BTreeMap::new(), Vec::new());
    for (side, bytes) in turns {
        for message in connection.push(*side, bytes) {
            match message {
                Message::Request(request) => {
                    let call = tracker.request(&request, connection.protocol().unwrap(), &mut routes);
                    assert!(call.shape.len() < 1100 && !call.shape.contains(char::is_control), "{call:?}");
                    assert!(Pattern::new(&call.shape).matches(&call), "{call:?}");
                    open.insert(Some(request.id), call);
                }
                Message::Response(response) if response.is_complete => {
                    answered.extend(open.remove(&response.request).zip(tracker.reply(&response)));
                }
                Message::Response(_) => {}
            }
        }
    }
    answered
}

fn line((call, reply): &(Call, Reply)) -> String {
    let writes: String = reply.writes.iter().map(|write| format!(", {:?}", write.kind)).collect();
    format!("{:?} {} => {}{}{writes}", call.kind, call.shape, reply.answer, if reply.is_empty { ", empty" } else { "" })
}

#[test]
fn recordings_give_the_expected_calls() {
    let mut found = String::new();
    for (name, turns) in recordings::all() {
        found += &format!("# {name}\n");
        found.extend(follow(&turns).iter().map(|exchange| line(exchange) + "\n"));
    }
    assert!(found == include_str!("../recordings/calls.txt"), "\n{found}");
}

fn frame(kind: u8, body: &str) -> Vec<u8> {
    [&[kind][..], &(body.len() as u32 + 4).to_be_bytes(), body.as_bytes()].concat()
}

/// Each query has its command tags, where `!` is an error and `row` is a row, followed by the transaction state.
fn postgres(script: &[(&str, &str)]) -> Turns {
    let mut turns = vec![(Client, vec![0, 0, 0, 9, 0, 3, 0, 0, 0]), (Server, frame(b'Z', "I"))];
    for (query, tags) in script {
        let reply = tags.split(',').flat_map(|tag| match tag {
            "I" | "T" | "E" => frame(b'Z', tag),
            "!" => frame(b'E', "SERROR\0"),
            "row" => frame(b'D', "\0\x01\0\0\0\x017"),
            _ => frame(b'C', tag),
        });
        turns.extend([(Client, frame(b'Q', query)), (Server, reply.collect())]);
    }
    turns
}

fn committed(turns: &Turns) -> String {
    let writes = follow(turns).into_iter().flat_map(|(_, reply)| reply.writes);
    writes.map(|write| format!("{:?}", write.kind)).collect::<Vec<_>>().join(" ")
}

#[test]
fn postgres_commits_only_what_has_not_been_rolled_back() {
    let begin = ("BEGIN; DELETE FROM a", "BEGIN,DELETE 1,T");
    let nested = "WITH gone AS (DELETE FROM a RETURNING id) SELECT id FROM gone";
    let failure = ("SAVEPOINT s; UPDATE a SET b = 1; SELECT 1/0", "SAVEPOINT,UPDATE 1,!,E");
    for (script, expected) in [
        (&[begin][..], ""),
        (&[begin, ("COMMIT AND CHAIN", "COMMIT,T")], "Delete"),
        (&[begin, ("COMMIT", "!,I"), ("SELECT 1", "row,SELECT 1,I")], ""),
        (&[begin, failure, ("COMMIT", "ROLLBACK,I")], ""),
        (&[begin, failure, ("ROLLBACK TO SAVEPOINT s; END", "ROLLBACK,COMMIT,I")], "Delete"),
        (&[("DELETE FROM a; SELECT 1/0", "DELETE 1,!,I")], ""),
        (&[(nested, "row,SELECT 1,I"), (nested, "SELECT 0,I")], "Delete"),
        (&[("INSERT INTO a VALUES (1) ON CONFLICT DO NOTHING", "INSERT 0 0,I")], ""),
        (&[("INSERT INTO a VALUES (1) ON CONFLICT (b) DO UPDATE SET b = 1", "INSERT 0 1,I")], "Upsert"),
    ] {
        assert_eq!(committed(&postgres(script)), expected, "{script:?}");
    }
    let mut pipelined = postgres(&[begin, ("COMMIT", "COMMIT,I")]);
    pipelined.swap(3, 4);
    assert_eq!(line(&follow(&pipelined)[2]), "Commit COMMIT after DELETE FROM a => OK, Delete");
    let long = (begin.0.repeat(150).replace("aBEGIN", "a") + "; ROLLBACK", "DELETE 1,".repeat(151) + "ROLLBACK,I");
    assert_eq!(committed(&postgres(&[(&long.0, &long.1)])), "");
}

#[test]
fn only_an_insert_that_is_sure_to_leave_a_row_counts_as_one() {
    let get_or_create =
        "WITH b AS (INSERT INTO a SELECT 1 WHERE NOT EXISTS (TABLE a) RETURNING id) TABLE b UNION TABLE a";
    let plain = "WITH b AS (INSERT INTO a VALUES (1) RETURNING id) SELECT id FROM b WHERE id > 0";
    let temporary = ("CREATE TEMP TABLE IF NOT EXISTS b (LIKE a)", "CREATE TABLE,I");
    for (script, expected) in [
        (&[(get_or_create, "row,SELECT 1,I")][..], "Upsert"),
        (&[(plain, "row,SELECT 1,I")], "Insert"),
        (
            &[temporary, ("INSERT INTO pg_temp.b VALUES (1)", "INSERT 0 1,I"), ("COPY b FROM 'c'", "COPY 1,I")],
            "Upsert Upsert",
        ),
        (&[temporary, ("INSERT INTO a SELECT * FROM b", "INSERT 0 1,I")], "Insert"),
        (&[("TRUNCATE a", "TRUNCATE TABLE,I")], "Delete"),
    ] {
        assert_eq!(committed(&postgres(script)), expected, "{script:?}");
    }
}

#[test]
fn a_function_or_a_procedure_may_have_written() {
    for (statement, expected) in [
        ("SELECT charge(7)", true),
        ("SELECT * FROM billing.charge(7)", true),
        ("CALL charge(7)", true),
        ("SELECT count(*) FROM a", false),
        ("SELECT pg_notify('a', 'b')", false),
        ("SELECT pg_advisory_xact_lock(7)", false),
    ] {
        let calls = follow(&postgres(&[("BEGIN", "BEGIN,T"), (statement, "row,SELECT 1,T"), ("COMMIT", "COMMIT,I")]));
        let flags: Vec<_> = calls[2..].iter().map(|(_, it)| (it.is_in_transaction, it.may_have_written)).collect();
        assert_eq!(flags, [(true, false), (false, expected)], "{statement}");
        assert!(!expected || calls[3].0.shape.starts_with("COMMIT after"), "{statement}");
    }
}

#[test]
fn mysql_commits_and_rolls_back_implicitly() {
    let packet = |body: &[u8]| [&(body.len() as u32).to_le_bytes(), body].concat();
    let (open, idle) = (&[0, 1, 0, 1, 0][..], &[0, 1, 0, 0, 0][..]);
    let (duplicate, deadlock) = (&[0xff, 0x26, 4][..], &[0xff, 0xbd, 4][..]);
    for (script, expected) in [
        (&[("REPLACE a VALUES (1)", open), ("COMMIT", idle)][..], "Delete Upsert"),
        (&[("INSERT a VALUES (1)", duplicate), ("COMMIT", idle)], "Delete"),
        (&[("INSERT a VALUES (1)", deadlock), ("COMMIT", idle)], ""),
        (&[("DROP TABLE b", idle), ("INSERT a VALUES (1) ON DUPLICATE KEY UPDATE b = 1", idle)], "Delete Upsert"),
        (&[("BEGIN", open), ("ROLLBACK", idle)], "Delete"),
        (&[("ROLLBACK", idle)], ""),
        (&[("XA END 'x'", open), ("XA COMMIT 'x' ONE PHASE", idle)], "Delete"),
        (&[("XA END 'x'", open), ("XA ROLLBACK 'x'", idle)], ""),
        (&[("XA PREPARE 'x'", idle), ("XA ROLLBACK 'x'", idle)], ""),
        (&[("XA PREPARE 'x'", idle), ("REPLACE a VALUES (1)", idle), ("XA COMMIT 'x'", idle)], "Upsert Delete"),
    ] {
        let greeting = packet(&[&b"\n8"[..], &[0; 32]].concat());
        let mut turns = vec![(Server, greeting), (Client, packet(&[0; 33])), (Server, packet(idle))];
        for (query, reply) in [("DELETE FROM a", open)].iter().chain(script) {
            turns.extend([(Client, packet(format!("\x03{query}").as_bytes())), (Server, packet(reply))]);
        }
        assert_eq!(committed(&turns), expected, "{script:?}");
    }
}

/// Sends all commands before the first reply.
fn redis(commands: &[&str], replies: &str) -> Vec<(Call, Reply)> {
    let encode = |command: &&str| {
        let words: Vec<String> = command.split(' ').map(|word| format!("${}\r\n{word}\r\n", word.len())).collect();
        (Client, format!("*{}\r\n{}", words.len(), words.concat()).into_bytes())
    };
    follow(&commands.iter().map(encode).chain([(Server, (replies.replace(' ', "\r\n") + "\r\n").into())]).collect())
}

#[test]
fn exec_carries_the_pushes_that_have_worked() {
    for (result, expected) in
        [("*2 :0 :1", "OK, Push"), ("*-1", "OK, empty"), ("*2 :1 -WRONGTYPE", "OK"), ("-EXECABORT", "an error")]
    {
        let calls = redis(&["MULTI", "DEL a:1", "RPUSH jobs x", "EXEC"], &format!("+OK +QUEUED +QUEUED {result}"));
        assert_eq!(line(&calls[2]), "Setup RPUSH jobs => OK");
        assert_eq!(line(&calls[3]), format!("Push EXEC after RPUSH jobs => {expected}"));
    }
    let lines: Vec<String> = redis(&["DEL price:item-1f"; 2], ":0 :1").iter().map(line).collect();
    assert_eq!(lines, ["Write DEL price:# => OK, empty", "Write DEL price:# => OK"]);
}

#[test]
fn a_push_after_a_removal_from_its_list_replaces_entries() {
    for (removal, expected) in [("DEL jobs", true), ("DEL a jobs", true), ("LREM jobs 0 x", true), ("DEL a", false)] {
        let together = redis(&["MULTI", removal, "RPUSH jobs x", "EXEC"], "+OK +QUEUED +QUEUED *2 :0 :1");
        let in_turn = redis(&[removal, "RPUSH jobs x", "GET b", "RPUSH jobs x"], ":0 :1 :0 :2");
        let replaces = [&together[3], &in_turn[1], &in_turn[3]].map(|(_, reply)| reply.replaces_entries);
        assert_eq!(replaces, [expected, expected, false], "{removal}");
    }
}

#[test]
fn a_push_to_a_list_that_its_transaction_renames_replaces_entries() {
    for (last, expected) in [("RENAME draft ranking", true), ("RENAME other draft", false)] {
        let calls = redis(&["MULTI", "RPUSH draft x", last, "EXEC"], "+OK +QUEUED +QUEUED *2 :1 +OK");
        assert_eq!(calls[3].1.replaces_entries, expected, "{last}");
    }
}

#[test]
fn a_prepared_transaction_has_two_commits_and_takes_effect_with_the_second() {
    let (begin, prepare) =
        (("BEGIN; DELETE FROM a", "BEGIN,DELETE 1,T"), ("PREPARE TRANSACTION 'x'", "PREPARE TRANSACTION,I"));
    let calls = follow(&postgres(&[begin, prepare, ("COMMIT PREPARED 'x'", "COMMIT PREPARED,I")]));
    let lines = Vec::from_iter(calls[2..].iter().map(|call| line(call).to_uppercase()));
    assert_eq!(lines, ["COMMIT PREPARE TRANSACTION ? => OK", "COMMIT COMMIT PREPARED ? => OK, DELETE"]);
    assert_eq!(committed(&postgres(&[begin, prepare, ("ROLLBACK PREPARED 'x'", "ROLLBACK PREPARED,I")])), "");
}

#[test]
fn a_write_inside_with_may_have_happened_although_the_outer_one_has_no_row() {
    let query = "WITH saved AS (UPDATE a SET x = 1 RETURNING id) INSERT INTO b SELECT id FROM saved WHERE false";
    assert!(follow(&postgres(&[(query, "INSERT 0 0,I")]))[1].1.may_have_written);
}

#[test]
fn the_content_of_a_push_covers_its_last_byte() {
    let [one, other] = ["a", "b"].map(|end| format!("RPUSH jobs {}{end}", "x".repeat(200_000)));
    let contents: Vec<u64> = redis(&[&one, &other, &one], ":1 :2 :3").iter().map(|it| it.1.writes[0].content).collect();
    assert!(contents[0] == contents[2] && contents[0] != contents[1]);
}

#[test]
fn only_top_level_errors_of_graphql_are_failures() {
    for (path, body, expected) in [
        ("/graphql", r#"{"data": {"pay": null}, "errors": [{"message": "no"#, Answer::Error),
        ("/graphql", r#"{"errors": [], "data": {"errors": [{}]}}"#, Answer::Http(200)),
        ("/imports", r#"{"errors": [{}]}"#, Answer::Http(200)),
    ] {
        let response = format!("HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n{body}", body.len());
        let turns = vec![(Client, format!("POST {path} HTTP/1.1\r\n\r\n").into()), (Server, response.into())];
        assert_eq!(follow(&turns)[0].1.answer, expected, "{body}");
    }
}

fn http_reply(request_body: &str, head: &str, body: &[u8]) -> Reply {
    let request = format!("POST /a HTTP/1.1\r\nContent-Length: {}\r\n\r\n{request_body}", request_body.len());
    let response = [format!("HTTP/1.1 {head}\r\nContent-Length: {}\r\n\r\n", body.len()).as_bytes(), body].concat();
    follow(&vec![(Client, request.into()), (Server, response)]).remove(0).1
}

#[test]
fn failures_under_the_status_200_are_recognised() {
    let (write, read) = (r#"{"jsonrpc": "2.0", "method": "add"}"#, r#"{"jsonrpc": "2.0", "method": "has"}"#);
    assert_eq!(http_reply(read, "200 OK", br#"{"error": {"code": 1}}"#).answer, Answer::Error);
    assert_eq!(http_reply(read, "200 OK", br#"{"error": null, "result": 1}"#).answer, Answer::Http(200));
    for (request, body, is_failure) in [
        (write, r#"{"result": false}"#, true),
        (read, r#"{"result": false}"#, false),
        ("", r#"{"id": 7, "Success":false}"#, true),
        ("", r#"{"errors": ["no database"]}"#, true),
        ("", r#"{"errors": {}, "error": "", "ok": true, "job": {"status": "failed"}}"#, false),
        ("", r#"[{"error": "an entry of a log"}]"#, false),
    ] {
        let mut packed = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
        std::io::Write::write_all(&mut packed, body.as_bytes()).unwrap();
        let packed = packed.finish().unwrap();
        for sent in [body.as_bytes(), &packed[..packed.len() - 8]] {
            assert_eq!(http_reply(request, "200 OK", sent).content.is_failure, is_failure, "{body}");
        }
    }
    assert_eq!([&b"null\n"[..], b"{}"].map(|body| http_reply("", "200 OK", body).content.is_null), [true, false]);
}

#[test]
fn a_failure_is_found_in_a_long_or_compressed_body() {
    let (body, form) = (br#"{"ok":false}"#, |status, body: &[u8]| http_reply("", status, body).content.form);
    let brotli = [&[0x8b, 0x05, 0x80][..], body, &[0x03]].concat();
    let zstd = [&[0x28, 0xb5, 0x2f, 0xfd, 0x20, 0x0c, 0x61, 0, 0][..], body].concat();
    let long = [b"{", &b" ".repeat(60_000)[..], &body[1..]].concat();
    let mut deflate = flate2::write::ZlibEncoder::new(Vec::new(), flate2::Compression::fast());
    std::io::Write::write_all(&mut deflate, body).unwrap();
    for sent in [brotli, zstd, deflate.finish().unwrap(), long] {
        assert!(http_reply("", "200 OK", &sent).content.is_failure);
        assert_eq!(form("207 Multi-Status", &sent), Some(form("200 OK", body).unwrap()));
    }
}

#[test]
fn a_compressed_body_is_read_only_up_to_its_limit() {
    let mut packed = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    std::io::Write::write_all(&mut packed, &[b"{", &b" ".repeat(1 << 16)[..], br#""ok":false}"#].concat()).unwrap();
    assert!(!http_reply("", "200 OK", &packed.finish().unwrap()).content.is_failure);
}

#[test]
fn an_outline_has_the_format_the_code_and_the_location_but_no_values() {
    let of_body = |body: &str| http_reply("", "200 OK", body.as_bytes()).content.outline;
    assert_eq!(of_body(r#"{"id": 7, "code": "ab"}"#), of_body(r#"{"id": null, "code": "cd"}"#));
    assert_ne!(of_body(r#"{"code": 0}"#), of_body(r#"{"code": -1}"#));
    assert_ne!(of_body("{}"), of_body("Fatal error"));
    let of_redirect = |to: &str| http_reply("", &format!("302 Found\r\nLocation: {to}"), b"").content;
    assert_eq!(of_redirect("/orders/7?t=1"), of_redirect("http://shop/orders/8"));
    assert_ne!(of_redirect("/orders/7"), of_redirect("/login"));
    assert!(of_redirect("/orders?error=busy").is_failure);
}
