//! The result of the rehearsal, in which each node of a store is cut off once, always from the same healthy state.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use seedstorm_base::ids::NodeId;
use seedstorm_base::time::Span;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::answers::{Answers, Sample};
use super::forms::Answer;
use super::leader::{LeaderRule, Sighting};

/// How long a cut lasts at least.
pub const SHORTEST_CUT: Span = Span::secs(5);
/// How long any store may take to serve again after the faults.
pub const SHORTEST_RECOVERY: Span = Span::secs(30);

/// What clients have seen when they sent each kind of request to each server of a healthy store.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Survey {
    /// The answers.
    pub samples: Vec<Sample>,
    /// The answers to a write, a read and a read of an unwritten key, as messages show them.
    pub examples: [String; 3],
    /// The names of the servers that have acknowledged a write.
    pub writers: BTreeSet<String>,
    /// The names of those that have returned a value, or redirected to one.
    pub readers: BTreeSet<String>,
    /// Whether all servers have done that.
    pub all_read: bool,
    /// Whether calls go where a driver chooses. Nothing is then known about readers, and only some writers are.
    pub chooses_server: bool,
    /// Two servers that acknowledge writes, and never get those of each other.
    pub unconnected: Option<[String; 2]>,
    /// The requests and answers of a large write that could not be read back.
    pub refusal_of_large_value: Option<String>,
    /// Whether that write was acknowledged all the same.
    pub loses_large_values: bool,
    /// The servers whose local copies have all writes, if the clients can read those.
    pub copies: BTreeSet<String>,
    /// The longest time that a successful request has taken.
    pub slowest: Span,
    /// Whether each server has kept several HTTP connections open, and has gone on serving.
    pub supports_keep_alive: bool,
    /// What is known about the transactions of a database.
    pub transactions: Option<TransactionSurvey>,
    /// Whether the clients share one queue, lock or counter. They then read nothing back from single servers.
    pub has_one_object: bool,
    /// Whether that is a lock.
    pub has_lock: bool,
}

/// What a transaction on each server of a database has shown.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct TransactionSurvey {
    /// The servers that have refused the isolation level, as a standby may, each with its error.
    pub refusals: BTreeMap<String, String>,
}

/// What a run of the rehearsal without a load does, mostly to the membership of a server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StepKind {
    /// It is removed, wiped and added again.
    Replace,
    /// Its removal is tried while no server reaches another, so that must fail.
    RemoveInVain,
    /// It is cut off and wiped, to see whether its start line then founds a store of its own.
    Wipe,
    /// The store gets a value of 2 kB. It need not take that, and if it crashes, no other run is affected.
    WriteLarger,
}

/// Such a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Step {
    /// What happens.
    pub kind: StepKind,
    /// The server to which it happens.
    pub node: NodeId,
    /// How long after the boot that happens.
    pub delay: Span,
    /// How long the change may take, or the wiped server to settle.
    pub limit: Span,
}

/// What the clients have seen in a run of the rehearsal, or in the trial run.
#[derive(Clone, Debug, Default)]
pub struct StepReport {
    /// Whether the cut has begun.
    pub has_cut: bool,
    /// How the other servers came to serve, if they did.
    pub served: Option<Probe>,
    /// The survey after the cut, or that of the warm-up.
    pub survey: Option<Survey>,
    /// Whether an acknowledged write of the cut was missing after it.
    pub has_lost_writes: bool,
    /// Whether the cut-off server has left a read unanswered.
    pub hangs: bool,
    /// Whom each rule has taken for the leader.
    pub sightings: BTreeMap<LeaderRule, Sighting>,
    /// Whether the wiped server has served by itself, once that is known.
    pub is_alone: Option<bool>,
    /// Whether the store has taken a value of 2 kB.
    pub takes_larger_values: bool,
    /// The answers whose meaning the clients have taken from the learned forms.
    pub answers: Vec<Answer>,
}

/// How the other servers came to serve while one was cut off.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Probe {
    /// The time from the cut until they did.
    pub after: Span,
    /// Whether they had to take over, because they refused at first, or only that server had accepted writes.
    pub is_failover: bool,
}

/// What has happened while one node was cut off.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Cut {
    /// The name of the node.
    pub node: String,
    /// Whether it is a coordinator or a proxy, which the store may need for its service.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_auxiliary: bool,
    /// Whether the run has violated a property.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_failed: bool,
    /// How long after the boot the cut began.
    pub delay: Span,
    /// How long the others were given.
    pub limit: Span,
    /// How they came to serve, if they did.
    pub served: Option<Probe>,
    /// What has gone wrong, if anything.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub harm: Option<Harm>,
    /// The servers that answered reads before the cut, and did not after it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub absent: Vec<String>,
    /// Whether the server has left a read unanswered, so that it is not known what it says once it gives up its peers.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub hangs: bool,
}

impl Cut {
    /// Whether the others were shown not to serve in the `promised` time.
    #[must_use]
    pub fn breaks(&self, promised: Option<Span>) -> bool {
        let is_late = |time| self.served.map_or(self.limit >= time, |it| it.after > time);
        !self.is_auxiliary && promised.is_some_and(is_late)
    }
}

/// What a cut of the rehearsal has led to, although a correct store survives it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Harm {
    /// The run has ended early, as when a node exits or crashes.
    NodeFailed,
    /// Nothing was served after the cut.
    NoRecovery,
    /// An acknowledged write was missing after it.
    LostWrite,
    /// Some servers were [absent](Cut::absent) after it.
    NodeAbsent,
    /// The results of the clients were impossible.
    WrongResult,
}

/// What a store has done under load without any fault.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Calm {
    /// How often its leader has changed.
    pub elections: u64,
    /// How often a server has replaced or truncated a file.
    pub rewrites: u64,
}

/// What is known about a store before its test.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Rehearsal {
    /// What its answers mean.
    pub answers: Answers,
    /// The examples of the first [`Survey`].
    pub examples: [String; 3],
    /// The servers that have acknowledged writes before any cut.
    pub writers: BTreeSet<String>,
    /// The servers that have returned a value in any survey.
    pub readers: BTreeSet<String>,
    /// The servers that have returned a value in the first survey.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub first_readers: BTreeSet<String>,
    /// Whether all servers have returned values in every survey.
    pub all_read: bool,
    /// As in the first [`Survey`].
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub chooses_server: bool,
    /// The servers that have never served, although several others have at one time.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub idle: Vec<String>,
    /// As in the first [`Survey`].
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unconnected: Option<[String; 2]>,
    /// As in the first [`Survey`]. Clients then write only small values.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub refusal_of_large_value: Option<String>,
    /// As in the first [`Survey`].
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub loses_large_values: bool,
    /// Whether a write of twice that size could be read back, if that was tried.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub takes_larger_values: Option<bool>,
    /// As in the first [`Survey`].
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub copies: BTreeSet<String>,
    /// The longest time that a successful request has taken before any cut.
    pub slowest: Span,
    /// Whether clients may reuse their HTTP connections, as a [`Survey`] has shown.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub supports_keep_alive: bool,
    /// The most system calls that one machine has made in the trial run.
    pub boot_calls: u64,
    /// The workload of the cuts, if they are the first seeds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub load: Option<Map<String, Value>>,
    /// Whether the store has failed under that load without any fault.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub fails_without_faults: bool,
    /// What it has done in that run, if there was one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub calm: Option<Calm>,
    /// Whether it has failed in the run that restarts its only node.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub fails_after_restart: bool,
    /// The cut of each node. A single node has none.
    pub cuts: Vec<Cut>,
    /// The nodes without a client port whose answers a proxy has passed on.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub behind_proxy: BTreeSet<String>,
    /// How the leader is recognised, if there is one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub leader: Option<LeaderRule>,
    /// The server that was removed and added again.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replaced: Option<String>,
    /// The servers that are never removed, because their start lines may found a new store on an empty disk.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub founders: Vec<String>,
    /// Stored files may have this field. It has no effect.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub supports_one_processor: bool,
    /// As in the first [`Survey`].
    #[serde(skip_serializing_if = "Option::is_none")]
    pub transactions: Option<TransactionSurvey>,
    /// As in the first [`Survey`].
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_one_object: bool,
    /// As in the first [`Survey`].
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_lock: bool,
    /// Whether all servers may lose power together.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub may_lose_power: bool,
}

impl Rehearsal {
    /// What the first survey of a store has shown.
    #[must_use]
    pub fn of(survey: &Survey) -> Self {
        let Survey { examples, writers, all_read, unconnected, refusal_of_large_value, slowest, .. } = survey.clone();
        let mut rehearsal =
            Self { examples, writers, all_read, unconnected, refusal_of_large_value, slowest, ..Self::default() };
        rehearsal.loses_large_values = survey.loses_large_values;
        rehearsal.copies.clone_from(&survey.copies);
        rehearsal.chooses_server = survey.chooses_server;
        rehearsal.transactions.clone_from(&survey.transactions);
        (rehearsal.has_one_object, rehearsal.has_lock) = (survey.has_one_object, survey.has_lock);
        rehearsal.first_readers.clone_from(&survey.readers);
        rehearsal.add(survey);
        rehearsal
    }

    /// What was known before the cuts, but with the answers of all. It is not known then that every server rejoins.
    #[must_use]
    pub fn before_cuts(&self) -> Self {
        let (all_read, idle, supports_keep_alive, cuts, behind_proxy, leader, replaced, founders) = Default::default();
        let readers = self.first_readers.clone();
        Self {
            readers,
            all_read,
            idle,
            supports_keep_alive,
            cuts,
            behind_proxy,
            leader,
            replaced,
            founders,
            ..self.clone()
        }
    }

    /// Whether the store paces the clients and the seeds. The files of version 0.8 have runs in which it did not.
    #[must_use]
    pub const fn is_paced(&self) -> bool {
        self.boot_calls > 0
    }

    /// Whether the start of a node costs much, and so probably does each seed. Real time must not decide that.
    #[must_use]
    pub const fn is_costly(&self) -> bool {
        const CALLS_OF_CHEAP_BOOT: u64 = 10_000;
        self.boot_calls >= CALLS_OF_CHEAP_BOOT
    }

    /// The cuts of the nodes that the store should be able to do without.
    pub fn cuts_of_servers(&self) -> impl Iterator<Item = &Cut> + Clone {
        self.cuts.iter().filter(|cut| !cut.is_auxiliary)
    }

    /// Adds a later survey.
    pub fn add(&mut self, survey: &Survey) {
        self.answers.add(&survey.samples);
        self.readers.extend(survey.readers.iter().cloned());
        self.all_read &= survey.all_read;
        self.supports_keep_alive |= survey.supports_keep_alive;
    }

    /// The time of the slowest failover, if there was one.
    #[must_use]
    pub fn failover_time(&self) -> Option<Span> {
        self.cuts_of_servers().filter_map(|cut| cut.served).filter(|it| it.is_failover).map(|it| it.after).max()
    }

    /// How long the store may take to serve again: 30 seconds, or twice the failover time.
    #[must_use]
    pub fn recovery_time(&self) -> Span {
        self.failover_time().unwrap_or_default().times(2).max(SHORTEST_RECOVERY)
    }

    /// Whether the store has served without any one of its servers.
    #[must_use]
    pub fn serves_without_each(&self) -> bool {
        self.cuts_of_servers().next().is_some() && self.cuts_of_servers().all(|cut| cut.served.is_some())
    }

    /// The servers without which nothing was served. It is empty if a longer cut has shown a slow failover.
    #[must_use]
    pub fn indispensable(&self) -> Vec<&str> {
        let longest = self.cuts_of_servers().map(|cut| cut.limit).max();
        let unserved = || self.cuts_of_servers().filter(|cut| cut.served.is_none());
        let is_certain = unserved().any(|cut| Some(cut.limit) == longest);
        unserved().filter(|_| is_certain).map(|cut| cut.node.as_str()).collect()
    }

    /// The cuts, those first that most likely show a bug. With a `promised` failover time, that is one which breaks it.
    #[must_use]
    pub fn worst_cuts(&self, promised: Option<Span>) -> Vec<&Cut> {
        let mut cuts: Vec<&Cut> = self.cuts.iter().collect();
        cuts.sort_by_key(|cut| {
            let is_only_writer = self.writers.iter().eq([&cut.node]);
            let failover = cut.served.filter(|it| it.is_failover).map(|it| it.after);
            let is_bad = (cut.has_failed, cut.breaks(promised), cut.harm.is_some());
            Reverse((is_bad, !cut.is_auxiliary, is_only_writer, failover, cut.served.is_none(), cut.hangs))
        });
        cuts
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Cuts of `a`, `b` and `c`, each with its limit and the seconds until a failover, or 0 without an interruption.
    fn rehearsal(cuts: [(u64, Option<u64>); 3]) -> Rehearsal {
        let cut = |(node, (limit, after)): (&str, (u64, Option<u64>))| Cut {
            node: node.to_owned(),
            limit: Span::secs(limit),
            served: after.map(|after| Probe { after: Span::secs(after), is_failover: after > 0 }),
            ..Cut::default()
        };
        Rehearsal { cuts: ["a", "b", "c"].into_iter().zip(cuts).map(cut).collect(), ..Rehearsal::default() }
    }

    #[test]
    fn the_worst_cut_breaks_a_promise_or_is_fatal_or_hits_the_only_writer_or_is_the_slowest() {
        let mut known = rehearsal([(5, Some(0)), (5, Some(2)), (90, None)]);
        let worst = |known: &Rehearsal, promised| known.worst_cuts(promised)[0].node.clone();
        assert_eq!([None, Some(Span::secs(9))].map(|promised| worst(&known, promised)), ["b", "c"]);
        known.writers.insert("a".to_owned());
        assert_eq!(worst(&known, None), "a");
        known.cuts[2].harm = Some(Harm::LostWrite);
        assert_eq!(worst(&known, None), "c");
    }

    #[test]
    fn a_slow_failover_excuses_the_short_cuts_and_prolongs_the_recovery() {
        let slow = rehearsal([(90, Some(31)), (5, None), (5, Some(0))]);
        assert!(slow.indispensable().is_empty() && !slow.serves_without_each());
        assert_eq!(slow.recovery_time(), Span::secs(62));
        assert_eq!(rehearsal([(90, None), (5, None), (5, Some(0))]).indispensable(), ["a", "b"]);
    }
}
