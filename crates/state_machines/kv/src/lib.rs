//! The key-value workload, and the checks that apply to every replicated state machine.

pub mod kv;
#[doc(hidden)]
pub mod lookup;
pub mod replicated;
