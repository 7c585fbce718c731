//! What the orchestrator has decided to do, and when it has to look again.

use std::collections::BTreeMap;

use seedstorm_base::ids::NodeId;
use seedstorm_base::time::Time;
use seedstorm_kernel::runner::give_up;
use seedstorm_kernel::scenario::ScenarioError;
use seedstorm_model::orchestrator::Action;
use seedstorm_model::property::{Evidence, Violation};

use crate::event::{Order, Task};

pub(super) struct Agenda {
    pub(super) now: Time,
    /// When the faults have stopped.
    pub(super) healed: Option<Time>,
    pub(super) is_trial: bool,
    pub(super) due: Option<Time>,
    pub(super) actions: Vec<Action>,
    orders: BTreeMap<NodeId, Vec<Order>>,
    last_command: u32,
}

/// A program's last output, for evidence.
pub(super) fn or_none(output: &str) -> String {
    if output.is_empty() { "none" } else { output }.to_owned()
}

impl Agenda {
    pub(super) fn new(is_trial: bool) -> Self {
        let (healed, due, actions, orders, last_command) = Default::default();
        Self { now: Time::ZERO, healed, is_trial, due, actions, orders, last_command }
    }

    pub(super) fn wake(&mut self, at: Time) {
        self.due = Some(self.due.map_or(at, |due| due.min(at)));
    }

    /// Whether this instant has come. If not, the orchestrator acts again then.
    pub(super) fn has_come(&mut self, at: Time) -> bool {
        if at > self.now {
            self.wake(at);
        }
        at <= self.now
    }

    pub(super) fn order(&mut self, node: NodeId, order: Order) {
        let waiting = self.orders.entry(node).or_default();
        self.actions.extend(waiting.is_empty().then_some(Action::Instruct(node)));
        waiting.push(order);
    }

    /// Starts a command, and returns its number.
    pub(super) fn run(&mut self, node: NodeId, task: Task) -> u32 {
        self.last_command += 1;
        self.order(node, Order::Run(self.last_command, task));
        self.last_command
    }

    pub(super) fn take_orders(&mut self, node: NodeId) -> Vec<Order> {
        self.orders.remove(&node).unwrap_or_default()
    }

    pub(super) fn violate(&mut self, property: &str, evidence: Evidence) {
        self.actions.push(Action::Violate(Violation { property: property.to_owned(), at: self.now, evidence }));
    }

    /// Ends the run because something has not happened in time. In a trial run, that is a mistake in the setting at
    /// this path, with this remedy.
    pub(super) fn give_up(&mut self, property: &str, evidence: Evidence, (path, remedy): (String, &str)) {
        if self.is_trial {
            let details: String = evidence.values.iter().map(|(name, text)| format!("; {name}: {text}")).collect();
            give_up(ScenarioError::new(path, format!("without any fault, {}; {remedy}{details}", evidence.kind)));
        }
        self.actions.push(Action::GiveUp(Violation { property: property.to_owned(), at: self.now, evidence }));
    }
}
