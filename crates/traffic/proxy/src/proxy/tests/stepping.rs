use super::*;

const FIVE_MINUTES: u64 = 300_000;

impl Network {
    /// Sends a request of the test on a new connection.
    fn request(&mut self, text: &str) -> Socket {
        self.proxy.begin_stepping(NodeSet::range(0..1));
        let client = self.connect(TEST, API);
        self.write(client, text);
        client
    }

    /// Admits a request, and checks that it arrives on a new connection.
    #[track_caller]
    fn admit(&mut self, id: u64, request: &str) -> Socket {
        self.proxy.admit(CallId(id), self.now);
        let server = self.accept(API).unwrap();
        assert_eq!(self.read(server), request);
        server
    }

    /// Releases a response, and returns what the client gets only then.
    #[track_caller]
    fn release(&mut self, id: u64, client: Socket) -> String {
        assert_eq!(self.read(client), "");
        self.proxy.release(CallId(id), self.now);
        self.read(client)
    }
}

#[test]
fn a_response_arrives_although_the_reset_for_an_unread_request_overtakes_it() {
    on_each_network(|net| {
        let client = net.request(POST);
        net.proxy.admit(CallId(0), net.now);
        let (_, server) = net.accept(API).unwrap();
        net.wait(2);
        net.machines[API.index()].write(server, CREATED.as_bytes()).unwrap();
        net.machines[API.index()].close(server).unwrap();
        net.collect();
        for (at, _, segment) in &mut net.flying {
            *at = net.now + Span::us(if matches!(segment, Segment::Reset { .. }) { 50 } else { 60 });
        }
        assert!(net.release(0, client).starts_with(CREATED));
    });
}

#[test]
fn the_server_sees_nothing_of_waiting_and_unused_connections() {
    on_each_network(|net| {
        let (client, _unused) = (net.request(POST), net.request(""));
        net.wait(FIVE_MINUTES);
        assert_eq!(net.accept(API), None);
        let server = net.admit(0, POST);
        net.write(server, CREATED);
        assert_eq!(net.notices(), "waiting 0, asked 0, answered 0: 201");
        assert_eq!(net.release(0, client), CREATED);
        assert_eq!(net.accept(API), None);
    });
}

#[test]
fn an_older_connection_makes_room_and_is_reopened() {
    on_each_network(|net| {
        let [client, server] = net.pair(TEST, API);
        net.request(POST);
        net.admit(0, POST);
        assert_eq!(net.read(server), "<end>");
        net.write(client, POST);
        let server = net.admit(1, POST);
        net.write(server, CREATED);
        assert_eq!(net.release(1, client), CREATED);
    });
}

#[test]
fn the_close_of_an_idle_connection_is_hidden_during_a_hold() {
    on_each_network(|net| {
        let client = net.request("");
        for (id, last_words) in [(0, ""), (1, "HTTP/1.1 408 Timeout\r\n\r\n"), (2, "")] {
            net.write(client, POST);
            let server = net.admit(id, POST);
            net.write(server, CREATED);
            net.wait(5_000);
            net.write(server, last_words);
            net.close(server);
            net.wait(FIVE_MINUTES);
            assert_eq!(net.release(id, client), CREATED);
        }
        net.wait(5_100);
        assert_eq!(net.read(client), "<end>");
        net.close(client);
        net.assert_all_forgotten();
    });
}

#[test]
fn a_restart_is_hidden_and_so_is_a_close_that_crosses_the_next_request() {
    on_each_network(|net| {
        let client = net.request(POST);
        let server = net.admit(0, POST);
        net.write(server, CREATED);
        net.close(server);
        net.proxy.on_down(API);
        assert_eq!(net.release(0, client), CREATED);
        net.wait(1_000);
        net.write(client, POST);
        let server = net.admit(1, POST);
        net.write(server, CREATED);
        assert_eq!(net.release(1, client), CREATED);
        net.write(client, POST);
        net.machines[API.index()].close(server.1).unwrap();
        net.admit(2, POST);
    });
}

#[test]
fn a_close_that_belongs_to_the_response_follows_it() {
    on_each_network(|net| {
        let responses =
            ["HTTP/1.0 204 \r\n\r\n", "HTTP/1.1 204 \r\nConnection: Close\r\n\r\n", "HTTP/1.1 200 \r\n\r\na", ""];
        for (id, response) in (0..).zip(responses) {
            let client = net.request(POST);
            let server = net.admit(id, POST);
            net.write(server, response);
            net.close(server);
            net.proxy.on_down(API);
            net.wait(FIVE_MINUTES);
            assert!(net.notices().ends_with(response.get(9..12).unwrap_or("no answer")));
            assert_eq!(net.release(id, client), format!("{response}<end>"));
            net.close(client);
        }
        net.assert_all_forgotten();
    });
}

#[test]
fn a_refusal_at_admission_is_seen_at_the_release() {
    on_each_network(|net| {
        let client = net.request(POST);
        net.close((API, LISTENER));
        net.proxy.admit(CallId(0), net.now);
        assert_eq!(net.release(0, client), "<reset>");
        net.connect(TEST, API);
        assert!(net.notices().starts_with("waiting 0, asked 0, answered 0: no answer, Refused"));
        net.assert_all_forgotten();
    });
}

#[test]
fn a_large_body_follows_100_continue_and_can_be_resent() {
    const HEAD: &str = "PUT /a HTTP/1.1\r\nExpect: 100-continue\r\nContent-Length: 500000\r\n\r\n";
    const CONTINUE: &str = "HTTP/1.1 100 Continue\r\n\r\n";
    on_each_network(|net| {
        let (client, body) = (net.request(HEAD), "x".repeat(500_000));
        net.wait(50);
        let server = net.admit(0, HEAD);
        net.write(server, CONTINUE);
        assert_eq!(net.read(client), CONTINUE);
        net.write(client, &body);
        assert!(net.read(server) == body);
        net.write(server, CREATED);
        let id = net.proxy.resend(CallId(0), net.now).unwrap();
        let copy = net.accept(API).unwrap();
        assert!(net.read(copy) == format!("{HEAD}{body}"));
        net.proxy.abandon(id, net.now);
        assert_eq!(net.read(copy), "<reset>");
        assert_eq!(net.notices(), "waiting 0, asked 0, answered 0: 201, asked 1, answered 1: no answer");
        assert_eq!(net.release(0, client), CREATED);
    });
}

#[test]
fn streams_and_upgrades_pass_after_the_release() {
    on_each_network(|net| {
        for (id, head) in [(0, "HTTP/1.1 200 OK\r\n\r\n"), (1, "HTTP/1.1 101 Switching\r\n\r\n")] {
            let client = net.request(POST);
            let server = net.admit(id, POST);
            net.write(server, head);
            assert_eq!(net.release(id, client), head);
            net.write(server, "down");
            assert_eq!(net.read(client), "down");
            if id == 1 {
                net.write(client, "up");
                assert_eq!(net.read(server), "up");
            }
        }
    });
}

#[test]
fn pipelined_requests_are_admitted_one_by_one() {
    on_each_network(|net| {
        let client = net.request(&POST.repeat(2));
        let server = net.admit(0, POST);
        net.write(server, CREATED);
        assert_eq!(net.release(0, client), CREATED);
        net.proxy.admit(CallId(1), net.now);
        assert_eq!(net.read(server), POST);
        net.proxy.abandon(CallId(1), net.now);
        assert_eq!([client, server].map(|it| net.read(it)), ["<reset>"; 2]);
        net.assert_all_forgotten();
    });
}

#[test]
fn a_waiting_request_ends_when_its_client_gives_up() {
    on_each_network(|net| {
        let client = net.request(POST);
        net.wait(1_000);
        net.close(client);
        assert_eq!(net.notices(), "waiting 0, answered 0: no answer");
        net.assert_all_forgotten();
    });
}

#[test]
fn other_protocols_and_callbacks_pass() {
    on_each_network(|net| {
        let client = net.request("");
        net.wait(50);
        let server = net.accept(API).unwrap();
        net.write(server, "220 hello");
        assert_eq!(net.read(client), "220 hello");
        let client = net.connect(TEST, DB);
        net.write(client, PUSH);
        let server = net.accept(DB).unwrap();
        assert_eq!(net.read(server), PUSH);
        assert_eq!(net.notices(), "UnknownProtocol, asked 0");
        let [client, _] = net.pair(API, TEST);
        net.write(client, POST);
        assert!(net.notices().ends_with("Callback, asked 1"));
    });
}

#[test]
fn the_write_of_a_caller_that_has_reset_its_connection_is_reported() {
    on_each_network(|net| {
        net.proxy.begin_stepping(NodeSet::range(0..1));
        let [client, server] = net.pair(API, DB);
        net.write(client, PUSH.repeat(2));
        net.write(server, ":1\r\n");
        net.close(client);
        net.write(server, ":2\r\n");
        assert!(net.notices().ends_with("lost 1: OK with a write"));
        net.assert_all_forgotten();
    });
}

#[test]
fn a_long_poll_and_a_websocket_are_live_sessions() {
    on_each_network(|net| {
        let client = net.request(POST);
        let server = net.admit(0, POST);
        assert!(!net.proxy.has_live_session());
        net.release(0, client);
        assert!(net.proxy.has_live_session());
        net.write(server, "HTTP/1.1 101 Switching Protocols\r\n\r\n");
        assert!(!net.read(client).is_empty() && net.proxy.has_live_session());
        net.close(client);
        assert!(!net.proxy.has_live_session());
    });
}
