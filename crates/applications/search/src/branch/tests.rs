use seedstorm_model::fault::{Fault, StrikePoint};

use super::*;
use crate::tests::{kill, layout, ms, rng, scenario};

/// A run of 1.6 s that has had these faults. The search may kill each of the two servers.
pub(crate) fn branch(faults: &[FaultEntry]) -> Branch {
    let window = [Time::ZERO, ms(1_600)];
    let trunk = Trunk {
        seed: Seed(0),
        scenario: scenario(r#""workload": {"script": [{"at": "100ms"}, {"at": "500ms"}]}"#),
        layout: layout(),
        faults: vec![kill("kill-1", 0, ms(1)), kill("kill-2", 1, ms(2))],
        window,
        step: Span::ms(10),
    };
    let faults = faults.iter().map(|entry| (entry.at.unwrap(), entry.clone())).collect();
    Branch { trunk: Arc::new(trunk), faults, reseeds: Vec::new(), window, shared_until: None }
}

fn after_sync() -> AfterFact {
    AfterFact { fact: "return fsync /wal".to_owned(), plus: Span::ZERO, nth: 2 }
}

fn strike(parent: &Branch, node: u32, at: Time, seed: u64) -> Option<Branch> {
    parent.strike(FaultKind::Kill, (at, NodeId(node)), (after_sync(), &[]), &mut rng(seed))
}

#[test]
fn a_branch_keeps_the_earlier_faults_of_its_parent_and_adds_one_at_the_anchor() {
    let parent = branch(&[kill("kill-1", 0, ms(100)), kill("later", 0, ms(900))]);
    let child = strike(&parent, 1, ms(500), 0).unwrap();
    assert_eq!(child.faults[0], parent.faults[0]);
    assert!(child.faults.iter().all(|(_, entry)| entry.id != "later"));
    let entry = &child.faults[1].1;
    let kind = Fault::Kill { strike: StrikePoint::Between };
    assert_eq!(*entry, FaultEntry { after: Some(after_sync()), kind, ..kill(&entry.id, 1, ms(500)) });
}

#[test]
fn a_fault_needs_a_target_a_free_sequence_and_time_left() {
    let parent = branch(&[kill("kill-1", 0, ms(100))]);
    for (node, at, expected) in [(1, 110, true), (1, 109, false), (2, 110, false), (1, 1_599, true), (1, 1_600, false)]
    {
        assert_eq!(strike(&parent, node, ms(at), 0).is_some(), expected, "node {node} at {at} ms");
    }
}

#[test]
fn the_faults_of_a_branch_have_distinct_names_and_end_before_it_does() {
    for seed in 0..200 {
        let child = strike(&branch(&[]), 0, ms(500), seed).unwrap();
        for (number, (begins, entry)) in child.faults.iter().enumerate() {
            let is_apart =
                |(began, other): &(Time, FaultEntry)| other.id != entry.id && *began + Span::ms(10) <= *begins;
            assert!(child.faults[..number].iter().all(is_apart), "seed {seed}");
            assert!(*begins + Span::ms(10) < child.window[1], "seed {seed}");
        }
        assert!(child.window[1] <= ms(1_600));
    }
}

#[test]
fn a_first_fault_shares_the_last_of_sixteen_snapshots_before_it() {
    for (at, expected) in [(500, 400), (501, 500)] {
        assert_eq!(strike(&branch(&[]), 0, ms(at), 0).unwrap().shared_until(), Some(ms(expected)));
    }
}

#[test]
fn a_redraw_replaces_the_later_ones_and_is_shared_unless_a_node_has_restarted() {
    let first = branch(&[]).redraw(ms(500), &[], &mut rng(0));
    let second = first.redraw(ms(300), &[], &mut rng(1));
    assert_eq!(second.reseeds.iter().map(|reseed| reseed.at).collect::<Vec<_>>(), [ms(300)]);
    assert_eq!(second.shared_until(), Some(ms(300)));
    assert_eq!(branch(&[kill("kill-1", 0, ms(100))]).redraw(ms(300), &[], &mut rng(0)).shared_until(), None);
}

#[test]
fn the_scenario_of_a_branch_has_nothing_from_its_end_on() {
    let faults = [kill("kill-1", 0, ms(100)), kill("kill-2", 0, ms(500))];
    let scenario = Branch { window: [ms(100), ms(500)], ..branch(&faults) }.scenario();
    assert_eq!(scenario.faults.timeline, faults[..1]);
    assert_eq!(scenario.workload["script"].as_array().map(Vec::len), Some(1));
    assert_eq!(scenario.run_for, Span::ms(500));
}
