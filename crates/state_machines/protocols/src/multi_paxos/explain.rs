//! Explains violations of the invariants of Multi-Paxos, by who promised, proposed and accepted what in one slot.

use super::{Command, Fact, MultiPaxos, Slot};
use crate::narration::{EMPTY, add_crash, cluster_rows, conclude, list, number, role};
use crate::paxos::Ballot;
use crate::paxos::check::promise_text;
use crate::replicated::StateMachine;
use crate::replicated::explain::{self as machine, Export};
use seedstorm_base::digits::plural;
use seedstorm_base::ids::NodeId;
use seedstorm_base::time::Time;
use seedstorm_model::explain::{Explanation, RunRecord, StateTable};
use seedstorm_model::process::Payload;

type Run<'a, M> = RunRecord<'a, MultiPaxos<M>>;

pub(super) fn explain<M: StateMachine>(run: &Run<'_, M>, export: Export<MultiPaxos<M>>) -> Explanation {
    let mut explanation = Explanation::default();
    let out = &mut explanation;
    out.set_table(table(run));
    let conclusion = match run.violation.property.as_str() {
        "ballots_monotone" => ballots_monotone(run, out),
        "accepts_current_ballot" => accepts_current_ballot(run, out),
        "acceptances_kept" => acceptances_kept(run, out),
        "one_value_per_ballot_slot" => one_value_per_ballot_slot(run, out),
        "choice_is_stable" => choice_is_stable(run, out),
        "one_decision_per_slot" | "decided_prefix" => wrong_decision(run, out),
        _ => machine::narrate(run, export, out),
    };
    conclude(out, run, conclusion);
    explanation
}

fn command_name<O: Payload>(command: &Command<O>) -> String {
    match command {
        Command::Noop => "a no-op".to_owned(),
        Command::Client(id, _) => format!("request {id}"),
    }
}

fn table<M: StateMachine>(run: &Run<'_, M>) -> StateTable {
    let last = run.nodes.disk(run.evidence_node(0).unwrap_or_default()).log.last();
    let slot = number(run, "slot").or(number(run, "index")).unwrap_or(last.max(1));
    let title = "Promises and accepted values on the disks; ballot 2.n1 is round 2 of n1";
    let mut table =
        StateTable::new(title, &["node", "role", "promised", &format!("slot {slot}"), "in ballot", "applied up to"]);
    let ballot = |ballot: Ballot| (ballot != Ballot::default()).then(|| format!("{ballot:?}"));
    for node in cluster_rows(run) {
        let disk = run.nodes.disk(node);
        let cells = [
            ballot(disk.promised),
            disk.log.get(slot).map(|accepted| command_name(&accepted.command)),
            disk.log.get(slot).and_then(|accepted| ballot(accepted.ballot)),
            run.nodes.get(node).map(|view| view.state.decided.to_string()),
        ];
        let mut row = vec![node.to_string(), role(run, node)];
        row.extend(cells.map(|cell| cell.unwrap_or(EMPTY.to_owned())));
        table.rows.push(row);
    }
    table
}

/// A command that was proposed for a slot, and the nodes that reported to have accepted it.
struct SlotProposal {
    at: Time,
    proposer: NodeId,
    slot: Slot,
    ballot: Ballot,
    command: String,
    acceptors: Vec<NodeId>,
    /// When the last of them accepted it.
    accepted: Option<Time>,
}

impl SlotProposal {
    /// All proposals for the slot that the evidence names.
    fn all<M: StateMachine>(run: &Run<'_, M>) -> Option<Vec<Self>> {
        let slot = number(run, "slot")?;
        let mut all: Vec<Self> = Vec::new();
        for (at, fact) in run.facts {
            match *fact {
                Fact::Proposed { ballot, first, ref commands } if first <= slot => {
                    if let Some(command) = commands.get((slot - first) as usize) {
                        let command = command_name(command);
                        let (acceptors, accepted) = (Vec::new(), None);
                        all.push(Self { at: at.now, proposer: at.node, slot, ballot, command, acceptors, accepted });
                    }
                }
                Fact::Accepted { ballot, first, last } | Fact::Recovered { ballot, first, last }
                    if (first..=last).contains(&slot) =>
                {
                    if let Some(proposal) = all.iter_mut().rfind(|it| it.ballot == ballot)
                        && !proposal.acceptors.contains(&at.node)
                    {
                        proposal.acceptors.push(at.node);
                        proposal.accepted = Some(at.now);
                    }
                }
                _ => {}
            }
        }
        Some(all)
    }

    /// The last proposal for that slot in the ballot that the evidence has under this name.
    fn named<M: StateMachine>(run: &Run<'_, M>, name: &str) -> Option<Self> {
        Self::all(run)?.into_iter().rfind(|it| run.evidence_is(name, &it.ballot))
    }

    fn add_to(&self, out: &mut Explanation) {
        let Self { at, proposer, slot, ballot, command, acceptors, accepted } = self;
        let what = format!("{command} for slot {slot} in ballot {ballot:?}");
        match *accepted {
            Some(at) => {
                out.event(at, &format!("{} had accepted {what}, which {proposer} had proposed", list(acceptors)));
            }
            None => out.event(*at, &format!("{proposer} proposed {what}")),
        }
    }
}

/// Adds the promise that the evidence names, and a later crash of its node.
fn add_promise<M: StateMachine>(run: &Run<'_, M>, node: NodeId, out: &mut Explanation) {
    let promise = run.facts.iter().find_map(|(at, fact)| match fact {
        Fact::Promised { ballot } | Fact::Accepted { ballot, .. }
            if at.node == node && run.evidence_is("promised", ballot) =>
        {
            Some((at.now, ballot))
        }
        _ => None,
    });
    if let Some((at, ballot)) = promise {
        out.event(at, &format!("{node} promised to reject ballots below {ballot:?}"));
    }
    add_crash(out, run.events, &[node], promise.map_or(Time::ZERO, |(at, _)| at));
}

fn ballots_monotone<M: StateMachine>(run: &Run<'_, M>, out: &mut Explanation) -> Option<String> {
    let node = run.evidence_node(0)?;
    if let Some((promised, lower)) = run.evidence("promised").zip(run.evidence("then")) {
        add_promise(run, node, out);
        let remembered = if lower == promise_text(Ballot::default()) {
            lower.to_owned()
        } else {
            format!("only its promise for {lower}")
        };
        return Some(format!("{node} now remembers {remembered}, so it could accept a ballot below {promised}."));
    }
    let is_earlier =
        |fact: &Fact<M::Op>| matches!(fact, Fact::Prepared { ballot } if run.evidence_is("before", ballot));
    let (first, _) = run.facts.iter().find(|(_, fact)| is_earlier(fact))?;
    out.event(first.now, &format!("{node} began ballot {}", run.evidence("before")?));
    add_crash(out, run.events, &[node], first.now);
    out.event(run.violation.at, &format!("{node} began ballot {}", run.evidence("ballot")?));
    Some("That is not a new, higher ballot of its own, so one ballot could get two commands for a slot.".to_owned())
}

fn accepts_current_ballot<M: StateMachine>(run: &Run<'_, M>, out: &mut Explanation) -> Option<String> {
    let (node, SlotProposal { slot, ballot, command, .. }) =
        (run.evidence_node(0)?, SlotProposal::named(run, "accepted")?);
    add_promise(run, node, out);
    out.event(run.violation.at, &format!("{node} accepted {command} for slot {slot} in the lower ballot {ballot:?}"));
    Some(format!(
        "The leader of {} relies on the promise, and could choose another command.",
        run.evidence("promised")?
    ))
}

fn acceptances_kept<M: StateMachine>(run: &Run<'_, M>, out: &mut Explanation) -> Option<String> {
    let (node, proposal) = (run.evidence_node(0)?, SlotProposal::named(run, "ballot")?);
    proposal.add_to(out);
    add_crash(out, run.events, &[node], proposal.at);
    Some(format!("This acceptance is not on the disk of {node}, so a later leader might not learn of it."))
}

fn one_value_per_ballot_slot<M: StateMachine>(run: &Run<'_, M>, out: &mut Explanation) -> Option<String> {
    let (node, last) = (run.evidence_node(0)?, SlotProposal::named(run, "ballot")?);
    let SlotProposal { slot, ballot, .. } = last;
    if let Some(first) = SlotProposal::all(run)?.iter().find(|it| it.ballot == ballot && it.command != last.command) {
        first.add_to(out);
        add_crash(out, run.events, &[node], first.at);
        last.add_to(out);
        return Some(format!("Ballot {ballot:?} now has two commands for slot {slot}."));
    }
    last.add_to(out);
    if last.proposer != ballot.proposer {
        return Some(format!("But only {} may propose in that ballot.", ballot.proposer));
    }
    add_crash(out, run.events, &[node], last.at);
    let held = command_name(&run.nodes.disk(node).log.get(slot)?.command);
    Some(format!("But the disk of {node} has {held} for that slot and ballot."))
}

fn choice_is_stable<M: StateMachine>(run: &Run<'_, M>, out: &mut Explanation) -> Option<String> {
    let (chosen, later) = (SlotProposal::named(run, "in_ballot")?, SlotProposal::named(run, "ballot")?);
    let ballot = later.ballot;
    chosen.add_to(out);
    let place = run.facts.iter().rposition(|(_, fact)| *fact == Fact::Elected { ballot })?;
    let promises = run.facts[..place].iter().filter(|(_, fact)| *fact == Fact::Promised { ballot });
    let promised: Vec<NodeId> = promises.map(|(at, _)| at.node).collect();
    let has_forgotten = |&node: &NodeId| {
        run.nodes.disk(node).log.get(chosen.slot).is_none_or(|it| command_name(&it.command) != chosen.command)
    };
    let forgetful: Vec<NodeId> = chosen.acceptors.iter().copied().filter(has_forgotten).collect();
    add_crash(out, run.events, &forgetful, chosen.at);
    let elected =
        format!("{} became leader in ballot {ballot:?}, after {} had promised", later.proposer, list(&promised));
    out.event(run.facts[place].0.now, &elected);
    later.add_to(out);
    Some(format!(
        "A majority accepted {}, so it is chosen, and every higher ballot must propose it again.",
        chosen.command
    ))
}

fn wrong_decision<M: StateMachine>(run: &Run<'_, M>, out: &mut Explanation) -> Option<String> {
    let node = *run.violation.evidence.nodes.last()?;
    let Some(slot) = number(run, "slot") else {
        add_crash(out, run.events, &[node], Time::ZERO);
        let (applied, on_disk) = (number(run, "applied")?, number(run, "on_disk")?);
        out.event(
            run.violation.at,
            &format!("{node} had applied {}, and its disk had {on_disk} as decided", plural(applied, "slot")),
        );
        return Some(match (number(run, "before")?, number(run, "then")?) {
            (before, _) if applied < before => format!("But it had applied {} before.", plural(before, "slot")),
            (_, before) if on_disk < before => format!("But its disk had {before} as decided before."),
            _ => "It has applied fewer slots than its own disk has as decided.".to_owned(),
        });
    };
    let proposals = SlotProposal::all(run)?;
    let applied = run.nodes.get(node)?.state.log().get(slot).map(|accepted| command_name(&accepted.command));
    let chosen = proposals.iter().find(|it| it.acceptors.len() >= run.config.acceptors.majority());
    let own = proposals.iter().rfind(|it| Some(&it.command) == applied.as_ref());
    for proposal in chosen.filter(|it| Some(&it.command) != applied.as_ref()).into_iter().chain(own) {
        proposal.add_to(out);
    }
    let what = match &applied {
        Some(command) => format!("{node} applied {command} in slot {slot}"),
        None => format!("{node} skipped slot {slot}, which is empty in its log"),
    };
    out.event(run.violation.at, &what);
    Some(match chosen {
        Some(it) if Some(&it.command) == applied.as_ref() => {
            format!("But {} had applied another command there.", run.evidence_node(0)?)
        }
        Some(it) => format!("But a majority had chosen {} for that slot.", it.command),
        None => format!(
            "But no majority of the {} acceptors had accepted a command there in one ballot.",
            run.config.acceptors.len()
        ),
    })
}
