//! All reported proposals and acceptances, by ballot and slot. Acceptances are stored as ranges of slots, so that the
//! cost of a report does not depend on the number of slots.

use crate::multi_paxos::{Command, MultiPaxosConfig, Slot};
use crate::paxos::Ballot;
use seedstorm_base::vec_map::VecMap;
use seedstorm_model::process::{Payload, Shared, Voters};
use seedstorm_model::property::NodeId;

/// The proposals and acceptances of all ballots.
#[derive(Clone, Debug, Hash)]
pub(super) struct Ballots<O: Payload> {
    acceptors: Voters,
    of: VecMap<Ballot, BallotRecord<O>>,
    /// The ballot that was used last, kept outside the map because it is likely to be used again.
    latest: (Ballot, BallotRecord<O>),
}

/// The proposals and acceptances of one ballot.
#[derive(Clone, Debug, Hash)]
struct BallotRecord<O: Payload> {
    /// The first slot with a proposal, and the commands from there on.
    base: Slot,
    commands: Vec<Option<Shared<Command<O>>>>,
    /// By node: the accepted slots, as ranges that do not touch each other. New acceptances usually extend the last
    /// range.
    accepted: Vec<Vec<(Slot, Slot)>>,
}

impl<O: Payload> Default for BallotRecord<O> {
    fn default() -> Self {
        Self { base: 0, commands: Vec::new(), accepted: Vec::new() }
    }
}

impl<O: Payload> BallotRecord<O> {
    fn command(&self, slot: Slot) -> Option<&Shared<Command<O>>> {
        self.commands.get(slot.checked_sub(self.base)? as usize)?.as_ref()
    }

    /// The entry of a slot, created if it does not exist.
    fn entry(&mut self, slot: Slot) -> &mut Option<Shared<Command<O>>> {
        if self.commands.is_empty() {
            self.base = slot;
        }
        let missing = self.base.saturating_sub(slot) as usize;
        if missing > 0 {
            self.commands.splice(0..0, std::iter::repeat_n(None, missing));
            self.base = slot;
        }
        let place = (slot - self.base) as usize;
        if place >= self.commands.len() {
            self.commands.resize(place + 1, None);
        }
        &mut self.commands[place]
    }

    fn accept(&mut self, acceptor: NodeId, first: Slot, last: Slot) {
        if self.accepted.len() <= acceptor.index() {
            self.accepted.resize(acceptor.index() + 1, Vec::new());
        }
        let ranges = &mut self.accepted[acceptor.index()];
        match ranges.last_mut() {
            Some(range) if range.1 + 1 == first => range.1 = last,
            None => ranges.push((first, last)),
            Some(_) => {
                let touches = |range: &(Slot, Slot)| range.0 <= last + 1 && first <= range.1 + 1;
                let old = ranges.iter().filter(|range| touches(range));
                let whole = old.fold((first, last), |whole, range| (whole.0.min(range.0), whole.1.max(range.1)));
                ranges.retain(|range| !touches(range));
                ranges.push(whole);
                ranges.sort_unstable();
            }
        }
    }

    /// Whether a majority has accepted this slot.
    fn chose(&self, acceptors: Voters, slot: Slot) -> bool {
        let has = |ranges: &Vec<(Slot, Slot)>| ranges.iter().rev().any(|range| (range.0..=range.1).contains(&slot));
        let count = acceptors.iter().filter(|node| self.accepted.get(node.index()).is_some_and(has)).count();
        count * 2 > acceptors.len()
    }

    /// The command that a majority has accepted in this slot, if any.
    fn chosen(&self, acceptors: Voters, slot: Slot) -> Option<&Shared<Command<O>>> {
        self.command(slot).filter(|_| self.chose(acceptors, slot))
    }

    /// Whether there is a proposal for this slot or a later one.
    fn reaches(&self, slot: Slot) -> bool {
        self.base + self.commands.len() as u64 > slot
    }
}

impl<O: Payload> Ballots<O> {
    pub(super) fn new(config: &MultiPaxosConfig) -> Self {
        Self { acceptors: config.acceptors, of: VecMap::new(), latest: (Ballot::default(), BallotRecord::default()) }
    }

    fn select_ballot(&mut self, ballot: Ballot) -> &mut BallotRecord<O> {
        if self.latest.0 != ballot {
            let record = self.of.remove(&ballot).unwrap_or_default();
            let (before, other) = std::mem::replace(&mut self.latest, (ballot, record));
            self.of.insert(before, other);
        }
        &mut self.latest.1
    }

    /// Records a proposal. Returns the earlier proposal for the same ballot and slot if it was a different command.
    pub(super) fn propose(
        &mut self,
        ballot: Ballot,
        slot: Slot,
        command: &Shared<Command<O>>,
    ) -> Option<Shared<Command<O>>> {
        let place = self.select_ballot(ballot).entry(slot);
        match place {
            Some(before) if before != command => Some(before.clone()),
            Some(_) => None,
            None => {
                *place = Some(command.clone());
                None
            }
        }
    }

    /// Records the acceptance of all slots from `first` to `last`.
    pub(super) fn accept(&mut self, acceptor: NodeId, ballot: Ballot, first: Slot, last: Slot) {
        self.select_ballot(ballot).accept(acceptor, first, last);
    }

    /// The command proposed in this ballot and slot, if any.
    pub(super) fn proposed(&mut self, ballot: Ballot, slot: Slot) -> Option<&Shared<Command<O>>> {
        self.select_ballot(ballot).command(slot)
    }

    /// The command chosen in this ballot and slot, if any.
    pub(super) fn chosen_in(&mut self, ballot: Ballot, slot: Slot) -> Option<Shared<Command<O>>> {
        let acceptors = self.acceptors;
        self.select_ballot(ballot).chosen(acceptors, slot).cloned()
    }

    /// The command chosen in this slot in any ballot, if there is one.
    pub(super) fn chosen(&self, slot: Slot) -> Option<&Shared<Command<O>>> {
        let latest = self.latest.1.chosen(self.acceptors, slot);
        latest.or_else(|| self.of.values().rev().find_map(|record| record.chosen(self.acceptors, slot)))
    }

    /// A lower ballot in which a command was chosen for this slot, and that command.
    pub(super) fn chosen_below(&mut self, ballot: Ballot, slot: Slot) -> Option<(Ballot, &Shared<Command<O>>)> {
        self.select_ballot(ballot);
        let below = self.of.before(&ballot).filter(|(_, record)| record.reaches(slot));
        below.filter_map(|(&ballot, record)| Some((ballot, record.chosen(self.acceptors, slot)?))).next()
    }

    /// A higher ballot that proposes a different command for this slot.
    pub(super) fn conflicting_ballot_above(
        &mut self,
        ballot: Ballot,
        slot: Slot,
        command: &Shared<Command<O>>,
    ) -> Option<Ballot> {
        self.select_ballot(ballot);
        let mut above = self.of.starting_at(&ballot).filter(|(_, record)| record.reaches(slot));
        above.find_map(|(&above, record)| record.command(slot).is_some_and(|other| other != command).then_some(above))
    }

    /// Whether a higher ballot has a proposal for this slot or a later one.
    pub(super) fn is_outbid(&mut self, ballot: Ballot, slot: Slot) -> bool {
        self.select_ballot(ballot);
        self.of.starting_at(&ballot).any(|(_, record)| record.reaches(slot))
    }
}
