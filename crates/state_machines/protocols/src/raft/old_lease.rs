//! Leases that the next leader waits out, as in YugabyteDB ("leader leases") and other newer databases.
//!
//! With promises ([`lease`](super::lease)), no node can be elected while a lease lasts, so a lease is shorter than the
//! shortest election timeout. Here, a new leader may be elected at any time, but it commits nothing until the leases of
//! earlier leaders are over. Until then, the state that an earlier leader reads is the latest one. Leases can therefore
//! be long, and elections are not held up by them.
//!
//! **What nodes remember.** Every message that can renew the lease says how long that lease lasts. A node notes when it
//! would end if it began now, on the node's own clock. The note is never earlier than the end of the lease, which began
//! when the message was sent. A vote says how much of that time is left. A majority renewed the lease, and a majority
//! elects the new leader, so that one node belongs to both. If that is the earlier leader itself, it has stepped down.
//!
//! **Restarts.** A restarted node does not know when it last renewed a lease, but it was no later than the boot. How
//! long that lease lasts is on its disk. It cannot be derived from the node's settings, because the leader may have
//! others, as during a rolling change of the settings.
//!
//! **Clocks.** The time is measured on the clocks of two nodes one after another, and each reading may be a nanosecond
//! too high or too low. A leader therefore uses a lease that is shorter by a nanosecond more than a promised one.

use super::bugs::Bug;
use super::election::Role;
use super::message::{Append, Message};
use super::{Raft, Write};
use crate::replicated::StateMachine;
use seedstorm_base::time::Span;
use seedstorm_model::process::{Io, MonotonicTime, NodeId, Process};

/// What a node knows of the leases of earlier leaders.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct OldLease {
    /// When the last of them ends, at the latest, on this node's clock.
    ends: MonotonicTime,
    /// The longest duration of a lease that this node has renewed. It is on the disk.
    longest: Span,
}

impl OldLease {
    pub(super) fn after_boot<M: StateMachine>(longest: Span, io: &Io<'_, Raft<M>>) -> Self {
        let forgets = io.config().injected_bug.is(Bug::ForgottenPromise);
        Self { ends: if forgets || longest == Span::ZERO { MonotonicTime(0) } else { io.now() + longest }, longest }
    }

    /// Whether an earlier leader may still hold a lease.
    pub(super) fn is_awaited<M: StateMachine>(self, io: &Io<'_, Raft<M>>) -> bool {
        io.now() < self.ends
    }

    /// Sends a message whose answer renews the leader's lease, unless it still waits for the end of an earlier one: a
    /// lease would be of no use then, and the next leader would have to wait for it.
    #[inline(always)]
    pub(super) fn send_renewal<M: StateMachine>(self, to: NodeId, message: Message<M>, io: &mut Io<'_, Raft<M>>) {
        match io.config().waited_out.filter(|_| !self.is_awaited(io)) {
            Some(lasts) => io.send(to, Message::WithLease { lasts, message: message.into() }),
            None => io.send(to, message),
        }
    }
}

impl<M: StateMachine> Raft<M> {
    /// Sends a vote, with what is left of the leases that this node knows.
    pub(super) fn send_vote(&self, to: NodeId, granted: bool, io: &mut Io<'_, Self>) {
        let vote = Message::Vote { term: self.term, granted };
        match self.old_lease.ends.since(io.now()) {
            Span::ZERO => io.send(to, vote),
            lasts => io.send(to, Message::WithLease { lasts, message: vote.into() }),
        }
    }

    pub(super) fn on_message_with_lease(
        &mut self,
        from: NodeId,
        lasts: Span,
        message: Message<M>,
        io: &mut Io<'_, Self>,
    ) {
        let asks = !io.config().injected_bug.is(Bug::OwnLeaseView);
        match message {
            Message::Append(Append { term, .. }) | Message::Install { term, .. } if term >= self.term => {
                self.renew_lease(lasts, io);
            }
            Message::Vote { term, .. } if term == self.term && matches!(self.role, Role::Candidate(_)) && asks => {
                self.old_lease.ends = self.old_lease.ends.max(io.now() + lasts);
            }
            _ => {}
        }
        self.on_message(from, message, io);
    }

    fn renew_lease(&mut self, stated: Span, io: &mut Io<'_, Self>) {
        let own = io.config().waited_out.filter(|_| io.config().injected_bug.is(Bug::OwnLeaseLength));
        let lasts = own.unwrap_or(stated);
        self.old_lease.ends = self.old_lease.ends.max(io.now() + lasts);
        if lasts > self.old_lease.longest {
            self.old_lease.longest = lasts;
            io.persist(Write::Lease(lasts));
        }
    }

    /// Commits what has waited for the end of an earlier leader's lease.
    pub(super) fn commit_after_old_lease(&mut self, io: &mut Io<'_, Self>) {
        if self.old_lease != OldLease::default() {
            self.advance_commit(io);
        }
    }
}
