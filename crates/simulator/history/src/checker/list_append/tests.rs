//! Small histories in the form of Elle, one for each anomaly, and random ones.

mod levels;

use super::*;
use crate::checker::{FailMeaning, HistoryModel, ObjectModel, pair};
use crate::events;
use crate::linearizability::Limits;
use seedstorm_base::rng::{RandomSource, RngKey, Seed};

/// How a transaction ended, and its steps; if it was answered, with the results of its reads.
type Line<'a> = (&'a str, &'a str);

/// Each transaction has its own process. They follow each other, but the order in time does not matter.
fn edn(lines: &[Line<'_>]) -> String {
    let events = |(n, (end, steps)): (usize, &Line<'_>)| {
        let asked: Vec<String> = steps
            .split(']')
            .map(|step| match step.trim_start_matches([' ', '[']).strip_prefix(":r ") {
                Some(read) => format!("[:r {} nil]", read.split(' ').next().unwrap()),
                None if step.contains(":append") => format!("[{}]", step.trim_start_matches([' ', '['])),
                None => String::new(),
            })
            .collect();
        let invoke = format!("{{:type :invoke, :f :txn, :value [{}], :process {n}}}\n", asked.join(" "));
        let ended = format!("{{:type :{end}, :f :txn, :value [{steps}], :process {n}}}\n");
        if *end == "none" { invoke } else { invoke + &ended }
    };
    lines.iter().enumerate().map(events).collect()
}

fn operations(text: &str) -> Vec<Operation> {
    pair(events(text.as_bytes(), None), FailMeaning::Marked).unwrap()
}

fn anomaly_texts(lines: &[Line<'_>]) -> Vec<String> {
    let operations = operations(&edn(lines));
    assert_eq!(HistoryModel::of(&operations), Some(HistoryModel::Lists));
    let lists = list_append(&operations).unwrap();
    lists.anomalies.iter().map(|anomaly| format!("{}: {}", anomaly.name, anomaly.sentences.join("; "))).collect()
}

#[test]
fn each_anomaly_is_named_and_described() {
    let cases: [(&[Line<'_>], &str); 13] = [
        (
            &[
                ("ok", "[:append x 1] [:append y 1]"),
                ("ok", "[:append x 2] [:append y 2]"),
                ("ok", "[:r x [1 2]] [:r y [2 1]]"),
            ],
            "G0: T2 wrote version \"2\" of",
        ),
        (
            &[("fail", "[:append x 1]"), ("ok", "[:r x [1]]")],
            "G1a: T2 read \"x\" at version 1, which T1 had written (wr), and T1 aborted",
        ),
        (
            &[("fail", "[:append x 1]"), ("ok", "[:append x 2]"), ("ok", "[:r x [1 2]]")],
            "G1a: T3 read \"x\" at version 1, which T1 had written (wr), and T1 aborted",
        ),
        (
            &[("ok", "[:append x 1] [:append x 2]"), ("ok", "[:r x [1]]"), ("ok", "[:r x [1 2]]")],
            "G1b: T2 read \"x\" at version 1, which T1 had written (wr), and T1 later overwrote it",
        ),
        (
            &[("ok", "[:append x 1] [:r y [1]]"), ("ok", "[:append y 1] [:r x [1]]")],
            "G1c: T2 read \"x\" at version 1, which T1 had written (wr); \
             T1 read \"y\" at version 1, which T2 had written (wr)",
        ),
        (
            &[("ok", "[:r x []] [:append x 1]"), ("ok", "[:r x nil] [:append x 2]"), ("ok", "[:r x [1 2]]")],
            "G-single: T2 read \"x\" as it was at first, before T1 wrote version 1 (rw); \
             T2 wrote version 2 of \"x\" over 1, which T1 had written (ww)",
        ),
        (
            // No transaction reads the elements that these two appended.
            &[("ok", "[:r x []] [:append y 1]"), ("ok", "[:r y []] [:append x 1]")],
            "G2-item: T1 read \"x\" as it was at first, before T2 wrote version 1 (rw); \
             T2 read \"y\" as it was at first, before T1 wrote version 1 (rw)",
        ),
        (
            &[("ok", "[:append x 1]"), ("ok", "[:append x 2]"), ("ok", "[:r x [1]]"), ("ok", "[:r x [2]]")],
            "incompatible-order: at position 0 of \"x\", T4 read 2 and T3 read 1",
        ),
        (
            &[("ok", "[:append x 1] [:append x 2]"), ("ok", "[:append x 3]"), ("ok", "[:r x [2 1 3]]")],
            "incompatible-order: T1 appended 1 to \"x\" before 2, but T3 read them in the opposite order",
        ),
        (
            &[("ok", "[:append x 1]"), ("ok", "[:r x [1 1]]")],
            "duplicate-elements: T2 read 1 twice in \"x\", at positions 0 and 1",
        ),
        (
            &[("ok", "[:append x 1]"), ("ok", "[:r x [1 7]]")],
            "garbage-read: T2 read 7 in \"x\", which no transaction appended",
        ),
        (&[("ok", "[:append x 1] [:r x []]")], "internal: T1 appended [1] and then read \"x\" as []"),
        (
            &[("ok", "[:append x 1]"), ("ok", "[:append x 3]"), ("ok", "[:r x [1]] [:append x 2] [:r x [1 3 2]]")],
            "internal: T3 read \"x\" as [1], then appended [2] and read it as [1 3 2]",
        ),
    ];
    for (lines, expected) in cases {
        let texts = anomaly_texts(lines);
        let name = expected.split(':').next().unwrap();
        let of_it = texts.iter().find(|text| text.starts_with(&format!("{name}:"))).cloned().unwrap_or_default();
        if name == "G0" {
            assert!(of_it.starts_with("G0: T2 wrote version 2 of \"x\" over 1, which T1 had written (ww); T1 wrote"));
        } else {
            assert_eq!(of_it, expected, "{lines:?}");
        }
        let others = texts.iter().filter(|text| !text.starts_with(name)).count();
        assert_eq!(others, usize::from(expected.contains("[1 3 2]")), "{texts:?}");
    }
}

#[test]
fn histories_that_some_serial_order_explains_are_serializable() {
    let cases: [&[Line<'_>]; 6] = [
        &[("ok", "[:append x 1] [:r x [1]]"), ("ok", "[:r x [1]] [:append x 2] [:r x [1 2]]"), ("ok", "[:r x [1 2]]")],
        // It is unknown which of the two was first.
        &[("ok", "[:append x 1] [:append y 1]"), ("ok", "[:append x 2] [:append y 2]")],
        // If the outcome is unknown and no read observed the effect, the transaction may not have happened.
        &[("info", "[:r x nil] [:append x 1] [:append y 1]"), ("ok", "[:r x []] [:append x 2]"), ("ok", "[:r x [2]]")],
        &[("none", "[:append x 1]"), ("ok", "[:r x []]")],
        // A read observed the effect, so the transaction happened.
        &[("info", "[:append x 1] [:append y 1]"), ("ok", "[:r x [1]]"), ("ok", "[:r y []] [:append z 1]")],
        &[("fail", "[:append x 1]"), ("ok", "[:r x []]")],
    ];
    for lines in cases {
        assert_eq!(anomaly_texts(lines), [""; 0], "{lines:?}");
    }
}

#[test]
fn a_transaction_without_a_reply_has_committed_if_it_was_read() {
    let skew = [("info", "[:append x 1] [:append y 1]"), ("ok", "[:r x [1]] [:r y []]")];
    let torn = "G-single: T2 read \"y\" as it was at first, before T1 wrote version 1 (rw); \
                T2 read \"x\" at version 1, which T1 had written (wr)";
    assert_eq!(anomaly_texts(&skew), [torn]);
}

/// A random history: a serial one if `is_serial` is set, otherwise one with arbitrary appends and results.
fn random_history(rng: &mut dyn RandomSource, most: u64, is_serial: bool) -> String {
    let mut lists: BTreeMap<u64, Vec<u64>> = BTreeMap::new();
    let mut next = 0;
    let mut text = String::new();
    for process in 0..2 + rng.below(most - 1) {
        let [mut asked, mut given] = [String::new(), String::new()];
        let end = ["ok", "ok", "ok", "info", "fail"][rng.below(5) as usize];
        let takes_effect = end == "ok" || end == "info" && rng.below(2) == 0;
        for _ in 0..rng.below(4) {
            let key = rng.below(3);
            let list = lists.entry(key).or_default();
            if rng.below(2) == 0 {
                next += 1;
                let step = format!("[:append {key} {next}] ");
                asked += &step;
                given += &step;
                if takes_effect || !is_serial && rng.below(3) == 0 {
                    let place = if is_serial { list.len() } else { rng.below(list.len() as u64 + 1) as usize };
                    list.insert(place, next);
                    if !is_serial && rng.below(20) == 0 {
                        list.push(next);
                    }
                }
            } else {
                let seen = if is_serial { list.len() } else { rng.below(list.len() as u64 + 1) as usize };
                let seen: Vec<String> = list[..seen].iter().map(ToString::to_string).collect();
                asked += &format!("[:r {key} nil] ");
                given += &format!("[:r {key} [{}]] ", seen.join(" "));
            }
        }
        let value = if end == "ok" { &given } else { &asked };
        text += &format!("{{:process {process}, :type :invoke, :f :txn, :value [{asked}]}}\n");
        text += &format!("{{:process {process}, :type :{end}, :f :txn, :value [{value}]}}\n");
    }
    text
}

#[test]
fn serial_histories_have_no_anomalies() {
    let mut reads = 0;
    for seed in 0..3000 {
        let text = random_history(&mut RngKey::new(Seed(seed)).stream(), 9, true);
        let lists = list_append(&operations(&text)).unwrap();
        assert_eq!(lists.anomalies, [], "{text}");
        reads += lists.reads;
    }
    assert!(reads > 5000, "{reads}");
}

/// Every kind of result is possible, and all of them occur.
#[test]
fn no_history_causes_a_panic() {
    let mut seen: BTreeMap<&str, u32> = BTreeMap::new();
    for seed in 0..5000 {
        let mut rng = RngKey::new(Seed(seed)).stream();
        let mut text = random_history(&mut rng, 9, false);
        // Changes a digit, or removes a bracket or a keyword.
        for _ in 0..rng.below(4) {
            let place = rng.below(text.len() as u64) as usize;
            let with = ["1", "7", "", "]", "[", " ", "nil", ":r", "append"][rng.below(9) as usize];
            text.replace_range(place..=place, with);
        }
        let Ok(operations) = pair(events(text.as_bytes(), None), FailMeaning::Marked) else { continue };
        match list_append(&operations) {
            Ok(lists) => lists.anomalies.iter().for_each(|anomaly| *seen.entry(anomaly.name).or_default() += 1),
            Err(error) => {
                *seen.entry("refused").or_default() += 1;
                assert!(error.to_string().starts_with("line "), "{error}");
            }
        }
    }
    let all = [
        "G-single",
        "G0",
        "G1a",
        "G1b",
        "G1c",
        "G2-item",
        "duplicate-elements",
        "garbage-read",
        "incompatible-order",
        "internal",
        "refused",
    ];
    assert_eq!(seen.keys().copied().collect::<Vec<&str>>(), all, "{seen:?}");
}

#[test]
fn operations_that_are_not_transactions_on_lists_are_rejected_with_their_line() {
    let refused = |text: &str| list_append(&operations(text)).unwrap_err().to_string();
    let expected = "expected [[:append KEY ELEMENT] [:r KEY LIST] …]";
    assert_eq!(
        refused(&edn(&[("ok", "[:append x 1]"), ("ok", "[:r x 7]")])),
        format!("line 3: txn [[:r \"x\" 7]]: {expected}")
    );
    assert_eq!(
        refused("{:type :invoke, :f :txn, :value [[:w x 1]], :process 0}\n"),
        format!("line 1: txn [[:w \"x\" 1]]: {expected}")
    );
    assert_eq!(refused("{:type :invoke, :f :read, :value nil, :process 0}\n"), format!("line 1: read nil: {expected}"));
    assert_eq!(
        refused(&edn(&[("ok", "[:append x 1]"), ("fail", "[:append x 1]")])),
        "line 3: 1 was already appended to \"x\" in line 1; the elements of a list must be unique, so that each read \
         identifies its writers"
    );
}

#[test]
fn transactions_on_registers_are_not_detected_as_transactions_on_lists() {
    let registers = operations("{:type :invoke, :f :txn, :value [[:w :x 1] [:r :y nil]], :process 0}\n");
    assert_eq!(HistoryModel::of(&registers), Some(HistoryModel::Objects(ObjectModel::Registers)));
    assert!(crate::checker::check_history(ObjectModel::Registers, &registers, Limits::default()).is_ok());
}

/// Two thousand reads miss two thousand appends whose order is unknown. This gives four million dependencies, and a
/// write skew follows them.
#[test]
fn a_history_with_too_many_dependencies_is_not_reported_as_serializable() {
    let lines = |count: usize| {
        let reads = (0..count).map(|_| "[:r x []]".to_owned());
        let appends = (0..count).map(|n| format!("[:append x {n}]"));
        let skew = ["[:r y []] [:append z 1]", "[:r z []] [:append y 1]"].map(str::to_owned);
        let steps: Vec<String> = reads.chain(appends).chain(skew).collect();
        operations(&edn(&steps.iter().map(|steps| ("ok", steps.as_str())).collect::<Vec<_>>()))
    };
    let small = list_append(&lines(100)).unwrap();
    assert_eq!((small.anomalies.len(), small.is_whole), (1, true));
    assert!(!list_append(&lines(2_001)).unwrap().is_whole);
}

#[test]
fn a_transaction_has_no_key() {
    let mut operations = operations(&edn(&[("ok", "[:append x 1]")]));
    operations[0].key = Some("a".into());
    assert_eq!(
        list_append(&operations).unwrap_err().to_string(),
        "line 1: a transaction names its lists in its steps and must not have the key \"a\""
    );
}
