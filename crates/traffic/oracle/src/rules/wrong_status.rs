//! `wrong_status`: a fault turns a success into a status that blames the client, such as 401.

use super::Objection;
use crate::comparison::Comparison;
use crate::results::Rule;

pub(super) fn check(run: Comparison<'_>) -> Option<Objection> {
    let answer = run.answer();
    (run.usual.answer.is_success() && answer.blames_client()).then(|| {
        let summary = format!("{answer} when {}", run.cause());
        Objection::new(Rule::WrongStatus, run, summary).variant(answer.to_string()).answer(run)
    })
}
