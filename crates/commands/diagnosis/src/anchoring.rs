//! Ties the faults of a failing run to its tests and requests, so that they survive changes of the project.
//!
//! One run records what faults could wait for. Each fault then gets a few versions, from the most stable one to one
//! that begins at exactly the same instant. Further runs show with which versions the failure stays.

mod choices;
pub(crate) mod visits;

use seedstorm_base::time::Span;
use seedstorm_model::fault::trigger::Trigger;
use seedstorm_model::fault::{AfterFact, Fault, FaultEntry, Target};

pub(crate) use choices::{Freedom, Recording, Versions};

/// How many timelines are tried at most.
const MOST_TRIES: usize = 8;

/// The entry that makes a run record its tests and requests. It never begins.
pub(crate) fn recording_entry() -> FaultEntry {
    FaultEntry {
        id: "(occurrences)".to_owned(),
        at: None,
        after: Some(AfterFact { fact: Trigger::start_of(None).to_string(), plus: Span::ZERO, nth: u64::MAX }),
        lasts: Some(Span::ZERO),
        kind: Fault::Slow { by: Span::ZERO },
        who: Target::Any,
    }
}

/// Changes all faults at once, and then improves single ones. `fails` runs a timeline, and keeps it if it fails.
pub(crate) fn choose(faults: &[Versions], fails: &mut dyn FnMut(Vec<FaultEntry>) -> bool) {
    let mut best: Vec<usize> = faults.iter().map(|versions| versions.len() - 1).collect();
    let mut tried = vec![best.clone()];
    let mut improve = |best: &mut Vec<usize>, ranks: Vec<usize>| {
        if tried.len() > MOST_TRIES || tried.contains(&ranks) {
            return false;
        }
        tried.push(ranks.clone());
        let has_failed =
            fails(faults.iter().zip(&ranks).flat_map(|(versions, &rank)| versions[rank].clone()).collect());
        if has_failed {
            *best = ranks;
        }
        has_failed
    };
    let exact = best.iter().map(|present| present.saturating_sub(1)).collect();
    if !improve(&mut best, vec![0; faults.len()]) {
        improve(&mut best, exact);
    }
    for fault in (0..faults.len()).rev() {
        for rank in 0..best[fault] {
            let mut ranks = best.clone();
            ranks[fault] = rank;
            if improve(&mut best, ranks) {
                break;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fault_that_needs_the_clock_does_not_keep_the_others_there() {
        let versions =
            |ids: [&str; 3]| ids.map(|id| vec![FaultEntry { id: id.to_owned(), ..recording_entry() }]).into();
        let mut kept = String::new();
        choose(&[versions(["a0", "a1", "a2"]), versions(["b0", "b1", "b2"])], &mut |timeline| {
            let fails = timeline[1].id == "b2";
            if fails {
                kept.clone_from(&timeline[0].id);
            }
            fails
        });
        assert_eq!(kept, "a0");
    }
}
