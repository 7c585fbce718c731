//! The hash FNV-1a. Stored names contain it, so it must not change with the version of Rust or of a library.

/// A hash that does not depend on how its input is split.
#[derive(Clone, Copy)]
pub(crate) struct Digest(pub(crate) u64);

impl Default for Digest {
    fn default() -> Self {
        Self(0xcbf2_9ce4_8422_2325)
    }
}

impl Digest {
    pub(crate) fn of(text: &str) -> Self {
        Self::default().with(text.as_bytes())
    }

    pub(crate) fn with(mut self, bytes: &[u8]) -> Self {
        for &byte in bytes {
            self.0 = (self.0 ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3);
        }
        self
    }
}
