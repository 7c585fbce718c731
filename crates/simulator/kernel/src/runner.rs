//! Runs any protocol through one interface that does not depend on the protocol's types.
//!
//! Commands work with scenarios, plans and outcomes, which are plain data. A simulation is generic over its protocol,
//! so dynamic dispatch costs one call per run and none per event. [`ProtocolRunner::NEW`] turns a [`Protocol`] into a
//! [`Runner`], which all commands accept.

mod any_sim;
mod doubts;
mod drive;
mod find;
pub mod inspection;
pub mod live;
mod lockstep;
mod node_params;
mod observe;
mod of_protocol;
mod reach;
pub mod remote;
mod settings;
#[doc(hidden)]
pub mod setup_mistake;
#[doc(hidden)]
pub mod stepwise;
mod timeouts;
mod typed;
mod unused;
#[doc(hidden)]
pub mod view;

use std::sync::atomic::AtomicBool;

use serde::{Deserialize, Serialize};
use serde_json::Value;

pub use crate::panics::{fail, give_up, panic_text};
use crate::scenario::{Document, Environment, ProtocolSchema, Scenario, ScenarioError};
use crate::sim::{Outcome, REPETITION, Sim, Tracer};
use find::with_known;
pub use find::{PROGRAM, absent_engine, runner_for, runner_named};
use inspection::Inspection;
pub use lockstep::FirstDifference;
pub use observe::{NodeSnapshot, StateObserver};
use seedstorm_base::ids::{NodeId, NodeNames};
use seedstorm_base::rng::{Digest, Seed, Seeds};
use seedstorm_base::time::{Span, Time};
use seedstorm_history::Event;
use seedstorm_model::fault::draw::Names;
use seedstorm_model::fault::{FaultPlan, MessageOverride};
use seedstorm_model::process::ClusterLayout;
use seedstorm_model::process::anchor::Route;
use seedstorm_model::property::PropertyInfo;
use seedstorm_model::protocol::{BugInfo, GivenUp, OwnFact, Protocol, ProtocolInfo};

pub use of_protocol::ProtocolRunner;
pub use timeouts::{TightTimeout, needed_settle_delay, tight_timeout};
pub use typed::{TypedScenario, sim};

/// Properties that the kernel checks itself, for every protocol.
pub const KERNEL_PROPERTIES: &[PropertyInfo] = &[
    PropertyInfo {
        name: "clean_boot",
        about: "no node exits, crashes or refuses to start by itself, unless it has lost synced data",
        needs: &[],
        after: "",
        optional: false,
    },
    PropertyInfo {
        name: "never",
        about: "no node reports a fact that the scenario lists under \"never\"",
        needs: &[],
        after: "",
        optional: false,
    },
    PropertyInfo {
        name: "convergence",
        about: "after the faults stop, the nodes that must recover answer every client within the time limit",
        needs: &[],
        after: "",
        optional: false,
    },
    PropertyInfo {
        name: "stable_leader",
        about: "once the system has recovered, its leader does not change during the second half of the liveness phase",
        needs: &[],
        after: "",
        optional: false,
    },
    PropertyInfo {
        name: REPETITION,
        about: "no two nodes exchange the same messages forever without making progress",
        needs: &[],
        after: "",
        optional: false,
    },
];

/// The run of a protocol, with its types.
pub type SimOf<P> = Sim<<P as Protocol>::Node, <P as Protocol>::Checks, <P as Protocol>::Workload>;

/// The features of a protocol's engine that commands adapt to. State machines have none of them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Capabilities {
    /// Runs take so long that searches take fewer samples, and that shrinking has a time limit.
    pub has_expensive_runs: bool,
    /// The state of its nodes cannot be inspected, so only their answers show that they have recovered.
    pub has_opaque_nodes: bool,
    /// The story of a run consists of the requests and logs of its nodes, instead of the events of the simulator.
    pub has_requests_and_logs: bool,
    /// Its nodes have file systems.
    pub has_files: bool,
}

/// How a concrete scenario runs its tests. It has its default for a scenario without tests.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Testing {
    /// Each test has its own verdict, and the tests decide how long a run lasts.
    pub is_suite: bool,
    /// Only one test can fail the run.
    pub judges_one_test: bool,
    /// The tests are frozen between their requests, so that a single call can be broken.
    pub is_stepped: bool,
    /// The faults may end early, so that they do not meet the final checks of a test.
    pub may_end_faults_early: bool,
    /// The names of the tests that run, if it selects some.
    pub selected: Option<Vec<String>>,
}

/// A protocol in the form in which commands use it.
pub trait Runner: Sync {
    /// What is known of it.
    fn info(&self) -> ProtocolInfo;
    /// Its name in scenario files.
    fn name(&self) -> &'static str {
        self.info().name
    }
    /// What it is, in a sentence.
    fn about(&self) -> &'static str {
        self.info().about
    }
    /// The names of its groups of nodes.
    fn groups(&self) -> &'static [&'static str] {
        self.info().groups
    }
    /// The bugs that can be injected into it.
    fn bugs(&self) -> &'static [BugInfo] {
        self.info().bugs
    }
    /// The facts that some run of a campaign should report.
    fn sometimes(&self) -> &'static [&'static str] {
        self.info().sometimes
    }
    /// The role of the one node that leads, if the protocol has such a role.
    fn leader(&self) -> Option<&'static str> {
        self.info().leader_role
    }
    /// The names of its roles, facts and messages.
    fn names(&self) -> Names<'static> {
        let ProtocolInfo { roles, facts, messages, .. } = self.info();
        Names { roles, facts, messages }
    }
    /// Its invariants.
    fn properties(&self) -> Vec<PropertyInfo>;
    /// Its part of the JSON schema of scenario files.
    fn schema(&self) -> ProtocolSchema<'static>;

    /// Gives the settings of a concrete scenario the protocol's types, and checks them. A run needs that only once.
    ///
    /// # Errors
    /// A setting is invalid.
    fn typed(&self, scenario: &Scenario) -> Result<Box<dyn TypedScenario + '_>, ScenarioError> {
        self.check(scenario)?;
        Ok(Box::new(typed::Retyped(self)))
    }

    /// Checks those parts of a concrete scenario that depend on the protocol.
    ///
    /// # Errors
    /// A setting is invalid.
    fn check(&self, scenario: &Scenario) -> Result<(), ScenarioError>;

    /// What is valid in a concrete scenario, but cannot have been meant: faults that cannot happen, and settings that
    /// contradict each other. Each begins with the path of its field.
    fn doubts(&self, _scenario: &Scenario) -> Vec<String> {
        Vec::new()
    }

    /// The promises that the settings of a concrete scenario give up.
    fn given_up(&self, _scenario: &Scenario) -> Vec<GivenUp> {
        Vec::new()
    }
    /// The kinds of fact that a concrete scenario declares, besides those of its protocol.
    fn own_facts(&self, _scenario: &Scenario) -> Vec<OwnFact> {
        Vec::new()
    }

    /// The names of those that are worth a note if they are never reported.
    fn expected_facts(&self, scenario: &Scenario) -> Vec<String> {
        let own = self.own_facts(scenario).into_iter();
        own.filter(|fact| fact.is_expected && !scenario.never.contains(&fact.name)).map(|fact| fact.name).collect()
    }

    /// How long an event takes, compared with one of a state machine. Searches have budgets of events.
    fn event_cost(&self) -> u64 {
        1
    }

    /// What its engine can do. By default, that follows from [`event_cost`](Runner::event_cost) and
    /// [`has_sockets`](Runner::has_sockets).
    fn capabilities(&self) -> Capabilities {
        Capabilities {
            has_expensive_runs: self.event_cost() > 1,
            has_opaque_nodes: self.event_cost() > 1,
            has_requests_and_logs: self.has_sockets(),
            has_files: self.has_sockets(),
        }
    }

    /// What no run of this protocol can show, although one might expect it. `gate` says so in a note.
    fn blind_spot(&self) -> Option<&'static str> {
        None
    }

    /// Why runs since the last call took longer than they had to. A campaign says so in a note.
    fn take_slowdowns(&self) -> Vec<String> {
        Vec::new()
    }

    /// Why this machine can't run a valid scenario, such as a program that is not installed. `gate` then skips it, if
    /// it finds it in a folder.
    fn missing(&self, _scenario: &Scenario) -> Option<String> {
        None
    }

    /// All that is [missing](Runner::missing), each with the path of its setting.
    fn all_missing(&self, scenario: &Scenario) -> Vec<ScenarioError> {
        self.missing(scenario).map(|why| ScenarioError::new("params", why)).into_iter().collect()
    }

    /// Fills in what a valid scenario leaves to a run without faults, such as how long its boot takes. `stated` is the
    /// scenario as its file has it. Returns whether anything has changed.
    ///
    /// # Errors
    /// That run shows a mistake in the scenario.
    fn complete(&self, _scenario: &mut Scenario, _stated: &Value) -> Result<bool, ScenarioError> {
        Ok(false)
    }

    /// Narrows a completed scenario to the part that one seed runs. Returns whether anything has changed.
    ///
    /// # Errors
    /// A setting is invalid.
    fn narrow(&self, _scenario: &mut Scenario, _seed: Seed) -> Result<bool, ScenarioError> {
        Ok(false)
    }

    /// How a concrete scenario runs its tests.
    fn testing(&self, _scenario: &Scenario) -> Testing {
        Testing::default()
    }

    /// The names that reports give the nodes of a scenario.
    fn node_names(&self, _scenario: &Scenario) -> NodeNames {
        NodeNames::default()
    }

    /// The version of the installed program that a scenario runs, if it does. Reproducers state it as the setting
    /// `installed` of the protocol.
    fn installed(&self, _scenario: &Scenario) -> Option<String> {
        None
    }

    /// The installed files that the run with this digest has used. They are known for the runs of this process that
    /// have failed, and for its latest one.
    fn used_files(&self, _run: Digest) -> Vec<String> {
        Vec::new()
    }

    /// This machine with those of these files that exist, if runs depend on it.
    fn environment(&self, _files: &[String]) -> Option<Environment> {
        None
    }

    /// The environment for the reproducer of the run with this digest.
    fn environment_of(&self, run: Digest) -> Option<Environment> {
        self.environment(&self.used_files(run))
    }

    /// Gives all later runs of this process the recorded order of the modification times of mounted files.
    fn impose(&self, _environment: &Environment) {}

    /// What most often makes two runs of a seed differ, if its nodes are not written in Rust.
    fn sources_of_nondeterminism(&self) -> Option<&'static str> {
        None
    }

    /// Whether it can run a scenario's `checker` in a simulated machine here, if `workload.confine_checker` is set.
    fn can_confine_checker(&self) -> bool {
        false
    }

    /// The code of the protocol under a concrete scenario, for exploring all of its runs.
    ///
    /// # Errors
    /// The protocol cannot be explored, or a setting is invalid.
    #[doc(hidden)]
    fn stepwise(&self, _scenario: &Scenario) -> Result<Box<dyn stepwise::Stepwise>, ScenarioError> {
        let message = format!("{} cannot be explored: the states of its nodes cannot be copied", self.name());
        Err(ScenarioError::new("protocol", message))
    }

    /// All settings of the protocol under a scenario, including those that have their default.
    ///
    /// # Errors
    /// A setting is invalid.
    fn params(&self, scenario: &Scenario) -> Result<Value, ScenarioError>;

    /// Draws the plan of a run.
    ///
    /// # Errors
    /// A setting is invalid.
    fn plan(&self, scenario: &Scenario, seeds: Seeds) -> Result<FaultPlan, ScenarioError>;

    /// Runs a plan under a concrete scenario.
    ///
    /// # Errors
    /// A setting is invalid.
    fn run(&self, scenario: &Scenario, plan: FaultPlan, options: RunOptions<'_>) -> Result<RunResult, ScenarioError>;

    /// Begins a run that can be paused and copied. It is before its first event. `is_plain` has the meaning of
    /// [`RunOptions::plain`].
    ///
    /// # Errors
    /// A setting is invalid, or the protocol does not run applications.
    fn start(
        &self,
        _scenario: &Scenario,
        _plan: FaultPlan,
        _is_plain: bool,
    ) -> Result<Box<dyn live::LiveRun>, ScenarioError> {
        Err(live::unsupported(self.name()))
    }

    /// Whether faults can begin at the system calls of its nodes.
    fn has_anchors(&self) -> bool {
        false
    }

    /// Whether its nodes talk over simulated sockets, so that a [capture](Inspection::capture) gets their packets.
    fn has_sockets(&self) -> bool {
        false
    }

    /// As [`run`](Runner::run), and also returns the anchors that nodes have reached after
    /// [`shared_until`](RunOptions::shared_until), if they [have any](Runner::has_anchors).
    ///
    /// # Errors
    /// A setting is invalid.
    fn run_with_route(
        &self,
        scenario: &Scenario,
        plan: FaultPlan,
        options: RunOptions<'_>,
    ) -> Result<(RunResult, Route), ScenarioError> {
        Ok((self.run(scenario, plan, options)?, Route::default()))
    }

    /// Runs a plan twice in lockstep. Returns the digest of both runs, or the first event in which they differ.
    ///
    /// # Errors
    /// A setting is invalid.
    fn run_lockstep(
        &self,
        scenario: &Scenario,
        plan: &FaultPlan,
    ) -> Result<Result<Digest, Box<FirstDifference>>, ScenarioError>;
}

/// What to observe of a run, and when to stop it. Observing a run does not change it.
#[derive(Default)]
pub struct RunOptions<'a> {
    /// Stop at this instant.
    pub until: Option<Time>,
    /// Return the state of these nodes at the end.
    pub nodes: Vec<NodeId>,
    /// Receives every trace record.
    pub tracer: Option<Tracer>,
    /// Receives the state of nodes after each event that concerned them. It works only together with a tracer.
    pub observer: Option<StateObserver>,
    /// Count the messages between nodes, by kind.
    pub traffic: bool,
    /// Record the fate of every message.
    pub fates: bool,
    /// Return the history of the clients' operations.
    pub history: bool,
    /// Print a panic of the protocol as well as reporting it.
    pub print_panics: bool,
    /// Stop when this flag is set.
    pub stop: Option<&'a AtomicBool>,
    /// Take none of the engine's shortcuts, such as snapshots. That is slower, and must give the same run.
    pub plain: bool,
    /// Other runs on this thread have the same events up to this instant, so a snapshot there may spare them time.
    pub shared_until: Option<Time>,
    /// What else to find out about the run.
    pub inspection: Inspection,
}

/// The result of a run.
#[derive(Clone, Debug)]
pub struct RunResult {
    /// The outcome.
    pub outcome: Outcome,
    /// The state of the requested nodes.
    pub nodes: Vec<NodeDump>,
    /// The fate of every message, if requested, in the form in which a plan fixes it.
    pub fates: Vec<MessageOverride>,
    /// The history of the clients' operations, if requested.
    pub history: Vec<Event>,
    /// Whether the `stop` flag ended the run before its end.
    pub interrupted: bool,
}

/// The state of a node at an instant, as text.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct NodeDump {
    /// The node.
    pub node: NodeId,
    /// Whether it is up, and what it is doing.
    pub condition: String,
    /// Its boot number, counted from 1.
    pub life: u32,
    /// The time of its monotonic clock.
    pub clock: Span,
    /// Its armed timers, with the time left for each on that clock.
    pub timers: Vec<(String, Span)>,
    /// Its memory, or `None` while it is down.
    pub memory: Option<String>,
    /// Its synced disk.
    pub disk: String,
}

/// What one seed draws from a scenario file, ready to run.
pub struct DrawnRun<'r> {
    /// The concrete scenario.
    pub scenario: Scenario,
    /// The plan.
    pub plan: FaultPlan,
    typed: Box<dyn TypedScenario + 'r>,
}

impl<'r> DrawnRun<'r> {
    /// Draws the concrete scenario and the plan of a seed, and checks both.
    ///
    /// # Errors
    /// The file is invalid, or what this seed draws from it is.
    pub fn of(runner: &'r dyn Runner, document: &Document, seed: Seed) -> Result<Self, ScenarioError> {
        let document = document.for_seed(seed);
        let seeds = document.seeds(seed)?;
        let mut typed = None;
        let mut check = |scenario: &Scenario, _: &ClusterLayout| {
            typed = Some(runner.typed(scenario)?);
            Ok(())
        };
        let mut scenario = with_known(&[runner], |known| document.resolve_checked(seeds.plan, known, &mut check))?;
        if runner.complete(&mut scenario, document.value()).map_err(|error| document.add_place(error))? {
            typed = Some(runner.typed(&scenario).map_err(|error| document.add_place(error))?);
        } else if scenario.boot.is_some_and(|boot| boot.lasts == Span::ZERO)
            && document.value()["boot"].get("lasts").is_none()
        {
            let why = "\"lasts\" is missing; write how long the boot takes, such as \"4s\"";
            return Err(document.add_place(ScenarioError::new("boot", why)));
        }
        if runner.narrow(&mut scenario, seed).map_err(|error| document.add_place(error))? {
            typed = Some(runner.typed(&scenario).map_err(|error| document.add_place(error))?);
        }
        scenario.boot = scenario.boot.map(|boot| boot.of(seed));
        let typed = typed.expect("a scenario is valid only if this check was made");
        let mut drawn = Self { plan: typed.plan(&scenario, seeds)?, scenario, typed };
        // The scenario states the delay, so that its reproducer does too.
        if let Some(delay) = timeouts::settle_delay(&drawn.scenario, &drawn.typed.timeouts())
            && timeouts::fails_to_recover(runner, &drawn.scenario, &drawn.plan)
        {
            drawn.scenario.settle_delay = Some(delay);
            drawn.typed = runner.typed(&drawn.scenario).map_err(|error| document.add_place(error))?;
        }
        Ok(drawn)
    }

    /// Runs it. Returns the scenario too.
    ///
    /// # Errors
    /// A setting is invalid.
    pub fn run(self, options: RunOptions<'_>) -> Result<(Scenario, RunResult), ScenarioError> {
        let result = self.typed.run(&self.scenario, self.plan, options)?;
        Ok((self.scenario, result))
    }
}

impl std::fmt::Debug for DrawnRun<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("DrawnRun").field("scenario", &self.scenario).field("plan", &self.plan).finish_non_exhaustive()
    }
}

/// Draws the concrete scenario and the plan of one seed, and checks both.
///
/// # Errors
/// The file is invalid, or what this seed draws from it is.
pub fn prepare(runner: &dyn Runner, document: &Document, seed: Seed) -> Result<(Scenario, FaultPlan), ScenarioError> {
    DrawnRun::of(runner, document, seed).map(|drawn| (drawn.scenario, drawn.plan))
}
