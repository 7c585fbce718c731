//! What an enumeration of calls has found, and what it has covered.

mod finding;
mod gap;
mod judgement;

use serde::{Deserialize, Serialize};

pub use finding::{CallFinding, Race};
pub use gap::Gap;
pub use judgement::{Unjudged, WriteRoute};

/// A rule that judges a run with a broken call. Reports list findings in this order.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Rule {
    /// A request is answered with its usual success, and a test or a GET then shows that its effect is wrong.
    #[default]
    FalseSuccess,
    /// A request is accepted, and none of its background writes ever happens.
    LostWork,
    /// A test keeps failing until the calling services are restarted.
    NoRecovery,
    /// One request takes effect twice.
    DoubleWrite,
    /// Two equal requests both succeed at the same time, although only one does in sequence.
    RequestRace,
    /// Two requests run at the same time, and their result is that of neither order.
    LostUpdate,
    /// After a request has failed halfway, sending it again does not work, or applies a change twice.
    StuckRetry,
    /// An assertion in a program fails, or a program crashes or loops for ever.
    ProgramFailure,
    /// A service exits.
    ServiceExit,
    /// A service repeats a POST, which gives another identifier but does not say that it has created something.
    RepeatedPost,
    /// A request is never answered, although its dependencies are back.
    NoAnswer,
    /// The client is blamed for a failure of a dependency.
    WrongStatus,
    /// Two equal requests get their usual statuses at the same time, but insert less.
    RaceLosesWrite,
    /// A request fails only if another one runs at the same time.
    RaceError,
    /// A race or a retry gives an unusual result, but the difference is usually harmless.
    MinorDifference,
    /// Only some writes of a request are committed.
    PartialWrite,
}

impl Rule {
    /// All rules.
    pub const ALL: [Self; 16] = [
        Self::FalseSuccess,
        Self::LostWork,
        Self::NoRecovery,
        Self::DoubleWrite,
        Self::RequestRace,
        Self::LostUpdate,
        Self::StuckRetry,
        Self::ProgramFailure,
        Self::ServiceExit,
        Self::RepeatedPost,
        Self::NoAnswer,
        Self::WrongStatus,
        Self::RaceLosesWrite,
        Self::RaceError,
        Self::MinorDifference,
        Self::PartialWrite,
    ];

    /// Its name in reports and under `accept`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::FalseSuccess => "false_success",
            Self::LostWork => "lost_work",
            Self::NoRecovery => "no_recovery",
            Self::DoubleWrite => "double_write",
            Self::RequestRace => "request_race",
            Self::LostUpdate => "lost_update",
            Self::StuckRetry => "stuck_retry",
            Self::ProgramFailure => "program_failure",
            Self::ServiceExit => "service_exit",
            Self::RepeatedPost => "repeated_post",
            Self::NoAnswer => "no_answer",
            Self::WrongStatus => "wrong_status",
            Self::RaceLosesWrite => "race_loses_write",
            Self::RaceError => "race_error",
            Self::MinorDifference => "minor_difference",
            Self::PartialWrite => "partial_write",
        }
    }

    /// The older rules that report the same defects. A team that has accepted one on a route need not do so again.
    const fn forerunners(self) -> &'static [Self] {
        match self {
            Self::LostUpdate => &[Self::RequestRace, Self::RaceLosesWrite],
            Self::StuckRetry => &[Self::PartialWrite, Self::DoubleWrite, Self::NoRecovery],
            Self::MinorDifference => &[Self::RequestRace, Self::LostUpdate, Self::StuckRetry],
            Self::RepeatedPost => &[Self::DoubleWrite, Self::FalseSuccess],
            _ => &[],
        }
    }

    /// Whether its findings leave the exit code as it is.
    #[must_use]
    pub fn is_warning(self) -> bool {
        self >= Self::ServiceExit
    }

    /// Whether the terminal shows only one line for its findings.
    #[must_use]
    pub fn is_brief(self) -> bool {
        self > Self::NoAnswer
    }

    /// Whether that line only names their routes. An application without transactions has a partial write in every
    /// route, and most of them are harmless.
    #[must_use]
    pub fn is_noisy(self) -> bool {
        self == Self::PartialWrite
    }
}

/// What is done to a call in one attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Injection {
    /// The callee is unreachable.
    Outage,
    /// The call is executed, and its reply is lost.
    LostReply,
    /// The request of the test is sent again while the call is held.
    Duplicate,
    /// The call is acknowledged and dropped.
    Silence,
    /// The caller is killed before it reads the reply.
    Kill,
    /// Many outages follow each other, to find leaks.
    RepeatedOutage,
    /// The callee looks like a stopped container, whose name does not resolve.
    Stop,
    /// The call is held while another request of the tests runs.
    Overtake,
    /// The call is late, and nothing fails.
    Delay,
    /// The callee's replicas get its changes late.
    LateReplica,
    /// The caller gets its stop signal before its next call.
    Terminate,
    /// The connection is reset before the call arrives, and a new one works at once.
    Reset,
}

impl Injection {
    /// Whether it suits a server on the machine of the tests.
    pub(crate) fn needs_no_freeze(self) -> bool {
        matches!(self, Self::Outage | Self::Reset | Self::LostReply | Self::Duplicate | Self::Overtake)
    }

    pub(crate) fn only_delays(self) -> bool {
        matches!(self, Self::Overtake | Self::Delay | Self::LateReplica)
    }

    /// Its name in reports.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Outage => "outage",
            Self::LostReply => "lost reply",
            Self::Duplicate => "duplicate",
            Self::Silence => "silence",
            Self::Kill => "kill",
            Self::RepeatedOutage => "repeated outages",
            Self::Stop => "stopped container",
            Self::Overtake => "another request",
            Self::Delay => "slow call",
            Self::LateReplica => "late replica",
            Self::Terminate => "deployment",
            Self::Reset => "reset",
        }
    }
}

/// How an attempt has ended. The worst result is last.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AttemptEnd {
    /// The time ran out, or it belongs to another shard.
    #[default]
    NotTried,
    /// It was tried, but could not be judged. A [`Gap`] says why.
    Inconclusive,
    /// The request got its usual answer, and the tests passed.
    Recovered,
    /// The request or a test failed, and no rule objects.
    FailedCleanly,
    /// It has given a warning.
    Warned,
    /// It has given a violation.
    Violated,
}

/// One fault at one point.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AttemptResult {
    /// The fault.
    pub fault: Injection,
    /// Its result.
    pub end: AttemptEnd,
    /// How many tests have failed with an error that the fault excuses.
    pub excused: u32,
    /// Whether the last pass has yet to make it, or to repeat it without shortcuts. A pair that is left counts too.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub awaits_last_pass: bool,
    /// For a pair: why the effect of its first request was not compared.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub blind_spot: Option<Unjudged>,
}

impl AttemptResult {
    /// An attempt that has not been made.
    #[must_use]
    pub const fn new(fault: Injection) -> Self {
        Self { fault, end: AttemptEnd::NotTried, excused: 0, awaits_last_pass: false, blind_spot: None }
    }

    /// Whether it has not been made, and cannot wait for the last pass.
    #[must_use]
    pub fn is_missing(self) -> bool {
        self.end == AttemptEnd::NotTried && !self.awaits_last_pass
    }
}

/// A call that a route makes, with the faults that are tried there.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PointResult {
    /// The request of the test, such as `DELETE /carts/#`.
    pub route: String,
    /// Its answer without faults.
    pub status: String,
    /// The service that makes the call.
    pub caller: String,
    /// The service that gets it.
    pub callee: String,
    /// The call without its values.
    pub call: String,
    /// Whether it finds or changes nothing without faults.
    pub is_empty: bool,
    /// Whether its route may change data.
    #[serde(default)]
    pub is_write: bool,
    /// The attempts. A fault may be tried in several tests.
    pub attempts: Vec<AttemptResult>,
}

/// The results of an enumeration, or of one shard of it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CallResults {
    /// Whether the reference run has ended. Otherwise the points are those of its first requests, if any.
    pub has_reference: bool,
    /// The number of tests that have ended in that run.
    #[serde(default)]
    pub tests: u64,
    /// The number of tests that were left out, because earlier commands have shown that they add nothing.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub left_out_tests: u64,
    /// The points, in the same order in every shard.
    pub points: Vec<PointResult>,
    /// The findings, in the order of their identities.
    pub findings: Vec<CallFinding>,
    /// The violations that have passed their first control run, if the enumeration has ended before their confirmation.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unconfirmed: Vec<CallFinding>,
    /// The mutating routes after which no test reads anything.
    pub unread_routes: Vec<String>,
    /// The routes that are meant to change data, and whether their effects were compared.
    #[serde(default)]
    pub write_routes: Vec<WriteRoute>,
    /// What could not be checked, in order.
    pub gaps: Vec<Gap>,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
fn is_zero(count: &u64) -> bool {
    *count == 0
}

impl PointResult {
    /// What identifies it.
    #[must_use]
    pub fn key(&self) -> ([String; 5], bool) {
        ([&self.route, &self.status, &self.caller, &self.callee, &self.call].map(String::clone), self.is_empty)
    }

    /// Whether all of its attempts have been made, except for those of the last pass.
    #[must_use]
    pub fn is_tried(&self) -> bool {
        !self.attempts.iter().any(|attempt| attempt.is_missing())
    }
}

impl CallResults {
    fn place_of(&self, finding: &CallFinding) -> Result<usize, usize> {
        self.findings.binary_search_by(|known| known.identity().cmp(&finding.identity()))
    }

    /// Whether [`add_finding`](Self::add_finding) would keep this finding.
    #[must_use]
    pub fn would_keep(&self, finding: &CallFinding) -> bool {
        self.place_of(finding).ok().is_none_or(|place| finding.precedence() < self.findings[place].precedence())
    }

    /// Whether it has an equal finding, confirmed or not.
    #[must_use]
    pub fn has_equal(&self, finding: &CallFinding) -> bool {
        self.findings.iter().chain(&self.unconfirmed).any(|known| known.identity() == finding.identity())
    }

    /// Adds a finding, unless an equal one is a better example. The result does not depend on the order of the calls.
    pub fn add_finding(&mut self, finding: CallFinding) {
        self.unconfirmed.retain(|known| known.identity() != finding.identity());
        match self.place_of(&finding) {
            Ok(place) if self.would_keep(&finding) => self.findings[place] = finding,
            Ok(_) => {}
            Err(place) => self.findings.insert(place, finding),
        }
    }

    /// Adds a gap, unless it is known.
    pub fn add_gap(&mut self, gap: Gap) {
        if let Err(place) = self.gaps.binary_search(&gap) {
            self.gaps.insert(place, gap);
        }
    }
}

#[cfg(test)]
mod tests {
    use seedstorm_base::json;

    use super::*;

    fn finding(rule: Rule, route: &str, variant: &str, rank: u32) -> CallFinding {
        CallFinding { rule, route: route.into(), variant: variant.into(), rank, ..CallFinding::default() }
    }

    /// The ranks of the findings that are kept. They must not depend on the order in which the findings are added.
    fn kept_ranks(findings: &[CallFinding]) -> Vec<u32> {
        let (mut forwards, mut backwards) = (CallResults::default(), CallResults::default());
        findings.iter().for_each(|finding| forwards.add_finding(finding.clone()));
        findings.iter().rev().for_each(|finding| backwards.add_finding(finding.clone()));
        assert_eq!(forwards, backwards);
        forwards.findings.iter().map(|finding| finding.rank).collect()
    }

    #[test]
    fn findings_are_ordered_by_rule_route_and_variant() {
        let findings = [
            finding(Rule::LostWork, "POST /a", "", 0),
            finding(Rule::FalseSuccess, "POST /b", "y", 1),
            finding(Rule::FalseSuccess, "POST /a", "z", 2),
            finding(Rule::FalseSuccess, "POST /b", "x", 3),
        ];
        assert_eq!(kept_ranks(&findings), [2, 3, 1, 0]);
    }

    #[test]
    fn of_equal_findings_a_lasting_one_is_kept_or_else_the_first() {
        let ranked = |rank| finding(Rule::PartialWrite, "POST /a", "", rank);
        let lasting = |rank| CallFinding { is_lasting: true, ..ranked(rank) };
        assert_eq!(kept_ranks(&[ranked(5), ranked(2), ranked(7)]), [2]);
        assert_eq!(kept_ranks(&[ranked(2), lasting(9), lasting(8)]), [8]);
    }

    #[test]
    fn a_family_has_one_finding() {
        let push =
            |route, rank| CallFinding { family: Some("RPUSH".into()), ..finding(Rule::DoubleWrite, route, "", rank) };
        assert_eq!(kept_ranks(&[push("RPUSH mail", 2), push("RPUSH print", 1)]), [1]);
    }

    #[test]
    fn a_known_finding_would_not_be_kept_again() {
        let (mut results, finding) = (CallResults::default(), finding(Rule::LostWork, "POST /a", "", 1));
        assert!(results.would_keep(&finding));
        results.add_finding(finding.clone());
        assert!(!results.would_keep(&finding));
    }

    #[test]
    fn gaps_are_ordered_and_distinct() {
        let mut results = CallResults::default();
        [Gap::LiveSession, Gap::NoCalls, Gap::LiveSession].into_iter().for_each(|gap| results.add_gap(gap));
        assert_eq!(results.gaps, [Gap::NoCalls, Gap::LiveSession]);
    }

    #[test]
    fn eight_rules_are_warnings() {
        let warnings: Vec<&str> = Rule::ALL.into_iter().filter(|rule| rule.is_warning()).map(Rule::name).collect();
        let expected = "service_exit repeated_post no_answer wrong_status race_loses_write race_error minor_difference \
                        partial_write";
        assert_eq!(warnings.join(" "), expected);
    }

    #[test]
    fn a_rule_has_the_same_name_in_reports_and_in_json() {
        assert!(Rule::ALL.is_sorted_by(|first, second| first < second));
        for rule in Rule::ALL {
            assert_eq!(json::to_value(&rule), rule.name());
        }
    }
}
