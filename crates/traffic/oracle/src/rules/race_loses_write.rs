//! `race_loses_write`: two equal requests get the same answers at the same time as in sequence, with fewer INSERTs.

use super::Objection;
use crate::comparison::Comparison;
use crate::results::Rule;

pub(super) fn check(run: Comparison<'_>) -> Option<Objection> {
    let (together, in_sequence) = (run.pair()?, run.usual.in_sequence?);
    (together.answers == in_sequence.answers && together.inserts < in_sequence.inserts).then(|| {
        Objection::new(Rule::RaceLosesWrite, run, "two equal requests insert less together than in turn")
            .line("together", together.describe())
            .line("in turn", in_sequence.describe())
    })
}
