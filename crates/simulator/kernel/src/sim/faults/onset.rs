//! The start of a plan's entry: it finds its targets, and begins unless a fault budget forbids it.

use std::collections::BTreeMap;

use super::{AffectedNode, Faults, cuts_of};
use crate::sim::node::TargetState;
use seedstorm_base::ids::{NodeId, NodeSet};
use seedstorm_base::time::Time;
use seedstorm_model::fault::budget::unavailable;
use seedstorm_model::fault::draw::Targets;
use seedstorm_model::fault::links::Cut;
use seedstorm_model::fault::{Fault, FaultEntry, FaultPlan, Target};
use seedstorm_model::process::ClusterLayout;

/// What an entry needs to know about the run.
pub(super) struct Cluster<'a> {
    pub(super) plan: &'a FaultPlan,
    /// The nodes that faults may strike.
    pub(super) layout: &'a ClusterLayout,
    pub(super) zones: &'a BTreeMap<String, NodeSet>,
    pub(super) node: &'a dyn Fn(NodeId) -> TargetState,
}

/// An entry that has begun, and must now be applied.
pub(super) struct Begun {
    pub(super) nodes: NodeSet,
    pub(super) fault: Fault,
    /// When it ends, if that is known already.
    pub(super) ends: Option<Time>,
}

impl Faults {
    /// Begins an entry, or returns why it has no effect. `late` is as for [`bind`].
    pub(super) fn try_begin(
        &mut self,
        entry: u32,
        now: Time,
        late: Option<NodeSet>,
        cluster: &Cluster<'_>,
    ) -> Result<Begun, &'static str> {
        let planned = &cluster.plan.timeline[entry as usize];
        let kind = planned.kind.kind();
        self.coverage.counts_mut(kind).attempted += 1;
        let bound = bind(planned.clone(), late, cluster).ok_or("no node matches its target")?;
        let nodes = if let Target::Nodes(nodes) = &bound.who { nodes.clone() } else { NodeSet::new() };
        let fault = bound.kind.clone();
        self.within_budgets(&nodes, &fault, cluster).inspect_err(|_| self.coverage.counts_mut(kind).suppressed += 1)?;
        // An entry that waits for a turn or a sync begins when it takes effect, and lasts from then on.
        let ends = planned.lasts.filter(|_| !fault.is_deferred()).map(|lasts| now + lasts);
        let targets = nodes.iter().map(|node| AffectedNode { node, life: (cluster.node)(node).life, ends });
        self.entries[entry as usize].nodes = targets.collect();
        self.begin(entry, FaultEntry { at: Some(now), after: None, ..bound });
        Ok(Begun { nodes, fault, ends })
    }

    fn within_budgets(&self, nodes: &NodeSet, fault: &Fault, cluster: &Cluster<'_>) -> Result<(), &'static str> {
        let budgets = &cluster.plan.budgets;
        if loses_data(fault)
            && let Some(may_lose_data) = &budgets.durability
            && nodes.iter().any(|node| !may_lose_data.contains(node))
        {
            return Err("the durability budget does not allow these nodes to lose synced data");
        }
        let Some(most) = budgets.availability else { return Ok(()) };
        let (stops, cuts) = (stops_nodes(fault), cuts_of(fault));
        if !stops && cuts.is_empty() {
            return Ok(());
        }
        let members: NodeSet = cluster.layout.nodes().filter(|&node| (cluster.node)(node).has_started).collect();
        let is_idle = |&node: &NodeId| !(cluster.node)(node).keeps_running || (stops && nodes.contains(node));
        let idle = members.iter().filter(is_idle).collect();
        let cuts: Vec<Cut> = self.active_cuts().chain(cuts).cloned().collect();
        if unavailable(&members, &idle, &cuts) > most {
            return Err("the availability budget allows no more nodes down, paused or cut off");
        }
        Ok(())
    }
}

/// Resolves the target and the links of an entry. This uses the same rule, and the same random draws, as for entries
/// that are drawn before the run. `late` has the nodes of a target that only the run can tell, if it is one. Returns
/// `None` if the entry has no target.
fn bind(
    mut entry: FaultEntry,
    late: Option<NodeSet>,
    &Cluster { plan, layout, zones, .. }: &Cluster<'_>,
) -> Option<FaultEntry> {
    if let Some(nodes) = late {
        // Entries with explicit links need no target.
        if nodes.is_empty() && entry.kind.links().is_none_or(|links| links.cut.is_empty()) {
            return None;
        }
        entry.who = Target::Nodes(nodes);
    }
    let key = plan.entry_rng(&entry.id);
    let bound = Targets::new(layout, zones, plan.budgets.durability.as_ref()).bind(entry, key);
    let has_no_target = bound.kind.links().is_none() && matches!(&bound.who, Target::Nodes(nodes) if nodes.is_empty());
    (!has_no_target).then_some(bound)
}

fn loses_data(fault: &Fault) -> bool {
    matches!(fault, Fault::Wipe {} | Fault::Damage { .. })
}

/// Whether a fault makes its nodes stop for a time or for good.
fn stops_nodes(fault: &Fault) -> bool {
    matches!(
        fault,
        Fault::Crash { .. }
            | Fault::Kill { .. }
            | Fault::Power { .. }
            | Fault::Wipe {}
            | Fault::Damage { .. }
            | Fault::Pause { .. }
            | Fault::SyncFail {}
            | Fault::DiskFull { .. }
            | Fault::Retire {}
            | Fault::Upgrade { .. }
            | Fault::GracefulUpgrade { .. }
            | Fault::DiskStall {}
            | Fault::Terminate { .. }
            | Fault::NewAddress {}
    )
}
