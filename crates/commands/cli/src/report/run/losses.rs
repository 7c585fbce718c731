//! What the clients of a run have lost, and the violations after which the run went on.

use crate::report::terminal::{Table, TextReport, TextStyle, count, plural, short_duration};
use seedstorm_kernel::sim::Outcome;
use seedstorm_model::property::Counted;
use seedstorm_model::property::measure::Reading;

/// Adds both, if there are any.
pub(super) fn add(out: &mut TextReport, outcome: &Outcome) {
    let lost: Vec<String> = [lost_writes(outcome), deleted_reads(outcome)].into_iter().flatten().collect();
    out.row_in(TextStyle::Warning, "clients lost", &lost.join("; "));
    let mut table = Table::new(&["<", "first at", "failed checks", "<"]);
    for Counted { first, times, is_given_up } in &outcome.counted {
        let cells = vec![first.property.clone(), first.at.to_string(), count(*times), first.evidence.kind.clone()];
        table.row(if *is_given_up { TextStyle::Warning } else { TextStyle::Bad }, cells);
    }
    if !table.is_empty() {
        out.table("counted", &table);
    }
}

fn reading<'a>(outcome: &'a Outcome, name: &str) -> Option<&'a Reading> {
    outcome.measures.iter().find(|measure| measure.name == name).map(|measure| &measure.reading)
}

/// The part and the whole of a share that is not zero.
fn share(outcome: &Outcome, name: &str) -> Option<(u64, u64)> {
    let &Reading::Share { part: part @ 1.., whole } = reading(outcome, name)? else { return None };
    Some((part.try_into().ok()?, whole.try_into().ok()?))
}

fn lost_writes(outcome: &Outcome) -> Option<String> {
    let (lost, all) = share(outcome, "lost_writes")?;
    let &Reading::Rate { count: times, .. } = reading(outcome, "losses")? else { return None };
    let Reading::Times(longest) = reading(outcome, "longest_loss")? else { return None };
    let (all, longest) = (plural(all, "acknowledged write"), short_duration(*longest.first()?));
    Some(format!("{} of {all}, in {}; the longest loss reaches back {longest}", count(lost), plural(times, "failover")))
}

fn deleted_reads(outcome: &Outcome) -> Option<String> {
    let (deleted, all) = share(outcome, "deleted_reads")?;
    Some(format!("deletions: {} of {} returned a deleted value", count(deleted), plural(all, "read")))
}
