//! What the test of a replicated store looks at, so that its verdict can say what it does not.

use seedstorm_application::cluster::{Answers, Rehearsal};
use seedstorm_application::presets::cluster::Mixtures;
use seedstorm_application::settings::{ClientKind, Failover, FaultLevel, Settings, StoreRequests};
use seedstorm_application::spec::{CLIENT_GROUP, COLD_START, GROUPS, PROTOCOL};
use seedstorm_application::stored;
use seedstorm_base::json;
use seedstorm_base::rng::Seed;
use seedstorm_base::time::Span;
use seedstorm_campaign::campaign::coverage::CoverageGap;
use seedstorm_campaign::campaign::sections::{Section, Sections};
use seedstorm_campaign::campaign::tally::Tally;
use seedstorm_campaign::campaign::{CampaignVerdict, Coverage, Job};
use seedstorm_kernel::scenario::{Document, Nodes, Scenario};
use seedstorm_operations::{
    ACQUIRE, IsolationPromise, Kind, Object, Promise, Promises, TRANSACTION, TransactionParams,
};
use serde::{Deserialize, Serialize};

use super::rehearsal;
use super::workload::Workload;
use crate::project::procfile::copies::note_on_copied_lines;

/// The section that the test of a store adds to the results of a scenario.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct StoreResults {
    pub(crate) store: StoreTest,
}

impl Section for StoreResults {
    fn duplicate(&self) -> Box<dyn Section> {
        Box::new(self.clone())
    }

    fn verdict(&self) -> CampaignVerdict {
        if self.store.needed_time.is_some() { CampaignVerdict::Incomplete } else { CampaignVerdict::Holds }
    }

    /// The seeds of a store take turns among its faults, so a few cannot have all.
    fn correct_coverage(&self, tally: &Tally, coverage: &mut Coverage) {
        coverage.too_few.clear();
        let mut by_operation = tally.by_operation.clone();
        // Reads alone would keep a database that commits nothing above the limit.
        by_operation.retain(|name, _| self.store.isolation.is_none() || name == TRANSACTION);
        // Probes and drains would do the same for an object. A lock refuses most acquires, so its checks count grants.
        by_operation.retain(|name, _| self.store.object.is_none_or(|object| name == object.probe() && name != ACQUIRE));
        coverage.missing.extend(CoverageGap::of_store(&Tally { by_operation, ..Tally::default() }));
        // Any fault may cost a queue a message, so a test without a verdict on losses shows nothing.
        let losses = CoverageGap::Property { name: "durable".to_owned(), after: String::new() };
        let has_queue = self.store.object == Some(Object::Queue);
        if has_queue && tally.evaluated.get("durable") == Some(&0) && !coverage.missing.contains(&losses) {
            coverage.missing.push(losses);
        }
        // With the promise `linearizable`, such a store fails.
        let unconnected = self.store.rehearsal.as_ref().and_then(|rehearsal| rehearsal.unconnected.clone());
        coverage.missing.extend(unconnected.map(|nodes| CoverageGap::Replication { nodes }));
    }

    fn merge(&mut self, others: &mut Sections) -> Result<(), String> {
        others.take::<Self>();
        Ok(())
    }
}

/// The section of a scenario that has the faults of the level `cluster`, but not the test of a store.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Unrehearsed {
    unrehearsed: bool,
}

impl Unrehearsed {
    pub(crate) const SECTION: Self = Self { unrehearsed: true };

    pub(crate) fn of(document: &Document) -> Option<Self> {
        let (_, settings) = settled(document)?;
        (settings.fault_level == Some(FaultLevel::Cluster) && !settings.tests_store()).then_some(Self::SECTION)
    }
}

impl Section for Unrehearsed {
    fn duplicate(&self) -> Box<dyn Section> {
        Box::new(self.clone())
    }

    fn merge(&mut self, others: &mut Sections) -> Result<(), String> {
        others.take::<Self>();
        Ok(())
    }
}

/// The test of a store.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StoreTest {
    /// Whether it checks that reads are not stale.
    pub(crate) checks_reads: bool,
    /// Whether it has a request for compare-and-set.
    pub(crate) has_cas: bool,
    /// Whether it has one for appends.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) has_append: bool,
    /// Whether it compares the local copies of the servers.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) has_local_reads: bool,
    /// How many commands of an operator it has, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) operator_commands: Option<usize>,
    /// The isolation level that it checks, if it has transactions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) isolation: Option<String>,
    /// The queue, lock or counter that its clients share, with the names of its promises and its lease.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) object: Option<Object>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) promises: Vec<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) lease: Option<Span>,
    /// Whether the user's own program says what came of each operation.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) has_program: bool,
    /// Whether its seeds take turns among the mixtures of the level `cluster`.
    pub(crate) has_mixtures: bool,
    /// The services to which clients send no requests.
    pub(crate) unasked: Vec<String>,
    /// Whether it has only one server.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) has_one_server: bool,
    /// Whether some seeds kill all nodes together, in place of power failures.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) kills_all: bool,
    /// Whether it restarts nodes, but never all together, because the store would then need an operator.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) avoids_cold_starts: bool,
    /// What it promises about failovers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) failover: Option<Failover>,
    /// What its rehearsal has shown, without the forms of answers. Results of version 0.7 have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) rehearsal: Option<Box<Rehearsal>>,
    /// If it has ended before each mixture has had a seed: a value of `--for` that would probably suffice.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) needed_time: Option<String>,
    /// A warning if its scenario has a copy of start lines that the Procfile no longer has.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) copied_lines: Option<String>,
    /// The text of its scenario, if these results may be merged and no file has that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) scenario: Option<String>,
}

/// The scenario of the first seed with its settings, if it runs programs.
fn settled(document: &Document) -> Option<(Scenario, Settings)> {
    let scenario = (document.protocol() == Some(PROTOCOL)).then(|| document.resolve(Seed(0)).ok())??;
    let mut settings = stored::read(&scenario.params).ok()?;
    settings.settle_rehearsal(&scenario.workload, settings.has_clients(&scenario.nodes.layout(GROUPS).ok()?));
    Some((scenario, settings))
}

impl StoreTest {
    pub(super) fn workload(&self) -> Workload<'_> {
        if let Some(object) = self.object {
            return Workload::Object { object, promises: &self.promises, lease: self.lease };
        }
        let &Self { checks_reads, has_cas, has_append, .. } = self;
        self.isolation.as_deref().map_or(Workload::KeyValue { checks_reads, has_cas, has_append }, Workload::ListAppend)
    }

    pub(crate) fn mixtures(&self) -> Mixtures {
        Mixtures::of(self.rehearsal.as_deref())
    }

    /// The test that a scenario states, if it is one of a store.
    pub(crate) fn of(document: &Document) -> Option<Self> {
        let (scenario, settings) = settled(document).filter(|(_, settings)| settings.tests_store())?;
        let has_keys = scenario.workload.get("kind").is_none_or(|kind| kind == "kv");
        let is_asked = |name, has_request: fn(&StoreRequests) -> bool| {
            let has_weight = has_keys && scenario.workload.get(name).is_none_or(|weight| weight != 0);
            settings.store_requests().map_or(has_weight && !scenario.workload.contains_key("transactions"), has_request)
        };
        // If each seed draws its promise, some check reads.
        let stated = &document.value()["workload"];
        let promises = json::from_value::<Promises>(&stated["promise"]).unwrap_or_default();
        let object = json::from_value(&stated["kind"]).ok().and_then(Kind::object);
        let isolation =
            scenario.workload.get("transactions").and_then(|it| json::from_value::<TransactionParams>(it).ok());
        let unasked = match (&scenario.nodes, &settings.servers) {
            (Nodes::Groups(groups), Some(servers)) => groups
                .keys()
                .filter(|name| *name != GROUPS[CLIENT_GROUP] && !servers.names().contains(name))
                .cloned()
                .collect(),
            _ => Vec::new(),
        };
        let is_exempt = |kind: &str| settings.exempt.iter().any(|name| name == kind);
        Some(Self {
            checks_reads: !promises.has(Promise::Durable),
            object,
            promises: object.iter().flat_map(|_| &promises.0).map(|promise| promise.name().to_owned()).collect(),
            lease: json::from_value(&stated["lease"]).ok(),
            has_cas: is_asked("cas", |requests| requests.cas.is_some()),
            has_append: is_asked("appends", |requests| requests.append.is_some()),
            has_local_reads: settings.has_local_reads(),
            operator_commands: Some(settings.operator.len()).filter(|&count| count > 0),
            has_program: matches!(settings.client, ClientKind::Program(_)),
            isolation: isolation.and_then(|it| it.promise.parse::<IsolationPromise>().ok()).map(|it| it.to_string()),
            has_mixtures: settings.fault_level == Some(FaultLevel::Cluster),
            unasked,
            has_one_server: scenario.nodes.layout(GROUPS).is_ok_and(|layout| settings.server_nodes(&layout).len() == 1),
            kills_all: is_exempt("power") && !is_exempt("kill") && !is_exempt(COLD_START),
            avoids_cold_starts: is_exempt(COLD_START) && !is_exempt("kill"),
            failover: settings.failover,
            rehearsal: None,
            needed_time: None,
            copied_lines: None,
            scenario: None,
        })
    }

    /// The same with its rehearsal, which has been made before the seeds.
    pub(crate) fn rehearsed(job: &Job<'_>) -> Option<Self> {
        let stated = Self::of(&job.document)?;
        let rehearsal = rehearsal::complete(job).as_ref().and_then(rehearsal::of);
        Some(Self {
            rehearsal: rehearsal.map(|it| Box::new(Rehearsal { answers: Answers::default(), ..*it })),
            copied_lines: note_on_copied_lines(job.document.value()),
            ..stated
        })
    }
}
