//! Values of other crates.

use std::fmt::{self, Debug, Write};
use std::hash::{Hash, Hasher};

use super::Durable;
use seedstorm_base::rng::content_hash;

/// A value of another crate as a [`Payload`](super::Payload). Such types seldom implement `Eq` and `Hash`, so they are
/// compared and hashed by their `Debug` text, which must therefore contain all that matters.
#[derive(Clone, Copy, Default)]
pub struct Foreign<T>(pub T);

impl<T: Debug> Debug for Foreign<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl<T: Debug> PartialEq for Foreign<T> {
    fn eq(&self, other: &Self) -> bool {
        format!("{self:?}") == format!("{other:?}")
    }
}

impl<T: Debug> Eq for Foreign<T> {}

impl<T: Debug> Hash for Foreign<T> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        let mut text = HashedText { state, bytes: [0; 8], used: 0 };
        // Hashing cannot fail, and a `Debug` that fails halfway does so each time.
        let _ = write!(text, "{self:?}");
        text.finish();
    }
}

/// A value of another crate as a [`Payload`](super::Payload), compared and hashed by its encoded form. For types whose
/// text takes long to write, such as messages of protobuf, this is much faster than [`Foreign`].
#[derive(Clone)]
pub struct Encoded<T> {
    /// The value.
    pub value: T,
    hash: u64,
}

impl<T> Encoded<T> {
    /// Wraps a value. `bytes` are its encoded form, which must contain all that matters.
    pub fn new(value: T, bytes: &[u8]) -> Self {
        Self { value, hash: content_hash(bytes) }
    }
}

impl<T: Debug> Debug for Encoded<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.value.fmt(f)
    }
}

impl<T> PartialEq for Encoded<T> {
    fn eq(&self, other: &Self) -> bool {
        self.hash == other.hash
    }
}

impl<T> Eq for Encoded<T> {}

impl<T> Hash for Encoded<T> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        state.write_u64(self.hash);
    }
}

/// The content of a disk, in types of another crate. [`Foreign`] makes it [`Durable`].
pub trait ForeignDisk: Clone + Debug + Default {
    /// One record, which survives a crash completely or not at all.
    type Record: Clone + Debug;

    /// Applies a record that is now synced.
    fn apply(&mut self, record: &Self::Record);
}

impl<T: ForeignDisk> Durable for Foreign<T> {
    type Write = Foreign<T::Record>;

    fn apply(&mut self, record: Foreign<T::Record>) {
        self.0.apply(&record.0);
    }
}

/// Hashes a text in words of eight bytes, however it is cut into pieces.
struct HashedText<'a, H> {
    state: &'a mut H,
    bytes: [u8; 8],
    used: usize,
}

impl<H: Hasher> HashedText<'_, H> {
    fn finish(self) {
        self.state.write_u64(u64::from_le_bytes(self.bytes));
        self.state.write_usize(self.used);
    }
}

impl<H: Hasher> Write for HashedText<'_, H> {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        let mut rest = text.as_bytes();
        while !rest.is_empty() {
            let (next, later) = rest.split_at(rest.len().min(self.bytes.len() - self.used));
            self.bytes[self.used..self.used + next.len()].copy_from_slice(next);
            self.used += next.len();
            if self.used == self.bytes.len() {
                self.state.write_u64(u64::from_le_bytes(self.bytes));
                (self.bytes, self.used) = ([0; 8], 0);
            }
            rest = later;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_equal_if_their_texts_are() {
        let [one, same, other] = [1.5, 1.5, 2.5].map(|number| Foreign(vec![number; 9]));
        assert_eq!((&one, content_hash(&one)), (&same, content_hash(&same)));
        assert_ne!(one, other);
        assert_ne!(content_hash(&one), content_hash(&other));
        assert_ne!(content_hash(&Foreign("a")), content_hash(&Foreign("a\0")));
        let [one, same, other] = [b"one", b"one", b"two"].map(|bytes| Encoded::new(1.5, bytes));
        assert_eq!((&one, content_hash(&one)), (&same, content_hash(&same)));
        assert_ne!(one, other);
    }
}
