use seedstorm_base::json;
use seedstorm_base::time::Time;
use seedstorm_model::failure::{Exit, FailureCause};
use seedstorm_model::property::{Evidence, Violation};

use super::Objection;
use crate::experiment::UsualWrite;
use crate::results::Rule;
use crate::tests::{Case, check};

/// These runs break `false_success`, `double_write`, `service_exit`, `request_race` and `no_recovery` at once.
const USUAL: &str = "POST /orders -> 201; api>db INSERT INTO orders; copy -> 409";
const DOUBLED: &str = "
    POST /orders -> 201
      api>db INSERT INTO orders -> ok [broken]
      api>db INSERT INTO orders
    duplicate -> 201
    exit api
    fail a
    cured a";

#[test]
fn the_procedure_decides_which_rules_apply() {
    let after_one_fault = "false_success (a)\n double_write\n service_exit (api)";
    for (procedure, expected) in [
        ("screen", after_one_fault),
        ("confirm", after_one_fault),
        ("confirm a", after_one_fault),
        ("run_to_end", after_one_fault),
        ("recover", "no_recovery"),
        ("send_twice", "request_race\n service_exit (api)"),
        ("in_process", "double_write"),
    ] {
        check(USUAL, &format!("procedure {procedure}; {DOUBLED}"), expected);
    }
}

#[test]
fn the_rules_for_one_fault_apply_to_no_other_procedure() {
    let usual = "POST /mails -> 202; worker>db INSERT INTO mails [background]";
    for (answer, finding) in [("202", "lost_work"), ("404", "wrong_status (404)")] {
        let run = format!("POST /mails -> {answer}; api>redis LPUSH jobs [broken]");
        for procedure in ["screen", "confirm", "run_to_end"] {
            check(usual, &format!("procedure {procedure}; {run}"), finding);
        }
        for procedure in ["recover", "send_twice", "in_process"] {
            check(usual, &format!("procedure {procedure}; {run}"), "");
        }
    }
}

#[test]
fn only_a_request_that_is_sent_twice_can_lose_a_write_in_a_race() {
    let usual = "POST /a -> 201; api>db INSERT INTO a; api>db INSERT INTO b; copy -> 201";
    let run = "POST /a -> 201; api>db INSERT INTO a; api>db INSERT INTO b [broken]; duplicate -> 201";
    for (procedure, expected) in
        [("send_twice", "race_loses_write"), ("screen", "partial_write"), ("recover", ""), ("in_process", "")]
    {
        check(usual, &format!("procedure {procedure}; {run}"), expected);
    }
}

#[test]
fn after_repeated_outages_the_data_is_not_checked_but_the_recovery_is() {
    let run = DOUBLED.replace("exit api", "fault repeated_outage");
    for (procedure, expected) in [("screen", ""), ("confirm", ""), ("run_to_end", ""), ("recover", "no_recovery")] {
        check(USUAL, &format!("procedure {procedure}; {run}"), expected);
    }
}

#[test]
fn a_finding_says_if_only_the_body_differs() {
    let case = Case::new(USUAL, "POST /orders -> 201 [outline 2]; api>db INSERT INTO orders [broken]");
    let objection = Objection::new(Rule::PartialWrite, case.comparison(), "").answer(case.comparison());
    assert_eq!(objection.finding.details[1].1, "201, but with another kind of body or location");
}

#[test]
fn a_finding_lists_at_most_three_statements() {
    let case = Case::new(USUAL, DOUBLED);
    let line = "INSERT INTO orders, by api";
    for (count, expected) in [(3, vec![line; 3]), (4, vec![line, line, line, "and 1 more"])] {
        let writes: Vec<&UsualWrite> = vec![&case.experiment.usual.writes[0]; count];
        let objection = Objection::new(Rule::PartialWrite, case.comparison(), "").statements("missing", &writes);
        let listed: Vec<&str> = objection.finding.details[1..].iter().map(|(_, text)| text.as_str()).collect();
        assert_eq!(listed, expected);
    }
}

#[test]
fn the_evidence_names_the_route_and_has_the_details() {
    let case = Case::new(USUAL, DOUBLED);
    let objection = Objection::new(Rule::DoubleWrite, case.comparison(), "it is doubled");
    assert_eq!(objection.finding.entry(), "double_write POST /orders");
    assert_eq!(objection.finding.rank, 0);
    assert_eq!(objection.evidence().kind, "in POST /orders, it is doubled");
    assert_eq!(objection.evidence().values, objection.finding.details);
}

#[test]
fn a_failed_assertion_is_identified_by_its_property() {
    let case = Case::new(USUAL, DOUBLED);
    let evidence = Evidence { values: vec![("stock".into(), "-1".into())], ..Evidence::new("the stock is negative") };
    let violation = Violation { property: "always".to_owned(), at: Time::ZERO, evidence };
    let finding = Objection::of_program(case.comparison(), &violation).finding;
    assert_eq!(finding.identity(), (Rule::ProgramFailure, "POST /orders", "always"));
    let details: Vec<String> = finding.details[1..].iter().map(|(label, text)| format!("{label}: {text}")).collect();
    assert_eq!(details, ["failure: always: the stock is negative", "stock: -1"]);
}

#[test]
fn a_crash_is_described_without_its_property() {
    let case = Case::new(USUAL, DOUBLED);
    let cause = FailureCause::Exit {
        service: "api".to_owned(),
        status: Exit::Signal(11),
        has_served: true,
        case: None,
        message: None,
        crash: None,
    };
    let values = vec![("seedstorm.cause".to_owned(), json::to_string(&cause))];
    let evidence = Evidence { values, ..Evidence::new("api crashed with SIGSEGV") };
    let violation = Violation { property: "no_exit".to_owned(), at: Time::ZERO, evidence };
    let finding = Objection::of_program(case.comparison(), &violation).finding;
    assert_eq!(finding.details[1..], [("failure".to_owned(), "api crashed with SIGSEGV".to_owned())]);
}
