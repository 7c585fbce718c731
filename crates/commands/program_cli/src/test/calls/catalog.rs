//! Keeps the recordings and the attempts for which the planner has only ids, and describes them to it.

use std::collections::{BTreeMap, VecDeque};
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex};

use seedstorm_base::rng::content_hash;
use seedstorm_oracle::attempts::Attempt;
use seedstorm_oracle::history::{Key, Seen};
use seedstorm_oracle::results::CallResults;

use super::runs::{Finished, Runs};
use super::walk::Recorded;
use super::work::{Kind, Plan, Planned};

/// A recording with what the attempts that it judges share.
pub(super) struct Recording<'a> {
    pub(super) runs: Runs<'a>,
    pub(super) recorded: Recorded,
    /// The latest runs of scripts without a fault.
    pub(super) controls: Mutex<VecDeque<Arc<Finished>>>,
    pub(super) has_checked_dead_link: AtomicBool,
}

#[derive(Default)]
pub(super) struct Catalog<'a> {
    /// The latest recording with the usual settings, and perhaps a better one with others.
    recordings: Vec<Arc<Recording<'a>>>,
    /// Each attempt, with the place of its recording.
    attempts: BTreeMap<u64, (Arc<Attempt>, usize)>,
}

fn kind_of(attempt: &Attempt) -> Kind {
    if attempt.is_pair() {
        if attempt.is_first_of_route() { Kind::FirstPair } else { Kind::Pair }
    } else if attempt.is_optional() {
        Kind::Optional
    } else if attempt.is_first_of_route() {
        Kind::First
    } else {
        Kind::Further
    }
}

impl<'a> Catalog<'a> {
    /// Adds a recording, which replaces a shorter one with the same settings.
    pub(super) fn add_recording(&mut self, runs: &Runs<'a>, recorded: Recorded) {
        self.recordings.pop_if(|last| last.runs.stepping == runs.stepping);
        let (controls, has_checked_dead_link) = Default::default();
        self.recordings.push(Arc::new(Recording { runs: runs.clone(), recorded, controls, has_checked_dead_link }));
    }

    /// Lets the last part stand for the whole suite, if the rest cannot be recorded.
    pub(super) fn end_with_last_part(&mut self) {
        if let Some(last) = self.recordings.last().cloned() {
            self.add_recording(&last.runs, Recorded { is_whole: true, ..last.recorded.clone() });
        }
    }

    /// Adds attempts of the latest recording, and returns them as a plan.
    pub(super) fn plan(&mut self, attempts: Vec<Attempt>, results: CallResults, (shard, shards): (u64, u64)) -> Plan {
        let place = self.recordings.len() - 1;
        let Recorded { reference, is_whole, .. } = &self.recordings[place].recorded;
        let (renamed, seen) = (reference.renamed_routes(), Some(Seen::of(reference)));
        let mut plan = Plan { is_whole: *is_whole, attempts: Vec::new(), results, renamed, seen };
        for attempt in attempts {
            let (id, key) = (content_hash(&(attempt.id(), place)), Key::of(reference, &attempt));
            let (kind, is_own) = (kind_of(&attempt), attempt.shard(shards) == shard);
            plan.attempts.push(Planned { id, step: attempt.step, place: attempt.place, kind, key, is_own });
            self.attempts.insert(id, (Arc::new(attempt), place));
        }
        plan
    }

    /// An attempt, with the longest recording that has its step.
    pub(super) fn get(&self, id: u64) -> (Arc<Attempt>, Arc<Recording<'a>>) {
        let (attempt, place) = &self.attempts[&id];
        (Arc::clone(attempt), Arc::clone(&self.recordings[*place]))
    }
}
