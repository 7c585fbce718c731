//! The README stays short. Words are counted as by `wc -w`, with code and tables.

use crate::book::root;

const MOST_WORDS: usize = 800;

#[test]
fn the_readme_is_within_its_limit() {
    let words = std::fs::read_to_string(root().join("README.md")).unwrap().split_whitespace().count();
    assert!(
        words <= MOST_WORDS,
        "README.md has {words} words; the limit is {MOST_WORDS}, so move details to the guide"
    );
}
