//! Storage for the payloads, and the packed keys that refer to them.
//!
//! An event is written once, by `insert`, and moved once, by `take`. Everything that orders events works on keys or on
//! slot numbers. A slot also holds its own key. The ring can therefore store four bytes per event, and reading a key
//! loads the cache line in which its payload begins. For the same reason slots are aligned to cache lines: payloads of
//! up to 40 bytes take one, up to 104 bytes take two.

use std::mem::ManuallyDrop;

use super::vacancies::Vacancies;

/// Times are below two to this power: 2^56 ns are 833 days.
pub(super) const TIME_BITS: u32 = 56;
const SEQ_BITS: u32 = 40;
const SLOT_BITS: u32 = 32;

/// `time:56, seq:40, slot:32`, so that comparing two integers compares time and then sequence.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Key(u128);

impl Key {
    /// Later than every real key.
    pub(super) const LAST: Self = Self(u128::MAX);

    #[inline(always)]
    fn new(time: u64, seq: u64, slot: u32) -> Self {
        assert!(time >> TIME_BITS == 0, "event time {time} ns is beyond 2^56");
        assert!(seq >> SEQ_BITS == 0, "sequence number {seq} is beyond 2^40");
        let order = (u128::from(time) << SEQ_BITS) | u128::from(seq);
        Self((order << SLOT_BITS) | u128::from(slot))
    }

    /// When the event is due, in nanoseconds.
    #[inline]
    pub(crate) fn time(self) -> u64 {
        (self.0 >> (SEQ_BITS + SLOT_BITS)) as u64
    }

    /// The tie-breaker among events of one instant.
    #[inline]
    pub(crate) fn seq(self) -> u64 {
        (self.0 >> SLOT_BITS) as u64 & ((1 << SEQ_BITS) - 1)
    }

    /// The slot of the event in the slab.
    #[inline]
    pub(super) fn slot(self) -> u32 {
        self.0 as u32
    }
}

/// A vacant slot has no event.
#[derive(Clone)]
#[repr(align(64))]
struct Slot<E> {
    key: Key,
    event: Option<E>,
}

/// Payloads by slot number.
#[derive(Clone)]
pub(super) struct Slab<E> {
    slots: Vec<Slot<E>>,
    vacant: Vacancies,
    len: usize,
}

impl<E> Slab<E> {
    pub(super) fn new() -> Self {
        Self { slots: Vec::new(), vacant: Vacancies::default(), len: 0 }
    }

    pub(super) fn events(&self) -> impl Iterator<Item = &E> {
        self.slots.iter().filter_map(|slot| slot.event.as_ref())
    }

    pub(super) fn len(&self) -> usize {
        self.len
    }

    /// Stores the event and returns its key.
    #[inline(always)]
    pub(super) fn insert(&mut self, time: u64, seq: u64, event: ManuallyDrop<E>) -> Key {
        // The event is used only to fill its slot, so that it is constructed there instead of being copied.
        let number = self.vacant.take().unwrap_or_else(|| self.grow());
        self.len += 1;
        let slot = &mut self.slots[number as usize];
        slot.key = Key::new(time, seq, number);
        // The slot is vacant, so there is nothing to drop.
        std::mem::forget(slot.event.replace(ManuallyDrop::into_inner(event)));
        slot.key
    }

    /// Appends a slot, and returns its number.
    #[cold]
    fn grow(&mut self) -> u32 {
        let number = self.slots.len() as u32;
        assert!(number < u32::MAX, "more than 2^32 events pending");
        self.slots.push(Slot { key: Key::LAST, event: None });
        self.vacant.extend_to(number);
        number
    }

    /// Moves the event out and vacates its slot.
    #[inline(always)]
    pub(super) fn take(&mut self, number: u32) -> E {
        self.vacant.insert(number);
        self.len -= 1;
        self.slots[number as usize].event.take().expect("a key stands for exactly one event")
    }

    /// Changes the time of an event. Returns its new key.
    pub(super) fn reschedule(&mut self, number: u32, to: impl FnOnce(u64, &E) -> u64) -> Key {
        let slot = &mut self.slots[number as usize];
        let event = slot.event.as_ref().expect("a key stands for exactly one event");
        slot.key = Key::new(to(slot.key.time(), event), slot.key.seq(), number);
        slot.key
    }

    pub(super) fn key(&self, number: u32) -> Key {
        self.slots[number as usize].key
    }

    /// An event that will be taken soon.
    pub(super) fn upcoming(&self, number: u32) -> Option<&E> {
        self.vacant.prefetch(number);
        self.slots[number as usize].event.as_ref()
    }
}
