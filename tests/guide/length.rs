//! The README, the guide and the skill stay short. Words are counted as by `wc -w`, with code and tables.

use crate::book::{Page, SKILL};

/// The words of the pages at or below a path, except those of the generated reference.
fn words(path: &str) -> usize {
    let is_generated = |page: &Page| page.text.contains("<!-- ") && page.text.contains("`UPDATE_GUIDE=1 ");
    let pages = Page::all().into_iter().filter(|page| page.name.starts_with(path) && !is_generated(page));
    pages.map(|page| page.text.split_whitespace().count()).sum()
}

#[test]
fn the_documents_are_within_their_limits() {
    for (path, limit) in [("README.md", 800), (SKILL, 1_000), ("docs/src", 40_000)] {
        let words = words(path);
        assert!((1..=limit).contains(&words), "{path} has {words} words; the limit is {limit}, so remove repetition");
    }
}
