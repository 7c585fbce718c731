//! `race_error`: a request fails only if another one runs at the same time. The data is intact.

use seedstorm_wire::{Answer, SqlError};

use super::Objection;
use crate::comparison::Comparison;
use crate::results::Rule;

pub(super) fn check(run: Comparison<'_>) -> Option<Objection> {
    let (played, _, expected) = run.outcome()?;
    let is_new = |&(index, answer): &(usize, &Answer)| {
        // Equal requests may end in either order.
        let is_own = |place: &usize| *place == index || expected.allowed.len() == 1;
        let serial =
            expected.allowed.iter().flat_map(|it| (0..2).filter(is_own).filter_map(|place| it.answers.get(place)));
        let asks_for_retry = matches!(answer, Answer::Http(409 | 412 | 423 | 429));
        let is_unusual = serial.clone().all(|it| it.is_success() || answer.is_server_error() && !it.is_server_error());
        !answer.is_success() && !asks_for_retry && is_unusual
    };
    let answers = played.answers();
    let (_, answer) = answers.iter().enumerate().find(is_new)?;
    let sql_error = run.step.activity.calls.iter().filter_map(|call| call.error).min();
    // These are in alphabetical order, and so are the warnings.
    let error = match sql_error {
        Some(SqlError::Deadlock) => "a deadlock",
        Some(SqlError::DuplicateKey) => "a duplicate key",
        Some(SqlError::Serialization) => "a serialization failure",
        Some(SqlError::Other) => "another error of the database",
        None => "no error of the database",
    };
    // If a request races with itself, the last route is its own.
    let other = run.experiment.routes().pop()?;
    let after =
        if sql_error.is_some() { format!("after {error}") } else { "without an error of the database".to_owned() };
    let summary = format!("{answer} {after}, when another request runs at the same time");
    Some(Objection::new(Rule::RaceError, run, summary).variant(error.to_owned()).line("other", other.to_string()))
}

#[cfg(test)]
mod tests {
    use crate::tests::check_script;

    const RUNS: [&str; 2] = [
        "POST /a -> 201; api>db INSERT INTO t",
        "fault overtake; POST /a -> 500; api>db INSERT INTO t -> error [broken, duplicate key]",
    ];

    #[test]
    fn only_a_failure_that_no_order_gives_is_a_warning() {
        for (in_turn, together, expected) in [
            ("201 409", "500 201", "race_error (a duplicate key)"),
            ("201 201", "404 201", "race_error (a duplicate key)"),
            ("201 201", "409 201", ""),
            ("201 400", "400 201", ""),
            ("201 500", "500 201", ""),
        ] {
            let [in_turn, together] = [in_turn, together].map(|answers| format!("{answers} | 1 n=1"));
            check_script(RUNS, &["|", "201 | 1 n=1", &in_turn], &together, expected);
        }
    }
}
