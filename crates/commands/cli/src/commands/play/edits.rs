//! Turns a move of the user into faults. Nothing that happens before the instant of the move changes.
//!
//! A new fault has no end. A repair, such as a restart, gives one to the faults that are in force.

use super::action::{Message, Move};
use super::board::Played;
use seedstorm_base::ids::{NodeId, NodeSet};
use seedstorm_base::time::{Span, Time};
use seedstorm_model::fault::links::{Cut, Links, Shape};
use seedstorm_model::fault::spec::Faults;
use seedstorm_model::fault::{
    Fault, FaultEntry, FaultKind, FixedFate, LinkEnd, MessageOverride, StrikePoint, Target, Unsynced,
};

/// The kinds of fault whose node restarts when they end.
const CRASHES: [FaultKind; 6] = {
    use FaultKind::{Crash, Damage, Kill, Power, SyncFail, Wipe};
    [Crash, Kill, Power, Wipe, Damage, SyncFail]
};

/// Changes `faults`, which are those of the run that was `played`. An error says why the move is not possible.
pub(super) fn make(what: Move, at: Time, played: &Played, faults: &mut Faults) -> Result<(), String> {
    let run_for = played.scenario.run_for;
    if at.0 >= run_for.0 {
        return Err(format!("faults end at {run_for}, so that the cluster can recover; go to an earlier instant"));
    }
    if at >= played.outcome.ended_at {
        return Err("the run ends here; go to an earlier instant".to_owned());
    }
    if let Some(node) = what.nodes().into_iter().find(|node| node.0 >= played.nodes) {
        return Err(format!("there is no node {node}"));
    }
    let mut edit = Edit { at, played, faults };
    let strike = StrikePoint::Between;
    let partition = |shape, cut| Fault::Partition { links: Links { shape, cut, ..Links::default() } };
    match what {
        Move::Crash(node) => edit.add(Fault::Crash { unsynced: Unsynced::default(), strike }, Target::node(node), None),
        Move::Pause(node) => edit.add(Fault::Pause { strike }, Target::node(node), None),
        Move::Isolate(node) => edit.add(partition(Shape::Isolate, Vec::new()), Target::node(node), None),
        Move::Cut(a, b) if a == b => return Err("a link needs two different nodes".to_owned()),
        Move::Cut(a, b) => edit.add(partition(Shape::Link, vec![one_way(a, b), one_way(b, a)]), Target::Any, None),
        Move::Restart(node) => edit.end_on(node, &CRASHES, "no crash keeps this node down")?,
        Move::Resume(node) => edit.end_on(node, &[FaultKind::Pause], "this node is not paused")?,
        Move::Rejoin(node) => edit.heal(&|from, to| from == node || to == node)?,
        Move::Heal(a, b) => edit.heal(&|from, to| [(a, b), (b, a)].contains(&(from, to)))?,
        Move::Drop(message) => edit.fix_fate(message, None)?,
        Move::Delay(message, by) => edit.fix_fate(message, Some(by))?,
    }
    Ok(())
}

fn one_way(from: NodeId, to: NodeId) -> Cut {
    Cut { from: NodeSet::from_iter([from]), to: NodeSet::from_iter([to]) }
}

/// Checks that the run `after` a move at this instant has the past of the one `before`, and that its new faults strike.
pub(super) fn check(at: Time, before: &Played, after: &Played) -> Result<(), String> {
    let arrivals = |played: &Played| {
        let of_message = |it: &MessageOverride| {
            delays(it.fate).into_iter().filter(|&delay| it.sent_at.is_some_and(|sent| sent + delay < at)).count()
        };
        played.fates.iter().map(of_message).sum::<usize>()
    };
    if arrivals(after) != arrivals(before) {
        return Err("a later message waits behind this one, and would have arrived by now; go back a step".to_owned());
    }
    let is_new = |entry: &&FaultEntry| before.plan.timeline.iter().all(|old| old.id != entry.id);
    if after.plan.timeline.iter().filter(is_new).any(|entry| !after.effects.contains_key(&entry.id)) {
        return Err("this would have no effect: the node is not running, or \"faults.budget\" forbids it".to_owned());
    }
    Ok(())
}

struct Edit<'a> {
    at: Time,
    played: &'a Played,
    faults: &'a mut Faults,
}

impl<'a> Edit<'a> {
    fn add(&mut self, kind: Fault, who: Target, lasts: Option<Span>) {
        let timeline = &mut self.faults.timeline;
        let ids = (1..=timeline.len() + 1).map(|number| format!("{}-{number}", kind.kind()));
        let id = ids.into_iter().find(|id| timeline.iter().all(|entry| entry.id != *id)).unwrap_or_default();
        timeline.push(FaultEntry { id, at: Some(self.at), after: None, lasts, kind, who });
    }

    /// The faults that are in force, with the nodes and links that they have hit, and since when.
    fn in_force(&self) -> Vec<(&'a FaultEntry, Time)> {
        let since = |entry: &'a FaultEntry| {
            let effect = self.played.effects.get(&entry.id)?;
            let is_in_force = effect.began <= self.at && effect.ended.is_none_or(|ended| ended > self.at);
            is_in_force.then_some((entry, effect.began))
        };
        self.played.outcome.plan.timeline.iter().filter_map(since).collect()
    }

    /// Ends a fault now. One that has only just begun is removed, unless it has cost a node its memory.
    fn end(&mut self, ended: &FaultEntry, began: Time) {
        let timeline = &mut self.faults.timeline;
        if began == self.at && !CRASHES.contains(&ended.kind.kind()) {
            timeline.retain(|entry| entry.id != ended.id);
        } else if let Some(entry) = timeline.iter_mut().find(|entry| entry.id == ended.id) {
            entry.lasts = Some(self.at.since(began));
        }
    }

    /// Ends the faults of these kinds on a node. One that has hit several nodes ends for all of them.
    fn end_on(&mut self, node: NodeId, kinds: &[FaultKind], otherwise: &str) -> Result<(), String> {
        let mut faults = self.in_force();
        faults.retain(|(entry, _)| {
            kinds.contains(&entry.kind.kind()) && matches!(&entry.who, Target::Nodes(nodes) if nodes.contains(node))
        });
        faults.iter().for_each(|&(entry, began)| self.end(entry, began));
        if faults.is_empty() { Err(otherwise.to_owned()) } else { Ok(()) }
    }

    /// Ends the partitions and clogs of these links. On its other links, a new fault takes the place of each.
    fn heal(&mut self, is_healed: &dyn Fn(NodeId, NodeId) -> bool) -> Result<(), String> {
        let mut faults = self.in_force();
        let has_link = |cut: &Cut| cut.from.iter().any(|from| cut.to.iter().any(|to| is_healed(from, to)));
        faults.retain(|(entry, _)| {
            matches!(&entry.kind, Fault::Partition { links } | Fault::Clog { links } if links.cut.iter().any(has_link))
        });
        for &(entry, began) in &faults {
            self.end(entry, began);
            let mut rest = entry.kind.clone();
            let Some(links) = rest.links_mut() else { continue };
            (links.cut, links.shape) = (without(&links.cut, is_healed), Shape::All);
            if !links.cut.is_empty() {
                self.add(rest, Target::Any, entry.lasts.map(|lasts| (began + lasts).since(self.at)));
            }
        }
        if faults.is_empty() { Err("no fault cuts this link".to_owned()) } else { Ok(()) }
    }

    /// Drops a message in flight, or delays it. If it was duplicated, that is the copy that arrives next.
    fn fix_fate(&mut self, Message { from, to, sent_at, place }: Message, delay: Option<Span>) -> Result<(), String> {
        let is_beside = |it: &&MessageOverride| (it.from, it.to, it.sent_at) == (from, to, Some(sent_at));
        let sent: Vec<&MessageOverride> = self.played.fates.iter().filter(is_beside).collect();
        let gone = || "this message is not in flight, or a clog holds it".to_owned();
        if sent_at > self.at {
            return Err(gone());
        }
        let message = *sent.get(place).ok_or_else(gone)?;
        let mut delays = delays(message.fate);
        let next = delays.iter().position(|&delay| sent_at + delay > self.at).ok_or_else(gone)?;
        if let (Some(by), LinkEnd::Node(from), LinkEnd::Node(to)) = (delay, from, to)
            && self.played.scenario.network.fifo
        {
            // Later messages must not overtake it.
            let links = Links { cut: vec![one_way(from, to)], ..Links::default() };
            self.add(Fault::Clog { links }, Target::Any, Some((sent_at + delays[next] + by).since(self.at)));
            return Ok(());
        }
        match delay {
            Some(by) => delays[next] = Span(delays[next].0.saturating_add(by.0)),
            None => drop(delays.remove(next)),
        }
        let fate = match delays[..] {
            [] => FixedFate::Drop,
            [delay] => FixedFate::Deliver(delay),
            [a, b, ..] => FixedFate::Twice(a, b),
        };
        // The time of sending selects the first message of a kind, so a later one has only its number. No message has
        // the number 0, which keeps another one from taking its place when an earlier fault is added.
        let is_first = sent[..place].iter().all(|other| other.kind != message.kind);
        let (sent_at, nth) = if is_first { (Some(sent_at), 0) } else { (None, message.nth) };
        let fixed = MessageOverride { sent_at, nth, fate, ..message.clone() };
        match self.faults.messages.iter_mut().find(|it| selects(it, message) && (is_first || it.nth == message.nth)) {
            Some(earlier) => *earlier = fixed,
            None => self.faults.messages.push(fixed),
        }
        Ok(())
    }
}

/// After how long each copy of a message arrives, the first one first.
fn delays(fate: FixedFate) -> Vec<Span> {
    match fate {
        FixedFate::Drop => Vec::new(),
        FixedFate::Deliver(delay) => vec![delay],
        FixedFate::Twice(a, b) => vec![a.min(b), a.max(b)],
    }
}

/// Whether an override has fixed the fate of this message.
pub(super) fn selects(fixed: &MessageOverride, message: &MessageOverride) -> bool {
    let is_its_turn = fixed.sent_at == message.sent_at || fixed.nth == message.nth && fixed.sent_at < message.sent_at;
    is_its_turn
        && (fixed.from, fixed.to, &fixed.kind, fixed.fate) == (message.from, message.to, &message.kind, message.fate)
}

/// These cuts without some links. Senders that keep the same receivers stay together.
fn without(cuts: &[Cut], is_healed: &dyn Fn(NodeId, NodeId) -> bool) -> Vec<Cut> {
    let mut rest: Vec<Cut> = Vec::new();
    for (from, receivers) in cuts.iter().flat_map(|cut| cut.from.iter().map(move |from| (from, &cut.to))) {
        let to: NodeSet = receivers.iter().filter(|&to| to != from && !is_healed(from, to)).collect();
        if let Some(same) = rest.iter_mut().find(|cut| cut.to == to) {
            same.from.insert(from);
        } else if !to.is_empty() {
            rest.push(Cut { from: NodeSet::from_iter([from]), to });
        }
    }
    rest
}
