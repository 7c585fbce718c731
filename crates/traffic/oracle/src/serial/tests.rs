use super::Race;
use crate::harmless::Harmless;
use crate::script::{ComparedTable, Order, Request, Script, Send};
use crate::tests::{Case, PUSH, compared, played, reading};

/// What a race gives.
#[derive(Debug, PartialEq)]
enum Verdict {
    Serial,
    Violation,
    Warning(Harmless),
}
use Verdict::{Serial, Violation, Warning};

/// The controls are the results of no request, of A, and of both. A different B adds its own, and that of B then A.
/// `change` edits the table `t`.
fn judge_with(controls: &[&str], together: &str, change: fn(&mut ComparedTable)) -> Verdict {
    judge_calls(PUSH, controls, together, change)
}

/// The same if the pushes stand for this call.
fn judge_calls(call: &str, controls: &[&str], together: &str, change: fn(&mut ComparedTable)) -> Verdict {
    let played = |text: &str| {
        let mut played = played(text);
        played.state.calls = played.state.calls.into_values().map(|count| (call.into(), count)).collect();
        played
    };
    let mut case = Case::new("POST /a -> 200", "fault overtake; POST /a -> 200; api>db UPDATE t -> ok [broken]");
    let other = (controls.len() > 3).then(|| Request { route: "POST /b".into(), ..Request::default() });
    let mut script = Script {
        sends: vec![Send::default(), Send { other, ..Send::default() }],
        order: Order::Overtaking,
        reading: reading(compared(change)),
        counted_calls: vec![call.into()],
        ..Script::default()
    };
    let mut play = |it: Script| {
        let starts_with_other = it.sends.first().is_some_and(|send| send.other.is_some());
        Ok::<_, ()>(Some(played(controls[it.sends.len() + 2 * usize::from(starts_with_other)])))
    };
    script.expected = Some(script.controls(&mut play).unwrap().unwrap().expected);
    case.experiment = case.experiment.with_script(script);
    case.record.played = Some(played(together));
    Race::of(case.comparison()).unwrap().difference().map_or(Serial, |it| it.harmless.map_or(Violation, Warning))
}

fn judge(controls: &[&str], together: &str) -> Verdict {
    judge_with(controls, together, |_| {})
}

#[test]
fn a_second_push_is_a_violation_even_if_its_request_is_refused() {
    let controls = ["| 1 paid=f", "200 | 1 paid=t | pushes=1", "200 409 | 1 paid=t | pushes=1"];
    assert_eq!(judge(&controls, "200 200 | 1 paid=t | pushes=2"), Violation);
    assert_eq!(judge(&controls, "409 200 | 1 paid=t | pushes=2"), Violation);
    assert_eq!(judge(&controls, "409 200 | 1 paid=t | pushes=1"), Serial);
}

#[test]
fn a_post_that_one_request_repeats_is_a_warning_and_one_that_both_make_is_a_violation() {
    let of_post = |controls: &[&str], together| judge_calls("POST /calculate", controls, together, |_| {});
    let retried = ["| 1 n=0", "200 | 1 n=1 | pushes=1", "200 200 | 1 n=2 | pushes=2"];
    assert_eq!(of_post(&retried, "200 200 | 1 n=2 | pushes=3"), Warning(Harmless::Retried));
    assert_eq!(judge(&retried, "200 200 | 1 n=2 | pushes=3"), Violation);
    let once = ["| 1 paid=f", "200 | 1 paid=t | pushes=1", "200 409 | 1 paid=t | pushes=1"];
    assert_eq!(of_post(&once, "200 200 | 1 paid=t | pushes=2"), Violation);
}

#[test]
fn a_second_success_is_a_violation_if_it_takes_an_amount_or_passes_a_precondition() {
    let with = |[before, after]: [&str; 2], refusal: &str| {
        let [once, twice, together] =
            ["200", &format!("200 {refusal}"), "200 200"].map(|it| format!("{it} | 1 {after}"));
        judge(&[&format!("| 1 {before}"), &once, &twice], &together)
    };
    assert_eq!(with(["balance=100", "balance=0"], "409"), Violation);
    assert_eq!(with(["balance=100", "balance=0"], "200!"), Violation);
    assert_eq!(with(["text=a", "text=b"], "412"), Violation);
    assert_eq!(with(["stock=1", "stock=0"], "409"), Violation);
    assert_eq!(with(["published=0", "published=1"], "409"), Warning(Harmless::SameWish));
    assert_eq!(with(["published=1", "published=0"], "409"), Warning(Harmless::SameWish));
    assert_eq!(with(["status=0", "status=1"], "409"), Warning(Harmless::SameWish));
    assert_eq!(with(["credit=0 used=f", "credit=10 used=t"], "409"), Warning(Harmless::SameWish));
    assert_eq!(with(["text=a", "text=b"], "200"), Serial);
}

#[test]
fn a_request_that_succeeds_must_not_lose_its_effect_if_each_order_refuses_one() {
    let controls = ["| 1 by=NULL", "200 | 1 by=ann", "200 409 | 1 by=ann", "200 | 1 by=bob", "200 409 | 1 by=bob"];
    assert_eq!(judge(&controls, "200 200 | 1 by=ann"), Violation);
    assert_eq!(judge(&controls, "409 200 | 1 by=bob"), Serial);
}

#[test]
fn a_refusal_in_the_body_or_a_status_that_no_order_gives_is_no_success() {
    let controls = ["| 1 n=0", "200 | 1 n=1", "200 200 | 1 n=2"];
    assert_eq!(judge(&controls, "200 200 | 1 n=1"), Violation);
    assert_eq!(judge(&controls, "200! 200 | 1 n=1"), Serial);
    assert_eq!(judge(&["| 1 n=0", "303 | 1 n=1", "303 303 | 1 n=2"], "200 303 | 1 n=1"), Serial);
}

#[test]
fn new_rows_must_not_have_a_duplicate_that_no_order_gives() {
    let with = |column: &str, [first, second, now]: [&str; 3]| {
        let both = |value| format!("200 200 | 1 {column}={first}, 2 {column}={value}");
        judge(&["|", &format!("200 | 1 {column}={first}"), &both(second)], &both(now))
    };
    assert_eq!(with("number", ["1", "2", "1"]), Violation);
    assert_eq!(with("number", ["INV-0001", "INV-0002", "INV-0001"]), Violation);
    assert_eq!(with("token", ["a7c2e9", "b81f00", "c3d4e5"]), Serial);
    assert_eq!(with("id", ["1", "2", "3"]), Serial);
    assert_eq!(with("number", ["1", "2", "3"]), Warning(Harmless::NewValues));
    assert_eq!(with("position", ["1", "2", "1"]), Warning(Harmless::Position));
}

#[test]
fn a_large_number_is_a_time_only_by_the_name_of_its_column() {
    let with = |column: &str| {
        let row = |answers, value: u32| format!("{answers} | 1 {column}={}", 2_000_000_000 + value);
        judge(&[&row("", 0), &row("200", 5), &row("200 200", 10)], &row("200 200", 5))
    };
    assert_eq!([with("used_bytes"), with("updated_at")], [Violation, Serial]);
}

#[test]
fn a_harmless_difference_is_a_warning_and_hides_no_other() {
    let controls = ["| 1 revision=1 n=0", "200 | 1 revision=2 n=1", "200 200 | 1 revision=2 n=2"];
    assert_eq!(judge(&controls, "200 200 | 1 revision=3 n=2"), Warning(Harmless::Revision));
    assert_eq!(judge(&controls, "200 200 | 1 revision=3 n=1"), Violation);
    let (controls, twice) = (["|", "200 | 1 n=1", "200 200 | 1 n=1"], "200 200 | 1 n=1, 2 n=1");
    assert_eq!(judge(&controls, twice), Violation);
    assert_eq!(judge_with(&controls, twice, |table| table.is_log = true), Warning(Harmless::Log));
}

#[test]
fn in_a_table_that_nobody_reads_only_amounts_count() {
    let controls = ["| 1 n=0 ip=a", "200 | 1 n=1 ip=b", "200 200 | 1 n=1 ip=b"];
    let with = |together| judge_with(&controls, together, |table| table.is_unread = true);
    assert_eq!([with("200 200 | 1 n=2 ip=b"), with("200 200 | 1 n=1 ip=c")], [Violation, Warning(Harmless::Unread)]);
}

#[test]
fn a_timer_that_deletes_explains_only_missing_rows() {
    let controls = ["| 1 n=0", "200 | 1 n=1", "200 200 | 1 n=2"];
    let with = |together| judge_with(&controls, together, |it| (it.is_purged, it.is_counted) = (true, false));
    assert_eq!([with("200 200 |"), with("200 200 | 1 n=1")], [Serial, Violation]);
}
