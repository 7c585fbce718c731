//! Which member to probe next (section 4.3).

use seedstorm_model::process::NodeId;

/// The other members in random order, which is shuffled again for each round. Two probes of a member are therefore at
/// most 2m − 1 probes apart, where m is the number of other members: first in one round, and last in the next. Members
/// that are skipped keep their place for when they return.
///
/// The order is drawn one place at a time (Fisher and Yates).
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct ProbeOrder {
    members: Vec<NodeId>,
    /// How many members were handled in this round.
    done: usize,
}

impl ProbeOrder {
    /// Creates an order of these members.
    #[must_use]
    pub(super) fn new(members: impl Iterator<Item = NodeId>) -> Self {
        Self { members: members.collect(), done: 0 }
    }

    /// Takes the next member that `is_excluded` does not reject. `choose` draws a number below its argument.
    pub(super) fn next(
        &mut self,
        mut choose: impl FnMut(u64) -> u64,
        mut is_excluded: impl FnMut(NodeId) -> bool,
    ) -> Option<NodeId> {
        let count = self.members.len();
        for _ in 0..2 * count {
            if self.done == count {
                self.done = 0;
            }
            let drawn = self.done + choose((count - self.done) as u64) as usize;
            self.members.swap(self.done, drawn);
            let member = self.members[self.done];
            self.done += 1;
            if !is_excluded(member) {
                return Some(member);
            }
        }
        None
    }

    /// Picks a member that `is_excluded` does not reject, independently of the rounds. All are equally likely, unless
    /// most members are rejected.
    pub(super) fn random(
        &self,
        mut choose: impl FnMut(u64) -> u64,
        mut is_excluded: impl FnMut(NodeId) -> bool,
    ) -> Option<NodeId> {
        let count = self.members.len();
        let mut drawn = 0;
        for _ in 0..TRIES.min(count) {
            drawn = choose(count as u64) as usize;
            if !is_excluded(self.members[drawn]) {
                return Some(self.members[drawn]);
            }
        }
        let (before, after) = self.members.split_at(drawn);
        after.iter().chain(before).copied().find(|&member| !is_excluded(member))
    }
}

/// How many random picks are tried before the next suitable member in the list is taken.
const TRIES: usize = 16;

#[cfg(test)]
mod tests {
    use super::*;
    use seedstorm_base::rng::{RandomSource, RngKey, Seed};

    fn order(count: u32) -> ProbeOrder {
        ProbeOrder::new((1..=count).map(NodeId))
    }

    #[test]
    fn each_member_is_chosen_once_per_round_in_changing_order() {
        let mut rng = RngKey::new(Seed(1)).stream();
        let mut order = order(7);
        let mut rounds: Vec<Vec<u32>> = Vec::new();
        for _ in 0..20 {
            rounds.push((0..7).map(|_| order.next(|n| rng.below(n), |_| false).unwrap().0).collect());
        }
        for round in &rounds {
            let mut sorted = round.clone();
            sorted.sort_unstable();
            assert_eq!(sorted, [1, 2, 3, 4, 5, 6, 7]);
        }
        rounds.sort();
        rounds.dedup();
        assert!(rounds.len() > 15, "{} different orders", rounds.len());
    }

    /// Each of the 24 orders of four members occurs 1,000 times in 24,000 rounds, within 5 standard deviations.
    #[test]
    fn all_orders_are_equally_likely() {
        let mut rng = RngKey::new(Seed(2)).stream();
        let mut order = order(4);
        let mut counts = std::collections::BTreeMap::new();
        for _ in 0..24_000 {
            let round: Vec<u32> = (0..4).map(|_| order.next(|n| rng.below(n), |_| false).unwrap().0).collect();
            *counts.entry(round).or_insert(0_u32) += 1;
        }
        assert_eq!(counts.len(), 24);
        assert!(counts.values().all(|count| (845..=1_155).contains(count)), "{counts:?}");
    }

    #[test]
    fn skipped_members_are_never_chosen() {
        let mut rng = RngKey::new(Seed(3)).stream();
        let mut order = order(5);
        for _ in 0..20 {
            let member = order.next(|n| rng.below(n), |member| !member.0.is_multiple_of(2)).unwrap();
            assert!(member.0.is_multiple_of(2));
            let any = order.random(|n| rng.below(n), |member| member.0 != 5).unwrap();
            assert_eq!(any, NodeId(5));
        }
        assert_eq!(order.next(|n| rng.below(n), |_| true), None);
        assert_eq!(order.random(|n| rng.below(n), |_| true), None);
        assert_eq!(ProbeOrder::new([].into_iter()).next(|_| 0, |_| false), None);
    }
}
