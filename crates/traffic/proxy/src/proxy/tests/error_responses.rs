use seedstorm_model::fault::request::RequestAction::{Error, ErrorAfter, LostReply};
use seedstorm_model::fault::request::RequestFault;

use super::faults::with_fault;
use super::*;

const HEAD: &str = "HTTP/1.1 503 Service Unavailable\r\nContent-Type: application/json\r\nContent-Length: 33\r\n\
                    Connection: close\r\n\r\n";

fn whole_error() -> String {
    format!(r#"{HEAD}{{"error":"injected by seedstorm"}}<end>"#)
}

#[test]
fn the_server_gets_no_byte_of_a_large_request_on_a_reused_connection() {
    with_fault(RequestFault { nth: 2, ..RequestFault::new(Error, "*") }, |net, [client, server]| {
        net.write(client, POST);
        net.write(server, CREATED);
        assert_eq!([client, server].map(|it| net.read(it)), [CREATED, POST]);
        net.write(client, format!("PUT /a HTTP/1.1\r\nContent-Length: 90001\r\n\r\n{}", "x".repeat(90_000)));
        assert_eq!(net.read(client), "");
        net.write(client, "x");
        assert_eq!([client, server].map(|it| net.read(it)), [&whole_error(), "<end>"]);
        assert!(net.notices().ends_with("asked 1, struck 1 and 0 idle, answered 1: 503"));
        net.close_both([client, server]);
    });
}

#[test]
fn a_long_response_is_replaced_and_a_pipelined_request_is_dropped() {
    with_fault(RequestFault::new(ErrorAfter, "POST /orders"), |net, [client, server]| {
        net.write(client, POST.repeat(2));
        assert_eq!([client, server].map(|it| net.read(it)), ["", POST]);
        net.write(server, format!("HTTP/1.1 200 OK\r\nContent-Length: 90000\r\n\r\n{}", "x".repeat(90_000)));
        assert_eq!([client, server].map(|it| net.read(it)), [&whole_error(), "<end>"]);
        net.close_both([client, server]);
    });
}

#[test]
fn a_client_that_expects_it_is_told_to_continue() {
    const START: &str = "PUT /a HTTP/1.1\r\nExpect: 100-continue\r\nTransfer-Encoding: chunked\r\n\r\n";
    on_each_network(|net| {
        for action in [Error, ErrorAfter] {
            net.add(RequestFault::new(action, "PUT"));
            let [client, server] = net.pair(API, DB);
            net.write(client, START);
            assert_eq!(net.read(client), "HTTP/1.1 100 Continue\r\n\r\n");
            net.write(client, "1\r\nx\r\n0\r\n\r\n");
            if action == ErrorAfter {
                net.write(server, "HTTP/1.1 100 Continue\r\n\r\n");
                assert_eq!([client, server].map(|it| net.read(it)), ["", &format!("{START}1\r\nx\r\n0\r\n\r\n")]);
                net.write(server, CREATED);
            }
            assert_eq!(net.read(client), whole_error());
            net.close_both([client, server]);
        }
    });
}

#[test]
fn a_server_with_half_a_head_is_reset_and_head_gets_no_body() {
    with_fault(RequestFault::new(Error, "*"), |net, [client, server]| {
        net.write(client, "HEAD /a HTTP/1.0\r\n");
        net.write(client, "\r\n");
        assert_eq!([client, server].map(|it| net.read(it)), [&format!("{HEAD}<end>"), "HEAD /a HTTP/1.0\r\n<reset>"]);
        net.close_both([client, server]);
    });
}

#[test]
fn a_loss_on_the_way_back_delays_the_error() {
    with_fault(RequestFault::new(Error, "*"), |net, [client, server]| {
        net.muted = Some(DB);
        net.write(client, POST);
        net.wait(300);
        net.muted = None;
        assert_eq!(net.read(client), "");
        net.wait(300);
        assert_eq!(net.read(client), whole_error());
        net.close_both([client, server]);
    });
}

#[test]
fn an_endless_response_is_replaced_but_a_missing_one_is_not() {
    on_each_network(|net| {
        net.add(RequestFault { times: Some(2), ..RequestFault::new(ErrorAfter, "*") });
        let [endless, missing] = [(); 2].map(|()| net.pair(API, DB));
        for [client, server] in [endless, missing] {
            net.write(client, POST);
            assert_eq!(net.read(server), POST);
        }
        net.write(endless[1], "HTTP/1.1 200 OK\r\n\r\ndata");
        net.close(missing[1]);
        assert_eq!([endless[0], missing[0]].map(|it| net.read(it)), [&whole_error(), "<end>"]);
        net.wait(1_000);
        assert_eq!(net.read(endless[1]), "<reset>");
        net.close_both([endless[0], missing[0]]);
    });
}

#[test]
fn other_protocols_get_no_error() {
    with_fault(RequestFault::new(Error, "*"), |net, [client, server]| {
        net.write(client, PUSH);
        assert_eq!((net.read(server), net.changes), (PUSH.to_owned(), 0));
        assert!(net.proxy.faults()[0].has_seen_other_protocol);
    });
}

#[test]
fn a_larger_share_strikes_a_superset() {
    let call = seedstorm_wire::Call::opaque(80);
    let seen = SeenCall {
        id: CallId(0),
        caller: API,
        callee: DB,
        call,
        origin: crate::Origin::Program,
        connection: 0,
        serves_request: false,
    };
    let struck = |share: &str, seed| -> BTreeSet<u32> {
        let fault = RequestFault { share: share.parse().ok(), ..RequestFault::new(LostReply, "data to port 80") };
        let mut aimed = faults::aimed(fault, seed);
        (0..10_000).filter(|_| aimed.count(&seen, Time::ZERO)).collect()
    };
    assert!((430..570).contains(&struck("5%", 1).len()) && struck("0%", 1).is_empty());
    assert!(struck("5%", 1).is_subset(&struck("1/3", 1)));
    assert_ne!(struck("5%", 1), struck("5%", 2));
}
