//! Links that lose nothing and keep the order.

use std::collections::VecDeque;

use super::message::{Item, Message};
use super::{Io, NodeId, Worker};

/// One end of the link between two workers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Link {
    /// Number of items that were sent.
    pub sent: u64,
    /// The last of them, which the other end has not confirmed.
    pub unacked: VecDeque<Item>,
    /// Number of items that have arrived.
    pub received: u64,
}

impl Link {
    /// The number of the first item in `unacked`.
    pub(super) fn first(&self) -> u64 {
        self.sent - self.unacked.len() as u64
    }

    pub(super) fn on_acked(&mut self, upto: u64) {
        while !self.unacked.is_empty() && self.first() < upto {
            self.unacked.pop_front();
        }
    }

    /// Whether the item with this number is the next one.
    pub(super) fn accepts(&mut self, number: u64) -> bool {
        let is_next = number == self.received;
        self.received += u64::from(is_next);
        is_next
    }
}

impl Worker {
    pub(super) fn send(&mut self, to: NodeId, item: Item, io: &mut Io<'_, Self>) {
        let link = &mut self.state.links[to.index()];
        link.sent += 1;
        link.unacked.push_back(item);
        self.send_items(to, io);
    }

    /// Sends all that is not confirmed, so that a lost or late message does not hold up later ones.
    pub(super) fn send_items(&self, to: NodeId, io: &mut Io<'_, Self>) {
        let link = &self.state.links[to.index()];
        let items = link.unacked.iter().copied().collect();
        io.send(to, Message::Items { recovery: self.disk.recovery_id(), first: link.first(), items });
    }

    pub(super) fn resend(&mut self, io: &mut Io<'_, Self>) {
        io.arm(super::Timer::Resend, io.config().params.timeout);
        if self.is_lost {
            return io.send(super::FIRST, Message::Lost { last: self.disk.recovery });
        }
        for peer in io.peers().filter(|peer| !self.state.links[peer.index()].unacked.is_empty()) {
            self.send_items(peer, io);
        }
    }

    pub(super) fn on_items(&mut self, from: NodeId, first: u64, items: Vec<Item>, io: &mut Io<'_, Self>) {
        if items.is_empty() {
            return;
        }
        for (number, item) in (first..).zip(items) {
            if self.state.links[from.index()].accepts(number) {
                self.on_item(from, number, item, io);
            }
        }
        let upto = self.state.links[from.index()].received;
        io.send(from, Message::Acked { recovery: self.disk.recovery_id(), upto });
        self.compute(io);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn items_are_accepted_once_and_in_order() {
        let mut link = Link::default();
        assert_eq!([0, 2, 0, 1, 2].map(|number| link.accepts(number)), [true, false, false, true, true]);
    }

    #[test]
    fn confirmed_items_are_not_sent_again() {
        let mut link = Link { sent: 5, unacked: [1, 2, 3].map(Item::Marker).into(), received: 0 };
        assert_eq!(link.first(), 2);
        link.on_acked(4);
        assert_eq!((link.first(), &link.unacked), (4, &[Item::Marker(3)].into()));
        // A sender that has gone back hears of items that it has not sent again yet.
        link.on_acked(9);
        assert_eq!((link.first(), link.unacked.len()), (5, 0));
    }
}
