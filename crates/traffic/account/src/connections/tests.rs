//! The entries of constructed connections.

use std::io::Write;

use flate2::Compression;
use flate2::write::GzEncoder;

use super::*;

/// The entries of one connection whose packets are a millisecond apart, and arrive at once.
fn entries(packets: Vec<(Side, PacketContent)>) -> Vec<Entry> {
    let (mut connections, mut timeline) = (Connections::default(), Timeline::default());
    let opening = [(Side::Client, PacketContent::Open([9, 80])), (Side::Server, PacketContent::Acknowledgement)];
    for (at, (side, content)) in (0..).step_by(1_000_000).zip(opening.into_iter().chain(packets)) {
        let packet = Packet { connection: 1, is_from_server: side == Side::Server, acknowledges: 0, content };
        for is_sent in [true, false] {
            connections.observe((Time(at), [NodeId(0), NodeId(1)]), (&packet, is_sent), &mut timeline);
        }
    }
    timeline.finish().entries
}

fn requests(packets: Vec<(Side, PacketContent)>) -> Vec<String> {
    entries(packets).iter().map(|entry| format!("{} => {}", entry.text, entry.outcome)).collect()
}

fn data(side: Side, number: u32, text: &str) -> (Side, PacketContent) {
    (side, PacketContent::Data(number, text.as_bytes().into()))
}

const ANSWER: &str = "HTTP/1.1 204 Done\r\n\r\n";

#[test]
fn an_answer_after_a_fin_is_too_late_only_if_the_client_resets() {
    let request = data(Side::Client, 1, "GET / HTTP/1.1\r\n\r\n");
    let mut packets = vec![request, (Side::Client, PacketContent::End(2)), data(Side::Server, 1, ANSWER)];
    assert_eq!(requests(packets.clone()), ["GET / => 204 Done"]);
    packets.push((Side::Client, PacketContent::Reset));
    assert_eq!(requests(packets), ["GET / => answer came too late (204 Done): the client closed the connection"]);
}

#[test]
fn a_redis_command_is_recognised_in_any_case() {
    let entries = entries(vec![data(Side::Client, 1, "*2\r\n$6\r\nclient\r\n$2\r\nid\r\n")]);
    assert_eq!(entries[0].text, "client id");
    assert_eq!(entries[0].exchange.as_ref().unwrap().purpose, Purpose::Optional);
}

#[test]
fn undecoded_bytes_are_counted_and_are_no_error() {
    let entries = entries(vec![data(Side::Client, 1, "\x16\x03\x01")]);
    assert_eq!(entries[0].text, "TLS connection to port 80");
    assert_eq!((entries[0].outcome.as_str(), entries[0].is_bad), ("3 bytes sent, 0 received", false));
}

#[test]
fn a_request_that_is_answered_early_counts_once() {
    let start = data(Side::Client, 1, "PUT / HTTP/1.1\r\nContent-Length: 4\r\n\r\nab");
    assert_eq!(
        requests(vec![start, data(Side::Server, 1, ANSWER), data(Side::Client, 2, "cd")]),
        ["PUT / ab => 204 Done"]
    );
}

#[test]
fn a_request_after_the_server_has_closed_gets_no_answer() {
    let request = |number| data(Side::Client, number, "GET / HTTP/1.1\r\n\r\n");
    let packets = vec![request(1), data(Side::Server, 1, ANSWER), (Side::Server, PacketContent::End(2)), request(2)];
    assert_eq!(requests(packets), ["GET / => 204 Done", "GET / => no answer: the server closed the connection"]);
}

#[test]
fn other_protocols_show_their_text_and_their_bytes() {
    let entries =
        entries(vec![data(Side::Client, 1, "4\x0c\0\0\0\0\x05topic\x11"), data(Side::Server, 1, "+OK 7\r\n")]);
    let shown = Vec::from_iter(entries[1..].iter().map(|it| (it.node.unwrap().0, &*it.text)));
    assert_eq!(shown, [(0, "34 0c 00*4 05 \"topic\" 11"), (1, "\"+OK 7\\r\\n\"")]);
}

#[test]
fn the_start_of_a_compressed_answer_is_readable() {
    let body: String = (0..5_000).map(|number| format!("{number},")).collect();
    let mut answer = GzEncoder::new(b"HTTP/1.0 200 OK\r\nContent-Encoding: gzip\r\n\r\n".to_vec(), Compression::fast());
    answer.write_all(body.as_bytes()).unwrap();
    let answer = (Side::Server, PacketContent::Data(1, answer.finish().unwrap().into()));
    let packets = vec![data(Side::Client, 1, "GET / HTTP/1.0\r\n\r\n"), answer, (Side::Server, PacketContent::End(2))];
    let shown = requests(packets);
    assert!(shown[0].starts_with("GET / => 200 OK 0,1,2,3,"), "{shown:?}");
}
