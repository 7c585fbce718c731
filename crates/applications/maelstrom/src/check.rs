//! The verdicts and figures of a run, under Maelstrom's names.

mod sets;
mod stats;
mod workload;

use std::collections::BTreeMap;

use seedstorm_base::ids::{NodeId, NodeSet};
use seedstorm_base::time::{Span, Time};
use seedstorm_history::operations::History;
use seedstorm_kernel::runner::setup_mistake::before_serving;
use seedstorm_model::process::ClusterLayout;
use seedstorm_model::property::{ClusterView, Convergence, Evaluation, EventContext, Evidence, Property, Report};

use crate::message::{Complaint, EXITED_AT_START, Fact};
use crate::node::Node;
use crate::rpc::{Ending, Op, Reply, UNKNOWN_TYPE};
use crate::settings::Config;
pub(crate) use stats::{Availability, Stats};
pub(crate) use workload::Workload;

fn evidence(node: NodeId, complaint: &Complaint) -> Evidence {
    let Complaint { kind, line, says } = complaint.clone();
    let evidence = Evidence::new(kind).node(node).text("line", line).text("protocol says", says);
    if kind == EXITED_AT_START { before_serving(evidence) } else { evidence }
}

/// Adds the quantiles of durations in whole milliseconds, as Jepsen takes them.
fn add_quantiles(report: &mut Report, group: &str, times: &[Span]) {
    let mut times = times.to_vec();
    times.sort_unstable();
    let at =
        |percent: usize| times.get(times.len() * percent / 100).or(times.last()).map(|time| time.0 / Span::ms(1).0);
    let points = [("0", 0), ("0.5", 50), ("0.95", 95), ("0.99", 99), ("1", 100)];
    report.add(group, points.into_iter().filter_map(|(name, percent)| Some((name, at(percent)?))));
}

/// Nodes keep to the protocol.
#[derive(Default)]
pub(crate) struct WellFormed {
    /// Of each kind of message that was ignored: the first, and how many there were.
    ignored: BTreeMap<&'static str, (NodeId, Complaint, u64)>,
}

impl WellFormed {
    fn ignore(&mut self, node: NodeId, complaint: &Complaint) {
        self.ignored.entry(complaint.kind).or_insert_with(|| (node, complaint.clone(), 0)).2 += 1;
    }
}

impl Property<Node> for WellFormed {
    const NAME: &'static str = "well_formed";
    const ABOUT: &'static str = "nodes keep running, answer init, and print only messages that the protocol allows";

    fn new(_: &Config, _: &ClusterLayout) -> Self {
        Self::default()
    }

    fn on_fact(&mut self, at: EventContext, fact: &Fact) -> Evaluation {
        match fact {
            Fact::Ready => return Evaluation::Held,
            Fact::Breach(complaint) => return evidence(at.node, complaint).into(),
            Fact::Stray(complaint) => self.ignore(at.node, complaint),
            Fact::Log(_) => {}
        }
        Evaluation::Skip
    }

    fn on_history(&mut self, now: Time, history: &History<Op, Reply>) -> (Time, Evaluation) {
        for operation in &history.operations {
            match (&operation.reply, operation.returned) {
                (Some(Reply { from, ending: Ending::Malformed(complaint), .. }), Some((at, _)))
                    if complaint.kind == UNKNOWN_TYPE =>
                {
                    return (at, evidence(*from, complaint).into());
                }
                (Some(Reply { from, ending: Ending::Malformed(complaint), .. }), _) => self.ignore(*from, complaint),
                _ => {}
            }
        }
        (now, Evaluation::Skip)
    }

    fn converged(&self, _: &NodeSet, nodes: ClusterView<'_, Node>) -> Convergence {
        let starting = nodes.up_nodes().find(|view| matches!(view.state, Node::Host(host) if !host.is_ready));
        starting.map_or(Convergence::Done, |view| Convergence::Waiting(format!("{} is being set up", view.node)))
    }

    fn report(&self, report: &mut Report) {
        for (node, Complaint { kind, line, says }, count) in self.ignored.values() {
            let more = if *count > 1 { format!(", like {} more", count - 1) } else { String::new() };
            report.notes.push(format!("{kind}, which was ignored{more}: {node} printed {line}; {says}"));
        }
    }
}
