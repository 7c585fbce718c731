//! The entries of a replicated log that the cluster view shows. They are the same on all nodes, so that they line up.

use std::ops::RangeInclusive;

/// The indices to show: the end of the longest log, or what surrounds the index of a violation once a log has reached
/// it. The window has `width` entries, and moves by a third of that at a time.
pub(crate) fn log_window(longest: u64, violated: Option<u64>, width: u64) -> RangeInclusive<u64> {
    let latest = longest.next_multiple_of(width / 3);
    let last = violated.map_or(latest, |index| latest.min(index.saturating_add(width / 3))).max(width);
    last - width + 1..=last
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_window_follows_the_longest_log_until_it_has_passed_the_violation() {
        assert_eq!([0, 9, 10, 50].map(|longest| log_window(longest, None, 9)), [1..=9, 1..=9, 4..=12, 43..=51]);
        assert_eq!([10, 50].map(|longest| log_window(longest, Some(20), 9)), [4..=12, 15..=23]);
        assert_eq!(log_window(50, Some(1), 9), 1..=9);
    }
}
