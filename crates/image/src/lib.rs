//! Gets container images without a daemon: from a registry, an OCI layout, an archive of `docker save`, the local store
//! of Docker or Podman, or a builder.
//!
//! No path of a layer is ever created on the host. A layer becomes an index of its entries, and the content of each
//! file is stored in the cache under its digest.

#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

mod auth;
mod blob;
mod cache;
mod digest;
mod engines;
mod export;
mod http;
mod import;
mod layer;
mod layout;
mod manifest;
mod name;
mod progress;
mod prune;
mod registry;
mod request;
mod source;
mod tree;

pub use engines::Build;
pub use export::export;
pub use progress::on_progress;
pub use prune::{Listed, list, prune};
pub use request::{Pin, Request, get, pins_for_child};
