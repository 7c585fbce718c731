//! The verdicts and the words of the properties of objects.

use seedstorm_base::ids::{ClientId, OpId};
use seedstorm_base::json;
use seedstorm_base::time::Span;
use seedstorm_history::operations::{self, Answer};
use serde_json::{Value, json};

use super::*;
use crate::Completion;

/// Operations that follow each other, one in each second, such as `0 enqueue 7` or `1 dequeue null 7` with a client,
/// a function, an argument and a result. The results `?` and `!` stand for an unknown outcome and a failure.
fn history(lines: &[&str]) -> History<Op, Reply> {
    let mut history = History::default();
    for (n, line) in (0..).zip(lines) {
        let words: Vec<&str> = line.split(' ').chain(["null"; 2]).collect();
        let (client, op) = (words[0].parse().unwrap(), Call::new(words[1], words[2].parse().unwrap()).to_op());
        let (answer, reply) = match words[3] {
            "?" => (Answer::Info, None),
            "!" => (Answer::Fail, None),
            result => (Answer::Ok, Some(Completion::reply_with(&result.parse().unwrap()))),
        };
        let (id, invoked) = (OpId { client: ClientId(client), n }, Time::ZERO + Span::secs(n));
        let process = if answer == Answer::Info { 100 + n } else { client.into() };
        let place = history.invoke(operations::Operation { id, process, op, invoked, returned: None, reply: None });
        history.close(place, invoked + Span::ms(1), answer, reply);
    }
    history
}

fn words(evaluation: Evaluation) -> String {
    match evaluation {
        Evaluation::Broken(evidence) => evidence.to_string(),
        other => format!("{other:?}"),
    }
}

fn promise(settings: &Value) -> Result<Option<ObjectPromise>, ParamError> {
    ObjectPromise::of(&json::from_value(settings).unwrap())
}

fn verdict(rule: Rule, settings: &Value, lines: &[&str]) -> String {
    words(rule.check(promise(settings).unwrap().unwrap(), Time::ZERO, &history(lines)).1)
}

#[test]
fn a_loss_needs_a_drain_and_more_missing_messages_than_unknown_dequeues() {
    let drained = |more: &[&str]| {
        let (lines, mut notes) = ([&["0 enqueue 1", "1 enqueue 2", "0 enqueue 3"], more].concat(), Vec::new());
        words(check_drain(Time::ZERO, &history(&lines), &mut notes).1) + &notes.concat()
    };
    assert_eq!(drained(&["0 dequeue null 1"]), "Skip");
    assert_eq!(
        drained(&["0 dequeue null 1", "0 dequeue null 3", "1000000 drain null []", "1000001 enqueue 9"]),
        "an acknowledged message is lost: enqueued c1 at 1.001000s: the message 2 was acknowledged, wrong it was never \
         delivered, although the queue had delivered a newer message by 5.001000s"
    );
    let excused = drained(&["0 dequeue null 1", "0 dequeue null 3", "0 dequeue null ?", "1000000 drain null []"]);
    assert!(excused.starts_with("Skipdequeues with an unknown outcome may hide a loss: 1 of 3"), "{excused}");
}

#[test]
fn a_pass_needs_five_grants_of_the_workload() {
    let lock = json!({ "kind": "lock" });
    let (own, probe) = (["0 acquire", "0 release"], ["1000000 acquire", "1000000 release"]);
    assert_eq!(verdict(Rule::Exclusive, &lock, &own.repeat(5)), "Held");
    assert_eq!(verdict(Rule::Exclusive, &lock, &[own.repeat(4), probe.repeat(9)].concat()), "Skip");
}

#[test]
fn two_holders_are_shown_with_their_times_unless_the_lease_has_ended() {
    let lines = ["0 acquire null 7", "1 acquire null !", "1 acquire null 8", "0 release null !"];
    assert_eq!(
        verdict(Rule::Exclusive, &json!({ "kind": "lock", "lease": "3s" }), &lines),
        "two clients held the lock at once: holder c0 from 0.001000s to 3.000000s, with the token 7, also holder c1 \
         from 2.001000s to the end, with the token 8, wrong c1 got the lock while c0 held it, only 2.001s into a lease \
         of 3s"
    );
    assert_eq!(verdict(Rule::Exclusive, &json!({ "kind": "lock", "lease": "2s" }), &lines), "Skip");
}

#[test]
fn a_failed_enqueue_and_a_wrong_count_are_told_apart_from_their_opposites() {
    let (queue, counter) = (json!({ "kind": "queue" }), json!({ "kind": "counter" }));
    for (rule, settings, lines, start) in [
        (Rule::NoInventedMessages, &queue, ["0 enqueue 1 !", "1 dequeue null 1"], "a message was delivered although"),
        (Rule::NoInventedMessages, &queue, ["0 enqueue 1 !", "1 dequeue null 2"], "a message was delivered that"),
        (Rule::CounterBounds, &counter, ["0 add 1", "1 read null 0"], "a read lacks"),
        (Rule::CounterBounds, &counter, ["0 add 1 !", "1 read null 1"], "an addition was counted twice"),
    ] {
        let verdict = verdict(rule, settings, &lines);
        assert!(verdict.starts_with(start), "{verdict}");
    }
}

#[test]
fn settings_that_do_not_fit_the_kind_are_refused() {
    for (settings, field) in [
        (json!({ "kind": "queue", "promise": "fenced" }), "promise"),
        (json!({ "promise": "ordered" }), "promise"),
        (json!({ "kind": "counter", "promise": ["durable", "linearizable"] }), "promise"),
        (json!({ "kind": "queue", "lease": "1s" }), "lease"),
        (json!({ "kind": "lock", "lease": "0s" }), "lease"),
        (json!({ "kind": "lock", "model": "mutex" }), "model"),
    ] {
        assert_eq!(promise(&settings).unwrap_err().field, field, "{settings}");
    }
    assert!(promise(&json!({ "kind": "queue", "promise": ["exactly-once", "ordered"] })).is_ok());
}
