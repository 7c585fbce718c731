//! The promises that the settings of a sweep give up.

use std::collections::BTreeMap;

use crate::report::terminal::{count, plural};
use crate::sweep::results::Results;

/// A sentence for each, and one about the runs that violated them.
pub(super) fn sentences(results: &Results) -> Vec<String> {
    let mut cells: BTreeMap<&str, u64> = BTreeMap::new();
    results.cells.iter().flat_map(|cell| &cell.gives_up).for_each(|text| *cells.entry(text).or_default() += 1);
    let all = results.cells.len() as u64;
    let sentence = |(text, cells): (&str, u64)| {
        if cells == all { text.to_owned() } else { format!("{text}, in {} of {}", count(cells), plural(all, "cell")) }
    };
    let counted = results.cells.iter().map(|cell| cell.counted).sum();
    let counted =
        (counted > 0).then(|| format!("{} violated a weakened guarantee and continued", plural(counted, "run")));
    cells.into_iter().map(sentence).chain(counted).collect()
}
