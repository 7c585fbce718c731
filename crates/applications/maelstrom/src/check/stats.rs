//! How many operations have succeeded, how long they took, and how many messages.

use std::collections::{BTreeMap, BTreeSet};

use seedstorm_base::digits::one_or_many;
use seedstorm_base::ids::NodeId;
use seedstorm_base::time::{Span, Time};
use seedstorm_history::operations::{Answer, History, Operation};
use seedstorm_model::process::ClusterLayout;
use seedstorm_model::property::measure::{Measure, Reading};
use seedstorm_model::property::{Evaluation, EventContext, Evidence, NodeView, Property, Report};
use serde_json::Number;

use super::add_quantiles;
use crate::message::{Complaint, Fact, Traffic};
use crate::node::Node;
use crate::rpc::{Ending, Op, Purpose, Reply, history_op};
use crate::settings::Config;

/// With fewer operations of a kind, it may be chance that none has succeeded: in general, and of those that compare.
const ENOUGH: [usize; 2] = [5, 60];

/// When the nodes had been set up. Maelstrom asks only from then on.
#[derive(Default)]
struct Start {
    ready: BTreeSet<NodeId>,
    at: Time,
}

impl Start {
    fn note(&mut self, at: EventContext, fact: &Fact) {
        if *fact == Fact::Ready && self.ready.insert(at.node) {
            self.at = at.now;
        }
    }
}

/// The operations that have reached their end, with their outcome, except for timeouts that the start has caused.
fn ended(history: &History<Op, Reply>, start: Time) -> impl Iterator<Item = (&Operation<Op, Reply>, Time, Answer)> {
    let asked = history
        .operations
        .iter()
        .filter(move |it| it.op.purpose != Purpose::Local && (it.invoked >= start || it.reply.is_some()));
    asked.filter_map(|operation| operation.returned.map(|(at, answer)| (operation, at, answer)))
}

/// Whether it is more than chance that none of these has succeeded. `written` has each key's first confirmed write.
fn never_succeeds(all: &[&Operation<Op, Reply>], written: &BTreeMap<String, Time>) -> bool {
    let mut counts = [0; 2];
    for Operation { op, invoked, reply, .. } in all {
        let key = op.body().get("key").filter(|_| op.body()["type"] != "send").map(ToString::to_string);
        match (reply.as_ref().map(|reply| &reply.ending), key) {
            (Some(Ending::Ok), _) => return false,
            (Some(Ending::Error(Some(20))), Some(key)) if written.get(&key).is_none_or(|at| at >= invoked) => {}
            (Some(Ending::Error(Some(22))), Some(_)) => counts[1] += 1,
            _ => counts[0] += 1,
        }
    }
    counts[0] >= ENOUGH[0] || counts[1] >= ENOUGH[1]
}

fn with_complaint(evidence: Evidence, node: NodeId, complaint: &Complaint) -> Evidence {
    let Complaint { kind, line, says } = complaint.clone();
    evidence.node(node).text("because", kind.to_owned()).text("line", line).text("protocol says", says)
}

/// A quotient with up to six decimals, rounded down.
fn quotient(part: u64, whole: u64) -> Option<Number> {
    Number::from_f64((u128::from(part) * 1_000_000).checked_div(whole.into())? as f64 / 1e6)
}

/// Each kind of operation succeeds at times.
#[derive(Default)]
pub(crate) struct Stats {
    /// That of each node in each of its lives.
    traffic: BTreeMap<(NodeId, u32), Traffic>,
    /// How many operations were ok, failed, and have an unknown outcome; and how long the first took.
    counts: [u64; 3],
    latencies: Vec<Span>,
    stray: Option<(NodeId, Complaint)>,
    start: Start,
}

impl Stats {
    fn total(&self, of: fn(&Traffic) -> u64) -> u64 {
        self.traffic.values().map(of).sum()
    }

    fn unanswered(&self, f: &str, all: &[&Operation<Op, Reply>]) -> Evidence {
        let evidence = Evidence::new("no operation of one kind has succeeded")
            .text("kind", format!("{f}, asked {} {}", all.len(), one_or_many(all.len() as u64, "time", "times")));
        match (all.iter().find_map(|operation| operation.reply.as_ref()), &self.stray) {
            (Some(Reply { from, ending: Ending::Malformed(complaint), .. }), _) => {
                with_complaint(evidence, *from, complaint)
            }
            (Some(reply), _) => evidence.node(reply.from).value("first reply", reply),
            (None, Some((node, complaint))) => with_complaint(evidence, *node, complaint),
            (None, None) => evidence.value("never answered", &all[0].op),
        }
    }
}

impl Property<Node> for Stats {
    const NAME: &'static str = "stats";
    const ABOUT: &'static str = "each kind of operation succeeds at least once";

    fn new(_: &Config, _: &ClusterLayout) -> Self {
        Self::default()
    }

    fn on_fact(&mut self, at: EventContext, fact: &Fact) -> Evaluation {
        self.start.note(at, fact);
        if let (Fact::Stray(complaint), None) = (fact, &self.stray) {
            self.stray = Some((at.node, complaint.clone()));
        }
        Evaluation::Skip
    }

    fn on_turn(&mut self, at: EventContext, view: NodeView<'_, Node>) -> Evaluation {
        self.traffic.insert((at.node, at.life), view.state.traffic());
        Evaluation::Skip
    }

    fn on_history(&mut self, now: Time, history: &History<Op, Reply>) -> (Time, Evaluation) {
        let mut kinds: BTreeMap<&str, Vec<&Operation<Op, Reply>>> = BTreeMap::new();
        let mut written = BTreeMap::new();
        for (operation, at, answer) in ended(history, self.start.at) {
            let f = history_op(&operation.op, None).f;
            kinds.entry(f).or_default().push(operation);
            if f == "write" && answer == Answer::Ok {
                written.entry(operation.op.body()["key"].to_string()).or_insert(at);
            }
            // A read has no effect in any case.
            self.counts[if answer == Answer::Info && f == "read" { Answer::Fail } else { answer } as usize] += 1;
            self.latencies.extend((answer == Answer::Ok).then(|| at.since(operation.invoked)));
        }
        let is_error =
            |operation: &&Operation<Op, Reply>| matches!(operation.reply, Some(Reply { ending: Ending::Error(_), .. }));
        let has_no_answer = self.latencies.is_empty() && !kinds.values().flatten().any(is_error);
        let failing = kinds.iter().find(|(_, all)| has_no_answer || never_succeeds(all, &written));
        match failing {
            Some((f, all)) => (now, self.unanswered(f, all).into()),
            None if kinds.is_empty() => (now, Evaluation::Skip),
            None => (now, Evaluation::Held),
        }
    }

    fn measurements(&self, _: Time) -> Vec<Measure> {
        let reading = Reading::CountEach { total: self.total(|it| it.sent), of: self.counts.iter().sum() };
        vec![Measure::new("msgs_per_op", "messages between nodes and services, for each operation", reading)]
    }

    fn report(&self, report: &mut Report) {
        let ([ok, fail, info], count) = (self.counts, self.counts.iter().sum());
        if count == 0 {
            return;
        }
        report.add("stats", [("count", count), ("ok-count", ok), ("fail-count", fail), ("info-count", info)]);
        report.add("availability", quotient(ok, count).map(|share| ("ok-fraction", share)));
        add_quantiles(report, "latencies", &self.latencies);
        let (servers, clients) =
            ([self.total(|it| it.sent), self.total(|it| it.received)], self.total(|it| it.of_clients));
        let all = servers.map(|messages| messages + clients);
        for (group, [sent, received]) in [("net all", all), ("net clients", [clients; 2]), ("net servers", servers)] {
            report.add(group, [("send-count", sent), ("recv-count", received), ("msg-count", sent)]);
            report
                .add(group, quotient(sent, count).filter(|_| group != "net clients").map(|each| ("msgs-per-op", each)));
        }
    }
}

/// Enough operations succeed.
pub(crate) struct Availability {
    least: f64,
    start: Start,
}

impl Property<Node> for Availability {
    const NAME: &'static str = "availability";
    const ABOUT: &'static str = "the fraction of operations that succeed is at least the scenario's `availability`";

    fn applies(config: &Config) -> bool {
        config.load.availability.is_some()
    }

    fn new(config: &Config, _: &ClusterLayout) -> Self {
        Self { least: config.load.availability.unwrap_or(0.0), start: Start::default() }
    }

    fn on_fact(&mut self, at: EventContext, fact: &Fact) -> Evaluation {
        self.start.note(at, fact);
        Evaluation::Skip
    }

    fn on_history(&mut self, now: Time, history: &History<Op, Reply>) -> (Time, Evaluation) {
        let ended = || ended(history, self.start.at);
        let (count, ok) = (ended().count(), ended().filter(|(.., answer)| *answer == Answer::Ok).count());
        match ended().find(|(.., answer)| *answer != Answer::Ok) {
            _ if count == 0 => (now, Evaluation::Skip),
            Some((first, ..)) if (ok as f64 / count as f64) < self.least => {
                let reply = first.reply.as_ref().map_or("no reply".to_owned(), |reply| format!("{reply:?}"));
                let evidence = Evidence::new("too few operations have succeeded")
                    .text("ok", format!("{ok} of {count}, against a share of {}", self.least))
                    .text("first other", format!("{} {:?}: {reply}", first.id, first.op));
                (now, evidence.into())
            }
            _ => (now, Evaluation::Held),
        }
    }
}
