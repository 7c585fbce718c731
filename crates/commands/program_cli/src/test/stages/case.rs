//! The cases of a suite, which need more than those of other scenarios.

use seedstorm_campaign::campaign::Finding;
use seedstorm_cli::pipeline::case::Case;
use seedstorm_cli::pipeline::inspector::KnownCause;

/// What has failed.
pub(super) enum Kind {
    /// A run as a whole, such as by a panic.
    Run,
    /// A test, in the runs of this finding.
    Test(Box<Finding>),
    /// A run with a broken call, or with two requests at once.
    Call { is_race: bool },
}

pub(super) struct SuiteCase {
    pub(super) kind: Kind,
    pub(super) run: Case,
    /// Whether it has failed more than once.
    pub(super) is_repeated: bool,
    /// What other runs have shown, if it fails in every run without faults.
    pub(super) known: Option<KnownCause>,
}

impl SuiteCase {
    pub(super) fn of_seeds(run: Case, finding: &Finding) -> Self {
        // Only the runs of a suite have a longest delay.
        let kind = if finding.cheapest.delay.is_some() { Kind::Test(Box::new(finding.clone())) } else { Kind::Run };
        Self { kind, run, is_repeated: false, known: None }
    }

    pub(super) fn of_call(run: Case, is_race: bool) -> Self {
        Self { kind: Kind::Call { is_race }, run, is_repeated: true, known: None }
    }

    /// The finding of a failed test.
    pub(super) fn test(&self) -> Option<&Finding> {
        if let Kind::Test(finding) = &self.kind { Some(finding) } else { None }
    }

    /// Whether it is a failed test whose least disturbance is not known yet.
    pub(super) fn is_reducible(&self) -> bool {
        self.test().is_some() && self.run.kept.disturbance.is_none()
    }
}
