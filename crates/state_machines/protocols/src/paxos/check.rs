//! The guarantees of Paxos ("Paxos Made Simple", section 2.1), and the lemmas of their proof.

use super::{Acceptor, Ballot, Fact, Paxos, PaxosConfig, Proposal, Value};
use seedstorm_base::vec_map::{VecMap, VecSet};
use seedstorm_model::process::Voters;
use seedstorm_model::property::measure::{Measure, Reading, Waits};
use seedstorm_model::property::{
    ClusterLayout, ClusterView, Convergence, Evaluation, EventContext, Evidence, NodeId, NodeSet, NodeView, Phase,
    Property, Time, WorldEvent,
};

/// All invariants, causes before consequences: a run reports the first violation.
pub type All = (BallotsMonotone, P2c, NoFalseLearning, Nontriviality, Agreement);

/// **Ballots are monotone**: the promises of an acceptor only increase, even across restarts, and so do the ballots of
/// a proposer. No ballot is used twice.
#[derive(Clone, Debug, Hash)]
pub struct BallotsMonotone {
    promised: Vec<Ballot>,
    begun: Vec<Ballot>,
}

impl Property<Paxos> for BallotsMonotone {
    const NAME: &'static str = "ballots_monotone";
    const ABOUT: &'static str = "promises only increase, even across restarts, and no ballot is used twice";

    fn new(_config: &PaxosConfig, layout: &ClusterLayout) -> Self {
        let zero = vec![Ballot::default(); layout.len() as usize];
        Self { promised: zero.clone(), begun: zero }
    }

    fn on_fact(&mut self, at: EventContext, fact: &Fact) -> Evaluation {
        let Fact::Prepared(ballot) = *fact else { return Evaluation::Skip };
        let before = std::mem::replace(&mut self.begun[at.node.index()], ballot);
        if ballot <= before || ballot.proposer != at.node {
            let evidence = Evidence::new("a proposer began a ballot that is not new or not its own").node(at.node);
            return evidence.value("ballot", ballot).value("before", before).into();
        }
        Evaluation::Held
    }

    fn on_turn(&mut self, _at: EventContext, view: NodeView<'_, Paxos>) -> Evaluation {
        let before = &mut self.promised[view.node.index()];
        let Acceptor { promised, accepted } = view.state.acceptor();
        if promised < *before {
            let evidence = Evidence::new("an acceptor's promise went back").node(view.node);
            return evidence.value("promised", *before).text("then", promise_text(promised)).into();
        }
        if accepted.is_some_and(|accepted| accepted.ballot > promised) {
            let evidence = Evidence::new("an acceptor accepted above its promise").node(view.node);
            return evidence.value("accepted", accepted).text("promised", promise_text(promised)).into();
        }
        if promised == *before {
            return Evaluation::Skip;
        }
        *before = promised;
        Evaluation::Held
    }
}

/// A promise in evidence. The lowest ballot stands for none.
pub(crate) fn promise_text(promised: Ballot) -> String {
    if promised == Ballot::default() { "no promise".to_owned() } else { format!("{promised:?}") }
}

/// Everything that acceptors have ever accepted.
#[derive(Clone, Debug, Hash)]
struct Acceptances {
    acceptors: Voters,
    of: Vec<VecMap<Ballot, Value>>,
}

impl Acceptances {
    fn new(config: &PaxosConfig, layout: &ClusterLayout) -> Self {
        Self { acceptors: config.acceptors, of: vec![VecMap::new(); layout.len() as usize] }
    }

    fn record(&mut self, acceptor: NodeId, proposal: Proposal) {
        self.of[acceptor.index()].insert(proposal.ballot, proposal.value);
    }

    /// The proposal of the highest ballot below this one that an acceptor accepted.
    fn highest_below(&self, acceptor: NodeId, ballot: Ballot) -> Option<Proposal> {
        let (&ballot, &value) = self.of[acceptor.index()].before(&ballot).next_back()?;
        Some(Proposal { ballot, value })
    }

    /// Whether a majority accepted the value in one ballot.
    fn is_chosen(&self, value: Value) -> bool {
        let ballots: VecSet<Ballot> = self.of.iter().flat_map(|of| of.keys().copied()).collect();
        ballots.iter().copied().any(|ballot| {
            let accepted = |node: &NodeId| self.of[node.index()].get(&ballot) == Some(&value);
            self.acceptors.iter().filter(accepted).count() * 2 > self.acceptors.len()
        })
    }

    /// Whether there is a majority that accepted nothing below the proposal's ballot, or whose highest accepted
    /// proposal below it has the same value.
    fn has_support(&self, proposal: Proposal) -> bool {
        let below: Vec<_> = self.acceptors.iter().map(|node| self.highest_below(node, proposal.ballot)).collect();
        let mut bounds = below.iter().filter(|bound| bound.is_none_or(|bound| bound.value == proposal.value));
        bounds.any(|bound| below.iter().filter(|other| *other <= bound).count() * 2 > self.acceptors.len())
    }
}

/// **P2c**: for each proposal there is a majority of acceptors that either accepted nothing in a lower ballot, or whose
/// highest accepted proposal in a lower ballot has the same value. This is checked again at every acceptance, for all
/// higher proposals. In addition, a ballot has only one value.
#[derive(Clone, Debug, Hash)]
pub struct P2c {
    accepted: Acceptances,
    proposed: VecMap<Ballot, Value>,
}

impl P2c {
    fn check_proposals(&self, from: Ballot) -> Evaluation {
        let mut later = self.proposed.starting_at(&from).map(|(&ballot, &value)| Proposal { ballot, value });
        match later.find(|&proposal| !self.accepted.has_support(proposal)) {
            None => Evaluation::Held,
            Some(proposal) => {
                let evidence = Evidence::new("no majority supports a proposal").value("proposal", proposal);
                let below = |node| self.accepted.highest_below(node, proposal.ballot);
                let acceptances = self.accepted.acceptors.iter().filter_map(|node| Some((node, below(node)?)));
                acceptances
                    .fold(evidence.node(proposal.ballot.proposer), |evidence, (node, accepted)| {
                        evidence.node(node).value(&format!("{node} accepted"), accepted)
                    })
                    .into()
            }
        }
    }
}

impl Property<Paxos> for P2c {
    const NAME: &'static str = "p2c";
    const ABOUT: &'static str = "for each proposal, some majority accepted nothing in lower ballots, or its highest \
        accepted proposal has the same value";

    fn new(config: &PaxosConfig, layout: &ClusterLayout) -> Self {
        Self { accepted: Acceptances::new(config, layout), proposed: VecMap::new() }
    }

    fn on_fact(&mut self, at: EventContext, fact: &Fact) -> Evaluation {
        match *fact {
            Fact::Proposed(proposal) => {
                let before = self.proposed.insert(proposal.ballot, proposal.value);
                if let Some(before) = before.filter(|&before| before != proposal.value) {
                    let evidence = Evidence::new("one ballot proposes two values").node(at.node);
                    return evidence.value("proposal", proposal).value("before", before).into();
                }
                self.check_proposals(proposal.ballot)
            }
            Fact::Accepted(proposal) => {
                self.accepted.record(at.node, proposal);
                self.check_proposals(proposal.ballot)
            }
            _ => Evaluation::Skip,
        }
    }
}

/// **No false learning**: a node learns a value only if a majority has accepted it in one ballot.
#[derive(Clone, Debug, Hash)]
pub struct NoFalseLearning(Acceptances);

impl Property<Paxos> for NoFalseLearning {
    const NAME: &'static str = "no_false_learning";
    const ABOUT: &'static str = "a node learns only a value that a majority accepted in one ballot";

    fn new(config: &PaxosConfig, layout: &ClusterLayout) -> Self {
        Self(Acceptances::new(config, layout))
    }

    fn on_fact(&mut self, at: EventContext, fact: &Fact) -> Evaluation {
        match *fact {
            Fact::Accepted(proposal) => {
                self.0.record(at.node, proposal);
                Evaluation::Skip
            }
            Fact::Learned(value) if self.0.is_chosen(value) => Evaluation::Held,
            Fact::Learned(value) => {
                Evidence::new("a node learned a value that was not chosen").node(at.node).value("value", value).into()
            }
            _ => Evaluation::Skip,
        }
    }
}

/// **Nontriviality**: only values from clients are proposed or learned.
#[derive(Clone, Debug, Hash)]
pub struct Nontriviality(VecSet<Value>);

impl Property<Paxos> for Nontriviality {
    const NAME: &'static str = "nontriviality";
    const ABOUT: &'static str = "only values from clients are proposed and chosen";

    fn new(_config: &PaxosConfig, _layout: &ClusterLayout) -> Self {
        Self(VecSet::new())
    }

    fn on_fact(&mut self, at: EventContext, fact: &Fact) -> Evaluation {
        let (Fact::Proposed(Proposal { value, .. }) | Fact::Learned(value)) = *fact else { return Evaluation::Skip };
        if self.0.contains(&value) {
            return Evaluation::Held;
        }
        Evidence::new("no client proposed this value").node(at.node).value("value", value).into()
    }

    fn on_world_event(&mut self, _now: Time, event: &WorldEvent) -> Evaluation {
        if let WorldEvent::Invoke { id } = *event {
            self.0.insert(id);
        }
        Evaluation::Skip
    }
}

/// **Agreement**: no two nodes ever learn different values, nor does one node before and after a restart. Eventually
/// the whole healed core knows the value, if one of its nodes has accepted any.
#[derive(Clone, Debug, Hash)]
pub struct Agreement {
    /// The first node that learned a value, with that value and the time.
    first: Option<(NodeId, Value, Time)>,
    /// When the first ballot began, or zero. In a model whose clocks stand still, it then adds no states.
    began: Time,
    /// When the faults stopped.
    healed: Option<Time>,
}

impl Property<Paxos> for Agreement {
    const NAME: &'static str = "agreement";
    const ABOUT: &'static str = "all nodes learn the same value, and every node that must recover eventually learns it";

    fn new(_config: &PaxosConfig, _layout: &ClusterLayout) -> Self {
        Self { first: None, began: Time::ZERO, healed: None }
    }

    fn on_fact(&mut self, at: EventContext, fact: &Fact) -> Evaluation {
        if matches!(fact, Fact::Prepared(_)) && self.began == Time::ZERO {
            self.began = at.now;
        }
        let Fact::Learned(value) = *fact else { return Evaluation::Skip };
        let (first, before, _) = *self.first.get_or_insert((at.node, value, at.now));
        if value == before {
            return Evaluation::Held;
        }
        let evidence = Evidence::new("two values were learned").node(first).node(at.node);
        evidence.value("first", before).value("then", value).into()
    }

    fn converged(&self, core: &NodeSet, nodes: ClusterView<'_, Paxos>) -> Convergence {
        let is_begun = core.iter().any(|node| nodes.disk(node).accepted.is_some());
        let is_undecided = |&node: &NodeId| nodes.get(node).is_none_or(|view| view.state.chosen().is_none());
        let undecided = core.iter().find(is_undecided).filter(|_| is_begun);
        undecided.map_or(Convergence::Done, |node| Convergence::Waiting(format!("{node} does not know the decision")))
    }

    fn on_world_event(&mut self, now: Time, event: &WorldEvent) -> Evaluation {
        if *event == WorldEvent::Phase(Phase::Liveness) {
            self.healed = Some(now);
        }
        Evaluation::Skip
    }

    fn measurements(&self, now: Time) -> Vec<Measure> {
        let (mut waits, end) = (Waits::default(), self.healed.unwrap_or(now));
        match self.first {
            Some((.., learned)) if learned <= end => waits.ended.push(learned.since(self.began)),
            _ => waits.open.extend((Time::ZERO < self.began && self.began < end).then(|| end.since(self.began))),
        }
        let about = "the time from the first ballot until a node has learned the chosen value, before the faults stop";
        vec![Measure::new("decision_time", about, Reading::Waits(waits))]
    }
}
