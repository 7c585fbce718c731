//! What a run of unmodified binaries depends on besides its scenario and its plan.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// The machine on which a run was made, as far as it can matter.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Environment {
    /// The version of the engine. It changes when seeds produce different runs of programs.
    pub engine: u32,
    /// The name of the real processor.
    pub processor: String,
    /// The release of the real kernel.
    pub kernel: String,
    /// The installed files that programs have opened or executed, each with the start of its SHA-256. A path that ends
    /// with a slash is a directory that they have listed, with the hash of its names.
    pub files: BTreeMap<String, String>,
}
