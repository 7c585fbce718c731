//! Flags that no version of Linux defines.

#[test]
fn unknown_flags_are_refused_or_ignored_as_by_the_real_kernel() {
    crate::compare("unknown_flags");
}
