//! Fault points: places in a node's own code where the seed decides whether something unusual happens.
//!
//! A point is switched on in half of all runs, so that the code is also tested without it, and with any combination of
//! the others. Its draws are numbered by point and node: switching one off changes no other draw of the run.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use seedstorm_base::ids::NodeId;
use seedstorm_base::rng::{Ratio, RngKey, Seed, Seeds};

/// How often a fault point was passed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PointCounts {
    /// Calls before the heal.
    pub reached: u64,
    /// Those of them that returned `true`.
    pub hit: u64,
}

/// The fault points of a run. By default, none is ever hit.
#[derive(Clone, Debug, Default)]
pub struct FaultPoints {
    /// The points that were hit and are not yet in the trace, in order.
    pub hits: Vec<String>,
    run: Option<Box<Points>>,
}

#[derive(Clone, Debug)]
struct Points {
    /// Decides which points are switched on.
    plan: RngKey,
    /// Decides the single calls.
    calls: RngKey,
    has_ended: bool,
    known: BTreeMap<String, Point>,
}

#[derive(Clone, Debug, Default)]
struct Point {
    /// Takes the place of the odds that the code states.
    odds: Option<Ratio>,
    calls_by_node: BTreeMap<NodeId, u64>,
    hit: u64,
}

fn key(seed: Seed) -> RngKey {
    RngKey::new(seed).fold_in_str("fault points")
}

impl FaultPoints {
    /// The points of a run with these seeds. Those in `fixed` have these odds, whatever the seeds and the code say.
    #[must_use]
    pub fn new(seeds: Seeds, fixed: &BTreeMap<String, Ratio>) -> Self {
        let known = fixed.iter().map(|(name, &odds)| (name.clone(), Point { odds: Some(odds), ..Point::default() }));
        let (plan, calls) = (key(seeds.plan), key(seeds.node));
        Self { hits: Vec::new(), run: Some(Box::new(Points { plan, calls, has_ended: false, known: known.collect() })) }
    }

    /// Reads the odds that code states for a point.
    ///
    /// # Panics
    /// If they are no probability.
    #[must_use]
    #[track_caller]
    pub fn odds(name: &str, odds: &str) -> Ratio {
        match odds.parse() {
            Ok(odds) => odds,
            Err(why) => panic!("fault point {name:?}: {why}"),
        }
    }

    /// A node has reached a point. Returns whether it is hit.
    pub fn reach(&mut self, node: NodeId, name: &str, odds: Ratio) -> bool {
        let Some(points) = self.run.as_mut().filter(|points| !points.has_ended) else { return false };
        let point = match points.known.get_mut(name) {
            Some(point) => point,
            None => {
                let is_off = points.plan.fold_in_str(name).bits() & 1 == 0;
                let point = Point { odds: is_off.then_some(Ratio::NEVER), ..Point::default() };
                points.known.entry(name.to_owned()).or_insert(point)
            }
        };
        let calls = point.calls_by_node.entry(node).or_default();
        *calls += 1;
        let drawn = points.calls.fold_in_str(name).fold_in(node.0.into()).fold_in(*calls);
        let is_hit = point.odds.unwrap_or(odds).hit(drawn.bits());
        if is_hit {
            point.hit += 1;
            self.hits.push(name.to_owned());
        }
        is_hit
    }

    /// Later calls are decided by another seed of the nodes.
    pub fn reseed(&mut self, seed: Seed) {
        self.run.iter_mut().for_each(|points| points.calls = key(seed));
    }

    /// No point is hit from now on.
    pub fn end(&mut self) {
        self.run.iter_mut().for_each(|points| points.has_ended = true);
    }

    /// All points that were reached or have fixed odds, by their names.
    #[must_use]
    pub fn counts(&self) -> BTreeMap<String, PointCounts> {
        let counts = |point: &Point| PointCounts { reached: point.calls_by_node.values().sum(), hit: point.hit };
        self.run.iter().flat_map(|points| &points.known).map(|(name, point)| (name.clone(), counts(point))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Which of a thousand calls of the point "a" are hits, with calls of another point between them.
    fn hits(seed: u64, fixed: &[(&str, Ratio)]) -> Vec<u32> {
        let fixed = fixed.iter().map(|&(name, odds)| (name.to_owned(), odds)).collect();
        let mut points = FaultPoints::new(Seeds::derive(Seed(seed)), &fixed);
        let odds = FaultPoints::odds("a", "10%");
        (0..1_000).filter(|_| ["b", "a"].map(|name| points.reach(NodeId(0), name, odds))[1]).collect()
    }

    #[test]
    fn a_point_is_on_in_half_of_the_runs_and_then_has_its_odds() {
        let on: Vec<usize> = (0..60).map(|seed| hits(seed, &[]).len()).filter(|&hits| hits > 0).collect();
        assert!((20..=40).contains(&on.len()) && on.iter().all(|hits| (65..135).contains(hits)), "{on:?}");
    }

    #[test]
    fn fixed_odds_hold_in_every_run_and_change_no_other_point() {
        for seed in 0..8 {
            assert_eq!([Ratio::NEVER, Ratio::ALWAYS].map(|odds| hits(seed, &[("a", odds)]).len()), [0, 1_000]);
            assert_eq!(hits(seed, &[("b", Ratio::ALWAYS)]), hits(seed, &[("b", Ratio::NEVER)]));
        }
    }

    #[test]
    #[should_panic = "fault point \"a\": \"often\" is not a probability"]
    fn wrong_odds_are_named() {
        let _ = FaultPoints::odds("a", "often");
    }
}
