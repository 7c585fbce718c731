use crate::rules::judge;
use crate::tests::{check_script, edit, script_case};
use seedstorm_model::label::Label;
use seedstorm_model::race::{Role, Sent};

const WITHDRAWAL: &str = "POST /take -> 200; api>db SELECT FROM t; api>db UPDATE t";
const RACE: &str = "fault overtake; POST /take -> 200; api>db SELECT FROM t
    api>db SELECT FROM t [second]; api>db UPDATE t [second]; api>db UPDATE t -> ok [broken]";
const SUMS: [&str; 3] = ["| 1 n=50", "200 | 1 n=47", "200 200 | 1 n=44"];
const LOCK: &str = "let both requests lock the same row before they read, and keep the lock until they have written";

#[test]
fn a_value_that_no_order_gives_is_shown_with_both_requests() {
    let expected = format!(
        "lost_update (t with POST /take)
        | two requests at once leave wrong data in t
        | fault: another request runs while api waits for db, at UPDATE t
        | in order: A: SELECT FROM t
        B: SELECT FROM t
        B: UPDATE t
        A: UPDATE t
        | result: t.n of row 1 is 47
        | allowed: 44 if B follows A
        | to fix: {LOCK}"
    );
    check_script([WITHDRAWAL, RACE], &SUMS, "200 200 | 1 n=47", &expected);
}

#[test]
fn the_view_has_the_calls_on_other_tables_and_the_results_of_the_orders() {
    let race = "fault overtake; POST /take -> 200; api>db SELECT FROM users; api>db SELECT FROM limits
        api>db SELECT FROM plans; api>db UPDATE limits [second]; api>db UPDATE t -> ok [broken]; api>db UPDATE log";
    let case = script_case([WITHDRAWAL, race], &SUMS, "200 200 | 1 n=47");
    let view = judge(case.comparison()).remove(0).finding.view.unwrap();
    let roles = Vec::from_iter(view.calls.iter().map(|call| call.role));
    assert_eq!(roles, [Role::Other, Role::Outdated, Role::Other, Role::Conflict, Role::Held, Role::Related]);
    let results = Vec::from_iter(view.results.iter().map(|it| (it.sent, it.answers.join(" "), &*it.values[0])));
    assert_eq!(results, [(Sent::Together, "200 200".into(), "47"), (Sent::InTurn, "200 200".into(), "44")]);
}

/// The advice if A reads and writes with these statements, and the race leaves what one request does.
fn advice([read, write]: [&str; 2], [before, once, twice]: [&str; 3]) -> String {
    let once = format!("200 | {once}");
    let controls = [&format!("| {before}"), &once, &format!("200 200 | {twice}")].map(String::as_str).map(String::from);
    let mut case = script_case([WITHDRAWAL, RACE], &controls.each_ref().map(String::as_str), &format!("200 {once}"));
    let calls = &mut case.record.steps[0].activity.calls;
    (calls[0].long_shape, calls[3].long_shape) = (Some(read.into()), Some(write.into()));
    calls[0].is_in_transaction = read.starts_with("BEGIN");
    let details = judge(case.comparison()).remove(0).finding.details;
    Label::Remedy.position_in(&details).map(|place| details[place].1.clone()).unwrap_or_default()
}

#[test]
fn the_advice_fits_the_statements() {
    let (read, sums) = ("SELECT n FROM t", ["1 n=50", "1 n=47", "1 n=44"]);
    let compute = "compute n in SQL, or read it with FOR UPDATE in the transaction that writes it";
    assert_eq!(advice([read, "UPDATE t SET a = ?, t.n = ? WHERE id = ?"], sums), compute);
    assert_eq!(advice([read, "UPDATE t SET n = n - ? WHERE n = ?"], sums), LOCK);
    assert_eq!(advice([read, "UPDATE t SET n = ?"], ["1 n=10", "1 n=20", "1 n=40"]), LOCK);
    assert_eq!(advice([read, "UPDATE t SET n = ?"], ["1 n=a", "1 n=ab", "1 n=abb"]), LOCK);
    let written_back = advice([read, "UPDATE t SET m = ?, n = ?"], ["1 n=a", "1 n=a", "1 n=b"]);
    assert_eq!(written_back, "A writes back n, which it has not changed; write only the changed columns");
    assert_eq!(advice([read, "UPDATE t SET n = ?"], ["1 n=a", "1 n=a", "1 n=b"]), LOCK);
    let locking = |read| advice([read, "UPDATE t SET n = f(?)"], sums);
    assert!(locking("SELECT n FROM t FOR UPDATE").starts_with("the lock ends with the read"));
    assert_eq!(locking("BEGIN; SELECT n FROM t FOR UPDATE"), "");
}

#[test]
fn a_unique_index_is_advised_only_if_both_requests_write_what_the_read_has_missed() {
    let advises_index = |second: &str, rest: &str| {
        let race = format!(
            "fault overtake; POST /take -> 200; api>db SELECT FROM t [empty]; api>db {second} t [second]
             api>db INSERT INTO t -> ok [broken]"
        );
        let controls = ["|", "200 | 1 n=1", "200 200 | 1 n=1"];
        let mut case = script_case([WITHDRAWAL, &race], &controls, "200 200 | 1 n=1, 2 n=1");
        let calls = &mut case.record.steps[0].activity.calls;
        calls[0].long_shape = Some("SELECT FROM t WHERE n = ?".into());
        calls[1].long_shape = Some(format!("{second} t {rest}").into());
        judge(case.comparison())[0].finding.details.last().unwrap().1.starts_with("add a unique index")
    };
    assert!(advises_index("INSERT INTO", "VALUES (?)") && advises_index("UPDATE", "SET n = ?"));
    assert!(!advises_index("DELETE FROM", "WHERE n = ?") && !advises_index("UPDATE", "SET m = ?"));
}

#[test]
fn without_a_damaged_column_the_last_read_is_marked() {
    let race = "fault overtake; POST /take -> 200; api>db SELECT * FROM t; api>db SELECT count(*) FROM t
        api>db INSERT INTO t [second]; api>db INSERT INTO t -> ok [broken]";
    let case = script_case([WITHDRAWAL, race], &["|", "200 | 1 n=1", "200 200 | 1 n=1"], "200 200 | 1 n=1, 2 n=1");
    let view = judge(case.comparison()).remove(0).finding.view;
    assert_eq!(Vec::from_iter(view.unwrap().calls.iter().map(|call| call.role))[..2], [Role::Related, Role::Outdated]);
}

#[test]
fn a_later_read_of_another_table_is_marked_too() {
    let race = "fault overtake; POST /take -> 200; api>db SELECT FROM t; api>db SELECT FROM cards
        api>db UPDATE cards [second]; api>db UPDATE t [second]; api>db UPDATE t -> ok [broken]";
    let view = judge(script_case([WITHDRAWAL, race], &SUMS, "200 200 | 1 n=47").comparison()).remove(0).finding.view;
    assert_eq!(Vec::from_iter(view.unwrap().calls.iter().map(|call| call.role))[..2], [Role::Outdated; 2]);
}

#[test]
fn of_two_reads_of_the_damaged_table_the_one_with_the_damaged_column_is_marked() {
    let race = "fault overtake; POST /take -> 200; api>db SELECT n FROM t; api>db SELECT count(*) FROM t
        api>db UPDATE t [second]; api>db UPDATE t -> ok [broken]";
    let view = judge(script_case([WITHDRAWAL, race], &SUMS, "200 200 | 1 n=47").comparison()).remove(0).finding.view;
    assert_eq!(Vec::from_iter(view.unwrap().calls.iter().map(|call| call.role))[..2], [Role::Outdated, Role::Related]);
}

#[test]
fn only_a_request_that_has_written_nothing_before_it_waits_has_just_met_a_lock() {
    let has_met_lock = |before: &str, after: &str| {
        let race = format!("fault overtake; POST /take -> 200; {before}; api>db UPDATE t -> ok [broken]; {after}");
        script_case([WITHDRAWAL, &race], &SUMS, "200 200 | 1 n=44").comparison().has_met_lock()
    };
    let [read, write] = ["SELECT FROM t", "UPDATE t"].map(|it| format!("api>db {it} [second]"));
    assert!(has_met_lock(&read, &write) && !has_met_lock(&write, &write) && !has_met_lock(&read, "api>db COMMIT"));
}

#[test]
fn without_an_outdated_read_there_is_no_advice() {
    let race = "fault overtake; POST /take -> 200; api>db UPDATE t [second]; api>db UPDATE t -> ok [broken]";
    let case = script_case([WITHDRAWAL, race], &SUMS, "200 200 | 1 n=47");
    assert_eq!(Label::Remedy.position_in(&judge(case.comparison())[0].finding.details), None);
}

#[test]
fn a_race_in_another_store_gets_advice_without_sql() {
    let race =
        "fault overtake; POST /take -> 200; api>redis GET n; api>redis SET n [second]; api>redis SET n -> ok [broken]";
    let case = script_case([WITHDRAWAL, race], &["| _ n=50", "200 | _ n=47", "200 200 | _ n=44"], "200 200 | _ n=47");
    let details = judge(case.comparison()).remove(0).finding.details;
    assert!(details.contains(&Label::Result.row("n of t is 47".into())));
    assert!(details.last().unwrap().1.starts_with("make the read and the write one atomic operation"));
}

#[test]
fn a_serial_result_or_a_refused_request_is_no_lost_update() {
    check_script([WITHDRAWAL, RACE], &SUMS, "200 200 | 1 n=44", "");
    check_script([WITHDRAWAL, RACE], &SUMS, "409 200 | 1 n=47", "");
    check_script([WITHDRAWAL, RACE], &SUMS, "409 200 | 1 n=40", "minor_difference (one of them is refused)");
}

#[test]
fn a_counter_may_show_that_both_requests_have_passed_a_check() {
    let case = script_case([WITHDRAWAL, RACE], &["| 1 n=0", "200 | 1 n=1", "200 409 | 1 n=1"], "200 200 | 1 n=2");
    let allowed = Label::Allowed.row("1 if B follows A; then only one request succeeds, but here both do".into());
    assert!(judge(case.comparison())[0].finding.details.contains(&allowed));
}

#[test]
fn a_second_row_counts_unless_request_race_reports_it() {
    let (usual, controls) = (edit(WITHDRAWAL, "UPDATE", "INSERT INTO"), ["|", "200 | 1 n=1", "200 200 | 1 n=1"]);
    check_script([&usual, RACE], &controls, "200 200 | 1 n=1, 2 n=1", "lost_update (t with POST /take)");
    check_script([&usual, RACE], &["|", "200 | 1 n=1", "200 409 | 1 n=1"], "200 200 | 1 n=1, 2 n=1", "");
}
