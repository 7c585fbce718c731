//! The end of a turn, for nodes that have sockets.

use seedstorm_base::time::Span;
use seedstorm_model::process::{Io, Process};

use crate::net::{Segment, Sockets};

/// How long it takes until a node's code sees what it has sent to itself, in nanoseconds.
const LOOPBACK: u64 = 20_000;

/// The only timer of a node, which stands for all that its code waits for.
#[derive(Clone, Copy, Debug, Default)]
pub struct Alarm {
    armed: Option<u64>,
}

impl Alarm {
    /// The timer has fired.
    pub fn rings(&mut self) {
        self.armed = None;
    }

    /// Sends what the sockets have to send. `timer` then fires when a segment has to be sent again, or when the node's
    /// code goes on by itself. What a node sends to itself does not meet the network and its faults.
    pub fn end_turn<P: Process<Msg = Segment>>(
        &mut self,
        sockets: &mut Sockets,
        wakes_at: Option<u64>,
        timer: P::Timer,
        io: &mut Io<'_, P>,
    ) {
        let (mut sent, mut hears_at) = (sockets.take_sent(), None);
        while !sent.is_empty() {
            for (to, segment) in sent {
                if to == io.me() {
                    sockets.receive(to, segment, || io.choose(u64::MAX));
                    hears_at = Some(io.now().0 + LOOPBACK);
                } else {
                    io.send(to, segment);
                }
            }
            sent = sockets.take_sent();
        }
        let next = wakes_at.into_iter().chain(hears_at).chain(sockets.resend_at()).min();
        if next != self.armed {
            self.armed = next;
            match next {
                Some(at) => io.arm(timer, Span(at.saturating_sub(io.now().0))),
                None => io.disarm(timer),
            }
        }
    }
}
