//! How many operations have succeeded, how long they took, and how many messages.

use std::collections::BTreeMap;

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

/// With fewer operations of a kind, it may be chance that none has succeeded.
const ENOUGH: usize = 5;

/// The operations that have reached their end, with their outcome.
fn ended(history: &History<Op, Reply>) -> impl Iterator<Item = (&Operation<Op, Reply>, Time, Answer)> {
    let asked = history.operations.iter().filter(|operation| operation.op.purpose != Purpose::Local);
    asked.filter_map(|operation| operation.returned.map(|(at, answer)| (operation, at, answer)))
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
}

impl Stats {
    fn total(&self, of: fn(&Traffic) -> u64) -> u64 {
        self.traffic.values().map(of).sum()
    }

    fn unanswered(&self, f: &str, all: &[&Operation<Op, Reply>]) -> Evidence {
        let evidence = Evidence::new("no operation of one kind has succeeded")
            .text("kind", format!("{f}, asked {} times", all.len()));
        match (all.iter().find_map(|operation| operation.reply.as_ref()), &self.stray) {
            (Some(reply), _) => evidence.node(reply.from).value("first reply", reply),
            (None, Some((node, Complaint { line, says, .. }))) => {
                evidence.node(*node).text("ignored", line.clone()).text("protocol says", says.clone())
            }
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
        for (operation, at, answer) in ended(history) {
            let f = history_op(&operation.op, None).f;
            kinds.entry(f).or_default().push(operation);
            // A read has no effect in any case.
            self.counts[if answer == Answer::Info && f == "read" { Answer::Fail } else { answer } as usize] += 1;
            self.latencies.extend((answer == Answer::Ok).then(|| at.since(operation.invoked)));
        }
        // These errors are the right answers to a `read` or a `cas`, as chance has it.
        let succeeds =
            |f: &str, operation: &Operation<Op, Reply>| match operation.reply.as_ref().map(|reply| &reply.ending) {
                Some(Ending::Error(Some(20 | 22))) => {
                    operation.op.body().get("key").is_some() && ["read", "cas"].contains(&f)
                }
                ending => ending == Some(&Ending::Ok),
            };
        let has_none = self.latencies.is_empty() && kinds.values().flatten().all(|operation| operation.reply.is_none());
        let failing =
            kinds.iter().find(|(f, all)| (all.len() >= ENOUGH || has_none) && !all.iter().any(|it| succeeds(f, it)));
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
pub(crate) struct Availability(f64);

impl Property<Node> for Availability {
    const NAME: &'static str = "availability";
    const ABOUT: &'static str = "the share of operations that succeed is at least what the scenario asks for";

    fn applies(config: &Config) -> bool {
        config.load.availability.is_some()
    }

    fn new(config: &Config, _: &ClusterLayout) -> Self {
        Self(config.load.availability.unwrap_or(0.0))
    }

    fn on_history(&mut self, now: Time, history: &History<Op, Reply>) -> (Time, Evaluation) {
        let (count, ok) = (ended(history).count(), ended(history).filter(|(.., answer)| *answer == Answer::Ok).count());
        match ended(history).find(|(.., answer)| *answer != Answer::Ok) {
            _ if count == 0 => (now, Evaluation::Skip),
            Some((first, ..)) if (ok as f64 / count as f64) < self.0 => {
                let reply = first.reply.as_ref().map_or("no reply".to_owned(), |reply| format!("{reply:?}"));
                let evidence = Evidence::new("too few operations have succeeded")
                    .text("ok", format!("{ok} of {count}, against a share of {}", self.0))
                    .text("first other", format!("{} {:?}: {reply}", first.id, first.op));
                (now, evidence.into())
            }
            _ => (now, Evaluation::Held),
        }
    }
}
