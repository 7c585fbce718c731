//! Records the events of sockets in their order, for callers that implement `epoll` themselves.

use libc::c_int;

use super::Sockets;

impl Sockets {
    /// Records the events of a socket from now on. The caller must [take](Self::take_arrival) them.
    pub fn follow(&mut self, fd: c_int) {
        if let Some(socket) = self.sockets.get_mut(&fd) {
            socket.is_followed = true;
        }
    }

    /// Takes the oldest recorded event: a socket, and the events of `epoll` that held for it then.
    pub fn take_arrival(&mut self) -> Option<(c_int, u32)> {
        self.arrivals.pop_front()
    }

    /// Whether any recorded event has not been taken.
    #[must_use]
    pub fn has_arrivals(&self) -> bool {
        !self.arrivals.is_empty()
    }

    pub(super) fn record_arrival(&mut self, fd: c_int) {
        if let Some(socket) = self.sockets.get(&fd).filter(|socket| socket.is_followed) {
            self.arrivals.push_back((fd, self.readiness(&socket.kind)));
        }
    }
}
