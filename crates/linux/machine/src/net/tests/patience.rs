//! How long connections wait: for room, for answers, and for signs of life.

use libc::{IPPROTO_TCP, SO_KEEPALIVE, TCP_KEEPCNT, TCP_KEEPIDLE, TCP_KEEPINTVL, TCP_USER_TIMEOUT};

use super::*;

const DAY: u64 = 86_400 * SECOND;

fn is_data(segment: &Segment) -> bool {
    matches!(segment, Segment::Data { bytes, .. } if !bytes.0.is_empty())
}

#[test]
fn a_writer_waits_for_a_reader_as_long_as_it_takes() {
    let mut network = Network::connected(1);
    let data = vec![7; 1 << 20];
    let mut written = 0;
    while let Ok(more) = network.write(0, &data) {
        written += more;
        network.run(SECOND);
    }
    assert!((1 << 19..1 << 22).contains(&written));
    network.run(DAY);
    assert_eq!(network.write(0, &data), Err(None));
    let mut read = 0;
    while let Ok(more) = network.read(1, 1 << 16) {
        read += more.len();
        network.run(SECOND);
    }
    assert_eq!(read, written);
    assert!(network.write(0, &data).is_ok());
}

/// Each byte that is read makes room, but is not worth a segment.
#[test]
fn a_slow_reader_gets_large_segments() {
    let mut network = Network::connected(1);
    while network.write(0, &vec![7; 1 << 20]).is_ok() {
        network.run(SECOND);
    }
    let before = network.times(is_data).len();
    for _ in 0..2_000 {
        assert_eq!(network.read(1, 100).map(|data| data.len()), Ok(100));
        network.run(SECOND / 10);
    }
    let lengths = &network.lengths()[before..];
    assert!(!lengths.is_empty() && lengths.iter().all(|&length| length >= 1_448), "{lengths:?}");
}

#[test]
fn unread_data_is_sent_once() {
    let mut network = Network::connected(1);
    network.write(0, b"hello").unwrap();
    network.run(DAY);
    assert_eq!(network.times(is_data).len(), 1);
    assert!(network.nodes.iter().all(|node| node.resend_at().is_none()));
    assert_eq!(network.read(1, 100), Ok(b"hello".to_vec()));
}

/// They do not fill the buffers, and those that have to wait share segments.
#[test]
fn many_small_writes_fit() {
    let mut network = Network::connected(1);
    for _ in 0..10_000 {
        assert_eq!(network.write(0, b"ping"), Ok(4));
    }
    network.run(SECOND);
    assert!((2..50).contains(&network.times(is_data).len()));
    assert_eq!(network.read(1, 1 << 20).map(|data| data.len()), Ok(40_000));
}

#[test]
fn opening_is_tried_again_as_often_as_on_linux() {
    let mut network = Network::new(1);
    network.lost = 10;
    network.connect(80);
    network.run(130 * SECOND);
    let seconds: Vec<u64> = network.times(|_| true).iter().map(|at| at / SECOND).collect();
    assert_eq!(seconds, [0, 1, 2, 3, 4, 5, 7, 11, 19, 35, 67]);
    assert_eq!(network.nodes[0].take_error(CLIENT), Ok(0));
    network.run(2 * SECOND);
    assert_eq!(network.nodes[0].take_error(CLIENT), Ok(ETIMEDOUT));
}

#[test]
fn an_answer_is_awaited_for_as_long_as_the_way_takes() {
    for (delay, least, most) in [(1_000_000, 201, 260), (300_000_000, 800, 1_400)] {
        let mut network = Network::new(1);
        network.delay = delay;
        network.connect(80);
        network.run(SECOND);
        assert!(network.nodes[1].accept(LISTENER, SERVER, false).is_ok());
        for _ in 0..20 {
            network.write(0, b"ping").unwrap();
            network.run(2 * SECOND);
        }
        assert_eq!(network.times(is_data).len(), 20);
        network.lost = 10;
        network.write(0, b"lost").unwrap();
        network.run(20 * SECOND);
        let times = network.times(is_data);
        let [first, second] = [times[21] - times[20], times[22] - times[21]].map(|time| time / 1_000_000);
        assert!((least..most).contains(&first), "after {first} ms");
        assert!(second.abs_diff(2 * first) <= 2);
    }
}

#[test]
fn a_dead_network_ends_a_connection_after_as_long_as_on_linux() {
    let mut network = Network::connected(1);
    network.lost = 10;
    network.write(0, b"hello").unwrap();
    network.run(924 * SECOND);
    assert_eq!(network.read(0, 100), Err(None));
    // The last wait begins before the limit.
    network.run(122 * SECOND);
    assert_eq!(network.read(0, 100), Err(Some(ETIMEDOUT)));
}

#[test]
fn a_program_may_wait_for_less_long() {
    for is_full in [false, true] {
        let mut network = Network::connected(1);
        if is_full {
            while network.write(0, &vec![7; 1 << 20]).is_ok() {
                network.run(SECOND);
            }
        }
        network.set(0, (IPPROTO_TCP, TCP_USER_TIMEOUT), 4_000);
        network.lost = 10;
        let _ = network.write(0, b"hello");
        network.run(3 * SECOND);
        assert_eq!(network.read(0, 100), Err(None));
        network.run(if is_full { 20 } else { 2 } * SECOND);
        assert_eq!(network.read(0, 100), Err(Some(ETIMEDOUT)));
    }
}

fn with_keep_alive() -> Network {
    let mut network = Network::connected(1);
    for (option, value) in [(TCP_KEEPIDLE, 5), (TCP_KEEPINTVL, 2), (TCP_KEEPCNT, 3)] {
        network.set(0, (IPPROTO_TCP, option), value);
    }
    network.set(0, (SOL_SOCKET, SO_KEEPALIVE), 1);
    network.run(1_000 * SECOND);
    assert_eq!(network.read(0, 100), Err(None));
    network
}

#[test]
fn keepalive_notices_a_dead_network() {
    let mut network = with_keep_alive();
    network.lost = 10;
    network.run(10 * SECOND);
    assert_eq!(network.read(0, 100), Err(None));
    network.run(2 * SECOND);
    assert_eq!(network.read(0, 100), Err(Some(ETIMEDOUT)));
    assert_eq!(network.nodes[0].resend_at(), None);
}

#[test]
fn keepalive_notices_that_the_other_side_knows_nothing_any_more() {
    let mut network = with_keep_alive();
    network.nodes[1] = Sockets::new(NodeId(1), 2);
    network.run(6 * SECOND);
    assert_eq!(network.read(0, 100), Err(Some(ECONNRESET)));
}

#[test]
fn a_backlog_below_zero_is_the_largest() {
    let mut network = Network::new(1);
    network.nodes[1].listen(LISTENER, -1).unwrap();
    for number in 0..200 {
        let fd = CLIENT + 10 + number;
        network.nodes[0].open(fd, Family::V4, true, false);
        let _ = network.nodes[0].connect(fd, address_of(NodeId(1), 80), NodeId(1), number as u64);
    }
    network.run(SECOND / 2);
    let accepted = (0..).take_while(|number| network.nodes[1].accept(LISTENER, SERVER + number, false).is_ok());
    assert_eq!(accepted.count(), 200);
}

/// Kills and restarts the server, and returns how the stream of a client ends that only reads.
fn end_after_kill(mut network: Network) -> Result<Vec<u8>, Option<c_int>> {
    let mut killed = std::mem::replace(&mut network.nodes[1], Sockets::new(NodeId(1), 2));
    killed.close_all();

    network.flying.extend(killed.take_last_sent().into_iter().map(|(_, it)| (network.now, [1, 0], it)));
    loop {
        network.run(2 * SECOND);
        match network.read(0, 1 << 24) {
            Ok(data) if !data.is_empty() => {}
            end => return end,
        }
    }
}

#[test]
fn a_reader_learns_that_its_peer_was_killed() {
    let [idle, mut pending, mut lost_data] = [1; 3].map(Network::connected);
    while pending.write(1, &[0; 1 << 16]).is_ok() {}
    lost_data.write(1, b"lost").unwrap();
    assert!(!lost_data.nodes[1].take_sent().is_empty());
    let ends = [idle, pending, lost_data].map(end_after_kill);
    assert_eq!(ends, [Ok(Vec::new()), Err(Some(ECONNRESET)), Err(Some(ECONNRESET))]);
}
