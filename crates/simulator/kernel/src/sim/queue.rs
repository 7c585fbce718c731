//! The queue of pending events, in the order in which they will happen.
//!
//! # The order
//!
//! Events are popped by `(time, seq)`. Sequence numbers are assigned in the order of pushes, so events of one instant
//! are first in, first out. Everything below affects only speed, never the order.
//!
//! # The structure
//!
//! Most simulated messages are due within milliseconds, spread fairly evenly; timers are due somewhat later. This suits
//! a calendar queue: a push appends the event to the bucket of its time, and only the few events of the current bucket
//! are ever sorted. There are four parts, and all but the first have their own file:
//!
//! - the *run*, which is the open bucket: a short sorted list whose last element is due next;
//! - the `ring`, the unsorted buckets after it, for one turn of the ring;
//! - the `heap`, for events beyond that turn, and for those that would have to be inserted too deep into the run. A key
//!   stays there until it is due or until its bucket is opened. Both are correct, because every pop takes the earlier
//!   one of the first keys in the run and in the heap;
//! - the `slab`, which owns the payloads, so that the other three move only small keys.
//!
//! With a dozen events or fewer there is no ring: one bucket spans all time, all events are in the run, and a push is
//! one pass over it. At that size nothing is faster.
//!
//! # Automatic tuning
//!
//! A bucket should hold a few events when it is opened ([`bucket_target`]). With many more, sorting dominates the cost;
//! with many fewer, finding the next bucket does. Whenever as many events have been popped as are pending, their mean
//! spacing gives the ideal width, and the structure is rebuilt if the buckets are far too wide or too narrow. It is
//! also rebuilt if the number of events has outgrown the ring or fallen far below it, or if an outdated width sends too
//! many events to the heap. A rebuild costs as much as a few pops per pending event, and at least one pop or push per
//! pending event lies between two rebuilds. The thresholds for growing and shrinking differ, which prevents flapping.
//!
//! # Prefetching
//!
//! With a million events pending, almost nothing is in the cache, and most of the time is spent waiting for memory. An
//! opened bucket shows which events come next, so their payloads can be fetched together instead of one after another.
//! The queue does this for the payloads when it reads their keys. For the data that the events will use,
//! [`Queue::upcoming`] shows the events to the caller.

mod heap;
mod ring;
mod slab;
#[cfg(test)]
mod tests;
mod vacancies;

use std::cell::Cell;
use std::mem::ManuallyDrop;

use heap::Heap;
use ring::{MIN_BUCKETS, Ring};
use slab::{Key, Slab, TIME_BITS};

/// The ring is used if more events than this are pending.
const RING_ABOVE: usize = 12;

/// The ring is dropped again if fewer events than this are pending.
const RING_BELOW: usize = 6;

/// How many events a bucket should hold at most when it is opened, for this number of pending events. Widths are
/// rounded down to powers of two. While everything is in the cache, sorting dominates the cost, and small buckets are
/// best. With very many events, large buckets are better: a few of them stay in the cache, and more payloads are
/// fetched at once.
const fn bucket_target(pending: usize) -> usize {
    if pending < 1 << 15 { 16 } else { 32 }
}

/// How deep into the run a late event may be inserted; deeper ones go to the heap.
const RUN_REACH: usize = 64;

/// Sequence numbers from here on are reserved for events that come last at their instant.
const LAST_FROM: u64 = 1 << 39;

/// Longest bucket that is sorted by counting, which is quadratic but has no branches that depend on the keys.
const SMALL_SORT: usize = 32;

/// Maximum number of events shown to the caller at once, so that they do not push each other out of the cache.
const UPCOMING: usize = 64;

/// Minimum number of pops before the bucket width is checked.
const MIN_WINDOW: u64 = 1024;

/// Pending events, ordered by time, and by sequence number within one instant.
///
/// Times are nanoseconds below 2^56 (833 days), and sequence numbers are below 2^40. Both limits are asserted, and also
/// that time never runs backwards.
#[derive(Clone)]
pub(crate) struct Queue<E> {
    slab: Slab<E>,
    /// The open bucket, the earliest event last.
    run: Vec<Key>,
    /// The open bucket before it is sorted; empty between calls.
    opened: Vec<Key>,
    heap: Heap,
    ring: Ring,
    next_seq: u64,
    /// The time of the last pop.
    now: u64,
    /// How many events a bucket should hold.
    target: usize,
    /// How many keys, counted from the latest one, `upcoming` has not shown yet.
    not_shown: usize,
    /// If more events than this are pending, the structure is rebuilt for more.
    grow_above: usize,
    /// If fewer events than this are pending, it is rebuilt for fewer. Zero if there is no ring.
    shrink_below: usize,
    window: Window,
}

/// Observations since the bucket width was last checked.
#[derive(Clone, Default)]
struct Window {
    start: u64,
    pops: u64,
    /// Pushes that went to the heap because they belonged too deep into the run.
    spills: u64,
}

impl<E> Default for Queue<E> {
    fn default() -> Self {
        Self::new()
    }
}

impl<E> Queue<E> {
    /// Creates an empty queue at time zero.
    pub(crate) fn new() -> Self {
        Self {
            slab: Slab::new(),
            run: Vec::new(),
            opened: Vec::new(),
            heap: Heap::new(),
            ring: Ring::new(),
            next_seq: 0,
            now: 0,
            target: bucket_target(0),
            not_shown: 0,
            grow_above: RING_ABOVE,
            shrink_below: 0,
            window: Window::default(),
        }
    }

    /// How many events are pending.
    pub(crate) fn len(&self) -> usize {
        self.slab.len()
    }

    /// Whether no event is pending.
    pub(crate) fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Reserves the next sequence number for a later [`Queue::push_with`].
    pub(crate) fn reserve_seq(&mut self) -> u64 {
        let seq = self.next_seq;
        self.next_seq += 1;
        seq
    }

    /// The next sequence number.
    pub(crate) fn peek_seq(&self) -> u64 {
        self.next_seq
    }

    /// Adds an event due at `time` ns, after those already pending for that instant.
    #[inline(always)]
    pub(crate) fn push(&mut self, time: u64, event: E) {
        let event = ManuallyDrop::new(event);
        let seq = self.reserve_seq();
        self.push_with(time, seq, ManuallyDrop::into_inner(event));
    }

    /// Adds an event due at `time` ns, under a sequence number reserved with [`Queue::reserve_seq`].
    ///
    /// The order of two events with the same number and time is undefined. The second one must therefore be without
    /// effect.
    #[inline(always)]
    pub(crate) fn push_with(&mut self, time: u64, seq: u64, event: E) {
        // If a panic had to drop the event, it would be constructed on the stack and then copied into its slot.
        let event = ManuallyDrop::new(event);
        assert!(time >= self.now, "event at {time} ns is before the current time, {} ns", self.now);
        let key = self.slab.insert(time, seq, event);
        self.add(key);
    }

    /// The part of a push that is the same for all kinds of events.
    #[inline(never)]
    fn add(&mut self, key: Key) {
        if self.has_ring() || self.len() > RING_ABOVE || key < self.run_first() {
            self.place(key);
        } else {
            self.insert_without_branches(key);
        }
        if self.len() > self.grow_above {
            self.rebuild(None);
        }
    }

    /// Adds an event due at `time` ns that comes after all other events of that instant, even those pushed later. Among
    /// such events a lower `rank` goes first.
    pub(crate) fn push_last(&mut self, time: u64, rank: u32, event: E) {
        self.push_with(time, LAST_FROM + u64::from(rank), event);
    }

    /// The time of the next event. Needs `mut` because it may open a bucket.
    #[cfg(test)]
    pub(crate) fn peek_time(&mut self) -> Option<u64> {
        if self.is_empty() {
            return None;
        }
        self.prepare();
        Some(self.run_first().min(self.heap.first()).time())
    }

    /// Removes the next event. Returns its time, its sequence number and the event.
    #[cfg(test)]
    pub(crate) fn pop(&mut self) -> Option<(u64, u64, E)> {
        self.pop_until(u64::MAX)
    }

    /// Removes the next event if it is due at `limit` ns or before.
    #[inline(always)]
    pub(crate) fn pop_until(&mut self, limit: u64) -> Option<(u64, u64, E)> {
        let key = self.pop_key_until(limit)?;
        Some((key.time(), key.seq(), self.take(key)))
    }

    /// The first half of [`pop_until`](Queue::pop_until). The caller must then [`take`](Queue::take) the event. If it
    /// does so just before it matches on it, the event is not copied as a whole.
    #[inline(always)]
    pub(super) fn pop_key_until(&mut self, limit: u64) -> Option<Key> {
        let key = match self.run.last() {
            Some(&key) if key < self.heap.first() && key.time() <= limit => {
                self.run.pop();
                key
            }
            _ => self.take_any_key(limit)?,
        };
        self.now = key.time();
        self.window.pops = self.window.pops.wrapping_add(1);
        Some(key)
    }

    /// Moves out the event of the key that was just popped.
    #[inline(always)]
    pub(super) fn take(&mut self, key: Key) -> E {
        self.slab.take(key.slot())
    }

    /// Removes the next key, wherever it is. Not inlined, so that the usual pop stays small.
    #[inline(never)]
    fn take_any_key(&mut self, limit: u64) -> Option<Key> {
        if self.is_empty() {
            return None;
        }
        self.prepare();
        let (in_run, in_heap) = (self.run_first(), self.heap.first());
        if in_run.min(in_heap).time() > limit {
            return None;
        }
        if in_run < in_heap { self.run.pop() } else { self.heap.pop() }
    }

    /// The pending events, in no particular order.
    pub(crate) fn events(&self) -> impl Iterator<Item = &E> {
        self.slab.events()
    }

    /// Changes the times of pending events. `to` gets each event with its time, in order, and returns the new time.
    /// Sequence numbers stay.
    pub(crate) fn reschedule(&mut self, mut to: impl FnMut(u64, &E) -> u64) {
        let mut keys = self.collect();
        keys.sort_unstable();
        for key in &mut keys {
            *key = self.slab.reschedule(key.slot(), &mut to);
        }
        self.arrange(None, keys);
    }

    /// The next events, each shown about once, so that the caller can prefetch the data that they will use.
    ///
    /// Call it after every pop, before handling the event. Usually it yields nothing; after a bucket was opened it
    /// yields that bucket's events. If the caller reads one byte of each event's node, and passes the sum to
    /// [`std::hint::black_box`], the processor waits for all those nodes at once. This is only a hint: later pushes may
    /// come first, so nothing but speed may depend on it.
    pub(crate) fn upcoming(&mut self) -> impl Iterator<Item = &E> {
        let len = self.run.len();
        let is_due = self.not_shown > 0 && len <= self.not_shown;
        let start = if is_due { len.saturating_sub(UPCOMING) } else { len };
        self.not_shown = self.not_shown.min(start);
        let slab = &self.slab;
        self.run[start..].iter().rev().filter_map(|key| slab.upcoming(key.slot()))
    }

    #[inline(always)]
    fn run_first(&self) -> Key {
        self.run.last().copied().unwrap_or(Key::LAST)
    }

    #[inline(always)]
    fn place(&mut self, key: Key) {
        let bucket = self.ring.bucket(key.time());
        if self.ring.covers(bucket) {
            self.ring.push(bucket, key.slot());
        } else if bucket > self.ring.open() {
            self.heap.push(key);
        } else {
            self.insert_in_run(key);
        }
    }

    /// Inserts a key into a short run, but not as its earliest. With random latencies, the end of an insertion sort
    /// cannot be predicted. This loop always passes the whole run, so the processor can start on the next event
    /// before it knows the time of this one.
    #[inline(always)]
    fn insert_without_branches(&mut self, key: Key) {
        let first = self.run_first();
        let run = Cell::from_mut(self.run.as_mut_slice()).as_slice_of_cells();
        let mut earlier = 1usize;
        for pair in run.windows(2).rev() {
            let is_earlier = usize::from(pair[0].get() < key);
            pair[is_earlier].set(pair[0].get());
            earlier = earlier.wrapping_add(is_earlier);
        }
        run[run.len() - earlier].set(key);
        self.run.push(first);
    }

    /// One step of insertion sort. It starts at the end, where messages without delay belong.
    #[inline]
    fn insert_in_run(&mut self, key: Key) {
        let len = self.run.len();
        if len >= RUN_REACH && self.run[len - RUN_REACH] < key {
            return self.spill(key);
        }
        self.run.push(key);
        let Some((mut hole, others)) = self.run.split_last_mut() else { return };
        for earlier in others.iter_mut().rev().take_while(|other| **other < key) {
            *hole = *earlier;
            hole = earlier;
        }
        *hole = key;
    }

    /// Puts a key on the heap that belongs too deep into the run. If this happens often, the open bucket is too wide,
    /// or was opened by a peek into the far future. The structure is then rebuilt from the current time.
    #[cold]
    fn spill(&mut self, key: Key) {
        self.heap.push(key);
        self.window.spills += 1;
        if self.window.spills >= self.window_len() {
            self.rebuild(self.observed_width());
        }
    }

    /// Ensures that the next event is in the run or in the heap. There must be one.
    #[inline(always)]
    fn prepare(&mut self) {
        if self.run.is_empty() {
            self.refill();
        }
    }

    fn refill(&mut self) {
        self.adapt();
        if self.run.is_empty() {
            self.open_next();
        }
    }

    fn open_next(&mut self) {
        let in_heap = self.ring.bucket(self.heap.first().time());
        let in_ring = self.ring.next_occupied().unwrap_or(in_heap);
        // A key on the heap may belong to a bucket before the open one, but the ring never turns back.
        let bucket = in_ring.min(in_heap).max(self.ring.open());
        let (opened, slab) = (&mut self.opened, &self.slab);
        self.ring.open_bucket(bucket, |slot| opened.push(slab.key(slot)));
        while opened.len() < RUN_REACH && self.ring.bucket(self.heap.first().time()) <= bucket {
            let Some(key) = self.heap.pop() else { break };
            opened.push(key);
        }
        self.sort_opened();
    }

    /// Sorts the opened keys into the run.
    fn sort_opened(&mut self) {
        sort_into(&mut self.run, &mut self.opened);
        self.not_shown = self.run.len();
    }

    fn adapt(&mut self) {
        if self.len() < self.shrink_below {
            self.rebuild(None);
        } else if self.window.pops >= self.window_len() {
            let width = self.observed_width().filter(|&width| self.has_ring() && self.ring.is_unfit(width));
            if width.is_some() {
                self.rebuild(width);
            }
            self.restart_window();
        }
    }

    /// Rebuilds the structure with buckets of `width` ns, or of an estimated width.
    #[inline(never)]
    fn rebuild(&mut self, width: Option<u64>) {
        let keys = self.collect();
        self.arrange(width, keys);
    }

    /// Puts the keys of all pending events in their places.
    fn arrange(&mut self, width: Option<u64>, mut keys: Vec<Key>) {
        self.reshape(width, &mut keys);
        for key in keys {
            if self.ring.bucket(key.time()) <= self.ring.open() {
                self.opened.push(key);
            } else {
                self.place(key);
            }
        }
        self.sort_opened();
        self.restart_window();
    }

    /// Takes out all keys, in no particular order.
    fn collect(&mut self) -> Vec<Key> {
        let mut keys = self.heap.take();
        keys.reserve_exact(self.len() - keys.len());
        keys.append(&mut self.run);
        let slab = &self.slab;
        self.ring.drain(|slot| keys.push(slab.key(slot)));
        keys
    }

    fn reshape(&mut self, width: Option<u64>, keys: &mut [Key]) {
        let enough = if self.has_ring() { RING_BELOW } else { RING_ABOVE + 1 };
        if keys.len() < enough {
            self.ring.reset(TIME_BITS, MIN_BUCKETS, self.now);
            (self.shrink_below, self.grow_above) = (0, RING_ABOVE);
            return;
        }
        self.target = bucket_target(keys.len());
        // The factor 4: evenly spread latencies that start at zero take twice as many buckets as if all were full, and
        // rounding may halve the width.
        let buckets = (4 * keys.len() / self.target).next_power_of_two().max(MIN_BUCKETS);
        let width = width.or_else(|| estimated_width(self.now, keys, self.target)).unwrap_or(1);
        self.ring.reset(width.max(1).ilog2().min(TIME_BITS - 1), buckets, self.now);
        self.grow_above = buckets * self.target / 2;
        self.shrink_below = if buckets > MIN_BUCKETS { buckets * self.target / 64 } else { RING_BELOW };
    }

    fn has_ring(&self) -> bool {
        self.shrink_below > 0
    }

    /// Number of pops or pushes after which a rebuild has paid off.
    fn window_len(&self) -> u64 {
        MIN_WINDOW.max(self.len() as u64)
    }

    fn restart_window(&mut self) {
        self.window = Window { start: self.now, ..Window::default() };
    }

    fn observed_width(&self) -> Option<u64> {
        width_for(self.now - self.window.start, self.window.pops, self.target)
    }
}

/// Moves the opened keys to the run, sorted with the earliest last.
fn sort_into(run: &mut Vec<Key>, opened: &mut Vec<Key>) {
    if opened.len() > SMALL_SORT {
        run.append(opened);
        run.sort_unstable_by(|a, b| b.cmp(a));
    } else {
        // The position of a key is the number of later ones. Each pair is compared once, and counted for both keys.
        let mut places = [0u8; SMALL_SORT];
        for (i, key) in opened.iter().enumerate() {
            let mut later = 0u8;
            for (other, place) in opened[..i].iter().zip(&mut places) {
                let is_later = u8::from(other > key);
                later = later.wrapping_add(is_later);
                *place = place.wrapping_add(is_later ^ 1);
            }
            places[i] = later;
        }
        run.extend_from_slice(opened);
        for (i, key) in opened.iter().enumerate() {
            run[usize::from(places[i])] = *key;
        }
        opened.clear();
    }
}

/// Returns the width at which a bucket holds `target` events, if `events` are spread over `span` ns.
fn width_for(span: u64, events: u64, target: usize) -> Option<u64> {
    let width = (span * target as u64).checked_div(events)?;
    (span > 0).then_some(width)
}

/// Estimates the width from the earliest quarter of the pending events, or from more if all of those are at one
/// instant.
fn estimated_width(now: u64, keys: &mut [Key], target: usize) -> Option<u64> {
    (1..=4).find_map(|quarter| {
        let count = (keys.len() * quarter / 4).max(1);
        let (_, last, _) = keys.select_nth_unstable(count - 1);
        width_for(last.time() - now, count as u64, target)
    })
}
