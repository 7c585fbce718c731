//! A small key-value store: the service that clients use in protocols that replicate a log of commands.
//!
//! Keys are numbers and values are short strings. [`Op`] has the four operations. Every written value is unique, so a
//! lost write is missing by name, and a repeated one appears twice.

pub mod check;

#[doc(inline)]
pub use seedstorm_kv::kv::*;
