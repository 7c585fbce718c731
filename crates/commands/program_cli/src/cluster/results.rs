//! What the test of a replicated store looks at, so that its verdict can say what it does not.

use seedstorm_application::spec::PROTOCOL;
use seedstorm_campaign::campaign::Coverage;
use seedstorm_campaign::campaign::sections::{Section, Sections};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use seedstorm_campaign::campaign::coverage::CoverageGap;
use seedstorm_campaign::campaign::tally::Tally;

/// A pass is vacuous unless one in this many operations succeeds. In correct stores, two of three do.
const SERVES_EVERY: u64 = 10;

/// The section that the test of a store adds to the results of a scenario.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct StoreResults {
    pub(crate) store: StoreTest,
}

impl Section for StoreResults {
    fn duplicate(&self) -> Box<dyn Section> {
        Box::new(self.clone())
    }

    /// The seeds of a store take turns among its faults, so a few cannot have all.
    fn correct_coverage(&self, tally: &Tally, coverage: &mut Coverage) {
        coverage.too_few.clear();
        coverage.missing.extend(StoreTest::gap(tally));
    }

    fn merge(&mut self, others: &mut Sections) -> Result<(), String> {
        others.take::<Self>();
        Ok(())
    }
}

/// The test of a store by the client `requests`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StoreTest {
    /// Whether it checks that reads are not stale.
    pub(crate) checks_reads: bool,
    /// Whether it has a request for compare-and-set.
    pub(crate) has_cas: bool,
    /// Whether its seeds take turns among the mixtures of the level `cluster`.
    pub(crate) has_mixtures: bool,
    /// The services to which clients send no requests.
    pub(crate) unasked: Vec<String>,
    /// The text of its scenario, if these results may be merged and no file has that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) scenario: Option<String>,
}

impl StoreTest {
    /// The gap of runs in which a store has hardly served.
    pub(super) fn gap(tally: &Tally) -> Option<CoverageGap> {
        let succeeded = tally.by_operation.values().map(|counts| counts.ok).sum::<u64>();
        let operations = succeeded + tally.by_operation.values().map(|it| it.fail + it.info).sum::<u64>();
        (succeeded * SERVES_EVERY < operations).then_some(CoverageGap::Served { succeeded, operations })
    }

    /// The test that the JSON of a scenario states, if it is one of a store.
    pub(crate) fn of(scenario: &Value) -> Option<Self> {
        let params = &scenario["params"];
        let requests = params["client"].get("requests").filter(|_| scenario["protocol"] == PROTOCOL)?;
        let is_named = |name: &&String| params["servers"].as_array().is_none_or(|all| all.iter().any(|it| it == *name));
        let groups = scenario["nodes"].as_object().into_iter().flat_map(|groups| groups.keys());
        Some(Self {
            unasked: groups.filter(|name| *name != "client" && !is_named(name)).cloned().collect(),
            scenario: None,
            checks_reads: scenario["workload"]["promise"] != "durable",
            has_cas: requests["cas"].is_string(),
            has_mixtures: params["fault_level"] == "cluster",
        })
    }
}

#[cfg(test)]
mod tests {
    use seedstorm_kernel::sim::OperationCounts;

    use super::*;

    #[test]
    fn a_store_that_hardly_serves_has_a_gap() {
        let gap = |ok| {
            let counts = OperationCounts { ok, fail: 50, info: 40 };
            StoreTest::gap(&Tally { by_operation: [("put".to_owned(), counts)].into(), ..Tally::default() })
        };
        assert_eq!([gap(9), gap(10)], [Some(CoverageGap::Served { succeeded: 9, operations: 99 }), None]);
    }
}
