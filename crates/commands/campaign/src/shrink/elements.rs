//! The parts of a scenario, and how to remove one of them.

use std::collections::BTreeSet;
use std::fmt;

use serde::{Serialize, Serializer};

use super::availability::lowered_budget;
use super::search::policy_of;
use seedstorm_base::ids::{ClientId, NodeId, NodeSet, OpId};
use seedstorm_base::json::to_value;
use seedstorm_base::rng::Ratio;
use seedstorm_base::time::Span;
use seedstorm_kernel::scenario::{GroupSize, Nodes, Scenario};
use seedstorm_model::fault::links::Cut;
use seedstorm_model::fault::{Fault, FaultEntry, FixedFate, LinkEnd, MessageOverride, Target};
use seedstorm_model::process::ClusterLayout;
use seedstorm_model::process::anchor::Anchor;
use seedstorm_model::workload::ClientPolicy;

/// A part of a scenario that can be removed by itself.
#[derive(Clone, Debug, PartialEq)]
pub enum Element {
    /// An entry of the timeline.
    Fault(Box<FaultEntry>),
    /// A message whose fate is fixed.
    Message(MessageOverride),
    /// An operation of a client.
    Operation(OpId),
    /// A client.
    Client(ClientId),
    /// A node.
    Node(NodeId),
    /// The network loses messages.
    Loss,
    /// The network duplicates messages.
    Duplicates,
    /// A fault point that is hit, by its name.
    Point(String),
}

/// The size of a scenario.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Size {
    /// Entries of the timeline.
    pub faults: usize,
    /// Messages whose fate is fixed.
    pub messages: usize,
    /// Operations of clients.
    pub operations: u64,
    /// Clients.
    pub clients: u32,
    /// Nodes.
    pub nodes: u32,
    /// Length of the safety phase.
    pub length: Span,
    /// The tests that the test commands run, if these name them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tests: Option<usize>,
}

impl Size {
    pub fn of(scenario: &Scenario, groups: &[&str]) -> Self {
        let policy = policy_of(scenario);
        Self {
            faults: scenario.faults.timeline.len(),
            messages: scenario.faults.messages.len(),
            operations: operations(&policy, &scenario.faults.omit).len() as u64,
            clients: policy.clients,
            nodes: scenario.nodes.layout(groups).map_or(0, |layout| layout.len()),
            length: scenario.run_for,
            tests: None,
        }
    }
}

/// Returns the operations of all clients, without those in `omit`.
pub(super) fn operations(policy: &ClientPolicy, omit: &[OpId]) -> Vec<OpId> {
    let count = u64::from(policy.clients.max(1));
    let quota = |client: ClientId| {
        let scripted = policy.script.iter().filter(|scripted| scripted.client == client).count() as u64;
        let share = policy.ops / count + u64::from(u64::from(client.0) < policy.ops % count);
        if scripted > 0 { scripted } else { share }
    };
    let omit: BTreeSet<OpId> = omit.iter().copied().collect();
    let all = (0..policy.clients).map(ClientId).flat_map(|client| (0..quota(client)).map(move |n| OpId { client, n }));
    all.filter(|op| !omit.contains(op)).collect()
}

/// Sets a workload setting that all workloads share.
pub(super) fn set_workload(scenario: &mut Scenario, name: &str, value: impl Serialize) {
    scenario.workload.insert(name.to_owned(), to_value(&value));
}

impl Element {
    /// Returns all parts of a scenario.
    pub(super) fn all(scenario: &Scenario, groups: &[&str]) -> Vec<Self> {
        let faults = &scenario.faults;
        let policy = policy_of(scenario);
        let layout = scenario.nodes.layout(groups).ok();
        let mut all: Vec<Self> = faults.timeline.iter().cloned().map(|entry| Self::Fault(Box::new(entry))).collect();
        all.extend(faults.messages.iter().cloned().map(Self::Message));
        all.extend(operations(&policy, &faults.omit).into_iter().map(Self::Operation));
        all.extend((0..policy.clients).map(ClientId).map(Self::Client));
        all.extend(layout.iter().flat_map(ClusterLayout::nodes).map(Self::Node));
        all.extend((!scenario.network.loss.is_never()).then_some(Self::Loss));
        all.extend((!scenario.network.duplicate.is_never()).then_some(Self::Duplicates));
        all
    }

    /// Returns the scenario without this part, or `None` if that is impossible.
    pub(super) fn without(&self, scenario: &Scenario, groups: &[&str]) -> Option<Scenario> {
        let mut without = scenario.clone();
        match self {
            Self::Fault(entry) => without.faults.timeline.retain(|other| other.id != entry.id),
            Self::Message(fixed) => without.faults.messages.retain(|other| other != fixed),
            Self::Operation(op) => without.faults.omit.push(*op),
            Self::Client(client) => without_client(&mut without, *client),
            Self::Node(node) => return without_node(scenario, *node, groups),
            Self::Loss => without.network.loss = Ratio::NEVER,
            Self::Duplicates => without.network.duplicate = Ratio::NEVER,
            Self::Point(name) => _ = without.faults.points.insert(name.clone(), Ratio::NEVER),
        }
        Some(without)
    }

    /// Returns whether this is a client without any operation.
    pub(super) fn is_idle(&self, scenario: &Scenario) -> bool {
        let has_operations = |client: ClientId| {
            operations(&policy_of(scenario), &scenario.faults.omit).iter().any(|op| op.client == client)
        };
        matches!(self, Self::Client(client) if !has_operations(*client))
    }

    /// Returns whether this is something that goes wrong, and not a part of the cluster or of its load.
    pub(super) const fn is_fault(&self) -> bool {
        !matches!(self, Self::Operation(_) | Self::Client(_) | Self::Node(_))
    }

    /// Returns the kind of this part.
    #[must_use]
    pub const fn kind(&self) -> &'static str {
        match self {
            Self::Fault(_) => "fault",
            Self::Message(_) => "message",
            Self::Operation(_) => "operation",
            Self::Client(_) => "client",
            Self::Node(_) => "node",
            Self::Loss => "loss",
            Self::Duplicates => "duplicates",
            Self::Point(_) => "point",
        }
    }
}

/// Keeps only the first `count` clients, each with the operations that it had.
pub(super) fn keep_clients(scenario: &mut Scenario, count: u32) {
    let policy = policy_of(scenario);
    let all = u64::from(policy.clients.max(1));
    let quota = |client: u32| policy.ops / all + u64::from(u64::from(client) < policy.ops % all);
    set_workload(scenario, "ops", (0..count).map(quota).sum::<u64>());
    set_workload(scenario, "clients", count);
    scenario.faults.omit.retain(|op| op.client.0 < count);
    let is_there = |end: LinkEnd| !matches!(end, LinkEnd::Client { client } if client.0 >= count);
    scenario.faults.messages.retain(|fixed| is_there(fixed.from) && is_there(fixed.to));
    scenario.faults.waits.retain(|fixed| is_there(fixed.who));
    if !policy.script.is_empty() {
        let script: Vec<_> = policy.script.into_iter().filter(|scripted| scripted.client.0 < count).collect();
        set_workload(scenario, "script", script);
    }
}

/// Gives every client the same number of operations, as many as any of them needs, and omits the superfluous ones by
/// name.
pub(super) fn equalise_operations(scenario: &mut Scenario) {
    let policy = policy_of(scenario);
    let kept = operations(&policy, &scenario.faults.omit);
    keep_only_operations(scenario, policy, &kept);
}

/// Removes one client. The numbers of later clients decrease by one.
fn without_client(scenario: &mut Scenario, gone: ClientId) {
    let mut policy = policy_of(scenario);
    let moved = |client: ClientId| ClientId(client.0 - u32::from(client > gone));
    let kept = operations(&policy, &scenario.faults.omit).into_iter().filter(|op| op.client != gone);
    let kept: Vec<OpId> = kept.map(|op| OpId { client: moved(op.client), n: op.n }).collect();
    policy.clients -= 1;
    policy.script.retain(|scripted| scripted.client != gone);
    policy.script.iter_mut().for_each(|scripted| scripted.client = moved(scripted.client));
    let end = |end: &mut LinkEnd| match end {
        LinkEnd::Client { client } if *client == gone => false,
        LinkEnd::Client { client } => {
            *client = moved(*client);
            true
        }
        LinkEnd::Node(_) => true,
    };
    scenario.faults.messages.retain_mut(|fixed| end(&mut fixed.from) && end(&mut fixed.to));
    scenario.faults.waits.retain_mut(|fixed| end(&mut fixed.who));
    set_workload(scenario, "clients", policy.clients);
    if !policy.script.is_empty() {
        set_workload(scenario, "script", &policy.script);
    }
    keep_only_operations(scenario, policy, &kept);
}

/// Makes clients request exactly these operations.
fn keep_only_operations(scenario: &mut Scenario, mut policy: ClientPolicy, kept: &[OpId]) {
    let drawn = |op: &&OpId| policy.script.iter().all(|scripted| scripted.client != op.client);
    let most = kept.iter().filter(drawn).map(|op| op.n + 1).max().unwrap_or(0);
    policy.ops = most * u64::from(policy.clients);
    set_workload(scenario, "ops", policy.ops);
    scenario.faults.omit = operations(&policy, kept);
}

/// Returns the scenario without one node. The numbers of later nodes decrease by one. What concerns only this node is
/// removed as well. The last member of a group stays, and so does the last node that runs a certain command: without
/// them, a whole service would be missing.
fn without_node(scenario: &Scenario, gone: NodeId, groups: &[&str]) -> Option<Scenario> {
    let mut without = scenario.clone();
    let layout = scenario.nodes.layout(groups).ok()?;
    let group = &layout.groups()[layout.group_of(gone)];
    let service = |node: NodeId| {
        (layout.group_of(node), scenario.params_of.get(&node.0.to_string()).and_then(|own| own.get("command")))
    };
    (0..layout.len()).map(NodeId).find(|&node| node != gone && service(node) == service(gone))?;
    match &mut without.nodes {
        Nodes::Count(count) => *count = count.checked_sub(1).filter(|&count| count > 0)?,
        Nodes::Groups(sizes) => {
            let GroupSize { members, spare } = sizes.get_mut(&group.name)?;
            let (counted, least) = if group.members.contains(&gone.0) { (members, 1) } else { (spare, 0) };
            *counted = counted.checked_sub(1).filter(|&left| left >= least)?;
        }
    }
    let moved = |node: NodeId| NodeId(node.0 - u32::from(node > gone));
    let left = |nodes: &NodeSet| nodes.iter().filter(|&node| node != gone).map(moved).collect::<NodeSet>();
    let end = |end: LinkEnd| match end {
        LinkEnd::Node(node) => (node != gone).then(|| LinkEnd::Node(moved(node))),
        LinkEnd::Client { .. } => Some(end),
    };
    let faults = &mut without.faults;
    faults.timeline.retain_mut(|entry| restrict_entry(entry, &left));
    if let Some(most) = faults.budget.availability.as_mut().filter(|_| group.members.contains(&gone.0)) {
        let members = group.members.end - group.members.start;
        *most = lowered_budget(*most, members, &faults.timeline, &NodeSet::range(0..layout.len() - 1))?;
    }
    faults.messages.retain_mut(|fixed| {
        let ends = end(fixed.from).zip(end(fixed.to));
        ends.map(|ends| (fixed.from, fixed.to) = ends).is_some()
    });
    faults.waits.retain_mut(|fixed| {
        fixed.then_asks = fixed.then_asks.filter(|&to| to != gone).map(moved);
        end(fixed.who).map(|who| fixed.who = who).is_some()
    });
    faults.draws.retain(|fixed| fixed.node != gone);
    faults.draws.iter_mut().for_each(|fixed| fixed.node = moved(fixed.node));
    let network = &mut without.network;
    network.zones.values_mut().for_each(|nodes| *nodes = left(nodes));
    network.links.retain(|link| link.from != gone && link.to != gone);
    network.links.iter_mut().for_each(|link| (link.from, link.to) = (moved(link.from), moved(link.to)));
    let own = std::mem::take(&mut without.params_of).into_iter();
    let own = own.filter(|(name, _)| *name != gone.0.to_string());
    without.params_of = own
        .map(|(name, params)| (name.parse().map_or(name, |node| moved(NodeId(node)).0.to_string()), params))
        .collect();
    let mut script = policy_of(scenario).script;
    if !script.is_empty() {
        script.iter_mut().for_each(|scripted| scripted.to = scripted.to.filter(|&to| to != gone).map(moved));
        set_workload(&mut without, "script", script);
    }
    Some(without)
}

/// Restricts an entry to the remaining nodes. Returns whether it still affects any of them.
fn restrict_entry(entry: &mut FaultEntry, left: &impl Fn(&NodeSet) -> NodeSet) -> bool {
    let mut strikes = true;
    if let Target::Nodes(nodes) = &mut entry.who {
        *nodes = left(nodes);
        strikes = !nodes.is_empty();
    }
    let Some(links) = entry.kind.links_mut().filter(|links| !links.cut.is_empty()) else { return strikes };
    for cut in &mut links.cut {
        *cut = Cut { from: left(&cut.from), to: left(&cut.to) };
    }
    links.cut.retain(contains_link);
    if !strikes {
        entry.who = Target::Any;
    }
    !links.cut.is_empty()
}

/// Returns whether the cut contains a link between two different nodes.
pub(super) fn contains_link(cut: &Cut) -> bool {
    cut.from.iter().any(|from| cut.to.iter().any(|to| from != to))
}

/// Describes an entry in a few words: its id and its target.
pub(super) fn describe_entry(entry: &FaultEntry) -> String {
    let anchor = entry.after.as_ref().filter(|after| Anchor::is_one(&after.fact) || entry.trigger().is_some());
    match anchor {
        None => describe_target(entry),
        Some(after) if after.plus == Span::ZERO => format!("{} at {:?}", describe_target(entry), after.fact),
        Some(after) => format!("{}, {} after {:?}", describe_target(entry), after.plus, after.fact),
    }
}

fn describe_target(entry: &FaultEntry) -> String {
    let FaultEntry { id, kind, who, .. } = entry;
    match (kind.links(), who) {
        (_, Target::Nodes(nodes)) if kind.is_on_loopback() => format!("{id} on the loopback of {nodes}"),
        (Some(links), _) if !links.cut.is_empty() => {
            let pairs: Vec<String> = links.cut.iter().map(|cut| format!("{}->{}", cut.from, cut.to)).collect();
            format!("{id} on {}", pairs.join(" "))
        }
        (None, Target::Nodes(nodes)) => {
            let inside = if kind.is_deferred() && !matches!(kind, Fault::SyncFail {} | Fault::PauseHolder {}) {
                " mid-event"
            } else {
                ""
            };
            let names: Vec<String> = nodes.iter().map(|node| node.to_string()).collect();
            format!("{id} of {}{inside}", names.join(" "))
        }
        _ => id.clone(),
    }
}

impl Element {
    /// Describes it without the names of nodes.
    pub(super) fn without_nodes(&self) -> String {
        match self {
            Self::Fault(entry) => entry.kind.kind().to_string(),
            Self::Message(MessageOverride { kind, fate: FixedFate::Drop, .. }) => format!("a lost {kind}"),
            Self::Message(MessageOverride { kind, fate: FixedFate::Deliver(_), .. }) => format!("a delayed {kind}"),
            Self::Message(MessageOverride { kind, fate: FixedFate::Twice(..), .. }) => format!("a duplicated {kind}"),
            other => other.to_string(),
        }
    }
}

impl fmt::Display for Element {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Fault(entry) => f.write_str(&describe_entry(entry)),
            Self::Message(MessageOverride { from, to, kind, nth, fate, .. }) => {
                let end = |end: &LinkEnd| seedstorm_base::ids::Endpoint::from(*end);
                let fate = match fate {
                    FixedFate::Drop => "lost".to_owned(),
                    FixedFate::Deliver(delay) => format!("delivered after {delay}"),
                    FixedFate::Twice(first, second) => format!("delivered twice after {first} and {second}"),
                };
                write!(f, "{kind} {nth} from {} to {} {fate}", end(from), end(to))
            }
            Self::Operation(op) => write!(f, "operation {op}"),
            Self::Client(client) => write!(f, "client {client}"),
            Self::Node(node) => write!(f, "node {node}"),
            Self::Loss => f.write_str("message loss"),
            Self::Duplicates => f.write_str("message duplication"),
            Self::Point(name) => write!(f, "{name:?}"),
        }
    }
}

impl Serialize for Element {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedstorm_base::rng::Seed;
    use seedstorm_kernel::scenario::Document;

    #[test]
    fn a_budget_that_keeps_a_majority_available_shrinks_with_the_cluster() {
        let text = r#"{ "seedstorm": 1, "protocol": "raft", "nodes": 5 }"#;
        let mut scenario = Document::parse(text).unwrap().resolve(Seed(0)).unwrap();
        for (of_five, of_four) in [(1, 1), (2, 1), (3, 3)] {
            scenario.faults.budget.availability = Some(of_five);
            let without = without_node(&scenario, NodeId(1), &["replica"]).unwrap();
            assert_eq!(without.faults.budget.availability, Some(of_four));
        }
    }

    #[test]
    fn only_the_members_of_a_group_count_for_its_majority() {
        let text = r#"{ "seedstorm": 1, "protocol": "raft", "faults": { "budget": { "availability": 1 } },
            "nodes": { "a": { "members": 3, "spare": 2 }, "b": 4 } }"#;
        let scenario = Document::parse(text).unwrap().resolve(Seed(0)).unwrap();
        let budget = |gone| without_node(&scenario, NodeId(gone), &["a", "b"]).unwrap().faults.budget.availability;
        assert_eq!([0, 3, 5].map(budget), [0, 1, 1].map(Some));
    }

    #[test]
    fn a_node_stays_if_the_lower_budget_would_suppress_a_fault() {
        let text = r#"{ "seedstorm": 1, "protocol": "raft", "nodes": 5, "faults": { "budget": { "availability": 2 },
            "timeline": [{ "id": "a", "at": "1s", "lasts": "2s", "who": 0, "kind": { "pause": {} } },
                         { "id": "b", "at": "2s", "lasts": "2s", "who": 1, "kind": { "crash": {} } }] } }"#;
        let mut scenario = Document::parse(text).unwrap().resolve(Seed(0)).unwrap();
        assert!(without_node(&scenario, NodeId(4), &["replica"]).is_none());
        assert!(without_node(&scenario, NodeId(1), &["replica"]).is_some(), "its fault goes with it");
        scenario.faults.timeline[0].lasts = Some(Span::ms(500));
        assert!(without_node(&scenario, NodeId(4), &["replica"]).is_some(), "the faults do not overlap");
    }

    #[test]
    fn a_removed_node_takes_its_settings_along() {
        let text = r#"{ "seedstorm": 1, "protocol": "raft", "nodes": 4, "run_for": "1s",
                        "params_of": { "replica": {}, "0": { "a": 0 }, "1": { "a": 1 }, "3": { "a": 3 } } }"#;
        let scenario = Document::parse(text).unwrap().resolve(Seed(0)).unwrap();
        let without = without_node(&scenario, NodeId(1), &["replica"]).unwrap();
        let left = serde_json::to_string(&without.params_of).unwrap();
        assert_eq!(left, r#"{"0":{"a":0},"2":{"a":3},"replica":{}}"#);
    }
}
