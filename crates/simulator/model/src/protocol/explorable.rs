//! What exploring needs of a protocol: copies and hashes of its nodes and properties.

use std::hash::Hash;

use crate::process::Process;
use crate::property::{Fork, Forkable};
use seedstorm_base::rng::content_hash;

/// Whether a protocol with this node and these properties can be explored: the type of
/// [`Protocol::EXPLORABLE`](super::Protocol::EXPLORABLE).
pub struct Explorable<N: Process, C>(#[doc(hidden)] pub Option<Copier<N, C>>);

/// How to copy and compare the states of a protocol.
pub struct Copier<N: Process, C> {
    /// Copies a node.
    pub clone: fn(&N) -> N,
    /// Hashes a node.
    pub hash: fn(&N) -> u64,
    /// Takes the properties apart.
    pub forks: fn(C) -> Vec<Box<dyn Fork<N>>>,
}

impl<N: Process, C> Explorable<N, C> {
    /// It cannot.
    pub const NO: Self = Self(None);
}

impl<N: Process + Clone + Hash, C: Forkable<N>> Explorable<N, C> {
    /// It can. Whatever a node or a property remembers must be in its own fields, and `Hash` must cover all of them.
    pub const YES: Self = Self(Some(Copier { clone: N::clone, hash: content_hash, forks: C::into_forks }));
}
