//! Names the system calls and log lines of a recorded run so that other runs can find them.

use std::collections::BTreeMap;
use std::sync::Arc;

use seedstorm_base::ids::NodeId;
use seedstorm_model::process::anchor::{Anchor, Route, Visit};
use seedstorm_model::process::site::Call;

/// How many files of a directory may get a call only once before their names count as random.
const MOST_NAMES: usize = 4;

/// Whether a visit says something about the state of its program: it changes a file, exchanges a message, or logs.
pub(crate) fn is_telling(visit: &Visit, route: &Route) -> bool {
    let anchor = route.anchor_of(visit);
    let call = anchor.site().map(|site| site.call);
    match anchor {
        Anchor::Call(_) => call == Some(Call::Fsync),
        Anchor::Return(_) => visit.changes_files || call.is_some_and(Call::is_message),
        Anchor::Line(_) | Anchor::NewLine => true,
    }
}

/// The same route with patterns in place of what look like random names: several files of one directory, each of which
/// gets a call only once. Under other draws, they would have other names.
pub(crate) fn without_random_names(route: &Route) -> Route {
    let mut counts = vec![0_usize; route.anchors.len()];
    route.visits.iter().for_each(|visit| counts[visit.anchor as usize] += 1);
    let pattern = |(anchor, &count): (&Anchor, &usize)| {
        let site = anchor.site().filter(|site| count == 1 && site.path().is_some())?;
        match anchor {
            Anchor::Call(_) => Some(Anchor::Call(site.widened().to_string())),
            Anchor::Return(_) => Some(Anchor::Return(site.widened().to_string())),
            Anchor::Line(_) | Anchor::NewLine => None,
        }
    };
    let patterns: Vec<Option<Anchor>> = route.anchors.iter().zip(&counts).map(pattern).collect();
    let mut alike = BTreeMap::<&Anchor, usize>::new();
    patterns.iter().flatten().for_each(|pattern| *alike.entry(pattern).or_default() += 1);
    let named = |(own, pattern): (&Anchor, &Option<Anchor>)| {
        pattern.as_ref().filter(|pattern| alike[pattern] > MOST_NAMES).unwrap_or(own).clone()
    };
    Route { anchors: route.anchors.iter().zip(&patterns).map(named).collect(), ..route.clone() }
}

/// The latest test that a machine knew of at the visit with this index.
pub(super) fn test_at(route: &Route, node: NodeId, index: usize) -> Option<&Arc<str>> {
    let earlier = &route.tests[..route.tests.partition_point(|&(first, ..)| first <= index)];
    earlier.iter().rfind(|(_, machine, _)| *machine == node).map(|(.., test)| test)
}

#[cfg(test)]
mod tests {
    use seedstorm_base::time::Time;

    use super::*;

    #[test]
    fn only_many_names_that_occur_once_count_as_random() {
        let sites = ["/t/a", "/t/b", "/t/c", "/t/d", "/t/e", "/d/once", "/t/log"];
        let visit = |anchor: u32| Visit { at: Time::ZERO, node: NodeId(0), anchor, changes_files: true };
        let anchors = sites.map(|path| Anchor::Return(format!("open {path}"))).into();
        let route = Route { anchors, visits: (0..7).chain([6]).map(visit).collect(), ..Route::default() };
        let named: Vec<String> = without_random_names(&route).anchors[4..].iter().map(Anchor::to_string).collect();
        assert_eq!(named, ["return open /t/*", "return open /d/once", "return open /t/log"]);
    }
}
