//! Conversations of each protocol: whole, in any pieces, truncated and damaged.

use std::collections::BTreeMap;

use seedstorm_base::rng::{RandomSource, RngKey, Seed};

use super::Side::{Client, Server};
use super::{Conversation, Message, Side, Status};

type Turns = Vec<(Side, Vec<u8>)>;

fn postgres(kind: u8, body: &[u8]) -> Vec<u8> {
    [&[kind][..], &(body.len() as u32 + 4).to_be_bytes(), body].concat()
}

fn mysql(sequence: u8, body: &[u8]) -> Vec<u8> {
    [&(body.len() as u32).to_le_bytes()[..3], &[sequence], body].concat()
}

fn http2(kind: u8, flags: u8, stream: u32, body: &[u8]) -> Vec<u8> {
    [&(body.len() as u32).to_be_bytes()[1..], &[kind, flags], &stream.to_be_bytes(), body].concat()
}

fn of_http() -> Turns {
    let large = format!("PUT /big HTTP/1.1\r\nContent-Length: 50000\r\n\r\n{}", "\0".repeat(50_000));
    vec![
        (Client, b"POST /7 HTTP/1.1\r\nContent-Length: 2\r\n\r\nhiHEAD / HTTP/1.1\r\n\r\n".to_vec()),
        (Server, b"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 201 Created\r\nTransfer-Encoding: chunked\r\n\r\n".to_vec()),
        (Server, b"2\r\nok\r\n1\r\n!\r\n0\r\nA: b\r\n\r\nHTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n".to_vec()),
        (Client, large.into_bytes()),
        (Server, b"HTTP/1.0 503 Busy\r\n\r\nlater".to_vec()),
    ]
}

fn of_grpc() -> Turns {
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

fn of_postgres() -> Turns {
    let bind = postgres(b'B', b"\0s\0\0\x01\0\x01\0\x02\0\0\0\x04\0\0\0\x07\0\0\0\x02\xfe\x0c\0\0");
    vec![
        (Client, b"\0\0\0\x08\x04\xd2\x16\x2f".to_vec()),
        (Server, b"N".to_vec()),
        (Client, postgres(0, b"\0\x03\0\0user\0ann\0database\0shop\0\0")[1..].to_vec()),
        (Server, [postgres(b'R', b"\0\0\0\0"), postgres(b'Z', b"I")].concat()),
        (
            Client,
            [postgres(b'P', b"s\0SELECT $1\0\0\0"), bind, postgres(b'E', b"\0\0\0\0\0"), postgres(b'S', b"")].concat(),
        ),
        (Server, [postgres(b'D', b"\0\x01\0\0\0\x017"), postgres(b'C', b"SELECT 1\0"), postgres(b'Z', b"I")].concat()),
        (Client, postgres(b'Q', b"COMMIT\0")),
        (Server, postgres(b'E', b"SFATAL\0VFATAL\0C57P01\0Mshutdown\0\0")),
    ]
}

fn of_mysql() -> Turns {
    let end = b"\xfe\0\0\x02\0";
    let rows = [&b"\x01"[..], b"\x03defx", end, b"\x017", b"\xfb", end];
    vec![
        (Server, mysql(0, b"\x0a10.11\0")),
        (Client, mysql(1, &[&[0, 2][..], &[0; 30], b"ann\0secret"].concat())),
        (Server, mysql(2, b"\0\0\0")),
        (Client, mysql(0, b"\x03SELECT id")),
        (Server, (1..).zip(rows).flat_map(|(sequence, row)| mysql(sequence, row)).collect()),
        (Client, mysql(0, b"\x03DROP")),
        (Server, mysql(1, b"\xff\x28\x04#42000syntax")),
    ]
}

fn of_redis() -> Turns {
    let large = format!("*2\r\n$4\r\nECHO\r\n$50000\r\n{}\r\n", "\0".repeat(50_000));
    vec![
        (Client, b"*2\r\n$4\r\nAUTH\r\n$6\r\nsecret\r\n*2\r\n$3\r\nGET\r\n$1\r\nk\r\n".to_vec()),
        (Server, b"+OK\r\n*2\r\n%1\r\n:1\r\n$-1\r\n$1\r\nv\r\n".to_vec()),
        (Client, large.into_bytes()),
        (Server, b"-LOADING wait\r\n".to_vec()),
    ]
}

fn all() -> [(Turns, &'static str, &'static [&'static str]); 5] {
    [
        (of_http(), "HTTP", &["POST /7 hi: 201 Created ok!", "HEAD /: 200 OK", "PUT /big: !503 Busy later"]),
        (of_grpc(), "HTTP/2", &["gRPC /kv/Put key: OK", "gRPC /kv/Put: !UNAVAILABLE"]),
        (
            of_postgres(),
            "PostgreSQL",
            &[
                "connect as ann to shop: ready",
                "SELECT $1 with 7, -500: SELECT 1: (7)",
                "COMMIT: !FATAL 57P01: shutdown",
            ],
        ),
        (of_mysql(), "MySQL", &["connect as ann: OK", "SELECT id: 2 rows: (7) (NULL)", "DROP: !ERROR 1064: syntax"]),
        (of_redis(), "Redis", &["AUTH: OK", "GET k: 1 (nil) v", "ECHO: !LOADING wait"]),
    ]
}

/// The protocol, and each request with its response. `size` gives the length of the next piece.
fn decoded(turns: &Turns, mut size: impl FnMut() -> usize) -> (&'static str, Vec<String>) {
    let (mut conversation, mut found) = (Conversation::default(), Vec::new());
    for (side, bytes) in turns {
        let mut rest = &bytes[..];
        while let Some(piece @ [_, ..]) = rest.split_off(..size().min(rest.len())) {
            found.extend(conversation.push(*side, piece));
        }
    }
    let mut pairs: BTreeMap<u64, [String; 2]> = BTreeMap::new();
    for message in found.into_iter().chain(conversation.close()) {
        match message {
            Message::Request(id, text) => pairs.entry(id).or_default()[0] = text,
            Message::Response(id, Status::Success, text) => pairs.entry(id).or_default()[1] = text,
            Message::Response(id, Status::Error, text) => pairs.entry(id).or_default()[1] = format!("!{text}"),
            Message::Response(..) | Message::Push(_) => {}
        }
    }
    (conversation.protocol(), pairs.into_values().map(|pair| pair.join(": ")).collect())
}

#[test]
fn requests_get_their_responses_however_the_streams_are_cut() {
    for (turns, protocol, expected) in all() {
        for seed in 0..40 {
            let (mut random, most) = (
                RngKey::new(Seed(seed)).stream(),
                [1 << 20, 9_000, 40, 1][seed.min(3) as usize - usize::from(seed > 3)],
            );
            let (name, pairs) = decoded(&turns, || 1 + random.below(most) as usize);
            assert_eq!((name, pairs), (protocol, expected.iter().map(|&it| it.to_owned()).collect()), "seed {seed}");
        }
    }
}

#[test]
fn truncated_damaged_and_random_streams_do_not_panic() {
    let mut opaque = 0;
    for (seed, (turns, ..)) in (0..5_000).zip(all().iter().cycle()) {
        let (mut random, mut turns) = (RngKey::new(Seed(seed)).stream(), turns.clone());
        turns.iter_mut().for_each(|(_, bytes)| bytes.truncate(300));
        for _ in 0..=random.below(4) {
            let place = random.below(turns.len() as u64) as usize;
            let bytes = &mut turns[place].1;
            let at = random.below(bytes.len() as u64 + 1) as usize;
            match random.below(4) {
                0 => bytes.truncate(at),
                1 => drop(bytes.splice(at.., (0..200).map(|_| random.below(256) as u8))),
                how => bytes
                    .iter_mut()
                    .skip(at)
                    .take(1)
                    .for_each(|byte| *byte = if how == 2 { 0xff } else { random.below(256) as u8 }),
            }
        }
        opaque += u32::from(decoded(&turns, || 1 + random.below(100) as usize).0 == "TCP");
    }
    assert!((500..4_500).contains(&opaque), "{opaque}");
}

#[test]
fn a_subscription_has_one_response_for_all_its_channels() {
    let array = |words: &&str| {
        let items: String = words.split(' ').map(|word| format!("${}\r\n{word}\r\n", word.len())).collect();
        format!("*{}\r\n{items}", words.split(' ').count()).into_bytes()
    };
    let answers = ["subscribe a 1", "subscribe b 2", "message a hi", "unsubscribe a 1", "unsubscribe b 0", "v"];
    let turns = vec![
        (Client, ["SUBSCRIBE a b", "UNSUBSCRIBE", "GET k"].iter().flat_map(array).collect()),
        (Server, answers.iter().flat_map(array).collect()),
    ];
    assert_eq!(decoded(&turns, || 99).1, ["SUBSCRIBE a b: subscribe a 1", "UNSUBSCRIBE: unsubscribe a 1", "GET k: v"]);
}

#[test]
fn tls_and_unknown_protocols_count_as_bytes() {
    let tls = vec![(Client, b"\0\0\0\x08\x04\xd2\x16\x2f".to_vec()), (Server, b"S".to_vec())];
    for (turns, name) in [
        (vec![(Client, b"\x16\x03\x01".to_vec())], "TLS"),
        (tls, "TLS"),
        (vec![(Server, b"INFO {}\r\n".to_vec())], "TCP"),
    ] {
        assert_eq!(decoded(&turns, || 99), (name, Vec::new()));
    }
}
