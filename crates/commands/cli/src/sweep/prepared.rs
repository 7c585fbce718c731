//! Finds the built-in sweeps that are about the same settings as another sweep.
//!
//! What a sweep is about is read from its grid: the settings in which the scenarios of neighbouring cells differ. So it
//! does not matter whether an axis has a path, a short name such as `timeout`, or a variable.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::path::Path;

use serde_json::Value;

use super::axis::{Axis, Point};
use super::design::{Design, SweepOverrides, is_part_of};
use seedstorm_campaign::shipped;

/// A built-in sweep.
#[derive(Debug)]
pub(crate) struct PreparedSweep {
    /// Its name, such as `sweeps/quorum`.
    pub(crate) name: &'static str,
    pub(crate) design: Design,
    /// How many settings of the other sweep it varies.
    pub(crate) common_settings: usize,
}

/// Returns the built-in sweeps that have a protocol of this one. Those that share most settings come first, and of
/// these, the ones that vary the fewest others. A sweep that has a purpose of its own gets none.
pub(crate) fn related_to(design: &Design) -> Vec<PreparedSweep> {
    if !design.about.is_empty() || design.application.is_some() {
        return Vec::new();
    }
    let (protocols, topics) = (design.protocols(), design.topics());
    let mut related = Vec::new();
    for (name, _) in shipped::scenarios().filter(|(name, _)| name.starts_with("sweeps/")) {
        let Ok(design) = Design::load_only(Path::new(name), SweepOverrides::default(), &[], &|_| ()) else { continue };
        if design.protocols().is_disjoint(&protocols) {
            continue;
        }
        let own = design.topics();
        let common_settings = topics.iter().filter(|topic| own.iter().any(|it| it.overlaps(topic))).count();
        related.push(((design.vary.len(), own.len()), PreparedSweep { name, design, common_settings }));
    }
    related.sort_by_key(|(breadth, sweep)| (Reverse(sweep.common_settings), *breadth));
    related.into_iter().map(|(_, sweep)| sweep).collect()
}

/// A setting that a sweep varies for a protocol.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Topic {
    protocol: String,
    path: String,
}

impl Topic {
    fn overlaps(&self, other: &Self) -> bool {
        self.protocol == other.protocol && (is_part_of(&self.path, &other.path) || is_part_of(&other.path, &self.path))
    }
}

impl Design {
    /// Returns the protocols of the cells, by their names in scenario files.
    pub(crate) fn protocols(&self) -> BTreeSet<String> {
        let points = self.vary.iter().flat_map(|axis| &axis.points);
        let mut names: Vec<&Value> = points.filter_map(|point| point.set.get("protocol")).collect();
        if names.is_empty() {
            names.push(&self.scenario["protocol"]);
        }
        names.into_iter().filter_map(Value::as_str).map(|name| shipped::protocol_name(name).to_owned()).collect()
    }

    /// Returns the settings that vary, and the protocol's parameters that all cells change.
    fn topics(&self) -> BTreeSet<Topic> {
        // Crashes that grow with the cluster do not make it a sweep over their rate.
        let as_given = Self { crashes_grow_with_nodes: false, ..self.clone() };
        let scenario_at = |points: &[&Point]| as_given.changed(points.iter().flat_map(|it| &it.set).collect()).ok();
        let of_protocols = self.vary.iter().position(|axis| axis.paths().any(|path| path == "protocol"));
        let mut topics = BTreeSet::new();
        for protocol in 0..of_protocols.map_or(1, |axis| self.vary[axis].points.len()) {
            let mut points: Vec<&Point> = self.vary.iter().map(|axis| &axis.points[0]).collect();
            if let Some(axis) = of_protocols {
                points[axis] = &self.vary[axis].points[protocol];
            }
            let Some((first, _)) = scenario_at(&points) else { continue };
            let mut paths = BTreeSet::new();
            for (n, axis) in self.vary.iter().enumerate().filter(|(n, _)| Some(*n) != of_protocols) {
                if axis.points.len() == 1 {
                    paths.extend(axis.paths().filter(|path| path.starts_with("params.")).map(str::to_owned));
                }
                for point in later_points(axis) {
                    let mut moved = points.clone();
                    moved[n] = point;
                    if let Some((other, _)) = scenario_at(&moved) {
                        add_differences("", &first, &other, &mut paths);
                    }
                }
            }
            let protocol = first["protocol"].as_str().unwrap_or_default();
            topics.extend(paths.into_iter().map(|path| Topic { protocol: protocol.to_owned(), path }));
        }
        topics
    }
}

/// The points of an axis after its first. Further ones of a long axis would change the same setting again.
fn later_points(axis: &Axis) -> impl Iterator<Item = &Point> {
    const ENOUGH: usize = 8;
    axis.points.iter().skip(1).take(ENOUGH)
}

/// Adds the paths of the settings in which two scenarios differ. If only one has a fault, they differ in its rate.
fn add_differences(path: &str, one: &Value, other: &Value, paths: &mut BTreeSet<String>) {
    let is_section = |value: &Value| value.is_object() || value.is_null();
    if one == other {
        return;
    }
    if !is_section(one) || !is_section(other) {
        paths.insert(path.to_owned());
    } else if path.starts_with("faults.") && (one.is_null() || other.is_null()) {
        paths.insert(format!("{path}.every"));
    } else {
        for field in [one, other].into_iter().filter_map(Value::as_object).flat_map(|fields| fields.keys()) {
            let inner = if path.is_empty() { field.clone() } else { format!("{path}.{field}") };
            add_differences(&inner, &one[field], &other[field], paths);
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn topics(scenario: &Value, axes: &[&str]) -> Vec<String> {
        let vary = axes.iter().map(|axis| Axis::parse(axis).unwrap()).collect();
        let design = Design { vary, ..Design::from_scenario(scenario) };
        design.topics().into_iter().map(|topic| format!("{} {}", topic.protocol, topic.path)).collect()
    }

    #[test]
    fn a_sweep_is_about_the_settings_that_its_names_stand_for() {
        let raft = json!({ "protocol": "raft", "disk": { "sync": "$slow" } });
        assert_eq!(topics(&raft, &["crashes=0,10", "loss=5%"]), ["raft faults.crash.every"]);
        assert_eq!(topics(&raft, &["$slow=1ms,2ms", "params.no_op=false"]), ["raft disk.sync", "raft params.no_op"]);
        let compared = topics(&raft, &["protocol=raft,2pc", "timeout=1s,2s"]);
        assert_eq!(compared, ["raft params.election_timeout", "two_phase params.timeout"]);
    }
}
