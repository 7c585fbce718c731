//! Says in one sentence which delays or faults make a test fail.

use seedstorm_base::ids::NodeNames;
use seedstorm_base::time::Span;
use seedstorm_cli::report::terminal::{plural, short_duration};
use seedstorm_model::fault::links::Shape;
use seedstorm_model::fault::{Fault, FaultEntry, Target};
use seedstorm_model::process::jitter::Delay;

use crate::test::disturbance::FailingPlan;

/// What is said about a test that needs no fault.
pub(crate) const SEED_ONLY: &str = "fails without any delay, under some orders of its threads or some random numbers";

/// How many delays and how many other faults are named.
const MOST_NAMED: usize = 3;

/// A duration as prose has it, such as `4 ms`.
fn spaced(span: Span) -> String {
    let mut text = short_duration(span);
    text.insert(text.find(char::is_alphabetic).unwrap_or(text.len()), ' ');
    text
}

fn of_delay(delay: &Delay, names: &NodeNames) -> String {
    let clause = delay.clause(&spaced(delay.fixed.by));
    if names.0.len() > 1 { format!("{clause} (on {})", names.of(delay.node)) } else { clause }
}

fn of_fault(entry: &FaultEntry, names: &NodeNames) -> Option<String> {
    let who = match &entry.who {
        Target::Nodes(nodes) => nodes.iter().map(|node| names.of(node)).collect::<Vec<_>>().join(", "),
        _ => "a service".to_owned(),
    };
    let lasts = entry.lasts.map_or_else(String::new, |lasts| format!(" for {}", spaced(lasts)));
    Some(match &entry.kind {
        Fault::Jitter(_) => return None,
        Fault::Jump { by, .. } => format!("the wall clock is {} out of step with the monotonic clock", spaced(*by)),
        Fault::Delay { by, links } => {
            let place = if links.shape == Shape::Loopback { "on the loopback of" } else { "to or from" };
            format!("packets {place} {who} arrive up to {} late", spaced(by.upper()))
        }
        Fault::Pause { .. } => format!("{who} is paused{lasts}"),
        Fault::Kill { .. } => format!("{who} is killed"),
        Fault::Request(fault) => fault.describe(None),
        other => format!("the fault `{}` strikes {who}{lasts}", other.kind()),
    })
}

/// Such as "fails if thread 3 of `test` wakes 4 ms late".
pub(crate) fn sentence(run: &FailingPlan, names: &NodeNames) -> String {
    let mut clauses: Vec<String> = run.plan.timeline.iter().filter_map(|entry| of_fault(entry, names)).collect();
    if clauses.len() > MOST_NAMED {
        let more = clauses.drain(MOST_NAMED - 1..).count();
        clauses.push(format!("{more} more faults strike"));
    }
    match run.outcome.delays.as_slice() {
        [earlier @ .., last] if earlier.len() >= MOST_NAMED => {
            let total = spaced(Span(earlier.iter().map(|delay| delay.fixed.by.0).sum()));
            let count = plural(earlier.len() as u64, "other delay");
            clauses.push(format!("{}, after {count} of {total} in all", of_delay(last, names)));
        }
        few => clauses.extend(few.iter().map(|delay| of_delay(delay, names))),
    }
    if clauses.is_empty() { SEED_ONLY.to_owned() } else { format!("fails if {}", clauses.join(", and ")) }
}
