//! What the test of a replicated store looks at, so that its verdict can say what it does not.

use seedstorm_application::spec::PROTOCOL;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The test of a store by the client `requests`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoreTest {
    /// Whether it checks that reads are not stale.
    pub checks_reads: bool,
    /// Whether it has a request for compare-and-set.
    pub has_cas: bool,
    /// Whether its seeds take turns among the mixtures of the level `cluster`.
    pub has_mixtures: bool,
    /// The services to which clients send no requests.
    pub unasked: Vec<String>,
    /// The text of its scenario, if these are the results of a shard and no file has that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub scenario: Option<String>,
}

impl StoreTest {
    /// The test that the JSON of a scenario states, if it is one of a store.
    #[must_use]
    pub fn of(scenario: &Value) -> Option<Self> {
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
