//! Conversations that are written out byte by byte, for the printed text and for cases that the recordings lack.

use seedstorm_wire::Side::{Client, Server};
use seedstorm_wire::{Connection, Protocol, Undecoded, Value};

use crate::{Decoded, Turns};

fn postgres(kind: u8, body: &[u8]) -> Vec<u8> {
    [&[kind][..], &(body.len() as u32 + 4).to_be_bytes(), body].concat()
}

fn mysql(sequence: u8, body: &[u8]) -> Vec<u8> {
    [&(body.len() as u32).to_le_bytes()[..3], &[sequence], body].concat()
}

fn http2(kind: u8, flags: u8, stream: u32, body: &[u8]) -> Vec<u8> {
    [&(body.len() as u32).to_be_bytes()[1..], &[kind, flags], &stream.to_be_bytes(), body].concat()
}

fn example_http() -> Turns {
    let large = format!("PUT /big HTTP/1.1\r\nContent-Length: 70000\r\n\r\n{}", "\0".repeat(70_000));
    vec![
        (Client, b"POST /7 HTTP/1.1\r\nContent-Length: 2\r\n\r\nhiHEAD / HTTP/1.1\r\n\r\n".to_vec()),
        (Server, b"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 201 Created\r\nTransfer-Encoding: chunked\r\n\r\n".to_vec()),
        (Server, b"2\r\nok\r\n1\r\n!\r\n0\r\nA: b\r\n\r\nHTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n".to_vec()),
        (Client, large.into_bytes()),
        (Server, b"HTTP/1.0 503 Busy\r\n\r\nlater".to_vec()),
    ]
}

fn example_grpc() -> Turns {
    let request = b"\x83\x44\x07/kv/Put\x5f\x10application/grpc";
    // The second request refers to the dynamic table, and its status is Huffman coded.
    vec![
        (Server, http2(4, 0, 0, b"")),
        (
            Client,
            [&b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"[..], &http2(1, 0, 1, &request[..5]), &http2(9, 4, 1, &request[5..])]
                .concat(),
        ),
        (Client, [http2(0, 1, 1, b"\0\0\0\0\x05\n\x03key"), http2(1, 5, 3, b"\x83\xbf\xbe")].concat()),
        (Server, http2(1, 5, 3, b"\x88\x40\x0bgrpc-status\x82\x0b\x5f")),
        (Server, [http2(1, 4, 1, b"\x88"), http2(1, 5, 1, b"\x0f\x2f\x010")].concat()),
    ]
}

fn example_postgres() -> Turns {
    let bind = postgres(b'B', b"\0s\0\0\x01\0\x01\0\x02\0\0\0\x04\0\0\0\x07\0\0\0\x02\xfe\x0c\0\0");
    vec![
        (Client, b"\0\0\0\x08\x04\xd2\x16\x2f".to_vec()),
        (Server, b"N".to_vec()),
        (Client, postgres(0, b"\0\x03\0\0user\0ann\0database\0shop\0\0")[1..].to_vec()),
        (Server, [postgres(b'R', b"\0\0\0\0"), postgres(b'Z', b"I")].concat()),
        (
            Client,
            [
                postgres(b'P', b"s\0SELECT $1\0\0\x01\0\0\0\x17"),
                bind,
                postgres(b'E', b"\0\0\0\0\0"),
                postgres(b'S', b""),
            ]
            .concat(),
        ),
        (Server, [postgres(b'D', b"\0\x01\0\0\0\x017"), postgres(b'C', b"SELECT 1\0"), postgres(b'Z', b"I")].concat()),
        (Client, postgres(b'Q', b"COMMIT\0")),
        (Server, postgres(b'E', b"SFATAL\0VFATAL\0C57P01\0Mshutdown\0\0")),
    ]
}

fn example_mysql() -> Turns {
    let end = b"\xfe\0\0\x02\0";
    let rows = [&b"\x01"[..], b"\x03def\0\0\0\0\0\x0c\x3f\0\0\0\0\0\x03\0\0\0\0\0", end, b"\x017", b"\xfb", end];
    vec![
        (Server, mysql(0, &[&b"\x0a10.11\0"[..], &[0xff; 31]].concat())),
        (Client, mysql(1, &[&[0, 2][..], &[0; 30], b"ann\0secret"].concat())),
        (Server, mysql(2, b"\0\0\0\x02\0\0\0")),
        (Client, mysql(0, b"\x03SELECT id")),
        (Server, (1..).zip(rows).flat_map(|(sequence, row)| mysql(sequence, row)).collect()),
        (Client, mysql(0, b"\x03DROP")),
        (Server, mysql(1, b"\xff\x28\x04#42000syntax")),
    ]
}

fn example_redis() -> Turns {
    let large = format!("*2\r\n$4\r\nECHO\r\n$70000\r\n{}\r\n", "\0".repeat(70_000));
    vec![
        (Client, b"*2\r\n$4\r\nAUTH\r\n$6\r\nsecret\r\n*2\r\n$3\r\nGET\r\n$1\r\nk\r\n".to_vec()),
        (Server, b"+OK\r\n*2\r\n%1\r\n:1\r\n$-1\r\n$1\r\nv\r\n".to_vec()),
        (Client, large.into_bytes()),
        (Server, b"-LOADING wait\r\n".to_vec()),
    ]
}

/// One conversation of each protocol. Some have frames that exceed the decoders' buffer.
pub(crate) fn all() -> [Turns; 5] {
    [example_http(), example_grpc(), example_postgres(), example_mysql(), example_redis()]
}

fn redis(words: &str) -> Vec<u8> {
    let items: String = words.split(' ').map(|word| format!("${}\r\n{word}\r\n", word.len())).collect();
    format!("*{}\r\n{items}", words.split(' ').count()).into_bytes()
}

/// The lines of a conversation that follows the login of an example, which takes this many turns.
fn lines_after_login(mut example: Turns, login_turns: usize, turns: Turns) -> Vec<String> {
    example.truncate(login_turns);
    example.extend(turns);
    Decoded::whole(&example).lines().split_off(1)
}

#[test]
fn requests_and_responses_are_printed() {
    let expected: [(Protocol, &[&str]); 5] = [
        (Protocol::Http1, &["POST /7 hi => 201 Created ok!", "HEAD / => 200 OK", "PUT /big => !503 Busy later"]),
        (Protocol::Http2, &["gRPC /kv/Put key => OK", "gRPC /kv/Put => !UNAVAILABLE"]),
        (
            Protocol::Postgres,
            &[
                "connect as ann to shop => ready",
                // The second parameter is binary and has no declared type.
                "SELECT $1 with 7, \\xfe0c => SELECT 1: (7)",
                "COMMIT => !FATAL 57P01: shutdown",
            ],
        ),
        (Protocol::Mysql, &["connect as ann => OK", "SELECT id => 2 rows: (7) (NULL)", "DROP => !ERROR 1064: syntax"]),
        (Protocol::Redis, &["AUTH => OK", "GET k => 1 (nil) v", "ECHO => !LOADING wait"]),
    ];
    for (turns, (protocol, lines)) in all().iter().zip(expected) {
        let decoded = Decoded::whole(turns);
        assert_eq!(decoded.lines(), lines);
        assert_eq!((decoded.protocol, decoded.undecoded), (Some(protocol), None));
    }
}

#[test]
fn a_long_value_is_marked_as_truncated_and_its_range_is_whole() {
    let turns = example_redis();
    let request = &Decoded::whole(&turns).requests[&2];
    assert_eq!(request.operations[0].parameters[1], Value::Truncated(vec![0; 1024]));
    assert_eq!(request.range, turns[0].1.len() as u64..(turns[0].1.len() + turns[2].1.len()) as u64);
}

#[test]
fn a_subscription_has_one_response_for_all_its_channels() {
    let answers = ["subscribe a 1", "subscribe b 2", "message a hi", "unsubscribe a 1", "unsubscribe b 0", "v"];
    let turns = vec![
        (Client, ["SUBSCRIBE a b", "UNSUBSCRIBE", "GET k"].into_iter().flat_map(redis).collect()),
        (Server, answers.into_iter().flat_map(redis).collect()),
    ];
    let lines = Decoded::whole(&turns).lines();
    assert_eq!(lines[..3], ["SUBSCRIBE a b => subscribe a 1", "UNSUBSCRIBE => unsubscribe a 1", "GET k => v"]);
    assert_eq!(lines[3..], ["pushed subscribe b 2", "pushed message a hi", "pushed unsubscribe b 0"]);
}

#[test]
fn reset_ends_a_subscription() {
    let turns = vec![
        (Client, ["SUBSCRIBE a", "RESET", "LRANGE \x01\x02 0 1"].into_iter().flat_map(redis).collect()),
        (Server, [redis("subscribe a 1"), b"+RESET\r\n".to_vec(), redis("message hi")].concat()),
    ];
    assert_eq!(Decoded::whole(&turns).lines()[2], r"LRANGE \x0102 0 1 => message hi");
}

#[test]
fn a_long_batch_keeps_its_error() {
    let execute = [postgres(b'B', &[0; 8]), postgres(b'E', &[0; 5])].concat();
    let mut turns = example_postgres()[..4].to_vec();
    turns.push((Client, [postgres(b'P', b"\0INSERT\0\0\0"), execute.repeat(150), postgres(b'S', b"")].concat()));
    turns.push((Server, [postgres(b'1', b""), postgres(b'C', b"INSERT 0 1\0").repeat(120)].concat()));
    turns.push((Server, [postgres(b'E', b"SERROR\0C23505\0Mduplicate\0\0"), postgres(b'Z', b"I")].concat()));
    let decoded = Decoded::whole(&turns);
    assert_eq!((decoded.requests[&1].operations.len(), decoded.requests[&1].omitted), (100, 50));
    assert_eq!(decoded.responses[&1].outcomes[99].to_string(), "ERROR 23505: duplicate");
}

#[test]
fn a_file_of_more_than_256_packets_is_not_taken_for_commands() {
    let file = (2..300_u32).flat_map(|sequence| mysql(sequence as u8, b"\x03row\n"));
    let turns = vec![
        (Client, mysql(0, b"\x03LOAD")),
        (Server, mysql(1, b"\xfbfile")),
        (Client, file.chain(mysql(44, b"")).collect()),
        (Server, mysql(45, b"\0\x09\0\x02\0\0\0")),
        (Client, mysql(0, b"\x0e")),
    ];
    assert_eq!(lines_after_login(example_mysql(), 3, turns), ["LOAD => OK, 9 affected", "ping"]);
}

#[test]
fn a_row_that_spans_two_packets_counts_once() {
    let mut row = b"\xfe\0\0\0\x01\0\0\0\0".to_vec();
    row.resize(0xff_ffff, 0);
    let mut result = example_mysql()[4].1.clone();
    let end = result.split_off(result.len() - 9);
    let turns = vec![
        (Client, mysql(0, b"\x03SELECT")),
        (Server, [result, mysql(6, &row), mysql(7, &[0xff; 10]), end].concat()),
    ];
    assert_eq!(lines_after_login(example_mysql(), 3, turns), ["SELECT => 3 rows: (7) (NULL) ()"]);
}

#[test]
fn http2_padding_is_dropped_and_a_reset_is_an_error() {
    let mut turns = example_grpc()[..2].to_vec();
    turns.push((Client, http2(0, 9, 1, b"\x03keypad")));
    turns.push((Server, http2(3, 0, 1, b"\0\0\0\x08")));
    assert_eq!(Decoded::whole(&turns).lines(), ["gRPC /kv/Put key => !RST_STREAM with code 8"]);
}

#[test]
fn a_stream_that_is_not_understood_has_a_reason() {
    let get = (Client, b"GET / HTTP/1.1\r\n\r\n".to_vec());
    for (turns, reason) in [
        (vec![(Client, b"\x16\x03\x01".to_vec())], Undecoded::Tls),
        (vec![example_postgres().remove(0), (Server, b"S".to_vec())], Undecoded::Tls),
        (vec![example_mysql().remove(0), (Client, mysql(1, &[8; 32]))], Undecoded::Tls),
        (vec![(Server, b"INFO {}\r\n".to_vec())], Undecoded::UnknownProtocol),
        (vec![get.clone(), (Server, b"HTTP/1.1 101 Switching\r\n\r\n".to_vec())], Undecoded::Unsupported),
        (vec![(Client, redis("MONITOR"))], Undecoded::Unsupported),
        (vec![get, (Server, b"hello".to_vec())], Undecoded::Malformed),
        (vec![(Client, [&b"GET /"[..], &[b'a'; 70_000]].concat())], Undecoded::TooLarge),
    ] {
        assert_eq!(Decoded::whole(&turns).undecoded, Some(reason));
    }
}

#[test]
fn unanswered_requests_do_not_pile_up_without_limit() {
    for (login, request) in [
        (&[][..], b"GET / HTTP/1.1\n\n".to_vec()),
        (&[], redis("PING")),
        (&example_postgres()[..4], postgres(b'S', b"")),
        (&example_mysql()[..3], mysql(0, b"\x0e")),
    ] {
        let mut connection = Connection::default();
        for (side, bytes) in login {
            connection.push(*side, bytes);
        }
        connection.push(Client, &request.repeat(100_001));
        assert_eq!(connection.undecoded(), Some(Undecoded::TooLarge));
    }
}

#[test]
fn closed_postgres_statements_do_not_displace_a_live_one() {
    let parse = |name: &str| postgres(b'P', format!("{name}\0SELECT '{name}'\0\0\0").as_bytes());
    let (sync, ready) = (postgres(b'S', b""), postgres(b'Z', b"I"));
    let mut turns = vec![
        (Client, postgres(0, b"\0\x03\0\0user\0ann\0\0")[1..].to_vec()),
        (Server, ready.clone()),
        (Client, [parse("z"), sync.clone()].concat()),
        (Server, [postgres(b'1', b""), ready.clone()].concat()),
    ];
    for number in 0..10_001 {
        let close = postgres(b'C', format!("Ss{number}\0").as_bytes());
        turns.push((Client, [parse(&format!("s{number}")), close, sync.clone()].concat()));
        turns.push((Server, [postgres(b'1', b""), postgres(b'3', b""), ready.clone()].concat()));
    }
    turns.push((Client, [postgres(b'B', b"\0z\0\0\0\0\0\0\0"), postgres(b'E', b"\0\0\0\0\0"), sync].concat()));
    assert_eq!(Decoded::whole(&turns).lines().last().unwrap(), "SELECT 'z'");
}
