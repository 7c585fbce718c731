//! Groups failing runs: runs with the same identity form one finding.

use std::cmp::Ordering;
use std::fmt;

use serde::{Deserialize, Serialize};

use super::answer::{Answer, failure_title};
use super::run::{SeedResult, SeedVerdict};
use seedstorm_base::digits::one_or_many;
use seedstorm_base::rng::{Digest, Seed};
use seedstorm_base::time::{Span, Time};
use seedstorm_kernel::runner::TightTimeout;
use seedstorm_kernel::sim::{Failure, FailureIdentity, FailureKind};
use seedstorm_model::explain::Explanation;
use seedstorm_model::failure::FailureCause;
use seedstorm_model::label::Label;
use seedstorm_model::property::Evidence;

/// The signature of a failure: what went wrong, without details of a single run.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FailureSignature {
    /// The kind of failure.
    pub fault: FailureKind,
    /// The violated property, or the name of what happened instead, such as a panic.
    pub property: String,
    /// The kind of evidence.
    pub kind: String,
    /// The names of the values in the evidence.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub names: Vec<String>,
}

/// All failing runs of a campaign with the same [identity](Finding::identity).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Finding {
    /// The signature of the first run.
    #[serde(flatten)]
    pub shape: FailureSignature,
    /// Number of seeds.
    pub count: u64,
    /// Number of branches of the guided search.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub branches: u64,
    /// The run with the lowest seed, or the first branch if no seed has failed.
    pub first: FailingRun,
    /// The run with the fewest events, or in a suite with the shortest delays; among equals, the one with the
    /// lowest seed.
    pub cheapest: FailingRun,
    /// The lowest seeds of its runs, at most a hundred, each with its reason.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub failing_seeds: Vec<FailingSeed>,
    /// The files that were saved for the cheapest run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kept: Option<Artifacts>,
}

/// A seed that fails, and why.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FailingSeed {
    /// The seed.
    pub seed: Seed,
    /// The beginning of its evidence.
    pub reason: String,
}

/// Maximum number of seeds that a finding lists, and of characters in the reason of each.
const MOST_SEEDS: usize = 100;
const LONGEST_REASON: usize = 400;

impl FailingSeed {
    fn new(seed: Seed, evidence: &Evidence) -> Self {
        let reason = match evidence.details().collect::<Vec<_>>().as_slice() {
            [] => evidence.kind.clone(),
            [only] if matches!(Label::of(only), Some(Label::Why | Label::Reason)) => only.1.clone(),
            values => values.iter().map(|(name, text)| format!("{name} {text}")).collect::<Vec<_>>().join(", "),
        };
        Self { seed, reason: reason.chars().take(LONGEST_REASON).collect() }
    }
}

/// The files that were saved for a finding.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Artifacts {
    /// The reproducer of the cheapest run.
    pub reproducer: String,
    /// The command that replays it.
    pub replay: String,
    /// The report page of the run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub report: Option<String>,
    /// The shrunk scenario.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shrunk: Option<String>,
    /// The report of the shrunk scenario's run, for programs and services.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shrunk_report: Option<String>,
    /// The protocol's explanation of the violation in the cheapest run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub explanation: Option<Explanation>,
    /// A timeout that is too short for the network, and that can explain the failure.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tight_timeout: Option<TightTimeout>,
    /// The short story of the shrunk scenario's run, or else of the cheapest one, as lines of text.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub story: Vec<String>,
    /// The cause of that run's failure, and how it differs from a passing run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub diagnosis: Option<Answer>,
    /// For programs without that diagnosis: the last faults of the plan before the violation, each with its time.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub last_faults: Vec<String>,
    /// Why the run fails, in a sentence, or why it could not be shrunk.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub why: Option<String>,
    /// Under which file systems the violation was found, if a fault of the run can lose data of programs or services.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub file_systems: Option<String>,
    /// For a test of a suite: the least that makes it fail. The reproducer has only that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub disturbance: Option<Disturbance>,
    /// For a test that fails in every run without faults: the timing with which it passes, if it has a race.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub passes_if: Option<String>,
}

/// The least that was found to make a test fail. Lesser values come first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Disturbance {
    /// The test fails in every run without faults.
    AlwaysFails,
    /// It fails without any fault under some seeds.
    SeedOnly,
    /// It fails after delays of this total length.
    Delay(Span),
    /// It needs other faults than delays.
    Faults,
}

/// One failing run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FailingRun {
    /// Its seed. A branch has only its settings and the start of its run from that seed.
    pub seed: Seed,
    /// Its number, if it is a branch of the guided search.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub branch: Option<u64>,
    /// Number of events.
    pub events: u64,
    /// In a suite: the longest delay of a thread.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub delay: Option<Span>,
    /// Identifies everything that happened in the run.
    pub digest: Digest,
    /// Virtual time of the failure.
    pub at: Time,
    /// The evidence of the failure.
    pub evidence: Evidence,
}

impl FailingRun {
    /// Such as `seed 7` or `branch 12`.
    #[must_use]
    pub fn name(&self) -> String {
        self.branch.map_or_else(|| format!("seed {}", self.seed), |branch| format!("branch {branch}"))
    }
}

fn is_zero(count: &u64) -> bool {
    *count == 0
}

impl FailureSignature {
    /// Returns the signature of a failure.
    #[must_use]
    pub fn of(failure: &Failure) -> Self {
        let Failure { property, kind, evidence, .. } = failure;
        let names = evidence.details().map(|(name, _)| name.clone()).collect();
        Self { fault: *kind, property: property.clone(), kind: evidence.kind.clone(), names }
    }

    /// The signature without the names of nodes and clients. It does not tell the assertions of one test apart, as
    /// [`Finding::identity`] does.
    #[must_use]
    pub fn anonymous(&self) -> Self {
        let values = self.names.iter().map(|name| (name.clone(), String::new())).collect();
        match FailureCause::of(&Evidence { values, ..Evidence::new(&self.kind) }) {
            FailureCause::Other { kind, names } => Self { kind, names: names.into_iter().collect(), ..self.clone() },
            FailureCause::Exit { service, status, .. } => Self { kind: format!("{service} {status}"), ..self.clone() },
            _ => self.clone(),
        }
    }
}

impl Finding {
    /// What all of its runs have in common.
    #[must_use]
    pub fn identity(&self) -> FailureIdentity {
        let cause = FailureCause::of(&self.first.evidence);
        FailureIdentity { kind: self.shape.fault, property: self.shape.property.clone(), cause }
    }

    /// The answer for its saved run, if that run has been compared with a passing one.
    #[must_use]
    pub fn answer(&self) -> Option<&Answer> {
        self.kept.as_ref()?.diagnosis.as_ref()
    }

    /// Its name for people. Programs match [`name`](Self::name).
    #[must_use]
    pub fn title(&self) -> &str {
        self.answer().map_or_else(|| failure_title(self.name(), &self.cheapest.evidence), |answer| &answer.title)
    }

    /// The protocol's explanation of the cheapest run, if one was saved.
    #[must_use]
    pub fn explanation(&self) -> Option<&Explanation> {
        self.kept.as_ref()?.explanation.as_ref()
    }

    /// The least that makes this test fail, if that was searched for.
    #[must_use]
    pub fn disturbance(&self) -> Option<Disturbance> {
        self.kept.as_ref()?.disturbance
    }

    /// Sorts the findings of a suite: those that need least come first, and among equals the most frequent.
    pub fn sort_by_disturbance(findings: &mut [Self]) {
        findings.sort_by_key(|it| (it.disturbance().is_none(), it.disturbance(), std::cmp::Reverse(it.count)));
    }

    /// Returns the finding of a single run, if it failed.
    #[must_use]
    pub fn of(run: &SeedResult) -> Option<Self> {
        let SeedVerdict::Failed(failure) = &run.verdict else { return None };
        Some(Self::new(failure, run))
    }

    /// Returns the finding of a single run, if it violated the property that the scenario expects to be violated.
    #[must_use]
    pub fn expected(run: &SeedResult) -> Option<Self> {
        let SeedVerdict::AsExpected(failure) = &run.verdict else { return None };
        Some(Self::new(failure, run))
    }

    pub(super) fn new(failure: &Failure, run: &SeedResult) -> Self {
        let Failure { at, evidence, .. } = failure.clone();
        let failing_seeds = vec![FailingSeed::new(run.seed, &evidence)];
        let delay = run.suite.as_ref().map(|suite| suite.delay);
        let first =
            FailingRun { seed: run.seed, delay, branch: None, events: run.events, digest: run.digest, at, evidence };
        Self {
            shape: FailureSignature::of(failure),
            count: 1,
            branches: 0,
            cheapest: first.clone(),
            first,
            failing_seeds,
            kept: None,
        }
    }

    /// The same for a run that is the branch with this number.
    pub fn of_branch(mut self, number: u64) -> Self {
        (self.first.branch, self.cheapest.branch) = (Some(number), Some(number));
        Self { count: 0, branches: 1, failing_seeds: Vec::new(), ..self }
    }

    /// Adds other runs with the same identity.
    pub fn add(&mut self, other: Self) {
        let disturbances = other.disturbance().zip(self.disturbance());
        self.count += other.count;
        self.branches += other.branches;
        self.failing_seeds.extend(other.failing_seeds);
        self.failing_seeds.sort_by_key(|failing| failing.seed);
        self.failing_seeds.truncate(MOST_SEEDS);
        if (other.first.branch, other.first.seed) < (self.first.branch, self.first.seed) {
            (self.shape, self.first) = (other.shape, other.first);
        }
        let key = |run: &FailingRun| (run.delay, run.events, run.branch, run.seed);
        // One shard in which a test passes without faults shows that it does not always fail.
        let rank = |it: Disturbance| (it == Disturbance::AlwaysFails, it);
        let by_disturbance = disturbances.map_or(Ordering::Equal, |(others, own)| rank(others).cmp(&rank(own)));
        if by_disturbance.then(key(&other.cheapest).cmp(&key(&self.cheapest))).is_lt() {
            (self.cheapest, self.kept) = (other.cheapest, other.kept);
        }
    }

    /// Returns the violated property, or the name of what happened instead, such as a panic.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.shape.property
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let FailingRun { seed, at, evidence, .. } = &self.first;
        let seeds = one_or_many(self.count, "seed", "seeds");
        write!(f, "{} under {} {seeds}; first under {seed}, at {at}: {evidence}", self.name(), self.count)
    }
}

/// Merges findings into others, and sorts them by identity.
pub fn merge(into: &mut Vec<Finding>, more: Vec<Finding>) {
    if more.is_empty() {
        return;
    }
    // Stored results may have been grouped by another rule.
    for finding in std::mem::take(into).into_iter().chain(more) {
        match into.binary_search_by_key(&finding.identity(), Finding::identity) {
            Ok(place) => into[place].add(finding),
            Err(place) => into.insert(place, finding),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn finding(seed: u64, kind: &str, names: &[&str]) -> Finding {
        let [property, kind] = ["agreement", kind].map(str::to_owned);
        let evidence = names.iter().fold(Evidence::new(&kind), |evidence, name| evidence.value(name, 0));
        let names = names.iter().map(|&name| name.to_owned()).collect();
        let first = FailingRun {
            seed: Seed(seed),
            branch: None,
            delay: None,
            events: 1,
            digest: Digest::default(),
            at: Time::ZERO,
            evidence,
        };
        let shape = FailureSignature { fault: FailureKind::Safety, property, kind, names };
        Finding { shape, count: 1, branches: 0, cheapest: first.clone(), first, failing_seeds: Vec::new(), kept: None }
    }

    #[test]
    fn names_of_nodes_make_no_other_finding() {
        let mut all = vec![finding(5, "n1 and n2 differ", &["n1", "n2"])];
        let more = [
            finding(2, "n0 and n13 differ", &["n0", "n13", "n4"]),
            finding(3, "n0 and n1 differ", &["n0", "term"]),
            finding(6, "node 3 lacks {n0-n2 n4}", &["log_n1"]),
            finding(7, "node 1 lacks {n2}", &["log_n0"]),
            finding(8, "phase 1 fails", &[]),
            finding(9, "phase 2 fails", &[]),
            finding(10, "term < commit", &[]),
            finding(11, "term > commit", &[]),
            finding(1, "c0 and n1 differ", &["n0"]),
        ];
        merge(&mut all, more.into());
        let counts: Vec<(u64, u64)> = all.iter().map(|finding| (finding.first.seed.0, finding.count)).collect();
        assert_eq!(counts, [(1, 1), (2, 2), (3, 1), (6, 2), (8, 1), (9, 1), (10, 1), (11, 1)]);
        assert_eq!(all[1].shape.kind, "n0 and n13 differ");
    }
}
