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

#[cfg(test)]
mod tests {
    use crate::tests::check;

    fn failed_lookup(answer: &str) -> String {
        format!("GET /me -> {answer}; api>db SELECT FROM sessions [broken]")
    }

    #[test]
    fn a_failed_lookup_is_taken_for_a_missing_session() {
        let expected = "
            wrong_status (401)
            | 401 when db is unreachable from api
            | fault: db is unreachable from api, at SELECT FROM sessions
            | answer: 401 instead of 200";
        check("GET /me -> 200", &failed_lookup("401"), expected);
        check("GET /me -> grpc 0", &failed_lookup("grpc 16"), "wrong_status (gRPC status 16)");
    }

    #[test]
    fn an_answer_that_does_not_blame_the_client_is_correct() {
        for answer in ["200", "503", "429", "none", "pending"] {
            check("GET /me -> 200", &failed_lookup(answer), "");
        }
    }

    #[test]
    fn a_request_that_fails_without_faults_is_not_checked() {
        check("GET /me -> 404", &failed_lookup("401"), "");
        check("GET /me -> 500", &failed_lookup("401"), "");
    }
}
