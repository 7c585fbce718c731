//! What all places that have images have in common.

use std::io::Read;

use crate::digest::Digest;

/// An image that a source has found.
pub(crate) struct Found {
    pub(crate) config: Vec<u8>,
    /// The digest under which a registry has it.
    pub(crate) manifest: Option<Digest>,
    pub(crate) layers: Vec<Blob>,
}

/// A layer in a source.
pub(crate) struct Blob {
    /// Its path in an archive or a layout.
    pub(crate) path: String,
    /// An archive of `docker save` states none.
    pub(crate) digest: Option<Digest>,
    pub(crate) size: u64,
}

pub(crate) trait Source {
    fn find(&mut self) -> Result<Found, String>;

    /// Reads a layer from this offset, or from its start if that is not possible. Returns the offset too.
    fn open(&mut self, blob: &Blob, offset: u64) -> Result<(Box<dyn Read>, u64), String>;

    /// Whether a read that has failed may succeed if it is tried again.
    fn is_remote(&self) -> bool {
        false
    }
}
