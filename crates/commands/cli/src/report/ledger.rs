//! The tables of faults and fault points, for one run and for a campaign.

use std::collections::BTreeMap;

use crate::report::terminal::{Table, TextReport, TextStyle, count, short_duration};
use seedstorm_model::fault::coverage::{FaultCounts, FaultLength};
use seedstorm_model::process::PointCounts;

/// Adds how many faults of each kind were planned, and what became of them.
pub(super) fn add_faults<'a>(out: &mut TextReport, lines: impl Iterator<Item = &'a FaultCounts>) {
    let columns = ["<kind", "planned", "attempted", "took effect", "suppressed", "during client requests"];
    let mut table = Table::new(&columns);
    for line in lines {
        let numbers = [line.planned, line.attempted, line.took_effect, line.suppressed, line.overlapped];
        let cells = [line.kind.to_string()].into_iter().chain(numbers.map(count)).collect();
        table.row(if line.took_effect == 0 { TextStyle::Warning } else { TextStyle::Plain }, cells);
    }
    if table.is_empty() {
        out.row("faults", "none");
    } else {
        out.table("faults", &table);
    }
}

/// Adds how often each fault point was reached and hit, if there are any.
pub(super) fn add_points(out: &mut TextReport, points: &BTreeMap<String, PointCounts>) {
    let mut table = Table::new(&["<name", "reached", "hit"]);
    for (name, &PointCounts { reached, hit }) in points {
        let (style, hit) =
            if hit == 0 { (TextStyle::Warning, "never".to_owned()) } else { (TextStyle::Plain, count(hit)) };
        table.row(style, vec![name.clone(), count(reached), hit]);
    }
    if !table.is_empty() {
        out.table("fault points", &table);
    }
}

/// The clause that ends a passing verdict. A timeout that is longer than every fault has not been tested.
pub(crate) fn longest_fault(longest: Option<FaultLength>) -> String {
    let clause = |it: FaultLength| format!("; the longest fault ({}) lasted {}", it.kind, short_duration(it.lasted));
    longest.map(clause).unwrap_or_default()
}
