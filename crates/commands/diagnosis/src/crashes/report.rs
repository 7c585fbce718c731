//! The result of crashing programs at each point at which they change files.

use std::collections::BTreeMap;

use seedstorm_base::digits::one_or_many;
use seedstorm_base::ids::NodeNames;
use seedstorm_campaign::campaign::Artifacts;
use seedstorm_cli::report::TextFormat;
use seedstorm_cli::report::campaign::builder::entries::add_artifacts;
use seedstorm_cli::report::campaign::entry::Entry;
use seedstorm_cli::report::campaign::text::findings::add_answer;
use seedstorm_cli::report::run::message;
use seedstorm_cli::report::run::verdict::subtitle;
use seedstorm_cli::report::terminal::{Table, TextReport, TextStyle, count, plural};
use seedstorm_kernel::sim::Failure;
use serde::Serialize;

use super::points::CrashPoint;

/// How many sites the table has at most. Those with failures come first.
const MOST_ROWS: usize = 30;

#[derive(Serialize)]
pub(crate) struct CrashResults {
    pub(crate) points: Vec<TriedPoint>,
    pub(crate) findings: Vec<CrashFinding>,
    /// Whether all points were tried.
    pub(crate) is_complete: bool,
    /// Whether the runs have checked anything.
    pub(crate) has_checked: bool,
}

#[derive(Serialize)]
pub(crate) struct TriedPoint {
    #[serde(flatten)]
    pub(crate) point: CrashPoint,
    /// The name of its node.
    pub(crate) name: String,
    /// How many runs crashed there, and how many of them failed.
    pub(crate) crashes: usize,
    pub(crate) failures: usize,
}

/// The runs that fail in one way, with the failure and the files of the first.
#[derive(Serialize)]
pub(crate) struct CrashFinding {
    pub(crate) failure: Failure,
    pub(crate) count: usize,
    pub(crate) kept: Artifacts,
}

/// A row for each site of each node, and how many more there are.
fn table(points: &[TriedPoint]) -> (Table, usize) {
    let mut sites = BTreeMap::<(&str, &str), (usize, [usize; 4])>::new();
    for (index, TriedPoint { point, name, crashes, failures }) in points.iter().enumerate() {
        let (_, sums) = sites.entry((name, &point.site)).or_insert((index, [0; 4]));
        sums.iter_mut().zip([point.count, 1, *crashes, *failures]).for_each(|(sum, more)| *sum += more);
    }
    let mut rows: Vec<_> = sites.into_iter().collect();
    rows.sort_by_key(|&(_, (first, [.., failures]))| (failures == 0, first));
    let more = rows.drain(MOST_ROWS.min(rows.len())..).count();
    let mut table = Table::new(&["<node", "<crash after", "calls", "points", "crashes", "failed"]);
    for ((name, site), (_, sums)) in rows {
        let cells = [name, site].map(str::to_owned).into_iter().chain(sums.map(|sum| count(sum as u64)));
        table.row(if sums[3] > 0 { TextStyle::Bad } else { TextStyle::Plain }, cells.collect());
    }
    (table, more)
}

pub(crate) fn text(results: &CrashResults, names: &NodeNames, format: TextFormat) -> String {
    let (CrashResults { points, findings, is_complete, has_checked }, mut out) = (results, TextReport::new(format));
    let sum = |number: fn(&TriedPoint) -> usize| points.iter().map(number).sum::<usize>() as u64;
    let (crashes, calls) = (sum(|tried| tried.crashes), sum(|tried| tried.point.count));
    let crashes = format!("{} {}", count(crashes), one_or_many(crashes, "crash", "crashes"));
    let all = plural(points.len() as u64, "distinct point");
    out.heading("Crash points");
    let change = one_or_many(calls, "changes a file", "change files");
    out.row("points", &format!("{all}, among {} that {change}", plural(calls, "call")));
    let (table, more) = table(points);
    if !table.is_empty() {
        out.indented(&table);
    }
    if more > 0 {
        out.row("", &format!("and {}; --json has all", plural(more as u64, "more site")));
    }
    for CrashFinding { failure, count, kept } in findings {
        let bare = || message::of_evidence(&failure.property, &failure.evidence, names);
        let answer = kept.diagnosis.clone().unwrap_or_else(bare);
        out.raw("");
        out.row_in(TextStyle::Bad, "found", &format!("VIOLATED: {}, after {count} of {crashes}", answer.title));
        out.row("", subtitle(&failure.evidence));
        let mut entry = Entry { answer, ..Entry::default() };
        add_artifacts(&mut entry, kept);
        add_answer(&mut out, &entry, |_| true);
    }
    let (failing, untried) =
        (sum(|tried| usize::from(tried.failures > 0)), sum(|tried| usize::from(tried.crashes == 0)));
    let (style, verdict) = match () {
        () if !findings.is_empty() => (TextStyle::Bad, format!("FAILS: after a crash at {failing} of {all}")),
        () if !is_complete => (TextStyle::Warning, format!("UNKNOWN: no failure in {crashes}, but not all were tried")),
        () if points.is_empty() => (TextStyle::Warning, "VACUOUS: no program changes a file after its boot".to_owned()),
        () if !has_checked => {
            (TextStyle::Warning, "VACUOUS: no invariant was evaluated; add clients, a test or an assertion".to_owned())
        }
        () if untried > 0 => (TextStyle::Warning, format!("VACUOUS: no crash took place at {untried} of {all}")),
        () => (TextStyle::Good, format!("HOLDS: no failure in {crashes} at {all}")),
    };
    out.raw("");
    out.line(style, &verdict);
    out.into_text()
}
