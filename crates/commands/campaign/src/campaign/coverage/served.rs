//! Finds the campaigns in which so few operations have succeeded that a pass would say little.

use seedstorm_kernel::scenario::Document;

use super::CoverageGap;
use crate::campaign::tally::Tally;

/// A pass is vacuous unless one in this many operations succeeds. In correct stores, two of three do.
const SERVES_EVERY: u64 = 10;

/// The models in which a correct system refuses operations, such as a request for a lock that is taken.
const MODELS_WITH_REFUSALS: [&str; 6] = ["mutex", "fenced-lock", "bank", "bounded-counter", "queue", "total-queue"];

/// The numbers of the served operations and of all, if too few were served. `may_refuse` says whether a refusal of the
/// operation with this name is a result like any other.
fn shortfall(tally: &Tally, may_refuse: impl Fn(&str) -> bool) -> Option<(u64, u64)> {
    let (mut served, mut operations) = (0, 0);
    for (name, counts) in &tally.by_operation {
        served += counts.ok + if may_refuse(name) { counts.fail } else { 0 };
        operations += counts.ok + counts.fail + counts.info;
    }
    (served * SERVES_EVERY < operations).then_some((served, operations))
}

impl CoverageGap {
    /// The gap of runs in which a replicated store has hardly served.
    #[must_use]
    pub fn of_store(tally: &Tally) -> Option<Self> {
        shortfall(tally, |_| false).map(|(succeeded, operations)| Self::Served { succeeded, operations })
    }

    /// The same for the operations that a scenario defines. Without a model, the user's own rules judge them, and these
    /// may well expect refusals, as of orders for what is sold out. An operation that never succeeds has its own gap.
    pub(super) fn of_own_operations(document: &Document, tally: &Tally) -> Option<Self> {
        let workload = &document.value()["workload"];
        if !workload["operations"].is_object() || tally.by_operation.values().any(|counts| counts.ok == 0) {
            return None;
        }
        let has_refusals = workload["model"].as_str().is_none_or(|model| MODELS_WITH_REFUSALS.contains(&model));
        let (succeeded, operations) = shortfall(tally, |name| has_refusals || name == "cas")?;
        Some(Self::OwnOperations { succeeded, operations })
    }
}

#[cfg(test)]
mod tests {
    use seedstorm_kernel::sim::OperationCounts;

    use super::*;

    fn tally(name: &str, [ok, fail, info]: [u64; 3]) -> Tally {
        Tally { by_operation: [(name.to_owned(), OperationCounts { ok, fail, info })].into(), ..Tally::default() }
    }

    #[test]
    fn a_store_that_hardly_serves_has_a_gap() {
        let gap = |ok| CoverageGap::of_store(&tally("put", [ok, 50, 40]));
        assert_eq!([gap(9), gap(10)], [Some(CoverageGap::Served { succeeded: 9, operations: 99 }), None]);
    }

    #[test]
    fn own_operations_have_a_gap_unless_they_may_be_refused_by_design() {
        for (check, name, counts, has_gap) in [
            (r#""model": "list-append""#, "txn", [9, 90, 0], true),
            (r#""model": "list-append""#, "txn", [10, 90, 0], false),
            (r#""model": "register""#, "cas", [1, 90, 0], false),
            (r#""model": "mutex""#, "acquire", [1, 90, 0], false),
            (r#""checker": "./check""#, "order", [1, 90, 0], false),
            (r#""checker": "./check""#, "order", [1, 1, 90], true),
        ] {
            let workload = format!(r#"{{ "operations": {{ "{name}": {{}} }}, {check} }}"#);
            let text = format!(r#"{{ "seedstorm": 1, "protocol": "program", "nodes": 1, "workload": {workload} }}"#);
            let gap = CoverageGap::of_own_operations(&Document::parse(&text).unwrap(), &tally(name, counts));
            assert_eq!(gap.is_some(), has_gap, "{check} {counts:?}");
        }
    }
}
