//! Leadership, according to the reported facts: how soon a leader is elected, how often that changes, and how long it
//! takes to replace a leader that failed.

use seedstorm_base::ids::NodeId;
use seedstorm_base::time::{Span, Time};
use seedstorm_model::property::measure::{Measure, Reading, Waits};

/// Leadership in the safety phase.
#[derive(Clone, Debug, Default)]
pub(in crate::sim) struct LeadershipStats {
    /// The node that was elected last.
    leader: Option<NodeId>,
    first: Option<Time>,
    /// Number of elections after the first one, including those won by the same node again.
    changes: u64,
    /// When a leader could no longer commit, if none has committed since.
    lost: Option<Time>,
    /// Whether another leader has been elected since then.
    replaced: bool,
    /// Whether leaders report what they commit.
    reports_commits: bool,
    last_commit: Time,
    /// When a node stopped or a link got worse for the last time, and when anything was repaired.
    last_failure: Option<Time>,
    last_repair: Option<Time>,
    elections: Vec<Span>,
    failovers: Vec<Span>,
    /// Since when there has been a leader that can commit.
    led_since: Option<Time>,
    /// The earlier periods with such a leader.
    led: Vec<[Time; 2]>,
    /// When the safety phase ended, if it has.
    healed: Option<Time>,
}

impl LeadershipStats {
    /// The last leader, in the safety phase.
    #[inline]
    pub(in crate::sim) fn leader(&self) -> Option<NodeId> {
        self.leader.filter(|_| self.healed.is_none())
    }

    /// When the first leader was elected, if one was.
    pub(in crate::sim) fn first(&self) -> Option<Time> {
        self.first
    }

    pub(in crate::sim) fn failure(&mut self, now: Time) {
        self.last_failure = Some(now);
    }

    pub(in crate::sim) fn repair(&mut self, now: Time) {
        self.last_repair = Some(now);
    }

    /// Records that a node became leader. `reports_commits` says whether it will report what it commits.
    pub(in crate::sim) fn elected(&mut self, now: Time, node: NodeId, reports_commits: bool) {
        if self.healed.is_some() {
            return;
        }
        self.reports_commits = reports_commits;
        if self.leader.replace(node).is_some() {
            self.changes += 1;
            self.lost = self.lost.or_else(|| self.unnoticed_loss());
        }
        self.first.get_or_insert(now);
        self.led_since.get_or_insert(now);
        if let Some(lost) = self.lost
            && !std::mem::replace(&mut self.replaced, true)
        {
            self.elections.push(now.since(lost));
        }
        if !reports_commits {
            self.committed(now);
        }
    }

    /// Since when a leader could not commit that ran and had links to a majority. Lost and late messages can depose it.
    /// Without such a fault, it was replaced on purpose.
    fn unnoticed_loss(&self) -> Option<Time> {
        let is_disturbed = self.last_failure >= self.last_repair;
        self.last_failure.filter(|&failure| is_disturbed || failure > self.last_commit).map(|_| self.last_commit)
    }

    /// Records that the leader has given up its role, although it runs.
    pub(in crate::sim) fn deposed(&mut self, now: Time) {
        let since = self.lost.or_else(|| self.unnoticed_loss()).unwrap_or(now);
        self.observe(since, false);
    }

    /// Records whether the leader can commit, after something has changed.
    pub(in crate::sim) fn observe(&mut self, now: Time, can_commit: bool) {
        if !can_commit {
            self.lost.get_or_insert(now);
            self.led.extend(self.led_since.take().map(|since| [since, now]));
            return;
        }
        self.led_since.get_or_insert(now);
        if !self.reports_commits && !self.replaced {
            // The leader continues: it was not replaced.
            self.lost = None;
        }
    }

    /// Records that the leader has committed something. This ends a failover, unless it leads as before.
    #[inline]
    pub(in crate::sim) fn committed(&mut self, now: Time) {
        self.last_commit = now;
        if let Some(lost) = self.lost.take()
            && std::mem::take(&mut self.replaced)
        {
            self.failovers.push(now.since(lost));
        }
    }

    pub(in crate::sim) fn end_phase(&mut self, now: Time) {
        self.healed.get_or_insert(now);
    }

    /// Returns the periods until `end` in which there was a leader that could commit.
    pub(in crate::sim) fn led(&self, end: Time) -> Vec<[Time; 2]> {
        self.led.iter().copied().chain(self.led_since.map(|since| [since, end])).collect()
    }

    /// Returns the measurements up to `now`.
    pub(in crate::sim) fn measured(&self, now: Time) -> Vec<Measure> {
        let end = self.healed.unwrap_or(now);
        let lasted = end.since(self.first.unwrap_or(Time::ZERO));
        // What has not ended counts with the time that it has taken so far.
        let open = |since: Option<Time>| since.map(|since| end.since(since)).into_iter().collect();
        let no_leader = Some(Time::ZERO).filter(|_| self.first.is_none());
        let waits = |ended: Vec<Span>, open: Vec<Span>| Reading::Waits(Waits { ended, open });
        let first = self.first.iter().map(|first| first.since(Time::ZERO)).collect();
        vec![
            Measure::new(
                "time_to_leader",
                "from the start until the first leader is elected",
                waits(first, open(no_leader)),
            ),
            Measure::new(
                "leader_changes",
                "elections after the first one, per second",
                Reading::Rate { count: self.changes, over: lasted.0.into() },
            ),
            Measure::new(
                "election_time",
                "from when a leader can no longer commit until the next election",
                waits(self.elections.clone(), open(self.lost.filter(|_| !self.replaced))),
            ),
            Measure::new(
                "failover_time",
                "from when a leader can no longer commit (crash, pause, no majority) until the next leader has \
                 committed",
                waits(self.failovers.clone(), open(self.lost)),
            ),
        ]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LEADER: NodeId = NodeId(2);

    fn readings(leadership: &LeadershipStats, now: Time) -> Vec<Reading> {
        leadership.measured(now).into_iter().map(|measure| measure.reading).collect()
    }

    #[test]
    fn failover_takes_from_the_failure_to_the_first_commit_of_the_next_leader() {
        let mut leadership = LeadershipStats::default();
        let at = |ms| Time::ZERO + Span::ms(ms);
        let waits = |ended: &[u64], open: &[u64]| {
            let spans = |list: &[u64]| list.iter().copied().map(Span::ms).collect();
            Reading::Waits(Waits { ended: spans(ended), open: spans(open) })
        };
        assert_eq!(readings(&leadership, at(10))[0], waits(&[], &[10]));
        leadership.elected(at(100), LEADER, true);
        leadership.observe(at(200), false);
        leadership.observe(at(250), false);
        leadership.elected(at(500), NodeId(0), true);
        leadership.committed(at(510));
        // A leader that can commit again before another node is elected was not replaced.
        leadership.observe(at(600), false);
        leadership.observe(at(650), true);
        leadership.committed(at(660));
        // The next leader fails before it commits anything.
        leadership.observe(at(700), false);
        leadership.elected(at(800), LEADER, true);
        leadership.observe(at(805), false);
        leadership.elected(at(900), NodeId(1), true);
        leadership.committed(at(910));
        leadership.observe(at(950), false);
        leadership.end_phase(at(1_000));
        let expected = [
            waits(&[100], &[]),
            Reading::Rate { count: 3, over: 900_000_000 },
            waits(&[300, 100], &[50]),
            waits(&[310, 210], &[50]),
        ];
        assert_eq!(readings(&leadership, at(2_000)), expected);
    }

    #[test]
    fn a_leader_that_could_commit_again_but_did_not_has_failed_all_the_while() {
        let mut leadership = LeadershipStats::default();
        let at = |ms| Time::ZERO + Span::ms(ms);
        leadership.elected(at(0), LEADER, true);
        leadership.committed(at(100));
        leadership.observe(at(200), false);
        leadership.observe(at(700), true);
        leadership.elected(at(800), NodeId(0), true);
        leadership.committed(at(810));
        // All messages are lost, which only the lack of commits shows. Later leaders are replaced on purpose.
        leadership.failure(at(900));
        leadership.committed(at(901));
        leadership.elected(at(1_400), LEADER, true);
        leadership.repair(at(1_400));
        leadership.committed(at(1_410));
        leadership.elected(at(1_500), NodeId(0), true);
        leadership.committed(at(1_510));
        assert_eq!(leadership.failovers, [610, 509].map(Span::ms));
    }
}
