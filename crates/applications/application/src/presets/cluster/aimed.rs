//! Writes the timelines of the mixtures that aim at the leader, or change the membership.

use seedstorm_base::ids::{NodeId, NodeSet};
use seedstorm_base::rng::{RandomSource, RngKey, Seed, Stream};
use seedstorm_base::time::Span;
use seedstorm_kernel::scenario::{Scenario, ScenarioError, parse_settings};
use serde_json::{Value, json};

use super::mixtures::Mixture;
use super::pace::USUAL_FAILOVER;
use crate::cluster::{FOLLOWERS, LEADER, LEADER_ELECTED, LEADER_SERVED, NODE_REMOVED, Rehearsal};
use crate::presets::is_exposed;
use crate::spec::{Application, COLD_START, Role};

/// The ids of the entries begin with one of these.
pub(super) const IDS: [&str; 5] = [CUT_LEADER, CUT_FIRST, CUT_SUCCESSOR, RESTART_OTHERS, MEMBERSHIP];
const CUT_LEADER: &str = "cut-leader";
const CUT_FIRST: &str = "cut-old-leader";
const CUT_SUCCESSOR: &str = "cut-successor";
const RESTART_OTHERS: &str = "restart-others";
const MEMBERSHIP: &str = "membership";

/// The shortest cut of a leader that is meant to last until another one serves.
const SHORTEST_CUT: Span = Span::ms(1_500);
/// How many of the shortest cuts fit into a run at least.
const CUTS_IN_RUN: u64 = 6;
/// How often a storm changes the membership. In one of this many changes it draws two nodes, which may be the same.
const CHANGE_IN_STORM: Span = Span::secs(4);
const TWO_LEAVE_EVERY: u64 = 3;
/// How many of its first changes may be followed by a restart, which can be costly.
const ROUNDS_WITH_RESTART: u64 = 4;

struct Timeline<'a> {
    application: &'a Application,
    random: Stream,
    /// When faults may begin, and for how long.
    start: Span,
    length: Span,
    failover: Span,
    /// The shortest cut that this store notices.
    cut: Span,
    entries: Vec<Value>,
}

impl Timeline<'_> {
    /// A random time in whole milliseconds.
    fn between(&mut self, least: Span, most: Span) -> Span {
        let [least, most] = [least, most].map(|span| span.0 / Span::ms(1).0);
        Span::ms(least + self.random.below(most - least + 1))
    }

    fn long_cut(&mut self) -> Span {
        self.between(self.cut, self.cut.times(2))
    }

    /// The starts of rounds that take this long at most.
    fn rounds(&mut self, each: Span) -> Vec<(u64, Span)> {
        let count = (self.length.0 / each.0).max(1);
        let start =
            |round| self.start + Span(self.length.0 / count * round) + self.between(Span::ms(200), Span::ms(800));
        (1..).zip((0..count).map(start)).collect()
    }

    /// Isolates the leader until another one is elected, so that it does not hear of that one's term.
    fn depose(&mut self, id: &str, mut entry: Value) {
        entry["lasts"] = json!(self.cut.times(2));
        entry["kind"]["partition"]["links"]["until"] = LEADER_ELECTED.into();
        self.isolate(id, entry);
    }

    /// Isolates the leader. Clients still reach it.
    fn isolate(&mut self, id: &str, entry: Value) {
        let clients = self.application.services.iter().filter(|service| service.role == Role::Clients);
        self.isolate_sparing(id, entry, &clients.map(|service| service.node).collect());
    }

    fn isolate_sparing(&mut self, id: &str, mut entry: Value, spares: &NodeSet) {
        let links = &mut entry["kind"]["partition"]["links"];
        (links["shape"], links["spares"]) = ("isolate".into(), json!(spares));
        (entry["id"], entry["who"]) = (id.into(), json!({ "role": LEADER }));
        self.entries.push(entry);
    }

    /// Each leader serves for the time of `respite`, and a moment more.
    fn follow_leader(&mut self, respite: Span) {
        for nth in 1..=2 * self.length.0 / self.cut.0 {
            let plus = self.between(respite, respite + Span::ms(400));
            let after = json!({ "fact": LEADER_SERVED, "nth": nth, "plus": plus });
            let entry = json!({ "after": after, "lasts": self.long_cut() });
            self.isolate(&format!("{CUT_LEADER}-{nth}"), entry);
        }
    }

    /// The old leader then stands for the same term as its successor, and asks a voter that has just restarted.
    fn hand_over(&mut self, servers: &[NodeId]) {
        let may_restart = servers.iter().all(|&node| is_exposed(self.application.service(node), "kill"));
        for (round, at) in self.rounds(self.failover + self.cut.times(2)) {
            self.depose(&format!("{CUT_FIRST}-{round}"), json!({ "at": at }));
            let mut entry = json!({ "at": at, "after": { "fact": LEADER_ELECTED }, "lasts": self.cut });
            self.isolate(&format!("{CUT_SUCCESSOR}-{round}"), entry.clone());
            (entry["id"], entry["lasts"]) = (format!("{RESTART_OTHERS}-{round}").into(), json!(Span::ms(1)));
            (entry["who"], entry["kind"]) = (json!({ "role": FOLLOWERS }), json!({ "kill": {} }));
            self.entries.extend(may_restart.then_some(entry));
        }
    }

    /// The first leader takes writes that nobody else gets. The second gets none, since these would hide a loss. The
    /// first leads again, and spreads its old writes for a few round trips. Then the second returns, and replaces them.
    fn relay(&mut self) {
        let at = self.start + self.between(Span::ms(200), Span::ms(800));
        self.depose(CUT_FIRST, json!({ "at": at }));
        for nth in 1..=self.length.0 / self.cut.0 {
            let id = format!("{CUT_LEADER}-{nth}");
            let after = |plus: Span, lasts: Span| json!({ "after": { "fact": LEADER_ELECTED, "nth": nth, "plus": plus }, "lasts": lasts });
            match nth % 3 {
                1 => self.isolate_sparing(&id, after(Span::ZERO, self.cut.times(2)), &NodeSet::new()),
                2 => {
                    let entry = after(self.between(Span::ms(150), Span::ms(400)), self.cut + self.long_cut());
                    self.isolate(&id, entry);
                }
                _ => self.depose(&id, after(self.cut.times(2), Span::ZERO)),
            }
        }
    }

    /// A node that restarts before its next snapshot finds the removal in its log, and applies it again.
    fn restart_after_removal(&mut self, round: u64, at: Span, servers: &[NodeId], drawn: [NodeId; 2]) {
        let may_restart =
            |node: &NodeId| ["kill", COLD_START].iter().all(|it| is_exposed(self.application.service(*node), it));
        let others: Vec<NodeId> =
            servers.iter().copied().filter(|node| !drawn.contains(node)).filter(may_restart).collect();
        if others.is_empty() || self.random.below(2) == 0 {
            return;
        }
        let who = others[self.random.below(others.len() as u64) as usize];
        let after = json!({ "fact": NODE_REMOVED, "plus": self.between(Span::ZERO, Span::secs(1)) });
        let (id, kind) = (format!("{RESTART_OTHERS}-{round}"), json!({ "kill": {} }));
        self.entries
            .push(json!({ "id": id, "at": at, "after": after, "lasts": Span::ms(1), "who": who, "kind": kind }));
    }

    fn change_membership(&mut self, mixture: Mixture, servers: &[NodeId], rehearsal: &Rehearsal) {
        let is_founder = |node: &NodeId| rehearsal.founders.contains(&self.application.service(*node).name);
        let removable: Vec<NodeId> = servers.iter().copied().filter(|node| !is_founder(node)).collect();
        let each = if mixture.is_storm() { CHANGE_IN_STORM.max(self.cut.times(2)) } else { Span(self.length.0 / 2) };
        for (round, mut at) in self.rounds(each) {
            let mut draw = || removable[self.random.below(removable.len() as u64) as usize];
            let (drawn, second) = (draw(), draw());
            let who = match mixture {
                Mixture::MembershipStorm if servers.len() > 2 && self.random.below(TWO_LEAVE_EVERY) == 0 => {
                    json!(NodeSet::from_iter([drawn, second]))
                }
                Mixture::MembershipStorm => json!(drawn),
                _ if rehearsal.leader.is_some() => json!({ "role": FOLLOWERS }),
                _ => json!(Vec::from_iter(
                    removable.iter().filter(|&&node| node != drawn || removable.len() < servers.len())
                )),
            };
            if mixture == Mixture::ShrinkIsolated {
                let entry = json!({ "at": at, "lasts": self.cut + self.long_cut() });
                self.isolate(&format!("{CUT_LEADER}-{round}"), entry);
                at += self.between(Span::ms(1), Span::ms(100));
            }
            if mixture.is_storm() && round <= ROUNDS_WITH_RESTART {
                self.restart_after_removal(round, at, servers, [drawn, second]);
            }
            let id = format!("{MEMBERSHIP}-{round}");
            self.entries.push(json!({ "id": id, "at": at, "who": who, "kind": { "membership": {} } }));
        }
    }
}

/// Adds the entries of a mixture, and makes the run long enough for a store that fails over slowly.
pub(super) fn add(
    scenario: &mut Scenario,
    application: &Application,
    mixture: Mixture,
    seed: Seed,
) -> Result<(), ScenarioError> {
    let settings = application.shared_settings();
    let Some(rehearsal) = &settings.rehearsal else { return Ok(()) };
    let failover = rehearsal.failover_time().unwrap_or_default();
    let (start, cut) =
        (scenario.boot.map_or(Span::ZERO, |boot| boot.lasts), SHORTEST_CUT.max(Span(failover.0 / 4 * 5)));
    let length = (scenario.run_for - start).max(cut.times(CUTS_IN_RUN));
    let (random, servers) =
        (RngKey::new(seed).fold_in_str("aimed faults").stream(), settings.server_nodes(&application.layout));
    let mut timeline = Timeline { application, random, start, length, failover, cut, entries: Vec::new() };
    match mixture {
        // A slow store would otherwise hardly serve between its failovers and its restarts.
        Mixture::FollowAndRestart if failover > USUAL_FAILOVER => timeline.follow_leader(cut),
        Mixture::Follow | Mixture::FollowAndRestart => timeline.follow_leader(Span::ZERO),
        Mixture::Handover => timeline.hand_over(&servers),
        Mixture::Relay => timeline.relay(),
        Mixture::MembershipStorm | Mixture::Shrink | Mixture::ShrinkIsolated => {
            timeline.change_membership(mixture, &servers, rehearsal);
        }
        _ => return Ok(()),
    }
    scenario.run_for = start + length;
    scenario.faults.timeline.extend(parse_settings::<Vec<_>>(&timeline.entries.into(), "faults")?);
    Ok(())
}
