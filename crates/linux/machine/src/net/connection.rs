//! One end of a connection. A stream is complete and in order whatever happens to single segments, or it makes no
//! progress, or it breaks.

use std::num::NonZeroU64;

use libc::{ECONNREFUSED, ECONNRESET, EHOSTUNREACH, ENOTCONN, EPIPE, ETIMEDOUT, c_int};
use seedstorm_base::ids::NodeId;
use seedstorm_base::rng::content_hash;

use super::address::Way;
use super::held_ports::Holder;
use super::incoming::Incoming;
use super::keep_alive::{Due, KeepAlive, Rule};
use super::outgoing::{Coalescing, Item, MSS, Outgoing, Overdue, SEGMENT_BYTES, stamp};
use super::segment::{Bytes, Link, Progress, Segment};

/// How long a closed socket waits for the end of the other side (`tcp_fin_timeout`), and an accepted connection for a
/// sign that the other side knows of it.
const ORPHANED_FOR: u64 = 60_000_000_000;

/// How long ARP looks for a machine before `connect` fails.
const UNREACHABLE_AFTER: u64 = 3_000_000_000;

/// Segments on their way, with their receivers.
pub type Sent = Vec<(NodeId, Segment)>;

/// What the options of a socket mean for its connection.
#[derive(Debug)]
pub(super) struct Tuning {
    /// Number of bytes that are kept for sending, and until they are read.
    pub(super) buffers: [usize; 2],
    pub(super) keep_alive: Option<Rule>,
    /// How long there may be no answer, in nanoseconds.
    pub(super) user_timeout: Option<u64>,
    /// Whether closing breaks the connection, so that data may be lost.
    pub(super) closes_at_once: bool,
    pub(super) coalescing: Coalescing,
    /// Whether it has `SO_REUSEADDR`, and `SO_REUSEPORT`.
    pub(super) reuses: [bool; 2],
}

/// Where a connection leads.
#[derive(Clone, Copy, Debug)]
pub(super) struct Ends {
    pub(super) peer: NodeId,
    /// Stands for the address of the peer.
    pub(super) place: NodeId,
    /// Whether the peer is this machine.
    pub(super) is_own: bool,
    /// The port on this side, and the one on the other.
    pub(super) ports: [u16; 2],
    /// The way by which it was opened.
    pub(super) way: Way,
}

#[derive(Clone, Debug)]
pub(super) struct Connection {
    pub(super) ends: Ends,
    /// The direction from here to the other side.
    link: Link,
    outgoing: Outgoing,
    incoming: Incoming,
    keep_alive: KeepAlive,
    /// As in [`Tuning`].
    user_timeout: Option<u64>,
    closes_at_once: bool,
    reuses: [bool; 2],
    /// Whether this side has sent its end before it got the other one.
    has_closed_first: bool,
    /// Whether the network drops all of its segments.
    is_dropped: bool,
    /// Whether the service writes no more, and whether it reads no more than what there is.
    is_write_closed: bool,
    is_read_closed: bool,
    /// Whether both sides know of the connection.
    is_established: bool,
    /// Whether the connection is broken, and the error that the service was not told yet.
    is_broken: bool,
    error: Option<c_int>,
    /// Whether the service has closed its socket.
    is_closed: bool,
    /// The key of the operation that the connection serves, if that is known, and the number of its first segment.
    operation: Option<(u64, u32)>,
    /// When the connection was accepted or closed.
    changed_at: u64,
}

impl Connection {
    /// `first` is the number of the first segment after those that open a connection, in each direction.
    fn new(ends: Ends, link: Link, first: [u32; 2], tuning: &Tuning, now: u64) -> Self {
        let [send, receive] = tuning.buffers;
        let mss = if ends.is_own { SEGMENT_BYTES } else { MSS };
        let mut it = Self {
            ends,
            link,
            outgoing: Outgoing::new(first[0], send, (mss, link.connection)),
            incoming: Incoming::new(first[1], receive, mss),
            keep_alive: KeepAlive::default(),
            user_timeout: tuning.user_timeout,
            closes_at_once: tuning.closes_at_once,
            reuses: tuning.reuses,
            has_closed_first: false,
            is_dropped: false,
            is_write_closed: false,
            is_read_closed: false,
            is_established: false,
            is_broken: false,
            error: None,
            is_closed: false,
            operation: None,
            changed_at: now,
        };
        it.keep_alive.set(tuning.keep_alive, now);
        it.outgoing.coalescing = tuning.coalescing;
        it
    }

    /// Opens a connection. Without `sent`, no machine has its address.
    pub(super) fn open(ends: Ends, connection: u64, tuning: &Tuning, now: u64, sent: Option<&mut Sent>) -> Box<Self> {
        let link = Link { connection, token: 0, is_back: false };
        let mut it = Box::new(Self::new(ends, link, [0, 1], tuning, now));
        it.outgoing.open(now);
        match sent {
            Some(sent) => it.send(0, Item::Open, now, sent),
            None => it.drop_silently(),
        }
        it
    }

    /// Accepts a connection that the other side has opened.
    pub(super) fn accept(ends: Ends, link: Link, progress: Progress, tuning: &Tuning, now: u64) -> Box<Self> {
        let mut it = Box::new(Self::new(ends, link, [1, 1], tuning, now));
        it.outgoing.confirm(Progress { next: 1, ..progress }, now);
        (it.incoming.owes_answer, it.incoming.echo) = (true, progress.sent_at);
        it
    }

    /// The program has changed an option.
    pub(super) fn tune(&mut self, tuning: &Tuning, now: u64) {
        (self.user_timeout, self.closes_at_once) = (tuning.user_timeout, tuning.closes_at_once);
        [self.outgoing.capacity, self.incoming.capacity] = tuning.buffers;
        (self.outgoing.coalescing, self.reuses) = (tuning.coalescing, tuning.reuses);
        if !self.is_closed && !self.is_broken {
            self.keep_alive.set(tuning.keep_alive, now);
        }
    }

    /// The segments from now on belong to the operation with this key, and so do the answers to them.
    pub(super) fn begin_operation(&mut self, key: u64) {
        self.operation = Some((key, self.outgoing.next_number()));
    }

    pub(super) fn announce_more(&mut self, has_more: bool) {
        self.outgoing.coalescing.more = has_more;
    }

    /// Ends the delaying of acknowledgements, until the program answers quickly again.
    pub(super) fn acknowledge_quickly(&mut self) {
        self.incoming.is_interactive = false;
        self.incoming.owes_answer |= self.incoming.ack_at.take().is_some();
    }

    /// From now on, none of its segments arrives.
    pub(super) fn drop_silently(&mut self) {
        self.is_dropped = true;
    }

    /// Whether data can still pass in either direction.
    pub(super) fn carries_data(&self) -> bool {
        self.has_peer() && !self.is_dropped && !self.is_closed
    }

    /// What it holds its port with, if it was accepted and is not broken.
    pub(super) fn holder(&self) -> Option<Holder> {
        let holder = Holder { port: self.ends.ports[0], way: self.ends.way, reuses: self.reuses };
        (self.link.is_back && self.is_established && !self.is_broken).then_some(holder)
    }

    /// Whether it ends in `TIME_WAIT` if it is closed now, or was closed before.
    pub(super) fn would_close_first(&self) -> bool {
        let resets = !self.is_closed && (self.closes_at_once || self.incoming.would_lose());
        !resets && (self.has_closed_first || !self.incoming.has_ended())
    }

    /// Whether both sides know of the connection.
    pub(super) fn is_established(&self) -> bool {
        self.is_established
    }

    /// Whether the other side has never answered, or only to refuse.
    pub(super) fn could_not_open(&self) -> bool {
        self.is_broken && !self.is_established
    }

    /// Whether a segment with this link belongs to this connection, and not to one with the same number.
    pub(super) fn owns(&self, from: NodeId, link: Link) -> bool {
        // Until both sides know of it, one of them does not know its token.
        let is_same =
            link.token == self.link.token || !self.is_established && (link.token == 0 || self.link.token == 0);
        self.ends.peer == from && is_same
    }

    fn send(&mut self, number: u32, item: Item, now: u64, sent: &mut Sent) {
        let (link, progress) = (self.link, self.incoming.progress(stamp(now)));
        let Ends { ports, way, .. } = self.ends;
        let segment = match item {
            Item::Open => Segment::Open { link, ports, way, progress },
            Item::Data(bytes) => {
                let hash = |(key, first): (u64, u32)| NonZeroU64::new(content_hash(&(key, number.wrapping_sub(first))));
                Segment::Data { link, number, progress, bytes, label: self.operation.and_then(hash) }
            }
            Item::End => Segment::End { link, number, progress },
        };
        self.emit(segment, sent);
    }

    fn emit(&self, segment: Segment, sent: &mut Sent) {
        sent.extend((!self.is_dropped).then_some((self.ends.peer, segment)));
    }

    /// Sends all that the other side has room for.
    fn flush(&mut self, now: u64, sent: &mut Sent) {
        while let Some((number, item)) = self.outgoing.next(now) {
            self.send(number, item, now, sent);
        }
    }

    /// Asks the other side for an answer, with a copy of nothing.
    fn ask(&mut self, now: u64, sent: &mut Sent) {
        self.send(self.outgoing.known_number(), Item::Data(Bytes([].into())), now, sent);
    }

    /// When [`resend`](Self::resend) has to be called.
    pub(super) fn resend_at(&self) -> Option<u64> {
        [self.outgoing.overdue_at(), self.keep_alive.look_at(), self.incoming.ack_at].into_iter().flatten().min()
    }

    /// Sends again what has waited too long, or asks for a sign of life. Returns whether the connection broke, because
    /// that did not help.
    pub(super) fn resend(&mut self, now: u64, sent: &mut Sent) -> bool {
        let limit = self.user_timeout;
        if self.incoming.ack_at.is_some_and(|at| at <= now) {
            self.acknowledge_quickly();
            self.settle(now, sent);
        }
        if self.is_dropped && self.is_unreachable(now) {
            self.fail(EHOSTUNREACH);
            return true;
        }
        match self.outgoing.check(now, limit, self.is_closed) {
            None => {}
            Some(overdue @ (Overdue::Resend | Overdue::ResendFirst)) => {
                let count = if matches!(overdue, Overdue::Resend) { usize::MAX } else { 1 };
                for (number, item) in self.outgoing.on_their_way().into_iter().take(count) {
                    self.send(number, item, now, sent);
                }
            }
            Some(Overdue::Push) => self.flush(now, sent),
            Some(Overdue::Probe) => self.ask(now, sent),
            Some(Overdue::GiveUp) => {
                self.fail(ETIMEDOUT);
                return true;
            }
        }
        match self.keep_alive.check(now, !self.outgoing.is_empty(), limit) {
            None => {}
            Some(Due::Ask) => self.ask(now, sent),
            Some(Due::GiveUp) => {
                self.reset(ETIMEDOUT, sent);
                return true;
            }
        }
        false
    }

    /// Ends a turn: sends what there is room for, and tells the other side what has arrived, unless a segment has done
    /// so.
    pub(super) fn settle(&mut self, now: u64, sent: &mut Sent) {
        if self.is_broken {
            return;
        }
        self.flush(now, sent);
        if self.incoming.has_news() && (self.is_established || self.link.is_back) {
            let progress = self.incoming.progress(stamp(now));
            self.emit(Segment::Read { link: self.link, progress }, sent);
        }
    }

    /// Whether `connect` has waited as long as ARP does.
    fn is_unreachable(&self, now: u64) -> bool {
        !self.is_established && !self.is_broken && now - self.changed_at >= UNREACHABLE_AFTER
    }

    fn fail(&mut self, error: c_int) {
        self.outgoing.clear();
        self.incoming.ack_at = None;
        self.keep_alive = KeepAlive::default();
        self.is_broken = true;
        self.error = Some(error);
    }

    /// Breaks the connection, and tells the other side.
    fn reset(&mut self, error: c_int, sent: &mut Sent) {
        if !self.is_broken {
            self.emit(Segment::Reset { link: self.link, number: self.outgoing.next_number() }, sent);
        }
        self.fail(error);
    }

    /// Whether both sides have sent their end, and this one knows that both have arrived.
    fn is_finished(&self) -> bool {
        self.is_write_closed && self.outgoing.is_empty() && self.incoming.has_ended()
    }

    /// The other side has broken the connection, or never accepted it.
    pub(super) fn break_off(&mut self) {
        if self.is_broken || self.is_finished() {
            return;
        }
        self.fail(if !self.is_established {
            ECONNREFUSED
        } else if self.incoming.has_ended() && !self.is_write_closed {
            // The service was told that the other side writes no more; now it learns that it does not read either.
            EPIPE
        } else {
            ECONNRESET
        });
    }

    /// The first segment has arrived that shows that the other side knows of the connection.
    fn establish(&mut self, link: Link, progress: Progress, now: u64) {
        self.is_established = true;
        if self.link.is_back {
            self.outgoing.measure(progress.echo, now);
        } else {
            // The side that accepted the connection learns from the next segment that this one knows of it.
            self.link.token = link.token;
            (self.incoming.owes_answer, self.incoming.echo) = (true, progress.sent_at);
        }
    }

    /// A segment of this connection has arrived.
    pub(super) fn receive(&mut self, segment: Segment, now: u64, sent: &mut Sent) {
        if self.is_dropped {
            return;
        }
        self.keep_alive.hear(now);
        let (link, progress, item) = match segment {
            Segment::Reset { number, .. } if self.has_peer() && self.incoming.lacks_one_before(number) => {
                self.incoming.owes_answer = true;
                return;
            }
            Segment::Reset { .. } => return self.break_off(),
            Segment::HostUnreachable { .. } if self.is_unreachable(now) => return self.fail(EHOSTUNREACH),
            Segment::Echo { .. }
            | Segment::Datagram { .. }
            | Segment::Unreachable { .. }
            | Segment::HostUnreachable { .. } => return,
            Segment::Open { link, progress, .. } => (link, progress, Some((0, Item::Open))),
            Segment::Data { link, number, progress, bytes, label } => {
                if let Some(label) = label.filter(|_| self.link.is_back && !self.incoming.knows(number)) {
                    self.begin_operation(label.get());
                }
                (link, progress, Some((number, Item::Data(bytes))))
            }
            Segment::End { link, number, progress } => (link, progress, Some((number, Item::End))),
            Segment::Read { link, progress } => (link, progress, None),
        };
        if self.is_broken {
            // The news that it is may be lost.
            return self.emit(Segment::Reset { link: self.link, number: 0 }, sent);
        }
        if link.token != 0 && !self.is_established {
            self.establish(link, progress, now);
        }
        if !matches!(item, Some((_, Item::Open))) {
            self.outgoing.confirm(progress, now);
        }
        let Some((number, item)) = item else { return };
        let reads_no_more = self.is_closed || self.is_read_closed && self.is_write_closed;
        if reads_no_more && matches!(item, Item::Data(_)) && !self.incoming.knows(number) {
            return self.reset(ECONNRESET, sent);
        }
        self.incoming.take(number, item, progress.sent_at, now);
    }

    /// Whether reading would return something: data, the end or an error.
    pub(super) fn is_readable(&self) -> bool {
        self.incoming.has_data() || self.has_read_end()
    }

    /// The number of bytes that have arrived, and were not read.
    pub(super) fn unread(&self) -> usize {
        self.incoming.held
    }

    /// Whether reading returns no more than what has arrived.
    pub(super) fn has_read_end(&self) -> bool {
        self.incoming.has_ended() || self.is_broken || self.is_read_closed
    }

    /// Whether writing would return something: a number of bytes or an error.
    pub(super) fn is_writable(&self) -> bool {
        self.is_broken || self.is_write_closed || self.is_established && self.outgoing.has_room()
    }

    /// All that a program can wait for.
    pub(super) fn outlook(&self) -> (usize, [bool; 4]) {
        (self.unread(), [self.has_read_end(), self.is_writable(), self.has_hung_up(), self.has_error()])
    }

    /// How many bytes can be written, if it is open in both directions.
    pub(super) fn room(&self) -> Option<usize> {
        let is_open = self.is_established && !self.has_read_end() && !self.is_write_closed && !self.has_error();
        is_open.then(|| self.outgoing.room())
    }

    /// Whether nothing goes in either direction any more.
    pub(super) fn has_hung_up(&self) -> bool {
        self.is_broken || self.is_write_closed && self.has_read_end()
    }

    /// Whether there is an error that the service was not told yet.
    pub(super) fn has_error(&self) -> bool {
        self.error.is_some()
    }

    /// Whether there is another side, as far as this one knows.
    pub(super) fn has_peer(&self) -> bool {
        self.is_established && !self.is_broken && !self.is_finished()
    }

    /// The error that the service was not told yet.
    pub(super) fn take_error(&mut self) -> Option<c_int> {
        self.error.take()
    }

    /// Reads as much as there is. Returns 0 at the end, and `None` if the service has to wait.
    pub(super) fn read(&mut self, into: &mut [u8], peeks: bool) -> Result<Option<usize>, c_int> {
        let length = self.incoming.read(into, peeks);
        if length > 0 || into.is_empty() || self.incoming.has_ended() {
            return Ok(Some(length));
        }
        match self.error.take() {
            Some(error) => Err(error),
            None => Ok(self.has_read_end().then_some(0)),
        }
    }

    /// Writes as much as there is room for. Returns `None` if the service has to wait.
    pub(super) fn write(&mut self, from: &[u8], now: u64, sent: &mut Sent) -> Result<Option<usize>, c_int> {
        if self.is_broken || self.is_write_closed {
            return Err(self.error.take().unwrap_or(EPIPE));
        }
        if !self.is_established {
            return Ok(None);
        }
        let taken = self.outgoing.write(from);
        self.incoming.note_reply(now);
        self.flush(now, sent);
        Ok(Some(taken).filter(|&taken| taken > 0 || from.is_empty()))
    }

    /// This side writes no more.
    fn close_writing(&mut self, now: u64, sent: &mut Sent) {
        if !self.is_broken && !std::mem::replace(&mut self.is_write_closed, true) {
            self.has_closed_first = !self.incoming.has_ended();
            self.outgoing.end();
            self.flush(now, sent);
        }
    }

    /// The service reads no more, or writes no more, or both.
    pub(super) fn shut_down(&mut self, [reads, writes]: [bool; 2], now: u64, sent: &mut Sent) -> Result<(), c_int> {
        if self.is_broken || self.is_finished() {
            return Err(ENOTCONN);
        }
        self.is_read_closed |= reads;
        if writes {
            self.close_writing(now, sent);
        }
        Ok(())
    }

    /// The service has closed its socket. If it has not read everything, the other side learns that its data is lost.
    pub(super) fn close(&mut self, now: u64, sent: &mut Sent) {
        (self.is_closed, self.changed_at) = (true, now);
        if self.closes_at_once && !self.is_finished() || self.incoming.would_lose() || !self.is_established {
            self.reset(ECONNRESET, sent);
        }
        self.keep_alive = KeepAlive::default();
        self.close_writing(now, sent);
    }

    /// The listener has closed before the service took the connection.
    pub(super) fn refuse(&mut self, sent: &mut Sent) {
        self.reset(ECONNRESET, sent);
        self.is_closed = true;
    }

    /// Whether neither side needs it any more: both have sent their end, or this one has waited for that long enough.
    pub(super) fn is_over(&self, now: u64) -> bool {
        let is_orphaned = now - self.changed_at > ORPHANED_FOR;
        if !self.is_established && self.link.is_back {
            return is_orphaned || self.is_broken;
        }
        self.is_closed && self.outgoing.is_empty() && (self.incoming.has_ended() || self.is_broken || is_orphaned)
    }
}
