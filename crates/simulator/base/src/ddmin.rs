//! Delta debugging over a list: removes large pieces first, then smaller ones, then single items.
//!
//! After Zeller and Hildebrandt (2002), "Simplifying and Isolating Failure-Inducing Input", with two changes: only
//! complements are tried, and a sweep continues at its current position instead of starting again. The result is
//! 1-minimal: no single item can be removed.

/// Removes items for as long as the rest is enough, and leaves that rest in `items`.
pub fn ddmin<T: Clone>(items: &mut Vec<T>, mut is_enough: impl FnMut(&[T]) -> bool) {
    if items.is_empty() || is_enough(&[]) {
        items.clear();
        return;
    }
    let mut size = items.len().div_ceil(2);
    loop {
        let before = items.len();
        sweep(items, size, &mut is_enough);
        match size {
            // Items that could not be removed while others were present may be removable now.
            1 if items.len() < before && items.len() > 1 => {}
            1 => return,
            _ => size = size.div_ceil(2).min(items.len().max(1)),
        }
    }
}

/// Tries to remove each piece of this size, the last one first, because removing late items changes the least.
fn sweep<T: Clone>(items: &mut Vec<T>, size: usize, is_enough: &mut impl FnMut(&[T]) -> bool) {
    let mut end = items.len();
    while end > 0 {
        let start = end.saturating_sub(size);
        // Removing all items has been tried already.
        if end - start < items.len() {
            let rest: Vec<T> = items[..start].iter().chain(&items[end..]).cloned().collect();
            if is_enough(&rest) {
                *items = rest;
            }
        }
        end = start;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn minimal(len: u32, is_enough: impl Fn(&[u32]) -> bool) -> (Vec<u32>, u32) {
        let mut calls = 0;
        let mut items: Vec<u32> = (0..len).collect();
        ddmin(&mut items, |rest| {
            calls += 1;
            is_enough(rest)
        });
        (items, calls)
    }

    #[test]
    fn exactly_the_required_items_remain() {
        let needed = [3, 50, 51, 97];
        let (left, calls) = minimal(100, |rest| needed.iter().all(|item| rest.contains(item)));
        assert_eq!(left, needed);
        assert!(calls < 100, "{calls} calls");
    }

    #[test]
    fn no_item_remains_if_none_is_required() {
        assert_eq!(minimal(100, |_| true), (vec![], 1));
        assert_eq!(minimal(0, |_| false), (vec![], 0));
    }

    #[test]
    fn all_items_remain_if_all_are_required() {
        let (left, calls) = minimal(7, |rest| rest.len() == 7);
        assert_eq!(left.len(), 7);
        assert!(calls < 20, "{calls} calls");
    }

    #[test]
    fn an_item_can_become_removable_after_another_one() {
        // Item 0 can only be removed after item 5.
        let (left, _) = minimal(8, |rest| rest.contains(&2) && (rest.contains(&0) || !rest.contains(&5)));
        assert_eq!(left, [2]);
    }

    #[test]
    fn one_of_several_solutions_remains() {
        let (left, _) = minimal(64, |rest| rest.iter().filter(|&&item| item % 2 == 0).count() >= 2);
        assert_eq!(left.len(), 2);
    }

    #[test]
    fn every_remaining_item_is_required() {
        // Not monotone: an odd number of items is never enough, unless it is one.
        let is_enough = |rest: &[u32]| rest.contains(&9) && (rest.len() == 1 || rest.len().is_multiple_of(2));
        let (left, _) = minimal(32, is_enough);
        let without = |n: usize| [&left[..n], &left[n + 1..]].concat();
        assert!((0..left.len()).all(|n| !is_enough(&without(n))), "{left:?}");
    }
}
