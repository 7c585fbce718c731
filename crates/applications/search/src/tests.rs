//! Builds the routes, fault entries and scenarios of the unit tests. Nodes 0 and 1 are servers, and node 2 is a store.

use seedstorm_base::ids::NodeId;
use seedstorm_base::json;
use seedstorm_base::rng::{RngKey, Seed, Seeds, Stream};
use seedstorm_base::time::{Span, Time};
use seedstorm_kernel::scenario::Scenario;
use seedstorm_model::fault::{Fault, FaultEntry, FaultPlan, StrikePoint, Target};
use seedstorm_model::process::ClusterLayout;
use seedstorm_model::process::anchor::{Anchor, Route};
use seedstorm_model::process::site::Site;

use crate::route::{Passage, Recorder};

pub(crate) fn ms(millis: u64) -> Time {
    Time::ZERO + Span::ms(millis)
}

pub(crate) fn rng(seed: u64) -> Stream {
    RngKey::new(Seed(seed)).stream()
}

pub(crate) fn layout() -> ClusterLayout {
    ClusterLayout::new(&[("server", 2, 0), ("store", 1, 0)])
}

pub(crate) fn anchor(text: &str) -> Anchor {
    Anchor::parse(text).unwrap().unwrap_or_else(|| panic!("`{text}` is no anchor"))
}

pub(crate) fn site(text: &str) -> Site {
    Anchor::Call(text.to_owned()).site().unwrap_or_else(|| panic!("`{text}` is no site"))
}

/// A route from visits such as `10ms n0 return fsync /wal`, separated by `;` or by line ends. The returns of `write`
/// and `fsync` change files.
pub(crate) fn route(text: &str) -> Route {
    let passage = |visit: &str| {
        let (at, rest) = visit.split_once(" n")?;
        let (node, text) = rest.split_once(' ')?;
        let changes_files = text.starts_with("return write") || text.starts_with("return fsync");
        let node = NodeId(node.parse().ok()?);
        Some(Passage::Anchor { anchor: anchor(text), at: at.parse().ok()?, node, changes_files })
    };
    let visits = text.split([';', '\n']).map(str::trim).filter(|visit| !visit.is_empty());
    let mut recorder = Recorder::default();
    recorder.add(visits.map(|visit| passage(visit).unwrap_or_else(|| panic!("bad visit `{visit}`"))).collect());
    recorder.finish()
}

/// Kills a node for 10 ms.
pub(crate) fn kill(id: &str, node: u32, at: Time) -> FaultEntry {
    FaultEntry {
        id: id.to_owned(),
        at: Some(at),
        after: None,
        lasts: Some(Span::ms(10)),
        kind: Fault::Kill { strike: StrikePoint::Inside },
        who: Target::Nodes([NodeId(node)].into_iter().collect()),
    }
}

pub(crate) fn plan(timeline: Vec<FaultEntry>) -> FaultPlan {
    FaultPlan { timeline, ..FaultPlan::without_faults(Seeds::derive(Seed(0))) }
}

/// A scenario with these further fields in JSON.
pub(crate) fn scenario(fields: &str) -> Scenario {
    json::from_str(&format!(r#"{{"seedstorm": 1, "protocol": "test", {fields}}}"#)).unwrap()
}
