//! Names in the verdict what programs have used although the simulation does not support it.

use seedstorm_kernel::runner::RunResult;
use seedstorm_kernel::scenario::ScenarioError;

use crate::context::Unsupported;

/// How many features a run names.
pub(crate) const MOST: usize = 40;

fn list(used: &Unsupported) -> String {
    let names: Vec<String> =
        used.iter().take(MOST).map(|(feature, program)| format!("{feature} ({program})")).collect();
    names.join(", ") + if used.len() >= MOST { ", and perhaps more" } else { "" }
}

/// The note that names these features, if there are any.
pub(crate) fn note(used: &Unsupported) -> Option<String> {
    (!used.is_empty())
        .then(|| format!("programs got errors for features that the simulation does not support: {}", list(used)))
}

/// Adds the features to the result of a run: as a note, and as the first evidence of a violation or the start of an
/// error.
pub(crate) fn report(used: &Unsupported, result: &mut Result<RunResult, ScenarioError>) {
    let Some(note) = note(used) else { return };
    match result {
        Ok(RunResult { outcome, .. }) => {
            outcome.report.notes.insert(0, note);
            if let Some(violation) = &mut outcome.violation {
                violation.evidence.values.insert(0, ("unsupported".to_owned(), list(used)));
            }
        }
        Err(error) => error.message = format!("{note}; then {}", error.message),
    }
}
