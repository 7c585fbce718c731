//! A value for each watched peer. Small tables are stored inline, so that the state of a node fits into two cache lines
//! in runs with a million nodes.

/// Largest number of values that are stored inline.
const FEW: usize = 3;

/// One value for each slot.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum Table<T> {
    /// The number of slots in use, and the inline storage.
    Few(u8, [T; FEW]),
    /// Heap storage for larger tables.
    Many(Box<[T]>),
}

impl<T: Copy + Default> Table<T> {
    pub(super) fn new(slots: u32) -> Self {
        match u8::try_from(slots) {
            Ok(few) if usize::from(few) <= FEW => Self::Few(few, [T::default(); FEW]),
            _ => Self::Many(vec![T::default(); slots as usize].into()),
        }
    }

    #[inline]
    pub(super) fn slots(&self) -> &[T] {
        match self {
            Self::Few(few, slots) => &slots[..usize::from(*few)],
            Self::Many(slots) => slots,
        }
    }

    #[inline]
    pub(super) fn slots_mut(&mut self) -> &mut [T] {
        match self {
            Self::Few(few, slots) => &mut slots[..usize::from(*few)],
            Self::Many(slots) => slots,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn inline_and_heap_tables_have_the_requested_size() {
        for slots in [0, 1, 3, 4, 300] {
            let mut table: Table<u64> = Table::new(slots);
            assert_eq!(table.slots(), vec![0; slots as usize]);
            table.slots_mut().fill(7);
            assert_eq!(table.slots(), vec![7; slots as usize]);
        }
        assert_eq!(size_of::<Table<u64>>(), 32);
    }
}
