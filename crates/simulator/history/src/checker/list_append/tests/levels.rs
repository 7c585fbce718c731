//! Each isolation level, compared with what its definition says of small random histories.

use super::*;
use crate::checker::{HistoryModel, Initial, Transactions};
use crate::linearizability::Limits;

/// Whether the transactions with these indices, executed in this order, read what was recorded.
fn is_serial(serial: &[usize], operations: &[Operation]) -> bool {
    let mut lists: BTreeMap<&Value, Vec<&Value>> = BTreeMap::new();
    serial.iter().flat_map(|&place| micros(&operations[place]).unwrap()).all(|micro| match micro {
        MicroOp::Append(key, element) => {
            lists.entry(key).or_default().push(element);
            true
        }
        MicroOp::Read(key, list) => {
            list.is_none_or(|list| list.iter().eq(lists.entry(key).or_default().iter().copied()))
        }
    })
}

/// Whether the placed transactions can be extended to a serial order of all that were answered and some with an unknown
/// outcome. If `is_strict` is set, the order must agree with real time.
fn can_be_ordered(placed: &mut Vec<usize>, operations: &[Operation], is_strict: bool) -> bool {
    let had_ended =
        |earlier: usize, later: usize| operations[earlier].returned.is_some_and(|at| at < operations[later].invoked);
    let is_late = |(n, &place): (usize, &usize)| placed[..n].iter().any(|&before| had_ended(place, before));
    if is_strict && placed.iter().enumerate().any(is_late) || !is_serial(placed, operations) {
        return false;
    }
    if (0..operations.len()).all(|place| placed.contains(&place) || operations[place].returned.is_none()) {
        return true;
    }
    for place in 0..operations.len() {
        if !placed.contains(&place) && !operations[place].has_failed {
            placed.push(place);
            if can_be_ordered(placed, operations, is_strict) {
                return true;
            }
            placed.pop();
        }
    }
    false
}

fn can_be_serial(operations: &[Operation]) -> bool {
    can_be_ordered(&mut Vec::new(), operations, false)
}

#[test]
fn an_anomaly_is_found_if_and_only_if_no_serial_order_explains_the_reads() {
    let [mut serializable, mut not] = [0, 0];
    for seed in 0..10_000 {
        let text = random_history(&mut RngKey::new(Seed(seed)).stream(), 5, false);
        let operations = operations(&text);
        let expected = can_be_serial(&operations);
        let found = list_append(&operations).unwrap().anomalies;
        assert_eq!(found.is_empty(), expected, "{text}{found:?}");
        *if expected { &mut serializable } else { &mut not } += 1;
    }
    assert!(serializable > 500 && not > 500, "{serializable} {not}");
}

/// The same operations, but at other times: each begins before it ends, and everything else is random.
fn at_other_times(text: &str, rng: &mut dyn RandomSource) -> String {
    let mut left: Vec<Vec<&str>> = text.lines().collect::<Vec<_>>().chunks(2).map(<[&str]>::to_vec).collect();
    let mut shuffled = String::new();
    while !left.is_empty() {
        let place = rng.below(left.len() as u64) as usize;
        shuffled += left[place].remove(0);
        shuffled.push('\n');
        left.retain(|events| !events.is_empty());
    }
    shuffled
}

#[test]
fn transactions_are_strictly_serializable_if_and_only_if_an_order_in_time_explains_the_reads() {
    let [mut strict, mut not] = [0, 0];
    for seed in 0..10_000 {
        let mut rng = RngKey::new(Seed(seed)).stream();
        let text = random_history(&mut rng, 4, true);
        let text = at_other_times(&text, &mut rng);
        let operations = operations(&text);
        let expected = can_be_ordered(&mut Vec::new(), &operations, true);
        let found = list_append_at(&operations, Level::StrictSerializable).unwrap().anomalies;
        assert_eq!(found.is_empty(), expected, "{text}{found:?}");
        *if expected { &mut strict } else { &mut not } += 1;
    }
    assert!(strict > 500 && not > 500, "{strict} {not}");
}

/// A transaction under snapshot isolation: what it saw when it began, and whether it has committed.
type Running<'a> = (BTreeMap<&'a Value, Vec<&'a Value>>, bool);

/// Whether the transactions can go on under snapshot isolation, given the committed lists. Each begins with a snapshot,
/// and none commits if another one has appended to the same list since.
fn can_be_snapshots<'a>(
    lists: &BTreeMap<&'a Value, Vec<&'a Value>>,
    running: &mut BTreeMap<usize, Running<'a>>,
    operations: &'a [Operation],
) -> bool {
    let is_done = |place: usize| running.get(&place).is_some_and(|(_, has_committed)| *has_committed);
    if (0..operations.len()).all(|place| is_done(place) || operations[place].returned.is_none()) {
        return true;
    }
    for place in (0..operations.len()).filter(|&place| !operations[place].has_failed) {
        match running.get(&place).cloned() {
            None => {
                running.insert(place, (lists.clone(), false));
                if can_be_snapshots(lists, running, operations) {
                    return true;
                }
                running.remove(&place);
            }
            Some((snapshot, false)) => {
                let (mut own, mut after, mut is_possible) = (snapshot.clone(), lists.clone(), true);
                for micro in micros(&operations[place]).unwrap() {
                    match micro {
                        MicroOp::Append(key, element) => {
                            is_possible &= snapshot.get(key).map_or(0, Vec::len) == lists.get(key).map_or(0, Vec::len);
                            own.entry(key).or_default().push(element);
                            after.entry(key).or_default().push(element);
                        }
                        MicroOp::Read(key, list) => {
                            let seen = own.entry(key).or_default();
                            is_possible &= list.is_none_or(|list| list.iter().eq(seen.iter().copied()));
                        }
                    }
                }
                running.insert(place, (snapshot.clone(), true));
                if is_possible && can_be_snapshots(&after, running, operations) {
                    return true;
                }
                running.insert(place, (snapshot, false));
            }
            Some(_) => {}
        }
    }
    false
}

/// Whether each element that may have been appended is in the longest read of its list, so that its place is known.
fn are_all_read(operations: &[Operation]) -> bool {
    let steps: Vec<MicroOp<'_>> =
        operations.iter().filter(|operation| !operation.has_failed).flat_map(|it| micros(it).unwrap()).collect();
    let longest = |key: &Value| {
        let reads = steps.iter().filter_map(|step| match step {
            MicroOp::Read(read, Some(list)) if *read == key => Some(*list),
            _ => None,
        });
        reads.max_by_key(|list| list.len()).unwrap_or_default()
    };
    steps.iter().all(|step| !matches!(step, MicroOp::Append(key, element) if !longest(key).contains(element)))
}

/// Two elements that no read contains have no known order, so an anomaly between them can go unnoticed. Apart from
/// that, the answer is always right.
#[test]
fn snapshot_isolation_holds_if_and_only_if_snapshots_explain_the_reads() {
    let [mut isolated, mut not, mut skewed] = [0, 0, 0];
    for seed in 0..10_000 {
        let text = random_history(&mut RngKey::new(Seed(seed)).stream(), 3, false);
        let operations = operations(&text);
        let expected = can_be_snapshots(&BTreeMap::new(), &mut BTreeMap::new(), &operations);
        let found = list_append_at(&operations, Level::SnapshotIsolation).unwrap().anomalies;
        if found.is_empty() && !expected && !are_all_read(&operations) {
            continue;
        }
        assert_eq!(found.is_empty(), expected, "{text}{found:?}");
        skewed += u32::from(expected && !can_be_serial(&operations));
        *if expected { &mut isolated } else { &mut not } += 1;
    }
    assert!(isolated > 500 && not > 500 && skewed > 5, "{isolated} {not} {skewed}");
}

/// Whether the placed transactions can be extended to an order in which each read returned what some earlier state
/// contained (Crooks and others, "Seeing is believing: a client-centric specification of database isolation", 2017), or
/// the last one together with what the transaction itself had appended.
fn can_be_committed<'a>(
    states: &mut Vec<BTreeMap<&'a Value, Vec<&'a Value>>>,
    placed: &mut Vec<usize>,
    operations: &'a [Operation],
) -> bool {
    if (0..operations.len()).all(|place| placed.contains(&place) || operations[place].returned.is_none()) {
        return true;
    }
    for place in 0..operations.len() {
        if placed.contains(&place) || operations[place].has_failed {
            continue;
        }
        let (mut own, mut is_possible): (BTreeMap<&Value, Vec<&Value>>, _) = (BTreeMap::new(), true);
        let mut after = states.last().unwrap().clone();
        for micro in micros(&operations[place]).unwrap() {
            match micro {
                MicroOp::Append(key, element) => {
                    own.entry(key).or_default().push(element);
                    after.entry(key).or_default().push(element);
                }
                MicroOp::Read(_, None) => {}
                MicroOp::Read(key, Some(list)) => {
                    let is = |lists: &BTreeMap<&Value, Vec<&Value>>| {
                        list.iter().eq(lists.get(key).map_or(&[][..], Vec::as_slice).iter().copied())
                    };
                    is_possible &= is(&after) || states.iter().any(is);
                }
            }
        }
        states.push(after);
        placed.push(place);
        if is_possible && can_be_committed(states, placed, operations) {
            return true;
        }
        placed.pop();
        states.pop();
    }
    false
}

/// Whether a transaction missed its own appends. That is an anomaly of its own, which no level below snapshot isolation
/// forbids.
fn misses_own(operation: &Operation) -> bool {
    let mut own: BTreeMap<&Value, Vec<&Value>> = BTreeMap::new();
    micros(operation).unwrap().into_iter().any(|micro| match micro {
        MicroOp::Append(key, element) => {
            own.entry(key).or_default().push(element);
            false
        }
        MicroOp::Read(key, list) => {
            let own = own.get(key).map_or(&[][..], Vec::as_slice);
            let list: Vec<&Value> = list.into_iter().flatten().collect();
            operation.returned.is_some() && !list.ends_with(own)
        }
    })
}

#[test]
fn transactions_read_what_is_committed_if_and_only_if_earlier_states_explain_the_reads() {
    let [mut committed, mut not, mut torn] = [0, 0, 0];
    for seed in 0..11_000 {
        let text = random_history(&mut RngKey::new(Seed(seed)).stream(), 4, false);
        let operations = operations(&text);
        if operations.iter().any(misses_own) {
            continue;
        }
        let expected = can_be_committed(&mut vec![BTreeMap::new()], &mut Vec::new(), &operations);
        let found = list_append_at(&operations, Level::ReadCommitted).unwrap().anomalies;
        assert_eq!(found.is_empty(), expected, "{text}{found:?}");
        torn += u32::from(expected && !can_be_serial(&operations));
        *if expected { &mut committed } else { &mut not } += 1;
    }
    assert!(committed > 500 && not > 200 && torn > 100, "{committed} {not} {torn}");
}

#[test]
fn uncommitted_reads_may_contain_elements_that_are_rolled_back() {
    let names = |lines: &[Line<'_>], level| {
        let result = list_append_at(&operations(&edn(lines)), level).unwrap();
        assert!(result.is_whole);
        result.anomalies.iter().map(|anomaly| anomaly.name).collect::<Vec<_>>()
    };
    for end in ["fail", "info", "none"] {
        let dirty = [(end, "[:append x 1]"), ("ok", "[:r x [1]]"), ("ok", "[:append x 2]"), ("ok", "[:r x [2]]")];
        assert_eq!(names(&dirty, Level::ReadUncommitted), [""; 0], "{end}");
        assert!(names(&dirty, Level::ReadCommitted).contains(&"incompatible-order"), "{end}");
    }
    let with_dirty_element = |lines: &[Line<'_>]| {
        let first = [("fail", "[:append x 9]"), ("ok", "[:append x 1] [:append y 1]")];
        let second = [("ok", "[:append x 2] [:append y 2]"), ("ok", "[:r x [1 9]]")];
        names(&[&first, &second, lines].concat(), Level::ReadUncommitted)
    };
    assert_eq!(with_dirty_element(&[("ok", "[:r x [1 2]] [:r y [1 2]]")]), [""; 0]);
    assert_eq!(with_dirty_element(&[("ok", "[:r x [1 2]] [:r y [2 1]]")]), ["G0"]);
    assert_eq!(with_dirty_element(&[("ok", "[:r x [2 1]]")]), ["incompatible-order"]);
    assert_eq!(with_dirty_element(&[("ok", "[:r x [1 9 9]]")]), ["duplicate-elements"]);
    assert_eq!(with_dirty_element(&[("ok", "[:r x [1 7]]")]), ["garbage-read"]);
}

#[test]
fn a_rollback_does_not_reorder_elements() {
    let sentences = |appends: &[Line<'_>], reads: &[&str]| {
        let reads: Vec<String> = reads.iter().map(|list| format!("[:r x [{list}]]")).collect();
        let lines: Vec<Line<'_>> = appends.iter().copied().chain(reads.iter().map(|read| ("ok", &**read))).collect();
        let anomalies = list_append_at(&operations(&edn(&lines)), Level::ReadUncommitted).unwrap().anomalies;
        assert!(anomalies.iter().all(|anomaly| anomaly.name == "incompatible-order"), "{anomalies:?}");
        anomalies.into_iter().flat_map(|anomaly| anomaly.sentences).collect::<Vec<_>>().join("; ").replace('"', "")
    };
    for end in ["fail", "info", "none"] {
        let dirty = [(end, "[:append x 1]"), (end, "[:append x 2]"), (end, "[:append x 3]")];
        let mixed = [dirty[0], ("ok", "[:append x 2]"), dirty[2]];
        for appends in [&dirty, &mixed] {
            assert_eq!(sentences(appends, &["1 2", "2 1"]), "T4 read 1 before 2 in x; T5 read 2 before 1 in x");
            assert_eq!(sentences(appends, &["1", "1 2 3", "2 3", "1 2", "2", ""]), "");
        }
        assert_eq!(sentences(&dirty, &["1 2 3", "3 1"]), "T4 read 1 before 3 in x; T5 read 3 before 1 in x");
        assert_eq!(
            sentences(&dirty, &["1 2", "2 3", "3 1"]),
            "T4 read 1 before 2 in x; T5 read 2 before 3 in x; T6 read 3 before 1 in x"
        );
        assert_eq!(sentences(&dirty, &["1", "2 1"]), "");
        assert_eq!(sentences(&mixed, &["1", "2 1"]), "T4 read 1 in x without the committed 2; T5 read 2 before 1 in x");
        assert_eq!(
            sentences(&[(end, "[:append x 1] [:append x 2]")], &["2 1"]),
            "T1 appended 1 to x before 2; T2 read 2 before 1 in x"
        );
    }
}

#[test]
fn a_list_with_rollbacks_is_read_uncommitted() {
    let mut rng = RngKey::new(Seed(9)).stream();
    for _ in 0..300 {
        // Each element, and whether it is committed.
        let mut list: Vec<(u32, bool)> = Vec::new();
        let mut lines = Vec::new();
        for element in 0..12 {
            let end = ["ok", "fail", "info"][rng.below(3) as usize];
            lines.push((end, format!("[:append x {element}]")));
            list.push((element, end == "ok"));
            list.retain(|&(_, is_committed)| is_committed || rng.below(3) > 0);
            let seen: Vec<String> = list.iter().map(|(element, _)| element.to_string()).collect();
            lines.push(("ok", format!("[:r x [{}]]", seen.join(" "))));
        }
        let lines: Vec<Line<'_>> = lines.iter().map(|(end, steps)| (*end, &**steps)).collect();
        let result = list_append_at(&operations(&edn(&lines)), Level::ReadUncommitted).unwrap();
        assert_eq!(result.anomalies, [], "{lines:?}");
    }
}

#[test]
fn the_strong_levels_add_the_order_of_a_client_or_of_time() {
    let anomalies = |transactions: &[(u32, &str)], level: Level| {
        let lines = transactions.iter().flat_map(|(process, steps)| {
            ["invoke", "ok"].map(|kind| format!("{{:process {process} :type :{kind} :f :txn :value [{steps}]}}\n"))
        });
        let (operations, initial) = (operations(&lines.collect::<String>()), Initial::default());
        let (model, limits) = (HistoryModel::Lists, Limits::default());
        let mut all = Transactions { model, initial: &initial, operations: &operations, limits, wants_order: false };
        Vec::from_iter(all.check(level).unwrap().result.anomalies.iter().map(|anomaly| anomaly.name)).join(" ")
    };
    let stale = |reader| [(0, "[:append 1 1]"), (reader, "[:r 1 []]")];
    let reordered = |writer| [(0, "[:append 1 1]"), (writer, "[:append 1 2]"), (2, "[:r 1 [2 1]]")];
    let skew = [(0, "[:r 1 []] [:append 2 1]"), (1, "[:r 2 []] [:append 1 1]")];
    for (transactions, level, expected) in [
        (&stale(0)[..], Level::SnapshotIsolation, ""),
        (&stale(0), Level::StrongSessionSnapshotIsolation, "G-single-process"),
        (&stale(1), Level::StrongSessionSerializable, ""),
        (&stale(1), Level::StrongSnapshotIsolation, "G-single-realtime"),
        (&stale(0), Level::StrongReadCommitted, ""),
        (&reordered(0), Level::StrongSessionReadUncommitted, "G0-process"),
        (&reordered(1), Level::StrongSessionReadCommitted, ""),
        (&reordered(1), Level::StrongReadUncommitted, "G0-realtime"),
        (&skew, Level::StrongSessionSnapshotIsolation, ""),
        (&skew, Level::RepeatableRead, "G2-item"),
    ] {
        assert_eq!(anomalies(transactions, level), expected, "{transactions:?} at {level}");
    }
}
