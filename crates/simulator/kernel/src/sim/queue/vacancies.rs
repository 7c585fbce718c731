//! Which slots of the slab are vacant.
//!
//! Slots are vacated in the order of time, which is no order in memory. If they were reused in that order, a burst of
//! a million messages would wait for memory a million times. So neighbours are reused together.

/// A set of slot numbers, with a word for each 64 of them.
#[derive(Clone, Default)]
pub(super) struct Vacancies {
    /// The slot vacated last. It is still in the cache, and most events cause another at once.
    last: Option<u32>,
    /// Most runs need no other slots.
    first: u64,
    others: Vec<u64>,
    /// The words of `others` that are not zero.
    usable: Vec<u32>,
}

impl Vacancies {
    /// Removes one, if there is any.
    #[inline(always)]
    pub(super) fn take(&mut self) -> Option<u32> {
        if self.last.is_some() {
            return self.last.take();
        }
        if self.first == 0 { self.take_other() } else { Some(take_lowest(&mut self.first)) }
    }

    #[inline]
    fn take_other(&mut self) -> Option<u32> {
        let place = *self.usable.last()?;
        let word = &mut self.others[place as usize];
        let bit = take_lowest(word);
        if *word == 0 {
            self.usable.pop();
        }
        Some((place + 1) << 6 | bit)
    }

    /// Loads the word of a slot into the cache.
    #[inline]
    pub(super) fn prefetch(&self, slot: u32) {
        std::hint::black_box(self.others.get((slot as usize / 64).wrapping_sub(1)).copied());
    }

    /// Makes room for a new slot, which is in use.
    pub(super) fn extend_to(&mut self, slot: u32) {
        self.others.resize(slot as usize / 64, 0);
    }

    #[inline(always)]
    pub(super) fn insert(&mut self, slot: u32) {
        let Some(slot) = self.last.replace(slot) else { return };
        let Some(place) = (slot / 64).checked_sub(1) else { return self.first |= 1 << slot };
        let word = &mut self.others[place as usize];
        if *word == 0 {
            self.usable.push(place);
        }
        *word |= 1 << (slot % 64);
    }
}

#[inline(always)]
fn take_lowest(word: &mut u64) -> u32 {
    let bit = word.trailing_zeros();
    *word &= word.wrapping_sub(1);
    bit
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_slot_is_reused_once_and_beside_its_neighbours() {
        let mut vacancies = Vacancies::default();
        vacancies.extend_to(640);
        (0..640).for_each(|n| vacancies.insert(n * 77 % 640));
        vacancies.insert(640);
        assert_eq!(vacancies.take(), Some(640));
        let mut taken: Vec<u32> = std::iter::from_fn(|| vacancies.take()).collect();
        assert!(taken.chunks(64).all(|word| word.iter().copied().eq(word[0]..word[0] + 64)));
        taken.sort_unstable();
        assert!(taken.into_iter().eq(0..640));
    }
}
