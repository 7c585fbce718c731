//! The proxy between the sockets of three machines, on a network that reorders and duplicates segments.

mod error_responses;
mod faults;
mod stepping;
mod tls;

use std::io::ErrorKind;

use seedstorm_base::rng::content_hash;
use seedstorm_machine::net::{FIRST_DESCRIPTOR, Failure, Family, Sockets, address_of};

use super::*;

const TEST: NodeId = NodeId(0);
const API: NodeId = NodeId(1);
const DB: NodeId = NodeId(2);
const LISTENER: i32 = FIRST_DESCRIPTOR;

const POST: &str = "POST /orders HTTP/1.1\r\nContent-Length: 2\r\n\r\n{}";
const CREATED: &str = "HTTP/1.1 201 Created\r\nContent-Length: 2\r\n\r\nok";
const PUSH: &str = "*3\r\n$5\r\nRPUSH\r\n$4\r\njobs\r\n$1\r\nx\r\n";

type Socket = (NodeId, i32);

struct Network {
    proxy: Proxy,
    machines: [Sockets; 3],
    now: Time,
    flying: Vec<(Time, [NodeId; 2], Segment)>,
    random: u64,
    last_descriptor: i32,
    /// How many segments the proxy has withheld or injected.
    changes: usize,
    /// The machine whose segments are lost.
    muted: Option<NodeId>,
}

/// Runs a test under several orders of segments.
fn on_each_network(test: impl Fn(&mut Network)) {
    for random in 0..20 {
        let mut machines = [TEST, API, DB].map(|node| Sockets::new(node, 3));
        for machine in &mut machines {
            machine.open(LISTENER, Family::V4, true, false);
            machine.bind(LISTENER, 80).unwrap();
            machine.listen(LISTENER, 8).unwrap();
        }
        let proxy = Proxy::new(NodeSet::range(0..1));
        let (now, flying) = (Time::ZERO, Vec::new());
        test(&mut Network { proxy, machines, now, flying, random, last_descriptor: LISTENER, changes: 0, muted: None });
    }
}

impl Network {
    fn draw(&mut self) -> u64 {
        self.random = content_hash(&(self.random, "next"));
        self.random
    }

    fn deliver(&mut self, [from, to]: [NodeId; 2], segment: Segment) {
        let drawn = self.draw();
        self.machines[to.index()].receive(from, segment, || drawn);
    }

    fn collect(&mut self) {
        for intervention in self.proxy.take_interventions() {
            if let Intervention::Deliver { from, to, msg } = intervention {
                self.changes += 1;
                self.deliver([from, to], msg);
            }
        }
        for from in [TEST, API, DB] {
            for (to, segment) in self.machines[from.index()].take_sent() {
                if self.muted == Some(from) {
                    continue;
                }
                for _ in 0..=u8::from(self.draw().is_multiple_of(4)) {
                    let at = self.now + Span::us(50 + self.draw() % 200);
                    self.flying.push((at, [from, to], segment.clone()));
                }
            }
        }
    }

    fn wait(&mut self, milliseconds: u64) {
        let end = self.now + Span::ms(milliseconds);
        while self.now < end {
            self.collect();
            let timers = self.machines.iter().filter_map(Sockets::resend_at).map(Time).chain(self.proxy.due());
            self.now = self.flying.iter().map(|&(at, ..)| at).chain(timers).fold(end, Time::min).max(self.now);
            self.machines.iter_mut().for_each(|machine| machine.now = self.now.0);
            if let Some(index) = self.flying.iter().position(|&(at, ..)| at <= self.now) {
                let (_, nodes, segment) = self.flying.remove(index);
                if self.proxy.intercept(self.now, nodes, &segment) {
                    self.changes += 1;
                } else {
                    self.deliver(nodes, segment);
                }
            } else {
                self.machines.iter_mut().for_each(Sockets::resend);
                self.proxy.work(self.now);
            }
        }
    }

    fn connect(&mut self, from: NodeId, to: NodeId) -> Socket {
        self.last_descriptor += 1;
        let (fd, drawn) = (self.last_descriptor, self.draw());
        self.machines[from.index()].open(fd, Family::V4, true, false);
        self.machines[from.index()].connect(fd, address_of(to, 80), to, drawn).unwrap_err();
        self.wait(2);
        (from, fd)
    }

    fn accept(&mut self, node: NodeId) -> Option<Socket> {
        self.wait(2);
        self.last_descriptor += 1;
        self.machines[node.index()].accept(LISTENER, self.last_descriptor, false).ok()?;
        Some((node, self.last_descriptor))
    }

    fn pair(&mut self, from: NodeId, to: NodeId) -> [Socket; 2] {
        [self.connect(from, to), self.accept(to).unwrap()]
    }

    fn write(&mut self, (node, fd): Socket, data: impl AsRef<[u8]>) {
        let mut rest = data.as_ref();
        while !rest.is_empty() {
            rest = &rest[self.machines[node.index()].write(fd, rest).unwrap()..];
            self.wait(5);
        }
    }

    /// All that has arrived, followed by `<end>`, `<reset>` or `<refused>` if nothing more can.
    fn read(&mut self, (node, fd): Socket) -> String {
        self.wait(2);
        let (mut text, mut buffer) = (String::new(), vec![0; 1 << 16]);
        loop {
            match self.machines[node.index()].read(fd, &mut buffer, false) {
                Ok((0, _)) => return text + "<end>",
                Ok((length, _)) => text += &String::from_utf8_lossy(&buffer[..length]),
                Err(Failure::Wait) => return text,
                Err(Failure::Error(number)) => {
                    let is_refused = std::io::Error::from_raw_os_error(number).kind() == ErrorKind::ConnectionRefused;
                    return text + if is_refused { "<refused>" } else { "<reset>" };
                }
            }
        }
    }

    fn close(&mut self, (node, fd): Socket) {
        self.machines[node.index()].close(fd).unwrap();
        self.wait(2);
    }

    #[track_caller]
    fn close_both(&mut self, pair: [Socket; 2]) {
        pair.into_iter().for_each(|it| self.close(it));
        self.assert_all_forgotten();
    }

    /// The new notices, with the numbers of their calls.
    fn notices(&mut self) -> String {
        let describe = |notice| match notice {
            Notice::Waiting(seen) => format!("waiting {}", seen.id.0),
            Notice::Asked(seen) => format!("asked {}", seen.id.0),
            Notice::Answered { seen, reply, is_lost } => {
                let writes = " with a write".repeat(reply.writes.len());
                format!("{} {}: {}{writes}", if is_lost { "lost" } else { "answered" }, seen.id.0, reply.answer)
            }
            Notice::Struck { seen, idle_resets, .. } => format!("struck {} and {idle_resets} idle", seen.id.0),
            Notice::Undecoded { why, .. } => format!("{why:?}"),
            other => format!("{other:?}"),
        };
        self.proxy.take_notices().into_iter().map(describe).collect::<Vec<_>>().join(", ")
    }

    #[track_caller]
    fn assert_all_forgotten(&mut self) {
        self.wait(10);
        assert_eq!((self.proxy.connections.len(), self.proxy.upstreams.len(), self.proxy.due()), (0, 0, None));
    }
}
