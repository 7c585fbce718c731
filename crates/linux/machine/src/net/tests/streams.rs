//! How data is cut into segments and when it leaves, and how connections end because of faults.

use libc::{EHOSTUNREACH, IPPROTO_TCP, SO_REUSEADDR, TCP_CORK, TCP_NODELAY};
use seedstorm_base::rng::Ratio;
use seedstorm_model::process::os::Conditions;

use super::*;

const MILLISECOND: u64 = 1_000_000;

fn is_data(segment: &Segment) -> bool {
    matches!(segment, Segment::Data { .. })
}

impl Network {
    /// The lengths of all segments with data.
    pub(super) fn lengths(&self) -> Vec<usize> {
        let length = |(_, segment): &(u64, Segment)| match segment {
            Segment::Data { bytes, .. } if !bytes.0.is_empty() => Some(bytes.0.len()),
            _ => None,
        };
        self.sent.iter().filter_map(length).collect()
    }

    /// Binds port 80 of the second node again.
    fn bind_again(&mut self, reuses: bool) -> Result<(), c_int> {
        let _ = self.nodes[1].close(LISTENER);
        self.nodes[1].open(LISTENER, Family::V4, true, false);
        self.nodes[1].set_option(LISTENER, (SOL_SOCKET, SO_REUSEADDR), &i32::from(reuses).to_ne_bytes()).unwrap();
        self.nodes[1].bind(LISTENER, 80).map(|_| ())
    }
}

#[test]
fn a_large_write_arrives_in_packets() {
    let mut network = Network::connected(1);
    network.write(0, &[0; 12_000]).unwrap();
    network.run(SECOND);
    let lengths = network.lengths();
    assert!([1_448, 2_896].contains(&lengths[0]) && lengths.iter().sum::<usize>() == 12_000, "{lengths:?}");
}

#[test]
fn a_second_small_write_waits_for_a_delayed_acknowledgement_unless_nagle_is_off() {
    for has_no_delay in [false, true] {
        let mut network = Network::connected(1);
        network.set(0, (IPPROTO_TCP, TCP_NODELAY), has_no_delay.into());
        network.write(0, b"request").unwrap();
        network.run(22 * MILLISECOND);
        network.write(1, b"quick response").unwrap();
        network.run(SECOND);
        network.write(0, b"header").unwrap();
        network.write(0, b"body").unwrap();
        network.run(SECOND);
        let [_, _, header, body] = network.times(is_data)[..] else { panic!("{:?}", network.sent) };
        assert!(if has_no_delay { body == header } else { body - header > 40 * MILLISECOND }, "{header} {body}");
    }
}

#[test]
fn corked_data_waits_for_200_ms() {
    let mut network = Network::connected(1);
    network.set(0, (IPPROTO_TCP, TCP_CORK), 1);
    network.write(0, b"one").unwrap();
    network.write(0, b"two").unwrap();
    network.run(190 * MILLISECOND);
    assert!(network.lengths().is_empty());
    network.run(SECOND);
    assert_eq!(network.lengths(), [6]);
}

#[test]
fn a_gap_is_filled_before_the_retransmission_timeout() {
    let mut network = Network::connected(1);
    network.write(0, &[0; 12_000]).unwrap();
    network.collect();
    network.flying.remove(0);
    network.run(150 * MILLISECOND);
    assert_eq!(network.read(1, 20_000).map(|data| data.len()), Ok(12_000));
}

#[test]
fn the_side_that_closes_first_holds_its_port_for_a_minute() {
    for first in [0, 1] {
        let mut network = Network::connected(1);
        for node in [first, 1 - first] {
            network.close(node);
            network.run(SECOND);
        }
        assert_eq!(network.bind_again(false), if first == 1 { Err(EADDRINUSE) } else { Ok(()) });
        network.run(60 * SECOND);
        assert_eq!(network.bind_again(false), Ok(()));
    }
}

#[test]
fn a_held_port_is_free_if_both_listeners_have_so_reuseaddr() {
    for (before, after) in [(true, true), (true, false), (false, true)] {
        let mut network = Network::new(1);
        network.bind_again(before).unwrap();
        network.nodes[1].listen(LISTENER, 8).unwrap();
        network.connect(80);
        network.run(SECOND);
        assert!(network.nodes[1].accept(LISTENER, SERVER, false).is_ok());
        assert_eq!(network.bind_again(after).is_ok(), before && after);
    }
}

#[test]
fn an_address_that_a_machine_has_left_is_unreachable_after_three_seconds() {
    let (mut network, mut conditions) = (Network::new(1), Conditions::default());
    conditions.moves.add(NodeId(1));
    network.nodes.iter_mut().for_each(|node| node.begin_turn(0, &conditions));
    network.connect(80);
    network.run(2 * SECOND);
    assert_eq!(network.nodes[0].take_error(CLIENT), Ok(0));
    network.run(2 * SECOND);
    assert_eq!(network.nodes[0].take_error(CLIENT), Ok(EHOSTUNREACH));
}

#[test]
fn a_reset_that_overtakes_an_answer_does_not_destroy_it() {
    for random in 0..20 {
        let mut network = Network::connected(random);
        // A round trip takes longer than segments differ.
        network.delay = SECOND / 50;
        network.write(0, b"unread").unwrap();
        network.run(SECOND);
        network.write(1, b"answer").unwrap();
        network.close(1);
        network.run(SECOND);
        assert_eq!([network.read(0, 9), network.read(0, 9)], [Ok(b"answer".to_vec()), Err(Some(ECONNRESET))]);
    }
}

#[test]
fn a_reset_is_noticed_at_once_and_a_silent_one_only_by_a_timeout() {
    for (silent, error) in [(false, ECONNRESET), (true, ETIMEDOUT)] {
        let mut network = Network::connected(1);
        let all = [NodeId(0), NodeId(1)].into_iter().collect();
        assert!(network.nodes.iter_mut().all(|node| node.reset(&all, silent, Ratio::ALWAYS, 0)));
        if silent {
            network.write(0, b"lost").unwrap();
            network.run(1_000 * SECOND);
            assert_eq!(network.read(1, 9), Err(None));
        }
        assert_eq!(network.read(0, 9), Err(Some(error)));
    }
}
