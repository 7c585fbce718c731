//! The README and the guide are run, not written: their commands give the output that they show, their links lead
//! somewhere, and their reference is what the program says about itself.
//!
//! `UPDATE_GUIDE=1 cargo test-quick --test guide` writes new outputs and a new reference. Commands that build something or
//! take long run in `cargo test-quick --test guide -- --ignored`.

#![cfg(unix)]

mod book;
#[path = "../examples/mod.rs"]
mod examples;
mod found;
mod length;
mod links;
mod reference;
#[path = "../require/mod.rs"]
mod require;
#[path = "../schema/mod.rs"]
mod schema;
mod settings;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod skill;
mod transcripts;
