//! A run in another process: what is asked of it, and what it answers. An adapter for code that keeps state in
//! `static`s gives each run a process of its own, since a run must not depend on those before it.
//!
//! Both sides are the same program. The messages need a format that keeps the names of fields and is not meant for
//! people, such as MessagePack: for people, measurements are written as summaries.

use std::cell::RefCell;
use std::rc::Rc;
use std::sync::atomic::AtomicBool;

use serde::{Deserialize, Serialize};

use super::inspection::{Capture, Inspection, InspectionSettings};
use super::{NodeDump, NodeSnapshot, RunOptions, RunResult, Runner, StateObserver};
use crate::scenario::{Scenario, ScenarioError};
use crate::sim::{Course, Outcome, Record, Tracer, Verbatim};
use seedstorm_base::ids::NodeId;
use seedstorm_base::intern::intern;
use seedstorm_base::json;
use seedstorm_base::rng::Seed;
use seedstorm_base::time::{Span, Time};
use seedstorm_history as history;
use seedstorm_history::{Event, Format};
use seedstorm_model::fault::{FaultPlan, MessageOverride};
use seedstorm_model::process::NodeStatus;
use seedstorm_model::process::capture::Captured;
use seedstorm_model::property::Evidence;

/// A run that another process is asked for. Of what receives its records and states, it says only whether there is any.
#[derive(Debug, Serialize, Deserialize)]
pub struct RunRequest {
    /// The scenario as JSON: a reader for another format would take seconds to compile.
    scenario: String,
    plan: FaultPlan,
    until: Option<Time>,
    nodes: Vec<NodeId>,
    tracer: bool,
    observer: bool,
    traffic: bool,
    fates: bool,
    history: bool,
    print_panics: bool,
    capture: bool,
    settings: InspectionSettings,
}

/// One message of the answer. The last one is [`RunMessage::Done`] or [`RunMessage::Invalid`].
#[derive(Debug, Serialize, Deserialize)]
pub enum RunMessage {
    /// A trace record.
    Record(Record),
    /// The state of a node.
    State(NodeState),
    /// What a node has done.
    Captured(Captured),
    /// The result.
    Done(Box<Done>),
    /// The scenario is invalid: the path of the setting, and what is wrong.
    Invalid(String, String),
}

/// The state of a node after an event, as text.
#[derive(Debug, Serialize, Deserialize)]
pub struct NodeState {
    at: Time,
    node: NodeId,
    events: u64,
    status: Option<(String, u64, u64)>,
    memory: Option<String>,
    disk: String,
}

/// A result, with what is not written for people.
#[derive(Debug, Serialize, Deserialize)]
pub struct Done {
    outcome: Outcome,
    course: Course,
    start_up_service_times: Vec<Span>,
    nodes: Vec<NodeDump>,
    fates: Vec<MessageOverride>,
    history: String,
    interrupted: bool,
}

impl RunRequest {
    /// Asks for a run with these options.
    #[must_use]
    pub fn new(scenario: &Scenario, plan: FaultPlan, options: &RunOptions<'_>) -> Self {
        // The flag `stop` is in the memory of this process.
        let &RunOptions {
            until,
            ref nodes,
            ref tracer,
            ref observer,
            traffic,
            fates,
            history,
            print_panics,
            stop: _,
            plain: _,
            shared_until: _,
            ref inspection,
        } = options;
        let (scenario, nodes) = (json::to_string(scenario), nodes.clone());
        let (tracer, observer) = (tracer.is_some(), observer.is_some());
        let (capture, settings) = (inspection.capture.is_some(), inspection.settings.clone());
        Self {
            scenario,
            plan,
            until,
            nodes,
            tracer,
            observer,
            traffic,
            fates,
            history,
            print_panics,
            capture,
            settings,
        }
    }

    /// The seed for what happens in the process of the run, but not on its nodes.
    #[must_use]
    pub fn seed(&self) -> Seed {
        self.plan.seeds.node
    }

    /// Its plan.
    #[must_use]
    pub fn plan(&self) -> &FaultPlan {
        &self.plan
    }

    /// Whether the run may print.
    #[must_use]
    pub fn prints(&self) -> bool {
        self.print_panics
    }

    /// Runs it, and sends the answer message by message.
    pub fn serve(self, runner: &dyn Runner, stop: &AtomicBool, send: impl FnMut(&RunMessage) + 'static) {
        let send = Rc::new(RefCell::new(send));
        let (records, states) = (Rc::clone(&send), Rc::clone(&send));
        let tracer = self
            .tracer
            .then(|| -> Tracer { Box::new(move |record| records.borrow_mut()(&RunMessage::Record(record.clone()))) });
        let observer = self.observer.then(|| -> StateObserver {
            Box::new(move |snapshot| states.borrow_mut()(&RunMessage::State(NodeState::of(snapshot))))
        });
        let events = Rc::clone(&send);
        let capture =
            self.capture.then(|| -> Capture { Box::new(move |it| events.borrow_mut()(&RunMessage::Captured(it))) });
        let options = RunOptions {
            until: self.until,
            nodes: self.nodes,
            tracer,
            observer,
            traffic: self.traffic,
            fates: self.fates,
            history: self.history,
            print_panics: self.print_panics,
            stop: Some(stop),
            inspection: Inspection { capture, visitor: None, settings: self.settings },
            ..RunOptions::default()
        };
        let last = match runner.run(&read_scenario(&self.scenario), self.plan, options) {
            Ok(result) => RunMessage::Done(Box::new(Done::of(result))),
            Err(error) => RunMessage::Invalid(error.path, error.message),
        };
        send.borrow_mut()(&last);
    }
}

fn read_scenario(text: &str) -> Scenario {
    json::from_str(text).expect("the other process wrote it")
}

impl RunMessage {
    /// Hands a message over as if the run were in this process. Returns the result with the last one.
    ///
    /// # Errors
    /// The scenario is invalid.
    pub fn receive(self, options: &mut RunOptions<'_>) -> Result<Option<RunResult>, ScenarioError> {
        match self {
            Self::Record(record) => {
                if let Some(tracer) = &mut options.tracer {
                    tracer(&record);
                }
            }
            Self::State(state) => {
                if let Some(observer) = &mut options.observer {
                    state.show(observer);
                }
            }
            Self::Captured(captured) => {
                if let Some(capture) = &mut options.inspection.capture {
                    capture(captured);
                }
            }
            Self::Done(done) => return Ok(Some(done.result())),
            Self::Invalid(path, message) => return Err(ScenarioError::new(path, message)),
        }
        Ok(None)
    }
}

impl NodeState {
    fn of(snapshot: &NodeSnapshot<'_>) -> Self {
        let &NodeSnapshot { at, node, events, status, memory, disk } = snapshot;
        let status = status.map(|status| (status.role.to_owned(), status.epoch, status.progress));
        let memory = memory.map(|memory| format!("{memory:-?}"));
        Self { at, node, events, status, memory, disk: format!("{disk:-?}") }
    }

    fn show(&self, observer: &mut StateObserver) {
        let status = self.status.as_ref().map(|(role, epoch, progress)| NodeStatus {
            role: intern(role),
            epoch: *epoch,
            progress: *progress,
        });
        let memory = self.memory.as_deref().map(Verbatim);
        let memory = memory.as_ref().map(|memory| memory as &dyn std::fmt::Debug);
        let (at, node, events) = (self.at, self.node, self.events);
        observer(&NodeSnapshot { at, node, events, status, memory, disk: &Verbatim(&self.disk) });
    }
}

impl Done {
    fn of(result: RunResult) -> Self {
        let RunResult { mut outcome, nodes, fates, history, interrupted } = result;
        let mut text = Vec::new();
        for event in &history {
            history::write_edn(&mut text, event).expect("names of functions and keywords are constants");
        }
        let history = String::from_utf8(text).expect("EDN is text");
        let course = std::mem::take(&mut outcome.course);
        let start_up_service_times = std::mem::take(&mut outcome.clients.start_up_service_times);
        Self { outcome, course, start_up_service_times, nodes, fates, history, interrupted }
    }

    fn result(self) -> RunResult {
        let Self { mut outcome, course, start_up_service_times, nodes, fates, history, interrupted } = self;
        outcome.course = course;
        outcome.clients.start_up_service_times = start_up_service_times;
        let events = history::events(history.as_bytes(), Some(Format::Edn));
        let history: Vec<Event> = events.map(|event| event.expect("the other process wrote it")).collect();
        RunResult { outcome, nodes, fates, history, interrupted }
    }
}

impl RunResult {
    /// The result of a run whose process ended before the run did.
    #[must_use]
    pub fn of_lost_process(plan: FaultPlan, at: Time, evidence: Evidence, interrupted: bool) -> Self {
        let outcome = Outcome::panicked_at(at, evidence, plan);
        Self { outcome, nodes: Vec::new(), fates: Vec::new(), history: Vec::new(), interrupted }
    }
}
