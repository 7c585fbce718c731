//! Adapts the availability budget to a group that has lost a member.

use seedstorm_base::ids::NodeSet;
use seedstorm_model::fault::budget::unavailable;
use seedstorm_model::fault::{FaultEntry, FaultKind, Target};

/// A budget that keeps a majority of `members` available must do so with one member fewer too. Returns `None` if the
/// lower budget could suppress a fault of the `timeline`, because the removed node would then seem to be needed.
pub(super) fn lowered_budget(budget: u32, members: u32, timeline: &[FaultEntry], nodes: &NodeSet) -> Option<u32> {
    let [before, after] = [1, 2].map(|less| members.saturating_sub(less) / 2);
    if budget > before || budget <= after {
        return Some(budget);
    }
    timeline.iter().all(|entry| unavailable_at(entry, timeline, nodes) <= after).then_some(after)
}

/// How many nodes can be unavailable when this fault has begun. A target that only the run can tell counts as one.
fn unavailable_at(entry: &FaultEntry, timeline: &[FaultEntry], nodes: &NodeSet) -> u32 {
    let (mut idle, mut cuts, mut unknown) = (Vec::new(), Vec::new(), 0);
    for other in timeline.iter().filter(|other| other.id == entry.id || may_begin_during(entry, other)) {
        match (other.kind.links(), &other.who) {
            _ if !uses_budget(other.kind.kind()) => {}
            (Some(links), _) if !links.cut.is_empty() => cuts.extend_from_slice(&links.cut),
            (None, Target::Nodes(targets)) => idle.extend(targets.iter()),
            _ => unknown += 1,
        }
    }
    unavailable(nodes, &idle.into_iter().collect(), &cuts) + unknown
}

fn may_begin_during(entry: &FaultEntry, other: &FaultEntry) -> bool {
    let [Some(at), Some(from)] = [entry, other].map(|it| it.at.filter(|_| it.after.is_none())) else { return true };
    from <= at && other.lasts.is_none_or(|lasts| at <= from + lasts)
}

/// Whether the simulator counts this kind of fault against the budget.
fn uses_budget(kind: FaultKind) -> bool {
    use FaultKind as Kind;
    matches!(
        kind,
        Kind::Crash
            | Kind::Kill
            | Kind::Power
            | Kind::Wipe
            | Kind::Damage
            | Kind::Pause
            | Kind::SyncFail
            | Kind::DiskFull
            | Kind::Retire
            | Kind::Upgrade
            | Kind::DiskStall
            | Kind::Terminate
            | Kind::NewAddress
            | Kind::Partition
            | Kind::Clog
    )
}
