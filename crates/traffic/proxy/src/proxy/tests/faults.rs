use seedstorm_base::rng::Seed;
use seedstorm_model::fault::request::RequestAction::{Duplicate, LostReply, Outage, Silence};
use seedstorm_model::fault::request::RequestFault;
use seedstorm_model::fault::{Fault, FaultEntry, Target};

use super::*;

pub(super) fn aimed(fault: RequestFault, seed: u64) -> AimedFault {
    let kind = Fault::Request(fault);
    let entry = FaultEntry { id: "a".to_owned(), at: None, after: None, lasts: None, kind, who: Target::Any };
    AimedFault::new(0, &entry, entry.kind.request().unwrap(), [1..3, 0..3].map(NodeSet::range), Seed(seed))
}

impl Network {
    pub(super) fn add(&mut self, fault: RequestFault) {
        self.proxy.add_fault(aimed(fault, 0));
    }
}

/// Runs a test on each network, with this fault and with a connection from the API to the database.
pub(super) fn with_fault(fault: RequestFault, test: fn(&mut Network, [Socket; 2])) {
    on_each_network(|net| {
        net.add(fault.clone());
        let pair = net.pair(API, DB);
        test(net, pair);
    });
}

#[test]
fn a_fault_that_does_not_strike_changes_no_segment() {
    with_fault(RequestFault { nth: 2, ..RequestFault::new(LostReply, "RPUSH") }, |net, [client, server]| {
        for is_armed in [false, true] {
            net.proxy.set_armed(is_armed);
            net.write(client, PUSH);
            net.write(server, ":1\r\n");
        }
        net.write(client, PUSH);
        net.close(client);
        assert!(net.notices().ends_with("answered 1: OK with a write, asked 2, answered 2: no answer"));
        assert_eq!(net.changes, 0);
        net.assert_all_forgotten();
    });
}

#[test]
fn an_outage_resets_and_refuses_but_reports_the_writes_under_way() {
    on_each_network(|net| {
        net.add(RequestFault { nth: 2, ..RequestFault::new(Outage, "RPUSH jobs") });
        let [idle, busy, struck] = [(); 3].map(|()| net.pair(API, DB));
        net.write(busy[0], PUSH);
        net.write(struck[0], PUSH);
        assert_eq!(net.notices(), "asked 0, asked 1, struck 1 and 1 idle, answered 1: no answer");
        assert_eq!([idle[0], idle[1], struck[0], struck[1], busy[0]].map(|it| net.read(it)), ["<reset>"; 5]);
        assert_eq!(net.read(busy[1]), PUSH);
        net.write(busy[1], ":1\r\n");
        assert_eq!(net.notices(), "lost 0: OK with a write");
        net.proxy.prolong_outages(Time::MAX);
        net.wait(5_000);
        let refused = net.connect(API, DB);
        assert_eq!(net.read(refused), "<refused>");
        net.assert_all_forgotten();
        net.proxy.prolong_outages(net.now);
        assert_eq!(net.proxy.outage_ends(net.now), None);
        net.pair(API, DB);
    });
}

#[test]
fn a_spared_connection_is_reset_only_if_it_is_used() {
    on_each_network(|net| {
        net.add(RequestFault { spares_idle: true, times: Some(2), ..RequestFault::new(Outage, "RPUSH") });
        let [first, used, later, last] = [(); 4].map(|()| net.pair(API, DB));
        for (pair, pause) in [(first, 0), (used, 2_000), (later, 2_000), (last, 0)] {
            net.write(pair[0], PUSH);
            net.wait(pause);
        }
        assert_eq!([used[1], later[1], last[1]].map(|it| net.read(it)), ["<reset>", "<reset>", PUSH]);
    });
}

#[test]
fn no_byte_of_a_long_lost_reply_arrives() {
    on_each_network(|net| {
        let [client, server] = net.pair(API, DB);
        net.write(client, "*3\r\n$5\r\nBLPOP\r\n$4\r\njobs\r\n$1\r\n0\r\n");
        net.add(RequestFault::new(LostReply, "BLPOP"));
        net.write(server, format!("*2\r\n$4\r\njobs\r\n$90000\r\n{}\r\n", "x".repeat(90_000)));
        assert_eq!(net.read(client), "<reset>");
        assert_eq!(net.notices(), "asked 0, struck 0 and 0 idle, lost 0: OK");
        net.assert_all_forgotten();
    });
}

#[test]
fn silence_is_acknowledged_so_that_tcp_never_gives_up() {
    with_fault(RequestFault::new(Silence, "POST /orders"), |net, [client, server]| {
        net.write(client, POST);
        net.wait(2_000_000);
        assert_eq!(net.read(client), "");
        net.close(client);
        assert_eq!(net.read(server), "");
        assert_eq!(net.notices(), "asked 0, struck 0 and 0 idle, answered 0: no answer");
    });
}

#[test]
fn silence_acknowledges_the_body_that_follows_a_head() {
    with_fault(RequestFault::new(Silence, "POST /orders"), |net, [client, server]| {
        net.write(client, &POST[..POST.len() - 2]);
        net.write(client, "{}");
        net.wait(2_000_000);
        assert_eq!([client, server].map(|it| net.read(it)), ["", ""]);
    });
}

#[test]
fn an_http_request_is_duplicated_once_it_is_complete() {
    with_fault(RequestFault::new(Duplicate, "POST /orders"), |net, [client, server]| {
        net.write(client, &POST[..POST.len() - 2]);
        net.write(client, "{}");
        let copy = net.accept(DB).unwrap();
        for socket in [copy, server] {
            assert_eq!(net.read(socket), POST);
            net.write(socket, CREATED);
        }
        assert_eq!([client, copy].map(|it| net.read(it)), [CREATED, "<end>"]);
        [client, server, copy].into_iter().for_each(|it| net.close(it));
        net.assert_all_forgotten();
    });
}

#[test]
fn a_write_waits_until_the_copy_of_the_request_ends_or_blocks() {
    on_each_network(|net| {
        net.add(RequestFault { times: Some(2), ..RequestFault::new(Duplicate, "RPUSH") });
        let ([test, _], [client, server]) = (net.pair(TEST, API), net.pair(API, DB));
        net.write(test, POST);
        for blocks in [false, true] {
            net.write(client, PUSH);
            let copy = net.accept(API).unwrap();
            assert_eq!([copy, server].map(|it| net.read(it)), [POST, ""]);
            if blocks {
                net.wait(200);
            } else {
                net.write(copy, CREATED);
            }
            assert_eq!(net.read(server), PUSH);
            net.write(server, ":1\r\n");
            assert_eq!(net.read(client), ":1\r\n");
        }
    });
}

#[test]
fn bursts_of_an_unknown_protocol_are_calls() {
    with_fault(RequestFault { nth: 3, ..RequestFault::new(Outage, "data to port 80") }, |net, [client, server]| {
        for (socket, text) in [(client, "first, "), (client, "more, "), (server, "fine"), (client, "second")] {
            net.write(socket, text);
        }
        assert_eq!(net.notices(), "UnknownProtocol, asked 0, answered 0: OK, asked 1");
        net.wait(100);
        net.write(client, "third");
        assert_eq!(net.read(server), "first, more, second<reset>");
    });
}

#[test]
fn delayed_writes_arrive_late_or_when_the_delay_is_stopped() {
    const DELETE: &str = "Q\0\0\0\x12DELETE FROM a\0";
    const READY: &str = "Z\0\0\0\x05I";
    on_each_network(|net| {
        let [client, server] = net.pair(API, DB);
        net.proxy.delay_writes(2, Span::secs(1));
        net.write(client, "\0\0\0\x09\0\x03\0\0\0");
        assert_eq!(net.read(server).len(), 9);
        for is_stopped in [false, true] {
            net.write(server, READY);
            assert_eq!(net.read(client), READY);
            net.write(client, DELETE);
            net.wait(900);
            assert_eq!(net.read(server), "");
            if is_stopped {
                net.proxy.delay_writes(0, Span::ZERO);
            } else {
                net.wait(100);
            }
            assert_eq!(net.read(server), DELETE);
        }
    });
}

#[test]
fn calls_are_reported_and_matched_without_their_secrets() {
    with_fault(RequestFault::new(LostReply, "RPUSH #"), |net, [client, server]| {
        net.proxy.mask_shapes(Vec::new(), |shape| Some(shape.replace("jobs", "#")));
        net.write(client, PUSH);
        net.write(server, ":1\r\n");
        let notices = format!("{:?}", net.proxy.take_notices());
        assert!(notices.contains("Struck") && !notices.contains("jobs"), "{notices}");
    });
}

#[test]
fn a_flood_of_connections_is_refused_slowly_while_tests_are_stepped() {
    on_each_network(|net| {
        net.proxy.begin_stepping(NodeSet::range(0..1));
        net.add(RequestFault::new(Outage, "RPUSH"));
        let [client, _] = net.pair(API, DB);
        net.write(client, PUSH);
        let flood: Vec<_> = (0..60).map(|_| net.connect(API, DB)).collect();
        assert_eq!([flood[0], flood[59]].map(|it| net.read(it)), ["<refused>", ""]);
        net.wait(900);
        assert_eq!(net.read(flood[59]), "<refused>");
        net.assert_all_forgotten();
    });
}
