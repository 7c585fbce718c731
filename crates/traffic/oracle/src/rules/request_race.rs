//! `request_race`: two equal requests get more successes and commit more INSERTs at the same time than in sequence.

use seedstorm_wire::WriteKind;

use super::Objection;
use crate::comparison::Comparison;
use crate::results::Rule;

pub(super) fn check(run: Comparison<'_>) -> Option<Objection> {
    let (together, in_sequence) = (run.pair()?, run.usual.in_sequence?);
    // Removing something twice is harmless.
    let deletes = run.usual.writes.iter().any(|write| write.kind == WriteKind::Delete);
    (together.successes() > in_sequence.successes() && together.inserts > in_sequence.inserts && !deletes).then(|| {
        Objection::new(Rule::RequestRace, run, "two equal requests both succeed, although only one should")
            .line("together", together.describe())
            .line("in turn", in_sequence.describe())
    })
}
