//! Finds the moments in the route of a run from which the search may branch, and says which of them are alike.

use std::collections::{BTreeMap, BTreeSet};

use seedstorm_base::ids::NodeId;
use seedstorm_base::rng::content_hash;
use seedstorm_model::process::anchor::{Anchor, Route};
use seedstorm_model::process::site::{Call, Site};

use crate::branch::Branch;
use crate::profile::{MOST_ALIKE, restarts};

/// A machine has made a call or logged a line.
pub(crate) struct Moment {
    /// The same for moments that are alike: on nodes of one group, at one site or line, after a change at the same
    /// site, and both during a recovery or both not.
    pub(crate) kind: u64,
    /// The index of the visit of the line or the return, and of the call before that.
    pub(crate) visit: usize,
    pub(crate) call: Option<usize>,
    pub(crate) is_in_recovery: bool,
}

/// What is known of a node at a point of the route.
#[derive(Default)]
struct NodeState<'r> {
    /// The kind of site of its last change of a file.
    last_change: u64,
    /// How many of its restarts it has recovered from: it has accepted a connection or received something since.
    recoveries: usize,
    /// The last visit of each call.
    calls: BTreeMap<&'r str, usize>,
}

/// The sites of all runs so far. Beyond a few in one directory or on one port, they count as one.
#[derive(Debug, Default)]
pub(crate) struct Sites(BTreeMap<Site, BTreeSet<Site>>);

impl Sites {
    /// A hash that is the same for anchors that are alike. It is a hash of their text, and seeds depend on it.
    fn kind_of(&mut self, anchor: &Anchor) -> u64 {
        if let Anchor::Line(text) = anchor {
            return content_hash(text);
        }
        let Some(site) = anchor.returned_site() else { return 0 };
        let pattern = site.widened();
        let alike = self.0.entry(pattern.clone()).or_default();
        if alike.len() < MOST_ALIKE {
            alike.insert(site.clone());
        }
        let counted = if alike.contains(&site) { site } else { pattern };
        content_hash(&counted.to_string())
    }

    /// The moments of a branch after it has left its parent.
    pub(crate) fn moments(&mut self, branch: &Branch, route: &Route) -> Vec<Moment> {
        let kinds: Vec<u64> = route.anchors.iter().map(|anchor| self.kind_of(anchor)).collect();
        let ends_recovery =
            |anchor: &Anchor| anchor.site().is_some_and(|site| matches!(site.call, Call::Accept | Call::Recv));
        let ends_recovery: Vec<bool> = route.anchors.iter().map(ends_recovery).collect();
        let (mut nodes, mut moments) = (BTreeMap::<NodeId, NodeState<'_>>::new(), Vec::new());
        for (index, visit) in route.visits.iter().enumerate().take_while(|(_, visit)| visit.at < branch.window[1]) {
            let (node, site) = (nodes.entry(visit.node).or_default(), kinds[visit.anchor as usize]);
            let began = branch.faults.iter().filter(|(begins, _)| *begins <= visit.at);
            let restarted = began.filter(|(_, entry)| restarts(entry) && entry.watches(visit.node)).count();
            let call = match route.anchor_of(visit) {
                Anchor::Call(name) => {
                    node.calls.insert(name, index);
                    continue;
                }
                Anchor::NewLine => continue,
                Anchor::Line(_) => None,
                Anchor::Return(name) => {
                    if ends_recovery[visit.anchor as usize] {
                        node.recoveries = restarted;
                    }
                    node.calls.get(name.as_str()).copied()
                }
            };
            let follows = if visit.changes_files { std::mem::replace(&mut node.last_change, site) } else { 0 };
            let is_in_recovery = node.recoveries < restarted;
            // What it has changed before it was stopped is any of its sites.
            let follows = if is_in_recovery { 0 } else { follows };
            let kind = content_hash(&(branch.trunk.layout.group_of(visit.node) as u64, site, follows, is_in_recovery));
            moments.extend((visit.at > branch.window[0]).then_some(Moment {
                kind,
                visit: index,
                call,
                is_in_recovery,
            }));
        }
        moments
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::branch::tests::branch;
    use crate::tests::{kill, ms, route};

    fn moments(branch: &Branch, visits: &str) -> Vec<Moment> {
        Sites::default().moments(branch, &route(visits))
    }

    #[test]
    fn lines_and_returns_inside_the_window_are_moments() {
        let mut branch = branch(&[]);
        branch.window = [ms(1), ms(5)];
        let visits = "
            1ms n0 call send :80; 1ms n1 return recv :80
            2ms n1 call send :80; 3ms n0 return send :80
            4ms n0 new line; 4ms n0 line ready
            5ms n0 return send :80";
        let found: Vec<_> = moments(&branch, visits).iter().map(|moment| (moment.visit, moment.call)).collect();
        assert_eq!(found, [(3, Some(0)), (5, None)]);
    }

    #[test]
    fn moments_are_alike_in_one_group_at_one_site_after_the_same_change() {
        for (visits, expected) in [
            ("1ms n0 return send :80; 2ms n1 return send :80", true),
            ("1ms n0 return send :80; 2ms n2 return send :80", false),
            ("1ms n0 return send :80; 2ms n0 return send :81", false),
            ("1ms n0 return send :80; 2ms n0 return write /a; 3ms n0 return send :80", true),
            ("1ms n0 return fsync /a; 2ms n1 return write /a; 3ms n1 return fsync /a", false),
        ] {
            let moments = moments(&branch(&[]), visits);
            assert_eq!(moments[0].kind == moments[moments.len() - 1].kind, expected, "{visits}");
        }
    }

    #[test]
    fn a_restarted_node_recovers_until_it_receives_something() {
        let visits = "
            1ms n0 return read /a; 20ms n1 return read /a
            21ms n0 return read /a; 22ms n0 return recv :80; 23ms n0 return read /a";
        let moments = moments(&branch(&[kill("kill-1", 0, ms(5))]), visits);
        assert_eq!(moments.iter().map(|it| it.is_in_recovery).collect::<Vec<_>>(), [false, false, true, false, false]);
        assert_ne!(moments[0].kind, moments[2].kind);
    }

    #[test]
    fn the_sites_after_the_eighth_in_a_directory_are_alike() {
        let visits: String = ('k'..).take(12).map(|name| format!("1ms n0 return read /tmp/{name};")).collect();
        let kinds: BTreeSet<u64> = moments(&branch(&[]), &visits).iter().map(|moment| moment.kind).collect();
        assert_eq!(kinds.len(), 9);
    }
}
