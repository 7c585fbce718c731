//! Common sequential objects: the result of each operation, and the state after it.
//!
//! An operation consists of its argument and its result. If there was no reply, the result is unknown. An operation
//! that only reads then carries no information, and the caller leaves it out of the history.

mod unobserved;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::hash::Hash;
use std::marker::PhantomData;
use std::sync::Arc;

use super::{Call, Model, Unobserved};

/// A register that holds one value, with compare-and-set.
#[derive(Clone, Debug)]
pub struct Register<V> {
    /// Its initial value.
    pub initial: V,
}

/// An operation on a [`Register`].
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum RegisterOp<V> {
    /// It held this value.
    Read(V),
    /// It holds this value from then on.
    Write(V),
    /// It held the first value, and holds the second from then on.
    Cas(V, V),
    /// It held another value than this, and nothing was set.
    CasFailed(V),
    /// There was no reply: if it held the first value, it holds the second from then on.
    CasUnknown(V, V),
}

impl<V: Clone + Eq + Hash> Model for Register<V> {
    type Op = RegisterOp<V>;
    type State = V;

    fn initial(&self) -> V {
        self.initial.clone()
    }

    fn step(&self, held: &V, op: &RegisterOp<V>) -> Option<V> {
        match op {
            RegisterOp::Read(value) => (held == value).then(|| held.clone()),
            RegisterOp::Write(value) => Some(value.clone()),
            RegisterOp::Cas(from, to) => (held == from).then(|| to.clone()),
            RegisterOp::CasFailed(from) => (held != from).then(|| held.clone()),
            RegisterOp::CasUnknown(from, to) => Some(if held == from { to.clone() } else { held.clone() }),
        }
    }

    fn is_read(&self, op: &RegisterOp<V>) -> bool {
        matches!(op, RegisterOp::Read(_) | RegisterOp::CasFailed(_))
    }

    fn accepts_read(&self, held: &V, read: &RegisterOp<V>) -> bool {
        match read {
            RegisterOp::Read(value) => held == value,
            RegisterOp::CasFailed(from) => held != from,
            RegisterOp::Write(_) | RegisterOp::Cas(..) | RegisterOp::CasUnknown(..) => false,
        }
    }

    fn unobserved(&self, calls: &[Call<RegisterOp<V>>]) -> Option<Unobserved> {
        unobserved::in_register(calls)
    }

    fn may_prepare(&self, held: &V, unknown: &RegisterOp<V>, next: &RegisterOp<V>) -> bool {
        let (RegisterOp::Write(to) | RegisterOp::Cas(_, to) | RegisterOp::CasUnknown(_, to)) = unknown else {
            return false;
        };
        match next {
            RegisterOp::Read(from) | RegisterOp::Cas(from, _) | RegisterOp::CasUnknown(from, _) => {
                to == from && held != from
            }
            RegisterOp::CasFailed(from) => held == from && to != from,
            RegisterOp::Write(_) => false,
        }
    }
}

/// One key of a store of strings: `put` overwrites, `append` extends, `cas` overwrites an expected value.
#[derive(Clone, Copy, Debug, Default)]
pub struct Text;

/// An operation on a [`Text`].
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum TextOp {
    /// It held this string.
    Get(Arc<str>),
    /// It holds this string from then on.
    Put(Arc<str>),
    /// This string is appended to the one that it held.
    Append(Arc<str>),
    /// It held the first string, and holds the second from then on.
    Cas(Arc<str>, Arc<str>),
    /// It held another string than this, and nothing was set.
    CasFailed(Arc<str>),
    /// There was no reply: if it held the first string, it holds the second from then on.
    CasUnknown(Arc<str>, Arc<str>),
}

impl Model for Text {
    type Op = TextOp;
    type State = String;

    fn initial(&self) -> String {
        String::new()
    }

    fn step(&self, held: &String, op: &TextOp) -> Option<String> {
        match op {
            TextOp::Get(value) => (**value == **held).then(|| held.clone()),
            TextOp::Put(value) => Some(value.to_string()),
            TextOp::Append(more) => Some([held, &**more].concat()),
            TextOp::Cas(from, to) => (**from == **held).then(|| to.to_string()),
            TextOp::CasFailed(from) => (**from != **held).then(|| held.clone()),
            TextOp::CasUnknown(from, to) => Some(if **from == **held { to.to_string() } else { held.clone() }),
        }
    }

    fn is_read(&self, op: &TextOp) -> bool {
        matches!(op, TextOp::Get(_) | TextOp::CasFailed(_))
    }

    fn accepts_read(&self, held: &String, read: &TextOp) -> bool {
        match read {
            TextOp::Get(value) => **value == **held,
            TextOp::CasFailed(from) => **from != **held,
            TextOp::Put(_) | TextOp::Append(_) | TextOp::Cas(..) | TextOp::CasUnknown(..) => false,
        }
    }

    fn may_become(&self, held: &String, read: &TextOp) -> bool {
        match read {
            TextOp::Get(value) => value.starts_with(held.as_str()),
            _ => true,
        }
    }

    fn may_lose_state(&self, op: &TextOp) -> bool {
        matches!(op, TextOp::Put(_) | TextOp::Cas(..) | TextOp::CasUnknown(..))
    }

    fn may_lead_to(&self, lossy: &TextOp, read: &TextOp) -> bool {
        match (lossy, read) {
            (TextOp::Put(text) | TextOp::Cas(_, text) | TextOp::CasUnknown(_, text), TextOp::Get(value)) => {
                value.starts_with(&**text)
            }
            _ => true,
        }
    }

    fn unobserved(&self, calls: &[Call<TextOp>]) -> Option<Unobserved> {
        unobserved::in_text(calls)
    }

    fn may_prepare(&self, held: &String, unknown: &TextOp, next: &TextOp) -> bool {
        match next {
            TextOp::Get(whole) | TextOp::Cas(whole, _) | TextOp::CasUnknown(whole, _) => {
                let may_yield = match unknown {
                    TextOp::Put(to) | TextOp::Cas(_, to) | TextOp::CasUnknown(_, to) => to == whole,
                    TextOp::Append(more) => whole.ends_with(&**more),
                    TextOp::Get(_) | TextOp::CasFailed(_) => false,
                };
                may_yield && **whole != **held
            }
            TextOp::CasFailed(from) => **from == **held,
            TextOp::Append(_) => true,
            TextOp::Put(_) => false,
        }
    }

    fn grows_state(&self, op: &TextOp) -> bool {
        matches!(op, TextOp::Append(_))
    }

    fn heap_bytes(&self, held: &String) -> usize {
        held.capacity()
    }
}

/// Several registers that are read and written atomically.
#[derive(Clone, Debug)]
pub struct Registers<K, V> {
    /// Their initial values; all others hold `missing`.
    pub initial: BTreeMap<K, V>,
    /// The initial value of registers that are not in `initial`.
    pub missing: V,
}

/// A part of an operation on [`Registers`].
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Micro<K, V> {
    /// This register held this value.
    Read(K, V),
    /// This register holds this value from then on.
    Write(K, V),
    /// This register holds so much more from then on.
    Add(K, i64),
    /// This register held at least this, and holds so much less from then on.
    Take(K, i64),
}

/// A value that may be a number.
pub trait MaybeNumber: Sized {
    /// The sum, if this is a number and can hold it.
    fn plus(&self, more: i64) -> Option<Self>;

    /// Whether this is a number, and at least as large.
    fn is_at_least(&self, least: i64) -> bool;
}

impl<K: Clone + Ord + Hash, V: Clone + Eq + Hash + MaybeNumber> Model for Registers<K, V> {
    type Op = Vec<Micro<K, V>>;
    type State = BTreeMap<K, V>;

    fn initial(&self) -> BTreeMap<K, V> {
        self.initial.clone()
    }

    fn step(&self, held: &BTreeMap<K, V>, op: &Vec<Micro<K, V>>) -> Option<BTreeMap<K, V>> {
        let mut after = held.clone();
        for micro in op {
            match micro {
                Micro::Read(key, value) if after.get(key).unwrap_or(&self.missing) != value => return None,
                Micro::Read(..) => {}
                Micro::Write(key, value) => {
                    after.insert(key.clone(), value.clone());
                }
                Micro::Add(key, more) => {
                    let sum = after.get(key).unwrap_or(&self.missing).plus(*more)?;
                    after.insert(key.clone(), sum);
                }
                Micro::Take(key, amount) => {
                    let held = after.get(key).unwrap_or(&self.missing);
                    let rest = held.plus(amount.checked_neg()?).filter(|_| held.is_at_least(*amount))?;
                    after.insert(key.clone(), rest);
                }
            }
        }
        Some(after)
    }

    fn is_read(&self, op: &Vec<Micro<K, V>>) -> bool {
        op.iter().all(|micro| matches!(micro, Micro::Read(..)))
    }

    fn accepts_read(&self, held: &BTreeMap<K, V>, read: &Vec<Micro<K, V>>) -> bool {
        let held = |key| held.get(key).unwrap_or(&self.missing);
        read.iter().all(|micro| matches!(micro, Micro::Read(key, value) if held(key) == value))
    }

    fn unobserved(&self, calls: &[Call<Self::Op>]) -> Option<Unobserved> {
        Some(unobserved::in_registers(calls))
    }

    fn heap_bytes(&self, held: &BTreeMap<K, V>) -> usize {
        held.len() * size_of::<(K, V)>()
    }
}

/// A lock that one client can hold at a time.
#[derive(Clone, Copy, Debug, Default)]
pub struct Mutex;

/// An operation on a [`Mutex`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum MutexOp {
    /// It was free, and is held from then on.
    Acquire,
    /// It was held, and is free from then on.
    Release,
}

impl Model for Mutex {
    type Op = MutexOp;
    type State = bool;

    fn initial(&self) -> bool {
        false
    }

    fn step(&self, held: &bool, op: &MutexOp) -> Option<bool> {
        match op {
            MutexOp::Acquire => (!held).then_some(true),
            MutexOp::Release => held.then_some(false),
        }
    }

    fn unobserved(&self, _calls: &[Call<MutexOp>]) -> Option<Unobserved> {
        Some(Unobserved::default())
    }

    fn may_prepare(&self, held: &bool, unknown: &MutexOp, next: &MutexOp) -> bool {
        unknown != next && self.step(held, next).is_none()
    }
}

/// A set to which elements are added and from which they are removed.
#[derive(Clone, Copy, Debug)]
pub struct Set<V>(PhantomData<V>);

impl<V> Default for Set<V> {
    fn default() -> Self {
        Self(PhantomData)
    }
}

/// An operation on a [`Set`].
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum SetOp<V> {
    /// It contains this element from then on.
    Add(V),
    /// It does not contain this element from then on.
    Remove(V),
    /// It contained exactly these elements.
    Read(BTreeSet<V>),
}

impl<V: Clone + Ord + Hash> Model for Set<V> {
    type Op = SetOp<V>;
    type State = BTreeSet<V>;

    fn initial(&self) -> BTreeSet<V> {
        BTreeSet::new()
    }

    fn step(&self, held: &BTreeSet<V>, op: &SetOp<V>) -> Option<BTreeSet<V>> {
        let mut after = held.clone();
        match op {
            SetOp::Read(elements) => return (held == elements).then_some(after),
            SetOp::Add(element) => after.insert(element.clone()),
            SetOp::Remove(element) => after.remove(element),
        };
        Some(after)
    }

    fn is_read(&self, op: &SetOp<V>) -> bool {
        matches!(op, SetOp::Read(_))
    }

    fn accepts_read(&self, held: &BTreeSet<V>, read: &SetOp<V>) -> bool {
        matches!(read, SetOp::Read(elements) if held == elements)
    }

    fn may_become(&self, held: &BTreeSet<V>, read: &SetOp<V>) -> bool {
        match read {
            SetOp::Read(elements) => held.is_subset(elements),
            SetOp::Add(_) | SetOp::Remove(_) => true,
        }
    }

    fn may_lose_state(&self, op: &SetOp<V>) -> bool {
        matches!(op, SetOp::Remove(_))
    }

    /// An element that no read contains prepares none, so it need not be left out.
    fn unobserved(&self, _calls: &[Call<SetOp<V>>]) -> Option<Unobserved> {
        Some(Unobserved::default())
    }

    fn may_prepare(&self, held: &BTreeSet<V>, unknown: &SetOp<V>, next: &SetOp<V>) -> bool {
        match (unknown, next) {
            (SetOp::Add(element), SetOp::Read(seen)) => seen.contains(element) && !held.contains(element),
            (SetOp::Remove(element), SetOp::Read(seen)) => held.contains(element) && !seen.contains(element),
            _ => false,
        }
    }

    fn heap_bytes(&self, held: &BTreeSet<V>) -> usize {
        held.len() * size_of::<V>()
    }
}

/// A first-in, first-out queue.
#[derive(Clone, Copy, Debug)]
pub struct Queue<V>(PhantomData<V>);

impl<V> Default for Queue<V> {
    fn default() -> Self {
        Self(PhantomData)
    }
}

/// An operation on a [`Queue`].
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum QueueOp<V> {
    /// This value is added behind all others.
    Enqueue(V),
    /// This value was the first, and is removed; `None` if the queue was empty.
    Dequeue(Option<V>),
    /// There was no reply: the first value, if there was one, is removed.
    DequeueUnknown,
}

impl<V: Clone + Eq + Hash> Model for Queue<V> {
    type Op = QueueOp<V>;
    type State = VecDeque<V>;

    fn initial(&self) -> VecDeque<V> {
        VecDeque::new()
    }

    fn step(&self, held: &VecDeque<V>, op: &QueueOp<V>) -> Option<VecDeque<V>> {
        let mut after = held.clone();
        match op {
            QueueOp::Enqueue(value) => after.push_back(value.clone()),
            QueueOp::Dequeue(value) => return (after.pop_front() == *value).then_some(after),
            QueueOp::DequeueUnknown => drop(after.pop_front()),
        }
        Some(after)
    }

    fn unobserved(&self, calls: &[Call<QueueOp<V>>]) -> Option<Unobserved> {
        unobserved::in_queue(calls)
    }

    /// A dequeue can wait until its value is in the way of another dequeue.
    fn may_prepare(&self, held: &VecDeque<V>, unknown: &QueueOp<V>, next: &QueueOp<V>) -> bool {
        match (unknown, next) {
            (QueueOp::Enqueue(_), _) => true,
            (_, QueueOp::Dequeue(value)) => held.front() != value.as_ref(),
            (_, QueueOp::DequeueUnknown) => true,
            (_, QueueOp::Enqueue(_)) => false,
        }
    }

    fn grows_state(&self, op: &QueueOp<V>) -> bool {
        matches!(op, QueueOp::Enqueue(_))
    }

    fn heap_bytes(&self, held: &VecDeque<V>) -> usize {
        held.capacity() * size_of::<V>()
    }
}

/// A number to which others are added.
#[derive(Clone, Copy, Debug, Default)]
pub struct Counter;

/// An operation on a [`Counter`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum CounterOp {
    /// This number is added.
    Add(i64),
    /// It had this value.
    Read(i64),
}

impl Model for Counter {
    type Op = CounterOp;
    type State = i64;

    fn initial(&self) -> i64 {
        0
    }

    fn step(&self, held: &i64, op: &CounterOp) -> Option<i64> {
        match *op {
            CounterOp::Add(more) => held.checked_add(more),
            CounterOp::Read(value) => (*held == value).then_some(*held),
        }
    }

    fn is_read(&self, op: &CounterOp) -> bool {
        matches!(op, CounterOp::Read(_))
    }

    fn may_become(&self, held: &i64, read: &CounterOp) -> bool {
        match *read {
            CounterOp::Read(value) => *held <= value,
            CounterOp::Add(_) => true,
        }
    }

    /// A negative addition undoes earlier ones.
    fn may_lose_state(&self, op: &CounterOp) -> bool {
        matches!(op, CounterOp::Add(..0))
    }

    /// Any addition may be part of a sum. The order of additions is free only if no sum can overflow.
    fn unobserved(&self, calls: &[Call<CounterOp>]) -> Option<Unobserved> {
        let mut numbers = calls.iter().map(|&Call { op: CounterOp::Add(number) | CounterOp::Read(number), .. }| number);
        numbers.try_fold(0_i64, |sum, number| sum.checked_add(number.checked_abs()?))?;
        Some(Unobserved::default())
    }

    fn may_prepare(&self, held: &i64, unknown: &CounterOp, next: &CounterOp) -> bool {
        match (unknown, next) {
            (CounterOp::Add(more), CounterOp::Read(value)) => value != held && more.cmp(&0) == value.cmp(held),
            _ => false,
        }
    }
}
