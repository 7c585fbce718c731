//! A service as a protocol of seedstorm. All services share one type, so that seedstorm is compiled for it only once.

use std::cell::{Cell, OnceCell};
use std::sync::atomic::AtomicBool;

use seedstorm::fault::{FaultKind, FaultPlan};
use seedstorm::operations::{self, Confinement, Judgement, Requests};
use seedstorm::process::anchor::Route;
use seedstorm::process::{NodeId, NodeSet, RandomSource, Span, Voters};
use seedstorm::property::{ClusterView, PropertyInfo};
use seedstorm::protocol::raft::{Membership, RaftConfig, RaftParams};
use seedstorm::protocol::{HealedTiming, ParamError, Protocol, ProtocolInfo, Setup};
use seedstorm::rng::{Digest, Seeds};
use seedstorm::runner::remote::{RunMessage, RunRequest};
use seedstorm::runner::setup_mistake::run_checked;
use seedstorm::runner::{FirstDifference, ProtocolRunner, RunOptions, RunResult, Runner};
use seedstorm::scenario::{ProtocolSchema, Scenario, ScenarioError};
use seedstorm::sim::Record;
use seedstorm_machine::hosts::Hosts;
use seedstorm_machine::net::Segment;
use seedstorm_search::{anchors, route, seeds};
use serde::{Deserialize, Serialize};

use crate::sim::invariants::{Invariant, Invariants};
use crate::sim::node::{Config, Node};
use crate::sim::process::{Run, ServiceAddress};
use crate::sim::run_queue::RunQueue;
use crate::sim::service::Service;

/// How a checker runs in a simulated machine.
#[cfg(feature = "programs")]
const CONFINEMENT: Option<Confinement> = Some(seedstorm_program::run_confined);
#[cfg(not(feature = "programs"))]
const CONFINEMENT: Option<Confinement> = None;

thread_local! {
    /// The service that this thread is concerned with.
    static CURRENT: Cell<Option<&'static Service>> = const { Cell::new(None) };
    /// The function that describes it, in the process of a run.
    static DESCRIBED_BY: Cell<Option<fn() -> Service>> = const { Cell::new(None) };
}

/// The service that this thread is concerned with.
pub(crate) fn current() -> &'static Service {
    CURRENT.get().expect("`ServiceRunner` says which service it runs")
}

/// Where other processes of this program find the service of this run.
#[cfg(feature = "programs")]
pub(crate) fn current_address() -> ServiceAddress {
    ServiceAddress::of(DESCRIBED_BY.get().expect("this process serves a run"))
}

/// The settings under `params`.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct Params {
    /// More [names](Hosts::new) of each server.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    names: Vec<String>,
}

/// Any service.
struct AnyService;

impl Protocol for AnyService {
    type Node = Node;
    type Checks = Invariants;
    type Workload = Requests;
    type Params = Params;

    const NAME: &'static str = "service";
    const ABOUT: &'static str = "a tokio service";
    const SHARED_PARAMS: &'static [&'static str] = &["names"];

    fn voters(node: &Node) -> Option<Voters> {
        Some(node.servers())
    }

    fn config(setup: &Setup<'_, Params>) -> Result<Config, ParamError> {
        match setup.layout.groups() {
            [clients, servers] if !clients.members.is_empty() && !servers.members.is_empty() => {}
            _ => {
                let message = "a service needs clients and servers, such as { \"client\": 2, \"server\": 3 }";
                return Err(ParamError::new("", message));
            }
        }
        let params = RaftParams { snapshot_every: None, ..RaftParams::default() };
        let mut raft = RaftConfig::new(&Setup { params: &params, bug: None, layout: setup.layout })?;
        raft.initial = Membership::of(setup.layout.groups()[1].members.clone().map(NodeId).collect());
        let hosts = Hosts::new(setup.layout, &setup.params.names)?.into();
        Ok(Config {
            raft,
            hosts,
            service: current(),
            bug: setup.bug,
            layout: setup.layout.clone(),
            judgement: Judgement::default(),
        })
    }

    fn adopt_workload(config: &mut Config, workload: &operations::Params) -> Result<(), ParamError> {
        config.judgement = Judgement::with_confinement(workload, CONFINEMENT)?;
        if config.judgement.has_own_operations() && !config.service.takes_calls {
            return Err(ParamError::new(
                "operations",
                "the service's client does not support custom operations; use `Service::calls`",
            ));
        }
        Ok(())
    }

    /// A majority of the servers, and the clients.
    fn core(
        config: &Config,
        _: ClusterView<'_, Node>,
        candidates: &NodeSet,
        _: &mut dyn RandomSource,
    ) -> Option<NodeSet> {
        config.layout.has_clients_and_majority(candidates).then(|| candidates.clone())
    }

    fn bound(_: &Config, healed: &HealedTiming) -> Span {
        seedstorm_search::branch::recovery_bound(healed.run_for)
    }
}

/// Serves a run in the process of a worker.
pub(crate) fn serve(
    service: fn() -> Service,
    request: RunRequest,
    stop: &AtomicBool,
    send: impl FnMut(&RunMessage) + 'static,
) {
    DESCRIBED_BY.set(Some(service));
    let runner = ServiceRunner::new(service);
    runner.with(|typed| request.serve(typed, stop, send));
}

/// Runs a service, each time in a process of its own.
pub(crate) struct ServiceRunner {
    describe: fn() -> Service,
    service: &'static Service,
    typed: ProtocolRunner<AnyService>,
}

impl ServiceRunner {
    pub(crate) fn new(describe: fn() -> Service) -> Self {
        let service: &'static Service = Box::leak(Box::new(describe()));
        let leader = service.leader;
        let info = ProtocolInfo {
            name: service.name,
            about: service.about,
            groups: &["client", "server"],
            bugs: &service.bugs,
            roles: &service.roles,
            facts: &service.facts,
            messages: Segment::KINDS,
            sometimes: &[],
            progress_facts: &[],
            leader_role: leader.map(|[role, _]| role),
            elected_fact: leader.map_or("", |[_, elected]| elected),
            committed_fact: "",
            operation_fact: "",
            clients_are_nodes: true,
            has_clients: true,
            has_disk: true,
        };
        Self { describe, service, typed: ProtocolRunner::described(info) }
    }

    /// Calls `act` with the runner of all services, which then stands for this one.
    fn with<T>(&self, act: impl FnOnce(&dyn Runner) -> T) -> T {
        let before = CURRENT.replace(Some(self.service));
        let result = act(&self.typed);
        CURRENT.set(before);
        result
    }

    /// Runs a plan. The route is empty unless the plan asks for it.
    fn run_in_process(
        &self,
        scenario: &Scenario,
        plan: FaultPlan,
        options: RunOptions<'_>,
    ) -> Result<(RunResult, Route), ScenarioError> {
        let (stated, first_route) = (anchors::stated(scenario, &plan), OnceCell::new());
        let mut result = run_checked((scenario, self.groups()), plan, options, &|plan, mut options| {
            let mut run = Run::begin(self.describe, scenario, plan, &options);
            loop {
                if let Some(result) = run.next(&mut options)? {
                    first_route.get_or_init(|| std::mem::take(&mut run.route));
                    run.end();
                    return Ok(result);
                }
            }
        })?;
        let warnings = anchors::unreached(stated, &result.outcome);
        result.outcome.report.notes.extend(warnings);
        Ok((result, first_route.into_inner().unwrap_or_default()))
    }

    /// Runs a plan twice at once, and finds the first trace record that differs.
    fn first_difference(
        &self,
        scenario: &Scenario,
        plan: &FaultPlan,
    ) -> Result<Option<FirstDifference>, ScenarioError> {
        let traced = |_: usize| {
            let last = std::rc::Rc::new(Cell::new(None::<Record>));
            let shown = std::rc::Rc::clone(&last);
            let tracer = Box::new(move |record: &Record| shown.set(Some(record.clone())));
            let options = RunOptions { tracer: Some(tracer), ..RunOptions::default() };
            (Run::begin(self.describe, scenario, plan.clone(), &options), options, last)
        };
        let mut twins = [0, 1].map(traced);
        for event in 1.. {
            let mut records = [None, None];
            for ((run, options, last), record) in twins.iter_mut().zip(&mut records) {
                if run.next(options)?.is_none() {
                    *record = last.take();
                }
            }
            if records[0] != records[1] {
                let at = records.iter().flatten().map(|record| record.at).min().unwrap_or_default();
                let happened = records.map(|record| record.map_or("nothing".to_owned(), |record| record.to_string()));
                return Ok(Some(FirstDifference { event, at, happened }));
            }
            if records[0].is_none() {
                break;
            }
        }
        Ok(None)
    }
}

impl Runner for ServiceRunner {
    fn info(&self) -> ProtocolInfo {
        self.typed.info()
    }

    fn properties(&self) -> Vec<PropertyInfo> {
        Invariant::infos(self.service)
    }

    fn schema(&self) -> ProtocolSchema<'static> {
        self.with(|typed| typed.schema())
    }

    fn check(&self, scenario: &Scenario) -> Result<(), ScenarioError> {
        let needs_processes = |kind: &&FaultKind| **kind == FaultKind::KillChild || kind.needs_supervisor();
        let kind = FaultKind::ALL.iter().filter(needs_processes).find(|&&kind| scenario.faults.includes(kind));
        if let Some(&kind) = kind.filter(|_| self.service.shares_process()) {
            let instead = if kind == FaultKind::KillChild { "use kill" } else { "remove it" };
            let message = format!(
                "{kind} cannot reach servers that share a process; {instead}, or give them processes of their own with \
                 Service::in_processes"
            );
            return Err(ScenarioError::new("faults", message));
        }
        self.with(|typed| typed.check(scenario))
    }

    fn doubts(&self, scenario: &Scenario) -> Vec<String> {
        self.with(|typed| typed.doubts(scenario))
    }

    fn event_cost(&self) -> u64 {
        #[cfg(feature = "programs")]
        if !self.service.shares_process() {
            return seedstorm_program::RUNNER.event_cost();
        }
        1
    }

    fn blind_spot(&self) -> Option<&'static str> {
        let text = if RunQueue::can_be_found() {
            "tasks switch only where they yield, so races between threads stay hidden; Service::in_processes looks \
             for them"
        } else {
            "races between tasks stay hidden: the seed can't decide their order with this version of tokio, or without \
             /proc/self/mem; Service::in_processes looks for them"
        };
        self.service.shares_process().then_some(text)
    }

    fn params(&self, scenario: &Scenario) -> Result<serde_json::Value, ScenarioError> {
        self.with(|typed| typed.params(scenario))
    }

    fn plan(&self, scenario: &Scenario, seeds: Seeds) -> Result<FaultPlan, ScenarioError> {
        let mut plan = self.with(|typed| typed.plan(scenario, seeds))?;
        seeds::anchor((self, ServiceAddress::of(self.describe).number()), scenario, &mut plan)?;
        Ok(plan)
    }

    fn run(&self, scenario: &Scenario, plan: FaultPlan, options: RunOptions<'_>) -> Result<RunResult, ScenarioError> {
        self.run_in_process(scenario, plan, options).map(|(result, _)| result)
    }

    fn has_sockets(&self) -> bool {
        true
    }

    fn has_anchors(&self) -> bool {
        true
    }

    fn run_with_route(
        &self,
        scenario: &Scenario,
        mut plan: FaultPlan,
        options: RunOptions<'_>,
    ) -> Result<(RunResult, Route), ScenarioError> {
        route::request(&mut plan, options.shared_until);
        self.run_in_process(scenario, plan, options)
    }

    #[cfg(feature = "programs")]
    fn can_confine_checker(&self) -> bool {
        seedstorm_program::can_simulate()
    }

    fn run_lockstep(
        &self,
        scenario: &Scenario,
        plan: &FaultPlan,
    ) -> Result<Result<Digest, Box<FirstDifference>>, ScenarioError> {
        let [first, second] = [(), ()].map(|()| self.run(scenario, plan.clone(), RunOptions::default()));
        let (first, second) = (first?.outcome, second?.outcome);
        if first.digest == second.digest {
            return Ok(Ok(first.digest));
        }
        let unknown = FirstDifference { event: 0, at: first.ended_at, happened: Default::default() };
        Ok(Err(Box::new(self.first_difference(scenario, plan)?.unwrap_or(unknown))))
    }
}
