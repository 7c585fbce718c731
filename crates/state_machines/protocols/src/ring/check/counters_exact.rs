//! **Counters are exact**: a counter shows all additions and subtractions that were confirmed before it was read, and
//! no more than were attempted.
//!
//! This is promised if each copy has its own sums, quorums overlap, and as far as `lost_disks` says. Otherwise, it is
//! checked if a scenario names it. An addition that lost disks excuse may be missing, or count twice.

use std::collections::BTreeMap;

use super::lost_disks::LostDisks;
use crate::kv::Key;
use crate::ring::{Answer, Counters, Op, Reply, Ring, RingConfig};
use seedstorm_history::operations::{Answer as Ended, History};
use seedstorm_model::property::{
    ClusterLayout, Evaluation, EventContext, Evidence, NodeView, Property, Time, WorldEvent,
};

/// See the module documentation. `PROMISED` tells the two cases apart.
#[derive(Debug)]
pub struct CountersExact<const PROMISED: bool> {
    lost: LostDisks,
}

/// An addition: its amount, when it began, and how and when it ended.
type Addition = (i64, Time, Option<(Time, Ended)>);

/// The least and the most that a counter may show that was read in this period.
fn bounds(additions: &[Addition], [began, ended]: [Time; 2], lost: Option<&LostDisks>) -> [i64; 2] {
    let mut bounds = [0; 2];
    for &(amount, invoked, returned) in additions {
        let confirmed = returned.filter(|&(_, answer)| answer == Ended::Ok).map(|(at, _)| at);
        // A disk that was lost may have been the only one to know it: it is then missing, or a copy of its request
        // counts too.
        let is_excused = lost.is_some_and(|lost| lost.excuses([invoked, confirmed.unwrap_or(ended)], ended));
        let least = i64::from(confirmed.is_some_and(|at| at < began) && !is_excused);
        let is_attempted = invoked < ended && !returned.is_some_and(|(_, answer)| answer == Ended::Fail);
        let most = i64::from(is_attempted) * (1 + i64::from(is_excused));
        let (fewer, more) = if amount < 0 { (most, least) } else { (least, most) };
        bounds[0] += fewer * amount;
        bounds[1] += more * amount;
    }
    bounds
}

/// The additions to one counter, in the order in which they began.
#[derive(Default)]
struct Counter {
    additions: Vec<Addition>,
    /// So many of the first ones count alike for all later reads, until another disk is lost.
    settled: usize,
    settled_bounds: [i64; 2],
    losses: usize,
}

impl Counter {
    /// The [`bounds`] of a read that began no earlier than the one before it.
    fn next_bounds(&mut self, [began, ended]: [Time; 2], lost: Option<&LostDisks>) -> [i64; 2] {
        let losses = lost.map_or(0, |lost| lost.until(ended));
        if losses != self.losses {
            (self.settled, self.settled_bounds, self.losses) = (0, [0; 2], losses);
        }
        let is_settled = |&&(_, invoked, returned): &&Addition| match returned {
            Some((confirmed, Ended::Ok)) => confirmed < began,
            _ => invoked < began,
        };
        let rest = &self.additions[self.settled..];
        let (settled, open) = rest.split_at(rest.iter().take_while(is_settled).count());
        let open = &open[..open.partition_point(|&(_, invoked, _)| invoked < ended)];
        let plus = |[least, most]: [i64; 2], additions| {
            let [fewer, more] = bounds(additions, [began, ended], lost);
            [least + fewer, most + more]
        };
        self.settled += settled.len();
        self.settled_bounds = plus(self.settled_bounds, settled);
        plus(self.settled_bounds, open)
    }
}

impl<const PROMISED: bool> Property<Ring> for CountersExact<PROMISED> {
    const NAME: &'static str = if PROMISED { "counters_exact" } else { "no_lost_counts" };
    const ABOUT: &'static str = if PROMISED {
        "a counter includes all acknowledged additions, and no more than were attempted"
    } else {
        "no counter is too low or too high (replaces counters_exact if the settings weaken that guarantee)"
    };
    const OPTIONAL: bool = !PROMISED;

    fn applies(config: &RingConfig) -> bool {
        PROMISED == Self::turned_off_by(config).is_none()
    }

    fn turned_off_by(config: &RingConfig) -> Option<&'static str> {
        config.setting_without_overlap().or((config.params.counters != Counters::Merged).then_some("counters"))
    }

    fn new(config: &RingConfig, _layout: &ClusterLayout) -> Self {
        Self { lost: LostDisks::new(config) }
    }

    fn on_world_event(&mut self, now: Time, event: &WorldEvent) -> Evaluation {
        self.lost.on_world_event(now, event);
        Evaluation::Skip
    }

    fn on_turn(&mut self, at: EventContext, view: NodeView<'_, Ring>) -> Evaluation {
        self.lost.on_turn(at, view);
        Evaluation::Skip
    }

    fn on_history(&mut self, now: Time, history: &History<Op, Reply>) -> (Time, Evaluation) {
        let mut counters: BTreeMap<Key, Counter> = BTreeMap::new();
        for operation in &history.operations {
            if let Op::Add(key, amount) = operation.op {
                counters.entry(key).or_default().additions.push((amount, operation.invoked, operation.returned));
            }
        }
        let mut result = (now, Evaluation::Skip);
        for read in &history.operations {
            let (Op::Count(key), Some(Reply::Answer(Answer::Count(count)))) = (&read.op, &read.reply) else { continue };
            let ended = read.returned.map_or(now, |(at, _)| at);
            let counter = counters.entry(*key).or_default();
            let [least, most] = counter.next_bounds([read.invoked, ended], PROMISED.then_some(&self.lost));
            if (least..=most).contains(count) {
                result = (now, Evaluation::Held);
                continue;
            }
            let evidence = Evidence::new("a counter shows too little or too much").value("read", read.id);
            return (ended, evidence.value("count", count).value("least", least).value("most", most).into());
        }
        result
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedstorm_base::ids::NodeId;
    use seedstorm_base::rng::{RandomSource, RngKey, Seed};
    use seedstorm_base::time::Span;

    #[test]
    fn settled_additions_change_no_bounds() {
        let at = |millis| Time::ZERO + Span::ms(millis);
        for seed in 0..50 {
            let mut rng = RngKey::new(Seed(seed)).stream();
            let mut lost = LostDisks::with_quorums(1, 2);
            for node in 0..3 {
                let loss = WorldEvent::Crash { node: NodeId(node), lost_disk: true };
                lost.on_world_event(at(u64::from(node) * 20 + rng.below(20)), &loss);
            }
            let mut counter = Counter::default();
            for began in 0..60 {
                let answer = [Some(Ended::Ok), Some(Ended::Ok), Some(Ended::Fail), None][rng.below(4) as usize];
                let returned = answer.map(|answer| (at(began + rng.below(8)), answer));
                counter.additions.push((rng.below(9) as i64 - 4, at(began), returned));
            }
            for began in 0..70 {
                let period = [at(began), at(began + rng.below(8))];
                let expected = bounds(&counter.additions, period, Some(&lost));
                assert_eq!(counter.next_bounds(period, Some(&lost)), expected, "seed {seed} at {began}");
            }
        }
    }
}
