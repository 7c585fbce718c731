//! `lost_work`: a mutating request succeeds, its writes normally all happen in the background, and now none does.

use super::Objection;
use crate::comparison::Comparison;
use crate::experiment::FULL_FREEZE;
use crate::results::Rule;

pub(super) fn check(run: Comparison<'_>) -> Option<Objection> {
    let expected = run.expected_writes();
    let is_in_background = !expected.is_empty() && expected.iter().all(|write| write.is_background);
    // Any other write, such as a row in a table of failed jobs, shows that the work is not forgotten.
    let is_lost = !run.has_written() && run.experiment.freeze >= FULL_FREEZE;
    (run.claims_success() && is_in_background && is_lost).then(|| {
        Objection::new(Rule::LostWork, run, "a request is accepted, but its work is never done")
            .answer(run)
            .statements("missing", &run.missing_writes())
            .waited(run)
    })
}
