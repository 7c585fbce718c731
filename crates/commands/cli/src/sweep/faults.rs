//! The faults of a sweep: the axes that have plain names, and what the reader should know about them.

use std::collections::BTreeSet;

use seedstorm_campaign::runner::PROGRAM;
use serde_json::{Value, json};

use super::axis::Axis;
use super::design::Design;
use crate::settings::{self, PlainFault};
use seedstorm_base::json;
use seedstorm_base::time::Span;
use seedstorm_kernel::scenario::setting::{get, set};
use seedstorm_kernel::scenario::{Nodes, ScenarioError};
use seedstorm_model::fault::Target;

/// The axes of a sweep that names none.
const IN_TURN: [&str; 4] =
    ["crashes=0..30", "partitions=0..30", "loss=0%..30%", "delay=0ms,10ms,20ms,50ms,100ms,200ms,400ms"];

const NO_CONGESTION_CONTROL: &str = "TCP has no congestion control in this simulation, so under loss a large transfer \
    can take several times as long on Linux";

impl Design {
    /// Turns the axes that have the name of a fault into axes of that fault, unless an application has a variable of
    /// that name.
    pub fn name_faults(&mut self, variables: &BTreeSet<String>) -> Result<(), ScenarioError> {
        for axis in self.vary.iter_mut().filter(|axis| axis.is_one_setting()) {
            match PlainFault::named(&axis.name).filter(|_| !variables.contains(&axis.name)) {
                Some(fault) => *axis = axis.as_fault(fault).map_err(|why| ScenarioError::new("", why))?,
                None => axis.written = None,
            }
        }
        Ok(())
    }

    /// Adds an axis for each of the four faults that no axis changes yet. They vary in turn.
    pub(crate) fn vary_faults_in_turn(&mut self) -> Result<(), ScenarioError> {
        for text in IN_TURN {
            let axis = Axis::parse(text).map_err(|why| ScenarioError::new("", why))?;
            if self.vary.iter().flat_map(Axis::paths).all(|it| settings::path_of(it) != settings::path_of(&axis.name)) {
                self.vary.push(Axis { in_turn: true, ..axis });
            }
        }
        self.exempt_from_swarm();
        self.name_faults(&BTreeSet::new())
    }

    /// The scenarios of the first and the last cells, which are all cells unless the grid is large.
    fn some_scenarios(&self) -> impl Iterator<Item = Option<Value>> {
        const EACH_END: usize = 500;
        let cells = self.cells().unwrap_or(0);
        let numbers = (0..cells.min(EACH_END)).chain(cells.saturating_sub(EACH_END).max(EACH_END)..cells);
        numbers.map(|cell| Some(self.scenario(cell).ok()?.value().clone()))
    }

    /// Lets crashes come at random times and independently, and lets each node keep its rate if the number of nodes
    /// varies. A design in which that changes nothing stays equal to those that earlier versions have stored.
    pub(crate) fn choose_crash_schedule(&mut self) {
        let with = |independent_crashes| Self { independent_crashes, ..self.clone() };
        self.independent_crashes = with(true).some_scenarios().ne(with(false).some_scenarios());
        let rate = PlainFault::Crashes.name();
        let has_rate =
            !self.scenario["faults"][rate].is_null() || self.vary.iter().flat_map(Axis::paths).any(|path| path == rate);
        if has_rate && self.varies_nodes() {
            let with = |crashes_grow_with_nodes| Self { crashes_grow_with_nodes, ..self.clone() };
            self.crashes_grow_with_nodes = with(true).some_scenarios().ne(with(false).some_scenarios());
        }
    }

    /// Returns whether an axis varies the size of the cluster, or of one of its groups.
    pub(crate) fn varies_nodes(&self) -> bool {
        let varied = self.vary.iter().filter(|axis| axis.points.len() > 1);
        varied.flat_map(Axis::paths).any(|path| path.split('.').next() == Some("nodes"))
    }

    /// The number of crashing nodes for which the rate of a cell is stated: that of the scenario, or of the largest one
    /// if several protocols are compared.
    pub(crate) fn size_of_crash_rate(&self, cell: &Value) -> Option<u64> {
        let scenarios = self.scenarios.values().chain([&self.scenario]);
        scenarios.filter_map(|scenario| crashing_nodes(scenario, &cell["faults"]["crash"]["who"])).max()
    }

    /// The scenario of the last cell, which has the most faults if the axes grow. It is null if that cell is invalid.
    pub(crate) fn last_scenario(&self) -> Value {
        let last = self.cells().and_then(|cells| self.scenario(cells.checked_sub(1)?).ok());
        last.map(|document| document.value().clone()).unwrap_or_default()
    }

    /// Returns whether nodes crash at random in some cell.
    pub(crate) fn has_crashes(&self) -> bool {
        self.some_scenarios().flatten().any(|scenario| settings::random_faults(&scenario).contains(&"crash"))
    }

    /// Gives the nodes of a cell the crash rate that they have in a cluster of that size, and says so.
    pub(super) fn scale_crashes(&self, cell: &mut Value) -> Option<String> {
        let crash = &cell["faults"]["crash"];
        if crash["per"] != "spread" {
            return None;
        }
        let (usual, own) = (self.size_of_crash_rate(cell), crashing_nodes(cell, &crash["who"]));
        let (usual, every) = (usual?, json::from_value::<Span>(&crash["every"]).ok()?);
        let scaled = (u128::from(every.0) * u128::from(usual)).checked_div(own?.into())?;
        if own != Some(usual) {
            cell["faults"]["crash"]["every"] = json!(Span(scaled.try_into().ok()?));
        }
        Some(format!(
            "that rate is for a cluster of {usual}; every node keeps its share, so more nodes have more crashes"
        ))
    }

    /// Returns whether the cells differ in the nodes that can crash, but not in the rate of crashes in the cluster.
    pub(crate) fn larger_clusters_crash_less(&self) -> bool {
        if self.crashes_grow_with_nodes || !self.varies_nodes() {
            return false;
        }
        let sharing = self.some_scenarios().flatten().filter_map(|scenario| {
            let crash = &scenario["faults"]["crash"];
            if crash.is_null() || crash["per"] == "node" { None } else { crashing_nodes(&scenario, &crash["who"]) }
        });
        sharing.collect::<BTreeSet<u64>>().len() > 1
    }

    /// A high rate shortens the default duration of its faults. This gives all cells the shortest of these durations,
    /// so that they differ only in what their labels say. Returns a sentence for each such choice.
    pub(crate) fn share_default_durations(&mut self) -> Vec<String> {
        let mut notes = Vec::new();
        for fault in PlainFault::ALL {
            let paths = || self.vary.iter().flat_map(Axis::paths).map(settings::path_of);
            let Some(path) = fault.duration_path().filter(|&path| paths().all(|varied| !path.starts_with(varied)))
            else {
                continue;
            };
            let longest = |scenario: Option<Value>| get(&scenario?, path)?.get(1)?.as_str()?.parse::<Span>().ok();
            let all: BTreeSet<Span> = self.some_scenarios().filter_map(longest).collect();
            let is_default = paths().any(|varied| varied == fault.path()) && get(&self.scenario, path).is_none();
            if let Some(shortest) = all.first().filter(|_| is_default && all.len() > 1) {
                let lasts = json!(["0ms", shortest]);
                notes.push(format!("{path} is {lasts} in all cells, so that the highest rate fits"));
                for scenario in self.scenarios.values_mut().chain([&mut self.scenario]) {
                    // The cells that were built show that the section can be set.
                    let _ = set(scenario, path, lasts.clone());
                }
            }
        }
        notes
    }

    /// Makes each cell run what its label says.
    pub(super) fn exempt_from_swarm(&mut self) {
        let changes: Vec<_> = self.vary.iter().flat_map(|axis| &axis.points).flat_map(|point| &point.set).collect();
        settings::exempt_from_swarm(&mut self.scenario, &changes);
    }

    /// Returns the fault that a setting of an axis stands for.
    pub(crate) fn plain_fault(&self, name: &str) -> Option<PlainFault> {
        PlainFault::named(name).filter(|_| self.application.as_ref().is_none_or(|grid| !grid.has_variable(name)))
    }

    /// Returns what the varied faults mean, and the defaults that they have got.
    pub(crate) fn fault_notes(&self) -> Vec<String> {
        let mut notes = Vec::new();
        for (varied, axis) in self.vary.iter().enumerate() {
            // One end of an axis may have no fault.
            for end in [0, axis.points.len() - 1] {
                let points = self.vary.iter().enumerate().map(|(n, it)| &it.points[if n == varied { end } else { 0 }]);
                let changed = self.changed(points.flat_map(|point| &point.set).collect());
                for note in changed.into_iter().flat_map(|(_, notes)| notes) {
                    if !notes.contains(&note) {
                        notes.push(note);
                    }
                }
            }
        }
        notes
    }

    /// Returns what the figures leave out, if an axis changes the packet loss between programs.
    pub(crate) fn tcp_note(&self) -> Option<&'static str> {
        let is_loss = |path: &str| settings::path_of(path).rsplit('.').take(2).any(|field| field == "loss");
        let has_programs = self.application.is_some() || self.scenario["protocol"] == PROGRAM;
        (has_programs && self.vary.iter().flat_map(Axis::paths).any(is_loss)).then_some(NO_CONGESTION_CONTROL)
    }

    /// Returns a sentence if an axis makes a fault too rare for the length of a run. It names the highest such rate.
    pub(crate) fn too_rare(&self, axis: &Axis) -> Option<String> {
        let scenario: Value = self.scenario(self.cells()?.checked_sub(1)?).ok()?.value().clone();
        let is_variable = PlainFault::named(&axis.name) != self.plain_fault(&axis.name);
        let points = axis.points.iter().rev().filter(|_| !is_variable);
        points
            .filter_map(|point| point.set.get(&axis.name))
            .find_map(|it| settings::too_rare(&scenario, &axis.name, it))
            .map(|note| note + " --force")
    }
}

/// The number of nodes among which crashes with this target choose, if it depends on the size of the cluster.
fn crashing_nodes(scenario: &Value, who: &Value) -> Option<u64> {
    let nodes: Nodes = scenario.get("nodes").map_or_else(|| Ok(Nodes::default()), json::from_value).ok()?;
    let target = if who.is_null() { Target::Any } else { json::from_value(who).ok()? };
    let groups = match target {
        Target::Any => return Some(nodes.total()),
        Target::Group(name) => vec![name],
        Target::Groups(names) => names,
        _ => return None,
    };
    let Nodes::Groups(sizes) = &nodes else { return Some(nodes.total()) };
    groups.iter().map(|name| sizes.get(name).map(|size| u64::from(size.members) + u64::from(size.spare))).sum()
}
