//! Shortened `Debug` output of long lists.

use std::fmt;

/// A list with the `Debug` output of a slice. The shortened form `{:-?}` shows only both ends of a long list.
///
/// Observers that look at a node after each of its turns use the shortened form: the state is formatted, compared and
/// stored every time, and a log can have thousands of entries. If a user asks for a single state, it is shown in full.
///
/// ```
/// # extern crate seedstorm_model as seedstorm;
/// use seedstorm::process::ElidedList;
/// let log: Vec<u32> = (1..=1000).collect();
/// assert!(format!("{:?}", ElidedList(&log)).contains("500"));
/// let short = format!("{:-?}", ElidedList(&log));
/// assert!(short.starts_with("[1, 2, 3, 4, … 972 more …, 977, ") && short.ends_with(", 1000]"));
/// ```
#[derive(Clone, Copy)]
pub struct ElidedList<'a, T>(pub &'a [T]);

/// How many items are shown at the start and at the end.
const FIRST: usize = 4;
const LAST: usize = 24;

impl<T: fmt::Debug> fmt::Debug for ElidedList<'_, T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self(list) = *self;
        let omitted = list.len().saturating_sub(FIRST + LAST);
        // No other `Debug` output depends on this flag, and it is passed on to nested values.
        if !f.sign_minus() || omitted == 0 {
            return list.fmt(f);
        }
        let (first, last) = (&list[..FIRST], &list[list.len() - LAST..]);
        f.debug_list().entries(first).entry(&format_args!("… {omitted} more …")).entries(last).finish()
    }
}
