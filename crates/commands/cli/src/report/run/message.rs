//! Makes the evidence of a failed program readable.

use seedstorm_base::ids::NodeNames;
use seedstorm_campaign::campaign::Finding;
use seedstorm_campaign::campaign::answer::{Answer, failure_title};
use seedstorm_model::anomaly::Anomaly;
use seedstorm_model::failure::FAILED_TEST;
use seedstorm_model::label::Label;
use seedstorm_model::property::Evidence;
use seedstorm_model::race::RaceView;

use super::anomaly;
use super::verdict::with_names;

/// What the evidence alone says about a failure.
pub fn of_evidence(property: &str, evidence: &Evidence, names: &NodeNames) -> Answer {
    let mut messages = with_names(evidence, names).values;
    // The last output of a test runner only repeats a part of these reasons.
    if evidence.get(FAILED_TEST).is_some_and(|test| test.contains(": ")) {
        messages.retain(|row| Label::of(row) != Some(Label::LastOutput));
    }
    let (title, race) = (failure_title(property, evidence).to_owned(), RaceView::of(evidence));
    let anomaly = Anomaly::of(evidence).map(|found| anomaly::view(&found, &|_| None));
    Answer { title, messages, race, anomaly, ..Answer::default() }
}

/// The stored answer of a finding, or else what its evidence says.
pub(crate) fn of_finding(finding: &Finding, names: &[String]) -> Answer {
    let bare = || of_evidence(finding.name(), &finding.cheapest.evidence, &NodeNames(names.to_vec()));
    finding.answer().cloned().unwrap_or_else(bare)
}

/// Makes the fault of a broken call its cause. The rule that has found it has already confirmed that.
pub fn take_fault_as_cause(answer: &mut Answer) {
    if let Some(place) = Label::Fault.position_in(&answer.messages) {
        answer.cause = answer.messages.remove(place).1;
    }
}
