//! The verdicts and figures of a run, under Maelstrom's names.

mod sets;
mod stats;
mod workload;

use seedstorm_base::ids::NodeId;
use seedstorm_base::time::{Span, Time};
use seedstorm_history::operations::History;
use seedstorm_model::process::ClusterLayout;
use seedstorm_model::property::{Evaluation, EventContext, Evidence, Property, Report};

use crate::message::{Complaint, Fact};
use crate::node::Node;
use crate::rpc::{Ending, Op, Reply};
use crate::settings::Config;
pub(crate) use stats::{Availability, Stats};
pub(crate) use workload::Workload;

fn evidence(node: NodeId, complaint: &Complaint) -> Evidence {
    let Complaint { kind, line, says } = complaint.clone();
    Evidence::new(kind).node(node).text("line", line).text("protocol says", says)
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
    /// The first message that was ignored, and how many were.
    strays: Option<(NodeId, Complaint, u64)>,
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
            Fact::Stray(complaint) => self.strays.get_or_insert_with(|| (at.node, complaint.clone(), 0)).2 += 1,
            Fact::Log(_) => {}
        }
        Evaluation::Skip
    }

    fn on_history(&mut self, now: Time, history: &History<Op, Reply>) -> (Time, Evaluation) {
        let malformed = history.operations.iter().find_map(|operation| match (&operation.reply, operation.returned) {
            (Some(Reply { from, ending: Ending::Malformed(complaint), .. }), Some((at, _))) => {
                Some((at, evidence(*from, complaint).into()))
            }
            _ => None,
        });
        malformed.unwrap_or((now, Evaluation::Skip))
    }

    fn report(&self, report: &mut Report) {
        if let Some((node, Complaint { kind, line, says }, count)) = &self.strays {
            let more = if *count > 1 { format!(", like {} more", count - 1) } else { String::new() };
            report.notes.push(format!("{kind}, which was ignored{more}: {node} printed {line}; {says}"));
        }
    }
}
