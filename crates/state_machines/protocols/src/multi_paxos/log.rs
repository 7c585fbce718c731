//! The log: for each slot, the command accepted there last and its ballot. Slots may be empty.

use std::fmt;
use std::rc::Rc;

use crate::kv::Op;
use crate::paxos::Ballot;
use seedstorm_base::ids::OpId;
use seedstorm_model::process::{Damage, ElidedList, Payload, RandomSource, Shared};

/// An index in the log. Slots count from 1.
pub type Slot = u64;

/// A command for the state machine.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Command<O: Payload = Op> {
    /// No effect. It fills a slot that was left empty.
    Noop,
    /// A client's operation.
    Client(OpId, O),
}

/// Commands for consecutive slots. Messages and logs share them.
pub type Commands<O = Op> = Rc<[Shared<Command<O>>]>;

/// An accepted command with its ballot (a "pvalue" without its slot).
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Accepted<O: Payload = Op> {
    /// The ballot in which it was accepted; the lowest ballot if the node only learned the command as decided.
    pub ballot: Ballot,
    /// The command.
    pub command: Shared<Command<O>>,
}

/// Short notation: `2.n1 Noop`.
impl<O: Payload> fmt::Debug for Accepted<O> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?} {:?}", self.ballot, *self.command)
    }
}

/// A node's log.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Log<O: Payload = Op>(Vec<Option<Accepted<O>>>);

impl<O: Payload> Default for Log<O> {
    fn default() -> Self {
        Self(Vec::new())
    }
}

impl<O: Payload> fmt::Debug for Log<O> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Log").field(&ElidedList(&self.0)).finish()
    }
}

impl<O: Payload> Log<O> {
    /// The command accepted in this slot, if any.
    #[inline]
    #[must_use]
    pub fn get(&self, slot: Slot) -> Option<&Accepted<O>> {
        self.0.get(slot.checked_sub(1)? as usize)?.as_ref()
    }

    /// The last slot with an accepted command, or 0.
    #[must_use]
    pub fn last(&self) -> Slot {
        self.0.len() as u64
    }

    /// Whether these slots were all accepted in this ballot.
    #[must_use]
    pub fn has_accepted(&self, mut slots: impl Iterator<Item = Slot>, ballot: Ballot) -> bool {
        slots.all(|slot| self.get(slot).is_some_and(|accepted| accepted.ballot == ballot))
    }

    /// The accepted commands from this slot on, with `None` for empty slots.
    #[must_use]
    pub fn accepted_from(&self, first: Slot) -> &[Option<Accepted<O>>] {
        self.0.get(first.saturating_sub(1) as usize..).unwrap_or(&[])
    }

    /// The commands from this slot on, up to `last` or the first empty slot.
    #[must_use]
    pub fn commands(&self, first: Slot, last: Slot) -> Commands<O> {
        let accepted = (first..=last).map_while(|slot| self.get(slot));
        accepted.map(|accepted| accepted.command.clone()).collect()
    }

    /// Damages the slots.
    pub(super) fn damage(&mut self, damage: Damage, rng: &mut dyn RandomSource) {
        damage.apply_to(&mut self.0, rng);
    }

    /// Accepts commands in a ballot, in these slots except those up to `decided`.
    pub fn accept(&mut self, first: Slot, ballot: Ballot, commands: &[Shared<Command<O>>], decided: Slot) {
        for (slot, command) in (first..).zip(commands).filter(|&(slot, _)| slot > decided) {
            self.put(slot, Accepted { ballot, command: command.clone() });
        }
    }

    /// Stores decided commands in their slots. A slot that already holds the same command keeps its ballot.
    pub fn learn(&mut self, first: Slot, commands: &[Shared<Command<O>>]) {
        for (slot, command) in (first..).zip(commands) {
            if self.get(slot).is_none_or(|accepted| accepted.command != *command) {
                self.put(slot, Accepted { ballot: Ballot::default(), command: command.clone() });
            }
        }
    }

    #[inline]
    fn put(&mut self, slot: Slot, accepted: Accepted<O>) {
        let place = slot as usize - 1;
        if place == self.0.len() {
            self.0.push(Some(accepted));
            return;
        }
        if place > self.0.len() {
            self.0.resize(place + 1, None);
        }
        self.0[place] = Some(accepted);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kv::Key;
    use seedstorm_base::ids::{ClientId, NodeId};

    fn ballot(round: u64) -> Ballot {
        Ballot { round, proposer: NodeId(0) }
    }

    fn command(n: u64) -> Shared<Command> {
        Command::Client(OpId { client: ClientId(0), n }, Op::Get(Key(0))).into()
    }

    #[test]
    fn slots_may_be_accepted_in_any_order() {
        let mut log = Log::default();
        log.accept(3, ballot(1), &[command(3)], 0);
        assert_eq!((log.last(), log.get(0), log.get(1), log.get(2), log.get(4)), (3, None, None, None, None));
        log.accept(1, ballot(2), &[command(1), command(2)], 1);
        assert_eq!(log.get(1), None, "it is decided");
        assert!(log.has_accepted(2..=2, ballot(2)) && log.has_accepted(3..=3, ballot(1)));
        assert!(!log.has_accepted(2..=3, ballot(2)) && !log.has_accepted(4..=4, ballot(1)));
        assert_eq!((log.commands(2, 9).len(), log.commands(1, 9).len(), log.accepted_from(2).len()), (2, 0, 2));
    }

    #[test]
    fn decided_commands_replace_undecided_ones() {
        let mut log = Log::default();
        log.accept(1, ballot(5), &[command(1), command(2)], 0);
        log.learn(1, &[command(1), command(7), command(8)]);
        let held = |slot| log.get(slot).map(|accepted| (accepted.ballot, accepted.command.clone()));
        assert_eq!(held(1), Some((ballot(5), command(1))));
        assert_eq!(held(2), Some((ballot(0), command(7))));
        assert_eq!((held(3), log.last()), (Some((ballot(0), command(8))), 3));
    }
}
