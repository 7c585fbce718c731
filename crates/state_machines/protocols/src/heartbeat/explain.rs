//! Explains violations of the failure detectors, by what a monitor heard from a node and what it concluded.

use super::swim::{MemberState, Status};
use super::{Fact, Heartbeat, Message};
use crate::narration::{EMPTY, add_crash, add_drops, add_pause, cluster_rows, conclude, list, table_nodes};
use seedstorm_base::ids::{NodeId, NodeSet};
use seedstorm_base::time::{Span, Time};
use seedstorm_model::explain::{Delivery, Explanation, RunRecord, StateTable, short_time};
use seedstorm_model::property::{Evidence, Phase, WorldEvent};

type Run<'a> = RunRecord<'a, Heartbeat>;

/// The node that violated a property, and the node that it was wrong about.
#[derive(Clone, Copy)]
struct Pair {
    monitor: NodeId,
    peer: NodeId,
}

pub(super) fn explain(run: &Run<'_>) -> Explanation {
    let mut explanation = Explanation::default();
    let out = &mut explanation;
    let pair = pair_of(run);
    out.set_subject(subject(run, pair));
    out.set_table(pair.map_or_else(|| suspicions_table(run), |pair| views_table(run, pair.peer)));
    let conclusion = match (run.violation.property.as_str(), pair) {
        ("weak_accuracy", _) => weak_accuracy(run, out),
        ("strong_accuracy", Some(pair)) => Some(strong_accuracy(run, pair, out)),
        ("detection_bound", Some(pair)) => detection_bound(run, pair, out),
        (_, Some(pair)) => swim(run, pair, out),
        (_, None) => None,
    };
    conclude(out, run, conclusion);
    explanation
}

/// Explains why the nodes did not come to suspect exactly those that are down.
pub(super) fn liveness(run: &Run<'_>) -> Explanation {
    let mut explanation = Explanation::default();
    let out = &mut explanation;
    let healed = run.events.iter().find(|(_, event)| *event == WorldEvent::Phase(Phase::Liveness));
    let healed = healed.map_or(Time::ZERO, |&(at, _)| at);
    out.event(healed, "the faults stopped");
    let pair = wrong_pair(run, healed);
    out.set_subject(subject(run, pair));
    let conclusion = pair.map(|pair| wrong_view(run, pair, out));
    let missing = || Some(format!("The nodes did not agree on who is up: {}.", run.evidence("missing")?));
    conclude(out, run, conclusion.or_else(missing));
    out.set_table(who_suspects_whom(run));
    explanation
}

/// For the cluster view: first the monitor, and then its peer.
fn subject(run: &Run<'_>, pair: Option<Pair>) -> Evidence {
    let nodes = pair.into_iter().flat_map(|pair| [pair.monitor, pair.peer]);
    nodes.fold(Evidence::new(&run.violation.evidence.kind), Evidence::node)
}

fn suspects(run: &Run<'_>, Pair { monitor, peer }: Pair) -> bool {
    run.nodes.get(monitor).is_some_and(|view| view.state.suspects(&run.config.watch_graph, monitor, peer))
}

/// A node that had to recover and is wrong about a peer, or else one that has been wrong since the faults stopped.
fn wrong_pair(run: &Run<'_>, healed: Time) -> Option<Pair> {
    let core: NodeSet = run.violation.evidence.nodes.iter().copied().collect();
    let is_about_crashes = run.violation.property.ends_with("completeness");
    let peers = (0..run.nodes.count()).map(NodeId).filter(|&peer| core.contains(peer) != is_about_crashes);
    let mut pairs =
        peers.flat_map(|peer| run.config.watch_graph.watchers(peer).map(move |monitor| Pair { monitor, peer }));
    let wrong_now = pairs.find(|&pair| core.contains(pair.monitor) && suspects(run, pair) == core.contains(pair.peer));
    wrong_now.or_else(|| {
        run.facts.iter().rev().take_while(|(at, _)| at.now >= healed).find_map(|(at, fact)| match *fact {
            Fact::Suspected(peer) if core.contains(peer) => Some(Pair { monitor: at.node, peer }),
            _ => None,
        })
    })
}

fn wrong_view(run: &Run<'_>, pair: Pair, out: &mut Explanation) -> String {
    let Pair { monitor, peer } = pair;
    add_crash(out, run.events, &[peer], Time::ZERO);
    let suspicion = run.facts.iter().rfind(|(at, fact)| at.node == monitor && *fact == Fact::Suspected(peer));
    suspicion.into_iter().for_each(|(at, _)| out.event(at.now, &format!("{monitor} suspected {peer}")));
    add_last_heard(run, pair, out);
    let (now, (state, since)) = (short_time(run.violation.at), condition(run, peer));
    let since = if since == Time::ZERO { "from the start".to_owned() } else { format!("since {}", short_time(since)) };
    match (suspects(run, pair), run.nodes.get(peer).is_some()) {
        (true, _) => format!("At {now}, {monitor} still suspected {peer}, which had been {state} {since}."),
        (false, false) => format!("At {now}, {monitor} still trusted {peer}, which had been {state} {since}."),
        (false, true) => format!("That suspicion was wrong: {peer} had been {state} {since}."),
    }
}

fn who_suspects_whom(run: &Run<'_>) -> StateTable {
    let mut table = StateTable::new("Who suspects whom", &["node", "state", "suspects"]);
    for monitor in cluster_rows(run) {
        let peers = (0..run.nodes.count()).map(NodeId).filter(|&peer| suspects(run, Pair { monitor, peer }));
        let suspected = run.nodes.get(monitor).map_or(EMPTY.to_owned(), |_| list(&peers.collect::<Vec<NodeId>>()));
        table.rows.push(vec![monitor.to_string(), condition(run, monitor).0.to_owned(), suspected]);
    }
    table
}

fn pair_of(run: &Run<'_>) -> Option<Pair> {
    let (first, last) = (run.evidence_node(0)?, *run.violation.evidence.nodes.last()?);
    Some(match (run.violation.property.as_str(), run.facts.last()) {
        ("own_incarnation", _) => Pair { monitor: last, peer: first },
        ("never", Some(&(_, Fact::Suspected(peer) | Fact::Trusted(peer)))) => Pair { monitor: first, peer },
        _ => Pair { monitor: first, peer: last },
    })
}

/// Whether a node is running, paused or down, and since when.
fn condition(run: &Run<'_>, of: NodeId) -> (&'static str, Time) {
    let last = run.events.iter().rev().find_map(|(at, event)| match *event {
        WorldEvent::Boot { node, .. } | WorldEvent::Resume { node } if node == of => Some(("running", *at)),
        WorldEvent::Pause { node } if node == of => Some(("paused", *at)),
        WorldEvent::Crash { node, .. } | WorldEvent::Retire { node } | WorldEvent::Refused { node } if node == of => {
            Some(("down", *at))
        }
        _ => None,
    });
    last.unwrap_or((if run.nodes.get(of).is_some() { "running" } else { "down" }, Time::ZERO))
}

/// The last message of the peer that reached the monitor.
fn last_heard<'a>(run: &Run<'a>, Pair { monitor, peer }: Pair) -> Option<(Time, &'a Message)> {
    run.messages.iter().rev().find_map(|it| match &it.delivery {
        // The peer's own pings tell the monitor's detector nothing.
        Delivery::Arrived(Message::Ping(_)) => None,
        Delivery::Arrived(message) if (it.from, it.to) == (peer, monitor) => Some((it.at, message)),
        _ => None,
    })
}

/// Adds the last message of the peer that reached the monitor, and returns when it did.
fn add_last_heard(run: &Run<'_>, pair: Pair, out: &mut Explanation) -> Time {
    let Pair { monitor, peer } = pair;
    let Some((at, message)) = last_heard(run, pair) else { return Time::ZERO };
    let what = match message {
        Message::Beat(round) => format!(": the heartbeat of round {round}"),
        Message::Ack(round) => format!(": the answer to the ping of round {round}"),
        _ => String::new(),
    };
    out.event(at, &format!("the latest sign of life from {peer} reached {monitor}{what}"));
    at
}

pub(super) fn state_text(state: MemberState) -> String {
    let status = match state.status() {
        Status::Alive => "alive",
        Status::Suspect => "suspect",
        Status::Dead => "dead",
    };
    format!("{status} in incarnation {}", state.incarnation())
}

fn views_table(run: &Run<'_>, peer: NodeId) -> StateTable {
    let graph = &run.config.watch_graph;
    let columns = ["node", "state", &format!("view of {peer}"), &format!("last message from {peer}")];
    let mut table = StateTable::new(&format!("{peer} and the nodes that monitor it"), &columns);
    for node in table_nodes(&run.violation.evidence.nodes, &mut graph.watchers(peer)) {
        let view = match run.nodes.get(node).map(|view| (view.state, view.state.swim())) {
            Some((_, Some(swim))) => state_text(swim.state_of(peer)),
            Some((state, None)) if node != peer => {
                if state.reports_suspicion(run.config, node, peer) { "suspected" } else { "trusted" }.to_owned()
            }
            _ => EMPTY.to_owned(),
        };
        let heard = last_heard(run, Pair { monitor: node, peer }).map_or(EMPTY.to_owned(), |(at, _)| short_time(at));
        table.rows.push(vec![node.to_string(), condition(run, node).0.to_owned(), view, heard]);
    }
    table
}

fn suspicions_table(run: &Run<'_>) -> StateTable {
    let mut table = StateTable::new("Suspicions so far", &["node", "state", "suspected by"]);
    for node in cluster_rows(run) {
        let suspicions = run.facts.iter().filter(|(_, fact)| *fact == Fact::Suspected(node));
        let monitors: Vec<NodeId> = suspicions.map(|(at, _)| at.node).collect();
        table.rows.push(vec![node.to_string(), condition(run, node).0.to_owned(), list(&monitors)]);
    }
    table
}

fn strong_accuracy(run: &Run<'_>, pair: Pair, out: &mut Explanation) -> String {
    let (Pair { monitor, peer }, now) = (pair, run.violation.at);
    let heard = add_last_heard(run, pair, out);
    // Faults matter from the last message on, and for as long as a detection takes.
    let since = heard.min(Time(now.0.saturating_sub(run.config.detection().unwrap_or(Span::ZERO).0)));
    add_pause(out, run.events, monitor, since);
    add_crash(out, run.events, &[monitor], since);
    add_drops(out, run, monitor, &[peer], since);
    let is_unread = |&(arrived, message): &(Time, &Message)| {
        let mut since = run.receipts.iter().rev().take_while(|it| it.at.now >= arrived);
        !since.any(|it| (it.from, it.at.node) == (peer, monitor) && it.message == *message)
    };
    let unread = match last_heard(run, pair).filter(is_unread) {
        Some((_, Message::Beat(_))) => "; it had not yet read that heartbeat",
        Some(_) => "; it had not yet read that message",
        None => "",
    };
    out.event(now, &format!("{monitor} suspected that {peer} was down{unread}"));
    match condition(run, peer) {
        (state, Time::ZERO) => format!("But {peer} had been {state} from the start."),
        (state, since) => format!("But {peer} had been {state} since {}.", short_time(since)),
    }
}

fn weak_accuracy(run: &Run<'_>, out: &mut Explanation) -> Option<String> {
    const EXAMPLES: usize = 3;
    let interrupted = run.events.iter().filter_map(|(at, event)| match *event {
        WorldEvent::Crash { node, .. } | WorldEvent::Pause { node } => Some(node),
        WorldEvent::Boot { node, .. } if *at > Time::ZERO => Some(node),
        _ => None,
    });
    let interrupted: NodeSet = interrupted.collect();
    let healthy = run.nodes.up_nodes().map(|view| view.node).filter(|&node| !interrupted.contains(node));
    let watched = healthy.filter(|&node| run.config.watch_graph.watching(node) > 0);
    for (n, peer) in watched.take(EXAMPLES).enumerate() {
        let &(at, _) = run.facts.iter().find(|(_, fact)| *fact == Fact::Suspected(peer))?;
        if n == 0 {
            let before = run.events.partition_point(|&(time, _)| time <= at.now);
            add_pause(out, &run.events[..before], at.node, at.now);
        }
        out.event(at.now, &format!("{} suspected {peer}, which was running", at.node));
    }
    Some("Every monitored node that never crashed or paused has been suspected at some time.".to_owned())
}

fn detection_bound(run: &Run<'_>, pair: Pair, out: &mut Explanation) -> Option<String> {
    let Pair { monitor, peer } = pair;
    let crash = run.events.iter().find(|(at, _)| run.evidence_is("since", &Some(at)))?.0;
    out.event(crash, &format!("{peer} {}", if crash == Time::ZERO { "was not running" } else { "went down" }));
    add_last_heard(run, pair, out);
    let changes = run.facts.iter().rev().filter_map(|(at, fact)| match *fact {
        _ if at.node != monitor || at.now < crash => None,
        Fact::Suspected(of) if of == peer => Some((at.now, format!("{monitor} suspected {peer}"))),
        Fact::Trusted(of) if of == peer => Some((at.now, format!("{monitor} trusted {peer} again"))),
        _ => None,
    });
    for (at, what) in changes.take(2).collect::<Vec<_>>().iter().rev() {
        out.event(*at, what);
    }
    let back = run.events.iter().rfind(|(at, event)| {
        *at > crash && matches!(*event, WorldEvent::Boot { node, .. } | WorldEvent::Resume { node } if node == monitor)
    });
    if let Some((at, _)) = back {
        out.event(*at, &format!("{monitor} was running again after an outage of its own"));
    }
    let bound = run.config.detection()?;
    let deadline = short_time(back.map_or(crash, |&(at, _)| at) + bound);
    Some(format!("The detection bound of {bound} ended at {deadline}, but {monitor} still trusted {peer} after that."))
}

/// What a member reported about this peer, in words.
fn swim_report(fact: &Fact, peer: NodeId) -> Option<String> {
    Some(match *fact {
        Fact::Probed(of) if of == peer => format!("probed {peer}"),
        Fact::Learned(update) if update.of == peer => format!("recorded {peer} as {}", state_text(update.state)),
        Fact::Declared(update) if update.of == peer => format!("declared {peer} {}", state_text(update.state)),
        Fact::Unreached(update) if update.of == peer => {
            format!("gave up a probe of {peer}, and called it {}", state_text(update.state))
        }
        Fact::Confirmed(update, by) if update.of == peer => format!("counted {by} as a member that suspects {peer}"),
        _ => return None,
    })
}

fn swim(run: &Run<'_>, Pair { monitor, peer }: Pair, out: &mut Explanation) -> Option<String> {
    let property = run.violation.property.as_str();
    let is_relevant = |fact: &Fact| match property {
        "time_bounded_completeness" => matches!(fact, Fact::Probed(_)),
        "news_in_order" | "own_incarnation" | "bounded_piggyback" => matches!(fact, Fact::Learned(_)),
        _ => true,
    };
    let own = run.facts.iter().rev().filter(|(at, fact)| at.node == monitor && is_relevant(fact));
    let reports: Vec<_> = own.filter_map(|(at, fact)| Some((at.now, swim_report(fact, peer)?))).take(3).collect();
    for (at, what) in reports.iter().rev() {
        out.event(*at, &format!("{monitor} {what}"));
    }
    Some(match property {
        "news_in_order" => {
            format!("The latest update does not override what {monitor} knew, so it should have been ignored.")
        }
        "own_incarnation" => match run.evidence("its own") {
            Some(own) => format!("Only {peer} may raise its incarnation, and it has reached only {own}."),
            None => format!("{monitor} is running, so it should have refuted this."),
        },
        "suspicion_before_death" => {
            format!("{monitor} had not suspected that incarnation first, so {peer} could not refute it.")
        }
        "time_bounded_completeness" => format!(
            "{monitor} has made {} probes in a row without probing {peer}, and the limit is {}.",
            run.evidence("probes")?,
            run.evidence("at most")?
        ),
        "bounded_piggyback" => match run.evidence("times") {
            Some(times) => format!(
                "{monitor} has forwarded one update about {peer} {times} times, and the limit is {}.",
                run.evidence("at most")?
            ),
            None => format!(
                "{monitor} put {} updates into one message, and the limit is {}.",
                run.evidence("updates")?,
                run.evidence("limit")?
            ),
        },
        "independent_suspicions" => format!("The check found that {}.", run.violation.evidence.kind),
        _ => return None,
    })
}
