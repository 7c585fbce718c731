//! `service_exit`: a service exits because a call has failed.

use seedstorm_model::failure::CRASHED_IN;

use super::Objection;
use crate::comparison::Comparison;
use crate::results::Rule;

/// In the process of the tests, the runner catches what would end a server.
fn uncaught_exception(run: Comparison<'_>) -> Option<Objection> {
    let failure = run.new_failures().into_iter().filter_map(|test| test.failure.as_ref()).find(|it| it.is_uncaught)?;
    let summary = format!("the server has an uncaught exception when {}", run.cause());
    let service = run.record.names.of(run.step.request.callee).to_string();
    Some(Objection::new(Rule::ServiceExit, run, summary).variant(service).line("output", failure.message.clone()))
}

/// A worker may rely on its restart policy, as long as nothing is lost.
pub(super) fn check(run: Comparison<'_>) -> Option<Objection> {
    if run.usual.is_local {
        return uncaught_exception(run);
    }
    let has_loss = run.claims_success() && (!run.missing_writes().is_empty() || run.failed_tests() > 0);
    let mut exits = run.record.exits.iter().map(|exit| (exit, run.record.names.of(exit.node)));
    let (exit, service) = exits.find(|(exit, service)| {
        (has_loss || !exit.is_restarted_worker) && !run.usual.exiting_services.contains(service)
    })?;
    let summary = format!("{service} {} when {}", exit.how, run.cause());
    let output = if exit.last_output.is_empty() { "none" } else { &exit.last_output };
    let objection = Objection::new(Rule::ServiceExit, run, summary);
    let objection = match &exit.crashed_in {
        Some(place) => objection.variant(format!("{service} in {place}")).line(CRASHED_IN, place.clone()),
        None => objection.variant(service.to_string()),
    };
    Some(objection.line("output", output.to_owned()))
}

#[cfg(test)]
mod tests {
    use crate::tests::{check, edit};

    const JOB: &str = "POST /jobs -> 202; worker>db UPDATE jobs [background]";
    const REFUSED_JOB: &str = "POST /jobs -> 503; api>redis LPUSH jobs [broken]";
    const RETRIED_JOB: &str = "
        POST /jobs -> 202
          worker>db SELECT FROM jobs [background, broken]
          exit worker [restarted worker]
          worker>db UPDATE jobs [background]";

    #[test]
    fn a_service_exits_after_a_failed_call() {
        let expected = "
            service_exit (api)
            | api exited with code 1 when redis is unreachable from api
            | fault: redis is unreachable from api, at LPUSH jobs
            | output: connection refused";
        check(JOB, &format!("{REFUSED_JOB}; exit api: connection refused"), expected);
        check(JOB, &format!("{REFUSED_JOB}; exit api"), &edit(expected, "connection refused", "none"));
    }

    #[test]
    fn the_place_of_a_crash_is_a_part_of_the_finding() {
        check(JOB, &format!("{REFUSED_JOB}; exit api in enqueue"), "service_exit (api in enqueue)");
    }

    #[test]
    fn an_uncaught_exception_counts_if_the_server_is_in_the_process_of_the_tests() {
        let usual = "test a; POST /jobs -> 202 [local]; server>db INSERT INTO jobs; pass a";
        let broken = "test a; POST /jobs -> 202 [local]; server>db INSERT INTO jobs [broken]; fail a: oops [uncaught]";
        check(usual, broken, "service_exit (tests)\npartial_write");
        check(usual, &edit(broken, " [uncaught]", ""), "false_success (a)");
    }

    #[test]
    fn a_service_that_keeps_running_is_correct() {
        check(JOB, REFUSED_JOB, "");
    }

    #[test]
    fn a_service_that_also_exits_without_faults_is_ignored() {
        let usual = format!("{JOB}; exit cron");
        check(&usual, &format!("{REFUSED_JOB}; exit cron"), "");
        check(&usual, &format!("{REFUSED_JOB}; exit cron; exit api; exit worker"), "service_exit (api)");
    }

    #[test]
    fn a_worker_may_rely_on_its_restart_policy() {
        check(JOB, RETRIED_JOB, "");
        check(JOB, &edit(RETRIED_JOB, " [restarted worker]", ""), "service_exit (worker)");
    }

    #[test]
    fn a_worker_may_not_lose_a_write() {
        let run = edit(RETRIED_JOB, "worker>db UPDATE jobs [background]", "");
        check(JOB, &run, "lost_work\n service_exit (worker)");
        check(&format!("{JOB}; exit worker"), &run, "lost_work");
    }

    #[test]
    fn a_worker_may_not_make_a_test_fail() {
        check(JOB, &format!("{RETRIED_JOB}; GET /jobs -> 200; fail a"), "false_success (a)\n service_exit (worker)");
    }

    #[test]
    fn a_worker_loses_nothing_of_a_request_that_has_failed() {
        check(JOB, &format!("{}; fail a", edit(RETRIED_JOB, "202", "202 [outline 2]")), "");
        check(JOB, &format!("{REFUSED_JOB}; exit worker [restarted worker]; fail a"), "");
    }
}
