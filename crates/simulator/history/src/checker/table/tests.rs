use super::*;
use crate::checker::{FailMeaning, Initial, ObjectModel, check_objects, pair};
use crate::events;
use crate::linearizability::{Limits, Verdict};
use seedstorm_base::rng::{RandomSource, RngKey, Seed};

const BANK: &str = r#"{
    "deposit": "add $amount to $account",
    "transfer": "take $amount from $from, add $amount to $to",
    "balance": "read $",
    "audit": "read all"
}"#;

/// Judges a history with [`BANK`], whose accounts hold 5 at first.
fn is_linearizable(history: &str) -> bool {
    let mut operations = pair(events(history.as_bytes(), None), FailMeaning::NotHappened).unwrap();
    Table::parse(BANK).unwrap().translate(&mut operations).unwrap();
    let initial = Initial::all(Value::Int(5));
    let result = check_objects(&initial, ObjectModel::Registers, &operations, Limits::default()).unwrap();
    assert_ne!(result.verdict, Verdict::Unknown);
    result.verdict == Verdict::Linearizable
}

/// A read of an account with this balance, or a transfer of this amount from it.
#[derive(Clone, Copy)]
struct Op {
    is_read: bool,
    amount: i64,
    began: usize,
    ended: usize,
}

/// Random transfers and reads by clients that overlap, with the lines where they began and ended.
fn random_history(rng: &mut dyn RandomSource) -> (String, Vec<Op>) {
    let (mut lines, mut open, mut all) = (Vec::new(), Vec::new(), Vec::new());
    for process in 0..4 {
        let is_read = rng.below(2) == 0;
        let amount = if is_read { 5 - rng.below(5) as i64 } else { 1 + rng.below(4) as i64 };
        let transfer = format!(":transfer, :value {{:from a, :to b, :amount {amount}}}");
        let [asked, answered] = if is_read {
            [":balance, :value a".to_owned(), format!(":balance, :value {amount}")]
        } else {
            [transfer.clone(), transfer]
        };
        all.push(Op { is_read, amount, began: lines.len(), ended: 0 });
        lines.push(format!("{{:process {process}, :type :invoke, :f {asked}}}\n"));
        open.push((process, format!("{{:process {process}, :type :ok, :f {answered}}}\n")));
        while !open.is_empty() && (process == 3 || rng.below(2) == 0) {
            let (process, line) = open.swap_remove(rng.below(open.len() as u64) as usize);
            all[process].ended = lines.len();
            lines.push(line);
        }
    }
    (lines.concat(), all)
}

/// Whether some order of the operations, in which none comes before one that ended before it began, explains them.
fn has_order(held: i64, left: &[Op]) -> bool {
    left.is_empty()
        || left.iter().enumerate().any(|(place, op)| {
            let is_first = left.iter().all(|other| other.ended >= op.began);
            let (explains, after) =
                if op.is_read { (held == op.amount, held) } else { (held >= op.amount, held - op.amount) };
            is_first && explains && has_order(after, &[&left[..place], &left[place + 1..]].concat())
        })
}

#[test]
fn transfers_are_linearizable_if_and_only_if_some_order_explains_them() {
    let [mut good, mut bad] = [0, 0];
    for seed in 0..10_000 {
        let (text, all) = random_history(&mut RngKey::new(Seed(seed)).stream());
        let expected = has_order(5, &all);
        assert_eq!(is_linearizable(&text), expected, "{text}");
        *if expected { &mut good } else { &mut bad } += 1;
    }
    assert!(good > 500 && bad > 500, "{good} {bad}");
}

#[test]
fn an_audit_sees_all_accounts_at_one_moment() {
    let history = |b: i64| {
        format!(
            "{{:process 0, :type :invoke, :f :transfer, :value {{:from a, :to b, :amount 2}}}}\n\
             {{:process 1, :type :invoke, :f :audit}}\n\
             {{:process 1, :type :ok, :f :audit, :value {{a 3, b {b}}}}}\n"
        )
    };
    assert!(is_linearizable(&history(7)), "the transfer, which got no answer, took effect");
    assert!(!is_linearizable(&history(5)), "half of it cannot");
}

#[test]
fn errors_name_the_operation_and_what_was_expected() {
    let error = |text: &str| Table::parse(text).unwrap_err().to_string();
    let errors = [
        error(r#"{"pay": "add $amount"}"#),
        error(r#"{"pay": "ad 1 to x"}"#),
        error(r#"{"pay": ""}"#),
        error(r#"{"pay": "take 1 from x,"}"#),
        error(r#"{"pay": "read x y"}"#),
        error(r#"{"pay": 1}"#),
        error("[1"),
    ];
    insta::assert_snapshot!(errors.join("\n"));
    let translated = |history: &str| {
        let mut operations = pair(events(history.as_bytes(), None), FailMeaning::NotHappened).unwrap();
        Table::parse(BANK).unwrap().translate(&mut operations).unwrap_err().to_string()
    };
    let errors = [
        translated("{:process 0, :type :invoke, :f :deposits, :value 1}"),
        translated("{:process 0, :type :invoke, :f :deposit, :value {:amount 1}}"),
        translated("{:process 0, :type :invoke, :f :deposit, :value {:amount x, :account 1}}"),
        translated("{:process 0, :type :invoke, :f :audit}\n{:process 0, :type :ok, :f :audit, :value 1}"),
    ];
    insta::assert_snapshot!(errors.join("\n"));
}
