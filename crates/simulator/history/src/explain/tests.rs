use std::collections::BTreeSet;

use super::{Explanation, explain_from};
use crate::checker::{CheckResult, FailMeaning, Initial, ObjectModel, Operation, check_objects, pair};
use crate::linearizability::{Limits, Verdict};
use crate::{Value, events};
use seedstorm_base::rng::{RandomSource, RngKey, Seed};

const BUDGET: Limits<'static> = Limits { steps: 1_000_000, bytes: 1 << 30, stop: None };

fn check_result(kind: ObjectModel, operations: &[Operation]) -> CheckResult {
    check_objects(&Initial::default(), kind, operations, Limits::default()).unwrap()
}

fn is_linearizable(kind: ObjectModel, operations: &[Operation]) -> bool {
    check_result(kind, operations).verdict == Verdict::Linearizable
}

fn explained(kind: ObjectModel, operations: &[Operation]) -> Option<Explanation> {
    explain_from(&Initial::default(), kind, operations, &check_result(kind, operations), BUDGET).unwrap()
}

/// The history up to an event. Operations that returned later have not returned in it.
fn history_up_to(operations: &[Operation], until: u64) -> Vec<Operation> {
    let begun = operations.iter().filter(|operation| operation.invoked < until).cloned();
    begun.map(|operation| Operation { returned: operation.returned.filter(|&at| at <= until), ..operation }).collect()
}

/// Pairs events that are written one per line: client, kind, function, value.
fn history(text: &str) -> Vec<Operation> {
    let map = |line: &str| {
        let [process, kind, f, value] = line.trim().splitn(4, ' ').collect::<Vec<_>>()[..] else { panic!("{line}") };
        format!("{{:process {process}, :type :{kind}, :f :{f}, :value {value}}}\n")
    };
    let text: String = text.lines().filter(|line| !line.trim().is_empty()).map(map).collect();
    pair(events(text.as_bytes(), None), FailMeaning::NotHappened).unwrap()
}

#[test]
fn a_stale_read_is_explained() {
    let operations = history(
        "1 invoke write 1
         1 ok write 1
         2 invoke read nil
         2 ok read 1
         1 invoke write 2
         1 ok write 2
         2 invoke read nil
         1 invoke write 3
         2 ok read 1
         1 ok write 3
         2 invoke read nil
         2 ok read 3",
    );
    let explanation = explained(ObjectModel::Register, &operations).unwrap();
    let line = |place: &usize| operations[*place].line;
    assert_eq!((line(&explanation.culprit), explanation.line, explanation.is_first), (7, 9, true));
    let states: Vec<&str> = explanation.possible.iter().map(|possible| &*possible.state).collect();
    assert_eq!((states, explanation.is_all), (vec!["2", "3"], true));
    assert_eq!(explanation.smallest.iter().map(line).collect::<Vec<_>>(), [1, 5, 7]);
    assert!(explanation.is_smallest);
    let order = |n: usize| -> Vec<(u64, &str)> {
        explanation.possible[n].order.iter().map(|step| (line(&step.place), &*step.state)).collect()
    };
    assert_eq!(order(0), [(1, "1"), (3, "1"), (5, "2"), (7, "2")]);
    assert_eq!(order(1), [(1, "1"), (3, "1"), (5, "2"), (8, "3"), (7, "3")]);
}

#[test]
fn operations_that_undo_each_other_are_removed_together() {
    // Clients 1 and 2 never hold the lock together. If only the release were removed, they would seem to.
    let acquired_twice = history(
        "1 invoke acquire nil
         1 ok acquire nil
         1 invoke release nil
         1 ok release nil
         2 invoke acquire nil
         2 ok acquire nil
         3 invoke acquire nil
         3 ok acquire nil",
    );
    let smallest = |kind, operations: &[Operation]| -> Vec<u64> {
        let explanation = explained(kind, operations).unwrap();
        explanation.smallest.iter().map(|&place| operations[place].line).collect()
    };
    assert_eq!(smallest(ObjectModel::Mutex, &acquired_twice), [5, 7]);
    let overtaken = history(
        "1 invoke enqueue 1
         1 ok enqueue 1
         1 invoke dequeue nil
         1 ok dequeue 1
         1 invoke enqueue 2
         1 ok enqueue 2
         1 invoke enqueue 3
         1 ok enqueue 3
         1 invoke dequeue nil
         1 ok dequeue 3",
    );
    assert_eq!(smallest(ObjectModel::Queue, &overtaken), [5, 7, 9]);
    let summed = history(
        "1 invoke add 1
         1 ok add 1
         1 invoke add 2
         1 ok add 2
         1 invoke read nil
         1 ok read 2",
    );
    assert_eq!(smallest(ObjectModel::Counter, &summed), [1, 3, 5], "a sum depends on every addition");
}

#[test]
fn a_linearizable_history_has_no_explanation() {
    let fine = history("1 invoke write 1\n1 ok write 1\n2 invoke read nil\n2 ok read 1");
    assert_eq!(explained(ObjectModel::Register, &fine), None);
}

#[test]
fn an_explanation_says_what_it_could_not_determine() {
    let operations = random(3, true);
    let result = check_result(ObjectModel::Register, &operations);
    assert!(matches!(result.verdict, Verdict::Illegal(_)));
    let explanation =
        explain_from(&Initial::default(), ObjectModel::Register, &operations, &result, Limits { steps: 0, ..BUDGET })
            .unwrap()
            .unwrap();
    assert!(!explanation.is_all && !explanation.is_smallest);
    assert!(!explanation.is_first);
    assert_eq!(explanation.smallest, explanation.calls);
}

/// A random history of a register. Each operation takes effect at some instant. If `has_stale_reads` is set, a read may
/// return an overwritten value.
fn random(seed: u64, has_stale_reads: bool) -> Vec<Operation> {
    let mut rng = RngKey::new(Seed(seed)).stream();
    let mut below = |limit: u64| rng.next() % limit;
    let (mut text, mut held, mut old) = (String::new(), 0, 0);
    // For each client, its operation in progress: function, argument and, once it took effect, the result.
    let mut waiting: [Option<(&str, String, Option<String>)>; 4] = [const { None }; 4];
    text += "9 invoke write 0\n9 ok write 0\n";
    for n in 0..60 {
        let client = below(4) as usize;
        match waiting[client].take() {
            None => {
                let (from, to) = (below(3), below(3));
                let input = match below(4) {
                    0 => ("write", to.to_string()),
                    1 => ("cas", format!("[{from} {to}]")),
                    _ => ("read", "nil".to_owned()),
                };
                text += &format!("{client} invoke {} {}\n", input.0, input.1);
                waiting[client] = Some((input.0, input.1, None));
            }
            Some((f, input, None)) => {
                let numbers: Vec<u64> = input.chars().filter_map(|c| c.to_digit(10)).map(u64::from).collect();
                let output = match (f, &numbers[..]) {
                    ("write", &[to]) => {
                        (old, held) = (held, to);
                        input.clone()
                    }
                    ("cas", &[from, to]) if from == held => {
                        (old, held) = (held, to);
                        input.clone()
                    }
                    ("cas", _) => "refused".to_owned(),
                    _ if has_stale_reads && n > 20 && old != held => old.to_string(),
                    _ => held.to_string(),
                };
                waiting[client] = Some((f, input, Some(output)));
            }
            Some((f, input, Some(output))) => {
                let (kind, output) = if output == "refused" { ("fail", input) } else { ("ok", output) };
                text += &format!("{client} {kind} {f} {output}\n");
            }
        }
    }
    history(&text)
}

#[test]
fn explanations_are_correct() {
    let mut broken = 0;
    for seed in 0..200 {
        assert_eq!(explained(ObjectModel::Register, &random(seed, false)), None, "{seed}");
        let operations = random(seed, true);
        let Some(explanation) = explained(ObjectModel::Register, &operations) else { continue };
        broken += 1;
        assert_explanation_is_correct(&operations, &explanation);
    }
    assert!(broken > 100, "{broken}");
}

fn assert_explanation_is_correct(operations: &[Operation], explanation: &Explanation) {
    let Explanation { culprit, possible, smallest, is_first, is_all, is_smallest, .. } = explanation;
    assert!(*is_first && *is_all && *is_smallest);
    let returned = operations[*culprit].returned.unwrap();
    assert!(!is_linearizable(ObjectModel::Register, &history_up_to(operations, returned)));
    assert!(is_linearizable(ObjectModel::Register, &history_up_to(operations, returned - 1)));
    let some = |places: &[usize]| -> Vec<Operation> { places.iter().map(|&place| operations[place].clone()).collect() };
    let beginning = |places: &[usize]| history_up_to(&some(places), returned);
    assert!(smallest.contains(culprit) && !is_linearizable(ObjectModel::Register, &beginning(smallest)));
    for n in 0..smallest.len() {
        let rest = [&smallest[..n], &smallest[n + 1..]].concat();
        let is_closed =
            rest.iter().all(|&place| needs(operations, place, smallest).iter().all(|need| rest.contains(need)));
        assert!(
            smallest[n] == *culprit || !is_closed || is_linearizable(ObjectModel::Register, &beginning(&rest)),
            "{rest:?}"
        );
    }
    // The possible states are exactly the results with which the history is linearizable.
    let with = |seen: i64| {
        let mut operations = history_up_to(operations, returned);
        operations[*culprit] = Operation { f: "read".into(), output: Value::Int(seen), ..operations[*culprit].clone() };
        is_linearizable(ObjectModel::Register, &operations)
    };
    let states: BTreeSet<&str> = possible.iter().map(|possible| &*possible.state).collect();
    (0..3).for_each(|seen| assert_eq!(with(seen), states.contains(&*seen.to_string()), "{seen}"));
    // Orders contain all operations that returned, and respect real time.
    let ended =
        history_up_to(operations, returned).into_iter().filter(|operation| operation.returned.is_some()).count();
    for possible in possible {
        let order: Vec<&Operation> = possible.order.iter().map(|step| &operations[step.place]).collect();
        assert_eq!(order.iter().filter(|operation| operation.returned.is_some_and(|at| at <= returned)).count(), ended);
        for (n, operation) in order.iter().enumerate() {
            let is_late = |later: &&Operation| later.returned.is_some_and(|at| at < operation.invoked);
            assert!(!order[n..].iter().any(is_late), "{order:?}");
        }
    }
}

/// The operations among these that may have written what this one observed.
fn needs(operations: &[Operation], place: usize, of: &[usize]) -> Vec<usize> {
    let Operation { f, input, output, returned, .. } = &operations[place];
    let both =
        |value: &Value| if let Value::List(both) = value { (both[0].clone(), both[1].clone()) } else { panic!() };
    let observed = match &**f {
        "read" => output.clone(),
        "cas" => both(input).0,
        _ => return Vec::new(),
    };
    let writes = |other: &Operation| match &*other.f {
        "write" => other.input == observed,
        "cas" => both(&other.input).1 == observed,
        _ => false,
    };
    let may = |other: &Operation| returned.is_none_or(|returned| other.invoked < returned);
    of.iter().copied().filter(|&other| writes(&operations[other]) && may(&operations[other])).collect()
}
