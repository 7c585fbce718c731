//! The mixtures of faults, and the order in which the seeds get them.

use std::collections::BTreeSet;

use seedstorm_base::rng::Seed;
use serde_json::{Value, json};

use crate::cluster::{Cut, Rehearsal};

/// The mixtures that fit any store.
pub(super) const RANDOM: [Mixture; 6] = {
    use Mixture::{Isolate, LosePower, OneWay, Pause, RestartBehind, Storm};
    [Isolate, RestartBehind, Pause, LosePower, Storm, OneWay]
};
/// One in this many turns follows the leader.
const FOLLOWS_EVERY: u64 = 3;

/// The mixtures whose seeds hardly differ get one in this many.
const RARE_EVERY: u64 = 32;

/// A run of the rehearsal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Rehearsed {
    /// The run without any fault.
    Calm,
    /// The restart of the only node.
    Restart,
    /// The cut at this place.
    Cut(usize),
}

/// The faults of one seed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Mixture {
    Rehearsed(Rehearsed),
    /// A leader that is cut off goes on serving, and its log diverges. This begins with the worst cut of the rehearsal.
    Isolate,
    /// All nodes restart while one of them is behind.
    RestartBehind,
    /// A leader wakes up, and does not know that it was deposed.
    Pause,
    /// What was acknowledged before its sync is lost.
    LosePower,
    /// Partitions of all shapes.
    OneWay,
    /// Restarts and partitions that overlap, and leave the store enough time to write, to fall behind and to catch up.
    Storm,
    /// The same, while nodes are replaced.
    MembershipStorm,
    /// A follower falls far behind, and is killed again while it catches up. The leader may then change.
    CatchUp,
    /// Each leader is isolated soon after it has acknowledged a write.
    Follow,
    /// The same, and all nodes restart now and then, with the logs that those leaders have left.
    FollowAndRestart,
    /// The leader is isolated, then its successor at once, and the others restart.
    Handover,
    /// Leaders are isolated before they have committed, as in Figure 8 of the Raft paper.
    Relay,
    /// All nodes but one are removed, and added again.
    Shrink,
    /// The same, but the leader is isolated before it is asked to.
    ShrinkIsolated,
    /// No faults, but many transactions at the same time.
    Dense,
    /// All nodes lose power once, when their disks have written back what the store created at its start.
    LatePower,
    /// Clients are paused while they hold the lock, and nothing else happens.
    PauseHolder,
}

/// The order of the mixtures, apart from [`Mixture::Follow`]. The most productive ones come first.
const TURNS: [Mixture; 15] = [
    Mixture::Isolate,
    Mixture::MembershipStorm,
    Mixture::RestartBehind,
    Mixture::Handover,
    Mixture::ShrinkIsolated,
    Mixture::Storm,
    Mixture::CatchUp,
    Mixture::Pause,
    Mixture::Shrink,
    Mixture::FollowAndRestart,
    Mixture::Relay,
    Mixture::LosePower,
    Mixture::Handover,
    Mixture::FollowAndRestart,
    Mixture::OneWay,
];

impl Mixture {
    pub(super) const fn is_storm(self) -> bool {
        matches!(self, Self::Storm | Self::MembershipStorm)
    }

    /// Whether it aims at snapshots and catch-ups, and so needs large values.
    pub(super) const fn strains_recovery(self) -> bool {
        self.is_storm() || matches!(self, Self::CatchUp)
    }

    /// Its random faults.
    pub(super) fn kinds(self) -> Value {
        let (isolate, mixed) = (&["isolate"], &["isolate", "isolate", "isolate", "one_way", "bridge", "link"]);
        let partition =
            |every: &str, shapes: &[&str]| json!({ "every": every, "lasts": ["1s", "4s"], "shapes": shapes });
        let restart = |every: &str| json!({ "every": every, "down": ["0ms", "100ms"] });
        let losing_power = |every: &str| json!({ "every": every, "down": ["0ms", "100ms"], "unsynced": "none" });
        // Slow links widen the moments between an election and the first commit.
        let delay = json!({ "every": "1ms", "lasts": "16s", "by": ["0ms", "40ms"], "shapes": ["all"] });
        match self {
            Self::Isolate => json!({ "partition": partition("100ms", isolate) }),
            Self::RestartBehind => {
                json!({ "power": restart("4s"), "partition": partition("300ms", isolate), "delay": delay })
            }
            Self::Pause => {
                json!({ "pause": { "every": "1500ms", "lasts": ["1s", "8s"] }, "partition": partition("500ms", isolate) })
            }
            // A write that is acknowledged before its sync can be lost only until then, so the syncs stall.
            Self::LosePower => {
                json!({ "power": losing_power("2s"), "disk_stall": { "every": "300ms", "lasts": ["50ms", "500ms"] } })
            }
            Self::OneWay => json!({ "partition": partition("100ms", mixed), "delay": delay }),
            Self::Storm | Self::MembershipStorm => {
                json!({ "kill": { "every": "3s", "down": ["0ms", "3s"] }, "partition": partition("3s", isolate) })
            }
            Self::Shrink => json!({ "kill": restart("8s"), "delay": delay }),
            Self::Rehearsed(_) | Self::CatchUp | Self::Handover | Self::Dense | Self::LatePower | Self::PauseHolder => {
                json!({})
            }
            // With slow links, the logs of the followers differ, and the first election often fails.
            Self::Follow | Self::Relay | Self::ShrinkIsolated => json!({ "delay": delay }),
            Self::FollowAndRestart => json!({ "power": losing_power("1500ms"), "delay": delay }),
        }
    }
}

/// The mixtures that fit a store.
#[derive(Clone, Debug)]
pub struct Mixtures {
    /// Those of the first seeds: runs of the rehearsal, and then each of the others once.
    first: Vec<Mixture>,
    /// Those that [strain the recovery](Mixture::strains_recovery). They share every second of the later seeds.
    storms: Vec<Mixture>,
    /// The order in which the other seeds repeat the rest.
    turns: Vec<Mixture>,
    /// The mixtures that take no turns, each with its first seed.
    rare: Vec<(Mixture, u64)>,
    follows_leader: bool,
}

impl Mixtures {
    /// Faults follow the leader only if the rehearsal has seen another one take over.
    #[must_use]
    pub fn of(rehearsal: Option<&Rehearsal>) -> Self {
        let follows_leader = rehearsal.is_some_and(|it| it.leader.is_some() && it.failover_time().is_some());
        let changes_members = rehearsal.is_some_and(|it| it.replaced.is_some());
        let fits = |mixture: &Mixture| match mixture {
            Mixture::Follow | Mixture::FollowAndRestart | Mixture::Handover | Mixture::Relay => follows_leader,
            Mixture::MembershipStorm | Mixture::Shrink => changes_members,
            Mixture::CatchUp => rehearsal.is_some_and(|it| it.cuts_of_servers().any(|cut| cut.served.is_some())),
            Mixture::ShrinkIsolated => follows_leader && changes_members,
            other => RANDOM.contains(other),
        };
        let mut turns: Vec<Mixture> = TURNS.into_iter().filter(fits).collect();
        let is_single = rehearsal.is_some_and(|it| it.cuts_of_servers().next().is_none());
        if rehearsal.is_some_and(|it| it.transactions.is_some()) {
            // A single server has few kinds of fault, so half of its seeds are dense.
            let between = if is_single { 1 } else { 2 };
            turns = turns.chunks(between).flat_map(|some| [some, &[Mixture::Dense]].concat()).collect();
        }
        let mut mixtures = Self { first: Vec::new(), storms: Vec::new(), rare: Vec::new(), turns, follows_leader };
        mixtures.first = mixtures.first_round(rehearsal.map(Self::of_rehearsal).unwrap_or_default());
        // A storm does little to a single server.
        mixtures.storms = mixtures.turns.extract_if(.., |it| it.strains_recovery() && !is_single).collect();
        if let Some(rehearsal) = rehearsal {
            mixtures.add_rare(rehearsal);
        }
        mixtures
    }

    /// For a queue, a lock or a counter, these follow the first mixture, because they find the most common mistakes.
    fn add_rare(&mut self, rehearsal: &Rehearsal) {
        let rehearsed = self.first.iter().take_while(|it| matches!(it, Mixture::Rehearsed(_))).count();
        let start = if rehearsal.has_one_object { rehearsed + 1 } else { self.first.len() };
        let fitting = [(Mixture::PauseHolder, rehearsal.has_lock), (Mixture::LatePower, rehearsal.may_lose_power)];
        for (seed, (mixture, _)) in (start..).zip(fitting.into_iter().filter(|(_, fits)| *fits)) {
            self.first.insert(seed, mixture);
            self.rare.push((mixture, seed as u64));
        }
    }

    /// The runs of the rehearsal that have failed, or else the worst cut if it can stand in for the first mixture.
    fn of_rehearsal(rehearsal: &Rehearsal) -> Vec<Rehearsed> {
        if rehearsal.load.is_none() {
            return Vec::new();
        }
        if rehearsal.fails_without_faults {
            return vec![Rehearsed::Calm];
        }
        if rehearsal.fails_after_restart {
            return vec![Rehearsed::Restart];
        }
        let mut cuts = rehearsal.worst_cuts(None);
        // That mixture shows more: it lets a driver reach a deposed primary, and waits for a node that hangs.
        let shows_enough = |cut: &&Cut| {
            !(rehearsal.chooses_server || cut.is_auxiliary || cut.hangs && rehearsal.failover_time().is_none())
        };
        let stands_in = rehearsal.is_costly() && cuts.first().is_some_and(shows_enough);
        cuts.truncate(cuts.iter().filter(|cut| cut.has_failed).count().max(stands_in.into()));
        let places = cuts.into_iter().filter_map(|cut| rehearsal.cuts.iter().position(|it| it == cut));
        places.map(Rehearsed::Cut).collect()
    }

    /// A seed gets the mixture of its turn. If that has had a seed already, it gets one that would come late or never.
    fn first_round(&self, rehearsed: Vec<Rehearsed>) -> Vec<Mixture> {
        let mut seeds: Vec<Option<Mixture>> = rehearsed.into_iter().map(Mixture::Rehearsed).map(Some).collect();
        for seed in (seeds.len() as u64..).take(self.count()) {
            seeds.push(Some(self.repeated(seed)).filter(|&mixture| !seeds.contains(&Some(mixture))));
        }
        for mixture in self.round() {
            if !seeds.contains(&Some(mixture))
                && let Some(free) = seeds.iter_mut().find(|seed| seed.is_none())
            {
                *free = Some(mixture);
            }
        }
        seeds.into_iter().flatten().collect()
    }

    /// The mixtures of enough later seeds to have all of them.
    fn round(&self) -> impl Iterator<Item = Mixture> {
        (0..2 * FOLLOWS_EVERY * self.turns.len() as u64)
            .map(|number| self.repeated(number))
            .chain(self.rare.iter().map(|(mixture, _)| *mixture))
    }

    fn repeated(&self, number: u64) -> Mixture {
        match (self.storms.len() as u64, number % 2) {
            (0, _) => self.of_turn(number),
            (count, 0) => self.storms[(number / 2 % count) as usize],
            _ => self.of_turn(number / 2),
        }
    }

    fn of_turn(&self, number: u64) -> Mixture {
        let turn = match number % FOLLOWS_EVERY {
            _ if !self.follows_leader => number,
            1 => return Mixture::Follow,
            rest => number / FOLLOWS_EVERY * (FOLLOWS_EVERY - 1) + rest.saturating_sub(1),
        };
        self.turns[(turn % self.turns.len() as u64) as usize]
    }

    pub(super) fn of_seed(&self, Seed(seed): Seed) -> Mixture {
        let rare = || self.rare.iter().find(|(_, first)| first % RARE_EVERY == seed % RARE_EVERY).map(|it| it.0);
        self.first.get(seed as usize).copied().or_else(rare).unwrap_or_else(|| self.repeated(seed))
    }

    /// How many mixtures the seeds take turns among. The cuts of the rehearsal do not count.
    #[must_use]
    pub fn count(&self) -> usize {
        self.round().collect::<BTreeSet<_>>().len()
    }

    /// How many of them none of these seeds has. Each pair is a first seed, and the one after the last.
    #[must_use]
    pub fn untried(&self, seeds: &[[u64; 2]]) -> usize {
        let mut left: BTreeSet<Mixture> = self.round().collect();
        for &[first, end] in seeds {
            for seed in (first..end).take(self.seeds_for_all(first) as usize) {
                left.remove(&self.of_seed(Seed(seed)));
            }
        }
        left.len()
    }

    /// How many seeds from `first` on it takes until each mixture has had one.
    #[must_use]
    pub fn seeds_for_all(&self, first: u64) -> u64 {
        let mut left: BTreeSet<Mixture> = self.round().collect();
        let before_last = (first..u64::MAX).take_while(|&seed| {
            left.remove(&self.of_seed(Seed(seed)));
            !left.is_empty()
        });
        before_last.count() as u64 + 1
    }

    /// Whether the mixture of this seed restarts all nodes together.
    #[must_use]
    pub fn has_cold_starts(&self, seed: Seed) -> bool {
        self.of_seed(seed) == Mixture::LatePower || self.of_seed(seed).kinds().get("power").is_some()
    }

    /// Whether the mixture of this seed restarts nodes even if restarts of all nodes together are left out.
    #[must_use]
    pub fn has_other_restarts(&self, seed: Seed) -> bool {
        match self.of_seed(seed) {
            // The second has only power failures, so the next mixture, which kills nodes, takes its turn.
            Mixture::CatchUp | Mixture::Handover | Mixture::LosePower => true,
            mixture => mixture.kinds().get("kill").is_some(),
        }
    }
}

#[cfg(test)]
mod tests {
    use seedstorm_base::time::Span;

    use super::*;
    use crate::cluster::{LeaderRule, Probe};

    /// The rehearsal of a store whose second node leads, and is replaced in a second.
    fn with_failover() -> Rehearsal {
        let cut = |node: &str, is_failover| {
            let served = Some(Probe { after: Span::secs(1), is_failover });
            Cut { node: node.to_owned(), served, ..Cut::default() }
        };
        let (leader, cuts) = (Some(LeaderRule::Writes), vec![cut("a", false), cut("b", true)]);
        Rehearsal { leader, cuts, boot_calls: 1_000_000, load: Some(serde_json::Map::new()), ..Rehearsal::default() }
    }

    fn cut(place: usize) -> Mixture {
        Mixture::Rehearsed(Rehearsed::Cut(place))
    }

    fn of_seeds(known: &Rehearsal, seeds: std::ops::Range<u64>) -> Vec<Mixture> {
        seeds.map(|seed| Mixtures::of(Some(known)).of_seed(Seed(seed))).collect()
    }

    #[test]
    fn each_mixture_has_a_seed_before_any_repeats_and_most_seeds_keep_their_turns() {
        use Mixture::{Follow, Handover, Isolate, RestartBehind, Storm};
        let mut known = with_failover();
        let mixtures = Mixtures::of(Some(&known));
        assert_eq!(of_seeds(&known, 0..6), [cut(1), Follow, RestartBehind, Handover, Isolate, Storm]);
        assert_eq!((mixtures.count(), mixtures.seeds_for_all(0)), (11, 12));
        assert_eq!(BTreeSet::from_iter(of_seeds(&known, 0..12)).len(), 12);
        assert_eq!(of_seeds(&known, 12..40), of_seeds(&Rehearsal { boot_calls: 0, ..with_failover() }, 12..40));
        let untried = [&[[0, 1]][..], &[[0, 3], [14, 15]], &[[7, u64::MAX]]].map(|seeds| mixtures.untried(seeds));
        assert_eq!(untried, [11, 8, 0]);
        known.replaced = Some("a".to_owned());
        assert_eq!(Mixtures::of(Some(&known)).seeds_for_all(0), 15);
    }

    #[test]
    fn the_storms_and_the_catch_up_share_half_of_the_later_seeds_unless_there_is_only_one_server() {
        let shares = |known: &Rehearsal| {
            let count = |storm| of_seeds(known, 20..140).into_iter().filter(|&it| it == storm).count();
            [Mixture::Storm, Mixture::MembershipStorm, Mixture::CatchUp].map(count)
        };
        assert_eq!(shares(&with_failover()), [30, 0, 30]);
        assert_eq!(shares(&Rehearsal { replaced: Some("a".to_owned()), ..with_failover() }), [20, 20, 20]);
        assert_eq!(shares(&Rehearsal::default()), [20, 0, 0]);
    }

    #[test]
    fn the_first_seeds_are_the_runs_of_the_rehearsal_that_have_failed() {
        let mut known = Rehearsal { chooses_server: true, ..with_failover() };
        assert_eq!(of_seeds(&known, 0..1), [Mixture::Isolate]);
        known.cuts.iter_mut().for_each(|cut| cut.has_failed = true);
        assert_eq!(of_seeds(&known, 0..3), [cut(1), cut(0), Mixture::RestartBehind]);
        assert_eq!(Mixtures::of(Some(&known)).seeds_for_all(0), 13);
        let calm = Rehearsal { fails_without_faults: true, cuts: Vec::new(), ..with_failover() };
        assert_eq!(of_seeds(&calm, 0..1), [Mixture::Rehearsed(Rehearsed::Calm)]);
        let restart = Rehearsal { fails_without_faults: false, fails_after_restart: true, ..calm };
        assert_eq!(of_seeds(&restart, 0..1), [Mixture::Rehearsed(Rehearsed::Restart)]);
    }

    #[test]
    fn a_late_power_failure_ends_the_first_round_of_a_store_and_comes_early_for_a_lock() {
        use Mixture::{Isolate, LatePower, PauseHolder};
        let store = Rehearsal { may_lose_power: true, ..Rehearsal::default() };
        let seeds = (0..).zip(of_seeds(&store, 0..80)).filter(|(_, mixture)| *mixture == LatePower);
        assert_eq!(Vec::from_iter(seeds.map(|(seed, _)| seed)), [6, 38, 70]);
        let mixtures = Mixtures::of(Some(&store));
        assert_eq!((mixtures.count(), mixtures.seeds_for_all(0), mixtures.seeds_for_all(7)), (7, 7, 32));
        let lock = Rehearsal { has_one_object: true, has_lock: true, ..store };
        assert_eq!(of_seeds(&lock, 0..3), [Isolate, PauseHolder, LatePower]);
    }

    #[test]
    fn faults_follow_only_a_leader_that_can_be_replaced() {
        let fixed = Rehearsal { cuts: Vec::new(), ..with_failover() };
        assert_eq!(BTreeSet::from_iter(of_seeds(&fixed, 0..60)), BTreeSet::from(RANDOM));
        assert_eq!([0, 3].map(|first| Mixtures::of(Some(&fixed)).seeds_for_all(first)), [6; 2]);
    }
}
