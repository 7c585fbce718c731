//! The table of bugs of a protocol that consists of parts.

use seedstorm_model::protocol::BugInfo;

/// The bugs of two parts. `N` is their number.
pub(crate) const fn joined<const N: usize>(one: &[BugInfo], other: &[BugInfo]) -> [BugInfo; N] {
    let mut all = [one[0]; N];
    let mut n = 1;
    while n < N {
        all[n] = if n < one.len() { one[n] } else { other[n - one.len()] };
        n += 1;
    }
    all
}
