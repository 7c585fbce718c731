//! Everything that may happen next.

use super::Model;
use crate::world::{Armed, Content, Move, World};
use seedstorm_base::ids::{ClientId, NodeId};
use seedstorm_kernel::runner::stepwise::Handle;
use seedstorm_kernel::scenario::Timing;

impl Model<'_> {
    /// Replaces `moves` with those of this state. Their order does not depend on what the model has seen before.
    pub(crate) fn list_moves(&self, world: &World, moves: &mut Vec<Move>) {
        moves.clear();
        let is_in_time = self.rules.explore.time == Timing::InTime;
        let seats = || (0..).map(NodeId).zip(world.seats.iter().map(|&seat| &self.seats[seat]));
        for (node, seat) in seats() {
            if seat.machine.memory.is_none() {
                // Where messages may be late, a node that is down cannot be told from one that is slow.
                if seat.life == 0 || self.rules.reduces && !is_in_time {
                    moves.clear();
                    return moves.push(Move::Boot(node));
                }
                moves.push(Move::Boot(node));
                continue;
            }
            moves.extend((!seat.unsynced.is_empty()).then_some(Move::Sync(node)));
            moves.extend((world.left.crashes > 0).then_some(Move::Crash(node)));
        }
        self.list_deliveries(world, moves);
        let may_time_out = !is_in_time || world.transit.is_empty() && seats().all(|(_, seat)| seat.unsynced.is_empty());
        self.list_requests(world, may_time_out, moves);
        if !may_time_out {
            return;
        }
        let armed = || seats().flat_map(|(node, seat)| seat.timers.iter().map(move |armed| (node, armed)));
        let first = if is_in_time { armed().map(|(_, armed)| armed.due).min() } else { None };
        for (node, armed) in armed().filter(|(_, armed)| first.is_none_or(|first| armed.due <= first)) {
            if world.left.is_healed || armed.budget.is_some_and(|budget| world.left.timers[usize::from(budget)] > 0) {
                moves.push(Move::Fire(node, armed.timer));
            }
        }
    }

    fn list_deliveries(&self, world: &World, moves: &mut Vec<Move>) {
        let may_lose = world.left.losses > 0 && !self.rules.may_leave_messages();
        let is_behind = |before: Handle, sent: Handle| {
            before == sent
                || self.rules.scenario.network.fifo && self.envelopes[before].link() == self.envelopes[sent].link()
        };
        for (place, &sent) in world.transit.iter().enumerate() {
            if place > 0 && is_behind(world.transit[place - 1], sent) {
                continue;
            }
            moves.push(Move::Deliver(sent));
            if world.left.duplicates > 0 || may_lose {
                let envelope = &self.envelopes[sent];
                let may_duplicate = world.left.duplicates > 0 && !matches!(envelope.content, Content::Reply(..));
                moves.extend((may_duplicate && !envelope.is_copy).then_some(Move::Duplicate(sent)));
                moves.extend((may_lose && !envelope.is_copy).then_some(Move::Lose(sent)));
            }
        }
    }

    fn list_requests(&self, world: &World, may_time_out: bool, moves: &mut Vec<Move>) {
        let may_retry = may_time_out && (world.left.retries > 0 || world.left.is_healed);
        let askable = self.rules.askable.iter();
        for client in (0..self.rules.policy.clients).map(ClientId) {
            match self.next_operation(world.clients, client) {
                Some((_, _, Some(to))) => moves.push(Move::Ask(client, to)),
                Some(_) => moves.extend(askable.clone().map(|&node| Move::Ask(client, node))),
                None if may_retry && self.is_waiting(world.clients, client) => {
                    moves.extend(askable.clone().map(|&node| Move::Retry(client, node)));
                }
                None => {}
            }
        }
    }

    pub(super) fn armed(&self, world: &World, node: NodeId, timer: Handle) -> Armed {
        let timers = &self.seats[world.seats[node.index()]].timers;
        *timers.iter().find(|armed| armed.timer == timer).expect("only an armed timer can fire")
    }

    /// The same move among those of this state, if it is possible here. Its handles may be those of another model.
    pub(crate) fn find_move(&self, world: &World, what: Move, moves: &mut Vec<Move>) -> Option<Move> {
        self.list_moves(world, moves);
        moves.iter().copied().find(|&known| known == what).or((what == Move::Heal).then_some(what))
    }
}
