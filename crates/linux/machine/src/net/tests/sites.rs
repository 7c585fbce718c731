//! Both sides of an exchange name their calls by the port of the server.

use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};

use seedstorm_model::process::site::{Call, Site};

use super::*;

const PASSIVE: c_int = FIRST_DESCRIPTOR + 10;
const ACTIVE: c_int = FIRST_DESCRIPTOR + 11;

fn assert_port(sockets: &Sockets, fd: c_int, to: Option<SocketAddr>, port: u16) {
    let site = sockets.site(fd, Call::Send, b"GET /", to).unwrap();
    assert_eq!(site.target, Site::on_socket(Call::Send, port, b"GET").target);
}

#[test]
fn a_connection_has_the_port_that_accepted_it() {
    let routes = [
        (0, Family::V4, address_of(NodeId(1), 0).ip()),
        (0, Family::V6, address6_of(NodeId(1)).into()),
        (1, Family::V4, Ipv4Addr::LOCALHOST.into()),
        (1, Family::V6, Ipv6Addr::LOCALHOST.into()),
    ];
    for (client, family, ip) in routes {
        for (server_port, client_port) in [(8080, 0), (50_051, 0), (2049, 700), (0, 700), (0, 0)] {
            let mut network = Network::new(1);
            network.nodes[client].open(ACTIVE, family, true, false);
            network.nodes[client].bind(ACTIVE, client_port).unwrap();
            network.nodes[1].open(PASSIVE, family, true, false);
            network.nodes[1].bind(PASSIVE, server_port).unwrap();
            network.nodes[1].listen(PASSIVE, 8).unwrap();
            let port = network.nodes[1].address(PASSIVE, false).unwrap().port();
            assert!(network.nodes[client].connect(ACTIVE, (ip, port).into(), NodeId(1), 7).is_err());
            assert_port(&network.nodes[client], ACTIVE, None, port);
            network.run(SECOND);
            network.nodes[1].accept(PASSIVE, SERVER, false).unwrap();
            assert_port(&network.nodes[client], ACTIVE, None, port);
            assert_port(&network.nodes[1], PASSIVE, None, port);
            assert_port(&network.nodes[1], SERVER, None, port);
        }
    }
}

#[test]
fn a_refused_connection_keeps_the_port_of_the_server() {
    let mut network = Network::new(1);
    network.connect(81);
    network.run(SECOND);
    assert_port(&network.nodes[0], CLIENT, None, 81);
}

#[test]
fn datagrams_have_the_port_of_the_side_that_answers() {
    for (server_port, client_port, connects) in
        [(53, 0, false), (50_051, 0, false), (50_051, 0, true), (2049, 700, true), (0, 700, true)]
    {
        let mut network = Network::new(1);
        for (node, fd, port) in [(0, ACTIVE, client_port), (1, PASSIVE, server_port)] {
            network.nodes[node].open(fd, Family::V4, false, false);
            network.nodes[node].bind(fd, port).unwrap();
        }
        let port = network.nodes[1].address(PASSIVE, false).unwrap().port();
        let server = address_of(NodeId(1), port);
        if connects {
            network.nodes[0].connect(ACTIVE, server, NodeId(1), 7).unwrap();
        }
        let to = (!connects).then_some(server);
        assert_port(&network.nodes[0], ACTIVE, to, port);
        network.nodes[0].send_to(ACTIVE, b"ping", to).unwrap();
        network.run(SECOND);
        assert_port(&network.nodes[0], ACTIVE, None, port);
        let (_, client) = network.nodes[1].read(PASSIVE, &mut [0; 4], false).unwrap();
        assert_port(&network.nodes[1], PASSIVE, client, port);
        // Some servers, such as `nc -u -l`, connect to their first client.
        network.nodes[1].connect(PASSIVE, client.unwrap(), NodeId(0), 8).unwrap();
        assert_port(&network.nodes[1], PASSIVE, None, port);
    }
}

#[test]
fn a_member_of_a_gossip_protocol_keeps_its_own_port() {
    let mut network = Network::new(1);
    network.nodes[0].open(ACTIVE, Family::V4, false, false);
    network.nodes[0].bind(ACTIVE, 7002).unwrap();
    let to = Some(address_of(NodeId(1), 7001));
    network.nodes[0].send_to(ACTIVE, b"ping", to).unwrap();
    assert_port(&network.nodes[0], ACTIVE, to, 7002);
}

#[test]
fn a_udp_socket_remembers_the_port_that_it_was_named_by() {
    let mut network = Network::new(1);
    let (sockets, server) = (&mut network.nodes[0], address_of(NodeId(1), 50_051));
    let former_port = |sockets: &Sockets| sockets.site(ACTIVE, Call::Send, b"", Some(server)).unwrap().former_port;
    sockets.open(ACTIVE, Family::V4, false, false);
    assert_eq!(former_port(sockets), Some(0));
    sockets.bind(ACTIVE, 700).unwrap();
    sockets.connect(ACTIVE, server, NodeId(1), 7).unwrap();
    assert_eq!(former_port(sockets), Some(700));
}
