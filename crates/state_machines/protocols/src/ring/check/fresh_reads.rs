//! **Fresh reads**: a read finds each write that was confirmed before it began, or a newer one.
//!
//! A deletion is a write of no value. This is promised if quorums overlap, if a write replaces only what its writer has
//! seen, and if tombstones stay: also after disks were lost, as far as `lost_disks` says. Otherwise, it is checked only
//! if a scenario names it. How many reads miss a write, and how many return what was deleted, is always measured.

use std::collections::BTreeMap;

use super::lost_disks::LostDisks;
use crate::kv::{Key, Value};
use crate::ring::tombstones::is_tombstone;
use crate::ring::{Answer, Op, Reply, Ring, RingConfig, Versions};
use crate::settings::first_that_holds;
use seedstorm_base::ids::ClientId;
use seedstorm_base::time::Span;
use seedstorm_history::operations::{Answer as Ended, History, Operation};
use seedstorm_model::property::measure::{Measure, Reading};
use seedstorm_model::property::{
    ClusterLayout, Evaluation, EventContext, Evidence, NodeView, Property, Time, WorldEvent,
};

/// See the module documentation. `PROMISED` tells the two cases apart.
#[derive(Debug)]
pub struct FreshReads<const PROMISED: bool> {
    applies: bool,
    lost: LostDisks,
    /// Number of reads, of those that found several values, and of those that found a deleted one.
    reads: [u64; 3],
    /// For each read that missed a write, how long that had been confirmed.
    ages: Vec<Span>,
    /// Number of reads whose clients had just written the key, and of those that missed this write.
    own: [u64; 2],
}

/// When a write began, and when it was confirmed.
type Period = (Time, Option<Time>);

/// A read that missed a write.
struct Stale<'a> {
    read: &'a Operation<Op, Reply>,
    values: &'a [Value],
    /// When the missed write was confirmed.
    confirmed: Time,
    /// Whether lost disks explain all that it missed.
    is_excused: bool,
}

fn confirmed(operation: &Operation<Op, Reply>) -> Option<Time> {
    operation.returned.filter(|(_, answer)| *answer == Ended::Ok).map(|(at, _)| at)
}

/// The reads of a history.
#[derive(Default)]
struct Reads<'a> {
    all: u64,
    /// Number of those that found several values.
    several: u64,
    /// Number of those that found a value whose deletion had been confirmed.
    deleted: u64,
    /// Number of those after a write of the same client, and of those that missed it.
    own: [u64; 2],
    /// Those that missed a write.
    stale: Vec<Stale<'a>>,
}

/// The writes of one key, arranged so that a read looks only at those near its own time.
#[derive(Default)]
struct Writes<'a> {
    /// In the order in which they began, with the deletions.
    all: Vec<Period>,
    deletions: Vec<Period>,
    /// For each deletion, the latest time at which it or an earlier one may have taken place.
    deleted_by: Vec<Time>,
    /// The latest time at which each value may have been written.
    written_by: BTreeMap<&'a Value, Time>,
}

fn writes_by_key(history: &History<Op, Reply>) -> BTreeMap<Key, Writes<'_>> {
    let mut by_key: BTreeMap<Key, Writes<'_>> = BTreeMap::new();
    for operation in history.operations.iter().filter(|it| matches!(it.op, Op::Write(..) | Op::Delete(_))) {
        let writes = by_key.entry(operation.op.key()).or_default();
        let period = (operation.invoked, confirmed(operation));
        // A write that was not confirmed may take place at any later time.
        let latest = confirmed(operation).unwrap_or(Time::MAX);
        writes.all.push(period);
        if let Op::Write(_, value) = &operation.op {
            writes.written_by.entry(value).or_insert(latest);
        } else {
            writes.deletions.push(period);
            writes.deleted_by.push(writes.deleted_by.last().map_or(latest, |&earlier| earlier.max(latest)));
        }
    }
    by_key
}

/// The writes that began after `from` and were confirmed by `until`, with these two times of each.
fn between(writes: &[Period], from: Time, until: Time) -> impl Iterator<Item = [Time; 2]> + Clone {
    let later = &writes[writes.partition_point(|&(began, _)| began <= from)..];
    let begun = later.iter().take_while(move |&&(began, _)| began <= until);
    begun.filter_map(move |&(began, confirmed)| Some([began, confirmed.filter(|&at| at <= until)?]))
}

fn reads<'a>(history: &'a History<Op, Reply>, lost: &LostDisks) -> Reads<'a> {
    let (writes, none) = (writes_by_key(history), Writes::default());
    let mut reads = Reads::default();
    let mut last: BTreeMap<ClientId, &Operation<Op, Reply>> = BTreeMap::new();
    for read in &history.operations {
        let before = last.insert(read.id.client, read);
        let (Op::Read(key), Some(Reply::Answer(Answer::Values(values)))) = (&read.op, &read.reply) else { continue };
        reads.all += 1;
        reads.several += u64::from(values.len() > 1);
        let of_key = writes.get(key).unwrap_or(&none);
        let ended = |value: &Value| of_key.written_by.get(value).copied().unwrap_or(Time::ZERO);
        let read_ended = read.returned.map_or(Time::MAX, |(at, _)| at);
        let shows_deletion = values.is_empty() || values.iter().any(is_tombstone);
        let deletions = of_key.deletions.partition_point(|&(began, _)| began <= read_ended);
        let shown = of_key.deleted_by[..deletions].last().copied().filter(|_| shows_deletion);
        let newest = values.iter().map(ended).chain(shown).max().unwrap_or(Time::ZERO);
        let is_deleted = |value| between(&of_key.deletions, ended(value), read.invoked).next().is_some();
        reads.deleted += u64::from(!shows_deletion && values.iter().any(is_deleted));
        let mut missed = between(&of_key.all, newest, read.invoked);
        if let Some(confirmed) = missed.clone().map(|[_, confirmed]| confirmed).min() {
            let is_excused = missed.all(|write| lost.excuses(write, read_ended));
            reads.stale.push(Stale { read, values, confirmed, is_excused });
        }
        if let Some(write) = before.filter(|write| matches!(write.op, Op::Write(written, _) if written == *key))
            && confirmed(write).is_some()
        {
            reads.own[0] += 1;
            reads.own[1] += u64::from(write.invoked > newest);
        }
    }
    reads
}

impl<const PROMISED: bool> Property<Ring> for FreshReads<PROMISED> {
    const NAME: &'static str = if PROMISED { "fresh_reads" } else { "no_stale_reads" };
    const ABOUT: &'static str = if PROMISED {
        "a read sees each write that was acknowledged before the read began, or a newer write"
    } else {
        "no read misses an acknowledged write (replaces fresh_reads if the settings weaken that guarantee)"
    };
    const OPTIONAL: bool = !PROMISED;

    fn applies(config: &RingConfig) -> bool {
        PROMISED == Self::turned_off_by(config).is_none()
    }

    fn turned_off_by(config: &RingConfig) -> Option<&'static str> {
        config.setting_without_overlap().or(first_that_holds(&[
            (config.params.versions != Versions::Vectors, "versions"),
            (!config.params.tombstones.are_forever(), "tombstones"),
        ]))
    }

    fn new(config: &RingConfig, _layout: &ClusterLayout) -> Self {
        Self {
            applies: Self::applies(config),
            lost: LostDisks::new(config),
            reads: [0; 3],
            ages: Vec::new(),
            own: [0; 2],
        }
    }

    fn runs_if_disabled(&self) -> bool {
        self.applies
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
        let Reads { all, several, deleted, own, stale } = reads(history, &self.lost);
        self.reads = [all, several, deleted];
        self.own = own;
        self.ages = stale.iter().map(|stale| stale.read.invoked.since(stale.confirmed)).collect();
        match stale.iter().find(|stale| !(PROMISED && stale.is_excused)) {
            _ if all == 0 || PROMISED && !self.applies => (now, Evaluation::Skip),
            Some(Stale { read, values, confirmed, .. }) => {
                let evidence = Evidence::new("a read missed a confirmed write").value("read", read.id);
                let evidence = evidence.value("found", values).value("confirmed at", confirmed);
                (read.returned.map_or(now, |(at, _)| at), evidence.into())
            }
            None => (now, Evaluation::Held),
        }
    }

    fn measurements(&self, _now: Time) -> Vec<Measure> {
        if !self.applies {
            return Vec::new();
        }
        let [reads, several, deleted] = self.reads.map(u128::from);
        let share = |part| Reading::Share { part, whole: reads };
        let [all, missed] = self.own.map(u128::from);
        let ages = Reading::Times(self.ages.clone());
        vec![
            Measure::new(
                "stale_reads",
                "the share of reads that missed an acknowledged write",
                share(self.ages.len() as u128),
            ),
            Measure::new(
                "missed_own_write",
                "the share of reads that missed the write that their client had just made",
                Reading::Share { part: missed, whole: all },
            ),
            Measure::new("staleness", "for stale reads, how long ago the missed write had been acknowledged", ages),
            Measure::new(
                "deleted_reads",
                "the share of reads that returned a value whose deletion had been acknowledged",
                share(deleted),
            ),
            Measure::new("siblings", "the share of reads that returned several concurrent values", share(several)),
        ]
    }
}
