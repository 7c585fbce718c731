//! Why a healed core did not converge: the first step that it has not got beyond, and how its nodes stand.

use super::Sim;
use super::kinds::KindCounts;
use super::phases::Recovery;
use seedstorm_base::ids::{NodeId, NodeSet};
use seedstorm_base::time::Time;
use seedstorm_model::explain::{Explanation, StateTable};
pub use seedstorm_model::failure::LAST_ERROR;
use seedstorm_model::orchestrator::Orchestrator;
use seedstorm_model::process::{NodeStatus, Process};
use seedstorm_model::property::{ClusterView, Evidence, Properties};
use seedstorm_model::workload::Workload;

/// The names of the values that the kernel adds to the evidence of such a failure. They describe the run, and can
/// differ between runs that fail for one reason.
pub const DIAGNOSIS: [&str; 3] = ["first wrong step", "since the heal", "nodes"];

/// At most this many nodes are described.
const LISTED: usize = 7;

/// What is known about a core that has not converged.
struct Standstill<'a> {
    core: &'a NodeSet,
    /// A node's status if it is up, and what it is doing.
    node: &'a dyn Fn(NodeId) -> (Option<NodeStatus>, String),
    facts: &'a KindCounts,
    /// The counts of `facts` at the heal.
    facts_before: &'a [u64],
    leader: Option<(NodeId, u64)>,
    leader_role: Option<&'static str>,
    elected_fact: &'static str,
    committed_fact: &'static str,
    /// The client operation that has waited longest.
    request: Option<String>,
    /// The first property that has not converged, and why.
    waiting: Option<(&'static str, String)>,
    /// Whether the orchestrator still waits for a condition of its own.
    is_orchestrator_waiting: bool,
}

impl<P: Process, C: Properties<P>, W: Workload<P>> Sim<P, C, W> {
    /// Adds what is known about a core that has not converged.
    #[cold]
    pub(super) fn diagnose(&self, core: &NodeSet, evidence: Evidence) -> Evidence {
        let errors: Vec<String> = core.iter().filter_map(|node| self.node(node)?.last_error()).take(LISTED).collect();
        let evidence = self.standstill(core, &|node| self.standing(node)).add_to(evidence);
        if errors.is_empty() { evidence } else { evidence.text(LAST_ERROR, errors.join("; ")) }
    }

    /// The story of a run that has ended with a violation of liveness.
    #[cold]
    pub(crate) fn liveness_story(&self) -> Option<Explanation> {
        let recovery = self.phase_state.failed_recovery()?;
        Some(self.standstill(recovery.core, &|node| self.standing(node)).story(&recovery, self.layout.len(), self.now))
    }

    fn standing(&self, node: NodeId) -> (Option<NodeStatus>, String) {
        (self.node(node).map(Process::status), self.condition(node))
    }

    fn standstill<'a>(
        &'a self,
        core: &'a NodeSet,
        node: &'a dyn Fn(NodeId) -> (Option<NodeStatus>, String),
    ) -> Standstill<'a> {
        Standstill {
            core,
            node,
            facts: &self.facts.counts,
            facts_before: &self.phase_state.facts_before,
            leader: self.leader_of_core(),
            leader_role: self.hooks.leader,
            elected_fact: self.hooks.elected_fact,
            committed_fact: self.hooks.committed_fact,
            request: self.clients.obstacle(),
            waiting: self.properties.waiting(core, ClusterView::new(&self.nodes), &self.property_results),
            is_orchestrator_waiting: self.orchestrator().and_then(Orchestrator::awaited).is_some(),
        }
    }
}

impl Standstill<'_> {
    fn add_to(self, evidence: Evidence) -> Evidence {
        let facts: Vec<(&str, u64)> = self.facts_since_heal().collect();
        let [step, since, nodes] = DIAGNOSIS;
        let described = self.core.iter().take(LISTED).map(|node| match (self.node)(node) {
            (Some(status), condition) => describe(node, status, &condition),
            (None, condition) => format!("{node} {condition}"),
        });
        let evidence = Evidence { nodes: self.core.iter().collect(), ..evidence };
        evidence
            .text(step, self.first_wrong_step(&facts))
            .text(since, list(facts.iter().map(|(fact, count)| format!("{fact} {count}")), 0))
            .text(nodes, list(described, self.core.len().saturating_sub(LISTED)))
    }

    fn story(&self, recovery: &Recovery<'_>, nodes: u32, now: Time) -> Explanation {
        let mut story = Explanation::default();
        let who = match self.core.len() == nodes as usize {
            true => "all nodes had to recover".to_owned(),
            false => format!("{} had to recover without the other nodes", self.core),
        };
        story.event(recovery.began, &format!("the faults stopped, and {who}"));
        recovery.converged.into_iter().for_each(|at| story.event(at, "they had recovered"));
        let leadership = |leader: Option<(NodeId, u64)>| match leader {
            Some((node, epoch)) => format!("{node} was {} in epoch {epoch}", self.leader_role.unwrap_or_default()),
            None => format!("there was no {}", self.leader_role.unwrap_or_default()),
        };
        let earlier_leader = recovery.leader.filter(|&leader| leader != self.leader);
        earlier_leader.into_iter().for_each(|leader| story.event(recovery.middle, &leadership(leader)));
        let leader = self.leader_role.map_or_else(String::new, |_| format!(", and {}", leadership(self.leader)));
        story.event(now, &format!("the time for recovery was over{leader}"));
        let facts: Vec<(&str, u64)> = self.facts_since_heal().collect();
        story.conclusion(&format!("The first thing that went wrong: {}.", self.first_wrong_step(&facts)));
        story.set_table(self.table());
        story
    }

    fn table(&self) -> StateTable {
        let mut table = StateTable::new("The nodes that had to recover", &["node", "role", "epoch", "progress"]);
        for node in self.core.iter().take(LISTED) {
            let cells = match (self.node)(node) {
                (Some(NodeStatus { role, epoch, progress }), condition) => {
                    [if role.is_empty() { condition } else { role.to_owned() }, epoch.to_string(), progress.to_string()]
                }
                (None, condition) => [condition, "-".to_owned(), "-".to_owned()],
            };
            table.rows.push([node.to_string()].into_iter().chain(cells).collect());
        }
        table
    }

    fn facts_since_heal(&self) -> impl Iterator<Item = (&str, u64)> {
        let before = self.facts_before.iter().copied().chain(std::iter::repeat(0));
        self.facts.all().zip(before).map(|((fact, now), before)| (fact, now - before)).filter(|&(_, count)| count > 0)
    }

    /// The steps are: nodes run, one leads, it commits, all nodes get there, and clients are answered.
    fn first_wrong_step(&self, facts: &[(&str, u64)]) -> String {
        let count = |kind: &str| facts.iter().find(|(fact, _)| *fact == kind).map_or(0, |&(_, count)| count);
        if let Some(node) = self.core.iter().find(|&node| (self.node)(node).0.is_none()) {
            return format!("{node} does not run");
        }
        let (leader, request) = (self.leader, self.request.clone());
        if let Some(role) = self.leader_role {
            match (leader, count(self.elected_fact)) {
                (None, 0) => return format!("no node has become {role} since the faults stopped"),
                (None, _) => return format!("the {role} keeps losing its role, although no fault interferes"),
                (Some(_), elections) if elections > 3 => {
                    return format!("the {role} has changed {elections} times, although no fault interferes");
                }
                _ => {}
            }
        }
        let committed = self.committed_fact;
        if let (Some((leader, _)), Some(request)) = (leader, &request)
            && !committed.is_empty()
            && count(committed) == 0
        {
            return format!("{leader} leads, but has not reported {committed} since the faults stopped: {request}");
        }
        match (&self.waiting, request) {
            (Some((property, why)), Some(request)) => format!("{property} does not hold: {why}; {request}"),
            (Some((property, why)), None) => format!("{property} does not hold: {why}"),
            (None, Some(request)) => request,
            (None, None) if self.is_orchestrator_waiting => "the system has not recovered".to_owned(),
            (None, None) => "the system recovered and then failed again, although no fault interferes".to_owned(),
        }
    }
}

fn describe(node: NodeId, NodeStatus { role, epoch, progress }: NodeStatus, condition: &str) -> String {
    match (role, epoch, progress) {
        ("", 0, 0) => format!("{node} {condition}"),
        _ => format!("{node} {} (epoch {epoch}, progress {progress})", if role.is_empty() { condition } else { role }),
    }
}

fn list(items: impl Iterator<Item = String>, more: usize) -> String {
    let items: Vec<String> = items.chain((more > 0).then(|| format!("and {more} more"))).collect();
    if items.is_empty() { "nothing".to_owned() } else { items.join(", ") }
}
