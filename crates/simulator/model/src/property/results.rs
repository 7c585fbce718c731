//! What came of the evaluations of a run's properties.

use serde::{Deserialize, Serialize};

use super::{Evaluation, Evidence, GivenUp, Time, Violation};

/// The violations of one property in a run that went on after them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Counted {
    /// The first one.
    pub first: Violation,
    /// Number of evaluations that failed. One cause can fail many.
    pub times: u64,
    /// Whether the settings give this property up. Otherwise the run has failed.
    pub is_given_up: bool,
}

/// Counts the evaluations of a run, and stores the first violation of an enabled property.
#[derive(Clone, Debug, Default)]
pub struct PropertyResults {
    now: Time,
    evaluations: Vec<u64>,
    unknown: Vec<u64>,
    enabled: Vec<bool>,
    /// If violations are only counted: what the settings give up.
    given_up: Option<Vec<GivenUp>>,
    counted: Vec<Counted>,
    /// The first violation.
    pub violation: Option<Violation>,
}

impl PropertyResults {
    /// Makes an empty result for each property; `enabled` says which of them are enabled.
    #[must_use]
    pub fn new(enabled: Vec<bool>) -> Self {
        let none = || vec![0; enabled.len()];
        Self { evaluations: none(), unknown: none(), enabled, ..Self::default() }
    }

    /// Enables the `n`-th property.
    pub fn enable(&mut self, n: usize) {
        self.enabled[n] = true;
    }

    /// Whether the `n`-th property is enabled.
    #[must_use]
    #[inline]
    pub fn is_enabled(&self, n: usize) -> bool {
        self.enabled[n]
    }

    /// From now on, violations are counted, and are not stored as the [first one](Self::violation).
    pub fn count_violations(&mut self, given_up: &[GivenUp]) {
        self.given_up = Some(given_up.to_vec());
    }

    /// Whether [such a loss](Self::note_data_loss) would give up further properties.
    #[must_use]
    pub fn would_give_up_more(&self, lost_disk: bool) -> bool {
        let mut all = self.given_up.iter().flatten();
        all.any(|it| !it.after_data_loss.is_empty() || lost_disk && !it.after_disk_loss.is_empty())
    }

    /// A crash has taken data from a disk, or the whole disk.
    pub fn note_data_loss(&mut self, lost_disk: bool) {
        for it in self.given_up.iter_mut().flatten() {
            it.properties.append(&mut it.after_data_loss);
            if lost_disk {
                it.properties.append(&mut it.after_disk_loss);
            }
        }
    }

    /// Whether violations of this property are counted, and fail no run.
    #[must_use]
    pub fn is_given_up(&self, name: &str) -> bool {
        self.given_up.iter().flatten().any(|it| it.properties.contains(&name))
    }

    /// The violations that were counted, in the order in which they were found.
    #[must_use]
    pub fn counted(&self) -> &[Counted] {
        &self.counted
    }

    /// The violation that fails the run: the stored one, or the first counted one that was not given up.
    #[must_use]
    pub fn failure(&self) -> Option<&Violation> {
        let counted = || self.counted.iter().find(|counted| !counted.is_given_up).map(|counted| &counted.first);
        self.violation.as_ref().or_else(counted)
    }

    /// The run ends. Stores its [failure](Self::failure).
    pub fn conclude(&mut self) {
        self.violation = self.failure().cloned();
    }

    /// Sets the time that is recorded for the next violation.
    #[inline]
    pub fn set_now(&mut self, now: Time) {
        self.now = now;
    }

    /// How often each property was evaluated non-vacuously.
    #[must_use]
    pub fn evaluations(&self) -> &[u64] {
        &self.evaluations
    }

    /// How often the evaluation of each property would have taken too long.
    #[must_use]
    pub fn unknown(&self) -> &[u64] {
        &self.unknown
    }

    /// Counts an evaluation of the `n`-th property whose result is stored elsewhere.
    pub fn count_evaluation(&mut self, n: usize) {
        self.evaluations[n] += 1;
    }

    /// Records an evaluation of the `n`-th property.
    #[inline(always)]
    pub fn record(&mut self, n: usize, name: &'static str, evaluation: Evaluation) {
        match evaluation {
            Evaluation::Skip => {}
            Evaluation::Held => self.evaluations[n] += 1,
            Evaluation::Unknown => self.unknown[n] += 1,
            Evaluation::Broken(evidence) => self.record_violation(n, name, evidence),
        }
    }

    #[cold]
    #[expect(clippy::boxed_local, reason = "otherwise each caller has code to empty the box")]
    fn record_violation(&mut self, n: usize, name: &'static str, evidence: Box<Evidence>) {
        if !self.enabled[n] {
            return;
        }
        self.evaluations[n] += 1;
        if let Some(counted) = self.counted.iter_mut().find(|counted| counted.first.property == name) {
            counted.times += 1;
            return;
        }
        let violation = Violation { property: name.to_owned(), at: self.now, evidence: *evidence };
        if self.given_up.is_some() {
            return self.counted.push(Counted { first: violation, times: 1, is_given_up: self.is_given_up(name) });
        }
        self.violation.get_or_insert(violation);
    }
}
