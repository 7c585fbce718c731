//! Shrinking does not turn one failure of liveness into another.

use seedstorm::process::{ClusterLayout, Io, Never, NodeId, NodeSet, Process, RandomSource, SingleValueDisk};
use seedstorm::property::{ClusterView, Convergence, Property};
use seedstorm::protocol::{ParamError, Protocol, Setup};
use seedstorm::workload::{NoClients, NoParams};

use crate::shrink::first_failure_shrunk;

/// Greets the others once, so that a node that restarts knows nobody.
#[derive(Debug)]
struct Greeter {
    boots: u32,
    known: NodeSet,
}

impl Process for Greeter {
    type Config = ();
    type Msg = ();
    type Timer = Never;
    type Disk = SingleValueDisk<u32>;
    type Op = ();
    type Reply = ();
    type Fact = Never;

    fn boot(disk: &Self::Disk, io: &mut Io<'_, Self>) -> Self {
        io.persist(disk.0 + 1);
        io.broadcast(());
        Self { boots: disk.0 + 1, known: NodeSet::new() }
    }

    fn on_message(&mut self, from: NodeId, (): (), _: &mut Io<'_, Self>) {
        self.known.insert(from);
    }
}

struct Settled;

impl Property<Greeter> for Settled {
    const NAME: &'static str = "settled";
    const ABOUT: &'static str = "no node boots three times, and each knows two others";

    fn new((): &(), _: &ClusterLayout) -> Self {
        Self
    }

    fn converged(&self, _: &NodeSet, nodes: ClusterView<'_, Greeter>) -> Convergence {
        if let Some(view) = nodes.up_nodes().find(|view| view.state.boots > 2) {
            return Convergence::Waiting(format!("{} has given up", view.node));
        }
        let lonely = nodes.up_nodes().find(|view| view.state.known.len() < 2);
        lonely.map_or(Convergence::Done, |view| Convergence::Waiting(format!("{} is lonely", view.node)))
    }
}

impl Protocol for Greeter {
    type Node = Self;
    type Checks = (Settled,);
    type Workload = NoClients;
    type Params = NoParams;

    const NAME: &'static str = "greeter";
    const ABOUT: &'static str = "gets stuck in several ways";

    fn config(_: &Setup<'_, NoParams>) -> Result<(), ParamError> {
        Ok(())
    }

    fn core((): &(), _: ClusterView<'_, Self>, all: &NodeSet, _: &mut dyn RandomSource) -> Option<NodeSet> {
        Some(all.clone())
    }
}

/// The faults and nodes that are left of a run of five nodes in which one is killed this often, and what is missing.
fn shrunk(kills: u32) -> (usize, u32, String) {
    let kill =
        |n| format!(r#"{{ "id": "k{n}", "at": "{n}s", "lasts": "1ms", "kind": {{ "kill": {{}} }}, "who": [0] }}"#);
    let kills = (1..=kills).map(kill).collect::<Vec<String>>().join(",");
    let shrunk = first_failure_shrunk::<Greeter>(&format!(
        r#"{{ "seedstorm": 1, "protocol": "greeter", "nodes": 5, "faults": {{ "timeline": [{kills}] }},
              "run_for": "5s", "settle": "1s" }}"#
    ));
    (shrunk.after.faults, shrunk.after.nodes, shrunk.failure.evidence.values[0].1.clone())
}

#[test]
fn the_reason_stays_although_another_would_need_fewer_faults() {
    assert_eq!(shrunk(4), (2, 3, "n0 has given up".to_owned()));
}

#[test]
fn a_cluster_does_not_become_too_small_to_converge_at_all() {
    assert_eq!(shrunk(1), (1, 3, "n0 is lonely".to_owned()));
}
