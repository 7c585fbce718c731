//! Pairwise settings: a few seeds in a row take the alternatives of `one_of` in such a way that any two alternatives of
//! two settings meet in one of them. As many seeds that draw them at random follow, and so on in turn.

use std::collections::BTreeSet;

use serde_json::Value;

use super::open_settings::OPEN_SECTIONS;
use seedstorm_base::rng::Seed;

/// With more alternatives than this in all, choosing the rows would take longer than a run.
pub(super) const ALTERNATIVES_MAX: usize = 200;

/// The lists of alternatives that are not themselves part of an alternative.
fn lists(document: &mut Value) -> Vec<&mut Vec<Value>> {
    fn gather<'v>(value: &'v mut Value, lists: &mut Vec<&'v mut Vec<Value>>) {
        match value {
            Value::Object(fields) => {
                for (name, inner) in fields {
                    match (name.as_str(), inner) {
                        ("one_of", Value::Array(list)) => lists.extend((!list.is_empty()).then_some(list)),
                        (_, inner) => gather(inner, lists),
                    }
                }
            }
            Value::Array(items) => items.iter_mut().for_each(|item| gather(item, lists)),
            _ => {}
        }
    }
    let mut lists = Vec::new();
    let sections = document.as_object_mut().into_iter().flatten();
    for (_, section) in sections.filter(|(name, _)| OPEN_SECTIONS.contains(&name.as_str())) {
        gather(section, &mut lists);
    }
    lists
}

/// Number of alternatives in all these lists.
pub(super) fn alternatives(document: &Value) -> usize {
    lists(&mut document.clone()).iter().map(|list| list.len()).sum()
}

/// Leaves only those alternatives in a scenario that this seed takes, unless it is one that draws them.
pub(super) fn narrow(document: &mut Value, seed: Seed) {
    let lists = lists(document);
    let rows = rows(&lists.iter().map(|list| list.len()).collect::<Vec<_>>());
    let place = seed.0.checked_rem(2 * rows.len() as u64).and_then(|place| usize::try_from(place).ok());
    for (list, &taken) in lists.into_iter().zip(place.and_then(|place| rows.get(place)).into_iter().flatten()) {
        *list = vec![list.swap_remove(taken)];
    }
}

/// A setting, and one of its alternatives.
type Choice = (usize, usize);

/// Rows with one alternative for each setting that contain all pairs. Each begins with a pair that is missing, and
/// takes for one setting after another the alternative that adds the most.
fn rows(sizes: &[usize]) -> Vec<Vec<usize>> {
    let choices = || sizes.iter().enumerate().flat_map(|(setting, &size)| (0..size).map(move |taken| (setting, taken)));
    let pairs = choices().flat_map(|one| choices().filter(move |other| one.0 < other.0).map(move |other| (one, other)));
    let mut missing: BTreeSet<(Choice, Choice)> = pairs.collect();
    let mut rows = Vec::new();
    while let Some(&(one, other)) = missing.first() {
        let mut row = vec![one, other];
        for (setting, &size) in sizes.iter().enumerate().filter(|&(setting, _)| setting != one.0 && setting != other.0)
        {
            let adds = |new: Choice| row.iter().filter(|&&old| missing.contains(&(old.min(new), old.max(new)))).count();
            // Among equals, they take turns.
            let best = (0..size).map(|n| (setting, (n + rows.len()) % size)).max_by_key(|&new| adds(new));
            row.extend(best);
        }
        row.sort_unstable();
        for (n, &one) in row.iter().enumerate() {
            row[n + 1..].iter().for_each(|&other| _ = missing.remove(&(one, other)));
        }
        rows.push(row.into_iter().map(|(_, taken)| taken).collect());
    }
    rows
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn few_rows_contain_all_pairs() {
        for (sizes, most) in [(vec![2; 10], 12), (vec![3, 2, 4, 2, 3, 5, 2], 26), (vec![1, 3], 3), (vec![4], 0)] {
            let rows = rows(&sizes);
            assert!(rows.len() <= most, "{sizes:?}: {} rows", rows.len());
            for (one, other) in (0..sizes.len()).flat_map(|other| (0..other).map(move |one| (one, other))) {
                let pairs: BTreeSet<_> = rows.iter().map(|row| (row[one], row[other])).collect();
                assert_eq!(pairs.len(), sizes[one] * sizes[other], "{sizes:?}: settings {one} and {other}");
            }
        }
    }
}
