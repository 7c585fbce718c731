//! **A choice is stable** (A5, C2): once a majority of acceptors has accepted a command for a slot in a ballot, every
//! higher ballot proposes the same command for that slot.
//!
//! Each proposal is compared with all earlier choices, and each new choice with the proposals of all higher ballots.
//! The second check is needed because the acceptance that completes a majority may come long after its ballot.

use super::ballots::Ballots;
use crate::kv::Op;
use crate::multi_paxos::{Commands, Fact, MultiPaxos, MultiPaxosConfig, Slot};
use crate::paxos::Ballot;
use crate::replicated::StateMachine;
use seedstorm_model::process::Payload;
use seedstorm_model::property::{ClusterLayout, Evaluation, EventContext, Evidence, Property};

/// The invariant; see the module documentation.
#[derive(Clone, Debug, Hash)]
pub struct ChoiceIsStable<O: Payload = Op>(Ballots<O>);

impl<O: Payload> ChoiceIsStable<O> {
    fn propose(&mut self, at: EventContext, ballot: Ballot, first: Slot, commands: &Commands<O>) -> Evaluation {
        let mut evaluation = Evaluation::Skip;
        for (slot, command) in (first..).zip(commands.iter()) {
            self.0.propose(ballot, slot, command);
            let Some((in_ballot, chosen)) = self.0.chosen_below(ballot, slot) else { continue };
            if chosen != command {
                let evidence =
                    Evidence::new("a higher ballot proposes another command than the chosen one").node(at.node);
                let evidence = evidence.value("slot", slot).value("chosen", chosen).value("in_ballot", in_ballot);
                return evidence.value("proposed", command).value("ballot", ballot).into();
            }
            evaluation = Evaluation::Held;
        }
        evaluation
    }

    fn accept(&mut self, at: EventContext, ballot: Ballot, first: Slot, last: Slot) -> Evaluation {
        self.0.accept(at.node, ballot, first, last);
        let mut evaluation = Evaluation::Skip;
        if self.0.is_outbid(ballot, first) {
            for slot in first..=last {
                let Some(chosen) = self.0.chosen_in(ballot, slot) else { continue };
                if let Some(above) = self.0.conflicting_ballot_above(ballot, slot, &chosen) {
                    let kind = "a command was chosen, but a higher ballot proposes another one";
                    let evidence = Evidence::new(kind).node(at.node).value("slot", slot);
                    return evidence.value("chosen", chosen).value("in_ballot", ballot).value("ballot", above).into();
                }
                evaluation = Evaluation::Held;
            }
        }
        evaluation
    }
}

impl<M: StateMachine> Property<MultiPaxos<M>> for ChoiceIsStable<M::Op> {
    const NAME: &'static str = "choice_is_stable";
    const ABOUT: &'static str =
        "once a majority has accepted a command for a slot, all higher ballots propose that command";

    fn new(config: &MultiPaxosConfig, _layout: &ClusterLayout) -> Self {
        Self(Ballots::new(config))
    }

    fn on_fact(&mut self, at: EventContext, fact: &Fact<M::Op>) -> Evaluation {
        match *fact {
            Fact::Proposed { ballot, first, ref commands } => self.propose(at, ballot, first, commands),
            Fact::Accepted { ballot, first, last } | Fact::Recovered { ballot, first, last } => {
                self.accept(at, ballot, first, last)
            }
            _ => Evaluation::Skip,
        }
    }
}
