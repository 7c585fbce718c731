//! All randomness of a run, and the two hashes that identify its content.
//!
//! One 64-bit [`Seed`] yields four [`Seeds`] through ChaCha, with one stream for each purpose. All further draws are
//! *stateless keyed hashes*. A [`RngKey`] is a seed with words folded into it, such as a node, an instant and a
//! counter, and its value depends only on those words. No draw can therefore change another one. This makes it possible
//! to remove a fault from a failing run without changing any other random draw.

mod ratio;

use std::borrow::Cow;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::str::FromStr;

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::time::Span;
pub use ratio::Ratio;

// Odd constants with about as many ones as zeroes (the first is 2^64/φ), so that a product spreads every bit.
const MULTIPLIERS: [u64; 4] =
    [0x9e37_79b9_7f4a_7c15, 0xa076_1d64_78bd_642f, 0xe703_7ed1_a0b4_28db, 0x8ebc_6af0_9c88_c6e3];

/// Folded multiplication, the step of wyhash: the two halves of the 128-bit product, xored.
#[inline(always)]
const fn fold(a: u64, b: u64) -> u64 {
    let product = (a as u128) * (b as u128);
    (product as u64) ^ ((product >> 64) as u64)
}

/// A 64-bit seed. Files and the command line accept decimal and `0x…`; in JSON it is a string.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Seed(pub u64);

impl fmt::Display for Seed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl FromStr for Seed {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let parsed = match text.strip_prefix("0x") {
            Some(hex) => u64::from_str_radix(hex, 16),
            None => text.parse(),
        };
        parsed.map(Self).map_err(|_| format!("{text:?} is not a seed: expected a 64-bit number, such as 42 or 0x2a"))
    }
}

impl Serialize for Seed {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Seed {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = Cow::<str>::deserialize(deserializer)?;
        text.parse().map_err(D::Error::custom)
    }
}

#[cfg(feature = "schema")]
impl schemars::JsonSchema for Seed {
    fn schema_name() -> Cow<'static, str> {
        "Seed".into()
    }

    fn json_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
        schemars::json_schema!({
            "description": "A 64-bit seed, written as a decimal or hexadecimal string, such as \"42\" or \"0x2a\".",
            "type": "string",
            "pattern": "^([0-9]{1,20}|0x[0-9a-fA-F]{1,16})$",
        })
    }
}

/// The four seeds of a run. Each can be replaced without changing the others.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct Seeds {
    /// The seed of the fault plan (which faults happen, when, where and for how long) and of randomized settings.
    pub plan: Seed,
    /// The seed that decides whether each message is lost or duplicated, and how long it takes.
    pub network: Seed,
    /// The seed of the random choices of nodes, and of the latencies of their disks.
    pub node: Seed,
    /// The seed that decides which operations clients send, and when.
    pub workload: Seed,
}

impl Seeds {
    /// Derives the four seeds from `seed`, with one ChaCha stream for each.
    #[must_use]
    pub fn derive(seed: Seed) -> Self {
        let mut key = [0u8; 32];
        key[..8].copy_from_slice(&seed.0.to_le_bytes());
        key[8..17].copy_from_slice(b"seedstorm");
        let stream = |number| {
            let mut rng = ChaCha8Rng::from_seed(key);
            rng.set_stream(number);
            Seed(rng.next_u64())
        };
        Self { plan: stream(1), network: stream(2), node: stream(3), workload: stream(4) }
    }
}

/// A key for random draws: a seed with words folded into it. [`bits`](RngKey::bits) is a pure function of the words and
/// their order.
#[derive(Clone, Copy, Debug)]
pub struct RngKey(u64);

impl RngKey {
    /// Creates a key from a seed.
    #[inline]
    #[must_use]
    pub const fn new(seed: Seed) -> Self {
        Self(fold(seed.0 ^ MULTIPLIERS[0], MULTIPLIERS[1]) ^ seed.0)
    }

    /// Folds one word into the key.
    #[inline]
    #[must_use]
    pub const fn fold_in(self, word: u64) -> Self {
        Self(fold(self.0 ^ MULTIPLIERS[2], word ^ MULTIPLIERS[3]) ^ self.0.rotate_left(23) ^ word)
    }

    /// Folds four words into the key at once. The processor computes the first two products in parallel, which matters
    /// because this runs for every message.
    #[inline(always)]
    #[must_use]
    pub const fn fold_in4(self, words: [u64; 4]) -> Self {
        let left = fold(words[0] ^ self.0, words[1] ^ MULTIPLIERS[1]);
        let right = fold(words[2] ^ self.0.rotate_left(32), words[3] ^ MULTIPLIERS[3]);
        Self(fold(left ^ MULTIPLIERS[0], right ^ MULTIPLIERS[2]) ^ left)
    }

    /// Folds a text into the key, such as the name of a setting.
    #[must_use]
    pub fn fold_in_str(self, text: &str) -> Self {
        self.fold_in(content_hash(text))
    }

    /// Returns the value of the key: 64 uniform bits.
    #[inline(always)]
    #[must_use]
    pub const fn bits(self) -> u64 {
        fold(self.0 ^ MULTIPLIERS[1], MULTIPLIERS[0])
    }

    /// Returns an endless sequence of numbered draws from this key, for code that needs several in a row.
    #[must_use]
    pub const fn stream(self) -> Stream {
        Stream { key: self, drawn: 0 }
    }
}

/// A source of random draws. They depend only on how the source was created, never on draws made elsewhere.
pub trait RandomSource {
    /// 64 uniform bits.
    fn next(&mut self) -> u64;

    /// A uniform number below `n`; 0 if `n` is 0.
    fn below(&mut self, n: u64) -> u64 {
        scale(self.next(), n)
    }

    /// A uniform duration from `low` to `high`, both included.
    fn between(&mut self, low: Span, high: Span) -> Span {
        low + Span(self.below((high - low).0.saturating_add(1)))
    }

    /// True with probability `ratio`.
    fn chance(&mut self, ratio: Ratio) -> bool {
        ratio.hit(self.next())
    }
}

/// Scales uniform `bits` to a number below `n`; the bias is at most n/2^64.
#[inline(always)]
#[must_use]
pub const fn scale(bits: u64, n: u64) -> u64 {
    ((bits as u128 * n as u128) >> 64) as u64
}

/// The numbered draws of one [`RngKey`].
#[derive(Clone, Debug)]
pub struct Stream {
    key: RngKey,
    drawn: u64,
}

impl RandomSource for Stream {
    #[inline]
    fn next(&mut self) -> u64 {
        self.drawn += 1;
        self.key.fold_in(self.drawn).bits()
    }
}

/// The hash of a value's content. The fate of a message and the digest depend on its content only through this hash.
#[inline(always)]
#[must_use]
pub fn content_hash<T: Hash + ?Sized>(value: &T) -> u64 {
    let mut hasher = ContentHasher(MULTIPLIERS[0]);
    value.hash(&mut hasher);
    hasher.0
}

struct ContentHasher(u64);

impl ContentHasher {
    #[inline(always)]
    fn word(&mut self, word: u64) {
        self.0 = fold(self.0 ^ word, MULTIPLIERS[1]) ^ word.rotate_left(29);
    }
}

/// One to seven bytes as a little-endian number. Reads that overlap are much faster than a copy of unknown length.
#[inline(always)]
fn short_word(bytes: &[u8]) -> u64 {
    let len = bytes.len();
    if let (Some(&first), Some(&last)) = (bytes.first_chunk(), bytes.last_chunk()) {
        return u64::from(u32::from_le_bytes(first)) | u64::from(u32::from_le_bytes(last)) << (8 * (len - 4));
    }
    let byte = |at: usize| u64::from(bytes[at]) << (8 * at);
    byte(0) | byte(len / 2) | byte(len - 1)
}

impl Hasher for ContentHasher {
    #[inline]
    fn write(&mut self, bytes: &[u8]) {
        // The length distinguishes a short chunk from one that ends in zeroes.
        let (whole, rest) = bytes.as_chunks();
        whole.iter().for_each(|&chunk| self.word(u64::from_le_bytes(chunk) ^ 8 << 60));
        if !rest.is_empty() {
            self.word(short_word(rest) ^ (rest.len() as u64) << 60);
        }
    }
    #[inline]
    fn write_u8(&mut self, n: u8) {
        self.word(n.into());
    }
    #[inline]
    fn write_u16(&mut self, n: u16) {
        self.word(n.into());
    }
    #[inline]
    fn write_u32(&mut self, n: u32) {
        self.word(n.into());
    }
    #[inline]
    fn write_u64(&mut self, n: u64) {
        self.word(n);
    }
    #[inline]
    fn write_usize(&mut self, n: usize) {
        self.word(n as u64);
    }
    #[inline]
    fn write_isize(&mut self, n: isize) {
        self.word(n as u64);
    }
    #[inline]
    fn finish(&self) -> u64 {
        self.0
    }
}

/// A running 128-bit digest of everything that happened.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct Digest {
    a: u64,
    b: u64,
}

impl Default for Digest {
    fn default() -> Self {
        Self { a: MULTIPLIERS[2], b: MULTIPLIERS[3] }
    }
}

impl Digest {
    /// Adds one record. Two independent products combine its words. A third product, of which all 128 bits are used,
    /// chains the result to the previous records.
    #[inline(always)]
    pub const fn record(&mut self, words: [u64; 4]) {
        let left = fold(words[0] ^ MULTIPLIERS[0], words[1] ^ MULTIPLIERS[1]);
        let right = fold(words[2] ^ MULTIPLIERS[2], words[3] ^ MULTIPLIERS[3]);
        let product = ((self.a ^ left) as u128) * ((self.b ^ right) as u128);
        // A product can be zero. Adding the inputs preserves the information about all previous records.
        self.a = (product as u64).wrapping_add(right) ^ self.b.rotate_left(32);
        self.b = ((product >> 64) as u64).wrapping_add(left) ^ self.a.rotate_left(17);
    }
}

impl fmt::Display for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}{:016x}", self.a, self.b)
    }
}

impl fmt::Debug for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl FromStr for Digest {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let wrong = || format!("{text:?} is not a digest: expected 32 hexadecimal digits");
        if text.len() != 32 || !text.bytes().all(|byte| byte.is_ascii_hexdigit()) {
            return Err(wrong());
        }
        let half = |range| u64::from_str_radix(&text[range], 16).map_err(|_| wrong());
        Ok(Self { a: half(0..16)?, b: half(16..32)? })
    }
}

impl Serialize for Digest {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Digest {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = Cow::<str>::deserialize(deserializer)?;
        text.parse().map_err(D::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_short_word_has_each_byte_in_its_place() {
        let word = 0x8877_6655_4433_2211_u64;
        (1..8).for_each(|len| assert_eq!(short_word(&word.to_le_bytes()[..len]), word % (1 << (8 * len))));
    }

    #[test]
    fn the_four_seeds_are_pinned() {
        let seeds = Seeds::derive(Seed(42));
        assert_eq!(seeds, Seeds::derive(Seed(42)));
        let all = [seeds.plan.0, seeds.network.0, seeds.node.0, seeds.workload.0];
        assert_eq!(all, PINNED, "{all:#x?}");
    }

    const PINNED: [u64; 4] =
        [13_616_765_124_317_463_104, 3_416_059_043_453_148_280, 2_302_915_046_802_991_842, 2_675_338_359_626_961_848];

    #[test]
    fn a_key_depends_on_every_word_and_their_order() {
        let key = RngKey::new(Seed(1));
        assert_ne!(key.fold_in(1).fold_in(2).bits(), key.fold_in(2).fold_in(1).bits());
        assert_ne!(key.fold_in4([1, 2, 3, 4]).bits(), key.fold_in4([1, 2, 4, 3]).bits());
        assert_ne!(key.fold_in4([1, 2, 3, 4]).bits(), key.fold_in4([3, 4, 1, 2]).bits());
        assert_eq!(key.fold_in(7).bits(), RngKey::new(Seed(1)).fold_in(7).bits());
    }

    #[test]
    fn draws_are_uniform() {
        // Chi-squared over 256 cells for consecutive words, the worst case in use: 255 degrees of freedom, 0.1 % at
        // 330.
        for shift in [0, 8, 28, 56] {
            let mut cells = [0u32; 256];
            for word in 0..65_536u64 {
                cells[(RngKey::new(Seed(9)).fold_in4([word, 3, 5, 0]).bits() >> shift & 255) as usize] += 1;
            }
            let chi: f64 = cells.iter().map(|&n| (f64::from(n) - 256.0).powi(2) / 256.0).sum();
            assert!(chi < 330.0, "shift {shift}: {chi}");
        }
    }

    #[test]
    fn a_digest_is_read_back_as_it_was_written() {
        let mut digest = Digest::default();
        digest.record([1, 2, 3, 4]);
        assert_eq!(digest.to_string().parse(), Ok(digest));
        assert!("xyz".parse::<Digest>().is_err());
    }

    #[test]
    fn hashes_distinguish_contents_of_different_lengths() {
        assert_ne!(content_hash(&(vec![1u8, 2], vec![3u8])), content_hash(&(vec![1u8], vec![2u8, 3])));
        assert_ne!(content_hash("a"), content_hash("a\0"));
    }
}
