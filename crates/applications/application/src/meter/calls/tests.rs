//! The calls of single connections.

use seedstorm_machine::segment::{Bytes, Link, Progress, Way};

use super::*;

/// How the calls of a connection end, and at which second, if these sides send these bytes once a second. The client
/// then closes the connection.
fn ends(script: &[(Side, &[u8])]) -> Vec<(End, u64)> {
    let (mut calls, mut numbers) = (Calls::default(), [0; 2]);
    let (link, progress) = (Link { connection: 1, token: 0, is_back: false }, Progress::default());
    let mut show = |second: u64, segment: Segment| {
        let is_departure = !segment.link().unwrap().is_back;
        calls.on_segment(Time::ZERO + Span::secs(second), [NodeId(0), NodeId(1)], is_departure, &segment);
    };
    show(0, Segment::Open { link, ports: [40_000, 80], way: Way::Network, progress });
    show(0, Segment::Read { link: link.reverse(), progress });
    for (&(side, bytes), second) in script.iter().zip(1..) {
        numbers[side as usize] += 1;
        let (link, number) = (Link { is_back: side == Side::Server, ..link }, numbers[side as usize]);
        show(second, Segment::Data { link, number, progress, bytes: Bytes(bytes.into()), label: None });
    }
    show(9, Segment::End { link, number: numbers[Side::Client as usize] + 1, progress });
    assert!(calls.connections.is_empty());
    let ended = |notice: &Notice| match *notice {
        Notice::Ended(_, end, at) if end != End::Void => Some((end, at.0 / Span::secs(1).0)),
        _ => None,
    };
    calls.notices.iter().filter_map(ended).collect()
}

#[test]
fn a_stalled_body_is_a_failure_but_a_stream_of_events_is_not() {
    let answered = |head: &[u8]| ends(&[(Side::Client, b"GET / HTTP/1.1\r\n\r\n"), (Side::Server, head)]);
    assert_eq!(answered(b"HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\n"), [(End::Abandoned, 9)]);
    assert_eq!(
        answered(b"HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\n\r\n"),
        [(End::Answered(Answer::Http(200)), 2)]
    );
}

#[test]
fn a_reset_that_overtakes_the_response_is_no_failure() {
    let (link, progress) = (Link { connection: 1, token: 0, is_back: false }, Progress::default());
    let data =
        |link, bytes: &[u8]| Segment::Data { link, number: 1, progress, bytes: Bytes(bytes.into()), label: None };
    let mut calls = Calls::default();
    for segment in [
        Segment::Open { link, ports: [40_000, 80], way: Way::Network, progress },
        Segment::Read { link: link.reverse(), progress },
        data(link, b"GET / HTTP/1.1\r\n\r\n"),
        Segment::Reset { link: link.reverse(), number: 2 },
        data(link.reverse(), b"HTTP/1.1 204 No Content\r\n\r\n"),
    ] {
        calls.on_segment(Time::ZERO, [NodeId(0), NodeId(1)], !segment.link().unwrap().is_back, &segment);
    }
    assert!(matches!(calls.notices.last(), Some(Notice::Ended(_, End::Answered(Answer::Http(204)), _))));
}

#[test]
fn a_cancelled_stream_ends_at_once() {
    let request = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\x02\x01\x05\0\0\0\x01\x82\x84";
    let cancel = b"\0\0\x04\x03\0\0\0\0\x01\0\0\0\x08";
    assert_eq!(ends(&[(Side::Client, request), (Side::Client, cancel)]), [(End::Abandoned, 2)]);
}

#[test]
fn the_handshake_and_the_alerts_of_tls_are_no_calls() {
    let [hello, data, alert] = [22, 23, 21].map(|kind| [kind, 3, 3, 0, 1, 0]);
    let start = [(Side::Client, &hello[..]), (Side::Server, &hello), (Side::Client, &data)];
    assert_eq!(
        ends(&[&start[..], &[(Side::Server, &data), (Side::Client, &alert)]].concat()),
        [(End::Answered(Answer::Ok), 4)]
    );
    assert_eq!(ends(&[&start[..], &[(Side::Client, &alert)]].concat()), [(End::Abandoned, 9)]);
    assert_eq!(ends(&start[..1]), [(End::Abandoned, 9)]);
}
