//! What the test of a replicated store looks at, so that its verdict can say what it does not.

use seedstorm_application::settings::FaultLevel;
use seedstorm_application::spec::{CLIENT_GROUP, GROUPS, PROTOCOL};
use seedstorm_application::stored;
use seedstorm_base::json;
use seedstorm_base::rng::Seed;
use seedstorm_campaign::campaign::Coverage;
use seedstorm_campaign::campaign::coverage::CoverageGap;
use seedstorm_campaign::campaign::sections::{Section, Sections};
use seedstorm_campaign::campaign::tally::Tally;
use seedstorm_kernel::scenario::{Document, Nodes};
use seedstorm_operations::Promise;
use serde::{Deserialize, Serialize};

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
        coverage.missing.extend(CoverageGap::of_store(tally));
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
    /// The test that a scenario states, if it is one of a store.
    pub(crate) fn of(document: &Document) -> Option<Self> {
        if document.protocol() != Some(PROTOCOL) {
            return None;
        }
        let scenario = document.resolve(Seed(0)).ok()?;
        let settings = stored::read(&scenario.params).ok()?;
        let requests = settings.store_requests()?;
        let promise = scenario.workload.get("promise").and_then(|it| json::from_value::<Promise>(it).ok());
        let unasked = match (&scenario.nodes, &settings.servers) {
            (Nodes::Groups(groups), Some(servers)) => groups
                .keys()
                .filter(|name| *name != GROUPS[CLIENT_GROUP] && !servers.names().contains(name))
                .cloned()
                .collect(),
            _ => Vec::new(),
        };
        Some(Self {
            checks_reads: promise != Some(Promise::Durable),
            has_cas: requests.cas.is_some(),
            has_mixtures: settings.fault_level == Some(FaultLevel::Cluster),
            unasked,
            scenario: None,
        })
    }
}
