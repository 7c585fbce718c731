//! Two nodes with a bad network between them.

mod patience;
mod sites;
mod streams;

use libc::{
    EADDRINUSE, ECONNREFUSED, ECONNRESET, EINPROGRESS, EMSGSIZE, EPIPE, ETIMEDOUT, IPPROTO_IPV6, IPV6_V6ONLY, SHUT_WR,
    SO_RCVBUF, SO_REUSEPORT, SO_SNDBUF, SOL_SOCKET,
};
use proptest::prelude::*;

use super::*;

const SECOND: u64 = 1_000_000_000;

/// Sockets on both nodes. The first connects to the second.
const CLIENT: c_int = FIRST_DESCRIPTOR;
const LISTENER: c_int = FIRST_DESCRIPTOR + 1;
const SERVER: c_int = FIRST_DESCRIPTOR + 2;

struct Network {
    nodes: [Sockets; 2],
    now: u64,
    /// Arrival, the nodes that a message goes from and to, and the message.
    flying: Vec<(u64, [usize; 2], Segment)>,
    /// All that was sent, with its time.
    sent: Vec<(u64, Segment)>,
    /// The least that a message takes.
    delay: u64,
    random: u64,
    /// How many of ten messages are lost, and how many are duplicated.
    lost: u64,
    duplicated: u64,
}

impl Network {
    fn new(random: u64) -> Self {
        let nodes = [0, 1].map(|node| Sockets::new(NodeId(node), 2));
        let mut it = Self {
            nodes,
            now: 0,
            flying: Vec::new(),
            sent: Vec::new(),
            delay: 1_000_000,
            random,
            lost: 0,
            duplicated: 0,
        };
        it.nodes[1].open(LISTENER, Family::V4, true, false);
        it.nodes[1].bind(LISTENER, 80).unwrap();
        it.nodes[1].listen(LISTENER, 8).unwrap();
        it.nodes[0].open(CLIENT, Family::V4, true, false);
        it
    }

    fn connected(random: u64) -> Self {
        let mut it = Self::new(random);
        it.connect(80);
        it.run(SECOND);
        assert!(it.nodes[1].accept(LISTENER, SERVER, false).is_ok());
        it
    }

    fn connect(&mut self, port: u16) {
        let to = address_of(NodeId(1), port);
        let Err(Failure::Error(EINPROGRESS)) = self.nodes[0].connect(CLIENT, to, NodeId(1), 7) else { panic!() };
    }

    fn draw(&mut self, below: u64) -> u64 {
        self.random = self.random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.random >> 33) % below
    }

    fn collect(&mut self) {
        for node in 0..2 {
            for (to, segment) in self.nodes[node].take_sent() {
                self.sent.push((self.now, segment.clone()));
                let copies = if self.draw(10) < self.lost { 0 } else { 1 + u64::from(self.draw(10) < self.duplicated) };
                for _ in 0..copies {
                    let at = self.now + self.delay + self.draw(20_000_000);
                    self.flying.push((at, [node, to.index()], segment.clone()));
                }
            }
        }
    }

    /// Lets this time pass.
    fn run(&mut self, nanoseconds: u64) {
        let end = self.now + nanoseconds;
        loop {
            self.collect();
            let arrival = self.flying.iter().map(|(at, ..)| *at).min();
            let resend = self.nodes.iter().filter_map(Sockets::resend_at).min();
            let Some(next) = arrival.into_iter().chain(resend).min().filter(|&at| at <= end) else { break };
            self.now = self.now.max(next);
            self.nodes.iter_mut().for_each(|node| node.now = self.now);
            match self.flying.iter().position(|(at, ..)| *at == next) {
                Some(place) => {
                    let (_, [from, to], segment) = self.flying.swap_remove(place);
                    let drawn = self.draw(1 << 30);
                    self.nodes[to].receive(NodeId(from as u32), segment, || drawn);
                }
                None => self.nodes.iter_mut().for_each(Sockets::resend),
            }
        }
        self.now = end;
        self.nodes.iter_mut().for_each(|node| node.now = end);
    }

    fn write(&mut self, node: usize, data: &[u8]) -> Result<usize, Option<c_int>> {
        or_errno(self.nodes[node].write([CLIENT, SERVER][node], data))
    }

    fn read(&mut self, node: usize, length: usize) -> Result<Vec<u8>, Option<c_int>> {
        let mut data = vec![0; length];
        let (length, _) = or_errno(self.nodes[node].read([CLIENT, SERVER][node], &mut data, false))?;
        data.truncate(length);
        Ok(data)
    }

    fn set(&mut self, node: usize, option: (c_int, c_int), value: c_int) {
        self.nodes[node].set_option([CLIENT, SERVER][node], option, &value.to_ne_bytes()).unwrap();
    }

    /// When segments were sent that fit.
    fn times(&self, fits: impl Fn(&Segment) -> bool) -> Vec<u64> {
        self.sent.iter().filter(|(_, segment)| fits(segment)).map(|(at, _)| *at).collect()
    }

    fn close(&mut self, node: usize) {
        self.nodes[node].close([CLIENT, SERVER][node]).unwrap();
    }

    fn connections(&self) -> [usize; 2] {
        self.nodes.each_ref().map(|node| node.connections.len())
    }
}

/// `None` stands for a call that would have to wait.
fn or_errno<T>(answer: Answer<T>) -> Result<T, Option<c_int>> {
    answer.map_err(|failure| match failure {
        Failure::Wait => None,
        Failure::Error(error) => Some(error),
    })
}

#[derive(Clone, Debug)]
enum Step {
    Write(usize, usize),
    Read(usize, usize),
    Wait(u64),
    /// The number of ten messages that are lost from now on.
    Lose(u64),
    /// How much a node keeps from now on, in both directions.
    Limit(usize, c_int),
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let step = prop_oneof![
        (0..2_usize, 1..40_000_usize).prop_map(|(node, length)| Step::Write(node, length)),
        (0..2_usize, 1..50_000_usize).prop_map(|(node, length)| Step::Read(node, length)),
        (0..3 * SECOND).prop_map(Step::Wait),
        (0..=10_u64).prop_map(Step::Lose),
        (0..2_usize, 0..100_000).prop_map(|(node, bytes)| Step::Limit(node, bytes)),
    ];
    prop::collection::vec(step, 0..60)
}

proptest! {
    /// Whatever is lost, duplicated, late and cut: after a heal, every byte has arrived once and in order, and nothing
    /// is left after both sides have closed.
    #[test]
    fn a_stream_is_a_queue(steps in steps(), random: u64, duplicated in 0..5_u64) {
        let mut network = Network::connected(random);
        network.duplicated = duplicated;
        let mut written: [Vec<u8>; 2] = Default::default();
        let mut read: [Vec<u8>; 2] = Default::default();
        for step in steps {
            match step {
                Step::Write(node, length) => {
                    let data: Vec<u8> = (0..length).map(|n| (written[node].len() + n) as u8).collect();
                    let taken = network.write(node, &data).unwrap_or(0);
                    written[node].extend(&data[..taken]);
                }
                Step::Read(node, length) => read[node].extend(network.read(node, length).unwrap_or_default()),
                Step::Wait(time) => network.run(time),
                Step::Lose(lost) => network.lost = lost,
                Step::Limit(node, bytes) => {
                    network.set(node, (SOL_SOCKET, SO_RCVBUF), bytes);
                    network.set(node, (SOL_SOCKET, SO_SNDBUF), bytes);
                }
            }
        }
        network.lost = 0;
        for (node, fd) in [CLIENT, SERVER].into_iter().enumerate() {
            network.nodes[node].shutdown(fd, SHUT_WR).unwrap();
        }
        let mut ended = [false; 2];
        while ended != [true; 2] {
            network.run(SECOND);
            for node in 0..2 {
                match network.read(node, 1 << 20) {
                    Ok(data) if data.is_empty() => ended[node] = true,
                    Ok(data) => read[node].extend(data),
                    Err(error) => prop_assert_eq!(error, None),
                }
            }
            prop_assert!(network.now < 10_000 * SECOND);
        }
        prop_assert!(read[1] == written[0] && read[0] == written[1]);
        network.close(0);
        network.close(1);
        network.run(400 * SECOND);
        prop_assert_eq!(network.connections(), [0, 0]);
    }
}

#[test]
fn a_half_closed_connection_still_carries_data_the_other_way() {
    let mut network = Network::connected(1);
    network.write(0, b"question").unwrap();
    network.nodes[0].shutdown(CLIENT, SHUT_WR).unwrap();
    network.run(SECOND);
    assert_eq!(network.read(1, 100), Ok(b"question".to_vec()));
    assert_eq!(network.read(1, 100), Ok(Vec::new()));
    network.write(1, b"answer").unwrap();
    network.run(SECOND);
    assert_eq!(network.read(0, 100), Ok(b"answer".to_vec()));
    assert_eq!(network.write(0, b"more"), Err(Some(EPIPE)));
}

#[test]
fn closing_without_reading_breaks_the_connection() {
    let mut network = Network::connected(1);
    network.write(0, b"lost").unwrap();
    network.run(SECOND);
    network.close(1);
    network.run(SECOND);
    assert_eq!(network.read(0, 100), Err(Some(ECONNRESET)));
    assert_eq!(network.read(0, 100), Ok(Vec::new()));
    assert_eq!(network.write(0, b"more"), Err(Some(EPIPE)));
    network.close(0);
    network.run(SECOND);
    assert_eq!(network.connections(), [0, 0]);
}

#[test]
fn both_sides_may_close_at_once() {
    let mut network = Network::connected(1);
    network.close(0);
    network.close(1);
    network.run(SECOND);
    assert_eq!(network.connections(), [0, 0]);
}

#[test]
fn a_port_without_listener_refuses() {
    let mut network = Network::new(1);
    network.connect(81);
    network.run(SECOND);
    assert_eq!(network.nodes[0].take_error(CLIENT), Ok(ECONNREFUSED));
}

#[test]
fn a_listener_that_closes_breaks_the_connections_that_wait() {
    let mut network = Network::new(1);
    network.connect(80);
    network.run(SECOND);
    network.nodes[1].close(LISTENER).unwrap();
    network.run(SECOND);
    assert_eq!(network.read(0, 100), Err(Some(ECONNRESET)));
    network.nodes[0].close(CLIENT).unwrap();
    network.run(SECOND);
    assert_eq!(network.connections(), [0, 0]);
}

#[test]
fn a_connection_that_is_given_up_leaves_nothing() {
    let mut network = Network::new(1);
    network.connect(80);
    network.nodes[0].close(CLIENT).unwrap();
    network.run(SECOND);
    assert!(network.nodes[1].accept(LISTENER, SERVER, false).is_err());
    assert_eq!(network.connections(), [0, 0]);
}

#[test]
fn late_copies_do_not_open_a_connection_again() {
    let mut network = Network::connected(1);
    network.write(0, b"once").unwrap();
    network.collect();
    let copies: Vec<Segment> = network.flying.iter().map(|(.., segment)| segment.clone()).collect();
    network.run(SECOND);
    assert_eq!(network.read(1, 100), Ok(b"once".to_vec()));
    network.close(0);
    network.close(1);
    network.run(SECOND);
    let link = Link { connection: 7, token: 0, is_back: false };
    let open = Segment::Open { link, ports: [32_768, 80], way: Way::Network, progress: Progress::default() };
    for segment in std::iter::once(open).chain(copies) {
        network.flying.push((network.now + 1, [0, 1], segment));
    }
    network.run(SECOND);
    assert!(network.nodes[1].accept(LISTENER, SERVER, false).is_err());
    assert_eq!(network.connections(), [0, 0]);
}

#[test]
fn epoll_is_told_each_change_once() {
    let mut network = Network::connected(1);
    let events = |network: &mut Network| network.nodes[1].next_event().map(|(events, _)| events as c_int);
    network.nodes[1].watch(SERVER, Some(((EPOLLIN | EPOLLOUT | EPOLLRDHUP) as u32, 5))).unwrap();
    assert_eq!(events(&mut network), Some(EPOLLOUT));
    assert_eq!(events(&mut network), None);
    network.write(0, b"one").unwrap();
    network.run(SECOND);
    assert_eq!(events(&mut network), Some(EPOLLIN | EPOLLOUT));
    assert_eq!(network.read(1, 100), Ok(b"one".to_vec()));
    assert!(!network.nodes[1].has_events());
    network.write(0, b"two").unwrap();
    network.run(SECOND);
    assert_eq!(events(&mut network), Some(EPOLLIN | EPOLLOUT));
    network.close(0);
    network.run(SECOND);
    assert_eq!(events(&mut network), Some(EPOLLIN | EPOLLOUT | EPOLLRDHUP));
    assert_eq!(events(&mut network), None);
}

#[test]
fn datagrams_arrive_whole_or_not_at_all() {
    let mut network = Network::new(1);
    let [from, to] = [CLIENT + 10, CLIENT + 11];
    network.nodes[0].open(from, Family::V4, false, false);
    network.nodes[1].open(to, Family::V4, false, false);
    network.nodes[1].bind(to, 53).unwrap();
    let (known, unknown) = (address_of(NodeId(1), 53), address_of(NodeId(1), 54));
    let mut send = |data: &[u8], to| or_errno(network.nodes[0].send_to(from, data, Some(to)));
    assert_eq!(send(b"ping", known), Ok(4));
    assert_eq!(send(b"lost", unknown), Ok(4));
    assert_eq!(send(&vec![0; 70_000], known), Err(Some(EMSGSIZE)));
    network.run(SECOND);
    let mut into = [0; 3];
    let (length, sender) = or_errno(network.nodes[1].read(to, &mut into, false)).unwrap();
    assert_eq!((length, &into, sender), (3, b"pin", Some(address_of(NodeId(0), 32_768))));
    assert_eq!(or_errno(network.nodes[1].read(to, &mut into, false)), Err(None));
}

#[test]
fn a_datagram_to_a_closed_port_is_an_error_for_a_connected_socket() {
    let mut network = Network::new(1);
    let [connected, free] = [CLIENT + 10, CLIENT + 11];
    let closed = address_of(NodeId(1), 54);
    for fd in [connected, free] {
        network.nodes[0].open(fd, Family::V4, false, false);
    }
    network.nodes[0].connect(connected, closed, NodeId(1), 0).unwrap();
    network.nodes[0].write(connected, b"ping").unwrap();
    network.nodes[0].send_to(free, b"ping", Some(closed)).unwrap();
    network.run(SECOND);
    assert_eq!(or_errno(network.nodes[0].read(connected, &mut [0; 9], false)), Err(Some(ECONNREFUSED)));
    assert_eq!(or_errno(network.nodes[0].read(free, &mut [0; 9], false)), Err(None));
}

#[test]
fn a_listener_on_the_loopback_interface_is_for_its_own_node() {
    let mut network = Network::new(1);
    let [listener, client, server] = [LISTENER + 10, LISTENER + 11, LISTENER + 12];
    let local = "127.0.0.1:81".parse().unwrap();
    network.nodes[1].open(listener, Family::V4, true, false);
    network.nodes[1].bind_at(listener, local).unwrap();
    network.nodes[1].listen(listener, 8).unwrap();
    network.nodes[1].open(client, Family::V4, true, false);
    let _ = network.nodes[1].connect(client, local, NodeId(1), 8);
    network.connect(81);
    network.run(SECOND);
    assert_eq!(network.nodes[0].take_error(CLIENT), Ok(ECONNREFUSED));
    let peer = or_errno(network.nodes[1].accept(listener, server, false)).unwrap();
    assert!(peer.ip().is_loopback());
    assert_eq!(network.nodes[1].address(client, true), Ok(local));
}

#[test]
fn a_port_is_shared_by_those_who_agree_and_by_ipv4_with_ipv6() {
    let mut network = Network::new(1);
    let node = &mut network.nodes[1];
    let mut open = |fd, family, options: &[(c_int, c_int)]| {
        node.open(fd, family, true, false);
        for &option in options {
            node.set_option(fd, option, &1_i32.to_ne_bytes()).unwrap();
        }
        let any = if family == Family::V4 { "0.0.0.0:81" } else { "[::]:81" };
        node.bind_at(fd, any.parse().unwrap())?;
        node.listen(fd, 99)
    };
    let (shared, only_v6) = ((SOL_SOCKET, SO_REUSEPORT), (IPPROTO_IPV6, IPV6_V6ONLY));
    let [first, second] = [LISTENER + 10, LISTENER + 11];
    assert_eq!(open(first, Family::V4, &[shared]), Ok(()));
    assert_eq!(open(second, Family::V4, &[shared]), Ok(()));
    assert_eq!(open(LISTENER + 12, Family::V4, &[]), Err(EADDRINUSE));
    assert_eq!(open(LISTENER + 13, Family::V6, &[]), Err(EADDRINUSE));
    assert_eq!(open(LISTENER + 14, Family::V6, &[only_v6]), Ok(()));
    for number in 0..40 {
        let fd = CLIENT + 10 + number;
        network.nodes[0].open(fd, Family::V4, true, false);
        let _ = network.nodes[0].connect(fd, address_of(NodeId(1), 81), NodeId(1), number as u64);
    }
    network.run(SECOND);
    let taken = [(first, 1_000), (second, 2_000)].map(|(listener, free)| {
        (LISTENER + free..).take_while(|&fd| network.nodes[1].accept(listener, fd, false).is_ok()).count()
    });
    assert_eq!(taken, [20, 20]);
}
