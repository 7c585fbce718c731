//! Explains violations of the invariants of Paxos, by who promised, proposed and accepted what.

use super::{Ballot, Fact, Message, Paxos, Proposal, Value};
use crate::narration::{EMPTY, add_crash, add_first_crash, cluster_rows, conclude, list, role};
use seedstorm_base::ids::{NodeId, Voters};
use seedstorm_base::time::Time;
use seedstorm_base::vec_map::VecMap;
use seedstorm_model::explain::{Delivery, Explanation, RunRecord, StateTable};

type Run<'a> = RunRecord<'a, Paxos>;

pub(super) fn explain(run: &Run<'_>) -> Explanation {
    let mut explanation = Explanation::default();
    let out = &mut explanation;
    let conclusion = match run.violation.property.as_str() {
        "ballots_monotone" => ballots_monotone(run, out),
        "p2c" => p2c(run, out),
        "no_false_learning" => no_false_learning(run, out),
        "nontriviality" => nontriviality(run, out),
        "agreement" => agreement(run, out),
        _ => None,
    };
    conclude(out, run, conclusion);
    out.set_table(table(run));
    explanation
}

fn table(run: &Run<'_>) -> StateTable {
    let columns = ["node", "role", "promised", "accepted", "in ballot", "learned"];
    let mut table = StateTable::new("Promises and accepted values; ballot 2.n1 is round 2 of n1", &columns);
    for node in cluster_rows(run) {
        let state = run.nodes.get(node).map(|view| view.state);
        let acceptor = state.map_or(*run.nodes.disk(node), Paxos::acceptor);
        let cells = [
            (acceptor.promised != Ballot::default()).then(|| format!("{:?}", acceptor.promised)),
            acceptor.accepted.map(|it| it.value.to_string()),
            acceptor.accepted.map(|it| format!("{:?}", it.ballot)),
            state.and_then(Paxos::chosen).map(|value| value.to_string()),
        ];
        let mut row = vec![node.to_string(), role(run, node)];
        row.extend(cells.map(|cell| cell.unwrap_or(EMPTY.to_owned())));
        table.rows.push(row);
    }
    table
}

/// All proposals, with the instants at which they were made.
fn proposals(run: &Run<'_>) -> Vec<(Time, Proposal)> {
    let proposals = run.facts.iter().filter_map(|(at, fact)| match fact {
        Fact::Proposed(proposal) => Some((at.now, *proposal)),
        _ => None,
    });
    proposals.collect()
}

/// The acceptors of a proposal in the order of their acceptances, and the instant of the last one.
fn acceptors(run: &Run<'_>, proposal: Proposal) -> (Vec<NodeId>, Time) {
    let (mut nodes, mut last) = (Vec::new(), Time::ZERO);
    for (at, fact) in run.facts {
        if *fact == Fact::Accepted(proposal) && !nodes.contains(&at.node) {
            nodes.push(at.node);
            last = at.now;
        }
    }
    (nodes, last)
}

fn add_acceptances(run: &Run<'_>, proposal: Proposal, out: &mut Explanation) {
    let (nodes, last) = acceptors(run, proposal);
    if !nodes.is_empty() {
        out.event(
            last,
            &format!("{} had accepted value {} in ballot {:?}", list(&nodes), proposal.value, proposal.ballot),
        );
    }
}

/// Adds a proposal. If the messages of its proposer are recorded, it also says which promises had reached that node.
fn add_proposal(run: &Run<'_>, at: Time, Proposal { ballot, value }: Proposal, out: &mut Explanation) {
    let proposer = ballot.proposer;
    let mut text = format!("{proposer} proposed value {value} in ballot {ballot:?}");
    if run.violation.evidence.nodes.contains(&proposer) {
        let own = run.facts.iter().filter_map(|(by, fact)| match *fact {
            Fact::Accepted(it) if by.node == proposer && by.now <= at && it.ballot < ballot => Some((it, proposer)),
            _ => None,
        });
        let (mut promised, mut highest) = (vec![proposer], own.max());
        for message in run.messages.iter().filter(|it| it.to == proposer && it.at <= at) {
            if let Delivery::Arrived(Message::Promise(of, accepted)) = message.delivery
                && of == ballot
            {
                promised.push(message.from);
                highest = highest.max(accepted.map(|accepted| (accepted, message.from)));
            }
        }
        text += &format!(", with promises from {}", list(&promised));
        if let Some((accepted, by)) = highest.filter(|(accepted, _)| accepted.value != value) {
            let source = if by == proposer {
                "it had itself accepted".to_owned()
            } else {
                format!("the promise of {by} reported")
            };
            text += &format!("; {source} {} from ballot {:?}", accepted.value, accepted.ballot);
        }
    }
    out.event(at, &text);
}

/// The proposal of this value that the most nodes accepted.
fn best_proposal(run: &Run<'_>, value: Value) -> Option<(Time, Proposal)> {
    let of_value = proposals(run).into_iter().filter(|(_, proposal)| proposal.value == value);
    most_accepted(run, of_value)
}

/// Of these proposals, the one that the most nodes accepted, and of several such the highest.
fn most_accepted(run: &Run<'_>, proposals: impl Iterator<Item = (Time, Proposal)>) -> Option<(Time, Proposal)> {
    let mut accepted_by: VecMap<Proposal, Voters> = VecMap::new();
    for (at, fact) in run.facts {
        if let Fact::Accepted(proposal) = fact {
            accepted_by.or_insert(*proposal, Voters::NONE).insert(at.node);
        }
    }
    proposals.max_by_key(|(_, it)| (accepted_by.get(it).map_or(0, |nodes| nodes.len()), it.ballot))
}

fn ballots_monotone(run: &Run<'_>, out: &mut Explanation) -> Option<String> {
    let (node, now) = (run.evidence_node(0)?, run.violation.at);
    let began = |name: &str| {
        let is_named = |fact: &Fact| matches!(fact, Fact::Prepared(ballot) if run.evidence_is(name, ballot));
        run.facts.iter().find(|(_, fact)| is_named(fact)).map(|&(at, _)| at)
    };
    if let Some((ballot, before)) = run.evidence("ballot").zip(run.evidence("before")) {
        let first = began("before")?.now;
        out.event(first, &format!("{node} began ballot {before}"));
        add_crash(out, run.events, &[node], first);
        out.event(now, &format!("{node} began ballot {ballot}"));
        return Some("That is not a new, higher ballot of its own, so one ballot could get two values.".to_owned());
    }
    let promised = run.evidence("promised")?;
    let acceptor = run.nodes.get(node)?.state.acceptor();
    if run.evidence("accepted").is_some() {
        add_acceptances(run, acceptor.accepted?, out);
        return Some(format!("But {node} has promised only the lower ballot {promised}."));
    }
    let began = began("promised")?;
    out.event(
        began.now,
        &format!("{} began ballot {promised}, and {node} then promised to reject lower ballots", began.node),
    );
    add_crash(out, run.events, &[node], began.now);
    Some(match acceptor.promised {
        none if none == Ballot::default() => {
            format!("{node} now remembers no promise, so it could accept a lower ballot.")
        }
        lower => format!(
            "{node} now remembers only its promise for {lower:?}, so it could accept a ballot below {promised}."
        ),
    })
}

fn p2c(run: &Run<'_>, out: &mut Explanation) -> Option<String> {
    let proposals = proposals(run);
    let &(at, wrong) = proposals.iter().rfind(|(_, proposal)| run.evidence_is("proposal", proposal))?;
    let Proposal { ballot, value } = wrong;
    if let Some(&(first, other)) = proposals.iter().find(|(_, it)| it.ballot == ballot && it.value != value) {
        add_proposal(run, first, other, out);
        add_crash(out, run.events, &[ballot.proposer], first);
        add_proposal(run, at, wrong, out);
        return Some(format!("Ballot {ballot:?} now has two values, so nodes could learn different ones."));
    }
    let rivals = proposals.iter().filter(|(_, it)| it.ballot < ballot && it.value != value);
    let (first, rival) = most_accepted(run, rivals.copied())?;
    add_proposal(run, first, rival, out);
    add_acceptances(run, rival, out);
    add_proposal(run, at, wrong, out);
    add_unreported_acceptance(run, rival, ballot, out);
    Some(format!(
        "In every majority of the {} acceptors, the latest value accepted below {ballot:?} is not {value}, so two values \
         could be chosen.",
        run.config.acceptors.len()
    ))
}

/// Adds an acceptor whose promise for a higher ballot did not report this proposal, if there is one.
fn add_unreported_acceptance(run: &Run<'_>, proposal: Proposal, higher: Ballot, out: &mut Explanation) {
    for &(accepted, _) in run.facts.iter().filter(|(_, fact)| *fact == Fact::Accepted(proposal)) {
        let node = accepted.node;
        let is_silent = run.messages.iter().any(|it| {
            it.from == node && matches!(it.delivery, Delivery::Arrived(Message::Promise(of, last)) if of == higher && last < Some(proposal))
        });
        let had_begun = run
            .facts
            .iter()
            .any(|(at, fact)| at.node == node && at.now < accepted.now && *fact == Fact::Prepared(higher));
        if is_silent || had_begun {
            add_first_crash(out, run.events, node, accepted.now);
            let ballot = proposal.ballot;
            return out.conclusion(&format!(
                "{node} accepted in ballot {ballot:?}, but its promise for {higher:?} did not report that."
            ));
        }
    }
}

fn no_false_learning(run: &Run<'_>, out: &mut Explanation) -> Option<String> {
    let &(learned, Fact::Learned(value)) = run.facts.last()? else { return None };
    let (at, proposal) = best_proposal(run, value)?;
    add_proposal(run, at, proposal, out);
    add_acceptances(run, proposal, out);
    out.event(learned.now, &format!("{} took {value} as chosen", learned.node));
    let (most, all) = (acceptors(run, proposal).0.len(), run.config.acceptors);
    Some(format!(
        "At most {most} of {} acceptors accepted it in one ballot, and a majority is {}.",
        all.len(),
        all.majority()
    ))
}

fn nontriviality(run: &Run<'_>, out: &mut Explanation) -> Option<String> {
    match *run.facts.last()? {
        (at, Fact::Proposed(proposal)) => add_proposal(run, at.now, proposal, out),
        (at, Fact::Learned(value)) => out.event(at.now, &format!("{} took {value} as chosen", at.node)),
        _ => return None,
    }
    Some("No client had requested this value.".to_owned())
}

fn agreement(run: &Run<'_>, out: &mut Explanation) -> Option<String> {
    let first = run.facts.iter().find(|(_, fact)| matches!(fact, Fact::Learned(_)))?;
    for (learned, fact) in [first, run.facts.last()?] {
        let &Fact::Learned(value) = fact else { return None };
        add_acceptances(run, best_proposal(run, value)?.1, out);
        out.event(learned.now, &format!("{} took {value} as chosen", learned.node));
    }
    Some("Two different values were chosen.".to_owned())
}
