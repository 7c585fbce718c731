//! The value that a majority has reached.

use seedstorm_model::process::{NodeId, Voters};

/// A follower that denies this often in a row what it had confirmed has lost its disk, and no longer counts for it. If
/// these were late answers after all, some entries are only sent once more.
pub(crate) const DENIALS: u32 = 16;

/// The greatest value that a majority of the voters has reached. Returns `None` if there are no voters.
#[cfg(feature = "all")]
pub(crate) fn quorum_value<T: Ord + Copy + Default>(voters: Voters, value: impl Fn(NodeId) -> T) -> Option<T> {
    nth_largest(voters.majority(), voters, value)
}

/// The greatest value that at least `count` of the voters have reached.
pub(crate) fn nth_largest<T: Ord + Copy + Default>(
    count: usize,
    voters: Voters,
    value: impl Fn(NodeId) -> T,
) -> Option<T> {
    // Most clusters are small, and clearing an array for the largest would take longer than the sort.
    if voters.len() <= FEW {
        sort_and_pick::<T, FEW>(count, voters, value)
    } else {
        sort_and_pick::<T, MANY>(count, voters, value)
    }
}

const FEW: usize = 8;
const MANY: usize = Voters::MAX as usize;

fn sort_and_pick<T: Ord + Copy + Default, const ROOM: usize>(
    count: usize,
    voters: Voters,
    value: impl Fn(NodeId) -> T,
) -> Option<T> {
    let mut values = [T::default(); ROOM];
    voters.iter().zip(&mut values).for_each(|(node, place)| *place = value(node));
    let values = &mut values[..voters.len()];
    values.sort_unstable();
    values.iter().copied().nth_back(count.saturating_sub(1))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(values: &[u64]) -> Option<u64> {
        let voters = (0..values.len() as u32).map(NodeId).collect();
        quorum_value(voters, |node| values[node.index()])
    }

    #[test]
    fn a_majority_has_reached_the_lower_median() {
        assert_eq!(of(&[7]), Some(7));
        assert_eq!(of(&[9, 1, 5]), Some(5));
        assert_eq!(of(&[4, 1, 3, 2]), Some(2));
        assert_eq!(of(&[5, 5, 0, 9, 0]), Some(5));
        assert_eq!(of(&[]), None);
        let many: Vec<u64> = (0..Voters::MAX.into()).collect();
        assert_eq!((of(&many[..9]), of(&many)), (Some(4), Some(63)));
    }
}
