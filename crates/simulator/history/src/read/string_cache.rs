//! Shares one allocation between equal strings.

use std::sync::Arc;

/// Maximum length of a cached string. Longer ones are rarely repeated.
const MAX_LENGTH: usize = 48;

/// A power of two that is large enough for the keys and values in use at one time.
const SLOTS: usize = 4096;

/// A cache of recent strings. A history repeats its functions, keys and values, and each completion repeats the text of
/// its invocation. There is one slot per hash, so the cache never grows. A string that loses its slot is allocated
/// again.
#[derive(Debug, Default)]
pub(super) struct StringCache {
    slots: Vec<Option<Arc<str>>>,
}

impl StringCache {
    /// Returns `text`, shared with recent equal strings.
    pub(super) fn share(&mut self, text: &str) -> Arc<str> {
        if text.len() > MAX_LENGTH {
            return text.into();
        }
        if self.slots.is_empty() {
            self.slots.resize(SLOTS, None);
        }
        let slot = &mut self.slots[hash(text.as_bytes()) as usize % SLOTS];
        match slot {
            Some(known) if **known == *text => known.clone(),
            _ => slot.insert(text.into()).clone(),
        }
    }
}

/// Multiplies and folds eight bytes at a time. The hash only needs to be fast and to spread similar strings.
fn hash(bytes: &[u8]) -> u64 {
    let mix = |hash: u64, word: u64| {
        let product = (hash ^ word).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        product ^ (product >> 29)
    };
    let (words, rest) = bytes.as_chunks::<8>();
    let hash = words.iter().fold(bytes.len() as u64, |hash, word| mix(hash, u64::from_le_bytes(*word)));
    let hash = mix(hash, rest.iter().fold(0, |word, &byte| word << 8 | u64::from(byte)));
    hash ^ (hash >> 32)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_repeated_string_is_allocated_once() {
        let mut names = StringCache::default();
        let first = names.share("append");
        assert!(Arc::ptr_eq(&first, &names.share("append")));
        assert!(!Arc::ptr_eq(&first, &names.share("appen")));
    }

    #[test]
    fn strings_are_returned_unchanged_even_if_there_are_more_than_slots() {
        let mut names = StringCache::default();
        for n in 0..3 * SLOTS {
            let text = format!("x {n} y");
            assert_eq!(*names.share(&text), text);
        }
        let long = "long".repeat(MAX_LENGTH);
        assert_eq!(*names.share(&long), long);
        assert_eq!(names.slots.len(), SLOTS);
    }
}
